#!/usr/bin/python3
"""What a mirror costs: the rate of SETs of a cluster of one with --mirror, relative to one without.

Both nodes run side by side and take turns, in alternating order, so that both meet the same moods of the machine."""

import argparse
import os
import statistics
import subprocess
import tempfile
from contextlib import ExitStack, suppress

from cost.servers import Client, Failure, figures_of, wait_while


def is_ready(port: int) -> bool:
    with suppress(OSError, Failure):
        info = str(Client(port).ask("INFO persistence"))
        return "mirror_status" not in info or "mirror_status:ok" in info
    return False


def rate(program: str, port: int, connections: int, seconds: float) -> float:
    command = [program, "bench", "-q", "-p", str(port), "-c", str(connections), "-s", str(seconds)]
    figures = figures_of(subprocess.run(command, check=True, capture_output=True, text=True).stdout)
    if figures["errors"] > 0:
        raise Failure(f"{figures['errors']:.0f} writes have failed")
    return figures["ops"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", default="build-release/lockstep")
    parser.add_argument("--data", default=".", help="a directory on the first disk")
    parser.add_argument("--mirror", default="/dev/shm", help="a directory on the second")
    parser.add_argument("--port", type=int, default=7401, help="the first of two")
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--seconds", type=float, default=0.5, help="of each turn")
    options = parser.parse_args()
    plain, mirrored = options.port, options.port + 1
    with ExitStack() as stack:
        data = stack.enter_context(tempfile.TemporaryDirectory(dir=options.data))
        mirror = stack.enter_context(tempfile.TemporaryDirectory(dir=options.mirror))
        for port, more in ((plain, []), (mirrored, ["--mirror", mirror])):
            command = [options.program, "server", "--listen", f"127.0.0.1:{port}", "--log-size", "64mb", "--data",
                       os.path.join(data, str(port)), *more]
            stack.callback(stack.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL)).kill)
        wait_while(lambda: not (is_ready(plain) and is_ready(mirrored)), "the nodes have not started")
        for port in (plain, mirrored):
            rate(options.program, port, 64, 3)  # until segments are recycled
        print("connections  SETs/s without  with/without: median (quartiles)")
        for connections in (1, 64):
            turns = [{port: rate(options.program, port, connections, options.seconds)
                      for port in ((plain, mirrored) if number % 2 else (mirrored, plain))}
                     for number in range(options.rounds)]
            low, median, high = statistics.quantiles(turn[mirrored] / turn[plain] for turn in turns)
            print(f"{connections:11}  {statistics.median(turn[plain] for turn in turns):14.0f}  "
                  f"{median:.2f} ({low:.2f} to {high:.2f})")


if __name__ == "__main__":
    main()
