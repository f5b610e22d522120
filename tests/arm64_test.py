#!/usr/bin/python3
# test: extra computes unsanitized after=build_arm64 timeout=3600 --part simulator
# test: extra unsanitized after=build_arm64 timeout=1800 --part replies
# test: extra unsanitized after=build_arm64 timeout=1800 --part cluster
"""The build for arm64, run by qemu, computes the same bytes as this one.

  simulator   the same hashes of all events, and the same output of the lessons
  replies     two servers give the same replies to scripts, to commands that compute with floats, and to random commands
  cluster     both kinds of node lead, follow, refill each other and take over each other's data folders

qemu pretends to be two processors, for which ISA-L computes checksums differently, with pages of 16 and 64 KiB. It
keeps this machine's order of memory accesses.
"""
import argparse
import itertools
import os
import random
import re
import shlex
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import arm64_scripts
from compare_grammar import FAMILIES, draw
from compare_sequences import compare_sequences
from support.cluster import Cluster
from support.ports import free_ports
from support.program import PROGRAM, SOURCE
from support.resp import Client, Error, ask
from support.waiting import make_nodes_patient, until

BUILD = Path(os.environ["LOCKSTEP_BUILD"], "presets", "arm64")
MACHINES = [("neoverse-n1", 64 << 10), ("cortex-a53", 16 << 10)]
PATIENCE_S = 300


def emulated(program, machine):
    cpu, page_bytes = machine
    return ["qemu-aarch64", "-cpu", cpu, "-p", str(page_bytes), "-L", str(BUILD / "sysroot"), str(BUILD / program)]


def arm_program(folder, machine):
    """A file that can stand in for `lockstep`."""
    path = Path(folder, machine[0])
    path.write_text(f'#!/bin/sh\nexec {shlex.join(emulated("lockstep", machine))} "$@"\n')
    path.chmod(0o755)
    return str(path)


def output(command):
    done = subprocess.run(command, capture_output=True, text=True, errors="replace", stdin=subprocess.DEVNULL)
    assert done.returncode == 0, f"{shlex.join(command)}: status {done.returncode}\n{done.stdout[-2000:]}{done.stderr}"
    return done.stdout


def same_lines(what, ours, theirs):
    differences = [f"  x86-64: {one!r}\n  arm64:  {other!r}" for one, other in zip(ours, theirs) if one != other]
    assert not differences and len(ours) == len(theirs), "\n".join([f"{what} differs", *differences[:5]])
    return len(ours)


def on_both(words, machine):
    return [output([*program, *words]) for program in ([PROGRAM], emulated("lockstep-lab", machine))]


def same_hashes(run, machine):
    texts = on_both(["sim", *run.split(), "--hash"], machine)
    count = same_lines(f"sim {run}", *(re.findall(r"^seed .*hash.*", text, re.M) for text in texts))
    assert count > 0, f"no hashes from {run}"
    print(f"sim {run}: the same", flush=True)
    return count


def same_lessons(paths):
    return same_lines("a lesson", *(text.splitlines() for text in on_both(["run", *paths], MACHINES[0])))


def simulator(_, seeds):
    protocols = [line.split()[0] for line in output([PROGRAM, "protocols"]).splitlines()[1:]]
    runs = [f"raft --features all --seeds 1..{seeds}", f"paxos --features all --seeds 1..{1 + seeds // 4}",
            "raft --service desk --time 10s --seed 1"]
    runs += [f"raft --workload {name} --time 10s --seed 1" for name in "all transactions locks names mqtt".split()]
    runs += [f"{name} --time 10s --seed 1" for name in protocols]
    # A program under qemu cannot start another, as some lessons do.
    lessons = [str(path) for path in sorted(Path(SOURCE, "scenarios").glob("*.lua"))
               if not re.search(r"^[^-\n]*\blockstep(_quietly)? ?[(\"]", path.read_text(), re.M)]
    with ThreadPoolExecutor(os.cpu_count() + 1) as pool:
        count = sum(pool.map(same_hashes, runs, itertools.cycle(MACHINES)))
        print(f"{count} runs have the same hashes", flush=True)
        # qemu keeps some memory for all address space that was ever reserved, so a process gets only a few.
        lines = sum(pool.map(same_lessons, [lessons[at:at + 5] for at in range(0, len(lessons), 5)]))
    assert lines > len(lessons) > 250
    print(f"{len(lessons)} lessons print the same {lines} lines")


def float_commands(rng, count):
    """With all the digits that a double has, where compare_grammar.py has round numbers."""
    def number():
        return repr(rng.uniform(-1, 1) * 10.0 ** rng.choice([0, 0, 3, -3, 17, 300, -320]))

    def place():
        return f"{rng.uniform(-180, 180)!r} {rng.uniform(-85, 85)!r}"

    for i in range(count):
        key, other = rng.randrange(8), rng.randrange(i + 1)
        yield from [
            f"INCRBYFLOAT float{key} {number()}", f"HINCRBYFLOAT floats {key} {number()}",
            f"ZINCRBY scores{key} {rng.choice([number(), number(), 'inf', '-inf'])} m{other % 20}",
            f"ZUNIONSTORE sum 2 scores{key} scores0 WEIGHTS {number()} {rng.choice([number(), 0])}",
            "ZRANGE sum 0 -1 WITHSCORES", f"GEOPOS scores{key} m0 m1", f"GEOHASH scores{key} m0 m1",
            f"GEOADD places {place()} p{i}", f"GEODIST places p{i} p{other} ft", f"GEOPOS places p{i}",
            f"GEOSEARCH places FROMLONLAT {place()} BYBOX {abs(float(number()))!r} 9000 km WITHDIST WITHHASH COUNT 5",
            f"GEOSEARCHSTORE near{key} places FROMLONLAT {place()} BYRADIUS {rng.uniform(0, 9000)!r} km STOREDIST",
            f"PFADD seen{key} " + " ".join(number() for _ in range(rng.choice([1, 100]))), f"PFCOUNT seen{key} seen0",
            f"RPUSH numbers{key} {number()}", f"SORT numbers{key} LIMIT 0 9"]


