#!/usr/bin/python3
"""How long a subscriber waits for a message that is published at the leader of three nodes, in milliseconds.

Each program gets a cluster of its own, and the clusters take turns. A cluster is either quiet, or busy with one more
client that writes at the leader without a pause."""

import argparse
import json
import random
import statistics
import subprocess
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, nullcontext, suppress

from cost.servers import Client, Failure, encode, wait_while

NODES, MESSAGES_A_TURN, HEARTBEAT_S = 3, 10, 0.05


@contextmanager
def running(*command: object) -> Iterator[None]:
    with subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.terminate()


def leader_of(port: int) -> int:
    """Its id, or 0."""
    with suppress(OSError, Failure):
        return int(json.loads(Client(port).ask("LOCKSTEP STATUS"))["groups"][0]["leader"])
    return 0


def waits_ms(publisher: Client, subscriber: Client) -> Iterator[float]:
    subscriber.ask("SUBSCRIBE news")
    time.sleep(3 * HEARTBEAT_S)  # a leader favours a follower that has just asked for something
    for _ in range(MESSAGES_A_TURN):
        time.sleep(0.01 + random.uniform(0, HEARTBEAT_S))
        begin = time.perf_counter()
        publisher.socket.sendall(encode("PUBLISH news hello"))
        subscriber.answer()
        yield (time.perf_counter() - begin) * 1e3
        publisher.answer()
    subscriber.ask("UNSUBSCRIBE news")


def take_turn(program: str, first: int, samples: dict[tuple[str, ...], list[float]]) -> None:
    ports = range(first, first + NODES)
    wait_while(lambda: not all(map(leader_of, ports)), f"the cluster at port {first} has no leader")
    leader = first + leader_of(first) - 1
    for load in ("quiet", "busy"):
        with running(program, "bench", "-q", "-p", leader, "-c", 1, "-s", 60) if load == "busy" else nullcontext():
            for port in ports:
                samples[load, "leader" if port == leader else "follower", program] += waits_ms(Client(leader),
                                                                                               Client(port))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="*", default=["build-release/lockstep"], help="(build-release/lockstep)")
    parser.add_argument("--port", type=int, default=7431, help="the first; each program takes three (7431)")
    parser.add_argument("--rounds", type=int, default=8, choices=range(1, 1000), metavar="N", help="(8)")
    options = parser.parse_args()
    clusters = [(program, options.port + NODES * place) for place, program in enumerate(options.programs)]
    samples: dict[tuple[str, ...], list[float]] = defaultdict(list)
    with tempfile.TemporaryDirectory(dir="/var/tmp") as folder, ExitStack() as stack:
        for program, port in clusters:
            stack.enter_context(running(program, "up", "--no-http", "--port", port, "--log-size", "16mb", "--data",
                                        f"{folder}/{port}"))
        for number in range(options.rounds):
            print(f"round {number + 1} of {options.rounds}", flush=True)
            for program, port in clusters:
                take_turn(program, port, samples)
    print("cluster  subscriber    p50    p90  program")
    for (load, node, program), waits in sorted(samples.items()):
        print(f"{load:7}  {node:10}  {statistics.median(waits):5.1f}  {statistics.quantiles(waits, n=10)[-1]:5.1f}  "
              f"{program}")


if __name__ == "__main__":
    main()
