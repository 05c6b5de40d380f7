{{- define "kvorum.labels" -}}
app.kubernetes.io/name: kvorum
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "kvorum.scheme" -}}
{{ if .Values.tls.secretName }}https{{ else }}http{{ end }}
{{- end }}

{{- define "kvorum.port" -}}
{{ if .Values.tls.secretName }}8501{{ else }}8500{{ end }}
{{- end }}

{{/* The agent's settings. The kubelet replaces each $(NAME) with that environment variable. */}}
{{- define "kvorum.config" -}}
server: true
store_only: true
ui: true
datacenter: {{ .Values.datacenter | quote }}
bootstrap_expect: {{ .Values.replicas }}
retry_join: [{{ .Release.Name }}-peers.{{ .Release.Namespace }}.svc]
retry_interval: 5s
advertise_addr: $(POD_IP)
client_addr: 0.0.0.0
{{- with .Values.backup.url }}
backup: { directory: {{ quote . }}, continuous: true }
{{- end }}
{{- if .Values.gossip.secretName }}
encrypt: $(GOSSIP_KEY)
{{- end }}
{{- if .Values.acl.secretName }}
acl:
  enabled: true
  default_policy: deny
  tokens:
    initial_management: $(KVORUM_HTTP_TOKEN)
    agent: $(KVORUM_HTTP_TOKEN)
{{- end }}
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
