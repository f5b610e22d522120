// A set that only grows, and survives crashes and partitions: a node stores it, and keeps telling it to others.
//
//     lockstep sim --bin node.mjs --workload g-set --nemesis partition,kill,loss --nemesis-interval 1 --seeds 1..20
import { Node } from "./lockstep_kit.mjs";

class GrowingSet extends Node {
  on_start() {
    this.elements = new Set(this.load("elements", []));
    this.setTimer("gossip", 100);
  }

  on_add(sender, body) {
    this.elements.add(body.element);
    this.store("elements", [...this.elements]);
    this.reply(sender, body, { type: "add_ok" });
  }

  on_read(sender, body) {
    this.reply(sender, body, { type: "read_ok", value: [...this.elements] });
  }

  on_timer() {
    this.send(this.nodes[this.random(this.nodes.length)], { type: "gossip", elements: [...this.elements] });
    this.setTimer("gossip", 100);
  }

  on_gossip(sender, body) {
    for (const element of body.elements) this.elements.add(element);
  }
}

new GrowingSet().run();
