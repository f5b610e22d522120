#!/usr/bin/python3
# test: extra builds unsanitized timeout=7200 --only make
# test: extra online unsanitized after=dist_test_make timeout=1800 --only files
# test: extra online unsanitized after=dist_test_make timeout=3600 --only debian12
# test: extra online unsanitized after=dist_test_make timeout=3600 --only debian13
# test: extra online unsanitized after=dist_test_make timeout=1800 --only images
# test: extra online unsanitized after=dist_test_make timeout=1800 --only arm64
"""Makes a release, and uses its files as somebody would who has downloaded them.

usage: dist_test.py --only PART [--folder FOLDER]    FOLDER has the files of `make dist`, such as build-dist

make       makes them, without a profile
files      the checksums and licences, and the packages for arm64 beside those for x86-64
debian12,  on a new system from debootstrap: the tarball with the base system alone, the tutorial with redis-cli, and
debian13   `make up` from the source
images     the images for x86-64, also under the compose file of containers_test.py
arm64      the tarball and the images for arm64, under qemu
"""
import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import manual_commands_test
from support import bare
from support.bare import attempt, run, serving
from support.program import SOURCE
from support.waiting import until

VERSION = re.search(r'"(.+)"', Path(SOURCE, "src/base/version.h").read_text())[1]
PACKAGES = ("lockstep", "lockstep-server", "liblockstep0", "liblockstep-dev")
SIMULATION = ("sim", "raft", "--seeds", "1..2", "--time", "2s")


def tarball(folder, architecture):
    return folder / f"lockstep-{VERSION}-linux-{architecture}.tar.gz"


def make(folder, *_):
    subprocess.run(["make", "-C", SOURCE, "dist", "PROFILE=no", f"ARGS=--output {folder}"], check=True)


def files(folder, work, _):
    checked = set(re.findall(r"(.*): OK", run("env", "-C", folder, "sha256sum", "--check", "SHA256SUMS")))
    assert checked == {file.name for file in folder.iterdir()} - {"SHA256SUMS"}
    assert len(archives := list(folder.glob("*.tar.?z"))) == 6, archives
    for archive in archives:
        text = archive.with_suffix("").with_suffix(".licenses.txt").read_text()
        of_images = ["rclone", "libc6"] if "image" in archive.name else []
        for package in ("libssl3", "lua-cjson-dev", "node-llhttp", *of_images):
            assert re.search(rf"(?m)^{package} +\d", text), (archive, package)
    for package in PACKAGES:
        (x86,), (arm,) = (folder.glob(f"{package}_{VERSION}*_{each}.deb") for each in ("amd64", "arm64"))
        for field in ("Version", "Depends", "Suggests", "Built-Using"):
            ours, theirs = (re.sub(r" \(.*?\)", "", run("dpkg-deb", "--field", deb, field)) for deb in (x86, arm))
            assert ours == theirs, (package, ours, theirs)
        run("dpkg-deb", "--extract", x86, work / "amd64")
        run("dpkg-deb", "--extract", arm, work / "arm64")
    ours, theirs = ({re.sub(r"\w+-linux-gnu", "", str(path.relative_to(work / each)))
                     for path in (work / each).rglob("*")}
                    for each in ("amd64", "arm64"))
    assert ours == theirs, ours ^ theirs
    (x86,), (arm,) = ((work / each).rglob("lockstep.pc") for each in ("amd64", "arm64"))
    assert x86.read_text().replace("x86_64", "aarch64") == arm.read_text()
    assert "AArch64" in run("readelf", "--file-header", work / "arm64/usr/bin/lockstep")
    run("tar", "-xzf", tarball(folder, "arm64"), "-C", work / "arm64")
    assert attempt("grep", "-rlE", r"build-[a-z0-9-]*/sysroot/", work / "arm64").stdout == ""
    run("lintian", "--fail-on", "error,warning", *(deb for deb in folder.glob("*.deb") if "dbgsym" not in deb.name))


def new_debian(suite, root, in_network):
    """From the mirror of this machine's apt, and with its settings for fetching."""
    mirror = run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Origin: Debian", "Label: Debian").split()[0]
    run("debootstrap", "--variant=minbase", suite, root, mirror)
    names = ("http", "https", "Check-Valid-Until", "Check-Date")
    settings = run("apt-config", "dump", *(f"Acquire::{name}" for name in names))
    (root / "etc/apt/apt.conf.d/fetching").write_text(settings + "\n")
    (root / "etc/dpkg/dpkg.cfg.d/quick").write_text("force-unsafe-io\n")
    shutil.copy("/etc/hosts", root / "etc")
    return bare.System(root, in_network)


