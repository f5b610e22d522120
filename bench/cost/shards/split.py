"""What clients feel while a large shard moves, splits, and is merged again."""

import signal
import subprocess
import threading
import time
from collections.abc import Callable

from ..servers import PATIENCE_S, Bench, Failure, System, figures_of, wait_for_checkpoints
from .common import Figures, Kind, load, shard, wait_until_quiet

NODES, CONNECTIONS, VALUE_SIZE = 4, 16, 1000
SAMPLE_S, AFTER_S = 0.05, 2


def resident_kib(pid: int) -> int:
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmRSS:"))


class Memory:
    """Samples the resident memory of each node for as long as it is entered."""

    def __init__(self, system: System) -> None:
        self.pids = system.pids()
        self.samples: list[list[int]] = []
        self.done = threading.Event()
        self.thread = threading.Thread(target=self.watch)

    def watch(self) -> None:
        while True:
            self.samples.append([resident_kib(pid) for pid in self.pids])
            if self.done.wait(SAMPLE_S):
                return

    def __enter__(self) -> "Memory":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.done.set()
        self.thread.join()

    def peak(self) -> float:
        """The most that a node has had, as a multiple of what it had before or afterwards."""
        return float(max(max(node) / max(node[0], node[-1]) for node in zip(*self.samples)))


def watch(bench: Bench, system: System, change: Callable[[], object]) -> Figures:
    """The load lasts as long as the change. Memory is watched until after its last checkpoint."""
    command = [bench.options.program, "bench", "-p", ",".join(map(str, system.ports)), "-t", "mixed", "-c",
               str(CONNECTIONS), "-k", str(bench.options.million), "-d", str(VALUE_SIZE), "-w", "0.2", "-s",
               str(2 * PATIENCE_S), "-q"]
    wait_until_quiet(system)
    with Memory(system) as memory:
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as clients:
            try:
                time.sleep(0.5)
                begin = time.monotonic()
                change()
                took_s = time.monotonic() - begin
            finally:
                clients.send_signal(signal.SIGINT)
            figures = figures_of(clients.communicate()[0])
        time.sleep(AFTER_S)
        wait_for_checkpoints(system)
    if not figures.get("replies"):
        raise Failure("the load got no replies")
    return {**figures, "took_s": took_s, "memory": memory.peak()}


def cells(figures: Figures, calm: Figures) -> list[str]:
    return [f"{figures['took_s']:.1f}", f"{figures['ops']:,.0f}", f"{figures['ops'] / calm['ops']:.2f}",
            f"{figures['errors'] + figures['lost']:,.0f}",
            *(f"{figures[field] / 1e3:.1f}" for field in ("p50", "p999", "max")), f"{figures['memory']:.2f}"]


def measure(bench: Bench, kind: Kind) -> None:
    with bench.running(kind(NODES, 1)) as system:
        def move() -> None:
            (before,) = shard(bench, system, "list")
            (spare,) = set(range(1, NODES + 1)) - set(before["members"])
            shard(bench, system, "move", before["name"], before["leader"], spare)

        changes: dict[str, Callable[[], object]] = {
            "none": lambda: time.sleep(4 * bench.options.seconds),
            "the leader's copy moves": move,
            "the shard splits": lambda: shard(bench, system, "split", "--into", 2),
            "none, with two shards": lambda: time.sleep(4 * bench.options.seconds),
            "the halves are merged": lambda: shard(bench, system, "merge", "--into", 1),
        }
        shard(bench, system, "pause")
        bench.say("shards-split: filling")
        load(bench, system.ports[0], "fill", 16, 16, "-k", bench.options.million, "-d", VALUE_SIZE, "--cluster")
        found = {}
        for name, change in changes.items():
            bench.say(f"shards-split: {name}")
            found[name] = watch(bench, system, change)
    bench.section(
        "Shards: a move, a split and a merge",
        f"One shard holds {bench.options.million:,} keys with values of {VALUE_SIZE:,} bytes, on three of four nodes. "
        f"{CONNECTIONS} connections to all nodes send GET and SET in equal parts, until the change is done. The table "
        "shows how long the change took, and the rate, the errors and the latencies in milliseconds of those clients. "
        "The longest latency is the longest pause. The last column is the most memory that any node had meanwhile, as "
        "a multiple of what it had before or afterwards. All copies share one disk.",
        ["change", "seconds", "commands/s", "of the first row", "errors", "p50", "p99.9", "longest", "memory"],
        [[name, *cells(figures, found["none"])] for name, figures in found.items()])
