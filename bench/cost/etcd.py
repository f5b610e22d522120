"""etcd's API at lockstep and at etcd, under one gRPC load (etcd_load.c)."""

import contextlib
import statistics
import time

from .servers import Bench, Failure, System

KEYS = 100000
VALUE_SIZE = 100
WATCHERS, WATCH_CONNECTIONS = 1000, 50
TURNS = 2  # of each system at each point, in each round
SETTLE_S = 3
# name: load, connections
POINTS = {"Put, 1 connection": ("put", 1), "Put, 64 connections": ("put", 64),
          "Range, 1 connection": ("get", 1), "Range, 64 connections": ("get", 64),
          f"a change reaches {WATCHERS:,} watchers": ("watch", WATCH_CONNECTIONS)}

Figures = dict[str, float]


def command(bench: Bench, port: int, kind: str, connections: int, keys: int, *more: object) -> list[str]:
    return [bench.compiled("etcd_load", "-lnghttp2"),
            *map(str, ("-p", port, "-t", kind, "-c", connections, "-d", VALUE_SIZE, "-k", keys, *more))]


def load(bench: Bench, port: int, kind: str, connections: int, seconds: float = 0, keys: int = KEYS) -> Figures:
    figures = bench.figures(command(bench, port, kind, connections, keys, "-s", seconds, "-w", seconds / 5, "-n",
                                    WATCHERS))
    if figures["errors"] > 0:
        raise Failure(f"{figures['errors']:.0f} calls of the load {kind} have failed at port {port}")
    return figures


def fill(bench: Bench, system: System) -> None:
    """Uses single Puts. Each read of etcd 3.4 copies a buffer that has grown with the largest burst of writes, so
    large transactions would slow all its reads until it restarts."""
    load(bench, system.port(), "fill", 64)


def measure_round(bench: Bench, kinds: list[type[System]], samples: dict[tuple[str, int], list[Figures]]) -> None:
    with contextlib.ExitStack() as stack:
        systems = [stack.enter_context(bench.running(kind)) for kind in kinds]
        for system in systems:
            fill(bench, system)
        for name, point in POINTS.items():
            for turn in range(TURNS):
                for at in (0, 1) if turn % 2 == 0 else (1, 0):
                    figures = load(bench, systems[at].port(), *point, bench.options.seconds / TURNS)
                    samples.setdefault((name, at), []).append(figures)


def memory_mib(bench: Bench, kind: type[System]) -> float:
    bench.say(f"etcd: memory of {kind.name}")
    with bench.running(kind) as system:
        load(bench, system.port(), "bulk", 4, keys=bench.options.million)
        time.sleep(SETTLE_S)
        return system.resident_mib()


def measure(bench: Bench, kinds: list[type[System]]) -> None:
    """The kinds are lockstep, whose port is its leader's etcd port, and etcd."""
    samples: dict[tuple[str, int], list[Figures]] = {}
    for number in range(bench.options.rounds):
        bench.say(f"etcd, round {number + 1}")
        measure_round(bench, kinds, samples)
    rows = []
    for name, (kind, _) in POINTS.items():
        ops, p50, p99 = ([statistics.median(figures[field] for figures in samples[name, at]) for at in (0, 1)]
                         for field in ("ops", "p50", "p99"))
        own, other = ([f"{p50[at] / 1e3:.2f} ms" if kind == "watch" else f"{ops[at]:,.0f}",
                       f"{p50[at] / 1e3:.2f} / {p99[at] / 1e3:.2f}"] for at in (0, 1))
        rows.append([name, *own, *other, f"{p50[0] / p50[1] if kind == 'watch' else ops[0] / ops[1]:.2f}"])
    own_mib, other_mib = (memory_mib(bench, kind) for kind in kinds)
    rows.append([f"memory of {bench.options.million:,} keys", f"{own_mib:.0f} MiB", "", f"{other_mib:.0f} MiB", "",
                 f"{own_mib / other_mib:.2f}"])
    bench.section(
        "etcd's API",
        "One gRPC client drives the leaders of three nodes of lockstep and of three nodes of etcd. **This etcd is "
        "Debian's, and is old**: later releases are faster. The first rows show calls per second, and the median and "
        f"99th percentile of the latency in milliseconds. There are {KEYS:,} keys with values of {VALUE_SIZE} bytes, "
        "and a Range reads one key linearizably. The keys are written with single Puts, because a burst of large "
        "transactions slows this etcd's later reads. The watchers each have a stream, on "
        f"{WATCH_CONNECTIONS} connections, and the time runs from sending a Put until the last of them has its event. "
        f"The systems alternate for {bench.options.rounds * TURNS} runs of {bench.options.seconds / TURNS:.2g} s, and "
        f"the figures are medians. Memory is what one fresh node has resident {SETTLE_S} s after the keys were put "
        "in transactions, which for etcd includes the mapped pages of its database.",
        ["load", "lockstep", "p50 / p99", "etcd", "p50 / p99", "lockstep / etcd"], rows)
