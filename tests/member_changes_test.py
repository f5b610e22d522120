"""Real clusters grow, shrink and exchange their machines while clients go on.

usage: member_changes_test.py [NAME[:PROTOCOL]]...
"""
import contextlib
import fcntl
import http.client
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from unittest import mock

from gateway_cluster import Process, Up, refused, run, works
from members_cluster import Cluster, Line, ask
from rights_client import Session
from support.ports import PEERS_ABOVE
from support.program import PROGRAM
from support.resp import talk
from support.waiting import until

TOLERANT = ("--election-timeout", "3s")


class Machines(Cluster):
    """While `tolerant` is set, new servers neither depose a leader nor close the subscribers of a node that stalls.

    The first server keeps the usual election timeout, so that a new group has a leader soon.
    """

    tolerant = False

    def machine(self, command, *options):
        more = TOLERANT if self.tolerant and self.processes and command == "server" else ()
        return super().machine(command, *options, *more)


def one_to_seven_and_back(cluster):
    cluster.found(1)
    first = cluster.nodes[1]
    assert "for the other nodes" in ask(first.port + PEERS_ABOVE, "PING"), "an older cluster can reach a node alone"
    assert ask(first.port, "SET", "large", "x" * 300000) == ask(first.port, "SAVE") == "OK"
    cluster.count_at(first)
    assert cluster.join(2) == [2, 3]
    assert cluster.nodes[2].said("`lockstep member add 2")
    cluster.count_at(cluster.nodes[3])
    refusal = ask(first.port, "GROUP.CREATE", "early", "PROTOCOL", "raft", "MEMBERS", "1,2,3")
    assert "node 2 is a learner" in refusal and "`lockstep member add 2 --group early`" in refusal, refusal
    cluster.do("member", "add", 2, 3)
    cluster.expect([1, 2, 3], 1)
    cluster.check_counts()
    cluster.restart_all()
    assert "refused" not in ask(first.port + PEERS_ABOVE, "PING")
    cluster.count_at(cluster.nodes[3])
    cluster.do("member", "add", *cluster.join(4))
    cluster.expect([1, 2, 3, 4, 5, 6, 7], 3)
    cluster.refuses("--k 1", "member", "remove", 1, 4, 5, 6)
    cluster.do("member", "remove", 1, 4, 5, 6, "--k", 1)
    cluster.see_end(1, 4, 5, 6)
    cluster.do("member", "remove", 2, 7, "--k", 0)
    cluster.see_end(2, 7)
    cluster.expect([3], 0)
    cluster.check_counts()
    last = cluster.nodes[3]
    last.arguments = last.arguments[:-2]  # without --join
    cluster.restart_all()
    cluster.check_counts(last)
    assert ask(last.port, "STRLEN", "large") == 300000
    assert first.start().process.wait(40) == 0


def four_to_seven_and_back(cluster):
    cluster.found(4, gateway=True)
    cluster.count_at(cluster.gateway)
    cluster.do("member", "add", *cluster.join(3))
    cluster.expect([1, 2, 3, 4, 6, 7, 8], 2)
    cluster.do("member", "remove", 1, 2, 7, "--k", 1)
    cluster.see_end(1, 2, 7)
    cluster.do("leader", "transfer", 8)
    assert cluster.group()["leader"] == 8
    cluster.do("member", "remove", 3, 4, 8, "--k", 0)
    cluster.see_end(3, 4, 8)
    cluster.do("member", "add", *cluster.join(3))
    cluster.expect([6, 9, 10, 11], 1)
    cluster.check_counts(*cluster.nodes.values())


def founders(cluster):
    return 4 if cluster.protocol == "pbft" else 3


