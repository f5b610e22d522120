#!/usr/bin/python3
# test: long unsanitized
"""Probes, metrics, `doctor` and `top` on real nodes: each trouble is provoked, and must be named."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import pty
import re
import select
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import termios

import redis

from support.ports import PEERS_ABOVE, free_ports
from support.program import PROGRAM
from support.waiting import until
from watching_cluster import HERE, Network, Node, cluster, lockstep

MONITORING = pathlib.Path(HERE, "../packaging/monitoring")


def named(asked, kind, number, words, advice):
    found = until(f"doctor finds {kind} of node {number}: {words}", lambda: asked.finds(kind, number, words))
    assert advice in found[0]["advice"], found


def metric(node, name):
    return float(re.search(rf"^lockstep_{re.escape(name)} (.*)$", node.get("/metrics")[1], re.M)[1])


def send_write(node):
    """Without waiting for the answer."""
    with socket.create_connection(("127.0.0.1", node.port)) as connection:
        connection.sendall(b"SET k v\r\n")


def check_metrics(node):
    writes = metric(node, "wal_fsync_duration_seconds_count")
    for _ in range(5):
        node.client.hset("secret-key", "field", "secret-value")
    assert metric(node, 'commands_total{command="hset"}') == 5
    assert metric(node, 'has_leader{group="default",protocol="raft"}') == 1
    until("writes are counted", lambda: metric(node, 'wal_fsync_duration_seconds_bucket{le="+Inf"}') > writes)
    until("round trips are timed", lambda: metric(node, 'peer_round_trip_seconds_sum{peer="2"}') > 0)
    until("the drift is measured", lambda: "\nlockstep_clock_drift_ratio " in node.get("/metrics")[1])
    text = node.get("/metrics")[1]
    assert "secret" not in text and r'cluster="a\"b\\c"' in text, text
    sampled = set(re.findall(r"^lockstep_\w+", text, re.M))
    for path in (MONITORING / "alerts.yml", MONITORING / "grafana.json"):
        wanted = set(re.findall(r"lockstep_\w+", path.read_text()))
        assert wanted and wanted <= sampled, (path, wanted - sampled)
    empty = set(re.findall(r"^# TYPE (\w+) (?:gauge|counter)", text, re.M)) - sampled
    assert empty == {"lockstep_peer_wrong_answers_total", "lockstep_tls_certificate_expires_in_seconds",
                     "lockstep_tls_reload_failed", "lockstep_last_backup_age_seconds",
                     "lockstep_replica_lag_seconds", "lockstep_route_moved_total", "lockstep_route_dropped_total",
                     "lockstep_route_dead_total"}, empty


def check_with_promtool(folder, node):
    if shutil.which("promtool") is None:
        print("skipped: there is no promtool, so rules and format are not checked")
        return
    panels = json.loads((MONITORING / "grafana.json").read_text().replace("$__rate_interval", "1m"))["panels"]
    rules = [{"record": f"panel{panel['id']}{target['refId']}", "expr": target["expr"]}
             for panel in panels for target in panel["targets"]]
    queries = pathlib.Path(folder, "panels.yml")
    queries.write_text(json.dumps({"groups": [{"name": "panels", "rules": rules}]}))
    subprocess.run(["promtool", "check", "rules", MONITORING / "alerts.yml", queries], check=True)
    subprocess.run(["promtool", "test", "rules", f"{HERE}/watching_alerts.yml"], check=True)
    subprocess.run(["promtool", "check", "metrics"], input=node.get("/metrics")[1], text=True, check=True)


def check_disk(asked, sick):
    sick.suffer(write_ms=60)
    until("the slow disk is found", lambda: send_write(asked) or asked.finds("slow-disk", sick.number))
    named(asked, "slow-disk", sick.number, sick.data, "iostat")
    assert metric(sick, 'findings{kind="slow-disk",severity="warning"}') == 1
    sick.suffer(write_ms=10**6)
    send_write(asked)
    named(asked, "stalled-disk", sick.number, sick.data, "dmesg")
    status, text = sick.get("/readyz")
    assert status == 503 and "[-]disk failed" in text and sick.get("/livez")[0] == 200, text
    sick.suffer()
    sick.wait_ready()


def check_clock_and_settings(asked, sick):
    assert not asked.finds("wrong-clock", sick.number) and not asked.finds("maxmemory-differs", sick.number)
    sick.suffer(clock_s=-90)
    named(asked, "wrong-clock", sick.number, "90 s behind", "chrony")
    assert not asked.finds("wrong-clock", asked.number)
    until("it is left out", lambda: asked.client.execute_command("LOCKSTEP CLOCK")[15] == 2)
    assert metric(asked, "clock_bound_seconds") < 2 and metric(sick, "clock_falseticker") == 1
    assert abs(metric(sick, "clock_offset_seconds") + 90) <= metric(sick, "clock_bound_seconds") - 89.9
    until("status shows it", lambda: re.search(  # it waits only a second for a node
        rf"^{sick.number} .* 2 of 3 +falseticker$", lockstep("status", "--clocks", "-p", asked.port).stdout, re.M))
    said = lockstep("doctor", "-p", asked.port)
    assert said.returncode == 1 and "warning wrong-clock: " in said.stdout and "\n    Run chrony" in said.stdout, said
    assert "docs/operating/runbook.md" in said.stdout, said
    sick.suffer()
    until("the clock is right again", lambda: not asked.finds("wrong-clock", sick.number))
    sick.client.config_set("maxmemory", 1)
    named(asked, "memory-full", sick.number, "writes get OOM", "maxmemory-policy")
    assert metric(sick, 'findings{kind="memory-full",severity="critical"}') == 1
    named(asked, "maxmemory-differs", sick.number, "lets in more", "the same maxmemory")
    sick.client.config_set("maxmemory", 0)


def check_top(first, second):
    """In a terminal; it outlives the node that it was given."""
    second.client.config_set("slowlog-log-slower-than", 0)
    second.client.echo(b"\x1b]0;title\x07\xc2\x9b\xff")
    second.client.config_set("slowlog-log-slower-than", -1)
    assert r"ECHO \x1b]0;title\x07\xc2\x9b\xff" in lockstep("top", "-p", first.port).stdout
    looks = lockstep("top", "-p", first.port, "-o", "json", "-n", 2, "--interval", "100ms").stdout.splitlines()
    assert [len(json.loads(look)["links"]) for look in looks] == [6, 6], looks
    ours, its = pty.openpty()
    before, screen = termios.tcgetattr(its), bytearray()

    def shows(text):
        while select.select([ours], [], [], 0)[0]:
            screen.extend(os.read(ours, 65536))
        return text in screen

    with subprocess.Popen([PROGRAM, "top", "-p", str(first.port), "--interval", "200ms"], stdin=its, stdout=its,
                          env={**os.environ, "TERM": "xterm"}) as top:
        try:
            until("top shows the cluster", lambda: shows(b"leader") and shows(b"ROUND TRIP"))
            first.process.kill()
            until("top goes on", lambda: shows(b"node 1 is down"))
            os.write(ours, b"q")
            until("top gives the screen back", lambda: shows(b"\x1b[?1049l"))
            assert top.wait(30) == 0 and termios.tcgetattr(its) == before
        finally:
            top.kill()


def a_cluster_falls_apart(folder):
    disk = "--memory-limit", "512mb", "--disk-limit", "4gb"  # so that its metrics exist on any machine
    with cluster(folder, Network(0), "--cluster-name", 'a"b\\c', "--request-timeout", "20s",
                 *disk) as (one, two, three):
        assert "[+]linearizable_read ok\n" in one.get("/readyz?verbose")[1]
        check_metrics(one)
        check_with_promtool(folder, one)
        check_clock_and_settings(one, two)
        check_disk(one, three)
        check_top(one, two)
        two.process.kill()
        named(three, "no-quorum", 3, "group default", "quorum")
        status, text = three.get("/readyz")
        assert status == 503 and "[-]linearizable_read failed" in text, text
        assert three.get("/livez") == (200, "ok\n")
        statuses = [three.get(path, method="OPTIONS")[0] for path in ("/readyz", "/livez", "/", "/x")]
        assert statuses == [503, 200, 200, 404], statuses
        assert metric(three, 'has_leader{group="default",protocol="raft"}') == 0


def the_network_goes_gray(folder):
    network = Network(0.15)
    with cluster(folder, network, "--election-timeout", "1s", "--request-timeout", "1500ms") as (one, two, three):
        named(one, "request-timeout-short", 2, "request-timeout", "Raise --request-timeout")
        network.slow = [{1, 3}]
        named(two, "bad-link", 1, "nodes 1 and 3: round trips take", "route")
        assert not two.finds("gray-peer", 3) and not two.finds("gray-peer", 1)
        network.slow = [{1, 3}, {2, 3}]
        named(three, "gray-peer", 3, "round trips take", "ping")
        assert not three.finds("gray-peer", 1) and not three.finds("bad-link", 1)
        until("it knows so itself", lambda: metric(three, 'findings{kind="gray-peer",severity="warning"}') == 1)
        three.process.send_signal(signal.SIGSTOP)
        named(one, "gray-peer", 3, "connected, but silent", "stopped process")


def a_directory_fills(folder):
    node = Node(folder)
    within = ["unshare", "-rm", "sh", "-c", 'mount -t tmpfs -o size=32m none "$0" && exec "$@"', node.data]
    if subprocess.run([*within, "true"], check=False).returncode != 0:
        print("skipped: no file system can be mounted here, so none is filled")
        return
    with node.running(within=within):
        node.wait_ready()
        named(node, "data-on-tmpfs", 1, "on tmpfs", "to a disk")
        assert not node.finds("little-room", 1)
        ballast = pathlib.Path(f"/proc/{node.process.pid}/root{node.data}/ballast")
        ballast.write_bytes(bytes(int(metric(node, "disk_free_bytes")) - (3 << 20)))
        named(node, "little-room", 1, "of 32 MiB left", "Make room")

        def fill():
            """A refused large value may leave room for small ones, and a checkpoint that fails gives room back."""
            for size in (100_000, 10_000):
                with contextlib.suppress(redis.ResponseError):
                    for _ in range(400):
                        node.client.set(os.urandom(8), os.urandom(size))
            return "[-]log failed" in node.get("/readyz")[1] and node.finds("full-directory", 1, node.data)

        assert "Make room" in until("the probe and doctor find the directory full", fill)[0]["advice"]
        ballast.unlink()
        node.wait_ready()


def the_loop_hangs(folder):
    with Node(folder).running("--disk-slow", "60s", "--record", f"{folder}/recordings") as node:
        node.wait_ready()
        named(node, "recording", 1, "grows without limit", "without --record")
        node.suffer(write_ms=10**6)
        send_write(node)
        until("it is not alive", lambda: "[-]loop failed" in node.get("/livez")[1])
        node.suffer()
        node.wait_ready()
        with socket.create_connection(("127.0.0.1", node.http)):
            node.process.terminate()
            assert node.process.wait(30) == 0
    assert lockstep("replay", f"{folder}/recordings").returncode == 0


def a_write_is_in_doubt(folder):
    with Node(folder).running("--disk-inline-size", 0, "--request-timeout", "500ms") as node:
        node.wait_ready()
        node.suffer(write_ms=10**6)
        send_write(node)
        until("top tells of it", lambda: "answered INDETERMINATE" in lockstep("top", "-p", node.port).stdout)
        assert "not yet committed" in node.get("/overview")[1] and metric(node, "requests_indeterminate_total") > 0


def a_lone_node_is_superseded(folder):
    """It is its own quorum, so its reads still succeed. It has a peer port, since it expects a gateway."""
    node = Node(folder)
    name, name_hash = "123456789", 0xE3069283  # the check value of CRC-32C
    with node.running("--peers", f"1=127.0.0.1:{node.spare_port}", "--cluster-name", name, "--gateways", 2):
        node.wait_ready()
        number = int(json.loads(node.client.execute_command("LOCKSTEP", "STATUS"))["cluster_id"], 16)
        with socket.create_connection(("127.0.0.1", node.spare_port), 60) as successor:
            successor.sendall(b"LKPROMO1" + struct.pack("<QQQ", number, 1, name_hash))
            assert successor.recv(1) == b"S"
        until("it has stopped", lambda: metric(node, 'findings{kind="superseded",severity="critical"}') == 1)
        status, text = node.get("/readyz")
        assert status == 503 and "[-]staying failed: its cluster is superseded" in text, (status, text)
        assert node.get("/livez")[0] == 200


def who_may_see_what(folder):
    with Node(folder).running() as node:
        node.wait_ready()
        for path, status in {"/": 200, "/none": 404, "/diagram?group=none": 404, "/diagram?seconds=601": 400}.items():
            assert node.get(path)[0] == status, path
        assert node.get("/", method="POST")[0] == 405 and node.get("/overview", Host="other.example")[0] == 403
        node.client.execute_command("ACL", "SETUSER", "app", "on", ">word", "+get")
        node.client.execute_command("ACL", "SETUSER", "watcher", "on", ">word", "+info", "+lockstep|status")
        node.client.config_set("slowlog-log-slower-than", 0)
        node.client.config_set("requirepass", "se:sam")
        for path in ("/", "/overview", "/diagram"):
            logins = (None, "default:wrong", "app:word", "default:se:sam", ":se:sam")
            assert [node.get(path, login=login)[0] for login in logins] == [401, 401, 401, 200, 200], path
        node.client.execute_command("QUEUE.PUT", "jobs", "job")
        slow, queues = map(json.loads(node.get("/overview", login=":se:sam")[1]).get, ("slow", "queues"))
        assert [(queue["key"], queue["ready"]) for queue in queues] == [("jobs", 1)], queues
        assert slow and "se:sam" not in str(slow), slow
        assert json.loads(node.get("/overview", login="watcher:word")[1])["slow"] == []
        assert node.get("/readyz")[0] == 200 and metric(node, 'acl_access_denied_total{reason="auth"}') == 3
        assert "REDISCLI_AUTH" in lockstep("doctor", "-p", node.port).stderr
        assert "1 of 1 nodes" in lockstep("doctor", "-p", node.port, REDISCLI_AUTH="se:sam").stdout
        second = lockstep("server", "--init", "--listen", f"127.0.0.1:{node.spare_port}", "--data", f"{folder}/second",
                          "--http-port", node.http)
        assert second.returncode == 1 and "choose another --http-port" in second.stderr, second


def only_its_own_names_show_data(folder):
    """As in compose.yaml, the node has no password and is not in protected mode."""
    node = Node(folder)
    with node.running("--protected-mode", "no", "--advertise", f"node-1:{node.port}", "--http-names", "db.example"):
        node.wait_ready()
        for path in ("/", "/overview", "/diagram"):
            status, text = node.get(path, Host="other.example")
            assert status == 403 and "--http-names" in text, (path, status, text)
        for name in ("localhost:8081", "node-1:8081", "db.example"):
            assert node.get("/overview", Host=name)[0] == 200, name
        node.client.config_set("requirepass", "word")
        assert node.get("/overview", login=":word", Host="other.example")[0] == 403
        assert [node.get(path, Host="other.example")[0] for path in ("/livez", "/readyz", "/metrics")] == [200] * 3
        assert node.get("/can-stop", Host="other.example") == node.get("/can-stop")


def the_http_port_has_limits(folder):
    def dial(source="127.0.0.1"):
        return socket.create_connection(("127.0.0.1", node.http), timeout=60, source_address=(source, 0))

    def ask(request, source="127.0.0.1"):
        with dial(source) as connection, contextlib.suppress(ConnectionError):
            connection.sendall(request)
            return connection.makefile("rb").read()
        return b""

    with Node(folder).running() as node, contextlib.ExitStack() as stack:
        node.wait_ready()
        probe = b"GET /livez HTTP/1.1\r\n\r\n"
        for request, status in {b"GET /livez HTTP/1.0\n\n": 200, b"*1\r\n$4\r\nPING\r\n": 400,
                                b"GET /diagram?&&seconds=%36%301&%00=% HTTP/1.1\r\n\r\n": 400,
                                b"GET /livez HTTP/1.1\r\nCookie: " + b"a" * 30000 + b"\r\n\r\n": 200,
                                b"GET /livez HTTP/1.1\r\nCookie: " + b"a" * 40000: 431,
                                b"GET http://localhost:1/livez?verbose HTTP/1.1\r\n\r\n": 200,
                                b"GET http://other.example/overview HTTP/1.1\r\nHost: localhost\r\n\r\n": 403,
                                b"OPTIONS * HTTP/1.1\r\n\r\n": 200,
                                b"PUT / HTTP/1.1\r\nContent-Length: 99999\r\n\r\n" + b"a" * 99999: 405}.items():
            assert ask(request).startswith(b"HTTP/1.1 %d " % status), request[:50]
        assert ask(b"GET /%6civez?a=b&verb%6Fse HTTP/1.1\r\n\r\n").endswith(b"\r\n\r\n[+]loop ok\nok\n")
        assert ask(b"HEAD /livez HTTP/1.1\r\n\r\n").endswith(b"Content-Length: 3\r\n\r\n")
        idle = [stack.enter_context(dial("127.0.0.2")) for _ in range(32)]
        assert ask(probe, "127.0.0.2") == b"" and ask(probe).endswith(b"ok\n")
        idle += [stack.enter_context(dial(f"127.0.0.{3 + i % 2}")) for i in range(32)]
        until("all places are taken", lambda: idle.append(stack.enter_context(dial("127.0.0.5"))) or ask(probe) == b"")
        assert all(connection.recv(1) == b"" for connection in idle)
        assert ask(probe, "127.0.0.2").endswith(b"ok\n")


def the_probe_logs_in_with_a_changed_password(folder):
    for options, within in ((), ()), (("--requirepass", "old"), ()), ((), ("env", "LOCKSTEP_REQUIREPASS=old")):
        with Node(folder).running(*options, within=within) as node:
            node.wait_ready()
            with redis.Redis("127.0.0.1", node.port, password="old" if options or within else None) as operator:
                operator.config_set("requirepass", "new")
            said = until("an answer", lambda node=node: re.search("log in|a quorum is", node.get("/can-stop")[1]))
            assert said[0] == "a quorum is", said.string


def encrypted_and_taken_over(folder):
    node = Node(folder)
    lockstep("certificates", "--dir", folder, "--days", 3, "node-1", "client")
    options = ["--port", 0, "--tls-port", node.spare_port, "--tls-ca-cert-file", f"{folder}/ca.crt",
               "--tls-cert-file", f"{folder}/node-1.crt", "--tls-key-file", f"{folder}/node-1.key"]
    with node.running(*options):
        node.wait_ready()
        assert node.get("/overview")[0] == 401 and 0 < metric(node, "tls_certificate_expires_in_seconds") <= 3 * 86400
        said = lockstep("doctor", "-p", node.spare_port, "--cacert", f"{folder}/ca.crt",
                        "--cert", f"{folder}/client.crt", "--key", f"{folder}/client.key")
        assert "the certificate of node 1 expires in 3.0 days" in said.stdout, said
        for user in (["watcher", "on", ">word", "+@all"], ["open", "on", "nopass", "+@all"]):
            subprocess.run(["redis-cli", "-p", str(node.spare_port), "--tls", "--cacert", f"{folder}/ca.crt", "--cert",
                            f"{folder}/client.crt", "--key", f"{folder}/client.key", "ACL", "SETUSER", *user],
                           check=True)
        logins = ("default:any", "open:any", "watcher:wrong", "watcher:word")
        assert [node.get("/overview", login=login)[0] for login in logins] == [401, 401, 401, 200]
        for tls in ([], options[4:]):
            peer = Node(folder)
            with peer.running("--peers", f"1=127.0.0.1:{peer.spare_port},2=127.0.0.1:{peer.port + PEERS_ABOVE}", *tls,
                              *(["--tls-cluster", "yes"] if tls else [])):
                until("the peer port is open", lambda peer=peer: peer.get("/metrics")[0] == 200)
                said = lockstep("server", "--data", f"{folder}/joins", "--join", f"127.0.0.1:{peer.spare_port}",
                                "--listen", f"127.0.0.1:{(port := free_ports(1))}", *options, "--tls-port", port)
                assert said.returncode == 2 and "is a peer port" in said.stderr, said
        with node.running(*options, "--take-over", "--requirepass", "word"):
            until("the new process has the port", lambda: node.get("/diagram", login=":word")[0] == 200)


def doctor_waits_for_the_first_node(folder):
    node = Node(folder)
    assert "is a node running" in lockstep("doctor", "-p", node.port, "--wait", "1ms").stderr
    with subprocess.Popen([PROGRAM, "doctor", "-p", str(node.port), "--wait", "50s"], text=True,
                          stderr=subprocess.PIPE) as doctor:
        assert "waiting: " in doctor.stderr.readline()
        with node.running("--requirepass", "word"):  # waiting does not mend a missing login
            assert "REDISCLI_AUTH" in doctor.stderr.read() and doctor.wait() == 1


def run(story):
    with tempfile.TemporaryDirectory() as folder:
        story(folder)
    print(f"ok: {story.__name__}", flush=True)


if __name__ == "__main__":
    stories = [a_cluster_falls_apart, the_network_goes_gray, a_directory_fills, the_loop_hangs, who_may_see_what,
               encrypted_and_taken_over, a_write_is_in_doubt, a_lone_node_is_superseded,
               doctor_waits_for_the_first_node, the_probe_logs_in_with_a_changed_password, the_http_port_has_limits,
               only_its_own_names_show_data]
    with concurrent.futures.ProcessPoolExecutor(3) as pool:  # they mostly wait
        list(pool.map(run, stories))
