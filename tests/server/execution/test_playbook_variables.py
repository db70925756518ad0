# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A bundled playbook obeys each of its variables, or fails before it connects."""

from __future__ import annotations

import json
import re
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import companions
import jinja2
import pytest
import yaml
from ansible.parsing.vault import VaultLib, VaultSecret
from jinja2 import nodes

from tests.support.harness import COLLECTIONS, Database
from tests.support.paths import CHECKOUT
from tests.support.playbooks import Played, play
from tests.support.state_store import SOON, AdminLogin, create_shop, declare, has, pass_expiries

DIRECTORY = CHECKOUT / "playbooks"

#: The playbooks that connect to a server, and can therefore run on inventory hosts.
CONNECTING = sorted({path.stem for path in DIRECTORY.glob("*.yml")} - {"check_assertions", "check_awx_job"})

#: The variables that Ansible defines itself.
SPECIAL = {
    *("ansible_facts", "ansible_play_hosts_all", "ansible_playbook_python"),
    *("groups", "hostvars", "inventory_hostname", "omit"),
}

#: Extra variables and set_fact outrank the playbooks' own variables, so those need names that no user would choose.
PRIVATE = "_pg_access_"

#: Values for the variables that some playbook requires.
REQUIRED = {
    "login_db": "shop",
    "manifest": "access.yml",
    "group": "support",
    "member": "ann",
    "duration": "1h",
    "reason": "INC-1",
    "ldap_base": "dc=example,dc=com",
    "ldap_groups": {"support": "support"},
    "ldap_users_group": "staff",
    "ldap_timeout": 5,
}

#: Every secret of these tests has this word. Ansible shortens long values, so the word comes first.
MARKER = "larch"
SECRETS = {
    "login_password": f"{MARKER}-admin-5521",
    "passwords": {"ann": f"{MARKER}-ann-7730"},
    "fingerprint_key": f"{MARKER}-key-0123456789-0123456789-0123456789",
}


class Vaulted(str):
    """A string that is written to YAML as a value whose vault password no playbook has."""

    __slots__ = ()


def represent_vaulted(dumper: yaml.SafeDumper, text: Vaulted) -> yaml.Node:
    return dumper.represent_scalar("!vault", VaultLib().encrypt(text, VaultSecret(b"lost")).decode())


yaml.add_representer(Vaulted, represent_vaulted, Dumper=yaml.SafeDumper)

#: Values that cannot be evaluated, each with a pattern for the reason that the playbook has to give.
FAILURES: dict[str, tuple[str, str]] = {
    "undefined": ("{{ nowhere }}", "'nowhere' is undefined"),
    "key": ("{{ passwords.nobody }}", "no attribute 'nobody'"),
    "computed_key": ("{{ passwords[login_password] }}", "Undefined"),
    "environment": ("{{ lookup('env', 'UNSET', default=undef()) }}", "UNSET"),
    "file": ("{{ lookup('file', '/nonexistent/' ~ login_password) }}", "'file'.* not found"),
    "command": ("{{ lookup('pipe', 'false ' ~ login_password) }}", "'pipe'"),
    "plugin": ("{{ lookup('nonesuch', login_password) }}", "nonesuch.* not found"),
    "filter": ("{{ login_password | to_datetime }}", "ValueError"),
    "literal": (f"{{{{ '{MARKER}-in-template' | from_json }}}}", "JSONDecodeError"),
    "syntax": (f"{MARKER}-with-{{{{-braces", "TemplateSyntaxError"),
    "vault": (Vaulted(f"{MARKER}-vaulted"), "decrypt"),
    "mandatory": ("{{ nowhere | mandatory('Ask first: the DBA') }}", "Ask first: the DBA"),
    "undef": ("{{ undef(hint='Ask first: the DBA') }}", "Ask first: the DBA"),
}


