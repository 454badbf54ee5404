# The manual is docs/operating/kubernetes.md. A value that would lose data or the quorum is refused with its reason.

image:
  repository: kvactors
  tag: ""                    # empty is the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The members' names and addresses follow from these, so they cannot change later.
nameOverride: ""
fullnameOverride: ""

# The number of members: 3, 5, or 1 for a trial. After a change, members join and leave one at a time.
replicaCount: 3

persistence:
  size: 10Gi                 # at least three times the store's quota (2 GiB by default), plus 1 GiB
  storageClass: ""           # empty is the cluster's default

# A member sizes itself for its memory limit.
resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 2Gi }

# Without an affinity, the members prefer separate nodes.
affinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""

podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "2381"
podLabels: {}

# On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

serviceAccount:
  annotations: {}            # such as the cloud role that may write the backup

# TLS for clients and members. It cannot be turned on or off later. Set either existingSecret or issuerRef.
tls:
  enabled: false
  existingSecret: ""         # with tls.crt, tls.key and ca.crt
  issuerRef: {}              # cert-manager's issuer, such as { name: my-ca, kind: ClusterIssuer }
  clientAuth: true           # clients need a certificate, whose common name is their user; without it, users need passwords

# The password of the user root, which enables authentication. It is generated once, into the Secret FULLNAME-root.
# With helm template or Argo CD, create that Secret yourself. To change the password, update the Secret and restart the pods.
auth:
  enabled: null              # false gives the members no password. Unset, a new release gets one, and a release without one stays open
  existingSecret: ""         # instead of the generated one
  existingSecretKey: password

# The continuous backup.
backup:
  to: ""                     # s3://BUCKET/PREFIX
  existingSecret: ""         # with variables such as AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL
  keySecret: ""              # encrypts the backup with the keys in its entry "keys"

consul:
  enabled: false             # HTTP on port 8500, and DNS on 8600
zookeeper:
  enabled: false             # port 2181

# For the Prometheus Operator. The labels are those by which your Prometheus selects these objects.
metrics:
  podMonitor: false
  prometheusRule: false      # the alerts cover all clusters, so enable them in one release
  labels: {}

# Admits only members to the peer port. The metrics port stays open.
networkPolicy:
  enabled: null              # unset, it applies to members with a password, and admits all clients; true admits only these; false is no policy
  clients:
    - podSelector: {}        # every pod of the namespace

# Further flags of docs/reference/flags.md, without the dashes. An empty value removes one.
# The retention of history is auto, unless you set it or its mode here, in hocon or in extraEnv.
flags: {}

# Settings of docs/reference/settings.md that have no flag, as HOCON text.
hocon: ""

extraEnv: []
extraVolumes: []
extraVolumeMounts: []
