"""Backups of real clusters, restored and compared; and clusters brought back from a survivor."""
import concurrent.futures
import contextlib
import datetime
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time

import redis

from gateway_cluster import Process, connect, refused, run, works
from support.cluster import Cluster
from support.followers import add_followers
from support.ports import PEERS_ABOVE, free_ports
from support.program import PROGRAM, SOURCE
from support.waiting import until

SMALL = ("--log-size", "16mb")
PATIENT = ("--request-timeout", "20s")


def ask(port, *words):
    """Of commands that may be repeated."""
    def once():
        with contextlib.suppress(redis.RedisError), connect(port) as client:
            return [client.execute_command(*words)]
    return until(f"an answer to {words[:2]}", once)[0]


def digest(port):
    ask(port, "DBSIZE")
    return ask(port, "DEBUG", "DIGEST")


def periods(file):
    found = json.loads(run("backup", "check", file, "-o", "json"))["periods"]
    return [[datetime.datetime.fromisoformat(period[end]).timestamp() for end in ("from", "to")] for period in found]


def moment():
    """A time that no command is near, by the nodes' clocks either."""
    time.sleep(0.05)
    now = time.time()
    time.sleep(0.05)
    return now


class Site(contextlib.ExitStack):
    """A folder, and processes that end with it."""

    def __init__(self):
        super().__init__()
        self.root = self.enter_context(tempfile.TemporaryDirectory(prefix="lockstep-backup-"))
        self.file = self.root + "/backup"

    def folder(self):
        return tempfile.mkdtemp(dir=self.root)

    def start(self, *arguments):
        process = Process(self.folder() + "/log", *arguments).start()
        self.callback(process.kill)
        return process

    def cluster(self, protocol, folder=None):
        cluster = Cluster(folder or self.folder(), protocol)
        self.callback(cluster.end)
        for node in cluster.nodes:
            node.more = [*SMALL]
        cluster.start()
        return cluster

    def serve(self, data, nodes=1, *more):
        port = free_ports(nodes)
        peers = ",".join(f"{n + 1}=127.0.0.1:{port + PEERS_ABOVE + n}" for n in range(nodes))
        self.servers = [self.start("server", "--id", str(n + 1), "--listen", f"127.0.0.1:{port + n}", "--peers", peers,
                                   "--data", f"{data}/node-{n + 1}", *SMALL, *more) for n in range(nodes)]
        ask(port, "GET", "anything")
        return port

    def restored(self, nodes, *options):
        data = self.folder()
        run("restore", self.file, "--data", data, "--nodes", str(nodes), *options)
        return self.serve(data, nodes)

    def save(self, port, *options):
        return run("backup", "save", self.file, "-p", str(port), *options)


def create_group(port, name, protocol, *more):
    def there():
        with contextlib.suppress(redis.RedisError), connect(port) as client:
            client.execute_command("GROUP.CREATE", name, "PROTOCOL", protocol, "PREFIX", name + ":", *more)
        return name.encode() in ask(port, "GROUP.LIST")
    until(f"group {name}", there)


def fill(client):
    client.set("large", os.urandom(700_000))
    client.hset("hash", mapping={str(n): n for n in range(600)})
    client.sadd("set", *range(600))
    client.spop("set", 100)
    client.xadd("stream", {"a": "b"})
    client.eval("return redis.call('rpush', KEYS[1], math.random(1000000))", 1, "list")
    client.set("lasting", 1, ex=3600)


