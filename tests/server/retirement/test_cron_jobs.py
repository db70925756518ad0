# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Report the pg_cron jobs of retired roles, which PostgreSQL does not record as dependencies."""

from __future__ import annotations

import pytest

from tests.support.extension_structures import PG_CRON
from tests.support.harness import Database
from tests.support.other_databases import Others

RETIRE = "retirements: [{role: etl}]"
JOBS = """
INSERT INTO cron.job (command, username, jobname)
VALUES ('CALL load()', 'etl', 'nightly'), ('VACUUM', 'postgres', 'vacuum'), ('ANALYZE', 'etl', NULL)
"""


@pytest.mark.smoke
def test_jobs_of_a_retired_role_are_reported(db: Database) -> None:
    db.sql("CREATE ROLE etl LOGIN", PG_CRON, JOBS)
    expected = f'"etl" leaves pg_cron jobs in database "{db.name}" that can no longer run: job 1 (nightly), job 3. '
    for check in (True, False):
        (warning,) = db.reconcile(RETIRE, check=check).warnings
        assert expected in warning
    assert not db.reconcile(RETIRE).warnings


@pytest.mark.smoke
def test_jobs_in_the_database_of_pg_cron_are_reported(db: Database, others: Others) -> None:
    session = others("_cron")
    session.execute(PG_CRON + JOBS)
    db.sql(f"CREATE ROLE etl LOGIN; ALTER DATABASE {db.name} SET cron.database_name = '{db.name}_cron'")
    (warning,) = db.reconcile(RETIRE, check=True).warnings
    assert f'leaves pg_cron jobs in database "{db.name}_cron"' in warning

    db.sql(f"ALTER DATABASE {db.name}_cron ALLOW_CONNECTIONS false")
    (warning,) = db.converge(RETIRE).warnings
    assert f'could not check database "{db.name}_cron" for pg_cron jobs of "etl"' in warning


@pytest.mark.smoke
def test_jobs_that_row_security_hides_are_not_mistaken_for_none(db: Database) -> None:
    db.sql("CREATE ROLE etl LOGIN", PG_CRON, JOBS)
    options = db.create_admin("etl")
    (warning,) = db.converge(RETIRE, **options).warnings
    assert f'could not check database "{db.name}" for pg_cron jobs of "etl"' in warning


def test_relation_that_is_only_named_like_the_job_table_is_not_queried(db: Database) -> None:
    db.sql("CREATE ROLE etl LOGIN; CREATE SCHEMA cron")
    db.sql("CREATE VIEW cron.job AS SELECT 1 AS jobid, 'etl' AS username, 'trap' AS jobname")
    assert not db.converge(RETIRE).warnings
