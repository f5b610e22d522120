#!/usr/bin/python3
"""examples/logged_pipeline.c under each scheme, with kill -9 of one, two and all of its workers while records flow.
Also what a directory that cannot be used is answered with.

usage: logging_processes_test.py [--lines N] [--rounds N]
"""

import argparse
import concurrent.futures
import contextlib
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from support.ports import free_ports
from support.waiting import until

PROGRAM = os.path.join(os.environ["LOCKSTEP_BUILD"], "examples/logged_pipeline")
SCHEMES = ("pessimistic", "optimistic", "causal")
FIRST_PORT = free_ports(3 * len(SCHEMES))
VICTIMS = ([2], [3], [1], [2, 3], [1, 2, 3], [1, 2], [1, 3])
LINES_A_ROW = 100_000
BLOCK = b"".join(b"word " * (number % 7) + b"%d\n" % number for number in range(LINES_A_ROW))


def expected(blocks):
    words = len(BLOCK.split())
    rows = [f"{n * LINES_A_ROW} {n * words} {n * len(BLOCK)}".split() for n in range(1, blocks + 1)]
    return [[*row, "..."] for row in rows] + [[*rows[-1], "end"]]


class Pipeline:
    def __init__(self, folder, scheme):
        self.folder, self.scheme, self.workers = Path(folder), scheme, {}
        port = FIRST_PORT + 3 * SCHEMES.index(scheme)
        self.peers = ",".join(f"{place + 1}=127.0.0.1:{port + place}" for place in range(3))

    def start(self, number, scheme=None, data=None):
        last = {1: ["/dev/stdin"], 2: [], 3: [self.folder / "report"]}[number]
        command = [PROGRAM, str(number), self.peers, scheme or self.scheme, self.folder / str(data or number), *last]
        self.workers[number] = subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)
        return self.workers[number]

    def kill(self, numbers):
        for number in numbers:
            self.workers[number].kill()
        for number in numbers:
            worker = self.workers.pop(number)
            said = worker.stderr.read()
            assert worker.wait() == -9, f"{self.scheme}: worker {number} had ended by itself: {said}"

    def rows(self):
        return [line.split() for line in (self.folder / "report").read_text().splitlines()]

    def refusal(self, number, **how):
        self.start(number, **how)
        try:
            said = self.workers[number].communicate(timeout=60)[1].decode()
        finally:
            self.workers[number].kill()
        assert self.workers.pop(number).returncode == 1, said
        return said


def count(pipeline, blocks, rounds):
    """The first worker reads from a pipe, so it has just taken records whenever a write returns."""
    text = memoryview(BLOCK * blocks)
    fed = 0
    for number in (1, 2, 3):
        pipeline.start(number)
    for at in range(rounds + 1):
        end = len(text) * (at + 1) // (rounds + 1)
        while fed < end:
            fed += pipeline.workers[1].stdin.write(text[fed:end])
        victims = VICTIMS[at % len(VICTIMS)] if at < rounds else []
        pipeline.kill(victims)
        for number in victims:
            pipeline.start(number)
        fed = 0 if 1 in victims else fed
    pipeline.workers[1].stdin.close()
    until("the last row is there", lambda: (pipeline.folder / "report").exists() and "end" in str(pipeline.rows()), 120)
    assert pipeline.rows() == expected(blocks), f"{pipeline.scheme}: {pipeline.rows()}"


def refuse(pipeline):
    """Workers 1 and 3 go on running."""
    pipeline.kill([2])
    journal = pipeline.folder / "2/messages"
    whole = journal.read_bytes()
    assert "must be" in pipeline.refusal(2, scheme="hopeful")
    other = SCHEMES[SCHEMES.index(pipeline.scheme) - 1]
    assert "another options.scheme" in pipeline.refusal(2, scheme=other)
    assert "in use" in pipeline.refusal(2, data=3)
    shutil.copytree(pipeline.folder / "3", pipeline.folder / "copy", ignore=shutil.ignore_patterns("*.tmp"))
    assert "another station" in pipeline.refusal(2, data="copy")
    assert "a later state" in pipeline.refusal(2, data="empty")
    assert "another options.scheme" in pipeline.refusal(2, scheme=other, data="unlike")
    assert journal.read_bytes() == whole
    damaged = whole[:40] + bytes([whole[40] ^ 1]) + whole[41:]
    journal.write_bytes(damaged)
    assert f"'{journal.parent}' has a damaged file 'messages'" in pipeline.refusal(2)
    assert journal.read_bytes() == damaged
    pipeline.kill([1, 3])


def run(scheme, arguments):
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        pipeline = Pipeline(folder, scheme)
        stack.callback(lambda: [(worker.kill(), worker.wait()) for worker in pipeline.workers.values()])
        count(pipeline, arguments.lines // LINES_A_ROW, arguments.rounds)
        refuse(pipeline)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--lines", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=len(VICTIMS))
    arguments = parser.parse_args()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda scheme: run(scheme, arguments), SCHEMES))


if __name__ == "__main__":
    main()
