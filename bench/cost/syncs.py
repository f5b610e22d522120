"""The syncs that a write costs when it comes alone, as strace sees them."""

import os
import re
import statistics
import subprocess
import time
from contextlib import ExitStack

from .servers import Bench, Client, Failure, System

PAUSES_S = {0.1: 50, 1: 8, 6: 2}  # and how many writes follow each other with that pause
SETTLE_S = 6  # by then a node has synced all that it ever will
# The log's files are opened with O_DSYNC, so each write to one is a sync.
SYNC = re.compile(r"^\d+ +(f(data)?sync\(|pwrite\w*\(\d+<[^>]*/log-)", re.MULTILINE)


def count(system: System, pause_s: float, writes: int) -> list[int]:
    """For each node."""
    client = Client(system.port())
    time.sleep(SETTLE_S)
    with ExitStack() as stack:
        tracers = []
        for pid in system.pids():
            trace = stack.enter_context(open(os.memfd_create("trace"), encoding="utf-8", errors="replace"))
            tracer = stack.enter_context(subprocess.Popen(
                ["strace", "-f", "-y", "-s", "0", "-e", "trace=fsync,fdatasync,/^pwrite", "-p", str(pid), "-o",
                 f"/dev/fd/{trace.fileno()}"], pass_fds=[trace.fileno()], stderr=subprocess.PIPE, text=True))
            stack.callback(tracer.terminate)
            assert tracer.stderr is not None
            if "attached" not in (said := tracer.stderr.readline()):
                raise Failure(said.strip())
            tracers.append((tracer, trace))
        for _ in range(writes):
            client.expect("SET alone 1", "OK")
            time.sleep(pause_s)
        for tracer, _ in tracers:
            tracer.terminate()
            tracer.wait()
        counts = [len(SYNC.findall(trace.read())) for _, trace in tracers]
    return counts


def measure(bench: Bench, lockstep: type[System]) -> None:
    rows = []
    with bench.running(lockstep) as system:
        for pause_s, writes in PAUSES_S.items():
            bench.say(f"syncs: pauses of {pause_s} s")
            counts = count(system, pause_s, writes)
            rows.append([f"{pause_s} s", str(writes), f"{statistics.mean(counts) / writes:.2f}",
                         f"{max(counts) / writes:.2f}"])
    bench.section(
        "Syncs for a write that comes alone",
        "One client sends a SET to the leader of three nodes, and pauses after each. strace counts each node's calls "
        "of `fsync` and `fdatasync`, and its writes to the log, which are synchronous. A node whose log has rested for "
        "5 s syncs [its note of the log's end](../operating/repair.md#an-unreadable-last-write) once.",
        ["pause", "writes", "syncs per write and node", "at the node with the most"], rows)
