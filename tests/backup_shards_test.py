#!/usr/bin/python3
# test: long
"""A sharded cluster is saved while it splits and moves shards, and is then restored and recovered."""
import binascii
import hashlib
import json
import pathlib
import shutil
import subprocess
import threading

from backup_test import SMALL, Site, periods
from gateway_cluster import refused, run
from support.followers import add_followers
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import ask, encoded, talk
from support.waiting import until

CHAIN = ["b", "c", "d", "a"]  # in slots 3300, 7365, 11298 and 15495: one key in each quarter
KEYS = {f"key:{number}": str(number) for number in range(60)}
SCRIPT = "return 7"
SCRIPT_SHA = hashlib.sha1(SCRIPT.encode()).hexdigest()
HOLD = ("--hold", "1s", "--patience", "2m")


def put(port, key, value):
    until(f"{key} is written", lambda: ask(port, "SET", key, str(value)) == "OK")


def values(port, keys):
    def once():
        answers = talk(port, *(("GET", key) for key in keys))
        return answers is not None and not any(str(each).startswith("-") for each in answers) and answers
    return until("the keys are read", once)


def begin_split(port, parent, slot):
    count = len(until("the groups are listed", lambda: talk(port, "GROUP.LIST"))[0])

    def is_listed():
        answers = talk(port, f"GROUP.SPLIT {parent} {slot}", "GROUP.LIST")
        return answers is not None and len(answers[1]) > count
    until(f"{parent} begins to split", is_listed)


def split(port, parent, slot):
    def has_ended():
        shards = json.loads(run("shard", "list", "-o", "json", "-p", str(port)))
        return any(shard["first_slot"] == slot and shard["name"] != parent for shard in shards)
    begin_split(port, parent, slot)
    until(f"{parent} has split", has_ended, despite=AssertionError)


def members(port, change, group):
    command = [PROGRAM, "member", *change.split(), "--group", group, "--k", "0", "-p", str(port)]
    until(f"member {change}", lambda: subprocess.run(command, check=False, timeout=120).returncode == 0)


