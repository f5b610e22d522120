"""Servers of S3 for tests: SeaweedFS, and a double whose requests are lost, repeated and delayed."""
from __future__ import annotations

import contextlib
import hashlib
import http.server
import json
import os
import pathlib
import random
import subprocess
import sys
import threading
import urllib.parse
from collections import Counter
from typing import Callable, Iterator, Optional
from xml.sax.saxutils import escape

from support.conda import conda_program
from support.ports import free_ports

ACCESS, SECRET = "backup-user", "top/Secret+of,the:store"


def isolate() -> None:
    """Runs the script anew in a network with loopback only, where rclone sees none of the user's settings."""
    if os.environ.get("LOCKSTEP_ISOLATED"):
        return
    unshare = ["unshare", "--net", *([] if os.geteuid() == 0 else ["--map-root-user"])]
    if subprocess.run([*unshare, "true"], stderr=subprocess.DEVNULL, check=False).returncode != 0:
        print("skipped: no network namespace can be made here")
        sys.exit(77)
    kept = {name: value for name, value in os.environ.items()
            if not name.startswith(("RCLONE_", "AWS_", "WEED_")) and not name.lower().endswith("_proxy")}
    os.execvpe("unshare", [*unshare, "sh", "-c", 'PATH=$PATH:/usr/sbin ip link set lo up && exec "$@"', "sh",
                           sys.executable, *sys.argv],
               {**kept, "LOCKSTEP_ISOLATED": "1", "RCLONE_CONFIG": os.devnull, "AWS_EC2_METADATA_DISABLED": "true"})


def connection_string(port: int, secret: str = SECRET) -> str:
    """A remote of rclone that needs no configuration, up to the bucket's name."""
    return (f":s3,provider=Other,endpoint='http://127.0.0.1:{port}',access_key_id={ACCESS},"
            f'secret_access_key="{secret}":')


@contextlib.contextmanager
def seaweed(folder: str) -> Iterator[int]:
    """Runs SeaweedFS, and gives its port for S3. It takes some seconds to serve."""
    identity = {"name": "backup", "credentials": [{"accessKey": ACCESS, "secretKey": SECRET}], "actions": ["Admin"]}
    pathlib.Path(folder, "s3.json").write_text(json.dumps({"identities": [identity]}), encoding="utf-8")
    first, servers = free_ports(8), ["s3", "master", "volume", "filer"]
    ports = [f"-{server}.port{kind}={first + 2 * i + j}" for i, server in enumerate(servers)
             for j, kind in enumerate(["", ".grpc"])]
    with open(os.path.join(folder, "log"), "w", encoding="utf-8") as log:
        process = subprocess.Popen(
            [conda_program("s3", "weed"), "server", "-dir=.", "-ip=127.0.0.1", "-master.telemetry=false",
             "-master.peers=none", "-master.volumeSizeLimitMB=256", "-volume.max=100", "-volume.minFreeSpace=1MiB",
             "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", f"-s3.localSocket={folder}/s3.sock",
             f"-filer.localSocket={folder}/filer.sock", *ports],
            cwd=folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        yield first
    finally:
        process.kill()
        process.wait()
        for i, server in enumerate(servers):  # no option moves these
            pathlib.Path(f"/tmp/seaweedfs-{server}-grpc-{first + 2 * i + 1}.sock").unlink(missing_ok=True)


class Double(http.server.ThreadingHTTPServer):
    """As much of S3 as rclone needs, with one bucket.

    `fate` is asked about each request, with its method and key, and may wait. It answers one of these:

    served    as it should be
    lost      it fails, and has no effect
    unrouted  it gets the 404 of a proxy without a backend, and has no effect
    denied    it gets AccessDenied, and has no effect
    forgotten it succeeds, and has no effect
    unsure    it fails, and takes effect
    late      it fails, and takes effect when `land` is called
    repeated  it succeeds, and takes effect again when `land` is called
    """

    request_queue_size = 128  # rclone opens many connections at once

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects: dict[str, bytes] = {}
        self.history: list[dict[str, bytes]] = []  # the objects after each change
        self.delayed: list[tuple[str, Optional[bytes]]] = []  # None deletes
        self.requests: list[tuple[str, str]] = []
        self.fates: Counter[str] = Counter()
        self.fate: Callable[[str, str], str] = lambda method, key: "served"
        self.lock = threading.RLock()
        self.remote = "rclone:" + connection_string(self.server_address[1]) + "bucket"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request: object, client_address: object) -> None:
        """Clients are killed in the middle of their requests."""
        if not isinstance(sys.exc_info()[1], ConnectionError):
            raise

    def change(self, key: str, content: Optional[bytes]) -> None:
        with self.lock:
            if self.objects.get(key) == content:
                return
            assert content is None or key not in self.objects, f"{key} is written with two contents"
            if content is None:
                del self.objects[key]
            else:
                self.objects[key] = content
            self.history.append(dict(self.objects))

    def land(self, chooser: Optional[random.Random] = None) -> None:
        """Lets one of the delayed requests take effect, or without a chooser all of them."""
        with self.lock:
            while self.delayed:
                self.change(*self.delayed.pop(chooser.randrange(len(self.delayed)) if chooser else 0))
                if chooser:
                    return

    def listing(self, prefix: str, delimiter: str) -> bytes:
        entries = {}
        for key, content in sorted(self.objects.items()):
            if not key.startswith(prefix):
                continue
            if delimiter and delimiter in key[len(prefix):]:
                folder = key[:key.index(delimiter, len(prefix)) + 1]
                entries[folder] = f"<CommonPrefixes><Prefix>{escape(folder)}</Prefix></CommonPrefixes>"
            else:
                entries[key] = (f"<Contents><Key>{escape(key)}</Key><Size>{len(content)}</Size>"
                                "<LastModified>2027-01-01T00:00:00.000Z</LastModified></Contents>")
        listed = "".join(entries.values())
        return f"<ListBucketResult><IsTruncated>false</IsTruncated>{listed}</ListBucketResult>".encode()


