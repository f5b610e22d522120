"""Redis clients that note all they do, and what is judged of it, for tests in which real nodes fail.

Every operation goes into a history. At the end all acknowledged writes must be there, counters must lie between what
was acknowledged and what may have happened beside, `lockstep check` must find an order that explains every answer, and
the nodes must hold the same.
"""
from __future__ import annotations

import json
import os
import random
import subprocess
import threading
import time
from typing import Iterable, Optional, Sequence

import redis

from support.cluster import Cluster
from support.program import PROGRAM

CLIENTS = 6
REGISTERS = 6
COUNTERS = 2
PATIENCE_S = 1.5  # of a client, for one answer
SAME_S = 20  # within which nodes that are well hold the same

# Refusals: the command certainly never happens.
REFUSALS = ("CLUSTERDOWN", "LOADING", "READONLY", "OOM", "BUSY", "TRYAGAIN", "MASTERDOWN", "MISCONF")


class History:
    """Events in the order in which they happened: an invocation is added before its bytes leave, an end after its
    answer came."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.lock = threading.Lock()
        self.begin = time.monotonic_ns()
        self.file = open(path, "w", encoding="utf-8")
        self.counts = {"invoke": 0, "ok": 0, "fail": 0, "info": 0}

    def add(self, process: int, kind: str, function: str, key: str, value: object = None) -> None:
        event = {"process": process, "type": kind, "f": function, "key": key}
        if value is not None or kind == "ok":
            event["value"] = value
        with self.lock:
            event["time"] = time.monotonic_ns() - self.begin
            self.file.write(json.dumps(event) + "\n")
            self.counts[kind] += 1

    def close(self) -> None:
        self.file.close()


class Client(threading.Thread):
    """Operates on one node after the other; never sends a command twice."""

    WORDS = {"get": "GET", "set": "SET", "setnx": "SETNX", "getset": "GETSET", "del": "DEL", "incr": "INCR"}

    def __init__(self, number: int, seed: int, ports: Sequence[int], history: History, errors: list[str]) -> None:
        super().__init__(daemon=True)
        self.number = number
        self.random = random.Random(seed * 1000 + number)
        self.ports = ports
        self.history = history
        self.errors = errors
        self.ending = threading.Event()
        self.going = threading.Event()  # cleared: it rests between two operations
        self.going.set()
        self.connection: Optional[redis.connection.Connection] = None
        self.written = 0
        self.acknowledged: dict[str, str] = {}  # own keys, each written once
        self.added = dict.fromkeys((f"c{n}" for n in range(COUNTERS)), (0, 0))  # acknowledged, unknown

    def connect(self) -> None:
        port = self.random.choice(self.ports)
        connection = redis.connection.Connection(
            "127.0.0.1", port, socket_timeout=PATIENCE_S, socket_connect_timeout=PATIENCE_S, decode_responses=True)
        try:
            connection.connect()
        except (redis.exceptions.RedisError, OSError):
            time.sleep(0.05)
            return
        self.connection = connection

    def disconnect(self) -> None:
        if self.connection is not None:
            self.connection.disconnect()
        self.connection = None

    def ask(self, function: str, key: str, value: Optional[str]) -> tuple[str, object]:
        """One operation, with its events. Returns its outcome and answer."""
        words = [self.WORDS[function], key]
        if value is not None:
            words.append(value)
        self.history.add(self.number, "invoke", function, key, value)
        outcome, answer = "info", None
        assert self.connection is not None
        try:
            self.connection.send_command(*words)
            answer = self.connection.read_response()
            outcome = "ok"
        except redis.exceptions.ResponseError as error:
            outcome = self.outcome_of(error, words)
        except (redis.exceptions.RedisError, OSError):
            self.disconnect()
        self.history.add(self.number, outcome, function, key, answer)
        return outcome, answer

    def outcome_of(self, error: Exception, words: list[str]) -> str:
        text = f"{type(error).__name__} {error}"
        # redis-py cuts the code off the errors that it knows.
        if isinstance(error, redis.exceptions.BusyLoadingError) or any(code in text for code in REFUSALS):
            time.sleep(0.02)
            return "fail"
        if "INDETERMINATE" not in text:
            self.errors.append(f"{' '.join(words)}: unexpected error: {text}")
        return "info"

    def step(self) -> None:
        draw = self.random.random()
        self.written += 1
        value = f"{self.number}.{self.written}"
        if draw < 0.15:
            key = f"w:{value}"
            outcome, _ = self.ask("set", key, value)
            if outcome == "ok":
                self.acknowledged[key] = value
        elif draw < 0.35:
            key = f"c{self.random.randrange(COUNTERS)}"
            outcome, _ = self.ask("incr", key, None)
            sure, unknown = self.added[key]
            self.added[key] = (sure + (outcome == "ok"), unknown + (outcome == "info"))
        else:
            function = self.random.choice(["get", "get", "get", "get", "set", "set", "getset", "setnx", "del"])
            key = f"r{self.random.randrange(REGISTERS)}"
            self.ask(function, key, None if function in ("get", "del") else value)

    def run(self) -> None:
        try:
            while not self.ending.is_set():
                self.going.wait()
                if self.connection is None:
                    self.connect()
                    continue
                self.step()
                if self.random.random() < 0.002:
                    self.disconnect()
                time.sleep(self.random.random() * 0.01)
        except Exception as error:  # a thread's exception would vanish, and the test pass
            self.errors.append(f"client {self.number}: {type(error).__name__}: {error}")
        self.disconnect()


class Load:
    """The clients, from the first operation to the verdict."""

    def __init__(self, cluster: Cluster, seed: int) -> None:
        self.cluster = cluster
        self.random = random.Random(seed)
        self.errors: list[str] = []
        self.history = History(os.path.join(cluster.folder, "history.jsonl"))
        self.clients = [Client(number, seed, cluster.ports, self.history, self.errors) for number in range(CLIENTS)]
        self.begin = time.monotonic()

    def start(self) -> None:
        self.begin = time.monotonic()
        for client in self.clients:
            client.start()

    def hold(self, seconds: float) -> None:
        """Lets the clients rest, for so long already when it returns; 0: not at all."""
        if seconds > 0:
            for client in self.clients:
                client.going.clear()
            time.sleep(seconds)

    def go_on(self) -> None:
        for client in self.clients:
            client.going.set()

    def end(self) -> None:
        for client in self.clients:
            client.ending.set()
        for client in self.clients:
            client.join(timeout=10)

    def judge(self) -> list[str]:
        """Ends the clients and returns the complaints; the cluster is to be well."""
        self.end()
        seconds = time.monotonic() - self.begin
        values = final_reads(self.cluster.ports, self.history, self.random)
        self.history.close()
        complaints = self.errors[:5]
        check_counters(self.clients, values, complaints)
        acknowledged = check_acknowledged(self.cluster.ports, self.clients, complaints)
        check_same([node.port for node in self.cluster.nodes], complaints)
        check_history(self.history.path, complaints)
        counts = self.history.counts
        print(f"{counts['invoke']} operations: {counts['ok']} ok, {counts['fail']} refused, {counts['info']} unknown; "
              f"{acknowledged} keys written once; {seconds:.0f} s", flush=True)
        if counts["ok"] < 10 * seconds:
            complaints.append(f"only {counts['ok']} operations succeeded in {seconds:.0f} s")
        return complaints


# ---- the verdict ----


def shared_keys() -> list[str]:
    """Those that all clients use."""
    return [f"r{n}" for n in range(REGISTERS)] + [f"c{n}" for n in range(COUNTERS)]


def final_reads(ports: Iterable[int], history: History, chooser: random.Random) -> dict[str, Optional[str]]:
    """Reads every register and counter at every port, into the history; returns the last values."""
    values: dict[str, Optional[str]] = {}
    keys = shared_keys()
    for port in ports:
        client = redis.Redis("127.0.0.1", port, socket_timeout=5, decode_responses=True)
        chooser.shuffle(keys)
        for key in keys:
            history.add(1000, "invoke", "get", key)
            values[key] = client.get(key)
            history.add(1000, "ok", "get", key, values[key])
        client.close()
    return values


def check_counters(clients: Sequence[Client], values: dict[str, Optional[str]], complaints: list[str]) -> None:
    for number in range(COUNTERS):
        key = f"c{number}"
        sure = sum(client.added[key][0] for client in clients)
        unknown = sum(client.added[key][1] for client in clients)
        value = int(values[key] or 0)
        if not sure <= value <= sure + unknown:
            complaints.append(f"{key} is {value}: {sure} increments were acknowledged, {unknown} more are unknown")


def read_many(client: redis.Redis, keys: Sequence[str]) -> list[Optional[str]]:
    seen: list[Optional[str]] = []
    for at in range(0, len(keys), 500):
        pipeline = client.pipeline(transaction=False)
        for key in keys[at:at + 500]:
            pipeline.get(key)
        seen += pipeline.execute()
    return seen


def check_acknowledged(ports: Iterable[int], clients: Sequence[Client], complaints: list[str]) -> int:
    """Every acknowledged write is to be seen at every port. Returns how many there are."""
    written = {key: value for client in clients for key, value in client.acknowledged.items()}
    keys = sorted(written)
    for port in ports:
        client = redis.Redis("127.0.0.1", port, socket_timeout=10, decode_responses=True)
        lost = [key for key, value in zip(keys, read_many(client, keys)) if value != written[key]]
        client.close()
        if lost:
            complaints.append(f"port {port}: {len(lost)} of {len(keys)} acknowledged writes are lost, the first "
                              f"is {lost[0]}")
    return len(keys)


def own_state(port: int) -> dict[str, Optional[str]]:
    """All that this very node holds, whatever the others do."""
    client = redis.Redis("127.0.0.1", port, socket_timeout=10, decode_responses=True, single_connection_client=True)
    try:
        client.execute_command("READONLY")
        keys = sorted(client.keys())
        return dict(zip(keys, read_many(client, keys)))
    finally:
        client.close()


def check_same(ports: Sequence[int], complaints: list[str]) -> None:
    """Nobody writes any more, so the nodes are to come to hold the same."""
    deadline = time.monotonic() + SAME_S
    while True:
        states = [own_state(port) for port in ports]
        differing = [(port, key) for port, state in zip(ports, states) for key in {**states[0], **state}
                     if state.get(key) != states[0].get(key)]
        if not differing:
            return
        if time.monotonic() > deadline:
            port, key = differing[0]
            complaints.append(f"the nodes at ports {ports[0]} and {port} hold different values of {key}, "
                              f"and so with {len(differing)} in all")
            return
        time.sleep(0.1)


def check_history(path: str, complaints: list[str]) -> None:
    run = subprocess.run([PROGRAM, "check", "--model", "kv", path], capture_output=True, text=True, timeout=120,
                         check=False)
    print(run.stdout + run.stderr, end="")
    if run.returncode != 0:
        complaints.append(f"lockstep check: {run.stdout.strip() or run.stderr.strip()}")
