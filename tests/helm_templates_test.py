#!/usr/bin/python3
# test: long computes unsanitized
"""What the Helm chart renders, and the slips in its values that it refuses. helm_test.py runs it."""
import json
import re
import subprocess
import tempfile
from pathlib import Path

import yaml

from support.conda import conda_program
from support.program import PROGRAM, SOURCE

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
    ({"config": {"init-without": "3"}}, "the chart chooses"), ({"config": {"Requirepass": "a"}}, "lower case")]


def helm(folder, *words, values=None):
    return subprocess.run([HELM, *words, "--values=-", "--kube-version=1.31.0"], input=json.dumps(values or {}),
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


if __name__ == "__main__":
    main()
