# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write an exported manifest to ``dest``."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping
from contextlib import suppress
from datetime import datetime, timezone
from typing import Any

import yaml

from ...module_utils._engine.common.failure import MAX_RESULT_SIZE, as_failure
from ...module_utils._engine.common.findings import Finding
from ...module_utils._engine.common.read_file import read_regular_file
from ...module_utils._engine.common.yaml_text import to_yaml
from ...module_utils._engine.export.checksum import add_checksum, has_checksum, is_unedited
from .export_layout import restore_layout
from .files import find_fault, write

#: An export has no passwords, but someone may have added one to the existing file.
_PASSWORD = re.compile(r"passw", re.IGNORECASE)

#: A comment as ``to_yaml`` writes it, above an entry or after it.
_COMMENT = re.compile(r"^  # .*\n|  # .*", re.MULTILINE)


def write_export(
    result: dict[str, Any], dest: str, files: Mapping[str, str], *, check_mode: bool, diff: bool
) -> dict[str, Any]:
    """Write the manifests that differ from their files, except in check mode.

    Args:
        result: The module's successful result.
        dest: The absolute path of the only file, or of a directory that is created if necessary.
        files: The content of each file, by path.
        check_mode: Whether to only report the change.
        diff: Whether to include a diff.

    Returns:
        The result with ``changed``, ``dest`` and ``diff``. If it is too large, the manifest is only in the file.

    Raises:
        Failure: A file has been edited, and none was written. Or one could not be read or written, and is unchanged.
    """
    # No file is written until all are known to be replaceable.
    existing = {path: _read_existing_file(path) for path in files}
    outdated = [path for path, text in files.items() if not _is_current(existing[path], text)]
    _refuse_edited([path for path in outdated if existing[path] and _is_edited(existing[path])])

    summary = []
    diffs = []
    for path, after in files.items():
        _prepare_directory(path, dest, check_mode=check_mode)
        before = existing[path]
        if path not in outdated:
            summary.append(f"{path} is up to date")
        else:
            summary.append(f"{path} would be written" if check_mode else f"{path} was written")
            if before and not has_checksum(before):
                result = _back_up(path, before, result, check_mode=check_mode)
            if not check_mode:
                write("dest", path, after)
        shown = _show_in_diff(before) if path in outdated else after
        diffs.append({"before": shown, "after": after, "before_header": path, "after_header": path})

    result = dict(result, dest=dest, changed=bool(outdated), summary=[*summary, *result["summary"]])
    if diff:
        result["diff"] = diffs
    return limit_size(result)


def limit_size(result: dict[str, Any]) -> dict[str, Any]:
    """Return a result that AWX will not drop: if necessary, without the manifest and with fewer omissions."""
    if len(json.dumps(result)) <= MAX_RESULT_SIZE:
        return result
    warning = f"the manifest is too large for a task result, so it is available only in {result['dest']}"
    result = dict(result, manifest={}, yaml="", diff=[], truncated=True)
    if "databases" in result:
        result["databases"] = {}
    result = _add_warning(result, Finding.warning("result_too_large", warning))
    omissions = result["not_exported"] = list(result["not_exported"])
    while omissions and len(json.dumps(result)) > MAX_RESULT_SIZE:
        del omissions[len(omissions) // 2 :]
    return result


def _add_warning(result: dict[str, Any], warning: Finding) -> dict[str, Any]:
    warnings = [*result.get("warnings", ()), warning.text]
    return dict(result, warnings=warnings, findings=[*result.get("findings", ()), warning.as_dict()])


def _prepare_directory(path: str, dest: str, *, check_mode: bool) -> None:
    """Create the directory of a cluster's file, and raise Failure if the file could not be written."""
    directory = os.path.dirname(path)
    if path != dest and not os.path.lexists(directory):
        if check_mode:
            return
        with suppress(OSError, ValueError):  # find_fault reports it.
            os.makedirs(directory, mode=0o700)
    if fault := find_fault(path):
        raise as_failure([Finding(path="dest", message=f"{path!r} {fault}")])


def _read_existing_file(path: str) -> str:
    """Return the text of a file, without what Git or an editor may have added, or nothing if there is no such file."""
    if os.path.islink(path) or not os.path.isfile(path):
        return ""  # find_fault reports anything else of that name.
    try:
        content = read_regular_file(path)
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or type(error).__name__
        raise as_failure([Finding(path="dest", message=f'could not read file "{path}": {reason}')]) from None
    return content.decode("utf-8-sig", "replace").replace("\r\n", "\n")


def _is_current(text: str, export: str) -> bool:
    """Return whether a file has the data and the comments of an export, with or without its checksum."""
    if text == export:
        return True
    restored = text if is_unedited(text) else restore_layout(text)
    return export in (restored, add_checksum(restored))


def _is_edited(text: str) -> bool:
    """Return whether a file certainly differs from what an export wrote.

    Version 1 of the format has no checksum, so only the layout can show that.
    """
    if has_checksum(text):
        return not (is_unedited(text) or is_unedited(restore_layout(text)))
    try:
        manifest = yaml.safe_load(text)
        return not isinstance(manifest, dict) or _COMMENT.sub("", to_yaml(manifest)) != _COMMENT.sub("", text)
    except (yaml.YAMLError, ValueError, RecursionError):
        return True


def _refuse_edited(paths: list[str]) -> None:
    hint = "Export to another dest and compare the files, or delete this one to replace it."
    if paths:
        message = "has been edited, or is not an export"
        raise as_failure([Finding(path="dest", message=f'file "{path}" {message}', hint=hint) for path in paths])


def _back_up(path: str, text: str, result: dict[str, Any], *, check_mode: bool) -> dict[str, Any]:
    """Copy a file that may have edits, and return the result with a warning."""
    backup = f"{path}.{datetime.now(timezone.utc):%Y%m%dT%H%M%S}.bak"
    if not check_mode:
        write("dest", backup, text)
    message = f'file "{path}" has no checksum that rules out edits, so a copy is kept as "{backup}"'
    return _add_warning(
        result, Finding.warning("export_backed_up", message, hint="Compare the two, and delete the copy.")
    )


def _show_in_diff(text: str) -> str:
    return "(not shown, because the file may contain a password)\n" if _PASSWORD.search(text) else text
