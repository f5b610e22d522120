# test: quick
"""A system call that fails is noticed: by checkpoints, by files that are replaced, by new directories, by listeners."""
import collections
import contextlib
import glob
import os
import resource
import socket
import subprocess
import tempfile
import time
import urllib.request
from pathlib import Path

from groups_test import refused
from support.ports import PEERS_ABOVE, free_ports
from support.program import PROGRAM
from support.resp import Client
from support.waiting import TIMEOUT_S, until

HERE = os.path.dirname(os.path.abspath(__file__))
PAUSE_S = 0.05  # of a listener that cannot accept


def text_of(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


class Machine:
    """Runs the program with failing_calls.c."""

    def __init__(self, folder):
        self.folder, self.log, self.port = folder, f"{folder}/log", free_ports(2)
        subprocess.run(["cc", "-shared", "-fPIC", "-o", f"{folder}/shim.so", f"{HERE}/failing_calls.c"], check=True)
        self.environment = {**os.environ, "LD_PRELOAD": f"{folder}/shim.so", "CALLS_MADE": f"{folder}/made",
                            "CALLS_FAILING": f"{folder}/failing", "ASAN_OPTIONS": "verify_asan_link_order=0"}
        self.process = None
        self.fail("")

    def fail(self, pattern):
        with open(f"{self.folder}/failing", "w", encoding="utf-8") as file:
            file.write(pattern)

    def calls(self):
        return text_of(f"{self.folder}/made").splitlines()

    def run(self, *words, stdout=subprocess.DEVNULL):
        return subprocess.run([PROGRAM, *words], env=self.environment, stdout=stdout, stderr=subprocess.PIPE,
                              text=True, timeout=TIMEOUT_S, check=False)

    def connect(self):
        try:
            return Client(self.port)
        except OSError:
            assert self.process.poll() is None, text_of(self.log)
            return None

    @contextlib.contextmanager
    def server(self, data, *options):
        command = [PROGRAM, "server", "--data", data, "--listen", f"127.0.0.1:{self.port}", "--log-size", "16mb"]
        with open(self.log, "w", encoding="utf-8") as log:
            self.process = subprocess.Popen([*command, *options], env=self.environment, stderr=log)
        try:
            yield until("the node listens", self.connect)
        finally:
            self.process.kill()
            self.process.wait()
            self.fail("")


def a_checkpoint_with_a_failed_write_is_given_up(machine):
    for call, reason in (("sync_file_range", "device"), ("fdatasync", "device"), ("uncache", "damaged")):
        data = f"{machine.folder}/{call}"
        with machine.server(data) as client:
            until("it takes a write", lambda: client(("SET", "large", "v" * 3000000)) == "OK")
            machine.fail(f"{call} */checkpoint-*")
            assert client("SAVE") != "OK"
            assert not glob.glob(f"{data}/checkpoint-*"), call
            until("the log tells", lambda: "failed to write a checkpoint" in text_of(machine.log))
            assert reason in text_of(machine.log)
            machine.fail("")
            assert client("SET small 1", "SAVE") == ["OK", "OK"]
        with machine.server(data) as client:
            until("the keys are there", lambda: client("EXISTS large small") == 2)


def the_name_of_a_new_data_directory_is_synced(machine):
    os.makedirs(f"{machine.folder}/by/hand")
    for parent, name in (("new", "data"), ("by", "hand")):
        data = f"{machine.folder}/{parent}/{name}"
        for above in (machine.folder, f"{machine.folder}/{parent}"):
            machine.fail(f"fsync {above}")
            run = machine.run("server", "--data", data, "--listen", f"127.0.0.1:{machine.port}")
            assert run.returncode == 1 and "cannot open data directory" in run.stderr, run.stderr


def replacing_a_file_reports_each_failed_sync(machine):
    etc = f"{machine.folder}/etc"
    os.mkdir(etc)
    for name, text in (("conf", f"timeout 5\naclfile {etc}/acl\n"), ("acl", "")):
        with open(f"{etc}/{name}", "w", encoding="utf-8") as file:
            file.write(text)
    with machine.server(f"{machine.folder}/replacing", "--config", f"{etc}/conf") as client:
        until("it takes a user", lambda: client("ACL SETUSER reader on") == "OK")
        assert client("CONFIG SET timeout 600") == "OK"
        for command, name, word in (("CONFIG REWRITE", "conf", "600"), ("ACL SAVE", "acl", "reader")):
            machine.fail(f"fsync {etc}/*")
            refused(client(command), "ERR")
            assert word not in text_of(f"{etc}/{name}")
            machine.fail(f"fsync {etc}")
            refused(client(command), "ERR")
            machine.fail("")
            assert client(command) == "OK" and word in text_of(f"{etc}/{name}")
        assert sorted(os.listdir(etc)) == ["acl", "conf"]


def tools_report_each_failed_sync(machine):
    top, address = f"{machine.folder}/tools", f"127.0.0.1:{machine.port}"
    os.mkdir(top)
    with machine.server(f"{machine.folder}/source") as client:
        until("it takes a write", lambda: client("SET key 1") == "OK")
        for words, patterns in (
                (["keys", "new", "--dir", f"{top}/keys", "--id", "1"], ["", "/keys", "/keys/secret", "/keys/node-1"]),
                (["certificates", "--dir", f"{top}/tls"], ["", "/tls", "/tls/*"]),
                (["export", f"{top}/dump.rdb", "-a", address], ["", "/dump.rdb*"]),
                (["backup", "save", f"{top}/backup", "-a", address], ["", "/backup"]),
                (["restore", f"{top}/backup", "--data", f"{top}/restored"], ["", "/restored/*"])):
            for pattern in patterns:
                machine.fail(f"f*sync {top}{pattern}")
                run = machine.run(*words)
                assert run.returncode == 1, (words, pattern, run.stderr)
            machine.fail("")
            run = machine.run(*words)
            assert run.returncode == 0, (words, run.stderr)


def large_files_go_to_the_disk_in_steps(machine):
    """One sync at the end would stall a node on the same disk. That sync does not repeat the failure of a step."""
    with machine.server(f"{machine.folder}/large") as client:
        for key in range(40):
            until("it takes a write", lambda key=key: client(("SET", str(key), os.urandom(200000).hex())) == "OK")
        for words in (["export"], ["backup", "save"]):
            path = f"{machine.folder}/large-{words[0]}"
            machine.fail(f"sync_file_range {path}*")
            run = machine.run(*words, path, "-p", str(machine.port))
            assert run.returncode == 1 and "cannot write" in run.stderr, run.stderr
            machine.fail("")
            assert machine.run(*words, path, "-p", str(machine.port)).returncode == 0
            assert sum(line.startswith(f"sync_file_range {path}") for line in machine.calls()) > 2, words


def output_that_is_cut_short_is_a_failure(machine):
    with open("/dev/full", "w", encoding="utf-8") as full:
        run = machine.run("protocols", stdout=full)
    assert run.returncode == 1 and "not all of the output" in run.stderr, run.stderr


def listeners_pause_while_there_is_no_descriptor(machine):
    data, http, peers = f"{machine.folder}/listening", machine.port + 1, machine.port + PEERS_ABOVE
    members = f"1=127.0.0.1:{peers},2=127.0.0.1:{peers + 1}"
    with machine.server(data, "--http-port", str(http), "--id", "1", "--peers", members) as client:
        assert client("PING") == "PONG"
        door = until("it can be taken over", lambda: [path for path in Path(data).iterdir() if path.is_socket()])[0]
        limits = resource.prlimit(machine.process.pid, resource.RLIMIT_NOFILE)
        began = time.monotonic()
        resource.prlimit(machine.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        with contextlib.ExitStack() as waiting:
            for port in (machine.port, peers, http):
                waiting.enter_context(socket.create_connection(("127.0.0.1", port)))
            waiting.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)).connect(str(door))

            def tries():
                return collections.Counter(line for line in machine.calls() if line.startswith("accept")).values()
            until("each listener has tried again", lambda: len(tries()) == 4 and min(tries()) >= 10)
            # The clients' listener tries twice between two pauses. A slow machine only makes this bound wider.
            assert max(tries()) <= 4 * ((time.monotonic() - began) / PAUSE_S + 1), tries()
            assert client("PING") == "PONG"
            resource.prlimit(machine.process.pid, resource.RLIMIT_NOFILE, limits)
        assert Client(machine.port)("PING") == "PONG"
        with urllib.request.urlopen(f"http://127.0.0.1:{http}/metrics", timeout=TIMEOUT_S) as page:
            assert page.status == 200
        assert "peers' port: the process has no file descriptor left" in text_of(machine.log)


