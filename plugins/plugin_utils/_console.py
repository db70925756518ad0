# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Print human-readable text without corrupting the output of a machine-readable callback.

Everything that the controller prints goes through this file, except for warnings, which always use standard error.
"""

from __future__ import annotations

import os

from ansible import constants, context
from ansible.plugins.loader import callback_loader
from ansible.utils.color import stringc
from ansible.utils.display import Display

from ..module_utils._engine.common.escaping import escape_invisible

#: The stdout callbacks that print free-form text. A callback does not declare its format, so any other one could be
#: feeding a parser.
_TEXT_CALLBACKS = {
    "ansible.builtin": ("default", "minimal"),
    "ansible.legacy": ("default", "minimal"),
    "ansible.posix": ("debug", "skippy"),
    "community.general": ("counter_enabled", "default_without_diff", "tasks_only", "timestamp", "unixy", "yaml"),
}


def show(*lines: str, colored: bool = False) -> None:
    """Print lines on standard output if the stdout callback prints text too, and otherwise on standard error.

    Invisible characters are escaped, because a line can come from a managed host.
    """
    texts = [escape_invisible(line) for line in lines]
    Display().display("\n".join(map(_colorize, texts) if colored else texts), stderr=not _callback_prints_text())


def show_sql(script: str, label: str = "") -> None:
    """Print the ``suggested_sql`` of a result as it is, so that it can be pasted."""
    show("", f"-- {label}Suggested SQL", *script.split("\n"), "")


def prints_results_as_yaml() -> bool:
    """Return whether Ansible prints a failed result with its line breaks and without escapes."""
    if not _callback_prints_text():
        return False
    callback = callback_loader.get("ansible.builtin.default")
    return bool(
        constants.config.get_config_value("result_format", plugin_type="callback", plugin_name=callback._load_name)
        == "yaml"
    )


def _colorize(line: str) -> str:
    """Color a line by its sign. Ansible ignores this if the display has no color."""
    colors = {"! ": constants.COLOR_WARN, "- ": constants.COLOR_DIFF_REMOVE, "+ ": constants.COLOR_DIFF_ADD}
    color = colors.get(line.lstrip()[:2])
    return str(stringc(line, color)) if color else line


def show_verbose(text: str, host: str) -> None:
    """Print text about an inventory host as ``show`` does, but only with ``-v``."""
    display = Display()
    if _callback_prints_text():
        display.v(text, host=host)
    elif display.verbosity:
        show(f"<{host}> {text}")


def _callback_prints_text() -> bool:
    if context.CLIARGS.get("one_line"):
        return False
    callback = str(constants.DEFAULT_STDOUT_CALLBACK)
    if callback == "awx_display":
        # The callback of ansible-runner and AWX extends the one that the user has chosen.
        callback = os.environ.get("ORIGINAL_STDOUT_CALLBACK") or "default"
    collection, _dot, name = callback.rpartition(".")
    if collection:
        return name in _TEXT_CALLBACKS.get(collection, ())
    return any(name in names for names in _TEXT_CALLBACKS.values())
