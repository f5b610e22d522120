#!/usr/bin/python3
# test: long timeout=600 --rclone debian
# test: extra timeout=600 --rclone conda
"""Backups in a real server of S3, through Debian's rclone or a recent one.

usage: backup_s3_test.py --rclone debian|conda
"""
import os
import pathlib
import signal
import subprocess
import sys

from backup_pieces_test import KEY, secret
from backup_store_test import attempt, fails, restored, succeeds
from backup_test import PATIENT, ask, create_group, digest, fill, moment, tried
from gateway_cluster import connect
from support.conda import conda_program
from support.object_store import ACCESS, SECRET, connection_string, isolate, seaweed
from support.waiting import until

PLACE = "bucket/-a b/$(touch x);'ü*"
REMOTE = "rclone:my store:" + PLACE


def rclone(*words, **options):
    return subprocess.run(["rclone", *words], capture_output=True, timeout=120, check=True, **options).stdout


def serve_s3(site):
    """Returns a connection string. The remote `my store` is the same."""
    port = site.enter_context(seaweed(site.folder()))
    config = pathlib.Path(site.folder(), "rclone.conf")
    config.write_text(f"[my store]\ntype = s3\nprovider = Other\nendpoint = http://127.0.0.1:{port}\n"
                      f"access_key_id = {ACCESS}\nsecret_access_key = {SECRET}\n")
    os.environ["RCLONE_CONFIG"] = str(config)
    s3 = connection_string(port)
    until("SeaweedFS takes an object", lambda: rclone("rcat", f"{s3}{PLACE}/notes", input=b"mine") == b"", 120,
          subprocess.CalledProcessError)
    return s3, connection_string(port, "another secret")


def mistakes(site, save, key, s3, wrong_s3):
    before = rclone("lsf", s3), rclone("lsf", s3 + PLACE)
    other = secret(site, bytes(32))
    for said in fails(*save, REMOTE, *other), fails("restore", REMOTE, *other, "--data", site.folder()):
        assert "is encrypted with another key" in said, said
    assert "give it with --key-file" in fails(*save, REMOTE)
    for remote, words in [(f"rclone:{s3}no-such-bucket/x", "does not exist. Check its name, or create it"),
                          (f"rclone:{wrong_s3}{PLACE}", "Check the remote's credentials"),
                          ("rclone:nowhere:bucket", "`rclone listremotes`"),
                          ("rclone:--version:bucket", "remote"),
                          (f"rclone:{s3.replace(':s3', ':s4')}bucket", "`rclone listremotes`"),
                          ("rclone:" + s3.replace("'", "") + "bucket", "put quotes around"),
                          ("rclone:bucket/folder", "is written rclone:REMOTE:PATH")]:
        said = fails(*save, remote, *key, "--follow")
        assert words in said and said.count("\n") == 1, said
        assert "Secret" not in said and "another secret" not in said and ACCESS not in said, said
    assert "has no backup" in fails("backup", "check", REMOTE + "/else")
    said = fails("backup", "check", REMOTE, env={**os.environ, "PATH": site.folder()})
    assert "rclone cannot be started. Install it" in said, said
    assert (rclone("lsf", s3), rclone("lsf", s3 + PLACE)) == before


def s3(site):
    port = site.serve(site.folder(), 1, *PATIENT)
    s3, wrong_s3 = serve_s3(site)
    key = secret(site, KEY)
    save = "backup", "save", "-p", str(port)
    create_group(port, "a", "raft")
    with connect(port, 30) as client:
        fill(client)
        for n in range(30):
            client.set(f"noise:{n}", os.urandom(450_000))
            client.set(f"a:text:{n}", "confidential " * 30_000)
        client.save()
    succeeds(*save, REMOTE, *key)
    stored = rclone("cat", s3 + PLACE)
    assert 13_000_000 < len(stored) < 18_000_000 and b"confidential" not in stored, len(stored)
    assert rclone("lsf", "-R", s3 + PLACE).count(b".part") > 1

    follower = site.start(*save, f"rclone:{s3}{PLACE}/", *key, "--follow")
    until("it follows", lambda: follower.said("following"), 120)
    mistakes(site, save, key, s3, wrong_s3)
    ask(port, "SET", "a:precious", 1)
    succeeds("backup", "save", site.file, "-p", port)  # makes a restore point
    before, then = digest(port), moment()
    ask(port, "FLUSHALL")
    ask(port, "SET", "later", 1)
    follower.signal(signal.SIGTERM)
    assert follower.process.wait(120) == 0 and not follower.said("Secret")
    assert "can be restored to these times" in succeeds("backup", "check", REMOTE, *key)
    assert digest(restored(site, REMOTE, *key, "--at", then)) == before

    first, = rclone("lsf", "--dirs-only", s3 + PLACE).decode().split()
    rclone("rcat", f"{s3}{PLACE}/{first}000000/notes.part", input=b"mine")
    rotate = *save, REMOTE, *key, "--new-file-every", "1s", "--keep", "1s"
    unhelpful = {**os.environ, "RCLONE_INCLUDE": "**", "RCLONE_DRY_RUN": "true", "RCLONE_PROGRESS": "true"}
    until("the first file is dropped", lambda: f"{first[:-1]}, which --keep" in succeeds(*rotate, env=unhelpful), 120)
    left = rclone("lsf", "-R", "--files-only", s3 + PLACE).decode().split()
    assert [name for name in left if name.startswith(first)] == [first + "000000/notes.part"] and "notes" in left, left
    assert sum(name.startswith("lockstep-writer") for name in left) == 1, left
    assert attempt("backup", "check", REMOTE, *key).returncode == 0
    assert digest(restored(site, REMOTE, *key)) == digest(port)


if __name__ == "__main__":
    isolate()
    recent = conda_program("s3", "rclone")
    os.environ["PATH"] = (os.path.dirname(recent) if sys.argv[2] == "conda" else "/usr/bin") + ":" + os.environ["PATH"]
    print(rclone("version").decode().splitlines()[0])
    tried(s3)
