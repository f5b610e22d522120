#!/usr/bin/python3
# test: long
"""Nodes as sentinels: their replies beside those of Redis' and Valkey's sentinels, their events, and their faults.

usage: sentinel_test.py [CLASS[.test_NAME]]...

tests/failover_test.py has the real clients. Here a node is partitioned by stopping all others.
"""
import contextlib
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from support.cluster import Cluster
from support.conda import conda_program
from support.ports import free_ports
from support.program import PROGRAM, serve_cluster_clients_too
from support.resp import Client, Error, Map, ask, talk
from support.waiting import until

ADDRESS = "SENTINEL GET-MASTER-ADDR-BY-NAME"
OPTIONS = ("--poll-time", "0")


def fields(entry):
    return dict(zip(entry[::2], entry[1::2]))


def address_of(node):
    return ["127.0.0.1", str(node.port)]


def named_by(node, name="mymaster"):
    return ask(node.port, *ADDRESS.split(), name)


def master_among(nodes):
    """Waits until these nodes name the same one of them."""
    def agreed():
        named = [named_by(node) for node in nodes]
        return next((node for node in nodes if named == [address_of(node)] * len(nodes)), None)

    return until("the nodes name the same master", agreed)


def hear_until(subscriber, channel, pattern):
    """Skips other events, such as those of elections that the test has not caused."""
    while True:
        *_, heard, message = subscriber.hear()
        if heard == channel and re.fullmatch(pattern, message):
            return


def is_closed(client):
    try:
        while True:
            client.read()
    except ConnectionError:
        return True


def shape(reply):
    """A reply with its types and its fields' names, but without the ids, ports and times."""
    if isinstance(reply, list):
        return type(reply).__name__, [shape(element) for element in reply]
    if isinstance(reply, bytes):
        return re.sub(rb"\d+", b"N", re.sub(rb"^[0-9a-f]{40}$", b"ID", reply))
    return repr(reply)


class Case(unittest.TestCase):
    def cluster(self, protocol, *options):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        return self.enterContext(Cluster(folder, protocol, *OPTIONS, *options))

    def client(self, port, source=None):
        return self.enterContext(contextlib.closing(Client(port, source=source)))

    def process(self, *command):
        process = subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def single_node(self, *options):
        port = free_ports(1)
        self.process(PROGRAM, "server", "--init", "--id", 1, "--listen", f"127.0.0.1:{port}", "--data",
                     self.enterContext(tempfile.TemporaryDirectory()), "--request-timeout", "30s", *OPTIONS, *options)
        until("the node serves", lambda: (talk(port, "AUTH secret", "SET a 1") or [None])[-1] == "OK")
        return port


