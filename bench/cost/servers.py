"""What the sections get from bench/run, and how they talk to its servers."""

import argparse
import itertools
import math
import re
import resource
import socket
import ssl
import subprocess
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractContextManager
from typing import Any, Protocol

PATIENCE_S = 300


class Failure(Exception):
    pass


class System(Protocol):
    name: str
    folder: str  # of its data
    processes: list[subprocess.Popen[bytes]]
    ports: list[int]
    reach: list[str]  # options that its clients need

    def start(self) -> None:
        """Returns when it serves."""

    def port(self) -> int:
        """Of the server that takes writes."""

    def pids(self) -> list[int]:
        """Of its servers."""

    def resident_mib(self) -> float:
        """Of one of its servers."""


class Bench(Protocol):
    options: argparse.Namespace

    def running(self, kind: type[System]) -> AbstractContextManager[System]:
        """Fresh servers."""

    def compiled(self, name: str, *libraries: str) -> str:
        """The program that is made of bench/NAME.c."""

    def output(self, command: list[str]) -> str:
        """Of a program that must succeed."""

    def figures(self, command: list[str]) -> dict[str, float]:
        """Of a load, from its line of name=value pairs."""

    def say(self, text: str) -> None:
        """Tells of progress."""

    def section(self, title: str, text: str, head: list[str], rows: list[list[str]]) -> None:
        """Prints a result."""


def figures_of(line: str) -> dict[str, float]:
    return {name: float(value) for name, value in re.findall(r"(\w+)=([\d.]+)", line)}


def median_interval(values: list[float]) -> tuple[float, float]:
    """Ends between which the median of what was drawn lies, at 95 %: order statistics by the sign test."""
    ordered, count = sorted(values), len(values)
    outside, below = 0.0, 0
    while below < count // 2:
        outside += math.comb(count, below) / 2 ** count
        if outside > 0.025:
            break
        below += 1
    below = max(below - 1, 0)
    return ordered[below], ordered[count - 1 - below]


def encode(line: str) -> bytes:
    words = line.split()
    return (f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode()


class Client:
    def __init__(self, port: int, reach: Sequence[str] = ()) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_S)
        if reach:
            files = dict(zip(reach, reach[1:]))
            context = ssl.create_default_context(cafile=files["--cacert"])
            context.load_cert_chain(files["--cert"], files["--key"])
            self.socket = context.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.answers = self.socket.makefile("rb")

    def answer(self) -> Any:
        line = self.answers.readline().decode().rstrip()
        if line[:1] in ("", "-"):
            raise Failure(line or "a server has closed the connection")
        if line[0] == "+":
            return line[1:]
        number = int(line[1:])
        if line[0] == "*":
            return [self.answer() for _ in range(number)]
        return number if line[0] == ":" else None if number < 0 else self.text(number)

    def text(self, size: int) -> str:
        return self.answers.read(size + 2)[:-2].decode(errors="replace")

    def ask(self, line: str) -> Any:
        self.socket.sendall(encode(line))
        return self.answer()

    def expect(self, line: str, wanted: object) -> None:
        if (answer := self.ask(line)) != wanted:
            raise Failure(f"{line}: {answer}, not {wanted}")

    def is_saving(self) -> bool:
        return "_in_progress:1" in self.ask("INFO persistence")  # Redis' rewriting of its log too


def processor_us(pid: int) -> float:
    """By the clock that clock_getcpuclockid(3) names: /proc counts in ticks, which are too coarse."""
    return time.clock_gettime(~pid << 3 | 2) * 1e6


def children_us() -> float:
    """Of the processor, of those that have ended."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return (used.ru_utime + used.ru_stime) * 1e6


def wait_while(condition: Callable[[], bool], what: str, pause_s: float = 0.05) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while condition():
        if time.monotonic() > deadline:
            raise Failure(f"{what} after {PATIENCE_S} s")
        time.sleep(pause_s)


def wait_for_checkpoints(system: System) -> None:
    for port in system.ports:
        wait_while(Client(port, system.reach).is_saving, "a checkpoint still runs")


def pour(port: int, line: str, numbers: Iterable[int]) -> None:
    """Sends a command once for each number, whose eight digits stand in the place of every ########."""
    pattern = encode(line)
    commands = (pattern.replace(b"########", b"%08d" % number) for number in numbers)
    with subprocess.Popen(["redis-cli", "-h", "127.0.0.1", "-p", str(port), "--pipe"], stdin=subprocess.PIPE,
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as pipe:
        assert pipe.stdin is not None
        while batch := b"".join(itertools.islice(commands, 100)):
            pipe.stdin.write(batch)
    if pipe.returncode != 0:
        raise Failure(f"{line[:60]}: some were answered with an error")
