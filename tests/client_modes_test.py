#!/usr/bin/python3
# test: long
"""--client-mode and --cluster-client-port: each mode's replies beside those of real servers, Redis' own tools, and the
second port with TLS, handover, groups, gateways and `lockstep up`.

usage: client_modes_test.py [NAME-OF-A-CHECK]...
"""
import contextlib
import os
import socket
import ssl
import subprocess
import sys
import tempfile

from support.cluster import Cluster
from support.conda import conda_program
from support.ports import free_ports
from support.program import PROGRAM, serve_cluster_clients_too
from support.resp import Client, Error, ask, encoded, plain, read_reply, talk
from support.waiting import until

DISABLED = "-ERR This instance has cluster support disabled"
SPARE = 2
KEYS = ["a", "b", "c", "{a}1", "{a}2"]
# Their replies depend only on the keys above.
EXACT = """ASKING; READONLY; READWRITE; CONFIG GET cluster-enabled; CLUSTER FOO; CLUSTER SLOTS x; CLUSTER SAVECONFIG
CLUSTER GETSLOTMIGRATIONS; CLUSTER KEYSLOT a{b}c; CLUSTER REPLICAS x; CLUSTER SLAVES x; CLUSTER COUNT-FAILURE-REPORTS x
CLUSTER COUNTKEYSINSLOT 15495; CLUSTER COUNTKEYSINSLOT 7; CLUSTER COUNTKEYSINSLOT 16384; CLUSTER COUNTKEYSINSLOT x
CLUSTER GETKEYSINSLOT 3300 9; CLUSTER GETKEYSINSLOT 3300 0; CLUSTER GETKEYSINSLOT 1 -1; CLUSTER GETKEYSINSLOT x 1
CLUSTER SLOT-STATS SLOTSRANGE 15494 15496; CLUSTER SLOT-STATS SLOTSRANGE 5 1; CLUSTER SLOT-STATS SLOTSRANGE 5 16384
CLUSTER SLOT-STATS SLOTSRANGE 1; CLUSTER SLOT-STATS FOO 1; CLUSTER SLOT-STATS ORDERBY key-count LIMIT 4
CLUSTER SLOT-STATS ORDERBY key-count LIMIT 2 ASC; CLUSTER SLOT-STATS ORDERBY key-count LIMIT 0
CLUSTER SLOT-STATS ORDERBY key-count ASC DESC; CLUSTER SLOT-STATS ORDERBY key-count x
CLUSTER SLOT-STATS ORDERBY cpu-usec
CLUSTERSCAN x; CLUSTERSCAN 5; CLUSTERSCAN 0 SLOT 16384; CLUSTERSCAN 0 COUNT 0; CLUSTERSCAN 0 FOO; CLUSTERSCAN 0 FOO 1
CLUSTERSCAN 0 SLOT 1 SLOT 2; CLUSTERSCAN 0-{a}-0 SLOT 1""".replace("\n", "; ").split("; ")
DESCRIPTIONS = ["CLUSTER " + name for name in "INFO NODES SLOTS SHARDS LINKS MYID MYSHARDID HELP".split()]


@contextlib.contextmanager
def running(*command):
    with subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.terminate()


@contextlib.contextmanager
def real_server(root, name, *options):
    port = free_ports(1)
    with running(conda_program(name, f"{name}-server"), "--bind", "127.0.0.1", "--port", port, "--save", "",
                 "--dir", root, *options):
        until(f"{name} answers", lambda: ask(port, "PING") == "PONG")
        yield port


def patiently(port, *words):
    """The reply, once no election is in its way."""
    def reply():
        answer = talk(port, words)
        return answer if answer and not str(answer[0]).startswith(("-CLUSTERDOWN", "-INDET", "-TRYAGAIN")) else None
    return until(f"a reply to {words}", reply)[0]


def fields(text):
    return dict(line.split(":", 1) for line in text.splitlines() if ":" in line)


def verdicts(port, *before):
    """What each way of asking says: is this a cluster?"""
    info, hello, enabled, *replies = talk(port, *before, "INFO", "HELLO 2", "CONFIG GET cluster-enabled",
                                          "CLUSTER NODES", "CLUSTER INFO", "CLUSTER SLOTS")[len(before):]
    return [fields(info)["redis_mode"] == "cluster", hello[hello.index("mode") + 1] == "cluster",
            fields(info)["cluster_enabled"] == "1", enabled[1] == "yes", *(reply != DISABLED for reply in replies)]


