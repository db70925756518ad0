# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Convert records to JSON-compatible data and back.

``None``, booleans, numbers and strings are unchanged. Every other value becomes a list that starts with a tag,
such as ``["tuple", 1, 2]`` or ``["DesiredSchema", {"name": "sales", "source": "schemas[0]"}]``. Decoding therefore
needs no type hints, which Python 3.9 cannot evaluate, and it instantiates only the classes that the caller allows.
"""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta
from enum import Enum
from functools import cache, lru_cache
from typing import Any

_COLLECTIONS = {"tuple": tuple, "list": list, "frozenset": frozenset}


def is_record_class(candidate: object) -> bool:
    """Return whether an object is a dataclass, a NamedTuple class or an enum class."""
    if not isinstance(candidate, type):
        return False
    return dataclasses.is_dataclass(candidate) or issubclass(candidate, Enum) or hasattr(candidate, "_fields")


def to_data(value: Any) -> Any:
    """Return a value as data that survives a round trip through JSON.

    Mappings keep their order and can have any supported value as a key. Equal values of the same order yield equal
    data, and every string in the data is valid Unicode.

    Raises:
        TypeError: The value contains an unsupported type.
    """
    # An enum member can also be a string or an integer.
    if isinstance(value, Enum):
        return [type(value).__name__, value.name]
    if isinstance(value, str):
        return _encode_string(value)
    if value is None or isinstance(value, (int, float)):
        return value
    if type(value) in _COLLECTIONS.values():
        return _encode_collection(value)
    if is_record_class(type(value)):
        return _encode_record(value)
    if isinstance(value, datetime):
        return ["datetime", value.isoformat()]
    if isinstance(value, timedelta):
        return ["timedelta", value.days, value.seconds, value.microseconds]
    return _encode_collection(value)


def from_data(data: Any, classes: Iterable[type]) -> Any:
    """Return the value that ``to_data`` converted.

    Args:
        data: The result of ``to_data``.
        classes: The dataclasses, NamedTuple classes and enums that may be instantiated.

    Raises:
        ValueError: The data names a class that is not allowed.
    """
    return _decode(data, {each.__name__: each for each in classes})


def _encode_string(text: str) -> Any:
    if text.isascii():
        return text
    try:
        text.encode("utf-8")
    except UnicodeEncodeError:
        # A file name can contain lone surrogates. Ansible rejects them, and JSON would merge adjacent ones.
        return ["str", text.encode("utf-8", "surrogatepass").hex()]
    return text


def _encode_record(record: Any) -> list[Any]:
    """Encode a dataclass or NamedTuple. Fields at their default value are omitted to keep the data small."""
    fields = {}
    for name, default in _get_defaults(record.__class__).items():
        value = getattr(record, name)
        if value is default:
            continue
        # The types are compared because 0 == False.
        if type(value) is not type(default) or value != default:
            fields[name] = to_data(value)
    return [type(record).__name__, fields]


@cache
def _get_defaults(record_class: Any) -> dict[str, Any]:
    """Return the constructor's fields, each with its default value or ``dataclasses.MISSING``."""
    if dataclasses.is_dataclass(record_class):
        return {field.name: field.default for field in dataclasses.fields(record_class) if field.init}
    defaults = dict.fromkeys(record_class._fields, dataclasses.MISSING)
    return {**defaults, **record_class._field_defaults}


def _encode_collection(value: Any) -> list[Any]:
    if isinstance(value, tuple):
        return ["tuple", *map(to_data, value)]
    if isinstance(value, list):
        return ["list", *map(to_data, value)]
    if isinstance(value, frozenset):
        # The iteration order of a set differs between processes.
        return ["frozenset", *sorted(map(to_data, value), key=repr)]
    if isinstance(value, Mapping):
        pairs = [[to_data(key), to_data(item)] for key, item in value.items()]
        return ["dict", *pairs]
    raise TypeError(f"cannot serialize a value of type {type(value).__name__}")


def _decode(data: Any, classes: Mapping[str, Any]) -> Any:
    if isinstance(data, str):
        return sys.intern(data)
    if not isinstance(data, list):
        return data
    tag, *items = data
    if tag in _COLLECTIONS:
        return _decode_collection(tag, items, classes)
    if tag == "dict":
        return {_decode(key, classes): _decode(item, classes) for key, item in items}
    if tag == "str":
        return bytes.fromhex(items[0]).decode("utf-8", "surrogatepass")
    if tag == "datetime":
        return datetime.fromisoformat(items[0])
    if tag == "timedelta":
        return timedelta(*items)
    return _decode_record(tag, items[0], classes)


def _decode_collection(tag: str, items: list[Any], classes: Mapping[str, Any]) -> Any:
    if tag != "list" and all(isinstance(item, str) for item in items):
        return _share_strings(tag, *items)
    return _COLLECTIONS[tag](_decode(item, classes) for item in items)


@lru_cache(maxsize=1000)  # A policy repeats the roles and privileges of an entry for each object that it names.
def _share_strings(tag: str, *strings: str) -> Any:
    return _COLLECTIONS[tag](strings)


def _decode_record(class_name: str, content: Any, classes: Mapping[str, Any]) -> Any:
    record_class = classes.get(class_name)
    if record_class is None:
        raise ValueError(f'class "{class_name}" is not allowed in serialized data')
    if issubclass(record_class, Enum):
        return record_class[content]
    fields = {}
    for name, item in content.items():
        fields[name] = _decode(item, classes)
    return record_class(**fields)
