#!/usr/bin/python3
"""Process groups of real processes, killed, paused, cut off and started again in the middle of multicasts.

Three of group_member.c multicast in each order and level, on each transport; `lockstep check` judges what they wrote
down. As root the stations also run in network namespaces of their own, with a key, lose one datagram in a hundred,
and are cut off. The examples and a program for libcpg are run too.

usage: process_groups_test.py [WORD...]    only the trials whose names have all these words
"""

import concurrent.futures
import contextlib
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import cut_network
from support.ports import free_ports

BUILD = os.environ["LOCKSTEP_BUILD"]
PROGRAM = os.environ["LOCKSTEP_PROGRAM"]
IDS = (1, 2, 3)
PATIENCE_S = 60
# As enum lockstep_order; group 2n is reliable, and group 2n + 1 safe.
ORDERS = [["causal-order", "total-order"], ["fifo-order", "total-order"], ["total-order"], ["causal-order"],
          ["fifo-order"], []]
GROUPS = range(2 * len(ORDERS))


class Stay:
    """A member of one group from the view in which it gets a state until it dies or loses that: to the checkers, a
    process. What the state holds it has delivered."""

    def __init__(self, station, history):
        self.station, self.inherited, self.history = station, list(history), list(history)
        self.events = []  # (time, type, message or view's number, view's ids)
        self.sent = []
        self.members = None
        self.ended = None

    def live_count(self):
        return len(self.history) - len(self.inherited)


class Life:
    """One run of a station's program, and what it has written so far."""

    def __init__(self, station, command, path):
        self.station = station
        with open(path, "wb") as out:
            self.process = subprocess.Popen(command, stdout=out, stdin=subprocess.DEVNULL)
        self.file, self.rest = open(path, encoding="ascii"), ""
        self.stays = [[Stay(station, [])] for _ in GROUPS]
        self.restored = {}
        self.awaited = {}

    def read(self):
        *lines, self.rest = (self.rest + self.file.read()).split("\n")
        for line in lines:
            at, group, what, *numbers = line.split()
            self.hear(int(at), int(group), what, list(map(int, numbers)))

    def hear(self, at, group, what, numbers):
        stay = self.stays[group][-1]
        if what == "send":
            stay.sent.append((at, numbers[0]))
        elif what == "unsent":
            next(each for each in reversed(self.stays[group]) if each.sent).sent.pop()
        elif what == "deliver":
            stay.history.append(numbers[0])
            stay.events.append((at, "deliver", numbers[0], None))
            self.settle_race(group, numbers[0])
        elif what == "restore":
            self.restored[group] = numbers
        elif what == "wait":
            self.awaited[group] = numbers
        else:
            history = self.restored.pop(group, None)
            assert history is None or numbers[1] or stay.members is None, "a state came, and no word of doubt"
            if numbers[1]:
                stay.ended = at
                stay = Stay(self.station, stay.history)
                self.stays[group].append(stay)
            if history is not None:
                stay.inherited, stay.history = list(history), list(history)
            stay.members = tuple(numbers[2:])
            # Parts may give the same number to their views.
            stay.events.append((at, "view", numbers[0] * 16 + sum(1 << each for each in stay.members), stay.members))

    def settle_race(self, group, message):
        """Another thread may write "send" before a view in doubt, and multicast behind it."""
        stays = self.stays[group]
        if len(stays) > 1 and stays[-2].sent and stays[-2].sent[-1][1] == message:
            stays[-1].sent.insert(0, stays[-2].sent.pop())

    def now(self):
        return [stays[-1] for stays in self.stays]

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.read()
        self.file.close()
        for stay in self.now():
            stay.ended = time.monotonic_ns()


