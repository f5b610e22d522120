#!/usr/bin/python3
# test: extra
"""Watches and locks beside a deletion whose old values do not fit into one answer, and at nodes that restart or lose
the group."""
import contextlib
import tempfile

from support.etcd import Client, NamesCluster, Refused, await_serving
from support.ports import free_ports
from support.replicas import Replica, groups_of, run
from support.resp import Client as RedisClient
from support.waiting import make_nodes_patient, until

LARGE = {"key": b"large/", "range_end": b"large0"}


def watch(client, **fields):
    stream = client.stream("Watch", create=fields)
    assert stream.hear()["created"]
    return stream


def refusal_of(call):
    try:
        raise AssertionError(f"it was not refused: {call()}")
    except Refused as refusal:
        return refusal.args


def watch_behind_early_ones(client, count, **fields):
    """So many watches before it in its stream start at a revision that has not come yet."""
    stream = client.stream("Watch")
    requests = [{"key": b"early", "start_revision": 1 << 40}] * count + [fields]
    for request in requests:
        stream.send(create=request)
    assert all(stream.hear()["created"] for _ in requests)
    return stream


def check_large_deletion(port, mib=24, early=0, fits=False):
    """It ends only the watch that wants the old values, unless those fit into the node's memory. Watches with nothing
    to catch up on hold up no others."""
    with Client(port) as client:
        for number in range(mib):
            client("Put", key=b"large/%d" % number, value=bytes(1 << 20))
        held = client("Lock", name=b"lock", lease=client("LeaseGrant", ttl=600)["id"])["key"]
        waiter = client.stream("Lock", name=b"lock", lease=client("LeaseGrant", ttl=600)["id"])
        until("a second waits", lambda: client("Range", key=b"lock/", range_end=b"lock0")["count"] == 2)
        other = watch_behind_early_ones(client, early, key=b"other")
        keys, values = watch(client, **LARGE), watch(client, prev_kv=1, **LARGE)
        client("DeleteRange", **LARGE)
        assert len(keys.hear()["events"]) == mib
        if fits:
            assert [len(event["prev_kv"]["value"]) for event in values.hear()["events"]] == [1 << 20] * mib
        else:
            assert refusal_of(values.hear)[0] == "RESOURCE_EXHAUSTED"
        for _ in range(2):
            revision = client("Put", key=b"other")["header"]["revision"]
            assert [event["kv"]["mod_revision"] for event in other.hear()["events"]] == [revision]
        client("Unlock", key=held)
        client("Unlock", key=waiter.hear()["key"])


def check_many_streams(port):
    """One event makes more responses than a connection may hold, so some of the watches get it later."""
    with Client(port) as client:
        streams = [watch(client, key=b"wide") for _ in range(220)]
        revision = client("Put", key=b"wide", value=bytes(1400000))["header"]["revision"]
        for stream in streams:
            assert [event["kv"]["mod_revision"] for event in stream.hear()["events"]] == [revision]


def without_copy(cluster):
    """Makes shards, and takes the copy of the group from node 3. Returns its etcd port."""
    status, text = run(cluster.nodes[0], *"shard split --into 2".split())
    assert status == 0, text
    until("it is removed", lambda: run(cluster.nodes[0], *"member remove 3 --group names --k 0".split())[0] == 0)
    until("it has no copy", lambda: "names" not in groups_of(cluster.nodes[2]))
    await_serving(cluster.etcd_ports[2])
    return cluster.etcd_ports[2]


def check_restart(cluster):
    """A watch without a start revision gets no events of the past from a node whose copy is still its checkpoint. Only
    nodes 1 and 2 are members of the group, so node 2 serves, but cannot catch up while node 1 is stopped."""
    other, node = cluster.nodes[:2]
    assert RedisClient(node.port)("SAVE") == "OK"
    with Client(cluster.etcd_ports[1]) as client:
        past = client("Put", key=b"past")["header"]["revision"]
    node.kill()
    other.stop()
    node.start()
    until("it listens", node.status)
    with Client(cluster.etcd_ports[1]) as client:
        client("Range", key=b"past", serializable=1)  # it waits until the node knows its users
        stream = client.stream("Watch", create={"key": b"past"})
        until("it has the request", lambda: node.status()["fronts"][0]["requests"] == 2)
        other.resume()
        try:
            assert stream.hear()["header"]["revision"] >= past
        except Refused as refusal:  # a node that reaches no quorum does not wait for long
            assert refusal.args[0] == "UNAVAILABLE"
            stream = until("a watch", lambda: watch(client, key=b"past"), despite=Refused)
        revision = client("Put", key=b"past")["header"]["revision"]
        assert [event["kv"]["mod_revision"] for event in stream.hear()["events"]] == [revision]


