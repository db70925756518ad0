# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Choose the PostgreSQL versions for each test, and provide fixtures.

A test that uses ``db`` runs on ``servers.DEFAULT``, or else on the newest version that it supports. Select others with
``--pg 15,18`` or with a test name that contains a version. ``@pytest.mark.versions(min=16, max=17)`` limits a test to
some versions. With ``--tier``, the versions depend only on the test's marks and ID, and ``--pg`` narrows them.
"""

from __future__ import annotations

import os
import re
import shutil
import signal
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from psycopg import sql

from tests.support import faults, servers
from tests.support.harness import Cluster, Database, Runner, start_another_server
from tests.support.other_databases import Others, Session
from tests.support.output_files import OutputFiles
from tests.support.selection import derive_number
from tests.support.services import Imitation, imitate

_clusters: dict[int, Cluster] = {}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--pg", default=os.environ.get("PG", ""), help="PostgreSQL versions to test on, such as 16,18, or all"
    )


def pytest_configure(config: pytest.Config) -> None:
    servers.stop_on_signals()
    if signal.getsignal(signal.SIGINT) == signal.SIG_IGN:
        # A process started in the background ignores SIGINT. The modules would inherit that, and tests interrupt them.
        signal.signal(signal.SIGINT, signal.default_int_handler)


def _fits(version: int | None, marks: Iterable[pytest.Mark]) -> bool:
    """Return whether a test with these marks supports the version."""
    limits = [mark.kwargs for mark in marks if mark.name == "versions"]
    return version is None or all(mark.get("min", 0) <= version <= mark.get("max", 99) for mark in limits)


def _requested(config: pytest.Config) -> list[int]:
    """Return the versions on the command line, including those in test IDs."""
    if config.getoption("--pg") == "all":
        return list(servers.SUPPORTED)
    words = config.getoption("--pg") or " ".join(re.findall(r"\bpg\d+\b", " ".join(config.args)))
    return sorted({int(version) for version in re.findall(r"\d+", words)})


def _choose_versions(metafunc: pytest.Metafunc) -> list[int]:
    """Return the versions that a test runs on."""
    test = metafunc.definition
    requested = _requested(metafunc.config)
    if tier := metafunc.config.getoption("--tier"):
        return [version for version in _assign_versions(test, tier) if version in requested or not requested]
    if requested:
        return _list_fitting(requested, test)
    return _list_fitting([servers.DEFAULT], test) or _list_fitting(servers.SUPPORTED, test)[-1:]


def _list_fitting(versions: Iterable[int], test: pytest.Item) -> list[int]:
    return [version for version in versions if _fits(version, test.iter_markers())]


def _assign_versions(test: pytest.Item, tier: str) -> list[int]:
    """Return the versions that a test runs on in a tier. `smoke` and `rest` have none in common."""
    fitting = _list_fitting(servers.SUPPORTED, test)
    marks = {mark.name for mark in test.iter_markers()}
    in_smoke = [servers.DEFAULT] if "smoke" in marks and servers.DEFAULT in fitting else []
    if tier == "smoke":
        return in_smoke

    number = derive_number(test.nodeid)
    if len(fitting) < 2 or (tier == "all" and ("each_version" in marks or "slow" not in marks)):
        versions = fitting
    elif "each_version" in marks:
        # The oldest version differs most from the others.
        oldest, *later = fitting
        versions = [oldest, *(in_smoke or [later[number % len(later)]])]
        if "slow" in marks and not in_smoke:
            versions = [versions[number // len(later) % 2]]
    else:
        versions = in_smoke or [fitting[number % len(fitting)]]
    if tier == "rest":
        return [version for version in versions if version not in in_smoke]
    return versions


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """In the tier ``smoke``, skip the files without that mark, because importing them takes every worker long."""
    if config.getoption("--tier") == "smoke" and collection_path.match("test_*.py"):
        return "mark.smoke" not in collection_path.read_text(encoding="utf-8") or None
    return None


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    if "server" in metafunc.fixturenames:
        versions = _choose_versions(metafunc)
        names = [f"pg{version}" for version in versions]
        metafunc.parametrize("server", versions, ids=names, indirect=True, scope="session")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Deselect the tests that have no version to run on. In a tier, a test without a server runs with the default one."""
    tier = config.getoption("--tier")
    requested = _requested(config)

    def runs(item: pytest.Item) -> bool:
        parameters = getattr(getattr(item, "callspec", None), "params", {})
        if "server" in parameters:
            # For a test without versions, pytest passes a placeholder.
            return isinstance(parameters["server"], int) and _fits(parameters["server"], item.iter_markers())
        if tier is None or not item.path.is_relative_to(Path(__file__).parent):
            return True
        own_tier = "smoke" if item.get_closest_marker("smoke") else "rest"
        return tier in (own_tier, "all") and (servers.DEFAULT in requested or not requested)

    dropped = [item for item in items if not runs(item)]
    if dropped:
        config.hook.pytest_deselected(items=dropped)
        items[:] = [item for item in items if runs(item)]


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    for line in faults.format_table():
        terminalreporter.write_line(line)


