#!/usr/bin/python3
# test: long
"""A small write overtakes a flood of large ones, through RESP and etcd's API, and all of them succeed.

The writes go to one node while the other nodes are stopped. That node has long timeouts, so it takes this for a
slow group. The order of execution then shows how much it has admitted. But TCP gives up a connection that has been
blocked for some seconds, and a node that has lost its leader admits everything. A flood that took so long is repeated.
"""
import base64
import contextlib
import http.client
import json
import tempfile

from support import resp
from support.cluster import Cluster
from support.ports import free_ports
from support.waiting import TIMEOUT_S, until

FLOODS_MAX = 5
WRITERS = 600  # a node admits 16 MiB, which is 373 of them
LARGE, SMALL = b"v" * 45000, b"v"  # one read of the node takes a whole request, even in base64


class RespWriter(resp.Client):
    def write(self, value):
        self.send(["APPEND", "key", value])

    def place(self):
        """Waits for the answer, and returns a number that grows with the order of execution."""
        return int(self.hear())


class EtcdWriter(http.client.HTTPConnection):
    def __init__(self, port):
        super().__init__("127.0.0.1", port, TIMEOUT_S)

    def write(self, value):
        """The value is only compared, since a write that waits for the group's memory to grow loses its place."""
        compare = {"key": "aw==", "target": "VALUE", "value": base64.b64encode(value).decode()}
        put = {"request_put": {"key": "aw=="}}
        self.request("POST", "/v3/kv/txn", json.dumps({"compare": [compare], "failure": [put]}))

    def place(self):
        answer = json.load(self.getresponse())
        assert "header" in answer, answer
        return int(answer["header"]["revision"])


def knows_leaders(node):
    groups = node.status().get("groups", [])
    return len(groups) == 2 and all(group["leader"] for group in groups)


def stop_others(cluster):
    """False if that has interrupted an election, since a node without a leader admits everything."""
    for node in cluster.nodes[:-1]:
        node.stop()
    if knows_leaders(cluster.nodes[-1]):
        return True
    resume(cluster)
    return False


def resume(cluster):
    for node in cluster.nodes:
        node.resume()


def flood(cluster, kind, port):
    """False if the node has lost a leader meanwhile."""
    with contextlib.ExitStack() as stack:
        pinger = stack.enter_context(contextlib.closing(resp.Client(cluster.ports[-1])))
        until("the node knows its leaders", lambda: stop_others(cluster))
        writers = []
        for value in [LARGE] * WRITERS + [SMALL]:
            writers.append(stack.enter_context(contextlib.closing(kind(port))))
            writers[-1].write(value)
            for _ in range(3):  # the node's loop accepts the connection, reads it, and takes a turn
                assert pinger("PING") == "PONG"
        kept_leaders = knows_leaders(cluster.nodes[-1])
        resume(cluster)
        *large, small = [writer.place() for writer in writers]
    ahead = sum(place < small for place in large)
    print(f"{kind.__name__}: {ahead} of {WRITERS} large writes were executed before the small one")
    assert len(set(large)) == WRITERS
    assert ahead < WRITERS * 3 // 4 or not kept_leaders
    return kept_leaders


def takes_put(port):
    with contextlib.closing(EtcdWriter(port)) as writer:
        writer.write(SMALL)
        return writer.getresponse().status == 200


def main():
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
        cluster, etcd_port = Cluster(folder, "raft", "--request-timeout", "600s"), free_ports(1)
        cluster.nodes[-1].more += ["--election-timeout", "200s", "--etcd-port", str(etcd_port)]
        with cluster:
            until("the etcd port serves", lambda: takes_put(etcd_port))
            for kind, port in (RespWriter, cluster.ports[-1]), (EtcdWriter, etcd_port):
                assert any(flood(cluster, kind, port) for _ in range(FLOODS_MAX)), "each flood has cost a leader"


if __name__ == "__main__":
    main()
