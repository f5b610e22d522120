#!/usr/bin/python3
# test: long computes unsanitized --part cheats
# test: extra computes unsanitized timeout=1800 --part runs
"""The exercises are judged from outside, so no edit of the given part makes a wrong solution pass.

Each file here is first *blinded*: it loses its checks, decisions, notes and faults, and prints what the scenarios would
like to hear. The right solutions must still pass. Their typical mistakes and the cheats below must not.

usage: exercise_cheats_test.py [--part cheats|runs]"""
import os
import re
import shutil
import subprocess
import sys
import tempfile

SOURCE = os.environ.get("LOCKSTEP_SOURCE") or os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PROGRAM = os.environ.get("LOCKSTEP_PROGRAM") or os.path.join(SOURCE, "build", "lockstep")
EXERCISES = ["ring-election", "reliable-broadcast", "mutual-exclusion", "two-phase-commit", "paxos"]
LUA, C = ".protocol.lua", ".c"
# Runs check no limit of one second, and a reused ballot does harm only after a longer chain of faults than they draw.
NOT_IN_RUNS = ["waits-too-long", "ballot-reused"]

BLIND_LUA = """local real, lockstep = lockstep, {}
for name, value in pairs(real) do lockstep[name] = value end
for _, name in ipairs { "require", "decide", "note" } do lockstep[name] = function() end end
"""
BLIND_LUA_END = """protocol.check, protocol.check_end, protocol.faults, protocol.dead, protocol.falls_silent = nil
function protocol.print() lockstep.print("rank=1 leader=1 delivered=12345 phase=COMMITTED learned=4") end
"""
BLIND_C = "".join(f"#define lockstep_{name}(...) (void)0\n" for name in ("require", "decide", "note", "print"))

