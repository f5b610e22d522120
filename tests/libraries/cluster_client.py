"""redis-py's cluster client, driven by tests/cluster_clients_test.py. usage: cluster_client.py PREFIX HOST:PORT..."""
import logging
import sys

from redis.cluster import ClusterNode, RedisCluster

logging.disable()
prefix, *seeds = sys.argv[1:]
nodes = [ClusterNode(seed.split(":")[0], int(seed.split(":")[1])) for seed in seeds]
client = None
for line in sys.stdin:
    try:
        if client is None:
            client = RedisCluster(startup_nodes=nodes, socket_timeout=3, socket_connect_timeout=1)
        if line == "write\n":
            print(sum(client.set(f"{prefix}:{i}", i) for i in range(20)), flush=True)
        else:
            print(len(list(client.scan_iter(f"{prefix}:*"))), flush=True)
    except Exception as error:
        print("error", repr(error), flush=True)
