"""Transactions over groups on real clusters that fail, change, restart and are saved.

Node 1 coordinates. The group `home` is on the nodes 1, 2, 3 and `part` on 1, 4, 5; so stopping two nodes holds a
transaction at its step in one group.

usage: transaction_faults_test.py [CHECK...]
"""
import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import threading
import time

from backup_test import Site
from gateway_cluster import connect, status
from groups_test import refused
from members_cluster import Cluster
from support.program import PROGRAM, SOURCE
from support.resp import Client, ask
from support.waiting import until

OTHERS = {"home": (2, 3), "part": (4, 5)}
NO_EFFECT = ("-ABORTED", "-DEADLOCK", "-TRYAGAIN", "-CLUSTERDOWN", "-EXECABORT")
numbers = itertools.count()


class Shop(Cluster):
    def client(self, node=1):
        return Client(self.nodes[node].port)

    def ask(self, node, line):
        return ask(self.nodes[node].port, *line.split())

    def signal(self, number, nodes):
        for node in nodes:
            self.nodes[node].signal(number)

    def kill(self, nodes):
        for node in nodes:
            self.nodes[node].kill()

    def revive(self):
        for node in self.nodes.values():
            if node.process is None:
                node.start()
            else:
                node.signal(signal.SIGCONT)

    def in_doubt(self, keys, node=4):
        """Waits for the transaction of these keys, since a node that lags may still show an earlier one."""
        def listed():
            entries = [dict(zip(entry[::2], entry[1::2])) for entry in self.ask(node, "TX.LIST")]
            return [entry for entry in entries
                    if (entry["group"], entry["state"], entry["first-key"]) == ("part", "in doubt", keys[1])]
        return until(f"it is prepared at node {node}", listed)[0]

    def settle(self):
        for node in self.nodes:
            until(f"node {node} has no transaction left", lambda: self.ask(node, "TX.LIST") == [])

    def take_over(self, node, *options):
        old = self.nodes[node].process
        self.nodes[node].start("--take-over", *options)
        assert old.wait(40) == 0


def pair():
    number = next(numbers)
    return f"home:{number}", f"part:{number}"


def send_increments(client, keys):
    assert client("MULTI", *(f"INCR {key}" for key in keys)) == ["OK"] + ["QUEUED"] * len(keys)
    client.send("EXEC")
    ask(client.socket.getpeername()[1], "PING")  # its node has read that by then


def read(port, keys):
    """Outside a transaction, and the home's last: only a prepared key waits for a decision that is on its way."""
    def once(key):
        answer = ask(port, "STRLEN", key)
        return isinstance(answer, int) and [answer]
    return [until(f"{key} can be read", lambda: once(key))[0] for key in reversed(keys)][::-1]


def answer_of(client):
    with contextlib.suppress(OSError):
        return client.hear()
    return "-INDETERMINATE the connection has ended"


def judge(shop, keys, answer):
    """True if the transaction has taken effect."""
    found = read(shop.nodes[1].port, keys)
    shop.settle()
    assert found == read(shop.nodes[1].port, keys), "its outcome has changed"
    possible = [[1, 1]] if answer == [1, 1] else [[0, 0]] if answer.startswith(NO_EFFECT) else [[0, 0], [1, 1]]
    assert found in possible, (answer, found)
    return found == [1, 1]


@contextlib.contextmanager
def held_in_doubt(shop):
    """While all groups work: it has prepared its part, and waits at its home for the key of an open transaction."""
    keys, holder, client = pair(), shop.client(), shop.client()
    assert holder("TX.BEGIN", f"GET {keys[0]}") == ["OK", None]
    send_increments(client, keys)
    shop.in_doubt(keys)
    yield keys
    assert holder("TX.ABORT") == "OK"
    assert judge(shop, keys, client.hear())


# ---- kill -9 at each step ----


def preparing(shop, client, keys):
    shop.signal(signal.SIGSTOP, OTHERS["part"])
    send_increments(client, keys)


def deciding(shop, client, keys):
    shop.signal(signal.SIGSTOP, OTHERS["home"])
    send_increments(client, keys)
    shop.in_doubt(keys)


def telling(shop, client, keys):
    deciding(shop, client, keys)
    shop.signal(signal.SIGSTOP, OTHERS["part"])
    shop.signal(signal.SIGCONT, OTHERS["home"])
    until("the home has committed", lambda: shop.ask(2, f"GET {keys[0]}") == "1")


