#!/usr/bin/python3
# test: long unsanitized
"""The section every-command of bench/run has a row for each command on data that Redis or Valkey has too."""
import contextlib
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import redis

from support.conda import conda_program
from support.ports import free_ports
from support.program import PROGRAM
from support.waiting import until

BENCH = Path(__file__).resolve().parent.parent / "bench"
sys.path.append(str(BENCH))

from cost.every import commands_of, rows_of  # noqa: E402
from cost.every_row import FAMILIES  # noqa: E402

PEERS = [conda_program(name, f"{name}-server") for name in ("redis", "valkey")]
# These manage scripts, or need a server with other settings, or draw pictures.
NOT_ON_DATA = ("function|", "script|", "clusterscan", "object|freq", "lolwut")


@contextlib.contextmanager
def serving(command, port):
    with tempfile.TemporaryDirectory() as folder, \
            subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            client = redis.Redis("127.0.0.1", port, decode_responses=True)
            until("the server answers", client.ping, despite=redis.RedisError)
            yield client
        finally:
            process.kill()


def commands_on_data(command, port):
    with serving(command, port) as client:
        return {name for category in ("read", "write", "scripting") for name in client.acl_cat(category)}


class EveryCommand(unittest.TestCase):
    def test_each_command_has_a_row(self):
        port = free_ports(1)
        own = commands_on_data([PROGRAM, "server", "--data", "data", "--listen", f"127.0.0.1:{port}"], port)
        theirs = set().union(*(commands_on_data([peer, "--bind", "127.0.0.1", "--port", str(port)], port)
                               for peer in PEERS))
        timed = {name for family in FAMILIES for row in rows_of(family) for words in commands_of(row)
                 for name in (words[0], "|".join(words[:2]))}
        self.assertIn("xgroup|create", own & theirs)
        self.assertEqual([name for name in sorted(own & theirs - timed) if not name.startswith(NOT_ON_DATA)], [])

    def test_rows_are_timed_at_all_three_servers(self):
        done = subprocess.run([BENCH / "run", "--program", PROGRAM, "--sections", "every-command", "--rounds", "1",
                               "--only", "^hash: (RESTORE|HEXPIRE .* HTTL)"],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        rows = [line.split("|")[1:-1] for line in done.stdout.splitlines() if line.startswith("| `")]
        self.assertEqual(len(rows), 4)
        self.assertTrue(all(float(cell.replace(",", "")) > 0 for row in rows for cell in row[2:]), done.stdout)


if __name__ == "__main__":
    unittest.main()
