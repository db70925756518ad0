# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Set up a cluster with the files that an earlier release has written."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from tests.support.harness import Cluster, Database, Runner


@contextmanager
def restore_release(files: Path, cluster: Cluster, runner: Runner, directory: Path) -> Iterator[Database]:
    """Create the database `shop` and the state store from a release's files, and copy those to ``directory``."""
    shutil.copytree(files, directory, dirs_exist_ok=True)
    with closing(Database(cluster, runner)) as database:
        for script in ("setup.sql", "store.sql"):
            done = database.psql(files / script, database="postgres", ON_ERROR_STOP="1")
            assert done.returncode == 0, done.stderr
        yield database


def ask_shop(db: Database, expression: str) -> object:
    """Return the value of an SQL expression in the database `shop`."""
    ((value,),) = db.connect(dbname="shop").execute(f"SELECT {expression}").fetchall()
    return value
