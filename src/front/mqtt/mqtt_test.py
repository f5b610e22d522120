#!/usr/bin/python3
# test: quick
"""The MQTT front of three real nodes, packet by packet: its limits, its users, and sessions that change nodes."""

import contextlib
import json
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "tests"))
from support.cluster import Cluster  # noqa: E402
from support.dns import lockstep  # noqa: E402
from support.mqtt import (CONNACK, DISCONNECT, PINGREQ, PINGRESP, PUBACK, PUBCOMP, PUBLISH, PUBREC,  # noqa: E402
                          PUBREL, Bare, MqttCluster, framed, number, packed)
from support.ports import free_ports  # noqa: E402
from support.program import PROGRAM  # noqa: E402
from support.resp import Client, ask  # noqa: E402
from support.waiting import until  # noqa: E402

QUEUE_MAX = 5


def setUpModule():
    global cluster, admin, tls, tls_port, http_port
    folder = unittest.enterModuleContext(tempfile.TemporaryDirectory())
    for words in (["--hosts", "127.0.0.1"], ["meter"]):
        subprocess.run([PROGRAM, "certificates", *words], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    tls = f"{folder}/tls"
    cluster = MqttCluster(folder, "raft")
    tls_port, http_port = free_ports(1), free_ports(1)
    cluster.nodes[0].more += ["--mqtt-tls-port", str(tls_port), "--tls-ca-cert-file", f"{tls}/ca.crt",
                              "--tls-cert-file", f"{tls}/node-1.crt", "--tls-key-file", f"{tls}/node-1.key",
                              "--http-port", str(http_port)]
    cluster.nodes[2].more += ["--mqtt-queue-max", str(QUEUE_MAX), "--mqtt-keep-alive-max", "60"]
    unittest.enterModuleContext(cluster)
    admin = Client(cluster.ports[0])
    unittest.addModuleCleanup(admin.close)


def figures():
    def read():  # `lockstep status` gives each node only a second
        rows = json.loads(lockstep("status", "-p", str(cluster.ports[0]), "-o", "json"))
        return next(row for row in rows if row["node"] == 1)["fronts"][0]
    return until("a status", read, despite=(AssertionError, KeyError))


def stays(client):
    with contextlib.suppress(AssertionError, OSError):
        client.expect(PINGRESP)
        client.silent()
        return True
    return False


def restart_first_node(*options):
    node = cluster.nodes[0]
    node.end()
    node.more += options
    node.start()
    cluster.wait_serving()


class Test(unittest.TestCase):
    def bare(self, node=0, version=5):
        client = Bare(cluster.mqtt_ports[node], version)
        self.addCleanup(client.close)
        return client

    def client(self, *arguments, node=0, version=5, **options):
        client = self.bare(node, version)
        client.welcome = client.connect(*arguments, **options)
        self.assertEqual(client.welcome.reason, 0, client.welcome)
        return client

    def put(self, client, topic, payload=b"", **options):
        client.publish(topic, payload, 1, **options)
        return client.expect(PUBACK).reason

    def ends(self, client, reason, why=""):
        packet = client.expect(DISCONNECT)
        self.assertEqual(packet.reason, reason, packet)
        self.assertIn(why, packet.properties["why"])


class Packets(Test):
    def test_each_quality_of_service_crosses_nodes_and_versions(self):
        new, old = self.client(node=1), self.client(node=2, version=4)
        self.assertEqual(new.subscribe("cross/+", "/" * 200, subscription=300), [2, 0x8f])
        self.assertEqual(old.subscribe("cross/#", "/" * 200, options=1), [1, 0x80])
        sender = self.client()
        for qos in range(3):
            sender.publish("cross/t", b"%d" % qos, qos, id=7 + qos, user_property=("a", "b"), expiry=500)
        self.assertEqual((sender.expect(PUBACK).id, sender.expect(PUBREC).id), (8, 9))
        for qos in range(3):
            packet = new.expect(PUBLISH)
            self.assertTrue(400 < packet.properties.pop("expiry") <= 500)
            self.assertEqual((packet.flags, packet.rest, packet.properties),
                             (2 * qos, b"%d" % qos, {"user_property": ("a", "b"), "subscription": 300}))
            packet = old.expect(PUBLISH)
            self.assertEqual((packet.flags, packet.topic, packet.rest), (2 * min(qos, 1), "cross/t", b"%d" % qos))

    def test_packets_may_follow_the_connect_at_once_and_come_byte_by_byte(self):
        client = self.bare()
        stream = client.greeting() + framed(PINGREQ) + client.message("nobody", b"x" * 200, 1)
        client.socket.sendall(stream)
        other = self.bare()
        for byte in stream:
            other.socket.sendall(bytes([byte]))
        for each in (client, other):
            self.assertEqual([each.read().kind for _ in range(3)], [CONNACK, PINGRESP, PUBACK])

    def test_refused_connects(self):
        self.assertEqual(self.bare(version=3).connect("c").reason, 1)
        self.assertEqual(self.bare(version=4).connect("", clean=False).reason, 2)
        self.assertEqual(self.bare().connect(auth_method="SCRAM").reason, 0x8c)
        self.assertEqual(self.bare().connect(receive_max=0).reason, 0x82)
        for first in (b"GET / HTTP/1.1\r\n", b"\x10" + number(1 << 20)):
            client = self.bare()
            client.socket.sendall(first)
            self.assertIsNone(client.read())

    def test_wrong_packets_end_the_connection_with_their_reason(self):
        some = self.client()
        most = some.welcome.properties["packet_max"]
        flood = b"".join(some.message("t", qos=2, id=1 + i) for i in range(1025))
        for wrong, reason, why in [
                (b"\x30\xff\xff\xff\xff", 0x81, "length"), (some.greeting(), 0x82, "CONNECT"),
                (some.message("a/+"), 0x90, "wildcards"), (some.message("t", alias=65), 0x94, "64"),
                (some.message("", alias=3), 0x82, "alias"), (b"\x30" + number(most), 0x95, str(most)),
                (framed(DISCONNECT, b"\0" + packed({"session_expiry": 5})), 0x82, "expiry"), (flood, 0x93, "1024")]:
            client = self.client()
            client.socket.sendall(wrong)
            while (packet := client.read()).kind == PUBREC:
                continue
            self.assertEqual((packet.kind, packet.reason), (DISCONNECT, reason))
            self.assertIn(why, packet.properties["why"])
        self.assertIsNone(client.read())

    def test_the_largest_packet_is_delivered(self):
        reader, sender = self.client(node=1), self.client()
        reader.subscribe("large")
        payload = bytes(sender.welcome.properties["packet_max"] - 15)
        self.assertEqual(len(sender.message("large", payload, 1)), sender.welcome.properties["packet_max"])
        self.assertEqual(self.put(sender, "large", payload), 0)
        self.assertTrue(reader.expect(PUBLISH).rest == payload)

    def test_aliases_in_both_directions(self):
        reader, sender = self.client(aliases=1), self.client()
        reader.subscribe("alias/+", options=0)
        for topic in ("alias/a", "", "alias/b", ""):
            sender.publish(topic, alias=64)
        seen = [reader.expect(PUBLISH) for _ in range(4)]
        self.assertEqual([(packet.topic, packet.properties.get("alias")) for packet in seen],
                         [("alias/a", 1), ("", 1), ("alias/b", None), ("alias/b", None)])

    def test_the_limits_of_a_client_are_kept(self):
        reader, sender = self.client(receive_max=1, packet_max=100), self.client()
        reader.subscribe("small")
        for payload in (bytes(100), b"1", b"2"):
            self.put(sender, "small", payload)
        first = reader.expect(PUBLISH)
        reader.silent()
        reader.acknowledge(PUBACK, first.id)
        self.assertEqual((first.rest, reader.expect(PUBLISH).rest), (b"1", b"2"))
        self.assertGreater(figures()["dropped_refused"], 0)

    def test_a_subscriber_that_does_not_read_holds_up_nobody(self):
        reader, sender = self.client(), self.client()
        reader.subscribe("flood", options=0)
        for _ in range(24):
            sender.publish("flood", bytes(1 << 20))
            sender.silent()
        now = figures()
        self.assertTrue(now["skipped"] > 0 and now["memory_bytes"] < 32 << 20, now)
        for _ in range(24 - int(now["skipped"])):
            reader.expect(PUBLISH)
        reader.silent()

    def test_a_shared_message_arrives_whole_in_each_version_and_quality(self):
        readers = [self.client(node=node, version=4 + node % 2) for node in range(3)] + [self.client(aliases=1)]
        sender, topic, payload = self.client(), "shared/" + "t" * 200, bytes(range(256)) * 1500
        for qos, reader in enumerate(readers):
            reader.subscribe("shared/+", options=qos % 3, subscription=7)
        for id in (1, 2):
            sender.publish(topic, payload, 2, id=id, user_property=("a", "b" * 300))
        for qos, reader in enumerate(readers):
            for packet in (reader.expect(PUBLISH), reader.expect(PUBLISH)):
                self.assertTrue(packet.rest == payload and packet.flags == qos % 3 * 2)
                self.assertTrue(packet.topic == topic or (packet.topic, packet.properties["alias"]) == ("", 1))
                if reader.version == 5:
                    self.assertEqual((packet.properties["user_property"], packet.properties["subscription"]),
                                     (("a", "b" * 300), 7))

    def test_many_retained_messages_all_come_before_a_later_message(self):
        sender, topics = self.client(), [f"many/{i:03}" for i in range(60)]
        for topic in topics:
            self.put(sender, topic, bytes(50000), retain=True)
        for qos in (0, 1):
            reader = self.client(node=2)  # its queue holds only QUEUE_MAX
            reader.subscribe("many/#", options=qos)
            reader.publish("many/later")
            for topic in [*topics, "many/later"]:
                packet = reader.expect(PUBLISH)
                self.assertEqual(packet.topic, topic)
                if packet.id:
                    reader.acknowledge(PUBACK, packet.id)
            reader.close()


class Sessions(Test):
    def test_qos_2_is_exactly_once_when_both_ends_change_nodes(self):
        def both(node):
            return [self.client(name, clean=False, node=node, session_expiry=60) for name in ("from", "to")]
        sender, reader = both(0)
        reader.subscribe("once")
        sender.publish("once", b"x", 2, id=5)
        sender.expect(PUBREC)
        first = reader.expect(PUBLISH)
        former = sender
        sender, reader = both(1)
        self.ends(former, 0x8e, "taken over")
        self.assertEqual((sender.welcome.flags, reader.welcome.flags), (1, 1))
        sender.publish("once", b"x", 2, id=5, dup=True)
        sender.expect(PUBREC)
        self.assertEqual(reader.expect(PUBLISH), first._replace(flags=first.flags | 8))
        reader.acknowledge(PUBREC, first.id)
        reader.expect(PUBREL)
        sender, reader = both(2)
        sender.acknowledge(PUBREL, 5)
        self.assertEqual((sender.expect(PUBCOMP).reason, reader.expect(PUBREL).id), (0, first.id))
        reader.acknowledge(PUBCOMP, first.id)
        reader.silent()

    def test_wills_and_keep_alive(self):
        reader = self.client(node=1)
        reader.subscribe("will/+", options=0)
        polite = self.client(will="will/polite")
        polite.socket.sendall(framed(DISCONNECT))
        self.assertIsNone(polite.read())
        self.client(will="will/broken", version=4).close()
        self.assertEqual(reader.expect(PUBLISH).topic, "will/broken")
        self.ends(self.client(will="will/silent", keep_alive=1), 0x8d, "keep-alive")
        self.assertEqual(reader.expect(PUBLISH).topic, "will/silent")
        reader.silent()
        self.assertNotIn("keep_alive", reader.welcome.properties)
        self.assertEqual(self.client(node=2, keep_alive=120).welcome.properties["keep_alive"], 60)

    def test_a_connect_that_its_client_has_given_up_does_no_harm(self):
        stopped = next(node for node in cluster.nodes[1:] if node is not cluster.mqtt_leader())
        reader = self.client()
        reader.subscribe("late/#", options=0)
        stopped.stop()
        self.addCleanup(stopped.resume)
        late = self.bare(stopped.number - 1)
        late.socket.sendall(late.greeting("mover", will="late/will") + late.message("late/once", qos=2)
                            + late.message("late/hasty"))
        late.close()
        mover = self.client("mover")
        mover.publish("late/once", qos=2, dup=True)
        mover.expect(PUBREC)
        mover.acknowledge(PUBREL, 1)
        mover.expect(PUBCOMP)
        stopped.resume()
        self.assertEqual([reader.expect(PUBLISH).topic for _ in range(2)], ["late/once", "late/hasty"])
        for client in (mover, reader):
            client.silent()

    def test_of_connects_that_race_each_is_accepted_and_one_stays(self):
        """The nodes cannot know of each other's, so all but one log in again, with the packets behind the CONNECT."""
        clients = [self.bare(node % 3) for node in range(3)]
        for client in clients:
            client.socket.sendall(client.greeting("racer", will="race") + framed(PINGREQ))
        for client in clients:
            welcome = client.read()  # nothing if this machine has been slow, since the client might have gone
            self.assertTrue(welcome is None or (welcome.kind, welcome.reason) == (CONNACK, 0), welcome)
        self.assertEqual(sum(stays(client) for client in clients), 1)

    def test_a_made_up_identifier_names_the_session(self):
        name = self.client(session_expiry=60).welcome.properties["assigned"]
        self.assertEqual(self.client(name, clean=False, node=1).welcome.flags, 1)

    def test_what_a_full_queue_drops_is_counted_and_told(self):
        reader, sender = self.client("away", node=2, session_expiry=60), self.client()
        reader.subscribe("full")
        reader.socket.sendall(framed(DISCONNECT))
        self.assertIsNone(reader.read())
        for i in range(QUEUE_MAX + 3):
            self.put(sender, "full", b"%d" % i)
        reader = self.client("away", clean=False)
        self.assertEqual(reader.welcome.properties["user_property"], ("dropped", "3"))
        self.assertEqual([int(reader.expect(PUBLISH).rest) for _ in range(QUEUE_MAX)], list(range(QUEUE_MAX)))
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://127.0.0.1:{http_port}/metrics") as metrics:
            self.assertIn(b'lockstep_front_dropped_total{reason="queue_full"} 3\n', metrics.read())


class Users(Test):
    def user(self, name, rules, **options):
        self.assertEqual(admin(f"ACL SETUSER {name} on >secret {rules}"), "OK")
        return self.client(login=(name, "secret"), **options)

    def test_logins(self):
        self.user("ann", "+@all", node=1)
        self.client(login=("unknown", "any"))
        self.assertEqual(self.bare().connect(login=("ann", "wrong")).reason, 0x86)
        admin("CONFIG SET requirepass word", "AUTH word")
        self.addCleanup(admin, ["CONFIG", "SET", "requirepass", ""])
        self.assertEqual([self.bare(version=4).connect(login=login).reason
                          for login in ((), ("unknown", "any"), ("default", "word"))], [5, 4, 0])

    def test_rights_on_topics(self):
        rules = "&home/? &door/* +publish +subscribe"
        bob, anybody = self.user("bob", rules), self.client()
        self.assertEqual(bob.subscribe("#", "home/+", "$share/g/door/#", "$share/door/x", options=1),
                         [0x87, 1, 1, 0x87])
        self.assertEqual([self.put(anybody, topic) for topic in ("home/secret", "home/a")], [0, 0])
        self.assertEqual(bob.expect(PUBLISH).topic, "home/a")
        anybody.subscribe("office")
        bob.publish("office")
        self.assertEqual(self.put(bob, "office"), 0x87)
        old = self.user("bob", rules, version=4)
        old.publish("office", qos=1)
        self.assertIsNone(old.read())
        anybody.silent()
        self.assertEqual(self.bare().connect(login=("bob", "secret"), will="office").reason, 0x87)
        self.assertIn("office", str(admin("ACL LOG 1")))
        admin("ACL DELUSER bob")
        self.ends(bob, 0x87, "deleted")

    def test_a_will_ends_with_the_right_to_it(self):
        reader = self.client()
        reader.subscribe("doors/+")
        for change in ("ACL SETUSER dan resetchannels", "ACL SETUSER dan off", "ACL DELUSER dan"):
            dan = self.user("dan", "&doors/* +publish", will="doors/open")
            admin(change)
            self.ends(dan, 0x87)
            reader.silent()

    def test_another_user_does_not_inherit_a_session(self):
        self.client("mine", session_expiry=60).subscribe("private")
        self.assertEqual(self.user("eve", "+@all", client="mine", clean=False).welcome.flags, 0)

    def test_a_session_is_kept_for_its_user_until_that_is_deleted(self):
        owner = self.user("fay", "&* +@all", client="hers", session_expiry=60)
        owner.subscribe("hers")
        admin("ACL SETUSER gus on >secret &* +@all")
        self.assertEqual(self.bare().connect("hers", login=("gus", "secret")).reason, 0x85)
        owner.socket.sendall(framed(DISCONNECT))
        self.assertIsNone(owner.read())
        self.put(self.client(), "hers", b"kept")
        self.assertEqual(self.bare(version=4).connect("hers", clean=False).reason, 2)
        owner = self.client("hers", clean=False, login=("fay", "secret"), session_expiry=60)
        self.assertEqual(owner.expect(PUBLISH).rest, b"kept")
        admin("ACL DELUSER fay")
        self.assertEqual(self.client("hers", clean=False, login=("gus", "secret")).welcome.flags, 0)

    def test_client_kill_closes_those_of_a_user_or_an_address(self):
        stolen, other = self.user("hal", "&* +@all"), self.client()
        self.assertEqual(admin("CLIENT KILL MAXAGE 0 NOT-USER default", "CLIENT KILL USER hal TYPE pubsub"), [0, 0])
        self.assertEqual(admin("CLIENT KILL USER hal"), 1)
        self.ends(stolen, 0x98, "CLIENT KILL")
        other.silent()
        self.assertEqual(admin("CLIENT KILL %s:%d" % other.socket.getsockname()), "OK")
        self.ends(other, 0x98)
        idle = self.user("hal", "", node=1)
        admin("ACL SETUSER hal off")
        self.ends(idle, 0x87, "switched off")

    def test_nobody_publishes_to_sys(self):
        reader, new, old = self.client(), self.client(), self.client(version=4, will="$SYS/will")
        reader.subscribe("$SYS/+", "$SYS", "$SYSTEM")
        retained = figures()["retained"]
        self.assertEqual([self.put(new, "$SYS/a", b"x", retain=True, alias=1), self.put(new, "", alias=1),
                          self.put(new, "$SYS")], [0x87] * 3)
        self.put(old, "$SYS/a", b"x", retain=True)
        old.close()
        self.put(new, "$SYSTEM")
        self.assertEqual(reader.expect(PUBLISH).topic, "$SYSTEM")
        self.assertEqual(figures()["retained"], retained)
        self.assertIn("$SYS/will", str(admin("ACL LOG")))

    def test_limits_of_a_user(self):
        cat = self.user("cat", "&* +@all maxconnections=1 maxrate=50 maxrequest=2000")
        self.assertEqual(self.bare().connect(login=("cat", "secret")).reason, 0x97)
        self.assertEqual(cat.welcome.properties["packet_max"], 2000)
        cat.socket.sendall(b"".join(cat.message("rate", qos=1, id=i) for i in range(1, 71)))
        self.assertEqual([cat.expect(PUBACK).id for _ in range(70)], list(range(1, 71)))

    def test_a_certificate_names_the_user(self):
        admin("ACL SETUSER meter on &meter/* +publish")
        context = ssl.create_default_context(cafile=f"{tls}/ca.crt")
        context.load_cert_chain(f"{tls}/meter.crt", f"{tls}/meter.key")
        client = Bare(tls_port, tls=context)
        self.addCleanup(client.close)
        self.assertEqual(client.connect().reason, 0)
        self.assertEqual([self.put(client, topic) >= 0x80 for topic in ("meter/1", "other")], [False, True])


class WithLittleMemory(Test):
    def test_subscribers_that_do_not_read_give_way(self):
        restart_first_node("--memory-limit", "256mb")
        sender, readers = self.client(), [self.client() for _ in range(12)]
        for i, reader in enumerate(readers):
            reader.subscribe(f"hoard/{i}", options=0)
        for i in range(120 * 12):
            sender.publish(f"hoard/{i % 12}", bytes(60000))
        sender.silent()
        until("they are closed", lambda: (now := figures())["connections"] < 13 and now["memory_bytes"] <= 16 << 20)
        self.assertLess(self.put(sender, "nobody", bytes(1 << 20)), 0x80)


class WithoutCopy(unittest.TestCase):
    def test_a_client_that_is_slow_to_send_its_connect_finds_its_session(self):
        """With shards, a node that is no member of the group forwards to it."""
        other = self.enterContext(Cluster(self.enterContext(tempfile.TemporaryDirectory()), "raft"))
        for command, reply in (("GROUP.CREATE mqtt PROTOCOL raft SERVICE broker MEMBERS 1", "OK"),
                               ("GROUP.SPLIT default 0", "shard-2")):
            until(command, lambda: ask(other.ports[0], *command.split()) == reply)
        node, port = other.nodes[2], free_ports(1)
        node.kill()
        node.more += ["--mqtt-port", str(port)]
        node.start()

        def welcome(delay_s):
            with contextlib.closing(Bare(port)) as client:
                time.sleep(delay_s)
                client.socket.sendall(client.greeting("slow", clean=False, session_expiry=3600))
                packet = client.read()
                return packet is not None and packet.reason == 0 and packet

        until("it has a session", lambda: welcome(0), despite=OSError)
        self.assertEqual(until("it is welcomed again", lambda: welcome(2.2)).flags, 1)


class WithoutQuorum(Test):
    def test_nothing_is_acknowledged_and_clients_are_sent_away(self):
        restart_first_node("--request-timeout", "2s")
        sender, idle = self.client(), self.client()
        for node in cluster.nodes[1:]:
            node.kill()
        sender.publish("alone", qos=1)
        for client in (sender, idle):
            self.ends(client, 0x89)
        self.assertEqual(self.bare().connect().reason, 0x88)
        cluster.nodes[1].start()
        until("the node serves again", lambda: self.bare().connect().reason == 0)


if __name__ == "__main__":
    unittest.main()
