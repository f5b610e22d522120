#!/usr/bin/python3
"""`lockstep status`, its option --can-stop, the probe /can-stop, lists of addresses, and `up` on data with users."""
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import tempfile

from support.cluster import Cluster
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import ask
from support.waiting import until
from watching_cluster import get, lockstep


def addresses(cluster):
    return ",".join(f"127.0.0.1:{node.port}" for node in cluster.nodes)


def status(cluster, *words):
    return lockstep("status", *words, LOCKSTEP_CLI_ADDRESS=addresses(cluster))


def allows(cluster, number):
    said = status(cluster, "--can-stop", number, "--wait", "50s")
    assert (said.returncode, said.stdout) == (0, f"node {number} can be stopped\n"), said


def refuses(cluster, number, reason):
    def said_so():
        said = status(cluster, "--can-stop", number)
        assert said.returncode == 1, said
        return reason in said.stdout
    until(f"the reason is: {reason}", said_so)


def create(node, name, *words):
    until(f"group {name} exists", lambda: ask(node.port, "GROUP.CREATE", name, *words) == "OK"
          or name in str(ask(node.port, "GROUP.LIST")))


def rolling_restart(folder, protocol):
    """While a node is down the next one must stay. Each time that it may go, the cluster takes writes without it."""
    with Cluster(folder, protocol) as cluster:
        for node, following in zip(cluster.nodes, cluster.nodes[1:] + cluster.nodes[:1]):
            allows(cluster, node.number)
            node.end()
            until("a write succeeds", lambda port=following.port: ask(port, "SET", "k", "v") == "OK")
            refuses(cluster, following.number, f"node {node.number} does not answer")
            allows(cluster, node.number)
            node.start()
        assert status(cluster, "--wait", "50s").returncode == 0
        if cluster.gateway is not None:
            assert lockstep("status", "--wait", "50s", "-p", cluster.gateway.port).returncode == 0
        refuses(cluster, 9, "the cluster has no node 9")


def a_member_is_cut_off(folder):
    with Cluster(folder, "raft", "--log-size", "16mb") as cluster:
        one, _, three = cluster.nodes
        lockstep("certificates", "--dir", folder)
        three.end()
        http = free_ports(1)
        three.more = ["--tls-cluster", "yes", "--tls-ca-cert-file", f"{folder}/ca.crt", "--http-port", str(http),
                      "--tls-cert-file", f"{folder}/node-3.crt", "--tls-key-file", f"{folder}/node-3.key"]
        three.start()
        until("a write succeeds", lambda: ask(one.port, "SET", "missed", "1") == "OK")
        until("node 3 answers", three.status)

        def lags():
            said = status(cluster, "-o", "json")
            assert said.returncode == 1, said
            return any(group["lag"] > 0 for node in json.loads(said.stdout or "[]") if node["node"] == 3
                       for group in node.get("groups", []))
        until("its lag is shown", lags)
        refuses(cluster, 2, "group default: a quorum is 2 of 3 members, and 1 would be left: node 3 knows no leader")
        allows(cluster, 3)
        assert lockstep("status", "--can-stop", 2, "-p", three.port).returncode == 1
        assert get(http, "/can-stop")[0] == 503

        three.end()
        three.more = ["--http-port", str(http)]
        three.start()
        until("the probe allows it", lambda: get(http, "/can-stop") == (200, "node 3 can be stopped\n"))
        create(one, "pair", "PROTOCOL", "paxos", "MEMBERS", "2,3")
        until("the probe names the group", lambda: "group pair: a quorum is 2 of 2" in get(http, "/can-stop")[1])
        assert get(http, "/can-stop")[0] == 503
        allows(cluster, 1)


def lists_of_addresses(folder):
    with Cluster(folder, "raft", "--log-size", "16mb") as cluster:
        one, two, _ = cluster.nodes
        one.kill()
        commands = [["level"], ["member", "list"], ["top"], ["export", f"{folder}/dump.rdb"],
                    ["backup", "save", f"{folder}/backup"]]
        for words in commands:
            until(f"{words} succeeds", lambda words=words: lockstep(*words, "-a", addresses(cluster)).returncode == 0)
        spaced = addresses(cluster).replace(",", " ")
        until("doctor names it", lambda: "node 1 is down" in lockstep("doctor", LOCKSTEP_CLI_ADDRESS=spaced).stdout)
        until("bench runs", lambda: lockstep("bench", "-n", 5, "-c", 1,
                                             LOCKSTEP_CLI_ADDRESS=f"localhost:{two.port}").returncode == 0)
        assert lockstep("level", "-p", one.port, LOCKSTEP_CLI_ADDRESS=addresses(cluster)).returncode == 1
        assert lockstep("status", "-a", ",").returncode == 2

        alone = [PROGRAM, "server", "--listen", f"127.0.0.1:{one.port}", "--data", f"{folder}/empty",
                 "--cluster-name", "other"]  # under the same name it would stop by itself
        with subprocess.Popen(alone, stderr=subprocess.DEVNULL) as second:
            try:
                until("the second cluster serves", lambda: ask(one.port, "SET", "k", "v") == "OK")
                for words in (["-p", two.port], ["-a", addresses(cluster)]):
                    until("status names it",
                          lambda words=words: "of another cluster" in lockstep("status", *words).stdout)
                    assert lockstep("status", *words).returncode == 1
                refuses(cluster, 2, "node 1 of another cluster answers")
            finally:
                second.kill()


def up_with_users(folder):
    port = free_ports(3)
    for rules in (["-exists"], ["resetpass", ">word"], []):
        command = [PROGRAM, "up", "--no-http", "--port", str(port), "--data", folder, "--log-size", "16mb"]
        output = pathlib.Path(f"{folder}.out")
        with output.open("w") as out, subprocess.Popen(command, stdout=out, stderr=out) as up:
            try:
                until("up is ready", lambda output=output: re.search("(?s)ready: .*all nodes up", output.read_text()))
                if rules:
                    until("the user is changed",
                          lambda rules=rules: ask(port, "ACL", "SETUSER", "default", *rules) == "OK"
                          or "NOAUTH" in str(ask(port, "GET", "k")))
            finally:
                up.terminate()


def run(story, *arguments):
    with tempfile.TemporaryDirectory() as folder:
        os.mkdir(f"{folder}/data")
        story(f"{folder}/data", *arguments)
    print("ok:", story.__name__, *arguments, flush=True)


if __name__ == "__main__":
    stories = [(rolling_restart, "pbft"), (rolling_restart, "raft"), (a_member_is_cut_off,), (lists_of_addresses,),
               (up_with_users,)]
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        for result in [pool.submit(run, *story) for story in stories]:
            result.result()
