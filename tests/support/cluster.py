"""Real nodes that are killed, stopped, exchanged and robbed of their data, each a `lockstep server` of its own."""
from __future__ import annotations

import contextlib
import json
import os
import shutil
import signal
import subprocess
import time
from typing import Optional

import redis

from support.ports import PEERS_ABOVE, free_ports
from support.program import PROGRAM

# Within which a healed cluster must serve again; PBFT may have lost its patience with several primaries.
HEALED_S = {"raft": 30.0, "paxos": 30.0, "pbft": 60.0}


class Node:
    """One process and its data directory."""

    def __init__(self, cluster: Cluster, number: int) -> None:
        self.cluster = cluster
        self.number = number
        self.program = PROGRAM
        self.more: list[str] = []  # options of this node alone
        self.port = cluster.ports[number - 1]
        self.data = os.path.join(cluster.folder, f"node-{number}")
        self.log = os.path.join(cluster.folder, f"node-{number}.log")
        self.process: Optional[subprocess.Popen[bytes]] = None
        self.starts = 0
        self.stopped = False

    def common(self) -> list[str]:
        peers = ",".join(f"{n}=127.0.0.1:{port}" for n, port in enumerate(self.cluster.peer_ports, 1))
        common = ["--id", str(self.number), "--listen", f"127.0.0.1:{self.port}", "--peers", peers]
        common += ["--data", self.data, "--protocol", self.cluster.protocol, *self.cluster.options]
        return common + (["--keys", self.cluster.keys(self.number)] if self.cluster.protocol == "pbft" else [])

    def command(self) -> list[str]:
        command = ["server", *self.common()]
        command += ["--peer-listen", f"127.0.0.1:{self.cluster.peer_ports[self.number - 1]}"]
        if self.cluster.gateway is not None:
            command += ["--gateways", str(self.cluster.gateway.number)]
        return command + (["--init"] if self.starts == 0 else [])

    def start(self) -> None:
        command = [self.program, *self.command(), *self.more]
        self.starts += 1
        with open(self.log, "a", encoding="utf-8") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL)

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        self.stopped = False
        self.process = None

    def end(self) -> None:
        """As an operator does."""
        assert self.process is not None
        self.process.terminate()
        try:
            self.process.wait(20)
        except subprocess.TimeoutExpired as error:
            raise AssertionError(f"node {self.number} does not end when it is asked to") from error
        self.process = None

    def lose_disk(self) -> None:
        """The directory stays as a place, empty, as when a new disk is mounted there."""
        for name in os.listdir(self.data):
            os.remove(os.path.join(self.data, name))

    def stop(self) -> None:
        assert self.process is not None
        self.process.send_signal(signal.SIGSTOP)
        self.stopped = True

    def resume(self) -> None:
        if self.process is not None and self.stopped:
            self.process.send_signal(signal.SIGCONT)
        self.stopped = False

    def died(self) -> bool:
        return self.process is not None and self.process.poll() is not None

    def last_words(self) -> str:
        with open(self.log, encoding="utf-8", errors="replace") as file:
            return file.read()[-300:].strip().rsplit("\n", 1)[-1]

    def status(self) -> dict:
        """What it says of itself; nothing when it does not answer."""
        seconds = 2 if self.stopped else 10
        try:
            with redis.Redis("127.0.0.1", self.port, socket_timeout=seconds, socket_connect_timeout=2) as client:
                return json.loads(client.execute_command("LOCKSTEP", "STATUS"))
        except (redis.exceptions.RedisError, OSError):
            return {}

    def checkpoints(self) -> int:
        """How many it has written since its start."""
        return self.status().get("counters", {}).get("checkpoints", 0)

    def counts(self) -> bool:
        """Does it vote, in each of its groups?"""
        groups = self.status().get("groups", [])
        return bool(groups) and all(group["voter"] for group in groups)


class Gateway(Node):
    """Compares the answers of nodes that may lie."""

    def command(self) -> list[str]:
        return ["gateway", *self.common()]


