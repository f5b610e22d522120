#!/usr/bin/python3
"""`redis-cli --rdb` saves three nodes, and a real Redis loads the file.

usage: rdb_snapshot_test.py [CLASS.test_NAME]...
"""
import os
import re
import socket
import subprocess
import threading
import unittest
from pathlib import Path
from unittest import mock

from moving_test import LATER_MS, LIBRARY, OF_REDIS_8, Client, WithCluster, fill
from support.waiting import until


class Saving(WithCluster):
    def save(self, *options, port=None):
        command = ["redis-cli", "-p", str(port or self.port), *options, "--rdb", self.file]
        return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)

    def saved(self, *options, port=None):
        """A client of a Redis that has loaded a new snapshot."""
        done = self.save(*options, port=port)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertNotIn("error", done.stdout)
        self.assertEqual(self.file.read_bytes()[:9], b"REDIS0010")
        return self.start_redis().client

    def refused(self, saying, *options):
        done = self.save(*options)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(saying, done.stdout)
        self.assertFalse(self.file.exists())


class Snapshot(Saving):
    def unsent_bytes(self):
        return sum(int(size) for size in re.findall(rb"omem=(\d+) .*cmd=sync", self.ours("CLIENT LIST")))

    def test_an_empty_cluster(self):
        self.assertEqual(self.saved()("DBSIZE"), 0)

    def test_every_node_saves_all_types_databases_and_functions(self):
        fill(self.ours)
        self.ours("FUNCTION LOAD", LIBRARY)
        self.ours.lines(["SELECT 15", f"SET a b PXAT {LATER_MS}", "SELECT 0"])
        for port in self.cluster.ports:
            self.ours("INCR just-before")
            back = self.saved(port=port)
            self.same(self.ours, back, *OF_REDIS_8)
            self.assertEqual(back("FCALL twice 0 21"), 42)

    def test_changes_since_a_checkpoint(self):
        """With much unchanged data, the second checkpoint is an increment."""
        for part in range(40):
            self.ours.mset({f"key:{part}:{number}": "x" * 20000 for number in range(50)})
        self.ours.lines(["SELECT 3", "SET swapped 1", "SELECT 0", "SAVE"])
        self.ours.lines(["DEL key:1:1", "SET key:2:2 other", "RPUSH new a", "SWAPDB 3 4"])
        self.same(self.ours, self.saved())

    def test_the_file_is_of_one_instant(self):
        keys = [f"counter:{number}" for number in range(200)]
        self.ours.mset({f"pad:{number}": "x" * 10000 for number in range(500)} | dict.fromkeys(keys, 0))
        stop = threading.Event()

        def write():
            writer, count = Client(self.cluster.ports[1]), 0
            while not stop.is_set():
                count += 1
                writer.mset(dict.fromkeys(keys, count))

        thread = threading.Thread(target=write)
        thread.start()
        try:
            until("the writer has begun", lambda: int(self.ours("GET", keys[0])) > 0)
            before = int(self.ours("GET", keys[0]))
            values = set(self.saved()("MGET", *keys))
        finally:
            stop.set()
            thread.join()
        self.assertEqual(len(values), 1)
        self.assertGreaterEqual(int(values.pop()), before)

    def test_a_client_that_does_not_read_holds_only_a_piece(self):
        for part in range(30):
            self.ours.mset({f"key:{part}:{number}": "x" * 20000 for number in range(50)})
        with socket.create_connection(("127.0.0.1", self.port), timeout=60) as slow:
            slow.sendall(b"SYNC\r\n")
            self.assertEqual(slow.recv(1), b"$")
            self.refused("to another client")
            until("the socket is full", lambda: self.unsent_bytes() > 0)
            self.assertLess(self.unsent_bytes(), 1 << 20)
            self.ours.lines(["FLUSHALL", "SET later 1", "SAVE"])
        until("the node is free again", lambda: self.save().returncode == 0)
        self.assertEqual(self.start_redis().client("KEYS *"), [b"later"])

    def test_what_the_file_cannot_hold_is_refused(self):
        self.ours("QUEUE.PUT jobs one")
        self.refused("lockstep backup save")

    def test_it_needs_the_rights_of_a_backup(self):
        self.ours("ACL SETUSER reader on >secret ~* +@all -@admin")
        self.addCleanup(self.ours, "ACL DELUSER reader")
        login = "--user", "reader", "--pass", "secret"
        self.refused("NOPERM", *login)
        self.ours("ACL SETUSER reader +sync")
        self.saved(*login)

    def test_a_replica_is_refused_and_keeps_its_data(self):
        log = f"{self.folder}/log"
        replica = self.start_redis("--logfile", log).client
        replica.lines(["SET mine 1", f"REPLICAOF 127.0.0.1 {self.port}"])

        def has_failed():
            with open(log, encoding="utf-8") as file:
                return "SYNC sends only a snapshot" in file.read()

        until("the replica is refused", has_failed)
        self.assertEqual(replica("GET mine"), b"1")

    def test_with_several_groups_the_error_names_export(self):
        self.ours("GROUP.CREATE orders PROTOCOL raft PREFIX order:")
        self.addCleanup(self.ours, "GROUP.DROP orders")
        until("the node has the group", lambda: b"orders" in self.ours("GROUP.LIST"))
        self.refused("lockstep export")


class ColdValues(Saving):
    """LOCKSTEP_PLANTED_CACHE leaves the nodes no memory for values."""

    @classmethod
    def prepare(cls, _):
        cls.enterClassContext(mock.patch.dict(os.environ, LOCKSTEP_PLANTED_CACHE="0"))

    def test_they_are_saved_as_they_were_when_the_snapshot_began(self):
        fill(self.ours)
        self.ours("FUNCTION LOAD", LIBRARY)
        for part in range(12):
            self.ours.mset({f"key:{part}:{number}": os.urandom(20000) for number in range(50)})
        data = Path(self.cluster.nodes[0].data)
        until("the values are in files", lambda: sum(each.stat().st_size for each in data.glob("values-*")) > 19e6,
              despite=(OSError,))
        back = self.saved()
        self.same(self.ours, back, *OF_REDIS_8)
        self.assertEqual(back("FCALL twice 0 21"), 42)
        with socket.create_connection(("127.0.0.1", self.port), timeout=60) as slow, slow.makefile("rb") as stream:
            slow.sendall(b"SYNC\r\n")
            size = int(stream.readline()[1:])
            self.ours.lines(["FLUSHALL", "SAVE", "SET later 1", "SAVE"])
            self.assertTrue(stream.read(size) == self.file.read_bytes())


if __name__ == "__main__":
    unittest.main()
