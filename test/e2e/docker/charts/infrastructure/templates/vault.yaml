{{ include "account" "vault" }}
rules:
- {apiGroups: [""], resources: [pods], verbs: [get, patch]}
- {apiGroups: [authentication.k8s.io], resources: [tokenreviews], verbs: [create]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: vault}
data:
  vault.hcl: |
    disable_mlock = true
    listener "tcp" {
      address = "0.0.0.0:8200"
      tls_disable = true
    }
    storage "raft" {
      path = "/data"
      retry_join { leader_api_addr = "http://vault-0.vault:8200" }
    }
    service_registration "kubernetes" {}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: vault}
spec:
  replicas: 3
  serviceName: vault
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: vault}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  template:
    metadata: {labels: {app: vault}}
    spec:
      serviceAccountName: vault
      securityContext: {runAsUser: 100, fsGroup: 1000}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: vault}}}
      volumes:
      - {name: program, hostPath: {path: {{ .Values.programs.vault | quote }}}}
      - {name: config, configMap: {name: vault}}
      containers:
      - name: main
        image: busybox:1
        command: [vault, server, -config=/config/vault.hcl]
        env:
        - {name: VAULT_K8S_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: VAULT_K8S_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        - {name: VAULT_API_ADDR, value: "http://$(VAULT_K8S_POD_NAME).vault.infra:8200"}
        - {name: VAULT_CLUSTER_ADDR, value: "https://$(VAULT_K8S_POD_NAME).vault:8201"}
        - {name: VAULT_ADDR, value: "http://127.0.0.1:8200"}
        volumeMounts:
        - {name: program, mountPath: /bin/vault, readOnly: true}
        - {name: config, mountPath: /config}
        - {name: data, mountPath: /data}
---
apiVersion: v1
kind: Service
metadata: {name: vault}
spec: {clusterIP: None, selector: {app: vault}}
---
# Vault sets this label on the pod of its leader.
apiVersion: v1
kind: Service
metadata: {name: vault-active}
spec: {selector: {app: vault, vault-active: "true"}, ports: [{port: 8200}]}
