#!/usr/bin/python3
"""What `lockstep follow` takes over, refuses and prints, and that `lockstep export` has one moment's state.

usage: follow_test.py [CLASS.test_NAME]...
"""
import json
import os
import random
import signal
import subprocess
import threading
import unittest
from pathlib import Path

import moving_test
from follow_model import ACCOUNTS, MARK, Follow, Reader, as_read, move_money
from moving_test import LATER_MS, LIBRARY, OF_REDIS_8, contents, fill
from support.conda import conda_program
from support.program import PROGRAM
from support.waiting import until

RIGHTS = "+group.directory +lockstep|status +backup.offer +backup.state +backup.log +backup.mark"
TARGET_RIGHTS = "~* +@read +@write +@transaction +select +info +command|list +function|list"


class WithFollow(moving_test.WithCluster):
    def run_follow(self, to, *words, take=None, **environment):
        run = Follow("--to", to, "-p", self.port, *words, take=take, cwd=self.folder, **environment)
        self.addCleanup(run.process.kill)
        return run


class ToRedis(WithFollow):
    def setUp(self):
        super().setUp()
        self.redis = self.start_redis()
        self.theirs = self.redis.client

    def to_redis(self, *words):
        return self.run_follow(self.redis.url, *words)

    def arrives(self, run, value):
        self.ours("SET beat", value)
        until("the write arrives", lambda: self.theirs("GET beat") == value or run.check())

    def test_all_types_and_functions_arrive_and_change(self):
        fill(self.ours)
        self.ours("FUNCTION LOAD", LIBRARY)
        run = self.to_redis().says("following.")
        self.assertEqual(self.theirs("FCALL twice 0 21"), 42)
        self.ours("FUNCTION LOAD REPLACE", LIBRARY.replace("2 *", "3 *"))
        self.ours.lines(["XACK stream:large g 1-1", "XREADGROUP GROUP g z COUNT 2 STREAMS stream:large >",
                         "PERSIST list:large", f"PEXPIREAT large {LATER_MS}", "SELECT 15", "SET a b", "SELECT 0"])
        run.says("behind; keys changed")
        run.ends()
        self.same(self.ours, self.theirs, b"seen-time", *OF_REDIS_8)
        self.assertEqual(self.theirs("FCALL twice 0 21"), 63)
        self.assertEqual(os.listdir(self.folder), [f"lockstep-follow-127.0.0.1:{self.redis.port}"])

    def test_only_redis_8_takes_its_own_kinds(self):
        self.ours.lines(["HSET h a 1 b 2", f"HPEXPIREAT h {LATER_MS} FIELDS 1 b", "XADD x IDMP p one * f v",
                         "XGROUP CREATE x g 0", "XREADGROUP GROUP g c STREAMS x >", "SET plain 1"])
        self.ours("XNACK x g FAIL IDS 1", self.ours("XRANGE x - +")[0][0])
        self.to_redis().fails("which needs Redis")
        self.assertEqual(self.theirs("DBSIZE"), 0)
        self.redis = self.start_redis(program=conda_program("redis", "redis-server"))
        self.theirs = self.redis.client
        run = self.to_redis().says("following.")
        self.ours.lines(["XADD x IDMP p two * f v", f"HPEXPIREAT h {2**48 - 1} FIELDS 1 a"])
        run.ends()
        self.theirs.lines(["XADD x IDMP p one * f v", "XADD x IDMP p two * f v"])
        self.assertEqual((self.theirs("XLEN x"), self.theirs("HPEXPIRETIME h FIELDS 1 b")), (2, [LATER_MS]))

    def test_other_data_is_refused_unless_it_is_to_be_replaced(self):
        for client in self.ours, self.theirs:
            client.lines(["SET same 1", f"SET timed 1 PXAT {LATER_MS}", "SADD set a b"])
        for odd, undo, saying in [("SET extra 1", "DEL extra", '"extra" in database 0 is only in the target'),
                                  ("DEL same", "SET same 1", '"same" in database 0 is only in the cluster'),
                                  ("SADD set c", "SREM set c", '"set" in database 0 differs'),
                                  ("PERSIST timed", "PING", '"timed" in database 0 differs')]:
            self.theirs(odd)
            self.to_redis().fails(saying)
            self.assertIsNone(self.theirs("GET", MARK))
            self.theirs(undo)
        self.theirs("SET extra 1")
        self.assertIn("keys written or deleted: 2", self.to_redis("--replace").says("following.").ends())
        self.same(self.ours, self.theirs)
        self.assertIn("taken over as it is", self.to_redis().says("following.").ends())

    def test_another_writer_stops_it_also_while_it_is_away(self):
        run = self.to_redis().says("following.")
        self.arrives(run, b"1")
        self.theirs("SET foreign 1")
        run.fails("somebody else")
        self.to_redis().fails("somebody else")
        run = self.to_redis("--replace").says("following.")
        self.run_follow(self.redis.url).fails("another process uses the directory")
        run.ends(how=signal.SIGTERM)
        self.ours("SET beat 2")
        self.assertIn("taken over as it is", self.to_redis().says("following.").ends(how=signal.SIGINT))
        self.theirs("SET beat mine")
        self.to_redis().fails("somebody else")
        self.assertEqual(self.theirs("GET beat"), b"mine")

    def test_a_target_that_hangs_or_loses_its_data_gets_all(self):
        run = self.to_redis("--patience", "2").says("following.")
        self.redis.process.send_signal(signal.SIGSTOP)
        self.ours.lines(["RPUSH list a"] * 3)
        threading.Timer(2.5, self.redis.process.send_signal, [signal.SIGCONT]).start()
        self.arrives(run, b"1")
        self.assertEqual(self.theirs("LLEN list"), 3)
        self.redis.end()
        self.redis.process = subprocess.Popen(self.redis.process.args, stdout=subprocess.DEVNULL)
        run.says("has lost some of its data")
        self.arrives(run, b"2")
        self.assertEqual(self.theirs("LLEN list"), 3)
        self.redis.end()
        run.fails("has not served for 2 s")

    def restart(self, program=None, *options):
        self.theirs("SAVE")
        self.redis.end()
        command = [program or self.redis.process.args[0], *self.redis.process.args[1:], *options]
        self.redis.process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
        until("Redis serves", self.redis.serves)

    def test_a_newer_target_gets_what_was_left_out_and_a_restart_hides_no_writer(self):
        self.ours.lines(["HSET h a 1 b 2", f"HPEXPIREAT h {LATER_MS} FIELDS 1 b"])
        run = self.to_redis("--skip-unsupported").says("following.")
        self.restart(conda_program("redis", "redis-server"))
        until("the hash arrives", lambda: self.theirs("HLEN h") == 2 or run.check())
        run.process.send_signal(signal.SIGSTOP)
        self.theirs("SET foreign 1")
        self.restart()
        run.process.send_signal(signal.SIGCONT)
        run.fails("somebody else")

    def test_a_target_that_drops_each_connection_is_given_up(self):
        self.restart(conda_program("redis", "redis-server"), "--client-query-buffer-limit", "1mb")
        run = self.to_redis("--patience", "1").says("following.")
        self.ours("MSET", *(word for number in range(20) for word in (number, bytes(100_000))))
        run.fails("client-query-buffer-limit")

    def test_scattered_removals_cost_the_target_one_pass(self):
        self.ours("RPUSH list", *("gone" if number % 2000 == 999 else number for number in range(100_000)))
        self.ours.lines([*(f"XADD s {number} f v" for number in range(1, 6)), "XGROUP CREATE s g 0",
                         "XREADGROUP GROUP g c STREAMS s >", "XACK s g 2 3"])
        run = self.to_redis().says("following.")
        self.ours.lines(["MULTI", "LREM list 0 gone", "LINSERT list AFTER 50000 new", "LPOP list", "RPOP list",
                         "XTRIM s MAXLEN 1 ACKED", "EXEC"])
        run.ends()
        self.assertIn(b"cmdstat_lrem:calls=1,", self.theirs("INFO commandstats"))

    def test_queues_and_locks_are_refused_by_name_or_left_out(self):
        self.ours.lines(["QUEUE.PUT jobs one", "SET kept 1"])
        self.to_redis().fails('"jobs" is a queue')
        self.ours("DEL jobs")
        run = self.to_redis().says("following.")
        token = self.ours("LOCK.ACQUIRE door TTL 60000")
        run.fails('"door" is a lock')
        self.ours.lines(["DEL kept", "QUEUE.PUT kept one"])
        said = self.to_redis("--skip-unsupported").says("following.").ends()
        self.ours("LOCK.RELEASE door", token)
        self.assertIn('"kept" is a queue, which has no form in Redis, so it is left out', said)
        self.assertEqual(self.theirs("DBSIZE"), 0)

    def test_the_rights_that_the_manual_names_are_enough(self):
        self.ours("ACL SETUSER copier on >one " + RIGHTS)
        self.theirs("ACL SETUSER writer on >two " + TARGET_RIGHTS)
        self.ours("FUNCTION LOAD", LIBRARY)
        self.theirs("SET old 1")
        url = self.redis.url.replace("//", "//writer:two@")
        run = self.run_follow(url, "--user", "copier", "--replace", REDISCLI_AUTH="one").says("following.")
        self.assertNotIn(b"two", Path(f"/proc/{run.process.pid}/cmdline").read_bytes())
        self.arrives(run, b"1")
        run.ends()
        self.ends(self.start("export", self.file, "--user", "copier", REDISCLI_AUTH="one"))
        self.ours("ACL SETUSER copier -backup.offer")
        self.ends(self.start("export", self.file, "--user", "copier", REDISCLI_AUTH="one"), 1, "+backup.offer")

    def test_slips_are_named(self):
        for words, saying in [([], "say where"), (["--to", "127.0.0.1:1"], "takes redis://"),
                              (["--to", "-", "--from", "yesterday"], "--from takes"),
                              (["--to", self.redis.url, "--prefix", "a"], "options of --to -"),
                              (["--to", "-", "--data", self.cluster.folder], "has other files"),
                              (["--to", f"redis://127.0.0.1:{self.port}"], "is lockstep")]:
            said = subprocess.run([PROGRAM, "follow", *words], cwd=self.folder, capture_output=True, text=True)
            self.assertIn(saying, said.stderr)
        self.assertEqual(os.listdir(self.folder), [])


