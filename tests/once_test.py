#!/usr/bin/python3
"""ONCE, and commands that wrap another, on real nodes: what the front makes of them, and kill -9.

usage: once_test.py [NAME ...]
"""
import contextlib
import itertools
import random
import select
import sys
import tempfile
import threading
import time

from gateway_cluster import Servers, status, works
from rights_client import Session
from support.waiting import until

COUNT = "\"return redis.call('incr', KEYS[1])\" 1"


@contextlib.contextmanager
def cluster(root, nodes):
    servers = Servers(root, nodes, "raft")
    try:
        for node in range(1, nodes + 1):
            servers.start(node)
        for node in servers.nodes:
            until(f"node {node} serves", lambda node=node: works(servers.port + node))
        until("ONCE is agreed on", lambda: Session(servers.port + 1)("ONCE.ACK k none") == 0)
        yield servers
    finally:
        servers.end()


def transaction(client, lines, end, expected):
    client.expect("MULTI", "OK")
    for line in lines:
        client.expect(line, "QUEUED")
    client.expect(end, expected)


def bad_input_is_refused(port):
    c = Session(port)
    c.expect("ONCE t", "-wrong number of arguments for 'once'")
    c.expect("ONCE t INCR", "-wrong number of arguments for 'incr'")
    c.expect("ONCE t NOSUCH a", "-unknown command 'NOSUCH'")
    c.expect("ONCE t XGROUP NOSUCH a", "-unknown subcommand")
    c.expect("ONCE '' INCR n", "-1 to 256 bytes").expect(f"ONCE {'t' * 257} INCR n", "-1 to 256 bytes")
    for line in ("PING", "SELECT 1", "MULTI", "WATCH a", "FLUSHALL", "SSUBSCRIBE c", "SCRIPT LOAD x", "ONCE u INCR n"):
        c.expect(f"ONCE t {line}", "-'once' cannot wrap")
    c.expect("ONCE t EXEC", "-EXEC without MULTI")
    c.expect("EVAL \"return redis.call('once', 't', 'incr', 'n')\" 0", "-not allowed from script")
    c.expect("ONCE t XGROUP CREATE s g 0 MKSTREAM", "OK").expect("once t xgroup CREATE s g 0 MKSTREAM", "OK")


def keys_are_those_of_the_wrapped_command(port):
    c = Session(port)
    c.expect("COMMAND GETKEYS ONCE t MSET a 1 b 2", ["a", "b"])
    c.expect("COMMAND GETKEYS ONCE t XGROUP CREATE s g 0", ["s"])
    c.expect("COMMAND GETKEYS ONCE t EVAL x 0", []).expect("COMMAND GETKEYS ONCE t NOSUCH a", "-Invalid")
    c.expect("COMMAND GETKEYSANDFLAGS ONCE t GET a", [["a", ["RO", "access"]]])
    c.expect("GROUP.CREATE g PROTOCOL raft PREFIX g:", "OK")
    until("the group serves", lambda: c("ONCE.ACK g: none") == 0)
    c.expect("ONCE both INCR g:n", 1).expect("ONCE both INCR g:n", 1).expect("GET g:n", "1")
    c.expect("ONCE both INCRBY plain 5", 5)
    c.expect("ONCE cross MSETNX far 1 g:far 1", 1).expect("ONCE cross MSETNX far 1 g:far 1", 1)
    for _ in range(2):
        c.expect("ONCE strays EVAL \"return redis.call('incr', 'plain')\" 1 g:n", 6)
    c.expect("ONCE.ACK g:any both", 1).expect("ONCE both INCR g:n", 2).expect("ONCE both INCRBY plain 5", 5)


def a_transaction_takes_a_token(port):
    c, other = Session(port), Session(port)
    for client in (c, other):
        transaction(client, ["INCR m", "PING", f"EVAL {COUNT} m"], "ONCE m EXEC", [1, "PONG", 2])
    transaction(c, ["INCR m"], "ONCE m EXEC", "-TOKENUSED")
    c.expect("WATCH m", "OK")
    other.expect("SET m 10", "OK")
    transaction(c, ["INCR m"], "ONCE watching EXEC", None)
    transaction(c, ["INCRBY m 2"], "ONCE watching EXEC", [12])
    transaction(c, ["INCR m"], "ONCE '' EXEC", "-EXECABORT")
    transaction(c, ["SUBSCRIBE c"], "ONCE s EXEC", "-EXECABORT")
    transaction(c, ["INCR m", "INCR g:m"], "ONCE two EXEC", [13, 1])
    transaction(c, [], "ONCE inside INCR m", "-not allowed inside")
    c.expect("EXEC", "-EXECABORT").expect("GET m", "13")


