{{- if (.Values.external).enabled }}
{{- $external := include "strandlog.external" . | fromYaml }}
{{- if and $external.sourceRanges (eq $external.type "NodePort") }}
{{- fail "external.sourceRanges cannot restrict a NodePort" }}
{{- end }}
{{- if not (or $external.allowPlaintext (and (include "strandlog.secretName" .) (ne .Values.security.mode "prepare"))) }}
{{- fail "external.enabled would give every client all rights: use security with security.mode=required, or external.allowPlaintext=true" }}
{{- end }}
{{- if and (eq $external.type "LoadBalancer") (not (contains "{id}" $external.host)) }}
{{- fail "each broker has its own load balancer: set external.host to a name such as log-{id}.example.com" }}
{{- end }}
{{- if and (include "strandlog.secretName" .) (not $external.host) }}
{{- fail "set external.host to a name that the certificate covers; a plaintext release needs security.allowPlaintext=true" }}
{{- end }}
{{- range $i := until (int .Values.replicas) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "strandlog.name" $ }}-{{ $i }}-external
  labels:
    {{- include "strandlog.labels" $ | nindent 4 }}
  annotations: {{ toJson $external.annotations | replace "{id}" (toString (add1 $i)) }}
spec:
  type: {{ $external.type }}
  # A broker that is rebuilding one partition can lead another.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ include "strandlog.name" $ }}-{{ $i }}
  ports:
    - name: kafka
      port: {{ $external.port }}
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort $i }}
      {{- else }}
  # Keeps the clients' addresses, for ACLs and the limit on failed logins.
  externalTrafficPolicy: Local
  loadBalancerSourceRanges: {{ toJson $external.sourceRanges }}
      {{- end }}
{{- end }}
{{- end }}
