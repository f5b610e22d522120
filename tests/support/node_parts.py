"""Which parts of the node, or of the RESP front, may call which. The lists are tables in ARCHITECTURE.md."""

import os
import re


def part_uses(source: str, heading: str = "The node") -> dict[str, set[str]]:
    """For each part in the table below that heading, those that it may call. `source` is the root of the tree."""
    with open(os.path.join(source, "ARCHITECTURE.md"), encoding="utf-8") as file:
        table = file.read().split(f"\n## {heading}")[1].split("| part | job | may call |\n")[1].split("\n\n")[0]
    rows = re.findall(r"^\| `(\w+)` \|.*\|([^|]*)\|$", table, re.MULTILINE)
    return {part: set(re.findall(r"`(\w+)`", others)) for part, others in rows}
