#!/usr/bin/python3
# test: long
# test: extra online unsanitized --also npm
"""Numbered messages between clients that nobody here wrote, while nodes are killed: first the leader, then a follower,
then all at once. With QoS 2 every subscriber must get every number once and in order, and with QoS 1 at least once.

The clients of Paho and npm move on to the next node when they lose one. Mosquitto's know one address, and wait until it
is back."""

import argparse
import contextlib
import itertools
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "tests"))
from support import npm  # noqa: E402
from support.mqtt import PUBACK, PUBLISH, Bare, MqttCluster  # noqa: E402
from support.waiting import until  # noqa: E402

try:
    from paho.mqtt import client as paho
    from paho.mqtt.packettypes import PacketTypes
    from paho.mqtt.properties import Properties
except ImportError:
    paho = None

HOST = "127.0.0.1"
BATCH = 100  # messages of each publisher around each failure


class Paho:
    """A client with a lasting session. Each attempt to connect goes to the next port."""

    def __init__(self, stack, ports, first, name, version):
        self.name, self.sent, self.acknowledged, self.lines, self.sessions = name, 0, 0, [], []
        self.trap, self.connected = None, False
        self.client = client = paho.Client(name, None if version == 5 else False, protocol=version)
        client.on_connect = self.on_connect
        client.on_message = lambda _, __, message: self.lines.append(f"{message.topic} {message.payload.decode()}")
        client.on_publish, client.on_disconnect = self.on_publish, self.on_disconnect
        client.reconnect_delay_set(0.05, 0.1)
        reconnect, attempts = client.reconnect, itertools.count(first)

        def next_port():
            client._port = ports[next(attempts) % len(ports)]
            # After an attempt that failed, Paho 1.6 forgets the PUBRECs that it has had, and publishes those anew.
            for message in client._out_messages.values():
                if message.state == paho.mqtt_ms_resend_pubrel:
                    message.state = paho.mqtt_ms_wait_for_pubcomp
            return reconnect()
        client.reconnect = next_port
        lasting = Properties(PacketTypes.CONNECT)
        lasting.SessionExpiryInterval = 600
        client.connect_async(HOST, **({"clean_start": False, "properties": lasting} if version == 5 else {}))
        client.loop_start()
        stack.callback(client.disconnect)
        until(f"{name} is connected", lambda: self.connected)

    def on_connect(self, _client, _data, flags, code, *_):
        self.connected = code == 0
        self.sessions += [flags["session present"]] if self.connected else []

    def on_disconnect(self, *_):
        self.connected = False

    def on_publish(self, *_):
        self.acknowledged += 1
        if self.trap is not None and self.acknowledged == self.trap[0]:
            self.trap[1]()

    def send(self, qos):
        """All at once, since Paho lets a message overtake older ones while it reconnects."""
        with self.client._out_message_mutex:
            for _ in range(BATCH):
                self.client.publish(f"n/{qos}/{self.name}", str(self.sent), qos)
                self.sent += 1


def lingering(stack, port):
    """Returns the port of a relay that passes all bytes on, but at which no write of a client fails.

    libmosquitto 2.0 holds a message with QoS 2 until its PUBREL. If it then cannot write the PUBCOMP, it throws the
    message away (lib/handle_pubrel.c), and no broker may send it again. A killed process resets its sockets. The relay
    only ends its own half, so the client learns of the death when it reads.

    Mosquitto's programs also end when a node that has no quorum yet refuses them. So the relay just closes then."""
    def is_welcome(node):
        connack = node.recv(4, socket.MSG_PEEK | socket.MSG_WAITALL)
        return len(connack) == 4 and connack[1] < 128 and connack[3] == 0  # only refusals are longer

    def carry(source, target, begins=bool):
        with contextlib.suppress(OSError):
            passes = begins(source)
            while passes and (data := source.recv(1 << 16)):
                with contextlib.suppress(OSError):
                    target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_WR)

    def serve():
        while listener.fileno() >= 0:
            with contextlib.suppress(OSError), listener.accept()[0] as client, socket.socket() as node:
                if node.connect_ex((HOST, port)) == 0:
                    down = threading.Thread(target=carry, args=(node, client, is_welcome), daemon=True)
                    down.start()
                    carry(client, node)
                    down.join()
    listener = stack.enter_context(socket.create_server((HOST, 0)))
    threading.Thread(target=serve, daemon=True).start()
    return listener.getsockname()[1]


def mosquitto(stack, program, port, name, *words, **options):
    process = subprocess.Popen([program, "-h", HOST, "-p", str(port), "-c", "-i", name, "-q", "2", *words], text=True,
                               **options)
    stack.callback(process.wait)
    stack.callback(process.kill)
    return process


