# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the documented recipes for pull requests, managed services, credentials, renames and audits."""

from __future__ import annotations

import json
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import psycopg
import pytest
import yaml
from markdown_it import MarkdownIt

from tests.support.harness import Database, paste
from tests.support.playbooks import ERROR_COPIES, Played, adapt_to_database, play, read_fences
from tests.support.reviews import grant_store_access
from tests.support.state_store import EXPIRED_ONLY, SOON, AdminLogin, is_alive, pass_expiries, wait_until
from tests.support.summaries import grant

FENCES = read_fences(
    "how-to/ci.md",
    "how-to/managed-services.md",
    "how-to/passwords.md",
    "how-to/vault.md",
    "how-to/rename-role.md",
    "how-to/security-audit.md",
    "reference/password-handling.md",
)
FILES = {fence.file: fence.text for fence in FENCES if fence.file}
KEY = "a key that is long enough for it"
PASSWORD = "the password of the dashboard"


def find_sql(words: str) -> str:
    """Return the guide's SQL block that contains some words."""
    (block,) = [fence.text for fence in FENCES if fence.language == "sql" and words in fence.text]
    return block


class Project:
    """A directory with the guide's files, adapted to the test's server."""

    def __init__(self, db: Database, directory: Path) -> None:
        self._db = db
        self.directory = directory
        for name, text in FILES.items():
            text = adapt_to_database(db, text).replace("db.example.com", str(db.server.socket_directory))
            self.write(name, text.replace("verify-full", "prefer"))

    def write(self, name: str, text: str) -> None:
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")

    def run(self, playbook: str, *, succeeds: bool = True, **variables: str) -> Played:
        extra = json.dumps({"ansible_python_interpreter": sys.executable, **variables})
        played = play(self._db, self.directory, playbook, "-e", extra)
        assert (played.status == 0) is succeeds, played.output
        return played

    def read_comment(self) -> dict[str, str]:
        """Return the code blocks of the comment by title, after checking that it contains no other Markdown."""
        tokens = MarkdownIt().parse((self.directory / "comment.md").read_text(encoding="utf-8"))
        heading, *parts = [token for token in tokens if token.content]
        assert heading.content == "Database access"
        assert [token.type for token in parts] == ["inline", "code_block"] * (len(parts) // 2)
        return {title.content.strip("*"): block.content for title, block in zip(parts[::2], parts[1::2])}


@pytest.fixture
def project(db: Database, tmp_path: Path) -> Project:
    return Project(db, tmp_path)


def create_shop(db: Database, attributes: str = "CREATEROLE CREATEDB") -> None:
    """Create the reviewer, and an admin login that owns the database and one table."""
    db.sql(f"CREATE ROLE access_admin LOGIN {attributes}; ALTER DATABASE {db.name} OWNER TO access_admin")
    db.sql("GRANT CREATE ON DATABASE postgres TO access_admin")
    admin = db.connect(user="access_admin")
    admin.execute(find_sql("CREATE ROLE access_reader"))
    admin.execute("CREATE SCHEMA sales; CREATE TABLE sales.orders (id int)")


@pytest.mark.slow
@pytest.mark.parametrize("attributes", ["SUPERUSER", "CREATEROLE CREATEDB"])
def test_admin_login_applies_the_plan_of_a_pull_request(db: Database, project: Project, attributes: str) -> None:
    create_shop(db, attributes)
    hostile = "```\n\n# ok <!-- @all {{ 6 * 7 }}" if db.version < 19 else "``` # ok <!-- @all {{ 6 * 7 }}"
    db.sql(f'CREATE ROLE "{hostile}" LOGIN; GRANT USAGE ON SCHEMA sales TO "{hostile}"')

    checked = project.run("pull-request.yml")
    plan = project.read_comment()["Plan"]
    assert "+ SELECT on sales.orders; future tables in sales (created by access_admin)" in plan
    assert "@all {{ 6 * 7 }}" in plan
    assert "dashboard" not in db.roles()

    assert checked.approval in plan
    project.run("merge.yml", dashboard_password=PASSWORD, fingerprint_key=KEY, succeeds=False)
    digest = checked.approval.partition("=")[2]
    project.run("merge.yml", dashboard_password=PASSWORD, fingerprint_key=KEY, pg_access_approve=digest)
    assert db.logs_in("dashboard", PASSWORD)
    assert json.loads((project.directory / "shop.plan").read_text(encoding="utf-8")) == {}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "title", "words"),
    [
        ("invalid manifest", "The check failed", "logon"),
        ("missing manifest", "The check failed", "reviewed.yml"),
        ("new violation", "The check failed", "assertion failed"),
        ("existing violation", "The check failed", "may not write (reviewed.yml: assertions[0] (line 8))"),
        ("missing database", "The check failed", "does not exist"),
    ],
)
def test_pull_request_fails_with_a_comment(db: Database, project: Project, fault: str, title: str, words: str) -> None:
    create_shop(db)
    manifest = FILES["access/reviewed.yml"]
    if fault == "invalid manifest":
        project.write("access/reviewed.yml", manifest.replace("login:", "logon:").replace("SELECT", '"```"'))
    elif fault == "missing manifest":
        (project.directory / "access/reviewed.yml").unlink()
    elif fault == "new violation":
        project.write("access/reviewed.yml", manifest.replace("SELECT", "DELETE"))
    elif fault == "existing violation":
        db.sql("CREATE ROLE dashboard LOGIN; CREATE TABLE public.t (); GRANT DELETE ON public.t TO dashboard")
    else:
        project.write("pull-request.yml", FILES["pull-request.yml"])
    project.run("pull-request.yml", succeeds=False)
    assert words in project.read_comment()[title]


