# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Databases that other projects designed, each with a workload, a short manifest and a routine maintenance job."""

from __future__ import annotations

import subprocess
import sys
import time
import uuid
from abc import ABC, abstractmethod
from pathlib import Path

import companions

from tests.support.debian_server import DebianDatabase
from tests.support.downloads import fetch_or_skip
from tests.support.servers import Server


class Application(ABC):
    """A database and its clients.

    Attributes:
        manifest: The manifest that a DBA might write for it. It does not declare the login `intern`.
        intern_query: A query that `intern` can run until the manifest is applied.
        owners: The roles that own its objects, apart from the superuser.
    """

    manifest: str
    intern_query: str
    owners: tuple[str, ...] = ()

    @abstractmethod
    def install(self, db: DebianDatabase) -> None:
        """Create the objects, roles and privileges without using the collection."""

    @abstractmethod
    def run_workload(self, db: DebianDatabase) -> None:
        """Use the database as its unprivileged logins, and raise an error if they cannot."""

    @abstractmethod
    def maintain(self, db: DebianDatabase) -> None:
        """Run a maintenance job or a migration, and check that it changed the database's structure."""


class Partman(Application):
    """An event log that pg_partman partitions, with retention and with privileges copied to each partition."""

    owners = ("events_owner",)
    intern_query = "SELECT FROM events.log"
    manifest = """
        schemas: [{name: events, owner: events_owner}]
        roles:
          - {name: events_owner, login: true}
          - {name: collector, login: true}
          - {name: analyst, login: true}
        grants:
          - {role: collector, privileges: [SELECT, INSERT], object: {type: table, schema: events, name: log}}
          - {role: analyst, privileges: SELECT, object: {type: table, schema: events, name: log}}
    """

    def install(self, db: DebianDatabase) -> None:
        db.sql("""
            CREATE ROLE events_owner LOGIN; CREATE ROLE collector LOGIN; CREATE ROLE analyst LOGIN; CREATE ROLE intern LOGIN;
            CREATE SCHEMA partman; CREATE EXTENSION pg_partman SCHEMA partman;
            GRANT ALL ON SCHEMA partman TO events_owner; GRANT ALL ON ALL TABLES IN SCHEMA partman TO events_owner;
            CREATE SCHEMA events AUTHORIZATION events_owner
        """)
        db.run_as(
            "events_owner",
            "CREATE TABLE events.log (id bigint NOT NULL, body text) PARTITION BY RANGE (id)",
            "GRANT USAGE ON SCHEMA events TO collector, analyst, intern",
            "GRANT SELECT, INSERT ON events.log TO collector; GRANT SELECT ON events.log TO analyst, intern",
            "SELECT partman.create_parent('events.log', 'id', 'native', '10')",
            "UPDATE partman.part_config SET inherit_privileges = true, retention = '20', retention_keep_table = false",
            "SELECT partman.reapply_privileges('events.log')",
        )

    def run_workload(self, db: DebianDatabase) -> None:
        db.run_as("collector", "INSERT INTO events.log SELECT coalesce(max(id), 0) + 1, 'login' FROM events.log")
        db.run_as("analyst", "SELECT count(*) FROM events.log")

    def maintain(self, db: DebianDatabase) -> None:
        before = self._list_partitions(db)
        db.run_as("collector", "INSERT INTO events.log SELECT coalesce(max(id), 0) + 35, 'burst' FROM events.log")
        db.run_as("events_owner", "SELECT partman.run_maintenance()")
        after = self._list_partitions(db)
        assert after - before, "no partition was created"
        assert before - after, "no partition was dropped"

    @staticmethod
    def _list_partitions(db: DebianDatabase) -> set[str]:
        return {name for (name,) in db.query("SELECT relid::text FROM pg_partition_tree('events.log')")}


