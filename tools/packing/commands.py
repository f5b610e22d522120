"""Runs other programs. What they say about a failure goes to the terminal."""
import os
import subprocess
from pathlib import Path


class Failure(Exception):
    """Its text tells the user what to do."""


def run(*command: str | Path) -> None:
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL)


def output(*command: str | Path, **variables: str) -> str:
    return subprocess.run(command, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "LC_ALL": "C.UTF-8", **variables}).stdout.strip()
