# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The three steps of every task: compile on the controller, execute against PostgreSQL, and render on the controller.

Nothing here imports Ansible or psycopg.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, Protocol

from ...module_utils._engine.common.failure import Failure
from ...module_utils._engine.common.findings import Finding, ManifestInvalid
from ...module_utils._engine.common.redaction import Redactor
from ...module_utils._engine.common.secrets import Secrets
from ...module_utils._engine.db.errors import errors_as_failures
from ...module_utils._engine.model.policy import Policy
from ...module_utils._engine.tasks.argument_secrets import find_login_secrets, find_names, find_secrets
from ...module_utils._engine.tasks.arguments import read_params, remove_unset
from ...module_utils._engine.tasks.failures import describe_failure
from ...module_utils._engine.tasks.protocol import Request, Response
from ...module_utils._engine.tasks.specs.reconcile import MANIFEST_OPTIONS
from ...module_utils._engine.validation.options import Options
from .._loading.foreign.advice import add_note_to_result
from .plans import RunCounter

#: The options that the controller consumes, and that a host never sees.
_CONTROLLER_OPTIONS = ("manifest", "passwords", "output_dir")

#: The private argument in which the bundled playbooks pass the variable ``ca_cert``.
_CA_CERT_ARGUMENT = "_inventory_ca_cert"

#: The options, libpq parameters and environment variables that select a server.
_ADDRESS_OPTIONS = ("login_host", "login_port", "login_unix_socket")
_ADDRESS_PARAMETERS = ("host", "hostaddr", "port", "service")
_ADDRESS_VARIABLES = ("PGHOST", "PGHOSTADDR", "PGPORT", "PGSERVICE")


class Executor(Protocol):
    """Runs the step that talks to PostgreSQL.

    Attributes:
        is_local: Whether that step runs on the controller as the same user, and can therefore write to ``output_dir``.
    """

    is_local: bool

    def execute(self, request: Request, undo_directory: str | None = None) -> Response:
        """Execute a request. Only a local executor may be given a directory in which to save undo scripts."""


@dataclass(frozen=True)
class Invocation:
    """A task as it is written in the playbook.

    Attributes:
        arguments: The arguments as JSON data, with a ``ManifestFile`` in place of each manifest's path.
        check_mode: Whether the task runs in check mode.
        diff: Whether to return a diff.
        host: The inventory host.
        environment: The controller's environment, whose secrets are masked in error messages.
        runs_on: The machine that talks to PostgreSQL, as messages name it.
        label: The prefix of summaries and warnings, such as ``[db1] ``. Empty for localhost.
        delegate: The host to which the task is delegated, if any.
        in_workflow: Whether plans are made and approved in an AWX workflow.
        approved_digests: The digests in ``pg_access_approve``, whose plans may run despite their guards.
        playbook_run: Shared by all tasks of the playbook run, so that they do not overwrite each other's files.
    """

    arguments: Mapping[str, Any] = field(repr=False)
    check_mode: bool = False
    diff: bool = False
    host: str = "localhost"
    environment: Mapping[str, str] = field(default_factory=dict, repr=False)
    runs_on: str = "the controller"
    label: str = ""
    delegate: str = ""
    in_workflow: bool = False
    approved_digests: tuple[str, ...] = ()
    playbook_run: RunCounter | None = None

    def number_server(self, path: str, database: str) -> int:
        """Return 1 if this task's server is the first in the playbook run to use a path, 2 for the second, and so on.

        Servers are told apart by how the task reaches them, because a restored backup keeps its system identifier.

        Args:
            path: A file, or the common prefix of several.
            database: The name of the database on the server.
        """
        if self.playbook_run is None:
            return 1
        parameters = self.arguments.get("connect_params") or {}
        address = [self.arguments.get(name) for name in _ADDRESS_OPTIONS]
        address += [parameters.get(name) for name in _ADDRESS_PARAMETERS]
        address += [self.environment.get(name) for name in _ADDRESS_VARIABLES]
        # A pooler can have aliases for databases of the same name on different servers.
        alias = parameters.get("dbname") or self.arguments.get("login_db") or database
        server = [self.host, self.delegate, str(alias), *(str(part or "") for part in address)]
        return self.playbook_run.number(path, server)