def shape(reply):
    """Its types, and the names in its maps."""
    if isinstance(reply, list):
        names = reply[::2] if type(reply).__name__ == "Map" else []
        return type(reply).__name__, names, list(map(shape, reply))
    return type(reply).__name__


def cluster_scan(ports, *options):
    """All keys, with each step at another node."""
    keys, cursor = [], "0"
    while True:
        ports = ports[1:] + ports[:1]
        cursor, found = patiently(ports[0], "CLUSTERSCAN", cursor, *options)
        keys += found
        if cursor == "0":
            return sorted(keys)


def a_single_node_answers_as_real_servers_do(root):
    port = free_ports(2)
    with running(PROGRAM, "server", "--listen", f"127.0.0.1:{port}", "--data", f"{root}/one", "--client-mode",
                 "standalone", "--cluster-client-port", port + 1), real_server(root, "redis") as redis, \
            real_server(root, "valkey") as valkey, real_server(root, "valkey", "--cluster-enabled", "yes") as sharded:
        assert ask(sharded, "CLUSTER", "ADDSLOTSRANGE", "0", "16383") == "OK"
        for key in KEYS:
            assert patiently(port, "SET", key, "1") == patiently(sharded, "SET", key, "1") == "OK"
        assert verdicts(port) == verdicts(redis) == [False] * 7
        assert verdicts(port + 1) == verdicts(port + 1, "SELECT 3") == [True] * 7
        for command in EXACT + DESCRIPTIONS + ["CLUSTER MEET 127.0.0.1 1", "CLUSTER ADDSLOTS 1", "CLUSTERSCAN 0"]:
            assert talk(port, command) in (talk(valkey, command), talk(redis, command)), (command, talk(port, command))
        for version in ("HELLO 2", "HELLO 3"):
            ours, theirs = Client(port + 1), Client(sharded)
            ours(version), theirs(version)
            for command in EXACT:
                assert repr(ours.call(command)) == repr(theirs.call(command)), (command, ours(command), theirs(command))
            for command in ("CLUSTER SLOTS", "CLUSTER MYID", "CLUSTER MYSHARDID", "CLUSTER LINKS", "ROLE"):
                assert shape(ours.call(command)) == shape(theirs.call(command)), command
            assert shape(ours.call("CLUSTER SHARDS")[0][:4]) == shape(theirs.call("CLUSTER SHARDS")[0][:4])
        ours, theirs = (ask(each, "CLUSTER", "NODES").split() for each in (port + 1, sharded))
        assert ours[2:6] + ours[7:] == theirs[2:6] + theirs[7:], (ours, theirs)
        assert set(fields(ask(port + 1, "CLUSTER", "INFO"))) <= set(fields(ask(sharded, "CLUSTER", "INFO")))
        for options in ([], ["COUNT", "1"], ["SLOT", "15495"], ["MATCH", "{a}*"], ["TYPE", "list"], ["SLOT", "16383"]):
            assert cluster_scan([port + 1], *options) == cluster_scan([sharded], *options), options
        for subcommand in plain(Client(sharded).call("COMMAND INFO cluster"))[0][9]:
            name = subcommand[0].split("|")[1]
            assert "unknown subcommand '" not in str(ask(port + 1, "CLUSTER", name)), name
        refusal = Client(port + 1).call("CLUSTER setslot 1 STABLE")
        assert isinstance(refusal, Error) and "CLUSTER SETSLOT is not supported" in refusal, refusal


def check_with_tools(port, *options):
    for tool in ("redis-cli", conda_program("redis", "redis-cli"), conda_program("valkey", "valkey-cli")):
        def passes():
            run = subprocess.run([tool, *options, "--cluster", "check", f"127.0.0.1:{port}"], capture_output=True,
                                 text=True, timeout=60, check=False)
            return run.returncode == 0 and "All nodes agree" in run.stdout and run.stdout
        report = until(f"{tool} finds the cluster in order", passes)
    return report


def masters_of(port):
    slots = ask(port, "CLUSTER", "SLOTS")
    return [entry[2][1] for entry in slots] if isinstance(slots, list) else []


