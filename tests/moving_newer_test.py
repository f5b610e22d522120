#!/usr/bin/python3
"""Data moves in from Redis 8.8 and Valkey 9.1: by payloads, dumps and append-only files, by following, and from a Redis
Cluster. What lockstep cannot take is named first, and can be left out.

usage: moving_newer_test.py [CLASS.test_NAME]...
"""
import os
import shutil
import signal
import subprocess
import time
import unittest
from pathlib import Path

import moving_test
from moving_test import LATER_MS, LIBRARY, OF_REDIS_8, contents, fill
from support.conda import conda_program
from support.ports import free_ports
from support.waiting import until

REDIS, VALKEY = conda_program("redis", "redis-server"), conda_program("valkey", "valkey-server")
NOT_PROPAGATED = [b"seen-time", b"iids-duplicates"]
NOT_REWRITTEN = [*NOT_PROPAGATED, b"iids-added"]

WRITES = [
    f"MSETEX 2 PX 1 EX 2 PXAT {LATER_MS}", "MSETEX 1 brief 1 NX EX 900", "SET PX 2 IFEQ 1 EX 900", "SET plain 1",
    f"HSETEX h PXAT {LATER_MS} FIELDS 2 a 1 b 2", "HSETEX h FIELDS 1 c 3", "HEXPIRE h 900 LT FIELDS 1 a",
    "HINCRBYFLOAT h b 1.5", "HSET h d 4 e 5", "HGETEX h EX 900 FIELDS 1 d", "HGETDEL h FIELDS 1 e",
    f"HSETEX wide EX 900 FIELDS 1 a {'x' * 100}", "HSET wide b 2", "SELECT 9", "MULTI", "INCR n", "INCR n", "EXEC",
    "SELECT 0", "GEOADD places 1 1 a 9 9 b", *[f"XADD x {ms}-1 f v" for ms in range(1, 9)], "XGROUP CREATE x g 0",
    "XREADGROUP GROUP g c COUNT 6 STREAMS x >"]
WRITES_OF = {
    VALKEY: ["DELIFEQ plain 1", "GEOSEARCHSTORE near places BYPOLYGON 3 0 0 0 3 3 0"],
    REDIS: ["SET EX 3 IFNE EX PX 900000", "DELEX plain IFEQ 1", "INCREX count BYINT 5 EX 900", "BITOP DIFF bits PX EX",
            "HSETEX h FIELDS 1 late 1 EX 900", "HEXPIRE h 9000 FIELDS 1 late GT", "XNACK x g FAIL IDS 2 3-1 1-1",
            "XNACK x g FATAL IDS 1 2-1", "XREADGROUP GROUP g d CLAIM 900000 COUNT 1 STREAMS x >",
            "XACKDEL x g ACKED IDS 1 4-1", "XDELEX x DELREF IDS 1 5-1", "XCFGSET x IDMP-DURATION 9000 IDMP-MAXSIZE 5",
            *["XADD x IDMP p one * f v"] * 2, "XADD x IDMPAUTO q * f v",
            "XADD x IDMP p two DELREF MAXLEN ~ 50 LIMIT 5 * f v"]}


def field_deadlines(client):
    return {(key, field): client("HPEXPIRETIME", key, "FIELDS", 1, field)
            for key in (b"h", b"wide") for field in client("HKEYS", key)}


class WithServers(moving_test.WithCluster):
    def begin(self, program, *options):
        self.ours("FLUSHALL")
        self.folder = str(Path(self.file.parent, f"source-{len(os.listdir(self.file.parent))}"))
        os.mkdir(self.folder)
        self.redis = self.start_redis(*options, program=program)
        self.theirs = self.redis.client

    def write(self, program):
        for line in WRITES + WRITES_OF[program]:
            self.theirs(line)

    def same_as(self, program, *ignored):
        self.same(self.theirs, self.ours, *ignored, *(OF_REDIS_8 if program != REDIS else []))
        self.assertEqual(field_deadlines(self.ours), field_deadlines(self.theirs))

    def knows_producers(self, client):
        """An entry that is sent again is found, and a released one is delivered first."""
        length = client("XLEN x")
        client.lines(["XADD x IDMP p one * f v", "XADD x IDMPAUTO q * f v"])
        self.assertEqual(client("XLEN x"), length)
        self.assertEqual(client("XREADGROUP GROUP g e CLAIM 900000 COUNT 1 STREAMS x >")[0][1][0][0], b"1-1")