def pytest_unconfigure() -> None:
    for cluster in _clusters.values():
        cluster.connection.close()
    servers.stop_all()


@pytest.fixture(scope="session")
def runner() -> Iterator[Runner]:
    runner = Runner()
    yield runner
    runner.close()


@pytest.fixture(scope="session")
def server(request: pytest.FixtureRequest) -> Cluster:
    """Return the running server of one version. It starts when first needed and stops at the end."""
    version: int = request.param
    if reason := servers.explain_unavailable(version):
        pytest.skip(reason)
    if version not in _clusters:
        _clusters[version] = Cluster(servers.start(version))
    return _clusters[version]


@pytest.fixture
def db(server: Cluster, runner: Runner) -> Iterator[Database]:
    """Create a database for one test. Everything the test leaves on the server, including roles, is removed with it."""
    database = Database(server, runner)
    yield database
    database.close()


@pytest.fixture
def service(server: Cluster, runner: Runner) -> Iterator[Callable[[Imitation], Database]]:
    """Return a function that starts an imitation of a managed service, with a database that ``master`` owns."""
    if not shutil.which("cc"):
        pytest.skip("a managed service cannot be imitated without a C compiler (cc)")
    with ExitStack() as stack:

        def start(imitation: Imitation) -> Database:
            cluster = stack.enter_context(start_another_server(server.version))
            imitate(cluster.server, imitation)
            database = Database(cluster, runner)
            stack.callback(database.disconnect)
            database.sql(f"ALTER DATABASE {database.name} OWNER TO master; ALTER DATABASE postgres OWNER TO master")
            return database

        yield start


@pytest.fixture(params=[pytest.param("superuser", marks=pytest.mark.slow(ci=False)), "createrole"])
def admin_login(request: pytest.FixtureRequest, db: Database) -> Callable[..., dict[str, Any]]:
    """Run the test as a superuser and as a CREATEROLE login that administers the given roles.

    The function takes the roles and returns the run options for that login. CI runs only the CREATEROLE case, because
    most other tests run as a superuser.
    """
    if request.param == "superuser":
        return lambda *roles: {}
    return db.create_admin


@pytest.fixture
def others(db: Database) -> Iterator[Others]:
    """Return a function that creates further databases, which are dropped after the test."""
    names: list[str] = []

    def make(suffix: str) -> Session:
        names.append(db.name + suffix)
        name = sql.Identifier(names[-1])
        db.connection.execute(sql.SQL("CREATE DATABASE {} {}").format(name, sql.SQL(db.cluster.template)))
        return db.connect(dbname=names[-1])

    db.sql("CREATE ROLE old LOGIN", "CREATE ROLE new_owner", "CREATE ROLE friend")
    yield make
    for name in names:
        db.connection.execute(sql.SQL("DROP DATABASE IF EXISTS {} WITH (FORCE)").format(sql.Identifier(name)))


@pytest.fixture
def output(db: Database, tmp_path: Path) -> OutputFiles:
    """Return the files that a run writes if it is given ``output.output_dir``."""
    return OutputFiles(tmp_path / "output", db.name)
