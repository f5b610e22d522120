#!/usr/bin/python3
"""The etcd port beyond its keys: members and status, JSON, locks and elections, login and rights, and TLS.

One cluster of three is asked by the real etcdctl and curl, and by Python's HTTP client."""
import base64
import contextlib
import http.client
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time

from support.cluster import Cluster
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client
from support.waiting import make_nodes_patient, until

DENIED = (403, 7, "etcdserver: permission denied")
NO_USER = (400, 3, "etcdserver: user name is empty")
BAD_TOKEN = (401, 16, "etcdserver: invalid auth token")
BAD_LOGIN = (400, 3, "etcdserver: authentication failed, invalid user ID or password")


def b64(text):
    return base64.b64encode(text.encode("latin-1")).decode()


def keys(key, end=None, **more):
    return {"key": b64(key), **({"range_end": b64(end)} if end is not None else {}), **more}


class Gateway:
    """One connection to the JSON gateway."""

    def __init__(self, port, token=None):
        self.port, self.token = port, token
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)

    def begin(self, path, body, method="POST", **headers):
        if self.token is not None:
            headers["Authorization"] = self.token
        self.connection.request(method, path if path[0] == "/" else "/v3/" + path,
                                body if isinstance(body, (str, type(None))) else json.dumps(body), headers)
        return self

    def end(self):
        """The answer; or the status, code and text of an error."""
        response = self.connection.getresponse()
        answer = json.loads(response.read())
        return answer if response.status == 200 else (response.status, answer.get("code"), answer.get("error"))

    def __call__(self, path, body, **more):
        return self.begin(path, body, **more).end()

    def other(self):
        return Gateway(self.port, self.token)

    def stream(self, path, body):
        """A function that reads the next line of the answer."""
        response = self.other().begin(path, body).connection.getresponse()
        return lambda: json.loads(response.readline() or "null")

    def lease(self):
        return self("lease/grant", {"TTL": 300})["ID"]

    def count(self, prefix):
        return int(self("kv/range", keys(prefix + "/", prefix + "0")).get("count", 0))


def etcdctl(port, *words, scheme="http"):
    return ["etcdctl", f"--endpoints={scheme}://127.0.0.1:{port}", "--command-timeout=60s", "--dial-timeout=60s",
            *words]


def run(command, status=0):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120)
    assert (done.returncode == 0) == (status == 0), (command, done.stdout)
    return done.stdout


def raw(port, request):
    with socket.create_connection(("127.0.0.1", port), timeout=60) as connection:
        connection.sendall(request)
        return connection.makefile("rb").read()


def check_members(ports):
    def urls(port=ports[1]):
        return [member.get("clientURLs") for member in Gateway(port)("cluster/member/list", {})["members"]]
    until("all nodes' ports are known", lambda: all(urls()))
    assert urls() == [[f"http://127.0.0.1:{port}"] for port in ports], urls()
    until("the first node knows them", lambda: all(urls(ports[0])))
    statuses = json.loads(run(etcdctl(ports[0], "endpoint", "status", "--cluster", "-w", "json")))
    assert [each["Status"]["header"]["member_id"] for each in statuses] == [1, 2, 3], statuses
    for each in statuses:
        assert tuple(map(int, each["Status"]["version"].split("."))) >= (3, 5, 24) and each["Status"]["dbSize"] > 0
    assert run(etcdctl(ports[0], "alarm", "list")) == ""
    assert "Finished" in run(etcdctl(ports[0], "defrag"))
    assert "lockstep member remove" in run(etcdctl(ports[0], "member", "remove", "2"), 1)


def check_term(port, redis_port):
    """Patroni shuns a node whose term is below one that it has seen."""
    def status():
        assert "header" in Gateway(port)("kv/put", keys("term"))
        return Gateway(port)("maintenance/status", {})
    before = until("the node knows a leader", lambda: "leader" in (now := status()) and now)
    transfer = [PROGRAM, "leader", "transfer", str(int(before["leader"]) % 3 + 1), "--group", "names"]
    # The command takes a node that is slow to answer for one that is down.
    until("the lead is transferred", lambda: run([*transfer, "-p", str(redis_port)]), despite=AssertionError)
    after = until("the node votes again", lambda: "raftTerm" in (now := status()) and now)
    assert int(after["header"]["raft_term"]) == int(after["raftTerm"]) > int(before["raftTerm"]), (before, after)


