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
    client, waits = Client(port), []
    count = client.ask("INCR pause")
    parent.send(None)
    while not parent.poll():
        begin, count = time.monotonic(), count + 1
        client.expect("INCR pause", count)
        waits.append((time.monotonic() - begin) * 1e3)
    parent.send(max(waits))


class Trial:
    """On one cluster of `lockstep up`, whose first port stays."""

    def __init__(self, bench: Bench, system: Any) -> None:
        self.program, self.system = bench.options.program, system
        self.pauses: dict[str, list[float]] = defaultdict(list)
        self.baselines: dict[str, list[float]] = defaultdict(list)

    def do(self, *words: object) -> str:
        run = subprocess.run([self.program, *map(str, words), "-p", str(self.system.base)], capture_output=True,
                             text=True, check=False)
        if run.returncode != 0:
            raise Failure(run.stderr)
        return run.stdout

    def longest_wait(self, words: tuple[object, ...], least_s: float) -> tuple[float, float]:
        """While that command runs and a moment longer, but for at least that time; and how long that was."""
        ours, theirs = multiprocessing.Pipe()
        child = multiprocessing.Process(target=writer, args=(self.system.base, theirs), daemon=True)
        child.start()
        theirs.close()
        try:
            ours.recv()
            begin = time.monotonic()
            self.do(*words)
            time.sleep(max(SETTLE_S, begin + least_s - time.monotonic()))
            took_s = time.monotonic() - begin
            ours.send(None)
            longest = ours.recv()
        except (EOFError, ConnectionError) as error:
            raise Failure(f"{' '.join(map(str, words))}: the client got an error") from error
        child.join()
        return longest, took_s

    def watch(self, name: str, *words: object) -> None:
        """The longest of many waits grows with their number, so the baseline lasts as long as the change."""
        pause, took_s = self.longest_wait(words, 0)
        self.pauses[name].append(pause)
        self.baselines[name].append(self.longest_wait(("member", "list"), took_s)[0])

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
            cells[name] += [f"{statistics.median(waits):.1f} ({max(waits):.1f})"
                            for waits in (pauses, trial.baselines[name])]
    bench.section(
        "Reconfiguration",
        "One client increments a counter continuously and checks each reply. The table shows its longest wait during "
        f"a change, in milliseconds: the median of {bench.options.strikes} trials, and the maximum in parentheses. "
        "The columns *no change* show the same for an equally long period right afterwards. All nodes share one disk, "
        "so a wait of that length occurs without any change.",
        ["change", *(title for kind in kinds for title in (kind.name, "no change"))],
        [[name, *row] for name, row in cells.items()])
