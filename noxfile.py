# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The checks of each test tier, and the virtual environments that they run in.

TIER is `smoke` for `make test`, `rest` for `make test-rest`, and `all` for `make test-all`. It selects the default
sessions, which `python3 tools/run_nox.py --list` marks, and the cases that they run.

The sessions `dev`, `demo`, `job` and `core-*` only install an environment into `.build/venvs/`. The checks require and
share them. nox starts sessions in the order of their definition, so the longest ones come first.
"""

from __future__ import annotations

import json
import os
import shlex
import shutil
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import wraps
from pathlib import Path

import nox
from nox.command import CommandFailed

sys.path[:0] = [str(Path(__file__).parent), str(Path(__file__).parent / "tools")]

import bootstrap_pip
import companions
import skips
import toolchain
import tree
import website
from layout import BUILD, LOGS, NAME, NAMESPACE, RESULTS, ROOT, VENVS
from lockfiles import LOCKS, CoreRelease, build_constraints, read_core_releases

from tests.support import servers

nox.needs_version = ">=2026.10.20"
nox.options.allow_parallel = True
nox.options.default_venv_backend = "uv"
nox.options.download_python = "never"
nox.options.reuse_venv = "yes"
# Relative, because nox replaces the names of environments with hashes if their paths are long.
nox.options.envdir = os.path.relpath(VENVS, ROOT)

SessionFunction = Callable[[nox.Session], None]

TIER = os.environ.get("TIER", "smoke")

#: The tiers that a session can belong to. CI runs `smoke` and `rest`.
SMOKE = ("smoke", "all")
REST = ("rest", "all")
ONLY_ALL = ("all",)

#: pytest's option for the cases of the sessions that `make test` does not run.
SELECTION = ("--tier", "all" if TIER == "all" else "rest")

#: The same for the sessions that repeat some tests with another ansible-core or psycopg, on one version of PostgreSQL.
SAMPLE = () if TIER == "all" else ("--sample",)

#: These need root, so they have a session of their own.
SSH_TESTS = "tests/server/execution/test_ssh.py"

#: pytest's options for using several cores. Each process starts its own server.
IN_PARALLEL = ("--numprocesses", "auto", "--maxprocesses", "4", "--dist", "worksteal")

#: The integration targets of `make test-rest`. `make test-all` runs every target.
CI_TARGETS = (
    "managed_service",
    "pg_access_info",
    "pg_role_export",
    "pg_role_reconcile",
    "pg_temporary_access",
    "playbooks",
)

#: The tests that depend on the release of ansible-core.
CORE_TESTS = (
    "tests/unit/plugins/plugin_utils",
    "tests/server/execution/test_controller_and_host.py",
    "tests/server/execution/test_playbook_variables.py",
    "tests/server/execution/test_playbook_verdicts.py::test_each_problem_has_a_line",
    "tests/server/execution/test_playbook_verdicts.py::test_offline_check_does_not_repeat_an_error",
    "tests/server/execution/test_playbook_verdicts.py::test_undeclared_login_or_database_is_drift",
    "tests/server/passwords/test_binary_secrets.py",
    "tests/server/passwords/test_placeholders.py",
    "tests/server/passwords/test_secrets.py::test_playbook_shows_and_keeps_no_password",
)

#: The development version of ansible-core, which no lock pins.
DEVEL_CORE = "ansible-core @ https://github.com/ansible/ansible/archive/devel.tar.gz"

#: The oldest supported release of psycopg, and the tests that `make test-rest` runs with it.
OLDEST_PSYCOPG = "3.1.7"
PSYCOPG_TESTS = (
    "tests/server/execution/test_connection_services.py",
    "tests/server/execution/test_driver.py",
    "tests/server/manifest/test_unusual_names.py::test_odd_names_work_in_every_section",
    "tests/server/manifest/test_unusual_names.py::test_names_that_are_not_utf_8_do_not_stop_a_run",
    "tests/server/manifest/test_unusual_names.py::test_comments_and_settings_survive_nonstandard_strings",
    "tests/server/passwords/test_passwords.py::test_passwords_with_special_characters_work",
    "tests/server/passwords/test_passwords.py::test_passwords_work_in_a_database_with_another_encoding",
    "tests/server/passwords/test_password_hashing.py::test_server_hashes_with_its_own_setting",
    "tests/server/output/test_errors.py::test_hint_matches_the_cause",
    "tests/server/output/test_undo_script.py::test_undo_restores_attributes_settings_and_comments",
    "tests/server/export/test_export.py::test_names_survive_yaml",
    "tests/server/access/test_explain.py::test_roles_and_tables_filter_the_result",
    "tests/server/expiry/test_temporary_access.py::test_access_can_be_revoked_early",
    "tests/server/store/test_store.py::test_store_with_another_encoding_finds_its_roles",
    "tests/server/resilience/test_faults.py::test_waiting_run_can_be_interrupted",
)

#: Sanity tests that only `make test-all` runs, because a faster tool covers them or they repeat for each Python.
SLOW_SANITY_TESTS = ("ansible-doc", "changelog", "compile", "import", "pep8", "pylint", "yamllint")

SESSION_TIMEOUT_SECONDS = 18000 if TIER == "all" else 3600

COLLECTION = f"{NAMESPACE}.{NAME}"
DEV = VENVS / "dev" / "bin"
PYTHON = toolchain.require_python()
OLDEST_SERVER = servers.SUPPORTED[0]

CORES = read_core_releases()
#: The development environment has the newest release. The others need an older Python.
RUNNABLE_CORES = [core for core in CORES if core is CORES[-1] or toolchain.find_python(core.python_minors)]


# Helpers


def isolate_environment() -> None:
    """Unset the variables that would point a tool to another project, collection or server."""
    prefixes = ("ANSIBLE_", "GIT_", "PG", "PYTEST_")
    names = ("MAKEFLAGS", "MAKELEVEL", "PYTHONDONTWRITEBYTECODE", "PYTHONHOME", "PYTHONPATH", "VIRTUAL_ENV")
    for name in list(os.environ):
        if name != "PG_SERVERS_DIR" and (name.startswith(prefixes) or name in names):
            del os.environ[name]
    os.environ.update(LC_ALL="C.UTF-8", NO_COLOR="1")


@contextmanager
def log_to_file(name: str) -> Iterator[None]:
    """Send this process's output to the session's log, and print the log only if the session fails.

    While the session runs, a marker file tells tools/run_suite.py to report its progress.
    """
    log = LOGS / f"{name}.log"
    marker = RESULTS / f"{name}.running"
    marker.touch()
    console = os.dup(1)
    with log.open("w", encoding="utf-8") as stream:
        os.dup2(stream.fileno(), 1)
        os.dup2(stream.fileno(), 2)
    try:
        yield
    except (CommandFailed, KeyboardInterrupt):
        os.write(console, log.read_bytes())
        raise
    finally:
        os.dup2(console, 1)
        os.dup2(console, 2)
        marker.unlink()


def abort_session(_signal: int, _frame: object) -> None:
    print(f"session timed out after {SESSION_TIMEOUT_SECONDS} seconds", file=sys.stderr)
    # This is the only exception on which nox stops the running command.
    raise KeyboardInterrupt


def check(
    name: str, *, requires: tuple[str, ...] = ("dev",), tiers: tuple[str, ...] = REST, part: str = "other"
) -> Callable[[SessionFunction], None]:
    """Register a session that runs in the shared environments, with a timeout.

    Args:
        name: The name of the session, and of its log, tree and home directory.
        requires: The sessions that install its environments.
        tiers: The tiers that include it.
        part: The PART value that selects it within a tier. The session's name is also a valid PART value.
    """
    default = TIER in tiers
    tags = [part, name] if default else []

    def register(function: SessionFunction) -> None:
        @nox.session(name=name, python=False, requires=requires, default=default, tags=tags)
        @wraps(function)
        def run_check(session: nox.Session) -> None:
            isolate_environment()
            signal.signal(signal.SIGALRM, abort_session)
            signal.alarm(SESSION_TIMEOUT_SECONDS)
            if os.environ.get("LOG_TO_FILES"):
                with log_to_file(name):
                    function(session)
            else:
                function(session)

    return register


def record_skip(session: nox.Session, reason: str) -> None:
    """Report that the session continues without some or all of its tests, or fail it if that is not allowed."""
    if failure := skips.explain_forbidden_skip(reason):
        session.error(failure)
    session.warn(f"skipped: {reason}")
    RESULTS.mkdir(exist_ok=True)
    (RESULTS / f"{session.name}.skipped").write_text(reason + "\n", encoding="utf-8")


def run_pytest(session: nox.Session, *arguments: str, bin_directory: Path = DEV) -> None:
    """Run pytest with a JUnit report. Arguments after `--` on the nox command line are added."""
    pytest = bin_directory / "pytest"
    # The summary builds its rerun commands from the name of the suite.
    report = (f"--junitxml={RESULTS / session.name}.xml", "-o", f"junit_suite_name={os.path.relpath(pytest, ROOT)}")
    options = ("-q", "--continue-on-collection-errors", *report)
    session.run(pytest, *options, *arguments, *session.posargs, terminate_timeout=20)


def build_variables(home: Path, bin_directory: Path = DEV) -> dict[str, str]:
    """Return the environment variables for Ansible's tools, which find each other on PATH and write to HOME."""
    return {"HOME": str(home), "PATH": f"{bin_directory}{os.pathsep}{toolchain.build_search_path()}"}


