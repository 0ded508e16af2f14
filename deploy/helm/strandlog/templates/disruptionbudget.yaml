apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "strandlog.name" . }}
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "strandlog.brokerLabels" . | nindent 6 }}