class Cron(Application):
    """A queue that a pg_cron job empties. The extension starts at an old version, whose update is the maintenance."""

    intern_query = "SELECT FROM queue.message"
    manifest = """
        schemas: [{name: "*"}]
        roles:
          - {name: janitor, login: true}
        grants:
          - {role: janitor, privileges: [SELECT, DELETE], object: {type: table, schema: queue, name: message}}
    """

    def install(self, db: DebianDatabase) -> None:
        db.sql("""
            CREATE ROLE janitor LOGIN; CREATE ROLE intern LOGIN;
            CREATE EXTENSION pg_cron VERSION '1.3'; GRANT USAGE ON SCHEMA cron TO janitor;
            CREATE SCHEMA queue; CREATE TABLE queue.message (id int);
            GRANT USAGE ON SCHEMA queue TO janitor, intern; GRANT SELECT, DELETE ON queue.message TO janitor, intern
        """)

    def run_workload(self, db: DebianDatabase) -> None:
        db.sql("INSERT INTO queue.message VALUES (1)")
        # The job has no name, because passing one crashes the server until the extension is updated.
        db.run_as("janitor", "SELECT cron.schedule('* * * * *', 'DELETE FROM queue.message WHERE id > 0')")
        # This version of pg_cron starts jobs only on the minute.
        deadline = time.monotonic() + 150
        while db.value("SELECT count(*) FROM queue.message"):
            assert time.monotonic() < deadline, db.query("SELECT status, return_message FROM cron.job_run_details")
            time.sleep(0.5)
        db.run_as("janitor", "SELECT cron.unschedule(jobid) FROM cron.job")

    def maintain(self, db: DebianDatabase) -> None:
        db.sql("ALTER EXTENSION pg_cron UPDATE")
        assert db.value("SELECT extversion FROM pg_extension WHERE extname = 'pg_cron'") != "1.3"


class PostGis(Application):
    """A map next to PostGIS in the schema `public`. The extension has hundreds of functions there, and a schema of its own."""

    intern_query = "SELECT FROM public.place"
    manifest = """
        schemas: [{name: "*"}]
        roles:
          - {name: mapper, login: true}
        grants:
          - {role: mapper, privileges: [SELECT, INSERT], object: {type: table, schema: public, name: "*"}}
    """

    def install(self, db: DebianDatabase) -> None:
        db.sql("""
            CREATE ROLE mapper LOGIN; CREATE ROLE intern LOGIN;
            CREATE EXTENSION postgis; CREATE EXTENSION postgis_topology;
            CREATE TABLE public.place (id serial PRIMARY KEY, location geometry(Point, 4326));
            GRANT SELECT, INSERT ON public.place TO mapper, intern; GRANT USAGE ON public.place_id_seq TO mapper;
            GRANT INSERT ON public.spatial_ref_sys TO mapper
        """)

    def run_workload(self, db: DebianDatabase) -> None:
        db.run_as(
            "mapper",
            "INSERT INTO place (location) VALUES (ST_SetSRID(ST_Point(13.4, 52.5), 4326))",
            "SELECT ST_AsText(ST_Transform(location, 3857)) FROM place",
            "SELECT f_table_name FROM geometry_columns",
            "SELECT name FROM topology.topology",
            "INSERT INTO spatial_ref_sys (srid) SELECT max(srid) + 1 FROM spatial_ref_sys",
        )

    def maintain(self, db: DebianDatabase) -> None:
        # PostGIS ships an update to the version "<current>next", which reruns the script of a real update.
        target = db.value("SELECT extversion || 'next' FROM pg_extension WHERE extname = 'postgis'")
        db.sql(f"ALTER EXTENSION postgis UPDATE TO '{target}'", "CREATE EXTENSION postgis_raster SCHEMA public")
        assert db.value("SELECT to_regclass('public.raster_columns') IS NOT NULL")


class LedgerSmb(Application):
    """An accounting system with more than a hundred groups, column privileges and table inheritance."""

    intern_query = "SELECT FROM public.entity_note"
    manifest = """
        schemas: [{name: public}]
        ignore_roles: "lsmb_*"
        roles:
          - {name: auditor, login: true}
        grants:
          - {role: auditor, privileges: SELECT, object: {type: table, schema: public, name: [acc_trans, note]}}
          - role: PUBLIC
            privileges: SELECT
            object:
              type: table
              schema: public
              name: [bu_class_to_module, business_unit, business_unit_class, employees, location_class_to_entity_class, periods]
    """

    def install(self, db: DebianDatabase) -> None:
        scripts = fetch_or_skip(companions.fetch_ledgersmb)
        db.load(scripts / "Pg-database.sql")
        for name in self._read_load_order(scripts / "changes"):
            # An exclamation mark means that the change is allowed to fail.
            if name.startswith("!"):
                db.load(scripts / "changes" / name[1:], "-v", "ON_ERROR_STOP=0")
            else:
                db.load(scripts / "changes" / name, "--single-transaction")
        self._load_modules(db)
        db.sql("""
            CREATE ROLE clerk LOGIN IN ROLE lsmb_app__base_user, lsmb_app__contact_all_rights;
            CREATE ROLE intern LOGIN; GRANT SELECT ON note, entity_note TO intern
        """)

    def run_workload(self, db: DebianDatabase) -> None:
        code = uuid.uuid4().hex
        db.run_as(
            "clerk",
            f"SELECT company__save('{code}', 2, 'Company {code}', NULL, NULL, NULL, 1, NULL, NULL)",
            f"SELECT entity__save_notes(id, 'Called', 'Sales') FROM entity WHERE control_code = '{code}'",
            f"SELECT entity__list_notes(id) FROM entity WHERE control_code = '{code}'",
        )

    def maintain(self, db: DebianDatabase) -> None:
        # An upgrade of LedgerSMB recreates its functions and types, and repeats its grants.
        newest_function = "SELECT max(oid) FROM pg_proc"
        before = db.value(newest_function)
        self._load_modules(db)
        assert db.value(newest_function) > before

    def _load_modules(self, db: DebianDatabase) -> None:
        scripts = fetch_or_skip(companions.fetch_ledgersmb)
        for name in self._read_load_order(scripts / "modules"):
            db.load(scripts / "modules" / name, cwd=scripts.parent)
        # The last session drops its temporary table only after psql has exited.
        while db.query("SELECT FROM pg_stat_activity WHERE application_name = 'psql'"):
            time.sleep(0.05)

    @staticmethod
    def _read_load_order(directory: Path) -> list[str]:
        lines = (directory / "LOADORDER").read_text(encoding="utf-8").splitlines()
        return [line.strip() for line in lines if line.strip() and not line.startswith("#")]


