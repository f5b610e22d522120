#!/usr/bin/python3
# test: long computes unsanitized
"""A lesson must depend on its inputs. This test changes them, one at a time, and the lesson has to notice.

Without any one of its faults or broken rules, a lesson must disagree with one of a few seeds, or stop showing what its
line "Disagrees with --break" says. SPARE lists the faults for which that is too much to ask. A lesson must also
disagree when a request, a number or the output of a command is changed, run to its end, and print no number that
stands only in the printed text. Arguments name the lessons to try; the default is all."""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

PROGRAM = os.environ["LOCKSTEP_PROGRAM"]
SOURCE = Path(os.environ["LOCKSTEP_SOURCE"])
SEEDS = "1", "2", "3", "4"

SPARE = {
    # The lesson shows that these make no difference.
    "chord-decentralised": ['clock_step(node, node * 60 .. "m")', "clock_drift(node, (node - 5) * 20000000)"],
    "consistency-eventual-is-not-bounded": ['pause("S3")'],
    "fallacy-3-homogeneous": ['clock_step(3, "1440m")'],
    "hierarchical-multicast-sites": ['slow_link(from, to, "10s", "10ms")'],
    # Another fault does the same to the other direction or member, and either is enough.
    "lease-promise": ["cut_link(3, 1)", "clock_drift(2, 100000000)", "clock_drift(3, 100000000)"],
    "lease-rest": ['pause("S1")'],
    "fuse-shared-fate": ['lose "any sends HARD"'],
    "pbft-stale-look": ['cut_link("R4", other, "100ms")', 'slow_link("R1", "G5", "2s", "20ms")',
                        'slow_link("R2", "G5", "2s", "20ms")'],
    "resend-lost-or-last-n": ['slow_link(1, 2, "1s", "5ms")', 'slow_link(2, 1, "1s", "5ms")'],
    "srm-local-recovery": ['slow_link(b, a, "10s", "5ms")'],
    "swim-indirect-probe": ["cut_link(1, 2)"],
    # These force an order of events, or close a way round, that the few seeds do not leave or take by themselves.
    "active-replication-sequencer": ['slow_link(3, 1, "5ms", "1ms")'],
    "checkpoint-system-or-application": ["cut { 1 }"],
    "dynamic-replication-last-copy": ['delay("any sends DROP", "20ms")'],
    "gossip-cleanup": ['lose "P3 sends GOSSIP to P2"'],
    "locate-broadcast": ['slow_link(3, 2, "1s", "2ms")'],
    "multicast-causal": ['lose "P3 sends NAK"'],
    "multicast-six-versions": ['lose "any sends NAK"'],
    "multicast-two-senders": ['slow_link(4, 2, "1s", "5ms")'],
    "multicast-unordered": ['lose "P3 sends NAK"'],
    "multicast-vectors": ['lose "any sends NAK"'],
    "paxos-commit-does-not-block": ['lose "P1 sends GLOBAL_COMMIT"'],
    "paxos-damaged-last-write": ['lose "S1 sends PREPARE"'],
    "paxos-highest-ballot": ['crash("S1")', 'crash("S3")', 'crash("S4")', 'lose "S2 sends PREPARE"',
                             'lose "S5 sends PREPARE"'],
    "pbft-decided-is-kept": ['lose "S1 sends STATUS"'],
    "pbft-lying-replica": ['slow_link("R1", "G5", "3s", "20ms")', 'slow_link("R2", "G5", "3s", "20ms")'],
    "pbft-prepared-is-kept": ['lose "any sends COMMIT to S1"', 'lose "any sends COMMIT to S4"',
                              'lose "any sends COMMITTED"', 'lose "any sends STATUS"'],
    "presumed-abort-missing-ack": ['lose "P2 sends DECISION to P3"'],
    "quorums-new-old-inversion": ['lose "3 sends HAVE to 2"'],
    "raft-damaged-last-write": ['lose "S1 sends VOTE"'],
    "raft-equal-timeouts": ['slow_link(4, 2, "60s", "2ms")'],
    "raft-figure-8": ['crash("S1")', 'lose "S1 sends APPEND to S3 with prev_index=2"'],
    "raft-split-vote": ['slow_link(4, 2, "1s", "5ms")'],
    "raft-vote-forgotten": ['lose "S1 sends APPEND"', 'lose "S1 sends VOTE to S2"'],
    "srm-suppression": ['lose "1 sends SESSION"'],
    "synod-forgotten-promise": ['lose("P2 sends ACCEPT to P3", 1)', 'delay("P2 sends ACCEPT to P3", "1s")'],
    "transaction-coordinator-dies": ['lose "S1 sends APPEND to 2"'],
    "two-phase-commit-termination": ['lose "P1 sends DECISION"'],
}

KINDS = re.findall(r'^    X\([A-Z_]+, "([a-z-]+)"', (SOURCE / "lab/world/world_plan.h").read_text("utf-8"), re.M)
FAULTS = {kind.replace("-", "_") for kind in KINDS} - {"request", "leave", "restart", "resume", "admit", "members"}
FAULT = re.compile(r'(?<![\w:.])(%s)(?= ?[("{])' % "|".join(sorted(FAULTS)))

