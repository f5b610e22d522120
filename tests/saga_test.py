#!/usr/bin/python3
# test: long unsanitized
"""Sagas against three real nodes with shards and a password.

The example's workers are killed and paused before and after each of its requests, while a leader is killed too. The
rest of lockstep_saga.h is used through ctypes, together with `lockstep saga`.
"""
import concurrent.futures
import contextlib
import ctypes as c
import json
import os
import signal
import socket
import subprocess
import tempfile
import threading
from pathlib import Path

from support.cluster import Cluster
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client, encoded, read_reply, talk
from support.waiting import make_nodes_patient, until

BUILD = os.environ["LOCKSTEP_BUILD"]
PASSWORD = "saga-secret"
DONE, RETRY, REFUSED = range(3)
LEAVE = 1
RUNNING, COMPENSATING, STUCK, FINISHED, COMPENSATED, ABANDONED = range(1, 7)
IO, TOO_LARGE, NOT_FOUND, INVALID, VERSION, BUSY, CLOSED, PERMISSION = -2, -5, -6, -8, -9, -12, -14, -15
HOUR_MS = 3_600_000

# ---- the library ----

library = c.CDLL(os.path.join(BUILD, "liblockstep.so"))
library.lockstep_sagas_why.restype = c.c_char_p


class Part(c.Structure):
    _fields_ = (("data", c.c_void_p), ("size", c.c_size_t))

    def read(self):
        return c.string_at(self.data, self.size) if self.size else b""


class Facts(c.Structure):
    _fields_ = (("id", c.c_char_p), ("input", Part), ("version", c.c_uint32))


class Step(c.Structure):
    _fields_ = (("saga", c.c_void_p), ("facts", c.POINTER(Facts)), ("name", c.c_char_p), ("key", c.c_char_p),
                ("fence", c.c_uint64), ("attempt", c.c_uint32), ("argument", Part), ("action_key", c.c_char_p),
                ("action_result", Part), ("in_doubt", c.c_int))


Action = c.CFUNCTYPE(c.c_int, c.c_void_p, c.POINTER(Step))
Run = c.CFUNCTYPE(None, c.c_void_p, c.c_void_p, c.POINTER(Facts))
Log = c.CFUNCTYPE(None, c.c_void_p, c.c_int, c.c_char_p)


class Options(c.Structure):
    _fields_ = (("size", c.c_size_t), ("addresses", c.c_char_p), ("context", c.c_void_p), ("run", Run),
                *((name, c.c_uint32) for name in ("version", "version_min", "lease_ms", "retry_ms", "attempts_max",
                                                  "patience_ms")),
                ("keep_ms", c.c_uint64), ("user", c.c_char_p), ("password", c.c_char_p), ("tls", c.c_int),
                *((name, c.c_char_p) for name in ("cacert", "cert", "key", "sni")), ("log", Log))


