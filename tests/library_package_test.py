#!/usr/bin/python3
# test: long unsanitized with=plain timeout=900
# test: extra unsanitized timeout=900 --fetched
"""Uses the library as people do who have no source tree: installed, and fetched by their own project.

A program outside is built from what pkg-config and CMake's find_package say of an installation in a folder, and with
FetchContent from a git repository, each with the shared library and with the archive; then it must start and count.
What only lockstep's own tests and its program need is hidden from the build that fetches.

usage: library_package_test.py [--fetched]    only with FetchContent, which compiles the whole library again
"""

import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile

SOURCE = os.environ.get("LOCKSTEP_SOURCE") or os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BUILD = os.environ["LOCKSTEP_BUILD"]
COMPILER = os.environ.get("CC", "gcc")
LIBRARY_NEEDS = ["libuv", "libisal", "liblzf", "libxxhash", "libsodium", "libssl", "libcrypto"]

PROJECT = """cmake_minimum_required(VERSION 4.4)
project(outside LANGUAGES C)
{find}
add_executable(shared embed.c)
target_link_libraries(shared PRIVATE lockstep::lockstep)
add_executable(static embed.c)
target_link_libraries(static PRIVATE lockstep::static)
add_executable(check_shared check_history.c)
target_link_libraries(check_shared PRIVATE lockstep::check)
add_executable(check_static check_history.c)
target_link_libraries(check_static PRIVATE lockstep::check_static)
add_executable(cpg {source}/bench/cpg_load.c)
target_link_libraries(cpg PRIVATE lockstep::cpg)
"""
FETCH = """add_compile_options(-O0 -g0) # in a third of the time
include(FetchContent)
FetchContent_Declare(lockstep GIT_REPOSITORY file://{repository} GIT_TAG {commit})
FetchContent_MakeAvailable(lockstep)"""


def run(*command, **options):
    """Returns what it printed; a failure shows everything and ends the test."""
    environment = {**os.environ, **options.pop("environment", {})}
    result = subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=environment,
                            **options)
    if result.returncode != 0:
        sys.exit(f"{' '.join(command)} failed:\n{result.stdout}")
    return result.stdout


def counts(program, is_shared):
    """The program starts without being told where the library is, and uses the one that it should."""
    libraries = run("ldd", program)
    assert ("liblockstep.so" in libraries) == is_shared, f"{program} is linked with:\n{libraries}"
    with tempfile.TemporaryDirectory() as data:
        for number in (1, 2):
            output = run(program, data)
            assert re.search(rf"^run number {number}$", output, re.MULTILINE), output


def by_pkg_config(work, prefix):
    pkg_config = {"PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"}
    example = f"{SOURCE}/examples/embed.c"
    flags = run("pkg-config", "--cflags", "--libs", "lockstep", environment=pkg_config).split()
    run(COMPILER, "-o", f"{work}/pc-shared", example, *flags)
    counts(f"{work}/pc-shared", True)
    flags = run("pkg-config", "--static", "--cflags", "--libs", "lockstep", environment=pkg_config).split()
    run(COMPILER, "-o", f"{work}/pc-static", example, "-Wl,--as-needed", "-l:liblockstep.a", *flags)
    counts(f"{work}/pc-static", False)
    os.rename(f"{prefix}/lib/liblockstep.so", f"{prefix}/lib/hidden")  # then the same flags mean the archive
    run(COMPILER, "-o", f"{work}/pc-archive", example, *flags)
    os.rename(f"{prefix}/lib/hidden", f"{prefix}/lib/liblockstep.so")
    counts(f"{work}/pc-archive", False)


def connections(work, prefix):
    """The archive has them too; the manual builds the example with the shared library."""
    pkg_config = {"PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"}
    flags = run("pkg-config", "--static", "--cflags", "--libs", "lockstep", environment=pkg_config).split()
    run(COMPILER, "-o", f"{work}/shop", f"{SOURCE}/examples/embed_shop.c", "-Wl,--as-needed", "-l:liblockstep.a",
        *flags)
    assert "sold to ann\nsold to bob\nnothing is left for cy\n" in run(f"{work}/shop", f"{work}/shop-data")


def no_test_code(prefix):
    """A symbol table names the source files that went into a library."""
    doubles = {os.path.basename(path) for path in glob.glob(f"{SOURCE}/src/testing/**/*.c", recursive=True)}
    assert doubles
    for library in ("liblockstep.a", "liblockstep.so", "liblockstep-check.a", "liblockstep-check.so"):
        files = re.findall(r" FILE .* (\S+)$", run("readelf", "--syms", "--wide", f"{prefix}/lib/{library}"), re.M)
        assert "heap.c" in files, f"{library} does not name its source files"
        found = [file for file in files if file in doubles or file.endswith(("_test.c", "_testing.c", "_fuzz.c"))]
        assert not found, f"{library} holds test code: {found}"
        assert ("raft.c" in files) == ("check" not in library), library
        unreachable = {"pbft.c", "oral_messages.c", "signed_messages.c"} & set(files)
        assert not unreachable, f"{library} holds protocols that a program's node never runs: {unreachable}"