def read_names(value: Any, directory: Path) -> set[str]:
    """Return the names in the templates and conditions of parsed YAML, and of the tasks that it imports."""
    names: set[str] = set()
    if isinstance(value, str):
        template = jinja2.Environment().parse(value)  # noqa: S701 - renders nothing
        called = {call.node.name for call in template.find_all(nodes.Call) if isinstance(call.node, nodes.Name)}
        names = {name.name for name in template.find_all(nodes.Name)} - called
        names.update(re.findall(r"'ansible.builtin.vars', '(\w+)'", value))
    elif isinstance(value, list):
        for item in value:
            names |= read_names(item, directory)
    elif isinstance(value, dict):
        for key, item in value.items():
            if key == "ansible.builtin.import_tasks":
                path = directory / item
                names |= read_names(yaml.safe_load(path.read_bytes()), path.parent)
            elif key in ("when", "that", "failed_when"):
                names |= read_names(f"{{{{ {item} }}}}", directory)
            else:
                names |= read_names(item, directory)
    return names


def list_variables(playbook: str) -> list[str]:
    """Return the variables that a playbook reads, taken from its templates rather than from its own list."""
    common = yaml.safe_load((DIRECTORY / "vars/common.yml").read_bytes())
    names = read_names(yaml.safe_load((DIRECTORY / f"{playbook}.yml").read_bytes()), DIRECTORY)
    while shared := names & common.keys():
        names |= read_names([common.pop(name) for name in shared], DIRECTORY)
    return sorted(name for name in names - SPECIAL if not name.startswith(PRIVATE))


def break_variables(*names: str) -> dict[str, str]:
    return {name: f"{{{{ missing_{name} }}}}" for name in names}


def play_on_hosts(
    db: Database,
    directory: Path,
    playbook: str,
    hosts: dict[str, Any],
    *before: Any,
    options: tuple[str, ...] = (),
    pattern: str = "all",
    **variables: Any,
) -> Played:
    """Import a playbook after some other plays, and run it on hosts with their own and these common variables."""
    local = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    inventory = {"all": {"hosts": hosts, "vars": {**local, **variables}}}
    (directory / "hosts.yml").write_text(yaml.safe_dump(inventory), encoding="utf-8")
    imported = {"import_playbook": f"pg_access.reconcile.{playbook}", "vars": {"pg_access_hosts": pattern}}
    (directory / "site.yml").write_text(yaml.safe_dump([*before, imported]), encoding="utf-8")
    if playbook == "ldap_sync":
        (directory / "collections").symlink_to(companions.fetch_collections(Path(sys.executable), sys.stderr).parent)
    return play(db, directory, "site.yml", "-i", "hosts.yml", *options, PGCONNECT_TIMEOUT="2")


def read_errors(played: Played) -> dict[str, str]:
    """Return the result of each host's failed task."""
    return dict(re.findall(r"^fatal: \[(\w+)\]: FAILED! =>(.*\n(?: .*\n)*)", played.output, re.M))


@pytest.fixture
def unvisited(tmp_path: Path) -> Iterator[dict[str, Any]]:
    """Return complete variables for every playbook, and check that nothing connects to their server or directory."""
    (tmp_path / "access.yml").write_text("roles: [{name: support}, {name: ann}]", encoding="utf-8")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        yield {**REQUIRED, "login_host": "127.0.0.1", "login_port": port, "ldap_uri": f"ldap://127.0.0.1:{port}"}
        listener.setblocking(False)
        with pytest.raises(BlockingIOError):
            listener.accept()


@pytest.mark.slow
@pytest.mark.parametrize("playbook", CONNECTING)
def test_each_undefined_reference_fails_the_playbook(
    db: Database, tmp_path: Path, unvisited: dict[str, Any], playbook: str
) -> None:
    # One host for each variable saves a run for each. pg_access_hosts has a test of its own.
    names = [name for name in list_variables(playbook) if name != "pg_access_hosts"]
    assert "login_host" in names
    hosts = {name: break_variables(name) for name in names}
    played = play_on_hosts(db, tmp_path, playbook, hosts, **unvisited)
    errors = read_errors(played)
    assert [name for name in names if f"missing_{name}'" not in errors.get(name, "")] == [], played.output
    assert played.status == 2


def check_reason(error: str, variable: str, failure: str) -> None:
    """Check that the result of a failed task names a variable, and gives the reason for one of ``FAILURES``."""
    text = " ".join(error.replace("''", "'").split())
    assert re.search(f'variable "{variable}": .*{FAILURES[failure][1]}', text), error