def npm_client(stack, name, version, ports):
    process = subprocess.Popen(["node", npm.WORK / "mqtt_client.mjs", name, str(version), *map(str, ports)], text=True,
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    stack.callback(process.wait)
    stack.callback(process.kill)
    return process


def numbers_of(lines):
    found = {}
    for topic, text in map(str.split, list(lines)):
        found.setdefault(topic, []).append(int(text))
    return found


def check(name, lines, topics, count):
    def has_all():
        found = numbers_of(lines)
        return all(found.get(topic, [None])[-1] == count - 1 for topic in topics) and found
    found = until(f"{name} has all {count} messages of each publisher", has_all)
    for topic in topics:
        numbers = found[topic] if topic.startswith("n/2/") else list(dict.fromkeys(found[topic]))
        jumps = [(a, b) for a, b in zip([-1, *numbers], numbers) if b != a + 1]
        assert not jumps, f"at {name}, the numbers of {topic} jump: {jumps}"


def queued(node):
    return [front.get("queued") for front in node.status().get("fronts", [])]


def kill(nodes):
    for node in nodes:
        node.process.kill()


def run(stack, cluster, rounds, with_npm):
    ports = cluster.mqtt_ports
    keeper = Bare(ports[0])
    keeper.connect()
    keeper.publish("n/ready", b"0", 1, retain=True)
    keeper.expect(PUBACK)
    readers = [Paho(stack, ports, i, f"reader-{i}", 4 + i % 2) for i in range(3)]
    heard = {reader.name: reader.lines for reader in readers}
    for reader in readers:
        reader.client.subscribe("n/#", 2)
    typists = {f"npm-{version}": npm_client(stack, f"npm-{version}", version, ports[version - 4:] + ports[:version - 4])
               for version in (4, 5) if with_npm}
    printers = dict(typists)
    # libmosquitto 2.0 counts a message that is sent again twice against its own Receive Maximum, and then gives up.
    for i, (version, *more) in enumerate([["311"], ["5", "-D", "connect", "receive-maximum", "4000"]]):
        printers[f"mosquitto_sub {version}"] = mosquitto(
            stack, "mosquitto_sub", lingering(stack, ports[i]), f"sub-{version}", "-V", version, "-v", "-t", "n/#",
            *more, stdout=subprocess.PIPE)
    for name, process in printers.items():
        lines = heard[name] = []
        threading.Thread(target=lines.extend, args=(process.stdout,), daemon=True).start()
    until("all have subscribed", lambda: all(heard.values()))
    senders = [(Paho(stack, ports, i, f"paho-{i}", 4 + i % 2), 2 if i < 3 else 1) for i in range(4)]
    topics = [f"n/{qos}/{sender.name}" for sender, qos in senders] + [f"n/2/{name}" for name in (*typists, "mosquitto")]
    typists["mosquitto"] = mosquitto(stack, "mosquitto_pub", lingering(stack, ports[2]), "typist", "-l", "-t",
                                     topics[-1], stdin=subprocess.PIPE)

    for turn in range(3 * rounds):
        leader = cluster.mqtt_leader()
        victims = [[leader], [cluster.nodes[leader.number % 3]], cluster.nodes][turn % 3]
        dying = Bare(ports[victims[0].number - 1])
        assert dying.connect(will=f"will/{turn}").reason == 0
        mourner = Bare(ports[0])
        mourner.connect("mourner", clean=False, session_expiry=600)
        mourner.subscribe("will/+", options=1)
        # The nodes die when a third of a batch is acknowledged, so more of it is in flight.
        senders[0][0].trap = turn * BATCH + BATCH // 3, lambda: kill(victims)
        for typist in typists.values():
            typist.stdin.write("".join(f"{turn * BATCH + i}\n" for i in range(BATCH)))
            typist.stdin.flush()
        for sender, qos in reversed(senders):
            sender.send(qos)
        until("the nodes are dead", lambda: all(node.died() for node in victims))
        if len(victims) == 1:
            for reader in readers:
                check(f"{reader.name}, with a node down,", reader.lines, topics[:-1], (turn + 1) * BATCH)
        for node in victims:
            node.start()
        cluster.wait_serving()
        for name, lines in heard.items():
            check(name, lines, topics, (turn + 1) * BATCH)
        until("all is acknowledged", lambda: all(sender.connected and sender.acknowledged == sender.sent
                                                 for sender, _ in senders))
        mourner = Bare(ports[1])
        assert mourner.connect("mourner", clean=False, session_expiry=600).flags == 1
        will = mourner.expect(PUBLISH)
        assert will.topic == f"will/{turn}", will
        mourner.acknowledge(PUBACK, will.id)
        mourner.silent()
        # libmosquitto keeps a message that was sent again twice, so a PUBREL after the next death would double it.
        until("the broker has all acknowledgements", lambda: queued(cluster.nodes[1]) == [0])
        print(f"nothing is lost or doubled after the death of {[node.number for node in victims]}")

    for client in readers + [sender for sender, _ in senders]:
        assert len(client.sessions) > 1 and all(client.sessions[1:]), f"{client.name} found sessions: {client.sessions}"
    mourner.subscribe("n/ready")
    assert mourner.expect(PUBLISH).flags & 1, "the retained message is still there"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--protocol", default="raft", choices=["raft", "paxos"])
    parser.add_argument("--rounds", type=int, default=1, help="of three failures each")
    parser.add_argument("--also", choices=["npm"], help="clients that must be installed from a registry")
    options = parser.parse_args()
    if paho is None or not shutil.which("mosquitto_sub"):
        print("skipped: this needs python3-paho-mqtt and mosquitto-clients")
        return 77
    if options.also:
        try:
            npm.install_packages()
        except unittest.SkipTest as why:
            print(f"skipped: {why}")
            return 77
        npm.copy_sources()
    with tempfile.TemporaryDirectory() as folder, MqttCluster(folder, options.protocol) as cluster:
        with contextlib.ExitStack() as stack:
            run(stack, cluster, options.rounds, bool(options.also))
    return 0


if __name__ == "__main__":
    sys.exit(main())
