"""Retained messages, wildcards, long queues and QoS 2, at one node of lockstep and at Mosquitto."""

import functools
import socket
import tempfile
import time
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager
from itertools import islice

from .. import mqtt
from ..servers import PATIENCE_S, Bench
from ..shards.common import Kind
from .common import Meter, compare

TOPICS, FILTERS, MESSAGES, WINDOW, SEARCHES = 10000, 1000, 10000, 500, 500
MEMBERS = 300
PAYLOAD = bytes(100)
TURNS = 10  # a load runs for that part of --seconds
QOS_1, RETAIN = 2, 1


def number(n: int) -> bytes:
    """A packet identifier."""
    return (n % 65535 + 1).to_bytes(2, "big")


def publish(flags: int, topic: str, n: int = 0) -> bytes:
    return mqtt.packet(0x30 | flags, b"", topic, number(n) * (flags // QOS_1) + PAYLOAD)


def subscribe(text: str, qos: int, n: int = 0) -> bytes:
    return mqtt.packet(0x82, number(n), text, bytes([qos]))


def windows(packets: Iterable[bytes]) -> list[bytes]:
    rest = iter(packets)
    return list(iter(lambda: b"".join(islice(rest, WINDOW)), b""))


class Session:
    """A lasting one. It knows the sizes of what it gets, so it need not parse that."""

    def __init__(self, port: int, name: str) -> None:
        self.socket = socket.create_connection((mqtt.HOST, port), PATIENCE_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.ask(mqtt.packet(0x10, b"\0\4MQTT\4\0\0\0", name), 4)

    def read(self, most: int) -> bytes:
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)  # Mosquitto uses Nagle's algorithm
        if not (got := self.socket.recv(min(most, 1 << 18))):
            raise ConnectionError("the broker has closed a connection")
        return got

    def ask(self, request: bytes, answer_size: int) -> None:
        self.socket.sendall(request)
        while answer_size > 0:
            answer_size -= len(self.read(answer_size))

    def acknowledge(self, count: int, size: int) -> None:
        """Reads so many messages with QoS 1."""
        got = b""
        while count > 0:
            got += self.read(count * size - len(got))
            whole = len(got) // size
            places = range(size - len(PAYLOAD) - 2, whole * size, size)
            self.socket.sendall(b"".join(b"\x40\2" + got[at:at + 2] for at in places))
            got, count = got[whole * size:], count - whole


def retained(port: int, meter: Meter) -> None:
    count, topic = TOPICS * meter.scale, "state/{:06}/now".format
    client, size = Session(port, "retainer"), len(publish(0, topic(0)))
    storing = windows(publish(QOS_1 | RETAIN, topic(n), n) for n in range(count))
    with meter("N messages are retained, QoS 1 (message)", count):
        for window in storing:
            client.ask(window, 4 * WINDOW)
    with meter("a wildcard gets N retained messages, QoS 0 (message)", count):
        client.ask(subscribe("state/+/now", 0), 5 + count * size)
    with meter("a wildcard gets N retained messages, QoS 1 (message)", count):
        client.ask(subscribe("state/#", 1), 5)
        client.acknowledge(count, size + 2)
    searches = b"".join(subscribe(f"state/{n * (count // SEARCHES):06}/+", 0, n) for n in range(SEARCHES))
    with meter("a wildcard gets one of N retained messages (call)", count) as work:
        client.ask(searches, SEARCHES * (5 + size))
        work.units = SEARCHES


def wildcards(port: int, meter: Meter) -> None:
    count, topic = FILTERS * meter.scale, "site/{:06}/hall/{}".format
    reader, writer = Session(port, "reader"), Session(port, "writer")
    filters = windows(subscribe(f"site/{n:06}/" + ("#" if n % 2 else "+/heat"), 1, n) for n in range(count))
    with meter("N wildcards are subscribed (call)", count):
        for window in filters:
            reader.ask(window, 5 * WINDOW)
    for qos in 0, 1:
        messages = windows(publish(qos * QOS_1, topic(n * 7919 % count, "heat"), n) for n in range(MESSAGES))
        with meter(f"a message matches one of N wildcards, QoS {qos} (message)", count) as work:
            for window in messages:
                writer.ask(window, 4 * WINDOW * qos)
                reader.acknowledge(WINDOW, len(window) // WINDOW) if qos else reader.ask(b"", len(window))
            work.units = MESSAGES


def queued(port: int, meter: Meter) -> None:
    count, away, writer = MESSAGES * meter.scale, Session(port, "away"), Session(port, "queuer")
    away.ask(subscribe("mail/#", 1), 5)
    away.socket.close()
    messages = windows(publish(QOS_1, "mail/box", n) for n in range(count))
    with meter("N messages wait for a session and reach it, QoS 1 (message)", count):
        for window in messages:
            writer.ask(window, 4 * WINDOW)
        Session(port, "away").acknowledge(count, len(messages[0]) // WINDOW)


def shared(port: int, meter: Meter) -> None:
    count, writer = MEMBERS * meter.scale, Session(port, "sharer")
    for n in range(count):
        with Session(port, f"member-{n}").socket as member:
            member.sendall(subscribe("$share/workers/jobs", 1))
            member.recv(5, socket.MSG_WAITALL)
    with meter("a message waits for a share whose N members are away (message)", count) as work:
        began = time.monotonic()
        for n in range(0, count, 100):
            writer.ask(b"".join(publish(QOS_1, "jobs", n + i) for i in range(100)), 400)
        work.elapsed_us = (time.monotonic() - began) * 1e6
        time.sleep(1)  # lockstep then looks for a member that has returned


def loads(bench: Bench, start: Callable[[], AbstractContextManager[mqtt.Broker]], meter: Meter) -> None:
    with start() as broker:
        meter.pids = broker.pids
        for load in retained, wildcards, queued, shared:
            load(broker.port, meter)
        many, program = 10 * meter.scale, bench.compiled("mqtt_load")
        for name, publishers, subscribers in ("N publishers to one", many, 1), ("10 publishers to N", 10, many):
            words = broker.port, 2, publishers, 20, subscribers, bench.options.seconds / TURNS
            with meter(f"QoS 2 from {name} (delivery)", many) as work:
                work.units = bench.figures([program, *map(str, words)])["arrived"]


def measure(bench: Bench, kind: Kind, mosquitto: str, free_base: Callable[[int], int]) -> None:
    with tempfile.TemporaryDirectory() as folder:
        starts = {"lockstep": lambda: mqtt.lockstep(bench, kind, free_base(mqtt.PORTS), 1, polls=False),
                  "Mosquitto": lambda: mqtt.mosquitto(mosquitto, folder, free_base(1))}
        compare(bench, "Retained messages, wildcards and QoS 2",
                "One node syncs every subscription, and every message that is retained or has QoS 1 or 2. The peer is "
                "Mosquitto, which promises less: it writes nothing to disk.",
                {name: functools.partial(loads, bench, start) for name, start in starts.items()})