def check_drop(ports, redis_port):
    """Terms and revisions begin anew, and only another cluster id makes Patroni forget the old terms."""
    def cluster_id(port):
        answer = Gateway(port)("kv/put", keys("id"))
        return isinstance(answer, dict) and answer["header"]["cluster_id"]
    before = until("the port serves", lambda: cluster_id(ports[0]))
    assert Client(redis_port)("GROUP.DROP names") == "OK"
    after = until("the id changes", lambda: (now := cluster_id(ports[0])) != before and now)
    until("all nodes give it", lambda: all(cluster_id(port) == after for port in ports))


def check_json(ports):
    ask = Gateway(ports[0])
    assert json.loads(run(["curl", "-sS", f"http://127.0.0.1:{ports[0]}/version"]))["etcdcluster"] == "3.5.0"
    assert ask("/health", None, method="GET")["health"] == "true"
    watch = Gateway(ports[1]).stream("watch", {"create_request": keys("j/", "j0", prev_kv=True)})
    assert watch()["result"]["created"] is True
    value = "".join(map(chr, range(256)))
    revision = ask("kv/put", keys("j/a", value=b64(value)))["header"]["revision"]
    stored = keys("j/a", create_revision=revision, mod_revision=revision, version="1", value=b64(value))
    assert ask("/v3beta/kv/range", {"key": b64("j/"), "rangeEnd": b64("j0"), "limit": "5", "new": 1})["kvs"] == [stored]
    assert watch()["result"]["events"] == [{"kv": stored}]
    answer = ask("kv/txn", {"compare": [keys("j/a", target="MOD", mod_revision=int(revision))],
                            "success": [{"request_delete_range": keys("j/a")}]})
    assert answer["succeeded"] is True and answer["responses"][0]["response_delete_range"]["deleted"] == "1"
    event, = watch()["result"]["events"]
    assert event["type"] == "DELETE" and event["prev_kv"] == stored

    for spelling in ["+/8=", "+/8", "-_8=", "-_8"]:
        ask("kv/put", {"key": spelling})
    assert ask("kv/deleterange", keys("\xfb\xff", prev_kv=True))["prev_kvs"][0]["version"] == "4"

    lease = ask.lease()
    renewals = ask.stream("lease/keepalive", f'{{"ID":"{lease}"}}\n{{"ID":1}}')
    assert [renewals()["result"].get("TTL"), renewals()["result"].get("TTL"), renewals()] == ["300", None, None]
    assert ask("lease/keepalive", {"ID": lease})["result"]["TTL"] == "300"
    assert ask("kv/range", "") == (400, 3, "etcdserver: key is not provided")
    assert ask("lease/revoke", {"ID": 1}) == (404, 5, "etcdserver: requested lease not found")
    # Above 1 MiB curl waits for "100 Continue".
    with tempfile.NamedTemporaryFile("w") as body:
        json.dump(keys("large", value=b64("x" * 1_000_000)), body)
        body.flush()
        assert "HTTP/1.1 100" in run(["curl", "-si", f"127.0.0.1:{ports[0]}/v3/kv/put", "-d", "@" + body.name])
    assert ask("kv/deleterange", keys("large", prev_kv=True))["prev_kvs"][0]["value"] == b64("x" * 1_000_000)

    for body, words in [("{", "not valid JSON"), ("[]", "no JSON object"), ('{"key":"*"}', "key takes a string in"),
                        ('{"key":"\\u00e9\\u00e9"}', "key takes a string in"),
                        ('{"limit":"1e3"}', "limit takes a whole number"), ('{"sort_order":"UP"}', "sort_order takes"),
                        ('{"a":' + "[" * 100, "64 deep"), ('{"a":[' + "0," * 100000, "100000 values"),
                        ("{}{}", "one JSON object")]:
        status, code, text = ask("kv/range", body)
        assert (status, code) == (400, 3) and words in text, (body[:20], text)
    assert ask("kv/nothing", {})[0] == 404 and ask("kv/range", None, method="GET")[0] == 405
    assert ask("kv/put", keys("a"), Origin="http://example.org")[0] == 403
    assert raw(ports[0], b"POST /v3/kv/put HTTP/1.1\r\nContent-Length: 7000000\r\n\r\n").startswith(b"HTTP/1.1 413")
    assert raw(ports[0], b"GET /version HTTP/1.1\r\nA: " + b"a" * 17000).startswith(b"HTTP/1.1 431")
    assert raw(ports[0], b"*1\r\n$4\r\nPING\r\n").startswith(b"HTTP/1.1 400")
    both = raw(ports[0], b"GET /health HTTP/1.1\r\n\r\nGET /version HTTP/1.1\r\nConnection: close\r\n\r\n")
    assert both.index(b'"health"') < both.index(b'"etcdserver"')


