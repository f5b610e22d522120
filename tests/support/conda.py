"""Finds the programs that tools/setup-conda installs."""
import os
import sys
from pathlib import Path

CACHE = os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache"
ROOT = Path(os.environ.get("LOCKSTEP_CONDA") or Path(CACHE) / "lockstep" / "conda")


def conda_program(folder: str, name: str) -> str:
    """Returns the path of a program, such as ("valkey", "valkey-server"). Skips the whole test if it is missing."""
    path = ROOT / folder / "bin" / name
    if not path.exists():
        print(f"skipped: {path} is missing; tools/setup-conda installs it")
        sys.exit(77)
    return str(path)
