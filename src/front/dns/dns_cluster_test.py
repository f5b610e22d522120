#!/usr/bin/python3
# test: quick
"""The DNS front in clusters on loopback, while nodes join and fail, and in the example of three levels."""

import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(SOURCE / "tests"))
from support.cluster import Cluster  # noqa: E402
from support.dns import HOST, dig, end, lockstep  # noqa: E402
from support.ports import PEERS_ABOVE, free_ports  # noqa: E402
from support.program import PROGRAM  # noqa: E402
from support.resp import ask  # noqa: E402
from support.waiting import make_nodes_patient, until  # noqa: E402


def setUpModule():
    make_nodes_patient()


class Failures(unittest.TestCase):
    def test_failover_a_dead_service_and_a_lost_quorum(self):
        cluster = Cluster(self.enterContext(tempfile.TemporaryDirectory()), "raft", "--log-size", "16mb")
        ports = {node: free_ports(1) for node in cluster.nodes}
        for node, port in ports.items():
            node.more = ["--dns-port", str(port)]
        self.enterContext(cluster)

        def instances(node):
            return [data.split()[2] for data in dig(ports[node], "web.service.lockstep", "SRV").data]

        def leader(node):
            data = dig(ports[node], "names.leader.lockstep", "SRV").data
            return data and cluster.nodes[int(data[0].split()[3].split(".")[0]) - 1]
        first = until("the names have a leader", lambda: leader(cluster.nodes[0]))
        second, third = (node for node in cluster.nodes if node is not first)
        services = [subprocess.Popen([PROGRAM, "name", "-p", str(first.port), "register", "web", "--port", port,
                                      "--lease", "3"], stderr=subprocess.DEVNULL) for port in ("81", "82")]
        for service in services:
            self.addCleanup(end, service)
        until("both are there", lambda: instances(second) == ["81", "82"])
        until("all are name servers", lambda: len(dig(ports[second], "lockstep", "NS").data) == 3)
        first.kill()
        end(services[0])
        until("another node leads", lambda: leader(second) in (second, third))
        until("only the dead service is gone", lambda: instances(second) == instances(third) == ["82"])
        until("two nodes are listed", lambda: len(dig(ports[second], "node.lockstep", "SRV").data) == 2)
        until("it is renewed", lambda: ask(second.port, "NAME.RENEW", "/skydns/lockstep/service/web/127-0-0-1-82") == 3)
        third.kill()
        until("it is alone", lambda: len(dig(ports[second], "node.lockstep", "SRV").data) == 1)
        self.assertEqual(instances(second), ["82"])
        self.assertRegex(self.first_complaint(second.port), "no quorum.*lockstep status.*trying again")
        until("it vouches no more", lambda: dig(ports[second], "web.service.lockstep").status == "SERVFAIL")

    def start_node(self, port, *options):
        root = self.enterContext(tempfile.TemporaryDirectory())
        self.addCleanup(end, subprocess.Popen(
            [PROGRAM, "server", "--data", root, "--listen", f"{HOST}:{port}", "--log-size", "16mb", "--id", "1",
             "--peers", f"1={HOST}:{port + PEERS_ABOVE}", "--init", *options], stderr=subprocess.DEVNULL))

    def test_a_registration_waits_for_the_first_node_and_takes_its_zone(self):
        port = free_ports(2)
        self.assertIn(str(port), lockstep("name", "-p", str(port), "find", status=1))
        self.assertRegex(self.first_complaint(port), f"{port}.*trying again until")
        self.start_node(port, "--dns-port", str(port + 1), "--dns-domain", "example.org")
        until("it is there", lambda: dig(port + 1, "late.service.example.org", "+tcp").data == [HOST],
              despite=ConnectionError)
        self.assertEqual(ask(port, "NAME.LIST", "/skydns/lockstep"), [])

    def test_names_that_are_dropped_and_begun_again_are_not_answered_from_the_cache(self):
        port = free_ports(2)
        self.start_node(port, "--dns-port", str(port + 1))
        for host in "10.0.0.1", "10.0.0.2":  # both have the revision 2
            until("it is set", lambda: ask(port, "NAME.PUT", "/skydns/lockstep/db", f'{{"host":"{host}"}}') == "OK")
            self.assertEqual(until("it answers", lambda: dig(port + 1, "db.lockstep").data), [host])
            self.assertEqual(ask(port, "GROUP.DROP", "names"), "OK")

    def test_a_read_replica_names_the_leader_and_is_a_server_only_with_the_names(self):
        port, copy = free_ports(2), free_ports(2)
        self.start_node(port, "--dns-port", str(port + 1), "--dns-domain", "lockstep,own.test")
        until("it answers", lambda: dig(port + 1, "leader.lockstep", "+tcp").data, despite=ConnectionError)
        root = self.enterContext(tempfile.TemporaryDirectory())
        self.addCleanup(end, subprocess.Popen(
            [PROGRAM, "server", "--data", root, "--listen", f"{HOST}:{copy}", "--log-size", "16mb", "--replica",
             "--join", f"{HOST}:{port}", "--dns-port", str(copy + 1)], stderr=subprocess.DEVNULL))
        until("the replica writes", lambda: ask(copy, "SET", "k", "v") == "OK", despite=OSError)
        until("the replica answers", lambda: dig(copy + 1, "1.node.lockstep", "+tcp").data, despite=ConnectionError)
        self.assertEqual(until("it names a leader", lambda: dig(copy + 1, "leader.lockstep", "SRV").data),
                         [f"10 100 {port} 1.node.lockstep."])

        servers = ["1.node.lockstep.", "2.node.lockstep."]
        until("both are name servers", lambda: dig(port + 1, "lockstep", "NS").data == servers)
        self.assertEqual(dig(port + 1, "own.test", "NS").data, servers[:1])
        self.assertEqual(ask(port, "MEMBER.ADMIT", "2", f"{HOST}:{copy + PEERS_ABOVE}", "REPLICA", "GROUPS", "x"), "OK")
        until("it has no names", lambda: dig(copy + 1, "lockstep", "NS").status == "SERVFAIL")
        until("it is no name server", lambda: dig(port + 1, "lockstep", "NS").data == servers[:1])
        lockstep("name", "-p", str(copy), "set", "db.lockstep", "A", "10.0.0.1")

    def test_a_forgotten_port_is_named(self):
        port = free_ports(1)
        self.start_node(port)
        until("it serves", lambda: ask(port, "SET", "k", "v") == "OK", despite=OSError)
        until("it complains",
              lambda: re.search("start a node with --dns-port.*trying again", self.first_complaint(port)))
        ask(port, "GROUP.CREATE", "names", "PROTOCOL", "raft", "SERVICE", "names", "MEMBERS", "1")
        until("it warns", lambda: "no node of this cluster answers DNS" in self.first_complaint(port))

    def test_a_group_that_has_taken_the_name_is_named(self):
        port = free_ports(1)
        self.start_node(port)
        until("it serves", lambda: ask(port, "SET", "k", "v") == "OK", despite=OSError)
        self.assertEqual(ask(port, "GROUP.CREATE", "names", "PROTOCOL", "raft", "PREFIX", "name:"), "OK")
        self.assertIn("the group names runs another service", self.first_complaint(port))

    def first_complaint(self, port):
        process = self.enterContext(subprocess.Popen([PROGRAM, "name", "-p", str(port), "register", "late", "--port",
                                                      "83"], stderr=subprocess.PIPE, text=True))
        self.addCleanup(end, process)
        return process.stderr.readline()


class Example(unittest.TestCase):
    def test_three_levels(self):
        done = subprocess.run([SOURCE / "examples" / "three_levels.sh", PROGRAM], capture_output=True, text=True,
                              check=False, timeout=200)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, r"(?s)127.0.1.1 says:\nvu.nl.\s+3600.*127.0.2.1 says:\ncs.vu.nl.\s+60\s.*"
                         r"127.0.3.1 says:\nftp.*192.0.2.11\n.*Recursive.*192.0.2.11\n.*192.0.2.12\nwww.*192.0.2.80\n$")


if __name__ == "__main__":
    unittest.main()
