# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Generate valid, nearly valid and nonsensical inputs.

Valid values are derived from the collection's spec, so new options are fuzzed automatically.
"""

from __future__ import annotations

import copy
import json
import os
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import yaml
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.spec import SECTIONS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.specs.reconcile import RUN_OPTIONS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.specs.shared import CONNECTION_OPTIONS
from hypothesis import settings
from hypothesis import strategies as st

from tests.support.fuzz import seeds
from tests.support.hypothesis_settings import create_settings

LONG = os.environ.get("FUZZ") == "long"
EXAMPLES = int(os.environ.get("FUZZ_EXAMPLES", "10000" if LONG else "300"))


def examples(factor: float = 1) -> settings:
    """Return settings for a property that tries ``factor`` times the usual number of inputs."""
    return create_settings(EXAMPLES * factor, random=LONG, several_bugs=LONG)


#: A password or key that must not appear in any output.
MARKER = "Hush-4711-geheim"

SEEDS = seeds.read_manifests()
OTHERS = seeds.read_foreign_files()

ROLES = ("app", "app_owner", "reader", "legacy", "g1", "g2", 'Odd "Role"')

#: Sample strings for fields with a specific format. Other fields get an arbitrary name.
TEXTS: dict[str | None, tuple[str, ...]] = {
    "duration": ("30m", "8h", "7d"),
    "role": ROLES,
    "declared_role": ROLES,
    "grantee": (*ROLES, "PUBLIC", "public"),
    "schema_pattern": ("inv", "public", "Odd Schema", "in*"),
    "declared_schema": ("inv", "public", "Odd Schema", "tenant_*"),
    "object_name": ("*", "t", "t_*", "f(int)", "f", "work_mem", "16403", "other"),
    "column": ("a", "b"),
    "comment": ("", "Some text"),
    "password": ("Pa55-word-one", "md5" + "0" * 32, "x"),
    "profile_name": ("editor", "reader"),
    "pattern": ("app_*", "*"),
    "role_pattern": ("{schema}_{profile}", "{profile}"),
    "timestamp": ("infinity", "2027-01-31T23:59:59+01:00", "2027-01-31 23:59:59Z"),
    None: ("x", "app", "SELECT", "INSERT", "ALL", "USAGE", "EXECUTE", "CONNECT", "CREATE"),
}

SETTINGS = ("search_path", "work_mem", "Statement_Timeout", "app.flag", "datestyle")

Keys = tuple[Any, ...]

_NUMBER = st.integers(0, 10**4)


# Valid input

#: A path under which not even root can create a file.
_UNWRITABLE = "/dev/null"


def valid_values(option: dict[str, Any]) -> st.SearchStrategy[Any]:
    """Generate values of the option's type. Most are valid."""
    kind = option.get("type", "str")
    if "choices" in option:
        return st.sampled_from(option["choices"])
    if kind == "bool":
        return st.booleans()
    if kind == "int":
        return st.integers(option.get("minimum", -1), min(option.get("maximum", 10**6), 10**6))
    if kind == "list":
        element = valid_values({**option, "type": option.get("elements", "str")})
        several = st.lists(element, min_size=1 if option.get("nonempty") else 0, max_size=3)
        return st.one_of(element, several) if option.get("or_one") else several
    if kind == "raw" and "of_dict" not in option:
        return st.one_of(st.just({}), st.dictionaries(st.text(max_size=3), st.just({"digest": "sha256:0"}), max_size=2))
    if kind == "raw":
        return st.one_of(st.sampled_from(TEXTS[option["check"]]), valid_entries(option["of_dict"]))
    if kind == "dict" and "values" in option:
        return st.dictionaries(st.sampled_from(TEXTS["profile_name"]), valid_entries(option["values"]), max_size=2)
    if kind == "dict" and option.get("settings"):
        values = st.sampled_from(("on", "a, b", '"$user", public', "5MB", 7, True, 1.5))
        return st.dictionaries(st.sampled_from(SETTINGS), values, max_size=2)
    if kind == "dict" and option.get("of_strings"):
        return st.dictionaries(st.sampled_from(TEXTS[None]), st.sampled_from((*TEXTS[None], None)), max_size=2)
    if kind == "dict" and "options" in option:
        return valid_entries(option["options"])
    if kind == "dict":
        return st.dictionaries(st.sampled_from(ROLES), st.sampled_from(TEXTS["password"]), max_size=2)
    if kind == "path":
        return st.just(f"{_UNWRITABLE}/file")
    return st.sampled_from(TEXTS.get(option.get("check"), TEXTS[None]))


