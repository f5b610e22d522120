#!/usr/bin/python3
# test: long
"""A cluster that was killed while its keys moved goes on with that, and has all of them.

usage: transfers_data_test.py [--make ARCHIVE]

tests/stored/transfers-11.tar.xz was written by --make. It has three nodes in the middle of a merge, a prefix that is
kept together, records of ONCE, and a backup from before the merge.
"""
import json
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import time

from gateway_cluster import Up, run
from support.program import SOURCE
from support.resp import Client, ask
from support.waiting import make_nodes_patient, until

PORT = 9121  # nodes are known by their addresses, so the data opens at the ports at which it was stored
KEYS = {f"{kind}:{number}": f"{number} ".ljust(size, "x")
        for kind, count, size in (("key", 600, 40000), ("job", 50, 10)) for number in range(count)}
COUNTERS = [f"counter:{number}" for number in range(8)]


def up(root, nodes=3):
    return Up(root, PORT, "--nodes", str(nodes), "--no-http", "--no-restart", "--log-size", "64mb")


def shard(*words):
    return run("shard", *words, "-p", str(PORT))


def listed():
    return json.loads(shard("list", "-o", "json"))


def count_once():
    for key in COUNTERS:
        assert until(key, lambda key=key: isinstance(reply := ask(PORT, "ONCE", key, "INCR", key), int) and reply) == 1


def write():
    client = Client(PORT)
    assert all(client(["SET", *pair]) == "OK" for pair in KEYS.items())
    count_once()


def has_it_all():
    """But for the tokens: ONCE keeps them for a day, and the archive is older."""
    for key, value in (KEYS | dict.fromkeys(COUNTERS, "1")).items():
        until(key, lambda key=key, value=value: ask(PORT, "GET", key) == value)
    assert ask(PORT, "DBSIZE") == len(KEYS) + len(COUNTERS)


def kill_after(cluster, command, seconds):
    pids = cluster.pids().values()
    assert "ERR" not in str(reply := ask(PORT, *command.split())), reply
    time.sleep(seconds)
    for number in signal.SIGSTOP, signal.SIGKILL:
        for pid in pids:
            os.kill(pid, number)


def make(folder, archive):
    cluster = up(root := tempfile.mkdtemp(dir=folder))
    try:
        write()
        shard("split", "--into", "2")
        shard("together", "job:")
        run("backup", "save", os.path.join(root, "backup"), "-p", str(PORT), "--hold", "1s")
        kill_after(cluster, "SHARD.MERGE INTO 1", 0.45)
    finally:
        cluster.kill()
    subprocess.run(["cp", "-a", "--sparse=always", root, f"{folder}/raft"], check=True)
    subprocess.run(["tar", "--sparse", "--owner=0", "--group=0", "--exclude=*.log", "-C", folder, "-cJf", archive,
                    "raft"], check=True, env={**os.environ, "XZ_OPT": "-6"})


def opens(root, nodes, shard_count):
    cluster = up(root, nodes)
    try:
        until("the shards have their slots", lambda: len(listed()) == shard_count, despite=AssertionError)
        assert listed()[-1]["prefix"] == "job:", listed()
        has_it_all()
    finally:
        cluster.kill()


def main():
    make_nodes_patient("2s")
    with tempfile.TemporaryDirectory() as folder:
        if sys.argv[1:2] == ["--make"]:
            make(folder, os.path.abspath(sys.argv[2]))
            return
        with tarfile.open(os.path.join(SOURCE, "tests", "stored", "transfers-11.tar.xz")) as archive:
            archive.extractall(folder)
        opens(root := os.path.join(folder, "raft"), 3, 2)
        shutil.rmtree(data := os.path.join(root, "data"))
        run("restore", os.path.join(root, "backup"), "--data", data, "--nodes", "1")
        opens(root, 1, 3)


if __name__ == "__main__":
    main()