def all_exchanged(cluster):
    """Each while it leads, and has clients that count, wait and listen."""
    cluster.tolerant = cluster.protocol != "pbft"  # which waits that long anyway
    cluster.found(founders(cluster), gateway=True)
    cluster.create("side")
    until("the gateway knows the group", lambda: works(cluster.gateway.port, "side:works"))
    cluster.count_at(cluster.gateway)
    cluster.count_at(cluster.gateway, "side:")
    for old, machine in list(cluster.nodes.items()):
        counters = cluster.count_at(machine), cluster.count_at(machine, "side:")
        waiter, listener = Line(machine.port), Line(machine.port)
        waiter.send("BLPOP", "side:jobs", 0)
        listener.ask("SUBSCRIBE", "news")
        cluster.do("leader", "transfer", old)
        new, = cluster.join()
        cluster.do("member", "replace", old, new)
        until("it sends new clients away", lambda: "leaves its cluster" in ask(machine.port, "PING"))
        assert ask(machine.port, "GET", "a").startswith("MOVED") and "redis_version" in ask(machine.port, "INFO")
        assert ask(cluster.nodes[new].port, "RPUSH", "side:jobs", old) == 1
        assert ask(cluster.nodes[new].port, "PUBLISH", "news", old) == 1
        assert waiter.read() == ["side:jobs", str(old)] and listener.read() == ["message", "news", str(old)]
        for end in counters[0].end, counters[1].end, waiter.close, listener.close:
            end()
        cluster.see_end(old)
    cluster.expect(sorted(cluster.nodes), 1, "side")
    assert sorted(cluster.nodes) in ask(cluster.gateway.port, "GROUP.INFO", "side")
    cluster.check_counts(*cluster.nodes.values())
    cluster.gateway.kill()
    for node in cluster.nodes.values():  # so that the next election is quick
        node.arguments = [word for word in node.arguments if word not in TOLERANT]
    cluster.restart_all()
    cluster.start(cluster.gateway)
    until("the gateway finds the group", lambda: works(cluster.gateway.port, "side:works"))
    cluster.check_counts(cluster.gateway)


def dead_machines(cluster):
    cluster.found(founders(cluster))
    cluster.create("side")
    cluster.do("leader", "transfer", 1)
    cluster.count_at(cluster.nodes[1], "side:")
    cluster.nodes[2].kill()
    new, = cluster.join()
    cluster.do("member", "replace", 2, new)
    until("its seat is given up", lambda: 2 not in [node["node"] for node in cluster.listed()["nodes"]])
    cluster.nodes[2].start()
    cluster.see_end(2)
    for lost in 3, new:  # each comes back as itself, with another address and key
        cluster.nodes[lost].kill()
        assert cluster.join(1, "--id", str(lost)) == [lost]
        cluster.do("member", "add", lost)
    cluster.check_counts()
    cluster.nodes.pop(1).kill()
    for node in cluster.nodes.values():
        until("they are a quorum", lambda: works(node.port) and works(node.port, "side:works"))
    cluster.check_counts(*cluster.nodes.values())


def the_new_machine_dies_too(cluster):
    """Each group changes in one succession, so those that stay are a quorum at every moment."""
    cluster.found(founders(cluster), gateway=True)
    for name in "one", "two":
        cluster.create(name)
    cluster.nodes.pop(3).kill()
    new, = cluster.join()
    members, first = sorted(cluster.nodes), cluster.nodes[1]
    until("the others go on", lambda: all(works(first.port, key) for key in ("works", "one:works", "two:works")))
    cluster.do("member", "replace", 3, new, "--group", "one")
    cluster.expect(members, 1, "one")
    assert new not in cluster.group()["members"]
    assert "remove it there first" in ask(first.port, "MEMBER.DISMISS", new)
    # A gateway learns of new members from `default`, which is about to lose its quorum.
    until("the gateway knows them", lambda: works(cluster.gateway.port, "one:k"))
    cluster.nodes[2].kill()  # now the node without a vote in `default` is needed for the quorum of `one`
    cluster.nodes[new].kill()
    cluster.nodes[new].start()
    until("its vote counts", lambda: works(cluster.gateway.port if cluster.protocol == "pbft" else first.port, "one:k"))
    cluster.start(cluster.nodes[2])
    cluster.do("member", "replace", 3, new)
    cluster.nodes.pop(new).kill()
    for key in "works", "one:works", "two:works":
        until(f"{key} is written", lambda: works(first.port, key))
    with open(first.log, encoding="utf-8") as log:
        changes = re.findall(r"group (\w+) has the members ([0-9,]+)", log.read())
    assert changes == [(name, ",".join(map(str, members))) for name in ("one", "two", "default")], changes


