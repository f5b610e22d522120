#!/usr/bin/python3
"""Values of all types in value files, in a real process: many clients read them at once, and they outlast a kill and a
damaged file. LOCKSTEP_PLANTED_CACHE leaves the node no memory for them.

tests/stored/values-12.tar.xz has a directory whose checkpoint has the places of cold values, and a backup of it. It was
written by `cold_values_test.py --make`, and must open in every later release."""
import glob
import hashlib
import os
import pathlib
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from gateway_cluster import Process, run
from support.ports import free_ports
from support.program import SOURCE
from support.resp import Client
from support.waiting import until

COUNT = 500
READERS = 8
SAMPLE = os.path.join(SOURCE, "tests/stored/values-12.tar.xz")


def value(number):
    return hashlib.sha256(str(number).encode()).hexdigest() * 16


def writes(number):
    text = value(number)
    return [f"SET string:{number} {text}", f"HSET short:{number} f {text}", f"HSET hash {number} {text}",
            f"RPUSH list {text}", f"SADD set {text}", f"ZADD zset {number} {text}",
            f"XADD stream 1-{number + 1} f {text}"]


def check(port, numbers):
    client = Client(port)
    for number in numbers:
        text, entry = value(number), f"1-{number + 1}"
        replies = client(f"GET string:{number}", f"HGET short:{number} f", f"HGET hash {number}",
                         f"LINDEX list {number}", f"SISMEMBER set {text}", f"ZRANK zset {text}",
                         f"XRANGE stream {entry} {entry}")
        assert replies == [text] * 4 + [1, number, [[entry, ["f", text]]]], number
    client.close()


def await_cold(port, data):
    until("the node answers", lambda: Client(port)("EXISTS hash") == 1, despite=(OSError,))
    files = os.path.join(data, "values-*")
    until("the values are in files", lambda: sum(map(os.path.getsize, glob.glob(files))) > 8 * COUNT * len(value(0)),
          despite=(OSError,))
    return glob.glob(files)


def check_all(port):
    with ThreadPoolExecutor(READERS) as pool:
        list(pool.map(lambda first: check(port, range(first, COUNT, READERS)), range(READERS)))


def write_files(contents):
    for name, content in contents.items():
        with open(name, "r+b") as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())


def fill(port, numbers):
    until("the node takes writes", lambda: Client(port)("SET up 1") == "OK", despite=(OSError,))
    client = Client(port)
    for number in numbers:
        client(*writes(number))


def exercise(server, port, data):
    fill(port, range(COUNT))
    await_cold(port, data)
    check_all(port)

    server.kill()
    server.start()
    await_cold(port, data)
    check_all(port)

    assert Client(port)("SAVE") == "OK"
    saved = {name: pathlib.Path(name).read_bytes() for name in await_cold(port, data)}
    write_files({name: bytes(len(content)) for name, content in saved.items()})
    client = Client(port)
    assert "is damaged" in client("GET string:7")
    until("the error names the key", lambda: "string:7" in client("GET string:7"))
    assert client("SET string:7 " + value(7)) == "OK" and client("GET string:7") == value(7)

    server.kill()
    write_files(saved)
    server.start()
    await_cold(port, data)
    check_all(port)


@contextmanager
def serving(root, data):
    port = free_ports(1)
    server = Process(os.path.join(root, "log"), "server", "--listen", f"127.0.0.1:{port}", "--data", data,
                     "--log-size", "16mb").start()
    try:
        yield server, port, data
    finally:
        server.kill()
        print(pathlib.Path(server.log).read_text(encoding="utf-8"))


def make_sample(root):
    with serving(root, f"{root}/data") as (_, port, data):
        fill(port, range(COUNT - 10))
        await_cold(port, data)
        assert Client(port)("SAVE") == "OK"
        fill(port, range(COUNT - 10, COUNT))
        run("backup", "save", f"{root}/backup", "-p", str(port))
    subprocess.run(["tar", "--owner=0", "--group=0", "--exclude=crashes", "--exclude=.handover", "-C", root, "-cJf",
                    SAMPLE, "data", "backup"], check=True)


def open_sample(root):
    subprocess.run(["tar", "-C", root, "-xf", SAMPLE], check=True)
    run("restore", f"{root}/backup", "--data", f"{root}/restored", "--nodes", "1")
    for name in "data", "restored/node-1":
        with serving(root, f"{root}/{name}") as (_, port, data):
            await_cold(port, data)
            check_all(port)


def main():
    os.environ["LOCKSTEP_PLANTED_CACHE"] = "0"
    with tempfile.TemporaryDirectory(prefix="lockstep-cold-") as root:
        if sys.argv[1:] == ["--make"]:
            make_sample(root)
            return
        with serving(root, f"{root}/new") as started:
            exercise(*started)
        open_sample(root)


if __name__ == "__main__":
    main()
