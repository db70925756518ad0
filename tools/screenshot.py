# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# The demo and the test support are found only at run time.
# mypy: disable-error-code="import-not-found, no-any-return"

"""Generate docs/report.png from the demo. Run it with ``make screenshot``.

It starts the demo's database, checks the demo's manifest, and photographs the report's answer for one table.
"""

from __future__ import annotations

import argparse
import datetime
import json
import os
import shutil
import sys
from pathlib import Path

import companions
from layout import ROOT

sys.path += [str(ROOT / "demo"), str(ROOT / "tests" / "support")]

import servers
from browser import Chromium, Tab
from main import POSTGRESQL_VERSION, REPORT_FILE
from shop import Shop
from workspace import DEMO_DIR, OUTPUT_DIR, WORK_DIR, prepare_workspace

TABLE = "orders.customers"
WIDTH = 1280


def write_stage() -> str:
    """Write the demo's first stage with an additional membership that expires, and return its name for site.yml."""
    until = datetime.datetime.now(datetime.timezone.utc).date() + datetime.timedelta(days=30)
    member = {"name": "maria", "until": until.isoformat(), "reason": "Customer data cleanup, ticket 4711"}
    manifest = {
        "roles": [
            {"name": "pgloader_pg", "login": True, "privilege_reconciliation": "additive"},
            {"name": "maria", "login": True},
        ],
        "memberships": [{"role": "orders_editor", "members": [member]}],
    }
    path = WORK_DIR / "support.yml"
    path.write_text(json.dumps(manifest), encoding="utf-8")
    return os.path.relpath(path.with_suffix(""), DEMO_DIR / "access" / "pgloader_pg")


def write_report() -> None:
    """Run the demo's playbook in check mode on a temporary server."""
    prepare_workspace()
    shutil.rmtree(OUTPUT_DIR)
    OUTPUT_DIR.mkdir()
    server = servers.start(POSTGRESQL_VERSION)
    try:
        shop = Shop(server.variables, servers.install_psql())
        shop.create()
        shop.run_psql("CREATE ROLE maria LOGIN IN ROLE orders_editor")
        # The path of a temporary socket would be a distraction in the report's header.
        shop.run_psql("ALTER ROLE postgres PASSWORD 'screenshot'")
        shop = Shop({**server.variables, "PGHOST": "localhost", "PGPASSWORD": "screenshot"}, shop.psql)
        shop.run_playbook("site.yml", "--check", "-e", f"stage={write_stage()}")
    finally:
        server.stop()


def photograph(path: Path) -> None:
    """Save the top of the report, down to the end of the answer."""
    with Chromium(companions.fetch_chromium(sys.stderr)) as browser:
        tab = Tab(browser, REPORT_FILE, width=WIDTH, scrollbars=False)
        tab.evaluate("document.getElementById('query').focus()")
        tab.type(TABLE)
        height = tab.evaluate("Math.ceil(document.querySelector('section').getBoundingClientRect().bottom) + 24")
        tab.call("Emulation.setDeviceMetricsOverride", width=WIDTH, height=height, deviceScaleFactor=1, mobile=False)
        tab.evaluate("document.activeElement.blur()")
        tab.save_screenshot(path)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("path", nargs="?", type=Path, default=ROOT / "docs" / "report.png")
    path = parser.parse_args().path
    servers.stop_on_signals()
    write_report()
    photograph(path)
    print(f"Wrote {path}")


if __name__ == "__main__":
    main()