class Sagas:
    """A handle whose function is `plan`: a name is a step, a number a sleep, and a callable is called with the handle.

    `outcomes` maps "name" or "undo name" to a function of the step, which returns the outcome and the result.
    """

    addresses = ""

    def __init__(self, name, plan=(), outcomes=None, **options):
        self.name, self.plan, self.outcomes = name, plan, outcomes or {}
        self.calls, self.results, self.logged, self.saga = [], [], [], None
        self.action = Action(self.act)
        options = {"addresses": self.addresses.encode(), "password": PASSWORD.encode(), "retry_ms": 1,
                   "size": c.sizeof(Options), **options}
        self.options = Options(run=Run(self.run), **options,
                               log=Log(lambda _, __, text: self.logged.append(text.decode())))
        self.handle, why = c.c_void_p(), c.create_string_buffer(1024)
        self.opened = library.lockstep_sagas_open(name.encode(), c.byref(self.options), c.byref(self.handle), why,
                                                  c.c_size_t(len(why)))
        self.refusal = why.value.decode()

    def act(self, _, pointer):
        step = pointer.contents
        name = ("undo " if step.action_key else "") + step.name.decode()
        self.calls.append({"name": name, "key": step.key, "fence": step.fence, "attempt": step.attempt,
                           "action_key": step.action_key, "undoes": step.action_result.read(),
                           "in_doubt": step.in_doubt, "argument": step.argument.read()})
        outcome, result = self.outcomes.get(name, lambda _: (DONE, step.name + b"\0 \xff"))(pointer)
        library.lockstep_step_result(pointer, result, c.c_size_t(1 if result is None else len(result)))
        return outcome

    def run(self, _, saga, facts):
        self.saga, self.facts, self.results = c.c_void_p(saga), facts.contents, []
        for item in self.plan:
            if isinstance(item, int):
                library.lockstep_saga_sleep(self.saga, b"nap", c.c_uint64(item))
            elif callable(item):
                item(self)
            else:
                self.step(item)

    def step(self, name):
        result = Part()
        library.lockstep_saga_step(self.saga, name.encode(), self.action, self.action, name.encode(),
                                   c.c_size_t(len(name)), c.byref(result))
        self.results.append(result.read())

    def start(self, saga_id="s", data=b""):
        return library.lockstep_sagas_start(self.handle, saga_id.encode(), data, c.c_size_t(len(data)))

    def work(self, timeout_ms=0):
        return library.lockstep_sagas_work(self.handle, timeout_ms)

    def state(self, saga_id="s"):
        detail = Part()
        return library.lockstep_sagas_state(self.handle, saga_id.encode(), c.byref(detail)), detail.read()

    def settle(self, saga_id="s"):
        """Works until the saga has ended or is stuck."""
        while self.state(saga_id)[0] in (RUNNING, COMPENSATING):
            assert self.work(40_000) == 1, self.why()
        return self.state(saga_id)

    def names(self):
        return [call["name"] for call in self.calls]

    def why(self):
        return library.lockstep_sagas_why(self.handle).decode()


def operator(*words, status=0):
    done = subprocess.run([PROGRAM, "saga", "-a", Sagas.addresses, *words], capture_output=True, text=True, timeout=60,
                          check=False)
    assert done.returncode == status, (words, done)
    return done.stdout + done.stderr


def listed(name, *words):
    return json.loads(operator("list", name, "-o", "json", *words))["sagas"]


def started(name, *arguments, **options):
    sagas = Sagas(name, *arguments, **options)
    assert sagas.opened == 0, sagas.refusal
    assert sagas.start() == 0, sagas.why()
    return sagas


def failing(outcome, reason=b"no"):
    return lambda _: (outcome, reason)


# ---- replay, retries and compensation ----


def replays(client):
    first = started("replay", ["a", 1, "b", "a"], keep_ms=HOUR_MS)
    assert first.start() == 0 and first.start(data=b"other") == BUSY and "another input" in first.why()
    assert first.work(40_000) == 1 and first.names() == ["a"]
    second = Sagas("replay", first.plan)
    assert second.settle() == (FINISHED, b"a\0 \xff") and second.names() == ["b", "a"]
    assert second.results == [b"a\0 \xff", b"b\0 \xff", b"a\0 \xff"]
    assert second.calls[0]["fence"] > first.calls[0]["fence"]
    assert first.start() == 0 and first.work() == 0
    assert 0 < client("PTTL saga:{replay}:id:s") <= HOUR_MS
    assert library.lockstep_sagas_cancel(first.handle, b"s") == CLOSED

    client("DEL saga:{replay}:id:s")
    third = started("replay", ["a"], keep_ms=1)
    assert third.work(40_000) == 1
    assert len({call["key"] for call in first.calls + second.calls + third.calls}) == 4
    until("an ended saga leaves no key", lambda: set(client("KEYS saga:{replay}*")) <= {"saga:{replay}:bell"})
    assert third.state()[0] == NOT_FOUND


