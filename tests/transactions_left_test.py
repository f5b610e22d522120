#!/usr/bin/python3
"""Transactions whose node or whose whole cluster has ended must leave nothing behind.

usage: transactions_left_test.py [CHECK...]
"""
import re
import shutil
import signal
import subprocess
import sys
import time

from backup_test import Site
from gateway_cluster import run
from members_cluster import Cluster
from support.program import PROGRAM
from support.resp import Client
from support.waiting import until


def found(site, count, gateway=False):
    cluster = Cluster(site.folder(), "raft")
    site.callback(cluster.end)
    cluster.found(count, gateway)
    return cluster


def holding(port, *keys):
    """A client whose transaction holds the keys for ten minutes."""
    client = Client(port)
    assert client("TX.BEGIN LEASE 600000", *(f"SET {key} held" for key in keys)) == ["OK"] * (1 + len(keys))
    return client


def copy_of(site, node):
    return shutil.copytree(node.data, site.folder() + "/copy", ignore=shutil.ignore_patterns(".handover"))


def attempt(site, *survivors):
    return subprocess.run([PROGRAM, "recover", *survivors, "--former-nodes", "1,2,3", "--data", site.folder()],
                          capture_output=True, text=True, check=False)


def recovered(site, *survivors):
    """What `recover` says, and a client of the new cluster."""
    data = site.folder()
    said = run("recover", *survivors, "--former-nodes", "1,2,3", "--data", data, "--nodes", "1")
    return said, Client(site.serve(data))


def nodes_without_a_vote(site):
    cluster = found(site, 3)
    other = Client(cluster.nodes[1].port)
    joined = cluster.nodes[cluster.join()[0]]
    kept = holding(joined.port, "joined")
    joined.kill()
    cluster.start(joined)
    until("the restart has ended its transaction", lambda: other("TX.LIST") == [])
    kept = Client(cluster.nodes[3].port)
    assert kept("PING") == "PONG"
    cluster.do("member", "replace", 3, 4)
    assert kept("TX.BEGIN LEASE 600000", "SET removed held") == ["OK", "OK"]
    cluster.nodes[3].kill()
    until("the death has ended its transaction", lambda: other("TX.LIST") == [])
    assert other("INCR joined", "INCR removed") == [1, 1]


def a_gateway_before_a_restore(site):
    cluster = found(site, 3, gateway=True)
    kept = holding(cluster.gateway.port, "stock")
    site.save(cluster.nodes[1].port)
    kept.close()
    assert Client(site.restored(1))("TX.LIST", "INCR stock") == [[], 1]


def a_survivor_that_fell_behind(site):
    """Node 1 has `old` and node 3 has `young`. Node 1 is recovered as it was at an earlier moment."""
    cluster = found(site, 3)
    cluster.create("old", "MEMBERS", "1,2")
    cluster.create("young", "MEMBERS", "2,3")
    client, nodes = Client(cluster.nodes[2].port), cluster.nodes
    assert client("GROUP.CREATE desk PROTOCOL raft SERVICE desk MEMBERS 1,2") == "OK"

    def desk_calls_young(asker):
        count = asker("INCRBY young:calls 0")
        until("the desk calls", lambda: isinstance(asker("GROUP.ASK desk CALL 2 young:calls"), int))
        until("the call is executed", lambda: asker("INCRBY young:calls 0") > count)

    def is_prepared_in_old():
        return any(entry["state"] == "in doubt" for entry in Client(nodes[1].port).transactions())

    until("both work", lambda: client.multi("DEL old:0", "DEL young:0") == [0, 0])
    desk_calls_young(client)
    assert client("TX.BEGIN", "SET young:doubted 1", "SET old:doubted 1") == ["OK"] * 3
    nodes[3].signal(signal.SIGSTOP)
    client.send("TX.COMMIT")
    until("it waits for its home, the younger group", is_prepared_in_old)
    nodes[1].kill()
    behind = copy_of(site, nodes[1])
    nodes[3].signal(signal.SIGCONT)
    assert client.hear() == "OK"
    nodes[3].kill()
    said, again = recovered(site, behind, nodes[3].data, "--latest")
    assert "group old: of its transactions in doubt, 1 are committed and 0 aborted" in said, said
    assert again("TX.LIST", "GET old:doubted", "GET young:doubted") == [[], "1", "1"]

    cluster.start(nodes[1], nodes[3])
    for _ in range(3):
        until("a transfer", lambda: isinstance(client.multi("INCR old:n", "INCR young:n"), list))
        desk_calls_young(client)
        time.sleep(0.3)  # so that each has a call of its own
    cluster.end()
    _, again = recovered(site, behind, nodes[3].data, "--latest")
    until("both work again", lambda: isinstance(again.multi("INCR old:new", "INCR young:new"), list))
    desk_calls_young(again)
    until("the home's letter is confirmed, so that it can go", lambda: again("GROUP.DROP old") == "OK")


