#!/usr/bin/python3
# test: long
"""Real nodes with --mirror, whose directories are removed, damaged, put back and mistaken for others.

With --device, each side is instead on an ext4 whose device fails on command: nbdkit with its error filter, nbdfuse, and
a loop device. That needs root, those programs, /dev/fuse and loop devices, so it is run by hand.

usage: mirror_test.py [--device] [CASE]...
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import urllib.request

from support.cluster import Cluster
from support.ports import free_ports
from support.program import PROGRAM
from support.replicas import Replica
from support.resp import Client, ask, talk
from support.rot import flip, places
from support.waiting import make_nodes_patient, until

KEYS = 200


def sides_of(port):
    answer = ask(port, "LOCKSTEP", "STATUS")
    return json.loads(answer)["mirror"] if str(answer).startswith("{") else []


def await_states(port, *states):
    until(f"the sides are {states}", lambda: tuple(side["state"] for side in sides_of(port)) == states)


class Server:
    """A cluster of one. Each round of `write` changes all keys, so stale data shows."""

    def __init__(self, folder, port, data=None, mirror=None):
        self.folder, self.port, self.round, self.process = folder, port, 0, None
        self.data, self.mirror, self.log = data or folder / "data", mirror or folder / "mirror", folder / "log"
        self.environment = None

    def launch(self, *more, mirror=True):
        command = [PROGRAM, "server", "--data", self.data, "--listen", f"127.0.0.1:{self.port}", "--log-size", "16mb",
                   "--http-port", str(self.port + 1), *(["--mirror", self.mirror] if mirror else []), *more]
        with open(self.log, "w", encoding="utf-8") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                                            env=self.environment)

    def start(self, *more, mirror=True):
        self.launch(*more, mirror=mirror)
        until("it starts", lambda: self.process.poll() is not None or "has started" in self.log.read_text())
        assert self.process.poll() is None, self.log.read_text()

    def refuses(self, words, *more, mirror=True):
        self.launch(*more, mirror=mirror)
        assert self.process.wait(60) != 0 and words in self.log.read_text(), self.log.read_text()
        return self.log.read_text()

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def write(self):
        self.round += 1
        commands = [("SET", f"key:{key}", f"{self.round}:{key}:" + "v" * 500) for key in range(KEYS)]
        assert talk(self.port, *commands) == ["OK"] * KEYS

    def check(self):
        values = talk(self.port, *[("GET", f"key:{key}") for key in range(KEYS)])
        assert values == [f"{self.round}:{key}:" + "v" * 500 for key in range(KEYS)], str(values)[:200]

    def become(self, *states):
        await_states(self.port, *states)

    def begin(self):
        self.start()
        self.become("current", "current")
        self.write()

    def accept_loss(self):
        word = re.search(r"--accept-loss (\w+)", self.refuses("may be stale"))[1]
        self.start("--accept-loss", word)


def contents(directory):
    return {path.name: path.read_bytes() for path in directory.iterdir() if path.is_file() and path.name != "lock"}


def either_side_is_replaced_while_it_runs(server):
    server.begin()
    assert "mirror_status:ok" in ask(server.port, "INFO", "persistence")
    assert ask(server.port, "ACL", "SETUSER", "ann", "on", ">secret") == "OK"
    until("the mirror has the users", (server.mirror / "users").exists)
    server.mirror.rename(server.folder / "old")
    server.become("current", "away")
    server.write()
    assert "mirror_status:away" in ask(server.port, "INFO", "persistence")
    with urllib.request.urlopen(f"http://127.0.0.1:{server.port + 1}/metrics", timeout=30) as page:
        assert 'lockstep_mirror_current{side="mirror"} 0' in page.read().decode()
    doctor = subprocess.run([PROGRAM, "doctor", "-a", f"127.0.0.1:{server.port}"], capture_output=True, text=True,
                            check=False)
    assert "mirror-degraded" in doctor.stdout and f"{server.mirror} is away" in server.log.read_text(), doctor.stdout

    (server.folder / "stranger").mkdir()
    (server.folder / "stranger/letter").write_text("dear")
    (server.folder / "stranger").rename(server.mirror)
    until("it names the file", lambda: "holds letter" in sides_of(server.port)[1]["reason"])
    assert os.listdir(server.mirror) == ["letter"]
    (server.mirror / "letter").unlink()
    server.become("current", "current")

    shutil.rmtree(server.data, ignore_errors=True)  # the node may remove its socket meanwhile
    server.become("away", "current")
    server.write()
    client, predecessor = Client(server.port), server.process
    assert client("PING") == "PONG"
    server.start("--take-over", "yes")
    assert predecessor.wait(60) == 0 and client("PING") == "PONG"
    server.become("current", "current")
    assert (server.data / "users").exists()
    server.check()


def a_node_is_taken_over_before_it_has_noticed_a_loss(server):
    """The socket for --take-over has gone with the data directory, and the node has not yet made one in the mirror."""
    server.begin()
    predecessor = server.process
    try:
        predecessor.send_signal(signal.SIGSTOP)
        shutil.rmtree(server.data)
        threading.Timer(1, predecessor.send_signal, [signal.SIGCONT]).start()
        server.start("--take-over", "yes")
        assert predecessor.wait(60) == 0
    finally:
        predecessor.kill()
    server.become("current", "current")
    server.check()


def a_side_that_was_away_is_not_taken_for_current(server):
    server.begin()
    stale, newer = server.folder / "stale", server.folder / "newer"
    server.data.rename(stale)
    server.become("away", "current")
    server.write()
    server.kill()
    server.mirror.rename(newer)
    stale.rename(server.data)
    before = contents(server.data)
    server.refuses("may be stale")
    server.refuses("name it with --mirror", mirror=False)
    assert contents(server.data).items() >= before.items() - {("crashes", before["crashes"])}
    shutil.rmtree(server.mirror)
    newer.rename(server.mirror)
    server.start()
    server.check()
    server.become("current", "current")

    shutil.copytree(server.data, stale, ignore=shutil.ignore_patterns(".handover"))
    server.write()
    server.process.terminate()
    assert server.process.wait(60) == 0
    shutil.rmtree(server.data)
    stale.rename(server.data)
    server.accept_loss()
    server.check()


def an_old_copy_is_not_overwritten_from_a_side_that_was_emptied(server):
    server.begin()
    stale = server.folder / "stale"
    server.mirror.rename(stale)
    server.become("current", "away")
    # Only some files go, because the loss of a segment that is being made would stop the node.
    for name in (min(server.data.glob("log-*")).name, "identity", "mirror-state"):
        (server.data / name).unlink()
    until("it notices", lambda: "only current copy" in server.log.read_text())
    stale.rename(server.mirror)
    until("it has looked at the copy",
          lambda: (side := sides_of(server.port)[1])["failures"] > 1 or "not overwritten" in side["reason"])
    assert (server.mirror / "identity").exists()
    server.kill()
    shutil.rmtree(server.data)
    server.accept_loss()
    server.check()


def a_full_side_gets_the_files_of_the_host_later(server, restarts=False):
    small = server.folder / "small"
    small.mkdir()
    if not succeeds("mount", "-t", "tmpfs", "-o", "size=64m", "lockstep-test", small):
        print("skipped: a full side, since no tmpfs can be mounted")
        return
    try:
        server.mirror = small / "mirror"
        server.begin()
        with open(small / "ballast", "wb", buffering=0) as ballast, contextlib.suppress(OSError):
            while True:
                ballast.write(bytes(1 << 20))
        assert ask(server.port, "BACKUP.MARK", "SAVED") == "OK"
        if restarts:
            server.kill()
            server.start()
        assert [(side["state"], side["failures"]) for side in sides_of(server.port)] == [("current", 0)] * 2
        (small / "ballast").unlink()
        until("the mirror has the file", (server.mirror / "last-backup").exists)
        assert (server.mirror / "last-backup").read_text() == (server.data / "last-backup").read_text()
    finally:
        server.kill()
        succeeds("umount", "--lazy", small)


def a_key_that_was_replaced_reaches_the_mirror(server):
    keys, copies = server.data / "keys", server.mirror / "keys"
    keys.mkdir(parents=True)
    for name in ("node-1", "node-2", "secret"):
        (keys / name).write_text("first")
    server.begin()
    server.kill()
    (keys / "node-2").write_text("second")
    (keys / "secret").write_text("decay")
    for name, written_s in (("node-1", 3), ("node-2", 3), ("secret", 1)):
        os.utime(keys / name, (written_s, written_s))
        os.utime(copies / name, (2, 2))
    server.start()
    assert contents(copies) == {"node-1": b"first", "node-2": b"second", "secret": b"first"}, contents(copies)
    assert (copies / "node-1").stat().st_mtime == 2, "an equal key is not written again"


def a_predecessor_that_was_deleted_stays_deleted(server):
    server.data.mkdir()
    (server.data / "predecessor").write_text("names no address, so nobody is called\n")
    server.begin()
    assert ask(server.port, "BACKUP.MARK", "SAVED") == "OK"
    server.kill()
    assert (server.mirror / "predecessor").exists()
    for name in ("predecessor", "last-backup"):
        (server.data / name).unlink()
    server.start()
    for side in (server.data, server.mirror):
        assert not (side / "predecessor").exists() and (side / "last-backup").exists(), os.listdir(side)


def a_full_side_gets_them_after_a_restart_too(server):
    a_full_side_gets_the_files_of_the_host_later(server, restarts=True)


def users_that_cannot_be_brought_back_stay_on_the_mirror(server):
    server.begin()
    assert ask(server.port, "ACL", "SETUSER", "ann", "on", ">secret") == "OK"
    until("the mirror has the users", (server.mirror / "users").exists)
    server.kill()
    (server.data / "users").unlink()
    (server.data / "users.new").mkdir()  # so the file cannot be written
    server.start()
    assert (server.mirror / "users").exists()
    server.become("away", "current")
    (server.data / "users.new").rmdir()
    server.become("current", "current")
    assert b"ann" in (server.data / "users").read_bytes()
    server.check()


def damaged_users_are_replaced_from_the_other_side(server):
    server.begin()
    assert ask(server.port, "ACL", "SETUSER", "ann", "on", ">secret") == "OK"
    until("the mirror has the users", (server.mirror / "users").exists)
    for side in (server.data, server.mirror):
        server.kill()
        good = (side / "users").read_bytes()
        flip(side / "users", len(good) - 1)
        server.start()
        assert "it is damaged" not in server.log.read_text()
        assert (server.data / "users").read_bytes() == (server.mirror / "users").read_bytes() == good
    server.kill()
    flip(server.data / "users", len(good) - 1)
    (server.data / "users.new").unlink(missing_ok=True)
    (server.data / "users.new").mkdir()  # so the file cannot be written
    server.start()
    assert (server.mirror / "users").read_bytes() == good
    server.become("away", "current")


def a_time_of_backup_that_cannot_be_brought_back_stays_on_the_mirror(server):
    (server.data / "keys").mkdir(parents=True)
    (server.data / "keys/secret").write_text("first")
    server.begin()
    assert ask(server.port, "BACKUP.MARK", "SAVED") == "OK"
    server.kill()
    saved = (server.data / "last-backup").read_text()
    for name in ("last-backup", "keys/secret"):
        (server.data / name).unlink()
    (server.data / "last-backup.new").mkdir()  # so the file cannot be written
    server.start()
    assert (server.mirror / "last-backup").read_text() == saved
    assert (server.data / "keys/secret").read_text() == "first"
    server.kill()
    (server.data / "last-backup.new").rmdir()
    server.start()
    assert (server.data / "last-backup").read_text() == saved


def a_data_directory_with_other_files_is_left_alone(server):
    server.begin()
    stranger = server.folder / "stranger"
    stranger.mkdir()
    (stranger / "users").write_text("ann and bob")
    server.data.rename(server.folder / "old")
    server.become("away", "current")
    stranger.rename(server.data)
    until("it has looked", lambda: (side := sides_of(server.port)[0])["refills"] or "holds users" in side["reason"])
    assert os.listdir(server.data) == ["users"] and (server.data / "users").read_text() == "ann and bob"
    (server.data / "users").unlink()
    server.become("current", "current")


def a_lost_data_directory_does_not_end_the_announcements(server):
    with socket.socket() as former:
        former.bind(("127.0.0.1", 0))
        server.data.mkdir()
        (server.data / "predecessor").write_text(f"1 1\n127.0.0.1:{former.getsockname()[1]}\n")
        server.begin()
        server.data.rename(server.folder / "old")
        server.become("away", "current")
        assert "no longer announced" not in server.log.read_text()
        former.listen()
        former.settimeout(60)
        former.accept()[0].close()
        (server.mirror / "predecessor").unlink()
        until("the announcements end", lambda: "predecessor is gone" in server.log.read_text())
    server.kill()
    (server.mirror / "superseded").touch()
    server.refuses("an empty --data, an empty --mirror")


def a_copy_of_a_key_is_not_taken_for_a_newer_key(server):
    keys, copies = server.data / "keys", server.mirror / "keys"
    keys.mkdir(parents=True)
    for name in ("node-1", "secret"):
        (keys / name).write_text("first")
        os.utime(keys / name, (1, 1))
    server.begin()
    server.kill()
    (keys / "node-1").write_text("second")  # as if it had been made before the mirror, and is moved here now
    os.utime(keys / "node-1", (2, 2))
    copied = (copies / "secret").stat()
    (copies / "secret").write_text("decay")
    os.utime(copies / "secret", ns=(copied.st_atime_ns, copied.st_mtime_ns))
    server.data, server.mirror = server.mirror, server.data
    server.start()
    assert contents(keys) == {"node-1": b"second", "secret": b"first"}, contents(keys)


def decay_on_both_sides_is_repaired(server):
    server.begin()
    assert ask(server.port, "SAVE") == "OK"
    server.write()
    server.kill()
    for side, first in ((server.data, 0), (server.mirror, 1)):
        for path in side.iterdir():
            if not path.name.startswith(("log-", "checkpoint-")):
                continue
            with open(path, "r+b") as file:  # every other frame of a checkpoint, and the heads on one side
                for offset in [100] * first + list(range(4096 + 65536 * first + 1000, 300000, 2 * 65536)):
                    if offset < path.stat().st_size:
                        file.seek(offset)
                        file.write(b"rot")
    (server.data / "identity").unlink()
    (server.mirror / "groups").write_bytes(bytes(4096))
    server.start()
    server.check()
    assert all(side["state"] == "current" and side["repaired_blocks"] > 0 for side in sides_of(server.port))
    assert "damaged" not in server.log.read_text(), server.log.read_text()
    until("the log tells", lambda: "has repaired" in server.log.read_text())
    server.kill()
    shutil.rmtree(server.mirror)
    server.accept_loss()
    server.check()


def lockstep(*words):
    return subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, timeout=120, check=False)


def scrubbing_repairs_from_the_other_side(server):
    server.begin()
    assert ask(server.port, "SAVE") == "OK"
    server.write()
    hurt = places(server.data, "checkpoint-0-*[0-9]", b"1:7:v") + places(server.mirror, "log-*", b"2:7:v")
    assert len(hurt) == 2, hurt
    for path, offset in hurt:
        flip(path, offset)
    said = lockstep("scrub", "-a", f"127.0.0.1:{server.port}", "--rate", "1gb", "--patience", "90s")
    assert said.returncode == 3 and "rewritten 2 damaged blocks from the other side" in said.stdout, said
    assert json.loads(ask(server.port, "LOCKSTEP", "STATUS"))["scrub"]["damaged_files"] == 0
    assert [side["repaired_blocks"] for side in sides_of(server.port)] == [1, 1]
    assert [path.read_bytes()[offset:offset + 5] for path, offset in hurt] == [b"1:7:v", b"2:7:v"]

    server.mirror.rename(server.folder / "old")
    server.become("current", "away")
    said = lockstep("scrub", "-a", f"127.0.0.1:{server.port}", "--rate", "1gb", "--patience", "90s")
    assert said.returncode == 1 and f"{server.mirror} is away" in said.stdout, said


def decay_while_alone(server):
    """Returns the mirror's old directory, and the checkpoint that is sound there and damaged in the data directory."""
    server.begin()
    assert ask(server.port, "SAVE") == "OK"
    old = server.mirror.rename(server.folder / "old")
    server.become("current", "away")
    (path, offset), = places(server.data, "checkpoint-0-*[0-9]", b"1:7:v")
    flip(path, offset)
    return old, path.name


