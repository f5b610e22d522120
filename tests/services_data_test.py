#!/usr/bin/python3
# test: long
"""Stored data of level 11 opens whole, and so does its backup.

usage: services_data_test.py [--make ARCHIVE]

tests/stored/format-11.tar.xz was written by --make, and ended by kill -9. It has five nodes with two shards, the
cluster's settings, a drained voter, the key of an etcd token, a large etcd deletion, an MQTT session that has an owner
and is in the middle of many retained messages, and a backup of all that.
"""
import json
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile

from gateway_cluster import Up, run
from support import etcd
from support.mqtt import PUBACK, PUBLISH, Bare, is_serving
from support.program import SOURCE
from support.resp import Client, ask
from support.waiting import make_nodes_patient, until

# Nodes are known by their addresses, so the data opens at the ports at which it was stored.
PORT, ETCD_PORT, MQTT_PORT = 9081, 9091, 9101
NODES, DELETED, RETAINED = 5, 20000, 20
NEVER = 2**32 - 1
KEYS = {f"key:{number}": str(number) for number in range(20)}


def up(root, nodes):
    cluster = Up(root, PORT, "--nodes", str(nodes), "--etcd-port", str(ETCD_PORT), "--mqtt-port", str(MQTT_PORT),
                 "--no-http", "--no-restart", "--log-size", "16mb")
    try:
        etcd.await_serving(ETCD_PORT)
        until("the MQTT port serves", lambda: is_serving(MQTT_PORT), despite=OSError)
    except BaseException:
        cluster.kill()
        raise
    return cluster


def default_group():
    return json.loads(run("member", "list", "-p", str(PORT), "-o", "json"))["groups"][0]


def log_in():
    request = ["curl", "-sf", f"http://127.0.0.1:{ETCD_PORT}/v3/auth/authenticate", "-d",
               json.dumps({"name": "device", "password": "secret"})]
    return json.loads(subprocess.run(request, check=True, capture_output=True).stdout)["token"]


def device(user):
    client = Bare(MQTT_PORT)
    return client, client.connect("device", clean=False, login=(user, "secret"), session_expiry=NEVER,
                                  receive_max=1)


def payload(number):
    return b"%02d" % number * 25000


def write(root):
    redis = Client(PORT)
    run("shard", "split", "--into", "2", "-p", str(PORT))
    assert redis(["MSET", *(word for pair in KEYS.items() for word in pair)],
                 "CONFIG SET maxmemory-policy volatile-ttl",
                 *(f"ACL SETUSER {user} on >secret ~* &* +@all" for user in ("device", "other"))) == ["OK"] * 4
    with etcd.Client(ETCD_PORT, log_in()) as client:
        client("Put", key=b"kept", value=b"1")
        for first in range(0, DELETED, 100):
            client("Txn", success=[{"put": {"key": b"gone/%05d" % at, "value": b"x" * 100}}
                                   for at in range(first, first + 100)])
        writer = Bare(MQTT_PORT)
        writer.connect("writer")
        for number in range(RETAINED):
            writer.publish(f"r/{number:02}", payload(number), 1, retain=True)
            assert writer.expect(PUBACK).reason < 0x80
        reader, _ = device("device")
        reader.subscribe("r/#", options=1)
        reader.expect(PUBLISH)
        reader.close()
        run("member", "drain", str(NODES), "-p", str(PORT))
        until("the drain has taken a vote", lambda: default_group()["k"] == 1)
        assert all(ask(PORT + place, "SAVE") == "OK" for place in range(NODES))
        assert client("DeleteRange", key=b"gone/", range_end=b"gone0")["deleted"] == DELETED
    run("backup", "save", os.path.join(root, "backup"), "-p", str(PORT), "--hold", "1s")


def make(folder, archive):
    root = os.path.join(folder, "raft")
    os.mkdir(root)
    cluster = up(root, NODES)
    try:
        write(root)
        pids = cluster.pids().values()
        for number in signal.SIGSTOP, signal.SIGKILL:
            for pid in pids:
                os.kill(pid, number)
    finally:
        cluster.kill()
    subprocess.run(["cp", "-a", "--sparse=always", root, f"{folder}/sparse"], check=True)
    subprocess.run(["tar", "--sparse", "--owner=0", "--group=0", "--exclude=*.log", "--transform=s/^sparse/raft/",
                    "-C", folder, "-cJf", archive, "sparse"], check=True, env={**os.environ, "XZ_OPT": "-9"})


def has_it_all():
    redis = Client(PORT)
    assert redis(["MGET", *KEYS]) == list(KEYS.values())
    until("the settings hold", lambda: redis("CONFIG GET maxmemory", "CONFIG GET maxmemory-policy") == [
        ["maxmemory", str(200 << 20)], ["maxmemory-policy", "volatile-ttl"]])
    with etcd.Client(ETCD_PORT, log_in()) as client:
        assert [kv["key"] for kv in client("Range", **etcd.ALL_KEYS)["kvs"]] == [b"kept"]
    assert device("other")[1].reason == 0x85
    reader, welcome = device("device")
    assert welcome.reason == 0, welcome
    heard = {}
    while len(heard) < RETAINED:
        packet = reader.expect(PUBLISH)
        heard[packet.topic] = packet.rest
        reader.acknowledge(PUBACK, packet.id)
    assert heard == {f"r/{number:02}": payload(number) for number in range(RETAINED)}


def opens(root):
    cluster = up(root, NODES)
    try:
        has_it_all()
        with etcd.Client(ETCD_PORT) as client:  # a restore keeps no history
            before = client("Range", **etcd.ALL_KEYS, revision=2 + DELETED // 100, count_only=True)
            assert before["count"] == 1 + DELETED, before
        assert (default_group()["k"], default_group()["asked_k"]) == (1, 2)
        run("member", "undrain", str(NODES), "-p", str(PORT))
        until("all nodes vote again", lambda: len(default_group()["members"]) == NODES)
    finally:
        cluster.kill()


def is_restored(root):
    """Without the option, so maxmemory comes from the backup."""
    del os.environ["LOCKSTEP_MAXMEMORY"]
    shutil.rmtree(os.path.join(root, "data"))
    run("restore", os.path.join(root, "backup"), "--data", os.path.join(root, "data"), "--nodes", "1")
    cluster = up(root, 1)
    try:
        has_it_all()
    finally:
        cluster.kill()


def main():
    etcd.require()
    make_nodes_patient("2s")
    os.environ["LOCKSTEP_MAXMEMORY"] = "200mb"
    with tempfile.TemporaryDirectory() as folder:
        if sys.argv[1:2] == ["--make"]:
            make(folder, os.path.abspath(sys.argv[2]))
            return
        with tarfile.open(os.path.join(SOURCE, "tests", "stored", "format-11.tar.xz")) as archive:
            archive.extractall(folder)
        opens(os.path.join(folder, "raft"))
        is_restored(os.path.join(folder, "raft"))


if __name__ == "__main__":
    main()
