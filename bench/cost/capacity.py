"""How much of a node's memory its data may take, and how much the full node then needs."""

import re
from collections.abc import Callable

from .servers import Bench, Client, Failure, System, wait_for_checkpoints

MIB = 1 << 20
VALUE_SIZE = 4000


def peak_mib(pid: int) -> float:
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return int(status.read().split("VmHWM:")[1].split()[0]) / 1024


def fill(bench: Bench, system: System, limit_mib: int) -> list[str]:
    figures = bench.figures([bench.options.program, "bench", "-q", "-p", str(system.port()), "-t", "fill", "-c", "16",
                             "-P", "16", "-d", str(VALUE_SIZE), "-k", str(limit_mib * MIB // 5 * 4 // VALUE_SIZE)])
    if figures["errors"] == 0:
        raise Failure(f"a node of {limit_mib} MiB has refused no write")
    wait_for_checkpoints(system)
    client = Client(system.port())
    data_mib = int(re.findall(r"used_memory_dataset:(\d+)", client.ask("INFO memory"))[0]) / MIB
    return [f"{limit_mib:,}", f"{client.ask('DBSIZE'):,}", f"{data_mib:,.0f}", f"{data_mib / limit_mib:.2f}",
            f"{max(map(peak_mib, system.pids())):,.0f}"]


def measure(bench: Bench, limited: Callable[[int], type[System]]) -> None:
    rows = []
    for limit_mib in bench.options.limits:
        bench.say(f"capacity: {limit_mib} MiB")
        with bench.running(limited(limit_mib)) as system:
            rows.append(fill(bench, system, limit_mib))
    bench.section(
        "The share of memory for data",
        f"One node is filled with values of {VALUE_SIZE:,} bytes until it replies with `-OOM`. The peak is that of its "
        "resident memory, with the checkpoints that the filling causes. All sizes are in MiB.",
        ["memory limit", "keys", "data", "data / limit", "peak"], rows)
