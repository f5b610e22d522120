#!/usr/bin/python3
# test: long unsanitized
"""What the Helm chart renders, and the slips in its values that it refuses. helm_test.py runs it."""
import json
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import yaml

from support.conda import conda_program
from support.ports import free_ports
from support.program import PROGRAM, SOURCE
from support.resp import ask
from support.waiting import until

HELM = conda_program("helm", "helm")
CHART = Path(SOURCE, "packaging", "helm", "lockstep")
EVERYTHING = {
    "zones": {"enabled": True}, "tls": {"clients": "required", "clientCertificates": True},
    "users": {"shop": {"rules": "~* +@all", "existingSecret": "shop"}},
    "monitoring": {"serviceMonitor": True, "prometheusRule": True, "labels": {"release": "prometheus"}},
    "backup": {"enabled": True, "remote": "s3:bucket/path", "remoteSecret": "s3", "keySecret": "key"},
    "config": {"etcd-port": 2379, "dns-port": 5353, "hold-level": True, "maxmemory": 100000000,
               "cluster-name": 'Joe\'s "shop" #1', "tls-protocols": "TLSv1.2 TLSv1.3", "notify-keyspace-events": ""},
    "tolerations": [{"operator": "Exists"}], "podLabels": {"team": "shop"}}
SLIPS = [
    ({"replicas": 2}, "replicas"), ({"replicas": 65}, "replicas"), ({"replicas": "five"}, "replicas"),
    ({"replicaCount": 5}, "replicaCount"), ({"image": {"tag": "1"}}, "image"), ({"storage": {"size": "4GB"}}, "size"),
    ({"tls": {"clients": True}}, "required"),
    ({"tls": {"clients": "disabled", "clientCertificates": True}}, "set tls.clients"),
    ({"users": {"shop": {"rules": "+@all"}}}, "existingSecret"),
    ({"users": {"default": {"rules": "off", "existingSecret": "a"}}}, "auth.existingSecret"),
    ({"users": {"a b": {"rules": "+@all", "existingSecret": "a"}}}, "only letters"),
    ({"backup": {"keep": "30 days"}}, "keep"), ({"backup": {"remote": "s3:bucket"}}, "backup.enabled"),
    ({"backup": {"enabled": True, "remote": "s3://bucket"}}, "REMOTE:PATH"),
    ({"backup": {"enabled": True, "remote": "s3:bucket"}}, "backup.remoteSecret"),
    ({"config": {"requirepass": "a"}}, "auth.existingSecret"), ({"config": {"peers": "1=a:1"}}, "the chart chooses"),
    ({"config": {"init-without": "3"}}, "the chart chooses"), ({"config": {"Requirepass": "a"}}, "lower case"),
    ({"enabled": False}, "condition"), ({"image": "lockstep:1\n"}, "image"),
    ({"config": {"etcd-port": "2379 "}}, "etcd-port"),
    ({"config": {"cluster-name": 1.10}}, "cluster-name"), ({"config": {"dns-port": 8081}}, "both have the number"),
    ({"users": {"shop": {"rules": "+@all\r", "existingSecret": "a"}}}, "rules")]


def helm(folder, *words, values=None):
    return subprocess.run([HELM, *words, "--values=-", "--kube-version=1.31.0"], input=yaml.safe_dump(values or {}),
                          env={"HOME": folder}, capture_output=True, text=True, check=False)


def render(folder, name="db", chart=CHART, **values):
    done = helm(folder, "template", name, chart, "--namespace=shop", values=values)
    assert done.returncode == 0, done.stderr
    return {(each["kind"], each["metadata"]["name"]): each for each in yaml.safe_load_all(done.stdout) if each}


def only_the_nodes_own_values_restart_them(folder):
    usual = render(folder)
    assert "replicas" not in usual["StatefulSet", "db-lockstep"]["spec"]
    others = {"replicas": 5, **{key: EVERYTHING[key] for key in ("users", "backup", "monitoring")}}
    for values, restarts in ((others, False),
                             ({"config": {"timeout": 5}}, True), ({"podLabels": {"a": "b"}}, True)):
        changed = render(folder, **values)
        assert (changed["StatefulSet", "db-lockstep"] != usual["StatefulSet", "db-lockstep"]) == restarts, values
        assert changed["Deployment", "db-lockstep-controller"] != usual["Deployment", "db-lockstep-controller"]


