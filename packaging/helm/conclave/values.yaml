# See docs/operate/kubernetes.md. Every secret that a value names must already exist in the release's namespace.

# Name of the StatefulSet and the client Service, and prefix of the other objects. Empty: the release's name.
# It is part of the members' identity, so it cannot be changed. In a parent chart, see "Use the chart as a dependency".
name: ""

# 3 or 5. To change it later, follow "Change the member count" in the manual.
members: 3

# Refuses `kubectl scale` and edits of `replicas`, except to 0 and back. This adds a ValidatingAdmissionPolicy, which
# needs Kubernetes 1.30 and cluster-wide permissions.
refuseScaling: false

# RollingUpdate: Kubernetes replaces outdated members, even while another one is down. Only `helm upgrade` checks that.
# OnDelete: you replace them. Follow "Update one member at a time" in the manual.
updateStrategy: RollingUpdate

# Starts the members' pods without a server, for the procedures in docs/operate/kubernetes-recovery.md. It changes no data.
recovery: false

image:
  repository: conclave
  tag: ""  # TAG or TAG@sha256:DIGEST. Empty: the chart's appVersion.
  pullSecrets: []  # Names of secrets.

# A started member is not ready for this long, so that updates and node drains wait until its new address has reached
# every DNS cache. Keep it above the caching time, which is 30 s in CoreDNS. The client Service also omits the member
# for this long. After a restart of all members, one of them skips the delay.
readinessDelaySeconds: 35

# Each member's volume. Kubernetes refuses to change these later.
storage:
  size: 16Gi
  className: ""  # Empty: the default class.

resources:
  requests: {cpu: 250m, memory: 512Mi}

# For all pods.
nodeSelector: {}
tolerations: []
priorityClassName: ""
fixedUser: true  # Sets runAsUser, runAsGroup and fsGroup to 2379. Use false on OpenShift, which assigns them.
podSecurityContext: {}  # Fields that replace or add to the chart's, such as runAsUser.

# For the members.
affinity: {}  # Without podAntiAffinity, the pods prefer separate nodes.
topologySpreadConstraints: []  # Without labelSelector, a constraint selects these pods.
podAnnotations: {}
podLabels: {}
serviceAnnotations: {}  # For the client Service.
extraVolumes: []
extraVolumeMounts: []  # For the server's container.
extraContainers: []

setupJob:
  podAnnotations: {}
  podLabels: {}

# Admits only members to the peer port. The lists hold entries of a NetworkPolicy's `from`. Egress is not restricted.
networkPolicy:
  enabled: false
  clients: []  # May use the client port, the console and the gateway. Empty: all pods of the namespace.
  monitoring: []  # May use the metrics port and the gateway's HTTP port.

# More server flags, without dashes and with quoted values, such as quota-backend-bytes: "4294967296".
# Validate them first with `conclave check`.
flags:
  auto-compaction-retention: 1h

# Secrets with the keys tls.crt, tls.key and ca.crt, as cert-manager writes them. Members reload renewed certificates.
tls:
  # For *.NAME-members.NAMESPACE.svc, and for the names that your clients use, such as NAME and NAME.NAMESPACE.svc.
  # Clients need no certificate of their own.
  clientSecret: ""
  # For *.NAME-members.NAMESPACE.svc, with the usages "server auth" and "client auth". Every certificate for these
  # names from this CA gives full access. To set or clear it later, follow "Switch peer TLS" in the manual.
  # Empty: with auth.rootSecret, the setup job creates the secret NAME-generated-peer; otherwise, no peer TLS.
  peerSecret: ""
  # Only during that procedure: the new scheme of the peer URLs, https or http. Members then accept both.
  peerSwitchTo: ""

auth:
  # A secret with the key "password". Setting it adds the user root and enables authentication; clearing it disables
  # nothing. Members refuse data requests until the setup job has enabled it. It also turns on peer TLS, so see
  # "Authentication" in the manual before you set or clear it later.
  # To change the password, run `conclavectl user passwd root`, then update the secret.
  rootSecret: ""

