"""A container's memory limit that is only pretended, in a mount namespace of the test. Nothing is killed for it."""
import os
import pathlib
import subprocess
import sys


def _hierarchies() -> list[pathlib.Path]:
    mounts = map(str.split, pathlib.Path("/proc/self/mounts").read_text().splitlines())
    return [pathlib.Path(point) for _, point, kind, *_ in mounts if kind in ("cgroup", "cgroup2")]


def pretend_container(limit_bytes: int) -> None:
    """Starts the test anew in its own namespace, so call it first. Exits with 77 if that is not possible."""
    if "LOCKSTEP_PRETENDS" not in os.environ:
        unshare = ["unshare", "--mount", *([] if os.geteuid() == 0 else ["--map-root-user"])]
        if subprocess.run([*unshare, "true"], check=False).returncode != 0:
            print("this needs a mount namespace")
            sys.exit(77)
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, "LOCKSTEP_PRETENDS": "1"})
    for point in _hierarchies():
        subprocess.run(["mount", "-t", "tmpfs", "pretended", point], check=True)
    resize_container(limit_bytes)


def resize_container(limit_bytes: int) -> None:
    """Changes the pretended limit, for running processes too."""
    for point in _hierarchies():
        assert not (point / "cgroup.procs").exists(), "this is a real control group: call pretend_container first"
        for name in "memory.max", "memory.limit_in_bytes":
            (point / "next").write_text(f"{limit_bytes}\n")
            (point / "next").replace(point / name)