@pytest.mark.parametrize("playbook", CONNECTING)
def test_failing_playbook_prints_no_secret(
    db: Database, tmp_path: Path, unvisited: dict[str, Any], playbook: str
) -> None:
    # Ansible quotes the dict around a value, and the lines above it, so each host has its own copy of the secrets.
    hosts: dict[str, Any] = {}
    for name, (value, _reason) in FAILURES.items():
        hosts[name] = {**SECRETS, "login_user": value}
        neighbors = {"password": SECRETS["login_password"], "user": value}
        hosts[f"nested_{name}"] = {**SECRETS, "account": neighbors, "login_user": "{{ account.user }}"}
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        port = closed.getsockname()[1]
        hosts["refused"] = {**SECRETS, "login_port": port, "ldap_uri": f"ldap://127.0.0.1:{port}"}
        played = play_on_hosts(db, tmp_path, playbook, hosts, options=("-vvv",), **unvisited)

    assert played.status == 2 and MARKER not in played.output, played.output
    errors = read_errors(played)
    for name in FAILURES:
        check_reason(errors[name], "login_user", name)
        check_reason(errors[f"nested_{name}"], "login_user", name)
    assert playbook == "ldap_sync" or "Connection refused" in " ".join(errors["refused"].split()), played.output
    assert re.search(r"^refused .* failed=1", played.output, re.M), played.output


@pytest.mark.parametrize("failure", ["undefined", "command", "filter", "vault"])
@pytest.mark.parametrize(
    ("playbook", "variable"),
    [
        ("check_assertions", "manifest"),
        ("check_drift", "passwords"),
        # These two are needed before the variables are checked.
        ("check_pull_request", "plan"),
        ("revoke_expired", "pg_access_hosts"),
    ],
)
def test_failing_variable_of_an_import_prints_no_secret(
    db: Database, tmp_path: Path, unvisited: dict[str, Any], playbook: str, variable: str, failure: str
) -> None:
    settings = {"password": SECRETS["login_password"], "value": FAILURES[failure][0]}
    value = settings if variable == "passwords" else "{{ settings.value }}"
    variables = {**unvisited, **SECRETS, "settings": dict(settings), variable: value}
    plays = [{"import_playbook": f"pg_access.reconcile.{playbook}", "vars": variables}]
    (tmp_path / "site.yml").write_text(yaml.safe_dump(plays), encoding="utf-8")
    played = play(db, tmp_path, "site.yml", "-vvv")
    assert played.status == 2 and MARKER not in played.output, played.output
    check_reason(read_errors(played)["localhost"], variable, failure)


def test_limit_does_not_hide_a_failing_host_pattern(db: Database, tmp_path: Path) -> None:
    settings = {"password": SECRETS["login_password"], "value": FAILURES["command"][0]}
    variables = json.dumps({**SECRETS, "settings": settings, "pg_access_hosts": "{{ settings.value }}"})
    played = play(db, tmp_path, "pg_access.reconcile.revoke_expired", "-i", "db1,", "-l", "db1", "-e", variables)
    assert played.status != 0 and MARKER not in played.output, played.output
    check_reason(played.output, "pg_access_hosts", "command")


def test_debug_output_has_the_message_that_the_hint_promises(db: Database, tmp_path: Path) -> None:
    variables = json.dumps({"login_user": "{{ lookup('file', '/nonexistent/user') }}"})
    command = ("pg_access.reconcile.revoke_expired", "-e", variables)
    assert "ANSIBLE_DEBUG=1" in read_errors(play(db, tmp_path, *command))["localhost"]
    # play() has read Ansible's configuration before it gets the variable.
    environment = {"HOME": str(tmp_path), "LC_ALL": "C.UTF-8", "ANSIBLE_COLLECTIONS_PATH": str(COLLECTIONS)}
    done = subprocess.run(
        [Path(sys.executable).with_name("ansible-playbook"), *command],
        env={**environment, "ANSIBLE_DEBUG": "1"},
        input="",
        capture_output=True,
        text=True,
        check=False,
    )
    assert re.search(r'variable "login_user": .*/nonexistent/user', done.stdout), done.stdout + done.stderr


