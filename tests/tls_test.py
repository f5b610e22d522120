#!/usr/bin/python3
"""TLS on real processes, with redis-py, redis-cli, Redis itself and certificates that openssl made."""

import contextlib
import itertools
import json
import os
import pathlib
import random
import resource
import shlex
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest

import redis

from support.cluster import Cluster
from support.ports import free_ports
from support.program import PROGRAM, serve_cluster_clients_too

PATIENCE_S = 60
CLIENT = ["--tls", "--cacert", "tls/ca.crt", "--cert", "tls/client.crt", "--key", "tls/client.key"]
NODE_NAME = "subjectAltName=DNS:lockstep-node"


def run(*command, status=0, **environment):
    done = subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          stdin=subprocess.DEVNULL, timeout=PATIENCE_S, env={**os.environ, **environment})
    assert done.returncode == status, f"{command}: status {done.returncode}: {done.stdout}"
    return done.stdout


def until(condition):
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        with contextlib.suppress(redis.RedisError, OSError):
            if condition():
                return
        time.sleep(0.02)
    assert condition()


def text(path):
    return pathlib.Path(path).read_text()


def files(name, ca="tls/ca.crt"):
    return ["tls-cert-file", f"{name}.crt", "tls-key-file", f"{name}.key", "tls-ca-cert-file", ca]


def flags(*pairs):
    return [str(word) if place % 2 else f"--{word}" for place, word in enumerate(pairs)]


def configure(client, *pairs):
    client.execute_command("CONFIG", "SET", *pairs)


def plain(port):
    return redis.Redis("127.0.0.1", port, socket_timeout=PATIENCE_S)


def secure(port, name="tls/client", ca="tls/ca.crt"):
    own = {"ssl_certfile": f"{name}.crt", "ssl_keyfile": f"{name}.key"} if name else {}
    return redis.Redis("127.0.0.1", port, ssl=True, ssl_ca_certs=ca, ssl_check_hostname=True, socket_timeout=PATIENCE_S,
                       **own)


def dial(port):
    return socket.create_connection(("127.0.0.1", port), PATIENCE_S)


def answer(port, name, version=ssl.TLSVersion.TLSv1_3):
    """To a PING by the holder of that certificate; nothing if TLS refuses it."""
    context = ssl.create_default_context(cafile="tls/ca.crt")
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    context.maximum_version = version
    if name:
        context.load_cert_chain(f"{name}.crt", f"{name}.key")
    with dial(port) as raw, contextlib.suppress(ssl.SSLError, ConnectionError):
        with context.wrap_socket(raw, server_hostname="localhost") as connection:
            connection.sendall(b"*1\r\n$4\r\nPING\r\n")
            return connection.recv(200)
    return b""


def issue(name, extensions, days=1, by="tls/ca"):
    pathlib.Path("extensions").write_text(extensions)
    run("openssl", "ecparam", "-genkey", "-name", "prime256v1", "-out", f"{name}.key")
    run("openssl", "req", "-new", "-key", f"{name}.key", "-subj", f"/CN={name}", "-out", "request")
    run("openssl", "x509", "-req", "-in", "request", "-CA", f"{by}.crt", "-CAkey", f"{by}.key", "-days", days,
        "-extfile", "extensions", "-out", f"{name}.crt")


def told_ports(client):
    return sorted(node[1] for node in client.execute_command("CLUSTER", "SLOTS")[0][2:])


def peers(client):
    info = client.info("tls")
    return info["tls_encrypted_peers"], info["tls_plain_peers"], info["tls_renewing_peers"]