def compensates(_):
    sagas = started("undo", ["a", "b", "c", "d"], {
        "c": failing(REFUSED, b"sold out"),
        "undo b": lambda step: (DONE if step.contents.attempt == 3 else RETRY, b"")})
    assert sagas.settle() == (COMPENSATED, b"sold out")
    assert sagas.names() == ["a", "b", "c", "undo b", "undo b", "undo b", "undo a"]
    undo = sagas.calls[5]
    assert (undo["key"], undo["action_key"]) == (sagas.calls[3]["key"], sagas.calls[1]["key"])
    assert (undo["undoes"], undo["argument"], undo["in_doubt"]) == (b"b\0 \xff", b"b", 0)

    sagas = started("fail", ["a", lambda self: library.lockstep_saga_fail(self.saga, b"too dear"), "b"],
                    {"undo a": lambda step: (DONE if step.contents.attempt == 2 else RETRY, b"")})
    assert sagas.settle() == (COMPENSATED, b"too dear") and sagas.names() == ["a", "undo a", "undo a"]


def sleeps(_):
    sagas = started("sleep", ["a", HOUR_MS, "b"])
    assert sagas.work(40_000) == 1 and sagas.work(20) == 0 and listed("sleep") == []
    (row,) = listed("sleep", "--all")
    assert row["status"] == "waiting" and -HOUR_MS <= row["since_ms"] < -HOUR_MS / 2
    assert library.lockstep_sagas_cancel(sagas.handle, b"s") == 0
    assert sagas.settle() == (COMPENSATED, b"cancelled by a program") and sagas.names() == ["a", "undo a"]


def operators(client):
    sagas = started("stuck", ["a", "b", "c"], {"b": failing(RETRY, b"bank\x1bdown"), "c": failing(RETRY),
                                               "undo a": failing(REFUSED, b"account closed")}, attempts_max=2)
    assert "not stuck" in operator("retry", "stuck", "s", status=1)
    assert sagas.settle() == (STUCK, b"the step b has failed 2 times: bank\\x1bdown") and sagas.work() == 0
    assert "lockstep saga show stuck s" in sagas.logged[0]
    assert [(row["id"], row["status"], row["step"]) for row in listed("stuck")] == [("s", "stuck", "b")]
    assert "bank\\x1bdown" in operator("list") and sagas.calls[-1]["key"].decode() in operator("show", "stuck", "s")
    operator("retry", "stuck", "s")
    assert sagas.settle()[0] == STUCK and sagas.names() == ["a", "b", "b", "b", "b"]
    operator("skip", "stuck", "s", "paid in cash")
    assert sagas.settle()[0] == STUCK and sagas.results[1] == b"paid in cash"
    operator("cancel", "stuck", "s")
    assert sagas.settle() == (STUCK, b"the compensation of a was refused: account closed")
    assert sagas.names()[-3:] == ["undo c", "undo b", "undo a"]
    assert [call["in_doubt"] for call in sagas.calls[-3:]] == [1, 0, 0]
    assert sagas.calls[-1]["key"].decode() in operator("show", "stuck", "s")
    assert "compensated already" in operator("cancel", "stuck", "s", status=1)
    operator("skip", "stuck", "s")
    assert sagas.settle() == (COMPENSATED, b"cancelled by an operator") and listed("stuck", "--all") == []
    assert "has been compensated" in operator("cancel", "stuck", "s")

    assert sagas.start("t") == 0 and sagas.settle("t")[0] == STUCK
    assert client("SREM saga:names stuck") == 1 and len(listed("stuck")) == 1 and client("SADD saga:names stuck") == 1
    operator("abandon", "stuck", "t", "written off")
    assert sagas.state("t") == (ABANDONED, b"written off") and sagas.work() == 0 and listed("stuck", "--all") == []
    assert "there is no saga u" in operator("show", "stuck", "u", status=1)
    assert sagas.calls[-1]["key"].decode() in operator("show", "stuck", "t")
    assert "the name comes before the id" in operator("show", "t", "stuck", status=1)
    assert "no program" in operator("list", "unheard-of", status=1)
    operator("retry", "stuck", status=2)


