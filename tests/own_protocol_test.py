#!/usr/bin/python3
# test: long computes unsanitized --part tools
# test: long computes unsanitized --part exercises
# test: quick computes --part lua
# test: extra computes unsanitized timeout=1800 --part runs
"""A protocol of one's own, as a student meets it: the tools, the usual slips, and the exercises.

Everything runs in a temporary folder. The solutions are in tests/exercises/, and each of their rules is a typical
mistake that the exercise's scenario must notice. Random runs must notice all but those in NOT_IN_RUNS.

usage: own_protocol_test.py [--part tools|lua|exercises|runs]"""
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile

SOURCE = os.environ.get("LOCKSTEP_SOURCE") or os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PROGRAM = os.environ.get("LOCKSTEP_PROGRAM") or os.path.join(SOURCE, "build", "lockstep")
EXERCISES = ["ring-election", "reliable-broadcast", "mutual-exclusion", "two-phase-commit", "paxos"]
ENDINGS = [".c", ".protocol.lua"]
# Runs check no time limit, and a reused ballot does harm only after a longer chain of faults than they draw.
NOT_IN_RUNS = ["waits-too-long", "ballot-reused"]

SLIP = """#include <assert.h>
#include <stdlib.h>
#include <time.h>
#include <lockstep_protocol.h>
LOCKSTEP_MESSAGE(%(fields)s);
struct state { int list[4], number; };
static const char *names[] = {"never", "changed"};
%(before)s
static void on_start(struct state *self) { lockstep_note("%%s", names[lockstep_self() %% 2]); %(start)s; }
static void on_message(struct state *self, int from, const struct message *message) { %(message)s; }
static void check(const struct state *const node[]) { %(check)s; }
const struct lockstep_protocol protocol = {.state_size = sizeof(struct state), .messages = {"PING a"},
    .on_start = on_start, .on_message = on_message, .check = check, %(more)s};
"""
PING = "lockstep_send(LOCKSTEP_OTHERS, 0)"

