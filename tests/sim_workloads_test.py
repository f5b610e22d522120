#!/usr/bin/python3
# test: long computes unsanitized
"""`lockstep sim --workload transactions` and `locks`: sound runs pass, a broken rule is found, and its run shrinks to a
script that breaks the same property. WORKLOAD_SEEDS=N runs more seeds, and also shrinks a run of transactions, which
takes some seconds."""
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from support.program import PROGRAM

SEEDS = os.environ.get("WORKLOAD_SEEDS", "1")


def lockstep(line, status=0):
    done = subprocess.run([PROGRAM, *line.split()], capture_output=True, text=True, check=False)
    assert done.returncode == status, line + "\n" + done.stdout + done.stderr
    return done.stdout + done.stderr


class Workloads(unittest.TestCase):
    def test_sound_runs(self):
        for workload in "transactions", "locks":
            for protocol in "raft --nodes 3", "paxos --nodes 3", "pbft --nodes 4":
                lockstep(f"sim {protocol} --workload {workload} --time 8s --seeds 1..{SEEDS}")

    def test_a_broken_rule_is_found_and_shrunk(self):
        for workload, rule, tag in ("transactions", "readers-pass", "SERIAL"), ("locks", "guard-unchecked", "FENCE"):
            run = f"sim raft --nodes 3 --workload {workload} --break {rule} --time 5s --faults none"
            seed = re.search(rf"seed (\d+): {tag} ", lockstep(f"{run} --seeds 1..6", 1))[1]
            if workload == "transactions" and SEEDS == "1":
                continue
            with tempfile.TemporaryDirectory() as folder:
                lockstep(f"{run} --seed {seed} --shrink {folder}/small.lua")
                script = Path(folder, "small.lua").read_text(encoding="utf-8")
                self.assertIn(f'violates "{tag}"', script)
                self.assertLessEqual(script.count('"request"'), 12, script)
                lockstep(f"run {folder}/small.lua")
                # With the rule, the same requests do no harm.
                Path(folder, "sound.lua").write_text(re.sub(r'breaks = \{.*?\},|violates ".*', "", script), "utf-8")
                lockstep(f"run {folder}/sound.lua")

    def test_a_large_group_has_started_before_its_rounds_begin(self):
        self.assertIn(" 0 violations", lockstep("sim byzantine-vectors --nodes 48 --time 1s --faults none --seed 1"))

    def test_scenarios_of_large_groups_run_as_released(self):
        with tempfile.TemporaryDirectory() as folder:
            for protocol, nodes, command, sent in (("flooding", 17, "PROPOSE 1", "PROPOSAL"),
                                                   ("chandy-lamport", 62, "SNAPSHOT", "DATA")):
                script = (f'group {{ protocol = "{protocol}", nodes = {nodes} }} wait "250ms" ask(1, "{command}") '
                          f'wait "50ms" expect "1 sends {sent}"')
                Path(folder, "large.lua").write_text(script, "utf-8")
                lockstep(f"run {folder}/large.lua")

    def test_members_that_stay_dead(self):
        for options in ("raft --nodes 3 --gateways 1 --faults none", "anti-entropy"):
            self.assertIn(" 0 violations", lockstep(f"sim {options} --dead 1 --time 8s --seeds 1..6"))

    def test_what_does_not_go_together(self):
        for options, says in [("swim --workload locks", "under raft, paxos and pbft"),
                              ("raft --workload locks --gateways 1", "neither gateways nor founders"),
                              ("raft --workload transactions --faults amnesia", "cannot be judged under"),
                              ("raft --mirror yes --faults amnesia", "none of these --faults would occur"),
                              ("pbft --increments", "under raft and paxos"),
                              ("oral-messages --nodes 13", "at most 12"),
                              ("chandy-lamport --nodes 63", "at most 62"),
                              ("signed-messages --nodes 17", "at most 16"),
                              ("raft --workload lock", "transactions, locks")]:
            self.assertIn(says, lockstep("sim " + options, 2))


if __name__ == "__main__":
    unittest.main()
