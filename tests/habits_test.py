#!/usr/bin/python3
"""What people and their machines do to a server: signals that mean no end, few file descriptors, little address space,
a password. Real processes on loopback; nothing here depends on how long something takes.

usage: habits_test.py [WORD]...   (only the checks whose names have one of the words)
"""
import contextlib
import os
import re
import resource
import signal
import socket
import subprocess
import sys
import tempfile

import redis

from soak.resources import open_files
from support import waiting
from support.ports import free_ports

PROGRAM = os.environ["LOCKSTEP_PROGRAM"]
TIMEOUT_S = 40


def until(what, condition, seconds=TIMEOUT_S):
    return waiting.until(what, condition, seconds, despite=(redis.exceptions.RedisError, OSError))


class Server:
    """One node. `shell` runs before it, in the same process: ulimit."""

    def __init__(self, folder, *options, shell="true", environment=None, port=None):
        self.port, self.folder = port or free_ports(1), folder
        self.log = open(os.path.join(folder, f"log-{self.port}"), "w+", encoding="utf-8")
        command = [PROGRAM, "server", "--listen", f"127.0.0.1:{self.port}",
                   "--data", os.path.join(folder, f"data-{self.port}")]
        self.process = subprocess.Popen(["bash", "-c", f'{shell}; exec "$0" "$@"', *command, *options], stderr=self.log,
                                        env={**os.environ, **(environment or {})})

    def client(self, **more):
        return redis.Redis(port=self.port, socket_timeout=10, **more)

    def wait(self, **more):
        until(f"a write; {self.said()}",
              lambda: self.process.poll() is not None or self.client(**more).set("ready", "yes"))
        assert self.process.poll() is None, self.said()
        return self

    def said(self):
        with open(self.log.name, encoding="utf-8") as file:
            return file.read()

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if kind is not None:
            print(self.said(), file=sys.stderr)
        self.process.terminate()
        self.process.wait(20)
        self.log.close()


def check_signals(folder):
    """A terminal closes, logs are rotated: the server and `up` go on."""
    with Server(folder).wait() as server:
        for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2):
            server.process.send_signal(number)
            assert server.client().set("a", number.name), number
        assert server.process.poll() is None
    port = free_ports(1)
    with open(os.path.join(folder, "up.log"), "w+", encoding="utf-8") as log:
        cluster = subprocess.Popen([PROGRAM, "up", "--nodes", "1", "--port", str(port),
                                    "--data", os.path.join(folder, "up")],
                                   stdout=log, stderr=log)
        client = redis.Redis(port=port, socket_timeout=10)
        until("a write", lambda: client.set("a", 1))
        for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2):
            cluster.send_signal(number)
        assert client.get("a") == b"1"
        cluster.terminate()
        assert cluster.wait(20) == 0
        log.seek(0)
        assert "stopping: process" in (said := log.read()) and "sent Terminated" in said, said


def check_first_process(folder):
    """As the first process of a container, a node obeys SIGTERM while it starts. Here it waits for a reply to join."""
    contained = ["unshare", "--pid", "--fork", "--kill-child"]
    if subprocess.run([*contained, "true"], stderr=subprocess.DEVNULL).returncode != 0:
        print("skipped: there can be no namespace of processes")
        return
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(TIMEOUT_S)
        command = [PROGRAM, "server", "--listen", f"127.0.0.1:{free_ports(1)}", "--data", f"{folder}/data",
                   "--join", f"127.0.0.1:{silent.getsockname()[1]}"]
        with subprocess.Popen([*contained, *command]) as parent, silent.accept()[0]:
            child = subprocess.check_output(["pgrep", "-P", str(parent.pid)])
            os.kill(int(child), signal.SIGTERM)
            assert parent.wait(TIMEOUT_S) == 128 + signal.SIGTERM


