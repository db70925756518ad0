# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Demo: bring a legacy login under management step by step, and check each step in the catalog.

Run it with ``make demo``. It fails if one of the checks does.
"""

from __future__ import annotations

import difflib
import io
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent
sys.path.insert(0, str(ROOT / "tests" / "support"))

import servers  # noqa: E402

#: Whether this is an installed collection, which has to stay as it is.
INSTALLED = ROOT.parent.parent.name == "ansible_collections" and not (ROOT / "Makefile").exists()
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
BUILD = CACHE / "pg_access.reconcile" / "demo" if INSTALLED else ROOT / ".build" / "demo"
if INSTALLED:
    os.environ.setdefault("PG_SERVERS_DIR", str(CACHE / "pg_access.reconcile" / "postgresql"))
COLLECTIONS = ROOT.parent.parent.parent if INSTALLED else BUILD / "collections"
STATE = BUILD / "server.json"
LOADER = "pgloader_pg"
VERSION = 18
#: The server listens on its socket only.
SETTINGS = "listen_addresses = ''"

#: All privileges that a role was granted directly, in one database.
PRIVILEGES = """
SELECT a.privilege_type || ' on ' || what
FROM (
    SELECT relacl AS acl, oid::regclass::text AS what FROM pg_class
    UNION ALL SELECT nspacl, 'schema ' || nspname FROM pg_namespace
    UNION ALL SELECT proacl, oid::regprocedure::text FROM pg_proc
    UNION ALL SELECT datacl, 'database ' || datname FROM pg_database WHERE datname = current_database()
    UNION ALL SELECT defaclacl, concat('default ', defaclobjtype, ' of ', defaclrole::regrole, ' in ',
        defaclnamespace::regnamespace) FROM pg_default_acl
) AS objects, LATERAL aclexplode(acl) AS a
WHERE a.grantee = %s::regrole
"""
GROUPS = "SELECT roleid::regrole::text FROM pg_auth_members WHERE member = %s::regrole"


class DemoError(Exception):
    """A step of the demo failed."""


class Shop:
    """Queries the demo's database, and runs Ansible against it."""

    def __init__(self, server: dict[str, str]) -> None:
        #: libpq's variables for the connection.
        self.variables = {**server, "PGDATABASE": "shop"}

    def load(self) -> None:
        """Create the database and fill it."""
        self._run_psql("postgres", "-c", "CREATE DATABASE shop")
        self._run_psql("shop", "-f", str(HERE / "brownfield.sql"))

    def _run_psql(self, database: str, *arguments: str) -> None:
        command = [str(servers.install_psql()), "-X", "-q", "-v", "ON_ERROR_STOP=1", "-d", database, *arguments]
        environment = {**os.environ, **self.variables, "PGDATABASE": database, "PGOPTIONS": ""}
        process = subprocess.run(command, check=False, capture_output=True, text=True, env=environment)
        if process.returncode:
            raise DemoError(f"psql failed: {process.stderr.strip()}")

    def fetch(self, query: str, *arguments: str) -> set[str]:
        """Return the first column of a query's rows."""
        # Imported here so that `stop` works with any Python.
        import psycopg  # noqa: PLC0415

        host, port = self.variables["PGHOST"], self.variables["PGPORT"]
        with psycopg.connect(host=host, port=port, user="postgres", dbname="shop") as connection:
            return {row[0] for row in connection.execute(query, arguments)}

    def apply(self, legacy: str) -> Run:
        """Make a plan, and apply it. Show only the second run."""
        planned = self.run(legacy, "--check", shown=False)
        return planned if planned.status else self.run(legacy)

    def run(self, legacy: str, *options: str, shown: bool = True) -> Run:
        """Run site.yml."""
        command = [sys.executable, "-m", "ansible", "playbook", "site.yml", "-e", f"legacy={legacy}", *options]
        if shown:
            say(f"$ ansible-playbook {' '.join(command[4:])}", "1")
        process = subprocess.Popen(
            command,
            cwd=HERE,
            env={**build_environment(), **self.variables},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            encoding="utf-8",
        )
        lines: list[str] = []
        try:
            for line in process.stdout or ():
                if shown:
                    print(f"  {line}", end="", flush=True)
                lines.append(line)
        finally:
            if sys.exc_info()[0]:
                process.terminate()
            process.wait()
        return Run(process.returncode, "".join(lines))


