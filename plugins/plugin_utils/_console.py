# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Print human-readable text without corrupting the output of a machine-readable callback.

Everything that the controller prints goes through this file, except for warnings, which always use standard error.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from ansible import constants, context
from ansible.plugins.loader import callback_loader
from ansible.utils.color import stringc
from ansible.utils.display import Display

from ..module_utils._engine.common.escaping import escape_commands, escape_invisible

#: The stdout callbacks that print free-form text. A callback does not declare its format, so any other one could be
#: feeding a parser.
_TEXT_CALLBACKS = {
    "ansible.builtin": ("default", "minimal"),
    "ansible.legacy": ("default", "minimal"),
    "ansible.posix": ("debug", "skippy"),
    "community.general": ("counter_enabled", "default_without_diff", "tasks_only", "timestamp", "unixy", "yaml"),
}

#: In AWX, each message is an event, of which a job's page shows only the first 1,024 characters by default.
_AWX_MESSAGE_SIZE = 1000


def show(*lines: str, colored: bool = False, label: str = "") -> None:
    """Print lines on standard output if the stdout callback prints text too, and otherwise on standard error.

    Invisible characters and commands to a CI runner are escaped. In AWX, a long text takes
    several messages. Another host's can come in between, so each continuation begins with ``label``, if there is one.
    """
    texts = [escape_commands(escape_invisible(line)) for line in lines]
    if colored:
        texts = list(map(_colorize, texts))
    messages = _split_for_awx(texts, escape_invisible(label)) if _is_awx() else ["\n".join(texts)]
    for message in messages:
        Display().display(message, stderr=not _callback_prints_text())


def _split_for_awx(lines: Iterable[str], label: str) -> Iterator[str]:
    """Yield messages of whole lines. A line that is too long by itself gets a message of its own."""
    message = ""
    for line in lines:
        # The job's terminal adds a carriage return to each line.
        if message and len(message) + message.count("\n") + len(line) > _AWX_MESSAGE_SIZE:
            yield message
            message = f"{label}(continued)\n" if label else ""
        message += f"{line}\n"
    yield message


def show_sql(script: str, label: str = "") -> None:
    """Print the ``suggested_sql`` of a result as it is, so that it can be pasted."""
    show("", f"-- {label}Suggested SQL", *script.split("\n"), label=f"-- {label}" if label else "")


def prints_results_as_text() -> bool:
    """Return whether the stdout callback shows results only to people, and passes them to no other program."""
    return _callback_prints_text() and not _is_awx()


def prints_results_as_yaml() -> bool:
    """Return whether Ansible prints a failed result in full, with its line breaks and without escapes."""
    if not prints_results_as_text():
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


def show_debug(text: str) -> None:
    """Print text only with ``ANSIBLE_DEBUG``, whose output Ansible documents as containing secrets."""
    Display().debug(text)


@contextmanager
def without_verbosity() -> Iterator[None]:
    """Suppress whatever Ansible and its plugins print only with ``-v`` or more."""
    display = Display()
    verbosity, display.verbosity = display.verbosity, 0
    try:
        yield
    finally:
        display.verbosity = verbosity


def _is_awx() -> bool:
    return str(constants.DEFAULT_STDOUT_CALLBACK) == "awx_display"


def _callback_prints_text() -> bool:
    if context.CLIARGS.get("one_line"):
        return False
    callback = str(constants.DEFAULT_STDOUT_CALLBACK)
    if _is_awx():
        # The callback of ansible-runner and AWX extends the one that the user has chosen.
        callback = os.environ.get("ORIGINAL_STDOUT_CALLBACK") or "default"
    collection, _dot, name = callback.rpartition(".")
    if collection:
        return name in _TEXT_CALLBACKS.get(collection, ())
    return any(name in names for names in _TEXT_CALLBACKS.values())