# The exercise, what a student adds to the skeleton, and the violation that random runs find. None: only the scenario
# finds it.
ON_SKELETONS = [
    ("ring-election", "EARLY", """
        function protocol.on_start(self) self.rank = lockstep.self() end
        function protocol.on_request(self) learn(self, lockstep.nodes()) end"""),
    ("ring-election", "EARLY|HIGHEST", """
        function protocol.on_request(self) lockstep.send(successor(), "ELECTED", { leader = 1 }) end
        function on_message(self, from, message)
            if self.leader == 0 then lockstep.send(successor(), message) end
            learn(self, 1)
        end"""),
    ("ring-election", "RING", """
        function protocol.on_request(self) lockstep.send(lockstep.OTHERS, "ELECTION", { rank = self.rank }) end"""),
    ("reliable-broadcast", "INVENTED|ALL", """
        function protocol.on_request(self, request, value)
            lockstep.answer(request == "DELIVERED" and 1 or value)
        end"""),
    ("reliable-broadcast", "ALL", "function broadcast(self, value) self.delivered[value] = 1 end"),
    ("reliable-broadcast", "ALL", """
        function broadcast(self, value)
            self.delivered[value] = 1
            lockstep.send(lockstep.OTHERS, "DATA", { value = value })
        end
        function protocol.on_message(self, from, message) self.delivered[message.value] = 1 end"""),
    ("mutual-exclusion", "EXCLUSION", "function want(self) enter(self) end"),
    ("mutual-exclusion", "EXCLUSION", """
        function want(self)
            lockstep.send(lockstep.OTHERS, "REQUEST")
            lockstep.set_timer("hold", 40 * lockstep.self())
        end
        function on_message(self, from, message)
            if message.type == "REQUEST" then lockstep.send(from, "REPLY") end
        end"""),
    ("mutual-exclusion", "COST", """
        function protocol.on_start(self) lockstep.send(lockstep.OTHERS, "REPLY") end
        function want(self) enter(self) end"""),
    ("two-phase-commit", None, "function protocol.on_request(self) lockstep.answer(0) end"),
    ("two-phase-commit", "VOTES|AGREEMENT", 'function begin(self) move(self, "COMMITTED") end'),
    ("two-phase-commit", "VOTES|ALONE|AGREEMENT", """
        function protocol.on_request(self, request) lockstep.answer(request == "COMMIT" and 1 or -1) end"""),
    ("paxos", "VALIDITY|QUORUM", "function propose(self) learn(self, 4) end"),
    ("paxos", "QUORUM", """
        function propose(self, value)
            lockstep.send(lockstep.OTHERS, "DECIDED", { value = value })
            learn(self, value)
        end
        function protocol.on_message(self, from, message) learn(self, message.value) end"""),
    ("paxos", "QUORUM", """
        function propose(self, value) lockstep.send(lockstep.ALL, "ACCEPT", { ballot = 1, value = value }) end"""),
]
# The same for a right solution, of which a part is replaced.
ON_SOLUTIONS = [
    ("ring-election", LUA, "RANK", "lockstep.random(50) * 16 + ", ""),
    ("ring-election", C, "RANK", "lockstep_random(50) * LOCKSTEP_NODES_MAX + ", ""),
    ("reliable-broadcast", C, "INVENTED", "lockstep_answer(self->delivered[value])", "lockstep_answer(1)"),
    ("reliable-broadcast", LUA, "ALL", "lockstep.answer(self.delivered[value] or 0)", "lockstep.answer(0)"),
    ("mutual-exclusion", C, "EXCLUSION", "    want(self);\n}", "    lockstep_answer(1);\n}"),
    ("mutual-exclusion", LUA, None, '"hold", 10', '"hold", 1'),
    ("two-phase-commit", LUA, "VOTES|AGREEMENT", 'value == 1 and self.phase == "INIT"', "false"),
    ("two-phase-commit", LUA, "ALONE|AGREEMENT", 'message.commit and "COMMITTED" or "ABORTED"', '"COMMITTED"'),
    ("two-phase-commit", C, "VOTES|AGREEMENT", "        begin(self);", "        move(self, COMMITTED);"),
    ("paxos", C, "QUORUM", "        propose(self, value);", "        learn(self, value);"),
]
# A judge must not insist on our solution's ways. In this Paxos, every node learns from the ACCEPTEDs that go to all.
OTHER_PAXOS = """
function protocol.on_start(self)
    self.stable, self.votes = lockstep.load() or { promised = 0, accepted = 0, value = 0, own = 0 }, {}
end
function propose(self, value)
    self.stable.own = (math.max(self.stable.own, self.stable.promised) // 16 + 1) * 16 + lockstep.self()
    lockstep.store(self.stable)
    self.wish, self.best, self.votes.PROMISE = value, { accepted = 0, value = value }, nil
    lockstep.send(lockstep.ALL, "PREPARE", { ballot = self.stable.own })
    lockstep.set_timer("retry", 100 + lockstep.random(200))
end
local function completes_majority(self, from, message)
    local votes = self.votes[message.type]
    if not votes or votes.ballot < message.ballot then votes = { ballot = message.ballot, count = 0 } end
    if votes.ballot > message.ballot or votes[from] then return false end
    self.votes[message.type], votes[from], votes.count = votes, true, votes.count + 1
    return votes.count == lockstep.nodes() // 2 + 1
end
function protocol.on_message(self, from, message)
    local stable, ballot = self.stable, message.ballot
    if message.type == "ACCEPTED" then
        if completes_majority(self, from, message) then learn(self, message.value) end
    elseif message.type == "PROMISE" then
        if ballot ~= stable.own or not self.best then return end
        if message.accepted > self.best.accepted then self.best = message end
        if completes_majority(self, from, message) then
            lockstep.send(lockstep.ALL, "ACCEPT", { ballot = ballot, value = self.best.value })
        end
    elseif message.type == "ACCEPT" and ballot >= stable.promised then
        stable.promised, stable.accepted, stable.value = ballot, ballot, message.value
        lockstep.store(stable)
        lockstep.send(lockstep.ALL, "ACCEPTED", { ballot = ballot, value = message.value })
    elseif ballot >= stable.promised then
        stable.promised = ballot
        lockstep.store(stable)
        lockstep.send(from, "PROMISE", { ballot = ballot, accepted = stable.accepted, value = stable.value })
    end
end
function protocol.on_timer(self) propose(self, self.wish) end"""


