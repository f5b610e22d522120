"""What the sections about shards share: clusters that have settled, and loads that take turns."""

import json
import statistics
import subprocess
import time
from collections.abc import Callable, Mapping
from typing import Any, Protocol, TypeVar

from ..servers import Bench, Failure, System, median_interval, processor_us, wait_for_checkpoints

KEYS = 100000
QUIET_S, QUIET_SHARE, QUIET_LOOKS = 0.05, 0.15, 40

Figures = dict[str, float]
Name = TypeVar("Name")


class Kind(Protocol):
    def __call__(self, nodes: int, shards: int, *options: str, polls: bool = True) -> type[System]:
        """lockstep with these options of `lockstep up`. With 0 shards it has one group. Polling costs CPU time."""


def shard(bench: Bench, system: System, *words: object) -> Any:
    """Runs `lockstep shard`, which returns when the cluster has done what was asked."""
    command = [bench.options.program, "shard", *map(str, words), "-p", str(system.ports[0]), "-o", "json"]
    run = subprocess.run(command, capture_output=True, text=True, check=False)
    if run.returncode != 0:
        raise Failure(f"{' '.join(command)}: {run.stderr.strip()}")
    return json.loads("".join(line for line in run.stdout.splitlines() if not line.startswith("steps pending")))


def make_shards(bench: Bench, system: System, count: int) -> None:
    """Spreads them evenly, and then keeps the balancer from changing what is measured."""
    shard(bench, system, "set", "moves", 64)
    shard(bench, system, "split", "--into", count)
    shard(bench, system, "rebalance")
    shard(bench, system, "pause")


def new_seed() -> list[str]:
    """With the same seed, each short run would ask for the same few keys."""
    return ["--seed", str(time.monotonic_ns() % 10 ** 9 + 1)]


def load(bench: Bench, port: int, name: str, connections: int, pipeline: int, *more: object) -> Figures:
    figures = bench.figures([bench.options.program, "bench", "-p", str(port), "-t", name, "-c", str(connections), "-P",
                             str(pipeline), "-k", str(KEYS), *new_seed(), "-q", *map(str, more)])
    if figures["errors"] + figures["lost"] > 0 or figures["replies"] == 0:
        raise Failure(f"{name}: {figures['errors']:.0f} errors in {figures['replies']:.0f} answers, and "
                      f"{figures['lost']:.0f} lost connections")
    return figures


def wait_until_quiet(system: System) -> None:
    """Checkpoints and replicas that lag go on after a load, and would slow whatever is measured next."""
    wait_for_checkpoints(system)
    pids = system.pids()
    for _ in range(QUIET_LOOKS):
        before = sum(map(processor_us, pids))
        time.sleep(QUIET_S)
        if sum(map(processor_us, pids)) - before < QUIET_SHARE * QUIET_S * 1e6:
            return


def in_turns(count: int, loads: Mapping[Name, Callable[[], Figures]], found: dict[Name, list[Figures]]) -> None:
    """Adds so many runs of each load to `found`. Each turn begins with another one."""
    names = list(loads)
    for _ in range(count):
        first = len(found.get(names[0], [])) % len(names)
        for name in names[first:] + names[:first]:
            found.setdefault(name, []).append(loads[name]())


def median(turns: list[Figures], field: str) -> float:
    return statistics.median(turn[field] for turn in turns)


def ratio(turns: list[Figures], others: list[Figures], field: str) -> str:
    """The median of the turns' ratios, and its interval."""
    ratios = [turn[field] / other[field] for turn, other in zip(turns, others)]
    least, most = median_interval(ratios)
    return f"{statistics.median(ratios):.2f} ({least:.2f} to {most:.2f})"
