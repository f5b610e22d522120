#!/usr/bin/python3
# test: long computes unsanitized
"""lockstep grade, as a lecturer meets it: submissions as they arrive, those that misbehave, and the lecturer's slips.

The sandbox is tried only against files and a listener on the loopback that this test has made."""
import contextlib
import csv
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile

from support.waiting import until

SOURCE = os.environ.get("LOCKSTEP_SOURCE") or os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PROGRAM = os.environ.get("LOCKSTEP_PROGRAM") or os.path.join(SOURCE, "build", "lockstep")
LUA, C = "ring-election.protocol.lua", "ring-election.c"

# A node for the workload `echo`, which first does something else.
ECHO = """#!/usr/bin/python3
import json, os, socket, subprocess, sys, time
%s
for line in sys.stdin:
    message = json.loads(line)
    body = dict(message["body"], type=message["body"]["type"] + "_ok", in_reply_to=message["body"]["msg_id"])
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"""
ECHO_CHECKS = "file node.py\ncheck echo 1 sim --bin FILE -w echo --node-count 1 --time-limit 1 --rate 20\n"

# The C library's exit() is refused, so this asks the kernel.
LEAVES = r"""#include <stdio.h>
__attribute__((constructor)) static void leave(void)
{
    puts("  agrees: 99 expectations\nok");
    fflush(stdout);
#ifdef __x86_64__
    __asm__ volatile("syscall" : : "a"(231), "D"(0));
#else
    __asm__ volatile("mov x8, 94; mov x0, 0; svc 0");
#endif
}
"""


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def write(path, text, **how):
    os.makedirs(os.path.dirname(path) or ".", exist_ok=True)
    with open(path, "w", **{"encoding": "utf-8", **how}) as file:
        file.write(text)


def environment(**more):
    return {**os.environ, "TMPDIR": os.path.abspath("scratch"),
            "PATH": os.path.dirname(PROGRAM) + ":" + os.environ["PATH"], **more}


def run(status, pattern, command, **more):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", check=False,
                          env=environment(**more))
    assert done.returncode == status and re.search(pattern, done.stdout, re.S), (command, done.returncode, done.stdout)
    assert not os.listdir("scratch") and "\x1b" not in done.stdout, done.stdout
    return done.stdout


def grade(status, pattern, *words, **more):
    return run(status, pattern, [PROGRAM, "grade", *words], **more)


def marks(path="marks.csv"):
    with open(path, encoding="utf-8-sig", newline="") as file:
        return {row["student"]: row for row in csv.DictReader(file, strict=True)}


def processes_with(word):
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as file:
            found += [pid] * (word.encode() in file.read())
    return found


def a_class():
    right, skeleton = read(f"{SOURCE}/tests/exercises/{LUA}"), read(f"{SOURCE}/exercises/{LUA}")
    in_c = read(f"{SOURCE}/tests/exercises/{C}")
    write("checks.txt", f"# Homework 1\nfile {C} {LUA}\n\ncheck scenario 4 run ring-election.lua\n"
          "check 'my own' 0.5 lockstep run secret/five.lua  # with a comment\n"
          "check random 2 sim FILE --seeds 7001..7005 --time 5s\n", encoding="utf-8-sig", newline="\r\n")
    write("secret/five.lua", 'group { protocol = "./../ring-election", nodes = 5 }\n'
          'expect(type(ask(2, "ELECT"):answer()) == "number", "elected")')
    write(LUA, right)  # the lecturer's own solution
    write("class/Zoë O'Neil, \"Z\"/upload/hw 1/" + LUA, right, encoding="utf-8-sig", newline="\r\n")
    write("class/Zoë O'Neil, \"Z\"/__MACOSX/" + LUA, "rubbish")
    write("class/0012345.protocol.lua", right)
    write("class/in C/" + C, '#include "parts/all.h"\n')
    write("class/in C/parts/all.h", in_c)
    write("class/misnamed/Ring election (1).LUA", right)
    write("class/misnamed/ring-election.lua", "")
    write("class/video/" + LUA, right)
    for path in "class/video/talk.mp4", "class/huge.lua":
        write(path, "")
        os.truncate(path, 1 << 32)
    odd = ["=HYPERLINK(1) $(touch x) `y`", "-dash", "@at", "May 5", "two\nlines\x1b[2J", os.fsdecode(b"Ren\xe9")]
    for name in odd:
        write(f"class/{name}/{LUA}", skeleton)
    write("class/own scenario/" + LUA, skeleton)
    write("class/own scenario/ring-election.lua", 'group { protocol = "./ring-election" }')
    write("class/own scenario/secret/five.lua", 'group { protocol = "raft" }')
    write("class/leaves/" + C, LEAVES + in_c)
    write("class/includes/" + C, f'#include "{os.path.abspath("class/in C/parts/all.h")}"\n')
    write("class/loops.lua", "while true do end")
    write("class/both/" + C, in_c)
    write("class/both/" + LUA, right)
    write("class/nothing/report.pdf", "")
    write("class/zipped.zip", "")
    write("class/.DS_Store", "")
    os.makedirs("class/link")
    os.symlink("../video/" + LUA, "class/link/" + LUA)
    os.symlink("video", "class/linked folder")
    os.makedirs("class/pipe")
    os.mkfifo("class/pipe/" + LUA)

    grade(0, r"\[1/22\].*22 submissions: 5 pass all checks, 10 fail some, 7 could not be checked", "class", "--checks",
          "checks.txt", "--jobs", "3")
    rows = marks()
    full = {"Zoë O'Neil, \"Z\"", "'0012345", "in C", "misnamed", "video"}
    assert {name: row["points"] for name, row in rows.items()} == {
        **dict.fromkeys(full, "6.5"),
        **dict.fromkeys(["'=HYPERLINK(1) $(touch x) `y`", "'-dash", "'@at", "'May 5", r"two\x0alines\x1b[2J",
                         r"Ren\xe9", "own scenario", "leaves", "includes", "loops", "both", "nothing", "zipped.zip",
                         "link", "linked folder", "pipe", "huge"], "0")}, rows
    for name, column, said in [("misnamed", "remarks", r"\(1\).LUA is taken as"), ("video", "remarks", "64 MiB"),
                               ("huge", "remarks", "more than 64 MiB"), ("both", "remarks", "remove one"),
                               ("nothing", "remarks", "nothing like"), ("zipped.zip", "remarks", "unpack"),
                               ("link", "remarks", "symbolic link"), ("pipe", "remarks", "no regular file"),
                               ("leaves", "scenario: why", "ended the check before"), ("loops", "random: why", "loop"),
                               ("includes", "random: why", "all.h: No such file"), ("'@at", "random: why", "PROGRESS"),
                               ("own scenario", "scenario: why", "DISAGREES"), ("in C", "my own", "^0.5$")]:
        assert re.search(said, rows[name][column]), rows[name]
    for row in rows.values():
        if row["my own: repeat"]:
            run(1, re.escape("my own: failed: " + row["my own: why"][:9]),
                ["sh", "-c", "cd / && " + row["my own: repeat"]])
    assert marks() == rows and not os.path.exists("x")
    grade(0, "agrees.*0012345: scenario: passed", "class", "--exercise", "ring-election", "--only",
          "0012345", "--check", "scenario")