def build_tree_variables(session: nox.Session, collection: Path) -> dict[str, str]:
    """Return the environment variables with which Ansible's tools find the collection in a tree."""
    variables = build_variables(toolchain.create_home(session.name))
    variables["ANSIBLE_COLLECTIONS_PATH"] = str(collection.parents[2])
    return variables


def run_ansible_test(session: nox.Session, command: str, *arguments: str, bin_directory: Path = DEV) -> None:
    """Run ansible-test in the session's own tree, because it writes to the collection's directory."""
    home = toolchain.create_home(session.name)
    bootstrap_pip.seed_cache(bin_directory / "python", home)
    variables = build_variables(home, bin_directory)
    with session.chdir(tree.refresh(session.name)):
        session.run(bin_directory / "ansible-test", command, "--color", "no", *arguments, env=variables)


# Environments


def install(session: nox.Session, *requirements: str, constraints: Path = LOCKS / "python.txt") -> None:
    """Make the session's environment contain exactly these requirements, in their locked versions, and pip."""
    session.install("--exact", "-c", str(constraints), "pip", *requirements, env=toolchain.build_uv_variables())
    tree.link_checkout()


@nox.session(python=PYTHON, default=False)
def dev(session: nox.Session) -> None:
    """Install the development environment, with the newest ansible-core."""
    install(session, "--group", "dev")


