"""A connection for the tests of rights and limits, which speaks in lines as a shell splits them."""
import shlex

from support.resp import Client


class Session(Client):
    def __init__(self, port, login=None, source="127.0.0.1"):
        super().__init__(port, 60, source)
        if login is not None:
            self.expect(f"AUTH {login}", "OK")

    def send(self, *lines):
        super().send(*map(shlex.split, lines))

    read = Client.hear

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
