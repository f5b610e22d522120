"""What clients are told, and what real ones make of it: clients of Redis Cluster at every node, who looks for a master,
and who keeps its keys in another database and does not look at the answer to SELECT."""
import logging
import os
import shutil
import sys
import tempfile

import redis
from redis.cluster import RedisCluster

from gateway_cluster import Up, connect, works
from support.ports import free_ports
from support.program import serve_cluster_clients_too
from support.waiting import make_nodes_patient, until


def client_that_knows_all(port, **options):
    """A node leaves another out of its map while that one is silent."""
    def attempt():
        client = RedisCluster(host="127.0.0.1", port=port, **options)
        if len(client.get_nodes()) == 3:
            return client
        client.close()
        return None
    return until("the map has all nodes", attempt)


def clients_of_a_cluster(cluster):
    for node in range(3):
        for replicas in (False, True):
            client = client_that_knows_all(cluster.port + node, read_from_replicas=replicas)
            assert all(client.set(f"key:{i}", i) for i in range(20))
            assert client.incr(f"count:{node}:{replicas}") == 1
            assert len(client.get_primaries()) == 1 and len(client.get_replicas()) == 2, client.get_nodes()
            pipeline = client.pipeline()
            pipeline.set("a", "1").get("a").get("key:3")
            assert replicas or pipeline.execute() == [True, b"1", b"3"]
            client.close()
    # A key of a group that has no member at the node asked: the client is sent on, and follows.
    with connect(cluster.port) as node:
        leader = cluster.primary()
        away = next(number for number in (1, 2, 3) if number != leader)
        node.execute_command("GROUP.CREATE", "away", "PROTOCOL", "raft", "MEMBERS", str(away), "PREFIX", "away:")
    until("the group serves", lambda: works(cluster.port + away - 1, "away:x"))
    client = RedisCluster(host="127.0.0.1", port=cluster.port)
    assert client.set("away:y", "2") and client.get("away:y") == b"2"
    client.close()


def every_node_is_a_master(cluster):
    for node in range(3):
        with connect(cluster.port + node) as client:
            # `up` is ready when its first node serves, and the other two may not have met by then.
            until("it is connected with both others", lambda: client.info("replication")["connected_slaves"] == 2)
            info = client.info("replication")
            assert info["role"] == "master" and info["connected_slaves"] == 2, info
            assert client.execute_command("ROLE")[0] == b"master"
            assert client.config_get("replica-read-only") == {"replica-read-only": "no"}
            with client.client() as one:
                assert one.set("waited", "1") and one.wait(2, 5000) == 2, "the leader is no replica"


def another_database(cluster):
    """What a client does that ignores the error of SELECT."""
    with connect(cluster.port) as client:
        client.set("mine", "1")
        pipeline = client.pipeline(transaction=False)
        pipeline.execute_command("SELECT", "16")
        pipeline.set("mine", "2").flushdb().get("mine")
        answers = pipeline.execute(raise_on_error=False)
        assert all(isinstance(answer, redis.ResponseError) for answer in answers), answers
        client.connection_pool.disconnect()
        assert client.get("mine") == b"1"


def main():
    logging.disable()  # redis-py logs each MOVED that it follows
    make_nodes_patient()
    root = tempfile.mkdtemp(prefix="lockstep-clients-")
    cluster = Up(root, free_ports(3))
    try:
        every_node_is_a_master(cluster)
        clients_of_a_cluster(cluster)
        another_database(cluster)
        cluster.stop()
    except BaseException:
        with open(cluster.log, encoding="utf-8", errors="replace") as file:
            print(file.read()[-3000:], file=sys.stderr)
        raise
    finally:
        cluster.kill()
        shutil.rmtree(root, ignore_errors=True)
    print(f"{os.path.basename(__file__)}: well")


if __name__ == "__main__":
    serve_cluster_clients_too()
    main()