class Run:
    """The output of an Ansible run."""

    def __init__(self, status: int, output: str) -> None:
        self.status = status
        plain = re.sub(r"\x1b\[[0-9;]*m", "", output)
        #: On one line, because Ansible breaks long ones.
        self.text = " ".join(plain.split())

    def find_number(self, pattern: str) -> int:
        """Return the number that the pattern captures in the output, or 0."""
        match = re.search(pattern, self.text)
        return int(match.group(1)) if match else 0

    @property
    def changed(self) -> int:
        return self.find_number(r"changed=(\d+)")

    @property
    def backlog(self) -> int:
        return self.find_number(rf"= {LOADER} keeps (\d+) undeclared privilege")


def build_environment() -> dict[str, str]:
    """Return an environment in which Ansible ignores the user's settings for Ansible and PostgreSQL."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith(("PG", "ANSIBLE_", "DEFAULT_"))}
    if sys.platform == "linux":
        kept["LC_ALL"] = "C.UTF-8"
    return {
        **kept,
        "ANSIBLE_CONFIG": str(HERE / "ansible.cfg"),
        "ANSIBLE_HOME": str(BUILD / "ansible"),
        "ANSIBLE_LOCAL_TEMP": str(BUILD / "ansible" / "tmp"),
        "ANSIBLE_REMOTE_TEMP": str(BUILD / "ansible" / "remote"),
        "ANSIBLE_COLLECTIONS_PATH": str(COLLECTIONS),
        "ANSIBLE_FORCE_COLOR": str(sys.stdout.isatty()),
        "PYTHONDONTWRITEBYTECODE": "1",
    }


def link_collection() -> None:
    """Link the checkout into a folder ansible_collections/pg_access/reconcile, where Ansible finds it."""
    if INSTALLED:
        return
    link = COLLECTIONS / "ansible_collections" / "pg_access" / "reconcile"
    link.parent.mkdir(parents=True, exist_ok=True)
    if not link.is_symlink() or link.resolve() != ROOT:
        link.unlink(missing_ok=True)
        link.symlink_to(ROOT, target_is_directory=True)


def say(text: str = "", style: str = "") -> None:
    """Print a line, on a terminal with a style."""
    print(f"\x1b[{style}m{text}\x1b[0m" if style and sys.stdout.isatty() else text, flush=True)


def print_chapter(title: str, *lines: str) -> None:
    say()
    say(f"== {title} ==", "1;36")
    for line in lines:
        say(line)
    say()


def check(fact: str, *, holds: bool) -> None:
    """Print a fact. Raises DemoError if it is wrong."""
    if not holds:
        raise DemoError(f"This check failed: {fact}")
    say(f"  [checked] {fact}", "32")


def show_difference(old: str, new: str) -> None:
    """Print what changes in the manifest from one step to the next."""
    folder = HERE / "access" / LOADER
    before, after = ((folder / f"{name}.yml").read_text(encoding="utf-8").splitlines() for name in (old, new))
    say(f"In access/{LOADER}, from {old}.yml to {new}.yml:")
    for line in difflib.unified_diff(before, after, lineterm="", n=0):
        if not line.startswith(("---", "+++", "@@")):
            say(f"  {line}", "32" if line.startswith("+") else "31")
    say()


def tell_story(shop: Shop) -> None:
    """Run all steps, and check each of them."""
    before = shop.fetch(PRIVILEGES, LOADER)
    outside = {privilege for privilege in before if "attic" in privilege}
    # Outside of the schemas in the manifest, such as on the database, lines only add.
    managed = {privilege for privilege in before - outside if "database shop" not in privilege}
    print_chapter(
        "A database with a past",
        "A new PostgreSQL 18 is loaded with demo/brownfield.sql: the schemas inventory, orders, reporting and staging,",
        f"and a login {LOADER}. Over the years, it was granted {len(before)} privileges by hand: on tables, views,",
        "sequences, functions, schemas and the database, and as default privileges. demo/access/shop.yml declares what",
        "the other roles should have; demo/site.yml is the playbook.",
    )

    print_chapter(
        "1. The problem: adopt revokes the privileges of the legacy login",
        f"{LOADER} is declared with external: true, so the run does not create, alter or drop it. It does manage its",
        "privileges. This run uses check mode. Look at the losses, which start with ! or -.",
    )
    problem = shop.run("1-external", "--check")
    check("the check run succeeded and would change something", holds=problem.status == 0 and problem.changed == 1)
    undeclared = len(managed) - 1  # USAGE on staging comes with what is declared there
    check(
        f"{LOADER} would lose its privileges on the tables in orders",
        holds=f"- {LOADER} will lose SELECT, INSERT, UPDATE, DELETE on orders." in problem.text,
    )
    check("the catalog is unchanged", holds=shop.fetch(PRIVILEGES, LOADER) == before)

    print_chapter(
        "2. The override: one line for one role",
        "Now it keeps its undeclared privileges, and a line that starts with = counts them. --diff shows the plan in",
        "the manifest's notation.",
    )
    show_difference("1-external", "2-override")
    planned = shop.run("2-override", "--check", "--diff")
    check(f"the backlog is {undeclared}", holds=planned.status == 0 and planned.backlog == undeclared)
    intern_loss = "! intern_2019 (undeclared) will lose SELECT on orders."
    check("intern_2019 would still lose its access", holds=intern_loss in planned.text)

    print_chapter(
        "3. Apply, and run again",
        "The same run without --check applies exactly the plan that you have just read, in one transaction. Without a",
        "plan, it would stop, because intern_2019 is not in the manifest and would lose its access.",
    )
    applied = shop.run("2-override")
    after = shop.fetch(PRIVILEGES, LOADER)
    check(
        "the run changed something, and the backlog is the same",
        holds=applied.changed == 1 and applied.backlog == undeclared,
    )
    check(f"all {len(before)} privileges survived", holds=applied.status == 0 and before <= after)
    check(
        f"{LOADER} was granted what is declared: {', '.join(sorted(after - before))}",
        holds={privilege.split()[0] for privilege in after - before} == {"INSERT", "SELECT"},
    )
    groups = shop.fetch(GROUPS, LOADER)
    check("it is a member of inventory_reader, and no longer of orders_editor", holds=groups == {"inventory_reader"})
    check("intern_2019 has no privileges any more", holds=not shop.fetch(PRIVILEGES, "intern_2019"))
    say()
    again = shop.run("2-override")
    check(
        f"the second run had nothing to do, and the backlog is still {undeclared}",
        holds=again.status == 0 and again.changed == 0 and again.backlog == undeclared,
    )

    print_chapter(
        "4. The backlog goes into the manifest",
        "For each privilege, decide: declare it, replace it with a membership, or revoke it with state: absent, which",
        "works despite the override. Each step is a change of the manifest and a run.",
    )
    backlog, last = undeclared, again
    for old, new in (("2-override", "3-staging"), ("3-staging", "4-inventory"), ("4-inventory", "5-done")):
        show_difference(old, new)
        last = shop.apply(new)
        check(f"the backlog fell from {backlog} to {last.backlog}", holds=last.status == 0 and last.backlog < backlog)
        backlog = last.backlog
        say()
    check("the backlog is 0", holds=backlog == 0)
    check(
        "the run says that the override can go",
        holds=f"role {LOADER} has no undeclared privileges left in this database" in last.text,
    )

    print_chapter("5. Remove the override", "The rules that revoked privileges go, too:")
    show_difference("5-done", "6-no-override")
    final = shop.apply("6-no-override")
    check(
        "there is nothing to do, nothing kept, and no warning",
        holds=final.status == 0 and final.changed == 0 and final.backlog == 0 and "[WARNING]" not in final.text,
    )
    left = {privilege for privilege in shop.fetch(PRIVILEGES, LOADER) if "attic" in privilege}
    check("the schema attic, which is in no manifest, was never touched", holds=left == outside)


def start_server() -> None:
    """Start a server with the demo's database, and leave it running."""
    _process_id, server = find_server() or start_in_background()
    say("PostgreSQL 18 is running with the demo's database. To explore it:", "1")
    for name, value in Shop(server).variables.items():
        say(f"  export {name}={value}")
    say(f"  {servers.install_psql()}")
    say("To run the playbook against it, with the same variables:", "1")
    for name in ("ANSIBLE_CONFIG", "ANSIBLE_HOME", "ANSIBLE_COLLECTIONS_PATH"):
        say(f"  export {name}={build_environment()[name]}")
    say(f"  {sys.executable} -m ansible playbook {HERE / 'site.yml'} --check --diff -e legacy=1-external")
    say("To stop it and delete its data:", "1")
    say(f"  {sys.executable} {HERE / 'story.py'} stop")


