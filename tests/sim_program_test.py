#!/usr/bin/python3
# test: long
"""`lockstep sim --bin` passes right programs in every workload, and says what is wrong with wrong ones."""
import json
import os
import signal
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
PROGRAM = os.environ.get("LOCKSTEP_PROGRAM") or SOURCE / "build-dev/lockstep"
NODE = SOURCE / "tests/support/workload_node.py"
USUAL = ["--nodes", "2", "--time-limit", "1", "--rate", "100", "--recovery-time", "200ms", "--seed", "1"]


def command(workload, way, *options):
    return [PROGRAM, "sim", "--bin", sys.executable, "-w", workload, *USUAL, *options, "--", "-S", NODE, workload, way]


def run(words):
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, timeout=120)
    return done.returncode, done.stdout


def processes_with(mark):
    found = []
    for path in Path("/proc").glob("[0-9]*/environ"):
        try:
            found += [path] * (mark.encode() in path.read_bytes())
        except OSError:
            pass
    return found


class Programs(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        os.environ["MARK_OF_TEST"] = str(self.folder)

    def tearDown(self):
        self.assertEqual(processes_with(str(self.folder)), [])

    def expect(self, status, cases):
        with ThreadPoolExecutor(5) as pool:
            for (words, pattern), (code, output) in zip(cases, pool.map(run, [words for words, _ in cases])):
                with self.subTest(words=words[5:]):
                    self.assertRegex(output, "(?s)" + pattern)
                    self.assertEqual(code, status, output)

    def test_right_programs_pass(self):
        workloads = "echo unique-ids broadcast g-set g-counter pn-counter lin-kv kafka txn-list-append txn-rw-register"
        faults = ["--nemesis", "partition,pause", "--nemesis-interval", "200ms", "--nodes", "3"]
        self.expect(0, [
            *((command(each, "lin-kv"), r"\nok\n") for each in workloads.split()),
            (command("lin-kv", "lin-kv", *faults, "--latency", "2"), r"lost in [1-9]\d* faults\nok"),
            (command("echo", "local", "--nemesis", "kill", "--nodes", "3"), r"lost in [12] faults\nok"),
            (command("txn-list-append", "seq-kv", "--consistency-models", "serializable"), r"\nok\n"),
            (command("broadcast", "lin-kv", "--nodes", "5", "--topology", "tree3", "--log-stderr"),
             r'n5: {"n1": \["n2", "n3", "n4"\], "n2": \["n1", "n5"\], "n3": \["n1"\]')])

    def test_wrong_programs_fail_for_their_reasons(self):
        cases = [("unique-ids", "local", "The id 1 is not unique"),
                 ("broadcast", "local", "elements were lost"),
                 ("g-set", "local", "elements were lost"),
                 ("g-counter", "local", "but the additions make"),
                 ("pn-counter", "lww-kv", "but the additions make"),
                 ("lin-kv", "local", r"is not linearizable.* s  c\d at n\d: read, "),
                 ("lin-kv", "seq-kv", "is not linearizable"),
                 ("kafka", "local", "The offsets are inconsistent"),
                 ("txn-list-append", "local", r"not strict-serializable.*\n  T\d+, "),
                 ("txn-list-append", "seq-kv", "-realtime"),
                 ("txn-rw-register", "lww-kv", "not strict-serializable")]
        again = ["--test-count", "20"]  # since a busy machine makes few requests in one run
        self.expect(1, [
            *((command(workload, way, *again), pattern) for workload, way, pattern in cases),
            (command("kafka", "skips", "--nodes", "1", *again), "skips"),
            (command("broadcast", "once", "--nemesis", "partition", *again), r"[1-9]\d* were lost in.*were lost")])

    def test_a_node_that_misbehaves_is_named_with_its_log(self):
        cases = {"hangs": r"n\d hangs", "dies": r"n\d has died of signal 6", "floods": r"n\d has written more than 16",
                 "prints": r"n\d has written a line .* no message.*\n  got echo", "refuses": "No `echo` has succeeded",
                 "forgets": "The `in_reply_to` of a message", "strays": "its `dest` names no node"}
        self.expect(1, [(command("echo", way), pattern + r".*the end of n\d's standard error:\n  its last words")
                        for way, pattern in cases.items()])

    def test_a_program_that_cannot_start_gets_advice(self):
        cases = []
        for name, text, mode, advice in [("plain", "#!/bin/sh\n", 0o644, "chmod"), ("bare", "echo\n", 0o755, "#!"),
                                         ("windows", "#!/bin/sh\r\n", 0o755, "as on Windows"),
                                         ("short", "#!/bin/sh\nexit 3\n", 0o755, "exited with status 3")]:
            (self.folder / name).write_bytes(text.encode())
            (self.folder / name).chmod(mode)
            cases.append(([PROGRAM, "sim", "--bin", self.folder / name, "--workload", "echo"], advice))
        self.expect(1, cases)
        self.expect(2, [([PROGRAM, "sim", "-w", "echo"], "needs both"),
                        (command("echo", "local", "--consistency-models", "nice"), "snapshot-isolation")])

    def test_the_history_and_the_pictures_show_the_run(self):
        history, diagram, trace = (self.folder / name for name in ("history.jsonl", "run.svg", "trace.jsonl"))
        self.expect(1, [(command("lin-kv", "seq-kv", "--test-count", "20", "--history", history, "--diagram", diagram,
                                 "--trace", trace), "is not linearizable")])
        self.assertEqual(json.loads(history.read_text().splitlines()[0])["type"], "invoke")
        self.expect(1, [([PROGRAM, "check", "--model", "register", history], "illegal")])
        self.assertRegex(diagram.read_text(), "(?s)>seq-kv<.*read")
        self.expect(0, [([PROGRAM, "diagram", trace], ">seq-kv<")])

    def test_an_interruption_leaves_no_process(self):
        words = command("broadcast", "hangs", "--time-limit", "100", "--log-stderr")
        with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as process:
            self.assertTrue(any("its last words" in line for line in process.stdout))
            process.send_signal(signal.SIGTERM)
            self.assertIn("interrupted", process.stdout.read())
        self.assertEqual(process.returncode, 130)


if __name__ == "__main__":
    unittest.main()
