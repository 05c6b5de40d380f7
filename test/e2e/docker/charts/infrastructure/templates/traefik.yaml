{{ include "account" "traefik" }}
rules:
- {apiGroups: [""], resources: [configmaps, nodes, secrets, services], verbs: [list, watch]}
- {apiGroups: [discovery.k8s.io, traefik.io], resources: ["*"], verbs: [list, watch]}
{{- range list "IngressRoute" "IngressRouteTCP" "IngressRouteUDP" "Middleware" "MiddlewareTCP"
  "ServersTransport" "ServersTransportTCP" "TLSOption" "TLSStore" "TraefikService" }}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: {{ lower . }}s.traefik.io}
spec:
  group: traefik.io
  scope: Namespaced
  names: {kind: {{ . }}, plural: {{ lower . }}s}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: traefik}
spec:
  selector: {matchLabels: {app: traefik}}
  template:
    metadata: {labels: {app: traefik}}
    spec:
      serviceAccountName: traefik
      volumes: [{name: program, hostPath: {path: {{ .Values.programs.traefik | quote }}}}]
      containers:
      - name: main
        image: busybox:1
        command:
        - traefik
        - --global.checkNewVersion=false
        - --entryPoints.web.address=:8000
        - --providers.kubernetescrd
        securityContext: {runAsUser: 65532, readOnlyRootFilesystem: true}
        volumeMounts: [{name: program, mountPath: /bin/traefik, readOnly: true}]
---
apiVersion: v1
kind: Service
metadata: {name: traefik}
spec: {type: LoadBalancer, selector: {app: traefik}, ports: [{port: 80, targetPort: 8000}]}
