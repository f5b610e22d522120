#!/usr/bin/python3
# test: long alone unsanitized with=fuzz timeout=900
"""Runs each fuzz target, of fuzz/ and of the fronts, on its checked-in corpus, and the canary, which must be found.

The large targets get FUZZ_SECONDS (10) each, and the others a third of that. New inputs are kept in the build folder,
which is that of the preset `fuzz`.
"""

import concurrent.futures
import os
import pathlib
import subprocess
import sys

SOURCE = pathlib.Path(os.environ.get("LOCKSTEP_SOURCE") or pathlib.Path(__file__).resolve().parent.parent)
BUILD = pathlib.Path(os.environ.get("LOCKSTEP_BUILD") or SOURCE / "build-fuzz")
SECONDS = int(os.environ.get("FUZZ_SECONDS", "10"))
LARGE_TARGETS = ["resp", "peer", "peer_paxos", "peer_pbft", "wal", "kv"]
TARGET_FILES = [*SOURCE.glob("fuzz/*_fuzz.c"), *SOURCE.glob("src/front/*/*_fuzz.c")]
SMALL_TARGETS = sorted({path.name.removesuffix("_fuzz.c") for path in TARGET_FILES} - {*LARGE_TARGETS, "canary"})
CANARY_SECONDS = 60


def run(command, **options):
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)


def fuzz(name, seconds):
    found = BUILD / "inputs" / name
    crashes = BUILD / "crashes"
    for folder in (found, crashes):
        folder.mkdir(parents=True, exist_ok=True)
    corpus = SOURCE / "fuzz" / "corpus" / name
    command = [str(BUILD / "fuzz" / (name + "_fuzz")), str(found)]
    if corpus.is_dir():
        command.append(str(corpus))
    command += [f"-max_total_time={seconds}", "-timeout=20", "-rss_limit_mb=4096", "-print_final_stats=1", "-seed=1",
                f"-artifact_prefix={crashes}/{name}-"]
    result = run(command, timeout=seconds + 240)
    runs = [line.split(":")[-1].strip() for line in result.stdout.splitlines() if "number_of_executed_units" in line]
    return name, result.returncode, runs[0] if runs else "?", result.stdout


def main():
    failed = False
    with concurrent.futures.ThreadPoolExecutor(max_workers=os.cpu_count()) as pool:
        results = list(pool.map(lambda name: fuzz(name, SECONDS), LARGE_TARGETS))
        results += pool.map(lambda name: fuzz(name, max(1, SECONDS // 3)), SMALL_TARGETS)
    for name, status, runs, output in results:
        print(f"{name}: {runs} inputs: {'ok' if status == 0 else 'FAILED'}")
        if status != 0:
            failed = True
            print(output[-6000:])
    name, status, runs, _ = fuzz("canary", CANARY_SECONDS)
    print(f"{name}: {'found' if status != 0 else 'NOT FOUND: the fuzzer does not work'}")
    return 1 if failed or status == 0 else 0


if __name__ == "__main__":
    sys.exit(main())
