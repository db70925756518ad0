# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read passwords and the fingerprint key with real lookup plugins, and rotate both.

``lookups.yml`` has a role for each plugin. After a password changes, only the new one works. After the key changes,
every password is sent once. In both cases, the next run changes nothing.
"""

from __future__ import annotations

import json
import logging
import os
import secrets
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path

import boto3
from moto.server import ThreadedMotoServer
from playbooks import Sandbox, make_secret, open_sandbox, say

HERE = Path(__file__).resolve().parent

#: Stores a password and a key for a plugin.
Put = Callable[[str, str], None]


def put_into_environment(sandbox: Sandbox) -> Put:
    def put(password: str, key: str) -> None:
        sandbox.environment.update(APP_PASSWORD=password, APP_KEY=key)

    return put


def put_into_files(sandbox: Sandbox) -> Put:
    def put(password: str, key: str) -> None:
        # The lookup strips the last line break.
        sandbox.write("file/password", password + "\n")
        sandbox.write("file/key", key + "\n")

    return put


def put_into_vault(sandbox: Sandbox) -> Put:
    sandbox.environment["ANSIBLE_VAULT_PASSWORD_FILE"] = str(sandbox.write("vault-password", secrets.token_urlsafe(20)))

    def put(password: str, key: str) -> None:
        names = ("--name", "vaulted_password", "--name", "vaulted_key")
        sandbox.write("vaulted.yml", sandbox.run("ansible-vault", "encrypt_string", *names, password, key).stdout)

    return put


@contextmanager
def put_into_aws(sandbox: Sandbox) -> Iterator[Put]:
    logging.getLogger("werkzeug").setLevel(logging.WARNING)
    server = ThreadedMotoServer(ip_address="127.0.0.1", port=0, verbose=False)
    server.start()
    try:
        _host, port = server.get_host_and_port()
        variables = {
            "AWS_ACCESS_KEY_ID": secrets.token_hex(10),
            "AWS_SECRET_ACCESS_KEY": secrets.token_hex(20),
            "AWS_REGION": "eu-central-1",
            "AWS_DEFAULT_REGION": "eu-central-1",
            "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port}",
            # Ignore profiles, proxies and instance metadata of this machine.
            "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_CONFIG_FILE": str(sandbox.directory / "no-aws-config"),
            "AWS_SHARED_CREDENTIALS_FILE": str(sandbox.directory / "no-aws-credentials"),
            "NO_PROXY": "127.0.0.1",
            "no_proxy": "127.0.0.1",
        }
        for name in [name for name in os.environ if name.startswith("AWS_")]:
            del os.environ[name]
            sandbox.environment.pop(name, None)
        os.environ.update(variables)
        sandbox.environment.update(variables)
        client = boto3.client("secretsmanager")
        for name in ("shop/app", "shop/key", "shop/binary-app", "shop/binary-key"):
            client.create_secret(Name=name)

        def put(password: str, key: str) -> None:
            client.put_secret_value(SecretId="shop/app", SecretString=json.dumps({"password": password}))
            client.put_secret_value(SecretId="shop/key", SecretString=key)
            client.put_secret_value(SecretId="shop/binary-app", SecretBinary=password.encode())
            client.put_secret_value(SecretId="shop/binary-key", SecretBinary=key.encode())

        yield put
    finally:
        server.stop()


@contextmanager
def put_into_pass(sandbox: Sandbox) -> Iterator[Put]:
    sandbox.path("gnupg").mkdir(mode=0o700)
    sandbox.environment.update(
        GNUPGHOME=str(sandbox.directory / "gnupg"),
        PASSWORD_STORE_DIR=str(sandbox.directory / "store"),
        PATH=sandbox.environment["PATH"] + os.pathsep + sandbox.config["setup_playbooks_pass"],
    )
    try:
        sandbox.run(
            "gpg", "--batch", "--passphrase", "", "--quick-generate-key", "nobody@example.com", "future-default"
        )
        sandbox.run("pass", "init", "nobody@example.com")

        def put(password: str, key: str) -> None:
            for name, secret in (("shop/app", password), ("shop/key", key)):
                sandbox.run("pass", "insert", "--multiline", "--force", name, text=secret + "\n")

        yield put
    finally:
        sandbox.run("gpgconf", "--kill", "gpg-agent", check=False)


def main() -> None:
    with ExitStack() as stack:
        sandbox = stack.enter_context(open_sandbox())
        # Recommended by the guide. The other target runs without it.
        sandbox.environment["ANSIBLE_PIPELINING"] = "true"
        stores: dict[str, Put] = {
            "env": put_into_environment(sandbox),
            "file": put_into_files(sandbox),
            "vault": put_into_vault(sandbox),
            "aws": stack.enter_context(put_into_aws(sandbox)),
        }
        if sandbox.config.get("setup_playbooks_pass"):
            stores["pass"] = stack.enter_context(put_into_pass(sandbox))
        else:
            say("The program pass is missing, so community.general.passwordstore is not tested.")
        rotate_secrets(sandbox, stores)


def rotate_secrets(sandbox: Sandbox, stores: Mapping[str, Put]) -> None:
    passwords = {name: make_secret(f"password-{name}") for name in stores}
    keys = {name: make_secret(f"key-{name}") for name in stores}
    put_secrets(stores, passwords, keys)
    run_and_check(sandbox, passwords, keys, changed=True)

    old, passwords = passwords, {name: make_secret(f"other-{name}") for name in stores}
    put_secrets(stores, passwords, keys)
    run_and_check(sandbox, passwords, keys, changed=True)
    for role, password in old.items():
        assert not sandbox.can_log_in(role, password), f"{role} can still log in with the old password"
    run_and_check(sandbox, passwords, keys, changed=False)

    keys = {name: make_secret(f"other-key-{name}") for name in stores}
    put_secrets(stores, passwords, keys)
    run_and_check(sandbox, passwords, keys, changed=True)
    run_and_check(sandbox, passwords, keys, changed=False)


def put_secrets(stores: Mapping[str, Put], passwords: Mapping[str, str], keys: Mapping[str, str]) -> None:
    for name, store in stores.items():
        store(passwords[name], keys[name])


def run_and_check(sandbox: Sandbox, passwords: dict[str, str], keys: Mapping[str, str], changed: bool) -> None:
    """Run the playbook, and check that all tasks or none send their password, and that all roles can log in."""
    run = sandbox.play(HERE / "lookups.yml", "-e", json.dumps({"with_pass": "pass" in passwords}))
    known = {**passwords, "vault_too": passwords["vault"], "aws_binary": passwords["aws"]}
    sandbox.check_secrets(run, [*known.values(), *keys.values()])
    for role, password in known.items():
        result = run.results[role]
        assert result["changed"] is changed, (role, result["sql"])
        assert result["counts"]["passwords"] == {"set": int(changed)}, (role, result["counts"])
        statements = [statement for statement in result["sql"] if "PASSWORD" in statement]
        assert len(statements) == int(changed) and (changed or not result["sql"]), (role, result["sql"])
        assert sandbox.can_log_in(role, password), f"{role} cannot log in"
        assert not sandbox.can_log_in(role, password + "x"), f"{role} can log in with a wrong password"


if __name__ == "__main__":
    main()
