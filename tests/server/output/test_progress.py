# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Report the progress of a long task on the controller. Each test holds a lock until it has read the line."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Any

import companions
import pytest

from tests.support.harness import COLLECTIONS, Cluster, Database, Runner, start_another_server
from tests.support.interference import ACQUIRE_RUN_LOCK, holder
from tests.support.paths import REMOTE_TEMP

pytestmark = pytest.mark.versions(min=18)

#: The last of its four statements is a GRANT.
MANIFEST = {
    "roles": [{"name": "a"}, {"name": "b"}],
    "schemas": [{"name": "s"}],
    "grants": [{"role": "a", "privileges": ["USAGE"], "object": {"type": "schema", "name": "s"}}],
}


@contextmanager
def start_playbook(
    db: Database, directory: Path, tasks: list[dict[str, Any]], hosts: str = "db1,", **settings: str
) -> Iterator[tuple[IO[str], IO[str]]]:
    """Yield the standard output and standard error of a running playbook, which must succeed."""
    play = {"hosts": "all", "connection": "local", "gather_facts": False, "strategy": "free", "tasks": tasks}
    (directory / "site.yml").write_text(json.dumps([play]), encoding="utf-8")
    others = companions.fetch_collections(Path(sys.executable), sys.stderr)
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("PG", "ANSIBLE_"))}
    environment.update(db.server.variables, PGDATABASE=db.name, HOME=str(directory), LC_ALL="C.UTF-8", **settings)
    environment["ANSIBLE_COLLECTIONS_PATH"] = f"{COLLECTIONS}:{others.parent}"
    environment["ANSIBLE_REMOTE_TEMP"] = REMOTE_TEMP
    with subprocess.Popen(
        [Path(sys.executable).with_name("ansible-playbook"), "-i", hosts, "site.yml"],
        cwd=directory, env=environment, text=True,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
    ) as process:  # fmt: skip
        assert process.stdout is not None
        assert process.stderr is not None
        try:
            yield process.stdout, process.stderr
        except BaseException:
            process.terminate()
            raise
    assert process.returncode == 0


def make_task(**keywords: Any) -> dict[str, Any]:
    options = {"manifest": MANIFEST, "lock_timeout": 60, "statement_timeout": 60}
    return {"pg_access.reconcile.pg_role_reconcile": options, **keywords}


def read_until(stream: IO[str], text: str) -> str:
    """Return the output up to the first progress line with this text. Without one, the task's timeouts end it."""
    output = ""
    for line in stream:
        output += line
        if re.fullmatch(rf"{re.escape(text)} \(\d+ s elapsed\)\n", line):
            return output
    pytest.fail(f"{text}\nis not in:\n{output}")


@pytest.mark.slow(ci=False)
def test_blocked_statement_is_reported_without_disturbing_json(db: Database, tmp_path: Path) -> None:
    # The trigger polls, because a statement waits only briefly for a lock.
    db.add_event_trigger("WHILE NOT pg_try_advisory_xact_lock(1) LOOP PERFORM pg_sleep(0.1); END LOOP")
    other = holder(db, "SELECT pg_advisory_xact_lock(1)")
    with start_playbook(db, tmp_path, [make_task()], ANSIBLE_STDOUT_CALLBACK="ansible.posix.json") as (out, err):
        read_until(err, f"[db1] {db.name}: applying the plan, 3 of 4 statements done")
        other.rollback()
        assert json.load(out)["stats"]["db1"]["changed"] == 1
    assert db.roles() == {"a", "b"}


@pytest.mark.slow(ci=False)
def test_lock_wait_is_reported_repeatedly_except_under_no_log(db: Database, tmp_path: Path) -> None:
    other = holder(db, ACQUIRE_RUN_LOCK)
    tasks = [make_task(no_log="{{ inventory_hostname == 'hidden' }}")]
    with start_playbook(db, tmp_path, tasks, hosts="hidden,db1") as (out, err):
        line = f"[db1] {db.name}: waiting for another run to finish"
        output = read_until(out, line) + read_until(out, line)
        other.rollback()
        output += out.read() + err.read()
    assert not re.search(r"\[hidden\].*elapsed", output)


@pytest.mark.slow(ci=False)
def test_commit_says_that_it_waits_for_a_standby(server: Cluster, runner: Runner, tmp_path: Path) -> None:
    with start_another_server(
        server.version, "wal_level = replica\nmax_wal_senders = 2\nsynchronous_standby_names = gone"
    ) as cluster:
        db = Database(cluster, runner)
        db.sql(f"ALTER DATABASE {db.name} SET synchronous_commit = on")
        with start_playbook(db, tmp_path, [make_task()]) as (output, _errors):
            assert "synchronous standby" in next(line for line in output if "committing" in line)
            db.sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
            output.read()
