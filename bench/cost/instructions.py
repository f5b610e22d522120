"""The simulator's instructions for an event, counted by callgrind, beside those of an earlier build."""

import os
import re
import shutil
import subprocess
import tempfile

from .servers import Bench, Failure

BASE_COMMIT = "0be514eb"
RUN = ["sim", "raft", "--seeds", "1..20", "--time", "20s", "--jobs", "1"]
# Callgrind counts `rep stosb` and `rep movsb` once for each byte. With these settings glibc does not use them.
NO_REP = "glibc.cpu.x86_rep_stosb_threshold=0x7fffffff:glibc.cpu.x86_rep_movsb_threshold=0x7fffffff"
WAYS = {"as callgrind counts": "", "without `rep` in memset and memcpy": NO_REP}


def count(program: str, tunables: str) -> float:
    """Instructions for an event. `lockstep` replaces itself with the laboratory, so callgrind must follow it."""
    with tempfile.TemporaryDirectory() as folder:
        run = subprocess.run(["valgrind", "--tool=callgrind", "--trace-children=yes",
                              f"--callgrind-out-file={folder}/%p", program, *RUN],
                             env={**os.environ, "GLIBC_TUNABLES": tunables}, capture_output=True, text=True,
                             timeout=1800, check=False)
    events = re.search(r"(\d+) events,", run.stdout)
    instructions = re.findall(r"Collected : (\d+)", run.stderr)
    if run.returncode != 0 or events is None or not instructions:
        raise Failure(f"{program} under callgrind: {run.stdout.strip()} {run.stderr.strip()}")
    return sum(map(int, instructions)) / int(events[1])


def profile_setting(program: str) -> str | None:
    """LOCKSTEP_PROFILE of the program's build tree; None unless that is an optimised one."""
    try:
        with open(os.path.join(os.path.dirname(program), "CMakeCache.txt"), encoding="utf-8") as file:
            settings = dict(re.findall(r"^(LOCKSTEP_\w+):\w+=(.*)$", file.read(), re.MULTILINE))
    except FileNotFoundError:
        return None
    return settings.get("LOCKSTEP_PROFILE") if settings.get("LOCKSTEP_LTO") == "ON" else None


def build_base(bench: Bench, source: str, cache: str) -> str | None:
    """The base commit's program, optimised like the measured one and kept in the cache. None: it cannot be built."""
    profile = profile_setting(bench.options.program)
    if profile is None:
        return None
    program = os.path.join(cache, "lockstep", f"lockstep-{BASE_COMMIT}-profile-{profile.lower()}")
    if os.path.exists(program):
        return program
    if shutil.which("git") is None:
        return None
    archive = subprocess.run(["git", "-C", source, "archive", BASE_COMMIT], capture_output=True, check=False)
    if archive.returncode != 0:
        return None
    bench.say(f"instructions: building commit {BASE_COMMIT} as {program}, which takes some minutes")
    os.makedirs(os.path.dirname(program), exist_ok=True)
    with tempfile.TemporaryDirectory(dir=os.path.dirname(program)) as folder:
        subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
        for arguments in (["--preset", "release", f"-DLOCKSTEP_PROFILE={profile}"],
                          ["--build", "--preset", "release", "--target", "lockstep"]):
            subprocess.run(["cmake", *arguments], cwd=folder, stdout=subprocess.DEVNULL, check=True)
        os.rename(os.path.join(folder, "build-release", "lockstep"), program)
    return program


def measure(bench: Bench, source: str, cache: str) -> None:
    if shutil.which("valgrind") is None:
        bench.say("the section instructions is left out: it needs valgrind")
        return
    base = bench.options.base or build_base(bench, source, cache)
    if base is None:
        bench.say(f"instructions: no ratio, which needs --base, or an optimised build tree and commit {BASE_COMMIT}")
    rows = []
    for way, tunables in WAYS.items():
        bench.say(f"instructions: {way}")
        own = count(bench.options.program, tunables)
        rows.append([way, f"{own:,.0f}"])
        if base is not None:
            other = count(base, tunables)
            rows[-1] += [f"{other:,.0f}", f"{own / other:.2f}"]
    base_name = "the other build" if bench.options.base else f"commit {BASE_COMMIT}"
    bench.section("The simulator's instructions",
                  f"The table shows the instructions for one event of `lockstep {' '.join(RUN)}`, with all its checks. "
                  "Callgrind counts a `rep` instruction once for each byte, which overstates the cost of clearing "
                  "memory. So in the second row the C library uses vector instructions instead.",
                  ["instructions for an event", "this build", *([base_name, "ratio"] if base else [])], rows)
