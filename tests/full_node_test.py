# test: long unsanitized --mebibytes 256
# test: extra unsanitized alone timeout=1800 --mebibytes 4096
"""Three full nodes stay within their memory beside greedy clients, writes, checkpoints and a state transfer.

A node that passes its limit is not killed but measured: its peak of resident memory must stay below the limit, which is
what a container demands. With 4096 MiB the test needs 12 GiB of memory and 40 GiB of disk."""
import argparse
import contextlib
import pathlib
import socket
import subprocess
import tempfile
import threading

from support.cluster import Cluster
from support.program import PROGRAM
from support.resp import Client, encoded
from support.waiting import make_nodes_patient, until

MIB = 1 << 20
VALUE_SIZE = 4000
PATIENCE_S = 600

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--mebibytes", type=int, default=256, help="the memory limit of each node")
LIMIT = parser.parse_args().mebibytes * MIB
FOR_DATA = LIMIT // 4 * 3 if LIMIT >= 4096 * MIB else max(LIMIT // 2, LIMIT - 1024 * MIB)
FOR_CLIENTS = (LIMIT - FOR_DATA) // 2
LARGE_SIZE = FOR_CLIENTS // 64


def memory(node, field):
    return int(pathlib.Path(f"/proc/{node.process.pid}/status").read_text().split(field + ":")[1].split()[0]) << 10


def info(node, name):
    with contextlib.closing(Client(node.port, PATIENCE_S)) as client:
        return int(client("INFO everything").split(f"\n{name}:")[1].split()[0])


def check_peaks(cluster, what):
    cluster.check_alive(what)
    peaks = [memory(node, "VmHWM") for node in cluster.nodes]
    given_up = [pathlib.Path(node.log).read_text().count("gave up a checkpoint") for node in cluster.nodes]
    print(f"{what}: at most {[peak // MIB for peak in peaks]} of {LIMIT // MIB} MiB, {given_up} checkpoints given up",
          flush=True)
    assert max(peaks) < LIMIT, what


def load(node, kind, keys, *more):
    return [PROGRAM, "bench", "-q", "-p", str(node.port), "-t", kind, "-k", str(keys), "-d", str(VALUE_SIZE),
            "-c", "16", "-P", "16", *more]


def fill(cluster):
    """Leaves a little room, so that values can be overwritten. Returns how many keys are there for that."""
    leader = until("there is a leader", cluster.leader)
    client = Client(leader.port, PATIENCE_S)
    assert client(("SET", "large", bytes(LARGE_SIZE)), ("SET", "room", bytes(LARGE_SIZE))) == ["OK", "OK"]
    subprocess.run(load(leader, "fill", FOR_DATA // VALUE_SIZE), check=True, stdout=subprocess.DEVNULL)
    assert client(("SET", "more", bytes(LARGE_SIZE))).startswith("-OOM")
    assert 0.98 * FOR_DATA < info(leader, "used_memory_dataset") <= FOR_DATA
    assert client("DEL room") == 1
    return client("DBSIZE") * 99 // 100


@contextlib.contextmanager
def overwriting(node, keys):
    with subprocess.Popen(load(node, "set", keys, "-s", "3600"), stdout=subprocess.DEVNULL) as writer:
        try:
            yield
            assert writer.poll() is None, "the writer has lost its connections"
        finally:
            writer.kill()


def be_greedy(port, request, over):
    """Sends the request on many connections, reads nothing, and connects again whenever the node closes one."""
    unsent = {}
    while not over.wait(0.05):
        with contextlib.suppress(OSError):
            while len(unsent) < 64:
                connection = socket.create_connection(("127.0.0.1", port))
                connection.setblocking(False)
                unsent[connection] = memoryview(request)
        for connection, rest in list(unsent.items()):
            try:
                unsent[connection] = rest[connection.send(rest):]
            except BlockingIOError:
                pass
            except OSError:
                connection.close()
                del unsent[connection]
    for connection in unsent:
        connection.close()


@contextlib.contextmanager
def greedy_clients(nodes):
    """They want several times the memory for clients, for unread replies and for requests that never end."""
    over = threading.Event()
    requests = encoded("GET large") * 8, encoded(("SET", "unfinished", bytes(2 * LARGE_SIZE)))[:-10]
    threads = [threading.Thread(target=be_greedy, args=(node.port, request, over))
               for node in nodes for request in requests]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        over.set()
        for thread in threads:
            thread.join()


def complete_checkpoints(cluster, nodes):
    """Each node completes two, so that one has begun and ended under the present load."""
    wanted = {node: until("it answers", node.status, PATIENCE_S)["counters"]["checkpoints"] + 2 for node in nodes}

    def are_done():
        cluster.check_alive("during checkpoints")
        return all(node.checkpoints() >= count for node, count in wanted.items())

    until("the checkpoints are complete", are_done, PATIENCE_S)


def main():
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder, \
            Cluster(folder, "raft", "--memory-limit", str(LIMIT), "--disk-limit", "1mb") as cluster:
        keys = fill(cluster)
        check_peaks(cluster, "full")

        leader = until("there is a leader", cluster.leader)
        with overwriting(leader, keys), greedy_clients(cluster.nodes):
            complete_checkpoints(cluster, cluster.nodes)
            for node in cluster.nodes:
                until("clients are refused", lambda node=node: info(node, "limit_refused_memory") > 0, PATIENCE_S)
        check_peaks(cluster, "greedy clients, writes and checkpoints")
        assert all(memory(node, "VmHWM") > FOR_DATA + FOR_CLIENTS // 2 for node in cluster.nodes)

        leader = until("there is a leader", cluster.leader)
        absent = next(node for node in cluster.nodes if node is not leader)
        others = [node for node in cluster.nodes if node is not absent]
        absent.kill()
        with overwriting(leader, keys):
            complete_checkpoints(cluster, others)
        absent.start()
        with greedy_clients(cluster.nodes):
            until("it has the others' checkpoint", lambda: absent.status().get("counters", {}).get("adoptions"),
                  PATIENCE_S)
        cluster.wait_whole("after the state transfer", PATIENCE_S)
        check_peaks(cluster, "a full node takes another's state")


main()
