"""One password guards all nodes, and a cluster with a login gives its data only to peers that know its secret."""
# test: quick
import contextlib
import hashlib
import json
import os
import pathlib
import shutil
import socket
import struct
import tempfile
from unittest import mock

from gateway_cluster import run
from members_cluster import Cluster
from rights_client import Session
from support.ports import PEERS_ABOVE
from support.resp import ask, talk
from support.waiting import until

LACKS_SECRET = "this node lacks the peer secret; start this node with"


def reads(process, *login):
    return (talk(process.port, ["AUTH", *login], ["GET", "card"]) or [None])[-1] == "4111"


def is_locked(process):
    return str(ask(process.port, "GET", "card")).startswith("-NOAUTH")


def expect_password(processes, right, *wrong):
    for process in processes:
        until(f"{process.log} takes {right}", lambda: reads(process, right) and is_locked(process))
        for password in wrong:
            Session(process.port).expect(f"AUTH {password}", "-WRONGPASS")


def restart(process, *options, empty=False, **environment):
    process.kill()
    if empty:
        shutil.rmtree(process.data)
    os.remove(process.log)
    with mock.patch.dict(os.environ, environment):
        process.start(*options)


def restart_with_password(process, password):
    restart(process, "--requirepass", password)
    noted = hashlib.sha256(password.encode()).hexdigest().encode()
    until("it has noted its option", lambda: noted in pathlib.Path(process.data, "secrets").read_bytes())


def found(cluster):
    cluster.found(3, gateway=True)
    Session(cluster.contact()).expect("SET card 4111", "OK")
    for process in cluster.processes:
        until("it has the secret", pathlib.Path(process.data, "secrets").exists)
    return cluster.processes[:4]


def expect_refusal(stranger, *options, **environment):
    restart(stranger, "--request-timeout", "200ms", *options, empty=True, **environment)
    until("it is told what it lacks", lambda: stranger.said(LACKS_SECRET))
    assert not stranger.said("connected with node") and ask(stranger.port, "GET", "card") != "4111"


def a_password_is_the_clusters(cluster):
    first, second, third, gateway = found(cluster)
    third.kill()
    operator = Session(first.port).expect("CONFIG SET requirepass hush-1 timeout soon", "-CONFIG SET failed")
    assert not is_locked(first)
    operator.expect("MULTI", "OK").expect("CONFIG SET requirepass hush-1", "-transaction").expect("EXEC", "-EXECABORT")
    operator.expect("CONFIG SET requirepass hush-1 maxmemory-samples 7 timeout 99", "OK")
    operator.expect("CONFIG GET timeout", ["timeout", "99"])
    third.start()  # It knows no password, but has the secret.
    replica = cluster.newcomer("--replica")
    with mock.patch.dict(os.environ, REDISCLI_AUTH="hush-1"):
        replica.start()
    expect_password(cluster.processes, "hush-1")
    Session(second.port, "hush-1").expect("CONFIG GET maxmemory-samples", ["maxmemory-samples", "7"])

    Session(gateway.port, "hush-1").expect("CONFIG SET requirepass hush-2", "OK")
    for process in cluster.processes:
        process.kill()
    first.start("--request-timeout", "200ms")
    until("a node without a quorum is locked", lambda: is_locked(first))
    for process in cluster.processes:
        restart(process)
    expect_password(cluster.processes, "hush-2", "hush-1")
    Session(third.port, "hush-2").expect("CONFIG GET requirepass", ["requirepass", "hush-2"])
    Session(third.port, "hush-2").expect("CONFIG SET requirepass ''", "OK")
    until("all are open", lambda: all(ask(process.port, "GET", "card") == "4111" for process in cluster.processes))
    cluster.end()
    for path in filter(pathlib.Path.is_file, pathlib.Path(cluster.root).rglob("*")):
        assert b"hush-" not in path.read_bytes(), path


