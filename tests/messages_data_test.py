#!/usr/bin/python3
# test: long
"""The data of the MQTT broker, of queues and of routes on one node: stored data opens whole, and so does its backup.

usage: messages_data_test.py [--make ARCHIVE]

tests/stored/messages-1.tar.xz was written by --make, and ended by kill -9. It has sessions with messages in flight, a
will, retained messages, queues and a route in its checkpoints, and more in the log behind them. A later format gets an
archive of its own, and this one stays.
"""
import contextlib
import os
import subprocess
import sys
import tarfile
import tempfile

from gateway_cluster import Process
from support.mqtt import PUBACK, PUBCOMP, PUBLISH, PUBREC, PUBREL, Bare, is_serving
from support.ports import free_ports
from support.program import PROGRAM, SOURCE
from support.resp import Client
from support.waiting import until

NEVER = 2**32 - 1
QUEUED = [("t/a", b"second"), ("t/a", b"third"), ("t/routed", b"before"), ("t/a", b"fourth")]


@contextlib.contextmanager
def served(data):
    """Gives the ports of Redis' clients and of MQTT. A node that stalls for an election timeout loses the latter."""
    port = free_ports(2)
    node = Process(data + ".log", "server", "--data", data, "--listen", f"127.0.0.1:{port}", "--mqtt-port",
                   str(port + 1), "--log-size", "16mb", "--request-timeout", "30s",
                   "--election-timeout", "10s").start()
    try:
        until("the MQTT port serves", lambda: is_serving(port + 1), despite=OSError)
        yield port, port + 1
    finally:
        node.kill()


def connected(port, name, present, **options):
    client = Bare(port)
    welcome = client.connect(name, clean=False, session_expiry=NEVER, **options)
    assert (welcome.reason, welcome.flags) == (0, present), (name, welcome)
    return client


def heard(client, count):
    def message():
        packet = client.read()
        if (packet.kind, packet.reason) == (PUBREL, 0x92):  # after a restore, this frees the identifier first
            return client.expect(PUBLISH)
        assert packet.kind == PUBLISH, packet
        return packet
    return [(packet.topic, packet.rest) for packet in (message() for _ in range(count))]


def make(folder, archive):
    def publish(payload, id):
        writer.publish("t/a", payload, 2, id)
        writer.expect(PUBREC)
    with served(f"{folder}/node") as (port, mqtt):
        redis, reader = Client(port), connected(mqtt, "reader", False)
        writer = connected(mqtt, "writer", False, will="t/will")
        reader.subscribe("t/#", "$share/g/jobs")
        publish(b"first", 1)
        reader.acknowledge(PUBREC, reader.expect(PUBLISH).id)
        reader.expect(PUBREL)
        publish(b"second", 2)
        publish(b"third", 3)
        writer.publish("kept", b"zero\0inside", 1, 9, retain=True, user_property=("a", "b"))
        writer.expect(PUBACK)
        redis("ROUTE.SET out FROM QUEUE orders TO MQTT t/routed", "QUEUE.PUT orders before")
        assert heard(reader, 3) == QUEUED[:3]
        redis("QUEUE.PUT jobs dead ATTEMPTS 1", "QUEUE.PUT jobs low SERIAL 7")
        assert redis(f"QUEUE.NACK jobs {redis('QUEUE.POLL jobs')[0]} CAUSE broken", "SAVE") == ["OK", "OK"]
        publish(b"fourth", 4)
        assert redis("QUEUE.PUT jobs high PRIORITY 9 HOPS 2", "QUEUE.POLL jobs LEASE 1")[1][1] == "high"
    subprocess.run(["cp", "-a", "--sparse=always", f"{folder}/node", f"{folder}/sparse"], check=True)
    subprocess.run(["tar", "--sparse", "--owner=0", "--group=0", "--transform=s/^sparse/node/", "-C", folder, "-cJf",
                    archive, "sparse"], check=True)


