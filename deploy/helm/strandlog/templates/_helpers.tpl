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

{{/* For the keys that the chart makes. localhost is for `kubectl port-forward`. */}}
{{- define "strandlog.certificateNames" -}}
{{- $name := include "strandlog.name" . -}}
*.{{ include "strandlog.domain" . }},{{ include "strandlog.serviceHost" . }},{{ $name }},{{ $name }}.{{ .Release.Namespace }},localhost
{{- with and (.Values.external).enabled (.Values.external).host -}}
{{- range $i := until (int (max 16 (int $.Values.replicas))) }},{{ replace "{id}" (toString (add1 $i)) $.Values.external.host }}{{ end -}}
{{- end -}}
{{- end -}}

{{- define "strandlog.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end -}}

{{- define "strandlog.checksum" -}}
{{ toJson (list .Values .Chart) | sha256sum }}
{{- end -}}

{{/* `helm upgrade --reuse-values` from an older chart leaves the value out. */}}
{{- define "strandlog.hasUpdater" -}}
{{ if ne (toString (.Values.updater).enabled) "false" }}true{{ end }}
{{- end -}}

{{/* The Secret with the brokers' keys. Empty: the user has consented to plaintext. */}}
{{- define "strandlog.secretName" -}}
{{- if .Values.security.secretName -}}
{{ .Values.security.secretName }}
{{- else if not .Values.security.allowPlaintext -}}
{{ include "strandlog.name" . }}-keys
{{- end -}}
{{- end -}}

{{- define "strandlog.makesKeys" -}}
{{ if not (or .Values.security.secretName .Values.security.allowPlaintext) }}true{{ end }}
{{- end -}}

{{/* Of the brokers. Empty: the namespace's default. */}}
{{- define "strandlog.serviceAccountName" -}}
{{- with .Values.serviceAccount -}}
{{ if .name }}{{ .name }}{{ else if .create }}{{ include "strandlog.name" $ }}{{ end }}
{{- end -}}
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

{{/* A setting's value. Helm reads every number as a float, and would print 1e+06. */}}
{{- define "strandlog.value" -}}
{{- if kindIs "slice" . -}}
{{- range $i, $item := . }}{{ if $i }},{{ end }}{{ include "strandlog.value" $item }}{{ end -}}
{{- else if kindIs "float64" . }}{{ toJson . }}{{ else }}{{ . }}{{ end -}}
{{- end -}}

{{/*
Copies the settings of .from to .to, with dotted names. Nested ones come last, because
`--set settings.memory.budget=2GiB` must override the "memory.budget" of a values file.
*/}}
{{- define "strandlog.flatten" -}}
{{- range $key, $value := .from -}}
{{- if kindIs "invalid" $value -}}
{{- $_ := unset $.to (print $.prefix $key) -}}
{{- else if not (kindIs "map" $value) -}}
{{- $_ := set $.to (print $.prefix $key) (include "strandlog.value" $value) -}}
{{- end -}}
{{- end -}}
{{- range $key, $value := .from -}}
{{- if kindIs "map" $value -}}
{{- include "strandlog.flatten" (dict "from" $value "to" $.to "prefix" (print $.prefix $key ".")) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The names of the service and the pods, with each suffix that a pod's resolver can add left out. */}}
{{- define "strandlog.httpHosts" -}}
{{- $name := include "strandlog.name" . -}}
{{- $settings := dict -}}
{{- include "strandlog.flatten" (dict "from" .Values.settings "to" $settings "prefix" "") -}}
{{- with get $settings "http.allowed.hosts" }}{{ . }},{{ end -}}
*.{{ $name }}-brokers
{{- range $host := list $name (print $name "-brokers") (print "*." $name "-brokers") -}}
{{- range list "" ".svc" (print ".svc." $.Values.clusterDomain) -}}
,{{ $host }}.{{ $.Release.Namespace }}{{ . }}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The defaults are repeated, because `--reuse-values` from an older chart leaves them out. */}}
{{- define "strandlog.external" -}}
{{- $defaults := dict "type" "LoadBalancer" "host" "" "port" 9094 "firstNodePort" 31091 -}}
{{ merge dict (.Values.external | default dict) $defaults | toYaml }}
{{- end -}}

{{/* The Secrets with certificates, by the name of their volume. */}}
{{- define "strandlog.certificateSecrets" -}}
{{ with .Values.security.tlsSecretName }}tls: {{ quote . }}{{ end }}
{{ with .Values.security.clientCaSecretName }}clients: {{ quote . }}{{ end }}
{{ with and (.Values.external).enabled (.Values.external).tlsSecretName }}external: {{ quote . }}{{ end }}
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
{{- $secretName := include "strandlog.secretName" . -}}
{{- if and (ne $security.mode "required") (not $security.secretName) -}}
{{- fail "security.mode needs security.secretName" -}}
{{- end -}}
{{- if $secretName -}}
{{- $_ := set $fixed "security.dir" "/run/strandlog" -}}
{{- $_ = set $fixed "security.mode" $security.mode -}}
{{- $_ = set $fixed "http.metrics.open" (toString $security.openMetrics) -}}
{{- end -}}
{{- if or (not $secretName) (ne $security.mode "required") -}}
{{- $_ := set $fixed "security.allow.plaintext" "true" -}}
{{- end -}}
{{- if $security.allowDowngrade -}}
{{- $_ := set $fixed "security.allow.downgrade" "true" -}}
{{- end -}}
{{- if (.Values.external).enabled -}}
{{- $_ := set $fixed "listen.kafka" "INTERNAL://0.0.0.0:9092,EXTERNAL://0.0.0.0:9094" -}}
{{- end -}}
{{- $certificates := include "strandlog.certificateSecrets" . | fromYaml -}}
{{- if and $certificates (not $secretName) -}}
{{- fail "tlsSecretName and clientCaSecretName cannot be used with security.allowPlaintext" -}}
{{- end -}}
{{- if $certificates.tls -}}
{{- $_ := set $fixed "ssl.certificate.location" "/etc/strandlog-tls/tls.crt" -}}
{{- $_ = set $fixed "ssl.key.location" "/etc/strandlog-tls/tls.key" -}}
{{- end -}}
{{- if $certificates.external -}}
{{- $_ := set $fixed "listener.ssl.certificate.location" "EXTERNAL:/etc/strandlog-external/tls.crt" -}}
{{- $_ = set $fixed "listener.ssl.key.location" "EXTERNAL:/etc/strandlog-external/tls.key" -}}
{{- end -}}
{{- if $certificates.clients -}}
{{- $_ := set $fixed "ssl.ca.location" "/etc/strandlog-clients/ca.crt" -}}
{{- end -}}
{{- $settings := dict -}}
{{- include "strandlog.flatten" (dict "from" .Values.settings "to" $settings "prefix" "") -}}
{{- range $key, $value := merge $fixed (include "strandlog.archiveSettings" . | fromYaml) $settings }}
{{ $key }} = {{ $value }}
{{- end }}
{{- end -}}

{{- define "strandlog.podSettings" -}}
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
