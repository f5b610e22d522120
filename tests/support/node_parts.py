"""Which parts of the node may call which. The list is the table of parts in ARCHITECTURE.md."""

import os
import re


def part_uses(source: str) -> dict[str, set[str]]:
    """For each part, the parts that it may call. `source` is the root of the source tree."""
    with open(os.path.join(source, "ARCHITECTURE.md"), encoding="utf-8") as file:
        table = file.read().split("| part | job | may call |\n")[1].split("\n\n")[0]
    rows = re.findall(r"^\| `(\w+)` \|.*\|([^|]*)\|$", table, re.MULTILINE)
    return {part: set(re.findall(r"`(\w+)`", others)) for part, others in rows}
