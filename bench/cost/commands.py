"""The default list of redis-benchmark: is any command further from Redis than SET and GET are?"""

import statistics
import subprocess

from .servers import PATIENCE_S, Bench, Client, Failure, System

TESTS = ("PING_INLINE PING_MBULK SET GET INCR LPUSH RPUSH LPOP RPOP SADD HSET SPOP ZADD ZPOPMIN LRANGE_100 LRANGE_300 "
         "LRANGE_500 LRANGE_600 MSET").split()
PUSH_OF = {"LPOP": "LPUSH", "RPOP": "RPUSH"}  # as many pops as pushes, so that none finds the list empty
PIPELINES = (1, 16)
CONNECTIONS = 50
TURNS_A_POINT = 12

Rates = dict[str, list[list[float]]]  # by test and round, of both systems


def rate(port: int, test: str, pipeline: int, count: int) -> float:
    run = subprocess.run(["redis-benchmark", "-h", "127.0.0.1", "-p", str(port), "-c", str(CONNECTIONS), "-t", test,
                          "-P", str(pipeline), "-n", str(count), "--csv"],
                         capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    if run.returncode != 0:
        raise Failure(f"redis-benchmark -t {test}: {run.stderr.strip()}")
    # Its clock counts milliseconds: a shorter run has the rate "inf".
    return min(float(run.stdout.splitlines()[-1].split('","')[1]), count * 1e3)


def rounds(bench: Bench, ports: list[int], pipeline: int) -> Rates:
    """Round 0 only finds how many requests fill a turn."""
    batch = CONNECTIONS * pipeline
    counts = dict.fromkeys(TESTS, 1000 + 3 * batch)
    rates: Rates = {test: [] for test in TESTS}
    for number in range(bench.options.rounds + 1):
        bench.say(f"commands, pipeline {pipeline}, round {number}")
        for port in ports:
            Client(port).ask("FLUSHALL")
        order = ports if number % 2 == 0 else ports[::-1]
        for test in TESTS:
            found = {port: rate(port, test, pipeline, counts[PUSH_OF.get(test, test)]) for port in order}
            rates[test].append([found[port] for port in ports])
        for test in TESTS:
            count = statistics.harmonic_mean(rates[test][-1]) * bench.options.seconds / TURNS_A_POINT
            counts[test] = int(max(count, 1000) / batch + 1) * batch
    return {test: pairs[1:] for test, pairs in rates.items()}


def cells(rates: Rates, test: str) -> list[str]:
    def ratio(name: str) -> float:
        return statistics.median(own / other for own, other in rates[name])

    yardstick = "GET" if test.startswith(("PING", "GET", "LRANGE")) else "SET"
    medians = [f"{statistics.median(each):,.0f}" for each in zip(*rates[test])]
    return medians + [f"{ratio(test):.2f}", f"{ratio(test) / ratio(yardstick):.2f}"]


def measure(bench: Bench, kinds: list[type[System]]) -> None:
    with bench.running(kinds[0]) as own, bench.running(kinds[1]) as other:
        # A rewrite would go on in lockstep's turns.
        Client(other.port()).ask("CONFIG SET auto-aof-rewrite-percentage 0")
        found = [rounds(bench, [own.port(), other.port()], pipeline) for pipeline in PIPELINES]
    bench.section("The commands of redis-benchmark",
                  f"The table shows requests per second of redis-benchmark's default tests over {CONNECTIONS} "
                  "connections, without and with pipelining. lockstep runs three nodes, and Redis is one server with "
                  f"`appendfsync always`. The two alternate for {bench.options.rounds} runs of about "
                  f"{bench.options.seconds / TURNS_A_POINT:.2f} s, and the figures are medians. *Relative* divides a "
                  "write's ratio by that of SET, and a read's by that of GET. In these tests SADD, SPOP, ZADD and "
                  "ZPOPMIN change nothing, so neither system writes them to disk.",
                  ["command"] + [cell for pipeline in PIPELINES
                                 for cell in (f"lockstep, -P {pipeline}", "redis", "ratio", "relative")],
                  [[test] + [cell for rates in found for cell in cells(rates, test)] for test in TESTS])
