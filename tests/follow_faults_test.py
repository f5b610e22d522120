#!/usr/bin/python3
"""`lockstep follow` feeds Redis 8.8, Valkey 9.1 and a reader of its lines at once, while random commands of all types
run, shards split and merge, and nodes, the followers and the targets are killed. Each receiver only ever has accounts
that add up, and ends equal to the cluster.

usage: follow_faults_test.py [--seed N] [--rounds N]
"""
import argparse
import contextlib
import os
import signal
import tempfile
import types

from compare_grammar import FAMILIES, has_family
from follow_model import Follow, Load, Reader, as_read
from follow_target import Target
from moving_test import OF_REDIS_8, Client, contents
from support.cluster import Cluster
from support.shards import Operator
from support.waiting import make_nodes_patient, until

VALKEY = types.SimpleNamespace(name="valkey", version=(9, 1))
NOT_COPIED = [b"seen-time", b"entries-read", b"lag", *OF_REDIS_8]
SMALL_ARCHIVES = {"LOCKSTEP_PLANTED_TAPE": "500000"}


class Scene:
    def __init__(self, folder, stack, seed):
        self.folder = folder
        self.cluster = stack.enter_context(Cluster(folder, "raft", "--log-size", "16mb"))
        self.operator = Operator(self.cluster, lambda _: [])
        self.address = ",".join(f"127.0.0.1:{port}" for port in self.cluster.ports)
        self.targets = [Target(folder, "redis"), Target(folder, "valkey")]
        self.reader, self.runs, self.said = Reader(), [None] * 3, ""
        stack.callback(self.end)
        families = [name for name in FAMILIES if has_family(VALKEY, name)]
        self.loads = [Load(self.cluster.ports, 2 * seed + each, families) for each in (0, 1)]
        self.start_followers()

    def end(self):
        for target in self.targets:
            target.ending.set()
            target.kill()
        for run in filter(None, self.runs):
            run.process.kill()

    def start_followers(self):
        for place, to in enumerate([*(f"redis://127.0.0.1:{each.port}" for each in self.targets), "-"]):
            more = ["--from", self.reader.position] if to == "-" else []
            self.runs[place] = Follow("--to", to, "-a", self.address, "--data", f"{self.folder}/follow-{place}", *more,
                                      take=self.reader.take if to == "-" else None, **SMALL_ARCHIVES)
        for run in self.runs:
            run.says("following.")

    def kill_followers(self):
        for run in self.runs:
            run.check()
            run.kill()
            self.said += run.said

    def goes_on(self):
        def has_points():
            for run in self.runs:
                run.check()
            return self.reader.points >= wanted
        self.loads[0].goes_on()
        wanted = self.reader.points + 2
        until("there are new points", has_points, 120)

    def restart_followers(self):
        self.kill_followers()
        self.start_followers()

    def kill_leader(self):
        leader = until("there is a leader", self.cluster.leader)
        leader.kill()
        self.goes_on()
        leader.start()

    def kill_targets(self):
        for target in self.targets:
            target.kill()
            target.start()

    def kill_targets_and_followers(self):
        self.kill_followers()
        self.kill_targets()
        self.start_followers()

    def split(self):
        self.operator.run("shard", "split", "--into", 4)

    def merge(self):
        self.operator.run("shard", "merge", "--into", 2)

    def stay_away(self):
        """A node that starts has forgotten that anybody wanted its log."""
        self.kill_followers()
        for node in self.cluster.nodes:
            node.kill()
            node.start()
        self.cluster.wait_whole("after the restart")
        self.cluster.make_checkpoints()
        self.cluster.make_checkpoints()
        self.start_followers()
        for run in self.runs:
            run.says("taking a new snapshot")

    def judge(self):
        for load in self.loads:
            load.stop()
        ours = Client(self.cluster.ports[0])
        for db in range(3):
            ours("SELECT", db)
            until("the brief keys have expired", lambda: all(ours("PTTL", key) == -1 for key in ours("KEYS brief:*")))
        for run in self.runs:
            self.said += run.ends(how=signal.SIGUSR1)
        wanted = contents(ours, NOT_COPIED)
        for target in self.targets:
            found = contents(Client(target.port), NOT_COPIED)
            assert not (odd := [key for key in wanted | found if wanted.get(key) != found.get(key)]), \
                (odd, str(wanted.get(odd[0]))[:999], str(found.get(odd[0]))[:999])
            assert len(target.sums) > 20 and set(target.sums) == {0}, target.sums
        wanted, found = {key: as_read(*each) for key, each in wanted.items()}, self.reader.keys
        assert not (odd := [key for key in wanted | found if wanted.get(key) != found.get(key)]), \
            (odd, str(wanted.get(odd[0]))[:999], str(found.get(odd[0]))[:999])
        assert sum(line.get("mark") == "snapshot" for line in self.reader.lines) == 1, self.said
        for place in range(3):
            archives = [name for name in os.listdir(f"{self.folder}/follow-{place}") if name.startswith("copy-")]
            assert len(archives) <= 3 and "copy-1" not in archives, archives


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=1)
    options = parser.parse_args()
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        scene = Scene(folder, stack, options.seed)
        for step in [scene.restart_followers, scene.stay_away, scene.kill_targets] + options.rounds * [
                scene.split, scene.kill_leader, scene.kill_targets_and_followers, scene.merge, scene.kill_targets]:
            scene.goes_on()
            print(step.__name__, flush=True)
            step()
        scene.goes_on()
        scene.judge()
        print(f"{scene.reader.points} points in {len(scene.reader.lines)} lines, {scene.loads[0].steps} steps")


if __name__ == "__main__":
    main()