def killed_in_the_middle(cluster):
    seed = int(os.environ.get("LOCKSTEP_SEED", random.randrange(10**6)))
    print(f"LOCKSTEP_SEED={seed}")
    draw = random.Random(seed)
    cluster.found(founders(cluster))
    cluster.create("side")
    for old in 1, 2:
        new, machine = max(cluster.nodes) + 1, cluster.newcomer()
        for _ in range(3):
            machine.start()
            time.sleep(draw.uniform(0, 0.08))
            machine.kill()
        cluster.start(machine)
        cluster.nodes[new] = machine
        assert cluster.listed()["nodes"][-1]["node"] == new, "it has one seat"
        counter = cluster.count_at(cluster.nodes[3], "side:")
        command = cluster.begin("member", "replace", old, new)
        time.sleep(draw.uniform(0, 0.2))
        command.kill()
        command.communicate()
        victims = [cluster.nodes[3], *draw.sample([cluster.nodes[old], machine], draw.randint(0, 2))]
        for act in "kill", "start":
            for victim in victims:
                getattr(victim, act)()
        counter.join()
        until("it serves again", lambda: works(cluster.nodes[3].port, "side:works") and works(machine.port))
        cluster.nodes[old] = cluster.nodes.pop(old)  # not the contact: it may end now
        cluster.do("member", "replace", old, new)
        cluster.see_end(old)
        for name in "default", "side":
            cluster.expect(sorted(cluster.nodes), 1, name)
        assert int(ask(machine.port, "GET", counter.key)) - counter.count in (0, 1)


def groups_apart(cluster):
    cluster.found(3)
    cluster.create("all")
    cluster.create("solo", "MEMBERS", "2")
    cluster.do("member", "add", *cluster.join())
    cluster.expect([1, 2, 3, 4], 1, "all")
    cluster.refuses("no member left", "member", "remove", 2)
    cluster.expect([1, 2, 3, 4], 1, "all")
    cluster.refuses("node 1 is no member of group solo", "member", "replace", 1, 4, "--group", "solo")
    cluster.do("member", "replace", 4, 2, "--group", "solo")  # as when it is repeated
    cluster.expect([2], 0, "solo")
    for old, new in (2, 4), (4, 2):
        counter = cluster.count_at(cluster.nodes[old], "solo:")
        cluster.do("member", "replace", old, new, "--group", "solo")
        for node in 1, old:
            until("it forwards", lambda: ask(cluster.nodes[node].port, "SET", "solo:through", node) == "OK")
        counter.end()
        until("it lets the group go", lambda: not cluster.group("solo")["leaving"])
    cluster.check_counts(cluster.nodes[2])
    cluster.create("late")
    cluster.expect([1, 2, 3, 4], 1, "late")
    cluster.create("lost", "MEMBERS", "4")
    # A plan stays under way while its new member stands still.
    cluster.nodes[4].signal(signal.SIGSTOP)
    assert ask(cluster.nodes[2].port, "MEMBER.PLAN", "solo", "2,4") == "OK"
    cluster.nodes[4].kill()
    assert "being changed" in ask(cluster.nodes[2].port, "GROUP.DROP", "solo")
    cluster.refuses("member cancel", "member", "add", 3, "--group", "solo")
    cluster.do("member", "cancel")
    cluster.expect([2], 0, "solo")
    until("it is dropped", lambda: ask(cluster.nodes[2].port, "GROUP.DROP", "solo") == "OK")
    replace = ("member", "replace", 4, 1, "--group", "lost", "--timeout", "1ms")
    until("the advice for a lost group", lambda: "GROUP.DROP" in cluster.do(*replace, status=1))


