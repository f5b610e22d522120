#!/usr/bin/python3
"""--threads in a real process: they read, parse, execute groups and write, and every answer is the right one.

That nothing else differs with them either is for src/front/resp/core/front_threads_test.c to show.
"""
import json
import os
import signal
import tempfile

from gateway_cluster import Process, works
from rights_client import Session
from support.ports import free_ports
from support.resp import encoded
from support.waiting import until

PREFIXES = ["", "a:", "b:", "c:"]
CLIENTS = 200
SLOW_COUNT = "for i = 1, 30000 do end return redis.call('incr', KEYS[1])"  # long enough for a thread to wake
FIGURES = ["threaded_transfers", "threaded_commands", "threaded_groups"]


def pipeline(key):
    commands = [["INCR", key], ["EVAL", SLOW_COUNT, "1", key], ["SELECT", "1"], ["INCR", key], ["SELECT", "0"],
                ["MULTI"], ["GET", key], ["EXEC"], ["LPOP", key], ["EXISTS", key, *[f"{key}:none"] * 300]]
    return b"".join(map(encoded, commands))


def exercise(server, port):
    until("the node serves", lambda: works(port))
    admin = Session(port)
    for prefix in PREFIXES[1:]:
        admin.expect(f"GROUP.CREATE {prefix[0]} PROTOCOL raft PREFIX {prefix}", "OK")
        until("the group serves", lambda prefix=prefix: works(port, prefix + "works"))
    clients = [(Session(port), pipeline(f"{PREFIXES[place % len(PREFIXES)]}{place}")) for place in range(CLIENTS)]
    rounds = 0

    def all_was_shared():
        nonlocal rounds
        server.signal(signal.SIGSTOP)  # so that all are ready at once
        for client, commands in clients:
            client.socket.sendall(commands)
        server.signal(signal.SIGCONT)
        rounds += 1
        for client, _ in clients:
            answers = [client.read() for _ in range(10)]
            assert answers[:8] == [2 * rounds - 1, 2 * rounds, "OK", rounds, "OK", "OK", "QUEUED", [str(2 * rounds)]]
            assert answers[8].startswith("-WRONGTYPE") and answers[9] == 1, answers
        way = json.loads(admin("LOCKSTEP STATUS"))["way"]
        print({name: way[name] for name in FIGURES})
        return rounds >= 2 and all(way[name] > 0 for name in FIGURES)

    until("other threads have done some of each kind of work", all_was_shared)
    assert f"cmdstat_incr:calls={3 * rounds * CLIENTS}," in admin("INFO commandstats")  # those of scripts among them
    server.signal(signal.SIGTERM)
    assert server.process.wait(30) == 0


def main():
    with tempfile.TemporaryDirectory(prefix="lockstep-threads-") as root:
        port = free_ports(1)
        server = Process(os.path.join(root, "log"), "server", "--listen", f"127.0.0.1:{port}", "--data",
                         os.path.join(root, "data"), "--threads", "4").start()
        try:
            exercise(server, port)
        finally:
            server.kill()
            with open(server.log, encoding="utf-8") as log:
                print(log.read())


if __name__ == "__main__":
    main()
