# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Give server tests a database of their own, run the module as Ansible does, and read the catalog."""

from __future__ import annotations

import functools
import itertools
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, ClassVar, NamedTuple, TextIO, TypeAlias

import companions
import psycopg
import pytest
import tree
import yaml
from ansible.module_utils.common.parameters import PASS_VARS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.error_codes import ERROR_CODES
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.spec import SECTIONS

from tests.support import plan_coverage, side_effects
from tests.support.paths import CHECKOUT
from tests.support.servers import PASSWORD, VERSIONS, Server, install_psql
from tests.support.servers import start as start_server
from tests.support.unit.arguments import as_arguments
from tests.support.zygote import COLLECTION

#: Ansible only looks for collections in directories called ansible_collections.
COLLECTIONS = tree.link_checkout()

MODULE = "pg_role_reconcile"

REASONS = frozenset(
    {
        "mode", "external", "audit_role", "extension", "unmanaged_membership", "unmanaged_default", "predefined",
        "provider", "shared_object", "dangling_grantee", "automatic_membership", "unknown_kind", "unmanaged_password",
        "self_protection", "unmanaged_privilege",
    }
)  # fmt: skip

SUMMARY = {
    "roles": {"created", "altered", "dropped"},
    "passwords": {"set"},
    "memberships": {"added", "altered", "removed"},
    "schemas": {"created", "owner_changed"},
    "grants": {"granted", "revoked"},
    "default_privileges": {"granted", "revoked"},
}

#: Versions on which `converge` also repeats the check run. The apply is repeated on all of them.
CHECKED_AGAIN = frozenset({VERSIONS[0], VERSIONS[-1]})

#: Input that is refused before the run connects: the PostgreSQL version makes no difference, so test one.
UNCONNECTED = pytest.mark.versions(min=VERSIONS[-1])

#: Sections, as a dict or as YAML, or the paths of files.
Manifest: TypeAlias = "dict[str, Any] | str | list[str]"

#: The function `engine` of zygote.py, for a process that does not have it.
_ENGINE = f"""
import importlib
def engine(name): return importlib.import_module("{COLLECTION}.plugins.module_utils._engine." + name)
"""


class Result(dict[str, Any]):
    """A module's result. A missing key reads as its empty value."""

    _EMPTY: ClassVar[dict[str, Any]] = {
        "changed": False,
        "failed": False,
        "sql": [],
        "planned_sql": [],
        "problems": [],
        "skipped_changes": [],
        "suppressed_revokes": [],
        "suppressed_revoke_count": 0,
        "warnings": [],
        "diff": [],
        "msg": "",
        "error_code": None,
    }

    def __getattr__(self, name: str) -> Any:
        if name in self:
            return self[name]
        if name in self._EMPTY:
            return self._EMPTY[name]
        raise AttributeError(f"the result has no {name}: {json.dumps(self, indent=1, default=str)[:4000]}")

    @property
    def text(self) -> str:
        """All texts of a failure, joined for searching."""
        texts = [self.get("msg"), self.get("detail"), self.get("hint")]
        texts += [value for problem in self.problems for value in problem.values()]
        return "\n".join(str(value) for value in texts if value)

    def find_statements(self, pattern: str) -> list[str]:
        """Return the statements that match the pattern."""
        return [statement for statement in self.sql if re.search(pattern, statement)]

    def find_skipped(self, **values: Any) -> list[dict[str, Any]]:
        """Return the entries of `skipped_changes` with these values."""
        return [
            change for change in self.skipped_changes if all(change.get(key) == value for key, value in values.items())
        ]


def module_environment(**more: str) -> dict[str, str]:
    """Return environment variables for a module, without libpq's own, which the shell may have set."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
    path = os.pathsep.join(part for part in (str(COLLECTIONS), os.environ.get("PYTHONPATH", "")) if part)
    return {**kept, "PYTHONPATH": path, **more}


class Runner:
    """Run modules in a forked child of a process that has everything loaded, or each in a process of its own."""

    def __init__(self) -> None:
        self._zygote: subprocess.Popen[str] | None = None

    def close(self) -> None:
        if self._zygote:
            assert self._zygote.stdin
            self._zygote.stdin.close()
            try:
                self._zygote.wait(10)
            except subprocess.TimeoutExpired:
                self._zygote.kill()
            self._zygote = None

    def _start(self) -> subprocess.Popen[str]:
        return subprocess.Popen(
            [sys.executable, str(Path(__file__).with_name("zygote.py"))],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env=module_environment(),
        )

    def run_forked(
        self,
        arguments: dict[str, Any],
        environment: dict[str, str],
        module: str,
        timeout: float,
        patch: str = "",
        started: Callable[[int], object] | None = None,
    ) -> tuple[str, str, int]:
        """Return standard output, standard error and exit code. `started` is called with the module's process ID."""
        (result,) = self._request([arguments], environment, module, timeout, patch, started)
        return result["stdout"], result["stderr"], result["code"]

    def run_together(self, arguments: list[dict[str, Any]], timeout: float = 60) -> list[tuple[Result, float]]:
        """Run modules at the same time and return each one's result and duration in seconds."""
        results = self._request(arguments, module_environment(), MODULE, timeout)
        return [(parse(r["stdout"], r["stderr"], r["code"]), r["seconds"]) for r in results]

    def _request(
        self,
        arguments: list[dict[str, Any]],
        environment: dict[str, str],
        module: str,
        timeout: float,
        patch: str = "",
        started: Callable[[int], object] | None = None,
    ) -> list[dict[str, Any]]:
        if self._zygote is None or self._zygote.poll() is not None:
            self._zygote = self._start()
        assert self._zygote.stdin
        assert self._zygote.stdout
        common = {
            "environment": environment,
            "module": module,
            "timeout": timeout,
            "patch": patch,
            "tell": started is not None,
            "here": not patch and started is None,
        }
        self._zygote.stdin.write(json.dumps([{**common, "arguments": each} for each in arguments]) + "\n")
        self._zygote.stdin.flush()
        line = self._zygote.stdout.readline()
        if started is not None and line:
            started(json.loads(line)["process"])
            line = self._zygote.stdout.readline()
        assert line, "the process that runs modules died"
        results: list[dict[str, Any]] = json.loads(line)
        return results

    @staticmethod
    def start_process(
        arguments: dict[str, Any],
        environment: dict[str, str],
        module: str,
        blocked: tuple[str, ...] = (),
        prelude: str = "",
    ) -> subprocess.Popen[str]:
        """Start the module as a program, with its arguments on standard input.

        Libraries in ``blocked`` cannot be imported. ``prelude`` is Python that runs before the module is imported. It
        can call ``engine``, as patches can.
        """
        code = (
            f"import runpy, sys\nfor name in {blocked!r}: sys.modules[name] = None\n{_ENGINE if prelude else ''}{prelude}\n"
            f"sys.argv = [{module!r}]\n"
            f"runpy.run_module({f'{COLLECTION}.plugins.modules.{module}'!r}, run_name='__main__')\n"
        )
        program = subprocess.Popen(
            [sys.executable, "-c", code],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env=environment,
        )
        assert program.stdin
        program.stdin.write(json.dumps(arguments))
        program.stdin.close()
        # communicate() would write to it again.
        program.stdin = None
        return program


