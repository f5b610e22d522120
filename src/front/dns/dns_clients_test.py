#!/usr/bin/python3
# test: long
"""Services of 3, 30 and 300 instances, as HAProxy, nginx, unbound, glibc and musl see them.

The C libraries know only port 53 and /etc/resolv.conf, so the test has a network and a table of mounts of its own."""

import http.server
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.request
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "tests"))
from support.dns import HOST, dig, end, lockstep  # noqa: E402
from support.program import PROGRAM  # noqa: E402
from support.resp import ask  # noqa: E402
from support.waiting import until  # noqa: E402

SIZES, PORT, BACKEND_PORT = (3, 30, 300), 7001, 8080
SEARCH_PATH = "/usr/bin:/usr/sbin:/bin:/sbin"
LOOKUP = """#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
int main(int argc, char **argv)
{
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *at;
    for (int i = 0; i < 300 && argc == 2 && getaddrinfo(argv[1], NULL, &hints, &at) == 0; i++)
        for (; at != NULL; at = at->ai_next)
            puts(inet_ntoa(((struct sockaddr_in *)at->ai_addr)->sin_addr));
}
"""


def addresses(size):
    return {f"127.1.{number // 200}.{1 + number % 200}" for number in range(size)}


def put(path, **entry):
    assert ask(PORT, "NAME.PUT", f"/skydns/lockstep/{path}", json.dumps(entry)) == "OK"


def setUpModule():
    global folder
    folder = Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    (folder / "resolv.conf").write_text(f"nameserver {HOST}\n")
    for command in "ip link set lo up", f"mount --bind {folder}/resolv.conf /etc/resolv.conf":
        subprocess.run(command.split(), check=True)
    node = subprocess.Popen([PROGRAM, "server", "--data", folder / "data", "--listen", f"{HOST}:{PORT}", "--dns-port",
                             "53", "--request-timeout", "30s"], stderr=subprocess.DEVNULL)
    unittest.addModuleCleanup(end, node)
    until("it answers", lambda: dig(53, "lockstep", "SOA", "+tcp").status != "SERVFAIL", despite=ConnectionError)
    for size in SIZES:
        for number, address in enumerate(addresses(size)):
            put(f"service/web{size}/{address.replace('.', '-')}-{BACKEND_PORT}", host=address, port=BACKEND_PORT)
            put(f"hosts/h{size}-{number}", host=address)
            put(f"service/named{size}/i{number}", host=f"h{size}-{number}.hosts.lockstep", port=BACKEND_PORT)


