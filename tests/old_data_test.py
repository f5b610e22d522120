#!/usr/bin/python3
# test: long timeout=600
"""Data that an earlier release stored opens whole: each value is there, and more can be written and is kept.

tests/stored/format-1.tar.xz holds, for each protocol, the directories of a cluster of `lockstep up` that was ended by
kill -9. The first release wrote them:

    LOCKSTEP_PROGRAM=…/lockstep tests/old_data_test.py --make tests/stored/format-1.tar.xz

format-2.tar.xz has every type, another database, scripts and a setting beside that.
format-3.tar.xz has users, markers and successions too, in the checkpoint and behind it.
format-4.tar.xz has topics too, and only Raft's directories.
format-5.tar.xz has level 6: records of ONCE, locks, and transactions that are open, in doubt and half committed. Its
clocks were fifty years ahead, and a group's time never goes back, so none of that expires.
format-6.tar.xz has level 7, and was made in the same way: grants of memory, a record of ONCE over two groups, and a
transaction that went over its budget.
format-7.tar.xz has level 8: groups with settings, and their registers.
format-8.tar.xz has level 9: the commands of Redis 8.8 and Valkey 9.1, the state that they give streams, and clients
that are blocked until they can claim an entry.
format-9.tar.xz has level 10, and was written by --make-shards: shards with checkpoints of their own and of their
ancestors, a follower of `default`, a setting of the balancer, and a backup of all that.
format-10.tar.xz was written by --make-increments: one node with an incremental checkpoint, and a backup of it.
format-11.tar.xz has level 11, and is opened by services_data_test.py.
transfers-11.tar.xz has shards whose keys are moving, and is opened by transfers_data_test.py.
values-12.tar.xz has cold values, and is opened by cold_values_test.py.
backup-1.tar.xz has a backup of level 1, which has no markers. In twice-9.tar.xz a node and a gateway have the same id.
These two, and the samples that other tests open, were written by tests/stored/make.py.
A later format gets an archive of its own in the same way; those before it stay.

usage: old_data_test.py [--only PROTOCOL] [--make ARCHIVE] [--make-shards ARCHIVE] [--make-increments ARCHIVE]
"""
from __future__ import annotations

import argparse
import hashlib
import json
import os
import shlex
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tarfile
import tempfile
import time

import redis

from gateway_cluster import Process, Up, connect, refused, run, status, works
from support.program import PROGRAM, SOURCE
from support.resp import Client, ask, talk
from support.waiting import until
from transactions_test import until_waiting

ARCHIVES = {f"format-{version}": version for version in range(1, 11)} | {"backup-1": 1, "twice-9": 8}
OF_ALL_PROTOCOLS = "format-1", "format-2", "format-3"
# Nodes are known by their addresses, so data opens at the ports at which it was stored.
PORT = 9071
NODES = {"raft": 3, "paxos": 3, "pbft": 4}
OTHER = {"raft": "paxos", "paxos": "raft", "pbft": "pbft"}  # by which the second group agrees
LATER_GROUPS = [], [b"after", b"before"], [b"pair", b"after", b"before"]
REGISTERS = [b"votes-before", b"votes-after"]
SHARDS, SHARD_NODES = {"shard-1": 0, "shard-3": 4096, "shard-2": 8192}, 4
CLIENT_KEYS = "5a" * 64
FAR_AHEAD = 4102444800  # the year 2100
YEAR_S = 365 * 86400
LARGE_BYTES = 5 << 20  # enough data for incremental checkpoints
# The deadline that is stored for a key, in seconds; or that of its field ARGV[1], while its field `a` has none. Most
# samples were made with clocks that were years ahead. EXPIRETIME takes off what is left of that lead, whereas a new ID
# of a stream has the cluster's own time.
DEADLINE = """local now = redis.call("XADD", KEYS[2], "*", "a", 1):match("%d+") redis.call("DEL", KEYS[2])
    local left = ARGV[1] and redis.call("HPTTL", KEYS[1], "FIELDS", 1, ARGV[1])[1] or redis.call("PTTL", KEYS[1])
    assert(not ARGV[1] or redis.call("HTTL", KEYS[1], "FIELDS", 1, "a")[1] == -1)
    return tostring((now + left) / 1000)"""

# What is stored before the checkpoint, and what after it, in the log alone.
BEFORE = {
    "text": b"hello", "with space": b"a\tb", "schlüssel": "größe".encode(), "binary": bytes(range(256)), "empty": b"",
    "counter": b"41", "appended": b"one", "changed": b"before", "removed": b"x", "later": b"soon", "float": b"2.5",
    **{f"key:{number}": f"value:{number}".encode() for number in range(50)}, "order:1": b"open",
}
AFTER = {
    "changed": b"after", "order:1": b"paid", "order:zwei": b"\0\r\n\xff", "last": b"acknowledged",
    **{f"key:{number}": f"newer:{number}".encode() for number in range(40, 60)},
}
STORED = {**BEFORE, **AFTER, "counter": b"50", "appended": b"onetwo", "float": b"3.75", "pad": b"end"}
del STORED["removed"]