def check_logfile(folder):
    """A file that is moved away is made again; one that cannot be made is named at the start."""
    path = os.path.join(folder, "messages")
    with Server(folder, "--logfile", path).wait() as server:
        os.rename(path, f"{path}.1")
    with open(f"{path}.1", encoding="utf-8") as old, open(path, encoding="utf-8") as new:
        assert "has started" in old.read() and "SIGTERM" in new.read() and "SIGTERM" in server.said()
    with Server(folder, "--logfile", f"{folder}/gone/messages") as server:
        assert server.process.wait(60) == 1 and "gone/messages cannot be written" in server.said()


def check_descriptors(folder):
    """With few descriptors there are fewer clients, each further one is told so, and the log still gets new files."""
    with Server(folder, "--segment-size", "1mb", "--log-size", "16mb", shell="ulimit -n 128").wait() as server:
        client = server.client()
        most = int(client.config_get("maxclients")["maxclients"])
        assert 16 <= most < 64 and f"maxclients is {most} instead of 10000" in server.said(), server.said()
        guests, refused = [], 0
        for _ in range(80):
            guests.append(socket.create_connection(("127.0.0.1", server.port), timeout=10))
            guests[-1].sendall(b"PING\r\n")
            answer = guests[-1].recv(100)
            refused += answer == b"-ERR max number of clients reached\r\n"
            assert answer == b"+PONG\r\n" or refused, answer
        assert refused == 80 - (most - 1), (refused, most)
        for number in range(24):
            assert client.set("large", os.urandom(1 << 20)), number
        try:
            client.config_set("maxclients", 5000)
            raise AssertionError("there are no descriptors for so many")
        except redis.exceptions.ResponseError as error:
            assert f"not able to handle the specified number of clients, try with {most}" in str(error), error
        for guest in guests:
            guest.close()


def check_start_without_descriptors(folder):
    """A node either refuses to start and says why, or has enough descriptors to work."""
    for limit in range(10, 27):
        with Server(folder, shell=f"ulimit -n {limit}") as server:
            assert server.process.wait(TIMEOUT_S) == 1 and "file descriptor" in server.said(), limit
    with Server(folder, shell="ulimit -n 32").wait() as server:
        assert "Too many open files" not in server.said(), server.said()


def open_segments(server):
    return sum("/log-" in path and path != server.log.name for path in open_files(server))


def check_log_yields_to_clients(folder):
    """A long log keeps its files open only while no client can need their descriptors."""
    if resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 16384:
        print("skipped: the check of a long log beside many clients needs a hard limit of 16,384 file descriptors")
        return
    value, count, mirror = os.urandom(600000), 80, os.path.join(folder, "mirror")
    os.mkdir(mirror)
    for sides, more in ((1, ()), (2, ("--mirror", mirror))):
        options = "--segment-size", "1mb", "--log-size", "1gb", *more
        with Server(folder, *options, shell="ulimit -n 16384").wait() as server:
            client = server.client()
            for number in range(count):
                assert client.set(f"long:{number}", value), number
            with contextlib.suppress(redis.exceptions.ResponseError):
                client.config_set("maxclients", 16000, "loglevel", "nonsense")  # is refused, and must change nothing
            assert open_segments(server) >= sides * count
            assert client.config_set("maxclients", 13000)  # TLS handshakes may take all that is left
            until("the log has closed its old files", lambda sides=sides: open_segments(server) <= sides * 64)
            server.process.kill()
        options += "--maxclients", "16000"
        with Server(folder, *options, shell="ulimit -n 16384", port=server.port).wait() as server:
            until("the log has closed its old files", lambda sides=sides: open_segments(server) <= sides * 64)
            assert server.client().get("long:0") == value


