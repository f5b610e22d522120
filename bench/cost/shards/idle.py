"""What an idle node of a sharded cluster keeps open and receives, as the cluster grows."""

import json
import os
import statistics
import time
from collections import Counter

from ..servers import Bench, Client, System, processor_us, wait_while
from .common import Kind, shard

SETTLE_S, MEASURE_S = 30, 5  # the load averages must decay before idle connections are closed
ROUND_S = 1.5
ESTABLISHED = "01"


def peer_connections(system: System, pid: int) -> int:
    folder = f"/proc/{pid}"
    own = {os.path.basename(os.path.realpath(f"{folder}/fd/{name}")) for name in os.listdir(f"{folder}/fd")}
    with open(f"{folder}/net/tcp", encoding="ascii") as table:
        rows = [line.split() for line in table]
    return sum(row[3] == ESTABLISHED and f"socket:[{row[9]}]" in own and
               not any(int(end.partition(":")[2], 16) in system.ports for end in row[1:3]) for row in rows)


def statuses(clients: list[Client]) -> dict[int, tuple[int, int, float]]:
    """By the node's id: its process, the messages that it has received, and the time."""
    found = {}
    for client in clients:
        status = json.loads(client.ask("LOCKSTEP STATUS"))
        found[status["node"]] = status["pid"], status["counters"]["messages_in"], time.monotonic()
    return found


def lacks_restore_point(client: Client) -> bool:
    """Until it has a restore point after its last write, a cluster goes on with rounds of markers. A hundred nodes on
    one machine need more time for a round than the default allows, so this asks as `backup save --hold 1s` does."""
    last_round = client.ask("BACKUP.OFFER 0")[6]
    client.ask(f"BACKUP.MARK {last_round + 1} 1000")
    time.sleep(ROUND_S)
    return bool(client.ask("BACKUP.OFFER 0")[7] == 0)


def rows_of(bench: Bench, system: System, shards: int) -> list[list[str]]:
    copies = Counter(node for each in shard(bench, system, "list") for node in each["members"])
    clients = [Client(port) for port in system.ports]
    listed = json.loads(clients[0].ask("MEMBER.LIST"))["nodes"]
    wait_while(lambda: lacks_restore_point(clients[0]), "no round of markers ends in time")
    time.sleep(SETTLE_S)
    before = statuses(clients)
    used_us = {node: processor_us(pid) for node, (pid, _, _) in before.items()}
    time.sleep(MEASURE_S)
    used_us = {node: processor_us(pid) - used_us[node] for node, (pid, _, _) in before.items()}
    after = statuses(clients)
    rows = []
    for role, follows in (("voters", False), ("learners", True)):
        nodes = [each["node"] for each in listed if each["follower"] == follows]
        columns: list[list[float]] = [
            [copies[node] for node in nodes], [peer_connections(system, after[node][0]) for node in nodes],
            [(after[node][1] - before[node][1]) / (after[node][2] - before[node][2]) for node in nodes]]
        if nodes:
            rows.append([f"{len(system.ports)} nodes, {shards} shards: {len(nodes)} {role}",
                         *(f"{statistics.median(column):.0f} ({max(column):.0f})" for column in columns),
                         f"{statistics.median(used_us[node] for node in nodes) / MEASURE_S / 1e4:.1f} %"])
    return rows


def measure(bench: Bench, kind: Kind) -> None:
    rows, most = [], bench.options.most_nodes
    sizes = [(3, 1000), (9, 18), (9, 72)]
    for nodes, shards in [size for size in sizes if size[0] <= most] + [(most, 2 * most)] * (most > 9):
        bench.say(f"shards-idle: {nodes} nodes, {shards} shards")
        with bench.running(kind(nodes, shards)) as system:
            rows += rows_of(bench, system, shards)
    bench.section(
        "Shards: idle nodes",
        f"Each cluster has been without commands for {SETTLE_S} s. The table shows the copies of shards that a node "
        f"hosts, its connections to other nodes, and during {MEASURE_S} s the messages that it receives per second and "
        "its share of a core. "
        "The figures are the median of the nodes, and the maximum in parentheses. Voters are the members of `default`, "
        "which all know each other; any other nodes are learners of that group.",
        ["cluster", "copies", "connections", "messages/s", "processor"], rows)
