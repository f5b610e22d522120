#!/usr/bin/python3
# test: long computes unsanitized
"""bench/run replaces all tables of the page on speed and nothing else, that page names every other section, and the
benchmarks' own programs compile."""
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
PROGRAM = os.environ.get("LOCKSTEP_PROGRAM") or SOURCE / "build-dev/lockstep"
PAGE = (SOURCE / "docs/reference/speed.md").read_text()


def bench(*arguments):
    return subprocess.run([SOURCE / "bench/run", "--program", PROGRAM, *arguments], capture_output=True, text=True)


class Page(unittest.TestCase):
    def test_one_run_replaces_all_tables(self):
        with tempfile.NamedTemporaryFile("w+") as file:
            Path(file.name).write_text(PAGE)
            done = bench("--sections", "simulator", "--rounds", "1", "--cores", "1", "--write", file.name)
            self.assertEqual(done.returncode, 0, done.stderr)
            before, tables, after = re.split("<!-- generated -->|<!-- end -->", file.read())
        self.assertTrue(PAGE.startswith(before) and PAGE.endswith(after))
        self.assertEqual(re.findall(r"(?m)^## .*|^Measured by", tables), ["Measured by", "## Simulator"])

    def test_the_other_sections_are_named(self):
        known = bench("--sections", "none").stderr.partition("there are ")[2].strip().split(", ")
        on_page = re.findall(r'"([\w-]+)": \{', (SOURCE / "bench/run").read_text().split("\nPAGE =")[1].split("\nD")[0])
        self.assertIn("tls", known)
        named = PAGE.split("<!-- end -->")[1]
        self.assertEqual([name for name in known if (name in on_page) == (f"`{name}`" in named)], [])

    def test_the_programs_that_a_run_compiles_still_compile(self):
        scripts = "".join(path.read_text() for path in [SOURCE / "bench/run", *SOURCE.glob("bench/cost/**/*.py")])
        names = set(re.findall(r"""compiled\(["'](\w+)""", scripts))
        self.assertIn("floor", names)
        subprocess.run(["cc", "-std=c23", "-D_GNU_SOURCE", "-fsyntax-only", f"-I{SOURCE}/src",
                        *(SOURCE / f"bench/{name}.c" for name in names)], check=True)


if __name__ == "__main__":
    unittest.main()