def going_back(site):
    port = site.serve(site.folder(), 1, *PATIENT)
    client, waiter, listener = connect(port), socket.create_connection(("127.0.0.1", port)), connect(port).pubsub()
    waiter.sendall(b"BLPOP queue 0\r\n")
    listener.subscribe("news")
    until("they wait", lambda: client.info()["blocked_clients"] == 1 and client.publish("news", "x") == 1)
    fill(client)
    client.save()
    fill(client)
    site.save(port)
    first = pathlib.Path(site.file).read_bytes()
    assert os.stat(site.file).st_mode & 0o777 == 0o600
    client.set("precious", 1)
    before, then = digest(port), moment()
    client.flushall()
    client.set("later", 1)
    site.save(port)
    second = pathlib.Path(site.file).read_bytes()
    assert second.startswith(first) and len(second) < len(first) + 10_000

    zone = datetime.timezone(datetime.timedelta(hours=5, minutes=30))
    new = site.restored(3, "--at", str(datetime.datetime.fromtimestamp(then, zone)))
    assert [digest(new + n) for n in range(3)] == [before] * 3
    assert ask(new, "HGET", "hash", "17") == b"17" and 3000 < ask(new, "TTL", "lasting") <= 3600
    assert ask(new, "PUBLISH", "news", "x") == 0
    assert ask(new, "RPUSH", "queue", "x") == ask(new, "LLEN", "queue"), "a waiter of the former cluster took it"
    assert "another cluster" in refused("backup", "save", site.file, "-p", str(new))
    site.servers[0].kill()
    until("two of three go on", lambda: works(new + 1))

    stream = subprocess.check_output([PROGRAM, "backup", "save", "-", "-p", str(new + 1)], stderr=subprocess.PIPE)
    data = site.folder()
    subprocess.run([PROGRAM, "restore", "-", "--data", data, "--nodes", "1", "--protocol", "paxos"],
                   input=stream, capture_output=True, check=True)
    assert digest(site.serve(data, 1, "--protocol", "paxos")) == digest(new + 1)
    assert "nothing is overwritten" in refused("restore", site.file, "--data", data)
    for at, text in [("2001-01-01T00:00Z", "no point"), (f"{then + 9999}", "the last one before that is"),
                     ("2027-01-31 14:05", "zone"), ("2027-02-30T00:00Z", "zone")]:
        assert text in refused("restore", site.file, "--data", site.folder(), "--at", at)


def bad_files(site):
    data, file = site.folder(), pathlib.Path(site.file)
    assert "cannot connect" in refused("backup", "save", site.file, "-p", str(free_ports(1))) and not file.exists()
    port = site.serve(data, 1, *PATIENT)
    server = site.servers[0]
    file.write_text("a thesis")
    assert "not a backup" in refused("backup", "save", site.file, "-p", str(port)) and file.read_text() == "a thesis"
    file.unlink()
    ask(port, "SET", "key", 1)
    site.save(port)
    first = periods(site.file)
    ask(port, "SET", "key", 2)
    site.save(port)
    whole = file.read_bytes()

    file.write_bytes(whole[:-30] + b"?" + whole[-29:])
    for words in [("backup", "check"), ("backup", "save", "-p", str(port)), ("restore", "--data", site.folder())]:
        assert "damaged" in refused(*words, site.file)
    assert ask(site.restored(1, "--at", f"{first[0][1]:.3f}"), "GET", "key") == b"1"
    file.write_bytes(whole[:100])
    assert "nothing can be restored" in refused("backup", "check", site.file)
    file.write_bytes(whole[:-30])
    assert periods(site.file) == first and "cut off" in site.save(port)

    # A restart ends what the node kept for the backup.
    lost = moment()
    ask(port, "SET", "key", 3)
    ask(port, "SAVE")
    server.kill()
    copy = shutil.copytree(data, site.root + "/copy", ignore=shutil.ignore_patterns(".*"))
    server.start()
    ask(port, "SET", "key", 4)
    assert "no longer reaches back" in site.save(port) and len(periods(site.file)) == 2
    assert "no point" in refused("restore", site.file, "--data", site.folder(), "--at", str(lost))

    past = site.serve(copy)
    for value in (5, 6):
        ask(past, "SET", "other", value)
    assert "has gone back" in site.save(past)
    assert ask(site.restored(1), "MGET", "key", "other") == [b"3", b"6"]


def stored_format(site):
    site.file = os.path.join(SOURCE, "fuzz", "corpus", "archive", "format-1")
    port = site.restored(1)
    assert [ask(port, "GET", key) for key in ("early", "late", "a:key", "expired")] == [b"1", b"2", b"3", None]


