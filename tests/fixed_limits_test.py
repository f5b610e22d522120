#!/usr/bin/python3
# test: long --only small
# test: extra alone timeout=3000 --only large
"""The fixed limits of docs/operating/limits.md, and those of the features that it links to: each works when it is
reached, and one more gets an error.

The large cases need about 12 GiB of memory and 20,000 file descriptors. Not tried here: 524,288 connections and 65,536
blocked clients, which need more descriptors; and 2,000 shards, which tests/address_space_test.py has.
"""
import argparse
import contextlib
import glob
import json
import os
import resource
import socket
import struct
import subprocess
import tempfile

import etcd_limits_test as http2
from support.cluster import Cluster, Gateway
from support.etcd import Client as EtcdClient, NamesCluster, Refused
from support.mqtt import Bare, MqttCluster
from support.ports import PEERS_ABOVE, free_ports
from support.program import PROGRAM
from support.resp import Client, ask
from support.waiting import make_nodes_patient, until

MIB = 1 << 20
OUTBOX = os.path.join(os.environ.get("LOCKSTEP_BUILD") or os.path.dirname(PROGRAM), "examples", "outbox.so")
YEAR_MS = 365 * 24 * 3600 * 1000


def accepted(reply):
    assert reply == "OK", str(reply)[:300]


def refused(reply, *words):
    assert str(reply).startswith("-") and all(word in reply for word in words), str(reply)[:300]


def check_edge(client, most, command, *words):
    """`command` makes a command of a number."""
    reply = client(command(most))
    assert not str(reply).startswith("-"), reply[:300]
    refused(client(command(most + 1)), *words)


def raw_reply(port, data):
    """The node may close the connection before it has read all."""
    with contextlib.closing(Client(port)) as client:
        with contextlib.suppress(ConnectionError):
            client.socket.sendall(data)
        return client.hear()


def restart_all(cluster):
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.start()
    cluster.wait_whole("the nodes are back", 300)


@contextlib.contextmanager
def up(folder, nodes, *options):
    port, log = free_ports(nodes), os.path.join(folder, "up.log")
    with open(log, "w", encoding="utf-8") as out:
        process = subprocess.Popen([PROGRAM, "up", "--nodes", str(nodes), "--port", str(port), "--no-http",
                                    "--no-restart", "--data", os.path.join(folder, "data"), *options],
                                   stdout=out, stderr=out)
    try:
        until("the cluster is ready", lambda: "ready" in open(log, encoding="utf-8").read() or process.poll(), 900)
        assert process.poll() is None, open(log, encoding="utf-8").read()[-2000:]
        yield port
    finally:
        process.terminate()
        process.wait()


def names_and_words(folder):
    with Cluster(folder, "raft") as cluster:
        port = cluster.nodes[0].port
        client = Client(port)
        accepted(raw_reply(port, b"SET k " + b"x" * (65536 - 8) + b"\r\n"))
        refused(raw_reply(port, b"SET k " + b"x" * 65536 + b"\r\n"), "65536")
        assert client("SELECT 15", "SET k v", "SELECT 0") == ["OK"] * 3
        refused(ask(port, "SELECT", "16"), "out of range")
        accepted(client(f"GROUP.CREATE {'n' * 31} PROTOCOL raft PREFIX {'p' * 32}"))
        refused(client(f"GROUP.CREATE {'n' * 32} PROTOCOL raft"), "31")
        refused(client(f"GROUP.CREATE longer PROTOCOL raft PREFIX {'q' * 33}"), "32")
        accepted(client(f"SET {'p' * 32}k v"))
        assert client(*[f"GROUP.ENROL {101 + place}" for place in range(16)]) == ["OK"] * 16
        refused(client("GROUP.ENROL 117"), "16")
        accepted(client("GROUP.CREATE front PROTOCOL raft SERVICE desk"))
        refused(client(["GROUP.ASK", "front", "CALL", "0", "k" * 32768]), "32")
        assert isinstance(client(["GROUP.ASK", "front", "CALL", "0", "k" * 32000]), int)
        restart_all(cluster)
        assert ask(port, "GET", "p" * 32 + "k") == "v"


