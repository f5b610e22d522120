#!/usr/bin/python3
# test: long unsanitized with=plain timeout=900
"""Packs this build as the tarball of a release, and uses it on a system that has nothing but the C library.

dist_test.py tries the whole of a real release.
"""
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

from support import bare
from support.bare import attempt, run
from support.program import PROGRAM, SOURCE

DIST = Path(SOURCE, "tools/dist")


def bad_requests_are_refused(build, folder):
    for words, complaint in ((["--pack", folder], "has no CMakeCache.txt"), (["--arch", "mips"], "invalid choice"),
                             (["--pack", build, "--pack", build], "the same architecture")):
        result = attempt(DIST, "--output", folder / "refused", *words)
        assert result.returncode == 2 and complaint in result.stdout, result.stdout
    assert not (folder / "refused").exists()


def pack(build, folder):
    """Into a folder with a file of an earlier release, and one of the user's."""
    folder.mkdir()
    for name in ("lockstep-0.tar.gz", "notes"):
        (folder / name).touch()
    (folder / "SHA256SUMS").write_text("0  lockstep-0.tar.gz\n")
    run(DIST, "--pack", build, "--only", "tarball", "--output", folder)
    tarball, = folder.glob("*.tar.gz")
    assert tarball.name.startswith(f"lockstep-{run(PROGRAM, '--version').split()[1]}-linux-")
    assert run("env", "-C", folder, "sha256sum", "--check", "SHA256SUMS").count(": OK") == 2
    assert (folder / "notes").exists()
    return tarball


def add_the_c_library(system):
    for name in ("lib", "lib64"):
        system.path(f"usr/{name}").mkdir(parents=True)
        system.path(name).symlink_to(f"usr/{name}")
    for file in run("dpkg-query", "--listfiles", f"libc6:{run('dpkg', '--print-architecture')}").splitlines():
        if ".so." in file and os.path.isfile(file):
            system.path(file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, system.path(file))


def all_licences_are_there(top, tarball):
    text = (top / "share/lockstep/licenses.txt").read_text()
    assert text == tarball.with_name(f"{top.name}.licenses.txt").read_text()
    found = run("dpkg-query", "--search", *(f"*-linux-gnu/{path.name}" for path in top.glob("lib/lockstep/bundled/*")))
    compiled_in = ["liblua5.1-0-dev", "lua-cjson-dev", "lua-bitop-dev", "libxxhash-dev"]
    for package in {*compiled_in, *re.findall(r"(?m)^[^:]+", found)}:
        version = run("dpkg-query", "--show", "--showformat=${Version}\n", package).split()[0]
        assert re.search(rf"(?m)^{re.escape(package)} +{re.escape(version)} ", text), package
        assert Path(f"/usr/share/doc/{package}/copyright").read_text().strip() in text, package
    assert "GNU LESSER GENERAL PUBLIC LICENSE" in text and Path(SOURCE, "LICENSE").read_text().strip() in text


def a_program_embeds_the_library(system):
    """It is compiled here, where the tarball has another path, so it names the library's folder itself."""
    top = system.path(system.top)
    flags = run("env", f"PKG_CONFIG_PATH={top}/lib/pkgconfig", "pkg-config", "--cflags", "--libs", "lockstep").split()
    run("cc", "-o", system.path("opt/embed"), top / "share/lockstep/examples/embed.c", *flags,
        f"-Wl,-rpath,{system.top}/lib")
    assert "run number 1" in run(*system.enter(), "/opt/embed", "embedded")


def main():
    if why := bare.obstacle():
        print(f"skipped: {why}")
        return 77
    os.umask(0o022)
    with tempfile.TemporaryDirectory() as name, bare.network() as in_network:
        folder, build = Path(name), os.environ["LOCKSTEP_BUILD"]
        bad_requests_are_refused(build, folder)
        tarball = pack(build, folder / "release")
        system = bare.System(folder / "root", in_network)
        add_the_c_library(system)
        system.unpack(tarball)
        all_licences_are_there(system.path(system.top), tarball)
        # From here on it is started through a link, as the manual installs it.
        system.path("usr/bin").mkdir()
        system.path("usr/bin/lockstep").symlink_to(f"{system.programs}/lockstep")
        system.programs = "/usr/bin"
        assert run(*system.enter(), "lockstep", "--version") == run(PROGRAM, "--version")
        bare.the_database_works(system)
        bare.only_the_c_library_is_the_systems(system)
        bare.the_systems_authorities_are_found(system, "/etc/pki/tls/certs/ca-bundle.crt")  # where Fedora has them
        bare.the_laboratory_works(system)
        a_program_embeds_the_library(system)
    print("the tarball works with the C library alone")
    return 0


if __name__ == "__main__":
    sys.exit(main())
