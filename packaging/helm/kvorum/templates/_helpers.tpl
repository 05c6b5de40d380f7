{{- define "kvorum.labels" -}}
app.kubernetes.io/name: kvorum
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The name differs, so that the servers' selectors do not match client agents. */}}
{{- define "kvorum.clientLabels" -}}
app.kubernetes.io/name: kvorum-agent
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "kvorum.image" -}}
"{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
{{- end }}

{{- define "kvorum.scheme" -}}
{{ if .Values.tls.secretName }}https{{ else }}http{{ end }}
{{- end }}

{{- define "kvorum.port" -}}
{{ if .Values.tls.secretName }}8501{{ else }}8500{{ end }}
{{- end }}

{{/* Settings of all agents. The kubelet replaces each $(NAME) with that environment variable. */}}
{{- define "kvorum.config" -}}
store_only: true
datacenter: {{ .Values.datacenter | quote }}
retry_join: [{{ .Release.Name }}-peers.{{ .Release.Namespace }}.svc]
retry_interval: 5s
advertise_addr: $(POD_IP)
client_addr: 0.0.0.0
{{ include "kvorum.gossipConfig" . }}
{{- if .Values.tls.secretName }}
ca_file: /consul/tls/ca.crt
cert_file: /consul/tls/tls.crt
key_file: /consul/tls/tls.key
verify_incoming_rpc: true
verify_outgoing: true
verify_server_hostname: true
auto_reload_config: true
addresses: { http: 127.0.0.1 }
ports: { https: 8501 }
{{- end }}
{{- end }}

{{- define "kvorum.serverConfig" -}}
{{ include "kvorum.config" . }}
server: true
ui: true
bootstrap_expect: {{ .Values.replicas }}
{{- with .Values.backup.url }}
backup: { directory: {{ quote . }} }
{{- end }}
{{- if .Values.acl.secretName }}
acl:
  enabled: true
  default_policy: deny
  tokens:
    initial_management: $(KVORUM_HTTP_TOKEN)
    agent: $(KVORUM_HTTP_TOKEN)
{{- end }}
{{- end }}

{{- define "kvorum.clientConfig" -}}
{{ include "kvorum.config" . }}
node_name: $(NODE_NAME)
{{- if .Values.acl.secretName }}
acl:
  enabled: true
  default_policy: deny
  tokens:
    agent: $(KVORUM_HTTP_TOKEN)
{{- end }}
{{- end }}

{{/* The fields that the pods of all agents share. */}}
{{- define "kvorum.pod" -}}
automountServiceAccountToken: false
# Service links would add variables that start with KVORUM_.
enableServiceLinks: false
terminationGracePeriodSeconds: 70
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
securityContext:
  runAsNonRoot: true
  runAsUser: 100
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- end }}

{{/* The fields that the containers of all agents share. */}}
{{- define "kvorum.container" -}}
image: {{ include "kvorum.image" . }}
args: [agent]
ports:
  - { name: api, containerPort: {{ include "kvorum.port" . }} }
# A server loads its data before it opens the API. Allow ten minutes for that.
startupProbe:
  httpGet: { path: /livez, port: api, scheme: {{ include "kvorum.scheme" . | upper }} }
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 300
livenessProbe:
  httpGet: { path: /livez, port: api, scheme: {{ include "kvorum.scheme" . | upper }} }
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: { path: /readyz, port: api, scheme: {{ include "kvorum.scheme" . | upper }} }
  periodSeconds: 3
  timeoutSeconds: 5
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
{{- end }}
