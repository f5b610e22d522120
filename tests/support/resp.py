"""A client that speaks RESP2 and RESP3 and needs nothing but Python.

A command is a sequence of words (str or bytes), or one string that is split at blanks. Replies have two forms.
The exact form has the classes below, and its repr shows all that was on the wire. The plain form is for most tests:
strings, integers, lists and None, with errors as strings that begin with a minus.
"""
import contextlib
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


def encoded(command):
    words = command.split() if isinstance(command, str) else command
    words = [word.encode() if isinstance(word, str) else word for word in words]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


def read_reply(file):
    """The next reply, in the exact form."""
    line = file.readline()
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
        return file.read(int(rest) + 2)[:-2]
    if kind in b"*~":
        return (list if kind == b"*" else Set)(read_reply(file) for _ in range(int(rest)))
    if kind == b"%":
        return Map(read_reply(file) for _ in range(2 * int(rest)))
    raise ValueError("unexpected reply %r" % line)


def plain(reply):
    """The plain form of an exact reply."""
    if isinstance(reply, Constant):
        return {"#t": True, "#f": False}.get(reply)
    if isinstance(reply, (Status, Error)):
        return ("-" if isinstance(reply, Error) else "") + reply.encode("latin-1").decode()
    if isinstance(reply, bytes):
        return reply.decode()
    return [plain(element) for element in reply] if isinstance(reply, list) else reply


class Client:
    """One connection to a port of this machine, which is never made again. What is sent may be heard later."""

    def __init__(self, port, timeout_s=30, source=None):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout_s, source and (source, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")

    def send(self, *commands):
        self.socket.sendall(b"".join(map(encoded, commands)))

    def read(self):
        """The next reply, in the exact form."""
        return read_reply(self.file)

    def call(self, command):
        """Sends a command, and returns its reply in the exact form."""
        self.send(command)
        return read_reply(self.file)

    def hear(self):
        """The next reply, in the plain form."""
        return plain(read_reply(self.file))

    def __call__(self, *commands):
        """Sends the commands at once. Returns the plain reply of one, or a list of those of several."""
        self.send(*commands)
        answers = [self.hear() for _ in commands]
        return answers[0] if len(commands) == 1 else answers

    def multi(self, *commands):
        """The reply of EXEC to these commands."""
        return self("MULTI", *commands, "EXEC")[-1]

    def transactions(self):
        """TX.LIST, as a list of dictionaries."""
        return [dict(zip(entry[::2], entry[1::2])) for entry in self("TX.LIST")]

    def close(self):
        self.file.close()
        self.socket.close()


def talk(port, *commands):
    """The plain replies to commands that are sent at once on a new connection; None if nobody answers."""
    try:
        with contextlib.closing(Client(port, timeout_s=8)) as client:
            client.send(*commands)
            return [client.hear() for _ in commands]
    except OSError:
        return None


def ask(port, *words):
    """The same for one command."""
    answers = talk(port, words)
    return answers[0] if answers else None