class Replies(Case):
    COMMANDS = ["SENTINEL MASTERS", "SENTINEL MASTER mymaster", "SENTINEL MASTER other", "SENTINEL MASTER",
                "SENTINEL REPLICAS mymaster", "sentinel slaves mymaster", "SENTINEL REPLICAS other",
                "SENTINEL SENTINELS mymaster", "SENTINEL SENTINELS other", f"{ADDRESS} mymaster", f"{ADDRESS} MYMASTER",
                "SENTINEL CKQUORUM mymaster", "SENTINEL CKQUORUM other", "SENTINEL MYID", "SENTINEL NOTHING",
                "SENTINEL"]
    OF_VALKEY = ["SENTINEL PRIMARIES", "SENTINEL PRIMARY mymaster", "SENTINEL GET-PRIMARY-ADDR-BY-NAME mymaster"]

    def start_real(self, product):
        """A master, two replicas and three sentinels. Returns the port of a sentinel."""
        program, first = conda_program(product, f"{product}-server"), free_ports(6)
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for port in range(first, first + 3):
            self.process(program, "--bind", "127.0.0.1", "--port", port, "--dir", folder, "--dbfilename", port,
                         "--save", "", "--repl-diskless-sync-delay", 0,
                         *(["--replicaof", "127.0.0.1", first] if port > first else []))
        until("the replicas follow", lambda: all(
            (ask(port, "ROLE") or [])[3:4] == ["connected"] for port in (first + 1, first + 2)))
        for port in range(first + 3, first + 6):
            file = folder / f"{port}.conf"
            file.write_text(f"bind 127.0.0.1\nport {port}\nsentinel monitor mymaster 127.0.0.1 {first} 2\n")
            self.process(program, file, "--sentinel")
            until("the sentinel listens", lambda: ask(port, "PING"))
        return first + 3

    def test_beside_real_sentinels(self):
        real_ports = {product: self.start_real(product) for product in ("redis", "valkey")}
        cluster = self.cluster("raft", "--sentinel-master-name", "mymaster")
        for product, port in real_ports.items():
            for version in "23":
                real, own = self.client(port), self.client(cluster.nodes[0].port)
                real.call(f"HELLO {version}")
                own.call(f"HELLO {version}")
                for command in self.COMMANDS + (self.OF_VALKEY if product == "valkey" else []):
                    # The real sentinels need some seconds to find each other.
                    until(f"{product} in RESP{version}: {command}", despite=AssertionError, condition=lambda: (
                        self.assertEqual(shape(own.call(command)), shape(real.call(command))), True))
        self.assertIsInstance(own.call("SENTINEL MASTER mymaster"), Map)
        self.assertIn("leader transfer", own("SENTINEL FAILOVER mymaster"))

        subscribing = ["SUBSCRIBE +switch-master +sdown +sdown", "PSUBSCRIBE [-+]odown", "PING", "UNSUBSCRIBE -tilt",
                       "PUNSUBSCRIBE", "PUNSUBSCRIBE", "UNSUBSCRIBE +sdown", "UNSUBSCRIBE", "PING"]
        transcripts = []
        for port in (real_ports["valkey"], cluster.nodes[0].port):
            client = self.client(port)
            client.send(*subscribing)
            transcripts.append([repr(client.read()) for _ in range(len(subscribing) + 2)])
        self.assertEqual(*transcripts)


class OneNode(Case):
    def test_info_does_not_pass_the_node_off_as_a_sentinel(self):
        port = self.single_node()
        client = self.client(port)
        self.assertEqual(client("INFO SENTINEL", "info sentinel"), ["", ""])
        self.assertRegex(client("INFO server sentinel"), r"(?s)^# Server.*\r\n\r\n# Sentinel.*name=mymaster,status=ok")
        client(f"{ADDRESS} mymaster")
        self.assertRegex(client("INFO sentinel"), r"(?s)^# Sentinel.*name=mymaster,status=ok")
        self.assertEqual(self.client(port)("INFO SENTINEL"), "")

    def test_names(self):
        port = self.single_node("--cluster-name", "orders", "--advertise", "[fd00::1]:7001")
        client = self.client(port)
        self.assertEqual([fields(entry)["name"] for entry in client("SENTINEL MASTERS")], ["mymaster", "orders"])
        self.assertEqual(client(f"{ADDRESS} orders", "SENTINEL REPLICAS orders", "SENTINEL SENTINELS orders"),
                         [["fd00::1", "7001"], [], []])
        client = self.client(self.single_node("--sentinel-master-name", "cache,queue"))
        self.assertEqual([bool(client(f"{ADDRESS} {name}")) for name in ("cache", "queue", "mymaster", "lockstep")],
                         [True, True, False, False])

    def test_logins(self):
        port = self.single_node("--requirepass", "secret")
        stranger = self.client(port)
        self.assertEqual(stranger(f"{ADDRESS} mymaster"), ["127.0.0.1", str(port)])
        for command in ("GET a", "PING", "SUBSCRIBE +sdown news", "PSUBSCRIBE *", "PSUBSCRIBE +*", "SENTINEL RESET *"):
            self.assertRegex(stranger(command), "^-NOAUTH", command)
        self.assertEqual(stranger("SUBSCRIBE +sdown", "PING"), [["subscribe", "+sdown", 1], ["pong", ""]])
        self.assertRegex(stranger("SUBSCRIBE news"), "^-NOAUTH")

        # Neither an event that a client forges, nor a change of the users, reaches such a subscriber.
        operator, listener, user = self.client(port), self.client(port), self.client(port)
        self.assertEqual(operator("AUTH secret", "ACL SETUSER app on >word +get ~*"), ["OK", "OK"])
        self.assertEqual(user("AUTH app word", f"{ADDRESS} other", "SUBSCRIBE +sdown"),
                         ["OK", None, ["subscribe", "+sdown", 1]])
        listener("AUTH secret", "PSUBSCRIBE *")
        self.assertEqual(operator("ACL SETUSER app +set", "PUBLISH +sdown forged"), ["OK", 1])
        self.assertEqual(listener.hear()[-1], "forged")
        self.assertEqual([stranger("PING"), user("PING")], [["pong", ""]] * 2)

        client = self.client(self.single_node("--requirepass", "secret", "--sentinel-login", "yes"))
        for command in ("SENTINEL MASTERS", "SUBSCRIBE +sdown"):
            self.assertIsInstance(client.call(command), Error)
        self.assertEqual(client("AUTH secret", "SUBSCRIBE +sdown"), ["OK", ["subscribe", "+sdown", 1]])

    def test_events_and_channels_on_one_connection(self):
        port = self.single_node()
        client = self.client(port)
        self.assertEqual(client("SUBSCRIBE +sdown", "PSUBSCRIBE [-+]odown", "SUBSCRIBE news", "SUBSCRIBE +slave"),
                         [["subscribe", "+sdown", 1], ["psubscribe", "[-+]odown", 2], ["subscribe", "news", 3],
                          ["subscribe", "+slave", 4]])
        self.assertEqual(ask(port, "PUBLISH", "news", "hello"), 1)
        self.assertEqual(client.hear(), ["message", "news", "hello"])
        self.assertEqual(client("UNSUBSCRIBE +sdown"), ["unsubscribe", "+sdown", 3])


