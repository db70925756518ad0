# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Start an SSH server on loopback that presents this machine as a Debian database host.

The server runs in a private mount namespace, so the machine's accounts and files stay as they are. Its sessions see:

- the account ``deploy``, which logs in with a key, has a private home directory, and can use sudo;
- the account ``postgres``, which is another name for the user that runs the test's PostgreSQL server;
- that server's socket at the default location;
- a Python whose only library is Debian's psycopg;
- empty temporary directories, and therefore none of the test's files.
"""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.support import servers

_DEPLOY_ID = 61234

_SSHD_CONFIGURATION = """
ListenAddress 127.0.0.1:{port}
HostKey /etc/host_key
AuthorizedKeysFile /etc/client_key.pub
AuthenticationMethods publickey
AllowUsers deploy
StrictModes no
PidFile none
Subsystem sftp internal-sftp
"""

_CLIENT_CONFIGURATION = """
HostName 127.0.0.1
Port {port}
User deploy
IdentityFile {directory}/etc/client_key
IdentitiesOnly yes
UserKnownHostsFile {directory}/known_hosts
BatchMode yes
"""

_PASSWD = """\
root:*:0:0::/root:/bin/sh
sshd:*:61233:61233::/run/sshd:/usr/sbin/nologin
deploy:*:{deploy}:{deploy}::/home/deploy:/bin/sh
postgres:*:{uid}:{gid}::/home/postgres:/bin/sh
"""

#: The arguments are the directory with ``etc``, the unpacked packages, and the PostgreSQL server's socket.
_MOUNTS = """
mount -t tmpfs -o mode=755 none /run
mkdir -p /run/sshd /run/postgresql /run/usr/bin
touch /run/postgresql/.s.PGSQL.5432
mount --bind "$3" /run/postgresql/.s.PGSQL.5432
install -m 4755 "$2/usr/bin/sudo" /run/usr/bin/
mount -t overlay -o "lowerdir=/run/usr:$2/usr:/usr" none /usr
mount --bind "$2/usr/lib/python3/dist-packages" /usr/lib/python3/dist-packages
mount -t overlay -o "lowerdir=$1/etc:/etc" none /etc
for directory in /usr/local /home /var/tmp /tmp; do mount -t tmpfs none $directory; done
install -d -m 700 -o deploy /home/deploy
install -d -m 755 -o postgres /home/postgres
exec /usr/sbin/sshd -D -e -f /etc/sshd_config
"""


@dataclass(frozen=True)
class Host:
    """A running SSH server. With the ssh configuration file ``client_configuration``, every host name leads to it."""

    client_configuration: Path

    def run(self, command: str) -> str:
        """Run a shell command as ``deploy``, and return its output."""
        words = ["ssh", "-F", str(self.client_configuration), "host", command]
        return subprocess.run(words, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True).stdout


def explain_unavailable() -> str | None:
    """Return why this process cannot start the server, or None if it can."""
    if os.geteuid() != 0 or not shutil.which("unshare") or not shutil.which("setpriv"):
        return "sshd with its own accounts requires root and util-linux"
    probe = ["unshare", "--mount", "mount", "-t", "overlay", "-o", "lowerdir=/etc:/usr", "none", "/usr"]
    if subprocess.run(probe, check=False, capture_output=True).returncode != 0:
        return "sshd with its own accounts requires mount namespaces and overlayfs"
    return None


def _write_configuration(directory: Path, port: int, server: servers.Server) -> None:
    (directory / "etc" / "pam.d").mkdir(parents=True)
    for name in ("etc", "etc/pam.d"):
        (directory / name).chmod(0o755)
    for name in ("host_key", "client_key"):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", directory / "etc" / name], check=True)
    owner = server.directory.stat()
    files = {
        "etc/passwd": _PASSWD.format(deploy=_DEPLOY_ID, uid=owner.st_uid, gid=owner.st_gid),
        "etc/shadow": "",
        "etc/sudoers": "Defaults !fqdn, !syslog\ndeploy ALL=(ALL) NOPASSWD: ALL\n",
        "etc/pam.d/sudo": "".join(f"{step} required pam_permit.so\n" for step in ("auth", "account", "session")),
        "etc/sshd_config": _SSHD_CONFIGURATION.format(port=port),
        "known_hosts": f"[127.0.0.1]:{port} {(directory / 'etc/host_key.pub').read_text(encoding='utf-8')}",
        "ssh_config": _CLIENT_CONFIGURATION.format(port=port, directory=directory),
    }
    for name, text in files.items():
        (directory / name).write_text(text, encoding="utf-8")
    for name in (*files, "etc/client_key.pub"):
        (directory / name).chmod(0o444)


def _wait_for_port(port: int, process: subprocess.Popen[bytes], log: Path) -> None:
    deadline = time.monotonic() + 20
    while process.poll() is None and time.monotonic() < deadline:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                return
        time.sleep(0.02)
    raise servers.ServerError(f"sshd does not start: {log.read_text(encoding='utf-8')}")


@contextmanager
def start(program: Path, server: servers.Server) -> Iterator[Host]:
    """Start the sshd that ``companions.fetch_sshd`` returned, as the host of a PostgreSQL server."""
    with tempfile.TemporaryDirectory(prefix=f"pgar-{os.getpid()}-ssh-") as scratch:
        directory = Path(scratch)
        port = servers.find_free_port()
        _write_configuration(directory, port, server)
        arguments = (directory, program.resolve().parents[2], server.directory / f".s.PGSQL.{server.port}")
        command = ["setpriv", "--pdeathsig", "TERM", "unshare", "--mount", "sh", "-ec", _MOUNTS, "sh"]
        with (directory / "log").open("wb") as log:
            process = subprocess.Popen(
                [*command, *map(str, arguments)], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd="/", umask=0o022
            )
        try:
            _wait_for_port(port, process, directory / "log")
            yield Host(directory / "ssh_config")
        finally:
            process.terminate()
            process.wait(20)
