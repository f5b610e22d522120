#!/usr/bin/python3
# test: long
"""A standby site whose replicas share the shards, on real nodes: the shares, a shard that is down, and promotion."""
import os
import subprocess
import tempfile
import threading

from support.cluster import Cluster, Node
from support.ports import free_ports
from support.program import PROGRAM
from support.replicas import Replica, groups_of, run, shown
from support.resp import Client, ask
from support.shards import slot_of
from support.waiting import make_nodes_patient, until

KEYS = [f"key{number}" for number in range(60)]


def shards(node):
    return {shard["name"]: shard for shard in shown(node, "shard", "list")}


def share_of(node):
    return {name for name, group in groups_of(node).items() if name != "default" and group.get("lag_ms", 3000) < 3000}


def await_shares(first, site):
    """Each shard is at one replica, and no replica has two more than another."""
    def are_even():
        shares = [share_of(node) for node in site]
        hosted = sum(len(groups_of(node)) - 1 for node in site)
        return (sorted(name for share in shares for name in share) == sorted(shards(first)) and
                hosted == sum(map(len, shares)) and max(map(len, shares)) - min(map(len, shares)) <= 1)
    until("the replicas share the shards evenly", are_even)


def write_all(node, value):
    """One transaction over all shards."""
    words = [word for key in KEYS for word in (key, str(value))]
    until(f"the keys are {value}", lambda: ask(node.port, "MSET", *words) == "OK")


def round_of(node, group):
    offer = Client(node.port).call(f"BACKUP.OFFER {group}")
    return offer[6] if offer[7] > 0 else 0


def await_later_round(first, site, without=()):
    """The site has a round of markers that has begun after this call."""
    before = Client(first.port).call("BACKUP.OFFER 0")[6]
    for node in site:
        for name, group in groups_of(node).items():
            until(f"a later round in {name}", lambda node=node, name=name, group=group: name in without or (
                ask(first.port, "BACKUP.MARK", str(Client(first.port).call("BACKUP.OFFER 0")[6] + 1), "1000") and
                round_of(node, group["group"]) > before + 1))
    for node in site:
        until("the round is on its disk", lambda node=node: node.status()["disk"]["waiting_us"] == 0)


class Promoted(Node):
    def __init__(self, cluster, data):
        super().__init__(cluster, 1)
        self.port, self.data, self.log = free_ports(1), os.path.join(data, "node-1"), data + ".log"
        cluster.processes = cluster.processes + [self]
        self.start()
        until("the new cluster serves", lambda: ask(self.port, "SET", "serves", "1") == "OK")

    def command(self):
        return ["server", "--data", self.data, "--listen", f"127.0.0.1:{self.port}"]


def recover(cluster, name, site, *options, former="1,2,3"):
    data = os.path.join(cluster.folder, name)
    done = subprocess.run([PROGRAM, "recover", *(node.data for node in site), "--former-nodes", former, "--data", data,
                           "--nodes", "1", *options], check=False, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, timeout=120)
    return done.returncode, done.stdout, data


def values_in(cluster, data, key_count=None):
    node = Promoted(cluster, data)
    values = until("the keys", lambda: (reply := ask(node.port, "MGET", *KEYS)) and isinstance(reply, list) and reply)
    if key_count is not None:
        assert (count := ask(node.port, "DBSIZE")) == key_count + 1, count  # with the key `serves`
    node.kill()
    return values


def check_shares(cluster):
    first = cluster.nodes[0]
    assert run(first, "shard", "set", "copies", "1")[0] == 0
    until("three shards", lambda: run(first, "shard", "split", "--into", "3")[0] == 0)
    write_all(first, 1)
    site = [Replica(cluster, number, "--site", "east") for number in (4, 5)]
    whole = Replica(cluster, 6, "--site", "west", "--replica-groups", "*")
    await_shares(first, site)
    until("six shards", lambda: run(first, "shard", "split", "--into", "6")[0] == 0)
    site.append(Replica(cluster, 7, "--site", "east"))
    await_shares(first, site)
    until("one replica has all", lambda: share_of(whole) == set(shards(first)))
    assert all(ask(node.port, "MGET", *KEYS) == ["1"] * len(KEYS) for node in site)
    assert "lacks" not in run(first, "status")[1]

    share = share_of(site[0])
    site[0].kill()
    until("status names its shards", lambda: all(
        f"site east lacks {name}" in run(first, "status")[1] for name in share))
    site[0].start()
    until("it has its share again", lambda: share_of(site[0]) == share)

    status, text = run(first, "member", "drain", "7")
    assert status == 0 and not share_of(site[2]), text
    await_shares(first, site[:2])
    assert run(first, "member", "undrain", "7")[0] == 0
    await_shares(first, site)
    return site


