{{- /*
Refuses a rolling update that would stop a second member. Renders nothing.

The controller of a Parallel StatefulSet replaces the pod with the highest number first, whatever the state of the
others. That is safe if all the others are ready, and does no harm if no pod is ready.
*/}}
{{- define "conclave.checkRollout" }}
{{- $name := include "conclave.name" . }}
{{- $changes := ne (include "conclave.updateStrategy" .) "OnDelete" }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $sameHash := eq (dig "metadata" "annotations" "conclave-pod-hash" "" .) (include "conclave.podHash" $) }}
  {{- /* kubectl may have changed these two since. */}}
  {{- $sameImage := eq (first .spec.template.spec.containers).image (include "conclave.image" $ | trimAll "\"") }}
  {{- if and $sameHash $sameImage (eq .spec.updateStrategy.type "RollingUpdate") }}
    {{- $changes = false }}
  {{- end }}
{{- end }}

{{- if $changes }}
  {{- $anyReady := false }}
  {{- $unready := list }}
  {{- $others := list }}{{/* The unready members below the highest pod. */}}
  {{- range until (int .Values.members) }}
    {{- $podName := printf "%s-%d" $name . }}
    {{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName }}
    {{- if $pod }}
      {{- $others = $unready }}
    {{- end }}
    {{- $ready := false }}
    {{- range dig "status" "conditions" list $pod }}
      {{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}
        {{- $ready = true }}
      {{- end }}
    {{- end }}
    {{- if $ready }}
      {{- $anyReady = true }}
    {{- else }}
      {{- $unready = append $unready $podName }}
    {{- end }}
  {{- end }}
  {{- if and $anyReady $others }}
    {{- fail (printf "this upgrade would restart another member while these are not ready: %s. Wait for them. If the upgrade is their repair, follow \"Update one member at a time\" in docs/operate/kubernetes.md" (join ", " $others)) }}
  {{- end }}
{{- end }}
{{- end }}
