#!/usr/bin/python3
# test: quick computes
# test: quick computes --self-test
"""Checks by the objects' symbols who calls whom in the node and in the RESP front.

layout_test.py reads includes, so it cannot see a call through one of the public headers in src/node/. Here the kernel
and the files beside it may use no part, a part may use exactly the parts that ARCHITECTURE.md lists for it, and that
list may have no circle. The front's core reaches a part only through the list of parts and the table of commands,
unless it is one of FRONT_CORE_CALLS. With --circle, this prints the largest circle among the front's objects instead.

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
from support.symbols import SOURCE, Use, largest_circle, objects_of, uses_among

KERNEL = "kernel"

# The struct by which the kernel calls a part. layout_test.py sees to it that no part names that of another.
PART_TABLE = re.compile(r"[a-z]+_part")

# The parts of the RESP front that lie on the path of a command, so that its core calls them directly.
FRONT_CORE_CALLS = {"block", "cluster", "config", "consistency", "groups", "info", "listen", "log", "memory", "multi",
                    "rights", "scripts", "shards", "topics", "tx"}
FRONT_COMMAND_TABLE = "core/front_table.c"


def folder_of(path: str) -> str:
    """A file that lies in no part's folder counts as the kernel's, or else parts could call each other through it."""
    return path.split("/")[0] if "/" in path else KERNEL


def node_complaints(objects: dict[str, str], allowed: dict[str, set[str]]) -> typing.Iterator[str]:
    for part in sorted(({folder_of(path) for path in objects} - {KERNEL}) ^ set(allowed)):
        yield f"{part} must be both a folder of src/node/ and a row of the table of parts"
    try:
        graphlib.TopologicalSorter(allowed).prepare()
    except graphlib.CycleError as error:
        yield f"the table of parts has a circle: {', '.join(error.args[1])}"
    unused = {(part, other) for part, others in allowed.items() for other in others}
    for use in uses_among(objects):
        mine, its = folder_of(use.user), folder_of(use.owner)
        if its in (mine, KERNEL) or PART_TABLE.fullmatch(use.symbol):
            continue
        unused.discard((mine, its))
        if mine == KERNEL:
            yield f"src/node/{use.user}: the kernel must not use {use.symbol}, which belongs to the part {its}"
        elif its not in allowed.get(mine, ()):
            yield f"src/node/{use.user}: uses {use.symbol}, but the table of parts does not let {mine} call {its}"
    for part, other in sorted(unused):
        yield f"the table of parts lets {part} call {other}, which it does not"


def front_uses(objects: dict[str, str]) -> list[Use]:
    """Without the calls through the list of parts."""
    return [use for use in uses_among(objects) if not use.symbol.endswith("_front_part")]


def front_complaints(objects: dict[str, str]) -> typing.Iterator[str]:
    for use in front_uses(objects):
        its = folder_of(use.owner)
        if folder_of(use.user) == "core" and use.user != FRONT_COMMAND_TABLE and its not in {"core", *FRONT_CORE_CALLS}:
            yield f"src/front/resp/{use.user}: uses {use.symbol}, but must reach {its} through struct front_part"


def print_front_circle() -> None:
    objects = objects_of("front", "src/front/resp")
    circle = largest_circle(front_uses(objects))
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
            found = list(node_complaints({**objects, **compiled(second, more)}, allowed))
            assert [words in line for line in found] == [True] if words else not found, (more, allowed, found)
        assert largest_circle(uses_among({**objects, **compiled(second, {"c.c": back})})) == sorted(good)
        front = {"sync/a.c": "int sync_front_part; void a(void) {}", "tx/b.c": "void b(void) {}",
                 "core/k.c": "extern int sync_front_part; void k(void) { sync_front_part++; b(); }",
                 FRONT_COMMAND_TABLE: "void t(void) { a(); }", "core/c.c": back}
        assert [line.split(":")[0] for line in front_complaints(compiled(first, front))] == ["src/front/resp/core/c.c"]
    print(f"symbols_layout_test: self-test: {len(cases)} bad trees were noticed")


def main() -> None:
    if "--self-test" in sys.argv[1:]:
        self_test()
    elif "--circle" in sys.argv[1:]:
        print_front_circle()
    elif found := [*node_complaints(objects_of("node", "src/node"), part_uses(SOURCE)),
                   *front_complaints(objects_of("front", "src/front/resp"))]:
        print(*found, sep="\n")
        sys.exit(f"symbols_layout_test: {len(found)} broken rules")


if __name__ == "__main__":
    main()
