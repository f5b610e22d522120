"""A hundred groups on three real nodes: more than one block of the inventory holds."""
import glob
import os
import subprocess

from groups_test import NODES, with_cluster
from support.program import PROGRAM
from support.resp import talk
from support.waiting import until

GROUPS = range(100)
PATIENT = "--request-timeout", "7s"


def run(*words):
    done = subprocess.run([PROGRAM, *words], capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done
    return done.stdout


def has_all(cluster, node):
    commands = ["MULTI"], ["GET", "g7:k"], ["GET", "g99:k"], ["EXEC"], ["DBSIZE"]
    until(f"all keys at node {node}", lambda: (talk(cluster.port(node), *commands) or [])[3:] == [["7", "99"], 100])


def start_all(cluster):
    """Two nodes are a quorum, so answers of one do not show that the others have a port, or handle SIGTERM."""
    for node in NODES:
        cluster.start(node, *PATIENT)
    until("all nodes are up", lambda: all(cluster.ask(node, "PING") for node in NODES))


def fill(cluster):
    names = ["default"] + [f"g{i}" for i in GROUPS]
    creations = [("GROUP.CREATE", f"g{i}", "PROTOCOL", "raft", "PREFIX", f"g{i}:") for i in GROUPS]
    until("the groups", lambda: talk(cluster.port(1), *creations) and cluster.same_lists(names))
    for i in GROUPS:
        until(f"a write to g{i}", lambda k=i: cluster.ask(1 + k % 3, "SET", f"g{k}:k", str(k)) == "OK")
    has_all(cluster, 2)


def scripts(cluster):
    """They carry the prefixes around their own keys only."""
    read = "return redis.call('GET', ARGV[1])"
    until("a script", lambda: cluster.ask(1, "EVAL", read, "2", "g1:a", "g88:k", "g88:k") == "88")
    for keys in ["1", "g1:a"], ["1", "plain"], ["0"]:
        until("a key that it has not declared", lambda k=keys: cluster.ask(1, "EVAL", read, *k, "g10:k") == "10")


def status(cluster):
    def table():
        done = subprocess.run([PROGRAM, "status", "-p", str(cluster.port(1))], capture_output=True, text=True,
                              check=False)
        return "has 101 groups" in done.stdout and done.stdout.splitlines()

    assert len(until("the table", table)) < 40


def lost_checkpoint(cluster):
    has_all(cluster, 3)
    until("checkpoints", lambda: cluster.ask(3, "SAVE") == "OK")
    cluster.kill(3)
    cluster.start(3, *PATIENT)  # A start notes them at once, a running node a moment later.
    has_all(cluster, 3)
    cluster.stop()
    for path in glob.glob(os.path.join(cluster.data(3), "checkpoint-100-*")):
        os.remove(path)
    start_all(cluster)
    has_all(cluster, 3)
    with open(os.path.join(cluster.root, "node-3.log"), encoding="utf-8") as log:
        assert "the checkpoint of group g99 at index" in log.read()


def backup(cluster):
    archive, restored = os.path.join(cluster.root, "backup"), os.path.join(cluster.root, "restored")
    run("backup", "save", archive, "-p", str(cluster.port(1)), "--hold", "1s")
    cluster.stop()
    assert "group g99: 1 keys" in run("restore", archive, "--data", restored)
    cluster.root = restored
    start_all(cluster)
    has_all(cluster, 1)


def check(cluster):
    for node in NODES:
        cluster.start(node, "--init", *PATIENT)
    for step in fill, scripts, status, lost_checkpoint, backup:
        step(cluster)
    cluster.stop()


if __name__ == "__main__":
    with_cluster("many-groups", check)
    print("many_groups_test: well")
