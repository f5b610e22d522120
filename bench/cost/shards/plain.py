"""What a client that knows nothing of shards pays for pipelines and commands over several of them."""

from functools import partial

from ..servers import Bench, System
from .common import KEYS, Figures, Kind, in_turns, load, median, ratio, wait_until_quiet

SHARDS, PIPELINE = 8, 100
CONNECTIONS = (1, 16)
TURNS = 4  # in each round
TURN_PART = 1 / 6  # of --seconds
SPREAD_KEYS = 1000  # in each shard


def pipelines(bench: Bench, kind: Kind) -> None:
    def turn(system: System, port: int, name: str, connections: int) -> Figures:
        figures = load(bench, port, name, connections, PIPELINE, "-w", 0.05, "-s", bench.options.seconds * TURN_PART)
        wait_until_quiet(system)
        return figures

    rows = []
    with bench.running(kind(3, 0)) as one, bench.running(kind(3, SHARDS)) as sharded:
        ports = {system: system.port() for system in (one, sharded)}
        for port in ports.values():
            load(bench, port, "fill", 1, 1000)
        for name, connections in [*(("set", count) for count in CONNECTIONS), ("get", 1)]:
            title = f"{name.upper()}, {connections} connection{'s' * (connections > 1)}"
            bench.say(f"shards-pipelines: {title}")
            found: dict[System, list[Figures]] = {}
            in_turns(TURNS * bench.options.rounds,
                     {system: partial(turn, system, port, name, connections) for system, port in ports.items()}, found)
            rows.append([title, *(f"{median(found[system], 'ops'):,.0f}" for system in ports),
                         ratio(found[sharded], found[one], "ops")])
    bench.section(
        "Shards: a plain client's pipelines",
        f"Each connection sends pipelines of {PIPELINE} commands with random keys out of {KEYS:,}, and values of 100 "
        "bytes. The pipeline keeps its order. Both clusters have three nodes. The client of one group connects to its "
        f"leader, and that of {SHARDS} shards to one node, which leads a third of them. The table shows commands per "
        f"second, as medians of {TURNS * bench.options.rounds} alternating runs of "
        f"{bench.options.seconds * TURN_PART:.2g} s. The ratio is the median of the runs' ratios, with its 95 % "
        "confidence interval.",
        ["load", "one group", f"{SHARDS} shards", "ratio"], rows)


def commands(bench: Bench, kind: Kind) -> None:
    rows = []
    with bench.running(kind(3, SHARDS)) as system:
        run = partial(load, bench, system.port())
        more = ["-k", SPREAD_KEYS, "--spread", SHARDS]
        run("fill", 1, 100, *more)
        run("mset", 8, 1, "-n", 10 * SPREAD_KEYS, *more)
        wait_until_quiet(system)
        for single, several in (("get", "mget"), ("set", "mset")):
            bench.say(f"shards-commands: {several.upper()}")
            found: dict[str, list[Figures]] = {}
            in_turns(TURNS * bench.options.rounds,
                     {name: partial(run, name, 1, 1, "-w", 0.05, "-s", bench.options.seconds * TURN_PART, *more)
                      for name in (single, several)}, found)
            rows.append([f"{several.upper()} / {single.upper()}",
                         *(f"{median(found[name], 'p50') / 1e3:.2f}" for name in (several, single)),
                         ratio(found[several], found[single], "p50")])
    bench.section(
        "Shards: commands over several shards",
        f"One connection to one of three nodes sends MGET or MSET with {SHARDS} keys, one in each of {SHARDS} shards. "
        "It alternates with GET or SET of one random key at the same node, for "
        f"{TURNS * bench.options.rounds} runs of {bench.options.seconds * TURN_PART:.2g} s. The table shows the median "
        "latency in milliseconds, and the median of the runs' ratios with its 95 % confidence interval.",
        ["commands", f"{SHARDS} keys", "1 key", "ratio"], rows)
