#!/usr/bin/python3
# test: long --protocol raft
# test: extra --protocol paxos
# test: long --protocol pbft
"""A command that crashes every node is named, and `lockstep recover --skip` goes on without it.

The crash is planted by a variable that only builds for tests read (src/host/real/crash_file.c). The nodes run in
a mount namespace in which the test plays the kernel: it says which boot this is, and counts kills for lack of memory.
usage: last_resort_test.py [--protocol NAME]
"""
import argparse
import os
import random
import re
import signal
import socket
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

from gateway_cluster import connect, works
from support.cluster import Cluster
from support.program import PROGRAM
from support.waiting import until

NAMED = re.compile(r"it has crashed twice in entry (\S+) \(set far:bad\); `lockstep recover --skip`")


class Kernel:
    """Covers two files of /proc with its own."""

    def __init__(self, folder):
        self.boots = self.oom_kills = 0
        self.boot_file, self.vmstat_file = Path(folder, "boot_id"), Path(folder, "vmstat")
        self.boot()
        for own, real in (self.boot_file, "/proc/sys/kernel/random/boot_id"), (self.vmstat_file, "/proc/vmstat"):
            subprocess.run(["mount", "--bind", own, real], check=True)

    def boot(self):
        self.boots += 1
        self.boot_file.write_text(f"boot {self.boots}\n")
        self.vmstat_file.write_text(f"oom_kill {self.oom_kills}\n")

    def count_oom_kill(self):
        self.oom_kills += 1
        self.vmstat_file.write_text(f"pgfault 7\noom_kill {self.oom_kills}\n")


def enter_mount_namespace():
    if "LOCKSTEP_PRETENDS" in os.environ:
        return
    unshare = ["unshare", "--mount", *([] if os.geteuid() == 0 else ["--map-root-user"])]
    if subprocess.run([*unshare, "true"], check=False).returncode != 0:
        print("this needs a mount namespace")
        sys.exit(77)
    os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, "LOCKSTEP_PRETENDS": "1"})


def send(node, *lines):
    """Returns when the node has answered or gone."""
    with socket.create_connection(("127.0.0.1", node.port), timeout=60) as client:
        client.sendall("".join(line + "\r\n" for line in lines).encode())
        try:
            client.recv(1)
        except ConnectionError:
            pass


def restart_until(cluster, what, condition):
    """Starts each node again that has ended, as a service manager does. Returns the exit statuses of each."""
    ends = {node: [] for node in cluster.nodes}

    def step():
        for node in cluster.nodes:
            if node.died():
                ends[node].append(node.process.returncode)
                node.start()
        return condition(ends)
    until(what, step, 120)
    return ends


