"""Reads from the Containerfile what the images contain and how they start, so that this is written in one place."""
import json
import re
from dataclasses import dataclass, field

from packing.build import SOURCE
from packing.commands import Failure

PATH = SOURCE / "packaging/containers/Containerfile"


@dataclass
class Stage:
    copies: list[tuple[str, str]] = field(default_factory=list)  # from a path in the source tree, to one in the image
    settings: dict[str, list[str]] = field(default_factory=dict)  # the words after USER, ENV and their like


def argument(name: str) -> str:
    """The default of an ARG."""
    found = re.search(rf"(?m)^ARG {name}=(.*)$", PATH.read_text().replace("\\\n", ""))
    if not found:
        raise Failure(f"{PATH} has no ARG {name}.")
    return found[1].strip('"')


def stages() -> list[Stage]:
    """The database alone, and what the image of everything adds to it."""
    found = [Stage()]
    text = PATH.read_text().replace("\\\n", "").split(" AS server\n")[1]
    for instruction, rest in re.findall(r"(?m)^([A-Z]+) (.*)$", text):
        if instruction == "FROM":
            found.append(Stage())
        elif instruction == "COPY":
            *sources, target = rest.split()[1:]
            found[-1].copies += [(source.removeprefix("/source/"), target) for source in sources]
        elif instruction in ("USER", "WORKDIR", "VOLUME", "ENV", "EXPOSE", "ENTRYPOINT", "CMD"):
            found[-1].settings[instruction] = json.loads(rest) if rest.startswith("[") else rest.split()
        elif instruction not in ("ARG", "RUN"):  # images.py does the work of RUN without running anything
            raise Failure(f"{PATH} has the instruction {instruction}. Teach it to tools/packing/containerfile.py.")
    return found
