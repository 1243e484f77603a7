{{- if include "conclave.backupLocation" . }}
{{- $name := print (include "conclave.name" .) "-backup" }}
{{- $job := .Values.backupJob }}
{{- $files := or .Values.tls.clientSecret .Values.auth.rootSecret ($job.s3).caSecret -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels: {app.kubernetes.io/name: {{ $name }}}
spec:
  schedule: {{ $job.schedule | default "0 2 * * *" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata:
      labels: {app.kubernetes.io/name: {{ $name }}}
    spec:
      backoffLimit: 6
      {{- if semverCompare ">=1.26-0" .Capabilities.KubeVersion.Version }}
      podFailurePolicy:  # After exit code 8, the backup exists. Repeats would displace older ones.
        rules: [{action: FailJob, onExitCodes: {containerName: backup, operator: In, values: [8]}}]
      {{- end }}
      activeDeadlineSeconds: {{ $job.deadlineSeconds | default 21600 | int }}  # A stuck pod would block all later backups.
      template:
        metadata:
          {{- include "conclave.podMetadata" (list $name $job) | nindent 10 }}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          {{- with $job.serviceAccountName }}
          {{- include "conclave.backupAccount" . | nindent 10 }}
          {{- end }}
          {{- include "conclave.pod" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "conclave.container" . | nindent 14 }}
              command: [conclavectl, backup, run]
              args:
                - --expect-every={{ $job.expectEvery | default "24h" }}
                {{- with dig "keep" 14 $job | int }}
                - --keep={{ . }}
                {{- end }}
                {{- with $job.keepFor }}
                - --keep-for={{ . }}
                {{- end }}
                {{- with $job.recipients }}
                - --recipient={{ join "," . }}
                {{- end }}
                {{- with ($job.s3).sse }}
                - --s3-sse={{ . }}
                {{- end }}
                {{- with ($job.s3).kmsKey }}
                - {{ include "conclave.text" (print "--s3-sse-kms-key=" .) }}
                {{- end }}
                {{- if .Values.auth.rootSecret }}
                - --user=root
                - --password-file=/etc/conclave/root.password
                {{- end }}
              env:
                {{- include "conclave.clientEnv" . | nindent 16 }}
                - {name: CONCLAVE_BACKUP_ORIGIN, value: {{ $job.origin | default (print (include "conclave.name" .) ".$(NAMESPACE)") | quote }}}
                {{- include "conclave.backupEnv" . | nindent 16 }}
              resources: {{ $job.resources | default (dict "requests" (dict "cpu" "100m" "memory" "128Mi")) | toJson }}
          {{- if or $files $job.claim }}
              volumeMounts:
                {{- if $files }}
                - {name: files, mountPath: /etc/conclave, readOnly: true}
                {{- end }}
                {{- if $job.claim }}
                - {name: archive, mountPath: /var/archive/conclave}
                {{- end }}
          volumes:
            {{- if $files }}
            {{- include "conclave.files" (list (list .Values.tls.clientSecret "ca.crt" "ca.crt")
                  (list .Values.auth.rootSecret "password" "root.password") (list ($job.s3).caSecret "ca.crt" "s3-ca.crt")) | nindent 12 }}
            {{- end }}
            {{- with $job.claim }}
            - {name: archive, persistentVolumeClaim: {claimName: {{ quote . }}}}
            {{- end }}
          {{- end }}
{{- end }}

{{- /* Empty without a backup job. */}}
{{- define "conclave.backupLocation" }}
{{- if (.Values.backupJob).claim }}/var/archive/conclave{{ else }}{{ ((.Values.backupJob).s3).url | default "" }}{{ end }}
{{- end }}

{{- /* Kubernetes copies the name into the deprecated field, and back if an upgrade removes only the name. */}}
{{- define "conclave.backupAccount" -}}
serviceAccountName: {{ quote . }}
serviceAccount: {{ quote . }}
{{- end }}

{{- /* The variables with which `conclavectl backup` reaches the backups. */}}
{{- define "conclave.backupEnv" }}
{{- $s3 := .Values.backupJob.s3 | default dict -}}
- {name: CONCLAVE_BACKUP_LOCATION, value: {{ include "conclave.text" (include "conclave.backupLocation" .) }}}
{{- range $variable, $value := dict "AWS_ENDPOINT_URL_S3" $s3.endpoint "AWS_REGION" $s3.region
      "CONCLAVE_BACKUP_S3_ADDRESSING" $s3.addressing "AWS_CA_BUNDLE" (and $s3.caSecret "/etc/conclave/s3-ca.crt") }}
{{- if $value }}
- {name: {{ $variable }}, value: {{ include "conclave.text" $value }}}
{{- end }}
{{- end }}
{{- if $s3.credentialsSecret }}
{{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" "AWS_SESSION_TOKEN" }}
- name: {{ . }}
  valueFrom: {secretKeyRef: {name: {{ quote $s3.credentialsSecret }}, key: {{ . }}, optional: {{ eq . "AWS_SESSION_TOKEN" }}}}
{{- end }}
{{- end }}
{{- range .Values.backupJob.extraEnv }}
- {{ toJson . }}
{{- end }}
{{- end }}
