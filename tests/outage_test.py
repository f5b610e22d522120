#!/usr/bin/python3
# test: long --protocol raft
# test: extra --protocol paxos
# test: long --protocol pbft
"""What waits while a cluster has no majority, and what fails.

usage: outage_test.py [--protocol NAME]
"""
import argparse
import itertools
import socket
import tempfile

from support.cluster import Cluster
from support.resp import Client, ask
from support.waiting import until

FAILURES = ("-CLUSTERDOWN", "-INDETERMINATE")


def sent(node, *commands):
    client = Client(node.port, timeout_s=90)
    client.send(*commands)
    return client


def pass_deadlines(node):
    """Returns when all that was sent to the node before is overdue. A client that has stopped sending never waits."""
    for _ in range(3):
        client = sent(node, "INCR failed")
        client.socket.shutdown(socket.SHUT_WR)
        reply = client.hear()
        assert reply.startswith(FAILURES), reply
        client.close()


def a_leader_that_is_cut_off_refuses(cluster):
    leader = until("a node leads", cluster.leader)
    lost = [node for node in cluster.nodes if node is not leader][:2]
    for node in lost:
        node.kill()
    keys = (f"cut-off:{number}" for number in itertools.count())

    def refused_key():
        key = next(keys)
        return str(ask(leader.port, "SET", key, "1")).startswith("-CLUSTERDOWN too few nodes") and key

    refused = until("the leader refuses a write", refused_key)
    for node in lost:
        node.start()
    cluster.wait_whole("after the outage")
    until("the key is seen to be absent", lambda: ask(leader.port, "EXISTS", refused) == 0)


def blocked_commands_and_subscribers_wait(cluster, node, others):
    earlier, listener = sent(node, "BLPOP earlier 0"), sent(node, "SUBSCRIBE news")
    assert listener.hear() == ["subscribe", "news", 1]
    until("a client is blocked", lambda: "blocked_clients:1" in ask(node.port, "INFO", "clients"))
    for other in others:
        other.stop()
    in_flight = sent(node, "BLPOP in-flight 0")
    pass_deadlines(node)
    later, joiner = sent(node, "BLPOP later 0"), sent(node, "SUBSCRIBE news")
    stream = sent(node, "XREAD BLOCK 1 STREAMS stream $")
    failing = sent(node, "SET refused 1")
    pass_deadlines(node)
    refusal = failing.hear()
    assert refusal.startswith(FAILURES), refusal
    for other in others:
        other.resume()
    cluster.wait_ready("after the outage")
    assert joiner.hear() == ["subscribe", "news", 1]
    assert stream.hear() is None
    assert ask(node.port, "CONFIG", "SET", "outage", "wait") == "OK"  # so that a busy machine fails no push
    for key, client in ("earlier", earlier), ("in-flight", in_flight), ("later", later):
        assert sent(node, f"RPUSH {key} job").hear() == 1
        assert client.hear() == [key, "job"]
    sent(node, "PUBLISH news hello").hear()
    assert listener.hear() == joiner.hear() == ["message", "news", "hello"]
    if refusal.startswith("-CLUSTERDOWN"):
        assert sent(node, "GET refused").hear() is None
    for client in earlier, in_flight, later, listener, joiner:
        client.close()


def through_an_outage(cluster, node, others, first, *later):
    """The replies to each pipeline. The first is sent as the outage begins, and the others when it is overdue."""
    for other in others:
        other.kill()
    clients = [sent(node, *first)]
    pass_deadlines(node)
    clients += [sent(node, *commands) for commands in later]
    pass_deadlines(node)
    assert ask(node.port, "PING") == "PONG"
    for other in others:
        other.start()
    heard = [[client.hear() for _ in commands] for client, commands in zip(clients, [first, *later])]
    cluster.wait_whole("after the outage")
    return heard


def all_commands_wait(cluster, node, others):
    assert ask(node.port, "CONFIG", "GET", "outage") == ["outage", "wait"]
    expected = {("INCR count", "INCR count", "GET count"): [1, 2, "2"],
                ("GET nothing",): [None], ("INCR far:count",): [1], ("KEYS nothing",): [[]],
                (("EVAL", "return redis.call('INCR', KEYS[1])", "1", "script"),): [1]}
    heard = through_an_outage(cluster, node, others, *expected)
    assert heard == list(expected.values()), heard
    # A transaction gets an outage of its own, because KEYS waits for its locks only until the request timeout.
    _, heard = through_an_outage(cluster, node, others, ["GET nothing"], ["MULTI", "INCR a", "INCR far:a", "EXEC"])
    # It gives up its locks if its groups come back far apart in time.
    assert heard[-1] == [1, 1] or str(heard[-1]).startswith("-ABORTED"), heard


def commands_wait_at_a_node_that_has_just_started(cluster, node, others):
    cluster.end()
    node.more = ["--outage", "wait"]
    node.start()
    until("the node answers", node.status)
    client = sent(node, "INCR count")
    pass_deadlines(node)
    for other in others:
        other.start()
    assert client.hear() == 3


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--protocol", default="raft")
    protocol = parser.parse_args().protocol
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, protocol, "--request-timeout", "400ms") as cluster:
        node, others = cluster.nodes[0], cluster.nodes[1:]
        a_leader_that_is_cut_off_refuses(cluster)
        create = ("GROUP.CREATE", "far", "PROTOCOL", protocol, "PREFIX", "far:")
        until("a second group exists", lambda: ask(node.port, *create) and "far" in str(ask(node.port, "GROUP.LIST")))
        until("it serves", lambda: ask(node.port, "SET", "far:works", "1") == "OK")
        blocked_commands_and_subscribers_wait(cluster, node, others)
        all_commands_wait(cluster, node, others)
        commands_wait_at_a_node_that_has_just_started(cluster, node, others)


if __name__ == "__main__":
    main()
