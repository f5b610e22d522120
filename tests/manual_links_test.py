#!/usr/bin/python3
# test: quick computes
"""Checks that the pages' links, anchors and paths lead somewhere, that the front pages list every page, and that every
page that code, messages or tests name is there. usage: manual_links_test.py"""
import re
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
PAGES = sorted(SOURCE.glob("docs/**/*.md"))
FRONTS = [SOURCE / "docs" / name for name in ("README.md", "database.md", "library/README.md", "laboratory/README.md")]
FOLDERS = """bench cmake docs examples exercises fuzz include lab lessons lib packaging plugins
    scenarios src tests tools web""".split()


def read(path):
    return path.read_text(encoding="utf-8", errors="replace")


def prose(text):
    return re.sub(r"(?ms)^```.*?^```$", "", text)


def anchors(text):
    """As GitHub makes them of headings."""
    return [re.sub(r"[^\w -]", "", head.lower()).replace(" ", "-") for head in re.findall(r"(?m)^#+ (.*)", prose(text))]


def dead_ends(text, folder):
    for link in re.findall(r"\]\((?!https?:)([^)\s]+)\)", prose(text)):
        name, _, anchor = link.partition("#")
        if not (folder / name).exists() or anchor and anchor not in anchors(read(folder / name) if name else text):
            yield link
    for path in re.findall(rf"`((?:{'|'.join(FOLDERS)})/[\w./*-]+)[` ]", prose(text)):
        if not any(SOURCE.glob(path)):
            yield path


class Links(unittest.TestCase):
    def test_links_lead_somewhere(self):
        for page in [*SOURCE.glob("*.md"), *PAGES]:
            with self.subTest(str(page)):
                self.assertEqual(list(dead_ends(read(page), page.parent)), [])

    def test_links_of_generated_tables_lead_somewhere(self):
        for script in [SOURCE / "tools/verify", SOURCE / "bench/run", *SOURCE.glob("bench/cost/**/*.py")]:
            links = " ".join(re.findall(r"\]\(\.\./[^)\s]+\)", read(script)))
            self.assertEqual(list(dead_ends(links, SOURCE / "docs/reference")), [], script)

    def test_dead_ends_are_noticed(self):
        text = "# A `b`, c\n[1](#a-b-c) [2](#d) [3](gone.md) [4](README.md#lockstep) [5](README.md#e) `src/gone.c`"
        self.assertEqual(list(dead_ends(text, SOURCE)), ["#d", "gone.md", "README.md#e", "src/gone.c"])

    def test_the_front_pages_list_every_page_once(self):
        """The site's navigation is made of these rows."""
        listed = FRONTS + [(front.parent / name).resolve() for front in FRONTS
                           for name in re.findall(r"(?m)^\| \[.+?\]\((.+?)\) \|", read(front))]
        self.assertEqual({str(page): listed.count(page) for page in PAGES if listed.count(page) != 1}, {})

    def test_pages_that_are_named_exist(self):
        paths = [*SOURCE.glob("*.md"), *(path for folder in FOLDERS for path in (SOURCE / folder).rglob("*"))]
        files = [path for path in paths if path.is_file() and not {"node_modules", "__pycache__"} & set(path.parts)]
        named = [(str(file), page) for file in files for page in re.findall(r"docs/[\w/-]+\.md", read(file))]
        self.assertTrue(named)
        self.assertEqual([(file, page) for file, page in named if not (SOURCE / page).exists()], [])


if __name__ == "__main__":
    unittest.main()
