{{- if (.Values.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "strandlog.serviceAccountName" . | quote }}
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
# EKS adds a token of its own to the pods, so they need none for the Kubernetes API.
automountServiceAccountToken: false
{{- else if (.Values.serviceAccount).annotations }}
{{- fail "serviceAccount.annotations needs serviceAccount.create" }}
{{- end }}
