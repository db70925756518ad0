# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The request that the controller sends to a module, and the module's response. Both are encoded as JSON."""

from __future__ import annotations

import base64
import json
import zlib
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from typing import Any

from ..model.policy import Policy
from ..model.policy_json import dump_policy, load_policy
from ..model.scripts import Script

#: The module arguments that hold the request and, separately, its secrets.
REQUEST_ARGUMENT = "_request"
SECRETS_ARGUMENT = "_secrets"

#: The key of a module's result that holds the content for ``output_dir``. The controller removes it.
OUTPUT_KEY = "_output"


@dataclass(frozen=True)
class Request:
    """A compiled task.

    Attributes:
        arguments: The task's arguments, except for the manifests, the role passwords and the controller's paths.
        check_mode: Whether the task runs in check mode.
        diff: Whether to return a diff.
        policies: The policy for each database. An empty name stands for the database of the connection options.
        directory: For a sync without an approved plan, the part of the manifests that it applies.
        secrets: The secrets that the controller found in the passwords and the manifests.
        public_names: The names in the manifests, which are not masked even if they contain a secret.
        report: Whether to return the scripts and the report data for ``output_dir``.
        saved_undo: The checksums of the undo scripts that the controller has saved.
        undo_first: Whether to plan in check mode first, and to return the undo scripts, if any, instead of applying.
        output_error: Why the controller cannot write to ``output_dir``, if it cannot. The task then only revokes
            expired access, and fails with this message.
        runs_on: The machine that executes the request, as messages name it.
        label: The inventory host as a prefix for warnings, such as ``[db1] ``. Empty for localhost.
        in_workflow: Whether plans are made and approved in an AWX workflow.
        approved_digests: The digests in ``pg_access_approve``, whose plans may run despite their guards.
        inventory_ca_cert: The variable ``ca_cert``, if a bundled playbook has seen one.
    """

    arguments: Mapping[str, Any] = field(repr=False)
    check_mode: bool = False
    diff: bool = False
    policies: Mapping[str, Policy] = field(default_factory=dict)
    directory: Policy | None = None
    secrets: tuple[str, ...] = field(default=(), repr=False)
    public_names: tuple[str, ...] = ()
    report: bool = False
    saved_undo: tuple[str, ...] = ()
    undo_first: bool = False
    output_error: str | None = None
    runs_on: str = "the controller"
    label: str = ""
    in_workflow: bool = False
    approved_digests: tuple[str, ...] = ()
    inventory_ca_cert: str | None = None

    def to_module_arguments(self) -> dict[str, str]:
        """Return the arguments for the module.

        They are JSON strings, so that Ansible neither converts their values nor rejects names that are not UTF-8.
        """
        policies = {}
        passwords = {}
        for database, policy in self.policies.items():
            policies[database], passwords[database] = dump_policy(policy)
        request = {
            "check_mode": self.check_mode,
            "diff": self.diff,
            "policies": policies,
            "directory": None if self.directory is None else dump_policy(self.directory)[0],
            "public_names": self.public_names,
            "report": self.report,
            "saved_undo": self.saved_undo,
            "undo_first": self.undo_first,
            "output_error": self.output_error,
            "runs_on": self.runs_on,
            "label": self.label,
            "in_workflow": self.in_workflow,
            "approved_digests": self.approved_digests,
            "inventory_ca_cert": self.inventory_ca_cert,
        }
        # The arguments include login_password and fingerprint_key.
        secrets = {"arguments": self.arguments, "passwords": passwords, "secrets": self.secrets}
        return {REQUEST_ARGUMENT: json.dumps(request), SECRETS_ARGUMENT: json.dumps(secrets)}

    @classmethod
    def from_module_arguments(cls, arguments: Mapping[str, str]) -> Request:
        """Return the request that ``to_module_arguments`` encoded."""
        request = json.loads(arguments[REQUEST_ARGUMENT])
        secrets = json.loads(arguments[SECRETS_ARGUMENT])
        policies = {}
        for database, data in request["policies"].items():
            policies[database] = load_policy(data, secrets["passwords"][database])
        return cls(
            arguments=secrets["arguments"],
            check_mode=request["check_mode"],
            diff=request["diff"],
            policies=policies,
            directory=None if request["directory"] is None else load_policy(request["directory"], {}),
            secrets=tuple(secrets["secrets"]),
            public_names=tuple(request["public_names"]),
            report=request["report"],
            saved_undo=tuple(request["saved_undo"]),
            undo_first=request["undo_first"],
            output_error=request["output_error"],
            runs_on=request["runs_on"],
            label=request["label"],
            in_workflow=request["in_workflow"],
            approved_digests=tuple(request["approved_digests"]),
            inventory_ca_cert=request["inventory_ca_cert"],
        )


@dataclass(frozen=True)
class ReportData:
    """The content of one database's HTML report and review files.

    Attributes:
        database: The name of the database.
        address: ``<database>@<host>:<port>``, with which warnings begin.
        packed: The return value of ``build_report`` as compressed JSON, because all reports of a task are held until
            it ends, and are copied several times on their way to the controller.
    """

    database: str
    address: str
    packed: str

    @classmethod
    def pack(cls, database: str, address: str, content: Mapping[str, Any]) -> ReportData:
        """Return the data for the return value of ``build_report``."""
        return cls(database, address, base64.b64encode(zlib.compress(json.dumps(content).encode(), 1)).decode())

    def unpack(self) -> Any:
        """Return the content that ``pack`` received."""
        return json.loads(zlib.decompress(base64.b64decode(self.packed)))


@dataclass(frozen=True)
class Output:
    """The content for ``output_dir``.

    Attributes:
        scripts: The scripts to write, in order. A later one replaces an earlier one with the same name.
        reports: The data for each database that was planned successfully.
        unsaved_undo: The undo scripts that the controller has to save before their plans can be applied.
    """

    scripts: list[Script] = field(default_factory=list)
    reports: list[ReportData] = field(default_factory=list)
    unsaved_undo: list[Script] = field(default_factory=list)


@dataclass(frozen=True)
class Response:
    """A module's response to a ``Request``.

    Attributes:
        result: The task's result, with secrets masked.
        output: The content for ``output_dir``. None if it was not requested, or if the module crashed.
    """

    result: dict[str, Any]
    output: Output | None = None

    def to_module_result(self) -> dict[str, Any]:
        """Return the result, with the output under ``OUTPUT_KEY``."""
        if self.output is None:
            return self.result
        result = dict(self.result)
        output = {
            # The controller may discard this response and call the module again, so Ansible must not see them yet.
            "warnings": result.pop("warnings", []),
            "scripts": [asdict(script) for script in self.output.scripts],
            "reports": [vars(report) for report in self.output.reports],
            "unsaved_undo": [asdict(script) for script in self.output.unsaved_undo],
        }
        return {**result, OUTPUT_KEY: json.dumps(output)}

    @classmethod
    def from_module_result(cls, module_result: Mapping[str, Any]) -> Response:
        """Return the response that ``to_module_result`` encoded."""
        result = dict(module_result)
        if OUTPUT_KEY not in result:
            return cls(result)
        data = json.loads(result.pop(OUTPUT_KEY))
        if data["warnings"]:
            result["warnings"] = [*result.get("warnings", ()), *data["warnings"]]
        output = Output(
            scripts=[Script(**script) for script in data["scripts"]],
            reports=[ReportData(**report) for report in data["reports"]],
            unsaved_undo=[Script(**script) for script in data["unsaved_undo"]],
        )
        return cls(result, output)
