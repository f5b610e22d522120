"""Process groups beside Corosync's: one program, cpg_load.c, linked with either library.

Everything runs on the loopback of a network namespace of its own, at the same addresses. Each Corosync daemon has
its own /tmp and /run as well, and libqb keeps its sockets there as files: so the three do not find each other's.
"""

import contextlib
import os
import re
import shlex
import shutil
import signal
import statistics
import subprocess
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass

from .servers import Bench, Failure, wait_while

SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
NODES = (1, 2, 3)
PORT = 5405
INSIDE = "/run/bench"  # where a daemon has its copy of the folder
MANY_GROUPS = 10000
IDLE_S = 2
COROSYNC_CONF = """totem {{
    version: 2
    cluster_name: bench
    crypto_cipher: {cipher}
    crypto_hash: {hash}
    keyfile: {key}
    window_size: 300
    max_messages: 100
}}
system {{
    sched_rr: no
    move_to_root_cgroup: no
    state_dir: /run
}}
resources {{
    watchdog_device: off
}}
logging {{
    to_stderr: yes
    to_syslog: no
}}
nodelist {{
{nodes}}}
"""
COROSYNC_NODE = "    node {{\n        nodeid: {0}\n        name: node{0}\n        ring0_addr: 127.0.0.{0}\n    }}\n"
Process = subprocess.Popen[str]


@dataclass(frozen=True)
class Kind:
    """`transport` is ours, or "corosync"."""

    transport: str
    encrypted: bool = False

    def __str__(self) -> str:
        return ("corosync" if self.transport == "corosync" else f"lockstep, {self.transport}") + \
            (", encrypted" if self.encrypted else "")


class Cluster:
    def __init__(self, folder: str, kind: Kind) -> None:
        self.folder, self.kind = folder, kind
        self.processes: list[Process] = []
        self.daemons: dict[int, Process] = {}

    def spawn(self, *command: str, **environment: str) -> Process:
        with open(f"{self.folder}/log", "a", encoding="utf-8") as log:
            self.processes.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                                                   text=True, env={**os.environ, **environment}))
        return self.processes[-1]

    def start(self) -> None:
        addresses = "".join(f"ip address add 127.0.0.{node}/8 dev lo && " for node in NODES[1:])
        self.network = self.spawn("unshare", "--net", "sh", "-c", f"ip link set lo up && {addresses}echo && exec cat")
        self.line(self.network)
        if self.kind.transport == "corosync":
            with open(f"{self.folder}/corosync.conf", "w", encoding="ascii") as file:
                cipher, digest = ("aes256", "sha256") if self.kind.encrypted else ("none", "none")
                file.write(COROSYNC_CONF.format(cipher=cipher, hash=digest, key=f"{INSIDE}/key",
                                                nodes="".join(map(COROSYNC_NODE.format, NODES))))
            for node in NODES:
                self.start_daemon(node)
            wait_while(lambda: not all(map(self.sees_all, NODES)), "corosync is not whole")

    def start_daemon(self, node: int) -> None:
        self.daemons[node] = self.spawn(
            "nsenter", "--target", str(self.network.pid), "--net", "unshare", "--mount", "--uts", "sh", "-c",
            f"hostname node{node} && mount -t tmpfs none /run && cp -r {shlex.quote(self.folder)} {INSIDE} && "
            "mount -t tmpfs none /tmp && mount -t tmpfs none /dev/shm && "
            f"mount -t overlay -o lowerdir={INSIDE}/etc:/etc none /etc && echo && "
            f"exec corosync -f -c {INSIDE}/corosync.conf")
        self.line(self.daemons[node])

    def beside_daemon(self, node: int) -> list[str]:
        if self.daemons[node].poll() is not None:
            raise self.failure("corosync has ended")
        return ["nsenter", "--target", str(self.daemons[node].pid), "--net", "--mount"]

    def sees_all(self, node: int) -> bool:
        run = subprocess.run([*self.beside_daemon(node), "corosync-cmapctl", "runtime.members"], capture_output=True,
                             text=True, check=False)
        return run.stdout.count("= joined") == len(NODES)

    def load(self, node: int, mode: str, *arguments: object) -> Process:
        words = [mode, str(len(NODES)), *map(str, arguments)]
        if self.kind.transport == "corosync":
            return self.spawn(*self.beside_daemon(node), f"{INSIDE}/corosync-load", *words)
        settings = {"ID": str(node), "PEERS": ",".join(f"{each}=127.0.0.{each}:{PORT}" for each in NODES),
                    "TRANSPORT": self.kind.transport, "KEY_FILE": f"{self.folder}/key" if self.kind.encrypted else ""}
        return self.spawn("nsenter", "--target", str(self.network.pid), "--net", f"{self.folder}/lockstep-load", *words,
                          **{f"LOCKSTEP_CPG_{name}": value for name, value in settings.items()})

    def failure(self, what: str) -> Failure:
        with open(f"{self.folder}/log", encoding="utf-8") as log:
            return Failure(f"{self.kind}: {what}:\n{''.join(log.readlines()[-10:])}")

    def line(self, process: Process) -> dict[str, str]:
        """The name=value pairs of its next line."""
        assert process.stdout is not None
        line = process.stdout.readline()
        if not line:
            raise self.failure("a process has ended")
        return dict(re.findall(r"(\w+)=([\d.]+)", line))

    def reaches(self, process: Process, members: int) -> int:
        """When its group has that many members next."""
        while int((line := self.line(process))["members"]) != members:
            pass
        return int(line["at_ns"])

    def packets(self) -> int:
        with open(f"/proc/{self.network.pid}/net/dev", encoding="ascii") as file:
            return next(int(line.split()[2]) for line in file if line.split()[0] == "lo:")

    def stop(self, processes: list[Process]) -> None:
        for process in processes:
            process.kill()
            process.communicate()
            self.processes.remove(process)