def requests_in_progress(folder):
    """Twice what a connection, and what a node, keeps in progress. The rest waits, and is answered in order."""
    with Cluster(folder, "raft") as cluster:
        clients = [Client(cluster.nodes[1].port) for _ in range(32)]
        for command in "INCR", "GET":
            for place, client in enumerate(clients):
                client.send(*[f"{command} n{place}"] * 2048)
            wanted = list(range(1, 2049)) if command == "INCR" else ["2048"] * 2048
            for client in clients:
                assert [client.hear() for _ in range(2048)] == wanted


def arguments(folder):
    with Cluster(folder, "raft") as cluster:
        port = cluster.nodes[0].port
        assert Client(port, 120)(["RPUSH", "list", *["x"] * (MIB - 2)]) == MIB - 2
        refused(raw_reply(port, b"*%d\r\n" % (MIB + 1)), "multibulk")
        restart_all(cluster)
        assert ask(port, "LLEN", "list") == MIB - 2


def static_gateways(folder):
    numbers = range(4, 20)
    cluster = Cluster(folder, "raft")
    cluster.ports = [*cluster.ports, *range(first := free_ports(len(numbers)), first + len(numbers))]
    gateways = [Gateway(cluster, number) for number in numbers]
    for node in cluster.nodes:
        node.more = ["--gateways", ",".join(map(str, numbers))]
    for gateway in gateways:
        gateway.more = ["--vote", "3"]
    cluster.processes = cluster.nodes + gateways
    with cluster:
        assert [ask(gateway.port, "INCR", "n") for gateway in gateways] == list(range(1, 17))
    more = subprocess.run([PROGRAM, *node.command(), "--gateways", node.more[1] + ",20"], check=False,
                          capture_output=True, text=True, timeout=60)
    assert more.returncode != 0 and "at most 16" in more.stderr, more


def joining_nodes(folder):
    """They are admitted, but never started. The case `members` has 24 that run."""
    with Cluster(folder, "raft") as cluster:
        client, port = Client(cluster.nodes[0].port), free_ports(22)
        for number in range(4, 25):
            until("it is admitted", lambda n=number: client(f"MEMBER.ADMIT {n} 127.0.0.1:{port + n - 4}") == "OK")
        refused(client(f"MEMBER.ADMIT 25 127.0.0.1:{port + 21}"), "24")
        restart_all(cluster)


def pending_calls(folder):
    """The called group has no quorum until all calls are made."""
    with Cluster(folder, "raft") as cluster:
        client = Client(cluster.nodes[0].port, 120)
        accepted(client("GROUP.CREATE front PROTOCOL raft SERVICE desk"))
        accepted(client("GROUP.CREATE called PROTOCOL raft K 0 MEMBERS 1,3 PREFIX c:"))
        accepted(client("SET c:n 0"))
        info = client("GROUP.INFO called")
        call = f"GROUP.ASK front CALL {info[info.index('number') + 1]} c:n"
        cluster.nodes[2].kill()
        until("the desk has a leader", lambda: isinstance(client("GROUP.ASK front RING"), int))
        assert client(*[call] * 1024) == list(range(1, 1025))
        refused(client(call), "1024")
        cluster.nodes[2].start()
        until("each call is executed once", lambda: client("GET c:n") == "1024", 120)
        assert client(call) == 1025


