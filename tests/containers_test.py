#!/usr/bin/python3
# test: long --only kubernetes
# test: long --only compose
"""Runs the commands of packaging/containers as an engine would, without one.

Each container gets namespaces of its own for the network, the host name, processes and mounts. It runs as the image's
user, with a read-only root, and with the variables, volumes and probes that its manifest names. A shared hosts file
plays DNS, and a container gets a new address each time that it is created.

usage: containers_test.py --only kubernetes|compose [--root DIR]
DIR is an unpacked image, for example from `buildah mount`. Without it this machine's programs are used.
"""
import argparse
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

import redis
import yaml
from redis.sentinel import Sentinel

from cut_network import SWITCH, Machine, enter, run
from support.program import PROGRAM, SOURCE
from support.waiting import until

FILES = Path(SOURCE, "packaging", "containers")
NAMESPACE, PASSWORD = "shop", "a secret"


class Engine:
    """Knows the image, and gives out addresses and names."""

    def __init__(self, folder, root):
        self.folder, self.root, self.created, self.names = Path(folder), root, 0, {}
        last_stage = FILES.joinpath("Containerfile").read_text().split(" AS server\n")[1]  # the last one adds to it
        lines = dict(re.findall(r"^(ENV|USER|ENTRYPOINT) (.*)", last_stage, re.MULTILINE))
        self.environment = dict(word.split("=", 1) for word in lines["ENV"].split())
        self.user, self.entrypoint = int(lines["USER"].split(":")[0]), json.loads(lines["ENTRYPOINT"])
        self.hosts = self.folder / "hosts"
        self.publish()
        for command in ("ip link set lo up", "ip link add switch type bridge", f"ip addr add {SWITCH}/24 dev switch",
                        "ip link set switch up", f"mount --bind {self.hosts} /etc/hosts"):
            run(command)
        self.folder.joinpath("root").mkdir()
        self.folder.joinpath("resolv.conf").write_text("nameserver 127.0.0.1\n")

    def publish(self):
        lines = [f"{address} {' '.join(names)}\n" for names, address in self.names.items()]
        self.hosts.write_text("127.0.0.1 localhost\n" + "".join(lines))

    def root_commands(self):
        """Shell commands that put the image into the current directory."""
        if self.root is not None:
            return [f"mount --bind {self.root}/{name} {name}" for name in ("usr", "etc")]
        return ["mount --bind /usr usr", "mount --bind /etc etc", "mount -t tmpfs bin usr/local/bin",
                "touch usr/local/bin/lockstep", f"mount --bind {PROGRAM} usr/local/bin/lockstep"]


class Container:
    def __init__(self, engine, names, command, environment, volumes):
        self.engine, self.names, self.command, self.volumes = engine, tuple(names), command, volumes
        self.environment = {"PATH": "/usr/local/bin:/usr/bin:/bin", **engine.environment, **environment}
        self.log = engine.folder / f"{names[0]}.log"
        self.machine = self.process = None
        self.new_volume()

    def new_volume(self):
        """As a freshly formatted disk."""
        data = self.volumes["/data"]
        shutil.rmtree(data, ignore_errors=True)
        data.joinpath("lost+found").mkdir(mode=0o700, parents=True)
        os.chown(data, 0, self.engine.user)
        data.chmod(0o2775)

    def start(self):
        engine = self.engine
        engine.created += 1
        self.machine = Machine(f"pod-{engine.created}", f"10.99.0.{engine.created}")
        self.machine.connect("switch")
        setup = ["set -e", f"hostname {self.names[0]}", f"mount -t tmpfs root {engine.folder}/root",
                 f"cd {engine.folder}/root", "mkdir usr etc dev proc sys", "ln -s usr/bin usr/lib usr/lib64 .",
                 *engine.root_commands(),
                 f"mount --bind {engine.hosts} etc/hosts", f"mount --bind {engine.folder}/resolv.conf etc/resolv.conf",
                 "mount --rbind /dev dev", "mount --rbind /sys sys", "mount -t proc proc proc",
                 *(f"mkdir .{path}; mount --bind {source} .{path}" for path, source in self.volumes.items()),
                 "mount -o remount,ro .",
                 f'exec chroot --userspec={engine.user}:{engine.user} --groups= . env -i -C /data "$@"']
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                ["nsenter", *self.machine.inside(), "unshare", "--mount", "--uts", "--pid", "--fork", "sh", "-c",
                 "\n".join(setup), "sh", *variables, *self.command], stdout=log, stderr=log, stdin=subprocess.DEVNULL)

    def publish(self):
        """DNS learns of a container only after it has started."""
        self.engine.names[self.names] = self.machine.address
        self.engine.publish()

    def first_process(self):
        return int(Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()[0])

    def execute(self, command):
        """As `kubectl exec`."""
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        inside = ["nsenter", "--target", str(self.first_process()), "--mount", "--net", "--uts", "--pid", "--root",
                  "--setuid", str(self.engine.user), "env", "-i", *variables]
        return subprocess.run([*inside, *command], capture_output=True, check=False).returncode == 0

    def delete(self, how):
        """Returns the exit status."""
        os.kill(self.first_process(), how)
        status = self.process.wait(60)
        self.machine.end()
        self.engine.names.pop(self.names, None)
        self.engine.publish()
        return status

    def running(self):
        assert self.process.poll() is None, self.log.read_text()
        return True

    def answers(self, probe):
        port = {"http": 8081}[probe["httpGet"]["port"]]
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        url = f"http://{self.machine.address}:{port}{probe['httpGet']['path']}"
        return self.running() and opener.open(url, timeout=5)

    def end(self):
        if self.process is not None and self.process.poll() is None:
            self.delete(signal.SIGKILL)


