#!/usr/bin/python3
# test: long
"""Three programs with a node inside wait, subscribe and run open transactions, while one after the other is killed.

The victim is the leader and a follower in turn. EMBEDDED_ROUNDS says how many there are.
"""

import collections
import os
import subprocess
import tempfile
import threading

from support.ports import free_ports
from support.waiting import until

MEMBER = os.path.join(os.environ["LOCKSTEP_BUILD"], "embedded_member")
PLAIN, POPS, LOCKS, LISTENS, TRANSACTS, WATCHES = range(6)  # the connections of a program


class Program:
    """tests/embedded_member.c"""

    def __init__(self, number, first_port, folder):
        peers = ",".join(f"{each}=127.0.0.1:{first_port + each - 1}" for each in (1, 2, 3))
        self.command = [MEMBER, str(number), peers, f"127.0.0.1:{first_port + number - 1}", f"{folder}/{number}"]
        self.start()

    def start(self):
        self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.said = collections.defaultdict(collections.deque)
        threading.Thread(target=self.read, args=(self.process.stdout, self.said), daemon=True).start()

    @staticmethod
    def read(output, said):
        for line in output:
            kind, connection, *words = line.split()
            said[kind, int(connection)].append([word for word in words if word[0] not in "$*>%"])

    def kill(self):
        self.process.kill()
        self.process.wait()

    def send(self, connection, command=""):
        print(connection, command, file=self.process.stdin, flush=True)

    def hear(self, connection, kind="reply"):
        """The words of the next reply, without the sizes of strings and arrays."""
        until(f"a {kind} on connection {connection} of program {self.command[1]}", lambda: self.said[kind, connection])
        return self.said[kind, connection].popleft()

    def ask(self, connection, command):
        self.send(connection, command)
        return self.hear(connection)

    def expect(self, connection, *pairs):
        for command, wanted in pairs:
            reply = self.ask(connection, command)
            assert reply == wanted.split(), (command, reply)

    def leader(self):
        self.send("?")
        return int(self.hear(0, "leader")[0])

    def await_count(self, command, field, count):
        def reached():
            words = " ".join(self.ask(PLAIN, command)).replace(":", " ").split()
            return field in words and words[words.index(field) + 1] == str(count)
        until(f"{field} is {count}", reached)


def one_round(victim, waiter, other, number):
    """The victim dies with a lock, an open transaction and the first place in a queue."""
    other.expect(PLAIN, ("SET stock 5", "+OK"))
    waiter.expect(LISTENS, ("SUBSCRIBE sales", "+OK"))
    assert waiter.hear(LISTENS, "push") == ["subscribe", "sales", ":1"]
    waiter.expect(WATCHES, ("WATCH stock", "+OK"))
    other.expect(PLAIN, ("PUBLISH sales before", ":1"))
    victim.send(POPS, "BLPOP jobs 0")
    victim.await_count("INFO clients", "blocked_clients", 1)
    waiter.send(POPS, "BLPOP jobs 0")
    waiter.await_count("INFO clients", "blocked_clients", 1)
    first_token, = victim.ask(LOCKS, "LOCK.ACQUIRE till TTL 600000 BOUND")
    waiter.send(LOCKS, "LOCK.ACQUIRE till TTL 600000 WAIT 0")
    other.await_count("LOCK.INFO till", "waiting", 1)
    victim.expect(TRANSACTS, ("TX.BEGIN LEASE 600000", "+OK"), ("DECRBY stock 5", ":0"))
    assert victim.ask(TRANSACTS, "PUBLISH sales uncommitted")[0][0] == ":"
    other.expect(PLAIN, ("GET stock", "5"))
    assert not waiter.said["reply", POPS] and not waiter.said["reply", LOCKS]

    victim.kill()

    token, = waiter.hear(LOCKS)
    assert int(token[1:]) > int(first_token[1:]), (first_token, token)
    assert other.ask(PLAIN, f"GUARD till {first_token[1:]} SET stock 0")[0] == "-STALE"
    waiter.expect(LOCKS, (f"LOCK.RELEASE till {token[1:]}", ":1"))
    other.expect(TRANSACTS, ("TX.BEGIN", "+OK"), ("DECR stock", ":4"), (f"RPUSH jobs job-{number}", ":1"))
    assert other.ask(TRANSACTS, "PUBLISH sales after")[0][0] == ":"
    other.expect(TRANSACTS, ("TX.COMMIT", "+OK"))
    assert waiter.hear(POPS) == ["jobs", f"job-{number}"]
    assert [waiter.hear(LISTENS, "push")[-1] for _ in range(2)] == ["before", "after"]
    waiter.expect(WATCHES, ("MULTI", "+OK"), ("SET stock 9", "+QUEUED"), ("EXEC", "_"))
    waiter.send(LISTENS)
    until("the subscriber has left", lambda: other.ask(PLAIN, "PUBSUB NUMSUB sales") == ["sales", ":0"])

    victim.start()
    until("the victim has caught up", lambda: victim.ask(PLAIN, "GET stock") == ["4"])


def main():
    with tempfile.TemporaryDirectory() as folder:
        first_port = free_ports(3)
        programs = [Program(number, first_port, folder) for number in (1, 2, 3)]
        try:
            for program in programs:
                until("the cluster serves", lambda: program.ask(PLAIN, "SET ready 1") == ["+OK"])
            for number in range(int(os.environ.get("EMBEDDED_ROUNDS", "2"))):
                victim = programs[(until("a leader", programs[0].leader) - 1 + number % 2) % 3]
                one_round(victim, *(program for program in programs if program is not victim), number)
            programs[0].expect(PLAIN, ("GROUP.CREATE mqtt PROTOCOL raft SERVICE broker", "+OK"),
                               ("GROUP.CREATE names PROTOCOL raft SERVICE names", "+OK"))
            for program in programs:
                program.process.stdin.close()
            assert [program.process.wait() for program in programs] == [0, 0, 0]
        finally:
            for program in programs:
                program.kill()
    print("waiters, subscribers and transactions outlast the death of a leader and of a follower")


if __name__ == "__main__":
    main()
