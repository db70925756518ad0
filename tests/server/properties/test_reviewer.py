# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""On random databases, a reviewer with only CONNECT gets the same plan as the admin login."""

from __future__ import annotations

import pytest
from hypothesis import event, given
from hypothesis import strategies as st

from tests.support.harness import Cluster, Database, Runner
from tests.support.leftovers import list_leftovers
from tests.support.properties import Trial, examples
from tests.support.reviews import REVIEWER, assert_same_plan
from tests.support.strategies import cases, quote


def create_admin(db: Database, data: st.DataObject) -> None:
    """Create a CREATEROLE login that is a member of most roles, with random options."""
    roles = [
        name for (name,) in db.query("SELECT rolname FROM pg_roles WHERE oid >= 16384 AND NOT rolsuper ORDER BY 1")
    ]
    db.create_admin(*(role.replace('"', '""') for role in roles), name="boss")
    options = [""]
    if db.version >= 16:
        options = ["WITH INHERIT TRUE, SET TRUE", "WITH SET TRUE", "WITH INHERIT TRUE"]
        db.sql(f"ALTER ROLE boss SET createrole_self_grant = '{data.draw(st.sampled_from(['set, inherit', '']))}'")
    else:
        db.sql(f"ALTER ROLE boss {data.draw(st.sampled_from(['INHERIT', 'NOINHERIT']))}")
    for role in roles:
        option = data.draw(st.sampled_from([*options, *options[:1] * 5, None]))
        if option is not None:
            db.sql(f"GRANT {quote(role)} TO boss {option}")


@pytest.mark.parametrize("admin", ["postgres", "boss", "plain"])
@examples(0.5)
@given(data=st.data())
def test_reviewer_gets_the_plan_of_the_admin_login(
    server: Cluster, runner: Runner, admin: str, data: st.DataObject
) -> None:
    with Trial(data.draw(cases(server.version, plain=admin == "plain")), server, runner) as trial:
        db = trial.db
        if admin == "boss":
            create_admin(db, data)
        db.sql(f"CREATE ROLE {REVIEWER} LOGIN; GRANT CONNECT ON DATABASE {db.name} TO {REVIEWER}, {admin}")

        reviewed = trial.run(check=True, login_user=REVIEWER, plan_for=admin)
        assert_same_plan(reviewed, trial.run(check=True, login_user=admin))
        if reviewed.failed:
            event("cannot be applied")
            return
        applied = trial.run(login_user=admin, approve=reviewed.plan_digest)
        event(f"applied: {applied.error_code}")
        if applied.failed and not (list_leftovers(applied) and "summary" in applied):
            assert applied.error_code == "insufficient_privilege", applied.text
            assert "An apply would fail" in str(reviewed.summary)
        else:
            assert applied.sql == reviewed.sql