@nox.session(python=PYTHON, default=False)
def demo(session: nox.Session) -> None:
    """Install only what the demo needs."""
    install(session, "--group", "demo")


@nox.session(python=PYTHON, default=False)
def job(session: nox.Session) -> None:
    """Install only what an execution environment contains."""
    install(session, "ansible-core", "ansible-runner", "-r", "requirements.txt")


def name_environment(core: CoreRelease) -> str:
    """Return the name of the environment for a release of ansible-core, and of the session that installs it."""
    if core is RUNNABLE_CORES[-1]:
        return "dev"
    return f"core-{core.series.replace('.', '-')}"


def define_core_environment(core: CoreRelease) -> None:
    @nox.session(name=name_environment(core), python=toolchain.find_python(core.python_minors), default=False)
    def install_core(session: nox.Session) -> None:
        """Install the test dependencies with an older ansible-core."""
        constraints = VENVS / session.name / "constraints.txt"
        constraints.write_text("\n".join(build_constraints(core)), encoding="utf-8")
        install(session, "--group", "tests", constraints=constraints)


for core in RUNNABLE_CORES[:-1]:
    define_core_environment(core)


@nox.session(name="core-devel", python=PYTHON, default=False)
def core_devel(session: nox.Session) -> None:
    """Install the test dependencies with the development version of ansible-core."""
    install(session, "--group", "tests")
    session.install("--reinstall-package", "ansible-core", DEVEL_CORE, env=toolchain.build_uv_variables())


