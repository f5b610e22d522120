"""What a command costs as keys, groups and members become more."""

import json
import operator
import re
import statistics
import time
from collections.abc import Callable
from typing import Any, NamedTuple, Protocol, cast

from .servers import Bench, Client, Failure, System, processor_us, wait_for_checkpoints
from .shards.common import new_seed

LOADS = [("set", 1), ("set", 64), ("get", 64)]  # and their connections
GROUPS = (0, 16, 100, 1024)  # beside default, as far as a cluster takes them
MEMBERS = (3, 5, 7, 9)
TURNS = 10
TURN_PART = 1 / 10  # of --seconds
MEMBER_KEYS = 100000
SETTLE_S = 4  # for the round of markers behind the last write


class Cluster(System, Protocol):
    def rows(self) -> list[dict[str, Any]]:
        """The nodes as `lockstep status` shows them."""


Kind = Callable[[int], type[Cluster]]  # of so many nodes


def load(bench: Bench, port: int, name: str, connections: int, keys: int, *more: str) -> dict[str, float]:
    figures = bench.figures([bench.options.program, "bench", "-p", str(port), "-t", name, "-c", str(connections),
                             "-k", str(keys), "-q", *more])
    if figures["errors"] > 0 or figures["replies"] == 0:
        raise Failure(f"{name}: {figures['errors']:.0f} errors in {figures['replies']:.0f} answers")
    return figures


def turn(bench: Bench, port: int, name: str, connections: int, keys: int) -> dict[str, float]:
    return load(bench, port, name, connections, keys, "-s", str(bench.options.seconds * TURN_PART), *new_seed())


# ---- beside a cluster that does not grow ----

HEAD = [f"{name.upper()}, {count}" for name, count in LOADS]
METHOD = ("The table shows the median latency at the leader of three nodes over 1 or 64 connections, relative to a "
          f"second cluster that has one key in one group. The two clusters alternate for {TURNS} runs.")


def compare(bench: Bench, grown: System, keys: int, least: System) -> list[str]:
    own, other = grown.port(), least.port()
    cells = []
    for name, count in LOADS:
        pairs = []
        for number in range(TURNS):
            order = [(own, keys), (other, 1)][::1 if number % 2 else -1]
            found = {port: turn(bench, port, name, count, among)["p50"] for port, among in order}
            pairs.append((found[own], found[other]))
        cells.append(f"{statistics.median(p50 / base for p50, base in pairs):.2f}")
    return cells


