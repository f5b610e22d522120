#!/usr/bin/python3
# test: long timeout=600
# test: extra timeout=1800 --seeds 2..13
# test: extra timeout=600 unsanitized --large
"""Backups in object storage whose requests are lost, repeated and delayed, with the real rclone.

tests/stored/objects-1 has the first version of the format, under KEY. Its first save has `early`, its second `late`.

usage: backup_store_test.py [--seeds FIRST..LAST | --large | --make FOLDER | TEST...]
"""
import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import threading
import time

from backup_pieces_test import KEY, secret
from backup_test import PATIENT, Site, ask, digest, tried
from gateway_cluster import connect
from support.object_store import Double, isolate
from support.program import PROGRAM, SOURCE
from support.waiting import until

LONG_S = 120


def attempt(*arguments, **options):
    return subprocess.run([PROGRAM, *map(str, arguments)], capture_output=True, text=True, timeout=LONG_S, check=False,
                          stdin=subprocess.DEVNULL, **options)


def succeeds(*arguments, **options):
    result = attempt(*arguments, **options)
    assert result.returncode == 0, result
    return result.stdout


def fails(*arguments, **options):
    result = attempt(*arguments, **options)
    assert result.returncode == 1, result
    return result.stderr


def restored(site, *arguments):
    data = site.folder()
    succeeds("restore", *arguments, "--data", data, "--nodes", "1")
    return site.serve(data)


def restored_value(remote, name, *arguments):
    with Site() as site:
        return int(ask(restored(site, remote, *arguments), "GET", name))


