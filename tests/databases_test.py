#!/usr/bin/python3
"""Databases and replicated settings on three nodes and a gateway: across groups, a failover and a restart."""
import contextlib
import json
import signal
import tempfile

import redis

from gateway_cluster import Servers, works
from groups_test import refused
from support.resp import Client, ask, talk
from support.waiting import until

LIBRARY = "#!lua name=one\nredis.register_function('peek', function(keys) return redis.call('get', keys[1]) end)"


def say(port, text):
    """The answers to commands with semicolons between them."""
    return talk(port, *(command.split() for command in text.split(";")))


def settings(cluster):
    node, gateway = cluster.port + 2, cluster.port
    until("node 1's option holds for all", lambda: say(gateway, "CONFIG GET *-policy")[0][1] == "volatile-ttl")
    assert say(node, "CONFIG SET hash-max-ziplist-value 1kb timeout 900 notify-keyspace-events EA hz 50") == ["OK"]
    assert say(gateway, "CONFIG GET hash-max-listpack-value timeout notify*") == [
        ["timeout", "0", "hash-max-listpack-value", "1024", "notify-keyspace-events", "AE"]]
    until("the note", lambda: cluster.nodes[2].said("parameter hz"))
    refused(say(node, "CONFIG SET maxmemory-samples 9 timeout x")[0], "'timeout'")
    assert say(node, "CONFIG GET maxmemory-samples")[0][1] == "5"
    assert say(node, "MULTI; CONFIG SET set-max-intset-entries 1 timeout 0; SADD s 1 2; OBJECT ENCODING s;"
                     "CONFIG GET timeout; EXEC")[-1] == ["OK", 2, "hashtable", ["timeout", "0"]]


def cluster_client(cluster):
    """It needs a port in cluster mode, because the default mode says "standalone" after SELECT."""
    def select(connection):
        connection.on_connect()
        connection.send_command("SELECT", 3)
        connection.read_response()

    with redis.RedisCluster("127.0.0.1", cluster.slots_port, redis_connect_func=select) as client:
        assert client.zadd("{z}1", {"a": 1}) == client.zunionstore("{z}2", ["{z}1"]) == 1
    assert say(cluster.port, "EXISTS {z}2; SELECT 3; EXISTS {z}2; FLUSHALL") == [0, "OK", 1, "OK"]


def digests(cluster):
    def digest(text):
        return say(cluster.port + 1, f"FLUSHALL; {text}; DEBUG DIGEST")[-1]

    assert digest("PING") == "0" * 40
    assert digest("SADD k a b; HSET h a 1 b 2") == digest("HSET h b 2 a 1; SADD k b a")
    different = ["SET k a", "SET k a EX 900", "SET l a", "SELECT 1; SET k a", "RPUSH k a b", "RPUSH k b a", "SADD k a",
                 "SADD k b", "HSET k a 1", "HSET k a 2", "ZADD k 1 a", "ZADD k 2 a", "XADD k 1 a 1", "XADD k 2 a 1"]
    assert len({digest(text) for text in different}) == len(different)


def failover(cluster):
    """The leader is frozen while the requests are on their way to it, so they are handed in again."""
    leader = until("a leader", lambda: json.loads(ask(cluster.port + 1, "LOCKSTEP", "STATUS"))["groups"][0]["leader"])
    other = cluster.port + leader % 3 + 1
    commands = "SELECT 4; INCR n; SELECT 5; INCRBY n 2; MULTI; INCR n; SELECT 6; INCRBY n 7; EXEC; INCR n".split(";")
    with contextlib.closing(Client(other, timeout_s=60)) as client:
        cluster.nodes[leader].signal(signal.SIGSTOP)
        assert client(*commands) == ["OK", 1, "OK", 2, "OK", *["QUEUED"] * 3, [3, "OK", 7], 8]
    cluster.nodes[leader].kill()
    cluster.start(leader)
    expected = [None, "OK", "1", "OK", "3", "OK", "8"]
    until("the former leader has them", lambda: say(
        cluster.port + leader, "GET n; SELECT 4; GET n; SELECT 5; GET n; SELECT 6; GET n") == expected)


