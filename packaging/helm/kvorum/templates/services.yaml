apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  selector: {{- include "kvorum.labels" . | nindent 4 }}
  ports:
    - { name: {{ include "kvorum.scheme" . }}, port: {{ include "kvorum.port" . }}, targetPort: api }
    - { name: dns-tcp, port: 8600 }
    - { name: dns-udp, port: 8600, protocol: UDP }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # The servers must find each other before any of them can become ready.
  publishNotReadyAddresses: true
  selector: {{- include "kvorum.labels" . | nindent 4 }}
  ports:
    - { name: rpc, port: 8300 }
    - { name: gossip-tcp, port: 8301 }
    - { name: gossip-udp, port: 8301, protocol: UDP }
