#!/usr/bin/python3
# test: long
"""Read replicas on real nodes: they join, serve clients, feed each other, are named to clients, restart and leave."""
import json
import os
import re
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from gateway_cluster import Process
from support.cluster import Cluster
from support.followers import Follower
from support.ports import free_ports
from support.program import PROGRAM, serve_cluster_clients_too
from support.replicas import Replica, create, groups_of, run, standings
from support.resp import Client, ask
from support.waiting import make_nodes_patient, until


def check_bad_options(cluster):
    join = ["--join", f"127.0.0.1:{cluster.ports[0]}"]
    for options, words in ((["--replica"], "give --join"), ([*join, "--site", "east"], "add --replica"),
                           ([*join, "--replica", "--site", "a b"], "the name of a site"),
                           ([*join, "--replica", "--replica-groups", "a*b"], "may end in *")):
        done = subprocess.run([PROGRAM, "server", "--data", os.path.join(cluster.folder, "refused"), "--listen",
                               f"127.0.0.1:{free_ports(1)}", *options], check=False, capture_output=True, text=True)
        assert done.returncode != 0 and words in done.stderr, (options, done.stderr)


def check_serving(first, whole, partial):
    client = Client(whole.port)
    assert client("GET early", "GET a:early", "INCR a:n", "GET a:n", "SET x 1") == ["1", "1", 1, "1", "OK"]
    assert client.multi("INCR a:n", "INCR b:n") == [2, 1]
    assert ask(first.port, "SET", "a:fresh", "2") == "OK" and client("GET a:fresh") == "2"
    client.send("BLPOP b:jobs 0")
    until("it waits", lambda: "blocked_clients:1" in ask(whole.port, "INFO", "clients"))
    assert ask(first.port, "RPUSH", "b:jobs", "job") == 1 and client.hear() == ["b:jobs", "job"]
    assert set(groups_of(partial)) == {"default", "a"} and ask(partial.port, "GET", "a:n") == "2"
    assert ask(partial.port, "GET", "b:n") == "1" and set(groups_of(partial)) == {"default", "a"}
    create(first, "late")
    until("a later group is followed", lambda: ask(whole.port, "GET", "late:early") == "1")


def check_no_vote(first, replica):
    assert "is a replica" in ask(first.port, "MEMBER.PLAN", "a", f"1,2,{replica.number}")
    assert "is a replica" in Client(first.port)(f"GROUP.CREATE c PROTOCOL raft MEMBERS 1,2,{replica.number}")
    status, text = run(first, "member", "replace", str(replica.number), str(first.number))
    assert status == 1 and "no place to pass on" in text, text
    status, text = run(first, "member", "add", str(replica.number))
    assert status == 1 and "is a replica" in text, text


def masters_found_from(port):
    """As nginx's Nchan looks for them."""
    ports, count = [port], 0
    for each in ports:
        info = ask(each, "INFO", "replication")
        count += "role:master" in info
        ports += {int(other) for other in re.findall(r"(?:,port=|master_port:)(\d+)", info)} - set(ports)
    return count


def check_names(first, replicas):
    def ports(kind, node):
        return {int(dict(zip(each[::2], each[1::2]))["port"]) for each in ask(node.port, "SENTINEL", kind, "mymaster")}

    whole, child, partial = replicas
    for node in (first, child):
        until("Sentinel names the replicas", lambda node=node: ports("REPLICAS", node) >= {whole.port, child.port})
        assert partial.port not in ports("REPLICAS", node) and whole.port not in ports("SENTINELS", node)
    assert ask(whole.port, "ROLE")[0] == "slave" and "role:slave" in ask(whole.port, "INFO", "replication")
    for port in *first.cluster.ports, whole.port, child.port:
        until("a client that follows INFO finds one master", lambda port=port: masters_found_from(port) == 1)
    (_, _, master, *others), = ask(child.port, "CLUSTER", "SLOTS")
    assert master[1] in first.cluster.ports and {whole.port, child.port} <= {other[1] for other in others}


