#!/usr/bin/env python3
"""A set that only grows, and survives crashes and partitions: a node stores it, and keeps telling it to others.

    lockstep sim --bin node.py --workload g-set --nemesis partition,kill,loss --nemesis-interval 1 --seeds 1..20
"""
from lockstep_kit import Body, Node


class GrowingSet(Node):
    def on_start(self) -> None:
        self.elements = set(self.load("elements", []))
        self.set_timer("gossip", 100)

    def on_add(self, sender: str, body: Body) -> None:
        self.elements.add(body["element"])
        self.store("elements", sorted(self.elements))
        self.reply(sender, body, {"type": "add_ok"})

    def on_read(self, sender: str, body: Body) -> None:
        self.reply(sender, body, {"type": "read_ok", "value": sorted(self.elements)})

    def on_timer(self, name: str) -> None:
        self.send(self.nodes[self.random(len(self.nodes))], {"type": "gossip", "elements": sorted(self.elements)})
        self.set_timer("gossip", 100)

    def on_gossip(self, sender: str, body: Body) -> None:
        self.elements.update(body["elements"])


GrowingSet().run()
