#!/usr/bin/python3
# test: quick
"""The DNS front of real nodes on loopback: asked by dig, unbound and dnsperf, and with messages that they would not
send. Its recursion is tried against a server that this test plays."""

import functools
import http.server
import json
import os
import re
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(SOURCE / "tests"))
from support.dns import HOST, dig, end, lockstep  # noqa: E402
from support.ports import PEERS_ABOVE, free_ports  # noqa: E402
from support.program import PROGRAM  # noqa: E402
from support.resp import Client, ask  # noqa: E402
from support.waiting import make_nodes_patient, until  # noqa: E402

NOERROR, FORMERR = 0, 1
A, NS, CNAME, SOA, TXT = 1, 2, 5, 6, 16
TRY_S = 0.8  # after which a node asks a delegated server again
OPT = b"\0\0\51\4\0\0\0\0\0\0\0"


def setUpModule():
    make_nodes_patient()


def wire(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


QUESTION = wire("motd.example.org") + struct.pack(">2H", TXT, 1)


def message(body=QUESTION, number=7, flags=0, questions=1, answers=0, authority=0, additional=0):
    return struct.pack(">6H", number, flags, questions, answers, authority, additional) + body


def record(name, kind, ttl, data):
    return wire(name) + struct.pack(">2HIH", kind, 1, ttl, len(data)) + data


def address(name, text, ttl=100):
    return record(name, A, ttl, socket.inet_aton(text))


def soa(name, ttl, minimum):
    return record(name, SOA, ttl, b"\0\0" + struct.pack(">5I", 1, 1, 1, 1, minimum))


def framed(data):
    return struct.pack(">H", len(data)) + data


def read_framed(stream):
    return stream.read(struct.unpack(">H", stream.read(2))[0])


class Served(unittest.TestCase):
    """One node, whose copy is never behind."""

    OPTIONS = ()

    @classmethod
    def setUpClass(cls):
        cls.root = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="lockstep-dns-"))
        cls.port = free_ports(4)
        cls.dns_port, cls.spare_port, cls.http_port = range(cls.port + 1, cls.port + 4)
        log = cls.enterClassContext(open(f"{cls.root}/log", "w", encoding="utf-8"))
        cls.node = subprocess.Popen(
            [PROGRAM, "server", "--data", f"{cls.root}/data", "--listen", f"{HOST}:{cls.port}", "--log-size", "16mb",
             "--peers", f"1={HOST}:{cls.port + PEERS_ABOVE}", "--id", "1", "--init", "--dns-port", str(cls.dns_port),
             "--dns-domain", "Example.org.,10.in-addr.arpa,8.b.d.0.1.0.0.2.ip6.arpa", "--http-port", str(cls.http_port),
             *cls.OPTIONS], stderr=log)
        cls.addClassCleanup(cls.stop)
        until("it answers", lambda: dig(cls.dns_port, "example.org", "SOA", "+tcp").status != "SERVFAIL",
              despite=ConnectionError)

    @classmethod
    def stop(cls):
        cls.node.terminate()
        assert cls.node.wait(30) == 0, Path(cls.root, "log").read_text(encoding="utf-8")

    def dig(self, name, *words):
        return dig(self.dns_port, name if name.endswith(".") else f"{name}.example.org", *words)

    def name(self, *words, status=0):
        return lockstep("name", "-p", str(self.port), *words, status=status)

    def put(self, path, value):
        text = value if isinstance(value, str) else json.dumps(value)
        self.assertEqual(ask(self.port, "NAME.PUT", f"/skydns/org/example/{path}", text), "OK")

    def figure(self, name):
        """As the metrics have it."""
        return json.loads(ask(self.port, "LOCKSTEP", "STATUS"))["fronts"][0][name]

    def denies(self, status, name, *words):
        response = self.dig(name, *words)
        self.assertEqual((response.status, response.answer, [each.type for each in response.authority]),
                         (status, [], ["SOA"]), response.text)
        return response

    def datagrams(self, host=HOST):
        client = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        client.settimeout(30)
        client.bind((host, 0))
        return client


