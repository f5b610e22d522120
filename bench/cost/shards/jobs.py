"""What a job of a real queue costs the nodes: without shards, with shards, and once the balancer has gathered it."""

import contextlib
import itertools
import json
import select
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import NamedTuple

from ..servers import PATIENCE_S, Bench, Client, Failure, System, encode, processor_us
from .common import Kind, shard, wait_until_quiet

SOURCE = Path(__file__).resolve().parents[3]
PROGRAMS = SOURCE / "bench" / "jobs"
SHARDS, IDLE_WORKERS = 12, 100
NAMES = ("default", "high", "low", "mail", "orders", "images", "reports", "webhooks")
BACKLOGS = (10, 20000)
JOBS_A_SECOND = 4  # of --seconds, for each name and node
GATHERING_S = 60

Work = Callable[[str, int], None]  # runs so many jobs of the queue with that name


class Program(NamedTuple):
    title: str
    command: Sequence[object]  # but for the port
    prefix: str
    backlog: dict[str, str]  # for each list of a queue, the element that a waiting job has in it


@contextlib.contextmanager
def running(program: Program, port: int) -> Iterator[Work]:
    def work(name: str, count: int) -> None:
        assert process.stdin is not None and process.stdout is not None
        print(name, count, file=process.stdin, flush=True)
        answer = process.stdout.readline() if select.select([process.stdout], [], [], PATIENCE_S)[0] else "no answer"
        if answer != "done\n":
            raise Failure(f"{program.title}: {answer.strip() or 'the program has ended'}")

    with subprocess.Popen([*map(str, program.command), str(port)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as process:
        try:
            yield work
        finally:
            process.kill()


@contextlib.contextmanager
def idle_workers(system: System) -> Iterator[list[Work]]:
    """Each waits on three lists, and waits again when it has got a job. There is a producer at each node."""
    lists = [f"queues:idle:{name}" for name in NAMES[:3]]
    wait = encode(f"BRPOP {' '.join(lists)} 0")
    workers = [Client(system.ports[number % len(system.ports)]) for number in range(IDLE_WORKERS)]
    by_socket = {worker.socket: worker for worker in workers}

    def work(producer: Client, _: str, count: int) -> None:
        for number in range(count):
            producer.ask(f"LPUSH {lists[number % len(lists)]} job")
            served = select.select(list(by_socket), [], [], PATIENCE_S)[0]
            if len(served) != 1:
                raise Failure(f"{len(served)} workers have got one job")
            by_socket[served[0]].answer()
            served[0].sendall(wait)

    for worker in workers:
        worker.socket.sendall(wait)
    yield [partial(work, Client(port)) for port in system.ports]
    for worker in workers:
        worker.answers.close()
        worker.socket.close()


def job_us(system: System, works: list[Work], name: str, count: int) -> float:
    """The processor time of all nodes for one job. Each node's client runs so many."""
    pids = system.pids()
    wait_until_quiet(system)
    before = sum(map(processor_us, pids))
    for work in works:
        work(name, count)
    return (sum(map(processor_us, pids)) - before) / (count * len(works))


def with_backlog(system: System, program: Program, works: list[Work], name: str, backlog: int, count: int) -> float:
    client = Client(system.ports[0])
    lists = {pattern.format(name): element for pattern, element in program.backlog.items()}
    for key, element in lists.items():
        for first in range(0, backlog, 1000):
            client.ask(f"RPUSH {key}" + f" {element}" * min(1000, backlog - first))
    found = job_us(system, works, name, count)
    for key in lists:
        client.expect(f"LLEN {key}", backlog)
        client.expect(f"DEL {key}", 1)
    return found


def let_balancer_gather(bench: Bench, system: System, program: Program) -> float:
    """Runs jobs until their prefix is together, and returns the seconds that this took."""
    def is_together() -> bool:
        return any(each["prefix"] == program.prefix and each["last_slot"] == 16383 and each["state"] == "ok"
                   for each in shard(bench, system, "list"))

    shard(bench, system, "resume")
    with running(program, system.ports[0]) as work:
        began = time.monotonic()
        for name in itertools.cycle(NAMES):
            if is_together():
                break
            if time.monotonic() > began + GATHERING_S:
                raise Failure(f"{program.title}: the balancer has not kept {program.prefix} together")
            work(name, 5)
        seconds = time.monotonic() - began
    shard(bench, system, "pause")
    return seconds


def costs(system: System, programs: list[Program], count: int) -> dict[str, list[float]]:
    """By the title of a load: one figure for each name of a queue, or a single one."""
    found = {}
    for program in programs:
        with contextlib.ExitStack() as stack:
            works = [stack.enter_context(running(program, port)) for port in system.ports]
            for work, name in itertools.product(works, NAMES):  # loads the scripts, and starts the workers
                work(name, 1)
            if not program.backlog:
                found[program.title] = [job_us(system, works, "any", count * len(NAMES))]
            for backlog in BACKLOGS if program.backlog else ():
                found[f"{program.title}, backlog of {backlog:,}"] = [
                    with_backlog(system, program, works, name, backlog, count) for name in NAMES]
    with idle_workers(system) as works:
        job_us(system, works, "warm", 3)
        found[f"BRPOP on 3 lists, {IDLE_WORKERS} idle workers"] = [job_us(system, works, "any", count * len(NAMES))]
    return found


def install_bullmq(folder: str) -> Path:
    """The version that the tests use. Returns the program that finds it."""
    for path in [*(SOURCE / "tests" / "libraries").glob("package*.json"), PROGRAMS / "bullmq.mjs"]:
        shutil.copy(path, folder)
    subprocess.run(["npm", "ci", "--prefix", folder, "--no-audit", "--no-fund", "--ignore-scripts", "--omit=optional",
                    "--prefer-offline"], check=True, stdout=subprocess.DEVNULL)
    return Path(folder, "bullmq.mjs")


def measure(bench: Bench, kind: Kind, python: str) -> None:
    """`python` has RQ."""
    count = max(1, round(JOBS_A_SECOND * bench.options.seconds))
    payload = json.dumps({"id": "waiting", "attempts": 0, "data": "x" * 500}, separators=(",", ":"))
    found, waits = [], []
    with tempfile.TemporaryDirectory() as folder:
        programs = [
            Program("Laravel", ["php", PROGRAMS / "laravel.php"], "queues:",
                    {"queues:{}": payload, "queues:{}:notify": "1"}),
            Program("RQ", [python, PROGRAMS / "rq_jobs.py"], "rq:", {"rq:queue:{}": "0" * 36}),
            Program("BullMQ", ["node", install_bullmq(folder)], "bull:", {})]
        for shards, gathered in ((0, programs[:0]), (SHARDS, programs[:0]), (SHARDS, programs)):
            bench.say(f"shards-jobs: {shards} shards, {len(gathered)} prefixes kept together")
            with bench.running(kind(3, shards, polls=False)) as system:
                waits += [let_balancer_gather(bench, system, program) for program in gathered]
                found.append(costs(system, programs, count))
    none, spread, together = found
    rows = [[title, f"{(base := statistics.mean(none[title])):,.0f}", f"{max(spread[title]) / base:.2f}",
             f"{statistics.mean(together[title]) / base:.2f}"] for title in none]
    bench.section(
        "Shards: job queues",
        "The table shows the processor time of all three nodes for one job, from adding it to finishing it. Without "
        f"shards it is in microseconds, and with {SHARDS} shards it is a multiple of that. The clients are the real "
        "libraries with their default key names, and each node gets a third of the jobs, one at a time. Laravel and RQ "
        f"run {3 * count} jobs on each of {len(NAMES)} queues. A queue's name decides which of its keys share a shard, "
        f"so the column *spread* shows the worst queue. The other figures are means of {3 * count * len(NAMES)} jobs. "
        "The balancer is paused for that column. For the last one it has "
        "[kept the prefixes together](../operating/shards.md#keeping-a-prefix-together) by itself, each after at most "
        f"{max(waits):.0f} s of jobs.",
        ["load", "no shards, µs", "spread", "kept together"], rows)
