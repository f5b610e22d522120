#!/usr/bin/python3
# test: quick
"""The database is a program of its own. It links nothing of the library, the laboratory or the lessons, and where it is
installed alone, whatever needs those says which package has them and changes nothing."""
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

from support.cluster import Cluster
from support.resp import ask
from support.waiting import make_nodes_patient, until

PROGRAM = Path(os.environ["LOCKSTEP_PROGRAM"])
BUILD = PROGRAM.parent
ADVICE = "Install the package lockstep"


def symbols(*files):
    """Also the local ones, since a linker may make all of a program's symbols local."""
    listed = subprocess.check_output(["nm", "--plugin", os.devnull, "--defined-only", "-j", *files], text=True)
    return {name for name in listed.split() if re.fullmatch(r"[a-z]\w*", name)}


def objects_of(trees):
    commands = (BUILD / "compile_commands.json").read_text()
    paths = [BUILD / path for path in re.findall(rf"-o (CMakeFiles/lockstep\w*\.dir/(?:{trees})/\S+)", commands)]
    return [path for path in paths if path.exists()]


def links_only_the_database():
    foreign = symbols(*objects_of("lib|lessons|lab")) - symbols(*objects_of("src|generated"), *BUILD.glob("**/lua51.o"))
    assert {"pbft_protocol", "world_run", "raft_exhibit"} <= foreign & symbols(BUILD / "lockstep-lab")
    own = symbols(PROGRAM)
    assert "raft_protocol" in own and not own & foreign, sorted(own & foreign)


def run(program, *arguments):
    done = subprocess.run([program, *arguments], capture_output=True, text=True, timeout=120, check=False)
    return done.returncode, done.stdout + done.stderr


def refuses(program, *arguments):
    status, said = run(program, *arguments)
    assert status != 0 and ADVICE in said, (arguments, status, said)


def contents(folder):
    """The lock holds only the number of the last process."""
    return {path: path.read_bytes() for path in Path(folder).rglob("*") if path.is_file() and path.name != "lock"}


def the_laboratory_is_named(alone):
    listed = run(alone, "help")[1]
    assert listed == run(PROGRAM, "help")[1]
    names = [line.split()[0] for line in listed.split("The laboratory:\n")[1].split("\n\n")[0].splitlines()]
    assert "sim" in names
    for name in names:
        assert run(PROGRAM, "help", name)[1].startswith(f"usage: lockstep {name}"), name
        refuses(alone, name)
    refuses(alone, "help", "sim")
    assert run(alone, "complete", "sim", "--se") == (0, "")
    assert "--seeds" in run(PROGRAM, "complete", "sim", "--se")[1]


def pbft_is_named(alone, folder):
    refuses(alone, "up", "--protocol", "pbft", "--nodes", "4", "--data", folder / "pbft")
    refuses(alone, "server", "--protocol", "pbft", "--data", folder / "pbft")
    assert not (folder / "pbft").exists()


def data_of_a_lesson_is_left_alone(alone, folder):
    with Cluster(str(folder), "raft", "--lab", "yes", "--log-size", "16mb") as cluster:
        node = cluster.nodes[0]
        until("it is made", lambda: ask(node.port, *"GROUP.CREATE permits PROTOCOL raft SERVICE desk".split()) == "OK")
        until("it serves", lambda: isinstance(ask(node.port, "GROUP.ASK", "permits", "GIVE"), int))
        node.kill()
        before = contents(node.data)
        refuses(alone, *node.command())
        assert contents(node.data) == before
        node.start()
        until("it serves again", lambda: isinstance(ask(node.port, "GROUP.ASK", "permits", "GIVE"), int))


def a_backup_leaves_out_no_group_that_it_does_not_know(alone, folder):
    folder.mkdir()
    with Cluster(str(folder), "raft", "--lab", "yes", "--log-size", "16mb") as cluster:
        port = cluster.nodes[0].port
        until("it is made", lambda: ask(port, *"GROUP.CREATE tills PROTOCOL anti-entropy SERVICE till".split()) == "OK")
        refuses(alone, "backup", "save", folder / "backup", "-p", str(port))


def other_lessons_are_refused(alone):
    module = alone.parent.parent / "lib/lockstep/lessons.so"
    module.parent.mkdir(parents=True)
    shutil.copy(BUILD / "lessons.so", module)
    assert "pbft" in run(alone, "complete", "up", "--protocol", "pb")[1]
    source_hash = (BUILD / "commit.h").read_text().split('"')[-2].encode()
    module.write_bytes(module.read_bytes().replace(source_hash, source_hash[::-1]))
    said = run(alone, "server", "--protocol", "pbft", "--data", module.parent / "data")[1]
    assert "belongs to another version" in said, said


def main():
    make_nodes_patient()
    links_only_the_database()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        alone = folder / "bin/lockstep"
        alone.parent.mkdir()
        shutil.copy(PROGRAM, alone)
        the_laboratory_is_named(alone)
        pbft_is_named(alone, folder)
        data_of_a_lesson_is_left_alone(alone, folder)
        a_backup_leaves_out_no_group_that_it_does_not_know(alone, folder / "saved")
        other_lessons_are_refused(alone)


if __name__ == "__main__":
    main()
