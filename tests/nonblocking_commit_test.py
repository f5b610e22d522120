#!/usr/bin/python3
"""Three-phase commit and Paxos Commit on real nodes: kill -9 of the coordinator, and of a participant, at every step.

A step is a message between the coordinator, node 1, and a participant, node 2, which a relay swallows. Each step has a
group of tills, so one kill strikes all. The survivors must decide while the dead is dead, and it must come to the same.
"""
import collections
import contextlib
import socket
import tempfile
import threading
import time

import redis

from gateway_cluster import Servers, connect, status, works
from relays import Relays
from support.waiting import until

NODES = (1, 2, 3)
TIMEOUT_S = 2  # three-phase commit is right only while nobody is as late as this
THREE, PAXOS = "three-phase-commit", "paxos-commit"
VOTE_REQUEST, VOTE_COMMIT, GLOBAL_COMMIT, ACK = 0, 1, 3, 5  # cohort.h
PREPARE_COMMIT, READY_COMMIT, ACCEPTED = 7, 8, 10  # three_phase_commit.h, paxos_commit.h
ID_SIZE = 12  # every message begins with its transaction
COMMIT, ABORT, EITHER = [{b"7"}], [{None}], [{b"7"}, {None}]

Step = collections.namedtuple("Step", "protocol message sender receiver outcomes")  # if node 1 dies, if node 2 does
STEPS = dict(enumerate((  # by group: they are numbered as they are created
    Step(THREE, VOTE_REQUEST, 1, 2, (ABORT, ABORT)),
    Step(THREE, VOTE_COMMIT, 2, 1, (ABORT, ABORT)),
    Step(THREE, PREPARE_COMMIT, 1, 2, (EITHER, COMMIT)),
    Step(THREE, READY_COMMIT, 2, 1, (COMMIT, COMMIT)),
    Step(THREE, GLOBAL_COMMIT, 1, 2, (COMMIT, COMMIT)),
    Step(THREE, ACK, 2, 1, (COMMIT, COMMIT)),
    Step(PAXOS, VOTE_REQUEST, 1, 2, (ABORT, ABORT)),
    Step(PAXOS, VOTE_COMMIT, 2, 1, (EITHER, ABORT)),
    Step(PAXOS, ACCEPTED, 2, 1, (COMMIT, COMMIT)),
    Step(PAXOS, GLOBAL_COMMIT, 1, 2, (COMMIT, COMMIT)),
), 1))


class Trap:
    """Swallows each group's step, of the transactions that begin from now on."""

    def __init__(self):
        self.begun, self.caught, self.sprung = set(), set(), threading.Event()

    def swallows(self, group, message, sender, receiver, body):
        if message == VOTE_REQUEST:
            self.begun.add((group, body[:ID_SIZE]))
        if (group, body[:ID_SIZE]) not in self.begun or group not in STEPS:
            return False
        if (message, sender, receiver) != STEPS[group][1:4]:
            return False
        self.caught.add(group)
        if self.caught == set(STEPS):
            self.sprung.set()
        return True


def pays_in(port, group):
    try:
        return connect(port).incrby(f"g{group}:later", 1)
    except (redis.RedisError, OSError):
        return False


def all_idle(cluster, nodes):
    """Is nothing undecided there?"""
    rows = status(cluster.port + 3)
    roles = [group["role"] for node in nodes for group in rows.get(node, {}).get("groups", [])]
    return roles.count("idle") == len(nodes) * len(STEPS)


def balances(cluster, nodes, name):
    until(f"nodes {nodes} have decided", lambda: all_idle(cluster, nodes))
    return {group: {connect(cluster.port + node).get(f"g{group}:{name}") for node in nodes} for group in STEPS}


def kill_at_every_step(cluster, relays, victim):
    """False: the machine was so slow that timeouts may have come first."""
    for group in STEPS:
        until(f"group {group} commits", lambda at=group: pays_in(cluster.port + 1, at))
    trap = relays.trap = Trap()
    began = name = time.monotonic()
    with contextlib.ExitStack() as clients:
        for group in STEPS:
            client = clients.enter_context(socket.create_connection(("127.0.0.1", cluster.port + 1)))
            client.sendall(f"INCRBY g{group}:{name} 7\r\n".encode())
        trap.sprung.wait(TIMEOUT_S)
        cluster.nodes[victim].kill()
    relays.trap = None
    in_time = time.monotonic() - began < TIMEOUT_S
    decided = balances(cluster, [node for node in NODES if node != victim], name)
    for group, step in STEPS.items():
        allowed = step.outcomes[victim - 1] if in_time else EITHER
        assert decided[group] in allowed, f"node {victim} killed at {step}: the others hold {decided[group]}"
    cluster.start(victim)
    until(f"node {victim} is back", lambda: works(cluster.port + victim))
    assert balances(cluster, NODES, name) == decided
    return in_time


def main():
    with tempfile.TemporaryDirectory() as root:
        cluster = Servers(root, len(NODES), "raft", "--lab", "yes", "--election-timeout", f"{TIMEOUT_S}s")
        relays = Relays(cluster)
        try:
            for node in NODES:
                cluster.start(node)
            until("the cluster serves", lambda: all(works(cluster.port + node) for node in NODES))
            for group, step in STEPS.items():
                connect(cluster.port + 1).execute_command("GROUP.CREATE", f"g{group}", "PROTOCOL", step.protocol,
                                                          "SERVICE", "till", "PREFIX", f"g{group}:")
            until("all nodes know the groups", lambda: all_idle(cluster, NODES))
            for victim in (1, 2):
                until("every step is reached", lambda at=victim: kill_at_every_step(cluster, relays, at), 120)
        finally:
            cluster.end()
        print(f"coordinator and participant killed at {len(STEPS)} steps")


if __name__ == "__main__":
    main()