def a_sharded_node_grows(cluster):
    """The balancer has given both new nodes a vote before the first one is added."""
    cluster.found(1)
    cluster.create("side")
    cluster.do("shard", "split", "--into", 2)
    cluster.join(2)
    until("they vote", lambda: cluster.group()["members"] == [1, 2, 3])
    cluster.do("shard", "pause")  # so that it moves no leader meanwhile
    until("all is calm", lambda: not any(group["planned"] for group in cluster.listed()["groups"]))
    cluster.do("member", "add", 3)
    cluster.do("member", "add", 2)
    cluster.expect([1, 2, 3], 1, "side")
    follower, = cluster.join()
    until("it follows", lambda: any(node["standing"] == "follower" for node in cluster.listed()["nodes"]))
    table = cluster.do("member", "list")
    assert "learner" in table and "follower" not in table, table
    assert "added to no group" in cluster.do("member", "add", follower)


def a_sharded_cluster_shrinks(cluster):
    cluster.found(2)
    cluster.do("shard", "set", "copies", 1)
    cluster.do("shard", "split", "--into", 2)
    assert "default: needs a node" in cluster.do("member", "drain", 2)
    assert "needs a node" not in (said := cluster.do("member", "remove", 2)), said
    cluster.expect([1], 0)


@contextlib.contextmanager
def overtaken(cluster, *words):
    """During the block, a full pipe holds the command at its first line of output. After that it must fail."""
    reading, writing = os.pipe()
    os.write(writing, b" " * fcntl.fcntl(writing, fcntl.F_GETPIPE_SZ))
    line = [PROGRAM, *map(str, words), "-p", str(cluster.contact())]
    with subprocess.Popen(line, stdout=writing, stderr=writing) as command, open(reading, encoding="utf-8") as output:
        os.close(writing)
        yield
        said = output.read().strip()
    assert command.returncode == 1 and "another change has replaced" in said, said


def rival_replacements(cluster):
    cluster.found(3)
    cluster.create("side")
    cluster.join(2)
    with overtaken(cluster, "member", "replace", 3, 5):
        until("the first group has changed", lambda: cluster.group("side")["members"] == [1, 2, 5])
        cluster.do("member", "replace", 3, 4)
    cluster.do("member", "replace", 3, 4)
    cluster.expect([1, 2, 4], 1)
    cluster.refuses("replaced or removed already", "member", "replace", 3, 5)
    cluster.expect([1, 2, 4], 1)
    cluster.do("member", "replace", 5, 4)
    for name in "default", "side":
        cluster.expect([1, 2, 4], 1, name)
    learner, successor = cluster.join(2)
    cluster.do("member", "replace", learner, successor)
    cluster.expect([1, 2, 4], 1)


def rival_additions(cluster):
    """The first command has changed only `default` when the second one looks which groups are on all nodes."""
    cluster.found(1)
    cluster.create("side")
    cluster.join(2)
    assert ask(cluster.contact(), "MEMBER.INTEND", "ADD", 2) == "OK"
    cluster.do("member", "add", 2, "--group", "default")
    cluster.do("member", "add", 3)
    cluster.expect([1, 3], 0, "side")
    cluster.restart_all()
    until("doctor misses node 2", lambda: "member add 2` has begun" in cluster.begin("doctor").communicate()[0])
    cluster.do("member", "add", 2)
    cluster.expect([1, 2, 3], 1, "side")


def a_rival_during_the_drain(cluster):
    cluster.found(3)
    cluster.create("side")
    cluster.do("shard", "split", "--into", 1)
    cluster.do("shard", "pause")
    cluster.join(2)
    with overtaken(cluster, "member", "replace", 3, 5):
        until("the drain has begun", lambda: "draining" in cluster.do("shard", "status"))
        cluster.do("member", "replace", 3, 4)
    assert "no further place" in cluster.do("member", "replace", 3, 5)
    cluster.expect([1, 2, 4], 1, "side")


def an_enrolment_meets_an_admission(cluster):
    cluster.found(3)
    machine = cluster.newcomer()
    replies = talk(cluster.contact(), f"MEMBER.ADMIT 4 127.0.0.1:{machine.port + PEERS_ABOVE}", "GROUP.ENROL 4")
    assert replies[0] == "OK" and "no node" in str(replies[1]), replies
    cluster.restart_all()
    for node in cluster.nodes.values():
        assert ask(node.port, "GROUP.CLIENTS") == []
    cluster.start(machine)
    assert ask(cluster.contact(), "GROUP.ENROL", 101) == "OK"
    cluster.do("member", "add", 4)


