#!/usr/bin/python3
# test: long computes unsanitized timeout=900
"""Scenarios from outside: all agree, some disagree without the rule that they show, errors say where they are, the
folder of scenarios is found in the build tree and where the program is installed, and the documentation's example is
real."""

import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

PROGRAM = os.environ["LOCKSTEP_PROGRAM"]
SOURCE = os.environ["LOCKSTEP_SOURCE"]

# Names that users rely on. A new scenario needs no line here: all in the folder are checked.
PROMISED = [
    "byzantine-four-generals", "byzantine-majority-of-vectors", "byzantine-three-generals", "byzantine-three-oral",
    "byzantine-three-signed", "flooding-chain-of-crashes", "flooding-early-decision", "flooding-false-suspicion",
    "flooding-late-message", "flp-duelling-proposers", "two-generals-last-messenger",
    "tmr-one-liar", "tmr-two-liars", "pbft-lying-replica",
    "pbft-stale-look",
    "cap-partition", "cap-partition-available", "chandy-lamport-tokens", "paxos-highest-ballot",
    "paxos-hole", "paxos-late-accept",
    "paxos-leader-crashes", "paxos-lost-messages", "paxos-stale-leader", "paxos-two-servers",
    "pbft-equivocating-primary", "pbft-forged-requests", "pbft-ignored-client", "pbft-normal-case",
    "pbft-prepared-is-kept", "pbft-proof-for-one", "pbft-state-transfer", "pbft-three-replicas", "pbft-water-marks",
    "raft-duplicated-messages", "raft-figure-8",
    "raft-leader-crash-after-replication", "raft-leader-crash-before-replication", "raft-lost-messages",
    "raft-split-vote", "raft-stale-leader", "two-phase-commit-asks-others", "two-phase-commit-blocks",
    "two-phase-commit-votes-no", "synod-duelling-proposers", "synod-forgotten-promise",
]

SCRIPTS = {path.stem: path.read_text(encoding="utf-8") for path in sorted(Path(SOURCE, "scenarios").glob("*.lua"))}

# The commands of the word `lockstep` have seeds and tests of their own.
WITH_GROUPS = [name for name, text in SCRIPTS.items() if re.search(r"\bgroup ?[{(]", text)]

# A script says itself without which rule it disagrees, and what its report has then.
BROKEN = [(name, rule, says) for name, text in SCRIPTS.items()
          for rule, says in re.findall(r"^-- Disagrees with --break (\S+): (.+)$", text, re.M)]

failures = []


def check(so, what):
    if not so:
        failures.append(what)


def run(*arguments, program=PROGRAM, folder=None):
    done = subprocess.run([program, "run", *arguments], capture_output=True, text=True, cwd=folder, timeout=120)
    return done.returncode, done.stdout, done.stderr


def all_agree():
    status, out, err = run("--all", "--quiet")
    check(status == 0 and err == "", f"--all ends with {status}: {out}{err}")
    files = sorted(os.path.basename(path) for path in glob.glob(os.path.join(SOURCE, "scenarios", "*.lua")))
    names = [name[:-4] for name in files]
    told = [os.path.basename(line.split(":")[0])[:-4] for line in out.splitlines() if line.endswith(": agrees")]
    check(told == names, f"--all tells of {told}, and there is {names}")
    check(out.splitlines()[-1] == f"{len(names)} scenarios, {len(names)} agree", "the last line of --all")
    for name in PROMISED:
        check(name in names, f"there is no scenario {name}")


def what_is_not_there_is_said():
    for arguments, text in [
        (["no-such-story"], "nor did a scenario of that name come with the program"),
        (["/dev/null"], "/dev/null: the script sets up no group"),
        (["raft-split-vote", "--run", "2", "--diagram", "/dev/null"], "sets up 1 groups"),
        (["--break=", "raft-split-vote"], "a value is missing after '--break'"),
    ]:
        status, _, err = run(*arguments)
        check(status == 2 and text in err, f"{arguments} ends with {status} and says {err!r}, not {text!r}")
    status, out, _ = run("raft-split-vote", "--help")
    check(status == 0 and out.startswith("usage: lockstep run"), "--help behind a file is not understood")