def users_keep_their_rights_and_tokens(port):
    admin = Session(port).expect("ACL SETUSER ann on >p ~a* +@all -del", "OK")
    admin.expect("ACL SETUSER bob on >p ~* +@all -once", "OK")
    ann, bob = Session(port, "ann p"), Session(port, "bob p")
    ann.expect("ONCE r INCR b", "-NOPERM").expect("ONCE r DEL a", "-NOPERM").expect("ONCE.ACK b r", "-NOPERM")
    bob.expect("ONCE r INCR b", "-NOPERM")
    transaction(bob, ["INCR b"], "ONCE r EXEC", "-NOPERM")
    assert "'del' command" in admin("ACL DRYRUN ann ONCE r DEL a")
    ann.expect("ONCE script EVAL \"return redis.call('incr', 'b')\" 0", "-ACL failure in script")
    ann.expect(f"ONCE r EVAL {COUNT} ann", 1)
    admin.expect(f"ONCE r EVAL {COUNT} ann", "-TOKENUSED").expect("ONCE.ACK ann r", 0)
    admin.expect("ACL SETUSER ann ~more", "OK")
    ann.expect(f"ONCE r EVAL {COUNT} ann", 1)
    transaction(ann, ["INCR ann"], "PING", "QUEUED")
    admin.expect("ACL SETUSER ann -incr", "OK")
    ann.expect("ONCE late EXEC", "-NOPERM").expect("ONCE.ACK ann r late", 1)


def guards_nest(port):
    c = Session(port).expect("ACL SETUSER cy on >p ~lock ~c* +@all", "OK")
    guard, other = (f"GUARD {name} {c(f'LOCK.ACQUIRE {name} TTL 600000')}" for name in ("lock", "lock2"))
    c.expect(f"ONCE guarded {guard} {other} EVAL {COUNT} c", 1).expect(f"{guard} " * 4 + "INCR c", 2)
    c.expect(f"{guard} " * 5 + "INCR c", "-at most 4").expect(f"{guard} ONCE t INCR c", "-ONCE comes first")
    c.expect(f"{guard} EXEC", "-cannot wrap").expect(f"{guard} INCR g:guarded", 1)
    c.expect(f"COMMAND GETKEYS ONCE t {guard} {other} GET c", ["lock", "lock2", "c"])
    transaction(c, [f"{guard} INCR c", "INCR c"], "ONCE in-one EXEC", [3, 4])
    cy = Session(port, "cy p").expect(f"{other} INCR c", "-NOPERM").expect(f"{guard} INCR d", "-NOPERM")
    transaction(cy, [f"{guard} EVAL {COUNT} c"], "EXEC", [5])
    transaction(cy, [], f"{guard} INCR c", "QUEUED")
    c.expect("ACL SETUSER cy -incr", "OK")
    cy.expect("EXEC", "-NOPERM")
    c.expect(guard.replace("GUARD", "LOCK.RELEASE"), 1).expect(f"{guard} INCR c", "-STALE")
    c.expect(f"ONCE guarded {guard} {other} EVAL {COUNT} c", 1)
    c.expect(f"ONCE guarded {other} {other} EVAL {COUNT} c", "-TOKENUSED")


def it_is_shown_as_it_was_said(port):
    c, monitor = Session(port).expect("CONFIG SET slowlog-log-slower-than 0", "OK"), Session(port)
    monitor.expect("MONITOR", "OK")
    for line in ("ONCE shown incr seen", "ONCE shown incr seen", "ONCE.ACK seen shown", "ONCE x eval return 0"):
        c(line)
        said = monitor.read().split("] ")[1].replace('"', "")
        assert said.lower() == line.lower(), said
    monitor.close()
    assert [" ".join(entry[3]) for entry in c("SLOWLOG GET") if entry[3][0].startswith("ONCE")][:3] == [
        "ONCE x eval return 0", "ONCE.ACK seen shown", "ONCE shown incr seen"]


