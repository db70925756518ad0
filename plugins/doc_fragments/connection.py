# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# This fragment is private to the collection: its options may change in any release.

from __future__ import annotations


class ModuleDocFragment:
    """The connection options of all modules. ``_engine/tasks/specs/shared.py`` has their argument spec."""

    DOCUMENTATION = r"""
options:
  login_host:
    description:
      - The host name or IP address of the server. A value that begins with a slash is the directory of a
        Unix-domain socket. With a comma-separated list, the task connects to the primary.
      - Defaults to E(PGHOST) if that is set, and otherwise to libpq's default socket directory.
    type: str
  login_port:
    description:
      - The port that the server listens on. Defaults to E(PGPORT) if that is set, and otherwise to 5432.
    type: int
  login_user:
    description:
      - The role to connect as.
      - Defaults to E(PGUSER) if that is set, and otherwise to V(postgres), as in C(community.postgresql). With a
        connection service, libpq chooses the default.
    type: str
  login_password:
    description:
      - The password of O(login_user).
      - Defaults to E(PGPASSWORD) if that is set, and otherwise to the matching entry in the password file.
    type: str
  login_db:
    description:
      - The database to connect to and operate on.
      - Required unless the database is set by C(dbname) in O(connect_params), by E(PGDATABASE) or by a connection
        service, or the module has a C(databases) option and the task uses it.
    type: str
  login_unix_socket:
    description:
      - The directory of the server's Unix-domain socket. It is used only if O(login_host) is omitted or V(localhost).
    type: str
  ssl_mode:
    description:
      - Whether to encrypt the connection with SSL, and how to verify the server's certificate. See
        U(https://www.postgresql.org/docs/current/libpq-ssl.html) for the modes.
      - Use V(verify-full) to protect against man-in-the-middle attacks.
      - Defaults to E(PGSSLMODE) if that is set, and otherwise to V(prefer).
    type: str
    choices:
      - allow
      - disable
      - prefer
      - require
      - verify-ca
      - verify-full
  ca_cert:
    description:
      - The file that contains the trusted certificate authority (CA) certificates, on the host where the module runs.
    type: path
    aliases:
      - ssl_rootcert
  ssl_cert:
    description:
      - The file that contains the client certificate, on the host where the module runs.
    type: path
  ssl_key:
    description:
      - The file that contains the private key for O(ssl_cert), on the host where the module runs.
    type: path
  connect_params:
    description:
      - Additional libpq connection parameters, such as C(connect_timeout). They take precedence over the other
        connection options. C(client_encoding) has no effect, because the module selects the encoding.
      - The C(password), C(passfile) and C(sslpassword) parameters are rejected, because Ansible would log them. Use
        O(login_password) instead.
    type: dict
  session_role:
    description:
      - The role to switch to with C(SET ROLE) after connecting. O(login_user) must be a member of this role.
      - The task then switches only to roles that this role could become, even if O(login_user) is a superuser.
    type: str
requirements:
  - Python 3.9 or later on the host where the module runs
  - psycopg 3.1.7 or later on the host where the module runs
  - PostgreSQL 15 to 19
notes:
  - As in psql, the connection options take precedence over a connection service, which takes precedence over libpq's
    environment variables and the defaults above. Name the service with C(service) in O(connect_params), or with
    E(PGSERVICE). An empty variable is treated as omitted.
  - Null or an empty string is an error for an option that selects the server, the role or the certificate authority.
    O(login_host) and O(login_unix_socket) may be empty unless a variable or a service would then select the server.
  - With a local connection, the module runs in a subprocess on the controller if possible. Otherwise, it runs on the
    managed host like any other module.
  - Semantic versioning covers the options, the manifest keys, the error codes and the return values that are marked
    B(Stable). The other return values, most codes of warnings and notes, and all printed text are informational, and
    can change in any release. The file formats of other tools follow those tools.
"""