@contextlib.contextmanager
def writing(clients):
    """Each client counts meanwhile, and must see every number once and no error."""
    over, errors = threading.Event(), []

    def count(client, key):
        try:
            last = client.incr(key)
            while not over.wait(0.001):
                last += 1
                assert client.incr(key) == last and int(client.get(key)) == last
        except (redis.RedisError, AssertionError) as error:
            errors.append(error)

    threads = [threading.Thread(target=count, args=(client, f"count:{at}")) for at, client in enumerate(clients)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        over.set()
        for thread in threads:
            thread.join()
    assert not errors, errors


class Case(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory(prefix="lockstep-tls-"))))
        run(PROGRAM, "certificates")
        run(PROGRAM, "certificates", "--dir", "other")

    def spawn(self, log, *command, **environment):
        with open(log, "w") as out:
            process = subprocess.Popen(list(map(str, command)), stdin=subprocess.PIPE, stdout=out, stderr=out,
                                       env={**os.environ, **environment})
        self.enterContext(process)
        self.addCleanup(process.terminate)
        return process

    def refused(self, client, why, *pairs):
        before = client.config_get("*")
        self.assertRaisesRegex(redis.ResponseError, why, configure, client, *pairs)
        self.assertEqual(client.config_get("*"), before)


class OneNode(Case):
    def setUp(self):
        super().setUp()
        self.plain = free_ports(3)
        self.port, self.spare = self.plain + 1, self.plain + 2
        pairs = ["listen", f"127.0.0.1:{self.plain}", "data", "data", "log-size", "16mb", "request-timeout", "60s",
                 "tls-port", self.port, *files("tls/node-1")]
        pathlib.Path("conf").write_text("".join(f"{name} {value}\n" for name, value in zip(pairs[::2], pairs[1::2])))
        self.start()

    def start(self, **environment):
        self.server = self.spawn("log", PROGRAM, "server", "--config", "conf", **environment)
        self.client = secure(self.port)
        until(lambda: self.client.set("ready", 1))

    def restart(self, **environment):
        self.server.kill()
        self.server.wait()
        self.server = self.spawn("log", PROGRAM, "server", "--config", "conf", **environment)
        until(plain(self.plain).ping)

    def test_large_values_pipelines_and_messages(self):
        value = random.randbytes(12 << 20)
        sizes = [*range(16300, 16400), *range(49100, 49200), len(value)]
        pipeline = self.client.pipeline(transaction=False)
        for size in sizes:
            pipeline.echo(value[:size])
        self.assertTrue(pipeline.execute() == [value[:size] for size in sizes])
        listener = self.client.pubsub()
        listener.subscribe("news")
        listener.get_message(timeout=PATIENCE_S)
        run("redis-cli", "-p", self.port, *CLIENT, "PUBLISH", "news", "hello")
        self.assertEqual(listener.get_message(timeout=PATIENCE_S)["data"], b"hello")
        self.assertIn("replies=5000 errors=0 lost=0",
                      run(PROGRAM, "bench", "-p", self.port, *CLIENT, "-n", 5000, "-P", 8, "-t", "mixed", "-q"))

    def test_threads_serve_hundreds_of_clients_that_lag_and_leave(self):
        self.server.terminate()
        self.server.wait()
        self.start(LOCKSTEP_THREADS="4")
        pools = [self.client.connection_pool, plain(self.plain).connection_pool]
        connections = [pools[place % 20 > 0].make_connection() for place in range(300)]
        value, draw, rounds = random.randbytes(1 << 20), random.Random(1), itertools.count(1)
        self.client.set("large", value)

        def threads_have_helped():
            number = next(rounds)
            words = [value[place:place + draw.choice([1] * 30 + [70_000])] for place in range(len(connections))]
            for connection in connections:
                connection.connect()
            self.server.send_signal(signal.SIGSTOP)  # so that all are ready at once
            for place, connection in enumerate(connections):
                connection.send_command("INCR", place)
            self.server.send_signal(signal.SIGCONT)
            for place, connection in enumerate(connections):
                large = [("GET", "large")] * (6 if place % 101 == 0 else 0)
                connection.send_packed_command(connection.pack_commands([("ECHO", words[place]), *large]))
            for place, connection in enumerate(connections):
                self.assertEqual(connection.read_response(), number)
                if draw.random() < 0.1:
                    connection.disconnect()
                    continue
                expected = [words[place]] + [value] * (6 if place % 101 == 0 else 0)
                self.assertTrue([connection.read_response() for _ in expected] == expected)
            way = json.loads(self.client.execute_command("LOCKSTEP", "STATUS"))["way"]
            return number >= 3 and way["threaded_transfers"] > 0

        deadline = time.monotonic() + PATIENCE_S
        while not threads_have_helped():
            self.assertLess(time.monotonic(), deadline)
        for connection in connections:
            connection.disconnect()
        self.server.terminate()
        self.assertEqual(self.server.wait(), 0)

    def test_who_is_let_in(self):
        issue("expired", "extendedKeyUsage=clientAuth", days=-1)
        names = ["tls/client", None, "other/client", "expired"]
        for demand, count in ("no", 4), ("optional", 2), ("yes", 1):
            configure(self.client, "tls-auth-clients", demand)
            for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
                self.assertEqual([name for name in names if answer(self.port, name, version)], names[:count])
        configure(self.client, "tls-protocols", "TLSv1.3")
        self.assertFalse(answer(self.port, "tls/client", ssl.TLSVersion.TLSv1_2))
        configure(self.client, "maxclients", 1)
        self.assertIn("max number of clients", run("openssl", "s_client", "-quiet", "-connect",
                      f"127.0.0.1:{self.port}", "-cert", "tls/client.crt", "-key", "tls/client.key"))

    def test_the_command_line_says_what_is_wrong(self):
        for options, why in (([], "takes TLS only"), (["--tls"], "not trusted"), (CLIENT[:3], "certificate required"),
                             ([*CLIENT, "--sni", "db"], "not for db"), ([*CLIENT, "-p", self.plain], "its tls-port"),
                             ([*CLIENT, "--key", "tls/ca.key"], "does not belong"), (CLIENT[:5], "needs --key")):
            self.assertIn(why, run(PROGRAM, "status", "-p", self.port, *options, status=1))
        self.assertIn("takes TLS only", run(PROGRAM, "doctor", "-p", self.port, status=1))
        self.assertIn("other/ca.crt lacks the CA",
                      run(PROGRAM, "doctor", "-p", self.port, *CLIENT, "--cacert", "other/ca.crt", status=1))
        configure(self.client, "requirepass", "secret")
        for password, status in ("secret", 0), ("wrong", 1):
            run(PROGRAM, "status", "-p", self.port, "--user", "default", status=status, REDISCLI_AUTH=password,
                LOCKSTEP_CLI_CACERT="tls/ca.crt", LOCKSTEP_CLI_CERT="tls/client.crt", LOCKSTEP_CLI_KEY="tls/client.key")

    def test_the_command_line_suspects_a_port_of_mqtt(self):
        self.restart(LOCKSTEP_MQTT_PORT=str(self.spare))
        self.assertIn("such as MQTT", run(PROGRAM, "status", "-p", self.spare, status=1))

    def test_the_advice_names_the_side_whose_certificate_is_wrong(self):
        issue("expired", NODE_NAME, days=-1)
        moving = [PROGRAM, "import", "--replace", "-p", self.plain, "--from", f"rediss://127.0.0.1:{self.port}",
                  "--from-cacert", "tls/ca.crt", "--from-cert", "expired.crt"]
        self.assertIn("--from-cert needs --from-key", run(*moving, status=1))
        configure(self.client, "tls-protocols", "TLSv1.2")  # which refuses a client within the handshake
        self.assertIn("expired); check --from-cert, and that server's clock",
                      run(*moving, "--from-key", "expired.key", status=1))
        self.restart(LOCKSTEP_TLS_CERT_FILE="expired.crt", LOCKSTEP_TLS_KEY_FILE="expired.key")
        self.assertIn("renew that certificate",
                      run(PROGRAM, "status", "-p", self.port, *CLIENT, "--sni", "lockstep-node", status=1))

    def test_an_import_from_etcd_reads_renewed_files_and_says_that_they_are_refused(self):
        self.restart(LOCKSTEP_ETCD_TLS_PORT=str(self.spare))
        for suffix in "crt", "key":
            shutil.copy(f"other/client.{suffix}", f"own.{suffix}")
        first = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        first.settimeout(PATIENCE_S)
        moving = self.spawn("import.log", PROGRAM, "import", *CLIENT[:3], *flags(
            "address", f"127.0.0.1:{first.getsockname()[1]},127.0.0.1:{self.spare}", "cert", "own.crt", "key",
            "own.key", "from", f"etcds://127.0.0.1:{self.spare}", "from-cacert", "tls/ca.crt", "from-cert",
            "tls/client.crt", "from-key", "tls/client.key"))
        with first.accept()[0] as connection:
            connection.recv(1)  # so the files have been read
            for suffix in "crt", "key":
                os.replace(shutil.copy(f"tls/client.{suffix}", "new"), f"own.{suffix}")
        moving.wait(PATIENCE_S)
        self.assertIn("belongs to the source itself", text("import.log"))
        said = run(PROGRAM, "import", "-p", self.spare, *flags("from", f"etcds://127.0.0.1:{self.spare}", "from-cacert",
                   "tls/ca.crt", "from-cert", "other/client.crt", "from-key", "other/client.key"), status=1)
        self.assertTrue(said.endswith("unknown ca); check --from-cert\n"), said)

    def test_a_mistake_changes_nothing(self):
        issue("expired", NODE_NAME, days=-1)
        issue("web", "subjectAltName=DNS:localhost")
        os.mkfifo("pipe")
        self.enterContext(socket.create_server(("127.0.0.1", self.spare)))
        for case in (("No such file", "timeout", 99, "tls-cert-file", "gone"), ("PEM", "tls-ca-cert-file", "conf"),
                     ("regular file", "tls-key-file", "pipe"), ("does not belong", "tls-key-file", "tls/node-2.key"),
                     ("has expired", *files("expired")), ("DNS:lockstep-node", "tls-cluster", "yes", *files("web")),
                     ("would refuse", "tls-cluster", "yes", *files("other/node-1")), ("DNS", "tls-node-name", ""),
                     ("in use", "port", 0, "tls-port", self.spare), ("no client", "port", 0, "tls-port", 0),
                     ("65535", "tls-port", 65536), ("TLSv1.2", "tls-protocols", "TLSv1"), ("list", "tls-ciphers", "x"),
                     ("control", "tls-cert-file", "a\nb"), ("512", "tls-cert-file", "a" * 9999)):
            self.refused(self.client, *case)
        self.assertTrue(secure(self.port).ping() and plain(self.plain).ping())

    def test_sighup_takes_a_new_certificate_and_no_bad_one(self):
        identity = self.client.client_id()
        run(PROGRAM, "certificates", "--renew", "node-1", "--days", 2, "--hosts", "db.example,fd00::1")
        run(PROGRAM, "certificates", "--renew", "node-1", "--days", 2)
        self.server.send_signal(signal.SIGHUP)
        until(lambda: 86400 < self.client.info()["tls_certificate_expires_in_seconds"] <= 2 * 86400)
        os.truncate("tls/node-1.crt", 200)
        self.server.send_signal(signal.SIGHUP)
        until(lambda: "keeps the certificates" in text("log"))
        run(PROGRAM, "status", "-p", self.port, *CLIENT, "--sni", "db.example")
        self.assertEqual(self.client.client_id(), identity)

    def test_a_chain_and_an_encrypted_key_on_the_former_plain_port(self):
        run("openssl", "req", "-x509", "-key", "tls/ca.key", "-subj", "/CN=root", "-out", "root.crt")
        shutil.copy("tls/ca.key", "root.key")
        issue("between", "basicConstraints=CA:TRUE", by="root")
        issue("leaf", f"{NODE_NAME},IP:127.0.0.1", days=9, by="between")
        pathlib.Path("leaf.crt").write_text(text("leaf.crt") + text("between.crt"))
        pathlib.Path("tls/ca.crt").write_text(text("tls/ca.crt") + text("root.crt"))
        configure(self.client, "port", 0, "tls-port", self.plain, "tls-cluster", "yes", *files("leaf"))
        self.assertLessEqual(secure(self.plain).info()["tls_certificate_expires_in_seconds"], 86400)
        self.assertRaises(ConnectionRefusedError, dial, self.port)
        self.client.config_rewrite()
        self.server.terminate()
        self.assertEqual(self.server.wait(), 0)
        locked = run("openssl", "pkey", "-in", "leaf.key", "-aes128", "-passout", "pass:hush")
        pathlib.Path("leaf.key").write_text(locked)
        self.assertIn("passphrase", run(PROGRAM, "server", "--config", "conf", status=1))
        self.assertIn("all users see", run(PROGRAM, "server", "--tls-key-file-pass", "hush", status=2))
        self.port = self.plain
        self.start(LOCKSTEP_TLS_KEY_FILE_PASS="hush", LOCKSTEP_PORT="tcp://127.0.0.1:1")
        configure(self.client, "slowlog-log-slower-than", 0)
        self.refused(self.client, "at the start", "tls-key-file-pass", "hush")
        self.assertNotIn("hush", f"{self.client.config_get('*')} {self.client.slowlog_get()} {text('log')}")

    def test_stalls_and_garbage_leave_nothing_behind(self):
        def sockets():
            return sum(entry.is_socket() for entry in pathlib.Path(f"/proc/{self.server.pid}/fd").iterdir())

        before, draw = sockets(), random.Random(1)
        resource.prlimit(self.server.pid, resource.RLIMIT_NOFILE, (256, 256))
        hello = b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"
        with contextlib.ExitStack() as stack, writing([self.client]):
            for at in range(600):
                connection = stack.enter_context(dial(self.port))
                connection.sendall(hello[:at % 12] + (draw.randbytes(600) if at % 5 == 0 else b""))
            self.assertEqual(answer(self.port, "tls/client"), b"+PONG\r\n")
        until(lambda: sockets() <= before)
        self.assertGreater(self.client.info()["tls_failed_handshakes"], 400)
        self.assertLess(text("log").count("no TLS"), 10)

    def test_a_node_joins_with_an_encrypted_key_and_a_directory_of_cas(self):
        pathlib.Path("locked.key").write_text(run("openssl", "pkey", "-in", "tls/node-2.key", "-aes128", "-passout",
                                                  "pass:hush"))
        os.mkdir("cas")
        shutil.copy("tls/ca.crt", "cas")
        run("openssl", "rehash", "cas")
        joining = self.spawn("joining.log", PROGRAM, "server", *flags(
            "join", f"127.0.0.1:{self.port}", "data", "second", "log-size", "16mb", "listen", f"127.0.0.1:{self.spare}",
            "port", 0, "tls-port", self.spare, "tls-cert-file", "tls/node-2.crt", "tls-key-file", "locked.key",
            "tls-ca-cert-dir", "cas"), LOCKSTEP_TLS_KEY_FILE_PASS="hush")
        until(lambda: joining.poll() is not None or secure(self.spare).get("ready") == b"1")
        self.assertIsNone(joining.poll(), text("joining.log"))

    def test_a_following_backup_outlives_its_ca(self):
        saving = self.spawn("save.log", PROGRAM, "backup", "save", "saved", "--follow", "-p", self.port, *CLIENT)
        until(lambda: "saved up to" in text("save.log"))
        configure(self.client, *files("other/node-1", "other/ca.crt"))
        for name in "ca.crt", "client.crt", "client.key":
            shutil.copy(f"other/{name}", "tls")
        self.client.client_kill_filter(_type="normal", skipme=True)
        until(lambda: len(self.client.client_list()) > 1 or "no TLS" in text("save.log"))
        self.assertNotIn("no TLS", text("save.log"))
        saving.terminate()
        self.assertEqual(saving.wait(), 0, text("save.log"))

    def test_export_and_import_need_the_permissions_that_the_manual_names(self):
        common = "+@read +select +config|get +lockstep|status +group.list +group.info"
        backup = "+backup.offer +backup.state +backup.log +backup.mark"
        for user, rules in ("none", ""), ("out", f"+group.directory +lockstep|status {backup}"), \
                           ("in", f"~* +@write +@transaction {common}"):
            self.client.execute_command("ACL", "SETUSER", user, "on", "nopass", *rules.split())
        self.client.execute_command("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)")
        self.client.set("brief", 1, ex=900)
        said = run(PROGRAM, "export", "out.rdb", "-p", self.port, *CLIENT, "--user", "none", status=1)
        self.assertIn("NOPERM", said)
        self.assertNotIn("must name nodes", said)
        run(PROGRAM, "export", "out.rdb", "-p", self.port, *CLIENT, "--user", "out")
        run(PROGRAM, "import", "out.rdb", "--replace", "-p", self.port, *CLIENT, "--user", "in")

    def test_import_from_a_redis_of_another_ca_and_export(self):
        self.spawn("redis.log", "redis-server", *flags("port", 0, "bind", "127.0.0.1", "tls-port", self.spare,
                   "save", "", "repl-diskless-sync-delay", 0, *files("other/node-1", "other/ca.crt")))
        source, value = secure(self.spare, "other/client", "other/ca.crt"), random.randbytes(1 << 20)
        until(lambda: source.set("before", value))
        moving = self.spawn("import.log", PROGRAM, "import", "--replace", "-p", self.port, *CLIENT, *flags(
            "from", f"rediss://127.0.0.1:{self.spare}", "from-cacert", "other/ca.crt", "from-cert", "other/client.crt",
            "from-key", "other/client.key"))
        until(lambda: "following" in text("import.log") or moving.poll() is not None)
        source.set("after", value)
        moving.communicate(b"\n", PATIENCE_S)
        self.assertEqual(moving.returncode, 0, text("import.log"))
        self.assertTrue(self.client.mget("before", "after") == [value, value])
        self.assertIn("keys: 2", run(PROGRAM, "export", "out.rdb", "-p", self.port, *CLIENT))
        following = self.spawn("follow.log", PROGRAM, "follow", "-p", self.port, *CLIENT, *flags(
            "to", f"rediss://127.0.0.1:{self.spare}", "to-cacert", "other/ca.crt", "to-cert", "other/client.crt",
            "to-key", "other/client.key"))
        until(lambda: "following" in text("follow.log") or following.poll() is not None)
        self.client.set("back", 1)
        following.terminate()
        self.assertEqual((following.wait(PATIENCE_S), source.get("back")), (0, b"1"), text("follow.log"))


