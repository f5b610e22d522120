"""What goes wrong during a soak test. Each fault is over when its method returns, but the nodes may still recover."""
import collections
import random
import shutil
import subprocess
import time

import cut_network
from soak.machine import PATIENCE_S
from support.resp import ask

KINDS = ["kill_one", "kill_several", "stop_one", "pause_one", "isolate_one", "split_network", "cut_some_links",
         "power_loss_of_one", "power_loss_of_all", "power_loss_in_partition", "power_loss_in_recovery", "lost_disk",
         "removed_mirror", "wrong_option", "second_process", "wrong_command", "oversized_value", "low_maxmemory",
         "kill_follower", "kill_redis"]


class Faults:
    def __init__(self, cluster, seed, say):
        self.cluster, self.draw, self.say = cluster, random.Random(seed), say
        self.order, self.counts = [], collections.Counter()
        self.spared = None  # a node whose process is to go on, so that its leaks would show
        self.following = None

    def strike(self):
        """Each kind comes once, in a drawn order, before any comes again."""
        self.order = self.order or self.draw.sample(KINDS, len(KINDS))
        self.cluster.check_alive()
        self.inflict(self.order.pop())
        time.sleep(self.draw.uniform(0.5, 5))

    def inflict(self, kind):
        self.kind = kind
        self.counts[kind] += 1
        getattr(self, kind)()
        cut_network.drop_nothing()
        self.cluster.restart()

    def announce(self, *nodes):
        self.say(f"{self.kind.replace('_', ' ')}: node {', '.join(str(node.number) for node in nodes)}")
        return nodes

    def last(self):
        time.sleep(self.draw.uniform(0.3, 6))

    def mortal(self):
        return [node for node in self.cluster.nodes if node is not self.spared and not node.has_left()]

    def staying(self):
        return [node for node in self.mortal() if not node.leaves]

    def one_of(self, nodes):
        return self.announce(self.draw.choice(nodes))[0]

    def some_of(self, nodes):
        return self.announce(*self.draw.sample(nodes, self.draw.randint(2, len(nodes))))

    def cut(self, side):
        pairs = [(a.number, b.number) for a in side for b in self.cluster.nodes if b not in side]
        cut_network.drop(pairs + [(b, a) for a, b in pairs])

    def lose_power(self, nodes):
        self.cluster.lose_power(nodes, self.draw.uniform(0, 0.3))

    # ---- processes and the network ----

    def kill_one(self):
        self.one_of(self.mortal()).kill()
        self.last()

    def kill_several(self):
        for node in self.some_of(self.mortal()):
            node.kill()
        self.last()

    def stop_one(self):
        node = self.one_of(self.staying())
        self.cluster.wait(f"node {node.number} has started", node.status)  # before that, it may not handle signals yet
        node.process.terminate()
        assert node.process.wait(PATIENCE_S) == 0, f"node {node.number} did not stop cleanly: {node.last_words()}"
        node.kill()
        self.last()

    def pause_one(self):
        self.one_of(self.cluster.serving()).stop()
        self.last()

    def isolate_one(self):
        self.cut([self.one_of(self.cluster.nodes)])
        self.last()

    def split_network(self):
        self.cut(self.announce(*self.draw.sample(self.cluster.nodes, 2)))
        self.last()

    def cut_some_links(self):
        """Each link is cut in one direction, in both or in neither."""
        nodes = self.some_of(self.cluster.nodes)
        cut_network.drop((a.number, b.number) for a in nodes for b in nodes if a is not b and self.draw.random() < 0.5)
        self.last()

    def kill_follower(self):
        self.say("kill follower")
        self.following.tool.check()
        self.following.kill_tool()
        self.last()
        self.following.start_tool()

    def kill_redis(self):
        self.say("kill redis")
        self.following.target.kill()
        self.last()
        self.following.target.start()

    # ---- power and disks ----

    def power_loss_of_one(self):
        self.lose_power([self.one_of(self.mortal())])
        self.last()

    def power_loss_of_all(self):
        self.lose_power(self.announce(*self.mortal()))
        self.last()

    def power_loss_in_partition(self):
        """The nodes that have made progress lose their power, and come back one by one."""
        behind = self.draw.choice(self.cluster.nodes)
        self.cut([behind])
        self.last()
        nodes = self.announce(*(node for node in self.mortal() if node is not behind))
        self.lose_power(nodes)
        cut_network.drop_nothing()
        for node in self.draw.sample(nodes, len(nodes)):
            node.boot()
            node.start()
            time.sleep(self.draw.uniform(0, 2))

    def power_loss_in_recovery(self):
        """A node that was only killed finds unflushed writes on its disk, and must not rely on them."""
        nodes = self.some_of(self.mortal())
        for node in nodes:
            node.kill()
        self.cluster.restart()
        time.sleep(self.draw.uniform(0, 1.5))
        self.lose_power(nodes)

    def lost_disk(self):
        """Only one node at a time may be without its data."""
        self.cluster.wait_whole()
        node = self.one_of(self.staying())
        self.cluster.insist("status", "--can-stop", node.number)
        self.lose_power([node])
        for disk in node.machine.disks:
            disk.format()
        node.joins = True
        self.cluster.restart()
        self.cluster.wait_joined(node)

    # ---- operators' slips ----

    def removed_mirror(self):
        def is_in_state(node, state):
            return f"mirror_status:{state}" in str(ask(node.port, "INFO", "persistence"))

        node = self.one_of([node for node in self.cluster.serving() if node.mirrors])
        self.cluster.wait(f"node {node.number} has both sides", lambda: is_in_state(node, "ok"))
        side = node.machine.path(self.draw.choice([node.data, *node.mirrors]))
        moved = side.rename(side.with_name(f"moved-{self.counts[self.kind]}"))
        self.cluster.wait(f"node {node.number} misses a side", lambda: is_in_state(node, "away"))
        shutil.rmtree(moved)
        side.mkdir()

    def refused_start(self, node, options):
        done = subprocess.run(node.command(options), text=True, timeout=PATIENCE_S, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        assert done.returncode in (1, 2), f"node {node.number} with {options}: status {done.returncode}: {done.stdout}"

    def wrong_option(self):
        node = self.one_of(self.staying())
        node.kill()
        slips = [{"--id": node.number % 3 + 1}]
        if not node.joins:  # one that has joined takes the name from the cluster
            slips.append({"--cluster-name": "another"})
        self.refused_start(node, {**node.options(), **self.draw.choice(slips)})

    def second_process(self):
        node = self.one_of(self.cluster.serving())
        self.cluster.wait(f"node {node.number} has started", node.status)
        self.refused_start(node, node.options())

    def wrong_command(self):
        everyone = [node.number for node in self.cluster.nodes]
        words = self.draw.choice([["member", "remove", *everyone], ["member", "add", 159], ["shard", "move", "x", 1],
                                  ["member", "replace", 1, 159], ["leader", "transfer", 159]])
        self.say(f"wrong command: {' '.join(map(str, words))}")
        status, text = self.cluster.attempt(*words)
        assert status in (1, 2) and "undrain" not in text, f"{words} was not refused at once: status {status}: {text}"

    def oversized_value(self):
        """A few bytes ask for all the memory that a node has for data, if one value can be that large."""
        if (bits := 8 * self.cluster.memory_limit // 2) < 1 << 32:
            reply = ask(self.one_of(self.cluster.serving()).port, "SETBIT", "oversized", str(bits), "1")
            assert not isinstance(reply, int), "a value beyond the memory limit was accepted"

    def low_maxmemory(self):
        node = self.one_of(self.cluster.serving())
        ask(node.port, "CONFIG", "SET", "maxmemory", "1000")
        self.last()
        self.cluster.wait("maxmemory is reset", lambda: ask(node.port, "CONFIG", "SET", "maxmemory", "0") == "OK")
