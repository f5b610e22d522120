"""What other clients feel while something is done to very large values, or to very many keys."""

import itertools
import multiprocessing
import time
from collections.abc import Callable
from multiprocessing.connection import Connection

from .servers import Bench, Client, Failure, System, encode, pour, wait_for_checkpoints, wait_while

REQUESTS_A_SECOND = 2000
BATCH = 1000  # elements that one command adds or reads
ADD_AND_COUNT = {"set": ("SADD", "SCARD"), "list": ("RPUSH", "LLEN")}


def bystander(port: int, parent: Connection) -> None:
    """Asks by the clock until the parent speaks, then sends it (when due, seconds until answered) of each request.

    A client that waited for each answer before it counted the next request would see a long pause only once."""
    client, requests = Client(port), itertools.cycle([encode("SET bystander 1"), encode("GET bystander")])
    samples: list[tuple[float, float]] = []
    begin, last = time.monotonic(), False
    while not last:
        last = parent.poll()
        time.sleep(max(0.0, begin + len(samples) / REQUESTS_A_SECOND - time.monotonic()))
        numbers = range(len(samples), int((time.monotonic() - begin) * REQUESTS_A_SECOND) + 1)
        client.socket.sendall(b"".join(next(requests) for _ in numbers))
        for number in numbers:
            client.answer()
            due = begin + number / REQUESTS_A_SECOND
            samples.append((due, time.monotonic() - due))
    parent.send(samples)


def p999_ms(latencies: list[float]) -> float:
    return sorted(latencies)[(len(latencies) - 1) * 999 // 1000] * 1e3


class Trial:
    """All events, on one system."""

    def __init__(self, bench: Bench, system: System) -> None:
        self.bench, self.system, self.port = bench, system, system.port()
        self.client = Client(self.port)
        self.window_s: float = bench.options.seconds / 2
        self.batches: int = max(1, bench.options.elements // BATCH)
        self.cells: dict[str, list[str]] = {}

    def watch(self, name: str, act: Callable[[], object], lead_up: Callable[[], object] = lambda: None) -> None:
        """Latencies in a quiet window, and from the act on until it is over, for a window at least."""
        self.bench.say(f"large, {self.system.name}: {name}")
        wait_for_checkpoints(self.system)
        own_end, its_end = multiprocessing.Pipe()
        process = multiprocessing.get_context("fork").Process(target=bystander, args=(self.port, its_end), daemon=True)
        process.start()
        its_end.close()
        time.sleep(self.window_s)
        quiet_until = time.monotonic()
        lead_up()
        begin = time.monotonic()
        act()
        time.sleep(max(0.0, begin + self.window_s - time.monotonic()))
        try:
            own_end.send(None)
            samples = own_end.recv()
        except (EOFError, OSError) as error:
            raise Failure(f"{name}: the other client has failed") from error
        process.join()
        before = p999_ms([latency for due, latency in samples if due < quiet_until])
        during = p999_ms([latency for due, latency in samples if due >= begin])
        self.cells[name] = [f"{before:,.1f}", f"{during:,.1f}", f"{during - before:+,.1f}"]

    def fill(self, key: str) -> None:
        add, count = ADD_AND_COUNT[key]
        pour(self.port, f"{add} {key} " + " ".join(f"########:{n:03}" for n in range(BATCH)), range(self.batches))
        self.client.expect(f"{count} {key}", self.batches * BATCH)

    def scan(self) -> None:
        cursor, end = "0", time.monotonic() + self.window_s
        while time.monotonic() < end:
            cursor = self.client.ask(f"SSCAN set {cursor} COUNT {BATCH}")[0]
            self.client.ask("SCAN 0")

    def page(self) -> None:
        first, end = self.batches // 2 * BATCH, time.monotonic() + self.window_s
        while time.monotonic() < end:
            self.client.ask(f"LRANGE list {first} {first + BATCH - 1}")

    def checkpoint(self) -> None:
        for port in self.system.ports:
            Client(port).ask("BGSAVE")
        wait_for_checkpoints(self.system)

    def wait_for_size(self, size: int) -> None:
        wait_while(lambda: bool(self.client.ask("DBSIZE") > size), "expired keys are still there")

    def expire(self, key: str) -> None:
        size = self.client.ask("DBSIZE")
        self.client.expect(f"PEXPIRE {key} 10", 1)
        self.wait_for_size(size - 1)

    def mass_expiry(self, count: int) -> None:
        """The deadline is chosen before the keys are written; if that took too long, once more."""
        size, filling_s, deadline = self.client.ask("DBSIZE"), count / 200000, 0.0
        while time.time() + self.window_s + 0.1 > deadline:
            begin = time.time()
            deadline = begin + 1.3 * filling_s + self.window_s + 0.5
            pour(self.port, f"SET day:######## value PXAT {deadline * 1e3:.0f}", range(count))
            wait_for_checkpoints(self.system)
            filling_s = time.time() - begin
        self.watch(f"{count:,} keys expire at once", lambda: self.wait_for_size(size),
                   lambda: time.sleep(max(0.0, deadline - 0.05 - time.time())))

    def run(self) -> dict[str, list[str]]:
        if self.system.name == "redis":
            self.client.ask("CONFIG SET auto-aof-rewrite-percentage 0")
        for key in ADD_AND_COUNT:
            self.fill(key)
        self.watch("SSCAN of the set, SCAN", self.scan)
        self.watch("LRANGE in the list's middle", self.page)
        self.watch("checkpoint (BGSAVE on each node)", self.checkpoint)
        for key in ADD_AND_COUNT:
            self.watch(f"DEL of the {key}", lambda: self.client.expect(f"DEL {key}", 1))
        for key in ADD_AND_COUNT:
            self.fill(key)
            self.watch(f"the {key} expires", lambda: self.expire(key))
        self.mass_expiry(self.bench.options.million)
        return self.cells


def measure(bench: Bench, kinds: list[type[System]]) -> None:
    found = []
    for kind in kinds:
        with bench.running(kind) as system:
            found.append(Trial(bench, system).run())
    bench.section("Large values and the other clients",
                  f"A set and a list of {bench.options.elements:,} elements each, on three nodes of lockstep and on "
                  "one Redis (`appendfsync always`, no lazy freeing). Another client sends "
                  f"{REQUESTS_A_SECOND:,} SETs and GETs a second: its p99.9 in milliseconds, counted from when each "
                  f"was due, over {bench.options.seconds / 2:g} s before an event, and during it, for as long at "
                  "least. Each event is measured once.",
                  ["event", "lockstep, before", "during", "rise", "redis, before", "during", "rise"],
                  [[name] + [cell for cells in found for cell in cells[name]] for name in found[0]])