def versions(_):
    old = started("version", ["a", 1, "b"])
    assert old.work(40_000) == 1
    until("it is overdue", lambda: [row["status"] for row in listed("version", "--overdue", "0")] == ["overdue"])
    assert Sagas("version", ["x"], version=2).work() == 0
    for plan, deed in (["x"], "1: it takes the step x, but the journal has 'done a'"), \
                      (["a"], "2: it ends, but the journal has 'slept nap'"), ([1], "1: it sleeps in nap"):
        new = Sagas("version", plan, version=2, version_min=1)
        state, reason = new.settle()
        assert state == STUCK and new.calls == []
        assert f"version 2 of the code departs from the journal of version 1 at entry {deed}" in reason.decode(), reason
        operator("retry", "version", "s")
    assert old.settle()[0] == FINISHED and old.names() == ["a", "b"]

    # The key of a step that has only begun must not go to another step either.
    assert started("begun", ["a"], {"a": failing(RETRY)}).work(40_000) == 1
    assert b"it takes the step x, but the journal has 'begun a'" in Sagas("begun", ["x"]).settle()[1]


def fences(_):
    other = Sagas("fence", ["a", "b"], {"a": failing(DONE, b"second")})
    renewed = []

    def slow(step):
        renewed.append(library.lockstep_step_renew(step))
        other.settle()
        renewed.append(library.lockstep_step_renew(step))
        return DONE, b"first"

    first = started("fence", ["a", "b"], {"a": slow}, lease_ms=1)
    assert first.work(40_000) == 1 and renewed == [0, LEAVE] and first.names() == ["a"] and "fenced" in first.logged[0]
    assert (other.calls[0]["key"], other.calls[0]["attempt"]) == (first.calls[0]["key"], 2)
    assert json.loads(operator("show", "fence", "s", "-o", "json"))["journal"][0]["data"] == "second"

    # A saga that loses each worker is not handed on for ever.
    last = Sagas("poison", ["a"], attempts_max=1)
    assert started("poison", ["a"], {"a": lambda _: (DONE, last.settle()[1])}, lease_ms=1).work(40_000) == 1
    assert last.state()[0] == STUCK and b"the lease of the worker" in last.state()[1] and last.calls == []

    # The compensation waits for the lease of a worker that is in the action.
    held = started("held", ["a", "b"], lease_ms=HOUR_MS,
                   outcomes={"a": lambda _: (library.lockstep_sagas_cancel(held.handle, b"s"), b"")})
    assert held.work(40_000) == 1 and held.work() == 0 and held.state()[0] == COMPENSATING and held.names() == ["a"]


def bad_input(client):
    for options, status, words in ({"password": b"wrong"}, PERMISSION, "WRONGPASS"), \
                                  ({"password": None}, PERMISSION, "NOAUTH"), ({"addresses": b" "}, INVALID, "empty"), \
                                  ({"addresses": b"127.0.0.1"}, INVALID, "127.0.0.1"), \
                                  ({"size": 1 << 40}, INVALID, "set `size`"), \
                                  ({"version_min": 2}, INVALID, "version_min"):
        sagas = Sagas("bad", **options)
        assert sagas.opened == status and words in sagas.refusal, (options, sagas.opened, sagas.refusal)
    assert Sagas("{bad}").opened == INVALID
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        assert Sagas("bad", addresses=b"127.0.0.1:%d" % unused.getsockname()[1], patience_ms=1).opened == IO

    sagas = Sagas("bad", outcomes={"big": failing(DONE, bytes(8193)), "null": lambda _: (DONE, None),
                                   "nested": lambda _: (sagas.step("a") or DONE, b"")})
    assert sagas.start("a b") == INVALID and sagas.start("big", bytes(2**20 + 1)) == TOO_LARGE
    mistakes = ("big", b"RESULT_BYTES_MAX"), ("a b", b"blanks"), ("nested", b"own function"), ("null", b"is NULL")
    for number, (step, words) in enumerate(mistakes):
        sagas.plan = [step]
        assert sagas.start(f"s{number}") == 0 and words in sagas.settle(f"s{number}")[1]

    sagas = started("closed", [lambda own: library.lockstep_sagas_close(own.handle), "a"])
    assert sagas.settle()[0] == FINISHED and "does nothing in a callback" in sagas.logged[0]

    sagas = started("damaged", ["a", 1, "b"])
    assert sagas.work(40_000) == 1 and client("HDEL saga:{damaged}:id:s 1") == 1
    assert sagas.settle() == (STUCK, b"entry 1 of its journal is missing or unreadable")
    client("HSET saga:{damaged}:id:s format 2")
    said = operator("list", status=1)
    assert "cannot list damaged" in said and "format 2" in said and "RESULT_BYTES_MAX" in said, said
    assert sagas.state()[0] == VERSION and "format 2" in sagas.why()
    assert sagas.start("t") == 0 and client("DEL saga:{damaged}:id:s saga:{damaged}:id:t") == 2
    assert sagas.work(40_000) == 1 and "deleted or evicted" in sagas.logged[-1] and len(listed("damaged", "--all")) == 1
    operator("abandon", "damaged", "s")
    assert listed("damaged", "--all") == []