class ToLines(WithFollow):
    def setUp(self):
        super().setUp()
        self.reader = Reader()

    def to_lines(self, *words):
        return self.run_follow("-", *words, take=self.reader.take)

    def lines_of(self, run, *command):
        before, points = len(self.reader.lines), self.reader.points
        self.ours(*command)
        until("there is a new point", lambda: self.reader.points > points or run.check())
        return [{name: value for name, value in line.items() if name not in ("position", "time")}
                for line in self.reader.lines[before:-1]]

    def has_all(self):
        wanted = {key: as_read(*each) for key, each in contents(self.ours).items()}
        self.assertEqual([key for key in wanted | self.reader.keys if wanted.get(key) != self.reader.keys.get(key)], [])

    def test_a_small_change_of_a_large_value_is_a_short_line(self):
        fill(self.ours)
        for first in range(0, 100_000, 5000):
            self.ours("HSET wide", *(word for number in range(first, first + 5000) for word in (number, "v")))
        run = self.to_lines()
        until("the snapshot has ended", lambda: self.reader.points or run.check())
        self.has_all()
        self.assertLess(max(len(json.dumps(line)) for line in self.reader.lines if line.get("key") == "wide"), 200_000)
        self.assertEqual(self.lines_of(run, "HSET wide 777", b"\xff"), [
            {"db": 0, "key": "wide", "type": "hash", "change": "update", "expires": None,
             "items": [{"field": "777", "value": {"base64": "/w=="}}]}])
        for command in ("LPOP list:large", "LINSERT list:large BEFORE -1 x", "SETRANGE large 500000 x",
                        "ZINCRBY zset:large 1 new", "XADD stream:large MAXLEN 500 * a b", f"PEXPIREAT wide {LATER_MS}",
                        "FLUSHALL"):
            self.assertLess(len(json.dumps(self.lines_of(run, command))), 700, command)
            self.has_all()
        self.ours("SET brief 1 PX 1500")
        until("its expiry is told", lambda: self.reader.lines[-2].get("change") == "delete" or run.check())
        run.ends(how=signal.SIGTERM)

    def test_a_reader_resumes_from_any_position_that_is_kept(self):
        self.ours("SET user:old 1")
        prefixes = "--prefix", "user:", "--prefix", "order:"
        run = self.to_lines("--from", "now", *prefixes).says("following.")
        self.assertEqual([line["key"] for line in self.lines_of(run, "MSET user:1 a other b")], ["user:1"])
        self.lines_of(run, "SET order:1 a")
        run.kill()
        self.ours("SET user:2 b")
        lines = self.reader.lines
        self.reader.lines = lines[:2]
        self.to_lines("--from", self.reader.position, *prefixes).says("following.").ends()
        self.assertEqual(self.reader.lines[:len(lines)], lines)
        self.assertEqual([line.get("key") for line in self.reader.lines[len(lines):]], ["user:2", None])
        self.to_lines("--from", self.reader.position).fails("other prefixes")
        self.to_lines("--from", "00000000-1", *prefixes).fails("no line in lockstep-follow-lines has the position")

        for archive in Path(self.folder).glob("*/copy-*"):
            archive.write_bytes(archive.read_bytes().replace(b"user:1", b"user:7"))
        for segment in Path(self.folder).glob("*/lines-*"):
            os.utime(segment, (0, 0))
        self.ours("DEL user:1")
        self.cluster.make_checkpoints()
        self.to_lines("--from", self.reader.position, *prefixes).says("a snapshot follows").ends()
        self.assertEqual(sorted(key for _, key in self.reader.keys), [b"order:1", b"user:2", b"user:old"])
        self.to_lines("--from", lines[0]["position"], *prefixes).fails("older than --keep")

    def test_a_group_with_a_prefix_comes_and_goes(self):
        run = self.to_lines().says("following.")
        self.ours("GROUP.CREATE orders PROTOCOL raft PREFIX order:")
        self.assertEqual(len(self.lines_of(run, "MSET order:1 a user:1 b")), 2)
        self.assertEqual([(line["key"], line["change"]) for line in self.lines_of(run, "GROUP.DROP orders")],
                         [("order:1", "delete")])
        self.lines_of(run, "SET order:2 c")
        self.has_all()
        run.ends()

    def test_what_has_stopped_it_does_not_once_it_is_gone(self):
        self.ours("GROUP.CREATE orders PROTOCOL raft PREFIX order:")
        self.addCleanup(self.ours, "GROUP.DROP orders")
        run = self.to_lines().says("following.")
        self.ours("QUEUE.PUT jobs one")
        run.fails('"jobs" is a queue')
        self.to_lines("--from", self.reader.position).fails('"jobs" is a queue')
        self.ours.lines(["DEL jobs", "SET order:1 a"])
        self.to_lines("--from", self.reader.position).says("following.").ends()
        self.has_all()


class Export(WithFollow):
    def test_it_has_one_moment_of_all_shards(self):
        def work(seed):
            client, rng = moving_test.Client(self.port), random.Random(seed)
            while not ending.is_set():
                client.lines(" ".join(map(str, words)) for words in move_money(rng))

        self.ends(self.start("shard", "split", "--into", "4"), saying="")
        self.ours("MSET", *(word for name in ACCOUNTS for word in (name, 0)))
        ending = threading.Event()
        for seed in range(4):
            thread = threading.Thread(target=work, args=(seed,))
            thread.start()
            self.addCleanup(thread.join)
        self.addCleanup(ending.set)
        for turn in range(3):
            self.ours("SET turn", turn)
            self.ends(self.start("export", self.file, TMPDIR=self.folder))
            self.assertEqual(os.listdir(self.folder), ["dump.rdb"])
            turned, *amounts = map(int, self.start_redis().client("MGET turn", *ACCOUNTS))
            self.assertEqual((turned, sum(amounts)), (turn, 0))


if __name__ == "__main__":
    unittest.main()
