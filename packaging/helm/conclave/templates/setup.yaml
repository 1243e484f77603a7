{{- $name := include "conclave.name" . }}
{{- $peerSecret := include "conclave.generatedPeerSecret" . }}
{{- $labels := printf "{app.kubernetes.io/name: %s-setup}" $name -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-setup
  labels: {{ $labels }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-setup
  labels: {{ $labels }}
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-state], verbs: [create, patch]}
  {{- with $peerSecret }}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ . }}], verbs: [create, patch]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-setup
  labels: {{ $labels }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-setup}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-setup}
{{- if or (not .Values.recovery) $peerSecret }}
---
{{- /* Not a hook: `helm --wait` and Argo CD run hooks once all pods are ready, but some pods wait for this job. */}}
{{- $pod := include "conclave.setupPod" . }}
{{- $metadata := include "conclave.podMetadata" (list (print $name "-setup") (.Values.setupJob | default dict)) }}
# Records that the cluster exists, and enables authentication if that is configured. See docker/kubernetes-setup.
# A job is immutable, so delete it before you apply an edited copy.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-setup-{{ print .Release.Revision $metadata $pod | sha256sum | trunc 8 }}
  labels: {{ $labels }}
spec:
  backoffLimit: 10
  template:
    metadata:
      {{- $metadata | nindent 6 }}
    spec:
      {{- $pod | nindent 6 }}
{{- end }}

{{- define "conclave.setupPod" }}
{{- $name := include "conclave.name" . }}
{{- $gateway := and .Values.gateway.enabled .Values.gateway.passwordSecret }}
{{- $files := or .Values.tls.clientSecret .Values.auth.rootSecret -}}
restartPolicy: Never
serviceAccountName: {{ $name }}-setup
{{ include "conclave.pod" . }}
containers:
  - name: setup
    {{- include "conclave.container" . | nindent 4 }}
    command: [conclave-kubernetes-setup, {{ if .Values.recovery }}peer-secret{{ else }}cluster{{ end }}]
    {{- if $gateway }}
    args:
      {{- range concat (list "/services/" "/service-overrides/") .Values.gateway.kvPrefixes }}
      - {{ include "conclave.text" . }}
      {{- end }}
    {{- end }}
    env:
      {{- include "conclave.clientEnv" . | nindent 6 }}
      - {name: CONFIG_MAP, value: {{ $name }}-state}
      - {name: MEMBERS, value: "{{ include "conclave.eachMember" (list . "%s.$(DOMAIN)") }}"}
      - {name: PEER_SCHEME, value: {{ include "conclave.peerScheme" . }}}
      - {name: LAYOUT, value: {{ include "conclave.layout" . | quote }}}
      {{- with include "conclave.generatedPeerSecret" . }}
      - {name: PEER_SECRET, value: {{ . }}}
      {{- end }}
      {{- if .Values.auth.rootSecret }}
      - {name: ROOT_PASSWORD_FILE, value: /etc/conclave/root.password}
      {{- end }}
      {{- if $gateway }}
      - {name: GATEWAY_PASSWORD_FILE, value: /etc/conclave/gateway.password}
      {{- end }}
      {{- if and $gateway .Values.gateway.checkNetworks }}
      - {name: GATEWAY_CHECKS, value: "true"}
      {{- end }}
    resources:
      requests: {cpu: 50m, memory: 64Mi}
      limits: {cpu: "1", memory: 256Mi}
    {{- if $files }}
    volumeMounts: [{name: files, mountPath: /etc/conclave, readOnly: true}]
volumes:
  {{- include "conclave.files" (list (list .Values.tls.clientSecret "ca.crt" "ca.crt")
        (list .Values.auth.rootSecret "password" "root.password") (list $gateway "password" "gateway.password")) | nindent 2 }}
    {{- end }}
{{- end }}
