#!/usr/bin/python3
# test: long unsanitized online
"""The dashboard of `lockstep up` in a headless chromium (dashboard/dashboard_test.mjs), and ESLint on its script.

Leaves screenshots in the build directory. Exit status 77: it cannot run here, and why.
"""
import contextlib
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile

from support.browser import install_modules, skip
from support.ports import free_ports
from support.program import PROGRAM

HERE = pathlib.Path(__file__).resolve().parent / "dashboard"
WORK = pathlib.Path(os.environ["LOCKSTEP_BUILD"], "dashboard-test")


@contextlib.contextmanager
def up(port, http_port, *options):
    """Runs a cluster, and gives the two lines with which it says that it is ready."""
    with tempfile.TemporaryDirectory() as data, subprocess.Popen(
            [PROGRAM, "up", "--no-restart", "--port", str(port), "--http-port", str(http_port), "--data", data,
             *options], stdout=subprocess.PIPE, text=True) as process:
        try:
            yield [process.stdout.readline(), process.stdout.readline()]
        finally:
            process.terminate()


def main():
    browser = os.environ.get("LOCKSTEP_CHROMIUM") or shutil.which("chromium")
    if browser is None:
        skip("it needs chromium")
    install_modules(HERE, WORK)
    shutil.copy(HERE / "../../web/dashboard/dashboard.js", WORK)
    subprocess.run(["node_modules/.bin/eslint", "."], cwd=WORK, check=True)
    port = free_ports(14)
    os.environ.update(LOCKSTEP_REQUIREPASS="sesame", REDISCLI_AUTH="sesame", LOCKSTEP_LOG_SIZE="16mb")
    # The first port for HTTP is taken, so node 1 does without.
    with socket.create_server(("127.0.0.1", port + 3)), up(port, port + 3) as said:
        assert said[1] == f"dashboard: http://127.0.0.1:{port + 4}/\n", said
        with up(port + 6, port + 10, "--nodes", "4", "--shards", "2"):
            ports = map(str, (port, port + 3, port + 6, port + 10))
            subprocess.run(["node", "dashboard_test.mjs", browser, *ports], cwd=WORK, check=True)


if __name__ == "__main__":
    main()
