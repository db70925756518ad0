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
from typing import Any

from ...module_utils._engine.common.failure import MAX_RESULT_SIZE, as_failure
from ...module_utils._engine.common.findings import Finding
from ...module_utils._engine.common.read_file import read_regular_file
from .files import find_fault, write

#: An export has no passwords, but someone may have added one to the existing file.
_PASSWORD = re.compile(rb"passw", re.IGNORECASE)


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
        Failure: A file could not be read or written. That file is unchanged.
    """
    summary = []
    diffs = []
    any_changed = False
    for path, after in files.items():
        directory = os.path.dirname(path)
        is_new_directory = path != dest and not os.path.lexists(directory)
        if is_new_directory and not check_mode:
            with suppress(OSError, ValueError):  # find_fault reports it.
                os.makedirs(directory, mode=0o700)
        fault = None if is_new_directory and check_mode else find_fault(path)
        if fault is not None:
            raise as_failure([Finding(path="dest", message=f"{path!r} {fault}")])

        before = _read_existing_file(path)
        changed = before != after.encode("utf-8")
        if not changed:
            status = "is up to date"
        elif check_mode:
            status = "would be written"
        else:
            write("dest", path, after)
            status = "was written"
        any_changed |= changed
        summary.append(f"{path} {status}")
        shown = _show_in_diff(before) if changed else after
        diffs.append({"before": shown, "after": after, "before_header": path, "after_header": path})

    result = dict(result, dest=dest, changed=any_changed, summary=[*summary, *result["summary"]])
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
    result["warnings"] = [*result.get("warnings", ()), warning]
    result["findings"] = [*result.get("findings", ()), Finding.warning("result_too_large", warning).as_dict()]
    omissions = result["not_exported"] = list(result["not_exported"])
    while omissions and len(json.dumps(result)) > MAX_RESULT_SIZE:
        del omissions[len(omissions) // 2 :]
    return result


def _read_existing_file(path: str) -> bytes | None:
    if not os.path.lexists(path):
        return None
    try:
        return read_regular_file(path)
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or type(error).__name__
        raise as_failure([Finding(path="dest", message=f'could not read file "{path}": {reason}')]) from None


def _show_in_diff(content: bytes | None) -> str:
    if content is None:
        return ""
    if _PASSWORD.search(content):
        return "(not shown, because the file may contain a password)\n"
    return content.decode("utf-8", "replace")
