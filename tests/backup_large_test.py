#!/usr/bin/python3
# test: extra
"""`restore` and `recover` keep commands that are larger than the default limit, if the cluster had a higher one."""
import os
import subprocess
import tarfile

from backup_test import Site, ask, tried
from gateway_cluster import connect, run
from old_data_test import PORT
from support.cluster import Cluster
from support.program import PROGRAM, SOURCE
from support.waiting import make_nodes_patient

SIZE = 67 << 20
HIGHER = ("--max-value-size", "80mb", "--log-size", "1gb")
WARNING = "group default: a transaction that moves more than --former-command-size"


def execute(*words: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run([PROGRAM, *words], capture_output=True, text=True, timeout=120)


def below_level_7(site: Site) -> None:
    """Nothing in such a log states the limit."""
    folder = site.folder()
    with tarfile.open(os.path.join(SOURCE, "tests", "stored", "format-5.tar.xz")) as archive:
        archive.extractall(folder)
    data = folder + "/raft/data"
    peers = ",".join(f"{n + 1}=127.0.0.1:{PORT + 10000 + n}" for n in range(3))
    nodes = [site.start("server", "--id", str(n + 1), "--listen", f"127.0.0.1:{PORT + n}", "--peers", peers,
                        "--data", f"{data}/node-{n + 1}", "--hold-level", *HIGHER) for n in range(3)]
    assert ask(PORT, "SETRANGE", "large", SIZE - 1, "x") == SIZE
    ask(PORT, "GET", "order:1")
    site.save(PORT)
    with connect(PORT) as client:
        assert client.pipeline().rename("large", "order:large").execute() == [True]
    site.save(PORT)
    for node in nodes:
        node.kill()
    survivors = [f"{data}/node-{n + 1}" for n in range(3)]
    for command in ("restore", site.file), ("recover", *survivors, "--former-nodes", "1,2,3"):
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
