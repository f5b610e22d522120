"""Lists of members that contradict a data directory are refused, and those that only give addresses start.

usage: wrong_peers_test.py [NAME]...
"""
# test: long
import os
import shutil
import signal
import sys
import tarfile
import tempfile

from gateway_cluster import Process, refused, run, works
from members_cluster import Cluster, ask
from support.cluster import Cluster as Servers
from support.ports import PEERS_ABOVE
from support.program import SOURCE
from support.waiting import until

STORED_PORT = 9071  # of node 1 in the archives of tests/stored


def peers(first_port, *nodes):
    return ["--peers", ",".join(f"{node}=127.0.0.1:{first_port + PEERS_ABOVE + node - 1}" for node in nodes)]


def refuses(cluster, data, node, name, *options):
    said = refused("server", "--data", data, "--id", str(node), "--listen", f"127.0.0.1:{cluster.first_port + 15}",
                   *options)
    assert name in said, said


def start(cluster, data, node, *options):
    """Does not wait for it."""
    process = Process(data + ".log", "server", "--data", data, "--id", str(node), "--segment-size", "1mb",
                      "--listen", f"127.0.0.1:{cluster.first_port + node - 1}", *options)
    process.port = cluster.first_port + node - 1
    cluster.processes.append(process)
    return process.start()


def stored_directories(cluster):
    """The mistaken start is the first one of this build, and does not spoil the right one, at new addresses."""
    for archive, protocol in ("format-1", "raft"), ("format-1", "paxos"), ("format-3", "raft"), ("format-5", "raft"):
        root = os.path.join(cluster.root, archive)
        with tarfile.open(os.path.join(SOURCE, "tests", "stored", archive + ".tar.xz")) as file:
            file.extractall(root, [each for each in file if each.name.split("/")[0] == protocol])
        data, common = os.path.join(root, protocol, "data", "node-"), ["--protocol", protocol]
        refuses(cluster, data + "1", 1, "--peers", *common)
        for nodes in (1,), (1, 2), (1, 2, 3, 4), (1, 4, 5):
            refuses(cluster, data + "1", 1, "--peers", *common, *peers(STORED_PORT, *nodes))
        refuses(cluster, data + "1", 1, "--peers", *common, *peers(cluster.first_port, 1, 2))
        refuses(cluster, data + "1", 1, "--cluster-name", *common, *peers(STORED_PORT, 1, 2, 3), "--cluster-name", "x")
        nodes = [start(cluster, data + str(n), n, *common, *peers(cluster.first_port, 1, 2, 3)) for n in (1, 2, 3)]
        until(f"{archive} serves", lambda: ask(nodes[0].port, "EXISTS", "text") == 1)
        cluster.end()
        refuses(cluster, data + "2", 2, "--peers", *common)


def a_lone_server(cluster):
    cluster.found(1)
    lone, backup = cluster.nodes[1], os.path.join(cluster.root, "backup")
    run("backup", "save", backup, "-p", str(lone.port))
    lone.kill()
    refuses(cluster, lone.data, 1, "without --peers", "--init", *peers(cluster.first_port, 1, 2, 3))
    cluster.start(lone)
    for count, nodes in (1, (1, 2, 3)), (3, (1,)):
        restored = os.path.join(cluster.root, f"restored-{count}")
        run("restore", backup, "--data", restored, "--nodes", str(count))
        refuses(cluster, os.path.join(restored, "node-1"), 1, "--peers", *peers(cluster.first_port + 5, *nodes))


def changed_members(cluster):
    cluster.found(3)
    cluster.do("leader", "transfer", cluster.group()["leader"] % 3 + 1)
    first = cluster.nodes[1]
    first.signal(signal.SIGTERM)
    first.process.wait(40)
    refuses(cluster, first.data, 1, "--peers")  # the same members, though in another instance
    cluster.start(first)
    cluster.do("member", "replace", 3, *cluster.join())
    until("node 1 has noted it", lambda: ask(first.port, "SAVE") == "OK" and first.said("has the members 1,2,4"))
    for count, nodes in enumerate([(1, 2, 3), (1, 2, 4), (1,), ()], 1):
        first.kill()
        assert until("the others go on", lambda: works(cluster.nodes[2].port))
        assert ask(cluster.nodes[2].port, "INCR", "counter") == count
        first = start(cluster, cluster.nodes[1].data, 1, *(peers(cluster.first_port, *nodes) if nodes else []))
        until("it is a member of three", lambda: ask(first.port, "GET", "counter") == str(count))