class Clusters(Case):
    def cluster(self, protocol, encrypted, options=()):
        cluster = Cluster(os.getcwd(), protocol, "--request-timeout", "60s", *options)
        self.addCleanup(cluster.end)
        for node in cluster.nodes if encrypted else []:
            node.more = flags("tls-cluster", "yes", *files(f"tls/node-{node.number}"))
        cluster.start()
        return cluster, [plain(port) for port in cluster.ports]

    def switch_on_and_replace_the_ca(self, protocol):
        cluster, clients = self.cluster(protocol, encrypted=False)
        for folder in "tls", "other":
            run(PROGRAM, "certificates", "--dir", folder, "node-4", "node-5")
        pathlib.Path("both.crt").write_text(text("tls/ca.crt") + text("other/ca.crt"))
        with writing(map(plain, cluster.ports)):
            for mode, folder, ca in (("optional", "tls", "tls/ca.crt"), ("yes", "tls", "both.crt"),
                                     ("yes", "other", "both.crt"), ("yes", "other", "other/ca.crt")):
                for number, client in enumerate(clients, 1):
                    configure(client, "tls-cluster", mode, *files(f"{folder}/node-{number}", ca))
                    client.incr("steps")
                until(lambda: all(peers(client) == (len(clients) - 1, 0, 0) for client in clients))
        shutil.copy("both.crt", "tls/ca.crt")
        self.assertEqual([bool(answer(cluster.peer_ports[0], f"{folder}/node-2")) for folder in ("tls", "other")],
                         [False, True])

    def test_the_command_line_recognises_a_port_of_etcd(self):
        first = free_ports(2)
        self.spawn("etcd.log", PROGRAM, "server", *flags("listen", f"127.0.0.1:{first}", "data", "etcd", "log-size",
                   "16mb", "etcd-tls-port", first + 1, *files("tls/node-1")))
        until(lambda: plain(first).ping())
        for options in [], CLIENT:
            self.assertIn("not in Redis' protocol", run(PROGRAM, "status", "-p", first + 1, *options, status=1))

    def test_switched_on_and_ca_replaced_under_load(self):
        self.switch_on_and_replace_the_ca("raft")

    def test_the_same_with_a_gateway(self):
        self.switch_on_and_replace_the_ca("pbft")

    def test_strangers_get_nowhere(self):
        cluster, clients = self.cluster("raft", encrypted=True)
        issue("lockstep-node", "extendedKeyUsage=serverAuth,clientAuth")
        issue("expired", NODE_NAME, days=-1)
        for name in None, "tls/client", "other/node-3", "lockstep-node", "expired":
            self.assertEqual(answer(cluster.peer_ports[1], name), b"", name)
        self.assertIn(b"for the other nodes", answer(cluster.peer_ports[1], "tls/node-3"))
        first, third = cluster.nodes[0], cluster.nodes[2]
        # With a member's own directory: dialled with a certificate that is no node's, and dialling without TLS.
        first.kill()
        first.more = flags(*files("lockstep-node"))
        first.start()
        until(lambda: "is not for lockstep-node" in text(third.log) and "takes TLS only" in text(first.log))
        self.assertEqual(peers(clients[0]), (0, 0, 0))
        value = random.randbytes(6 << 20)
        until(lambda: clients[2].set("large", value))
        issue("serving", f"{NODE_NAME}\nextendedKeyUsage=serverAuth")
        self.refused(clients[0], "clientAuth", "tls-cluster", "yes", *files("serving"))
        configure(clients[0], "tls-cluster", "yes", *files("serving"), "tls-client-cert-file", "tls/node-1.crt",
                  "tls-client-key-file", "tls/node-1.key")
        until(lambda: clients[0].get("large") == value)
        configure(clients[0], *files("other/node-1", "other/ca.crt"), "tls-client-cert-file", "")
        until(lambda: peers(clients[0]) == (0, 0, 0) and peers(clients[2]) == (1, 0, 0))

    def test_clients_are_told_ports_of_their_kind(self):
        cluster, clients = self.cluster("raft", encrypted=False, options=("--lab", "yes"))
        first = free_ports(3)
        ports = list(range(first, first + 3))
        for at, client in enumerate(clients):
            configure(client, "tls-port", ports[at], *files(f"tls/node-{at + 1}"))
            until(lambda: told_ports(secure(first)) == ports[:at + 1])
        self.assertEqual(told_ports(clients[0]), list(cluster.ports))
        # No node forwards to a group for study, so the reply is MOVED.
        create = "GROUP.CREATE far PROTOCOL anti-entropy SERVICE till MEMBERS 3 PREFIX far:"
        clients[0].execute_command(*create.split())
        until(lambda: f":{ports[2]}" in run("redis-cli", "-p", first, *CLIENT, "GET", "far:1"))
        self.assertIn(f":{cluster.ports[2]}", run("redis-cli", "-p", cluster.ports[0], "GET", "far:1"))
        self.assertIn(f":{ports[2]}", run(PROGRAM, "status", "--wait", "40s", "-p", first, *CLIENT))
        with redis.RedisCluster("127.0.0.1", first, ssl=True, ssl_ca_certs="tls/ca.crt", ssl_certfile="tls/client.crt",
                                ssl_keyfile="tls/client.key") as everywhere:
            self.assertTrue(everywhere.ping(target_nodes="all"))
        configure(clients[1], "port", 0, "cluster-announce-tls-port", 1)
        until(lambda: told_ports(clients[0]) == list(cluster.ports[::2]))
        self.assertEqual(told_ports(secure(first)), [1, *ports[::2]])

    def test_optional_falls_back_and_yes_does_not(self):
        cluster, clients = self.cluster("raft", encrypted=False)
        third = cluster.nodes[2]
        third.kill()
        third.more = flags("tls-cluster", "optional", *files("tls/node-3"))
        third.start()
        until(lambda: clients[2].set("key", 1) and peers(clients[2]) == (0, 2, 2))
        configure(clients[2], "tls-cluster", "yes")
        self.assertEqual(peers(clients[2]), (0, 0, 0))

    def test_up_prints_a_command_that_works(self):
        self.spawn("up.log", PROGRAM, "up", "--tls", *flags("port", free_ports(5), "nodes", 4, "protocol", "pbft",
                   "data", "my data", "log-size", "16mb"))
        until(lambda: "ready: " in text("up.log"))
        command = shlex.split(text("up.log").split("ready: ")[1].splitlines()[0])
        until(lambda: run(*command, "SET", "key", 1) == "OK\n" and "tls_encrypted_peers:4" in run(*command, "INFO"))
        self.assertIn("takes TLS only", run(*command[:3], "PING"))
        until(lambda: subprocess.run([PROGRAM, "status", *command[1:]], capture_output=True).returncode == 0)


