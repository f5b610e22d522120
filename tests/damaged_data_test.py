#!/usr/bin/python3
# test: long --protocol raft
# test: extra --protocol paxos
# test: long --protocol pbft
"""Missing and damaged files of a data directory, with real nodes.

One of a cluster is repaired from the others by itself. One that is alone loses nothing that another file can tell; else
it says what is damaged, changes nothing, and goes on without it only when it is told to.

usage: damaged_data_test.py [--protocol raft|paxos|pbft] [--only WORD] [--all] [--keep]

--all hurts each kind of file in both ways, rather than in turns.
"""

import argparse
import json
import os
import re
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

import redis

from gateway_cluster import Process, Servers, connect
from support.ports import free_ports
from support.waiting import until

LARGE = 1 << 20  # bytes of a value; 64 MiB of log make a checkpoint
MANY = 9000      # commands; 4096 bundles make a checkpoint of pbft
SMALL = 200      # keys that are looked at
PATIENCE_S = 150
PREFIXES = ("key:", "other:")  # of groups of their own
OPTIONS = ["--segment-size", "4mb"]


def check(condition: object, text: str) -> None:
    if not condition:
        raise AssertionError(text)


def answers(condition: Callable[[], object]) -> object:
    try:
        return condition()
    except (redis.exceptions.RedisError, OSError, KeyError, ValueError):
        return False


# ---- what can happen to files ----


def named(data: str, prefix: str) -> list[str]:
    return sorted(name for name in os.listdir(data) if name.startswith(prefix))


def used_segments(data: str) -> list[str]:
    """Those of the log that hold something, oldest first."""
    found = []
    for name in named(data, "log-"):
        with open(os.path.join(data, name), "rb") as file:
            head = file.read(4096)
            mark = file.read(64)
        if int.from_bytes(head[20:24], "little") == int(name[4:]) and mark.strip(b"\0"):
            found.append(name)
    return found


def remove(data: str, name: str) -> None:
    os.remove(os.path.join(data, name))


def spoil(data: str, name: str) -> None:
    """Every block of the file gets other bytes."""
    with open(os.path.join(data, name), "r+b") as file:
        for at in range(0, os.fstat(file.fileno()).st_size, 4096):
            file.seek(at)
            file.write(b"damaged " * 16)


class Case(NamedTuple):
    what: str
    choose: Callable[[str], list[str]]
    deed: Callable[[str, str], None]

    def strike(self, data: str) -> list[str]:
        files = self.choose(data)
        check(files, "there is a file to damage")
        for name in files:
            self.deed(data, name)
        return files


