#!/usr/bin/python3
"""Data moves between a real Redis and three nodes: by DUMP and RESTORE, by files, and by following its writes.

usage: moving_test.py [Moving.test_NAME]...     LOCKSTEP_REDIS names another program than redis-server, such as Valkey
"""
import base64
import contextlib
import gzip
import os
import random
import signal
import socket
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

import redis

from support.cluster import Cluster
from support.ports import free_ports
from support.program import PROGRAM
from support.waiting import until

LIBRARY = "#!lua name=moved\nredis.register_function('twice', function(keys, args) return 2 * args[1] end)"
LATER_MS = 4_000_000_000_000
READS = {b"string": "GET {}", b"list": "LRANGE {} 0 -1", b"set": "SMEMBERS {}", b"hash": "HGETALL {}",
         b"zset": "ZRANGE {} 0 -1 WITHSCORES", b"stream": "XINFO STREAM {} FULL COUNT 0"}
OF_THE_SERVER = {b"radix-tree-keys", b"radix-tree-nodes", b"active-time"}
OF_REDIS_8 = [b"idmp-duration", b"idmp-maxsize", b"pids-tracked", b"iids-tracked", b"iids-added", b"iids-duplicates",
              b"nacked-count"]


class Client(redis.Redis):
    """One connection, with answers as they come."""

    def __init__(self, port):
        super().__init__("127.0.0.1", port, socket_timeout=60)
        self.response_callbacks = {}

    def __call__(self, line, *more):
        return self.execute_command(*line.split(), *more)

    def lines(self, lines):
        pipeline = self.pipeline(transaction=False)
        for line in lines:
            pipeline.execute_command(*line.split())
        return pipeline.execute()


def without(answer, names):
    if not isinstance(answer, list):
        return answer
    dropped = {at + i for at, each in enumerate(answer) if isinstance(each, bytes) and each in names for i in (0, 1)}
    return [without(each, names) for at, each in enumerate(answer) if at not in dropped]


def contents(client, ignored=(), databases=16):
    found = {}
    for db in reversed(range(databases)):
        client("SELECT", db)
        for key in client("KEYS *"):
            kind = client("TYPE", key)
            value = client.execute_command(*(key if word == "{}" else word for word in READS[kind].split()))
            if kind == b"set":
                value = sorted(value)
            elif kind == b"hash":
                value = dict(zip(value[::2], value[1::2]))
            elif kind == b"zset":
                value = list(zip(value[::2], map(float, value[1::2])))
            elif kind == b"stream":
                fields = dict(zip(value[::2], value[1::2]))
                # lockstep leaves out the fields of idempotence while they have their first values.
                unused = [fields.get(name) for name in OF_REDIS_8[:6]] == [100, 100, 0, 0, 0, 0]
                value = without(value, OF_THE_SERVER | set(ignored) | set(OF_REDIS_8[:6] if unused else []))
            found[db, key] = kind, client("PEXPIRETIME", key), value
    return found


def fill(client):
    """Each type small, and larger than an argument may be in test_large_values_go_in_pieces."""
    rng = random.Random(1)
    edges = [sign * 2 ** bits + off for bits in (0, 7, 12, 15, 23, 31, 63) for sign in (1, -1) for off in (0, -1)]
    sizes = [b"x" * size for size in (0, 63, 64, 122, 123, 126, 4095, 4096, 16377, 16378, 16379)]
    large = [rng.randbytes(2000) for _ in range(600)]
    for name, words in ("small", edges + ["a"]), ("integers", [1, -70000]), ("large", large + edges + sizes):
        client(f"RPUSH list:{name}", *words)
        client(f"SADD set:{name}", *words)
        client.hset(f"hash:{name}", mapping=dict(zip(words, reversed(words))))
        client.zadd(f"zset:{name}", {word: rng.choice([rng.random(), 7, "-inf", 1e300]) for word in words})
        key = f"stream:{name}"
        for at, word in enumerate(words, 1):
            client(f"XADD {key} {at ** 6}-{at % 3} f", word, *(["g", at] if at % 5 == 0 else []))
        client.lines([f"XGROUP CREATE {key} g 0", f"XGROUP CREATE {key} idle $", f"XGROUP CREATECONSUMER {key} g new",
                      f"XREADGROUP GROUP g b COUNT 1 STREAMS {key} >", f"XREADGROUP GROUP g a COUNT 9 STREAMS {key} >",
                      f"XDEL {key} 64-2", f"PEXPIREAT list:{name} {LATER_MS}"])
    client.mset({b"\0\xff\r\n": b"", b"": -5, "packed": "ab" * 999, "large": b"".join(large)})
    client.lines(["PFADD seen a b c", "GEOADD places 13.4 52.5 berlin", "XGROUP CREATE unused g $ MKSTREAM"])