def check_watching(first, whole, child):
    until("one feeds the other", lambda: all(group["source"] == whole.number for group in groups_of(child).values()))
    assert {standings(first)[node.number] for node in (whole, child)} == {"replica"}
    status, text = run(first, "status", "--wait", "30")
    assert status == 0 and f"replica {child.number} at site east is at most" in text, text
    assert 'lockstep_replica_lag_seconds{group="a"' in child.get("/metrics")[1]
    status, text = run(first, "doctor", "--wait", "30")
    assert status == 0, text
    until("all copies are compared", lambda: run(first, "scrub")[0] == 0)


def check_faults(cluster, whole, child):
    first = cluster.nodes[0]
    whole.stop()
    child.stop()
    assert Client(first.port)(*["INCR a:m"] * 100)[-1] == 100
    child.resume()
    whole.kill()
    until("a voter feeds the child", lambda: ask(child.port, "GET", "a:m") == "100")
    whole.start()
    until("a restarted replica is ready", whole.is_ready)
    assert ask(whole.port, "GET", "a:m") == "100"
    nearby = Client(whole.port)
    assert nearby("CLIENT CONSISTENCY session", "INCR a:m") == ["OK", 101]
    for node in cluster.nodes:
        node.stop()
    assert nearby("GET a:m") == "101"
    readiness = ThreadPoolExecutor().submit(whole.get, "/readyz")
    until("the lag of a replica that is cut off grows", lambda: groups_of(whole)["a"]["lag_ms"] > 2000)
    assert readiness.result()[0] == 503
    until("it knows no leader", lambda: 'has_leader{group="a",protocol="raft"} 0' in whole.get("/metrics")[1])
    for node in cluster.nodes:
        node.resume()
    until("it is current again", lambda: whole.is_ready() and groups_of(whole)["a"]["lag_ms"] < 2000)
    until("it knows a leader again", lambda: groups_of(whole)["a"]["leader"] != 0)


def check_other_groups(first, replica):
    for follows, count in (("b", "1"), ("a", "2")):
        words = f"MEMBER.ADMIT {replica.number} {replica.peer_address} REPLICA GROUPS {follows}".split()
        until("its groups are changed", lambda words=words: ask(first.port, *words) == "OK")
        until(f"it follows {follows}", lambda name=follows: set(groups_of(replica)) == {"default", name})
        until("it has the data", lambda key=f"{follows}:n", count=count: ask(replica.port, "GET", key) == count)
    assert ask(replica.port, "INCR", "a:n") == 3


def check_removal(first, replica):
    until("it is removed", lambda: run(first, "member", "remove", str(replica.number))[0] == 0)
    assert not any(peer["gateway"] for node in first.cluster.nodes for peer in node.status().get("peers", []))
    until("it ends", replica.died)
    assert replica.process.returncode == 0 and replica.number not in standings(first)
    replica.process = None


def check_settings_stay_local(cluster):
    """Replicas and a learner join with too little maxmemory, and with a policy of their own."""
    def policy():
        return ask(first.port, "CONFIG", "GET", "maxmemory-policy")[1]

    def check_harmless(node, own_policy):
        for _ in range(10):
            assert ask(node.port, "EXISTS", *keys) == len(keys)
            assert ask(node.port, "SET", "x", "2") == "OK"
        assert policy() == own_policy

    first, slips = cluster.nodes[0], ("--maxmemory", "512", "--maxmemory-policy", "allkeys-random")
    keys = [f"kept:{number}" for number in range(100)]
    assert Client(first.port)(*(f"SET {key} {'x' * 10000}" for key in keys))[-1] == "OK"
    for number, own_policy in ((7, "noeviction"), (8, "allkeys-lru")):
        assert ask(first.port, "CONFIG", "SET", "maxmemory-policy", own_policy) == "OK"
        replica = Replica(cluster, number, *slips)
        check_harmless(replica, own_policy)
        check_removal(first, replica)
    learner = Follower(cluster, 9, free_ports(1))
    learner.more = slips
    cluster.processes = cluster.processes + [learner]
    learner.start()
    until("the learner serves", lambda: ask(learner.port, "SET", "x", "3") == "OK")
    assert standings(first)[learner.number] == "learner"
    check_harmless(learner, "allkeys-lru")
    until("it is added", lambda: run(first, "member", "add", str(learner.number))[0] == 0)
    check_harmless(learner, "allkeys-lru")
    return learner