def _warning_text(warning: Any) -> str:
    """Return the text of a warning, which ansible-core 2.19 and later can wrap in dictionaries."""
    while isinstance(warning, dict):
        warning = warning.get("event") or warning.get("msg") or warning.get("message") or json.dumps(warning)
    return str(warning)


def parse(stdout: str, stderr: str, code: int) -> Result:
    """Return the module's result. Any output but one JSON object is a bug in the module."""
    try:
        result = Result(json.loads(stdout))
    except ValueError:
        raise AssertionError(f"no JSON from the module (exit {code})\n{stdout[-3000:]}\n{stderr[-6000:]}") from None
    assert not stderr.strip(), f"the module wrote to standard error:\n{stderr[-6000:]}"
    result["warnings"] = [_warning_text(warning) for warning in result.get("warnings") or []]
    return result


@functools.cache
def _warning_patterns() -> list[re.Pattern[str]]:
    """Return patterns for the warnings in docs/messages.md, where words in capitals stand for names and numbers."""
    page = (CHECKOUT / "docs" / "messages.md").read_text(encoding="utf-8")
    section = page.partition("## Warnings")[2].partition("\n## ")[0]
    texts = [text for row in re.findall(r"^\| (`.*?) \|", section, re.M) for text in re.findall(r"`([^`]+)`", row)]
    patterns = [re.compile(r"\d+ more ")]
    for text in texts:
        escaped = re.escape(text).replace(r"\.\.\.", ".*")
        pattern = re.sub(r"\b[A-Z]{4,}\b(?<!LOGIN)(?<!INHERIT)(?<!COMMIT)|\bN\b", ".+", escaped)
        patterns.append(re.compile(pattern, re.S))
    return patterns


def is_documented_warning(text: str) -> bool:
    return any(pattern.match(text) for pattern in _warning_patterns())


class Kept(NamedTuple):
    """A privilege that a role keeps because of its override. ``owner``: whose later objects it is about."""

    role: str
    type: str
    schema: str | None
    name: str | None
    privilege: str
    column: str | None = None
    option: bool = False
    owner: str | None = None


def list_kept(result: Result) -> set[Kept]:
    """Return the privileges in the lines of `suppressed_revokes`."""

    def listed(value: Any) -> list[Any]:
        return value if isinstance(value, list) else [value]

    kept: set[Kept] = set()
    for line in result.suppressed_revokes:
        for part in line.get("grant", [line]):
            about = part.get("object", {"type": part.get("on_type"), "schema": line.get("schema")})
            for schema, name, column, privilege in itertools.product(
                listed(about.get("schema")),
                listed(about.get("name")),
                listed(part.get("columns")),
                listed(part["privileges"]),
            ):
                option = part.get("with_grant_option", False)
                kept.add(Kept(part["role"], about["type"], schema, name, privilege, column, option, line.get("owner")))
    return kept


def refuse_kept(result: Result) -> dict[str, Any]:
    """Return the lines of `suppressed_revokes` with `state: absent`, as a reviewer writes them."""
    sections: dict[str, Any] = {"grants": [], "default_privileges": []}
    for line in result.suppressed_revokes:
        if "grant" in line:
            grants = [{**grant, "state": "absent"} for grant in line["grant"]]
            sections["default_privileges"].append({**line, "grant": grants})
        else:
            plain = {key: value for key, value in line.items() if key != "with_grant_option"}
            sections["grants"].append({**plain, "state": "absent"})
    return sections