def decay_is_repaired_before_an_old_copy_is_overwritten(server):
    old, name = decay_while_alone(server)
    old.rename(server.mirror)
    server.become("current", "current")
    log = server.log.read_text()
    assert 0 <= log.find(f"replaces {name}") < log.rfind(f"fills {server.mirror}"), log
    server.kill()
    shutil.rmtree(server.data)
    server.accept_loss()
    server.check()


def an_old_copy_outlasts_a_start_that_finds_damage(server):
    with Cluster(str(server.folder), "raft", "--log-size", "16mb") as cluster:
        node = cluster.nodes[2]
        node.end()
        node.more = ["--mirror", str(server.mirror)]
        node.start()
        await_states(node.port, "current", "current")
        cluster.wait_whole("with a mirror")
        assert Client(node.port)("GROUP.CREATE solo PROTOCOL raft K 0 MEMBERS 3 PREFIX s:") == "OK"
        until("the group takes a write", lambda: ask(node.port, "SET", "s:first", "precious") == "OK")
        old = server.mirror.rename(server.folder / "old")
        await_states(node.port, "current", "away")
        assert ask(node.port, "SET", "s:second", "1") == "OK"
        node.end()
        flip(*places(node.data, "log-*", b"precious")[0])
        old.rename(server.mirror)
        for _ in range(2):
            node.kill()
            node.start()
            until("it has decided", lambda: any(side["refills"] or "what it lacks" in side["reason"]
                                                for side in sides_of(node.port)))
            assert places(server.mirror, "log-*", b"precious"), "the only intact copy is gone"
        until("the group is given up", lambda: "no group" in str(ask(cluster.ports[0], "GROUP.DROP", "solo", "FORCE")))
        await_states(node.port, "current", "current")


