"""A cluster of one that is started from configuration files in a temporary folder."""
from __future__ import annotations

import subprocess
import tempfile
from pathlib import Path

from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client
from support.waiting import until


class Configured:
    """The node runs in `folder`, with the file main.conf. It is killed at the end of the `with` block."""

    def __init__(self) -> None:
        self.temporary = tempfile.TemporaryDirectory(prefix="lockstep-config-")
        self.folder = Path(self.temporary.name).resolve()
        self.port = free_ports(2)
        self.flags = ["--listen", f"127.0.0.1:{self.port}", "--data", "data"]
        self.process: subprocess.Popen[bytes] | None = None
        self.clients: list[Client] = []

    def __enter__(self) -> Configured:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        self.temporary.cleanup()

    def write(self, name: str, text: str | bytes) -> None:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.encode() if isinstance(text, str) else text)

    def text(self, name: str) -> str:
        return (self.folder / name).read_bytes().decode(errors="replace")

    def run(self, *words: str) -> tuple[int, str]:
        """Runs a subcommand that ends by itself. Returns its status, and all that it printed."""
        done = subprocess.run([PROGRAM, *words], cwd=self.folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=120, check=False)
        return done.returncode, done.stdout.decode(errors="replace")

    def start(self, *flags: str) -> Client:
        """Starts the node, or restarts it, with a fresh file `log`. Returns a client once it listens."""
        self.kill()
        command = [PROGRAM, "server", "--config", "main.conf", "--poll-time", "0", *flags]
        with open(self.folder / "log", "wb") as log:
            self.process = subprocess.Popen(command, cwd=self.folder, stdin=subprocess.DEVNULL, stderr=log)
        until("the node answers", lambda: self.connect().call("PING"), despite=OSError)  # any reply will do
        return self.clients[-1]

    def connect(self) -> Client:
        assert self.process is not None and self.process.poll() is None, self.text("log")
        self.clients.append(Client(self.port, timeout_s=60))
        return self.clients[-1]

    def kill(self) -> None:
        while self.clients:
            self.clients.pop().close()
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        self.process = None
