# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find why a login failed, in cases where neither the server nor libpq's error can tell."""

from __future__ import annotations

import os
import stat
from collections.abc import Mapping
from typing import Any

from ..common.near_misses import has_invisible_end
from .connection_service import read_parameters, start_connecting


def explain_password(message: str, parameters: Mapping[str, Any], passfile: str) -> str | None:
    """Return a hint if the password or its file has a flaw that explains a failed login. It never has the password.

    Args:
        message: libpq's message.
        parameters: The libpq parameters of the connection.
        passfile: The password file that a service or PGPASSFILE names, or an empty string.
    """
    if "no password supplied" in message:
        return _explain_ignored_file(passfile or os.path.expanduser("~/.pgpass"))
    # Such a password can be correct, so it is tried before it is blamed.
    password = _read_password(parameters)
    source = "PGPASSWORD" if password == os.environ.get("PGPASSWORD") else "the service file"
    subject = f"The password in {'login_password' if 'password' in parameters else source}"
    if password.endswith(("\n", "\r")):
        return f"{subject} ends in a line break, such as echo or a Windows editor adds. Store the secret without it."
    if has_invisible_end(password):
        return f"{subject} begins or ends with whitespace or an invisible character. Store the secret without it."
    return None


def _read_password(parameters: Mapping[str, Any]) -> str:
    """Return the password from the parameters, the service or PGPASSWORD, without connecting."""
    # libpq rejects the port before it looks up a host, and silently skips a password file that cannot exist.
    pgconn = start_connecting({**parameters, "port": "none", "passfile": os.path.join(os.devnull, "none")})
    password = read_parameters(pgconn)["password"]
    pgconn.finish()
    return password


def _explain_ignored_file(path: str) -> str | None:
    """Return why libpq ignores a password file that exists (passwordFromFile in fe-connect.c)."""
    subject = f'The password file "{path}" is ignored, because'
    try:
        mode = os.stat(path).st_mode
    except PermissionError:
        return f"{subject} the user that runs the module cannot reach it. Correct the permissions of its directory."
    except OSError:
        return None
    if not stat.S_ISREG(mode):
        return f"{subject} it is not a plain file. Replace it with one, or set login_password."
    if mode & (stat.S_IRWXG | stat.S_IRWXO):
        return f"{subject} it has group or world access. Change its permissions to 0600."
    if not os.access(path, os.R_OK):
        return f"{subject} the user that runs the module cannot read it. Correct its owner and its permissions."
    return None
