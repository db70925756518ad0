# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Let `ansible-test --venv` work without downloading its pip installer.

ansible-test sets up virtual environments with a script from its own website, which is unreachable on many networks that
do have a package index. It prefers a cached copy, so this module caches a replacement that runs ensurepip and then
installs the requested version of pip from the index.
"""

from __future__ import annotations

import ast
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


def seed_cache(python: Path, home: Path) -> None:
    """Put the replacement installer into ansible-test's cache.

    Args:
        python: The interpreter that has ansible-test installed.
        home: The home directory that ansible-test will run with.

    Raises:
        LookupError: This release of ansible-test pins pip in another way.
    """
    process = subprocess.run([python, "-c", _PRINT_SOURCE_PATH], check=True, capture_output=True, text=True)
    source = Path(process.stdout.strip())
    versions = _find_pip_versions(source.read_text(encoding="utf-8"))
    if not versions:
        raise LookupError(f'could not find a pip version in "{source}"')

    cache = home / ".ansible" / "test" / "cache"
    cache.mkdir(parents=True, exist_ok=True)
    for version in versions:
        script = cache / f"get_pip_{version.replace('.', '_')}.py"
        script.write_text(_INSTALLER, encoding="utf-8")
