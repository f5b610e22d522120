"""A client for redis_compare.py. The repr of an answer shows all that was on the wire, in RESP2 and RESP3."""
import socket


class Typed:
    def __repr__(self):
        return "%s(%s)" % (type(self).__name__, super().__repr__())


class Error(Typed, str):
    """An error reply."""


class Status(Typed, str):
    """A simple string reply."""


class Double(Typed, bytes):
    """Its digits."""


class Constant(Typed, str):
    """The line of a null or a boolean."""


class Map(Typed, list):
    """Keys and values in turn."""


class Set(Typed, list):
    """In the order of the wire."""


def encode(words):
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


class Client:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=30)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")

    def send(self, *commands):
        self.socket.sendall(b"".join(map(encode, commands)))

    def call(self, words):
        self.send(words)
        return self.read()

    def read(self):
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("connection closed")
        kind, rest = line[:1], line[1:-2]
        if kind == b":":
            return int(rest)
        if kind in b"+-":
            return (Status if kind == b"+" else Error)(rest.decode("latin-1"))
        if kind == b",":
            return Double(rest)
        if kind in b"_#" or rest == b"-1":
            return Constant(line[:-2].decode())
        if kind == b"$":
            return self.file.read(int(rest) + 2)[:-2]
        if kind in b"*~":
            return (list if kind == b"*" else Set)(self.read() for _ in range(int(rest)))
        if kind == b"%":
            return Map(self.read() for _ in range(2 * int(rest)))
        raise ValueError("unexpected reply %r" % line)