class Formats(WithServers):
    def test_payloads_and_dumps(self):
        for program in VALKEY, REDIS:
            self.begin(program)
            fill(self.theirs)
            self.write(program)
            self.theirs.lines(["SELECT 9", "FLUSHDB", "SELECT 0"])
            self.theirs("FUNCTION LOAD", LIBRARY)
            for key in self.theirs("KEYS *"):
                self.ours("RESTORE", key, max(0, self.theirs("PEXPIRETIME", key)), self.theirs("DUMP", key), "ABSTTL")
            self.ours("FUNCTION RESTORE", self.theirs("FUNCTION DUMP"), "REPLACE")
            self.same_as(program)
            self.theirs("SAVE")
            self.ends(self.start("import", self.folder, "--replace"))
            self.same_as(program)
            self.assertEqual(self.ours("FCALL twice 0 21"), 42)
            target = "valkey" if program == VALKEY else "redis8"
            self.ends(self.start("export", f"{self.folder}/out.rdb", "--for", target))
            self.theirs = self.start_redis("--dbfilename", "out.rdb", program=program).client
            self.same_as(program)
        self.ends(self.start("export", self.file, "--for", "valkey"), 1, "--for redis8")
        self.knows_producers(self.ours)
        self.knows_producers(self.theirs)

    def test_a_snapshot_has_the_oldest_format_that_holds_the_data(self):
        """Among the plain data are streams whose nodes differ between Redis 7.0 and 8.8."""
        fill(self.ours)
        of_streams = [line for line in WRITES_OF[REDIS] if line.startswith("X")]
        for writes, version in (WRITES, b"0012"), (of_streams, b"0014"):
            self.ours.lines(writes)
            self.ours.lines(["HSET far a 1", f"HPEXPIREAT far {2 ** 48} FIELDS 1 a"])
            subprocess.run(["redis-cli", "-p", str(self.port), "--rdb", self.file], check=True, capture_output=True)
            self.assertEqual(self.file.read_bytes()[:9], b"REDIS" + version)
            self.theirs = self.start_redis(program=REDIS).client
            self.same_as(REDIS)
            self.assertEqual(self.theirs("HPEXPIRETIME far FIELDS 1 a"), [2 ** 48 - 1])
        self.knows_producers(self.theirs)

    def test_a_large_stream_keeps_its_producers(self):
        self.begin(REDIS)
        self.write(REDIS)
        self.theirs("XADD x * f", os.urandom(300_000))
        self.theirs("SAVE")
        self.ends(self.start("import", f"{self.folder}/dump.rdb"))
        self.same_as(REDIS)
        self.knows_producers(self.ours)

    def test_following_takes_the_new_commands(self):
        for program in VALKEY, REDIS:
            self.begin(program, "--repl-diskless-sync", "no")
            process = self.follow()
            self.write(program)
            self.ends(process, given=b"\n")
            self.same_as(program, *NOT_PROPAGATED)
        self.knows_producers(self.ours)

    def test_records_that_only_modules_and_clusters_write(self):
        key, end = b"\x00\x01k\x01v", b"\xff" + bytes(8)
        for data in (b"REDIS0013\xf3\x01kmet\x05\x02xy\x00" + key + end,
                     b"VALKEY080\xf3\x03job\x01\x05\x09\xf4\x01\x01\x00" + key + end):
            self.file.write_bytes(data)
            self.ends(self.start("import", self.file, "--replace"))
            self.assertEqual(self.ours("GET k"), b"v")


