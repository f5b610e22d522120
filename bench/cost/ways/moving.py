"""import, export, backup and restore at one node, beside what Redis and Valkey do for the same purpose."""

import contextlib
import functools
import os
import random
import tempfile
from collections.abc import Callable

from ..mqtt import spawned
from ..servers import Bench, Client, Failure, System, pour, wait_while
from .common import Meter, compare

SIZE = 100000
LOOK_S = 0.005
# The commands that make the data. Each runs for its share of the size.
DATA = {"N strings (key)": ["SET key:######## ########" + random.Random(1).randbytes(46).hex()],
        "N hashes of four fields (key)": ["HSET key:######## name user:######## age 33 city Oslo seen ########"],
        "four values of N elements in all (element)": [
            "HSET hash field:######## value:########", "SADD set member:########", "RPUSH list element:########",
            "ZADD zset ######## member:########"]}


def serves(port: int, keys: int) -> bool:
    with contextlib.suppress(OSError, Failure):
        return bool(Client(port).ask("DBSIZE") == keys)
    return False


def loads(bench: Bench, kind: type[System], origin: type[System], free_port: Callable[[], int], meter: Meter) -> None:
    size, program = SIZE * meter.scale, bench.options.program
    for data, lines in DATA.items():
        timed = functools.partial(meter, size=size, with_tools=True)
        with tempfile.TemporaryDirectory(dir=bench.options.data) as folder, bench.running(kind) as system:
            meter.pids, client, at = system.pids(), Client(system.port()), ["-p", str(system.port())]
            dump, backup, restored = f"{folder}/dump.rdb", f"{folder}/backup", f"{folder}/restored"
            with bench.running(origin) as source:
                Client(source.port()).expect("CONFIG SET appendonly no repl-diskless-sync-delay 0", "OK")
                for line in lines:
                    pour(source.port(), line, range(size // len(lines)))
                keys = Client(source.port()).ask("DBSIZE")
                bench.output(["redis-cli", "-p", str(source.port()), "--rdb", dump])
                with timed(f"import of {data}"):
                    if kind is origin:
                        client.expect(f"REPLICAOF 127.0.0.1 {source.port()}", "OK")
                        wait_while(lambda: not serves(system.port(), keys) or client.is_saving(), "no sync", LOOK_S)
                    else:
                        bench.output([program, "import", dump, *at])
            if kind is origin:
                client.expect("REPLICAOF NO ONE", "OK")
                client.expect("CONFIG SET repl-diskless-sync-delay 0", "OK")
            else:
                client.expect("SAVE", "OK")
            for verb, words in ("export", ["export", dump]), ("backup", ["backup", "save", backup]):
                with timed(f"{verb} of {data}"):
                    bench.output(["redis-cli", *at, "--rdb", dump] if kind is origin else [program, *words, *at])
            port = free_port()
            with contextlib.ExitStack() as stack, timed(f"restore and start of {data}"):
                if kind is origin:
                    os.mkdir(restored)
                    bench.output(["dd", f"if={dump}", f"of={restored}/dump.rdb", "bs=1M", "conv=fsync"])
                    words = [os.readlink(f"/proc/{meter.pids[0]}/exe"), "--port", str(port), "--bind", "127.0.0.1",
                             "--dir", restored]
                else:
                    bench.output([program, "restore", backup, "--data", restored, "--nodes", "1"])
                    words = [program, "server", "--data", f"{restored}/node-1", "--listen", f"127.0.0.1:{port}"]
                meter.pids.append(stack.enter_context(spawned(*words)))
                wait_while(lambda: not serves(port, keys), "the restored server does not serve", LOOK_S)


def measure(bench: Bench, kinds: list[type[System]], free_port: Callable[[], int]) -> None:
    own, peer = kinds[0], kinds[-1]
    compare(bench, "Import, export, backup and restore",
            f"The processor time is that of one node and the tool. The peer is {peer.name.title()}. For an import it "
            "becomes a replica with an append-only file, and its master's time is not counted. For an export and a "
            "backup it answers `redis-cli --rdb`, and for a restore it starts from a synced copy of that file. "
            "The node writes a checkpoint after the import, so the later loads have no log to execute.",
            {kind.name: functools.partial(loads, bench, kind, peer, free_port) for kind in (own, peer)})
