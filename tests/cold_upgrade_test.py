#!/usr/bin/python3
# test: long
"""A cluster of a release before 1.0 is upgraded by stopping all its nodes and starting them again, and loses nothing.

The archives were written by release 1.0 at the old levels, and ended by kill -9 (tests/stored/make.py):

tails.tar.xz       a cluster for each of TAILS. Its logs end differently, and two of them contradict each other
splits-10.tar.xz   one cluster at the three moments of SPLITS
busy-6.tar.xz      one cluster at two moments of a reconfiguration, and within a round of markers
upgraded-11.tar.xz a cluster of level 6 that release 1.0 has raised, and its backup. Both still have the old commands

usage: cold_upgrade_test.py [tails] [splits] [busy] [upgraded]
"""
import contextlib
import json
import os
import shutil
import sys
import tarfile
import tempfile

from gateway_cluster import Process, run
from support.ports import PEERS_ABOVE
from support.program import SOURCE
from support.resp import Client, ask, talk
from support.waiting import make_nodes_patient, until

PORT = 9071  # nodes are known by their addresses, so the data opens at the ports at which it was stored
LEVEL_OF_1_0 = 11
TAILS = {f"{protocol}-{level}": (protocol, level)
         for protocol, level in (("raft", 1), ("paxos", 1), ("pbft", 1), ("raft", 6), ("raft", 10))}
# How many nodes have SPLIT_NOW in their logs, and the numbers of shards that may result.
SPLITS = {"undecided": (0, [1]), "proposed": (1, [1, 2]), "decided": (2, [2])}
KEYS = {f"key:{number}": f"value:{number}" for number in range(100)}
# Commands that an old level answers otherwise than today's: the first level with the new rule, the commands, a
# question, and its answer below that level and from it on.
RULES = [
    (3, ["SET ifeq old", "SET ifeq new IFEQ old"], "GET ifeq", "old", "new"),
    (9, ["SET ifne old", "SET ifne new IFNE other"], "GET ifne", "old", "new"),
    (11, ["SET known old", ["EVAL", "if redis.pcall('ROUTE.NEXT', 1, 2).err:find('allowed') then "
                            "redis.call('SET', 'known', 'new') end", "0"]], "GET known", "old", "new"),
]


class Nodes(contextlib.AbstractContextManager):
    """The servers of the directories in root/data. Those of level 10 have grown from one, so they need no --peers."""

    def __init__(self, root, protocol, level, *options):
        self.root, self.protocol, self.level, self.options, self.running = root, protocol, level, options, {}
        self.numbers = range(1, 5 if protocol == "pbft" else 4)

    def peer_address(self, number):
        """Under PBFT the first port was a gateway's."""
        return f"127.0.0.1:{port_of(number) + PEERS_ABOVE + (self.protocol == 'pbft')}"

    def start(self, numbers, *more):
        """Returns when all running nodes serve."""
        peers = ",".join(f"{number}={self.peer_address(number)}" for number in self.numbers)
        for number in numbers:
            options = ["--id", str(number), "--listen", f"127.0.0.1:{port_of(number)}", "--protocol", self.protocol,
                       "--peer-listen", self.peer_address(number), "--data", f"{self.root}/data/node-{number}"]
            options += ["--peers", peers] * (self.level != 10)
            options += ["--keys", f"{self.root}/data/keys/node-{number}", "--gateways", "5"] * (self.protocol == "pbft")
            server = Process(f"{self.root}/node-{number}.log", "server", *options, *self.options)
            self.running[number] = server.start(*more)
        for number in self.running:
            until(f"node {number} serves", lambda number=number: self.serves(number), 60)

    def serves(self, number):
        assert self.running[number].process.poll() is None, f"node {number} has ended"
        return ask(port_of(number), "SET", "serves", "1") == "OK"

    def kill(self, numbers):
        for number in list(numbers):
            self.running.pop(number).kill()

    def others(self, *numbers):
        return [number for number in self.numbers if number not in numbers]

    def levels(self):
        """Of all groups at all running nodes."""
        return {group["level"] for number in self.running for group in status_of(number)["groups"]}

    def __exit__(self, *_):
        self.kill(self.running)


def port_of(number):
    return PORT + number - 1


def status_of(number):
    return json.loads(ask(port_of(number), "LOCKSTEP", "STATUS"))


@contextlib.contextmanager
def unpacked(archive, name):
    """A copy of one folder of an archive, which stays if the test fails."""
    folder = tempfile.mkdtemp(prefix="lockstep-stored-")
    with tarfile.open(os.path.join(SOURCE, "tests", "stored", archive)) as file:
        file.extractall(folder, [each for each in file if each.name.split("/")[0] == name])
    try:
        yield os.path.join(folder, name)
    except BaseException:
        print(f"{archive}, {name}: the logs and data are in {folder}", flush=True)
        raise
    shutil.rmtree(folder)