@pytest.mark.parametrize(("managed", "passwords"), [(False, {}), (True, "{{ omit }}")])
def test_drift_job_can_override_the_secrets_of_a_missing_vault(
    db: Database, tmp_path: Path, managed: bool, passwords: Any
) -> None:
    manifest = {"roles": [{"name": "ann", "login": True, "managed_password": managed}]}
    db.converge(manifest, passwords=SECRETS["passwords"], fingerprint_key=SECRETS["fingerprint_key"])
    secrets = {"passwords": {"ann": Vaulted(MARKER)}, "fingerprint_key": "{{ vault_key }}"}
    inventory = {"all": {"vars": {**secrets, "login_db": db.name, "manifest": "access.yml"}}}
    overrides = {"passwords": passwords, "fingerprint_key": "{{ omit }}"}
    plays = [{"import_playbook": "pg_access.reconcile.check_drift", "vars": overrides}]
    for name, content in (("access.yml", manifest), ("hosts.yml", inventory), ("drift.yml", plays)):
        (tmp_path / name).write_text(yaml.safe_dump(content), encoding="utf-8")
    error = read_errors(play(db, tmp_path, "pg_access.reconcile.check_drift", "-i", "hosts.yml"))["localhost"]
    check_reason(error, "passwords", "vault")
    played = play(db, tmp_path, "drift.yml", "-i", "hosts.yml")
    assert played.status == 0 and "No drift" in played.output, played.output


def write_files(directory: Path, files: dict[str, Any]) -> None:
    for name, content in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(content if isinstance(content, bytes) else yaml.safe_dump(content).encode())


def create_project(db: Database, directory: Path, files: dict[str, Any]) -> None:
    """Write a drift check whose inventory is in another directory, and these further files."""
    variables = {"login_db": "{{ app_db }}", "app_db": db.name, "manifest": "access.yml"}
    project = {
        "access.yml": {"roles": [{"name": "postgres", "external": True}]},
        "inventory/hosts.yml": {"all": {"vars": variables}},
        "site.yml": [{"import_playbook": "pg_access.reconcile.check_drift"}],
    }
    write_files(directory, {**project, **files})


LOST_VAULT = VaultLib().encrypt("other: secret", VaultSecret(b"lost"))


@pytest.mark.parametrize(
    ("files", "name"),
    [
        ({"group_vars/all/main.yml": SECRETS, "group_vars/all/vault.yml": LOST_VAULT}, "login_password"),
        ({"host_vars/localhost.yml": {"login_db": "crm"}}, "login_db"),
        ({"group_vars/all.yml": {"app_db": "crm"}}, "app_db"),
        (
            {
                "site.yml": [{"import_playbook": "db/checks.yml"}],
                "db/checks.yml": [{"ansible.builtin.import_playbook": "pg_access.reconcile.check_assertions"}],
                "db/group_vars/all.yml": {"databases": "dbs"},
            },
            "databases",
        ),
    ],
    ids=["not set", "set differently", "referred to", "nested import"],
)
def test_variable_next_to_an_importing_playbook_is_not_ignored(
    db: Database, tmp_path: Path, files: dict[str, Any], name: str
) -> None:
    create_project(db, tmp_path, files)
    played = play(db, tmp_path, "site.yml", "-i", "inventory/hosts.yml")
    assert played.status == 2 and name in read_errors(played)["localhost"], played.output
    assert "next to the inventory" in played.output and MARKER not in played.output


def test_vaulted_variable_next_to_an_importing_playbook_is_not_ignored(db: Database, tmp_path: Path) -> None:
    vault = VaultLib().encrypt(f"passwords: {{ann: {MARKER}}}", VaultSecret(b"known"))
    create_project(db, tmp_path, {"group_vars/all.yml": vault, "password": b"known"})
    played = play(db, tmp_path, "site.yml", "-i", "inventory/hosts.yml", "--vault-password-file", "password")
    assert played.status == 2 and "passwords" in read_errors(played)["localhost"], played.output
    assert MARKER not in played.output