def features(folder):
    with Cluster(folder, "raft") as cluster:
        client = Client(cluster.nodes[0].port)
        check_edge(client, 1024, lambda n: f"LOCK.ACQUIRE {'n' * n} TTL 1000", "1024")
        check_edge(client, 4096, lambda n: f"LOCK.ACQUIRE value{n} TTL 1000 VALUE {'v' * n}", "4096")
        check_edge(client, YEAR_MS, lambda n: f"LOCK.ACQUIRE ttl{n} TTL {n}")
        check_edge(client, 10 ** 9, lambda n: f"LOCK.ACQUIRE permits{n} TTL 1000 PERMITS {n}")
        check_edge(client, 65536, lambda n: f"LOCK.BARRIER parties{n} {n} WAIT 1")
        check_edge(client, 256, lambda n: f"ONCE {'t' * n} INCR once", "256")
        guard = f"GUARD guard {client('LOCK.ACQUIRE guard TTL 600000')} "
        check_edge(client, 4, lambda n: "ONCE token " + guard * (n - 1) + "INCR once")
        for option, most in ("DELAY", YEAR_MS), ("ATTEMPTS", 65535), ("HOPS", 255), ("SERIAL", 2 ** 63 - 1):
            check_edge(client, most, lambda n, option=option: f"QUEUE.PUT queue body {option} {n}")
        check_edge(client, 1024, lambda n: f"QUEUE.PUT queue body CAUSE {'c' * n}")
        check_edge(client, 255, lambda n: ["FUNCTION", "LOAD", f"#!lua name={'l' * n}\n"
                                           f"redis.register_function('{'f' * n}', function() return 1 end)"])
        check_edge(client, 256, lambda n: f"ROUTE.SET {'r' * n} FROM QUEUE {'q' * n} TO STREAM {'s' * n}", "256")
        assert client(*[f"ROUTE.SET r{n} FROM QUEUE q{n} TO STREAM s{n}" for n in range(63)]) == ["OK"] * 63
        refused(client("ROUTE.SET more FROM QUEUE more TO STREAM out"), "64")
        assert client("QUEUE.PUT q62 body") == 1
        until("the last route works", lambda: client("XLEN s62") == 1)
        check_edge(client, 32, lambda n: f"GROUP.CREATE topic{n} SERVICE topic ORDER fifo PREFIX {'t' * n}", "32")
        check_edge(client, 255 << 10, lambda n: ["PUBLISH", "t" * 32, "m" * (n - 32)])
        check_edge(client, 256, lambda n: f"ACL SETUSER {'u' * n}", "256")
        for n in range(17):
            accepted(client(f"GROUP.CREATE g{n} PROTOCOL raft PREFIX g{n}:"))
        assert client.multi(*[f"INCR g{n}:k" for n in range(17)]) == [1] * 17
        client.call("HELLO 3")
        accepted(client("CLIENT TRACKING ON BCAST " + " ".join(f"PREFIX {n:04}" for n in range(1024))))
        refused(client("CLIENT TRACKING ON BCAST PREFIX more"), "1024")
        restart_all(cluster)


def other_ports(folder):
    """src/front/mqtt/mqtt_test.py and tests/etcd_limits_test.py have more."""
    def check_etcd_edge(most, operations):
        client("Txn", success=operations(most))
        try:
            raise AssertionError(f"it was not refused: {client('Txn', success=operations(most + 1))}")
        except Refused as refusal:
            assert refusal.args[0] == "INVALID_ARGUMENT", refusal

    read = {"range": {"key": b"k"}}
    with tempfile.TemporaryDirectory(dir=folder) as own, NamesCluster(own) as cluster:
        with EtcdClient(cluster.etcd_ports[0]) as client:
            check_etcd_edge(128, lambda n: [read] * n)
            nested = {"txn": {"success": [read] * 63}}  # 64 operations, with itself
            check_etcd_edge(4096, lambda n: [nested] * 63 + [{"txn": {"success": [read] * (n - 63 * 64 - 2)}}])
    with MqttCluster(folder) as cluster, contextlib.closing(Bare(cluster.mqtt_ports[0])) as device:
        assert device.connect("device").reason == 0
        assert device.subscribe("/".join("a" * 200), "/".join("a" * 201)) == [2, 0x8f]