# The CronJob NAME-backup. It exists if s3.url or claim is set, and logs in with auth.rootSecret.
backupJob:
  s3:
    url: ""  # s3://BUCKET/PREFIX
    # A secret with the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, optionally, AWS_SESSION_TOKEN.
    credentialsSecret: ""
    endpoint: ""  # Empty: AWS.
    region: ""
    addressing: ""  # path or virtual. Empty: automatic.
    caSecret: ""  # A secret with the key ca.crt, for an endpoint with a private CA.
    sse: ""  # Server-side encryption: AES256, aws:kms or aws:kms:dsse. Empty: the bucket's default.
    kmsKey: ""  # The KMS key's ID, alias or ARN. Implies aws:kms.
  # An existing service account with a web identity, as on EKS, instead of s3.credentialsSecret.
  # In recovery mode, the members get this account and extraEnv too.
  serviceAccountName: ""
  extraEnv: []  # Further variables, such as {name: AWS_ENDPOINT_URL_STS, value: "https://sts.example"}.
  origin: ""  # Names this installation in `conclavectl backup list`. Empty: NAME.NAMESPACE.
  claim: ""  # An existing ReadWriteMany claim. In recovery mode, all members mount it.
  schedule: 0 2 * * *
  expectEvery: 24h  # The longest gap in the schedule. The alert and `conclavectl doctor` judge a backup's age by it.
  deadlineSeconds: 21600  # For one backup, including retries.
  # A backup is deleted only if neither value keeps it. With 0 and "", none is deleted.
  keep: 14
  keepFor: ""  # Such as 30d. The unit m means minutes.
  recipients: []  # Encrypts backups to these public keys from age-keygen.
  resources:
    requests: {cpu: 100m, memory: 128Mi}
  podAnnotations: {}
  podLabels: {}

# Unencrypted backups that each member saves itself.
backups:
  enabled: true
  interval: 24h
  keep: 2  # Per member.
  # An existing ReadWriteMany claim for all members' backups. Empty: each member's own volume, which loses them
  # together with the data.
  claim: ""

# The Service NAME-console, port 8080. It has no account: visitors log in as themselves.
console:
  enabled: false
  readOnly: false
  tlsSecret: ""  # Serves HTTPS with its tls.crt and tls.key. Renewed certificates are reloaded.
  allowHosts: []  # Host names besides the Service's, such as that of an Ingress.
  resources:
    requests: {cpu: 50m, memory: 64Mi}
  # As for the members.
  affinity: {}
  topologySpreadConstraints: []
  podAnnotations: {}
  podLabels: {}
  serviceAnnotations: {}

# The Service NAME-gateway: HTTP on port 8500, DNS on port 8600.
gateway:
  enabled: false
  replicas: 2
  disruptionBudget: {enabled: true, maxUnavailable: 1}
  kvPrefixes: []  # Keys to serve at /v1/kv/, such as config/.
  checkNetworks: []  # Run the HTTP, TCP and gRPC checks of instances in these networks, such as 10.244.0.0/16.
  # Required with authentication: a secret with the key "password" for the user kubernetes-gateway. That user can read
  # the service records and kvPrefixes, and write only below /gateway/v1/ and, with checkNetworks, /services/.
  # After a change of the password, upgrade the release and restart the Deployment.
  passwordSecret: ""
  anonymousDNS: false  # With authentication, DNS queries are refused unless this is set.
  tlsSecret: ""  # As for the console. A ServiceMonitor also needs ca.crt and the name NAME-gateway.NAMESPACE.svc.
  allowHosts: []
  resources:
    requests: {cpu: 50m, memory: 64Mi}
  # As for the members.
  affinity: {}
  topologySpreadConstraints: []
  podAnnotations: {}
  podLabels: {}
  serviceAnnotations: {}

# Lets the Prometheus Operator scrape the members and the gateway, with job names that fit docker/monitoring.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}
