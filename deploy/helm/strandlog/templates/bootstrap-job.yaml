{{- $restore := .Values.restore | default dict -}}
{{- include "strandlog.checkArchiveUrl" (dict "root" . "name" "restore.url" "url" $restore.url) -}}
{{- if and (or $restore.archiveId $restore.at) (not $restore.url) -}}
{{- fail "restore.archiveId and restore.at need restore.url" -}}
{{- else if hasPrefix "-" ($restore.at | default "") -}}
{{- fail "restore.at must be an absolute time, such as 2026-05-04T10:00:00Z, because the job can run more than once" -}}
{{- end -}}
# Not a hook: `helm install --wait` runs hooks only after the brokers are ready, and they become
# ready only after this job. It changes nothing if any broker is in a cluster already.
apiVersion: batch/v1
kind: Job
metadata:
  # A job cannot be changed, and with `helm template` the revision is always 1.
  name: {{ include "strandlog.name" . }}-init-{{ .Release.Revision }}-{{ include "strandlog.checksum" . | trunc 6 }}
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
spec:
  backoffLimit: 20
  template:
    metadata:
      labels:
        {{- include "strandlog.labels" . | nindent 8 }}
        app.kubernetes.io/component: bootstrap
    spec:
      {{- include "strandlog.podSettings" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: OnFailure
      containers:
        - name: init
          {{- include "strandlog.containerSettings" . | nindent 10 }}
          command: [strandlog, cluster, init, --if-needed, --wait, -s]
          args:
            - {{ include "strandlog.addresses" (dict "root" . "port" 7400 "count" .Values.replicas) }}
            {{- with $restore.url }}
            # A cluster without topics is restored. The brokers read the archive, so the job needs no access to it.
            - {{ print "--from-backup=" . | quote }}
            {{- end }}
            {{- with $restore.archiveId }}
            - {{ print "--archive=" . | quote }}
            {{- end }}
            {{- with $restore.at }}
            - {{ print "--at=" . | quote }}
            {{- end }}
          env:
            # Invites a removed broker's volume back after a scale-down. Not a flag: an older image would refuse it.
            - {name: STRANDLOG_BROKER_COUNT, value: {{ max 1 (int .Values.replicas) | quote }}}
          {{- if include "strandlog.secretName" . }}
            - {name: STRANDLOG_KEY_FILE, value: /etc/strandlog-keys/admin.key}
            {{- if ne .Values.security.mode "required" }}
            - {name: STRANDLOG_ALLOW_PLAINTEXT, value: "true"}
            {{- end }}
          volumeMounts:
            - {name: keys, mountPath: /etc/strandlog-keys, readOnly: true}
      volumes:
        - name: keys
          secret:
            secretName: {{ printf "%s-admin" (include "strandlog.secretName" .) | quote }}
            defaultMode: 0440
          {{- end }}