def an_admission_meets_an_enrolment(cluster):
    """Both commands are checked before either is executed."""
    cluster.found(3)
    machine = cluster.newcomer()
    for number, role in (4, ""), (5, " FOLLOWER"):
        replies = talk(cluster.contact(), f"GROUP.ENROL {number}",
                       f"MEMBER.ADMIT {number} 127.0.0.1:{machine.port + PEERS_ABOVE}{role}")
        assert replies[0] == "OK" and "gateway" in str(replies[1]), replies
    cluster.start(machine)
    cluster.do("member", "add", 6)


def is_refused_to_join_and_returns(cluster, founder):
    said = refused("server", "--data", founder.data, "--listen", f"127.0.0.1:{founder.port}",
                   "--join", f"127.0.0.1:{cluster.contact()}")
    assert "a cluster of the nodes 1,2,3" in said, said
    cluster.start(founder)


def a_founder_tries_to_join(cluster):
    cluster.found(3)
    cluster.nodes[3].kill()
    until("the others serve", lambda: works(cluster.contact()))
    cluster.join()
    assert ask(cluster.contact(), "MEMBER.PLAN", "default", "1,2,3,4") == "OK"
    until("it has four members", lambda: cluster.group()["members"] == [1, 2, 3, 4])
    is_refused_to_join_and_returns(cluster, cluster.nodes[3])


def a_founder_joins_after_k_fell(cluster):
    """It crashes as soon as it has written `joined`, so all that it has is still from before the change."""
    cluster.found(3)
    third = cluster.nodes[3]
    third.kill()
    crashed = shutil.copytree(third.data, third.data + "-crashed", ignore=shutil.ignore_patterns(".handover"))
    until("it is planned", lambda: ask(cluster.contact(), "MEMBER.PLAN", "default", "1,2,3", "K", 0) == "OK")
    until("k is 0", lambda: cluster.group()["k"] == 0)
    third.arguments = [*third.arguments[:third.arguments.index("--init")], "--join", f"127.0.0.1:{cluster.contact()}"]
    cluster.start(third)
    cluster.end()
    shutil.copy(os.path.join(third.data, "joined"), crashed)
    shutil.rmtree(third.data)
    os.rename(crashed, third.data)
    third.start()
    until("it listens", lambda: ask(third.port, "PING") == "PONG")
    group = cluster.group()
    assert (group["successions"], group["k"]) == (0, 1), group


def a_gateway_gets_new_keys(cluster):
    cluster.found(4, gateway=True)
    new, = cluster.join()
    cluster.do("member", "replace", 4, new)
    cluster.see_end(4)
    cluster.end()
    keys = os.path.join(cluster.gateway.data, "keys")
    for name in "secret", "node-5":
        os.remove(os.path.join(keys, name))
    run("keys", "new", "--dir", keys, "--id", "5")
    for node in cluster.nodes.values():
        shutil.copy(os.path.join(keys, "node-5"), os.path.join(node.data, "keys"))
    cluster.start(*cluster.nodes.values(), cluster.gateway)
    key = run("keys", "show", "--dir", keys)
    for number, node in cluster.nodes.items():
        assert key in str(ask(node.port, "MEMBER.LIST")), f"node {number} has the former key"
    assert not cluster.nodes[new].said("of gateway 5 whose proof")


def settings_of(node):
    listed = json.loads(ask(node.port, "MEMBER.LIST"))
    return listed["signatures"], {gateway["node"]: gateway["key"] for gateway in listed["gateways"]}


