#!/usr/bin/python3
# test: long timeout=600
"""Transfers between accounts and a job queue, while a sharded cluster grows from 3 to 9 machines and shrinks again.

Nodes are killed on the way, and once a whole zone. --seed chooses which, and when.
"""
import argparse
import contextlib
import itertools
import random
import tempfile
import threading
import time

from support.cluster import Cluster
from support.followers import listing
from support.resp import Client, ask, talk
from support.shards import PATIENCE_S, Operator, slot_of
from support.waiting import until

SHARDS, BALANCE, BACKLOG_MAX, PAUSE_S = 9, 1000, 50, 0.02
ACCOUNTS = [f"account:{number}" for number in range(12)]
UNCERTAIN = ("-INDETERMINATE", "-CLUSTERDOWN", "-TRYAGAIN", "-LOADING")


class Unanswered(Exception):
    """The cluster could not answer, as it may while a node dies."""


def call(client, *commands):
    """The reply to the last of the commands."""
    client.send(*commands)
    replies = [client.hear() for _ in commands]
    for reply in replies:
        if isinstance(reply, str) and reply.startswith("-"):
            assert reply.startswith(UNCERTAIN), (commands, replies)
            raise Unanswered(reply)
    return replies[-1]


class Worker(threading.Thread):
    """Repeats a step, and goes to another node every few steps."""

    def __init__(self, nodes, step):
        super().__init__(daemon=True)
        self.nodes, self.step, self.done, self.failure = nodes, step, 0, None
        self.ending = threading.Event()
        self.start()

    def run(self):
        try:
            while not self.ending.wait(PAUSE_S):
                port = random.choice(self.nodes).port
                with contextlib.suppress(OSError, Unanswered), contextlib.closing(Client(port)) as client:
                    for _ in range(5):
                        self.step(client)
                        self.done += 1
                        self.ending.wait(PAUSE_S)
        except Exception as error:  # the main thread raises it
            self.failure = error

    def has_done(self, count):
        if self.failure is not None:
            raise self.failure
        return self.done >= count


def transfer(client):
    payer, payee = random.sample(ACCOUNTS, 2)
    amount = random.randint(1, 50)
    reply = call(client, "MULTI", f"DECRBY {payer} {amount}", f"INCRBY {payee} {amount}", "EXEC")
    assert [type(each) for each in reply] == [int, int], reply


def audit(client):
    balances = call(client, ["MGET", *ACCOUNTS])
    assert sum(map(int, balances)) == BALANCE * len(ACCOUNTS), balances


class Queue:
    """The lists `jobs` and `finished` are in different shards."""

    def __init__(self):
        self.numbers, self.accepted, self.taken = itertools.count(), [], []

    def produce(self, client):
        if call(client, "LLEN jobs") >= BACKLOG_MAX:  # however long the test runs, the rest is soon finished
            return
        job = str(next(self.numbers))
        call(client, f"LPUSH jobs {job}")
        self.accepted.append(job)

    def consume(self, client):
        if (job := call(client, "LMOVE jobs finished RIGHT LEFT")) is not None:
            self.taken.append(job)

    def check(self, port):
        def is_emptied():
            talk(port, *["LMOVE jobs finished RIGHT LEFT"] * 50)
            return ask(port, "LLEN", "jobs") == 0

        until("the queue is empty", is_emptied, PATIENCE_S)
        finished = read(port, "LRANGE", "finished", "0", "-1")
        assert len(set(finished)) == len(finished), "a job was finished twice"
        assert self.taken and len(set(self.taken)) == len(self.taken), "a job was handed out twice"
        assert {*self.accepted, *self.taken} <= set(finished), "a job was lost"


def read(port, *words):
    return until(words[0], lambda: isinstance(reply := ask(port, *words), list) and reply)


def zone_of(number):
    return number % 3


def leader_of_default(operator):
    return operator.node(until("default has a leader", lambda: listing(operator.running()[0])["groups"][0]["leader"],
                               despite=(KeyError, ValueError)))


