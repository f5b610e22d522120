"""Machines for advice_test.py, and an operator who types on them what `lockstep doctor` prints.

A machine is a directory and a shell in it. Its node is a real process. Only the programs that would change this
computer are stand-ins: systemctl, timedatectl and scp.
"""
import contextlib
import json
import os
import pathlib
import re
import shlex
import signal
import socket
import struct
import subprocess
import threading
import time

from support.ports import PEERS_ABOVE, free_ports
from support.program import PROGRAM
from support.resp import ask, talk
from support.waiting import until
from watching_cluster import in_background

PATIENCE_S = 90
PORTS = 7  # for the nodes of one site; as many follow for proxies
HEAD = re.compile(r"(?:critical|warning|hint) (\S+): (.*)")
STEP = re.compile(r"      \$ (.*?(?:# on node (\d+))?)")
STAND_INS = """
timedatectl() { [ "$*" = 'set-ntp true' ] && dd if=/dev/zero of=faults bs=8 count=1 conv=notrunc status=none; }
scp() { cp -r "${2#*:}" "$3"; }
systemctl() {
    [ "$2" = lockstep ] || return 1
    if [ "$1" != start ]; then kill "$PID"; wait "$PID"; fi
    if [ "$1" != stop ]; then NOTIFY_SOCKET=$PWD/nobody lockstep server --config etc/lockstep.conf & fi
}
"""
# An election can make any command fail. The operator repeats a command if its error says so.
PATIENTLY = """
patiently() {
    while said=$("$@" 2>&1); status=$?; echo "$said"
          [[ $said =~ TRYAGAIN|CLUSTERDOWN|INDETERMINATE|'The same command goes on' ]]; do sleep 0.2; done
    return $status
}
"""
followed = set()  # the names of the findings whose advice was followed
ports_taken = set()
ports_lock = threading.Lock()


def reserve_ports():
    """A node that is down leaves its port free, so the other sites must be told to keep away from it."""
    with ports_lock:
        while True:
            first = free_ports(2 * PORTS)
            ports = {first + place + above for place in range(2 * PORTS) for above in (0, PEERS_ABOVE)}
            if ports_taken.isdisjoint(ports):
                ports_taken.update(ports)
                return first


