"""Nodes that join a test cluster as followers of `default`."""
from __future__ import annotations

import json
import os

from support.cluster import Cluster, Node
from support.ports import PEERS_ABOVE, free_ports
from support.resp import ask
from support.waiting import until


class Follower(Node):
    def __init__(self, cluster: Cluster, number: int, port: int) -> None:
        super().__init__(cluster, 1)
        self.number, self.port = number, port
        self.peer_address = f"127.0.0.1:{port + PEERS_ABOVE}"
        self.data = os.path.join(cluster.folder, f"node-{number}")
        self.log = self.data + ".log"

    def command(self) -> list[str]:
        return ["server", "--id", str(self.number), "--listen", f"127.0.0.1:{self.port}", "--peer-listen",
                self.peer_address, "--data", self.data, "--join", f"127.0.0.1:{self.cluster.ports[0]}",
                *self.cluster.options]


def listing(node: Node) -> dict:
    """Its reply to MEMBER.LIST, with no nodes if it does not answer."""
    return json.loads(ask(node.port, "MEMBER.LIST") or '{"nodes": []}')


def admit(first: Node, node: Follower) -> None:
    until(f"node {node.number} is admitted",
          lambda: ask(first.port, "MEMBER.ADMIT", str(node.number), node.peer_address, "FOLLOWER") == "OK")


def is_ready(node: Node) -> bool:
    if node.died():  # an older release gives up joining if the cluster is slow
        node.start()
    return any(each["node"] == node.number and each["ready"] for each in listing(node)["nodes"])


def add_followers(cluster: Cluster, count: int) -> list[Follower]:
    """Admits and starts them, and waits until they have joined. They are killed with the cluster."""
    first, port, number = cluster.nodes[0], free_ports(count), len(cluster.processes) + 1
    followers = [Follower(cluster, number + i, port + i) for i in range(count)]
    cluster.processes = cluster.processes + followers
    for node in followers:
        admit(first, node)
    for node in followers:
        node.start()
    for node in followers:
        until(f"node {node.number} has joined", lambda node=node: is_ready(node), despite=ValueError)
    return followers
