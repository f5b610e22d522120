"""What the tests with real failures share: the times that healing took, their options, and their verdict."""
from __future__ import annotations

import argparse
import os
import shutil
import signal
import statistics
import sys
import tempfile
import time
from typing import Callable, Sequence

from support.cluster import Node
from support.program import PROGRAM


class Times:
    """How long it took until all was well again, by the kind of fault."""

    def __init__(self) -> None:
        self.took: dict[str, list[float]] = {}

    def add(self, kind: str, nodes: Sequence[Node], since: float, what: str) -> None:
        """`since`: of time.monotonic()."""
        seconds = time.monotonic() - since
        self.took.setdefault(kind, []).append(seconds)
        print(f"{kind} (node {', '.join(str(node.number) for node in nodes)}): {what} after {seconds:.2f} s",
              flush=True)

    def too_long(self, within_s: float) -> list[str]:
        """Complaints, if there is a limit."""
        return [f"{kind}: {statistics.median(took):.2f} s in the median until all was well, not {within_s} s"
                for kind, took in self.took.items() if within_s > 0 and statistics.median(took) > within_s]


# ---- what the tests' command lines share ----


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--protocol", default="raft", choices=["raft", "paxos", "pbft"],
                        help="by which the nodes agree (raft)")
    parser.add_argument("--seed", type=int, default=None, help="default: LOCKSTEP_SEED, else 1")
    parser.add_argument("--keep", action="store_true", help="keep data, logs and history")


def chosen_seed(options: argparse.Namespace) -> int:
    """The seed, with the command that replays it."""
    seed = options.seed or int(os.environ.get("LOCKSTEP_SEED") or 1)
    others = [f"--{name} {value}" for name, value in vars(options).items() if value and name not in ("seed", "keep")]
    print(f"seed {seed}; replay with: tests/{os.path.basename(sys.argv[0])} {' '.join(others)} --seed {seed}",
          flush=True)
    return seed


def judged(options: argparse.Namespace, run: Callable[[str], list[str]]) -> None:
    """Runs a test in a folder of its own and ends with its verdict; the folder stays if there are complaints."""
    name = os.path.basename(sys.argv[0]).removesuffix(".py")
    if not os.access(PROGRAM, os.X_OK):
        sys.exit(f"{name}: there is no program {PROGRAM}; set LOCKSTEP_PROGRAM")
    folder = tempfile.mkdtemp(prefix=f"lockstep-{name.replace('_', '-')}-")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    complaints = ["it was interrupted"]
    try:
        complaints = run(folder)
    except AssertionError as error:
        complaints = [str(error)]
    finally:
        for complaint in complaints:
            print(f"{name}: {complaint}")
        if complaints or options.keep:
            print(f"history, logs and data: {folder}")
        else:
            shutil.rmtree(folder, ignore_errors=True)
    sys.exit(1 if complaints else 0)
