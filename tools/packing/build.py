"""The build from which the files of one architecture are packed."""
import os
import re
from pathlib import Path

from packing.commands import Failure, output, run
from packing.system import TRIPLETS, Package, System

SOURCE = Path(__file__).resolve().parents[2]
ARCHITECTURES = list(TRIPLETS)
PRODUCTS = ["lockstep", "lockstep-lab", "lessons.so", "lockstep-postgresql.so", "liblockstep.so", "liblockstep.a",
            "liblockstep-check.so", "liblockstep-check.a"]
LUA = {"LOCKSTEP_LUA51": "liblua5.1-0-dev", "LOCKSTEP_LUA_CJSON": "lua-cjson-dev",
       "LOCKSTEP_LUA_BITOP": "lua-bitop-dev"}


class Build:
    def __init__(self, folder: Path) -> None:
        self.folder = folder.resolve()
        for name in ["CMakeCache.txt", *PRODUCTS]:
            file = self.folder / name
            if not file.is_file() or file.stat().st_size == 0:  # the linker leaves it empty while it works
                raise Failure(f"{folder} has no {name}. Run make (for build) or make release (for build-release), "
                              "or leave out --pack.")
        self.cache: dict[str, str] = dict(re.findall(r"(?m)^(\w+):\w+=(.*)$", (folder / "CMakeCache.txt").read_text()))
        self.version = self.cache["CMAKE_PROJECT_VERSION"]
        is_arm = "AArch64" in output("readelf", "--file-header", self.folder / "lockstep")
        self.architecture = "arm64" if is_arm else "amd64"
        self.system = System(Path(self.cache.get("LOCKSTEP_SYSROOT", "/")), self.architecture)
        # Packed files carry the time of the commit, so that packing again gives the same bytes.
        self.time = int(output("git", "-C", SOURCE, "log", "-1", "--no-show-signature", "--format=%ct")
                        if (SOURCE / ".git").exists() else
                        output("dpkg-parsechangelog", "--file", SOURCE / "debian/changelog", "--show-field=Timestamp"))

    def compiled_in(self) -> list[Package]:
        """The packages whose code is inside our own programs and libraries."""
        packages = self.system.packages("libxxhash-dev")
        for option, name in LUA.items():
            if option in self.cache:
                packages += self.system.owners([Path(self.cache[option])])
            else:  # the build has compiled that package's source
                packages += self.system.packages(name)
        if llhttp := self.cache.get("LOCKSTEP_LLHTTP_SOURCE"):
            # A cross build takes these C files from this machine too.
            packages += System(Path("/"), self.architecture).owners([Path(llhttp, "llhttp.c")])
        return packages


def compile_release(architecture: str, is_native: bool) -> Build:
    """Builds as `make release` does, with the hardening of Debian's packages."""
    def flags(name: str) -> str:
        return output("dpkg-buildflags", "--get", name, DEB_BUILD_MAINT_OPTIONS="hardening=+all",
                      DEB_HOST_ARCH=architecture, DEB_BUILD_PATH=str(SOURCE))

    folder = SOURCE / f"build-dist-{architecture}"
    has_profile = is_native and os.environ.get("PROFILE") != "no"
    print(f"tools/dist: compiling for {architecture} in {folder}", flush=True)
    output("cmake", "-S", SOURCE, "-B", folder, "--preset", "release" if is_native else architecture,
           f"-DLOCKSTEP_PROFILE={'ON' if has_profile else 'OFF'}",
           f"-DCMAKE_C_FLAGS={flags('CFLAGS')} {flags('CPPFLAGS')}",
           *(f"-DCMAKE_{kind}_LINKER_FLAGS={flags('LDFLAGS')}" for kind in ("EXE", "SHARED", "MODULE")))
    run("cmake", "--build", folder)
    return Build(folder)