def no_password_travels_in_clear_by_default(folder):
    usual = render(folder, backup={"enabled": True})
    assert [port["name"] for port in usual["Service", "db-lockstep"]["spec"]["ports"]] == ["clients-tls", "http"]
    settings = usual["ConfigMap", "db-lockstep-node"]["data"]["lockstep.conf"].split("\n")
    assert {"port 0", "tls-cluster yes"} <= set(settings)
    pods = [each["spec"]["template"]["spec"] for (kind, _), each in usual.items()
            if kind in ("StatefulSet", "Deployment")]
    assert len(pods) == 3
    for pod in pods:
        assert {"name": "LOCKSTEP_CLI_TLS", "value": "yes"} in pod["containers"][0]["env"], pod


def releases_share_nothing(folder):
    one, other = (render(folder, name, **EVERYTHING) for name in ("one", "other"))
    assert not one.keys() & other.keys()
    for each in one.values():
        if selector := each.get("spec", {}).get("selector"):
            assert selector.get("matchLabels", selector)["app.kubernetes.io/instance"] == "one"


def the_node_takes_its_configuration(folder):
    text = render(folder, **EVERYTHING)["ConfigMap", "db-lockstep-node"]["data"]["lockstep.conf"]
    assert "hold-level yes\nmaxmemory 100000000\n" in text, text
    assert 'cluster-name "Joe\'s \\"shop\\" #1"\n' in text, text
    subprocess.run([PROGRAM, "certificates", "node-1", "--dir", folder], check=True, capture_output=True)
    Path(folder, "conf").write_text(text.replace("/tls/tls", f"{folder}/node-1").replace("/tls/", f"{folder}/"))
    subprocess.run([PROGRAM, "server", "--data", f"{folder}/data", "--check-config", f"{folder}/conf"], check=True)


def pasted_text_reaches_the_node(folder):
    pasted = '\ufeff a\u00a0b\u200b\u2028\u0085\t\f\\n "$(NAME)" größe 😀 #\r\n'
    text = render(folder, tls={"peers": "disabled", "clients": "disabled"}, config={"dbfilename": pasted},
                  )["ConfigMap", "db-lockstep-node"]["data"]["lockstep.conf"]
    Path(folder, "conf").write_bytes(text.replace("dbfilename", "requirepass").encode())
    port = free_ports(1)
    with subprocess.Popen([PROGRAM, "server", "--config", f"{folder}/conf", "--data", f"{folder}/pasted", "--listen",
                           f"127.0.0.1:{port}"], stderr=subprocess.DEVNULL) as node:
        try:
            until("the text logs in", lambda: ask(port, "AUTH", pasted.encode()) == "OK")
            users_get_their_secrets_bytes(folder, port, pasted)
        finally:
            node.kill()


def users_get_their_secrets_bytes(folder, port, password):
    Path(folder, "app").write_bytes(b"word\n")
    script = (CHART / "files/controller.sh").read_text().partition("\npass() {")[0]
    script = script.replace("/chart/", f"{CHART}/files/").replace("/users/", f"{folder}/")
    subprocess.run(["sh", "-c", script + f'\nask() {{ redis-cli -e -p {port} "$@"; }}\nset_users'], check=True,
                   env={"PATH": os.defpath, "NAME": "db", "NAMESPACE": "shop", "USERS": "app +ping",
                        "REDISCLI_AUTH": password})
    assert ask(port, "AUTH", "app", "word\n") == "OK" and ask(port, "AUTH", "app", "word") != "OK"


def a_value_left_empty_is_harmless_or_named(folder):
    def emptied(values):
        for key, value in values.items():
            yield key, {key: None}
            yield from ((name, {key: inner}) for name, inner in (emptied(value) if isinstance(value, dict) else []))

    for name, values in emptied(yaml.safe_load((CHART / "values.yaml").read_text())):
        done = helm(folder, "template", "db", CHART, values=values)
        assert (name in done.stderr.partition("schema")[2] if done.returncode else
                not re.search(r"(?m)<nil>|%!|: null|value: *}|Policy: *$", done.stdout)), (values, done.stderr)


def it_is_a_dependency_twice(folder):
    parent = Path(folder, "parent")
    shutil.copytree(CHART, parent / "charts/lockstep")
    (parent / "Chart.yaml").write_text(json.dumps({
        "apiVersion": "v2", "name": "parent", "version": "1.0.0", "dependencies": [
            {"name": "lockstep", "version": "*", "alias": name, "condition": f"{name}.enabled"} for name in "ab"]}))
    one = render(folder, chart=parent, a={"enabled": True, "config": None, "podLabels": None}, b={"enabled": False})
    both = render(folder, chart=parent, a={"enabled": True}, b={"enabled": True, "nameOverride": "jobs"})
    assert one.keys() == render(folder).keys() and len(both) == 2 * len(one)
    assert both["Service", "db-jobs"]["spec"]["selector"] != both["Service", "db-lockstep"]["spec"]["selector"]


