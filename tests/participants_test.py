# test: long needs=lockstep_postgresql
"""Outside participants, with Debian's PostgreSQL and the module of examples/: what docs/using/participants.md
promises."""
import os
import socket
import subprocess
import sys
import tempfile

import participants_parties
from groups_test import refused
from participants_parties import PASSWORD, Postgres, Relay, Sql
from support.cluster import Cluster
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client, ask
from support.waiting import TIMEOUT_S, until

OUTBOX = os.path.join(os.environ.get("LOCKSTEP_BUILD") or os.path.dirname(PROGRAM), "examples", "outbox.so")
HELD = {"vote asked": (b"WHERE gid", False), "voted": (b"WHERE gid", True),
        "decided": (b"COMMIT PREPARED", False), "committed": (b"COMMIT PREPARED", True)}


def logs(cluster):
    text = ""
    for node in cluster.processes:
        with open(node.log, encoding="utf-8") as file:
            text += file.read()
    return text


def until_logged(cluster, words):
    until(f"a node says '{words}'", lambda: words in logs(cluster))


class Shop:
    """A cluster whose participants `shop` and `again` are one database."""

    def __init__(self, folder, postgres, protocol):
        os.makedirs(f"{folder}/outbox/prepared")
        os.makedirs(f"{folder}/outbox/committed")
        self.folder, self.postgres, self.relay = folder, postgres, Relay(folder, postgres)
        with open(f"{folder}/conf", "w", encoding="utf-8") as file:
            file.write(f'participant shop "{postgres.conninfo(folder=folder)}"\n'
                       f"participant again {postgres.conninfo()}\nparticipant outbox {OUTBOX} {folder}/outbox\n")
        self.cluster = Cluster(folder, protocol, "--config", f"{folder}/conf", "--request-timeout", "20s")

    def client(self):
        return Client(self.cluster.processes[-1].port)

    def prepare(self, name, key, **who):
        Sql(self.postgres.conninfo(**who))(f"BEGIN; INSERT INTO orders VALUES ('{key}'); PREPARE TRANSACTION '{name}'")

    def begin(self, client, key, participant="shop"):
        return client("TX.BEGIN", f"SET {key} 1", f"TX.ENLIST {participant}")[2]

    def settle(self, client):
        until("all has ended", lambda: not client.transactions() and not self.postgres.prepared())

    def expect(self, client, key, exists):
        self.settle(client)
        assert (client(f"EXISTS {key}"), self.postgres.has(key)) == (exists, exists), key


def together_or_not_at_all(shop):
    client, run = shop.client(), shop.cluster.protocol
    shop.prepare(shop.begin(client, f"{run}:both"), f"{run}:both")
    shop.prepare(client("TX.ENLIST again"), f"{run}:again")
    assert client("TX.COMMIT") == "OK"
    assert shop.postgres.has(f"{run}:both") and shop.postgres.has(f"{run}:again")
    shop.prepare(shop.begin(client, f"{run}:aborted"), f"{run}:aborted")
    assert client("TX.ABORT") == "OK"
    name = shop.begin(client, f"{run}:late")
    refused(client("TX.COMMIT"), "ABORTED", "not prepared")
    shop.prepare(name, f"{run}:late")
    until("all is rolled back", lambda: not shop.postgres.prepared())
    assert client(f"EXISTS {run}:both {run}:aborted {run}:late") == 1
    assert not shop.postgres.has(f"{run}:aborted") and not shop.postgres.has(f"{run}:late")


def names(shop):
    client = shop.client()
    refused(client("TX.BEGIN", "TX.ENLIST shoq", "TX.ABORT")[1], "it has shop, again, outbox")
    shop.relay.hold(*HELD["decided"])
    shop.prepare(shop.begin(client, "slow"), "slow")
    client.send("TX.COMMIT")
    other = shop.client()
    until("TX.LIST shows it", lambda: [("committed", "participant shop")] ==
          [(entry["state"], entry["waits-for"]) for entry in other.transactions()])
    name = shop.begin(other, "unswept", "again")
    refused(other("TX.COMMIT"), "ABORTED")
    shop.prepare(name, "unswept")
    until("the other name has swept", lambda: name not in shop.postgres.prepared())
    assert not [answer for answer in other("CONFIG GET *", "LOCKSTEP STATUS", "INFO") if PASSWORD in str(answer)]
    shop.relay.release()
    assert client.hear() == "OK"
    shop.expect(client, "slow", True)


def groups(shop):
    client = shop.client()
    assert client("GROUP.CREATE home PROTOCOL raft PREFIX home:") == "OK"
    until("the group serves", lambda: client("SET home:ready 1") == "OK")
    shop.prepare(shop.begin(client, "home:key"), "home:key")
    assert client("SET beside 1", "TX.COMMIT", "EXISTS beside") == ["OK", "OK", 1]
    shop.expect(client, "home:key", True)
    name = shop.begin(client, "home:orphan")
    assert client("TX.ABORT") == "OK"
    until("the group is dropped", lambda: client("GROUP.DROP home") == "OK")
    shop.prepare(name, "home:orphan")
    shop.expect(client, "home:orphan", False)


