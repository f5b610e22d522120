"""Cases of advice_test.py in which a port is open, but cannot serve its clients, or serves too many."""
from advice_site import PATIENCE_S
from support.mqtt import PUBACK, Bare, is_serving
from support.waiting import until
from watching_cluster import lockstep


def groups_have_the_names_of_services(site):
    one, = site.start(1)
    for name in "names", "mqtt":
        one.create_group(name, "PREFIX", f"{name}:")
    one.kill()
    one.start(f"--etcd-port {site[2].port} --dns-port {site[3].port} --mqtt-port {site[4].port}")
    site.await_only("group-name-taken", "group-name-taken")
    status = lockstep("status", "-a", one.address).stdout
    log = one.folder / "log"
    for front in "etcd", "dns", "mqtt":
        assert f"cannot serve {front}" in status and f"serves {front}" not in status, status
        until("it is logged once", lambda front=front: log.read_text().count(f"cannot serve {front}") == 1, PATIENCE_S)
    for name in "names", "mqtt":
        site.follow("group-name-taken", f"group {name} may be deleted")
    until("it serves", lambda: "serves mqtt" in lockstep("status", "-a", one.address).stdout, PATIENCE_S)


def a_dns_port_has_no_names(site):
    one, _, three = site.start(3)
    three.kill()
    three.start(f"--dns-port {site[4].port}")
    words = "member", "remove", 3, "--group", "names", "--k", 0, "-a", one.address
    until("node 3 gives up its copy", lambda: lockstep(*words).returncode == 0, PATIENCE_S)
    site.follow("dns-without-names", "is to serve DNS")


def other_ports_give_away_what_the_etcd_port_guards(site):
    tls = site.folder / "tls"
    assert lockstep("certificates", "--dir", tls, "--hosts", "127.0.0.1").returncode == 0
    one, = site.start(1, tls_ca_cert_file=tls / "ca.crt", tls_cert_file=tls / "node-1.crt",
                      tls_key_file=tls / "node-1.key", etcd_tls_port=site[2].port, etcd_port=site[3].port)
    site.await_only("etcd-keys-exposed", "etcd-keys-exposed")
    for words in "the Redis port demands neither", "leave --etcd-port out":
        until("it is logged once", lambda words=words: (one.folder / "log").read_text().count(words) == 1, PATIENCE_S)
    site.follow("etcd-keys-exposed", "only ports that demand")
    site[0].type("ADMIN_PASSWORD=secret")
    site.follow("etcd-keys-exposed", "a new user")
    refused = lockstep("backup", "save", site.folder / "backup", "-a", one.address)
    assert refused.returncode != 0 and "NOPERM" in refused.stderr, refused


def an_absent_session_collects_messages(site):
    port = site[2].port
    site.start(1, mqtt_port=port, maxmemory="8mb")
    until("it serves MQTT", lambda: is_serving(port), PATIENCE_S)
    archive, device = Bare(port), Bare(port)
    archive.connect("archive", session_expiry=3600)
    archive.subscribe("data")
    archive.close()
    device.connect()
    for _ in range(50):
        device.publish("data", b"x" * 60000, qos=1)
        assert device.expect(PUBACK).reason == 0
    site.follow("mqtt-backlog", "archive will not return", about="archive (away, 50 messages")
    device.close()


PORT_CASES = [groups_have_the_names_of_services, a_dns_port_has_no_names, an_absent_session_collects_messages,
              other_ports_give_away_what_the_etcd_port_guards]
