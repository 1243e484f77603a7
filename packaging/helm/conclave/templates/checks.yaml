{{- /* Refuses values that contradict each other or the existing cluster. Renders nothing. */}}
{{- $name := include "conclave.name" . }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$" $name) }}
  {{- fail (printf "the name %q must be at most 40 lowercase letters, digits and hyphens, and start with a letter; set the value name" $name) }}
{{- end }}

{{- with .Values }}
  {{- if eq (toString .enabled) "false" }}
    {{- fail (printf "enabled=false has no effect unless a parent chart lists this dependency with \"condition: %s.enabled\"" $.Chart.Name) }}
  {{- end }}
  {{- if regexMatch "@|://|:[^/]*$" .image.repository }}
    {{- fail "image.repository takes no scheme, tag or digest; use image.tag for a tag or digest" }}
  {{- end }}
  {{- if not (regexMatch "^(\\w[-.\\w]*(@sha256:[0-9a-f]{64})?)?$" (.image.tag | default "")) }}
    {{- fail "image.tag must be TAG or TAG@sha256:DIGEST" }}
  {{- end }}
  {{- if and .tls.peerSwitchTo (not (include "conclave.peerSecret" $)) }}
    {{- fail "tls.peerSwitchTo needs tls.peerSecret or auth.rootSecret" }}
  {{- end }}
  {{- if and .auth.rootSecret (eq (include "conclave.peerScheme" $) "http") }}
    {{- fail "auth.rootSecret needs peer TLS, because the peer port bypasses authentication; clear it or tls.peerSwitchTo" }}
  {{- end }}
  {{- if and .backups.claim (not .backups.enabled) }}
    {{- fail "backups.claim needs backups.enabled" }}
  {{- end }}
  {{- with .backupJob }}
    {{- $s3 := .s3 | default dict }}
    {{- if and .claim $s3.url }}
      {{- fail "set either backupJob.claim or backupJob.s3.url" }}
    {{- end }}
    {{- if and $s3.url (not (or $s3.credentialsSecret .serviceAccountName .extraEnv)) }}
      {{- fail "backupJob.s3.url needs backupJob.s3.credentialsSecret, backupJob.serviceAccountName, or credentials in backupJob.extraEnv" }}
    {{- end }}
    {{- if and $s3.kmsKey (eq (toString $s3.sse) "AES256") }}
      {{- fail "backupJob.s3.kmsKey needs backupJob.s3.sse aws:kms or aws:kms:dsse" }}
    {{- end }}
    {{- if and (not $s3.url) (values $s3 | compact) }}
      {{- fail "the values in backupJob.s3 need backupJob.s3.url" }}
    {{- end }}
  {{- end }}
  {{- range .extraVolumes }}
    {{- if has .name (list "data" "files" "backups" "archive" "recovery") }}
      {{- fail (printf "extraVolumes: the chart uses the name %q" .name) }}
    {{- end }}
  {{- end }}
  {{- range .extraVolumeMounts }}
    {{- if regexMatch "^/var/lib/conclave(/data(/.*)?)?$" (clean (print "/" .mountPath)) }}
      {{- fail (printf "extraVolumeMounts: %s would hide the member's data" .mountPath) }}
    {{- end }}
  {{- end }}
  {{- if and .gateway.enabled .auth.rootSecret (not .gateway.passwordSecret) }}
    {{- fail "with auth.rootSecret, the gateway needs gateway.passwordSecret" }}
  {{- end }}
  {{- if and .gateway.enabled (not .auth.rootSecret) .gateway.passwordSecret }}
    {{- fail "gateway.passwordSecret needs auth.rootSecret" }}
  {{- end }}
  {{- if and .gateway.passwordSecret (eq .gateway.passwordSecret .auth.rootSecret) }}
    {{- fail "gateway.passwordSecret must differ from auth.rootSecret, or the gateway would have root's password" }}
  {{- end }}
  {{- range $part := list "console" "gateway" }}
    {{- $secret := (get $.Values $part).tlsSecret }}
    {{- if and $secret (has $secret (list $.Values.tls.clientSecret (include "conclave.peerSecret" $))) }}
      {{- fail (printf "%s.tlsSecret must differ from the members' secrets, or the %s could act as a member" $part $part) }}
    {{- end }}
  {{- end }}
  {{- range $flag, $_ := .flags }}
    {{- if not (regexMatch "^[a-z][-a-z0-9]*$" $flag) }}
      {{- fail (printf "flags: %q is not a flag's name without leading dashes" $flag) }}
    {{- end }}
    {{- if regexMatch "^(name|(data|wal)-dir|config-file|force-new-cluster|initial-cluster.*|.*-urls|backup-.*|peer-.*|(cert|key|trusted-ca)-file|client-c.*|auto-tls)$" $flag }}
      {{- fail (printf "flags.%s is not supported: the chart manages identity, addresses, storage, backups and certificates. For recovery, see docs/operate/kubernetes-recovery.md" $flag) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* In a parent chart, the release may have several clusters. */}}
{{- if and .Release.IsUpgrade .Chart.IsRoot }}
  {{- range lookup "v1" "Service" .Release.Namespace "" | dig "items" list }}
    {{- $ours := eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .) $.Release.Name }}
    {{- $other := trimSuffix "-members" .metadata.name }}
    {{- if and $ours (eq (dig "spec" "clusterIP" "" .) "None") (ne $other $name) }}
      {{- fail (printf "this release runs the cluster %q, which the name %q would replace with an empty one; set name=%s" $other $name $other) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* Without lookup, the API server refuses another layout, with a less helpful message: see members.yaml. */}}
{{- $layout := include "conclave.layout" . }}
{{- $current := $layout }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $state := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-state") }}
{{- if $set }}
  {{- $current = first $set.spec.volumeClaimTemplates | dig "metadata" "annotations" "conclave-layout" (include "conclave.defaultLayout" .) }}
{{- else if and .Release.IsInstall $state }}
  {{- $volumes := false }}
  {{- range until 5 }}
    {{- $volumes = or $volumes (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $name .)) }}
  {{- end }}
  {{- if not (or $volumes .Values.recovery) }}
    {{- fail (printf "the ConfigMap %s-state records an earlier cluster, but its volume claims are gone. Follow docs/operate/kubernetes-recovery.md, or start an empty cluster after: kubectl delete configmap %s-state" $name $name) }}
  {{- end }}
  {{- $current = dig "data" "layout" $layout $state }}
  {{- if .Values.tls.peerSwitchTo }}{{/* These members accept either scheme. */}}
    {{- $current = regexReplaceAll "(on|off)$" $current "switching" }}
  {{- end }}
{{- else if .Release.IsUpgrade }}
  {{- /* One of the manual's procedures has deleted the StatefulSet. Were its earlier steps done? */}}
  {{- $scheme := include "conclave.peerScheme" . }}
  {{- if and (not .Values.tls.peerSwitchTo) (ne $scheme (dig "data" "peerScheme" $scheme $state)) }}
    {{- fail (printf "the setup job has not recorded in the ConfigMap %s-state that all peer URLs use %s. Follow \"Switch peer TLS\" in docs/operate/kubernetes.md" $name $scheme) }}
  {{- end }}
  {{- range untilStep (int .Values.members) 5 1 }}
    {{- $pod := printf "%s-%d" $name . }}
    {{- range lookup "v1" "Pod" $.Release.Namespace $pod | dig "status" "conditions" list }}
      {{- if and (eq .type "Ready") (eq .status "True") }}
        {{- fail (printf "%s is still a member; remove it first with conclavectl member remove" $pod) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if and .Values.auth.rootSecret (hasSuffix "off" $current) }}
  {{- fail "auth.rootSecret needs peer TLS, because the peer port bypasses authentication, but the cluster runs without it. Follow \"Switch peer TLS\" in docs/operate/kubernetes.md" }}
{{- else if ne $current $layout }}
  {{- fail (printf "the cluster has %q, but the values ask for %q. Install or upgrade with its current values, then follow \"Change the member count\" or \"Switch peer TLS\" in docs/operate/kubernetes.md" $current $layout) }}
{{- end }}

{{- /* Last, because waiting for the members resolves none of the errors above. */}}
{{- include "conclave.checkRollout" . }}