def test_variables_that_make_no_difference_can_stay_next_to_the_playbook(db: Database, tmp_path: Path) -> None:
    drift = {"import_playbook": "pg_access.reconcile.check_drift", "vars": {"max_revokes": 5}}
    files = {
        "site.yml": [{"import_playbook": "web/site.yml"}, drift],
        "group_vars/all/main.yml": {"app_db": db.name, "max_revokes": 1, "state_db": "other", "http_port": 80},
        "group_vars/all/vault.yml": LOST_VAULT,
        "group_vars/web.yml": {"login_user": "www"},
        "web/site.yml": [{"hosts": "localhost", "gather_facts": False}],
        "web/group_vars/all.yml": {"login_user": "www"},
    }
    create_project(db, tmp_path, files)
    played = play(db, tmp_path, "site.yml", "-i", "inventory/hosts.yml", "-e", "state_db=postgres")
    assert played.status == 0 and "No drift" in played.output, played.output


def test_variables_of_other_plays_neither_stop_nor_mask_a_playbook(db: Database, tmp_path: Path) -> None:
    variables = {
        "login_db": db.name,
        "manifest": "{{ 'access.yml' if playbook_dir else lookup('ansible.builtin.ini', 'file', section='db') }}",
    }
    files = {
        "site.yml": [{"import_playbook": "web/site.yml"}, {"import_playbook": "pg_access.reconcile.check_drift"}],
        "inventory/hosts.yml": {"all": {"vars": variables}},
        "group_vars/all/main.yml": {"section": "web", "ca_cert": "nginx.pem"},
        "group_vars/all/vault.yml": VaultLib().encrypt(f"other: {db.name}", VaultSecret(b"known")),
        "web/site.yml": [{"import_playbook": "{{ 'prod' }}.yml"}],
        "web/prod.yml": [{"hosts": "localhost", "gather_facts": False}],
        "web/group_vars/all.yml": {"login_user": "www"},
        "password": b"known",
    }
    create_project(db, tmp_path, files)
    played = play(db, tmp_path, "site.yml", "-i", "inventory/hosts.yml", "--vault-password-file", "password")
    assert played.status == 0 and "No drift" in played.output and "REDACTED" not in played.output, played.output


def test_inventory_can_share_its_variables_with_the_playbook(db: Database, tmp_path: Path) -> None:
    variables = {"login_db": db.name, "manifest": "access.yml", "passwords": {"ann": Vaulted(MARKER)}}
    drift = {"import_playbook": "pg_access.reconcile.check_drift", "vars": {"passwords": {}}}
    create_project(db, tmp_path, {"hosts.yml": {"all": {}}, "group_vars/all.yml": variables, "site.yml": [drift]})
    played = play(db, tmp_path, "site.yml", "-i", "hosts.yml")
    assert played.status == 0 and "No drift" in played.output, played.output


@pytest.mark.slow
@pytest.mark.parametrize("playbook", CONNECTING)
def test_each_fact_fails_the_playbook(db: Database, tmp_path: Path, unvisited: dict[str, Any], playbook: str) -> None:
    names = list_variables(playbook)
    fact = {"ansible.builtin.set_fact": {"{{ inventory_hostname }}": "forged", "cacheable": True}}
    gather = {"hosts": "all", "gather_facts": False, "tasks": [fact]}
    played = play_on_hosts(db, tmp_path, playbook, {name: {} for name in names}, gather, **unvisited)
    errors = {name: " ".join(text.split()) for name, text in read_errors(played).items()}
    assert [name for name in names if f"this playbook: {name}" not in errors.get(name, "")] == [], played.output


@pytest.mark.parametrize("name", list_variables("check_assertions"))
def test_undefined_reference_fails_the_offline_check(db: Database, tmp_path: Path, name: str) -> None:
    (tmp_path / "dbs").mkdir()
    for path in ("access.yml", "dbs/shop.yml"):
        (tmp_path / path).write_text("ignore_roles: tool", encoding="utf-8")
    variables = {"manifest": "access.yml", "databases": "dbs", **break_variables(name, "login_host")}
    played = play(db, tmp_path, "pg_access.reconcile.check_assertions", "-e", json.dumps(variables))
    assert played.status == 2 and f"missing_{name}'" in read_errors(played)["localhost"], played.output


