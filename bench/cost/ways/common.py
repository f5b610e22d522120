"""How a load is timed at two sizes, and the table of that."""

import contextlib
import math
import os
import statistics
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass

from ..servers import Bench, children_us, processor_us

SCALES = (1, 10)
QUIET_S, QUIET_SHARE, QUIET_LOOKS = 0.05, 0.1, 40


@dataclass
class Work:
    """A load may set these while it runs."""

    units: float
    processor_us: float = 0
    elapsed_us: float = 0


class Meter:
    """Times the loads of one system at one size."""

    def __init__(self, scale: int) -> None:
        self.scale = scale
        self.pids: list[int] = []
        self.found: dict[tuple[str, int], list[Work]] = defaultdict(list)  # by the load and its usual size

    def used_us(self) -> float:
        """With their forks, of which those that have ended count in ticks."""
        ticks, pids = 0, list(self.pids)
        for pid in self.pids:
            with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as file:
                pids += map(int, file.read().split())
            with open(f"/proc/{pid}/stat", encoding="ascii") as file:
                ticks += sum(map(int, file.read().rpartition(")")[2].split()[13:15]))
        with contextlib.suppress(OSError):
            return sum(map(processor_us, pids)) + ticks * 1e6 / os.sysconf("SC_CLK_TCK")
        return math.nan  # a fork has just ended

    def rest_us(self) -> float:
        """The same, once the servers have done what they do after a load."""
        now = self.used_us()
        for _ in range(QUIET_LOOKS):
            time.sleep(QUIET_S)
            before, now = now, self.used_us()
            if now - before < QUIET_SHARE * QUIET_S * 1e6:
                break
        return now

    @contextlib.contextmanager
    def __call__(self, load: str, size: int, with_tools: bool = False) -> Iterator[Work]:
        """The figures are divided by the size, unless the load sets other units. Tools are programs that it runs."""
        work = Work(size)
        before, tools, began = self.rest_us(), children_us(), time.monotonic()
        yield work
        work.elapsed_us = work.elapsed_us or (time.monotonic() - began) * 1e6
        work.processor_us = self.rest_us() - before + (children_us() - tools) * with_tools
        self.found[load, size // self.scale].append(work)


def pair(values: list[float]) -> str:
    return " / ".join(f"{value:,.0f}" if value >= 100 else f"{value:.3g}" if value >= 1 else f"{value:.2f}"
                      for value in values)


def compare(bench: Bench, title: str, text: str, systems: Mapping[str, Callable[[Meter], None]]) -> None:
    """The first system is lockstep. Of the others, the cheapest for each figure is the peer."""
    meters = {name: [Meter(scale) for scale in SCALES] for name in systems}
    for number in range(bench.options.rounds):
        for at, scale in enumerate(SCALES):
            for name in list(systems)[::-1 if number % 2 else 1]:
                bench.say(f"{title}, round {number + 1}: {name} at {scale} times the size")
                systems[name](meters[name][at])
    rows = []
    for key in next(iter(meters.values()))[0].found:
        row, growths = [key[0], f"{key[1]:,}"], []
        for field in "processor_us", "elapsed_us":
            own, *others = ([statistics.median(getattr(work, field) / work.units for work in meter.found[key])
                             for meter in both] for both in meters.values())
            peer = [min(figures) for figures in zip(*others)]
            row += [pair(own), pair([one / other for one, other in zip(own, peer)])]
            growths.append([f"{large / small:.2f}" for small, large in (own, peer)])
        rows.append(row + growths[0])
    bench.section(
        title,
        f"{text} Each pair of figures is for the size N and for ten times that. Times are microseconds for one unit of "
        "the work, and the processor's include what the servers do afterwards. *Growth* is the processor time of a "
        f"unit at the larger size, divided by that at the smaller. The figures are medians of {bench.options.rounds} "
        "rounds with fresh servers, in which the systems take turns.",
        ["load (unit)", "N", "processor", "/ peer", "elapsed", "/ peer", "growth", "the peer's"], rows)
