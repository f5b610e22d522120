"""What clients feel of a node whose disk has become slow."""

import statistics
import struct
import subprocess
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import cast

from .growth import Cluster
from .servers import Bench, System

DELAY_MS = 20
CONNECTIONS = (1, 64)
WHOSE = {"none": slice(0), "a follower's": slice(1, 2), "the leader's": slice(1), "both": slice(2)}
TURNS = 3  # in each round


def measure(bench: Bench, kind: Callable[[list[str]], type[System]]) -> None:
    """`kind` makes a cluster whose command comes behind those words."""
    samples: dict[tuple[str, int], list[dict[str, float]]] = {}
    with tempfile.TemporaryDirectory() as folder:
        shim, switch = Path(folder, "slow_disk.so"), Path(folder, "switch")
        subprocess.run(["cc", "-O2", "-shared", "-fPIC", Path(__file__).parent.parent / "slow_disk.c", "-o", shim],
                       check=True)
        switch.write_bytes(bytes(12))
        with bench.running(kind(["env", f"LD_PRELOAD={shim}", f"SLOW_DISKS={switch}"])) as system:
            for turn in range(bench.options.rounds * TURNS):
                bench.say(f"slow disk, turn {turn + 1}")
                for whose, slow in WHOSE.items():
                    port = system.port()
                    pid_at = {system.ports[row["node"] - 1]: row["pid"] for row in cast(Cluster, system).rows()}
                    leader_first = [pid_at.pop(port), *pid_at.values()]
                    pids = [*leader_first[slow], 0, 0]
                    with switch.open("r+b") as file:
                        file.write(struct.pack("iii", DELAY_MS * 1000, *pids[:2]))
                    for count in CONNECTIONS:
                        samples.setdefault((whose, count), []).append(bench.figures(
                            [bench.options.program, "bench", "-p", str(port), "-t", "set", "-c", str(count), "-q", "-s",
                             str(bench.options.seconds / 2 / TURNS)]))

    def median(whose: str, count: int, name: str) -> float:
        return statistics.median(figures[name] for figures in samples[whose, count])

    rows = [[whose, *(f"{median(whose, count, name) / median('none', count, name):.2f}"
                      for count in CONNECTIONS for name in ("ops", "p50"))] for whose in WHOSE if whose != "none"]
    bench.section(
        "A slow disk",
        f"Every disk write at one or two of three nodes is delayed by {DELAY_MS} ms, starting just before the load. "
        "Clients send SETs to the leader over 1 or 64 connections. The table shows throughput and median latency "
        f"relative to the same cluster without a slow disk, from the medians of {bench.options.rounds * TURNS} runs.",
        ["slow disk", *(f"{name}, {count}" for count in CONNECTIONS for name in ("throughput", "p50"))], rows)
