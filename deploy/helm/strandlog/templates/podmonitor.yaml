{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "strandlog.name" . }}
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "strandlog.brokerLabels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
{{- end }}
