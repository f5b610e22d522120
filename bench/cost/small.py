"""Memory for many small values of each type."""

from .servers import Bench, Client, System, pour, wait_for_checkpoints

KEY = "key:########"
VALUES = {
    "string, 16 bytes": f"SET {KEY} value-of########",
    "list, 4 elements": f"RPUSH {KEY} first second third e########",
    "hash, 3 fields": f"HSET {KEY} name user######## city Lisbon visits 42",
    "set, 4 words": f"SADD {KEY} red green blue m########",
    "set, 4 integers": f"SADD {KEY} 7 300 4000 1########",
    "sorted set, 3 members": f"ZADD {KEY} 1 first 2.5 second 1700000000 m########",
    "stream, 1 entry": f"XADD {KEY} * sensor s######## value 21",
    "HyperLogLog, 3 elements": f"PFADD {KEY} first second e########",
}


def weigh(system: System, line: str, count: int) -> tuple[float, float]:
    """MiB in the end, and bytes for each key of the second half, which leaves out what a server needs anyway."""
    port = system.port()
    if system.name == "redis":
        Client(port).ask("CONFIG SET appendonly no")
    sizes = []
    for half in (range(count // 2), range(count // 2, count)):
        pour(port, line, half)
        wait_for_checkpoints(system)
        sizes.append(system.resident_mib())
    Client(port).expect("DBSIZE", count)
    return sizes[1], (sizes[1] - sizes[0]) * 2 ** 20 / len(half)


def measure(bench: Bench, kinds: list[type[System]]) -> None:
    rows = []
    for name, line in VALUES.items():
        bench.say(f"types: {name}")
        found = []
        for kind in kinds:
            with bench.running(kind) as system:
                found.append(weigh(system, line, bench.options.million))
        rows.append([name])
        for own, other in zip(*found):
            rows[-1] += [f"{own:,.0f}", f"{other:,.0f}", f"{own / other:.2f}" if other > 0 else ""]
    bench.section("Memory of small values",
                  f"One fresh server holds {bench.options.million:,} keys with names of {len(KEY)} bytes. The table "
                  "shows its resident memory, and its growth per key while the second half of the keys was written. "
                  "Redis' append-only file is off, and lockstep's log is on. "
                  "A stream with one entry is Redis' worst case, because "
                  "it reserves 4 KiB (`stream-node-max-bytes`) that further entries would fill.",
                  ["value", "lockstep, MiB", "redis", "ratio", "lockstep, bytes a key", "redis", "ratio"], rows)
