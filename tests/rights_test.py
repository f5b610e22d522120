"""Users on real nodes and a gateway: switched on while they run, in force everywhere, and never forgotten.
usage: rights_test.py [PROTOCOL]"""
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
from unittest import mock

import redis

from gateway_cluster import Process, Servers, refused
from rights_client import Session
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import ask, talk
from support.waiting import until

ADMIN, APP, OLD = "admin hush-admin", "app hush-app", "hush-old"
LIBRARY = "#!lua name=one\nredis.register_function('put', function(_, args) return redis.call('set', args[1], 1) end)"
GET = "EVAL \"return redis.call('get', ARGV[1])\" 1"


def serves(port, login, key="app:probe"):
    return (talk(port, ["AUTH", *login.split()], ["SET", key, "1"]) or [None])[-1] == "OK"


def ports(cluster):
    return range(cluster.port, cluster.port + cluster.count + 1)


def switch_on(cluster):
    old = Session(cluster.port + 1, OLD).expect("CONFIG SET slowlog-log-slower-than 0", "OK")
    monitor = Session(cluster.port + 1, OLD).expect("MONITOR", "OK")
    old.expect("ACL SETUSER admin on >hush-admin ~* &* +@all", "OK")
    old.expect("ACL SETUSER app on hush-typo", "-Syntax error").expect("ACL SETUSER admin <hush-no", "-does not exist")
    old.expect("MULTI", "OK").expect("ACL SETUSER app on >hush-app ~app:* ~g:app:* &news +@all -@admin", "QUEUED")
    old.expect("ACL SETUSER default >hush-new", "QUEUED").expect("EXEC", ["OK", "OK"])
    for port in ports(cluster):
        assert serves(port, APP) and serves(port, OLD) and serves(port, "hush-new"), port
    old.expect("ECHO last", "last")
    while "last" not in (line := monitor.read()):
        assert "hush" not in line, line
    slow = str(old("SLOWLOG GET -1"))
    assert "SETUSER" in slow and "hush" not in slow + str(old("ACL LOG")), slow
    Session(cluster.port, ADMIN).expect("ACL SETUSER default off", "OK")
    for port in ports(cluster):
        Session(port).expect(f"AUTH {OLD}", "-WRONGPASS").expect("GET app:probe", "-NOAUTH")
    old.expect("ECHO last", "-NOAUTH")
    assert "hush" not in str(Session(cluster.port + 1, ADMIN)("ACL LOG"))


def everywhere(cluster):
    admin = Session(cluster.port + 1, ADMIN).expect(f'FUNCTION LOAD "{LIBRARY}"', "one")
    admin.expect("GROUP.CREATE g PROTOCOL raft MEMBERS 1,2,3 PREFIX g:", "OK")
    for port in ports(cluster)[:4]:
        app = Session(port, APP)
        for group in "", "g:":
            until("the group runs functions", lambda: app(f"FCALL put 1 {group}app:a {group}app:a") == "OK")
            app.expect(f"GET {group}other", "-NOPERM").expect(f"{GET} {group}app:a {group}app:a", "1")
            app.expect(f"{GET} {group}app:a {group}other", "-ACL failure in script")
            app.expect(f"FCALL put 1 {group}app:a {group}other", "-ACL failure in script")
            app.expect(f"SORT {group}app:list GET {group}*", "-GET option of SORT denied")
    for port in ports(cluster)[1:4]:
        Session(port, ADMIN).expect("GET other", None).expect("GET g:other", None)


def library(cluster):
    with redis.Redis("127.0.0.1", cluster.port + 2, username="admin", password="hush-admin") as client:
        entry = next(entry for entry in client.acl_log() if entry["context"] == "lua")
        assert (entry["object"], entry["count"], entry["client-info"]["user"]) == ("g:other", 2, "app"), entry
        assert client.info("stats")["acl_access_denied_key"] == 8
        assert client.acl_getuser("app")["passwords"] == [hashlib.sha256(b"hush-app").hexdigest()]
        assert len({client.acl_genpass(), client.acl_genpass()}) == 2
        assert len(client.execute_command("ACL GENPASS", 5)) == 2


