#!/usr/bin/python3
# test: long
"""What an operator does with a fleet, and the ordinary events that must publish no will."""

import json
import signal
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "tests"))
from support.dns import lockstep  # noqa: E402
from support.mqtt import DISCONNECT, PUBACK, PUBLISH, SUBSCRIBE, Bare, MqttCluster, framed, string  # noqa: E402
from support.resp import Client  # noqa: E402
from support.waiting import until  # noqa: E402

EXPIRY_MAX_S = 2


def setUpModule():
    global cluster, admin
    cluster = MqttCluster(unittest.enterModuleContext(tempfile.TemporaryDirectory()), "raft")
    cluster.options = ()  # the usual timeouts, which a pause exceeds
    cluster.nodes[2].more += ["--mqtt-session-expiry-max", str(EXPIRY_MAX_S)]
    unittest.enterModuleContext(cluster)
    admin = Client(cluster.ports[0])
    unittest.addModuleCleanup(admin.close)


def mqtt(*words, status=0):
    return lockstep("mqtt", *words, "-p", str(cluster.ports[1]), status=status)


def listed(*words):
    return [json.loads(line)["client"] for line in mqtt("list", "-o", "json", *words).splitlines()]


class Test(unittest.TestCase):
    def client(self, *arguments, node=0, version=5, **options):
        client = Bare(cluster.mqtt_ports[node], version)
        self.addCleanup(client.close)
        client.welcome = client.connect(*arguments, **options)
        self.assertEqual(client.welcome.reason, 0, client.welcome)
        return client

    def watcher(self, topics, node=0):
        client = self.client(node=node)
        client.subscribe(topics, options=0)
        return client


class Sessions(Test):
    def test_they_are_listed_shown_disconnected_and_ended(self):
        watcher = self.watcher("wills/#")
        lamp = self.client("s-lamp", False, will="wills/lamp", session_expiry=3600, node=1)
        lamp.subscribe("lamps/#", "$share/g/jobs", options=1)
        shown = json.loads(mqtt("show", "s-lamp", "-o", "json"))
        self.assertEqual([shown[name] for name in ("node", "user", "will-topic", "filters")],
                         [2, "default", "wills/lamp", {"lamps/#": 1, "$share/g/jobs": 1}])
        self.assertEqual(listed("--match", "s-*", "--away", "30d"), [])
        mqtt("disconnect", "s-lamp")
        self.assertEqual((lamp.expect(DISCONNECT).reason, watcher.expect(PUBLISH).topic), (0x98, "wills/lamp"))
        watcher.publish("lamps/1", qos=1)
        watcher.expect(PUBACK)
        self.assertRegex(mqtt("list", "--match", "s-*"), r"s-lamp +default +- +\d+s +60m +2 +1\n")
        until("it has been away for a second", lambda: listed("--match", "s-*", "--away", "1s") == ["s-lamp"])
        self.assertIn("either name the clients", mqtt("end", status=2))
        mqtt("end", "--match", "s-*", "--away", "1s")
        self.assertIn("there is no session", mqtt("show", "s-lamp", status=1))
        self.assertFalse(self.client("s-lamp", False).welcome.flags)

    def test_more_than_a_page_of_them(self):
        names = [f"p-{number:04}" for number in range(1100)]
        for name in names:
            client = Bare(cluster.mqtt_ports[0], 4)
            client.connect(name, False)
            client.close()
        self.assertEqual(listed("--match", "p-*"), names)
        mqtt("end", "--match", "p-*")
        self.assertEqual(listed("--match", "p-*"), [])

    def test_a_forgotten_one_expires(self):
        self.assertEqual(self.client(node=2, session_expiry=3600).welcome.properties["session_expiry"], EXPIRY_MAX_S)
        old = self.client("forgotten", False, node=2, version=4)
        self.assertEqual(listed("--match", "forgotten"), ["forgotten"])
        old.close()
        until("the session has expired", lambda: not listed("--match", "forgotten"))

    def test_rules_name_the_client_and_its_user(self):
        admin("ACL SETUSER meter on >secret &${username}/${clientid}/* +publish")
        for name, topic, reason in ("m1", "meter/m1/t", 0), ("m1", "meter/m2/t", 0x87), ("*", "meter/m1/t", 0x87):
            client = self.client(name, login=("meter", "secret"))
            client.publish(topic, qos=1)
            self.assertEqual(client.expect(PUBACK).reason & 0xef, reason, (name, topic))

    def test_too_many_filters_under_sys(self):
        client = self.client()
        topics = "uptime version + bytes/sent bytes/+ +/+ +/sent +/total clients/+".split()
        ends = [f"{level}/{topic}{end}" for level in ("broker", "+") for end in ("", "/#") for topic in topics]
        filters = b"".join(string(f"$SYS/{end}") + b"\0" for end in ends)
        client.socket.sendall(framed(SUBSCRIBE, b"\0\1\0" + filters, 2))
        self.assertEqual(client.expect(DISCONNECT).reason, 0x97)
        self.client()

    def test_closed_connections_are_logged_but_not_each_of_many(self):
        log = Path(cluster.nodes[1].log)
        for number in range(100):
            client = self.client(f"bad\n{number}", node=1)
            client.socket.sendall(framed(0))
            client.expect(DISCONNECT)
        until("the rest is counted", lambda: "more MQTT connections" in log.read_text())
        lines = [line for line in log.read_text().splitlines() if "bad" in line]
        self.assertIn(len(lines), range(1, 31))
        self.assertRegex(lines[0], r"closed the MQTT connection from [\d.:]+ .client 'bad.+0', user 'default'.: .")


