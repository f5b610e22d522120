#!/usr/bin/python3
# test: long builds timeout=2400 --build
# test: long after=upgrade_test_build timeout=900 --protocol raft
# test: long after=upgrade_test_build timeout=900 --protocol paxos
# test: long after=upgrade_test_build timeout=900 --protocol pbft
"""A cluster is upgraded node by node, under load, from release 1.0 to this program.

The release is built from the repository's own history, into the build folder, where it stays for the next run. A
gateway, where there is one, is exchanged in the middle too. While both programs run together one node is killed, one
goes back to the old program, and one loses its disk and is filled by others. One node holds the level back, so that
another can go back even when all were upgraded, until it is raised. What the clients saw is judged at the end
(failure_clients.py).

usage: upgrade_test.py [--old PROGRAM] [--protocol NAME] [--rounds N] [--seed N] [--keep] [--build]

The seed decides which nodes are taken and the clients' choices. In a checkout without the release's commit the test is
skipped.
"""
from __future__ import annotations

import argparse
import fcntl
import os
import random
import subprocess
import sys
import time
from typing import Optional

import redis

from failure_clients import Load
from failure_cluster import add_options, chosen_seed, judged
from gateway_cluster import refused, run, status
from support.cluster import Cluster, Node
from support.program import PROGRAM, SOURCE
from support.waiting import until

RELEASE, LEVEL = "55f5fd2a", 11  # its commit, and its highest level
BUILD = os.environ.get("LOCKSTEP_BUILD") or os.path.join(SOURCE, "build")
FILLED_S = 120.0
SKIPPED = 77


