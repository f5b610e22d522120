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
from support.ports import free_ports
from support.program import PROGRAM, serve_cluster_clients_too
from support.resp import Client, ask
from support.waiting import make_nodes_patient, until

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
    assert connect(third).execute_command("LOCK.ACQUIRE", "door", "TTL", 3600000, "BOUND") > 0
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


def check_memory(cluster):
    """Only the memory of the nodes that have a key counts. The third node has a, and the others have b."""
    def refuses(node, *words):
        return str(ask(node.port, *words)).startswith("-OOM")

    for full, refused, taken in ((cluster.nodes[:2], "b", "a"), (cluster.nodes[2:], "a", "b")):
        for node in full:
            connect(node).config_set("maxmemory", 1)
        for node in cluster.nodes:
            until("a full shard refuses", lambda node=node, key=refused: refuses(node, "SET", key, "1"))
            until("the other takes writes", lambda node=node, key=taken: ask(node.port, "SET", key, "1") == "OK")
            until("a command for both is refused", lambda node=node: refuses(node, "MSET", "a", "1", "b", "1"))
        for node in full:
            connect(node).config_set("maxmemory", 0)
    until("all take writes", lambda: all(ask(node.port, "MSET", "a", "1", "b", "1") == "OK" for node in cluster.nodes))


def check_rights(cluster):
    """A script is held to its user's rights in a remote shard, and the client's node logs the denial."""
    third = cluster.nodes[2]
    assert ask(third.port, "ACL", "SETUSER", "shop", "on", "nopass", "~a", "~b", "+@all") == "OK"
    shop = Client(third.port)
    assert shop("AUTH shop any", "CLIENT SETNAME till") == ["OK", "OK"]
    for number, keys in enumerate((["1", "b"], ["2", "a", "b"])):
        assert "ACL failure" in shop(["EVAL", f"return redis.call('get', '{{b}}{number}')", *keys])
    sha = shop(["SCRIPT", "LOAD", "return redis.call('get', '{b}2')"])
    assert "ACL failure" in shop(f"EVALSHA_RO {sha} 1 b")
    assert shop.multi("SET a 2", "SET {b}3 2").startswith("-EXECABORT")
    entries = [dict(zip(entry[::2], entry[1::2])) for entry in shop("ACL LOG")]
    assert [entry["object"] for entry in entries] == ["{b}3", "{b}2", "{b}1", "{b}0"], entries
    assert all("name=till" in entry["client-info"] for entry in entries), entries
    assert not any(ask(node.port, "ACL", "LOG") for node in cluster.nodes[:2])


def hand_over_with_lock(cluster, name):
    """The third node takes a lock in a new group, leaves that group and hands over. Returns the lock's token."""
    first, _, third = cluster.nodes
    words = f"GROUP.CREATE {name} PROTOCOL {cluster.protocol} PREFIX {name}:".split()
    until("the group exists", lambda: "already" in str(ask(first.port, *words)))
    until("all nodes host it", lambda: all(hosts(node, name) for node in cluster.nodes))
    until("it serves", lambda: ask(third.port, "SET", f"{name}:key", "1") == "OK")
    token = Client(third.port, PATIENCE_S)(f"LOCK.ACQUIRE {name}:door TTL 3600000 BOUND")
    assert isinstance(token, int), token
    move(cluster, "remove 3", (1, 2), name)
    assert lock_nodes(first, name) in ([3], [])
    old = third.process
    try:
        third.start()
        assert old.wait(PATIENCE_S) == 0
    finally:
        old.kill()
    return token


def lock_nodes(node, name):
    """For each holder of that group's lock, the node to which it is bound, or 0."""
    info = Client(node.port, PATIENCE_S)(f"LOCK.INFO {name}:door")
    return [holder[holder.index("node") + 1] for holder in info[info.index("holders") + 1]]


def check_handover(cluster):
    """A lock outlasts the handover of its node, which has left the lock's group since it was taken.

    Until the lock is unbound, a stall of its node rightly ends it, and the test begins again. A lock that stays bound
    passes in no attempt. handover_nodes_test.c has the same case in virtual time, with only one attempt.
    """
    first, _, third = cluster.nodes
    third.more.append("--take-over")
    for name in ("left1", "left2", "left3"):
        token = hand_over_with_lock(cluster, name)
        if nodes := lock_nodes(first, name):
            break
        print(f"the lock in {name} has ended early")
    assert nodes == [0], nodes

    def begin():
        client = Client(third.port, PATIENCE_S)
        return client("TX.BEGIN LEASE 3600000", f"SET {name}:key 2") == ["OK", "OK"] and client

    # The end of this transaction shows that the group has given the node up.
    holder = until("a transaction holds the key", begin)
    third.kill()
    holder.close()
    until("the transaction is aborted", lambda: ask(first.port, "SET", f"{name}:key", "3") == "OK")
    assert Client(first.port, PATIENCE_S)(f"LOCK.RELEASE {name}:door {token}") == 1


def with_cluster_ports(folder, protocol):
    cluster, port = Cluster(folder, protocol), free_ports(3)
    for node in cluster.nodes:
        node.more = ["--cluster-client-port", str(port + node.number - 1)]
    return cluster


def check_counting(cluster):
    """A cluster client that starts at a port in mode `both` adds up each key once."""
    def counts_once():
        with redis.RedisCluster("127.0.0.1", cluster.nodes[2].port, socket_timeout=PATIENCE_S) as client:
            masters = client.get_primaries()
            found = [key for master in masters for key in client.keys("?", target_nodes=master)]
            return len(masters) == 2 and sorted(found) == [b"a", b"b"]

    until("each key counts once", counts_once, despite=(redis.RedisError, redis.exceptions.RedisClusterException))


def main():
    make_nodes_patient(election_timeout="1s")
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--protocol", default="raft")
    with tempfile.TemporaryDirectory() as folder, with_cluster_ports(folder, parser.parse_args().protocol) as cluster:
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
            check_counting(cluster)
            check_memory(cluster)
            check_rights(cluster)
            check_handover(cluster)
        except BaseException:
            for node in cluster.nodes:
                print(f"node {node.number}: {node.last_words()}")
            raise


if __name__ == "__main__":
    serve_cluster_clients_too()
    main()
