#!/usr/bin/python3
# test: long
# test: long unsanitized --systemd
"""A node that is given its sockets: by systemd-socket-activate, by a test that keeps them as a superserver does, and
with --systemd by the packaged units under a real systemd (machines.py)."""
import contextlib
import os
import re
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from pathlib import Path

import machines
from support.cluster import Cluster
from support.dns import dig
from support.etcd import await_serving
from support.mqtt import CONNACK, Bare
from support.ports import free_ports
from support.program import PROGRAM, SOURCE
from support.resp import Client, ask, encoded, plain, read_reply
from support.waiting import until

HOST = "127.0.0.1"
PATIENT = ["--request-timeout", "60s", "--log-size", "16mb"]


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.port = free_ports(5)
        self.address = f"{HOST}:{self.port}"
        self.server = [PROGRAM, "server", "--data", f"{self.folder}/data", "--listen", self.address, *PATIENT]
        self.log = Path(self.folder, "log")

    def spawn(self, command, **more):
        with open(self.log, "w") as log:
            process = self.enterContext(subprocess.Popen(command, stderr=log, **more))
        self.addCleanup(process.kill)
        return process

    def connect(self, port):
        client = until("the port is open", lambda: Client(port, 90), despite=ConnectionRefusedError)
        self.addCleanup(client.close)
        return client

    def queue(self, count):
        """Clients that have each sent one INCR."""
        clients = [self.connect(self.port) for _ in range(count)]
        for client in clients:
            client.send("INCR n")
        return clients

    def refuses(self, process, *texts):
        self.assertEqual(process.wait(60), 2, self.log.read_text())
        for text in texts:
            self.assertIn(text, self.log.read_text())


class Activated(Case):
    def activate(self, *options, command=None):
        return self.spawn(["systemd-socket-activate", *options, *(command or self.server)])

    def trigger(self, port):
        """A node that refuses its sockets may exit before the client has seen its connection succeed."""
        with contextlib.suppress(ConnectionResetError):
            self.connect(port)

    def test_the_first_client_starts_the_node_and_all_who_came_meanwhile_are_served(self):
        process = self.activate("-l", self.address, "--fdname", "clients")  # the name of the store, too
        until("it listens", lambda: "Listening on" in self.log.read_text())
        self.assertFalse(os.path.exists(f"{self.folder}/data"))
        clients = self.queue(200)
        self.assertEqual(sorted(client.hear() for client in clients), list(range(1, 201)))
        self.assertIn(f"process_id:{process.pid}\r", clients[0]("INFO server"))
        rival = subprocess.run([*self.server, "--take-over"], capture_output=True, text=True, timeout=60)
        self.assertIn("socket activation has given it its ports", rival.stderr)

    def test_a_member_that_is_started_by_a_client_answers_it(self):
        cluster = Cluster(self.folder, "raft", *PATIENT)
        self.addCleanup(cluster.end)
        cluster.start()
        node = cluster.nodes[0]
        node.end()
        until("the others serve", lambda: ask(cluster.ports[1], "SET", "n", "7") == "OK")
        # A node refuses requests if it has not reached the others within an election timeout of its start.
        self.activate("-l", f"{HOST}:{node.port}", command=[PROGRAM, *node.command(), "--election-timeout", "10s"])
        self.assertEqual(self.connect(node.port)("INCR n"), 8)

    def test_a_socket_with_another_host_is_refused(self):
        other = f"0.0.0.0:{self.port}"
        command = [*self.server, "--listen", other, "--peer-listen", f"{HOST}:{self.port + 1}", "--requirepass", "x"]
        process = self.activate("-l", self.address, "--fdname", "first", command=command)
        self.trigger(self.port)
        self.refuses(process, f"socket {self.address} (first), but the options name {other}")

    def test_a_socket_that_nobody_would_serve_is_refused(self):
        process = self.activate("-l", self.address, "-l", f"{HOST}:{self.port + 1}", "--fdname", "one:other")
        self.trigger(self.port + 1)
        self.refuses(process, f"{HOST}:{self.port + 1} (other), but no option opens that port")

    def test_a_unix_socket_is_refused(self):
        process = self.activate("-l", self.address, "-l", f"{self.folder}/socket")
        self.trigger(self.port)
        self.refuses(process, "descriptor 4", "neither a TCP socket that listens nor a UDP socket")

    def test_a_process_for_each_connection_is_refused(self):
        self.activate("--accept", "-l", self.address)
        self.trigger(self.port)
        until("it says why", lambda: "the socket unit needs Accept=no" in self.log.read_text())