# In database 3, once before the checkpoint and once after it: commands that make a key @, one that asks, its answer.
MANY = " ".join(f"{number} m{number}" for number in range(600))
TYPED = [
    ("RPUSH @ a b c", "LRANGE @ 0 -1", "a b c"),
    (f"RPUSH @ {MANY}", "LRANGE @ 0 -1", MANY),
    ("HSET @ z 1 a 2", "HGETALL @", "z 1 a 2"),
    (f"HSET @ {MANY}", "HMGET @ 0 599", "m0 m599"),
    (f"HSET @ a 1 b 2; HEXPIREAT @ {FAR_AHEAD} FIELDS 1 b", f"EVAL '{DEADLINE}' 2 @ @:now b", f"{FAR_AHEAD}"),
    ("SADD @ 70000 -3 5", "SMEMBERS @", "-3 5 70000"),
    ("SADD @ b a", "SMEMBERS @", "b a"),
    (f"SADD @ {MANY}", "SMISMEMBER @ m7 599 600", "1 1 0"),
    ("ZADD @ 1.5 b -inf a", "ZRANGE @ 0 -1 WITHSCORES", "a -inf b 1.5"),
    (f"ZADD @ {MANY}", "ZRANK @ m500 WITHSCORE", "500 500"),
    ("XADD @ 1-1 a 1; XADD @ 2-0 a 2 b 3", "XRANGE @ - +", "1-1 a 1 2-0 a 2 b 3"),
    ("XADD @ 1-1 a 1; XGROUP CREATE @ g 0; XREADGROUP GROUP g c STREAMS @ >", "XPENDING @ g", "1 1-1 1-1 c 1"),
    ("PFADD @ a b c", "PFCOUNT @", "3"),
    ("GEOADD @ 13.361389 38.115556 p", "GEOHASH @ p", "sqc8b49rny0"),
    ("SCRIPT LOAD return(7)", f"EVALSHA {hashlib.sha1(b'return(7)').hexdigest()} 0", "7"),
    ("FUNCTION LOAD '#!lua name=@\nredis.register_function(\"@\", function() return 8 end)'", "FCALL @ 0", "8"),
    ("CONFIG SET set-max-listpack-entries 2; SADD @ a b c", "OBJECT ENCODING @", "hashtable"),
]

# The same for level 9, in database 5. The IDs of idempotent entries count on from one that is in the future.
FAR_MS = 1000 * FAR_AHEAD
QUEUE = "XADD @ 1 a 1; XADD @ 2 a 2; XADD @ 3 a 3; XGROUP CREATE @ g 0; XREADGROUP GROUP g c COUNT 2 STREAMS @ >"
FEED = f"XADD @ {FAR_MS}-1 a 1"
RESTORED = """EVAL 'return redis.call("RESTORE", KEYS[1], 0, redis.call("DUMP", KEYS[1]), "REPLACE")' 1 @"""
OWNERS = """EVAL 'local t = {} for i, e in ipairs(redis.call("XPENDING", KEYS[1], "g", "-", "+", 9)) do
    t[i] = e[1] .. "/" .. e[2] .. "/" .. e[4] end return t' 1 @"""
