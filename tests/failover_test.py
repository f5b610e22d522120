#!/usr/bin/python3
# test: long online unsanitized timeout=600
"""Runs the recipes of docs/using/failover.md side by side, while the node that they use is killed and partitioned.

usage: failover_test.py [RECIPE...]

A recipe is a block of the page with a file name above it. The test appends a loop that writes through the recipe's
client and prints a line after each success. It runs the JavaScript recipes with both versions of their packages, and
those of redis-py with Debian's and with conda-forge's. Exit status 77: this machine lacks something.
"""
import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

from cut_network import FarCluster, enter, nft, run
from support.conda import conda_program
from support.npm import WORK, install_packages
from support.program import SOURCE
from support.resp import talk
from support.waiting import until

PAGE = Path(SOURCE, "docs/using/failover.md")
PATIENCE_S = 90
# The page says that these need the newer version of their library.
ONLY_NEWER = ("redis_py_cluster.py",)

PYTHON_LOOP = """
import time, traceback
while True:
    try:
        client.incr("count")
        print("@RECIPE@", flush=True)
    except Exception:
        traceback.print_exc(limit=0)
    time.sleep(0.2)
"""
CELERY_LOOP = """
import os, threading, time, traceback

@app.task(name="note")
def note():
    os.write(1, b"@RECIPE@\\n")

def produce():
    while True:
        try:
            note.delay()
        except Exception:
            traceback.print_exc(limit=0)
        time.sleep(0.3)

threading.Thread(target=produce, daemon=True).start()
app.worker_main(["--quiet", "worker", "--pool=solo", "--without-mingle", "--loglevel=warning"])
"""
# An application does not wait for one command before it sends the next.
NODE_LOOP = """
setInterval(() => client.incr("count").then(() => console.log("@RECIPE@"),
                                            (error) => console.error("@RECIPE@", error.message)), 200);
"""
BULLMQ_LOOP = """
worker.on("completed", () => console.log("@RECIPE@"));
setInterval(() => queue.add("job", {}).catch((error) => console.error("@RECIPE@", error.message)), 300);
"""
RUBY_LOOP = """
$stdout.sync = true
loop do
  begin
    client.incr("count")
    puts "@RECIPE@"
  rescue Redis::BaseError => error
    warn error.message
  end
  sleep 0.2
end
"""
# Each request has a process of its own, as at a web server.
PHP_LOOP = """
for (; true; usleep(200000)) {
    if (pcntl_fork() === 0)
        exit(connect()->incr("count") === false ? "" : "@RECIPE@\\n");
    pcntl_wait($status);
}
"""
BEHIND_HAPROXY = """
import redis
client = redis.Redis("127.0.0.1", 6379, password="secret")
"""


class Applications(contextlib.ExitStack):
    """The recipes' processes. They append their lines to one file."""

    def __init__(self, folder):
        super().__init__()
        self.folder, self.processes, self.names = Path(folder), {}, {}
        self.commands = {}
        self.successes = self.folder / "successes"
        (self.folder / "node_modules").symlink_to(WORK / "node_modules")

    def write(self, file, text):
        (self.folder / file).write_text(text, encoding="utf-8")
        return file

    def start(self, label, names, *command):
        with open(self.successes, "ab") as out, open(self.folder / f"{label}.log", "ab") as log:
            self.processes[label] = subprocess.Popen(command, cwd=self.folder, stdout=out, stderr=log)
        self.callback(self.processes[label].wait)
        self.callback(self.processes[label].kill)
        self.names.update(dict.fromkeys(names, label))
        self.commands[label] = command

    def start_script(self, interpreter, name, text):
        self.start(name, [name], interpreter, self.write(name, text.replace("@RECIPE@", name)))

    def start_node(self, recipes, suffix):
        """All recipes in one process. `suffix` chooses the version of the packages (tests/libraries/package.json)."""
        names = [file.replace(".mjs", f"{suffix}.mjs") for file in recipes]
        for name, text in zip(names, recipes.values()):
            text = re.sub(r'from "(\w+)"', rf'from "\1{suffix}"', text).replace('"mail"', f'"mail{suffix}"')
            loop = BULLMQ_LOOP if "bullmq" in name else NODE_LOOP
            self.write(name, text + loop.replace("@RECIPE@", name))
        main = self.write(f"all{suffix}.mjs", "".join(f'import "./{name}";\n' for name in names))
        self.start(f"node{suffix}", names, "node", main)

    def start_all(self, recipes):
        for file, text in recipes.items():
            if file == "haproxy.cfg":
                self.start("haproxy", [], shutil.which("haproxy"), "-db", "-f", self.write(file, text))
                self.start_script("/usr/bin/python3", "behind_haproxy.py", BEHIND_HAPROXY + PYTHON_LOOP)
            elif file == "celery_app.py":
                self.start_script("/usr/bin/python3", file, text + CELERY_LOOP)
            elif file.endswith(".py"):
                if file not in ONLY_NEWER:
                    self.start_script("/usr/bin/python3", file, text + PYTHON_LOOP)
                self.start_script(conda_program("python", "python"), "newer_" + file, text + PYTHON_LOOP)
            elif file.endswith(".rb"):
                self.start_script("ruby", file, text + RUBY_LOOP)
            elif file.endswith(".php"):
                self.start_script("php", file, text + PHP_LOOP)
            else:
                assert file.endswith(".mjs"), f"the test cannot run the recipe {file}"
        if scripts := {file: text for file, text in recipes.items() if file.endswith(".mjs")}:
            for suffix in ("", "-6"):
                self.start_node(scripts, suffix)

    def last_words(self, label):
        return f"\n--- {label}:\n" + (self.folder / f"{label}.log").read_text(errors="replace")[-900:]

    def must_go_on(self, what, may_restart=False):
        """A reply may have been under way at the fault, so each client must succeed in three separate intervals."""
        began, missing = time.monotonic(), dict.fromkeys(self.names, 3)
        with open(self.successes, encoding="utf-8") as successes:
            successes.seek(0, os.SEEK_END)
            while missing:
                time.sleep(0.2)
                for name in missing.keys() & set(successes.read().split()):
                    missing[name] -= 1
                    if missing[name] == 0:
                        del missing[name]
                        print(f"{what}: {name} goes on after {time.monotonic() - began:.1f} s", flush=True)
                for label, process in self.processes.items():
                    if may_restart and process.poll() is not None:
                        self.start(label, [], *self.commands[label])
                        missing.update({name: 3 for name, owner in self.names.items() if owner == label})
                        continue
                    assert process.poll() is None, f"{what}: {label} ends with {process.poll()}{self.last_words(label)}"
                assert time.monotonic() < began + PATIENCE_S, f"{what}: {', '.join(missing)} do not go on" + "".join(
                    map(self.last_words, {self.names[name] for name in missing}))


