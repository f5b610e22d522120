#!/usr/bin/python3
# test: long timeout=240
"""Real nodes that go on: one whose files are deleted, and one that cannot join its cluster at first."""
import pathlib
import tempfile

from support.cluster import Cluster
from support.followers import Follower
from support.ports import free_ports
from support.resp import ask
from support.waiting import make_nodes_patient, until


def log_of(node):
    return pathlib.Path(node.log).read_text(encoding="utf-8")


def check_deleted_files(cluster):
    """Nobody asks the node to scrub. It has the files open, so only its next start would miss them."""
    node = cluster.nodes[1]
    until("a write", lambda: ask(node.port, "SET", "early", "1") == "OK")
    until("it saves", lambda: ask(node.port, "SAVE") == "OK")
    for path in [*pathlib.Path(node.data).glob("log-*"), *pathlib.Path(node.data).glob("checkpoint-*")]:
        path.unlink(missing_ok=True)
    until("it says so", lambda: "is missing" in log_of(node))
    until("it has replaced them", lambda: node.status()["scrub"]["unrepaired"] == 0)
    until("a write", lambda: ask(node.port, "SET", "late", "2") == "OK")
    node.end()
    before = len(log_of(node))
    node.start()
    until("it serves", lambda: ask(node.port, "MGET", "early", "late") == ["1", "2"])
    assert not any(word in log_of(node)[before:] for word in ("missing", "damaged", "lacks", "is gone")), log_of(node)


def check_joining(cluster):
    """First nobody listens at the address, and then the cluster has no quorum."""
    for node in cluster.nodes:
        node.kill()
    newcomer = Follower(cluster, 4, free_ports(1))
    cluster.processes = [*cluster.processes, newcomer]
    newcomer.start()
    until("it says what it waits for", lambda: "keeps trying" in log_of(newcomer))
    cluster.nodes[0].start()
    until("it has said that four times, the last after 16 s", lambda: log_of(newcomer).count("keeps trying") >= 4)
    cluster.nodes[1].start()
    until("it has joined", lambda: ask(newcomer.port, "GET", "late") == "2")


def main():
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft", "--log-size", "16mb") as cluster:
        check_deleted_files(cluster)
        check_joining(cluster)


if __name__ == "__main__":
    main()