def all_change_options(cluster):
    """The nodes drop a gateway and begin to sign, and one of them has joined."""
    cluster.found(4, gateway=True)
    new, = cluster.join()
    cluster.do("member", "replace", 4, new)
    cluster.see_end(4)
    joined, keys = cluster.nodes[new], os.path.join(cluster.gateway.data, "keys")
    other = os.path.join(cluster.root, "other")
    run("keys", "new", "--dir", other, "--id", "101")
    shutil.copy(os.path.join(other, "node-101"), os.path.join(joined.data, "keys"))
    both = {5: run("keys", "show", "--dir", keys), 101: run("keys", "show", "--dir", other)}
    cluster.end()
    empty = os.path.join(cluster.root, "empty.conf")
    with open(empty, "w", encoding="utf-8") as file:
        file.write('gateways ""\n')
    for options, expected in [((), (False, {5: both[5]})),
                              (("--gateways", "101,5"), (False, both)),
                              (("--config", empty), (False, {})),
                              (("--signatures", "yes"), (True, {5: both[5]})),
                              (("--gateways", "101", "--signatures", "yes"), (True, {101: both[101]}))]:
        joined.start(*options)
        until("it listens", lambda: joined.process.poll() is not None or ask(joined.port, "PING") == "PONG")
        assert joined.process.poll() is None and settings_of(joined) == expected, options
        joined.kill()
    assert joined.said("serves gateway 5")
    assert "node-102" in refused(*joined.arguments, "--gateways", "102")
    said = subprocess.run([PROGRAM, *joined.arguments], env={**os.environ, "LOCKSTEP_OVERRIDE_JOINED": "yes"},
                          capture_output=True, text=True, check=False, timeout=30)
    assert said.returncode != 0 and "LOCKSTEP_GATEWAYS" in said.stderr, said

    for node in cluster.nodes.values():
        kept = node.arguments if node is joined else node.arguments[:node.arguments.index("--gateways")]
        node.arguments = [*kept, "--signatures", "yes", "--gateways", ""]
    cluster.start(*cluster.nodes.values())
    cluster.do("leader", "transfer", new)
    later, = cluster.join()
    assert settings_of(cluster.nodes[later]) == settings_of(joined) == (True, {})
    cluster.nodes[later].kill()
    cluster.nodes[later].start("--signatures", "no")
    until("it has its own value", lambda: ask(cluster.nodes[later].port, "PING") == "PONG")
    assert settings_of(cluster.nodes[later]) == (False, {})
    cluster.nodes.pop(later).kill()

    # The stored key must not stand in the way of a new one. Without node 3, a quorum needs the node that has joined.
    for name in "secret", "node-5":
        os.remove(os.path.join(keys, name))
    run("keys", "new", "--dir", keys, "--id", "5")
    assert ask(joined.port, "GROUP.ENROL", 5, run("keys", "show", "--dir", keys)) == "OK"
    cluster.nodes.pop(3).kill()
    cluster.gateway.arguments = [*cluster.gateway.arguments, "--signatures", "yes"]
    cluster.start(cluster.gateway)
    assert not joined.said("of gateway 5 whose proof")


def the_only_copy_tries_to_join(cluster):
    cluster.found(3)
    until("it is paused", lambda: cluster.begin("shard", "pause").wait() == 0)
    cluster.do("shard", "split", "--into", 2)
    cluster.do("member", "remove", 1, 2, "--group", "shard-1", "--k", 0)
    third = cluster.nodes[3]
    until("shard-1 has a key", lambda: ask(third.port, "SET", "b", "kept") == "OK")
    third.kill()
    until("it is planned", lambda: ask(cluster.contact(), "MEMBER.PLAN", "default", "1,2", "K", 0, "STAY") == "OK")
    until("it has two members", lambda: cluster.group()["members"] == [1, 2])
    is_refused_to_join_and_returns(cluster, third)
    until("the key is there", lambda: ask(third.port, "GET", "b") == "kept")


