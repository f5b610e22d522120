#!/usr/bin/python3
# test: long
"""Backups go on while a shard is down, say what they lack, and are never taken for whole ones."""
import json
import os
import re
import signal

from backup_shards_test import HOLD, end, members, put, values
from backup_test import Site, moment, periods
from gateway_cluster import refused, run
from support.followers import add_followers
from support.resp import ask
from support.waiting import until

LOWER, UPPER = "b", "a"  # in slots 3300 and 15495
LACKING = "slots 8192 to 16383 (shard-"
PARTIAL = "--allow-partial"


def make_shards(cluster):
    """The upper half of the slots is only at two followers of default, and needs both."""
    port = cluster.ports[0]
    put(port, LOWER, "first")
    run("shard", "split", "--into", "2", "-p", str(port))
    until("the balancer is paused", lambda: ask(port, "SHARD.PAUSE") == "OK")
    upper = json.loads(run("shard", "list", "-o", "json", "-p", str(port)))[1]["name"]
    followers = add_followers(cluster, 2)
    members(port, "add 4 5", upper)
    members(port, "remove 1 2 3", upper)
    return followers


def restored_values(site, file, *options):
    site.file = file
    found = values(site.restored(1, *options), [LOWER, UPPER])
    end(site)
    return found


def check_single_saves(site, port, file, whole_at):
    """One copy of the shard is left, and has a write that came after the last whole save."""
    error = refused("backup", "save", file, "-p", str(port), "--patience", "3s")
    assert LACKING in error and PARTIAL in error, error
    error = refused("backup", "check", file)
    assert LACKING in error and PARTIAL in error, error
    assert "partial: it lacks " + LACKING in run("backup", "check", file, PARTIAL)
    checked = json.loads(run("backup", "check", file, PARTIAL, "-o", "json"))
    lack = checked["partial_periods"][-1]["lacks"][0]
    assert (lack["first_slot"], lack["last_slot"]) == (8192, 16383) and lack["from"] in error
    assert lack["from"] < checked["partial_periods"][-1]["from"] > checked["periods"][-1]["to"]

    error = refused("restore", file, "--data", site.folder())
    assert LACKING in error and PARTIAL in error, error
    assert restored_values(site, file, PARTIAL) == ["during", "unsaved"]
    assert restored_values(site, file, "--at", f"{whole_at:.3f}") == ["first", "saved"]
    assert restored_values(site, file, "--at", re.search(r"--at (\S+)", error)[1])[0] == "first"


def check_without_any_copy(site, port, series):
    """A new file has nothing of the shard. So a series goes on with the file that it has."""
    file = site.folder() + "/new"
    run("backup", "save", file, "-p", str(port), PARTIAL, *HOLD)
    assert "all keys of " + LACKING in refused("restore", file, "--data", site.folder())
    assert restored_values(site, file, PARTIAL) == ["during", None]
    files = os.listdir(series)
    run("backup", "save", series, "-p", str(port), "--new-file-every", "1s", "--keep", "1s", PARTIAL, *HOLD)
    assert os.listdir(series) == files
    assert restored_values(site, series, PARTIAL) == ["during", "saved"]


def main():
    with Site() as site:
        cluster = site.cluster("raft")
        port, series, single, followed = cluster.ports[0], site.folder(), site.file, site.file + ".followed"
        followers = make_shards(cluster)
        put(port, UPPER, "saved")
        site.save(port, *HOLD)
        whole_at = periods(single)[-1][1]
        run("backup", "save", series, "-p", str(port), *HOLD)
        follower = site.start("backup", "save", followed, "--follow", "-p", str(port))
        until("the backup follows", lambda: follower.said("following"))
        put(port, UPPER, "unsaved")
        until("both copies have the write", lambda: all(values(node.port, [UPPER]) for node in followers))

        followers[1].kill()
        put(port, LOWER, "during")
        until("the backup says what it lacks", lambda: follower.said("lacks " + LACKING))
        check_single_saves(site, port, single, whole_at)
        followers[0].kill()
        check_without_any_copy(site, port, series)
        during = moment()

        for node in followers:
            node.start()
        until("the backup has all shards again", lambda: follower.said("all shards are saved again"))
        put(port, UPPER, "after")
        follower.signal(signal.SIGTERM)
        assert follower.process.wait(60) == 0
        run("backup", "check", followed)
        assert restored_values(site, followed) == ["during", "after"]
        assert PARTIAL in refused("restore", followed, "--data", site.folder(), "--at", f"{during:.3f}")
        assert restored_values(site, followed, "--at", f"{during:.3f}", PARTIAL) == ["during", "unsaved"]


if __name__ == "__main__":
    main()
