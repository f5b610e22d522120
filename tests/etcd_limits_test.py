#!/usr/bin/python3
# test: quick
"""The gRPC port of `lockstep up`, frame by frame: what is malformed or over a limit gets the protocol's own error."""
import json
import socket
import struct
import subprocess
import tempfile

from support.etcd import Client, Refused
from support.etcd_messages import decode
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client as RedisClient
from support.waiting import make_nodes_patient, until

DATA, HEADERS, RESET, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
INITIAL_WINDOW_SIZE = 4
PROTOCOL_ERROR, FRAME_SIZE_ERROR, COMPRESSION_ERROR, ENHANCE_YOUR_CALM = 1, 6, 9, 11


def frame(kind, flags, stream, body=b""):
    return struct.pack(">IBI", len(body) << 8 | kind, flags, stream) + body


HELLO = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0)


def begin(stream, method):
    pairs = [(b":method", b"POST"), (b":path", b"/etcdserverpb." + method), (b"content-type", b"application/grpc")]
    return frame(HEADERS, 4, stream, b"".join(bytes([0, len(a)]) + a + bytes([len(b)]) + b for a, b in pairs))


def call(stream, method, message, last=1):
    return begin(stream, method) + frame(DATA, last, stream, struct.pack(">BI", 0, len(message)) + message)


def field(number, body):
    return bytes([number << 3 | 2, len(body) & 127 | 128, len(body) >> 7]) + body


def await_frame(connection, wanted):
    """The body of the first frame of that kind."""
    with connection.makefile("rb") as file:
        while head := file.read(9):
            size, _, _ = struct.unpack(">IBI", head)
            body = file.read(size >> 8)
            if size & 255 == wanted:
                return body
    raise AssertionError(f"the connection has ended without a frame of type {wanted}")


def ask(port, sent, wanted):
    with socket.create_connection(("127.0.0.1", port), 60) as connection:
        connection.sendall(sent)
        return await_frame(connection, wanted)


def check_frames(port):
    resets = b"".join(begin(n, b"KV/Range") + frame(RESET, 0, n, bytes(4)) for n in range(1, 60000, 2))
    for sent, code in [(b"PRI and then nothing of HTTP/2", PROTOCOL_ERROR),
                       (HELLO + frame(DATA, 0, 0, b"x"), PROTOCOL_ERROR),
                       (HELLO + frame(PING, 0, 0, b"x"), FRAME_SIZE_ERROR),
                       (HELLO + frame(HEADERS, 4, 1, b"\xff" * 20), COMPRESSION_ERROR),
                       (HELLO + frame(PING, 0, 0, bytes(8)) * 3000, ENHANCE_YOUR_CALM),
                       (HELLO + frame(SETTINGS, 0, 0) * 3000, ENHANCE_YOUR_CALM),
                       (HELLO + resets, ENHANCE_YOUR_CALM)]:
        with socket.create_connection(("127.0.0.1", port), 60) as connection:
            try:
                connection.sendall(sent)
            except ConnectionError:
                pass  # the node has stopped reading, and its GOAWAY has come
            assert await_frame(connection, GOAWAY)[4:8] == struct.pack(">I", code), sent[:60]
    streams = b"".join(begin(n, b"Watch/Watch") for n in range(1, 8194, 2))
    assert ask(port, HELLO + streams, RESET) == struct.pack(">I", 7), "the 4097th stream is refused"


def check_messages(port):
    nested = [b""]
    for _ in range(1000):
        nested.append(field(2, field(4, nested[-1])))
    assert ask(port, HELLO + call(1, b"KV/Txn", nested[20]), DATA)
    with Client(port) as client:
        for method, request, headers, code in [("KV/Txn", nested[1000], [], "INVALID_ARGUMENT"),
                                               ("KV/Put", b"\xff\xff", [], "INTERNAL"),
                                               ("KV/None", b"", [], "UNIMPLEMENTED"),
                                               ("KV/Put", bytes(1600000), [], "INVALID_ARGUMENT"),
                                               ("KV/Put", bytes(3000000), [], "RESOURCE_EXHAUSTED"),
                                               ("KV/Put", b"\x20\x01" * 500001, [], "RESOURCE_EXHAUSTED"),
                                               ("KV/Txn", b"", [("long", "x" * 17000)], "RESOURCE_EXHAUSTED")]:
            answer = client.channel.unary_unary(f"/etcdserverpb.{method}").future(request, 60, headers)
            assert answer.code().name == code, (method, request[:20], answer.code(), answer.details())


