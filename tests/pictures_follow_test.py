#!/usr/bin/python3
# test: quick computes unsanitized
"""A lesson's picture belongs to the script that was run. This test changes the lessons, and reads their pictures.

Each lesson gets one change: a failing expectation, another node or value, a fault less, or a rule switched off. With
--all it gets every one, which takes some minutes. Further arguments name the lessons to try.

usage: pictures_follow_test.py [--all] [LESSON...]
"""

import re
import subprocess
import sys
import tempfile
import xml.etree.ElementTree as ElementTree
import zlib
from pathlib import Path

from scenarios_mutants_test import PRELUDE, PROGRAM, SOURCE, blanked, without_a_fault

SVG = "{http://www.w3.org/2000/svg}"
FAILED = "the run disagrees with its script", "the script stops with an error"

# These changes leave the lesson true, so its words must change with them: the old text, the new, and what is drawn.
FOLLOWING = [
    ("cache-leases", "LEASE_MS = 200", "LEASE_MS = 240", "a lease of 240 ms"),
    ("checkpoints-domino", "turn < 3", "turn < 4", "all 4 checkpoints"),
    ("chord-neighbour-selection", "row(2)", "row(3)", "the nearest of 3"),
    ("chord-proximity", "story(4)", "story(3)", "candidates for each finger: 3"),
    ("conits-bounds", '"staleness", 50', '"staleness", 40', "staleness: at most 40 ms"),
    ("conits-bounds", 'wait "51ms"', 'wait "70ms"', "70 pulls first"),
    ("consistency-bounded-is-not-session", "bounded 1000\"", "bounded 1200\"", "at the level bounded 1200"),
    ("dns-without-quorum", "LEASE_S = 5", "LEASE_S = 6", "a lease of 6 s"),
    ("dynamic-replication-moves", "story(1, 4)", "story(1, 5)", "5 of 6 requests"),
    ("failure-masking-sizes", "one_lies(3)", "one_lies(4)", "4 copies"),
    ("fallacy-6-bandwidth", "= 5, 240", "= 6, 240", "6 values of 240 bytes"),
    ("gossip-cleanup", "begin(2)", "begin(3)", "T_cleanup = 3"),
    ("lease-slow-clock", "failover(50)", "failover(40)", "40% slow"),
    ("locate-home", '"15ms"', '"25ms"', "the call takes 54 ms"),
    ("lock-clock-behind", "= 2, 60,", "= 2, 90,", "90 minutes behind"),
    ("ping-slow-member", "slow_down(40)", "slow_down(48)", "answers take 48 ms"),
    ("protocol-layers", "BYTES = 4", "BYTES = 5", "a segment holds 5 bytes"),
    ("raft-equal-timeouts", "term = 1, 10", "term = 1, 11", "after 11 such terms"),
    ("queue-when-to-acknowledge", "jobs bill", "jobs mail", "takes mail"),
    ("server-threads", '"READ 30"', '"READ 60"', "50 60 70"),
    ("two-phase-commit-coordinator-crashes", '{ at = "P1 enters coordinator: WAIT", total = "0" }',
     '{ at = "P3 enters READY", blocked = true, total = "0" }', "P3 enters READY blocked, abort"),
    ("two-phase-commit-coordinator-crashes", "CHART = 3", "CHART = 9", "DECISION commit"),
    ("two-phase-commit-participant-crashes", '"P2 enters COMMIT"', '"P3 enters COMMIT"', "P3 enters COMMIT commit"),
    ("three-phase-commit-crashes", '"P1 receives ACK from P3"', '"P1 receives ACK from P2"', "ACK from P2 commit"),
    ("two-phase-commit-states", '\nlose "P3', '\ndo return end lose "P3', "pale: in no run"),
    ("two-phase-commit-termination", '\nstory("READY"', '\ndo return end story("READY"', "pale: in no run"),
]


def script_of(name):
    return (SOURCE / f"scenarios/{name}.lua").read_text("utf-8")


def draw(folder, text, *options):
    """The exit status, and the picture's texts by their classes."""
    script, picture = Path(folder, "lesson.lua"), Path(folder, "lesson.svg")
    script.write_text(PRELUDE + text, "utf-8")
    done = subprocess.run([PROGRAM, "run", "--quiet", script, "--diagram", picture, *options], capture_output=True,
                          timeout=120, check=False)
    assert done.returncode in (0, 1, 2), done
    return done.returncode, [(text.get("class", ""), "".join(text.itertext()))
                             for text in ElementTree.parse(picture).iter(SVG + "text")]


def words_of(texts, kind=""):
    return " ".join(words for classes, words in texts if kind in classes)


def rules_of(folder, text):
    """Those of the lesson's first protocol, as the refusal of an unknown one lists them."""
    Path(folder, "lesson.lua").write_text(text, "utf-8")
    done = subprocess.run([PROGRAM, "run", "--break", "?", Path(folder, "lesson.lua")], capture_output=True, text=True,
                          timeout=120, check=False)
    return done.stderr.partition("to switch off; it has")[2].split()


