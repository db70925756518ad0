# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Retire a role that has jobs in the real pg_cron, whose setting and job table most logins cannot read."""

from __future__ import annotations

import time

from tests.support.debian_server import DebianDatabase

RETIRE = "retirements: [{role: etl, drop_owned: true}]"


def test_jobs_are_reported_from_any_database(db: DebianDatabase) -> None:
    db.sql("CREATE EXTENSION pg_cron; CREATE ROLE etl LOGIN; GRANT USAGE ON SCHEMA cron TO etl")
    db.run_as("etl", "SELECT cron.schedule('nightly', '0 3 * * *', 'SELECT 1')")
    db.sql("REVOKE USAGE ON SCHEMA cron FROM etl", "CREATE DATABASE elsewhere")
    admin = db.create_admin("etl")
    # The admin login finds pg_cron's database through its scheduler, which connects only once that database exists.
    deadline = time.monotonic() + 60
    while not db.query("SELECT FROM pg_stat_activity WHERE application_name = 'pg_cron scheduler' AND datid > 0"):
        assert time.monotonic() < deadline, db.server.log
        time.sleep(0.1)
    for database in (db.name, "elsewhere"):
        warnings = "\n".join(db.reconcile(RETIRE, check=True, login_db=database).warnings)
        assert f'leaves pg_cron jobs in database "{db.name}" that can no longer run: job 1 (nightly)' in warnings
        warnings = "\n".join(db.reconcile(RETIRE, check=True, login_db=database, **admin).warnings)
        assert f'could not check database "{db.name}" for pg_cron jobs of "etl"' in warnings