class AppendOnly(WithServers):
    def begin(self, program, preamble="yes"):
        super().begin(program, "--appendonly", "yes", "--appendfsync", "always", "--aof-timestamp-enabled", "yes",
                      "--aof-use-rdb-preamble", preamble, "--appendfilename", "my data.aof")
        self.parts = Path(self.folder, "appendonlydir")

    def rewrite(self):
        self.theirs("BGREWRITEAOF")
        until("the base is written", lambda: b"aof_rewrite_in_progress:0" in self.theirs("INFO persistence"))

    def last(self):
        return max(self.parts.glob("*.incr.aof"))

    def test_a_directory_has_a_base_and_increments(self):
        for program, preamble in (VALKEY, "no"), (REDIS, "yes"), (REDIS, "no"):
            self.begin(program, preamble)
            time.sleep(0.02)  # or the dump may get the timestamp of the directory, as in a copy
            self.theirs("SAVE")
            self.write(program)
            self.ends(self.start("import", self.parts))
            self.same_as(program, *NOT_PROPAGATED)
            self.theirs("FUNCTION LOAD", LIBRARY)
            self.rewrite()
            self.theirs.lines(["SELECT 9", "INCR n", "SELECT 0", "SET saved 1 PX 1", "PERSIST PX"])
            until("a key expires", lambda: not self.theirs("EXISTS saved"))
            self.ends(self.start("import", self.folder, "--replace"), saying="dump.rdb is not used")
            self.same_as(program, *NOT_REWRITTEN)
            self.assertEqual(self.ours("FCALL twice 0 21"), 42)

    def test_a_torn_end_does_not_count_and_damage_changes_nothing(self):
        self.begin(None)
        self.theirs("SET a 1")
        self.rewrite()
        self.theirs.lines(["INCR a", "MULTI", "INCR a", "INCR b", "EXEC"])
        self.redis.end()
        whole, manifest = self.last().read_bytes(), next(self.parts.glob("*.manifest"))
        for data, saying, values in [(whole + bytes(100), "do not count", [b"3", b"1"]),
                                     (whole + b"*3\r\n$3\r\nSE", "unfinished command", [b"3", b"1"]),
                                     (whole[:-3], "unfinished transaction", [b"2", None])]:
            self.last().write_bytes(data)
            self.ends(self.start("import", manifest, "--replace"), saying=saying)
            self.assertEqual(self.ours("MGET a b"), values)
        for data in whole.replace(b"$4", b"$5", 1), whole.replace(b"$4", b"$999", 1), whole.replace(b"\r", b""):
            self.last().write_bytes(data)
            self.ends(self.start("import", self.parts, "--replace"), 1, "damaged at byte")
        self.last().write_bytes(whole[:-3])
        self.ends(self.start("import", self.last(), "--replace"), 1, "only the latest writes")
        manifest.write_bytes(manifest.read_bytes() + b"file next.9.incr.aof seq 9 type i\r\n")
        self.ends(self.start("import", self.parts, "--replace"), 1, "next.9.incr.aof: No such file")
        Path(self.parts, "next.9.incr.aof").touch()
        self.ends(self.start("import", self.parts, "--replace"), 1, "later files depend on it")
        manifest.unlink()
        self.ends(self.start("import", self.folder, "--replace"), 1, "manifest that lists the parts is missing")
        self.assertEqual(self.ours("MGET a b"), [b"2", None])

    def test_one_file_and_the_choice_of_a_newer_dump(self):
        self.begin(None)
        self.theirs("SET a 1")
        self.rewrite()
        self.theirs.lines(["INCR a", "CONFIG SET appendonly no", "INCR a", "SAVE"])
        self.file.write_bytes(next(self.parts.glob("*.base.rdb")).read_bytes() + self.last().read_bytes())
        self.ends(self.start("import", self.file.rename(self.file.with_name("appendonly.aof"))))
        self.assertEqual(self.ours("GET a"), b"2")
        for part in self.parts.iterdir():
            os.utime(part, (1e9, 1e9))
        self.ends(self.start("import", self.folder, "--replace"), saying="it is newer")
        self.assertEqual(self.ours("GET a"), b"3")

    def test_a_dump_is_not_passed_over_silently(self):
        self.begin(None)
        self.theirs.lines(["SET a 1", "CONFIG SET appendonly no", "INCR a", "SAVE"])
        dump = self.parts.with_name("dump.rdb")
        self.ends(self.start("import", dump))
        for copied in dump.stat().st_mtime + 10, 4e9:
            for order, path in enumerate((dump, *sorted(self.parts.iterdir()))):
                os.utime(path, (copied + order / 10,) * 2)
            self.ends(self.start("import", self.folder, "--replace"), 1, "do not show which files are outdated")
        self.ends(self.start("import", next(self.parts.glob("*.base.rdb")), "--replace"), 1, "lacks the writes")
        shutil.rmtree(self.parts)
        self.parts.with_name("appendonly.aof").touch()
        self.ends(self.start("import", self.folder, "--replace"), 1, "appendonly.aof is empty")
        self.assertEqual(self.ours("GET a"), b"2")

    def test_append_only_files_that_went_on_after_a_dump(self):
        self.begin(None)
        self.theirs.lines(["SET a 1", "SAVE", "INCR a"])
        self.redis.end()
        saved = self.parts.with_name("dump.rdb").stat().st_mtime
        os.utime(next(self.parts.glob("*.base.rdb")), (saved - 0.1,) * 2)
        os.utime(self.last(), (saved + 0.1,) * 2)
        self.ends(self.start("import", self.folder), saying="the append-only files are newer")
        self.assertEqual(self.ours("GET a"), b"2")

    def write_commands(self, *commands):
        self.file.write_bytes(b"".join(b"".join(self.ours.connection_pool.make_connection().pack_command(*command))
                                       for command in commands))

    def test_commands_that_are_too_much_for_one_transaction(self):
        self.addCleanup(self.ours, "CONFIG SET script-max-steps 50000000")
        self.ours("CONFIG SET script-max-steps 100000")
        self.write_commands(("SELECT", 3), ("SADD", "a", *range(2000)), *[("SUNIONSTORE", "b", "a", "a")] * 4,
                            ("XIDMPRECORD", "gone", "p", "i", "1-1"), ("INCR", "n"), ("SELECT", 0), ("INCR", "n"))
        self.ends(self.start("import", self.file))
        self.assertEqual(self.ours.lines(["GET n", "SELECT 3", "GET n", "SCARD b"]), [b"1", b"OK", b"1", 2000])

    def test_a_command_that_is_too_large_changes_nothing(self):
        limit = self.ours("CONFIG GET client-query-buffer-limit")[1]
        self.addCleanup(self.ours, "CONFIG SET client-query-buffer-limit", limit)
        self.ours.lines(["CONFIG SET proto-max-bulk-len 1mb client-query-buffer-limit 2mb", "SET old 1"])
        self.write_commands(("RPUSH", "l", *[bytes(1 << 20)] * 3))
        self.ends(self.start("import", self.file, "--replace"), 1, "bytes in one command")
        self.assertEqual(self.ours("KEYS *"), [b"old"])

    def test_a_value_that_no_pieces_can_carry_changes_nothing(self):
        limit = self.ours("CONFIG GET client-query-buffer-limit")[1]
        self.addCleanup(self.ours, "CONFIG SET client-query-buffer-limit", limit)
        word = "x" * 700000
        groups = [f"XGROUP CREATE s {name}{word} 0 MKSTREAM" for name in "ab"]
        for writes, refusal in (([f"XADD s 1 a {word} b {word} c {word} {word} d"], "bytes in one command"),
                                (groups, "bytes in one piece")):
            with self.subTest(refusal):
                self.ours.lines([f"CONFIG SET client-query-buffer-limit {int(limit)}", "FLUSHALL", *writes])
                self.ends(self.start("export", self.file))
                self.ours.lines(["CONFIG SET proto-max-bulk-len 1mb client-query-buffer-limit 2mb", "RENAME s old"])
                self.ends(self.start("import", self.file, "--replace"), 1, refusal)
                self.assertEqual(self.ours("KEYS *"), [b"old"])


