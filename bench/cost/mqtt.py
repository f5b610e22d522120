"""MQTT at three nodes of lockstep, at one Mosquitto, and at three nodes of RabbitMQ, under one load (mqtt_load.c)."""

import contextlib
import functools
import json
import os
import resource
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from .servers import PATIENCE_S, Bench, Failure
from .shards.common import Figures, Kind, in_turns, median, ratio

HOST = "127.0.0.1"
TURNS = 6  # in each round; fewer give no 95% interval
SESSIONS = 10000
PORTS = 13  # that a broker may take
# name: quality of service, publishers, messages in flight of each, subscribers
POINTS = {"QoS 1, 64 publishers with 20 in flight each, 1 subscriber": (1, 64, 20, 1),
          "QoS 0, 1 publisher, 50 subscribers": (0, 1, 200, 50)}
# It keeps its data in memory, and drops nothing.
MOSQUITTO = "listener {port} " + HOST + """
allow_anonymous true
max_queued_messages 0
max_inflight_messages 0
"""
RABBITMQ = "mqtt.listeners.tcp.1 = " + HOST + """:{port}
listeners.tcp = none
mqtt.durable_queue_type = quorum
mqtt.prefetch = 4096
distribution.listener.interface = 127.0.0.1
cluster_formation.peer_discovery_backend = classic_config
""" + "".join(f"cluster_formation.classic_config.nodes.{n} = n{n}@localhost\n" for n in (1, 2, 3))


class Broker(NamedTuple):
    port: int
    pids: list[int]


def packet(first: int, head: bytes, text: str, tail: bytes = b"") -> bytes:
    body = head + len(text).to_bytes(2, "big") + text.encode() + tail
    return bytes([first, len(body)] if len(body) < 128 else [first, len(body) % 128 + 128, len(body) // 128]) + body


def session(port: int, name: str) -> socket.socket:
    """Asks for a lasting session with one subscription, and does not wait for the answers."""
    client = socket.create_connection((HOST, port), PATIENCE_S)
    client.sendall(packet(0x10, b"\0\4MQTT\4\0\0\0", name) + packet(0x82, b"\0\1", f"devices/{name}/set", b"\1"))
    return client


def is_accepted(client: socket.socket) -> bool:
    with client.makefile("rb") as answers:
        return answers.read(9)[3:] == b"\0\x90\3\0\1\1"


def wait_for(name: str, port: int) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError), session(port, f"ready-{port}") as client:
            if is_accepted(client):
                return
        time.sleep(0.1)
    raise Failure(f"{name} does not serve MQTT within {PATIENCE_S} s")


@contextlib.contextmanager
def spawned(*command: str, **options: Any) -> Iterator[int]:
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                               process_group=0, **options)
    try:
        yield process.pid
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def written(folder: str, name: str, text: str) -> str:
    with open(os.path.join(folder, name), "w", encoding="ascii") as file:
        file.write(text)
    return file.name


@contextlib.contextmanager
def mosquitto(program: str, folder: str, port: int) -> Iterator[Broker]:
    with spawned(program, "-c", written(folder, "mosquitto.conf", MOSQUITTO.format(port=port))) as pid:
        wait_for("Mosquitto", port)
        yield Broker(port, [pid])


@contextlib.contextmanager
def rabbitmq(programs: str, folder: str, base: int) -> Iterator[Broker]:
    common = {"PATH": f"{programs}:{os.environ['PATH']}", "HOME": folder, "ERL_EPMD_PORT": str(base + 6),
              "ERL_EPMD_ADDRESS": HOST, "RABBITMQ_MNESIA_BASE": folder, "RABBITMQ_LOG_BASE": folder,
              "RABBITMQ_ENABLED_PLUGINS_FILE": written(folder, "plugins", "[rabbitmq_mqtt].\n")}
    os.chmod(written(folder, ".erlang.cookie", os.urandom(16).hex()), 0o600)
    with contextlib.ExitStack() as stack:
        stack.enter_context(spawned(f"{programs}/epmd", env=common))
        for n in range(3):
            own = {"RABBITMQ_NODENAME": f"n{n + 1}@localhost", "RABBITMQ_DIST_PORT": str(base + 3 + n),
                   "RABBITMQ_CONFIG_FILE": written(folder, f"n{n + 1}.conf", RABBITMQ.format(port=base + n))}
            stack.enter_context(spawned(f"{programs}/rabbitmq-server", env=common | own, cwd=folder))
        for n in range(3):
            wait_for("RabbitMQ", base + n)
        yield Broker(base, [])


