"""Random sequences of commands, whose answers, keyspace events and final state must be the same on two servers.

A sequence is a function of its seed: a few families (compare_grammar.py), RESP2 or RESP3, the usual or small limits of
encodings, a depth of the pipeline, and steps. A step is a list of commands that stay together, such as a transaction.
Each sequence begins on empty servers, so one that fails is shrunk by running it again with parts left out.
"""
import collections
import os
import random
import re

from compare_differences import NESTED_MULTI, Server, normal, sent_for
from compare_grammar import FAMILIES, KINDS, draw, has_family
from compare_scripts import LOADS, PROGRAM, Script, ScriptWords, draw_script
from compare_streams import KEYS_OF
from support.resp import Client, Error

# What is done with the commands of the families.
WAYS = ["multi", "watch", "eval", "dump", "events"]
OWN_WAYS = ["script", "once"]  # only if the other server is lockstep too
STEPS = 200
FAILURES_MAX = 5
LIMITS = {"hash-max-listpack-entries": 512, "hash-max-listpack-value": 64, "set-max-intset-entries": 512,
          "set-max-listpack-entries": 128, "set-max-listpack-value": 64, "zset-max-listpack-entries": 128,
          "zset-max-listpack-value": 64, "list-max-listpack-size": -2, "stream-node-max-entries": 100,
          "hll-sparse-max-bytes": 3000}
SCRIPTS = [b"return redis.pcall(unpack(ARGV))", b"redis.setresp(3) return redis.pcall(unpack(ARGV))"]
READERS = {"string": "GET key", "list": "LRANGE key 0 -1", "hash": "HGETALL key", "set": "SMEMBERS key",
           "zset": "ZRANGE key 0 -1 WITHSCORES", "stream": "XINFO STREAM key FULL COUNT 0"}
PAYLOAD = b"<what the other server dumped>"

Sequence = collections.namedtuple("Sequence", "protocol limits depth events steps")
Once = collections.namedtuple("Once", "token words")


class Difference(Exception):
    """Its arguments: the command, and the two answers."""


def command(line):
    return line.encode().split()


def shown(words):
    words = [b"<PROGRAM>" if word == PROGRAM else word for word in words]
    return " ".join(word.decode() if re.fullmatch(rb"[!-~]+", word) else '"%s"' % repr(word)[2:-1] for word in words)


def draw_step(rng, families, ways):
    def draw_line():
        return [draw_script(rng, families)] if "script" in ways and rng.random() < 0.3 else draw(rng, families)

    way = rng.choice(ways) if ways and rng.random() < 0.2 else None
    if way == "script":
        return [draw_script(rng, families)]
    step = draw(rng, families)
    if len(step) > 1:
        return step
    kinds = [KEYS_OF.get(family, family) for family in families if family in KINDS or family in KEYS_OF]
    key = rng.choice(kinds or KINDS).encode()
    if way == "multi":
        queue = [words for _ in range(rng.randrange(5)) for words in draw_line() if len(words) > 1]
        if rng.random() < 0.05:
            queue.insert(rng.randint(0, len(queue)), NESTED_MULTI)
        return [[b"MULTI"], *queue, [b"EXEC" if rng.random() < 0.9 else b"DISCARD"]]
    if way == "watch":
        return [[b"WATCH", key + b"1"], *step, [b"MULTI"], [b"DBSIZE"], [b"EXEC"]]
    if way == "eval":
        return [[b"EVAL", rng.choice(SCRIPTS), b"0", *step[0]]]
    if way == "dump":
        return [[b"DUMP", key + b"1"], [b"RESTORE", key + rng.choice([b"1", b"2"]), b"0", PAYLOAD, b"REPLACE"]]
    return draw_line() if "script" in ways else step