def judges(program, is_shared):
    """The program has the checkers, and nothing that only a node needs."""
    libraries = run("ldd", program)
    assert ("liblockstep-check.so" in libraries) == is_shared and "libuv" not in libraries, libraries
    output = run(program)
    assert "sequential: ok" in output and re.search(r"linearizable: illegal .*read", output), output


def checkers(work, prefix):
    for library, table in (("liblockstep-check.so", "--dynamic"), ("liblockstep-check.a", "--extern-only")):
        symbols = re.findall(r"^\w+ \w (\S+)$", run("nm", table, "--defined-only", f"{prefix}/lib/{library}"), re.M)
        assert symbols and all(symbol.startswith("lockstep_check_") for symbol in symbols), symbols
    pkg_config = {"PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"}
    example = f"{SOURCE}/examples/check_history.c"
    flags = run("pkg-config", "--cflags", "--libs", "lockstep-check", environment=pkg_config).split()
    run(COMPILER, "-std=c99", "-Wall", "-Wextra", "-Werror", "-o", f"{work}/check-shared", example, *flags)
    judges(f"{work}/check-shared", True)
    flags = run("pkg-config", "--static", "--cflags", "--libs", "lockstep-check", environment=pkg_config).split()
    run(COMPILER, "-o", f"{work}/check-static", example, "-Wl,--as-needed", "-l:liblockstep-check.a", *flags)
    judges(f"{work}/check-static", False)
    run("cmake", "--build", f"{work}/found/build", "--target", "check_shared", "check_static")
    judges(f"{work}/found/build/check_shared", True)
    judges(f"{work}/found/build/check_static", False)


def groups(work, prefix):
    """A program for libcpg gets our headers, also where Corosync's are installed, and multicasts to itself."""
    pkg_config = {"PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"}
    flags = run("pkg-config", "--cflags", "--libs", "lockstep-cpg", environment=pkg_config).split()
    run(COMPILER, "-o", f"{work}/cpg", f"{SOURCE}/bench/cpg_load.c", *flags)
    run("cmake", "--build", f"{work}/found/build", "--target", "cpg")
    for program in (f"{work}/cpg", f"{work}/found/build/cpg"):
        assert "order=" in run(program, "relay", "1", "agreed", "0.01")
    flags = run("pkg-config", "--static", "--cflags", "--libs", "lockstep", environment=pkg_config).split()
    example = f"{SOURCE}/examples/group_chat.c"
    run(COMPILER, "-o", f"{work}/chat", example, "-Wl,--as-needed", "-l:liblockstep.a", *flags)
    assert "<1> hello" in run(f"{work}/chat", "1", "", input="hello\n")


def coordination(work, prefix):
    """The archive has FUSE groups; the manual builds and runs the other examples with the shared library."""
    pkg_config = {"PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"}
    flags = run("pkg-config", "--static", "--cflags", "--libs", "lockstep", environment=pkg_config).split()
    program = f"{work}/job"
    run(COMPILER, "-o", program, f"{SOURCE}/examples/group_fuse.c", "-Wl,--as-needed", "-l:liblockstep.a", *flags)
    assert run(program, "1", "", "1", input="stop\n") == "working\nthe job is given up\n"


def calls(work, prefix):
    """The archive has them too; the manual builds the example with the shared library."""
    pkg_config = {"PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"}
    flags = run("pkg-config", "--static", "--cflags", "--libs", "lockstep", environment=pkg_config).split()
    program = f"{work}/account"
    run(COMPILER, "-o", program, f"{SOURCE}/examples/call_account.c", "-Wl,--as-needed", "-l:liblockstep.a", *flags)
    assert "cannot locate" in subprocess.run([program, "2", "", "5"], capture_output=True, text=True).stderr
    run(COMPILER, "-o", program, f"{SOURCE}/examples/saga_order.c", "-Wl,--as-needed", "-l:liblockstep.a", *flags)
    assert "HOST:PORT" in subprocess.run([program, "", "shop", "work"], capture_output=True, text=True).stderr


def feeds_and_stubs(work, prefix):
    """The same for these. Stubs are macros, which must also suit a strict compiler."""
    pkg_config = {"PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"}
    flags = run("pkg-config", "--static", "--cflags", "--libs", "lockstep", environment=pkg_config).split()
    for example in ("feed_lines", "call_group"):
        run(COMPILER, "-std=c99", "-Wall", "-Wextra", "-Wpedantic", "-Werror", "-o", f"{work}/{example}",
            f"{SOURCE}/examples/{example}.c", "-Wl,--as-needed", "-l:liblockstep.a", *flags)
    alone = subprocess.run([f"{work}/call_group", "1", "", "all"], input="", capture_output=True, text=True)
    assert "cannot locate" in alone.stderr, alone.stderr