def kills_at_each_step(shop):
    victims = {"the coordinator": [1], "the home's leader": [2], "the part's leader": [4],
               "the home's majority": [2, 3], "the part's majority": [4, 5], "all": [1, 2, 3, 4, 5]}
    for step, (who, nodes) in itertools.product((preparing, deciding, telling), victims.items()):
        for group, others in OTHERS.items():
            if nodes == [others[0]]:
                shop.do("leader", "transfer", others[0], "--group", group)
        keys, client = pair(), shop.client()
        assert client.multi("INCR home:warm", "INCR part:warm")[0] > 0
        shop.settle()
        step(shop, client, keys)
        shop.kill(nodes)
        shop.revive()
        whole = judge(shop, keys, answer := answer_of(client))
        assert whole or step is not telling, "its home had committed it"
        print(f"   {step.__name__}, {who}: {'whole' if whole else 'nothing'}, {answer}", flush=True)


def without_the_coordinator(shop):
    """It stays dead: the groups find the outcome by themselves."""
    for step in (deciding, telling):
        keys, client = pair(), shop.client()
        step(shop, client, keys)
        shop.kill([1])
        shop.signal(signal.SIGCONT, [2, 3, 4, 5])
        found = (read(shop.nodes[4].port, keys[1:]) + read(shop.nodes[2].port, keys[:1]))[::-1]
        assert found == [1, 1] or (found == [0, 0] and step is deciding), found
        shop.revive()
        assert judge(shop, keys, answer_of(client)) == (found == [1, 1])


# ---- what the operator sees and does ----


def left_in_doubt(shop):
    """With the home's majority dead. Under a short request-timeout a busy machine may fail the step before."""
    while True:
        keys, client = pair(), shop.client()
        shop.signal(signal.SIGSTOP, OTHERS["home"])
        send_increments(client, keys)
        if (answer := client.hear()).startswith("-INDETERMINATE"):
            shop.kill(OTHERS["home"])
            return keys, answer.split()[2]
        shop.revive()
        assert not judge(shop, keys, answer)


def is_shown(shop, name):
    port, waiter = shop.nodes[4].port, shop.client(4)

    def said(*words):
        return subprocess.run([PROGRAM, *words, "-p", str(port)], capture_output=True, text=True, timeout=40,
                              env={**os.environ, "REDISCLI_AUTH": "secret", "LOCKSTEP_CLI_USER": "watcher"}).stdout

    shown = until("status has it", lambda: status(port)[4]["transactions"], despite=KeyError)[0]
    assert shown.pop("age_ms") >= 1000 and shown.pop("waiters") >= 0
    assert shown == {"id": name, "group": "part", "state": "in doubt", "waits_for": "group home", "keys": 1}, shown
    refused(shop.client(4)("AUTH watcher secret", "TX.LIST")[1], "NOPERM")
    assert until("a watcher sees it", lambda: said("status").count(f"{name} in group part: in doubt, ")) == 1
    waiter.send("INCR part:open")
    for finding in (f"in-doubt: transaction {name} is in doubt in group part", "of a client of node 4 has been open"):
        until("doctor names it", lambda: finding in said("doctor"))
    assert "tx_in_doubt:1\r\n" in shop.ask(4, "INFO lockstep") and "part:" not in shop.ask(4, "LOCKSTEP STATUS")


def a_home_that_is_down(shop):
    assert shop.ask(1, "ACL SETUSER watcher on >secret +info +lockstep|status") == "OK"
    shop.take_over(1, "--request-timeout", "1s")
    keys, name = left_in_doubt(shop)
    for command in ("GET", "INCR"):
        until(f"{command} gives up", lambda: f"-TRYAGAIN a key is held by transaction {name}" in
              str(shop.ask(1, f"{command} {keys[1]}")))
    opened = shop.client(4)
    assert opened("TX.BEGIN LEASE 100000", "SET part:open 1") == ["OK", "OK"]
    is_shown(shop, name)
    assert opened("TX.COMMIT") == "OK"
    refused(shop.ask(4, "GROUP.DROP part"), "in doubt")
    refused(shop.ask(4, "GROUP.DROP home"), name, "TX.RESOLVE")
    waiter = shop.client(4)
    waiter.send(f"EXISTS {keys[1]}")
    until("it waits", lambda: shop.in_doubt(keys)["waiters"] == 1)
    shop.revive()
    assert waiter.hear() == judge(shop, keys, "-INDETERMINATE")
    shop.take_over(1)


