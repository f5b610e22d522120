#!/usr/bin/python3
"""Incremental checkpoints on real nodes: after restarts, at a member that lags, in backups, without their base, and
in a shard that is split."""
import glob
import os
import tempfile

from gateway_cluster import Up, run
from support.cluster import Cluster
from support.ports import free_ports
from support.resp import Client, ask
from support.waiting import make_nodes_patient, until

KEYS, VALUE_BYTES = 500, 10000  # enough data for increments
FIELDS = 1000  # of a hash that an increment must not hold whole
WHOLE_BYTES_MIN = (KEYS - 10) * VALUE_BYTES
ASKED = ["DBSIZE", "GET key:0", "GET key:1", "GETRANGE key:2 0 2", "PEXPIRETIME key:3", "EXISTS key:4",
         f"STRLEN key:{KEYS - 1}", "LRANGE list 0 -1", "HLEN hash", "HGET hash 0", "HGET hash 7", "HSTRLEN hash 999"]
FAR_MS = 4102444800000
FOUND = [KEYS, "new", None, "\0x\0", FAR_MS, 0, VALUE_BYTES, ["a", "b"], FIELDS - 1, "new", None, 1000]


def files(node):
    """Of its checkpoints, the oldest first."""
    return sorted(glob.glob(os.path.join(node.data, "checkpoint-0-*[0-9]")))


def save(node):
    """The bytes of the checkpoint that SAVE writes, and whether it is an increment."""
    before = node.status()["counters"]
    assert Client(node.port)("GET key:0", "SAVE")[1] == "OK"
    after = node.status()["counters"]
    return tuple(after[name] - before[name] for name in ("checkpoint_bytes", "checkpoints_incremental"))


def has_it_all(port):
    until(f"port {port} has the data", lambda: Client(port)(*ASKED) == FOUND, despite=(OSError,))


def change(client):
    """And enough log that a member which misses this needs a checkpoint."""
    assert client("SET key:0 new", "DEL key:1", "SETRANGE key:2 1 x", f"PEXPIREAT key:3 {FAR_MS}", "PEXPIRE key:4 1",
                  "RPUSH list b") == ["OK", 1, VALUE_BYTES, 1, 1, 2]
    assert client("HSET hash 0 new", "HDEL hash 7") == [0, 1]
    for _ in range(12):
        assert client(["SET", "pad", bytes(250000)]) == "OK"
    assert client("DEL pad ready:1 ready:2 ready:3") == 4


def opens_as_one_node(root):
    port = free_ports(1)
    cluster = Up(root, port, "--nodes", "1")
    try:
        has_it_all(port)
    finally:
        cluster.kill()


def main(folder):
    make_nodes_patient()
    with Cluster(folder, "raft", "--log-size", "16mb") as cluster:
        first, second, third = cluster.nodes
        client = Client(first.port)
        client(*(f"SETRANGE key:{number} {VALUE_BYTES - 1} x" for number in range(KEYS)), "RPUSH list a")
        client(*(["HSET", "hash", str(number), bytes(1000)] for number in range(FIELDS)))
        third.kill()
        for node in first, second:
            until("the others serve", lambda port=node.port: ask(port, "SET", "ready:1", "1") == "OK")
            assert save(node)[0] > WHOLE_BYTES_MIN
        bases = {node: files(node)[-1] for node in (first, second)}
        change(Client(first.port))
        for node in first, second:
            size, increments = save(node)
            assert increments > 0 and size < WHOLE_BYTES_MIN / 10, (size, increments)

        third.start()
        has_it_all(third.port)
        assert third.status()["counters"]["adoptions"] > 0
        assert os.path.getsize(files(third)[-1]) > WHOLE_BYTES_MIN

        backup = os.path.join(folder, "backup")
        run("backup", "save", backup, "-p", str(first.port), "--hold", "1s")
        run("restore", backup, "--data", os.path.join(folder, "restored", "data"), "--nodes", "1")
        opens_as_one_node(os.path.join(folder, "restored"))

        # A node that runs notices that its base is gone.
        os.remove(bases[second])
        assert ask(second.port, "SET", "key:0", "new") == "OK"
        assert save(second)[0] > WHOLE_BYTES_MIN

        cluster.end()
        run("recover", first.data, "--former-nodes", "1,2,3", "--data", os.path.join(folder, "recovered", "data"),
            "--nodes", "1")
        opens_as_one_node(os.path.join(folder, "recovered"))

        # One that starts without it says so, and is filled by the others.
        os.remove(bases[first])
        for node in cluster.nodes:
            node.start()
        for node in cluster.nodes:
            has_it_all(node.port)
        with open(first.log, encoding="utf-8") as log:
            assert f"{os.path.basename(bases[first])} is missing" in log.read()
        until("the node votes again", first.counts)

        # The new shard begins as a copy of the increment and its base.
        for node in cluster.nodes:
            until("an increment is written",
                  lambda each=node: ask(each.port, "SET", "key:0", "new") == "OK" and save(each)[1] > 0)
        assert ask(first.port, "SHARD.PAUSE") == "OK"
        until("a split begins", lambda: ask(first.port, "SHARD.SPLIT", "INTO", "2") == "OK")
        until("the split has ended", lambda: len(ask(first.port, "SHARD.LIST") or []) == 2)
        cluster.end()
        for node in cluster.nodes:
            node.start()
        for node in cluster.nodes:
            has_it_all(node.port)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="lockstep-increments-") as temporary:
        for name in "restored", "recovered":
            os.mkdir(os.path.join(temporary, name))
        main(temporary)
