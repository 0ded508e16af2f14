# Gives each broker its own name. Brokers must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "strandlog.name" . }}-brokers
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "strandlog.brokerLabels" . | nindent 4 }}
  ports:
    - {name: peer, port: 7500}
---
# The bootstrap address for clients, and the console.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "strandlog.name" . }}
  labels:
    {{- include "strandlog.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "strandlog.brokerLabels" . | nindent 4 }}
  ports:
    - {name: native, port: 7400}
    - {name: http, port: 7402}
    - {name: kafka, port: 9092}
