#!/usr/bin/python3
# test: long online unsanitized
"""The ways into the broker, each by the real thing: a browser, Mosquitto's bridge and clients, and HAProxy."""

import contextlib
import functools
import http.server
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "tests"))
from support import npm  # noqa: E402
from support.mqtt import CONNACK, PUBACK, PUBLISH, Bare, MqttCluster, is_serving  # noqa: E402
from support.ports import free_ports  # noqa: E402
from support.program import PROGRAM  # noqa: E402
from support.resp import Client  # noqa: E402
from support.waiting import until  # noqa: E402

HOST, PROXY = "127.0.0.1", "127.0.0.9"
# Each client sends itself a message of many frames, and reports what came back.
PAGE = """<script src="mqtt.min.js"></script><script>
for (const [url, protocolVersion] of [["ws://127.0.0.1:%d/mqtt", 4], ["wss://127.0.0.1:%d", 5]]) {
  const client = mqtt.connect(url, { protocolVersion }), topic = url.split(":")[0], text = "größe".repeat(50000);
  client.on("connect", () => client.subscribe(topic, { qos: 2 }, () => client.publish(topic, text, { qos: 2 })));
  client.on("message", (_, echo) => client.publish(`page/${topic}`, String(String(echo) === text)));
}
</script>"""


