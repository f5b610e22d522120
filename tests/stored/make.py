#!/usr/bin/python3
"""Writes samples of this folder with release 1.0, the last that serves clients at the levels before its own.

usage: make.py SAMPLE BUILD

SAMPLE is one of the functions in SAMPLES. BUILD is a build folder in the source tree of that release. The test that
opens a sample says what is in it. An archive that is in the repository is never written again.
"""
import os
import re
import shutil
import signal
import struct
import subprocess
import sys
import tarfile
import tempfile
import threading
import time
from pathlib import Path

HERE, BUILD = Path(__file__).resolve().parent, Path(sys.argv[-1]).absolute()
os.environ.update(LOCKSTEP_PROGRAM=str(BUILD / "lockstep"), LOCKSTEP_HOLD_LEVEL="yes", LOCKSTEP_REQUEST_TIMEOUT="30s")
sys.path.insert(0, str(HERE.parent))

import backup_large_test  # noqa: E402
import library_data_test  # noqa: E402
import site_data_test  # noqa: E402
from cold_upgrade_test import KEYS, PORT, RULES, SPLITS, TAILS, Nodes, port_of, status_of  # noqa: E402
from gateway_cluster import run  # noqa: E402
from support.resp import Client, ask  # noqa: E402
from support.waiting import until  # noqa: E402

FORMATS = {1: "format-1.tar.xz", 6: "format-5.tar.xz", 10: "format-10.tar.xz"}  # by their levels
OP_PLAN, OP_STOP, OP_MARKER, OP_SPLIT_READY, OP_SPLIT_NOW, OP_SPLIT_CONFIRM = 9, 11, 13, 962, 963, 966


def pack(folder, name):
    """Without the files that name paths of this machine."""
    subprocess.run(["find", folder, "-name", "log-*", "-exec", "fallocate", "-d", "{}", ";"], check=True)
    subprocess.run(["tar", "--sparse", "--owner=0", "--group=0", "--exclude=*.log", "--exclude=crashes",
                    "--exclude=.handover", "-C", folder, "-cJf", HERE / name, *sorted(os.listdir(folder))], check=True)


def unpack(name, root, protocol="raft"):
    with tarfile.open(HERE / name) as file, tempfile.TemporaryDirectory() as folder:
        file.extractall(folder)
        shutil.move(f"{folder}/{protocol}", root)
    Path(root, "backup").unlink(missing_ok=True)


def begin(nodes):
    """A new cluster would have the newest level, so each begins with an older sample."""
    unpack(FORMATS[nodes.level], nodes.root, nodes.protocol)
    if nodes.level == 10:
        nodes.start([1])
        assert Client(PORT)("FLUSHALL", "SAVE") == ["OK", "OK"]
        for number in 2, 3:
            assert ask(PORT, "MEMBER.ADMIT", str(number), nodes.peer_address(number)) == "OK"
        nodes.start([2, 3], "--join", f"127.0.0.1:{PORT}")
        run("member", "add", "2", "3", "-p", str(PORT))
    else:
        nodes.start(nodes.numbers)
    if nodes.level == 6:
        until("no transaction is left", lambda: ask(port_of(2), "TX.LIST") == [])
        for group in "pair", "before", "after":
            assert ask(port_of(2), "GROUP.DROP", group) == "OK"
    until("all groups serve", lambda: ask(PORT, "EXISTS", "order:1") in (0, 1))
    until("all have the old level", lambda: nodes.levels() == {nodes.level})


def write():
    client = Client(PORT)
    assert set(client(*(["SET", *pair] for pair in KEYS.items()))) == {"OK"}
    for _, commands, *_ in RULES:
        client(*commands)


def send_signal(nodes, numbers, number):
    for each in numbers:
        nodes.running[each].signal(number)


def freeze_and_kill(nodes):
    """None is to hear of another's end."""
    send_signal(nodes, nodes.running, signal.SIGSTOP)
    nodes.kill(nodes.running)


def holders(nodes, pattern):
    """The nodes whose logs have those bytes."""
    return [number for number in nodes.numbers if any(re.search(pattern, log.read_bytes(), re.DOTALL) for log in
                                                      Path(nodes.root, f"data/node-{number}").glob("log-*"))]


def leader_of(nodes):
    return until("a leader", lambda: next((number for number in nodes.running if status_of(number)["groups"][0]["role"]
                                           in ("leader", "primary")), None))


def end_with_tail(nodes, leader, when):
    """A write that all running nodes have, and some that only their leader has."""
    client = Client(port_of(leader))
    assert client(f"INCR answered-{when}") == 1
    send_signal(nodes, set(nodes.running) - {leader}, signal.SIGSTOP)
    time.sleep(0.02)
    client.send(f"INCR unanswered-{when}", "SET unanswered-ifne new IFNE other")
    until("the leader has a tail", lambda: holders(nodes, f"unanswered-{when}".encode()) == [leader], 5)
    freeze_and_kill(nodes)


