#!/usr/bin/python3
# test: quick computes
# test: long unsanitized --real
"""The index of lessons: nothing of the course lacks a lesson, searches find them, the site is whole, and the commands
that it prints work.

    lesson_index_test.py [--real] [--all]

--real types the commands for real nodes instead. --all writes the whole site, and runs each command that breaks a
lesson.
"""
import concurrent.futures
import html.parser
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import unittest
import urllib.parse
import xml.etree.ElementTree
from pathlib import Path

from support.ports import free_ports
from support.program import PROGRAM, SOURCE
from support.waiting import until

ALL = "--all" in sys.argv
SCRIPTS = {path.stem: path.read_text(encoding="utf-8") for path in sorted(Path(SOURCE, "scenarios").glob("*.lua"))}
ENVIRONMENT = {**os.environ, "PATH": f"{os.path.dirname(PROGRAM)}:{os.environ['PATH']}", "LOCKSTEP_LOG_SIZE": "16mb"}


def lockstep(*arguments, status=0):
    done = subprocess.run([PROGRAM, *map(str, arguments)], capture_output=True, text=True, check=False)
    assert done.returncode == status, f"{arguments} ends with {done.returncode}: {done.stdout[-500:]}{done.stderr}"
    return done.stdout + done.stderr


def shell(command, folder):
    return subprocess.run(["sh", "-c", command], cwd=folder, env=ENVIRONMENT, capture_output=True, text=True,
                          errors="replace", check=False)


def protocols():
    return [line.split()[0] for line in lockstep("protocols").splitlines()[1:] if re.match(r"\S+  ", line)]


def found(*words):
    return re.findall(r"^  (\S+)  ", re.split(r"\nRun it:", lockstep("lessons", *words))[0], re.M)


class Page(html.parser.HTMLParser):
    """Its tags, the files that it names, and the text of its elements, by id or else by tag."""

    def __init__(self, path):
        super().__init__()
        self.path, self.tags, self.files, self.texts, self.open = path, [], [], {}, None
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag, attributes):
        attributes = dict(attributes)
        self.tags.append(tag)
        self.open = attributes.get("id") or attributes.get("class") or tag
        address = urllib.parse.urlsplit("".join(attributes.get(name, "") for name in ("href", "src", "data-src")))
        assert not address.scheme and not address.netloc, f"{self.path} needs the network"
        if address.path:
            self.files.append((self.path.parent / urllib.parse.unquote(address.path)).resolve())

    def handle_endtag(self, tag):
        self.open = None

    def handle_data(self, data):
        self.texts[self.open] = self.texts.get(self.open, "") + data


def whole_site(folder):
    """Follows all links from the index, and returns the lessons' pages by name."""
    pages, waiting = {}, [(folder / "index.html").resolve()]
    while waiting:
        path = waiting.pop()
        if path not in pages:
            assert path.stat().st_size > 0, path
            pages[path] = Page(path) if path.suffix == ".html" else None
            waiting += pages[path].files if pages[path] else []
            if path.suffix == ".svg":
                xml.etree.ElementTree.parse(path)
    assert set(pages) == {path.resolve() for path in folder.rglob("*") if path.is_file()}, "a file has no link"
    return {path.stem: page for path, page in pages.items() if page and path.parent.name == "lessons"}


