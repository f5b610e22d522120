#!/usr/bin/python3
"""Measures the connections and the received messages of idle nodes, in real clusters on this machine.

    LOCKSTEP_PROGRAM=build/lockstep tests/idle_traffic.py 9 100

Each argument is the size of a cluster. Three of its nodes vote in `default`, and the others follow it.
"""
from __future__ import annotations

import os
import statistics
import sys
import tempfile
import time

from support.cluster import Cluster, Node
from support.followers import add_followers

SETTLE_S, MEASURE_S = 12, 5
ESTABLISHED = "01"


def connections(node: Node) -> int:
    assert node.process is not None
    folder = f"/proc/{node.process.pid}"
    own = {os.readlink(f"{folder}/fd/{name}") for name in os.listdir(f"{folder}/fd")}
    with open(f"{folder}/net/tcp", encoding="ascii") as table:
        rows = [line.split() for line in table]
    return sum(row[3] == ESTABLISHED and f"socket:[{row[9]}]" in own for row in rows)


def received(node: Node) -> tuple[int, float]:
    return node.status()["counters"]["messages_in"], time.monotonic()


def measure(size: int) -> None:
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft") as cluster:
        roles: dict[str, list[Node]] = {"voters": cluster.nodes, "followers": [*add_followers(cluster, size - 3)]}
        time.sleep(SETTLE_S)
        links = {node: connections(node) for node in cluster.processes}
        before = {node: received(node) for node in cluster.processes}
        time.sleep(MEASURE_S)
        after = {node: received(node) for node in cluster.processes}
        for role, nodes in roles.items():
            rates = [(after[node][0] - before[node][0]) / (after[node][1] - before[node][1]) for node in nodes]
            counts = [links[node] for node in nodes]
            print(f"{size} nodes, {role}: connections median {statistics.median(counts):.0f}, most {max(counts)}; "
                  f"messages per second median {statistics.median(rates):.0f}, most {max(rates):.0f}", flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 2 or not all(word.isdigit() and 4 <= int(word) <= 160 for word in sys.argv[1:]):
        sys.exit("usage: idle_traffic.py SIZE..., with each size from 4 to 160")
    for argument in sys.argv[1:]:
        measure(int(argument))