def valid_entries(options: dict[str, Any]) -> st.SearchStrategy[dict[str, Any]]:
    """Generate dicts with all required and some other keys."""
    values = {name: valid_values(option) for name, option in options.items()}

    @st.composite
    def build(draw: Any) -> dict[str, Any]:
        chosen = [name for name, option in options.items() if option.get("required") or draw(st.integers(0, 3)) == 0]
        return {name: draw(values[name]) for name in chosen}

    return build()


# Created once, because building strategies takes longer than drawing from them.
_SECTIONS = valid_entries(SECTIONS)


@st.composite
def spec_manifests(draw: Any) -> dict[str, Any]:
    """Generate manifests from the spec alone."""
    whole: dict[str, Any] = draw(_SECTIONS)
    if draw(st.integers(0, 4)):
        whole["fingerprint_key"] = "k-0123456789abcdef0123"
    return whole


#: Valid or nearly valid manifests.
manifest: st.SearchStrategy[dict[str, Any]] = st.one_of(st.sampled_from(SEEDS).map(copy.deepcopy), spec_manifests())

# Invalid input

ODD_TEXTS = (
    "", " ", "x", "*", "\0", "a\0b", "\ud800", "\udfff\ud800", "\u202egrant\u202c", "\u200b", "\ufeff", "e\u0301", "\x1b[31m", "\r\n", "\t",
    "é" * 40, "x" * 64, "(", ")", "f(int", "f(int)(int)", "f(,)", '"', "'", "\\", "{profile}", "{schema}{x}", "{", "}}", "{{ x }}", "{% x %}",
    "!vault |", "$encrypted$", "yes", "on", "null", "~", "0", "010", "1e3", "1e999999999", "inf", " -Infinity ", "nan",
    "12:30", "-1", "9" * 25, "٣", "PUBLIC", "none", "pg_", "pg_x",
    "rdsadmin", "postgres", "a.b", "a[0]", "[", "[!", "[]", "[a-", "**", "?", "\U0001f600" * 16, "SCRAM-SHA-256$", "md5", "infinity ",
    "2027-02-30T00:00:00Z", "9999-12-31T23:59:59-15:59", "0001-01-01T00:00:00+15:59", "2027-01-01", "[]", "{}", '{"a": "b"}', "{'a': 1}",
    "(" * 300, "[" * 300, "{" * 300, "[[[[", "a=b", "a=b,c", 'password="x', "postgresql://u:p@h/d", "%s", "%(x)s", "{0}", "{}{}",
)  # fmt: skip

_scalars = st.one_of(
    st.sampled_from(ODD_TEXTS),
    st.sampled_from(
        (None, True, False, 0, -1, 1, 2**31, 2**63, -(2**70), 10**400, 1.5, -0.0, 1e308, float("nan"), float("inf"))
    ),
    st.text(st.characters(), max_size=8),
    st.integers(),
)

ODD_KEYS = (
    "", "x", "true", "on", "True", "name", "role", "roles", "password", "Password", "passwort", "retirements", "members", "columns", "schema",
    "a.b", "a[0]", "\ud800", "\0", "é", "'", "state", "ensure", "future", "except", "__class__", "<<", "=", "type", "scope", "options", "k" * 300,
)  # fmt: skip


def _nest(depth: int) -> Any:
    value: Any = "x"
    for step in range(depth):
        value = [value] if step % 2 else {"name": value}
    return value


