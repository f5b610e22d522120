# test: long unsanitized
"""etcdctl works with three nodes: keys, transactions, watches, leases, and locks and elections across a failover.

usage: etcdctl_test.py [--etcd]

--etcd runs the same against one real etcd, without the failover.
"""
import contextlib
import json
import queue
import signal
import subprocess
import sys
import tempfile
import threading

from support.etcd import Etcd, NamesCluster, etcdctl, require
from support.waiting import TIMEOUT_S, make_nodes_patient, until


class Etcdctl:
    def __init__(self, stack, ports):
        self.stack, self.ports = stack, ports

    def __call__(self, *words, given=None, fails=None):
        run = subprocess.run(etcdctl(self.ports, *words), input=given, capture_output=True, text=True, timeout=120)
        assert (run.returncode != 0) == bool(fails) and (fails or "") in run.stderr, (words, run)
        return run.stdout.split()

    def json(self, *words):
        return json.loads(" ".join(self(*words, "-w", "json")))

    def start(self, *words):
        """A command that keeps running. Its `lines` are what it has printed."""
        process = subprocess.Popen(etcdctl(self.ports, *words), stdout=subprocess.PIPE, text=True)
        self.stack.callback(lambda: (process.kill(), process.wait()))
        process.lines = queue.Queue()
        threading.Thread(target=lambda: [process.lines.put(line.strip()) for line in process.stdout],
                         daemon=True).start()
        return process

    def await_keys(self, prefix, count):
        until(f"{count} keys under {prefix}", lambda: len(self("get", "--prefix", prefix, "--keys-only")) == count)


def hear(process, count=1):
    return [process.lines.get(timeout=TIMEOUT_S) for _ in range(count)]


def keys_and_history(ctl):
    first = ctl.json("put", "fruit/apple", "red")["header"]["revision"]
    watch = ctl.start("watch", "--prefix", "fruit/", "--prev-kv", "--rev", str(first + 1))
    assert ctl("put", "fruit/apple", "green", "--prev-kv") == ["OK", "fruit/apple", "red"]
    assert ctl("txn", given='value("fruit/apple") = "green"\n\nput fruit/pear ripe\n\ndel fruit/apple\n\n') == \
        ["SUCCESS", "OK"]
    assert ctl("get", "--prefix", "fruit/", "--order", "DESCEND", "--limit", "1") == ["fruit/pear", "ripe"]
    assert ctl("get", "fruit/apple", "--rev", str(first)) == ["fruit/apple", "red"]
    assert hear(watch, 8) == ["PUT", "fruit/apple", "red", "fruit/apple", "green", "PUT", "fruit/pear", "ripe"]
    assert ctl("compaction", str(first + 1)) == ["compacted", "revision", str(first + 1)]
    # A watch uses its node's own copy, which has the compaction for certain only after a linearizable read there.
    for port in ctl.ports:
        Etcdctl(ctl.stack, [port])("get", "fruit/apple", "--rev", str(first), fails="revision has been compacted")
    ctl("watch", "fruit/apple", "--rev", str(first), fails="required revision has been compacted")
    return watch


def leases(ctl):
    lease = ctl("lease", "grant", "600")[1]
    ctl("put", "leased", "1", "--lease", lease)
    assert ctl("lease", "keep-alive", "--once", lease) == ["lease", lease, "keepalived", "with", "TTL(600)"]
    assert ctl("lease", "timetolive", "--keys", lease)[-1] == "keys([leased])"
    assert ctl("lease", "list") == ["found", "1", "leases", lease]
    ctl("lease", "revoke", lease)
    assert ctl("get", "leased") == []
    ctl("put", "leased", "1", "--lease", lease, fails="requested lease not found")


def members(ctl):
    listed = {member["ID"] for member in ctl.json("member", "list")["members"]}
    statuses = [row["Status"] for row in ctl.json("endpoint", "status")]
    assert {status["header"]["member_id"] for status in statuses} == listed and len(listed) == len(ctl.ports)
    until("all name a leader",
          lambda: all(row["Status"].get("leader") in listed for row in ctl.json("endpoint", "status")))
    assert all(row["health"] for row in ctl.json("endpoint", "health"))


def locks_and_elections(ctl, fail_over):
    holder, leader = ctl.start("lock", "mutex"), ctl.start("elect", "boss", "first")
    assert hear(holder)[0].startswith("mutex/") and hear(leader, 2)[1] == "first"
    waiter, rival = ctl.start("lock", "mutex", "echo", "mine"), ctl.start("elect", "boss", "second")
    observer = ctl.start("elect", "--listen", "boss")
    assert hear(observer, 2)[1] == "first"
    ctl.await_keys("mutex/", 2)
    ctl.await_keys("boss/", 2)
    fail_over()
    assert waiter.lines.empty() and rival.lines.empty() and waiter.poll() is None
    for process in holder, leader:
        process.send_signal(signal.SIGINT)
    assert hear(waiter) == ["mine"] and waiter.wait(TIMEOUT_S) == 0
    assert hear(rival, 2)[1] == "second" and hear(observer, 2)[1] == "second"


def a_dead_holder_loses_its_lock(ctl):
    holder = ctl.start("lock", "--ttl", "4", "orphan")
    hear(holder)
    holder.kill()
    assert ctl("lock", "orphan", "echo", "mine") == ["mine"]


def main():
    make_nodes_patient()
    require("etcdctl")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        cluster = None if "--etcd" in sys.argv else stack.enter_context(NamesCluster(folder))
        ctl = Etcdctl(stack, cluster.etcd_ports if cluster else [stack.enter_context(Etcd(folder)).port])

        def fail_over():
            if cluster:
                cluster.names_leader().kill()
                cluster.names_leader()

        watch = keys_and_history(ctl)
        leases(ctl)
        members(ctl)
        locks_and_elections(ctl, fail_over)
        assert ctl("del", "fruit/pear") == ["1"]
        assert hear(watch, 4) == ["DELETE", "fruit/pear", "ripe", "fruit/pear"]
        a_dead_holder_loses_its_lock(ctl)


if __name__ == "__main__":
    main()
