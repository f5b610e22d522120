"""Commands that wait, on three real nodes: order, timeouts, clients that go, nodes that die (docs/using/data.md)."""
import itertools
from concurrent.futures import ThreadPoolExecutor

from groups_test import NODES, refused, with_cluster
from speech_test import Line
from support.waiting import until


def blocked(cluster, node):
    return cluster.ask(node, "CLIENT", "LIST").count("flags=b")


def waiter(cluster, node, *commands):
    """Returns when the group knows it."""
    line = Line(cluster, node, "CLIENT ID", *commands)
    line.id = str(line.hear())
    until(f"{commands} waits", lambda: "flags=b" in cluster.ask(node, "CLIENT", "LIST", "ID", line.id))
    return line


def writable(cluster, nodes):
    until(f"{nodes} take writes", lambda: all(cluster.ask(node, "SET", "ready", "1") == "OK" for node in nodes))


def push_once(cluster, node, key):
    """At once, though nobody may lead; the rename makes it safe to repeat."""
    assert cluster.ask(node, "PING") == "PONG"
    until(f"{key} is pushed", lambda: cluster.ask(node, "RENAME", f"{key}:ready", key) in ("OK", "-ERR no such key"))


def added(cluster, node, command):
    """An idempotent XADD is safe to repeat; returns the ID."""
    replies = []
    until(f"{command} succeeds", lambda: replies.append(str(cluster.ask(node, *command))) or replies[-1][0].isdigit())
    return replies[-1]


def served_in_order_of_arrival(cluster):
    lines = [waiter(cluster, node, f"BLPOP own:{node} line 0", "ECHO behind") for node in (2, 3, 1, 3, 1, 2)]
    assert "blocked_clients:2\r" in cluster.ask(1, "INFO", "clients")
    assert "total_blocking_keys:4\r" in cluster.ask(1, "INFO", "clients")
    assert cluster.ask(1, "RPUSH", "line", *"abcdef") == 6
    assert [(line.hear(), line.hear()) for line in lines] == [(["line", letter], "behind") for letter in "abcdef"]


def all_types_wait(cluster):
    assert cluster.ask(1, "XGROUP", "CREATE", "doomed", "g", "$", "MKSTREAM") == "OK"
    lowest = waiter(cluster, 1, "BZPOPMIN ranks 0")
    reader = waiter(cluster, 2, "XREAD BLOCK 0 STREAMS events $")
    consumer = waiter(cluster, 3, "XREADGROUP GROUP g c BLOCK 0 STREAMS doomed >")
    writer = Line(cluster, 3, "MULTI", "ZADD ranks 2 b", "ZADD ranks 1 a", "XADD events 1-1 f v", "DEL doomed", "EXEC")
    assert [writer.hear() for _ in range(6)][-1] == [1, 1, "1-1", 1]
    assert lowest.hear() == ["ranks", "a", "1"]
    assert reader.hear() == [["events", [["1-1", ["f", "v"]]]]]
    refused(consumer.hear(), "NOGROUP")


def waiting_ends(cluster):
    for node in NODES:
        line = Line(cluster, node, "BLPOP nothing 0.01", "MULTI", "BLPOP nothing 0", "EXEC")
        assert [line.hear() for _ in range(4)] == [None, "OK", "QUEUED", [None]]
        line = waiter(cluster, node, "BLMOVE nothing other LEFT LEFT 0")
        assert [cluster.ask(node, "CLIENT", "UNBLOCK", line.id, "ERROR") for _ in range(2)] == [1, 0]
        refused(line.hear(), "UNBLOCKED")
        line = waiter(cluster, node, "BLPOP left 0")
        pusher = Line(cluster, node, f"CLIENT KILL ID {line.id}", "RPUSH left x", "LPOP left")
        assert [pusher.hear() for _ in range(3)] == [1, 1, "x"]
        waiter(cluster, node, "BLPOP left 0").close()
        until("its node sees it go", lambda at=node: blocked(cluster, at) == 0)
        pusher.say("RPUSH left y", "LPOP left")
        assert [pusher.hear() for _ in range(2)] == [1, "y"]


def who_leaves_while_paused_takes_nothing(cluster):
    assert cluster.ask(1, "RPUSH", "paused", "x", "y") == 2
    assert cluster.ask(1, "CLIENT", "PAUSE", "1000000", "WRITE") == "OK"
    waiter(cluster, 1, "BLPOP paused 0").close()
    waiter(cluster, 1, "CLIENT REPLY OFF", "WATCH paused", "LPOP paused").close()
    until("its node sees them go", lambda: blocked(cluster, 1) == 0)
    stays = waiter(cluster, 1, "BLPOP paused 0")
    stays.say("LLEN paused")
    assert cluster.ask(1, "CLIENT", "UNPAUSE") == "OK"
    assert (stays.hear(), stays.hear()) == (["paused", "x"], 1)