@pytest.mark.parametrize("playbook", [*CONNECTING, "check_assertions"])
def test_playbook_checks_only_the_variables_that_it_reads(playbook: str) -> None:
    (only_play,) = yaml.safe_load((DIRECTORY / f"{playbook}.yml").read_bytes())
    variables = {**yaml.safe_load((DIRECTORY / "vars/common.yml").read_bytes()), **only_play["vars"]}

    def evaluate(value: Any) -> Any:
        if isinstance(value, list):
            return value
        lists = {name: evaluate(variables[name]) for name in read_names(value, DIRECTORY)}
        return jinja2.Environment().compile_expression(value.strip("{}"))(lists)  # noqa: S701 - renders nothing

    assert sorted(evaluate(variables["_pg_access_inputs"])) == list_variables(playbook)


def list_definitions(value: Any) -> Iterator[str]:
    """Yield the names of the variables that parsed plays or tasks set."""
    if isinstance(value, list):
        for item in value:
            yield from list_definitions(item)
    elif isinstance(value, dict):
        if any(key == "loop" or key.startswith("with_") for key in value):
            yield value.get("loop_control", {}).get("loop_var", "item")
        for key, item in value.items():
            if key in ("vars", "set_fact", "ansible.builtin.set_fact"):
                yield from item
            elif key in ("register", "index_var"):
                yield item
            else:
                yield from list_definitions(item)


@pytest.mark.parametrize("path", sorted(DIRECTORY.rglob("*.yml")), ids=lambda path: str(path.relative_to(DIRECTORY)))
def test_private_names_have_the_prefix(path: Path) -> None:
    content = yaml.safe_load(path.read_bytes())
    names = set(content if path.parent.name == "vars" else list_definitions(content))
    assert {name for name in names if not name.startswith(PRIVATE)} <= {"ansible_become", "ansible_python_interpreter"}
    # A variable also shadows a function of the same name.
    assert not re.findall(r"(?<![\w.])(?:query|q|dict|range|now)\(", path.read_text(encoding="utf-8"))


@pytest.mark.parametrize("playbook", ["revoke_expired", "check_pull_request", "export"])
def test_variables_of_an_earlier_play_do_not_affect_a_playbook(db: Database, tmp_path: Path, playbook: str) -> None:
    create_shop(db, lambda *_roles: {})
    assert db.reconcile(declare("privilege", SOON)).changed
    pass_expiries(db)
    (tmp_path / "access.yml").write_text("roles: [{name: newcomer}]", encoding="utf-8")
    (tmp_path / "comment.md").write_text("stale", encoding="utf-8")
    private = set(re.findall(rf"\b{PRIVATE}(\w+)", "".join(path.read_text() for path in DIRECTORY.rglob("*.yml"))))
    names = ["dict", "item", "_hosts", *(f"_{name}" for name in private)]
    earlier = {"hosts": "all", "gather_facts": False, "tasks": [{"ansible.builtin.debug": {}, "register": "query"}]}
    variables = {"databases": {db.name: "access.yml"}, "dest": "exported"}
    options = ("-e", json.dumps(dict.fromkeys(names, "staging")))
    hosts: dict[str, Any] = {"production": {}, "staging": {"login_port": 1}}
    played = play_on_hosts(db, tmp_path, playbook, hosts, earlier, options=options, pattern="production", **variables)
    assert played.status == 0, played.output
    done = {
        "revoke_expired": not has(db, "privilege"),
        "check_pull_request": "newcomer" in (tmp_path / "comment.md").read_text(encoding="utf-8"),
        "export": (tmp_path / "exported/cluster.yml").exists(),
    }
    assert [name for name, is_done in done.items() if is_done] == [playbook], played.output