@contextlib.contextmanager
def running(folder: str, kind: Kind) -> Iterator[Cluster]:
    cluster = Cluster(folder, kind)
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.stop(cluster.processes[::-1])


def prepare(folder: str, program: str) -> None:
    build = os.path.dirname(program)
    compiler = ["cc", "-O2", f"{SOURCE}/bench/cpg_load.c", "-o"]
    subprocess.run([*compiler, f"{folder}/corosync-load", "-lcpg"], check=True)
    subprocess.run([*compiler, f"{folder}/lockstep-load", f"-I{SOURCE}/include/lockstep-cpg", f"-L{build}",
                    f"-Wl,-rpath,{build}", "-llockstep"], check=True)
    os.makedirs(f"{folder}/etc/libqb")
    with open(f"{folder}/etc/libqb/force-filesystem-sockets", "wb"), open(f"{folder}/key", "wb") as key:
        os.fchmod(key.fileno(), 0o600)
        key.write(os.urandom(256))


def turn(cluster: Cluster, mode: str, guarantee: str, seconds: float, size: int = 1024) -> dict[str, float]:
    loads = [cluster.load(node, mode, guarantee, seconds, size) for node in NODES]
    lines = [cluster.line(load) for load in loads]
    for load in loads:
        load.wait()
    cluster.stop(loads)
    if len({line["order"] for line in lines}) != 1:
        raise cluster.failure("the members delivered in different orders")
    return {name: statistics.median(float(line[name]) for line in lines)
            for name in ("seen", "rate", "p50_us", "p99_us")}


def speed(bench: Bench, folder: str) -> None:
    kinds = [Kind(transport, encrypted) for encrypted in (False, True) for transport in ("corosync", "tcp", "udp")]
    seconds = bench.options.seconds / 4
    turns: dict[tuple[Kind, str], list[tuple[dict[str, float], dict[str, float]]]] = defaultdict(list)
    with contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(running(folder, kind)) for kind in kinds]
        for number in range(bench.options.rounds):
            bench.say(f"groups, round {number + 1}")
            for cluster in clusters:
                kind = cluster.kind
                for guarantee in ["agreed"] + ["safe"] * (kind.transport != "corosync" and not kind.encrypted):
                    turns[kind, guarantee].append((turn(cluster, "flood", guarantee, seconds),
                                                   turn(cluster, "relay", guarantee, seconds / 4)))
    rows = []
    for (kind, guarantee), found in turns.items():
        theirs = turns[Kind("corosync", kind.encrypted), "agreed"]
        ratio = statistics.median(own[0]["rate"] / other[0]["rate"] for own, other in zip(found, theirs))
        times = [" / ".join(f"{statistics.median(pair[at][name] for pair in found) / 1e3:.2f}"
                            for name in ("p50_us", "p99_us")) for at in (0, 1)]
        rows.append([f"{kind}, {guarantee}", f"{statistics.median(flood['rate'] for flood, _ in found):,.0f}",
                     f"{ratio:.2f}", *times])
    bench.section(
        "Process groups",
        "Three processes on loopback multicast messages of 1 KiB, each with 256 in flight. They run the same libcpg "
        "program, linked with either Corosync's library or lockstep's. The table shows the messages that each member "
        "delivers per second, and their ratio to Corosync's. Corosync has only agreed order, so the safe rows are "
        "compared with that too. The table also shows p50 / p99 in "
        "milliseconds from sending to delivery at another member, under that load and with one message at a time. "
        "Corosync runs three daemons on knet with `window_size` 300 and `max_messages` 100, at normal priority. In "
        "the encrypted rows Corosync uses AES-256 with HMAC-SHA-256, and lockstep uses XChaCha20-Poly1305. The "
        f"systems alternate for {bench.options.rounds} runs of {seconds:g} s, and the figures are medians. "
        "lockstep has no daemon, so its messages skip the steps to and from one, and three processes share the cores "
        "where Corosync has six. Corosync's default is real-time priority.",
        ["system, order", "messages/s", "/ corosync", "loaded", "one at a time"], rows)