# Checks


@check("smoke", tiers=("smoke",))
def smoke(session: nox.Session) -> None:
    """Run the main scenario of every feature on one version of PostgreSQL."""
    run_pytest(session, "tests/server", "--tier", "smoke", *IN_PARALLEL)


def define_server_check(version: int) -> None:
    @check(f"server-{version}", part="servers")
    def server(session: nox.Session) -> None:
        """Run the server tests on one version of PostgreSQL."""
        bin_directory = DEV
        if TIER == "all" and version == OLDEST_SERVER:
            try:
                bin_directory = wrap_pytest_with_oldest_psycopg(session)
            except companions.Unavailable as error:
                record_skip(session, f"psycopg {OLDEST_PSYCOPG}: {error}")
        options = ("--ignore", SSH_TESTS, "--pg", str(version), *SELECTION)
        run_pytest(session, "tests/server", *options, bin_directory=bin_directory)


for version in reversed(servers.SUPPORTED):
    define_server_check(version)


def wrap_pytest_with_oldest_psycopg(session: nox.Session) -> Path:
    """Return a directory whose pytest uses the oldest psycopg in pure Python and the system's libpq, like Debian 12.

    Raises:
        companions.Unavailable: This machine cannot run that release.
    """
    directory = companions.fetch_psycopg(OLDEST_PSYCOPG, DEV / "python", sys.stderr)
    # A script sets the variables, so that the summary's rerun commands have them too. Without PSYCOPG_IMPL, psycopg
    # would load the C extension of the newest release.
    command = ("env", f"PYTHONPATH={directory}", "PSYCOPG_IMPL=python", str(DEV / "pytest"))
    script = BUILD / session.name / "pytest"
    script.parent.mkdir(exist_ok=True)
    script.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n', encoding="utf-8")
    script.chmod(0o755)
    return script.parent


@check("ssh", part="servers")
def ssh(session: nox.Session) -> None:
    """Run the modules on a managed host over SSH."""
    run_pytest(session, SSH_TESTS, *SELECTION)


@check("oldest-psycopg", part="servers")
def oldest_psycopg(session: nox.Session) -> None:
    """Run the tests that depend most on the driver with the oldest psycopg."""
    try:
        bin_directory = wrap_pytest_with_oldest_psycopg(session)
    except companions.Unavailable as error:
        record_skip(session, f"psycopg {OLDEST_PSYCOPG}: {error}")
        return
    run_pytest(session, *PSYCOPG_TESTS, *SAMPLE, "--pg", str(OLDEST_SERVER), bin_directory=bin_directory)


@check("awx", requires=("dev", "job"))
def awx(session: nox.Session) -> None:
    """Test the AWX role against a simulated controller."""
    run_pytest(session, "tests/awx", *SELECTION)


@check("playbooks")
def playbooks(session: nox.Session) -> None:
    """Run ansible-test integration. Arguments after `--` select the targets."""
    session.run(DEV / "python", "tests/support/servers.py", "prepare", str(servers.DEFAULT))
    collection = tree.refresh(session.name)
    companions.link_collections(collection.parents[1], companions.fetch_collections(DEV / "python", sys.stderr))

    # ansible-test does not pass environment variables on, so paths go into its configuration file.
    home = toolchain.create_home(session.name)
    config = {
        "setup_postgresql_servers": str(servers.choose_servers_directory()),
        # By default, these are in the account's home directory, regardless of HOME.
        "ansible_remote_tmp": str(home / "remote"),
        "ansible_async_dir": str(home / "async"),
    }
    try:
        config["setup_playbooks_pass"] = str(companions.fetch_pass(sys.stderr))
    except companions.Unavailable as error:
        record_skip(session, f"community.general.passwordstore: {error}")
    (collection / tree.INTEGRATION_CONFIG).write_text(json.dumps(config), encoding="utf-8")

    default_targets = () if TIER == "all" else CI_TARGETS
    run_ansible_test(session, "integration", "-v", *(session.posargs or default_targets))


