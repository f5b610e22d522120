#!/usr/bin/python3
# test: long --only groups
# test: long --only disks
"""PBFT on real processes with default options: many groups lose their primary together, and small disks fill up.

Small disks need root, to mount them.
"""
import json
import os
import subprocess
import sys
import tempfile

import redis

from gateway_cluster import Servers, connect, works
from support.waiting import until

NODES = (1, 2, 3, 4)
GROUPS, ROUNDS = 100, 90
DISK_MIB = 48
VALUE = b"v" * (1 << 20)


def status(cluster, node):
    return json.loads(connect(cluster.port + node, 60).execute_command("LOCKSTEP", "STATUS"))


def start(cluster):
    for node in NODES:
        cluster.start(node)
    for node in NODES:
        until(f"node {node} serves", lambda: works(cluster.port + node))


def write_to_all(cluster, nodes):
    """Sends one write to each group at each of the nodes; returns the groups that took one."""
    connections = [redis.Connection("127.0.0.1", cluster.port + node, socket_timeout=60) for node in nodes]
    for connection in connections:
        connection.send_packed_command(connection.pack_commands([("INCR", f"g{group}:n") for group in range(GROUPS)]))
    written = set()
    for connection in connections:
        for group in range(GROUPS):
            try:
                connection.read_response()
                written.add(group)
            except redis.ResponseError:
                pass
        connection.disconnect()
    return written


def groups(root):
    cluster = Servers(root, 4, "pbft", "--poll-time", "0")
    try:
        start(cluster)
        creation = connect(cluster.port + 1, 60).pipeline(transaction=False)
        for group in range(GROUPS):
            creation.execute_command("GROUP.CREATE", f"g{group}", "PROTOCOL", "pbft", "PREFIX", f"g{group}:")
        creation.execute(raise_on_error=False)
        for node in NODES:
            until("all groups exist", lambda: len(status(cluster, node)["groups"]) == GROUPS + 1)
        for _ in range(ROUNDS):
            write_to_all(cluster, NODES)
        before = status(cluster, 2)
        assert before["counters"]["checkpoints"] > 0, "no group has 4,096 numbers, but together they have too many"
        cluster.nodes[1].kill()
        written = set()
        until("all groups write", lambda: written.update(write_to_all(cluster, [2])) or len(written) == GROUPS, 90)
        received = status(cluster, 2)["counters"]["bytes_in"] - before["counters"]["bytes_in"]
        print(f"node 2 received {received >> 20} MiB until all groups wrote again")
        assert received < 200 << 20
    finally:
        cluster.end()


def stored(cluster, node):
    try:
        with connect(cluster.port + node) as client:
            return client.set("large", VALUE)
    except redis.RedisError:
        return False


def write_more_than_a_disk(cluster):
    for number in range(DISK_MIB * 3 // 2):
        until(f"large value {number} is stored", lambda: stored(cluster, 2))


def fill(folder):
    with open(os.path.join(folder, "filler"), "ab", buffering=0) as filler:
        try:
            while True:
                filler.write(VALUE)
        except OSError:
            pass


def refused_when_full(cluster, folders):
    """The nodes may live on the room that their own files had, so whatever they free is filled too."""
    for folder in folders:
        fill(folder)
    return not stored(cluster, 2)


def use_small_disks(cluster, folders):
    start(cluster)
    write_more_than_a_disk(cluster)

    cluster.nodes[4].kill()  # it needs a state afterwards, since the others have dropped the requests
    write_more_than_a_disk(cluster)
    cluster.start(4)
    cluster.nodes[1].kill()
    until("node 4 is filled and needed", lambda: works(cluster.port + 4))
    cluster.start(1)

    until("full disks refuse a write", lambda: refused_when_full(cluster, folders))
    for folder in folders:
        os.remove(os.path.join(folder, "filler"))
    write_more_than_a_disk(cluster)
    for node in NODES:
        until(f"node {node} serves again", lambda: works(cluster.port + node))
        assert connect(cluster.port + node).get("large") == VALUE


def disks(root):
    folders, cluster = [], None
    try:
        for node in NODES:
            folder = os.path.join(root, f"process-{node}")
            os.mkdir(folder)
            mount = ["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m", "lockstep-test", folder]
            if subprocess.run(mount, check=False).returncode != 0:
                print("skipped: small disks cannot be mounted")
                sys.exit(77)
            folders.append(folder)
        cluster = Servers(root, 4, "pbft", "--poll-time", "0")
        use_small_disks(cluster, folders)
    except AssertionError:
        subprocess.run(["df", *folders], check=False)
        subprocess.run(["tail", "-n", "12", *(process.log for process in cluster.nodes.values())], check=False)
        raise
    finally:
        if cluster is not None:
            cluster.end()
        for folder in folders:
            subprocess.run(["umount", folder], check=False)


def main():
    for part in (groups, disks):
        if sys.argv[1:] in ([], ["--only", part.__name__]):
            with tempfile.TemporaryDirectory(dir="/dev/shm") as root:
                part(root)


if __name__ == "__main__":
    main()
