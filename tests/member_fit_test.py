#!/usr/bin/python3
"""`lockstep member invite` and `fit` grow and shrink a cluster, first without shards and then with them."""
import json
import os
import tempfile

from support.cluster import Cluster
from support.followers import Follower
from support.ports import free_ports
from support.resp import ask
from support.shards import PATIENCE_S, Operator
from support.waiting import make_nodes_patient, until


def groups(operator):
    listed = json.loads(operator.run("member", "list", "-o", "json"))["groups"]
    return {group["name"]: (group["members"], group["k"]) for group in listed}


def expect(operator, **wanted):
    until(f"the groups are {wanted}", lambda: wanted.items() <= groups(operator).items(), PATIENCE_S)


def create(operator, name, members):
    words = "GROUP.CREATE", name, "PROTOCOL", "raft", "MEMBERS", members, "PREFIX", f"{name}:"
    until(f"{name} exists", lambda: name in groups(operator) or ask(operator.node(1).port, *words) == "OK", PATIENCE_S)


def grow(operator):
    cluster, port = operator.cluster, free_ports(2)
    nodes = [Follower(cluster, len(cluster.processes) + 1 + i, port + i) for i in range(2)]
    cluster.processes = cluster.processes + nodes
    for node in nodes + nodes:
        assert f"--id {node.number}\n" in operator.run("member", "invite", node.peer_address)
    status, text = operator.attempt("member", "fit")
    assert status == 1, text
    for node in nodes:
        node.more = operator.options(node.number)
        node.start()
    operator.run("member", "fit")
    return nodes


def shrink(operator, nodes):
    assert not any(os.path.exists(f"{node.data}/removed") for node in nodes)
    operator.run("member", "fit", *(node.number for node in nodes))
    for node in nodes:
        assert node.process.wait(PATIENCE_S) == 0 and os.path.exists(f"{node.data}/removed")


def main():
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(folder, "raft")
        operator = Operator(cluster, lambda number: ["--machine", f"machine-{number}"])
        with cluster:
            for words, status, hint in ((["fit", "--k", "1"], 2, "nor --k"), (["invite"], 2, "HOST:PORT"),
                                        (["fit", "9"], 1, "no node 9"), (["fit", "1", "2", "3"], 1, "no member left"),
                                        (["invite", "nowhere"], 1, "host:port")):
                said = operator.attempt("member", *words)
                assert said[0] == status and hint in said[1], (words, said)
            create(operator, "all", "1,2,3")
            create(operator, "pair", "1,2")
            three, pair = ([1, 2, 3], 1), ([1, 2], 0)

            nodes = grow(operator)
            expect(operator, default=([1, 2, 3, 4, 5], 2), all=([1, 2, 3, 4, 5], 2), pair=pair)
            create(operator, "late", "3,4,5")
            until("a write", lambda: ask(operator.node(3).port, "SET", "late:key", "kept") == "OK", PATIENCE_S)
            shrink(operator, nodes)
            expect(operator, default=three, all=three, late=three, pair=pair)

            operator.run("shard", "split", "--into", "3")
            nodes = grow(operator)
            expect(operator, default=([1, 2, 3, 6, 7], 2), all=([1, 2, 3, 6, 7], 2), pair=pair)
            operator.run("member", "drain", "7")
            operator.run("member", "fit")
            until("no node is drained", lambda: not any(node["draining"] for node in operator.status()["nodes"]))
            until("a new node has a shard", lambda: operator.hosts() & {6, 7}, PATIENCE_S)
            shrink(operator, nodes)
            expect(operator, default=three, all=three, late=three, pair=pair)
            until("the shards have gone back", lambda: operator.hosts() == {1, 2, 3}, PATIENCE_S)
            assert "degraded" not in operator.run("member", "list")
            until("the key has stayed", lambda: ask(operator.node(1).port, "GET", "late:key") == "kept", PATIENCE_S)

            operator.node(1).end()
            assert not os.path.exists(f"{operator.node(1).data}/removed")


if __name__ == "__main__":
    main()