class Routes(Test):
    def test_one_chooses_topics_and_another_bounds_its_stream(self):
        admin(["FUNCTION", "LOAD", """#!lua name=fleet
            redis.register_function{function_name = 'address', flags = {'no-writes'}, callback = function(_, words)
              local topic, body = words[1]:match('(.*)=(.*)')
              if words[1] == 'plain' then return 'text' end
              return topic and {'topic', topic, 'body', body}
            end}"""], "ROUTE.SET in FROM MQTT to/# TO STREAM last MAXLEN 2")
        sender = self.client()
        until("the route has subscribed", lambda: sender.publish("to/x") or admin("XLEN last"))
        watcher = self.watcher("to/+/do")
        admin("ROUTE.SET out FROM QUEUE orders TO MQTT to/+/do CONVERT address")
        for text in "to/a/do=1", "else/a/do=2", "to/+/do=3", "plain", "none", "to/b/do=4", "to/c/do=5":
            admin(["QUEUE.PUT", "orders", text])
        self.assertEqual([(packet.topic, packet.rest) for packet in (watcher.expect(PUBLISH) for _ in range(3))],
                         [("to/a/do", b"1"), ("to/b/do", b"4"), ("to/c/do", b"5")])
        until("the stream has the last two", lambda: [entry[1][1] for entry in admin("XRANGE last - +")] == ["4", "5"])
        self.assertRegex(str(admin("QUEUE.PEEK orders DEAD")),
                         "else/a/do=2.*does not match.*=3.*wildcard.*plain.*must return")
        until("it has counted", lambda: "the route out; moved: 3, dropped: 1, dead letters: 3"
              in lockstep("status", "-p", str(cluster.ports[0])))
        self.assertEqual(listed("--match", "route*"), [])
        self.assertEqual(admin([b"MQTT.END", b"route in\xffto/#"]), 0)
        admin("ROUTE.DEL in", "ROUTE.DEL out")


class Wills(Test):
    def test_a_pause_under_traffic_costs_no_connection(self):
        for paused in cluster.mqtt_leader(), cluster.nodes[cluster.mqtt_leader().number % 3]:
            watcher = self.watcher("paused/#", paused.number % 3)
            devices = [self.client(will="paused/will", keep_alive=60, node=place) for place in range(3)]
            devices[paused.number - 1].subscribe("down", options=0)
            end, failures = time.monotonic() + 6, []

            def talk(device):
                try:
                    while time.monotonic() < end:
                        device.publish("down", qos=1)
                        while (packet := device.read()).kind == PUBLISH:
                            pass
                        assert packet.kind == PUBACK, packet
                except (AssertionError, AttributeError, OSError) as error:
                    failures.append((devices.index(device) + 1, error))
            threads = [threading.Thread(target=talk, args=[device]) for device in devices]
            for thread in threads:
                thread.start()
            time.sleep(0.5)
            paused.stop()
            time.sleep(4)
            paused.resume()
            for thread in threads:
                thread.join()
            self.assertEqual(failures, [], f"node {paused.number} has paused")
            watcher.silent()
            for device in devices:
                device.socket.sendall(framed(DISCONNECT))

    def test_a_planned_restart_publishes_only_the_wills_of_those_that_stay_away(self):
        watcher, node = self.watcher("planned/#"), cluster.nodes[1]
        back = self.client("back", will="planned/back", keep_alive=4, node=1)
        self.client("gone", will="planned/gone", keep_alive=5, node=1, version=4)
        node.process.send_signal(signal.SIGTERM)
        self.assertEqual(back.expect(DISCONNECT).reason, 0x8b)
        self.client("back", node=2)
        node.end()
        node.start()
        self.assertEqual(watcher.expect(PUBLISH).topic, "planned/gone")
        watcher.silent()
        cluster.wait_serving()


if __name__ == "__main__":
    unittest.main()