def with_tokens(rng, steps):
    """Puts some steps under ONCE, and repeats half of those a little later."""
    for token, at in enumerate(sorted(rng.sample(range(len(steps)), len(steps) // 10), reverse=True)):
        if steps[at][0][0] not in (b"DUMP", b"WATCH") and steps[at][-1] != [b"DISCARD"]:
            steps[at] = [*steps[at][:-1], Once(token, steps[at][-1])]
            if rng.random() < 0.5:
                steps.insert(at + rng.randint(1, 5), steps[at])
    return steps


def draw_sequence(seed, names):
    rng = random.Random(seed)
    families = rng.choices([name for name in names if name in FAMILIES], k=rng.choice([1, 2, 3, 6]))
    ways = [name for name in names if name in WAYS + OWN_WAYS and rng.random() < 0.6]
    limits = {name: rng.choice([1, 2, 4, 8]) * (20 if name.endswith("bytes") else 1)
              for name in LIMITS if rng.random() < 0.4}
    if "claims" in families:  # Redis ends a trim with MAXLEN and ACKED at the end of one of its nodes
        limits.pop("stream-node-max-entries", None)
    protocol, depth = rng.choice([2, 3]), rng.choice([1, 8, 8, 50, 50, 50])
    steps = [draw_step(rng, families, ways) for _ in range(STEPS)]
    return Sequence(protocol, limits, depth, "events" in ways, with_tokens(rng, steps) if "once" in ways else steps)


class OnceWords(list):
    """A command under ONCE as it is sent. Its reply is judged as that of `inner`."""

    def __init__(self, token, inner):
        super().__init__([b"ONCE", token, *inner])
        self.inner = inner


class Pair:
    """The other server, and lockstep."""

    def __init__(self, ports, sharded, unsharded):
        self.ports, self.sharded = ports, sharded
        self.clients = [Client(port) for port in ports]
        about = self.clients[0].call([b"HELLO"])
        self.server = Server(about[about.index(b"server") + 1].decode(),
                             tuple(map(int, about[about.index(b"version") + 1].split(b"."))))
        self.compared = self.runs = 0
        if unsharded:
            self.server = self.server._replace(name="lockstep")
            self.compare(LOADS)

    def sent_for(self, words):
        if isinstance(words, Script):
            return [ScriptWords(words, self.sent_for)]
        if isinstance(words, Once):  # a flush leaves the tokens, so each run has its own
            return [OnceWords(b"%d-%d-%d-%d" % (os.getpid(), self.runs, words.token, at), each)
                    for at, each in enumerate(self.sent_for(words.words))]
        return sent_for(self.server, words)

    def sent(self, step):
        return [each for words in step for each in self.sent_for(words)]

    def ask(self, commands):
        """A pair of answers for each command."""
        for client in self.clients:
            client.send(*commands)
        return [[client.read() for client in self.clients] for _ in commands]

    def judge(self, words, answers):
        self.compared += 1
        if repr(answers[0]) == repr(answers[1]):
            return
        if isinstance(words, ScriptWords) and all(isinstance(answer, list) for answer in answers):
            self.judge([b"<count of replies>"], [len(answer) for answer in answers])
            for called, *inner in zip(words.called, *answers):
                self.judge(called, inner)
            return
        theirs, ours = (repr(normal(self.server, words, answer)) for answer in answers)
        if theirs != ours:
            raise Difference(words, theirs, ours)

    def compare(self, commands):
        """Sends them at once; returns the other server's answers."""
        pairs = self.ask(commands)
        for at, (words, answers) in enumerate(zip(commands, pairs)):
            words = words.inner if isinstance(words, OnceWords) else words
            if words == [b"EXEC"] and all(isinstance(answer, list) for answer in answers):
                self.judge(words, [len(answer) for answer in answers])
                for queued, *inner in zip(commands[at - len(answers[0]):], *answers):
                    self.judge(queued, inner)
            else:
                self.judge(words, answers)
        return [answers[0] for answers in pairs]

    def exchange(self, dump, restore):
        payloads = self.ask([dump])[0]
        self.judge(dump, [type(payload) for payload in payloads])
        if isinstance(payloads[0], bytes):
            self.judge(restore, [client.call([payload if word == PAYLOAD else word for word in restore])
                                 for client, payload in zip(self.clients, reversed(payloads))])

    def compare_key(self, key, kind):
        reader = [key if word == b"key" else word for word in command(READERS[kind])]
        value = self.compare([reader, [b"PEXPIRETIME", key]])[0]
        if kind == "hash" and has_family(self.server, "field"):
            self.compare([[b"HPEXPIRETIME", key, b"FIELDS", b"1", name] for name in value[::2]])

    def compare_state(self):
        for db in range(3):
            keys = sorted(self.compare([command(f"SELECT {db}"), command("KEYS *")])[1])
            for key, kind in zip(keys, self.compare([[b"TYPE", key] for key in keys])):
                self.compare_key(key, kind)

    def compare_events(self, listeners):
        self.ask([command("PUBLISH end end")])
        heard = [list(iter(lambda: listener.read()[2:], [b"end", b"end"])) for listener in listeners]
        if self.sharded:  # only the events of one key have an order
            heard = [sorted(events, key=lambda event: event[1]) for events in heard]
        self.judge([b"PSUBSCRIBE", b"*"], heard)

    def begin(self, sequence):
        self.runs += 1
        events = "EAn" if self.server.name == "lockstep" else "EA"
        settings = {**LIMITS, **sequence.limits, "notify-keyspace-events": events if sequence.events else "E"}
        lines = [f"HELLO {sequence.protocol}", "SELECT 0", "FLUSHALL"]
        lines += [f"CONFIG SET {name} {value}" for name, value in settings.items()]
        # The other server may lack a setting.
        for line, (_, ours) in zip(lines, self.ask(list(map(command, lines)))):
            assert not isinstance(ours, Error), (line, ours)

    def run(self, sequence):
        """The first difference, or None."""
        self.begin(sequence)
        listeners = [Client(port) for port in self.ports if sequence.events]
        for listener in listeners:
            listener.call(command("PSUBSCRIBE *"))
        try:
            waiting = []
            for step in sequence.steps:
                if len(waiting) >= sequence.depth or step[0][0] == b"DUMP":
                    self.compare(waiting)
                    waiting = []
                if step[0][0] == b"DUMP":
                    self.exchange(*step)
                else:
                    waiting += self.sent(step)
            self.compare(waiting)
            self.compare_state()
            if listeners:
                self.compare_events(listeners)
        except Difference as difference:
            return difference.args
        return None


def fewest(parts, fails):
    """Leaves out halves, quarters and so on down to single parts, as long as the rest fails."""
    size = len(parts)
    while size > 0:
        for at in reversed(range(0, len(parts), size)):
            if fails(parts[:at] + parts[at + size:]):
                parts = parts[:at] + parts[at + size:]
        size //= 2
    return parts


def shrink(pair, sequence, difference):
    def fails(**changes):
        nonlocal sequence, difference
        found = pair.run(sequence._replace(**changes))
        if found:
            sequence, difference = sequence._replace(**changes), found
        return found

    fails(depth=STEPS)
    fewest(sequence.steps, lambda steps: fails(steps=steps))
    for at, step in enumerate(sequence.steps):
        before, after = sequence.steps[:at], sequence.steps[at + 1:]
        if step[0] == [b"MULTI"]:
            fewest(step[1:-1], lambda queue: fails(steps=[*before, [step[0], *queue, step[-1]], *after]))
        elif isinstance(step[0], Script):
            fewest(step[0].calls, lambda calls: fails(steps=[*before, [step[0]._replace(calls=calls)], *after]))
    fewest(list(sequence.limits.items()), lambda limits: fails(limits=dict(limits)))
    fails(depth=1)
    return sequence, difference


def report(pair, sequence, difference):
    print(f"    HELLO {sequence.protocol}" + (", and the rest in a pipeline" if sequence.depth > 1 else ""))
    for name, value in sequence.limits.items():
        print(f"    CONFIG SET {name} {value}")
    for step in sequence.steps:
        for words in pair.sent(step):
            print("    " + shown(words))
    words, theirs, ours = difference
    print(f"  at {shown(words)}\n    other:    {theirs}\n    lockstep: {ours}", flush=True)


def compare_sequences(ports, seeds, only, shards, unsharded):
    """Returns how many differ. `only`: names of families and ways, or None for all that the other server has.
    `unsharded`: the other server is lockstep without shards."""
    pair = Pair(ports, shards > 0, unsharded)
    names = only or [name for name in [*FAMILIES, *WAYS, *OWN_WAYS * unsharded] if has_family(pair.server, name)]
    failures = 0
    for seed in seeds:
        again = f"--seed {seed} --sequences 1" + f" --shards {shards}" * (shards > 0) + " --unsharded" * unsharded
        again += f" --only {' '.join(only or [])}"
        sequence = draw_sequence(seed, names)
        try:
            difference = pair.run(sequence)
        except OSError:
            print("NO ANSWER:", again)
            raise
        if difference:
            print("DIFFERS:", again)
            report(pair, *shrink(pair, sequence, difference))
            failures += 1
        if failures == FAILURES_MAX:
            break
    print(f"sequences from seed {seeds.start}: {pair.compared} answers compared, {failures} sequences differ")
    return failures
