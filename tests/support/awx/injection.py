# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Convert a credential into a job's environment variables and files, as AWX does."""

from __future__ import annotations

import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import jinja2.sandbox


def stored(inputs: Mapping[str, Any], fields: list[dict[str, Any]]) -> dict[str, Any]:
    """Return the inputs as AWX saves them. An empty choice becomes the first one, and defaults are not applied."""
    choices = {field["id"]: field["choices"] for field in fields if "choices" in field}
    return {name: choices[name][0] if value == "" and name in choices else value for name, value in inputs.items()}


def inject(kind: Mapping[str, Any], inputs: Mapping[str, Any], directory: Path) -> dict[str, str]:
    """Return the job's environment variables for these inputs, and write the credential's files.

    An omitted input renders as an empty string, or as false if it is a boolean.
    """
    fields = kind["inputs"]["fields"]
    namespace: dict[str, Any] = {field["id"]: False for field in fields if field.get("type") == "boolean"}
    namespace.update(stored(inputs, fields))
    environment = jinja2.sandbox.ImmutableSandboxedEnvironment()
    paths = {}
    for name, template in kind["injectors"].get("file", {}).items():
        with tempfile.NamedTemporaryFile("w", dir=directory, prefix="tmp", delete=False, encoding="utf-8") as file:
            file.write(environment.from_string(template).render(namespace))
        paths[name.partition(".")[2]] = file.name
    namespace["tower"] = {"filename": paths.get("", paths)}
    rendered = {
        name: environment.from_string(template).render(namespace)
        for name, template in kind["injectors"].get("env", {}).items()
    }
    return through_env_list(rendered)


def through_env_list(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables as a container reads them from NAME=value lines, where a newline ends a value."""
    lines = "\n".join(f"{name}={value}" for name, value in environment.items()).split("\n")
    pairs = (line.partition("=") for line in lines if "=" in line)
    return {name: value for name, _equals, value in pairs}
