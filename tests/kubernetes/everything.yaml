# Turns on every feature of the chart. Several values would change their meaning if they were not kept as text.
members: 5
refuseScaling: true
image: {tag: "1.10", pullSecrets: ["true"]}
storage: {size: 1Gi, className: "010"}
resources: {limits: {memory: 1Gi}}
nodeSelector: {storage: "yes"}
tolerations: [{key: dedicated, operator: Exists}]
priorityClassName: system-cluster-critical
fixedUser: false
podSecurityContext: {supplementalGroups: [1000680000]}
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: ssd, operator: Exists}]}]}
topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]
podAnnotations: {note: "{{ a }}: #b"}
podLabels: {"on": "1"}
serviceAnnotations: {internal: "true"}
extraVolumes: [{name: logs, emptyDir: {}}]
extraVolumeMounts: [{name: logs, mountPath: /var/log/conclave}]
extraContainers:
  - {name: shipper, image: shipper, securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}
setupJob: {podAnnotations: {inject: "false"}}
networkPolicy:
  enabled: true
  clients: [{podSelector: {matchLabels: {app.kubernetes.io/name: orders}}}]
  monitoring: [{podSelector: {matchLabels: {app.kubernetes.io/name: prometheus}}}]
backupJob:
  claim: backups
  schedule: "*/30 * * * *"
  expectEvery: 30m
  keepFor: 30d
  recipients: [age17r0zkvg00jc7yay6aca9fhhf267mq26vlxtwfwfxs4ddugc94uhqcv0eng]
flags: {quota-backend-bytes: "8589934592", bcrypt-cost: "4"}
tls: {clientSecret: client, peerSecret: peer}
auth: {rootSecret: "1e3"}
backups: {interval: 1h30m, keep: 3, claim: backups}
console: {enabled: true, readOnly: true, tlsSecret: console, allowHosts: [console.example]}
gateway:
  enabled: true
  replicas: 1
  disruptionBudget: {maxUnavailable: 50%}
  topologySpreadConstraints: [{topologyKey: rack, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway}]
  kvPrefixes: [config/, "-a, b: \"$(NAMESPACE)\" $$ `id` #*/"]
  passwordSecret: gateway-password
  anonymousDNS: true
  tlsSecret: gateway
  allowHosts: [gateway.example]
serviceMonitor: {enabled: true, labels: {release: "no"}}
