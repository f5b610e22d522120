"""The library's multicast beside Corosync's, with the programs of groups.py."""

import functools
import tempfile

from .. import groups
from ..servers import Bench
from .common import Meter, compare

TURNS = 6  # a load runs for that part of --seconds


def loads(bench: Bench, folder: str, transport: str, meter: Meter) -> None:
    with groups.running(folder, groups.Kind(transport)) as cluster:
        meter.pids = [daemon.pid for daemon in cluster.daemons.values()]
        for mode, how, size in ("flood", "256 in flight each", 100), ("flood", "256 in flight each", 1000), \
                               ("relay", "one at a time", 1000):
            with meter(f"messages of N bytes, {how} (message)", size * meter.scale, with_tools=True) as work:
                figures = groups.turn(cluster, mode, "agreed", bench.options.seconds / TURNS, size * meter.scale)
                work.units, work.elapsed_us = figures["seen"], figures["seen"] * 1e6 / figures["rate"]


def measure(bench: Bench) -> None:
    with tempfile.TemporaryDirectory() as folder:
        groups.prepare(folder, bench.options.program)
        compare(bench, "Multicast",
                "Three processes multicast in agreed order over TCP. The peer is Corosync, and the processor time is "
                "that of the processes and its daemons.",
                {transport: functools.partial(loads, bench, folder, transport) for transport in ("tcp", "corosync")})
