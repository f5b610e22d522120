#!/usr/bin/python3
"""What the log says of elections, quorums, changes and failed logins, and that users' text stays text."""
# test: long timeout=400
import contextlib
import json
import pathlib
import re
import subprocess
import tempfile
import unittest
import urllib.request

from support.cluster import Cluster
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client, ask, talk
from support.waiting import until

HOSTILE = b'a\x1b[2J\x07\x7f\xc2\x9b\xff\xe2\x80\xae"\\z'
ESCAPED = r"a\x1b[2J\x07\x7f\xc2\x9b\xff\xe2\x80\xae\x22\x5cz"


def lines(path):
    return pathlib.Path(path).read_bytes().decode().split("\n")[:-1]


def events(path, event):
    return [line for line in map(json.loads, lines(path)) if line.get("event") == event]


def count(path, event):
    return sum(line.get("count", 1) for line in events(path, event))


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def client(self, port):
        return self.enterContext(contextlib.closing(Client(port)))

    def assert_is_text(self, data):
        self.assertNotRegex(data.decode().replace("\r\n", "\n"), "[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e]")


class InCluster(Case):
    def cluster(self, protocol, *options):
        return self.enterContext(Cluster(str(self.folder), protocol, "--log-format", "json", *options))

    def story(self, cluster):
        leader = until("there is a leader", cluster.leader)
        witness, other = [node for node in cluster.nodes if node is not leader][:2]
        until("it is logged", lambda: events(witness.log, "leader"))
        leader.kill()
        until("a write succeeds", lambda: ask(witness.port, "SET", "a", "1") == "OK", cluster.healed_s)
        until("the next leader is logged", lambda: events(witness.log, "leader")[-1]["leader"] != leader.number)

        def last_of_quorum():
            return [None, *re.findall(r'"event":"quorum-(\w+)"', "".join(lines(witness.log)))][-1]

        other.kill()
        until("the lost quorum is logged", lambda: last_of_quorum() == "lost")
        other.start()
        until("the regained quorum is logged", lambda: last_of_quorum() == "regained")

    def test_raft(self):
        self.story(self.cluster("raft"))

    def test_paxos(self):
        self.story(self.cluster("paxos"))

    def test_pbft_and_its_gateway(self):
        cluster = self.cluster("pbft")
        gateway = cluster.gateway
        for commands in (["FLUSHALL"], ["MULTI", "ACL SETUSER ann", "EXEC"], ["EVAL redis.call('flushdb') 0"]):
            until(commands, lambda: not str((talk(gateway.port, *commands) or "-")[-1]).startswith("-"))
        said = "".join(line["message"] + "\n" for line in events(gateway.log, "change"))
        self.assertRegex(said, r'"default" at 127.0.0.1:\d+ ran: FLUSHALL\n')
        self.assertIn("ran in a transaction: ACL SETUSER ann\n", said)
        wanted = rf'"default" at 127.0.0.1:\d+ through gateway {gateway.number} ran in a script: FLUSHDB'
        until("a node tells of the script", lambda: any(re.search(wanted, json.loads(line)["message"])
                                                        for node in cluster.nodes for line in lines(node.log)))
        self.flush_behind_a_transaction(cluster)
        self.story(cluster)

    def flush_behind_a_transaction(self, cluster):
        port = cluster.gateway.port
        until("ann may do all", lambda: ask(port, *"ACL SETUSER ann on nopass ~* &* +@all".split()) == "OK")

        def flushed():
            with contextlib.closing(Client(port)) as holder, contextlib.closing(Client(port)) as ann:
                if holder("TX.BEGIN", "SET held 1") != ["OK", "OK"] or ann("AUTH ann any") != "OK":
                    return False
                ann.send(["EVAL", "return redis.call('flushall')", "0"])
                holder("SET held 2", "TX.COMMIT")
                return ann.hear() == "OK"

        until("the script has flushed", flushed)
        wanted = rf'user "ann" at 127.0.0.1:\d+ through gateway {cluster.gateway.number} ran in a script: FLUSHALL'
        until("a node names the user", lambda: any(re.search(wanted, json.loads(line)["message"])
                                                   for node in cluster.nodes for line in lines(node.log)))

    def test_many_groups_are_summarised(self):
        cluster = self.cluster("raft")
        witness, *others = cluster.nodes
        for number in range(40):
            until("a group is created", lambda: re.search(
                "^OK|already", ask(witness.port, "GROUP.CREATE", f"g{number}", "PROTOCOL", "raft") or ""))
        until("all leaders are counted", lambda: count(witness.log, "leader") >= 41)
        before = count(witness.log, "quorum-lost")
        for node in others:
            node.kill()
        until("all lost quorums are counted", lambda: count(witness.log, "quorum-lost") >= before + 41)
        self.assertTrue(any("count" in line for line in events(witness.log, "quorum-lost")))
        self.assertLess(len(events(witness.log, "quorum-lost")), 30)

    def test_every_node_knows_the_last_backup(self):
        cluster = self.cluster("raft")
        cluster.wait_whole("at first")
        self.assertEqual(cluster.nodes[0].status()["last_backup"], {"time_ms": 0})

        def saved():
            subprocess.run([PROGRAM, "backup", "save", "--port", str(cluster.ports[0]), self.folder / "backup"],
                           check=True, stdout=subprocess.DEVNULL)
            return all("age_ms" in node.status().get("last_backup", {}) for node in cluster.nodes)

        until("all nodes were told", saved)
        node = cluster.nodes[2]
        before = until("it answers", node.status)["last_backup"]["time_ms"]
        node.kill()
        node.start()
        self.assertEqual(until("it is back", node.status)["last_backup"]["time_ms"], before)


