"""Locks on three real nodes: turns across nodes, fencing, clients that go, nodes that die or hand over, a restore
(docs/using/locks.md).
"""
import subprocess
from concurrent.futures import ThreadPoolExecutor

from groups_test import NODES, refused, with_cluster
from speech_test import Line
from support.program import PROGRAM
from support.waiting import TIMEOUT_S, make_nodes_patient, until
from waiting_test import blocked, waiter, writable

KEPT = "TTL 3600000"
BOUND = f"{KEPT} BOUND"


def ask(cluster, node, command):
    return cluster.ask(node, *command.split())


def fields(pairs):
    return dict(zip(pairs[::2], pairs[1::2]))


def info(cluster, node, name):
    answer = until(f"node {node} tells of {name}", lambda: (said := ask(cluster, node, f"LOCK.INFO {name}")) and
                   isinstance(said, list) and fields(said))
    return answer | {"holders": [fields(holder) for holder in answer["holders"]]}


def tokens(cluster, node, name):
    return [holder["token"] for holder in info(cluster, node, name)["holders"]]


def turns_are_taken_across_nodes(cluster):
    token = ask(cluster, 1, f"LOCK.ACQUIRE turn {KEPT}")
    lines = [waiter(cluster, node, f"LOCK.ACQUIRE turn {KEPT} WAIT 0") for node in (2, 3, 1, 3, 2)]
    assert info(cluster, 3, "turn")["waiting"] == 5
    assert ask(cluster, 2, "FLUSHALL") == "OK"
    for line in lines:
        assert ask(cluster, 2, f"GUARD turn {token} INCR turns") > 0
        assert ask(cluster, 3, f"LOCK.RELEASE turn {token}") == 1
        refused(ask(cluster, 1, f"GUARD turn {token} INCR turns"), "STALE", "'turn'")
        before, token = token, line.hear()
        assert token > before
    assert ask(cluster, 1, "GET turns") == "5"


def waiting_ends(cluster):
    token = ask(cluster, 1, f"LOCK.ACQUIRE busy {KEPT}")
    assert ask(cluster, 2, f"LOCK.ACQUIRE busy {KEPT} WAIT 10") is None
    line = waiter(cluster, 2, f"LOCK.ACQUIRE busy {KEPT} WAIT 0")
    assert ask(cluster, 2, f"CLIENT UNBLOCK {line.id} ERROR") == 1
    refused(line.hear(), "UNBLOCKED")
    waiter(cluster, 2, f"LOCK.ACQUIRE busy {KEPT} WAIT 0").close()
    until("its node sees it go", lambda: blocked(cluster, 2) == 0)
    assert ask(cluster, 2, f"LOCK.RELEASE busy {token}") == 1
    assert tokens(cluster, 2, "busy") == []
    brief = ask(cluster, 1, "LOCK.ACQUIRE busy TTL 50")
    assert ask(cluster, 3, f"LOCK.ACQUIRE busy {KEPT} WAIT 0") > brief


def transactions_and_scripts_do_not_wait(cluster):
    claim = f"LOCK.ACQUIRE inner {KEPT} WAIT 0"
    line = Line(cluster, 2, "MULTI", claim, claim, "LOCK.BARRIER inner 2 WAIT 0", "EXEC")
    token, *others = [line.hear() for _ in range(5)][-1]
    assert others == [None, None]
    assert ask(cluster, 1, f"GUARD inner {token} BLPOP nothing 0") is None
    behind = waiter(cluster, 3, claim)
    release = "redis.call('LOCK.RELEASE', KEYS[1], ARGV[1])"
    assert ask(cluster, 1, "CONFIG SET script-max-steps 100000") == "OK"
    refused(cluster.ask(1, "EVAL", release + " while true do end", "1", "inner", str(token)), "script-max-steps")
    assert tokens(cluster, 1, "inner") == [token]
    assert cluster.ask(1, "EVAL", "return " + release, "1", "inner", str(token)) == 1
    assert behind.hear() > token


def barriers_open(cluster):
    with ThreadPoolExecutor(len(NODES)) as pool:
        rounds = [set(pool.map(lambda node: ask(cluster, node, "LOCK.BARRIER all 3 WAIT 0"), NODES)) for _ in range(2)]
    (first,), (second,) = rounds
    assert 0 < first < second


