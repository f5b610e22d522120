#!/usr/bin/python3
# test: long unsanitized timeout=900 --only briefly
# test: extra unsanitized timeout=900 --only scaling
# test: extra unsanitized timeout=900 --only updates
# test: extra unsanitized timeout=900 --only failures
# test: extra unsanitized timeout=900 --only backups
# test: extra unsanitized timeout=900 --only remote
"""Installs the Helm chart in Kubernetes without kubelets (support/kubelet.py), and operates it while clients write.

usage: helm_test.py --only STORY [--root DIR] [--helm PROGRAM]
DIR is an unpacked image. Without it this machine's programs are used.
"""
import argparse
import base64
import collections
import contextlib
import json
import random
import subprocess
import tempfile
import threading
import time
from pathlib import Path

import redis

from cut_network import SWITCH
from support.conda import conda_program
from support.containers import Engine, enter_namespaces
from support.kubelet import CORE, MACHINES, NAMESPACE, Kubernetes
from support.program import PROGRAM, SOURCE
from support.waiting import until

CHART = Path(SOURCE, "packaging", "helm", "lockstep")
PASSWORD, PATIENCE_S, BEGUN = "a $ecret", 300, time.monotonic()
FAILED = (redis.RedisError, OSError, IndexError)


def step(text):
    print(f"{time.monotonic() - BEGUN:4.0f} s  {text}", flush=True)


