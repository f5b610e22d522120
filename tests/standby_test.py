#!/usr/bin/python3
# test: long
"""A standby site on real nodes: planned switches while clients write, without shards and with them, and its loss."""
import json
import os
import pathlib
import socket
import ssl
import struct
import subprocess
import tempfile
import threading

from support.cluster import Cluster, Node
from support.ports import free_ports
from support.program import PROGRAM
from support.replicas import Replica, create, groups_of, run, shown, standings
from support.resp import Client, ask
from support.waiting import make_nodes_patient, until

MAIN, EAST = [1, 2, 3], [4, 5, 6]


class Counter(threading.Thread):
    """Increments a key on one connection. A write that is lost, repeated or refused shows in the replies."""

    def __init__(self, node, key):
        super().__init__(daemon=True)
        self.client, self.key, self.replies, self.ends = Client(node.port), key, [], threading.Event()
        self.start()

    def run(self):
        while not self.ends.wait(0.02):
            self.replies.append(self.client(f"INCR {self.key}"))

    def check(self):
        count = len(self.replies)
        until(f"{self.key} goes on", lambda: len(self.replies) > count + 1 or not self.is_alive())
        assert self.is_alive()
        self.ends.set()
        self.join()
        assert self.replies == list(range(1, len(self.replies) + 1)), (self.key, self.replies)


def switch(cluster, site, voters, prefixes):
    first, standby = cluster.processes[0], cluster.processes[-1]
    counters = [Counter(node, f"{prefix}{site}{node.number}") for node in (first, standby) for prefix in prefixes]
    status, text = run(first, "site", "switch", site)
    assert status == 0, text
    for counter in counters:
        counter.check()
    listed = shown(first, "member", "list")
    assert all(set(group["members"]) <= set(voters) for group in listed["groups"]), listed
    wanted = {node: "member" if node in voters else "replica" for node in MAIN + EAST}
    until("the roles are exchanged", lambda: standings(first) == wanted)
    for node in cluster.processes:
        due = {each["name"] for each in listed["groups"] if node.number in each["members"] or node.number not in voters}
        until(f"node {node.number} has a current copy of just {due}", lambda node=node, due=due: due == {
            name for name, group in groups_of(node).items() if group["voter"] or group.get("lag_ms", 3000) < 3000})


def check_switch_back_from_one_node(first):
    status, text = run(first, "site", "switch", "east", "--k", "0")
    assert status == 0 and "warning" not in text, text
    status, text = run(first, "site", "switch", "main")
    assert status == 0, text
    for name in ("default", "a"):
        assert f"member add NODE... --group {name} --k 1" in text, text
        words = ["member", "add", *map(str, MAIN), "--group", name, "--k", "1"]
        until(f"{name} has its voters", lambda words=words: run(first, *words)[0] == 0)
    until("all groups are as before", lambda: all(
        (group["members"], group["k"]) == ([*MAIN], 1) for group in shown(first, "member", "list")["groups"]))


def check_switch_with_shards(cluster):
    """Two nodes of the new main site have no seat in the group `b`, and give up their copies while clients write."""
    first = cluster.nodes[0]
    until("a first shard", lambda: run(first, "shard", "split", "--into", "1")[0] == 0)
    until("it is listed", lambda: all("shard-2" in groups_of(node) for node in cluster.processes))
    words = f"GROUP.CREATE b PROTOCOL raft PREFIX b: MEMBERS {EAST[0]}".split()
    until("a group of one", lambda: "already" in str(ask(first.port, *words)))
    until("all copy it", lambda: all(groups_of(node).get("b", {}).get("leader") for node in cluster.processes))
    switch(cluster, "main", MAIN, ("", "a:", "b:"))
    until("no node drains, and the replicas are up", lambda: (
        "draining" not in (text := run(first, "shard", "status")[1]) and text.count("up, replica") == len(EAST)))


def check_refusal(node, site, words):
    status, text = run(node, "site", "switch", site)
    assert status == 1 and words in text and standings(node)[EAST[0]] == "replica", text


def check_lost_disk(node):
    """It was promoted, and its command line still says --replica."""
    node.kill()
    status, text = recover(node.data, node.data + ".promoted", "--promote")
    assert status == 1 and "not the directory of a replica" in text, text
    node.lose_disk()
    node.start()
    until("it is back", node.is_ready)
    until("it votes again", lambda: [group["voter"] for group in groups_of(node).values()] == [True, True])


