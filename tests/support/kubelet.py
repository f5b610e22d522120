"""Kubernetes with its real API server, controllers and scheduler, and a stand-in for its kubelets, DNS and kube-proxy.

The stand-in runs each pod's own commands, probes and preStop hook in the containers of support/containers.py. It knows
only the fields that the chart uses. It probes more often than a kubelet, waits a second before it restarts a container,
and never kills one for a failed probe. A Service's name leads to one ready pod.
"""
import base64
import contextlib
import json
import os
import signal
import subprocess
import threading
import time
import traceback
import urllib.request

from cut_network import SWITCH
from support.api_server import BROKEN, PATIENCE_S, TOKEN, ApiServer
from support.conda import conda_program
from support.containers import Container
from support.ports import free_ports
from support.program import PROGRAM
from support.waiting import until

NAMESPACE = "shop"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
CONTROLLERS = ("statefulset,deployment,replicaset,disruption,garbagecollector,serviceaccount,root-ca-cert-publisher,"
               "persistentvolume-binder,pvc-protection")
# Three zones of different sizes, so that pods which only avoid each other's machines are not spread evenly.
MACHINES = {f"machine-{number}": zone for number, zone in enumerate(["east"] * 5 + ["north", "west"] * 2, 1)}
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Pod(threading.Thread):
    def __init__(self, kubernetes, seen):
        super().__init__(daemon=True)
        self.kubernetes, self.engine, self.spec = kubernetes, kubernetes.engine, seen["spec"]
        self.name, self.uid, self.labels = (seen["metadata"][key] for key in ("name", "uid", "labels"))
        self.deleted, self.grace_s, self.hook_status = threading.Event(), 0, None
        self.container, self.ready, self.starts, self.volumes, self.reported = None, False, 0, {}, None

    def data_of(self, kind, name):
        path = f"{CORE}/{kind}/{name}"
        found = until(f"{path} exists", lambda: self.kubernetes.get(path) or self.deleted.is_set(), PATIENCE_S)["data"]
        return {key: base64.b64decode(text) if kind == "secrets" else text.encode() for key, text in found.items()}

    def files_of(self, source):
        if "projected" in source:
            return {name: data for each in source["projected"]["sources"] for name, data in self.files_of(each).items()}
        if "serviceAccountToken" in source:
            path = f"{CORE}/serviceaccounts/{self.spec['serviceAccountName']}/token"
            return {"token": self.kubernetes.tell("POST", path, {"spec": {}})["status"]["token"].encode()}
        if "downwardAPI" in source or "emptyDir" in source:
            return {}
        kind = "secret" if "secret" in source else "configMap"
        data = self.data_of(kind.lower() + "s", source[kind].get("secretName") or source[kind]["name"])
        return {item["path"]: data[item["key"]] for item in source[kind].get("items", [])} or data

    def make_volume(self, volume):
        if "persistentVolumeClaim" in volume:
            return self.kubernetes.disk(volume["persistentVolumeClaim"]["claimName"])
        folder = self.engine.new_volume(self.engine.folder / self.uid / volume["name"])
        source, = (value for key, value in volume.items() if key != "name")
        for name, data in self.files_of(volume).items():
            folder.joinpath(name).write_bytes(data)
            folder.joinpath(name).chmod(source["defaultMode"] | 0o040)
        return folder

    def value_of(self, variable):
        source = variable.get("valueFrom", {})
        if "secretKeyRef" in source:
            return self.data_of("secrets", source["secretKeyRef"]["name"])[source["secretKeyRef"]["key"]].decode()
        if "fieldRef" in source:
            return {"metadata.name": self.name, "metadata.namespace": NAMESPACE,
                    "spec.nodeName": self.spec["nodeName"]}[source["fieldRef"]["fieldPath"]]
        return variable.get("value", "").replace("$$", "$")

    def start_container(self, spec):
        assert self.spec["securityContext"]["runAsUser"] == self.engine.user
        environment = {"KUBERNETES_SERVICE_HOST": SWITCH, "KUBERNETES_SERVICE_PORT": self.kubernetes.api.port}
        for each in spec.get("envFrom", []):
            secret = self.data_of("secrets", each["secretRef"]["name"])
            environment |= {key: data.decode() for key, data in secret.items()}
        environment |= {each["name"]: self.value_of(each) for each in spec["env"]}
        names = [self.name]
        if "subdomain" in self.spec:
            names += [f"{self.name}.{self.spec['subdomain']}{rest}" for rest in ("", f".{NAMESPACE}.svc")]
        container = Container(self.engine, names, spec["command"], environment,
                              {each["mountPath"]: self.volumes[each["name"]] for each in spec["volumeMounts"]},
                              [each["mountPath"] for each in spec["volumeMounts"] if each.get("readOnly")])
        container.start()
        container.publish()
        self.container = container

    def passes(self, spec, probe):
        if probe not in spec:
            return True
        with contextlib.suppress(*BROKEN, IndexError):
            if "exec" in spec[probe]:
                return self.container.execute(spec[probe]["exec"]["command"]).returncode == 0
            get = spec[probe]["httpGet"]
            port, = (each["containerPort"] for each in spec["ports"] if each["name"] == get["port"])
            with OPENER.open(f"http://{self.container.machine.address}:{port}{get['path']}",
                             timeout=spec[probe]["timeoutSeconds"]):
                return True
        return False

    def report(self, spec, running, ready):
        self.ready = ready
        self.kubernetes.route()
        if self.reported == (running, ready):
            return
        self.reported = running, ready
        state = {"running": {}} if running else {"waiting": {"reason": "CrashLoopBackOff"}}
        self.kubernetes.tell("PATCH", f"{CORE}/pods/{self.name}/status", {"metadata": {"uid": self.uid}, "status": {
            "phase": "Running",
            "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": "2020-01-01T00:00:00Z"}],
            "containerStatuses": [{"name": spec["name"], "ready": ready, "state": state, "image": spec["image"],
                                   "imageID": "", "restartCount": self.starts - 1}]}})

    def attend(self, spec):
        """Until the container has ended, or the pod is deleted."""
        started, failures = False, 0
        while self.container.process.poll() is None and not self.deleted.wait(0.5):
            started = started or (self.passes(spec, "startupProbe") and self.passes(spec, "livenessProbe"))
            failures = 0 if started and self.passes(spec, "readinessProbe") else failures + 1
            ready = failures == 0 or (self.ready and failures < spec["readinessProbe"]["failureThreshold"])
            self.report(spec, True, ready)

    def stop(self, spec):
        end = time.monotonic() + self.grace_s
        if "lifecycle" in spec and self.grace_s > 0:
            with contextlib.suppress(OSError, IndexError):
                self.hook_status = self.container.execute(spec["lifecycle"]["preStop"]["exec"]["command"]).returncode
        self.container.signal(signal.SIGTERM if self.grace_s > 0 else signal.SIGKILL)
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.container.process.wait(max(0, end - time.monotonic()))

    def live(self):
        self.volumes = {each["name"]: self.make_volume(each) for each in self.spec["volumes"]}
        for spec in self.spec.get("initContainers", []):
            while not self.deleted.is_set():
                self.start_container(spec)
                self.container.process.wait()
                if self.container.delete(signal.SIGKILL) == 0:
                    break
                self.deleted.wait(1)
        spec, = self.spec["containers"]
        while not self.deleted.is_set():
            self.starts += 1
            self.start_container(spec)
            self.attend(spec)
            if self.deleted.is_set():
                self.stop(spec)
            self.container.delete(signal.SIGKILL)
            self.report(spec, False, False)
            self.deleted.wait(1)

    def run(self):
        try:
            self.live()
        except Exception:
            if not self.deleted.is_set():  # else its Secrets and its account may be gone
                self.kubernetes.faults.append(traceback.format_exc())
        self.kubernetes.tell("DELETE", f"{CORE}/pods/{self.name}",
                             {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})


