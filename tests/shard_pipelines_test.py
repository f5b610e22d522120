#!/usr/bin/python3
"""Pipelines over shards: in cluster client mode, and when one of their groups is down."""

import socket
import struct
import tempfile
import threading
import time

from support.cluster import Cluster
from support.ports import free_ports
from support.resp import Client, ask
from support.waiting import make_nodes_patient, until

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
        for step in steps:  # one by one, so that a split can come between two that are unanswered
            client.send(*(step % key for key in KEYS))
        replies = [client.hear() for _ in steps for _ in KEYS]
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


def counting(name):
    return [f"INCR {name}{number}" for number in range(20)]


def send_in_one_turn(node, pipelines, leaver):
    """The leaver sends first, so it has the transaction, and is gone before the reply."""
    node.stop()
    for client, commands in ((leaver, counting("left")), *pipelines):
        client.send(*commands)
    leaver.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    node.resume()
    leaver.close()


def check_connections_share_a_batch(node):
    holder, leaver, held, *others = (Client(node.port, timeout_s=60) for _ in range(6))  # less than the request timeout
    for client in (leaver, held, *others):
        client(*counting("warm"))
    until("a is locked", lambda: holder("TX.ABORT", "TX.BEGIN LEASE 600000", "SET a 10")[1:] == ["OK", "OK"])
    send_in_one_turn(node, [(held, ["INCR a", *counting("held")]), *((one, counting("n")) for one in others)], leaver)
    replies = [[client.hear() for _ in range(20)] for client in others]
    assert all(sorted(counts) == [1, 2, 3] for counts in zip(*replies)), replies
    assert holder("TX.COMMIT") == "OK"
    assert [held.hear() for _ in range(21)] == [11] + [1] * 20

    send_in_one_turn(node, [(one, counting("n")) for one in others], held)
    replies = [[client.hear() for _ in range(20)] for client in others]
    assert all(sorted(counts) == [4, 5, 6] for counts in zip(*replies)), replies


def check_error_in_waiting_batch(port):
    """After a conflict batches wait for each other, and a waiting one takes the commands that arrive meanwhile."""
    holder, held, late, other = (Client(port, timeout_s=60) for _ in range(4))
    for client in (held, late, other):
        client(*counting("warm"))
    until("a is locked", lambda: holder("TX.ABORT", "TX.BEGIN LEASE 600000", "SET a 10")[1:] == ["OK", "OK"])
    for client, commands in ((held, ["INCR a", *counting("held")]), (late, counting("late")),
                             (other, counting("other")), (late, ["GET", "INCR last"])):
        client.send(*commands)
        time.sleep(0.02)
    *counts, error, last = (late.hear() for _ in range(22))
    assert counts == [1] * 20 and "wrong number" in error and last == 1, (counts, error, last)
    assert [other.hear() for _ in range(20)] == [1] * 20
    replies = holder("TX.COMMIT"), held.hear()
    assert replies == ("OK", 11), replies


def create_lonely_group(port, member):
    words = f"GROUP.CREATE lonely PROTOCOL raft K 0 MEMBERS {member.number} PREFIX lonely:".split()
    until("the group exists", lambda: ask(port, *words) == "OK" or "lonely" in str(ask(port, "GROUP.LIST")))


def check_prefix_group_among_shards(port):
    def create():
        answer = ask(port, *"GROUP.CREATE late PROTOCOL raft PREFIX late:".split())
        return answer if answer is not None and not answer.startswith("-TRYAGAIN") else None

    until("a shard has a key with the prefix", lambda: ask(port, "SET", "late:x", "in a shard") == "OK")
    assert "a shard holds keys" in until("the creation is answered", create)
    until("the shards take the prefix again", lambda: ask(port, "RENAME", "late:x", "early:x") == "OK")
    until("the group exists", lambda: create() == "OK" or "late" in ask(port, "GROUP.LIST"))
    until("it takes a key from a shard", lambda: ask(port, "COPY", "early:x", "late:x", "REPLACE") == 1)
    until("the group is dropped", lambda: ask(port, "GROUP.DROP", "late") == "OK")
    until("its key has gone with it", lambda: ask(port, "EXISTS", "late:x") == 0)
    until("a shard has the key now", lambda: ask(port, "SET", "late:x", "again") == "OK")


def check_dead_group_holds_up_only_what_follows(port, member):
    member.kill()
    for key in "abc":
        until("the shard has a leader", lambda: ask(port, "SET", key, "0") == "OK")
    client = Client(port, timeout_s=60)  # less than the request timeout
    client.send("SET a 1", "SET b 1", "SET c 1", "SET a 2", "SET lonely:x 1", "SET b 2")
    assert [client.hear() for _ in range(4)] == ["OK"] * 4
    assert ask(port, "MGET", "a", "b", "c") == ["2", "1", "1"]


make_nodes_patient(election_timeout="2s")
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
        check_connections_share_a_batch(first)
        check_error_in_waiting_batch(first.port)
        check_prefix_group_among_shards(first.port)
        check_dead_group_holds_up_only_what_follows(first.port, third)
