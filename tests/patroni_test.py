# test: long unsanitized timeout=600
# test: extra unsanitized timeout=900 --all-faults
"""Patroni, with its state in lockstep, fails a real PostgreSQL over, but not when only lockstep's leader dies.

usage: patroni_test.py [--etcd | --all-faults]

Patroni logs in. --all-faults also lets each node hang and kills each, for longer than an unused token lasts.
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
import time

from participants_parties import BINARIES, Failed, Sql
from support.etcd import Etcd, NamesCluster, etcdctl, require
from support.ports import PEERS_ABOVE, free_ports
from support.waiting import make_nodes_patient, until

TTL_S = 20  # the least that Patroni takes
TOKEN_TTL_S = 20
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
            "etcd3": {"hosts": [f"127.0.0.1:{port}" for port in etcd_ports], "username": "root", "password": "secret"},
            "watchdog": {"mode": "off"},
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


def control(ports, *words):
    done = subprocess.run(etcdctl(ports, "--user", "root:secret", *words), capture_output=True, text=True, check=False)
    return done.stdout if done.returncode == 0 else None


def leader_key(ports):
    found = until("the leader's key", lambda: control(ports, "get", "/service/shop/leader", "-w", "json"), PATIENCE_S)
    return json.loads(found)["kvs"][0]


def no_failover_without_cause(cluster, primary, standby, victim, fault):
    """The primary must keep its key for longer than the lease that it had at the fault."""
    ports = [port for node, port in zip(cluster.nodes, cluster.etcd_ports) if node is not victim]
    before = leader_key(ports)
    fault()
    lease = until("a lease", lambda: control(ports, "lease", "grant", str(TTL_S + 2)), PATIENCE_S).split()[1]
    until("it has run out", lambda: time.sleep(1) or "expired" in (control(ports, "lease", "timetolive", lease) or ""),
          PATIENCE_S)
    assert leader_key(ports) == before
    assert "demot" not in primary.log().lower()
    assert standby.sql("SELECT pg_is_in_recovery()") == ["t"]


def fail_nodes(cluster, primary, standby):
    for node in cluster.nodes if "--all-faults" in sys.argv else []:
        for fault, repair in (node.stop, node.resume), (node.kill, node.start):
            print(f"{fault.__name__} node {node.number}", flush=True)
            no_failover_without_cause(cluster, primary, standby, node, fault)
            repair()
            leader_key([cluster.etcd_ports[node.number - 1]])
    leader = cluster.names_leader()
    no_failover_without_cause(cluster, primary, standby, leader, leader.kill)


def run(start, cluster):
    first = start("first")
    first.await_sql("SELECT count(*) FROM pg_roles WHERE rolname = 'copier'", ["1"])
    second = start("second")
    first.sql("CREATE TABLE orders AS SELECT 1 AS number")
    second.await_sql("SELECT number FROM orders", ["1"])
    if cluster:
        fail_nodes(cluster, first, second)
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
        cluster = None if "--etcd" in sys.argv else stack.enter_context(
            NamesCluster(folder, "raft", "--etcd-token-ttl", str(TOKEN_TTL_S)))
        ports = cluster.etcd_ports if cluster else [stack.enter_context(Etcd(folder)).port]
        for words in "user add root:secret", "user grant-role root root", "auth enable":
            subprocess.run(etcdctl(ports[:1], *words.split()), check=True, capture_output=True)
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
