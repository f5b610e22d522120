#!/usr/bin/python3
# test: long
"""What an operator does with an etcd works: probes, metrics, users and roles, snapshots, and the way back."""
import contextlib
import http.client
import json
import os
import re
import socket
import struct
import subprocess
import tempfile

from etcd_limits_test import DATA, GOAWAY, HEADERS, HELLO, frame
from support.etcd import ALL_KEYS, Client, Etcd, NamesCluster, Refused, await_serving, etcdctl, grpc, require
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import ask
from support.waiting import TIMEOUT_S, make_nodes_patient, until

# What the alerts and the dashboard in etcd's contrib/mixin read.
FAMILIES = """etcd_server_has_leader etcd_server_leader_changes_seen_total etcd_server_proposals_failed_total
etcd_server_proposals_pending etcd_server_proposals_committed_total etcd_server_proposals_applied_total
etcd_server_quota_backend_bytes etcd_mvcc_db_total_size_in_bytes etcd_mvcc_db_total_size_in_use_in_bytes
etcd_disk_wal_fsync_duration_seconds_bucket etcd_disk_backend_commit_duration_seconds_bucket
etcd_network_peer_round_trip_time_seconds_bucket etcd_network_peer_sent_failures_total
etcd_network_peer_received_bytes_total etcd_network_peer_sent_bytes_total etcd_network_client_grpc_received_bytes_total
etcd_network_client_grpc_sent_bytes_total grpc_server_started_total grpc_server_handled_total
grpc_server_handling_seconds_bucket process_resident_memory_bytes""".split()


def get(port, path):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_S)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()


def run(command, status=0):
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == status, (command, done.stdout, done.stderr)
    return done.stdout + done.stderr


def refusal(client, method, **fields):
    try:
        client(method, **fields)
    except Refused as refused:
        return refused.args[1]
    return None


def metric(port, beginning):
    return sum(float(line.split()[-1]) for line in get(port, "/metrics")[1].splitlines() if line.startswith(beginning))


def check_probes(port, client):
    assert get(port, "/livez") == get(port, "/readyz") == get(port, "/readyz/linearizable_read") == (200, "ok\n")
    assert get(port, "/readyz/non_learner") == (200, "ok\n")
    assert get(port, "/livez?verbose") == (200, "[+]serializable_read ok\nok\n")
    assert get(port, "/livez/linearizable_read")[0] == get(port, "/readyzz")[0] == 404
    check = client.channel.unary_unary("/grpc.health.v1.Health/Check")
    assert check(b"") == next(client.channel.unary_stream("/grpc.health.v1.Health/Watch")(b"")) == b"\x08\x01"
    try:
        check(b"\x0a\x01x")
        raise AssertionError("an unknown service is healthy")
    except grpc.RpcError as error:
        assert error.code().name == "NOT_FOUND"


def check_metrics(port, client):
    failed = 'grpc_server_handled_total{grpc_code="NotFound",grpc_method="Put",grpc_service="etcdserverpb.KV"'
    assert refusal(client, "Put", key=b"a", lease=1) and metric(port, failed) == 1
    until("all families are there",
          lambda: set(FAMILIES) <= set(re.findall(r"^\w+", get(port, "/metrics")[1], re.MULTILINE)))
    assert metric(port, "etcd_server_has_leader") == 1
    checked = subprocess.run(["promtool", "check", "metrics"], input=get(port, "/metrics")[1], capture_output=True,
                             text=True, check=False)
    assert checked.returncode == 0, checked


def frames(connection):
    file = connection.makefile("rb")
    while head := file.read(9):
        yield head[3], file.read(int.from_bytes(head[:3], "big"))


def check_deadline(port, client):
    """The caller would wait for ever, so it is the node that ends the call. That gives up its place."""
    client("Lock", name=b"door")
    pairs = [(b":method", b"POST"), (b":path", b"/v3lockpb.Lock/Lock"), (b"content-type", b"application/grpc"),
             (b"grpc-timeout", b"300m")]
    with socket.create_connection(("127.0.0.1", port), TIMEOUT_S) as connection:
        connection.sendall(HELLO + frame(HEADERS, 4, 1, b"".join(bytes([0, len(a)]) + a + bytes([len(b)]) + b
                                                                 for a, b in pairs)) +
                           frame(DATA, 1, 1, struct.pack(">BI", 0, 6) + b"\x0a\x04door"))
        assert any(kind == HEADERS for kind, _ in frames(connection))
        assert metric(port, 'grpc_server_handled_total{grpc_code="DeadlineExceeded",grpc_method="Lock"') == 1
        until("only the holder is left", lambda: client("Range", key=b"door/", range_end=b"door0")["count"] == 1)


