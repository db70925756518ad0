# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Convert the exceptions of a task or a visit to ``Failure``."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from ..common.failure import Failure, as_failure, internal_failure
from ..common.findings import Finding, ManifestInvalid
from .signals import Interrupted


@contextmanager
def errors_as_failures() -> Iterator[None]:
    """Convert every exception that the block raises to ``Failure``.

    A bug becomes ``internal_error`` with only its type and location, because a traceback could contain a secret.
    """
    try:
        yield
    except Failure:
        raise
    except Interrupted as interrupted:
        raise interrupted.failure from None
    except ManifestInvalid as invalid:
        raise as_failure(invalid.problems, code=invalid.code, note=invalid.note) from None
    except RecursionError:
        raise as_failure([Finding(message="the task's options are nested too deeply")]) from None
    except Exception as bug:
        raise internal_failure(bug, "") from None
