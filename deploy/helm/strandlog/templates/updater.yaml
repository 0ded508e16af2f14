{{- if and (include "strandlog.hasUpdater" .) (int .Values.replicas) }}
{{- $name := include "strandlog.name" . }}
# It is ready when all brokers are current and ready, so `helm upgrade --wait` waits for them.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-updater
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
spec:
  replicas: 1
  strategy:
    type: Recreate
  progressDeadlineSeconds: 86400
  selector:
    matchLabels:
      {{- include "strandlog.labels" . | nindent 6 }}
      app.kubernetes.io/component: updater
  template:
    metadata:
      labels:
        {{- include "strandlog.labels" . | nindent 8 }}
        app.kubernetes.io/component: updater
    spec:
      {{- include "strandlog.podSettings" . | nindent 6 }}
      serviceAccountName: {{ $name }}-updater
      containers:
        - name: updater
          {{- include "strandlog.containerSettings" . | nindent 10 }}
          command: [bash, -c]
          args:
            - |
              {{- .Files.Get "files/api.sh" | nindent 14 }}
              {{- .Files.Get "files/update-brokers" | nindent 14 }}
          env:
            - {name: NAME, value: {{ $name }}}
            - {name: NAMESPACE, value: {{ .Release.Namespace | quote }}}
            - {name: SELECTOR, value: "app.kubernetes.io/instance={{ .Release.Name }},app.kubernetes.io/component=broker"}
            - {name: CHECKSUM, value: {{ include "strandlog.checksum" . | quote }}}
            - {name: STATE_DIR, value: /run/strandlog}
            - {name: TMPDIR, value: /run/strandlog}
          readinessProbe:
            exec:
              command: [test, -e, /run/strandlog/finished]
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: {cpu: 20m, memory: 32Mi}
            limits: {cpu: 500m, memory: 128Mi}
          volumeMounts:
            - {name: state, mountPath: /run/strandlog}
          {{- if include "strandlog.makesKeys" . }}
            - {name: ca, mountPath: /etc/strandlog-ca, readOnly: true}
          {{- end }}
      volumes:
        - name: state
          emptyDir: {}
        {{- if include "strandlog.makesKeys" . }}
        # Without Helm's hooks, only this keeps it from restarting brokers whose keys were not made.
        - name: ca
          secret:
            secretName: {{ include "strandlog.secretName" . | quote }}
            items: [{key: ca.pem, path: ca.pem}]
        {{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-updater
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-updater
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
{{- $pods := list }}
{{- range until (int .Values.replicas) }}{{ $pods = append $pods (printf "%s-%d" $name .) }}{{ end }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [{{ $name }}]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  - {apiGroups: [""], resources: [pods], verbs: [delete], resourceNames: {{ toJson $pods }}}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create], resourceNames: {{ toJson $pods }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-updater
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-updater}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-updater, namespace: {{ .Release.Namespace | quote }}}
{{- end }}