# What differs from a protocol that does nothing, the exit status, and what must be said.
SLIPS = [
    ({"start": "self->nuber = 1"}, 2, "slip.c:9:.*nuber.*it does not compile"),
    ({"before": "int counter;", "start": "counter++"}, 2, "variable 'counter' can be changed"),
    ({"start": "static int calls; self->number = calls++"}, 2, "variable 'calls' can be changed"),
    ({"start": "self->number = rand()"}, 2, r"calls rand\(\).*lockstep_random"),
    ({"start": "self->number = (int)time(NULL)"}, 2, r"calls time\(\).*lockstep_set_timer"),
    ({"fields": "a[LOCKSTEP_FIELDS_MAX + 1]"}, 2, "PING .* is too large: with 'a' it has 33 .* LOCKSTEP_LIST"),
    ({"fields": "a; char name[8]"}, 2, r"LOCKSTEP_MESSAGE takes .* const char \*key"),
    ({"fields": "a; const char *b", "start": 'lockstep_send(1, 0, .b = "x")'}, 1, "sent PING with b, but .messages"),
    ({"fields": "b; LOCKSTEP_LIST(int) a", "start": "lockstep_send(1, 0, .a = {self->list, 2})"}, 1, "LOCKSTEP_ITEMS"),
    ({"fields": "b; LOCKSTEP_LIST(int) a", "start": "lockstep_send(1, 0, .a = LOCKSTEP_ITEMS(self->list, -1))"}, 1,
     "sent -1 items .*LOCKSTEP_MESSAGE_MAX"),
    ({"start": "lockstep_store_part(self->list, sizeof self->list, &self->number, 4)"}, 1, "does not lie within"),
    ({"start": "lockstep_argument(1)"}, 1, "only for on_request"),
    ({"fields": "b"}, 2, '"PING a" in .messages may name only fields'),
    ({"more": '.faults = "crash,lose"'}, 2, "there is no fault 'lose'"),
    ({"more": ".dead = -1"}, 2, ".dead is -1, but it counts nodes"),
    ({"more": '.timers = {"retry"}'}, 2, "has .timers, but no .on_timer"),
    ({"before": "static int down(volatile int *n) { volatile int m = *n + 1; return m < 0 ? 0 : down(&m) + m; }",
      "start": "self->number = down(&self->number)"}, 1, "recursed without end"),
    ({"start": "assert(self->number == 1)"}, 1, r"ASSERT .*assert\(self->number == 1\) in line 9"),
    ({"start": "lockstep_send(1, 0, .b = 2)"}, 1, "sent PING with b=2, but .messages does not list"),
    ({"start": "lockstep_store(self, 9000000)"}, 1, "stored 9000000 bytes.*LOCKSTEP_STABLE_MAX"),
    ({"start": PING, "message": PING}, 1, "does every message cause new ones"),
    ({"start": "lockstep_send(lockstep_self(), 0)", "message": "lockstep_send(from, 0)"}, 1, "cause new ones"),
    ({"check": "lockstep_require(node[0]->number == 0, \"no\")"}, 1, r"CRASH slip.c:11: check\(\).*node\[0\] is NULL"),
]
# These are tried with gcc and with clang.
LINES = [
    ({"start": "self->list[lockstep_self()] = 1;\nself->list[lockstep_nodes() + 4] = 1"},
     r"CRASH slip.c:10: on_start\(\) used an array index that is out of bounds: 7"),
    ({"start": "int at[4]; at[lockstep_self()] = 0; self->list[at[lockstep_self() % 3 + 1]] = 1"},
     "CRASH slip.c:9: .* the value of an uninitialised variable"),
    ({"before": "static int share(int by) { return 100 / by; }", "start": "self->number = share(self->number)"},
     r"CRASH slip.c:8: on_start\(\) divided by zero"),
    ({"start": "lockstep_store((void *)(size_t)(self->number + 8), 4)"}, "CRASH slip.c:9: .* invalid pointer"),
    ({"start": "lockstep_send(0, 0)"}, "MISUSE slip.c:9: .* sent PING to node 0, but the nodes are 1 to 3"),
]
UNSET = {"start": """unsigned votes[64], sum = 0; votes[lockstep_self()] = 1;
    for (int at = 0; at < 20 * lockstep_nodes(); at++) sum += votes[at];
    lockstep_require(sum == 1, "SUM it is %u", sum)"""}
# These are tried in the explorer too.
CRASHES = [
    ({"start": PING, "message": "*(volatile int *)(size_t)message->a = 1"},
     r"CRASH slip.c:10: on_message\(PING\).*pointer"),
    ({"start": "while (*(volatile int *)&self->number == 0) {}"}, r"CRASH on_start\(\) did not return.*endless loop"),
]

