#!/usr/bin/python3
# test: quick computes
"""Checks that docs/operating/runbook.md has an entry of one screen for each alert and each finding, and no others.
usage: runbook_test.py"""
import re
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
PAGE = "docs/operating/runbook.md"
RUNBOOK = (SOURCE / PAGE).read_text(encoding="utf-8")
RULES = (SOURCE / "packaging/monitoring/alerts.yml").read_text(encoding="utf-8")
HEADER = (SOURCE / "src/tools/watch/findings.h").read_text(encoding="utf-8")
ALERTS = dict(rule.split("\n", 1) for rule in RULES.split("- alert: ")[1:])
FINDINGS = re.findall(r'X\(\w+,\s*"([\w-]+)",\s*"(\w+)"\)', HEADER)
SCREEN_LINES = 24


def parts(text, marks):
    """The text below each heading of that depth."""
    return dict(part.split("\n", 1) for part in text.split(f"\n{marks} ")[1:])


def entries(section):
    return parts(parts(RUNBOOK, "##")[section], "###")


class Runbook(unittest.TestCase):
    def test_each_alert_has_an_entry_and_points_to_it(self):
        self.assertTrue(ALERTS)
        self.assertCountEqual(entries("Alerts"), ALERTS)
        for name, rule in ALERTS.items():
            self.assertIn(f'runbook: "{PAGE}#{name.lower()}"', rule)

    def test_each_finding_has_an_entry_under_its_severity(self):
        sections = {"critical": "Critical findings", "warning": "Warnings", "hint": "Hints"}
        self.assertEqual(len(FINDINGS), len(re.findall(r"(?m)^ +X\(", HEADER)))
        self.assertEqual({severity for _, severity in FINDINGS}, set(sections))
        for severity, section in sections.items():
            self.assertCountEqual(entries(section), [f"`{name}`" for name, its in FINDINGS if its == severity])

    def test_each_entry_says_something_on_one_screen(self):
        for section in parts(RUNBOOK, "##"):
            for name, text in entries(section).items():
                with self.subTest(name):
                    self.assertGreaterEqual(len(re.findall(r"\.\s", text)), 2, "what it means, and what to do")
                    self.assertLess(len(text.splitlines()), SCREEN_LINES)


if __name__ == "__main__":
    unittest.main()