class Kubernetes:
    def __init__(self, stack, engine):
        self.stack, self.engine, self.folder = stack, engine, engine.folder
        self.pods, self.faults, self.routes, self.lock, self.ended = {}, [], {}, threading.Lock(), False
        port = free_ports(2)
        self.spawn([PROGRAM, "server", "--data", "store", "--listen", f"127.0.0.1:{port}", f"--etcd-port={port + 1}",
                    "--request-timeout=30s"])
        self.api = ApiServer(stack, str(self.folder), [port + 1], "--authorization-mode=RBAC",
                             "--disable-admission-plugins=TaintNodesByCondition", host=SWITCH)
        self.config = self.folder / "kubeconfig"
        self.config.touch(0o600)
        self.config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{SWITCH}:{self.api.port}",
                                                      "certificate-authority": "api.crt"}}],
            "users": [{"name": "test", "user": {"token": TOKEN}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": NAMESPACE}}]}))
        until("the API server is ready", lambda: self.api.ask("GET", "/readyz"), PATIENCE_S, despite=AssertionError)
        common = [f"--kubeconfig={self.config}", "--leader-elect=false", "--secure-port=0"]
        self.spawn([conda_program("kubernetes", "kube-controller-manager"), *common, f"--controllers={CONTROLLERS}",
                    "--root-ca-file=api.crt", f"--flex-volume-plugin-dir={self.folder}/plugins"])
        self.spawn([conda_program("kubernetes", "kube-scheduler"), *common])
        self.furnish()
        threading.Thread(target=self.watch, daemon=True).start()
        stack.callback(self.end)

    def spawn(self, command):
        with self.folder.joinpath(os.path.basename(command[0]) + ".out").open("w") as log:
            process = subprocess.Popen(command, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.stack.callback(lambda: (process.kill(), process.wait()))

    def furnish(self):
        self.api.ask("POST", "/api/v1/namespaces", {
            "metadata": {"name": NAMESPACE, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        for name, zone in MACHINES.items():
            labels = {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone}
            self.api.ask("POST", "/api/v1/nodes", {
                "metadata": {"name": name, "labels": labels},
                "status": {"capacity": {"cpu": "8", "memory": "32Gi", "pods": "50"}}})
        for number in range(20):  # only their claims matter
            self.api.ask("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"disk-{number}"}, "spec": {
                "capacity": {"storage": "20Gi"}, "accessModes": ["ReadWriteOnce"],
                "hostPath": {"path": f"{self.folder}/unused-{number}"}}})

    def tell(self, method, path, body=None):
        """Returns the reply, or None if the object is gone or is another by now."""
        def attempt():
            response = self.api.send(method, path, body)
            return [response.status, response.read()]
        status, text = until(f"{method} {path}", attempt, PATIENCE_S, despite=BROKEN)
        if status in (404, 409) or (status == 422 and b"metadata.uid" in text):
            return None
        return json.loads(text if status < 300 else self.api.ask(method, path, body))

    def get(self, path):
        return self.tell("GET", path)

    def disk(self, claim):
        folder = self.folder / self.get(f"{CORE}/persistentvolumeclaims/{claim}")["metadata"]["uid"]
        return folder if folder.exists() else self.engine.new_volume(folder)

    def watch(self):
        while not self.ended:
            with contextlib.suppress(*BROKEN):
                self.api.local.connection = None
                events = self.api.send("GET", f"{CORE}/pods?watch=1")
                stream, self.api.local.connection = self.api.local.connection, None  # requests need another
                for line in events:
                    event = json.loads(line)
                    if event.get("type") in ("ADDED", "MODIFIED", "DELETED") and not self.ended:
                        self.notice(event["object"], event["type"] == "DELETED")
                stream.close()

    def notice(self, seen, is_gone):
        pod = self.pods.get(seen["metadata"]["name"])
        if pod is None or pod.uid != seen["metadata"]["uid"]:
            if "nodeName" not in seen["spec"] or is_gone:
                return
            if pod is not None:  # a volume is in one pod at a time
                pod.deleted.set()
                pod.join()
            self.find_services()
            pod = Pod(self, seen)
            self.pods = {**self.pods, pod.name: pod}
            pod.start()
        if (is_gone or "deletionTimestamp" in seen["metadata"]) and not pod.deleted.is_set():
            pod.grace_s = seen["metadata"].get("deletionGracePeriodSeconds", 0)
            pod.deleted.set()
            self.route()

    def find_services(self):
        self.routes = {f"{each['metadata']['name']}.{NAMESPACE}.svc": each["spec"]["selector"]
                       for each in self.get(f"{CORE}/services")["items"] if each["spec"]["clusterIP"] != "None"}

    def matching(self, selector):
        return [pod for pod in self.pods.values()
                if selector.items() <= pod.labels.items() and not pod.deleted.is_set()]

    def route(self):
        with self.lock:
            for name, selector in self.routes.items():
                ready = [pod.container.machine.address for pod in self.matching(selector) if pod.ready]
                if self.engine.names.get((name,)) not in (ready or [None]):
                    self.engine.publish((name,), ready[-1] if ready else None)

    def end(self):
        self.ended = True
        for pod in self.pods.values():
            pod.grace_s = 0
            pod.deleted.set()
        for pod in self.pods.values():
            if pod.container is not None:
                pod.container.signal(signal.SIGKILL)
            pod.join(60)
