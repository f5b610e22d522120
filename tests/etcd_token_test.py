#!/usr/bin/python3
"""A token that is in use at one node works at the others, whatever becomes of that node; and after `auth disable`."""
import base64
import http.client
import json
import tempfile
import time

from support.etcd import NamesCluster
from support.waiting import make_nodes_patient, until

TTL_S, UNAVAILABLE = 4, 14
INVALID = "etcdserver: invalid auth token"


def b64(text):
    return base64.b64encode(text.encode()).decode()


def post(port, path, body, token=None):
    link = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    link.request("POST", "/v3/" + path, json.dumps(body), {"Authorization": token} if token else {})
    return json.loads(link.getresponse().readline())


def log_in(port, name, password="secret"):
    return post(port, "auth/authenticate", {"name": name, "password": password})["token"]


def put(port, token, key="/app/a", value=""):
    return post(port, "kv/put", {"key": b64(key), "value": b64(value)}, token).get("error")


def set_up_users(port):
    for name in "root", "app":
        post(port, "auth/user/add", {"name": name, "password": "secret"})
        post(port, "auth/role/add", {"name": name})
        post(port, "auth/user/grant", {"user": name, "role": name})
    post(port, "auth/role/grant",
         {"name": "app", "perm": {"permType": "READWRITE", "key": b64("/app/"), "range_end": b64("/app0")}})
    assert "error" not in post(port, "auth/enable", {})


def moves_with_its_client(ports):
    """False: the machine has held the test up for so long that a token may rightly have ended."""
    tokens, idle = [log_in(ports[0], "app") for _ in range(2)], log_in(ports[0], "app")
    began = last = time.monotonic()
    while last - began < TTL_S + 1:
        before = time.monotonic()
        errors = [put(ports[0], token) for token in tokens]
        if time.monotonic() - last > TTL_S / 4:
            return False
        assert errors == [None, None], errors
        last = before
        time.sleep(0.1)
    errors = put(ports[1], tokens[0]), put(ports[2], tokens[1], value="large" * 20_000)
    if time.monotonic() - last > TTL_S / 2:
        return False
    assert errors == (None, None), errors
    assert [put(port, idle) for port in ports] == [INVALID] * 3
    return True


def check_cut_off_node(cluster, token):
    """It cannot know whether the token has been used elsewhere, and a client must try another node."""
    for node in cluster.nodes[:2]:
        node.kill()
    assert post(cluster.etcd_ports[2], "kv/put", {"key": b64("/app/a")}, token)["code"] == UNAVAILABLE
    stale = {"key": b64("/app/a"), "serializable": True}
    until("a read of its copy asks for a login",
          lambda: post(cluster.etcd_ports[2], "kv/range", stale, token).get("error") == INVALID)


def check_disabling(ports):
    revoked = log_in(ports[0], "app")
    until("the password is changed", lambda: "error" not in post(
        ports[0], "auth/user/changepw", {"name": "app", "password": "new"}, log_in(ports[0], "root")))
    assert put(ports[0], revoked) == INVALID
    current = log_in(ports[0], "app", "new")
    until("auth is disabled", lambda: "error" not in post(ports[0], "auth/disable", {}, log_in(ports[0], "root")))
    assert [put(ports[0], token, "/other") for token in (None, current, revoked)] == [None] * 3
    assert "error" not in post(ports[0], "auth/enable", {})
    assert put(ports[0], revoked) == INVALID
    until("roles count again", lambda: "denied" in put(ports[0], log_in(ports[0], "app", "new"), "/other"))


def main():
    make_nodes_patient()
    options = "--etcd-token-ttl", str(TTL_S)
    with tempfile.TemporaryDirectory() as folder, NamesCluster(folder, "raft", *options) as cluster:
        set_up_users(cluster.etcd_ports[0])
        ended = log_in(cluster.etcd_ports[2], "app")
        until("a token is used without a pause", lambda: moves_with_its_client(cluster.etcd_ports), 200)
        check_disabling(cluster.etcd_ports)
        check_cut_off_node(cluster, ended)


if __name__ == "__main__":
    main()
