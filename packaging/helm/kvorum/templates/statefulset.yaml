{{- $config := mergeOverwrite (include "kvorum.serverConfig" . | fromYaml) .Values.config }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-peers
  replicas: {{ .Values.replicas }}
  # A server is not ready without a quorum, so all start together. Updates replace one at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "kvorum.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kvorum.labels" . | nindent 8 }}
    spec:
      {{- include "kvorum.pod" . | nindent 6 }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity:
        podAntiAffinity:
          {{- if .Values.separateNodes }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "kvorum.labels" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "kvorum.labels" . | nindent 20 }}
          {{- end }}
      containers:
        - name: kvorum
          {{- include "kvorum.container" . | nindent 10 }}
          {{- with .Values.backup.secretName }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            {{- include "kvorum.gossipEnv" . | nindent 12 }}
            {{- with .Values.acl.secretName }}
            - name: KVORUM_HTTP_TOKEN
              valueFrom: { secretKeyRef: { name: {{ quote . }}, key: token } }
            {{- end }}
            - name: KVORUM_LOCAL_CONFIG
              value: {{ toJson $config | quote }}
          # Keep serving until the nodes have removed this pod from the Service.
          lifecycle:
            preStop:
              exec: { command: [sleep, "5"] }
          resources: {{ toJson .Values.resources }}
      volumes:
        - { name: config, emptyDir: { medium: Memory } }
        - { name: tmp, emptyDir: {} }
        {{- with .Values.tls.secretName }}
        - { name: tls, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .Values.storage.size }} }