REDIS_8 = [
    (f"MSETEX 2 @ a @:other b NX EXAT {FAR_AHEAD}", f"EVAL '{DEADLINE}' 2 @:other @:now", f"{FAR_AHEAD}"),
    ("SET @ a; SET @ b IFNE x; SET @ c IFNE b; SET @ d IFDNE 0000000000000000", "GET @", "d"),
    ("MSET @ a @:other a; DELEX @ IFEQ b; DELEX @:other IFEQ a", "MGET @ @:other", "a None"),
    ("INCREX @ BYINT 7; INCREX @ BYINT 7 UBOUND 9 SATURATE", "GET @", "9"),
    ("MSET @:x g @:y c; BITOP ONE @ @:x @:y", "BITPOS @ 1", "5"),
    ("ZADD @:x 5 a 6 b; ZADD @:y 7 b; ZUNIONSTORE @ 2 @:x @:y AGGREGATE COUNT", "ZRANGE @ 0 -1 WITHSCORES", "a 1 b 2"),
    ("GEOADD @:x 1 1 in 9 1 out; GEOSEARCHSTORE @ @:x BYPOLYGON 3 0 0 4 0 0 4", "ZRANGE @ 0 -1", "in"),
    (f"{QUEUE}; XACKDEL @ g ACKED IDS 1 1; XDELEX @ ACKED IDS 2 2 3", "XRANGE @ - +", "2-0 a 2 3-0 a 3"),
    (f"{QUEUE}; XACK @ g 2; XADD @ ACKED MAXLEN 0 4 a 4", "XRANGE @ - +", "1-0 a 1 3-0 a 3 4-0 a 4"),
    (f"{QUEUE}; XTRIM @ MINID 2 DELREF", OWNERS, "2-0/c/1"),
    (f"{QUEUE}; XNACK @ g SILENT IDS 2 2 1; XREADGROUP GROUP g d CLAIM 0 COUNT 1 STREAMS @ >", OWNERS,
     "1-0//0 2-0/d/1"),
    (f"{QUEUE}; XNACK @ g FAIL IDS 1 3 RETRYCOUNT 4 FORCE; {RESTORED}", OWNERS, "1-0/c/1 2-0/c/1 3-0//4"),
    (f"{QUEUE}; XADD @ MAXLEN 1 4 a 4; XREADGROUP GROUP g c STREAMS @ >", "XINFO GROUPS @",
     "name g consumers 1 pending 3 last-delivered-id 4-0 entries-read 4 lag 0"),
    (f"{FEED}; XCFGSET @ IDMP-MAXSIZE 7; XADD @ IDMP p i * a 2", "XADD @ IDMP p i * a 3", f"{FAR_MS}-2"),
    (f"{FEED}; XADD @ IDMPAUTO p * a 2 b 3; {RESTORED}", "XADD @ IDMPAUTO p * b 3 a 2", f"{FAR_MS}-2"),
    (f"{FEED}; XIDMPRECORD @ p i {FAR_MS}-1", "XADD @ IDMP p i * a 2", f"{FAR_MS}-1"),
    ("CONFIG SET stream-idmp-duration 900", "CONFIG GET stream-idmp-duration", "stream-idmp-duration 900"),
]


def flat(answer: object) -> str:
    return " ".join(map(flat, answer)) if isinstance(answer, list) else str(answer)


def typed(port: int, when: str, write: bool, redis_8: bool = False) -> None:
    with redis.Redis("127.0.0.1", port, db=5 if redis_8 else 3, socket_timeout=30, decode_responses=True) as client:
        client.response_callbacks.clear()
        for number, (writes, question, expected) in enumerate(REDIS_8 if redis_8 else TYPED):
            for line in [*writes.split("; "), question] if write else [question]:
                found = flat(client.execute_command(*shlex.split(line.replace("@", f"{when}{number}"))))
            assert found == expected, f"port {port}, {when}: {question} is {found!r}, not {expected!r}"


def once_over_groups(client: Client, when: str) -> object:
    return client("MULTI", f"INCR both:{when}", f"INCR order:both:{when}", f"ONCE both:{when} EXEC")[-1]


def operate(protocol: str, when: str) -> None:
    """A user, a topic, a token and a lock of that name, and a succession."""
    with connect(PORT + 1) as node:
        node.execute_command("ACL", "SETUSER", when, "on", ">stored", "~text", "+get")
        if protocol != "pbft":
            node.execute_command("GROUP.CREATE", when, "SERVICE", "topic", "ORDER", "fifo", "PREFIX", f"{when}:")
        node.execute_command("SELECT", 4)
        node.execute_command("ONCE", when, "INCR", f"once:{when}")
        token = node.execute_command("LOCK.ACQUIRE", when, "TTL", 1000 * YEAR_S, "DETACHED")
        node.execute_command("GUARD", when, token, "SET", f"token:{when}", token)
    client = Client(PORT + 1)
    assert client("SELECT 4") == "OK" and once_over_groups(client, when) == [1, 1]
    endless = ("EVAL", "while true do end", "0")
    assert client.multi(f"SET undone:{when} 1", endless).startswith("-EXECABORT")
    subprocess.run([PROGRAM, "leader", "transfer", "-p", str(PORT + 1)], check=True)
    wait_served(protocol)


def write_register(when: str) -> None:
    client = Client(PORT + 1)
    settings = "WITH votes 2,1,1 WITH R 2 WITH W 3"
    assert client(f"GROUP.CREATE votes-{when} PROTOCOL weighted-quorums PREFIX votes:{when}: {settings}") == "OK"
    until("the register is written", lambda: client(f"SET votes:{when}:key stored") == "OK")


def settings_are_there() -> None:
    client = Client(PORT + 1)
    for name in ("before", "after"):
        assert "votes=2,1,1 R=2 W=3" in client(f"GROUP.INFO votes-{name}")
        assert client(f"GET votes:{name}:key") == "stored"