class ControllerTask:
    """The controller's part of a task. Subclasses set ``SPEC`` and ``TASK``, and override the steps that they need.

    Attributes:
        invocation: The task.
        arguments: Its arguments, without unset ones.
        params: The validated value of each option, available from the compile step on.
        secrets: The secrets in the arguments and the manifests.
        redactor: Masks those secrets.
    """

    #: The module's options.
    SPEC: ClassVar[Options]
    #: The part that talks to PostgreSQL, as ``<module in _engine/tasks>.<class>``. It is a name, because the controller
    #: should not spend time importing psycopg and the planner.
    TASK: ClassVar[str]

    def __init__(self, invocation: Invocation) -> None:
        self.invocation = invocation
        self.arguments = remove_unset(invocation.arguments, self.SPEC)
        self._inventory_ca_cert: str | None = None
        if _CA_CERT_ARGUMENT in self.arguments:
            # It can also be a certificate's text or a dict with a key, which libpq's error would quote.
            ca_cert = self.arguments.pop(_CA_CERT_ARGUMENT)
            self._inventory_ca_cert = ca_cert if isinstance(ca_cert, str) and ca_cert.isprintable() else ""
        self.params: dict[str, Any] = {}
        #: The paths of the options that do not match their spec.
        self.invalid_options: list[str | None] = []
        self.secrets = Secrets()
        self.secrets.add_all(find_secrets(self.arguments, invocation.environment))
        self.secrets.own = find_login_secrets(self.arguments, invocation.environment)
        self.redactor = Redactor(
            self.secrets, lambda: [self.arguments.get("manifest"), self.arguments.get("databases")]
        )
        self.redactor.allow(lambda: find_names(self.arguments))

    def run(self, executor: Executor) -> dict[str, Any]:
        """Run all three steps, and return the task's result. Invalid input fails before the executor is called."""
        try:
            with errors_as_failures():
                request = self._compile()
        except Failure as failure:
            return self.fail(failure)
        response = self.execute(request, executor)
        if any(policy.formats for policy in request.policies.values()):
            response = replace(response, result=add_note_to_result(response.result))
        return self.render(response)

    def check_params(self) -> list[Finding]:
        """Return the problems in ``params`` that the option spec cannot express."""
        return []

    def compile_manifests(self) -> Mapping[str, Policy]:
        """Return the policy of each database.

        Raises:
            ManifestInvalid: With every problem in the manifests.
        """
        return {}

    def complete_request(self, request: Request) -> Request:
        """Return the request to execute, once the input is known to be valid.

        Raises:
            Failure: The task cannot start.
        """
        return request

    def execute(self, request: Request, executor: Executor) -> Response:
        """Run the step that talks to PostgreSQL."""
        return executor.execute(request)

    def render(self, response: Response) -> dict[str, Any]:
        """Write the task's files, and return its result."""
        return response.result

    def fail(self, failure: Failure) -> dict[str, Any]:
        """Return the result for a failure on the controller."""
        return self.redactor.mask_result(describe_failure(failure, self.redactor))

    def _compile(self) -> Request:
        self.params, problems = read_params(self.arguments, self.SPEC)
        self.invalid_options = [problem.path for problem in problems]
        problems += self.check_params()
        if self.params["exclude_databases"] and "databases" not in self.arguments:
            problems.append(Finding(path="exclude_databases", message="requires the databases option"))
        if any(problem.path in MANIFEST_OPTIONS for problem in problems):
            raise ManifestInvalid(problems)
        try:
            policies = self.compile_manifests()
        except ManifestInvalid as invalid:
            raise ManifestInvalid([*invalid.problems, *problems], invalid.note) from None
        if problems:
            raise ManifestInvalid(problems)

        arguments = {name: value for name, value in self.arguments.items() if name not in _CONTROLLER_OPTIONS}
        if policies:
            # The names of the databases are now the keys of the policies.
            arguments.pop("databases", None)
        # The host finds the admin login's secrets itself. Those in the controller's environment are not sent to it.
        manifest_secrets = self.secrets.texts() - self.secrets.own
        request = Request(
            arguments=arguments,
            check_mode=self.invocation.check_mode,
            diff=self.invocation.diff,
            policies=policies,
            secrets=tuple(sorted(manifest_secrets)),
            public_names=tuple(sorted(set(find_names(self.arguments)))),
            runs_on=self.invocation.runs_on,
            label=self.invocation.label,
            in_workflow=self.invocation.in_workflow,
            approved_digests=self.invocation.approved_digests,
            inventory_ca_cert=self._inventory_ca_cert,
        )
        return self.complete_request(request)