class Held(Case):
    """systemd-socket-activate becomes the node, so it starts only one. Here the sockets outlive the processes."""

    def hold(self, port, kind=socket.SOCK_STREAM, host=HOST):
        held = self.enterContext(socket.socket(socket.AF_INET, kind))
        held.bind((host, port))
        if kind == socket.SOCK_STREAM:
            held.listen(512)
        return held.fileno()

    def start(self, descriptors, *more, variables=None):
        moves = [f"{200 + place}<&{descriptor}-" for place, descriptor in enumerate(descriptors)]
        moves += [f"{3 + place}<&{200 + place}-" for place in range(len(descriptors))]
        script = "".join(f"exec {move}; " for move in moves)
        script += (variables or f"LISTEN_PID=$$ LISTEN_FDS={len(descriptors)}") + ' exec "$@"'
        return self.spawn(["bash", "-c", script, "-", *self.server, *more], pass_fds=descriptors)

    def test_all_kinds_of_ports_outlast_a_stop_and_a_crash(self):
        http, dns, peers = self.port + 1, self.port + 2, self.port + 10000
        descriptors = [self.hold(dns, socket.SOCK_DGRAM), *map(self.hold, (http, dns, peers, self.port))]
        options = ["--http-port", str(http), "--dns-port", str(dns), "--peer-listen", f"{HOST}:{peers}"]
        for done, end in enumerate([subprocess.Popen.terminate, subprocess.Popen.kill, subprocess.Popen.kill]):
            clients = self.queue(20)
            process = self.start(descriptors, *options)
            self.assertEqual(sorted(client.hear() - 20 * done for client in clients), list(range(1, 21)))
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                    f"http://{HOST}:{http}/metrics", timeout=60) as page:
                self.assertEqual(page.status, 200)
            for transport in ("+notcp", "+tcp"):
                self.assertEqual(dig(dns, transport, "example.org").status, "REFUSED")
            end(process)
            process.wait(60)

    def test_a_query_that_came_before_the_node_is_answered_from_the_address_that_was_asked(self):
        dns = ("127.0.0.2", self.port + 1)  # the route to the client would choose 127.0.0.1
        descriptor = self.hold(dns[1], socket.SOCK_DGRAM, dns[0])
        client = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        client.settimeout(60)
        client.bind((HOST, 0))
        client.sendto(bytes(12), dns)
        self.start([descriptor], "--listen", f"{dns[0]}:{self.port}", "--dns-port", str(dns[1]))
        self.assertEqual(client.recvfrom(512)[1], dns)

    def test_ports_of_tls_etcd_and_mqtt_serve_those_who_came_before_the_node(self):
        subprocess.run([PROGRAM, "certificates", "--hosts", HOST], cwd=self.folder, check=True, capture_output=True)
        tls = f"{self.folder}/tls"
        ports = {name: self.port + 1 + i for i, name in enumerate(["tls", "etcd", "mqtt", "mqtt-tls"])}
        descriptors = [*map(self.hold, (self.port, *ports.values()))]
        early = {name: self.enterContext(socket.create_connection((HOST, ports[name]), 60)) for name in ports}
        sensor = Bare(ports["mqtt"])
        self.addCleanup(sensor.close)
        sensor.socket.sendall(sensor.greeting())
        early["etcd"].sendall(b"GET /version HTTP/1.1\r\nHost: node\r\n\r\n")
        self.start(descriptors, *(f"--{name}-port={port}" for name, port in ports.items()), "--tls-ca-cert-file",
                   f"{tls}/ca.crt", "--tls-cert-file", f"{tls}/node-1.crt", "--tls-key-file", f"{tls}/node-1.key")
        self.assertEqual(sensor.expect(CONNACK).reason, 0)
        self.assertEqual(early["etcd"].recv(12, socket.MSG_WAITALL), b"HTTP/1.1 200")
        await_serving(ports["etcd"])
        context = ssl.create_default_context(cafile=f"{tls}/ca.crt")
        context.load_cert_chain(f"{tls}/node-1.crt", f"{tls}/node-1.key")
        for name, request, answer in [("tls", encoded("INCR n"), b":1"), ("mqtt-tls", sensor.greeting(), b"\x20")]:
            with context.wrap_socket(early[name], server_hostname=HOST) as secure:
                secure.sendall(request)
                self.assertEqual(secure.recv(len(answer)), answer)

    def test_variables_of_another_process_are_ignored(self):
        self.start([self.hold(self.port + 1)], variables="LISTEN_PID=$PPID LISTEN_FDS=1")
        self.assertEqual(self.connect(self.port)("INCR n"), 1)

    def test_wrong_variables_are_named(self):
        held = self.hold(self.port)
        for wrong in ("LISTEN_FDS=many", "LISTEN_FDS=9", "LISTEN_FDS=1 LISTEN_FDNAMES=a:b"):
            self.refuses(self.start([held], variables=f"LISTEN_PID=$$ {wrong}"), "do not describe the descriptors")


