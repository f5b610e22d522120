#!/usr/bin/python3
# test: long unsanitized
"""A node goes on without a side of its mirror whose writes hang, and fills it again when they have returned."""
import concurrent.futures
import os
import struct
import subprocess

from mirror_test import run
from support.ports import free_ports
from support.program import SOURCE
from support.resp import ask
from support.waiting import make_nodes_patient, until


def a_side_hangs(server, side, *states):
    shim, faults = server.folder / "faults.so", server.folder / "faults"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", shim, f"{SOURCE}/tests/watching_faults.c"], check=True)

    def delay_writes(milliseconds):
        with open(os.open(faults, os.O_WRONLY | os.O_CREAT), "wb") as file:
            file.write(struct.pack("ii", milliseconds, 0))

    delay_writes(0)
    server.environment = {**os.environ, "LD_PRELOAD": str(shim), "WATCHING_FAULTS": str(faults),
                          "WATCHING_DISK": str(side.resolve()), "WATCHING_NO_TMPFS": "1"}
    server.begin()
    delay_writes(10**6)
    until("it writes again", lambda: ask(server.port, "SET", "meanwhile", "1") == "OK", 90)
    server.become(*states)
    assert "has hung" in server.log.read_text()
    server.write()
    delay_writes(0)
    server.become("current", "current")
    server.kill()
    server.start()
    server.check()


def the_data_directory_hangs(server):
    a_side_hangs(server, server.data, "away", "current")


def the_mirror_hangs(server):
    a_side_hangs(server, server.mirror, "current", "away")


def main():
    make_nodes_patient()
    first = free_ports(4)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(run, [the_data_directory_hangs, the_mirror_hangs], [first, first + 2]))


if __name__ == "__main__":
    main()