def check_leader_is_missed(ports, lost):
    """A watch with the header of WithRequireLeader ends, so that its client can go to another node."""
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(port)) for port in ports]
        for client in clients:
            client.metadata = [("hasleader", "true")]
        streams = [until("a watch", lambda client=client: watch(client, key=b"other"), despite=Refused)
                   for client in clients]  # it is refused during an election
        for node in lost:
            node.kill()
        for stream in streams:
            assert refusal_of(stream.hear) == ("UNAVAILABLE", "etcdserver: no leader")


def drop_group(cluster):
    assert RedisClient(cluster.ports[0])("GROUP.DROP names") == "OK"


def check_drop_is_told(cluster):
    """All nodes try to create the group. The refusals that most of them got then say nothing about a later drop."""
    with contextlib.ExitStack() as stack:
        streams = [watch(stack.enter_context(Client(port)), key=b"other") for port in cluster.etcd_ports]
        drop_group(cluster)
        for stream in streams:
            code, text = refusal_of(stream.hear)
            assert code == "UNAVAILABLE" and "dropped" in text, text
    for port in cluster.etcd_ports:
        await_serving(port)


def check_waiter_of_dropped_group(cluster):
    """Its client has got the lock in the next group, with the same lease id and revision, and must keep it."""
    def queue_up(at):
        for lease in (1, 2):
            client("LeaseGrant", ttl=600, id=lease)
        held = client("Lock", name=b"lock", lease=1)["key"]
        waiter = at.stream("Lock", name=b"lock", lease=2)
        assert until("it waits", lambda: client("Range", key=b"lock/2").get("kvs"))[0]["mod_revision"] == 3
        return held, waiter

    with Client(cluster.etcd_ports[0]) as client, Client(cluster.etcd_ports[2]) as late:
        _, former = queue_up(late)
        for _ in range(3):  # the waiter's own commands have been answered by then
            late("Range", key=b"lock/2")
        cluster.nodes[2].stop()
        until("the others serve", lambda: RedisClient(cluster.ports[0])("SET a 1") == "OK")
        drop_group(cluster)
        until("the group is new", lambda: "kvs" not in client("Range", key=b"lock/2"), despite=Refused)
        held, waiter = queue_up(client)
        client("Unlock", key=held)
        key = waiter.hear()["key"]
        cluster.nodes[2].resume()
        assert refusal_of(former.hear)[0] == "UNAVAILABLE"
        until("it serves", lambda: late("Put", key=b"other"), despite=Refused)
        assert "kvs" in late("Range", key=key), "the holder has lost its lock"


def main():
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder, NamesCluster(folder) as cluster:
        check_drop_is_told(cluster)
        check_waiter_of_dropped_group(cluster)
    with tempfile.TemporaryDirectory() as folder, \
            NamesCluster(folder, "raft", "--memory-limit", "128mb", "--disk-limit", "1mb") as cluster:
        check_large_deletion(cluster.etcd_ports[0], early=1200)
        check_many_streams(cluster.etcd_ports[0])
        remote = without_copy(cluster)
        check_large_deletion(remote)
        check_restart(cluster)
        copy = free_ports(1)
        Replica(cluster, 4, "--etcd-port", str(copy))
        await_serving(copy)
        check_leader_is_missed([remote, copy], cluster.nodes[:2])
    with tempfile.TemporaryDirectory() as folder, NamesCluster(folder, "pbft", "--memory-limit", "2gb") as cluster:
        check_large_deletion(cluster.etcd_ports[0], 66, fits=True)  # more than a gateway takes in one answer


if __name__ == "__main__":
    main()
