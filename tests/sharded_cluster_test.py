#!/usr/bin/python3
# test: online
"""What cluster clients and the monitoring tools see of a sharded cluster: three voters and a follower, with TLS between
them. The clients of ioredis and node-redis keep writing while shards split and move, and while a node is killed."""
import contextlib
import hashlib
import json
import os
import re
import subprocess
import tempfile
import time
import unittest

import redis

from support import npm
from support.cluster import Cluster, Gateway
from support.followers import add_followers
from support.ports import free_ports
from support.program import PROGRAM
from support.replicas import Replica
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
        others = [key for master in masters for key in client.keys("[^k]*", target_nodes=master)]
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


def replica_reads_writes(nodes):
    """It is not promised, so one try may fail. A replica that reads before it hears of the commit fails nearly all."""
    first = shards(nodes[0].port)[0]
    leader = Client(nodes[first["leader"] - 1].port)
    replicas = [Client(nodes[number - 1].port) for number in first["members"] if number != first["leader"]]
    for replica in replicas:
        replica("READONLY")

    def is_read(number):
        return leader(f"SET {{k2}} {number}") == "OK" and all(each("GET {k2}") == str(number) for each in replicas)

    def is_read_after_pause(number):
        time.sleep(0.15)  # a thrifty leader then sends the first write to all, and withholds the second from one
        return leader("SET {k2} first") == "OK" and is_read(number)

    return all(map(is_read, range(10))) and all(map(is_read_after_pause, range(10)))


def check_read_replica(replica):
    """Nothing is withheld from a read replica, so it need not ask the leader, which may be far away."""
    def local_reads():
        return int(re.search(r"local_reads:(\d+)", ask(replica.port, "INFO", "lockstep"))[1])

    def are_local():
        before = local_reads()
        for number in range(10):
            replies = client(f"SET {{k2}} {number}"), client("GET {k2}")
            assert replies == ("OK", str(number)), replies  # one is -MOVED, because a node has failed
        return local_reads() >= before + 10

    client = Client(replica.port)
    client("READONLY")
    until("a read replica reads from its own copy during writes", are_local, despite=AssertionError)


def has_one_subscriber(port, nodes):
    """Clients add PUBSUB up over the nodes."""
    with contextlib.closing(Client(port)) as subscriber:
        subscriber("SUBSCRIBE counted")
        return (sum(ask(node.port, "PUBSUB", "NUMSUB", "counted")[1] for node in nodes) == 1 and
                [name for node in nodes for name in ask(node.port, "PUBSUB", "CHANNELS", "c*")] == ["counted"])


def monitor_keeps_capitals(port):
    with contextlib.closing(Client(port)) as monitor:
        assert monitor("MONITOR") == "OK" and ask(port, "GET", "watched") is None
        while "watched" not in (line := monitor.hear()):
            pass
        return line.endswith('"GET" "watched"')


def check_topics(voter, follower):
    until("the topic exists", lambda: ask(voter.port, "GROUP.CREATE", "news", "SERVICE", "topic", "PREFIX", "n:") and
          ask(follower.port, "PUBLISH", "n:a", "first") == 0)
    large = "x" * 200_000

    def both_hear_both():
        subscribers = [Client(node.port) for node in (voter, follower)]
        return (all(subscriber("SUBSCRIBE n:b") == ["subscribe", "n:b", 1] for subscriber in subscribers) and
                all(isinstance(ask(node.port, "PUBLISH", "n:b", large), int) for node in (voter, follower)) and
                all(subscriber.hear() == ["message", "n:b", large] for subscriber in 2 * subscribers))

    until("a voter and a follower hear each other", both_hear_both, despite=OSError)


def check_gateway(cluster):
    gateway = Gateway(cluster, 1)
    gateway.number, gateway.port, gateway.more = 101, free_ports(1), ["--vote", "3"]
    gateway.data = os.path.join(cluster.folder, "gateway")
    gateway.log = gateway.data + ".log"
    cluster.processes = cluster.processes + [gateway]
    until("the gateway is enrolled", lambda: ask(cluster.nodes[0].port, "GROUP.ENROL", "101") == "OK")
    gateway.start()
    source = "return #KEYS"
    sha = hashlib.sha1(source.encode(), usedforsecurity=False).hexdigest()
    for _ in range(2):
        until("the gateway runs a script", lambda: ask(gateway.port, "EVAL", source, "1", "b") == 1)
        for _ in range(3):
            until("another shard has it too", lambda: ask(gateway.port, "EVALSHA", sha, "1", "a") == 1)
        until("the scripts are flushed", lambda: ask(gateway.port, "SCRIPT", "FLUSH") == "OK")

    def shards_at(node):
        rows = [dict(zip(row[::2], row[1::2])) for row in ask(node.port, "SHARD.LIST")]
        return [(row["name"], row["members"], row["leader"], row["keys"] > 0) for row in rows]

    until("the gateway has the figures", lambda: shards_at(gateway) == shards_at(cluster.nodes[0]), despite=KeyError)


