"""The two images, as archives for `docker load` and `podman load`.

They hold what the Containerfile's do, but are put together without an engine and without running a program of theirs,
so any user can make both architectures. Debian's packages are only unpacked, and `configure` does the little that
their scripts would do and that matters here. There is no apt.
"""
import datetime
import platform
import shutil
from pathlib import Path

from packing import containerfile, licences
from packing.archive import compress, write_tar
from packing.build import SOURCE, Build
from packing.commands import Failure, run
from packing.system import System, is_elf, needed_by

# The shell and its tools. The last one keeps apt from adding Perl in order to merge /usr.
BASE_PACKAGES = ["?essential", "mawk", "usr-is-merged"]
SEARCH_PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
UMOCI_OPTIONS = {"USER": "user", "WORKDIR": "workingdir", "VOLUME": "volume", "ENV": "env", "EXPOSE": "exposedports",
                 "ENTRYPOINT": "entrypoint", "CMD": "cmd"}


def check_machine() -> None:
    """The programs are linked against this machine's release of Debian, and the images get its packages."""
    release = platform.freedesktop_os_release()
    base = containerfile.argument("BASE")
    if not base.startswith(f"{release['ID']}:{release.get('VERSION_ID')}-"):
        raise Failure(f"the images are made of {base}, and this machine has {release['PRETTY_NAME']}. "
                      "Make them on that release, or give --only tarball --only debs for files that need this one.")


def configure(root: Path, user: str, home: str) -> None:
    share = root / "usr/share"
    group = user.split(":")[1]
    for name, line in (("passwd", f"lockstep:x:{user}::{home}:/bin/sh"), ("group", f"lockstep:x:{group}:")):
        (root / "etc" / name).write_text((share / f"base-passwd/{name}.master").read_text() + line + "\n")
    shutil.copy(share / "libc-bin/nsswitch.conf", root / "etc")
    (root / "usr/bin/awk").symlink_to("mawk")
    (root / "usr/bin/which").symlink_to("which.debianutils")
    authorities = sorted(share.glob("ca-certificates/*/*.crt"))
    (root / "etc/ca-certificates.conf").write_text("".join(f"{file.parent.name}/{file.name}\n" for file in authorities))
    bundle = "".join(f"{file.read_text().strip()}\n" for file in authorities)
    (root / "etc/ssl/certs/ca-certificates.crt").write_text(bundle)
    for name in ("tmp", "var/tmp"):
        (root / name).chmod(0o1777)
    (root / home.lstrip("/")).mkdir()


def slim(root: Path) -> None:
    """Removes the manuals and translations, and keeps the licences."""
    for name in ("man", "info", "locale", "lintian"):
        shutil.rmtree(root / "usr/share" / name)
    for path in list(root.glob("usr/share/doc/**/*")):
        if not path.is_dir() and path.name != "copyright":
            path.unlink()
    (root / ".packages").unlink()  # a note of tools/sysroot


def copy_files(build: Build, stage: containerfile.Stage, system: System, layer: Path) -> None:
    for source, target in stage.copies:
        place = layer / target.lstrip("/")
        if (SOURCE / source).is_dir():
            shutil.copytree(SOURCE / source, place, copy_function=shutil.copyfile)
            continue
        place.mkdir(parents=True, exist_ok=True)
        file = place / Path(source).name
        run(build.cache["CMAKE_STRIP"], "-o", file, build.folder / source.removeprefix("build-release/"))
    for file in filter(is_elf, layer.rglob("*")):
        for soname in needed_by(file):
            system.library(soname, file)  # fails if the Containerfile lacks its package


def pack(build: Build, work: Path, folder: Path) -> None:
    server, everything = containerfile.stages()
    (user,), (home,) = server.settings["USER"], server.settings["WORKDIR"]
    root, image = work / "debian", f"{work}/layout:image"
    created = datetime.datetime.fromtimestamp(build.time, datetime.UTC).isoformat()

    def add_layer(layer: Path) -> None:
        write_tar(layer, work / "layer.tar", build.time, {home.lstrip("/"): int(user.split(":")[0])})
        run("umoci", "raw", "add-layer", "--image", image, "--history.created", created,
            "--history.created_by", f"tools/dist: {layer.name}", work / "layer.tar")

    run(SOURCE / "tools/sysroot", root, build.architecture, *BASE_PACKAGES, *containerfile.argument("PACKAGES").split())
    system = System(root, build.architecture)
    contents = build.compiled_in() + system.packages()
    configure(root, user, home)
    slim(root)
    run("umoci", "init", "--layout", work / "layout")
    run("umoci", "new", "--image", image)
    run("umoci", "config", "--image", image, "--no-history", "--created", created, "--architecture", build.architecture,
        "--os", "linux", "--config.env", SEARCH_PATH,
        "--config.label", f"org.opencontainers.image.version={build.version}")
    add_layer(root)

    for title, stage in (("lockstep-server", server), ("lockstep", everything)):
        name, layer = f"{title}-{build.version}-image-{build.architecture}", work / title
        copy_files(build, stage, system, layer)
        text = licences.text(name, contents)
        (layer / "usr/local/share/lockstep").mkdir(parents=True, exist_ok=True)
        for file in (layer / "usr/local/share/lockstep/licenses.txt", folder / f"{name}.licenses.txt"):
            file.write_text(text, encoding="utf-8")
        add_layer(layer)
        run("umoci", "config", "--image", image, "--no-history",
            "--config.label", f"org.opencontainers.image.title={title}",
            *(f"--config.{UMOCI_OPTIONS[key]}={word}{'/tcp' if key == 'EXPOSE' else ''}"
              for key, words in stage.settings.items() for word in words))
        run("skopeo", "copy", "--quiet", "--additional-tag", f"{title}:latest", f"oci:{image}",
            f"docker-archive:{work}/{title}.tar:{title}:{build.version}")
        # Debian 12's Podman cannot load what gzip has compressed, and its Docker knows no zstd.
        compress(work / f"{title}.tar", folder / f"{name}.tar.xz")