def check_locks(ports):
    first, second, third = (Gateway(port) for port in ports)
    held = first("lock/lock", {"name": b64("m"), "lease": (lease := first.lease())})
    assert held["key"] == b64(f"m/{int(lease):x}")
    assert first("lock/lock", {"name": b64("m"), "lease": lease})["key"] == held["key"]
    recipe = subprocess.Popen(etcdctl(ports[1], "lock", "m"), stdout=subprocess.PIPE, text=True)
    try:
        until("etcdctl waits", lambda: first.count("m") == 2)
        second.begin("lock/lock", {"name": b64("m"), "lease": first.lease()})
        until("a third waits", lambda: first.count("m") == 3)
        # A waiter that goes away gives its place up, and one whose lease ends is told so.
        leaving = third.other().begin("lock/lock", {"name": b64("m")})
        until("a fourth waits", lambda: first.count("m") == 4)
        leaving.connection.close()
        until("its key is deleted", lambda: first.count("m") == 3)
        third.begin("lock/lock", {"name": b64("m"), "lease": (lost := first.lease())})
        until("another fourth waits", lambda: first.count("m") == 4)
        first("lease/revoke", {"ID": lost})
        assert third.end() == (500, 2, "mutex: session is expired")
        first("lock/unlock", {"key": held["key"]})
        assert recipe.stdout.readline().startswith("m/")
        while_etcdctl_holds = int(first("kv/put", keys("mark"))["header"]["revision"])
    finally:
        recipe.terminate()
        recipe.wait()
    assert int(second.end()["header"]["revision"]) > while_etcdctl_holds and first.count("m") == 1


def check_elections(ports):
    first, second, third = (Gateway(port) for port in ports)
    name = {"name": b64("e")}
    assert first("election/leader", name) == (500, 2, "election: no leader")
    leader = first("election/campaign", {**name, "lease": first.lease(), "value": b64("one")})["leader"]
    observed = third.stream("election/observe", name)
    assert observed()["result"]["kv"]["value"] == b64("one")
    assert first("election/proclaim", {"leader": leader, "value": b64("two")})["header"]
    assert observed()["result"]["kv"]["value"] == b64("two")
    recipe = subprocess.Popen(etcdctl(ports[1], "elect", "e", "three"), stdout=subprocess.PIPE, text=True)
    try:
        until("etcdctl campaigns", lambda: first.count("e") == 2)
        second.begin("election/campaign", {**name, "lease": first.lease(), "value": b64("four")})
        until("a third campaigns", lambda: first.count("e") == 3)
        assert third("election/leader", name)["kv"]["key"] == leader["key"]
        first("election/resign", {"leader": leader})
        assert observed()["result"]["kv"]["value"] == b64("three")
        assert recipe.stdout.readline().startswith("e/")  # before it has said so, etcdctl would end without resigning
        assert first("election/proclaim", {"leader": leader}) == (500, 2, "election: not leader")
    finally:
        recipe.terminate()
        recipe.wait()
    assert second.end()["leader"]["key"] == observed()["result"]["kv"]["key"]


