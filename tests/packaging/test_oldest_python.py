# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that the oldest Python of a managed host can import everything that is sent to it."""

from __future__ import annotations

import subprocess
from pathlib import Path

import ansible
import pytest
import toolchain
import tree

from tests.support.paths import CHECKOUT

PROGRAM = """
import importlib, sys
for name in sys.argv[1:]:
    importlib.import_module(name)
"""


def test_python_3_9_imports_every_file_without_psycopg(tmp_path: Path) -> None:
    """ansible-test checks this too, but takes minutes, because it starts over for each file."""
    python = toolchain.find_python(range(9, 10))
    if python is None:
        pytest.skip("importing the modules requires Python 3.9")
    (tmp_path / "ansible").symlink_to(ansible.__path__[0])
    (tmp_path / "ansible_collections").symlink_to(tree.link_checkout() / "ansible_collections")

    files = [*CHECKOUT.glob("plugins/modules/*.py"), *CHECKOUT.glob("plugins/module_utils/**/*.py")]
    paths = [file.relative_to(CHECKOUT).with_suffix("") for file in files]
    names = [".".join(("ansible_collections.pg_access.reconcile", *path.parts)) for path in paths]
    assert names
    # With -S, no installed package is available.
    subprocess.run([python, "-S", "-B", "-c", PROGRAM, *names], cwd=tmp_path, check=True)
