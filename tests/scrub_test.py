#!/usr/bin/python3
# test: long timeout=300
"""Scrubbing on real nodes whose files are damaged while they run, and one of which has other data than the rest.

usage: scrub_test.py [--protocol raft|paxos|pbft]
"""
import argparse
import contextlib
import json
import os
import pathlib
import select
import socket
import socketserver
import subprocess
import tempfile
import threading
import time

from support.cluster import Cluster, Node
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client, ask, talk
from support.rot import falsify_log, flip, places
from support.waiting import make_nodes_patient, until

PATIENCE_S = 60


def lockstep(node, *words):
    return subprocess.run([PROGRAM, *words, "-a", f"127.0.0.1:{node.port}"], capture_output=True, text=True,
                          timeout=200, check=False)


def scrub(node):
    """What it has found in the pass. On a busy machine a member's digest may come too late, and then it is repeated."""
    found = []
    for _ in range(5):
        result = lockstep(node, "scrub", "-o", "json", "--rate", "256mb", "--patience", "90s")
        said = json.loads(result.stdout)
        new = [report for report in said["found"] if not report["earlier"]]
        found += new
        assert result.returncode == (1 if said["problems"] else 3 if new else 0), result
        if not said["problems"]:
            assert all(row["read_bytes"] > 0 for row in said["nodes"]), said
            return found
        assert all("scrub again" in problem for problem in said["problems"]), said
    raise AssertionError(said)


def texts(found, news):
    return " ".join(report["text"] for report in found if report["news"] == news)


def local(node, key):
    return (talk(node.port, "READONLY", ("GET", key)) or [None])[-1]


def write(nodes, key, value):
    until("a write succeeds", lambda: ask(nodes[0].port, "SET", key, value) == "OK", PATIENCE_S)
    for node in nodes:
        until("all have it", lambda node=node: local(node, key) == value, PATIENCE_S)


def places_in_log(node, text):
    """A node may execute a command before it has written it, if the others have."""
    return until("it is in the log", lambda: places(node.data, "log-*", text), PATIENCE_S, despite=FileNotFoundError)


def damage_everything(nodes, node):
    """Returns the names of the files."""
    write(nodes, "saved", "in-the-checkpoint")
    until("it saves", lambda: ask(node.port, "SAVE") == "OK", PATIENCE_S)
    write(nodes, "logged", "only-in-the-log")
    data = pathlib.Path(node.data)
    hurt = places(data, "checkpoint-0-*[0-9]", b"in-the-checkpoint") + places_in_log(node, b"only-in-the-log")
    assert len(hurt) >= 2, hurt
    for path, offset in [*hurt, (data / "identity", 4096 + 100)]:
        flip(path, offset)
    flip(data / "groups", 20)
    return [path.name for path, _ in hurt] + ["identity", "groups"]


def restart_finds_nothing(node):
    node.kill()
    os.truncate(node.log, 0)
    node.start()
    until("it has its data", lambda: local(node, "logged") == "only-in-the-log", PATIENCE_S)
    assert local(node, "saved") == "in-the-checkpoint"
    log = pathlib.Path(node.log).read_text()
    assert "damaged" not in log and "missing" not in log, log


def check_files(cluster):
    node = cluster.nodes[1]
    names = damage_everything(cluster.nodes, node)
    start = node.status()["incarnation"]
    found = scrub(cluster.nodes[0])
    assert all(name in texts(found, "damaged") and name in texts(found, "repaired") for name in names), (names, found)
    assert {report["node"] for report in found} == {node.number}, found
    assert node.status()["incarnation"] == start, "it has not gone on serving"
    assert f"scrubbing: the file identity of node {node.number} is damaged" in pathlib.Path(node.log).read_text()
    assert "rot" in [finding["name"] for finding in json.loads(lockstep(node, "doctor", "-o", "json").stdout)]
    restart_finds_nothing(node)


def check_users(node):
    file = pathlib.Path(node.data, "users")
    assert not file.exists()
    until("it has a user", lambda: ask(node.port, "ACL", "SETUSER", "reader", "on", ">secret") == "OK", PATIENCE_S)
    whole = until("it is stored", file.read_bytes, PATIENCE_S, despite=FileNotFoundError)
    flip(file, 20)
    scrub(node)
    until("it is repaired", lambda: file.read_bytes() == whole, PATIENCE_S)


