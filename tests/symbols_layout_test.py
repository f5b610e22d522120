#!/usr/bin/python3
# test: quick computes
# test: quick computes --self-test
"""Checks by the objects' symbols who calls whom in the node and in the RESP front.

layout_test.py reads includes, so it cannot see a call through one of the public headers in src/node/. Here the kernel
and the files beside it may use no part, a part may use exactly the parts that ARCHITECTURE.md lists for it, and that
list may have no circle. The same holds for the front's core and parts, except that its table of commands names their
functions. With --circle, this prints the largest circle among the front's objects instead.

usage: symbols_layout_test.py [--self-test | --circle]
"""

import graphlib
import os
import re
import subprocess
import sys
import tempfile
import typing

from support.node_parts import part_uses
from support.symbols import SOURCE, largest_circle, objects_of, uses_among

# The struct by which the kernel or the core calls a part. No part of the node names another's (layout_test.py).
PART_TABLE = re.compile(r"[a-z]+(_front)?_part")


class Tree(typing.NamedTuple):
    """A folder with a centre and parts."""

    folder: str
    centre: str
    gatherer: str = ""  # a file of the centre that may name any part's functions


NODE = Tree("src/node", "kernel")
FRONT = Tree("src/front/resp", "core", "core/front_table.c")


def complaints(tree: Tree, objects: dict[str, str], allowed: dict[str, set[str]]) -> typing.Iterator[str]:
    def folder_of(path: str) -> str:
        """A file in no part's folder counts as the centre's, or else parts could call each other through it."""
        return path.split("/")[0] if "/" in path else tree.centre

    for part in sorted(({folder_of(path) for path in objects} - {tree.centre}) ^ set(allowed)):
        yield f"{part} must be both a folder of {tree.folder}/ and a row of the table of parts"
    try:
        graphlib.TopologicalSorter(allowed).prepare()
    except graphlib.CycleError as error:
        yield f"the table of the parts of {tree.folder}/ has a circle: {', '.join(error.args[1])}"
    unused = {(part, other) for part, others in allowed.items() for other in others}
    for use in uses_among(objects):
        mine, its = folder_of(use.user), folder_of(use.owner)
        where = f"{tree.folder}/{use.user}"
        if use.owner == tree.gatherer and mine != tree.centre:
            yield f"{where}: uses {use.symbol}, which would let it call every part"
        if its in (mine, tree.centre) or use.user == tree.gatherer or PART_TABLE.fullmatch(use.symbol):
            continue
        unused.discard((mine, its))
        if mine == tree.centre:
            yield f"{where}: the {tree.centre} must not use {use.symbol}, which belongs to the part {its}"
        elif its not in allowed.get(mine, ()):
            yield f"{where}: uses {use.symbol}, but the table of parts does not let {mine} call {its}"
    for part, other in sorted(unused):
        yield f"the table of the parts of {tree.folder}/ lets {part} call {other}, which it does not"


def print_front_circle() -> None:
    objects = objects_of("front", FRONT.folder)
    circle = largest_circle([use for use in uses_among(objects) if not PART_TABLE.fullmatch(use.symbol)])
    print(*circle, sep="\n")
    print(f"{len(circle)} of the RESP front's {len(objects)} objects, leaving out the calls through its list of parts")


def compiled(folder: str, sources: dict[str, str]) -> dict[str, str]:
    objects = {path: os.path.join(folder, f"{number}.o") for number, path in enumerate(sources)}
    for path, text in sources.items():
        command = [os.environ.get("CC", "gcc"), "-c", "-x", "c", "-o", objects[path], "-"]
        subprocess.run(command, input="void k(void), a(void), b(void);\n" + text, text=True, check=True)
    return objects


def self_test() -> None:
    """Every rule must be broken by some tree, and a good tree must pass."""
    good = {"kernel/k.c": "extern int a_part; void k(void) { a_part++; }",
            "a/a.c": "int a_part; void a(void) { k(); b(); }",
            "b/b.c": "void b(void) { k(); }"}
    table = {"a": {"b"}, "b": set()}
    back = "void c(void) { a(); }"
    cases = [({}, table, None),
             ({"kernel/c.c": back}, table, "the kernel must not use a"),
             ({"c.c": back}, table, "the kernel must not use a"),
             ({"b/c.c": back}, table, "does not let b call a"),
             ({"b/c.c": back}, {"a": {"b"}, "b": {"a"}}, "has a circle"),
             ({"c/c.c": ""}, table, "c must be both"),
             ({"c/c.c": ""}, {**table, "c": {"a"}}, "which it does not")]
    with tempfile.TemporaryDirectory() as first, tempfile.TemporaryDirectory() as second:
        objects = compiled(first, good)
        for more, allowed, words in cases:
            found = list(complaints(NODE, {**objects, **compiled(second, more)}, allowed))
            assert [words in line for line in found] == [True] if words else not found, (more, allowed, found)
        assert largest_circle(uses_among({**objects, **compiled(second, {"c.c": back})})) == sorted(good)
        front = {"sync/a.c": "int sync_front_part; void a(void) {}", "tx/b.c": "void b(void) {}",
                 "core/k.c": "extern int sync_front_part; void k(void) { sync_front_part++; b(); }",
                 FRONT.gatherer: "void t(void) { a(); }", "tx/c.c": "void t(void); void c(void) { t(); a(); }"}
        found = list(complaints(FRONT, compiled(first, front), {"sync": set(), "tx": {"sync"}}))
        assert len(found) == 2 and "the core must not use b" in found[0] and "call every part" in found[1], found
    print(f"symbols_layout_test: self-test: {len(cases)} bad trees were noticed")


def main() -> None:
    if "--self-test" in sys.argv[1:]:
        self_test()
    elif "--circle" in sys.argv[1:]:
        print_front_circle()
    elif found := [*complaints(NODE, objects_of("node", NODE.folder), part_uses(SOURCE)),
                   *complaints(FRONT, objects_of("front", FRONT.folder), part_uses(SOURCE, "The RESP front"))]:
        print(*found, sep="\n")
        sys.exit(f"symbols_layout_test: {len(found)} broken rules")


if __name__ == "__main__":
    main()
