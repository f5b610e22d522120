#!/usr/bin/python3
# test: long unsanitized
"""A real node holds more data than it has memory, in two groups that share its disk, until that is full."""
import glob
import os
import re
import subprocess
import tempfile

from gateway_cluster import Process
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client
from support.waiting import until

MIB = 1 << 20
MEMORY, LOG, BUDGET = 256 * MIB, 64 * MIB, 320 * MIB
VALUE = "v" * 20000
BATCH = 50


def figure(client, name):
    return int(dict(line.split(":", 1) for line in client("INFO").splitlines() if ":" in line).get(name, 0))


def fill(client, form, most_bytes):
    """Returns the first error, if any."""
    for first in range(0, most_bytes // len(VALUE), BATCH):
        for reply in client(*(form.format(number, VALUE) for number in range(first, first + BATCH))):
            if str(reply).startswith("-"):
                return str(reply)
    return None


def lockstep(port, subcommand):
    return subprocess.run([PROGRAM, subcommand, "-p", str(port)], text=True, stdout=subprocess.PIPE, check=False).stdout


def check_cache(client, data):
    assert client("CONFIG SET maxmemory-policy allkeys-lru") == "OK"
    until("the disk is withdrawn", lambda: figure(client, "dataset_disk_max") == 0)
    assert fill(client, "SET cached:{} {}", MEMORY) is None
    assert figure(client, "evicted_keys") > 0
    assert client("CONFIG SET maxmemory-policy noeviction", "FLUSHALL") == ["OK", "OK"]
    until("the disk is granted", lambda: figure(client, "dataset_disk_max") == BUDGET)
    assert fill(client, "SET key:{} {}", MEMORY * 3 // 8) is None
    assert not glob.glob(os.path.join(data, "values-*"))


def check_full_disk(client, port):
    assert "COLD READS" not in lockstep(port, "status")
    assert client("GROUP.CREATE other PROTOCOL raft PREFIX other:") == "OK"
    assert fill(client, "RPUSH other:list {1}", BUDGET // 2) is None
    assert not re.search("memory|budget", lockstep(port, "doctor"))
    assert "give the nodes more disk space" in fill(client, "SET key:{} {}", BUDGET)
    assert 0.95 * BUDGET < figure(client, "used_memory_dataset") < 1.05 * BUDGET
    assert figure(client, "dataset_resident") < BUDGET // 50
    assert "give the nodes more disk space" in fill(client, "RPUSH other:list {1}", BUDGET // 20)

    assert "ask for less at once" in str(client("LRANGE other:list 0 -1"))
    assert client("LRANGE other:list 2000 2001", "GET key:1") == [[VALUE] * 2, VALUE]
    assert re.search(r"of 1\d\d MiB +320 MiB +\d+% +320 MiB \(disk\)", lockstep(port, "status"))
    assert "disk-budget-full: node 1 has room for 320 MiB" in lockstep(port, "doctor")
    assert "set maxmemory too" in str(client("CONFIG SET maxmemory-policy allkeys-lru"))

    assert client("DEL other:list") == 1
    until("the other group gets the room", lambda: fill(client, "SET more:{} {}", BUDGET // 4) is None)


def check_eviction(client):
    assert client("CONFIG SET maxmemory-policy volatile-lru") == "OK"
    assert fill(client, "SET fleeting:{} {} EX 1000", BUDGET // 2) is None
    assert figure(client, "used_memory_dataset") > 0.8 * BUDGET
    assert client("CONFIG SET maxmemory 200mb maxmemory-policy allkeys-lru") == "OK"
    until("maxmemory limits the logical data", lambda: 180 * MIB < figure(client, "used_memory_dataset") <= 201 * MIB)
    assert "set maxmemory too" in str(client("CONFIG SET maxmemory 0"))


def peak_bytes(server):
    with open(f"/proc/{server.process.pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) << 10 for line in status if line.startswith("VmHWM"))


def main():
    with tempfile.TemporaryDirectory(prefix="lockstep-outgrown-") as root:
        port, data = free_ports(1), os.path.join(root, "data")
        server = Process(os.path.join(root, "log"), "server", "--listen", f"127.0.0.1:{port}", "--data", data,
                         "--memory-limit", str(MEMORY), "--log-size", str(LOG),
                         "--disk-limit", str(3 * BUDGET + LOG + 3 * MEMORY // 2)).start()
        try:
            until("the node takes writes", lambda: Client(port)("SET up 1") == "OK", despite=(OSError,))
            client = Client(port)
            check_cache(client, data)
            check_full_disk(client, port)
            check_eviction(client)
            print("peak:", peak_bytes(server) // MIB, "MiB")
            assert peak_bytes(server) <= MEMORY
        finally:
            server.kill()
            with open(server.log, encoding="utf-8") as log:
                print(log.read())


if __name__ == "__main__":
    main()
