"""What the operator does on purpose while the faults go on: one change of the cluster in each window, and a backup."""
import collections
import random
import shutil
import subprocess
from pathlib import Path

from soak.cluster import ETCD_ABOVE
from soak.load import Job
from soak.machine import TIED
from support.program import PROGRAM
from support.resp import ask

KINDS = ["split", "replace_member", "merge", "move", "split", "replace_replica", "transfer_leader"]
SHARDS_MAX, RESTORED_PORT = 6, 7500


class Changes:
    """Each kind is a method that prepares a change, and returns the action that makes it. Node 1 always stays."""

    def __init__(self, cluster, seed, say):
        self.cluster, self.draw, self.say = cluster, random.Random(f"{seed} changes"), say
        self.counts, self.most_shards = collections.Counter(), 0

    def begin(self, window, may_grow):
        """More shards need more resources, so without `may_grow` their number only goes down and back up."""
        kind, shards = KINDS[(window - 1) % len(KINDS)], self.shard_count()
        self.most_shards = max(shards, self.most_shards)
        if kind == "split" and shards >= (SHARDS_MAX if may_grow else self.most_shards):
            kind = "merge"
        if kind == "merge" and shards <= 2:
            kind = "split"
        self.counts[kind] += 1
        self.say(f"the operator begins: {kind.replace('_', ' ')}")
        return Job(kind, getattr(self, kind)())

    def end(self):
        for node in self.cluster.nodes:
            if node.leaves:
                self.cluster.retire(node)

    def shard_count(self) -> int:
        """The shards of the prefixes that the balancer keeps together neither split nor merge."""
        return sum(not shard["prefix"] for shard in self.cluster.listing("shard"))

    def members(self):
        return [node for node in self.cluster.serving() if not node.replica]

    def carry_out(self, words, is_done):
        """The operator interrupts the command once, and then repeats it until its work is done."""
        def attempt():
            self.cluster.attempt(*words)
            return is_done()
        self.cluster.attempt(*words, seconds=self.draw.uniform(0, 2))
        self.cluster.wait(" ".join(map(str, words)), attempt, check=False)

    def split(self):
        """The balancer may split large shards meanwhile."""
        count = self.shard_count() + 1
        return lambda: self.carry_out(["shard", "split", "--into", count],
                                      lambda: self.shard_count() >= count)

    def merge(self):
        count = self.shard_count() - 1
        return lambda: self.carry_out(["shard", "merge", "--into", count],
                                      lambda: self.shard_count() <= count)

    def move(self):
        def attempt():
            shard = self.draw.choice(self.cluster.listing("shard"))
            others = [node.number for node in self.members() if node.number not in shard["members"]]
            return others and self.cluster.attempt("shard", "move", shard["name"], self.draw.choice(others))[0] == 0

        def action():
            for _ in range(3):
                self.cluster.wait("a shard moves", attempt, check=False)
            self.cluster.insist("shard", "rebalance")
        return action

    def transfer_leader(self):
        return lambda: [self.cluster.insist("leader", "transfer") for _ in range(3)]

    def remove(self, old, *words):
        def is_gone():
            return all(each["node"] != old.number for each in self.cluster.listing("member")["nodes"])
        old.leaves = True
        return lambda: self.carry_out(["member", *words], is_gone)

    def replace_member(self):
        old = self.draw.choice(self.members()[1:])
        new = self.cluster.wait_joined(self.cluster.add())
        return self.remove(old, "replace", old.number, new.number)

    def replace_replica(self):
        old = next(node for node in self.cluster.nodes if node.replica)
        self.cluster.wait_joined(self.cluster.add(replica=True))
        return self.remove(old, "remove", old.number)


class Backup:
    """Is saved during a window's faults, and restored after them. What it holds goes into the workloads' histories."""

    def __init__(self, cluster, loads, delay_s):
        self.cluster, self.loads, self.folder = cluster, loads, Path(cluster.folder, "backup")
        self.folder.mkdir()
        self.file = self.folder / "file"
        self.job = Job("backup", lambda: self.save(delay_s))

    def save(self, delay_s):
        """The second save adds to the first."""
        self.cluster.insist("backup", "save", self.file, "--hold", "1s")
        self.loads[0].ending.wait(delay_s)
        completions = [load.begin_backup() for load in self.loads]
        self.cluster.insist("backup", "save", self.file, "--hold", "1s")
        return completions

    def restore(self):
        status, text = self.cluster.offline("restore", self.file, "--data", self.folder / "restored", "--nodes", 1)
        assert status == 0, f"the backup cannot be restored: {text}"
        command = [*TIED, PROGRAM, "server", "--data", self.folder / "restored/node-1",
                   "--listen", f"127.0.0.1:{RESTORED_PORT}", "--etcd-port", str(RESTORED_PORT + ETCD_ABOVE),
                   "--protocol", self.cluster.protocol, "--log-size", "16mb", "--poll-time", "0",
                   "--memory-limit", str(self.cluster.memory_limit)]
        with open(self.folder / "log", "wb") as log, subprocess.Popen(command, stdout=log, stderr=log) as server:
            try:
                self.cluster.wait("the restored node answers", lambda: server.poll() or ask(RESTORED_PORT, "PING"))
                assert server.poll() is None, f"the restored node has ended: {(self.folder / 'log').read_text()}"
                for complete in self.job.result:
                    complete(RESTORED_PORT)
            finally:
                server.kill()

    def discard(self):
        shutil.rmtree(self.folder)
