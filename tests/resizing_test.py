#!/usr/bin/python3
# test: long unsanitized
"""Running nodes follow the memory limit of their container, as it falls and as it rises again."""
import pathlib
import tempfile

from support.cluster import Cluster
from support.container import pretend_container, resize_container
from support.resp import Client, ask
from support.waiting import make_nodes_patient, until

MIB = 1 << 20


def wait_for_limit(cluster, limit):
    """Half of it is for data, which the refusal of a bitmap of 512 MiB tells."""
    refusal = f"more than the {limit // 2} bytes"
    for node in cluster.nodes:
        until(refusal, lambda node=node: refusal in str(ask(node.port, "SETBIT", "a", "4294967295", "1")))
        until("it reports that", lambda node=node: node.status()["settings"]["memory_limit_bytes"] == limit)


def main():
    pretend_container(768 * MIB)
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(folder, "raft", "--log-size", "16mb")
        cluster.nodes[0].more = ["--memory-limit", "4gb"]
        with cluster:
            client = Client(cluster.nodes[1].port)
            assert client("SET kept 1") == "OK"
            wait_for_limit(cluster, 768 * MIB)
            resize_container(256 * MIB)
            wait_for_limit(cluster, 256 * MIB)
            log = pathlib.Path(cluster.nodes[0].log)
            until("it says so", lambda: "now has a memory limit of 256 MiB" in log.read_text())
            resize_container(512 * MIB)
            wait_for_limit(cluster, 512 * MIB)
            assert client("INCR kept") == 2
            cluster.check_alive("at the end")


if __name__ == "__main__":
    main()