def check_promotion_without_a_shard(cluster, site):
    """The replicas write checkpoints while no round can be whole, so their last whole point is in their files."""
    first = cluster.nodes[0]
    write_all(first, 2)
    await_later_round(first, site)
    victim = cluster.nodes[2]
    until("a shard at node 3", lambda: any(shard["members"] == [3] for shard in shards(first).values()))
    down = {name: shard for name, shard in shards(first).items() if shard["members"] == [3]}
    slots = {key: slot_of(key) for key in KEYS}
    lost = [key for key in KEYS if any(each["first_slot"] <= slots[key] <= each["last_slot"] for each in down.values())]
    victim.kill()
    for key in set(KEYS) - set(lost):
        until(f"a write of {key}", lambda key=key: ask(first.port, "SET", key, "3") == "OK")
    for node in site:
        assert Client(node.port)("SAVE") == "OK"
    until("status says what the site lacks", lambda: all(
        f" s of {name}\n" in run(first, "status")[1] for name in down))
    await_later_round(first, site, down)
    cluster.end()

    status, text, data = recover(cluster, "one", site[:1], "--promote")
    assert status == 1 and "no copy of shard-" in text and "name the directories of all" in text, text
    status, text, data = recover(cluster, "whole", site, "--at-point")
    assert status == 0 and "--allow-partial" in text and all(f"{name} only up to" in text for name in down), text
    assert values_in(cluster, data) == ["2"] * len(KEYS)
    status, text, data = recover(cluster, "partial", site, "--promote", "--allow-partial")
    assert status == 0 and all(f"({name}) from" in text for name in down) and "will stop former node 1" in text, text
    assert values_in(cluster, data) == ["2" if key in lost else "3" for key in KEYS]


def check_promotion_while_keys_move(cluster):
    """All nodes die while shards are split and merged, and a client writes all keys in one transaction."""
    first, ballast, written, ends = cluster.nodes[0], 3000, [0], threading.Event()
    assert run(first, "shard", "set", "copies", "1")[0] == 0
    site = [Replica(cluster, number, "--site", "east") for number in (4, 5, 6)]
    assert Client(first.port)(*(f"SETRANGE ballast{number} 3000 x" for number in range(ballast))) == [3001] * ballast

    write_all(first, 0)
    key_count = ask(first.port, "DBSIZE")

    def write():
        while not ends.wait(0.02):
            if ask(first.port, "MSET", *(word for key in KEYS for word in (key, str(written[0] + 1)))) == "OK":
                written[0] += 1

    threading.Thread(target=write, daemon=True).start()
    for verb, count in ("split", "6"), ("merge", "3"):
        status, text = run(first, "shard", verb, "--into", count)
        assert status == 0, text
        await_shares(first, site)
    certain = written[0]
    await_later_round(first, site)
    assert not str(ask(first.port, "SHARD.SPLIT", "INTO", "12")).startswith("-")
    until("some keys have moved", lambda: len(shards(first)) > 6)
    cluster.end()
    ends.set()
    status, text, data = recover(cluster, "promoted", site, "--promote")
    assert status == 0, text
    values = values_in(cluster, data, key_count)
    assert len(set(values)) == 1 and 0 < certain <= int(values[0]) <= written[0] + 1, (values, certain, written)


def main():
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft") as cluster:
        check_promotion_without_a_shard(cluster, check_shares(cluster))
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft") as cluster:
        check_promotion_while_keys_move(cluster)


if __name__ == "__main__":
    main()