def named_by(port):
    slots = ask(port, "cluster", "slots")  # in capitals, it could be taken for phpredis
    return {node[1] for entry in slots for node in entry[2:]} if isinstance(slots, list) else set()


def roles_agree(port):
    nodes, info, hello, role = talk(port, "CLUSTER NODES", "INFO replication", "HELLO 2", "ROLE")
    return (fields(info)["role"], hello[hello.index("role") + 1], role[0]) == (
        ("master",) * 3 if "myself,master" in nodes else ("slave", "replica", "slave"))


def ioredis_is_redirected(ports):
    """Does any node answer one of a few writes after READONLY with MOVED?"""
    for port in ports:
        with contextlib.closing(Client(port)) as client:
            client("CLIENT SETINFO LIB-NAME ioredis", "READONLY")
            if any(client("SET ready:1 1").startswith("-MOVED") for _ in range(3)):
                return True
    return False


def three_nodes_with_a_second_port(root):
    cluster = Cluster(root, "raft")
    first = until("ports", lambda: (port := free_ports(3)) and abs(port - cluster.ports[0]) > 3 and port)
    ports = [first, first + 1, first + 2]
    for node, port in zip(cluster.nodes, ports):
        node.more = ["--cluster-client-port", str(port)]
    with cluster:
        until("each names all", lambda: all(named_by(port) == set(ports) for port in ports))
        until("the other port names its like", lambda: named_by(cluster.ports[0]) == set(cluster.ports))
        both = [False, False, True, True, False, True, True]
        assert verdicts(cluster.ports[0]) == verdicts(cluster.ports[0], "SELECT 3", "SELECT 0") == both
        assert verdicts(cluster.ports[0], "SELECT 3") == [False] * 7
        until("INFO, HELLO and ROLE follow NODES", lambda: all(map(roles_agree, ports)))
        assert not ioredis_is_redirected(cluster.ports), "its ordinary client cannot follow a MOVED"
        until("its cluster client is", lambda: talk(
            cluster.ports[0], "CLIENT SETINFO LIB-NAME ioredis", "CLUSTER SLOTS") and ioredis_is_redirected(
                cluster.ports[1:]))

        keys = sorted([f"ready:{node.number}" for node in cluster.nodes] + [f"key:{i}" for i in range(5000)])
        assert patiently(ports[0], "MSET", *(word for key in keys for word in (key, "1"))) == "OK"
        assert f"{len(keys)} keys in 2 " in check_with_tools(ports[0])
        until("KEYS counts once", lambda: sorted(
            key for master in masters_of(ports[0]) for key in patiently(master, "KEYS", "*")) == keys)
        assert patiently(cluster.ports[SPARE - 1], "DBSIZE") == len(keys)
        assert "db0" not in ask(ports[SPARE - 1], "INFO", "keyspace")
        exported = subprocess.run([PROGRAM, "export", "-p", str(ports[SPARE - 1]), f"{root}/all.rdb"], text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        with open(f"{root}/all.rdb", "rb") as file:
            assert file.read().count(b"key:") == 5000, exported.stdout

        kept, old = Client(ports[2]), cluster.nodes[2].process
        assert kept("CLIENT SETNAME kept") == "OK"
        cluster.nodes[2].more += ["--take-over"]
        cluster.nodes[2].start()
        old.wait(60)
        assert kept("CLIENT GETNAME") == "kept" and "redis_mode:cluster" in kept("INFO server")
        until("it is named again", lambda: all(named_by(port) == set(ports) for port in ports))

        for name, members in (("x", "1,3"), ("y", "2,3")):
            reply = patiently(ports[0], "GROUP.CREATE", name, "PROTOCOL", "raft", "MEMBERS", members, "PREFIX",
                              name + ":")
            assert reply == "OK" or "exists" in reply, reply
        for row in (ports, cluster.ports):
            until("a node without a member forwards", lambda: ask(row[1], "SET", "x:1", "1") == "OK" and
                  ask(row[0], "SET", "y:1", "1") == "OK")
        assert cluster_scan(ports[2:], "COUNT", "900") == sorted(keys + ["x:1", "y:1"])
        slot = ask(ports[2], "CLUSTER", "KEYSLOT", "y:1")
        assert "y:1" in patiently(ports[2], "CLUSTER", "GETKEYSINSLOT", str(slot), "100")

        cluster.nodes[0].kill()
        until("a dead node has failed", lambda: ",fail " in ask(ports[2], "CLUSTER", "NODES"))
        until("it is not named", lambda: named_by(ports[2]) == set(ports[1:]))
        cluster.nodes[1].kill()
        for row in (ports, cluster.ports):
            until("a node alone names the others", lambda: named_by(row[2]) == set(row[:2]))
            assert "cluster_state:fail" in ask(row[2], "CLUSTER", "INFO")
        stubborn = Client(ports[2])
        until("it sends a client away", lambda: stubborn("SET a 1").startswith("-MOVED"))
        assert stubborn("SET a 1").startswith("-MOVED"), "and again if that comes back"
        cluster.nodes[2].kill()
        cluster.nodes[2].start()
        until("it knows no other", lambda: str(ask(ports[2], "CLUSTER", "SLOTS")).startswith("-CLUSTERDOWN"))


def ask_with_tls(folder, port, command):
    context = ssl.create_default_context(cafile=f"{folder}/ca.crt")
    context.check_hostname = False
    context.load_cert_chain(f"{folder}/client.crt", f"{folder}/client.key")
    with context.wrap_socket(socket.create_connection(("127.0.0.1", port), 30)) as stream:
        stream.sendall(encoded(command))
        return plain(read_reply(stream.makefile("rb")))


def up_with_tls_and_a_gateway(root):
    port, tls = free_ports(10), f"{root}/up/tls"
    with running(PROGRAM, "up", "--nodes", 4, "--protocol", "pbft", "--tls", "--no-http", "--port", port, "--data",
                 f"{root}/up", "--log-size", "16mb", "--client-mode", "standalone", "--cluster-client-port", port + 5):
        def named(at):
            slots = ask_with_tls(tls, at, "CLUSTER SLOTS")
            return isinstance(slots, list) and {node[1] for entry in slots for node in entry[2:]}
        until("the gateway names itself", lambda: named(port + 5) == {port + 5}, despite=OSError)
        until("a node names all nodes", lambda: named(port + 6) == set(range(port + 6, port + 10)), despite=OSError)
        assert ask_with_tls(tls, port, "CLUSTER SLOTS") == DISABLED
        assert "TLS only" in ask(port + 5, "PING")
        until("a write", lambda: ask_with_tls(tls, port + 5, "SET a 1") == "OK")
        until("a scan", lambda: ask_with_tls(tls, port + 5, "CLUSTERSCAN 0") == ["0", ["a"]])
        for at in (port + 5, port + 6):
            check_with_tools(at, "--tls", "--cacert", f"{tls}/ca.crt", "--cert", f"{tls}/client.crt", "--key",
                             f"{tls}/client.key")

    server = [PROGRAM, "server", "--listen", f"127.0.0.1:{port}", "--data", f"{root}/two-kinds", "--tls-port", port + 1,
              "--tls-ca-cert-file", f"{tls}/ca.crt", "--tls-cert-file", f"{tls}/node-1.crt", "--tls-key-file",
              f"{tls}/node-1.key"]
    with running(*server, "--cluster-client-port", port + 2, "--advertise", "redis.example:1",
                 "--advertise-cluster-port", 2):
        until("it listens", lambda: ask(port + 2, "PING") == "PONG")
        for slots in (ask(port + 2, "CLUSTER", "SLOTS"), ask_with_tls(tls, port + 2, "CLUSTER SLOTS")):
            assert slots[0][2][:2] == ["redis.example", 2], slots
        assert "--cluster-client-port" in ask(port, "CONFIG", "SET", "tls-port", str(port + 2))
    for wrong in (["--cluster-client-port", port], ["--cluster-client-port", port + 1], ["--client-mode", "sharded"]):
        run = subprocess.run(list(map(str, server + wrong)), capture_output=True, text=True, timeout=60, check=False)
        assert run.returncode != 0 and wrong[0] in run.stderr, run.stderr


def main():
    for check in (a_single_node_answers_as_real_servers_do, three_nodes_with_a_second_port, up_with_tls_and_a_gateway):
        if check.__name__ in sys.argv[1:] or len(sys.argv) == 1:
            with tempfile.TemporaryDirectory(prefix="lockstep-modes-") as root:
                check(root)
    print(f"{os.path.basename(__file__)}: well")


if __name__ == "__main__":
    serve_cluster_clients_too()
    main()