def refusals(cluster):
    cluster.found(3, gateway=True)
    cluster.refuses("gateway 4 compares the answers of 3 members", "member", "remove", 3, "--k", 0)
    cluster.refuses("4 is a gateway", "member", "remove", 4)
    cluster.gateway.kill()
    cluster.do("member", "drain", 3, "--group", "default", status=2)
    for words in ["add"], ["add", "x"], ["replace", 1], ["remove", 1, 1], ["list", "--k", 1], ["grow"]:
        cluster.do("member", *words, status=2)
    cluster.refuses("no node 9", "member", "remove", 9)
    cluster.refuses("no group", "member", "list", "--group", "none")
    cluster.refuses("--k 0", "member", "remove", 3)
    cluster.refuses("no member", "leader", "transfer", 9)
    twin = subprocess.run([PROGRAM, *cluster.newcomer("--id", "2").arguments], capture_output=True, text=True,
                          timeout=30)
    assert "is running" in twin.stderr and twin.returncode == 2, f"systemd is not to try that again: {twin}"
    stranger = cluster.machine("server")
    cluster.start(stranger)
    stranger.kill()
    assert "another cluster" in refused(*stranger.arguments, "--join", f"127.0.0.1:{cluster.contact()}")
    cluster.join()
    cluster.nodes[5].kill()
    os.truncate(os.path.join(cluster.nodes[5].data, "joined"), 100)
    assert "--join" in refused(*cluster.nodes[5].arguments[:-2])
    cluster.start(cluster.nodes[5])
    until("it is seen", lambda: cluster.listed()["nodes"][-1]["up"])
    cluster.refuses("`lockstep member replace 3 5`", "member", "replace", 5, 3)
    cluster.refuses("`lockstep member replace 3 5 --group default`", "member", "replace", 5, 3, "--group", "default")
    cluster.do("member", "remove", 5)
    cluster.see_end(5)
    until("it is not listed", lambda: len(cluster.listed()["nodes"]) == 3)
    cluster.refuses("cannot be used again", "member", "add", 5)
    assert "used again" in refused(*cluster.newcomer("--id", "5").arguments)
    cluster.nodes[3].kill()
    until("it is missed", lambda: not cluster.listed()["nodes"][2]["up"])
    cluster.refuses("quorum", "member", "remove", 2, "--k", 0)
    cluster.refuses("down", "leader", "transfer", 3)
    assert cluster.group()["successions"] == 0


def a_leader_steps_down(cluster):
    cluster.tolerant = True
    cluster.found(3)
    before = cluster.group()["leader"]
    cluster.count_at(cluster.nodes[before])
    cluster.do("leader", "transfer")
    group = cluster.group()
    assert group["leader"] != before
    rows = json.loads(run("status", "-o", "json", "-p", str(cluster.contact())))
    assert max(row["groups"][0]["instance"] for row in rows) == group["successions"] > 0, rows
    leader = cluster.nodes.pop(group["leader"])
    leader.signal(signal.SIGTERM)
    assert leader.process.wait(40) == 0
    until("it has handed over", lambda: cluster.group()["successions"] > group["successions"])
    cluster.check_counts(*cluster.nodes.values())


def readiness(port):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=40)
    try:
        connection.request("GET", "/readyz")
        return connection.getresponse().read().decode()
    finally:
        connection.close()


def probes_and_a_new_process(cluster):
    cluster.found(1)
    http_port = cluster.first_port + 9
    node = cluster.nodes[cluster.join(1, "--http-port", str(http_port))[0]]
    assert "no member yet" in readiness(http_port)
    cluster.do("member", "add", 2)
    until("ready", lambda: readiness(http_port) == "ok\n")
    cluster.count_at(node)
    cluster.do("member", "remove", 2)
    until("not ready", lambda: "leaves its cluster" in readiness(http_port))
    assert "node 2 stays in group default for 1 of" in cluster.do("member", "list")
    cluster.nodes[2] = Process(node.log, *node.arguments)
    cluster.processes.append(cluster.nodes[2].start("--take-over"))
    assert node.process.wait(40) == 0
    cluster.check_counts(cluster.nodes[1])
    cluster.see_end(2)


def with_tls_and_a_password(cluster):
    folder = os.path.join(cluster.root, "tls")
    run("certificates", "--dir", folder)

    def secured(node, password):
        return ["--port", "0", "--tls-port", str(cluster.first_port + node - 1), "--tls-cluster", "yes",
                "--tls-ca-cert-file", f"{folder}/ca.crt", "--tls-cert-file", f"{folder}/node-{node}.crt",
                "--tls-key-file", f"{folder}/node-{node}.key", "--requirepass", password]

    cluster.nodes[1] = cluster.machine("server", *secured(1, "right")).start()
    with mock.patch.dict(os.environ, LOCKSTEP_CLI_USER="admin"):  # its own password is not that user's
        second = cluster.newcomer(*secured(2, "right")).start()
    until("it is admitted", lambda: second.said("is admitted"))
    assert "password" in refused(*cluster.newcomer(*secured(3, "wrong")).arguments)
    client = ["--cacert", f"{folder}/ca.crt", "--cert", f"{folder}/client.crt", "--key", f"{folder}/client.key"]
    cluster.refuses("REDISCLI_AUTH, and a user into LOCKSTEP_CLI_USER", "member", "list", *client)
    with mock.patch.dict(os.environ, REDISCLI_AUTH="right"):
        assert "members 2, k = 0, leader 2" in cluster.do("member", "replace", 1, 2, *client)
    cluster.see_end(1)


