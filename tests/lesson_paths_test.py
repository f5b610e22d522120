#!/usr/bin/python3
# test: quick computes
"""The guided paths: each right answer is what its lesson prints, no question tells its answer, and a path that is
wrong or malformed is refused."""
import collections
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from support.program import PROGRAM, SOURCE

FILES = sorted(Path(SOURCE, "scenarios/paths").glob("*.txt"))
NUMBER = r"\b\d+(?:\.\d+)?\b"
LESSON = 'scenario "the <b>title</b>"\ngroup { protocol = "raft" }\nprint "the sum   is 160"\nprint "that is all"\n'
PATH = """title: Sums & <i>
about: One step.

lesson: sum
ask: What is
  the <i>sum?
wrong: <i>130
right: 160
why: It was <i>added twice.
prints: sum is 160
prints: all
"""


def lockstep(*arguments, typed="", status=0):
    done = subprocess.run([PROGRAM, *map(str, arguments)], input=typed, capture_output=True, text=True, check=False)
    assert done.returncode == status, f"{arguments} ends with {done.returncode}: {done.stdout[-500:]}{done.stderr}"
    return done.stdout + done.stderr


def steps_of(file):
    """Each step as the values of its keys, and with its choices in their order."""
    for block in re.sub(r"\n +", " ", file.read_text(encoding="utf-8")).strip().split("\n\n")[1:]:
        step = collections.defaultdict(list)
        for key, value in (line.split(": ", 1) for line in block.splitlines()):
            step[key].append(value)
            step["choices"] += [value] if key in ("right", "wrong") else []
        yield step


def right_letter(step):
    return "abcdefgh"[step["choices"].index(step["right"][0])]


class Bundled(unittest.TestCase):
    def test_the_list(self):
        self.assertEqual(re.findall(r"lockstep lessons --path (\d)", lockstep("lessons")), list("12345"))
        self.assertNotIn("--path", lockstep("lessons", "raft"))

    def test_each_right_answer_is_what_the_lesson_prints(self):
        for number, file in enumerate(FILES, 1):
            steps = list(steps_of(file))
            said = lockstep("lessons", "--path", number, typed="\n".join(map(right_letter, steps)))
            self.assertIn(f"Right predictions: {len(steps)} of {len(steps)}", said)
            for step in steps:
                printed = {round(float(each), 2) for each in re.findall(NUMBER, " ".join(step["prints"]))}
                self.assertLessEqual(set(map(float, re.findall(NUMBER, step["right"][0]))), printed, step["lesson"])

    def test_nothing_tells_the_answer(self):
        for number, file in enumerate(FILES, 1):
            steps = list(steps_of(file))
            self.assertLessEqual(max(collections.Counter(map(right_letter, steps)).values()), len(steps) / 2, file)
            for place, step in enumerate(steps, 1):
                said = " ".join(lockstep("lessons", "--path", number, "--step", place).split())
                self.assertIn(step["ask"][0], said)
                self.assertNotIn(step["lesson"][0], said)
                self.assertNotIn(step["why"][0], said)


class Own(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "paths").mkdir()
        (self.folder / "sum.lua").write_text(LESSON, encoding="utf-8")

    def lessons(self, path, *options, **more):
        (self.folder / "paths/a #1.txt").write_bytes(path.encode())
        return lockstep("lessons", "--folder", self.folder, *options, **more)

    def test_answers(self):
        for path in PATH, "\ufeff" + PATH.replace("\n", "\r\n"), PATH.strip():
            said = self.lessons(path, "--path", 1, typed="\nc\nabort\n B \n")
            self.assertIn("What is the <i>sum?", said)
            self.assertEqual(said.count("Your prediction"), 4)
            self.assertRegex(said, r"(?s)Right: 160\nIt was .*predictions: 1 of 1")
        self.assertRegex(self.lessons(PATH, "--path", 1, typed="a\n"), r"(?s)Wrong. It is: 160.*predictions: 0 of 1")
        self.assertRegex(self.lessons(PATH, "--path", 1, typed="q\nb\n"), r"stop\): \nTo go on .* --step 1.\n$")

    def test_a_step_that_does_not_hold(self):
        for prints in "sum is 16", "um is 160", "the <b>title", "that is all\nprints: sum is 160":
            path = PATH.replace("sum is 160", prints)
            said = self.lessons(path, "--path", 1, typed="b\n", status=1)
            self.assertIn("step 1 of the path a #1 does not hold: sum does not print", said)
            self.assertNotIn("Right", said)
            self.assertIn("does not hold", self.lessons(path, "--html", self.folder / "site", status=1))
        (self.folder / "sum.lua").write_text(LESSON + "expect(false, 'it adds up')", encoding="utf-8")
        self.assertIn("sum fails", self.lessons(PATH, "--path", 1, typed="b\n", status=1))

    def test_the_site(self):
        self.lessons(PATH, "--html", self.folder / "site")
        index, page = ((self.folder / "site" / name).read_text() for name in ("index.html", "paths/a #1.html"))
        self.assertIn('href="paths/a%20%231.html"', index)
        self.assertIn('href="../lessons/sum.html"', page)
        self.assertNotRegex(index + page, "<i>|<b>title")
        self.lessons(PATH, "sum", "--html", self.folder / "part")
        self.assertNotIn("paths/", (self.folder / "part/index.html").read_text())

    def test_bad_input(self):
        step = PATH[PATH.index("lesson:"):]
        for path, says in [("", "needs the lines title"), (PATH.replace("lesson: sum", "lesson: none"), "txt:4: the"),
                           (PATH.replace("why:", "because:"), "txt:9: the keys"), (PATH + "loose\n", "txt:12: a line"),
                           (PATH + "right: 7\n", "only once"), ("ask: what?\n" + PATH, "before the first lesson"),
                           (PATH + "wrong: 1\n" * 7, "8 choices"), (PATH + "prints: 1\n" * 7, "8 lines"),
                           (PATH + step * 50, "50 steps"),
                           *((re.sub(rf"(?m)^{key}: .*\n(  .*\n)?", "", PATH), "step 1 needs")
                             for key in ("ask", "wrong", "right", "why", "prints"))]:
            self.assertIn(says, self.lessons(path, status=1))
        self.assertIn("no path 2", self.lessons(PATH, "--path", 2, status=1))
        self.assertIn("no step 2", self.lessons(PATH, "--path", 1, "--step", 2, status=1))
        self.assertIn("needs --path", self.lessons(PATH, "--step", 1, status=2))
        self.assertIn("goes without", self.lessons(PATH, "--path", 1, "sum", status=2))


if __name__ == "__main__":
    unittest.main()
