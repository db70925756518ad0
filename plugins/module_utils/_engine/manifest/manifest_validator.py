# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Validate manifests, which can also contain role settings."""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any

from ..common.formatting import RawNumber, describe_value, join_path, show_value
from ..common.text_checks import InvalidValue
from ..model import settings
from ..validation.fields import BROKEN
from ..validation.options import Option
from ..validation.validator import Validator


class ManifestValidator(Validator):
    """A validator that also reads options marked with ``settings``."""

    def read_value(self, raw: Any, option: Option, path: str) -> Any:
        """Return a converted value, or BROKEN after reporting why it is invalid."""
        if option.get("settings") and raw is not BROKEN:
            return self._read_settings(raw, path)
        return super().read_value(raw, option, path)

    def _read_settings(self, raw: Any, path: str) -> Any:
        """Settings of a role by their folded names."""
        if not isinstance(raw, Mapping):
            return self._refuse(path, f"must be a dict, not {describe_value(raw, secret=self._secret)}")
        values: dict[str, tuple[str, ...]] = {}
        written: dict[str, str] = {}
        for key, item in raw.items():
            if not isinstance(key, str):
                self._refuse(join_path(path, key), f"the name must be text, not {describe_value(key)}: quote it")
                continue
            if item is None or item is BROKEN:
                continue
            try:
                name = settings.parse_parameter_name(key)
                if name in written:
                    raise InvalidValue(f"is the setting {show_value(written[name])}, which is given too: leave one out")
                written[name] = key
                values[name] = settings.parse_declared_value(name, self._write_setting(item))
            except InvalidValue as exc:
                self._refuse(join_path(path, key), str(exc))
        return values

    def _write_setting(self, raw: Any) -> str:
        """A setting's value as text: a boolean as PostgreSQL writes it, a number as it was written."""
        if isinstance(raw, bool):
            return "on" if raw else "off"
        if isinstance(raw, RawNumber):
            return raw.text
        if isinstance(raw, int) or (isinstance(raw, float) and math.isfinite(raw)):
            return str(raw)
        if isinstance(raw, str):
            return raw
        listed = ": write a list as one text, with commas" if isinstance(raw, (list, tuple)) else ""
        raise InvalidValue(
            f"must be text, a number or a boolean, not {describe_value(raw, secret=self._secret)}{listed}"
        )
