#!/usr/bin/python3
"""Commands, MULTI and scripts over keys of several shards, also while the shards are being split."""

import tempfile
import threading

from support.cluster import Cluster
from support.resp import Client, ask
from support.waiting import until

KEYS = [f"k{number}" for number in range(200)]
SHARDS = 18  # more than a transaction may have in a cluster without shards


def split(port, parent, slot, heir):
    until("the split begins", lambda: ask(port, "GROUP.SPLIT", parent, str(slot)) == heir)


def settled(client, *commands):
    """The last reply. Commands that had no effect, because a leader changed, are sent again."""
    while True:
        reply = client(*commands)
        reply = reply[-1] if len(commands) > 1 else reply
        if not str(reply).lstrip("-").startswith(("TRYAGAIN", "CLUSTERDOWN", "ABORTED")):
            return reply


def write_and_read(port, stop, rounds, wrong):
    client = Client(port)
    while not stop.is_set():
        value = str(len(rounds))
        written = settled(client, ("MSET", *(word for key in KEYS for word in (key, value))))
        values = settled(client, ("MGET", *KEYS))
        if len(set(values)) != 1 or not (values[0] == value or "INDETERMINATE" in written):
            wrong.append((written, values))
        rounds.append(value)


def read_one_value(port, stop, wrong):
    client = Client(port)
    while not stop.wait(0.002):
        values = settled(client, ("MGET", *KEYS[:20]))
        if len(set(values)) != 1:
            wrong.append(values)


def check_reads_take_no_locks(client, holder):
    until("b is locked", lambda: holder("TX.ABORT", "TX.BEGIN LEASE 600000", "SET b held")[1:] == ["OK", "OK"])
    until("MGET passes the lock", lambda: client("MGET b c") == ["1", "1"])
    until("EXISTS passes the lock", lambda: client("EXISTS b absent c b") == 3)
    holder("TX.ABORT")


def check_commands(client, other):
    def expect(reply, *commands):
        got = settled(client, *commands)
        assert got == reply, (commands, got)

    expect(len(KEYS), ("EXISTS", *KEYS, "absent"))
    expect(len(KEYS), ("DEL", *KEYS, KEYS[0]))
    expect("OK", "SELECT 3")
    replies = client(*(command for key in KEYS for command in (f"RPUSH {key} x", f"GET {key}", f"LPOP {key}")))
    if not any(str(reply).startswith(("-INDETERMINATE", "-CLUSTERDOWN", "-TRYAGAIN")) for reply in replies):
        assert replies[0::3] == [1] * len(KEYS) and replies[2::3] == ["x"] * len(KEYS), replies
        assert all(reply.startswith("-WRONGTYPE") for reply in replies[1::3]), replies
    expect("OK", "MSET a 1 b 2")
    expect("OK", "RENAME a c")
    expect([None, "2", "1"], "MGET a b c")
    expect(0, "MSETNX a 1 b 1")
    assert "wrong number of arguments" in settled(client, "MSET a 1 b")
    expect(2, "RPUSH a x y")
    assert "CROSSGROUP" in settled(client, "SORT a BY weight_* ALPHA")
    expect("x", "LMOVE a d LEFT LEFT")
    assert "WRONGTYPE" in settled(client, "LMOVE a b LEFT LEFT")
    expect([3, "PONG", ["3", "1"], 0], "MULTI", "INCR b", "PING", "MGET b c", "PUBLISH news x", "EXEC")
    for _ in range(2):
        expect([4, 2], "MULTI", "INCR b", "INCR c", "ONCE first EXEC")
        expect(2, "ONCE second DEL a d")
    expect(8, ("EVAL", "return redis.call('incr', KEYS[1]) + redis.call('incr', KEYS[2])", "2", "b", "c"))
    expect("OK", ("WATCH", "c", *KEYS))
    assert other("SELECT 3", "SET c 0") == ["OK", "OK"]
    expect(None, "MULTI", "INCR b", "EXEC")
    expect(["5", "0"], "MGET b c")


with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft") as cluster:
    first, second, _ = cluster.nodes
    split(first.port, "default", 0, "shard-1")
    split(first.port, "shard-1", 16384 * (SHARDS - 1) // SHARDS, "shard-2")
    early = Client(first.port)
    assert settled(early, "ONCE early MSETNX b 1 c 1") == 1  # both keys are still in shard-1
    assert settled(early, "WATCH b") == "OK"
    stop, rounds, wrong = threading.Event(), [], []
    split(first.port, "shard-1", 16384 * (SHARDS - 2) // SHARDS, "shard-3")
    writer = threading.Thread(target=write_and_read, args=(second.port, stop, rounds, wrong), daemon=True)
    reader = threading.Thread(target=read_one_value, args=(first.port, stop, wrong), daemon=True)
    writer.start()
    reader.start()
    for number in range(4, SHARDS + 1):
        split(first.port, "shard-1", 16384 * (SHARDS + 1 - number) // SHARDS, f"shard-{number}")
    before = len(rounds)
    until("the writer goes on", lambda: len(rounds) > before + 3)
    stop.set()
    writer.join()
    reader.join()
    assert not wrong, wrong[0]
    assert settled(early, "MULTI", "GET b", "EXEC") is None
    assert settled(early, "ONCE early MSETNX b 1 c 1") == 1
    check_reads_take_no_locks(Client(first.port), Client(second.port))
    check_commands(Client(first.port), Client(second.port))
