#!/usr/bin/python3
# test: long online
# test: long online --shards 12
"""Real client libraries, and what people build on them, spread over three nodes.

usage: libraries_test.py [--shards N] [Libraries.test_NAME]...

The packages of tests/libraries/package.json are installed into the build directory at the first run. Exit status 77:
they cannot be, and all else has passed.
"""
import argparse
import json
import os
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

import limits
import redis

from support.cluster import Cluster
from support.npm import WORK, copy_sources, install_packages
from support.program import PROGRAM
from support.waiting import until

DROP_TAGGED = """
local keys = redis.call('SUNION', unpack(KEYS))
for _, key in ipairs(keys) do redis.call('UNLINK', key) end
redis.call('DEL', unpack(KEYS))
return #keys
"""

POP_DUE = """
local job = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', ARGV[1], 'LIMIT', 0, 1)[1]
if job then redis.call('ZREM', KEYS[1], job) redis.call('LPUSH', KEYS[2], job) end
return job
"""


def output(*command, given=""):
    try:
        run = subprocess.run(list(map(str, command)), input=given, capture_output=True, text=True, timeout=120)
    except subprocess.TimeoutExpired as error:
        raise AssertionError(f"{command[0]} has not ended; it printed: {error.stdout!r} {error.stderr!r}") from None
    assert run.returncode == 0, run.stdout + run.stderr
    return run.stdout