def a_home_that_is_lost(shop):
    """It comes back after all, and shows that COMMIT was a wrong guess."""
    for word, found in (("ABORT", [0, 0]), ("COMMIT", [0, 1])):
        keys, holder, client = pair(), shop.client(), shop.client()
        assert holder("TX.BEGIN", f"GET {keys[0]}") == ["OK", None]
        send_increments(client, keys)
        name = shop.in_doubt(keys)["id"]
        shop.signal(signal.SIGSTOP, [2])
        shop.kill([3, 1, 2])
        refused(shop.ask(4, "TX.RESOLVE 9-9-9 COMMIT"), "no group of this node")
        assert shop.ask(4, f"TX.RESOLVE {name} {word}") == 1
        assert shop.ask(5, f"STRLEN {keys[1]}") == found[1]
        shop.revive()
        shop.settle()
        assert read(shop.nodes[1].port, keys) == found


def successions(shop):
    with held_in_doubt(shop) as keys:
        for words in (("leader", "transfer", 3, "--group", "home"), ("leader", "transfer", 5, "--group", "part"),
                      ("member", "replace", 3, 5, "--group", "home"), ("member", "replace", 5, 3, "--group", "part")):
            shop.do(*words)
        shop.in_doubt(keys, node=3)  # the new member
    client, keys = shop.client(), pair()
    assert client("TX.BEGIN", *(f"INCR {key}" for key in keys)) == ["OK", 1, 1]
    shop.do("member", "replace", 5, 3, "--group", "home")
    shop.do("member", "replace", 3, 5, "--group", "part")
    assert client("TX.COMMIT") == "OK" and judge(shop, keys, [1, 1])


def handovers(shop):
    with held_in_doubt(shop):
        shop.take_over(2)
        shop.take_over(4)
    keys, kept, opened = pair(), shop.client(), shop.client()
    assert kept("MULTI", f"INCR {keys[0]}") == ["OK", "QUEUED"]
    assert opened("TX.BEGIN", f"INCR {keys[1]}") == ["OK", 1]
    shop.take_over(1)
    assert opened.file.read() == b"", "its next command would take effect by itself"
    assert judge(shop, keys, kept(f"INCR {keys[1]}", "EXEC")[1])


def backups(shop):
    def restored():
        with contextlib.suppress(FileNotFoundError):
            os.remove(shop.site.file)
        shop.site.save(shop.nodes[1].port, "--hold", "1s")
        return shop.site.restored(1)

    def transfer(client):
        while not enough.is_set():
            done.append(client.multi(*(f"APPEND {key} x" for key in keys)))

    with held_in_doubt(shop) as keys:
        port = restored()
    assert read(port, keys) == [0, 0]
    until("its keys are free", lambda: ask(port, "TX.LIST") == [], 20)
    keys, done, enough = pair(), [], threading.Event()
    threads = [threading.Thread(target=transfer, args=(shop.client(),), daemon=True) for _ in range(3)]
    for thread in threads:
        thread.start()
    before = until("they transfer", lambda: len(done))
    port = restored()
    enough.set()
    for thread in threads:
        thread.join()
    home, part = read(port, keys)
    assert home == part >= before and all(one == other for one, other in done), (home, part, before)
    for server in shop.site.servers:
        server.kill()


def the_recipe_of_the_page(shop):
    page = pathlib.Path(SOURCE, "docs", "using", "transactions.md").read_text(encoding="utf-8")
    names, keys = {}, pair()
    exec(re.search(r"```python\n(.*?)```", page, re.S)[1], names)
    pool = connect(shop.nodes[1].port, 40)
    with contextlib.suppress(KeyError), names["transaction"](pool) as do:
        do("SET", keys[0], "undone")
        raise KeyError
    assert pool.set("outside", 1) and shop.ask(2, "GET outside") == "1"
    with names["transaction"](pool) as do:
        answers = [do("INCR", key) for key in keys]
    assert judge(shop, keys, answers)


# ---- histories ----