def wait_to_claim(when: str) -> Client:
    """Stays blocked, with a time at which the service is to try again."""
    client, watcher = Client(PORT + 1), Client(PORT + 1)
    take = [f"XGROUP CREATE claimed:{when} g 0 MKSTREAM", f"XADD claimed:{when} 1 a 1",
            f"XREADGROUP GROUP g first STREAMS claimed:{when} >"]
    assert client("SELECT 5", *take)[:3] == ["OK", "OK", "1-0"] and watcher("SELECT 5") == "OK"
    client.send(f"XREADGROUP GROUP g heir BLOCK 0 CLAIM {1000 * YEAR_S} STREAMS claimed:{when} >")
    until("the client is blocked", lambda: "heir" in flat(watcher(f"XINFO CONSUMERS claimed:{when} g")))
    return client


def redis_8_is_there() -> None:
    client = Client(PORT + 1)
    assert client("SELECT 5") == "OK"
    for name in ("before", "after"):
        for port in wait_served("raft"):
            typed(port, name, write=False, redis_8=True)
        [[_, [entry]]] = client(f"XREADGROUP GROUP g last CLAIM 0 STREAMS claimed:{name} >")
        assert (entry[0], entry[3]) == ("1-0", 1), entry


def users_are_there() -> None:
    for name in ("before", "after"):
        with redis.Redis("127.0.0.1", PORT + 1, username=name, password="stored", socket_timeout=30) as user:
            assert user.get("text") == STORED["text"]


def topics_are_there() -> None:
    with connect(PORT + 1) as node:
        for name in ("before", "after"):
            assert b"fifo-multicast" in node.execute_command("GROUP.INFO", name)
            assert node.publish(f"{name}:news", "heard by nobody") == 0


def tokens_and_locks_are_there() -> None:
    client = Client(PORT + 1)
    for name in ("before", "after"):
        assert client("SELECT 4", f"ONCE {name} INCR once:{name}", f"GET once:{name}") == ["OK", 1, "1"]
        token = int(client(f"GET token:{name}"))
        assert client(f"LOCK.ACQUIRE {name} TTL 1000", f"LOCK.RELEASE {name} {token}") == [None, 1]
        assert client(f"LOCK.ACQUIRE {name} TTL 1000") > token


def bounds_have_held() -> None:
    client = Client(PORT + 1)
    for name in ("before", "after"):
        assert client("SELECT 4", f"EXISTS undone:{name}") == ["OK", 0]
        assert once_over_groups(client, name) == [1, 1] and client(f"GET order:both:{name}") == "1"


def transactions_have_ended() -> None:
    client = Client(PORT + 1)
    until("no transaction is left", lambda: client("TX.LIST") == [])
    assert client("SELECT 4") == "OK"
    for name in ("before", "after"):
        assert client(f"GET committed:{name}", f"GET pair:committed:{name}") == ["1", "1"]
        assert client(f"INCR doubted:{name}", f"INCR pair:doubted:{name}") == [1, 1]


def ports_are_free() -> bool:
    """Another run of this test may have them, since they are always the same."""
    for port in range(PORT, PORT + 5):
        for each in (port, port + 10000):
            with socket.socket() as listener:
                listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                try:
                    listener.bind(("127.0.0.1", each))
                except OSError:
                    return False
    return True


def wait_served(protocol: str) -> range:
    """Until a write works through each node, and through the gateway where there is one; their ports."""
    ports = range(PORT, PORT + NODES[protocol] + (protocol == "pbft"))
    for port in ports:
        until(f"port {port} serves", lambda each=port: works(each))
    return ports


# ---- writing an archive ----


def write_before(client: redis.Redis, protocol: str) -> None:
    with connect(PORT + 1) as node:  # where the first port is a gateway's, that creates none
        node.execute_command("GROUP.CREATE", "orders", "PROTOCOL", OTHER[protocol], "PREFIX", "order:")
    if protocol != "paxos":  # whose directory is one without clients
        client.execute_command("GROUP.ENROL", "500", CLIENT_KEYS)
    for key, value in BEFORE.items():
        until(f"{key} is written", lambda k=key, v=value: tried(client, "SET", k, v))
    client.expireat("later", FAR_AHEAD)
    client.set("gone", "x", px=1)


def tried(client: redis.Redis, *words: str | bytes) -> bool:
    """False if a node has not heard of the group yet."""
    try:
        return bool(client.execute_command(*words))
    except redis.exceptions.ResponseError as error:
        assert "TRYAGAIN" in str(error), error
        return False


