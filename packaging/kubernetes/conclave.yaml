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
  annotations: {conclave-pod-hash: "a95da7ab94e58bbb"}  # Shows Helm whether an upgrade restarts pods.
spec:
  serviceName: conclave-members
  replicas: 3  # Changing this number does not change the cluster's membership.
  podManagementPolicy: Parallel  # No member is ready without a quorum.
  selector:
    matchLabels: {app.kubernetes.io/name: "conclave"}
  template:
    metadata:
      labels: {app.kubernetes.io/name: "conclave"}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false  # The programs would read the injected CONCLAVE_* variables as settings.
      securityContext:
        runAsNonRoot: true
        runAsUser: 2379
        runAsGroup: 2379
        fsGroup: 2379
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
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
          image: "conclave:0.4.0"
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
            - --auto-compaction-before-quota
            - --backup-dir=/var/lib/conclave/backups
            - --backup-interval=24h
            - --backup-keep=2
            - "--auto-compaction-retention=1h"
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # Liveness needs no quorum, so that the loss of two members does not restart the third.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 8
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            # Outlasts DNS caches. Node drains ignore minReadySeconds, and so do many versions' parallel StatefulSets.
            initialDelaySeconds: 35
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
  name: conclave-setup-42869b58
  labels: {app.kubernetes.io/name: conclave-setup}
spec:
  backoffLimit: 10
  template:
    metadata:
      labels: {app.kubernetes.io/name: conclave-setup}
    spec:
      restartPolicy: Never
      serviceAccountName: conclave-setup
      enableServiceLinks: false  # The programs would read the injected CONCLAVE_* variables as settings.
      securityContext:
        runAsNonRoot: true
        runAsUser: 2379
        runAsGroup: 2379
        fsGroup: 2379
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: setup
          image: "conclave:0.4.0"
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
