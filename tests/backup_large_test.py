#!/usr/bin/python3
# test: extra
"""`restore` and `recover` keep commands that are larger than the default limit, if the cluster had a higher one."""
import subprocess

from backup_test import Site, ask, tried
from cold_upgrade_test import unpacked
from gateway_cluster import connect, run
from support.cluster import Cluster
from support.program import PROGRAM
from support.waiting import make_nodes_patient

SIZE = 67 << 20
HIGHER = ("--max-value-size", "80mb", "--log-size", "1gb")
WARNING = "group default: a transaction that moves more than --former-command-size"


def execute(*words: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run([PROGRAM, *words], capture_output=True, text=True, timeout=120)


def below_level_7(site: Site) -> None:
    """Nothing in such a log states the limit. In the sample, a transaction has renamed the large value."""
    root = site.enter_context(unpacked("large-6.tar.xz", "raft"))
    survivors = [f"{root}/data/node-{n + 1}" for n in range(3)]
    for command in ("restore", f"{root}/backup"), ("recover", *survivors, "--former-nodes", "1,2,3"):
        new = site.folder()
        low = execute(*command, "--data", site.folder(), "--nodes", "1")
        assert low.returncode == 0 and WARNING in low.stdout + low.stderr, low
        right = execute(*command, "--data", new, "--nodes", "1", "--former-command-size", "81mb")
        assert right.returncode == 0 and WARNING not in right.stdout + right.stderr, right
        port = site.serve(new)
        assert [ask(port, "STRLEN", key) for key in ("large", "order:large")] == [0, SIZE], command[0]


def under_pbft(site: Site) -> None:
    cluster = Cluster(site.folder(), "pbft")
    for node in cluster.nodes:
        node.more = [*HIGHER]
    with cluster, connect(cluster.ports[0]) as client:
        client.set("large", bytes(SIZE))
        client.set("later", "kept")
    new = site.folder()
    run("recover", cluster.nodes[0].data, "--former-nodes", "1,2,3,4", "--data", new, "--nodes", "1", "--protocol",
        "raft")
    port = site.serve(new)
    assert [ask(port, "STRLEN", "large"), ask(port, "GET", "later")] == [SIZE, b"kept"]


if __name__ == "__main__":
    make_nodes_patient("4s")
    tried(below_level_7)
    tried(under_pbft)
