#!/usr/bin/python3
# test: long unsanitized
"""The files that the library of release 1.0 stored are read whole.

tests/stored/library-1.tar.xz was written by library_data.c (tests/stored/make.py). It has a census, journals of calls,
message logs of each scheme, and checkpoints with parity.
"""
import os
import shutil
import subprocess
import tempfile

from cold_upgrade_test import unpacked
from support.program import PROGRAM, SOURCE


def compiled(folder, source, build):
    program = os.path.join(folder, "library_data")
    subprocess.run([os.environ.get("CC", "cc"), "-std=gnu23", f"-I{source}/include", f"{SOURCE}/tests/library_data.c",
                    "-o", program, f"-L{build}", "-llockstep", f"-Wl,-rpath,{build}"], check=True)
    return program


def main():
    with tempfile.TemporaryDirectory() as folder:
        program = compiled(folder, SOURCE, os.path.dirname(os.path.abspath(PROGRAM)))
        for lost in None, "checkpoints-1":
            with unpacked("library-1.tar.xz", "library") as root:
                if lost:
                    shutil.rmtree(os.path.join(root, lost))
                subprocess.run([program, "read"], cwd=root, check=True)


if __name__ == "__main__":
    main()