def wrong_starts(site):
    site.file, data = os.path.join(SOURCE, "fuzz", "corpus", "archive", "format-1"), site.folder()
    port = free_ports(3)
    server = ("server", "--listen", f"127.0.0.1:{port}", *SMALL, "--data")
    run("restore", site.file, "--data", data, "--nodes", "2")
    before = sorted(os.listdir(data))
    assert f"--data {data}/node-N" in refused(*server, data)
    assert "give --nodes 2" in refused("up", "--data", data, "--port", str(port))
    assert sorted(os.listdir(data)) == before
    assert "--peers is missing" in refused(*server, data + "/node-1")
    up = site.start("up", "--data", data, "--port", str(port), "--nodes", "2", "--no-http", *SMALL)
    until("it is ready", lambda: up.said("ready:"))
    assert ask(port, "GET", "late") == b"2"
    up.signal(signal.SIGINT)
    assert up.process.wait(40) == 0
    beside = site.start(*server, data)
    assert ask(port, "GET", "late") is None and beside.said("has none of its data")


def an_interrupted_restore(site):
    whole = pathlib.Path(SOURCE, "fuzz", "corpus", "archive", "format-1")
    data, port = site.folder(), free_ports(3)
    unread, full = os.pipe()
    os.set_blocking(full, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(full, bytes(4096))
    os.set_blocking(full, True)
    with subprocess.Popen([PROGRAM, "restore", whole, "--data", data], stdout=full, stderr=full) as stuck:
        try:
            until("it has begun", lambda: os.path.exists(data + "/unfinished/new-cluster"))
        finally:
            stuck.kill()
    os.close(unread)
    os.close(full)
    server = ("server", "--listen", f"127.0.0.1:{port}", *SMALL, "--data")
    for words in (("restore", whole, "--data", data), ("up", "--data", data, "--port", str(port)), (*server, data),
                  (*server, data + "/node-1"), (*server, data + "/unfinished/node-1")):
        assert "has not finished" in refused(*words)
    assert os.listdir(data) == ["unfinished"]


class Relay(threading.Thread):
    """Writes 1, 2, ... to one group after the other, each at another node."""

    def __init__(self, name, stations):
        super().__init__(daemon=True)
        self.stations = [(connect(port), prefix + name) for port, prefix in stations]
        self.done, self.ends = 0, False
        self.start()

    def run(self):
        def written(client, key):
            with contextlib.suppress(redis.RedisError):
                return client.zadd(key, {"n": self.done + 1}, gt=True) is not None
        while not self.ends:
            for station in self.stations:
                until("a write", lambda: written(*station))
            self.done += 1

    def found(self, port):
        numbers = [ask(port, "ZSCORE", key, "n") or 0 for _, key in self.stations]
        assert numbers == sorted(numbers, reverse=True) and numbers[0] - numbers[-1] <= 1, f"no instant had {numbers}"
        return numbers[-1]


def one_point_over_groups(site):
    cluster = site.cluster("raft")
    one, two, three = cluster.ports
    create_group(one, "a", "paxos", "MEMBERS", "1,2")
    follower = site.start("backup", "save", site.file, "-p", str(one), "--follow", "--hold", "1s")
    until("it follows", lambda: follower.said("following"))
    assert "is writing" in refused("backup", "save", site.file, "-p", str(one))
    create_group(one, "b", "raft", "MEMBERS", "3")
    stations = [(one, ""), (two, "a:"), (three, "b:")]
    relays = [Relay(str(n), stations[::step]) for n, step in enumerate([1, -1, 1, -1])]
    times = []
    for victim in (None, cluster.leader() or cluster.nodes[0], None):
        if victim is not None:
            victim.kill()
            victim.start()
        done = relays[0].done
        until("writes", lambda: relays[0].done > done + 20)
        done = [relay.done for relay in relays]
        since = moment()
        times.append((until("a later point", lambda: latest_after(site.file, since)), done))
    for relay in relays:
        relay.ends = True
        relay.join()
    follower.signal(signal.SIGINT)
    assert follower.process.wait(40) == 0
    for at, least in times:
        port = site.restored(1, "--at", at)
        assert all(done <= relay.found(port) for relay, done in zip(relays, least))
        assert at != times[0][0] or relays[0].found(port) < times[1][1][0]
    port = site.restored(2)
    assert [relay.found(port) for relay in relays] == [relay.done for relay in relays]


def a_follower_without_points(site):
    port = site.serve(site.folder(), 3, "--init")
    create_group(port, "a", "raft", "MEMBERS", "1,3")
    follower = site.start("backup", "save", site.file, "-p", str(port), "--follow")
    until("it follows", lambda: follower.said("following"))
    site.servers[2].kill()
    ask(port, "SET", "key", 1)
    until("it warns", lambda: follower.said("new writes cannot be restored"))
    site.servers[2].start()
    until("it is content", lambda: follower.said("points again"))


def latest_after(file, since):
    time.sleep(0.2)
    latest = json.loads(run("backup", "check", file, "-o", "json"))["latest"]
    return datetime.datetime.fromisoformat(latest).timestamp() > since and latest


def listen(site, handler):
    server = site.enter_context(socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler))
    threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
    site.callback(server.shutdown)
    return server.server_address[1]


