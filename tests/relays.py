"""Relays between the nodes of a test's cluster, which swallow the messages that the test names, or delay all."""
import contextlib
import queue
import socket
import struct
import threading
import time

from support.ports import PEERS_ABOVE, free_ports

HEADER, MESSAGE = struct.Struct("<4xI4xHBxII32x"), 1  # contract/header.h: length, type, kind, group, sender


class Relays:
    """One before each node's port for peers, of Servers that are not started yet. While `trap` is set, a protocol's
    message is dropped if trap.swallows(group, type, sender, receiver, body)."""

    def __init__(self, cluster):
        self.trap, nodes = None, range(1, cluster.count + 1)
        port = free_ports(cluster.count + 1)
        while abs(port - cluster.port) <= cluster.count:
            port = free_ports(cluster.count + 1)
        cluster.peers = ",".join(f"{node}=127.0.0.1:{port + node}" for node in nodes)
        for node in nodes:
            ends = socket.create_server(("127.0.0.1", port + node)), cluster.port + node + PEERS_ABOVE
            threading.Thread(target=self.accept, args=ends, daemon=True).start()

    def accept(self, listener, port):
        while True:
            near, senders = listener.accept()[0], {}
            try:
                far = socket.create_connection(("127.0.0.1", port))
            except OSError:
                near.close()
                continue
            for source, sink in ((near, far), (far, near)):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self.carry, args=(source, sink, senders), daemon=True).start()

    def carry(self, source, sink, senders):
        with contextlib.suppress(OSError), source.makefile("rb") as stream:
            while len(head := stream.read(HEADER.size)) == HEADER.size:
                length, message, kind, group, senders[source] = HEADER.unpack(head)
                body, trap = stream.read(length), self.trap
                ends = senders[source], senders.get(sink)
                if not (trap and kind == MESSAGE and trap.swallows(group, message, *ends, body)):
                    sink.sendall(head + body)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


class Distance:
    """A relay from `port` to `target` that holds all bytes back for half a round trip, encrypted ones too. Connecting
    takes a whole one. With `only_from`, the connections that other nodes than that one dial are not delayed."""

    def __init__(self, port, target, round_trip_s, only_from=None):
        self.target, self.round_trip_s, self.only_from = target, round_trip_s, only_from
        threading.Thread(target=self.accept, args=(socket.create_server(("127.0.0.1", port)),), daemon=True).start()

    def accept(self, listener):
        while True:
            threading.Thread(target=self.connect, args=(listener.accept()[0],), daemon=True).start()

    def connect(self, near):
        with contextlib.suppress(OSError, struct.error), near:
            round_trip_s = self.round_trip_s
            if self.only_from is not None:
                sender = HEADER.unpack(near.recv(HEADER.size, socket.MSG_PEEK | socket.MSG_WAITALL))[-1]
                round_trip_s *= sender == self.only_from
            time.sleep(round_trip_s)
            with socket.create_connection(("127.0.0.1", self.target)) as far:
                back = threading.Thread(target=self.carry, args=(far, near, round_trip_s / 2), daemon=True)
                back.start()
                self.carry(near, far, round_trip_s / 2)
                back.join()

    def carry(self, source, sink, delay_s):
        pieces = queue.SimpleQueue()
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        sender = threading.Thread(target=self.deliver, args=(pieces, sink), daemon=True)
        sender.start()
        with contextlib.suppress(OSError):
            while piece := source.recv(1 << 18):
                pieces.put((time.monotonic() + delay_s, piece))
        pieces.put((time.monotonic() + delay_s, b""))
        sender.join()

    def deliver(self, pieces, sink):
        with contextlib.suppress(OSError):
            piece = True
            while piece:
                due, piece = pieces.get()
                time.sleep(max(0, due - time.monotonic()))
                sink.sendall(piece)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