def participants(folder):
    """Each is a pair of folders (examples/participant.c)."""
    def prepare(name, identifier):
        open(f"{folder}/{name}/prepared/{identifier}", "w", encoding="utf-8").close()

    names, options = [f"{number:032}" for number in range(16)], []
    for name in names:
        os.makedirs(f"{folder}/{name}/prepared")
        os.makedirs(f"{folder}/{name}/committed")
        options += ["--participant", f"{name} {OUTBOX} {folder}/{name}"]
    with Cluster(folder, "raft", *options) as cluster:
        client = Client(cluster.nodes[0].port)
        assert client("TX.BEGIN", "SET k v") == ["OK", "OK"]
        for name in names[8:]:
            prepare(name, identifier := client(f"TX.ENLIST {name}"))
        refused(client(f"TX.ENLIST {names[0]}"), "8")
        accepted(client("TX.COMMIT"))
        assert [len(os.listdir(f"{folder}/{name}/committed")) for name in names] == [0] * 8 + [1] * 8
        for number in range(1100):  # more than one scan handles, and the cluster knows none of them
            prepare(names[-1], f"{identifier.rpartition('-')[0]}-{number + 5000}")
        until("they are aborted", lambda: not os.listdir(f"{folder}/{names[-1]}/prepared"))
        assert len(os.listdir(f"{folder}/{names[-1]}/committed")) == 1
    listen = f"127.0.0.1:{free_ports(1)}"
    for given, name, words in (options, "more", "16"), ([], "n" * 33, "32"):
        more = subprocess.run([PROGRAM, "server", "--data", f"{folder}/never", "--listen", listen, *given,
                               "--participant", f"{name} {OUTBOX} {folder}/{names[0]}"],
                              check=False, capture_output=True, text=True, timeout=60)
        assert more.returncode != 0 and words in more.stderr, more.stderr


def topics(folder):
    with Cluster(folder, "raft") as cluster:
        client, listener = Client(cluster.nodes[0].port, 120), Client(cluster.nodes[1].port, 120)
        creators = [Client(cluster.nodes[0].port, 120) for _ in range(500)]  # a connection creates one at a time
        for place, creator in enumerate(creators):
            creator.send(*[f"GROUP.CREATE t{n} SERVICE topic PREFIX t{n}:" for n in range(place, 100000, 500)])
        assert {creator.hear() for creator in creators for _ in range(200)} == {"OK"}
        refused(client("GROUP.CREATE more SERVICE topic PREFIX more:"), "100000")
        assert listener("SUBSCRIBE t99999:news")[0] == "subscribe"
        assert isinstance(client("PUBLISH t99999:news hello"), int) and listener.hear()[2] == "hello"
        assert len(client("GROUP.LIST")) > 100000
        assert len(client("LOCKSTEP STATUS")) < MIB
        accepted(client("SAVE"))
        restart_all(cluster)
        client = Client(cluster.nodes[2].port, 120)
        assert client("GROUP.DROP t0", "GROUP.CREATE more SERVICE topic PREFIX more:") == ["OK", "OK"]


def watches(folder):
    """One stream has them all. Half of them watch the same key."""
    def create(keys):
        bodies = [http2.field(1, http2.field(1, key)) for key in keys]
        data = b"".join(struct.pack(">BI", 0, len(body)) + body for body in bodies)
        connection.sendall(http2.frame(http2.DATA, 0, 1, data))
        return [next(replies) for _ in keys]

    etcd_port = free_ports(1)
    with up(folder, 1, "--etcd-port", str(etcd_port)) as port, EtcdClient(etcd_port) as client:
        until("it serves", lambda: client("Put", key=b"first", value=b"1"), despite=(Refused, OSError))
        with socket.create_connection(("127.0.0.1", etcd_port), 120) as connection, connection.makefile("rb") as file:
            window = struct.pack(">I", 1 << 30)
            connection.sendall(http2.HELLO + http2.begin(1, b"Watch/Watch") +
                               b"".join(http2.frame(http2.WINDOW_UPDATE, 0, stream, window) for stream in (0, 1)))
            replies = http2.watch_replies(file, 1)
            for first in range(0, 250000, 500):
                created = create([b"k%d" % n if n % 2 else b"all" for n in range(first, first + 500)])
                assert all(reply["created"] and not reply.get("canceled") for reply in created)
            assert "250000" in str(create([b"more"])[0]["cancel_reason"])
            client("Put", key=b"k249999", value=b"1")
            assert next(replies)["events"][0]["kv"]["key"] == b"k249999"
            client("Put", key=b"all", value=b"1")
            assert len({next(replies).get("watch_id", 0) for _ in range(125000)}) == 125000
        until("they have ended", lambda: http2.figures_of(port)["watches"] == 0)