def relay(site, port, on_request=bytes, on_answer=bytes):
    """The port of a relay to that node, which passes on what the two functions return."""
    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as node:
                threading.Thread(target=self.answer, args=[node], daemon=True).start()
                while request := self.request.recv(65536):
                    node.sendall(on_request(request))
                node.shutdown(socket.SHUT_RDWR)

        def answer(self, node):
            with contextlib.suppress(OSError):
                while answer := node.recv(1 << 20):
                    self.request.sendall(on_answer(answer))

    return listen(site, Relay)


def liar(site, port):
    """The port of one who answers as that node does, but for one word."""
    def forge(answer):
        site.lies += answer.count(b"honest")
        return answer.replace(b"honest", b"forged")

    site.lies = 0
    return relay(site, port, on_answer=forge)


def fallen_behind(site, port, cluster_id=None, refusal=b"-CLUSTERDOWN not in time\r\n"):
    """The port of one who tells that node's status, and refuses the rest as a node with a full disk does. With an
    empty refusal it is silent, as a node that is cut off."""
    status = ask(port, "LOCKSTEP", "STATUS")
    status = re.sub(rb'(?<="cluster_id":")\w+', cluster_id, status) if cluster_id else status

    class Behind(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError):
                while request := self.request.recv(65536):
                    told = b"$%d\r\n%b\r\n" % (len(status), status)
                    self.request.sendall(told if b"STATUS" in request else refusal)

    return listen(site, Behind)


def a_liar_is_outvoted(site):
    cluster = site.cluster("pbft")
    create_group(cluster.ports[0], "a", "pbft")
    for key in ("word", "a:word"):
        ask(cluster.gateway.port, "SET", key, "honest")
    by_gateway = pathlib.Path(site.file + ".gateway")
    run("backup", "save", by_gateway, "-p", str(cluster.gateway.port), "--hold", "1s")
    assert by_gateway.read_bytes().count(b"honest") >= 2
    addresses = ",".join(f"127.0.0.1:{port}" for port in [liar(site, cluster.ports[0]), *cluster.ports[1:4]])
    run("backup", "save", site.file, "--address", addresses, "--hold", "1s")
    assert site.lies > 0 and b"forged" not in pathlib.Path(site.file).read_bytes()
    cluster.end()
    assert "--protocol" in refused("restore", site.file, "--data", site.folder(), "--nodes", "1")
    assert ask(site.restored(1, "--protocol", "raft"), "GET", "a:word") == b"honest"
    data = site.folder()
    run("recover", *(node.data for node in cluster.nodes[:2]), "--former-nodes", "1,2,3,4", "--data", data)
    gateway = site.cluster("pbft", data).gateway
    assert [ask(gateway.port, "GET", key) for key in ("word", "a:word")] == [b"honest"] * 2