_DJANGO_PROJECT = """
import sys
import uuid

import django
from django.conf import settings
from django.core.management import call_command

action, host, port, database, login, *extra_apps = sys.argv[1:]
apps = ["auth", "contenttypes", "sessions", *extra_apps]
settings.configure(
    SECRET_KEY="test",
    INSTALLED_APPS=[f"django.contrib.{app}" for app in apps],
    DATABASES={
        "default": {"ENGINE": "django.db.backends.postgresql", "HOST": host, "PORT": port, "NAME": database, "USER": login}
    },
)
django.setup()

if action == "migrate":
    call_command("migrate", verbosity=0)
else:
    from django.contrib.auth.models import Group, User
    from django.contrib.sessions.backends.db import SessionStore

    user = User.objects.create(username=uuid.uuid4().hex)
    user.groups.add(Group.objects.get_or_create(name="staff")[0])
    user.get_all_permissions()
    SessionStore().create()
    user.delete()
    if "flatpages" in extra_apps:
        from django.contrib.flatpages.models import FlatPage

        FlatPage.objects.create(url="/about/", title="About")
"""


def run_django(server: Server, database: str, login: str, action: str, *extra_apps: str) -> None:
    """Run the migrations of a Django project or, if ``action`` is not ``migrate``, the queries of its site."""
    address = (server.socket_directory, str(server.port), database, login)
    command = (sys.executable, "-c", _DJANGO_PROJECT, action, *address, *extra_apps)
    process = subprocess.run(command, check=False, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    assert process.returncode == 0, process.stderr


class Django(Application):
    """A Django project with one login for migrations and another for the site."""

    owners = ("migrator",)
    intern_query = "SELECT FROM public.auth_user"
    manifest = """
        schemas: [{name: public}]
        roles:
          - {name: migrator, login: true}
          - {name: web, login: true}
        grants:
          - {role: migrator, privileges: [USAGE, CREATE], object: {type: schema, name: public}}
          - {role: web, privileges: [SELECT, INSERT, UPDATE, DELETE], object: {type: table, schema: public, name: "*"}}
    """

    def install(self, db: DebianDatabase) -> None:
        db.sql("""
            CREATE ROLE migrator LOGIN; CREATE ROLE web LOGIN; CREATE ROLE intern LOGIN;
            GRANT CREATE ON SCHEMA public TO migrator;
            ALTER DEFAULT PRIVILEGES FOR ROLE migrator IN SCHEMA public GRANT ALL ON TABLES TO web
        """)
        run_django(db.server, db.name, "migrator", "migrate")
        db.sql("GRANT SELECT ON auth_user TO intern")

    def run_workload(self, db: DebianDatabase) -> None:
        if db.value("SELECT to_regclass('django_flatpage') IS NOT NULL"):
            run_django(db.server, db.name, "web", "serve", "sites", "flatpages")
        else:
            run_django(db.server, db.name, "web", "serve")

    def maintain(self, db: DebianDatabase) -> None:
        run_django(db.server, db.name, "migrator", "migrate", "sites", "flatpages")
        assert db.value("SELECT to_regclass('django_flatpage') IS NOT NULL")
