#!/usr/bin/python3
# test: long --protocol raft
# test: long --protocol paxos
# test: long --protocol pbft
"""Watches, leases, locks and elections over gRPC, while the cluster changes under them.

Under Paxos, and behind a gateway of PBFT, the leader is killed. Under Raft it is replaced by a new node, and at the end
the main site is given up for a standby."""
import argparse
import contextlib
import os
import tempfile

from standby_test import Successor, lockstep, whole_round
from support.cluster import Cluster
from support.etcd import ALL_KEYS, Client, NamesCluster, Refused, await_serving
from support.followers import Follower
from support.ports import free_ports
from support.replicas import Replica, groups_of, run, standings
from support.waiting import make_nodes_patient, until

QUEUES = {"key": b"q/", "range_end": b"q0"}


def refusal_of(call):
    try:
        raise AssertionError(f"it was not refused: {call()}")
    except Refused as refusal:
        return refusal.args


def put(client, key):
    """It is tried again after a timeout, so it may make several revisions."""
    return until("a put", lambda: client("Put", key=key), despite=Refused)["header"]["revision"]


def watch(client, **fields):
    stream = client.stream("Watch", create=fields)
    assert stream.hear()["created"]
    return stream


def hear_up_to(stream, last):
    events = []
    while not events or events[-1]["kv"]["mod_revision"] < last:
        events += stream.hear()["events"]
    return events


def check_calls_last(client, change):
    """All calls that `client` has begun go on after `change`."""
    first = put(client, b"first")
    everything = watch(client, start_revision=first, **ALL_KEYS)
    one, two, three = (client("LeaseGrant", ttl=600)["id"] for _ in range(3))
    renewals = client.stream("LeaseKeepAlive", id=one)
    assert renewals.hear()["ttl"] == 600
    held = client("Lock", name=b"q/lock", lease=one)["key"]
    leader = client("Campaign", name=b"q/vote", lease=one, value=b"one")["leader"]
    observer = client.stream("Observe", name=b"q/vote")
    assert observer.hear()["kv"]["value"] == b"one"
    leaving = client.stream("Lock", name=b"q/lock", lease=three)
    until("a second waits", lambda: client("Range", **QUEUES)["count"] == 3)
    waiter = client.stream("Lock", name=b"q/lock", lease=two)
    rival = client.stream("Campaign", name=b"q/vote", lease=two, value=b"rival")
    until("all wait", lambda: client("Range", **QUEUES)["count"] == 5)
    until("a key has a short lease", lambda: client("Put", key=b"brief", lease=client("LeaseGrant", ttl=3)["id"]),
          despite=Refused)

    change()
    put(client, b"after")
    renewals.send(id=one)
    assert renewals.hear()["ttl"] == 600
    leaving.close()
    until("a cancelled call gives up its place", lambda: client("Range", **QUEUES)["count"] == 4)
    client("Proclaim", leader=leader, value=b"two")
    assert observer.hear()["kv"] == client("Leader", name=b"q/vote")["kv"]
    unlocked = client("Unlock", key=held)["header"]["revision"]
    got = waiter.hear()
    assert got["key"] == b"q/lock/%x" % two and got["header"]["revision"] >= unlocked, got
    resigned = client("Resign", leader=leader)["header"]["revision"]
    assert rival.hear()["header"]["revision"] >= resigned and observer.hear()["kv"]["value"] == b"rival"
    assert refusal_of(lambda: client("Proclaim", leader=leader)) == ("UNKNOWN", "election: not leader")
    until("the short lease ends", lambda: "count" not in client("Range", key=b"brief"))

    last = client("LeaseRevoke", id=two)["header"]["revision"]
    events = hear_up_to(everything, last)
    assert [event["kv"]["mod_revision"] for event in events] == [*range(first, last + 1), last], events
    assert hear_up_to(watch(client, start_revision=first, **ALL_KEYS), last) == events
    client("Compact", revision=last)
    assert watch(client, start_revision=first, **ALL_KEYS).hear()["compact_revision"] == last


def check_failover(stack, cluster):
    leader = cluster.names_leader()
    port = cluster.etcd_ports[leader.number % len(cluster.etcd_ports)]
    check_calls_last(stack.enter_context(Client(port)), leader.kill)