odd_values: st.SearchStrategy[Any] = st.one_of(
    _scalars,
    _scalars,
    st.sampled_from(
        ([], [None], [[]], [[[]]], ["x", "x"], [{}], {}, {"": None}, {"name": "x"}, {"true": {}}, {"type": "type"}, [{"role": "legacy"}])
    ).map(copy.deepcopy),
    st.recursive(
        _scalars,
        lambda inner: st.one_of(
            st.lists(inner, max_size=3), st.dictionaries(st.sampled_from(ODD_KEYS), inner, max_size=3)
        ),
        max_leaves=6,
    ),
    st.sampled_from((3, 30, 150)).map(_nest),
    st.sampled_from((100, 5000)).map(lambda size: "x" * size),
)  # fmt: skip


def list_keys(value: Any, start: Keys = ()) -> Iterator[Keys]:
    """Return the keys that lead to each nested value."""
    pending: list[tuple[Any, Keys]] = [(value, start)]
    while pending:
        current, keys = pending.pop()
        if keys:
            yield keys
        if isinstance(current, dict):
            pending.extend((inner, (*keys, key)) for key, inner in current.items())
        elif isinstance(current, list):
            # Only the first items, because a mutation may have made the list very long.
            pending.extend((inner, (*keys, number)) for number, inner in enumerate(current[:20]))


def _change_type(value: Any) -> Any:
    """Return the value converted to another type, as a user might write it by mistake."""
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, (int, float)):
        return str(value)
    if isinstance(value, str):
        return [value]
    if isinstance(value, list):
        return value[0] if value else ""
    if isinstance(value, dict):
        return [{key: item} for key, item in value.items()]
    return 0


def _misspell(key: str, at: int, letter: str) -> str:
    at %= len(key) + 1
    return key[:at] + letter + key[at + 1 :]


@st.composite
def changes(
    draw: Any, least: int = 1, most: int = 4, value: st.SearchStrategy[Any] = odd_values
) -> list[tuple[str, int, Any, int]]:
    kinds = st.sampled_from(
        ("replace", "replace", "delete", "add", "double", "retype", "misspell", "wrap", "copy", "many", "long", "text")
    )
    one = st.tuples(kinds, _NUMBER, value, _NUMBER)
    return draw(st.lists(one, min_size=least, max_size=most))  # type: ignore[no-any-return]


def apply_change(whole: Any, kind: str, number: int, new: Any, other: int) -> None:
    """Change one value in place."""
    all_keys = list(list_keys(whole))
    if not all_keys:
        return
    path = all_keys[number % len(all_keys)]
    parent = whole
    for step in path[:-1]:
        parent = parent[step]
    key = path[-1]
    old = parent[key]
    if kind == "replace":
        parent[key] = new
    elif kind == "delete":
        del parent[key]
    elif kind == "add":
        target = old if isinstance(old, (dict, list)) else parent
        if isinstance(target, dict):
            target[ODD_KEYS[other % len(ODD_KEYS)]] = new
        else:
            target.append(new)
    elif kind == "double" and isinstance(parent, list):
        parent.append(copy.deepcopy(old))
    elif kind == "retype":
        parent[key] = _change_type(old)
    elif kind == "misspell" and isinstance(key, str):
        parent[_misspell(key, other, "aeiou_-"[other % 7])] = parent.pop(key)
    elif kind == "wrap":
        parent[key] = [old] if other % 2 else {"name": old}
    elif kind == "copy":
        source: Any = whole
        for step in all_keys[other % len(all_keys)]:
            source = source[step]
        parent[key] = copy.deepcopy(source)
    elif kind == "many" and isinstance(old, list) and old:
        # Use copies rather than shared objects, as json.loads would produce.
        parent[key] = [copy.deepcopy(item) for item in old for _time in range((3, 30, 200)[other % 3])][:600]
    elif kind == "long":
        parent[key] = old * (2, 50, 2000)[other % 3] if isinstance(old, str) and len(old) < 100 else [old] * 3
    elif kind == "text":
        parent[key] = json.dumps(old)


@st.composite
def broken_manifests(draw: Any, least: int = 1) -> dict[str, Any]:
    """Generate manifests with some mistakes."""
    whole = draw(manifest)
    for kind, number, new, other in draw(changes(least)):
        apply_change(whole, kind, number, new, other)
    return whole  # type: ignore[no-any-return]


