{{- /* The cluster's name. It is stored in the values, so that the lookups run once. */}}
{{- define "conclave.name" }}
  {{- if not .Values.name }}
    {{- $_ := set .Values "name" (include "conclave.defaultName" .) }}
  {{- end }}
  {{- .Values.name }}
{{- end }}

{{- /*
As a dependency, the release's name may collide with the parent's objects. But chart 0.3.0 used it, and another name
would replace that cluster with an empty one. So RELEASE-CHART needs evidence that the cluster is new: either the value
`enabled`, which 0.3.0 refused, or a lookup, which returns nothing under `helm template`.
*/}}
{{- define "conclave.defaultName" }}
  {{- $name := .Release.Name }}
  {{- if not .Chart.IsRoot }}
    {{- $long := printf "%s-%s" .Release.Name (kebabcase .Chart.Name) }}
    {{- $parent := splitList "/" .Template.BasePath | first }}
    {{- $collides := and (contains $parent .Release.Name) (lookup "v1" "Service" .Release.Namespace "") }}
    {{- if include "conclave.exists" (list . $long) }}
      {{- $name = $long }}
    {{- else if and (or .Values.enabled $collides) (not (include "conclave.exists" (list . $name))) }}
      {{- $name = $long }}
    {{- end }}
  {{- end }}
  {{- $name }}
{{- end }}

{{- /* Takes the context and a name. Not empty if this release runs that cluster, or if it was uninstalled. */}}
{{- define "conclave.exists" }}
  {{- $release := (first .).Release }}
  {{- $service := lookup "v1" "Service" $release.Namespace (print (last .) "-members") }}
  {{- if eq (dig "spec" "clusterIP" "" $service) "None" }}
    {{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-name" $release.Name $service) $release.Name }}true{{ end }}
  {{- else if lookup "v1" "ConfigMap" $release.Namespace (print (last .) "-state") | dig "data" "state" "" | eq "existing" }}true
  {{- end }}
{{- end }}
