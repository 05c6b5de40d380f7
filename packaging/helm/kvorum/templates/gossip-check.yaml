{{- /* Agents understand each other only if they are at most one step apart. */}}
{{- $installed := include "kvorum.installedGossip" . | fromJson }}
{{- $from := int $installed.step }}
{{- $to := include "kvorum.gossipStep" . | int }}
{{- if and (hasKey $installed "step") (ne $from $to) }}
{{- if not (has (sub $to $from | int) (list -1 1)) }}
{{- $next := ternary (add1 $from) (sub $from 1) (gt $to $from) }}
{{- fail (printf "gossip.step=%d would split the cluster. Upgrade with gossip.step=%d first" $to $next) }}
{{- end }}
{{- $servers := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $clients := lookup "apps/v1" "DaemonSet" .Release.Namespace (print .Release.Name "-agent") }}
{{- range ternary (list $servers $clients | compact) list (gt $from 0) }}
{{- $status := .status | default dict }}
{{- $wanted := .spec.replicas | default $status.desiredNumberScheduled | int }}
{{- $updated := $status.updatedReplicas | default $status.updatedNumberScheduled | int }}
{{- if or (lt (int $status.observedGeneration) (int .metadata.generation)) (lt $updated $wanted) }}
{{- fail (printf
  "gossip.step=%d could split the cluster, because %s %s is still being updated. Wait for its rollout"
  $to .kind .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