def write_after(client: redis.Redis) -> None:
    for key, value in AFTER.items():
        client.set(key, value)
    client.incrby("counter", 9)
    client.append("appended", "two")
    client.incrbyfloat("float", 1.25)
    client.delete("removed")
    client.pipeline(transaction=True).set("pad", "end").persist("pad").execute()


class Unfinished:
    """Transactions that are prepared in `pair`, and wait in `default` for the key of an open one."""

    def __init__(self) -> None:
        self.watcher, self.waiting = self.client(), []
        self.holders = {"committed": self.client(), "doubted": self.client()}
        assert self.watcher("GROUP.CREATE pair PROTOCOL raft MEMBERS 2,3 PREFIX pair:") == "OK"
        until("the pair serves", lambda: self.watcher.multi("DEL none", "DEL pair:none") == [0, 0])

    @staticmethod
    def client() -> Client:
        client = Client(PORT + 1)
        assert client("SELECT 4") == "OK"
        return client

    def begin(self, when: str) -> None:
        for name, holder in self.holders.items():
            assert holder("TX.BEGIN", f"SET {name}:{when} held") == ["OK", "OK"]
            self.waiting.append(self.client())
            self.waiting[-1].send("MULTI", f"INCR {name}:{when}", f"INCR pair:{name}:{when}", "EXEC")
            until_waiting(self.watcher, len(self.waiting))

    def commit_half(self, third_pid: int) -> None:
        """In `default`, while `pair` cannot hear of it. The first node has that in its checkpoint."""
        os.kill(third_pid, signal.SIGSTOP)
        assert self.holders["committed"]("TX.ABORT", "TX.ABORT") == ["OK", "OK"]
        until_waiting(self.watcher, 2)
        assert Client(PORT)("SELECT 4", "GET committed:after", "SAVE") == ["OK", "1", "OK"]


def clocks_ahead(root: str) -> None:
    """For all processes that are started from now on."""
    shim, faults = os.path.join(root, "faults.so"), os.path.join(root, "faults")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", shim, f"{SOURCE}/tests/watching_faults.c"], check=True)
    with open(faults, "wb") as file:
        file.write(struct.pack("ii", 0, 50 * YEAR_S))
    os.environ.update(LD_PRELOAD=shim, WATCHING_FAULTS=faults)


def make(root: str, protocol: str) -> None:
    """A cluster's data in root/data: a checkpoint each, a log behind it, and no clean end."""
    cluster = Up(root, PORT, "--nodes", str(NODES[protocol]), "--protocol", protocol)
    try:
        wait_served(protocol)
        with connect(PORT, 30) as client:
            write_before(client, protocol)
            typed(PORT + 1, "before", write=True)
            operate(protocol, "before")
            write_register("before")
            typed(PORT + 1, "before", write=True, redis_8=True)
            blocked = [wait_to_claim("before")]
            pids, transactions = cluster.pids(), Unfinished()
            transactions.begin("before")
            assert all(Client(PORT + node)("SAVE") == "OK" for node in range(3))
            write_after(client)
            operate(protocol, "after")
            write_register("after")
            typed(PORT + 1, "after", write=True)
            typed(PORT + 1, "after", write=True, redis_8=True)
            blocked.append(wait_to_claim("after"))
            transactions.begin("after")
        time.sleep(1)  # until the others have heard of the end
        transactions.commit_half(pids[3])
        cluster.signal(signal.SIGSTOP)  # or it would start them again
        for number in (signal.SIGSTOP, signal.SIGKILL):  # none is to hear of another's end
            for pid in pids.values():
                os.kill(pid, number)
    finally:
        cluster.kill()


def shards_listed() -> dict[str, int]:
    """The first slot of each."""
    rows = [dict(zip(row[::2], row[1::2])) for row in Client(PORT)("SHARD.LIST")]
    return {row["name"]: row["first_slot"] for row in rows}


def make_shards(root: str, protocol: str) -> None:
    """As make(). The last shard has only its parent's checkpoint, and the split in its log."""
    cluster = Up(root, PORT, "--nodes", str(SHARD_NODES), "--shards", "2", "--protocol", protocol)
    try:
        assert Client(PORT)("SHARD.PAUSE") == "OK"
        with connect(PORT, 30) as client:
            client.mset(BEFORE)
            assert all(Client(PORT + node)("SAVE") == "OK" for node in range(SHARD_NODES))
            assert client.execute_command("GROUP.SPLIT", "shard-1", SHARDS["shard-3"]) == b"shard-3"
            until("the split has ended", lambda: shards_listed() == SHARDS)
            write_after(client)
        run("backup", "save", os.path.join(root, "backup"), "-p", str(PORT), "--hold", "1s")
        pids = cluster.pids()
        cluster.signal(signal.SIGSTOP)
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for pid in pids.values():
                os.kill(pid, number)
    finally:
        cluster.kill()


