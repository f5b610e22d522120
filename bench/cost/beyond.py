"""A node with more data than memory: how much it holds, how fast it is, and what it takes of the disk."""

import concurrent.futures
import contextlib
import csv
import glob
import os
import signal
import statistics
import threading
import time
from collections.abc import Callable, Iterator, Sequence

from .capacity import MIB, peak_mib
from .servers import Bench, Client, Failure, System, pour, wait_for_checkpoints
from .shards import common

LIMIT_MIB = 1024
HOT_KEYS = 50000
TURNS = 4
TEXT = "x" * 1000
FIELDS = " ".join(f"f{number} {'x' * 98}" for number in range(10))
# the type, the command that stores an element, and one that reads a random one, or takes the next
ROWS = [("list", f"RPUSH row {TEXT}", "LPOP row"),
        ("stream", f"XADD row 10000######## f {TEXT}", "XRANGE row 1__rand_int__ + COUNT 1"),
        ("queue", f"QUEUE.PUT row {TEXT}", "QUEUE.GET row"),
        ("hash", f"HSET row 0000######## {TEXT}", "HGET row __rand_int__"),
        ("sorted set", f"ZADD row 0000######## 0000########{TEXT}", "ZRANGE row __rand_int__ +inf BYSCORE LIMIT 0 1")]

Kind = Callable[[int], type[System]]


def scaled(bench: Bench, count: int) -> int:
    return count * int(bench.options.million) // 1000000


def fill(bench: Bench, system: System, keys: int, size: int) -> None:
    common.load(bench, system.port(), "fill", 16, 16, "-k", keys, "-d", size)


def load(bench: Bench, system: System, name: str, keys: int, connections: int = 64) -> dict[str, float]:
    return common.load(bench, system.port(), name, connections, 1, "-k", keys, "-d", len(TEXT), "-s",
                       bench.options.seconds, "-w", 0.2)


def files_of(system: System, pattern: str) -> list[str]:
    return glob.glob(os.path.join(system.folder, "**", pattern), recursive=True)


def disk_mib(system: System) -> float:
    """Without the log."""
    total = 0
    for path in files_of(system, "values-*") + files_of(system, "checkpoint-*"):
        with contextlib.suppress(FileNotFoundError):
            total += os.path.getsize(path)
    return total / MIB


def peak_of(system: System) -> str:
    return f"{max(map(peak_mib, system.pids())):,.0f}"


def restart_s(system: System) -> float:
    """A checkpoint is made first, so that both have the same log to replay."""
    Client(system.port()).ask("BGSAVE")
    time.sleep(0.2)
    wait_for_checkpoints(system)
    os.kill(system.pids()[0], signal.SIGKILL)
    system.processes.pop().wait()
    began = time.monotonic()
    system.start()
    return time.monotonic() - began


def cold_rate(bench: Bench, system: System, command: str, count: int) -> str:
    """redis-benchmark prints its figures as CSV."""
    line = bench.output(["redis-benchmark", "-p", str(system.port()), "-c", "64", "-n", str(scaled(bench, 100000)),
                         "-r", str(count), "--csv", *command.split()]).splitlines()[-1]
    return f"{float(next(csv.reader([line]))[1]):,.0f}"