def a_replica_overwrites_an_old_copy_when_it_has_caught_up(server):
    with Cluster(str(server.folder), "raft", "--log-size", "16mb") as cluster:
        replica = Replica(cluster, 4, "--mirror", str(server.mirror))
        await_states(replica.port, "current", "current")
        old = server.mirror.rename(server.folder / "old")
        await_states(replica.port, "current", "away")
        for node in [replica, *cluster.nodes]:
            node.kill()
        old.rename(server.mirror)
        replica.start()
        until("it waits", lambda: any("what it lacks" in side["reason"] for side in sides_of(replica.port)))
        for node in cluster.nodes:
            node.start()
        await_states(replica.port, "current", "current")


def a_single_node_overwrites_an_old_copy_once_the_loss_is_accepted(server):
    server.begin()
    old = server.mirror.rename(server.folder / "old")
    server.become("current", "away")
    server.write()
    server.kill()
    flip(*places(server.data, "log-*", b"1:7:v")[0])
    old.rename(server.mirror)
    word = re.search(r"--accept-loss (\w+)", server.refuses("--accept-loss"))[1]
    assert places(server.mirror, "log-*", b"1:7:v")
    server.start("--accept-loss", word)
    server.become("current", "current")


def decay_that_is_copied_to_a_new_disk_is_repaired(server):
    _, name = decay_while_alone(server)
    server.mirror.mkdir()
    server.become("current", "current")
    until("it is repaired", lambda: f"replaces {name}" in server.log.read_text())