# The module's other options

_OTHERS = {name: valid_values(dict(option)) for name, option in {**RUN_OPTIONS, **CONNECTION_OPTIONS}.items()}

_PARAMETERS = (
    "host",
    "port",
    "dbname",
    "connect_timeout",
    "autocommit",
    "conninfo",
    "row_factory",
    "nope",
    "password",
    "sslmode",
    "",
    "options",
)


@st.composite
def other_options(draw: Any) -> dict[str, Any]:
    """Generate options for the connection and the run. Some are valid, some are not."""
    options: dict[str, Any] = {}
    for name in draw(st.lists(st.sampled_from(sorted(_OTHERS)), max_size=4, unique=True)):
        options[name] = draw(_OTHERS[name] if draw(st.booleans()) else odd_values)
    if options.get("output_dir") and isinstance(options["output_dir"], (str, int, float)):
        # The task would create any directory that it is given, anywhere on this machine.
        options["output_dir"] = f"{_UNWRITABLE}/{options['output_dir']}"
    if draw(st.integers(0, 5)) == 0:
        options["connect_params"] = draw(st.dictionaries(st.sampled_from(_PARAMETERS), _scalars, max_size=3))
    if draw(st.integers(0, 5)) == 0:
        text = json.dumps(draw(st.dictionaries(st.sampled_from(ROLES), _scalars, max_size=2)))
        options["passwords"] = text[: draw(st.integers(1, 60))] if draw(st.booleans()) else text
    return options


_IN_A_ROLE = ("password", "pasword", "passwd", "Password", "list", "dict", "deep", "member")

#: Places where users could put a password or key.
SECRET_SPOTS = (
    *_IN_A_ROLE, "roles as a dict", "roles as text", "role as text", "role as pairs", "role in a list", "roles misspelt", "role in grants",
    "passwords", "passwords as text", "passwords misspelt", "passwords as pairs", "passwords as a list", "login_password", "fingerprint_key",
    "fingerprint_kee", "connect_params", "connect_params as pairs", "url",
)  # fmt: skip


def hide_secret(raw: dict[str, Any], spot: str) -> None:
    """Put the marker in a field that could hold a secret, regardless of the rest of the input."""
    if not isinstance(raw.get("roles"), list):
        raw["roles"] = []
    roles = raw["roles"]
    if spot in _IN_A_ROLE:
        role: dict[str, Any] | None = next((item for item in roles if isinstance(item, dict)), None)
        if role is None:
            role = {"name": "secretive"}
            roles.append(role)
        if spot == "member":
            role["member_of"] = [{"name": "app", "password": MARKER}]
        else:
            shapes = {"list": [MARKER], "dict": {"x": MARKER}, "deep": [{"x": [[MARKER]]}]}
            role["password" if spot in shapes else spot] = shapes.get(spot, MARKER)
        return
    entry_ = {"name": "secretive", "password": MARKER}
    given: dict[str, tuple[str, Any]] = {
        "roles as a dict": ("roles", entry_),
        "roles as text": ("roles", json.dumps([entry_])),
        "role as text": ("roles", [*roles, json.dumps(entry_)]),
        "role as pairs": ("roles", [*roles, f"name=secretive password={MARKER}"]),
        "role in a list": ("roles", [*roles, [entry_]]),
        "roles misspelt": ("rolse", [entry_]),
        "role in grants": ("grants", [entry_]),
        "passwords": ("passwords", {"app": MARKER, "nobody": MARKER + "2"}),
        "passwords as text": ("passwords", json.dumps({"app": MARKER})),
        "passwords misspelt": ("paswords", {"app": MARKER}),
        "passwords as pairs": ("passwords", f"app={MARKER}"),
        "passwords as a list": ("passwords", [{"app": MARKER}]),
        "connect_params": ("connect_params", {"password": MARKER, "dbname": "app"}),
        "connect_params as pairs": ("connect_params", f"password={MARKER} dbname=app"),
        "url": ("login_db", f"postgresql://app:{MARKER}@db/app"),
    }
    name, value = given.get(spot, (spot, MARKER))
    raw[name] = value


