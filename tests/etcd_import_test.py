# test: long
"""`lockstep import --from etcd://` moves a running etcd in, while both sides fail over."""
import concurrent.futures
import contextlib
import itertools
import os
import random
import signal
import subprocess
import tempfile
import threading

from support.etcd import ALL_KEYS, Client, Etcd, NamesCluster, Refused, await_serving, etcdctl, grpc, require
from support.program import PROGRAM
from support.waiting import TIMEOUT_S, make_nodes_patient, until


class Import:
    def __init__(self, stack, url, ports, *options, **environment):
        self.output = stack.enter_context(tempfile.NamedTemporaryFile("r"))
        with open(self.output.name, "a", encoding="utf-8") as output:
            self.process = subprocess.Popen(
                [PROGRAM, "import", "--from", url, "-a", ",".join(f"127.0.0.1:{port}" for port in ports), *options],
                stdin=subprocess.PIPE, stdout=output, stderr=output, env=os.environ | environment)
        stack.callback(lambda: (self.process.kill(), self.process.wait()))

    def text(self):
        self.output.seek(0)
        return self.output.read()

    def says(self, words):
        until(f"the import says {words}", lambda: words in self.text() or self.process.poll() is not None, 120)
        assert words in self.text(), self.text()

    def ends(self, status, words):
        assert self.process.wait(120) == status and words in self.text(), self.text()
        print(self.text().splitlines()[-1])

    def switch(self):
        self.says("following. To switch")
        self.process.send_signal(signal.SIGUSR1)
        return self


class Writer(threading.Thread):
    """Puts and deletes keys that the import has copied, and keys that it has not reached yet."""

    def __init__(self, client):
        super().__init__(daemon=True)
        self.client, self.count, self.stopped = client, 0, threading.Event()
        self.start()

    def run(self):
        draw = random.Random(1)
        while not self.stopped.wait(0.005):
            put, delete = (b"key/%05d" % number for number in draw.sample(range(3100), 2))
            with contextlib.suppress(Refused):
                self.client("Txn", success=[{"put": {"key": put, "value": b"%d" % self.count}},
                                            {"delete": {"key": delete}}])
                self.count += 1

    def write_more(self):
        wanted = self.count + 20
        until("more writes", lambda: self.count >= wanted)

    def stop(self):
        self.stopped.set()
        self.join(2 * TIMEOUT_S)


class Narrow(grpc.GenericRpcHandler):
    """Passes calls on to etcd, and refuses a response of 2 MB as etcd does one of 2 GiB."""

    def __init__(self, stack, source):
        self.channel, self.refusals = source.channel, 0
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(8), [self])
        self.port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        stack.callback(lambda: server.stop(0).wait())

    def service(self, handler_call_details):
        def relay(requests, context):
            call = self.channel.stream_stream(handler_call_details.method)(requests)
            context.add_callback(call.cancel)
            for response in call:
                if len(response) > 2_000_000:
                    self.refusals += 1
                    context.abort(grpc.StatusCode.RESOURCE_EXHAUSTED, "trying to send message larger than max")
                yield response
        return grpc.stream_stream_rpc_method_handler(relay)


def fill(source):
    numbers = iter(range(3000))
    while batch := list(itertools.islice(numbers, 100)):
        source("Txn", success=[{"put": {"key": b"key/%05d" % number, "value": b"v" * 500}} for number in batch])
    for key, value in (b"\0", b""), (b"\xff\xff", b"\0"), (b"large/1", bytes(1_400_000)), (b"large/2", bytes(900_000)):
        source("Put", key=key, value=value)
    for lease, ttl, keys in (7, 600, 40), (8, 700, 1), (9, 800, 0):
        source("LeaseGrant", id=lease, ttl=ttl)
        source("Txn", success=[{"put": {"key": b"leased/%d/%d" % (lease, at), "lease": lease}} for at in range(keys)])


def contents(client):
    leases = [client("LeaseTimeToLive", id=lease["id"], keys=1) for lease in client("LeaseLeases").get("leases", [])]
    return client("Range", **ALL_KEYS).get("kvs", []), \
        {lease["id"]: (lease["granted_ttl"], sorted(lease.get("keys", []))) for lease in leases}


def revision(client):
    return client("Range", key=b"a")["header"]["revision"]


def a_busy_etcd_moves_in(stack, etcd, source, cluster, target):
    writer = Writer(source)
    moving = Import(stack, f"etcd://127.0.0.1:{etcd.port}", cluster.etcd_ports)
    moving.says("following. To switch")
    cluster.nodes[0].kill()
    writer.write_more()
    moving.says("the cluster at")
    etcd.kill()
    etcd.start()
    writer.write_more()
    cluster.nodes[0].start()
    source("LeaseRevoke", id=8)
    source("LeaseGrant", id=10, ttl=900)
    source("Put", key=b"leased/7/0", lease=10)
    moving.says("following: ")
    writer.stop()
    moving.process.stdin.write(b"\n")
    moving.process.stdin.flush()
    moving.ends(0, "done")
    assert contents(target) == contents(source) and set(contents(target)[1]) == {7, 9, 10}
    assert revision(target) > revision(source)
    watch = target.stream("Watch")  # a client that comes over must be told to read anew
    watch.send(create={**ALL_KEYS, "start_revision": revision(source)})
    assert watch.hear().get("compact_revision") or watch.hear()["compact_revision"]
    watch.close()
    target("LeaseRevoke", id=7)
    assert target("Range", key=b"leased/", range_end=b"leased0")["count"] == 1