def increments_after_save(client: Client) -> int:
    assert client("SAVE") == "OK"
    return json.loads(client("LOCKSTEP STATUS"))["counters"]["checkpoints_incremental"]


def make_increments(root: str, _protocol: str) -> None:
    """The base has a database that is flushed later, one that is swapped, and values that change or go."""
    cluster = Up(root, PORT, "--nodes", "1")
    try:
        client = Client(PORT)
        with connect(PORT) as other:
            other.mset(BEFORE)
            assert client("SELECT 1", f"SETRANGE large {LARGE_BYTES - 1} x", "RPUSH list a",
                          "SELECT 2", "SET flushed 1")
            assert increments_after_save(client) == 0
            other.mset({key: value for key, value in STORED.items() if BEFORE.get(key) != value})
            assert client("FLUSHDB", "SWAPDB 1 4", "SELECT 4", "RPUSH list b", "SELECT 0", "DEL removed")
            assert increments_after_save(client) == 1
        run("backup", "save", os.path.join(root, "backup"), "-p", str(PORT))
        cluster.stop()
    finally:
        cluster.kill()


def make_archive(path: str, root: str, protocols: list[str], maker=make) -> None:
    for protocol in protocols:
        folder = os.path.join(root, protocol)
        os.makedirs(folder)
        maker(folder, protocol)
        subprocess.run(["cp", "-a", "--sparse=always", folder, os.path.join(root, "sparse-" + protocol)], check=True)
    command = ["tar", "--sparse", "--owner=0", "--group=0", "--exclude=*.log", "--transform=s/^sparse-//", "-C", root]
    command += ["-cJf", os.path.abspath(path), *("sparse-" + protocol for protocol in protocols)]
    subprocess.run(command, check=True, env={**os.environ, "XZ_OPT": "-9"})
    print(f"{path}: {os.path.getsize(path)} bytes")


# ---- opening it ----


def compare(port: int, expected: dict[str, bytes]) -> None:
    """Each value as one node, or the gateway, tells it."""
    until("the second group serves", lambda: ask(port, "EXISTS", "order:1") == 1)  # it has an election of its own
    with connect(port) as client:
        for key, value in expected.items():
            found = client.get(key)
            assert found == value, f"port {port}: {key!r} is {found!r}, not {value!r}"


def compare_all(protocol: str, more: dict[str, bytes], types: bool) -> None:
    for port in wait_served(protocol):
        compare(port, {**STORED, **more})
        for when in ["before", "after"] if types else []:
            typed(port, when, write=False)
    with connect(PORT) as client:
        assert client.get("gone") is None and client.get("removed") is None, "what had ended is back"
        shown = client.execute_command("EXPIRETIME", "later")
        assert shown == FAR_AHEAD or int(client.eval(DEADLINE, 2, "later", "now")) == FAR_AHEAD, shown
        assert client.ttl("text") == -1
        groups = [name for name in client.execute_command("GROUP.LIST") if name not in REGISTERS]
        assert groups[:2] == [b"default", b"orders"] and groups[2:] in LATER_GROUPS, groups
        clients = str(client.execute_command("GROUP.CLIENTS"))
        assert (CLIENT_KEYS in clients) == (protocol != "paxos"), clients


def exported(root: str) -> str:
    command = [PROGRAM, "export", "-p", str(PORT), "--for", "valkey", os.path.join(root, "dump.rdb")]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def opens_whole(root: str, protocol: str, version: int) -> None:
    """The cluster comes up with all values, takes new ones, and has both after a restart."""
    types = version >= 2
    options = ["--nodes", str(NODES[protocol]), "--protocol", protocol]
    cluster = Up(root, PORT, *options)
    try:
        compare_all(protocol, {}, types)
        if version >= 3:
            users_are_there()
        if version >= 4:
            topics_are_there()
        if version >= 5:
            tokens_and_locks_are_there()
            transactions_have_ended()
        if version >= 6:
            bounds_have_held()
        if version >= 7:
            settings_are_there()
        if version >= 8:
            redis_8_is_there()
        more = {"new": b"1", "order:new": b"2", "text": b"changed"}
        with connect(PORT) as client:
            for key, value in more.items():
                assert client.set(key, value)
        if not types:
            typed(PORT + 1, "before", write=True)
            typed(PORT + 1, "after", write=True)
        cluster.stop()
        cluster = Up(root, PORT, *options)
        compare_all(protocol, more, True)
        keys = {**STORED, **more, "works": b""}
        with connect(PORT + (version >= 5)) as client:  # one that is in all groups
            assert client.dbsize() == sum(types or not key.startswith("order:") for key in keys)
            if not types:
                assert f"keys: {len(keys) + 2 * (len(TYPED) - 2)}\n" in exported(root)
            client.config_set("database-scope", "all-groups")
            assert client.dbsize() == len(keys)
        cluster.stop()
    finally:
        cluster.kill()