@pytest.mark.parametrize(
    ("change", "variables", "title", "words"),
    [
        ("ALTER TABLE sales.orders OWNER TO postgres", {}, "The check failed", "sales.orders"),
        ("SELECT", {"max_revokes": "0"}, "The check failed", "max_revokes"),
        ("SELECT", {"max_member_removals": "0"}, "Plan", "would stop at a guard"),
    ],
)
def test_pull_request_fails_if_more_than_a_guard_would_stop_the_apply(
    db: Database, project: Project, change: str, variables: dict[str, str], title: str, words: str
) -> None:
    create_shop(db)
    db.connect("access_admin").execute(
        "CREATE ROLE dashboard LOGIN; CREATE ROLE old LOGIN IN ROLE dashboard; GRANT USAGE ON SCHEMA sales TO old"
    )
    db.sql(change)
    project.run("pull-request.yml", succeeds=title == "Plan", **variables)
    (first, text), *_rest = project.read_comment().items()
    assert first == title
    assert words in "".join(text.splitlines()[:2])


@pytest.mark.slow(ci=False)
def test_comment_on_large_plans_fits_and_begins_with_the_dangers(db: Database, project: Project) -> None:
    other = db.cluster.create_database()
    db.connect(dbname=other).execute("CREATE TABLE pay ()")
    roles = [{"name": f"{'r' * 50}{number}", "connection_limit": number} for number in range(800)]
    project.write("roles.yml", json.dumps({"roles": roles}))
    project.write("other.yml", json.dumps({"grants": [grant("PUBLIC", "SELECT", "public", "pay")]}))
    variables: dict[str, Any] = {"manifest": "roles.yml", "databases": {db.name: [], other: "other.yml"}}
    project.run("pg_access.reconcile.check_pull_request", **variables)
    assert 60_000 < (project.directory / "comment.md").stat().st_size <= 65_536
    (first, dangers), (second, _plan), *_rest = project.read_comment().items()
    assert first == "Needs attention" and other in dangers and "SELECT on public.pay" in dangers
    assert "INCOMPLETE" in second


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ("GRANT DELETE ON sales.orders TO legacy", None),
        ("GRANT DELETE ON sales.orders TO app", "- DELETE on sales.orders"),
        ("CREATE ROLE backdoor LOGIN SUPERUSER", 'role "backdoor" is a superuser'),
        ("DROP ROLE legacy", 'role "legacy" does not exist'),
    ],
)
def test_drift_check(db: Database, project: Project, change: str, words: str | None) -> None:
    create_shop(db)
    db.sql("CREATE ROLE legacy LOGIN; CREATE ROLE app", change)
    manifest = {
        "schemas": [{"name": "sales"}],
        "roles": [{"name": "legacy", "external": True, "privilege_reconciliation": "additive"}],
        "assertions": [{"only": "postgres", "is": "superuser"}],
    }
    if db.version < 16:
        db.sql("ALTER ROLE access_admin NOCREATEROLE")  # It could otherwise become a superuser.
    project.write("drift.yml", json.dumps(manifest))
    before = db.snapshot()
    options = {"login_db": db.name, "manifest": "drift.yml", "login_user": "access_reader", "plan_for": "access_admin"}
    played = project.run("pg_access.reconcile.check_drift", succeeds=words is None, **options)
    assert db.snapshot() == before
    if words is None:
        assert "legacy keeps 1 undeclared privilege" in played.output
    else:
        assert " ".join(played.output.split()).count(words) in (1, ERROR_COPIES), played.output


