{{- $external := include "strandlog.external" . | fromYaml -}}
{{- $certificates := include "strandlog.certificateSecrets" . | fromYaml -}}
{{- $archive := include "strandlog.archive" . | fromYaml -}}
{{- $s3 := $archive.s3 -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "strandlog.name" . }}
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
  annotations:
    checksum/release: {{ include "strandlog.checksum" . | quote }}
spec:
  serviceName: {{ include "strandlog.name" . }}-brokers
  replicas: {{ .Values.replicas }}
  # No broker is ready before a majority runs.
  podManagementPolicy: Parallel
  {{- if include "strandlog.hasUpdater" . }}
  updateStrategy:
    type: OnDelete
    rollingUpdate: null  # removes the default from an existing StatefulSet
  {{- end }}
  selector:
    matchLabels:
      {{- include "strandlog.brokerLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "strandlog.brokerLabels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "strandlog.config" . | sha256sum }}
        {{- with (.Values.serviceAccount).annotations }}
        # A pod gets its role when it is created, so another role needs new pods.
        checksum/service-account: {{ toJson . | sha256sum | quote }}
        {{- end }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "strandlog.podSettings" . | nindent 6 }}
      {{- with include "strandlog.serviceAccountName" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "strandlog.brokerLabels" . | nindent 14 }}
      {{- if .Values.requireSeparateNodes }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "strandlog.brokerLabels" . | nindent 18 }}
      {{- end }}
      containers:
        - name: broker
          {{- include "strandlog.containerSettings" . | nindent 10 }}
          command: [sh, -c]
          args:
            - |
              host="$POD_NAME.{{ include "strandlog.domain" . }}"
              id=$((${POD_NAME##*-} + 1))
              kafka="$host:9092"
              {{- if $external.enabled }}
              outside="{{ $external.host | default "$NODE_IP" | replace "{id}" "${id}" }}"
              case $outside in *:*) outside="[$outside]" ;; esac
              port={{ if eq $external.type "NodePort" }}$(({{ $external.firstNodePort }} + id - 1)){{ else }}{{ $external.port }}{{ end }}
              kafka="INTERNAL://$kafka,EXTERNAL://$outside:$port"
              {{- end }}
              {{- if include "strandlog.secretName" . }}
              # Links, unlike copies or a subPath mount, follow the updates of the Secret.
              for file in broker.key tls.pem tls.key ca.pem; do
                ln -sf "/etc/strandlog-keys/broker-$id.$file" "/run/strandlog/$file"
              done
              {{- end }}
              exec strandlogd --config /etc/strandlog/strandlogd.conf \
                --broker.id "$id" --advertise "$host:7400" \
                --advertise.peer "$host:7500" --advertise.kafka "$kafka"
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # Not in the ConfigMap: a pod with an older image would refuse it at its next restart.
            - name: STRANDLOG_HTTP_ALLOWED_HOSTS
              value: {{ include "strandlog.httpHosts" . | quote }}
            - name: NODE_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            {{- with .Values.rackLabel }}
            - name: STRANDLOG_BROKER_RACK
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['{{ . }}']
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $s3.envSecretName }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          ports:
            - {name: native, containerPort: 7400}
            - {name: http, containerPort: 7402}
            - {name: peer, containerPort: 7500}
            - {name: kafka, containerPort: 9092}
            {{- if $external.enabled }}
            - {name: external, containerPort: 9094}
            {{- end }}
          livenessProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health/ready, port: http}
            periodSeconds: 3
            timeoutSeconds: 5
            failureThreshold: 5
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/strandlog, readOnly: true}
            - {name: data, mountPath: /var/lib/strandlog}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
            {{- if include "strandlog.secretName" . }}
            - {name: keys, mountPath: /etc/strandlog-keys, readOnly: true}
            - {name: own-keys, mountPath: /run/strandlog}
            {{- end }}
            {{- range $volume, $_ := $certificates }}
            - {name: {{ $volume }}, mountPath: /etc/strandlog-{{ $volume }}, readOnly: true}
            {{- end }}
            {{- if $s3.credentials.secretName }}
            # A directory, because a subPath mount does not follow the updates of the Secret.
            - {name: s3-credentials, mountPath: /etc/strandlog-s3, readOnly: true}
            {{- end }}
            {{- if or $s3.ca.secretName $s3.ca.configMapName }}
            - {name: s3-ca, mountPath: /etc/strandlog-s3-ca, readOnly: true}
            {{- end }}
            {{- if $archive.volume.claimName }}
            - {name: archive, mountPath: {{ quote $archive.volume.mountPath }}}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "strandlog.name" . }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- with include "strandlog.secretName" . }}
        # It does not list the files, so that adding brokers does not restart the others.
        - name: keys
          secret:
            secretName: {{ . | quote }}
            defaultMode: 0440
        - name: own-keys
          emptyDir: {}
        {{- end }}
        {{- range $volume, $secret := $certificates }}
        - name: {{ $volume }}
          secret:
            secretName: {{ $secret | quote }}
            defaultMode: 0440
            {{- if eq $volume "clients" }}
            items: [{key: ca.crt, path: ca.crt}]  # the Secret can also hold the CA's key
            {{- end }}
        {{- end }}
        {{- with $s3.credentials.secretName }}
        - name: s3-credentials
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
            items: [{key: {{ quote $s3.credentials.key }}, path: credentials}]
        {{- end }}
        {{- if or $s3.ca.secretName $s3.ca.configMapName }}
        - name: s3-ca
          {{- if $s3.ca.secretName }}
          secret:
            secretName: {{ quote $s3.ca.secretName }}
          {{- else }}
          configMap:
            name: {{ quote $s3.ca.configMapName }}
          {{- end }}
            defaultMode: 0440
            items: [{key: {{ quote $s3.ca.key }}, path: ca.crt}]
        {{- end }}
        {{- with $archive.volume.claimName }}
        - name: archive
          persistentVolumeClaim:
            claimName: {{ quote . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
