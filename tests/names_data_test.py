#!/usr/bin/python3
# test: long
"""The data of the name service on one node: stored data opens whole, and full memory does not stop writes for good.

usage: names_data_test.py [--make ARCHIVE]

tests/stored/names-1.tar.xz was written by --make. It has a checkpoint with keys, a history that is partly compacted and
a lease, and more of each in the log behind it. A later format gets an archive of its own, and this one stays.
"""
import contextlib
import http.client
import json
import os
import subprocess
import sys
import tarfile
import tempfile

from gateway_cluster import Process
from support.etcd import ALL_KEYS, Client, Refused, await_serving
from support.ports import free_ports
from support.program import PROGRAM, SOURCE
from support.resp import ask
from support.waiting import make_nodes_patient

ODD_KEY, YEAR_S = b"zero\0inside", 365 * 86400


@contextlib.contextmanager
def served(folder, *options):
    """Gives a client of etcd's port, and Redis' port."""
    port = free_ports(2)
    node = Process(os.path.join(folder, "log"), "server", "--data", os.path.join(folder, "node"), "--listen",
                   f"127.0.0.1:{port}", "--etcd-port", str(port + 1), "--log-size", "16mb", *options).start()
    try:
        await_serving(port + 1)
        with Client(port + 1) as client:
            yield client, port
    finally:
        node.kill()


def make(folder, archive):
    with served(folder) as (client, port):
        client("LeaseGrant", id=7, ttl=YEAR_S)
        for key, value, lease in [(b"a", b"1", 0), (b"a", b"2", 0), (ODD_KEY, b"1", 7), (ODD_KEY, b"2", 7),
                                  (b"gone", b"1", 0)]:
            client("Put", key=key, value=value, lease=lease)
        client("DeleteRange", key=b"gone")
        client("Compact", revision=3)
        assert ask(port, "SAVE") == "OK"
        client("LeaseGrant", id=-8, ttl=YEAR_S)
        client("LeaseKeepAlive", id=7)
        client("Txn", compare=[{"key": b"a", "target": 3, "value": b"2"}],
               success=[{"put": {"key": b"a", "value": b"3", "lease": -8}}])
        client("Compact", revision=4)
    subprocess.run(["cp", "-a", "--sparse=always", os.path.join(folder, "node"), os.path.join(folder, "sparse")],
                   check=True)
    subprocess.run(["tar", "--sparse", "--owner=0", "--group=0", "--transform=s/^sparse/node/", "-C", folder, "-cJf",
                    archive, "sparse"], check=True)


def stored_data_opens(folder):
    def keys(**fields):
        return [tuple(kv.values()) for kv in client("Range", **ALL_KEYS, **fields)["kvs"]]
    with tarfile.open(os.path.join(SOURCE, "tests", "stored", "names-1.tar.xz")) as archive:
        archive.extractall(folder)
    with served(folder) as (client, _):
        assert keys() == [(b"a", 2, 8, 3, b"3", -8), (ODD_KEY, 4, 5, 2, b"2", 7)], keys()
        assert keys(revision=4) == [(b"a", 2, 3, 2, b"2"), (ODD_KEY, 4, 4, 1, b"1", 7)]
        watch = client.stream("Watch", create={**ALL_KEYS, "start_revision": 4})
        assert watch.hear()["created"]
        assert [(event.get("type", 0), event["kv"]["key"]) for event in watch.hear()["events"]] == [
            (0, ODD_KEY), (0, ODD_KEY), (0, b"gone"), (1, b"gone"), (0, b"a")]
        watch.send(create={**ALL_KEYS, "start_revision": 3})
        assert watch.hear()["created"] and watch.hear()["compact_revision"] == 4
        assert client("LeaseTimeToLive", id=7)["granted_ttl"] == YEAR_S
        assert client("LeaseRevoke", id=7)["header"]["revision"] == 9 and len(keys()) == 1


def health(port, query=""):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port + 1, timeout=60)) as connection:
        connection.request("GET", "/health" + query)
        response = connection.getresponse()
        return response.status, json.loads(response.read())["reason"]


def alarms(port):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port + 1, timeout=60)) as connection:
        connection.request("POST", "/v3/maintenance/alarm", "{}")
        return [alarm["alarm"] for alarm in json.loads(connection.getresponse().read()).get("alarms", [])]


def doctor(port):
    return subprocess.run([PROGRAM, "doctor", "--address", f"127.0.0.1:{port}"], capture_output=True, text=True).stdout


def full_memory_passes(folder):
    """The node has 32 MiB for data."""
    def put(key):
        return client("Put", key=key, value=bytes(1 << 20))["header"]["revision"]
    with served(folder, "--memory-limit", "64mb", "--disk-limit", "1mb") as (client, port):
        watch = client.stream("Watch", create={"key": b"small"})
        assert watch.hear()["created"]
        last = [put(b"same") for _ in range(40)][-1]
        assert client("Range", key=b"same", revision=last - 5, keys_only=1)["count"] == 1
        assert client("Status")["db_size"] < 20 << 20 and ask(port, "SET", "redis", "x" * 100000) == "OK"
        try:
            raise AssertionError([put(b"key %02d" % number) for number in range(33)])
        except Refused as refusal:
            assert refusal.args == ("RESOURCE_EXHAUSTED", "etcdserver: mvcc: database space exceeded"), refusal
        assert client("Range", count_only=1, **ALL_KEYS)["count"] > 20
        assert health(port) == (503, "ALARM NOSPACE") and alarms(port) == ["NOSPACE"]
        assert health(port, "?serializable=true&exclude=NOSPACE") == (200, "")
        assert ask(port, "SET", "redis", "x" * 2000000) == "OK"
        advice = doctor(port)
        assert "the name service (group names)" in advice and "(keys: 2" in advice and "lru" not in advice, advice
        assert client("DeleteRange", key=b"key 00", range_end=b"key 03")["deleted"] == 3
        assert health(port) == (200, "") and alarms(port) == []
        revision = put(b"small")
        assert watch.hear()["events"][0]["kv"]["mod_revision"] == revision
        client("Compact", revision=revision)


def main():
    make_nodes_patient()
    if sys.argv[1:2] == ["--make"]:
        with tempfile.TemporaryDirectory() as folder:
            make(folder, sys.argv[2])
        return
    for part in stored_data_opens, full_memory_passes:
        with tempfile.TemporaryDirectory() as folder:
            part(folder)


if __name__ == "__main__":
    main()
