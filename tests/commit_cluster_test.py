#!/usr/bin/python3
"""The variants of two-phase commit on real nodes: kill -9 of the coordinator, and of a participant, at every step.

A step is a message between the coordinator, node 1, and a participant, node 2. The nodes talk through relays, which
swallow that message and report it: its sender has then forced what it had to, and its receiver knows nothing of it.
One of the two is killed at that point. Each variant is a group of tills, and all take each step together.
"""
import collections
import contextlib
import itertools
import socket
import tempfile
import threading

import redis

from gateway_cluster import Servers, connect, works
from relays import Relays
from support.waiting import until

NODES = (1, 2, 3)
BASIC, ABORTS, COMMITS = VARIANTS = ("two-phase-commit", "presumed-abort", "presumed-commit")
GROUPS = dict(enumerate(VARIANTS, 1))  # numbered as they are created
VOTE_REQUEST, VOTE_COMMIT, VOTE_ABORT, GLOBAL_COMMIT, GLOBAL_ABORT, ACK = range(6)  # two_phase_commit_table.h
ID_SIZE = 20  # every message begins with its transaction

Step = collections.namedtuple("Step", "message sender receiver commits variants")
STEPS = (
    Step(VOTE_REQUEST, 1, 2, False, VARIANTS),
    Step(VOTE_COMMIT, 2, 1, False, VARIANTS),
    Step(GLOBAL_COMMIT, 1, 2, True, VARIANTS),
    Step(ACK, 2, 1, True, (BASIC, ABORTS)),
    Step(GLOBAL_ABORT, 1, 2, False, VARIANTS),
    Step(ACK, 2, 1, False, (BASIC, COMMITS)),
)


class Trap:
    """Swallows a step of the transactions that begin from now on; where they are to abort, node 3's vote too."""

    def __init__(self, step):
        self.step, self.begun, self.caught, self.aborted = step, set(), set(), False
        self.sprung = threading.Event()

    def swallows(self, group, message, sender, receiver, body):
        variant, transaction = GROUPS.get(group), body[:ID_SIZE]
        if message == VOTE_REQUEST and variant is not None:
            self.begun.add((variant, transaction))
        if (variant, transaction) not in self.begun:
            return False
        self.aborted |= message == GLOBAL_ABORT
        if (message, sender, receiver) != self.step[:3]:
            return (message, sender, self.step.commits) == (VOTE_COMMIT, 3, False)
        self.caught.add(variant)
        if self.caught == set(self.step.variants):
            self.sprung.set()
        return True


def pays_in(port, variant):
    try:
        return connect(port).incrby(f"{variant}:later", 1)
    except (redis.RedisError, OSError):
        return False


def settle(cluster):
    """A later transaction commits only when every node has decided those before."""
    for variant in VARIANTS:
        until(f"{variant} commits again", lambda at=variant: pays_in(cluster.port + 1, at))


def kill_at(cluster, relays, step, victim, name):
    """False: the step was not reached."""
    trap = relays.trap = Trap(step)
    with contextlib.ExitStack() as clients:
        for variant in step.variants:
            client = clients.enter_context(socket.create_connection(("127.0.0.1", cluster.port + 1)))
            client.sendall(f"INCRBY {variant}:{name} 7\r\n".encode())
        reached = trap.sprung.wait(5) and not (step.commits and trap.aborted)  # as on a slow machine
        if reached:
            cluster.nodes[victim].kill()
    relays.trap = None
    if reached:
        cluster.start(victim)
    settle(cluster)
    for variant in step.variants:
        balances = {connect(cluster.port + node).get(f"{variant}:{name}") for node in NODES}
        allowed = [{b"7" if step.commits else None}] if reached else [{b"7"}, {None}]
        assert balances in allowed, f"{variant}, node {victim} killed at {step}: the nodes hold {balances}"
    return reached


def main():
    with tempfile.TemporaryDirectory() as root:
        cluster = Servers(root, len(NODES), "raft", "--lab", "yes", "--election-timeout", "400ms")
        relays, names = Relays(cluster), itertools.count()
        try:
            for node in NODES:
                cluster.start(node)
            until("the cluster serves", lambda: all(works(cluster.port + node) for node in NODES))
            for variant in VARIANTS:
                connect(cluster.port + 1).execute_command("GROUP.CREATE", variant, "PROTOCOL", variant, "SERVICE",
                                                          "till", "PREFIX", f"{variant}:")
            until("all nodes know the groups", lambda: all(works(cluster.port + node) for node in NODES))
            settle(cluster)
            for step, victim in itertools.product(STEPS, (1, 2)):
                until(f"{step} is reached", lambda at=(step, victim): kill_at(cluster, relays, *at, next(names)), 120)
        finally:
            cluster.end()
        print(f"{2 * len(STEPS)} kills in {next(names)} attempts")


if __name__ == "__main__":
    main()
