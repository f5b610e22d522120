#!/usr/bin/python3
# test: quick
"""The DNS front of real nodes on loopback, asked by dig and with messages that dig would not send; then in the
simulator, under drawn faults."""

import os
import socket
import struct
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests"))
from support.cluster import Cluster  # noqa: E402
from support.ports import free_ports  # noqa: E402
from support.program import PROGRAM  # noqa: E402
from support.resp import Client, ask  # noqa: E402
from support.waiting import until  # noqa: E402

HOST = "127.0.0.1"
NOERROR, FORMERR = 0, 1
QUESTION = b"\4motd\7example\3org\0\0\20\0\1"
OPT = b"\0\0\51\4\0\0\0\0\0\0\0"


def message(body=QUESTION, number=7, flags=0, questions=1, additional=0):
    return struct.pack(">6H", number, flags, questions, 0, 0, additional) + body


def framed(data):
    return struct.pack(">H", len(data)) + data


def read_framed(stream):
    return stream.read(struct.unpack(">H", stream.read(2))[0])


def lockstep(*words, succeeds=True):
    done = subprocess.run([PROGRAM, *words], capture_output=True, text=True, check=False, timeout=200)
    assert (done.returncode == 0) == succeeds, f"{words} ends with {done.returncode}: {done.stdout}{done.stderr}"
    return done.stderr


def refused(*words):
    return lockstep(*words, succeeds=False)


class Nodes(unittest.TestCase):
    """Three nodes, each with a port for DNS."""

    OPTIONS = ()

    @classmethod
    def setUpClass(cls):
        cls.root = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="lockstep-dns-"))
        cluster = Cluster(cls.root, "raft", "--log-size", "16mb", "--lab", "yes", "--dns-zone", "Example.org.",
                          *cls.OPTIONS)
        cls.nodes, cls.ports, cls.dns_ports = cluster.nodes, cluster.ports, []
        while len(cls.dns_ports) < len(cls.nodes):
            if (port := free_ports(1)) not in [*cluster.ports, *cluster.peer_ports, *cls.dns_ports]:
                cls.dns_ports.append(port)
        for node, port in zip(cls.nodes, cls.dns_ports):
            node.more = ["--dns-port", str(port)]
        cls.enterClassContext(cluster)

    def dig(self, *words, node=0):
        command = ["dig", "-r", f"@{HOST}", "-p", str(self.dns_ports[node]), "+tries=1", "+timeout=30", *words]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertNotRegex(done.stdout, "malformed|extra bytes|mismatch|bad packet")
        return done.stdout

    def text(self, label, *words, node=0):
        return self.dig("+short", f"{label}.example.org", "TXT", *words, node=node).strip()

    def redis(self, *words):
        return ask(self.ports[0], *words)


