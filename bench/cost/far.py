"""The latency of a write when the nodes are a millisecond apart, and their disks take as long to sync."""

import functools
import os
import subprocess
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from typing import NamedTuple

from . import etcd
from .servers import Bench, System
from .shards.common import Figures, in_turns, load, median, wait_until_quiet

ROUND_TRIP_US = SYNC_US = 1000
CONNECTIONS = (1, 256)
TURNS = 3  # in each round
WARM_S = PROBE_S = 0.1
PROBES = 10


class Kinds(NamedTuple):
    """Those that are not installed are None."""

    lockstep: type[System]
    floor: type[System]
    valkey: type[System] | None
    etcd: type[System] | None


def round_trip_us(bench: Bench, delay_us: int, port: int) -> float:
    """Through a relay with that delay. It takes this port and the next."""
    ports = [str(port), str(port + 1)]
    with subprocess.Popen([bench.compiled("far_relay"), str(delay_us), *ports]) as relay:
        try:
            time.sleep(PROBE_S)
            return bench.figures([bench.compiled("far_load"), "echo", str(PROBE_S), *ports])["p50"]
        finally:
            relay.kill()


def sync_us(bench: Bench, within: list[str]) -> float:
    """Of a program whose command comes behind those words. The least of several probes, since a stall of the disk can
    fill one."""
    os.sync()
    with tempfile.NamedTemporaryFile(dir=bench.options.data) as file:
        command = [*within, bench.compiled("far_load"), "sync", str(PROBE_S), file.name]
        return min(bench.figures(command)["p50"] for _ in range(PROBES))


def traced(delay_us: float) -> list[str]:
    """A program in Go calls the kernel without the C library, so nothing can be preloaded into it."""
    return ["strace", "--follow-forks", "--seccomp-bpf", "--interruptible=anywhere", "--output", os.devnull,
            "--trace=fdatasync", f"--inject=fdatasync:delay_exit={max(round(delay_us), 1)}"]


def write(bench: Bench, system: System, port: int, connections: int) -> Figures:
    seconds = round(bench.options.seconds / TURNS, 3)
    if system.name == "etcd":
        return etcd.load(bench, port, "put", connections, seconds)
    if system.name == "valkey":
        return bench.figures([bench.compiled("far_load"), "waitaof", str(seconds), str(port), str(connections)])
    figures = load(bench, port, "set", connections, 1, "-s", seconds, "-w", WARM_S)
    if system.name == "lockstep":
        wait_until_quiet(system)
    return figures


def measure_together(bench: Bench, kinds: list[type[System]], found: dict[int, dict[str, list[Figures]]]) -> None:
    with ExitStack() as stack:
        systems = [stack.enter_context(bench.running(kind)) for kind in kinds]
        for count, turns in found.items():
            bench.say(f"far: {', '.join(system.name for system in systems)}, {count} at once")
            in_turns(TURNS * bench.options.rounds,
                     {system.name: functools.partial(write, bench, system, system.port(), count) for system in systems},
                     turns)


def measure(bench: Bench, kinds: Kinds, free_ports: Callable[[int], int]) -> None:
    # A relay and strace take time of their own, which is measured first and taken off their delays.
    delay_us = max(round(ROUND_TRIP_US - round_trip_us(bench, ROUND_TRIP_US // 2, free_ports(2)) / 2), 1)
    preloaded = ["env", f"LD_PRELOAD={bench.compiled('slow_sync', '-shared', '-fPIC')}", f"SYNC_US={SYNC_US}"]
    trip_us, disk_us = round_trip_us(bench, delay_us, free_ports(2)), sync_us(bench, preloaded)

    def slowed(kind: type[System], within: list[str]) -> type[System]:
        return type("Far", (kind,), {"within": within, "delay_us": delay_us})

    found: dict[int, dict[str, list[Figures]]] = {count: {} for count in CONNECTIONS}
    measure_together(bench, [slowed(kind, preloaded) for kind in (kinds.lockstep, kinds.floor, kinds.valkey) if kind],
                     found)
    if kinds.etcd:  # alone, since it goes on working after a load
        added_us = sync_us(bench, traced(SYNC_US)) - SYNC_US
        measure_together(bench, [slowed(kinds.etcd, traced(disk_us - added_us))], found)
    names = {"floor": "baseline", "valkey": "valkey with WAITAOF"}
    rows = [[f"{count} connection{'s' * (count > 1)}, {names.get(name, name)}", f"{median(turns, 'ops'):,.0f}",
             f"{median(turns, 'p50') / 1e3:.2f} / {median(turns, 'p99') / 1e3:.2f}",
             f"{median(turns, 'p50') / (trip_us + disk_us):.2f}"]
            for count, systems in found.items() for name, turns in systems.items()]
    bench.section(
        "Nodes that are apart",
        f"Three servers reach each other through a relay with a round trip of {trip_us / 1e3:.2f} ms, and each sync of "
        f"a disk is made to last at least {disk_us / 1e3:.2f} ms. No write that is durable on two servers can take "
        "less than the sum of these, and the last column divides the median latency by that sum. "
        "Clients write values of 100 bytes at the leader, "
        "without a relay. The table shows writes per second, and the latency in milliseconds, as medians of "
        f"{TURNS * bench.options.rounds} runs. The [baseline](#a-minimal-baseline) goes through the same relay. Valkey "
        "has two replicas and `appendfsync always`. Its clients send SET, `WAIT 1 0` and `WAITAOF 1 1 0` together, "
        "because WAITAOF alone waits for a report that replicas send once a second. A write at Valkey takes two "
        "round trips this way. etcd runs alone and under strace, which costs it some processor time. strace adds a "
        "fixed time to every sync, so a sync that is slow anyway costs etcd more than the others.",
        ["load, system", "writes/s", "p50 / p99", "p50 / (round trip + sync)"], rows)
