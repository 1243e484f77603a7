{{- $name := include "conclave.name" . }}
{{- $labels := printf "{app.kubernetes.io/name: %q}" $name -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  labels: {{ $labels }}
spec:
  selector: {{ $labels }}
  ports:
    - {name: client, port: 2379, targetPort: client}
---
# Gives each member a stable DNS name. Members must find each other before they can become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
  labels: {{ $labels }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}
---
# Node drains keep the quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote $name }}
  labels: {{ $labels }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  labels: {{ $labels }}
  annotations: {conclave-pod-hash: {{ include "conclave.podHash" . | quote }}}  # Shows Helm whether an upgrade restarts pods.
spec:
  serviceName: {{ $name }}-members
  replicas: {{ .Values.members }}  # Changing this number does not change the cluster's membership.
  podManagementPolicy: Parallel  # No member is ready without a quorum.
  {{- if eq (include "conclave.updateStrategy" .) "OnDelete" }}
  updateStrategy: {type: OnDelete}
  {{- end }}
  selector:
    matchLabels: {{ $labels }}
  template:
    {{- include "conclave.memberPod" . }}
{{- define "conclave.memberPod" }}
{{- $name := include "conclave.name" . }}
{{- $labels := printf "{app.kubernetes.io/name: %q}" $name }}
{{- $client := include "conclave.clientScheme" . }}
{{- $peer := include "conclave.peerScheme" . }}
{{- $tls := .Values.tls }}
    metadata:
      labels: {{ $labels }}
    spec:
      automountServiceAccountToken: false
      {{- include "conclave.pod" . | nindent 6 }}
      {{- include "conclave.spread" $name | nindent 6 }}
      containers:
        - name: conclave
          {{- include "conclave.container" . | nindent 10 }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- include "conclave.domainEnv" . | nindent 12 }}
            # The setup job creates this ConfigMap after the bootstrap. From then on, empty pods form no new cluster.
            - name: ETCD_INITIAL_CLUSTER_STATE
              valueFrom: {configMapKeyRef: {name: {{ $name }}-state, key: state, optional: true}}
            {{- if .Values.auth.rootSecret }}
            # Not a flag: images before 0.4.0 would exit on that, but only warn about a variable.
            - {name: ETCD_REQUIRE_AUTH, value: "true"}
            {{- end }}
            {{- if $tls.clientSecret }}
            # For `kubectl exec POD -- conclavectl`.
            - {name: ETCDCTL_ENDPOINTS, value: "https://$(POD).$(DOMAIN):2379"}
            - {name: ETCDCTL_CACERT, value: /etc/conclave/ca.crt}
            {{- end }}
          args:
            - --name=$(POD)
            - --data-dir=/var/lib/conclave/data
            - --listen-client-urls={{ $client }}://0.0.0.0:2379
            - --listen-peer-urls={{ if $tls.peerSwitchTo }}http://0.0.0.0:2380,https{{ else }}{{ $peer }}{{ end }}://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls={{ $client }}://$(POD).$(DOMAIN):2379
            - --initial-advertise-peer-urls={{ $peer }}://$(POD).$(DOMAIN):2380
            - --initial-cluster={{ include "conclave.eachMember" (list . (print "%[1]s=" $peer "://%[1]s.$(DOMAIN):2380")) }}
            - --initial-cluster-token={{ $name }}-$(NAMESPACE)
            - --auto-compaction-before-quota
            {{- if .Values.backups.enabled }}
            - --backup-dir={{ if .Values.backups.claim }}/var/backups/conclave{{ else }}/var/lib/conclave/backups{{ end }}
            - --backup-interval={{ .Values.backups.interval }}
            - --backup-keep={{ .Values.backups.keep }}
            {{- end }}
            {{- if $tls.clientSecret }}
            - --cert-file=/etc/conclave/server.crt
            - --key-file=/etc/conclave/server.key
            {{- end }}
            {{- if $tls.peerSecret }}
            - --peer-cert-file=/etc/conclave/peer.crt
            - --peer-key-file=/etc/conclave/peer.key
            - --peer-trusted-ca-file=/etc/conclave/peer-ca.crt
            # Checks the certificate's name instead of the source address, which stale DNS records would not confirm.
            - --peer-cert-allowed-hostname=$(POD).$(DOMAIN)
            - --peer-skip-client-san-verification
            {{- end }}
            {{- range $flag, $value := .Values.flags }}
            - {{ include "conclave.text" (printf "--%s=%s" $flag $value) }}
            {{- end }}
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
            initialDelaySeconds: {{ .Values.readinessDelaySeconds }}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 3
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/conclave}
            {{- if .Values.backups.claim }}
            - {name: backups, mountPath: /var/backups/conclave}
            {{- end }}
            {{- if or $tls.clientSecret $tls.peerSecret }}
            - {name: files, mountPath: /etc/conclave, readOnly: true}
            {{- end }}
      {{- if or .Values.backups.claim $tls.clientSecret $tls.peerSecret }}
      volumes:
        {{- with .Values.backups.claim }}
        - {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
        {{- if or $tls.clientSecret $tls.peerSecret }}
        {{- include "conclave.files" (list
              (list $tls.clientSecret "tls.crt" "server.crt") (list $tls.clientSecret "tls.key" "server.key")
              (list $tls.clientSecret "ca.crt" "ca.crt") (list $tls.peerSecret "ca.crt" "peer-ca.crt")
              (list $tls.peerSecret "tls.crt" "peer.crt") (list $tls.peerSecret "tls.key" "peer.key")) | nindent 8 }}
        {{- end }}
      {{- end }}
{{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- if ne (include "conclave.layout" .) (include "conclave.defaultLayout" .) }}
        # Claim templates are immutable, so the API server refuses another layout from any tool, and from a rollback.
        annotations: {conclave-layout: {{ include "conclave.layout" . | quote }}}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
