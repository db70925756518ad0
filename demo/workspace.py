# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The demo's directories and environment variables."""

from __future__ import annotations

import os
import sys
from pathlib import Path

DEMO_DIR = Path(__file__).resolve().parent
COLLECTION_DIR = DEMO_DIR.parent

WORK_DIR = COLLECTION_DIR / ".build" / "demo"
COLLECTIONS_PATH = WORK_DIR / "collections"
ANSIBLE_HOME = WORK_DIR / "ansible"
OUTPUT_DIR = WORK_DIR / "output"

#: ansible-core imports DSA for its SSH agent on startup, and cryptography 51 warns about that import. The demo uses
#: neither SSH nor DSA. The filter matches only this message.
DSA_WARNING_FILTER = "ignore:DSA is deprecated"


def prepare_workspace() -> None:
    """Create the working directories, and link the checkout into the layout in which Ansible finds collections."""
    OUTPUT_DIR.mkdir(parents=True, exist_ok=True)
    link = COLLECTIONS_PATH / "ansible_collections" / "pg_access" / "reconcile"
    if link.resolve() == COLLECTION_DIR:
        return
    link.parent.mkdir(parents=True, exist_ok=True)
    link.unlink(missing_ok=True)
    link.symlink_to(COLLECTION_DIR, target_is_directory=True)


def build_playbook_variables() -> dict[str, str]:
    """Return the environment variables for running site.yml, apart from the connection parameters."""
    return {
        "ANSIBLE_CONFIG": str(DEMO_DIR / "ansible.cfg"),
        "ANSIBLE_HOME": str(ANSIBLE_HOME),
        "ANSIBLE_COLLECTIONS_PATH": str(COLLECTIONS_PATH),
        "DEMO_OUTPUT_DIR": str(OUTPUT_DIR),
        "PYTHONWARNINGS": DSA_WARNING_FILTER,
    }


def build_environment() -> dict[str, str]:
    """Return an environment for subprocesses that excludes the user's own Ansible and libpq settings."""
    environment = {}
    for name, value in os.environ.items():
        if not name.startswith(("PG", "ANSIBLE_", "DEFAULT_")):
            environment[name] = value

    environment.update(build_playbook_variables())
    environment["ANSIBLE_LOCAL_TEMP"] = str(ANSIBLE_HOME / "tmp")
    environment["ANSIBLE_REMOTE_TEMP"] = str(ANSIBLE_HOME / "remote")
    environment["ANSIBLE_FORCE_COLOR"] = str(sys.stdout.isatty())
    # Without a bytecode cache, every run would spend most of its time compiling Ansible and the collection.
    environment.pop("PYTHONDONTWRITEBYTECODE", None)
    environment["PYTHONPYCACHEPREFIX"] = str(WORK_DIR / "bytecode")
    if sys.platform == "linux":
        # Ansible refuses to start without a UTF-8 locale.
        environment["LC_ALL"] = "C.UTF-8"
    return environment
