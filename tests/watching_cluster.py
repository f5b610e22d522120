"""Real nodes with --http-port, whose disks, clocks and connections can be made bad while they run."""
import base64
import contextlib
import http.client
import json
import os
import queue
import socket
import struct
import subprocess
import threading
import time

from gateway_cluster import connect
from support.ports import PEERS_ABOVE, free_ports
from support.program import PROGRAM
from support.waiting import until

HERE = os.path.dirname(os.path.abspath(__file__))


def get(port, path, login=None, method="GET", **headers):
    """Status and text; 0 when nobody listens."""
    if login is not None:
        headers["Authorization"] = "Basic " + base64.b64encode(login.encode()).decode()
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        try:
            connection.request(method, path, headers=headers)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        except ConnectionError:
            return 0, ""


def lockstep(*words, **environment):
    return subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, timeout=60, check=False,
                          env={**os.environ, **environment})


def in_background(function, *arguments):
    def quietly():
        with contextlib.suppress(OSError):
            function(*arguments)
    threading.Thread(target=quietly, daemon=True).start()


class Network:
    """Carries the connections between nodes; `slow` lists the pairs whose bytes are delayed."""

    def __init__(self, delay_s):
        self.slow, self.delay_s = [], delay_s

    def serve(self, listener, node):
        while True:
            in_background(self.join, listener.accept()[0], node)

    def join(self, near, node):
        with near, socket.create_connection(("127.0.0.1", node.port + PEERS_ABOVE)) as far:
            header = near.recv(24, socket.MSG_PEEK | socket.MSG_WAITALL)
            pair = {node.number, int.from_bytes(header[20:], "little")}
            in_background(self.carry, far, near, pair)
            self.carry(near, far, pair)

    def carry(self, source, sink, pair):
        under_way = queue.Queue()
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        in_background(self.deliver, under_way, sink)
        try:
            while data := source.recv(65536):
                under_way.put((time.monotonic() + self.delay_s * (pair in self.slow), data))
        finally:
            under_way.put(None)
            sink.shutdown(socket.SHUT_RDWR)

    @staticmethod
    def deliver(under_way, sink):
        for due, data in iter(under_way.get, None):
            time.sleep(max(0, due - time.monotonic()))
            sink.sendall(data)


class Node:
    def __init__(self, folder, number=1, port=None):
        self.number, self.port = number, port or free_ports(3)
        self.http, self.spare_port = self.port + 1, self.port + 2
        self.data = os.path.join(folder, f"node-{self.port}")
        self.shim = os.path.join(folder, "faults.so")
        self.client = connect(self.port)
        self.process = None
        os.mkdir(self.data)
        if not os.path.exists(self.shim):
            subprocess.run(["cc", "-shared", "-fPIC", "-o", self.shim, f"{HERE}/watching_faults.c"], check=True)
        self.suffer()

    def suffer(self, write_ms=0, clock_s=0):
        with open(os.open(self.data + ".faults", os.O_WRONLY | os.O_CREAT), "wb") as file:
            file.write(struct.pack("ii", write_ms, clock_s))

    @contextlib.contextmanager
    def running(self, *options, within=()):
        command = [*within, "env", f"LD_PRELOAD={self.shim}", f"WATCHING_FAULTS={self.data}.faults", PROGRAM, "server",
                   "--init", "--id", self.number, "--listen", f"127.0.0.1:{self.port}", "--data", self.data,
                   "--http-port", self.http, "--log-size", "16mb", *options]
        with subprocess.Popen(list(map(str, command))) as process:
            self.process = process
            try:
                yield self
            finally:
                process.kill()

    def get(self, path, **more):
        return get(self.http, path, **more)

    def wait_ready(self):
        until(f"node {self.number} is ready", lambda: self.get("/readyz") == (200, "ok\n"))

    def finds(self, kind, number, words=""):
        """What `lockstep doctor`, asking here, says of that kind about that node."""
        found = json.loads(lockstep("doctor", "-p", self.port, "-o", "json").stdout or "[]")
        return [each for each in found if (each["kind"], each["node"]) == (kind, number) and words in each["what"]]


@contextlib.contextmanager
def cluster(folder, network, *options):
    first = free_ports(9)
    nodes = [Node(folder, place + 1, first + 3 * place) for place in range(3)]
    peers = ",".join(f"{node.number}=127.0.0.1:{node.spare_port}" for node in nodes)
    with contextlib.ExitStack() as stack:
        for node in nodes:
            in_background(network.serve, socket.create_server(("127.0.0.1", node.spare_port)), node)
            own = f"127.0.0.1:{node.port + PEERS_ABOVE}"
            stack.enter_context(node.running("--peers", peers, "--peer-listen", own, *options))
        for node in nodes:
            node.wait_ready()
        yield nodes
