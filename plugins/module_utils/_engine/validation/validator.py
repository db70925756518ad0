# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Reads raw values by the spec: every problem with its path, nothing coerced that a person did not mean."""

from __future__ import annotations

import datetime
import re
from collections.abc import Iterable, Mapping
from typing import Any

from ..common.formatting import describe_non_string, describe_value, join_path, show_value
from ..common.nested import parse_collection
from ..common.secrets import could_be_coincidence
from ..common.suggestions import Suggester
from ..common.text_checks import CHECKS, InvalidValue, check_name
from .fields import BROKEN, Fields, Item
from .key_hints import find_key_hint
from .options import Option, Options
from .report import Report


def _no_dict(raw: Any, secret: bool) -> str:
    return f"must be a dict, not {describe_value(raw, secret=secret)}"


class Validator:
    """Reads the values of one source: the module's options, or one file.

    ``native``: values have real types (a file), so that text is never taken for a boolean or a number. ``role``: whom
    all of it is about. ``secret``: passwords may stand in it, in a wrong place.
    """

    def __init__(
        self,
        report: Report,
        *,
        native: bool = False,
        role: str | None = None,
        secret: bool = False,
    ) -> None:
        self.report = report
        self._native = native
        self._role = role
        self._secret = secret
        self._suggesters: dict[tuple[str, ...], Suggester] = {}
        self._requirements: dict[int, tuple[Options, tuple[str, ...]]] = {}

    def _refuse(self, path: str, message: str, hint: str | None = None) -> Any:
        self.report.add(path, message, role=self._role, hint=hint)
        return BROKEN

    def suggester(self, names: Iterable[str]) -> Suggester:
        """Return what finds the nearest of some names, made once for all places that have them."""
        key = tuple(names)
        if key not in self._suggesters:
            self._suggesters[key] = Suggester(key)
        return self._suggesters[key]

    # -- dicts --

    def read_fields(self, raw: Any, holder: Option, path: str = "") -> Fields | None:
        """Return a dict whose keys are ``holder['options']``, or None if it is unusable as a whole."""
        options: Options = holder["options"]
        if not isinstance(raw, Mapping):
            secret = self._secret or (isinstance(raw, str) and not could_be_coincidence(raw))
            first = next(iter(self._required(options)), None)
            hint = f"Write {{{first}: ...}}." if first and isinstance(raw, str) else None
            self._refuse(path, _no_dict(raw, secret), hint)
            return None
        fields = Fields(path)
        written: dict[str, object] = {}
        for key, item in raw.items():
            name = self._find_option(key, item, holder, fields)
            if name is None or item is None:
                continue
            if name in written:
                message = f"says the same as {show_value(written[name])}, which is given too: leave one out"
                self._refuse(join_path(path, key), message)
                continue
            written[name] = key
            if name != key:
                fields.paths[name] = join_path(path, "on" if key is True else key)
            value = self.read_value(item, options[name], fields.path_of(name))
            if value is BROKEN:
                fields.broken.add(name)
            else:
                fields.values[name] = value
        for name in self._required(options):
            if fields.omitted(name):
                self._refuse(fields.path_of(name), "is required")
                fields.broken.add(name)
        return fields

    def _required(self, options: Options) -> tuple[str, ...]:
        """The names of the required ones among some options, worked out once for all dicts that have them."""
        known = self._requirements.get(id(options))
        if known is None:
            names = tuple(name for name, option in options.items() if option.get("required"))
            # Kept together, so that no other options can come to have this identity.
            known = self._requirements[id(options)] = (options, names)
        return known[1]

    def _find_option(self, key: Any, item: Any, holder: Option, fields: Fields) -> str | None:
        """The option that a key means, or None (after saying why). What was probably meant counts as broken."""
        options: Options = holder["options"]
        if isinstance(key, str) and key in options:
            return key
        if key is True or key in ("true", "True"):
            key = "on"  # YAML reads it as true without quotes
        path = join_path(fields.path, key)
        aliases = {alias: name for name, option in options.items() for alias in option.get("aliases", ())}
        if isinstance(key, str):
            if key in options or key in aliases:
                return aliases.get(key, key)
            if key in holder.get("refused", {}):
                if item is not None:
                    self._refuse(path, holder["refused"][key])
                return None
        self._refuse_unknown_key(key, path, options, aliases, fields)
        return None

    def _refuse_unknown_key(
        self, key: Any, path: str, options: Options, aliases: Mapping[str, str], fields: Fields
    ) -> None:
        """Report an unknown key, with the option that was probably intended."""
        near = None
        if isinstance(key, str):
            meant, hint = find_key_hint(key, options)
            if hint is not None:
                self._refuse(path, f"unknown key {show_value(key)}", hint)
                fields.broken.update([meant] if meant else ())
                return
            near = self.suggester([*options, *aliases]).nearest(key)
        advice = f"known here: {', '.join(options)}" if near is None else f"did you mean {show_value(near)}?"
        self._refuse(path, f"unknown key {show_value(key)}; {advice}")
        if near is not None:
            fields.broken.add(aliases.get(near, near))

    # -- values --

    def read_value(self, raw: Any, option: Option, path: str) -> Any:
        """Return one value that is not null as the option wants it, BROKEN if it is unusable."""
        kind = option["type"]
        if raw is BROKEN or kind == "any":
            return raw
        if kind == "dict" and not ({"values", "options"} & option.keys()):
            found = parse_collection(raw)
            secret = self._secret or isinstance(raw, str)
            return found if isinstance(found, Mapping) else self._refuse(path, _no_dict(raw, secret))
        if kind == "dict" and "values" in option:
            return self._read_named(raw, option, path)
        if kind == "dict" or (kind == "raw" and isinstance(raw, Mapping)):
            fields = self.read_fields(raw, option if kind == "dict" else {"options": option["of_dict"]}, path)
            return BROKEN if fields is None else fields
        if kind == "raw" and not isinstance(raw, str):
            advice = "" if isinstance(raw, (list, tuple)) else ": quote a name"
            listed = ", ".join(option["of_dict"])
            return self._refuse(path, f"must be a name, or a dict with {listed}, not {describe_value(raw)}{advice}")
        if option.get("or_number") and isinstance(raw, int) and not isinstance(raw, bool):
            # Which texts may be numbers depends on other keys: the builder judges that.
            return raw
        read = {"bool": self._read_bool, "int": self._read_int, "list": self._read_list}.get(kind, self._read_text)
        return read(raw, option, path)

    def _describe(self, raw: Any) -> str:
        """A value as a message shows it. Where passwords stand, a longer text may be one in the wrong place."""
        return describe_value(raw, secret=self._secret and isinstance(raw, str) and not could_be_coincidence(raw))

    def _read_bool(self, raw: Any, _option: Option, path: str) -> Any:
        # ansible-core before native types renders a templated boolean as text.
        if isinstance(raw, str) and not self._native and raw.lower() in ("true", "false"):
            return raw.lower() == "true"
        if isinstance(raw, bool):
            return raw
        return self._refuse(path, f"must be true or false, not {self._describe(raw)}; write true or false")

    def _read_int(self, raw: Any, option: Option, path: str) -> Any:
        value = raw
        if isinstance(raw, str) and not self._native and re.fullmatch(r"0|-?[1-9][0-9]{0,18}", raw):
            value = int(raw)
        if not isinstance(value, int) or isinstance(value, bool):
            return self._refuse(path, f"must be a whole number in decimal digits, not {self._describe(raw)}")
        low, high = option.get("minimum"), option.get("maximum")
        if (low is not None and value < low) or (high is not None and value > high):
            allowed = f"between {low} and {high}" if high is not None else f"at least {low}"
            return self._refuse(path, f"must be {allowed}, not {show_value(value)}")
        return value

    def _read_text(self, raw: Any, option: Option, path: str) -> Any:
        check = option.get("check")
        dated = check in ("instant", "end") and isinstance(raw, datetime.date)
        text = raw.isoformat() if dated else raw
        if not isinstance(text, str):
            return self._refuse(path, describe_non_string(raw, secret=bool(option.get("no_log"))))
        choices = option.get("choices")
        if choices is not None and text not in choices:
            listed = ", ".join(choices)
            must = f"must be one of {listed}" if len(choices) > 1 else f"must be {listed} where it is given"
            note = option.get("choice_notes", {}).get(text)
            shown = show_value(text) if not self._secret or could_be_coincidence(text) else "this text"
            advice = f": {note}" if note else self.suggester(choices).hint(text)
            return self._refuse(path, f"{must}, not {shown}{advice}")
        if check is None:
            return text
        try:
            return (CHECKS[check] if isinstance(check, str) else check)(text)
        except InvalidValue as exc:
            dated = could_be_coincidence(text) or re.fullmatch(r"[\d:.,+TZtz /-]{1,40}", text) is not None
            hidden = check == "instant" and self._secret and not dated
            return self._refuse(path, "is not a point in time" if hidden else str(exc))

    def _read_list(self, raw: Any, option: Option, path: str) -> Any:
        element: Option = {**option, "type": option["elements"]}
        if option.get("or_one") and not isinstance(raw, (list, tuple)):
            value = self.read_value(raw, element, path)
            return BROKEN if value is BROKEN else (Item(path, value),)
        if not isinstance(raw, (list, tuple)):
            # Text in the place of a list may be a whole manifest, which holds passwords.
            manifest = option["elements"] == "dict" or (isinstance(raw, str) and ":" in raw)
            secret = self._secret or bool(option.get("secret")) or manifest
            word = isinstance(raw, str) and not secret and re.fullmatch(r"\w+", raw)
            hint = f"Write [{raw}]." if word else None
            return self._refuse(path, f"must be a list, not {describe_value(raw, secret=secret)}", hint)
        if not raw and option.get("nonempty"):
            return self._refuse(path, "must not be empty")
        items: list[Item] = []
        outer = self._role, self._secret
        about = option.get("about")
        for number, entry in enumerate(raw):
            item_path = f"{path}[{number}]"
            if entry is None:
                self._refuse(item_path, "must not be null: leave the item out")
                continue
            if about is not None:
                name = entry.get(about) if isinstance(entry, Mapping) else None
                self._role = name if isinstance(name, str) else outer[0]
            self._secret = outer[1] or bool(option.get("secret"))
            value = self.read_value(entry, element, item_path)
            self._role, self._secret = outer
            if value is not BROKEN:
                items.append(Item(item_path, value))
        return tuple(items)

    def _read_named(self, raw: Any, option: Option, path: str) -> Any:
        """A dict of dicts by names that people choose."""
        if not isinstance(raw, Mapping):
            return self._refuse(path, f"must be a dict, not {describe_value(raw)}")
        holder: Option = {"options": option["values"]}
        entries: dict[str, Fields] = {}
        for key, item in raw.items():
            entry_path = join_path(path, key)
            if not isinstance(key, str):
                self._refuse(entry_path, f"the name must be text, not {describe_value(key)}: quote it")
                continue
            try:
                check_name(key)
            except InvalidValue as exc:
                self._refuse(entry_path, f"the name {exc}")
                continue
            fields = None if item is BROKEN else self.read_fields({} if item is None else item, holder, entry_path)
            if fields is None:
                fields = Fields(entry_path)
                fields.broken.update(holder["options"])
            entries[key] = fields
        return entries
