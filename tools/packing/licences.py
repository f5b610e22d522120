"""The text that says what a file of the release contains, and under which licences."""
import re
import textwrap
from collections.abc import Iterable
from pathlib import Path

from packing.build import SOURCE
from packing.system import Package

COMMON = Path("/usr/share/common-licenses")


def section(title: str, body: str) -> str:
    return f"{'=' * 79}\n{textwrap.fill(title, 79)}\n{'=' * 79}\n\n{body.rstrip()}\n\n"


def text(name: str, contained: Iterable[Package]) -> str:
    packages = sorted(set(contained))
    table = "".join(f"{each.name:<28} {each.version:<32} {each.source}\n" for each in packages)
    contents = ("Besides lockstep, it contains code or data of these Debian packages. To get the\n"
                "source of one on Debian, run `apt-get source SOURCE=VERSION`. The Debian project's\n"
                "snapshot archive keeps the versions that have been replaced.\n\n"
                f"{'package':<28} {'version':<32} source and its version\n{table}")
    for each in packages:
        if each.built_using:
            sources = each.built_using.replace(", ", "\n  ")
            contents += f"\n{each.name} has code of these sources too:\n  {sources}\n"
    sections = [section(name, contents), section("lockstep", (SOURCE / "LICENSE").read_text(encoding="utf-8"))]

    sharing: dict[str, list[str]] = {}
    for each in packages:
        sharing.setdefault(each.copyright, []).append(each.name)
    sections += [section(", ".join(names), words) for words, names in sharing.items()]
    # Debian's copyright files only point to the long licences.
    cited = {COMMON / title for title in re.findall(r"common-licenses/([\w.-]*\w)", "".join(sharing))}
    sections += [section(str(file), file.read_text(encoding="utf-8")) for file in sorted(cited) if file.exists()]
    return "".join(sections)
