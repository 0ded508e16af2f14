{{/* Short enough for the suffixes of pods and jobs. */}}
{{- define "strandlog.name" -}}
{{- ternary .Release.Name (printf "%s-strandlog" .Release.Name) (contains "strandlog" .Release.Name) | trunc 45 | trimSuffix "-" -}}
{{- end -}}

{{- define "strandlog.domain" -}}
{{ include "strandlog.name" . }}-brokers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "strandlog.serviceHost" -}}
{{ include "strandlog.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "strandlog.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end -}}

{{- define "strandlog.labels" -}}
app.kubernetes.io/name: strandlog
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "strandlog.brokerLabels" -}}
{{ include "strandlog.labels" . }}
app.kubernetes.io/component: broker
{{- end -}}

{{/* HOST:PORT of the first `count` brokers. Takes (dict "root" . "port" 7400 "count" 3). */}}
{{- define "strandlog.addresses" -}}
{{- range $i := until (int .count) -}}
{{ if $i }},{{ end }}{{ include "strandlog.name" $.root }}-{{ $i }}.{{ include "strandlog.domain" $.root }}:{{ $.port }}
{{- end -}}
{{- end -}}

{{/* There are at most three seeds, so that adding brokers does not restart the others. */}}
{{- define "strandlog.config" -}}
{{- $fixed := dict
  "data.dir" "/var/lib/strandlog/data"
  "listen" "0.0.0.0:7400"
  "listen.peer" "0.0.0.0:7500"
  "listen.kafka" "0.0.0.0:9092"
  "listen.http" "0.0.0.0:7402"
  "seeds" (include "strandlog.addresses" (dict "root" . "port" 7500 "count" (min 3 (int .Values.replicas)))) -}}
{{- $security := .Values.security -}}
{{- if not (has $security.mode (list "prepare" "switch" "required")) -}}
{{- fail "security.mode must be prepare, switch or required" -}}
{{- end -}}
{{- if $security.secretName -}}
{{- $_ := set $fixed "security.dir" "/run/strandlog" -}}
{{- $_ = set $fixed "security.mode" $security.mode -}}
{{- $_ = set $fixed "http.metrics.open" (toString $security.openMetrics) -}}
{{- else if ne $security.mode "required" -}}
{{- fail "security.mode needs security.secretName" -}}
{{- end -}}
{{- if or (not $security.secretName) (ne $security.mode "required") -}}
{{- $_ := set $fixed "security.allow.plaintext" "true" -}}
{{- end -}}
{{- range $key, $value := merge $fixed .Values.settings }}
{{ $key }} = {{ if kindIs "float64" $value }}{{ int64 $value }}{{ else }}{{ $value }}{{ end }}
{{- end }}
{{- end -}}

{{- define "strandlog.podSettings" -}}
automountServiceAccountToken: false
# A service named strandlog would add STRANDLOG_ variables to the environment.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end -}}

{{- define "strandlog.containerSettings" -}}
image: {{ include "strandlog.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end -}}
