image:
  # Build it from deploy/container/Containerfile, and push it to a registry of yours.
  repository: strandlog
  tag: ""  # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

# Pod N is broker N + 1. Before you lower this, run `strandlog broker remove` for the highest IDs.
# Afterwards delete their PersistentVolumeClaims.
replicas: 3

# Broker settings; see docs/reference/settings.md. A change restarts the brokers one at a time.
settings:
  memory.budget: 1GiB
  log.format: json

# The pod label that holds broker.rack, such as topology.kubernetes.io/zone if your cluster copies
# it from nodes to pods. Empty: no racks.
rackLabel: ""

storage:
  size: 100Gi
  className: ""  # default: the cluster's

# Keep the memory limit well above memory.budget.
resources:
  requests:
    cpu: "1"
    memory: 2Gi
  limits:
    memory: 2Gi

# False lets brokers share a node, as in a test cluster.
requireSeparateNodes: true
nodeSelector: {}
tolerations: []
podAnnotations: {}
clusterDomain: cluster.local

# Needs the Prometheus Operator.
podMonitor:
  enabled: false