class Libraries(unittest.TestCase):
    shards = 0

    @classmethod
    def setUpClass(cls):
        copy_sources()
        cls.cluster = Cluster(cls.enterClassContext(tempfile.TemporaryDirectory()), "raft", "--request-timeout", "30s")
        cls.addClassCleanup(cls.cluster.end)
        cls.cluster.start()
        if cls.shards:
            output(PROGRAM, "shard", "split", "--into", cls.shards, "--no-together", "-p", cls.cluster.ports[0])

    def tearDown(self):
        if self.shards:  # no prefix has got a shard of its own
            self.assertEqual(len(self.shard_list()), self.shards)

    def shard_list(self):
        return json.loads(output(PROGRAM, "shard", "list", "-o", "json", "-p", self.ports[0]))

    def assert_crossed(self, *prefixes):
        """With shards, scripts or transactions on the keys of each prefix have really spanned several."""
        if self.shards:
            counted = {entry["prefix"] for node in self.cluster.nodes
                       for entry in node.status().get("crossing_prefixes", [])}
            self.assertLessEqual(set(prefixes), counted)

    def assert_spread(self, keys):
        """With shards, these keys are in several. This serves where a script's keys have no common prefix."""
        if self.shards:
            slots = [redis.crc.key_slot(key) for key in keys]
            self.assertGreater(sum(any(shard["first_slot"] <= slot <= shard["last_slot"] for slot in slots)
                                   for shard in self.shard_list()), 3)

    def setUp(self):
        self.ports = self.cluster.ports
        self.clients = [self.enterContext(redis.Redis("127.0.0.1", port, 1, socket_timeout=60, decode_responses=True))
                        for port in self.ports]
        self.clients[0].flushall()

    def test_redis_py_lock(self):
        def count(client):
            for _ in range(10):
                with client.lock("lock", timeout=300, sleep=0.005) as lock:
                    seen = int(client.get("count") or 0)
                    lock.extend(10)
                    client.set("count", seen + 1)

        with ThreadPoolExecutor() as pool:
            list(pool.map(count, self.clients))
        self.assertEqual(self.clients[0].get("count"), "30")
        forgotten = self.clients[0].lock("lock", timeout=0.05)
        self.assertTrue(forgotten.acquire())
        self.assertTrue(self.clients[1].lock("lock").acquire(blocking_timeout=60))
        self.assertRaises(redis.exceptions.LockNotOwnedError, forgotten.release)

    def test_redis_py_cache_with_tags(self):
        writer, dropper, reader = self.clients
        for number in range(12):
            page, tag, other_tag = f"page:{number}", f"a:{number % 2}", f"b:{number % 3}"
            writer.pipeline().set(page, "text", ex=900).sadd(tag, page).sadd(other_tag, page).execute()
        self.assertEqual(dropper.evalsha(writer.script_load(DROP_TAGGED), 2, "a:0", "b:0"), 8)
        self.assertEqual(set(reader.scan_iter("page:*")), {"page:1", "page:5", "page:7", "page:11"})

    def test_redis_py_consumers_take_over(self):
        producer, first, second = self.clients
        producer.xgroup_create("events", "all", mkstream=True)
        with ThreadPoolExecutor() as pool:
            read = pool.submit(first.xreadgroup, "all", "first", {"events": ">"}, block=0)
            entry = producer.xadd("events", {"kind": "paid"}), {"kind": "paid"}
        self.assertEqual(read.result(), [["events", [entry]]])
        self.assertEqual(second.xclaim("events", "all", "second", 0, [entry[0]]), [entry])
        self.assertEqual(producer.xpending("events", "all")["consumers"], [{"name": "second", "pending": 1}])

    def test_a_queue_like_sidekiqs(self):
        """Lists of jobs and of those in progress, a sorted set of retries, processes whose heartbeats expire."""
        def beat(client, name, ttl_ms):
            client.pipeline().sadd("processes", name).hset(name, "busy", 1).pexpire(name, ttl_ms).execute()

        def rescue(client):
            for name in client.smembers("processes"):
                while not client.exists(name) and client.lmove(f"working:{name}", "queue", "RIGHT", "RIGHT"):
                    pass

        def work(name, client):
            pop_due = client.register_script(POP_DUE)
            beat(client, name, 900_000)
            while client.llen("done") < len(jobs):
                rescue(client)
                pop_due(["retry", "queue"], [client.time()[0]])
                if (job := client.blmove("queue", f"working:{name}", 0.02, "RIGHT", "LEFT")) is None:
                    continue
                fails = job.endswith("7") and client.hincrby("tries", job) == 1
                end = client.pipeline().lrem(f"working:{name}", 1, job)
                (end.zadd("retry", {job: 0}) if fails else end.rpush("done", job)).execute()

        first, jobs = self.clients[0], [f"job:{number}" for number in range(30)]
        first.pipeline().sadd("queues", "queue").lpush("queue", *jobs).execute()
        beat(first, "dead", 50)
        self.assertEqual(first.brpoplpush("queue", "working:dead"), jobs[0])
        with ThreadPoolExecutor() as pool:
            list(pool.map(work, "abc", self.clients))
        self.assertCountEqual(first.lrange("done", 0, -1), jobs)
        self.assertEqual(first.hvals("tries"), ["2"] * 3)

    def test_limits(self):
        stores = [limits.storage.storage_from_string(f"redis://127.0.0.1:{port}/1") for port in self.ports]
        limiters = [limits.strategies.MovingWindowRateLimiter(store) for store in stores]
        limit, users = limits.parse("2 per day"), "abcdefgh"
        self.clients[0].set("other", 1)
        for _ in range(2):
            for user in users:
                self.assertEqual([limiter.hit(limit, user) for limiter in limiters], [True, True, False])
            self.assertEqual(stores[1].reset(), len(users))
            self.assertEqual(self.clients[2].keys(), ["other"])
        self.assert_crossed("LIMITER")

    def test_django_cacheops(self):
        self.assertEqual(output(sys.executable, WORK / "model_cache.py", self.ports[1]).splitlines(),
                         ["2 2 2 2 2 2", "2 2 2 2 2 2", "10 21 2 2 2 10"])
        with redis.Redis("127.0.0.1", self.ports[0]) as client:
            self.assert_spread(client.keys("q:*") + client.keys("conj:*"))

    def test_symfonys_cache_with_tags(self):
        self.assertEqual(output("php", WORK / "tagged_cache.php", *self.ports).splitlines(),
                         [" ".join(map(str, range(12))), "1 5 7 11", "1 7 11", ""])
        self.assert_spread(f"app:page{page}".encode() for page in range(12))

    def test_hiredis(self):
        program = WORK / "hiredis_client"
        output(os.environ.get("CC", "cc"), "-o", program, WORK / "hiredis_client.c", "-lhiredis")
        talk = {"RPUSH l a": ":1", "BLPOP l 0": "[ l a ]", "BLPOP l 0.01": "nil", "MULTI": "OK",
                "ZINCRBY z 1.5 m": "QUEUED", "HGETALL z": "QUEUED", "EXEC": "[ 1.5 -WRONGTYPE ]",
                "ZPOPMIN z": "[ m 1.5 ]", "EVAL return{1,{'a'},false} 0": "[ :1 [ a ] nil ]",
                "SUBSCRIBE news": "[ subscribe news :1 ]", "PING x": "[ pong x ]"}
        for port in self.ports:
            answers = output(program, port, given="\n".join(talk))
            self.assertEqual([line.strip() for line in answers.splitlines()], list(talk.values()))

    def test_redis_cli(self):
        def cli(node, line, given=""):
            return output("redis-cli", "-p", self.ports[node], "-n", 3, *line.split(), given=given)

        lines = "".join(f"RPUSH list {number}\r\nHSET hash field {number}\r\n" for number in range(100))
        self.assertIn("errors: 0, replies: 200", cli(0, "--pipe", lines))
        self.assertEqual(sorted(cli(1, "--scan").split()), ["hash", "list"])
        self.assertIn("has 100 items", cli(2, "--bigkeys"))
        self.assertRegex(cli(0, "--memkeys"), r"1 lists with [1-9]\d* bytes")
        self.assertEqual(cli(1, "--json HGETALL hash"), '{"field":"99"}\n')
        self.assertEqual(cli(2, "--eval /dev/stdin list , 7", "return redis.call('LINDEX', KEYS[1], ARGV[1])"), "7\n")

    def test_node_js(self):
        install_packages()
        leader = until("there is a leader", self.cluster.leader)
        others = [port for port in self.ports if port != leader.port]
        try:
            print(output("node", WORK / "applications.mjs", leader.port, *others, leader.process.pid))
            self.assertTrue(leader.died())
        finally:
            leader.kill()
            leader.start()
            self.cluster.wait_whole("afterwards")
        self.assert_crossed("bull:mail:", "bull:video:", "bull:orders:")


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--shards", type=int, default=0)
    options, names = parser.parse_known_args()
    Libraries.shards = options.shards
    result = unittest.main(argv=[sys.argv[0], *names], exit=False, verbosity=2).result
    sys.exit(1 if not result.wasSuccessful() else 77 if result.skipped else 0)