@contextlib.contextmanager
def lockstep(bench: Bench, kind: Kind, base: int, nodes: int = 3, polls: bool = True) -> Iterator[Broker]:
    """At the leader of the group mqtt."""
    first = base + PORTS - 3  # above the ports that the nodes will take
    with bench.running(kind(nodes, 0, "--mqtt-port", str(first), polls=polls)) as system:
        wait_for("lockstep", first)
        rows = json.loads(subprocess.run([bench.options.program, "status", "-p", str(system.port()), "-o", "json"],
                                         capture_output=True, check=False).stdout)
        leader = next(row["node"] for row in rows for group in row["groups"]
                      if group["name"] == "mqtt" and group["role"] == "leader")
        yield Broker(first + leader - 1, system.pids())


def resident_bytes(pid: int) -> int:
    with open(f"/proc/{pid}/statm", encoding="ascii") as file:
        return int(file.read().split()[1]) * resource.getpagesize()


def bytes_of_a_session(broker: Broker) -> float:
    """At the process that grows most."""
    before = list(map(resident_bytes, broker.pids))
    with contextlib.ExitStack() as stack:
        for first in range(0, SESSIONS, 100):
            clients = [stack.enter_context(session(broker.port, f"device-{first + i}")) for i in range(100)]
            if not all(map(is_accepted, clients)):
                raise Failure(f"the broker at port {broker.port} refuses a session after {first}")
        growth = max(resident_bytes(pid) - old for pid, old in zip(broker.pids, before))
    return growth / SESSIONS


def load(bench: Bench, port: int, point: tuple[int, ...]) -> Figures:
    return bench.figures([bench.compiled("mqtt_load"), *map(str, (port, *point, bench.options.seconds / TURNS))])


def measure(bench: Bench, kind: Kind, mosquitto_program: str, rabbitmq_programs: str,
            free_base: Callable[[int], int]) -> None:
    """RabbitMQ is left out if its programs are not there."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    found: dict[str, dict[str, list[Figures]]] = {}
    for _ in range(bench.options.rounds):
        with tempfile.TemporaryDirectory(dir=bench.options.data) as folder, contextlib.ExitStack() as stack:
            brokers = {"lockstep": stack.enter_context(lockstep(bench, kind, free_base(PORTS))),
                       "Mosquitto": stack.enter_context(mosquitto(mosquitto_program, folder, free_base(PORTS)))}
            if os.path.exists(f"{rabbitmq_programs}/rabbitmq-server"):
                brokers["RabbitMQ"] = stack.enter_context(rabbitmq(rabbitmq_programs, folder, free_base(PORTS)))
            for name, point in POINTS.items():
                bench.say(f"mqtt: {name}")
                loads = {who: functools.partial(load, bench, broker.port, point) for who, broker in brokers.items()}
                for warm_up in loads.values():  # RabbitMQ loads code when it first needs it
                    warm_up()
                in_turns(TURNS, loads, found.setdefault(name, {}))
    with tempfile.TemporaryDirectory() as folder, mosquitto(mosquitto_program, folder, free_base(1)) as other:
        with lockstep(bench, kind, free_base(PORTS)) as own:
            sizes = [f"{bytes_of_a_session(broker):,.0f}" for broker in (own, other)]
    others = list(brokers)[1:]
    rows = [[name, *(f"{median(turns[who], 'ops'):,.0f}" for who in brokers),
             *(ratio(turns["lockstep"], turns[who], "ops") for who in others)] for name, turns in found.items()]
    rows.append([f"bytes for each of {SESSIONS:,} idle connections", *sizes, *[""] * (2 * len(others) - 1)])
    bench.section(
        "MQTT",
        "Messages of 100 bytes that reach the subscribers in a second. All clients are at one node, which for lockstep "
        "is the leader. Three nodes of lockstep sync every message with QoS 1, and so do three nodes of RabbitMQ with "
        "quorum queues. Mosquitto is one process that writes nothing to disk. "
        "With QoS 0 lockstep neither stores nor replicates these "
        "messages, and the publisher sends 200 at once, which favours a broker that passes many on in one write. "
        f"A ratio is the median of {bench.options.rounds * TURNS} turns of {bench.options.seconds / TURNS:.2g} s that "
        "alternate, and its 95% interval. An idle connection has a lasting session with one subscription, and its "
        "bytes are the growth of the resident memory at its node. lockstep's other nodes hold the session too.",
        ["load", *brokers, *(f"lockstep / {who}" for who in others)], rows)