def cases(only: str, everything: bool) -> Iterator[Case]:
    files: dict[str, Callable[[str], list[str]]] = {
        "youngest checkpoint": lambda data: named(data, "checkpoint-0-")[-1:],
        "all checkpoints": lambda data: named(data, "checkpoint-0-"),
        "first segment": lambda data: used_segments(data)[:1],
        "middle segment": lambda data: used_segments(data)[len(used_segments(data)) // 2:][:1],
        "last segment": lambda data: used_segments(data)[-1:],
        "whole log": used_segments,
        "identity": lambda data: named(data, "identity"),
        "groups": lambda data: named(data, "groups"),
    }
    deeds = {"missing": remove, "damaged": spoil}
    for place, (what, choose) in enumerate(files.items()):
        for turn, (how, deed) in enumerate(deeds.items()):
            if only in f"{what} {how}" and (everything or only or (place + place // 2 + turn) % 2 == 0):
                yield Case(f"{what} {how}", choose, deed)


# ---- writing and looking ----


def fill(port: int, number: int, large: int) -> None:
    """Writes enough for `large` MiB of log, and small keys before, between and behind."""
    with connect(port, 30) as client:
        for prefix in PREFIXES:
            for place in range(SMALL):
                client.set(f"{prefix}{place}", f"{number}.{place}")
                if place < large:
                    client.set(f"{prefix}large", str(number % 10) * LARGE)


def lacks(port: int, number: int) -> int:
    """How many of the small keys that node itself has not as they were written."""
    with connect(port, 10) as client:
        client.execute_command("READONLY")
        wanted = {f"{prefix}{place}": f"{number}.{place}".encode() for prefix in PREFIXES for place in range(SMALL)}
        return sum(client.get(key) != value for key, value in wanted.items())


def votes(port: int) -> bool:
    with connect(port, 5) as client:
        groups = json.loads(client.execute_command("LOCKSTEP", "STATUS"))["groups"]
    return len(groups) == len(PREFIXES) and all(group["voter"] for group in groups)


def make_group(port: int, protocol: str) -> None:
    with connect(port) as client:
        client.execute_command("GROUP.CREATE", "other", "PROTOCOL", protocol, "PREFIX", "other:")
    until("the group serves", lambda: answers(lambda: connect(port, 3).set("other:up", "1")))


def log_of(process: Process) -> str:
    with open(process.log, encoding="utf-8", errors="replace") as file:
        return file.read()


def tell(files: list[str], said: str) -> None:
    print(f"    {', '.join(files[:3])}", *said.strip().splitlines(), sep="\n    ", flush=True)


# ---- one of several ----


class Cluster:
    def __init__(self, root: str, protocol: str) -> None:
        self.root, self.count, self.number = root, 4 if protocol == "pbft" else 3, 0
        self.servers = Servers(root, self.count, protocol, *OPTIONS)

    def set_up(self, protocol: str) -> None:
        for node in range(1, self.count + 1):
            self.servers.start(node)
        for node in range(1, self.count + 1):
            until(f"node {node} serves", lambda port=self.port(node): answers(lambda: connect(port, 3).set("up", "1")))
        make_group(self.port(1), protocol)
        if protocol == "pbft":
            with connect(self.port(1), 30) as client:
                for number in range(MANY):
                    client.set("large", str(number))
        else:
            self.write(1, 140)

    def port(self, node: int) -> int:
        return self.servers.port + node

    def write(self, node: int, large: int) -> None:
        self.number += 1
        fill(self.port(node), self.number, large)

    def is_damaged(self, node: int, case: Case) -> None:
        self.write(node % self.count + 1, 4)
        process = self.servers.nodes[node]
        process.kill()
        files = case.strike(os.path.join(self.root, f"process-{node}"))
        before = len(log_of(process))
        process = self.servers.start(node)

        def counts() -> bool:
            check(process.process.poll() is None, f"it would not start: {log_of(process)[before:].strip()}")
            return bool(answers(lambda: votes(self.port(node))))

        until("it counts again", counts, PATIENCE_S)
        until("it has everything", lambda: answers(lambda: lacks(self.port(node), self.number) == 0), PATIENCE_S)
        tell(files, log_of(process)[before:])


def among_others(root: str, protocol: str, wanted: list[Case]) -> None:
    cluster = Cluster(root, protocol)
    try:
        cluster.set_up(protocol)
        for place, case in enumerate(wanted):
            began, node = time.monotonic(), place % cluster.count + 1
            cluster.is_damaged(node, case)
            print(f"passed: {case.what}, node {node} of {cluster.count} ({time.monotonic() - began:.1f} s)", flush=True)
    finally:
        cluster.servers.end()


# ---- one that is alone ----


class Alone:
    def __init__(self, root: str, protocol: str) -> None:
        self.port, self.data, self.number = free_ports(1), os.path.join(root, "alone"), 0
        self.process = Process(os.path.join(root, "alone.log"), "server", "--listen", f"127.0.0.1:{self.port}",
                               "--data", self.data, "--protocol", protocol, *OPTIONS)
        self.process.start()
        until("it serves", lambda: answers(lambda: connect(self.port, 3).set("up", "1")))
        make_group(self.port, protocol)
        self.write(70)

    def write(self, large: int) -> None:
        self.number += 1
        fill(self.port, self.number, large)

    def runs(self) -> bool:
        return self.process.process.poll() is None

    def serves(self) -> object:
        return answers(lambda: votes(self.port) and all(connect(self.port, 3).set(f"{prefix}up", "1")
                                                        for prefix in PREFIXES))

    def start(self, *more: str) -> str:
        """What it said, once it serves or has ended."""
        before = len(log_of(self.process))
        self.process.start(*more)
        until("it serves or ends", lambda: not self.runs() or self.serves())
        return log_of(self.process)[before:]

    def is_damaged(self, case: Case) -> None:
        self.write(4)
        self.process.kill()
        files = case.strike(self.data)
        listed = sorted(os.listdir(self.data))
        said = self.start()
        tell(files, said)
        if self.runs():
            lost = lacks(self.port, self.number)
            check(lost == 0, f"it goes on without a word, and {lost} keys are lost")
            return
        words = re.findall("--accept-loss ([0-9a-f]{8})", said)
        check(words, f"it names no word for the loss: {said}")
        check(words[0] in self.start("--accept-loss", "12345678"), "another word is enough")
        check(sorted(os.listdir(self.data)) == listed, "a start that was refused changed files")
        self.is_accepted(words[0])

    def is_accepted(self, word: str) -> None:
        said = self.start("--accept-loss", word)
        check(self.runs(), f"the loss is accepted, and it would not start: {said}")
        self.write(0)
        self.process.kill()
        said = self.start("--accept-loss", word)
        check(self.runs(), f"it would not start again: {said}")
        check(lacks(self.port, self.number) == 0, "what was written after the loss is lost too")
        self.write(70)


def alone(root: str, protocol: str, wanted: list[Case]) -> None:
    node = Alone(root, protocol)
    try:
        for case in wanted:
            began = time.monotonic()
            node.is_damaged(case)
            print(f"passed: {case.what}, alone ({time.monotonic() - began:.1f} s)", flush=True)
    finally:
        node.process.kill()


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--protocol", default="raft")
    parser.add_argument("--only", default="")
    parser.add_argument("--all", action="store_true")
    parser.add_argument("--keep", action="store_true")
    arguments = parser.parse_args()
    wanted = list(cases(arguments.only, arguments.all))
    root = tempfile.mkdtemp(prefix="lockstep-damaged-data-")
    whole = False
    try:
        if arguments.protocol != "pbft":  # which needs four
            alone(root, arguments.protocol, wanted)
        elif not arguments.only and not arguments.all:  # being filled takes it its time
            wanted = wanted[:1] + wanted[-2:]
        among_others(root, arguments.protocol, wanted)
        whole = True
    except AssertionError as error:
        print(f"FAILED: {error}", flush=True)
    finally:
        if whole and not arguments.keep:
            shutil.rmtree(root)
        else:
            print(f"logs and data: {root}")
    sys.exit(0 if whole else 1)


if __name__ == "__main__":
    signal.signal(signal.SIGPIPE, signal.SIG_IGN)
    main()
