#!/usr/bin/python3
"""Makes the table and the cards of docs/reference/protocols.md from what the program's protocols declare.

    gen_protocols.py PROGRAM            writes them; a new protocol gets a section at the end
    gen_protocols.py PROGRAM --check    fails when they are not what would be written

Each stands between two comments; all else on the page is written by hand.
"""
import argparse
import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any, Iterable

SOURCE = Path(os.environ.get("LOCKSTEP_SOURCE") or Path(__file__).resolve().parent.parent)
PAGE = SOURCE / "docs/reference/protocols.md"
BLOCK = re.compile(r"^<!-- generated: (\S+) -->\n.*?^<!-- end -->\n", re.MULTILINE | re.DOTALL)

Protocol = dict[str, Any]


def declared(program: str) -> list[Protocol]:
    protocols: list[Protocol] = json.loads(subprocess.check_output([program, "protocols", "--output", "json"]))
    return protocols


def files_with(pattern: str, text: str) -> list[Path]:
    return [path for path in sorted(SOURCE.glob(pattern)) if text in path.read_text(encoding="utf-8")]


def link(label: str, path: Path) -> str:
    return f"[{label}](../../{path.relative_to(SOURCE)})"


def words(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names) or "none"


def markdown(head: list[str], rows: list[list[str]]) -> str:
    return "".join(f"| {' | '.join(row)} |\n" for row in [head, ["---"] * len(head), *rows])


def table(protocols: list[Protocol]) -> str:
    columns = ["question", "order", "atomic", "durable", "masks", "members", "maturity"]
    spelled = {True: "yes", False: "no"}
    questions = [protocol["question"] for protocol in protocols]
    return markdown(["protocol", *columns], [
        ["[{name}](#{name})".format(**protocol), *(spelled.get(protocol[name], protocol[name]) for name in columns)]
        for protocol in sorted(protocols, key=lambda protocol: questions.index(protocol["question"]))])


def card(protocol: Protocol) -> str:
    name = protocol["name"]
    code = [path for folder in ("src/protocol", "lib/protocol", "lessons")
            for path in files_with(f"{folder}/**/*.c", f"const struct protocol {name.replace('-', '_')}_protocol = ")]
    of_fronts = files_with("scenarios/*.lua", "fronts = ")  # the page of each front lists its own
    scenarios = [path for path in files_with("scenarios/*.lua", f'protocol = "{name}"') if path not in of_fronts]
    delivery = [f"order: {protocol['order']}"]
    delivery += [quality if protocol[quality] else f"not {quality}" for quality in ("atomic", "durable")]
    return f"{protocol['summary']}\n\n" + markdown([name, "{question}, {maturity}".format(**protocol)], [
        ["delivery", "; ".join(delivery)],
        ["masks", "{masks}; members: {members}".format(**protocol)],
        ["`--faults all`", ", ".join(protocol["faults"]) or "none"],
        *([["`WITH`, `--with`", words(protocol["settings"])]] if protocol["settings"] else []),
        ["`--timers`", words(protocol["timers"])],
        ["`--break`", words(protocol["ablations"])],
        ["scenarios", ", ".join(link(path.stem, path) for path in scenarios)],
        ["specification", ", ".join(link(f"{path.stem}.h", path.with_suffix(".h")) for path in code)]])


def updated(page: str, protocols: list[Protocol]) -> str:
    made = {"table": table(protocols), **{protocol["name"]: card(protocol) for protocol in protocols}}
    blocks = {name: f"<!-- generated: {name} -->\n{text}\n<!-- end -->\n" for name, text in made.items()}
    present = BLOCK.findall(page)
    for name in present:
        if name not in blocks:
            sys.exit(f"{PAGE.name} has a card of {name}, which the program lacks: rebuild, or remove the section")
    page = BLOCK.sub(lambda found: blocks[found[1]], page)
    return page + "".join(f"\n## {name}\n\n{block}" for name, block in blocks.items() if name not in present)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--check", action="store_true")
    options = parser.parse_args()
    page = PAGE.read_text(encoding="utf-8")
    wanted = updated(page, declared(options.program))
    if not options.check:
        PAGE.write_text(wanted, encoding="utf-8")
    elif wanted != page:
        sys.exit(f"docs/reference/protocols.md is out of date: run tools/gen_protocols.py {options.program}")


if __name__ == "__main__":
    main()