def check_refusals(folder):
    with Cluster(folder, "raft") as cluster:
        first = cluster.nodes[0]
        pair = "GROUP.CREATE pair PROTOCOL raft MEMBERS 1,3".split()
        until("a group of two", lambda: "already" in str(ask(first.port, *pair)))
        assert ask(first.port, "SETRANGE", "large", str(4 << 20), "x") == (4 << 20) + 1
        until("a first shard", lambda: run(first, "shard", "split", "--into", "1")[0] == 0)
        for number in EAST:
            Replica(cluster, number, "--site", "east")
        assert ask(first.port, "CONFIG", "SET", "maxmemory", str(2 << 20)) == "OK"
        until("the balancer knows", lambda: shown(first, "shard", "status")["nodes"][0]["capacity"] == 2 << 20)
        until("the shard's size is known", lambda: shown(first, "shard", "list")[0]["bytes"] > 4 << 20)
        until("all replicas have the shard", lambda: all(
            groups_of(node).get("shard-2", {}).get("leader") for node in cluster.processes[3:]))
        check_promotion_after_checkpoint(cluster, cluster.processes[-1])


def whole_round(node):
    """The last round of markers if it is whole in all of the node's groups, or else 0."""
    client = Client(node.port)
    offers = [client.call(f"BACKUP.OFFER {group['group']}") for group in groups_of(node).values()]
    return offers[0][6] if all(offer[6] == offers[0][6] and offer[7] > 0 for offer in offers) else 0


def lockstep(*words):
    done = subprocess.run([PROGRAM, *words], check=False, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          timeout=60)
    return done.returncode, done.stdout


def recover(source, data, *options):
    return lockstep("recover", source, "--former-nodes", "1,2,3", "--data", data, "--nodes", "1", *options)


class Successor(Node):
    """The only node of a recovered cluster. It is killed with the former one."""

    def __init__(self, cluster, data, *options):
        super().__init__(cluster, 1)
        self.port, self.data, self.log = free_ports(1), os.path.join(data, "node-1"), data + ".log"
        self.more = list(options)
        cluster.processes = cluster.processes + [self]
        self.start()
        until("the new cluster serves", lambda: ask(self.port, "SET", "serves", "1") == "OK")

    def command(self):
        return ["server", "--data", self.data, "--listen", f"127.0.0.1:{self.port}"]


def check_recovered(cluster, survivor, options, words, check):
    data = os.path.join(cluster.folder, f"recovered{options[0]}")
    status, text = recover(survivor.data, data, *options)
    assert status == 0 and words in text, text
    server = Successor(cluster, data)
    assert ask(server.port, "GET", "early") == "1"
    check(*Client(server.port).multi("INCR both", "INCR a:both"))
    server.kill()


def has_written_all(node):
    """A replica answers before it writes. The turn after the first look begins a write that had to wait for another."""
    return all(node.status().get("disk", {}).get("waiting_us") == 0 for _ in range(2))


def check_loss(cluster, survivor):
    """All nodes die while transactions over two groups go on, so the last of those lie behind the last point."""
    client, counts = Client(survivor.port), [0]

    def write():
        counts.append(client.multi("INCR both", "INCR a:both")[0])
        return True

    def at_point(one, other):
        assert certain < one == other <= counts[-1] + 1, (one, other, certain, counts[-1])

    def at_ends(one, other):
        assert one == other >= counts[-1], (one, other, counts[-1])

    assert write() and (saved := client("SAVE")) == "OK", saved
    certain, before = counts[-1], until("a round of markers", lambda: write() and whole_round(survivor))
    until("a later round", lambda: write() and whole_round(survivor) > before)
    assert write() and write()
    until("the survivor has them on its disk", lambda: has_written_all(survivor))
    cluster.end()
    check_recovered(cluster, survivor, ["--at-point"], "their last common point", at_point)
    check_recovered(cluster, survivor, ["--latest"], "what was written later is lost", at_ends)


def log_of(node):
    with open(node.log, encoding="utf-8") as file:
        return file.read()


def tls_options(folder, name):
    return ["--tls-cluster", "yes", "--tls-cert-file", f"{folder}/{name}.crt", "--tls-key-file", f"{folder}/{name}.key",
            "--tls-ca-cert-file", f"{folder}/ca.crt"]