class InFolder(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def script(self, name, text):
        (self.folder / f"{name}.lua").write_text(text, encoding="utf-8")
        return self.folder / f"{name}.lua"


class Index(InFolder):
    def test_each_item_and_protocol_has_a_lesson(self):
        names = [line.split()[0] for line in lockstep("lessons", "--coverage").splitlines()[1:]]
        self.assertLessEqual({"FM-1", "TX-3", "TR", *protocols()}, set(names))
        chapters = re.findall(r'\{"([a-z]+)", ', Path(SOURCE, "lab/cli/lessons/course.c").read_text(encoding="utf-8"))
        for name, text in SCRIPTS.items():
            self.assertIn("".join(re.findall(r'^chapter "(.*)"$', text, re.M)), chapters, name)
            self.assertLessEqual(set(" ".join(re.findall(r'^covers "(.*)"$', text, re.M)).split()), set(names), name)

    def test_a_missing_lesson_is_noticed(self):
        for name, text in SCRIPTS.items():
            if '"swim"' not in text and "FD-6" not in text:
                self.script(name, text)
        said = lockstep("lessons", "--folder", self.folder, "--coverage", status=1)
        self.assertLessEqual({"FD-6", "swim"}, set(re.findall(r"(\S+) has no lesson", said)))
        self.assertNotIn("raft has no", said)

    def test_search(self):
        self.assertEqual(sorted(found()), sorted(SCRIPTS))
        for words, name in [("domino", "checkpoints-domino"), ("2pc BLOCKS", "two-phase-commit-blocks"),
                            ("vector clocks", "logical-clocks"), ("Ongaro figure", "raft-figure-8"),
                            ("write hole", "raid-levels"), ("detectors stall", "adaptive-heartbeat-learns"),
                            ("piggybacking", "ack-multicast-piggyback"), ("Figure 8-17.", "flush-all-to-all"),
                            ("orphan process", "logging-orphan"), ("grid computing", "fallacy-8-administrator"),
                            ("cluster computing", "mpi-sendrecv"), ("code migration", "virtual-machine-isolates"),
                            ("OSI layers", "protocol-layers"), ("client-side stub", "client-stub-hides-replicas"),
                            ("middleware layer", "transparency-and-its-limit"), ("mirror sites", "replica-placement"),
                            ("mobile user", "session-monotonic-reads"), ("server cluster three tiers", "handoff"),
                            ("physical redundancy", "tmr-circuit"), ("figure 1-7", "fallacy-8-administrator")]:
            self.assertIn(name, found(*words.split()))
            self.assertEqual(found(words), found(*words.split()))
            self.assertLess(len(found(words)), 12, words)
        self.assertEqual(set(found("ag-1")), {name for name, text in SCRIPTS.items() if re.search(r"AG-1\b", text)})
        for words in "omino", "8-1":  # figure 8-12 is another figure
            self.assertIn("no lesson has", lockstep("lessons", words, status=1))
        self.assertIn("lockstep run handoff --break bytes-dropped", lockstep("lessons", "handoff"))

    def test_a_title_ranks_above_a_mention(self):
        self.script("a", "-- Vector clocks are mentioned.\n")
        self.script("b", '-- It has vectors.\nscenario "clocks"\n')
        self.script("c", 'scenario "the clock that is a vector"\n')
        self.assertEqual(found("--folder", self.folder, "the vector clocks"), ["c", "b", "a"])

    def test_terms_of_the_lectures(self):
        """A lesson that has all its terms at once has each of them, so only a miss needs a search for each."""
        text = Path(SOURCE, "tests/lecture_terms.txt").read_text(encoding="utf-8").replace("\n    ", " ")
        rows = [(name, terms.split("; ")) for name, terms in re.findall(r"^([\w-]+): (.*)$", text, re.M)]
        self.assertEqual(len(rows), len(re.findall(r"^[^#]", text, re.M)))

        def finds(name, *terms):
            done = subprocess.run([PROGRAM, "lessons", *terms], capture_output=True, text=True, check=False)
            return f"\n  {name}  " in done.stdout

        self.assertEqual([(name, [term for term in terms if not finds(name, term)])
                          for name, terms in rows if not finds(name, *terms)], [])

    def test_spelling_and_fillers(self):
        self.script("one", "-- The writer's cache is synchronised.\n-- Keywords: policy\n-- Keywords: read-write\n")
        self.script("two", "-- A problem.\n")
        for words, names in [("1. Synchronized caches (2)", ["one"]), ("writer’s policies", ["one"]),
                             ("overview of read–write – basics", ["one"]), ("the problem of caches", ["one"]),
                             ("problem", ["two"])]:
            self.assertEqual(found("--folder", self.folder, words), names, words)
        for words in "overview", "–", "write-read", "cache of nothing":
            lockstep("lessons", "--folder", self.folder, words, status=1)
        self.assertNotIn("policy", lockstep("lessons", "--folder", self.folder, "one"))

    def test_only_a_script_offers_commands(self):
        body = 'group { protocol = "raft" }\n-- Disagrees with --break vote-any-log: RAFT-3\n'
        self.script("it", body)
        self.assertNotRegex(lockstep("lessons", "--folder", self.folder), "Break it|On real nodes")
        self.script("it", "-- Disagrees with --break vote-not-stored: RAFT-6\n-- On real nodes: lockstep up\n" + body)
        self.assertRegex(lockstep("lessons", "--folder", self.folder),
                         r"Break it:\n.* --break vote-not-stored .*\n\nOn real nodes:\n  lockstep up\n$")

    def test_bad_input(self):
        self.assertIn("has no scenario", lockstep("lessons", "--folder", self.folder, status=1))
        self.assertIn("No such file", lockstep("lessons", "--folder", self.folder / "none", status=1))
        self.assertIn("goes without", lockstep("lessons", "--coverage", "raft", status=2))
        file = self.script("file", "")
        self.assertIn("cannot write", lockstep("lessons", "raft-figure-8", "--html", file, status=1))
        os.mkfifo(self.folder / "pipe.lua")
        self.assertIn("no regular file", lockstep("lessons", "--folder", self.folder, status=1))


class Site(InFolder):
    def test_pages_and_their_commands(self):
        typed = set()
        for number, search in enumerate([[] if ALL else ["REC-7"], ["checkpoints-domino"]]):
            lockstep("lessons", *search, "--html", self.folder / "new" / str(number))
            pages = whole_site(self.folder / "new" / str(number))
            self.assertEqual(set(pages), set(found(*search)))
            for name, page in pages.items():
                self.assertIn(page.texts["story"][:30], SCRIPTS[name])
                for command in (page.texts["run"] + page.texts.get("break", "")).splitlines():
                    if command not in typed:
                        typed.add(command)
                        self.assertEqual(shell(command, self.folder).returncode, "# disagrees" in command, command)
                self.assertEqual((self.folder / f"{name}.svg").read_bytes(), page.path.with_suffix(".svg").read_bytes())
        domino = pages["checkpoints-domino"]
        self.assertIn("--break rollback-not-passed-on", domino.texts["break"])
        self.assertNotIn("real", domino.texts)
        self.assertIn("checkpoints-domino-1.html", [path.name for path in domino.files])

    def test_each_rule_has_a_sentence(self):
        declared = {each["name"]: each["ablations"] for each in json.loads(lockstep("protocols", "--output", "json"))}
        named = set(re.findall(r"^-- Disagrees with --break (\S+):", "\n".join(SCRIPTS.values()), re.M))
        for name in declared:  # the index takes it for a lesson on that protocol, and Raft needs no settings to run
            self.script(name, f'-- "{name}"\ngroup {{ protocol = [[raft]] }}')
        self.script("named", "".join(f"-- Disagrees with --break {rule}: it\n" for rule in named) +
                    'group { protocol = "raft" }')
        lockstep("lessons", "--folder", self.folder, "--html", self.folder / "site")
        pages = {path.stem: dict(re.findall(r'data-rule="(.*?)">(.*)</li>', path.read_text(encoding="utf-8")))
                 for path in (self.folder / "site/lessons").glob("*.html")}
        for name, rules in [*declared.items(), ("named", named)]:
            self.assertEqual([rule for rule in rules if not pages[name][rule].endswith(".")], [], name)
        self.assertNotEqual(pages["pbft"]["vote-not-stored"], pages["raft"]["vote-not-stored"])
        listed = re.findall(r"^([a-z]\S*) ", Path(SOURCE, "web/lessons/rules.txt").read_text(encoding="utf-8"), re.M)
        self.assertEqual(set(listed), named.union(*declared.values()))

    def test_text_stays_text(self):
        odd = "<i>a</i> & 'b' </pre></script>"
        name = "it's <i> #1 & 50%"
        text = f'-- {odd}\nscenario "{odd} \\"q\\""\nchapter "{odd}"\ncovers "{odd}"\n'
        self.script(name, text + f'group {{ protocol = "raft", title = "{odd}" }} print "{odd}" wait "1 leads"\n')
        self.script("table", text + f'lockstep "plan" print "{odd}"\n')
        self.script("plain", 'group { protocol = "raft" } wait "1 leads" expect(false, "<i>")\n')
        said = lockstep("lessons", "--folder", self.folder, "--html", self.folder / "site", status=1)
        self.assertIn("plain does not hold", said)
        pages = whole_site(self.folder / "site")
        self.assertEqual((pages[name].texts["h1"], pages[name].texts["story"]), (odd + ' "q"', odd))
        self.assertIn("<i>", pages["plain"].texts["wrong"])
        for path in (self.folder / "site").rglob("*.*"):
            self.assertNotIn("i", Page(path).tags if path.suffix != ".js" else [], path)
        self.assertEqual(shell("set -e\n" + pages[name].texts["run"], self.folder).returncode, 0)
        self.assertTrue((self.folder / f"{name}.svg").exists())


class Commands(InFolder):
    """The word `lockstep` of scenarios."""

    def run_script(self, text, *options, status):
        return lockstep("run", self.script("it", text), *options, status=status)

    def test_expectations(self):
        self.run_script('lockstep "plan":exits(0):says "2k+1    = 3"', status=0)
        self.assertIn("no such text", self.run_script('lockstep "plan":says "2k+1 = 4"', status=1))
        self.assertIn("exit status is 1", self.run_script('lockstep "plan":exits(1)', status=1))
        self.assertNotIn("raft", self.run_script('print(lockstep_quietly "plan":line "possible:")', status=0))
        self.assertIn("no trace", self.run_script('lockstep "plan"', "--html", self.folder / "it.html", status=2))

    def test_numbers_of_a_row(self):
        ring = 'local ring = lockstep "measure ring"\n'
        self.run_script(ring + 'expect(table.concat(ring:numbers "18 20 20", ",") == "28,28,4", "a row")', status=0)
        self.run_script(ring + 'expect(#ring:numbers "28 1 1 1 4 14" == 0, "not the next line")', status=0)
        words = 'ring.text = "a 1.5 (2) b -3"\n'
        self.run_script(ring + words + 'expect(table.concat(ring:numbers "a", ",") == "1.5,-3", "words")', status=0)
        self.assertIn('has no "19 20"', self.run_script(ring + 'ring:numbers "19 20"', status=2))

    def test_no_files(self):
        file = self.folder / "file"
        for command, says in [(f"measure ring --plot {file}", "names a file"), (f"check {file}", "names a file"),
                              (f"check - --witness={file}", "names a file"), (f"plan placement {file}", "names a file"),
                              ("version", "but not 'version'"), ("", "1 to 32 words"), ("plan -" * 33, "1 to 32")]:
            self.assertIn(says, self.run_script(f'lockstep "{command}"', status=2))
        self.assertFalse(file.exists())
        many = 'for i = 1, 65 do lockstep_quietly("plan --k " .. i) end'
        self.assertIn("64 commands", self.run_script(many, status=2))


class RealNodes(unittest.TestCase):
    """Each lesson gets a cluster of its own. A comment `# prints WORDS` names words of the command's output, and
    what follows a comma there is for the reader."""

    def test_commands(self):
        names = [name for name, text in SCRIPTS.items() if "-- On real nodes: " in text]
        self.assertIn("queue-primitives", names)
        ports = [free_ports(10) for _ in names]
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            runs = [pool.submit(self.type_in, name, port) for name, port in zip(names, ports)]
        for name, run in zip(names, runs):
            with self.subTest(name):
                run.result()

    def type_in(self, name, port):
        real = lockstep("lessons", name).partition("On real nodes:\n")[2].replace("\\\n", "")
        start, *lines = re.sub(r"\b700(\d)\b", lambda node: str(port + int(node[1]) - 1), real).splitlines()
        command = ["env", *shlex.split(start, comments=True), "--port", str(port), "--no-http"]
        with tempfile.TemporaryDirectory() as folder, subprocess.Popen(
                command, cwd=folder, env=ENVIRONMENT, stdout=subprocess.PIPE, text=True) as cluster:
            try:
                self.assertIn("ready", cluster.stdout.readline())
                for line in lines:
                    self.type_line(line, folder)
                    if "GROUP.CREATE" in line:
                        self.wait_for_group(line.split()[4], port)
            finally:
                cluster.terminate()

    def wait_for_group(self, group, port):
        """A person is slower than this test, so that every node has heard of a new group before the next command."""
        def runs_everywhere():
            rows = [row.split() for row in lockstep("status", "-p", port).splitlines()]
            nodes = [{row[0] for row in rows if row[3:4] == [each]} for each in (group, "default")]
            return nodes[0] >= nodes[1]

        until(f"all nodes run {group}", runs_everywhere, despite=AssertionError)

    def type_line(self, line, folder):
        """The command is repeated while its answer is wrong, since the nodes may be between two leaders."""
        wanted = re.search(r"# prints ([^,]+)", line)
        as_on_a_terminal = line if " > " in line else line.replace("redis-cli", "redis-cli --no-raw")

        def succeeds():
            done = shell(as_on_a_terminal, folder)
            if wanted:
                assert re.search(rf"(?<![\w.]){re.escape(wanted[1])}\b", done.stdout), done.stdout + done.stderr
            else:
                assert done.returncode == 0 and "(error)" not in done.stdout, done.stdout + done.stderr
            return True

        until(line, succeeds, despite=AssertionError)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + (["RealNodes"] if "--real" in sys.argv else ["Index", "Site", "Commands"]))
