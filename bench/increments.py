#!/usr/bin/python3
"""What checkpoints cost when few of many keys are rewritten: their bytes, the latency of the writes, and a restart.

Three nodes get KEYS keys of 100 bytes and a checkpoint of them. Then a hundredth of the keys is rewritten at full
speed. A second cluster, which has only that hundredth, gets the same load before and after. In the end all nodes of
the first are killed, and one is started again. Run it with another --program to compare two builds."""

import argparse
import json
import os
import re
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from cost.servers import Client, Failure, figures_of, wait_while

NODES = 3
PEERS_ABOVE = 10000


class Cluster:
    def __init__(self, program: str, folder: str, port: int) -> None:
        self.program, self.folder = program, folder
        self.ports = range(port, port + NODES)
        self.processes: list[subprocess.Popen[bytes]] = []

    def data(self, port: int) -> str:
        return os.path.join(self.folder, str(port))

    def start(self, port: int, *more: str) -> None:
        peers = ",".join(f"{n}=127.0.0.1:{each + PEERS_ABOVE}" for n, each in enumerate(self.ports, 1))
        command = [self.program, "server", "--id", str(self.ports.index(port) + 1), "--listen", f"127.0.0.1:{port}",
                   "--peers", peers, "--data", self.data(port), *more]
        self.processes.append(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))

    def kill(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def leader(self) -> int:
        """Its port; 0 while there is none."""
        return next((port for port in self.ports if group_of(port).get("role") == "leader"), 0)

    def load(self, *options: str) -> dict[str, float]:
        wait_while(lambda: self.leader() == 0, "there is no leader")
        command = [self.program, "bench", "-q", "-p", str(self.leader()), *options]
        figures = figures_of(subprocess.run(command, check=True, capture_output=True, text=True).stdout)
        if figures["errors"] > 0:
            raise Failure(f"{figures['errors']:.0f} writes have failed")
        return figures

    def save(self) -> None:
        for port in self.ports:
            wait_while(Client(port).is_saving, "a checkpoint still runs")
        for port in self.ports:
            Client(port).ask("BGSAVE")
        for port in self.ports:
            wait_while(Client(port).is_saving, "a checkpoint still runs")


def group_of(port: int) -> dict[str, object]:
    """Empty while the node does not answer."""
    with suppress(OSError, Failure, IndexError):
        return dict(json.loads(Client(port).ask("LOCKSTEP STATUS"))["groups"][0])
    return {}


@contextmanager
def running(program: str, port: int) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory(prefix="lockstep-checkpoints-") as folder:
        cluster = Cluster(program, folder, port)
        try:
            for each in cluster.ports:
                cluster.start(each, "--init")
            yield cluster
        finally:
            cluster.kill()


def note_sizes(folder: str, sizes: dict[str, int]) -> None:
    for entry in os.scandir(folder):
        if found := re.match(r"checkpoint-\d+-\d+", entry.name):
            with suppress(FileNotFoundError):
                sizes[found.group()] = entry.stat().st_size


@contextmanager
def new_checkpoints(folder: str) -> Iterator[dict[str, int]]:
    """The sizes of the files that were begun meanwhile, finished or not, by a look ten times a second."""
    old: dict[str, int] = {}
    sizes: dict[str, int] = {}
    ended = threading.Event()

    def look() -> None:
        while not ended.wait(0.1):
            note_sizes(folder, sizes)

    note_sizes(folder, old)
    thread = threading.Thread(target=look)
    thread.start()
    try:
        yield sizes
    finally:
        ended.set()
        thread.join()
        for name in old:
            sizes.pop(name, None)


def restart_s(cluster: Cluster) -> float:
    """Until a node has loaded its checkpoint and read its log."""
    cluster.kill()
    begin = time.monotonic()
    cluster.start(cluster.ports[0])
    wait_while(lambda: not group_of(cluster.ports[0]).get("checkpoint_index"), "the node has not started")
    return time.monotonic() - begin


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", default="build-release/lockstep")
    parser.add_argument("--keys", type=int, default=10000000)
    parser.add_argument("--seconds", type=float, default=20, help="of the load")
    parser.add_argument("--pipeline", default="16", help="requests that each of 64 connections sends at once")
    parser.add_argument("--port", type=int, default=7301, help="the first of six on this machine")
    options = parser.parse_args()
    hot = str(options.keys // 100)
    writes = ["-t", "set", "-c", "64", "-P", options.pipeline, "-k", hot, "-s"]
    with running(options.program, options.port) as large, running(options.program, options.port + NODES) as small:
        for cluster, keys in (large, str(options.keys)), (small, hot):
            cluster.load("-t", "fill", "-c", "16", "-P", "512", "-k", keys)
        large.save()
        before = small.load(*writes, str(options.seconds / 4))
        with new_checkpoints(large.data(large.ports[0])) as sizes:
            figures = large.load(*writes, str(options.seconds))
        large.kill()
        after = small.load(*writes, str(options.seconds / 4))
        written = sum(sizes.values())
        print(f"writes: {figures['replies'] / options.seconds:,.0f} a second; checkpoints: {len(sizes)} with "
              f"{written / 1e6:,.1f} MB, {written / figures['replies']:,.1f} bytes a write")
        print(f"p50: {figures['p50']:,.0f} us, {2 * figures['p50'] / (before['p50'] + after['p50']):.2f} of the small "
              f"cluster's ({before['p50']:,.0f} and {after['p50']:,.0f} us)", flush=True)
        print(f"restart: {min(restart_s(large) for _ in range(2)):.2f} s, the shorter of two")


if __name__ == "__main__":
    main()