def damaged_hashes(client):
    key, first_node = "saga:{hand}:id:s", Sagas.addresses.split(",")[0].encode()
    for number, damage in enumerate([f"HDEL {key} fence", f"HDEL {key} format", f"HDEL {key} input",
                                     f"HSET {key} fence x", f"HSET {key} nonce 1", f"SET {key} x"]):
        sagas = started("hand", ["a"], addresses=first_node)
        client(damage)
        assert sagas.start(f"t{number}") == 0 and sagas.settle(f"t{number}")[0] == FINISHED
        assert "`lockstep saga abandon hand s`" in sagas.logged[0] and key in listed("hand")[0]["reason"]
        assert sagas.start() < 0 and "`lockstep saga abandon hand s`" in sagas.why()
        operator("abandon", "hand", "s")
    assert listed("hand", "--all") == [] and sagas.start() == 0
    assert client(f"HSET {key} state x") == 0 and sagas.work(40_000) == 1 and client(f"HSET {key} state running") == 0
    operator("retry", "hand", "s")
    assert sagas.settle()[0] == FINISHED


def replaced_hashes(client):
    """The hash of a stuck saga is put back from a copy, or deleted and started again."""
    key, copy = "saga:{anew}:id:s", "saga:{anew}:copy"
    sagas = started("anew", ["a"])
    assert client(f"RENAME {key} {copy}", f"SET {key} x") == ["OK", "OK"] and sagas.work(40_000) == 1
    assert client(f"RENAME {copy} {key}") == "OK"
    operator("retry", "anew", "s")
    assert sagas.settle()[0] == FINISHED
    assert client(f"DEL {key}") == 1 and sagas.start() == 0 and client(f"SET {key} x") == "OK"
    assert sagas.work(40_000) == 1 and client(f"DEL {key}") == 1 and sagas.start() == 0
    assert sagas.settle()[0] == FINISHED and listed("anew", "--all") == []


def stale_schedules(client):
    """A deleted saga stays in the schedule of its version, while its id is started again under another."""
    for name, plan in ("asleep", ["a", HOUR_MS, "b"]), ("ended", ["a"]):
        old = started(name, plan)
        assert client(f"DEL saga:{{{name}}}:id:s") == 1
        new = started(name, plan, version=2)
        assert new.work(40_000) == 1
        before = client(f"ZSCORE saga:{{{name}}}:due:2 s")
        assert old.work() == 0 and client(f"EXISTS saga:{{{name}}}:due:1") == 0
        assert client(f"ZSCORE saga:{{{name}}}:due:2 s") == before, name


def users(client):
    assert client("ACL SETUSER worker on >pw ~saga:* +@read +@write +@scripting +time") == "OK"
    assert started("user", ["a", 1], user=b"worker", password=b"pw").settle()[0] == FINISHED
    assert client("ACL SETUSER worker -time") == "OK"
    sagas = Sagas("user", user=b"worker", password=b"pw")
    assert sagas.start("t") == PERMISSION, sagas.why()

    # A script that is denied a command must leave nothing behind. Only the client's node has each change at once.
    sagas = Sagas("user", user=b"worker", password=b"pw", addresses=Sagas.addresses.split(",")[0].encode())
    assert client("ACL SETUSER worker +time -zadd") == "OK"
    assert sagas.start("t") == PERMISSION and "+@write" in sagas.why() and sagas.state("t")[0] == NOT_FOUND
    assert client("ACL SETUSER worker +zadd") == "OK" and sagas.start("t") == 0
    assert client("ACL SETUSER worker -pexpire") == "OK"
    assert sagas.work() == PERMISSION and sagas.state("t")[0] == RUNNING
    assert client("ACL SETUSER worker +pexpire") == "OK" and sagas.settle("t")[0] == FINISHED


