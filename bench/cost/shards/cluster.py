"""What clients of Redis Cluster get: beside one group and Valkey, and as the nodes become more."""

import contextlib
import statistics
from collections.abc import Callable
from functools import partial

from ..servers import Bench, System, processor_us
from .common import KEYS, Figures, Kind, in_turns, load, median, ratio, wait_until_quiet

CLUSTER_MODE = ("--client-mode", "cluster")
CONNECTIONS, PIPELINE = 256, 16
SHARDS = (3, 48)
TURNS = 3  # in each round
TURN_PARTS = {"set": 1 / 2, "get": 1 / 6}  # of --seconds: a run of writes must be long enough to have checkpoints


def fill(bench: Bench, system: System) -> None:
    load(bench, system.ports[0], "fill", 16, 100, "--cluster")
    wait_until_quiet(system)


def turn(bench: Bench, system: System, name: str, connections: int, pipeline: int, *more: object) -> Figures:
    """With the microseconds of processor time for each command, of all servers and of the busiest."""
    pids = system.pids()
    before = [processor_us(pid) for pid in pids]
    figures = load(bench, system.ports[0], name, connections, pipeline, "--cluster", *more)
    wait_until_quiet(system)
    spent = [(processor_us(pid) - begin) / figures["replies"] for pid, begin in zip(pids, before)]
    return figures | {"all": sum(spent), "busiest": max(spent)}


def rates(bench: Bench, kind: Kind, valkey: type[System] | None) -> None:
    kinds = {"one group": kind(3, 0, *CLUSTER_MODE)}
    kinds |= {f"{count} shards": kind(3, count, *CLUSTER_MODE) for count in SHARDS}
    kinds |= {"Valkey": valkey} if valkey else {}
    found: dict[str, dict[str, list[Figures]]] = {name: {} for name in TURN_PARTS}
    for number in range(bench.options.rounds):
        bench.say(f"shards-cluster, round {number + 1}")
        with contextlib.ExitStack() as stack:
            systems = {title: stack.enter_context(bench.running(each)) for title, each in kinds.items()}
            for system in systems.values():
                fill(bench, system)
            for name, part in TURN_PARTS.items():
                in_turns(TURNS, {title: partial(turn, bench, system, name, CONNECTIONS, PIPELINE, "-s",
                                                bench.options.seconds * part) for title, system in systems.items()},
                         found[name])
    bases = ["one group", *["Valkey"] * bool(valkey)]
    bench.section(
        "Shards: cluster clients",
        f"{CONNECTIONS} connections go to the masters that `CLUSTER SLOTS` names, and send pipelines of {PIPELINE} "
        f"commands. Each command uses a random key that its master owns, out of {KEYS:,} with values of 100 bytes, so "
        "a pipeline mixes all shards that the node leads. lockstep runs three nodes with `--client-mode cluster`. "
        + ("Valkey is a cluster of three masters with two replicas each and `appendfsync always`; it does not wait "
           "for its replicas. Its nine processes each sync a log on the shared cores and disk, where lockstep has "
           "three. " if valkey else "") +
        f"The systems alternate for {TURNS} runs in each of {bench.options.rounds} rounds with fresh processes. A run "
        f"lasts {bench.options.seconds * TURN_PARTS['set']:.2g} s for SET and "
        f"{bench.options.seconds * TURN_PARTS['get']:.2g} s for GET. CPU is the processor time of all servers per "
        "command, in microseconds. The figures are medians, and those of the ratios have their 95 % confidence "
        "interval.",
        ["load, system", "commands/s", "p99, ms", "CPU", *(f"rate / {base}'s" for base in bases)],
        [[f"{name.upper()}, {title}", f"{median(turns, 'ops'):,.0f}", f"{median(turns, 'p99') / 1e3:.1f}",
          f"{median(turns, 'all'):.2f}",
          *("" if title in (base, "Valkey") else ratio(turns, by_title[base], "ops") for base in bases)]
         for name, by_title in found.items() for title, turns in by_title.items()])


# ---- without pipelines ----

SINGLE_CONNECTIONS, SINGLE_TURNS = 64, 6  # in each round


