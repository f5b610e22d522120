#!/usr/bin/env python3
"""A cluster is founded once, and a copy of a data directory is not taken for the original."""
# test: long
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from support.cluster import Cluster, Node
from support.ports import free_ports
from support.resp import ask
from support.waiting import make_nodes_patient, until


class Joiner(Node):
    def __init__(self, cluster, number):
        super().__init__(cluster, 1)
        self.number, self.port = number, free_ports(1)
        self.data = os.path.join(cluster.folder, f"node-{number}")
        self.log = self.data + ".log"
        cluster.processes.append(self)

    def command(self):
        return ["server", "--listen", f"127.0.0.1:{self.port}", "--data", self.data,
                "--join", f"127.0.0.1:{self.cluster.ports[0]}"]


def waits_for(node, words):
    until(f"node {node.number} says: {words}", lambda: words in node.status().get("waits", ""))


def serves(node, value):
    until(f"node {node.number} serves {value}", lambda: ask(node.port, "GET", "balance") == value)


def write(node, value):
    until("the write is acknowledged", lambda: ask(node.port, "SET", "balance", value) == "OK")


def join(cluster, number):
    node = Joiner(cluster, number)
    node.start()
    serves(node, "100")
    return node


def start_empty(nodes):
    for node in nodes:
        shutil.rmtree(node.data)
        node.starts = 0
        node.start()


def gives_way(node):
    until(f"node {node.number} stops", node.died)
    node.start()
    assert node.process.wait(60) == 2, "a service manager is not to start it again"
    assert "an older cluster" in Path(node.log).read_text(encoding="utf-8").splitlines()[-1]


def empty_founders(folder):
    with Cluster(folder, "raft") as cluster:
        write(cluster.nodes[0], "100")
        survivor = join(cluster, 4)
        cluster.end()
        start_empty(cluster.nodes)
        write(cluster.nodes[0], "5")
        survivor.start()
        for node in cluster.nodes:
            gives_way(node)
        assert not survivor.died()

        start_empty(cluster.nodes[1:2])
        waits_for(cluster.nodes[1], "founds no cluster, because node 4")
        survivor.kill()
        cluster.nodes[1].kill()
        for node in cluster.nodes[::2]:
            Path(node.data, "second-cluster").unlink()
            node.start()
        serves(cluster.nodes[0], "5")


def an_empty_first_node(folder):
    cluster = Cluster(folder, "raft")
    first = cluster.nodes[0]
    first.command = lambda: ["server", "--listen", f"127.0.0.1:{first.port}", "--data", first.data]
    try:
        first.start()
        write(first, "100")
        second = join(cluster, 2)
        first.kill()
        start_empty([first])
        gives_way(first)
        assert not second.died()
    finally:
        cluster.end()


def copy(source, target):
    shutil.copytree(source, target, ignore=shutil.ignore_patterns(".handover"), dirs_exist_ok=True)


def replace_files(source, node):
    for path in Path(node.data).iterdir():
        path.unlink()
    copy(source, node.data)


def replace_log(source, node):
    """As rsync does, which leaves the lock file alone if that has not changed."""
    for path in Path(source).glob("log-*"):
        os.replace(shutil.copy2(path, f"{node.data}/.incoming"), f"{node.data}/{path.name}")


def roll_back_in_place(source, node):
    """As a snapshot of the whole disk does. The operator says so."""
    copy(source, node.data)
    Path(node.data, "data-may-be-old").touch()


def keeps_birth_times(folder):
    return subprocess.run(["stat", "--format=%W", folder], capture_output=True, check=True).stdout.strip() != b"0"


def an_old_copy(folder, protocol, put_back):
    with Cluster(folder, protocol) as cluster:
        first, second, third = cluster.nodes
        write(first, "100")
        serves(second, "100")
        serves(third, "100")
        second.stop()
        copy(second.data, f"{folder}/copy")
        second.resume()
        third.end()
        write(first, "200")
        cluster.end()
        put_back(f"{folder}/copy", second)
        third.start()
        for _ in range(2):
            second.kill()
            second.start()
            waits_for(second, "may be an old copy")
        assert ask(third.port, "GET", "balance") != "100"
        first.start()
        serves(third, "200")
        until("the copy is confirmed", lambda: Path(second.data, "identity").read_bytes()[7] == 0)
        cluster.end()
        second.start()
        third.start()
        serves(second, "200")


def a_move_while_a_member_is_down(folder):
    with Cluster(folder, "raft") as cluster:
        first, second, _ = cluster.nodes
        write(first, "100")
        cluster.end()
        copy(second.data, f"{folder}/moved")
        second.data = f"{folder}/moved"
        first.start()
        second.start()
        waits_for(second, "data-is-current")
        second.kill()
        Path(second.data, "data-is-current").touch()
        second.start()
        serves(second, "100")
        assert not Path(second.data, "data-is-current").exists()


def main():
    make_nodes_patient()
    cases = [(empty_founders,), (an_empty_first_node,), (a_move_while_a_member_is_down,),
             (an_old_copy, "paxos", roll_back_in_place)]
    if keeps_birth_times(tempfile.gettempdir()):
        cases += [(an_old_copy, "raft", replace_files), (an_old_copy, "raft", replace_log)]
    for case, *arguments in cases:
        print(case.__name__, flush=True)
        with tempfile.TemporaryDirectory() as folder:
            case(folder, *arguments)
    return 0


if __name__ == "__main__":
    sys.exit(main())