class Unsupported(WithServers):
    FOREIGN = ["ARSET array 0 a 5 1.5 a-longer-string-than-others", "ARINSERT array z", "VADD vectors VALUES 2 1 2 e"]
    NAMED = ['"array" is an array', '"vectors" is a vector set']

    def names(self, process, status, *more):
        output = self.ends(process, status, "--skip-unsupported" if status else "done", given=b"\n")
        self.assertEqual([each for each in (*self.NAMED, *more) if each not in output], [], output)

    def test_files(self):
        self.begin(REDIS, "--appendonly", "yes", "--appendfsync", "always")
        self.theirs.lines(["SET a 1", *self.FOREIGN, "SET b 2", "SELECT 17", "SET far 1", "SELECT 0", "SAVE"])
        with self.assertRaisesRegex(Exception, "this is a vector set"):
            self.ours("RESTORE v 0", self.theirs("DUMP vectors"))
        for path in f"{self.folder}/dump.rdb", f"{self.folder}/appendonlydir":
            self.ours.lines(["FLUSHALL", "SET mine 1"])
            self.names(self.start("import", path, "--replace"), 1, "database 17")
            self.assertEqual(self.ours("KEYS *"), [b"mine"])
            self.names(self.start("import", path, "--replace", "--skip-unsupported"), 0, '"far"')
            self.assertEqual(sorted(self.ours("KEYS *")), [b"a", b"b"])

    def test_a_library_of_another_engine(self):
        code = b"#!js api_version=1.0 name=gears\n"
        self.file.write_bytes(b"REDIS0011\xf5%c%s\xff" % (len(code), code) + bytes(8))
        self.ends(self.start("import", self.file), 1, 'name=gears" is not written in Lua')
        self.ends(self.start("import", self.file, "--skip-unsupported"), saying="left out: the function library")

    def test_a_running_redis(self):
        self.begin(REDIS, "--repl-diskless-sync", "no")
        self.theirs.lines(["SET a 1", "SET b 1", "SET c 1", "SET d 1", *self.FOREIGN])
        self.names(self.start("import", "--from", self.redis.url), 1)
        self.assertIn(b"sync_full:0", self.theirs("INFO stats"))
        self.theirs("ACL SETUSER mover on >secret +psync +replconf +info")
        self.names(self.start("import", "--from", self.redis.url.replace("//", "//mover:secret@")), 1, "NOPERM")
        process = self.start("import", "--from", self.redis.url, "--skip-unsupported")
        until("the copy is made", lambda: self.inspector()("EXISTS a b c d") == 4)
        self.theirs.lines(["ARSET later 0 a", "COPY array a REPLACE", "RENAME vectors b", "MOVE c 17", "INCR d"])
        process.send_signal(signal.SIGUSR1)
        self.names(process, 0, '"later" is an array')
        self.assertEqual(self.ours("MGET a b c d"), [None, None, None, b"2"])