def answer_to_notice(cluster, former, name, certificate=None):
    """What node 1 says to the notice that the cluster of that number and hash of a name is superseded."""
    with socket.create_connection(("127.0.0.1", cluster.peer_ports[0]), 30) as plain:
        try:
            link = plain
            if certificate is not None:
                context = ssl.create_default_context(cafile=os.path.join(os.path.dirname(certificate), "ca.crt"))
                context.load_cert_chain(certificate + ".crt", certificate + ".key")
                link = context.wrap_socket(plain, server_hostname="lockstep-node")
            with link:
                link.sendall(b"LKPROMO1" + struct.pack("<QQQ", former, 1, name))
                return link.recv(1)
        except (ssl.SSLError, ConnectionError):
            return b""


def check_stopped(nodes):
    for node in nodes:
        until(f"node {node.number} refuses writes", lambda node=node: "READONLY this cluster is superseded" in str(
            ask(node.port, "SET", "later", "1")))
        assert "MASTERDOWN this cluster is superseded" in str(ask(node.port, "GET", "early"))
        assert "run_id" in ask(node.port, "INFO", "server")
        assert "a standby site was promoted" in log_of(node), node.last_words()


def check_promotion(cluster, survivor):
    """The main site comes back, with TLS between its nodes, and takes a write before the promoted site is up."""
    tls, promoted, saved = (os.path.join(cluster.folder, name) for name in ("tls", "promoted", "saved"))
    first = cluster.nodes[0]
    assert lockstep("certificates", "--dir", tls)[0] == 0
    for node in cluster.nodes:
        node.more = tls_options(tls, f"node-{node.number}")
        node.start()
    status, text = recover(survivor.data, promoted, "--promote")
    assert status == 0 and "their last common point" in text and "will stop former node 3" in text, text
    ordinary = Successor(cluster, os.path.join(cluster.folder, "recovered0"), *first.more)
    assert not os.path.exists(os.path.join(ordinary.data, "predecessor"))
    identity = pathlib.Path(promoted, "node-1", "predecessor").read_text().split()[:2]
    former, name = (int(word, 16) for word in identity)
    assert former == int(json.loads(until("node 1 answers", lambda: ask(first.port, "MEMBER.LIST")))["cluster"], 16)
    assert answer_to_notice(cluster, former ^ 2, name, f"{tls}/node-2") == b"I"
    assert answer_to_notice(cluster, former, name ^ 2, f"{tls}/node-2") == b"I"
    assert answer_to_notice(cluster, former, name, f"{tls}/client") == b""
    assert answer_to_notice(cluster, former, name) in (b"-", b"")
    until("the old site takes a write", lambda: ask(first.port, "SET", "late", "1") == "OK")
    earlier = Client(first.port)
    assert earlier("GET late") == "1"

    cluster.nodes[2].kill()
    successor = Successor(cluster, promoted, *first.more)
    until("node 1 hears of it", lambda: "was promoted" in log_of(first))
    assert "READONLY this cluster is superseded" in str(earlier("SET late 2"))
    check_stopped(cluster.nodes[:2])
    cluster.nodes[2].start()
    check_stopped(cluster.nodes)
    reply = ask(cluster.nodes[2].port, "GROUP.DIRECTORY")  # it has started too late to have its users confirmed
    assert "this cluster is superseded" in str(reply), reply
    successor.end()
    first.end()
    as_standby = ["server", "--data", first.data, "--listen", f"127.0.0.1:{first.port}", "--join",
                  f"127.0.0.1:{successor.port}", "--replica", "--site", "main"]
    for words in first.command(), as_standby:
        status, text = lockstep(*words)
        assert status == 2 and "superseded" in text and "an empty --data" in text, text

    # The way back, as the manual has it.
    os.rename(first.data, first.data + ".old")
    status, text = recover(first.data + ".old", saved, "--empty", "b", "--latest")
    assert status == 0, text
    assert ask(Successor(cluster, saved).port, "GET", "late") == "1"
    successor.start()
    first.command = lambda: as_standby
    first.start()
    until("the old node is a standby", lambda: ask(first.port, "GET", "serves") == "1")
    assert standings(successor) == {1: "member", 2: "replica"} and ask(first.port, "EXISTS", "late") == 0


