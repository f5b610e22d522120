#!/usr/bin/python3
"""Who speaks to whom: nodes find one another at the ports that --peers names, and whoever does not belong where it
connects is named on both sides, and in `lockstep status`.

usage: peers_test.py [WORD]     only the parts whose names contain WORD

Addresses of other machines are those of a network namespace, which takes root; without, that part is skipped with a
message.
"""
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time

import redis

from support import waiting
from support.ports import PEERS_ABOVE, free_ports
from support.program import serve_cluster_clients_too

PROGRAM = os.environ["LOCKSTEP_PROGRAM"]


def check(condition, text):
    if not condition:
        raise AssertionError(text)


def until(what, condition, seconds=20):
    return waiting.until(what, condition, seconds, despite=(redis.exceptions.RedisError, OSError))


class Node:
    """A `lockstep server`; its address for clients is host:port."""
    started = []

    def __init__(self, root, name, number, port, *options, host="127.0.0.1", command=("server", "--init")):
        self.host, self.port, self.log = host, port, os.path.join(root, f"{name}.log")
        where = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
        command = [PROGRAM, *command, "--id", str(number), "--data", os.path.join(root, name), "--listen", where]
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen([*command, *options], stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        self.started.append(self)

    def client(self, host=None):
        return redis.Redis(host or self.host, self.port, socket_timeout=3, socket_connect_timeout=2,
                           decode_responses=True)

    def serves(self, host=None):
        return until(f"{self.log} serves", lambda: self.client(host).set("a", "1"))

    def log_text(self):
        with open(self.log, encoding="utf-8") as log:
            return log.read()

    def says(self, *words, seconds=8):
        until(f"{self.log} says {words}",
              lambda: any(all(word in line for word in words) for line in self.log_text().splitlines()), seconds)

    def end(self):
        self.process.kill()
        self.process.wait()


def end_all(nodes):
    for node in nodes:
        node.end()


def status(address, *options):
    done = subprocess.run([PROGRAM, "status", "-a", address, *options], capture_output=True, text=True, check=False)
    return done.stdout


def shows(address, *words, seconds=8):
    until(f"the status of {address} shows {words}", lambda: all(word in status(address) for word in words), seconds)


def peers_of(ports, host="127.0.0.1"):
    return ",".join(f"{n}={host}:{port}" for n, port in enumerate(ports, 1))


class Cluster:
    """Three nodes, whose ports for nodes are the three behind those for clients."""

    def __init__(self, root):
        self.root, self.port = root, free_ports(8)
        self.peers = peers_of(range(self.port + 3, self.port + 6))
        self.nodes = [
            Node(root, str(n), n, self.port + n - 1, "--peers", self.peers, "--gateways", "101") for n in (1, 2, 3)]
        for node in self.nodes:
            node.serves()


# ---- ports ----


def forward(port, to):
    """What a router does for a node behind it."""
    def copy(source, target):
        try:
            while data := source.recv(65536):
                target.sendall(data)
        except OSError:
            pass
        for each in (source, target):
            each.close()

    def serve():
        while True:
            try:
                here = listener.accept()[0]
                there = socket.create_connection(("127.0.0.1", to))
            except OSError:
                if listener.fileno() < 0:
                    return
                continue
            for pair in ((here, there), (there, here)):
                threading.Thread(target=copy, args=pair, daemon=True).start()

    listener = socket.create_server(("127.0.0.1", port))
    threading.Thread(target=serve, daemon=True).start()
    return listener


def only_the_port_in_peers(root):
    port = free_ports(4)
    nodes = [Node(root, f"only-{n}", n, port + n - 1, "--peers", peers_of((port + 2, port + 3))) for n in (1, 2)]
    for node in nodes:
        node.serves()
        with socket.socket() as probe:
            check(probe.connect_ex(("127.0.0.1", node.port + PEERS_ABOVE)) != 0, "a second port for nodes is open")
    end_all(nodes)


def forwarded_ports(root):
    port = free_ports(4)
    forwarders = [forward(port + 2 + n, port + PEERS_ABOVE + n) for n in (0, 1)]
    peers = "--peers", peers_of((port + 2, port + 3))
    refused = Node(root, "forwarded-1", 1, port, *peers)
    check(refused.process.wait(20) != 0, "it has started without its port")
    refused.says("is in use", "--peer-listen")
    nodes = [Node(root, f"forwarded-{n}", n, port + n - 1, *peers, "--peer-listen",
                  f"127.0.0.1:{port + PEERS_ABOVE + n - 1}") for n in (1, 2)]
    for node in nodes:
        node.serves()
    end_all(nodes)
    for each in forwarders:
        each.close()


def clients_ports_in_peers(root):
    port = free_ports(3)
    peers = "--peers", peers_of(range(port, port + 3))
    refused = Node(root, "swapped-1", 1, port, *peers)
    check(refused.process.wait(20) != 0, "it has started with one port for clients and nodes")
    refused.says("whose port is that of --listen")
    nodes = [Node(root, f"swapped-{n}", n, port + n - 1, *peers, "--peer-listen",
                  f"127.0.0.1:{port + PEERS_ABOVE + n - 1}") for n in (1, 2, 3)]
    nodes[0].says("connects to the port for clients of node 1")
    nodes[2].says("node 1 at", "refuses this one: that is its port for clients")
    shows(f"127.0.0.1:{port + 2}", "node 3: node 1 at", "port for clients")
    end_all(nodes)


# ---- strangers ----


def client_at_the_nodes_port(cluster):
    with socket.create_connection(("127.0.0.1", cluster.port + 3), timeout=5) as connection:
        connection.sendall(b"*1\r\n$4\r\nPING\r\n")
        answer = connection.recv(1000)
    check(answer.startswith(b"-ERR this port is for the other nodes"), f"answered {answer}")
    cluster.nodes[0].says("no lockstep greeting", "clients have another one")
    shows(f"127.0.0.1:{cluster.port}", "node 1: refused the connection", "clients have another one")


def number_taken(cluster):
    """The process that came first stays, and both learn of it."""
    pid = status_of(cluster.nodes[1])["pid"]
    twin = Node(cluster.root, "twin", 2, cluster.port + 6, "--peers", cluster.peers, "--peer-listen",
                f"127.0.0.1:{cluster.port + 7}")
    cluster.nodes[0].says("calls itself node 2", "--id of its own")
    twin.says("refuses this one: another process with this node's number")
    shows(f"127.0.0.1:{cluster.port}", "calls itself node 2")
    shows(f"127.0.0.1:{cluster.port + 6}", "another process with this node's number")
    twin.end()
    own = status_of(cluster.nodes[1])
    check(own["pid"] == pid and all(peer["connected"] for peer in own["peers"] if peer["node"] < 101),
          f"node 2 has lost a connection: {own['peers']}")
    check("lost the connection" not in cluster.nodes[1].log_text(), "node 2 has lost a connection")


def gateways_number_taken(cluster):
    """They say little to the nodes while they have nothing to ask, so the first one may lose its place,
    but not in silence."""
    gateways = [Node(cluster.root, f"gateway-{n}", 101, cluster.port + 6 + n, "--peers", cluster.peers, "--vote", "3",
                     command=("gateway",)) for n in (0, 1)]
    cluster.nodes[0].says("calls itself node 101", seconds=14)
    until("one of them is told", lambda: any("another process with this node's number" in gateway.log_text()
                                             for gateway in gateways))
    end_all(gateways)


def status_of(node):
    return json.loads(node.client().execute_command("LOCKSTEP", "STATUS"))


def wrong_addresses(cluster):
    """Nodes 1 and 2 the wrong way round, and node 2 at this node's own address, in what node 3 is told."""
    def refused(lost, here, there):
        lost.says(*here)
        cluster.nodes[0].says(*there, seconds=14)
        shows(f"127.0.0.1:{lost.port}", *here)
        lost.end()

    # The real node 3 still runs. Otherwise node 1 might dial this one, or use up its complaints about node 3.
    port, spare = cluster.port, free_ports(2)
    refused(Node(cluster.root, "turned", 3, spare, "--peers", peers_of((port + 4, port + 3, spare + 1))),
            ("node 2 at", "it is node 1"), ("looks for node 2 here, and this is node 1",))
    cluster.nodes[2].end()
    words = "another cluster", "--cluster-name"
    refused(Node(cluster.root, "another", 3, port + 2, "--peers", peers_of((port + 3, port + 4, port + 5)),
                 "--cluster-name", "other"), words, words)
    lost = Node(cluster.root, "itself", 3, port + 2, "--peers",
                f"1=127.0.0.1:{port + 3},2=localhost:{port + 5},3=127.0.0.1:{port + 5}")
    lost.says("node 2 at", "has this node's own number")
    lost.end()


# ---- addresses that are learned, and IPv6 ----


def on_v6(root):
    """Brackets stand where an address has a port, and nowhere else."""
    port = free_ports(6)
    nodes = [
        Node(root, f"v6-{n}", n, port + n - 1, "--peers", peers_of(range(port + 3, port + 6), "[::1]"), host="::1")
        for n in (1, 2, 3)]
    for node in nodes:
        node.serves()
    text = until("all are shown", lambda: alive(f"[::1]:{port}", 3))
    for n in range(3):
        check(text.count(f" [::1]:{port + n} ") == 1, f"node {n + 1} is not shown once: {text}")
    said = subprocess.run(["redis-cli", "-h", "::1", "-p", str(port), "CLUSTER", "SLOTS"],
                          capture_output=True, text=True, check=True).stdout.split()
    check(said.count("::1") == 3 and not any("[" in word for word in said), f"CLUSTER SLOTS: {said}")
    end_all(nodes)


def alive(address, count):
    text = status(address)
    return text if text.count(" follower ") + text.count(" leader ") == count else None


def shown_down(address):
    """The first three rows: the node, and whether it is down. So is one that takes a second to answer."""
    rows = [line.split() for line in status(address).splitlines()[1:4]]
    return [(row[0], row[2] == "down") for row in rows]


def on_all_addresses(root):
    """In a network of its own, whose addresses all lead to this machine."""
    port = free_ports(8)
    for wildcard, hosts, brackets in (("0.0.0.0", ("10.99.0.1", "10.99.0.2"), "{}"),
                                      ("::", ("fd99::1", "fd99::2"), "[{}]")):
        near, other = (brackets.format(host) for host in hosts)
        peers = f"1={near}:{port + 3},2={near}:{port + 4},3={other}:{port + 5}"
        nodes = [
            Node(root, f"all-{hosts[0]}-{n}", n, port + n - 1, "--peers", peers, "--protected-mode", "no",
                 host=wildcard) for n in (1, 2, 3)]
        for node in nodes:
            node.serves(hosts[0])
        for asked in (f"{near}:{port}", f"{other}:{port + 2}"):
            text = until(f"all are shown by {asked}", lambda where=asked: alive(where, 3))
            check("0.0.0.0" not in text and "[::]" not in text, text)
        answer = nodes[0].client(hosts[0]).execute_command("LOCKSTEP", "STATUS")
        check("0.0.0.0" not in answer and "[::]" not in answer, answer)
        end_all(nodes[1:2])
        until("only the dead one is shown as down",
              lambda: shown_down(f"{near}:{port}") == [("1", False), ("2", True), ("3", False)])
        end_all([nodes[0], nodes[2]])


def in_own_network(root):
    """Runs on_all_addresses there."""
    setup = " && ".join(["ip link set lo up"] + [f"ip addr add {each} dev lo" for each in (
        "10.99.0.1/24", "10.99.0.2/24", "fd99::1/64 nodad", "fd99::2/64 nodad")])
    if subprocess.run(["unshare", "-n", "sh", "-c", setup], capture_output=True, check=False).returncode != 0:
        print("skipped: nodes that listen on all addresses (no network namespace)")
        return
    done = subprocess.run(["unshare", "-n", "sh", "-c", f'{setup} && exec "$0" "$@"',
                           sys.executable, __file__, "--inside", root], check=False)
    check(done.returncode == 0, "nodes that listen on all addresses")


def run(part, where, word):
    began = time.monotonic()
    if word in part.__name__:
        part(where)
        print(f"passed: {part.__name__} ({time.monotonic() - began:.1f} s)", flush=True)


def main():
    if sys.argv[1:2] == ["--inside"]:
        try:
            on_all_addresses(sys.argv[2])
        finally:
            end_all(Node.started)
        return
    word = sys.argv[1] if len(sys.argv) > 1 else ""
    root = tempfile.mkdtemp(prefix="lockstep-peers-")
    alone = (only_the_port_in_peers, forwarded_ports, clients_ports_in_peers, on_v6, in_own_network)
    together = (client_at_the_nodes_port, number_taken, gateways_number_taken, wrong_addresses)
    try:
        for part in alone:
            run(part, root, word)
        if any(word in part.__name__ for part in together):
            cluster = Cluster(root)
            for part in together:
                run(part, cluster, word)
    finally:
        end_all(Node.started)
    shutil.rmtree(root)


if __name__ == "__main__":
    serve_cluster_clients_too()
    main()
