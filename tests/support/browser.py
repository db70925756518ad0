# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Drive headless Chromium over a pipe with the DevTools protocol, using only the standard library."""

from __future__ import annotations

import base64
import contextlib
import fcntl
import json
import os
import select
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from types import TracebackType
from typing import Any

from layout import BUILD

#: Seconds to wait for a response.
PATIENCE = 60

FONTS = """<?xml version="1.0"?>
<!DOCTYPE fontconfig SYSTEM "fonts.dtd">
<fontconfig>
<alias><family>sans-serif</family><prefer><family>DejaVu Sans</family></prefer></alias>
<dir>{fonts}</dir><dir>/usr/share/fonts</dir><cachedir>{cache}</cachedir></fontconfig>
"""


def _move_descriptor(handle: int) -> int:
    """Duplicate a file descriptor so that it does not collide with those that the protocol uses."""
    moved = fcntl.fcntl(handle, fcntl.F_DUPFD_CLOEXEC, 10)
    os.close(handle)
    return moved


class Chromium:
    """A browser process. ``program`` may be in an unpacked package, alongside its libraries and fonts."""

    def __init__(self, program: Path) -> None:
        self._scratch = tempfile.TemporaryDirectory(prefix="browser-")
        home = Path(self._scratch.name)
        environment = {"HOME": str(home), "PATH": os.environ["PATH"]}
        if program.is_relative_to(BUILD):
            root = program.parents[3]
            fonts = home / "fonts.conf"
            fonts.write_text(FONTS.format(fonts=root / "usr/share/fonts", cache=home / "fonts"), encoding="utf-8")
            libraries = root / "usr" / "lib" / f"{os.uname().machine}-linux-gnu"
            environment["LD_LIBRARY_PATH"] = os.pathsep.join(map(str, (libraries, libraries / "pulseaudio")))
            environment["FONTCONFIG_FILE"] = str(fonts)
        theirs_in, ours_out = map(_move_descriptor, os.pipe())
        ours_in, theirs_out = map(_move_descriptor, os.pipe())
        # The protocol uses file descriptors 3 and 4, so have a shell redirect the pipes to them.
        command = [
            "bash", "-c", f'exec "$@" 3<&{theirs_in} 4>&{theirs_out}', "browser", str(program), "--headless",
            "--remote-debugging-pipe", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars=false",
            "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
            "--disable-quic", f"--user-data-dir={home / 'profile'}", "about:blank",
        ]  # fmt: skip
        self._log = (home / "log").open("wb")
        self._process = subprocess.Popen(
            command,
            env=environment,
            pass_fds=(theirs_in, theirs_out),
            stdin=subprocess.DEVNULL,
            stdout=self._log,
            stderr=self._log,
        )
        os.close(theirs_in)
        os.close(theirs_out)
        self._out, self._in = ours_out, ours_in
        self._rest = b""
        self._number = 0
        self.events: list[dict[str, Any]] = []

    def __enter__(self) -> Chromium:
        return self

    def __exit__(
        self, _kind: type[BaseException] | None, _error: BaseException | None, _at: TracebackType | None
    ) -> None:
        with contextlib.suppress(Exception):
            self.call("Browser.close")
        try:
            self._process.wait(10)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        os.close(self._out)
        os.close(self._in)
        self._log.close()
        # The browser may still be writing to the directory.
        shutil.rmtree(self._scratch.name, ignore_errors=True)
        self._scratch.cleanup()

    def call(self, method: str, session: str | None = None, **parameters: Any) -> dict[str, Any]:
        """Send a request and return the response."""
        self._number += 1
        message: dict[str, Any] = {"id": self._number, "method": method, "params": parameters}
        if session is not None:
            message["sessionId"] = session
        data = json.dumps(message).encode() + b"\0"
        while data:
            data = data[os.write(self._out, data) :]
        wanted = self._number
        for answer in self._read_messages(time.monotonic() + PATIENCE):
            if answer.get("id") == wanted:
                if "error" in answer:
                    raise RuntimeError(f"{method}: {answer['error']['message']}")
                result: dict[str, Any] = answer["result"]
                return result
            self.events.append(answer)
        raise RuntimeError(f"{method}: no answer: {Path(self._log.name).read_text(errors='replace')[-2000:]}")

    def wait(self, method: str, session: str) -> None:
        """Wait for an event."""

        def has_happened() -> bool:
            return any(event.get("method") == method and event.get("sessionId") == session for event in self.events)

        if not has_happened():
            for event in self._read_messages(time.monotonic() + PATIENCE):
                self.events.append(event)
                if has_happened():
                    return
            raise RuntimeError(f"{method} did not happen")

    def _read_messages(self, until: float) -> Iterator[dict[str, Any]]:
        while True:
            text, mark, rest = self._rest.partition(b"\0")
            if mark:
                self._rest = rest
                yield json.loads(text)
                continue
            ready, _w, _x = select.select([self._in], [], [], max(0.0, until - time.monotonic()))
            data = os.read(self._in, 1 << 20) if ready else b""
            if not data:
                return
            self._rest += data


