#!/usr/bin/python3
"""A cluster whose memory for data is mostly full becomes sharded.

split_memory_test.py MIB   gives each node that much memory, adds three nodes, and prints the most that each has taken
"""
import glob
import itertools
import os
import re
import sys
import tempfile
import threading

from support.cluster import Cluster
from support.resp import Client, ask
from support.shards import PATIENCE_S, Operator
from support.waiting import until

IS_LONG = len(sys.argv) > 1
LIMIT_MIB, SHARDS = (int(sys.argv[1]), 4) if IS_LONG else (64, 2)
VALUE_BYTES, BATCH = 4000, 64
SPARE_BYTES = 256 << 10  # less than a slice, and more than the writer adds
FILL = "for i = ARGV[1], ARGV[2] - 1 do redis.call('set', 'key:' .. i, string.rep('x', ARGV[3])) end return 1"


def keys_for(percent):
    return (LIMIT_MIB << 19) * percent // 100 // (VALUE_BYTES + 100)


def fill(port, first, end):
    for at in range(first, end, BATCH):
        until("keys are written",
              lambda at=at: ask(port, "EVAL", FILL, "0", str(at), str(min(at + BATCH, end)), str(VALUE_BYTES)) == 1)


def count(port):
    return until("DBSIZE is answered", lambda: isinstance(reply := ask(port, "DBSIZE"), int) and reply)


def used_bytes(port):
    return int(re.search(r"used_memory:(\d+)", ask(port, "INFO", "memory"))[1])


def size_of_default(node):
    return sum(map(os.path.getsize, glob.glob(os.path.join(node.data, "checkpoint-0-*"))))


class Writer(threading.Thread):
    """Makes some keys longer, which takes memory."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.client, self.ending, self.refusals = Client(port), threading.Event(), []
        self.start()

    def run(self):
        number = 0
        while not self.ending.wait(0.02):
            number += 1
            self.client.send(f"APPEND key:{number % 100} more")
            if str(reply := self.client.hear()).startswith("-OOM"):
                self.refusals.append(reply)


def main():
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(folder, "raft", "--memory-limit", f"{LIMIT_MIB}mb", "--disk-limit", "1mb",
                          "--log-size", "16mb")
        operator = Operator(cluster, lambda number: [])
        with cluster:
            port = cluster.ports[0]
            before = count(port)
            fill(port, 0, keys_for(85))
            # The keys that are on their way must not make the nodes evict.
            settings = ("maxmemory", str(used_bytes(port) + SPARE_BYTES)), ("maxmemory-policy", "allkeys-random")
            for node, setting in itertools.product(cluster.nodes, settings):
                until("CONFIG SET", lambda at=node.port, setting=setting: ask(at, "CONFIG", "SET", *setting) == "OK")
            operator.join(3 if IS_LONG else 0)
            writer = Writer(port)
            operator.run("shard", "split", "--into", SHARDS)
            if IS_LONG:
                operator.run("shard", "rebalance")
            writer.ending.set()
            writer.join(PATIENCE_S)
            assert not writer.refusals, writer.refusals[0]
            assert len(operator.shards()) == SHARDS, operator.shards()
            assert count(port) == before + keys_for(85), (count(port), ask(port, "INFO", "stats"))
            until("the checkpoints of default hold at most its last slices",
                  lambda: size_of_default(cluster.nodes[0]) < (LIMIT_MIB << 20) // 8, despite=OSError)
            cluster.check_alive("after the splits")
            for node in cluster.processes if IS_LONG else []:
                with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
                    print(node.number, [line.split() for line in status if line.startswith(("VmHWM", "VmRSS"))])


main()