def as_directory(site, objects):
    """A remote that has these objects."""
    folder = site.folder()
    for name, content in objects.items():
        path = pathlib.Path(folder, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
    return "rclone::local:" + folder


def begin(site):
    """A node, a store, and the command that saves the one to the other."""
    port = site.serve(site.folder(), 1, *PATIENT)
    double = site.enter_context(Double())
    site.callback(double.shutdown)
    return port, double, ("backup", "save", "-p", str(port), double.remote)


def manifests(double):
    with double.lock:
        return sorted(name for name in double.objects if name.endswith(".save"))


def children(pid):
    return pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()


def delay_and_kill(site, double, save, suffix):
    """The first object with that suffix is under way when the save is killed. It lands when the test says so."""
    double.fate = lambda method, key: "late" if method == "PUT" and key.endswith(suffix) else "served"
    saver = site.start(*save)
    until(f"a {suffix} is delayed", lambda: double.delayed, LONG_S)
    saver.kill()
    double.fate = lambda method, key: "served"


def mishaps(site, seed=1, rounds=6):
    """After each change of the store, a restore has every write that a save had reported by then."""
    chooser = random.Random(seed)
    port, double, save = begin(site)
    key = secret(site, KEY)
    foreign = {"notes": b"mine", "lockstep-writer-x": b"mine", f"2027.backup/000000/000000000-{1:016}.part": b"mine"}
    double.objects.update(foreign)
    puts_left, saver, reported = None, None, {}

    def fate(method, _):
        nonlocal puts_left
        with double.lock:
            if chooser.random() < 0.04:
                double.land(chooser)
            if method not in ("PUT", "DELETE"):
                return "lost" if chooser.random() < 0.04 else "served"
            if puts_left is not None and (puts_left := puts_left - 1) < 0:
                saver.process.kill()
                return chooser.choice(["unsure", "late"])
            # Each fate comes once before chance decides, so that every seed has them all.
            fates = ["lost", "unsure", "late", "repeated"]
            return next((new for new in fates if not double.fates[new]), chooser.choice(fates + ["repeated"] * 4))

    double.fate, dropped, number = fate, 0, 0
    while number < rounds or not dropped or not reported:
        number += 1
        ask(port, "SET", "number", number)
        rotation = ("--new-file-every", "1s", "--keep", "1s") if number % 3 != 2 else ()
        with double.lock:
            puts_left = chooser.randrange(1, 6) if number > 1 and chooser.random() < 0.4 else None
            saver = site.start(*save, *key, *rotation)
        status = saver.process.wait(LONG_S)
        assert status in (0, -signal.SIGKILL), f"seed {seed}: {pathlib.Path(saver.log).read_text()}"
        dropped += saver.said("dropped")
        if status == 0:
            reported[len(double.history) - 1] = number
    double.land()
    assert all(double.objects[name] == content for name, content in foreign.items())

    least, seen = 0, set()
    for step, objects in enumerate(double.history):
        least = reported.get(step, least)
        ours = least, frozenset(name for name in objects if not name.startswith("lockstep-writer"))
        if least > 0 and ours not in seen:
            seen.add(ours)
            assert least <= restored_value(as_directory(site, objects), "number", *key), f"seed {seed}, step {step}"
    succeeds("backup", "check", as_directory(site, double.objects), *key)
    print(f"seed {seed}: {len(reported)} of {number} saves ended, {dropped} dropped files, {len(seen)} states were "
          f"restored; {dict(double.fates)}")


def late_objects(site):
    """A killed save's last request lands after its successor's."""
    port, double, save = begin(site)
    ask(port, "SET", "number", 0)
    succeeds(*save)
    new_file = "--new-file-every", "1s"
    for number, (options, suffix) in enumerate([((), ".save"), (new_file, ".part"), (new_file, ".save")], 1):
        time.sleep(1 if options else 0)
        delay_and_kill(site, double, (*save, *options), suffix)
        ask(port, "SET", "number", number)
        succeeds(*save)
        double.land()
        assert restored_value(double.remote, "number") == number
    succeeds("backup", "check", double.remote)


def two_savers(site):
    port, double, save = begin(site)
    first = site.start(*save, "--follow")
    until("it follows", lambda: first.said("following"), LONG_S)
    ask(port, "SET", "number", 1)
    succeeds(*save)
    assert first.process.wait(LONG_S) == 1 and first.said("another `lockstep backup save` has begun writing")
    assert restored_value(double.remote, "number") == 1
    other = site.serve(site.folder())
    assert "another cluster" in fails("backup", "save", "-p", other, double.remote)


def outage(site):
    """A follower outlasts a store that fails and then hangs, and meanwhile claims no backup."""
    port, double, save = begin(site)

    def last_backup():
        return json.loads(ask(port, "LOCKSTEP", "STATUS"))["last_backup"]["time_ms"]

    follower = site.start(*save, "--follow", "--patience", "36")
    until("it follows", lambda: follower.said("following"), LONG_S)
    double.fate = lambda method, key: "lost" if method == "PUT" else "served"
    until("it warns", lambda: follower.said("It is tried again"), LONG_S)
    claimed, hung, released = last_backup(), [], threading.Event()
    site.callback(released.set)

    def hang(method, key):
        hung.append(key)
        released.wait()
        return "lost"

    double.fate = hang
    with connect(port, 30) as client:
        for n in range(3):
            client.set(f"key:{n}", n)
            client.save()
    until("the rclone that hangs is replaced", lambda: len(hung) >= 2, LONG_S)
    assert len(children(follower.process.pid)) <= 1
    before, claims = len(manifests(double)), []

    def watch(method, key):
        if method == "PUT" and len(manifests(double)) == before + 1 and key not in double.objects:
            claims.append(last_backup())
        return "served"

    double.fate = watch
    released.set()
    until("the nodes hear of a backup again", lambda: last_backup() > claimed, LONG_S)
    assert claims[:1] == [claimed], "the save that had waited was taken for a recent one"
    assert follower.said("answers again") and not follower.said("anew")
    assert digest(restored(site, double.remote)) == digest(port)

    double.fate = lambda method, key: "lost"
    follower.signal(signal.SIGTERM)
    assert follower.process.wait(LONG_S) == 1 and follower.said("does not take the last save")
    said = fails(*save, "--patience", "1")
    assert "cannot list" in said and "Secret" not in said, said


def rotating_follower(site):
    port, double, save = begin(site)
    follower = site.start(*save, "--follow", "--new-file-every", "1s", "--keep", "1s")
    until("it follows", lambda: follower.said("following"), LONG_S)
    first = min(name for name in dict(double.objects) if name.endswith(".part")).split("/")[0]
    until("the first file is deleted", lambda: not any(name.startswith(first) for name in dict(double.objects)), LONG_S)
    ask(port, "SET", "number", 1)
    follower.signal(signal.SIGINT)
    assert follower.process.wait(LONG_S) == 0
    assert restored_value(double.remote, "number") == 1


def unread_file(site):
    """Nothing is dropped for a new file that the store acknowledges, but does not keep."""
    port, double, save = begin(site)
    succeeds(*save)
    before = {name for name in double.objects if ".backup/" in name}
    time.sleep(1)
    double.fate = lambda method, key: "forgotten" if method == "PUT" and key.endswith(".save") else "served"
    trusting = double.remote.replace(":s3,", ":s3,no_head=true,")  # or rclone itself would notice
    saver = site.start(*save[:-1], trusting, "--new-file-every", "1s", "--keep", "1s", "--patience", "600")
    until("it writes again and again", lambda: double.fates["forgotten"] >= 5, LONG_S)
    with double.lock:
        assert before <= set(double.objects) and not any(name.startswith("lockstep-first") for name in double.objects)
    double.fate = lambda method, key: "served"
    assert saver.process.wait(LONG_S) == 0 and saver.said("does not read back")
    succeeds("backup", "check", double.remote)
    double.objects = {f"lockstep-first-{2 ** 44:016x}": b""}
    assert "deleted by hand" in fails(*save)


def lost_lookups(site):
    """rclone takes an object for a folder if its HEAD request fails. That must not pass for a missing object."""
    port, double, save = begin(site)
    key = secret(site, KEY)
    succeeds(*save, *key)
    before = dict(double.objects)
    time.sleep(1)
    double.requests.clear()

    def fate(method, name):
        is_first = (method, name) not in double.requests
        return "lost" if name in before and (method == "HEAD" or is_first) else "served"

    double.fate = fate
    assert "give it with --key-file" in fails(*save, "--new-file-every", "1s", "--keep", "1s")
    assert double.objects == before
    succeeds(*save, *key)
    assert len({name.split("/")[0] for name in manifests(double)}) == 1, "a new file was begun"


def unrouted_requests(site):
    """A proxy answers some listings with 404. That ends neither a backup nor its follower."""
    port, double, save = begin(site)
    succeeds(*save)
    time.sleep(1.1)
    ask(port, "SET", "number", 1)
    succeeds(*save, "--new-file-every", "1s")
    newest = manifests(double)[-1].split("/")[0]

    def fail_listings(prefix, count):
        """Returns the fates that are still to come."""
        fates = ["unrouted", "served"] * count
        double.fate = lambda *request: fates.pop(0) if request == ("LIST", prefix) and fates else "served"
        return fates

    for prefix in "", newest + "/", newest + "/000000/":
        fail_listings(prefix, 3)
        assert restored_value(double.remote, "number") == 1, prefix
    follower = site.start(*save, "--follow")
    until("it follows", lambda: follower.said("following"), LONG_S)
    left = fail_listings("", 2)
    until("its listings have failed", lambda: ask(port, "INCR", "other") and not left, LONG_S)
    ask(port, "SET", "number", 2)
    follower.process.terminate()
    assert follower.process.wait(LONG_S) == 0, pathlib.Path(follower.log).read_text()
    assert restored_value(double.remote, "number") == 2
    assert "does not exist" in fails("backup", "check", as_directory(site, double.objects) + "/nowhere")


def hashed(content):
    return content + hashlib.blake2b(content, digest_size=32).digest()


def rewritten(content, at, new):
    """An object with other bytes, and the right hash."""
    return hashed(content[:at] + new + content[at + len(new):-32])


def stored_format(site):
    stored = pathlib.Path(SOURCE, "tests", "stored", "objects-1")
    objects = {str(path.relative_to(stored)): path.read_bytes() for path in stored.rglob("*") if path.is_file()}
    head, early, late = sorted(name for name in objects if ".backup/" in name)
    key, remote = secret(site, KEY), as_directory(site, objects)
    assert ask(restored(site, remote, *key), "MGET", "early", "late") == [b"1", b"2"]
    assert "can be restored" in succeeds("backup", "check", f"{remote}/{head.split('/')[0]}", *key)

    def refusal(name, content):
        changed = {other: its for other, its in {**objects, name: content}.items() if its is not None}
        return fails("backup", "check", as_directory(site, changed), *key)

    for content in b"", objects[late][:-1], objects[late] + b"\n", objects[early]:
        assert "is damaged in its object " + late.split("/", 1)[1] in refusal(late, content)
    assert "lacks its object 000000/000000001-" in refusal(early, None)
    assert "lacks its object 000000/000000000-" in refusal(head, None)
    assert "does not know" in refusal(late, rewritten(objects[late], 8, b"\2"))
    assert "is damaged in the block" in refusal(late, rewritten(objects[late], 120, b"altered"))

    damaged = as_directory(site, {**objects, late: objects[late][:-1]})
    last = re.search(r"reaches up to (\S+Z)", fails("restore", damaged, *key, "--data", site.folder()))[1]
    assert ask(restored(site, damaged, *key, "--at", last), "MGET", "early", "late") == [b"1", None]


def temporary_files(site):
    """A reader keeps only what is encrypted, and leaves nothing behind when it is killed."""
    port, double, save = begin(site)
    key, folder, released = secret(site, KEY), pathlib.Path(site.folder()), threading.Event()
    site.callback(released.set)
    succeeds(*save, *key)
    double.fate = lambda method, name: "lost" if name.endswith(".save") and released.wait() else "served"
    with subprocess.Popen([PROGRAM, "backup", "check", double.remote, *key], env={**os.environ, "TMPDIR": str(folder)},
                          stdin=subprocess.DEVNULL) as check:
        try:
            until("an object is fetched", lambda: list(folder.glob("*/*/*.part")), LONG_S)
        finally:
            check.kill()
    until("all is removed", lambda: not list(folder.iterdir()))
    double.fate = lambda method, name: "served"
    assert "TMPDIR" in fails("backup", "check", double.remote, *key, env={**os.environ, "TMPDIR": f"{folder}/none"})


def lengthened(objects, count):
    """The same backup of one save, whose chain has that many more parts. They are empty."""
    head, manifest = (objects[name] for name in sorted(objects) if ".backup/" in name)
    file, writer = min(name for name in objects if ".backup/" in name).split("/")[0], head[24:32]
    longer, last = {name: content for name, content in objects.items() if not name.endswith(".save")}, head
    for number in range(1, count + 2):
        like, kind = (manifest, "save") if number > count else (head[:80] + bytes(32), "part")
        last = hashed(like[:16] + number.to_bytes(8, "little") + writer + last[16:32] + last[-32:] + like[80:-32])
        longer[f"{file}/{number // 1000:06}/{number:09}-{writer[::-1].hex()}.{kind}"] = last
    return longer


def long_history(site):
    """A save reads only the two ends of a file, and a reader runs rclone only a few times."""
    port, double, save = begin(site)
    succeeds(*save)
    double.objects = lengthened(double.objects, 2000)
    ask(port, "SET", "number", 1)
    double.requests.clear()
    succeeds(*save)
    assert {key.split("/")[1] for _, key in double.requests if key.count("/") == 2} == {"000000", "000002"}
    assert len({key for method, key in double.requests if method == "GET"}) == 4, double.requests

    counter, data = pathlib.Path(site.folder(), "rclone"), site.folder()
    counter.write_text(f'#!/bin/sh\necho >>"$0.runs"\nexec {shutil.which("rclone")} "$@"\n')
    counter.chmod(0o755)
    succeeds("restore", as_directory(site, double.objects), "--data", data, "--nodes", "1",
             env={**os.environ, "PATH": f"{counter.parent}:{os.environ['PATH']}"})
    assert ask(site.serve(data), "GET", "number") == b"1" and len(counter.with_suffix(".runs").read_text()) < 10


def dropped_folders(site):
    """All folders of a dropped file are deleted, but not an older backup of another cluster."""
    port, double, save = begin(site)
    succeeds(*save)
    remote = as_directory(site, lengthened(double.objects, 1000))
    root = pathlib.Path(remote.removeprefix("rclone::local:"))
    first, = root.glob("*.backup")
    rotate = *save[:-1], remote, "--new-file-every", "1s", "--keep", "1s"
    until("the first file is dropped", lambda: "dropped" in succeeds(*rotate), LONG_S)
    assert not first.exists()
    foreign = root / f"20200101T000000.000Z-{1:016}.backup" / "000000" / f"000000000-{1:016}.part"
    foreign.parent.mkdir(parents=True)
    foreign.write_bytes(b"mine")
    until("another one is dropped", lambda: "dropped" in succeeds(*rotate), LONG_S)
    assert foreign.exists()


def refused_deletions(site):
    """A save does not wait for them, whether or not it knows the store's words for the refusal."""
    port, double, save = begin(site)
    succeeds(*save)
    double.objects.update({f"lockstep-writer-{number:016x}": b"old" for number in range(1, 100)})
    for fate, reason, most in ("denied", "AccessDenied", 16), ("lost", "Mishap", 4 * 16):
        double.fate = lambda method, key, fate=fate: fate if method == "DELETE" else "served"
        ask(port, "SET", "number", most)
        done = attempt(*save)
        assert done.returncode == 0 and reason in done.stderr and "left for a later save" in done.stderr, done
        assert 0 < double.fates[fate] <= most and restored_value(double.remote, "number") == most, double.fates
    double.fate = lambda method, key: "served"
    succeeds(*save)
    assert sum(name.startswith("lockstep-writer") for name in double.objects) == 1


def held_full_save(site, restarts):
    """The node replaces its checkpoint while the store holds a part of it up. Returns the bytes that were sent."""
    port, double, save = begin(site)
    held, released = threading.Event(), threading.Event()
    site.callback(released.set)

    def hold(method, key):
        if method == "PUT" and "/000000001-" in key:
            held.set()
            released.wait()
        return "served"

    double.fate = hold
    with connect(port, 60) as client:
        for n in range(200):
            client.set(f"noise:{n}", os.urandom(1_000_000))
        client.save()
        saver = site.start(*save, "--patience", "120")
        assert held.wait(LONG_S)
        copied = set(pathlib.Path(site.root).glob("*/node-1/checkpoint-*"))
        client.flushall()
        client.set("noise", os.urandom(1_000_000))
        until("the checkpoint is deleted", lambda: client.incr("saves") and client.save()
              and not any(path.exists() for path in copied))
    if restarts:
        site.servers[0].kill()
        site.servers[0].start()
    time.sleep(12)  # longer than a node keeps a checkpoint that nobody reads
    released.set()
    peaks = []
    while saver.process.poll() is None:
        peaks += re.findall(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{saver.process.pid}/status").read_text())
        time.sleep(0.1)
    assert saver.process.returncode == 0 and int(peaks[-1]) < 100_000, peaks[-1]
    assert digest(restored(site, double.remote)) == digest(port)
    print(f"the save took {peaks[-1]} KiB of memory")
    return sum(map(len, double.objects.values()))


def slow_store(site):
    """The save goes on with the old checkpoint."""
    assert held_full_save(site, restarts=False) > 200_000_000


def abandoned_parts(site):
    """The save begins again with the new one."""
    assert 13_000_000 < held_full_save(site, restarts=True) < 100_000_000


def make_stored(folder):
    with Site() as site:
        port = site.serve(site.folder())
        for value, name in enumerate(["early", "late"], 1):
            ask(port, "SET", name, value)
            succeeds("backup", "save", "-p", port, "rclone::local:" + folder, *secret(site, KEY))


TESTS = [outage, mishaps, late_objects, rotating_follower, two_savers, unread_file, stored_format, temporary_files,
         long_history, lost_lookups, unrouted_requests, dropped_folders, refused_deletions]

if __name__ == "__main__":
    isolate()
    if shutil.which("rclone") is None:
        print("skipped: rclone is not installed")
        sys.exit(77)
    tests = [test for test in TESTS if test.__name__ in sys.argv or len(sys.argv) == 1]
    if sys.argv[1:2] == ["--make"]:
        make_stored(sys.argv[2])
    if sys.argv[1:2] == ["--large"]:
        tests = [slow_store, abandoned_parts]
    if sys.argv[1:2] == ["--seeds"]:
        first, last = map(int, sys.argv[2].split(".."))
        tests = [functools.update_wrapper(functools.partial(mishaps, seed=seed, rounds=10), mishaps)
                 for seed in range(first, last + 1)]
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(tried, tests))