class Records(Served):
    OPTIONS = ("--dns-negative-ttl", "7")

    def setUp(self):
        self.put("motd/.txt", {"text": "hello"})

    def connect(self):
        return self.enterContext(socket.create_connection((HOST, self.dns_port), timeout=30))

    def test_each_type_is_set_replaced_and_removed(self):
        for name, kind, given, shown in [
                ("h.example.org", "A", ["10.0.0.1", "10.0.0.2", "10.0.0.1"], ["10.0.0.1", "10.0.0.2"]),
                ("h.example.org", "A", ["10.0.0.3"], ["10.0.0.3"]), ("h.example.org", "AAAA", ["2001:db8::1"], None),
                ("h.example.org", "TXT", ["", 'é"'], ['""', r'"\195\169\""']),
                ("_x._tcp.example.org", "SRV", ["h.example.org:25"], ["10 100 25 h.example.org."]),
                ("example.org", "A", ["10.0.0.9"], None), ("c.example.org", "CNAME", ["h.example.org."], None)]:
            self.name("set", name, kind, *given, "--ttl", "30")
            response = self.dig(f"{name}.", kind)
            self.assertEqual((response.data, response.answer[0].ttl), (shown or given, 30))
        self.assertEqual([each.data for each in self.dig("c", "A", "+tcp").answer], ["h.example.org.", "10.0.0.3"])
        self.assertIn("beside other records", self.name("set", "c.example.org", "A", "10.0.0.1", status=1))
        self.assertIn('/skydns/org/example/h/.a {"host":"10.0.0.3","ttl":30}', self.name("list", "h.example.org"))
        for each in ("10.1.2.3", "2001:db8::7"):
            self.name("set", each, "PTR", "h.example.org")
            self.assertEqual(dig(self.dns_port, "-x", each).data, ["h.example.org."])
        self.name("remove", "h.example.org", "A")
        self.denies("NOERROR", "h", "A")
        self.name("remove", "h.example.org")
        self.denies("NXDOMAIN", "h", "TXT")
        dangling = self.dig("c", "A")
        self.assertEqual((dangling.status, dangling.data), ("NXDOMAIN", ["h.example.org."]))
        self.assertIn("no such records", self.name("remove", "h.example.org", status=1))

    def test_skydns_keys_and_tags(self):
        self.put("service/db/x1", {"host": "10.0.1.1", "port": 5432, "ttl": 9, "tags": ["Main", "eu"]})
        self.put("service/db/x2", {"host": "10.0.1.2", "port": 5433, "ttl": 5, "priority": 20, "tags": ["eu"]})
        self.put("service/db/deep/x3", {"host": "10.0.1.3"})
        for number, wrong in enumerate(["", "{", "[[1]]", "[" * 5000, '{"host": "a b", "port": "x"}', '{"host": 1}']):
            self.put(f"service/db/wrong{number}", wrong)
        for name in ("db.service", "eu.db.service", "_db._tcp.service"):
            response = self.dig(name, "SRV")
            self.assertEqual(response.data, ["10 100 5432 x1.db.service.example.org.",
                                             "20 100 5433 x2.db.service.example.org."])
            self.assertEqual([(each.ttl, each.data) for each in response.additional],
                             [(5, "10.0.1.1"), (5, "10.0.1.2")])
        for name in ("x1.db.service", "main.db.service", "eu.main.db.service"):
            self.assertEqual(self.dig(name).data, ["10.0.1.1"])
        self.denies("NXDOMAIN", "us.db.service")
        self.denies("NOERROR", "_tcp.service")
        self.assertEqual([each["id"] for each in json.loads(self.name("find", "--tag", "main", "-o", "json"))], ["x1"])
        self.assertRegex(self.name("find", "db"), r"\ndb +x2 +10.0.1.2 +5433  eu\n")
        self.assertIn("no instance", self.name("find", "db", "--tag", "us", status=1))
        # After any change of the names, such as the end of another test's lease, the turns begin anew at random.
        until("addresses take turns",
              lambda: "".join(self.dig("db.service").answer[0].data[-1] for _ in range(4)) in ("1212", "2121"))

    def test_keys_of_any_bytes_are_listed_and_found(self):
        client = Client(self.port)
        self.addCleanup(client.close)
        parts = [b"a\0%03d" % number for number in range(300)] + [b"b\\xff", b"b\xff", "é".encode()]
        client(*(["NAME.PUT", b"/skydns/org/example/service/odd/" + part, '{"host":"10.0.0.1"}'] for part in parts))
        shown = [rf"a\x00{number:03}" for number in range(300)] + [r"b\x5cxff", r"b\xff", "é"]
        self.assertEqual([each["id"] for each in json.loads(self.name("find", "odd", "-o", "json"))], shown)
        lines = self.name("list", "odd.service.example.org").splitlines()
        self.assertEqual([line.split()[0].rpartition("/")[2] for line in lines], shown)

    def test_denials(self):
        self.put("one/two/three/four", {"host": "10.0.0.1"})
        for name in ("one", "two.one", "motd", "addr"):
            self.denies("NOERROR", name, "A")
        for name in ("on", "x.motd", "five.four.three.two.one", "one/two", r"\.txt.motd", "2.node", "x.leader"):
            self.assertIn("aa", self.denies("NXDOMAIN", name, "TXT").flags)
        self.assertRegex(self.dig("none").text, r"\nexample.org.\s+7\s+IN\s+SOA\s+node.example.org. \S+ \d+ .* 7\n")

    def test_own_names(self):
        servers = self.dig("example.org.", "NS")
        self.assertEqual((servers.data, servers.additional[0].data), (["1.node.example.org."], HOST))
        for name in ("node", "1.node", "leader", "names.leader"):
            self.assertEqual(self.dig(name, "SRV").data, [f"10 100 {self.port} 1.node.example.org."])
        self.assertEqual(self.dig("0a000001.addr").data, ["10.0.0.1"])

    def test_the_leader_of_a_group_with_capital_letters(self):
        self.assertEqual(ask(self.port, "GROUP.CREATE", "Orders", "PROTOCOL", "raft", "MEMBERS", "1"), "OK")
        for name in ("Orders.leader", "orders.leader"):
            self.assertEqual(self.dig(name).status, "NOERROR")
        self.assertEqual(until("it has a leader", lambda: self.dig("Orders.leader").data), [HOST])
        self.denies("NXDOMAIN", "order.leader")

    def test_the_metrics_count_queries_and_errors(self):
        def counts():
            with urllib.request.urlopen(f"http://{HOST}:{self.http_port}/metrics", timeout=30) as page:
                return [int(count) for count in re.findall(
                    r'^lockstep_front_(?:requests|errors)_total{.*front="dns".*} (\d+)$', page.read().decode(), re.M)]
        requests, errors = counts()
        self.assertEqual([self.dig(*words).status for words in (["motd", "TXT"], ["none", "+tcp"], ["elsewhere."])],
                         ["NOERROR", "NXDOMAIN", "REFUSED"])
        self.assertEqual(counts(), [requests + 3, errors + 1])

    def test_case_is_ignored_and_echoed(self):
        for name in ("MoTd.eXample.ORG.", "mOtD.example.org."):
            self.assertEqual(self.dig(name, "TXT").answer, [(name, 0, "TXT", '"hello"')])
        self.assertEqual(self.dig("motd", "ANY").data, ['"hello"'])

    def test_aliases_are_bounded(self):
        for number in range(9):
            self.put(f"alias{number}/.cname", {"host": f"alias{number + 1}.example.org"})
        self.put("alias9/.a", {"host": "10.0.0.1"})
        self.assertEqual(len(self.dig("alias1").answer), 9)
        self.assertRegex(self.dig("alias0").text, "(?s)SERVFAIL.*limit of 8")
        self.put("out/.cname", {"host": "elsewhere.test"})
        self.assertEqual(self.dig("out").data, ["elsewhere.test."])

    def test_refusals(self):
        for words in (["motd.example.com.", "TXT"], ["motdexample.org."], [".", "NS"], ["motd", "TXT", "CH"]):
            self.assertEqual(self.dig(*words).status, "REFUSED")
        self.assertEqual(self.dig("motd", "+opcode=notify").status, "NOTIMP")
        self.assertEqual(self.dig("motd", "+edns=1", "+noednsnegotiation").status, "BADVERS")

    def test_truncation_at_the_exact_size(self):
        for option, limit, size in [("+noedns", 512, 464), ("+bufsize=100", 512, 453), ("+bufsize=1232", 1232, 1170),
                                    ("+bufsize=9000", 8192, 8103)]:
            self.put("edge/.txt", {"text": "x" * size})
            self.assertRegex(self.dig("edge", "TXT", "+ignore", option).text, f"(?s)ANSWER: 1.*rcvd: {limit}\n")
            self.put("edge/.txt", {"text": "x" * (size + 1)})
            self.assertIn("tc", self.dig("edge", "TXT", "+ignore", option).flags)
            self.assertEqual(self.dig("edge", "TXT", option).data[0].count("x"), size + 1)

    def test_limits_of_size(self):
        client = Client(self.port)
        self.addCleanup(client.close)
        client(*(["NAME.PUT", f"/skydns/org/example/many/m{i:03}", f'{{"host":"10.0.{i >> 8}.{i & 255}","port":1}}']
                 for i in range(513)))
        response = self.dig("many", "SRV")
        self.assertEqual((len(response.answer), len(response.additional)), (512, 512))
        self.assertIn("limit of 512 entries", response.text)
        self.assertEqual(len(json.loads(self.name("list", "many.example.org", "-o", "json"))), 513)
        for size in (65000, 65279, 65280, 65500):  # the last two do not fit a record
            self.put("large/.txt", {"text": "x" * size})
            self.assertRegex(self.dig("large", "TXT").text, "(?s)SERVFAIL.*limit of 65000 bytes")
        for words, error in [(["/other", "1"], "begins with /skydns/"), (["/skydns/a", "x" * 65537], "65536 bytes"),
                             (["/skydns/a", "1", "1"], "2 to 86400"), (["/skydns/a", "1", "2", "3"], "syntax")]:
            self.assertIn(error, client(["NAME.PUT", *words]))

    def test_malformed_queries(self):
        silent = [b"", message()[:11], message(flags=0x8000)]
        wrong = [message(b""), message(QUESTION[:-1]), message(QUESTION + b"x"), message(b"", questions=0),
                 message(2 * QUESTION, questions=2), message(b"\xc0\x0c\0\20\0\1"), message(b"\100" + 70 * b"\0"),
                 message(128 * b"\1a" + b"\0\0\20\0\1"), message(additional=1), message(QUESTION + OPT, answers=1),
                 message(QUESTION + 2 * OPT, additional=2), message(QUESTION + b"\1a" + OPT, additional=1),
                 message(QUESTION + OPT[:-1] + b"\1", additional=1),
                 message(QUESTION + record("a", 99, 0, bytes(4096)), additional=1),
                 message(QUESTION + 5 * address("a", HOST), additional=5)]
        transfer = message(wire("example.org") + b"\0\xfc\0\1")
        client = self.datagrams()
        client.connect((HOST, self.dns_port))
        for data in silent:
            client.send(data)
        for data, code in [(message(number=1), NOERROR), (transfer, 5), *((data, FORMERR) for data in wrong)]:
            client.send(data)
            response = client.recv(2000)
            self.assertEqual((response[:2], response[3] & 15), (data[:2], code), data)

    def test_a_pipeline_in_pieces_is_answered_before_the_connection_closes(self):
        client = self.connect()
        data = b"".join(framed(message(number=number)) for number in range(1000)) + framed(b"")
        for at in range(0, len(data), 997):
            client.sendall(data[at:at + 997])
        client.shutdown(socket.SHUT_WR)
        with client.makefile("rb") as stream:
            responses = [read_framed(stream) for _ in range(1000)]
            self.assertEqual(stream.read(), b"")
        self.assertEqual(sorted(int.from_bytes(response[:2], "big") for response in responses), list(range(1000)))
        self.assertTrue(all(response.endswith(b"\5hello") for response in responses))

    def test_the_limit_of_connections(self):
        clients = [self.connect() for _ in range(257)]
        self.assertEqual(clients[-1].recv(1), b"")
        until("the log names the limit", lambda: "at most 256 connections" in Path(self.root, "log").read_text())
        self.assertEqual(self.dig("motd", "TXT").data, ['"hello"'])
        for client in clients[:-1]:
            client.shutdown(socket.SHUT_WR)
            self.assertEqual(client.recv(1), b"")
        self.assertEqual(self.dig("motd", "TXT", "+tcp").data, ['"hello"'])

    def test_the_limit_of_an_address(self):
        def connect():
            return self.enterContext(socket.create_connection((HOST, self.dns_port), 30, ("127.0.0.2", 0)))
        operator = Client(self.port)
        self.addCleanup(operator.close)
        self.assertEqual(operator("CONFIG SET maxclients-per-address 1"), "OK")
        self.addCleanup(operator, "CONFIG SET maxclients-per-address 0")
        first = connect()
        first.sendall(framed(message()))
        self.assertTrue(first.recv(1000).endswith(b"hello"))
        self.assertEqual(connect().recv(1), b"")

    def test_a_password_closes_it(self):
        self.assertEqual(self.dig("motd", "TXT").status, "NOERROR")
        operator = Client(self.port)
        self.addCleanup(operator.close)
        self.assertEqual(operator("CONFIG SET requirepass secret"), "OK")
        self.addCleanup(operator, ["CONFIG", "SET", "requirepass", ""])
        self.assertRegex(self.dig("motd", "TXT").text, "(?s)status: REFUSED.*--dns-user")

    def test_wrong_options_and_words(self):
        server = ["server", "--data", f"{self.root}/new", "--listen", f"{HOST}:{self.spare_port}", "--dns-port"]
        for option, value in [("--dns-domain", "a..b"), ("--dns-domain", "."), ("--dns-domain", "a,"),
                              ("--dns-domain", "x" * 64), ("--dns-max-age", "0"), ("--dns-rate", "-1"),
                              ("--dns-negative-ttl", "86401"), ("--dns-user", ""), ("--dns-port", str(self.dns_port))]:
            done = subprocess.run([PROGRAM, *server, str(self.spare_port + PEERS_ABOVE - 1), option, value],
                                  capture_output=True, text=True, check=False, timeout=60)
            self.assertTrue(done.returncode != 0 and option in done.stderr, done.stderr)
        self.assertFalse(os.path.exists(f"{self.root}/new/identity"))
        for words, error in [("set a..b A 10.0.0.1", "is no name"), ("set a.example.org A ::1", "IPv4"),
                             ("set a.example.org MX b", "the types are"),
                             ("set 1.node.example.org TXT x", "themselves"),
                             ("delegate example.org 127.0.0.1", "below it"), ("register web", "needs --port"),
                             ("delegate a.example.org 127.0.0.1:5300", "cannot name a port"),
                             ("delegate a.example.org 127.0.0.300", "is no server"),
                             ("delegate a.example.org 127.0.0.1:0 --recursive", "is no server"),
                             ("delegate a.example.org ns.a.example.org", "inside the delegated zone"),
                             ("set a.example.org CNAME 10.0.1", "expected a name"),
                             ("register a.b --port 1", "a service has a name"), ("find --tag a.b", "--tag"),
                             ("register web --port 1 --check ftp://127.0.0.1", "--check takes")]:
            self.assertIn(error, self.name(*words.split(), status=2))

    def test_unbound_in_front(self):
        self.put("service/web/w1", {"host": "10.0.2.1", "port": 80, "tags": ["v2"]})
        Path(self.root, "unbound.conf").write_text(f"""server:
            interface: {HOST}@{self.spare_port}
            outgoing-interface: {HOST}
            do-ip6: no
            do-not-query-localhost: no
            username: ""
            chroot: ""
            directory: "{self.root}"
            pidfile: ""
            use-syslog: no
            module-config: "iterator"
            qname-minimisation-strict: yes
            use-caps-for-id: yes
            infra-cache-min-rtt: 10000
            unknown-server-time-limit: 10000
            local-zone: "." refuse
            local-zone: "example.org." transparent
        stub-zone:
            name: "example.org."
            stub-addr: {HOST}@{self.dns_port}
        stub-zone:
            name: "."
            stub-addr: {HOST}@{self.dns_port}
        """, encoding="utf-8")
        self.addCleanup(end, subprocess.Popen(["/usr/sbin/unbound", "-d", "-c", f"{self.root}/unbound.conf"],
                                              stderr=subprocess.DEVNULL))

        def through(*words):
            return dig(self.spare_port, "+tcp", *words)
        first = until("it answers", lambda: through("v2.web.service.example.org"), despite=ConnectionError)
        self.assertEqual(first.data, ["10.0.2.1"])
        self.assertEqual(through("_web._tcp.service.example.org", "SRV").data,
                         ["10 100 80 w1.web.service.example.org."])
        for name, status in [("web.service.example.org", "NOERROR"), ("no.example.org", "NXDOMAIN"),
                             ("org", "REFUSED")]:
            self.assertEqual(through(name, "AAAA").status, status)

    def test_dnsperf_loses_nothing(self):
        Path(self.root, "queries").write_text("motd.example.org TXT\nnone.example.org A\n", encoding="utf-8")
        for mode in ("udp", "tcp"):
            done = subprocess.run(["dnsperf", "-s", HOST, "-p", str(self.dns_port), "-d", f"{self.root}/queries", "-m",
                                   mode, "-n", "500", "-q", "20", "-t", "30"],
                                  capture_output=True, text=True, check=True)
            self.assertRegex(done.stdout, r"NOERROR 500 .*NXDOMAIN 500 ")

    def register(self, *words):
        process = subprocess.Popen([PROGRAM, "name", "-p", str(self.port), "register", *words],
                                   stderr=subprocess.DEVNULL)
        self.addCleanup(end, process)
        return process

    def test_a_registration_follows_its_command(self):
        process = self.register("job", "--port", "81", "--lease", "1h", "--", "sleep", "600")
        until("it is there",
              lambda: self.dig("job.service", "SRV").data == ["10 100 81 127-0-0-1-81.job.service.example.org."])
        process.terminate()
        self.assertEqual(process.wait(30), 128 + signal.SIGTERM)
        until("it is gone", lambda: self.dig("job.service").status == "NXDOMAIN")
        self.name("register", "job", "--port", "81", "--lease", "1h", "--", "sh", "-c", "exit 3", status=3)
        until("it is gone again", lambda: self.dig("job.service").status == "NXDOMAIN")
        self.assertIn("cannot run", self.name("register", "job", "--port", "81", "--", f"{self.root}/none", status=127))

    def test_a_name_that_will_not_be_answered_is_warned_of(self):
        def said(*words):
            return subprocess.run([PROGRAM, "name", "-p", str(self.port), *words], capture_output=True, text=True,
                                  check=True, timeout=60).stderr

        def registering(zone):
            return said("register", "web", "--port", "80", "--domain", zone, "--", "true")
        self.assertRegex(registering("example.com"), "no node that is up answers DNS for .*web.service.example.com;")
        self.assertNotRegex(registering("near.example.org"), "DNS|hides")
        for _ in range(2):
            self.assertEqual(said("delegate", "far.example.org", "127.0.0.9"), "")
        self.assertIn("/far/.ns hides", registering("far.example.org"))
        self.assertIn("/far/.ns hides", said("set", "far.example.org", "A", "10.0.0.1"))

    def registered(self, *words, under=()):
        command = [*under, PROGRAM, "name", "-p", str(self.port), "register", *words]
        process = self.enterContext(subprocess.Popen(command, stderr=subprocess.PIPE, text=True))
        self.addCleanup(end, process)
        self.assertTrue(any("is registered" in line for line in process.stderr))
        return process

    def test_a_registration_neither_renews_nor_deletes_another_with_its_id(self):
        def ports():
            return [record.split()[2] for record in self.dig("twin.service", "SRV").data]

        first = self.registered("twin", "--id", "a", "--port", "81", "--lease", "2")
        self.registered("twin", "--id", "a", "--port", "82", "--lease", "2").kill()
        until("the living one is back", lambda: ports() == ["81"])
        end(first)
        old, _ = (self.registered("twin", "--id", "a", "--port", port, "--lease", "1h") for port in ("83", "84"))
        old.terminate()
        self.assertIn("its own --id", old.stderr.read())
        self.assertEqual(ports(), ["84"])

    def test_times_that_would_have_no_effect_are_refused(self):
        for option, value in ("--lease", "5s"), ("--ttl", "500ms"):
            self.assertIn(option, self.name("set", "u.example.org", "A", "10.0.0.1", option, value, status=2))

    def test_a_registration_has_a_ttl_only_on_request(self):
        for service, words, ttl in ("brief", [], 0), ("cached", ["--ttl", "7s"], 7):
            self.registered(service, "--port", "85", "--lease", "1h", *words)
            self.assertEqual([record.ttl for record in self.dig(f"{service}.service").answer], [ttl])

    def test_a_registration_is_removed_although_its_connection_was_closed(self):
        process = self.registered("cut", "--port", "84", "--lease", "1h")
        self.assertGreater(ask(self.port, "CLIENT", "KILL", "TYPE", "normal"), 0)
        process.terminate()
        self.assertEqual(process.wait(30), 0)
        self.assertEqual(ask(self.port, "NAME.LIST", "/skydns/org/example/service/cut"), [])

    def test_a_registration_under_nohup_outlasts_a_hangup(self):
        process = self.registered("kept", "--port", "85", "--id", "a", "--lease", "2",
                                  under=["sh", "-c", 'trap "" HUP; exec "$@"', "-"])
        process.send_signal(signal.SIGHUP)
        ask(self.port, "NAME.DEL", "/skydns/org/example/service/kept/a")
        self.assertTrue(any("is registered" in line for line in process.stderr), "it goes on, and registers again")

    def test_a_registration_in_the_background_of_a_script_outlasts_an_interrupt(self):
        for service, command in [("parent", ["--", "sleep", "600"]), ("alone", [])]:
            process = self.registered(service, "--port", "86", "--id", "a", "--lease", "2", *command,
                                      under=["sh", "-c", 'trap "" INT; exec "$@"', "-"])
            process.send_signal(signal.SIGINT)
            key = f"/skydns/org/example/service/{service}/a"
            ask(self.port, "NAME.DEL", key)
            until("it registers again", functools.partial(ask, self.port, "NAME.LIST", key))

    def test_a_registration_follows_its_check(self):
        class Health(http.server.BaseHTTPRequestHandler):
            status = 200

            def do_GET(self):
                self.send_response_only(Health.status if self.path == "/up?x" else 404)
                self.end_headers()
        server = self.enterContext(http.server.HTTPServer((HOST, 0), Health))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        self.register("api", "--port", "82", "--host", "::1", "--lease", "2", "--check",
                      f"http://{HOST}:{server.server_port}/up?x")
        for Health.status, data in [(200, ["::1"]), (503, []), (204, ["::1"])]:
            until(f"the answer is {data}", lambda: self.dig("api.service", "AAAA").data == data)

    def test_a_check_passes_over_interim_responses(self):
        hints, good = b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n", b"HTTP/1.1 200 OK\r\n\r\n"
        for response, said in [(hints + good, "is registered"), (b"HTTP/1.1 100 Continue\n\n" + good, "is registered"),
                               (2 * hints + b"HTTP/1.1 503 No\r\n\r\n", "status 503"), (hints, "has closed"),
                               (b"HTTP/1.1 101 Switching\r\n\r\n" + good, "status 101"),
                               (500 * hints + good, "over the limit")]:
            server = self.enterContext(socket.create_server((HOST, 0)))
            server.settimeout(30)
            process = self.enterContext(subprocess.Popen(
                [PROGRAM, "name", "-p", str(self.port), "register", "hints", "--port", "87", "--lease", "1h", "--check",
                 f"http://{HOST}:{server.getsockname()[1]}"], stderr=subprocess.PIPE, text=True))
            self.addCleanup(end, process)
            with server.accept()[0] as connection:
                connection.recv(4096)
                connection.sendall(response)
            self.assertIn(said, process.stderr.readline())
            process.terminate()