class Shards(WithServers):
    """The tags a, b and c have the slots 15495, 3300 and 7365."""
    RANGES = {"b": "0 5000", "c": "5001 10000", "a": "10001 16383"}

    def begin_cluster(self, program, spare):
        self.ours("FLUSHALL")
        self.servers, self.folders = {}, []
        for tag in [*self.RANGES, spare]:
            bus = str(free_ports(1))
            self.begin(program, "--cluster-enabled", "yes", "--cluster-port", bus, "--databases", "1", "--appendonly",
                       "yes", "--appendfsync", "always", "--repl-diskless-sync", "no",
                       "--repl-ping-replica-period", "3600")
            self.theirs("CLUSTER SET-CONFIG-EPOCH", len(self.servers) + 1)
            for other in self.servers.values():
                other.client("CLUSTER MEET 127.0.0.1", self.redis.port, bus)
            self.servers[tag] = self.redis
            if tag != spare:
                self.folders.append(self.folder)
                self.theirs(f"CLUSTER ADDSLOTSRANGE {self.RANGES[tag]}")
        self.at = {tag: server.client for tag, server in self.servers.items()}
        for client in self.at.values():
            until("the cluster is whole", lambda each=client: all(
                line in each("CLUSTER INFO") for line in (b"cluster_state:ok", b"cluster_known_nodes:4")) and
                b"handshake" not in each("CLUSTER NODES"))
        for tag in self.RANGES:
            self.at[tag].lines([f"SET {{{tag}}}1 1 PXAT {LATER_MS}", f"RPUSH {{{tag}}}2 x y"])
            self.at[tag]("FUNCTION LOAD", LIBRARY)

    def holds_all(self, *tags):
        theirs = {}
        for tag in tags:
            theirs |= contents(self.at[tag], databases=1)
        self.assertEqual(contents(self.ours), theirs)

    def test_all_masters_are_followed_through_a_failover(self):
        self.begin_cluster(VALKEY, "replica")
        self.at["replica"]("CLUSTER REPLICATE", self.at["a"]("CLUSTER MYID"))
        until("the replica has the keys", lambda: self.at["a"]("INCR {a}3") and self.at["a"]("WAIT 1 100") == 1)
        until("the replica is listed", lambda: max(map(len, self.at["replica"]("CLUSTER SLOTS"))) == 4)
        process = self.follow()
        self.at["b"].lines(["FLUSHALL", "MULTI", "INCR {b}3", "INCR {b}4", "EXEC"])
        for tag in self.RANGES:
            self.at[tag].lines(["FUNCTION DELETE moved", f"INCR {{{tag}}}3"])
            self.at[tag]("FUNCTION LOAD", LIBRARY.replace("2 *", "3 *"))
        self.assertEqual(self.at["a"]("WAIT 2 50000"), 2)
        until("the replica has all", lambda: self.at["a"]("ROLE")[1] == self.at["replica"]("ROLE")[4])
        self.servers["a"].end()
        self.at["replica"].lines(["CLUSTER FAILOVER TAKEOVER"])
        self.at["replica"]("INCR {a}3")
        self.ends(process, given=b"\n")
        self.holds_all("b", "c", "replica")
        self.assertEqual(self.ours("FCALL twice 0 21"), 63)

    def test_files_of_all_masters_and_moving_slots(self):
        self.begin_cluster(REDIS, "new")
        self.at["b"].lines(["FLUSHALL", "SET {b}3 1"])
        self.ends(self.start("import", *self.folders[::-1]))
        self.holds_all(*self.RANGES)
        process = self.follow("--replace")
        self.at["a"]("CLUSTER SETSLOT 3300 IMPORTING", self.at["b"]("CLUSTER MYID"))
        self.at["b"]("CLUSTER SETSLOT 3300 MIGRATING", self.at["a"]("CLUSTER MYID"))
        self.at["b"](f"MIGRATE 127.0.0.1 {self.servers['a'].port} {{b}}3 0 60000")
        self.ends(process, 1, "Slots must not move", given=b"\n")
        self.ends(self.start("import", "--from", self.redis.url, "--replace"), 1, "Slots must not move")
        for folder in self.folders:  # one that was saved in the second of the last write would make the choice unclear
            Path(folder, "dump.rdb").unlink(missing_ok=True)
        self.ends(self.start("import", *self.folders, "--replace"), 1, "the same hash slots")
        self.at["new"]("CLUSTER MIGRATION IMPORT 7000 8000")
        until("the slots have moved", lambda: self.at["c"]("DBSIZE") == 0)
        self.at["c"]("SET c3 1")
        self.ends(self.start("import", self.folders[1], "--replace"))
        self.holds_all("c")
        self.ends(self.start("import", self.folders[2], "--replace"))
        self.assertEqual(self.ours("GET {b}3"), b"1")


if __name__ == "__main__":
    unittest.main(warnings="ignore")