@check("real-databases", tiers=ONLY_ALL)
def real_databases(session: nox.Session) -> None:
    """Manage the databases of other projects, which come from Debian's packages and Django."""
    run_pytest(session, "tests/real_databases")


def compare_with_tool(session: nox.Session, fetch: companions.Fetcher, module: str) -> None:
    """Let another tool apply its own files, and check that the collection then has nothing to change."""
    try:
        program = fetch(sys.stderr)
    except companions.Unavailable as error:
        record_skip(session, f"{session.name}: {error}")
        return
    search_path = f"{tree.link_checkout()}{os.pathsep}{ROOT / 'tools'}"
    session.run(DEV / "python", "-m", module, program, env={"PYTHONPATH": search_path})


@check("pgroles", tiers=ONLY_ALL)
def pgroles(session: nox.Session) -> None:
    """Compare the collection with pgroles."""
    compare_with_tool(session, companions.fetch_pgroles, "tests.support.pgroles_recorded")


@check("ldap2pg", tiers=ONLY_ALL)
def ldap2pg(session: nox.Session) -> None:
    """Compare the collection with ldap2pg."""
    compare_with_tool(session, companions.fetch_ldap2pg, "tests.support.ldap2pg_recipe")


def define_full_sanity_check(core: CoreRelease) -> None:
    environment = name_environment(core)

    @check(f"sanity-{core.series}", requires=(environment,), tiers=ONLY_ALL, part="ansible")
    def full_sanity(session: nox.Session) -> None:
        """Run every sanity test of one release of ansible-core."""
        bin_directory = VENVS / environment / "bin"
        bootstrap_pip.replace_url_requirements(bin_directory / "python")
        arguments = ["--venv"]
        # Checking the tests and tools, with every Python, takes over half an hour, so only two releases do it.
        if core not in (RUNNABLE_CORES[0], RUNNABLE_CORES[-1]):
            print_version = "import sysconfig; print(sysconfig.get_python_version())"
            version = str(session.run(bin_directory / "python", "-c", print_version, silent=True)).strip()
            arguments += ["--python", version, "--exclude", "tests/", "--exclude", "tools/"]
        run_ansible_test(session, "sanity", *arguments, bin_directory=bin_directory)


for core in RUNNABLE_CORES:
    define_full_sanity_check(core)


def build_archive(session: nox.Session, destination: Path) -> Path:
    """Build the collection's archive as the only file in `destination`, and return its path."""
    shutil.rmtree(destination, ignore_errors=True)
    variables = build_variables(toolchain.create_home(session.name))
    collection = tree.refresh(session.name)
    website.convert_for_galaxy(collection)
    with session.chdir(collection):
        session.run(DEV / "ansible-galaxy", "collection", "build", "--output-path", destination, env=variables)
    return next(destination.glob("*.tar.gz"))


def run_galaxy_importer(session: nox.Session, archive: Path) -> None:
    home = toolchain.create_home(session.name)
    config = home / "galaxy-importer.cfg"
    config.write_text("[galaxy-importer]\nRUN_ANSIBLE_TEST=false\nLOG_LEVEL_MAIN=INFO\n", encoding="utf-8")
    variables = {**build_variables(home), "GALAXY_IMPORTER_CONFIG": str(config)}
    with session.chdir(home):
        session.run(DEV / "python", "-m", "galaxy_importer.main", archive, env=variables)


@check("package", requires=("dev",))
def package(session: nox.Session) -> None:
    """Test the archive, and check it as Ansible Galaxy does."""
    run_pytest(session, "tests/packaging")
    archive = build_archive(session, BUILD / "archives")
    run_galaxy_importer(session, archive)


