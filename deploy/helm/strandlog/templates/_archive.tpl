{{/* The defaults are repeated, because `--reuse-values` from an older chart leaves them out. */}}
{{- define "strandlog.archive" -}}
{{- $s3 := dict "credentials" (dict "key" "credentials") "ca" (dict "key" "ca.crt") -}}
{{- $defaults := dict "s3" $s3 "volume" (dict "mountPath" "/mnt/archive") -}}
{{ merge (deepCopy (.Values.archive | default dict)) $defaults | toYaml }}
{{- end -}}

{{/* Refuses a directory that the brokers do not share. Takes (dict "root" . "name" "archive.url" "url" URL). */}}
{{- define "strandlog.checkArchiveUrl" -}}
{{- if hasPrefix "file://" (.url | default "") -}}
{{- $volume := (include "strandlog.archive" .root | fromYaml).volume -}}
{{- if not $volume.claimName -}}
{{- fail (printf "%s with file:// needs archive.volume.claimName" .name) -}}
{{- else if not (hasPrefix (print (clean $volume.mountPath) "/") (print (trimPrefix "file://" .url | clean) "/")) -}}
{{- fail (printf "%s must be in archive.volume.mountPath, which is %s" .name $volume.mountPath) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The broker settings for the archive's values, without the empty ones. */}}
{{- define "strandlog.archiveSettings" -}}
{{- $archive := include "strandlog.archive" . | fromYaml -}}
{{- $s3 := $archive.s3 -}}
{{- include "strandlog.checkArchiveUrl" (dict "root" . "name" "archive.url" "url" $archive.url) -}}
{{- if and $s3.ca.secretName $s3.ca.configMapName -}}
{{- fail "archive.s3.ca takes secretName or configMapName, not both" -}}
{{- end -}}
{{- if and $s3.kmsKeyId (eq (toString $s3.encryption) "AES256") -}}
{{- fail "archive.s3.kmsKeyId needs archive.s3.encryption to be aws:kms or aws:kms:dsse" -}}
{{- end -}}
{{- range $key, $value := dict
  "archive.url" $archive.url
  "archive.s3.endpoint" $s3.endpoint
  "archive.s3.region" $s3.region
  "archive.s3.addressing" $s3.addressing
  "archive.s3.encryption" $s3.encryption
  "archive.s3.kms.key.id" $s3.kmsKeyId
  "archive.s3.profile" $s3.profile
  "archive.s3.credentials.file" (and $s3.credentials.secretName "/etc/strandlog-s3/credentials")
  "archive.s3.ca.file" (and (or $s3.ca.secretName $s3.ca.configMapName) "/etc/strandlog-s3-ca/ca.crt") }}
{{ with $value }}{{ $key }}: {{ quote . }}{{ end }}
{{- end -}}
{{- end -}}