class Rights(Served):
    OPTIONS = ("--dns-user", "dns", "--dns-rate", "1")

    def test_users(self):
        self.put("open/.txt", {"text": "yes"})
        self.put("secret/.txt", {"text": "no"})
        self.assertRegex(self.dig("open", "TXT", "+tcp").text, "(?s)REFUSED.*--dns-user does not exist")
        ask(self.port, "ACL", "SETUSER", "dns", "on", "%R~*")
        self.assertEqual(self.dig("secret", "TXT", "+tcp").data, ['"no"'])
        ask(self.port, "ACL", "SETUSER", "dns", "resetkeys", "%R~/skydns/org/example/open/*")
        self.assertEqual(self.dig("open", "TXT", "+tcp").data, ['"yes"'])
        self.denies("NXDOMAIN", "secret", "TXT", "+tcp")
        ask(self.port, "ACL", "SETUSER", "web", "on", ">pw", "+@all", "~/skydns/org/example/open/*")
        client = Client(self.port)
        self.addCleanup(client.close)
        client("AUTH web pw")
        for words in ("PUT /skydns/org/example/secret/.txt x", "DEL /skydns/a", "RENEW /skydns/a"):
            self.assertIn("NOPERM", client(f"NAME.{words}"))
        self.assertEqual(client("NAME.LIST /skydns")[::2], ["/skydns/org/example/open/.txt"])
        ask(self.port, "ACL", "SETUSER", "web", "(+get ~/skydns/*)", "(+name.del ~/skydns/a)")
        self.assertIn("NOPERM", client("NAME.PUT /skydns/a x"), "one selector must allow the command and the key")
        self.assertEqual(client("NAME.DEL /skydns/a"), 0)
        self.assertEqual(client("NAME.LIST /skydns")[::2], ["/skydns/org/example/open/.txt"])

    def test_a_registration_needs_only_the_commands_of_names(self):
        ask(self.port, "ACL", "SETUSER", "job", "on", ">pw", "+name.put", "+name.renew", "+name.del", "~/skydns/job/*")
        subprocess.run([PROGRAM, "name", "-p", str(self.port), "--user", "job", "register", "a", "--port", "80",
                        "--domain", "job", "--", "true"], env={**os.environ, "REDISCLI_AUTH": "pw"},
                       capture_output=True, check=True, timeout=60)

    def test_a_registration_that_may_not_read_is_renewed_while_another_node_is_down(self):
        def calls(command):
            found = re.search(rf"cmdstat_{command}:calls=(\d+)", ask(self.port, "INFO", "commandstats"))
            return int(found[1]) if found else 0

        ask(self.port, "ACL", "SETUSER", "cron", "on", ">pw", "+name.put", "+name.renew", "+name.del", "~/skydns/*")
        down = self.enterContext(socket.socket())
        down.bind((HOST, 0))
        addresses = f"{HOST}:{self.port},{HOST}:{down.getsockname()[1]}"
        before = calls("name.renew")
        command = [PROGRAM, "name", "-a", addresses, "--user", "cron", "register", "a", "--port", "80", "--domain",
                   "cron", "--lease", "2"]
        process = self.enterContext(subprocess.Popen(command, env={**os.environ, "REDISCLI_AUTH": "pw"},
                                                     stderr=subprocess.DEVNULL))
        self.addCleanup(end, process)
        until("it has renewed three times", lambda: calls("name.renew") >= before + 3)

    def test_a_machine_over_its_rate_is_sent_to_tcp(self):
        def truncated(client):
            client.sendto(message(), (HOST, self.dns_port))
            return client.recv(2000) == message(flags=0x8200)
        client = self.datagrams()
        self.assertFalse(truncated(client))
        until("it is over its rate", lambda: truncated(client))
        self.assertIn(False, [truncated(self.datagrams(f"127.0.0.{host}")) for host in (2, 3, 4)])


