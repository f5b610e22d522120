#!/usr/bin/python3
# test: quick computes
"""Pictures of structure: `draw`, the pictures of `lockstep measure` that follow from the user's inputs, printed tables,
and the names on the interactive page.

usage: drawings_test.py
"""

import json
import os
import re
import subprocess
import tempfile
import unittest
import xml.etree.ElementTree as ElementTree

from diagram_cli_test import PROGRAM, SVG, check_legible

COLOURS = ["blue", "amber", "green", "pink", "purple", "red", "teal", "grey"]
TREE = 'group { protocol = "hierarchical-location", nodes = 7, with = "home=6" } wait "100ms"\n'


def texts(root):
    return [text.text for text in root.iter(SVG + "text")]


def places(root):
    """The middle of each text."""
    return {text.text: (round(float(text.get("x")) + 7.85 * len(text.text) / 2, 1), float(text.get("y")))
            for text in root.iter(SVG + "text")}


def boxes(root, colour):
    """The texts in the boxes of this colour."""
    return [text.text for box, text in zip(root, root[1:])
            if box.get("class", "").startswith(f"box m{COLOURS.index(colour)}") and text.tag == SVG + "text"]


class Drawings(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def lockstep(self, *arguments, status=0):
        done = subprocess.run([PROGRAM, *arguments], capture_output=True, cwd=self.folder, timeout=60)
        said = (done.stdout + done.stderr).decode(errors="replace")
        self.assertEqual(done.returncode, status, said)
        return said

    def read(self, name):
        with open(os.path.join(self.folder, name), encoding="utf-8") as file:
            return file.read()

    def script(self, text, *arguments, status=0):
        with open(os.path.join(self.folder, "lesson.lua"), "w", encoding="utf-8") as file:
            file.write(text)
        return self.lockstep("run", "lesson.lua", *arguments, status=status)

    def picture(self, text, *arguments, status=0):
        self.script(text, "--diagram", "out.svg", *arguments, status=status)
        root = ElementTree.fromstring(self.read("out.svg"))
        check_legible("the drawing", root)
        return root

    def measure(self, *arguments):
        self.lockstep("measure", *arguments, "--plot", "out.svg")
        root = ElementTree.fromstring(self.read("out.svg"))
        check_legible(arguments[0], root)
        return root

    def test_a_table_has_columns_and_colours(self):
        root = self.picture('draw { head = { "a", "b" }, rows = { { { 1, colour = "red" }, { "long words", '
                            'colour = "green" } }, { 2, 3 } }, remarks = { "below" } }')
        at = places(root)
        self.assertEqual((boxes(root, "red"), boxes(root, "green")), (["1"], ["long words"]))
        self.assertAlmostEqual(at["b"][0], at["long words"][0], delta=0.2)
        self.assertTrue(at["a"][1] == at["b"][1] < at["1"][1] < at["2"][1] < at["below"][1])

    def test_a_parent_stands_above_the_middle_of_its_children_even_in_a_cycle(self):
        at = places(self.picture('draw { arrows = { { "r", "a" }, { "r", "b", "label" }, { "b", "c" }, { "c", "r" }, '
                                 '{ "c", "c" } } }'))
        self.assertAlmostEqual(at["r"][0], (at["a"][0] + at["b"][0]) / 2, delta=1)
        self.assertTrue(at["r"][1] < at["label"][1] < at["a"][1] == at["b"][1] < at["c"][1])

    def test_a_ring_goes_clockwise_from_the_top(self):
        at = places(self.picture('draw { ring = 32, nodes = { { "n", at = 0 }, { "e", at = 8 }, { "s", at = 16 }, '
                                 '{ "w", at = 56 } } }'))
        self.assertTrue(at["w"][0] < at["n"][0] == at["s"][0] < at["e"][0])
        self.assertAlmostEqual(at["e"][0] - at["w"][0], at["s"][1] - at["n"][1], delta=0.2)

    def test_a_time_line_is_to_scale_and_marks_make_way(self):
        at = places(self.picture('draw { marks = { { "P", 10, 10, "a" }, { "P", 20, 20, "b" }, { "P", 20, 20, "c" }, '
                                 '{ "Q", 40, 40, "d", after = 1 }, { "Q", 0, 10, "bar" } }, unit = "ms" }'))
        self.assertAlmostEqual(at["d"][0] - at["b"][0], 2 * (at["b"][0] - at["a"][0]), delta=0.5)
        self.assertAlmostEqual(at["b"][0], at["20"][0], delta=0.5)
        self.assertTrue(at["a"][1] == at["b"][1] < at["c"][1] < at["d"][1] == at["bar"][1])

    def test_a_map_has_its_origin_at_the_bottom_left(self):
        at = places(self.picture('draw { areas = { { 0, 50, 0, 50, "low" }, { 50, 100, 50, 100, "high" } } }'))
        self.assertTrue(at["low"][0] < at["high"][0] and at["low"][1] > at["high"][1])

    def test_text_stays_text(self):
        root = self.picture(r'''local t = "<b>&\"\1\255é"
            draw { title = t, rows = { { t } }, remarks = { t } } draw { nodes = { { t, note = t } } }
            draw { lines = { { "a", "b", t } } } draw { marks = { { t, 0, 1, t } }, unit = t }''')
        self.assertEqual(texts(root).count('<b>&"??é'), 9)

    def test_messages_are_drawn_on_the_members_and_a_stored_trace_keeps_them(self):
        script = 'picture { names = "root,west,east", hide = "chart" }' + TREE + '''ask(%d, "LOCATE e"):answers "6"
            draw { lines = { { 1, 2 }, { 1, 3 }, { 2, 4 }, { 3, 6 }, { 3, 7 } }, messages = "LOOKUP" }'''
        self.assertIn("1–2: LOOKUP e", texts(self.picture(script % 7)))
        root = self.picture(script % 4, "--trace", "run.jsonl")
        self.assertEqual(boxes(root, "grey"), ["root", "west", "east", "P4", "P6", "P7"])
        self.assertEqual(boxes(root, "blue"), ["1", "2", "3", "4"])
        self.lockstep("diagram", "run.jsonl", "-o", "again.svg")
        self.assertEqual(self.read("again.svg"), self.read("out.svg"))

    def test_a_damaged_drawing_in_a_stored_trace_is_left_out(self):
        self.script(TREE + 'draw { lines = { { "a", "b" } } } draw { marks = { { "c", 1, 2 } } }',
                    "--trace", "run.jsonl")
        damaged = self.read("run.jsonl").replace("line plain 1 2", "line plain 1 99")
        damaged = damaged.replace("mark plain 1", "mark plain 0")
        with open(os.path.join(self.folder, "run.jsonl"), "w", encoding="utf-8") as file:
            file.write(damaged.replace("lane plain", "lane gold"))
        self.lockstep("diagram", "run.jsonl", "-o", "out.svg")
        at = places(ElementTree.fromstring(self.read("out.svg")))
        self.assertEqual(at["a"][1], at["b"][1])
        self.assertNotIn("c", at)

    def test_the_chart_stays_unless_it_is_hidden_and_all_went_well(self):
        script = TREE + 'ask(4, "LOCATE e"):answers "6" draw { rows = { { "cell" } } } '
        for more, status, chart in [("", 0, True), ('picture { hide = "chart" }', 0, False),
                                    ('picture { hide = "chart" } expect(false, "no")', 1, True)]:
            found = texts(self.picture(script + more, status=status))
            self.assertEqual(("cell" in found, "LOCATE e" in found), (True, chart))

    def test_mistakes_are_named(self):
        for script, words in [("draw { title = 'x' }", "one kind of drawing"),
                              ("draw { rows = {}, nodes = {} }", "one kind of drawing"),
                              ("draw { rows = {}, colour = 'red' }", "one kind of drawing"),
                              ("draw { rows = 3 }", "rows of draw is a list"),
                              ("draw { rows = { { { 1, colour = 'gold' } } } }", "a colour of draw is blue"),
                              ("draw { rows = { { ('x'):rep(200) } } }", "at most 199 bytes"),
                              ("draw { lines = { { 'a' } } }", "named by a text or a whole number"),
                              ("draw { ring = 0 }", "ring of draw is a whole number from 1"),
                              ("draw { marks = { { 'P', 5, 4 } } }", "the end of a mark"),
                              ("draw { areas = { { 0, 101, 0, 1 } } }", "the right edge"),
                              ("draw { nodes = { 1 }, messages = 'A' }", "there is no group yet"),
                              ("for i = 1, 3000 do draw { rows = {} } end", "may have 2048 parts"),
                              ("local t = {} for i = 1, 40 do t[i] = { i, -i } end draw { lines = t }", "64 nodes"),
                              ("draw { rows = {} }" + TREE, "draw must come after group"),
                              (TREE + "marshaled '1 crashes'", "a sentence about a message")]:
            self.assertIn(words, self.script(script, status=2), script)

    def test_split_and_marshaled(self):
        self.script('''group { protocol = "remote-call", nodes = 2 } wait "100ms"
            expect(table.concat(split("[1.1,,22]", "[,]"), " ") == "1.1 22" and #split("", ",") == 0, "split")
            expect(marshaled "1 sends REQUEST" == nil, "none yet")
            ask(1, "CALL 2 work at-most-once")
            wait "2 receives REQUEST"
            local fields = marshaled "2 receives REQUEST"
            expect(fields[2].name == "number" and fields[2].bytes == "\\1\\0\\0\\0\\0\\0\\0\\0", "a number")
            expect(fields[#fields - 1].bytes == "\\4\\0\\0\\0" and fields[#fields].bytes == "work", "the bulk")''')

    def test_a_printed_table_has_a_head_and_verdicts(self):
        root = self.picture('lockstep_quietly "plan --k 1" print "name  one  two" print "<x>   yes  no"')
        self.assertEqual([text.text for text in root.findall(SVG + "text[@class='said']")], ["name  one  two"])
        self.assertEqual([box.get("class") for box in root if box.get("class", "").startswith("box")],
                         ["box m2 s2", "box m5 s5"])

    def test_a_plot_has_the_title_of_its_lesson(self):
        self.script('scenario "a < b" lockstep "measure shapes"', "--diagram", "out.svg")
        self.assertEqual(texts(ElementTree.fromstring(self.read("out.svg")))[0], "a < b")

    def test_raid_shows_what_the_given_disks_cost(self):
        for disks, losses in [("3", [4, 0, 0, 0, 0]), ("1,2", [8, 0, 6, 0, 4])]:
            root = self.measure("raid", "--lose", disks)
            self.assertEqual([int(n) for n in re.findall(r"RAID \d+ loses (\d+)", " ".join(texts(root)))], losses)
        self.assertEqual(boxes(root, "red")[:4], ["1", "2", "7", "8"])

    def test_a_hamming_word_is_the_given_one(self):
        root = self.measure("secded", "--word", "10011010", "--flip", "10,1")
        self.assertEqual("".join(boxes(root, "blue")[:8]), "10011010")
        self.assertEqual("".join(boxes(root, "amber")[1:5]), "0110")
        self.assertIn("syndrome 10, parity odd", texts(root))
        self.assertEqual((boxes(root, "green"), boxes(root, "amber")[-1]), (["right: 10011010"] * 2, "reported"))

    def test_a_jitter_buffer_loses_what_comes_late(self):
        for delay, late in [("9", ["2", "4"]), ("10", ["4"]), ("30", [])]:
            root = self.measure("playout", "--delays", "1,10,2,30", "--buffer", delay, "--lose", "2")
            self.assertEqual(boxes(root, "red"), late + ["2", "2", "5", "5"])

    def test_stable_storage_has_two_disks(self):
        words = " ".join(texts(self.measure("stable")))
        self.assertIn("a crash between the two writes new old copies 1 to 2 new new", words)

    def test_bad_inputs_of_measurements_are_refused(self):
        for command, status, words in [("raid --lose 7", 1, "from 1 to 6"), ("raid --lose 1,", 2, "whole numbers"),
                                       ("secded --word 12", 1, "1 to 26 bits"), ("secded --flip 8", 1, "--flip takes"),
                                       ("playout --delays 1001", 1, "1000 ms"), ("playout --lose 0", 1, "1 to 16"),
                                       ("raid --flip 1", 2, "only for"), ("crc --lose 1", 2, "only for"),
                                       ("raid --buffer 1", 2, "only for")]:
            self.assertIn(words, self.lockstep("measure", *command.split(), status=status))

    def test_the_page_has_the_names_of_the_picture(self):
        self.script('picture { names = "root,</script>", rename = "LOOKUP=FIND" }' + TREE +
                    'ask(4, "LOCATE e"):answer()', "--html", "out.html")
        data = json.loads(re.search(r'type="application/json">(.*?)</script>', self.read("out.html"), re.S)[1])
        self.assertEqual(data["names"][:3], ["root", "</script>", "P3"])
        self.assertEqual(list(data["labels"].values()).count("FIND e"), 4)


if __name__ == "__main__":
    unittest.main()