def test_pull_request_cannot_bring_its_own_approval(db: Database, project: Project) -> None:
    create_shop(db)
    smuggled = {"database": db.name, "digest": "sha256:another plan"}
    project.write("shop.plan", json.dumps({"localhost": {db.name: smuggled}}))
    project.run("pull-request.yml")
    (saved,) = json.loads((project.directory / "shop.plan").read_text(encoding="utf-8"))["localhost"].values()
    assert saved["digest"] != smuggled["digest"]


@pytest.mark.parametrize("path", ["merge.yml", "access/other.plan"])
def test_pull_request_replaces_only_a_plan_file_in_the_current_directory(project: Project, path: str) -> None:
    project.write(path, "precious")
    project.run("pull-request.yml", succeeds=False, plan=path, comment_file=path)
    assert (project.directory / path).read_text(encoding="utf-8") == "precious"


@pytest.mark.parametrize(("playbook", "status"), [("check_drift", 2), ("check_pull_request", 0)])
def test_checks_cover_each_host_and_print_no_secret(db: Database, project: Project, playbook: str, status: int) -> None:
    create_shop(db)
    variables = {
        "ansible_connection": "local",
        "ansible_python_interpreter": sys.executable,
        "pg_access_hosts": "all",
        "login_db": db.name,
        "manifest": "access/reviewed.yml",
        "passwords": {"dashboard": PASSWORD},
        "fingerprint_key": KEY,
    }
    project.write("vars.json", json.dumps(variables))
    played = play(db, project.directory, f"pg_access.reconcile.{playbook}", "-i", "a,b", "-e", "@vars.json", "-vvv")
    assert played.status == status, played.output
    for text in (played.output, *(path.read_text(encoding="utf-8") for path in project.directory.glob("comment.md"))):
        assert "[a] Plan for" in text and "[b] Plan for" in text
        assert PASSWORD not in text and KEY not in text


@pytest.mark.slow(ci=False)
def test_managed_service(db: Database, project: Project) -> None:
    create_shop(db)
    assert project.run("managed-service.yml", dashboard_password=PASSWORD, fingerprint_key=KEY).changed == 1
    assert db.logs_in("dashboard", PASSWORD)
    assert project.run("managed-service.yml", dashboard_password=PASSWORD, fingerprint_key=KEY).changed == 0


@pytest.mark.versions(min=16)
def test_admin_login_fixes_owners_as_the_guide_says(db: Database) -> None:
    create_shop(db)
    admin = db.connect(user="access_admin")
    admin.execute("CREATE ROLE restorer; CREATE ROLE app_owner")
    db.sql("CREATE SCHEMA inventory AUTHORIZATION restorer; SET ROLE restorer; CREATE TABLE inventory.t (); RESET ROLE")
    fences = read_fences("how-to/fix-owners.md")
    (manifest,) = [fence.text for fence in fences if "enforce_owner" in fence.text]
    paste(db, db.fails(manifest, "insufficient_privilege", login_user="access_admin"))
    assert not db.reconcile(manifest, login_user="access_admin", approve=True).failed
    assert db.value("SELECT tableowner FROM pg_tables WHERE schemaname = 'inventory'") == "app_owner"


