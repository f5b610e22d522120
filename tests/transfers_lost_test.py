#!/usr/bin/python3
# test: long
"""A cluster of one accepts a loss. If that includes a transfer of keys, it asks for a recovery, which finds them."""
import glob
import re
import shutil
import subprocess
import tempfile

from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client, ask
from support.waiting import make_nodes_patient, until

KEYS = [f"{kind}:{number}" for kind in ("key", "job") for number in range(50)]
PORT = free_ports(1)


def run(*words):
    return subprocess.run([PROGRAM, *words], check=False, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          timeout=60)


def server(data, *options):
    return ["server", "--data", data, "--listen", f"127.0.0.1:{PORT}", *options]


class Running(subprocess.Popen):
    def __init__(self, words):
        super().__init__([PROGRAM, *words], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def __exit__(self, *more):
        self.kill()
        super().__exit__(*more)


def values():
    return set(until("the keys", lambda: isinstance(reply := ask(PORT, "MGET", *KEYS), list) and reply))


def write(*marks):
    for mark in marks:
        assert Client(PORT)(*(["SET", key, mark] for key in KEYS)) == ["OK"] * len(KEYS)


def shard(*words):
    assert (done := run("shard", *words, "-p", str(PORT))).returncode == 0, done.stdout


def damaged(original, first, last):
    """The options that start a copy whose log is damaged from one mark to the other, and accept the loss."""
    data = shutil.copytree(original, f"{original}-{first}", ignore=shutil.ignore_patterns(".handover"))
    with open(min(glob.glob(f"{data}/log-*")), "r+b") as log:
        content = log.read()
        begin, end = content.index(first.encode()), content.index(last.encode())
        log.seek(begin)
        log.write(b"x" * (end - begin))
    return server(data, "--accept-loss", re.search(r"--accept-loss (\w+)", run(*server(data)).stdout)[1])


def main():
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder:
        with Running(server(original := f"{folder}/data", "--init")):
            values()
            write("mark-a", "mark-b")
            shard("split", "--into", "3")
            write("mark-c", "mark-d")
            shard("together", "job:")
            write("mark-e", "mark-f", "mark-g", "mark-h")

        for first, last, kept in ("mark-b", "mark-g", {"mark-a"}), ("mark-d", "mark-g", {"mark-c"}):
            words = damaged(original, first, last)
            for again in words, words[:-2]:
                assert "lockstep recover" in (done := run(*again)).stdout and done.returncode != 0, done.stdout
            done = run("recover", words[2], "--former-nodes", "1", "--data", f"{folder}/new-{first}")
            assert done.returncode == 0, done.stdout
            with Running(server(f"{folder}/new-{first}/node-1")):
                assert (found := (values(), ask(PORT, "DBSIZE"))) == (kept, len(KEYS)), found

        words = damaged(original, "mark-f", "mark-g")
        for _ in range(2):
            with Running(words):
                assert None not in values()
                ask(PORT, "SHARD.MERGE", "INTO", "1")


if __name__ == "__main__":
    main()
