"""A service that speaks, on real nodes: a desk on nodes 1 to 3 that clients wait and listen at, and calls between
groups that have no node in common. The laboratory tries the same under all faults: `lockstep sim raft --service desk`.

A node that a busy machine starves may be given up, which closes its listeners; so listeners use a desk of one node.
"""
import socket

from groups_test import NODES, refused, with_cluster
from support.resp import Client
from support.waiting import TIMEOUT_S, make_nodes_patient, until


class Line(Client):
    """A connection to a node, which begins with these commands."""

    def __init__(self, cluster, node, *commands):
        super().__init__(cluster.port(node), TIMEOUT_S)
        self.say(*commands)

    say = Client.send


def count_is(cluster, node, group, name, wanted):
    def holds():
        state = cluster.ask(node, "GROUP.ASK", group, "STATE")
        return isinstance(state, list) and state[state.index(name) + 1] == wanted
    until(f"{name} of {group} is {wanted}", holds)


def view_is(cluster, node, group, nodes):
    until(f"the view of {group} is {nodes}", lambda: cluster.ask(node, "GROUP.ASK", group, "VIEW") == nodes)


def refusals(cluster):
    refused(cluster.ask(1, "GROUP.ASK", "nowhere", "GIVE"), "no group")
    refused(cluster.ask(1, "GROUP.ASK", "default", "GIVE"), "takes no words")
    refused(cluster.ask(1, "GROUP.ASK", "all", "TAKE", "-1"), "the desk knows")
    refused(cluster.ask(1, "GROUP.ASK", "all", "x" * 40000), "32 KiB")


def who_leaves_swallows_nothing(cluster):
    line = Line(cluster, 2, "GROUP.ASK all TAKE", "PING")
    count_is(cluster, 1, "all", "waiters", 1)
    line.close()
    count_is(cluster, 1, "all", "waiters", 0)
    line = Line(cluster, 2, "PING", "GROUP.ASK all TAKE")
    line.socket.shutdown(socket.SHUT_WR)
    assert line.hear() == "PONG"
    refused(line.hear(), "ended while the command waited")


def waiters_outlive_other_nodes(cluster):
    """Each node dies in turn, so whoever leads does too."""
    for permit, dies in enumerate(NODES, 1):
        stays = dies % len(NODES) + 1
        doomed = Line(cluster, dies, "GROUP.ASK all TAKE")
        count_is(cluster, stays, "all", "waiters", 1)
        line = Line(cluster, stays, "GROUP.ASK all TAKE", "ECHO behind")
        count_is(cluster, stays, "all", "waiters", 2)
        cluster.kill(dies)
        view_is(cluster, stays, "all", [node for node in NODES if node != dies])
        assert cluster.ask(stays, "GROUP.ASK", "all", "GIVE") == permit
        assert [line.hear(), line.hear()] == [permit, "behind"]
        doomed.close()
        cluster.start(dies)
        view_is(cluster, dies, "all", list(NODES))


def calls_execute_once(cluster):
    far = 3  # groups are numbered as they are created
    for round_, dies in enumerate((3, 1, 2, 1)):
        # A node that carries an answer back enters the view too, so the view is not always [1].
        until("node 1 is in the view of one",
              lambda: cluster.ask(1, "GROUP.ASK", "one", "VIEW") in ([1], [1, 2], [1, 3], [1, 2, 3]))
        line = Line(cluster, 1, *[f"GROUP.ASK one CALL {far} far:n"] * 50)
        assert [line.hear() for _ in range(50)][-1] == 50 * round_ + 50
        cluster.kill(dies)
        cluster.start(dies)
    count_is(cluster, 1, "one", "answered", 200)
    until("200 increments", lambda: cluster.ask(2, "GET", "far:n") == "200")
    return far


def listeners_hear_or_are_closed(cluster, far):
    line = Line(cluster, 1, "GROUP.ASK one LISTEN", "GROUP.ASK one RING", f"GROUP.ASK one CALL {far} far:n")
    assert [line.hear() for _ in range(5)] == [0, ["ring", 1], 1, 201, ["answer", 201, 201]]
    until("default has a leader", lambda: cluster.same_lists(["default", "all", "one", "far"]))
    assert cluster.ask(1, "GROUP.DROP", "far") == "OK"
    until("far is gone", lambda: all(cluster.ask(node, "EXISTS", "far:n") == 0 for node in NODES))
    line.say(f"GROUP.ASK one CALL {far} far:n")
    assert line.hear() == 202
    refused(line.hear()[2], "dropped")
    for callee, reason in (("OUTSIDE", "no connectors"), (99, "does not exist")):
        line.say(f"GROUP.ASK one CALL {callee} n")
        assert line.hear() == 1
        refused(line.hear()[2], reason)
    line.say("RESET")
    assert line.hear() == "RESET"
    count_is(cluster, 1, "one", "listeners", 0)
    line.say("GROUP.ASK one LISTEN", "GROUP.ASK one TAKE")
    assert line.hear() == 1
    count_is(cluster, 1, "one", "waiters", 1)
    assert cluster.ask(1, "GROUP.DROP", "one") == "OK"
    refused(line.hear(), "dropped")
    assert line.file.read() == b""


def run(cluster):
    for node in NODES:
        cluster.start(node, "--init")
    until("a cluster", lambda: cluster.same_lists(["default"]))
    for words in ("all PROTOCOL raft SERVICE desk", "one PROTOCOL raft SERVICE desk MEMBERS 1",
                  "far PROTOCOL paxos MEMBERS 2,3 PREFIX far:"):
        assert cluster.ask(1, "GROUP.CREATE", *words.split()) == "OK"
    view_is(cluster, 1, "all", list(NODES))
    until("far is there", lambda: cluster.ask(2, "SET", "far:n", "0") == "OK")
    refusals(cluster)
    who_leaves_swallows_nothing(cluster)
    waiters_outlive_other_nodes(cluster)
    listeners_hear_or_are_closed(cluster, calls_execute_once(cluster))
    cluster.stop()


if __name__ == "__main__":
    make_nodes_patient()
    with_cluster("speech", run)
