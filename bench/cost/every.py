"""The processor time of every command on data, pipelined, at one node and at Redis and Valkey."""

import contextlib
import random
import re
import statistics
import threading
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from .every_row import CONSTANTS, FAMILIES, Family
from .servers import Bench, Client, Failure, System, processor_us

REQUESTS_MAX = 2000  # of a batch
SMALL_MAX = 128  # each request of a batch has a value of its own up to that size, and all share a larger one
BATCH_US, BATCH_BYTES = 20000, 16 << 20  # a batch grows until it has one of these, with its preparation
QUIET_S, QUIET_US = 0.002, 200
END = b"the-end-of-the-batch"
GOAL = 1.1

Words = dict[str, Any]


def encode(commands: str, words: Words) -> bytes:
    parts = []
    for command in filter(None, commands.split(" & ")):
        arguments = [words["dump"] if word == "{dump}" else word.format_map(words).encode() for word in command.split()]
        parts += [b"*%d\r\n" % len(arguments), *(b"$%d\r\n%s\r\n" % (len(each), each) for each in arguments)]
    return b"".join(parts)


def rows_of(family: Family) -> list[str]:
    return [row.strip() for row in family.rows.strip().splitlines()]


def commands_of(row: str) -> list[list[str]]:
    """The timed ones."""
    return [command.lower().split() for command in row.rpartition(" ; ")[2].split(" & ")]


class Server:
    def __init__(self, system: System) -> None:
        self.name, self.pid, self.client = system.name, system.pids()[0], Client(system.port())
        self.commands = set(self.client.ask("COMMAND LIST"))

    def send(self, requests: bytes) -> None:
        """Replies are only searched for errors, since parsing them would leave the server waiting."""
        sender = threading.Thread(target=self.client.socket.sendall, args=(requests + b"ECHO " + END + b"\r\n",))
        sender.start()
        seen, error = b"\r\n", None
        while not seen.endswith(END + b"\r\n"):
            if not (more := self.client.socket.recv(1 << 20)):
                raise Failure(f"{self.name} has closed the connection")
            seen = seen[-100:] + more
            error = error or re.search(rb"\r\n-([A-Z]{3,} [^\r]*)", seen)
        sender.join()
        if error:
            raise Failure(f"{self.name} answers {requests[:80]!r} with {error[1].decode()}")

    def rest(self) -> float:
        """Its processor time, once it has freed or written what it does afterwards."""
        before, now = 0.0, processor_us(self.pid)
        while now - before > QUIET_US:
            time.sleep(QUIET_S)
            before, now = now, processor_us(self.pid)
        return now

    def dump(self, key: str) -> bytes:
        self.client.socket.sendall(encode(f"DUMP {key}", {}))
        return self.client.answers.read(int(self.client.answers.readline()[1:]) + 2)[:-2]


class Batch(NamedTuple):
    sharing: bytes  # takes as long for any number of requests
    preparing: bytes
    timed: bytes
    clearing: bytes


