{{- if (.Values.networkPolicy).enabled }}
{{- $name := include "conclave.name" . }}
{{- /* A rule with an empty `from` would admit everyone. */}}
{{- $clients := .Values.networkPolicy.clients | default (list (dict "podSelector" dict)) }}
{{- $monitoring := .Values.networkPolicy.monitoring -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ quote $name }}
  labels: {app.kubernetes.io/name: {{ quote $name }}}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: {{ quote $name }}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2379}, {port: 2380}, {port: 2381}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: {{ quote $name }}}
    - ports: [{port: 2379}, {port: 2381}]
      from:
        {{- range list "setup" "backup" "console" "gateway" }}
        - podSelector:
            matchLabels: {app.kubernetes.io/name: {{ $name }}-{{ . }}}
        {{- end }}
    - ports: [{port: 2379}]
      from: {{ toJson $clients }}
    {{- with $monitoring }}
    - ports: [{port: 2381}]
      from: {{ toJson . }}
    {{- end }}
{{- range $part, $ports := dict "console" "[{port: 8080}]" "gateway" "[{port: 8500}, {port: 8600}, {port: 8600, protocol: UDP}]" }}
{{- if (get $.Values $part).enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-{{ $part }}
  labels: {app.kubernetes.io/name: {{ $name }}-{{ $part }}}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: {{ $name }}-{{ $part }}}
  policyTypes: [Ingress]
  ingress:
    - ports: {{ $ports }}
      from: {{ toJson $clients }}
    {{- if and $monitoring (eq $part "gateway") }}
    - ports: [{port: 8500}]
      from: {{ toJson $monitoring }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
