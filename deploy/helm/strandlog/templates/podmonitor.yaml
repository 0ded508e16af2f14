{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- $name := include "strandlog.name" . }}
  name: {{ $name }}{{ if not (contains "strandlog" $name) }}-strandlog{{ end }}  # the alerts look for this word
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
spec:
  # Without a jobLabel, the job is NAMESPACE/NAME, which tells releases apart.
  selector:
    matchLabels:
      {{- include "strandlog.brokerLabels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      {{- if and (include "strandlog.secretName" .) (not .Values.security.openMetrics) }}
      {{- $login := required "set podMonitor.loginSecretName, or security.openMetrics=true; a plaintext release needs security.allowPlaintext=true" .Values.podMonitor.loginSecretName }}
      scheme: https
      tlsConfig:
        # Prometheus connects to the pod's IP address, which is in no certificate.
        serverName: {{ include "strandlog.serviceHost" . }}
        ca:
          {{- if .Values.security.tlsSecretName }}
          secret: {name: {{ .Values.security.tlsSecretName | quote }}, key: ca.crt}
          {{- else }}
          secret: {name: {{ include "strandlog.secretName" . | quote }}, key: ca.pem}
          {{- end }}
      basicAuth:
        username: {name: {{ $login | quote }}, key: username}
        password: {name: {{ $login | quote }}, key: password}
      {{- end }}
{{- end }}