class Faults(Case):
    def check_kill(self, cluster):
        listeners = {node: (self.client(node.port), self.client(node.port)) for node in cluster.nodes}
        for subscriber, everything in listeners.values():
            subscriber("SUBSCRIBE +switch-master")
            subscriber.send("PSUBSCRIBE [-+]sdown")
            everything(f"{ADDRESS} mymaster", "PSUBSCRIBE *")
        old = master_among(cluster.nodes)
        others = [node for node in cluster.nodes if node is not old]
        subscriber, everything = listeners[others[0]]
        old.kill()
        new = master_among(others)
        until("the master takes writes", lambda: ask(new.port, "SET", "a", "1") == "OK")
        for listener in (subscriber, everything):
            hear_until(listener, "+switch-master", rf"mymaster 127.0.0.1 \d+ 127.0.0.1 {new.port}")
        replica = rf"slave 127.0.0.1:{old.port} 127.0.0.1 {old.port} @ lockstep 127.0.0.1 \d+"
        hear_until(subscriber, "+sdown", replica)
        until("the dead node is a replica that is down", lambda: "s_down,slave,disconnected" in [
            fields(entry)["flags"] for entry in ask(new.port, "SENTINEL", "REPLICAS", "mymaster") or []
            if fields(entry)["port"] == str(old.port)])
        old.start()
        hear_until(subscriber, "-sdown", rf"sentinel 0+{old.number} 127.0.0.1 {old.port} @ mymaster .*")

    def check_partition(self, cluster, meanwhile=lambda: None):
        alone = master_among(cluster.nodes)
        others = [node for node in cluster.nodes if node is not alone]
        direct, subscriber = self.client(alone.port, "127.0.0.3"), self.client(alone.port, "127.0.0.2")
        subscriber("SUBSCRIBE +sdown")
        # This client's machine asks another node than the one that it is sent to.
        self.client(others[0].port, "127.0.0.2")(f"{ADDRESS} mymaster")
        until("the question has been passed on", lambda: ask(others[0].port, "SET", "a", "1") == "OK")
        master_among(cluster.nodes)  # a node that is in an election already would publish no +sdown
        sent = self.client(alone.port, "127.0.0.2")
        self.assertEqual([sent("PING"), direct("PING")], ["PONG"] * 2)
        for node in others:
            node.stop()
        hear_until(subscriber, "+sdown", r"master mymaster 127.0.0.1 \d+")
        self.assertTrue(is_closed(sent))
        self.assertEqual(direct("PING"), "PONG")

        late = self.client(alone.port)
        until("the others are down", lambda: all(
            "s_down" in fields(entry)["flags"] for entry in late("SENTINEL SENTINELS mymaster")))
        until("it is partitioned", lambda: str(late("SENTINEL MASTER mymaster")).startswith("-CLUSTERDOWN"))
        self.assertIsNone(late(f"{ADDRESS} mymaster"))
        self.assertRegex(late("SENTINEL CKQUORUM mymaster"), "^-NOQUORUM")
        masters = [fields(entry) for entry in late("SENTINEL MASTERS")]
        self.assertNotIn(str(alone.port), [entry["port"] for entry in masters])
        for entry in masters + [fields(entry) for entry in late("SENTINEL REPLICAS mymaster")]:
            self.assertIn("s_down", entry["flags"])
        self.assertEqual(late("PSUBSCRIBE [-+]sdown"), ["psubscribe", "[-+]sdown", 1])
        meanwhile()
        for node in others:
            node.resume()
        hear_until(late, "-sdown", "sentinel .*")
        master_among(cluster.nodes)

    def test_raft(self):
        cluster = self.cluster("raft")
        self.check_kill(cluster)
        self.check_partition(cluster)

    def test_paxos(self):
        cluster = self.cluster("paxos")
        self.check_kill(cluster)
        self.check_partition(cluster)

    def test_pbft_and_its_gateway(self):
        cluster = self.cluster("pbft")
        gateway = cluster.gateway
        self.assertEqual(master_among([gateway]), gateway)
        self.assertEqual(talk(gateway.port, "SENTINEL REPLICAS mymaster", "SENTINEL SENTINELS mymaster"), [[], []])
        subscriber = self.client(gateway.port)
        subscriber("SUBSCRIBE +sdown", "SUBSCRIBE -sdown")
        master_among([gateway])

        def gateway_cannot_serve():
            hear_until(subscriber, "+sdown", f"master mymaster 127.0.0.1 {gateway.port}")
            until("it does not name itself to cluster clients either",
                  lambda: str(ask(gateway.port, "CLUSTER", "SLOTS")).startswith("-CLUSTERDOWN"))

        self.check_partition(cluster, gateway_cannot_serve)
        hear_until(subscriber, "-sdown", f"master mymaster 127.0.0.1 {gateway.port}")
        old = master_among(cluster.nodes)
        old.kill()
        master_among([node for node in cluster.nodes if node is not old])

    def test_replicas_and_groups(self):
        cluster = self.cluster("raft")

        def role_at_replica(source):
            master = master_among(cluster.nodes)
            replica = next(node for node in cluster.nodes if node is not master)
            with contextlib.closing(Client(master.port, source="127.0.0.2")) as asker:
                asker("SENTINEL REPLICAS mymaster")
            with contextlib.closing(Client(replica.port, source=source)) as client:
                role = client("ROLE")
                return role[0] if role[0] == "master" or role[2] == master.port else None

        until("a replica calls itself one", lambda: role_at_replica("127.0.0.2") == "slave")
        self.assertEqual(role_at_replica("127.0.0.3"), "master")

        leader = master_among(cluster.nodes)
        member = next(node for node in cluster.nodes if node is not leader)
        create = f"GROUP.CREATE carts PROTOCOL raft K 0 MEMBERS {member.number} PREFIX cart:"
        until("the group is made", lambda: "carts" in str((talk(member.port, create, "GROUP.LIST") or [""])[-1]))
        until("the master has all keys", lambda: master_among(cluster.nodes) is member)
        until("it takes them", lambda: ask(member.port, "SET", "cart:1", "a") == "OK")
        self.assertEqual(ask(leader.port, "SENTINEL", "REPLICAS", "mymaster"), [])


if __name__ == "__main__":
    serve_cluster_clients_too()
    unittest.main()
