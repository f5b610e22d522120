#!/usr/bin/python3
# test: long unsanitized after=upgrade_test_build timeout=900
# test: extra unsanitized after=upgrade_test_build timeout=900 --repair
"""A cluster of release 1.0 is upgraded node by node, and outgrows its memory. Then each way of copying its data is
taken, and no node or tool may use more memory than the container has."""
import argparse
import contextlib
import glob
import json
import os
import subprocess
import tempfile
import time

from follow_model import Follow
from gateway_cluster import Process
from support.cluster import Cluster
from support.container import pretend_container
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client, ask
from support.waiting import until
from upgrade_test import build_release

MIB, VALUE_BYTES, BATCH, PATIENCE_S = 1 << 20, 4000, 100, 600


def value(number):
    return f"{number:010}" * (VALUE_BYTES // 10)


def peak_of(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(line.split()[1] for line in status if "VmHWM" in line)


class Story:
    def __init__(self, cluster, memory):
        self.cluster, self.memory, self.count = cluster, memory, 0
        self.port, self.began = cluster.ports[0], time.monotonic()

    def say(self, text):
        print(f"{time.monotonic() - self.began:6.1f} s  {text}", flush=True)

    def path(self, name):
        return os.path.join(self.cluster.folder, name)

    def write(self, data_bytes):
        client = Client(self.port)
        while self.count * VALUE_BYTES < data_bytes:
            command = "MSET " + " ".join(f"k{n} {value(n)}" for n in range(self.count, self.count + BATCH))
            until("a write is taken", lambda command=command: client(command) == "OK")
            self.count += BATCH

    def check(self, port, pid):
        until("it serves", lambda: ask(port, "DBSIZE") >= self.count, PATIENCE_S, despite=(OSError, TypeError))
        client = Client(port)
        assert client("CLIENT CONSISTENCY linearizable") == "OK"  # a replica may lag
        for first in range(0, self.count, BATCH):
            numbers = range(first, first + BATCH)
            assert client("MGET " + " ".join(f"k{n}" for n in numbers)) == [value(n) for n in numbers], first
        self.judge_peak("a node has all values", peak_of(pid))

    def check_members(self):
        for node in self.cluster.nodes:
            self.check(node.port, node.process.pid)

    def judge_peak(self, what, kib):
        self.say(f"{what}, with a peak of {int(kib) >> 10} MiB")
        assert int(kib) << 10 <= self.memory

    def tool(self, *words, status=0):
        with subprocess.Popen([PROGRAM, *map(str, words)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True) as process:
            text = process.stdout.read()
            _, ended, usage = os.wait4(process.pid, 0)
        assert os.waitstatus_to_exitcode(ended) == status, text
        self.judge_peak(f"{words[0]} has printed {len(text.splitlines())} lines", usage.ru_maxrss)
        return text

    @contextlib.contextmanager
    def server(self, data, *more):
        port = free_ports(1)
        node = Process(self.path("other.log"), "server", "--data", self.path(data), "--listen", f"127.0.0.1:{port}",
                       "--log-size", "32mb", *more).start()
        try:
            yield port, node.process.pid
        finally:
            node.kill()

    def upgrade(self):
        self.write(self.memory // 4)
        for node in self.cluster.nodes:
            node.end()
            node.program = PROGRAM
            node.start()
            self.cluster.wait_whole(f"node {node.number} is upgraded")

    def scrub_damage(self):
        for node in self.cluster.nodes:
            with open(min(glob.glob(f"{node.data}/values-*"), key=os.path.getmtime), "r+b") as file:
                file.seek(node.number * 40960)
                file.write(b"rot")
                os.fsync(file.fileno())
        self.tool("scrub", "--rate", "1gb", "-p", self.port, status=3)
        self.check_members()

    def lose_disk(self):
        """The node is killed once while it is filled."""
        node = self.cluster.nodes[2]
        node.kill()
        node.lose_disk()
        node.start()
        until("the transfer has begun", lambda: len(glob.glob(f"{node.data}/values-*")) > 2, PATIENCE_S)
        node.kill()
        node.start()
        self.cluster.wait_whole("the node is filled", PATIENCE_S)
        self.check(node.port, node.process.pid)

    def promote_standby(self):
        with self.server("standby", "--join", f"127.0.0.1:{self.port}", "--replica", "--site", "east") as node:
            self.check(*node)
        self.tool("recover", self.path("standby"), "--former-nodes", "1,2,3", "--latest", "--data",
                  self.path("recovered"), "--nodes", 1)
        with self.server("recovered/node-1") as node:
            self.check(*node)

    def restore(self):
        for _ in range(2):
            self.tool("backup", "save", self.path("backup"), "-p", self.port)
        assert os.path.getsize(self.path("backup")) < 1.3 * self.count * VALUE_BYTES
        self.tool("restore", self.path("backup"), "--data", self.path("restored"), "--nodes", 1)
        with self.server("restored/node-1") as node:
            self.check(*node)

    def export_and_import(self):
        self.tool("export", self.path("dump.rdb"), "-p", self.port)
        with self.server("imported") as (port, pid):
            until("it serves", lambda: ask(port, "DBSIZE") == 0, despite=(OSError,))
            self.tool("import", self.path("dump.rdb"), "-p", port)
            self.check(port, pid)

    def repair_shard(self):
        def shards():
            return json.loads(subprocess.check_output([PROGRAM, "shard", "list", "-o", "json", "-p", str(self.port)]))

        self.tool("shard", "split", "--into", 2, "-p", self.port)
        self.tool("shard", "set", "copies", 2, "-p", self.port)
        until("each shard has two copies",
              lambda: all(len(each["members"]) == 2 and each["state"] == "ok" for each in shards()), PATIENCE_S)
        self.tool("shard", "pause", "-p", self.port)
        lost = self.cluster.nodes[max(shards()[0]["members"]) - 1]
        names = [each["name"] for each in shards() if lost.number in each["members"]]
        lost.kill()
        until("they have no leader",
              lambda: [each["name"] for each in shards() if each["state"] == "leaderless"] == names)
        for name in names:
            self.tool("shard", "repair", name, "--accept-loss", name, "-p", self.port)
        for node in self.cluster.nodes:
            if node is not lost:
                self.check(node.port, node.process.pid)

    def follow(self):
        """Each value changes while the tool holds the former state, and while a backup follows too."""
        def take(line):
            if "key" in line and line["key"].startswith("k"):
                lengths[line["key"]] = len(line["value"])

        lengths, client = {}, Client(self.port)
        saving = Process(self.path("save.log"), "backup", "save", self.path("backup"), "--follow", "-p", str(self.port))
        saving.start()
        run = Follow("--to", "-", "-p", self.port, "--data", self.path("follow"), take=take)
        try:
            run.says("following.")
            assert list(lengths.values()) == self.count * [VALUE_BYTES]
            for first in range(0, self.count, BATCH):
                client(*(f"APPEND k{n} x" for n in range(first, first + BATCH)))
            until("all changes are told", lambda: set(lengths.values()) == {VALUE_BYTES + 1} or run.check(), PATIENCE_S)
            self.judge_peak("follow has told all twice", peak_of(run.process.pid))
            self.judge_peak("a backup has followed", peak_of(saving.process.pid))
            assert os.path.getsize(self.path("backup")) < 1.3 * self.count * VALUE_BYTES
            run.ends()
        finally:
            run.kill()
            saving.kill()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--memory", type=int, default=128, help="of each process, in MiB (128)")
    parser.add_argument("--times", type=float, default=1.1, help="that the data is as large as that (1.1)")
    parser.add_argument("--repair", action="store_true", help="split it and repair a shard, in place of the other ways")
    options, old = parser.parse_args(), build_release()
    pretend_container(options.memory * MIB)
    with tempfile.TemporaryDirectory(prefix="lockstep-outgrown-") as folder:
        cluster = Cluster(folder, "raft", "--log-size", "32mb", "--election-timeout", "2s", "--request-timeout", "30s")
        for node in cluster.nodes:
            node.program = old
        with cluster:
            story = Story(cluster, options.memory * MIB)
            story.upgrade()
            story.write(options.times * story.memory)
            if options.repair:
                story.repair_shard()
                return
            for step in story.scrub_damage, story.lose_disk, story.promote_standby, story.restore:
                story.say(step.__name__)
                step()
            story.export_and_import()
            story.follow()


if __name__ == "__main__":
    main()
