#!/usr/bin/python3
# test: long
"""A cluster is saved, exported, imported into and recovered while its shards split, merge and gather a prefix."""
import shutil
import signal

from backup_shards_test import CHAIN, HOLD, Chain, end, values
from backup_test import SMALL, Site, periods
from gateway_cluster import run
from support.cluster import Cluster
from support.resp import ask, talk
from support.shards import PATIENCE_S, Operator
from support.waiting import until

DATA = {f"{prefix}{number}": f"{number} ".ljust(2000, "x") for prefix in ("key:", "jobs:") for number in range(2000)}
COUNT = len(DATA) + len(CHAIN)


def fill(port):
    until("the cluster is emptied", lambda: ask(port, "FLUSHALL") == "OK")
    pairs = list(DATA.items())
    for first in range(0, len(pairs), 500):
        sets = [("SET", *pair) for pair in pairs[first:first + 500]]
        until("the keys are written", lambda sets=sets: set(talk(port, *sets) or ()) == {"OK"})


def check_cluster(port, at_least=0):
    """It has one point of the chain and each key once, before and after it has finished what was under way."""
    def check():
        chain = [int(each) for each in values(port, CHAIN)]
        assert chain == sorted(chain, reverse=True) and chain[0] - chain[-1] <= 1 and chain[-1] >= at_least, chain
        assert values(port, DATA) == list(DATA.values())
        until("each key is counted once", lambda: ask(port, "DBSIZE") == COUNT)

    check()
    run("shard", "split", "--into", "7", "-p", str(port))
    check()


def while_moving(operator, words, action):
    """Repeats the action as long as that request lasts, and at least once."""
    with operator.begin("shard", *words) as command:
        until("the request is stored", lambda: operator.status()["pending"] > 0 or command.poll() is not None)
        action()
        while command.poll() is None:
            action()
        assert command.returncode == 0, command.communicate()[0]


def check_export(site, port, dump):
    said = run("export", dump, "-p", str(port))
    assert said.endswith(f"keys: {COUNT}"), said
    site.save(port, *HOLD)


def recover_in_the_middle(site, operator):
    """The nodes stop at different moments of a merge, and one of them is an old copy from before it."""
    cluster = operator.cluster
    cluster.nodes[2].kill()
    stale = shutil.copytree(cluster.nodes[2].data, site.folder() + "/stale", ignore=shutil.ignore_patterns(".handover"))
    count = len(operator.shards())
    with operator.begin("shard", "merge", "--into", 1) as command:
        until("a shard has been merged away", lambda: len(operator.shards()) < count, PATIENCE_S)
        cluster.end()
        command.kill()
    data = site.folder()
    run("recover", cluster.nodes[0].data, cluster.nodes[1].data, stale, "--former-nodes", "1,2,3", "--nodes", "1",
        "--data", data)
    port = site.serve(data)
    until("the merge is given up", lambda: ask(port, "SHARD.CANCEL") is not None)
    return port


def main():
    with Site() as site:
        cluster = Cluster(site.folder(), "raft")
        operator = Operator(cluster, lambda number: [*SMALL])
        site.callback(cluster.end)
        cluster.start()
        port, dump, followed = cluster.ports[0], site.root + "/dump.rdb", site.root + "/followed"
        fill(port)
        chain = Chain(port)
        chain.start()
        site.callback(chain.stop.set)
        chain.advance()
        follower = site.start("backup", "save", followed, "--follow", "-p", str(port))
        until("the backup follows", lambda: follower.said("following"))

        for request in ("split", "--into", 6), ("together", "jobs:"), ("merge", "--into", 4):
            while_moving(operator, request, lambda: check_export(site, port, dump))
        done = chain.advance()
        follower.signal(signal.SIGTERM)
        assert follower.process.wait(PATIENCE_S) == 0
        chain.stop.set()
        chain.join()

        site.file = followed
        spans = periods(followed)
        for _, last in spans[1:-1][:2] + [(0, (spans[-1][0] + spans[-1][1]) / 2)]:
            check_cluster(restored := site.restored(1, "--at", f"{last:.3f}"))
            end(site)
        check_cluster(restored := site.restored(1), done)
        with site.start("shard", "merge", "--into", "2", "-p", str(restored)).process as merge:
            run("import", dump, "--replace", "-p", str(restored))
        assert merge.returncode == 0 and values(restored, DATA) == list(DATA.values())
        end(site)
        check_cluster(recover_in_the_middle(site, operator), chain.done)


if __name__ == "__main__":
    main()
