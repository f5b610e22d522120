#!/usr/bin/python3
# test: quick
"""Whatever a subcommand writes data to is for its owner alone, with any umask, and also if the file was there."""
import os
import pathlib
import subprocess

from backup_test import Site, ask
from gateway_cluster import run
from support.program import PROGRAM


def open_to_others(root):
    return [str(path) for path in pathlib.Path(root).rglob("*") if path.lstat().st_mode & 0o077]


def main():
    os.umask(0)
    with Site() as site:
        root = site.folder()
        port = site.serve(root + "/nested/data", 1, "--mirror", root + "/mirror", "--record", root + "/recordings")
        ask(port, "SET", "secret", "value")
        ask(port, "SAVE")
        for name in "old.rdb", "old.backup", "old.sealed", "redirected.backup":
            pathlib.Path(root, name).touch(0o666)
        run("backup", "key", root + "/key")
        for age in "old", "new":
            run("export", f"{root}/{age}.rdb", "-p", str(port))
            run("backup", "save", f"{root}/{age}.backup", "-p", str(port))
            run("backup", "save", f"{root}/{age}.sealed", "--key-file", root + "/key", "-p", str(port))
        with open(root + "/redirected.backup", "wb") as output:
            subprocess.run([PROGRAM, "backup", "save", "-", "-p", str(port)], stdout=output, check=True)
        site.servers[0].kill()
        run("restore", root + "/new.backup", "--data", root + "/restored")
        run("recover", root + "/nested/data/node-1", "--former-nodes", "1", "--data", root + "/recovered")
        assert open_to_others(root) == []

        logs = list(pathlib.Path(root, "restored").rglob("log-*"))
        for log in logs:
            log.chmod(0o640)  # as earlier releases have made them
        ask(site.serve(root + "/restored"), "SET", "secret", "another")
        assert logs and open_to_others(root) == []


if __name__ == "__main__":
    main()
