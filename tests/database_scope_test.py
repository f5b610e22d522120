#!/usr/bin/python3
# test: long
"""FLUSHALL and KEYS cover all groups. In a cluster that began under the first release they do so only when its operator
has said so, however often it is restarted.

usage: database_scope_test.py"""
import os
import tarfile
import tempfile

from gateway_cluster import Up, connect, works
from support.ports import free_ports
from support.program import SOURCE
from support.waiting import until


def scope(client):
    return client.config_get("database-scope")["database-scope"]


def a_new_cluster(root):
    port = free_ports(1)
    cluster = Up(root, port, "--nodes", "1")
    try:
        until("it serves", lambda: works(port))
        with connect(port) as client:
            client.execute_command("GROUP.CREATE", "orders", "PROTOCOL", "raft", "PREFIX", "order:")
            assert client.set("order:1", "x") and client.keys("order:*") == [b"order:1"]
            assert scope(client) == "all-groups"
            assert client.flushall() and not client.exists("order:1")
    finally:
        cluster.kill()


def a_cluster_of_the_first_release(root):
    with tarfile.open(os.path.join(SOURCE, "tests", "stored", "format-1.tar.xz")) as file:
        file.extractall(root, [each for each in file if each.name.split("/")[0] == "raft"])
    port = free_ports(3)
    for is_last in False, True:
        cluster = Up(os.path.join(root, "raft"), port, "--nodes", "3")
        try:
            until("it serves", lambda: works(port))
            with connect(port) as client:
                assert client.set("plain", "x") and client.set("order:kept", "x")
                assert scope(client) == "default-group" and client.keys("order:*") == []
                assert client.flushall() and client.exists("order:kept") and not client.exists("plain")
                if is_last:
                    client.config_set("database-scope", "all-groups")
                    assert client.flushall() and not client.exists("order:kept")
            cluster.stop()
        finally:
            cluster.kill()


def main():
    for test in a_new_cluster, a_cluster_of_the_first_release:
        with tempfile.TemporaryDirectory(prefix="lockstep-database-scope-") as root:
            test(root)
        print("ok", test.__name__)


if __name__ == "__main__":
    main()