def tails(folder):
    for name, (protocol, level) in TAILS.items():
        with Nodes(f"{folder}/{name}", protocol, level) as nodes:
            begin(nodes)
            write()
            first = leader_of(nodes)
            nodes.kill(nodes.others(first)[:1])
            end_with_tail(nodes, first, "first")
            nodes.start(nodes.others(first))
            end_with_tail(nodes, leader_of(nodes), "second")
    pack(folder, "tails.tar.xz")


def take_step(nodes, step):
    send_signal(nodes, [step % 3 + 1], signal.SIGCONT)
    time.sleep(0.003)
    send_signal(nodes, [step % 3 + 1], signal.SIGSTOP)
    time.sleep(0.01)


def copy(nodes, root):
    shutil.copytree(f"{nodes.root}/data", f"{root}/data", ignore=shutil.ignore_patterns(".handover"))


def splits(folder):
    """The nodes take short steps in turn, and their directories are copied while all of them stand still."""
    def have(op):
        return holders(nodes, re.escape(struct.pack("<HHI", op, 0, 1)) + b"...." + re.escape(struct.pack("<I", 2)))

    with tempfile.TemporaryDirectory() as other, Nodes(f"{other}/a", "raft", 10, "--election-timeout", "5s") as nodes:
        begin(nodes)
        write()
        run("shard", "split", "--into", "1", "-p", str(PORT))
        assert ask(PORT, "SHARD.PAUSE") == "OK"
        client = Client(PORT)
        send_signal(nodes, nodes.numbers, signal.SIGSTOP)
        client.send("GROUP.SPLIT shard-1 8192")
        for step in range(1000):
            take_step(nodes, step)
            count = len(have(OP_SPLIT_NOW))
            assert not have(OP_SPLIT_CONFIRM), "the split has ended too soon"
            for name, (wanted, _) in SPLITS.items():
                if count == wanted and len(have(OP_SPLIT_READY)) > 1 and not os.path.exists(f"{folder}/{name}"):
                    copy(nodes, f"{folder}/{name}")
            if count > 1:
                break
    assert sorted(os.listdir(folder)) == sorted(SPLITS), os.listdir(folder)
    pack(folder, "splits-10.tar.xz")


def busy(folder):
    """As splits(). Naming another leader is a reconfiguration."""
    def counts(head):
        folders = (Path(nodes.root, f"data/node-{number}") for number in nodes.numbers)
        return [max(each.glob("log-*"), key=os.path.getmtime).read_bytes().count(head) for each in folders]

    def copy_when_two_have(head, name):
        before = counts(head)
        for step in range(300):
            take_step(nodes, step)
            if step % 3 == 2 and sum(now > then for now, then in zip(counts(head), before)) > 1:
                return copy(nodes, f"{folder}/{name}")
        raise AssertionError(f"{name} is not reached")

    with tempfile.TemporaryDirectory() as other, Nodes(f"{other}/a", "raft", 6, "--election-timeout", "3s") as nodes:
        begin(nodes)
        write()
        client, leader = Client(PORT), nodes.others(leader_of(nodes))[0]
        send_signal(nodes, nodes.numbers, signal.SIGSTOP)
        client.send(f"MEMBER.PLAN default 1,2,3 LEADER {leader}")
        for name, op in ("planned", OP_PLAN), ("stopped", OP_STOP):
            copy_when_two_have(struct.pack("<HHII", op, 0, 2, 12), name)
        send_signal(nodes, nodes.numbers, signal.SIGCONT)
        assert client.hear() == "OK"
        nodes.start([])
        last_round = client.call("BACKUP.OFFER 0")[6]
        send_signal(nodes, nodes.numbers, signal.SIGSTOP)
        client.send(f"BACKUP.MARK {last_round + 1} 1000")
        copy_when_two_have(struct.pack("<HHIIH", OP_MARKER, 0, 1, 12, 1000 << 2), "marked")
    pack(folder, "busy-6.tar.xz")


def upgraded(folder):
    with Nodes(f"{folder}/raft", "raft", 6) as nodes:
        begin(nodes)
        write()
        run("level", "raise", "-p", str(PORT))
        assert ask(PORT, "GROUP.CREATE", "late", "PROTOCOL", "paxos", "PREFIX", "late:") == "OK"
        for key in "raised", "late:key":
            until(f"{key} is written", lambda key=key: ask(PORT, "SET", key, "new", "IFNE", "other") == "OK")
        run("backup", "save", f"{nodes.root}/backup", "-p", str(PORT))
        freeze_and_kill(nodes)
    pack(folder, "upgraded-11.tar.xz")