def check_shape(result: Result, *, check: bool, diff: bool) -> None:
    """Check what docs/messages.md promises for every result, whatever the test is about."""
    for text in result.warnings:
        # Warnings begin with where the run is. A database name can contain anything.
        starts = [match.end() for match in re.finditer(r"@.+?:\d+: ", text)]
        assert not starts or any(is_documented_warning(text[start:]) for start in starts), text
    if result.failed:
        assert result.get("msg"), result
        assert result.error_code in ERROR_CODES, result
        assert result.sql == [] or result.error_code == "partially_applied", result
        assert not result.changed or result.error_code == "partially_applied", result
        assert isinstance(result.problems, list), result
        for problem in result.problems:
            assert problem.get("message"), result
            assert set(problem) <= {"path", "file", "line", "role", "object", "message", "hint"}, result
        return
    if "databases" in result:
        for each in result["databases"].values():
            check_shape(Result(each), check=check, diff=False)
        return
    for key in ("changed", "sql", "suppressed_revokes", "suppressed_revoke_count", "skipped_changes", "summary", "counts",
                "plan_digest", "server", "timings"):  # fmt: skip
        assert key in result, f"{key} is missing"
    assert isinstance(result.changed, bool)
    assert result.changed == bool(result.sql or result.state_changes), "changed says one thing, sql the other"
    assert all(isinstance(statement, str) and statement.strip() for statement in result.sql)
    assert re.fullmatch(r"sha256:[0-9a-f]{64}", result.plan_digest)
    for section, keys in SUMMARY.items():
        assert set(result.counts[section]) == keys, section
        assert all(
            isinstance(value, int) and not isinstance(value, bool) for value in result.counts[section].values()
        ), result.counts
    assert "managed" in result.counts
    if not result.get("truncated"):
        plan_coverage.check_statements_are_listed(result)
    assert set(result.server) >= {"version", "database", "system_identifier", "in_recovery", "executor"}
    for change in result.skipped_changes:
        assert change.get("reason") in REASONS, change
        assert set(change) >= {"change", "role", "object", "privileges", "sql", "reason"}, change
    # A privilege that several roles granted is counted for each of them.
    assert result.suppressed_revoke_count >= len(list_kept(result)) or result.get("truncated")
    assert bool(result.suppressed_revoke_count) == bool(result.suppressed_revokes)
    assert sum(result.counts["suppressed_revokes"].values()) == result.suppressed_revoke_count
    for access in result.get("explain", ()):
        assert access["plan"] in ("unchanged", "gained", "lost"), access
        assert result.changed or access["plan"] == "unchanged", access
        assert (
            access["count"] == len(access["objects"]) or access["object"]["name"] == "*" or result.get("truncated")
        ), access
        assert access["set_role"] is None or access["set_role"] in access["via"], access
    counted = sum(sum(result.counts[section].values()) for section in SUMMARY)
    assert bool(counted) == bool(result.sql), f"the summary counts {counted} changes"
    if diff:
        assert isinstance(result.get("diff"), list)
    else:
        assert not result.get("diff")
    facts = (result.get("ansible_facts") or {}).get("pg_role_reconcile")
    if facts is not None:
        assert facts == {name: result[name] for name in facts}


class Cluster:
    """A server that tests use one after the other. Each test leaves it as it was."""

    def __init__(self, server: Server, *settings: str) -> None:
        """Remember the settings that the server was started with, in case `clean` has to replace it."""
        self.server = server
        self._settings = settings
        self.connection = self._connect()
        self.baseline = self.state()

    @property
    def version(self) -> int:
        return self.server.version

    def _connect(self) -> psycopg.Connection[Any]:
        return psycopg.connect(autocommit=True, **self.address("postgres"))

    def reconnect(self) -> None:
        """Connect again after a restart of the server."""
        self.connection.close()
        self.connection = self._connect()

    def address(self, database: str) -> dict[str, Any]:
        return {
            "host": self.server.socket_directory,
            "port": self.server.port,
            "user": "postgres",
            "dbname": database,
        }

    def state(self) -> Any:
        """Return everything outside their database that tests can change in a cluster."""
        return self.connection.execute(
            f"""SELECT
            (SELECT array_agg(r::text ORDER BY oid) FROM pg_catalog.pg_authid r WHERE rolname <> 'postgres'),
            (SELECT (r.rolsuper, r.rolinherit, r.rolcreaterole, r.rolcreatedb, r.rolcanlogin, r.rolconnlimit,
                     r.rolvaliduntil)::text FROM pg_catalog.pg_authid r WHERE oid = 10),
            (SELECT array_agg((roleid, member, grantor, admin_option)::text ORDER BY roleid, member, grantor)
               FROM pg_catalog.pg_auth_members),
            (SELECT array_agg((datname, datdba, datacl)::text ORDER BY oid) FROM pg_catalog.pg_database),
            (SELECT array_agg((spcname, spcowner, spcacl)::text ORDER BY oid) FROM pg_catalog.pg_tablespace),
            (SELECT array_agg(s::text ORDER BY s::text) FROM pg_catalog.pg_db_role_setting s),
            (SELECT array_agg(d::text ORDER BY d::text) FROM pg_catalog.pg_shdescription d),
            (SELECT array_agg((classid, objid)::text ORDER BY classid, objid) FROM pg_catalog.pg_shdepend WHERE dbid <> 0),
            {
                "(SELECT array_agg((parname, paracl)::text ORDER BY oid) FROM pg_catalog.pg_parameter_acl)"
                if self.version >= 15
                else "NULL"
            }"""
        ).fetchone()

    def create_database(self) -> str:
        name = f"app_{uuid.uuid4().hex[:8]}"
        self.connection.execute(f"CREATE DATABASE {name} {self.template}")
        return name

    @property
    def template(self) -> str:
        """How to create databases. Copying files, the only way in PostgreSQL 14, takes half the time of writing WAL."""
        return "TEMPLATE template0" + (" STRATEGY file_copy" if self.version >= 15 else "")

    def drop_database(self, name: str) -> None:
        # FORCE sleeps for 100 ms if a session is just closing, so give it a moment first.
        for _attempt in range(50):
            if not self.connection.execute("SELECT FROM pg_stat_activity WHERE datname = %s", [name]).fetchall():
                break
            time.sleep(0.002)
        self.connection.execute(f'DROP DATABASE IF EXISTS "{name}" WITH (FORCE)')

    def clean(self) -> None:
        """Restore the baseline. If that fails, start a fresh server, so that no other test suffers."""
        try:
            self._clean()
            if self.state() == self.baseline:
                return
        except psycopg.Error:
            pass
        self.connection.close()
        self.server.stop()
        self.server = start_server(self.version, *self._settings)
        self.connection = self._connect()
        self.baseline = self.state()

    def _names(self, query: str) -> list[str]:
        return [row[0] for row in self.connection.execute(query).fetchall()]

    def _clean(self) -> None:
        self.connection.execute("DROP SCHEMA IF EXISTS role_reconcile CASCADE")
        if self.state() == self.baseline:
            return
        for name in self._names(
            "SELECT quote_ident(datname) FROM pg_database WHERE datname NOT IN ('postgres', 'template0', 'template1')"
        ):
            self.connection.execute(f"DROP DATABASE {name} WITH (FORCE)")
        for name in self._names("SELECT quote_ident(spcname) FROM pg_tablespace WHERE left(spcname, 3) <> 'pg_'"):
            self.connection.execute(f"DROP TABLESPACE {name}")
        roles = self._names("SELECT quote_ident(rolname) FROM pg_roles WHERE oid >= 16384")
        if roles:
            # This also revokes privileges on shared objects. One role at a time: with a list, the statement fails if
            # two of them share a row of pg_default_acl, and that would cost a server.
            for role in roles:
                self.connection.execute(f"DROP OWNED BY {role} CASCADE")
            self.connection.execute(f"DROP ROLE {', '.join(roles)}")
        # After a grant and a revoke, an ACL is no longer NULL.
        self.connection.execute("UPDATE pg_database SET datacl = NULL WHERE datname = 'postgres'")
        self.connection.execute("UPDATE pg_tablespace SET spcacl = NULL")
        self.connection.execute("ALTER ROLE postgres RESET ALL")
        self.connection.execute("COMMENT ON ROLE postgres IS NULL")


