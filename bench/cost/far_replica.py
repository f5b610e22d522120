"""A cluster of one with a read replica, and a relay between them that makes each round trip take a given time."""

import asyncio
import os
import socket
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress

from .servers import Bench, Client, Failure, wait_while
from .shards.common import load

HOST = "127.0.0.1"


async def carry(source: asyncio.StreamReader, sink: asyncio.StreamWriter, delay_s: float) -> None:
    loop = asyncio.get_running_loop()
    with suppress(OSError):
        while piece := await source.read(1 << 18):
            loop.call_later(delay_s, sink.write, piece)
    loop.call_later(delay_s, sink.close)


def relay(target: int, round_trip_s: float) -> int:
    """Returns the port of a relay to that one. It lasts as long as this process."""
    listener = socket.create_server((HOST, 0))

    async def connect(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            far_reader, far_writer = await asyncio.open_connection(HOST, target)
        except OSError:
            writer.close()
            return
        await asyncio.gather(carry(reader, far_writer, round_trip_s / 2), carry(far_reader, writer, round_trip_s / 2))

    async def serve() -> None:
        await (await asyncio.start_server(connect, sock=listener)).serve_forever()

    threading.Thread(target=lambda: asyncio.run(serve()), daemon=True).start()
    return int(listener.getsockname()[1])


def answer_of(port: int, line: str) -> object:
    with suppress(OSError, Failure):
        return Client(port).ask(line)
    return None


@contextmanager
def running(bench: Bench, round_trip_s: float) -> Iterator[int]:
    """Gives the replica's port, once it has the keys that a load reads."""
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(dir=bench.options.data))
        with ExitStack() as held:
            voter, voter_peer, replica, replica_peer = (
                int(held.enter_context(socket.create_server((HOST, 0))).getsockname()[1]) for _ in range(4))
            to_voter, to_replica = relay(voter_peer, round_trip_s), relay(replica_peer, round_trip_s)

        def start(node: int, port: int, peer_port: int, *more: str) -> None:
            command = [bench.options.program, "server", "--id", str(node), "--listen", f"{HOST}:{port}",
                       "--peer-listen", f"{HOST}:{peer_port}", "--data", os.path.join(folder, str(node)), *more]
            stack.callback(stack.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL)).kill)

        start(1, voter, voter_peer, "--init", "--peers", f"1={HOST}:{to_voter}")
        wait_while(lambda: answer_of(voter, "DEL ready") != 0, "the voter has not started")
        load(bench, voter, "fill", 16, 16)
        Client(voter).ask(f"MEMBER.ADMIT 2 {HOST}:{to_replica} REPLICA")
        start(2, replica, replica_peer, "--join", f"{HOST}:{voter}", "--replica")
        wait_while(lambda: answer_of(replica, "DBSIZE") != answer_of(voter, "DBSIZE"), "the replica is not filled")
        yield replica
