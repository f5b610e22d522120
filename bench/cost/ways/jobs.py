"""A queue at one node of lockstep, beside a stream with a consumer group at Redis and Valkey."""

import functools
import re
from collections.abc import Iterable
from itertools import islice

from ..servers import Bench, Client, Failure, System, encode
from .common import Meter, compare

MESSAGES, PIPELINE = 20000, 500
BODY = "v" * 100
END = b"the-end-of-the-pipeline"


def pipelines(lines: Iterable[str]) -> list[bytes]:
    rest = map(functools.cache(encode), lines)
    return [each + b"ECHO " + END + b"\r\n" for each in iter(lambda: b"".join(islice(rest, PIPELINE)), b"")]


def timed(meter: Meter, load: str, client: Client, lines: Iterable[str]) -> str:
    """Returns the replies, since parsing them would leave the server waiting."""
    requests, replies = pipelines(lines), bytearray()
    with meter(load, MESSAGES * meter.scale):
        for request in requests:
            client.socket.sendall(request)
            while more := client.socket.recv(1 << 18):
                replies += more
                if replies.endswith(END + b"\r\n"):
                    break
    if replies.count(END) != len(requests) or re.search(rb"(?m)^-", replies):
        raise Failure(f"{load}: an error among the replies")
    return replies.decode()


def loads(bench: Bench, kind: type[System], meter: Meter) -> None:
    count = MESSAGES * meter.scale
    with bench.running(kind) as system:
        meter.pids, client = system.pids(), Client(system.port())
        if kind.name == "lockstep":
            put, take, ends = f"QUEUE.PUT jobs {BODY}", "QUEUE.POLL jobs LEASE 600000", ["QUEUE.ACK jobs {}"]
            receipt = r"\*6\r\n\$\d+\r\n(\S+)"
        else:
            client.expect("XGROUP CREATE jobs all $ MKSTREAM", "OK")
            put, take = f"XADD jobs * job {BODY}", "XREADGROUP GROUP all worker COUNT 1 STREAMS jobs >"
            ends = ["XACKDEL jobs all IDS 1 {}"] if kind.name == "redis" else ["XACK jobs all {}", "XDEL jobs {}"]
            receipt = r"\n(\d+-\d+)\r"
        timed(meter, "N messages are put (message)", client, [put] * count)
        receipts = re.findall(receipt, timed(meter, "they are all taken (message)", client, [take] * count))
        if len(receipts) != count:
            raise Failure(f"{kind.name} gives {len(receipts)} of {count} messages")
        timed(meter, "they are acknowledged and deleted (message)", client,
              (line.format(each) for each in receipts for line in ends))


def measure(bench: Bench, kinds: list[type[System]]) -> None:
    compare(bench, "Queues beside streams",
            f"One client sends pipelines of {PIPELINE} commands to one node. The peer is a stream with a consumer "
            "group at Redis or Valkey, which sync their logs too. A stream has no leases, priorities or dead letters.",
            {kind.name: functools.partial(loads, bench, kind) for kind in kinds})