def single_commands(bench: Bench, kind: Kind, warmed: Callable[[type[System]], type[System]]) -> None:
    kinds = {"one group": kind(3, 0, *CLUSTER_MODE), f"{SHARDS[-1]} shards": kind(3, SHARDS[-1], *CLUSTER_MODE)}
    found: dict[str, dict[str, list[Figures]]] = {"set": {}, "get": {}}
    seconds = bench.options.seconds / SINGLE_TURNS
    for number in range(bench.options.rounds):
        bench.say(f"shards-batching, round {number + 1}")
        with contextlib.ExitStack() as stack:
            systems = {title: stack.enter_context(bench.running(warmed(each))) for title, each in kinds.items()}
            for system in systems.values():
                fill(bench, system)
            for name, by_title in found.items():
                in_turns(SINGLE_TURNS, {title: partial(turn, bench, system, name, SINGLE_CONNECTIONS, 1, "-s", seconds,
                                                       "-w", 0) for title, system in systems.items()}, by_title)
    bench.section(
        "Shards: one command at a time",
        f"{SINGLE_CONNECTIONS} connections of a cluster client send one command at a time to three nodes. That is the "
        "worst case for shards: one group takes many commands in one entry of its log, while nearly each command of "
        "a shard is an entry of its own, and all three nodes lead. The systems alternate for "
        f"{SINGLE_TURNS} runs of {seconds:.2g} s in each of {bench.options.rounds} rounds with fresh processes. CPU is "
        "the processor time of all servers per command, in microseconds. The figures are medians, and those of the "
        "ratios have their 95 % confidence interval.",
        ["load, system", "commands/s", "p99, ms", "CPU", "rate / one group's"],
        [[f"{name.upper()}, {title}", f"{median(turns, 'ops'):,.0f}", f"{median(turns, 'p99') / 1e3:.1f}",
          f"{median(turns, 'all'):.1f}", "" if title == "one group" else ratio(turns, by_title["one group"], "ops")]
         for name, by_title in found.items() for title, turns in by_title.items()])


# ---- more nodes ----

NODES, MODELLED_NODES = (3, 6, 9), 100
SCALE_SHARDS, SCALE_CONNECTIONS, SCALE_PIPELINE = 18, 72, 100  # each number of nodes divides the first two
COMMANDS_PER_S = 200000  # of --seconds, in each run


def model(shares: list[float]) -> float:
    """Fits fixed + divided / nodes to the shares of NODES. A fixed part below zero is noise, and counts as none."""
    inverses = [1 / count for count in NODES]
    divided, fixed = statistics.linear_regression(inverses, shares)
    if fixed < 0:
        divided, fixed = statistics.linear_regression(inverses, shares, proportional=True)
    return fixed + divided / MODELLED_NODES


def scaling(bench: Bench, kind: Kind) -> None:
    commands, turns = int(bench.options.seconds * COMMANDS_PER_S), TURNS * bench.options.rounds
    found: dict[str, dict[int, list[Figures]]] = {"set": {}, "get": {}}
    with contextlib.ExitStack() as stack:
        kinds = {count: kind(count, SCALE_SHARDS, *CLUSTER_MODE, "--no-http", polls=False) for count in NODES}
        systems = {count: stack.enter_context(bench.running(each)) for count, each in kinds.items()}
        for system in systems.values():
            fill(bench, system)
        for name, by_count in found.items():
            bench.say(f"shards-scaling: {name.upper()}")
            words = (name, SCALE_CONNECTIONS, SCALE_PIPELINE, "-n", commands)
            in_turns(turns, {count: partial(turn, bench, each, *words) for count, each in systems.items()}, by_count)
    rows = [[str(count), f"{NODES[0] / count:.2f}"] for count in NODES]
    rows.append([f"{MODELLED_NODES}, modelled", f"{NODES[0] / MODELLED_NODES:.2f}"])
    for by_count in found.values():
        least = by_count[NODES[0]]
        for row, count in zip(rows, NODES):
            row += [f"{median(by_count[count], 'busiest'):.2f}",
                    ratio(by_count[count], least, "busiest") if count != NODES[0] else "1"]
        modelled = model([median(by_count[count], "busiest") for count in NODES])
        rows[-1] += [f"{modelled:.2f}", f"{modelled / median(least, 'busiest'):.2f}"]
    bench.section(
        "Shards: more nodes",
        f"Each cluster has {SCALE_SHARDS} shards with three copies, and gets the same load: {commands:,} commands from "
        f"{SCALE_CONNECTIONS} connections of a cluster client, in pipelines of {SCALE_PIPELINE}. All nodes share the "
        "cores, so the table shows not a rate but the busiest node's processor time, in microseconds per command of "
        f"the whole load and relative to {NODES[0]} nodes. The nodes run with `--poll-time 0` and without a dashboard. "
        "The clusters alternate "
        f"for {turns} runs, and the figures are medians, with the 95 % confidence interval. The last row is not a "
        "measurement. It fits *a* + *b* / nodes to the other rows, and assumes that the cluster has enough shards for "
        "its nodes.",
        ["nodes", "ideal", "SET", "relative", "GET", "relative"], rows)