def fetch_or_skip(fetch: Callable[[TextIO], Path]) -> Path:
    """Fetch a program with tools/companions.py, or skip the test. With `CI=true`, fail instead."""
    try:
        return fetch(sys.stderr)
    except companions.Unavailable as lacking:
        if os.environ.get("CI", "").lower() in ("1", "true", "yes"):
            pytest.fail(str(lacking))
        pytest.skip(str(lacking))


@contextmanager
def start_another_server(version: int, settings: str = "", hba: str = "") -> Iterator[Cluster]:
    """Start a server for one test, with extra lines for postgresql.conf and pg_hba.conf. It stops when the block ends."""
    cluster = Cluster(start_server(version, settings, hba), settings, hba)
    try:
        yield cluster
    finally:
        cluster.connection.close()
        cluster.server.stop()


#: Everything that a run can change, as keys (the object) and values (its state).
_SNAPSHOT = """
SELECT 'relation ' || c.oid::regclass, pg_get_userbyid(c.relowner) || ' ' || c.relkind::text || ' ' || {acl[c.relacl]}
  FROM pg_class c WHERE c.relnamespace NOT IN ('pg_catalog'::regnamespace, 'information_schema'::regnamespace, 'pg_toast'::regnamespace)
UNION ALL SELECT 'column ' || a.attrelid::regclass || '.' || a.attname, {acl[a.attacl]} FROM pg_attribute a WHERE a.attacl IS NOT NULL
UNION ALL SELECT 'routine ' || p.oid::regprocedure, pg_get_userbyid(p.proowner) || ' ' || {acl[p.proacl]}
  FROM pg_proc p WHERE p.oid >= 16384 OR p.proacl IS NOT NULL
UNION ALL SELECT 'type ' || format_type(t.oid, NULL), pg_get_userbyid(t.typowner) || ' ' || {acl[t.typacl]} FROM pg_type t
  WHERE t.oid >= 16384 OR t.typacl IS NOT NULL
UNION ALL SELECT 'schema ' || n.nspname, pg_get_userbyid(n.nspowner) || ' ' || {acl[n.nspacl]} FROM pg_namespace n
UNION ALL SELECT 'database ' || d.datname, pg_get_userbyid(d.datdba) || ' ' || {acl[d.datacl]} FROM pg_database d
UNION ALL SELECT 'tablespace ' || s.spcname, {acl[s.spcacl]} FROM pg_tablespace s
UNION ALL SELECT 'language ' || l.lanname, {acl[l.lanacl]} FROM pg_language l
UNION ALL SELECT 'wrapper ' || w.fdwname, {acl[w.fdwacl]} FROM pg_foreign_data_wrapper w
UNION ALL SELECT 'foreign server ' || f.srvname, {acl[f.srvacl]} FROM pg_foreign_server f
UNION ALL SELECT 'large object ' || o.oid, {acl[o.lomacl]} FROM pg_largeobject_metadata o
UNION ALL SELECT 'default ' || concat_ws('|', pg_get_userbyid(d.defaclrole), d.defaclnamespace::regnamespace, d.defaclobjtype), {acl[d.defaclacl]}
  FROM pg_default_acl d
UNION ALL SELECT 'role ' || r.rolname, concat_ws('|', r.oid, r.rolsuper, r.rolinherit, r.rolcreaterole, r.rolcreatedb,
  r.rolcanlogin, r.rolreplication, r.rolbypassrls, r.rolconnlimit, r.rolpassword, coalesce(r.rolvaliduntil::text, 'never'),
  shobj_description(r.oid, 'pg_authid')) FROM pg_authid r
UNION ALL SELECT 'setting ' || s.setdatabase || '|' || s.setrole::regrole, s.setconfig::text FROM pg_db_role_setting s
UNION ALL SELECT 'membership ' || concat_ws('|', pg_get_userbyid(m.roleid), pg_get_userbyid(m.member), pg_get_userbyid(m.grantor)),
  (to_jsonb(m) - 'oid' - 'roleid' - 'member' - 'grantor')::text FROM pg_auth_members m
"""