@dataclass
class Call:
    """The arguments of a module call. ``secret`` is the field that contains the marker."""

    arguments: dict[str, Any]
    secret: str | None = None
    check: bool = True


@st.composite
def calls(draw: Any) -> Call:
    """Generate calls with the manifest as options."""
    arguments = draw(st.one_of(broken_manifests(), broken_manifests(), manifest))
    arguments.setdefault("login_db", "app")
    if draw(st.integers(0, 2)) == 0:
        arguments.update(draw(other_options()))
    call = Call(arguments, check=draw(st.booleans()))
    if draw(st.integers(0, 2)) == 0:
        call.secret = draw(st.sampled_from(SECRET_SPOTS))
        hide_secret(arguments, call.secret)
    return call


# Files

#: Values that only YAML can express.
SNIPPETS = (
    "!!python/object/apply:os.system ['true']", "!!python/name:os.system", "!vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  6162", "!unsafe '{{ x }}'",
    "!x y", "!", "!<tag:yaml.org,2002:str> x", "!<>", "&a [*a]", "&a {x: *a}", "*nowhere", "&a x", "[&b x, *b]", "{<<: {name: x}}",
    "{<<: [{name: x}, {name: y}], name: z}", "{<<: x}", "{<<: [x]}", "{<<: null}", "<<", "=", "!!binary aGVsbG8=", "!!binary x", "!!set {a, b}",
    "!!omap [a: 1]", "!!pairs [a: 1]", "!!str 5", "!!int x", "!!int ''", "!!float x", "!!bool x", "!!null x", "!!timestamp x", "!!map []",
    "!!seq {}", "!!str {}", "!!merge x", "!!value x", "{? [a, b] : c}", "{? {a: b} : c}", "{? !!int x : c}", "{1: a, 1.0: b, true: c}", "{null: a}",
    "{2024-01-01: a}", "{.nan: a, .nan: b}", "12:30:45", "0o17", "0x1f", "0b1", "1_000", "1e400", ".inf", "-.inf", ".nan", "9" * 5000, "-0", "+1",
    "2024-01-01", "2024-13-45", "2024-01-01T25:00:00Z", "2024-01-01T00:00:00+99:99", "9999-12-31T23:59:59-23:59", "0001-01-01T00:00:00+23:59",
    "yes", "NO", "on", "~", "null", "", "@x", "`x`", "%x", "{{ x }}", "{% x %}", "'{{ x }}'", "|\n  text", ">\n  text", '"\\ud800"', '"\\0"',
    '"\\U00110000"', '"\\x"', "'", '"', "[", "{", "]", "}", "- x", "x: y", "? x", "#", "\t", "---", "...", "\u2028", "\u0085", "\x07",
)  # fmt: skip

#: Notations for a password in a file. An unquoted one can start with a YAML indicator character.
SECRET_FORMS = ("%s", "'%s'", "!%s", "!!int %s", "!!x %s", "&%s x", "*%s", "&a %s", "@%s", "`%s", "%%s", "|\n  %s", "[%s, %s]", "{%s: %s}", "%s: %s", "'%s",
                '"%s', "{{ %s }}", "{%s", "? %s", "- %s", "#%s")  # fmt: skip

JUNK = "{}[]:,&*!|>%@#\"'\n\t -?xé{%<<~0\0\u202e\ufeff"

ENCODINGS = ("utf-8", "utf-8", "utf-8", "utf-8", "utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-32", "latin-1")


@dataclass
class File:
    """A manifest file."""

    content: bytes


