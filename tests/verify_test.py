#!/usr/bin/python3
# test: quick computes unsanitized
"""tools/verify writes its tables between a page's marks, and nothing after a violation or an unnoticed mutant."""
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
PROGRAM = Path(os.environ.get("LOCKSTEP_PROGRAM") or SOURCE / "build-dev/lockstep").resolve()
PAGE = "before\n<!-- generated -->\nold table\n<!-- end -->\nafter\n"


class Verify(unittest.TestCase):
    def verify(self, only, script='exec "$program" "$@"'):
        """With a script in the place of the program."""
        with tempfile.TemporaryDirectory() as folder:
            wrapper, page = Path(folder, "lockstep"), Path(folder, "page.md")
            wrapper.write_text(f"#!/bin/sh\nprogram='{PROGRAM}'\n{script}\n")
            wrapper.chmod(0o755)
            page.write_text(PAGE)
            done = subprocess.run([SOURCE / "tools/verify", "--build", folder, "--scale", "0.025", "--only", only,
                                   "--write", page], capture_output=True, text=True)
            return done, page.read_text()

    def test_each_kind_of_row_is_written(self):
        done, page = self.verify("^raft --nodes 3$|vote-not-stored|election=1$|--lock$")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(page, PAGE.replace("old table\n", done.stdout))
        for row in (r"--nodes 3` \| 5 \| [1-9]", r"[1-9][\d,]* states", r"[1-9][\d,]* runs \|",
                    r"`vote-not-stored` \| RAFT-\d \| [1-9]", r"vote-not-stored` \| RAFT-1 .* \| [1-9]"):
            self.assertRegex(page, row)

    def test_a_violation_fails(self):
        done, page = self.verify("^raft --nodes 5$", '[ $1 = version ] || set -- "$@" --break vote-not-stored\n'
                                                     'exec "$program" "$@"')
        self.assertEqual((done.returncode, page), (1, PAGE))
        self.assertIn("replay: lockstep sim raft", done.stderr)

    def test_a_broken_rule_that_goes_unnoticed_fails(self):
        done, page = self.verify("explore.*vote-not-stored",
                                 '[ $1 = version ] || set -- explore raft --timers election=1\nexec "$program" "$@"')
        self.assertEqual((done.returncode, page), (1, PAGE))
        self.assertIn("no violation", done.stderr)


if __name__ == "__main__":
    unittest.main()