def log_in(port, name, password):
    return Gateway(port)("auth/authenticate", {"name": name, "password": password})


def check_rights(ports, admin, redis_port):
    root = Gateway(ports[0], log_in(ports[0], "root", "secret")["token"])
    admin("ACL SETUSER app on >first ~app/* %R~shared/* %W~drop/* ~x?z +@all (~seen/* +get)")
    token = log_in(ports[0], "app", "first")["token"]
    assert b"first" not in base64.b64decode(token)
    app = Gateway(ports[1], token)
    until("the token works at another node", lambda: isinstance(app("kv/put", keys("app/a")), dict))
    mine, foreign = app.lease(), root.lease()
    root("kv/put", keys("other", lease=foreign))

    def nested(operation):
        return {"failure": [{"request_txn": {"success": [{"request_range": keys("app/a")}, operation]}}]}
    for allowed, path, body in [
            (True, "kv/range", keys("app/", "app0")), (False, "kv/range", keys("app/", "app0\0")),
            (False, "kv/range", keys("app", "app0")), (False, "kv/range", keys("app/", "\0")),
            (True, "kv/range", keys("shared/a", "shared/b")), (False, "kv/put", keys("shared/a")),
            (True, "kv/put", keys("drop/a")), (False, "kv/put", keys("drop/a", prev_kv=True)),
            (True, "kv/deleterange", keys("drop/", "drop0")), (False, "kv/deleterange", keys("drop/a", prev_kv=True)),
            (True, "kv/put", keys("xyz")), (False, "kv/range", keys("xaz", "xzz")),
            (True, "kv/range", keys("seen/a")), (False, "kv/put", keys("seen/a")),
            (True, "kv/txn", nested({"request_put": keys("app/b", lease=mine)})),
            (False, "kv/txn", nested({"request_put": keys("other")})),
            (False, "kv/txn", nested({"request_put": keys("app/b", lease=foreign)})),
            (False, "kv/txn", {"compare": [keys("app/", "b")]}), (False, "kv/compaction", {"revision": 1}),
            (True, "kv/put", keys("app/a", lease=mine)), (False, "kv/put", keys("app/a", lease=foreign)),
            (True, "lease/timetolive", {"ID": foreign}), (False, "lease/timetolive", {"ID": foreign, "keys": True}),
            (True, "lease/timetolive", {"ID": mine, "keys": True}), (False, "lease/revoke", {"ID": foreign}),
            (True, "lock/lock", {"name": b64("app/m"), "lease": mine}), (False, "lock/lock", {"name": b64("m")}),
            (False, "lock/lock", {"name": b64("app/n"), "lease": foreign}), (False, "lock/unlock", keys("other")),
            (False, "election/campaign", {"name": b64("shared/e")}), (False, "election/leader", {"name": b64("e")}),
            (False, "election/proclaim", {"leader": keys("other")}), (False, "election/resign", {"leader": keys("e")}),
            (True, "lease/revoke", {"ID": mine})]:
        answer = app(path, body)
        assert isinstance(answer, dict) if allowed else answer == DENIED, (path, body, answer)
    assert app.stream("election/observe", {"name": b64("e")})()["error"]["grpc_code"] == 7
    assert app.stream("lease/keepalive", {"ID": foreign})()["error"]["grpc_code"] == 7
    refused = app.stream("watch", {"create_request": keys("a", "b")})()["result"]
    assert refused["canceled"] is True and DENIED[2] in refused["cancel_reason"], refused
    assert run(etcdctl(ports[1], "--user=app:first", "put", "app/c", "1")) == "OK\n"
    assert DENIED[2] in run(etcdctl(ports[1], "--user=app:first", "get", "other"), 1)

    # Who may only read cannot end or prolong a lease, even one without keys.
    admin("ACL SETUSER reader on >r %R~* +@all")
    reader = Gateway(ports[0], log_in(ports[0], "reader", "r")["token"])
    assert reader("lease/revoke", {"ID": root.lease()}) == reader("lease/grant", {"TTL": 9}) == DENIED
    assert reader("lease/timetolive", {"ID": foreign, "keys": True})["keys"] == [b64("other")]
    assert reader("kv/put", keys("logged")) == DENIED and log_in(ports[0], "reader", "guess") == BAD_LOGIN
    logged = [dict(zip(entry[::2], entry[1::2])) for entry in admin("ACL LOG 2")]
    assert [(each["reason"], each["context"], each["object"], each["username"]) for each in logged] == [
        ("auth", "etcd", "Authenticate", "reader"), ("key", "etcd", "logged", "reader")], logged
    assert logged[0]["client-info"].startswith("addr=127.0.0.1:")
    admin("ACL SETUSER reader maxrequest=2kb")
    assert "maxrequest=2048" in reader("kv/range", keys("k" * 3000))[2]
    admin("ACL SETUSER reader maxrate=1")
    until("the rate is limited", lambda: "maxrate=1" in str(reader("kv/range", keys("a"))))

    # Redis' commands for the names of DNS need one selector that allows both the command and the key.
    root("kv/put", keys("/skydns/a", value=b64("{}")))
    admin("ACL SETUSER mixed on >m ~x +name.put +name.del +name.renew +name.list (~/skydns/* +get)")
    mixed = Client(redis_port)
    assert mixed("AUTH mixed m") == "OK" and mixed("NAME.LIST /skydns") == []
    for command in ["NAME.PUT /skydns/a 1", "NAME.DEL /skydns/a", "NAME.RENEW /skydns/a"]:
        assert mixed(command).startswith("-NOPERM"), command
    admin("ACL SETUSER mixed ~*")
    assert mixed("NAME.LIST /skydns") == ["/skydns/a", "{}"] and mixed("NAME.DEL app/a").startswith("-ERR")

    # Who loses the right while waiting for a lock does not get it.
    held = root("lock/lock", {"name": b64("app/q")})["key"]
    waiter = app.other().begin("lock/lock", {"name": b64("app/q")})
    until("it waits", lambda: root.count("app/q") == 2)

    # A watch ends with the right that it needs, and a token with its password.
    watch = app.stream("watch", {"create_request": keys("shared/", "shared0")})
    assert watch()["result"]["created"] is True
    admin("ACL SETUSER app resetkeys ~app/c* %R~app/*")
    until("the node knows", lambda: app("kv/range", keys("shared/late")) == DENIED)
    root("kv/put", keys("shared/late"))
    assert watch()["error"]["grpc_code"] == 14
    root("lock/unlock", {"key": held})
    assert waiter.end()[:2] == (503, 14)
    until("its key is deleted", lambda: root.count("app/q") == 0)
    admin("ACL SETUSER app resetpass >second")
    until("the token ends", lambda: app("kv/range", keys("app/a")) == BAD_TOKEN)
    assert log_in(ports[1], "app", "first") == BAD_LOGIN
    app.token = log_in(ports[1], "app", "second")["token"]
    assert app.count("app") == 1

    # CLIENT KILL closes the connections on which a user has made a call, with their streams.
    stolen = Gateway(ports[0], log_in(ports[0], "app", "second")["token"])
    stream = stolen.begin("watch", {"create_request": keys("app/c")}).connection.getresponse()
    assert json.loads(stream.readline())["result"]["created"] is True
    assert admin("CLIENT KILL USER app") >= 1
    with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
        assert stream.read() == b""
    watch = app.stream("watch", {"create_request": keys("app/c")})
    assert watch()["result"]["created"] is True
    admin("ACL DELUSER app")
    until("the token ends with its user", lambda: app("kv/range", keys("app/a")) == BAD_TOKEN)
    root("kv/put", keys("app/c"))
    assert watch()["error"]["message"] == BAD_TOKEN[2]


