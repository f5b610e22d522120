#!/usr/bin/python3
# test: extra timeout=1800
# test: extra timeout=900 --control
"""One real cluster runs all features at once, under kills, pauses, partitions, power losses and operators' slips.

Four nodes hold shards, and a fifth is a read replica. Each runs on a machine of its own (soak/machine.py), whose disks
drop what was not flushed when the power fails. In each window of the run, clients of Redis, etcd and MQTT work while
faults strike, and an operator changes the cluster and saves a backup. Then the cluster must become whole again, the
backup is restored, a Redis that follows the cluster is read, and `lockstep check` judges the window's histories.
Memory, disk space and file descriptors must be level in the second half of the run. It ends with a power loss of all
nodes, after which every key is read, at the cluster and at the Redis.

The seed decides the order of the faults, but not the timing of real processes. The test needs root, /dev/fuse and loop
devices. It uses only namespaces, image files and devices that it creates itself.
"""
import argparse
import collections
import os
import shutil
import sys
import time

import cut_network
from failure_cluster import judged
from soak import controls
from soak.changes import Backup, Changes
from soak.cluster import SoakCluster
from soak.etcd_load import Etcd
from soak.faults import Faults
from soak.following import Following
from soak.mqtt_load import Mqtt
from soak.resources import Resources
from soak.resp_loads import Bank, Bulk, Jobs, Lists, Registers


def listed(counts):
    return ", ".join(f"{count} {name.replace('_', ' ')}" for name, count in counts.items())


class Soak:
    def __init__(self, cluster, options):
        self.cluster, self.options, self.begin = cluster, options, time.monotonic()
        self.bulk = Bulk(cluster, options.seed, options.keys, options.padding)
        self.loads = [kind(cluster, options.seed) for kind in (Registers, Lists, Bank, Jobs, Etcd, Mqtt)] + [self.bulk]
        self.faults, self.changes = Faults(cluster, options.seed, self.say), Changes(cluster, options.seed, self.say)
        self.resources, self.outcomes = Resources(cluster), collections.Counter()
        self.following = None

    def say(self, text):
        print(time.strftime("%T", time.gmtime()), text, flush=True)

    def progress(self):
        return (time.monotonic() - self.begin) / (60 * self.options.minutes)

    def set_up(self):
        self.cluster.found()
        self.cluster.insist("shard", "split", "--into", 2)
        self.cluster.wait_joined(self.cluster.add())
        self.cluster.wait_joined(self.cluster.add(replica=True))
        self.bulk.fill()
        self.say(f"the cluster has {self.options.keys} keys")
        of_redis = [load for load in self.loads if not isinstance(load, (Etcd, Mqtt))]
        self.following = self.faults.following = Following(self.cluster, of_redis)
        self.following.catch_up()
        self.say("a Redis follows it")
        self.begin = time.monotonic()

    def strikes(self, jobs):
        end = time.monotonic() + self.options.window
        while time.monotonic() < end:
            self.faults.strike()
            self.resources.sample(self.progress())
            for job in jobs:
                job.is_done()  # raises its failure

    def window(self, number, strikes, may_grow=False):
        change = self.changes.begin(number, may_grow)
        pause_s = sum(len(load.steps()) for load in self.loads) / self.options.rate
        for load in self.loads:
            load.begin(number, pause_s)
        backup = Backup(self.cluster, self.loads, self.options.window / 2)
        strikes([change, backup.job, *(job for load in self.loads for job in load.jobs)])
        self.cluster.wait_whole()
        for job in (change, backup.job):
            self.cluster.wait(f"the operator finishes: {job.name}", job.is_done)
        for load in self.loads:
            load.succeeded.clear()
        for load in self.loads:
            self.cluster.wait(f"{load.name} goes on", load.goes_on)
            load.ending.set()
        self.cluster.wait("the clients stop", lambda: all(load.has_stopped() for load in self.loads))
        backup.restore()
        self.following.read()
        counts = {load.name: load.judge() for load in self.loads}
        backup.discard()
        self.changes.end()
        for each in counts.values():
            self.outcomes.update({"ok": each["ok"], "refused": each["fail"], "unknown": each["info"]})
        self.say(f"window {number} is correct, at {self.progress():.0%}: "
                 f"{listed({name: each['ok'] for name, each in counts.items()})}; {self.resources.latest()}")

    def run(self):
        """Returns the complaints."""
        self.set_up()
        windows, second_half = 0, None
        while self.progress() < 1 or second_half is None:
            if second_half is None and self.progress() >= 0.5:
                second_half, self.faults.spared = self.progress(), self.cluster.nodes[0]
            windows += 1
            self.window(windows, self.strikes, may_grow=second_half is None)
        complaints = self.resources.judge(self.faults.spared, second_half)
        self.faults.spared = None
        self.window(windows + 1, lambda _: self.faults.inflict("power_loss_of_all"))
        self.bulk.check_all(self.bulk.connection)
        self.following.finish()
        self.bulk.check_all(self.following.at_target)
        self.cluster.insist("shard", "rebalance")  # a group that moves during the scrub is compared only in part
        status, text = self.cluster.attempt("scrub", "--rate", "1gb", "--patience", "5m")
        print(f"{windows + 1} windows and restored backups; operations: {listed(self.outcomes)}\n"
              f"changes: {listed(self.changes.counts)}\nfaults: {listed(self.faults.counts)}\n"
              f"power losses dropped {self.cluster.dropped_blocks} blocks\n"
              f"the accounts at the Redis added up {len(self.following.target.sums)} times")
        return complaints + [f"lockstep scrub: {text}"] * (status != 0)


def run(folder, options):
    print(f"seed {options.seed}; logs and histories are in {folder}", flush=True)
    cut_network.make_switch()
    if options.control:
        controls.device_drops_what_is_not_flushed(folder)
        controls.missing_sync_is_noticed(folder, options.protocol, options.seed)
        return []
    with SoakCluster(folder, options.protocol, options.keys, options.seed, padding=options.padding) as cluster:
        soak = Soak(cluster, options)
        try:
            return soak.run()
        except AssertionError:
            for words in (["status"], ["member", "list"], ["shard", "status"], ["doctor"]):
                print(cluster.attempt(*words, seconds=30)[1])
            raise
        finally:
            if soak.following is not None:
                soak.following.end()


def obstacle():
    if not all(map(os.path.exists, ["/dev/fuse", "/dev/loop-control"])) or shutil.which("mkfs.ext4") is None:
        return "it needs /dev/fuse, loop devices and mkfs.ext4"
    return cut_network.enter()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=5, help="of faults (5)")
    parser.add_argument("--keys", type=int, default=100000, help="that last for the whole run (100000)")
    parser.add_argument("--padding", type=int, default=0,
                        help="bytes that are added to each of their values; the memory is then a sixth of the data (0)")
    parser.add_argument("--rate", type=float, default=40, help="steps of all clients together in a second (40)")
    parser.add_argument("--window", type=float, default=45, help="seconds of faults between two verdicts (45)")
    parser.add_argument("--protocol", default="raft", choices=["raft", "paxos"], help="of all groups (raft)")
    parser.add_argument("--seed", type=int, default=1, help="of the faults and changes (1)")
    parser.add_argument("--control", action="store_true", help="run the negative controls instead")
    parser.add_argument("--keep", action="store_true", help="keep logs, histories and disk images")
    options = parser.parse_args()
    if why := obstacle():
        print(f"skipped: {why}")
        sys.exit(77)
    judged(options, lambda folder: run(folder, options))


if __name__ == "__main__":
    main()