def a_refill_that_fails_is_repeated_without_scrubbing(server):
    server.begin()
    assert ask(server.port, "ACL", "SETUSER", "ann", "on", ">secret") == "OK"
    until("the mirror has the users", (server.mirror / "users").exists)
    old = server.mirror.rename(server.folder / "old")
    server.become("current", "away")
    (old / "users").unlink()
    (old / "users.new").mkdir()  # so the file cannot be written
    old.rename(server.mirror)
    until("the refill fails", lambda: "cannot be copied" in server.log.read_text())
    (server.mirror / "users.new").rmdir()
    server.become("current", "current")
    assert server.log.read_text().count("have been checked") == 1, server.log.read_text()


def what_is_not_its_mirror_is_refused(server):
    server.begin()
    server.kill()
    other = Server(server.folder, server.port, server.folder / "other", server.mirror)
    other.start(mirror=False)
    other.kill()
    before = contents(server.mirror), contents(other.data)
    other.refuses("no copies of each other")
    Server(server.folder, server.port, server.data, other.data).refuses("nothing is overwritten")
    Server(server.folder, server.port, other.data, other.data / ".").refuses("--mirror")
    (server.folder / "link").symlink_to(other.data)
    Server(server.folder, server.port, other.data, server.folder / "link/a/b").refuses("is inside --data")
    outer = f"{server.folder}/x/.././new/"
    Server(server.folder, server.port, server.folder / "new/data", outer).refuses("is inside --mirror")
    assert not (other.data / "a").exists() and not (server.folder / "new").exists()
    for beside in (f"{other.data}-2", other.data / "x/../../beside"):
        assert lockstep("server", "--data", other.data, "--mirror", beside, "--check-config").returncode == 0
    assert before == (contents(server.mirror), contents(other.data))


