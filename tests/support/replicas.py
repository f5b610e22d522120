"""Read replicas of a test cluster, and what their tests share."""
import json
import subprocess
import urllib.error
import urllib.request

from support.followers import Follower
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import ask
from support.waiting import until


class Replica(Follower):
    def __init__(self, cluster, number, *options):
        port = free_ports(2)
        super().__init__(cluster, number, port)
        self.http_port = port + 1
        self.more = ["--replica", "--http-port", str(self.http_port), "--client-mode", "both", *options]
        cluster.processes = cluster.processes + [self]
        self.start()
        until(f"replica {number} is ready", self.is_ready)

    def get(self, path):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.http_port}{path}", timeout=10) as page:
                return page.status, page.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError:
            return 0, ""

    def is_ready(self):
        assert not self.died(), self.last_words()
        return self.get("/readyz")[0] == 200


def run(node, *words):
    done = subprocess.run([PROGRAM, *words, "-p", str(node.port)], check=False, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


def is_interrupted(text):
    """Did `lockstep member` give up because nodes were silent or had no leader? Then it may be repeated."""
    return "names another node" in text or "The same command goes on" in text


def shown(node, *words):
    """The JSON of a subcommand that only asks. It is repeated, since it does not wait long for a slow node."""
    return until(str(words), lambda: json.loads(run(node, *words, "-o", "json")[1]), despite=ValueError)


def standings(node):
    return {each["node"]: each["standing"] for each in shown(node, "member", "list")["nodes"]}


def groups_of(node):
    return {group["name"]: group for group in node.status().get("groups", [])}


def create(node, name):
    words = f"GROUP.CREATE {name} PROTOCOL raft PREFIX {name}:".split()
    until(f"group {name}", lambda: "already" in str(ask(node.port, *words)))
    until(f"a write in {name}", lambda: ask(node.port, "SET", name + ":early", "1") == "OK")
