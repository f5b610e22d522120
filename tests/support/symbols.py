"""Who calls whom, by the symbols of a build's objects."""

import collections
import os
import pathlib
import re
import subprocess
import sys
import typing

SOURCE = os.environ.get("LOCKSTEP_SOURCE") or str(pathlib.Path(__file__).resolve().parents[2])
BUILD = os.environ.get("LOCKSTEP_BUILD", "build")


class Use(typing.NamedTuple):
    """One file uses a symbol that another defines. The paths are relative to their module's folder."""

    user: str
    symbol: str
    owner: str


def objects_of(module: str, folder: str) -> dict[str, str]:
    """The object of each source of a module. It goes by the sources, since a build keeps objects of deleted ones."""
    root = pathlib.Path(SOURCE, folder)
    sources = [str(path.relative_to(root)) for path in root.rglob("*.c") if not path.stem.endswith(("_test", "_fuzz"))]
    return {path: os.path.join(BUILD, f"CMakeFiles/lockstep_{module}.dir", folder, path + ".o") for path in sources}


def uses_among(objects: dict[str, str]) -> list[Use]:
    source_of = {name: path for path, name in objects.items()}
    if missing := [name for name in source_of if not os.path.exists(name)]:
        sys.exit(f"{missing[0]} has not been built")
    listing = subprocess.run(["nm", "-APg", *source_of], stdout=subprocess.PIPE, text=True, check=True).stdout
    owners, wanted = {}, []
    for name, symbol, kind in re.findall(r"^(.+): (\S+) (\w)", listing, re.MULTILINE):
        if kind in "Uvw":
            wanted.append((source_of[name], symbol))
        else:
            owners[symbol] = source_of[name]
    return sorted(Use(user, symbol, owners[symbol]) for user, symbol in wanted if symbol in owners)


def largest_circle(uses: list[Use]) -> list[str]:
    """The largest set of files each of which uses all the others, directly or not."""
    owners = collections.defaultdict(set)
    for use in uses:
        owners[use.user].add(use.owner)
    reached = {}
    for start in list(owners):
        seen, left = {start}, [start]
        while left:
            found = owners[left.pop()] - seen
            seen |= found
            left += found
        reached[start] = seen
    circles = (sorted(other for other in seen if start in reached.get(other, ())) for start, seen in reached.items())
    return max(circles, key=len, default=[])