def check_limits(client):
    def puts(count):
        return [{"put": {"key": b"t/%d" % n}} for n in range(count)]
    assert refusal(client, "Txn", success=puts(1000)) is None
    assert "too many operations" in refusal(client, "Txn", success=puts(1001))
    assert "too many operations" in refusal(client, "Txn", success=[{"txn": {"success": puts(1000)}}])
    assert refusal(client, "Put", key=b"large", value=bytes(9 << 20)) is None
    assert "too large" in refusal(client, "Put", key=b"large", value=bytes(10 << 20))


def check_resuming_watches(client):
    """So many, and so far behind, that they share passes. A compaction comes while they are at it."""
    first = client("Put", key=b"r")["header"]["revision"] + 1
    for number in range(3000):
        last = client("Put", key=b"r/%d" % (number % 300), value=bytes(200))["header"]["revision"]
    stream, heard, created = client.stream("Watch"), {number: [] for number in range(300)}, 0
    for number in heard:
        stream.send(create={"key": b"r/%d" % number, "start_revision": first + number // 2})
    while sum(map(len, heard.values())) < 3000 + 300:
        reply = stream.hear()
        assert "canceled" not in reply, reply
        heard[reply.get("watch_id", 0)] += [event["kv"]["mod_revision"] for event in reply.get("events", [])]
        created += reply.get("created", 0)
        if reply.get("created") and created == 300:
            client("Compact", revision=last)
            client("DeleteRange", key=b"r/", range_end=b"r0")
    assert heard == {number: [*range(first + number, last + 1, 300), last + 1] for number in heard}
    stream.send(create={"key": b"r/0", "start_revision": last - 1})
    assert stream.hear()["created"] and stream.hear()["compact_revision"] == last
    stream.close()


def check_users(cluster):
    """Each call goes to the next node."""
    def ctl(words, status=0, user=None):
        cluster.etcd_ports.append(cluster.etcd_ports.pop(0))
        return run(etcdctl(cluster.etcd_ports[:1], *(["--user", user] if user else []), *words.split(" ")), status)
    ports, root, shop, redis = cluster.etcd_ports[:], "root:secret", "shop:me-too", cluster.ports[0]
    assert ask(redis, "ACL", "SETUSER", "admin", "on", ">own", "~*", "+@all") == "OK"
    for words in (f"user add {root}", f"user add {shop}", "role add till", "role add prices",
                  "role grant-permission till readwrite a c", "role grant-permission prices read c e",
                  "role grant-permission till write (odd:key)", "user grant-role shop till",
                  "user grant-role shop prices", "auth enable"):
        ctl(words)
    until("a login is needed", lambda: "user name is empty" in ctl("get a", 1), despite=AssertionError)
    assert "authentication failed" in ctl("get a", 2, "default:any")
    assert ask(redis, "PING") == "PONG", "the other ports stay as they are"
    assert ctl("user list", user=root).split() == ["admin", "root", "shop"]
    assert "Roles: prices till" in ctl("user get shop", user=shop) and "(odd:key)" in ctl("role get till", user=shop)
    for words in "put b 1", "get a e", "put (odd:key) 1":
        ctl(words, user=shop)
    for words in "put c 1", "get a f", "get (odd:key)", "user list", "role add more", "auth disable", "user get root":
        assert "permission denied" in ctl(words, 1, shop), words
    assert "ACL SETUSER" in ctl("user delete admin", 1, root)
    assert "invalid auth management" in ctl("user delete root", 1, root)
    assert "etcd-keys=%28odd%3Akey%29::W etcd-keys=a:c:RW" in str(ask(redis, "ACL", "GETUSER", "etcd-role:till"))
    ctl("role delete prices", user=root)
    assert "permission denied" in ctl("get d", 1, shop) and "Roles: till\n" in ctl("user get shop", user=root)
    ctl("auth disable", user=root)
    until("no login is needed", lambda: ctl("get d") == "", despite=AssertionError)
    for user in shop, "shop:former":
        for words in "put z 1", "get a z", "user list":
            until(f"{user} may {words}", lambda: ctl(words, user=user), despite=AssertionError)
    assert "authentication failed" in ctl("get a", 2, "admin:wrong"), "a user of the Redis port is still checked"
    for user in None, root:
        assert "ACL SETUSER" in ctl("user delete admin", 1, user), "root has gained nothing by that"
    logs = "".join(open(node.log, encoding="utf-8").read() for node in cluster.nodes)
    assert "RoleDelete etcd-role:prices" in logs and "UserAdd shop" in logs and "me-too" not in logs
    cluster.etcd_ports[:] = ports


def contents(client, *fields):
    leases = {lease["id"]: client("LeaseTimeToLive", id=lease["id"])["granted_ttl"]
              for lease in client("LeaseLeases").get("leases", [])}
    return [[kv.get(field) for field in ("key", "value", "lease", *fields)]
            for kv in client("Range", **ALL_KEYS)["kvs"]], leases


def fill(client):
    for lease in client("LeaseLeases").get("leases", []):
        client("LeaseRevoke", id=lease["id"])
    client("DeleteRange", key=b"large")
    for at in range(0, 6000, 1000):
        client("Txn", success=[{"put": {"key": b"s/%d" % n, "value": os.urandom(500)}} for n in range(at, at + 1000)])
    for lease, key in (7, b"queue/z"), (-8, b"queue/a"):
        client("LeaseGrant", id=lease, ttl=3000 + lease)
        client("Put", key=key, lease=lease)


def check_snapshot(folder, cluster, client):
    file, data, port = f"{folder}/snapshot.db", f"{folder}/restored", free_ports(1)
    run(etcdctl(cluster.etcd_ports[1:2], "snapshot", "save", file))
    saved, revision = contents(client, "create_revision", "mod_revision", "version"), client("Put", key=b"later")
    with open(file, "rb") as whole, open(file + ".cut", "wb") as cut:
        cut.write(whole.read()[:-512])
    assert "damaged or incomplete" in run([PROGRAM, "restore", file + ".cut", "--data", data], 1)
    assert "group names: %d keys" % len(saved[0]) in run([PROGRAM, "restore", file, "--data", data])
    with subprocess.Popen([PROGRAM, "up", "--data", data, "--port", str(free_ports(3)), "--etcd-port", str(port)],
                          stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as restored:
        try:
            await_serving(port)
            with Client(port) as anew:
                assert contents(anew, "create_revision", "mod_revision", "version") == saved
                assert anew("Put", key=b"x")["header"]["revision"] > revision["header"]["revision"]
        finally:
            restored.terminate()


def check_export(folder, cluster, client):
    def export(to, port, status, *more):
        return run([PROGRAM, "export", "--to", f"etcd://127.0.0.1:{to}", "-p", str(port), *more], status)
    with Etcd(folder) as etcd, Client(etcd.port) as real:
        port = cluster.etcd_ports[0]
        real("Put", key=b"stray")
        assert "--replace" in export(etcd.port, port, 1)
        assert "is not lockstep" in export(port, etcd.port, 1, "--replace")
        assert "the cluster itself" in export(cluster.etcd_ports[1], port, 1, "--replace")
        assert "done" in export(etcd.port, port, 0, "--replace") and contents(real) == contents(client)
        queue = real("Range", key=b"queue/", range_end=b"queue0", sort_order=1, sort_target=2)["kvs"]
        assert [kv["key"] for kv in queue] == [b"queue/z", b"queue/a"]
        run(etcdctl([etcd.port], "snapshot", "save", f"{folder}/real.db"))
        assert "etcd's tools" in run([PROGRAM, "restore", f"{folder}/real.db", "--data", f"{folder}/none"], 1)


def check_stopping(folder, cluster):
    with socket.create_connection(("127.0.0.1", cluster.etcd_ports[2]), TIMEOUT_S) as connection:
        connection.sendall(HELLO)
        heard = frames(connection)
        next(heard)
        cluster.nodes[2].end()
        assert (GOAWAY, bytes(8)) in heard
    cluster.nodes[1].kill()
    port = cluster.etcd_ports[0]
    status, text = get(port, "/readyz")
    assert status == 503 and "[-]linearizable_read failed" in text, text
    assert json.loads(get(port, "/health")[1])["health"] == "false"
    for path in "/livez", "/health?serializable=true", "/readyz?exclude=linearizable_read":
        assert get(port, path)[0] == 200, path
    until("it has no leader", lambda: metric(port, "etcd_server_has_leader") == 0)
    until("it fails to send", lambda: metric(port, "etcd_network_peer_sent_failures_total") > 0)
    run(etcdctl([port], "snapshot", "save", f"{folder}/alone.db"))


def main():
    make_nodes_patient()
    require("etcd", "etcdctl", "promtool")
    with tempfile.TemporaryDirectory() as folder, \
            NamesCluster(folder, "raft", "--etcd-max-txn-ops", "1000", "--etcd-max-request-bytes", "10485760",
                         "--request-timeout", "8s") as cluster, Client(cluster.etcd_ports[0]) as client:
        for check in check_probes, check_metrics, check_deadline:
            check(cluster.etcd_ports[0], client)
        check_limits(client)
        check_resuming_watches(client)
        check_users(cluster)
        fill(client)
        check_snapshot(folder, cluster, client)
        check_export(folder, cluster, client)
        cluster.check_alive("before two are stopped")
        check_stopping(folder, cluster)


if __name__ == "__main__":
    main()