def go_on(workers):
    for worker, count in [(worker, worker.done + 5) for worker in workers]:
        until(f"{worker.step.__name__} goes on", lambda worker=worker, count=count: worker.has_done(count), PATIENCE_S)


def direct(workers, nodes):
    """When this returns, no worker connects to any other node."""
    for worker in workers:
        worker.nodes = nodes
    go_on(workers)


def grow_and_shrink(operator, workers, draw):
    cluster = operator.cluster

    def crash(*nodes):
        """Each worker, and `default`, must go on without these nodes."""
        time.sleep(draw.random() / 2)
        for node in nodes:
            node.kill()
        go_on(workers)
        operator.run("shard", "resume")
        for node in nodes:
            node.start()
        for node in nodes:
            until(f"node {node.number} is back", lambda node=node: read(node.port, "MGET", *ACCOUNTS))

    operator.run("shard", "set", "together-after-ms", 0)  # the payments are to cross shards
    until("a split begins", lambda: ask(cluster.ports[0], "SHARD.SPLIT", "INTO", str(SHARDS)) == "OK")
    crash(draw.choice(cluster.nodes))
    until("the split is finished", lambda: len(operator.shards()) == SHARDS, PATIENCE_S)
    slots = [slot_of(key) for key in ("jobs", "finished")]
    assert any(min(slots) < shard["first_slot"] <= max(slots) for shard in operator.shards()), slots
    operator.join(6)
    direct(workers, cluster.processes)
    crash(draw.choice(cluster.processes))
    until("each node is given shards", lambda: len(operator.hosts()) == 9, PATIENCE_S)
    zone = draw.randrange(3)
    crash(*[node for node in cluster.processes if zone_of(node.number) == zone])
    until("a drain begins", lambda: ask(cluster.ports[0], "SHARD.DRAIN", "9") == "OK")
    crash(leader_of_default(operator))
    until("the cluster finishes the drain", lambda: 9 not in operator.hosts(), PATIENCE_S)
    direct(workers, cluster.nodes)
    operator.run("member", "replace", 7, 4)
    with operator.begin("member", "remove", 4, 5, 6, 8, 9) as interrupted:
        crash(draw.choice(cluster.nodes))
        interrupted.kill()
    operator.run("member", "remove", 4, 5, 6, 8, 9)
    until("all shards are back", lambda: [shard["members"] for shard in operator.shards()] == [[1, 2, 3]] * SHARDS)
    go_on(workers)


def check(operator, draw):
    cluster, queue = operator.cluster, Queue()
    port = cluster.ports[0]
    for account in ACCOUNTS:
        until("an account is opened", lambda account=account: ask(port, "SET", account, str(BALANCE)) == "OK")
    workers = [Worker(cluster.nodes, step) for step in (transfer, transfer, audit, queue.produce, queue.consume)]
    try:
        grow_and_shrink(operator, workers, draw)
    except BaseException:
        print(*(operator.attempt("shard", verb)[1] for verb in ("list", "status")))
        for node in cluster.processes:
            print(f"node {node.number}, ended by itself: {node.died()}: {node.last_words()}")
        raise
    for worker in workers:
        worker.ending.set()
    for worker in workers:
        worker.join(PATIENCE_S)
        assert worker.has_done(1) and not worker.is_alive()
    assert sum(map(int, read(port, "MGET", *ACCOUNTS))) == BALANCE * len(ACCOUNTS)
    queue.check(port)
    print(", ".join(f"{worker.step.__name__}: {worker.done}" for worker in workers))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    draw = random.Random(parser.parse_args().seed)
    with tempfile.TemporaryDirectory() as folder:
        operator = Operator(Cluster(folder, "raft", "--log-size", "16mb"),
                            lambda number: ["--machine", f"m{number}", "--zone", f"z{zone_of(number)}"])
        with operator.cluster:
            check(operator, draw)


main()
