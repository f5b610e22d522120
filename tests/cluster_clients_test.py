#!/usr/bin/python3
# test: long online timeout=600
"""The cluster clients of redis-py, ioredis, node-redis and phpredis go on while each node in turn is killed, and then
partitioned from the others. What they add up over the masters counts each key once. Each client runs twice: at a port
in mode `both`, and at the port in cluster mode.
"""
import os
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

import cut_network
from support import npm
from support.conda import conda_program
from support.program import serve_cluster_clients_too
from support.waiting import until

CLUSTER_PORT, KEYS = 6379, "20"
# Where the manual tells the application to make a new client object after an error.
RENEWS = {("phpredis", "both", "killed"), ("phpredis", "both", "partitioned"), ("node-redis", "both", "partitioned")}


class Application:
    """A process with one client, which answers each line with a line."""

    def __init__(self, name, mode, command, seeds):
        self.name, self.mode, self.last = name, mode, None
        self.process = subprocess.Popen([*command, f"{name}-{mode}", *seeds], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)

    def tell(self, line):
        print(line, file=self.process.stdin, flush=True)
        self.last = self.process.stdout.readline().strip()
        assert self.last, f"it has ended with status {self.process.wait(10)}"
        return self.last == KEYS

    def insist(self, line, when, fault=None):
        """Between its tries the application goes on writing, by which clients learn of changes."""
        between = "renew" if (self.name, self.mode, fault) in RENEWS else "write"

        def succeeds():
            if self.tell(line):
                return True
            failure = self.last
            self.tell(between)
            self.last = failure
            return False

        try:
            until(line, succeeds, seconds=60)
        except AssertionError as error:
            raise AssertionError(f"{self.name} in mode {self.mode}, {when}: {line} gives {self.last}") from error


def start_applications(cluster, applications):
    commands = {"redis-py": [conda_program("python", "python3"), npm.SOURCES / "cluster_client.py"],
                "phpredis": ["php", npm.SOURCES / "cluster_client.php"],
                "ioredis": ["node", npm.WORK / "cluster_client.mjs", "ioredis-6"],
                "node-redis": ["node", npm.WORK / "cluster_client.mjs", "redis-6"]}
    for mode in ("both", "cluster"):
        seeds = [f"{node.address}:{node.port if mode == 'both' else CLUSTER_PORT}" for node in cluster.far]
        for name, command in commands.items():
            applications.append(Application(name, mode, command, seeds))


def all_insist(applications, *arguments):
    with ThreadPoolExecutor(len(applications)) as pool:
        list(pool.map(lambda application: application.insist(*arguments), applications))


def each_node_fails(cluster, applications):
    all_insist(applications, "write", "at first")
    all_insist(applications, "count", "at first")
    for fault in ("killed", "partitioned"):
        for node in cluster.nodes:
            when = f"node {node.number} is {fault}"
            if fault == "killed":
                node.kill()
            else:
                cluster.cut([node], cluster.nodes)
            all_insist(applications, "write", when, fault)
            if fault == "killed":
                node.start()
            else:
                cluster.heal()
            cluster.wait_whole(f"after {when}")
            all_insist(applications, "write", f"after {when}")
            all_insist(applications, "count", f"after {when}")


def main():
    npm.install_packages()  # while the machine's network is still there
    if obstacle := cut_network.enter():
        raise unittest.SkipTest(obstacle)
    npm.copy_sources()
    applications = []
    with tempfile.TemporaryDirectory(prefix="lockstep-cluster-clients-") as folder:
        cluster = cut_network.FarCluster(folder, "raft")
        cluster.options = ("--cluster-client-port", str(CLUSTER_PORT))
        try:
            cluster.start()
            start_applications(cluster, applications)
            each_node_fails(cluster, applications)
        finally:
            for application in applications:
                application.process.kill()
                application.process.wait()
            cluster.end()
    print(f"{os.path.basename(__file__)}: well")


if __name__ == "__main__":
    serve_cluster_clients_too()
    try:
        main()
    except unittest.SkipTest as reason:
        print(f"skipped: {reason}")
        sys.exit(77)