def a_name_counts_as_a_key(cluster):
    create = "GROUP.CREATE jobs PROTOCOL raft PREFIX job:"
    token = ask(cluster, 1, f"LOCK.ACQUIRE job:1 {KEPT}")
    refused(ask(cluster, 2, create), "hold a lock")
    assert ask(cluster, 1, f"LOCK.RELEASE job:1 {token}") == 1
    assert ask(cluster, 2, create) == "OK"
    later = until("the group grants", lambda: (said := ask(cluster, 1, f"LOCK.ACQUIRE job:1 {KEPT}")) and
                  isinstance(said, int) and said)
    assert later > token
    assert ask(cluster, 1, "GROUP.DROP jobs") == "OK"
    assert ask(cluster, 1, "ACL SETUSER ann on nopass ~own:* %R~seen:* +@all") == "OK"
    line = Line(cluster, 1, "AUTH ann any", "LOCK.ACQUIRE own:1 TTL 1", "LOCK.INFO seen:1", "LOCK.ACQUIRE seen:1 TTL 1",
                "LOCK.INFO other")
    answers = [line.hear() for _ in range(5)]
    assert answers[1] > 0 and answers[2][0] == "permits"
    for answer in answers[3:]:
        refused(answer, "NOPERM")


def bound_leases_end_with_their_node(cluster):
    """Each node dies in turn, so whoever leads does too."""
    for dies in NODES:
        stays, other = [node for node in NODES if node != dies]
        name = f"boss:{dies}"
        bound = ask(cluster, dies, f"LOCK.ACQUIRE {name} {BOUND} VALUE old")
        kept = ask(cluster, dies, f"LOCK.ACQUIRE kept:{dies} {KEPT}")
        doomed = waiter(cluster, dies, f"LOCK.ACQUIRE {name} {KEPT} WAIT 0")
        heir = waiter(cluster, stays, f"LOCK.ACQUIRE {name} {KEPT} VALUE new WAIT 0")
        follower = waiter(cluster, other, f"LOCK.OBSERVE {name} {bound} WAIT 0")
        cluster.kill(dies)
        token = heir.hear()
        assert token > bound and follower.hear() == [token, "new"]
        writable(cluster, (stays, other))
        refused(ask(cluster, other, f"GUARD {name} {bound} SET order late"), "STALE")
        assert ask(cluster, other, f"LOCK.RENEW kept:{dies} {kept} {KEPT}") == 1
        doomed.close()
        cluster.start(dies)
        writable(cluster, NODES)


def a_handover_keeps_leases_and_waiters(cluster):
    holder = Line(cluster, 1, f"LOCK.ACQUIRE wait {BOUND}")
    token = holder.hear()
    line = waiter(cluster, 1, f"LOCK.ACQUIRE wait VALUE wait WAIT 900000 {KEPT}")
    old = cluster.processes[1]
    cluster.start(1, "--take-over")
    assert old.wait(TIMEOUT_S) == 0
    until("it waits again", lambda: info(cluster, 2, "wait")["waiting"] == 1)
    assert [(held["token"], held["node"]) for held in info(cluster, 2, "wait")["holders"]] == [(token, 0)]
    holder.say(f"LOCK.RENEW wait {token} {KEPT}")
    assert holder.hear() == 1 and info(cluster, 2, "wait")["holders"][0]["node"] == 1
    holder.say(f"LOCK.RELEASE wait {token}")
    assert line.hear() > token and info(cluster, 2, "wait")["holders"][0]["value"] == "wait"


def tokens_rise_after_a_restore(cluster):
    file = f"{cluster.root}/backup"
    bound, kept = ask(cluster, 1, f"LOCK.ACQUIRE bound {BOUND}"), ask(cluster, 1, f"LOCK.ACQUIRE kept {KEPT}")
    subprocess.run([PROGRAM, "backup", "save", file, "-p", str(cluster.port(1))], check=True, capture_output=True)
    lost = max(ask(cluster, 1, "LOCK.ACQUIRE later TTL 1 SHARED") for _ in range(20))
    for node in NODES:
        cluster.kill(node)
    cluster.root += "/restored"
    subprocess.run([PROGRAM, "restore", file, "--data", cluster.root, "--nodes", "3"], check=True, capture_output=True)
    for node in NODES:
        cluster.start(node)
    first = until("a token", lambda: isinstance(said := ask(cluster, 1, "LOCK.ACQUIRE later TTL 1"), int) and said)
    assert first > lost > bound
    assert (tokens(cluster, 2, "bound"), tokens(cluster, 2, "kept")) == ([], [kept])


def run(cluster):
    for node in NODES:
        cluster.start(node, "--init")
    writable(cluster, NODES)
    turns_are_taken_across_nodes(cluster)
    waiting_ends(cluster)
    transactions_and_scripts_do_not_wait(cluster)
    barriers_open(cluster)
    a_name_counts_as_a_key(cluster)
    bound_leases_end_with_their_node(cluster)
    a_handover_keeps_leases_and_waiters(cluster)
    tokens_rise_after_a_restore(cluster)


if __name__ == "__main__":
    make_nodes_patient(election_timeout="1s")
    with_cluster("locks", run)