def the_pods_user_can_be_chosen(folder):
    def ids(*words, **values):
        done = helm(folder, "template", "db", CHART, *words, values={**EVERYTHING, **values})
        contexts = [each["spec"]["template"]["spec"]["securityContext"] for each in yaml.safe_load_all(done.stdout)
                    if each and "template" in each.get("spec", {})]
        assert len(contexts) == 3 and all(each["runAsNonRoot"] for each in contexts), done
        return {tuple(each.get(key) for key in ("runAsUser", "runAsGroup", "fsGroup")) for each in contexts}

    assert ids() == {(7001, 7001, 7001)} and ids("--api-versions=security.openshift.io/v1") == {(None, None, None)}
    assert ids(podSecurityContext={"runAsUser": 1000680000, "runAsGroup": 0}) == {(1000680000, 0, 7001)}


def no_upgrade_adds_two_ports_of_one_number(folder):
    """Only one of them would arrive."""
    seen = set()
    for config in {}, {"dns-port": 5353}, {"dns-port": "5354"}:
        services = {name: [port["port"] for port in each["spec"]["ports"]]
                    for (kind, name), each in render(folder, config=config).items() if kind == "Service"}
        doubled = {name: ports for name, ports in services.items() if len(set(ports)) < len(ports)}
        assert not doubled.keys() & seen and [*doubled.values()] == [[int(port)] * 2 for port in config.values()]
        seen |= services.keys()


def the_dashboard_has_the_charts_names(folder):
    def names(**values):
        node, = render(folder, **values)["StatefulSet", "db-lockstep"]["spec"]["template"]["spec"]["containers"]
        return next(each["value"] for each in node["env"] if each["name"] == "LOCKSTEP_HTTP_NAMES")

    own = names()
    assert {"db-lockstep", "db-lockstep.shop.svc", "*.db-lockstep-nodes.shop.svc.cluster.local"} <= {*own.split(",")}
    assert names(config={"http-names": "db.example.org"}) == f"db.example.org,{own}"
    subprocess.run([PROGRAM, "server", "--data", f"{folder}/data", "--http-port", "8081", "--http-names", own,
                    "--check-config", "/dev/null"], check=True)


def alerts_are_the_shipped_ones(folder):
    """Also in an archive of the chart, where the link has become a file."""
    subprocess.run([HELM, "package", CHART, "-d", folder], env={"HOME": folder}, check=True, capture_output=True)
    archive, = Path(folder).glob("*.tgz")
    spec = render(folder, chart=archive, **EVERYTHING)["PrometheusRule", "db-lockstep"]["spec"]
    shipped = yaml.safe_load(Path(SOURCE, "packaging/monitoring/alerts.yml").read_text())
    own = 'namespace="shop",service="db-lockstep-nodes"'
    for rule, model in zip(spec["groups"][0]["rules"], shipped["groups"][0]["rules"], strict=True):
        assert rule["expr"].count(own) == len(re.findall(r"\bup\b|lockstep_\w+", model["expr"])) > 0, rule
        assert rule["expr"].replace(f"{{{own}}}", "").replace(f"{own},", "") == model["expr"], rule
        assert rule["annotations"] == model["annotations"] and model.get("labels", {}).items() <= rule["labels"].items()
    Path(folder, "rules").write_text(yaml.safe_dump(spec))
    subprocess.run(["promtool", "check", "rules", f"{folder}/rules"], check=True)


def main():
    with tempfile.TemporaryDirectory() as folder:
        for values in {}, EVERYTHING:
            done = helm(folder, "lint", "--strict", CHART, values=values)
            assert done.returncode == 0, done
        for name, values, hint in [("a" * 50, {}, "too long"), ("1", {}, "letter"), *(("db", *slip) for slip in SLIPS)]:
            done = helm(folder, "template", name, CHART, values=values)
            assert done.returncode != 0 and hint in done.stderr.partition("Error")[2], (values, done.stderr)
        only_the_nodes_own_values_restart_them(folder)
        no_password_travels_in_clear_by_default(folder)
        releases_share_nothing(folder)
        the_dashboard_has_the_charts_names(folder)
        the_node_takes_its_configuration(folder)
        alerts_are_the_shipped_ones(folder)
        pasted_text_reaches_the_node(folder)
        a_value_left_empty_is_harmless_or_named(folder)
        it_is_a_dependency_twice(folder)
        the_pods_user_can_be_chosen(folder)
        no_upgrade_adds_two_ports_of_one_number(folder)


if __name__ == "__main__":
    main()