def capacity(bench: Bench, limited: Kind) -> None:
    keys, elements = scaled(bench, 3500000), scaled(bench, 5 * 512 * MIB // 1000)
    rows = []
    for size in (100, 1000, 4000):
        bench.say(f"beyond-capacity: values of {size} bytes")
        with bench.running(limited(LIMIT_MIB)) as system:
            count = keys if size != 100 else scaled(bench, 2500000)
            fill(bench, system, count, size)
            rate, peak = f"{load(bench, system, 'get', count)['ops']:,.0f}", peak_of(system)
            rows.append([f"strings of {size:,} bytes", f"{count:,}", peak, f"{disk_mib(system):,.0f}", rate,
                         f"{restart_s(system):.1f}"])
            bench.say("  " + " | ".join(rows[-1]))
    for name, write, read in [("hashes of ten fields", f"HSET h:0000######## {FIELDS}", "HGET h:__rand_int__ f1"),
                              *((f"elements of one {name}", write, read) for name, write, read in ROWS)]:
        bench.say(f"beyond-capacity: {name}")
        count = keys if "row" not in write else elements // 2 if "ZADD" in write else elements  # it has each twice
        with bench.running(limited(LIMIT_MIB)) as system:
            pour(system.port(), write, range(count))
            rate, peak = cold_rate(bench, system, read, count), peak_of(system)
            rows.append([name, f"{count:,}", peak, f"{disk_mib(system):,.0f}", rate, f"{restart_s(system):.1f}"])
            bench.say("  " + " | ".join(rows[-1]))
    bench.section(
        "More data than memory",
        f"One node with a memory limit of {LIMIT_MIB:,} MiB is filled. Elements have 1,000 bytes, and so have the "
        "small hashes. The peak is that of its resident memory, and the disk is that of value files and checkpoints, "
        "both in MiB. Then 64 connections read random ones, or take the next from a list or queue. The last column is "
        "the time from `kill -9` to serving, after a checkpoint.",
        ["what", "count", "peak", "disk", "reads a second", "restart, s"], rows)


@contextlib.contextmanager
def without_page_cache(system: System) -> Iterator[None]:
    """Kvrocks has no direct reads, and the page cache is memory too."""
    ended = threading.Event()

    def drop() -> None:
        while not ended.wait(0.1):
            for path in files_of(system, "*.sst"):
                with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    thread = threading.Thread(target=drop)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def fill_by_mset(system: System, keys: int) -> None:
    """Kvrocks syncs each command of a pipeline."""
    pairs = " ".join(f"key:00########{last:02} {TEXT}" for last in range(100))
    pour(system.port(), f"MSET {pairs}", range(keys // 100))


def rates(bench: Bench, systems: list[System], name: str, keys: int) -> list[float]:
    turns: list[list[float]] = []
    for _ in range(TURNS):
        turns.append([])
        for system in systems:
            with without_page_cache(system):
                turns[-1].append(load(bench, system, name, keys)["ops"])
    return [statistics.median(column) for column in zip(*turns)]


def hot_p99_us(bench: Bench, system: System, keys: int) -> tuple[float, float]:
    """Alone, and beside cold readers."""
    alone, beside = [], []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for _ in range(TURNS):
            alone.append(load(bench, system, "get", HOT_KEYS)["p99"])
            cold = pool.submit(load, bench, system, "get", keys, 16)
            beside.append(load(bench, system, "get", HOT_KEYS)["p99"])
            cold.result()
    return statistics.median(alone), statistics.median(beside)


def compared(bench: Bench, what: str, figures: Sequence[float], against: str) -> list[str]:
    own, other = figures
    row = [what, f"{own:,.0f}", against, f"{other:,.0f}", f"{own / other:.2f}"]
    bench.say("  " + " | ".join(row))
    return row


def speed(bench: Bench, limited: Kind, three: type[System], kvrocks: type[System] | None) -> None:
    keys, rows = scaled(bench, 3000000), []
    with bench.running(limited(LIMIT_MIB)) as large:
        bench.say("beyond-speed: filling")
        fill(bench, large, keys, len(TEXT))
        with bench.running(limited(LIMIT_MIB)) as small:
            fill(bench, small, HOT_KEYS, len(TEXT))
            common.wait_until_quiet(large)
            for name in ("get", "set"):
                bench.say(f"beyond-speed: {name} of hot keys")
                rows.append(compared(bench, f"{name.upper()} of {HOT_KEYS:,} keys",
                                     rates(bench, [large, small], name, HOT_KEYS), "a node with only those"))
        alone, beside = hot_p99_us(bench, large, keys)
        rows.append(compared(bench, "p99 of those GETs beside 16 cold readers, µs", (beside, alone), "without them"))
        for kind, against in [(kvrocks, "Kvrocks"), (three, "three nodes")]:
            if kind is None:
                continue
            with bench.running(kind) as other:
                bench.say(f"beyond-speed: {against}")
                if kind is three:
                    fill(bench, other, keys, len(TEXT))
                else:
                    fill_by_mset(other, keys)
                rows += [compared(bench, f"{name.upper()} of any key", rates(bench, [large, other], name, keys),
                                  against) for name in ("get", "set")]
        peak = peak_of(large)
    bench.section(
        "The speed of cold values",
        f"One node with a memory limit of {LIMIT_MIB:,} MiB has {keys:,} values of 1,000 bytes, and 64 connections. "
        f"Its peak was {peak} MiB. Kvrocks syncs its log and has the same memory; its files are dropped from the page "
        f"cache ten times a second. The figures are medians of {TURNS} turns, in commands a second.",
        ["load", "one node", "against", "that", "ratio"], rows)


def space(bench: Bench, limited: Kind) -> None:
    keys = scaled(bench, 3000000)
    data_mib, sizes = keys * len(TEXT) / MIB, []
    with bench.running(limited(LIMIT_MIB)) as system:
        for number in range(4):
            bench.say(f"beyond-space: round {number + 1} of 4")
            if number == 0:
                fill(bench, system, keys, len(TEXT))
            else:
                common.load(bench, system.port(), "set", 16, 16, "-k", keys, "-d", len(TEXT), "-n", keys)
            sizes.append(disk_mib(system))
        time.sleep(2)
        wait_for_checkpoints(system)
        if Client(system.port()).ask("DBSIZE") != keys:
            raise Failure("keys are missing")
        rows = [[name, f"{size:,.0f}", f"{size / data_mib:.2f}"]
                for name, size in zip(("filled", "overwritten once", "twice", "three times", "at rest"),
                                      [*sizes, disk_mib(system)])]
        peak = peak_of(system)
    bench.section(
        "The space of cold values",
        f"One node with a memory limit of {LIMIT_MIB:,} MiB has {keys:,} values of 1,000 bytes. In each round as many "
        f"SETs go to random keys. The size is that of value files and checkpoints. Its peak was {peak} MiB.",
        ["after it was", "MiB", "times the values"], rows)