def a_port_listens_only_when_it_stays_open(machine):
    """A client that connected to a port while it was only being checked would have its connection reset."""
    Path(f"{machine.folder}/made").write_bytes(b"")
    with machine.server(f"{machine.folder}/starting", "--mqtt-port", str(machine.port + 1)) as client:
        assert client("PING") == "PONG"
        listening = {line.split()[1] for line in machine.calls() if line.startswith("listen")}
        held = {os.path.basename(os.path.realpath(path)) for path in glob.glob(f"/proc/{machine.process.pid}/fd/*")}
        assert len(listening) >= 2 and listening <= held, (listening, held)


def the_log_waits_while_there_is_no_descriptor(machine):
    data, value = f"{machine.folder}/waiting", "v" * 50000
    with machine.server(data) as client:
        until("it takes a write", lambda: client("SET first 1") == "OK")
        limits = resource.prlimit(machine.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(machine.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        written = next(count for count in range(1000) if client(("SET", f"key:{count}", value)) != "OK")
        until("the log tells", lambda: "no file descriptor left for its log" in text_of(machine.log))
        resource.prlimit(machine.process.pid, resource.RLIMIT_NOFILE, limits)
        until("it takes writes again", lambda: client(("SET", f"key:{written}", value)) == "OK")
    with machine.server(data) as client:
        until("the keys are there", lambda: client("DBSIZE") == written + 2)


def main():
    with tempfile.TemporaryDirectory(prefix="lockstep-errors-") as folder:
        machine = Machine(os.path.realpath(folder))
        for test in (a_checkpoint_with_a_failed_write_is_given_up, the_name_of_a_new_data_directory_is_synced,
                     replacing_a_file_reports_each_failed_sync, tools_report_each_failed_sync,
                     large_files_go_to_the_disk_in_steps,
                     output_that_is_cut_short_is_a_failure, listeners_pause_while_there_is_no_descriptor,
                     a_port_listens_only_when_it_stays_open, the_log_waits_while_there_is_no_descriptor):
            test(machine)
    print("system_errors_test: well")


if __name__ == "__main__":
    main()
