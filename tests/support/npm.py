"""Installs the packages of tests/libraries/package.json into the build directory, once for all tests."""
import fcntl
import os
import shutil
import subprocess
import unittest
from pathlib import Path

from support.program import PROGRAM

SOURCES = Path(__file__).resolve().parent.parent / "libraries"
WORK = Path(os.environ.get("LOCKSTEP_BUILD") or Path(PROGRAM).parent, "libraries-test")


def copy_sources() -> None:
    """Puts the programs of tests/libraries/ where they find the packages."""
    shutil.copytree(SOURCES, WORK, dirs_exist_ok=True, ignore=shutil.ignore_patterns("package*.json"))


def install_packages() -> None:
    """Raises unittest.SkipTest if npm cannot install them."""
    WORK.mkdir(exist_ok=True)
    wanted, installed = SOURCES / "package-lock.json", WORK / "installed.json"
    with open(WORK / "installing", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if installed.exists() and installed.read_bytes() == wanted.read_bytes():
            return
        shutil.copy(SOURCES / "package.json", WORK)
        shutil.copy(wanted, WORK)
        try:
            subprocess.run(["npm", "ci", "--prefix", str(WORK), "--no-audit", "--no-fund", "--ignore-scripts",
                            "--omit=optional", "--prefer-offline"], timeout=120, check=True)
        except (OSError, subprocess.SubprocessError) as error:
            raise unittest.SkipTest(f"npm cannot install the packages: {error}") from error
        shutil.copy(wanted, installed)
