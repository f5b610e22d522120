# docs/operating/kubernetes.md explains the chart. NAME is the release's name, followed by -lockstep unless it contains
# that word. A chart that depends on this one may add the value `enabled`, for its condition.

# Follows the release's name in NAME, in the place of `lockstep`. It tells two dependencies of one chart apart, and cannot
# be changed after the installation.
nameOverride: ""

# The number of nodes, from 3 to 64. Three survive one failure, and five two. More than 16 need shards.
replicas: 3

# No image is published. Build one, push it to your registry, and name it here with its tag.
image: lockstep
imagePullPolicy: IfNotPresent
imagePullSecrets: []

auth:
  # The Secret with the key `password`, for the user `default`. If empty, NAME-password.
  existingSecret: ""

# Further users. Each has the rules of ACL SETUSER, and a Secret with the key `password`:
#   shop: {rules: "~cart:* +@all -@dangerous", existingSecret: shop-password}
users: {}

tls:
  # The Secret with ca.crt, tls.crt and tls.key. The certificate needs the name DNS:lockstep-node. If empty, NAME-tls.
  existingSecret: ""
  # Each of these two is `disabled`, `optional` or `required`. A running cluster must pass through `optional`.
  peers: required
  # Clients use port 7443 with TLS, and 7001 without. Only `required` closes 7001. With the other two, passwords and data
  # cross the network in clear text, also those of the chart's own pods.
  clients: required
  # Whether clients on port 7443 must also show a certificate from the CA.
  clientCertificates: false

storage:
  # Neither can be changed after the installation.
  size: 4Gi
  # If empty, the default class.
  className: ""

zones:
  # Spreads the pods over at least three zones, and tells each node its zone. It creates a ClusterRole to read that.
  enabled: false
  # The machines' label that names their zone.
  label: topology.kubernetes.io/zone

# Two nodes on one machine would fail together. Turn this off only to try the chart on fewer machines than replicas.
oneNodePerMachine: true

# Both need the Prometheus Operator.
monitoring:
  serviceMonitor: false
  prometheusRule: false
  # The labels by which your Prometheus selects the two.
  labels: {}

backup:
  # Saves continuously, to a volume or else to `remote`.
  enabled: false
  # A remote of rclone, as REMOTE:PATH.
  remote: ""
  # The Secret that configures the remote, with variables RCLONE_CONFIG_* or the key `rclone.conf`.
  remoteSecret: ""
  # The Secret with the key `key`, from `lockstep backup key`. If empty, backups are not encrypted.
  keySecret: ""
  newFileEvery: 1d
  keep: 30d
  volume:
    size: 20Gi
    className: ""
    # A claim of your own, in place of a new one.
    existingClaim: ""
    # A directory holds the backups of one cluster, so a restored cluster needs another.
    directory: series
  # A restore or a check in this pod needs about as much memory as a node.
  resources:
    requests: {cpu: 100m, memory: 256Mi}

# Stops all nodes and the backup, but keeps their pods and volumes, so that you can restore into them.
maintenance: false

# Options of the nodes, such as `maxmemory-policy: allkeys-lru`. Each value is taken as it stands, so separate the items
# of a list with commas. The values go into a ConfigMap, so put no secret here. The Services get the ports that you
# open, such as `etcd-port: 2379`. A `dns-port` gets the Service NAME-dns-PORT.
config: {}

# A node finds the memory limit by itself, and keeps half of it for data, or more above 2Gi.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# An evicted node waits for `can-stop` until 15 seconds before the end of this time.
terminationGracePeriodSeconds: 60

# For all pods.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
# Fields that replace the chart's own. Its runAsUser, runAsGroup and fsGroup are 7001, or on OpenShift are left open.
podSecurityContext: {}