class Chain(threading.Thread):
    """Writes a rising number to each key of CHAIN in turn, so a consistent cut never has a later key ahead."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.done, self.stop = port, 0, threading.Event()

    def run(self):
        while not self.stop.wait(0.02):
            for key in CHAIN:
                put(self.port, key, self.done + 1)
            self.done += 1

    def advance(self):
        wanted = self.done + 2
        until("the chain goes on", lambda: self.done >= wanted)
        return self.done


def check(port, at_least, at_most):
    assert values(port, KEYS) == list(KEYS.values())
    chain = [int(each) for each in values(port, CHAIN)]
    assert chain == sorted(chain, reverse=True) and chain[0] - chain[-1] <= 1, chain
    assert at_least <= chain[-1] <= at_most, (at_least, chain, at_most)
    for key in CHAIN:
        put(port, key, "new")


def check_export_and_import(site, port):
    library = "#!lua name=kept\nredis.register_function('seven', function() return 7 end)"
    until("a library is loaded", lambda: ask(port, "FUNCTION", "LOAD", "REPLACE", library) == "kept")
    until("a key gets a deadline", lambda: ask(port, "EXPIREAT", "a", "4102444800") == 1)
    dump, count = site.root + "/dump.rdb", ask(port, "DBSIZE")
    assert count > len(KEYS) and f"keys: {count}" in run("export", dump, "-p", str(port))
    assert "not empty" in refused("import", dump, "-p", str(port))
    put(port, "b", "replaced by the import")
    run("import", dump, "--replace", "-p", str(port))
    assert values(port, [*KEYS, "b"]) == [*KEYS.values(), "new"]
    assert talk(port, "EXPIRETIME a", *(f"FCALL seven 1 {key}" for key in CHAIN)) == [4102444800, 7, 7, 7, 7]
    commands = pathlib.Path(site.root, "commands.aof")
    history = ["SET c 1", "FLUSHALL", "SET a 1", "SET b 1", "SWAPDB 0 1", ("FUNCTION", "LOAD", library),
               "FUNCTION DELETE kept", ("FUNCTION", "LOAD", library.replace("7", "8")), "SET d 1"]
    commands.write_bytes(b"".join(encoded(each) for each in history))
    run("import", str(commands), "--replace", "-p", str(port))
    assert talk(port, "KEYS *", "FCALL seven 1 b", "SELECT 1", "MGET a b c") == [["d"], 8, "OK", ["1", "1", None]]


def end(site):
    for server in site.servers:
        server.kill()


def copy_of(site, node):
    until("the node has the keys", lambda: values(node.port, KEYS))
    node.kill()
    copy = shutil.copytree(node.data, site.folder() + "/copy", ignore=shutil.ignore_patterns(".handover"))
    node.start()
    return copy


def check_lost_shard(site, recover):
    """No survivor has shard-2, with the upper half of the slots."""
    assert "nothing of slots 8192 to 16383 of shard-2" in refused(*recover, "--data", site.folder())
    data = site.folder()
    assert "slots 8192 to 16383 are lost" in run(*recover, "--data", data, "--empty", "shard-2")
    port = site.serve(data)
    kept = {key: value for key, value in KEYS.items() if binascii.crc_hqx(key.encode(), 0) % 16384 < 8192}
    assert values(port, KEYS) == [kept.get(key) for key in KEYS]
    assert sorted(ask(port, "KEYS", "key:*")) == sorted(kept)
    assert ask(port, "EVALSHA", SCRIPT_SHA, "1", "a") == 7
    put(port, "a", "new")
    split(port, "shard-2", 12288)
    assert values(port, ["a"]) == ["new"]
    end(site)


def check_stale_copy(site, recover, stale, done):
    """The slots of shard-2 are left only in a copy of default from before the first split."""
    data = site.folder()
    assert "shard-2: no copy of it is left" in run(*recover, stale, "--data", data, "--latest")
    port = site.serve(data)
    assert values(port, KEYS) == list(KEYS.values())
    chain = [int(each) for each in values(port, CHAIN)]
    assert chain[:2] == [done, done] and max(chain[2:]) < done, (chain, done)
    assert sorted(ask(port, "KEYS", "key:*")) == sorted(KEYS)
    end(site)


def check_many_nodes(site):
    """More nodes than may vote. Nodes 1 to 6 are enough to have all copies of the four shards."""
    data = site.folder()
    assert "--join" in run("restore", site.file, "--data", data, "--nodes", "17")
    port, sixth = site.serve(data, 5), free_ports(1)
    site.servers.append(site.start("server", "--listen", f"127.0.0.1:{sixth}", "--join", f"127.0.0.1:{port}",
                                   "--data", f"{data}/node-6", *SMALL))
    assert values(sixth, CHAIN) == ["new"] * len(CHAIN)
    site.servers[3].kill()  # the shard on nodes 4 to 6 now needs the follower's vote
    for key in CHAIN:
        put(sixth, key, "newer")
    end(site)


def main():
    with Site() as site:
        cluster = site.cluster("raft")
        port = cluster.ports[0]
        for key, value in KEYS.items():
            put(port, key, value)
        until("the balancer is paused", lambda: ask(port, "SHARD.PAUSE") == "OK")
        until("a script is loaded", lambda: ask(port, "SCRIPT", "LOAD", SCRIPT) == SCRIPT_SHA)
        chain = Chain(port)
        chain.start()
        site.callback(chain.stop.set)
        chain.advance()
        site.save(port, *HOLD)
        before_splits = copy_of(site, cluster.nodes[2])

        split(port, "default", 0)
        split(port, "shard-1", 8192)
        early = chain.advance()
        site.save(port, *HOLD)
        saved, late = periods(site.file)[-1][1], chain.advance()
        followers = add_followers(cluster, 1)
        members(port, "add 4", "shard-2")
        members(port, "remove 1 2 3", "shard-2")  # now a node that does not vote in default leads it
        site.save(port, *HOLD)
        until("a checkpoint is written", lambda: all(ask(node.port, "SAVE") == "OK" for node in cluster.processes))
        split(port, "shard-1", 4096)
        last = chain.advance()
        site.save(port, *HOLD)
        chain.stop.set()
        chain.join()

        then = max(min(saved, to) for begin, to in periods(site.file) if begin <= saved)
        check(site.restored(1, "--at", f"{then:.3f}"), early, late)
        end(site)
        restored = site.restored(4)
        check(restored, last, chain.done)
        split(restored, "shard-2", 12288)
        site.file += ".second"
        site.save(restored, *HOLD)
        end(site)
        alone = site.restored(1)
        assert values(alone, CHAIN) == ["new"] * len(CHAIN)
        site.file += ".third"  # each shard has one copy here, and so gets three in a larger cluster
        site.save(alone, *HOLD)
        check_export_and_import(site, alone)
        end(site)
        assert "shards" in refused("restore", site.file, "--data", site.folder(), "--protocol", "pbft")

        followers[0].kill()
        begin_split(port, "shard-2", 12288)  # nothing moves, since the giver's only member is gone
        cluster.end()
        recover = ("recover", "--former-nodes", "1,2,3,4", "--nodes", "1", *(node.data for node in cluster.nodes))
        data = site.folder()
        assert "shard-4: it has no slots, and is dropped" in run(*recover, followers[0].data, "--data", data)
        check(site.serve(data), chain.done, chain.done)
        end(site)
        check_lost_shard(site, recover)
        check_stale_copy(site, recover, before_splits, chain.done)
        check_many_nodes(site)


if __name__ == "__main__":
    main()