def has_the_rest(port, mqtt, reader):
    redis, fresh = Client(port), connected(mqtt, "fresh", False)
    fresh.subscribe("kept")
    kept = fresh.expect(PUBLISH)
    assert (kept.rest, kept.properties) == (b"zero\0inside", {"user_property": ("a", "b")}), kept
    assert [message[1:] for message in redis("QUEUE.POLL jobs", "QUEUE.POLL jobs", "QUEUE.POLL jobs DEAD")] == [
        ["high", 3, 2, "its lease ended", 2], ["low", 2, 1, None, 0], ["dead", 1, 2, "broken", 0]]
    assert redis("QUEUE.PUT jobs again SERIAL 7", "QUEUE.PUT orders after") == [0, 2]
    assert heard(reader, 1) == [("t/routed", b"after")]
    reader.silent()


def stored_data_opens(folder):
    """Leaves a backup, in which a client with a will is connected."""
    with tarfile.open(os.path.join(SOURCE, "tests", "stored", "messages-1.tar.xz")) as archive:
        archive.extractall(folder)
    with served(f"{folder}/node") as (port, mqtt):
        reader = connected(mqtt, "reader", True)
        assert reader.expect(PUBREL).id == 1
        assert heard(reader, 5) == [*QUEUED, ("t/will", b"gone")]
        writer = connected(mqtt, "writer", True, will="t/will")
        subprocess.run([PROGRAM, "backup", "save", f"{folder}/backup", "-p", str(port)], check=True)
        for id in 3, 4:  # a repetition, known from the checkpoint and from the log
            writer.publish("t/a", b"again", 2, id, dup=True)
            writer.expect(PUBREC)
            writer.acknowledge(PUBREL, id)
            assert writer.expect(PUBCOMP).reason == 0
        has_the_rest(port, mqtt, reader)


def restored_sessions_are_present_with_their_messages(folder):
    subprocess.run([PROGRAM, "restore", f"{folder}/backup", "--data", f"{folder}/new", "--nodes", "1"], check=True)
    with served(f"{folder}/new/node-1") as (port, mqtt):
        reader = connected(mqtt, "reader", True)
        assert reader.expect(PUBREL).id == 1
        assert heard(reader, 5) == [*QUEUED, ("t/will", b"gone")]
        writer = connected(mqtt, "writer", True)
        writer.publish("t/a", b"new", 2, 4)
        assert heard(reader, 1) == [("t/a", b"new")]
        has_the_rest(port, mqtt, reader)
        connected(mqtt, "reader", True)


def a_recovered_route_takes_a_message_that_is_sent_again(folder):
    """The inbox is far ahead of the broker and of the clock. It is no queue at first, so the first put fails."""
    with served(f"{folder}/former") as (port, mqtt):
        redis, writer = Client(port), connected(mqtt, "writer", False)
        assert redis("ROUTE.SET in FROM MQTT t TO STREAM s") == "OK"

        def is_routed():
            writer.publish("t", b"old", 1)
            return writer.expect(PUBACK).reason == 0
        until("the route has subscribed", is_routed)
        until("the message is moved", lambda: redis("XLEN s") == 1)
        assert redis(f"QUEUE.PUT route:in ahead SERIAL {2**61} DEAD") == 2
        redis("RENAME route:in route:aside", "SET route:in text")
    subprocess.run([PROGRAM, "recover", f"{folder}/former", "--former-nodes", "1", "--data", f"{folder}/recovered"],
                   check=True)
    with served(f"{folder}/recovered/node-1") as (port, mqtt):
        redis, writer = Client(port), connected(mqtt, "other", False)
        writer.publish("t", b"new", 1)
        assert writer.expect(PUBACK).reason == 0
        until("a put has failed", lambda: "WRONGTYPE" in redis("INFO errorstats"))
        assert redis("RENAME route:aside route:in") == "OK"
        until("the message is moved", lambda: redis("XLEN s") == 2)


def main():
    with tempfile.TemporaryDirectory() as folder:
        if sys.argv[1:2] == ["--make"]:
            make(folder, sys.argv[2])
        else:
            stored_data_opens(folder)
            restored_sessions_are_present_with_their_messages(folder)
            a_recovered_route_takes_a_message_that_is_sent_again(folder)


if __name__ == "__main__":
    main()
