"""Machines on which a test may do what root does: each has its own systemd, processes, network and files.

Their /etc, /usr and /var begin as this machine's, and what is changed there stays in memory. They see nothing else of
it, the checkout included. Machine N is 10.0.0.N, on a switch in the test's own network namespace that leads nowhere.
"""
import contextlib
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from support import waiting

PATIENCE_S = 120
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "HOME": "/root", "LANG": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}
NAMESPACES = ["--mount", "--pid", "--net", "--uts", "--ipc", "--cgroup"]


def until(what, condition):
    return waiting.until(what, condition, PATIENCE_S)


def ip(words):
    subprocess.run(["ip", *words.split()], check=True)


def own_cgroup():
    mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
    roots = [mount[1] for mount in mounts if mount[2] == "cgroup2"]
    return roots[0] + Path("/proc/self/cgroup").read_text().partition("0::")[2].strip() if roots else ""


def enter():
    """Goes on in a network namespace with a switch. Returns only when it is there, or with the reason why it cannot."""
    if os.environ.get("LOCKSTEP_MACHINES") == "1":
        ip("link add switch up type bridge")
        ip("address add 10.0.0.254/24 dev switch")
        return None
    if os.geteuid() != 0 or subprocess.call(["unshare", *NAMESPACES, "--fork", "true"]) != 0:
        return "they need root and namespaces"
    if not os.access(own_cgroup(), os.W_OK):
        return "their systemd needs a cgroup of version 2"
    os.execvpe("unshare", ["unshare", "--net", sys.executable, *sys.argv], {**os.environ, "LOCKSTEP_MACHINES": "1"})


class Machine(contextlib.ExitStack):
    def __init__(self, number):
        super().__init__()
        self.number, self.address = number, f"10.0.0.{number}"

    def boot(self):
        folder = self.enter_context(tempfile.TemporaryDirectory(prefix="lockstep-machine-"))
        self.cgroup = Path(tempfile.mkdtemp(prefix="lockstep-machine-", dir=own_cgroup()))
        self.cgroup.chmod(0o755)
        # It ends with this process, however that happens.
        self.process = subprocess.Popen(
            ["sh", "-c", 'echo $$ >"$0" && exec "$@"', self.cgroup / "cgroup.procs", "setpriv", "--pdeathsig=KILL",
             "unshare", *NAMESPACES, "--kill-child", "sh", Path(__file__).with_name("machine_boot.sh"), folder,
             f"machine-{self.number}"], stdin=subprocess.DEVNULL, env=ENVIRONMENT, start_new_session=True)
        self.callback(self.switch_off)
        until("systemd is started", self.find_systemd)
        ip(f"link add cable-{self.number} up master switch type veth peer name eth0 netns {self.systemd}")
        self.run(f"ip address add {self.address}/24 dev eth0; ip link set eth0 up")
        self.insist("systemctl is-active machine.target")

    def find_systemd(self):
        assert self.process.poll() is None, "the machine did not boot"
        self.systemd = subprocess.run(["pgrep", "--parent", str(self.process.pid), "--exact", "systemd"],
                                      stdout=subprocess.PIPE, text=True).stdout.strip()
        return self.systemd

    def switch_off(self):
        self.process.kill()
        self.process.wait()
        until("its processes are gone", lambda: "populated 0" in (self.cgroup / "cgroup.events").read_text())
        for folder, _, _ in os.walk(self.cgroup, topdown=False):
            os.rmdir(folder)

    def path(self, inside):
        """Where this process finds a file of the machine; a relative one is in the home where scripts run."""
        return Path(f"/proc/{self.systemd}/root{Path(ENVIRONMENT['HOME'], inside)}")

    def attempt(self, script):
        return subprocess.run(["nsenter", "--target", self.systemd, *NAMESPACES, "bash", "-e", "-o", "pipefail", "-c",
                               f"cd; umask 022\n{script}"], env=ENVIRONMENT, text=True, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=5 * PATIENCE_S)

    def run(self, script):
        """As root, in its home. It must succeed; returns what it printed."""
        result = self.attempt(script)
        assert result.returncode == 0, f"on machine {self.number}:\n{script}\n{result.stdout}"
        return result.stdout.strip()

    def insist(self, script):
        """The same for what needs a while to come true."""
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            if (result := self.attempt(script)).returncode == 0:
                return result.stdout.strip()
            time.sleep(0.1)
        return self.run(script)
