#!/usr/bin/python3
# test: quick computes
# test: quick computes --self-test
"""Checks that every file under src/, lib/, lessons/ and lab/ includes only what stands on its own floor or below.

usage: layout_test.py [--self-test]
"""

import functools
import os
import re
import sys
import tempfile

from support.node_parts import part_uses

SOURCE = os.environ.get("LOCKSTEP_SOURCE") or os.path.dirname(os.path.dirname(os.path.abspath(__file__)))

# The folders of the fronts. The self-test has one of its own.
with open(os.path.join(SOURCE, "src/host/fronts/front_list.h"), encoding="utf-8") as front_list:
    FRONTS = re.findall(r'^FRONT\(\w+, "(\w+)"\)', front_list.read(), re.MULTILINE)
FRONTS = [f"front/{name}" for name in FRONTS + (["pigeon"] if "--self-test" in sys.argv[1:] else [])]

# From the ground up. What stands in one line shares a floor.
FLOORS = [
    ["base"],
    ["proto"],
    ["contract", "placement"],
    ["protocol", "service"],
    ["storage"],
    ["node"],
    ["access"],
    ["front"],
    ["host"],
    ["admin", "trace"],
    ["tools"],
    ["lib"],
    ["lessons"],
    ["lab"],
    ["testing"],  # test doubles: test code on any floor may include them
]
HEIGHT = {name: height for height, names in enumerate(FLOORS) for name in names}

# These floors stand beside src/. The others are folders in it, and are the database.
BESIDE = ("lib", "lessons", "lab")

# The folders of protocol/consensus/ beside shared/, which they may include and which includes none of them.
CONSENSUS = ["raft", "paxos"]

# Neighbours on one floor that must not know each other: else a service could depend on a protocol, or the simulated
# host on the real one.
STRANGERS = [
    [f"protocol/consensus/{name}" for name in CONSENSUS],
    ["protocol", "service"],
    ["contract", "placement"],
    ["admin", "trace"],
    FRONTS,
    ["lab/world", "host/real", "lab/replay", "lab/explore"],
    ["lab/light", "host/real", "lab/replay", "lab/explore"],
]

# Folders that include less than what lies below them: checkers know no protocol, so that any program can link them.
CORE = ["protocol", "contract", "base"]
ALONE = {"lib/check": ["lib/check", "base"], "proto": ["proto", "base"], "placement": ["placement", "base"],
         "lib/protocol": ["lib/protocol", *CORE], "lib/group": ["lib/group", "lib/protocol", *CORE],
         "trace": ["trace", "service", *CORE],
         "lessons": ["lessons", "lib/protocol", "service", "trace/picture.h", "tools/lessons.h", *CORE]}

PART_USES = part_uses(SOURCE)
PART_STATE = re.compile(r"\bPART_([a-z]\w*)\b|&([a-z]\w*)_part\b")

TEST_NAME = re.compile(r"^testing/|[/_]test(ing)?[._][^/]*$")

# The simulator knows a service through its file in lab/world/workload/. Every simulated node has these two.
SERVICES_OF_THE_WORLD = ("service/kv/", "service/none/")

# Only code that executes a log or reads stored data may ask for a level that is no longer served, and its tests.
with open(os.path.join(SOURCE, "src/contract/level_replayed.h"), encoding="utf-8") as replayed:
    REPLAYED_LEVEL = re.compile(r"\b(" + "|".join(re.findall(r"(LEVEL_\w+) = ", replayed.read())) + r")\b")
REPLAYING = (
    "contract/level_replayed.h", "contract/command.c", "service/", "storage/identity",
    # Protocols read their old records, and write no newer ones until the level has risen.
    "protocol/consensus/", "lessons/pbft/",
    "node/kernel/node_ahead.h", "node/kernel/node_deliver.c", "node/kernel/session.c", "node/recording_read.c",
    "node/speech/", "node/succession/plan_words.c", "node/scrub/scrub_slices.c", "node/shard/split_lost.c",
    "node/backup/backup_part.c", "node/backup/marker.c", "node/backup/origin.c", "node/backup/old_logs",
    "node/identity/node_founders", "node/identity/node_start.c", "node/identity/original_level",
    "host/real/host_node.c", "tools/backup/", "tools/rebuild/",
    # These concern the level at which a cluster began.
    "node/level/node_level.c", "front/resp/settings/database_scope.c", "front/resp/groups/new_group_nodes_test.c",
    "tools/build.c", "tools/server/config/config_options.c",
)
COMMENT = re.compile(r"/\*.*?\*/", re.DOTALL)

INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*([<"])([^>"]+)[>"]', re.MULTILINE)

def stranger_of(path, group):
    """The member of a group of strangers that a path below src/ belongs to."""
    for member in group:
        if path.startswith(member + "/"):
            return member
    return None

def on_disk(root: str, path: str) -> str:
    """Where a file is, given its name in an include."""
    return os.path.join(root, path if path.split("/")[0] in BESIDE else f"src/{path}")

def floor_of(path: str) -> str:
    """An exhibit lies beside its lesson, and belongs to the laboratory. A file of upgrade/ names its floor."""
    if path.startswith("upgrade/"):
        return path.removeprefix("upgrade/").split("_")[0]
    return "lab" if re.match(r"lessons/.*_exhibit\.[ch]$", path) else path.split("/")[0]

def resolve(root, path, quote, name):
    """The path below src/ that an include names, or None when it is no header of ours."""
    if quote == '"':
        beside = os.path.normpath(os.path.join(os.path.dirname(path), name))
        if os.path.exists(on_disk(root, beside)):
            return beside
    below = os.path.normpath(name)
    if floor_of(below) in HEIGHT:
        return below
    return None

def folder_in_node(path: str) -> str | None:
    """Returns "kernel" or the name of a part for a file in one of those folders."""
    pieces = path.split("/")
    return pieces[1] if pieces[0] == "node" and len(pieces) > 2 else None

def is_private(root: str, path: str) -> bool:
    """A part's header is private if it includes node/part.h, by which the part finds its state; also indirectly."""
    if path == "node/part.h":
        return True
    if folder_in_node(path) in (None, "kernel") or not os.path.exists(on_disk(root, path)):
        return False
    with open(on_disk(root, path), encoding="utf-8") as file:
        targets = [resolve(root, path, *match) for match in INCLUDE.findall(file.read())]
    return any(target is not None and is_private(root, target) for target in targets)

@functools.cache
def is_test_code(root: str, path: str) -> bool:
    """True for a file that is named as test code, and for a header that includes test code; also indirectly."""
    if TEST_NAME.search(path) or path.endswith("_fuzz.c"):
        return True
    if not path.endswith(".h") or not os.path.exists(on_disk(root, path)):
        return False
    with open(on_disk(root, path), encoding="utf-8") as file:
        targets = [resolve(root, path, *match) for match in INCLUDE.findall(file.read())]
    return any(target is not None and is_test_code(root, target) for target in targets)

def node_complaint(root: str, path: str, target: str) -> str | None:
    """Why that include breaks the rules between a node's kernel, its parts and the rest; None if it does not."""
    mine, its = folder_in_node(path), folder_in_node(target)
    if its is None or its == mine or re.search(r"_test(ing)?\.[ch]$", path):
        return None
    if its == "kernel":
        return None if path.startswith("node/") else "only node/ may include the kernel's headers"
    if mine == "kernel":
        return f"the kernel must not know the part {its}; add a function to struct node_part"
    if is_private(root, target):
        return f"{target} is private to the part {its}"
    if mine is not None and its not in PART_USES.get(mine, []):
        return f"the part {mine} must not use {its}; see the table of parts in ARCHITECTURE.md"
    return None

def names_a_service(path: str, target: str) -> bool:
    """Whether a file of the simulator, outside its workloads, includes a particular service."""
    in_world = os.path.dirname(path) == "lab/world" and not re.search(r"_test(ing)?\.[ch]$", path)
    return in_world and bool(re.match(r"service/\w+/", target)) and not target.startswith(SERVICES_OF_THE_WORLD)


def foreign_state(path: str, text: str) -> list[str]:
    """The parts, other than its own, whose state or table a file of the kernel or of a part names."""
    mine = folder_in_node(path)
    if mine is None:
        return []
    return sorted({place or table for place, table in PART_STATE.findall(text)} - {mine, "name"})

def complaints_about(root, path):
    """One line for each include of the file that breaks the layout."""
    floor, shown = floor_of(path), on_disk("", path)
    alone = stranger_of(path, ALONE) if floor != "lab" else None
    if floor not in HEIGHT or "/" not in path:
        yield f"{shown}: stands on no floor; the floors are {', '.join(HEIGHT)}"
        return
    with open(on_disk(root, path), encoding="utf-8") as file:
        text = file.read()
    if TEST_NAME.search(path) and path.endswith(".c") and not path.endswith("_test.c") and floor != "testing":
        yield f"{shown}: would be compiled into a library that is installed; move it to src/testing/"
    if path.startswith("front/") and not stranger_of(path, FRONTS):
        yield f"{shown}: belongs into the folder of a front that the list of fronts names"
    if os.path.dirname(path) == "protocol/consensus":
        yield f"{shown}: belongs into one of the folders {', '.join(CONSENSUS)} or shared"
    if not path.startswith(REPLAYING) and (level := REPLAYED_LEVEL.search(COMMENT.sub("", text))):
        yield f"{shown}: names {level[0]}, but every peer and every request has that level"
    for part in foreign_state(path, text):
        yield f"{shown}: only the part {part} may name its own state"
    for match in INCLUDE.finditer(text):
        place = f"{shown}:{text.count(chr(10), 0, match.start()) + 1}"
        target = resolve(root, path, match[1], match[2])
        if target is None:
            continue
        if is_test_code(root, target) and not is_test_code(root, path):
            yield f"{place}: only test code may include {match[2]}, which is test code or includes some"
            continue
        target_floor = floor_of(target)
        # Tests of the database may use the simulator and the lessons.
        if target_floor == "testing" or (target_floor in BESIDE and floor not in BESIDE and is_test_code(root, path)):
            continue
        if target_floor not in HEIGHT:
            yield f"{place}: includes {match[2]}, which lies on no floor"
        elif HEIGHT[target_floor] > HEIGHT[floor]:
            yield f"{place}: {floor} must not include {match[2]}, because {target_floor} stands above it"
        elif alone and target not in ALONE[alone] and not stranger_of(target, ALONE[alone]):
            yield f"{place}: {alone} must not include {match[2]}, but only {', '.join(ALONE[alone])}"
        elif (stranger_of(target, FRONTS[1:]) and HEIGHT[floor] > HEIGHT[target_floor]
              and path != f"lab/world/clients/{target.split('/')[1]}_client.c"):
            yield f"{place}: {floor} must not include {match[2]}: it knows that front by the list of fronts alone"
        if why := node_complaint(root, path, target):
            yield f"{place}: {why}"
        if path.startswith("protocol/consensus/shared/") and target.startswith(
                tuple(f"protocol/consensus/{name}/" for name in CONSENSUS)):
            yield f"{place}: code that protocols share must not include {match[2]}, which belongs to one of them"
        if names_a_service(path, target):
            yield f"{place}: only lab/world/workload/ may include {match[2]}"
        for group in STRANGERS:
            mine, its = stranger_of(path, group), stranger_of(target, group)
            if mine and its and mine != its:
                yield f"{place}: {mine} and {its} must not include each other, but {match[2]} is included"

def complaints(root):
    """All complaints about the tree, in order of path."""
    for top in ("src", *BESIDE):
        for folder, folders, files in os.walk(os.path.join(root, top)):
            folders.sort()
            for file in sorted(files):
                if file.endswith((".c", ".h")):
                    path = os.path.relpath(os.path.join(folder, file), root)
                    yield from complaints_about(root, path.removeprefix("src/"))

def self_test():
    """Every rule must be broken by some tree, and a good tree must pass."""
    header = {"base/a.h": "", "node/n.h": "", "service/kv/kv.h": "", "host/real/r.h": "", "lab/l.h": "", "lib/check/c.h": ""}
    good = {"node/n.c": '#include "base/a.h"\n#include <stdio.h>\n#include "n.h"\n',
            "node/backup/a.c": '#include "node/speech/speech.h"\n#include "node/kernel/k.h"\nint a = PART_backup;\n',
            "service/kv/kv.c": "int a = LEVEL_SHARDS;\n",
            "base/a_test.c": '#include "testing/t.h"\n',
            "lessons/pbft/pbft_exhibit.c": '#include "lab/l.h"\n',
            "lab/world/clients/pigeon_client.c": '#include "front/pigeon/p.h"\n',
            "lab/m.c": '#include "lib/check/c.h"\n',
            "lib/check/d.c": '#include "lib/check/c.h"\n#include "base/a.h"\n'}
    bad = [
        {"base/b.c": '#include "node/n.h"\n'},
        {"base/b.c": '#  include <node/n.h>\n'},
        {"base/b.c": '#include "../node/n.h"\n'},
        {"protocol/consensus/raft/r.c": '#include "protocol/consensus/paxos/p.h"\n'},
        {"protocol/consensus/shared/s.c": '#include "protocol/consensus/paxos/p.h"\n'},
        {"protocol/consensus/r.c": ""},
        {"protocol/consensus/raft/raft.c": '#include "service/kv/kv.h"\n'},
        {"lab/world/w.c": '#include "host/real/r.h"\n'},
        {"tools/t.c": '#include "lab/l.h"\n'},
        {"node/o.c": '#include "lessons/pbft/pbft.h"\n'},
        {"lessons/pbft/pbft.c": '#include "lessons/pbft/pbft_exhibit.h"\n'},
        {"lessons/pbft/pbft.c": '#include "node/n.h"\n'},
        {"lib/check/c.c": '#include "node/n.h"\n'},
        {"lib/check/c.c": '#include "contract/c.h"\n', "contract/c.h": ""},
        {"access/a.c": '#include "front/resp/f.h"\n'},
        {"front/pigeon/p.c": '#include "front/resp/f.h"\n'},
        {"front/resp/f.c": '#include "front/pigeon/p.h"\n'},
        {"host/real/r.c": '#include "front/pigeon/p.h"\n'},
        {"lab/world/clients/dns_client.c": '#include "front/pigeon/p.h"\n'},
        {"node/kernel/k.c": '#include "node/speech/speech.h"\n'},
        {"node/kernel/k.c": "void *state = node->parts[PART_speech];\n"},
        {"node/backup/b.c": "void *state = member->parts[PART_speech];\n"},
        {"node/backup/b.c": '#include "node/speech/s.h"\n', "node/speech/s.h": '#include "node/part.h"\n'},
        {"node/speech/s.c": '#include "node/backup/backup.h"\n'},
        {"front/resp/f.c": '#include "node/kernel/k.h"\n'},
        {"tools/c.c": '#include "testing/t.h"\n'},
        {"node/o.c": '#include "node/o.h"\n', "node/o.h": '#include "node/o_testing.h"\n'},
        {"storage/s_testing.c": ""},
        {"lab/world/w.c": '#include "service/till/till.h"\n'},
        {"admin/a.c": '#include "tools/option.h"\n'},
        {"admin/a.c": '#include "lab/l.h"\n'},
        {"front/resp/f.c": "int a = LEVEL_SHARDS;\n"},
        {"node/kernel/k.c": "int a = LEVEL_TRANSFERS;\n"},
        {"front/f.c": ""},
        {"node/o.c": '#include "upgrade/front_f.h"\n'},
        {"misc/m.c": ""},
        {"main.c": ""},
    ]
    for index, tree in enumerate([good] + bad):
        with tempfile.TemporaryDirectory() as root:
            for path, text in {**header, **tree}.items():
                os.makedirs(os.path.dirname(on_disk(root, path)), exist_ok=True)
                with open(on_disk(root, path), "w", encoding="utf-8") as file:
                    file.write(text)
            found = list(complaints(root))
            if bool(found) != (index > 0) or len(found) > 1:
                sys.exit(f"layout_test: self-test: {tree} gave {found}")
    print(f"layout_test: self-test: {len(bad)} bad trees were noticed")

def main():
    if "--self-test" in sys.argv[1:]:
        self_test()
        return
    found = list(complaints(SOURCE))
    for line in found:
        print(line)
    if found:
        sys.exit(f"layout_test: {len(found)} broken rules")

if __name__ == "__main__":
    main()
