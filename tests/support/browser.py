"""A tab of a headless Chromium or Firefox, driven through tests/browser/remote_tab.mjs."""
from __future__ import annotations

import filecmp
import json
import pathlib
import shutil
import subprocess
import sys
from typing import Any, NoReturn, Optional

SCRIPTS = pathlib.Path(__file__).resolve().parent.parent / "browser"


def skip(why: str) -> NoReturn:
    print(f"skipped: {why}")
    sys.exit(77)


def install_modules(scripts: pathlib.Path, work: pathlib.Path) -> None:
    """Copies the scripts to `work`, and installs their npm modules there, so that those stay out of the source."""
    if shutil.which("npm") is None:
        skip("it needs npm")
    lock = work / "package-lock.json"
    installed = lock.exists() and filecmp.cmp(lock, scripts / lock.name, shallow=False)
    shutil.copytree(scripts, work, dirs_exist_ok=True)
    if not installed and subprocess.call(["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts"], cwd=work) != 0:
        lock.unlink()
        skip(f"npm cannot install what {scripts.name}/package.json lists")


class Tab:
    """`browser` is chromium or firefox. An exception in the page fails the next call."""

    def __init__(self, browser: str, work: pathlib.Path) -> None:
        program = shutil.which({"chromium": "chromium", "firefox": "firefox-esr"}[browser])
        if program is None:
            skip(f"it needs {browser}")
        install_modules(SCRIPTS, work)
        self.process = subprocess.Popen(["node", "remote_tab.mjs", browser, program], cwd=work, text=True,
                                        encoding="utf-8", stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def __enter__(self) -> Tab:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.communicate(timeout=60)

    def _call(self, *words: object) -> Any:
        assert self.process.stdin is not None and self.process.stdout is not None
        print(json.dumps(words), file=self.process.stdin, flush=True)
        reply = json.loads(self.process.stdout.readline())
        assert not reply["errors"], reply["errors"]
        return reply.get("value")

    def open(self, address: str, user: Optional[str] = None, password: str = "") -> int:
        """Opens a page in a session that remembers no earlier login, and returns its HTTP status."""
        return self._call("open", address, user and {"username": user, "password": password})

    def evaluate(self, expression: str) -> Any:
        """The value of an expression of JavaScript in the page."""
        return self._call("evaluate", expression)

    def screenshot(self, name: str) -> None:
        """Leaves a picture of the whole page in `work`."""
        self._call("screenshot", name)
