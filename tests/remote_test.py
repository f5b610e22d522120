#!/usr/bin/python3
# test: long --protocol raft
# test: long --protocol paxos
"""A node serves a shard that it does not host, while the shard moves and while its leader is killed."""

import argparse
import subprocess
import tempfile
import threading

import redis
from support.cluster import Cluster
from support.program import PROGRAM
from support.waiting import until

PATIENCE_S = 60


def connect(node, **options):
    return redis.Redis("127.0.0.1", node.port, socket_timeout=PATIENCE_S, decode_responses=True, **options)


def hosts(node, name="shard-1"):
    return any(group["name"] == name for group in node.status().get("groups", []))


def attempt(function):
    try:
        return function()
    except redis.RedisError:
        return None


def move(cluster, change, numbers, name="shard-1"):
    command = [PROGRAM, "member", *change.split(), "--group", name, "--k", "0"]
    command += ["--address", f"127.0.0.1:{cluster.nodes[0].port}"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert done.returncode == 0, done
    for node in cluster.nodes:
        until(f"node {node.number} follows the move", lambda node=node: hosts(node, name) == (node.number in numbers))


class Counter(threading.Thread):
    """Increments a key through one node. An INDETERMINATE reply may or may not have counted."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.client, self.going, self.value, self.errors = connect(node), True, 0, []
        self.wrong = None

    def run(self):
        unsure = 0
        while self.going:
            try:
                value = self.client.incr("counter")
                if not self.value < value <= self.value + 1 + unsure or int(self.client.get("counter")) < value:
                    self.wrong = (self.value, value)
                self.value, unsure = value, 0
            except redis.ResponseError as error:
                self.errors.append(str(error))
                unsure += 1


def waiter(node, key, results):
    thread = threading.Thread(target=lambda: results.append(connect(node).blpop(key, 0)), daemon=True)
    thread.start()
    until("a client waits", lambda: connect(node).info("clients")["blocked_clients"] == 1)
    return thread


def check_moves(cluster):
    """The third node leaves the shard, joins it again and leaves again. Its clients notice nothing."""
    third = cluster.nodes[2]
    listener = connect(third).pubsub(ignore_subscribe_messages=True)
    listener.subscribe("__keyspace@0__:counter")
    assert listener.parse_response()[0] == "subscribe"
    results = []
    thread = waiter(third, "jobs", results)
    counter = Counter(third)
    counter.start()
    changes = {"remove 3": (1, 2), "add 3": (1, 2, 3), "remove 1 3": (2,), "replace 2 1": (1,), "add 2": (1, 2)}
    for change, members in changes.items():
        move(cluster, change, members)
        reached = counter.value
        until("the counter goes on", lambda reached=reached: counter.value > reached + 20)
    counter.going = False
    counter.join(PATIENCE_S)
    assert counter.wrong is None, counter.wrong
    assert all(error.startswith(("INDETERMINATE no answer", "CLUSTERDOWN")) for error in counter.errors), counter.errors
    connect(third).rpush("jobs", "first")
    thread.join(PATIENCE_S)
    assert results == [("jobs", "first")], results
    total = int(connect(third).get("counter"))
    connect(third).append("counter", "!")
    events = [listener.parse_response()[2] for _ in range(total + 1)]
    assert events == ["incrby"] * total + ["append"], len(events)
    print(f"{total} increments, {len(counter.errors)} timeouts")


def check_commands(third):
    client = connect(third)
    large = "x" * (3 << 20)
    assert client.set("large", large) and client.get("large") == large and client.getdel("large") == large
    pipeline = client.pipeline(transaction=False)
    for number in range(2000):
        pipeline.set("key", number).get("key")
    assert pipeline.execute()[1::2] == [str(number) for number in range(2000)]
    assert client.execute_command("WAIT", 1, 0) == 1
    assert client.blpop("nothing", 0.05) is None


def check_dead_node(cluster):
    """The waiters and the bound locks of a node that dies end."""
    first, _, third = cluster.nodes
    assert connect(third).execute_command("LOCK.ACQUIRE", "door", "TTL", 3600000) > 0
    blocked = connect(third).connection_pool.get_connection("BLPOP")
    blocked.send_command("BLPOP", "orphan", 0)
    until("a client waits", lambda: connect(third).info("clients")["blocked_clients"] == 1)
    third.kill()
    client = connect(first)
    until("the lock is free", lambda: attempt(lambda: client.execute_command("LOCK.ACQUIRE", "door", "TTL", 1000)))
    until("a push is answered", lambda: attempt(lambda: connect(first).rpush("orphan", "kept")))
    assert connect(first).lindex("orphan", 0) == "kept"
    third.start()
    until("the restarted node serves", lambda: attempt(lambda: connect(third).lpop("orphan")) == "kept")


def check_failover(cluster):
    """A waiter and a cache at a node without a replica outlast the restart of each replica."""
    third = cluster.nodes[2]
    cache = connect(third).connection_pool.get_connection("GET")
    invalidations = connect(third).pubsub()
    invalidations.execute_command("CLIENT", "ID")
    cache.send_command("CLIENT", "TRACKING", "ON", "REDIRECT", invalidations.parse_response())
    assert cache.read_response() == "OK"
    invalidations.subscribe("__redis__:invalidate")
    invalidations.parse_response()
    cache.send_command("GET", "a")
    assert cache.read_response() == "1"
    results = []
    thread = waiter(third, "jobs", results)
    for node in cluster.nodes[:2]:
        node.kill()
        node.start()
        until("the shard serves again", lambda node=node: attempt(lambda: connect(node).set("b", 1)))
        until("also through the remote member", lambda: attempt(lambda: connect(third).set("b", 2)))
    until("a write is answered", lambda: attempt(lambda: connect(cluster.nodes[0]).set("a", 2)))
    assert invalidations.parse_response()[2] in (["a"], None)
    attempt(lambda: connect(cluster.nodes[0]).rpush("jobs", "second"))
    thread.join(PATIENCE_S)
    assert results == [("jobs", "second")], results


def check_transactions(cluster):
    """A transaction spans two shards that have no node in common. The key b is in slot 3300, and a in 15495."""
    first = connect(cluster.nodes[0])
    until("the split begins", lambda: attempt(lambda: first.execute_command("GROUP.SPLIT", "shard-1", 8192)))
    until("the heir is hosted", lambda: all(hosts(node, "shard-2") for node in cluster.nodes[:2]))
    for node in cluster.nodes:
        until("the heir serves", lambda node=node: attempt(lambda: connect(node).set("a", 0)))
    move(cluster, "add 3", (1, 2, 3), "shard-2")
    move(cluster, "remove 1 2", (3,), "shard-2")
    for node in cluster.nodes:
        transaction = connect(node).pipeline().set("a", node.number).set("b", node.number)
        assert transaction.execute() == [True, True]
        assert all(connect(other).get(key) == str(node.number) for other in cluster.nodes for key in "ab")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--protocol", default="raft")
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, parser.parse_args().protocol) as cluster:
        first = connect(cluster.nodes[0])
        until("notifications are on", lambda: attempt(lambda: first.config_set("notify-keyspace-events", "KA")))
        until("balancing is off", lambda: attempt(lambda: first.execute_command("SHARD.PAUSE")))
        until("the split begins", lambda: attempt(lambda: first.execute_command("GROUP.SPLIT", "default", 0)))
        until("all nodes host the shard", lambda: all(hosts(node) for node in cluster.nodes))
        until("the shard serves", lambda: all(attempt(lambda: connect(node).set("a", 1)) for node in cluster.nodes))
        try:
            check_moves(cluster)
            check_commands(cluster.nodes[2])
            check_dead_node(cluster)
            check_failover(cluster)
            check_transactions(cluster)
        except BaseException:
            for node in cluster.nodes:
                print(f"node {node.number}: {node.last_words()}")
            raise


if __name__ == "__main__":
    main()
