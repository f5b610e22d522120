#!/usr/bin/python3
"""Calls between real processes, with kill -9 of the callee and of the caller at each of their steps (call_member.c).
Also what a directory that cannot be used is answered with, and the table of crash order against reissue strategy."""

import concurrent.futures
import contextlib
import itertools
import os
import signal
import subprocess
import tempfile
import threading
from pathlib import Path

from support.ports import free_ports

MEMBER = os.path.join(os.environ["LOCKSTEP_BUILD"], "call_member")
PATIENCE_S = 60
OK, UNKNOWN = "0", "-101"
LANES = 4
FIRST_PORT = free_ports(2 * LANES)

# Tanenbaum and van Steen, "Distributed Systems", on server crashes. Only this test knows the cells.
TABLE = """
reissue         MPC  MC(P) C(MP) PMC  PC(M) C(PM)
always          DUP  OK    OK    DUP  DUP   OK
never           OK   ZERO  ZERO  OK   OK    ZERO
when-acked      DUP  OK    ZERO  DUP  OK    ZERO
when-not-acked  OK   ZERO  OK    OK   DUP   OK
"""


@contextlib.contextmanager
def members(lane):
    """Gives a folder, and a function that starts a member in it. All are killed in the end."""
    started = []
    port = FIRST_PORT + 2 * lane

    def start(role, step=0, data=None):
        data = data or ("callee" if role == "callee" else "caller")
        command = [MEMBER, role, f"1=127.0.0.1:{port},2=127.0.0.1:{port + 1}", f"{folder}/{data}", str(step)]
        started.append(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        return started[-1]

    with tempfile.TemporaryDirectory() as folder:
        try:
            yield Path(folder), start
        finally:
            for process in started:
                process.kill()
                process.communicate()


def lines(process):
    return [line.split() for line in process.communicate(timeout=PATIENCE_S)[0].splitlines()]


def judge(said, did, what):
    """What the callers and the callees have printed. Returns the letters that have taken effect."""
    assert said and said[-1][0] == "state", f"{what}: {said}"
    state = "".join(said[-1][1:])
    assert len(set(state)) == len(state), f"{what}: RPC-EO: the state is {state}"
    assert did.count(["executes", "m"]) <= 1, f"{what}: RPC-AMO: {did}"
    for letter, status, *place in (line for line in said if line[0] in "abcm"):
        assert status == OK or (letter, status) == ("m", UNKNOWN), f"{what}: {said}"
        assert status != OK or letter in state, f"{what}: {letter} has returned, and the state is {state}"
        assert not place or state[int(place[0])] == letter, f"{what}: RPC-CORR: {said}"
    return state


def kill_callee(lane, step):
    """False: it has fewer steps."""
    with members(lane) as (_, start):
        callees = [start("callee", step)]
        caller = start("caller")
        over = threading.Event()

        def restart():
            callees[0].wait()
            if not over.is_set():
                callees.append(start("callee"))

        watcher = threading.Thread(target=restart)
        watcher.start()
        try:
            said = lines(caller)
        finally:
            over.set()
            callees[0].terminate()
            watcher.join()
        callees[-1].terminate()
        did = [line for callee in callees for line in lines(callee)]
        state = judge(said, did, f"callee killed at step {step}")
        assert set("abc") <= set(state), f"callee killed at step {step}: the state is {state}"
        return callees[0].returncode == -signal.SIGKILL


def kill_caller(lane, step):
    """The reader ends only when its former life's orphan is gone: ORPH-1."""
    with members(lane) as (_, start):
        callee, caller = start("callee"), start("caller", step)
        said = lines(caller) + lines(start("reader"))
        callee.terminate()
        did = lines(callee)
        judge(said, did, f"caller killed at step {step}")
        assert did.count(["executes", "h"]) == did.count(["aborts", "h"]), f"caller killed at {step}: ORPH-3: {did}"
        return caller.returncode == -signal.SIGKILL


def at_every_step(trial):
    def in_lane(lane):
        return next(step for step in itertools.count(1 + lane, LANES) if not trial(lane, step))

    with concurrent.futures.ThreadPoolExecutor(LANES) as pool:
        steps = min(pool.map(in_lane, range(LANES))) - 1
    assert steps >= 30, f"{trial.__name__}: only {steps} steps were seen"
    print(f"{trial.__name__}: at each of {steps} steps")


def directories_that_cannot_be_used():
    def refused(process, says):
        error = process.communicate(timeout=PATIENCE_S)[1]
        assert process.returncode == 1 and says in error, error

    with members(0) as (folder, start):
        callee = start("callee")
        lines(start("caller"))
        refused(start("reader", data="callee"), "is in use")
        callee.kill()
        callee.wait()
        refused(start("reader", data="callee"), "belongs to another station")
        refused(start("reader", data="no/such"), "No such file or directory")
        journal = folder / "callee" / "calls"
        journal.write_bytes(b"x" * 100)
        refused(start("callee"), "is damaged")
        journal.write_bytes(b"")
        refused(start("callee"), "cannot be read")


def table_of_reissue():
    out = subprocess.run([os.environ["LOCKSTEP_PROGRAM"], "run", "call-reissue-table"], capture_output=True, text=True,
                         check=True).stdout
    found = [line.split("| ")[1].split() for line in out.splitlines() if "| " in line]
    assert found == [line.split() for line in TABLE.strip().splitlines()], out


if __name__ == "__main__":
    table_of_reissue()
    directories_that_cannot_be_used()
    at_every_step(kill_callee)
    at_every_step(kill_caller)
