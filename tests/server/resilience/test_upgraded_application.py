# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carry an application's database through pg_upgrade, which keeps the OIDs of relations and renumbers functions."""

from __future__ import annotations

from contextlib import closing

import pytest

from tests.support import demo_databases, servers
from tests.support.harness import Cluster, Database, Runner, start_another_server
from tests.support.state_store import EXPIRED_ONLY, SOON, pass_expiries

EXTENSIONS = ("citext", "hstore", "pg_trgm", "pgcrypto")

MANIFEST = f"""
schemas: [{{name: public}}]
roles: [{{name: app, login: true}}, {{name: bi, login: true}}, {{name: auditor, login: true}}]
grants:
  - role: app
    privileges: [SELECT, INSERT, UPDATE]
    object: {{type: table, schema: public, name: "*", except: staff}}
    future: true
  - {{role: bi, privileges: SELECT, object: {{type: table, schema: public, name: ["c*", "film*", "payment*"]}}}}
  - {{role: bi, privileges: SELECT, columns: staff_id, object: {{type: table, schema: public, name: "st*"}}}}
  - {{role: auditor, privileges: SELECT, object: {{type: table, schema: public, name: rental}}, until: "{SOON}"}}
  - {{role: auditor, privileges: EXECUTE, object: {{type: function, schema: public, name: rewards_report}}, until: "{SOON}"}}
"""

WORKLOAD = {
    "app": """
        INSERT INTO language (name) VALUES ('English');
        INSERT INTO country (country) VALUES ('Canada');
        INSERT INTO city (city, country_id) VALUES ('Lethbridge', currval('country_country_id_seq'));
        INSERT INTO address (address) VALUES ('47 MySakila Drive');
        INSERT INTO store (manager_staff_id) VALUES (1);
        INSERT INTO customer (first_name, last_name, email) VALUES ('Mary', 'Smith', encode(digest('m', 'md5'), 'hex'));
        INSERT INTO actor (first_name, last_name) VALUES ('Penelope', 'Guiness');
        INSERT INTO category (name) VALUES ('Action');
        INSERT INTO film (title, language_id) SELECT 'Academy Dinosaur', max(language_id) FROM language;
        INSERT INTO inventory DEFAULT VALUES;
        INSERT INTO rental (rental_period) VALUES ('empty');
        INSERT INTO payment (customer_id, staff_id, rental_id, amount, payment_date) VALUES (1, 1, 1, 2.99, now());
        UPDATE film SET length = 86 WHERE similarity(title, 'Academy') > 0
    """,
    "bi": """
        SELECT FROM category, city, country, customer, film, film_actor, film_category, payment, payment_rest;
        SELECT staff_id FROM staff
    """,
}

SHARED_OIDS = "SELECT DISTINCT relkind::text FROM pg_class JOIN pg_proc USING (oid)"

AUDITOR_GRANTS = """
SELECT privilege_type::text FROM information_schema.table_privileges WHERE grantee = 'auditor'
UNION SELECT privilege_type FROM information_schema.routine_privileges WHERE grantee = 'auditor'
"""


def run_workload(db: Database) -> None:
    for login, statements in WORKLOAD.items():
        with db.connect(login) as session:
            session.execute(statements)


@pytest.mark.versions(max=15)
@pytest.mark.parametrize("createrole", [False, True], ids=["superuser", "createrole"])
def test_upgrade_changes_neither_the_plan_nor_the_access(server: Cluster, runner: Runner, createrole: bool) -> None:
    # The new cluster numbers functions from 16384, so they collide only with the relations of a young one.
    with start_another_server(server.version, aged=False) as old:
        db = Database(old, runner)
        db.connection.close()
        db.connection = db.connect()  # This session assigns OIDs normally.
        demo_databases.build(db, "pagila", "structure")
        db.sql(*(f"CREATE EXTENSION {name}" for name in EXTENSIONS))
        admin = db.create_admin() if createrole else {}
        if admin:
            db.sql(f"GRANT pagila_owner TO adm; ALTER DATABASE {db.name} OWNER TO pagila_owner")
        assert db.reconcile(MANIFEST, approve=True, **admin).changed
        run_workload(db)
        exported = db.run_export(**admin)["manifest"]
        db.connection.close()
        new = servers.upgrade(old.server, 18)

    try:
        db.cluster = Cluster(new)
        db.connection = db.connect()
        with closing(db.cluster.connection), closing(db.connection):
            assert {"r", "S"} <= {kind for (kind,) in db.query(SHARED_OIDS)}
            # The first run only records the new identity of the cluster with the expiries.
            for check in (True, False):
                result = db.reconcile(MANIFEST, check=check, **admin)
                assert (result.failed, result.sql) == (False, []), result
            assert not db.reconcile(MANIFEST, **admin).changed
            run_workload(db)

            export = db.run_export(**admin)
            assert not export.failed, export
            assert export["manifest"]["grants"] == exported["grants"]

            assert len(db.query(AUDITOR_GRANTS)) == 2
            pass_expiries(db)
            assert db.reconcile({}, **EXPIRED_ONLY, **admin).changed
            assert db.query(AUDITOR_GRANTS) == []
            run_workload(db)
    finally:
        new.stop()
