#!/usr/bin/python3
"""What replicas cost the leader of three voters: its bytes, messages and processor time for each SET.

One client writes at the leader at a fixed pace, so the figures do not depend on how the nodes share the machine."""

import argparse
import json
import os
import subprocess
import tempfile
import time
from contextlib import ExitStack, suppress
from typing import Any

from cost.servers import Client, Failure, processor_us, wait_while

VOTERS, PEERS_ABOVE, PAUSE_S = 3, 10000, 0.005


def status_of(port: int) -> dict[str, Any]:
    with suppress(OSError, Failure):
        return dict(json.loads(Client(port).ask("LOCKSTEP STATUS")))
    return {"groups": [{"leader": 0}]}


def is_settled(ports: range) -> bool:
    """Do all know the leader, and does it feed no more than one replica?"""
    groups = [status_of(port)["groups"][0] for port in ports]
    sources = [group["source"] for group in groups if group.get("source", VOTERS + 1) <= VOTERS]
    return all(group["leader"] != 0 for group in groups) and sources in ([], [groups[0]["leader"]])


def spent(port: int) -> list[float]:
    status = status_of(port)
    counters = status["counters"]
    return [counters["bytes_out"], counters["messages_in"] + counters["messages_out"], processor_us(status["pid"])]


def measure(port: int, writes: int) -> list[float]:
    client, before = Client(port), spent(port)
    for number in range(writes):
        client.ask(f"SET key{number} {'x' * 100}")
        time.sleep(PAUSE_S)
    return [(end - start) / writes for start, end in zip(before, spent(port))]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", default="build-release/lockstep")
    parser.add_argument("--port", type=int, default=7401, help="the first of 23")
    parser.add_argument("--writes", type=int, default=500)
    options = parser.parse_args()
    first = options.port
    peers = ",".join(f"{node + 1}=127.0.0.1:{first + node + PEERS_ABOVE}" for node in range(VOTERS))
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        print("replicas  bytes sent  messages  processor us")
        started = 0
        for replicas in (0, 1, 20):
            for place in range(started, VOTERS + replicas):
                role = ["--peers", peers, "--init"] if place < VOTERS else ["--join", f"127.0.0.1:{first}", "--replica"]
                command = [options.program, "server", "--id", str(place + 1), "--listen", f"127.0.0.1:{first + place}",
                           "--log-size", "16mb", "--data", os.path.join(folder, str(place)), *role]
                stack.callback(stack.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL)).kill)
                if place >= VOTERS:
                    wait_while(lambda: not status_of(first + place)["groups"][0]["leader"], "a replica does not join")
            started = VOTERS + replicas
            wait_while(lambda: not is_settled(range(first, first + started)), "the nodes have not formed their tree")
            size, messages, microseconds = measure(first + status_of(first)["groups"][0]["leader"] - 1, options.writes)
            print(f"{replicas:8}  {size:10.0f}  {messages:8.1f}  {microseconds:12.0f}")


if __name__ == "__main__":
    main()