def groups(cluster):
    node, gateway = cluster.port + 1, cluster.port
    assert ask(node, "FUNCTION", "LOAD", LIBRARY) == "one"
    assert say(node, "GROUP.CREATE g PROTOCOL paxos PREFIX g:") == ["OK"]
    until("the group works", lambda: works(node, "g:x") and works(gateway, "g:x"))
    assert say(node, "SADD g:s 1 2; OBJECT ENCODING g:s; SET g:x 1; FCALL peek 1 g:x") == [2, "hashtable", "OK", "1"]
    assert ask(node, "EVALSHA", ask(gateway, "SCRIPT", "LOAD", "return 7"), "1", "g:x") == 7
    keys = sorted([f"k{i}" for i in range(60)] + [f"g:{i}" for i in range(9)])
    for port in node, gateway:
        with redis.Redis("127.0.0.1", port, db=3, decode_responses=True) as client:
            assert client.mset(dict.fromkeys(keys[:9], 1)) and client.randomkey() in keys[:9]
            assert client.mset(dict.fromkeys(keys[9:], 1)) and client.dbsize() == len(keys)
            assert sorted(client.keys()) == sorted(client.scan_iter(count=4)) == keys
            assert sorted(client.scan_iter("g:*")) == keys[:9]
            assert port == gateway or client.info("keyspace")["db3"]["keys"] == len(keys)
            assert client.flushdb() and not client.exists("g:1") and not client.exists("k1")
    assert say(node, "ZUNIONSTORE g:z 1 z; SORT g:s STORE l; DEL l") == [0, 2, 1]
    assert say(node, "MULTI; SWAPDB 0 1; EXISTS g:x; SWAPDB 0 1; EXEC")[-1] == ["OK", 0, "OK"]
    # The gateway has not waited for this node. After a read in each group, it has applied all that there is to save.
    assert say(node, "EXISTS k1; EXISTS g:x; SAVE; EXISTS g:x") == [0, 1, "OK", 1]
    assert "rdb_changes_since_last_save:0\r\n" in ask(node, "INFO", "persistence")


def never_half(cluster):
    node = cluster.port + 1
    assert say(node, "GROUP.CREATE two PROTOCOL raft MEMBERS 1,2 PREFIX two:") == ["OK"]
    third = cluster.port + 3
    until("node 3 serves it", lambda: works(third, "two:a") and "two:a" in ask(third, "KEYS", "*"))
    cluster.nodes[2].kill()
    cluster.nodes[1].kill()
    cluster.start(1, "--request-timeout", "1s")
    until("the other groups work", lambda: works(node, "kept") and works(node, "g:kept"))
    refused(ask(node, "FLUSHALL"))
    until("nothing is gone", lambda: say(node, "EXISTS kept; EXISTS g:kept") == [1, 1])
    until("the setting is kept", lambda: say(node, "CONFIG GET set-max-intset-entries")[0][1] == "1")


def main():
    with tempfile.TemporaryDirectory() as root:
        cluster = Servers(root, 3, "raft", "--request-timeout", "30s")
        try:
            cluster.slots_port = cluster.port + 4
            cluster.start(1, "--cluster-client-port", str(cluster.slots_port), "--maxmemory-policy", "volatile-ttl")
            cluster.start(2, "--cluster-client-port", str(cluster.slots_port + 1))
            cluster.start(3, "--cluster-client-port", str(cluster.slots_port + 2))
            cluster.start_gateway("--vote", "3")
            until("all work", lambda: all(works(cluster.port + place) for place in range(4)))
            for step in settings, cluster_client, digests, failover, groups, never_half:
                step(cluster)
        finally:
            cluster.end()


if __name__ == "__main__":
    main()
