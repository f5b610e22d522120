#!/usr/bin/python3
# test: quick computes
# test: quick computes --self-test
"""Checks the floor plan of src/service/.

The store calls nothing above it: by the symbols of its objects, and by its sources for inline functions, which leave no
symbol. Only the store touches the bytes of a value where they lie. And no circle of calls has more than CIRCLE_MAX
objects. With --circle, this prints the largest circle instead.

usage: service_layout_test.py [--self-test | --circle]
"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
import typing

from support.symbols import SOURCE, Use, largest_circle, objects_of, uses_among

STORE = "kv/store/"
STATE = "kv/kv_state.h"  # it has struct kv and the store's inline functions that need it, so it counts as the store
CIRCLE_MAX = 40
RAW_ACCESS = {"entry_value", "entry_value_bytes", "entry_root", "entry_set_root"}

COMMENT = re.compile(r"/\*.*?\*/", re.DOTALL)
CALL = re.compile(r"\b(\w+)\(")
INLINE = re.compile(r"^static inline [^(]*?(\w+)\(", re.MULTILINE)


def sources_in(folder: str) -> dict[str, str]:
    """Without tests, which may look at anything."""
    root = pathlib.Path(SOURCE, folder)
    paths = (path for path in root.rglob("*.[ch]") if not path.stem.endswith(("_test", "_testing")))
    return {str(path.relative_to(root)): COMMENT.sub("", path.read_text()) for path in paths}


def symbol_complaints(uses: list[Use], circle_max: int) -> typing.Iterator[str]:
    for use in uses:
        if use.user.startswith(STORE) and not use.owner.startswith(STORE):
            yield f"{use.user}: the store must not use {use.symbol} of {use.owner}"
    if len(circle := largest_circle(uses)) > circle_max:
        yield f"{len(circle)} objects call each other in a circle, of at most {circle_max}: {' '.join(circle)}"


def inline_complaints(sources: dict[str, str]) -> typing.Iterator[str]:
    above = {name: path for path, text in sources.items()
             if path.endswith(".h") and not path.startswith(STORE) and path != STATE for name in INLINE.findall(text)}
    for path, text in sources.items():
        if path.startswith(STORE) or path == STATE:
            own = set(re.findall(r"^static [^(]*?(\w+)\(", text, re.MULTILINE))
            for name in sorted((set(CALL.findall(text)) - own) & set(above)):
                yield f"{path}: the store must not use {name} of {above[name]}"


def access_complaints(sources: dict[str, str]) -> typing.Iterator[str]:
    for path, text in sources.items():
        if STORE not in path and not path.endswith(STATE):
            for name in sorted(RAW_ACCESS & set(CALL.findall(text))):
                yield f"{path}: {name} is the store's own; see entry_string and entry_items in {STORE}kv_store.h"


def compiled(folder: str, sources: dict[str, str]) -> dict[str, str]:
    objects = {path: os.path.join(folder, f"{number}.o") for number, path in enumerate(sources)}
    for path, text in sources.items():
        command = [os.environ.get("CC", "gcc"), "-c", "-x", "c", "-o", objects[path], "-"]
        subprocess.run(command, input="void s(void), a(void), b(void), c(void);\n" + text, text=True, check=True)
    return objects


def self_test() -> None:
    """Every rule must be broken by some tree, and a good tree must pass."""
    good = {STORE + "s.c": "void s(void) {}", "kv/a.c": "void a(void) { s(); b(); }", "kv/b.c": "void b(void) { a(); }",
            STORE + "s.h": "static inline void low(void) { entry_root(); }",
            "kv/a.h": "static inline void high(void) { low(); }"}
    cases = [({}, None),
             ({STORE + "c.c": "void c(void) { a(); }"}, "must not use a of kv/a.c"),
             ({STORE + "c.h": "static inline void c(void) { high(); }"}, "must not use high of kv/a.h"),
             ({STATE: "static inline void c(void) { high(); }"}, "must not use high of kv/a.h"),
             ({"kv/c.h": "static inline void c(void) { entry_value(); }"}, "entry_value is the store's own"),
             ({"kv/b.c": "void b(void) { c(); }", "kv/c.c": "void c(void) { a(); }"}, "3 objects call each other")]
    for more, words in cases:
        tree = {**good, **more}
        with tempfile.TemporaryDirectory() as folder:
            uses = uses_among(compiled(folder, {path: text for path, text in tree.items() if path.endswith(".c")}))
        found = [*symbol_complaints(uses, 2), *inline_complaints(tree), *access_complaints(tree)]
        assert [words in line for line in found] == [True] if words else not found, (more, found)
    print(f"service_layout_test: self-test: {len(cases) - 1} bad trees were noticed")


def main() -> None:
    if "--self-test" in sys.argv[1:]:
        self_test()
        return
    objects = objects_of("service", "src/service")
    uses = uses_among(objects)
    if "--circle" in sys.argv[1:]:
        circle = largest_circle(uses)
        print(*circle, f"{len(circle)} of the services' {len(objects)} objects", sep="\n")
    elif found := [*symbol_complaints(uses, CIRCLE_MAX), *inline_complaints(sources_in("src/service")),
                   *(line for tree in ("src", "lib", "lab") for line in access_complaints(sources_in(tree)))]:
        print(*found, sep="\n")
        sys.exit(f"service_layout_test: {len(found)} broken rules")


if __name__ == "__main__":
    main()
