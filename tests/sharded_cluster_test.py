#!/usr/bin/python3
"""What cluster clients and the monitoring tools see of a sharded cluster: three voters and a follower."""
import json
import subprocess
import tempfile

import redis

from support.cluster import Cluster
from support.followers import add_followers
from support.program import PROGRAM
from support.resp import Client, ask
from support.waiting import until

SHARDS = 4
KEYS = {f"k{number}" for number in range(100)}
PASSING = (redis.exceptions.RedisError, redis.exceptions.RedisClusterException, OSError)


def run(*words):
    return subprocess.run(list(map(str, words)), capture_output=True, text=True, check=False)


def shards(port):
    return json.loads(run(PROGRAM, "shard", "list", "-o", "json", "-p", port).stdout or "[]")


def maps_name_leaders(nodes):
    ports = {node.number: node.port for node in nodes}
    leaders = [[each["first_slot"], each["last_slot"], ports.get(each["leader"])] for each in shards(nodes[0].port)]
    maps = [ask(node.port, "CLUSTER", "SLOTS") for node in nodes]
    return all(isinstance(ranges, list) and [[*each[:2], each[2][1]] for each in ranges] == leaders for ranges in maps)


def each_key_counts_once(port):
    with redis.RedisCluster("127.0.0.1", port, decode_responses=True, socket_timeout=5) as client:
        for key in KEYS:
            client.set(key, key)
        masters = client.get_primaries()
        listed = [key for master in masters for key in client.keys("k*", target_nodes=master)]
        size = sum(client.dbsize(target_nodes=master) for master in masters)
        others = [key for master in masters for key in client.keys("ready:*", target_nodes=master)]
        return (len(masters) > 1 and sorted(listed) == sorted(client.scan_iter("k*")) == sorted(KEYS) and
                size == len(KEYS) + len(set(others)) and client.cluster_countkeysinslot(client.keyslot("k7")) == 1 and
                client.cluster_get_keys_in_slot(client.keyslot("k7"), 5) == ["k7"])


def clusterscan(port):
    cursor, keys = "0", []
    while isinstance(reply := ask(port, "CLUSTERSCAN", cursor, "MATCH", "k*"), list):
        cursor = reply[0]
        keys += reply[1]
        if cursor == "0":
            break
    return sorted(keys)


def check_monitoring(port):
    until("doctor finds nothing", lambda: run(PROGRAM, "doctor", "-p", port).returncode == 0)
    until("status shows the slots", lambda: "12288-16383" in run(PROGRAM, "status", "-p", port).stdout)
    until("top counts the keys", lambda: len(KEYS) <= sum(
        shard.get("keys", 0) for shard in json.loads(run(PROGRAM, "top", "-o", "json", "-p", port).stdout)["shards"]),
        despite=ValueError)


def check_redirection(nodes):
    """A connection that is older than a change of leaders is sent to the new one. `k2` is in the first shard."""
    def is_redirected():
        first = shards(nodes[0].port)[0]
        others = [node for node in nodes if node.number in first["members"] and node.number != first["leader"]]
        client = Client(others[0].port)
        client("GET k2")
        run(PROGRAM, "leader", "transfer", others[1].number, "--group", first["name"], "-p", nodes[0].port)
        return any(client("GET k2") == f"-MOVED 449 127.0.0.1:{others[1].port}" for _ in range(200))

    until("a MOVED names the new leader", is_redirected, despite=(IndexError, OSError))


def check(cluster):
    port = cluster.nodes[0].port
    until("the split", lambda: run(PROGRAM, "shard", "split", "--into", SHARDS, "-p", port).returncode == 0)
    nodes = cluster.nodes + add_followers(cluster, 1)
    until("the follower leads a shard", lambda: any(each["leader"] == 4 for each in shards(port)), seconds=90)
    until("all maps name the leaders", lambda: maps_name_leaders(nodes))
    until("each key counts once", lambda: each_key_counts_once(port), despite=PASSING)
    until("CLUSTERSCAN finds each key", lambda: clusterscan(nodes[3].port) == sorted(KEYS))
    until("redis-cli accepts the cluster",
          lambda: run("redis-cli", "--cluster", "check", f"127.0.0.1:{port}").returncode == 0)
    check_monitoring(port)
    check_redirection(nodes)
    nodes.pop().kill()
    until("the maps leave the dead node out", lambda: maps_name_leaders(nodes))
    until("each key still counts once", lambda: each_key_counts_once(port), despite=PASSING)


with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft", "--client-mode", "cluster") as running:
    check(running)