LUA_SLIP = """local protocol = { state = { number = 0, list = {} }, messages = { "PING a yes? clock[2]" } }
%(before)s
function protocol.on_start(self)
    %(start)s
end
function protocol.on_message(self, from, message) %(message)s end
function protocol.check(node) %(check)s end
%(end)s
"""
LUA_PING = 'lockstep.send(lockstep.OTHERS, "PING")'
LUA_SLIPS = [
    ({"start": "if self.number != 1 then end"}, 2, "slip.lua:4: 'then' expected"),
    ({"end": ""}, 2, "must end with `return protocol`"),
    ({"before": "function protocol.on_mesage() end"}, 2, "slip.lua:2: it has 'on_mesage' in its protocol"),
    ({"before": 'protocol.timers = { "retry" }'}, 2, "has .timers, but no .on_timer"),
    ({"before": 'protocol.timers = { retry = 1 }'}, 2, "a list of strings as .timers"),
    ({"before": 'protocol.faults = { "crash" }'}, 2, "a table as .faults, which must be a string"),
    ({"before": 'protocol.messages = { "A x x?" }'}, 2, "has the field 'x' twice"),
    ({"before": 'protocol.messages = { "A x log[32]" }'}, 2, "with 'log' it has 33 fields.* limit is 32"),
    ({"before": 'protocol.messages = { "A x[30] log*" }'}, 2, "with 'log' it has 31 fields.* limit is 30"),
    ({"before": 'protocol.messages = { "A log[]" }'}, 2, r"write fields as in .* text\$ anything\*"),
    ({"before": 'protocol.requests = { "PUT key*" }'}, 2, "up to 8 arguments, of which strings end with"),
    ({"before": 'protocol.messages = { "A type" }'}, 2, "none `type`"),
    ({"before": "local all = lockstep.nodes()"}, 2, r"slip.lua:2: it called lockstep.nodes\(\) outside the handlers"),
    ({"before": 'scenario "title"'}, 2, "slip.lua:2: .* it is a scenario"),
    ({"before": "while true do end"}, 2, "slip.lua:2: .* endless loop"),
    # state outside `self`
    ({"start": "count = 1"}, 1, r"MISUSE slip.lua:4: on_start\(\) assigned to the global variable 'count'"),
    ({"before": "count = 0", "start": "count = count + 1"}, 1, "slip.lua:4: .* global variable 'count'"),
    ({"before": "local count = 0", "start": LUA_PING + "\ncount = count + 1\nself.number = 1"}, 1,
     "slip.lua:5: .* changed the variable 'count'"),
    ({"before": "local tick do local n = 0 function tick() n = n + 1 end end", "start": "tick()"}, 1,
     "slip.lua:2: .* changed the variable 'n'"),
    ({"before": "local last", "check": "last = 1"}, 1, r"slip.lua:7: check\(\) changed the variable 'last'"),
    ({"before": "local seen = { {} }", "start": "table.insert(seen[1], 1)"}, 1, "slip.lua:4: .* changed a table"),
    ({"start": "protocol.state.number = 1"}, 1, "slip.lua:4: .* changed a table"),
    ({"start": "math.count = 1"}, 1, "slip.lua:4: .* changed a table"),
    ({"start": "self = lockstep.load() or {}"}, 1, "assigned to self, which does not change the node's state"),
    ({"start": "self.number = math.random(3)"}, 1, r"slip.lua:4: .* use lockstep.random\(\)"),
    ({"start": "self.number = os.time()"}, 1, r"slip.lua:4: .* use lockstep.now\(\)"),
    # what a state cannot hold
    ({"start": "self.later = function() end"}, 1, "slip.lua:3: .* a function under 'later' in its state"),
    ({"start": "self.list[{}] = 1"}, 1, "a key in its state that is neither"),
    ({"start": "self.list[1] = { { deep = 0 / 0 } }"}, 1, "NaN under 'deep' in its state"),
    ({"start": "for _ = 1, 101 do self.list = { self.list } end lockstep.store(self.list)"}, 1,
     "nested more than 100 tables in its stable storage"),
    ({"start": 'lockstep.store(("x"):rep(9000000))'}, 1, "slip.lua:4: .* stable storage too large: it may take 8 MiB"),
    ({"before": 'protocol.messages = { "A x*" }', "start": 'lockstep.send(1, "A", { x = ("x"):rep(5000000) })'}, 1,
     "slip.lua:4: .* a message too large: it may take 4 MiB"),
    ({"before": 'protocol.messages = { "A x$" } local LONG = ("x"):rep(4000000)',
      "start": 'for _ = 1, 7 do lockstep.send(1, "A", { x = LONG }) end'}, 1, "more than 24 MiB within 100 ms"),
    ({"start": 'for _ = 1, 5000 do lockstep.note("x") end'}, 1, "4000 things, which is the limit of one step"),
    # bounds
    ({"start": "while true do end"}, 1, r"CRASH slip.lua:4: on_start\(\) did not return within 20000000 instructions"),
    ({"start": 'local s = "" while true do s = s .. "x" end'}, 1, "slip.lua:4: .* did not return"),
    ({"start": 'local s = "x" while true do s = s .. s end'}, 1, "slip.lua:4: .* all nodes have, at most .* MiB"),
    ({"before": "local function down() return 1 + down() end", "start": "down()"}, 1, "slip.lua:2: .* stack overflow"),
    ({"start": LUA_PING, "message": LUA_PING}, 1, "slip.lua:6: .* does every message cause new ones"),
    # other mistakes
    ({"start": "self.number = self.nuber + 1"}, 1, r"CRASH slip.lua:4: on_start\(\) failed: attempt .*'nuber'"),
    ({"start": "assert(self.number == 1)"}, 1, "ASSERT slip.lua:4: "),
    ({"start": "lockstep.send(1, PING)"}, 1, "slip.lua:4: .* 'PING', which is not defined"),
    ({"start": 'lockstep.send(1, "PONG")'}, 1, '"PONG", which is no name in .messages'),
    ({"start": 'lockstep.send(0, "PING")'}, 1, "slip.lua:4: .* sent PING to node 0, but the nodes are 1 to 3"),
    ({"start": 'lockstep.send(lockstep.self, "PING")'}, 1, r"add \(\) to call it"),
    ({"start": 'lockstep.send(1, "PING", 7)'}, 1, "the fields by name"),
    ({"start": 'lockstep.send(1, "PING", { c = 1, b = 2 })'}, 1, "sent PING with 'b', but .messages does not list"),
    ({"start": 'lockstep.send(1, "PING", { a = 3 / 2 })'}, 1, "1.5 as a, .* // divides"),
    ({"start": 'lockstep.send(1, "PING", { a = true })'}, 1, "a boolean field ends with"),
    ({"start": 'lockstep.send(1, "PING", { a = "x" })'}, 1, "a field for a string ends with"),
    ({"start": 'lockstep.send(1, "PING", { a = {} })'}, 1, "a field for any value ends with"),
    ({"before": "protocol.concurrent = true", "start": "lockstep.answer(1)"}, 1, r"use lockstep.answer_to\(\)"),
    ({"start": 'lockstep.send(1, "PING", { yes = 0 })'}, 1, "0 as yes, which must be true or false"),
    ({"start": 'lockstep.send(1, "PING", { clock = { [0] = 1 } })'}, 1, "keys from 1 to 2 as clock"),
    ({"start": LUA_PING, "message": "self.number = message.b"}, 1, 'slip.lua:6: .* read the field "b"'),
    ({"start": "self.list[3] = true self.number = #self.list"}, 1, "slip.lua:4: .* a table with gaps"),
    ({"start": 'lockstep.note("%d", "x")'}, 1, "slip.lua:4: .*number expected"),
    ({"check": "lockstep.answer(1)"}, 1, r"slip.lua:7: check\(\) called lockstep.answer\(\), which is only for"),
]
# What it sends, keeps and stores must come back as it was, and tables must be walked in order.
LUA_VALUES = {"before": """local NAMES = { "x", "y", z = 1 }
local function shown(t)
    local words = {}
    for key, value in pairs(t) do words[#words + 1] = key .. "=" .. tostring(value) end
    return table.concat(words, " ")
end""", "start": """self.list = { 300, -1, 0.5, [-2] = math.mininteger, [9] = math.maxinteger, b = false, a = "text" }
    self.same, self.whole, self.names = self.list, self, NAMES
    lockstep.store(self.list)
    lockstep.send(1, "PING", { a = -7, yes = true, clock = { [2] = 5 } })""", "message": """
    assert(self.same == self.list and self.whole == self and shown(lockstep.load()) == shown(self.list))
    assert(shown(self.names) == shown(NAMES) and #NAMES == 2 and next(NAMES, 2) == "z" and next({}) == nil)
    local sorted = { 2, 3, 1 }
    table.sort(sorted, function(a, b) return a > b end)
    lockstep.require(false, "SEEN %s; %s; %s; %s", shown(self.list), shown(message), shown(message.clock),
                     table.concat(sorted))"""}
