#!/usr/bin/python3
"""A cluster is recovered while `default` still has some of the slots, which then need a shard that was never listed."""
import re

from backup_shards_test import values
from backup_test import Site, ask
from gateway_cluster import run
from support.resp import talk
from support.waiting import until

DATA = {f"key:{number}": f"{number} ".ljust(4000, "x") for number in range(3000)}


def fill(port):
    sets = [("SET", *pair) for pair in DATA.items()]
    for first in range(0, len(sets), 250):
        until("the keys are written", lambda some=sets[first:first + 250]: set(talk(port, *some) or ()) == {"OK"})


def main():
    with Site() as site:
        cluster = site.cluster("raft")
        port, data = cluster.ports[0], site.folder()
        fill(port)
        ask(port, "SHARD.SPLIT", "INTO", "16")
        until("a shard has its slots", lambda: len(ask(port, "SHARD.LIST")) > 1)
        cluster.end()
        said = run("recover", *(node.data for node in cluster.nodes), "--former-nodes", "1,2,3", "--data", data)
        heir = re.search(r"group (\S+): it gets slots .* from a copy of default", said)
        assert heir and re.search(rf"group {heir[1]}: .* on 3 of the nodes", said), said
        port = site.serve(data, 3)
        assert values(port, DATA) == list(DATA.values())
        assert sorted(key.decode() for key in ask(port, "KEYS", "key:*")) == sorted(DATA)


if __name__ == "__main__":
    main()