def check_expiry(ports, admin):
    """The tokens of the third node last there for two seconds after each use."""
    def failures():
        return [line for line in admin("INFO stats").split() if line.startswith("acl_access_denied_auth:")]

    def watching():
        brief = Gateway(ports[2], log_in(ports[2], "root", "secret")["token"])
        watch = brief.stream("watch", {"create_request": keys("t")})
        return "result" in watch() and (brief, watch)
    root = Gateway(ports[0], log_in(ports[0], "root", "secret")["token"])
    before, (brief, watch) = failures(), until("a watch begins in time", watching)
    with subprocess.Popen(etcdctl(ports[2], "--user=root:secret", "txn"), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as waiting:  # it logs in, and then reads its request
        for _ in range(2):
            until("the token expires", lambda: time.sleep(2.5) or brief("kv/range", keys("t")) == BAD_TOKEN)
            brief.token = log_in(ports[2], "root", "secret")["token"]
        assert waiting.communicate("\nput t 1\n\n\n", 60)[0].split() == ["SUCCESS", "OK"]
    assert watch()["result"]["events"][0]["kv"]["value"] == b64("1")
    assert root("kv/range", keys("t"))["count"] == "1" and before and failures() == before


def check_revocation(port, admin):
    def token(password):
        return Gateway(port, log_in(port, "back", password)["token"])

    def works(gateway):
        answer = gateway("kv/range", keys("a"))
        assert answer == BAD_TOKEN or "header" in answer, answer
        return answer != BAD_TOKEN
    admin("ACL SETUSER back on >one ~* +@all")
    shown, first = admin("ACL LIST", "ACL GETUSER back"), token("one")
    admin("ACL SETUSER back off", "ACL SETUSER back on")
    assert not works(first), "a token stays revoked when its user is turned back on"
    assert admin("ACL LIST", "ACL GETUSER back") == shown
    first = token("one")
    admin("ACL SETUSER back >two")
    second = token("two")
    assert works(first) and works(second)
    admin("ACL SETUSER back <one", "ACL SETUSER back >one maxrate=1000")
    assert not works(first), "a token stays revoked when its password comes back"
    assert works(second) and works(token("one")), "the tokens of other passwords go on"
    admin("ACL SETUSER back nopass")
    third = token("any")
    assert works(third)
    admin("ACL SETUSER back >two", "ACL SETUSER back nopass")
    assert not works(third) and works(token("any"))
    admin("ACL DELUSER back")


def check_limits(port, admin, redis_port):
    """The connections of all ports count together."""
    admin("ACL SETUSER few on >f ~* +@all maxconnections=2 maxoutput=2kb")
    one, redis = Gateway(port, log_in(port, "few", "f")["token"]), Client(redis_port)
    assert "header" in one("kv/put", keys("big", value=b64("x" * 3000))) and redis("AUTH few f") == "OK"
    assert one("kv/range", keys("big"))[:2] == (500, 8) and "maxoutput=2048" in one("kv/range", keys("big"))[2]
    admin("ACL SETUSER few maxoutput=4kb")  # a new copy of the users has the same counts
    assert one("kv/range", keys("big"))["count"] == "1"
    another = one.other()
    assert "maxconnections=2" in another("kv/range", keys("a"))[2]
    assert "maxconnections=2" in Client(redis_port)("AUTH few f")
    one.connection.close()
    until("its place is free", lambda: "header" in another("kv/range", keys("a")))
    admin("ACL SETUSER few maxconnections=0 maxoutput=2kb")
    assert "maxoutput=2048" in run(etcdctl(port, "--user=few:f", "get", "big"), 1)
    admin("ACL DELUSER few", "ACL SETUSER few on >f ~* +@all maxconnections=1")
    assert another("kv/range", keys("a")) == BAD_TOKEN, "a new user of that name inherits no token"
    reborn = Gateway(port, log_in(port, "few", "f")["token"])
    assert "header" in reborn("kv/range", keys("a")), "a new user of that name begins without connections"
    reborn.connection.close()

    def connect(to):
        return socket.create_connection(("127.0.0.1", to), 60, ("127.0.0.2", 0))

    def is_served(connection):
        connection.sendall(b"GET /version HTTP/1.1\r\n\r\n")
        return connection.recv(12) == b"HTTP/1.1 200"
    admin("CONFIG SET maxclients-per-address 2")
    with connect(port) as first, connect(redis_port) as second:
        second.sendall(b"PING\r\n")
        assert is_served(first) and second.recv(7) == b"-NOAUTH"
        assert connect(port).recv(1) == b"" and connect(redis_port).recv(6) == b"-LIMIT"
        first.close()
        until("its place is free", lambda: is_served(connect(port)), despite=ConnectionError)
    admin("CONFIG SET maxclients-per-address 0")
    stats = dict(line.split(":") for line in admin("INFO stats").split() if ":" in line)
    assert int(stats["limit_refused_connections"]) >= 4 and int(stats["limit_refused_output"]) >= 3, stats


def check_restart(cluster, ports):
    """A token has no room for the password, and outlasts the node that has signed it."""
    admin = Client(cluster.nodes[0].port)
    admin("AUTH root secret", f"ACL SETUSER root >{'long' * 100}")
    token = log_in(ports[1], "root", "long" * 100)["token"]
    assert len(token) == len(log_in(ports[1], "root", "secret")["token"])
    assert "header" in Gateway(ports[2], token)("kv/put", keys("a", value="A" * 100_000))
    cluster.nodes[1].kill()
    cluster.nodes[1].start()
    until("the token works there again", lambda: "header" in Gateway(ports[1], token)("kv/range", keys("a")),
          despite=OSError)


def check_login_without_quorum(cluster, ports):
    """The node has signed no token since its start. The others learn its key when they are back."""
    cluster.nodes[0].kill()
    cluster.nodes[2].kill()
    until("it has no leader", lambda: not isinstance(Gateway(ports[1])("/health", None, method="GET"), dict))
    alone = Gateway(ports[1], log_in(ports[1], "root", "secret")["token"])
    assert alone("kv/range", keys("a", serializable=True))["count"] == "1"
    cluster.nodes[0].start()
    cluster.nodes[2].start()
    until("the token works at another node", lambda: "header" in Gateway(ports[0], alone.token)("kv/range", keys("a")),
          despite=OSError)


def check_login(cluster, ports):
    anybody = Gateway(ports[0])
    assert log_in(ports[0], "root", "secret") == (412, 9, "etcdserver: authentication is not enabled")
    admin = Client(cluster.nodes[0].port)
    admin("CONFIG SET requirepass local")
    assert anybody("kv/range", keys("a")) == NO_USER
    assert "header" in Gateway(ports[0], log_in(ports[0], "default", "local")["token"])("kv/range", keys("a"))
    admin("ACL SETUSER root on >secret ~* &* +@all", "AUTH root secret", "ACL SETUSER default off")
    for path in ["kv/put", "kv/txn", "lease/grant", "lease/leases", "lock/lock", "maintenance/status"]:
        assert anybody(path, {}) == NO_USER, path
    assert NO_USER[2] in json.dumps(anybody.stream("watch", {"create_request": keys("a")})())
    assert NO_USER[2] in run(etcdctl(ports[0], "get", "a"), 1)
    assert log_in(ports[0], "root", "wrong") == log_in(ports[0], "nobody", "secret") == BAD_LOGIN
    for token in ["x", b64("\4\0root"), b64("\4\0root" + "\0" * 32), b64("\7\0default"), "A" * 4000]:
        assert Gateway(ports[0], token)("kv/range", keys("a")) == BAD_TOKEN, token
    assert anybody("kv/put", keys("a", value="A" * 1_000_000)) == NO_USER
    assert NO_USER[2] in run(etcdctl(ports[0], "put", "a", "x" * 100_000), 1)
    assert len(anybody("cluster/member/list", {})["members"]) == 3
    check_rights(ports, admin, cluster.nodes[0].port)
    check_expiry(ports, admin)
    check_revocation(ports[0], admin)
    check_limits(ports[0], admin, cluster.nodes[0].port)
    return admin


def check_tls(cluster, tls, tls_ports, admin):
    def curl(name, path, body):
        return json.loads(run(["curl", "-sS", "--cacert", f"{tls}/ca.crt", "--cert", f"{tls}/{name}.crt", "--key",
                               f"{tls}/{name}.key", f"https://127.0.0.1:{tls_ports[0]}/v3/{path}", "-d",
                               json.dumps(body)]))
    admin("ACL SETUSER billing on ~bills/* +@all")
    files = [f"--cacert={tls}/ca.crt", f"--cert={tls}/billing.crt", f"--key={tls}/billing.key"]
    assert run(etcdctl(tls_ports[0], *files, "put", "bills/1", "paid", scheme="https")) == "OK\n"
    assert curl("billing", "kv/range", keys("bills/1"))["kvs"][0]["value"] == b64("paid")
    assert curl("billing", "kv/range", keys("other"))["error"] == DENIED[2]
    assert curl("client", "kv/range", keys("bills/1"))["error"] == DENIED[2]
    # A certificate does not replace a password.
    admin("ACL SETUSER client on >unsaid ~* +@all")
    assert curl("client", "kv/range", keys("bills/1"))["error"] == DENIED[2]
    members = curl("client", "cluster/member/list", {})["members"]
    assert [member["clientURLs"] for member in members] == [[f"https://127.0.0.1:{port}"] for port in tls_ports]
    without = ["curl", "-sS", "--cacert", f"{tls}/ca.crt", f"https://127.0.0.1:{tls_ports[0]}/version"]
    run(without, 1)
    assert b"TLS only" in raw(tls_ports[0], b"GET /version HTTP/1.1\r\n\r\n")
    admin("CONFIG SET tls-auth-clients optional", "ACL SETUSER billing off")
    assert "etcdserver" in run(without)
    assert curl("billing", "kv/range", keys("bills/1"))["error"] == DENIED[2]
    assert "etcd-tls-port needs tls-cert-file" in run([PROGRAM, "server", "--data", cluster.folder + "/none",
                                                       "--etcd-tls-port", str(tls_ports[0])], 1)


def main():
    make_nodes_patient()
    if not shutil.which("etcdctl") or not shutil.which("curl"):
        print("skipped: this needs etcdctl and curl")
        return 77
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        tls = os.path.join(folder, "tls")
        run([PROGRAM, "certificates", "--hosts", "127.0.0.1,127.0.0.1,127.0.0.1"])
        run([PROGRAM, "certificates", "billing"])
        cluster = Cluster(folder, "raft")
        first = free_ports(6)
        ports, tls_ports = range(first, first + 3), range(first + 3, first + 6)
        for node, port, tls_port in zip(cluster.nodes, ports, tls_ports):
            node.more = ["--etcd-port", str(port), "--etcd-tls-port", str(tls_port), "--tls-ca-cert-file",
                         f"{tls}/ca.crt", "--tls-cert-file", f"{tls}/node-{node.number}.crt", "--tls-key-file",
                         f"{tls}/node-{node.number}.key"]
        cluster.nodes[2].more += ["--etcd-token-ttl", "2"]
        with cluster:
            for port in ports:
                until("the port serves", lambda: isinstance(Gateway(port)("kv/put", keys("a")), dict))
            check_members(ports)
            check_term(ports[0], cluster.ports[0])
            check_drop(ports, cluster.ports[0])
            check_json(ports)
            check_locks(ports)
            check_elections(ports)
            check_tls(cluster, tls, tls_ports, check_login(cluster, ports))
            check_restart(cluster, ports)
            check_login_without_quorum(cluster, ports)
            cluster.check_alive("at the end")
    return 0


if __name__ == "__main__":
    sys.exit(main())