def watch(cluster: Cluster, groups: int) -> list[Process]:
    loads = [cluster.load(node, "watch", groups) for node in NODES]
    for load in loads:
        cluster.reaches(load, len(NODES))
    return loads


def strike(cluster: Cluster, number: int, stop: bool) -> tuple[float, float]:
    """Milliseconds until its descriptors are closed, and until both of the others have the view without it. What stops
    is a whole node, with its daemon."""
    loads = watch(cluster, 1)
    time.sleep(0.1 + number * 0.037 % 0.1)  # at any moment between two heartbeats
    at = number % len(NODES)
    victim = cluster.daemons.get(NODES[at], loads[at]) if stop else loads[at]
    assert victim.stdout is not None
    begin = time.monotonic_ns()
    victim.send_signal(signal.SIGSTOP if stop else signal.SIGKILL)
    if not stop:
        victim.stdout.read()
    closed = time.monotonic_ns()
    end = max(cluster.reaches(load, len(NODES) - 1) for load in loads if load is not loads[at])
    cluster.stop(loads)
    return (closed - begin) / 1e6, (end - begin) / 1e6


def idle(cluster: Cluster, groups: int) -> float:
    loads = watch(cluster, groups)
    time.sleep(0.3)
    before = cluster.packets()
    time.sleep(IDLE_S)
    packets = cluster.packets() - before
    cluster.stop(loads)
    return packets / IDLE_S


def views(bench: Bench, folder: str) -> None:
    rows = []
    for kind in map(Kind, ("corosync", "tcp", "udp")):
        bench.say(f"groups, views: {kind}")
        ours = kind.transport != "corosync"
        with running(folder, kind) as cluster:
            trip = 2 * turn(cluster, "relay", "agreed", 0.2)["p50_us"] / 1e3
            packets = [f"{idle(cluster, 1):.0f}", f"{idle(cluster, MANY_GROUPS):.0f}" if ours else ""]
            kills = [strike(cluster, number, False) for number in range(bench.options.strikes)]
            stopped = statistics.median(strike(cluster, number, True)[1] for number in range(3 if ours else 1))
        gone, killed = map(statistics.median, zip(*kills))
        rows.append([str(kind), *(f"{ms:.2f}" for ms in (killed, gone, trip)), f"{stopped:,.0f}", *packets])
    bench.section(
        "Views of process groups",
        "*kill -9* is the time in milliseconds from killing a member until both others have a view without it "
        f"(median of {bench.options.strikes}). For comparison, *closed* is the time until the kernel has closed that "
        "member's sockets, and *round trip* is twice the time of one delivery. Over UDP the next heartbeat finds the "
        "closed port, within 100 ms. Corosync's daemon survives and tells the others. *SIGSTOP* is the same time for "
        "a node that goes silent, with default timeouts (median of 3; one trial for Corosync's daemon). The *idle* "
        "columns count packets per second among all three members while nothing is multicast. *SIGSTOP* compares "
        "settings and not speed: lockstep waits 1 s, and Corosync 3.65 s for its token and then 4.38 s for consensus.",
        ["system", "kill -9", "closed", "round trip", "SIGSTOP", "idle, 1 group", f"idle, {MANY_GROUPS:,} groups"],
        rows)


def is_possible() -> bool:
    return all(map(shutil.which, ("corosync", "ip"))) and os.path.exists("/usr/include/corosync/cpg.h") and \
        subprocess.run(["unshare", "--net", "--mount", "true"], capture_output=True, check=False).returncode == 0


def measure(bench: Bench) -> None:
    with tempfile.TemporaryDirectory() as folder:
        prepare(folder, bench.options.program)
        speed(bench, folder)
        views(bench, folder)