def give_the_pages_addresses(cluster):
    run("ip route add 10.0.0.0/24 dev switch")
    nft("add chain ip clients lost { type filter hook input priority 0 ; }")
    for node in cluster.nodes:
        node.more = ["--http-port", "8081", "--cluster-client-port", "7101", "--client-mode", "standalone"]
        nft(*(f"add rule ip clients out ip daddr 10.0.0.{node.number} tcp dport {port} dnat to {node.address}:{real}"
              for port, real in ((7001, node.port), (7101, 7101), (8081, 8081))))


def say(node, command):
    return (talk(node.port, "AUTH secret", command) or [None])[-1]


def master_of(cluster):
    """Waits until all nodes serve and name the same one."""
    def agreed():
        named = [say(node, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster") for node in cluster.nodes]
        return next((node for node in cluster.nodes if named == [[node.address, str(node.port)]] * 3), None)

    return until("all nodes name the same master", agreed)


@contextlib.contextmanager
def killed(_, node):
    node.kill()
    yield
    node.start()


@contextlib.contextmanager
def partitioned(cluster, node):
    cluster.cut([node], cluster.nodes)
    yield
    cluster.heal()


@contextlib.contextmanager
def disconnected(cluster, node):
    with partitioned(cluster, node):
        nft(f"add rule ip clients lost ct reply ip saddr {node.address} drop")
        yield
        nft("flush chain ip clients lost")


def run_faults(cluster, recipes, folder):
    # Most recipes ask the first node first, and HAProxy prefers it, so the first fault hurts the most there.
    first = cluster.nodes[0]

    def first_is_master():
        if master_of(cluster) is first:
            return True
        say(first, "MEMBER.PLAN default 1,2,3 LEADER 1")
        return False

    until("node 1 is the master", first_is_master)
    with Applications(folder) as applications:
        applications.start_all(recipes)
        # While all of them start at once, a first connection may time out, which ends some clients' constructors.
        applications.must_go_on("at first", may_restart=True)
        for fault in (partitioned, killed, disconnected):
            master_of(cluster)
            applications.must_go_on("with all nodes")
            with fault(cluster, master_of(cluster)):
                applications.must_go_on(fault.__name__)


def main():
    recipes = dict(re.findall(r"<!-- file: (\S+) -->\n```\w+\n(.*?)^```", PAGE.read_text(), re.MULTILINE | re.DOTALL))
    assert len(recipes) == PAGE.read_text().count("```") // 2, "each block of the page is a recipe"
    recipes = {file: recipes[file] for file in sys.argv[1:] or recipes}
    os.environ["PATH"] += ":/usr/sbin"
    try:
        install_packages()  # while there is a network
    except unittest.SkipTest as error:
        missing = str(error)
    else:
        missing = next((f"it needs {program}" for program in ("node", "ruby", "php", "haproxy")
                        if shutil.which(program) is None), None) or enter()
    if missing is not None:
        print(f"skipped: {missing}")
        sys.exit(77)
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        cluster = FarCluster(folder, "raft")
        stack.callback(cluster.end)
        give_the_pages_addresses(cluster)
        for node in cluster.nodes:
            node.more += ["--requirepass", "secret", "--poll-time", "0"]
            node.start()
        run_faults(cluster, recipes, folder)


if __name__ == "__main__":
    main()
