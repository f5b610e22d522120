#!/usr/bin/python3
# test: long computes unsanitized
"""CMake finds Lua under the names of other distributions, and says what to do when it cannot (cmake/lua.cmake).

The libraries are renamed copies of those that this build uses, and the originals are hidden from the search.
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from support.program import SOURCE

# Where each layout has the files, in the order of OPTIONS.
OPTIONS = ["LUA51", "LUA51_INCLUDE_DIR", "LUA_CJSON", "LUA_BITOP", "LUA54", "LUA54_INCLUDE_DIR"]
LAYOUTS = {
    "folders": ["lib/lua5.1/liblua.a", "include/lua5.1", "lib/lua/5.1/cjson.a", "lib/lua/5.1/bit.a",
                "lib/lua5.4/liblua.so", "include/lua5.4"],
    "dashes": ["lib/liblua-5.1.a", "include/lua-5.1", "lib/liblua-cjson.a", "lib/liblua-bitop.a",
               "lib/liblua.so", "include"],
}


def cached(build):
    found = dict(re.findall(r"^LOCKSTEP_(LUA\w+):\w+=(.*)$", Path(build, "CMakeCache.txt").read_text(), re.M))
    return [found.get(option, "") for option in OPTIONS]


def configure(build, *options):
    """Returns CMake's complaint on one line, or nothing if it succeeds."""
    done = subprocess.run(["cmake", "-G", "Ninja", "-S", SOURCE, "-B", build, "-ULOCKSTEP_LUA*", "-DLOCKSTEP_TESTS=OFF",
                           "-DCMAKE_DISABLE_FIND_PACKAGE_MPI=ON", *options], capture_output=True, text=True)
    return " ".join(done.stderr.split()) if done.returncode else ""


def main():
    originals = cached(os.environ["LOCKSTEP_BUILD"])
    if not all(originals) or not all(path.endswith(".a") for path in originals[0:1] + originals[2:4]):
        print("this build compiles Lua from source, so there are no libraries to copy")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as work:
        build = f"{work}/build"
        for name, places in LAYOUTS.items():
            copies = [f"{work}/{name}/{place}" for place in places]
            for original, copy in zip(originals, copies):
                if os.path.isdir(original):
                    shutil.copytree(original, copy, dirs_exist_ok=True)
                else:
                    os.makedirs(os.path.dirname(copy), exist_ok=True)
                    shutil.copy(original, copy)
            only_there = [f"-DCMAKE_FIND_ROOT_PATH={work}/{name}", "-DCMAKE_FIND_ROOT_PATH_MODE_LIBRARY=ONLY",
                          "-DCMAKE_FIND_ROOT_PATH_MODE_INCLUDE=ONLY"]
            assert (said := configure(build, *only_there)) == "", said
            assert cached(build) == copies, cached(build)

        said = configure(build, f"-DLOCKSTEP_LUA51={originals[4]}")
        assert "which is not a static library of Lua 5.1.5" in said, said
        said = configure(build, f"-DLOCKSTEP_LUA_CJSON={work}/folders")
        assert "has no lua_cjson.c" in said, said
        os.remove(copies[4])
        said = configure(build)
        assert "cannot find the library of Lua 5.4" in said and "LOCKSTEP_LUA54" in said, said
        assert (said := configure(build, "-DLOCKSTEP_LIBRARY_ONLY=ON")) == "", said
        os.remove(copies[3])
        said = configure(build)
        assert "lua-bitop-dev" in said and "-DLOCKSTEP_LUA_BITOP=PATH" in said, said
    print("Lua is found under other names, and what is missing is named")


if __name__ == "__main__":
    main()
