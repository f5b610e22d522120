#!/usr/bin/python3
"""While an import is unfinished, nothing expires and applications are refused: at every node, shard and gateway.

usage: moving_unfinished_test.py [Unfinished.test_NAME]...
"""
import signal
import subprocess
import time
import unittest

import moving_test
from moving_test import LATER_MS, contents
from support.cluster import Gateway
from support.conda import conda_program
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import ask, talk
from support.waiting import make_nodes_patient, until

REDIS = conda_program("redis", "redis-server")
RIGHTS = "~* +@read +@write +@transaction +select +config|get +lockstep|status +group.list +group.info"
# The keys a, b and c lie in different shards, and order:1 in a group with a prefix.
ON_KEYS = ["GET a", "GET b", "GET c", "GET order:1", "SET a 2", "SET new 1", "MGET a b c", "MSET a 2 b 2", "DEL a b",
           "EXISTS a b", "RENAME a b", "HGETALL h", "BLPOP a 0", "BLPOP x y z a 0", "SCAN 0", "KEYS *", "RANDOMKEY",
           "FLUSHALL", "QUEUE.PUT jobs one", ("EVAL", "return redis.call('GET', 'a')", "0"),
           ("EVAL", "return redis.call('MGET', KEYS[1], KEYS[2])", "2", "a", "b")]


class Unfinished(moving_test.WithCluster):
    @classmethod
    def prepare(cls, cluster):
        make_nodes_patient()
        cluster.ports = [*cluster.ports, free_ports(1)]
        cluster.gateway = Gateway(cluster, 4)
        cluster.gateway.more = ["--vote", "3"]
        cluster.processes.append(cluster.gateway)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        assert cls.tool("shard", "split", "--into", "2")[0] == 0
        assert ask(cls.cluster.ports[0], "ACL", "SETUSER", "mover", "on", ">secret", *RIGHTS.split()) == "OK"

    @classmethod
    def tool(cls, *words):
        done = subprocess.run([PROGRAM, *words, "-p", str(cls.cluster.ports[0])], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=120)
        return done.returncode, done.stdout

    def setUp(self):
        super().setUp()
        self.redis = self.start_redis("--repl-diskless-sync", "no", "--enable-debug-command", "yes", program=REDIS)
        self.theirs = self.redis.client

    def start(self, subcommand, *arguments, **environment):
        return super().start(subcommand, *arguments, "--user", "mover", REDISCLI_AUTH="secret", **environment)

    def die(self):
        process = self.follow("--replace")
        process.kill()
        process.wait()

    def is_refused_everywhere(self):
        for port in self.cluster.ports:
            for command, reply in zip(ON_KEYS, talk(port, *ON_KEYS), strict=True):
                self.assertRegex(str(reply), "^-.*IMPORTING .*`lockstep doctor` says", (port, command))
            self.assertIn("IMPORTING", talk(port, "READONLY", "GET a")[1])
            self.assertIn("IMPORTING", str(talk(port, "MULTI", "SET a 2", "SET b 2", "EXEC")[-1]))

    def is_reported(self, saying):
        for subcommand in "status", "doctor":
            status, said = self.tool(subcommand)
            self.assertNotEqual(status, 0, said)
            for words in saying, "--replace", "--abandon", "--accept":
                self.assertIn(words, said)

    def test_a_dead_import_outlasts_restarts_splits_and_new_groups(self):
        self.theirs.lines(["MSET a 1 b 1 c 1 order:1 1", "HSET h f 1", f"PEXPIREAT a {LATER_MS}"])
        self.die()
        self.assertEqual(self.tool("shard", "split", "--into", "3")[0], 0)
        self.ours("GROUP.CREATE later PROTOCOL raft PREFIX later:")
        self.addCleanup(ask, self.port, "GROUP.DROP", "later")
        self.assertIn("IMPORTING", ask(self.port, "SET", "later:1", "1"))
        self.ours("SAVE")
        self.cluster.end()
        for process in self.cluster.processes:
            process.start()
        for port in self.cluster.ports:
            until("the node answers", lambda port=port: ask(port, "DBSIZE") == 6, despite=(OSError,))
        self.is_refused_everywhere()
        self.is_reported("an import is running or has not finished")
        self.assertIn("an import is running", self.tool("export", str(self.file))[1])
        self.ends(self.start("import", "--accept"), saying="may be missing or stale")
        for port in self.cluster.ports:
            self.assertEqual(talk(port, "MGET a b c later:1", "PEXPIRETIME a"), [["1", "1", "1", None], LATER_MS])
        self.assertEqual(contents(moving_test.Client(self.port)), contents(self.theirs))
        self.assertNotIn("import", self.tool("status")[1])
        exported = subprocess.run([PROGRAM, "export", self.file, "-p", str(self.cluster.gateway.port)], text=True,
                                  capture_output=True, check=False)
        self.assertIn("keys: 5", exported.stdout, exported.stderr)

    def test_only_the_keys_of_an_import_are_abandoned(self):
        self.ours("SET mine 1")
        self.ends(self.start("import", "--abandon"), 1, "nothing was deleted")
        self.ends(self.start("import", "--abandon", "--accept"), 2, "give one of them")
        self.assertEqual(self.ours("GET mine"), b"1")
        self.theirs("MSET a 1 b 1")
        process = self.follow("--replace")
        self.ends(self.start("import", "--abandon"))
        self.ours("SET mine 2")
        self.theirs("SET a 2")
        self.ends(process, 1, "was changed: by another")
        self.assertEqual(self.ours("KEYS *"), [b"mine"])

    def test_what_release_1_0_has_left_is_reported_and_served(self):
        self.ours("MSET a 1 lockstep:import 12345")
        self.is_reported("an import of release 1.0 has not finished")
        self.assertEqual(self.ours("GET a"), b"1")
        self.ends(self.start("import", "--accept"), saying="500 years")
        self.assertEqual(self.ours("KEYS *"), [b"a"])

    def test_deadlines_pass_only_after_the_switch(self):
        """The source does not delete what has expired unless a client asks for it, and none does."""
        self.die()
        self.theirs("DEBUG SET-ACTIVE-EXPIRE 0")
        process = self.start("import", "--from", self.redis.url, "--replace")
        self.says(process, b"a switch should take about")
        process.send_signal(signal.SIGSTOP)
        soon_ms = int(time.time() * 1000) + 300
        self.theirs.lines(["MULTI", "MSET a 1 b 1 c 1", "HSET h brief 1 saved 1", "HSET gone brief 1",
                           *[f"PEXPIREAT {key} {soon_ms}" for key in "abc"], "APPEND a 1", "PERSIST a",
                           f"PEXPIREAT b {LATER_MS}", f"HPEXPIREAT h {soon_ms} FIELDS 2 brief saved",
                           "HPERSIST h FIELDS 1 saved", f"HPEXPIREAT gone {soon_ms} FIELDS 1 brief",
                           "COPY c d", "EXEC"])
        until("the deadlines are over", lambda: time.time() * 1000 > soon_ms)
        process.send_signal(signal.SIGCONT)
        self.caught_up()
        seen = self.inspector().lines(["PEXPIRETIME c", "HLEN h", "HPEXPIRETIME gone FIELDS 1 brief"])
        self.assertEqual(seen, [soon_ms, 2, [soon_ms]])
        self.ends(process, given=b"\n")
        self.assertEqual(self.ours.lines(["MGET a b c", "HKEYS h", "HLEN gone"]), [[b"11", b"1", None], [b"saved"], 0])
        until("what has expired is deleted", lambda: self.ours("DBSIZE") == 4)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
