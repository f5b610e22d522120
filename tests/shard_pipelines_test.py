#!/usr/bin/python3
"""Pipelines over shards: in cluster client mode, and when one of their groups is down."""

import tempfile
import threading

from support.cluster import Cluster
from support.ports import free_ports
from support.resp import Client, ask
from support.waiting import until

KEYS = [f"k{number}" for number in range(40)]


def split(port, parent, slot, heir):
    until("the split begins", lambda: ask(port, "GROUP.SPLIT", parent, str(slot)) == heir)


def failed(replies):
    return any(str(reply).startswith(("-INDETERMINATE", "-CLUSTERDOWN", "-TRYAGAIN")) for reply in replies)


def keep_order_of_keys(port, stop, rounds, wrong):
    client = Client(port, timeout_s=120)
    while not stop.is_set():
        value = f"{len(rounds)}:"
        steps = (f"SET %s {value}", "GET %s", "APPEND %s x", "GET %s")
        replies = client(*(step % key for step in steps for key in KEYS))
        replies += client(*(f"GET {key}" for key in KEYS))
        expected = [reply for reply in ("OK", value, len(value) + 1, value + "x", value + "x") for _ in KEYS]
        if replies != expected and not failed(replies):
            wrong.append(replies)
        rounds.append(value)


def check_order_during_splits(port, cluster_port):
    stop, rounds, wrong = threading.Event(), [], []
    writer = threading.Thread(target=keep_order_of_keys, args=(cluster_port, stop, rounds, wrong), daemon=True)
    writer.start()
    for number, slot in enumerate((12288, 8192, 4096), 3):
        split(port, "shard-2", slot, f"shard-{number}")
    until("the last shard is listed", lambda: "shard-5" in str(ask(port, "GROUP.LIST")))
    before = len(rounds)
    until("the writer goes on", lambda: len(rounds) > before + 3)
    stop.set()
    writer.join()
    assert not wrong, wrong[0]


def check_locked_key_holds_up_only_its_shard(port, cluster_port):
    """The keys a, b and c are in three shards."""
    holder, client = Client(port), Client(cluster_port, timeout_s=120)
    until("a is locked", lambda: holder("TX.ABORT", "TX.BEGIN LEASE 600000", "SET a held")[1:] == ["OK", "OK"])
    client.send("SET b 0", "APPEND a !", "SET c 1", "GET c", "SET c 2", "GET a")
    until("the later write of c is done", lambda: ask(port, "GET", "c") == "2")
    assert holder("TX.COMMIT") == "OK"
    replies = [client.hear() for _ in range(6)]
    assert replies == ["OK", 5, "OK", "1", "OK", "held!"], replies


def create_lonely_group(port, member):
    words = f"GROUP.CREATE lonely PROTOCOL raft K 0 MEMBERS {member.number} PREFIX lonely:".split()
    until("the group exists", lambda: ask(port, *words) == "OK" or "lonely" in str(ask(port, "GROUP.LIST")))


def check_dead_group_holds_up_only_what_follows(port, member):
    member.kill()
    for key in "abc":
        until("the shard has a leader", lambda: ask(port, "SET", key, "0") == "OK")
    client = Client(port, timeout_s=60)  # less than the request timeout
    client.send("SET a 1", "SET b 1", "SET c 1", "SET a 2", "SET lonely:x 1", "SET b 2")
    assert [client.hear() for _ in range(4)] == ["OK"] * 4
    assert ask(port, "MGET", "a", "b", "c") == ["2", "1", "1"]


with tempfile.TemporaryDirectory() as folder:
    nodes = Cluster(folder, "raft", "--request-timeout", "100s")
    first, _, third = nodes.nodes
    second_port = until("a port is free", lambda: (found := free_ports(1)) not in nodes.ports and found)
    usual = first.command
    first.command = lambda: [*usual(), "--cluster-client-port", str(second_port)]
    with nodes:
        create_lonely_group(first.port, third)
        split(first.port, "default", 0, "shard-2")
        check_order_during_splits(first.port, second_port)
        check_locked_key_holds_up_only_its_shard(first.port, second_port)
        check_dead_group_holds_up_only_what_follows(first.port, third)