# It stands before a mutant's first line, so that the lines keep their numbers.
PRELUDE = """
local function dropped() return { stop = function() end, count = function() return 0 end } end
local function falsified(run) return function(...)
    local result, bytes = run(...), {}
    for at = 1, #result.text do
        local byte = result.text:byte(at)
        bytes[at] = string.char(byte >= 48 and byte <= 57 and 48 + (byte - 47) % 10 or byte)
    end
    result.text = table.concat(bytes)
    return result
end end
""".replace("\n", " ")


def blanked(text, strings):
    """The script with spaces in place of its comments, and perhaps of what stands in its strings."""
    def blank(match):
        if match[0].startswith("--"):
            return " " * len(match[0])
        return '"' + " " * (len(match[0]) - 2) + '"' if strings else match[0]
    return re.sub(r'''"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|--.*''', blank, text)


def call_at(text, start):
    """The text of the call that begins there, with its arguments."""
    code, depth = blanked(text, strings=True), 0
    for at in range(start, len(code)):
        if code[at] == '"' and depth == 0:
            return text[start:code.index('"', at + 1) + 1]
        depth += (code[at] in "({") - (code[at] in ")}")
        if code[at] in ")}" and depth == 0:
            return text[start:at + 1]
    return text[start:]


def without_a_fault(text):
    code = blanked(text, strings=True)
    for fault in FAULT.finditer(code):
        yield call_at(text, fault.start()), text[:fault.start()] + "dropped" + text[fault.end():]
    for rules in re.finditer(r"(?<=[{,]) +breaks = ", code):
        yield "breaks", text[:rules.end()] + "{} or " + text[rules.end():]


def with_another_input(text):
    code = blanked(text, strings=True)
    for nodes in re.finditer(r"(?<=\bnodes = )\d+", code):
        for other in int(nodes[0]) + 1, int(nodes[0]) - 1:
            yield text[:nodes.start()] + str(other) + text[nodes.end():]
    for request in re.finditer(r"\bask\([^,()]+, ", code):
        yield text[:request.end()] + '"PING" or ' + text[request.end():]
    for command in re.finditer(r'\blockstep(_quietly)?(?= ?[("])', code):
        yield text[:command.start()] + f"(falsified({command[0]}))" + text[command.end():]
    for line in re.finditer(r"^(?! *(expect|print|picture)\b).+", code, re.M):
        for number in re.finditer(r"(?<![\w.])\d+(?![\w.])", line[0]):
            at = line.start() + number.start()
            for other in int(number[0]) + 1, 2 * int(number[0]):
                yield text[:at] + str(other) + text[at + len(number[0]):]
    for time in re.finditer(r'(?<=")\d+(?=m?s")', text):
        for other in 4 * int(time[0]), int(time[0]) // 4:
            yield text[:time.start()] + str(other) + text[time.end():]


def run(folder, text, *options):
    path = Path(folder, "mutant.lua")
    path.write_text(PRELUDE + text, "utf-8")
    done = subprocess.run([PROGRAM, "run", *options, path], capture_output=True, text=True, timeout=120)
    return done.returncode, done.stdout


def is_noticed(folder, mutant):
    if any(run(folder, mutant, "--quiet", "--seed", seed)[0] != 0 for seed in SEEDS):
        return True
    claims = re.findall(r"^-- Disagrees with --break (\S+): (.+)$", mutant, re.M)
    return any(says not in run(folder, mutant, "--quiet", "--break", rule)[1] for rule, says in claims)


def uncomputed_numbers(text):
    code = blanked(text, strings=False)
    printed = r'\bprint ?\(?"([^"%]*)"\)?$'
    rest = set(re.findall(r"\d+", re.sub(printed, "", code, flags=re.M)))
    return [number for line in re.findall(printed, code, re.M)
            for number in re.findall(r"(?<![\w.-])\d+\b", line) if number not in rest]


def complaints(folder, name, text):
    status, report = run(folder, text)
    if status != 0:
        yield "it does not agree as it is"
        return
    if "whatever follows is not checked" in report:
        yield 'a violation ends it while it waits for something else; wait for "TAG breaks"'
    for number in uncomputed_numbers(text):
        yield f"it prints {number}, which it neither sets nor computes"
    unnoticed = {call for call, mutant in without_a_fault(text) if not is_noticed(folder, mutant)}
    for call in sorted(unnoticed - set(SPARE.get(name, ()))):
        yield f"it agrees without {call}"
    if not any(run(folder, mutant, "--quiet")[0] == 1 for mutant in with_another_input(text)):
        yield "no other request, number or output makes it disagree"


def finds_a_hollow_lesson(folder):
    hollow = 'group { protocol = "raft", nodes = 3 }\nwait "1s"\ncrash(2)\nprint "it takes 56 ms"\n'
    found = list(complaints(folder, "hollow", hollow))
    assert [complaint.split()[1] for complaint in found] == ["prints", "agrees", "other"], found


def main():
    names = sys.argv[1:] or sorted(path.stem for path in SOURCE.glob("scenarios/*.lua"))
    failures = 0
    with tempfile.TemporaryDirectory() as folder:
        finds_a_hollow_lesson(folder)
        for name in names:
            for complaint in complaints(folder, name, (SOURCE / f"scenarios/{name}.lua").read_text("utf-8")):
                print(f"{name}: {complaint}", flush=True)
                failures += 1
    print(f"{len(names)} lessons, {failures} complaints")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
