#!/usr/bin/python3
"""`lockstep up --shards`, `lockstep shard` and `lockstep member drain` on real nodes."""
import json
import subprocess
import tempfile

from support.ports import free_ports
from support.program import PROGRAM
from support.replicas import is_interrupted
from support.resp import ask
from support.waiting import until

PORT = free_ports(4)


def run(*words, status=0):
    """`lockstep member` does not wait long for a silent node, so it is repeated if it says that it has met one."""
    def answered():
        done = subprocess.run([PROGRAM, *map(str, words), "-p", str(PORT)], capture_output=True, text=True, check=False)
        return None if is_interrupted(done.stderr) else done
    done = until(f"{words} is answered", answered)
    assert done.returncode == status, f"{words}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def shards():
    return json.loads(run("shard", "list", "-o", "json"))


def check_rival_moves():
    """Node 4 can take the place of only one copy. The other move is refused, or replaced before it is done."""
    moves = {old: subprocess.Popen([PROGRAM, "shard", "move", "shard-2", str(old), "4", "-p", str(PORT + old - 1)],
                                   stdout=subprocess.DEVNULL) for old in (1, 2)}
    moved = [old for old, move in moves.items() if move.wait() == 0]
    assert len(moved) < 2, f"both moves have succeeded: {shards()}"


def check():
    assert [shard["first_slot"] for shard in shards()] == [0, 4096, 8192, 12288]
    assert all(len(shard["members"]) == 3 for shard in shards())
    until("each node leads one shard", lambda: sorted(shard["leader"] for shard in shards()) == [1, 2, 3, 4])
    for key in range(20):
        until("a write", lambda key=key: any(ask(PORT + node, "SET", str(key), "1") == "OK" for node in range(4)))
    until("the keys are counted", lambda: sum(shard["keys"] for shard in shards()) == 20)
    assert "shard merge" in run("shard", "split", "--into", 2, status=1)
    assert "shard-" not in run("shard", "split", "shard-99", status=1), "it suggests a name that may not exist"
    assert "2000" in run("shard", "split", "--into", 2001, status=2)
    run("shard", "pause")
    assert "no node is removed" in run("member", "remove", 3, 4, status=1)
    assert "draining" not in run("shard", "status"), "a refused removal has left a node drained"
    until("a group of one", lambda: "already" in str(ask(PORT, *"GROUP.CREATE solo PROTOCOL raft MEMBERS 4".split())))
    assert "no member left" in run("member", "remove", 4, status=1)
    assert "draining" not in run("shard", "status"), "a group has refused the removal only after the drain"
    until("it is dropped", lambda: "no group" in str(ask(PORT, "GROUP.DROP", "solo")))
    refusal = run("member", "remove", 4, "--k", 3, status=1)
    assert "group default" in refusal and "stay drained" in refusal and "Nothing was changed" not in refusal, refusal
    run("member", "drain", 4)
    assert all(shard["members"] == [1, 2, 3] for shard in shards())
    assert "no other node" in run("member", "drain", 3, status=1)
    assert "no node is removed" in run("member", "remove", 3, status=1)
    run("member", "add", 4)
    assert all(shard["members"] == [1, 2, 3] for shard in shards())
    run("member", "undrain", 4)
    run("shard", "move", "shard-1", 2, 4)
    assert shards()[0]["members"] == [1, 3, 4]
    check_rival_moves()
    assert "move from" in run("shard", "rebalance", "--dry-run")
    run("shard", "rebalance")
    assert sum(4 in shard["members"] for shard in shards()) == 3
    run("shard", "split", "shard-1")
    assert len(shards()) == 5
    until("no key is lost", lambda: sum(shard["keys"] for shard in shards()) == 20)


with tempfile.TemporaryDirectory() as folder, subprocess.Popen(
        [PROGRAM, "up", "--nodes", "4", "--shards", "4", "--port", str(PORT), "--data", folder, "--no-http",
         "--log-size", "16mb"], stdout=subprocess.PIPE, text=True) as up:
    try:
        assert any(line.startswith("ready") for line in up.stdout), "the cluster did not come up"
        check()
    finally:
        up.terminate()
