{{- if and .Values.gossip.secretName .Values.gossip.key }}
{{- fail "Set only one of gossip.secretName and gossip.key" }}
{{- end }}
{{- if not .Values.gossip.secretName }}
{{- $name := include "kvorum.gossipSecret" . }}
{{- $key := .Values.gossip.key | default .Values.config.encrypt }}
{{- if not $key }}
{{- /* With a connection, even an empty list has fields. */}}
{{- if not (lookup "apps/v1" "StatefulSet" .Release.Namespace "") }}
{{- fail (print
  "Cannot generate the gossip key without access to the cluster, because each rendering would "
  "replace it. Set gossip.secretName, or use --dry-run=server. If the release already runs without "
  "a key, also set gossip.step=1") }}
{{- end }}
{{- $key = lookup "v1" "Secret" .Release.Namespace $name | dig "data" "key" "" | b64dec }}
{{- $installed := include "kvorum.installedGossip" . | fromJson }}
{{- if and $installed.step (or (not $key) (ne $name (toString $installed.secretName))) }}
{{- fail (printf
  "The servers use a gossip key that is not in the Secret %s. Set gossip.secretName or gossip.key to it"
  $name) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
  annotations:
    # The agents save the key in their volumes, which also outlast the release.
    helm.sh/resource-policy: keep
data:
  key: {{ $key | default (randBytes 32) | b64enc | quote }}
{{- end }}
