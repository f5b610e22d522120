#!/usr/bin/python3
"""Whatever ACL SAVE and CONFIG REWRITE write, a node reads back. LOCKSTEP_SEED chooses other random cases."""
# test: long
import contextlib
import os
import random
import unittest

from support.cluster import Cluster
from support.configured import Configured
from support.resp import Client, Error
from support.waiting import until

SEED = int(os.environ.get("LOCKSTEP_SEED", "1"))
ODD = [b"(", b")", b")", b"#", b'"', b"'", b"\\", b"*", b"~", b"&", b"%", b"+", b"-", b"|", b">", b"=", b"[", b"a",
       b"B", b"\\x41", b"\x01", b"\x7f", b"\x85", b"\xff", b"\xef\xbb\xbf", b"user", b"include", b"replaces"]
BLANKS = [b" ", b"\t", b"\r", b"\n", b"\x0b", b"\0"]
NUMBERS = ["0", "1", "77", "1k", "70000", "3mb", "64mb", "65mb", "512mb", "1024gb", "2000gb", "-1", "-2",
           str(2**63 - 1)]
WORDS = ["yes", "no", "YES", "", "allkeys-lfu", "volatile-ttl", "KEA", "El$", "allchannels", "default-group", "50%",
         "900 1 300 10", "pubsub 1mb 512kb 5", "normal 8mb 0 0 replica 1 1 1", "verbose", "json", "optional", "TLSv1.3"]
# Random values of these would lock the test out of its node.
CUTTING_OFF = {b"port", b"tls-port", b"timeout", b"client-rate-max", b"maxmemory-clients", b"client-output-buffer-max",
               b"maxclients", b"maxclients-per-address"}


def odd_text(rng, blanks=0.05):
    return b"".join(rng.choice(BLANKS if rng.random() < blanks else ODD) for _ in range(rng.randrange(5)))


def selector_rule(rng):
    return rng.choice([b"~" + odd_text(rng), b"%R~" + odd_text(rng), b"%W~" + odd_text(rng), b"&" + odd_text(rng),
                       b"+select|" + odd_text(rng), rng.choice([b"+get", b"-set", b"+@read", b"-@all", b"+client|id"]),
                       rng.choice([b"allkeys", b"allchannels", b"allcommands", b"resetkeys", b"resetchannels"])])


def user_rule(rng):
    return rng.choice([selector_rule(rng), b"(" + b" ".join(selector_rule(rng) for _ in range(rng.randrange(4))) + b")",
                       b">" + odd_text(rng, 0.3), rng.choice([b"on", b"off", b"nopass", b"skip-sanitize-payload"]),
                       rng.choice([b"maxrate=5", b"maxrequest=1mb", b"resetpass"])])


def insist(client, command):
    """Repeats a command for as long as the node is too busy to tell its outcome."""
    def attempt():
        reply = client.call(command)
        busy = isinstance(reply, Error) and reply.startswith(("INDETERMINATE", "TRYAGAIN", "CLUSTERDOWN"))
        return None if busy else [reply]
    return until("the node replies", attempt)[0]


def parameters(client):
    words = insist(client, "CONFIG GET *")
    return dict(zip(words[::2], words[1::2]))