class Handler(http.server.BaseHTTPRequestHandler):
    server: Double

    def log_message(self, format: str, *args: object) -> None:
        pass

    def answer(self, status: int, body: bytes = b"", of: bytes = b"") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("ETag", f'"{hashlib.md5(of or body).hexdigest()}"')
        self.send_header("Last-Modified", "Fri, 01 Jan 2027 00:00:00 GMT")
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def serve(self) -> None:
        double, url = self.server, urllib.parse.urlsplit(self.path)
        key = urllib.parse.unquote(url.path).removeprefix("/bucket").removeprefix("/")
        query = dict(urllib.parse.parse_qsl(url.query))
        prefix = query.get("prefix", "")
        size = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(size)
        if len(body) < size:
            return
        method = self.command if key else "LIST"
        fate = double.fate(method, key or prefix)
        content = body if method == "PUT" else None
        with double.lock:
            double.requests.append((method, key or prefix))
            double.fates[fate] += 1
            if method in ("PUT", "DELETE") and fate in ("served", "unsure", "repeated"):
                double.change(key, content)
            if method in ("PUT", "DELETE") and fate in ("late", "repeated"):
                double.delayed.append((key, content))
            found = double.objects.get(key) if key else double.listing(prefix, query.get("delimiter", ""))
        if fate == "unrouted":
            self.answer(404, b"no such route\n")
        elif fate == "denied":
            self.answer(403, b"<Error><Code>AccessDenied</Code><Message>that is not allowed</Message></Error>")
        elif fate not in ("served", "forgotten", "repeated"):
            # With this status rclone does not repeat the request by itself, so lockstep has to.
            self.answer(418, b"<Error><Code>Mishap</Code><Message>the request has failed</Message></Error>")
        elif method in ("PUT", "DELETE"):
            self.answer(200 if method == "PUT" else 204, of=body)
        elif found is None:
            self.answer(404, b"<Error><Code>NoSuchKey</Code></Error>")
        else:
            self.answer(200, found)

    do_GET = do_HEAD = do_PUT = do_DELETE = serve