def check_late_replica_option(member, replica):
    member.end()
    member.more = ["--replica"]
    member.start()
    until("it warns", lambda: "is not a replica" in Path(member.log).read_text())
    assert "is not a replica" not in Path(replica.log).read_text()


def check_etcd_history(cluster, member):
    """A replica's --etcd-history compacts nothing, and a member's new one does."""
    def etcdctl(*words):
        return subprocess.run(["etcdctl", f"--endpoints=127.0.0.1:{port}", "-w", "json", *words], check=False,
                              capture_output=True, text=True)

    def put():
        return until("a put", lambda: json.loads(etcdctl("put", "k", "v").stdout), despite=ValueError)

    def read_old_revision():
        revisions = [put()["header"]["revision"] for _ in range(8)]
        return etcdctl("get", "k", f"--rev={revisions[0]}")

    port = free_ports(1)
    replica = Replica(cluster, 10, "--etcd-port", str(port), "--etcd-history", "2")
    assert read_old_revision().returncode == 0
    member.end()
    member.more = ["--etcd-history", "3"]
    member.start()
    until("the replica compacts", lambda: "compacted" in read_old_revision().stderr)
    check_removal(cluster.nodes[0], replica)


def check_role_without_voters(cluster, replica):
    cluster.end()
    replica.start()
    until("it answers", lambda: isinstance(ask(replica.port, "ROLE"), list))
    assert ask(replica.port, "ROLE")[0] == "slave"
    assert "role:slave" in ask(replica.port, "INFO", "replication")
    until("doctor names the promotion", lambda: "recover --promote" in run(replica, "doctor")[1])


def check_gateway_of_an_unfilled_replica(cluster, replica):
    """It has not caught up since its start, so it cannot know whether the gateway is enrolled."""
    peers = f"1=127.0.0.1:{cluster.peer_ports[0]},2=127.0.0.1:{cluster.peer_ports[1]},4={replica.peer_address}"
    gateway = Process(os.path.join(cluster.folder, "gateway.log"), "gateway", "--id", "101", "--vote", "3", "--peers",
                      peers, "--data", os.path.join(cluster.folder, "gateway"), "--listen",
                      f"127.0.0.1:{free_ports(1)}").start()
    try:
        until("it is put off", lambda: gateway.said("has not caught up") or gateway.said("not enrolled"))
        assert not gateway.said("not enrolled")
    finally:
        gateway.kill()


def main():
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft") as cluster:
        first = cluster.nodes[0]
        assert ask(first.port, "SET", "early", "1") == "OK"
        create(first, "a")
        create(first, "b")
        check_bad_options(cluster)
        replicas = [Replica(cluster, 4, "--site", "east"), Replica(cluster, 5, "--site", "east"),
                    Replica(cluster, 6, "--replica-groups", "a")]
        whole, child, partial = replicas
        check_serving(first, whole, partial)
        check_no_vote(first, whole)
        check_names(first, replicas)
        check_watching(first, whole, child)
        check_faults(cluster, whole, child)
        check_other_groups(first, partial)
        check_removal(first, partial)
        member = check_settings_stay_local(cluster)
        check_late_replica_option(member, whole)
        check_etcd_history(cluster, member)
        cluster.check_alive("at the end")
        check_role_without_voters(cluster, whole)
        check_gateway_of_an_unfilled_replica(cluster, whole)


if __name__ == "__main__":
    serve_cluster_clients_too()
    main()