def start_in_background() -> tuple[int, dict[str, str]]:
    """Start a server in a process of its own. Returns the process ID and libpq's variables."""
    servers.prepare([VERSION])
    command = [sys.executable, "-B", servers.__file__, "run", str(VERSION), "--settings", SETTINGS]
    log = BUILD / "server.log"
    with log.open("wb") as errors:
        # In a session of its own, so that Ctrl-C does not stop it later.
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors, text=True, start_new_session=True
        )
    try:
        words = process.stdout.readline().split() if process.stdout else []
        if not words:
            raise DemoError(log.read_text(errors="replace").strip())
        server = dict(word.split("=", 1) for word in words[1:])
        Shop(server).load()
        STATE.write_text(json.dumps([process.pid, server]))
    except BaseException:
        process.terminate()
        process.wait()
        raise
    return process.pid, server


def find_server() -> tuple[int, dict[str, str]] | None:
    """Return the server that was left running, if it still runs, like start_in_background()."""
    try:
        process_id, server = json.loads(STATE.read_text())
        with socket.socket(socket.AF_UNIX) as probe:
            probe.connect(f"{server['PGHOST']}/.s.PGSQL.{server['PGPORT']}")
    except (OSError, ValueError):
        return None
    return process_id, server


def stop_server() -> None:
    """Stop the server that was left running. Its process deletes the data."""
    running = find_server()
    if running:
        process_id, variables = running
        os.kill(process_id, signal.SIGTERM)
        while Path(variables["PGHOST"]).exists():
            time.sleep(0.05)
    STATE.unlink(missing_ok=True)
    say("stopped" if running else "nothing was running")


