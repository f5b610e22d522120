# test: long unsanitized --protocol raft
# test: extra unsanitized --protocol pbft
"""Large requests and answers at nodes that take their container to have 512 MiB: what they cost, and that none is lost.

The limit is only pretended, in a mount namespace of this test. So a node that passes it is not killed but measured."""
import argparse
import concurrent.futures
import contextlib
import json
import pathlib
import signal
import socket
import tempfile
import unittest.mock

from members_cluster import OPTIONS, Cluster
from support.container import pretend_container, resize_container
from support.resp import Client, Error
from support.waiting import until

MIB = 1 << 20
CONTAINER = 512 * MIB
LIMIT_OF_SMALL = 256 * MIB
SLACK = 24 * MIB  # the images of ordinary segments of the log, and buffers
# On a busy machine a large value would cause elections, and each of them can add a copy of it to the log.
OPTIONS += ["--election-timeout", "3s"]


def words(*command):
    return [word if isinstance(word, bytes) else str(word).encode() for word in command]


def pipeline(client, commands):
    client.send(*[words(*command) for command in commands])
    return [client.read() for _ in commands]


def call(client, *command):
    return pipeline(client, [command])[0]


def memory(node, field):
    return int(pathlib.Path(f"/proc/{node.process.pid}/status").read_text().split(field + ":")[1].split()[0]) << 10


@contextlib.contextmanager
def growth_within(what, limit, nodes):
    """The peak of each node stays so near to what it has now, and within its container."""
    for node in nodes:
        pathlib.Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")
    before = [memory(node, "VmRSS") for node in nodes]
    yield
    for node in nodes:
        assert call(Client(node.port), "SET", "bystander", what) == "OK"
    peaks = [memory(node, "VmHWM") for node in nodes]
    print(f"{what}: MiB before {[size >> 20 for size in before]}, at most {[size >> 20 for size in peaks]}")
    assert all(peak < min(size + limit, CONTAINER) for size, peak in zip(before, peaks)), what


def is_refusal(answer):
    return isinstance(answer, Error) and "nothing was executed" in answer