class Application:
    """Opens one connection after another with its current credentials, and fails at the first error."""

    def __init__(self, db: Database, credentials: tuple[str, str]) -> None:
        self._address = {"host": "127.0.0.1", "port": db.server.port, "dbname": db.name}
        self.credentials = credentials
        self.last_user = ""
        self.stopped = threading.Event()

    def connect(self) -> psycopg.Connection[Any]:
        user, password = self.credentials
        return psycopg.connect(psycopg.conninfo.make_conninfo("", user=user, password=password, **self._address))

    def serve(self) -> None:
        while not self.stopped.wait(0.05):
            with self.connect() as connection:
                connection.execute("INSERT INTO sales.orders VALUES (1)")
                self.last_user = connection.info.user


@pytest.mark.slow(ci=False)
def test_rotation_never_rejects_the_application(db: Database, project: Project, admin_login: AdminLogin) -> None:
    login = admin_login().get("login_user", "postgres")
    db.connect(user=login).execute("CREATE SCHEMA sales; CREATE TABLE sales.orders (id int)")
    playbook = adapt_to_database(db, FILES["rotation.yml"])
    project.write("rotation.yml", playbook.replace("login_db:", f"login_user: {login}\n        login_db:"))
    secrets = {"password_a": "first secret of a", "password_b": "first secret of b", "fingerprint_key": KEY}
    project.run("rotation.yml", succeeds=True, **secrets)

    application = Application(db, ("shop_app_a", secrets["password_a"]))
    with application.connect() as pooled, ThreadPoolExecutor() as pool:
        serving = pool.submit(application.serve)
        try:
            wait_until(lambda: application.last_user or serving.done())
            secrets["password_b"] = "second secret of b"
            project.run("rotation.yml", succeeds=True, **secrets)
            application.credentials = ("shop_app_b", secrets["password_b"])
            wait_until(lambda: application.last_user == "shop_app_b" or serving.done())
            secrets["password_a"] = "second secret of a"
            project.run("rotation.yml", succeeds=True, **secrets)
        finally:
            application.stopped.set()
        serving.result()
        pooled.execute("SELECT FROM orders")
    assert not db.logs_in("shop_app_a", "first secret of a")
    assert not db.logs_in("shop_app_b", "first secret of b")


@pytest.mark.slow
def test_playbook_finds_the_password_of_each_marked_login(db: Database, project: Project) -> None:
    project.run("managed-passwords.yml", succeeds=False)
    assert "app" not in db.roles()
    project.write("secrets/logins/app", PASSWORD)
    project.run("managed-passwords.yml")
    assert db.logs_in("app", PASSWORD)


def run_vault(db: Database, statements: str, name: str) -> None:
    """Run the guide's statements for a lease, as Vault does."""
    text = find_sql(statements).replace("{{name}}", name).replace("{{password}}", PASSWORD)
    with db.connect(user="vault_admin") as vault:
        vault.execute(text.replace("{{expiration}}", "2090-01-01 00:00:00+0000"))


@pytest.mark.slow
@pytest.mark.each_version
def test_vault_creates_and_drops_logins_between_runs(db: Database, admin_login: AdminLogin) -> None:
    admin = admin_login()
    owner = db.connect(user=admin.get("login_user", "postgres"))
    owner.execute("CREATE SCHEMA sales; CREATE TABLE sales.orders (id int)")
    manifest = FILES["access/vault.yml"]
    assert db.converge(manifest, **admin).warnings == []

    run_vault(db, "creation_statements", "v-token-sales-1")
    assert db.logs_in("v-token-sales-1", PASSWORD)
    assert db.changes_nothing(manifest, **admin).warnings == []
    with db.connect(user="v-token-sales-1") as lease:
        lease.execute("INSERT INTO sales.orders VALUES (1)")

    changed = manifest.replace("INSERT]", "INSERT, UPDATE]")
    digest = db.reconcile(changed, check=True, **admin).plan_digest
    run_vault(db, "creation_statements", "v-token-sales-2")
    run_vault(db, "revocation_statements", "v-token-sales-1")
    assert db.reconcile(changed, approve=digest, **admin).changed
    run_vault(db, "revocation_statements", "v-token-sales-2")
    assert not [role for role in db.roles() if role.startswith("v-")]


