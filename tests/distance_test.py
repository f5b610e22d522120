#!/usr/bin/python3
# test: long
"""Real clusters with default options whose nodes are 300 ms of round trip apart: no command may fail.

usage: distance_test.py [PROTOCOL:LAYOUT...]    LAYOUT is `all` (every link is long) or `one` (the last node is far)
"""
import concurrent.futures
import json
import os
import subprocess
import sys
import tempfile
import time

import members_cluster
from gateway_cluster import run, works
from members_cluster import Line, ask
from relays import Distance
from support.ports import PEERS_ABOVE, free_ports
from support.program import PROGRAM
from support.waiting import until

ROUND_TRIP_S = 0.3
GROUPS = ["a", "b", "c", "d", "e", "f"]
members_cluster.OPTIONS[:] = ["--segment-size", "1mb", "--poll-time", "0"]


def together(*calls):
    with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
        for future in [pool.submit(*call) for call in calls]:
            future.result()


def found(cluster, layout, first_relay):
    """The ports in --peers are those of relays. The gateway of a Byzantine cluster is far from all nodes."""
    count = 4 if cluster.protocol == "pbft" else 3
    common = ["--protocol", cluster.protocol, "--peers",
              ",".join(f"{node}=127.0.0.1:{first_relay + node}" for node in range(1, count + 1))]
    for node in range(1, count + 1):
        own = cluster.first_port + node - 1 + PEERS_ABOVE
        Distance(first_relay + node, own, ROUND_TRIP_S, count if layout == "one" else None)
        more = ["--gateways", "5"] if count == 4 else []
        cluster.nodes[node] = cluster.machine("server", "--init", "--id", str(node), "--peer-listen",
                                              f"127.0.0.1:{own}", *common, *more)
    if count == 4:
        cluster.machine("gateway", "--id", "5", *common)
        cluster.make_keys()
    cluster.start(*cluster.processes)
    together(*((create, cluster, name) for name in GROUPS))


def create(cluster, name):
    answer = ask(cluster.contact(), "GROUP.CREATE", name, "PROTOCOL", cluster.protocol, "PREFIX", name + ":")
    assert answer == "OK", answer
    for process in cluster.processes:
        until(f"{process.log} has group {name}", lambda port=process.port: name in ask(port, "GROUP.LIST"))
    until(f"group {name} serves", lambda: works(cluster.contact(), name + ":works", 10))


def reads_and_writes(port):
    line = Line(port)
    for count in range(1, 4):
        assert line.ask("INCR", f"count-{port}") == count
        assert line.ask("GET", f"count-{port}") == str(count)


def transaction_over_all_groups(port):
    line = Line(port)
    line.ask("MULTI")
    for name in GROUPS:
        line.ask("INCR", f"{name}:whole-{port}")
    assert line.ask("EXEC") == [1] * len(GROUPS)


def waiting_is_no_deadlock(port):
    """The younger transaction holds a key, and waits for one of the older, which has two more steps to make."""
    older, younger = Line(port), Line(port)
    for line, key in ((older, f"a:older-{port}"), (younger, f"a:younger-{port}")):
        line.ask("TX.BEGIN")
        line.ask("INCR", key)
    younger.send("INCR", f"a:older-{port}")
    older.ask("INCR", f"b:older-{port}")
    assert older.ask("TX.COMMIT") == "OK"
    assert younger.read() == 2
    assert younger.ask("TX.COMMIT") == "OK"


def lock_passes_on(port, other):
    first, second = Line(port), Line(other)
    token = first.ask("LOCK.ACQUIRE", "lock", "TTL", 30000)
    second.send("LOCK.ACQUIRE", "lock", "TTL", 30000, "WAIT", 30000)
    assert first.ask("LOCK.RENEW", "lock", token, "TTL", 30000) == 1
    assert first.ask("LOCK.RELEASE", "lock", token) == 1
    assert second.read() > token