def check_handshakes_yield_to_mqtt(folder):
    """Of 256 descriptors for clients, MQTT has 192. Unfinished TLS handshakes must make do with the other 64."""
    subprocess.run([PROGRAM, "certificates", "--hosts", "127.0.0.1"], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    port = free_ports(3)
    options = ("--tls-port", str(port + 1), "--mqtt-port", str(port + 2), "--tls-cert-file", f"{folder}/tls/node-1.crt",
               "--tls-key-file", f"{folder}/tls/node-1.key", "--tls-ca-cert-file", f"{folder}/tls/ca.crt")
    with Server(folder, *options, shell="ulimit -n 512", port=port).wait() as server, contextlib.ExitStack() as guests:
        for _ in range(100):
            guests.enter_context(socket.create_connection(("127.0.0.1", port + 1), timeout=10))
        until("the oldest handshakes are dropped", lambda: "under this ulimit -n" in server.said())


def mib_for_huge_pages(server):
    """How much of its writable memory the kernel may back with huge pages."""
    with open(f"/proc/{server.process.pid}/smaps", encoding="utf-8") as file:
        mappings = re.findall(r"^Size: +(\d+).*?^VmFlags:(.*?)$", file.read(), re.M | re.S)
    return sum(int(size) for size, flags in mappings if {"wr", "hg"} <= set(flags.split())) // 1024


def check_holes_get_no_huge_pages(folder):
    """Otherwise the kernel fills the holes within minutes, and takes again what deleted keys gave back."""
    if not os.path.exists("/sys/kernel/mm/transparent_hugepage"):
        print("skipped: this kernel has no transparent huge pages")
        return
    with Server(folder).wait() as server:
        client = server.client()

        def fill(keys):
            for key in keys:
                assert client.setrange(key, 200_000, "x")

        fill(range(500))
        full = mib_for_huge_pages(server)
        assert client.delete(*range(0, 500, 2)) == 250
        until("the data's heap takes no huge pages", lambda: mib_for_huge_pages(server) < full - 50)
        fill(range(0, 500, 2))
        until("it takes them again", lambda: mib_for_huge_pages(server) >= full)


def check_long_log(folder):
    """A log with more files than the process has descriptors takes writes, is replayed, and can be cut."""
    options = "--segment-size", "1mb", "--log-size", "1gb"
    value, count = os.urandom(600000), 140  # each fills a file
    with Server(folder, *options, shell="ulimit -n 128").wait() as server:
        client = server.client()
        for number in range(count):
            assert client.set(f"long:{number}", value), number
        assert sum(name.startswith("log-") for _, _, names in os.walk(folder) for name in names) > 128
        server.process.kill()
    with Server(folder, *options, shell="ulimit -n 128", port=server.port).wait() as server:
        client = server.client()
        assert all(client.get(f"long:{number}") == value for number in range(count))
        assert client.save() and client.set("after", 1)


def check_large_answers(folder):
    """An answer above the limit is an error that names it, and the connection goes on."""
    with Server(folder).wait() as server:
        client = server.client(single_connection_client=True)
        client.config_set("client-output-buffer-max", 10 << 20)
        value = os.urandom(3 << 20)
        assert client.set("a", value)
        own = client.client_id()
        assert client.mget("a", "a", "a") == [value] * 3
        try:
            client.mget("a", "a", "a", "a")
            raise AssertionError("12 MiB are more than 10")
        except redis.exceptions.ResponseError as error:
            assert "client-output-buffer-max 10485760" in str(error), error
        assert client.get("a") == value and client.client_id() == own


def check_password(folder):
    """Clients log in, lockstep's own too, and the password is in no log and no list of processes."""
    word = "open sesame"
    config = os.path.join(folder, "config")
    with open(config, "w", encoding="utf-8") as file:
        file.write(f'requirepass "{word}"\n')
    ways = [(["--requirepass", word], {}), ([f"--requirepass={word}"], {}),
            ([], {"LOCKSTEP_REQUIREPASS": word}), (["--config", config], {})]
    for options, environment in ways:
        with Server(folder, *options, environment=environment).wait(password=word) as server:
            try:
                server.client().get("ready")
                raise AssertionError("it has a password")
            except redis.exceptions.AuthenticationError as error:
                assert "Authentication required" in str(error), error
            with open(f"/proc/{server.process.pid}/cmdline", encoding="utf-8") as file:
                assert word not in file.read()
            assert word not in server.said()
    with Server(folder, "--config", config).wait(password=word) as server:
        def run(environment, *words):
            return subprocess.run([PROGRAM, *words], env={**os.environ, **environment}, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True, check=False)
        ask, load = ("status", "-p", str(server.port)), ("bench", "-p", str(server.port), "-n", "100", "-c", "2", "-q")
        assert run({"REDISCLI_AUTH": word}, *ask).returncode == 0
        assert "REDISCLI_AUTH" in (said := run({}, *ask).stdout), said
        assert "LOCKSTEP_CLI_USER" in said and "is a node running" not in said, said
        assert "another password" in (said := run({"REDISCLI_AUTH": "x"}, *ask).stdout), said
        assert "LOCKSTEP_CLI_USER" in said, said
        assert " errors=0 " in (said := run({"REDISCLI_AUTH": word}, *load).stdout), said
        assert " errors=0 " in (said := run({"REDISCLI_AUTH": word}, *load, "--failover", "-s", "0.2").stdout), said
        server.client(password=word).config_set("requirepass", "")
        server.client(password=None).config_rewrite()
    with open(config, encoding="utf-8") as file:
        assert file.read() == 'requirepass ""\n'
    with Server(folder, "--config", config).wait():
        pass
    port = free_ports(1)
    with open(os.path.join(folder, "up.log"), "w", encoding="utf-8") as log:
        cluster = subprocess.Popen([PROGRAM, "up", "--nodes", "1", "--port", str(port),
                                    "--data", os.path.join(folder, "up")],
                                   stdout=log, stderr=log, env={**os.environ, "LOCKSTEP_REQUIREPASS": word})
        until("up logs in too", lambda: os.path.getsize(log.name) > 0)
        cluster.terminate()
        assert cluster.wait(20) == 0
    with open(log.name, encoding="utf-8") as file:
        assert file.read().startswith("ready: redis-cli")


def check_address_space(folder):
    """A node starts where address space is limited, and says it where that is too little.
    Nothing is promised that is not used."""
    with Server(folder, shell="ulimit -v 4000000").wait() as server:
        with open(f"/proc/{server.process.pid}/smaps", encoding="utf-8") as file:
            writable = kib = 0
            for line in file:
                if "-" in line.split(" ")[0]:
                    writable = " rw" in line
                elif line.startswith("Size:"):
                    kib += int(line.split()[1]) * writable
        assert kib < 1 << 20, f"{kib} KiB can be written: with vm.overcommit_memory=2 they count"
    with Server(folder, shell="ulimit -v 600000") as server:
        assert server.process.wait(20) == 1
        assert "ulimit -v" in server.said(), server.said()


def refused_for_memory(client, value):
    try:
        client.set(f"more:{client.dbsize()}", value)
    except redis.exceptions.ResponseError as error:
        assert "OOM command not allowed when used memory > 'maxmemory'" in f"OOM {error}".replace("OOM OOM", "OOM"), \
            error
        return True
    return False


def check_maxmemory(folder):
    """The limit holds, and can be moved while the node runs; what frees memory is never refused."""
    with Server(folder, "--maxmemory", "4mb").wait() as server:
        client, value = server.client(), bytes(100_000)
        for limit in (4 << 20, 8 << 20, 3 << 20):
            client.config_set("maxmemory", limit)
            until(f"more than {limit} bytes are refused", lambda: refused_for_memory(client, value))
            assert client.dbsize() * 100_000 > limit - 200_000
        assert client.info("memory")["maxmemory"] == 3 << 20
        client.delete(*client.keys("more:*"))
        until("there is room again", lambda: client.set("a", value))


def main():
    checks = {name: check for name, check in globals().items() if name.startswith("check_")}
    for name, check in checks.items():
        if len(sys.argv) > 1 and not any(word in name for word in sys.argv[1:]):
            continue
        with tempfile.TemporaryDirectory() as folder:
            check(folder)
        print(f"{name[6:]}: right", flush=True)


if __name__ == "__main__":
    main()
