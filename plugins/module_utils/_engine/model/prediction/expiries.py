# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Predict the expiries that the state store will hold after a plan."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime

from ..records import Expiry, Subject, find_earliest_expiries
from ..state_changes import SetExpiry


def predict_expiries(recorded: Iterable[Expiry], changes: Iterable[SetExpiry]) -> dict[Subject, datetime]:
    """Return each subject's expiry after the changes. It differs from the declared one if a mode skips a change."""
    expiries = find_earliest_expiries(recorded)
    for change in changes:
        if change.until is None:
            expiries.pop(change.subject, None)
        else:
            expiries[change.subject] = change.until
    return expiries