def nested(folder):
    with Nodes(f"{folder}/raft", "raft", 10) as nodes:
        os.mkdir(nodes.root)
        nodes.start([1])
        for command in ("GROUP.CREATE app PROTOCOL paxos PREFIX app:", "MSET app:1 outer app:cache:1 hidden",
                        "GROUP.CREATE cache PROTOCOL raft PREFIX app:cache:", "SET app:cache:2 inner"):
            until(command, lambda command=command: ask(PORT, *command.split()) == "OK")
        nodes.kill([1])
    pack(folder, "nested-11.tar.xz")


def backup_1(folder):
    """Two saves into one file, while `first` and then `order:second` count up. The second follows the tenth count."""
    def count():
        client = Client(PORT)
        while not stop.is_set():
            assert client("INCR first") == client("INCR order:second")

    stop, writer = threading.Event(), threading.Thread(target=count)
    with tempfile.TemporaryDirectory() as other, Nodes(f"{other}/raft", "raft", 1) as nodes:
        begin(nodes)
        writer.start()
        os.mkdir(f"{folder}/raft")
        for wanted in 5, 10:
            until("both have counted", lambda wanted=wanted: int(ask(PORT, "GET", "order:second") or 0) >= wanted)
            run("backup", "save", f"{folder}/raft/backup", "-p", str(PORT))
        stop.set()
        writer.join()
        assert nodes.levels() == {1}
    pack(folder, "backup-1.tar.xz")


def twice(folder):
    unpack("format-8.tar.xz", f"{folder}/raft")
    with Nodes(f"{folder}/raft", "raft", 9) as nodes:
        nodes.start(nodes.numbers)
        replies = Client(PORT)(f"MEMBER.ADMIT 20 {nodes.peer_address(5)}", "GROUP.ENROL 20")
        assert replies[0] == "OK" and "GROUP.EXPEL" in replies[1] and nodes.levels() == {9}, replies
        freeze_and_kill(nodes)
    pack(folder, "twice-9.tar.xz")


def large(folder):
    with Nodes(f"{folder}/raft", "raft", 6, *backup_large_test.HIGHER) as nodes:
        begin(nodes)
        client, size = Client(PORT), backup_large_test.SIZE
        assert client(f"SETRANGE large {size - 1} x") == size
        run("backup", "save", f"{nodes.root}/backup", "-p", str(PORT))
        assert client.multi("RENAME large order:large") == ["OK"]
        run("backup", "save", f"{nodes.root}/backup", "-p", str(PORT))
        freeze_and_kill(nodes)
    pack(folder, "large-6.tar.xz")


def site(folder):
    unpack("format-10.tar.xz", f"{folder}/raft")
    cluster = site_data_test.stored_cluster(f"{folder}/raft/data")
    try:
        cluster.start()
        assert ask(PORT, "SETRANGE", "big", str(4 << 20), "x") == (4 << 20) + 1
        run("shard", "set", "copies", "1", "-p", str(PORT))
        until("two shards", lambda: run("shard", "split", "--into", "2", "-p", str(PORT)), despite=AssertionError)
        site_data_test.stored_site(cluster)
        assert status_of(1)["level"] == 10
    finally:
        cluster.end()
    pack(folder, "site-10.tar.xz")


def library(folder):
    with tempfile.TemporaryDirectory() as other:
        os.mkdir(f"{folder}/library")
        program = library_data_test.compiled(other, BUILD.parent, BUILD)
        subprocess.run([program, "write"], cwd=f"{folder}/library", check=True)
    pack(folder, "library-1.tar.xz")


def logs(folder):
    """Fills in the answers of logs.txt, with the code of that build."""
    program, text = f"{folder}/answer", HERE / "logs.txt"
    subprocess.run(["cc", "-std=gnu23", f"-I{BUILD.parent}/src", f"-I{BUILD.parent}/include", "-o", program,
                    HERE / "../../src/node/backup/old_logs_test.c", "-Wl,--start-group", *BUILD.glob("liblockstep_*.a"),
                    "-Wl,--end-group", "-lcmocka", "-lsodium", "-lisal", "-llzf", "-lm"], check=True)
    text.write_bytes(subprocess.check_output([program, "--answer"], input=text.read_bytes()))


SAMPLES = {each.__name__: each
           for each in (tails, splits, busy, upgraded, nested, backup_1, twice, large, site, library, logs)}

if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[1] not in SAMPLES:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as scratch:
        SAMPLES[sys.argv[1]](scratch)
