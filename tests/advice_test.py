#!/usr/bin/python3
# test: long unsanitized timeout=600
"""The advice of `lockstep doctor`, followed to the letter, mends each finding.

Each case produces a fault in a cluster of its own, and says which condition of the advice holds. The commands are taken
from doctor's output. Afterwards doctor must find nothing, and the data must be whole. The test fails if a finding of
src/tools/watch/findings.h has no case, or is missing in the manual.

usage: advice_test.py [CASE]...
"""
import concurrent.futures
import contextlib
import fcntl
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback

from advice_pbft import PBFT_CASES
from advice_ports import PORT_CASES
from advice_site import PATIENCE_S, Site, followed
from cold_upgrade_test import unpacked
from support.program import PROGRAM
from support.resp import Client, ask, talk
from support.rot import falsify_log, flip
from support.waiting import until
from watching_cluster import Network, lockstep

SOURCE = pathlib.Path(__file__).resolve().parent.parent
CASES = [*PORT_CASES, *PBFT_CASES]


def case(function):
    CASES.append(function)
    return function


def join(site, number, options=""):
    node = site[number]
    node.start(f"--join {site[1].address} {options}")
    until("it is a learner", lambda: node.status().get("groups", [{}])[0].get("applied"), PATIENCE_S)
    site.listed.append(node)
    return node


def replaced(site, old, new):
    """The operator switches off the old machine, and lists the new one."""
    old.end()
    site.listed = [node for node in site.listed if node is not old] + [site[new]]


def certificates(site, *words):
    assert lockstep("certificates", "--dir", site.folder / "tls", *words).returncode == 0


def tls_options(site, node):
    for ending in ("crt", "key"):
        shutil.copy(site.folder / f"tls/node-{node.number}.{ending}", node.folder / f"own.{ending}")
    return {"tls_ca_cert_file": site.folder / "tls/ca.crt", "tls_cert_file": "own.crt", "tls_key_file": "own.key"}


# ---- nodes that are down ----


def grown_cluster(site):
    """Node 1 began alone, so with an empty directory its options would found a cluster."""
    one, = site.start(1)
    for number in (2, 3):
        join(site, number)
    until("the members are added", lambda: lockstep("member", "add", 2, 3, "-a", one.address).returncode == 0)
    one.kill()
    one.lose_disk()
    return one


@case
def a_disk_is_lost(site):
    grown_cluster(site)
    site.follow("down", "disk is lost")
    site.check_mended()
    site[1].kill()
    site.follow("down", "is intact")


@case
def a_second_cluster_was_founded(site):
    one = grown_cluster(site)
    one.start("--cluster-name other")  # under the same name it would stop by itself
    one.insist("SET", "stray", "1")
    site.follow("two-clusters", "should be node 1")
    assert list(one.folder.glob("*.other-cluster.*/identity"))


@case
def a_standby_site_was_promoted(site):
    one, = site.start(1)
    replica, successor = site[2], site[3]
    replica.start(f"--join {one.address} --replica")
    replica.insist("SET", "seen", "1")
    replica.insist("SAVE")
    replica.kill()
    promoted = site.folder / "promoted"
    assert lockstep("recover", replica.data, "--former-nodes", 1, "--promote", "--data", promoted).returncode == 0
    assert [path.name for path in promoted.glob("node-*")] == ["node-1"], "the replica counts as a lost node"
    shutil.copytree(promoted / "node-1", successor.data, dirs_exist_ok=True)
    successor.start()
    site.await_only("superseded")
    status = lockstep("status", "-a", one.address)
    assert status.returncode == 1 and "a standby site was promoted" in status.stdout, status
    site.follow("superseded", "have moved")
    site.listed = [successor]


@case
def a_founder_of_a_grown_cluster_loses_its_disk(site):
    one, _, _ = site.start(3)
    join(site, 4)
    until("the member is added", lambda: lockstep("member", "add", 4, "-a", one.address).returncode == 0)
    one.kill()
    one.lose_disk()
    site.follow("down", "disk is lost")
    site.check_mended()
    one.kill()
    site.follow("down", "is intact")


