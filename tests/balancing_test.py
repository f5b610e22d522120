#!/usr/bin/python3
# test: long --only hot busy_key full_disk_and_death
# test: long --only growth newcomers merges prefix stalled
"""The balancer on real nodes, as an operator meets it. Without --only all stories run, which takes several minutes."""
import argparse
import collections
import contextlib
import resource
import tempfile
import threading
import time

from support.cluster import Cluster
from support.followers import Follower, listing
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client, ask
from support.shards import PATIENCE_S, Operator, slot_of
from support.waiting import until

MIB = 1 << 20
STORIES = {}


def story(options=lambda number: []):
    """Registers a function that gets the operator of a new cluster of three, whose nodes have these options."""
    def register(function):
        STORIES[function.__name__] = function, options
        return function
    return register


def wait(what, condition):
    began = time.monotonic()
    result = until(what, condition, PATIENCE_S)
    print(f"  {what}: {time.monotonic() - began:.1f} s", flush=True)
    return result


def fill(operator, count, size, tag="", through=None):
    """Writes through those nodes in turn, or through all that run, and returns what it has written."""
    written = {f"{tag}key:{number}": f"{time.monotonic()} ".ljust(size, "x") for number in range(count)}
    nodes = through or operator.running()
    for number, (key, value) in enumerate(written.items()):
        port = nodes[number % len(nodes)].port
        until(f"SET {key} at {port}", lambda port=port, key=key, value=value: ask(port, "SET", key, value) == "OK")
    return written


def check_keys(operator, written):
    for node in operator.running():
        values = until(f"MGET at node {node.number}",
                       lambda node=node: isinstance(reply := ask(node.port, "MGET", *written), list) and reply)
        assert values == list(written.values()), f"node {node.number} has lost a write"


def settle(operator):
    """Waits until nothing has been pending for a second."""
    wait("the balancer rests", lambda: all(time.sleep(0.1) or operator.status()["pending"] == 0 for _ in range(10)))


def voters(operator):
    groups = until("a node answers", lambda: listing(operator.running()[0]).get("groups"), despite=ValueError)
    return [seat["node"] for seat in groups[0]["seats"] if seat["member"]]


def copies(operator):
    return collections.Counter(node for shard in operator.shards() for node in shard["members"])


ZONES = {1: "a", 2: "a", 3: "a", 4: "b", 5: "b", 6: "c", 7: "c"}


@story(lambda number: ["--zone", ZONES[number], "--machine", f"m{number}"])
def zones(operator):
    """The cluster begins in one zone, so the voters of `default` have to move too."""
    def survives_any_zone():
        groups = [voters(operator)] + [shard["members"] for shard in operator.shards()]
        return all(sorted(ZONES[node] for node in members) == ["a", "b", "c"] for members in groups)

    operator.run("shard", "split", "--into", 6)
    written = fill(operator, 60, 100)
    operator.join(4)
    wait("each group is in three zones", survives_any_zone)
    for zone in "abc":
        settle(operator)
        lost = [operator.node(number) for number, its in ZONES.items() if its == zone]
        for node in lost:
            node.kill()
        check_keys(operator, written)
        written = wait(f"all shards take writes without zone {zone}", lambda: fill(operator, 60, 100))
        operator.run("shard", "set", "moves", 5)  # a write to `default`
        for node in lost:
            node.start()
        operator.run("status", "--wait", "60s")
    operator.run("shard", "set", "dead-after-ms", 5000)
    for number in 1, 2, 3:
        operator.node(number).kill()
    wait("the copies of zone a are made anew", lambda: operator.hosts() | set(voters(operator)) <= {4, 5, 6, 7})
    assert all(len(shard["members"]) == 3 for shard in operator.shards())
    operator.node(6).kill()
    check_keys(operator, written)
    for number in 6, 1, 2, 3:
        operator.node(number).start()
    wait("each group is in three zones again", survives_any_zone)
    check_keys(operator, written)


def machine_of(number):
    return (number + 1) // 2


