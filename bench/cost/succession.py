"""The pause that a client feels when members or the leader change."""

import json
import multiprocessing
import os
import statistics
import subprocess
import time
from collections import defaultdict
from collections.abc import Callable
from multiprocessing.connection import Connection
from typing import Any

from .servers import Bench, Client, Failure, wait_while

SETTLE_S = 0.3


def writer(port: int, parent: Connection) -> None:
    """Counts until the parent speaks, then sends it the longest wait for an answer, in milliseconds."""
    client, longest = Client(port), 0.0
    count = client.ask("INCR pause")
    parent.send(None)
    while not parent.poll():
        begin, count = time.monotonic(), count + 1
        client.expect("INCR pause", count)
        longest = max(longest, time.monotonic() - begin)
    parent.send(longest * 1e3)


class Trial:
    """On one cluster of `lockstep up`, whose first port stays."""

    def __init__(self, bench: Bench, system: Any) -> None:
        self.program, self.system = bench.options.program, system
        self.pauses: dict[str, list[float]] = defaultdict(list)

    def do(self, *words: object) -> str:
        run = subprocess.run([self.program, *map(str, words), "-p", str(self.system.base)], capture_output=True,
                             text=True, check=False)
        if run.returncode != 0:
            raise Failure(run.stderr)
        return run.stdout

    def watch(self, name: str, *words: object) -> None:
        ours, theirs = multiprocessing.Pipe()
        child = multiprocessing.Process(target=writer, args=(self.system.base, theirs), daemon=True)
        child.start()
        theirs.close()
        try:
            ours.recv()
            self.do(*words)
            time.sleep(SETTLE_S)
            ours.send(None)
            self.pauses[name].append(ours.recv())
        except (EOFError, ConnectionError) as error:
            raise Failure(f"{name}: the client got an error") from error
        child.join()

    def learners(self) -> list[int]:
        nodes = json.loads(self.do("member", "list", "-o", "json"))["nodes"]
        return [node["node"] for node in nodes if node["standing"] == "learner" and node["up"]]

    def join(self, port: int) -> int:
        data = os.path.join(self.system.folder, f"joined-{len(self.system.processes)}")
        self.system.spawn(self.program, "server", "--join", f"127.0.0.1:{self.system.base}", "--data", data,
                          "--listen", f"127.0.0.1:{port}")
        wait_while(lambda: not self.learners(), "no node has joined")
        time.sleep(SETTLE_S)
        return self.learners()[0]

    def round(self, free_port: Callable[[], int]) -> None:
        self.watch("nothing changes", "member", "list")
        first = self.join(free_port())
        self.watch("a member is added", "member", "add", first)
        second = self.join(free_port())
        self.watch("a member is replaced", "member", "replace", first, second)
        self.watch("the lead is transferred", "leader", "transfer", second)
        self.watch("the leader is removed", "member", "remove", second)


def measure(bench: Bench, kinds: list[Any], free_port: Callable[[], int]) -> None:
    cells: dict[str, list[str]] = defaultdict(list)
    for kind in kinds:
        with bench.running(kind) as system:
            trial = Trial(bench, system)
            for number in range(bench.options.strikes):
                bench.say(f"succession: {kind.name} {number + 1}")
                trial.round(free_port)
        for name, pauses in trial.pauses.items():
            cells[name].append(f"{statistics.median(pauses):.1f} ({max(pauses):.1f})")
    bench.section("Succession", "One client increments a counter without a break, and checks each answer. Its longest "
                  f"wait in milliseconds during a change: the median (and the most) of {bench.options.strikes}.",
                  ["change", *(kind.name for kind in kinds)], [[name, *row] for name, row in cells.items()])
