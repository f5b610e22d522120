#!/usr/bin/python3
# test: long
"""The first split keeps together the prefixes that scripts use, and doctor names those that still cross shards.

Doctor's advice is followed while a job queue runs, and each job must then have run once. The balancer does the
same by itself, also for the clients of a gateway, and undoes it.
"""
import concurrent.futures
import json
import os
import pathlib
import subprocess
import tempfile
import threading

from support.cluster import Cluster, Gateway
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client, ask
from support.shards import Operator
from support.waiting import make_nodes_patient, until

# As in BullMQ, the name of a job's hash comes from a counter.
ADD = """local id = redis.call('incr', KEYS[1])
redis.call('hset', ARGV[1] .. id, 'data', 'hello')
redis.call('lpush', ARGV[1] .. 'wait', id)
return id"""
TWO = "redis.call('set', KEYS[1], 1) return redis.call('set', KEYS[2], 1)"


def plan(operator, *options):
    status, text = operator.attempt("shard", "split", "--into", 3, "--dry-run", "-o", "json", *options)
    assert status == 0 and json.loads(text)["steps"], text
    return {entry["prefix"]: entry["together"] for entry in json.loads(text)["prefixes"]}


def together(operator):
    return {shard["prefix"] for shard in operator.shards()} - {""}


def hints(operator):
    text = operator.attempt("doctor", "-o", "json")[1]
    return [finding for finding in json.loads(text) if finding["name"] == "crossing-prefix"]


def the_first_split(operator):
    client = Client(operator.node(2).port)
    assert plan(operator) == {}
    for number in range(20):
        assert client(["EVAL", ADD, "1", "app:bull:mail:id", "app:bull:mail:"]) == number + 1
        assert client(["EVAL", TWO, "2", f"cart:{number}:items", f"cart:{number}:sum"]) == "OK"
    for keys in (("app:a", "app:b"), ("tag:{a}:1", "tag:{a}:2"), ("one:key", "one:key")):
        assert client(["EVAL", TWO, "2", *keys]) == "OK"
    assert client("SELECT 3", ["RPUSH", "app:log", *["x" * 1000] * 500], "SELECT 0") == ["OK", 500, "OK"]
    assert client(["MSET", *(word for number in range(2000) for word in (f"other:{number}", "x"))]) == "OK"

    assert plan(operator) == {"app:": False, "app:bull:mail:": True, "cart:": True}
    assert plan(operator, "--no-together") == {}
    operator.run("shard", "together", "cart")
    assert plan(operator) == {"app:": False, "app:bull:mail:": True}
    operator.run("shard", "apart", "cart")
    assert operator.shards() == [] and operator.status()["pending"] == 0

    operator.run("shard", "set", "together-after-ms", 0)
    text = operator.run("shard", "split", "--into", 3)
    assert "Keeping the prefix app:bull:mail: together (script runs: 20)" in text, text
    assert "Not keeping the prefix app: together (script runs: 1): its keys take more than one shard's" in text, text
    assert together(operator) == {"app:bull:mail:", "cart:"} and len(operator.shards()) == 5
    assert client(["EVAL", ADD, "1", "app:bull:mail:id", "app:bull:mail:"]) == 21
    assert "prefix" not in operator.run("shard", "split", "--into", 4, "--dry-run")
    status, text = operator.attempt("shard", "split", "--into", 2, "--dry-run")
    assert status == 1 and "in 3 shards already" in text, text
    assert json.loads(operator.run("shard", "together", "other:", "--dry-run", "-o", "json"))["keys"] == 2000
    assert len(operator.shards()) == 5


def undeclared_keys_cross(operator):
    client = Client(operator.node(2).port)
    for number in range(100):
        assert client(["EVAL", ADD, "1", "bull:video:id", "bull:video:"]) == number + 1
    hint, = hints(operator)
    assert "the prefix bull:video: have crossed" in hint["what"], hint
    operator.run("shard", "together", "bull:")
    counted = operator.node(2).status()["crossing_prefixes"][0]["uses"]
    assert client(["EVAL", ADD, "1", "bull:video:id", "bull:video:"]) == 101
    assert 60 <= counted == operator.node(2).status()["crossing_prefixes"][0]["uses"] <= 100


