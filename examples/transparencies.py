#!/usr/bin/env python3
"""Tests the seven transparencies on real servers: for each a case in which it holds, and one in which it cannot.

Each test starts a cluster of its own, in a temporary directory and on free ports of this machine, and kills its nodes.
docs/laboratory/transparency.md has the table. The exit status is 1 if something is not as that table says.
"""
import argparse
import binascii
import contextlib
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable, Iterator

HOST = "127.0.0.1"
PATIENCE_S = 90
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith(("LOCKSTEP_", "REDISCLI_"))}


class Unexpected(Exception):
    pass


def expect(found: object, wanted: object) -> None:
    if found != wanted:
        raise Unexpected(f"expected {wanted!r}, but got {found!r}")


def until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if condition():
                return
        time.sleep(0.02)
    raise Unexpected(f"not within {PATIENCE_S} s: {what}")


def breaks(action: Callable[[], object]) -> bool:
    with contextlib.suppress(ConnectionError):
        action()
        return False
    return True


class Client:
    """One connection, which hides nothing: it neither retries nor follows redirections. An error is "-" and a word."""

    def __init__(self, port: int) -> None:
        with socket.create_connection((HOST, port), PATIENCE_S) as connection:
            self.file = connection.makefile("rwb")

    def send(self, command: str) -> None:
        self.file.write(command.encode() + b"\r\n")
        self.file.flush()

    def read(self) -> Any:
        line = self.file.readline().decode().strip()
        if not line:
            raise ConnectionError("the node has closed the connection")
        kind, rest = line[0], line[1:]
        if kind in "+-":
            return rest if kind == "+" else line.split()[0]
        if kind == ":":
            return int(rest)
        if rest == "-1":
            return None
        return self.file.read(int(rest) + 2)[:-2].decode() if kind == "$" else [self.read() for _ in range(int(rest))]

    def __call__(self, command: str) -> Any:
        self.send(command)
        return self.read()


def free_port() -> int:
    """Below those of outgoing connections, which could take the port of a node that is down."""
    while True:
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind((HOST, random.randrange(10000, 32000)))
            return int(probe.getsockname()[1])


class Cluster(contextlib.ExitStack):
    """Three nodes, of which at first each has a copy of everything."""

    def __init__(self, program: str) -> None:
        super().__init__()
        self.program, self.folder = program, self.enter_context(tempfile.TemporaryDirectory(prefix="lockstep-"))
        self.nodes = [1, 2, 3]
        ports: set[int] = set()
        while len(ports) < 6:
            ports.add(free_port())
        self.ports = {node: ports.pop() for node in self.nodes}
        self.peers = ",".join(f"{node}={HOST}:{ports.pop()}" for node in self.nodes)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def start(self, node: int, timeout_s: int = PATIENCE_S) -> None:
        command = [self.program, "server", "--init", "--id", str(node), "--listen", f"{HOST}:{self.ports[node]}",
                   "--peers", self.peers, "--data", f"{self.folder}/{node}", "--log-size", "16mb",
                   "--request-timeout", f"{timeout_s}s"]
        with open(f"{self.folder}/{node}.log", "ab") as log:
            self.processes[node] = subprocess.Popen(command, stderr=log, env=ENVIRONMENT)
        self.callback(self.kill, node)
        until(f"node {node} listens", lambda: self.at(node)("PING"))

    def begin(self) -> None:
        for node in self.nodes:
            self.start(node)
        for node in self.nodes:
            until(f"node {node} serves", lambda: self.at(node)("SET ready yes") == "OK")

    def kill(self, *nodes: int) -> None:
        for node in nodes:
            self.processes[node].kill()
            self.processes[node].wait()

    def at(self, node: int) -> Client:
        return Client(self.ports[node])

    def leader(self) -> int:
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            for node in self.nodes:
                if json.loads(self.at(node)("LOCKSTEP STATUS"))["groups"][0]["role"] == "leader":
                    return node
            time.sleep(0.02)
        raise Unexpected("no node leads")

    def shard(self, words: str) -> str:
        done = subprocess.run([self.program, "shard", *words.split(), "-a", f"{HOST}:{self.ports[1]}"], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=ENVIRONMENT, timeout=PATIENCE_S)
        if done.returncode != 0:
            raise Unexpected(f"lockstep shard {words}: {done.stdout}")
        return done.stdout

    def split(self) -> None:
        """From now on each key is at one node only."""
        until("the cluster can have shards", lambda: self.at(1)("SHARD.SET copies 1") == "OK")
        self.shard("split --into 2")
        until("each shard has one copy", lambda: all(len(each["members"]) == 1 for each in self.shards()))
        self.shard("pause")

    def shards(self) -> Any:
        return json.loads(self.shard("list -o json"))

    def home(self, key: str) -> tuple[str, int]:
        """The key's shard, and the node that has it."""
        slot = binascii.crc_hqx(key.encode(), 0) % 16384
        shard = next(each for each in self.shards() if each["first_slot"] <= slot <= each["last_slot"])
        return shard["name"], shard["members"][0]

    def move(self, key: str) -> None:
        name, old = self.home(key)
        self.shard(f"move {name} {old} {old % 3 + 1}")
        until("the shard has moved", lambda: self.home(key) == (name, old % 3 + 1))


