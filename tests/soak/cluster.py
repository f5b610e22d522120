"""The cluster of a soak test: nodes on machines of their own, with all features on, and the operator's commands."""
import json
import random
import shutil
import subprocess
import time
from pathlib import Path

import cut_network
from soak.machine import PATIENCE_S, TIED, Machine
from support.cluster import Node
from support.program import PROGRAM
from support.resp import talk
from support.waiting import until

FOUNDERS = (1, 2, 3)
ETCD_ABOVE, MQTT_ABOVE, PEERS_ABOVE = 1000, 2000, 10000
PROBES = [f"probe:{number}" for number in range(64)]  # keys of all shards


class SoakNode(Node):
    """A node with an odd number has a mirror on a second disk."""

    def __init__(self, cluster, number, replica):
        super().__init__(cluster, number)
        self.replica, self.joins, self.leaves = replica, number not in FOUNDERS, False
        self.machine = Machine(Path(self.data), number, 1 + (number % 2 and not replica), cluster.disk_size)
        self.data, *self.mirrors = (str(disk.mounted / "lockstep") for disk in self.machine.disks)
        self.address = f"{self.machine.address}:{self.port}"
        self.program = "env"
        for above in (0, ETCD_ABOVE, MQTT_ABOVE):
            cut_network.forward(self.port + above, self.machine.address)

    def options(self):
        options = {"--id": self.number, "--listen": self.address, "--data": self.data, "--machine": f"m{self.number}",
                   "--peer-listen": f"{self.machine.address}:{self.port + PEERS_ABOVE}",
                   "--etcd-port": self.port + ETCD_ABOVE, "--mqtt-port": self.port + MQTT_ABOVE}
        options.update({"--mirror": mirror for mirror in self.mirrors})
        if self.joins:
            options["--join"] = self.cluster.addresses(but=self)
        else:
            options["--peers"] = ",".join(f"{n}=10.99.0.{n}:{self.cluster.ports[n - 1] + PEERS_ABOVE}"
                                          for n in FOUNDERS)
            options["--protocol"] = self.cluster.protocol
        return options

    def command(self, options=None):
        words = [str(word) for pair in (options or self.options()).items() for word in pair]
        words += ["--init"] * (self.starts == 0 and not self.joins) + ["--replica"] * self.replica
        return [*self.machine.inside(), "env", *self.cluster.environment, PROGRAM, "server", *words,
                *self.cluster.options]

    def boot(self):
        self.machine.boot(self.cluster.draw.getrandbits(32), self.cluster.draw.choice(self.cluster.survivals))

    def switch_off(self):
        """The process may be waiting for a flush, and then dies only when its disk is gone."""
        if self.process is not None:
            self.process.kill()
        dropped = self.machine.switch_off()
        self.kill()
        return dropped

    def has_left(self):
        return self.leaves and self.died() and self.process.returncode == 0

    def serves(self):
        replies = talk(self.port, ["MGET", *PROBES], f"SET ready:{self.number} 1")
        return replies is not None and isinstance(replies[0], list) and replies[1] == "OK"

    def is_whole(self):
        """It serves, and it votes in each group that has it as a member."""
        groups = self.status().get("groups", [])
        return groups and all(each["voter"] and not each.get("doubts") for each in groups
                              if each.get("member", True)) and self.serves()


class SoakCluster:
    """`survivals` are the shares of unflushed blocks that a disk may keep. Each boot draws one of them.

    With a `padding` of each key's value, the nodes have a sixth of the data as their memory."""

    def __init__(self, folder, protocol, keys, seed, survivals=(0, 0, 0.5, 0.9), environment=(), padding=0):
        self.folder, self.protocol, self.draw = folder, protocol, random.Random(seed)
        self.survivals, self.environment = survivals, environment
        self.memory_limit, self.disk_size = (256 << 20) + 400 * keys, (512 << 20) + 400 * keys
        if padding:
            self.memory_limit, self.disk_size = keys * padding // 6, self.disk_size + 7 * keys * padding
        self.options = ["--memory-limit", str(self.memory_limit), "--log-size", "16mb", "--lease", "500ms",
                        "--threads", "2", "--poll-time", "0", "--etcd-history", "20000", "--protected-mode", "no",
                        "--client-mode", "standalone"]
        self.ports = range(7001, 7000 + 254)
        self.nodes, self.last_number, self.dropped_blocks = [], 0, 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for node in self.nodes:
            node.switch_off()
            node.machine.end()

    def serving(self):
        """The nodes that clients may use."""
        return [node for node in self.nodes if not node.leaves]

    def addresses(self, but=None):
        return ",".join(node.address for node in self.serving() if node is not but)

    def add(self, replica=False):
        self.last_number += 1
        node = SoakNode(self, self.last_number, replica)
        self.nodes = [*self.nodes, node]
        node.boot()
        node.start()
        return node

    def found(self):
        for _ in FOUNDERS:
            self.add()
        self.wait_whole()

    def wait_joined(self, node):
        def has_joined():
            if node.died() and node.process.returncode == 1:  # it gives up if the cluster does not answer in time
                node.start()
            self.check_alive(but=node if node.process.poll() in (None, 1) else None)
            return node.is_whole()
        self.wait(f"node {node.number} has joined", has_joined, check=False)
        return node

    def retire(self, node):
        self.wait(f"node {node.number} ends after its removal", node.has_left)
        self.nodes = [each for each in self.nodes if each is not node]
        node.machine.end()
        shutil.rmtree(node.machine.folder)

    def check_alive(self, but=None):
        for node in self.nodes:
            assert node is but or not node.died() or node.has_left(), \
                f"node {node.number} ended by itself, status {node.process.returncode}: {node.last_words()}"

    def wait(self, what, condition, check=True):
        def holds():
            if check:
                self.check_alive()
            return condition() or time.sleep(0.2)
        return until(what, holds, PATIENCE_S)

    def wait_whole(self):
        for node in self.serving():
            self.wait(f"node {node.number} serves and votes", node.is_whole)

    def lose_power(self, nodes, failing_s):
        for node in nodes:
            node.machine.stop_flushing()
        time.sleep(failing_s)
        for node in nodes:
            node.machine.unplug()
        self.dropped_blocks += sum(node.switch_off() for node in nodes)

    def restart(self):
        """Brings back every node that is paused, killed or without power."""
        for node in self.nodes:
            if node.machine.holder is None:
                node.boot()
            if node.process is None:
                node.start()
            node.resume()

    def offline(self, *words, seconds=PATIENCE_S):
        """Runs a subcommand, and kills it after that time. Returns its exit status and what it has printed."""
        with subprocess.Popen([*TIED, PROGRAM, *map(str, words)], text=True, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            try:
                text = process.communicate(timeout=seconds)[0]
            except subprocess.TimeoutExpired:
                process.kill()
                text = process.communicate()[0]
        with open(Path(self.folder, "operator.log"), "a", encoding="utf-8") as log:
            print(time.strftime("%T", time.gmtime()), *words, f"-> {process.returncode}\n{text[-3000:]}", file=log)
        return process.returncode, text

    def attempt(self, *words, seconds=PATIENCE_S):
        """The same for a subcommand that connects to the cluster."""
        return self.offline(*words, "-a", self.addresses(), seconds=seconds)

    def insist(self, *words):
        """Repeats a subcommand until it succeeds, and returns what it has printed."""
        def succeeds():
            status, text = self.attempt(*words)
            return [text] if status == 0 else time.sleep(1)
        return until(" ".join(map(str, words)), succeeds, PATIENCE_S)[0]

    def listing(self, subject):
        return json.loads(self.insist(subject, "list", "-o", "json"))
