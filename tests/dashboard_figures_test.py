#!/usr/bin/python3
# test: long unsanitized online --browser chromium
# test: long unsanitized online --browser firefox
"""What a browser shows on the dashboard of a cluster under load is what the command line says, and what is so.

Leaves screenshots in the build directory. Exit status 77: it cannot run here, and why.
"""
import argparse
import contextlib
import json
import os
import pathlib
import re
import subprocess
import threading
import time

from dashboard_test import up
from support.browser import Tab
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client
from support.waiting import make_nodes_patient, until

NODES = 4
KEYS = 6000
QUEUES = 25
LONG = "long:" + "x" * 3000
ODD_KEYS = [LONG + ":one", LONG + ":two", "turn\u202eed 12", "\u05ea\u05d5\u05e8 34"]
PORT = free_ports(2 * NODES)
ADDRESS = f"http://127.0.0.1:{PORT + NODES}/"
UNITS = {"B": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40}


def connect(node=1, login="AUTH sesame"):
    client = Client(PORT + node - 1, 60)
    assert client(login) == "OK"
    return client


def lockstep(*words, **environment):
    return subprocess.run([PROGRAM, *words, "-p", str(PORT)], text=True, stdout=subprocess.PIPE, check=False,
                          env={**os.environ, **environment}).stdout


def told(*words):
    return json.loads(lockstep(*words, "-o", "json"))


def eventually(check, *arguments):
    """The page is a second behind, and a node may miss a look on a busy machine."""
    until(check.__name__, lambda: check(*arguments) or True, 60, despite=(AssertionError, LookupError, ValueError))


def number(text):
    """Of "1,234" or "1.5 MiB"."""
    digits, *unit = text.replace(",", "").split()
    return float(digits) * (UNITS[unit[0]] if unit else 1)


def is_near(shown, real, share):
    return abs(number(shown) - real) <= share * real


def texts(tab, selector):
    return tab.evaluate(f"[...document.querySelectorAll({selector!r})].map((each) => each.textContent)")


def rows(tab, table):
    """Each row as a dictionary by the titles of the columns."""
    titles, *cells = tab.evaluate(
        f"[...document.querySelectorAll('#{table} tr')].map((row) => [...row.cells].map((cell) => cell.textContent))")
    return [dict(zip(titles, row)) for row in cells]


def shows(tab, selector, pattern):
    assert any(re.search(pattern, text) for text in texts(tab, selector)), (selector, pattern, texts(tab, selector))


@contextlib.contextmanager
def load():
    """Twice a second, 200 commands that take only a few entries of the logs: a transaction, a pipeline of writes over
    all shards, and reads. Gives a function that tells how many commands a second have lately been answered."""
    ending, answered = threading.Event(), []

    def work():
        client = connect(2)
        while not ending.wait(0.5 - time.monotonic() % 0.5):
            client("MULTI", *["SET key:1 x"] * 69, "EXEC")
            client(*[f"SET key:{i} x" for i in range(70)])
            client(*[f"GET key:{i}" for i in range(60)])
            answered.append(time.monotonic())

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield lambda: sum(200 for at in answered if at > time.monotonic() - 4) / 4
    finally:
        ending.set()
        thread.join()


def shards_are_as_listed(tab, rate):
    listed, shown = told("shard", "list"), rows(tab, "shards")
    assert len(shown) == len(listed) > 1
    for row, shard in zip(shown, listed):
        assert (row["name"], row["state"], number(row["keys"])) == (shard["name"], shard["state"], shard["keys"])
        assert row["slots"] == f"{shard['first_slot']}–{shard['last_slot']}"
        assert row["nodes"].split() == [str(node) for node in shard["members"]]
        assert is_near(row["data"], shard["bytes"], 0.06) and is_near(row["commands per second"], shard["ops"], 0.2)
    assert texts(tab, "#shards .leads") == [str(shard["leader"]) for shard in listed]
    assert sum(shard["keys"] for shard in listed) == connect()("DBSIZE")
    assert rate() > 0 and abs(sum(number(row["commands per second"]) for row in shown) - rate()) < 0.15 * rate()


