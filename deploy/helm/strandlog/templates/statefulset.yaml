apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "strandlog.name" . }}
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "strandlog.name" . }}-brokers
  replicas: {{ .Values.replicas }}
  # No broker is ready before a majority runs. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "strandlog.brokerLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "strandlog.brokerLabels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "strandlog.config" . | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "strandlog.podSettings" . | nindent 6 }}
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
              {{- if .Values.security.secretName }}
              # Links, unlike copies or a subPath mount, follow the updates of the Secret.
              for file in broker.key tls.pem tls.key ca.pem; do
                ln -sf "/etc/strandlog-keys/broker-$((${POD_NAME##*-} + 1)).$file" "/run/strandlog/$file"
              done
              {{- end }}
              exec strandlogd --config /etc/strandlog/strandlogd.conf \
                --broker.id "$((${POD_NAME##*-} + 1))" --advertise "$host:7400" \
                --advertise.peer "$host:7500" --advertise.kafka "$host:9092"
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- with .Values.rackLabel }}
            - name: STRANDLOG_BROKER_RACK
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['{{ . }}']
            {{- end }}
          ports:
            - {name: native, containerPort: 7400}
            - {name: http, containerPort: 7402}
            - {name: peer, containerPort: 7500}
            - {name: kafka, containerPort: 9092}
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
            {{- if .Values.security.secretName }}
            - {name: keys, mountPath: /etc/strandlog-keys, readOnly: true}
            - {name: own-keys, mountPath: /run/strandlog}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "strandlog.name" . }}
        {{- with .Values.security.secretName }}
        # It does not list the files, so that adding brokers does not restart the others.
        - name: keys
          secret:
            secretName: {{ . | quote }}
            defaultMode: 0440
        - name: own-keys
          emptyDir: {}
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