def a_copy_is_found_without_its_ending():
    with tempfile.TemporaryDirectory() as folder:
        for name in "mine", "mpi-sendrecv":
            with open(os.path.join(folder, f"{name}.lua"), "w", encoding="utf-8") as file:
                file.write('group { protocol = "mpi", nodes = 2 }\nwait "1ms"\n')
        status, out, err = run("--quiet", "mine", "mpi-sendrecv", folder=folder)
    check(status == 0 and out.startswith("mine.lua: agrees") and "/mpi-sendrecv.lua: agrees" in out, out + err)
    check("for the file here, name mpi-sendrecv.lua" in err, f"the copy is passed over in silence: {err!r}")


def each_is_a_story():
    for path in glob.glob(os.path.join(SOURCE, "scenarios", "*.lua")):
        text = open(path, encoding="utf-8").read()
        check(text.startswith("--"), f"{path} does not say what it shows")
        check(re.search(r'^scenario "', text, re.M) is not None, f"{path} has no title")
        check(max(map(len, text.splitlines())) <= 120, f"{path} has long lines")
        check(text.count("\n") <= 92, f"{path} is too long for a story")


def same_twice():
    for name in WITH_GROUPS:
        first, second = run(name), run(name)
        check(first == second, f"{name} is not the same twice")
        check("  NO  " not in first[1] and "agrees: " in first[1], f"{name} says {first[1]}")


def seeds_do_not_matter():
    """A story forces what it tells: it holds whatever is drawn."""
    for seed in range(2, 2 + int(os.environ.get("SCENARIO_SEEDS", "3"))):
        status, out, err = run("--quiet", "--seed", str(seed), *WITH_GROUPS)
        check(status == 0, f"with seed {seed}: {out}{err}")


def disagree_when_broken():
    claims = sum(text.count("-- Disagrees") for text in SCRIPTS.values())
    check(0 < len(BROKEN) == claims, "a line is not of the form '-- Disagrees with --break RULE: TEXT'")
    for name, rule, says in BROKEN:
        status, out, err = run("--quiet", "--break", rule, name)
        check(status == 1, f"{name} without {rule} ends with {status}: {out}{err}")
        check("DISAGREES" in out and says in out, f"{name} without {rule} says: {out}")


def errors_say_where(folder):
    def write(name, text):
        with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
            file.write(text)

    def refuses(says, *arguments):
        status, out, err = run(*arguments, folder=folder)
        check(status == 2 and says in err, f"run {' '.join(arguments)} ends with {status}: {out}{err}")

    write("syntax.lua", "group { protocol = 'raft' }\nwait '1 leads\n")
    write("word.lua", "group { protocol = 'raft' }\n\nwait '1 reigns'\n")
    write("loop.lua", "group { protocol = 'raft' }\nwhile true do end\n")
    write("good.lua", "group { protocol = 'raft' }\nwait '1 leads'\n")
    write("bad.lua", "group { protocol = 'raft' }\nwait '2 leads'\n")
    refuses("syntax.lua:2:", "syntax.lua")
    refuses("word.lua:3: \"1 reigns\": 'reigns' is nothing that a node does", "word.lua")
    refuses("loop.lua:2: the script has taken more than 10000000 steps", "loop.lua")
    refuses("cannot read none.lua: No such file", "none.lua")
    refuses("there is no option '--fast'", "--fast", "good.lua")
    refuses("a value is missing after '--break'", "good.lua", "--break")
    refuses("raft has no rule 'gravity' to switch off; it has", "--break", "gravity", "good.lua")
    refuses("raft has no rule 'gravity'", "--break", "gravity", "--break", "vote-any-log", "good.lua")
    refuses("fewer rules", "--break", "vote-any-log," * 16 + "gravity", "good.lua")
    refuses("--all runs every scenario", "--all", "good.lua")
    refuses("a picture shows one scenario", "--diagram", "x.svg", "good.lua", "bad.lua")
    refuses("writing ./good.lua would destroy good.lua", "--trace", "./good.lua", "good.lua")
    refuses("two outputs would go to x", "--diagram", "x", "--html", "x", "good.lua")
    refuses("--run takes a number", "--run", "0", "good.lua")
    write("attack.lua", "group { protocol = 'pbft', nodes = 4 }\nattack(1, 'bribe')\n")
    refuses("attack.lua:2: nobody knows the attack 'bribe' on pbft; there is equivocate,", "attack.lua")
    write("no-attack.lua", "group { protocol = 'raft' }\nattack(1, 'equivocate')\n")
    refuses("no-attack.lua:2: nobody knows the attack 'equivocate' on raft; there is none", "no-attack.lua")
    refuses("--seed takes a number", "--seed", "x", "good.lua")
    refuses("a file is missing", "--quiet")
    check(run("good.lua", folder=folder)[0] == 0, "good.lua")
    check(run("bad.lua", folder=folder)[0] == 1, "bad.lua")
    check(run("good.lua", "bad.lua", "word.lua", folder=folder)[0] == 2, "the worst of several files")
    check(run("good.lua", "bad.lua", folder=folder)[0] == 1, "the worse of two files")
    status, _, _ = run("good.lua", "--diagram", "good.svg", folder=folder)
    check(status == 0 and "<svg" in open(os.path.join(folder, "good.svg"), encoding="utf-8").read(), "a diagram")