# Each test yields what it has seen hold, and then what it has seen fail.

def access(cluster: Cluster) -> Iterator[str]:
    leader = cluster.leader()
    follower = leader % 3 + 1
    until("a Paxos group", lambda: cluster.at(leader)("GROUP.CREATE other PROTOCOL paxos PREFIX other:") == "OK")
    for node, key in ((leader, "a"), (follower, "b"), (leader, "other:a"), (follower, "other:b")):
        client = cluster.at(node)
        until("the node knows the group", lambda: "other" in str(client("GROUP.LIST")))
        expect([client(f"RPUSH {key} x y"), client(f"LRANGE {key} 0 -1"), client(f"INCR {key}")],
               [2, ["x", "y"], "-WRONGTYPE"])
    yield "the same commands get the same replies from a leader and through a follower, under Raft and under Paxos"
    client = cluster.at(leader)
    for node in set(cluster.nodes) - {leader}:
        cluster.processes[node].send_signal(signal.SIGSTOP)
    client.send("INCR n")
    cluster.kill(leader)
    expect(breaks(client.read), True)
    yield "a remote call can end with neither a result nor an error, and its caller cannot tell whether it ran"


def location(cluster: Cluster) -> Iterator[str]:
    cluster.split()
    homes = {key: cluster.home(key)[1] for key in "ab"}
    if homes["a"] == homes["b"]:
        cluster.move("b")
    for key in homes:
        expect(cluster.at(1)(f"SET {key} found"), "OK")
        expect([cluster.at(node)(f"GET {key}") for node in cluster.nodes], ["found"] * 3)
    yield "two keys lie on one node each, and all three nodes serve both by their names alone"
    other = homes["a"] % 3 + 1
    cluster.kill(homes["a"], other)
    cluster.start(other, timeout_s=1)
    until("the other key is served", lambda: cluster.at(other)("GET b") == "found")
    expect(cluster.at(other)("GET a"), "-CLUSTERDOWN")
    yield "when one of those nodes dies, its key gets -CLUSTERDOWN and the other key does not"


def migration(cluster: Cluster) -> Iterator[str]:
    cluster.split()
    expect(cluster.at(1)("SET a moved EXAT 4000000000"), "OK")
    cluster.move("a")
    for client in map(cluster.at, cluster.nodes):
        expect([client("GET a"), client("EXPIRETIME a")], ["moved", 4000000000])
    yield "a key moves to another node while nobody uses it, and keeps its name, value and expiry"
    old, cluster.ports[1] = cluster.ports[1], free_port()
    cluster.kill(1)
    cluster.start(1)
    until("it serves at its new address", lambda: cluster.at(1)("GET a") == "moved")
    expect(breaks(lambda: Client(old)), True)
    yield "when a node itself moves to another port, a client that knows only its old address is refused"


def relocation(cluster: Cluster) -> Iterator[str]:
    cluster.split()
    old = cluster.home("a")[1]
    counter, waiter, count = cluster.at(old), cluster.at(old), 0
    waiter.send("BLPOP {a}jobs 0")
    with ThreadPoolExecutor() as pool:
        move = pool.submit(cluster.move, "a")
        while not move.done():
            count += 1
            expect(counter("INCR a"), count)
            time.sleep(0.01)
        move.result()
    expect([counter("INCR a"), counter("RPUSH {a}jobs one"), waiter.read()], [count + 1, 1, ["{a}jobs", "one"]])
    yield "a shard moves while one client counts in it and another waits in BLPOP, and neither gets an error"
    expect([counter("MULTI"), counter("INCR a")], ["OK", "QUEUED"])
    cluster.processes[old].terminate()
    cluster.processes[old].wait()
    expect(breaks(lambda: counter("EXEC")), True)
    yield "a connection does not move: when the shard's old node stops, its client and that client's MULTI are cut off"