def nodes_are_as_listed(tab):
    cards = tab.evaluate("""[...document.querySelectorAll('#members article')].map((card) => Object.fromEntries(
        [...card.querySelectorAll('dl > div, .trends > div')].map(({children: [name, value]}) =>
            [name.textContent, value.textContent])))""")
    meters = re.findall(r"([\d.]+ \w+) of ([\d.]+ \w+)", " ".join(texts(tab, "#map span > small")))
    assert len(cards) == len(meters) == NODES
    for card, (used, capacity), node in zip(cards, meters, told("shard", "status")["nodes"]):
        with contextlib.closing(connect(node["node"])) as client:
            info, status = dict(re.findall(r"(\w+):(.*)\r", client("INFO"))), json.loads(client("LOCKSTEP STATUS"))
        assert card["version"] == status["version"] and is_near(card["memory"], int(info["used_memory_rss"]), 0.1)
        assert is_near(card["disk free"], status["disk"]["free_bytes"], 0.1)
        assert abs(number(card["clients"]) - int(info["connected_clients"])) <= 1  # the dashboard is one at times
        commands = int(info["instantaneous_ops_per_sec"])
        assert abs(number(card["commands a second"]) - commands) <= 0.2 * commands + 50  # and so is this test
        assert is_near(used, node["bytes"], 0.06) and is_near(capacity, node["capacity"], 0.06)


def leader_of_default():
    return [(node["node"], group) for node in told("status") for group in node["groups"]
            if group["name"] == "default" and group["role"] == "leader"][0]


def groups_are_as_listed(tab, earlier_commit):
    row, = rows(tab, "groups")
    leader, group = leader_of_default()
    assert (row["name"], row["leader"], number(row["term"])) == ("default", f"node {leader}", group["term"])
    assert earlier_commit <= number(row["committed"]) <= group["commit"]


def keys_stay_during(tab, command, count):
    """Asks a node far more often than the page does, so that no moment is missed."""
    client, keys = connect(), connect()("DBSIZE")
    with subprocess.Popen([PROGRAM, "shard", command, "--into", str(count), "-p", str(PORT)]) as process:
        while process.poll() is None:
            for _ in range(10):
                shards = json.loads(client("LOCKSTEP STATUS"))["shards"]
                assert sum(shard.get("keys", 0) for shard in shards) == keys, shards
                time.sleep(0.01)
            assert sum(number(row["keys"].replace("–", "0")) for row in rows(tab, "shards")) == keys
    assert process.returncode == 0 and len(told("shard", "list")) == count


def queues_are_as_listed(tab):
    shown = rows(tab, "queues")
    assert len(shown) == 20 and texts(tab, "#queues .note") == [f"and {QUEUES - 20} more; QUEUE.LIST shows them"]
    assert f"and {QUEUES - 20} more" in lockstep("top")
    ready = {row["key"]: number(row["ready"]) for row in shown}
    long = f"{LONG[:32]}…{LONG[-28:]}"
    assert [ready[key] for key in (long + ":one", long + ":two", r"turn\xe2\x80\xaeed 12", ODD_KEYS[3])] == [1, 2, 3, 4]
    heights = tab.evaluate("[...document.querySelectorAll('#queues tr')].map((row) => row.offsetHeight)")
    assert max(heights) < 1.5 * min(heights)
    assert tab.evaluate("[...document.querySelectorAll('html, section > div')]"
                        ".every((each) => each.scrollWidth <= each.clientWidth)")


