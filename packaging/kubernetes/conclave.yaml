# Generated from packaging/helm/conclave by scripts/kubernetes-manifest. See docs/operate/kubernetes.md.
# Three Conclave members. Clients in the same namespace connect to http://conclave:2379.
---
# Node drains keep the quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "conclave"
  labels: {app.kubernetes.io/name: "conclave"}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: "conclave"}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: conclave-setup
  labels: {app.kubernetes.io/name: conclave-setup}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: conclave-setup
  labels: {app.kubernetes.io/name: conclave-setup}
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [conclave-state], verbs: [create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: conclave-setup
  labels: {app.kubernetes.io/name: conclave-setup}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: conclave-setup}
subjects:
  - {kind: ServiceAccount, name: conclave-setup}
---
apiVersion: v1
kind: Service
metadata:
  name: "conclave"
  labels: {app.kubernetes.io/name: "conclave"}
spec:
  selector: {app.kubernetes.io/name: "conclave"}
  ports:
    - {name: client, port: 2379, targetPort: client}
---
# Gives each member a stable DNS name. Members must find each other before they can become ready.
apiVersion: v1
kind: Service
metadata:
  name: conclave-members
  labels: {app.kubernetes.io/name: "conclave"}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: "conclave"}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "conclave"
  labels: {app.kubernetes.io/name: "conclave"}
  annotations: {conclave-pod-hash: "7ebb446ef2e94a3f"}  # Shows Helm whether an upgrade restarts pods.
spec:
  serviceName: conclave-members
  replicas: 3  # Changing this number does not change the cluster's membership.
  podManagementPolicy: Parallel  # No member is ready without a quorum.
  selector:
    matchLabels: {app.kubernetes.io/name: "conclave"}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "conclave"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false  # The programs would read the injected CONCLAVE_* variables as settings.
      securityContext:
        fsGroup: 2379
        fsGroupChangePolicy: "OnRootMismatch"
        runAsGroup: 2379
        runAsNonRoot: true
        runAsUser: 2379
        seccompProfile: {"type":"RuntimeDefault"}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: "conclave"}
      containers:
        - name: conclave
          image: "conclave:0.6.0"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: DOMAIN, value: conclave-members.$(NAMESPACE).svc}
            # The setup job creates this ConfigMap after the bootstrap. From then on, empty pods form no new cluster.
            - name: ETCD_INITIAL_CLUSTER_STATE
              valueFrom: {configMapKeyRef: {name: conclave-state, key: state, optional: true}}
          args:
            - --name=$(POD)
            - --data-dir=/var/lib/conclave/data
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls=http://$(POD).$(DOMAIN):2379
            - --initial-advertise-peer-urls=http://$(POD).$(DOMAIN):2380
            - --initial-cluster=conclave-0=http://conclave-0.$(DOMAIN):2380,conclave-1=http://conclave-1.$(DOMAIN):2380,conclave-2=http://conclave-2.$(DOMAIN):2380
            - --initial-cluster-token=conclave-$(NAMESPACE)
            - --backup-dir=/var/lib/conclave/backups
            - --backup-interval=24h
            - --backup-keep=2
            - "--auto-compaction-retention=1h"
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # Node drains ignore minReadySeconds, and so do many versions' parallel StatefulSets.
          startupProbe:
            exec:
              command:
                - bash
                - -c
                - |
                  #!/bin/bash
                  # Keeps a started member unready for DELAY seconds, which paces updates and node drains.
                  # After a restart of all members, the oldest skips the delay to serve clients; the others keep pacing.
                  #   startup-probe DELAY MEMBERS
                  delay=$1 members=$2 own=${POD##*-} now=$EPOCHSECONDS
                  get() { curl -fs --fail-early --noproxy '*' --connect-timeout 0.5 --max-time 1 "http://$1:2381/$2"; }
                  started() {  # HOST CHECK: prints the member's start time if it passes the check
                    [[ $(get "$1" "{$2,metrics}") =~ process_start_time_seconds\ ([0-9][0-9.e+]*) ]] && printf %.0f "${BASH_REMATCH[1]}"
                  }
                  hold() { echo "waiting for readinessDelaySeconds" && exit 1; }
                  start=$(started 127.0.0.1 livez) || { echo "/livez fails" && exit 1; }
                  ((now - start <= delay)) || exit 0
                  # An update waits for the last member first, so that one never skips the delay.
                  ((own < members - 1)) || hold
                  get 127.0.0.1 readyz >/dev/null || hold
                  waiting=1
                  for ((number = 0; number < members; number++)); do
                    if ((number != own)) && other=$(started "${POD%-*}-$number.$DOMAIN" readyz); then
                      ((now - other <= delay)) || hold
                      ((number == members - 1 || other > start || (other == start && number > own))) || hold
                      waiting=$((waiting + 1))
                    fi
                  done
                  ((waiting > members / 2)) || hold  # An unreachable member may be in service.
                - startup-probe
                - "35"
                - "3"
            periodSeconds: 1
            timeoutSeconds: 15
            failureThreshold: 635
          # Liveness needs no quorum, so that the loss of two members does not restart the third.
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 8
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 3
          resources: {"requests":{"cpu":"250m","memory":"512Mi"}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/conclave}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 16Gi}
---
# Records that the cluster exists, and enables authentication if that is configured. See docker/kubernetes-setup.
# A job is immutable, so delete it before you apply an edited copy.
apiVersion: batch/v1
kind: Job
metadata:
  name: conclave-setup-7ba7f0c8
  labels: {app.kubernetes.io/name: conclave-setup}
spec:
  backoffLimit: 10
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "conclave-setup"
    spec:
      restartPolicy: Never
      serviceAccountName: conclave-setup
      enableServiceLinks: false  # The programs would read the injected CONCLAVE_* variables as settings.
      securityContext:
        fsGroup: 2379
        fsGroupChangePolicy: "OnRootMismatch"
        runAsGroup: 2379
        runAsNonRoot: true
        runAsUser: 2379
        seccompProfile: {"type":"RuntimeDefault"}
      containers:
        - name: setup
          image: "conclave:0.6.0"
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          command: [conclave-kubernetes-setup, cluster]
          env:
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: DOMAIN, value: conclave-members.$(NAMESPACE).svc}
            - name: CONCLAVE_ENDPOINTS
              value: http://conclave-0.$(DOMAIN):2379,http://conclave-1.$(DOMAIN):2379,http://conclave-2.$(DOMAIN):2379
            - {name: CONFIG_MAP, value: conclave-state}
            - {name: MEMBERS, value: "conclave-0.$(DOMAIN),conclave-1.$(DOMAIN),conclave-2.$(DOMAIN)"}
            - {name: PEER_SCHEME, value: http}
            - {name: LAYOUT, value: "3 members, peer TLS off"}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {cpu: "1", memory: 256Mi}
