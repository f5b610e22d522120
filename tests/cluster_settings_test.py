"""The options of real nodes and the settings of their cluster: a lost disk, a node that joins, an edit, a restore."""
# test: long
import base64
import json
import os
import subprocess
import tempfile
import urllib.error
import urllib.request
from pathlib import Path

from support.cluster import Cluster
from support.followers import Follower, admit, is_ready
from support.ports import free_ports
from support.program import PROGRAM
from support.replicas import run, shown
from support.resp import ask
from support.waiting import make_nodes_patient, until

OWN = ["--maxmemory", "200mb", "--maxmemory-policy", "allkeys-random"]
FOREIGN = ["--maxmemory", "1kb", "--maxmemory-policy", "allkeys-lru", "--etcd-history", "2"]
KEYS = [f"kept:{number}" for number in range(20)]


def settings(port):
    return [(ask(port, "CONFIG", "GET", name) or [None])[-1] for name in ("maxmemory", "maxmemory-policy")]


def etcd(port, method, **request):
    request = {name: base64.b64encode(value).decode() if isinstance(value, bytes) else value
               for name, value in request.items()}
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/kv/{method}", json.dumps(request).encode(), 30) as reply:
        return json.load(reply)


def check_ignored(cluster, node):
    first = cluster.nodes[0]
    until("it logs the difference", lambda: "maxmemory 1024, but the cluster keeps" in Path(node.log).read_text())
    until("it takes writes", lambda: ask(node.port, "SET", "x", "1") == "OK")
    for each in first, node:
        assert settings(each.port) == [str(200 << 20), "allkeys-random"]
    assert ask(first.port, "EXISTS", *KEYS) == len(KEYS)
    until("doctor shows it", lambda: any(
        finding["name"] == "options-ignored" and finding["node"] == node.number and "not allkeys-lru" in finding["what"]
        for finding in shown(first, "doctor")))


def check_lost_disk(cluster):
    """The name service keeps its room and its history too."""
    third, port = cluster.nodes[2], free_ports(1)
    third.kill()
    third.lose_disk()
    third.more = [*FOREIGN, "--etcd-port", str(port)]
    third.start()
    check_ignored(cluster, third)
    revisions = [until("a put", lambda: etcd(port, "put", key=b"k", value=b"v" * 10000), despite=urllib.error.URLError)
                 ["header"]["revision"] for _ in range(8)]
    assert etcd(port, "range", key=b"k", revision=revisions[0])["count"] == "1"


def check_joining(cluster):
    node = Follower(cluster, 4, free_ports(1))
    node.more = FOREIGN
    cluster.processes = cluster.processes + [node]
    admit(cluster.nodes[0], node)
    node.start()
    until("it has joined", lambda: is_ready(node), despite=ValueError)
    check_ignored(cluster, node)
    return node


def check_edit(cluster, other):
    second = cluster.nodes[1]
    second.kill()
    second.more = ["--maxmemory", "100mb", "--maxmemory-policy", "noeviction"]
    second.start()
    until("all have the new values", lambda: settings(other.port) == [str(100 << 20), "noeviction"])
    for change in "policy has changed from allkeys-random to noeviction", f"from {200 << 20} to {100 << 20}":
        line = f"{change}, by the options of node 2"
        until("it is logged", lambda line=line: line in Path(second.log).read_text())


def check_restore(cluster):
    """The nodes of a restored cluster are its founders."""
    backup, data = os.path.join(cluster.folder, "backup"), os.path.join(cluster.folder, "restored")
    until("a backup", lambda: run(cluster.nodes[0], "backup", "save", backup)[0] == 0)
    cluster.end()
    subprocess.run([PROGRAM, "restore", backup, "--data", data, "--nodes", "3"], check=True, stdout=subprocess.DEVNULL)
    for node in cluster.nodes[:2]:
        node.data = f"{data}/node-{node.number}"
        node.more = ["--maxmemory", "50mb", "--maxmemory-policy", "volatile-ttl"]
        node.start()
    until("their options count", lambda: settings(cluster.nodes[1].port) == [str(50 << 20), "volatile-ttl"])


def main():
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(folder, "raft")
        for node in cluster.nodes:
            node.more = OWN
        with cluster:
            for key in KEYS:
                until("a write", lambda key=key: ask(cluster.nodes[0].port, "SET", key, "x" * 1000) == "OK")
            check_lost_disk(cluster)
            check_edit(cluster, check_joining(cluster))
            check_restore(cluster)


if __name__ == "__main__":
    main()
