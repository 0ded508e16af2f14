image:
  # A released chart names its release's image. In a checkout, build deploy/container/Containerfile and push it.
  repository: strandlog
  tag: ""  # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []

# Pod N is broker N + 1. Before you lower this, run `strandlog broker remove` for the highest IDs.
replicas: 3

# Broker settings; see docs/reference/settings.md. A change restarts the brokers one at a time.
settings:
  memory.budget: 1GiB
  log.format: json

# A pod that restarts each broker only while the others are ready. It needs a Role.
# False leaves updates to Kubernetes, which can stop a broker while another is down.
updater:
  enabled: true

# Encryption, logins and ACLs; see docs/DEPLOYMENT.md.
security:
  # The NAME that you gave to deploy/helm/make-secrets. The brokers mount the Secret NAME, and the
  # bootstrap job mounts NAME-admin. Empty: a job makes the keys of a new release.
  secretName: ""
  # Without secretName: nothing is encrypted, and every pod has all rights.
  allowPlaintext: false
  # To secure a running plaintext cluster, upgrade three times: prepare, switch, required.
  mode: required
  # Brokers that were secure refuse to start with allowPlaintext, or with the mode prepare. True lets
  # them start, and gives every client all rights. Set it back to false afterwards.
  allowDowngrade: false
  # True serves /metrics without a login and without TLS. It shows the names of topics and groups.
  openMetrics: false
  # A kubernetes.io/tls Secret, as cert-manager writes it, for the Kafka and HTTP ports.
  tlsSecretName: ""
  # A Secret whose ca.crt has the CAs of client certificates. It can be the same Secret.
  clientCaSecretName: ""

# A second Kafka listener, with one service per broker, for clients outside Kubernetes.
external:
  enabled: false
  type: LoadBalancer  # or NodePort
  # What clients connect to, such as log-{id}.example.com. {id} is the broker's ID.
  # With NodePort, the default is the IP address of the broker's node.
  host: ""
  port: 9094  # of each load balancer
  firstNodePort: 31091  # of broker 1
  annotations: {}  # of each service; {id} is replaced
  sourceRanges: []  # of each load balancer
  tlsSecretName: ""  # default: the certificate of the other ports
  # True allows the listener while anonymous clients have all rights.
  allowPlaintext: false

# For backups and tiered storage; see docs/reference/helm.md. These override the same `settings`.
archive:
  url: ""  # s3://BUCKET/PREFIX, or a file:///PATH in the volume below
  s3:
    endpoint: ""  # default: Amazon S3
    region: ""
    addressing: ""  # auto, path or virtual
    encryption: ""  # AES256, aws:kms or aws:kms:dsse
    kmsKeyId: ""
    profile: ""  # in the credentials file
    # A Secret with a credentials file. Brokers reload it.
    credentials:
      secretName: ""
      key: credentials
    # Or a Secret with AWS_ACCESS_KEY_ID and other variables. Brokers read it only at startup.
    envSecretName: ""
    # A Secret or a ConfigMap with the server's CA, in PEM.
    ca:
      secretName: ""
      configMapName: ""
      key: ca.crt
  # An existing ReadWriteMany claim, which all brokers mount. User 10001 must be able to write to it.
  volume:
    claimName: ""
    mountPath: /mnt/archive

# Restores a new release from a backup. Remove these values when the bootstrap job has finished.
restore:
  url: ""  # the archive.url of the old cluster
  archiveId: ""  # if several clusters have written there
  at: ""  # such as 2026-05-04T10:00:00Z; default: the newest restore point

# The brokers' service account, for IRSA or EKS Pod Identity.
serviceAccount:
  create: false
  name: ""  # default: the StatefulSet's name if create is true, or else the namespace's default
  annotations: {}  # such as eks.amazonaws.com/role-arn

# More variables for the brokers, each with name, and value or valueFrom.
extraEnv: []

# More volumes for the brokers, such as a Secret with a schema registry's password, or one with the
# files of link.sources.dir; see docs/reference/links.md#install-the-files.
extraVolumes: []
extraVolumeMounts: []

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
  # For a secure cluster without security.openMetrics: a Secret with the keys username and password.
  # That user needs the describe permission on the cluster.
  loginSecretName: ""