def replication(cluster: Cluster) -> Iterator[str]:
    until("a group of one", lambda: cluster.at(1)("GROUP.CREATE one PROTOCOL raft MEMBERS 1 PREFIX one:") == "OK")
    for key, nodes in (("one:n", [1]), ("n", cluster.nodes)):
        clients = [cluster.at(node) for node in nodes]
        for i in range(30):
            writer, reader = clients[i % len(nodes)], clients[(i + 1) % len(nodes)]
            expect([writer(f"INCR {key}"), reader(f"GET {key}")], [i + 1, str(i + 1)])
    yield "writes and reads that take turns among three copies get the same replies as with one copy"
    cluster.kill(3)
    until("two nodes go on", lambda: cluster.at(1)("SET n new") == "OK")
    cluster.kill(1, 2)
    cluster.start(3, timeout_s=1)
    client = cluster.at(3)
    expect([client("GET n"), client("READONLY")], ["-CLUSTERDOWN", "OK"])
    stale = client("GET n")
    expect(stale is None or stale.isdigit(), True)
    yield "a copy that is alone must choose: it refuses a read, or after READONLY answers with a stale value"


def concurrency(cluster: Cluster) -> Iterator[str]:
    def transfer(node: int) -> list[list[int]]:
        client = cluster.at(node)
        return [[client(command) for command in ("MULTI", "DECR from", "INCR to", "EXEC")][-1] for _ in range(50)]

    with ThreadPoolExecutor() as pool:
        seen = sorted(pair[::-1] for pairs in pool.map(transfer, cluster.nodes) for pair in pairs)
    expect(seen, [[i, -i] for i in range(1, 151)])
    yield "three clients at three nodes make 150 transfers at once, and each sees what it would see in a serial order"
    clients = [cluster.at(1), cluster.at(2)]
    for client, value in zip(clients, [int(client("GET to")) for client in clients]):
        expect(client(f"SET to {value + 1}"), "OK")
    expect(clients[0]("GET to"), "151")
    yield "two clients that each add 1 by a separate GET and SET add only 1 together"


def failure(cluster: Cluster) -> Iterator[str]:
    victim = node = cluster.leader()
    for count in range(1, 21):
        def counted() -> bool:
            nonlocal node
            reply = "-"
            with contextlib.suppress(ConnectionError):
                client = cluster.at(node)
                client.send(f"ONCE request-{count} INCR n")
                if count == 10 and node == victim:
                    until("it has executed", lambda: cluster.at(node)("GET n") == "10")
                    cluster.kill(victim)  # and the reply is never read
                else:
                    reply = client.read()
            if isinstance(reply, str):
                node = node % 3 + 1
                return False
            expect(reply, count)
            return True
        until("a node answers", counted)
    yield "the leader is killed before a reply is read; a client that retries elsewhere with ONCE counts exactly to 20"
    cluster.kill(*cluster.nodes)
    cluster.start(node, timeout_s=1)
    expect(cluster.at(node)("INCR n"), "-CLUSTERDOWN")
    yield "with two of three nodes dead, the third can only answer -CLUSTERDOWN"


TESTS = {test.__name__: test for test in (access, location, migration, relocation, replication, concurrency, failure)}


def run(name: str, program: str) -> bool:
    with Cluster(program) as cluster:
        try:
            cluster.begin()
            for label, seen in zip(("holds", "fails"), TESTS[name](cluster)):
                print(f"{name} {label}: {seen}", flush=True)
            return True
        except (Unexpected, OSError, subprocess.TimeoutExpired) as error:
            print(f"{name} is not as the manual says: {error}", file=sys.stderr)
            for log in sorted(Path(cluster.folder).glob("*.log")):
                print(*log.read_text(errors="replace").splitlines()[-3:], sep="\n", file=sys.stderr)
    return False


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"{', '.join(TESTS)}; all if you name none")
    parser.add_argument("--program", default="lockstep", help="the server to test (default: lockstep, on the PATH)")
    options = parser.parse_args()
    for name in set(options.names) - set(TESTS):
        parser.error(f"there is no transparency '{name}'; choose from {', '.join(TESTS)}")
    if shutil.which(options.program) is None:
        parser.error(f"cannot find the program {options.program}; name it with --program")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that its servers are killed
    return 0 if all([run(name, options.program) for name in options.names or TESTS]) else 1


if __name__ == "__main__":
    sys.exit(main())