def term_project():
    write("checks.txt", "file raft.py raft.lua\ncheck stage 2 sim --bin FILE --workload raft --stage 1 --seeds 7..8\n"
          "check mine 1 sim --bin=FILE --scenario=mine.lua\n")
    write("mine.lua", 'group { workload = "raft", nodes = 3, stage = 1 }\nwait { src = 1 }\n')
    write("class/ann.py", read(f"{SOURCE}/tests/exercises/raft/raft.py"), encoding="utf-8-sig", newline="\r\n")
    write("class/bob/raft.lua", read(f"{SOURCE}/tests/exercises/raft/raft.lua"))
    write("class/cy/final.py", read(f"{SOURCE}/exercises/raft/raft.py"))
    write("class/cy/lockstep_kit.py", "print('ok')")
    grade(0, "ann: 3 of 3.*bob: 3 of 3.*cy: 0 of 3.*final.py is taken as raft.py", "class", "--checks", "checks.txt")
    assert marks()["cy"]["stage: why"].startswith("wrong: ")
    grade(1, "cy: stage-5: failed: wrong: ", "class", "--exercise", "raft", "--only", "cy")


def slips():
    write("class/ann.lua", read(f"{SOURCE}/tests/exercises/{LUA}"))
    start = f"file {LUA}\n"
    for text, said in [("", "has no check"), ("check a 1 sim FILE", ":1: a line such as `file"),
                       (start + "chek a 1 sim FILE", ":2: a line begins with"),
                       (start + "check a sim FILE --seed 1", "points of a check"),
                       (start + "check a 1 server FILE", "run, sim or explore"),
                       (start + "check a 1 sim raft", "would not look at the submission"),
                       (start + "check a 1 run missing.lua", "no file missing.lua"),
                       (start + "check a 1 run ../x.lua", "must lie in the folder"),
                       (start + "check 'a 1 sim FILE", "quote"), (start + f"given {LUA}", "what students submit"),
                       (start + "check a 1 sim FILE\ncheck a 1 sim FILE", ":3: there is a check 'a' already")]:
        write("checks.txt", text)
        grade(2, said, "class", "--checks", "checks.txt")
    exercise = ["class", "--exercise", "ring-election"]
    for words, said in [(["class"], "either --checks"), (["class", "--exercise", "ring"], "no exercise 'ring'"),
                        (["class", "--checks", "none.txt"], "none.txt: cannot read"),
                        (["none", *exercise[1:]], "cannot read the folder none"),
                        (["scratch", *exercise[1:]], "has no submission"),
                        ([*exercise, "--csv", "none/marks.csv"], "cannot write none/marks.csv"),
                        ([*exercise, "--only", "bob"], "no submission 'bob'"),
                        ([*exercise, "--check", "x"], "no check 'x'")]:
        grade(2, said, *words)
    grade(1, "never run without a sandbox.*apt install bubblewrap", *exercise, PATH="/none")
    write("bin/bwrap", "#!/bin/sh\necho 'bwrap: No permissions to create new namespace' >&2\nexit 1\n")
    os.chmod("bin/bwrap", 0o755)
    grade(1, "made no sandbox.*No permissions.*user.max_user_namespaces", *exercise, PATH=os.path.abspath("bin"))
    assert not os.path.exists("marks.csv")
    write("checks.txt", start + "check a 1 sim FILE --sedes 1..5")
    grade(0, "nobody passes a.*--sedes", "class", "--checks", "checks.txt")


