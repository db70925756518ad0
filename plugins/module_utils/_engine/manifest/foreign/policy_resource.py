# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""pgroles' ``PostgresPolicy`` resource: a manifest under ``spec``, beside what its operator is to do with it.

A file sets none of the module's options. Where it says how a run has to be, the run must be so.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ...common.text_checks import show
from ..document import Document
from ..file_set import Files
from ..secrets import passwords_in_address
from ..spec import IGNORED, Option, Options
from ..validator import Fields, Validator
from .pgroles import MANIFEST, PgrolesBuilder, find_secrets
from .secrets import find_texts

_VERSION = "pgroles.io/v1alpha1"

_SPEC: Options = {
    **{name: option for name, option in MANIFEST.items() if name != "auth_providers"},
    # Where and when its operator works. Here that is up to the play.
    "connection": IGNORED,
    "interval": IGNORED,
    "mode": {"type": "str", "choices": ["apply", "observe", "plan"]},
    "suspend": {"type": "bool"},
    "approval": {"type": "str", "choices": ["auto", "manual"]},
    "reconciliation_mode": {"type": "str", "choices": ["authoritative", "adopt", "additive"]},
    "allow_schema_owner_transfers": {"type": "bool"},
}

_RESOURCE: Option = {
    "options": {
        **dict.fromkeys(("apiVersion", "kind", "metadata", "status"), IGNORED),
        "spec": {"type": "dict", "required": True, "options": _SPEC},
    }
}


def add_policy(files: Files, document: Document) -> None:
    """Add what a policy declares. Problems with how it wants to be run name the option that says the same."""
    report = files.declared.report
    resource = Validator(report, native=True, camel=True).read_fields(document.content, _RESOURCE, document.path)
    if resource is not None and resource["apiVersion"] != _VERSION:
        report.add(resource.path_of("apiVersion"), f"must be {_VERSION}, other versions are not known")
    spec = None if resource is None else resource["spec"]
    if spec is None:
        files.declared.mark_incomplete()
        return
    for key, message in _find_conflicts(spec, files.raw, files.check):
        report.add(spec.path_of(key), message)
    PgrolesBuilder(files.declared, spec).add_sections(spec)


def _find_conflicts(spec: Fields, raw: Mapping[str, Any], check: bool) -> Iterator[tuple[str, str]]:
    """The keys that want another run than this one, with what to say."""
    mode, wanted = raw.get("reconciliation_mode") or "authoritative", spec["reconciliation_mode"]
    if wanted not in (None, mode):
        yield (
            "reconciliation_mode",
            f"says {wanted}, and the run's option reconciliation_mode is {show(mode)}: a file does not set the module's"
            f" options, so set reconciliation_mode: {wanted}, or take it out of the file",
        )
    if spec["mode"] in ("observe", "plan") and not check:
        yield "mode", f"{spec['mode']} means that nothing is changed: run in check mode (--check), or write apply"
    if spec["suspend"]:
        yield "suspend", "the policy is suspended, so nothing is to be done with it: take the file out of the run"
    if spec["approval"] == "manual" and not check and raw.get("plan") is None:
        yield (
            "approval",
            "manual means that only an approved plan is applied: set the option plan",
        )
    # As it was written: Ansible has not looked at it yet.
    transfers = str(raw.get("adopt_schema_owners")).lower() in ("true", "yes", "on", "1", "y", "t")
    if mode == "adopt" and spec["allow_schema_owner_transfers"] not in (None, transfers):
        other = "false" if transfers else "true"
        yield (
            "allow_schema_owner_transfers",
            f"says {other}, and the option adopt_schema_owners says otherwise: set adopt_schema_owners: {other}",
        )


def find_policy_secrets(document: Document) -> Iterator[str]:
    """Return what no output may show: the password of the operator's own connection too."""
    spec = document.content.get("spec")
    if not isinstance(spec, Mapping):
        return
    yield from find_secrets(spec)
    connection: Any = spec.get("connection")
    parameters = connection.get("params") if isinstance(connection, Mapping) else None
    if isinstance(parameters, Mapping):
        yield from find_texts(parameters.get("password"))
    for text in find_texts(connection):
        yield from passwords_in_address(text)
