#!/usr/bin/python3
# test: long --mib 16 --shards 8
"""A real cluster goes from one shard to many and back, while its nodes are killed.

Clients move money between accounts and work off a job queue meanwhile. Each change is sent under ONCE until it has a
reply, so at the end every balance and every job must be exactly as the clients believe. By default the cluster holds a
gigabyte and gets 24 shards, which takes several minutes."""
import argparse
import collections
import contextlib
import itertools
import random
import tempfile
import threading
import time

from support.cluster import Cluster
from support.resp import Client
from support.shards import Operator
from support.waiting import until

ACCOUNTS = [f"account:{number}" for number in range(40)]
VALUE_SIZE, PIPELINE, PATIENCE_S = 1000, 200, 900
PAY = "redis.call('DECRBY', KEYS[1], ARGV[1]) return redis.call('INCRBY', KEYS[2], ARGV[1])"


def is_error(reply):
    return isinstance(reply, str) and reply.split(" ")[0].lstrip("-") in {
        "TRYAGAIN", "INDETERMINATE", "CLUSTERDOWN", "ABORTED", "DEADLOCK", "LOADING"}


class Caller:
    """Sends a command to one node after the other, until it has a reply."""

    def __init__(self, cluster, seed):
        self.ports, self.random, self.client = [node.port for node in cluster.nodes], random.Random(seed), None
        self.tokens = (f"{seed}-{number}" for number in itertools.count())

    def attempt(self, commands):
        with contextlib.suppress(OSError, EOFError):
            self.client = self.client or Client(self.random.choice(self.ports))
            self.client.send(*commands)
            replies = [self.client.hear() for _ in commands]
            if not any(map(is_error, replies)):
                return replies
        if self.client is not None:
            self.client.close()
        self.client = None
        return None

    def many(self, commands):
        return until(str(commands[0])[:80], lambda: self.attempt(commands), 120)

    def call(self, *words):
        return self.many([tuple(map(str, words))])[0]

    def once(self, *words):
        return self.call("ONCE", next(self.tokens), *words)


class Clients:
    def __init__(self, cluster):
        self.balances, self.queued, self.done = collections.Counter(), [], []
        self.lock, self.stops, self.failures, self.rounds = threading.Lock(), threading.Event(), [], 0
        self.threads = [threading.Thread(target=self.repeat, args=(work, Caller(cluster, seed)))
                        for seed, work in enumerate([self.pay, self.pay, self.audit, self.produce, self.consume])]

    def repeat(self, work, caller):
        try:
            while not self.stops.wait(0.01):
                work(caller)
                self.rounds += 1
        except Exception as failure:  # the main thread reports it
            self.failures.append(failure)

    def pay(self, caller):
        (payer, payee), amount = caller.random.sample(ACCOUNTS, 2), caller.random.randrange(1, 100)
        reply = caller.once("EVAL", PAY, 2, payer, payee, amount)
        assert isinstance(reply, int), reply
        with self.lock:
            self.balances[payer] -= amount
            self.balances[payee] += amount

    def audit(self, caller):
        balances = caller.call("MGET", *ACCOUNTS)
        assert sum(int(each or 0) for each in balances) == 0, f"money has been made or lost: {balances}"

    def produce(self, caller):
        job = f"job-{len(self.queued)}"
        assert isinstance(reply := caller.once("RPUSH", "jobs:waiting", job), int), reply
        self.queued.append(job)

    def consume(self, caller):
        job = caller.once("LMOVE", "jobs:waiting", "jobs:active", "LEFT", "RIGHT")
        if job is not None:
            assert (reply := caller.once("LREM", "jobs:active", 1, job)) == 1, (job, reply)
            self.done.append(job)

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stops.set()
        for thread in self.threads:
            thread.join()
        assert not self.failures, self.failures


def value_of(number):
    return f"{number} ".ljust(VALUE_SIZE, "x")


def batches(count):
    return (range(first, min(first + PIPELINE, count)) for first in range(0, count, PIPELINE))


def reshape(operator, verb, count, dice):
    """Kills one node after the other until the cluster has that many shards."""
    kills, began = 0, time.monotonic()
    with operator.begin("shard", verb, "--into", count) as command:
        until(f"the {verb} has begun", lambda: operator.status()["pending"] > 0 or command.poll() is not None)
        while kills == 0 or operator.status()["pending"] > 0:
            assert time.monotonic() - began < PATIENCE_S, operator.run("shard", "status")
            victim = dice.choice(operator.cluster.nodes)
            victim.kill()
            time.sleep(dice.random())
            victim.start()
            kills += 1
            operator.cluster.wait_whole(f"node {victim.number} is back", PATIENCE_S)
            time.sleep(1 + dice.random() * min(kills, 8))
        command.kill()
    until(f"there are {count} shards", lambda: len(operator.shards()) == count, PATIENCE_S)
    print(f"{verb} into {count}: {time.monotonic() - began:.0f} s, {kills} kills", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=1024)
    parser.add_argument("--shards", type=int, default=24)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    count, dice = (options.mib << 20) // VALUE_SIZE, random.Random(options.seed)
    with tempfile.TemporaryDirectory() as folder:
        operator = Operator(cluster := Cluster(folder, "raft"), lambda number: [])
        with cluster:
            cluster.wait_ready("the cluster serves")
            caller = Caller(cluster, 99)
            operator.run("shard", "split", "--into", 1)
            operator.run("shard", "set", "split-ops", 0)
            operator.run("shard", "set", "together-after-ms", 0)  # the payments are to cross shards
            for batch in batches(count):
                assert set(caller.many([("SET", f"key:{n}", value_of(n)) for n in batch])) == {"OK"}
            with Clients(cluster) as clients:
                reshape(operator, "split", options.shards, dice)
                reshape(operator, "merge", 1, dice)
            cluster.check_alive("the transfers")
            assert len(clients.done) > 0 and len(clients.balances) > 1, "the clients have done nothing"
            balances = [int(each or 0) for each in caller.call("MGET", *ACCOUNTS)]
            assert balances == [clients.balances[a] for a in ACCOUNTS]
            assert clients.done + caller.call("LRANGE", "jobs:waiting", 0, -1) == clients.queued
            for batch in batches(count):
                assert caller.call("MGET", *(f"key:{n}" for n in batch)) == [value_of(n) for n in batch]
            probes = [f"ready:{node.number}" for node in cluster.nodes]  # which wait_ready writes
            others = caller.call("EXISTS", *ACCOUNTS, "jobs:waiting", "jobs:active", *probes)
            assert (size := caller.call("DBSIZE")) == count + others, (size, count, others)
            print(f"{clients.rounds} rounds of the clients, {len(clients.done)} jobs")


if __name__ == "__main__":
    main()
