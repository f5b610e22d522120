#!/usr/bin/python3
"""Transfers between accounts and a job queue, while a sharded cluster grows and shrinks, and nodes are killed."""
import contextlib
import itertools
import json
import random
import subprocess
import tempfile
import threading

from support.cluster import Cluster
from support.followers import add_followers, listing
from support.program import PROGRAM
from support.resp import Client, ask
from support.waiting import until

SHARDS, BALANCE, PAUSE_S, PATIENCE_S = 6, 1000, 0.02, 90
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
        job = str(next(self.numbers))
        call(client, f"LPUSH jobs {job}")
        self.accepted.append(job)

    def consume(self, client):
        if (job := call(client, "LMOVE jobs finished RIGHT LEFT")) is not None:
            self.taken.append(job)

    def check(self, port):
        until("the queue is empty", lambda: ask(port, "LMOVE", "jobs", "finished", "RIGHT", "LEFT") is None
              and ask(port, "LLEN", "jobs") == 0)
        finished = read(port, "LRANGE", "finished", "0", "-1")
        assert len(set(finished)) == len(finished), "a job was finished twice"
        assert self.taken and len(set(self.taken)) == len(self.taken), "a job was handed out twice"
        assert {*self.accepted, *self.taken} <= set(finished), "a job was lost"


def read(port, *words):
    return until(words[0], lambda: isinstance(reply := ask(port, *words), list) and reply)


def run(cluster, *words):
    """Each of these commands may be repeated after a failure, as when a leader changes."""
    def succeeds():
        done = subprocess.run([PROGRAM, *map(str, words), "-p", str(cluster.ports[0])], capture_output=True, text=True,
                              timeout=PATIENCE_S, check=False)
        if done.returncode != 0:
            print(words, done.stdout, done.stderr)
        return done.returncode == 0 and done
    return until(str(words), succeeds).stdout


def shards(cluster):
    return json.loads(run(cluster, "shard", "list", "-o", "json"))


def hosts(cluster):
    return {node for shard in shards(cluster) for node in shard["members"]}


def leader_of_default(cluster):
    number = until("default has a leader", lambda: listing(cluster.nodes[0])["groups"][0]["leader"],
                   despite=(KeyError, ValueError))
    return cluster.processes[number - 1]


def go_on(workers):
    for worker, count in [(worker, worker.done + 5) for worker in workers]:
        until(f"{worker.step.__name__} goes on", lambda worker=worker, count=count: worker.has_done(count), PATIENCE_S)


def direct(workers, nodes):
    """When this returns, no worker connects to any other node."""
    for worker in workers:
        worker.nodes = nodes
    go_on(workers)


def crash(node, workers):
    node.kill()
    go_on(workers)
    node.start()


def grow_and_shrink(cluster, workers):
    run(cluster, "shard", "split", "--into", SHARDS)
    slots = [ask(cluster.ports[0], "CLUSTER", "KEYSLOT", key) for key in ("jobs", "finished")]
    assert any(min(slots) < shard["first_slot"] <= max(slots) for shard in shards(cluster)), slots
    go_on(workers)
    joined = add_followers(cluster, 3)
    direct(workers, cluster.processes)
    crash(cluster.nodes[1], workers)
    until("each node has shards", lambda: run(cluster, "shard", "rebalance") is not None and len(hosts(cluster)) == 6)
    crash(joined[0], workers)
    until("a drain begins", lambda: ask(cluster.ports[0], "SHARD.DRAIN", "6") == "OK")
    crash(leader_of_default(cluster), workers)
    cluster.wait_ready("after the third crash")
    until("the cluster finishes the drain", lambda: 6 not in hosts(cluster), PATIENCE_S)
    direct(workers, cluster.nodes)
    run(cluster, "member", "replace", 5, 4)
    run(cluster, "member", "remove", 4, 6)
    until("all shards are back", lambda: [shard["members"] for shard in shards(cluster)] == [[1, 2, 3]] * SHARDS)
    go_on(workers)


def main():
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft", "--log-size", "16mb") as cluster:
        port, queue = cluster.ports[0], Queue()
        for account in ACCOUNTS:
            until("an account is opened", lambda account=account: ask(port, "SET", account, str(BALANCE)) == "OK")
        workers = [Worker(cluster.nodes, step) for step in (transfer, transfer, audit, queue.produce, queue.consume)]
        try:
            grow_and_shrink(cluster, workers)
        except BaseException:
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


main()