def test_connection_string_reaches_neither_the_console_nor_the_comment(
    db: Database, tmp_path: Path, unvisited: dict[str, Any]
) -> None:
    uri = f"postgresql://reviewer:{MARKER}@db.example.test/shop"
    hosts: dict[str, Any] = {
        name: {name: uri} for name in ("login_host", "login_unix_socket", "login_user", "state_db")
    }
    hosts["connect_params"] = {"connect_params": {"host": uri}}
    played = play_on_hosts(db, tmp_path, "check_pull_request", hosts, options=("-vvv",), **unvisited)
    comment = (tmp_path / "comment.md").read_text(encoding="utf-8")
    assert set(read_errors(played)) == set(hosts) and all(f"[{name}] {name}" in comment for name in hosts), comment
    assert MARKER not in played.output + comment


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("PGDATABASE", f"postgresql://reviewer:{MARKER}@db.example.test/shop"),
        ("PGHOST", f"Server=db.example.test;Pwd={MARKER}"),
        ("login_host", f"reviewer:{MARKER}@db.example.test:5432/shop"),
    ],
    ids=["PGDATABASE", "PGHOST", "login_host"],
)
def test_password_in_the_address_reaches_neither_the_console_nor_the_comment(
    db: Database, tmp_path: Path, name: str, text: str
) -> None:
    (tmp_path / "access.yml").write_text("roles: [{name: till}]", encoding="utf-8")
    variables, environment = {"manifest": "access.yml"}, {"PGDATABASE": db.name}
    (environment if name.startswith("PG") else variables)[name] = text
    (tmp_path / "variables.yml").write_text(yaml.safe_dump(variables), encoding="utf-8")
    played = play(db, tmp_path, "pg_access.reconcile.check_pull_request", "-e@variables.yml", "-vvv", **environment)
    comment = (tmp_path / "comment.md").read_text(encoding="utf-8")
    assert played.status != 0 and name in comment, comment
    assert MARKER not in played.output + comment


def test_variables_of_other_playbooks_do_not_delay_an_expiry(
    db: Database, admin_login: AdminLogin, tmp_path: Path
) -> None:
    admin = create_shop(db, admin_login)
    assert db.reconcile(declare("privilege", SOON), **admin).changed and has(db, "privilege")
    pass_expiries(db)
    unused = {name for playbook in CONNECTING for name in list_variables(playbook)}
    unused -= set(list_variables("revoke_expired"))
    assert {"manifest", "databases", "passwords", "plan", "reconciliation_mode"} <= unused
    variables = {**break_variables(*unused), **admin, "session_role": "{{ optional_role | default(omit) }}"}
    played = play_on_hosts(db, tmp_path, "revoke_expired", {"db1": variables})
    assert played.status == 0 and not has(db, "privilege"), played.output


@pytest.mark.parametrize(
    ("imported", "inventory", "error"),
    [
        ({"pg_access_hosts": "{{ missing_target }}"}, "", "missing_target"),
        ({"pg_access_hosts": "{{ target }}"}, "target=db1", "vars of import_playbook"),
        ({}, "pg_access_hosts=db1", "vars of import_playbook"),
    ],
    ids=["undefined", "refers to the inventory", "in the inventory"],
)
def test_host_pattern_does_not_fall_back_to_localhost(
    db: Database, tmp_path: Path, imported: dict[str, str], inventory: str, error: str
) -> None:
    (tmp_path / "hosts.ini").write_text(f"db1\n[all:vars]\n{inventory}\n", encoding="utf-8")
    plays = [{"import_playbook": "pg_access.reconcile.revoke_expired", "vars": imported}]
    (tmp_path / "site.yml").write_text(yaml.safe_dump(plays), encoding="utf-8")
    played = play(db, tmp_path, "site.yml", "-i", "hosts.ini")
    assert played.status == 2 and error in read_errors(played)["localhost"], played.output


@pytest.mark.parametrize("pattern", ["localhost", ["localhost"], "all:localhost"], ids=str)
def test_host_pattern_can_select_localhost(db: Database, tmp_path: Path, pattern: Any) -> None:
    played = play(db, tmp_path, "pg_access.reconcile.revoke_expired", "-e", json.dumps({"pg_access_hosts": pattern}))
    assert played.status == 0 and "no changes" in played.output, played.output


@pytest.mark.parametrize("failure", ["undefined", "file"])
def test_failing_variable_leaves_no_earlier_comment_or_plan(
    db: Database, tmp_path: Path, unvisited: dict[str, Any], failure: str
) -> None:
    earlier = [tmp_path / "comment.md", tmp_path / "shop.plan"]
    for path in earlier:
        path.write_text("{}", encoding="utf-8")
    hosts = {"db1": {"login_user": FAILURES[failure][0]}}
    played = play_on_hosts(db, tmp_path, "check_pull_request", hosts, **unvisited, plan="shop.plan")
    assert played.status == 2 and [path.exists() for path in earlier] == [False, False], played.output