def again_if_late(test):
    """A reply that this test sends too late counts as none. A new server has another port, so nothing is cached."""
    @functools.wraps(test)
    def attempts(self):
        for _ in range(4):
            try:
                return test(self)
            except (AssertionError, IndexError):
                if not self.late:
                    raise
            self.setUp()
        return test(self)
    return attempts


class Delegations(Served):
    def setUp(self):
        self.late = False
        self.server = self.datagrams()
        self.pool = self.enterContext(ThreadPoolExecutor(4))
        self.name("delegate", "sub.example.org", "%s:%d" % self.server.getsockname(), "--recursive")

    def dig(self, name, *words):
        began = time.monotonic()
        response = super().dig(name, *words)
        self.late |= time.monotonic() - began >= TRY_S
        return response

    def resolve(self, name, *replies):
        """Asks for the address of NAME.sub, and gives the same replies to each question for it that comes."""
        asked = self.pool.submit(self.dig, f"{name}.sub")
        self.questions = []
        self.server.settimeout(0.02)
        while not asked.done():
            try:
                query, sender = self.server.recvfrom(2000)
            except TimeoutError:
                continue
            self.questions.append((query[:2], sender))
            for reply in replies:
                reply(query, sender)
        return asked.result()

    def reply(self, answer=(), authority=(), additional=(), flags=0x8400, number=0, question=None, source=None):
        def send(query, sender):
            body = (question or query[12:-len(OPT)]) + b"".join([*answer, *authority, *additional])
            (source or self.server).sendto(message(body, int.from_bytes(query[:2], "big") ^ number, flags, 1,
                                                   len(answer), len(authority), len(additional)), sender)
        return send

    def test_referral(self):
        self.name("delegate", "ref.example.org", "127.0.0.9", "ns.elsewhere.test", "--ttl", "40")
        self.put("ref/hidden/.a", {"host": "10.0.0.1"})
        response = self.dig("hidden.ref")
        self.assertEqual((response.status, response.flags, response.answer), ("NOERROR", ["qr", "rd"], []))
        self.assertEqual(response.authority, [("ref.example.org.", 40, "NS", "7f000009.addr.example.org."),
                                              ("ref.example.org.", 40, "NS", "ns.elsewhere.test.")])
        self.assertEqual(response.additional, [("7f000009.addr.example.org.", 40, "A", "127.0.0.9")])
        self.denies("NOERROR", "ref", "DS")
        self.assertEqual(self.dig("x.sub", "+norecurse").authority[0].type, "NS")

    def test_the_glue_of_a_referral_is_in_the_zone_that_refers(self):
        self.name("delegate", "1.10.in-addr.arpa", "127.0.0.9")
        server = "7f000009.addr.10.in-addr.arpa."
        response = self.dig("3.2.1.10.in-addr.arpa.", "PTR")
        self.assertEqual((response.authority[0].data, response.additional), (server, [(server, 60, "A", "127.0.0.9")]))
        self.assertEqual(self.dig(server).data, ["127.0.0.9"])
        self.denies("NOERROR", "addr.10.in-addr.arpa.")
        self.denies("NXDOMAIN", "x.addr.10.in-addr.arpa.")
        self.name("set", "x.addr.10.in-addr.arpa", "TXT", "kept")
        self.assertEqual(self.dig("x.addr.10.in-addr.arpa.", "TXT").data, ['"kept"'])

    @again_if_late
    def test_answers_are_cached_until_their_ttl_ends(self):
        first = self.resolve("a", self.reply([address("a.sub.example.org", "10.0.0.1", 1000)]))
        self.assertEqual((first.data, first.flags), (["10.0.0.1"], ["qr", "rd", "ra"]))
        until("the TTL falls", lambda: self.resolve("a").answer[0].ttl < first.answer[0].ttl < 1000)
        self.resolve("b", self.reply([address("b.sub.example.org", "10.0.0.1", 1)]))
        newer = self.reply([address("b.sub.example.org", "10.0.0.2", 0)])
        until("the record ends", lambda: self.resolve("b", newer).data == ["10.0.0.2"])
        self.resolve("b", newer)
        self.assertTrue(self.questions, "a TTL of 0 is not cached")

    @again_if_late
    def test_denials_are_cached_by_their_soa(self):
        for name, flags, status in [("none", 0x8403, "NXDOMAIN"), ("empty", 0x8400, "NOERROR")]:
            self.resolve(name, self.reply(authority=[soa("sub.example.org", 5000, 900)], flags=flags))
            again = self.resolve(name)
            self.assertEqual((again.status, self.questions), (status, []))
            self.assertIn(again.authority[0].ttl, range(600, 900))
        for flags, status in [(0x8403, "NXDOMAIN"), (0x8400, "NOERROR")]:  # without an SOA, so each is asked for anew
            self.assertEqual(self.resolve("bare", self.reply(flags=flags)).status, status)
        foreign = self.reply(authority=[soa("org", 900, 900)], flags=0x8403)
        self.assertEqual(self.resolve("x", foreign).status, "SERVFAIL")

    @again_if_late
    def test_what_does_not_fit_the_question_is_ignored(self):
        wrong = [address("f.sub.example.org", "10.6.6.6")]
        response = self.resolve(
            "f", self.reply(wrong, number=1), self.reply(wrong, source=self.datagrams()),
            self.reply(wrong, flags=0x0400), self.reply([wrong[0][:-1]]),
            self.reply(wrong, question=wire("g.sub.example.org") + b"\0\1\0\1"),
            self.reply([record("f.sub.example.org", CNAME, 100, wire("bank.example.org")),
                        address("bank.example.org", "10.6.6.6"), address("other.sub.example.org", "10.6.6.6")],
                       additional=[address("bank.example.org", "10.6.6.6")]))
        self.assertEqual((response.data, response.additional), (["bank.example.org."], []))

    @again_if_late
    def test_failures_end_and_each_try_has_its_own_id_and_port(self):
        self.assertRegex(self.resolve("r", self.reply(flags=0x8005)).text, "(?s)SERVFAIL.*fail or refuse")
        self.assertEqual(len(self.questions), 4)
        self.assertTrue(all(len(set(each)) > 1 for each in zip(*self.questions)), self.questions)
        self.server.close()
        self.assertRegex(self.dig("c.sub").text, "(?s)SERVFAIL.*cannot be reached")

    @again_if_late
    def test_a_truncated_answer_is_asked_for_over_tcp(self):
        place = HOST, free_ports(1)
        self.server = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        self.server.bind(place)
        listener = self.enterContext(socket.create_server(place))
        listener.settimeout(30)
        self.name("delegate", "sub.example.org", "%s:%d" % place, "--recursive")
        truncate, hosts = self.reply(flags=0x8600), {f"10.0.0.{number}" for number in range(100)}

        def by_tcp(*_):
            with listener.accept()[0] as connection, connection.makefile("rb") as stream:
                query = read_framed(stream)
                body = query[12:-len(OPT)] + b"".join(address("t.sub.example.org", host) for host in hosts)
                connection.sendall(framed(message(body, int.from_bytes(query[:2], "big"), 0x8400, 1, len(hosts))))
        self.assertEqual(set(self.resolve("t", truncate, by_tcp).data), hosts)
        listener.close()
        self.assertRegex(self.resolve("u", truncate).text, "(?s)SERVFAIL.*none over TCP")

    @again_if_late
    def test_a_failure_is_cached(self):
        def is_cached(name):
            self.resolve(name, self.reply(flags=0x8002))
            again = self.resolve(name, self.reply(flags=0x8002))
            self.assertRegex(again.text, "(?s)status: SERVFAIL.*fail or refuse")
            return not self.questions
        self.assertTrue(any(is_cached(f"failing{number}") for number in range(5)))  # a slow machine may miss the time

    @again_if_late
    def test_referrals_are_followed_downwards_only(self):
        def referral(zone, server="ns.sub.example.org"):
            return self.reply(authority=[record(zone, NS, 9, wire(server))], additional=[address(server, HOST)],
                              flags=0x8000)

        def in_turn(*replies):
            rest = list(replies)
            return lambda *asked: (rest.pop(0) if len(rest) > 1 else rest[0])(*asked)
        found = self.resolve("x.d", in_turn(referral("d.sub.example.org"),
                                            self.reply([address("x.d.sub.example.org", "10.0.0.4")])))
        self.assertEqual(found.data, ["10.0.0.4"])
        for number, reply in enumerate([referral("sub.example.org"), referral("org"), referral("e.sub.example.org"),
                                        referral("d.sub.example.org", "ns.elsewhere.test")]):
            self.assertRegex(self.resolve(f"y{number}.d", reply).text, "(?s)SERVFAIL.*no referral with glue")
        zones = ["d." * depth + "sub.example.org" for depth in range(1, 10)]
        deep = self.resolve("d." * 9 + "d", in_turn(*(referral(zone, zone) for zone in zones)))
        self.assertIn("limit of 8 referrals", deep.text)

    def test_a_circle_ends(self):
        self.name("delegate", "sub.example.org", f"{HOST}:{self.dns_port}", "--recursive")
        self.assertRegex(self.dig("x.sub", "+tcp").text, "(?s)SERVFAIL.*not answered in time")

        def is_quiet():
            before = self.figure("requests")
            time.sleep(1)  # longer than a try
            return self.figure("requests") == before
        until("the node no longer asks itself", is_quiet)


if __name__ == "__main__":
    unittest.main()
