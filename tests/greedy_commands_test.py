#!/usr/bin/python3
# test: long --protocol raft
# test: extra --protocol pbft
"""Commands that ask for too much memory or time fail alike on all nodes, and the cluster goes on.

Each node may use 256 MiB. The test reads the most that a node has ever had resident, which is what a container counts.
"""
import concurrent.futures
import sys
import tempfile

import redis

from gateway_cluster import connect, works
from members_cluster import OPTIONS, Cluster, Line, ask
from support.waiting import until

MIB = 1 << 20
LIMIT = 256 * MIB
ENDLESS = "redis.call('set', 'half', 1) while true do redis.call('bitcount', 'bits') end"


def memory(node, field):
    with open(f"/proc/{node.process.pid}/status") as status:
        return next(int(line.split()[1]) << 10 for line in status if line.startswith(field))


def answers(line, commands):
    for command in commands:
        line.send(*command)
    return [answer(line) for _ in commands]


def answer(line):
    try:
        return line.read()
    except redis.ResponseError as error:
        return f"{type(error).__name__}: {error}"


def is_refused(text):
    return isinstance(text, str) and ("memory allows" in text or "more memory" in text)


def refuses_what_is_too_large(port):
    line = Line(port)
    assert is_refused(ask(port, "SETBIT", "k", 4294967295, 1))
    bitmaps = [("SETBIT", f"day:{day}", 8 * 50 * MIB, 1) for day in range(3)]
    assert is_refused(answers(line, [("MULTI",), *bitmaps, ("EXEC",)])[-1])
    assert ask(port, "DBSIZE") == 0
    assert ask(port, "CONFIG", "SET", "script-max-memory", "1gb") == "OK"
    assert is_refused(ask(port, "EVAL", "local t = {} for i = 1, 1e9 do t[i] = string.rep('x', 1e5) .. i end", 0))


def groups_share_the_memory(port, node, protocol):
    prefixes = ["", "a:", "b:"]
    for prefix in prefixes[1:]:
        assert ask(node.port, "GROUP.CREATE", prefix[0], "PROTOCOL", protocol, "PREFIX", prefix) == "OK"
    for prefix in prefixes:
        until(f"the group of '{prefix}' serves", lambda: works(port, prefix + "works"))
    # Each can have most of it, when the others have given it back.
    for prefix in prefixes:
        got = ask(port, "SETRANGE", prefix + "big", 100 * MIB, "x")
        assert got == 100 * MIB + 1, got
        assert ask(port, "DEL", prefix + "big") == 1
    # A refusal ends as soon as another group has freed memory.
    line, wish = Line(port), ("SETRANGE", "b:big", 80 * MIB, "x")
    assert line.ask("SETRANGE", "a:big", 80 * MIB, "x") == 80 * MIB + 1
    assert is_refused(answers(line, [wish])[0])
    assert (line.ask("DEL", "a:big"), line.ask(*wish), line.ask("DEL", "b:big")) == (1, 80 * MIB + 1, 1)
    lines = [Line(port) for _ in range(30)]
    for number, line in enumerate(lines):
        line.send("SETRANGE", f"{prefixes[number % 3]}big:{number}", 30 * MIB, "x")
    got = [answer(line) for line in lines]
    assert 1 <= got.count(30 * MIB + 1) <= 5 and all(is_refused(text) or text == 30 * MIB + 1 for text in got), got
    for number in range(30):
        ask(port, "DEL", f"{prefixes[number % 3]}big:{number}")


def large_values_come_at_all_nodes_at_once(ports):
    """More than there is room for, so that the last ones meet full nodes."""
    def store(number):
        try:
            return connect(ports[number % len(ports)], 60).set(f"value:{number}", bytes(10 * MIB))
        except (redis.ResponseError, redis.ConnectionError):  # one that is refused while it arrives ends its connection
            return False
    with concurrent.futures.ThreadPoolExecutor(18) as pool:
        stored = list(pool.map(store, range(18)))
    assert any(stored) and not all(stored), stored
    assert ask(ports[0], "DEL", *(f"value:{number}" for number in range(18))) >= sum(stored)


def others_get_between_endless_scripts(port):
    """Whoever waits behind a pipeline of them is served long before its end."""
    greedy, modest, count = Line(port), connect(port, 40), 8
    assert ask(port, "SETRANGE", "bits", MIB, "x") == MIB + 1
    for _ in range(count):
        greedy.send("EVAL", ENDLESS, 0)
    first = answer(greedy)
    assert "over its budget" in first, first
    greedy.send("INCR", "behind")
    # One command, because on an overloaded machine each script causes an election, and a read may wait for them all.
    assert modest.eval("return {redis.call('incr', 'between'), redis.call('exists', 'behind')}", 0) == [1, 0]
    assert all("over its budget" in answer(greedy) for _ in range(count - 1)) and answer(greedy) == 1
    ended = answers(greedy, [("MULTI",), *[("EVAL", ENDLESS, 0)] * 60, ("EXEC",)])[-1]
    assert "over its budget" in ended and not modest.exists("half"), ended


def main():
    protocol = sys.argv[sys.argv.index("--protocol") + 1]
    OPTIONS.extend(["--memory-limit", str(LIMIT), "--disk-limit", "1mb", "--threads", "2"])
    with tempfile.TemporaryDirectory(prefix="lockstep-greedy-") as root:
        cluster = Cluster(root, protocol)
        try:
            cluster.found(4 if protocol == "pbft" else 3, gateway=protocol == "pbft")
            nodes = list(cluster.nodes.values())
            port = cluster.gateway.port if protocol == "pbft" else nodes[1].port
            assert ask(port, "FLUSHALL") == "OK"
            refuses_what_is_too_large(port)
            large_values_come_at_all_nodes_at_once([port] if protocol == "pbft" else [node.port for node in nodes])
            groups_share_the_memory(port, nodes[0], protocol)
            others_get_between_endless_scripts(port)
            for restarted in False, True:
                peaks = [memory(node, "VmHWM") for node in nodes]
                print(f"{'after a restart' if restarted else 'at first'}: at most {max(peaks) // MIB} MiB")
                assert max(peaks) < LIMIT, peaks
                until("freed memory has gone back", lambda: all(memory(node, "VmRSS") < LIMIT / 4 for node in nodes))
                if not restarted:
                    for node in nodes:
                        node.kill()
                    cluster.start(*nodes)
                assert ask(nodes[0].port, "GET", "between") == "1"
        finally:
            for process in cluster.processes:
                process.kill()


if __name__ == "__main__":
    main()
