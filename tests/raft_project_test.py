#!/usr/bin/python3
# test: long computes unsanitized
# test: extra computes unsanitized timeout=7200 --part seeds
"""The term project passes its two solutions, and refuses the skeletons and each typical mistake with a picture."""
import html
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
PROGRAM = os.environ.get("LOCKSTEP_PROGRAM") or SOURCE / "build-dev/lockstep"
SOLUTIONS = SOURCE / "tests/exercises/raft"
sys.path.insert(0, str(SOLUTIONS))
from mistakes import MISTAKES, mistaken  # noqa: E402

os.environ["PATH"] = f"{Path(sys.executable).parent}:{os.environ['PATH']}"


class Student(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.lockstep(0, "wrote raft.md, raft.py and lockstep_kit.py", "new", "exercise", "raft", "--python")

    def lockstep(self, status, pattern, *words):
        done = subprocess.run([PROGRAM, *words], cwd=self.folder, stdout=subprocess.PIPE, text=True, check=False)
        self.assertRegex(done.stdout, "(?s)" + pattern)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def sim(self, status, pattern, name, *words):
        return self.lockstep(status, pattern, "sim", "--bin", name, "--workload", "raft", *words)

    def pass_seeds(self, name, seeds, *words):
        shutil.copy(SOLUTIONS / name, self.folder)
        self.sim(0, rf"situations are right\nthe seeds {seeds} are right.*\nok\n", name, "--seeds", seeds, *words)


class Project(Student):
    def test_the_skeletons_fail(self):
        self.sim(1, "No leader has been elected", "raft.py", "--stage", "1")
        (self.folder / "raft.md").unlink()
        self.lockstep(0, "wrote raft.md and raft.lua", "new", "exercise", "raft", "--lua")
        self.sim(1, "There is no leader", "raft.lua", "--stage", "1", "--seed", "3")

    def test_the_solutions_pass(self):
        self.pass_seeds("raft.py", "1..10")
        for stage in "12345":
            self.pass_seeds("raft.lua", f"{stage}01..{stage}30", "--stage", stage)

    def test_each_mistake_is_found_and_drawn(self):
        for name, (stage, pattern, _) in MISTAKES.items():
            with self.subTest(name):
                (self.folder / "raft.py").write_text(mistaken((SOLUTIONS / "raft.py").read_text(), name))
                verdict = self.sim(1, f"\nwrong: .*({pattern})", "raft.py", f"--stage={stage}", "--diagram=why.svg")
                words = re.search(r"\nwrong: (.{20})", verdict).group(1)
                self.assertIn(words, html.unescape((self.folder / "why.svg").read_text()))

    def test_a_seed_that_passes_does_not_hide_a_situation(self):
        text = (SOLUTIONS / "raft.lua").read_text()
        (self.folder / "raft.lua").write_text(text.replace("self.votes <= #self.nodes", "self.votes < #self.nodes"))
        self.sim(1, "with the votes of 2 of 4", "raft.lua", "--stage", "1", "--seed", "1")

    def test_an_empty_entry_at_the_election_does_not_hide_figure_8(self):
        text = (SOLUTIONS / "raft.lua").read_text()
        (self.folder / "raft.lua").write_text(text.replace(" and self:term_at(index) == self.term", ""))
        self.sim(1, "^Figure 8: .*from before its term", "raft.lua", "--stage", "2")

    def test_a_kit_that_outlives_its_crash_gains_nothing(self):
        kit = self.folder / "lockstep_kit.py"
        kit.write_text(kit.read_text().replace("os._exit(99)",
                                               """self.__write('["kit","forks"]', True); continue"""))
        text = mistaken((SOLUTIONS / "raft.py").read_text(), "vote-not-stored")
        (self.folder / "raft.py").write_text(text.replace('self.load("vote")', 'getattr(self, "vote", None)'))
        self.sim(1, "votes twice.*has crashed", "raft.py", "--stage", "3")

    def test_a_random_failure_shrinks(self):
        text = (SOLUTIONS / "raft.lua").read_text()
        (self.folder / "raft.lua").write_text(text.replace("(self.numbers[request.client] or 0)", "0"))
        self.sim(1, "has been shrunk.*executed twice", "raft.lua", "--seed", "3", "--shrink", "short.lua")
        self.assertLess(len((self.folder / "short.lua").read_text().splitlines()), 20)


class Seeds(Student):
    def test_the_solutions_pass_many(self):
        for name in "raft.lua", "raft.py":
            self.pass_seeds(name, "1..10000")


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "Seeds" if "--part" in sys.argv else "Project"])
