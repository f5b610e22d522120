"""What `lockstep follow` costs a cluster of 12 shards beside a continuous backup, and how far it is behind."""

import contextlib
import functools
import os
import subprocess
import threading
import time
from collections.abc import Iterator

from .servers import Bench, Client, Failure, System, processor_us
from .shards import common
from .shards.cluster import CLUSTER_MODE

SHARDS, CONNECTIONS, BEAT_S, SECONDS_MIN = 12, (16, 64), 0.02, 6


@contextlib.contextmanager
def following(bench: Bench, system: System, words: list[str]) -> Iterator[subprocess.Popen[str]]:
    command = [bench.options.program, *words, "-p", str(system.ports[0])]
    lines = "-" in words
    with subprocess.Popen(command, cwd=system.folder, text=True, stderr=subprocess.PIPE if lines else None,
                          stdout=subprocess.DEVNULL if lines else subprocess.PIPE) as process:
        try:
            if not any(line.startswith("following") for line in process.stderr or process.stdout or []):
                raise Failure(f"{' '.join(command)} has ended")
            yield process
        finally:
            process.terminate()
            process.communicate()


def watch_lag(source: Client, target: Client, ending: threading.Event, lags: list[float]) -> None:
    """The age of the oldest acknowledged write that the target lacks."""
    acknowledged: list[float] = []
    first = time.monotonic_ns()
    while not ending.wait(BEAT_S):
        source.ask(f"SET beat {first + len(acknowledged)}")
        acknowledged.append(time.monotonic())
        lacking = max(int(target.ask("GET beat") or 0) - first + 1, 0)
        lags.append(time.monotonic() - acknowledged[lacking] if lacking < len(acknowledged) else 0)


def turn(bench: Bench, system: System, target: System, words: list[str], connections: int) -> common.Figures:
    lags: list[float] = []
    ending = threading.Event()
    watcher = threading.Thread(target=watch_lag, args=(Client(system.ports[0]), Client(target.port()), ending, lags))
    with following(bench, system, words):
        common.wait_until_quiet(system)
        before = sum(map(processor_us, system.pids()))
        watcher.start()
        figures = common.load(bench, system.ports[0], "set", connections, 1, "--cluster", "-s",
                              max(bench.options.seconds, SECONDS_MIN))
        ending.set()
        watcher.join()
        used_us = sum(map(processor_us, system.pids())) - before
    return figures | {"lag": max(lags), "nodes_us": used_us / figures["replies"]}


def measure(bench: Bench, kind: common.Kind, redis: type[System]) -> None:
    rows = []
    with bench.running(kind(3, SHARDS, *CLUSTER_MODE, polls=False)) as system, bench.running(redis) as target:
        Client(target.port()).ask("CONFIG SET appendfsync everysec")
        ways = {"`backup save --follow`": ["backup", "save", os.path.join(system.folder, "backup"), "--follow"],
                "`follow --to redis://`": ["follow", "--to", f"redis://127.0.0.1:{target.port()}"],
                "`follow --to -`": ["follow", "--to", "-", "--from", "now"]}
        for connections in CONNECTIONS:
            bench.say(f"follow: {connections} connections")
            found: dict[str, list[common.Figures]] = {}
            loads = {name: functools.partial(turn, bench, system, target, words, connections)
                     for name, words in ways.items()}
            common.in_turns(bench.options.rounds, loads, found)
            backup = found["`backup save --follow`"]
            rows += [[str(connections), name, f"{common.median(turns, 'ops'):,.0f}",
                      common.ratio(turns, backup, "ops"), common.ratio(turns, backup, "nodes_us"),
                      f"{max(each['lag'] for each in turns):.1f} s" if "redis" in name else ""]
                     for name, turns in found.items()]
    bench.section(
        "Following a cluster",
        f"SETs of cluster clients on three nodes with {SHARDS} shards. The follower and its Redis share the processors "
        "with the nodes. The lag is the greatest age of an acknowledged write that the Redis lacked.",
        ["connections", "beside", "SET/s", "against the backup", "the nodes' time for a SET, against it", "lag"], rows)
