#!/usr/bin/python3
"""The configuration files of Redis and Valkey start a node, and every line is taken, noted or refused."""
# test: long
import re
import shlex
import socket
import subprocess
import sys
import unittest
from pathlib import Path

from support.conda import conda_program
from support.configured import Configured
from support.resp import Client, ask
from support.waiting import make_nodes_patient, until

DEBIAN = Path("/etc/redis/redis.conf")
NEWER = [conda_program("redis", "redis-server"), conda_program("valkey", "valkey-server")]
# Ignoring one of these would endanger data or security.
NEVER_NOTED = re.compile(r" (replicaof|slaveof|rename-command|loadmodule|tls-[a-z-]+|user|aclfile|requirepass|bind|port"
                         r"|protected-mode|min-replicas-to-write|maxmemory|dir|unixsocket) \(line")


def listens(host, port):
    try:
        socket.create_connection((host, port), 30).close()
    except OSError:
        return False
    return True


def has_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


class RedisConf(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Configured())

    def sample(self, path):
        """The file, with its port and paths moved to this test."""
        ours = {"port": self.node.port, "dir": self.node.folder / "redis", "pidfile": "redis.pid",
                "logfile": "redis.log"}
        (self.node.folder / "redis").mkdir(exist_ok=True)
        text = path.read_text(encoding="utf-8")
        return re.sub(r"(?m)^(port|dir|pidfile|logfile) .*", lambda found: f"{found[1]} {ours[found[1]]}", text)

    def check(self, text, *flags):
        self.node.write("checked.conf", text)
        return self.node.run("server", "--check-config", "checked.conf", *flags)

    def redis(self, program, *flags):
        """A real server at the port above the node's."""
        command = [program, "--bind", "127.0.0.1", "--port", str(self.node.port + 1), "--save", "", *flags]
        process = subprocess.Popen(command, cwd=self.node.folder, stdout=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        until("it answers", lambda: ask(self.node.port + 1, "PING") == "PONG")
        client = Client(self.node.port + 1)
        self.addCleanup(client.close)
        return process, client

    def test_the_check_warns_of_an_aclfile_without_users(self):
        for text, warns in ("# nobody yet\n", True), ("user default on >secret ~* +@all\n", False):
            self.node.write("users.acl", text)
            status, said = self.check("aclfile users.acl\n")
            self.assertEqual((status, "users.acl names no user" in said), (0, warns), said)

    def test_debians_file_starts_a_node(self):
        node = self.node
        node.write("main.conf", self.sample(DEBIAN))
        client = node.start()
        until("it takes a write", lambda: client("SET a 1") == "OK")
        self.assertEqual(client("CONFIG GET dir")[1], str(node.folder / "redis"))
        self.assertEqual(client("CONFIG GET bind")[1], "127.0.0.1 -::1")
        self.assertEqual(listens("::1", node.port), has_ipv6())
        self.assertFalse(listens("127.0.0.2", node.port))
        self.assertEqual(int(node.text("redis/redis.pid")), node.process.pid)
        for name in ("daemonize", "appendonly", "tcp-backlog", "hz"):
            self.assertRegex(node.text("redis/redis.log"), rf"no effect.* {name} \(line \d+\)")
        self.assertEqual(node.run("server", "--config", "main.conf", "--check-config")[0], 0, "beside the running node")
        node.process.terminate()
        self.assertEqual(node.process.wait(), 0)
        self.assertFalse((node.folder / "redis/redis.pid").exists())

    def test_each_parameter_of_redis_and_valkey_is_known(self):
        for program in ["redis-server", *NEWER]:
            process, client = self.redis(program)
            words = client("CONFIG GET *")
            process.kill()
            process.wait()
            _, said = self.check("".join(f'{name} "{value}"\n' for name, value in zip(words[::2], words[1::2])))
            self.assertGreater(len(words), 300)
            self.assertNotIn("there is no option", said)

    def test_each_commented_line_of_the_samples_is_taken_or_named(self):
        _, client = self.redis(NEWER[0])
        names = {*client("CONFIG GET *")[::2], "user", "rename-command", "loadmodule"}
        tried = set()
        for path in (DEBIAN, Path(NEWER[0]).parents[1] / "etc/redis.conf"):
            text = self.sample(path)
            self.assertEqual(self.check(text)[0], 0)
            for line in re.findall(r"(?m)^# ?([a-z][a-z-]+ .*)", text):
                if line.split()[0] not in names or line in tried:
                    continue
                tried.add(line)
                if line.startswith(("bind", "cluster-announce")) and re.search(r"[a-z]{3}", line.split(maxsplit=1)[1]):
                    continue  # This is prose, whose words would be looked up as host names.
                status, said = self.check(f"{text}\n{line}\n")
                self.assertIn(status, (0, 2), line)
                self.assertNotIn("there is no option", said)
                if status == 0:
                    self.assertNotRegex(said, NEVER_NOTED)
        self.assertGreater(len(tried), 100)

    def test_all_lines_that_cannot_be_taken_are_named_at_once(self):
        wrong = ["replicaof 127.0.0.1 1", "rename-command CONFIG secret-name", "loadmodule x.so", "colour blue",
                 "timeout soon", "maxmemory lots", "maxmemory-policy newest", "user a on +nonsense", 'requirepass "x',
                 "tls-auth-clients maybe", "tls-ca-cert-file missing.crt", "include missing.conf", "databases 32",
                 "proto-max-bulk-len 100", "client-query-buffer-limit 1kb", "unixsocket /run/x", "advertise nowhere",
                 "min-replicas-to-write 1", "tls-auth-clients-user CN", "bind 127.0.0.1 # mine", "requirepass # none"]
        self.node.write("main.conf", "".join(f"{line}\nhz 10\n" for line in wrong))
        for flag in ("--config", "--check-config"):
            status, said = self.node.run("server", flag, "main.conf", *self.node.flags)
            self.assertEqual(status, 2)
            self.assertEqual(re.findall(r"main.conf:(\d+):", said), [str(2 * i + 1) for i in range(len(wrong))], said)
            self.assertNotIn("secret-name", said)
        self.assertEqual([path.name for path in self.node.folder.iterdir()], ["main.conf"])

    def test_the_check_finds_what_a_start_would(self):
        self.node.write("users.acl", "user a on\nuser b +nonsense\n")
        for text, named in (("heartbeat 2.5s", "twice the heartbeat"), ("aclfile users.acl", "users.acl:2"),
                            ("tls-port 6380", "tls-cert-file"), ("peers 1=nonsense", "nonsense"),
                            ("logfile none/log", "none/log"), ("dir users.acl", "Not a directory"),
                            ("tls-replication yes", "tls-cluster needs"), ("protocol none", "no protocol"),
                            ("http-port 8081\nhttp-host 127.0.0.1:8081", "without a port")):
            status, said = self.check(text)
            self.assertEqual(status, 2, text)
            self.assertIn(named, said)

    def test_the_check_warns_of_a_pidfile_as_a_start_would(self):
        for text, warns in (("pidfile none/pid", True), ("pidfile pid", False), ("dir new\npidfile pid", False),
                            ("pidfile checked.conf", True)):
            status, said = self.check(text)
            self.assertEqual((status, "cannot write the pidfile" in said), (0, warns), said)

    def test_a_pidfile_does_not_replace_other_data(self):
        text = f"port {self.node.port}\ndata data\npidfile main.conf\nlogfile node.log\n"
        self.node.write("main.conf", text)
        self.node.start()
        until("it warns", lambda: "holds other data" in self.node.text("node.log"))
        self.assertEqual(self.node.text("main.conf"), text)

    def test_a_directory_of_redis_is_refused_and_the_advice_works(self):
        node = self.node
        for number, settings in enumerate((["dbfilename", "it's.rdb"], ["appendonly", "yes"])):
            old = f"old {number}"
            (node.folder / old).mkdir()
            process, client = self.redis("redis-server", "--dir", old, "--" + settings[0], settings[1])
            client("SET a 1", "SAVE", "SET a 2")
            process.terminate()
            process.wait()
            files = sorted((node.folder / old).iterdir())
            node.write("main.conf", f'port {node.port}\ndir "{old}"\n{settings[0]} "{settings[1]}"\n')
            status, said = node.run("server", "--config", "main.conf")
            self.assertEqual((status, sorted((node.folder / old).iterdir())), (2, files))
            client = node.start("--data", f"new-{number}")
            status, said = node.run(*shlex.split(re.search(r"`lockstep (import .*?)`", said)[1]))
            self.assertEqual((status, client("GET a")), (0, str(number + 1)), said)
        node.write("unsaid.conf", 'dir "old 1"\n')
        self.assertIn(f"import '{node.folder}/old 1' -a", node.run("server", "--config", "unsaid.conf")[1])
        node.write("new-1/dump.rdb", "an export")
        self.assertEqual(node.start("--data", "new-1")("PING"), "PONG")

    def test_bind_port_and_listen(self):
        node = self.node
        node.write("main.conf", f"data data\nlisten 127.0.0.4:1\nport {node.port}\n"
                                "bind 127.0.0.2 -192.0.2.1 127.0.0.1\ncluster-enabled no\n")
        client = node.start()
        self.assertIn("cluster_enabled:0", client("INFO cluster"))
        self.assertEqual([listens(f"127.0.0.{i}", node.port) for i in (1, 2, 3, 4)], [True, True, False, False])
        self.assertEqual(client("CONFIG GET port")[1], str(node.port))
        node.start(*node.flags)
        self.assertFalse(listens("127.0.0.2", node.port))
        self.assertRegex(node.text("log"), r"no effect.*bind \(line 4\)")
        node.write("main.conf", "data data\nbind 127.0.0.1\nport 1\n")
        node.start("--port", str(node.port))
        node.kill()
        node.write("main.conf", f"data data\nport {node.port}\nbind 127.0.0.1 192.0.2.1\n")
        status, said = node.run("server", "--config", "main.conf")
        self.assertEqual(status, 1)
        self.assertIn("cannot listen on 192.0.2.1", said)

    def test_an_accepted_limit_holds(self):
        node = self.node
        node.write("main.conf", "client-output-buffer-limit normal 1mb 0 0\n")
        client = node.start(*node.flags)
        for name in ("proto-max-bulk-len", "client-query-buffer-limit"):
            self.assertIn("configuration file", client(f"CONFIG SET {name} 512mb"))
        until("it takes a write", lambda: client("SETRANGE a 2000000 x") == 2000001)
        self.assertIn("client-output-buffer-limit", client("GET a"))
        node.write("main.conf", "proto-max-bulk-len 512mb\n")
        client = node.start(*node.flags, "--request-timeout", "2.5m")
        self.assertEqual(client("CONFIG GET request-timeout")[1], "150s")
        self.assertGreater(int(client("CONFIG GET client-output-buffer-max")[1]), 512 << 20)
        self.assertEqual(client(["SET", "large", bytes(66 << 20)], "STRLEN large"), ["OK", 66 << 20])

    def test_limits_above_those_of_a_node_are_lowered(self):
        node = self.node
        node.write("main.conf", "client-query-buffer-limit 1gb\nproto-max-bulk-len 1073741824\n"
                                "client-output-buffer-limit normal 0 1mb 60\nmemory-limit 64mb\nlog-size 256mb\n")
        client = node.start(*node.flags)
        until("it takes a write", lambda: client("SET a 1") == "OK")
        names = ("client-query-buffer-limit", "proto-max-bulk-len")
        self.assertEqual([client(f"CONFIG GET {name}")[1] for name in names], [str(513 << 20), str(512 << 20)])
        self.assertIn("main.conf:1: client-query-buffer-limit is 513mb instead of 1gb", node.text("log"))
        self.assertIn("main.conf:2: proto-max-bulk-len is 512mb instead of", node.text("log"))
        self.assertIn("Give it at least 256 MiB", node.text("log"))
        segment = min(Path(client("CONFIG GET dir")[1]).glob("log-*"))
        self.assertEqual(segment.stat().st_size, 2 << 20)  # it is in memory too, but each is an open file

    def test_the_soft_limit_closes_a_client_that_does_not_read(self):
        node = self.node
        node.write("main.conf", "client-output-buffer-limit normal 0 1mb 1\n")
        client = node.start(*node.flags)
        until("it takes a write", lambda: client("SETRANGE a 30000000 x") == 30000001)
        slow = node.connect()
        slow("CLIENT SETNAME slow")
        slow.send("GET a")
        until("it is closed", lambda: "name=slow" not in client("CLIENT LIST"))
        self.assertIn("limit_refused_output:1", client("INFO stats"))

    def test_a_maxmemory_that_cannot_hold_is_logged(self):
        node = self.node
        node.write("main.conf", "memory-limit 128mb\ndisk-limit 1mb\nmaxmemory 1g\n")
        client = node.start(*node.flags)
        until("the log says so", lambda: "in effect, not 1000000000" in node.text("log"))
        self.assertEqual(client("CONFIG SET maxmemory 2g"), "OK")
        until("the log says so again", lambda: "in effect, not 2000000000" in node.text("log"))

    def test_no_form_of_a_file_loses_its_password(self):
        text = "# settings\nmaxmemory 100mb\nrequirepass secret\n"
        self.node.write("main.conf", "include other.conf")
        for form in (text.replace("\n", "\r"), text.replace("\n", "\r\n"), "\ufeff" + text, text.rstrip(),
                     "#" + "x" * 100000 + text):
            self.node.write("other.conf", form)
            self.assertIn("NOAUTH", self.node.start(*self.node.flags)("GET a"))
        for form in (text.encode("utf-16"), text.encode("utf-16-be"), b"#\0" + text.encode(), b"#\0"):
            status, said = self.check(form)
            self.assertEqual(status, 2)
            self.assertIn("save it as UTF-8", said)
        self.assertIn("there is no folder", self.check("include elsewhere/*.conf")[1])


if __name__ == "__main__":
    if not DEBIAN.exists():
        print(f"skipped: {DEBIAN} is missing; tools/setup installs redis-server")
        sys.exit(77)
    make_nodes_patient()
    unittest.main()