class History:
    """Clients that append to lists of two groups and read them: by MULTI, in open transactions, and alone."""

    def __init__(self, ports):
        self.events, self.ending, self.name = [], threading.Event(), next(numbers)
        self.threads = [threading.Thread(target=self.work, args=(port,), daemon=True) for port in ports]
        for thread in self.threads:
            thread.start()

    def draw(self):
        keys = [f"{group}:list-{self.name}-{len(self.events) // 100}-{n}" for group in OTHERS for n in range(2)]
        return [["append", key, next(numbers)] if random.random() < 0.5 else ["r", key, None]
                for key in random.sample(keys, random.choice([1, 2, 3, 3]))]

    @staticmethod
    def execute(client, steps):
        """Their answers, or the error that says what became of them."""
        lines = [f"RPUSH {key} {value}" if kind == "append" else f"LRANGE {key} 0 -1" for kind, key, value in steps]
        if len(lines) == 1:
            answer = client(*lines)
            return answer if isinstance(answer, str) else [answer]
        if random.random() < 0.9:
            return client.multi(*lines)
        *answers, outcome = client("TX.BEGIN LEASE 2000", *lines, "TX.COMMIT")[1:]
        return answers if outcome == "OK" else outcome

    def work(self, port):
        while not self.ending.wait(0.05):
            process = next(numbers)
            with contextlib.suppress(OSError), contextlib.closing(Client(port)) as client:
                while not self.ending.wait(0.005):
                    steps = self.draw()
                    self.events.append({"process": process, "type": "invoke", "value": steps})
                    answers = self.execute(client, steps)
                    if isinstance(answers, list):
                        self.events.append({"process": process, "type": "ok", "value": [
                            [kind, key, value if kind == "append" else list(map(int, answer))]
                            for (kind, key, value), answer in zip(steps, answers)]})
                    elif answers.startswith(NO_EFFECT):
                        self.events.append({"process": process, "type": "fail"})
                    else:
                        break

    def committed(self):
        return sum(event["type"] == "ok" for event in self.events)

    def goes_on(self):
        count = self.committed()
        until("transactions commit", lambda: self.committed() > count + 40)

    def check(self, folder):
        self.goes_on()
        self.ending.set()
        for thread in self.threads:
            thread.join()
        with open(path := os.path.join(folder, "history.jsonl"), "w", encoding="utf-8") as file:
            file.writelines(json.dumps(event) + "\n" for event in self.events)
        verdict = subprocess.run([PROGRAM, "check", "--model", "list-append", "--consistency", "strict-serializable",
                                  path], capture_output=True, text=True, timeout=60)
        assert verdict.returncode == 0, verdict.stdout + verdict.stderr
        print(f"   {self.committed()} of {sum(event['type'] == 'invoke' for event in self.events)} committed")


def histories(shop):
    shop.gateway.kill()
    shop.gateway.start("--request-timeout", "2s")  # which is how long what it has prepared outlasts it
    history = History([shop.nodes[1].port, shop.gateway.port] * 2)
    for victims in ([1], [2, 4], [4, 5], [2, 3]):
        history.goes_on()
        shop.kill(victims)
        shop.revive()
    history.goes_on()
    shop.gateway.kill()
    shop.gateway.start()
    history.check(shop.root)
    shop.settle()


def byzantine(shop):
    """A cluster of its own, whose primary is killed."""
    shop.end()
    cluster = Shop(shop.site.folder(), "pbft")
    shop.site.callback(cluster.end)
    cluster.found(4, gateway=True)
    for group, protocol in zip(OTHERS, ("pbft", "raft")):
        words = "GROUP.CREATE", group, "PROTOCOL", protocol, "PREFIX", group + ":"
        until(group, lambda: "OK" in [ask(node.port, *words) for node in cluster.nodes.values()])
    until("both work", lambda: Client(cluster.gateway.port).multi("DEL home:0", "DEL part:0") == [0, 0])
    history = History([cluster.gateway.port] * 2 + [cluster.nodes[2].port])
    history.goes_on()
    cluster.kill([1])
    history.goes_on()
    cluster.revive()
    history.check(cluster.root)
    cluster.settle()


CHECKS = (kills_at_each_step, without_the_coordinator, a_home_that_is_lost, a_home_that_is_down, successions, handovers,
          backups, the_recipe_of_the_page, histories, byzantine)


def main():
    with Site() as site:
        shop = Shop(site.folder(), "raft")
        shop.site = site
        site.callback(shop.end)
        shop.found(5, gateway=True)
        for group, others in OTHERS.items():
            shop.create(group, "MEMBERS", ",".join(map(str, (1, *others))))
        until("both work", lambda: shop.client().multi("DEL home:0", "DEL part:0") == [0, 0])
        for check in CHECKS:
            if check.__name__ in sys.argv or len(sys.argv) == 1:
                began = time.monotonic()
                check(shop)
                print(f"ok {check.__name__} ({time.monotonic() - began:.1f} s)", flush=True)


if __name__ == "__main__":
    main()
