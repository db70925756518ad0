# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Constants for keeping secrets out of the output."""

from __future__ import annotations

#: Replaces a secret in any output.
MASK = "********"

#: Keys of ``connect_params`` with secrets. They are refused there, and the message must not show them.
SECRET_PARAMETERS = ("password", "passfile", "sslpassword")