def no_group_takes_the_keys_of_a_waiter(cluster):
    lines = [waiter(cluster, 1, "BLMOVE from:a to:a LEFT LEFT 0"), waiter(cluster, 1, "XREAD BLOCK 0 STREAMS x:a $")]
    for prefix in ("from:", "to:", "x:"):
        refused(cluster.ask(2, "GROUP.CREATE", "g", "PROTOCOL", "raft", "PREFIX", prefix), "let nobody wait")
    for line in lines:
        line.close()


def each_element_goes_to_one_client(cluster):
    """Half of the workers time out all the time, which races with the pushes."""
    def work(node, timeout):
        line, taken = Line(cluster, node), []
        while "end" not in taken:
            line.say(f"BLPOP jobs {timeout}")
            taken += (line.hear() or [])[1:]
        return taken

    workers = list(itertools.product(NODES, (0, 0.001)))
    jobs = [str(number) for number in range(100)] + ["end"] * len(workers)
    with ThreadPoolExecutor(len(workers)) as pool:
        results = [pool.submit(work, *worker) for worker in workers]
        for node, job in zip(itertools.cycle(NODES), jobs):
            assert cluster.ask(node, "RPUSH", "jobs", job) > 0
    assert sorted(job for result in results for job in result.result()) == sorted(jobs)


def dead_nodes_swallow_nothing(cluster):
    """Each node dies in turn, so whoever leads does too."""
    for dies in NODES:
        stays, pushes = [node for node in NODES if node != dies]
        doomed, line = waiter(cluster, dies, "BLPOP k 0"), waiter(cluster, stays, "BLPOP k 0")
        assert cluster.ask(pushes, "RPUSH", "k:ready", "x") == 1
        cluster.kill(dies)
        push_once(cluster, pushes, "k")
        assert line.hear() == ["k", "x"]
        doomed.close()
        cluster.start(dies)
        writable(cluster, NODES)


def claims_and_iids_outlive_nodes(cluster):
    """Each node dies in turn. Time alone wakes the client, for an entry that a consumer at the dead node had taken."""
    for dies in NODES:
        stays, other = [node for node in NODES if node != dies]
        add = f"XADD tasks:{dies} IDMP shop order * task invoice".split()
        group = f"XGROUP CREATE tasks:{dies} g 0 MKSTREAM".split()
        until("the group exists", lambda: cluster.ask(dies, *group).startswith(("OK", "-BUSYGROUP")))
        until("iids last", lambda: cluster.ask(dies, "XCFGSET", f"tasks:{dies}", "IDMP-DURATION", "86400") == "OK")
        entry = added(cluster, dies, add)
        take = f"XCLAIM tasks:{dies} g doomed 0 {entry} FORCE JUSTID LASTID {entry}".split()
        until("the entry is taken", lambda: cluster.ask(dies, *take) == [entry])
        line = Line(cluster, stays, f"XREADGROUP GROUP g heir BLOCK 0 CLAIM 500 STREAMS tasks:{dies} >")
        until("the group knows the heir", lambda: "heir" in str(cluster.ask(other, "XINFO", "CONSUMERS", add[1], "g")))
        cluster.kill(dies)
        [[_, [[claimed, fields, idle_ms, deliveries]]]] = line.hear()
        assert (claimed, fields, deliveries) == (entry, ["task", "invoice"], 1) and idle_ms >= 500
        assert added(cluster, other, add) == entry
        cluster.start(dies)
        writable(cluster, NODES)


def waiters_end_with_the_cluster(cluster):
    lines = [waiter(cluster, node, "BLPOP k 0") for node in NODES]
    assert cluster.ask(1, "RPUSH", "k:ready", "x") == 1
    for node in NODES:
        cluster.kill(node)
    for line in lines:
        line.close()
    cluster.start(1)
    cluster.start(2)
    until("node 1 answers", lambda: cluster.ask(1, "PING") == "PONG")
    push_once(cluster, 1, "k")
    until("nobody waits", lambda: "total_blocking_keys:0\r" in cluster.ask(1, "INFO", "clients"))
    assert cluster.ask(1, "LPOP", "k") == "x"


def run(cluster):
    for node in NODES:
        cluster.start(node, "--init")
    writable(cluster, NODES)
    served_in_order_of_arrival(cluster)
    all_types_wait(cluster)
    waiting_ends(cluster)
    who_leaves_while_paused_takes_nothing(cluster)
    no_group_takes_the_keys_of_a_waiter(cluster)
    each_element_goes_to_one_client(cluster)
    dead_nodes_swallow_nothing(cluster)
    claims_and_iids_outlive_nodes(cluster)
    waiters_end_with_the_cluster(cluster)


if __name__ == "__main__":
    with_cluster("waiting", run)
