"""What other clients feel while something is done to very large values, or to very many keys."""

import itertools
import multiprocessing
import statistics
import time
from collections.abc import Callable
from multiprocessing.connection import Connection

from .servers import Bench, Client, Failure, System, encode, pour, wait_for_checkpoints, wait_while

REQUESTS_A_SECOND = 2000
BATCH = 1000  # elements that one command adds or reads
ADD_AND_COUNT = {"set": ("SADD", "SCARD"), "list": ("RPUSH", "LLEN")}
EVENTS = ["keys-expire", "list-read", "list-expire", "list-checkpoint", "list-del", "set-scan", "set-checkpoint",
          "set-del", "set-expire", "nothing"]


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

    def __init__(self, bench: Bench, system: System, rounds: int) -> None:
        self.bench, self.system, self.port = bench, system, system.port()
        self.client = Client(self.port)
        self.window_s: float = bench.options.seconds / 3
        self.rounds = rounds
        self.batches: int = max(1, bench.options.elements // BATCH)
        self.quiet: list[float] = []
        self.events: dict[str, list[float]] = {}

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
        self.quiet.append(p999_ms([latency for due, latency in samples if due < quiet_until]))
        self.events.setdefault(name, []).append(p999_ms([latency for due, latency in samples if due >= begin]))

    def rise(self, name: str) -> str:
        return f"{statistics.median(self.events[name]) - statistics.median(self.quiet):+,.1f}"

    def noise(self) -> str:
        return f"{statistics.median(self.quiet):.1f} (from {min(self.quiet):.1f} to {max(self.quiet):.1f})"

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
        size, filling_s, deadline = self.client.ask("DBSIZE"), count / 400000, 0.0
        while time.time() + self.window_s + 0.1 > deadline:
            begin = time.time()
            deadline = begin + 1.3 * filling_s + self.window_s + 0.5
            pour(self.port, f"SET day:######## value PXAT {deadline * 1e3:.0f}", range(count))
            wait_for_checkpoints(self.system)
            filling_s = time.time() - begin
        self.watch(f"{count:,} keys expire at once", lambda: self.wait_for_size(size),
                   lambda: time.sleep(max(0.0, deadline - 0.05 - time.time())))

    def on_value(self, event: str, name: str, act: Callable[[], object]) -> None:
        """Watches an event, if it was chosen, with the value that its name begins with and no other."""
        if event not in self.bench.options.events:
            return
        key = event.split("-")[0]
        for other in ADD_AND_COUNT.keys() - {key}:
            self.client.ask(f"DEL {other}")
        if not self.client.ask(f"EXISTS {key}"):
            self.fill(key)
        self.watch(name, act)

    def run(self) -> None:
        self.client.ask("SET bystander 1")  # so that DBSIZE counts it from the beginning
        if self.system.name == "redis":
            self.client.ask("CONFIG SET auto-aof-rewrite-percentage 0")
        for _ in range(self.rounds if "keys-expire" in self.bench.options.events else 0):
            self.mass_expiry(self.bench.options.million)
        for _ in range(self.rounds):
            self.on_value("list-read", "LRANGE in the list's middle", self.page)
            self.on_value("list-expire", "the list expires", lambda: self.expire("list"))
        self.on_value("list-checkpoint", "checkpoint of the list", self.checkpoint)
        self.on_value("list-del", "DEL of the list", lambda: self.client.expect("DEL list", 1))
        for _ in range(self.rounds):
            self.on_value("set-scan", "SSCAN of the set, SCAN", self.scan)
            self.on_value("set-checkpoint", "checkpoint of the set", self.checkpoint)
        self.on_value("set-del", "DEL of the set", lambda: self.client.expect("DEL set", 1))
        self.on_value("set-expire", "the set expires", lambda: self.expire("set"))
        if "nothing" in self.bench.options.events:
            self.watch(f"nothing, for {10 * self.window_s:.0f} s", lambda: time.sleep(10 * self.window_s))


def measure(bench: Bench, kinds: list[type[System]]) -> None:
    trials = []
    for kind, rounds in zip(kinds, (bench.options.rounds, 1)):
        with bench.running(kind) as system:
            trials.append(Trial(bench, system, rounds))
            trials[-1].run()
    own, other = trials
    bench.section("Large values and the other clients",
                  "Three nodes of lockstep and one Redis (`appendfsync always`, no lazy freeing) each work on a "
                  f"list, and then a set, of {bench.options.elements:,} elements. Meanwhile another client sends "
                  f"{REQUESTS_A_SECOND:,} SETs and GETs per second. The table shows that client's 99.9th percentile "
                  "of latency in milliseconds, counted from when each request was due. It covers the whole event, "
                  f"and at least {own.window_s:.1f} s. The *rise* is the median of an event's runs minus the median "
                  f"of the quiet periods before the runs. The quiet median was {own.noise()} for lockstep and "
                  f"{other.noise()} for Redis, which runs each event once. "
                  "A checkpoint is BGSAVE on all nodes at once. Checkpoints and "
                  "the expiry of many keys take about ten seconds, so they run into more stalls of the disk than a "
                  "quiet period does. The row *nothing* is one period of that length without an event. Redis' pauses "
                  "for DEL and expiry of the set come from its defaults: with UNLINK or its `lazyfree` settings it "
                  "frees the set on another thread. It does not rewrite its log here.",
                  ["event", "lockstep, each run", "rise", "redis, rise"],
                  [[name, " / ".join(f"{each:,.1f}" for each in runs), own.rise(name), other.rise(name)]
                   for name, runs in own.events.items()])