def mistakes_change_nothing(stack, etcd, cluster, target):
    url, ports, before = f"etcd://127.0.0.1:{etcd.port}", cluster.etcd_ports, (contents(target), revision(target))
    Import(stack, url, ports).ends(1, "is not empty")
    mistaken = Import(stack, url, cluster.ports, "--replace")
    mistaken.ends(1, "--etcd-port")
    assert "it answers in Redis' protocol" in mistaken.text()
    Import(stack, f"etcd://127.0.0.1:{cluster.ports[1]}", ports, "--replace").ends(1, "--from must name a client port")
    Import(stack, f"etcd://127.0.0.1:{ports[1]}", ports, "--replace").ends(1, "belongs to the source itself")
    Import(stack, url + "/prefix", ports).ends(2, "copies all keys")
    with Client(etcd.port) as source:  # the two sides are mixed up
        kept = contents(source)
        Import(stack, f"etcd://127.0.0.1:{ports[1]}", [etcd.port], "--replace").ends(1, "is not lockstep")
        assert contents(source) == kept
    assert (contents(target), revision(target)) == before


def pages_shrink_when_large_values_follow_small_ones(stack, source, cluster, target):
    narrow = Narrow(stack, source)
    Import(stack, f"etcd://127.0.0.1:{narrow.port}", cluster.etcd_ports, "--replace").switch().ends(0, "done")
    assert narrow.refusals > 0 and contents(target) == contents(source)


def another_writer_is_noticed(stack, etcd, cluster, target):
    moving = Import(stack, f"etcd://127.0.0.1:{etcd.port}", cluster.etcd_ports, "--replace")
    moving.says("following. To switch")
    target("Put", key=b"stray")
    moving.switch().ends(1, "no other client may write to it")


def compaction_spoils_only_what_is_unheard(stack, etcd, source, cluster, target):
    """The import sleeps while etcd compacts. The second time etcd restarts too, and so drops the watch."""
    moving = Import(stack, f"etcd://127.0.0.1:{etcd.port}", cluster.etcd_ports, "--replace")
    until("the copy has begun", lambda: target("Range", key=b"stray").get("count") is None)
    moving.process.send_signal(signal.SIGSTOP)
    source("Compact", revision=source("Put", key=b"key/03000", value=b"1")["header"]["revision"], physical=1)
    moving.process.send_signal(signal.SIGCONT)
    moving.says("following. To switch")
    until("the change arrives", lambda: target("Range", key=b"key/03000").get("kvs", [{}])[0].get("value") == b"1")
    assert target("Range", **ALL_KEYS, count_only=1)["count"] == source("Range", **ALL_KEYS, count_only=1)["count"]
    moving.process.send_signal(signal.SIGSTOP)
    etcd.kill()
    etcd.start()
    await_serving(etcd.port)
    with Client(etcd.port) as anew:
        # etcd takes a watch from this revision, and leaves the deletion out
        anew("Compact", revision=anew("DeleteRange", key=b"key/03000")["header"]["revision"], physical=1)
    moving.process.send_signal(signal.SIGCONT)
    moving.ends(1, "has compacted its history")


def a_dead_source_is_given_up(stack, etcd, cluster):
    url = f"etcd://127.0.0.1:{etcd.port}"
    moving = Import(stack, url, cluster.etcd_ports, "--replace", "--patience", "5s")
    moving.says("following. To switch")
    etcd.kill()
    moving.ends(1, "(--patience)")
    assert "begin again with --replace" in moving.text()
    Import(stack, url, cluster.etcd_ports, "--replace").ends(1, "cannot connect")


def login_and_tls(stack, folder, cluster, target):
    subprocess.run([PROGRAM, "certificates", "--dir", folder, "--hosts", "127.0.0.1"], check=True, capture_output=True)
    etcd = stack.enter_context(Etcd(folder, "--cert-file", f"{folder}/node-1.crt", "--key-file", f"{folder}/node-1.key",
                                    "--bcrypt-cost", "4", scheme="https"))
    for words in ("put", "secret", "1"), ("user", "add", "root:p@ss"), ("auth", "enable"):
        subprocess.run(etcdctl([etcd.port], "--cacert", f"{folder}/ca.crt", *words), check=True, capture_output=True)
    where, ports, trust = f"127.0.0.1:{etcd.port}", cluster.etcd_ports, ("--from-cacert", f"{folder}/ca.crt")
    Import(stack, f"etcd://{where}", ports).ends(1, "with etcds:// if")
    Import(stack, f"etcds://{where}", ports).ends(1, "--from-cacert")
    Import(stack, f"etcds://{where}", ports, *trust).ends(1, "must name a user")
    Import(stack, f"etcds://root:wrong@{where}", ports, *trust).ends(1, "authentication failed")
    before = revision(target)
    Import(stack, f"etcds://root@{where}", ports, *trust, "--replace", IMPORT_AUTH="p@ss").switch().ends(0, "done")
    assert contents(target) == ([{"key": b"secret", "value": b"1", "create_revision": 2, "mod_revision": 2,
                                  "version": 1}], {})
    assert revision(target) > before


def main():
    make_nodes_patient()
    require("etcd", "etcdctl")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        etcd, cluster = stack.enter_context(Etcd(folder)), stack.enter_context(NamesCluster(folder))
        source, target = stack.enter_context(Client(etcd.port)), stack.enter_context(Client(cluster.etcd_ports[2]))
        fill(source)
        a_busy_etcd_moves_in(stack, etcd, source, cluster, target)
        await_serving(cluster.etcd_ports[0])
        mistakes_change_nothing(stack, etcd, cluster, target)
        pages_shrink_when_large_values_follow_small_ones(stack, source, cluster, target)
        another_writer_is_noticed(stack, etcd, cluster, target)
        compaction_spoils_only_what_is_unheard(stack, etcd, source, cluster, target)
        a_dead_source_is_given_up(stack, etcd, cluster)
        login_and_tls(stack, folder, cluster, target)


if __name__ == "__main__":
    main()