def under_systemd(machine, stack):
    """Follows the manual, with the units as they are packaged."""
    def connect(command):
        client = stack.enter_context(socket.create_connection((machine.address, 7001), machines.PATIENCE_S))
        client.sendall(encoded(command))
        return client

    def hear(client):
        with client.makefile("rb") as file:
            return plain(read_reply(file))

    def show(unit, name):
        return machine.run(f"systemctl show --value -p {name} lockstep.{unit}")

    machine.run("""adduser --quiet --system --group --no-create-home lockstep
        mkdir -p /etc/lockstep/conf.d /usr/share/lockstep/systemd
        printf 'listen 10.0.0.1:7001\nprotected-mode no\nrequest-timeout 60s\n' >/etc/lockstep/conf.d/test.conf""")
    shutil.copy(PROGRAM, machine.path("/usr/bin/lockstep"))
    for source, folder in [("debian/lockstep.conf", "/etc/lockstep"),
                           ("debian/lockstep.service", "/etc/systemd/system"),
                           ("packaging/systemd/lockstep.socket", "/usr/share/lockstep/systemd")]:
        shutil.copy(Path(SOURCE, source), machine.path(folder))
    page = Path(SOURCE, "docs/operating/socket-activation.md").read_text()
    machine.run(re.search(r"socket_activation_test.py -->\n```sh\n(.*?)^```$", page, re.M | re.S)[1])
    assert machine.run("systemd-analyze verify --man=no --recursive-errors=no lockstep.socket") == ""
    assert show("service", "ActiveState") == "inactive"
    first = connect("INCR n")
    assert hear(first) == 1

    machine.run("systemctl restart lockstep")
    first.sendall(encoded("INCR n"))
    assert hear(first) == 2

    for done, ending in enumerate(["systemctl stop lockstep", "systemctl kill --signal=KILL lockstep"]):
        before = show("service", "MainPID")
        machine.run(ending)
        machines.until("it has ended", lambda: show("service", "MainPID") != before)
        clients = [connect("INCR n") for _ in range(50)]
        assert sorted(hear(client) - 2 - 50 * done for client in clients) == list(range(1, 51))

    # Its former process leaves the same socket in the store, and that must not be shut down to make room.
    machine.run("echo 'listen 0.0.0.0:7001' >/etc/lockstep/conf.d/wrong.conf; ! systemctl restart lockstep")
    machine.insist("journalctl -u lockstep | grep 'but the options name 0.0.0.0:7001'")
    machine.run("rm /etc/lockstep/conf.d/wrong.conf")
    assert hear(connect("GET n")) == "102"

    machine.run("systemctl stop lockstep; echo 'heartbeat soon' >/etc/lockstep/conf.d/wrong.conf")
    with contextlib.suppress(ConnectionError):
        raise AssertionError(f"a node that cannot start has answered {hear(connect('PING'))}")
    assert show("socket", "Result") == "trigger-limit-hit"


def main():
    if sys.argv[1:] != ["--systemd"]:
        if missing := [tool for tool in ("systemd-socket-activate", "dig") if shutil.which(tool) is None]:
            print(f"skipped: there is no {missing[0]}")
            return 77
        return unittest.main()
    if obstacle := machines.enter():
        print(f"skipped: there can be no machines: {obstacle}")
        return 77
    with machines.Machine(1) as machine, contextlib.ExitStack() as stack:
        machine.boot()
        try:
            under_systemd(machine, stack)
        except Exception:
            print(machine.attempt("journalctl -u lockstep -u lockstep.socket -n 40").stdout, file=sys.stderr)
            raise
    return 0


if __name__ == "__main__":
    sys.exit(main())