class Alone(Case):
    def start(self, *options):
        self.port = free_ports(2)
        self.log = self.folder / "log"
        with self.log.open("w") as log:
            self.process = subprocess.Popen([PROGRAM, "server", "--data", self.folder / "data", "--listen",
                                             f"127.0.0.1:{self.port}", "--http-port", str(self.port + 1),
                                             "--request-timeout", "60s", *options], stderr=log)
        self.addCleanup(self.process.wait)
        self.addCleanup(self.process.kill)
        until("it serves", lambda: ask(self.port, "SET", "a", "1") == "OK")
        self.seen = 0
        return self.client(self.port)

    def changes(self):
        """Those since the last call, without time and port."""
        found = [re.sub(r'.* user "(.*)" at 127.0.0.1:\d+', r"\1", line) for line in lines(self.log) if " ran" in line]
        new, self.seen = found[self.seen:], len(found)
        return new

    def metrics(self):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        url = f"http://127.0.0.1:{self.port + 1}/metrics"
        return until("it serves metrics", lambda: opener.open(url).read(), despite=OSError)

    def test_who_changed_what(self):
        client = self.start()
        client("ACL SETUSER ann on >secret1 ~* +@all", "AUTH ann secret1", "CONFIG SET requirepass secret2 timeout 0",
               "ACL SETUSER ann <secret3 secret4", "CONFIG SET timeout never", "SELECT 3", "FLUSHDB", "SWAPDB 0 1")
        self.assertEqual(self.changes(), ["default ran: ACL SETUSER ann on >(redacted) ~* +@all",
                                          "ann ran: CONFIG SET requirepass (redacted) timeout 0",
                                          "ann ran: FLUSHDB (database 3)", "ann ran: SWAPDB 0 1"])
        client.multi("PING", "SET a b", "CONFIG SET timeout 0", "FLUSHDB WRONG", "CONFIG SET maxmemory-samples 6",
                     "ACL SETUSER bob >secret5", "FLUSHALL")
        self.assertCountEqual(self.changes(), ["ann ran in a transaction: " + command for command in (
            "CONFIG SET timeout 0", "CONFIG SET maxmemory-samples 6", "ACL SETUSER bob >(redacted)", "FLUSHALL")])
        client("MULTI", "FLUSHALL", "DISCARD", "MULTI", "FLUSHALL", "NONSENSE", "EXEC")
        client("WATCH a", "SET a c", "MULTI", "FLUSHALL", "EXEC")
        self.assertEqual(self.changes(), [])
        client("EVAL redis.call('flushall') 0", "AUTH default secret2")
        client("MULTI", "SET a 1", "FLUSHALL", "ONCE token EXEC")
        self.assertEqual(self.changes(), ["ann ran in a script: FLUSHALL", "default ran in a transaction: FLUSHALL"])
        client("GROUP.CREATE g PROTOCOL raft PREFIX g:", "GROUP.CREATE g PROTOCOL raft")
        until("all groups are flushed", lambda: client("FLUSHALL ASYNC") == "OK")
        client.multi("SET g:a 1", "SET a 1", "CONFIG SET timeout 0")
        client("GROUP.DROP g")
        self.assertEqual(self.changes(), ["default ran: GROUP.CREATE g PROTOCOL raft PREFIX g:",
                                          "default ran: FLUSHALL ASYNC",
                                          "default ran in a transaction: CONFIG SET timeout 0",
                                          "default ran: GROUP.DROP g"])
        self.assertNotIn("secret", self.log.read_text())

    def test_who_changed_the_members(self):
        client = self.start()
        admit = f"MEMBER.ADMIT 2 127.0.0.1:{free_ports(1)}"
        self.assertEqual(client(admit, "MEMBER.PLAN default 1 CHECK"), ["OK", "OK"])
        for refused in ("MEMBER.ADMIT 3 nowhere", "MEMBER.PLAN default 1,9", "MEMBER.DISMISS 1"):
            self.assertRegex(client(refused), "^-")
        changes = ["MEMBER.PLAN default 1", "MEMBER.CANCEL default", "MEMBER.DISMISS 2"]
        self.assertEqual(client(*changes), ["OK"] * 3)
        self.assertEqual(self.changes(), ["default ran: " + command for command in (admit, *changes)])

    def test_a_client_that_does_not_wait_is_recorded(self):
        client = self.start()
        client.send("FLUSHALL")
        client.close()
        until("it is logged", lambda: "FLUSHALL" in self.log.read_text())

    def test_floods_are_counted(self):
        client = self.start("--log-format", "json")
        client(*["AUTH ann wrong"] * 1000, *[f"HELLO 2 AUTH user{number} wrong" for number in range(1000)])
        client(*["FLUSHALL"] * 300)
        client.multi(*["FLUSHALL"] * 200)
        self.process.terminate()
        self.process.wait()
        self.assertEqual((count(self.log, "login-failed"), count(self.log, "change")), (2000, 500))
        self.assertLess(len(lines(self.log)), 200)

    def test_level(self):
        file = self.folder / "conf"
        file.write_text("loglevel WARNING\n")
        client = self.start("--config", file)
        self.assertEqual(client("CONFIG GET loglevel", "FLUSHALL"), [["loglevel", "warning"], "OK"])
        self.assertIn("debug, verbose, notice, warning, nothing", client("CONFIG SET loglevel loud"))
        self.assertNotIn(" notice ", self.log.read_text())
        client("CONFIG SET loglevel debug", "FLUSHALL", "CONFIG SET loglevel nothing", "CONFIG REWRITE", "AUTH a b")
        self.assertEqual(self.changes(), ["default ran: CONFIG SET loglevel debug", "default ran: FLUSHALL",
                                          "default ran: CONFIG SET loglevel nothing"])
        self.assertNotIn("login", self.log.read_text())
        self.assertIn("loglevel nothing", file.read_text())

    def test_text_stays_text(self):
        client = self.start("--cluster-name", HOSTILE + b"\r\nforged:1")
        for form in ("text", "json"):
            client(f"CONFIG SET log-format {form}")
            client.call(["AUTH", HOSTILE + b"\nforged" + b'"\x01' * 3000, "wrong"])
            self.assertEqual(client.call(["ACL", "SETUSER", HOSTILE, "on", "nopass", "~*", "+@all"]), "OK")
            client.call(["EVAL", "redis.log(3, ARGV[1]) return {err = ARGV[1]:sub(3)}", "0", HOSTILE])
        self.assertEqual(client.call(["AUTH", HOSTILE, "any"]), "OK")
        client("FLUSHALL")
        objects = [json.loads(line) for line in lines(self.log) if line.startswith("{")]
        self.assertEqual([line["user"] for line in objects if line.get("event") == "change"][-1], ESCAPED)
        self.assertFalse([line for line in lines(self.log) if line.startswith("forged")])
        status = subprocess.run([PROGRAM, "status", "--port", str(self.port)], stdout=subprocess.PIPE, check=False)
        for data in (self.log.read_bytes(), client.call("CLIENT LIST"), client.call("INFO ALL"), self.metrics(),
                     status.stdout):
            self.assert_is_text(data)
            self.assertNotIn(b"\nforged", data)

    def test_latency_counts_each_request_once(self):
        client = self.start()
        client("CONFIG RESETSTAT", *["GET a"] * 7, "SET a 1", "PING", "BLPOP none 0.01")
        client.multi("GET a", "SET a 2")
        client("EVAL redis.call('get','a') 0")
        text = self.metrics().decode()
        self.assertIn('lockstep_request_duration_seconds_bucket{le="+Inf",kind="read"} 7\n', text)
        self.assertIn('lockstep_request_duration_seconds_count{kind="write"} 3\n', text)


if __name__ == "__main__":
    unittest.main()