class Trial:
    def __init__(self, stack, number, transport, far):
        self.stack = stack
        self.folder = stack.enter_context(tempfile.TemporaryDirectory())
        self.random = random.Random(f"{SEED} {number}")
        self.lives, self.running = [], {}
        self.switch = f"switch-{number}"
        self.machines = {}
        stack.callback(self.end)
        port = PORT + 4 * number
        self.options = {"udp": int(transport != "tcp"), "timeout_ms": 500,
                        "peers": ",".join(f"{n}={f'10.99.0.{n}' if far else '127.0.0.1'}:{port + n}" for n in IDS)}
        if transport == "multicast":
            self.options["multicast"] = f"239.255.76.75:{port}"
        if far:
            self.options["key"] = "sixteen bytes or more"
            cut_network.run(f"ip link add {self.switch} up type bridge mcast_snooping 0")
            for station in IDS:
                self.machines[station] = cut_network.Machine(f"port-{number}-{station}", f"10.99.0.{station}")
                self.machines[station].connect(self.switch)

    def start(self, *stations, **more):
        for station in stations:
            options = {**self.options, **more, "id": station, "life": len(self.lives) + 1,
                       "drive": ("dispatch", "fd", "thread")[station - 1]}
            if "disk" in options:
                options["disk"] = f"{self.folder}/disk-{station}"
                os.makedirs(options["disk"], exist_ok=True)
            inside = ["nsenter", *self.machines[station].inside()] if self.machines else []
            command = [*inside, f"{BUILD}/group_member", *(f"{name}={value}" for name, value in options.items())]
            self.running[station] = Life(station, command, f"{self.folder}/life-{len(self.lives)}")
            self.lives.append(self.running[station])

    def kill(self, *stations):
        for life in [self.running.pop(station) for station in stations]:
            life.kill()

    def signal(self, station, number):
        self.running[station].process.send_signal(number)

    def cut(self, station, off):
        cut_network.run(f"ip link set {self.machines[station].link} {'nomaster' if off else f'master {self.switch}'}")

    def end(self):
        self.kill(*self.running)
        for machine in self.machines.values():
            machine.end()

    def stays(self, stations):
        return [stay for station in stations for stay in self.running[station].now()]

    def wait(self, what, condition):
        deadline = time.monotonic() + PATIENCE_S
        while True:
            for life in self.running.values():
                life.read()
                assert life.process.poll() is None, f"station {life.station} has ended by itself"
            if condition():
                return
            assert time.monotonic() < deadline, \
                f"{what}: not in {PATIENCE_S} s; views {[(s.station, s.members) for s in self.stays(self.running)]}"
            time.sleep(0.02)

    def work(self, *stations):
        """Until these are all groups' members, and deliver."""
        stations = tuple(sorted(stations))
        self.wait(f"a view of {stations}", lambda: all(stay.members == stations for stay in self.stays(stations)))
        before = {stay: stay.live_count() for stay in self.stays(stations)}
        self.wait(f"deliveries at {stations}",
                  lambda: all(stay.live_count() >= before.get(stay, 0) + 10 for stay in self.stays(stations)))

    def settle(self):
        """All stop multicasting, and come to have the same."""
        self.work(*IDS)
        for station in IDS:
            self.signal(station, signal.SIGUSR1)

        def equal(group):
            stays = [self.running[station].now()[group] for station in IDS]
            sets = [set(stay.history) for stay in stays]
            return all(stay.members == IDS for stay in stays) and sets[0] == sets[1] == sets[2] and \
                all(message in sets[0] for stay in stays for _, message in stay.sent)
        self.wait("equal states in the end", lambda: all(map(equal, GROUPS)))

    # ---- judging ----

    def check(self, group, promise, events):
        events.sort(key=lambda event: event[0])
        text = "".join(f'{{"process": {process}, "type": "{what}"{rest}}}\n' for _, process, what, rest in events)
        run = subprocess.run([PROGRAM, "check", "--promise", promise, "-"], input=text, capture_output=True, text=True)
        assert run.returncode == 0, f"group {group}, {promise}: {run.stdout}{run.stderr}"

    def judge_views(self, group, stays):
        """A multicast waits in a queue, so the program does not see in which view it is sent."""
        events = [(at, stay.station, what, f', "number": {number}, "members": {json.dumps(members)}' if members else
                   f', "message": {number}') for stay in stays for at, what, number, members in stay.events]
        events += [(stay.ended - 1, stay.station, "crash", "") for stay in stays if stay.ended]
        self.check(group, "virtual-synchrony", events)

    def judge_messages(self, group, stays):
        events = []
        for process, stay in enumerate(stays, 1):
            events += [(at, process, "send", f', "message": {message}') for at, message in stay.sent]
            events += [(stay.events[0][0], process, "deliver", f', "message": {message}') for message in stay.inherited]
            events += [(at, process, what, f', "message": {number}') for at, what, number, members in stay.events
                       if not members]
            events += [(stay.ended, process, "crash", "")] if stay.ended else []
        safe = group % 2 == 1
        self.check(group, "uniform-delivery" if safe else "reliable-delivery", events)
        for promise in ORDERS[group // 2]:
            # Only the safe level binds the others to the order in which one delivered that failed.
            everybody = safe or promise != "total-order"
            self.check(group, promise, [event for event in events if everybody or not stays[event[1] - 1].ended])

    def judge(self, messages=True):
        for group in GROUPS:
            stays = [stay for life in self.lives for stay in life.stays[group] if stay.events]
            self.judge_views(group, stays)
            if messages:
                self.judge_messages(group, stays)
            if "total-order" in ORDERS[group // 2]:
                assert len({tuple(stay.history) for stay in stays if not stay.ended}) == 1, f"group {group} differs"


def others(station):
    return [each for each in IDS if each != station]


def failures(trial):
    """Each station suffers something, whichever of them orders."""
    trial.start(*IDS)
    trial.work(*IDS)
    killed, paused, third = trial.random.sample(IDS, 3)
    trial.kill(killed)
    trial.work(*others(killed))
    trial.start(killed, clock_behind_s=3600)
    trial.work(*IDS)
    trial.signal(paused, signal.SIGSTOP)
    trial.work(*others(paused))
    trial.signal(paused, signal.SIGCONT)
    trial.work(*IDS)
    if trial.machines:
        trial.cut(third, True)
        trial.work(*others(third))
        trial.cut(third, False)
    else:
        trial.kill(third)
        trial.start(third)  # before the others have missed it
    trial.settle()
    trial.judge()


def parts(trial):
    """Both sides of a cut go on, and then the state of one prevails."""
    trial.options["partitionable"] = 1
    trial.start(*IDS)
    trial.work(*IDS)
    alone = trial.random.choice(IDS)
    trial.cut(alone, True)
    trial.work(*others(alone))
    trial.work(alone)
    trial.cut(alone, False)
    trial.settle()
    trial.judge(messages=False)


def rebuilding(trial):
    """All are killed. The group waits for who may have the most recent state, and goes on from that."""
    trial.options["disk"] = 1
    trial.start(*IDS)
    trial.work(*IDS)
    early, late, last = trial.random.sample(IDS, 3)
    trial.kill(early)
    trial.work(late, last)
    stored = [stay.history[:len(stay.history) - sum(at > view for at, _, _, members in stay.events if not members)]
              for stay in trial.running[last].now() for view in [max(e[0] for e in stay.events if e[3])]]
    trial.kill(late, last)
    trial.start(early, late)
    trial.wait("the word of whom they wait for",
               lambda: all(life.awaited.get(group) == [last] for life in trial.running.values() for group in GROUPS))
    assert not any(stay.members for stay in trial.stays([early, late])), "they went on without it"
    trial.start(last)
    trial.settle()
    for group in GROUPS:
        assert stored[group] and set(stored[group]) <= set(trial.running[early].now()[group].history), \
            f"group {group} has lost what was stored"
    trial.judge(messages=False)


def example(trial, name, station):
    """Its output is in a file; the function that is returned gives the lines."""
    path = f"{trial.folder}/{name}-{station}"
    addresses = [trial.options[option] for option in ("peers", "multicast") if option in trial.options]
    with open(path, "wb") as out:
        process = trial.stack.enter_context(subprocess.Popen(
            [f"{BUILD}/examples/group_{name}", str(station), *addresses], stdin=subprocess.PIPE, stdout=out, bufsize=0))
    trial.stack.callback(process.kill)
    return process, lambda: Path(path).read_text().splitlines()


def counter(trial):
    """Who comes later goes on from the others' count."""
    (_, one), _ = example(trial, "counter", 1), example(trial, "counter", 2)
    trial.wait("counts", lambda: len(one()) >= 2)
    _, three = example(trial, "counter", 3)
    trial.wait("the third's count", lambda: any(line.endswith("station 3") and line in one() for line in three()))
    assert int(three()[0].split(",")[0]) > 2


def chat(trial):
    (first, one), (second, two) = example(trial, "chat", 1), example(trial, "chat", 2)
    trial.wait("company", lambda: "* 2 is here" in one() and "* 1 is here" in two())
    second.stdin.write(b"so long\n")
    second.stdin.close()
    trial.wait("the farewell", lambda: one()[-2:] == ["<2> so long", "* 2 has left"])
    assert second.wait() == 0 and first.poll() is None


def work_list(trial):
    """The member that is killed has a job."""
    members = [example(trial, "work_list", station) for station in IDS]
    trial.wait("all workers", lambda: all(lines()[-1:] == ["workers: 1 2 3"] for _, lines in members))
    victim, _ = members.pop(trial.random.randrange(3))
    jobs = [f"job-{number}" for number in range(6)]
    members[0][0].stdin.write("".join(f"{job}\n" for job in jobs).encode())

    def done(lines):
        return [line.split()[-1] for line in lines() if " is done by " in line]
    trial.wait("the first jobs", lambda: len(done(members[0][1])) >= 3)
    victim.kill()
    trial.wait("all jobs", lambda: all(sorted(done(lines)) == jobs for _, lines in members))


def libcpg(trial):
    """The benchmark's program, whose members say in which order they delivered."""
    settings = {"PEERS": trial.options["peers"], "MULTICAST": trial.options.get("multicast", ""), "TIMEOUT_MS": "20000",
                "HEARTBEAT_MS": "50"}
    loads = [trial.stack.enter_context(subprocess.Popen(
        [f"{BUILD}/cpg_load", "flood", "3", "safe", "0.05"], stdout=subprocess.PIPE, text=True,
        env={f"LOCKSTEP_CPG_{name}": value for name, value in {**settings, "ID": str(station)}.items()}))
        for station in IDS]
    orders = {load.communicate()[0].partition("order=")[2] for load in loads}
    assert [load.returncode for load in loads] == [0, 0, 0] and len(orders) == 1 and "" not in orders, orders


def run(number, scenario, transport, far):
    with contextlib.ExitStack() as stack:
        scenario(Trial(stack, number, transport, far))


def main():
    trials = [(scenario, transport, far) for transport in ("tcp", "udp", "multicast")
              for scenario, far in ((failures, False), (failures, True), (rebuilding, False), (parts, True))]
    trials += [(scenario, transport, False) for transport in ("tcp", "multicast")
               for scenario in (counter, chat, work_list, libcpg)]
    if WHY_NOT_FAR:
        print(f"nothing is cut off, since {WHY_NOT_FAR}")
    else:
        cut_network.run("ip link set lo up")
        cut_network.nft("add table bridge lossy",
                        "add chain bridge lossy between { type filter hook forward priority 0 ; }",
                        "add rule bridge lossy between meta l4proto udp numgen random mod 100 0 drop")
    failed = False
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        futures = {}
        for number, (scenario, transport, far) in enumerate(trials):
            name = f"{scenario.__name__} {transport} {'far' if far else 'loopback'}"
            if set(sys.argv[1:]) <= set(name.split()) and not (far and WHY_NOT_FAR):
                futures[name] = pool.submit(run, number, scenario, transport, far)
        for name, future in futures.items():
            error = future.exception()
            print(f"{name}: {'ok' if error is None else repr(error)}", flush=True)
            failed = failed or error is not None
    if failed or not futures:
        sys.exit(f"failed, with LOCKSTEP_SEED={SEED}")


if __name__ == "__main__":
    WHY_NOT_FAR = cut_network.enter()
    SEED = os.environ.get("LOCKSTEP_SEED", "1")
    PORT = free_ports(80)
    main()