class Queries(Nodes):
    def setUp(self):
        self.redis("SET", "dns:motd", "hello")

    def connect(self):
        return self.enterContext(socket.create_connection((HOST, self.dns_ports[0]), timeout=30))

    def test_values_over_udp_and_tcp(self):
        self.redis("MSET", "dns:empty", "", "dns:bytes", b'\0"\xff', "dns:a.b", "dotted")
        for way in ("+notcp", "+tcp", "+noedns"):
            self.assertEqual(self.text("motd", way), '"hello"')
        self.assertEqual([self.text(label) for label in ("empty", "bytes", r"a\.b")],
                         ['""', r'"\000\"\255"', '"dotted"'])
        self.assertIn('"hello"', self.dig("motd.example.org", "ANY"))

    def test_config_get_shows_the_options(self):
        self.assertEqual(self.redis("CONFIG", "GET", "dns-port"), ["dns-port", str(self.dns_ports[0])])

    def test_case_is_ignored_and_echoed(self):
        self.assertRegex(self.dig("MoTd.eXample.ORG", "TXT"),
                         r'(?s)flags: qr aa rd;.*\nMoTd.eXample.ORG.\s+0\s+IN\s+TXT')

    def test_denials(self):
        self.redis("RPUSH", "dns:list", "x")
        for name, kind, status in [("none.example.org", "TXT", "NXDOMAIN"), ("none.example.org", "A", "NXDOMAIN"),
                                   ("x.motd.example.org", "TXT", "NXDOMAIN"), ("motd.example.org", "A", "NOERROR"),
                                   ("list.example.org", "TXT", "NOERROR"), ("example.org", "TXT", "NOERROR")]:
            self.assertRegex(self.dig(name, kind), f"(?s)status: {status},.* aa .*ANSWER: 0, AUTHORITY: 1.*"
                             r"\nexample.org.\s+0\s+IN\s+SOA\s+example.org. hostmaster.example.org. .* 0\n")
        self.assertIn("ANSWER: 1, AUTHORITY: 0", self.dig("example.org", "SOA"))

    def test_refusals(self):
        for words in (["motd.example.com", "TXT"], ["motdexample.org", "TXT"], [".", "NS"], ["org", "NS"],
                      ["motd.example.org", "TXT", "CH"]):
            self.assertIn("status: REFUSED", self.dig(*words))
        self.assertIn("Transfer failed", self.dig("example.org", "AXFR"))
        self.assertIn("status: NOTIMP", self.dig("example.org", "+opcode=notify"))
        self.assertIn("status: BADVERS", self.dig("example.org", "+edns=1", "+noednsnegotiation"))

    def test_long_values(self):
        for size in (255, 256, 510, 64000):
            self.redis("SET", "dns:long", "x" * size)
            strings = [string.strip('"') for string in self.text("long").split()]
            self.assertEqual(strings, ["x" * min(255, size - at) for at in range(0, size, 255)])
        for size in (64001, 1 << 20):
            self.redis("SET", "dns:long", "x" * size)
            self.assertRegex(self.dig("long.example.org", "TXT"), "(?s)SERVFAIL.*over the limit of 64000 bytes")
            self.assertIn("status: NOERROR", self.dig("long.example.org", "A"))

    def test_truncation_at_the_exact_size(self):
        for option, limit, size in [("+noedns", 512, 464), ("+bufsize=100", 512, 453), ("+bufsize=4096", 1232, 1170)]:
            self.redis("SET", "dns:edge", "x" * size)
            self.assertRegex(self.dig("edge.example.org", "TXT", "+ignore", option), f"(?s)ANSWER: 1.*rcvd: {limit}\n")
            self.redis("APPEND", "dns:edge", "x")
            self.assertIn("flags: qr aa tc rd; QUERY: 1, ANSWER: 0",
                          self.dig("edge.example.org", "TXT", "+ignore", option))

    def test_malformed_queries(self):
        silent = [b"", message()[:11], message(flags=0x8000)]
        wrong = [message(b""), message(QUESTION[:-1]), message(QUESTION + b"x"), message(b"", questions=0),
                 message(2 * QUESTION, questions=2), message(b"\xc0\x0c\0\20\0\1"), message(b"\100" + 70 * b"\0"),
                 message(128 * b"\1a" + b"\0\0\20\0\1"), message(additional=1),
                 message(QUESTION + 2 * OPT, additional=2),
                 message(QUESTION + b"\1a" + OPT, additional=1), message(QUESTION + OPT[:-1] + b"\1x", additional=1)]
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.settimeout(30)
            client.connect((HOST, self.dns_ports[0]))
            for data in silent:
                client.send(data)
            for data, code in [(message(number=1), NOERROR), *((data, FORMERR) for data in wrong)]:
                client.send(data)
                response = client.recv(2000)
                self.assertEqual((response[:2], response[3] & 15), (data[:2], code), data)

    def test_a_pipeline_in_pieces_is_answered_before_the_connection_closes(self):
        client = self.connect()
        data = b"".join(framed(message(number=number)) for number in range(200)) + framed(b"")
        for at in range(0, len(data), 997):
            client.sendall(data[at:at + 997])
        client.shutdown(socket.SHUT_WR)
        with client.makefile("rb") as stream:
            responses = [read_framed(stream) for _ in range(200)]
            self.assertEqual(stream.read(), b"")
        self.assertEqual(sorted(int.from_bytes(response[:2], "big") for response in responses), list(range(200)))
        self.assertTrue(all(response.endswith(b"\5hello") for response in responses))

    def test_the_limit_of_connections(self):
        clients = [self.connect() for _ in range(65)]
        self.assertEqual(clients[-1].recv(1), b"")
        until("the log names the limit", lambda: "at most 64 connections" in Path(self.nodes[0].log).read_text())
        self.assertEqual(self.text("motd"), '"hello"')
        for client in clients[:-1]:
            client.shutdown(socket.SHUT_WR)
            self.assertEqual(client.recv(1), b"")
        self.assertEqual(self.text("motd", "+tcp"), '"hello"')

    def test_a_password_closes_it(self):
        operator = Client(self.ports[0])
        self.addCleanup(operator.close)
        self.assertEqual(operator("CONFIG SET requirepass secret"), "OK")
        self.addCleanup(operator, ["CONFIG", "SET", "requirepass", ""])
        for name in ("motd.example.org", "none.example.org"):
            self.assertRegex(self.dig(name, "TXT"), "(?s)status: REFUSED.*--dns-user")

    def test_wrong_options_leave_no_data(self):
        port = free_ports(2)
        server = ["server", "--data", f"{self.root}/new", "--listen", f"{HOST}:{port}", "--dns-port"]
        self.assertIn("add --lab yes", refused(*server, str(port + 1)))
        for option, value in [("--dns-zone", "a..b"), ("--dns-zone", "."), ("--dns-zone", "x" * 64),
                              ("--dns-prefix", "x" * 257), ("--dns-user", ""), ("--dns-port", "65536")]:
            self.assertIn(option, refused(*server, str(port + 1), "--lab", "yes", option, value))
        self.assertIn("choose another --dns-port", refused(*server, str(self.dns_ports[0]), "--lab", "yes"))
        with socket.socket(type=socket.SOCK_DGRAM) as holder:
            holder.bind((HOST, port + 1))
            self.assertIn(f"UDP port {port + 1}", refused(*server, str(port + 1), "--lab", "yes"))
        self.assertFalse(os.path.exists(f"{self.root}/new/identity"))


