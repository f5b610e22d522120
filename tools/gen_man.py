#!/usr/bin/python3
"""Makes the options of docs/man/lockstep.1 from what the subcommands' --help prints.

    gen_man.py PROGRAM            writes them
    gen_man.py PROGRAM --check    fails when they are not what would be written

They stand between the two comments that name this file; all else there is written by hand.
"""
import os
import re
import subprocess
import sys

SOURCE = os.environ.get("LOCKSTEP_SOURCE") or os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PAGE = os.path.join(SOURCE, "docs/man/lockstep.1")
BEGIN, END = '.\\" tools/gen_man.py makes what follows.\n', '.\\" tools/gen_man.py made what is above.\n'


def help_of(program: str, *words: str) -> str:
    return subprocess.run([program, "help", *words], stdout=subprocess.PIPE, text=True, check=True).stdout


def options(text: str) -> list[list[str]]:
    """Pairs of what an option looks like and what it does. A line that begins deeper goes on with the one before."""
    found = []
    for line in text.splitlines():
        if re.match(r"  -", line):
            label, _, words = line.strip().partition("  ")
            found.append([label, words.strip()])
        elif found and re.match(r" {9}", line):
            found[-1][1] = (found[-1][1] + " " + line.strip()).strip()
        elif found and line not in ("", "The other options:"):
            break
    return found


def escaped(text: str) -> str:
    """A bare - may be printed as a typographic hyphen, which a shell does not take for part of an option."""
    return text.replace("\\", "\\e").replace("-", "\\-")


def entry(label: str, text: str) -> str:
    """Names are bold, what stands for a value is in italics."""
    words = [f"\\fB{escaped(word)}\\fR" if word.startswith("-") else f"\\fI{escaped(word)}\\fR"
             for word in label.split(" ")]
    words = [re.sub(r",\\fR$", r"\\fR,", word) for word in words]
    text = re.sub(r"`([^`]*)`", r"\\fB\1\\fR", escaped(text))
    return f".TP\n{' '.join(words)}\n{text[:1].upper()}{text[1:]}.\n"


def names_of(some: list[list[str]]) -> str:
    """Their long names, one on a line."""
    names = [re.findall(r"--[\w-]+", label)[0] for label, _ in some]
    return ",\n".join(f"\\fB{escaped(name)}\\fR" for name in names)


def section(title: str, introduction: str, own: list[list[str]]) -> str:
    return f".SS {title}\n{introduction}" + "".join(entry(*option) for option in own) if introduction or own else ""


def subcommand(program: str, name: str, shared: dict[str, list[list[str]]]) -> str:
    """Its section, which refers to the options that it shares with others instead of repeating them."""
    own, introduction = options(help_of(program, *name.split())), ""
    if name == "gateway":
        of_server = options(help_of(program, "server"))
        refused = [option for option in of_server if option not in own]
        introduction = f"It takes the options of a server, except\n{names_of(refused)}.\n"
        own = [option for option in own if option not in of_server]
    for title, common in shared.items():
        if taken := [option for option in common if option in own]:
            those = f"the options under \\(lq{title}\\(rq"
            introduction += f"It takes {those}.\n" if taken == common else f"Of {those}, it takes\n{names_of(taken)}.\n"
            own = [option for option in own if option not in taken]
    return section(f"lockstep {name}", introduction, own)


def made(program: str) -> str:
    shared = {"Reaching a cluster": options(help_of(program, "level")),
              "Traces and diagrams": [option for option in options(help_of(program, "diagram")) if "--" in option[0]]}
    page = ""
    for name in re.findall(r"^  (?!help )(\S+) ", help_of(program), re.M):
        nested = re.findall(rf"`lockstep help ({name} [\w-]+)`", help_of(program, name))  # such as `plan shards`
        page += "".join(subcommand(program, each, shared) for each in [name, *nested])
    return page + "".join(section(title, "", common) for title, common in shared.items())


def main() -> int:
    program, check = sys.argv[1], sys.argv[2:] == ["--check"]
    with open(PAGE, encoding="utf-8") as file:
        page = file.read()
    head, rest = page.split(BEGIN)
    wanted = head + BEGIN + made(program) + END + rest.split(END)[1]
    if not check:
        with open(PAGE, "w", encoding="utf-8") as file:
            file.write(wanted)
    elif page != wanted:
        print(f"{PAGE} is not what --help says: run tools/gen_man.py {program}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