def an_option_counts_when_it_is_new(cluster):
    first, second, *_ = everybody = found(cluster)
    file = pathlib.Path(cluster.root, "first.conf")
    file.write_text("requirepass one\n")
    restart(first, "--config", file)
    expect_password(everybody, "one")
    until("it has told the cluster", lambda: first.said("now the password of the whole cluster"))

    Session(first.port, "one").expect("CONFIG SET requirepass two", "OK").expect("CONFIG REWRITE", "OK")
    Session(second.port, "two").expect("CONFIG SET requirepass three", "OK")
    assert file.read_text() == "requirepass two\n"
    restart(first, "--config", file)
    until("it says that its option is old", lambda: first.said("is not accepted"))
    expect_password(everybody, "three", "one", "two")

    restart_with_password(first, "four")
    expect_password(everybody, "four", "three")
    restart(first)
    until("it says how to remove the password", lambda: first.said("it stays the cluster's password"))
    expect_password(everybody, "four")

    restart_with_password(first, "five")
    expect_password(everybody, "five")
    Session(second.port, "five").expect("ACL SETUSER default resetpass >six", "OK")
    restart(first, "--requirepass", "five")
    expect_password(everybody, "six", "five")
    restart_with_password(first, "seven")
    expect_password(everybody, "seven")
    restart(first)
    until("it says that the password is gone", lambda: first.said("accepts it no more"))
    expect_password(everybody, "six", "seven")


def a_restored_cluster_is_locked(cluster):
    backup, alone = os.path.join(cluster.root, "backup"), cluster.machine("server", "--requirepass", "old").start()
    until("it serves", lambda: (talk(alone.port, ["AUTH", "old"], ["SET", "card", "4111"]) or [None])[-1] == "OK")
    until("the cluster has the password", lambda: alone.said("now the password of the whole cluster"))
    with mock.patch.dict(os.environ, REDISCLI_AUTH="old"):
        run("backup", "save", backup, "-p", str(alone.port))
    for options, right, wrong in ((), "old", "new"), (("--requirepass", "new"), "new", "old"):
        restored = cluster.machine("server", *options)
        run("restore", backup, "--data", f"{restored.data}-all", "--nodes", "1")
        os.rename(f"{restored.data}-all/node-1", restored.data)
        restored.start()
        until("it has the data", lambda: reads(restored, right))
        expect_password([restored], right, wrong)


def peers_prove_the_secret(cluster):
    first, second, third, gateway = found(cluster)
    Session(second.port).expect("CONFIG SET requirepass one", "OK").expect("CONFIG SET requirepass two", "OK")
    expect_password(cluster.processes, "two")
    for stranger in third, first, gateway:  # The first is dialled, and the others dial.
        expect_refusal(stranger, "--requirepass", "one")
        restart(stranger, "--requirepass", "two")
        expect_password([stranger], "two")
    assert second.said("it does not know the cluster's peer secret")

    admin = Session(second.port, "two").expect("ACL SETUSER admin on >a ~* +@all", "OK")
    admin.expect("ACL SETUSER app on >b ~* +@all -@admin", "OK").expect("AUTH admin a", "OK")
    admin.expect("CONFIG SET requirepass ''", "OK").expect("ACL SETUSER default off", "OK")
    until("all have heard", lambda: all(map(is_locked, cluster.processes)))
    expect_refusal(third)
    expect_refusal(third, LOCKSTEP_CLI_USER="app", REDISCLI_AUTH="b")
    restart(third, LOCKSTEP_CLI_USER="admin", REDISCLI_AUTH="a")
    until("an administrator's node is filled", lambda: reads(third, "app", "b"))

    admin.expect("ACL SETUSER default on etcd-login", "OK")
    until("all have heard", lambda: not any(map(is_locked, cluster.processes)))
    expect_refusal(third)


def a_stranger_announces_no_promotion(cluster):
    first, *_ = found(cluster)
    Session(first.port).expect("CONFIG SET requirepass one", "OK")
    number = int(json.loads(Session(first.port, "one")("MEMBER.LIST"))["cluster"], 16)
    with socket.create_connection(("127.0.0.1", first.port + PEERS_ABOVE), 30) as connection:
        connection.sendall(b"LKPROMO1" + struct.pack("<QQQ", number, 1, crc32c(b"lockstep")) + bytes(32))
        assert connection.recv(1) == b"U"
    assert reads(first, "one")


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


if __name__ == "__main__":
    for story in (a_password_is_the_clusters, an_option_counts_when_it_is_new, a_restored_cluster_is_locked,
                  peers_prove_the_secret, a_stranger_announces_no_promotion):
        with tempfile.TemporaryDirectory() as root, contextlib.ExitStack() as stack:
            machines = Cluster(root, "raft")
            stack.callback(machines.end)
            story(machines)
        print(f"ok: {story.__name__}", flush=True)