def redirections(client):
    assert client("GROUP.CREATE apart PROTOCOL raft MEMBERS 1 PREFIX saga:{apart}") == "OK"
    third = Sagas.addresses.split(",")[2]
    port = int(third.split(":")[1])
    until("node 3 knows it", lambda: "apart" in str(talk(port, ("AUTH", PASSWORD), "GROUP.LIST")))
    assert started("apart", ["a", 1], addresses=third.encode()).settle()[0] == FINISHED


def shard(*words):
    return subprocess.run([PROGRAM, "shard", "-a", Sagas.addresses, *words], check=True, capture_output=True).stdout


def split(_):
    sagas = started("split", ["a", 1, "b"], {"a": lambda _: (DONE, shard("split", "--into", "3")[:1])})
    assert sagas.settle()[0] == FINISHED and sagas.names() == ["a", "b"]
    shard("pause")


def lost_replies(client):
    """Each write's first reply is lost, and all earlier writes of a worker arrive again after each command."""
    seen = []

    def relay(listener):
        with contextlib.suppress(OSError):
            while True:
                connection = listener.accept()[0]
                with connection, connection.makefile("rb") as file, contextlib.suppress(ConnectionError):
                    while serve(connection, read_reply(file)):
                        pass

    def serve(connection, words):
        reply = client.call(words)
        first = words[0] in (b"EVAL", b"EVALSHA") and words not in seen
        seen.extend([words] * first)
        client("PING", *(old for old in seen if len(old) >= 13))
        if not first:
            connection.sendall(wire(reply))
        return not first

    def wire(reply):
        if isinstance(reply, list):
            return b"*%d\r\n" % len(reply) + b"".join(map(wire, reply))
        if isinstance(reply, bytes):
            return encoded([reply])[4:]
        kind = {"int": ":", "Error": "-", "Status": "+"}.get(type(reply).__name__, "")
        return "".join((kind, str(reply), "\r\n")).encode()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=relay, args=(listener,), daemon=True).start()
        sagas = started("lossy", ["a", 1, "b", "c"], {"c": failing(REFUSED)}, lease_ms=HOUR_MS,
                        addresses=b"127.0.0.1:%d" % listener.getsockname()[1])
        assert sagas.settle()[0] == COMPENSATED and sagas.names() == ["a", "b", "c", "undo b", "undo a"]
    journal = json.loads(operator("show", "lossy", "s", "-o", "json"))["journal"]
    assert [entry["kind"] for entry in journal] == ["done", "slept", "done", "refused", "undone", "undone"]
    assert len(seen) >= 10 and sagas.logged == []


def full_disk(_):
    """The first address refuses every command as a node with a full disk does, so the library goes to the next."""
    refused = []

    def refuse(listener):
        with contextlib.suppress(OSError):
            while True:
                connection = listener.accept()[0]
                with connection, connection.makefile("rb") as file:
                    assert read_reply(file)[0] == b"AUTH"
                    connection.sendall(b"+OK\r\n")
                    refused.append(read_reply(file))
                    connection.sendall(b"-MISCONF disk full on node 1: it takes no writes until there is room\r\n")

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=refuse, args=(listener,), daemon=True).start()
        sagas = started("full", ["a"], addresses=f"127.0.0.1:{listener.getsockname()[1]},{Sagas.addresses}".encode())
        assert sagas.settle()[0] == FINISHED and refused


def through_gateway(client, cluster):
    """A gateway's clients cannot block, so an idle worker has to wait by itself."""
    assert client("GROUP.ENROL 101") == "OK"
    address = f"127.0.0.1:{free_ports(1)}"
    peers = ",".join(f"{number}=127.0.0.1:{port}" for number, port in enumerate(cluster.peer_ports, 1))
    command = [PROGRAM, "gateway", "--id", "101", "--vote", "3", "--listen", address, "--peers", peers,
               "--data", os.path.join(cluster.folder, "gateway")]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as gateway:
        try:
            sagas = started("gateway", ["a", 1, "b"], addresses=address.encode())
            assert sagas.settle()[0] == FINISHED and sagas.names() == ["a", "b"]
            client("DEL saga:{gateway}:bell")
            assert [sagas.work(100), sagas.work(100)] == [0, 0], sagas.why()
        finally:
            gateway.kill()


