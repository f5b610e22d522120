#!/usr/bin/python3
# test: long
"""A standby site from before release 1.0 goes on, and its replicas can be made to share the shards.

tests/stored/site-10.tar.xz has one voter and two replicas at level 10 (tests/stored/make.py).
"""
import os
import unittest.mock

from cold_upgrade_test import PORT, unpacked
from standby_shards_test import KEYS, await_later_round, await_shares, recover, shards, share_of, values_in, write_all
from support.cluster import Cluster
from support.replicas import Replica, groups_of, run
from support.resp import ask
from support.waiting import make_nodes_patient, until


def stored_cluster(data):
    """The voter alone. The sample's nodes are known by their ports."""
    with unittest.mock.patch("support.cluster.free_ports", return_value=PORT):
        cluster = Cluster(data, "raft")
    first = cluster.nodes[0]
    first.command = lambda: ["server", "--data", first.data, "--listen", f"127.0.0.1:{first.port}"]
    cluster.nodes = cluster.processes = [first]
    return cluster


def stored_site(cluster):
    with unittest.mock.patch("support.replicas.free_ports", side_effect=[PORT + 1, PORT + 3]):
        return [Replica(cluster, number, "--site", "east") for number in (2, 3)]


def check_site_from_level_10(root):
    """Its replicas were recorded at that level, with two shards. They keep all shards until they are recorded again."""
    cluster = stored_cluster(os.path.join(root, "data"))
    first = cluster.nodes[0]
    try:
        cluster.start()
        site = stored_site(cluster)
        until("four shards", lambda: run(first, "shard", "split", "--into", "4")[0] == 0)
        write_all(first, 1)
        until("both have all shards", lambda: all(share_of(node) == set(shards(first)) for node in site))
        await_later_round(first, site)
        site[0].kill()
        status, text, data = recover(cluster, "alone", site[:1], "--at-point", former="1")
        assert status == 0 and values_in(cluster, data) == ["1"] * len(KEYS), text
        site[0].start()

        for node in site:
            words = ["MEMBER.ADMIT", str(node.number), node.peer_address, "REPLICA", "SITE", "east"]
            until("it is recorded again", lambda words=words: ask(first.port, *words) == "OK")
        await_shares(first, site)
        status, text = run(first, "member", "remove", "3")
        assert status == 0 and "warning" not in text and set(groups_of(site[0])) > set(shards(first)), text
    finally:
        cluster.end()


if __name__ == "__main__":
    make_nodes_patient()
    with unpacked("site-10.tar.xz", "raft") as folder:
        check_site_from_level_10(folder)