class WrittenFiles(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Configured())
        self.rng = random.Random(SEED)

    def test_saved_users_are_loaded_as_they_were(self):
        node, rng = self.node, self.rng
        node.write("main.conf", "aclfile users.acl\n")
        node.write("users.acl", "user default on nopass ~* &* +@all\n")
        client = node.start(*node.flags)
        self.assertEqual(insist(client, ["ACL", "SETUSER", "app", "(~report(final) &news(1) +get)"]), "OK")
        taken = 0
        for _ in range(10):
            insist(client, ["CONFIG", "SET", "acl-pubsub-default", rng.choice(["allchannels", "resetchannels"])])
            commands = [["ACL", "SETUSER", odd_text(rng), *(user_rule(rng) for _ in range(rng.randrange(4)))]
                        for _ in range(60)]
            client.send(*commands)
            taken += sum(client.read() == "OK" for _ in commands)
            self.assertEqual(insist(client, "ACL SETUSER default on"), "OK")  # Now all earlier changes have an outcome.
            users = insist(client, "ACL LIST")
            self.assertEqual((insist(client, "ACL SAVE"), insist(client, "ACL LOAD")), ("OK", "OK"))
            self.assertEqual(insist(client, "ACL LIST"), users)
        self.assertGreater(taken, 150)
        client = node.start("--listen", f"127.0.0.1:{node.port}", "--data", "fresh")
        until("a new cluster has those users", lambda: client.call("ACL LIST") == users)

    def test_users_that_could_not_be_loaded_are_not_saved(self):
        node = self.node
        node.write("main.conf", "aclfile users.acl\n")
        node.write("users.acl", "")
        client = node.start(*node.flags)
        letters = [bytes([code]) for code in range(48, 256)]
        patterns = [b"~" + letter for letter in letters] + [b"~" + a + b for a in letters for b in letters][:3900]
        for part in (patterns[:2000], patterns[2000:]):
            self.assertEqual(insist(client, ["ACL", "SETUSER", "many", *part]), "OK")
        self.assertIn("nothing was saved", client("ACL SAVE"))
        self.assertEqual(node.text("users.acl"), "")

    def rewrite_and_restart(self, rounds):
        node, rng = self.node, self.rng
        client = node.start(*node.flags)
        names = sorted(set(parameters(client)) - CUTTING_OFF)
        taken = set()
        for _ in range(rounds):
            for name in rng.sample(names, len(names) // 2) + [b"requirepass"]:
                for value in (rng.choice(NUMBERS), rng.choice(WORDS), odd_text(rng, 0.3)):
                    if insist(client, ["CONFIG", "SET", name, value]) == "OK":
                        taken.add(name)
            before = parameters(client)
            self.assertEqual(insist(client, "CONFIG REWRITE"), "OK")
            client = node.start(*node.flags)
            if before[b"requirepass"]:
                self.assertEqual(insist(client, ["AUTH", before[b"requirepass"]]), "OK")
            self.assertEqual(insist(client, "EXISTS a"), 0)  # Now the node has applied its log.
            after = parameters(client)
            del before[b"max-value-size"]  # It shows proto-max-bulk-len as it was at the start.
            self.assertEqual({name: (old, after[name]) for name, old in before.items() if after[name] != old}, {})
        self.assertGreater(len(taken), 40)

    def test_a_rewritten_file_gives_the_same_parameters(self):
        self.node.write("main.conf", "\ufeffmax-value-size 2mb\r\n# mine\r\nHZ 5\r\n"
                                     "save 1 1\r\nsave 2 2\r\nmaxmemory-policy allkeys-lru")
        self.rewrite_and_restart(5)
        self.assertIn("\r\n# mine\r\n", self.node.text("main.conf"))

    def test_so_do_files_with_includes_which_stay_as_they_are(self):
        files = {"main.conf": "# of a package\ninclude conf.d/*.conf\n",
                 "conf.d/a.conf": "maxmemory 1gb\nrequirepass ''\nhz 5\n",
                 "conf.d/b.conf": "client-output-buffer-limit pubsub 1 1 1\nhash-max-ziplist-value 9\nhz 6\n"}
        for name, text in files.items():
            self.node.write(name, text)
        self.rewrite_and_restart(5)
        self.assertEqual({name: self.node.text(name) for name in files}, files)

    def test_a_line_with_a_settings_other_name_does_not_undo_the_change(self):
        node = self.node
        node.write("main.conf", "slowlog-max-len 1\ncommandlog-slow-execution-max-len 2\n")
        self.assertEqual(node.start(*node.flags)("CONFIG SET slowlog-max-len 7", "CONFIG REWRITE"), ["OK", "OK"])
        self.assertEqual(node.start(*node.flags)("CONFIG GET slowlog-max-len")[1], "7")

    def test_a_gateway_reads_its_rewritten_file(self):
        node = self.node
        node.write("main.conf", "")
        cluster = Cluster(str(node.folder), "pbft")
        cluster.gateway.more = ["--config", str(node.folder / "main.conf")]
        with cluster, contextlib.closing(Client(cluster.gateway.port)) as client:
            self.assertIn("holds no data", client("CONFIG SET maxmemory 1gb"))
            for command in ("CONFIG SET maxmemory 0 slowlog-max-len 7 lfu-log-factor 7", "CONFIG REWRITE"):
                self.assertEqual(insist(client, command), "OK")
            self.assertEqual(node.run(*cluster.gateway.command(), "--check-config", "main.conf")[0], 0)
        self.assertEqual(node.text("main.conf"), "slowlog-max-len 7\n")

    def test_the_latest_change_wins(self):
        node = self.node

        def restarted_with(text):
            node.write("conf.d/a.conf", text)
            client = node.start(*node.flags)
            return [client(f"CONFIG GET {name}")[1] for name in ("maxmemory", "slowlog-max-len", "acllog-max-len")]

        node.write("main.conf", "include conf.d/*.conf\n")
        first = "maxmemory 1g\nslowlog-max-len 1\n"
        restarted_with(first)
        replies = node.connect()("CONFIG SET maxmemory 2g slowlog-max-len 2 acllog-max-len 2", "CONFIG REWRITE")
        self.assertEqual(replies, ["OK", "OK"])
        self.assertEqual(restarted_with(first), ["2000000000", "2", "2"])
        self.assertIn("conf.d/a.conf:1: maxmemory is overridden by main.conf.rewritten", node.text("log"))
        self.assertEqual(restarted_with("maxmemory 3g\nacllog-max-len 3\n"), ["3000000000", "2", "3"])
        self.assertIn("no longer applies", node.text("log"))
        self.assertEqual(restarted_with("maxmemory 1g\n"), ["1000000000", "2", "128"])


if __name__ == "__main__":
    print(f"seed {SEED}")
    unittest.main()