def start_libraries(stack, nodes):
    try:
        npm.install_packages()
    except unittest.SkipTest as reason:
        print(f"without ioredis and node-redis: {reason}")
        return []
    npm.copy_sources()
    seeds = [f"127.0.0.1:{node.port}" for node in nodes]
    processes = [subprocess.Popen(["node", npm.WORK / "shard_client.mjs", package, *seeds], text=True,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE)
                 for package in ("ioredis-6", "redis-6")]
    for process in processes:
        stack.enter_context(process)
        stack.callback(process.kill)
    return processes


def libraries_are_well(processes, when):
    def is_well(process):
        print(file=process.stdin, flush=True)
        verdict = process.stdout.readline().strip()
        assert verdict == "ok", verdict
        return True

    for process in processes:
        until(f"{process.args[2]} is well {when}", lambda process=process: is_well(process), 60, AssertionError)


def check(cluster, stack):
    port = cluster.nodes[0].port
    libraries = start_libraries(stack, cluster.nodes)
    libraries_are_well(libraries, "before the split")
    until("the split", lambda: run(PROGRAM, "shard", "split", "--into", SHARDS, "-p", port).returncode == 0)
    nodes = cluster.nodes + add_followers(cluster, 1)
    until("the follower leads a shard", lambda: any(each["leader"] == 4 for each in shards(port)), seconds=90)
    until("all maps name the leaders", lambda: maps_name_leaders(nodes))
    until("each key counts once", lambda: each_key_counts_once(port), despite=PASSING)
    until("a replica reads what the master has acknowledged", lambda: replica_reads_writes(nodes),
          despite=(IndexError, OSError))
    until("CLUSTERSCAN finds each key", lambda: clusterscan(nodes[3].port) == sorted(KEYS))
    until("redis-cli accepts the cluster",
          lambda: run("redis-cli", "--cluster", "check", f"127.0.0.1:{port}").returncode == 0)
    until("redis-benchmark runs", lambda: run("redis-benchmark", "--cluster", "-p", port, "-c", 4, "-n", 200, "-t",
                                              "incr,lpush", "-q").stdout.count("requests per second") == 2)
    until("a subscriber counts once", lambda: has_one_subscriber(port, nodes), despite=(OSError, TypeError))
    until("MONITOR shows a command as it was sent", lambda: monitor_keeps_capitals(port),
          despite=(AssertionError, OSError))
    until("MEMORY MALLOC-STATS is no error", lambda: str(ask(port, "MEMORY", "MALLOC-STATS")).startswith("Stats not"))
    libraries_are_well(libraries, "after the moves")
    check_topics(nodes[0], nodes[3])
    check_monitoring(port)
    check_gateway(cluster)
    check_redirection(nodes)
    nodes.pop().kill()
    until("the maps leave the dead node out", lambda: maps_name_leaders(nodes))
    until("each key still counts once", lambda: each_key_counts_once(port), despite=PASSING)
    libraries_are_well(libraries, "after the kill")
    check_read_replica(Replica(cluster, 5, "--client-mode", "cluster"))


with contextlib.ExitStack() as ending:
    folder = ending.enter_context(tempfile.TemporaryDirectory())
    subprocess.run([PROGRAM, "certificates", "--hosts", "127.0.0.1"], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    TLS = ["--tls-cluster", "yes", "--tls-cert-file", f"{folder}/tls/node-1.crt", "--tls-key-file",
           f"{folder}/tls/node-1.key", "--tls-ca-cert-file", f"{folder}/tls/ca.crt"]
    os.environ["LOCKSTEP_THRIFTY_DELAY"] = "40ms"  # so that the leader withholds writes on a slow disk too
    check(ending.enter_context(Cluster(folder, "raft", "--client-mode", "cluster", *TLS)), ending)
