#!/usr/bin/python3
# test: long
"""The shard tool names a key that does not fit twice, and refuses a first split that would stop at it."""

import json
import tempfile

from support.cluster import Cluster
from support.resp import Client
from support.shards import Operator
from support.waiting import make_nodes_patient, until

make_nodes_patient()
with tempfile.TemporaryDirectory() as folder:
    cluster = Cluster(folder, "raft", "--memory-limit", "128mb", "--disk-limit", "1mb")
    operator = Operator(cluster, lambda _: [])
    with cluster:
        client = Client(cluster.nodes[0].port, timeout_s=60)
        until("the nodes have granted memory", lambda: operator.status()["slot_room"] < 128 << 20)
        size = operator.status()["slot_room"] * 6 // 10
        assert client("SELECT 3") == "OK"
        until("the key is written", lambda: client(f"SETRANGE big {size - 1} x") == size)

        assert "The key big takes" in operator.run("shard", "split", "--into", 4, "--dry-run")
        slots = json.loads(operator.run("shard", "split", "--into", 4, "--dry-run", "-o", "json"))["large_slots"]
        assert [(slot["key"], slot["slot"]) for slot in slots] == [("big", 6392)], slots
        status, text = operator.attempt("shard", "split", "--into", 4)
        assert status == 1 and "The key big takes" in text and "the first split is refused" in text, text
        assert operator.shards() == [] and operator.status()["pending"] == 0

        until("the key is deleted", lambda: client("DEL big") in (0, 1))
        assert "The key" not in operator.run("shard", "split", "--into", 2)
        assert len(operator.shards()) == 2
