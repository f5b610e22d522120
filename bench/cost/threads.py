"""What --threads costs where no core is free, and what it gains for several groups where one is.

The speed of a shared machine wanders within tenths of a second. So the loads on both systems stay connected, and are
stopped and continued in turns that are much shorter than that.
"""

import contextlib
import json
import math
import signal
import statistics
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator

from .servers import Bench, Client, Failure, System, pour, wait_while

TURN_S = 0.02
TURNS = [0, 1, 1, 0]
WARM_COMMANDS = 1000
KEYS = "100000"
POINTS = [("set", 64, 1), ("set", 256, 1), ("set", 64, 16), ("get", 64, 1), ("get", 256, 1), ("get", 64, 16)]
TLS_POINTS = [("set", 256, 1), ("get", 256, 1)]
PREFIXES = ["", "a:", "b:", "c:"]
GROUP_LOADS = {
    "a script that counts to 20,000 and writes": ["EVAL", "for i = 1, 20000 do end return redis.call('incr', KEYS[1])",
                                                  "1", "{}count"],
    "SINTERCARD of two sets of 1,000": ["SINTERCARD", "2", "{}one", "{}other"],
    "SET, pipeline 16": ["-P", "16", "-r", KEYS, "SET", "{}key:__rand_int__", "value"],
}

Samples = dict[str, list[tuple[float, float]]]  # by load, of each round: rates with threads, and without
Kind = Callable[[int], type[System]]  # with so many threads


def executed(client: Client) -> int:
    way = json.loads(client.ask("LOCKSTEP STATUS"))["way"]
    return int(way["updates"] + way["reads"])


@contextlib.contextmanager
def loading(client: Client, commands: list[list[str]]) -> Iterator[Callable[[float], float]]:
    """Gives a function that lets the loads run for about so many seconds, and returns how many they were."""
    warm = executed(client) + WARM_COMMANDS
    processes = [subprocess.Popen(command, stdout=subprocess.DEVNULL) for command in commands]

    def turn(seconds: float) -> float:
        begin = time.perf_counter()
        for process in processes:
            process.send_signal(signal.SIGCONT)
        time.sleep(seconds)
        for process in processes:
            process.send_signal(signal.SIGSTOP)
        return time.perf_counter() - begin

    def all_run() -> bool:
        if any(process.poll() is not None for process in processes):
            raise Failure(f"a load has ended: {' '.join(commands[0])}")
        return True

    try:
        wait_while(lambda: all_run() and executed(client) < warm, "a load has not begun")
        turn(TURN_S)
        yield turn
        all_run()
    finally:
        for process in processes:
            process.kill()
            process.wait()


def alternate(clients: list[Client], loads: list[list[list[str]]], seconds: float) -> tuple[float, float]:
    with loading(clients[0], loads[0]) as one, loading(clients[1], loads[1]) as other:
        before, took = list(map(executed, clients)), [0.0, 0.0]
        for whose in TURNS * math.ceil(seconds / TURN_S / len(TURNS)):
            took[whose] += (one, other)[whose](TURN_S)
        time.sleep(TURN_S / 2)  # for what is under way
        rates = [(executed(client) - count) / took_s for client, count, took_s in zip(clients, before, took)]
    return rates[0], rates[1]


def crowded_round(bench: Bench, kind: Kind, samples: Samples) -> None:
    with bench.running(kind(4)) as threaded, bench.running(kind(1)) as alone:
        clients = [Client(system.port(), system.reach) for system in (threaded, alone)]
        loads = [[bench.options.program, "bench", "-q", "-k", KEYS, "-p", str(system.port()), *system.reach]
                 for system in (threaded, alone)]
        for load in loads:
            bench.figures([*load, "-t", "fill", "-P", "16"])
        for name, connections, pipeline in TLS_POINTS if alone.reach else POINTS:
            point = ["-t", name, "-c", str(connections), "-P", str(pipeline), "-s", "3600"]
            title = (f"{name.upper()}, {connections} connections" + f", pipeline {pipeline}" * (pipeline > 1) +
                     ", TLS" * bool(alone.reach))
            samples.setdefault(title, []).append(
                alternate(clients, [[load + point] for load in loads], bench.options.seconds))


def make_groups(system: System) -> Client:
    client = Client(system.port())
    for prefix in PREFIXES[1:]:
        client.expect(f"GROUP.CREATE {prefix[0]} PROTOCOL raft PREFIX {prefix}", "OK")
    wait_while(lambda: len(json.loads(client.ask("LOCKSTEP STATUS"))["groups"]) < len(PREFIXES), "no groups")
    for prefix in PREFIXES:
        for name in "one", "other":
            pour(system.port(), f"SADD {prefix}{name} member:########", range(1000))
    return client


def groups_round(bench: Bench, kind: Kind, samples: Samples) -> None:
    with bench.running(kind(bench.options.cores)) as threaded, bench.running(kind(1)) as alone:
        clients = [make_groups(threaded), make_groups(alone)]
        for title, words in GROUP_LOADS.items():
            loads = [[["redis-benchmark", "-p", str(system.port()), "-c", "8", "-n", "1000000000", "-q",
                       *(word.format(prefix) for word in words)] for prefix in PREFIXES]
                     for system in (threaded, alone)]
            samples.setdefault(title, []).append(alternate(clients, loads, bench.options.seconds))


def ratio_cells(ratios: list[float]) -> list[str]:
    """Of the rounds: one process is a little faster than the next, so its turns would agree too well."""
    logs = list(map(math.log, ratios))
    mean, error = statistics.mean(logs), statistics.pstdev(logs) / math.sqrt(max(len(logs) - 1, 1))
    interval = f"{math.exp(mean - 2 * error):.3f} to {math.exp(mean + 2 * error):.3f}"
    return [f"{math.exp(mean):.3f}", interval if len(logs) > 1 else ""]


def ratios_of(pairs: Iterable[tuple[float, float]]) -> list[float]:
    return [max(own, 1) / max(other, 1) for own, other in pairs]


def rows_of(samples: Samples) -> list[list[str]]:
    return [[title, *ratio_cells(ratios_of(pairs))] for title, pairs in samples.items()]


def measure(bench: Bench, clusters: list[Kind], single: Kind | None) -> None:
    crowded: Samples = {}
    grouped: Samples = {}
    for number in range(bench.options.rounds):
        bench.say(f"threads, round {number + 1}")
        for kind in clusters:
            crowded_round(bench, kind, crowded)
        if single is not None:
            groups_round(bench, single, grouped)
    rounds = [statistics.geometric_mean(ratios_of(pairs)) for pairs in zip(*crowded.values())]
    together = ["all of these", *ratio_cells(rounds)]
    bench.section(
        "Threads",
        "The table shows the throughput of three nodes with `--threads 4`, relative to three nodes with one thread "
        "each. Nodes and clients share the cores, so no core is free and the figures show only the overhead of "
        f"threads. The load alternates between the two clusters every {TURN_S * 1e3:.0f} ms. The ratio is the "
        f"geometric mean over {len(rounds)} rounds with fresh processes, and the interval is two standard errors "
        "around it.",
        ["load", "ratio", "interval"], [*rows_of(crowded), together])
    if grouped:
        bench.section(
            "Groups on several cores",
            f"Here one node hosts {len(PREFIXES)} groups, and each group has its own redis-benchmark with 8 "
            f"connections. The table shows the throughput with `--threads {bench.options.cores}` relative to one "
            "thread, measured in the same way.",
            ["load", "ratio", "interval"], rows_of(grouped))
