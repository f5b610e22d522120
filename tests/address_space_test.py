# test: long unsanitized
"""Every subcommand that reserves address space, and the libraries, work under `ulimit -v` of 2 GiB."""
import glob
import os
import resource
import subprocess
import tempfile

from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client
from support.waiting import until

SOURCE = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BUILD = os.environ.get("LOCKSTEP_BUILD") or os.path.dirname(PROGRAM)
LIMIT = 2 << 30


def limit():
    resource.setrlimit(resource.RLIMIT_AS, (LIMIT, LIMIT))


def expect(line, words="", status=0, program=PROGRAM):
    run = subprocess.run([program, *line.split()], preexec_fn=limit, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                         text=True, timeout=120, check=False)
    assert run.returncode == status and words in run.stdout, (program, line, run.returncode, run.stdout[-2000:])


def laboratory():
    expect(f"run {SOURCE}/scenarios/raft-figure-8.lua --diagram figure.svg --html figure.html", "agrees")
    expect(f"run {SOURCE}/scenarios/transaction-home-lost.lua --html groups.html", "agrees")  # the largest world
    expect("sim raft --seed 7 --time 2s --history clients.jsonl --trace run.jsonl")
    expect("sim pbft --nodes 7 --gateways 1 --seeds 1..2 --time 1s --jobs 2", "0 violations")
    expect("diagram run.jsonl --from 1.0 --to 1.2 -o part.svg")
    expect("check clients.jsonl", ": ok")
    expect("check --memory 8192 clients.jsonl", ": ok")
    expect("explore raft --crashes 1 --break vote-not-stored --diagram counterexample.svg", "RAFT-1", status=1)
    expect("explore flooding")
    expect("mutants raft --rule vote-not-stored --campaigns 1 --jobs 1")
    expect("measure detectors --quick")


def connect(port):
    try:
        return Client(port)
    except OSError:
        return None


def tools_of_a_node():
    port = free_ports(1)
    command = [PROGRAM, "server", "--data", "data", "--listen", f"127.0.0.1:{port}", "--log-size", "16mb"]
    with subprocess.Popen([*command, "--record", "recordings"], preexec_fn=limit, stderr=subprocess.DEVNULL) as node:
        try:
            client = until("the node listens", lambda: connect(port))
            until("it takes a write", lambda: client("SET key 1") == "OK")
            assert client(("EVAL", "return redis.call('INCR', KEYS[1])", "1", "key")) == 2
            assert {each.stat().st_mode & 0o007 for each in os.scandir("recordings")} == {0}
            expect(f"export dump.rdb -p {port}")
            expect(f"import dump.rdb --replace -p {port}")
            assert client("GROUP.CREATE other PROTOCOL raft PREFIX other:") == "OK"
            until("the group serves", lambda: client("SET other:key 1") == "OK")
            expect(f"backup save backup -p {port}")
        finally:
            node.terminate()
    expect("backup check backup")
    expect("restore backup --data restored --nodes 3")
    expect("recover data --former-nodes 1 --data recovered")
    expect(f"replay {glob.glob('recordings/*.rec')[0]}")
    expect(f"diagram {glob.glob('recordings/*.rec')[0]} -o recorded.svg")


def backup_of_a_full_node():
    port, keys = free_ports(1), 0
    command = [PROGRAM, "server", "--data", "full", "--listen", f"127.0.0.1:{port}", "--disk-limit", "1mb"]
    with subprocess.Popen(command, preexec_fn=limit, stderr=subprocess.DEVNULL) as node:
        try:
            client = until("the node listens", lambda: connect(port))
            until("it takes a write", lambda: client("SET key 1") == "OK")
            while client(f"SETRANGE key:{keys} 999999 x") == 1000000:
                keys += 1
            assert keys > 300, keys
            expect(f"backup save full.backup -p {port}")
        finally:
            node.terminate()
    expect("restore full.backup --data full-restored")
    os.truncate("full.backup", LIMIT + (1 << 20))  # the rest is a hole, as if a save had been interrupted
    expect("backup check full.backup", "can be restored")


def many_shards_of_which_one_is_large():
    """A late shard may hold as much as the first group could, also after a restart."""
    port = free_ports(1)
    command = [PROGRAM, "server", "--data", "shards", "--listen", f"127.0.0.1:{port}", "--request-timeout", "30s"]
    for first in True, False:
        with subprocess.Popen(command, preexec_fn=limit, stderr=subprocess.DEVNULL) as node:
            try:
                client = until("the node listens", lambda: connect(port))
                until("it takes a write", lambda: client("SET key 1") == "OK")
                if first:
                    expect(f"shard split --into 8 -p {port}")
                    assert client("SHARD.PAUSE") == "OK"
                    for number in range(200):
                        assert client(f"SETRANGE {{key}}:{number} 999999 x") == 1000000
                assert client("STRLEN {key}:199") == 1000000
            finally:
                node.kill()


def libraries():
    expect("embedded", "run number", program=f"{BUILD}/examples/embed")
    expect("", "is no member", status=1, program=f"{BUILD}/examples/find_a_bug")
    subprocess.run(["cc", f"{SOURCE}/examples/check_history.c", f"-I{SOURCE}/include", f"-L{BUILD}", "-llockstep-check",
                    f"-Wl,-rpath,{BUILD}", "-o", "check_history"], check=True)
    expect("", program="./check_history")
    command = [f"{BUILD}/examples/group_counter", "1", f"1=127.0.0.1:{free_ports(1)}"]
    with subprocess.Popen(command, preexec_fn=limit, stdout=subprocess.PIPE, text=True) as station:
        try:
            assert "by station 1" in station.stdout.readline()
        finally:
            station.kill()


def main():
    with tempfile.TemporaryDirectory(prefix="lockstep-address-space-") as folder:
        os.chdir(folder)
        laboratory()
        tools_of_a_node()
        backup_of_a_full_node()
        many_shards_of_which_one_is_large()
        libraries()
    print("address_space_test: well")


if __name__ == "__main__":
    main()