def watch_replies(file, stream):
    """Those of that stream. What comes for others is dropped."""
    data = b""
    while True:
        while len(data) >= 5 and len(data) >= (end := 5 + int.from_bytes(data[1:5], "big")):
            yield decode("WatchReply", data[5:end])
            data = data[end:]
        size, _, of = struct.unpack(">IBI", file.read(9))
        body = file.read(size >> 8)
        data += body if size & 255 == DATA and of == stream else b""


def revisions(reply):
    return [event["kv"]["mod_revision"] for event in reply.get("events", [])]


def check_slow_watchers(port, figures):
    """Three streams of one connection watch a key while 8 MB of it change. Only stream 5 has an open window. Stream 1
    gets one while the history, which keeps 100 revisions, still has its events, and stream 3 when they are compacted,
    but have not been freed yet."""
    def open_window(stream):
        connection.sendall(frame(WINDOW_UPDATE, 0, stream, struct.pack(">I", 1 << 30)))

    def put():
        return client("Put", key=b"k", value=bytes(16000))["header"]["revision"]

    with socket.create_connection(("127.0.0.1", port), 60) as connection, Client(port) as client:
        file = connection.makefile("rb")
        connection.sendall(HELLO + frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, 0)))
        for stream in (1, 3, 5):
            connection.sendall(call(stream, b"Watch/Watch", field(1, field(1, b"k")), last=0))
        open_window(0)
        open_window(5)
        until("they watch", lambda: figures()["watches"] == 3)
        before, prompt = figures()["memory_bytes"], watch_replies(file, 5)
        assert next(prompt)["created"]
        written = []
        for count in range(500):
            written.append(put())
            assert revisions(next(prompt)) == written[-1:]
            if count == 50:
                open_window(1)
                late, heard = watch_replies(file, 1), []
                while len(heard) < len(written):
                    heard += revisions(next(late))
                assert heard == written
        now = figures()
        assert now["watches_behind"] == 1 and now["memory_bytes"] < before + (1 << 20), (before, now)
        open_window(3)
        later, heard = watch_replies(file, 3), []
        while len(heard) < len(written):
            heard += revisions(next(later))
        assert heard == written


def check_history_is_kept_short(port, redis_port):
    """It grows by the keys of DNS, while no client of etcd makes a call."""
    with Client(port) as client:
        first = client("Put", key=b"k")["header"]["revision"]
        redis = RedisClient(redis_port)
        for _ in range(200):
            assert redis("NAME.PUT /skydns/a 1") == "OK"
        try:
            raise AssertionError(client("Range", key=b"k", revision=first))
        except Refused as refusal:
            assert "compacted" in str(refusal)


def figures_of(port):
    """`lockstep status` gives a node only a second to answer."""
    status = [PROGRAM, "status", "-p", str(port), "-o", "json"]
    return until("a status", lambda: json.loads(subprocess.check_output(status))[0]["fronts"][0],
                 despite=subprocess.CalledProcessError)


def main():
    make_nodes_patient()
    port = free_ports(2)
    with tempfile.TemporaryDirectory() as root:
        command = ["env", "LOCKSTEP_ETCD_HISTORY=100", PROGRAM, "up", "--nodes", "1", "--port", str(port), "--no-http",
                   "--etcd-port", str(port + 1), "--log-size", "32mb", "--data", f"{root}/data"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as up:
            try:
                assert up.stdout is not None and any(line.startswith("etcd's API: ports") for line in up.stdout)
                check_frames(port + 1)
                check_messages(port + 1)
                check_slow_watchers(port + 1, lambda: figures_of(port))
                check_history_is_kept_short(port + 1, port)
            finally:
                up.terminate()


if __name__ == "__main__":
    main()