def run_demo() -> None:
    """Start a server, run the story, and stop the server."""
    start = time.monotonic()
    servers.prepare([VERSION])
    server = servers.start(VERSION, SETTINGS)
    try:
        shop = Shop(server.variables)
        shop.load()
        tell_story(shop)
    finally:
        server.stop()
    say()
    say(f"Done in {time.monotonic() - start:.0f} seconds. The demo's server is stopped and its data deleted.", "1")


def main() -> int:
    command = sys.argv[1] if len(sys.argv) > 1 else "story"
    servers.stop_on_signals()
    if isinstance(sys.stdout, io.TextIOWrapper):
        # Not every terminal can show all characters of Ansible's output.
        sys.stdout.reconfigure(errors="replace")
    BUILD.mkdir(parents=True, exist_ok=True)
    link_collection()
    try:
        if command == "story":
            run_demo()
        elif command == "server":
            start_server()
        elif command == "stop":
            stop_server()
        else:
            say("usage: demo/run [server|stop]")
            return 2
    except (DemoError, servers.ServerError) as error:
        say(f"demo: {error}", "1;31")
        return 1
    except KeyboardInterrupt:
        say("demo: interrupted; its server is stopped")
        return 130
    finally:
        shutil.rmtree(BUILD / "ansible" / "remote", ignore_errors=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