def log_size(folder):
    """Clients of all nodes write large values to several shards."""
    size, value = 64 * MIB, b"x" * MIB
    with up(folder, 3, "--shards", "4", "--log-size", str(size)) as port:
        clients, peak = [Client(port + place % 3, 120) for place in range(48)], 0
        for turn in range(8):
            for place, client in enumerate(clients):
                assert turn == 0 or client.hear() == "OK"
                client.send(["SET", f"k{place % 16}", value])
                for node in os.scandir(os.path.join(folder, "data")):
                    segments = glob.glob(f"{node.path}/log-*")
                    peak = max(peak, len(segments) * size // 16)
        assert size // 2 < peak <= size * 7 // 4, peak / size
        print(f"the log's peak is {peak / size:.2f} times its size")


def one_argument(folder, size, *options):
    with Cluster(folder, "raft", "--request-timeout", "120s", *options) as cluster:
        port = cluster.nodes[0].port
        accepted(Client(port, 300)(["SET", "k", b"x" * size]))
        refused(raw_reply(port, b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n" % (size + 1)), "bulk")
        restart_all(cluster)
        assert Client(cluster.nodes[2].port, 300).call("GET k") == b"x" * size


def default_argument(folder):
    one_argument(folder, 64 * MIB)


def largest_argument(folder):
    one_argument(folder, 512 * MIB, "--max-value-size", "512mb")


def long_commands(folder):
    """Each holds a node for longer than the election timeout."""
    with Cluster(folder, "raft") as cluster:
        client, names = Client(cluster.nodes[0].port, 300), [f"{n}" for n in range(MIB - 1)]
        for at in range(0, len(names), 4096):
            pairs = [word for name in names[at:at + 4096] for word in (name, name)]
            assert client(["MSET", *pairs], ["ZADD", "set", *pairs]) == ["OK", len(pairs) // 2]
        term = cluster.nodes[0].status()["groups"][0]["term"]
        assert client(["DEL", *names]) == len(names)
        assert client("ZREMRANGEBYRANK set 1 -1") == len(names) - 1
        cluster.wait_ready("afterwards")
        assert [node.status()["groups"][0]["term"] for node in cluster.nodes] == [term] * 3


def largest_reply(folder):
    with up(folder, 1) as port:
        client = Client(port, 300)
        accepted(client(["SET", "k", b"x" * (MIB - 16)]))
        assert len(client.call(["MGET", *["k"] * 256])) == 256
        refused(client(["MGET", *["k"] * 257]), str(256 * MIB))
        accepted(client("CONFIG SET client-output-buffer-max 2gb"))
        assert len(client.call(["MGET", *["k"] * 1024])) == 1024
        refused(client(["MGET", *["k"] * 1025]), str(1024 * MIB))


def connections(folder):
    """They all block, and one push serves them."""
    with Cluster(folder, "raft") as cluster:
        port = cluster.nodes[0].port
        until("the test's earlier connections are gone", lambda: "connected_clients:1\r" in ask(port, "INFO"))
        first, *others = [Client(port) for _ in range(10000)]
        for client in others:
            client.send("BLPOP jobs 0")
        until("all are blocked", lambda: "blocked_clients:9999\r" in first("INFO clients"), 120)
        refused(raw_reply(port, b""), "max number of clients")
        assert ask(cluster.nodes[1].port, "RPUSH", "jobs", *map(str, range(9999))) == 9999
        assert sorted(int(client.hear()[1]) for client in others) == list(range(9999))
        for client in first, *others:
            client.close()


def desk_clients(folder):
    with Cluster(folder, "raft") as cluster:
        port = cluster.nodes[0].port
        accepted(ask(port, "GROUP.CREATE", "front", "PROTOCOL", "raft", "SERVICE", "desk"))
        clients = [Client(port) for _ in range(4096 - len(cluster.nodes) + 1)]
        for client in clients:
            client.send("GROUP.ASK front LISTEN")
        errors = [(place, reply) for place, client in enumerate(clients) if str(reply := client.hear()).startswith("-")]
        assert len(errors) == 1, errors[:5]
        refused(errors[0][1], "4096")
        for client in clients:
            client.close()


def groups(folder):
    with Cluster(folder, "raft") as cluster:
        client = Client(cluster.nodes[0].port, 120)
        for place in range(1000):
            accepted(client(f"GROUP.CREATE g{place} PROTOCOL raft PREFIX g{place}:"))
        refused(client("GROUP.CREATE more PROTOCOL raft"), "1000")
        for place in range(1000):
            accepted(client(f"SET g{place}:k {place}"))
        restart_all(cluster)
        client = Client(cluster.nodes[1].port, 120)
        assert [client(f"GET g{place}:k") for place in range(1000)] == list(map(str, range(1000)))


def members(folder):
    with up(folder, 16, "--log-size", "16mb") as port:
        assert json.loads(ask(port, "LOCKSTEP", "STATUS"))["groups"][0]["members"] == 16
        accepted(ask(port, "SET", "a", "1"))
        assert ask(port + 15, "GET", "a") == "1"
        first = free_ports(9)
        commands = [[PROGRAM, "server", "--join", f"127.0.0.1:{port}", "--listen", f"127.0.0.1:{first + place}",
                     "--peer-listen", f"127.0.0.1:{first + place + PEERS_ABOVE}", "--log-size", "16mb",
                     "--data", os.path.join(folder, f"more-{place}")] for place in range(9)]
        with contextlib.ExitStack() as stack:
            for place, command in enumerate(commands[:8]):
                stack.callback(stack.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL)).terminate)
                until("it has joined", lambda place=place: ask(first + place, "GET", "a") == "1", 120)
            more = subprocess.run(commands[8], check=False, capture_output=True, text=True, timeout=300)
            assert more.returncode != 0 and "24" in more.stderr, more


def copies(folder):
    with up(folder, 8, "--shards", "2", "--log-size", "16mb") as port:
        client = Client(port, 120)
        tool = [PROGRAM, "shard", "set", "-p", str(port), "copies"]
        subprocess.run([*tool, "7"], check=True)
        assert "7" in subprocess.run([*tool, "8"], check=False, capture_output=True, text=True).stderr
        until("each shard has 7 copies", lambda: all(
            len(shard["members"]) == 7 for shard in json.loads(client("LOCKSTEP STATUS"))["shards"]), 300)
        assert client("MSET a 1 b 2") == "OK" and ask(port + 7, "MGET", "a", "b") == ["1", "2"]


def nodes(folder):
    with up(folder, 160, "--shards", "8") as port:
        accepted(Client(port + 159, 120)("MSET a 1 b 2"))
        assert all(Client(port + place, 120)("MGET a b") == ["1", "2"] for place in range(160))
        free = free_ports(2)
        more = subprocess.run([PROGRAM, "server", "--join", f"127.0.0.1:{port}", "--listen", f"127.0.0.1:{free}",
                               "--peer-listen", f"127.0.0.1:{free + 1}", "--data", os.path.join(folder, "more")],
                              check=False, capture_output=True, text=True, timeout=300)
        assert more.returncode != 0 and "160" in more.stderr, more.stderr


SMALL = [names_and_words, requests_in_progress, arguments, static_gateways, joining_nodes, pending_calls, features,
         other_ports, participants]
LARGE = [default_argument, largest_argument, long_commands, largest_reply, connections, desk_clients, groups, members,
         copies, nodes, topics, watches, log_size]


def main():
    cases = {"small": SMALL, "large": LARGE, **{case.__name__: [case] for case in SMALL + LARGE}}
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--only", choices=cases, default="small")
    chosen = cases[parser.parse_args().only]
    make_nodes_patient()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    for case in chosen:
        print(case.__name__, flush=True)
        with tempfile.TemporaryDirectory() as folder:
            case(folder)


if __name__ == "__main__":
    main()