LUA_SEEN = ("-2=-9223372036854775808 1=300 2=-1 3=0.5 9=9223372036854775807 a=text b=false; "
            "a=-7 clock=table type=PING yes=true; 1=0 2=5; 321")


def lockstep(status, pattern, *words, **environment):
    run = subprocess.run([PROGRAM, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                         env=dict(os.environ, TMPDIR=os.path.abspath("scratch"), **environment))
    assert run.returncode == status and re.search(pattern, run.stdout, re.S), (words, run.returncode, run.stdout)
    assert not os.listdir("scratch"), "the compiler's files are left"
    return run.stdout


def advised(output, what):
    """The arguments of the command that is printed behind that word."""
    return shlex.split(re.search(rf"  {what}: lockstep (.*)", output)[1])


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def write_slip(parts):
    usual = {"fields": "a, b", "before": "", "start": "", "message": "", "check": "", "more": ""}
    with open("slip.c", "w", encoding="utf-8") as file:
        file.write(SLIP % {**usual, **parts})


def tools():
    os.mkdir("my work")
    name = "my work/it's $(mine) \"1\""
    path, brief = name + ".c", ["--time", "5s", "--nodes", "3"]
    lockstep(0, "wrote", "new", "protocol", name)
    with open(path, "a", encoding="utf-8") as file:
        file.write("/* changed */\n")
    lockstep(1, "exists already", "new", "protocol", name)
    assert read(path).endswith("/* changed */\n")
    os.rename(path, "stored")  # the script of `shrink` must name the link
    os.symlink("../stored", path)

    alone = lockstep(0, "^seed 1: hash.*6 runs, 0 violations", "sim", path, *brief, "--seeds", "1..6", "--hash")
    shared = lockstep(0, "", "sim", path, *brief, "--seeds", "4..6", "--hash", "--jobs", "2")
    assert alone.splitlines()[3:6] == shared.splitlines()[:3], "a seed gives the same run in any process"
    lockstep(1, "PROGRESS node . has not answered OFFER", "sim", path, *brief, "--seeds", "1..6", "--break",
             "value-not-resent")

    found = lockstep(1, "DURABLE node", "sim", path, "--nodes", "3", "--time", "20s", "--faults", "crash", "--seeds",
                     "1..5", "--break", "value-not-stored")
    lockstep(1, re.escape(found.splitlines()[0]), *advised(found, "replay"))
    shrunk = lockstep(0, "after: +1 requests, 1 faults", *advised(found, "shrink"))
    script = advised(shrunk, "replay")[1]
    assert os.getcwd() not in read(script), "the script and the protocol can be moved together"
    lockstep(0, "DURABLE breaks", "run", script, "--diagram", "small.svg", "--html", "small.html")
    assert "keeps" in read("small.svg") and "VALUE value=" in read("small.svg")

    lockstep(0, "0 differ\ncomplete: no violation", "explore", path, "--nodes", "2", "--audit")
    lockstep(1, "violation after . steps: DURABLE.*crashes", "explore", path, "--break", "value-not-stored")
    lockstep(0, "value-not-stored.*DURABLE", "mutants", path, "--rule", "value-not-stored", "--campaigns", "1")
    header = "my work/a $mall #1.h"
    with open(path, "a", encoding="utf-8") as file, open(header, "w", encoding="utf-8"):
        file.write(f'#include "{os.path.basename(header)}"\n')
    for journal, changed in ("journal-1", header), ("journal-2", path):
        lockstep(0, "1 runs", "sim", path, *brief, "--resume", journal)
        with open(changed, "a", encoding="utf-8") as file:
            file.write("/* changed again */\n")
        lockstep(1, "journal", "sim", path, *brief, "--resume", journal)

    lockstep(2, "cannot run the C compiler 'cc'.*install gcc", "sim", path, CC="", PATH="/nonexistent")
    lockstep(2, "has made no library", "sim", path, CC="true")
    for number in (signal.SIGINT, signal.SIGTERM):
        with open("interrupt.sh", "w", encoding="utf-8") as file:
            file.write(f"kill -{number:d} $PPID\n")
        former = signal.signal(number, signal.SIG_DFL)  # a job in the background inherits that SIGINT is ignored
        lockstep(-number, "", "explore", path, CC="sh interrupt.sh")
        signal.signal(number, former)
    with open("killed.sh", "w", encoding="utf-8") as file:
        file.write("kill -9 $$\n")
    lockstep(2, "compiler 'sh' was ended by a signal", "sim", path, CC="sh killed.sh")
    subprocess.run([PROGRAM, "sim", path, *brief, "--seeds", "1..1"], check=True, stdout=subprocess.DEVNULL,
                   preexec_fn=lambda: signal.signal(signal.SIGCHLD, signal.SIG_IGN))
    lockstep(2, "absent.c: cannot read it", "explore", "absent.c")
    for parts, status, pattern in SLIPS:
        write_slip(parts)
        lockstep(status, pattern, "sim", "slip.c")
    for parts, pattern in CRASHES:
        write_slip(parts)
        lockstep(1, f"seed 1: {pattern}.*seed 2: {pattern}", "sim", "slip.c", "--seeds", "1..2")
        lockstep(1, pattern, "explore", "slip.c")
    for compiler in "gcc", "clang-22":
        if shutil.which(compiler) is None:
            print(f"skipped: {compiler} is not installed")
            continue
        for parts, pattern in LINES:
            if "divided" not in pattern or os.uname().machine == "x86_64":  # other processors do not trap
                write_slip(parts)
                lockstep(1, pattern, "sim", "slip.c", CC=compiler)
        write_slip(UNSET)
        reports = {lockstep(1, "SUM it is", "sim", "slip.c", *brief, "--seed", "1", CC=compiler).split("\n")[0]
                   for _ in range(3)}
        assert len(reports) == 1, reports
    lockstep(2, "for your own, write slip.c", "sim", "slip")

    write_slip({"check": "for (int n = 1; n <= 3; n++) assert(!node[n] || node[n]->list[0] == 0)"})
    with open("both.lua", "w", encoding="utf-8") as file:
        file.write(f'group {{ protocol = [[{path}]] }} ask(1, "OFFER 2") wait "2 notes keeps 2"\n'
                   'group { protocol = "slip.c" } wait "1ms"\n')
    lockstep(0, "agrees", "run", "both.lua")  # each run has the checks of its own file


def write_lua_slip(parts):
    usual = {"before": "", "start": "", "message": "", "check": "", "end": "return protocol"}
    with open("slip.lua", "w", encoding="utf-8") as file:
        file.write(LUA_SLIP % {**usual, **parts})


def lua():
    brief = ["--time", "5s", "--nodes", "3"]
    lockstep(0, "wrote mine.lua", "new", "protocol", "mine", "--lua")
    lockstep(1, "mine.lua exists already", "new", "protocol", "mine.lua")
    alone = lockstep(0, "6 runs, 0 violations", "sim", "mine.lua", *brief, "--seeds", "1..6", "--hash", CC="false")
    shared = lockstep(0, "", "sim", "mine.lua", *brief, "--seeds", "4..6", "--hash", "--jobs", "2")
    assert alone.splitlines()[3:6] == shared.splitlines()[:3], "a seed gives the same run in any process"
    found = lockstep(1, "DURABLE node", "sim", "mine.lua", "--nodes", "3", "--time", "20s", "--faults", "crash",
                     "--seeds", "1..5", "--break", "value-not-stored")
    lockstep(1, re.escape(found.splitlines()[0]), *advised(found, "replay"))
    script = advised(lockstep(0, "after: +1 requests, 1 faults", *advised(found, "shrink")), "replay")[1]
    lockstep(0, "DURABLE breaks", "run", script, "--diagram", "small.svg")
    assert "keeps" in read("small.svg") and "VALUE value=" in read("small.svg")
    lockstep(0, "value-not-stored.*DURABLE", "mutants", "mine.lua", "--rule", "value-not-stored", "--campaigns", "1")
    lockstep(2, "sets up no group.*a protocol in Lua is for `lockstep sim`", "run", "mine.lua")

    lockstep(0, "0 differ\ncomplete: no violation", "explore", "mine.lua", "--nodes", "2", "--audit")
    lockstep(1, "violation after . steps: DURABLE.*crashes", "explore", "mine.lua", "--break", "value-not-stored")

    write_lua_slip(LUA_VALUES)
    lockstep(1, re.escape(LUA_SEEN), "sim", "slip.lua")
    for parts, status, pattern in LUA_SLIPS:
        write_lua_slip(parts)
        said = lockstep(status, pattern, "sim", "slip.lua", *brief, "--seeds", "1..2")
        assert status == 2 or re.search(f"seed 2: [^\n]*{pattern}", said), "a mistake leaves nothing to the next run"
    write_lua_slip({"before": "local count = 0", "start": LUA_PING, "message": "count = count + 1"})
    lockstep(1, r"slip.lua:6: on_message\(PING\) changed the variable 'count'", "explore", "slip.lua")


def mistakes_of(path):
    mistakes = re.findall(r'"([a-z-]+)"', re.search(r"\.rules = \{.*?\}", read(path), re.S)[0])
    assert len(mistakes) >= 5
    return mistakes


def exercise(name, ending, *options):
    """Returns what the scenario says of the skeleton, of the solution and of each mistake."""
    code, script = name + ending, f"{name}.lua"
    lockstep(0, f"wrote {code}", "new", "exercise", name, *options)
    said = [lockstep(1, "DISAGREES", "run", script)]
    os.remove(code)
    lockstep(1, f"{script} exists already", "new", "exercise", name, *options)
    lockstep(2, f"neither {name}.c nor {name}.protocol.lua is there", "run", script)

    shutil.copy(f"{SOURCE}/tests/exercises/{code}", code)
    said.append(lockstep(0, "agrees", "run", script))
    lockstep(0, " 0 violations", "sim", code, "--seeds", "1..5", "--time", "5s")
    said += [lockstep(1, "DISAGREES", "run", script, "--quiet", "--break", mistake) for mistake in mistakes_of(code)]
    os.remove(code)
    os.remove(script)
    return [text.replace(code, name) for text in said]


def exercises():
    listed = lockstep(0, "", "new", "exercise")
    assert [line.split()[0] for line in listed.splitlines()] == [*EXERCISES, "raft"], listed
    for name in "template", "paxos.protocol":
        lockstep(2, f"there is no exercise '{name}'", "new", "exercise", name)
    for name in EXERCISES:
        for in_c, in_lua in zip(exercise(name, ".c"), exercise(name, ".protocol.lua", "--lua"), strict=True):
            assert in_c == in_lua, (in_c, in_lua)
    shutil.copytree(f"{SOURCE}/tests/exercises", ".", dirs_exist_ok=True)
    lockstep(2, "both paxos.c and paxos.protocol.lua are there", "sim", "./paxos")
    lockstep(2, "is a protocol.*its scenario is paxos.lua", "run", "paxos.protocol.lua")

    # Tables that were filled in another order are the same state, so there are as many as with arrays in C.
    counts = set()
    for path in "mine.c", "mine.lua":
        lockstep(0, "wrote", "new", "protocol", path)
        counts.add(re.search(r"states \d+, transitions \d+", lockstep(0, "", "explore", path, "--requests", "1"))[0])
    assert len(counts) == 1, counts

    # These take a burst of requests, the check for silence, and a node that dies in the middle of its broadcast.
    for ending in ENDINGS:
        broadcast = "reliable-broadcast" + ending
        lockstep(1, "AGREEMENT", "sim", "paxos" + ending, "--break", "own-value")
        lockstep(1, "SILENCE", "sim", broadcast, "--break", "never-silent")
        found = lockstep(1, "ALL node", "sim", broadcast, "--break", "not-relayed", "--nodes", "3", "--dead", "1")
        lockstep(0, "ALL breaks", *advised(lockstep(0, "minimal", *advised(found, "shrink")), "replay"))


def runs():
    for file in [name + ending for name in EXERCISES for ending in ENDINGS]:
        code = shutil.copy(f"{SOURCE}/tests/exercises/{file}", ".")
        lockstep(0, "--nodes 5", "sim", code)
        for mistake in mistakes_of(code):
            if mistake not in NOT_IN_RUNS:
                lockstep(1, "replay: ", "sim", code, "--break", mistake)


def main():
    for part in tools, lua, exercises, runs:
        if sys.argv[1:] in ([], ["--part", part.__name__]):
            with tempfile.TemporaryDirectory() as folder:
                os.chdir(folder)
                os.mkdir("scratch")
                part()
                os.chdir("/")


if __name__ == "__main__":
    main()
