"""A cluster whose machines come and go, and clients that stand no error, for member_changes_test.py."""
import json
import os
import shutil
import subprocess
import threading

import redis

from gateway_cluster import Process, run, works
from support.ports import PEERS_ABOVE, free_ports
from support.program import PROGRAM
from support.waiting import until

PLACES = 16
# A busy machine is to fail no request and fill no disk.
OPTIONS = ["--request-timeout", "30s", "--segment-size", "1mb"]


class Line:
    """One connection, which is never made again."""

    def __init__(self, port):
        self.connection = redis.Connection("127.0.0.1", port, socket_timeout=40, decode_responses=True)
        self.send, self.read = self.connection.send_command, self.connection.read_response
        self.close = self.connection.disconnect

    def ask(self, *words):
        self.send(*words)
        return self.read()


def ask(port, *words):
    """The answer, or the text of the error."""
    line = Line(port)
    try:
        return line.ask(*words)
    except redis.exceptions.RedisError as error:
        return str(error)
    finally:
        line.close()


class Counter(threading.Thread):
    """Counts a key up on one connection: every answer must be the next number."""

    def __init__(self, port, key):
        super().__init__(daemon=True)
        self.line, self.key, self.error, self.ending = Line(port), key, None, threading.Event()
        self.count = self.line.ask("INCR", key)
        self.start()

    def run(self):
        try:
            while not self.ending.wait(0.004):
                answers = self.line.ask("INCR", self.key), int(self.line.ask("GET", self.key))
                assert answers == (self.count + 1,) * 2, f"{answers} after {self.count}"
                self.count += 1
        except (redis.exceptions.RedisError, AssertionError) as error:
            self.error = error

    def end(self):
        if self.is_alive():
            count = self.count
            until(f"{self.key} goes on", lambda: self.error or self.count > count + 1)
        self.ending.set()
        self.join()
        self.line.close()
        assert self.error is None, f"{self.key}: {self.error!r}"


class Cluster:
    def __init__(self, root, protocol):
        self.root, self.protocol = root, protocol
        self.first_port = free_ports(PLACES)
        self.processes, self.nodes, self.counters = [], {}, []

    def machine(self, command, *options):
        """Not yet started; it keeps its command line."""
        place = len(self.processes)
        data, port = os.path.join(self.root, f"machine-{place + 1}"), self.first_port + place
        process = Process(data + ".log", command, "--data", data, "--listen", f"127.0.0.1:{port}", *OPTIONS, *options)
        process.data, process.port = data, port
        self.processes.append(process)
        return process

    def found(self, count, gateway=False):
        """A gateway has the number behind the founders'."""
        peers = ",".join(f"{n + 1}=127.0.0.1:{self.first_port + n + PEERS_ABOVE}" for n in range(count))
        common = ["--protocol", self.protocol] + (["--peers", peers] if count > 1 else [])
        for node in range(1, count + 1):
            more = ["--gateways", str(count + 1)] if gateway else []
            self.nodes[node] = self.machine("server", "--init", "--id", str(node), *common, *more)
        if gateway:
            vote = [] if self.protocol == "pbft" else ["--vote", "3"]
            self.gateway = self.machine("gateway", "--id", str(count + 1), *common, *vote)
        if self.protocol == "pbft":
            self.make_keys()
        self.start(*self.processes)

    def make_keys(self):
        folders = [os.path.join(process.data, "keys") for process in self.processes]
        for node, folder in enumerate(folders, 1):
            run("keys", "new", "--dir", folder, "--id", str(node))
        for node, folder in enumerate(folders, 1):
            for other in set(folders) - {folder}:
                shutil.copy(os.path.join(folder, f"node-{node}"), other)

    def start(self, *processes):
        for process in processes:
            process.start()
        for process in processes:
            until(f"{process.log} serves", lambda: process.process.poll() is not None or works(process.port))
            assert process.process.poll() is None, f"{process.log} has ended"

    def contact(self):
        return next(node.port for node in self.nodes.values() if node.process and node.process.poll() is None)

    def newcomer(self, *options):
        return self.machine("server", "--join", f"127.0.0.1:{self.contact()}", *options)

    def join(self, count=1, *options):
        """All at once; the numbers that they got."""
        machines = [self.newcomer(*options) for _ in range(count)]
        self.start(*machines)
        numbers = [int(ask(machine.port, "CONFIG", "GET", "id")[1]) for machine in machines]
        self.nodes.update(zip(numbers, machines))
        return sorted(numbers)

    def begin(self, *words):
        return subprocess.Popen([PROGRAM, *map(str, words), "-p", str(self.contact())],
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def do(self, *words, status=0):
        command = self.begin(words[0], "--timeout", "40", *words[1:])
        said = command.communicate()[0]
        assert command.returncode == status, f"{words}: status {command.returncode}: {said}"
        return said

    def refuses(self, reason, *words):
        said = self.do(*words, status=1)
        assert reason in said, said

    def listed(self):
        return json.loads(self.do("member", "list", "-o", "json"))

    def group(self, name="default"):
        return next(group for group in self.listed()["groups"] if group["name"] == name)

    def expect(self, members, k, name="default"):
        group = self.group(name)
        assert (group["members"], group["k"], group["planned"]) == (members, k, []), group

    def create(self, name, *words):
        answer = ask(self.contact(), "GROUP.CREATE", name, "PROTOCOL", self.protocol, "PREFIX", name + ":", *words)
        assert answer == "OK", answer
        for node in until("it is listed", lambda: len(self.listed()["groups"]) > 1 and self.group(name)["members"]):
            until("it serves", lambda: works(self.nodes[node].port, name + ":works"))

    def count_at(self, process, prefix=""):
        self.counters.append(Counter(process.port, f"{prefix}count-{len(self.counters)}"))
        return self.counters[-1]

    def check_counts(self, *processes):
        for counter in self.counters:
            counter.end()
            for process in processes:
                assert ask(process.port, "GET", counter.key) == str(counter.count), counter.key

    def see_end(self, *nodes):
        for node in nodes:
            process = self.nodes.pop(node)
            assert process.process.wait(40) == 0 and process.said("was removed from its cluster"), process.log

    def restart_all(self):
        for process in self.nodes.values():
            process.kill()
        self.start(*self.nodes.values())

    def end(self):
        for process in self.processes:
            process.kill()
