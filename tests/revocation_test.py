#!/usr/bin/python3
"""Rights that are taken away, against all that acts in a user's name later; and what etcd's `auth enable` closes."""
import base64
import contextlib
import http.client
import json
import os
import socket
import ssl
import subprocess
import tempfile

from support.mqtt import DISCONNECT, PUBLISH, Bare, MqttCluster, framed
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client
from support.waiting import until

SECRET = "the-secret-value"
NO_SUCH_NAME, REFUSED = 3, 5


def b64(text):
    return base64.b64encode(text.encode()).decode()


def etcd(path, body, token=None, certificate=None):
    link = (http.client.HTTPSConnection("127.0.0.1", etcd_tls_port, timeout=60, context=context_of(certificate))
            if certificate else http.client.HTTPConnection("127.0.0.1", etcd_port, timeout=60))
    with contextlib.closing(link):
        link.request("POST", "/v3/" + path, json.dumps(body), {"Authorization": token} if token else {})
        return json.loads(link.getresponse().read())


def reads(key, **who):
    return "error" not in etcd("kv/range", {"key": b64(key)}, **who)


def token_of(name, password):
    return etcd("auth/authenticate", {"name": name, "password": password})["token"]


def context_of(name):
    context = ssl.create_default_context(cafile=f"{folder}/tls/ca.crt")
    context.load_cert_chain(f"{folder}/tls/{name}.crt", f"{folder}/tls/{name}.key")
    return context


def change(*commands):
    for command in commands:
        assert admin(command) in ("OK", 1), command


def redis(login=None, node=0):
    client = Client(cluster.ports[node])
    assert client(f"AUTH {login}" if login else "PING") in ("OK", "PONG")
    return client


def is_closed(client):
    with contextlib.suppress(ConnectionError):
        return client.file.read() == b""
    return True


def device(client="", node=0, **options):
    bare = Bare(cluster.mqtt_ports[node])
    bare.welcome = bare.connect(client, **options)
    assert bare.welcome.reason == 0, bare.welcome
    return bare


def session(client):
    reply = admin(["MQTT.SESSION", client])
    return reply and dict(zip(reply[::2], reply[1::2]))


def certificates():
    def connects(name, **options):
        with contextlib.closing(Bare(mqtt_tls_port, tls=context_of(name))) as bare:
            return bare.connect(**options).reason == 0

    def is_refused():
        return not (reads("bills/1", certificate="billing") or reads("other", certificate="billing") or
                    connects("billing") or connects("billing", login=("any", "name")))
    users, make = admin("ACL USERS"), "ACL SETUSER billing on ~bills/* +get"
    for steps in (["ACL DELUSER billing", "ACL SETUSER billing on >p ~* +get"],
                  ["ACL SETUSER billing >p", "ACL SETUSER billing <p", "ACL SETUSER billing off",
                   "ACL SETUSER billing on"], ["ACL LOAD", "ACL LOAD"]):
        change(make)
        assert reads("bills/1", certificate="billing") and not reads("other", certificate="billing")
        assert connects("billing")
        for step in steps:
            change(step)
            assert is_refused(), step
        admin("ACL DELUSER billing")
        assert is_refused() and admin("ACL USERS") == users and "billing" not in str(admin("ACL LIST"))
    assert reads("other", certificate="client") and connects("client"), "a name that never had a user is default"
    change(["ACL", "DELUSER", " billing"])
    assert reads("other", certificate="billing")


def tokens():
    change("ACL SETUSER app on >p ~app/* +get")
    token = token_of("app", "p")
    assert reads("app/1", token=token)
    for step in "ACL SETUSER app resetpass >q", "ACL SETUSER app >p", "ACL DELUSER app":
        change(step)
        assert not reads("app/1", token=token) and not reads("other", token=token), step
    assert "authentication failed" in etcd("auth/authenticate", {"name": "app", "password": "p"})["error"]
    assert Bare(cluster.mqtt_ports[0]).connect(login=("app", "p")).reason == 0x86

    change("ACL SETUSER etcd-role:all etcd-keys=a:z:R", "ACL SETUSER app on >p etcd-role=all")
    change("ACL SETUSER default -set")  # or else roles would not count
    token = token_of("app", "p")
    assert reads("b", token=token)
    change("ACL DELUSER etcd-role:all", "ACL SETUSER etcd-role:all etcd-keys=a:z:R")
    assert not reads("b", token=token), "a new role of that name has no users"
    change("ACL DELUSER app", "ACL SETUSER default +@all")