def a_lost_majority(site):
    cluster = site.cluster("raft")
    stale, survivor, _ = cluster.nodes
    create_group(survivor.port, "a", "paxos")
    create_group(survivor.port, "far", "raft", "MEMBERS", "3")
    ask(survivor.port, "SET", "early", 1)
    ask(survivor.port, "SAVE")
    stale.kill()
    for key in ("late", "a:late"):
        ask(survivor.port, "SET", key, 1)
    data = site.folder()
    recover = ("recover", stale.data, survivor.data, "--data", data, "--former-nodes")
    assert "is running" in refused(*recover, "1,2,3")
    cluster.end()

    def files():
        return {path: path.read_bytes() for path in pathlib.Path(survivor.data).iterdir() if path.is_file()}
    before = files()
    assert "knows of node 3" in refused(*recover, "1,2")
    said = run("recover", survivor.data, "--data", site.folder(), "--former-nodes", "1,2,3,4", "--empty", "far")
    assert "knows of no node 4" in said and "--nodes 3" in said, said
    assert "--empty far" in refused(*recover, "1,2,3")
    said = run(*recover, "1,2,3", "--empty", "far,gone,default")
    assert "is lost" in said and 'no group "gone"' in said and "default keeps its data" in said, said
    assert files() == before

    for node in (stale, survivor):
        node.data = f"{data}/node-{node.number}"
    former = cluster.nodes[2]
    for node in cluster.nodes:
        node.start()
    assert [ask(stale.port, "GET", key) for key in ("early", "late", "a:late")] == [b"1"] * 3
    ask(stale.port, "SET", "new", 1)
    until("the former member is refused", lambda: "another cluster" in pathlib.Path(former.log).read_text())
    with redis.Redis("127.0.0.1", former.port, single_connection_client=True) as client:
        client.execute_command("READONLY")
        assert client.get("new") is None
    former.kill()
    former.data = f"{data}/node-3"
    former.start()
    until("the empty group serves", lambda: works(former.port, "far:key"))


def members_change(site):
    port, data = free_ports(2), site.folder()

    def begin(*more):
        server = site.start("server", "--listen", f"127.0.0.1:{port}", "--data", data + "/node-1", *SMALL, *more)
        ask(port, "GET", "anything")
        return server

    def move_on():
        server = site.start("server", "--listen", f"127.0.0.1:{port + 1}", "--data", data + "/node-2", *SMALL,
                            "--join", f"127.0.0.1:{port}")
        ask(port + 1, "GET", "anything")
        run("member", "replace", "1", "2", "-p", str(port + 1))
        return server

    first = begin()
    create_group(port, "a", "raft")
    ask(port, "SET", "a:early", 1)
    follower = site.start("backup", "save", site.file, "-p", str(port), "--follow", "--hold", "1s")
    until("it follows", lambda: follower.said("following"))
    second = move_on()
    assert first.process.wait(40) == 0, "a backup keeps no removed node"
    create_group(port + 1, "b", "paxos")
    for key in ("a:late", "b:late"):
        ask(port + 1, "SET", key, 1)
    follower.signal(signal.SIGTERM)
    assert follower.process.wait(40) == 0
    before = digest(port + 1)
    second.kill()
    assert digest(site.restored(1)) == before

    survivor, data = data + "/node-2", site.folder()
    assert "voters that it knows are 2." in run("recover", survivor, "--former-nodes", "1", "--data", site.folder())
    run("recover", survivor, "--former-nodes", "2", "--data", data, "--protocol", "paxos")
    begin("--protocol", "paxos")
    move_on()
    assert digest(port + 1) == before


