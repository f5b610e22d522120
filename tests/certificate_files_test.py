#!/usr/bin/python3
"""A node takes up certificates when their files change, and says so when they expire."""
# test: long
import datetime
import json
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request

from support.cluster import Cluster
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import ask
from support.waiting import until

DAY_S = 86400
CONFIGURATION = """[ca]
default_ca=c
[c]
database=index
serial=serial
new_certs_dir=.
default_md=sha256
policy=p
unique_subject=no
[p]
commonName=supplied
[node]
subjectAltName=DNS:lockstep-node,IP:127.0.0.1
[authority]
basicConstraints=critical,CA:TRUE
"""


def openssl(*words):
    subprocess.run(["openssl", *words], check=True, capture_output=True)


def date(from_now_s):
    return (datetime.datetime.utcnow() + datetime.timedelta(seconds=from_now_s)).strftime("%Y%m%d%H%M%SZ")


def issue(name, valid_s=100 * DAY_S, by="ca", key=None):
    """Writes NAME.crt, and the key if it is new. One that has the key of `by` is a certificate of that CA."""
    key = key or name
    if not os.path.exists(f"{key}.key"):
        openssl("ecparam", "-genkey", "-noout", "-name", "prime256v1", "-out", f"{key}.key")
    openssl("req", "-new", "-key", f"{key}.key", "-subj", f"/CN={key}", "-out", "request")
    signer = ["-selfsign", "-extensions", "authority"] if key == by else ["-cert", f"{by}.crt", "-extensions", "node"]
    openssl("ca", "-batch", "-config", "ca.cnf", "-keyfile", f"{by}.key", *signer, "-in", "request", "-notext",
            "-startdate", date(-9 * DAY_S), "-enddate", date(valid_s), "-out", f"{name}.crt")


def text(*names):
    return "".join(pathlib.Path(name).read_text() for name in names)


def mount(name, authorities=("ca.crt",)):
    """Does what Kubernetes does to the volume of a Secret: the files are links through the link ..data."""
    version = pathlib.Path(tempfile.mkdtemp(dir="secret", prefix=".."))
    for file, parts in (("tls.crt", [f"{name}.crt"]), ("tls.key", [f"{name}.key"]), ("ca.crt", authorities)):
        (version / file).write_text(text(*parts))
        if not os.path.islink(f"secret/{file}"):
            os.symlink(f"..data/{file}", f"secret/{file}")
    os.symlink(version.name, "secret/..data_tmp")
    os.replace("secret/..data_tmp", "secret/..data")


FILES = ["--tls-cert-file", "secret/tls.crt", "--tls-key-file", "secret/tls.key", "--tls-ca-cert-file", "secret/ca.crt"]


class Certificates(unittest.TestCase):
    def setUp(self):
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.enterContext(tempfile.TemporaryDirectory()))
        os.mkdir("secret")
        for name, content in (("ca.cnf", CONFIGURATION), ("index", ""), ("serial", "10\n")):
            pathlib.Path(name).write_text(content)
        issue("ca", 1000 * DAY_S)
        issue("first")
        issue("second")

    def start(self):
        self.port = free_ports(3)
        with open("log", "w", encoding="utf-8") as log:
            process = subprocess.Popen([PROGRAM, "server", "--data", "data", "--listen", f"127.0.0.1:{self.port}",
                                        "--tls-port", str(self.port + 1), "--http-port", str(self.port + 2),
                                        "--tls-auth-clients", "no", *FILES], stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        until("it serves", lambda: ask(self.port, "SET", "a", "1") == "OK")

    def state(self):
        return json.loads(until("it answers", lambda: ask(self.port, "LOCKSTEP", "STATUS")))["tls"]

    def shown(self):
        """The name in the certificate that a client gets."""
        context = ssl.create_default_context(cafile="ca.crt")
        with socket.create_connection(("127.0.0.1", self.port + 1), 30) as plain:
            with context.wrap_socket(plain, server_hostname="127.0.0.1") as secure:
                return secure.getpeercert()["subject"][0][0][1]

    def readiness(self):
        try:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            return opener.open(f"http://127.0.0.1:{self.port + 2}/readyz").read().decode()
        except urllib.error.HTTPError as error:
            with error:
                return error.read().decode()

    def test_a_swapped_link_and_then_one_file_after_the_other(self):
        mount("first")
        self.start()
        mount("second")
        until("the swap is taken up", lambda: self.shown() == "second")
        shutil.copyfile("first.key", "secret/tls.key")
        until("half of a pair is refused", lambda: "does not belong" in self.state()["reload_error"])
        self.assertEqual(self.shown(), "second")
        shutil.copyfile("first.crt", "secret/tls.crt")
        until("the pair is taken up", lambda: self.shown() == "first")
        self.assertEqual(self.state()["reload_error"], "")
        self.assertEqual(text("log").count("does not belong"), 1)

    def test_expiry_and_renewal(self):
        issue("short", 3)
        mount("short")
        self.start()
        until("it is not ready", lambda: "[-]certificate failed" in self.readiness())
        until("the log says why", lambda: "has expired" in text("log"))
        mount("first")
        until("it is ready again", lambda: self.readiness() == "ok\n")
        self.assertIn("is valid until", text("log"))

    def test_a_ca_is_judged_by_its_renewal(self):
        issue("expired", -DAY_S, key="ca")
        issue("ending", DAY_S, key="ca")
        mount("first", ["expired.crt", "ending.crt", "ca.crt"])
        self.start()
        self.assertGreater(self.state()["expires_in_s"], 99 * DAY_S)
        self.assertNotIn("expire", text("log"))
        mount("first", ["expired.crt"])
        until("the expired CA alone is refused", lambda: "has expired" in self.state()["reload_error"])
        self.assertEqual(self.state()["certificate"], "valid")

    def test_nodes_change_their_ca_without_a_signal(self):
        issue("next", 1000 * DAY_S, by="next")
        issue("third", 50 * DAY_S, by="next")
        mount("first")
        with Cluster(os.getcwd(), "raft", "--tls-cluster", "yes", *FILES) as cluster:
            for reloads, (name, authorities) in enumerate([("first", ["ca.crt", "next.crt"]),
                                                           ("third", ["ca.crt", "next.crt"]),
                                                           ("third", ["next.crt"])], 1):
                mount(name, authorities)
                until("all nodes have read the files", lambda: all(
                    text(node.log).count("has read its settings of TLS") >= reloads for node in cluster.nodes))
            cluster.nodes[0].kill()
            cluster.nodes[0].start()
            cluster.wait_ready("a node that knows only the next CA is let in")


if __name__ == "__main__":
    unittest.main()
