# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run ansible-playbook against a test's database, and read examples from the documentation."""

from __future__ import annotations

import atexit
import functools
import os
import re
import tempfile
from pathlib import Path
from typing import NamedTuple

from ansible.release import __version__ as ansible_version

from tests.support.harness import COLLECTIONS, Database
from tests.support.paths import CHECKOUT, REMOTE_TEMP
from tests.support.playbook_zygote import Zygote

#: The database and server names that the documentation uses.
SHOP = "shop"
ADDRESS = "db.example.com:5432"


#: Since 2.19, Ansible repeats the message of a failed task in an "[ERROR]" line.
ERROR_COPIES = 1 if ansible_version.startswith(("2.16.", "2.17.", "2.18.")) else 2


class Fence(NamedTuple):
    """A fenced code block. `file` is the file name in the first line of a YAML block."""

    language: str
    text: str
    file: str | None


def read_fences(*pages: str) -> list[Fence]:
    """Return the code blocks of documents in docs/, in order."""
    text = "".join((CHECKOUT / "docs" / page).read_text(encoding="utf-8") for page in pages)
    blocks = re.findall(r"^```(\w+)\n(.*?)^```", text, re.M | re.S)
    names = [re.match(r"# ([\w./-]+\.yml)\n", block) for _language, block in blocks]
    return [Fence(language, block, name.group(1) if name else None) for (language, block), name in zip(blocks, names)]


class Played(NamedTuple):
    """The result of a playbook."""

    status: int
    output: str

    @property
    def changed(self) -> int:
        match = re.search(r"changed=(\d+)", self.output)
        assert match, self.output
        return int(match.group(1))

    @property
    def warnings(self) -> list[str]:
        """The collection's warnings, each of which begins with a database and a server."""
        return re.findall(r"\[WARNING\]: \S+@\S+:\d+: (.*)", self.output)

    @property
    def approval(self) -> str:
        """The last value for ``-e`` that check mode has printed to approve guarded plans."""
        assert self.status == 0, self.output
        return str(re.findall(r"-e (pg_access_approve=\S+)$", self.output, re.M)[-1])

    def check_shows(self, block: str) -> None:
        """Check that the output contains each paragraph of a documented block, in order, ignoring line breaks."""
        rest = " ".join(self.output.split())
        for paragraph in block.strip().split("\n\n"):
            text = " ".join(paragraph.split())
            assert text in rest, f"{text}\nis not in:\n{self.output}"
            rest = rest.partition(text)[2]


def adapt_to_database(db: Database, text: str) -> str:
    """Replace the database name in a documented file with that of the test."""
    return re.sub(rf"(?<=login_db[:=]){SHOP}\b|(?<=login_db: ){SHOP}\b", db.name, text)


def _copy_environment() -> dict[str, str]:
    """Return the environment without variables that point to another server or Ansible installation."""
    return {name: value for name, value in os.environ.items() if not name.startswith(("PG", "ANSIBLE_"))}


#: Settings for every playbook.
_SETTINGS = {
    "ANSIBLE_COLLECTIONS_PATH": str(COLLECTIONS),
    "ANSIBLE_REMOTE_TEMP": REMOTE_TEMP,
    "ANSIBLE_NOCOLOR": "1",
    "ANSIBLE_CALLBACK_RESULT_FORMAT": "yaml",
    "ANSIBLE_DEVEL_WARNING": "0",
    "ANSIBLE_LOCALHOST_WARNING": "0",
    "ANSIBLE_INVENTORY_UNPARSED_WARNING": "0",
    "COLUMNS": "1000",
    "LC_ALL": "C.UTF-8",
}


@functools.cache
def _start_zygote() -> tuple[Zygote, dict[str, str]]:
    """Start the process that runs the playbooks, and return it with its settings."""
    home = tempfile.TemporaryDirectory(prefix="ansible-")
    settings = {**_SETTINGS, "ANSIBLE_HOME": home.name}
    zygote = Zygote({**_copy_environment(), **settings}, Path(home.name))
    atexit.register(home.cleanup)
    atexit.register(zygote.close)
    return zygote, settings


def play(db: Database, directory: Path, playbook: str, *words: str, **variables: str) -> Played:
    """Run a playbook in a directory, as a user would.

    The connection parameters come from the environment unless the playbook sets them. ``variables`` are added to it.
    """
    zygote, settings = _start_zygote()
    connection = {"PGHOST": str(db.server.socket_directory), "PGPORT": str(db.server.port), "PGUSER": "postgres"}
    environment = {**_copy_environment(), **settings, **connection, "HOME": str(directory)}
    status, output = zygote.play((playbook, *words), directory, {**environment, **variables})
    # On a busy machine, any task can take long enough to report its progress.
    output = re.sub(r"(?m)^.* \(\d+ s elapsed\)\n", "", output)
    address = f"@{db.server.socket_directory}:{db.server.port}:"
    return Played(status, output.replace(address, f"@{ADDRESS}:").replace(db.name, SHOP))