class Release:
    def __init__(self, kubernetes, helm, name, **values):
        self.kubernetes, self.program, self.name, self.folder = kubernetes, helm, name, kubernetes.folder
        self.values, self.password = {"terminationGracePeriodSeconds": 20, **values}, PASSWORD
        self.values["tls"] = {"clients": "disabled", **values.get("tls", {})}
        subprocess.run([PROGRAM, "certificates", "node-1", "--dir", self.folder / name], check=True,
                       capture_output=True)
        files = {"ca.crt": "ca.crt", "tls.crt": "node-1.crt", "tls.key": "node-1.key"}
        self.secret(f"{name}-tls", {key: self.folder.joinpath(name, file).read_text() for key, file in files.items()})
        self.secret(f"{name}-password", {"password": PASSWORD})

    def secret(self, name, texts):
        data = {key: base64.b64encode(text.encode()).decode() for key, text in texts.items()}
        if not self.kubernetes.tell("PATCH", f"{CORE}/secrets/{name}", {"data": data}):
            self.kubernetes.tell("POST", f"{CORE}/secrets", {"metadata": {"name": name}, "data": data})

    def run(self, program, *words, given=""):
        done = subprocess.run([program, *map(str, words)], input=given, capture_output=True, text=True, check=False,
                              env={"HOME": str(self.folder), "KUBECONFIG": str(self.kubernetes.config)})
        assert done.returncode == 0 and not self.kubernetes.faults, (words, done.stderr, self.kubernetes.faults)
        return done.stdout

    def kubectl(self, *words, given=""):
        return self.run(conda_program("kubernetes", "kubectl"), *words, given=given)

    def helm(self, *words, wait=True, given=""):
        return self.run(self.program, *words, *["--wait", f"--timeout={PATIENCE_S}s"] * wait, given=given)

    def upgrade(self, wait=True, **values):
        step(f"helm upgrade {self.name} {values}")
        self.values |= values
        self.helm("upgrade", "--install", self.name, CHART, "--values=-", wait=wait, given=json.dumps(self.values))

    def apply(self, **values):
        """For those who use Helm only for its templates."""
        step(f"helm template {self.name} {values} | kubectl apply")
        self.values |= values
        text = self.helm("template", self.name, CHART, "--values=-", "-n", NAMESPACE, "--kube-version=1.34.0",
                         wait=False, given=json.dumps(self.values))
        self.kubectl("apply", "-f", "-", given=text)
        self.settle()

    def settle(self):
        self.kubectl("rollout", "status", f"deployment/{self.name}-controller", f"--timeout={PATIENCE_S}s")

    def pods(self, component="node"):
        selector = {"app.kubernetes.io/instance": self.name, "app.kubernetes.io/component": component}
        return sorted(self.kubernetes.matching(selector), key=lambda pod: pod.name)

    def pod(self, number):
        return self.kubernetes.pods[f"{self.name}-{number}"]

    def lives(self):
        return [(pod.uid, pod.starts) for pod in self.pods()]

    def await_ready(self, count, unlike=()):
        until(f"{count} pods are ready", lambda: [True] * count == [
            pod.ready and (pod.uid, pod.starts) not in unlike for pod in self.pods()], PATIENCE_S)

    def await_log(self, words, component="controller"):
        until(f"the {component} says: {words}", lambda: any(
            pod.container and words in pod.container.log.read_text() for pod in self.pods(component)), PATIENCE_S)

    def execute(self, *command, pod=None, given=b""):
        done = (pod or self.pod(1)).container.execute(list(command), given)
        assert done.returncode == 0, done
        return done.stdout

    def lockstep(self, *words):
        """Repeats the command, since it may fail while a leader changes."""
        return until(str(words), lambda: [self.execute("lockstep", *words)], PATIENCE_S, despite=AssertionError)[0]

    def shards(self):
        return [shard["members"] for shard in json.loads(self.lockstep("shard", "list", "-o", "json"))]

    def client(self, **options):
        """A connection through the Service."""
        pod = random.choice([pod for pod in self.pods() if pod.ready])
        if self.values.get("tls", {}).get("clients") == "required":
            options = {"port": 7443, "ssl": True, "ssl_ca_certs": self.folder / self.name / "ca.crt", **options}
        options = {"port": 7001, "password": self.password, **options}
        return redis.Redis(pod.container.machine.address, socket_timeout=10, **options)

    def ask(self, *words):
        return until(words[0], lambda: [self.client().execute_command(*words)], PATIENCE_S, despite=FAILED)[0]

    def expect(self, ids):
        """The cluster has exactly these nodes, each in a ready pod, and its groups use them."""
        pods = self.kubernetes.get(f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/{self.name}")["spec"]["replicas"]
        assert pods == len(ids), pods
        self.await_ready(len(ids))
        return until(f"the nodes are {ids}", lambda: self.groups_of(ids), PATIENCE_S, despite=AssertionError)

    def groups_of(self, ids):
        listed = json.loads(self.lockstep("member", "list", "-o", "json"))
        assert [node["node"] for node in listed["nodes"]] == ids, listed
        for group in listed["groups"]:
            if group["name"].startswith("shard-"):
                assert len(group["members"]) == 3 and set(group["members"]) <= set(ids), group
            else:
                assert (group["members"], group["k"]) == (ids, (len(ids) - 1) // 2), group
        return listed["groups"]


class Writers:
    """Clients that keep their connections for as long as those work, and remember what was acknowledged."""

    def __init__(self, stack, release):
        self.release, self.acknowledged, self.failures, self.ended = release, [], 0, threading.Event()
        self.threads = [threading.Thread(target=self.write, args=(number,), daemon=True) for number in range(4)]
        for thread in self.threads:
            thread.start()
        stack.callback(self.ended.set)

    def write(self, number):
        client, count = None, 0
        while not self.ended.wait(0.02):
            count += 1
            try:
                client = client if client and count % 500 else self.release.client()
                client.set(f"{number}:{count}", f"value of {number}:{count}")
                self.acknowledged.append(f"{number}:{count}")
            except FAILED:
                client, self.failures = None, self.failures + 1

    def go_on(self):
        before = len(self.acknowledged)
        until("writes are acknowledged", lambda: len(self.acknowledged) > before + 50, PATIENCE_S)

    def stop(self):
        self.ended.set()
        for thread in self.threads:
            thread.join()

    def check(self, release=None):
        if not self.ended.is_set():
            self.go_on()
        keys = list(self.acknowledged)
        for first in range(0, len(keys), 500):
            some = keys[first:first + 500]
            assert (release or self.release).ask("MGET", *some) == [f"value of {key}".encode() for key in some]
        step(f"all {len(keys)} acknowledged writes are there; {self.failures} attempts have failed")


def zones_of(release):
    """Returns each node's zone, which must be that of its machine."""
    zones = {}
    for pod in release.pods():
        node = redis.Redis(pod.container.machine.address, 7001, password=release.password, decode_responses=True)
        zones[int(node.config_get("id")["id"])] = zone = node.config_get("zone")["zone"]
        assert zone == MACHINES[pod.spec["nodeName"]]
    counts = collections.Counter(zones.values())
    assert len(counts) == 3 and max(counts.values()) - min(counts.values()) <= 1, zones
    return zones


def briefly(stack, new_release):
    release = new_release("lockstep", zones={"enabled": True})
    release.upgrade()
    founders, writers = release.lives(), Writers(stack, release)
    try:
        refusal = release.helm("upgrade", release.name, CHART, "--reset-values", "--dry-run=server", wait=False)
    except AssertionError as error:
        refusal = str(error)
    assert "would cut them off" in refusal, refusal
    release.lockstep("shard", "split", "--into", "2")
    release.upgrade(replicas=5)
    release.expect([1, 2, 3, 4, 5])
    assert release.lives()[:3] == founders
    release.upgrade(replicas=3, config={"timeout": 3600}, podAnnotations={"generation": "next"})
    release.expect([1, 2, 3])
    assert release.ask("CONFIG", "GET", "timeout")[1] == b"3600" and not set(release.lives()) & set(founders)
    writers.check()


def scaling(stack, new_release):
    release = new_release("lockstep", zones={"enabled": True}, config={"etcd-port": 2379})
    release.upgrade()
    until("etcd's group exists", lambda: "names" in [group["name"] for group in release.expect([1, 2, 3])])
    founders, writers = release.lives(), Writers(stack, release)
    release.lockstep("shard", "split", "--into", "6")
    release.upgrade(replicas=5)
    release.expect([1, 2, 3, 4, 5])
    zones = zones_of(release)

    def shards_are_spread():
        shards = release.shards()
        return {4, 5} <= set(sum(shards, [])) and all(len({zones[node] for node in each}) == 3 for each in shards)
    until("the new nodes have shards, and each shard is in all zones", shards_are_spread, PATIENCE_S)
    release.ask("GROUP.CREATE", "orders", "PROTOCOL", "raft", "MEMBERS", "3,4,5", "PREFIX", "0:9999")
    release.ask("SET", "0:9999:order", "paid")
    writers.check()
    release.upgrade(replicas=3)
    release.expect([1, 2, 3])
    zones_of(release)
    writers.check()

    step("helm rollback, to five nodes on the volumes of the removed ones")
    release.helm("rollback", release.name)
    release.expect([1, 2, 3, 6, 7])
    writers.check()

    step("a removal that is refused stops no pod, and can be taken back")
    release.lockstep("shard", "set", "copies", "4")
    until("the shards have four copies", lambda: all(len(each) == 4 for each in release.shards()), PATIENCE_S)
    five = release.lives()
    release.upgrade(wait=False, replicas=3)
    release.await_log("cannot remove nodes yet")
    release.upgrade(replicas=5)
    assert release.lives() == five
    release.lockstep("shard", "set", "copies", "3")
    release.upgrade(replicas=3)
    release.expect([1, 2, 3])
    assert release.lives() == founders, "a change of replicas has restarted a founder"
    assert release.ask("GET", "0:9999:order") == b"paid"
    writers.check()


@contextlib.contextmanager
def one_at_a_time(release):
    """Fails if two nodes are ever on their way out, or not yet back."""
    count, least, ended = len(release.pods()), [], threading.Event()

    def look():
        while not ended.wait(0.05):
            least.append(sum(pod.reported is not None and pod.reported[0] for pod in release.pods()))
    threading.Thread(target=look, daemon=True).start()
    try:
        yield
    finally:
        ended.set()
    assert min(least) == count - 1, min(least)


def renew_password(release):
    """Changes the file of the user's Secret, as a kubelet would."""
    file = release.pods("controller")[0].volumes["users"] / "shop"
    file.write_text("\n")
    release.await_log("password is empty")
    file.write_text("renewed\n")
    until("the user has its new password", lambda: release.client(username="shop", password="renewed").ping(),
          PATIENCE_S, despite=FAILED)


def updates(stack, new_release):
    rules = "~cart:* +@all (+get ~price:$x)"
    release = new_release("lockstep", users={"shop": {"rules": rules, "existingSecret": "shop"}})
    release.secret("shop", {"password": "me too"})
    release.upgrade()
    writers, before = Writers(stack, release), release.lives()
    shop = {"username": "shop", "password": "me too"}
    assert release.client(**shop).set("cart:1", 1) and release.client(**shop).get("price:$x") is None
    assert b"no permissions" in release.ask("ACL", "DRYRUN", "shop", "GET", "other")
    renew_password(release)
    release.ask("ACL", "SETUSER", "by-hand", "on")
    release.upgrade(wait=False, users={"shop": {"rules": "+nonsense", "existingSecret": "shop"}})
    release.await_log("check users.shop.rules")
    release.upgrade(users={})
    assert release.ask("ACL", "USERS") == [b"by-hand", b"default"] and release.lives() == before

    step("all pods are ready, but a group of two needs nodes 1 and 2")
    release.ask("GROUP.CREATE", "pair", "PROTOCOL", "raft", "MEMBERS", "1,2")
    with one_at_a_time(release):
        release.upgrade(wait=False, config={"slowlog-log-slower-than": 2000000}, tls={"clients": "optional"})
        release.await_log("group pair: a quorum is 2 of 2")
        writers.go_on()
        assert release.lives()[:2] == before[:2] and release.lives()[2] != before[2]
        release.ask("GROUP.DROP", "pair")
        release.settle()
    assert not set(release.lives()) & set(before)
    assert release.ask("CONFIG", "GET", "slowlog-log-slower-than")[1] == b"2000000"
    writers.check()

    step("a pod that somebody else deletes waits for can-stop, but not for ever")
    release.ask("GROUP.CREATE", "pair", "PROTOCOL", "raft", "MEMBERS", "1,2")
    before, pod = release.lives(), release.pod(1)
    release.kubectl("delete", "pod/lockstep-1")
    assert pod.hook_status == 124, "the hook has not waited until its timeout"
    release.await_ready(3, unlike=before[:1])
    release.ask("GROUP.DROP", "pair")

    before = release.lives()
    with one_at_a_time(release):
        release.upgrade(wait=False, config={"no-such-option": 1})
        until("the new pod has failed often", lambda: release.pod(3).starts > 4, PATIENCE_S)
        step("helm rollback")
        release.helm("rollback", release.name)
    assert release.lives()[:2] == before[:2]

    step("a new password")
    release.ask("ACL", "SETUSER", "default", f">{PASSWORD}", ">another")
    release.secret("lockstep-password", {"password": "another"})
    release.password = "another"
    with one_at_a_time(release):
        release.upgrade(config={}, podAnnotations={"password": "2"})
    release.ask("ACL", "SETUSER", "default", "resetpass", ">another")
    with contextlib.suppress(redis.AuthenticationError, redis.ResponseError):
        assert not release.client(password=PASSWORD).ping(), "the former password still works"

    with one_at_a_time(release):
        release.upgrade(tls={"clients": "required"}, users={"shop": {"rules": "~* +@all", "existingSecret": "shop"}})
    release.upgrade(replicas=4)
    release.expect([1, 2, 3, 4])
    assert release.client(**shop).get("cart:1") == b"1"
    with contextlib.suppress(redis.ConnectionError):
        assert not release.client(port=7001, ssl=False).ping(), "the port without TLS is open"
    writers.check()


def lose_volumes(release, *numbers):
    step(f"the volumes of the pods {numbers} are lost")
    count, lost = len(release.pods()), [release.lives()[number - 1] for number in numbers]
    release.kubectl("delete", "--wait=false", *(f"pvc/data-{release.name}-{number}" for number in numbers))
    release.kubectl("delete", *(f"pod/{release.name}-{number}" for number in numbers))
    release.await_ready(count, unlike=lost)
    release.lockstep("status", "--can-stop", "3")


def founders_found_no_second_cluster(release):
    step("all founders lose their volumes, while the other pods run without a quorum")
    before, founders = [uid for uid, _ in release.lives()], [f"{release.name}-{number}" for number in (1, 2, 3)]
    release.kubectl("cordon", *MACHINES)
    release.kubectl("delete", "--wait=false", *(f"pvc/data-{name}" for name in founders))
    release.kubectl("delete", "pod", *founders)
    until("no pod is ready", lambda: not any(pod.ready for pod in release.pods()), PATIENCE_S)
    release.kubectl("uncordon", *MACHINES)

    def command_of(pod):
        words = Path(f"/proc/{pod.container.first_process()}/cmdline").read_text().split("\0")
        return pod.uid not in before and words[0] == "lockstep" and words
    for number in 1, 2, 3:
        words = until("the node starts", lambda number=number: command_of(release.pod(number)), PATIENCE_S,
                      despite=(OSError, IndexError, AttributeError))
        assert "--join" in words and "--init" not in words, words


def failures(stack, new_release):
    release = new_release("lockstep")
    release.upgrade(replicas=5)
    release.expect([1, 2, 3, 4, 5])
    writers = Writers(stack, release)
    lose_volumes(release, 1, 2)
    lose_volumes(release, 5)
    release.expect([1, 2, 3, 4, 5])
    writers.check()

    step("all pods are killed, and two founders lose their volumes")
    before = release.lives()
    release.kubectl("delete", "--wait=false", "pvc/data-lockstep-1", "pvc/data-lockstep-2")
    release.kubectl("delete", "pods", "--all", "--force", "--grace-period=0")
    release.await_ready(5, unlike=before)
    writers.check()

    step("kubectl scale is undone")
    before = release.lives()
    release.kubectl("scale", "statefulset/lockstep", "--replicas=2")
    release.await_ready(5, unlike=before[2:])
    release.kubectl("scale", "statefulset/lockstep", "--replicas=6")
    release.await_log("from 6 to 5")
    release.expect([1, 2, 3, 4, 5])

    step("a node is removed while its pod cannot run, so its volume does not know")
    machine = release.pod(5).spec["nodeName"]
    release.kubectl("cordon", *MACHINES)
    release.kubectl("delete", "pod/lockstep-5")
    release.kubectl("uncordon", *{pod.spec["nodeName"] for pod in release.pods()} - {machine})
    release.upgrade(replicas=4)
    release.expect([1, 2, 3, 4])
    release.kubectl("uncordon", *MACHINES)
    assert release.kubernetes.disk("data-lockstep-5").joinpath("joined").exists()
    release.upgrade(replicas=5)
    release.expect([1, 2, 3, 4, 6])
    release.lockstep("shard", "split", "--into", "4")
    writers.check()

    step("helm uninstall, and an installation with fewer replicas on the same volumes")
    release.helm("uninstall", release.name)
    until("the pods are gone", lambda: not release.kubernetes.get(f"{CORE}/pods")["items"], PATIENCE_S)
    release.upgrade(replicas=3)
    release.expect([1, 2, 3])
    writers.check()
    release.upgrade(replicas=5)
    founders_found_no_second_cluster(release)


def backups(stack, new_release, place=None):
    backup = {"enabled": True, "keySecret": "backup-key", **(place or {})}
    first = new_release("lockstep", backup=backup)
    first.secret("remote", {"rclone.conf": "[store]\ntype = webdav\n",
                            "RCLONE_CONFIG_STORE_URL": f"http://{SWITCH}:8000"})
    first.secret("backup-key", {"key": random.randbytes(32).hex()})
    first.upgrade()
    writers = Writers(stack, first)
    first.lockstep("shard", "split", "--into", "3")
    writers.go_on()
    writers.stop()
    first.ask("SET", "last", "write")
    last = time.time()

    def is_saved():
        metrics = b"".join(first.execute("curl", "http://127.0.0.1:8081/metrics", pod=pod) for pod in first.pods())
        return any(float(line.split()[1]) > last + 1 for line in metrics.splitlines()
                   if line.startswith(b"lockstep_last_backup_timestamp_seconds"))
    until("the backup has the last write", is_saved, PATIENCE_S)
    first.upgrade(backup={})
    until("the backup has stopped", lambda: not any(pod.is_alive() for pod in first.kubernetes.pods.values()
                                                    if "backup" in pod.name), PATIENCE_S)
    first.ask("SET", "last", "not saved")

    step("a second release in the namespace restores it, as the manual says")
    second = new_release("lockstep-2nd", tls={"peers": "disabled"})
    backup |= place or {"volume": {"existingClaim": "lockstep-backup"}}
    second.apply(maintenance=True, backup=backup)
    pod, = until("the backup's pod runs", lambda: [pod for pod in second.pods("backup") if pod.ready])
    restore = 'lockstep restore "$BACKUP" --key-file /backup-key/key --data /tmp/new --nodes 3'
    second.execute("sh", "-c", restore, pod=pod)
    for number in 1, 2, 3:
        archive = second.execute("sh", "-c", f"cd /tmp/new/node-{number} && tar -c *", pod=pod)
        second.execute("sh", "-c", "tar -x -C /data && sync", pod=second.pod(number), given=archive)
    backup |= {"remote": "store:restored"} if place else {"volume": {**backup["volume"], "directory": "restored"}}
    second.apply(maintenance=False, backup=backup)
    writers.check(second)
    second.await_log("following", "backup")
    second.apply(replicas=5)
    second.expect([1, 2, 3, 4, 5])
    second.apply(replicas=3)
    second.expect([1, 2, 3])
    writers.check(second)
    assert (first.ask("GET", "last"), second.ask("GET", "last")) == (b"not saved", b"write")
    first.expect([1, 2, 3])

    before = second.lives()
    second.apply(maintenance=True)
    second.await_ready(3, unlike=before)
    second.apply(maintenance=False)
    writers.check(second)


def remote(stack, new_release):
    """The same through rclone, which gets one half of its configuration from a file and the other from a variable."""
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    for name in "first", "restored":
        folder.joinpath(name).mkdir()
    server = subprocess.Popen(["rclone", "serve", "webdav", "--quiet", "--config=/dev/null", f"--addr={SWITCH}:8000",
                               folder], stdin=subprocess.DEVNULL)
    stack.callback(lambda: (server.kill(), server.wait()))
    backups(stack, new_release, {"remote": "store:first", "remoteSecret": "remote"})
    assert all(any(each.iterdir()) for each in folder.iterdir())


def main():
    stories = {story.__name__: story for story in (briefly, scaling, updates, failures, backups, remote)}
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--only", choices=stories, required=True)
    parser.add_argument("--root")
    parser.add_argument("--helm")
    arguments = parser.parse_args()
    helm = arguments.helm or conda_program("helm", "helm")
    conda_program("kubernetes", "kube-apiserver")
    enter_namespaces()
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        try:
            kubernetes = Kubernetes(stack, Engine(folder, arguments.root))
            stories[arguments.only](stack, lambda name, **values: Release(kubernetes, helm, name, **values))
            assert not kubernetes.faults, kubernetes.faults
        except BaseException:
            for log in sorted(Path(folder).glob("lockstep*.log")):
                print(f"---- {log.name}\n{log.read_text()[-3000:]}")
            raise


if __name__ == "__main__":
    main()
