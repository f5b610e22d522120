#!/usr/bin/python3
# test: long computes unsanitized
"""Protocols of one's own at the size of real ones: Raft in Lua and in C (tests/own/), megabytes of state, storage and
messages, the clock, and many requests at once. Costs are judged by the bytes that reach the disk, not by time."""
import os
import re
import shutil
import tempfile

from own_protocol_test import SOURCE, advised, lockstep, read

BRIEF = ["--nodes", "3", "--time", "5s"]

# Each step adds an entry to a log that begins with %(entries)d, and stores it. Node 1 sends it whole to node 2.
GROWING = {"growing.lua": """local protocol = { timers = { "step" }, messages = { "LOG log*" }, faults = "crash" }
function protocol.on_start(self)
    local disk = lockstep.load()
    self.log = disk and disk.log or {}
    lockstep.require(not disk or disk.last == #self.log, "LOST %%d entries", #self.log)
    for index = #self.log + 1, %(entries)d do self.log[index] = ("%%99d"):format(index) end
    for index, entry in ipairs(self.log) do lockstep.decide(index, entry) end
    if lockstep.self() == 1 then lockstep.send(2, "LOG", { log = self.log }) end
    lockstep.set_timer("step", 5)
end
function protocol.on_timer(self)
    table.insert(self.log, ("%%99d"):format(#self.log + 1))
    lockstep.store({ last = #self.log, log = self.log })
    lockstep.set_timer("step", 5)
end
function protocol.on_message(self, from, message)
    lockstep.note("got %%d", tonumber(message.log[%(entries)d]))
end
function protocol.print(self) lockstep.print("last=%%d", #self.log) end
function protocol.check(node) assert(not node[1] or #node[1].log >= %(entries)d) end
return protocol
""", "growing.c": """#include <assert.h>
#include <lockstep_protocol.h>
#include <stdio.h>
#include <stdlib.h>
struct entry { char text[101]; };
LOCKSTEP_MESSAGE(unused; LOCKSTEP_LIST(struct entry) log);
struct state { int last; struct entry log[%(entries)d + 20000]; };
static void add(struct state *self) { self->last++; sprintf(self->log[self->last].text, "%%100d", self->last); }
static void on_start(struct state *self)
{
    bool fresh = !lockstep_load(self, sizeof *self);
    while (fresh && self->last < %(entries)d) add(self);
    lockstep_store(self, sizeof *self);
    for (int i = 1; i <= self->last; i++) {
        lockstep_require(atoi(self->log[i].text) == i, "LOST entry %%d", i);
        lockstep_decide_text(i, "%%s", self->log[i].text);
    }
    if (lockstep_self() == 1) lockstep_send(2, 0, .log = LOCKSTEP_ITEMS(self->log + 1, self->last));
    lockstep_set_timer(0, 5);
}
static void on_timer(struct state *self, int timer)
{
    add(self);
    lockstep_store_part(self, sizeof *self, &self->log[self->last], sizeof(struct entry));
    lockstep_store_part(self, sizeof *self, &self->last, sizeof self->last);
    lockstep_set_timer(0, 5);
}
static void on_message(struct state *self, int from, const struct message *message)
{
    lockstep_note("got %%d", atoi(message->log.at[%(entries)d - 1].text));
}
static void print(const struct state *self) { lockstep_print("last=%%d", self->last); }
static void check(const struct state *const node[]) { assert(!node[1] || node[1]->last >= %(entries)d); }
const struct lockstep_protocol protocol = {.state_size = sizeof(struct state), .timers = {"step"},
    .messages = {"LOG log"}, .faults = "crash", .on_start = on_start, .on_timer = on_timer, .on_message = on_message,
    .print = print, .check = check};
"""}

# Answers its requests in reverse order, with the time that each has waited.
WAITING = """local protocol = { state = { waiting = {} }, concurrent = true, messages = { "SAY text$ more*" },
    requests = { "HOLD name$ number" }, timers = { "a", "b", "c", "d", "release" } }
function protocol.on_request(self, request, name, number)
    table.insert(self.waiting, 1, { id = lockstep.request(), words = name .. number + 1, since = lockstep.now() })
    if #self.waiting == 1 then lockstep.set_timer("release", 100) end
end
function protocol.on_timer(self)
    for _, it in ipairs(self.waiting) do lockstep.answer_to(it.id, it.words) end
    local waited = lockstep.now() - self.waiting[#self.waiting].since
    lockstep.require(waited >= 100 and not lockstep.broken("late"), "WAITED %d ms", waited)
    self.waiting = {}
    lockstep.send(lockstep.OTHERS, "SAY", { text = "<a & b>\\n\\255", more = { 1, { deep = true } } })
end
function protocol.on_message(self, from, message) assert(message.more[2].deep and #message.text == 9) end
protocol.rules = { "late" }
return protocol
"""


