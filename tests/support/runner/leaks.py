# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Search a job's output and files for secrets."""

from __future__ import annotations

import base64
import json
import re
import secrets
from collections.abc import Iterable, Mapping
from typing import NamedTuple
from urllib.parse import quote

#: Characters that masking, quoting and escaping can get wrong.
AWKWARD = "'\"\\ é$1{}"


class Secrets(NamedTuple):
    """Strings that must not appear anywhere."""

    login: str
    key: str
    vault: str
    web: str
    app: str


def make_secret(name: str) -> str:
    """Return a secret that cannot occur by chance."""
    return f"{name}-{secrets.token_urlsafe(12)}{AWKWARD}{secrets.token_hex(4)}"


def list_forms(secret: str) -> set[str]:
    """Return every encoding in which programs might print the secret, and its sensitive substrings."""
    texts = {secret}
    texts.update(part for part in secret.splitlines() if len(part) > 8)
    if secret.startswith("SCRAM-SHA-256$"):
        texts.update(part for part in re.split("[$:]", secret) if len(part) > 20)
    for _escaped_twice in range(2):
        texts |= {json.dumps(text)[1:-1] for text in texts} | {
            json.dumps(text, ensure_ascii=False)[1:-1] for text in texts
        }
        texts |= {repr(text)[1:-1] for text in texts} | {text.replace("'", "''") for text in texts}
    texts |= {quote(secret), base64.b64encode(secret.encode()).decode()}
    return texts


def find_leaks(secret_values: Iterable[str], seen: Mapping[str, str]) -> list[str]:
    """Return each occurrence of a secret with the text around it."""
    matches = []
    for secret in secret_values:
        for source, text in seen.items():
            for form in list_forms(secret):
                position = text.find(form)
                if position >= 0:
                    matches.append(
                        f"{source} shows {secret!r}: {text[max(0, position - 200) : position + len(form) + 100]}"
                    )
                    break
    return matches