def slow_commands_keep_their_order(tab):
    """Two words in Hebrew and a number would change places if they were one text."""
    for node in range(1, NODES + 1):
        connect(node)("CONFIG SET slowlog-log-slower-than -1", "SLOWLOG RESET")
    client = connect()
    client("CONFIG SET slowlog-log-slower-than 0", ["LPUSHX", "\u05d0", "\u05d1", "7", "a\u202eb"])
    client("CONFIG SET slowlog-log-slower-than -1")
    eventually(shows, tab, "#slow code", re.escape("LPUSHX \u05d0 \u05d1 7 a\\xe2\\x80\\xaeb"))
    first, second = tab.evaluate("[...document.querySelectorAll('#slow bdi')].map((word) => word.offsetLeft)")
    assert first < second


def fill():
    client = connect()
    for first in range(0, KEYS, 500):
        assert set(client(*[["SET", f"key:{i}", "x" * 1000] for i in range(first, first + 500)])) == {"OK"}
    for count, key in enumerate(ODD_KEYS, 1):
        client(*[["QUEUE.PUT", key, "job"]] * count)
    time.sleep(1)  # the oldest are shown
    client(*[f"QUEUE.PUT jobs:{i} job" for i in range(QUEUES - len(ODD_KEYS))])


def logins(tab):
    assert tab.open(ADDRESS, "default", "wrong") == 401
    shows(tab, "body", "log in as a user of the server")
    watcher = "AUTH watcher word"
    assert connect()("ACL SETUSER watcher on >word +info +lockstep|status +lockstep|probe maxconnections=5") == "OK"
    until("the user gets in", lambda: tab.open(ADDRESS, "watcher", "word") == 200)
    eventually(shows, tab, "#slow", "^The slow log of nodes 1, 2, 3 and 4 could not be read: NOPERM")
    eventually(shows, tab, "section:not([hidden]) #queues", "^The queues of nodes 1, 2, 3 and 4 could not be read")

    held = []
    until("node 3 has no room for the user", lambda: held.append(connect(3, watcher)) or len(held) == 5,
          despite=AssertionError)
    eventually(shows, tab, "#members h2", "^node 3.*login refused")
    eventually(shows, tab, "#findings .warning", "node 3 is connected to the others, but refuses the login")
    until("nothing is shown as dead", lambda: not texts(tab, "main .critical"))
    eventually(shows, tab, "#groups td", "node 3 not asked")
    status = lockstep("status", LOCKSTEP_CLI_USER="watcher", REDISCLI_AUTH="word")
    assert re.search(r"(?m)^ *3 .* up +login refused", status), status
    tab.screenshot("refused.png")

    assert connect()("ACL SETUSER watcher resetpass >other") == "OK"
    eventually(shows, tab, "#verdict", "login refused")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--browser", choices=["chromium", "firefox"], required=True)
    browser = parser.parse_args().browser
    make_nodes_patient()
    os.environ.update(LOCKSTEP_REQUIREPASS="sesame", REDISCLI_AUTH="sesame", LOCKSTEP_LOG_SIZE="16mb")
    with Tab(browser, pathlib.Path(os.environ["LOCKSTEP_BUILD"], f"dashboard-{browser}")) as tab, \
            up(PORT, PORT + NODES, "--nodes", str(NODES), "--shards", "2"):
        fill()
        until("the page opens", lambda: tab.open(ADDRESS, "default", "sesame") == 200)
        with load() as rate:
            eventually(shards_are_as_listed, tab, rate)
            eventually(nodes_are_as_listed, tab)
            _, group = until("default has a leader", leader_of_default, despite=LookupError)
            eventually(groups_are_as_listed, tab, group["commit"])
            eventually(queues_are_as_listed, tab)
            slow_commands_keep_their_order(tab)
            keys_stay_during(tab, "split", 3)
            keys_stay_during(tab, "merge", 2)
            lockstep("member", "drain", "4")
            eventually(shows, tab, "#changes p", "node 4 is drained, and holds no shard")
            shows(tab, "#members h2", "^node 4.*drained")
            assert "node 4 is drained" in lockstep("top")
            eventually(shards_are_as_listed, tab, rate)
            tab.screenshot("loaded.png")
        logins(tab)


if __name__ == "__main__":
    main()