class Cluster:
    """As many nodes as it takes to mask one, and a gateway where nodes may lie."""

    def __init__(self, folder: str, protocol: str, *options: str) -> None:
        self.folder, self.protocol, self.options = folder, protocol, options
        self.healed_s = HEALED_S[protocol]
        count, gateways = (4, 1) if protocol == "pbft" else (3, 0)
        first = free_ports(count + gateways)
        self.ports = range(first, first + count + gateways)  # of all who serve clients
        self.peer_ports = range(first + PEERS_ABOVE, first + PEERS_ABOVE + count)
        self.gateway: Optional[Gateway] = Gateway(self, count + 1) if gateways > 0 else None
        self.nodes = [Node(self, number) for number in range(1, count + 1)]
        self.processes = self.nodes + ([self.gateway] if self.gateway is not None else [])
        if protocol == "pbft":
            self.make_keys()

    def __enter__(self) -> Cluster:
        """Starts all nodes. They are killed at the end of the `with` block."""
        try:
            self.start()
        except BaseException:
            self.end()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.end()

    def keys(self, number: int) -> str:
        """Kept beside the data, so that a lost directory takes none along."""
        return os.path.join(self.folder, f"keys-{number}")

    def make_keys(self) -> None:
        numbers = [process.number for process in self.processes]
        for number in numbers:
            subprocess.run([PROGRAM, "keys", "new", "--dir", self.keys(number), "--id", str(number)], check=True,
                           stdout=subprocess.DEVNULL)
        for owner in numbers:
            for reader in numbers:
                if owner != reader:
                    shutil.copy(os.path.join(self.keys(owner), f"node-{owner}"), self.keys(reader))

    def start(self) -> None:
        for process in self.processes:
            process.start()
        self.wait_ready("at first")

    def leader(self) -> Optional[Node]:
        """The node that says it leads, in the highest term of the latest instance; None when none does."""
        terms = [(group.get("instance", 0), group["term"], node.number)
                 for node in self.nodes if node.process is not None and not node.stopped
                 for group in node.status().get("groups", []) if group["role"] in ("leader", "primary")]
        return self.nodes[max(terms)[-1] - 1] if terms else None

    def check_alive(self, what: str) -> None:
        for node in self.processes:
            if node.died():
                assert node.process is not None
                raise AssertionError(f"{what}: node {node.number} ended by itself, status {node.process.returncode}: "
                                     f"{node.last_words()}")

    def wait_ready(self, what: str, seconds: Optional[float] = None) -> None:
        """Until a fresh write through each node succeeds."""
        seconds = seconds or self.healed_s
        deadline = time.monotonic() + seconds
        for node in self.processes:
            while True:
                self.check_alive(what)
                try:
                    client = redis.Redis("127.0.0.1", node.port, socket_timeout=2, socket_connect_timeout=2)
                    client.set(f"ready:{node.number}", "1")
                    client.close()
                    break
                except (redis.exceptions.RedisError, OSError) as error:
                    if time.monotonic() > deadline:
                        raise AssertionError(f"{what}: no write through node {node.number} within {seconds:.0f} s: "
                                             f"{error}") from error
                    time.sleep(0.05)

    def wait_whole(self, what: str, seconds: Optional[float] = None) -> None:
        """Until all nodes serve and vote: then the next of them may fail."""
        seconds = seconds or self.healed_s
        deadline = time.monotonic() + seconds
        self.wait_ready(what, seconds)
        while not all(node.counts() for node in self.nodes):
            self.check_alive(what)
            if time.monotonic() > deadline:
                missing = [node for node in self.nodes if not node.counts()]
                raise AssertionError(f"{what}: node {missing[0].number} does not vote within {seconds:.0f} s: "
                                     f"{missing[0].last_words()}")
            time.sleep(0.05)

    def write_pads(self, count: int) -> bool:
        """Large values that nobody looks at; false when one is refused, or not answered in time."""
        with redis.Redis("127.0.0.1", self.ports[0], socket_timeout=10) as client:
            try:
                return all(client.set("pad", bytes(1_000_000)) for _ in range(count))
            except (redis.exceptions.RedisError, OSError):
                return False

    def make_checkpoints(self) -> None:
        """Writes that nobody looks at, until each node has made another checkpoint."""
        # PBFT makes one after some thousand numbers, the others after some size.
        value = b"x" if self.protocol == "pbft" else bytes(1_000_000)
        before = [node.checkpoints() for node in self.nodes]
        deadline = time.monotonic() + self.healed_s
        with redis.Redis("127.0.0.1", self.ports[0], socket_timeout=10) as client:
            while any(node.checkpoints() <= count for node, count in zip(self.nodes, before)):
                assert time.monotonic() < deadline, f"no checkpoints within {self.healed_s:.0f} s of writing"
                with contextlib.suppress(redis.ResponseError):  # on a busy machine a write may time out
                    for _ in range(100 if self.protocol == "pbft" else 4):
                        client.set("pad", value)

    def end(self) -> None:
        for node in self.processes:
            node.resume()
            node.kill()
