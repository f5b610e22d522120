#!/usr/bin/python3
# test: quick --protocol raft
# test: long with=plain --protocol paxos
"""Real processes, real faults: three nodes under six Redis clients, while nodes are killed, stopped and restarted.

What the clients saw is judged at the end (failure_clients.py).

usage: failure_test.py [--protocol NAME] [--seconds N] [--seed N] [--keep]

The seed decides the schedule of faults and the clients' choices; the timing of real processes it cannot decide.
"""
from __future__ import annotations

import argparse
import random
import time

from failure_clients import Load
from failure_cluster import add_options, chosen_seed, judged
from support.cluster import Cluster, Node


class Faults:
    """Strikes the cluster until the time is over; leaves it healed."""

    KINDS = ["kill leader", "kill follower", "stop leader", "stop follower", "kill all", "kill two", "stop and kill"]

    def __init__(self, cluster: Cluster, chooser: random.Random) -> None:
        self.cluster = cluster
        self.random = chooser
        self.struck: list[str] = []
        self.begin = time.monotonic()

    def pause(self, low: float, high: float) -> None:
        time.sleep(self.random.uniform(low, high))

    def targets(self, kind: str) -> list[Node]:
        leader = self.cluster.leader() or self.random.choice(self.cluster.nodes)
        others = [node for node in self.cluster.nodes if node is not leader]
        self.random.shuffle(others)
        return {"leader": [leader], "follower": others[:1], "all": [leader] + others, "two": [leader, others[0]],
                "kill": [leader, others[0]]}[kind.split()[-1]]

    def strike(self, kind: str) -> None:
        targets = self.targets(kind)
        numbers = ",".join(str(node.number) for node in targets)
        print(f"{time.monotonic() - self.begin:6.1f} s  {kind} (node {numbers})", flush=True)
        self.struck.append(kind)
        if kind == "stop and kill":
            targets[0].stop()
            self.pause(0.2, 0.8)
            targets[1].kill()
        else:
            for node in targets:
                node.stop() if kind.startswith("stop") else node.kill()
        self.pause(0.3, 2.5)
        for node in targets:
            if node.process is None:
                node.start()
            node.resume()
        self.pause(0.5, 2)

    def run(self, seconds: float) -> None:
        # Each kind once in a drawn order, then whatever is drawn.
        order = self.random.sample(self.KINDS, len(self.KINDS))
        while time.monotonic() - self.begin < seconds:
            self.cluster.check_alive("under faults")
            self.strike(order.pop() if order else self.random.choice(self.KINDS))


def run_test(folder: str, protocol: str, seconds: float, seed: int) -> list[str]:
    """Returns the complaints."""
    cluster = Cluster(folder, protocol)
    load = Load(cluster, seed)
    try:
        cluster.start()
        load.start()
        Faults(cluster, random.Random(seed)).run(seconds)
        cluster.wait_ready("healed")
        time.sleep(1)
        return load.judge()
    finally:
        cluster.end()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--seconds", type=float, default=40, help="of faults (40)")
    add_options(parser)
    options = parser.parse_args()
    seed = chosen_seed(options)
    judged(options, lambda folder: run_test(folder, options.protocol, options.seconds, seed))


if __name__ == "__main__":
    main()
