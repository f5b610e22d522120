"""SETs of large values, beside what the disk and loopback allow for three copies (floor.c), and single servers."""

import functools
from collections.abc import Callable
from contextlib import ExitStack

from .servers import Bench, System
from .shards.common import Figures, in_turns, load, median, ratio, wait_until_quiet

MIB = 1 << 20
DATA_SIZE = 64 * MIB  # of all values together
SIZES = {"4 KiB": (4096, (1, 64)), "1 MiB": (MIB, (1, 8))}  # bytes, and the numbers of connections
TURNS = 3  # in each round
WARM_S = 0.1


def write(bench: Bench, system: System, port: int, size: int, connections: int) -> Figures:
    figures = load(bench, port, "set", connections, 1, "-d", size, "-k", DATA_SIZE // size, "-w", WARM_S, "-s",
                   f"{bench.options.seconds / TURNS:.3f}")
    if system.name != "floor":
        wait_until_quiet(system)
    return figures


def measure(bench: Bench, lockstep: type[System], singles: list[type[System]],
            floor_for: Callable[[int, int], type[System]]) -> None:
    rows = []
    for name, (size, counts) in SIZES.items():
        with ExitStack() as stack:
            systems = [stack.enter_context(bench.running(kind))
                       for kind in (lockstep, floor_for(size, DATA_SIZE // size), *singles)]
            for system in systems:
                load(bench, system.port(), "fill", counts[-1], 1, "-d", size, "-k", DATA_SIZE // size)
            for count in counts:
                bench.say(f"values: {name}, {count} at once")
                found: dict[str, list[Figures]] = {}
                in_turns(TURNS * bench.options.rounds,
                         {system.name: functools.partial(write, bench, system, system.port(), size, count)
                          for system in systems}, found)
                own, others = found["lockstep"], [found[kind.name] for kind in singles]
                rows.append([f"{name}, {count} connection{'s' * (count > 1)}",
                             *(f"{median(turns, 'ops') * size / MIB:,.0f}" for turns in found.values()),
                             ratio(own, found["floor"], "ops"),
                             ratio(own, max(others, key=lambda turns: median(turns, "ops")), "ops") if others else ""])
    bench.section(
        "Writing large values",
        f"The table shows MiB of values per second, for SETs that overwrite {DATA_SIZE // MIB} MiB of data. lockstep "
        "runs three nodes on one disk. The [baseline](#a-minimal-baseline) also writes three copies to that disk, but "
        "without checksums and checkpoints. Redis and Valkey write one copy with `appendfsync always`, "
        f"and *single* is the faster of them. The systems alternate for {TURNS * bench.options.rounds} runs of "
        f"{bench.options.seconds / TURNS:.2g} s. A ratio is the median of those runs' ratios, with its 95% interval. "
        "A checkpoint that is under way at the end of a run finishes before the next run, so the table has only a part "
        "of its cost.",
        ["values", "lockstep", "baseline", *(kind.name for kind in singles), "lockstep / baseline",
         "lockstep / single"], rows)