def replies(folder, seeds):
    first = free_ports(2)
    ports = [first, first + 1]
    servers = [subprocess.Popen([program, "server", "--listen", f"127.0.0.1:{port}", "--data", f"{folder}/{port}",
                                 "--loglevel", "warning"], stdin=subprocess.DEVNULL)
               for program, port in zip([PROGRAM, arm_program(folder, MACHINES[0])], ports)]
    try:
        until("both serve", lambda: all(ask(port, "DBSIZE") == 0 for port in ports), PATIENCE_S)
        clients = [Client(port, PATIENCE_S) for port in ports]
        count = 0
        for name, source in arm64_scripts.scripts():
            answers = [client.call(["EVAL", source, "0"]) for client in clients]
            assert isinstance(answers[0], list) and isinstance(answers[1], list), (name, answers)
            count += same_lines(name, *answers)
        print(f"{count} cases in scripts are the same", flush=True)
        commands = list(float_commands(random.Random(1), 20 * seeds))
        for command in commands:
            same_lines(command, *([client.call(command)] for client in clients))
        print(f"{len(commands)} commands with floats have the same replies", flush=True)
        assert compare_sequences(ports, range(1, 1 + 5 * seeds), None, 0, True) == 0
    finally:
        for server in servers:
            server.kill()
            server.wait()


def write(cluster, seed):
    """Through all nodes in turn. Each stores what it has computed, so that its digest covers that."""
    rng = random.Random(seed)
    clients = [Client(node.port, PATIENCE_S) for node in cluster.nodes]
    store = "local lines = (function() {} end)() return redis.call('set', KEYS[1], table.concat(lines, '\\n'))"
    for number, (name, source) in enumerate(arm64_scripts.scripts()):
        if number % 4 == seed % 4:
            answer = clients[number % 3].call(["EVAL", store.format(source), "1", f"script{number}"])
            assert answer == "OK", (name, answer)
    # The random commands may flush or swap whole databases, so they are kept from those.
    drawn = [words for _ in range(1500) for words in draw(rng, list(FAMILIES))
             if not words[0].startswith((b"FLUSH", b"SWAPDB", b"SELECT"))]
    commands = [*float_commands(rng, 40), *drawn, *["SADD some a b c d e f g h", "SPOP some 3"] * 10]
    served = 0
    for at in range(0, len(commands), 50):
        client = clients[at // 50 % 3]
        client.send(*commands[at:at + 50])
        served += sum(not isinstance(client.read(), Error) for _ in commands[at:at + 50])
    assert served > len(commands) // 2, f"only {served} of {len(commands)} commands were served"


def agree(cluster, what):
    def common_digest():
        found = {ask(node.port, "DEBUG", "DIGEST") for node in cluster.nodes}
        return len(found) == 1 and found.pop()

    digest = until(f"{what}: the digests are equal", common_digest, PATIENCE_S)
    assert re.fullmatch("[0-9a-f]+", digest) and int(digest, 16) != 0, digest
    output([PROGRAM, "scrub", "-p", str(cluster.nodes[0].port), "--patience", f"{PATIENCE_S}s"])
    # The digests would be equal too if the others had noticed a difference, and had refilled the node.
    assert not any("scrubbing:" in Path(node.log).read_text(errors="replace") for node in cluster.nodes)
    print(f"{what}: all have the digest {digest}", flush=True)
    return digest


def lead(cluster, node):
    if cluster.leader() is not node:
        answer = Client(node.port, PATIENCE_S)(f"MEMBER.PLAN default 1,2,3 LEADER {node.number}")
        assert answer == "OK", answer
    until(f"node {node.number} leads", lambda: cluster.leader() is node, PATIENCE_S)
    cluster.wait_whole("after the change of leader")


def one_cluster(folder, _):
    arm = [arm_program(folder, machine) for machine in MACHINES]
    cluster = Cluster(folder, "raft", "--election-timeout", "5s")
    cluster.healed_s = PATIENCE_S
    first, _, odd = cluster.nodes
    # The third node is the odd one out, so it can only be refilled from the other kind.
    layouts = [("x86-64", "arm64", [PROGRAM, PROGRAM, arm[0]]), ("arm64", "x86-64", [*arm, PROGRAM])]
    digest = None
    for number, (most, other, programs) in enumerate(layouts):
        for node, program in zip(cluster.nodes, programs):
            node.program = program
        with cluster:
            cluster.wait_whole("after the start")
            if digest:
                assert agree(cluster, "each with the data folder of the other kind") == digest
            lead(cluster, first)
            write(cluster, 2 * number)
            agree(cluster, f"{most} leads, {other} follows")
            cluster.make_checkpoints()
            odd.kill()
            odd.lose_disk()
            odd.start()
            cluster.wait_whole("after the loss of a disk")
            assert odd.status()["counters"]["adoptions"] > 0
            agree(cluster, f"{other} is refilled by {most}")
            lead(cluster, odd)
            write(cluster, 2 * number + 1)  # after the checkpoint, so that the next start executes it again
            digest = agree(cluster, f"{other} leads, {most} follows")


def main():
    parts = {"simulator": simulator, "replies": replies, "cluster": one_cluster}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--part", choices=parts, required=True)
    parser.add_argument("--seeds", type=int, default=20, help="of all features; the random commands grow with it")
    options = parser.parse_args()
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder:
        parts[options.part](folder, options.seeds)


if __name__ == "__main__":
    main()
