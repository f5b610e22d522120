"""What ONCE adds to the time of a write."""

import random
import statistics
import time
import uuid

from .servers import Bench, Client, System, encode

WRITES = {"INCR": "INCR count", "SET of 100 bytes": "SET value " + "v" * 100}


def wait_us(client: Client, line: str) -> float:
    request = encode(line)
    begin = time.perf_counter()
    client.socket.sendall(request)
    client.answer()
    return (time.perf_counter() - begin) * 1e6


def measure(bench: Bench, kind: type[System]) -> None:
    rows = []
    with bench.running(kind) as system:
        client = Client(system.port())
        for name, line in WRITES.items():
            bench.say(f"once: {name}")
            waits: dict[bool, list[float]] = {False: [], True: []}
            end = time.monotonic() + bench.options.seconds
            while time.monotonic() < end:
                for wrapped in random.sample(list(waits), 2):  # a fixed order would fall into step with the disk
                    waits[wrapped].append(wait_us(client, f"ONCE {uuid.uuid4()} {line}" if wrapped else line))
            plain, once = statistics.median(waits[False]), statistics.median(waits[True])
            rows.append([name, f"{once / plain:.2f}"])
    bench.section(
        "ONCE",
        "One client at the leader of three nodes alternates between a plain write and the same write with a new "
        "token, which it never acknowledges. The table shows the ratio of their median latencies.",
        ["write", "with ONCE / without"], rows)
