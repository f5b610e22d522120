#!/usr/bin/python3
# test: long --protocol raft
# test: extra --protocol paxos
"""`lockstep shard repair` on three real nodes whose shards have two copies: from a copy, from a backup, and empty."""
import argparse
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[4] / "tests"))
from support.cluster import Cluster  # noqa: E402
from support.program import PROGRAM  # noqa: E402
from support.resp import Client, ask  # noqa: E402
from support.shards import slot_of  # noqa: E402
from support.waiting import make_nodes_patient, until  # noqa: E402

KEYS = 300


def tool(cluster, *words, status=0):
    done = subprocess.run([PROGRAM, *words, "-p", str(cluster.nodes[0].port)], capture_output=True, text=True,
                          timeout=120, check=False)
    assert status is None or done.returncode == status, (words, done.returncode, done.stdout, done.stderr)
    return done.stdout + done.stderr


def shards(cluster):
    return json.loads(tool(cluster, "shard", "list", "-o", "json"))


def settle(cluster, copies):
    until(f"each shard has {copies} copies",
          lambda: all(len(shard["members"]) == copies and shard["state"] == "ok" for shard in shards(cluster)), 90)


def keys_of(shard):
    return [f"k{i}" for i in range(KEYS) if shard["first_slot"] <= slot_of(f"k{i}") <= shard["last_slot"]]


def await_leaderless(cluster, names):
    until("the shards have no leader",
          lambda: all(shard["state"] == "leaderless" for shard in shards(cluster) if shard["name"] in names))


def from_copy(cluster, shard, keys, token):
    name, port = shard["name"], cluster.nodes[0].port
    assert f"shard repair {name}" in tool(cluster, "doctor", status=None)
    said = tool(cluster, "shard", "repair", name, status=1)
    assert "node 3 does not answer" in said and "from the copy of" in said and "Nothing was changed" in said, said
    assert "must name the shard" in tool(cluster, "shard", "repair", name, "--accept-loss", "yes", status=1)
    await_leaderless(cluster, [name])
    assert "serves again" in tool(cluster, "shard", "repair", name, "--accept-loss", name)
    assert [ask(port, "GET", key) for key in keys] == ["new"] * len(keys)
    assert int(ask(port, "LOCK.ACQUIRE", f"{{{keys[0]}}}later", "TTL", "1000")) > token
    assert "needs no repair" in tool(cluster, "shard", "repair", name, "--accept-loss", name, status=1)


def from_backup(cluster, shard, keys, backup, torn_key):
    """A repair that was recorded and got no further comes first."""
    name, port = shard["name"], cluster.nodes[0].port
    until("a repair is recorded", lambda: ask(port, "REPAIR.BEGIN", str(shard["group"]), "0", "7", "1", "2") and
          any(at["state"] == "repairing" for at in shards(cluster)))
    until("the node refuses a piece with a wrong checksum",
          lambda: "not the next piece" in ask(port, "REPAIR.PUT", str(shard["group"]), "7", "4", "0", "1", "bytes"))
    assert "a repair has begun and has not finished" in tool(cluster, "doctor", status=None)
    said = tool(cluster, "shard", "repair", name, backup, "--accept-loss", name)
    assert "would be deleted" in said and "An earlier repair" in said and "serves again" in said, said
    assert "may be torn: 1" in said and torn_key in said, said
    assert [ask(port, "GET", key) for key in keys] == ["old"] * len(keys)


def from_nothing(cluster):
    tool(cluster, "shard", "set", "copies", "1")
    settle(cluster, 1)
    shard = next(shard for shard in shards(cluster) if shard["members"] != [1])
    name, lost = shard["name"], cluster.nodes[shard["members"][0] - 1]
    key = keys_of(shard)[0]
    lost.kill()
    await_leaderless(cluster, [name])
    assert "no node that answers has a copy" in tool(cluster, "shard", "repair", name, "--accept-loss", name, status=1)
    assert "All its keys" in tool(cluster, "shard", "repair", name, "--empty", "--accept-loss", name)
    assert Client(cluster.nodes[0].port)(f"EXISTS {key}", f"INCR {key}") == [0, 1]
    lost.start()
    until("the old member serves the new state", lambda: ask(lost.port, "GET", key) == "1")


def run(cluster, backup):
    first, _, third = cluster.nodes
    client = Client(first.port)
    client(*(f"SET k{i} old" for i in range(KEYS)))
    tool(cluster, "shard", "split", "--into", "3")
    tool(cluster, "shard", "set", "copies", "2")
    settle(cluster, 2)
    tool(cluster, "shard", "pause")
    assert "needs no repair" in tool(cluster, "shard", "repair", shards(cluster)[0]["name"], status=1)
    tool(cluster, "backup", "save", backup)
    client(*(f"SET k{i} new" for i in range(KEYS)))
    (whole,) = [shard for shard in shards(cluster) if 3 not in shard["members"]]
    one, other = [shard for shard in shards(cluster) if 3 in shard["members"]]
    keys = {shard["name"]: keys_of(shard) for shard in (whole, one, other)}
    served, torn = keys[whole["name"]][0], f"{{{keys[whole['name']][0]}}}torn"
    assert client(f"MSET {torn} 1 {{{keys[other['name']][0]}}}torn 1") == "OK"
    token = client(f"LOCK.ACQUIRE {{{keys[one['name']][0]}}}lock TTL 1000")
    third.kill()
    await_leaderless(cluster, [one["name"], other["name"]])
    from_copy(cluster, one, keys[one["name"]], token)
    assert ask(first.port, "GET", served) == "new"
    from_backup(cluster, other, keys[other["name"]], backup, "torn")
    pairs = [f"{names[0]} both" for names in keys.values()]
    assert client("MSET " + " ".join(pairs)) == "OK"
    third.start()
    tool(cluster, "shard", "resume")
    settle(cluster, 2)
    for node in cluster.nodes:
        node.kill()
    cluster.start()
    for node in cluster.nodes:
        assert Client(node.port)(*(f"GET {names[0]}" for names in keys.values()), "DBSIZE") == ["both"] * 3 + [KEYS + 4]
    tool(cluster, "backup", "save", backup)
    tool(cluster, "shard", "list")
    subprocess.run([PROGRAM, "backup", "check", backup], check=True, stdout=subprocess.DEVNULL)
    from_nothing(cluster)
    cluster.check_alive("at the end")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--protocol", default="raft")
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder:
        with Cluster(folder, parser.parse_args().protocol, "--log-size", "16mb") as cluster:
            run(cluster, os.path.join(folder, "backup"))


main()
