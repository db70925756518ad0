# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Build a real security label provider, because the packaged servers have none."""

from __future__ import annotations

import shutil
import subprocess
import sys
import tempfile
from functools import cache
from pathlib import Path

import pytest

from tests.support.harness import Database

#: Besides this provider, the library registers ``anon`` and ``pgaadauth``.
ODD_PROVIDER = "a\"b'\n\\! :x {}"

#: The providers reject every label that starts with an exclamation mark.
REJECTED = "!"

# Not every server comes with headers. The library therefore declares what it uses, and borrows the magic block of one
# that every server has, so one build works on all versions.
_SOURCE = r"""
typedef const void *magic_function(void);
magic_function *load_external_function(const char *file, const char *function, _Bool required, void **handle);
void register_label_provider(const char *name, void (*check)(const void *object, const char *label));
_Bool errstart(int level, const char *domain);
int errmsg(const char *format, ...);
void errfinish(const char *file, int line, const char *function);
enum { ERROR = 21 };

const void *Pg_magic_func(void) { return load_external_function("dict_snowball", "Pg_magic_func", 1, 0)(); }

static void check(const void *object, const char *label) {
    if (label && *label == '!' && errstart(ERROR, 0)) {
        errmsg("the provider rejects this label");
        errfinish(__FILE__, __LINE__, __func__);
    }
}

void _PG_init(void) {
    register_label_provider("anon", check);
    register_label_provider("pgaadauth", check);
    register_label_provider("a\"b'\n\\! :x {}", check);
}
"""


@cache
def _build() -> tempfile.TemporaryDirectory[str]:
    """Compile the library once. The servers' own directories can be on a file system that forbids execution."""
    directory = tempfile.TemporaryDirectory()
    library = Path(directory.name, "labels.so")
    linking = ["-undefined", "dynamic_lookup"] if sys.platform == "darwin" else []
    command = ["cc", "-shared", "-fPIC", *linking, "-o", str(library), "-x", "c", "-"]
    subprocess.run(command, input=_SOURCE, text=True, check=True)
    # The server can run as another user.
    for path in (library.parent, library):
        path.chmod(0o755)
    return directory


def load_label_provider(db: Database) -> None:
    """Load the providers in the test's connection, and in every later session in its database."""
    if not shutil.which("cc"):
        pytest.skip("the security label provider cannot be built without a C compiler (cc)")
    library = Path(_build().name, "labels.so")
    db.sql(f"LOAD '{library}'", f"ALTER DATABASE {db.name} SET session_preload_libraries = '{library}'")
