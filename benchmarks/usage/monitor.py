# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A monitoring script that uses psycopg's defaults, and disconnects without COMMIT."""

from __future__ import annotations

import psycopg

QUERIES = ("SELECT count(*) FROM shop.jobs WHERE id > %s", "SELECT count(*) FROM shop.sales WHERE total > %s")


def main() -> None:
    for query in QUERIES:
        connection = psycopg.connect()
        connection.execute(query, [0]).fetchall()
        connection.close()


if __name__ == "__main__":
    main()