class Machine:
    def __init__(self, site, number):
        self.site, self.number = site, number
        self.port = site.first_port + number
        self.address = f"127.0.0.1:{self.port}"
        self.folder = site.folder / f"machine-{number}"
        self.data = self.folder / "it's data"
        self.options = {"listen": self.address, "log-size": "16mb", "election-timeout": "1s", "request-timeout": "4s"}
        for folder in (self.data, self.folder / "new", self.folder / "bin", self.folder / "etc/conf.d"):
            folder.mkdir(parents=True)
        self.suffer()
        program = self.folder / "bin/lockstep"
        program.write_text(f'#!/bin/sh\nLD_PRELOAD={site.shim} exec {PROGRAM} "$@"\n')
        program.chmod(0o755)
        environment = {**os.environ, "PATH": f"{program.parent}:{os.environ['PATH']}", "LOCKSTEP_POLL_TIME": "0",
                       "LOCKSTEP_DATA": str(self.data), "WATCHING_FAULTS": str(self.folder / "faults"),
                       "WATCHING_DISK": str(self.data), "WATCHING_NO_TMPFS": "1",
                       "NEW_DIRECTORY": str(self.folder / "new"), "ADDRESS": self.address,
                       "CA_DIRECTORY": str(site.folder / "tls")}
        self.shell = subprocess.Popen(["bash"], cwd=self.folder, env=environment, text=True, start_new_session=True,
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.pid = None
        self.type(STAND_INS + PATIENTLY)

    def type(self, command):
        """Runs a command, which must succeed. $PID becomes the last process that was started in the background."""
        self.shell.stdin.write(f"{{ {command}\n}} </dev/null >>log 2>&1; S=$? PID=$!; echo $S $PID\n")
        self.shell.stdin.flush()
        watchdog = threading.Timer(PATIENCE_S, self.end)
        watchdog.start()
        status, *pid = self.shell.stdout.readline().split() or ["a timeout"]
        watchdog.cancel()
        assert status == "0", f"`{command}` on machine {self.number} ends with {status}"
        self.pid = int(pid[0]) if pid else None

    def configure(self, **options):
        """Sets the options with which the node is usually started."""
        self.options.update({name.replace("_", "-"): value for name, value in options.items()})
        words = " ".join(f"--{name} {value}" for name, value in self.options.items())
        self.type(f"OPTIONS={shlex.quote(words)}")
        lines = [f"{name} {value}" for name, value in self.options.items()]
        lines += [f'data "{self.data}"', f"include {self.folder}/etc/conf.d/*.conf", ""]
        (self.folder / "etc/lockstep.conf").write_text("\n".join(lines))

    def start(self, more="", kind="server"):
        self.type("unset LOCKSTEP_DATA; systemctl start lockstep" if self.site.service
                  else f"lockstep {kind} $OPTIONS {more} &")

    def kill(self):
        self.type("kill -KILL $PID; wait $PID; true")

    def lose_disk(self):
        self.type(f"find {shlex.quote(str(self.data))} -mindepth 1 -delete")

    def suffer(self, write_ms=0, clock_s=0):
        with open(os.open(self.folder / "faults", os.O_WRONLY | os.O_CREAT), "wb") as file:
            file.write(struct.pack("ii", write_ms, clock_s))

    def status(self):
        answer = ask(self.port, "LOCKSTEP", "STATUS")
        return json.loads(answer) if str(answer).startswith("{") else {}

    def insist(self, *words, done=None):
        """Repeats a command until it gets OK, or until `done` says that an earlier attempt had its effect."""
        words = [str(word) for word in words]
        until(f"{words[:3]} succeeds", lambda: ask(self.port, *words) == "OK" or (done and done()), PATIENCE_S)

    def create_group(self, name, *words):
        self.insist("GROUP.CREATE", name, "PROTOCOL", "raft", *words,
                    done=lambda: f"'{name}'" in str(ask(self.port, "GROUP.LIST")))

    def end(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.shell.pid, signal.SIGKILL)


class Site:
    """One cluster. Machine 0 is the operator's, and runs no node."""

    def __init__(self, folder, shim):
        self.folder, self.shim = pathlib.Path(folder), shim
        self.first_port = reserve_ports()
        self.machines = {}
        self.service = False  # the nodes run as the packaged service does
        self.listed = []  # the machines whose addresses the operator gives to doctor
        self.mounts = []  # to be undone at the end
        self.clients = []  # connections that stay open until then
        self.said = ""

    def __getitem__(self, number):
        if number not in self.machines:
            self.machines[number] = Machine(self, number)
            self.machines[number].configure()
        return self.machines[number]

    def prepare(self, count, network=None, **options):
        """With a network, the connections between the nodes go through it."""
        self.listed = [self[number] for number in range(1, count + 1)]
        ports = {node: node.port + (PORTS if network else PEERS_ABOVE) for node in self.listed}
        for node in self.listed:
            node.configure(peer_listen=f"127.0.0.1:{node.port + PEERS_ABOVE}", **options)
            if count > 1:
                node.configure(id=node.number, peers=",".join(f"{n.number}=127.0.0.1:{ports[n]}" for n in ports))
            if network:
                in_background(network.serve, socket.create_server(("127.0.0.1", ports[node])), node)
        return list(self.listed)

    def start(self, count, network=None, **options):
        nodes = self.prepare(count, network, init="yes", **options)
        for node in nodes:
            node.start()
        self.store()
        for node in nodes:
            until("the node votes", lambda node=node: node.status().get("groups", [{}])[0].get("voter"), PATIENCE_S)
        return nodes

    def store(self):
        for number in range(5):
            self.listed[0].insist("SET", f"kept:{number}", f"value {number}")

    def findings(self):
        """Reads doctor's text into a list of (name, sentence, {condition: [(command, node)]})."""
        time.sleep(0.15)  # callers poll
        addresses = ",".join(node.address for node in self.listed)
        result = subprocess.run([PROGRAM, "doctor", "-a", addresses], capture_output=True, text=True, check=False,
                                timeout=PATIENCE_S)
        self.said = result.stdout + result.stderr
        found, steps = [], None
        for line in result.stdout.splitlines():
            if head := HEAD.fullmatch(line):
                found.append((head[1], head[2], {}))
            elif step := STEP.fullmatch(line):
                steps.append((step[1], int(step[2] or 0)))
            elif line.startswith("    ") and line.endswith(":"):
                steps = found[-1][2][line.strip()] = []
        if not result.stdout:
            return [("no answer", result.stderr, {})]
        hints = ("crossing-prefix", "small-group")
        assert result.returncode == any(name not in hints for name, _, _ in found), self.said
        return found

    def await_only(self, *names):
        """Waits until doctor finds exactly these. A busy computer can make any disk look slow."""
        def exactly():
            found = [finding for finding in self.findings() if finding[0] != "slow-disk"]
            return [name for name, _, _ in found] == list(names) and found
        return until(f"doctor finds only {names}", exactly, PATIENCE_S)

    def await_must_stay(self, number, reason):
        """The same faults make `status --can-stop` refuse."""
        command = [PROGRAM, "status", "--can-stop", str(number), "-a", ",".join(node.address for node in self.listed)]

        def refused():
            result = subprocess.run(command, capture_output=True, text=True, check=False, timeout=PATIENCE_S)
            return result.returncode == 1 and reason in result.stdout
        until(f"node {number} must stay, because: {reason}", refused, PATIENCE_S)

    def await_remedy(self, name, when, about=""):
        """A busy computer can keep a node from answering in time. Doctor's commands then leave that node out, so the
        operator asks again."""
        def offered():
            findings = self.findings()
            if {"not-asked", "gray-peer"} & {found for found, _, _ in findings if found != name}:
                return None
            return next((steps for found, what, remedies in findings if found == name and about in what
                         for condition, steps in remedies.items() if when in condition), None)
        return until(f"doctor finds {name}, with a remedy for '{when}'", offered, PATIENCE_S)

    def follow(self, name, when, about=""):
        """Types the commands of the remedy whose condition contains `when`."""
        self.run(name, self.await_remedy(name, when, about))

    def run(self, name, steps):
        for command, number in steps:
            for variable in re.findall(r"\$([A-Z_]+)", command):
                assert f"\n${variable} is " in self.said, f"${variable} is not explained"
            repeatable = command.startswith(("redis-cli", "lockstep member", "lockstep scrub"))
            self[number].type(f"patiently {command}" if repeatable else command)
        followed.add(name)

    def check_mended(self):
        """Doctor is content, and each node that it knows has all the data and takes writes."""
        def content():
            for node in self.listed:  # a disk is judged by its latest writes
                ask(node.port, "SET", "fresh", "yes")
            return not self.findings()
        until("doctor finds nothing", content, PATIENCE_S)
        assert "nothing is wrong" in self.said
        reads, values = [("GET", f"kept:{n}") for n in range(5)], [f"value {n}" for n in range(5)]
        for node in self.listed:
            node.insist("SET", "last", node.number)
            until(f"node {node.number} has the data", lambda node=node: talk(node.port, *reads) == values, PATIENCE_S)

    def report(self):
        logs = (f"-- machine {number}\n{(machine.folder / 'log').read_text(errors='replace')[-500:]}"
                for number, machine in self.machines.items())
        return "\n".join([self.said, *logs])

    def end(self):
        for machine in self.machines.values():
            machine.end()
            machine.shell.wait()
