#!/usr/bin/env python
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare with the catalogs that pgroles produced from the same manifests, recorded in ``pgroles_recorded.yml``.

Tests only read that file. ``python -m tests.support.pgroles_recorded PROGRAM`` applies the manifests with the real
pgroles on PostgreSQL 18, and updates the file if anything differs. The module must then find no changes in those
databases.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path
from typing import Any
from urllib.parse import quote

import yaml

from tests.support import servers
from tests.support.harness import Cluster, Database, Runner
from tests.support.paths import DATA

FILE = DATA / "pgroles_recorded.yml"
#: pgroles sets these comments on profile roles, whereas the collection does not.
_COMMENT = re.compile(r"\|Generated from profile .*")


def read_recorded() -> dict[str, Any]:
    return dict(yaml.safe_load(FILE.read_text(encoding="utf-8")))


def write_files(case: dict[str, Any], database: str, directory: Path) -> Path:
    """Write the files of a case, and return the one to pass to the module."""
    directory.chmod(0o755)
    for name, text in case["files"].items():
        path = directory / name
        path.parent.mkdir(mode=0o755, exist_ok=True)
        path.write_text(text.replace("THIS_DB", database), encoding="utf-8")
    first: str = next(iter(case["files"]))
    return directory / first


def read_catalog(db: Any) -> dict[str, str]:
    """Return a snapshot without nondeterministic values."""
    schemas = dict(db.query("SELECT oid::regnamespace::text, nspname FROM pg_namespace"))
    objects: dict[str, str] = {}
    for key, value in db.snapshot().items():
        kind, _space, label = key.replace(db.name, "THIS_DB").partition(" ")
        if kind == "role":
            value = _COMMENT.sub("", value.partition("|")[2])
        elif kind == "default":
            owner, _bar, rest = label.partition("|")
            schema, _bar, letter = rest.rpartition("|")
            label = f"{owner}|{schemas.get(schema, '')}|{letter}"
        elif kind == "setting":
            continue
        objects[f"{kind} {label}"] = value
    for role, settings in db.query(
        "SELECT pg_get_userbyid(setrole), (SELECT array_agg(x ORDER BY x) FROM unnest(setconfig) x)::text"
        " FROM pg_db_role_setting WHERE setdatabase = 0"
    ):
        objects[f"setting {role}"] = settings
    return objects


def find_changes(before: dict[str, str], after: dict[str, str]) -> dict[str, str | None]:
    """Return the entries that changed, with None for those that were removed."""
    return {key: after.get(key) for key in sorted({*before, *after}) if before.get(key) != after.get(key)}


def adapt_to_version(expected: dict[str, str | None], version: int) -> dict[str, str | None]:
    """Adapt the catalog to this version. MAINTAIN was added in PostgreSQL 17."""
    if version >= 17:
        return expected
    return {key: value and value.replace("arwdDxtm", "arwdDxt") for key, value in expected.items()}


# Recording


def _apply(program: str, db: Any, path: Path, case: dict[str, Any]) -> None:
    address = db.cluster.address(db.name)
    url = f"postgres://postgres@localhost:{address['port']}/{db.name}?host={quote(address['host'], safe='')}"
    command = [program, "apply", "--file", str(path)]
    command += ["--mode", case.get("mode", "authoritative"), "--allow-schema-owner-transfers"]
    subprocess.run(command, check=True, env={**os.environ, "DATABASE_URL": url})


def main() -> None:
    program = sys.argv[1]
    whole = read_recorded()
    version = subprocess.run([program, "--version"], check=True, capture_output=True, text=True).stdout.split()[-1]
    whole["version"] = version
    cluster = Cluster(servers.start(18))
    for case in whole["cases"]:
        runner = Runner()
        db = Database(cluster, runner)
        try:
            db.sql(whole["prepared"], case.get("drift", "").replace("THIS_DB", db.name))
            before = read_catalog(db)
            with tempfile.TemporaryDirectory() as directory:
                path = write_files(case, db.name, Path(directory))
                _apply(program, db, path, case)
                if "ours" not in case:
                    options = {"manifest": [str(path)], "reconciliation_mode": case.get("mode", "authoritative")}
                    after = db.reconcile(check=True, manifest_format="pgroles", ignore_roles="*", **options)
                    assert after.get("sql") == [], f"{case['name']}: {after}"
            case["catalog"] = find_changes(before, read_catalog(db))
        finally:
            db.close()
            runner.close()
    if whole != read_recorded():
        head = FILE.read_text(encoding="utf-8").partition("---\n")[0]
        FILE.write_text(f"{head}---\n{_text(whole)}", encoding="utf-8")
        sys.exit(f"pgroles {version} does something else than before: see the changes in {FILE.name}")


class _Dumper(yaml.SafeDumper):
    def increase_indent(self, flow: bool = False, indentless: bool = False) -> None:
        super().increase_indent(flow, False)


def _string(dumper: yaml.SafeDumper, text: str) -> yaml.ScalarNode:
    if "\n" in text:
        return dumper.represent_scalar("tag:yaml.org,2002:str", textwrap.dedent(text), style="|")
    return dumper.represent_scalar("tag:yaml.org,2002:str", text)


_Dumper.add_representer(str, _string)


def _text(whole: dict[str, Any]) -> str:
    return yaml.dump(whole, Dumper=_Dumper, sort_keys=False, width=110, allow_unicode=True)


if __name__ == "__main__":
    main()