def halves_are_completed_or_named(site):
    """Node 1 has `left` and node 3 has `right`. Each is recovered early, with the other one late."""
    cluster = found(site, 3)
    cluster.create("left", "MEMBERS", "1,2")
    cluster.create("right", "MEMBERS", "2,3")
    client, nodes = Client(cluster.nodes[2].port), cluster.nodes

    def is_listed_at(node, state):
        return any(entry["state"] == state for entry in Client(node.port).transactions())

    def commit(key):
        until("it commits", lambda: client.multi(f"SET left:{key} 1", f"SET right:{key} 1") == ["OK", "OK"])
        until("both groups have it", lambda: client(f"GET left:{key}", f"GET right:{key}") == ["1", "1"])

    def stopped_copy(node):
        node.signal(signal.SIGSTOP)
        copy = copy_of(site, node)
        node.signal(signal.SIGCONT)
        return copy

    def report_after_a_checkpoint():
        """It is uncertain only once the home has forgotten its decision."""
        assert Client(nodes[3].port)("SAVE") == "OK"
        said = run("recover", early_left, stopped_copy(nodes[3]), "--former-nodes", "1,2,3", "--data", site.folder(),
                   "--latest")
        return "0 are committed and 1 aborted" in said and said

    def named(said):
        return re.findall(r'^transaction \d+-\d+-\d+ \(key "(.*)"\) (.*)', said, re.MULTILINE)

    commit("before")
    assert client("TX.BEGIN", "SET right:doubted 1", "SET left:doubted 1") == ["OK"] * 3
    nodes[3].signal(signal.SIGSTOP)
    client.send("TX.COMMIT")
    until("it waits for its home", lambda: is_listed_at(nodes[1], "in doubt"))
    early_left, early_right = stopped_copy(nodes[1]), copy_of(site, nodes[3])
    nodes[3].signal(signal.SIGCONT)
    assert client.hear() == "OK"
    commit("after")
    time.sleep(0.6)  # two sweeps, after which the home has normally forgotten both transactions
    late_right = stopped_copy(nodes[3])
    said = until("the decision is gone", report_after_a_checkpoint)
    assert ("left:doubted", "is aborted in group left and may be committed in group right") in named(said), said
    assert "cannot be named" in said, said
    cluster.end()

    done = attempt(site, early_left, late_right)
    assert "go back to their last common point" in done.stdout or "no common point" in done.stderr, done
    said, again = recovered(site, early_left, late_right, "--latest")
    assert again("GET left:doubted", "GET right:doubted", "GET left:after") == ["1", "1", None], said
    assert named(said) == [("right:after", "is committed in group right and is missing in group left")], said
    said, again = recovered(site, nodes[1].data, early_right, "--latest")
    assert named(said) == [(key, "is committed in group left and is missing in group right")
                           for key in ("left:doubted", "left:after")], said
    said, _ = recovered(site, nodes[1].data, late_right, "--latest")
    assert "whole" not in said and not named(said), said


def one_whole_state_or_none(site):
    """Node 1 has `left` and node 3 has `right`. No transaction spans them, but a client carries knowledge across."""
    cluster = found(site, 3)
    cluster.create("left", "MEMBERS", "1,2")
    cluster.create("right", "MEMBERS", "2,3")
    client, nodes = Client(cluster.nodes[2].port), cluster.nodes
    until("both work", lambda: client("SET left:n 0", "SET right:n 0") == ["OK", "OK"])
    site.save(nodes[2].port, "--hold", "1s")
    nodes[1].kill()
    behind = copy_of(site, nodes[1])
    cluster.start(nodes[1])
    for count in range(1, 4):
        until("both work", lambda count=count: client(f"SET left:n {count}", f"SET right:n {count}") == ["OK", "OK"])
        time.sleep(0.6)
        site.save(nodes[2].port, "--hold", "1s")  # which makes a round of markers
    nodes[3].kill()
    said, again = recovered(site, behind, nodes[3].data)
    assert "may rest on lost ones" in said and again("GET left:n", "GET right:n") == ["0", "0"], said

    cluster.start(nodes[3])
    until("both work", lambda: client("SET left:n last", "SET right:n last") == ["OK", "OK"])
    until("a checkpoint", lambda: Client(nodes[3].port)("GET right:n", "SAVE") == ["last", "OK"])
    cluster.end()
    done = attempt(site, behind, nodes[3].data)
    assert done.returncode == 1 and "no common point" in done.stderr and "--latest" in done.stderr, done
    _, again = recovered(site, *(nodes[number].data for number in (1, 2, 3)))
    assert again("GET left:n", "GET right:n") == ["last", "last"]


def a_route_without_transactions(site):
    """A copy is taken while the route's last message is younger than the last restore point."""
    cluster = found(site, 3)
    cluster.create("left", "MEMBERS", "1,2")
    client, first = Client(cluster.nodes[2].port), cluster.nodes[1]
    until("it is set", lambda: client("ROUTE.SET feed FROM CHANNEL news TO STREAM left:news") == "OK")

    def is_refused():
        client("PUBLISH news one", "INCR left:n")
        Client(first.port)("GET left:n")
        first.signal(signal.SIGSTOP)
        copy = copy_of(site, first)
        first.signal(signal.SIGCONT)
        return 'route "feed" may repeat or lose' in attempt(site, copy).stdout

    until("the route is named", is_refused)


def main():
    for check in (nodes_without_a_vote, a_gateway_before_a_restore, a_survivor_that_fell_behind,
                  halves_are_completed_or_named, one_whole_state_or_none, a_route_without_transactions):
        if check.__name__ in sys.argv or len(sys.argv) == 1:
            with Site() as site:
                check(site)
            print("ok", check.__name__, flush=True)


if __name__ == "__main__":
    main()
