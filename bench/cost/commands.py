"""The default list of redis-benchmark: is any command further from a single server than SET and GET are?"""

import statistics
import subprocess
from collections.abc import Callable
from contextlib import ExitStack

from .servers import PATIENCE_S, Bench, Client, Failure, System

TESTS = ("PING_INLINE PING_MBULK SET GET INCR LPUSH RPUSH LPOP RPOP SADD HSET SPOP ZADD ZPOPMIN LRANGE_100 LRANGE_300 "
         "LRANGE_500 LRANGE_600 MSET").split()
PUSH_OF = {"LPOP": "LPUSH", "RPOP": "RPUSH"}  # as many pops as pushes, so that none finds the list empty
PIPELINES = (1, 16)
CONNECTIONS = 50
TURNS_A_POINT = 12
VALUE_SIZE = 3  # of redis-benchmark
OF_THE_FLOOR = ("SET", "GET")

Rates = dict[str, dict[str, list[float]]]  # by test, system and round


def rate(port: int, test: str, pipeline: int, count: int) -> float:
    run = subprocess.run(["redis-benchmark", "-h", "127.0.0.1", "-p", str(port), "-c", str(CONNECTIONS), "-t", test,
                          "-P", str(pipeline), "-n", str(count), "--csv"],
                         capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    if run.returncode != 0:
        raise Failure(f"redis-benchmark -t {test}: {run.stderr.strip()}")
    # Its clock counts milliseconds: a shorter run has the rate "inf".
    return min(float(run.stdout.splitlines()[-1].split('","')[1]), count * 1e3)


def rounds(bench: Bench, ports: dict[str, int], pipeline: int) -> Rates:
    """Round 0 only finds how many requests fill a turn."""
    batch = CONNECTIONS * pipeline
    counts = dict.fromkeys(TESTS, 1000 + 3 * batch)
    rates: Rates = {test: {name: [] for name in ports if name != "floor" or test in OF_THE_FLOOR} for test in TESTS}
    for number in range(bench.options.rounds + 1):
        bench.say(f"commands, pipeline {pipeline}, round {number}")
        for name in ports.keys() - {"floor"}:
            Client(ports[name]).ask("FLUSHALL")
        for test, found in rates.items():
            for name in found if number % 2 == 0 else reversed(found):
                found[name].append(rate(ports[name], test, pipeline, counts[PUSH_OF.get(test, test)]))
        for test, found in rates.items():
            mean = statistics.harmonic_mean([each[-1] for each in found.values()])
            counts[test] = int(max(mean * bench.options.seconds / TURNS_A_POINT, 1000) / batch + 1) * batch
    return {test: {name: each[1:] for name, each in found.items()} for test, found in rates.items()}


def faster_single(found: dict[str, list[float]]) -> list[float]:
    return max((each for name, each in found.items() if name not in ("lockstep", "floor")), key=statistics.median)


def cells(rates: Rates, test: str, system: str) -> list[str]:
    def ratio(name: str, whose: str) -> float:
        return statistics.median(own / other for own, other in zip(rates[name][whose], faster_single(rates[name])))

    yardstick = "GET" if test.startswith(("PING", "GET", "LRANGE")) else "SET"
    medians = [f"{statistics.median(each):,.0f}" for each in (rates[test][system], faster_single(rates[test]))]
    return medians + [f"{ratio(test, system):.2f}", f"{ratio(test, system) / ratio(yardstick, 'lockstep'):.2f}"]


def measure(bench: Bench, lockstep: type[System], singles: list[type[System]],
            floor_for: Callable[[int, int], type[System]]) -> None:
    with ExitStack() as stack:
        ports = {kind.name: stack.enter_context(bench.running(kind)).port()
                 for kind in (lockstep, floor_for(VALUE_SIZE, 1), *singles)}
        for kind in singles:  # a rewrite would go on in the others' turns
            Client(ports[kind.name]).ask("CONFIG SET auto-aof-rewrite-percentage 0")
        found = [rounds(bench, ports, pipeline) for pipeline in PIPELINES]
    rows = [(test, test, "lockstep") for test in TESTS]
    rows += [(f"{test}, baseline", test, "floor") for test in OF_THE_FLOOR]
    bench.section("The commands of redis-benchmark",
                  f"The table shows requests per second of redis-benchmark's default tests over {CONNECTIONS} "
                  "connections, without and with pipelining. lockstep runs three nodes. *Single* is one Redis or one "
                  "Valkey with `appendfsync always`, whichever is faster in that test. The last rows have the "
                  "[baseline](#a-minimal-baseline) in lockstep's place. The systems alternate for "
                  f"{bench.options.rounds} runs of about {bench.options.seconds / TURNS_A_POINT:.2f} s, and the "
                  "figures are medians. *Ratio* is the median of the runs' ratios, so it can differ from the ratio of "
                  "the two columns. *Relative* is that ratio divided by the one of SET for a write, or of GET for a "
                  "read. In these tests SADD, SPOP, ZADD and ZPOPMIN change nothing, so no system writes "
                  "them to disk. Each test uses a single key, and values have "
                  f"{VALUE_SIZE} bytes. Redis and Valkey do not rewrite their logs here, while lockstep writes its "
                  "checkpoints as usual.",
                  ["command"] + [cell for pipeline in PIPELINES
                                 for cell in (f"lockstep, -P {pipeline}", "single", "ratio", "relative")],
                  [[name] + [cell for rates in found for cell in cells(rates, test, system)]
                   for name, test, system in rows])
