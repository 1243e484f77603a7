{{- /* `helm upgrade --reuse-values` leaves values unset that the previous chart lacked, so templates repeat their defaults. */}}

{{- define "conclave.image" }}
{{- printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | toJson }}
{{- end }}

{{- /* An argument that stays text: the kubelet would expand $(NAME) in it. */}}
{{- define "conclave.text" }}{{ replace "$" "$$" . | toJson }}{{ end }}

{{- define "conclave.clientScheme" }}http{{ if .Values.tls.clientSecret }}s{{ end }}{{ end }}

{{- /* The peer port bypasses authentication, so auth.rootSecret implies peer TLS. The setup job creates this secret. */}}
{{- define "conclave.generatedPeerSecret" }}
{{- if and .Values.auth.rootSecret (not .Values.tls.peerSecret) }}{{ include "conclave.name" . }}-generated-peer{{ end }}
{{- end }}

{{- define "conclave.peerSecret" }}{{ .Values.tls.peerSecret | default (include "conclave.generatedPeerSecret" .) }}{{ end }}

{{- define "conclave.peerTLS" }}
{{- if .Values.tls.peerSwitchTo }}switching{{ else if include "conclave.peerSecret" . }}on{{ else }}off{{ end }}
{{- end }}

{{- define "conclave.peerScheme" }}{{ .Values.tls.peerSwitchTo | default (include "conclave.peerSecret" . | empty | ternary "http" "https") }}{{ end }}

{{- define "conclave.updateStrategy" }}{{ .Values.updateStrategy | default "RollingUpdate" }}{{ end }}

{{- define "conclave.podHash" }}{{ include "conclave.memberPod" . | fromYaml | toJson | sha256sum | trunc 16 }}{{ end }}

{{- /* The values that must agree with the membership stored in the members' volumes. */}}
{{- define "conclave.layout" }}{{ .Values.members }} members, peer TLS {{ include "conclave.peerTLS" . }}{{ end }}
{{- define "conclave.defaultLayout" }}3 members, peer TLS off{{ end }}

{{- /* Takes the context and a format, and joins the format's results for all members' names. */}}
{{- define "conclave.eachMember" }}
{{- range $number := until (int (first .).Values.members) }}
{{- if $number }},{{ end }}{{ printf (last $) (printf "%s-%d" (include "conclave.name" (first $)) $number) }}
{{- end }}
{{- end }}

{{- define "conclave.domainEnv" -}}
- name: NAMESPACE
  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
- {name: DOMAIN, value: {{ include "conclave.name" . }}-members.$(NAMESPACE).svc}
{{- end }}

{{- /* The variables with which conclavectl connects. */}}
{{- define "conclave.clientEnv" -}}
{{ include "conclave.domainEnv" . }}
- name: CONCLAVE_ENDPOINTS
  value: {{ include "conclave.eachMember" (list . (print (include "conclave.clientScheme" .) "://%s.$(DOMAIN):2379")) }}
{{- if .Values.tls.clientSecret }}
- {name: CONCLAVE_CA_FILE, value: /etc/conclave/ca.crt}
{{- end }}
{{- end }}

{{- /* Takes a list of (secret, key, file name), and makes a volume of those whose secret is set. */}}
{{- define "conclave.files" -}}
- name: files
  projected:
    defaultMode: 288  # 0440
    sources:
      {{- range . }}
      {{- if first . }}
      - secret: {name: {{ first . | quote }}, items: [{key: {{ index . 1 }}, path: {{ last . }}}]}
      {{- end }}
      {{- end }}
{{- end }}

{{- define "conclave.pod" -}}
enableServiceLinks: false  # The programs would read the injected CONCLAVE_* variables as settings.
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if ne (toString .Values.fixedUser) "false" }}
{{- $context = merge $context (dict "runAsUser" 2379 "runAsGroup" 2379 "fsGroup" 2379) }}
{{- end }}
{{- range $key, $value := .Values.podSecurityContext }}
{{- $context = set $context $key $value }}
{{- end }}
securityContext:
  {{- range $key, $value := $context }}
  {{- if not (kindIs "invalid" $value) }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "conclave.container" -}}
image: {{ include "conclave.image" . }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- /* Takes the value of the pods' name label, and the values of their part of the chart. */}}
{{- define "conclave.podMetadata" -}}
labels:
  app.kubernetes.io/name: {{ first . | quote }}
  {{- range $key, $value := (last .).podLabels }}
  {{- if eq $key "app.kubernetes.io/name" }}{{ fail "podLabels cannot set app.kubernetes.io/name, by which the chart selects its pods" }}{{ end }}
  {{ quote $key }}: {{ quote $value }}
  {{- end }}
{{- with (last .).podAnnotations }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{- /* Takes the same arguments. */}}
{{- define "conclave.spread" }}
{{- $own := dict "labelSelector" (dict "matchLabels" (dict "app.kubernetes.io/name" (first .))) }}
{{- $affinity := (last .).affinity | default dict -}}
affinity:
  {{- range $kind, $rules := $affinity }}
  {{ $kind }}: {{ toJson $rules }}
  {{- end }}
  {{- if not (hasKey $affinity "podAntiAffinity") }}
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {app.kubernetes.io/name: {{ first . | quote }}}
  {{- end }}
{{- with (last .).topologySpreadConstraints }}
topologySpreadConstraints:
  {{- range . }}
  - {{ hasKey . "labelSelector" | ternary . (merge (deepCopy .) $own) | toJson }}
  {{- end }}
{{- end }}
{{- end }}