class Certificates(Case):
    def test_a_closed_directory_of_authorities_is_refused(self):
        os.mkdir("closed", 0o600)
        unprivileged = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] if os.geteuid() == 0 else []
        self.assertIn("from closed: Permission denied", run(*unprivileged, PROGRAM, "server", *flags(
            "listen", f"127.0.0.1:{free_ports(1)}", "tls-cluster", "yes", *files("tls/node-1"), "tls-ca-cert-dir",
            "closed", "data", "data"), status=1))

    def test_nothing_is_overwritten_or_open_to_others(self):
        before = {path: text(path) for path in pathlib.Path("tls").iterdir()}
        self.assertEqual({path.stat().st_mode & 0o77 for path in before if path.suffix == ".key"}, {0})
        self.assertIn("--renew", run(PROGRAM, "certificates", "node-4", "node-1", status=1))
        for wrong in ["ca"], ["../x"], ["node-4", "--hosts", "db:7001"], ["app", "--hosts", "db"], ["--days", 0]:
            run(PROGRAM, "certificates", *wrong, status=2)
        self.assertEqual({path: text(path) for path in pathlib.Path("tls").iterdir()}, before)
        os.remove("tls/ca.key")
        self.assertIn("where the set was made", run(PROGRAM, "certificates", "node-4", status=1))

    def test_reused_keys_and_unfit_cas_are_reported(self):
        self.assertNotIn("warning", run(PROGRAM, "certificates", "app", "--days", 3650))
        for name in "ca", "app":
            os.remove(f"tls/{name}.crt")
        said = run(PROGRAM, "certificates", "app")
        for name in "ca", "app":
            self.assertIn(f"tls/{name}.key already existed", said)
        run("openssl", "req", "-x509", "-key", "tls/ca.key", "-subj", "/CN=brief", "-days", 5, "-out", "tls/ca.crt")
        self.assertIn("ca.crt expires in 5 days", run(PROGRAM, "certificates", "late"))
        for suffix in "crt", "key":
            os.replace(f"tls/app.{suffix}", f"tls/ca.{suffix}")
        self.assertIn("not the certificate of a CA", run(PROGRAM, "certificates", "another", status=1))

    def test_a_renewal_makes_no_ca_and_tells_of_a_new_key(self):
        self.assertNotIn("new key", run(PROGRAM, "certificates", "--renew", "node-1"))
        os.remove("tls/node-1.key")
        self.assertIn("new key", run(PROGRAM, "certificates", "--renew", "node-1"))
        os.remove("tls/ca.crt")
        before = {path: text(path) for path in pathlib.Path("tls").iterdir()}
        for folder in "tls", "typo":
            self.assertIn("without", run(PROGRAM, "certificates", "--renew", "node-1", "--dir", folder, status=1))
        self.assertEqual({path: text(path) for path in pathlib.Path("tls").iterdir()}, before)
        self.assertFalse(os.path.exists("typo"))


if __name__ == "__main__":
    serve_cluster_clients_too()
    unittest.main(warnings="ignore")