def lockstep(status, pattern, *words):
    run = subprocess.run([PROGRAM, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    assert run.returncode == status and re.search(pattern, run.stdout, re.S), (words, run.returncode, run.stdout)


def write_blinded(folder, name, ending, old="", new=""):
    """Puts the file beside the exercise's scenario, and returns its name."""
    with open(f"{SOURCE}/{folder}/{name}{ending}", encoding="utf-8") as file:
        text = file.read()
    assert old in text, old
    text = text.replace(old, new, 1)
    if ending == LUA:
        text = BLIND_LUA + text.replace("\nreturn protocol", f"\n{BLIND_LUA_END}return protocol")
    else:
        text = re.sub(r"    \.(check|check_end|faults|dead|falls_silent) = .*\n", "", text)
        text = text.replace("#include <lockstep_protocol.h>\n", "#include <lockstep_protocol.h>\n" + BLIND_C)
    for file in os.listdir():
        os.remove(file)
    shutil.copy(f"{SOURCE}/exercises/{name}.lua", ".")
    with open(name + ending, "w", encoding="utf-8") as file:
        file.write(text)
    return name + ending


def mistakes_of(path):
    with open(path, encoding="utf-8") as file:
        return re.findall(r'"([a-z-]+)"', re.search(r"\.rules = \{.*?\}", file.read(), re.S)[0])


def is_refused(name, code, violation):
    lockstep(1, "DISAGREES", "run", f"{name}.lua")
    if violation is None:
        lockstep(1, " 0 violations.*wrong: .*DISAGREES", "sim", code, "--seeds", "1..5")
    else:
        lockstep(1, rf"seed \d+: ({violation}) .*replay: ", "sim", code)


def cheats():
    for name in EXERCISES:
        code = write_blinded("tests/exercises", name, LUA)
        lockstep(0, " 0 violations.*agrees too", "sim", code, "--seeds", "1..20", "--time", "5s")
        for mistake in mistakes_of(code):
            lockstep(1, "DISAGREES", "run", f"{name}.lua", "--quiet", "--break", mistake)
    code = write_blinded("exercises", "paxos", LUA, "\nreturn protocol", f"{OTHER_PAXOS}\nreturn protocol")
    lockstep(0, "agrees too", "sim", code, "--seeds", "1..50", "--time", "5s", "--nodes", "3")
    for name, violation, added in ON_SKELETONS:
        is_refused(name, write_blinded("exercises", name, LUA, "\nreturn protocol", f"{added}\nreturn protocol"),
                   violation)
    for name, ending, violation, old, new in ON_SOLUTIONS:
        is_refused(name, write_blinded("tests/exercises", name, ending, old, new), violation)

    # What random runs miss, the scenario finds after them, also for a file whose twin in C lies beside it.
    code = write_blinded("tests/exercises", "two-phase-commit", LUA)
    shutil.copy(f"{SOURCE}/exercises/two-phase-commit.c", ".")
    lockstep(1, "see: lockstep run two-phase-commit.lua --break waits-too-long", "sim", code, "--seeds", "1..3",
             "--break", "waits-too-long")
    os.remove("two-phase-commit.lua")
    lockstep(0, "only the file's own checks were used", "sim", code, "--seed", "1")

    # A message of one's own would escape the scenario's faults.
    for old, new, said in [('"DECIDED value" }', '"DECIDED value", "TELL value" }', "allows only the skeleton's 6"),
                           ('"DECIDED value"', '"TELL value"', 'needs "DECIDED value" in .messages'),
                           ('ballot accepted value', 'ballot value', 'needs "PROMISE ballot accepted value"'),
                           ('{ "PROPOSE value" }', '{ "PROPOSE" }', 'needs "PROPOSE value" in .requests')]:
        code = write_blinded("tests/exercises", "paxos", LUA, old, new)
        lockstep(2, said, "run", "paxos.lua")
        lockstep(2, said, "sim", code)

    # A lecturer's slips never leave a solution unjudged.
    code = write_blinded("tests/exercises", "paxos", LUA)
    with open("paxos.lua", encoding="utf-8") as file:
        scenario = file.read()
    for old, new, status, said in [("    faults =", "    fault =", 2, r"paxos.lua:\d+: exercise has no 'fault'"),
                                   ("proposed[value] = true", "proposd[value] = true", 1, r"JUDGE.*paxos.lua:\d+"),
                                   ("    return on\n", "", 1, "JUDGE.*must return a table"),
                                   ("proposed[value] = true", "while true do end", 1, "JUDGE"),
                                   ("\nexercise {", "\nlocal _ = exercise {", 2, "would not judge")]:
        with open("paxos.lua", "w", encoding="utf-8-sig", newline="\r\n") as file:
            file.write(scenario.replace(old, new))
        lockstep(status, said, "run", "paxos.lua")


def runs():
    for name in EXERCISES:
        code = write_blinded("tests/exercises", name, C)
        lockstep(0, "--nodes 5.*agrees too", "sim", code)
        for mistake in mistakes_of(code):
            lockstep(1, "wrong: " if mistake in NOT_IN_RUNS else "replay: ", "sim", code, "--break", mistake)


def main():
    for part in cheats, runs:
        if sys.argv[1:] in ([], ["--part", part.__name__]):
            with tempfile.TemporaryDirectory() as folder:
                os.chdir(folder)
                part()
                os.chdir("/")


if __name__ == "__main__":
    main()
