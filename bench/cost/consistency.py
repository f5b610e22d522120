"""GET at each consistency level, at the leader, at a follower and at read replicas, beside one Valkey."""

import functools
from collections.abc import Callable
from contextlib import ExitStack
from typing import NamedTuple

from . import far_replica
from .servers import Bench, Client, System
from .shards.common import Figures, Kind, in_turns, load, median, ratio, wait_until_quiet

POINTS = [("1 connection", 1, 1), ("64 connections", 64, 1), ("64 connections, pipeline 16", 64, 16)]
TURNS = 6  # in each round
WARM_S = 0.04
TURN_S_MIN = 0.15  # a far replica must have time to answer


def leader(system: System) -> int:
    return system.port()


def follower(system: System) -> int:
    taken = system.port()
    return next(port for port in system.ports if port != taken)


class Case(NamedTuple):
    name: str
    level: str  # the node's default while it is measured
    place: Callable[[System], int]  # the port that gets the load; it is asked once for each cluster
    options: tuple[str, ...] = ()  # of `lockstep up`; cases with the same ones share a cluster


# One row each.
CASES = [
    Case("`linearizable` at the leader", "linearizable", leader),
    Case("`linearizable` at a follower", "linearizable", follower),
    Case("`linearizable` at the leader, with a lease", "linearizable", leader, ("--lease", "500ms")),
    Case("`session` at the leader", "session", leader),
    Case("`session` at a follower", "session", follower),
    Case("`bounded 100` at the leader", "bounded:100", leader),
    Case("`bounded 100` at a follower", "bounded:100", follower),
]
# These have a cluster each: name, level, and the round trip to the voter in seconds.
AT_REPLICAS = [
    ("`session` at a near replica", "session", 0.0),
    ("`session` at a replica 80 ms away", "session", 0.08),
    ("`bounded 500` at a replica 80 ms away", "bounded:500", 0.08),
    ("`linearizable` at a replica 80 ms away", "linearizable", 0.08),
]


def read(bench: Bench, port: int, level: str | None, point: tuple[int, int]) -> Figures:
    if level is not None:
        client = Client(port)
        client.expect(f"CONFIG SET consistency {level}", "OK")
        client.ask("GET first")  # the first bounded read asks the leader
    return load(bench, port, "get", *point, "-s", f"{max(bench.options.seconds / TURNS, TURN_S_MIN):.3f}", "-w", WARM_S)


def measure_round(bench: Bench, kind: Kind, valkey: type[System], found: dict[str, dict[str, list[Figures]]]) -> None:
    with ExitStack() as stack:
        clusters = {options: stack.enter_context(bench.running(kind(3, 0, *options)))
                    for options in dict.fromkeys(case.options for case in CASES)}
        single = stack.enter_context(bench.running(valkey))
        for system in (*clusters.values(), single):
            load(bench, system.port(), "fill", 16, 16)
            wait_until_quiet(system)
        ports = {(case.options, case.place): 0 for case in CASES}
        for options, place in ports:
            ports[options, place] = place(clusters[options])
        replicas = {round_trip_s: stack.enter_context(far_replica.running(bench, round_trip_s))
                    for round_trip_s in dict.fromkeys(row[2] for row in AT_REPLICAS)}
        for name, connections, pipeline in POINTS:
            bench.say(f"consistency: {name}")
            loads = {case.name: functools.partial(read, bench, ports[case.options, case.place], case.level,
                                                  (connections, pipeline)) for case in CASES}
            for row, level, round_trip_s in AT_REPLICAS:
                loads[row] = functools.partial(read, bench, replicas[round_trip_s], level, (connections, pipeline))
            loads["Valkey"] = functools.partial(read, bench, single.port(), None, (connections, pipeline))
            in_turns(TURNS, loads, found.setdefault(name, {}))


def measure(bench: Bench, kind: Kind, valkey: type[System]) -> None:
    found: dict[str, dict[str, list[Figures]]] = {}
    for _ in range(bench.options.rounds):
        measure_round(bench, kind, valkey, found)
    alone = found[POINTS[0][0]]
    rows = [["Valkey, GETs per second", *(f"{median(turns['Valkey'], 'ops'):,.0f}" for turns in found.values()),
             f"{median(alone['Valkey'], 'p50'):.0f} µs"]]
    for name in [case.name for case in CASES] + [row[0] for row in AT_REPLICAS]:
        rows.append([name, *(ratio(turns[name], turns["Valkey"], "ops") for turns in found.values()),
                     f"{median(alone[name], 'p50'):.0f} µs"])
    bench.section(
        "Consistency levels",
        "GET of 100 bytes at one of three nodes, at each [consistency level](../using/consistency.md). The figures are "
        f"rates relative to one Valkey without replicas: the median of {bench.options.rounds * TURNS} turns that "
        "alternate, and its 95% interval. `linearizable` at the leader is the same load as GET in the "
        "[first table](#throughput-and-latency). Rates over one connection vary widely between turns, so the two "
        "tables can differ by a third. "
        "Nobody writes meanwhile. A replica follows a cluster of one, through a relay that delays all bytes. "
        "lockstep [polls](../operating/server.md#cores) before it sleeps and Valkey does not, which helps lockstep "
        "in the columns with one connection.",
        ["read", *found, "p50, 1 connection"], rows)