@story(lambda number: ["--machine", f"m{machine_of(number)}"])
def machines(operator):
    """Three machines with two nodes each. One stays away when the others restart, so nobody remembers its name."""
    def apart():
        return all(len({machine_of(node) for node in shard["members"]}) == 3 for shard in operator.shards())

    operator.run("shard", "split", "--into", 6)
    written = fill(operator, 30, 100)
    operator.join(3)
    wait("no machine has two copies", lambda: apart() and len(set(map(machine_of, voters(operator)))) == 3)
    settle(operator)
    shard = operator.shards()[0]
    first, second, _ = shard["members"]
    status, text = operator.attempt("shard", "move", shard["name"], second, 3 - first)
    assert status == 1 and "machine" in text, text
    operator.run("shard", "set", "dead-after-ms", 5000)
    for node in operator.cluster.processes:
        node.kill()
    for node in operator.cluster.processes[:4]:
        node.start()
    wait("machine 3 is dead", lambda: [node["state"] for node in operator.status()["nodes"][4:]] == ["dead"] * 2)
    settle(operator)
    assert apart(), operator.shards()
    assert "another machine" in operator.status()["obstacles"][-1]
    check_keys(operator, written)


@story()
def large(operator):
    """A shard of one and a half times the limit splits once, although its figures lag behind."""
    operator.run("shard", "split", "--into", 1)
    written = fill(operator, 100, 100)
    for batch in range(200):  # many keys, so that dropping them takes a while
        words = [word for number in range(1000) for word in (f"{batch}:{number}", "1")]
        until("MSET", lambda words=words: ask(operator.node(1).port, "MSET", *words) == "OK")
    size = wait("the size is known", lambda: (shard := operator.shards()[0])["keys"] >= 200100 and shard["bytes"])
    status, text = operator.attempt("shard", "set", "split-bytes", 512)
    assert status != 0 and "is the unit missing" in text, text
    operator.run("shard", "set", "split-bytes", size * 2 // 3)
    wait("the shard has split", lambda: len(operator.shards()) > 1)
    settle(operator)
    assert [shard["first_slot"] for shard in operator.shards()] == [0, 8192], operator.shards()
    check_keys(operator, written)


@contextlib.contextmanager
def load(port, keys):
    """Reads those keys, at most 5,000 times a second. Gives a list that has an entry for each hundred reads."""
    def work():
        with contextlib.closing(Client(port)) as client:
            while not ending.wait(0.02):
                done.append(len(client(*[["GET", keys[number % len(keys)]] for number in range(100)])))

    done = []
    ending, thread = threading.Event(), threading.Thread(target=work, daemon=True)
    thread.start()
    try:
        yield done
    finally:
        ending.set()
        thread.join()


@story()
def hot(operator):
    """All load is on the last quarter of the slots, so no split of the others would help."""
    operator.run("shard", "split", "--into", 1)
    port = operator.node(1).port
    keys = [key for key in map(str, range(400)) if slot_of(key) >= 12288]
    with load(port, keys) as done:
        began = time.monotonic()
        wait("the average load has risen", lambda: len(done) >= 150)
        operator.run("shard", "set", "split-ops", int(sum(done) / (time.monotonic() - began) / 6) + 1)
        wait("the last quarter has split", lambda: any(shard["first_slot"] > 12288 for shard in operator.shards()))
    operator.run("shard", "pause")
    settle(operator)
    assert [shard["first_slot"] for shard in operator.shards()][:3] == [0, 8192, 12288], operator.shards()


@story()
def busy_key(operator):
    operator.run("shard", "split", "--into", 1)
    with load(operator.node(1).port, ["key"]) as done:
        began = time.monotonic()
        wait("the average load has risen", lambda: len(done) >= 150)
        operator.run("shard", "set", "split-ops", int(sum(done) / (time.monotonic() - began) / 6) + 1)
        wait("the load has gone on", lambda: len(done) >= 350)
        assert len(operator.shards()) == 1, operator.shards()


@contextlib.contextmanager
def counting(port, keys):
    """Increments those keys in turn. No command may fail, and none may be lost or done twice."""
    def work():
        with contextlib.closing(Client(port)) as client:
            while not ending.wait(0.02):
                rounds.append(client(*[["INCR", key] for key in keys]))

    rounds = []
    ending, thread = threading.Event(), threading.Thread(target=work, daemon=True)
    thread.start()
    try:
        yield
        assert thread.is_alive()
    finally:
        ending.set()
        thread.join()
    for number, replies in enumerate(rounds, 1):
        assert list(replies) == [number] * len(keys), (number, replies)


def refusal(operator, *words):
    status, text = operator.attempt("shard", *words)
    assert status == 1, text
    return text


@story(lambda number: ["--memory-limit", "128mb", "--disk-limit", "1mb"])
def growth(operator):
    """The memory of three nodes is nearly full, and three more come."""
    written = fill(operator, 57, 999000)
    wait("three more have joined", lambda: operator.join(3))
    assert operator.shards() == []
    with counting(operator.node(1).port, [f"counter:{number}" for number in range(8)]):
        operator.run("shard", "split", "--into", 6)
    assert len(operator.shards()) == 6 and set(copies(operator).values()) == {3}, operator.shards()
    wait("each node has about half", lambda: all(node["bytes"] < 36 * MIB for node in operator.status()["nodes"]))
    assert "would split the result again" in refusal(operator, "merge", "--into", 1)
    operator.run("shard", "set", "split-bytes", 0)
    operator.run("shard", "merge", "--into", 1)
    assert len(operator.shards()) == 1
    operator.run("shard", "set", "split-bytes", "2gb")
    wait("the shard has split onto the empty nodes", lambda: len(operator.hosts()) == 6)
    settle(operator)
    for key, value in written.items():
        until(f"GET {key}", lambda key=key, value=value: ask(operator.node(1).port, "GET", key) == value)


@story()
def newcomers(operator):
    """A split follows at once on two joins. A shard that began with both as learners would never elect a leader."""
    operator.join(2)
    operator.run("shard", "split", "--into", 8)
    assert {shard["name"] for shard in operator.shards()} == {f"shard-{number}" for number in range(1, 9)}
    assert len(operator.hosts()) == 5


@story()
def merges(operator):
    def names():
        return [shard["name"] for shard in operator.shards()]

    operator.join(1)
    assert "no shards" in refusal(operator, "merge", "--into", 1)
    written = fill(operator, 200, 10000)
    with counting(operator.node(1).port, [f"counter:{number}" for number in range(8)]):
        operator.run("shard", "split", "--into", 8)
        first, second, third, *_ = names()
        assert "neighbours" in refusal(operator, "merge", first, third)
        assert "only 8" in refusal(operator, "merge", "--into", 9)
        operator.run("shard", "merge", second, first)
        assert [shard["first_slot"] for shard in operator.shards()][:2] == [0, 4096] and len(names()) == 7
        operator.run("shard", "merge", "--into", 2)
        assert [shard["first_slot"] for shard in operator.shards()] == [0, 8192]
    operator.run("shard", "set", "merge-after-ms", 1000)
    operator.run("shard", "set", "split-bytes", "1mb")
    written |= fill(operator, 200, 10000, "more:")
    wait("large shards have split", lambda: len(names()) >= 4)
    operator.run("shard", "set", "split-bytes", "2gb")
    wait("small ones have merged", lambda: len(names()) == 2)
    time.sleep(4)
    assert len(names()) == 2, "it has merged below the number that was asked for"
    check_keys(operator, written)


@story()
def prefix(operator):
    def together():
        return [(shard["prefix"], shard["keys"]) for shard in operator.shards() if shard["prefix"]]

    written = fill(operator, 100, 100) | fill(operator, 100, 100, "jobs:")
    operator.run("shard", "together", "jobs:")  # for the first split
    operator.run("shard", "split", "--into", 4)
    wait("the keys are counted", lambda: together() == [("jobs:", 100)])
    assert "begins with" in refusal(operator, "together", "jobs:mail")
    assert "not kept together" in refusal(operator, "apart", "key:")
    assert "neither splits" in refusal(operator, "split", operator.shards()[-1]["name"])
    with counting(operator.node(1).port, [f"{tag}:n{number}" for tag in ("jobs", "key") for number in range(4)]):
        operator.run("shard", "together", "key:")
        operator.run("shard", "merge", "--into", 2)
        operator.run("shard", "apart", "jobs:")
    wait("the keys are counted", lambda: together() == [("key:", 104)])
    assert len(operator.shards()) == 3
    check_keys(operator, written)


@story()
def stalled(operator):
    """The only copy of a giver or a receiver is on a node that is stopped."""
    operator.run("shard", "set", "copies", 1)
    operator.run("shard", "split", "--into", 3)
    operator.run("shard", "pause")
    written = fill(operator, 100, 100)
    victim = operator.node(next(shard["leader"] for shard in operator.shards() if shard["leader"] != 1))
    victim.stop()
    with operator.begin("shard", "merge", "--into", 1) as command:
        wait("the trouble shows", lambda: any("does not answer" in line or "elect a leader" in line
                                              for line in operator.status()["running"]))
        operator.run("shard", "cancel")
        victim.resume()
        assert "cancelled" in command.communicate(timeout=PATIENCE_S)[0] and command.returncode == 1
    assert operator.status()["min-shards"] > 1, "the balancer would finish the merge by itself"
    operator.run("shard", "merge", "--into", 1)
    assert len(operator.shards()) == 1
    check_keys(operator, written)


def members_of(operator, name):
    groups = until("a node answers", lambda: listing(operator.running()[0]).get("groups"), despite=ValueError)
    return [seat["node"] for group in groups if group["name"] == name for seat in group["seats"] if seat["member"]]


@story()
def full_disk_and_death(operator):
    """A limit on the size of its files fills the disk of node 4. Later it takes the place of a dead node."""
    def limit_files(size):
        resource.prlimit(operator.node(4).process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))

    create = "GROUP.CREATE", "jobs", "PROTOCOL", "raft", "PREFIX", "jobs:"
    wait("the group exists", lambda: ask(operator.node(1).port, *create) == "OK" or members_of(operator, "jobs"))
    operator.join(1)
    operator.run("shard", "split", "--into", 4)
    assert copies(operator)[4] > 0
    limit_files(4096)
    wait("the disk is full", lambda: fill(operator, 60, 100000, through=operator.cluster.nodes)
         and operator.status()["nodes"][3]["disk_full"])
    wait("node 4 has given its copies away", lambda: 4 not in operator.hosts())
    status, text = operator.attempt("shard", "move", operator.shards()[0]["name"], 4)
    assert status == 1 and "disk of node 4" in text, text
    limit_files(resource.RLIM_INFINITY)
    wait("it gets copies again", lambda: 4 in operator.hosts())
    written = fill(operator, 20, 100, "jobs:")
    operator.run("shard", "set", "dead-after-ms", 5000)
    operator.node(1).kill()
    wait("the dead member is replaced", lambda: members_of(operator, "jobs") == [2, 3, 4])
    check_keys(operator, written)


