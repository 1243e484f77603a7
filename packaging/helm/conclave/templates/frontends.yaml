{{- /* The console and the gateway: each is a Deployment of conclavectl, with a Service. */}}
{{- range $part, $port := dict "console" 8080 "gateway" 8500 }}
{{- $values := get $.Values $part }}
{{- if $values.enabled }}
{{- $gateway := eq $part "gateway" }}
{{- $name := printf "%s-%s" (include "conclave.name" $) $part }}
{{- $labels := printf "{app.kubernetes.io/name: %s}" $name }}
{{- $scheme := ternary "HTTP" "HTTPS" (empty $values.tlsSecret) }}
{{- $files := or $.Values.tls.clientSecret $values.tlsSecret $values.passwordSecret }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
  {{- with $values.serviceAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  selector: {{ $labels }}
  ports:
    - {name: web, port: {{ $port }}, targetPort: web}
    {{- if $gateway }}
    - {name: dns, port: 8600, targetPort: dns, protocol: UDP}
    - {name: dns-tcp, port: 8600, targetPort: dns-tcp, protocol: TCP}
    {{- end }}
{{- if and $gateway (dig "disruptionBudget" "enabled" true $values) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  maxUnavailable: {{ dig "disruptionBudget" "maxUnavailable" 1 $values }}
  selector:
    matchLabels: {{ $labels }}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  replicas: {{ $values.replicas | default 1 }}{{/* The console keeps its sessions in memory. */}}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      {{- include "conclave.podMetadata" (list $name $values) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      {{- include "conclave.pod" $ | nindent 6 }}
      {{- include "conclave.spread" (list $name $values) | nindent 6 }}
      {{- if $.Values.auth.rootSecret }}
      # Until authentication is enabled, callers would need no credentials.
      initContainers:
        - name: wait-for-auth
          {{- include "conclave.container" $ | nindent 10 }}
          command: [conclave-kubernetes-setup, wait-for-auth]
          env:
            {{- include "conclave.clientEnv" $ | nindent 12 }}
          resources: {{ toJson $values.resources }}
          {{- if $files }}
          volumeMounts: [{name: files, mountPath: /etc/conclave, readOnly: true}]
          {{- end }}
      {{- end }}
      containers:
        - name: {{ $part }}
          {{- include "conclave.container" $ | nindent 10 }}
          command: [conclavectl, {{ $part }}]
          args:
            - --listen=:{{ $port }}
            - --allow-host={{ $name }}
            {{- range list "" ".svc" ".svc.cluster.local" }},{{ $name }}.$(NAMESPACE){{ . }}{{ end }}
            {{- range $values.allowHosts }},{{ . }}{{ end }}
            {{- if $values.tlsSecret }}
            - --tls-cert=/etc/conclave/server.crt
            - --tls-key=/etc/conclave/server.key
            {{- end }}
            {{- if $values.readOnly }}
            - --read-only
            {{- end }}
            {{- if $gateway }}
            - --dns-listen=:8600
            {{- end }}
            {{- range $values.kvPrefixes }}
            - {{ include "conclave.text" (print "--kv-prefix=" .) }}
            {{- end }}
            {{- with $values.checkNetworks }}
            - {{ include "conclave.text" (print "--check-networks=" (join "," .)) }}
            {{- end }}
            {{- if $values.passwordSecret }}
            - --user=kubernetes-gateway
            - --password-file=/etc/conclave/gateway.password
            {{- end }}
            {{- if $values.anonymousDNS }}
            - --anonymous-dns
            {{- end }}
          env:
            {{- include "conclave.clientEnv" $ | nindent 12 }}
          ports:
            - {name: web, containerPort: {{ $port }}}
            {{- if $gateway }}
            - {name: dns, containerPort: 8600, protocol: UDP}
            - {name: dns-tcp, containerPort: 8600, protocol: TCP}
            {{- end }}
          livenessProbe:
            httpGet: {path: {{ ternary "/livez" "/" $gateway }}, port: web, scheme: {{ $scheme }}}
            timeoutSeconds: 8
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: {{ ternary "/readyz" "/" $gateway }}, port: web, scheme: {{ $scheme }}}
            periodSeconds: 3
            timeoutSeconds: 3
          resources: {{ toJson $values.resources }}
      {{- if $files }}
          volumeMounts: [{name: files, mountPath: /etc/conclave, readOnly: true}]
      volumes:
        {{- include "conclave.files" (list
              (list $.Values.tls.clientSecret "ca.crt" "ca.crt") (list $values.passwordSecret "password" "gateway.password")
              (list $values.tlsSecret "tls.crt" "server.crt") (list $values.tlsSecret "tls.key" "server.key")) | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
