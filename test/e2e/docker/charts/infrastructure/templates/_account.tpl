{{/* An account that is bound to the ClusterRole with its name. The role's rules must follow. */}}
{{- define "account" -}}
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ . }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{ . }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ . }}}
subjects: [{kind: ServiceAccount, namespace: infra, name: {{ . }}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: {{ . }}}
{{- end }}
