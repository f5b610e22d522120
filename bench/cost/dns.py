"""Queries a second that one node answers over UDP, by dnsperf, beside one agent of Consul."""

import contextlib
import functools
import itertools
import json
import os
import re
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator

from .servers import PATIENCE_S, Bench, Client, Failure
from .shards.common import Figures, Kind, in_turns, median, ratio

HOST = "127.0.0.1"
SERVICES, INSTANCES = 100, 3
TURNS = 4  # in each round
NEW_NAMES = 300000  # at most, in one run
NUMBERS = itertools.count()
# name, the queries (None stands for new names), and the code that each must get
POINTS = [
    ("A", [f"s{i}.service.lockstep A" for i in range(SERVICES)], "NOERROR"),
    ("SRV", [f"s{i}.service.lockstep SRV" for i in range(SERVICES)], "NOERROR"),
    ("A by a tag", [f"t1.s{i}.service.lockstep A" for i in range(SERVICES)], "NOERROR"),
    ("names that do not exist, each a new one", None, "NXDOMAIN"),
]


def instances() -> Iterator[tuple[str, str, str, str]]:
    """The service, id, address and tag of each."""
    for service in range(SERVICES):
        for number in range(INSTANCES):
            yield f"s{service}", f"s{service}-{number}", f"10.0.{service}.{number + 1}", f"t{number % 2}"


def wait_for(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if condition():
                return
        time.sleep(0.1)
    raise Failure(f"{what}: not within {PATIENCE_S} s")


def has_all(port: int) -> bool:
    """Is the last instance in the answers?"""
    command = ["dig", "-r", f"@{HOST}", "-p", str(port), "+short", f"s{SERVICES - 1}.service.lockstep"]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.count("10.0.") == INSTANCES


@contextlib.contextmanager
def consul(program: str, folder: str, base: int) -> Iterator[int]:
    """An agent that is its own server, keeps its data in memory, and talks to no other machine."""
    ports = {"dns": base, "http": base + 1, "server": base + 2, "serf_lan": base + 3, "serf_wan": -1, "grpc": -1}
    settings = os.path.join(folder, "consul.json")
    with open(settings, "w", encoding="utf-8") as file:
        json.dump({"ports": ports, "domain": "lockstep", "disable_update_check": True, "log_level": "err",
                   "bind_addr": HOST, "client_addr": HOST, "connect": {"enabled": False}}, file)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    process = subprocess.Popen([program, "agent", "-dev", "-config-file", settings], stdout=subprocess.DEVNULL)
    try:
        for service, name, address, tag in instances():
            body = json.dumps({"Name": service, "ID": name, "Address": address, "Port": 80, "Tags": [tag]}).encode()
            request = urllib.request.Request(f"http://{HOST}:{base + 1}/v1/agent/service/register", body, method="PUT")
            wait_for("Consul takes a service", lambda: opener.open(request, timeout=10).read() is not None)
        wait_for("Consul answers", lambda: has_all(base))
        yield base
    finally:
        process.kill()
        process.wait()


def fill(port: int, dns_port: int) -> None:
    client = Client(port)
    wait_for("lockstep has its name service", lambda: "NOERROR" in subprocess.run(
        ["dig", "-r", f"@{HOST}", "-p", str(dns_port), "lockstep", "SOA"], capture_output=True, text=True).stdout)
    for service, name, address, tag in instances():
        value = json.dumps({"host": address, "port": 80, "tags": [tag]}, separators=(",", ":"))
        client.expect(f"NAME.PUT /skydns/lockstep/service/{service}/{name} {value}", "OK")
    wait_for("lockstep answers", lambda: has_all(dns_port))


def dnsperf(port: int, folder: str, queries: list[str] | None, code: str, seconds: float) -> Figures:
    path = os.path.join(folder, "queries")
    with open(path, "w", encoding="ascii") as file:
        file.write("\n".join(queries or (f"n{next(NUMBERS)}.service.lockstep A" for _ in range(NEW_NAMES))) + "\n")
    command = ["dnsperf", "-s", HOST, "-p", str(port), "-d", path, "-l", f"{seconds:.3f}", "-c", "4", "-q", "64"]
    if queries is None:
        command += ["-n", "1"]
    text = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    rate = re.search(r"Queries per second:\s+([\d.]+)", text)
    if rate is None or not re.search(rf"Response codes:\s+{code} \d+ \(100.00%\)\n", text):
        raise Failure(f"not all answers at port {port} are {code}:\n{text}")
    return {"ops": float(rate[1])}


def measure(bench: Bench, kind: Kind, consul_program: str, free_base: Callable[[int], int]) -> None:
    found: dict[str, dict[str, list[Figures]]] = {}
    for _ in range(bench.options.rounds):
        with tempfile.TemporaryDirectory() as folder, consul(consul_program, folder, free_base(4)) as consul_port:
            dns_port = free_base(13) + 10  # above the ports that the nodes will take
            with bench.running(kind(3, 0, "--dns-port", str(dns_port))) as system:
                fill(system.port(), dns_port)
                for name, queries, code in POINTS:
                    bench.say(f"dns: {name}")
                    loads = {who: functools.partial(dnsperf, port, folder, queries, code, bench.options.seconds / TURNS)
                             for who, port in (("lockstep", dns_port), ("Consul", consul_port))}
                    in_turns(TURNS, loads, found.setdefault(name, {}))
    bench.section(
        "DNS",
        f"Queries a second over UDP, by dnsperf with 64 under way, for {SERVICES} services of {INSTANCES} instances. "
        "One of three nodes of lockstep stands beside one agent of Consul 1.7 in its development mode, with its "
        "default settings for DNS. **This Consul is old.** Both answer from their own copy without asking a quorum. "
        "Nobody writes meanwhile, so in the first three rows lockstep answers from its cache of responses. Consul's "
        "cache (`use_cache`) is off by default. The ratio is the median of "
        f"{bench.options.rounds * TURNS} turns that alternate, and its 95% interval.",
        ["query", "lockstep", "Consul", "ratio"],
        [[name, *(f"{median(turns[who], 'ops'):,.0f}" for who in ("lockstep", "Consul")),
          ratio(turns["lockstep"], turns["Consul"], "ops")] for name, turns in found.items()])
