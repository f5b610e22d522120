# test: long unsanitized timeout=600
"""Kubernetes' API server keeps its objects in lockstep, while nodes are killed.

usage: kubernetes_test.py [--objects N] [--cache] [--etcd]

Objects are created, listed in pages, watched and deleted. The API server has no watch cache, so every page and every
event comes from lockstep. --cache turns it on, as it is by default. --etcd runs the same on one real etcd.
"""
import argparse
import concurrent.futures
import contextlib
import json
import tempfile
import threading
import urllib.parse

from support.api_server import BROKEN, PATIENCE_S, ApiServer
from support.conda import conda_program
from support.etcd import Etcd, NamesCluster
from support.waiting import make_nodes_patient, until

NAMESPACE = "/api/v1/namespaces?fieldSelector=metadata.name%3Ddefault"
MAPS = "/api/v1/namespaces/default/configmaps"
MINE = "labelSelector=test%3Dmine"


class Watcher(threading.Thread):
    """Watches as Kubernetes' clients do: after a break it goes on from the last version that it has seen."""

    def __init__(self, api):
        super().__init__(daemon=True)
        self.api, self.events, self.error = api, [], None
        self.version = json.loads(api.ask("GET", f"{MAPS}?{MINE}"))["metadata"]["resourceVersion"]
        self.start()

    def run(self):
        while self.error is None and self.api.process.poll() is None:
            with contextlib.suppress(*BROKEN):
                for line in self.api.send("GET", f"{MAPS}?{MINE}&watch=1&resourceVersion={self.version}"):
                    event = json.loads(line)
                    if event.get("type") in ("ADDED", "MODIFIED", "DELETED"):
                        self.version = event["object"]["metadata"]["resourceVersion"]
                        self.events.append((int(self.version), event["type"], event["object"]["metadata"]["name"]))
                    elif event.get("object", event)["code"] < 500:
                        self.error = event
            self.api.local.connection = None

    def expect(self, kind, names):
        until(f"{len(names)} events {kind}", lambda: self.error or len(self.events) >= len(names), PATIENCE_S)
        assert self.error is None, self.error
        events, self.events = self.events, []
        versions = [version for version, *_ in events]
        assert versions == sorted(set(versions)), "events are out of order, or repeated"
        assert sorted(event[1:] for event in events) == [(kind, name) for name in names], events


class Killer:
    """Keeps one node down, and each time takes the one that leads."""

    def __init__(self, cluster):
        self.cluster, self.down, self.lock = cluster, None, threading.Lock()

    def strike(self):
        with self.lock:
            if self.down is not None:
                self.down.start()
                self.cluster.wait_whole("before the next kill", PATIENCE_S)
            if self.cluster is not None:
                self.down = self.cluster.names_leader()
                self.down.kill()


def config_map(name):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "labels": {"test": "mine"}},
            "data": {"text": name * 20}}


def for_all(names, killer, action):
    """The leader is killed in the middle, and in longer runs every 2,000 objects."""
    def one(at):
        if at % 2000 == min(len(names) // 2, 1000):
            killer.strike()
        action(names[at])
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(one, range(len(names))))


def pages_show_one_moment(api, killer, watcher, names):
    """The last object is deleted after the first page, and must still be on the last one."""
    listed, token, limit = [], "", min(500, len(names) // 6)
    while token or not listed:
        page = json.loads(api.ask("GET", f"{MAPS}?{MINE}&limit={limit}&continue={urllib.parse.quote(token)}"))
        assert len(page["items"]) <= limit
        if not listed:
            api.kubectl("delete", "configmap", names[-1])
            killer.strike()
        listed += [(item["metadata"]["name"], item["data"]) for item in page["items"]]
        token = page["metadata"].get("continue", "")
    assert listed == [(name, config_map(name)["data"]) for name in names]
    watcher.expect("DELETED", [names.pop()])


def run(api, killer, count):
    until("the API server is ready", lambda: api.ask("GET", "/readyz"), PATIENCE_S)
    # A controller creates it, for which readiness does not wait.
    until("the namespace is there", lambda: json.loads(api.ask("GET", NAMESPACE))["items"], PATIENCE_S)
    watcher = Watcher(api)
    names = [f"map-{number:06}" for number in range(count)]
    api.kubectl("create", "--validate=false", "-f", "-", given=json.dumps(config_map(names[0])))
    for_all(names[1:], killer, lambda name: api.ask("POST", MAPS, config_map(name), done=409))
    watcher.expect("ADDED", names)
    print(f"created {count}", flush=True)
    pages_show_one_moment(api, killer, watcher, names)
    api.kubectl("label", "configmap", names[0], "colour=red")
    watcher.expect("MODIFIED", names[:1])
    assert api.kubectl("get", "configmaps", "-l", "test=mine", "-o", "name", f"--chunk-size={count // 4}") == \
        [f"configmap/{name}" for name in names]
    print("listed", flush=True)
    for_all(names, killer, lambda name: api.ask("DELETE", f"{MAPS}/{name}", done=404))
    watcher.expect("DELETED", names)
    assert json.loads(api.ask("GET", f"{MAPS}?{MINE}"))["items"] == []
    print("deleted", flush=True)


def main():
    make_nodes_patient()
    parser = argparse.ArgumentParser()
    parser.add_argument("--objects", type=int, default=300)
    parser.add_argument("--cache", action="store_true")
    parser.add_argument("--etcd", action="store_true")
    options = parser.parse_args()
    conda_program("kubernetes", "kube-apiserver")
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        cluster = None if options.etcd else stack.enter_context(NamesCluster(folder))
        ports = cluster.etcd_ports if cluster else [stack.enter_context(Etcd(folder)).port]
        api = ApiServer(stack, folder, ports, f"--watch-cache={options.cache}")
        try:
            run(api, Killer(cluster), options.objects)
        except BaseException:
            with open(f"{folder}/api.log", encoding="utf-8") as log:
                print(log.read()[-6000:])
            raise


if __name__ == "__main__":
    main()