@story(lambda number: ["--maxmemory", "64mb"])
def memory(operator):
    """Node 4 joins before there are shards."""
    operator.join(1)
    operator.run("shard", "split", "--into", 12)
    written = fill(operator, 800, 20000)
    settle(operator)
    used = operator.status()["nodes"][3]["bytes"]
    assert ask(operator.node(4).port, "CONFIG", "SET", "maxmemory", str(used * 11 // 10)) == "OK"
    wait("node 4 has given copies away",
         lambda: (node := operator.status()["nodes"][3])["bytes"] <= 0.8 * node["capacity"] < used)
    settle(operator)
    assert 0 < copies(operator)[4] < 9
    assert "2147483648" in operator.run("shard", "set", "split-bytes", "2gb")
    assert "no member yet" not in operator.attempt("doctor")[1]
    check_keys(operator, written)


@story()
def pause_and_rate(operator):
    operator.run("shard", "split", "--into", 12)
    written = fill(operator, 300, 20000)
    operator.run("shard", "pause")
    operator.run("shard", "set", "moves", 1)
    operator.join(2)
    settle(operator)
    assert operator.hosts() == {1, 2, 3}
    steps = operator.run("shard", "rebalance", "--dry-run").count("move from")
    assert steps >= 14 and operator.hosts() == {1, 2, 3}
    operator.run("shard", "resume")
    seen = set()

    def is_even():
        seen.add(sum(shard["state"] == "moving" for shard in operator.shards()))
        return min(copies(operator)[node] for node in (4, 5)) >= 6

    wait("the new nodes have their share", is_even)
    assert max(seen) == 1, seen
    check_keys(operator, written)


@story()
def leaders(operator):
    def leads():
        return sorted(collections.Counter(shard["leader"] for shard in operator.shards()).values())

    operator.run("shard", "split", "--into", 30)
    for node in operator.cluster.nodes:
        node.kill()
        wait(f"the others lead for node {node.number}",
             lambda node=node: not {0, node.number} & {shard["leader"] for shard in operator.shards()})
        node.start()
        wait("the leaders have spread", lambda: len(counts := leads()) == 3 and counts[0] >= 9)


@story()
def interruptions(operator):
    """Each command is killed once the cluster has its request, together with the leader of `default`."""
    def interrupt(*words):
        with operator.begin(*words) as command:
            until("the request is stored", lambda: operator.status()["pending"] > 0 or command.poll() is not None)
            victim = operator.node(until("a leader", lambda: listing(operator.node(1))["groups"][0]["leader"]))
            command.kill()
        victim.kill()
        victim.start()

    written = fill(operator, 500, 20000)
    operator.run("shard", "pause")
    settle(operator)
    interrupt("shard", "split", "--into", 8)
    wait("the split is finished", lambda: len(operator.shards()) == 8)
    operator.join(2)
    settle(operator)
    interrupt("shard", "move", "shard-1", 3, 4)
    wait("the move is finished", lambda: operator.shards()[0]["members"] == [1, 2, 4])
    settle(operator)
    interrupt("shard", "rebalance")
    wait("the rebalancing is finished", lambda: sorted(copies(operator).values()) == [4, 5, 5, 5, 5])
    settle(operator)
    interrupt("member", "drain", 2)
    wait("the drain is finished", lambda: 2 not in operator.hosts())
    settle(operator)
    check_keys(operator, written)

    shard = next(shard for shard in operator.shards() if 5 not in shard["members"])
    operator.node(5).stop()
    status, text = operator.attempt("shard", "move", shard["name"], 5)
    assert status == 1 and "node 5 is down" in text, text
    operator.node(5).resume()
    settle(operator)
    assert next(each for each in operator.shards() if each["name"] == shard["name"])["members"] == shard["members"]

    operator.node(5).stop()  # the only node that could take the copies of node 4
    status, text = operator.attempt("member", "drain", 4)
    assert status == 1 and "is drained" not in text, text
    operator.node(5).resume()
    check_keys(operator, written)


def restart(operator, node, program):
    operator.run("status", "--can-stop", node.number, "--wait", "60s")
    node.end()
    node.program = program
    node.start()


@story()
def upgrade(operator):
    """With --old the cluster begins below the level of shards. In any case it ends with a rolling restart."""
    cluster, old = operator.cluster, operator.node(1).program
    written = fill(operator, 100, 100)
    for node in cluster.nodes if old != PROGRAM else []:
        until("a node answers", operator.node(1).status)
        status, text = operator.attempt("shard", "split", "--into", 6)
        assert status == 1 and "upgrade" in text, text
        restart(operator, node, PROGRAM)
    operator.run("shard", "split", "--into", 12)
    operator.join(3)
    wait("each node has shards", lambda: len(operator.hosts()) == 6)
    for node in cluster.processes:
        restart(operator, node, PROGRAM)
        written = {**written, **fill(operator, 10, 100)}
    operator.run("status", "--wait", "60s")
    check_keys(operator, written)
    if old != PROGRAM:
        late = Follower(cluster, 7, free_ports(1))
        late.program = old
        cluster.processes.append(late)
        late.start()
        wait("an old program is refused", lambda: "start the newer build" in late.last_words())
        settle(operator)
        assert 7 not in operator.hosts()
        late.end()
        late.program = PROGRAM
        late.start()
        wait("it gets shards once it is upgraded", lambda: 7 in operator.hosts())


def tell(name, arguments):
    function, options = STORIES[name]
    print(name, flush=True)
    with tempfile.TemporaryDirectory() as folder:
        operator = Operator(Cluster(folder, arguments.protocol, "--log-size", "16mb"), options)
        for node in operator.cluster.nodes:
            node.program = arguments.old if function is upgrade else PROGRAM
        with operator.cluster:
            try:
                function(operator)
                operator.cluster.check_alive(name)
            except Exception:
                print(*(operator.attempt("shard", verb)[1] for verb in ("list", "status")))
                for node in operator.cluster.processes:
                    print(f"node {node.number}, ended by itself: {node.died()}: {node.last_words()}")
                raise


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=STORIES, default=list(STORIES))
    parser.add_argument("--protocol", choices=("raft", "paxos"), default="raft")
    parser.add_argument("--old", default=PROGRAM, metavar="PROGRAM", help="from before shards, for the story upgrade")
    arguments = parser.parse_args()
    for name in arguments.only:
        tell(name, arguments)


main()