def found_where_installed(folder):
    os.makedirs(os.path.join(folder, "bin"))
    os.makedirs(os.path.join(folder, "share", "lockstep"))
    os.makedirs(os.path.join(folder, "libexec", "lockstep"))
    program = shutil.copy(PROGRAM, os.path.join(folder, "bin", "lockstep"))
    shutil.copy(f"{PROGRAM}-lab", os.path.join(folder, "libexec", "lockstep"))
    status, _, err = run("--all", program=program)
    check(status == 2 and "neither beside the program nor" in err, f"no folder: {status} {err}")
    shutil.copytree(os.path.join(SOURCE, "scenarios"), os.path.join(folder, "share", "lockstep", "scenarios"))
    status, out, err = run("raft-split-vote", program=program)
    check(status == 0 and "agrees: " in out, f"installed: {status} {out}{err}")


def documentation_is_real():
    text = open(os.path.join(SOURCE, "docs", "laboratory", "scenarios.md"), encoding="utf-8").read()
    name = "raft-leader-crash-before-replication"
    script = open(os.path.join(SOURCE, "scenarios", name + ".lua"), encoding="utf-8").read()
    check(f"```lua\n{script}```" in text, "docs/laboratory/scenarios.md does not show the script as it is")
    output = "\n".join(line.rstrip() for line in run(name)[1].splitlines())
    # Up to its numbers: what is drawn from the seed may change with the world.
    masked = [re.sub(r"[0-9]+", "0", part) for part in (f"```\n{output}\n```", text)]
    check(masked[0] in masked[1], f"docs/laboratory/scenarios.md does not show the output as it is:\n{output}")
    plan = open(os.path.join(SOURCE, "lab", "world", "world_plan.h"), encoding="utf-8").read()
    for kind in re.findall(r'^    X\([A-Z_]+, "([a-z-]+)"', plan, re.M):
        if kind not in ("request", "leave"):
            check(kind.replace("-", "_") in text, f"docs/laboratory/scenarios.md does not tell of {kind}")


def main():
    all_agree()
    each_is_a_story()
    what_is_not_there_is_said()
    a_copy_is_found_without_its_ending()
    same_twice()
    seeds_do_not_matter()
    disagree_when_broken()
    documentation_is_real()
    with tempfile.TemporaryDirectory() as folder:
        errors_say_where(folder)
    with tempfile.TemporaryDirectory() as folder:
        found_where_installed(folder)
    for failure in failures:
        print("scenarios:", failure, file=sys.stderr)
    print("scenarios are as documented" if not failures else f"{len(failures)} failures")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