def setUpModule():
    global cluster, folder, port, tls_port
    folder = Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    subprocess.run([PROGRAM, "certificates", "--hosts", HOST], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    cluster, tls_port = MqttCluster(str(folder), "raft"), free_ports(1)
    port = cluster.mqtt_ports[0]
    cluster.nodes[0].more += ["--mqtt-tls-port", str(tls_port), "--tls-ca-cert-file", f"{folder}/tls/ca.crt",
                              "--tls-cert-file", f"{folder}/tls/node-1.crt", "--tls-auth-clients", "no",
                              "--tls-key-file", f"{folder}/tls/node-1.key", "--mqtt-proxies", "127.0.0.8/31",
                              "--mqtt-origins", "https://shop.example"]
    unittest.enterModuleContext(cluster)


def upgrade(origin, protocol="mqtt"):
    return (f"GET / HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nOrigin: {origin}\r\n"
            f"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n"
            f"Sec-WebSocket-Protocol: {protocol}\r\n\r\n").encode()


def head_of(client):
    return b"".join(iter(client.file.readline, b"\r\n")).decode()


def frame(payload, first=0x82):
    return bytes([first, 0x80 | len(payload)]) + bytes(4) + payload


class Test(unittest.TestCase):
    def bare(self, *arguments, **options):
        client = Bare(*arguments, **options)
        self.addCleanup(client.close)
        return client

    def listener(self, *filters, at=None):
        client = self.bare(at or cluster.mqtt_ports[1])
        client.connect()
        client.subscribe(*filters, options=0)
        return client

    def start(self, *command):
        program = shutil.which(command[0], path="/usr/bin:/usr/sbin") or self.skipTest(f"{command[0]} is missing")
        process = subprocess.Popen([program, *command[1:]], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process


class WebSocket(Test):
    def test_a_browser_connects_with_and_without_tls(self):
        npm.install_packages()
        site = folder / "site"
        site.mkdir()
        shutil.copy(npm.WORK / "node_modules/mqtt/dist/mqtt.min.js", site)
        (site / "index.html").write_text('<meta charset="utf-8">' + PAGE % (port, tls_port), encoding="utf-8")
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=site)
        server = self.enterContext(http.server.ThreadingHTTPServer((HOST, 0), handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        listener = self.listener("page/+")
        self.start("chromium", "--headless", "--no-sandbox", "--disable-dev-shm-usage", "--ignore-certificate-errors",
                   f"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE {HOST}", "--remote-debugging-port=0",
                   f"--user-data-dir={folder}/browser", f"http://{HOST}:{server.server_port}/")
        reports = sorted((packet.topic, packet.rest) for packet in (listener.expect(PUBLISH) for _ in range(2)))
        self.assertEqual(reports, [("page/ws", b"true"), ("page/wss", b"true")])

    def opened(self, origin):
        client = self.bare(port, 4)
        client.socket.sendall(upgrade(origin))
        self.assertIn("s3pPLMBiTxaQ9kYGzzhZRbK+xOo=", head_of(client))  # as in RFC 6455, 1.3
        return client

    def test_a_packet_may_be_divided_and_a_ping_may_come_between(self):
        client = self.opened("https://shop.example")
        greeting = client.greeting()
        client.socket.sendall(frame(greeting[:3], 0x02) + frame(b"hi", 0x89) + frame(greeting[3:], 0x80))
        self.assertEqual(client.file.read(10), b"\x8a\2hi" + b"\x82\4\x20\2\0\0")

    def joined(self):
        client = self.opened("https://shop.example")
        client.socket.sendall(frame(client.greeting()))
        self.assertEqual(client.file.read(6), b"\x82\4\x20\2\0\0")
        return client

    def test_each_way_of_closing_has_its_status(self):
        def close(status, reason=b""):
            return frame(status.to_bytes(2, "big") + reason, 0x88)
        for sent, status in [
                (frame(b"", 0x88), 1000), (close(1001, "größe".encode()), 1001), (close(4999), 4999),
                (close(1000) + frame(b"late", 0x89), 1000), (frame(b"\xe0\0") + close(1000), 1000),
                (frame(b"\3", 0x88), 1002), *((close(wrong), 1002) for wrong in (999, 1004, 1005, 1006, 1015, 5000)),
                (close(1000, b"\xc3"), 1007), (frame(b"text", 0x81), 1003), (b"\x82\1a", 1002),
                (frame(b"", 0xc2), 1002),
                (frame(b"", 0x83), 1002), (frame(b"", 0x80), 1002), (frame(b"", 0x09), 1002), (b"\x82\xff\x80", 1002),
                (frame(b"\0\0") + close(1000), 1002), (frame(b"\x30\xff\xff\xff\x7f") + close(1000), 1009)]:
            client = self.joined()
            client.socket.sendall(sent)
            got = client.file.read()
            self.assertEqual((got[0], got[1], int.from_bytes(got[2:4], "big")), (0x88, len(got) - 2, status), sent)

    def test_the_node_says_why_it_closes_and_takes_the_answer(self):
        client = self.joined()
        client.socket.sendall(frame(client.greeting()))
        kind, size = client.file.read(2)
        self.assertEqual(kind, 0x88)
        self.assertIn(b"must not send CONNECT", client.file.read(size))
        client.socket.sendall(frame(b"\3\xea", 0x88))
        self.assertEqual(client.file.read(), b"")

    def test_the_handshake_is_checked(self):
        for old, new, status in [(b"Host: a\r\n", b"", 400), (b"Connection: Upgrade", b"Connection: close", 400),
                                 (b"HTTP/1.1", b"HTTP/1.0", 400), (b"jZQ==", b"jZQAA", 400), (b": 13", b": 8", 400),
                                 (b"Connection: ", b"Connection: keep-alive, ", 101), (b"==\r", b"== \r", 101),
                                 (b"GET /", b"GET http://a/mqtt", 101)]:
            client = self.bare(port)
            client.socket.sendall(upgrade("null", "chat, MQTT").replace(old, new))
            head = head_of(client)
            self.assertTrue(head.startswith(f"HTTP/1.1 {status}") and (status != 101 or ": MQTT\r" in head), new)

    def test_a_foreign_page_does_not_get_in_without_a_password(self):
        for origin in "https://other.example", "http://localhost.other.example":
            client = self.opened(origin)
            client.socket.sendall(frame(client.greeting()))
            self.assertEqual(client.file.read(6), b"\x82\4\x20\2\0\5")

    def test_other_requests_are_told_what_the_port_is_for(self):
        for request in upgrade("null", "chat"), b"GET / HTTP/1.1\r\nHost: a\r\n\r\n":
            client = self.bare(port)
            client.socket.sendall(request)
            self.assertRegex(client.file.read().decode(), r"(?s)^HTTP/1.1 4.*\r\n\r\n.*WebSocket")


class Mosquitto(Test):
    def test_a_bridge_with_default_settings_carries_messages_both_ways_once(self):
        near = free_ports(1)
        (folder / "bridge.conf").write_text(f"listener {near} {HOST}\nallow_anonymous true\n"
                                            f"connection up\naddress {HOST}:{port}\ntopic site/# both 1\n"
                                            "remote_clientid north\n")
        sender = self.listener("site/#")
        sender.publish("site/config", b"kept", retain=True)
        sender.expect(PUBLISH)
        state = "$SYS/broker/connection/north/state"
        monitor = self.listener("$SYS/broker/connection/+/state")
        bridge = self.start("mosquitto", "-c", str(folder / "bridge.conf"))
        until("Mosquitto serves", lambda: is_serving(near), despite=OSError)
        first = self.listener("site/#", at=near)
        self.assertEqual(first.expect(PUBLISH).rest, b"kept")
        self.assertEqual(self.listener("site/#", at=near).expect(PUBLISH).flags, 1)
        first.publish("site/up", b"up")
        self.assertEqual(sender.expect(PUBLISH).rest, b"up")
        sender.publish("site/down", b"down")
        self.assertEqual([first.expect(PUBLISH).rest for _ in range(2)], [b"up", b"down"])
        self.assertEqual(monitor.expect(PUBLISH).rest, b"1")
        sender.publish(state, b"forged", qos=1)
        until("another client is refused", lambda: (packet := sender.read()).kind == PUBACK and packet.reason == 0x87)
        self.assertEqual(self.listener(state).expect(PUBLISH).rest, b"1")
        bridge.kill()
        self.assertEqual([monitor.expect(PUBLISH).rest, self.listener(state).expect(PUBLISH).rest], [b"0", b"0"])

    def test_clients_of_version_3_1_and_health_checks(self):
        common = ["-h", HOST, "-p", str(port), "-V", "31", "-q", "2"]
        subprocess.run(["mosquitto_pub", *common, "-t", "old", "-m", "text", "-r"], check=True, timeout=60)
        for topic, text in ("old", "text"), ("$SYS/broker/uptime", r"\d+ seconds"), ("$SYS/+/clients/total", r"\d+"):
            found = subprocess.check_output(["mosquitto_sub", *common, "-t", topic, "-C", "1"], text=True, timeout=60)
            self.assertRegex(found, f"^{text}$")
        self.listener("+/broker/#").silent()


class Proxies(Test):
    def addresses_in_the_log(self, client):
        client.connect()
        client.publish("$SYS/forbidden", qos=1)
        client.expect(PUBACK)
        with contextlib.closing(Client(cluster.ports[0])) as admin:
            log = str(admin("ACL LOG"))
            admin("ACL LOG RESET")
        return log

    def test_the_client_behind_haproxy_is_seen(self):
        ways = [(free_ports(1), to, word) for to in (port, tls_port) for word in ("send-proxy", "send-proxy-v2")]
        text = "defaults\n timeout connect 30s\n timeout client 1m\n timeout server 1m\n"
        for at, target, word in ways:
            text += f"listen l{at}\n bind {HOST}:{at}\n server s {HOST}:{target} source {PROXY} check {word}\n"
        (folder / "haproxy.cfg").write_text(text)
        self.start("haproxy", "-db", "-f", str(folder / "haproxy.cfg"))
        tls = ssl.create_default_context(cafile=folder / "tls/ca.crt")
        for at, target, _ in ways:
            client = until("HAProxy listens", lambda: self.bare(at, tls=tls if target == tls_port else None),
                           despite=OSError)
            self.assertIn("addr=%s:%d'" % client.socket.getsockname(), self.addresses_in_the_log(client))

    def test_only_a_listed_address_is_believed_and_it_must_send_a_header(self):
        header, greeting = b"PROXY TCP4 127.0.0.77 127.0.0.1 1 2\r\n", self.bare(port, 4).greeting()
        for source, sent, served in (PROXY, header, True), (HOST, header, False), (PROXY, b"", False):
            with socket.create_connection((HOST, port), 60, (source, 0)) as link:
                link.sendall(sent + greeting)
                try:
                    answer = link.recv(1)
                except ConnectionResetError:
                    answer = b""
                self.assertEqual(answer == bytes([CONNACK << 4]), served, (source, sent))


class Hosts(Test):
    def test_each_front_listens_on_its_own_host(self):
        first = free_ports(4)
        hosts = {"mqtt": "127.0.0.2", "etcd": "127.0.0.3", "dns": "127.0.0.4"}
        options = [f"--{name}-{what}={value}" for place, (name, host) in enumerate(hosts.items(), 1)
                   for what, value in (("host", host), ("port", first + place))]
        options += ["--data", folder / "hosts", "--listen", f"{HOST}:{first}"]
        node = subprocess.Popen([PROGRAM, "server", *options], stderr=subprocess.DEVNULL)
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)

        def listens(host, place):
            with socket.socket() as probe:
                return probe.connect_ex((host, first + place)) == 0
        wanted = [(host, place) for place, host in enumerate([HOST, *hosts.values()])]
        until("all ports are open", lambda: all(listens(*each) for each in wanted))
        self.assertEqual([(host, place) for host, _ in wanted for place in range(4) if listens(host, place)], wanted)


if __name__ == "__main__":
    unittest.main()