@check("runner", requires=("dev", "job"))
def runner(session: nox.Session) -> None:
    """Run jobs with ansible-runner, as AWX does."""
    run_pytest(session, "tests/runner", *SELECTION)


@check("docs")
def docs(session: nox.Session) -> None:
    """Build the documentation in .build/docs/html without warnings, and test its links and layout."""
    collection = tree.refresh(session.name)
    variables = build_tree_variables(session, collection)
    source = BUILD / "docs" / "source"
    reference = source / "modules"
    shutil.rmtree(source.parent, ignore_errors=True)
    website.write_pages(collection, source)
    reference.mkdir()

    with session.chdir(collection):
        session.run(DEV / "antsibull-docs", "lint-collection-docs", "--plugin-docs", ".", env=variables)
        options = ("--use-current", "--squash-hierarchy", "--fail-on-error", "--dest-dir", reference)
        session.run(DEV / "antsibull-docs", "collection", *options, COLLECTION, env=variables)
    website.trim_reference(reference)
    with session.chdir(source.parent):
        session.run(DEV / "sphinx-build", "-W", "--keep-going", "-n", "-q", "-b", "html", source, "html", env=variables)
    run_pytest(session, "tests/site", *SELECTION)


def list_linters(collection: Path) -> list[tuple[Path, tuple[str, ...]]]:
    """Return the working directory and the command of each linter."""
    mypy = ("mypy", "--config-file", str(ROOT / "pyproject.toml"))
    # The benchmarks pass options with `**`, and import the untyped parts of the test harness.
    relaxed_codes = [f"--disable-error-code={code}" for code in ("arg-type", "call-overload", "unused-ignore")]
    relaxed_mypy = (*mypy, *relaxed_codes, "--implicit-reexport", "--ignore-missing-imports", "--follow-imports=silent")
    # mypy finds the collection under its full name only from the top of a tree.
    tree_top = collection.parents[2]
    return [
        (ROOT, ("ruff", "check", ".")),
        # ansible-test's limit also applies to the files that are exempt from the project's own.
        (ROOT, ("ruff", "check", "--isolated", "--no-cache", "--select=E501", "--line-length=160", ".")),
        (ROOT, ("ruff", "format", "--check", ".")),
        (ROOT, ("python", "tools/generate.py", "--check")),
        (ROOT, ("python", "tools/mutants.py", "--check")),
        (ROOT, ("shellcheck", ".ci/run")),
        (collection, ("antsibull-changelog", "lint")),
        (tree_top, (*mypy, "-p", f"ansible_collections.{COLLECTION}.plugins")),
        (ROOT, (*mypy, "tools")),
        (ROOT, (*mypy, "--python-executable", sys.executable, "--follow-imports=silent", "noxfile.py")),
        (ROOT, (*relaxed_mypy, "--exclude=benchmarks/tests/", "benchmarks")),
        (collection, ("ansible-lint", "--offline", "--strict", "--nocolor")),
    ]


@check("lint", tiers=SMOKE)
def lint(session: nox.Session) -> None:
    """Run every linter and type check, even after one has failed."""
    collection = tree.refresh(session.name)
    variables = build_tree_variables(session, collection)
    failed = []
    for directory, (program, *arguments) in list_linters(collection):
        os.chdir(directory)
        try:
            session.run(DEV / program, *arguments, env=variables, silent=True)
        except CommandFailed:
            failed.append(program)
    if failed:
        session.warn(f"failed linters: {', '.join(failed)}")
        raise CommandFailed


