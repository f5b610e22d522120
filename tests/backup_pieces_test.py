"""Backups that are encrypted, in pieces, or in a series of files: restored, checked, repaired, and refused.

tests/stored/pieces-1 has the first version of the format: key.1 to key.3 are 2+1 pieces under KEY, and passphrase is
one file under PASSPHRASE. Each has two saves, of which the first has `early` and the second also `late`.
"""
import base64
import json
import os
import pathlib
import re
import shutil
import signal
import struct
import subprocess
import sys

from backup_test import PATIENT, Site, ask, create_group, digest, fill, moment, periods, tried
from gateway_cluster import connect, refused, run
from support.program import PROGRAM, SOURCE
from support.rot import crc_of_change
from support.waiting import until

KEY, PASSPHRASE = bytes(range(32)), "größer als ein Passwort"


def attempt(*arguments, **options):
    return subprocess.run([PROGRAM, *map(str, arguments)], capture_output=True, timeout=120, check=False, **options)


def secret(site, content, option="--key-file"):
    path = pathlib.Path(site.folder(), "secret")
    path.touch(0o600)
    path.write_bytes(content)
    return option, str(path)


def restored(site, *arguments):
    data = site.folder()
    run("restore", *map(str, arguments), "--data", data, "--nodes", "1")
    return site.serve(data)


def spoil(path, at):
    content = bytearray(path.read_bytes())
    content[at] ^= 1
    path.write_bytes(content)