class Backend(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(self.connection.getsockname()[0].encode())


class Clients(unittest.TestCase):
    def program(self, name):
        return shutil.which(name, path=SEARCH_PATH) or self.skipTest(f"{name} is missing")

    def start(self, name, configuration, *options):
        (folder / name).write_text(configuration)
        process = subprocess.Popen([self.program(name), *options, folder / name], stderr=subprocess.DEVNULL)
        self.addCleanup(end, process)

    def gather(self, what, wanted, look):
        seen = set()
        until(f"{what} has had each instance", lambda: seen.update(look()) or seen >= wanted, despite=OSError)
        self.assertEqual(seen, wanted)

    def test_the_c_libraries(self):
        (folder / "lookup.c").write_text(LOOKUP)
        for compiler in "gcc", "musl-gcc":
            subprocess.run([self.program(compiler), "-o", folder / "lookup", folder / "lookup.c"], check=True)
            for size, kind in ((size, kind) for size in SIZES for kind in ("web", "named")):
                found = subprocess.check_output([folder / "lookup", f"{kind}{size}.service.lockstep"], text=True)
                self.assertEqual(set(found.split()), addresses(size), (compiler, kind, size))

    def test_haproxy(self):
        names = ["web%d.service.lockstep:8080", "_web%d._tcp.service.lockstep"]
        ways = [(size, payload, name % size) for size in SIZES for payload in (512, 8192) for name in names]
        text = f"global\n stats socket {HOST}:7100\n"
        text += "defaults\n timeout connect 9s\n timeout client 9s\n timeout server 9s\n"
        for payload in 512, 8192:
            text += f"resolvers r{payload}\n nameserver n {HOST}:53\n accepted_payload_size {payload}\n"
        for place, (_, payload, name) in enumerate(ways):
            text += f"backend b{place}\n server-template s 20 {name} resolvers r{payload}"
            text += " resolve-prefer ipv4 init-addr none\n"
        self.start("haproxy", text, "-db", "-f")

        def servers(place):
            with socket.create_connection((HOST, 7100), 30) as link, link.makefile() as lines:
                link.sendall(b"show servers state b%d\n" % place)
                return {words[4] for words in map(str.split, lines) if len(words) > 6 and words[5] == "2"}
        for place, (size, payload, name) in enumerate(ways):
            least = min(size, 15 if payload == 8192 else 4)
            until(f"HAProxy uses {least} of {name} with {payload} bytes",
                  lambda: len(servers(place) & addresses(size)) >= least, despite=OSError)

    def test_nginx(self):
        backend = self.enterContext(http.server.HTTPServer(("", BACKEND_PORT), Backend))
        threading.Thread(target=backend.serve_forever).start()
        self.addCleanup(backend.shutdown)
        self.start("nginx", f"""daemon off; master_process off; pid {folder}/pid; events {{}}
            http {{ access_log off; resolver {HOST} ipv6=off;
                    server {{ listen {HOST}:7200; location / {{ proxy_pass http://$arg_to:{BACKEND_PORT}; }} }} }}""",
                   "-e", "stderr", "-c")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for size in SIZES:
            url = f"http://{HOST}:7200/?to=web{size}.service.lockstep"
            self.gather("nginx", addresses(size), lambda: [opener.open(url).read().decode() for _ in range(size)])

    def test_unbound_with_its_defaults(self):
        lockstep("name", "set", "db.lockstep", "A", "10.0.0.1")
        lockstep("name", "set", "_pg._tcp.lockstep", "SRV", "db.lockstep:5432")
        lockstep("name", "set", "_far._tcp.lockstep", "SRV", "db.example.org:5432")
        self.start("unbound", f"""server:\n interface: {HOST}@7300\n username: ""\n chroot: ""\n pidfile: ""
            use-syslog: no\n do-not-query-localhost: no\n domain-insecure: "lockstep."
            stub-zone:\n name: "lockstep."\n stub-addr: {HOST}\n""", "-d", "-c")
        until("it answers", lambda: dig(7300, "db.lockstep", "+tcp").data == ["10.0.0.1"], despite=ConnectionError)
        self.assertEqual(dig(7300, "_pg._tcp.lockstep", "SRV").data, ["10 100 5432 db.lockstep."])
        self.assertEqual(dig(7300, "_far._tcp.lockstep", "SRV").data, ["10 100 5432 db.example.org."])
        for size, kind in ((size, kind) for size in SIZES for kind in ("web", "named")):
            self.assertEqual(set(dig(7300, f"{kind}{size}.service.lockstep").data), addresses(size))
            for name in f"{kind}{size}", f"_{kind}{size}._tcp":
                self.assertEqual(len(dig(7300, f"{name}.service.lockstep", "SRV").data), size)

    def test_each_comes_first_in_its_turn(self):
        for number in range(3):
            put(f"service/far/i{number}", host=f"h{number}.example.org", port=1)
        for name, kind, count in ("web30", "A", 30), ("web30", "SRV", 30), ("named30", "A", 30), ("far", "A", 3):
            firsts = {dig(53, f"{name}.service.lockstep", kind, "+noedns", "+ignore").answer[0].data for _ in range(30)}
            self.assertEqual(len(firsts), count, (name, kind))


if __name__ == "__main__":
    apart = ["unshare", "--net", "--mount"]
    if "LOCKSTEP_OWN_NETWORK" in os.environ:
        unittest.main()
    if subprocess.run([*apart, "true"], check=False).returncode != 0:
        print("skipped: this system gives no namespaces")
        sys.exit(77)
    os.execvpe(apart[0], [*apart, sys.executable, *sys.argv], {**os.environ, "LOCKSTEP_OWN_NETWORK": "1"})