def run_jobs(port, name, stop, done):
    """Each job is added by a MULTI, and taken by LMOVE."""
    client, added = Client(port), []
    while not stop.is_set():
        job = f"{name}-{len(added)}"
        replies = client("MULTI", ["SET", f"rq's:job:{job}", "1"], ["LPUSH", "rq's:queue", job], "EXEC")
        assert isinstance(replies[-1], list), replies
        added.append(job)
        taken = client(["LMOVE", "rq's:queue", "rq's:started", "RIGHT", "LEFT"])
        replies = client("MULTI", ["DEL", f"rq's:job:{taken}"], ["LREM", "rq's:started", "1", taken], "EXEC")
        assert replies[-1] == [1, 1], (taken, replies)
        done.append(taken)
        assert len(client(["MGET", *(f"other:{number}" for number in range(8))])) == 8
        stop.wait(0.01)
    return added


def advice_under_load(operator):
    stop, done = threading.Event(), []
    assert hints(operator) == []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        workers = [pool.submit(run_jobs, operator.node(number).port, number, stop, done) for number in (1, 3)]

        def has_run(count):
            return any(worker.done() and worker.result() for worker in workers) or len(done) >= count
        try:
            until("jobs have run", lambda: has_run(80))
            hint, = until("doctor has a hint", lambda: hints(operator))
            assert hint["severity"] == "hint" and "the prefix rq's: have crossed" in hint["what"], hint
            step, = hint["remedies"][0]["steps"]
            subprocess.run(["sh", "-c", f'lockstep() {{ "$0" "$@"; }}; {step["command"]}', PROGRAM], check=True)
            assert "rq's:" in together(operator) and hints(operator) == []
            count = len(done) + 20
            until("more jobs have run", lambda: has_run(count))
        finally:
            stop.set()
        assert sorted(job for worker in workers for job in worker.result()) == sorted(done)


def start_gateway(cluster: Cluster, folder: str) -> int:
    gateway = Gateway(cluster, 1)
    gateway.number, gateway.port, gateway.data = 101, free_ports(1), os.path.join(folder, "gateway")
    gateway.log, gateway.more = gateway.data + ".log", ["--vote", "3"]
    cluster.processes = cluster.processes + [gateway]
    until("the gateway is enrolled", lambda: ask(cluster.nodes[0].port, "GROUP.ENROL", "101") == "OK")
    gateway.start()
    until("the gateway serves", lambda: ask(gateway.port, "SET", "c", "1") == "OK")
    return gateway.port


def the_balancer_acts(operator: Operator, port: int) -> None:
    def is_kept() -> bool:
        for _ in range(5):
            ids.append(client(["EVAL", ADD, "1", "auto:mail:id", "auto:mail:"]))
        return any(shard["prefix"] == "auto:mail:" and shard["automatic"] and shard["last_slot"] == 16383
                   for shard in operator.shards())

    client, ids = Client(port), list[object]()
    operator.run("shard", "set", "together-after-ms", 1500)
    until("the balancer keeps the prefix together", is_kept)
    assert "auto:mail: (chosen by the balancer)" in operator.run("shard", "list")
    operator.run("shard", "set", "merge-after-ms", 1000)
    until("it has spread the prefix again", lambda: "auto:mail:" not in together(operator))
    assert "because scripts and transactions no longer use it" in operator.run("shard", "status")
    assert "the balancer keeps the prefix auto:mail: together" in pathlib.Path(operator.node(3).log).read_text()
    assert ids == list(range(1, len(ids) + 1)) and client("LLEN auto:mail:wait") == len(ids)
    assert together(operator) == {"app:bull:mail:", "cart:", "bull:", "rq's:"}
    assert "gain by 3 shards" in operator.run("shard", "split")


def main():
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(folder, "raft")
        operator = Operator(cluster, lambda number: [])
        with cluster:
            the_first_split(operator)
            undeclared_keys_cross(operator)
            advice_under_load(operator)
            the_balancer_acts(operator, start_gateway(cluster, folder))


if __name__ == "__main__":
    main()