def write_yaml(draw: Any, whole: dict[str, Any], secret: bool) -> str:
    """Write a manifest in one of several YAML styles, with some values that only YAML can express."""
    snippets: list[str] = draw(st.lists(st.sampled_from(SNIPPETS), max_size=2)) if draw(st.integers(0, 2)) == 0 else []
    for number in range(len(snippets)):
        kind, position, other = draw(st.sampled_from(("replace", "add"))), draw(_NUMBER), draw(_NUMBER)
        apply_change(whole, kind, position, f"@@{number}@@", other)
    style = draw(st.integers(0, 3))
    if style == 0:
        text = json.dumps(whole, indent=draw(st.sampled_from((None, 1))), ensure_ascii=draw(st.booleans()))
    else:
        text = yaml.safe_dump(whole, default_flow_style=(False, True, None)[style - 1], sort_keys=False)
    for number, snippet in enumerate(snippets):
        for quoted in (f'"@@{number}@@"', f"'@@{number}@@'"):
            text = text.replace(quoted, snippet)
    if secret and draw(st.booleans()):
        form = draw(st.sampled_from(SECRET_FORMS)).replace("%s", MARKER)
        text = text.replace(f'"{MARKER}"', form) if style == 0 else text.replace(MARKER, form)
    return text


def damage_text(draw: Any, text: str) -> str:
    """Insert junk, a duplicate key, a tab or another document, or change the line endings."""
    for _time in range(draw(st.integers(0, 2))):
        start = draw(st.integers(0, max(0, len(text) - 1)))
        text = text[:start] + draw(st.text(JUNK, max_size=4)) + text[start + draw(st.integers(0, 12)) :]
    lines = text.split("\n")
    number = draw(st.integers(0, len(lines) - 1))
    return draw(  # type: ignore[no-any-return]
        st.sampled_from(
            (
                text,
                "\n".join([*lines, lines[number]]),
                "\n".join([*lines[:number], "\t" + lines[number], *lines[number + 1 :]]),
                "\n".join([*lines[:number], "---", *lines[number:]]),
                "\r\n".join(lines),
                "\r".join(lines),
                "%YAML 1.3\n---\n" + text,
                text + "\n...\n" + text,
            )
        )
    )


@st.composite
def files(draw: Any, secret: bool = False) -> File:
    """Generate files: valid, damaged, or arbitrary bytes. With ``secret``, only password fields contain the marker."""
    if not secret and draw(st.integers(0, 9)) == 0:
        return File(draw(st.binary(max_size=200)))
    whole = draw(st.one_of(broken_manifests(), manifest, manifest))
    whole = {key: value for key, value in whole.items() if key in SECTIONS or draw(st.integers(0, 9)) == 9}
    if secret:
        hide_secret(
            whole,
            draw(st.sampled_from((*_IN_A_ROLE, "roles as a dict", "role in a list"))),
        )
    text = write_yaml(draw, whole, secret)
    if not secret and draw(st.integers(0, 2)) == 0:
        text = damage_text(draw, text)
    encoding = draw(st.sampled_from(ENCODINGS)) if draw(st.integers(0, 4)) == 0 else "utf-8"
    surrogates = draw(st.booleans()) and encoding.startswith("utf")
    return File(text.encode(encoding, "surrogatepass" if surrogates else "replace"))


@st.composite
def foreign_files(draw: Any, secret: bool = False) -> list[File]:
    """Generate invalid files in other tools' formats, either separately or as one multi-document file."""
    seeds = copy.deepcopy(OTHERS)
    chosen = draw(st.sampled_from(([0], [0], [0, 0], [1], [1], [1, 1], [1, 2], [1, 3], [2, 0], [1, 0])))
    wholes = [copy.deepcopy(seeds[number]) for number in chosen]
    for whole in wholes:
        for one in draw(changes(least=0)):
            apply_change(whole, *one)
        holder = whole.get("spec", whole)
        if secret and isinstance(holder, dict):
            hide_secret(
                holder,
                draw(st.sampled_from((*_IN_A_ROLE, "roles as a dict"))),
            )
    texts = [write_yaml(draw, whole, secret) for whole in wholes]
    if not secret and draw(st.integers(0, 4)) == 0:
        texts = [damage_text(draw, text) for text in texts]
    if chosen in ([1, 1], [1, 2]):
        texts = ["\n---\n".join(texts)]
    return [File(text.encode("utf-8", "surrogatepass")) for text in texts]
