{{ include "account" "prometheus" }}
rules:
- {apiGroups: [""], resources: [endpoints, nodes, nodes/metrics, pods, services], verbs: [get, list, watch]}
- {nonResourceURLs: [/metrics], verbs: [get]}
---
{{- $account := "/var/run/secrets/kubernetes.io/serviceaccount" }}
apiVersion: v1
kind: ConfigMap
metadata: {name: prometheus}
data:
  prometheus.yml: |
    global: {scrape_interval: 10s}
    scrape_configs:
    - job_name: pods
      kubernetes_sd_configs: [{role: pod}]
      metrics_path: /metrics.txt
      relabel_configs:
      - {action: keep, source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_scrape], regex: true}
    - job_name: containers
      kubernetes_sd_configs: [{role: node}]
      metrics_path: /metrics/cadvisor
      scheme: https
      tls_config: {insecure_skip_verify: true}
      bearer_token_file: {{ $account }}/token
    - job_name: servers
      kubernetes_sd_configs: [{role: endpoints}]
      scheme: https
      tls_config: {ca_file: {{ $account }}/ca.crt}
      bearer_token_file: {{ $account }}/token
      relabel_configs:
      - {action: keep, source_labels: [__meta_kubernetes_service_name], regex: kubernetes}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: prometheus}
spec:
  selector: {matchLabels: {app: prometheus}}
  template:
    metadata: {labels: {app: prometheus}}
    spec:
      serviceAccountName: prometheus
      securityContext: {runAsUser: 65534, fsGroup: 65534}
      volumes:
      - {name: program, hostPath: {path: {{ .Values.programs.prometheus | quote }}}}
      - {name: config, configMap: {name: prometheus}}
      - {name: data, emptyDir: {}}
      containers:
      - name: main
        image: busybox:1
        command: [prometheus, --config.file=/config/prometheus.yml, --storage.tsdb.path=/data]
        readinessProbe: {httpGet: {path: /-/ready, port: 9090}, timeoutSeconds: 10}
        volumeMounts:
        - {name: program, mountPath: /bin/prometheus, readOnly: true}
        - {name: config, mountPath: /config}
        - {name: data, mountPath: /data}
---
apiVersion: v1
kind: Service
metadata: {name: prometheus}
spec: {selector: {app: prometheus}, ports: [{port: 80, targetPort: 9090}]}
