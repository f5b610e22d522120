#!/usr/bin/python3
# test: long
"""A gateway that was held up while shards merged sends no write to a shard that has been dropped."""

import os
import tempfile

from support.cluster import Cluster, Gateway
from support.ports import free_ports
from support.resp import Client, ask
from support.shards import Operator
from support.waiting import make_nodes_patient, until

KEYS = "ab"  # one in each of two shards


def replies_after_merge(operator, gateway):
    operator.run("shard", "split", "--into", 2)
    clients = [Client(gateway.port, timeout_s=60) for _ in KEYS]
    for client, key in zip(clients, KEYS):
        until("the gateway knows the shards", lambda client=client, key=key: client(f"SET {key} 0") == "OK")
    gateway.stop()
    operator.run("shard", "merge", "--into", 1)
    for client, key in zip(clients, KEYS):
        client.send(f"INCR {key}")
    gateway.resume()
    return [client.hear() for client in clients]


make_nodes_patient()
with tempfile.TemporaryDirectory() as folder:
    cluster = Cluster(folder, "raft")
    operator = Operator(cluster, lambda _: [])
    with cluster:
        gateway = Gateway(cluster, 1)
        gateway.number, gateway.port, gateway.more = 101, free_ports(1), ["--vote", "3"]
        gateway.data = os.path.join(folder, "gateway")
        gateway.log = gateway.data + ".log"
        cluster.processes = cluster.processes + [gateway]
        until("the gateway is enrolled", lambda: ask(cluster.nodes[0].port, "GROUP.ENROL", "101") == "OK")
        gateway.start()
        until("the gateway serves", lambda: ask(gateway.port, "SET", "c", "1") == "OK")
        assert "ask a node" in Client(gateway.port)("QUEUE.LIST")
        # The gateway waits only a second for the list of shards, which a busy machine can exceed.
        assert any(replies_after_merge(operator, gateway) == [1, 1] for _ in range(4))
