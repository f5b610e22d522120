"""A member is restarted with a mistake in its options: each option of `server` is left out, or has another value.

The options are taken from the program's help, so a new one fails this test until it has a line in VERDICTS.

usage: options_test.py [--protocol raft|paxos|pbft] [--only OPTION,...]
"""
# test: quick --protocol raft
# test: long --only id,peers,join,protocol,init,maxmemory --protocol paxos
# test: extra --only id,peers,join,protocol,maxmemory,keys,signatures,gateways --protocol pbft
import argparse
import os
import re
import shutil
import socket
import tempfile

from gateway_cluster import Process, run, works
from members_cluster import Cluster, ask
from support.ports import PEERS_ABOVE
from support.waiting import until

USUAL_PORT = 7001
SAFE = "serves as the member that it was"
APART = "runs, but acknowledges no write while the others go on"
REFUSED = "does not start, and names the option"


class Verdict:
    """`usual` is what the cluster runs with, and `without` what happens when one member lacks it. The other keywords
    list mistaken values by what happens. Values may use the fields of Trial.fields."""

    def __init__(self, usual=None, without=SAFE, safe=(), apart=(), refused=()):
        self.usual = usual
        self.cases = [(None, without)] if usual is not None else []
        for values, outcome in ((safe, SAFE), (apart, APART), (refused, REFUSED)):
            self.cases += [(value, outcome) for value in ([values] if isinstance(values, str) else values)]


