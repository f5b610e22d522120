# Three nodes on Kubernetes 1.31 or later; docs/operating/containers.md explains them.
# They need the Secrets lockstep-password and lockstep-tls, which that page creates.

# Gives each pod a name in DNS. The nodes must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata:
  name: lockstep-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: lockstep
  ports:
    - {name: clients, port: 7001}
    - {name: peers, port: 17001}
    - {name: http, port: 8081}
---
# One address for clients. It leads only to nodes that are ready, and every node takes writes.
apiVersion: v1
kind: Service
metadata:
  name: lockstep
spec:
  selector:
    app.kubernetes.io/name: lockstep
  ports:
    - {name: clients, port: 7001}
    - {name: http, port: 8081}
---
# Draining machines never takes a second node away while one is not ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: lockstep
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: lockstep
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockstep
spec:
  serviceName: lockstep-nodes
  replicas: 3
  # The pod lockstep-1 is node 1.
  ordinals:
    start: 1
  # No node is ready before a majority runs, so the pods must not wait for each other.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: lockstep
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockstep
    spec:
      # Kubernetes would otherwise set variables that begin with LOCKSTEP_, which is how a node gets its options.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7001
        runAsGroup: 7001
        fsGroup: 7001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # Two nodes on one machine would fail together.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: lockstep
      containers:
        - name: lockstep
          image: lockstep
          imagePullPolicy: IfNotPresent
          command:
            - sh
            - -c
            - |
              name=`hostname -s`
              exec lockstep server --id "${name##*-}" --advertise "$name.lockstep-nodes.$NAMESPACE.svc:7001"
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - name: LOCKSTEP_PEERS
              value: 1=lockstep-1.lockstep-nodes:17001,2=lockstep-2.lockstep-nodes:17001,3=lockstep-3.lockstep-nodes:17001
            # A cluster forms only if all three volumes are empty. A single empty volume is filled from the other nodes.
            - {name: LOCKSTEP_INIT, value: "yes"}
            - {name: LOCKSTEP_TLS_CLUSTER, value: "yes"}
            - {name: LOCKSTEP_TLS_CA_CERT_FILE, value: /tls/ca.crt}
            - {name: LOCKSTEP_TLS_CERT_FILE, value: /tls/tls.crt}
            - {name: LOCKSTEP_TLS_KEY_FILE, value: /tls/tls.key}
            - name: LOCKSTEP_REQUIREPASS
              valueFrom:
                secretKeyRef: {name: lockstep-password, key: password}
            # With this, `lockstep status` and redis-cli work inside the pod.
            - name: REDISCLI_AUTH
              valueFrom:
                secretKeyRef: {name: lockstep-password, key: password}
          ports:
            - {name: clients, containerPort: 7001}
            - {name: peers, containerPort: 17001}
            - {name: http, containerPort: 8081}
          # This needs no majority, and also passes while the node loads its data.
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          # The node finds the memory limit by itself, and keeps half of it for data, or more above 2Gi.
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: lockstep-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 4Gi}