def recover(cluster, folder, *more, survivors=None):
    nodes = ",".join(str(node.number) for node in cluster.nodes)
    directories = [node.data for node in survivors or cluster.nodes]
    command = [PROGRAM, "recover", *directories, "--former-nodes", nodes, "--data", folder]
    done = subprocess.run([*command, *more], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return done.returncode, done.stdout


def kill_in_entry(cluster, key, *after_each):
    """The last node is killed in the entry that sets the key, once for each function, which is called afterwards."""
    victim = cluster.nodes[-1]
    victim.kill()
    with connect(cluster.nodes[0].port) as client:
        until("the others write", lambda: works(cluster.nodes[0].port))
        client.set(key, f"kills-{key}")
    os.environ["LOCKSTEP_PLANTED_KILL"] = f"kills-{key}"
    for then in after_each:
        victim.start()
        assert victim.process.wait(60) == -signal.SIGKILL, victim.last_words()
        then()
    del os.environ["LOCKSTEP_PLANTED_KILL"]
    return victim


def kills_and_power_cuts_do_not_count(cluster, kernel):
    """Even a kill for lack of memory right before a power cut is forgotten, since the file may be stale then."""
    def cut_power():
        kernel.count_oom_kill()
        kernel.boot()

    victim = kill_in_entry(cluster, "unlucky", lambda: None, lambda: None, cut_power, cut_power, lambda: None)
    status, said = recover(cluster, f"{cluster.folder}/killed", "--skip", "--latest", survivors=[victim])
    assert status == 1 and re.search(r"\(set unlucky\).*--skip-entry default:\d+ leaves it out", said), said
    victim.start()
    cluster.wait_whole("after the kills")
    assert "(set unlucky); crashes among these ends: 0" in Path(victim.log).read_text()


def kills_for_lack_of_memory_count(cluster, kernel):
    victim = kill_in_entry(cluster, "greedy", kernel.count_oom_kill, kernel.count_oom_kill)
    status, said = recover(cluster, f"{cluster.folder}/starved", "--skip", "--latest", survivors=[victim])
    assert status == 0 and re.search(r"has crashed twice in entry \S+ \(set greedy\)", said), said
    victim.start()
    assert victim.process.wait(60) == 1, victim.last_words()
    entry = re.search(r"it has crashed twice in entry (\S+) \(set greedy\)", Path(victim.log).read_text())[1]
    # Once it has been executed, the entry is not blamed again, though each start executes it anew.
    for victim.more in ["--retry-entry", entry], []:
        victim.kill()
        victim.start()
        cluster.wait_whole("the entry is executed")


def kills_at_any_moment_blame_nothing(cluster, kernel):
    """Much of the node's time goes into scripts, so these kills and power cuts often come in the midst of an entry."""
    victim, ending = cluster.nodes[-1], threading.Event()
    script = "for i = 1, 20000 do end return redis.call('INCR', KEYS[1])"

    def write():
        while not ending.is_set():
            send(cluster.nodes[0], f'EVAL "{script}" 1 busy')

    writer = threading.Thread(target=write)
    writer.start()
    try:
        for then in kernel.count_oom_kill, kernel.boot, kernel.boot, lambda: None, lambda: None:
            until("it is up", lambda: victim.died() or victim.status())
            ending.wait(random.random() / 5)
            assert not victim.died(), victim.last_words()
            victim.kill()
            then()
            victim.start()
    finally:
        ending.set()
        writer.join()
    cluster.wait_whole("after the kills")


def a_file_that_cannot_be_written_stops_nobody(cluster):
    """A write to a mapping beyond its file's end raises the same signal as one on a full disk."""
    node = cluster.nodes[0]
    os.truncate(f"{node.data}/crashes", 0)
    cluster.wait_whole("the file is cut")
    node.kill()
    node.start()
    cluster.wait_whole("the node has a new file")
    until("its other group serves", lambda: works(node.port, "far:works"))


def restart_in_this_boot(cluster):
    """A node that has run through a pretended power cut would take its next crash for that power cut."""
    for node in cluster.nodes:
        node.kill()
        node.start()
        cluster.wait_whole("a node is restarted")
    for node in cluster.nodes:
        until("its other group serves", lambda: works(node.port, "far:works"))


def crashes_are_named(cluster):
    """Two groups deliver in the same turn, so threads may execute them. Returns the entry's name."""
    send(cluster.nodes[0], "SET far:bad poison", "SET beside 1")
    ends = restart_until(cluster, "a node gives up", lambda ends: any(1 in statuses for statuses in ends.values()))
    node = next(node for node in cluster.nodes if 1 in ends[node])
    for statuses in ends.values():
        assert statuses[:3] == [-signal.SIGSEGV, -signal.SIGSEGV, 1][:len(statuses)], statuses
    entry = NAMED.search(Path(node.log).read_text())[1]
    assert entry.startswith("far:"), entry

    cluster.end()
    for each in cluster.nodes:
        each.more = ["--retry-entry", entry]
        each.start()
    restart_until(cluster, "it tries again when it is told to", lambda ends: -signal.SIGSEGV in ends[node])
    cluster.end()
    return entry


def recovery_skips(cluster, entry):
    status, said = recover(cluster, f"{cluster.folder}/unskipped")
    assert status == -signal.SIGSEGV and "--skip would leave that out" in said, said
    numbered = re.search(r"add --skip-entry (\d+:\d+)", said)[1]
    status, said = recover(cluster, f"{cluster.folder}/numbered", "--skip-entry", numbered)
    assert status == 0 and f"entry {entry} (set far:bad) is skipped" in said, said
    status, said = recover(cluster, f"{cluster.folder}/mistyped", "--skip-entry", f"{entry},fra:7")
    assert status == 1 and "--skip-entry fra:7" in said and not os.listdir(f"{cluster.folder}/mistyped"), said
    status, said = recover(cluster, f"{cluster.folder}/malformed", "--skip-entry", "far")
    assert status == 1 and "such as default:1234" in said, said
    status, said = recover(cluster, f"{cluster.folder}/new", "--skip")
    assert status == 0 and f"entry {entry} (set far:bad) is skipped" in said and "Stop the client" in said, said

    for node in cluster.nodes:
        node.data, node.more = f"{cluster.folder}/new/node-{node.number}", []
        node.start()
    for node in cluster.nodes:
        until("the new cluster serves", lambda: works(node.port) and works(node.port, "far:new"))
        with connect(node.port) as client:
            assert [client.get(key) for key in ("far:bad", "far:good", "unlucky")] == [None, b"1", b"kills-unlucky"]
    cluster.end()
    status, said = recover(cluster, f"{cluster.folder}/needless", "--skip")
    assert status == 1 and "none of these nodes has crashed twice" in said, said


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--protocol", default="raft")
    protocol = parser.parse_args().protocol
    enter_mount_namespace()
    os.environ.update(LOCKSTEP_PLANTED_CRASH="poison", LOCKSTEP_LOG_SIZE="32mb",
                      LOCKSTEP_THREADS="1" if protocol == "paxos" else "2")
    with tempfile.TemporaryDirectory() as folder:
        kernel, cluster = Kernel(folder), Cluster(folder, protocol)
        try:
            cluster.start()
            with connect(cluster.nodes[0].port) as client:
                client.execute_command("GROUP.CREATE", "far", "PROTOCOL", protocol, "PREFIX", "far:")
                for node in cluster.nodes:
                    until("the group serves", lambda: works(node.port, "far:works"))
                client.set("far:good", 1)
            kills_and_power_cuts_do_not_count(cluster, kernel)
            kills_for_lack_of_memory_count(cluster, kernel)
            if protocol == "raft":
                kills_at_any_moment_blame_nothing(cluster, kernel)
            a_file_that_cannot_be_written_stops_nobody(cluster)
            restart_in_this_boot(cluster)
            recovery_skips(cluster, crashes_are_named(cluster))
        finally:
            cluster.end()


if __name__ == "__main__":
    main()
