"""A gRPC client of etcd's v3 API, a real etcd, and a cluster of lockstep that serves that API.

    with NamesCluster(folder) as cluster, Client(cluster.etcd_ports[0]) as client:
        client("Put", key=b"a", value=b"1")
        assert client("Range", key=b"a")["kvs"][0]["value"] == b"1"
"""
from __future__ import annotations

import os
import queue
import shutil
import subprocess
import sys
import threading
from typing import Any, Optional

from support.cluster import Cluster, Node
from support.etcd_messages import Message, decode, encode
from support.ports import PEERS_ABOVE, free_ports
from support.waiting import TIMEOUT_S, until

# gRPC's handlers for fork() can hang or crash just after its last channel was closed. No child of a test uses them.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"
try:
    import grpc
except ImportError:
    print("skipped: python3-grpcio is missing; tools/setup test installs it")
    sys.exit(77)

ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
SERVICES = {"Watch": "etcdserverpb.Watch", "Status": "etcdserverpb.Maintenance", "MemberList": "etcdserverpb.Cluster",
            **dict.fromkeys(["Lock", "Unlock"], "v3lockpb.Lock"),
            **dict.fromkeys(["Campaign", "Proclaim", "Leader", "Observe", "Resign"], "v3electionpb.Election")}


class Refused(Exception):
    """Its arguments are the name of gRPC's code, and the text."""


def require(*programs: str) -> None:
    """Skips the whole test if one is missing."""
    for program in programs:
        if shutil.which(program) is None:
            print(f"skipped: {program} is missing; tools/setup long installs it")
            sys.exit(77)


def path_of(method: str) -> str:
    service = "etcdserverpb.Lease" if method.startswith("Lease") else SERVICES.get(method, "etcdserverpb.KV")
    return f"/{service}/{method}"


class Stream:
    """A call that streams, or whose reply is heard later."""

    def __init__(self, client: Client, method: str) -> None:
        self.method = method
        self.requests: queue.Queue[Optional[bytes]] = queue.Queue()
        self.replies: queue.Queue[Message | Refused] = queue.Queue()
        self.call = client.channel.stream_stream(path_of(method))(iter(self.requests.get, None),
                                                                  metadata=client.metadata)
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self) -> None:
        try:
            for reply in self.call:
                self.replies.put(decode(self.method + "Reply", reply))
            self.replies.put(Refused("OK", "the stream has ended"))
        except grpc.RpcError as error:
            self.replies.put(Refused(error.code().name, error.details()))

    def send(self, **fields: Any) -> None:
        self.requests.put(encode(self.method, fields))

    def hear(self, seconds: float = TIMEOUT_S) -> Message:
        try:
            reply = self.replies.get(timeout=seconds)
        except queue.Empty:
            raise AssertionError(f"no reply of {self.method} within {seconds} s") from None
        if isinstance(reply, Refused):
            raise reply
        return reply

    def close(self) -> None:
        self.requests.put(None)
        self.call.cancel()


class Client:
    def __init__(self, port: int, token: Optional[str] = None, reads_ahead: bool = True) -> None:
        self.metadata = [("token", token)] if token else []
        self.channel = grpc.insecure_channel(f"ipv4:127.0.0.1:{port}", [
            ("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", -1),
            ("grpc.use_local_subchannel_pool", 1), ("grpc.initial_reconnect_backoff_ms", 100),
            ("grpc.max_reconnect_backoff_ms", 100), ("grpc.http2.bdp_probe", int(reads_ahead))])

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.channel.close()

    def __call__(self, method: str, **fields: Any) -> Message:
        try:
            reply = self.channel.unary_unary(path_of(method))(encode(method, fields), timeout=TIMEOUT_S,
                                                              metadata=self.metadata)
        except grpc.RpcError as error:
            raise Refused(error.code().name, error.details()) from None
        return decode(method + "Reply", reply)

    def stream(self, method: str, **first: Any) -> Stream:
        stream = Stream(self, method)
        if first:
            stream.send(**first)
        return stream


def await_serving(port: int) -> None:
    def serves() -> Message:
        with Client(port) as client:  # a channel that was refused once takes seconds to connect again
            return client("Range", key=b"a")
    until(f"port {port} serves etcd's API", serves, despite=Refused)


def etcdctl(ports: list[int], *words: str) -> list[str]:
    """The command line."""
    return ["etcdctl", "--endpoints", ",".join(f"127.0.0.1:{port}" for port in ports), "--dial-timeout", "30s",
            "--command-timeout", "30s", *words]


class Etcd:
    """One real etcd."""

    def __init__(self, folder: str, *options: str, scheme: str = "http") -> None:
        require("etcd")
        self.port, self.plain = free_ports(1), scheme == "http"
        self.log = os.path.join(folder, f"etcd-{self.port}.log")
        own, peer = f"{scheme}://127.0.0.1:{self.port}", f"http://127.0.0.1:{self.port + PEERS_ABOVE}"
        self.command = ["etcd", "--data-dir", os.path.join(folder, f"etcd-{self.port}"), "--listen-client-urls", own,
                        "--advertise-client-urls", own, "--listen-peer-urls", peer, "--initial-advertise-peer-urls",
                        peer, "--initial-cluster", f"default={peer}", "--logger", "zap", *options]

    def start(self) -> None:
        with open(self.log, "a", encoding="utf-8") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def __enter__(self) -> Etcd:
        self.start()
        try:
            if self.plain:
                await_serving(self.port)
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()


class NamesCluster(Cluster):
    """Every process that serves clients has an etcd port."""

    def __init__(self, folder: str, protocol: str = "raft", *options: str) -> None:
        super().__init__(folder, protocol, *options)
        serving = [self.gateway] if self.gateway is not None else self.nodes
        first = free_ports(len(serving))
        self.etcd_ports = list(range(first, first + len(serving)))
        for process, port in zip(serving, self.etcd_ports):
            process.more += ["--etcd-port", str(port)]

    def start(self) -> None:
        super().start()
        for port in self.etcd_ports:
            await_serving(port)

    def names_leader(self) -> Node:
        """Waits for a node that leads the group of the name service."""
        def leaders() -> list[tuple[int, int]]:
            return [(group["term"], node.number) for node in self.nodes if node.process is not None
                    for group in node.status().get("groups", [])
                    if group["name"] == "names" and group["role"] in ("leader", "primary")]
        return self.nodes[max(until("the name service has a leader", leaders))[1] - 1]
