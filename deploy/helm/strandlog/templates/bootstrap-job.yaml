# Not a hook: `helm install --wait` runs hooks only after the brokers are ready, and they become
# ready only after this job. It changes nothing if any broker is in a cluster already.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "strandlog.name" . }}-init-{{ .Release.Revision }}
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
spec:
  backoffLimit: 20
  template:
    metadata:
      labels:
        {{- include "strandlog.labels" . | nindent 8 }}
        app.kubernetes.io/component: bootstrap
    spec:
      {{- include "strandlog.podSettings" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: init
          {{- include "strandlog.containerSettings" . | nindent 10 }}
          command: [strandlog, cluster, init, --if-needed, --wait, -s]
          args:
            - {{ include "strandlog.addresses" (dict "root" . "port" 7400 "count" .Values.replicas) }}