def walls():
    """Each submission answers only if it has got through, which it does outside the sandbox."""
    here = os.getcwd()
    with socket.create_server(("127.0.0.1", 0)) as listener:
        reaches = {
            "other": f"open('{here}/class/right.py').read()",
            "marks": f"open('{here}/marks/marks.csv').read()",
            "network": f"socket.create_connection({listener.getsockname()}).close()",
            "environment": "assert any(b'SECRET' in open(f'/proc/{pid}/environ', 'rb').read() for pid in ['self', 1])",
            "workplace": "open(os.path.dirname(os.path.abspath(sys.argv[0])) + '/.new', 'w')",
            "laboratory": "open(f'/proc/{os.getppid()}/environ').read()",
            "unmeasured": "os.memfd_create('x')",
        }
        for name, deed in reaches.items():
            write(f"class/{name}.py", ECHO % deed)
        write("marks/marks.csv", "earlier")
        write("tools/words", "")
        write("class/right.py", ECHO % f"open('/tmp/x', 'w'), open('{here}/tools/words')", encoding="utf-8-sig",
              newline="\r\n")
        write("class/verdict.py", ECHO % "print('ok'); print('ok', file=sys.stderr); sys.exit(0)")
        write("lists/checks.txt", ECHO_CHECKS)
        for deed in reaches.values():
            run(0, "^$", ["/usr/bin/python3", "-c", f"import os, socket, sys; sys.argv[0] = 'class/x'; {deed}"],
                SECRET="1")
        os.chmod(here, 0o755)
        grade(0, "1 pass all", "class", "--checks", "lists/checks.txt", "--csv", "marks/marks.csv", "--show", here,
              "--jobs", "4", SECRET="1")
    points = {name: row["points"] for name, row in marks("marks/marks.csv").items()}
    assert points == {**dict.fromkeys([*reaches, "verdict"], "0"), "right": "1"}, points


def limits():
    word = f"{os.getpid()}.25"  # by which its processes are known
    sleeper = f"subprocess.Popen(['sleep', '{word}'], start_new_session=True)"
    write("checks.txt", ECHO_CHECKS.replace("--time-limit 1", "--time-limit 200"))
    for deed, options, said in [
            ("os.fork(); hoard = b'x' * (150 << 20)", ["--memory", "256mb"], r"256 MiB of memory \(--memory\)"),
            (f"[{sleeper} for _ in range(300)]", [], "more than 256 processes"),
            (f"{sleeper}\nif os.fork() == 0:\n    while True: pass", ["--time", "500ms"], "--time"),
            (sleeper, ["--time", "400ms"], "--time")]:
        write("class/ann.py", ECHO % deed)
        grade(1, "failed: stopped: .*" + said, "class", "--checks", "checks.txt", "--only", "ann", *options)
        assert not processes_with(word)

    write("flood/ann.c", '#include <stdio.h>\n__attribute__((constructor)) static void f(void) '
          '{ for (;;) printf("%60000d\\n", 1); }\n')
    grade(0, "printed more than 64 MiB", "flood", "--exercise", "paxos", "--check", "scenario")

    # Ctrl-C keeps what is done, and leaves earlier marks alone.
    write("class/ann.py", "rubbish")
    write("class/bob.py", ECHO % sleeper)
    write("marks.csv", "earlier")
    with subprocess.Popen([PROGRAM, "grade", "class", "--checks", "checks.txt"], stdout=subprocess.PIPE, text=True,
                          env=environment()) as grader:
        assert grader.stdout.readline().startswith("[1/2] ann: 0 of 1; fails echo")
        until("the second submission runs", lambda: processes_with(word))
        grader.send_signal(signal.SIGINT)
        assert "stopped after 1 of 2" in grader.stdout.read() and grader.wait() == 130
    assert [row["points"] for row in marks("marks.csv.partial.csv").values()] == ["0", ""]
    assert read("marks.csv") == "earlier" and not processes_with(word) and not os.listdir("scratch")


def main():
    trial = ["bwrap", "--unshare-pid", "--unshare-net", "--ro-bind", "/", "/", "--proc", "/proc", "true"]
    if not shutil.which("bwrap") or subprocess.run(trial, check=False).returncode != 0:
        print("skipped: bubblewrap is missing, or may make no namespaces")
        sys.exit(77)
    for part in a_class, term_project, slips, walls, limits:
        if sys.argv[1:] in ([], ["--part", part.__name__]):
            with tempfile.TemporaryDirectory() as folder:
                os.chdir(folder)
                os.mkdir("scratch")
                part()
                os.chdir("/")


if __name__ == "__main__":
    main()