def pipelined_pops_deliver_all(port):
    client, jobs = Client(port), [b"%03d" % number + bytes(MIB // 2) for number in range(100)]
    assert call(client, "RPUSH", "jobs", *[b"small"] * 50) == 50
    for job in jobs:
        call(client, "RPUSH", "jobs", job)
    client = Client(port)
    answers = pipeline(client, [("LPOP", "jobs"), ("LLEN", "jobs")] * 150)
    assert answers[0::2] == [b"small"] * 50 + jobs and answers[1::2] == list(range(149, -1, -1))


def nothing_is_taken_over_the_limit(port):
    admin, large = Client(port), bytes(300 << 10)
    assert call(admin, "CONFIG", "SET", "client-output-buffer-max", "256kb") == "OK"
    client = Client(port)
    pipeline(client, [("RPUSH", "list", large), ("SADD", "set", large), ("ZADD", "zset", 1, large),
                      ("SET", "string", large)])
    takers = [("LPOP", "list", 5), ("BLPOP", "list", 0), ("SPOP", "set"), ("ZPOPMIN", "zset"), ("GETDEL", "string"),
              ("ONCE", "token", "LPOP", "list"), ("EVAL", "return redis.call('LPOP', KEYS[1])", 1, "list")]
    assert all(map(is_refusal, pipeline(client, takers)))
    assert is_refusal(pipeline(client, [("MULTI",), ("DEL", "set"), ("LPOP", "list"), ("EXEC",)])[-1])
    assert call(client, "EXISTS", "list", "set", "zset", "string") == 4
    assert call(admin, "CONFIG", "SET", "client-output-buffer-max", "256mb") == "OK"
    assert call(Client(port), "ONCE", "token", "LPOP", "list") == large


def waiters_and_steps_ask_for_room(cluster, port):
    client, waiter, value = Client(port), Client(port), bytes(10 * MIB)
    call(client, "XGROUP", "CREATE", "awaited", "group", 0, "MKSTREAM")
    waiter.send(words("XREADGROUP", "GROUP", "group", "one", "BLOCK", 0, "STREAMS", "awaited", ">"))
    until("it waits", lambda: b"blocked_clients:1" in call(client, "INFO", "clients"))
    call(client, "XADD", "awaited", "*", "field", value)
    assert waiter.read()[0][1][0][1][1] == value
    cluster.create("other")
    pipeline(client, [("RPUSH", "other:list", value), ("RPUSH", "here", value)])
    assert pipeline(Client(port), [("MULTI",), ("LPOP", "other:list"), ("LPOP", "here"), ("EXEC",)])[-1] == [value] * 2


def answers_are_built_at_one_node(first, others):
    client, piece = Client(first.port), bytes(MIB // 2)
    call(client, "XGROUP", "CREATE", "stream", "group", 0, "MKSTREAM")
    for _ in range(80):
        call(client, "XADD", "stream", "*", "field", piece)
    call(client, "SET", "piece", piece)
    for node in others:
        assert call(Client(node.port), "XLEN", "stream") == 80
    with growth_within("answers for another node", SLACK, others):
        assert len(call(client, "XREADGROUP", "GROUP", "group", "one", "STREAMS", "stream", ">")[0][1]) == 80
        assert pipeline(client, [("MULTI",), *[("GET", "piece")] * 100, ("EXEC",)])[-1] == [piece] * 100
    with growth_within("answers over the limit", CONTAINER // 4, [first, *others]):
        assert is_refusal(call(client, "MGET", *["piece"] * 4000))
        assert isinstance(pipeline(client, [("MULTI",), *[("GET", "piece")] * 400, ("EXEC",)])[-1], Error)
    call(client, "FLUSHALL")


def leader_according_to(cluster, node):
    return cluster.nodes.get(json.loads(call(Client(node.port), "LOCKSTEP", "STATUS"))["groups"][0]["leader"])


@contextlib.contextmanager
def paused_while_a_value_arrives(cluster, leader, follower):
    """The leader stops when it has a part of the value, and goes on when the others have chosen a new one."""
    before = memory(leader, "VmRSS")

    def pause():
        until("the value arrives", lambda: memory(leader, "VmHWM") > before + 10 * MIB)
        leader.signal(signal.SIGSTOP)
        try:
            until("another node leads", lambda: leader_according_to(cluster, follower) not in (None, leader))
        finally:
            leader.signal(signal.SIGCONT)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        paused = pool.submit(pause)
        yield
        paused.result()


def a_large_value_costs_three_times_its_size(nodes, port, fault=contextlib.nullcontext()):
    value = bytes(60 * MIB)
    with growth_within("a value of 60 MiB", 3 * len(value) + SLACK, nodes), fault:
        assert pipeline(Client(port), [("SET", "large", value), ("GET", "large")]) == ["OK", value]
    for node in nodes:
        until("only the value stays", lambda: memory(node, "VmRSS") < len(value) + 2 * SLACK)
    call(Client(port), "FLUSHALL")
    for node in nodes:
        until("that goes too", lambda: memory(node, "VmRSS") < 2 * SLACK)


def many_clients_share_the_reserve(nodes):
    value = bytes(16 * MIB)  # thirty of them are more than a node may grow

    def write_and_read(_):
        client = Client(nodes[0].port)
        client.socket.settimeout(200)
        for command, expected in (("SET", "shared", value), "OK"), (("GET", "shared"), value):
            answer = call(client, *command)
            assert answer == expected, answer[:300]

    with growth_within("thirty large values", CONTAINER * 3 // 4, nodes):
        with concurrent.futures.ThreadPoolExecutor(30) as pool:
            list(pool.map(write_and_read, range(30)))


def subscribers_that_do_not_read_are_closed(node):
    client, subscribers = Client(node.port), [Client(node.port) for _ in range(600)]
    for subscriber in subscribers:
        subscriber.send(words("SUBSCRIBE", "news"))
    until("all have subscribed", lambda: call(client, "PUBSUB", "NUMSUB", "news")[1] == 600)
    with growth_within("600 subscribers", CONTAINER // 4 + 2 * SLACK, [node]):
        assert call(client, "PUBLISH", "news", bytes(8 * MIB)) == 600
    until("most are closed", lambda: call(client, "PUBSUB", "NUMSUB", "news")[1] < 100)


def a_large_request_gets_a_large_answer(port):
    """Together they are more than the reserve."""
    client, value = Client(port), bytes(36 * MIB)
    assert call(client, "SET", "swapped", value) == "OK"
    assert call(Client(port), "SET", "swapped", value, "GET") == value
    call(client, "DEL", "swapped")


def takers_that_do_not_read_are_closed(node, other):
    """The elements come through another node, so this one cannot hold them back."""
    client, producer, takers = Client(node.port), Client(other.port), [Client(node.port) for _ in range(36)]
    for taker in takers:
        taker.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        taker.send(words("BLPOP", "unread", 0))
    until("all wait", lambda: b"blocked_clients:36" in call(client, "INFO", "clients"))
    with growth_within("36 takers that do not read", LIMIT_OF_SMALL * 7 // 8, [node]):
        for _ in takers:
            assert call(producer, "RPUSH", "unread", bytes(8 * MIB)) == 1


def a_gateway_takes_no_more_than_its_members(gateway):
    try:
        answer = call(Client(gateway.port), "SET", "large", bytes(60 * MIB))
    except ConnectionError:  # a request that is refused while it arrives ends its connection
        answer = None
    assert answer is None or is_refusal(answer), answer
    assert b"limit_refused_memory:1\r" in call(Client(gateway.port), "INFO", "stats")
    assert call(Client(gateway.port), "SET", "large", bytes(10 * MIB)) == "OK"
    call(Client(gateway.port), "DEL", "large")


@contextlib.contextmanager
def running(protocol, *options):
    with tempfile.TemporaryDirectory() as root, unittest.mock.patch("members_cluster.OPTIONS", [*OPTIONS, *options]):
        cluster = Cluster(root, protocol)
        try:
            cluster.found(4 if protocol == "pbft" else 3, gateway=True)
            yield cluster, list(cluster.nodes.values())
        finally:
            cluster.end()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--protocol", default="raft")
    protocol = parser.parse_args().protocol
    pretend_container(2 * CONTAINER)
    # In 512 MiB such a value is refused, because every member could bring one at the same time.
    with running(protocol, "--memory-limit", "1gb") as (cluster, nodes):
        for port in nodes[0].port, cluster.gateway.port:
            a_large_value_costs_three_times_its_size([*nodes, cluster.gateway], port)
        if protocol != "pbft":
            leader = until("a node leads", lambda: leader_according_to(cluster, nodes[0]))
            follower = next(node for node in nodes if node is not leader)
            a_large_value_costs_three_times_its_size(nodes, follower.port,
                                                     paused_while_a_value_arrives(cluster, leader, follower))
    resize_container(CONTAINER)
    with running(protocol) as (cluster, nodes):
        first, *others = nodes
        for port in first.port, cluster.gateway.port:
            pipelined_pops_deliver_all(port)
        answers_are_built_at_one_node(first, others)
        subscribers_that_do_not_read_are_closed(first)
        many_clients_share_the_reserve(nodes)
        nothing_is_taken_over_the_limit(first.port)
        a_large_request_gets_a_large_answer(first.port)
        waiters_and_steps_ask_for_room(cluster, first.port)
    resize_container(16 * CONTAINER)
    with running(protocol, "--memory-limit", str(LIMIT_OF_SMALL)) as (cluster, nodes):
        cluster.gateway.kill()
        cluster.gateway.arguments = [word.replace(str(LIMIT_OF_SMALL), "8gb") for word in cluster.gateway.arguments]
        cluster.start(cluster.gateway)
        a_gateway_takes_no_more_than_its_members(cluster.gateway)
        takers_that_do_not_read_are_closed(*nodes[:2])


if __name__ == "__main__":
    main()
