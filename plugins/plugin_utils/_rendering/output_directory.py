# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The directory ``output_dir/<inventory host>``, and the psql scripts in it."""

from __future__ import annotations

import glob
import os
import re
from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import replace

from ...module_utils._engine.common.failure import as_failure
from ...module_utils._engine.common.findings import Finding
from ...module_utils._engine.model.scripts import APPLIED, PLANNED, UNCONFIRMED, Script
from .files import Draft, escape_file_name, write

#: The suffixes of plan scripts and undo scripts. A managed host supplies the suffix, so it must not contain a path.
_SCRIPT_SUFFIX = re.compile(r"(-undo-[0-9T.]+Z-[0-9a-f]+-(planned|unconfirmed|applied))?\.sql")


class OutputDirectory:
    """Holds the files of one inventory host. It is also the ``UndoLog`` of a task that runs on the controller.

    Attributes:
        path: The absolute path of the directory.
    """

    def __init__(self, path: str) -> None:
        self.path = path
        #: The checksum of each provisional script, by path.
        self._checksums: dict[str, str] = {}

    @classmethod
    def create(cls, output_dir: str, host: str) -> OutputDirectory:
        """Create the directory for a host if necessary, with mode 0700.

        Raises:
            Failure: The directory could not be created, or is not writable.
        """
        path = os.path.join(os.path.abspath(output_dir), escape_file_name(host))
        try:
            # makedirs applies the mode only to the last component.
            os.makedirs(output_dir, mode=0o700, exist_ok=True)
            os.makedirs(path, mode=0o700, exist_ok=True)
        except (OSError, ValueError) as error:
            reason = getattr(error, "strerror", None) or error
            message = f'could not create directory "{path}": {reason}'
            raise as_failure([Finding(path="output_dir", message=message)]) from None
        if not os.access(path, os.W_OK | os.X_OK):
            raise as_failure([Finding(path="output_dir", message=f'directory "{path}" is not writable')])
        return cls(path)

    def write_script(self, script: Script) -> None:
        """Create or replace a script. An undo script supersedes the one that check mode wrote for the same plan.

        Raises:
            Failure: The file could not be written.
        """
        path = self._get_path(script)
        # A full disk must not fail a script that is there already.
        if not (script.status == APPLIED and os.path.isfile(path)):
            write("output_dir", path, script.text)
        if script.undo_checksum is not None and script.status != UNCONFIRMED:
            self._remove_superseded(script)

    def confirm(self, script: Script) -> None:
        """Rename the file from ``saving``. If that fails, ``write_script`` tries again, and reports why."""
        with suppress(OSError):
            os.rename(self._get_path(replace(script, status=UNCONFIRMED)), self._get_path(script))
            self._remove_superseded(script)

    def _remove_superseded(self, script: Script) -> None:
        prefix = os.path.join(self.path, escape_file_name(script.database))
        superseded = glob.glob(glob.escape(prefix) + replace(script, time="*", status=PLANNED).suffix)
        if script.status == APPLIED:
            superseded.append(prefix + replace(script, status=UNCONFIRMED).suffix)
        _remove_files(set(superseded) - {self._get_path(script)})

    @contextmanager
    def saving(self, script: Script) -> Iterator[None]:
        """Write a temporary file before the block, and give it the script's name only if the block succeeds."""
        with closing(Draft("output_dir", self._get_path(script), script.text)) as draft:
            yield
            draft.place()

    def write_provisionally(self, script: Script) -> None:
        """Write an undo script whose plan may never be applied. See ``discard_provisional``.

        Raises:
            Failure: The file could not be written.
        """
        script = replace(script, status=UNCONFIRMED)
        self.write_script(script)
        self._checksums[self._get_path(script)] = script.undo_checksum or ""

    def list_provisional_checksums(self) -> tuple[str, ...]:
        """Return the checksums of the provisional scripts that are on disk."""
        return tuple(self._checksums.values())

    def discard_provisional(self, final_scripts: Iterable[Script]) -> None:
        """Revert ``write_provisionally``, except for the files of the final scripts."""
        _remove_files(self._checksums.keys() - {self._get_path(script) for script in final_scripts})
        self._checksums.clear()

    def _get_path(self, script: Script) -> str:
        if not _SCRIPT_SUFFIX.fullmatch(script.suffix):
            raise as_failure([Finding(path="output_dir", message="the module returned a script with an invalid name")])
        return os.path.join(self.path, escape_file_name(script.database) + script.suffix)


def _remove_files(paths: Iterable[str]) -> None:
    for path in paths:
        with suppress(OSError):
            os.unlink(path)
