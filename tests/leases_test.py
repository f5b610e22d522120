#!/usr/bin/python3
# test: long --protocol raft
# test: long --protocol paxos
"""Leased reads on real nodes: the leader answers while its followers are stopped, a paused leader reads nothing stale,
and groups and shards have leases too."""
import argparse
import subprocess
import tempfile

from support.cluster import Cluster
from support.program import PROGRAM
from support.resp import Client, ask
from support.waiting import until


def holder(nodes, name):
    """The node that holds the lease of that group, or None."""
    for node in nodes:
        if any(group["name"] == name and group["leased"] for group in node.status().get("groups", [])):
            return node
    return None


def await_holder(nodes, name, key):
    """The reads keep the group from resting."""
    return until(f"{name} has a lease", lambda: (ask(nodes[0].port, "GET", key), holder(nodes, name))[1])


def reads_alone(cluster, name, key, value):
    """Does the leader answer while no follower can? A slow machine may let the lease end first."""
    leader = await_holder(cluster.nodes, name, key)
    followers = [node for node in cluster.nodes if node is not leader]
    client = Client(leader.port)
    for node in followers:
        node.stop()
    reply = client(f"GET {key}")
    for node in followers:
        node.resume()
    assert reply == value or reply.startswith("-"), reply
    return reply == value


def paused_leader_reads_nothing_stale(cluster):
    old = await_holder(cluster.nodes, "default", "x")
    others = [node for node in cluster.nodes if node is not old]
    client = Client(old.port)
    assert client("GET x") == "old"
    old.stop()
    until("another leader writes", lambda: ask(others[0].port, "SET", "x", "new") == "OK")
    client.send("GET x")
    for node in others:  # so that only its clock can tell it
        node.stop()
    old.resume()
    until("the old leader has no lease", lambda: old.status() and holder([old], "default") is None)
    for node in others:
        node.resume()
    reply = client.hear()
    assert reply == "new" or reply.startswith("-"), reply


def wrong_options_are_refused(folder):
    for options, says in ((["--lease", "2s"], "up to 1s"), (["--lease", "60ms"], "twice the heartbeat"),
                          (["--lease", "500ms", "--protocol", "pbft"], "for raft and paxos")):
        done = subprocess.run([PROGRAM, "server", "--data", f"{folder}/refused", "--check-config", *options],
                              capture_output=True, text=True, timeout=30, check=False)
        assert done.returncode != 0 and says in done.stdout + done.stderr, done


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--protocol", default="raft")
    protocol = parser.parse_args().protocol
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, protocol, "--lease", "1s") as cluster:
        wrong_options_are_refused(folder)
        client = Client(cluster.nodes[0].port)
        assert "from 10 to 1000" in client(f"GROUP.CREATE g PROTOCOL {protocol} WITH lease 5000")
        assert "twice the heartbeat" in client(f"GROUP.CREATE g PROTOCOL {protocol} WITH lease 60")
        assert client(f"GROUP.CREATE g PROTOCOL {protocol} PREFIX g: WITH lease 1000") == "OK"
        for key in "x", "g:x":
            until(f"{key} is written", lambda key=key: client(f"SET {key} old") == "OK")
        until("default is read without followers", lambda: reads_alone(cluster, "default", "x", "old"))
        until("g is read without followers", lambda: reads_alone(cluster, "g", "g:x", "old"))
        paused_leader_reads_nothing_stale(cluster)

        cluster.wait_ready("after the pause")
        subprocess.run([PROGRAM, "shard", "split", "--into", "1", "--port", str(cluster.nodes[0].port)], check=True,
                       stdout=subprocess.DEVNULL, timeout=60)
        shard = next(name for name in client("GROUP.LIST") if name.startswith("shard-"))
        assert "lease=1000" in client(f"GROUP.INFO {shard}")
        until("the shard is read without followers", lambda: reads_alone(cluster, shard, "x", "new"))


if __name__ == "__main__":
    main()
