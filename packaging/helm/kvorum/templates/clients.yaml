{{- /* After `helm upgrade --reuse-values`, the values of an older chart have no `clients`. */}}
{{- if (.Values.clients).enabled }}
{{- $clients := .Values.clients }}
{{- $config := mergeOverwrite (include "kvorum.clientConfig" . | fromYaml) $clients.config }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}-agent
  labels: {{- include "kvorum.clientLabels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "kvorum.clientLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kvorum.clientLabels" . | nindent 8 }}
    spec:
      {{- include "kvorum.pod" . | nindent 6 }}
      nodeSelector: {{ toJson $clients.nodeSelector }}
      tolerations: {{ toJson $clients.tolerations }}
      initContainers:
        # The kubelet creates a host directory for root, and does not apply fsGroup to it.
        - name: own-data
          image: {{ include "kvorum.image" . }}
          command: [chown, "100:1000", /consul/data]
          resources: {{ toJson $clients.resources }}
          securityContext:
            runAsNonRoot: false
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL], add: [CHOWN] }
          volumeMounts:
            - { name: data, mountPath: /consul/data }
      containers:
        - name: kvorum
          {{- include "kvorum.container" . | nindent 10 }}
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            {{- include "kvorum.gossipEnv" . | nindent 12 }}
            {{- if .Values.acl.secretName }}
            {{- $name := required "With ACLs, set clients.acl.secretName" $clients.acl.secretName }}
            - name: KVORUM_HTTP_TOKEN
              valueFrom: { secretKeyRef: { name: {{ quote $name }}, key: token } }
            {{- end }}
            - name: KVORUM_LOCAL_CONFIG
              value: {{ toJson $config | quote }}
          resources: {{ toJson $clients.resources }}
      volumes:
        - name: data
          hostPath:
            path: {{ printf "%s/%s/%s" $clients.hostPath .Release.Namespace .Release.Name | quote }}
            type: DirectoryOrCreate
        - { name: config, emptyDir: { medium: Memory } }
        - { name: tmp, emptyDir: {} }
        {{- if .Values.tls.secretName }}
        {{- $name := required "With TLS, set clients.tls.secretName" $clients.tls.secretName }}
        - { name: tls, secret: { secretName: {{ quote $name }}, defaultMode: 0440 } }
        {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-agent
  labels: {{- include "kvorum.clientLabels" . | nindent 4 }}
spec:
  # An instance belongs to the agent that registered it, so a pod must always reach the same one.
  internalTrafficPolicy: Local
  # An agent is not ready without a leader, but still serves heartbeats and stale reads.
  publishNotReadyAddresses: true
  selector: {{- include "kvorum.clientLabels" . | nindent 4 }}
  ports:
    - { name: {{ include "kvorum.scheme" . }}, port: {{ include "kvorum.port" . }}, targetPort: api }
    - { name: dns-tcp, port: 8600 }
    - { name: dns-udp, port: 8600, protocol: UDP }
{{- end }}