def pods(engine):
    """Returns the containers of the StatefulSet, and how to tell that one is alive, and ready."""
    objects = list(yaml.safe_load_all(FILES.joinpath("kubernetes.yaml").read_text()))
    stateful = next(each for each in objects if each["kind"] == "StatefulSet")
    spec, name = stateful["spec"], stateful["metadata"]["name"]
    container, = spec["template"]["spec"]["containers"]
    assert spec["template"]["spec"]["securityContext"]["runAsUser"] == engine.user

    made, secret = engine.folder / "made", engine.folder / "secret"
    subprocess.run([PROGRAM, "certificates", "node-1", "--dir", made], check=True, stdout=subprocess.DEVNULL)
    secret.mkdir()
    for key, file in ("ca.crt", "ca.crt"), ("tls.crt", "node-1.crt"), ("tls.key", "node-1.key"):
        shutil.copy(made / file, secret / key)
        os.chown(secret / key, 0, engine.user)
        os.chmod(secret / key, spec["template"]["spec"]["volumes"][0]["secret"]["defaultMode"])

    environment = {each["name"]: each.get("value") or (PASSWORD if "secretKeyRef" in each["valueFrom"] else NAMESPACE)
                   for each in container["env"]}
    made_pods = []
    for ordinal in range(spec["ordinals"]["start"], spec["ordinals"]["start"] + spec["replicas"]):
        host = f"{name}-{ordinal}"
        names = [host, f"{host}.{spec['serviceName']}", f"{host}.{spec['serviceName']}.{NAMESPACE}.svc"]
        volumes = {mount["mountPath"]: secret if mount["name"] == "tls" else engine.folder / host
                   for mount in container["volumeMounts"]}
        made_pods.append(Container(engine, names, container["command"], environment, volumes))
    return (made_pods, lambda pod: pod.answers(container["livenessProbe"]),
            lambda pod: pod.answers(container["readinessProbe"]))


def services(engine):
    """The same for the compose file."""
    listed = yaml.safe_load(FILES.joinpath("compose.yaml").read_text())["services"]
    check = next(iter(listed.values()))["healthcheck"]["test"]
    containers = [Container(engine, [name], engine.entrypoint + service["command"], service["environment"],
                            {each.split(":")[1]: engine.folder / each.split(":")[0] for each in service["volumes"]})
                  for name, service in listed.items()]
    return containers, Container.running, lambda each: each.running() and each.execute(check[1:])


def live_through_failures(containers, alive, ready):
    password = containers[0].environment.get("LOCKSTEP_REQUIREPASS")
    sentinels = Sentinel([(each.names[-1], 7001) for each in containers],
                         sentinel_kwargs={"password": password, "socket_timeout": 5})
    client = sentinels.master_for("mymaster", password=password, socket_timeout=5)

    def eventually(what, condition):
        return until(what, condition, 90, despite=(OSError, IndexError, redis.RedisError))

    def recreate(*some):
        for container in some:
            container.start()
            eventually("it is alive without its peers' addresses", lambda: alive(container))
        for container in some:
            container.publish()
        for container in containers:
            eventually(f"{container.names[0]} is ready", lambda: ready(container))

    recreate(*containers)
    eventually("a client finds the master by its name", lambda: client.set("greeting", "hello"))

    for number, container in enumerate(containers, 1):
        eventually("it may be stopped", lambda: container.execute(shlex.split(f"lockstep status --can-stop {number}")))
        assert container.delete(signal.SIGTERM) == 0
        eventually("the others go on", lambda: client.set(f"without:{number}", number))
        recreate(container)

    containers[0].delete(signal.SIGKILL)
    containers[0].new_volume()
    recreate(containers[0])

    for container in containers:
        container.delete(signal.SIGKILL)
    recreate(*containers)
    for container in containers:
        direct = redis.Redis(container.names[-1], 7001, password=password, socket_timeout=5)
        assert eventually("it reads", lambda: direct.mget("greeting", "without:3")) == [b"hello", b"3"]
    eventually("status is content", lambda: containers[0].execute(["lockstep", "status"]))


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--only", choices=("kubernetes", "compose"), required=True)
    parser.add_argument("--root")
    arguments = parser.parse_args()
    if why := enter():
        print(f"skipped: {why}")
        sys.exit(77)
    if "LOCKSTEP_OWN_MOUNTS" not in os.environ:
        os.environ["LOCKSTEP_OWN_MOUNTS"] = "1"
        os.execvp("unshare", ["unshare", "--mount", sys.executable, *sys.argv])
    with tempfile.TemporaryDirectory() as folder:
        engine = Engine(folder, arguments.root)
        containers, alive, ready = pods(engine) if arguments.only == "kubernetes" else services(engine)
        try:
            live_through_failures(containers, alive, ready)
        except AssertionError:
            for container in containers:
                print(container.log.read_text()[-3000:] if container.log.exists() else "")
            raise
        finally:
            for container in containers:
                container.end()


if __name__ == "__main__":
    main()