def take_away(cluster):
    admin = Session(cluster.port + 1, ADMIN).expect("ACL SETUSER guest on >g ~* &* +@all", "OK")
    at_gateway, waiter = Session(cluster.port, "guest g"), Session(cluster.port + 2, "guest g")
    listener = Session(cluster.port + 3, "guest g").expect("SUBSCRIBE news", ["subscribe", "news", 1])
    waiter.send("BLPOP g:list 0")
    until("it waits", lambda: Session(cluster.port + 2, ADMIN).figure("blocked_clients") == 1)
    admin.expect("ACL SETUSER guest resetkeys resetchannels", "OK")("PUBLISH news late")
    assert listener.rest() == waiter.rest() == b""
    until("the gateway hears", lambda: str(at_gateway("GET a")).startswith("-NOPERM"))
    admin.expect("ACL DELUSER guest", 1).expect("ACL SETUSER guest on >h +acl", "OK")
    assert at_gateway.rest() == b""
    assert Session(cluster.port, "guest h").expect("ACL DELUSER guest", 1).rest() == b""


def first_answer(port):
    return until("it listens", lambda: talk(port, ["READONLY"], ["GET", "app:a"], ["SET", "app:a", "stranger"]))[1:]


def status(port):
    """What `lockstep status` prints. It gives a node only a second to answer."""
    return subprocess.run([PROGRAM, "status", "-p", str(port), "--user", "admin"], stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "REDISCLI_AUTH": "hush-admin"}, check=False).stdout


def never_open(cluster):
    """No process has a requirepass from here on."""
    cluster.end()
    cluster.options = ("--request-timeout", "300ms")
    cluster.start(1)
    assert all("NOAUTH" in answer for answer in first_answer(cluster.port + 1))
    assert Session(cluster.port + 1, ADMIN).expect("SET a 1", "-CLUSTERDOWN").figure("acl_confirmed") == 0
    Session(cluster.port + 1, APP).expect("READONLY", "OK").expect("GET other", "-NOPERM")
    cluster.nodes[1].kill()

    pathlib.Path(cluster.root, "process-1", "users").write_text("damaged")
    for node in 2, cluster.count + 1:
        for path in pathlib.Path(cluster.root, f"process-{node}").iterdir():
            if path.is_file():
                path.unlink()
    cluster.start(1)
    with mock.patch.dict(os.environ, LOCKSTEP_CLI_USER="admin", REDISCLI_AUTH="hush-admin"):  # for the peer secret
        cluster.start(2)
        start_gateway(cluster)
    early = []
    for port in ports(cluster)[:3]:
        assert all(answer[:7] in ("-NOAUTH", "-CLUSTE") for answer in first_answer(port))
    for port in cluster.port, cluster.port + 2:
        assert '"groups"' in ask(port, "LOCKSTEP", "STATUS") and "acl_confirmed:0" in ask(port, "INFO")
        until("status shows that it waits", lambda: "waiting" in status(port))
        early.append(Session(port, "default guess").expect("CONFIG SET maxclients 1", "-CLUSTERDOWN"))
    for node in range(3, cluster.count + 1):
        cluster.start(node)
    until("all serve", lambda: all(serves(port, APP) for port in ports(cluster)))
    for session in early:
        session.expect("GET app:a", "-NOAUTH")
    until("no stranger has written", lambda: Session(cluster.port + 2, APP)("GET app:a") == "1")


def no_secrets(cluster):
    process = pathlib.Path("/proc", str(cluster.nodes[1].process.pid))
    assert b"hush" not in (process / "cmdline").read_bytes()
    assert int((process / "coredump_filter").read_text(), 16) == 0
    Session(cluster.port + 1, ADMIN).expect("SAVE", "OK")
    cluster.end()
    hashed, holders = hashlib.sha256(b"hush-app").hexdigest().encode(), set()
    for path in filter(pathlib.Path.is_file, pathlib.Path(cluster.root).rglob("*")):
        contents = path.read_bytes()
        assert b"hush-" not in contents, path
        if hashed in contents:
            holders.add(path.suffix or path.name.split("-")[0])
    assert holders >= {"log", "checkpoint", "users"} and ".log" not in holders, holders


