# test: long needs=lockstep_postgresql
"""A row and a key stay together when PostgreSQL's synchronous standby is away, takes over, or is switched to.

usage: postgres_failover_test.py [--protocol raft|paxos|pbft]
"""
import argparse
import os
import sys
import tempfile

import participants_parties
from groups_test import refused
from participants_parties import PASSWORD, Postgres, Relay, Sql
from participants_test import logs, until_logged
from support.cluster import Cluster
from support.resp import Client
from support.waiting import until

BARRIERS = "FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query LIKE 'SELECT /* lockstep %'"


def configure(postgres, name, value):
    postgres.sql(f"ALTER SYSTEM SET {name} = '{value}'")
    postgres.sql("SELECT pg_reload_conf()")
    until(f"{name} is {value}", lambda: postgres.sql(f"SHOW {name}") == [value])


def await_standby(primary):
    until("the standby is synchronous", lambda: primary.sql("SELECT sync_state FROM pg_stat_replication") == ["sync"])


def add_standby(primary, standby):
    standby.start()
    configure(primary, "synchronous_standby_names", "*")
    await_standby(primary)


def prepare(client, postgres, key):
    name = client("TX.BEGIN", f"SET {key} 1", "TX.ENLIST shop")[2]
    Sql(postgres.conninfo())(f"BEGIN; INSERT INTO orders VALUES ('{key}'); PREPARE TRANSACTION '{name}'")


def expect(client, postgres, key, exists):
    until("all has ended", lambda: not client.transactions() and not postgres.prepared())
    assert (client(f"EXISTS {key}"), postgres.has(key)) == (exists, exists), key


def work_that_the_standby_lacks_gets_no_vote(cluster, client, primary, standby):
    standby.end()
    prepare(client, primary, "local")
    refused(client("TX.COMMIT"), "ABORTED")
    until_logged(cluster, "standbys have not confirmed")
    standby.start()
    await_standby(primary)
    expect(client, primary, "local", False)


def a_commit_that_the_standby_lacks_is_repeated(client, relay, primary, standby):
    prepare(client, primary, "repeated")
    relay.hold(b"COMMIT PREPARED", False)
    client.send("TX.COMMIT")
    until("the commit is on its way", relay.holds.is_set)
    standby.end()
    relay.release()
    until("the primary has committed", lambda: primary.has("repeated"))
    assert client.hear() == "OK"
    # Nodes find that it "does not exist", and their barriers wait. They cancel those that they have given up.
    first = until("a barrier waits", lambda: primary.sql(f"SELECT pid {BARRIERS}"))[0]
    until("a node cancels it", lambda: first not in primary.sql(f"SELECT pid {BARRIERS}"))
    # An operator cancels those that nodes still wait for.
    until("another one waits", lambda: primary.sql(f"SELECT pg_cancel_backend(pid) {BARRIERS}"))
    until("it is asked again", lambda: primary.sql(f"SELECT pid {BARRIERS}"))
    assert [entry["waits-for"] for entry in client.transactions()] == ["participant shop"]
    os.remove(relay.listener.getsockname())
    primary.end()
    standby.start()
    assert not standby.has("repeated")
    standby.sql("SELECT pg_promote()")
    expect(client, standby, "repeated", True)


def a_switchover_is_followed(client, former, standby, key, demote):
    """The first transaction after it must commit."""
    prepare(client, former, f"{key}-before")
    assert client("TX.COMMIT") == "OK"
    expect(client, former, f"{key}-before", True)
    configure(former, "synchronous_standby_names", "")
    standby.sql("SELECT pg_promote()")
    demote(former)
    prepare(client, standby, key)
    assert client("TX.COMMIT") == "OK"
    expect(client, standby, key, True)


def demote_server(postgres):
    configure(postgres, "default_transaction_read_only", "on")


def demote_database(postgres):
    """Sessions that have begun do not notice this. A node believes one for a second."""
    postgres.sql("ALTER DATABASE postgres SET default_transaction_read_only = on")
    until("the nodes' sessions are older", lambda: not postgres.sql(
        "SELECT pid FROM pg_stat_activity WHERE usename = 'app' AND backend_start > now() - interval '1.1 s'"))


def run(folder, servers, protocol):
    def server(primary=None):
        servers.append(Postgres(f"{folder}/postgres-{len(servers)}", primary))
        return servers[-1]

    first = server()
    first.start()
    # The role's settings do all that they can to hide a commit that is only local.
    first.sql(f"CREATE ROLE app LOGIN PASSWORD '{PASSWORD}'; ALTER ROLE app SET statement_timeout = '500ms'; "
              "ALTER ROLE app SET client_min_messages = error; ALTER ROLE app SET synchronous_commit = local; "
              "CREATE TABLE orders (key text); GRANT ALL ON orders TO app")
    second = server(first)
    add_standby(first, second)
    relay = Relay(folder, first)
    hosts = ",".join([folder] + [f"{folder}/postgres-{number}" for number in (1, 2, 3)])
    cluster = Cluster(folder, protocol, "--request-timeout", "2s",
                      "--participant", f"shop {first.conninfo(folder=hosts)} target_session_attrs=read-write")
    try:
        cluster.start()
        client = Client(cluster.nodes[0].port)
        work_that_the_standby_lacks_gets_no_vote(cluster, client, first, second)
        a_commit_that_the_standby_lacks_is_repeated(client, relay, first, second)
        for key, demote in (("server", demote_server), ("database", demote_database)):
            former = servers[-1]
            add_standby(former, server(former))
            a_switchover_is_followed(client, former, servers[-1], key, demote)
    except BaseException:
        print(logs(cluster)[-6000:], file=sys.stderr)
        raise
    finally:
        cluster.end()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--protocol", default="raft")
    protocol = parser.parse_args().protocol
    with tempfile.TemporaryDirectory(prefix="lockstep-failover-") as folder:
        os.chmod(folder, 0o711)
        servers = []
        try:
            run(folder, servers, protocol)
        finally:
            for postgres in servers:
                postgres.end()
    print("postgres_failover_test: well")


if __name__ == "__main__":
    if not participants_parties.BINARIES:
        print("postgres_failover_test: PostgreSQL is not installed")
        sys.exit(77)
    main()