class _Acl(dict[str, str]):
    def __missing__(self, column: str) -> str:
        # The order of entries has no meaning. NULL and an empty ACL differ.
        return f"coalesce((SELECT '{{' || string_agg(x, ',' ORDER BY x) || '}}' FROM unnest({column}::text[]) x), {column}::text, 'NULL')"


class Database:
    """A fresh database with methods to run the module and read the catalog."""

    def __init__(self, cluster: Cluster, runner: Runner) -> None:
        self.cluster = cluster
        self.runner = runner
        self.version = cluster.version
        #: All privileges on a table, as its owner has them.
        self.full = "arwdDxtm" if self.version >= 17 else "arwdDxt"
        self.name = cluster.create_database()
        self._connections: list[psycopg.Connection[Any]] = []
        self._processes: list[subprocess.Popen[str]] = []
        self.connection = self.connect()

    @property
    def server(self) -> Server:
        return self.cluster.server

    @property
    def state(self) -> psycopg.Connection[Any]:
        """A superuser's connection to the default `state_db`."""
        return self.cluster.connection

    def close(self) -> None:
        for process in self._processes:
            if process.poll() is None:
                process.kill()
                process.wait()
        for connection in self._connections:
            connection.close()
        self.cluster.drop_database(self.name)
        self.cluster.clean()

    def role_name(self, name: str) -> str:
        """Return the name as this version accepts it for a role or database: PostgreSQL 19 allows no line breaks."""
        return re.sub(r"[\r\n]+", " ", name) if self.version >= 19 else name

    # SQL

    def connect(self, user: str = "postgres", **options: Any) -> psycopg.Connection[Any]:
        """Open a session that ends with the test."""
        address = {**self.cluster.address(self.name), "user": user, **options}
        connection = psycopg.connect(**{"autocommit": True, **address})
        self._connections.append(connection)
        return connection

    def sql(self, *scripts: str) -> None:
        """Run statements as the superuser."""
        for script in scripts:
            self.connection.execute(script)

    def add_event_trigger(self, action: str, tag: str = "GRANT", *, when: str = "true", definer: bool = False) -> None:
        """Run PL/pgSQL after each statement with this tag."""
        self.sql(
            "CREATE FUNCTION public.react() RETURNS event_trigger LANGUAGE plpgsql"
            f"{' SECURITY DEFINER' * definer} AS $react$BEGIN IF {when} THEN {action}; END IF; END$react$",
            f"CREATE EVENT TRIGGER react ON ddl_command_end WHEN TAG IN ('{tag}') EXECUTE FUNCTION public.react()",
        )

    def remove_event_trigger(self) -> None:
        self.sql("DROP EVENT TRIGGER react; DROP FUNCTION public.react()")

    def query(self, query: str, *parameters: Any, prepare: bool | None = None) -> list[tuple[Any, ...]]:
        return self.connection.execute(query, parameters or None, prepare=prepare).fetchall()

    def value(self, query: str, *parameters: Any) -> Any:
        rows = self.query(query, *parameters)
        assert len(rows) == 1, rows
        return rows[0][0]

    def psql(
        self, script: Path, *, user: str = "postgres", database: str | None = None, **variables: str
    ) -> subprocess.CompletedProcess[str]:
        """Run a script as a DBA does. Standard input is empty, so prompts get no answer."""
        address = self.cluster.address(database or self.name)
        settings = [part for name, value in variables.items() for part in ("-v", f"{name}={value}")]
        return subprocess.run(
            [
                str(install_psql()), "-X", "-q", "-h", address["host"], "-p", str(address["port"]), "-U", user,
                "-d", address["dbname"], *settings, "-f", str(script),
            ],
            check=False, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60,
            env=module_environment(LC_ALL="C.UTF-8"),
        )  # fmt: skip

    def runs(self, script: Path, **options: Any) -> None:
        """Check that psql runs the script without errors, warnings or other output."""
        done = self.psql(script, **options)
        assert (done.returncode, done.stdout, done.stderr) == (0, "", ""), (
            f"{done.stdout}{done.stderr}\n{script.read_text()}"
        )

    # The catalog

    def _entries(self, entries: list[str] | None) -> set[str] | None:
        return None if entries is None else set(entries)

    def acl(self, name: str, kind: str = "table") -> set[str] | None:
        """Return the entries of an object's ACL, such as `r=r/postgres`, or None for NULL. `name` is SQL."""
        sources = {
            "table": "SELECT relacl::text[] FROM pg_class WHERE oid = %s::regclass",
            "function": "SELECT proacl::text[] FROM pg_proc WHERE oid = %s::regprocedure",
            "schema": "SELECT nspacl::text[] FROM pg_namespace WHERE oid = %s::regnamespace",
            "type": "SELECT typacl::text[] FROM pg_type WHERE oid = %s::regtype",
            "database": "SELECT datacl::text[] FROM pg_database WHERE datname = %s",
            "language": "SELECT lanacl::text[] FROM pg_language WHERE lanname = %s",
        }
        return self._entries(self.value(sources[kind], name))

    def column_acl(self, table: str, column: str) -> set[str] | None:
        return self._entries(
            self.value(
                "SELECT attacl::text[] FROM pg_attribute WHERE attrelid = %s::regclass AND attname = %s", table, column
            )
        )

    def defaults(self) -> dict[tuple[str, str | None, str], set[str]]:
        """Return `pg_default_acl` as {(owner, schema or None, letter): entries}."""
        return {
            (owner, schema, kind): set(entries)
            for owner, schema, kind, entries in self.query(
                "SELECT pg_get_userbyid(d.defaclrole), n.nspname, d.defaclobjtype::text, d.defaclacl::text[]"
                " FROM pg_default_acl d LEFT JOIN pg_namespace n ON n.oid = d.defaclnamespace"
            )
        }

    def edges(self, group: str | None = None) -> set[tuple[Any, ...]]:
        """Return the memberships between the test's roles as (group, member, grantor, admin). From 16 on, inherit and
        set follow.
        """
        options = ", m.inherit_option, m.set_option" if self.version >= 16 else ""
        return set(
            self.query(
                "SELECT pg_get_userbyid(m.roleid), pg_get_userbyid(m.member), pg_get_userbyid(m.grantor), "
                "m.admin_option"
                f"{options} FROM pg_auth_members m WHERE (m.roleid >= 16384 OR m.member >= 16384)"
                " AND (%s::text IS NULL OR pg_get_userbyid(m.roleid) = %s)",
                group,
                group,
            )
        )

    def members(self, group: str) -> set[str]:
        return {edge[1] for edge in self.edges(group)}

    def roles(self) -> set[str]:
        """Return the names of all roles but the server's own."""
        return {row[0] for row in self.query("SELECT rolname FROM pg_roles WHERE oid >= 16384")}

    def attribute(self, role: str, name: str) -> Any:
        return self.value(f"SELECT {name} FROM pg_roles WHERE rolname = %s", role)

    def snapshot(self) -> dict[str, str]:
        """Return owners, ACLs, roles with their passwords, memberships, comments, settings and the state store."""
        # Prepared, because planning takes longer than running it.
        rows = self.query(_SNAPSHOT.format(acl=_Acl()), prepare=True)
        rows += side_effects.read_state(self.state).items()
        if any(key == "schema role_reconcile" for key, _value in rows):
            rows += side_effects.read_state(self.connection).items()
        states: dict[str, str] = {}
        for key, value in sorted(rows):
            states[key] = states[key] + " & " + value if key in states else value
        return states

    # Passwords

    def verifier(self, role: str) -> str | None:
        """Return the password verifier that PostgreSQL stores for the role."""
        value: str | None = self.value("SELECT rolpassword FROM pg_authid WHERE rolname = %s", role)
        return value

    def logs_in(self, role: str, password: str, *, md5: bool = False) -> bool:
        """Return whether the role can log in over TCP with this password. Set `md5` if PostgreSQL stores an md5 hash.

        The socket would prove nothing: it trusts every login.
        """
        try:
            psycopg.connect(
                host="127.0.0.1",
                port=self.server.port,
                user=role,
                password=password,
                dbname="postgres" if md5 else self.name,
                client_encoding="utf8",
            ).close()
        except psycopg.OperationalError as error:
            # libpq does not pass on the error code (28P01 or 28000) of a refused connection.
            if re.search(r"FATAL: +(password authentication failed for user|role .* is not permitted to log in)", str(error)):  # fmt: skip
                return False
            raise
        return True

    def records(self) -> dict[int, str]:
        """Return the rows of the fingerprint table as strings, by role OID."""
        if self.state.execute("SELECT to_regclass('role_reconcile.password_fingerprint')").fetchone() == (None,):
            return {}
        query = "SELECT role_oid, f::text FROM role_reconcile.password_fingerprint f ORDER BY 1"
        return dict(self.state.execute(query).fetchall())

    def record(self, role: str) -> str | None:
        """Return the role's row of the fingerprint table."""
        return self.records().get(self.value("SELECT oid FROM pg_roles WHERE rolname = %s", role))

    def comment(self, role: str) -> str | None:
        """Return the role's comment."""
        value: str | None = self.value(
            "SELECT shobj_description(oid, 'pg_authid') FROM pg_roles WHERE rolname = %s", role
        )
        return value

    def create_admin(self, *roles: str, name: str = "adm") -> dict[str, Any]:
        """Create a CREATEROLE login that can manage these roles and create the state store. Return its run
        options.
        """
        if not self.query("SELECT FROM pg_roles WHERE rolname = %s", name):
            self.sql(
                f'CREATE ROLE "{name}" LOGIN CREATEROLE; GRANT CREATE ON DATABASE {self.name}, postgres TO "{name}"'
            )
        if self.version >= 16:
            # Before 16, CREATEROLE is enough to manage every role but superusers.
            for role in roles:
                self.sql(f'GRANT "{role}" TO "{name}" WITH ADMIN OPTION, INHERIT FALSE, SET FALSE')
        return {"login_user": name}

    @contextmanager
    def statements(self) -> Iterator[list[str]]:
        """Collect from the server's log what other sessions send to this database during the block."""
        self.sql(f"ALTER DATABASE {self.name} SET log_statement = 'all'")
        start = (self.server.directory / "log").stat().st_size
        sent: list[str] = []
        try:
            yield sent
        finally:
            with (self.server.directory / "log").open("rb") as log:
                log.seek(start)
                text = log.read().decode(errors="replace")
            # The other lines of a statement follow after tabs.
            for line in text.replace("\n\t", " ").splitlines():
                match = re.search(rf"@{self.name} LOG:  (?:statement|execute [^:]*): (.*)", line)
                if match and not match.group(1).startswith(f"ALTER DATABASE {self.name} "):
                    sent.append(match.group(1))
            self.sql(f"ALTER DATABASE {self.name} RESET log_statement")

    # The module

    def build_arguments(
        self,
        manifest: Manifest | None = None,
        *,
        check: bool = False,
        diff: bool = False,
        verbosity: int = 0,
        remote_tmp: str = "~/.ansible/tmp",
        approve: bool | str = False,
        **options: Any,
    ) -> dict[str, Any]:
        """Return the arguments that Ansible would pass to the module. Options set to None are left out.

        ``approve``: the digest of the approved plan. True makes a plan first and approves it. It can stand in the
        manifest, too, and so can other options.
        """
        given = yaml.safe_load(manifest) if isinstance(manifest, str) else manifest
        if isinstance(given, list):
            given = {"manifest": given}
        if given is not None:
            given = {**given, **{name: options.pop(name) for name in [*options] if name in SECTIONS}}
            approve = given.pop("approve", approve)
        if approve and not check:
            if approve is True:
                # Not through the proxy of a test.
                direct = {name: options[name] for name in options if name not in ("login_unix_socket", "login_host")}
                approve = self.reconcile(given, check=True, **direct).get("plan_digest", "")
            options["plan"] = {options.get("login_db") or self.name: {"digest": approve}}
        values = {
            "login_unix_socket": self.server.socket_directory,
            "login_port": self.server.port,
            "login_user": "postgres",
            "login_db": self.name,
            **({} if given is None else as_arguments(given)),
            **options,
        }
        return {
            "ANSIBLE_MODULE_ARGS": {
                **{key: value for key, value in values.items() if value is not None},
                "_ansible_check_mode": check,
                "_ansible_diff": diff,
                "_ansible_module_name": f"pg_access.reconcile.{MODULE}",
                "_ansible_no_log": False,
                "_ansible_debug": False,
                "_ansible_verbosity": verbosity,
                # From 2.19 on, the result only has an invocation if this asks for it, as -vvv does.
                **({"_ansible_inject_invocation": verbosity >= 3} if "inject_invocation" in PASS_VARS else {}),
                "_ansible_keep_remote_files": False,
                "_ansible_remote_tmp": remote_tmp,
                "_ansible_syslog_facility": "LOG_USER",
                "_ansible_shell_executable": "/bin/sh",
                "_ansible_version": "2.0",
            }
        }

    def run_module(
        self,
        manifest: Manifest | None = None,
        *,
        process: bool = False,
        environment: dict[str, str] | None = None,
        blocked: tuple[str, ...] = (),
        prelude: str = "",
        patch: str = "",
        timeout: float = 60,
        started: Callable[[int], object] | None = None,
        **options: Any,
    ) -> tuple[str, str, int]:
        """Run the module once and return standard output, standard error and exit code.

        ``process`` runs it as a program of its own. Libraries in ``blocked`` are missing. ``prelude``: see
        `Runner.start_process`. ``patch`` is Python that runs after the module is imported, for this run only.
        ``started`` is called with the process ID. ``plan_file`` and ``undo_file`` are copies of what the run writes into
        `output_dir`, ``report_file`` that of the data for the page.
        """
        if options.get("report_file"):
            patch = f"import importlib; importlib.import_module('ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.reports').page = str\n{patch}"
        with self._copy_output(options):
            return self._run_module(manifest, process, environment, blocked, prelude, patch, timeout, started, options)

    @contextmanager
    def _copy_output(self, options: dict[str, Any]) -> Iterator[None]:
        names = {"plan_file": "{}.sql", "undo_file": "{}-undo-*.sql", "report_file": "{}.html"}
        database = options.get("login_db") or self.name
        copies = {names[name].format(database): Path(options.pop(name)) for name in names if options.get(name)}
        if not copies:
            yield
            return
        with tempfile.TemporaryDirectory() as folder:
            options["output_dir"] = folder
            yield
            for pattern, path in copies.items():
                for file in Path(folder).glob(pattern):
                    shutil.copy2(file, path)

    def _run_module(
        self,
        manifest: Manifest | None,
        process: bool,
        environment: dict[str, str] | None,
        blocked: tuple[str, ...],
        prelude: str,
        patch: str,
        timeout: float,
        started: Callable[[int], object] | None,
        options: dict[str, Any],
    ) -> tuple[str, str, int]:
        arguments = self.build_arguments(manifest, **options)
        variables = module_environment(**(environment or {}))
        if process or blocked or prelude:
            program = self.runner.start_process(arguments, variables, MODULE, blocked, prelude)
            self._processes.append(program)
            if started is not None:
                started(program.pid)
            stdout, stderr = program.communicate(timeout=timeout)
            return stdout, stderr, program.returncode
        return self.runner.run_forked(arguments, variables, MODULE, timeout, patch, started)

    def reconcile(
        self,
        manifest: Manifest | None = None,
        *,
        check: bool = False,
        diff: bool = False,
        **options: Any,
    ) -> Result:
        """Run the module once and return its result. Takes the options of `run_module` and of the module."""
        result = parse(*self.run_module(manifest, check=check, diff=diff, **options))
        check_shape(result, check=check, diff=diff)
        return result

    def run_export(self, *, environment: dict[str, str] | None = None, patch: str = "", **options: Any) -> Result:
        """Run pg_role_export once."""
        arguments = self.build_arguments(None, **options)
        arguments["ANSIBLE_MODULE_ARGS"]["_ansible_module_name"] = "pg_access.reconcile.pg_role_export"
        variables = module_environment(**(environment or {}))
        result = parse(*self.runner.run_forked(arguments, variables, "pg_role_export", 60, patch))
        if result.failed:
            assert result.get("msg"), result
            assert result.error_code in ERROR_CODES, result
        return result

    def export(self, folder: Path, **options: Any) -> Result:
        """Export and check the rules for every export: it writes nothing, a second one is identical, and reconciling
        with its manifest, as options or as a file, finds nothing to do.
        """
        before = self.snapshot()
        result = self.run_export(**options)
        assert not result.failed, json.dumps(result, indent=1)
        assert self.run_export(**options)["yaml"] == result["yaml"], "the second export differs"
        assert self.snapshot() == before, "the export wrote something"
        assert yaml.safe_load(result["yaml"]) == result["manifest"]
        file = folder / "access.yml"
        file.write_text(result["yaml"], encoding="utf-8")
        for manifest in (result["manifest"], [str(file)]):
            again = self.reconcile(manifest or {"roles": []})
            assert not again.failed, again
            assert again.sql == []
            assert again.suppressed_revoke_count == 0
        assert self.snapshot() == before, "applying the export wrote something"
        return result

    def start_reconcile(self, manifest: Manifest | None = None, *, check: bool = False, **options: Any) -> Background:
        """Start the module without waiting for it."""
        program = self.runner.start_process(
            self.build_arguments(manifest, check=check, **options), module_environment(), MODULE, ()
        )
        self._processes.append(program)
        return Background(program)

    def converge(self, manifest: Manifest | None = None, **options: Any) -> Result:
        """Apply the manifest and check the rules for every run.

        Check mode predicts the result and changes nothing. The apply has exactly the effect of the planned statements
        and state changes, and terminates no session without saying so. A second run finds nothing to do.
        """
        sessions = self._find_sessions()
        before = self.snapshot()
        predicted = self.reconcile(manifest, check=True, **options)
        assert not predicted.failed, predicted
        assert self.snapshot() == before, "the check run wrote something"
        assert self._find_sessions() >= sessions, "the check run terminated a session"
        arguments = self.build_arguments(manifest, check=True, **options)["ANSIBLE_MODULE_ARGS"]
        expected = self._replay(predicted, before, arguments.get("login_user") or "postgres")
        result = self.reconcile(manifest, **options)
        assert not result.failed, result
        for key in (
            "changed",
            "sql",
            "state_changes",
            "plan_digest",
            "counts",
            "suppressed_revokes",
            "skipped_changes",
        ):
            assert result[key] == predicted[key], f"the check run predicted another {key}"
        after = self.snapshot()
        if expected is not None:
            side_effects.check_catalog(expected, side_effects.without_random_values(after, before))
        if not result.get("truncated"):
            side_effects.check_state_changes(before, after, result)
        for process in sessions - self._find_sessions():
            assert any(item["action"] == "terminate" for item in predicted.access_changes), (
                "the plan terminates no session"
            )
            assert any(f"terminated session {process} " in text for text in result.warnings), result.warnings
        if result.sql == [] and after == before:
            # Both runs saw this state and left it alone. A third would learn nothing new.
            assert result.changed is False
            return result
        for check in (True, False) if self.version in CHECKED_AGAIN else (False,):
            again = self.reconcile(manifest, check=check, **options)
            assert not again.failed, again
            assert again.sql == [], "a second run still had something to do"
            assert again.changed is False
        assert self.snapshot() == after, "the second run wrote something"
        return result

    def _find_sessions(self) -> set[int]:
        """Return the process IDs of the test's own sessions that are still running."""
        opened = [connection.info.backend_pid for connection in self._connections[1:] if not connection.closed]
        if not opened:
            return set()
        return {pid for (pid,) in self.query("SELECT pid FROM pg_stat_activity WHERE pid = ANY(%s)", opened)}

    def _replay(self, plan: Result, before: dict[str, str], login: str) -> dict[str, str] | None:
        """Return the catalog as the plan's statements leave it, or None if they cannot run in one transaction here."""
        if not plan.sql:
            return side_effects.without_random_values(before, before)
        if plan.server["database"] != self.name or not side_effects.can_replay(plan):
            return None
        with side_effects.replayed(self.connection, plan, login):
            return side_effects.without_random_values(self.snapshot(), before)

    def changes_nothing(self, manifest: Manifest | None = None, **options: Any) -> Result:
        """Check that the database is already in the declared state."""
        result = self.converge(manifest, **options)
        assert result.sql == []
        return result

    def fails(
        self,
        manifest: Manifest | None,
        code: str | tuple[str, ...],
        *words: str,
        check_too: bool = True,
        **options: Any,
    ) -> Result:
        """Check that the run fails with this code (or one of them) and these words, and changes nothing."""
        codes = (code,) if isinstance(code, str) else code
        before = self.snapshot()
        for check in (True, False) if check_too else (False,):
            result = self.reconcile(manifest, check=check, **options)
            if check and "insufficient_privilege" in codes and not result.failed:
                # A login that can only read makes plans, too.
                assert "an apply would fail here" in "".join(result.warnings), result
                continue
            if check and "not_approved" in codes:
                continue
            assert result.failed, result
            assert result.error_code in codes, result
            for word in words:
                assert word in result.text, f"{word!r} is not in {result.text}"
            assert self.snapshot() == before, "a failed run left something behind"
        return result

    def rejects(self, manifest: Manifest, *words: str, code: str = "manifest_invalid", **options: Any) -> Result:
        """Check that the manifest is refused before the run connects: there is no server at this address."""
        result = self.fails(manifest, code, *words, login_unix_socket="/nonexistent", **options)
        if code == "manifest_invalid":
            assert result.problems, result
        return result


def check_prediction(predicted: Result, result: Result) -> None:
    """Check that a check run foresaw a failure. Missing rights are only a warning there, because others may apply."""
    if result.error_code == "insufficient_privilege" and not predicted.failed:
        assert "an apply would fail here" in " ".join(predicted.warnings), predicted
    else:
        assert predicted.failed and predicted.problems, predicted
        assert all(problem in result.problems for problem in predicted.problems), predicted


class Background:
    """A module that runs in the background."""

    def __init__(self, program: subprocess.Popen[str]) -> None:
        self.program = program

    def running(self) -> bool:
        return self.program.poll() is None

    def wait_for(self, db: Database, query: str, seconds: float = 8) -> int:
        """Wait until the query returns a row, and return its first value as a number."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            rows = db.query(query)
            if rows:
                return int(rows[0][0])
            assert self.running(), f"it did not wait: {self.result()}"
            time.sleep(0.02)
        raise AssertionError("nobody waits")

    def result(self, timeout: float = 60) -> Result:
        stdout, stderr = self.program.communicate(timeout=timeout)
        return parse(stdout, stderr, self.program.returncode)


__all__ = ["PASSWORD", "UNCONNECTED", "Background", "Cluster", "Database", "Result", "Runner", "start_another_server"]