def more_keys(bench: Bench, system: System, least: System) -> None:
    most, rows = bench.options.most_keys, []
    for keys in sorted({1, max(most // 10, 1), max(most, 1)}):
        bench.say(f"growth: keys: {keys:,}")
        load(bench, system.port(), "fill", 16, keys, "-P", "512")
        wait_for_checkpoints(system)
        cells = compare(bench, system, keys, least)
        rows.append([f"{keys:,}", *cells, f"{system.resident_mib():,.0f}" if keys == most else ""])
    wait_for_checkpoints(system)
    for port in system.ports:
        Client(port).ask("BGSAVE")
    during = compare(bench, system, most, least)
    if Client(system.port()).is_saving():
        rows.append([f"{most:,}, in a checkpoint", *during, f"{system.resident_mib():,.0f}"])
    bench.section(
        "More keys",
        f"{METHOD} Values have 100 bytes, and the load draws from all keys. MiB is the resident memory of one node. "
        "All nodes write their checkpoints at the same time, which slows both clusters because they share the cores "
        "and the disk.",
        ["keys", *HEAD, "MiB"], rows)


def add_groups(port: int, count: int, goal: int) -> int:
    """How many there are then: fewer than the goal if that is the limit, which the refusal names."""
    client = Client(port)
    for number in range(count, goal):
        try:
            client.expect(f"GROUP.CREATE g{number} PROTOCOL raft PREFIX g{number}:", "OK")
        except Failure as refusal:
            if (limit := re.search(r"at most (\d+) groups", str(refusal))) is None:
                raise
            goal = int(limit.group(1))
            break
    for number in range(count, goal):  # not at once: a new group elects first
        client.expect(f"SET g{number}:ready 1", "OK")
    return goal


def idle_messages(bench: Bench, system: System) -> float:
    """That all nodes together send in a second."""
    def sent() -> tuple[int, float]:
        nodes = [json.loads(Client(port).ask("LOCKSTEP STATUS")) for port in system.ports]
        return sum(node["counters"]["messages_out"] for node in nodes), time.monotonic()

    def rate() -> float:
        first, begin = sent()
        time.sleep(bench.options.seconds / 3)
        last, end = sent()
        return (last - first) / (end - begin)

    time.sleep(SETTLE_S)
    rates = [rate() for _ in range(7)]
    bench.say(f"growth: idle messages per second: {', '.join(f'{each:.0f}' for each in rates)}")
    return statistics.median(rates)


def more_groups(bench: Bench, system: System, least: System) -> None:
    rows: list[list[str]] = []
    count, added_mib, without = 0, 0.0, 0.0
    for goal in GROUPS:
        before_mib, before = system.resident_mib(), count
        count = add_groups(system.port(), count, goal)
        if count == before and rows:
            break
        bench.say(f"growth: {count:,} groups beside default")
        messages = idle_messages(bench, system)
        added_mib += system.resident_mib() - before_mib  # not what the loads add
        if count == 0:
            without = messages
        idle = [f"{added_mib * 1024 / count:,.0f}", f"{max(messages - without, 0) / count:,.2f}"] if count else ["", ""]
        rows.append([f"{count:,}", *compare(bench, system, 1, least), *idle])
    bench.section(
        "More groups",
        f"{METHOD} The load goes to `default`. The other groups run Raft, hold one key each, and are idle. The last "
        "two columns show what each of them adds: resident memory at one node, and messages per second among all "
        "nodes (the median of seven intervals).",
        ["idle groups", *HEAD, "KiB", "messages"], rows)


# ---- members ----

class Cost(NamedTuple):
    """Of a SET, in microseconds."""
    p50: float
    leader: float
    followers: float  # together


def cost(bench: Bench, system: Cluster, connections: int) -> Cost:
    port = system.port()
    pids = [row["pid"] for row in sorted(system.rows(), key=operator.itemgetter("node"))]
    turns = []
    for _ in range(TURNS):
        before = [processor_us(pid) for pid in pids]
        figures = turn(bench, port, "set", connections, MEMBER_KEYS)
        spent = [(processor_us(pid) - begin) / figures["replies"] for pid, begin in zip(pids, before)]
        leader = spent[system.ports.index(port)]
        turns.append(Cost(figures["p50"], leader, sum(spent) - leader))
    return Cost._make(statistics.median(column) for column in zip(*turns))


def more_members(bench: Bench, kind: Kind) -> None:
    def costs(system: System) -> list[Cost]:
        bench.say(f"growth: a cluster of {len(system.ports)}")
        load(bench, system.port(), "fill", 16, MEMBER_KEYS, "-P", "512")
        return [cost(bench, cast(Cluster, system), connections) for connections in (64, 1)]

    with bench.running(kind(1)) as system:
        alone = costs(system)[1]
        trip = statistics.median(turn(bench, system.ports[0], "get", 1, 1)["p50"] for _ in range(TURNS))
    found = []
    for count in MEMBERS:
        with bench.running(kind(count)) as system:
            many, one = costs(system)
        modelled = alone.p50 + trip + one.leader - alone.leader
        found.append([many.leader, many.leader + many.followers, one.leader, one.p50, modelled])
    rows = [[str(count), *(f"{own / least:.2f}" for own, least in zip(figures, found[0]))]
            for count, figures in zip(MEMBERS[1:], found[1:])]
    bench.section(
        "More members",
        "The table shows the cost of a SET under Raft over 64 connections and over 1, relative to a cluster of "
        "three. All nodes share the cores and the disk, and in this and the next two tables they run with "
        "`--poll-time 0`. The last column is a model of nodes on separate machines, not a measurement. There the "
        "followers work in parallel, so a SET takes as long as on a single node, plus one round trip, plus the "
        "leader's additional processor time. The model leaves out the delay of the network.",
        ["members", "leader CPU, 64", "total CPU, 64", "leader CPU, 1", "p50, 1", "p50, 1, modelled"], rows)


def measure(bench: Bench, kind: Kind) -> None:
    more_members(bench, kind)
    with bench.running(kind(3)) as least:
        for grow in (more_groups, more_keys):  # the disk is slow for a while after the files of many keys are removed
            with bench.running(kind(3)) as system:
                grow(bench, system, least)