def write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def raft(path):
    alone = lockstep(0, "12 runs, 0 violations", "sim", path, *BRIEF, "--seeds", "1..12", "--hash")
    shared = lockstep(0, "", "sim", path, *BRIEF, "--seeds", "9..12", "--hash", "--jobs", "2")
    assert alone.splitlines()[8:12] == shared.splitlines()[:4], "a seed gives the same run in any process"

    found = lockstep(1, r"AGREEMENT both .* have been decided about \d", "sim", path, "--break", "log-not-stored")
    lockstep(1, re.escape(found.splitlines()[1]), *advised(found, "replay"), "--diagram", "raft.svg", "--rows", "2000")
    assert "#entries=1" in read("raft.svg") and "key=" in read("raft.svg") and "AGREEMENT" in read("raft.svg")
    lockstep(0, "log-not-stored.*AGREEMENT", "mutants", path, "--rule", "log-not-stored", "--campaigns", "1")
    lockstep(0, "0 differ\n.*no violation", "explore", path, "--nodes", "2", "--requests", "1", "--crashes", "0",
             "--timers", "tick=0", "--depth", "12", "--audit")

    write("store.lua", f'group {{ protocol = "{path}", nodes = 3 }} wait "1s"\n'
                       'local puts = {} for i = 1, 20 do puts[i] = ask(2, "PUT k value" .. i, 0) end\n'
                       'for _, put in ipairs(puts) do put:answers "OK" end\n'
                       'expect "any receives APPEND with #entries=1"\n'
                       'expect("any receives FORWARD with key=k value=value7", 1)\n'
                       'for node = 1, 3 do crash(node, "10ms") end wait "1s"\n'
                       'ask(3, "GET k"):answers "value20"\n')
    lockstep(0, "agrees", "run", "store.lua")


def growing(path):
    """A step logs little, however large the storage is, and all of it comes back after a crash."""
    write(path, GROWING[path] % {"entries": 20000})
    write("grow.lua", f'group {{ protocol = "{path}", nodes = 2 }} wait "2 notes got 20000" wait "2s"\n'
                      'crash(1, "10ms") wait "1 starts" wait "1ms" expect "1 has last>20300"\n')
    lockstep(0, "agrees", "run", "grow.lua", "--trace", "trace")
    sizes = [int(size) for size in re.findall(r"STABLE.* data=\[(\d+)\]", read("trace"))]
    large = [size for size in sizes if size > 200]
    assert len(sizes) > 700 and min(large) > 1000000 and len(large) <= 10, (len(sizes), large)
    lockstep(0, "2 runs, 0 violations", "sim", path, "--nodes", "2", "--time", "5s", "--seeds", "1..2")
    lockstep(1, "decided more than 64 things, which is all that the explorer keeps", "explore", path)


def requests():
    write("waiting.lua", WAITING)
    write("hold.lua", 'group { protocol = "waiting.lua", nodes = 2 }\n'
                      'local held = {} for i = 1, 100 do held[i] = ask(1, "HOLD n " .. i, 0) end\n'
                      'for i, it in ipairs(held) do it:answers("n" .. i + 1) end wait "2 receives SAY"\n')
    lockstep(0, "agrees", "run", "hold.lua", "--trace", "trace", "--diagram", "hold.svg")
    assert "text=<a\xa0&\xa0b>\\x0a\\xff more={1,{deep:true}}" in read("trace")
    assert "&lt;a\xa0&amp;" in read("hold.svg")
    lockstep(0, "0 violations", "sim", "waiting.lua", *BRIEF, "--seeds", "1..10")
    found = lockstep(1, "WAITED", "sim", "waiting.lua", "--break", "late")
    script = advised(lockstep(0, "after: .* 0 faults, 1 nodes", *advised(found, "shrink")), "replay")[1]
    lockstep(0, "WAITED breaks", "run", script)
    lockstep(0, "0 differ\ncomplete: no violation", "explore", "waiting.lua", "--nodes", "2", "--audit")
    lockstep(1, "WAITED 100 ms.*HOLD v1 1", "explore", "waiting.lua", "--break", "late")


def changes():
    lockstep(0, "8 runs, 0 violations", "sim", "changes.lua", "--nodes", "2", "--time", "10s", "--seeds", "1..8")
    options = ["sim", "changes.lua", "--nodes", "2", "--time", "20s", "--seed", "1", "--hash"]
    assert lockstep(0, "", *options).split("\n")[0] == lockstep(0, "", *options, "--trace", "trace").split("\n")[0]
    assert "restored" in read("trace")


def main():
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        os.mkdir("scratch")
        shutil.copytree(f"{SOURCE}/tests/own", ".", dirs_exist_ok=True)
        for ending in ".lua", ".c":
            raft("raft" + ending)
            growing("growing" + ending)
        requests()
        changes()
        os.chdir("/")


if __name__ == "__main__":
    main()
