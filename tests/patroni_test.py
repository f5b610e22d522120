# test: long unsanitized timeout=600
"""Patroni, with its state in lockstep, fails a real PostgreSQL over, but not when only lockstep's leader dies.

usage: patroni_test.py [--etcd]

--etcd runs the same on one real etcd, which is not killed.
"""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile

from participants_parties import BINARIES, Failed, Sql
from support.etcd import Client, Etcd, NamesCluster, Refused, require
from support.ports import PEERS_ABOVE, free_ports
from support.waiting import make_nodes_patient, until

TTL_S = 20  # the least that Patroni takes
PATIENCE_S = 180
USER = "postgres" if os.getuid() == 0 else None
# Popen's option `user` would call fork() instead of vfork(), and gRPC's thread pool can abort in its handler for that.
AS_USER = ["setpriv", "--reuid", USER] if USER else []


class Patroni:
    def __init__(self, stack, folder, name, etcd_ports):
        self.name, self.folder, self.port = name, f"{folder}/{name}", free_ports(1)
        database, api = f"127.0.0.1:{self.port}", f"127.0.0.1:{self.port + PEERS_ABOVE}"
        settings = {
            "scope": "shop", "name": name, "restapi": {"listen": api, "connect_address": api},
            "etcd3": {"hosts": [f"127.0.0.1:{port}" for port in etcd_ports]}, "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": {"ttl": TTL_S, "loop_wait": 2, "retry_timeout": 9},
                          "initdb": ["no-sync", "no-locale", {"auth": "trust"}]},
            "postgresql": {"listen": database, "connect_address": database, "data_dir": f"{self.folder}/data",
                           "bin_dir": BINARIES, "pgpass": f"{self.folder}/pgpass",
                           "basebackup": ["no-sync", {"checkpoint": "fast"}],
                           "authentication": {"superuser": {"username": "boss"}, "replication": {"username": "copier"}},
                           "parameters": {"unix_socket_directories": self.folder, "fsync": "off",
                                          "shared_buffers": "1MB", "dynamic_shared_memory_type": "mmap"}}}
        os.mkdir(self.folder)
        if USER:
            shutil.chown(self.folder, USER)
        with open(f"{self.folder}/patroni.yml", "w", encoding="ascii") as file:
            json.dump(settings, file)
        with open(f"{self.folder}.log", "w", encoding="utf-8") as log:
            self.process = subprocess.Popen([*AS_USER, "patroni", "patroni.yml"], cwd=self.folder, stdout=log,
                                            stderr=log, env={"PATH": os.defpath, "HOME": self.folder})
        stack.callback(self.crash)

    def sql(self, statement):
        return Sql(f"host=127.0.0.1 port={self.port} user=boss dbname=postgres")(statement)

    def await_sql(self, statement, rows):
        until(f"{self.name}: {statement}", lambda: self.sql(statement) == rows, PATIENCE_S, despite=Failed)

    def log(self):
        with open(f"{self.folder}.log", encoding="utf-8") as log:
            return log.read()

    def crash(self):
        """Of the whole machine. SIGQUIT stops PostgreSQL at once, and leaves no shared memory behind."""
        if self.process.poll() is not None:
            return
        self.process.kill()
        self.process.wait()
        pid_file = f"{self.folder}/data/postmaster.pid"
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(pid_file, encoding="utf-8") as file:
            os.kill(int(file.readline()), signal.SIGQUIT)
            until("PostgreSQL has stopped", lambda: not os.path.exists(pid_file))


def leader_key(client):
    key = b"/service/shop/leader"
    return until("the leader's key", lambda: client("Range", key=key).get("kvs"), despite=Refused)[0]


def no_failover_without_cause(cluster, primary, standby):
    """The primary must keep its key for longer than the lease that it had at the kill."""
    victim = cluster.names_leader()
    with Client(cluster.etcd_ports[victim.number % 3]) as client:
        before = leader_key(client)
        victim.kill()
        cluster.names_leader()
        lease = until("a lease", lambda: client("LeaseGrant", ttl=TTL_S + 2), despite=Refused)["id"]
        watch = client.stream("Watch")
        watch.send(create={"key": b"clock", "filters": [0]})
        assert watch.hear().get("created")
        client("Put", key=b"clock", lease=lease)
        assert watch.hear(PATIENCE_S)["events"]
        watch.close()
        assert leader_key(client) == before
    assert "demot" not in primary.log().lower()
    assert standby.sql("SELECT pg_is_in_recovery()") == ["t"]


def run(start, cluster):
    first = start("first")
    first.await_sql("SELECT count(*) FROM pg_roles WHERE rolname = 'copier'", ["1"])
    second = start("second")
    first.sql("CREATE TABLE orders AS SELECT 1 AS number")
    second.await_sql("SELECT number FROM orders", ["1"])
    if cluster:
        no_failover_without_cause(cluster, first, second)
    first.sql("INSERT INTO orders VALUES (2)")
    second.await_sql("SELECT number FROM orders ORDER BY 1", ["1", "2"])
    first.crash()
    second.await_sql("SELECT pg_is_in_recovery()", ["f"])
    assert second.sql("INSERT INTO orders VALUES (3); SELECT number FROM orders ORDER BY 1") == ["1", "2", "3"]
    listed = subprocess.run(["patronictl", "-c", "patroni.yml", "list", "-f", "json"], cwd=second.folder, check=True,
                            env={"PATH": os.defpath, "LC_ALL": "C.UTF-8"}, stdout=subprocess.PIPE).stdout
    assert [(row["Member"], row["Role"]) for row in json.loads(listed)] == [("second", "Leader")], listed


def main():
    make_nodes_patient()
    require("patroni", f"{BINARIES}initdb")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        os.chmod(folder, 0o711)
        cluster = None if "--etcd" in sys.argv else stack.enter_context(NamesCluster(folder))
        ports = cluster.etcd_ports if cluster else [stack.enter_context(Etcd(folder)).port]
        started = []

        def start(name):
            started.append(Patroni(stack, folder, name, ports))
            return started[-1]

        try:
            run(start, cluster)
        except BaseException:
            print(*(f"{patroni.name}:\n{patroni.log()[-4000:]}" for patroni in started), sep="\n")
            raise


if __name__ == "__main__":
    main()