def with_users(cluster):
    """They hold at a node before it is a member, and after."""
    cluster.found(1)
    admin = Line(cluster.contact())
    for rules in "admin on >a ~* +@all", "app on >b ~app:* +@all -@dangerous", "default off":
        admin.ask("ACL", "SETUSER", *rules.split())
    with mock.patch.dict(os.environ, REDISCLI_AUTH="a", LOCKSTEP_CLI_USER="admin"):
        port = cluster.newcomer().start().port
        until("it knows the users", lambda: ask(port, "AUTH", "app", "b") == "OK")
        Session(port).expect("GET app:a", "-NOAUTH").close()
        app = Session(port, "app b")
        for line in "DEL other", "MEMBER.LIST", "BACKUP.LOG 0 0 1", "GROUP.DROP side", "LOCKSTEP JOURNAL 0 1":
            app.expect(line, "-NOPERM")
        cluster.do("member", "add", 2)
        cluster.do("member", "remove", 2)
    app.expect("SET app:a 1", "OK")
    admin.ask("ACL", "SETUSER", "app", "-set")
    until("the removed node hears of it", lambda: app("SET app:a 1").startswith("-NOPERM"))


def up_copes(cluster):
    up = Up(cluster.root, cluster.first_port)
    cluster.processes.append(up)
    run("member", "remove", "1", "--k", "0", "-p", str(up.port))
    until("it is left alone", lambda: up.said("was removed from the cluster; it is not started again"))
    up.signal(signal.SIGINT)
    assert up.process.wait(40) == 0
    up.start()
    until("ready", lambda: up.said(f"ready: redis-cli -p {up.port + 1}"))


TESTS = {one_to_seven_and_back: "raft paxos", four_to_seven_and_back: "pbft", all_exchanged: "raft paxos pbft",
         dead_machines: "raft paxos pbft", killed_in_the_middle: "raft paxos pbft", groups_apart: "raft",
         the_new_machine_dies_too: "raft paxos pbft", a_sharded_node_grows: "raft", a_sharded_cluster_shrinks: "raft",
         rival_replacements: "raft", a_rival_during_the_drain: "raft", an_enrolment_meets_an_admission: "raft",
         an_admission_meets_an_enrolment: "raft", rival_additions: "raft",
         refusals: "raft", a_leader_steps_down: "raft paxos", probes_and_a_new_process: "raft",
         with_tls_and_a_password: "raft", with_users: "raft", up_copes: "raft",
         a_founder_tries_to_join: "raft", the_only_copy_tries_to_join: "raft", a_founder_joins_after_k_fell: "raft",
         a_gateway_gets_new_keys: "pbft", all_change_options: "pbft"}


def attempt(test, protocol):
    cluster, begin = Machines(tempfile.mkdtemp(prefix="lockstep-members-"), protocol), time.monotonic()
    try:
        test(cluster)
    except BaseException:
        print(f"FAILED {test.__name__}:{protocol}; logs and data stay in {cluster.root}")
        raise
    finally:
        cluster.end()
    shutil.rmtree(cluster.root, ignore_errors=True)
    print(f"ok {test.__name__}:{protocol} ({time.monotonic() - begin:.1f} s)", flush=True)


def main():
    chosen = [(test, protocol) for test, protocols in TESTS.items() for protocol in protocols.split()
              if len(sys.argv) == 1 or {test.__name__, f"{test.__name__}:{protocol}"} & set(sys.argv)]
    assert chosen, __doc__
    for test, protocol in chosen:
        attempt(test, protocol)


if __name__ == "__main__":
    main()