def a_member_with_one_side_begins_a_new_life(server):
    with Cluster(str(server.folder), "raft", "--log-size", "16mb") as cluster:
        node = cluster.nodes[2]
        node.kill()
        node.more = ["--mirror", str(server.mirror)]
        node.start()
        await_states(node.port, "current", "current")
        node.kill()
        shutil.rmtree(node.data)
        node.start()
        await_states(node.port, "current", "current")
        cluster.wait_whole("with the mirror alone")
        assert "counts as one with a lost disk" in pathlib.Path(node.log).read_text()


def a_side_that_went_on_alone_and_was_overtaken_is_not_believed(server):
    with Cluster(str(server.folder), "paxos", "--log-size", "16mb") as cluster:
        node, stale, alone = cluster.nodes[2], server.folder / "stale", server.folder / "alone"
        node.kill()
        node.more = ["--mirror", str(server.mirror)]
        node.start()
        await_states(node.port, "current", "current")
        server.mirror.rename(stale)
        await_states(node.port, "current", "away")
        node.kill()
        os.rename(node.data, alone)
        stale.rename(server.mirror)
        node.start()
        cluster.wait_whole("with the stale side")
        node.kill()
        shutil.rmtree(server.mirror)
        shutil.rmtree(node.data)
        alone.rename(node.data)
        node.start()
        until("it notices", lambda: "went back in time" in pathlib.Path(node.log).read_text())
        cluster.wait_whole("with the side that says that it is alone")
        await_states(node.port, "current", "current")


