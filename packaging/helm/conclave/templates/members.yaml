{{- $name := include "conclave.name" . }}
{{- $labels := printf "{app.kubernetes.io/name: %q}" $name -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  labels: {{ $labels }}
  {{- with .Values.serviceAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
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
