#!/usr/bin/python3
# test: quick
"""The link between the MQTT front and the broker on three real nodes: steps that must wait, and steps without a log."""

import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "tests"))
from support.mqtt import PUBACK, PUBLISH, Bare, MqttCluster  # noqa: E402
from support.resp import Client  # noqa: E402
from support.waiting import until  # noqa: E402


def setUpModule():
    global cluster
    folder = unittest.enterModuleContext(tempfile.TemporaryDirectory())
    cluster = unittest.enterModuleContext(MqttCluster(folder, "raft"))


def log_index():
    return next(group["applied"] for group in cluster.nodes[0].status()["groups"] if group["name"] == "mqtt")


class Link(unittest.TestCase):
    def client(self, name, node=0, **options):
        client = Bare(cluster.mqtt_ports[node])
        self.addCleanup(client.close)
        self.assertEqual(client.connect(name, **options).reason, 0)
        return client

    def take(self, client):
        packet = client.expect(PUBLISH)
        client.acknowledge(PUBACK, packet.id)
        return packet.rest

    def test_small_messages_do_not_overtake_large_ones_that_wait_for_memory(self):
        """The group begins with a small grant, which each of the first large messages exceeds."""
        reader, writer = self.client("reader", node=1), self.client("writer")
        reader.subscribe("bulk", options=1)
        payloads = [b"%d " % number + b"x" * (3_000_000 if number % 5 == 0 else 0) for number in range(30)]
        writer.socket.sendall(b"".join(writer.message("bulk", payload, 1, 1 + number)
                                       for number, payload in enumerate(payloads)))
        self.assertEqual([(packet.id, packet.reason) for packet in (writer.expect(PUBACK) for _ in payloads)],
                         [(1 + number, 0) for number in range(len(payloads))])
        self.assertTrue(all(self.take(reader) == payload for payload in payloads))

    def test_qos_0_within_one_node_is_not_logged(self):
        near, writer = self.client("near"), self.client("quick")
        near.subscribe("light", options=0)
        before = log_index()
        for number in range(100):
            writer.publish("light", b"%d" % number)
            self.assertEqual(near.expect(PUBLISH).rest, b"%d" % number)
        self.assertLess(log_index() - before, 20)
        far = self.client("far", node=2)
        far.subscribe("light", options=0)
        writer.socket.sendall(b"".join(writer.message("light", b"%d" % number) for number in range(100)))
        for client in (near, far):
            self.assertEqual([int(client.expect(PUBLISH).rest) for _ in range(100)], list(range(100)))

    def test_a_member_of_a_share_without_the_right_takes_nothing_away(self):
        admin = Client(cluster.ports[0])
        self.addCleanup(admin.close)
        admin.call("ACL SETUSER narrow on >secret &jobs/? +subscribe")
        worker, narrow = self.client("worker", node=1), self.client("narrow", login=("narrow", "secret"))
        for member in (worker, narrow):
            self.assertEqual(member.subscribe("$share/g/jobs/#", options=1), [1])
        writer = self.client("boss")
        for number in range(10):
            writer.publish("jobs/long", b"%d" % number, 1)
            writer.expect(PUBACK)
        self.assertEqual(sorted(int(self.take(worker)) for _ in range(10)), list(range(10)))


class Creation(unittest.TestCase):
    def test_a_route_creates_the_group_again_with_the_chosen_protocol(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        own = self.enterContext(MqttCluster(folder, "raft", "--mqtt-protocol", "paxos"))
        admin = Client(own.ports[0])
        self.addCleanup(admin.close)
        admin("ROUTE.SET in FROM MQTT t TO STREAM s", "ROUTE.SET out FROM QUEUE q TO MQTT t")

        def protocol():
            admin("DEL s")
            until("the routes work", lambda: admin("QUEUE.PUT q m", "XLEN s")[1] > 0)
            return until("the group is there", lambda: [group["protocol"] for group in own.nodes[0].status()["groups"]
                                                        if group["name"] == "mqtt"])
        self.assertEqual(protocol(), ["paxos"])
        self.assertEqual(admin("GROUP.DROP mqtt FORCE"), "OK")
        self.assertEqual(protocol(), ["paxos"])


if __name__ == "__main__":
    unittest.main()
