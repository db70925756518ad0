# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Let `ansible-test --venv` work with only a package index.

ansible-test sets up virtual environments with a script from its own website, which is unreachable on many networks that
do have a package index. It prefers a cached copy, so this module caches a replacement that runs ensurepip and then
installs the requested version of pip from the index. It also replaces requirements that name a URL.
"""

from __future__ import annotations

import ast
import re
import subprocess
from pathlib import Path

_INSTALLER = '''\
"""Install pip from the package index. See tools/bootstrap_pip.py in pg_access.reconcile."""
import runpy
import subprocess
import sys

packages = [argument for argument in sys.argv[1:] if argument not in ("--no-setuptools", "--no-wheel")]
subprocess.check_call([sys.executable, "-m", "ensurepip", "--upgrade", "--default-pip"])
sys.argv = ["pip", "install"] + packages
runpy.run_module("pip", run_name="__main__")
'''

_PRINT_SOURCE_PATH = """
import importlib.util
print(importlib.util.find_spec("ansible_test._internal.python_requirements").origin)
"""


def _find_pip_versions(source: str) -> list[str]:
    """Return the pip versions that ansible-test's source code pins as `pip='...'`."""
    versions = []
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.keyword) and node.arg == "pip" and isinstance(node.value, ast.Constant):
            versions.append(str(node.value.value))
    return versions


def _find_source(python: Path) -> Path:
    """Return the module in which ansible-test installs requirements."""
    process = subprocess.run([python, "-c", _PRINT_SOURCE_PATH], check=True, capture_output=True, text=True)
    return Path(process.stdout.strip())


def replace_url_requirements(python: Path) -> None:
    """Make this interpreter's ansible-test install the released version of each package that it pins by URL.

    In ansible-core 2.22, the pylint test requires a commit of dill from GitHub.
    """
    directory = _find_source(python).parents[1] / "_data" / "requirements"
    for path in directory.glob("sanity.*.txt"):
        text, count = re.subn(r"(?m)^(\S+) @ https://.*$", r"\1", path.read_text(encoding="utf-8"))
        if count:
            path.unlink()  # It may be a hard link into uv's cache.
            path.write_text(text, encoding="utf-8")


def seed_cache(python: Path, home: Path) -> None:
    """Put the replacement installer into ansible-test's cache.

    Args:
        python: The interpreter that has ansible-test installed.
        home: The home directory that ansible-test will run with.

    Raises:
        LookupError: This release of ansible-test pins pip in another way.
    """
    source = _find_source(python)
    versions = _find_pip_versions(source.read_text(encoding="utf-8"))
    if not versions:
        raise LookupError(f'could not find a pip version in "{source}"')

    cache = home / ".ansible" / "test" / "cache"
    cache.mkdir(parents=True, exist_ok=True)
    for version in versions:
        script = cache / f"get_pip_{version.replace('.', '_')}.py"
        script.write_text(_INSTALLER, encoding="utf-8")