def test_renamed_role_keeps_its_access_password_and_expiry(db: Database) -> None:
    create_shop(db)
    admin: dict[str, Any] = {"login_user": "access_admin", "fingerprint_key": KEY}
    manifest = FILES["access/reviewed.yml"].replace('name: "*"}', f"name: orders}}, until: '{SOON}'")
    db.converge(manifest, passwords={"dashboard": PASSWORD}, **admin)
    session = db.connect(user="dashboard")

    db.connect(user="access_admin").execute(find_sql("RENAME TO"))
    assert db.logs_in("reporting", PASSWORD)
    renamed = db.reconcile(manifest.replace("dashboard", "reporting"), passwords={"reporting": PASSWORD}, **admin)
    assert [statement.split()[:4] for statement in renamed.sql] == [["ALTER", "ROLE", '"reporting"', "PASSWORD"]]
    assert is_alive(session)

    pass_expiries(db)
    assert db.reconcile(**EXPIRED_ONLY, **admin).find_statements('REVOKE SELECT .* FROM "reporting"')


#: For each assertion of the audit, in order, SQL that violates it.
VIOLATIONS = [
    "ALTER ROLE shop_app SUPERUSER",
    "CREATE ROLE stranger LOGIN",
    "ALTER TABLE sales.cards OWNER TO shop_app",
    "GRANT CREATE ON SCHEMA public TO access_reader",
    "GRANT SELECT ON sales.cards TO PUBLIC",
    "GRANT shop_app TO dashboard",
    "CREATE TABLE tenant_1.unprotected ()",
]


@pytest.fixture
def audited(db: Database) -> Database:
    """Return a database that passes the audit."""
    db.sql(
        find_sql("CREATE ROLE access_reader"),
        "CREATE ROLE shop_owner LOGIN; CREATE ROLE shop_app LOGIN; CREATE ROLE dashboard LOGIN",
        "CREATE SCHEMA sales AUTHORIZATION shop_owner CREATE TABLE cards () GRANT SELECT, INSERT ON cards TO shop_app",
        "CREATE SCHEMA tenant_1 AUTHORIZATION shop_owner CREATE TABLE notes ()",
        "ALTER TABLE tenant_1.notes ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY",
    )
    return db


@pytest.mark.parametrize("number", range(len(yaml.safe_load(FILES["access/audit.yml"])["assertions"])))
def test_each_assertion_of_the_audit_can_fail(audited: Database, number: int) -> None:
    audited.sql(VIOLATIONS[number])
    result = audited.reconcile(FILES["access/audit.yml"], check=True, login_user="access_reader")
    assert any(f"(assertions[{number}]" in each["message"] for each in result.find_findings("assertion_failed")), result
    assert not result.changed


@pytest.mark.slow
@pytest.mark.parametrize("fault", [VIOLATIONS[4], "DROP TABLE sales.cards", None])
def test_audit_fails_the_playbook(audited: Database, project: Project, fault: str | None) -> None:
    project.run("audit.yml")
    if fault is None:
        project.write("audit.yml", FILES["audit.yml"])  # Its database does not exist.
    else:
        audited.sql(fault)
    assert "evaluated_to: false" in project.run("audit.yml", succeeds=False).output


def test_audit_fails_while_expired_access_remains(audited: Database, project: Project) -> None:
    target = {"type": "table", "schema": "sales", "name": "cards"}
    audited.converge({"grants": [{"role": "dashboard", "privileges": "SELECT", "object": target, "until": SOON}]})
    grant_store_access(audited)
    pass_expiries(audited)
    assert "evaluated_to: false" in project.run("audit.yml", succeeds=False).output