VERDICTS = {
    "id": Verdict("{id}", REFUSED, refused=["{other_id}", "9"]),
    "listen": Verdict("127.0.0.1:{port}", safe="127.0.0.1:{spare}"),
    "advertise": Verdict("127.0.0.1:{port}", safe="127.0.0.1:{spare}"),
    "client-mode": Verdict("standalone", safe=["cluster", "both"]),
    "cluster-client-port": Verdict(safe="{spare}"),
    "advertise-cluster-port": Verdict(safe="{spare}"),
    "etcd-port": Verdict(safe="{spare}"),
    "etcd-tls-port": Verdict(safe="{spare}"),
    "etcd-protocol": Verdict(safe="paxos"),
    "etcd-progress-ms": Verdict(safe="100"),
    "etcd-history": Verdict(safe="0"),
    "etcd-token-ttl": Verdict(safe="60"),
    "etcd-max-request-bytes": Verdict(safe="2000000"),
    "etcd-max-txn-ops": Verdict(safe="1000"),
    **dict.fromkeys(["etcd-host", "dns-host", "mqtt-host"], Verdict(safe="127.0.0.1")),
    "dns-port": Verdict(safe="{spare}"),
    "dns-domain": Verdict(safe="example.org"),
    "dns-user": Verdict(safe="dns"),
    "dns-max-age": Verdict(safe="20"),
    "dns-negative-ttl": Verdict(safe="5"),
    "dns-rate": Verdict(safe="100"),
    "mqtt-port": Verdict(safe="{spare}"),
    "mqtt-tls-port": Verdict(safe="{spare}"),
    "mqtt-protocol": Verdict(safe="paxos"),
    "mqtt-queue-max": Verdict(safe="10"),
    "mqtt-keep-alive-max": Verdict(safe="60"),
    "mqtt-session-expiry-max": Verdict(safe="60"),
    "mqtt-origins": Verdict(safe="*"),
    "mqtt-proxies": Verdict(safe="10.0.0.0/8"),
    "zone": Verdict("a", safe="b"),
    "machine": Verdict("a", safe="b"),
    "http-port": Verdict(safe="{spare}"),
    "http-host": Verdict("127.0.0.1", safe="localhost"),
    "http-names": Verdict("db.example.org", safe="*.example.org"),
    "peer-listen": Verdict("127.0.0.1:{peer_port}", safe="127.0.0.1:{spare}"),
    "peers": Verdict("{peers}", REFUSED, safe="{moved}", refused=["{itself}", "{shorter}", "{longer}", "{disjoint}"]),
    "join": Verdict(safe="127.0.0.1:{other_port}"),
    "replica": Verdict(refused="yes"),
    "replica-groups": Verdict(refused="orders"),
    "site": Verdict(refused="east"),
    "data": Verdict("{root}/machine-{id}", REFUSED, refused="{root}/stranger"),
    "mirror": Verdict(refused="{root}/stranger"),
    "cluster-name": Verdict("orders", REFUSED, refused="other"),
    "sentinel-master-name": Verdict(safe="cache", refused="cache,,queue"),
    "sentinel-login": Verdict(safe="yes"),
    "protocol": Verdict("{protocol}", REFUSED, refused="{other_protocol}"),
    "keys": Verdict(refused="{root}/other-keys"),
    "signatures": Verdict(refused="yes"),
    "gateways": Verdict("101", safe="102"),
    "adversary": Verdict(refused="{root}/missing"),
    "init": Verdict("yes", safe="no"),
    "init-without": Verdict(safe="{others}"),
    "accept-loss": Verdict(safe="12345678"),
    "original-level": Verdict(safe="1"),
    "retry-entry": Verdict(safe="default:1"),
    "take-over": Verdict(safe="yes"),
    "hold-level": Verdict("yes", safe="no"),
    "lab": Verdict("yes", safe="no"),
    "protected-mode": Verdict("no", safe="yes"),
    "requirepass": Verdict(safe='""'),  # a password would lock all nodes: password_test.py
    "tls-port": Verdict("{tls_port}", safe="{spare}"),
    "port": Verdict(apart="0"),
    "cluster-announce-tls-port": Verdict("{tls_port}", safe="{spare}"),
    "tls-cert-file": Verdict("{root}/tls/node-{id}.crt", REFUSED, refused="{root}/tls/client.crt"),
    "tls-key-file": Verdict("{root}/tls/node-{id}.key", REFUSED, refused="{root}/tls/client.key"),
    "tls-key-file-pass": Verdict(safe="secret"),
    "tls-client-cert-file": Verdict(refused="{root}/tls/client.crt"),
    "tls-client-key-file": Verdict(safe="{root}/tls/client.key"),
    "tls-ca-cert-file": Verdict("{root}/tls/ca.crt", REFUSED, refused="{root}/missing"),
    "tls-ca-cert-dir": Verdict(safe="{root}/tls"),
    "tls-auth-clients": Verdict("optional", safe="no"),
    "tls-cluster": Verdict("optional", safe=["yes", "no"]),
    "tls-node-name": Verdict(refused="other.example"),
    "tls-protocols": Verdict(safe="TLSv1.2"),
    "tls-ciphers": Verdict(safe="HIGH"),
    "tls-ciphersuites": Verdict(safe="TLS_AES_256_GCM_SHA384"),
    "tls-prefer-server-ciphers": Verdict(safe="yes"),
    "aclfile": Verdict(safe="{root}/users.acl"),
    "acl-overwrite": Verdict(refused="yes"),
    "participant": Verdict(safe="books"),
    "core-dumps": Verdict(safe="yes"),
    "request-timeout": Verdict("30s", safe="10s"),
    "outage": Verdict("wait", safe="fail"),
    "consistency": Verdict("session", safe="bounded:500", refused="bounded"),
    "heartbeat": Verdict("40ms", safe="5ms"),
    "election-timeout": Verdict("1s", safe="10s"),
    "lease": Verdict(safe="500ms"),
    "detector": Verdict(safe="phi-accrual"),
    "segment-size": Verdict("1mb", safe="2mb"),
    "log-size": Verdict("32mb", safe="16mb"),
    "scrub-interval": Verdict("60m", safe="1s"),
    "scrub-rate": Verdict("1mb", safe="1gb"),
    "max-value-size": Verdict("1mb", safe=["1kb", "512mb"]),
    "maxmemory": Verdict("256mb", safe=["1gb", "128mb"]),
    "memory-shared-by": Verdict("2", safe="3"),
    "memory-limit": Verdict("1gb", safe="256mb"),
    "disk-limit": Verdict("100gb", safe="1mb"),
    "maxmemory-policy": Verdict("noeviction", safe="volatile-lru"),
    "max-connections": Verdict("100", safe="10"),
    "threads": Verdict("2", safe="3"),
    "poll-time": Verdict("0", safe="10us"),
    "thrifty-delay": Verdict("2ms", safe=["0", "50ms"]),
    "logfile": Verdict(safe="{root}/other.log"),
    "loglevel": Verdict("notice", safe="verbose"),
    "log-format": Verdict("text", safe="json"),
    "record": Verdict(safe="{root}/recordings"),
    "disk-inline-size": Verdict(safe="0"),
    "disk-slow": Verdict(safe="0"),
    "config": Verdict("{root}/node-{id}.conf", REFUSED, refused="{root}/missing"),
}
# Where a protocol has another verdict.
EXCEPTIONS = {
    "raft": {"protocol": Verdict("raft", refused="paxos")},
    "paxos": {},
    "pbft": {
        "keys": Verdict("{root}/keys-{id}", REFUSED, apart="{root}/other-keys", refused="{root}/missing"),
        "signatures": Verdict(apart="yes"),
        "gateways": Verdict(refused="102"),
        "lease": Verdict(refused="500ms"),
        "detector": Verdict(refused="phi-accrual"),
    },
}
# A refusal names the option or its file, except where an option is left out that another one stands in for.
NAMED_INSTEAD = {"config": "--data", "tls-key-file": "private key"}