def a_learner_leads_a_group(site):
    """The node has joined, but was never added to `default`, whose only member has no copy of that group."""
    port, other = site.serve(site.folder()), free_ports(1)
    create_group(port, "a", "raft")
    site.start("server", "--listen", f"127.0.0.1:{other}", "--data", site.folder(), *SMALL,
               "--join", f"127.0.0.1:{port}")
    ask(other, "GET", "anything")
    run("member", "replace", "1", "2", "--group", "a", "-p", str(port))
    assert "learner" in run("member", "list", "-p", str(port))
    ask(other, "SET", "a:word", "saved")
    site.save(port, "--hold", "1s", "--patience", "20")
    assert ask(site.restored(1), "GET", "a:word") == b"saved"
    for count in range(3):
        before = ask(other, "BACKUP.OFFER", 1)[6]
        ask(other, "SET", "a:word", count)
        until("a write is followed by a round", lambda before=before: ask(other, "BACKUP.OFFER", 1)[6] > before)


def a_group_keeps_its_nodes(site):
    """It has as many members as `default` has voters, but those are not all nodes. It is saved through a node that
    has fallen behind."""
    cluster = site.cluster("raft")
    add_followers(cluster, 1)
    create_group(cluster.ports[0], "a", "raft", "MEMBERS", "1,2,3")
    behind, stranger = fallen_behind(site, cluster.ports[0]), fallen_behind(site, cluster.ports[0], b"1")
    assert "another cluster" in refused("backup", "save", site.file, "-p", str(stranger))
    site.save(behind, "--hold", "1s")
    site.save(fallen_behind(site, cluster.ports[0], refusal=b""), "--hold", "1s", "--patience", "10")
    cluster.end()
    text = run("restore", site.file, "--data", site.folder())
    assert "group a: 0 keys, under raft on 3 of the nodes" in text and "--nodes 4" in text, text


def the_time_of_a_checkpoint(site):
    """Nothing follows the checkpoint in the log. The time after which writes are lost is still not the present."""
    data = site.folder()
    port = site.serve(data)
    before = moment()
    ask(port, "SET", "key", 1)
    ask(port, "SAVE")
    site.servers[0].kill()
    after = moment()
    text = run("recover", data + "/node-1", "--former-nodes", "1", "--at-point", "--data", site.folder())
    assert before < datetime.datetime.fromisoformat(re.search("point, of (.*);", text)[1]).timestamp() < after, text


def a_survivor_without_its_list_of_groups(site):
    """Group a has a checkpoint and a log, and group b only a log."""
    data = site.folder()
    port = site.serve(data)
    create_group(port, "a", "raft")
    ask(port, "SET", "a:saved", 1)
    ask(port, "SAVE")
    create_group(port, "b", "paxos")
    ask(port, "SET", "a:logged", 2)
    ask(port, "SET", "b:logged", 3)
    site.servers[0].kill()
    os.remove(data + "/node-1/groups")
    text = run("recover", data + "/node-1", "--former-nodes", "1", "--data", site.folder())
    assert "group a: 2 keys" in text and "group b: 1 key" in text, text


def a_survivor_without_its_identity(site):
    data = site.folder()
    port = site.serve(data, 1, "--protocol", "paxos")
    create_group(port, "a", "raft")
    ask(port, "MSET", "a:1", 1, "a:2", 2)
    ask(port, "SET", "kept", 3)
    site.servers[0].kill()
    survivor = pathlib.Path(data, "node-1")
    recover = ("recover", str(survivor), "--former-nodes", "1")
    told = (*recover, "--former-protocol", "paxos")
    (survivor / "identity").write_bytes(b"")
    assert "add --former-protocol" in refused(*recover, "--data", site.folder())
    assert "group a: 2 keys" in run(*told, "--data", site.folder())
    (survivor / "identity").unlink()
    assert "--promote needs it" in refused(*told, "--promote", "--data", site.folder())
    (survivor / "inventory").unlink()
    assert "add --original-level" in refused(*told, "--data", site.folder())
    run(*told, "--original-level", "10", "--data", new := site.folder())
    port = site.serve(new, 1, "--protocol", "paxos")
    assert [ask(port, "GET", key) for key in ("a:2", "kept")] == [b"2", b"3"]
    assert not (survivor / "identity").exists()


