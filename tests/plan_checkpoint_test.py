#!/usr/bin/python3
# test: quick computes
"""`lockstep plan checkpoint`: the 10,000 CPUs of REC-7, and the formula against a simulation of each CPU."""
import json
import random
import subprocess
import unittest

from support.program import PROGRAM


def plan(options):
    command = [PROGRAM, "plan", "checkpoint", *options.split()]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def planned(options):
    done = plan(options + " --json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


class Checkpoint(unittest.TestCase):
    def test_ten_thousand_cpus(self):
        result = planned("--cpus 10000 --mttf 5y --cost 60s")
        self.assertEqual(round(result["job_mtbf_s"] / 3600, 1), 4.4)
        self.assertEqual(round(result["young"]["interval_s"] / 60), 23)
        best = result["optimum"]
        self.assertAlmostEqual(result["simulated_optimum"]["interval_s"] / best["interval_s"], 1, delta=0.1)
        self.assertTrue(best["waste"] < result["young"]["waste"] < best["waste"] * 1.001)
        for row in "young", "optimum", "simulated_optimum", "quarter", "fourfold":
            self.assertGreaterEqual(result[row]["waste"], best["waste"])
            self.assertAlmostEqual(result[row]["simulated_waste"] / result[row]["waste"], 1, delta=0.01)

    def test_youngs_rule_fails_when_checkpoints_are_long(self):
        result = planned("--mttf 1h --cost 1h")
        self.assertAlmostEqual(result["optimum"]["interval_s"] / 3600, 0.8414, delta=0.0001)  # 1 + W(-1 / e^2)
        self.assertAlmostEqual(result["simulated_optimum"]["interval_s"] / 3600, 0.8414, delta=0.1)
        self.assertGreater(result["young"]["waste"], result["optimum"]["waste"] + 0.01)

    def test_cpus_that_fail_one_by_one(self):
        draw = random.Random(1)
        lives = [draw.expovariate(1 / 5000) for _ in range(5)]
        now, kept, restarting = 0, 0, False
        for _ in range(100000):
            end = now + (200 if restarting else 300 + 50)
            now = min(end, *lives)
            kept += 300 if now == end and not restarting else 0
            restarting = now < end
            if restarting:
                lives[lives.index(now)] += draw.expovariate(1 / 5000)
        given = planned("--cpus 5 --mttf 5000s --cost 50s --restart 200s --interval 300s")["given"]
        self.assertAlmostEqual(given["waste"], 1 - kept / now, delta=0.01)
        self.assertAlmostEqual(given["simulated_waste"], 1 - kept / now, delta=0.01)

    def test_extremes_and_mistakes(self):
        result = planned("--mttf 1000000000y --cost 1ms --interval 1ms --simulate 1000")
        self.assertAlmostEqual(result["optimum"]["interval_s"] / result["young"]["interval_s"], 1, delta=0.001)
        self.assertEqual(planned("--mttf 1s --cost 1s --interval 1y --simulate 1")["given"]["waste"], 1)
        for options, status, text in (("--cost 1s", 2, "needs --mttf"), ("--mttf never --cost 1s", 2, "a time such"),
                                      ("--mttf 1h --cost 1s --cpus 0", 2, "--cpus"),
                                      ("--mttf 1h --cost 6h", 1, "99 %")):
            done = plan(options)
            self.assertEqual(done.returncode, status)
            self.assertIn(text, done.stderr)


if __name__ == "__main__":
    unittest.main()
