"""A sharded test cluster as its operator sees it: nodes with zones and machines, and the commands of the program."""
from __future__ import annotations

import binascii
import json
import subprocess
from typing import Callable

from support.cluster import Cluster, Node
from support.followers import Follower, is_ready, listing
from support.ports import free_ports
from support.program import PROGRAM
from support.waiting import until

PATIENCE_S = 120


def slot_of(key: str) -> int:
    """Of a key without a hash tag."""
    return binascii.crc_hqx(key.encode(), 0) % 16384


class Operator:
    """`options` gives the options of the node with that number. The cluster must not have started yet."""

    def __init__(self, cluster: Cluster, options: Callable[[int], list[str]]) -> None:
        self.cluster, self.options = cluster, options
        for node in cluster.nodes:
            node.more = options(node.number)

    def node(self, number: int) -> Node:
        return self.cluster.processes[number - 1]

    def running(self) -> list[Node]:
        return [node for node in self.cluster.processes
                if node.process is not None and not node.died() and not node.stopped]

    def join(self, count: int) -> list[Node]:
        """Starts new nodes with --join, and waits until they have joined. Without shards they become learners."""
        def has_joined(node: Node) -> bool:
            return is_ready(node) or any(each["node"] == node.number and not each["follower"]
                                         for each in listing(node)["nodes"])

        port, first = free_ports(count), len(self.cluster.processes) + 1
        nodes: list[Node] = [Follower(self.cluster, first + i, port + i) for i in range(count)]
        self.cluster.processes = self.cluster.processes + nodes
        for node in nodes:
            node.more = self.options(node.number)
            node.start()
            until(f"node {node.number} has joined", lambda node=node: has_joined(node), PATIENCE_S, despite=ValueError)
        return nodes

    def begin(self, *words: object) -> subprocess.Popen[str]:
        """Starts a subcommand at the first node that runs."""
        return subprocess.Popen([PROGRAM, *map(str, words), "-p", str(self.running()[0].port)], text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def attempt(self, *words: object) -> tuple[int, str]:
        """The exit status of a subcommand, and all that it has printed."""
        with self.begin(*words) as process:
            try:
                text = process.communicate(timeout=PATIENCE_S)[0]
            except subprocess.TimeoutExpired:
                process.kill()
                raise AssertionError(f"{words} does not end: {process.communicate()[0][-2000:]}") from None
        return process.returncode, text

    def run(self, *words: object) -> str:
        """Repeats a subcommand until it succeeds, since it may fail while a leader changes."""
        def succeeds() -> list[str]:
            status, text = self.attempt(*words)
            if status != 0:
                print(words, text, flush=True)
            return [text] if status == 0 else []
        return until(str(words), succeeds, PATIENCE_S)[0]

    def shards(self) -> list[dict]:
        return json.loads(self.run("shard", "list", "-o", "json"))

    def status(self) -> dict:
        return json.loads(self.run("shard", "status", "-o", "json"))

    def hosts(self) -> set[int]:
        """The nodes that have a copy of some shard."""
        return {node for shard in self.shards() for node in shard["members"]}