class Redis:
    def __init__(self, folder, *options, program=None):
        self.port = free_ports(1)
        self.url = f"redis://127.0.0.1:{self.port}"
        self.process = subprocess.Popen(
            [program or os.environ.get("LOCKSTEP_REDIS", "redis-server"), "--port", str(self.port), "--bind",
             "127.0.0.1", "--dir", folder, "--save", "", "--sanitize-dump-payload", "yes", "--repl-diskless-sync-delay",
             "0", "--databases", "20", *options], stdout=subprocess.DEVNULL)
        self.client = Client(self.port)

    def serves(self):
        assert self.process.poll() is None, "Redis has ended"
        with contextlib.suppress(redis.ConnectionError):
            return self.client("PING")

    def end(self):
        self.process.kill()
        self.process.wait()


class Spoiler(threading.Thread):
    """Between an import and a node. It ends the connection at the first transactions with data: one is lost, one loses
    its answer, and one arrives only when its repetition is under way."""
    EXEC = b"$4\r\nEXEC\r\n"

    def __init__(self, node_port):
        super().__init__(daemon=True)
        self.node_port, self.listener = node_port, socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.fates, self.late = ["lost", "unanswered", "late", "overtaken"], None
        self.start()

    def run(self):
        with self.listener:
            while self.fates:
                with self.listener.accept()[0] as client:
                    self.relay(client, socket.create_connection(("127.0.0.1", self.node_port)))

    @staticmethod
    def exchange(node, requests):
        node.sendall(requests + b"ECHO over\r\n")
        answers, end = b"", b"$4\r\nover\r\n"
        while not answers.endswith(end):
            answers += node.recv(1 << 20)
        return answers.removesuffix(end)

    def relay(self, client, node):
        while requests := client.recv(1 << 20):
            while requests.startswith(b"*1\r\n$5\r\nMULTI") and not requests.endswith(self.EXEC):
                requests += client.recv(1 << 20)
            fate = self.fates.pop(0) if self.fates and b"RPUSH" in requests else None
            if fate == "late":
                self.late = node, requests
            if fate in ("lost", "late"):
                return
            if fate == "overtaken":
                self.exchange(*self.late)
            answers = self.exchange(node, requests)
            if fate == "unanswered":
                return
            client.sendall(answers)


