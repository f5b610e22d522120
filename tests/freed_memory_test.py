#!/usr/bin/python3
"""Memory that one group has freed is there for another group as soon as the client has its answer.

The client is at the first group's leader, so the other nodes hear of the commit only with the next heartbeat, which is
rare here. They must not refuse the second group's command before that.
"""
import tempfile

from gateway_cluster import works
from greedy_commands_test import LIMIT, MIB, answers, is_refused
from members_cluster import OPTIONS, Cluster, Line, ask
from support.waiting import until

SIZE = 80 * MIB


def create(cluster, name, leader):
    port = cluster.nodes[1].port
    assert ask(port, "GROUP.CREATE", name, "PROTOCOL", "raft", "PREFIX", f"{name}:") == "OK"
    until(f"the group {name} serves", lambda: works(port, f"{name}:works"))
    assert ask(port, "MEMBER.PLAN", name, "1,2,3", "LEADER", leader) == "OK"
    until(f"node {leader} leads {name}", lambda: cluster.group(name)["leader"] == leader)


def main():
    OPTIONS.extend(["--memory-limit", str(LIMIT), "--disk-limit", "1mb", "--heartbeat", "300ms",
                    "--election-timeout", "1500ms"])
    with tempfile.TemporaryDirectory(prefix="lockstep-freed-") as root:
        cluster = Cluster(root, "raft")
        try:
            cluster.found(3)
            create(cluster, "a", 1)
            create(cluster, "b", 2)
            line, wish = Line(cluster.nodes[1].port), ("SETRANGE", "b:big", SIZE, "x")
            for _ in range(4):
                assert line.ask("SETRANGE", "a:big", SIZE, "x") == SIZE + 1
                assert is_refused(answers(line, [wish])[0])
                got = answers(line, [("DEL", "a:big"), wish, ("DEL", "b:big")])
                assert got == [1, SIZE + 1, 1], got
        finally:
            for process in cluster.processes:
                process.kill()


if __name__ == "__main__":
    main()