def recover_reads_either_side(server):
    server.begin()
    server.kill()
    for side in (server.data, server.mirror):
        new = server.folder / f"from-{side.name}"
        said = lockstep("recover", side, "--former-nodes", "1", "--data", new, "--nodes", "1")
        assert said.returncode == 0 and "one of two mirrored directories" in said.stderr, said
        again = Server(server.folder, server.port, new / "node-1", new / "mirror")
        again.round = server.round
        try:
            again.start()
            again.become("current", "current")
            again.check()
        finally:
            again.kill()
    for path in [server.mirror / "identity", *server.mirror.glob("log-*")]:  # a refill copies the checkpoints first
        path.unlink()
    said = lockstep("recover", server.mirror, "--former-nodes", "1", "--data", server.folder / "none", "--nodes", "1")
    assert said.returncode != 0 and "name the other directory" in said.stderr, said


# ---- a device that fails on command ----


class Device:
    """An ext4 in a file of the test's own. While `fault` exists, each read and write of its device fails."""

    def __init__(self, stack, folder):
        folder.mkdir()
        self.fault, self.mounted, self.file = folder / "fault", folder / "mounted", folder / "fuse/nbd"
        for directory in (self.mounted, self.file.parent):
            directory.mkdir()
        with open(folder / "image", "wb") as image:
            image.truncate(256 << 20)
        fuse = subprocess.Popen(["nbdfuse", self.file.parent, "--command", "nbdkit", "-s", "--exit-with-parent",
                                 "--log=null", "--filter=error", "file", folder / "image", "error=EIO",
                                 "error-rate=100%", f"error-file={self.fault}"])
        stack.callback(fuse.wait, 60)
        until("nbdfuse serves", lambda: fuse.poll() is not None or self.file.exists())
        assert fuse.poll() is None, "nbdfuse does not run on this machine"
        stack.callback(until, "nbdfuse is unmounted", lambda: succeeds("umount", self.file.parent))
        stack.callback(succeeds, "umount", self.mounted)
        stack.callback(self.fault.unlink, missing_ok=True)
        self.mount(anew=True)

    def mount(self, anew):
        if anew:
            subprocess.run(["mkfs.ext4", "-qF", self.file], check=True)
        subprocess.run(["mount", "-o", "loop", self.file, self.mounted], check=True)
        (self.mounted / "lockstep").mkdir(exist_ok=True)

    def repair(self, anew):
        """The node must have let go of everything there, or the disk could not be unmounted."""
        self.fault.unlink()
        until("the disk is unmounted", lambda: succeeds("umount", self.mounted))
        self.mount(anew)


