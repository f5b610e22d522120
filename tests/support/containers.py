"""Runs containers of lockstep's image as an engine would, without one.

Each container gets namespaces of its own for the network, the host name, processes and mounts. It runs as the image's
user, with a read-only root, and with the variables and volumes that it is given. A shared hosts file plays DNS, and a
container gets a new address each time that it starts.
"""
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
from pathlib import Path

from cut_network import SWITCH, Machine, enter, run
from support.program import PROGRAM, SOURCE
from support.waiting import until

FILES = Path(SOURCE, "packaging", "containers")


def enter_namespaces():
    """Goes on with a network and mounts of its own, or skips the whole test."""
    if why := enter():
        print(f"skipped: {why}")
        sys.exit(77)
    if "LOCKSTEP_OWN_MOUNTS" not in os.environ:
        os.environ["LOCKSTEP_OWN_MOUNTS"] = "1"
        os.execvp("unshare", ["unshare", "--mount", sys.executable, *sys.argv])


class Engine:
    """Knows the image, and gives out addresses and names."""

    def __init__(self, folder, root):
        self.folder, self.root, self.names = Path(folder), root, {}
        self.numbers, self.lock = itertools.count(), threading.Lock()
        last_stage = FILES.joinpath("Containerfile").read_text().split(" AS server\n")[1]  # the last one adds to it
        lines = dict(re.findall(r"^(ENV|USER|ENTRYPOINT) (.*)", last_stage, re.MULTILINE))
        self.environment = dict(word.split("=", 1) for word in lines["ENV"].split())
        self.user, self.entrypoint = int(lines["USER"].split(":")[0]), json.loads(lines["ENTRYPOINT"])
        self.hosts = self.folder / "hosts"
        self.hosts.touch()
        self.publish((), None)
        # Without an address of its own, a bridge changes it as its ports come and go.
        for command in ("ip link set lo up", "ip link add switch address 02:00:00:00:00:01 type bridge",
                        f"ip addr add {SWITCH}/24 dev switch", "ip link set switch up",
                        f"mount --bind {self.hosts} /etc/hosts"):
            run(command)
        self.folder.joinpath("root").mkdir()
        self.folder.joinpath("resolv.conf").write_text("nameserver 127.0.0.1\n")

    def publish(self, names, address):
        """Without an address, the names are withdrawn. The file is overwritten, so that no reader finds it empty."""
        with self.lock, self.hosts.open("r+") as file:
            self.names[names] = address
            lines = [f"{address} {' '.join(names)}\n" for names, address in self.names.items() if address]
            file.write(("127.0.0.1 localhost\n" + "".join(lines)).ljust(4096, "\n"))

    def new_volume(self, path):
        """As a freshly formatted disk."""
        shutil.rmtree(path, ignore_errors=True)
        path.joinpath("lost+found").mkdir(mode=0o700, parents=True)
        os.chown(path, 0, self.user)
        path.chmod(0o2775)
        return path

    def root_commands(self):
        """Shell commands that put the image into the current directory."""
        if self.root is not None:
            return [f"mount --bind {self.root}/{name} {name}" for name in ("usr", "etc")]
        return ["mount --bind /usr usr", "mount --bind /etc etc", "mount -t tmpfs bin usr/local/bin",
                "touch usr/local/bin/lockstep", f"mount --bind {PROGRAM} usr/local/bin/lockstep"]


class Container:
    def __init__(self, engine, names, command, environment, volumes, read_only=()):
        self.read_only = read_only
        self.engine, self.names, self.command, self.volumes = engine, tuple(names), command, volumes
        self.environment = {"PATH": "/usr/local/bin:/usr/bin:/bin", **engine.environment, **environment}
        self.log = engine.folder / f"{names[0]}.log"
        self.machine = self.process = None

    def start(self):
        engine, number = self.engine, next(self.engine.numbers)
        self.machine = Machine(f"pod-{number}", f"10.99.0.{number % 250 + 1}")
        self.machine.connect("switch")
        setup = ["set -e", f"hostname {self.names[0]}", f"mount -t tmpfs root {engine.folder}/root",
                 f"cd {engine.folder}/root", "mkdir usr etc dev proc sys data", "ln -s usr/bin usr/lib usr/lib64 .",
                 *engine.root_commands(),
                 f"mount --bind {engine.hosts} etc/hosts", f"mount --bind {engine.folder}/resolv.conf etc/resolv.conf",
                 "mount --rbind /dev dev", "mount --rbind /sys sys", "mount -t proc proc proc",
                 *(f"mkdir -p .{path}; mount --bind {'-r' * (path in self.read_only)} {source} .{path}"
                   for path, source in self.volumes.items()),
                 "mount -o remount,ro .",
                 f'exec chroot --userspec={engine.user}:{engine.user} --groups= . env -i -C /data "$@"']
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                ["nsenter", *self.machine.inside(), "unshare", "--mount", "--uts", "--pid", "--fork", "sh", "-c",
                 "\n".join(setup), "sh", *variables, *self.command], stdout=log, stderr=log, stdin=subprocess.DEVNULL)

    def publish(self):
        """DNS learns of a container only after it has started."""
        self.engine.publish(self.names, self.machine.address)

    def first_process(self):
        return int(Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()[0])

    def execute(self, command, given=b""):
        """As `kubectl exec`. Returns the completed process."""
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        inside = ["nsenter", "--target", str(self.first_process()), "--mount", "--net", "--uts", "--pid", "--root",
                  "--setuid", str(self.engine.user), "--setgid", str(self.engine.user), "env", "-i", "-C", "/data",
                  *variables]
        return subprocess.run([*inside, *command], input=given, capture_output=True, check=False)

    def signal(self, how):
        def sent():
            return self.process.poll() is not None or os.kill(self.first_process(), how) is None
        until("the container has a process", sent, despite=(OSError, IndexError))

    def delete(self, how):
        """Returns the exit status."""
        self.signal(how)
        status = self.process.wait(60)
        self.machine.end()
        self.engine.publish(self.names, None)
        return status

    def running(self):
        assert self.process.poll() is None, self.log.read_text()
        return True

    def end(self):
        if self.process is not None and self.process.poll() is None:
            self.delete(signal.SIGKILL)