class WithCluster(unittest.TestCase):
    """The tests of a class share three nodes, which are empty when a test begins."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(cls.enterClassContext(tempfile.TemporaryDirectory()), "raft", "--request-timeout", "30s")
        cls.addClassCleanup(cls.cluster.end)
        cls.prepare(cls.cluster)
        cls.cluster.start()

    @classmethod
    def prepare(cls, cluster):
        """Changes the cluster before it starts."""

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.file = Path(self.folder, "dump.rdb")
        self.port = self.cluster.ports[0]
        self.ours = Client(self.port)
        self.ours.lines(["IMPORT.END", "FLUSHALL", "FUNCTION FLUSH", "CONFIG SET proto-max-bulk-len 64mb maxmemory 0"])

    def inspector(self, port=None):
        """A client that reaches the keys while an import is unfinished."""
        client = Client(port or self.port)
        client("CLIENT NO-TOUCH ON")
        return client

    def start_redis(self, *options, program=None):
        server = Redis(self.folder, *options, program=program)
        self.addCleanup(server.end)
        until("Redis serves", server.serves)
        return server

    def start(self, subcommand, *arguments, **environment):
        process = subprocess.Popen([PROGRAM, subcommand, "-p", str(self.port), *arguments], stdin=subprocess.PIPE,
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=os.environ | environment)
        self.addCleanup(process.kill)
        return process

    def ends(self, process, status=0, saying="done", given=b""):
        output = process.communicate(given, timeout=120)[0].decode()
        self.assertEqual(process.returncode, status, output)
        self.assertIn(saying, output)
        return output

    def follow(self, *arguments, url=None, **environment):
        process = self.start("import", "--from", url or self.redis.url, *arguments, **environment)
        self.says(process, b"following.")
        return process

    def says(self, process, word):
        output = b""
        while word not in output:
            line = process.stdout.readline()
            self.assertTrue(line, output)
            output += line

    def caught_up(self):
        self.theirs("INCR beat")
        self.assertEqual(self.theirs("WAIT 1 50000"), 1)

    def same(self, one, other, *ignored):
        these, those = contents(one, ignored), contents(other, ignored)
        self.assertEqual([key for key in these | those if these.get(key) != those.get(key)], [])


class Moving(WithCluster):
    def setUp(self):
        super().setUp()
        self.redis = self.start_redis()
        self.theirs = self.redis.client

    def same(self, one, other, *ignored):
        super().same(one, other, *ignored, *OF_REDIS_8)

    def test_payloads_go_both_ways(self):
        fill(self.theirs)
        back = self.start_redis().client
        for source, target in (self.theirs, self.ours), (self.ours, back):
            for key in source("KEYS *"):
                target("RESTORE", key, max(0, source("PEXPIRETIME", key)), source("DUMP", key), "ABSTTL")
            self.same(self.theirs, target)

    def test_a_file_goes_in_and_out(self):
        self.theirs.mset({f"key:{number}": number for number in range(250)})
        self.theirs("FUNCTION LOAD", LIBRARY)
        self.theirs.lines(["SELECT 15", f"SET a b PXAT {LATER_MS}", "XADD s * f v", "SAVE"])
        self.ours.lines(["SELECT 7", "SET mine 1"])
        self.ends(self.start("import", self.file), 1, "not empty")
        self.ends(self.start("import", "-", "--replace"), given=self.file.read_bytes())
        self.same(self.theirs, self.ours)
        self.ends(self.start("export", f"{self.folder}/out.rdb"))
        back = self.start_redis("--dbfilename", "out.rdb").client
        self.same(self.theirs, back)
        self.assertEqual(back("FCALL twice 0 21"), 42)

    def test_strings_share_commands_among_other_keys(self) -> None:
        draw = random.Random(1)
        for db in 0, 3, 4:
            self.theirs("SELECT", db)
            values = (draw.choice([str(number), "ab" * draw.randrange(100), draw.randbytes(3000).hex(), ""])
                      for number in range(300))
            self.theirs.mset({f"{db}:{number}": value for number, value in enumerate(values)} | {"long": "x" * 40000})
            self.theirs.lines([f"PEXPIREAT {db}:{number} {LATER_MS}" for number in range(0, 300, 7)] +
                              [f"ZADD z {score} m{score}" for score in ("0.1", "-inf", "1e300", "5e-324", "-3")])
        self.theirs("SAVE")
        self.ends(self.start("import", self.file))
        self.same(self.theirs, self.ours)

    def test_large_values_go_in_pieces(self):
        fill(self.theirs)
        self.theirs("SAVE")
        self.ours("CONFIG SET proto-max-bulk-len 1mb")
        spoiler = Spoiler(self.port)
        self.ends(self.start("import", self.file, "-p", str(spoiler.port)))
        self.assertEqual(spoiler.fates, [])
        self.same(self.theirs, self.ours)
        self.ours("CONFIG SET maxmemory 1mb")
        self.ends(self.start("import", self.file, "--replace"), 1, "OOM")
        self.ends(self.start("import", self.file), 1, "has not finished")

    def test_no_format_takes_a_queue(self):
        self.ours("QUEUE.PUT jobs one")
        for target in "redis", "valkey", "redis8":
            self.ends(self.start("export", self.file, "--for", target), 1, '"jobs" is a queue')
            self.assertEqual(os.listdir(self.folder), [])

    def test_fields_keep_their_deadlines(self):
        self.ours.lines(["HSET h a 1 b 2", f"HPEXPIREAT h {LATER_MS} FIELDS 1 b"])
        self.ends(self.start("export", self.file), 1, '"h" has fields that expire')
        self.assertEqual(os.listdir(self.folder), [])
        self.ends(self.start("export", self.file, "--for", "valkey"))
        self.ends(self.start("import", self.file, "--replace"))
        self.assertEqual(self.ours("HPEXPIRETIME h FIELDS 2 a b"), [-1, LATER_MS])

    def test_a_deadline_that_redis_cannot_hold_is_lowered_with_a_warning(self):
        latest = 2**48 - 1
        self.ours.lines(["HSET h a 1 b 2 c 3", f"HPEXPIREAT h {latest} FIELDS 1 b",
                         f"HPEXPIREAT h {latest + 1} FIELDS 1 c"])
        output = self.ends(self.start("export", self.file, "--for", "redis8"))
        self.assertRegex(output, r'warning: fields of "h" expire later .*fields: 1\)')

    def test_a_bad_file_changes_nothing(self):
        self.theirs.lines(["SET key value", "SAVE"])
        good = self.file.read_bytes()
        self.theirs.lines(["MOVE key 16", "SAVE"])
        self.ours("SET mine 1")
        module = b"REDIS0009\x07\x03doc\x81" + bytes.fromhex("45e25238df912c03")
        for data, saying in [(b"", "is empty"), (good[:-1], "cut short"), (good[:-11], 'in the key "key"'),
                             (good.replace(b"value", b"valve"), "checksum"), (good + b"*1\r\n", "behind its end"),
                             (gzip.compress(good), "no RDB file"), (b"# redis.conf\n", "no RDB file"),
                             (b"REDIS0042" + good[9:], "version 42"),
                             (module, "\"doc\" has a module's type, ReJSON-RL"),
                             (self.file.read_bytes(), "database 16")]:
            self.file.write_bytes(data)
            self.ends(self.start("import", self.file, "--replace"), 1, saying)
        self.assertEqual(self.ours("KEYS *"), [b"mine"])

    def test_an_export_without_room_leaves_no_file(self):
        self.ours("SET large", random.Random(1).randbytes(100_000))
        self.file.write_bytes(b"yesterday")
        result = subprocess.run(["prlimit", "--fsize=50000", PROGRAM, "export", self.file, "-p", str(self.port)],
                                capture_output=True, text=True, env=os.environ | {"TMPDIR": self.folder})
        self.assertEqual(result.returncode, 1, result.stderr)
        self.assertIn("File too large", result.stderr)
        self.assertEqual((os.listdir(self.folder), self.file.read_bytes()), (["dump.rdb"], b"yesterday"))

    def test_an_export_does_not_replace_a_backup(self):
        key = f"{self.folder}/key"
        subprocess.run([PROGRAM, "backup", "key", key], check=True, capture_output=True)
        self.ends(self.start("export", key), 1, "the key of a backup")
        raw = bytes(range(200, 232))
        for content in (raw, base64.b64encode(raw) + b"\r\n", raw.hex().upper().encode("utf-16"), raw * 2,
                        b"-----BEGIN CERTIFICATE-----\n" * 100 + b"-----BEGIN EC PRIVATE KEY-----\n"):
            self.file.write_bytes(content)
            self.ends(self.start("export", self.file), 1, "key of a")
            self.assertEqual(self.file.read_bytes(), content)
        self.file.unlink()
        for options in ([], ["--key-file", key]):
            subprocess.run([PROGRAM, "backup", "save", self.file, "--hold", "1s", *options, "-p", str(self.port)],
                           check=True, capture_output=True)
            saved = self.file.read_bytes()
            self.ends(self.start("export", self.file), 1, "is a backup")
            self.assertEqual(self.file.read_bytes(), saved)
            self.file.unlink()

    def test_keys_of_other_groups_are_not_left_out(self):
        self.ours("GROUP.CREATE orders PROTOCOL raft PREFIX order:")
        self.addCleanup(self.ours, "GROUP.DROP orders")
        self.ours.lines(f"SET {kind}:{number} x" for kind in ("order", "user") for number in range(3))
        self.ours("FUNCTION LOAD", LIBRARY)
        self.ends(self.start("export", self.file))
        theirs = self.start_redis()
        self.same(self.ours, theirs.client)
        self.ours("SET order:old x")
        self.ends(self.start("import", self.file, "--replace"))
        self.same(self.ours, theirs.client)
        self.assertEqual(self.ours("FCALL twice 1 order:1 4"), 8)
        process = self.follow("--replace", url=theirs.url)
        theirs.client("FUNCTION DELETE moved")
        theirs.client("FUNCTION LOAD", LIBRARY.replace("2 *", "3 *"))
        theirs.client.lines(["FLUSHALL", "SET order:0 z", "SWAPDB 0 1", "SET user:2 z"])
        theirs.client.lines(["SET order:1 y EX 10000", "RPUSH order:list a b", "SET user:1 y EX 10000",
                             "RENAME user:2 order:moved", "SUNIONSTORE order:none user:none"])
        self.ends(process, given=b"\n")
        self.same(self.ours, theirs.client)
        self.assertEqual(self.ours("FCALL twice 1 order:1 4"), 12)
        self.ours("CONFIG SET database-scope default-group")
        self.addCleanup(self.ours, "CONFIG SET database-scope all-groups")
        self.ends(self.start("import", self.file, "--replace"), 1, "database-scope all-groups")

    def test_following_repeats_all_kinds_of_writes(self):
        self.theirs.lines(["SET old 1", "CONFIG SET requirepass p@ss"])
        self.ends(self.start("import", "--from", self.redis.url, REDISCLI_AUTH="p@ss"), 1, "wants a password")
        self.ends(self.start("import", "--from", self.redis.url, IMPORT_AUTH="other"), 1, "WRONGPASS")
        process = self.follow(url=self.redis.url.replace("//", "//default:p%40ss@"))
        self.theirs.lines(["FLUSHALL", "SET a 1 EX 900", "SWAPDB 0 3", "SADD s 1 2 3 4", "SPOP s 2", "INCRBYFLOAT f .1",
                           "SETEX t 900 x", "GETEX t EX 999", "COPY t u DB 5", "PUBLISH news hello", "SET PX PX",
                           *["XADD x MAXLEN ~ 20 LIMIT 500 * LIMIT 5"] * 130, "XGROUP CREATE x g 0",
                           "XREADGROUP GROUP g c COUNT 3 NOACK STREAMS x >", "RPUSH l a b", "BLMOVE l m LEFT LEFT 0"])
        self.theirs("RESTORE r 900000", self.theirs("DUMP s"))
        self.theirs("EVAL", "redis.call('SELECT', 2) redis.call('RPUSH', 'now', unpack(redis.call('TIME')))", 0)
        self.theirs("FUNCTION LOAD", LIBRARY)
        self.ends(process, given=b"\n")
        self.same(self.theirs, self.ours, b"seen-time")
        self.assertEqual(self.ours("FCALL twice 0 21"), 42)

    def test_a_login_may_be_in_the_url_or_in_the_environment(self):
        self.theirs.lines(["CONFIG SET repl-diskless-sync no", "ACL SETUSER mover on >p@ss ~* +@all",
                           "ACL SETUSER open on nopass ~* +@all", "CONFIG SET requirepass main"])
        self.ours("ACL SETUSER taker on >own ~* +@all")
        self.addCleanup(self.ours, "ACL DELUSER taker")
        for login, password, status, saying in [
                ("mover@", "p@ss", 0, "done"), ("mover:@", "p@ss", 0, "done"), ("mover:p%40ss@", "other", 0, "done"),
                ("", "main", 0, "done"), (":main@", "", 0, "done"), ("open:@", "", 0, "done"),
                ("main@", "", 0, "is taken as the password"), ("mover@", "", 1, "put its password into IMPORT_AUTH"),
                ("mover@", "main", 1, "WRONGPASS"), ("mover:a%00b@", "", 2, "%25"), ("", "x" * 1024, 2, "1023 bytes")]:
            with self.subTest(login=login, password=password):
                url = self.redis.url.replace("//", f"//{login}")
                self.ends(self.start("import", "--replace", "--from", url, "--user", "taker", REDISCLI_AUTH="own",
                                     IMPORT_AUTH=password), status, saying, given=b"\n")
        for environment, saying in (({}, "taker without a password; put it into REDISCLI_AUTH"),
                                    ({"LOCKSTEP_REQUIREPASS": "main"}, "password in LOCKSTEP_REQUIREPASS")):
            self.ends(self.start("import", "--from", self.redis.url, "--user", "taker", **environment), 1, saying)

    def test_a_node_is_no_source(self):
        self.ends(self.start("import", "--from", f"redis://127.0.0.1:{self.cluster.nodes[0].port}"), 1, "is lockstep")

    def test_a_replica_as_the_source_is_warned_of(self):
        self.theirs("CONFIG SET repl-diskless-sync yes repl-diskless-sync-delay 600")  # so the import ends at PSYNC
        replica = self.start_redis("--replicaof", "127.0.0.1", str(self.redis.port))
        self.ends(self.start("import", "--from", replica.url), 1, "is a replica")

    def test_at_a_replica_an_expiry_is_no_late_write(self):
        master = self.start_redis("--repl-diskless-sync", "no", "--enable-debug-command", "yes")
        replica = self.start_redis("--replicaof", "127.0.0.1", str(master.port), "--repl-diskless-sync", "no",
                                   "--dbfilename", "replica.rdb")
        until("the replica follows", lambda: replica.client("ROLE")[3] == b"connected")
        process = self.follow(url=replica.url)
        master.client.lines(["DEBUG SET-ACTIVE-EXPIRE 0", "SET brief 1 PX 1", "SELECT 1",
                             f"SET long 1 PXAT {LATER_MS}", "HSET h a 1", "SET beat 1"])
        until("the replica has all", lambda: b"db1:keys=3" in replica.client("INFO keyspace"))
        until("the import has all", lambda: self.inspector().lines(["SELECT 1", "EXISTS beat"])[1])
        self.ours("CLIENT PAUSE 60000 WRITE")
        process.send_signal(signal.SIGUSR1)
        self.says(process, b"switching")
        until("a key expires", lambda: not master.client.lines(["SELECT 0", "EXISTS brief"])[1])
        master.client.lines(["SELECT 1", "DEL long", "HDEL h a"])
        until("the replica has these too", lambda: b"db1:keys=1" in replica.client("INFO keyspace"))
        self.ours("CLIENT UNPAUSE")
        self.ends(process, 1, "has taken writes since: 2.")

    def test_a_group_that_has_read_all_has_no_lag(self):
        read = "XREADGROUP GROUP g c COUNT 1 STREAMS x >"
        self.theirs.lines(["CONFIG SET repl-diskless-sync no", *["XADD x * f v"] * 3, "XGROUP CREATE x g 0", read])
        process = self.follow()
        self.theirs(read)
        self.ends(process, given=b"\n")
        self.ours(read)
        self.assertEqual(self.ours("XINFO GROUPS x")[0][-2:], [b"lag", 0])

    def test_a_deadline_extended_in_time_loses_nothing(self):
        self.theirs("CONFIG SET repl-diskless-sync no")
        process = self.follow()
        process.send_signal(signal.SIGSTOP)
        self.theirs.lines(["MULTI", "SET session 1 PX 50", "SET brief 1 PX 50", "EXPIRE session 900", "EXEC"])
        until("the first deadline is over", lambda: not self.theirs("EXISTS brief"))
        process.send_signal(signal.SIGCONT)
        process.send_signal(signal.SIGUSR1)
        self.ends(process)
        self.same(self.theirs, self.ours)

    def test_transactions_stay_whole_and_single_through_failures(self):
        leader = until("a node leads", self.cluster.leader)
        other = next(node for node in self.cluster.nodes if node is not leader)
        self.theirs("CONFIG SET repl-diskless-sync no repl-backlog-size 64mb")
        process = self.follow("-a", f"127.0.0.1:{leader.port},127.0.0.1:{other.port}")
        reader = self.inspector(other.port)
        reader("READONLY")
        for turn in range(6):
            self.theirs.lines(["MULTI", "INCR a", *[f"SET pad {'x' * 100_000}"] * 4, "INCR b", "EXEC"])
            if turn == 2:
                leader.kill()
            if turn == 4:
                self.assertEqual(self.theirs("CLIENT KILL TYPE replica"), 1)
            while int((pair := reader("MGET a b"))[0] or 0) <= turn:
                self.assertIsNone(process.poll())
            self.assertEqual(pair[0], pair[1])
        self.ends(process, given=b"\n")
        self.same(self.theirs, Client(other.port))
        leader.start()
        self.cluster.wait_whole("afterwards")

    def test_a_lost_source_leaves_a_copy_that_can_be_accepted(self):
        self.theirs.lines(["CONFIG SET repl-diskless-sync no", f"SET a 1 PXAT {LATER_MS}"])
        process = self.follow("--patience", "1")
        self.caught_up()
        last = contents(self.theirs)
        self.redis.end()
        self.ends(process, 1, "the source is lost")
        self.assertRaisesRegex(redis.ResponseError, "^IMPORTING", self.ours, "GET a")
        self.ends(self.start("import", "--accept"))
        self.assertEqual(contents(self.ours), last)

    def test_a_write_after_the_switch_is_reported(self):
        self.theirs.lines(["CONFIG SET repl-diskless-sync no", "SET a 1"])
        process = self.follow()
        self.ours("CLIENT PAUSE 60000 WRITE")
        process.send_signal(signal.SIGUSR1)
        self.says(process, b"switching")
        self.theirs.lines(["DEL a", "SET brief 1 PX 1"])
        until("the source deletes a key by itself", lambda: not self.theirs("EXISTS brief"))
        self.ours("CLIENT UNPAUSE")
        self.ends(process, 1, "has taken writes since: 2.")
        self.assertRaisesRegex(redis.ResponseError, "^IMPORTING", self.ours, "GET a")

    def test_a_stranger_in_the_cluster_is_counted(self):
        process = self.follow()
        self.inspector()("SET stranger 1")
        self.ends(process, 1, "database 0 has 1 keys in the cluster and 0", given=b"\n")


if __name__ == "__main__":
    unittest.main(warnings="ignore")
