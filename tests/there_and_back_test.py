#!/usr/bin/python3
"""The whole way of docs/operating/following.md. A job queue under load moves from Redis to a sharded cluster and back,
and no acknowledged job is lost or runs twice. And the example keeps a table of PostgreSQL, although it is killed.

usage: there_and_back_test.py [ThereAndBack.test_NAME]...
"""
import os
import signal
import subprocess
import threading
import unittest

import moving_test
from follow_model import Follow
from participants_parties import Postgres
from support import npm
from support.program import PROGRAM, SOURCE
from support.waiting import until


class Application:
    def __init__(self, test, port, first):
        self.process = subprocess.Popen(["node", npm.WORK / "moving_queue.mjs", str(port), str(first)], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        test.addCleanup(self.process.kill)
        self.jobs = test.jobs
        self.thread = threading.Thread(target=self.listen)
        self.thread.start()

    def listen(self):
        with self.process.stdout:
            for what, number in map(str.split, self.process.stdout):
                self.jobs[what].append(int(number))

    def works(self):
        wanted = len(self.jobs["ran"]) + 100
        until("jobs run", lambda: len(self.jobs["ran"]) >= wanted)

    def stop(self):
        self.process.stdin.close()
        assert self.process.wait(120) == 0
        self.thread.join()


class ThereAndBack(moving_test.WithCluster):
    def test_a_job_queue_moves_in_and_out(self):
        npm.install_packages()
        npm.copy_sources()
        self.jobs = {"added": [], "ran": []}
        self.ends(self.start("shard", "split", "--into", "2"), saying="")
        self.redis = self.start_redis()
        application = Application(self, self.redis.port, 0)
        application.works()
        importing = self.follow()
        application.works()
        application.stop()
        self.ends(importing, given=b"\n")

        following = Follow("--to", self.redis.url, "-p", self.port, cwd=self.folder)
        self.addCleanup(following.kill)
        self.assertIn("taken over as it is", following.says("following.").said)
        application = Application(self, self.port, 1_000_000)
        application.works()
        self.cluster.nodes[1].kill()
        application.works()
        self.cluster.nodes[1].start()
        application.stop()
        following.ends()

        self.assertGreater(len(self.jobs["added"]), len(self.jobs["ran"]) + 20)
        application = Application(self, self.redis.port, 2_000_000)
        application.works()
        application.stop()
        Application(self, self.redis.port, "drain").stop()
        self.assertEqual(sorted(self.jobs["ran"]), sorted(self.jobs["added"]))

    def test_changes_go_into_postgresql(self):
        def start():
            command = [f"{SOURCE}/examples/follow_postgres.py", postgres.conninfo("boss"), "-p", str(self.port)]
            return subprocess.Popen(command, cwd=self.folder, env=os.environ | {"LOCKSTEP_PROGRAM": PROGRAM},
                                    start_new_session=True)

        def has(*rows):
            statement = "SELECT encode(key || ' ' || field || ' ' || value, 'escape') FROM hashes ORDER BY 1"
            until(f"the table has {rows}", lambda: postgres.sql(statement) == list(rows), despite=Exception)

        def kill():
            os.killpg(script.pid, signal.SIGKILL)
            script.wait()

        os.chmod(self.folder, 0o755)
        postgres = Postgres(f"{self.folder}/postgres")
        self.addCleanup(postgres.end)
        postgres.start()
        self.ours.lines(["HSET user:1 name Ada city London", "HSET user:2 name Bo", "SET other 1"])
        script = start()
        self.addCleanup(kill)
        has("user:1 city London", "user:1 name Ada", "user:2 name Bo")
        kill()
        self.ours.lines(["HDEL user:1 city", "SET user:2 gone"])
        self.ours("HSET user:3 name", b"\xff\0")
        script = start()
        has("user:1 name Ada", r"user:3 name \377\000")
        self.ours.lines(["FLUSHALL", "HSET user:4 a b"])
        has("user:4 a b")


if __name__ == "__main__":
    unittest.main()
