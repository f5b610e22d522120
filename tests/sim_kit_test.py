#!/usr/bin/python3
# test: quick computes
# test: long computes unsanitized --part others
"""Programs with a kit run in virtual time: their runs repeat, their crashes lose memory, and their failures shrink."""
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
PROGRAM = os.environ.get("LOCKSTEP_PROGRAM") or SOURCE / "build-dev/lockstep"
SET = ["-w", "g-set", "--nodes", "3", "--time-limit", "1", "--rate", "20", "--recovery-time", "3"]
FAULTS = [*SET, "--nemesis", "partition,kill,pause,loss,duplicate,delay", "--nemesis-interval", "400ms"]
LOST = 'group { workload = "g-set", nodes = 2 } cut { 1 } answer(ask(1, { type = "add" })) crash(1)'
os.environ["PATH"] = f"{Path(sys.executable).parent}:{os.environ['PATH']}"


class Kit(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def lockstep(self, status, pattern, *words):
        done = subprocess.run([PROGRAM, *words], cwd=self.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=200, check=False)
        self.assertRegex(done.stdout, "(?s)" + pattern)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def edit(self, name, pattern, new):
        text, count = re.subn(pattern, new, (self.folder / name).read_text(), count=1)
        self.assertEqual(count, 1, pattern)
        (self.folder / name).write_text(text)

    def scenario(self, text):
        (self.folder / "script.lua").write_text(text)
        return "--scenario", "script.lua"

    def try_kit(self, language, source, store, program, *arguments, build=()):
        """The example is right and repeats, works without the laboratory's help, and is wrong if it does not store."""
        def sim(status, pattern, *words):
            return self.lockstep(status, pattern, "sim", "--bin", program, *words, "--", *arguments)

        def make():
            if build:
                subprocess.run(build, cwd=self.folder, check=True,
                               env={**os.environ, "GOCACHE": str(self.folder / "cache"), "GO111MODULE": "off"})

        self.lockstep(0, "wrote " + source, "new", "program", language)
        make()
        first, second = (sim(0, "gossip.*virtual time.*\nok\n", *FAULTS, "--seed", "7", "--log-net-recv").split("\n")
                         for _ in range(2))
        self.assertEqual(first, second)
        sim(0, "\nok\n", *self.scenario(LOST))
        if language != "lua":
            self.lockstep(0, r"for 0.2 s\n.*\nok\n", "sim", "--bin", "env", "-w", "g-set", "--nodes", "1",
                          "--time-limit", "200ms", "--recovery-time", "0", "--", "-u", "LOCKSTEP_KIT", program,
                          *arguments)
        self.edit(source, store, "")
        make()
        sim(1, "1 of 1 elements were lost", *self.scenario(LOST))


class Python(Kit):
    def test_the_kit(self):
        self.try_kit("python", "node.py", r"self\.store\(.*", "python3", "node.py")

    def test_slips_are_named(self):
        cases = [('"gossip", 100', '"gossip", 100 + __import__("time").time() % 1',
                  r'not deterministic: two runs of one seed part at 0.000 s, in n1.*"init".*\["timer","gossip",10'),
                 (r'self.elements.update\(', 'print("my words"); self.elements.updat(',
                  r'n\d has exited with status 1.\n  it got: .*"gossip".*my words.*no attribute .updat.'),
                 ("def on_read", "def on_raed", "no method on_read"),
                 ('"gossip", 100', '5, 100', "A timer's name and a key are strings")]
        for old, new, pattern in cases:
            self.lockstep(0, "wrote", "new", "program", "python")
            self.edit("node.py", old, new)
            node = self.folder / "node.py"
            node.write_text(node.read_text(), encoding="utf-8-sig", newline="\r\n")
            self.lockstep(1, pattern, "sim", "--bin", "node.py", *SET)
            self.lockstep(1, "node.py exists already", "new", "program", "python")
            for name in "node.py", "lockstep_kit.py":
                (self.folder / name).unlink()


class Lua(Kit):
    def test_the_kit(self):
        self.try_kit("lua", "node.lua", r"self:store\(.*", "node.lua")

    def test_a_failure_shrinks_to_a_scenario_that_repeats_it(self):
        self.lockstep(0, "wrote", "new", "program", "lua")
        self.edit("node.lua", r"self:store\(.*", "")
        found = self.lockstep(1, "were lost", "sim", "--bin", "node.lua", *FAULTS, "--seeds", "1..100")
        again = re.search(r"\n  lockstep (.*)", found).group(1).split()
        self.assertTrue(found.endswith(self.lockstep(1, "were lost", *again)))
        shrunk = self.lockstep(1, "1 of 1 elements were lost", *again, "--shrink=short.lua", "--diagram=short.svg")
        self.assertLessEqual(len(re.findall(r"(?m)^\w+\(", (self.folder / "short.lua").read_text())), 4)
        self.assertRegex((self.folder / "short.svg").read_text(), "(?s)add.*crash.*were lost")
        self.assertTrue(shrunk.endswith(self.lockstep(1, "", "sim", "--bin", "node.lua", "--scenario", "short.lua")))

    def test_slips_are_named(self):
        cases = [(r"self:learn\(body.elements\)", "while true do end",
                  r"n\d has failed: node.lua:\d+: .*loop without an end"),
                 ("self:set_timer", "self.set_timer", "with a colon"),
                 (r'"elements", self.elements', '"elements", { [2] = 1 }', "neither 1 to n"),
                 (r'"elements", self.elements', '"elements", self', "a function"),
                 (r"self:send\(self.nodes\[.*?\],", "self:send(2,", "a node's name is like n1"),
                 ("node:learn", "node:load", "every node has the method `load`"),
                 ("return node", "", "must return the table"),
                 (r"self:learn\(body.elements\)",
                  'while true do self:send(self.id, { type = "gossip" }) end', "floods")]
        for old, new, pattern in cases:
            self.lockstep(0, "wrote", "new", "program", "lua")
            self.edit("node.lua", old, new)
            self.lockstep(1, pattern, "sim", "--bin", "node.lua", *SET)
            (self.folder / "node.lua").unlink()

    def test_scenarios(self):
        self.lockstep(0, "wrote", "new", "program", "lua")
        begin = 'group { workload = "g-set", nodes = 3 }\n'
        cases = [(0, begin + 'stall(1) wait "1s" expect(#sent { src = 1 } == 0 and #sent { src = 2 } == 10, "")',
                  "\nok"),
                 (0, begin + 'crash_after({ dest = "client" }, "1s") expect(answer(ask(2, { type = "add" })), "")\n'
                  'expect(stored(2) > 2 and not wait({ src = 2 }, "900ms") and wait { src = 2 }, "is down")', "\nok"),
                 (1, begin + 'expect(now() > 5, "It is late.")', "It is late.\n  expected at script.lua:2"),
                 (1, begin + 'wait { type = "never" }', "No message like"),
                 (2, "crash(1)", "script.lua:1: a run begins with group"),
                 (2, begin + "crash(4)", "script.lua:2: crash takes the number of a node"),
                 (2, begin + "wait(5)", "a time such as"),
                 (2, begin + 'ask(1, { type = "add", element = -1 })', 'one of { { type = "add" }'),
                 (2, 'group { workload = "g-set", history = "file" }', "no field `history`"),
                 (2, 'group { workload = "g-set", nodes = 101 }', "from 1 to 100"),
                 (2, "", "it has no run")]
        for status, text, pattern in cases:
            self.lockstep(status, pattern, "sim", "--bin", "node.lua", *self.scenario(text))


class Others(Kit):
    def test_javascript(self):
        self.try_kit("javascript", "node.mjs", r"this\.store\(.*", "node", "node.mjs")

    def test_go(self):
        self.try_kit("go", "node.go", r"set\.Store\(.*", "./node", build=["go", "build", "node.go", "lockstep_kit.go"])
        self.assertEqual(subprocess.check_output(["gofmt", "-d", SOURCE / "exercises/kits/go"]), b"")

    def test_java(self):
        self.try_kit("java", "Node.java", r"store\(.*", "java", "Node",
                     build=["javac", "-Xlint", "-Werror", "Node.java", "LockstepKit.java"])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + (["Others"] if "--part" in sys.argv else ["Python", "Lua"]))