def pieces(site):
    port = site.serve(site.folder(), 1, *PATIENT)
    files, others = ([pathlib.Path(site.folder(), "backup") for _ in range(6)] for _ in range(2))
    key = "--key-file", site.root + "/key"
    run("backup", "key", key[1])
    assert "not to standard output" in refused("backup", "key", "-")
    assert "not overwritten" in refused("backup", "key", key[1]) and os.stat(key[1]).st_mode & 0o777 == 0o600
    save = "backup", "save", "-p", str(port), "--pieces", "4+2"
    create_group(port, "a", "raft")
    with connect(port) as client:
        fill(client)
        client.save()
        fill(client)
        client.set("a:word", "confidential")
    run(*save, *key, *files)
    run(*save, *key, *others)
    ask(port, "SET", "late", 1)
    run(*save, *key, *reversed(files))
    whole = [file.read_bytes() for file in files]
    assert not any(b"confidential" in content for content in whole) and files[0].stat().st_mode & 0o777 == 0o600
    assert "all 6 pieces are whole" in run("backup", "check", *key, *files)

    assert "--key-file" in refused("backup", "check", *files)
    assert "another key" in refused(*save, *secret(site, KEY), *files)
    assert "--pieces 4+2" in refused("backup", "save", "-p", str(port), files[0])
    assert "have only 3" in refused("restore", *key, *files[:3], "--data", site.folder())
    assert "different backups" in refused("backup", "check", *key, *files[:3], *others[3:])
    assert "same file" in refused(*save, *key, *files[:5], files[0])
    assert [file.read_bytes() for file in files] == whole

    shutil.copy(others[0], files[0])
    spoil(files[1], 1000)
    spoil(files[2], len(whole[2]) // 2)
    files[3].write_bytes(whole[3][:-100])
    checked = attempt("backup", "check", *key, *files, "-o", "json")
    found = json.loads(checked.stdout)
    assert checked.returncode == 1 and found["whole_pieces"] == 2, checked
    for file, trouble, words in zip(files, found["troubles"], ["another backup", "damaged", "damaged", "cut short"]):
        assert trouble.startswith(str(file)) and words in trouble and trouble.encode() in checked.stderr, trouble
    assert digest(restored(site, *key, *files)) == digest(port)
    assert "backup repair" in refused(*save, *key, *files)
    assert "not overwritten" in refused("backup", "repair", *files) and files[0].read_bytes() == others[0].read_bytes()
    files[0].unlink()
    assert "repaired 4 of the 6" in run("backup", "repair", *files)
    assert [file.read_bytes() for file in files] == whole

    for file in files[:3]:
        file.write_bytes(file.read_bytes()[:-100])
    for words in [("repair",), ("check", *key)]:
        said = refused("backup", *words, *files)
        assert "is whole in 3" in said and all(f"{file} is cut short" in said for file in files[:3]), said
    for file in files[3:]:
        file.write_bytes(file.read_bytes()[:-100])
    assert "cut off" in run(*save, *key, *files) and "needs no repair" in run("backup", "repair", *files)


def one_file(site):
    port = site.serve(site.folder())
    ask(port, "SET", "word", "confidential")
    key, file = secret(site, KEY), pathlib.Path(site.file)
    stream = attempt("backup", "save", "-", "-p", port, *key).stdout
    assert b"confidential" not in stream and attempt("backup", "check", "-", *key, input=stream).returncode == 0
    file.write_bytes(stream)
    site.save(port, *key)
    assert "--key-file" in refused("backup", "save", file, "-p", str(port))
    spoil(file, len(stream) + 30)
    assert "reaches up to" in refused("backup", "check", file, *key)
    file.write_bytes(stream * 2)
    assert "damaged" in refused("backup", "save", file, "-p", str(port), *key) and file.read_bytes() == stream * 2
    file.unlink()
    site.save(port)
    for words in [("check",), ("save", "-p", str(port))]:
        assert "neither encrypted" in refused("backup", *words, file, *key)


def stored_format(site):
    stored = pathlib.Path(SOURCE, "tests", "stored", "pieces-1")
    two = stored / "key.3", stored / "key.2"
    phrase = secret(site, f"{PASSPHRASE} \r\n".encode("utf-16"), "--passphrase-file")
    for arguments in [(*two, *secret(site, KEY)), (stored / "passphrase", *phrase)]:
        assert ask(restored(site, *arguments), "MGET", "early", "late") == [b"1", b"2"]
    for content in [b"\xef\xbb\xbf" + KEY.hex().upper().encode() + b"\r\n", base64.encodebytes(KEY)]:
        run("backup", "check", *two, stored / "key.1", *secret(site, content))
    for content in [b"", KEY.hex()[1:].encode(), b"x" * 32]:
        assert "has no key" in refused("backup", "check", *two, *secret(site, content))
    for content, words in [(b"wrong", "another passphrase"), (b"\n", "empty"), (b"a\nb", "several lines"),
                           (PASSPHRASE.encode("latin-1"), "UTF-8")]:
        assert words in refused("backup", "check", stored / "passphrase", *secret(site, content, "--passphrase-file"))


def series(site):
    port = site.serve(site.folder())
    folders, key = [pathlib.Path(site.folder()) for _ in range(3)], secret(site, KEY)
    save = "backup", "save", *map(str, folders), "-p", str(port), "--pieces", "2+1"
    (folders[0] / "thesis").write_text("mine")

    def names():
        return sorted(path.name for path in folders[1].iterdir())
    follower = site.start(*save, *key, "--follow", "--new-file-every", "1s", "--keep", "1w")
    until("it follows", lambda: follower.said("following"))
    assert "is writing" in refused(*save, *key)
    ask(port, "SET", "key", 1)
    then = moment()
    ask(port, "SET", "key", 2)
    ask(port, "SAVE")
    count = len(names())
    until("new files are begun", lambda: len(names()) >= count + 2)
    follower.signal(signal.SIGTERM)
    assert follower.process.wait(40) == 0
    found = [json.loads(line)["periods"] for line in run("backup", "check", *folders, *key, "-o", "json").splitlines()]
    assert len(found) == len(names()), found
    assert all(later[0]["from"] <= earlier[-1]["to"] for earlier, later in zip(found, found[1:])), found
    assert ask(restored(site, *folders[1:], *key, "--at", then), "GET", "key") == b"1"

    shutil.rmtree(folders[2])
    assert "failed for" in refused("backup", "check", *folders, *key)
    folders[2].mkdir()
    assert run("backup", "repair", *folders).count("repaired 1 of") == len(found)

    before, brief = names(), ("--new-file-every", "1s", "--keep", "1s")
    assert "--key-file" in refused(*save, *brief) and "units" in refused(*save, *key, "--keep", "6m")
    for folder in folders:
        os.truncate(folder / before[-1], 100)
    other = restored(site, *folders, *key)
    assert ask(other, "GET", "key") == b"2"
    assert "another cluster" in refused(*save, *key, *brief, "-p", str(other)) and names() == before
    until("all former files are dropped", lambda: run(*save, *key, *brief) and not {*before} & {*names()})
    run("backup", "check", *folders, *key)

    newest = names()[-1]
    spoil(folders[0] / newest, 100)
    run(*save, *key)
    assert names()[-2] == newest and (folders[0] / "thesis").read_text() == "mine"


def damaged_beginnings(site):
    port, folder = site.serve(site.folder()), pathlib.Path(site.folder())
    save = "backup", "save", str(folder), "-p", str(port)
    run(*save)
    ask(port, "SET", "key", 1)
    run(*save)
    first, = folder.iterdir()
    assert periods(str(folder))
    spoil(first, 3)
    assert f"{first} is damaged" in refused("backup", "check", folder)
    assert "save to a new file" in refused("backup", "save", first, "-p", str(port))
    assert "left as it is" in refused(*save, *secret(site, KEY))
    ask(port, "SET", "key", 2)
    saved = attempt(*save)
    assert saved.returncode == 0 and f"{first} is damaged" in saved.stderr.decode(), saved

    _, second = sorted(folder.iterdir())
    wiped = bytes(64) + second.read_bytes()[64:]
    second.write_bytes(wiped)
    said = refused("restore", folder, "--data", site.folder())
    assert f"{second} is not a backup of lockstep, or its beginning is damaged" in said, said
    assert ask(restored(site, folder, "--at", re.search(r"--at (\S+)`", said)[1]), "GET", "key") == b"1"
    run(*save)
    assert second.read_bytes() == wiped and ask(restored(site, folder), "GET", "key") == b"2"


def damaged_heads_of_pieces(site):
    port, key = site.serve(site.folder()), secret(site, KEY)
    folder = pathlib.Path(site.folder())
    save = "backup", "save", str(folder), "-p", str(port)
    run(*save, *key)
    first, = folder.iterdir()
    spoil(first, 3)
    run(*save, *key)
    _, second = sorted(folder.iterdir())
    spoil(second, 9)  # with the checksum that follows, this is the head of a later version
    head, crc = struct.unpack_from("<60sI", second.read_bytes())
    second.write_bytes(struct.pack("<60sI", head, crc ^ crc_of_change(b"\1" + bytes(50))))
    assert str(second) in refused(*save, *secret(site, bytes(range(1, 33)))) and len(os.listdir(folder)) == 2

    files = [pathlib.Path(site.folder(), "backup") for _ in range(2)]
    save = "backup", "save", *files, "-p", str(port), "--pieces", "1+1"
    run(*save)
    os.truncate(files[0], 64)
    for at in (3, 70):
        spoil(files[1], at)
    before = files[1].read_bytes()
    assert "backup repair" in refused(*save) and files[1].read_bytes() == before


def deleted_file(site):
    port = site.serve(site.folder(), 1, *PATIENT)
    for form in (), secret(site, KEY):
        file = site.folder() + "/backup"
        follower = site.start("backup", "save", file, "-p", str(port), "--follow", *form)
        until("it follows", lambda follower=follower: follower.said("following"))
        os.remove(file)
        ask(port, "INCR", "late")
        assert follower.process.wait(60) == 1
        assert follower.said("was deleted") and not follower.said("saved before can be restored")


def lost_disk(site):
    """A follower goes on without one of its 2+1 disks, also in a new file and after a restart, but not without two."""
    port = site.serve(site.folder(), 1, *PATIENT)
    disks = [pathlib.Path(site.folder()) for _ in range(3)]
    save = "backup", "save", *map(str, disks), "--pieces", "2+1", "-p", str(port), "--follow"
    shutil.rmtree(disks[1])
    assert "cannot list the directory" in refused(*save)  # without a backup, that is more likely a slip
    disks[1].mkdir()
    follower = site.start(*save)
    until("it follows", lambda: follower.said("following"))
    shutil.rmtree(disks[1])
    until("it warns", lambda: follower.said("goes on with 2 of its 3 pieces"))
    ask(port, "SET", "meanwhile", "1")
    disks[1].mkdir()
    until("it uses the disk again", lambda: follower.said("is whole again"))
    shutil.rmtree(disks[0])
    follower.process.terminate()
    assert follower.process.wait(60) == 0 and follower.said("lacks 1 of its pieces")
    assert ask(restored(site, *disks), "GET", "meanwhile") == b"1"

    follower = site.start(*save, "--new-file-every", "1s")
    until("it begins a new file", lambda: follower.said("following in"))
    assert follower.said("goes on with 2 of its 3 pieces")
    disks[1].rename(f"{disks[1]}.gone")
    assert follower.process.wait(60) == 1 and follower.said("Too few pieces are left")
    assert ask(restored(site, f"{disks[1]}.gone", disks[2]), "GET", "meanwhile") == b"1"


def unmounted_disk(site):
    """A follower leaves the bare mount point empty, and uses the disk again when it is back."""
    unshare = ["unshare", "--mount", *([] if os.geteuid() == 0 else ["--map-root-user"])]
    disks = [site.folder() for _ in range(3)]
    mount = ["mount", "-t", "tmpfs", "none", disks[1]]
    if subprocess.run([*unshare, *mount], stderr=subprocess.DEVNULL, check=False).returncode != 0:
        print("unmounted_disk: skipped: no file system can be mounted here")
        return
    port = site.serve(site.folder(), 1, *PATIENT)
    log = pathlib.Path(site.folder(), "log")
    save = [PROGRAM, "backup", "save", *disks, "--pieces", "2+1", "-p", str(port), "--follow", "--new-file-every", "1s"]
    with log.open("w") as output:
        follower = subprocess.Popen([*unshare, "sh", "-c", f'{" ".join(mount)} && exec "$@"', "sh", *save],
                                    stdout=output, stderr=output)
    site.callback(follower.wait)
    site.callback(follower.kill)
    inside = ["nsenter", "--target", str(follower.pid), "--mount",
              *([] if os.geteuid() == 0 else ["--user", "--preserve-credentials"])]
    until("it follows", lambda: "following" in log.read_text())
    subprocess.run([*inside, "umount", "--lazy", disks[1]], check=True)
    until("two files lack the piece", lambda: log.read_text().count("lacks 1 of its pieces") >= 2)
    assert os.listdir(disks[1]) == []
    subprocess.run([*inside, *mount], check=True)
    until("the disk is used again", lambda: os.listdir(f"/proc/{follower.pid}/root{disks[1]}"))


def make_stored(folder):
    with Site() as site:
        port = site.serve(site.folder())
        for value, name in enumerate(["early", "late"], 1):
            ask(port, "SET", name, value)
            save = "backup", "save", "-p", str(port)
            run(*save, "--pieces", "2+1", *(f"{folder}/key.{n}" for n in (1, 2, 3)), *secret(site, KEY))
            run(*save, f"{folder}/passphrase", *secret(site, PASSPHRASE.encode(), "--passphrase-file"))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--make"]:
        make_stored(sys.argv[2])
    else:
        for test in (pieces, one_file, stored_format, series, deleted_file, lost_disk, unmounted_disk,
                     damaged_beginnings, damaged_heads_of_pieces):
            tried(test)