def opens_alone(root: str, protocol: str, _version: int) -> None:
    """One directory of it, without the others: the node starts, and tells what it knows to have been ordered."""
    peers = ",".join(f"{node}=127.0.0.1:{PORT + node - 1 + 10000}" for node in range(1, NODES[protocol] + 1))
    server = Process(os.path.join(root, "alone.log"), "server", "--id", "2", "--protocol", protocol, "--peers", peers,
                     "--data", os.path.join(root, "data", "node-2"), "--listen", f"127.0.0.1:{PORT + 1}").start()
    try:
        until("a node alone answers", lambda: status(PORT + 1).get(2, {}).get("reachable"))
        with connect(PORT + 1) as client:
            client.execute_command("READONLY")
            for key, value in BEFORE.items():
                found = client.get(key)
                unknown = found is None and key.startswith("order:")  # of that group there is no checkpoint
                assert unknown or found in (value, STORED.get(key)), f"alone: {key!r} is {found!r}"
    finally:
        server.kill()


def new_group_inherits_settings(root: str, _protocol: str, _version: int) -> None:
    """It begins at the level at which its cluster began, which lacks some of them."""
    cluster = Up(root, PORT)
    try:
        wait_served("raft")
        client = Client(PORT + 1)
        until("the setting is changed", lambda: client("CONFIG SET stream-idmp-maxsize 7") == "OK")
        create = "GROUP.CREATE late PROTOCOL raft PREFIX late:"
        until("a group is made", lambda: "late" in client(create, "GROUP.LIST")[1])
        until("the group has inherited the setting", lambda: "idmp-maxsize 7 " in flat(
            client("DEL late:s", "XADD late:s 1 a 1", "XINFO STREAM late:s")))
        cluster.stop()
    finally:
        cluster.kill()


def backup_without_markers_is_restored(root: str, _protocol: str, _version: int) -> None:
    """`first` was always written before `order:second`, so at one instant it is never behind, and at most one ahead."""
    run("restore", os.path.join(root, "backup"), "--data", os.path.join(root, "data"), "--nodes", "1")
    cluster = Up(root, PORT, "--nodes", "1")
    try:
        compare(PORT, STORED)
        first, second = map(int, Client(PORT)("GET first", "GET order:second"))
        assert second >= 10 and first - second in (0, 1), (first, second)
        assert Client(PORT)("EXPIRETIME later") == FAR_AHEAD
    finally:
        cluster.kill()


def shards_have_it_all(root: str, nodes: int) -> None:
    cluster = Up(root, PORT, "--nodes", str(nodes))
    try:
        for port in range(PORT, PORT + nodes):
            until(f"port {port} serves", lambda each=port: works(each))
            compare(port, STORED)
        until("the shards are listed", lambda: shards_listed() == SHARDS)
        with connect(PORT) as client:
            assert client.get("removed") is None and client.mset(STORED)
    finally:
        cluster.kill()


def shards_open(root: str, _protocol: str, _version: int) -> None:
    shards_have_it_all(root, SHARD_NODES)


def shards_are_restored(root: str, _protocol: str, _version: int) -> None:
    shutil.rmtree(os.path.join(root, "data"))
    run("restore", os.path.join(root, "backup"), "--data", os.path.join(root, "data"), "--nodes", "1")
    shards_have_it_all(root, 1)


def shards_are_recovered(root: str, _protocol: str, _version: int) -> None:
    former, ids = os.path.join(root, "former"), range(1, SHARD_NODES + 1)
    os.rename(os.path.join(root, "data"), former)
    run("recover", *(os.path.join(former, f"node-{node}") for node in ids), "--former-nodes", ",".join(map(str, ids)),
        "--data", os.path.join(root, "data"), "--nodes", "1")
    shards_have_it_all(root, 1)


def increments_open(root: str, _protocol: str, _version: int) -> None:
    cluster = Up(root, PORT, "--nodes", "1")
    try:
        compare(PORT, STORED)
        found = Client(PORT)("DBSIZE", "SELECT 4", "STRLEN large", "LRANGE list 0 -1", "SELECT 2", "DBSIZE")
        assert found == [len(STORED), "OK", LARGE_BYTES, ["a", "b"], "OK", 0], found
    finally:
        cluster.kill()