def values_at(port, keys):
    def all_answers():
        answers = talk(port, *(f"GET {key}" for key in keys))
        return answers and not any(str(answer).startswith("-") for answer in answers) and answers
    return dict(zip(keys, until(f"port {port} answers", all_answers)))


def has_it_all(port, level, more):
    expected = KEYS | more | {question.split()[1]: old if level < since else new
                              for since, _, question, old, new in RULES}
    found = values_at(port, expected)
    assert found == expected, (port, {key: found[key] for key in expected if found[key] != expected[key]})


def await_level(nodes, is_held):
    level = LEVEL_OF_1_0 if is_held else status_of(min(nodes.running))["level_newest"]
    until(f"all groups have level {level}", lambda: nodes.levels() == {level})


def agreed(nodes, look):
    first, *others = (look(port_of(number)) for number in nodes.running)
    assert all(each == first for each in others), (first, others)
    return first


def upgrade(nodes, dead, look):
    """All but the dead start, and later that one too. Each node must show `look` the same."""
    nodes.start(nodes.others(dead))
    await_level(nodes, dead is not None or "--hold-level" in nodes.options)
    seen = agreed(nodes, look)
    assert ask(port_of(min(nodes.running)), "INCR", "upgraded") == 1
    if dead is not None:
        nodes.start([dead])
        # Under PBFT a former primary brings back the requests that it could not order.
        assert agreed(nodes, look) == seen or nodes.protocol == "pbft"
    assert all(values_at(port_of(number), ["upgraded"]) == {"upgraded": "1"} for number in nodes.running)
    await_level(nodes, "--hold-level" in nodes.options)


def tails_are_settled(name, dead, *options):
    protocol, level = TAILS[name]

    def look(port):
        has_it_all(port, level, {"answered-first": "1", "answered-second": "1"})
        unanswered = values_at(port, ["unanswered-first", "unanswered-second", "unanswered-ifne"])
        assert {unanswered["unanswered-first"], unanswered["unanswered-second"]} <= {None, "1"}, unanswered
        # Under PBFT a request that was never ordered may be proposed again, and then comes behind the raise.
        if level < 9 and protocol != "pbft":
            assert unanswered["unanswered-ifne"] is None, "a tail was executed under today's rules"
        return unanswered

    with unpacked("tails.tar.xz", name) as root, Nodes(root, protocol, level, *options) as nodes:
        upgrade(nodes, dead, look)


def shards_at(port):
    """Their number, once no split is under way."""
    rows = [dict(zip(row[::2], row[1::2])) for row in Client(port)("SHARD.LIST")]
    groups = [name for name in Client(port)("GROUP.LIST") if name != "default"]
    return sorted(groups) == sorted(row["name"] for row in rows) and len(rows)


def split_ends(name, dead, *options):
    def look(port):
        count = until("the split has ended", lambda: shards_at(port))
        assert count in SPLITS[name][1], f"{count} shards"
        has_it_all(port, 10, {})
        return count

    with unpacked("splits-10.tar.xz", name) as root, Nodes(root, "raft", 10, *options) as nodes:
        upgrade(nodes, dead, look)
        size = ask(PORT, "DBSIZE")
        assert size == len(KEYS) + len(RULES) + 2, size
        if dead is None:
            run("shard", "together", "key:1", "-p", str(PORT))
            run("shard", "merge", "--into", "1", "-p", str(PORT))
            has_it_all(PORT, 10, {"upgraded": "1"})


def tails():
    for dead in None, 1, 2, 3:
        tails_are_settled("raft-1", dead)
    for name in "paxos-1", "pbft-1", "raft-6", "raft-10":
        tails_are_settled(name, None, "--hold-level")
        tails_are_settled(name, 2)


def splits():
    for name in SPLITS:
        split_ends(name, None, "--hold-level")
        split_ends(name, 1)


def busy():
    for name, dead in ("planned", 3), ("stopped", 2), ("marked", 1):
        with unpacked("busy-6.tar.xz", name) as root, Nodes(root, "raft", 6) as nodes:
            upgrade(nodes, dead, lambda port: has_it_all(port, 6, {}))


def upgraded():
    def look(port):
        has_it_all(port, 6, {"raised": "new", "late:key": "new"})

    with unpacked("upgraded-11.tar.xz", "raft") as root:
        with Nodes(root, "raft", 6) as nodes:
            upgrade(nodes, None, look)
        shutil.rmtree(f"{root}/data")
        run("restore", f"{root}/backup", "--data", f"{root}/data", "--nodes", "3")
        with Nodes(root, "raft", 6) as nodes:
            upgrade(nodes, None, look)


if __name__ == "__main__":
    make_nodes_patient()
    for part in tails, splits, busy, upgraded:
        if part.__name__ in sys.argv[1:] or len(sys.argv) == 1:
            part()
