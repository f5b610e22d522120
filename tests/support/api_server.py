"""Kubernetes' real API server, and a client of it."""
import http.client
import json
import ssl
import subprocess
import threading

from support.conda import conda_program
from support.ports import free_ports
from support.waiting import until

TOKEN = "token-of-the-test"
PATIENCE_S = 240
BROKEN = (OSError, http.client.HTTPException)


class ApiServer:
    def __init__(self, stack, folder, etcd_ports, *options, host="127.0.0.1"):
        self.host = host
        self.folder, self.port, self.local = folder, free_ports(1), threading.local()
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=api", "-addext", f"subjectAltName=IP:{host}", "-keyout", "api.key", "-out",
                        "api.crt"], cwd=folder, check=True, capture_output=True)
        self.tls = ssl.create_default_context(cafile=f"{folder}/api.crt")
        with open(f"{folder}/tokens", "w", encoding="ascii") as file:
            file.write(f"{TOKEN},admin,1,system:masters\n")
        with open(f"{folder}/api.log", "w", encoding="utf-8") as log:
            self.process = subprocess.Popen([
                conda_program("kubernetes", "kube-apiserver"),
                "--etcd-servers=" + ",".join(f"http://127.0.0.1:{port}" for port in etcd_ports),
                f"--bind-address={host}", f"--advertise-address={host}", f"--secure-port={self.port}",
                "--endpoint-reconciler-type=none", "--tls-cert-file=api.crt", "--tls-private-key-file=api.key",
                "--token-auth-file=tokens", "--service-cluster-ip-range=10.0.0.0/24",
                "--service-account-key-file=api.crt", "--service-account-signing-key-file=api.key",
                "--service-account-issuer=https://127.0.0.1", *options],
                cwd=folder, stdout=log, stderr=log, env={"GOGC": "400"})
        stack.callback(lambda: (self.process.kill(), self.process.wait()))

    def send(self, method, path, body=None):
        if getattr(self.local, "connection", None) is None:
            self.local.connection = http.client.HTTPSConnection(self.host, self.port, timeout=PATIENCE_S,
                                                                context=self.tls)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        try:
            self.local.connection.request(method, path, body and json.dumps(body),
                                          {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind})
            return self.local.connection.getresponse()
        except BROKEN:
            self.local.connection = None
            raise

    def ask(self, method, path, body=None, done=None):
        """Repeats the request while it fails. After a failure, the status `done` shows that it had succeeded."""
        failures = []

        def attempt():
            assert self.process.poll() is None, "the API server has ended"
            failures.append(None)
            response = self.send(method, path, body)
            text = response.read()
            if response.status < 300 or (response.status == done and len(failures) > 1):
                return text
            assert response.status >= 500 or response.status == 429, (method, path, response.status, text)
            raise http.client.HTTPException(text)
        return until(f"{method} {path}", attempt, PATIENCE_S, despite=BROKEN)

    def kubectl(self, *words, given=None):
        run = subprocess.run([conda_program("kubernetes", "kubectl"), f"--server=https://{self.host}:{self.port}",
                              f"--token={TOKEN}", "--certificate-authority=api.crt", *words], cwd=self.folder,
                             env={"HOME": self.folder}, input=given, capture_output=True, text=True, timeout=PATIENCE_S)
        assert run.returncode == 0, run
        return run.stdout.split()
