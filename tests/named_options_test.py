#!/usr/bin/python3
# test: quick computes
"""Each subcommand and option that a message of the program names exists, at the subcommand that it is meant for.

An option behind `lockstep SUBCOMMAND` is that subcommand's. One that stands alone is judged by its file (OWNERS).
"""
import functools
import re
import subprocess
import sys
from pathlib import Path

from support.program import PROGRAM, SOURCE

NODES = ["server", "gateway"]
# The first row that fits a file gives sets of subcommands. An option must be in one subcommand of each set.
OWNERS = [
    (r"src/admin/.*\.c", [NODES, ["status"]]),  # a node that joins uses it too
    (r"src/tools/server/", [NODES]),
    (r"src/tools/members/join", [NODES]),
    (r"src/tools/members/", [["member", "site", "standby", *NODES]]),
    (r"src/tools/shards/", [["shard", "plan", *NODES]]),
    (r"src/tools/up/", [["up", *NODES]]),
    (r"src/tools/(bench|name|follow)/", [[r"\1", *NODES]]),
    (r"src/tools/(status|level|saga|mqtt|keys|certificates)\.c", [[r"\1", *NODES]]),
    (r"src/(tools|admin)/", [None]),  # shared by many
    (r"src/", [NODES]),
]
OTHER_PROGRAMS = r"\b(?:etcdctl|etcd|redis-[a-z-]+|rclone|systemctl|journalctl|curl|openssl|chown|tail)\b"
# Files that put together the command line of another program, and options that are meant for a client or for no
# subcommand.
FOR_OTHERS = {"src/tools/backup/store/rclone.c", "src/tools/up/up_tls.c"}
EXCEPTIONS = {("src/tools/main.c", "--version"), ("src/front/resp/core/front_kind.c", "--tls"),
              ("src/tools/server/config/config_redis_data.c", "--tls")}
TOKEN = re.compile(r"""/\*.*?\*/|//[^\n]*|'(?:\\.|[^'\\])*'|((?:"(?:\\.|[^"\\])*"(?:\s|\\\n)*)+)""", re.S)
COMMAND = re.compile(r"(?:`|\\n +(?:\$ )?|^usage: |^ +)lockstep ([a-z]+)\b(?: ([a-z]+)\b)?((?:(?!\\n)[^`;|])*)")
OPTION = re.compile(r"(?<![\w-])--[a-z][a-z0-9-]*[a-z0-9](?![\w%*-])")


@functools.cache
def help_of(*words):
    return subprocess.run([PROGRAM, "help", *words], capture_output=True, text=True, check=False).stdout


@functools.cache
def subcommands():
    return set(re.findall(r"(?m)^  ([a-z]+) ", help_of())) | {"help"}


@functools.cache
def options_of(*words):
    """Only those that the help lists, and not those that it mentions."""
    return {"--help", *re.findall(r"(?m)^ +(?:-\w, )?(--[a-z0-9-]+)", help_of(*words))}


def messages(path):
    for token in TOKEN.finditer(path.read_text(encoding="utf-8")):
        if token[1]:
            yield "".join(re.findall(r'"((?:\\.|[^"\\])*)"', token[1]))


def faults(name, message):
    named = []
    for found in COMMAND.finditer(message):
        if found[1] not in subcommands():
            yield f"no subcommand {found[1]}"
            continue
        named.append(found[1])
        if found[2] and found[0][0] == "`" and not re.search(rf"\b{found[2]}\b", help_of(found[1]) + help_of()):
            yield f"`lockstep {found[1]}` has no {found[2]}"
        known = options_of(found[1]) | options_of(found[1], found[2] or "")
        yield from (f"`lockstep {found[1]}` has no {option}"
                    for option in OPTION.findall(found[3]) if option not in known)
        message = message.replace(found[0], " ")
    message = re.sub(OTHER_PROGRAMS + r"(?: [\w=:/.<>%-]+)*", " ", message)
    owner, sets = next((found, sets) for pattern, sets in OWNERS if (found := re.match(pattern, name)))
    named += set(re.findall(r"(?:lockstep |`)([a-z]+)", message)) & subcommands()
    for option in OPTION.findall(message):
        for words in sets:
            words = [*named, *(map(owner.expand, words) if words else subcommands())]
            if (name, option) not in EXCEPTIONS and not any(option in options_of(word) for word in words):
                yield f"{option} is no option of {' or '.join(words) if len(words) < 9 else 'any subcommand'}"


def main():
    for name, wrong in [("src/admin/link.c", "name a user with --user"), ("src/node/a.c", "raise --no-such"),
                        ("src/tools/a.c", "run `lockstep mend`"), ("src/tools/a.c", "run `lockstep member frob`"),
                        ("src/tools/a.c", "run `lockstep status --join`")]:
        assert list(faults(name, wrong)), wrong
    found, count = [], 0
    for path in sorted(Path(SOURCE, "src").rglob("*.[ch]")):
        name = str(path.relative_to(SOURCE))
        if re.search(r"_(test|testing|fuzz)\.|/testing/", name) or name in FOR_OTHERS:
            continue
        for message in messages(path):
            count += len(OPTION.findall(message))
            found += [f"{name}: {fault}: {message[:200]}" for fault in faults(name, message)]
    assert count > 500, count
    sys.exit("\n".join(found) or None)


if __name__ == "__main__":
    main()
