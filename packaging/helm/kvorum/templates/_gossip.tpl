{{- define "kvorum.gossipSecret" -}}
{{ .Values.gossip.secretName | default (print .Release.Name "-gossip") }}
{{- end }}

{{- define "kvorum.gossipEnv" -}}
- name: GOSSIP_KEY
  valueFrom: { secretKeyRef: { name: {{ include "kvorum.gossipSecret" . | quote }}, key: key } }
{{- end }}

{{/* The installed servers' step of gossip.step and their Secret, as JSON. Step 0 means no key. */}}
{{- define "kvorum.installedGossip" -}}
{{- $installed := dict }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- range dig "spec" "template" "spec" "containers" list $set }}
{{- range .env }}
{{- if eq .name "GOSSIP_KEY" }}
{{- $_ := set $installed "secretName" (dig "valueFrom" "secretKeyRef" "name" "" .) }}
{{- else if eq .name "KVORUM_LOCAL_CONFIG" }}
{{- $config := fromJson .value }}
{{- $step := ternary 3 2 (dig "encrypt_verify_incoming" true $config) }}
{{- $step = ternary $step 1 (dig "encrypt_verify_outgoing" true $config) }}
{{- $_ := set $installed "step" (ternary 0 $step (empty $config.encrypt)) }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $installed }}
{{- end }}

{{/* The step to render. By default, a new cluster gets the last, and one without a key the first. */}}
{{- define "kvorum.gossipStep" -}}
{{- $installed := include "kvorum.installedGossip" . | fromJson | dig "step" 3 }}
{{- $step := .Values.gossip.step | default (max $installed 1) | toString }}
{{- if not (has $step (list "1" "2" "3")) }}
{{- fail (printf "gossip.step is %s, but must be 1, 2 or 3" $step) }}
{{- end }}
{{- $step }}
{{- end }}

{{- define "kvorum.gossipConfig" -}}
{{- $step := include "kvorum.gossipStep" . | int -}}
encrypt: $(GOSSIP_KEY)
{{- if lt $step 3 }}
encrypt_verify_incoming: false
{{- end }}
{{- if eq $step 1 }}
encrypt_verify_outgoing: false
# After a rollback to settings without a key, an agent would enforce a key that it has saved.
disable_keyring_file: true
{{- end }}
{{- end }}