def messages_arrive(port, other):
    """Through the log and through a topic. The subscriber does not wait for its confirmations."""
    assert ask(port, "GROUP.CREATE", "news", "SERVICE", "topic", "ORDER", "total", "PREFIX", "news:") == "OK"
    until("the topic works", lambda: ask(port, "PUBLISH", "news:0", "") == 0 == ask(other, "PUBLISH", "news:0", ""))
    subscriber, publisher = Line(port), Line(port)
    assert publisher.ask("PING") == subscriber.ask("PING")
    for channel in ("plain", "news:1"):
        subscriber.send("SUBSCRIBE", channel)
    time.sleep(0.1)
    assert publisher.ask("PUBLISH", "news:1", "first") == 1
    assert ask(other, "PUBLISH", "plain", "second") == 1
    assert [subscriber.read()[2] for _ in range(4)] == [1, 2, "first", "second"]


def new_user_logs_in(port, other):
    assert ask(port, "ACL", "SETUSER", "ann", "on", ">secret", "+@all") == "OK"
    assert ask(other, "AUTH", "ann", "secret") == "OK"


def backup_is_made(cluster):
    path = os.path.join(cluster.root, "saved.backup")
    done = subprocess.run([PROGRAM, "backup", "save", path, "-p", str(cluster.contact())], capture_output=True,
                          text=True, check=False)
    assert done.returncode == 0, done.stderr
    run("backup", "check", path)


def serve(cluster):
    ports = [process.port for process in cluster.processes]
    near, far = ports[0], ports[len(cluster.nodes) - 1]
    scenes = [(reads_and_writes, port) for port in ports]
    scenes += [(transaction_over_all_groups, ports[-1]), (lock_passes_on, near, far), (new_user_logs_in, near, far)]
    scenes += [(waiting_is_no_deadlock, port) for port in {far, ports[-1]}]
    if cluster.protocol != "pbft":
        scenes.append((messages_arrive, far, near))
    together(*scenes)
    backup_is_made(cluster)


def rest(cluster):
    """Answers to heartbeats are always on their way here, and must not keep idle groups awake."""
    def all_rest():
        return all(group["rests"] for node in cluster.nodes.values()
                   for group in json.loads(ask(node.port, "LOCKSTEP", "STATUS"))["groups"] if group["name"] in GROUPS)
    if cluster.protocol != "pbft":
        until("idle groups rest", all_rest)


def survive(cluster):
    leader = until("a leader", lambda: cluster.group()["leader"])
    cluster.nodes[leader].kill()
    together(*((until, "it serves without its leader", lambda port=process.port: works(port, f"after-{port}", 10))
               for process in cluster.processes if process.process is not None))
    cluster.start(cluster.nodes[leader])


def grow(cluster):
    (node,) = cluster.join()
    cluster.do("member", "add", node, "--group", "default")
    cluster.do("leader", "transfer", node, "--group", "default")
    reads_and_writes(cluster.nodes[node].port)


def try_cluster(protocol, layout, first_port, first_relay):
    with tempfile.TemporaryDirectory() as root:
        cluster = members_cluster.Cluster(root, protocol)
        cluster.first_port = first_port
        try:
            found(cluster, layout, first_relay)
            for scene in (serve, rest, survive, grow):
                print(f"{protocol}, {layout}: {scene.__name__}", flush=True)
                scene(cluster)
        except BaseException:
            for process in cluster.processes:
                subprocess.run(["tail", "-v", "-n", "8", process.log], check=False)
            raise
        finally:
            cluster.end()


def main():
    wanted = [word.split(":") for word in sys.argv[1:] or ["raft:all", "paxos:one", "pbft:all"]]
    first = free_ports(16 * len(wanted))
    together(*((try_cluster, *what, first + 16 * place, first + 16 * place + 8) for place, what in enumerate(wanted)))


if __name__ == "__main__":
    main()