def caches_hear_of_it(port):
    c, listener = Session(port), Session(port)
    c.expect(f"CLIENT TRACKING ON REDIRECT {listener('CLIENT ID')}", "OK").expect("GET cached", None)
    listener("SUBSCRIBE __redis__:invalidate")
    Session(port).expect("ONCE cached SET cached 1", "OK")
    assert listener.read()[2] == ["cached"]


def a_pause_holds_it(port):
    admin, c = Session(port).expect("CLIENT PAUSE 600000 WRITE", "OK"), Session(port)
    c.send("ONCE paused INCR paused")
    admin.expect("GET paused", None)
    assert not select.select([c.socket], [], [], 0.1)[0]
    admin.expect("CLIENT UNPAUSE", "OK")
    assert c.read() == 1


def a_full_node_answers_repetitions(port):
    c = Session(port).expect("ONCE early INCR full", 1)
    guard = f"GUARD room {c('LOCK.ACQUIRE room TTL 600000')}"
    transaction(c, ["INCR g:full", "INCR too"], "ONCE spanning EXEC", [1, 1])
    c.expect("CONFIG SET maxmemory 1", "OK")
    until("the node is full", lambda: str(c("SET full 1")).startswith("-OOM"))
    c.expect("ONCE new INCR full", "-OOM").expect("ONCE early INCR full", 1).expect("ONCE.ACK full early new", 1)
    c.expect("ONCE spanning EVAL 'return 1' 2 g:full too", "-TOKENUSED").expect("ONCE.ACK g:full spanning", 1)
    c.expect(f"{guard} INCR full", "-OOM").expect(f"{guard} DEL full", 1)
    c.expect("CONFIG SET maxmemory 0", "OK")


def test_front(root):
    with cluster(root, 1) as servers:
        for check in (bad_input_is_refused, keys_are_those_of_the_wrapped_command, a_transaction_takes_a_token,
                      users_keep_their_rights_and_tokens, guards_nest, it_is_shown_as_it_was_said, caches_hear_of_it,
                      a_pause_holds_it, a_full_node_answers_repetitions):
            check(servers.port + 1)


def outcome(ports, line):
    """Sends it to any of the ports until it has an answer that is no error."""
    def attempt():
        try:
            with contextlib.closing(Session(random.choice(ports))) as client:
                answer = client(line)
        except OSError:
            return None
        assert not str(answer).startswith("-TOKENUSED"), answer
        return None if str(answer).startswith("-") else [answer]
    return until(line, attempt)[0]


def test_kills(root):
    with cluster(root, 3) as servers:
        servers.start_gateway("--vote", "3")
        ports = [servers.port + node for node in range(4)]
        size = outcome(ports, "ONCE set SETRANGE large 3000000 x")
        taken = outcome(ports, "ONCE take GETDEL large")
        assert len(taken) == size
        answers, tokens, enough = {}, itertools.count(), threading.Event()

        def count():
            while not enough.is_set():
                token = next(tokens)
                answers[token] = outcome(ports, f"ONCE {token} INCR n")
                time.sleep(0.002)

        def goes_on():
            before = len(answers)
            until("the counter goes on", lambda: len(answers) > before + 20)

        def leader():
            return next((node for node, row in status(ports[1]).items() for group in row.get("groups", [])
                         if group["role"] == "leader"), None)

        threads = [threading.Thread(target=count) for _ in range(4)]
        try:
            for thread in threads:
                thread.start()
            goes_on()
            victim = until("a leader", leader)
            servers.nodes[victim].kill()
            goes_on()
            servers.start(victim)
            for port in ports[1:]:
                outcome([port], "SAVE")
            for process in servers.nodes.values():
                process.kill()
            for node in list(servers.nodes):
                servers.start(node)
            goes_on()
        finally:
            enough.set()
            for thread in threads:
                thread.join()
        assert sorted(answers.values()) == list(range(1, next(tokens) + 1))
        for token in [*range(20), *random.sample(sorted(answers), 40)]:
            assert outcome(ports, f"ONCE {token} INCR n") == answers[token]
        for port in ports:
            assert outcome([port], "ONCE take GETDEL large") == taken
        assert outcome(ports, "GET n") == str(len(answers))


def main():
    for name, test in list(globals().items()):
        if name.startswith("test_") and (len(sys.argv) == 1 or name[5:] in sys.argv):
            with tempfile.TemporaryDirectory(prefix="lockstep-once-") as root:
                test(root)
                print(f"ok {name[5:]}", flush=True)


if __name__ == "__main__":
    main()
