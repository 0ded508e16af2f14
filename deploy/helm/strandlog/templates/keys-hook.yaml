{{- if include "strandlog.makesKeys" . }}
{{- $name := include "strandlog.name" . }}
{{- $secret := include "strandlog.secretName" . }}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $metadata := dict "name" (print $name "-keys") "annotations" (merge (dict "helm.sh/hook-weight" "-3") $hook) }}
# Makes the keys of a new release. It refuses to lock out the clients of earlier brokers.
apiVersion: batch/v1
kind: Job
metadata:
  # A job cannot be changed, and without Helm's hooks nothing deletes it.
  name: {{ $metadata.name }}-{{ include "strandlog.checksum" . | trunc 6 }}
  annotations: {{ toJson (merge (dict "helm.sh/hook-weight" "-2") $hook) }}
spec:
  backoffLimit: 1
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        {{- include "strandlog.labels" . | nindent 8 }}
        app.kubernetes.io/component: keys
    spec:
      {{- include "strandlog.podSettings" . | nindent 6 }}
      serviceAccountName: {{ $metadata.name }}
      restartPolicy: Never
      containers:
        - name: keys
          {{- include "strandlog.containerSettings" . | nindent 10 }}
          terminationMessagePolicy: FallbackToLogsOnError
          command: [bash, -c]
          args:
            - |
              {{- .Files.Get "files/api.sh" | nindent 14 }}
              {{- .Files.Get "files/make-keys" | nindent 14 }}
          env:
            - {name: NAME, value: {{ $name }}}
            - {name: NAMESPACE, value: {{ .Release.Namespace | quote }}}
            - {name: SECRET, value: {{ $secret }}}
            - {name: REPLICAS, value: {{ max 1 (int .Values.replicas) | quote }}}
            - {name: HOSTS, value: {{ include "strandlog.certificateNames" . | quote }}}
            - {name: TMPDIR, value: /run/strandlog}
            - {name: MAKE_SECRETS, value: {{ .Files.Get "files/make-secrets" | quote }}}
          volumeMounts:
            - {name: work, mountPath: /run/strandlog}
      volumes:
        - name: work
          emptyDir: {medium: Memory}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{ toJson $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{ toJson $metadata }}
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [get], resourceNames: [{{ $secret }}, {{ $secret }}-admin, {{ $secret }}-source]}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}  # Kubernetes cannot limit this by name
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [{{ $name }}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ toJson $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $metadata.name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $metadata.name }}, namespace: {{ .Release.Namespace | quote }}}
{{- end }}
