#!/usr/bin/python3
# test: long alone
"""The DNS limits of docs/reference/ports.md that take many keys, queries or seconds. dns_test.py has the others."""

import json
import socket
import struct
import subprocess
import time
import unittest

from dns_test import (A, HOST, OPT, PROGRAM, TRY_S, Client, Served, address, framed, free_ports, make_nodes_patient,
                      message, read_framed, wire)

SERVFAIL = 2


def query(name, number=7):
    return message(wire(f"{name}.example.org") + struct.pack(">2H", A, 1), number, flags=0x100)


def reply(question, records, flags=0x8400):
    return message(question[12:-len(OPT)] + b"".join(records), int.from_bytes(question[:2], "big"), flags, 1,
                   len(records))


class Limits(Served):
    def put_all(self, pairs):
        client = Client(self.port)
        self.addCleanup(client.close)
        replies = client(*(["NAME.PUT", f"/skydns/org/example/{path}", json.dumps(value)] for path, value in pairs))
        self.assertEqual(set(replies), {"OK"})

    def connect(self):
        connection = self.enterContext(socket.create_connection((HOST, self.dns_port), 30))
        return connection, self.enterContext(connection.makefile("rb"))

    def delegate(self, zone, server):
        self.name("delegate", f"{zone}.example.org", "%s:%d" % server.getsockname(), "--recursive")

    def test_keys_of_a_lookup(self):
        self.put_all([*((f"many/{number:04}", {}) for number in range(4090)), ("many/last", {"host": "10.0.0.1"})])
        self.assertEqual(self.dig("many").data, ["10.0.0.1"])
        self.put_all((f"many/{number:04}", {}) for number in range(4090, 4100))
        self.assertRegex(self.dig("many").text, "EDE.*(4096|512)")

    def test_text_of_a_name(self):
        self.put_all((f"text/{number:02}", {"host": f"10.0.0.{number}", "text": "x" * 60000}) for number in range(20))
        response = self.dig("text")
        self.assertEqual(len(response.data), (1 << 20) // 60000)
        self.assertIn("EDE", response.text)

    def test_zones_and_servers(self):
        servers = [f"127.0.1.{number}" for number in range(1, 10)]
        self.name("delegate", "eight.example.org", *servers[:8])
        self.assertEqual(len(self.dig("x.eight").authority), 8)
        self.assertIn("8", self.name("delegate", "nine.example.org", *servers, status=2))
        more = subprocess.run([PROGRAM, "server", "--data", f"{self.root}/never", "--listen",
                               f"{HOST}:{free_ports(1)}", "--dns-port", str(self.spare_port),
                               "--dns-domain", ",".join(f"z{number}" for number in range(17))],
                              check=False, capture_output=True, text=True, timeout=60)
        self.assertTrue(more.returncode != 0 and "16" in more.stderr, more)

    def test_records_of_another_server(self):
        listener = self.enterContext(socket.create_server((HOST, self.spare_port)))
        server = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        server.bind((HOST, self.spare_port))
        listener.settimeout(30)
        server.settimeout(30)
        self.delegate("wide", server)
        client, stream = self.connect()
        for count, status, answers in (1100, 0, 1100), (1101, SERVFAIL, 0):
            records = [address(f"{count}.wide.example.org", f"10.0.{n // 256}.{n % 256}") for n in range(count)]
            client.sendall(framed(query(f"{count}.wide")))
            question, sender = server.recvfrom(2000)
            server.sendto(reply(question, [], 0x8600), sender)
            with listener.accept()[0] as connection, connection.makefile("rb") as asked:
                connection.sendall(framed(reply(read_framed(asked), records)))
            _, flags, _, got = struct.unpack(">4H", read_framed(stream)[:8])
            self.assertEqual((flags & 15, got), (status, answers))

    def count_refused_at_once(self, zone, names):
        """The other server is silent. Each connection has 15 queries, and a last one that the node answers itself."""
        self.delegate(zone, self.datagrams())
        connections = [self.connect() for _ in range(0, len(names), 15)]
        for place, (connection, _) in enumerate(connections):
            own = [query(f"{name}.{zone}") for name in names[15 * place:15 * place + 15]]
            connection.sendall(b"".join(map(framed, [*own, query("none", 1)])))
        early = [0] * len(connections)
        for place, (_, stream) in enumerate(connections):
            while (response := read_framed(stream))[:2] != b"\0\1":
                early[place] += response[3] & 15 == SERVFAIL
        for place, (connection, stream) in enumerate(connections):
            for _ in range(len(names[15 * place:15 * place + 15]) - early[place]):
                self.assertEqual(read_framed(stream)[3] & 15, SERVFAIL)
            stream.close()
            connection.close()
        return sum(early)

    def test_open_questions(self):
        self.assertEqual(self.count_refused_at_once("open", [f"n{number}" for number in range(130)]), 2)

    def test_waiting_queries(self):
        self.assertEqual(self.count_refused_at_once("waiting", ["same"] * 1030), 6)

    def test_waiting_queries_of_a_connection(self):
        self.delegate("mute", self.datagrams())
        connection, stream = self.connect()
        began = time.monotonic()
        connection.sendall(framed(query("x.mute")) * 16 + framed(query("none", 1)))
        numbers = [read_framed(stream)[1] for _ in range(17)]
        self.assertEqual((numbers[0], numbers.count(1)), (7, 1))
        self.assertGreater(time.monotonic() - began, TRY_S)

    def test_a_full_cache_evicts(self):
        connection, stream = self.connect()
        self.put("kept", {"host": "10.0.0.1", "ttl": 600})
        for first in range(0, 40000, 1000):
            connection.sendall(b"".join(framed(query(f"n{first + number}")) for number in range(1000)))
            self.assertEqual({read_framed(stream)[3] & 15 for _ in range(1000)}, {3})
        self.assertEqual(self.dig("kept").data, ["10.0.0.1"])

    def test_an_idle_connection(self):
        began = time.monotonic()
        self.assertEqual(self.connect()[1].read(), b"")
        self.assertGreater(time.monotonic() - began, 9.9)


class Zones(Served):
    OPTIONS = ("--dns-domain", ",".join(["example.org", *(f"z{number}" for number in range(15))]))

    def test_the_last_of_16(self):
        self.name("set", "db.z14", "A", "10.0.0.1")
        self.assertEqual(self.dig("db.z14.").data, ["10.0.0.1"])


if __name__ == "__main__":
    make_nodes_patient()
    unittest.main()