def check_wrong_data(cluster):
    """The wrong value gets into the node's checkpoint too. If it can be arranged, that node leads."""
    wrong, *others = cluster.nodes
    cluster.wait_whole("before the data is falsified")
    write(cluster.nodes, "balance", "1000-exactly")
    places_in_log(wrong, b"1000-exactly")
    wrong.end()
    falsify_log(wrong.data, b"1000-exactly")
    wrong.start()
    until("it has the wrong value", lambda: local(wrong, "balance") == "0000-exactly", PATIENCE_S)
    until("it saves", lambda: ask(wrong.port, "SAVE") == "OK", PATIENCE_S)
    until("it leads", lambda: lockstep(wrong, "leader", "transfer", str(wrong.number)).returncode == 0, PATIENCE_S)
    starts = [node.status()["incarnation"] for node in others]
    found = scrub(others[0])
    assert found and {report["node"] for report in found} == {wrong.number}, found
    assert local(wrong, "balance") == "1000-exactly"
    assert [node.status()["incarnation"] for node in others] == starts and not wrong.died()
    assert wrong.status()["scrub"]["refills"] == 1
    assert "differs from the majority's" in pathlib.Path(wrong.log).read_text()


def check_alone(folder):
    """A cluster of one repairs itself too, and does so unasked."""
    cluster = Cluster(folder, "raft", "--log-size", "16mb")
    node = cluster.nodes[0]
    node.command = lambda: ["server", "--listen", f"127.0.0.1:{node.port}", "--data", node.data, *cluster.options]
    try:
        node.start()
        names = damage_everything([node], node)
        for rate in (1, (1 << 30) + 1):
            assert "takes a rate of 65536 to 1073741824" in ask(node.port, "LOCKSTEP", "SCRUB", str(rate))
        assert all(name in texts(found, "repaired") for found in [scrub(node)] for name in names)
        check_users(node)
        node.more = ["--scrub-interval", "100ms"]
        restart_finds_nothing(node)
        flip(os.path.join(node.data, "identity"), 100)
        until("it is repaired", lambda: node.status()["scrub"]["repaired_files"] == 1, PATIENCE_S)
    finally:
        node.kill()


def cluster_with(folder, protocol, *options):
    """The gateway of a PBFT cluster would refuse the options."""
    cluster = Cluster(folder, protocol, "--segment-size", "1mb")
    for node in cluster.nodes:
        node.more = list(options)
    return cluster


def check_without_pauses(folder, protocol):
    """The command waits for a whole pass, and ends although the nodes are never idle."""
    with cluster_with(folder, protocol, "--scrub-interval", "1ms", "--scrub-rate", "64kb") as cluster:
        write(cluster.nodes, "large", "x" * 2_000_000)
        before = [node.status()["scrub"] for node in cluster.nodes]
        assert scrub(cluster.nodes[0]) == []
        for node, earlier in zip(cluster.nodes, before):
            now = node.status()["scrub"]
            assert now["passes"] > earlier["passes"], now
            assert now["compared_bytes"] >= earlier["compared_bytes"] + 2_000_000, now


class DelaysRequest(socketserver.BaseRequestHandler):
    """Relays to a node, and holds LOCKSTEP SCRUB back for long enough that the leader can end its pass."""

    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server.node.port)) as node:
            while data := (source := select.select([self.request, node], [], [])[0][0]).recv(1 << 16):
                if b"\r\nSCRUB\r\n" in data:
                    self.server.has_delayed = True
                    time.sleep(0.5)
                (self.request if source is node else node).sendall(data)