def start_gateway(cluster):
    cluster.start_gateway(*([] if cluster.protocol == "pbft" else ["--vote", "3"]))


def in_a_cluster(root, protocol="raft"):
    cluster = Servers(root, 4 if protocol == "pbft" else 3, protocol, "--request-timeout", "30s", "--requirepass", OLD)
    try:
        for node in range(1, cluster.count + 1):
            cluster.start(node, "--record", os.path.join(root, "recordings"))
        start_gateway(cluster)
        until("all serve", lambda: all(serves(port, OLD) for port in ports(cluster)))
        for step in switch_on, everywhere, library, take_away, no_secrets, never_open:
            step(cluster)
    finally:
        cluster.end()


def restart(node, port, *options):
    node.kill()
    node.start(*options)
    until("it listens", lambda: ask(port, "PING"))


def with_aclfile(node, port, file):
    file.write_text("# nobody yet\n")
    restart(node, port, "--aclfile", file)
    until("it warns of an empty file", lambda: node.said("names no user: unless"))
    file.write_bytes(b"\xef\xbb\xbf# ours\r\n\r\nuser default off\r\n  USER\tadmin on >hush-admin ~* +@all\r\n"
                     b"user app on >hush-app maxoutput=1mb %R~a* +get (+set ~b* )")
    restart(node, port, "--aclfile", file)
    admin, app = Session(port, ADMIN), Session(port, APP).expect("SET b 1", "OK").expect("SET a 1", "-NOPERM")
    until("it says that it has set the users", lambda: node.said("now apply to the whole cluster"))
    users = admin("ACL LIST")
    admin.expect("ACL SAVE", "OK").expect("ACL SETUSER more", "OK").expect("ACL LOAD", "OK").expect("ACL LIST", users)
    app.expect("GET a", None)
    assert file.read_text().splitlines() == users
    for wrong, cause in [("user a\nuser a", "Duplicate user 'a'"), ("user a on hush", ":1: rule 2: Syntax"),
                         ("hush", ":1: a line is"), ("user a +gte", "+gte: Unknown"), ("user a (+get", "Unmatched"),
                         ("", "names no user")]:
        file.write_text(wrong)
        admin.expect("ACL LOAD", "-" + cause).expect("ACL LIST", users)
    file.write_text("\n".join(users))
    admin.expect("ACL DELUSER app admin", 2)
    restart(node, port, "--aclfile", file)
    until("it says that the file is out of date", lambda: node.said("ACL LOAD at this node"))
    Session(port).expect(f"AUTH {ADMIN}", "-WRONGPASS")
    restart(node, port, "--aclfile", file, "--acl-overwrite", "yes")
    until("the way back in", lambda: serves(port, ADMIN))


def with_lines(node, port, file):
    file.write_text('user app on ">hush with spaces" +publish\nacl-pubsub-default allchannels\n')
    restart(node, port, "--config", file)
    Session(port, "app 'hush with spaces'").expect("PUBLISH a b", 0).expect("GET a", "-NOPERM")
    node.kill()
    for wrong in "\nuser app on hush", "\nrequirepass hush # mine":
        file.write_text(wrong)
        said = refused(*node.arguments, "--config", file)
        assert ":2: " in said and "hush" not in said, said


def with_files(root):
    port, data = free_ports(1), os.path.join(root, "data")
    node = Process(os.path.join(root, "log"), "server", "--listen", f"127.0.0.1:{port}", "--data", data,
                   "--request-timeout", "30s")
    for step in with_aclfile, with_lines:
        try:
            step(node, port, pathlib.Path(root, "file"))
        finally:
            node.kill()
        shutil.rmtree(data)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as one, tempfile.TemporaryDirectory() as other:
        with_files(one)
        in_a_cluster(other, *sys.argv[1:])