def check_recovered_large(cluster, replica):
    """The last point is from before the replica's checkpoint."""
    data = os.path.join(cluster.folder, "at-point")
    status, text = recover(replica.data, data, "--at-point")
    assert status == 0 and "their last common point" in text, text
    server = Successor(cluster, data)
    assert Client(server.port)("STRLEN large", "EXISTS last") == [(4 << 20) + 1, 0]
    server.kill()


def check_promotion_after_checkpoint(cluster, replica):
    """A member is lost, so the site cannot be switched, and no further round of markers can succeed."""
    first, promoted = cluster.nodes[0], os.path.join(cluster.folder, "promoted")
    until("a point", lambda: whole_round(replica))
    cluster.nodes[2].kill()
    until("node 3 is missed", lambda: not json.loads(ask(first.port, "MEMBER.LIST"))["nodes"][2]["connected"])
    check_refusal(first, "east", "group pair has no quorum")
    until("room", lambda: ask(replica.port, "DEL", "large") == 0)
    until("a write", lambda: ask(replica.port, "SET", "last", "1") == "OK")
    assert ask(replica.port, "SAVE") == "OK"
    replica.kill()
    kept, = pathlib.Path(replica.data).glob("checkpoint-point-*")
    check_recovered_large(cluster, replica)
    kept.unlink()
    status, text = recover(replica.data, promoted, "--promote")
    assert status == 1 and "no point" in text and "add --latest" in text, text
    status, text = recover(cluster.nodes[2].data, promoted, "--promote")
    assert status == 1 and "not the directory of a replica" in text, text
    status, text = recover(replica.data, promoted, "--promote", "--latest")
    assert status == 0 and "reaches index" in text and "what was written later is lost" in text, text
    predecessor = pathlib.Path(promoted, "node-1", "predecessor")
    predecessor.write_text(predecessor.read_text().replace("127.0.0.1", "localhost", 1))
    successor = Successor(cluster, promoted)
    assert ask(successor.port, "GET", "last") == "1"
    check_stopped(cluster.nodes[:2] + cluster.processes[3:5])
    assert cluster.processes[3].get("/readyz")[0] == 503
    predecessor.unlink()
    until("the announcements end", lambda: "no longer announced" in log_of(successor))


def check_one_failure_is_no_warning(folder):
    """A node that another one has just stopped closes a connection without an answer. The file has CRLF, and lacks
    its last byte."""
    data, log = pathlib.Path(folder, "announcing"), pathlib.Path(folder, "announcing.log")
    data.mkdir()
    with socket.create_server(("127.0.0.1", 0)) as former, log.open("w") as out:
        former.settimeout(60)
        (data / "predecessor").write_text(f"1 1\r\n127.0.0.1:{former.getsockname()[1]}\r")
        with subprocess.Popen([PROGRAM, "server", "--data", data, "--listen", f"127.0.0.1:{free_ports(1)}",
                               "--log-size", "16mb"], stdout=out, stderr=out) as node:
            try:
                former.accept()[0].close()
                assert "may have been cut short" in log.read_text()
                with former.accept()[0]:
                    assert "cannot stop" not in log.read_text()
                until("a warning", lambda: "cannot stop" in log.read_text())
            finally:
                node.kill()


def main():
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft") as cluster:
        first = cluster.nodes[0]
        assert ask(first.port, "SET", "early", "1") == "OK"
        create(first, "a")
        east = [Replica(cluster, EAST[0], "--site", "east")]
        check_refusal(first, "west", "has no replica")
        check_refusal(first, "east", "--k 0")
        check_switch_back_from_one_node(first)
        east += [Replica(cluster, number, "--site", "east") for number in EAST[1:]]
        assert ask(east[1].port, "CONFIG", "SET", "maxmemory", "10") == "OK"
        check_refusal(first, "east", "raise its maxmemory")
        assert ask(east[1].port, "CONFIG", "SET", "maxmemory", "100mb") == "OK"
        switch(cluster, "east", EAST, ("", "a:"))
        check_lost_disk(east[1])
        check_switch_with_shards(cluster)
        check_loss(cluster, east[-1])
        check_promotion(cluster, east[-1])
    with tempfile.TemporaryDirectory() as folder:
        check_refusals(folder)
        check_one_failure_is_no_warning(folder)


if __name__ == "__main__":
    main()
