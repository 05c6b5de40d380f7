{{- /*
Kubernetes begins an update by deleting the last pod. With the Parallel policy, it does so even while
other pods are not ready, and a disruption budget does not apply.
*/}}
{{- if and .Release.IsUpgrade .Values.checkQuorum }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $servers := dig "spec" "replicas" 0 $set | int }}
{{- $ready := dig "status" "readyReplicas" 0 $set | int }}
{{- $quorum := div $servers 2 | add1 }}
{{- if and (lt $ready $servers) (eq $ready $quorum) }}
{{- $last := printf "%s-%d" .Release.Name (sub $servers 1) }}
{{- range lookup "v1" "Pod" .Release.Namespace $last | dig "status" "conditions" list }}
{{- if and (eq .type "Ready") (eq .status "True") }}
{{- $reason := printf "Only %d of %d servers are ready, so replacing %s" $ready $servers $last }}
{{- fail (print $reason " would stop all writes. Repair the others first, or set checkQuorum=false") }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