class Tab:
    """A browser tab with a given width and color scheme, and with scripts enabled or disabled."""

    def __init__(
        self, browser: Chromium, path: Path, *, width: int = 1600, height: int = 900, dark: bool = False,
        scripts: bool = True, touch: bool = False, scrollbars: bool = True,
    ) -> None:  # fmt: skip
        self._browser = browser
        browser.events.clear()
        target = browser.call("Target.createTarget", url="about:blank")["targetId"]
        self._session = browser.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(f"{domain}.enable")
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=touch)
        scheme = "dark" if dark else "light"
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        if not scripts:
            self.call("Emulation.setScriptExecutionDisabled", value=True)
        self.call("Emulation.setScrollbarsHidden", hidden=not scrollbars)
        self.visit(path)

    def visit(self, path: Path) -> None:
        """Load a file and wait until it is ready, discarding events from the previous page."""
        self._browser.events.clear()
        self.call("Page.navigate", url=path.as_uri())
        self._browser.wait("Page.loadEventFired", self._session)

    def call(self, method: str, **parameters: Any) -> dict[str, Any]:
        return self._browser.call(method, self._session, **parameters)

    def evaluate(self, expression: str) -> Any:
        """Return the value of a JavaScript expression as JSON."""
        answer = self.call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in answer:
            raise RuntimeError(f"{expression}: {answer['exceptionDetails']}")
        return answer["result"].get("value")

    def press(self, key: str, code: int) -> None:
        for kind in ("rawKeyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key, code=key, windowsVirtualKeyCode=code)

    def type(self, text: str) -> None:
        self.call("Input.insertText", text=text)

    def read_console(self) -> list[str]:
        """Return the messages in the console."""
        self.evaluate("1")  # so that all pending events arrive
        messages = []
        for event in self._get_events():
            if event["method"] == "Log.entryAdded":
                messages.append(event["params"]["entry"]["text"])
            elif event["method"] == "Runtime.consoleAPICalled":
                messages.append(str(event["params"]["args"]))
            elif event["method"] == "Runtime.exceptionThrown":
                messages.append(str(event["params"]["exceptionDetails"]))
        return messages

    def list_requests(self) -> list[str]:
        """Return the URLs that the page requested, including its own."""
        self.evaluate("1")
        return [
            event["params"]["request"]["url"]
            for event in self._get_events()
            if event["method"] == "Network.requestWillBeSent"
        ]

    def _get_events(self) -> list[dict[str, Any]]:
        return [event for event in self._browser.events if event.get("sessionId") == self._session]

    def save_screenshot(self, path: Path) -> None:
        """Save a PNG screenshot of the viewport."""
        data = self.call("Page.captureScreenshot", format="png")["data"]
        path.write_bytes(base64.b64decode(data))

    def print_page(self) -> bytes:
        """Return the page as PDF."""
        return base64.b64decode(self.call("Page.printToPDF")["data"])