# ---- the example ----

REQUESTS = {"Paris": ["reserve", "charge", "ship"], "nowhere": ["reserve", "charge", "ship", "refund", "release"]}


def interrupted_order(folder, destination, line, how, all_stopped):
    shop = f"{destination}-{line}-{how}"
    script = [f"o: {when} {request}" for request in REQUESTS[destination] for when in ("before", "after")]
    with contextlib.ExitStack() as stack:
        def run(*words):
            process = stack.enter_context(subprocess.Popen(
                [os.path.join(BUILD, "examples", "saga_order"), Sagas.addresses, shop, *words], cwd=folder, text=True,
                stdout=subprocess.PIPE, stderr=subprocess.PIPE))
            stack.callback(process.kill)
            return process

        customer, first = run("order", "o", destination), run("work", str(line))
        assert os.WIFSTOPPED(os.waitpid(first.pid, os.WUNTRACED)[1]), first.stderr.read()
        if how == "killed":
            first.kill()
        all_stopped.wait()
        second = run("work")
        said, errors = customer.communicate(timeout=90)
        assert said == ("o: shipped\n" if destination == "Paris" else
                        "o: refunded, because the carrier does not go there\n"), (shop, said, errors)
        if how == "paused":
            first.send_signal(signal.SIGCONT)
            assert "is fenced" in first.stderr.readline(), shop
        first.kill()
        second.kill()
        # A paused worker finishes the request that it is in, and begins no other. The second repeats only that one.
        assert first.stdout.read().splitlines() == script[:line + line % 2 * (how == "paused")], shop
        assert second.stdout.read().splitlines() == script[(line - 1) // 2 * 2:], shop
    effects = {link.name: os.readlink(link).split() for link in Path(folder, shop).iterdir()}
    carried_out = [request for request in REQUESTS[destination] if (request, destination) != ("ship", "nowhere")]
    assert sorted(effect[1] for effect in effects.values()) == sorted(carried_out), (shop, effects)
    assert all(effects[effect[2]][1] == "charge" for effect in effects.values() if effect[1] == "ship")


def example(folder, leader):
    cases = [(destination, line, how) for destination, requests in REQUESTS.items()
             for line in range(1, 2 * len(requests) + 1) for how in ("killed", "paused")]
    all_stopped = threading.Barrier(len(cases) + 1, timeout=90)
    with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        orders = [pool.submit(interrupted_order, folder, *case, all_stopped) for case in cases]
        all_stopped.wait()
        until("a second worker goes on", lambda: any(order.done() for order in orders))
        leader.kill()
        for order in orders:
            order.result()


def main():
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft") as cluster:
        Sagas.addresses = ",".join(f"127.0.0.1:{port}" for port in cluster.ports)
        client = Client(cluster.ports[0])
        assert client(f"ACL SETUSER default resetpass >{PASSWORD}", f"AUTH {PASSWORD}") == ["OK", "OK"]
        os.environ["REDISCLI_AUTH"] = PASSWORD
        through_gateway(client, cluster)
        print("ok through_gateway", flush=True)
        for test in (redirections, split, replays, compensates, sleeps, operators, versions, fences, bad_input,
                     damaged_hashes, replaced_hashes, stale_schedules, users, lost_replies, full_disk):
            test(client)
            print("ok", test.__name__, flush=True)
        # The node that is killed leads a shard, and all programs are connected to it.
        leader = until("a shard has a leader", lambda: json.loads(shard("list", "-o", "json"))[0]["leader"])
        leader = cluster.nodes[leader - 1]
        Sagas.addresses = f"127.0.0.1:{leader.port},{Sagas.addresses}"
        example(folder, leader)
        print("ok example")


if __name__ == "__main__":
    main()
