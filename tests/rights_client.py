"""A connection for the tests of rights and limits, which speaks in lines as a shell splits them."""
import shlex
import socket

from groups_test import encoded, value


class Session:
    def __init__(self, port, login=None, source="127.0.0.1"):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=60, source_address=(source, 0))
        self.file = self.socket.makefile("rb")
        if login is not None:
            self.expect(f"AUTH {login}", "OK")

    def send(self, *lines):
        self.socket.sendall(b"".join(encoded(shlex.split(line)) for line in lines))

    def read(self):
        return value(self.file)

    def __call__(self, line):
        self.send(line)
        return self.read()

    def expect(self, line, expected):
        """An expected error is a part of its text behind a minus."""
        answer = self(line)
        if str(expected).startswith("-"):
            assert str(answer).startswith("-") and expected[1:] in answer, (line[:200], answer)
        else:
            assert answer == expected, (line[:200], answer)
        return self

    def figure(self, name):
        return int(self("INFO").split(f"\n{name}:")[1].split()[0])

    def rest(self):
        """What comes until the server closes it."""
        try:
            return self.file.read()
        except ConnectionError:
            return b""

    def close(self):
        self.file.close()
        self.socket.close()
