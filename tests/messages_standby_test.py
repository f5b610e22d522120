#!/usr/bin/python3
# test: extra
"""MQTT sessions, queues and routes in a cluster that is promoted from a standby, and in one that is recovered."""
import os
import subprocess
import tempfile

from support.cluster import Node
from support.mqtt import PUBACK, PUBLISH, Bare, MqttCluster, is_serving
from support.ports import free_ports
from support.program import PROGRAM
from support.replicas import Replica, groups_of
from support.resp import Client, ask
from support.waiting import until

HOUR = 3600000


class Successor(Node):
    """The only node of a cluster that is made of that node's directory."""

    def __init__(self, cluster, survivor, *options):
        super().__init__(cluster, 1)
        data = os.path.join(cluster.folder, f"from-{survivor.number}")
        subprocess.run([PROGRAM, "recover", survivor.data, "--former-nodes", "1,2,3", "--data", data, "--nodes", "1",
                        *options], check=True)
        self.port, self.data, self.log = free_ports(2), os.path.join(data, "node-1"), data + ".log"
        self.mqtt_port = self.port + 1
        cluster.processes = cluster.processes + [self]
        self.start()
        until("its MQTT port serves", lambda: is_serving(self.mqtt_port), despite=OSError)

    def command(self):
        """A node that stalls for one of these timeouts loses its MQTT clients."""
        return ["server", "--data", self.data, "--listen", f"127.0.0.1:{self.port}", "--mqtt-port", str(self.mqtt_port),
                "--request-timeout", "30s", "--election-timeout", "10s"]


def connected(port, name, present=0, **options):
    client = Bare(port)
    welcome = client.connect(name, clean=False, session_expiry=3600, **options)
    assert (welcome.reason, welcome.flags) == (0, present), welcome
    return client


def publish(client, topic, payload, **options):
    client.publish(topic, payload, 1, **options)
    return client.expect(PUBACK).reason


def readings(port):
    return [fields[1] for _, fields in ask(port, "XRANGE", "readings", "-", "+")]


def fill(cluster):
    """Returns the receipt of a lease, and a client that has a will."""
    redis, reader = Client(cluster.ports[0]), connected(cluster.mqtt_ports[0], "reader")
    reader.subscribe("news/#", options=1)
    sensor = connected(cluster.mqtt_ports[1], "sensor", will="news/will")
    assert redis("ROUTE.SET in FROM MQTT sensors TO STREAM readings",
                 "ROUTE.SET out FROM QUEUE orders TO MQTT news/order") == ["OK", "OK"]
    until("the route has subscribed", lambda: publish(sensor, "sensors", b"before") == 0)
    until("it is routed", lambda: readings(cluster.ports[0]) == ["before"])
    publish(sensor, "kept", b"retained", retain=True)
    redis("QUEUE.PUT orders before")
    assert reader.expect(PUBLISH).rest == b"before"  # and it is not acknowledged
    reader.close()
    return redis("QUEUE.PUT jobs held", "QUEUE.PUT jobs ready", f"QUEUE.POLL jobs LEASE {HOUR}")[2][0], sensor


def wait_for_a_point(cluster, replica):
    """A replica completes a checkpoint only when it has a later restore point."""
    client = Client(replica.port)
    until("the replica has the last write", lambda: client("INCR mark") and client("SAVE") == "OK")
    applied = groups_of(cluster.mqtt_leader())["mqtt"]["applied"]
    until("all have the broker's state", lambda: all(groups_of(node)["mqtt"]["applied"] >= applied
                                                     for node in cluster.processes))


def all_goes_on(node, receipt):
    redis = Client(node.port)
    reader, sensor = (connected(node.mqtt_port, name, present=1) for name in ("reader", "sensor"))
    assert redis("QUEUE.POLL jobs")[1] == "ready"
    assert redis("QUEUE.POLL jobs", f"QUEUE.ACK jobs {receipt}", "QUEUE.PUT orders after") == [None, "OK", 2]
    assert [reader.expect(PUBLISH).rest for _ in range(2)] == [b"before", b"after"]
    reader.subscribe("kept")
    assert reader.expect(PUBLISH).rest == b"retained"
    assert publish(sensor, "sensors", b"after") == 0
    until("it is routed", lambda: readings(node.port)[-1] == "after")
    assert readings(node.port) == ["before", "after"]
    node.kill()


def main():
    with tempfile.TemporaryDirectory() as folder, MqttCluster(folder, "raft", "--request-timeout", "30s") as cluster:
        replica = Replica(cluster, 4, "--site", "east")
        receipt, sensor = fill(cluster)
        wait_for_a_point(cluster, replica)
        for node in cluster.processes:
            node.stop()  # so that no node sees another fail, and publishes the will
        cluster.end()
        sensor.close()
        all_goes_on(Successor(cluster, replica, "--promote"), receipt)
        all_goes_on(Successor(cluster, cluster.nodes[0], "--latest"), receipt)


if __name__ == "__main__":
    main()
