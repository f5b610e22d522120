"""What clients feel while a large shard moves and splits."""

import signal
import subprocess
import time
from collections.abc import Callable

from ..servers import PATIENCE_S, Bench, Failure, System, figures_of, wait_for_checkpoints, wait_while
from .common import Kind, load, shard, wait_until_quiet

NODES, CONNECTIONS, VALUE_SIZE = 4, 16, 1000
AFTER_S = 2


def watch(bench: Bench, system: System, change: Callable[[], object]) -> list[str]:
    """The cells of a row. One load lasts from before the change until after its last checkpoint."""
    command = [bench.options.program, "bench", "-p", ",".join(map(str, system.ports)), "-t", "mixed", "-c",
               str(CONNECTIONS), "-k", str(bench.options.million), "-d", str(VALUE_SIZE), "-w", "0.2", "-s",
               str(2 * PATIENCE_S), "-q"]
    wait_until_quiet(system)
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as clients:
        try:
            time.sleep(0.5)
            begin = time.monotonic()
            change()
            took_s = time.monotonic() - begin
            time.sleep(AFTER_S)
            wait_for_checkpoints(system)
        finally:
            clients.send_signal(signal.SIGINT)
        figures = figures_of(clients.communicate()[0])
    if not figures.get("replies"):
        raise Failure("the load got no replies")
    return [f"{took_s:.1f}", f"{figures['ops']:,.0f}", f"{figures['errors'] + figures['lost']:,.0f}",
            *(f"{figures[field] / 1e3:.1f}" for field in ("p50", "p999", "max"))]


def measure(bench: Bench, kind: Kind) -> None:
    with bench.running(kind(NODES, 1)) as system:
        def move() -> None:
            (before,) = shard(bench, system, "list")
            (spare,) = set(range(1, NODES + 1)) - set(before["members"])
            shard(bench, system, "move", before["name"], before["leader"], spare)

        def split() -> None:
            (before,) = shard(bench, system, "list")
            shard(bench, system, "split", before["name"])
            most: float = 1.1 * before["bytes"]
            wait_while(lambda: sum(int(each["bytes"]) for each in shard(bench, system, "list")) > most,
                       "the halves still hold each other's keys")

        bench.say("shards-split: filling")
        load(bench, system.ports[0], "fill", 16, 16, "-k", bench.options.million, "-d", VALUE_SIZE, "--cluster")
        rows = []
        for name, change in (("none", lambda: time.sleep(2 * bench.options.seconds)),
                             ("the leader's copy moves", move), ("the shard splits", split)):
            bench.say(f"shards-split: {name}")
            rows.append([name, *watch(bench, system, change)])
    bench.section(
        "Shards: a move and a split",
        f"One shard holds {bench.options.million:,} keys with values of {VALUE_SIZE:,} bytes, on three of four nodes. "
        f"{CONNECTIONS} connections to all nodes send GET and SET in equal parts, until the change and the checkpoints "
        "after it are done. The table shows how long the change took, and the rate, the errors and the latencies in "
        "milliseconds of those clients. The longest latency is the longest pause. All copies share one disk.",
        ["change", "seconds", "commands/s", "errors", "p50", "p99.9", "longest"], rows)
