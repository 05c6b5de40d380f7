{{- $config := mergeOverwrite (include "kvorum.config" . | fromYaml) .Values.config }}
{{- $scheme := include "kvorum.scheme" . | upper }}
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
      automountServiceAccountToken: false
      # Service links would add variables that start with KVORUM_.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 70
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 100
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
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
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          args: [agent]
          {{- with .Values.backup.secretName }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            {{- with .Values.gossip.secretName }}
            - name: GOSSIP_KEY
              valueFrom: { secretKeyRef: { name: {{ quote . }}, key: key } }
            {{- end }}
            {{- with .Values.acl.secretName }}
            - name: KVORUM_HTTP_TOKEN
              valueFrom: { secretKeyRef: { name: {{ quote . }}, key: token } }
            {{- end }}
            - name: KVORUM_LOCAL_CONFIG
              value: {{ toJson $config | quote }}
          ports:
            - { name: api, containerPort: {{ include "kvorum.port" . }} }
          # A server loads its data before it opens the API. Allow ten minutes for that.
          startupProbe:
            httpGet: { path: /livez, port: api, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /livez, port: api, scheme: {{ $scheme }} }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: api, scheme: {{ $scheme }} }
            periodSeconds: 3
            timeoutSeconds: 5
          # Keep serving until the nodes have removed this pod from the Service.
          lifecycle:
            preStop:
              exec: { command: [sleep, "5"] }
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /consul/data }
            - { name: config, mountPath: /consul/config }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.tls.secretName }}
            - { name: tls, mountPath: /consul/tls, readOnly: true }
            {{- end }}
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