def check_replacement(stack, cluster):
    """Returns the client of the new node. Node 1 stays, since others join by it."""
    first, old = cluster.nodes[0], cluster.nodes[2]
    new, port = Follower(cluster, 4, free_ports(1)), free_ports(1)
    new.more = ["--etcd-port", str(port)]
    cluster.processes = cluster.processes + [new]
    new.start()
    until("it has joined", lambda: 4 in standings(first) and groups_of(new))
    until("the old node leads", lambda: run(first, "leader", "transfer", "3", "--group", "names")[0] == 0)
    staying, at_old, at_new = (stack.enter_context(Client(each)) for each in (*cluster.etcd_ports[1:], port))
    left_behind = watch(at_old, key=b"after")

    def replace():
        status, text = run(first, "member", "replace", "3", "4")
        assert status == 0, text
    check_calls_last(staying, replace)
    await_serving(port)
    with contextlib.suppress(Refused):  # either it goes on, or it is told that it cannot
        assert left_behind.hear()["events"]
    members = until("three are listed", lambda: len(listed := at_new("MemberList")["members"]) == 3 and listed)
    assert [(each["id"], each.get("is_learner")) for each in members] == [(1, None), (2, None), (4, None)], members
    assert members[2]["client_urls"] == [b"http://127.0.0.1:%d" % port]
    until("the old node ends", old.died)
    return at_new


def check_promotion(stack, cluster, main):
    port, data = free_ports(1), os.path.join(cluster.folder, "promoted")
    replica = Replica(cluster, 5, "--site", "east", "--etcd-port", str(port))
    main("Put", key=b"kept", lease=main("LeaseGrant", id=7, ttl=600)["id"])
    with Client(port) as standby:
        kept = put(main, b"first")
        assert hear_up_to(watch(standby, key=b"first", start_revision=kept), kept)
    until("it follows the names", lambda: "names" in groups_of(replica))
    before = until("a round of markers", lambda: whole_round(replica))
    until("a later round", lambda: put(main, b"first") and whole_round(replica) > before + 1)
    replica.kill()
    lost, stale = put(main, b"lost"), watch(main, key=b"never")

    status, text = lockstep("recover", replica.data, "--former-nodes", "1,2,4", "--promote", "--nodes", "1",
                            "--data", data)
    assert status == 0, text
    Successor(cluster, data, "--etcd-port", str(port))
    await_serving(port)
    promoted = stack.enter_context(Client(port))
    found = promoted("Range", **ALL_KEYS)
    revision = found["header"]["revision"]
    assert revision > lost + 10**9 and [kv["key"] for kv in found["kvs"]] == [b"after", b"first", b"kept"], found
    assert promoted("LeaseTimeToLive", id=7, keys=1)["keys"] == [b"kept"]
    assert watch(promoted, key=b"lost", start_revision=lost + 1).hear()["compact_revision"] == revision
    assert "compacted" in refusal_of(lambda: promoted("Range", key=b"kept", revision=kept))[1]
    assert refusal_of(stale.hear)[0] == refusal_of(lambda: main("Put", key=b"late"))[0] == "UNAVAILABLE"


def check_chosen_protocol(*ports, chosen="paxos", expected="paxos"):
    """--etcd-protocol counts, whichever front creates the group."""
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(folder, "raft", "--etcd-protocol", chosen)
        first = cluster.nodes[0]
        for option in ports:
            first.more += [option, str(free_ports(1))]
        with cluster:
            found = until("the group exists", lambda: [group["protocol"] for group in first.status().get("groups", [])
                                                       if group["name"] == "names"])
            assert found == [expected], (ports, found)


def main():
    make_nodes_patient()
    parser = argparse.ArgumentParser()
    parser.add_argument("--protocol", default="raft")
    protocol = parser.parse_args().protocol
    if protocol == "paxos":
        check_chosen_protocol("--dns-port", "--etcd-port")
        check_chosen_protocol("--dns-port")
        check_chosen_protocol("--dns-port", chosen="unknown", expected="raft")
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        cluster = stack.enter_context(NamesCluster(folder, protocol))
        if protocol == "raft":
            check_promotion(stack, cluster, check_replacement(stack, cluster))
        else:
            check_failover(stack, cluster)


if __name__ == "__main__":
    main()
