# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write extra variables as AWX does for a job."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import yaml


class _Dumper(yaml.SafeDumper):
    """Tags every string at any depth, including keys, so that Ansible does not template it."""

    def ignore_aliases(self, data: Any) -> bool:
        return True


class _Template(str):
    """A string from the job template, which Ansible may template but does not convert to another type."""


_Dumper.add_representer(str, lambda dumper, text: dumper.represent_scalar("!unsafe", text))
_Dumper.add_representer(_Template, lambda dumper, text: dumper.represent_scalar("tag:yaml.org,2002:str", text, "'"))


def write_variables(template: Mapping[str, Any], launched: Mapping[str, Any]) -> str:
    """Return a file for ``-e @file``: the job template's variables, then those of a launch, survey or artifact."""
    own = {name: _mark_templates(value) for name, value in template.items() if name not in launched}
    return yaml.dump({**own, **launched}, Dumper=_Dumper, allow_unicode=True, sort_keys=False)


def _mark_templates(value: Any) -> Any:
    if isinstance(value, str):
        return _Template(value)
    if isinstance(value, Mapping):
        return {_mark_templates(name): _mark_templates(item) for name, item in value.items()}
    return [_mark_templates(item) for item in value] if isinstance(value, list) else value
