#!/usr/bin/python3
# test: quick computes
"""Checks that a program which embeds a node is told of fields of its options, never of a command line that it has not.

What runs under the library names options as people type them, and library_options.c says which field each one is. This
test looks for options that are missing there, and for fields that lockstep.h does not have.
"""

import os
import re
import sys

SOURCE = os.environ.get("LOCKSTEP_SOURCE") or os.path.dirname(os.path.dirname(os.path.abspath(__file__)))

# What the library runs on. Commands' answers, of front/, are for clients of any node and name servers' options.
FLOORS = [*(f"src/{name}" for name in ("base", "contract", "protocol", "service", "storage", "node", "host/real")),
          "lib/node", "lib/host", "lib/cpg", "lib/checkpoints", "lib/protocol"]

# A program is never told of these: only servers and gateways have what they are about.
OF_SERVERS = {"--adversary", "--detector", "--gateways", "--hold-level", "--join", "--keys", "--lab",
              "--log-size", "--logfile", "--memory-limit", "--mirror", "--signatures",
              "--threads", "--vote", "--client-mode", "--cluster-client-port", "--sentinel-master-name",
              "--replica", "--replica-groups", "--site", "--tls-port", "--lease", "--latest", "--mqtt-port",
              "--max-value-size", "--acl-overwrite", "--etcd-port", "--etcd-tls-port", "--disk-limit"}

STRING = re.compile(r'"(?:[^"\\\n]|\\.)*"')
TYPED = re.compile(r"`[^`]*`")
OPTION = re.compile(r"(?<![\w/-])--[a-z][a-z-]*[a-z]")


def sources():
    for floor in FLOORS:
        for place, _, files in os.walk(f"{SOURCE}/{floor}"):
            for file in sorted(files):
                if file.endswith(".c") and not file.endswith("_test.c") and file != "library_options.c":
                    yield os.path.join(place, file)


def options_said(path):
    with open(path, encoding="utf-8") as file:
        text = file.read()
    # Neighbours are one text to the compiler, and a command between backticks may be in several.
    text = re.sub(r'"(?:\s*PRI[a-zA-Z0-9]+)?\s*"', "", re.sub(r"/\*.*?\*/", "", text, flags=re.DOTALL))
    for string in STRING.findall(text):
        yield from OPTION.findall(TYPED.sub("", string))


def main():
    with open(f"{SOURCE}/lib/node/library_options.c", encoding="utf-8") as file:
        names = dict(re.findall(r'\{"(--[a-z-]+)[a-z ]*", "options\.([a-z_]+)"\}', file.read()))
    with open(f"{SOURCE}/include/lockstep.h", encoding="utf-8") as file:
        fields = set(re.findall(r"\b([a-z_]+);", file.read()))
    complaints = [
        f"lockstep.h has no options.{field}, for {option}" for option, field in names.items() if field not in fields]
    said = 0
    for path in sources():
        for option in options_said(path):
            said += 1
            if option not in names and option not in OF_SERVERS:
                complaints.append(f"{os.path.relpath(path, SOURCE)} speaks of {option}: give it a field in "
                                  "lockstep.h and a line in library_options.c, "
                                  "or name it in this test if only servers have it")
    assert len(names) > 10 and said > 10, "nothing was found: this test does not read what it should"
    print("\n".join(complaints) or f"{said} times an option is named, and programs know each as a field")
    return 1 if complaints else 0


if __name__ == "__main__":
    sys.exit(main())