class NamedUser(Nodes):
    OPTIONS = ("--dns-prefix", "txt:", "--dns-user", "dns", "--request-timeout", "2s")

    def test_rights_groups_and_lost_nodes(self):
        self.assertEqual(self.redis(*"GROUP.CREATE own PROTOCOL raft MEMBERS 1 PREFIX txt:own".split()), "OK")
        until("the group serves", lambda: self.redis("SET", "txt:own", "here") == "OK")
        self.redis("MSET", "txt:open", "yes", "txt:secret", "no")
        self.assertIn("status: REFUSED", self.dig("open.example.org", "TXT"))
        self.redis("ACL", "SETUSER", "dns", "on", "+get", "~txt:o*")
        for node in range(3):
            until("the node answers", lambda: self.text("open", node=node) == '"yes"')
        self.assertRegex(self.dig("secret.example.org", "TXT"), "(?s)status: REFUSED.*may not GET this key")
        until("the group's member answers", lambda: self.text("own") == '"here"')
        self.assertRegex(self.dig("own.example.org", "TXT", node=1), "(?s)SERVFAIL.*does not serve the group")
        self.nodes[2].kill()
        until("two nodes answer", lambda: self.text("open", "+tcp", node=1) == '"yes"')
        self.nodes[1].kill()
        self.assertIn("status: SERVFAIL", self.dig("open.example.org", "TXT"))
        self.nodes[0].process.terminate()
        self.assertEqual(self.nodes[0].process.wait(30), 0)


class Simulator(unittest.TestCase):
    def test_reads_over_dns_are_linearizable_under_faults(self):
        lockstep("sim", "raft", "--fronts", "dns", "--seeds", "1..8", "--jobs", "1")
        with tempfile.NamedTemporaryFile("r") as trace:
            lockstep("sim", "raft", "--fronts", "dns", "--seed", "1", "--time", "20s", "--trace", trace.name)
            text = trace.read()
        for way in ("udp", "tcp"):
            self.assertIn(f"asks dns/{way} GET", text)


if __name__ == "__main__":
    unittest.main()
