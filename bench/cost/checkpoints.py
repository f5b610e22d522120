"""What checkpoints cost at real sizes: after a small change of a large value, and under writes to a gigabyte."""

import functools
import json
from contextlib import ExitStack

from .servers import Bench, Client, Failure, System, pour, processor_us, wait_for_checkpoints
from .shards.common import Figures, in_turns, load, median, ratio, wait_until_quiet

ELEMENTS, ELEMENT = 20000, "v" * 992 + "########"  # 20 MB
ADDS = {"XADD": f"XADD large * field {ELEMENT}", "HSET": f"HSET large ######## {ELEMENT}",
        "SADD": f"SADD large {ELEMENT}", "ZADD": f"ZADD large ######## {ELEMENT}", "LPUSH": f"LPUSH large {ELEMENT}"}
VALUE_SIZE, CONNECTIONS, PIPELINE = 400, 64, 4
SECONDS_A_TURN = 8  # times --seconds; a turn must be long enough for checkpoints, and for Redis to rewrite its log


def saved_bytes(system: System, client: Client) -> int:
    """Of the checkpoint that SAVE writes."""
    def written() -> int:
        return int(json.loads(client.ask("LOCKSTEP STATUS"))["counters"]["checkpoint_bytes"])

    wait_for_checkpoints(system)
    before = written()
    client.expect("SAVE", "OK")
    return written() - before


def after_one_change(bench: Bench, kind: type[System], add: str) -> list[str]:
    with bench.running(kind) as system:
        pour(system.port(), add.replace("large", "filled"), range(ELEMENTS))
        client = Client(system.port())
        # Checkpoints during the filling may have left a base of only a part of the value. A new name has none.
        client.expect("RENAME filled large", "OK")
        whole = saved_bytes(system, client)
        client.ask(add.replace("########", str(ELEMENTS)))
        return [f"{size / 1e6:,.2f}" for size in (whole, saved_bytes(system, client))]


def large_values(bench: Bench, kind: type[System]) -> None:
    rows = []
    for name, add in ADDS.items():
        bench.say(f"checkpoint-size: {name}")
        rows.append([name, *after_one_change(bench, kind, add)])
    bench.section("A checkpoint after one change of a large value",
                  f"One key holds {ELEMENTS:,} elements of {len(ELEMENT):,} bytes. The table shows the MB that the "
                  "leader writes for a whole checkpoint, and for the next one after a single command has added an "
                  "element.", ["command", "whole", "after one command"], rows)


def overwrite(bench: Bench, system: System, keys: int) -> Figures:
    pids = system.pids()
    before = sum(map(processor_us, pids))
    figures = load(bench, system.port(), "set", CONNECTIONS, PIPELINE, "-d", VALUE_SIZE, "-k", keys, "-s",
                   SECONDS_A_TURN * bench.options.seconds)
    wait_until_quiet(system)
    return {**figures, "processor_us": (sum(map(processor_us, pids)) - before) / figures["replies"]}


def many_keys(bench: Bench, lockstep: type[System], singles: list[type[System]]) -> None:
    keys = 2 * bench.options.million
    found: dict[str, list[Figures]] = {}
    with ExitStack() as stack:
        systems = [stack.enter_context(bench.running(kind)) for kind in (lockstep, *singles)]
        for system in systems:
            bench.say(f"gigabyte: filling {system.name}")
            load(bench, system.port(), "fill", 16, 256, "-d", VALUE_SIZE, "-k", keys)
            if Client(system.port()).ask("DBSIZE") < keys:
                raise Failure(f"{system.name} lacks some of the {keys:,} keys")
            wait_until_quiet(system)
        bench.say("gigabyte: overwriting")
        in_turns(bench.options.rounds,
                 {system.name: functools.partial(overwrite, bench, system, keys) for system in systems}, found)
    rows = [[name, f"{median(turns, 'ops'):,.0f}", *(f"{median(turns, each) / 1e3:,.1f}" for each in ("p50", "p99")),
             f"{median(turns, 'processor_us'):.1f}" if name == lockstep.name else ""] for name, turns in found.items()]
    if singles:
        faster = max((found[kind.name] for kind in singles), key=lambda turns: median(turns, "ops"))
        ratios = [ratio(found[lockstep.name], faster, each) for each in ("ops", "p50", "p99")]
        rows.append(["lockstep / single", *ratios, ""])
    bench.section(
        "Overwriting a gigabyte",
        f"{CONNECTIONS} connections send SETs in pipelines of {PIPELINE} to {keys:,} keys of {VALUE_SIZE} bytes. "
        "lockstep runs three nodes on one disk, and writes checkpoints meanwhile. Redis and Valkey write one copy with "
        "`appendfsync always`, and rewrite their logs as they do by default. *Single* is the one with the higher rate. "
        f"The systems alternate for {bench.options.rounds} runs of {SECONDS_A_TURN * bench.options.seconds:g} s. A "
        "ratio is the median of those runs' ratios, with its 95% interval. The processor time is that of all three "
        "nodes, until their checkpoints have ended.",
        ["system", "SETs per second", "p50, ms", "p99, ms", "processor, µs per SET"], rows)