def changes_of(folder, text):
    """For each change: what it is, the script, and the options."""
    code = blanked(text, strings=False)
    for call, mutant in without_a_fault(text):
        yield f"without {call}", mutant, ()
    for line in re.finditer(r"^.*\b(ask|crash|cut|lose|delay|group|lockstep)\b.*", code, re.M):
        for number in re.finditer(r"\d+", line[0]):
            start, end = line.start() + number.start(), line.start() + number.end()
            yield f"with another number in {line[0].strip()}", text[:start] + str(int(number[0]) + 1) + text[end:], ()
    for rule in rules_of(folder, text) if re.search(r"\bgroup ?[{(]", code) else ():
        yield f"with --break {rule}", text, ("--break", rule)


def complaints(text, options, status, texts):
    words, title = words_of(texts), re.search(r'^scenario "(.*)"$', text, re.M)[1]
    if status == 0:
        if title not in words and '"measure' not in text:  # a measurement's drawing has its own
            yield "its title is missing"
        if options and f"broken on purpose: {options[1]}" not in words_of(texts, "title"):
            yield "it does not name the broken rule"
        return
    if title in words or not words.startswith(FAILED[status - 1]):
        yield f"its title is '{words[:80]}'"
    if any(classes == "head" for classes, _ in texts):
        if not words_of(texts, "grave"):
            yield "it does not show what went wrong"
        if words_of(texts, "words remark"):
            yield f"it still says '{words_of(texts, 'words remark')}'"
        drawn = re.search(r"\bdraw ?{", text)  # a drawing that was made before the failure may have the run's title
        for heading in () if drawn else re.findall(r'\btitle = "([^"]* [^"]*)"', text):
            if heading in words_of(texts, "heading"):
                yield f"it still has the heading '{heading}'"


def check_lesson(folder, name, everything):
    text = script_of(name)
    failing = "with a failing expectation", text + '\nexpect(false, "the planted one")\n', ()
    changes = [failing, *changes_of(folder, text)]
    for what, mutant, options in changes if everything else [changes[zlib.crc32(name.encode()) % len(changes)]]:
        status, texts = draw(folder, mutant, *options)
        yield from (f"{what}: {complaint}" for complaint in complaints(mutant, options, status, texts))
        if what == failing[0] and "the planted one" not in words_of(texts) and "violates" not in text:
            yield f"{what}: it is not in the picture"


def check_following(folder, name):
    for lesson, old, new, words in FOLLOWING:
        if lesson == name:
            status, texts = draw(folder, script_of(name).replace(old, new))
            if status != 0 or words not in words_of(texts):
                yield f"with {new}: status {status}, and '{words}' is wanted in: {words_of(texts)}"


def check_figure_8(folder):
    """Without its rule, entry 2 is drawn as committed at S1, and nothing says otherwise."""
    status, texts = draw(folder, script_of("raft-figure-8"), "--break", "commit-old-term")
    words = words_of(texts)
    assert status == 1 and "S1 leads 1.1\u2713 2.1\u2713 3.3" in words and "not committed" not in words, words
    assert "broken on purpose: commit-old-term" in words and "SET x 1" in words, words


def check_forbidden(folder):
    """The message that a script forbids is drawn, although the run ends before it arrives."""
    texts = draw(folder, script_of("pbft-normal-case"), "--break", "no-prepare-phase")[1]
    assert words_of(texts, "label").count("COMMIT 1") >= 2, texts


def check_manual(folder):
    """The manual's pictures of lessons are what the program draws. `can-zones` there is a measurement's."""
    for kept in sorted(SOURCE.glob("docs/pictures/*.svg")):
        script = next((path for path in (kept.with_suffix(".lua"), SOURCE / f"scenarios/{kept.stem}.lua")
                       if path.exists() and kept.stem != "can-zones"), None)
        if script is not None:
            drawn = Path(folder, kept.name)
            subprocess.run([PROGRAM, "run", script, "--diagram", drawn], capture_output=True, timeout=120, check=True)
            if drawn.read_bytes() != kept.read_bytes():
                yield f"draw it again: lockstep run {script.relative_to(SOURCE)} --diagram docs/pictures/{kept.name}"


def main():
    named = [word for word in sys.argv[1:] if word != "--all"]
    names = named or sorted(path.stem for path in SOURCE.glob("scenarios/*.lua"))
    failures = 0
    with tempfile.TemporaryDirectory() as folder:
        check_figure_8(folder)
        check_forbidden(folder)
        for name in names:
            for complaint in *check_lesson(folder, name, "--all" in sys.argv), *check_following(folder, name):
                print(f"{name}: {complaint}", flush=True)
                failures += 1
        for complaint in check_manual(folder):
            print(complaint)
            failures += 1
    print(f"{len(names)} lessons, {failures} complaints")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