def debian(suite, folder, work, in_network):
    system = new_debian(suite, work / "root", in_network)
    as_root = system.enter(user=0, online=True)
    install = [*as_root, "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "install", "-y", "--no-install-recommends"]
    system.unpack(tarball(folder, "amd64"))
    assert run(*system.enter(), "lockstep", "--version").startswith(f"lockstep {VERSION} ")
    bare.the_database_works(system)
    bare.only_the_c_library_is_the_systems(system)
    bare.the_laboratory_works(system)
    print(f"{suite}: the tarball runs on the base system", flush=True)

    run(*as_root, "apt-get", "update")
    run(*install, "redis-tools")
    tutorial = system.path(f"{system.top}/share/lockstep/docs/tutorial.md").read_text()
    manual_commands_test.OWN_NETWORK = True
    count = manual_commands_test.run_section(tutorial, system.path(bare.HOME), system.enter())
    assert count > 20
    print(f"{suite}: the tutorial's {count} commands do what it says", flush=True)

    # The tarball's OpenSSL now reads the configuration of the system's, which may be newer.
    run(*install, "ca-certificates")
    bare.the_systems_authorities_are_found(system, "/etc/ssl/certs/ca-certificates.crt")

    system.programs = "/usr/bin"
    run("git", "-C", SOURCE, "checkout-index", "--all", f"--prefix={system.path('source')}/")
    run(*install, "make")
    shutil.copy(shutil.which("micromamba"), system.path("usr/bin"))
    shutil.copy("/etc/ssl/certs/ca-certificates.crt", system.path("etc/ssl/certs"))  # a mirror may have its own
    system.programs = run(*as_root, "/source/tools/setup-conda", "compiler").splitlines()[-1]
    run(*as_root, "make", "-C", "/source", "setup-build")  # the first step of `make up`, whose nodes get no network
    with serving(*system.enter(user=0), "make", "-C", "/source", "up", seconds=3000):
        bare.stores_by_script([*system.enter(), "redis-cli"], "7001", "7003")
    print(f"{suite}: make up works")


class Image:
    """Podman loads and unpacks it. Its commands run in namespaces, as its user and with its variables."""

    def __init__(self, name, architecture, folder, work, in_network):
        podman = ["podman", "--root", work / "images", "--runroot", work / "run", "--tmpdir", work / "podman",
                  "--storage-driver", "vfs", "--events-backend", "none", "--cgroup-manager", "cgroupfs"]
        run(*podman, "load", "--input", folder / f"{name}-{VERSION}-image-{architecture}.tar.xz")
        image, = json.loads(run(*podman, "image", "inspect", name))
        assert (image["Architecture"], image["Os"]) == (architecture, "linux")
        assert {tag.rpartition("/")[2] for tag in image["RepoTags"]} == {f"{name}:{VERSION}", f"{name}:latest"}
        config = image["Config"]
        assert {key: config[key] for key in ("User", "Entrypoint", "Cmd", "WorkingDir", "Volumes")} == {
            "User": "7001:7001", "Entrypoint": ["lockstep"], "Cmd": ["server"], "WorkingDir": "/data",
            "Volumes": {"/data": {}}}
        assert set(config["ExposedPorts"]) == {"7001/tcp", "8081/tcp", "17001/tcp"}
        self.root = Path(run(*podman, "image", "mount", name))
        variables = [*config["Env"], "LOCKSTEP_LOG_SIZE=16mb", f"LOCKSTEP_REQUEST_TIMEOUT={bare.PATIENCE_S}s"]
        self.enter = [*in_network, *bare.inside(self.root, 7001, "/data", variables)]
        self.emulator = []

    def add_qemu(self):
        """It and this machine's libraries get places that an image for arm64 leaves free."""
        self.emulator = [shutil.which("qemu-aarch64")]
        for file in self.emulator + re.findall(r"/\S+", run("ldd", *self.emulator)):
            (self.root / file[1:]).parent.mkdir(exist_ok=True)
            shutil.copy(file, self.root / file[1:])

    def command(self, program, *words):
        return [*self.enter, *self.emulator, program, *words]

    def keeps_its_data(self):
        node = self.command("/usr/local/bin/lockstep", "server", "--requirepass", "secret")
        redis_cli = self.command("/usr/bin/redis-cli", "--no-auth-warning", "-a", "secret")
        with serving(*node, ready="has started") as process:
            bare.stores_by_script(redis_cli, "7001", "7001")
            run(*self.command("/usr/bin/curl", "--fail", "http://127.0.0.1:8081/readyz"))
        assert process.returncode == 0
        assert run(*self.command("/usr/bin/id")).startswith("uid=7001(lockstep) gid=7001(lockstep)")
        assert "identity" in run(*self.command("/usr/bin/rclone", "lsf", "/data"))
        with serving(*node, ready="has started"):
            until("the key is back", lambda: attempt(*redis_cli, "-p", "7001", "GET", "key").stdout == "[4]\n",
                  bare.PATIENCE_S)


def images(folder, work, in_network):
    server, everything = (Image(name, "amd64", folder, work, in_network) for name in ("lockstep-server", "lockstep"))
    server.keeps_its_data()
    assert "this needs the laboratory" in attempt(*server.command("lockstep", *SIMULATION)).stdout
    run(*server.command("bash", "-ec", r"""
        openssl verify /usr/share/ca-certificates/mozilla/ISRG_Root_X1.crt
        dpkg-query --show rclone | awk '{ print $2 }' | grep '^[0-9]'
        touch /tmp/file; which lockstep; test -s /usr/local/share/lockstep/licenses.txt
        test -z "$(find /usr /etc ! -type l \( -perm /6000 -o -writable \))" """))
    assert "2 runs, 0 violations" in run(*everything.command("lockstep", *SIMULATION))
    run(*everything.command("lockstep", "run", "checkpoints-domino"))
    run(*everything.command("lockstep", "new", "exercise"))
    with serving(*everything.command("lockstep", "up", "--protocol", "pbft", "--nodes", "4")):
        bare.stores_by_script(everything.command("redis-cli"), "7001", "7001")
    for name in ("hosts", "resolv.conf"):  # an engine makes these
        (server.root / "etc" / name).touch()
    run("env", f"LOCKSTEP_PROGRAM={server.root}/usr/local/bin/lockstep", sys.executable,
        Path(SOURCE, "tests/containers_test.py"), "--root", server.root)


def arm64(folder, work, in_network):
    """The kernel knows no arm64 programs, so each is started through qemu, and none can start another."""
    qemu = shutil.which("qemu-aarch64")
    events = re.compile(r"2 runs, 0 violations, \d+ events")
    for architecture in ("amd64", "arm64"):
        run("tar", "-xzf", tarball(folder, architecture), "-C", work)
    x86, arm = (work / f"lockstep-{VERSION}-linux-{each}" for each in ("amd64", "arm64"))
    expected = events.search(run(x86 / "bin/lockstep", *SIMULATION))[0]

    run(Path(SOURCE, "tools/sysroot"), work / "libc", "arm64", "libc6")
    emulated = [*in_network, qemu, "-L", work / "libc"]
    assert run(*emulated, arm / "bin/lockstep", "--version").startswith(f"lockstep {VERSION} ")
    assert expected in run(*emulated, arm / "libexec/lockstep/lockstep-lab", *SIMULATION)
    with serving(*emulated, arm / "bin/lockstep", "server", "--data", work / "data", "--listen", "127.0.0.1:7001",
                 "--log-size", "16mb", "--participant", f"shop host={work}", ready="has started"):
        bare.stores_by_script([*in_network, "redis-cli"], "7001", "7001")

    server, everything = (Image(name, "arm64", folder, work, in_network) for name in ("lockstep-server", "lockstep"))
    server.add_qemu()
    server.keeps_its_data()
    everything.add_qemu()
    assert expected in run(*everything.command("/usr/local/libexec/lockstep/lockstep-lab", *SIMULATION))


PARTS = {"make": make, "files": files, "debian12": lambda *rest: debian("bookworm", *rest),
         "debian13": lambda *rest: debian("trixie", *rest), "images": images, "arm64": arm64}


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--only", choices=PARTS, required=True)
    parser.add_argument("--folder", type=Path, default=Path(os.environ.get("LOCKSTEP_BUILD", "."), "dist"))
    arguments = parser.parse_args()
    if why := bare.obstacle():
        print(f"skipped: {why}")
        return 77
    os.umask(0o022)
    run(Path(SOURCE, "tools/setup"), "dist-test")
    with tempfile.TemporaryDirectory(prefix="dist-") as work, bare.network() as in_network:
        PARTS[arguments.only](arguments.folder.resolve(), Path(work), in_network)
    print(f"{arguments.only}: right")
    return 0


if __name__ == "__main__":
    sys.exit(main())