def test_login_password_is_templated_only_once(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE keeper LOGIN SUPERUSER PASSWORD 'un-{{ 6 * 7 }}-guessable'")
    escaped = "{% raw %}un-{{ 6 * 7 }}-guessable{% endraw %}"
    hosts = {"right": {"login_password": escaped}, "wrong": {"login_password": "un-42-guessable"}}
    played = play_on_hosts(db, tmp_path, "revoke_expired", hosts, login_host="127.0.0.1", login_user="keeper")
    assert set(read_errors(played)) == {"wrong"} and "[right] postgres@" in played.output, played.output


@pytest.mark.slow
@pytest.mark.parametrize("playbook", sorted(set(CONNECTING) - {"ldap_sync"}))
def test_connection_options_reach_the_module(db: Database, tmp_path: Path, playbook: str) -> None:
    """test_ldap_sync.py covers the remaining playbook."""
    db.sql("CREATE ROLE keeper LOGIN SUPERUSER PASSWORD 'un-guess-able'")
    manifest = "roles: [{name: ann, login: true}, {name: support, temporary_access: {eligible: ann, max_duration: 1h}}]"
    db.converge(manifest)
    (tmp_path / "access.yml").write_text(manifest, encoding="utf-8")
    hosts: dict[str, Any] = {
        "plain": {"ssl_cert": "web/cert.pem", "ssl_key": "{{ vault_web_key }}"},
        "tls": {"ssl_mode": "verify-full"},
        "params": {"connect_params": {"target_session_attrs": "standby"}},
        "socket": {"login_host": "localhost", "login_unix_socket": "/nonexistent"},
    }
    login = {"login_host": "127.0.0.1", "login_user": "keeper", "login_password": "un-guess-able", "login_db": db.name}
    errors = read_errors(play_on_hosts(db, tmp_path, playbook, hosts, **{**REQUIRED, **login}))
    assert set(errors) == {"tls", "params", "socket"}, errors
    assert "SSL" in errors["tls"] and "standby" in errors["params"] and "/nonexistent" in errors["socket"], errors


@pytest.mark.parametrize("playbook", ["check_drift", "check_pull_request", "revoke_expired"])
def test_playbook_refuses_another_cluster(db: Database, tmp_path: Path, playbook: str) -> None:
    (tmp_path / "access.yml").write_text("roles: [{name: postgres, external: true}]", encoding="utf-8")
    identifier = db.value("SELECT system_identifier FROM pg_control_system()")
    hosts = {"same": {"expected_system_identifier": identifier}, "other": {"expected_system_identifier": 1}}
    errors = read_errors(play_on_hosts(db, tmp_path, playbook, hosts, login_db=db.name, manifest="access.yml"))
    assert set(errors) == {"other"} and str(identifier) in errors["other"], errors


def test_each_use_of_the_reconcile_role_runs(db: Database, admin_login: AdminLogin, tmp_path: Path) -> None:
    db.sql("CREATE ROLE moderator LOGIN")
    options = {"login_db": db.name, "manifest": "access.yml", **admin_login("moderator")}
    dependency = {f"reconcile_{name}": value for name, value in options.items()}
    meta = {"dependencies": [{"role": "pg_access.reconcile.reconcile", **dependency}]}
    for name, role in (("wiki", {"name": "wiki", "login": True}), ("forum", {"name": "moderator", "login": False})):
        for path, content in (("meta/main.yml", meta), ("files/access.yml", {"roles": [role]})):
            file = tmp_path / "roles" / name / path
            file.parent.mkdir(parents=True)
            file.write_text(yaml.safe_dump(content), encoding="utf-8")
    plays = [{"hosts": "localhost", "gather_facts": False, "roles": ["wiki", "forum"]}]
    (tmp_path / "site.yml").write_text(yaml.safe_dump(plays), encoding="utf-8")
    played = play(db, tmp_path, "site.yml")
    assert played.status == 0, played.output
    assert (db.attribute("wiki", "rolcanlogin"), db.attribute("moderator", "rolcanlogin")) == (True, False)