def connections():
    for steps in ["ACL SETUSER ann off", "ACL SETUSER ann on"], ["ACL SETUSER ann <old", "ACL SETUSER ann >old"]:
        change("ACL SETUSER ann on >old >new ~* &* +@all")
        idle, waiter, listener, collector = (redis("ann old", node % 3) for node in range(4))
        other, sensor = redis("ann new", 1), device(node=1, login=("ann", "old"))
        waiter.send("BLPOP list 0")
        listener("SUBSCRIBE news")
        collector("MULTI", "SET a 1")
        assert admin("MULTI", *steps, "EXEC")[-1] == ["OK", "OK"]  # no node sees the users in between
        assert all(map(is_closed, (idle, waiter, listener, collector))), steps
        assert sensor.expect(DISCONNECT).reason == 0x87
        assert is_closed(other) if "off" in steps[0] else other("PING") == "PONG"
    opened = redis("ann old", 1)
    assert opened("TX.BEGIN", "SET forbidden 1")[-1] == "OK"
    change("ACL SETUSER ann resetkeys ~allowed")
    assert is_closed(opened) and admin("GET forbidden") is None
    own = redis("ann old")
    assert own("ACL SETUSER ann resetpass >third", "PING") == ["OK", "PONG"], "who makes the change stays"
    change("ACL SETUSER ann off")
    assert is_closed(own)


def wills_and_sessions():
    """The node of the devices is stopped, so only the other nodes can see to their wills."""
    changes = {"deleted": ["ACL DELUSER deleted"],
               "reborn": ["ACL DELUSER reborn", "ACL SETUSER reborn on >p &* +@all"],
               "off": ["ACL SETUSER off off", "ACL SETUSER off on"], "narrowed": ["ACL SETUSER narrowed -publish"],
               "changed": ["ACL SETUSER changed resetpass >q", "ACL SETUSER changed >p"],
               "kept": ["ACL SETUSER kept >q maxrate=1000"]}
    reader, devices = device(), []
    assert reader.subscribe("wills/#", options=0) == [0]
    for name in changes:
        change(f"ACL SETUSER {name} on >p &* +@all")
        devices.append(device(name, 2, login=(name, "p"), will=f"wills/{name}", session_expiry=3600))
        devices[-1].subscribe("private")
    change("ACL SETUSER absent on >p &* +@all")
    device("absent", login=("absent", "p"), session_expiry=3600).socket.sendall(framed(DISCONNECT))
    cluster.nodes[2].stop()
    assert "EXECABORT" not in str(admin("MULTI", *sum(changes.values(), ["ACL DELUSER absent"]), "EXEC"))
    assert reader.expect(PUBLISH).topic == "wills/kept"
    until("the sessions of deleted users end", lambda: not any(map(session, ("deleted", "reborn", "absent"))))
    assert all(session(name)["will-topic"] is None for name in ("off", "narrowed", "changed"))
    reader.silent()
    cluster.nodes[2].resume()
    assert device("reborn", login=("reborn", "p"), clean=False).welcome.flags == 0
    assert device("changed", login=("changed", "p"), clean=False).welcome.flags == 1, "its messages are not lost"


def backup(*options, password=None):
    file = f"{folder}/{'with' if password else 'without'}.backup"
    done = subprocess.run([PROGRAM, "backup", "save", file, "-p", str(cluster.ports[0]), *options], check=False,
                          capture_output=True, env={**os.environ, **({"REDISCLI_AUTH": password} if password else {})})
    if done.returncode != 0:
        return done.stderr.decode()
    with open(file, "rb") as saved:
        return SECRET.encode() in saved.read()


def dns_outcome():
    with socket.socket(type=socket.SOCK_DGRAM) as asker:
        asker.settimeout(60)
        asker.sendto(b"\0\1\0\0\0\1" + bytes(6) + b"\2db\x08lockstep\0\0\1\0\1", ("127.0.0.1", dns_port))
        return asker.recv(512)[3] & 15


