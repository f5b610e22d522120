#!/usr/bin/python3
# test: quick computes
"""`lockstep plan placement` against a search in Python and with tables as spreadsheets save them, and `plan shards`."""
import itertools
import json
import random
import subprocess
import unittest

from support.program import PROGRAM

LINE = "client,demand,west,middle,east\nw,10,0,4,10\nm,1,5,0,5\ne,10,10,4.5,0\n"


def plan(table, *options):
    data = table if isinstance(table, bytes) else table.encode()
    return subprocess.run([PROGRAM, "plan", "placement", "-", *options], input=data, capture_output=True, check=False)


def chosen(table, k):
    done = plan(table, "--k", str(k), "--json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


class Placement(unittest.TestCase):
    def test_greedy_is_not_always_optimal(self):
        result = chosen(LINE, 2)
        self.assertEqual(result["greedy"], {"sites": ["middle", "east"], "cost": 40})
        self.assertEqual(result["optimum"], {"sites": ["west", "east"], "cost": 5})

    def test_random_tables(self):
        draw = random.Random(1)
        for _ in range(40):
            count = draw.randint(1, 8)
            k = draw.randint(1, count)
            rows = [[draw.randint(0, 9) for _ in range(count + 1)] for _ in range(draw.randint(1, 9))]

            def cost(sites, rows=rows):
                return sum(row[0] * min(row[1 + site] for site in sites) for row in rows)

            greedy = []
            for _ in range(k):
                greedy = min((greedy + [site] for site in range(count) if site not in greedy), key=cost)
            best = min(itertools.combinations(range(count), k), key=cost)
            lines = [["client", "demand", *range(count)]] + [["c", *row] for row in rows]
            result = chosen("\n".join(",".join(map(str, line)) for line in lines), k)
            for name, sites in ("greedy", greedy), ("optimum", best):
                self.assertEqual(result[name], {"sites": [str(site) for site in sites], "cost": cost(sites)})

    def test_many_sites_have_no_optimum(self):
        names = ",".join(map(str, range(200)))
        self.assertIsNone(chosen(f"client,demand,{names}\nc,1,{names}", 20)["optimum"])

    def test_other_spellings(self):
        for table in (LINE.replace(",", ";").replace(".", ","), LINE.replace(",", "\t").encode("utf-16"),
                      "demand,west,Client,middle,east,Notes\n10,0,w,4,10,new\n1,5,m,0,5\n10,10,e,4.5,0,\n",
                      LINE.replace(",", "   "), "\ufeffOur sites,,\r\n\r\n" + LINE.replace("\n", ",\r\n") + ",,,\r\n",
                      LINE.replace("\nw,", '\n"Zürich, ""West""",').encode("cp1252")):
            self.assertEqual(chosen(table, 2), chosen(LINE, 2))

    def test_mistakes_are_named(self):
        for table, words in (("", "no header"), (LINE.replace("4.5", "-1"), "line 4: '-1' under 'middle'"),
                             (LINE.replace("4.5", '"1,200"'), "thousands"), (LINE + "x,1,2\n", "line 5: it has 3"),
                             (LINE.replace("east", "west"), "two columns"), (LINE.replace("4.5", "nan"), "'nan'"),
                             ("client,demand,a\nc,1,1", "--k is 3"), (b"\0\1", "not text"),
                             ("client;demand;a\nc;1.200;1", "thousands"),
                             ("client,a,demand,b\nc,1,1,1", "'a' has numbers, but stands before")):
            done = plan(table)
            self.assertEqual(done.returncode, 2)
            self.assertIn(words, done.stderr.decode())


def shards(options):
    return json.loads(subprocess.run([PROGRAM, "plan", "shards", "--json", *options.split()], capture_output=True,
                                     check=True).stdout)


class Shards(unittest.TestCase):
    def test_losses_follow_from_the_placement(self):
        for options, harmless in (("--machines 7 --copies 5", True), ("--machines 3 --nodes-per-machine 4", True),
                                  ("--machines 5 --zones 2", False), ("--copies 1", False)):
            result = shards(options)
            zones = {node["node"]: node["zone"] for node in result["nodes"]}
            for loss in result["losses"]:
                left = [([zones[node] != loss["zone"] for node in shard["members"]]) for shard in result["shards"]]
                self.assertEqual(loss["shards_stopped"], sum(2 * sum(each) <= len(each) for each in left))
                self.assertEqual(loss["shards_lost"], sum(not any(each) for each in left))
                self.assertEqual(loss["copies_lost"], sum(each.count(False) for each in left))
            stops = any(loss["shards_stopped"] or loss["default_stops"] for loss in result["losses"])
            self.assertEqual(harmless, not stops)

    def test_copies_are_replaced_only_on_other_machines(self):
        self.assertEqual(shards("--machines 6")["losses"][0]["copies_replaced"], 12)
        self.assertEqual(shards("--machines 3 --nodes-per-machine 2")["losses"][0]["copies_replaced"], 0)


if __name__ == "__main__":
    unittest.main()
