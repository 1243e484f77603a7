{{- /* The pod template of the members' StatefulSet. */}}
{{- define "conclave.memberPod" }}
{{- $name := include "conclave.name" . }}
{{- $client := include "conclave.clientScheme" . }}
{{- $peer := include "conclave.peerScheme" . }}
{{- $tls := .Values.tls }}
{{- $peerSecret := include "conclave.peerSecret" . }}
{{- /* Only in recovery mode do these pods get root's password and the backup job's storage and identity. */}}
{{- $root := and .Values.recovery .Values.auth.rootSecret }}
{{- $job := and .Values.recovery (include "conclave.backupLocation" .) .Values.backupJob | default dict }}
{{- $files := or $tls.clientSecret $peerSecret $root ($job.s3).caSecret }}
{{- /* A pod cannot have one claim as two volumes. */}}
{{- $archive := and $job.claim (eq $job.claim (toString .Values.backups.claim) | ternary "backups" "archive") | default "" }}
    metadata:
      {{- include "conclave.podMetadata" (list $name .Values) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      {{- with $job.serviceAccountName }}
      {{- include "conclave.backupAccount" . | nindent 6 }}
      {{- end }}
      {{- include "conclave.pod" . | nindent 6 }}
      {{- include "conclave.spread" (list $name .Values) | nindent 6 }}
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
            - {name: ETCD_REQUIRE_AUTH, value: "true"}
            {{- end }}
            {{- if $tls.clientSecret }}
            # For `kubectl exec POD -- conclavectl`.
            - {name: ETCDCTL_ENDPOINTS, value: "https://$(POD).$(DOMAIN):2379"}
            - {name: ETCDCTL_CACERT, value: /etc/conclave/ca.crt}
            {{- end }}
          {{- if .Values.recovery }}
            - {name: RECOVERY_DIR, value: /var/run/conclave}
            - {name: MEMBERS, value: "{{ include "conclave.eachMember" (list . "%s.$(DOMAIN)") }}"}
            {{- if $root }}
            - {name: ROOT_PASSWORD_FILE, value: /etc/conclave/root.password}
            {{- end }}
            {{- if $job }}
            {{- include "conclave.backupEnv" . | nindent 12 }}
            {{- end }}
          # The pod never becomes ready, so a rolling update stops no second member.
          command: [conclave-kubernetes-recover, wait]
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
            {{- if .Values.backups.enabled }}
            - --backup-dir={{ if .Values.backups.claim }}/var/backups/conclave{{ else }}/var/lib/conclave/backups{{ end }}
            - --backup-interval={{ .Values.backups.interval }}
            - --backup-keep={{ .Values.backups.keep }}
            {{- end }}
            {{- if $tls.clientSecret }}
            - --cert-file=/etc/conclave/server.crt
            - --key-file=/etc/conclave/server.key
            {{- end }}
            {{- if $peerSecret }}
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
          {{- if not .Values.recovery }}
          # Node drains ignore minReadySeconds, and so do many versions' parallel StatefulSets.
          startupProbe:
            exec:
              command:
                - bash
                - -c
                - |
                  {{- .Files.Get "files/startup-probe.sh" | replace "\r" "" | trim | nindent 18 }}
                - startup-probe
                - "{{ .Values.readinessDelaySeconds }}"
                - "{{ .Values.members }}"
            periodSeconds: 1
            timeoutSeconds: 15
            failureThreshold: {{ add 600 .Values.readinessDelaySeconds }}
          # Liveness needs no quorum, so that the loss of two members does not restart the third.
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 8
            failureThreshold: 6
          {{- end }}
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 3
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/conclave}
            {{- if .Values.backups.claim }}
            - {name: backups, mountPath: /var/backups/conclave}
            {{- end }}
            {{- if $files }}
            - {name: files, mountPath: /etc/conclave, readOnly: true}
            {{- end }}
            {{- if .Values.recovery }}
            - {name: recovery, mountPath: /var/run/conclave}
            {{- end }}
            {{- with $archive }}
            - {name: {{ . }}, mountPath: /var/archive/conclave, readOnly: true}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
        {{- range .Values.extraContainers }}
        - {{ toJson . }}
        {{- end }}
      {{- if or .Values.backups.claim $files .Values.recovery .Values.extraVolumes }}
      volumes:
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
        {{- if .Values.recovery }}
        - {name: recovery, emptyDir: {medium: Memory}}
        {{- end }}
        {{- if eq $archive "archive" }}
        - {name: archive, persistentVolumeClaim: {claimName: {{ quote $job.claim }}}}
        {{- end }}
        {{- with .Values.backups.claim }}
        - {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
        {{- if $files }}
        {{- include "conclave.files" (list
              (list $root "password" "root.password") (list ($job.s3).caSecret "ca.crt" "s3-ca.crt")
              (list $tls.clientSecret "tls.crt" "server.crt") (list $tls.clientSecret "tls.key" "server.key")
              (list $tls.clientSecret "ca.crt" "ca.crt") (list $peerSecret "ca.crt" "peer-ca.crt")
              (list $peerSecret "tls.crt" "peer.crt") (list $peerSecret "tls.key" "peer.key")) | nindent 8 }}
        {{- end }}
      {{- end }}
{{- end }}