@check("pipelines")
def pipelines(session: nox.Session) -> None:
    """Lint the pipelines for GitHub Actions and GitLab CI, including those of the examples."""
    files = tree.list_files()
    workflows = [name for name in files if Path(name).match(".github/workflows/*.y*ml")]
    gitlab = [name for name in files if Path(name).match("*.gitlab-ci.yml")]
    session.run(DEV / "check-jsonschema", "--builtin-schema", "vendor.github-workflows", *workflows)
    gitlab_options = ("--builtin-schema", "vendor.gitlab-ci", "--data-transform", "gitlab-ci")
    session.run(DEV / "check-jsonschema", *gitlab_options, *gitlab)
    try:
        actionlint = companions.fetch_actionlint(sys.stderr)
    except companions.Unavailable as error:
        record_skip(session, f"actionlint: {error}")
        return
    session.run(actionlint, "-shellcheck", DEV / "shellcheck", *workflows)


@check("sanity", tiers=("rest",))
def sanity(session: nox.Session) -> None:
    """Run the fast sanity tests of ansible-test."""
    skip_options = [f"--skip-test={test}" for test in SLOW_SANITY_TESTS]
    run_ansible_test(session, "sanity", "--venv", *skip_options)


@check("units", tiers=SMOKE)
def units(session: nox.Session) -> None:
    """Run the unit tests."""
    run_pytest(session, "tests/unit")


@check("browser")
def browser(session: nox.Session) -> None:
    """Test the HTML report in Chromium."""
    run_pytest(session, "tests/browser", *SELECTION)


@check("fuzz")
def fuzz(session: nox.Session) -> None:
    """Run a short, fixed series of random inputs."""
    run_pytest(session, "tests/fuzz", *SELECTION)


@check("benchmarks", tiers=ONLY_ALL)
def benchmarks(session: nox.Session) -> None:
    """Test the benchmark's own code. `make bench` takes the measurements."""
    run_pytest(session, "benchmarks/tests")


def define_core_check(core: CoreRelease) -> None:
    environment = name_environment(core)
    tiers = REST if core is RUNNABLE_CORES[0] else ONLY_ALL

    @check(f"ansible-{core.series}", requires=("dev", environment), tiers=tiers, part="ansible")
    def core_tests(session: nox.Session) -> None:
        """Run the tests that depend on ansible-core with one release of it."""
        run_pytest(session, *CORE_TESTS, *SAMPLE, bin_directory=VENVS / environment / "bin")


def define_skipped_core_check(core: CoreRelease) -> None:
    @check(f"ansible-{core.series}", requires=(), part="ansible")
    def skip_core(session: nox.Session) -> None:
        """Report that this machine has no Python for a release of ansible-core."""
        versions = " or ".join(f"3.{minor}" for minor in core.python_minors)
        record_skip(session, f"testing ansible-core {core.series} requires Python {versions}")


for core in CORES:
    if core in RUNNABLE_CORES:
        define_core_check(core)
    else:
        define_skipped_core_check(core)


@check("ansible-devel", requires=("dev", "core-devel"), tiers=())
def ansible_devel(session: nox.Session) -> None:
    """Run the tests that depend on ansible-core with its development version."""
    run_pytest(session, *CORE_TESTS, bin_directory=VENVS / "core-devel" / "bin")


@check("coverage", tiers=())
def coverage(session: nox.Session) -> None:
    """Measure the coverage of plugins/. Arguments after `--` go to pytest, and replace the tests of `make test`."""
    directory = BUILD / "coverage"
    shutil.rmtree(directory, ignore_errors=True)
    # Absolute paths, because subprocesses run in other directories.
    variables = {"COVERAGE_CHECKOUT": str(ROOT), "COVERAGE_FILE": str(directory / "data")}
    suites = [session.posargs] if session.posargs else [["tests/unit"], ["tests/server", "--tier", "smoke"]]
    try:
        for arguments in suites:
            session.run(DEV / "coverage", "run", "-m", "pytest", "-q", *IN_PARALLEL, *arguments, env=variables)
    finally:
        session.run(DEV / "coverage", "combine", "--quiet", env=variables)
        session.run(DEV / "coverage", "report", env=variables)
        session.run(DEV / "coverage", "html", "--directory", directory / "html", env=variables)


@check("build", tiers=())
def build(session: nox.Session) -> None:
    """Build the collection's archive in .build/dist."""
    print(build_archive(session, BUILD / "dist"))