class Values:
    """Those of one family and size."""

    def __init__(self, family: Family, size: int) -> None:
        self.family, self.size = family, size
        self.key_count = REQUESTS_MAX if size <= SMALL_MAX else 1
        draw = random.Random(size)
        self.order = draw.sample(range(1, size + 1), min(size, REQUESTS_MAX))
        text = draw.randbytes(size // 2 + 1).hex()[:size]
        self.words: Words = CONSTANTS | {"size": size, "half": size // 2, "text": text}

    def element(self, i: int) -> Words:
        place = {"x": f"{10 + i * 0.618034 % 2:.5f}", "y": f"{50 + i * 0.754878 % 1:.5f}"}  # evenly spread
        return self.words | place | {"i": i, "j": i + 9}

    def making(self) -> bytes:
        head, repeats, tail = self.family.making.partition(" ... ")
        parts = []
        for name, first in ("key", 1), ("other", self.size // 2 + 1):
            elements = [self.element(first + i) for i in range(self.size if "{i}" in self.family.making else 1)]
            words = {"key": "KEY:####"}
            one = (encode(" ".join([head, *(tail.format_map(each) for each in elements)]), words) if repeats else
                   b"".join(encode(head, each | words) for each in elements))
            one += encode(self.family.finishing, self.words | words)
            parts += [one.replace(b"KEY:####", b"%s:%04d" % (name[:3].encode(), n)) for n in range(self.key_count)]
        return b"".join(parts)

    def batch(self, row: str, count: int, dump: bytes) -> Batch:
        before, _, timed = row.rpartition(" ; ")
        requests: list[Words] = [
            self.element(self.order[n % len(self.order)]) |
            {"n": n, "key": f"key:{n % self.key_count:04}", "other": f"oth:{n % self.key_count:04}",
             "copy": f"copy:{n % self.key_count}", "own": f"own:{n}", "new": f"new:{n}", "dump": dump}
            for n in range(count)]
        made = {each[name]: each["key"] for name in ("copy", "own", "new") if f"{{{name}}}" in row for each in requests}
        copies = [encode(f"COPY {source} {key}", {}) for key, source in made.items() if not key.startswith("new")]
        sharing = copies.pop() if len(copies) == 1 else b""
        return Batch(sharing, b"".join(copies + [encode(before, each) for each in requests]),
                     b"".join(encode(timed, each) for each in requests),
                     encode(" ".join(["DEL none", *made]) + " & SELECT 1 & FLUSHDB & SELECT 0", {}))


def run(server: Server, batch: Batch) -> tuple[float, float]:
    """The time of the requests, and that with their preparation."""
    server.send(batch.sharing)
    first = processor_us(server.pid)
    server.send(batch.preparing)
    before = server.rest()
    server.send(batch.timed)
    after = server.rest()
    server.send(batch.clearing)
    return after - before, after - first


def time_row(servers: list[Server], values: Values, row: str, rounds: int) -> dict[str, float]:
    """Microseconds for a request, of each server that has its commands."""
    servers = [each for each in servers
               if all({words[0], "|".join(words[:2])} & each.commands for words in commands_of(row))]
    dumps = {each: each.dump("key:0000") if "{dump}" in row else b"" for each in servers}
    count = 2
    while True:
        made = {dump: values.batch(row, count, dump) for dump in set(dumps.values())}
        longest = max(run(each, made[dumps[each]])[1] for each in servers)
        room = min(BATCH_US / longest, BATCH_BYTES / max(len(each.timed) for each in made.values()))
        if room < 2 or count == REQUESTS_MAX:
            break
        count = min(int(count * room), REQUESTS_MAX)
    turns = [{each.name: run(each, made[dumps[each]])[0] / count for each in servers} for _ in range(rounds)]
    return {each.name: statistics.median(turn[each.name] for turn in turns) for each in servers}


def time_rows(bench: Bench, servers: list[Server]) -> Iterator[tuple[str, str, dict[str, float]]]:
    for family in FAMILIES:
        rows = [row for row in rows_of(family) if re.search(bench.options.only, f"{family.name}: {row}")]
        for size in family.sizes if rows else ():
            bench.say(f"every command: {family.name} of {size:,}")
            values = Values(family, size)
            making = encode("FLUSHALL", {}) + values.making()
            for server in servers:
                server.send(making)
            for row in rows:
                yield row, f"{family.name} of {size:,}", time_row(servers, values, row, bench.options.rounds)


def measure(bench: Bench, own: type[System], peers: list[type[System]]) -> None:
    with contextlib.ExitStack() as stack:
        servers = [Server(stack.enter_context(bench.running(kind))) for kind in (own, *peers)]
        names = [server.name for server in servers]
        found = [(times[own.name] / min(times[name] for name in times if name != own.name), row, value, times)
                 for row, value, times in time_rows(bench, servers) if len(times) > 1]
    if not found:
        raise Failure(f"no row of the section every-command matches '{bench.options.only}'")
    ratios, worst = [each[0] for each in found], bench.options.worst
    bench.section(
        "Every command",
        "Microseconds of the server's processor time for a request in a pipeline, with the work that it does "
        "afterwards. Every server is a single one that syncs its log. Against the cheaper peer, the geometric mean is "
        f"{statistics.geometric_mean(ratios):.2f}, and {sum(ratio > GOAL for ratio in ratios)} of {len(ratios)} rows "
        f"are above {GOAL}." + (f" These are the worst {worst}, and `--sections every-command` prints all. "
                                "`--only PATTERN` chooses rows." if worst else ""),
        ["request", "value", *names, "ratio"],
        [[f"`{re.sub('[{}]', '', row.rpartition(' ; ')[2])}`", value,
          *(f"{times[name]:,.2f}" if name in times else "" for name in names), f"{ratio:.2f}"]
         for ratio, row, value, times in sorted(found, key=lambda each: -each[0])[:worst]])