def check_late_request(folder):
    """A follower that is asked after its leader's pass does not make the command wait for the next one."""
    cluster = cluster_with(folder, "raft", "--scrub-interval", "1ms", "--scrub-rate", "64kb")
    first, _, late = cluster.nodes

    def passes_awaited():
        until("it leads", lambda: lockstep(first, "leader", "transfer", "1").returncode == 0, PATIENCE_S)
        result = lockstep(first, "scrub", "-o", "json", "--rate", "256mb")
        return json.loads(result.stdout)["nodes"][-1]["compared_groups"] if result.returncode == 0 else None

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), DelaysRequest) as relay:
        relay.node, relay.has_delayed, relay.daemon_threads = late, False, True
        late.more += ["--advertise", f"127.0.0.1:{relay.server_address[1]}"]
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        with cluster:
            for number in range(16):
                write(cluster.nodes, f"key:{number}", "x" * 40_000)
            assert any(passes_awaited() == 1 for _ in range(4)) and relay.has_delayed
        relay.shutdown()


class Replica(Node):
    """Joins the cluster without a vote."""

    def __init__(self, cluster):
        super().__init__(cluster, 1)
        self.port = free_ports(1)
        self.data, self.log = os.path.join(cluster.folder, "replica"), os.path.join(cluster.folder, "replica.log")

    def command(self):
        first = f"127.0.0.1:{self.cluster.ports[0]}"
        return ["server", "--data", self.data, "--listen", f"127.0.0.1:{self.port}", "--join", first, "--replica"]


def check_lagging_replica(folder):
    """A replica that executes a pass of 300 slices only after the voters have ended it still finds their digests."""
    with Cluster(folder, "raft") as cluster, contextlib.ExitStack() as stack:
        replica = Replica(cluster)
        replica.start()
        stack.callback(replica.kill)
        for number in range(300):
            write(cluster.nodes[:1], f"key:{number}", "x" * 66_000)
        write([*cluster.nodes, replica], "last", "value")

        def counter(node, name):
            return until("it answers", node.status, PATIENCE_S)["scrub"][name]

        def partial_slices():
            before = replica.status()["scrub"]
            leader = until("one leads", cluster.leader, PATIENCE_S)
            passes = counter(leader, "compared_groups")
            replica.stop()
            for node in cluster.nodes:
                assert ask(node.port, "LOCKSTEP", "SCRUB", str(256 << 20)) == "OK"
            until("the leader ends its pass", lambda: counter(leader, "compared_groups") > passes, PATIENCE_S)
            replica.resume()
            until("the replica ends it", lambda: counter(replica, "compared_groups") > before["compared_groups"],
                  PATIENCE_S)
            assert counter(replica, "slices") >= before["slices"] + 300
            return counter(replica, "slices_partial") - before["slices_partial"]

        assert any(partial_slices() == 0 for _ in range(4))  # on a busy machine an answer may come too late


def check_patience(folder, protocol):
    """The background passes of a node that has no quorum are no progress."""
    with cluster_with(folder, protocol, "--scrub-interval", "100ms") as cluster:
        write(cluster.nodes, "key", "value")
        survivor = until("one leads", cluster.leader, PATIENCE_S)
        for node in cluster.nodes:
            if node is not survivor:
                node.kill()
        result = lockstep(survivor, "scrub", "--patience", "2s")
        assert result.returncode == 1 and "makes no progress" in result.stdout, result


def main():
    make_nodes_patient()
    parser = argparse.ArgumentParser()
    parser.add_argument("--protocol", default="raft")
    protocol = parser.parse_args().protocol
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, protocol, "--segment-size", "1mb") as cluster:
        first = Client(cluster.nodes[0].port)
        first(*[f"SET key:{number} {'x' * 100}" for number in range(2000)])
        assert scrub(cluster.nodes[0]) == []
        assert all(node.status()["scrub"]["slices"] > 2 for node in cluster.nodes)
        check_files(cluster)
        if protocol != "pbft":  # whose requests are checked against their digests
            check_wrong_data(cluster)
    with tempfile.TemporaryDirectory() as folder:
        check_alone(folder)
    with tempfile.TemporaryDirectory() as folder:
        check_without_pauses(folder, protocol)
    with tempfile.TemporaryDirectory() as folder:
        check_late_request(folder)
    with tempfile.TemporaryDirectory() as folder:
        check_lagging_replica(folder)
    with tempfile.TemporaryDirectory() as folder:
        check_patience(folder, protocol)


if __name__ == "__main__":
    main()
