"""The tarball: what `make install` installs, with every library that it needs except the C library.

The libraries lie in a folder of their own, so that no other program finds them, even if the tarball is unpacked into
/usr/local. Each of our files names that folder in its run path, relative to itself. No variable is needed, so the
programs that lockstep starts use the machine's libraries.
"""
import os
import shutil
from pathlib import Path

from packing import licences
from packing.archive import compress, write_tar
from packing.build import SOURCE, Build
from packing.commands import output, run
from packing.system import is_elf, needed_by

BUNDLED = "lib/lockstep/bundled"
# It must use the Open MPI whose mpirun starts it.
USES_THE_MACHINES_LIBRARIES = "lockstep-mpi.so"


def bundle(build: Build, top: Path) -> list[Path]:
    """Copies the libraries that the files under `top` need, and those that these need. Returns the originals."""
    folder = top / BUNDLED
    waiting = [path for path in top.rglob("*") if is_elf(path) and path.name != USES_THE_MACHINES_LIBRARIES]
    folder.mkdir(parents=True)
    present = {path.name for path in build.system.files_of("libc6")}
    originals = []
    while waiting:
        user = waiting.pop()
        for soname in sorted(set(needed_by(user)) - present):
            present.add(soname)
            originals.append(build.system.library(soname, user))
            waiting.append(shutil.copyfile(originals[-1], folder / soname))
        run("patchelf", "--set-rpath", Path("$ORIGIN", os.path.relpath(folder, user.parent)), user)
    return originals


def pack(build: Build, work: Path, folder: Path) -> None:
    name = f"lockstep-{build.version}-linux-{build.architecture}"
    top = work / "files" / name
    output("cmake", "--install", build.folder, "--prefix", top, "--strip", DESTDIR="")
    run(build.cache["CMAKE_STRIP"], "--strip-debug", *top.rglob("*.a"))
    (top / "share/lockstep/debian").mkdir()  # where the manual links to it
    shutil.copy(SOURCE / "debian/lockstep.service", top / "share/lockstep/debian")
    text = licences.text(name, build.compiled_in() + build.system.owners(bundle(build, top)))
    for file in (top / "share/lockstep/licenses.txt", folder / f"{name}.licenses.txt"):
        file.write_text(text, encoding="utf-8")
    write_tar(top.parent, work / "plain.tar", build.time, {})
    compress(work / "plain.tar", folder / f"{name}.tar.gz")