def what_cannot_be_finished(shop):
    client = shop.client()
    for who, words in (({"user": "boss"}, "the role app may not finish"), ({"database": "other"}, "another database")):
        name = shop.begin(client, "stuck")
        Sql(shop.postgres.conninfo(**who))(f"BEGIN; PREPARE TRANSACTION '{name}'")
        refused(client("TX.COMMIT"), "ABORTED", "could not commit")
        until_logged(shop.cluster, words)
        shop.prepare(shop.begin(client, words[:3]), words[:3])
        assert client("TX.COMMIT") == "OK" and shop.postgres.has(words[:3])
        Sql(shop.postgres.conninfo(**who))(f"ROLLBACK PREPARED '{name}'")
        shop.expect(client, "stuck", False)
    shop.prepare("lockstep-shop-1-0-1-1-1", "foreign")
    until_logged(shop.cluster, "lockstep-shop-1-0-1-1-1 stays prepared")
    shop.postgres.sql("ROLLBACK PREPARED 'lockstep-shop-1-0-1-1-1'")


def killed(shop, party, step):
    cluster, key = shop.cluster, f"{party}-{step}".replace(" ", "-")
    leader = until("one leads", cluster.leader)
    own, third = (node for node in cluster.nodes if node is not leader)
    victim = {"node": own, "leader": leader}.get(party)
    if step in HELD:
        shop.relay.hold(*HELD[step])
    with subprocess.Popen([sys.executable, participants_parties.__file__, str(own.port), shop.postgres.conninfo(), key],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as application:
        steps = ["enlisted", "prepared"]
        while steps and application.stdout.readline().decode().strip() != step:
            application.stdin.write(b"\n")
            steps.pop(0)
        assert steps or shop.relay.holds.wait(TIMEOUT_S), f"{key}: the step does not come"
        (victim or (application if party == "application" else shop.postgres)).kill()
        if party == "PostgreSQL":
            shop.postgres.start()
        shop.relay.release()
        answer = (application.communicate(b"\n\n", 2 * TIMEOUT_S)[0].decode().splitlines() or [""])[-1]
    client = Client(third.port)
    assert client("SET settled 1") == "OK"  # so its copy has the transaction
    shop.settle(client)
    exists = shop.postgres.has(key)
    shop.expect(client, key, exists)
    assert exists or (answer != "OK" and step not in ("decided", "committed")), (key, answer)
    assert not exists or not (answer.startswith("-ABORTED") or (steps and party in ("application", "node"))), key
    print(f"{party} killed when {step}: {'committed' if exists else 'aborted'}", flush=True)
    if victim is not None:
        victim.start()
        cluster.wait_whole(key)


def each_party_is_killed_at_each_step(shop):
    for party in ("application", "node", "leader", "PostgreSQL"):
        for step in ("enlisted", "prepared", *HELD):
            killed(shop, party, step)


def a_home_is_lost(shop):
    """It has committed, and the database has not heard of that."""
    first, _, home = shop.cluster.nodes
    client, admin = Client(home.port), Client(first.port)
    assert client("GROUP.CREATE lost PROTOCOL raft K 0 MEMBERS 3 PREFIX lost:") == "OK"
    until("the group serves", lambda: client("SET lost:ready 1") == "OK")
    shop.prepare(name := shop.begin(client, "lost:key"), "lost:key")
    shop.relay.hold(f"COMMIT PREPARED '{name}'".encode(), False)
    assert client("SET stays 1") == "OK"
    client.send("TX.COMMIT")
    assert shop.relay.holds.wait(TIMEOUT_S)
    until("the other group has committed", lambda: admin("GET stays") == "1")
    home.kill()
    first.kill()  # its list of prepared work may be a second old
    shop.relay.hold(b"pg_prepared_xacts", False)  # the commit that was held never arrives
    first.start()
    until("the others serve", lambda: ask(first.port, "SET", "stays", "2") == "OK")
    admin = Client(first.port)
    refused(admin("GROUP.DROP lost"), "TRYAGAIN", "cannot see all that participant shop")
    shop.relay.release()
    until("it names the work", lambda: name in admin("GROUP.DROP lost"))
    refused(admin("GROUP.DROP lost FORCE"), name, "by hand")
    Sql(shop.postgres.conninfo())(f"COMMIT PREPARED '{name}'")
    until("the group is dropped", lambda: admin("GROUP.DROP lost FORCE") == "OK")
    assert shop.postgres.has("lost:key")
    home.start()
    shop.cluster.wait_whole("without the group")


def most_nodes_lack_it(shop):
    """So does the leader, unless it is the last node; then that one is stopped for a moment."""
    last = shop.cluster.nodes[-1]
    for node in shop.cluster.nodes[:-1]:
        node.kill()
        node.more = ["--participant", "shop"]
        node.start()
        shop.cluster.wait_whole("without the participant")
    last.stop()
    until("another one leads", shop.cluster.leader)
    last.resume()
    client = Client(shop.cluster.nodes[0].port)
    shop.prepare(shop.begin(client, "lacking"), "lacking")
    assert client("TX.COMMIT") == "OK"
    shop.expect(client, "lacking", True)


def a_module_of_ones_own(shop):
    """Opening a FIFO never returns."""
    client, hanging, outbox = shop.client(), shop.client(), f"{shop.folder}/outbox"
    for end, committed in (("TX.ABORT", 0), ("TX.COMMIT", 1)):
        with open(f"{outbox}/prepared/{shop.begin(client, 'file', 'outbox')}", "w", encoding="utf-8"):
            assert client(end) == "OK"
        until("it is finished", lambda: not os.listdir(f"{outbox}/prepared"))
        assert (len(os.listdir(f"{outbox}/committed")), client("EXISTS file")) == (committed, committed)
    os.mkfifo(f"{outbox}/prepared/{shop.begin(hanging, 'hangs', 'outbox')}")
    hanging.send("TX.COMMIT")
    until("it votes", lambda: "voting" in [entry["state"] for entry in client.transactions()])
    shop.prepare(shop.begin(client, "meanwhile"), "meanwhile")
    assert client("TX.COMMIT") == "OK" and shop.postgres.has("meanwhile")
    until("one leads", shop.cluster.leader).end()


def bad_options(folder):
    listen = f"127.0.0.1:{free_ports(1)}"
    for option, words in ((f"postgresql://app:{PASSWORD}@localhost", "begins with its name"),
                          (f"shop password=a {PASSWORD}", "expected a connection string"),
                          (f"shop postgresql://app:a@{PASSWORD}@localhost", "expected a connection string"),
                          (f"shop {folder}/none.so {PASSWORD}", "cannot be loaded"),
                          (f"shop {OUTBOX} {folder}/none", "needs the folders")):
        run = subprocess.run([PROGRAM, "server", "--data", f"{folder}/never", "--listen", listen,
                              "--participant", option], capture_output=True, text=True, timeout=TIMEOUT_S)
        assert run.returncode == 1 and words in run.stderr and PASSWORD not in run.stderr, run.stderr


def troubles_are_logged(folder, postgres):
    """The first host of `shop` is silent."""
    os.makedirs(f"{folder}/slow")
    Relay(f"{folder}/slow", postgres).hold(b"ORDER BY", True)
    cluster = Cluster(folder, "raft", "--request-timeout", "1s",
                      "--participant", f"shop {postgres.conninfo(folder=f'{folder},{postgres.folder}')}",
                      "--participant", f"slow {postgres.conninfo(folder=f'{folder}/slow')}",
                      "--participant", f"stranger {postgres.conninfo('nobody')}")
    with socket.socket(socket.AF_UNIX) as mute:
        mute.bind(f"{folder}/.s.PGSQL.5432")
        mute.listen()
        try:
            cluster.start()
            for words in ("shop: max_prepared_transactions is 0", "slow: cannot be reached: PostgreSQL has not",
                          'password authentication failed for user "nobody"'):
                until_logged(cluster, words)
            with open(f"/proc/{cluster.nodes[0].process.pid}/cmdline", encoding="utf-8") as file:
                assert PASSWORD not in file.read() + logs(cluster)
        finally:
            cluster.end()


def with_shop(folder, postgres, protocol, *tests):
    shop = Shop(f"{folder}/{protocol}", postgres, protocol)
    try:
        shop.cluster.start()
        for test in tests:
            test(shop)
        assert PASSWORD not in logs(shop.cluster)
    except BaseException:
        print(logs(shop.cluster)[-6000:], file=sys.stderr)
        raise
    finally:
        shop.cluster.end()


def main():
    with tempfile.TemporaryDirectory(prefix="lockstep-participants-") as folder:
        os.chmod(folder, 0o711)
        bad_options(folder)
        postgres = Postgres(f"{folder}/postgres")
        try:
            postgres.start(prepared_max=0)
            for statement in (f"CREATE ROLE app LOGIN PASSWORD '{PASSWORD}'", "CREATE TABLE orders (key text)",
                              "GRANT ALL ON orders TO app", "CREATE DATABASE other"):
                postgres.sql(statement)
            troubles_are_logged(f"{folder}/troubles", postgres)
            postgres.kill()
            postgres.start()
            with_shop(folder, postgres, "raft", together_or_not_at_all, names, groups, what_cannot_be_finished,
                      each_party_is_killed_at_each_step, a_home_is_lost, most_nodes_lack_it, a_module_of_ones_own)
            with_shop(folder, postgres, "pbft", together_or_not_at_all)
        finally:
            postgres.end()
    print("participants_test: well")


if __name__ == "__main__":
    if not participants_parties.BINARIES:
        print("participants_test: PostgreSQL is not installed")
        sys.exit(77)
    main()