def a_lost_file_of_groups(cluster):
    """The log, and later the checkpoint, still tell whether the members have changed."""
    def lose_file():
        first.kill()
        os.remove(os.path.join(data, "groups"))

    cluster.found(3)
    first, data = cluster.nodes[1], cluster.nodes[1].data
    lose_file()
    for nodes in (1,), (1, 2), (1, 2, 4), (1, 2, 3, 4):
        refuses(cluster, data, 1, "--peers", *peers(cluster.first_port, *nodes))
    cluster.start(first)
    cluster.do("member", "replace", 3, *cluster.join())
    for count, nodes in enumerate([(1, 2, 4), (1, 2, 3), (1, 2, 4)], 1):
        assert ask(first.port, "INCR", "counter") == count
        if count > 1:
            assert ask(first.port, "SAVE") == "OK"
        until("node 1 has its file", lambda: os.path.exists(os.path.join(data, "groups")))
        lose_file()
        first = start(cluster, data, 1, *peers(cluster.first_port, *nodes))
        until("it serves", lambda: first.process.poll() is not None or ask(first.port, "GET", "counter") == str(count))
        assert first.process.poll() is None, nodes


def an_empty_directory(cluster):
    """It has nothing to compare its list with, so the others do that."""
    cluster.found(3)
    third = cluster.nodes[3]
    third.kill()
    shutil.rmtree(third.data)
    wrong = start(cluster, third.data, 3, "--request-timeout", "200ms", *peers(cluster.first_port, 2, 3))
    until("it says why it is alone", lambda: wrong.said("its --peers differs"))
    assert not works(wrong.port)
    wrong.kill()
    cluster.start(third)


def a_gateway_with_fewer_nodes(cluster):
    """It would believe two equal answers, where two of the seven nodes may lie."""
    cluster.protocol = "pbft"
    cluster.found(7, gateway=True)
    cluster.gateway.kill()
    cluster.gateway.start("--request-timeout", "200ms", *peers(cluster.first_port, 1, 2, 3, 4))
    until("it says why it is alone", lambda: cluster.gateway.said("its --peers differs"))
    assert not works(cluster.gateway.port)


def a_higher_limit_at_one_node(cluster):
    """The others would drop such a command, and nothing behind it in the log could commit."""
    cluster.found(3)
    first = cluster.nodes[1]
    first.kill()
    first.start("--max-value-size", "128mb")
    until("it serves", lambda: works(first.port))
    assert "command_bytes_max" in ask(first.port, "SET", "large", "x" * (66 << 20))
    assert works(first.port)


def a_lower_limit_than_the_log_needs(cluster):
    higher = "--max-value-size", "80mb", "--log-size", "1gb"
    first = cluster.nodes[1] = cluster.machine("server", *higher)
    cluster.start(first)
    assert ask(first.port, "SET", "large", "x" * (79 << 20)) == "OK"
    # With so little memory, it takes no command above its own limit.
    second = cluster.newcomer().start("--memory-limit", "256mb")
    until("it names the option", lambda: second.said("--max-value-size"))
    second.kill()
    second.start("--memory-limit", "512mb")
    until("it catches up", lambda: ask(second.port, "STRLEN", "large") == 79 << 20)


def a_return_with_a_lower_limit(cluster):
    for protocol in "raft", "paxos", "pbft":
        servers = Servers(tempfile.mkdtemp(dir=cluster.root), protocol, "--election-timeout", "4s",
                          "--request-timeout", "30s", "--memory-limit", "4gb")  # fmt: skip
        for node in servers.nodes:
            node.more = ["--max-value-size", "80mb", "--log-size", "1gb"]
        with servers:
            leader = until("a node leads", servers.leader)
            late = next(node for node in servers.nodes if node is not leader)
            late.kill()
            assert ask(leader.port, "SET", "large", "x" * (79 << 20)) == "OK"
            late.more = []
            late.start()
            until(f"it catches up under {protocol}", lambda: ask(late.port, "STRLEN", "large") == 79 << 20)


def main():
    tests = [stored_directories, a_lone_server, changed_members, a_lost_file_of_groups, an_empty_directory,
             a_gateway_with_fewer_nodes, a_higher_limit_at_one_node, a_lower_limit_than_the_log_needs,
             a_return_with_a_lower_limit]  # fmt: skip
    chosen = [test for test in tests if len(sys.argv) == 1 or test.__name__ in sys.argv]
    assert chosen, __doc__
    for test in chosen:
        cluster = Cluster(tempfile.mkdtemp(prefix="lockstep-wrong-peers-"), "raft")
        print(f"{test.__name__}; logs and data stay in {cluster.root} if it fails", flush=True)
        try:
            test(cluster)
        finally:
            cluster.end()
        shutil.rmtree(cluster.root)


if __name__ == "__main__":
    main()
