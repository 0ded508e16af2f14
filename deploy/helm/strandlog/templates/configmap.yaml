apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "strandlog.name" . }}
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
data:
  strandlogd.conf: |
    {{- include "strandlog.config" . | trim | nindent 4 }}
