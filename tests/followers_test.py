#!/usr/bin/python3
# test: long
"""Followers of `default` on real nodes: they serve clients, host groups, restart, gain and lose votes, and leave."""
import subprocess
import tempfile

import redis

from support.cluster import Cluster
from support.followers import add_followers, listing
from support.program import PROGRAM
from support.replicas import standings
from support.resp import ask
from support.waiting import TIMEOUT_S, until


def succeeds(node, *words):
    until(f"{words} at node {node.number}", lambda: ask(node.port, *words) == "OK")


def reads(node, key, value):
    until(f"node {node.number} reads {key}", lambda: ask(node.port, "GET", key) == value)


def member(node, *words):
    command = [PROGRAM, "member", *words, "-p", str(node.port)]
    until(f"member {words}", lambda: subprocess.run(command, check=False, stdout=subprocess.DEVNULL).returncode == 0)


def check_listening(node, other):
    """Each attempt subscribes anew, because a node that was held up is declared dead and loses its subscribers."""
    def hears():
        with redis.Redis("127.0.0.1", node.port).pubsub() as listener:
            listener.subscribe("news")
            assert listener.get_message(timeout=TIMEOUT_S), "the subscription is not confirmed"
            return ask(other.port, "PUBLISH", "news", "x") == 1 and listener.get_message(timeout=1)
    until("a follower hears another's message", hears, despite=redis.ConnectionError)


def check_groups(first, followers):
    create = "GROUP.CREATE far PROTOCOL raft MEMBERS 4,5,6 PREFIX far:".split()
    until("a group of followers", lambda: "already" in str(ask(first.port, *create)))
    until("its members host it", lambda: all(len(node.status().get("groups", [])) == 2 for node in followers[:3]))
    succeeds(followers[0], "SET", "far:a", "1")
    for node in followers[:3]:
        node.kill()
    for node in followers[:3]:
        node.start()
    reads(followers[2], "far:a", "1")


def check_leading(first, followers):
    """A node without a vote in `default` can be told to lead the groups that it has."""
    def transfer(*words):
        command = [PROGRAM, "leader", "transfer", *words, "-p", str(first.port)]
        return subprocess.run(command, check=False, capture_output=True, text=True)
    for node in followers[:2]:
        until("a follower leads its group", lambda: f"leader {node.number}" in transfer(str(node.number)).stdout)
    until("it cannot lead default", lambda: "no member of group default" in transfer("4", "--group", "default").stderr)
    until("a node without groups is refused", lambda: "no member of any group" in transfer("7").stderr)


def check_votes(first, followers):
    until("node 4 takes the vote of node 3",
          lambda: ask(first.port, "MEMBER.PLAN", "default", "1,2,4", "STAY") == "OK")
    wanted = {1: "member", 2: "member", 3: "follower", 4: "member"}
    until("node 3 follows", lambda: wanted.items() <= standings(first).items())
    member(first, "replace", "6", "7")
    until("node 6 ends", followers[2].died)
    reads(followers[3], "far:a", "1")
    until("node 6 is not listed", lambda: 6 not in standings(first))
    assert standings(first)[7] == "follower"
    member(first, "replace", "6", "7")
    assert standings(first)[7] == "follower", "the repeated command has given it a vote"


def main():
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft") as cluster:
        first, _, third = cluster.nodes
        followers = add_followers(cluster, 24)
        last = followers[-1]
        until("all nodes are listed", lambda: len(listing(last)["nodes"]) == 27)
        succeeds(last, "SET", "a", "1")
        reads(followers[-2], "a", "1")
        check_listening(followers[-2], last)
        check_groups(first, followers)
        check_leading(first, followers)
        check_votes(first, followers)
        succeeds(third, "SET", "a", "2")
        for node in followers[4:12]:
            node.kill()
        reads(last, "a", "2")
        until("the dead are seen to be down", lambda: {
            node["node"] for node in listing(first)["nodes"] if not node["connected"]} == set(range(8, 16)))


main()