def succeeds(*command):
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


def count(port, replies, done):
    client = Client(port, timeout_s=60)
    while not done.is_set() and len(replies) < 1_000_000:
        replies.append(client("INCR counter", ("SET", "pad", "x" * 5000))[0])


def devices_fail_under_load(server):
    with contextlib.ExitStack() as stack:
        devices = [Device(stack, server.folder / name) for name in ("first", "second")]
        server.data, server.mirror = (device.mounted / "lockstep" for device in devices)
        stack.callback(server.kill)
        server.begin()
        replies, done = [], threading.Event()
        stack.callback(done.set)
        writer = threading.Thread(target=count, args=(server.port, replies, done), daemon=True)
        writer.start()
        for side, anew in ((0, False), (1, False), (0, True), (1, True)):
            devices[side].fault.touch()
            server.become(*("away" if place == side else "current" for place in (0, 1)))
            print(sides_of(server.port)[side]["reason"], flush=True)
            server.write()
            devices[side].repair(anew)
            server.become("current", "current")
        devices[0].fault.touch()
        server.become("away", "current")
        done.set()
        writer.join()
        assert replies == list(range(1, len(replies) + 1)), "a write has failed"
        server.kill()
        server.start()
        server.check()
        assert ask(server.port, "GET", "counter") == str(len(replies))
        print(f"{len(replies)} writes during five failures: none refused, none lost")


CASES = [either_side_is_replaced_while_it_runs, a_node_is_taken_over_before_it_has_noticed_a_loss,
         a_side_that_was_away_is_not_taken_for_current,
         an_old_copy_is_not_overwritten_from_a_side_that_was_emptied, a_full_side_gets_the_files_of_the_host_later,
         a_key_that_was_replaced_reaches_the_mirror,
         a_predecessor_that_was_deleted_stays_deleted,
         a_full_side_gets_them_after_a_restart_too,
         users_that_cannot_be_brought_back_stay_on_the_mirror,
         damaged_users_are_replaced_from_the_other_side,
         a_time_of_backup_that_cannot_be_brought_back_stays_on_the_mirror,
         a_data_directory_with_other_files_is_left_alone,
         a_lost_data_directory_does_not_end_the_announcements,
         a_copy_of_a_key_is_not_taken_for_a_newer_key,
         decay_on_both_sides_is_repaired, scrubbing_repairs_from_the_other_side,
         decay_is_repaired_before_an_old_copy_is_overwritten, decay_that_is_copied_to_a_new_disk_is_repaired,
         an_old_copy_outlasts_a_start_that_finds_damage, a_refill_that_fails_is_repeated_without_scrubbing,
         a_replica_overwrites_an_old_copy_when_it_has_caught_up,
         a_single_node_overwrites_an_old_copy_once_the_loss_is_accepted,
         what_is_not_its_mirror_is_refused, a_member_with_one_side_begins_a_new_life,
         a_side_that_went_on_alone_and_was_overtaken_is_not_believed, recover_reads_either_side]


def run(case, port):
    with tempfile.TemporaryDirectory() as folder:
        server = Server(pathlib.Path(folder), port)
        try:
            case(server)
        except BaseException:
            print(case.__name__, server.log.read_text() if server.log.exists() else "", sep="\n")
            raise
        finally:
            server.kill()
    print("ok", case.__name__, flush=True)


def main():
    if "--device" in sys.argv and "MIRROR_TEST_MOUNTS" not in os.environ:
        os.execvp("unshare", ["unshare", "-m", "env", "MIRROR_TEST_MOUNTS=1", sys.executable, *sys.argv])
    chosen = [case for case in CASES if case.__name__ in sys.argv[1:] or len(sys.argv) == 1]
    chosen += [devices_fail_under_load] if "--device" in sys.argv else []
    assert chosen, __doc__
    make_nodes_patient()
    first = free_ports(2 * len(chosen))
    with concurrent.futures.ThreadPoolExecutor(len(chosen)) as pool:
        list(pool.map(run, chosen, range(first, first + 2 * len(chosen), 2)))


if __name__ == "__main__":
    main()