def a_wrong_former_protocol(site):
    data = site.folder()
    port = site.serve(data)
    ask(port, "SET", "before", 1)
    ask(port, "SAVE")
    ask(port, "SET", "after", 1)
    site.servers[0].kill()
    survivor = pathlib.Path(data, "node-1")
    (survivor / "identity").unlink()
    recover = ("recover", str(survivor), "--former-nodes", "1,2,3,4", "--former-protocol")
    for protocol in ("paxos", "pbft"):
        assert "was written with raft\n" in refused(*recover, protocol, "--data", site.folder())
    for segment in survivor.glob("log-*"):
        os.truncate(segment, 4096)  # only its head is left
    assert "the checkpoint in" in refused(*recover, "paxos", "--data", site.folder())


def a_survivor_that_has_left_a_group(site):
    cluster = site.cluster("raft")
    first = cluster.nodes[0]
    create_group(first.port, "a", "raft", "K", "0", "MEMBERS", "1")
    ask(first.port, "SET", "a:old", 1)
    inventory = pathlib.Path(first.data, "inventory")

    def written_anew():
        for _ in range(2):  # one writing may have been under way
            before = inventory.read_bytes()
            ask(first.port, "SET", "later", 1)
            until("the inventory is written", lambda before=before: inventory.read_bytes() != before)
        return inventory.read_bytes()
    as_a_member = written_anew()
    run("member", "replace", "1", "2", "--group", "a", "-p", str(first.port))
    until("it has left", lambda: [group["name"] for group in first.status()["groups"]] == ["default"])
    written_anew()
    cluster.end()
    os.remove(first.data + "/groups")
    recover = ("recover", first.data, "--former-nodes", "1,2,3", "--nodes", "1")
    assert "seems to have left group a" in refused(*recover, "--data", site.folder())
    assert "group a: 1 key" in run(*recover, "--empty", "a", "--data", site.folder())
    inventory.write_bytes(as_a_member)  # as if it had stopped at once
    assert "seems to have left group a" in refused(*recover, "--data", site.folder())
    run(*recover, cluster.nodes[1].data, "--data", site.folder())


def rights(site):
    port = site.serve(site.folder())
    needed = re.search(r"`(\+group.*)`", pathlib.Path(SOURCE, "docs", "operating", "backup.md").read_text())[1].split()
    ask(port, "ACL", "SETUSER", "saver", "on", ">sesame", *needed)
    ask(port, "ACL", "SETUSER", "app", "on", ">sesame", "~*", "+@all", "-@admin")
    for user, word in [("app", "NOPERM"), ("saver", "saved")]:
        result = subprocess.run([PROGRAM, "backup", "save", site.file, "-p", str(port), "--user", user], text=True,
                                capture_output=True, env={**os.environ, "REDISCLI_AUTH": "sesame"}, check=False)
        assert word in result.stdout + result.stderr, result
    assert b"sesame" not in pathlib.Path(site.file).read_bytes()
    assert ask(site.restored(1), "ACL", "LIST") == ask(port, "ACL", "LIST")


def tried(test):
    began = time.monotonic()
    with Site() as site:
        try:
            test(site)
        except BaseException:
            for log in pathlib.Path(site.root).glob("*/*log"):
                print(f"{test.__name__}: {log}:\n{log.read_text()[-700:]}")
            raise
    print(f"{test.__name__}: {time.monotonic() - began:.1f} s", flush=True)


TESTS = [one_point_over_groups, going_back, bad_files, stored_format, a_liar_is_outvoted, a_lost_majority,
         members_change, rights, a_follower_without_points, wrong_starts, a_group_keeps_its_nodes,
         the_time_of_a_checkpoint, an_interrupted_restore, a_survivor_without_its_list_of_groups,
         a_survivor_without_its_identity, a_wrong_former_protocol, a_survivor_that_has_left_a_group,
         a_learner_leads_a_group]

if __name__ == "__main__":
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(tried, [test for test in TESTS if test.__name__ in sys.argv or len(sys.argv) == 1]))
