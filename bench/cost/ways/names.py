"""Transactions, ranges and watches, at three nodes of lockstep and at three of etcd."""

import functools
import subprocess

from ..etcd import command
from ..servers import Bench, Failure, System, figures_of
from .common import Meter, compare

KEYS, WATCHES, CONNECTIONS = 10000, 1000, 10
TURNS = 10  # a load runs for that part of --seconds


def loads(bench: Bench, kind: type[System], meter: Meter) -> None:
    def timed(load: str, size: int, units: int, *words: object) -> None:
        """Without the time in which its watches begin and end."""
        with subprocess.Popen([*load_of(*words), "-i", "-s", str(bench.options.seconds / TURNS)], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            assert process.stdin is not None and process.stdout is not None
            process.stdout.readline()
            with meter(load, size) as work:
                print(file=process.stdin, flush=True)
                figures = figures_of(process.stdout.readline())
                if figures.get("errors") != 0:
                    raise Failure(f"{load}: calls have failed at {kind.name}")
                work.units = units * figures["replies"]
            process.communicate()

    keys, watches, steps = KEYS * meter.scale, WATCHES * meter.scale, 10 * meter.scale
    with bench.running(kind) as system:
        meter.pids, load_of = system.pids(), functools.partial(command, bench, system.port())
        bench.output(load_of("bulk", 1, keys))
        timed("Range of N keys (key)", keys, keys, "range", 1, keys, "-n", keys)
        timed("Range of 500 keys with a limit, among N (call)", keys, 1, "page", 4, keys, "-n", 500)
        many = (CONNECTIONS, watches, "-n", watches)
        shared = (*many, "-g", watches // CONNECTIONS)
        with meter("N watches resume at the first revision (watch)", watches):
            bench.output(load_of("resume", *shared, "-s", 0))
        for streams, words in ("a stream each", many), (f"on {CONNECTIONS} streams", shared):
            with meter(f"N watches begin and end, {streams} (watch)", watches):
                bench.output(load_of("apart", *words, "-s", 0))
            timed(f"Put for all of N watches, {streams} (event)", watches, watches, "watch", *words)
        timed("Put for one of N watches, a stream each (call)", watches, 1, "apart", *many)
        timed("Txn that compares and puts N keys (key)", steps, steps, "txn", 16, keys, "-n", steps)


def measure(bench: Bench, kinds: list[type[System]]) -> None:
    compare(bench, "Transactions, ranges and watches",
            "One client drives the leader of three nodes, and the peer is Debian's etcd with three nodes too.",
            {kind.name: functools.partial(loads, bench, kind) for kind in kinds})
