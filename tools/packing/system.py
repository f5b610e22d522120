"""A tree of Debian's files with dpkg's database: this machine's own, or one that tools/sysroot has unpacked."""
import re
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from packing.commands import Failure, output

# By Debian's names of the architectures.
TRIPLETS = {"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu"}


@dataclass(frozen=True, order=True)
class Package:
    name: str
    version: str
    source: str  # the source package and its version
    built_using: str  # the other source packages whose code it has
    copyright: str


def is_elf(path: Path) -> bool:
    if path.is_symlink() or not path.is_file():
        return False
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def needed_by(path: Path) -> list[str]:
    """The sonames of the libraries that the loader opens for this file."""
    return re.findall(r"\(NEEDED\).*\[(.+)\]", output("readelf", "--dynamic", path))


class System:
    def __init__(self, root: Path, architecture: str) -> None:
        self.root, self.architecture = root.resolve(), architecture
        self.query = ["dpkg-query", f"--admindir={self.root / 'var/lib/dpkg'}"]

    def library(self, soname: str, user: Path) -> Path:
        for folder in ("usr/lib", "lib"):
            if (path := self.root / folder / TRIPLETS[self.architecture] / soname).exists():
                return path.resolve()
        raise Failure(f"{user.name} needs {soname}, which is not among Debian's libraries in {self.root}.")

    def files_of(self, name: str) -> list[Path]:
        return [Path(line) for line in output(*self.query, "--listfiles", f"{name}:{self.architecture}").splitlines()]

    def packages(self, *names: str) -> list[Package]:
        """All of them, unless some are named."""
        fields = "${Package}\t${Version}\t${source:Package} ${source:Version}\t${Built-Using}\t.\n"
        found = []
        for line in output(*self.query, "--show", f"--showformat={fields}", *names).splitlines():
            name, version, source, built_using, _ = line.split("\t")
            file = self.root / "usr/share/doc" / name / "copyright"
            if not file.exists():
                raise Failure(f"{file} is missing, so the licence of {name} is unknown. Install that package again.")
            found.append(Package(name, version, source, built_using, file.read_text("utf-8", "replace")))
        return found

    def owners(self, files: Iterable[Path]) -> list[Package]:
        """The packages from which these files come."""
        # dpkg may know a file of /usr/lib as one of /lib, so it fails for one name of each pair.
        inside = [f"/{file.resolve().relative_to(self.root)}" for file in files]
        if not inside:
            return []
        said = subprocess.run([*self.query, "--search", *inside, *(path.removeprefix("/usr") for path in inside)],
                              check=False, capture_output=True, text=True).stdout
        owner = {path.removeprefix("/usr"): name for name, path in re.findall(r"(?m)^(\S+): (/.*)$", said)}
        for path in inside:
            if path.removeprefix("/usr") not in owner:
                raise Failure(f"{path} is in no Debian package, so its licence is unknown. "
                              "Build with Debian's libraries.")
        return self.packages(*{owner[path.removeprefix("/usr")] for path in inside})
