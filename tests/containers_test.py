#!/usr/bin/python3
"""Runs the commands and health checks of packaging/containers/compose.yaml as an engine would, without one.

usage: containers_test.py [--root DIR]
DIR is an unpacked image, for example from `buildah mount`. Without it this machine's programs are used.
"""
import argparse
import signal
import tempfile

import redis
import yaml
from redis.sentinel import Sentinel

from support.containers import FILES, Container, Engine, enter_namespaces
from support.waiting import until


def services(engine):
    """Returns the containers of the compose file, and the command that tells whether one is ready."""
    listed = yaml.safe_load(FILES.joinpath("compose.yaml").read_text())["services"]
    containers = [Container(engine, [name], engine.entrypoint + service["command"], service["environment"],
                            {each.split(":")[1]: engine.new_volume(engine.folder / each.split(":")[0])
                             for each in service["volumes"]})
                  for name, service in listed.items()]
    return containers, next(iter(listed.values()))["healthcheck"]["test"][1:]


def live_through_failures(containers, check):
    sentinels = Sentinel([(each.names[-1], 7001) for each in containers], sentinel_kwargs={"socket_timeout": 5})
    client = sentinels.master_for("mymaster", socket_timeout=5)

    def eventually(what, condition):
        return until(what, condition, 90, despite=(OSError, IndexError, redis.RedisError))

    def succeeds(container, command):
        return container.running() and container.execute(command).returncode == 0

    def recreate(*some):
        for container in some:
            container.start()
            eventually("it is alive without its peers' addresses",
                       lambda: succeeds(container, ["curl", "--fail", "http://127.0.0.1:8081/livez"]))
        for container in some:
            container.publish()
        for container in containers:
            eventually(f"{container.names[0]} is ready", lambda: succeeds(container, check))

    recreate(*containers)
    eventually("a client finds the master by its name", lambda: client.set("greeting", "hello"))

    for number, container in enumerate(containers, 1):
        eventually("it may be stopped", lambda: succeeds(container, ["lockstep", "status", "--can-stop", str(number)]))
        assert container.delete(signal.SIGTERM) == 0
        eventually("the others go on", lambda: client.set(f"without:{number}", number))
        recreate(container)

    containers[0].delete(signal.SIGKILL)
    containers[0].engine.new_volume(containers[0].volumes["/data"])
    recreate(containers[0])

    for container in containers:
        container.delete(signal.SIGKILL)
    recreate(*containers)
    for container in containers:
        direct = redis.Redis(container.names[-1], 7001, socket_timeout=5)
        assert eventually("it reads", lambda: direct.mget("greeting", "without:3")) == [b"hello", b"3"]
    eventually("status is content", lambda: succeeds(containers[0], ["lockstep", "status"]))


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--root")
    arguments = parser.parse_args()
    enter_namespaces()
    with tempfile.TemporaryDirectory() as folder:
        engine = Engine(folder, arguments.root)
        containers, check = services(engine)
        try:
            live_through_failures(containers, check)
        except AssertionError:
            for container in containers:
                print(container.log.read_text()[-3000:] if container.log.exists() else "")
            raise
        finally:
            for container in containers:
                container.end()


if __name__ == "__main__":
    main()
