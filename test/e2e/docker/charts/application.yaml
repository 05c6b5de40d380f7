apiVersion: v1
kind: ServiceAccount
metadata: {name: web}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}, annotations: {prometheus.io/scrape: "true"}}
    spec:
      serviceAccountName: web
      volumes: [{name: logs, hostPath: {path: /var/log}}]
      containers:
      - name: main
        image: busybox:1
        workingDir: /tmp
        command: [sh, -c, "echo started; hostname >index.html; echo web_up 1 >metrics.txt; httpd -fp 8080"]
        ports: [{name: http, containerPort: 8080}]
        volumeMounts: [{name: logs, mountPath: /var/log, readOnly: true}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: http}]}
---
apiVersion: traefik.io/v1alpha1
kind: Middleware
metadata: {name: strip}
spec: {stripPrefix: {prefixes: [/shop]}}
---
apiVersion: traefik.io/v1alpha1
kind: IngressRoute
metadata: {name: web}
spec:
  routes:
  - kind: Rule
    match: PathPrefix(`/shop`)
    middlewares: [{name: strip}]
    services: [{name: web, port: 80}]