def listed_options():
    """With --check-config no member starts."""
    text = run("server", "--help")
    names = re.findall(r"^  (?:-\w, )?--([a-z][a-z0-9-]*)", text, re.MULTILINE)
    return [name for name in names if name != "check-config"]


def is_free(port):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


class Trial:
    """A cluster that holds data, and one member of it that is restarted again and again."""

    def __init__(self, cluster, verdicts):
        self.cluster, self.verdicts, self.count = cluster, verdicts, 0
        self.ids = list(range(1, 5 if cluster.protocol == "pbft" else 4))
        for node in self.ids:
            cluster.nodes[node] = cluster.machine("server")
        self.make_files()
        for node in self.ids:
            self.start(node)
        until("the cluster serves", lambda: all(works(cluster.nodes[node].port) for node in self.ids))
        self.leader = until("a node leads", lambda: cluster.group()["leader"])
        self.victim = max(set(self.ids) - {self.leader})
        assert ask(cluster.nodes[self.leader].port, "SET", "large", "x" * 100000) == "OK"

    def make_files(self):
        root = self.cluster.root
        run("certificates", "--dir", f"{root}/tls", "client", *(f"node-{node}" for node in self.ids))
        with open(f"{root}/users.acl", "w", encoding="utf-8") as file:
            file.write("user default on nopass ~* &* +@all\n")
        stranger = Process(f"{root}/stranger.log", "server", "--data", f"{root}/stranger", "--segment-size", "1mb",
                           "--listen", f"127.0.0.1:{self.fields(1)['spare']}").start()
        self.cluster.processes.append(stranger)
        until("another cluster has data", lambda: works(self.fields(1)["spare"]))
        stranger.kill()
        self.cluster.processes.pop()
        if self.cluster.protocol == "pbft":
            self.cluster.make_keys()
            for node in self.ids:  # away from their usual place, so that --keys is needed
                os.rename(f"{self.cluster.nodes[node].data}/keys", f"{root}/keys-{node}")

    def make_other_keys(self):
        folder = f"{self.cluster.root}/other-keys"
        run("keys", "new", "--dir", folder, "--id", str(self.victim))
        for node in set(self.ids) - {self.victim} if self.cluster.protocol == "pbft" else []:
            shutil.copy(f"{self.cluster.root}/keys-{node}/node-{node}", folder)

    def fields(self, node):
        first = self.cluster.first_port
        others = [other for other in self.ids if other != node]

        def peers(nodes, moved=0):
            return ",".join(f"{n}=127.0.0.1:{first + PEERS_ABOVE + (14 if n == moved else n - 1)}" for n in nodes)

        return {
            "root": self.cluster.root, "id": node, "other_id": others[0], "others": ",".join(map(str, others)),
            "port": first + node - 1, "other_port": first + others[0] - 1, "tls_port": first + 7 + node,
            "peer_port": first + node - 1 + PEERS_ABOVE, "spare": first + 15,
            "protocol": self.cluster.protocol, "other_protocol": "raft",
            "peers": peers(self.ids), "moved": peers(self.ids, node), "itself": peers([node]),
            "shorter": peers([node, *others[1:]]), "longer": peers([*self.ids, 5]), "disjoint": peers([node, 5, 6, 7]),
        }  # fmt: skip

    def start(self, node, changes=None):
        """Returns its port for clients. A change to None leaves the option out."""
        values = {name: verdict.usual for name, verdict in self.verdicts.items()} | (changes or {})
        options = {name: value.format(**self.fields(node)) for name, value in values.items() if value is not None}
        config = options.pop("config", None)
        with open(f"{self.cluster.root}/node-{node}.conf", "w", encoding="utf-8") as file:
            file.writelines(f"{name} {value}\n" for name, value in options.items())
        process = self.cluster.nodes[node]
        process.kill()
        process.arguments = ("server", "--config", config) if config else ("server",)
        if os.path.exists(process.log):
            os.replace(process.log, process.log + ".before")
        process.start()
        return int(options.get("listen", f":{USUAL_PORT}").rpartition(":")[2])

    def count_at(self, port):
        self.count += 1
        answer = ask(port, "INCR", "counter")
        assert answer == self.count, f"{answer!r}, where {self.count} was due"

    def serves(self, port):
        process = self.cluster.nodes[self.victim]
        until("it serves", lambda: process.process.poll() is not None or ask(port, "GET", "counter") == str(self.count))
        assert process.process.poll() is None, "it has ended"
        self.count_at(port)
        assert ask(port, "STRLEN", "large") == 100000

    def attempt(self, name, value, outcome):
        process = self.cluster.nodes[self.victim]
        if (name, value) == ("listen", None) and not is_free(USUAL_PORT):
            print(f"left out, because another program has port {USUAL_PORT}")
            return
        short = {"request-timeout": "300ms"} if outcome == APART else {}
        port = self.start(self.victim, short | {name: value})
        self.count_at(self.cluster.nodes[self.leader].port)
        if outcome == SAFE:
            self.serves(port)
        elif outcome == REFUSED:
            until("it ends", lambda: process.process.poll() is not None or process.said("has started"))
            assert process.process.poll() in (1, 2), "it was not refused"
            names = [name, NAMED_INSTEAD.get(name, name)]
            names += [value.format(**self.fields(self.victim))] if value and value.startswith("{root}") else []
            assert any(map(process.said, names)), "the refusal does not name the option"
        else:
            until("it starts", lambda: process.process.poll() is not None or process.said("has started"))
            assert process.process.poll() is None, "it has ended"
            assert ask(port, "SET", "apart", "x" * 2000) != "OK"
        if outcome != SAFE:
            self.serves(self.start(self.victim))

    def finish(self):
        """The member that had the mistakes is needed for the quorum, and everything is read from the disks again."""
        for node in self.ids:
            self.cluster.nodes[node].kill()
        for node in set(self.ids) - {self.leader}:
            self.start(node)
        self.serves(self.cluster.nodes[self.victim].port)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--protocol", choices=EXCEPTIONS, default="raft")
    parser.add_argument("--only", type=lambda text: text.split(","))
    arguments = parser.parse_args()
    verdicts, listed = VERDICTS | EXCEPTIONS[arguments.protocol], listed_options()
    assert not set(listed) ^ set(verdicts), f"VERDICTS and `server --help` differ in {set(listed) ^ set(verdicts)}"
    cluster = Cluster(tempfile.mkdtemp(prefix="lockstep-options-"), arguments.protocol)
    print(f"logs and data stay in {cluster.root} if this fails", flush=True)
    try:
        trial = Trial(cluster, verdicts)
        trial.make_other_keys()
        for name in arguments.only or listed:
            assert verdicts[name].cases, f"the verdict of --{name} tries nothing"
            for value, outcome in verdicts[name].cases:
                print(f"without --{name}" if value is None else f"--{name} {value}", outcome, sep=": ", flush=True)
                trial.attempt(name, value, outcome)
        trial.finish()
    finally:
        cluster.end()
    shutil.rmtree(cluster.root)


if __name__ == "__main__":
    main()