@case
def a_service_loses_its_disk(site):
    site.service = True
    one, _, _ = site.start(3, protocol="paxos")
    one.kill()
    one.lose_disk()
    site.follow("down", "disk is lost")
    assert "systemctl start lockstep" in site.said


@case
def a_machine_is_gone(site):
    one, _, _ = site.start(3)
    one.kill()
    site.follow("down", "machine is gone")
    replaced(site, one, 4)


@case
def two_of_three_are_down(site):
    """The causes come first, and the groups that suffer from them share one finding."""
    one, two, three = site.start(3)
    for number in range(30):
        three.create_group(f"g{number}")
    until("node 3 has all groups", lambda: len(three.status().get("groups", [])) == 31)
    one.kill()
    two.kill()
    site.await_only("down", "down", "no-quorum")
    assert "default, g0, g1 and 28 more: node 1 is down, node 2 is down" in site.said
    assert "disk is lost" not in site.said
    site.follow("no-quorum", "is intact")


def lose_majority(site, count):
    nodes = site.start(count)
    survivors = nodes[count // 2 + 1:]
    for node in survivors:
        until("the survivor has the data", lambda node=node: ask(node.port, "GET", "kept:4") == "value 4")
    for node in nodes[:count // 2 + 1]:
        node.kill()
    site.follow("no-quorum", "recover a cluster", f"node {count // 2 + 1} is down")
    site.listed = survivors[:1]


@case
def three_of_five_are_lost(site):
    lose_majority(site, 5)


@case
def a_service_loses_its_majority(site):
    site.service = True
    lose_majority(site, 3)
    hint = re.search(r"lockstep up .*", (site[3].folder / "log").read_text())
    assert shlex.split(hint[0])[3] == f"{site[3].data}/recovered", hint


@case
def a_stored_prefix_hides_keys(site):
    """Release 1.0 wrote the sample: `app:` under Paxos, and a younger group for `app:cache:` within it."""
    one, = site.prepare(1)
    with unpacked("nested-11.tar.xz", "raft") as root:
        shutil.copytree(f"{root}/data/node-1", one.data, dirs_exist_ok=True)
    one.start()
    site.store()
    site.await_only("hidden-keys")
    read = "MGET", "app:1", "app:cache:1", "app:cache:2"
    assert ask(one.port, *read) == ["outer", None, "inner"]
    site.follow("hidden-keys", "group cache may be deleted")
    until("the hidden key is back", lambda: ask(one.port, *read) == ["outer", "hidden", None], PATIENCE_S)


@case
def a_group_loses_its_only_member(site):
    one, _, three = site.start(3)
    one.create_group("single", "MEMBERS", "3")
    until("node 3 has the group", lambda: len(three.status().get("groups", [])) == 2)
    three.kill()
    three.lose_disk()
    site.follow("down", "disk is lost")
    site.follow("no-quorum", "do without", "group single")


@case
def nobody_has_init(site):
    for node in site.prepare(3):
        node.start()
    site.follow("not-formed", "new cluster")
    site.store()


@case
def restarts_are_no_fault(site):
    certificates(site)
    for node in site.prepare(3, init="yes", tls_cluster="yes"):
        node.configure(**tls_options(site, node))
        node.start()
    site.store()
    for _ in range(4):
        site[3].kill()
        site.follow("down", "is intact")
        assert "certificate" not in site.said
        until("it is back", lambda: [peer["connected"] for peer in site[3].status().get("peers", [])] == [True] * 2)
    assert not any(peer["flapping"] for peer in until("node 1 answers", site[1].status)["peers"])


# ---- the network ----


@case
def a_node_is_cut_off(site):
    _, _, three = site.start(3)
    certificates(site)
    three.kill()
    three.configure(tls_cluster="yes", **tls_options(site, three))
    three.start()
    site.await_only("cut-off")
    site.follow("cut-off", "has tls-cluster yes")


@case
def a_process_hangs(site):
    _, two, _ = site.start(3)
    os.kill(two.pid, signal.SIGSTOP)
    site.follow("gray-peer", "process hangs", "node 2 ")


@case
def a_link_is_long(site):
    network = Network(0.14)
    site.start(3, network)
    network.slow = [{1, 3}]
    site.follow("bad-link", "distance", "nodes 1 and 3")


class Congested:
    """For Network.slow: once `begin` is called, the connections of one node that exist by then are slow."""

    def __init__(self):
        self.seen, self.slow = {}, []

    def __contains__(self, pair):
        self.seen[id(pair)] = pair
        return any(pair is slow for slow in self.slow)

    def begin(self, number):
        self.slow = [pair for pair in list(self.seen.values()) if number in pair]


@case
def reads_do_not_get_through(site):
    network = Network(0.7)
    network.slow = Congested()
    one, _, _ = site.start(3, network, election_timeout="8s", request_timeout="20s")
    leader = until("a leader is known", lambda: one.status().get("groups", [{}])[0].get("leader"))
    network.slow.begin(leader % 3 + 1)
    site.await_must_stay(leader, f"node {leader % 3 + 1} ")
    site.follow("no-read", "restart", f"node {leader % 3 + 1}")


@case
def no_election_is_held(site):
    nodes = site.start(3)
    for node in nodes:
        node.kill()
    for node in nodes:
        node.start("--election-timeout 600s --request-timeout 1200s")
    for name, _, remedies in site.await_only(*["no-leader"] * 3):
        site.run(name, *remedies.values())


@case
def a_wrong_address_is_advertised(site):
    _, two, three = site.start(3)
    three.kill()
    three.start(f"--advertise {two.address}")
    site.listed.remove(three)
    site.await_must_stay(3, "its groups are not known")
    site.follow("not-asked", "wrong address", "node 3 ")


@case
def a_clock_is_wrong(site):
    site.start(3)[1].suffer(clock_s=-90)
    site.follow("wrong-clock", "installed", "node 2 ")


# ---- members ----


@case
def a_learner_was_forgotten(site):
    site.start(3)
    join(site, 4)
    site.follow("learner", "another member")


def interrupt(site, first, members, *words):
    """Kills `lockstep member WORDS` between two groups. Its output is a full pipe, so it hangs at its first line, which
    is about the group `first`."""
    def changed():
        return any(group["name"] == first and group.get("member_ids") == members
                   for group in site[2].status().get("groups", []))

    def attempt():
        reading, writing = os.pipe()
        os.write(writing, bytes(fcntl.fcntl(writing, fcntl.F_GETPIPE_SZ)))
        with subprocess.Popen([PROGRAM, "member", *map(str, words), "-a", site[2].address], stdout=writing) as command:
            try:
                until("it has failed, or changed a group", lambda: command.poll() is not None or changed(), PATIENCE_S)
            finally:
                command.kill()
                os.close(reading)
                os.close(writing)
        return changed()
    until(f"group {first} is changed", attempt, PATIENCE_S)
    site.await_only("unfinished-change")


def await_members(site, **expected):
    until(f"the members are {expected}", lambda: expected == {
        group["name"]: group.get("member_ids") for group in site[2].status().get("groups", [])}, PATIENCE_S)


def cluster_with_groups(site):
    one, _, _ = site.start(3)
    one.create_group("orders")
    one.create_group("pair", "MEMBERS", "1,2")
    await_members(site, default=[1, 2, 3], orders=[1, 2, 3], pair=[1, 2])


@case
def an_addition_was_interrupted(site):
    cluster_with_groups(site)
    join(site, 4)
    interrupt(site, "default", [1, 2, 3, 4], "add", 4)
    site.follow("unfinished-change", "finish", "has not changed group orders yet")
    await_members(site, default=[1, 2, 3, 4], orders=[1, 2, 3, 4], pair=[1, 2])
    until("a group is changed on purpose",
          lambda: lockstep("member", "remove", 4, "--group", "orders", "-a", site[2].address).returncode == 0)


@case
def a_removal_was_interrupted(site):
    cluster_with_groups(site)
    interrupt(site, "orders", [1, 2], "remove", 3, "--k", 0)
    site.follow("unfinished-change", "finish", "has not changed group default yet")
    await_members(site, default=[1, 2], orders=[1, 2], pair=[1, 2])
    site.listed.pop().end()


@case
def a_replacement_was_interrupted(site):
    """After `member cancel` the nodes have no note of the command, but the members still show what it was."""
    cluster_with_groups(site)
    join(site, 4)
    interrupt(site, "orders", [2, 3, 4], "replace", 1, 4)
    site.follow("unfinished-change", "give it up", "has not changed groups default and pair yet")
    await_members(site, default=[1, 2, 3], orders=[2, 3, 4], pair=[1, 2])
    site.follow("unfinished-change", "finish", "taken the place of node 1")
    site.listed.pop(0).end()


def change(site, *words):
    until(f"{words} succeeds", lambda: lockstep(*words, "-a", site[1].address).returncode == 0, PATIENCE_S)


@case
def a_drain_takes_a_vote(site):
    site.start(5)
    change(site, "shard", "split", "--into", 1)
    change(site, "member", "drain", 5)
    site.follow("degraded", "drain of node 5", "set up to survive 2")
    until("the vote returns", lambda: site[1].status().get("groups", [{}])[0].get("k") == 2, PATIENCE_S)
    change(site, "member", "drain", 4)
    site.follow("degraded", "need not survive more")


@case
def a_prefix_outgrows_its_node(site):
    one, = site.start(1)
    one.insist("CONFIG", "SET", "maxmemory", "4mb")
    change(site, "shard", "split", "--into", 2)
    change(site, "shard", "together", "jobs:")
    for number in range(25):
        one.insist("SET", f"jobs:{number}", "x" * 100_000)
    site.follow("large-prefix", "need not be in one shard", "prefix jobs:")


@case
def transactions_cross_shards(site):
    one, = site.start(1)
    change(site, "shard", "split", "--into", 2)
    for number in range(200):
        assert ask(one.port, "SINTER", f"-my $jobs:{number}", "-my $jobs:all") == []
    site.follow("crossing-prefix", "one shard can hold", "prefix -my $jobs:")


@case
def the_cluster_outgrows_a_group(site):
    one, = site.start(1)
    one.insist("GROUP.CREATE", "orders", "PROTOCOL", "raft", done=lambda: "orders" in str(ask(one.port, "GROUP.LIST")))
    change(site, "shard", "split", "--into", 1)
    for number in 2, 3:
        join(site, number)
    site.follow("small-group", "three members", "group orders")


@case
def one_zone_has_a_quorum(site):
    for number, zone in enumerate("aabc", 1):
        site[number].configure(zone=zone)
    site.start(3)
    site.follow("failure-domain", "node 2 can move", "zone a")
    replaced(site, site[2], 4)


def stuck_reconfiguration(site):
    one, _, _ = site.start(3)
    four = join(site, 4)

    def planned():
        """A new member must seem to be up, and so may not have been stopped for long."""
        os.kill(four.pid, signal.SIGSTOP)
        if "ERR" not in str(ask(one.port, "MEMBER.PLAN", "default", "1,2,3,4")):
            return one.status().get("groups", [{}])[0].get("planned_ids")
        if one.status().get("groups", [{}])[0].get("planned_ids"):
            return True
        os.kill(four.pid, signal.SIGCONT)
        ask(four.port, "GET", "kept:0")
        return False
    until("the reconfiguration is pending", planned, PATIENCE_S)
    four.kill()
    site.await_remedy("down", "is intact")
    site.await_must_stay(2, "a reconfiguration is in progress")
    return four


@case
def a_reconfiguration_is_finished(site):
    stuck_reconfiguration(site)
    site.follow("unfinished-change", "finish")
    assert "member add 4" in site.said


@case
def a_reconfiguration_is_given_up(site):
    four = stuck_reconfiguration(site)
    site.listed.remove(four)
    site.follow("unfinished-change", "give it up")
    site.follow("down", "not needed")


@case
def a_member_waits_for_the_others(site):
    network = Network(3600)
    _, _, three = site.start(3, network)
    three.kill()
    three.lose_disk()
    network.slow = [{2, 3}]
    three.start()
    steps = site.await_remedy("no-vote", "wait")
    site.await_must_stay(1, "node 3 does not vote")
    network.slow = []
    site.run("no-vote", steps)


@case
def a_node_gives_wrong_answers(site):
    one, two, three = site.prepare(3, init="yes", gateways=6)
    (three.folder / "script").write_text("lie\n")
    for node in (one, two, three):
        node.start("--adversary script" if node is three else "")
    gateway = site[6]
    del gateway.options["log-size"]
    gateway.configure(id=6, peers=one.options["peers"], vote=3)
    gateway.start(kind="gateway")
    site.listed = [gateway, one, two, three]
    site.store()
    until("it lies", lambda: ask(gateway.port, "INCR", "n") and "wrong-answers" in str(site.findings()), PATIENCE_S)
    site.follow("wrong-answers", "out of service")
    replaced(site, three, 4)


@case
def two_members_differ(site):
    one, two = site.start(2)
    one.insist("SET", "balance", "1000-exactly")
    two.kill()
    falsify_log(two.data, b"1000-exactly")
    two.start()
    until("it has executed that",
          lambda: "0000-exactly" in (talk(two.port, "READONLY", "GET balance") or []), PATIENCE_S)
    for node in (one, two):
        node.insist("LOCKSTEP", "SCRUB")
    steps = site.await_remedy("data-differs", "written again")
    one.insist("SET", "balance", "1000")
    site.run("data-differs", steps)


# ---- disks ----


@case
def a_file_has_rotted(site):
    one, = site.start(1)
    flip(one.data / "identity", 100)
    one.insist("LOCKSTEP", "SCRUB")
    until("it is repaired", lambda: one.status()["scrub"]["repaired_files"], PATIENCE_S)
    site.follow("rot", "is sound")


@case
def a_disk_is_slow(site):
    one, = site.start(1)
    one.suffer(write_ms=40)
    site.store()
    site.store()
    site.follow("slow-disk", "stays slow")


@case
def a_disk_stalls(site):
    site[3].type('WATCHING_DISK="$PWD/second"')
    one, _, three = site.start(3, disk_inline_size=0, mirror="second")
    until("node 3 has filled its mirror", lambda: "mirror_status:ok" in str(ask(three.port, "INFO")), PATIENCE_S)
    three.suffer(write_ms=10**6)
    one.insist("SET", "more", "1")
    site.await_must_stay(1, "node 3 has a stalled disk")
    told = re.compile(r"for a write to \S*second, .* take its device offline")
    until("its log says what to do", lambda: told.search((three.folder / "log").read_text()), PATIENCE_S)
    (three.folder / "second").rename(three.folder / "second.unmounted")
    until("the mirror is away", lambda: "mirror_status:away" in str(ask(three.port, "INFO")), PATIENCE_S)
    assert three.status()["disk"]["waiting_us"] > 0, "the write still waits for it"
    site.follow("stalled-disk", "does not recover", f"for a write to {(three.folder / 'second').resolve()}")
    assert "mirror" not in until("node 3 answers", three.status, PATIENCE_S)


def mount(site, node, size):
    """A file system of its own, of which the node knows that it is tmpfs only without `size`."""
    node.type(f'mount -t tmpfs -o size={size or "64m"} none "$LOCKSTEP_DATA"')
    site.mounts.append(node.data)
    if not size:
        node.type("unset WATCHING_NO_TMPFS")


def fill(node, left):
    room = os.statvfs(node.data)
    with open(node.data / "ballast", "wb") as ballast:
        os.posix_fallocate(ballast.fileno(), 0, room.f_bavail * room.f_frsize - left)


@case
def little_room_is_left(site):
    mount(site, site[1], "32m")
    fill(site.start(1)[0], 3 << 20)
    site.follow("little-room", "no room")


@case
def a_directory_is_full(site):
    mount(site, site[1], "32m")
    one, = site.start(1)
    fill(one, 3 << 20)
    keys = iter(range(10**6))
    until("a write is refused", lambda: ask(one.port, "SET", str(next(keys)), "x" * 400_000) != "OK")
    site.follow("full-directory", "no room")


@case
def the_directory_of_one_member_is_full(site):
    mount(site, site[3], "32m")
    one, _, three = site.start(3)
    fill(three, 3 << 20)
    keys = iter(range(10**6))
    until("node 3 is full", lambda: ask(one.port, "SET", str(next(keys)), "x" * 400_000)
          and three.status().get("disk", {}).get("log_room_bytes", 1 << 20) < 1 << 20
          and "full-directory" in str(site.findings()), PATIENCE_S)
    site.await_must_stay(2, "node 3 has a full disk")
    site.follow("full-directory", "no room")


@case
def a_checkpoint_fails(site):
    mount(site, site[1], "48m")
    one, = site.start(1)
    one.insist("SETRANGE", "large", 12 << 20, "x", done=lambda: ask(one.port, "EXISTS", "large") == 1)
    fill(one, 9 << 20)
    until("the checkpoint fails", lambda: ask(one.port, "BGSAVE") and "checkpoint-failed" in str(site.findings()))
    site.follow("checkpoint-failed", "no room")


@case
def the_data_is_on_tmpfs(site):
    mount(site, site[1], None)
    one, = site.start(1)
    one.type("export WATCHING_NO_TMPFS=1")
    site.follow("data-on-tmpfs", "matters")


@case
def a_mirror_is_gone(site):
    one, = site.start(1, mirror="second")

    def is_filled():
        return all(side["current"] for side in one.status()["mirror"])

    until("the mirror is filled", is_filled, PATIENCE_S)
    (one.folder / "second").rename(one.folder / "taken-out")
    site.follow("mirror-degraded", "is missing")
    until("the mirror is filled again", is_filled, PATIENCE_S)


# ---- routes ----


@case
def the_outbox_of_a_route_has_the_wrong_type(site):
    one, = site.start(1)
    assert Client(one.port)("SET route-out:r text", "ROUTE.SET r FROM QUEUE q TO MQTT t") == ["OK", "OK"]
    site.follow("route-stuck", "no longer needed")


# ---- transactions ----


@case
def a_transaction_is_left_open(site):
    one, = site.start(1)
    site.clients = [Client(one.port)]
    assert site.clients[0]("TX.BEGIN LEASE 600000", "SET kept:0 other") == ["OK", "OK"]
    one.suffer(clock_s=90)
    site.follow("long-transaction", "given it up")


@case
def a_transaction_is_in_doubt(site):
    one, two, three = site.start(3, request_timeout="2s")
    one.create_group("home", "MEMBERS", "1,2", "PREFIX", "home:")
    one.create_group("part", "MEMBERS", "1,3", "PREFIX", "part:")

    def left_in_doubt():
        for key in ("home:a", "part:a"):
            one.insist("SET", key, 0)
        os.kill(two.pid, signal.SIGSTOP)
        if "is in doubt" in str(Client(one.port).multi("INCR home:a", "INCR part:a")):
            return True
        os.kill(two.pid, signal.SIGCONT)
        return False
    until("a transaction is in doubt", left_in_doubt, PATIENCE_S)
    two.kill()
    site.follow("in-doubt", "is intact")
    until("both parts are alike", lambda: (ask(three.port, "GET", "part:a"), ask(two.port, "GET", "home:a"))
          in (("0", "0"), ("1", "1")), PATIENCE_S)


@case
def a_participant_does_not_confirm(site):
    one = site[1]
    one.type(f"cc -shared -fPIC -I{SOURCE}/include -o outbox.so {SOURCE}/examples/participant.c")
    one.type("mkdir -p box/prepared box/committed; export LOCKSTEP_PARTICIPANT='outbox ./outbox.so box'")
    site.start(1)
    # The node keeps the old folder open, and so cannot commit there any more.
    one.type("rmdir box/committed; mkdir box/committed; CONNECTION='./outbox.so box'")
    client = Client(one.port)
    _, _, name = client("TX.BEGIN LEASE 600000", "SET sent 1", "TX.ENLIST outbox")
    (one.folder / "box/prepared" / name).touch()
    client.send("TX.COMMIT")
    until("it is committed", lambda: "committed" in str(ask(one.port, "TX.LIST")))
    one.suffer(clock_s=90)
    site.follow("unconfirmed-transaction", "has changed")
    until("the file is committed", (one.folder / "box/committed" / name).exists, PATIENCE_S)


# ---- certificates ----


def with_certificate(site, *words):
    certificates(site, *words)
    return site.start(1, tls_port=site[2].port, **tls_options(site, site[1]))[0]


@case
def a_certificate_expires(site):
    with_certificate(site, "--days", 3)
    site.follow("certificate", "made the certificate")


@case
def a_reload_fails(site):
    one = with_certificate(site)
    one.type("cp $CA_DIRECTORY/node-2.crt own.crt; kill -HUP $PID")
    site.follow("certificate-not-reloaded", "made the certificate")


# ---- settings ----


@case
def timeouts_do_not_fit(site):
    one, two, _ = site.start(3)
    for node, options in ((one, "--request-timeout 1s"), (two, "--heartbeat 600ms --election-timeout 2s")):
        node.kill()
        node.start(options)
    site.follow("request-timeout-short", "raise")
    site.follow("election-timeout-short", "timing")


@case
def maxmemory_is_above_the_limit(site):
    """The limit of `ulimit -d` takes the same way as that of a container, and needs no control group."""
    site.service = True
    site[1].type("ulimit -d $((3 << 20))")
    site.start(1, maxmemory="3500mb")
    site.follow("maxmemory-above-limit", "lower")


@case
def maxmemory_differs(site):
    site.start(3)[1].insist("CONFIG", "SET", "maxmemory", "100mb")
    site.follow("maxmemory-differs", "value")


@case
def a_node_joins_with_the_options_of_a_cache(site):
    site.start(3)
    join(site, 4, "--maxmemory 2mb --maxmemory-policy allkeys-lru")
    site.follow("learner", "another member")
    site.follow("options-ignored", "cluster's values")


def reach_memory_limit(site):
    one, = site.start(1, memory_limit="64mb", disk_limit="1mb")
    keys = iter(range(10**6))
    until("memory is full", lambda: "OOM" in str(ask(one.port, "SETRANGE", str(next(keys)), "300000", "x")), PATIENCE_S)


def use_memory(site, share):
    one, = site.start(1)
    one.insist("SET", "large", "x" * 1_000_000)
    used = int(re.search(r"used_memory_dataset:(\d+)", until("INFO", lambda: ask(one.port, "INFO", "memory")))[1])
    one.insist("CONFIG", "SET", "maxmemory", int(used / share))


@case
def memory_is_nearly_full(site):
    use_memory(site, 0.95)
    site.follow("memory-nearly-full", "must stay")


@case
def maxmemory_is_reached(site):
    use_memory(site, 2)
    site.follow("memory-full", "must stay")


@case
def the_memory_limit_is_reached(site):
    reach_memory_limit(site)
    site.follow("memory-full", "must stay")


@case
def a_cache_reaches_the_memory_limit(site):
    reach_memory_limit(site)
    site.follow("memory-full", "cache")
    until("keys are evicted", lambda: "evicted_keys:0" not in str(ask(site[1].port, "INFO", "stats")), PATIENCE_S)
    until("nothing is wrong", lambda: not site.findings(), PATIENCE_S)
    site.store()  # a cache may lose any key


def fill_disk_budget(site, share):
    """The budget is 48 MiB."""
    one, = site.start(1, memory_limit="64mb", log_size="16mb", disk_limit="256mb")
    keys = iter(range(10**6))

    def is_filled():
        replies = talk(one.port, *[("SETRANGE", str(next(keys)), "50000", "x") for _ in range(10)])
        return "disk space" in str(replies) or one.status()["data"]["bytes"] > share * (48 << 20)
    while not is_filled():
        pass


@case
def the_disk_budget_is_nearly_used(site):
    fill_disk_budget(site, 0.92)
    site.follow("disk-budget-nearly-full", "must stay")


@case
def the_disk_budget_is_used(site):
    fill_disk_budget(site, 2)
    site.follow("disk-budget-full", "must stay")


def fill_names(site, **options):
    one, = site.start(1, **options)
    one.create_group("names", "SERVICE", "names")
    keys = iter(range(10**6))
    until("names is full", lambda: "OOM" in str(talk(one.port, *[
        ("NAME.PUT", f"/skydns/{next(keys)}", "x" * 60000) for _ in range(20)])), PATIENCE_S)
    site.follow("memory-full", "must stay", about="name service")
    one.insist("NAME.PUT", "/skydns/more", "x" * 60000)


@case
def the_names_reach_maxmemory(site):
    fill_names(site, maxmemory="2mb")


@case
def the_names_reach_the_memory_limit(site):
    fill_names(site, memory_limit="64mb")


@case
def writes_are_paused(site):
    site.start(1)[0].insist("CLIENT", "PAUSE", 3600_000, "WRITE")
    site.follow("paused", "no longer")


@case
def an_import_has_died(site):
    one, = site.start(1)
    one.insist("IMPORT.BEGIN")
    site.follow("unfinished-import", "served as they are")


@case
def clients_are_many(site):
    one, = site.start(1, maxclients=40)
    site.clients = [Client(one.port) for _ in range(37)]
    site.follow("maxclients-nearly-used", "need")


@case
def a_recording_runs(site):
    site.start(1, record="recordings")
    site.follow("recording", "enough")


def run(function, root):
    began = time.monotonic()
    site = Site(tempfile.mkdtemp(dir=root), f"{root}/faults.so")
    try:
        function(site)
        site.check_mended()
        print(f"ok: {function.__name__}, {time.monotonic() - began:.1f} s", flush=True)
        return True
    except Exception:
        print(f"FAILED: {function.__name__}\n{traceback.format_exc()}{site.report()}", flush=True)
        return False
    finally:
        site.end()
        for folder in site.mounts:
            subprocess.run(["umount", "-l", folder], check=True)
        shutil.rmtree(site.folder, ignore_errors=True)


@contextlib.contextmanager
def fast_disk():
    """A shared disk that is slow or nearly full would be a finding in every case, so the nodes get tmpfs."""
    with tempfile.TemporaryDirectory() as root:
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8g", "none", root], check=True)
        try:
            subprocess.run(["cc", "-shared", "-fPIC", "-o", f"{root}/faults.so", SOURCE / "tests/watching_faults.c"],
                           check=True)
            yield root
        finally:
            subprocess.run(["umount", "-l", root], check=True)


def main():
    if "ADVICE_TEST_MOUNTS" not in os.environ:
        if subprocess.run(["unshare", "-rm", "true"], check=False).returncode != 0:
            print("advice_test: skipped: no file system can be mounted here")
            sys.exit(77)
        os.execvp("unshare", ["unshare", "-rm", "env", "ADVICE_TEST_MOUNTS=1", sys.executable, *sys.argv])
    chosen = [function for function in CASES if function.__name__ in sys.argv[1:] or len(sys.argv) == 1]
    with fast_disk() as root, concurrent.futures.ThreadPoolExecutor(6) as pool:
        passed = list(pool.map(lambda function: run(function, root), chosen))
    assert passed and all(passed), "a case has failed"
    names = set(re.findall(r'X\(\w+, "([\w-]+)"', (SOURCE / "src/tools/watch/findings.h").read_text()))
    assert chosen != CASES or followed == names, f"findings without a case: {names - followed}"


if __name__ == "__main__":
    main()