def build_release() -> str:
    """The released program's path. Builds it, or what is missing of it."""
    git = ["git", "-C", SOURCE]
    known = subprocess.run([*git, "cat-file", "-e", f"{RELEASE}^{{commit}}"], check=False, text=True,
                           stderr=subprocess.PIPE)
    if known.returncode != 0:
        print(f"upgrade_test: skipped, the release's commit {RELEASE} is not in this checkout: {known.stderr.strip()}")
        sys.exit(SKIPPED)
    folder = os.path.join(BUILD, f"release-{RELEASE}")
    source, build = os.path.join(folder, "source"), os.path.join(folder, "build")
    os.makedirs(source, exist_ok=True)
    with open(os.path.join(folder, "lock"), "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(os.path.join(build, "build.ninja")):
            archive = subprocess.run([*git, "archive", RELEASE], check=True, stdout=subprocess.PIPE).stdout
            subprocess.run(["tar", "-xC", source], input=archive, check=True)
            # Its speed does not matter here, and without optimisation it compiles in a third of the time.
            options = ["-DCMAKE_BUILD_TYPE=Release", "-DCMAKE_C_FLAGS_RELEASE=-O0", "-DLOCKSTEP_TESTS=OFF"]
            subprocess.run(["cmake", "-S", source, "-B", build, "-G", "Ninja", *options], check=True,
                           stdout=subprocess.DEVNULL)
        subprocess.run(["cmake", "--build", build, "--target", "lockstep", "lessons"], check=True,
                       stdout=subprocess.DEVNULL)
    return os.path.join(build, "lockstep")


class Upgrade:
    """The cluster's way from the old program to the new one. After each step all nodes must serve and vote."""

    def __init__(self, cluster: Cluster, old: str, chooser: random.Random, disks: bool) -> None:
        self.cluster, self.old, self.random, self.disks = cluster, old, chooser, disks
        self.begin = time.monotonic()

    def say(self, text: str) -> None:
        print(f"{time.monotonic() - self.begin:6.1f} s  {text}", flush=True)

    def kind(self, node: Node) -> str:
        return "old" if node.program == self.old else "new"

    def well(self, what: str, seconds: Optional[float] = None) -> None:
        self.cluster.wait_whole(what, seconds)
        time.sleep(self.random.uniform(0.2, 1))

    def exchange(self, node: Node, program: str) -> None:
        how = self.random.choice(["ended", "killed"])
        node.end() if how == "ended" else node.kill()
        node.program = program
        self.say(f"node {node.number} was {how} and comes back with the {self.kind(node)} program")
        node.start()
        self.well(f"node {node.number} has the {self.kind(node)} program")

    def kill(self, node: Node) -> None:
        self.say(f"node {node.number}, with the {self.kind(node)} program, is killed")
        node.kill()
        time.sleep(self.random.choice([0, 0.5]))
        node.start()
        self.well(f"node {node.number} is back")

    def lose_disk(self, node: Node) -> None:
        """All others are there, as it takes to fill it."""
        if not self.disks:
            return
        self.say(f"node {node.number}, with the {self.kind(node)} program, loses its disk")
        node.kill()
        node.lose_disk()
        node.start()
        self.well(f"node {node.number} is filled", FILLED_S)

    def takes_write(self, node: Node) -> bool:
        try:
            with redis.Redis("127.0.0.1", node.port, db=3, socket_timeout=30) as client:  # not the load's database
                return bool(client.set("upgraded", "x"))
        except redis.exceptions.RedisError:
            return False

    def go_back_and_raise(self, holder: Node, other: Node) -> None:
        time.sleep(1.5)  # a leader looks once a second whether the level can rise
        until("the holder is known", lambda: other.status().get("level_held_by") == holder.number)
        seen = status(other.port)[other.number]
        assert seen["level"] == LEVEL < seen["level_newest"], f"the level is not held: {seen}"
        self.exchange(other, self.old)
        assert f"stays {LEVEL}: node {other.number}" in refused("level", "raise", "-p", str(holder.port))
        self.exchange(other, PROGRAM)
        until("all are connected", lambda: all(peer["connected"] for peer in other.status()["peers"]))
        assert run("level", "raise", "-p", str(other.port)) == f"the cluster is at level {seen['level_newest']}"

    def run(self) -> None:
        first, second, *rest = self.random.sample(self.cluster.nodes, len(self.cluster.nodes))
        # A group all of whose members are upgraded early must not make them refuse the others.
        with redis.Redis("127.0.0.1", second.port, socket_timeout=30) as client:
            client.execute_command("GROUP.CREATE", "early", "PROTOCOL", "raft", "MEMBERS", second.number)
        self.cluster.make_checkpoints()
        self.exchange(first, PROGRAM)
        self.lose_disk(first)  # the old ones fill it
        self.kill(self.cluster.leader() or second)
        self.exchange(first, self.old)
        first.more = ["--hold-level"]
        self.exchange(first, PROGRAM)
        self.exchange(second, PROGRAM)
        if self.cluster.gateway is not None:
            self.exchange(self.cluster.gateway, PROGRAM)
        self.cluster.make_checkpoints()
        self.lose_disk(rest[0])  # new ones help to fill it
        for node in rest:
            self.exchange(node, PROGRAM)
        self.go_back_and_raise(first, second)
        self.say("all nodes are killed at once")
        for node in self.cluster.nodes:
            node.kill()
        for node in self.cluster.nodes:
            node.start()
        self.well("all nodes have the new program")
        until("writes are served", lambda: self.takes_write(self.cluster.gateway or second))


def run_test(folder: str, old: str, protocol: str, seed: int, disks: bool) -> list[str]:
    """Returns the complaints."""
    cluster = Cluster(folder, protocol)
    for process in cluster.processes:
        process.program = old
    load = Load(cluster, seed)
    try:
        cluster.start()
        load.start()
        Upgrade(cluster, old, random.Random(seed), disks).run()
        return load.judge()
    finally:
        cluster.end()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--rounds", type=int, default=1, help="upgrades, each of a new cluster (1)")
    parser.add_argument("--build", action="store_true", help="only build the release")
    parser.add_argument("--old", type=os.path.abspath, metavar="PROGRAM", help="that of release 1.0, if you have it")
    add_options(parser)
    options = parser.parse_args()
    old = options.old or build_release()
    if options.build:
        return
    seed = chosen_seed(options)

    # An old member of PBFT that lost its disk takes up to a minute until it votes again: too long for every run.
    disks = options.protocol != "pbft" or options.rounds > 1

    def rounds(folder: str) -> list[str]:
        for number in range(options.rounds):
            inner = os.path.join(folder, f"round-{number}")
            os.mkdir(inner)
            complaints = run_test(inner, old, options.protocol, seed + number, disks)
            if complaints:
                return [f"seed {seed + number}: {complaint}" for complaint in complaints]
        return []

    judged(options, rounds)


if __name__ == "__main__":
    main()