def logging(work, prefix):
    pkg_config = {"PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"}
    flags = run("pkg-config", "--static", "--cflags", "--libs", "lockstep", environment=pkg_config).split()
    program, example = f"{work}/pipeline", f"{SOURCE}/examples/logged_pipeline.c"
    run(COMPILER, "-o", program, example, "-Wl,--as-needed", "-l:liblockstep.a", *flags)
    refused = subprocess.run([program, "2", "", "hopeful", f"{work}/log"], capture_output=True, text=True)
    assert "options.scheme must be" in refused.stderr, refused.stderr


def checkpoints(work, prefix):
    """The archive has them too, and needs no MPI; the manual builds the example for MPI with the shared library."""
    pkg_config = {"PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"}
    flags = run("pkg-config", "--static", "--cflags", "--libs", "lockstep", environment=pkg_config).split()
    run(COMPILER, "-o", f"{work}/cost", f"{SOURCE}/bench/checkpoint_cost.c", "-Wl,--as-needed",
        "-l:liblockstep.a", *flags)
    assert "BLOCKED" in run(f"{work}/cost", f"{work}/checkpoints", "1", "1")
    assert "mpi" not in run("ldd", f"{prefix}/lib/liblockstep.so").replace(prefix, "")


def by_cmake(folder, find, *options, **environment):
    shutil.copytree(f"{SOURCE}/examples", folder)
    with open(f"{folder}/CMakeLists.txt", "w", encoding="utf-8") as file:
        file.write(PROJECT.format(find=find, source=SOURCE))
    run("cmake", "-G", "Ninja", "-S", folder, "-B", f"{folder}/build", *options, environment=environment)
    run("cmake", "--build", f"{folder}/build", "--target", "shared", "static", environment=environment)
    counts(f"{folder}/build/shared", True)
    counts(f"{folder}/build/static", False)


def repository_of_this_tree(folder):
    """What is here now, committed or not. Returns the commit."""
    def left_out(place, names):
        return shutil.ignore_patterns(*([".git", "build*", "data*"] if place == SOURCE else ["stored"]))(place, names)

    shutil.copytree(SOURCE, folder, symlinks=True, ignore=left_out)
    git = ["git", "-C", folder, "-c", "user.name=test", "-c", "user.email=test@localhost"]
    run(*git, "init", "-q", "-b", "main")
    run(*git, "add", "-A")
    run(*git, "commit", "-q", "-m", "test")
    return run(*git, "rev-parse", "HEAD").strip()


def only_what_the_library_needs(folder):
    """Descriptions of these packages alone, for pkg-config."""
    os.mkdir(folder)
    for package in LIBRARY_NEEDS:
        where = run("pkg-config", "--variable=pcfiledir", package).strip()
        shutil.copy(f"{where}/{package}.pc", folder)
    return folder


def lessons(work, prefix):
    """The installed program finds its lessons, and the installed manual its scenarios and examples."""
    run(f"{prefix}/bin/lockstep", "lessons", "checkpoints-domino", "--html", f"{work}/site")
    for name in ("docs/laboratory/lessons.md", "examples/embed.c", "scenarios/checkpoints-domino.lua"):
        assert os.path.exists(f"{prefix}/share/lockstep/{name}"), f"{name} is not installed"


def installed():
    with tempfile.TemporaryDirectory() as work:
        prefix = f"{work}/prefix"
        run("cmake", "--install", BUILD, "--prefix", prefix)
        no_test_code(prefix)
        lessons(work, prefix)
        by_pkg_config(work, prefix)
        connections(work, prefix)
        by_cmake(f"{work}/found", "find_package(lockstep 0.1 REQUIRED)", CMAKE_PREFIX_PATH=prefix)
        checkers(work, prefix)
        groups(work, prefix)
        coordination(work, prefix)
        calls(work, prefix)
        feeds_and_stubs(work, prefix)
        logging(work, prefix)
        checkpoints(work, prefix)


def fetched():
    with tempfile.TemporaryDirectory() as work:
        repository = f"{work}/repository"
        commit = repository_of_this_tree(repository)
        by_cmake(f"{work}/fetched", FETCH.format(repository=repository, commit=commit),
                 "-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_C_FLAGS_DEBUG=-g0",  # it compiles in half the time
                 PKG_CONFIG_LIBDIR=only_what_the_library_needs(f"{work}/packages"))


def main():
    if "--fetched" in sys.argv:
        fetched()
    else:
        installed()
    print("programs outside build with the library, start and count")


if __name__ == "__main__":
    main()
