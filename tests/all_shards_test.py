#!/usr/bin/python3
# test: long
"""Commands without keys see every key once while shards split, also at a node that hosts no shard."""

import hashlib
import tempfile
import threading

from support.cluster import Cluster
from support.followers import add_followers
from support.resp import Client, ask
from support.waiting import until

KEYS = {f"k{number}" for number in range(3000)}
SHARDS = 6
LIBRARY = "#!lua name=lib\nredis.register_function('read', function(keys) return redis.call('get', keys[1]) end)"


def split(port, parent, slot, heir):
    def has_begun():
        return heir in str(ask(port, "GROUP.LIST")) or ask(port, "GROUP.SPLIT", parent, str(slot)) == heir

    until("the split begins", has_begun)


def settled(client, *words):
    """For commands that may be repeated. They are, if a leader changed."""
    while str(reply := client(words)).startswith(("-TRYAGAIN", "-CLUSTERDOWN", "-INDETERMINATE")):
        pass
    return reply


def scan(client):
    cursor, found = "0", set()
    while True:
        cursor, keys = settled(client, "SCAN", cursor, "COUNT", "200")
        found.update(keys)
        if cursor == "0":
            return found


class Reader(threading.Thread):
    def __init__(self, port):
        super().__init__(daemon=True)
        self.client, self.going, self.rounds, self.wrong = Client(port), True, 0, []

    def run(self):
        while self.going:
            sizes = [settled(self.client, "DBSIZE") for _ in range(20)]
            sizes += [len(settled(self.client, "KEYS", "*")), len(scan(self.client) & KEYS)]
            if set(sizes) != {len(KEYS)}:
                self.wrong.append(sizes)
            self.rounds += 1


def check_scripts(client):
    source = "return redis.call('get', KEYS[1])"
    sha = hashlib.sha1(source.encode(), usedforsecurity=False).hexdigest()
    assert settled(client, "EVAL", source, "1", "k1") == "k1"
    assert settled(client, "SCRIPT", "EXISTS", sha) == [1]
    for key in sorted(KEYS)[:40]:
        until("the script is found", lambda key=key: client(("EVALSHA", sha, "1", key)) == key)
        assert settled(client, "FCALL", "read", "1", key) == key
    assert settled(client, "SCRIPT", "FLUSH") == "OK"
    assert settled(client, "EVALSHA", sha, "1", "k1").startswith("-NOSCRIPT")
    strays = "return {redis.call('exists', KEYS[1], 'a'), redis.pcall('get', 'k1')}"
    assert settled(client, "EVAL", strays, "1", "b") == [0, "k1"]
    assert settled(client, "CONFIG", "SET", "maxmemory-policy", "allkeys-lfu") == "OK"
    assert all(isinstance(settled(client, "OBJECT", "FREQ", key), int) for key in sorted(KEYS)[:40])


def check_scripts_without_keys(client):
    incr = ("EVAL", "return redis.call('incr', ARGV[1])", "0")
    replies = client((*incr, "a"), "PUBSUB NUMPAT", (*incr, "b"), "INCR a", (*incr, "a"), "DEL a b")
    if not any(str(reply).startswith(("-INDETERMINATE", "-CLUSTERDOWN", "-TRYAGAIN")) for reply in replies):
        assert replies == [1, 0, 1, 2, 3, 2], replies
    else:
        settled(client, "DEL", "a", "b")  # it may be the one that has failed
    strays = "redis.call('set', 'b', 1) redis.call('set', 'a', 1) return redis.call('del', 'a', 'b')"
    assert settled(client, "EVAL", strays, "0") == 2
    assert settled(client, "DEL", "a", "b") == 0


def check_changes_in_multi(client, other):
    source = "return KEYS[1]"
    sha = hashlib.sha1(source.encode(), usedforsecurity=False).hexdigest()
    changes = ("CONFIG SET maxmemory-policy allkeys-lru", "FUNCTION FLUSH")
    assert client("WATCH k1") == "OK" and settled(other, "SET", "k1", "k1") == "OK"
    assert client("MULTI", *changes, "EXEC")[-1] is None
    assert settled(client, "FCALL", "read", "1", "k2") == "k2"
    commands = (("SCRIPT", "LOAD", source), f"EVALSHA {sha} 1 a", f"SCRIPT EXISTS {sha} 0", *changes)
    until("it commits", lambda: client("MULTI", *commands, "EXEC")[-1] == [sha, "a", [1, 0], "OK", "OK"])
    for key in sorted(KEYS)[:40]:
        assert settled(client, "FCALL", "read", "1", key).startswith("-ERR Function not found")
        assert isinstance(settled(client, "OBJECT", "IDLETIME", key), int)


def check_options_reach_all_shards(follower, client):
    follower.kill()
    follower.cluster.options = [*follower.cluster.options, "--maxmemory-policy", "allkeys-lfu"]
    follower.start()
    for key in sorted(KEYS)[:40]:
        until("the shard has the setting", lambda key=key: isinstance(client(("OBJECT", "FREQ", key)), int))


def check_databases(client, digest):
    assert settled(client, "DEBUG", "DIGEST") == digest
    assert f"db0:keys={len(KEYS)},expires=0" in settled(client, "INFO", "keyspace")
    assert settled(client, "RANDOMKEY") in KEYS
    if client("SWAPDB 0 1") == "OK":  # a second one would swap back
        assert settled(client, "DBSIZE") == 0
        assert settled(client, "SELECT", "1") == "OK"
        assert settled(client, "DBSIZE") == len(KEYS)
    assert settled(client, "FLUSHALL") == "OK"
    assert settled(client, "KEYS", "*") == []
    assert settled(client, "EXISTS", *KEYS) == 0


with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft") as cluster:
    first, second, _ = cluster.nodes
    client = Client(first.port)
    assert settled(client, "FLUSHALL") == "OK"
    assert settled(client, "MSET", *(word for key in KEYS for word in (key, key))) == "OK"
    digest = settled(client, "DEBUG", "DIGEST")
    assert settled(client, "SHARD.PAUSE") == "OK"  # so that the follower gets no shard
    (follower,) = add_followers(cluster, 1)
    readers = [Reader(second.port), Reader(follower.port)]
    for reader in readers:
        reader.start()
    split(first.port, "default", 0, "shard-1")
    for number in range(2, SHARDS + 1):
        split(first.port, f"shard-{number - 1}", 16384 * (number - 1) // SHARDS, f"shard-{number}")
    assert settled(client, "FUNCTION", "LOAD", "REPLACE", LIBRARY) == "lib"
    for reader in readers:
        before = reader.rounds
        until("the reader goes on", lambda reader=reader, before=before: reader.rounds > before + 1)
        reader.going = False
        reader.join()
        assert not reader.wrong, reader.wrong[0]
    check_scripts(Client(follower.port))
    check_scripts_without_keys(Client(follower.port))
    check_changes_in_multi(Client(follower.port), client)
    check_options_reach_all_shards(follower, client)
    until("the follower serves again", lambda: ask(follower.port, "EXISTS", "k1") == 1)
    check_databases(Client(follower.port), digest)