def increments_are_restored(root: str, protocol: str, version: int) -> None:
    shutil.rmtree(os.path.join(root, "data"))
    run("restore", os.path.join(root, "backup"), "--data", os.path.join(root, "data"), "--nodes", "1")
    increments_open(root, protocol, version)


def increments_open_without_identity(root: str, protocol: str, version: int) -> None:
    """The archive's inventory has no copy of the level at which the cluster began, so the operator must state it."""
    data = os.path.join(root, "data", "node-1")
    os.remove(os.path.join(data, "identity"))
    server = Process(os.path.join(root, "server.log"), "server", "--data", data, "--listen", f"127.0.0.1:{PORT}")
    try:
        assert server.start().process.wait(60) != 0 and server.said("start once with --original-level N")
        server.start("--original-level", "10")
        until("the node serves", lambda: ask(PORT, "GET", "text") == "hello")
    finally:
        server.kill()
    increments_open(root, protocol, version)


def an_id_was_given_twice(root: str, _protocol: str, _version: int) -> None:
    """To a node that was admitted, and to a gateway. The node has the id."""
    cluster = Up(root, PORT)
    port, data = PORT + 4, os.path.join(root, "joining")
    node = Process(data + ".log", "server", "--data", data, "--listen", f"127.0.0.1:{port}",
                   "--join", f"127.0.0.1:{PORT}")
    try:
        wait_served("raft")
        assert "`GROUP.EXPEL 20`" in refused(*node.arguments)
        assert talk(PORT, "ACL SETUSER default -group.clients") == ["OK"]  # so that it cannot find out
        node.start()
        until("it serves", lambda: works(port))
        peers = json.loads(talk(port, "LOCKSTEP STATUS")[0])["peers"]
        assert 20 not in [peer["node"] for peer in peers], "it is its own peer"
        assert talk(PORT, "GROUP.EXPEL 20") == ["OK"]
    finally:
        node.kill()
        cluster.kill()


def check(name: str, protocol: str, version: int) -> None:
    special = {"format-7": [opens_whole, opens_alone, new_group_inherits_settings],
               "format-9": [shards_open, shards_are_restored, shards_are_recovered],
               "format-10": [increments_open, increments_are_restored, increments_open_without_identity],
               "backup-1": [backup_without_markers_is_restored], "twice-9": [an_id_was_given_twice]}
    archive = os.path.join(SOURCE, "tests", "stored", f"{name}.tar.xz")
    for part in special.get(name, [opens_whole, opens_alone]):
        if part is opens_alone and protocol == "pbft":
            continue  # there is no checkpoint in it, and what was ordered behind one others have to confirm
        root = tempfile.mkdtemp(prefix="lockstep-old-data-")
        try:
            with tarfile.open(archive) as file:
                file.extractall(root, [each for each in file if each.name.split("/")[0] == protocol])
            part(os.path.join(root, protocol), protocol, version)
        except BaseException:
            print(f"{os.path.basename(archive)}, {protocol}: {part.__name__} failed; logs and data: {root}", flush=True)
            raise
        shutil.rmtree(root)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--only", choices=NODES, help="of the protocols")
    parser.add_argument("--make", metavar="ARCHIVE", help="write it with this program, which is to be a released one")
    parser.add_argument("--make-shards", metavar="ARCHIVE", help="the same for a cluster with shards")
    parser.add_argument("--make-increments", metavar="ARCHIVE", help="the same for an incremental checkpoint")
    options = parser.parse_args()
    if not os.access(PROGRAM, os.X_OK):
        sys.exit(f"old_data_test: there is no program {PROGRAM}; set LOCKSTEP_PROGRAM")
    until(f"ports {PORT} to {PORT + 4}, and those 10000 above, are free", ports_are_free, 120)
    protocols = [options.only] if options.only else list(NODES)
    for path, maker in (options.make_shards, make_shards), (options.make_increments, make_increments):
        if path:
            with tempfile.TemporaryDirectory(prefix="lockstep-old-data-") as root:
                make_archive(path, root, ["raft"], maker)
            return
    if options.make:
        root = tempfile.mkdtemp(prefix="lockstep-old-data-")
        clocks_ahead(root)
        os.environ.update(LOCKSTEP_REQUEST_TIMEOUT="30s", LOCKSTEP_LAB="yes")
        make_archive(options.make, root, ["raft"])
        shutil.rmtree(root)
        return
    for name, version in ARCHIVES.items():
        for protocol in (each for each in protocols if name in OF_ALL_PROTOCOLS or each == "raft"):
            began = time.monotonic()
            check(name, protocol, version)
            print(f"{name}, {protocol}: opens whole ({time.monotonic() - began:.1f} s)", flush=True)


if __name__ == "__main__":
    main()