def auth_enable():
    key, record = "/registry/secrets/db", "/skydns/lockstep/db"
    change("ACL SETUSER all on >p ~* &* +@all", "ACL SETUSER open on nopass ~* +@all",
           "ACL SETUSER own on >p ~/skydns/* +@all", f"NAME.PUT {record} {SECRET}")
    until("DNS answers", lambda: dns_outcome() in (0, NO_SUCH_NAME))
    early, monitor = redis(), redis()
    early("MULTI", "ACL SETUSER default no-etcd-login")
    monitor("MONITOR")
    for path, body in (("user/add", {"name": "root", "password": "r"}),
                       ("user/grant", {"user": "root", "role": "root"}), ("enable", {})):
        assert "error" not in etcd("auth/" + path, body), path
    root = token_of("root", "r")
    assert "header" in etcd("kv/put", {"key": b64(key), "value": b64(SECRET)}, root)
    assert "NOPERM" in early("EXEC")

    for stranger in redis(), redis("open anything"):
        for command in ("ACL SETUSER default no-etcd-login", "ACL SETUSER x on >x etcd-role=root", "ACL DELUSER root",
                        "ACL LOAD", "ACL LIST", "ACL GETUSER root", "CONFIG SET timeout 0 RequirePass x",
                        "CONFIG SET tls-auth-clients no", "BACKUP.STATE 1 0 0", "BACKUP.LOG 1 0 9", "REPAIR.TAIL a 0 0",
                        "LOCKSTEP JOURNAL 1 10", "MEMBER.ADMIT 4 127.0.0.1:1", "GROUP.ENROL 9", "GROUP.DROP names",
                        "NAME.LIST /skydns", f"NAME.DEL {record}", f"NAME.PUT {record} x"):
            assert str(stranger(command)).startswith("-NOPERM"), command
        assert stranger("SET a 1", "CONFIG SET notify-keyspace-events KEA", "FLUSHALL") == ["OK"] * 3
    assert "NOPERM" in backup() and dns_outcome() == REFUSED
    assert redis("root r")(f"NAME.PUT {record} {SECRET}") == "OK"
    redis()("ECHO last")
    while "last" not in (line := monitor.hear()):
        assert SECRET not in line

    token = token_of("all", "p")
    assert not reads(key, token=token) and "denied" in etcd("kv/deleterange", {"key": b64(key)}, token)["error"]
    for command in "GROUP.DROP names", f"NAME.DEL {record}", "NAME.LIST /skydns":
        assert redis("all p")(command).startswith("-NOPERM"), command
    assert reads(record, token=token_of("own", "p"))
    assert redis("own p")("NAME.LIST /skydns") == redis("root r")("NAME.LIST /skydns") == [record, SECRET]
    assert backup("--user", "root", password="r") is True

    assert "etcd-login" in admin("ACL LOAD")
    change("ACL SETUSER default reset on nopass ~* &* +@all")
    assert not reads(key) and reads(key, token=root)
    assert "error" not in etcd("auth/disable", {}, root)
    assert reads(key) and redis()("ACL SETUSER x") == "OK" and redis("root r")("GET a").startswith("-NOPERM")


def requirepass():
    change("CONFIG SET requirepass first")
    token, old, sensor = token_of("default", "first"), redis("first", 1), device(node=1, login=("default", "first"))
    assert reads("a", token=token)
    change("CONFIG SET requirepass second", "CONFIG SET requirepass first")
    assert not reads("a", token=token) and reads("a", token=token_of("default", "first"))
    assert sensor.expect(DISCONNECT).reason == 0x87 and old("GET a").startswith("-NOAUTH")
    own = redis("first")
    assert own("CONFIG SET requirepass third", "PING") == ["OK", "PONG"], "who makes the change stays"
    change(["CONFIG", "SET", "requirepass", ""])


def closing_default():
    idle, listener = redis(), redis(node=1)
    listener("SUBSCRIBE news")
    change("ACL SETUSER default >word")
    assert idle("GET a").startswith("-NOAUTH") and is_closed(listener)
    assert "no line for the user default" in admin("ACL LOAD")


with tempfile.TemporaryDirectory() as folder:
    for words in ["--hosts", "127.0.0.1"], ["billing"]:
        subprocess.run([PROGRAM, "certificates", *words], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    with open(f"{folder}/users.acl", "w", encoding="utf-8") as acl:
        acl.write("user admin on >admin ~* &* +@all\n")
    cluster = MqttCluster(folder, "raft")
    etcd_port, etcd_tls_port, mqtt_tls_port, dns_port = (free_ports(1) for _ in range(4))
    cluster.nodes[0].more += ["--etcd-port", str(etcd_port), "--etcd-tls-port", str(etcd_tls_port), "--mqtt-tls-port",
                              str(mqtt_tls_port), "--tls-ca-cert-file", f"{folder}/tls/ca.crt", "--tls-cert-file",
                              f"{folder}/tls/node-1.crt", "--tls-key-file", f"{folder}/tls/node-1.key", "--aclfile",
                              f"{folder}/users.acl", "--dns-port", str(dns_port)]
    with cluster:
        until("etcd's keys are served", lambda: reads("a"), despite=OSError)
        admin = redis("admin admin")
        for check in certificates, tokens, connections, auth_enable, wills_and_sessions, requirepass, closing_default:
            check()
