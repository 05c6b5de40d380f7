# Minimal objects for the schema test, which adds the names. It gets the other kinds from
# controllers and from its validation cases.
- kind: Deployment
  spec: &workload
    selector: &selector { matchLabels: { app: a } }
    template: &template
      metadata: { labels: { app: a } }
      spec:
        containers: &containers [{ name: a, image: a, imagePullPolicy: Never }]
- { kind: StatefulSet, spec: *workload }
- { kind: DaemonSet, spec: *workload }
- { kind: ReplicationController, spec: { template: *template } }
- { kind: PodTemplate, template: *template }
- kind: Job
  spec: &job
    template: { spec: { restartPolicy: Never, containers: *containers } }
- { kind: CronJob, spec: { schedule: "@yearly", jobTemplate: { spec: *job } } }
- kind: HorizontalPodAutoscaler
  spec: { maxReplicas: 2, scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: a } }
- { kind: PodDisruptionBudget, spec: { minAvailable: 1, selector: *selector } }
- { kind: Service, spec: { selector: { app: a }, ports: [{ port: 80 }] } }
- { kind: EndpointSlice, addressType: IPv4 }
- { kind: IngressClass, spec: { controller: example.com/a } }
- kind: Ingress
  spec: { ingressClassName: a, defaultBackend: { service: { name: a, port: { number: 80 } } } }
- { kind: NetworkPolicy, spec: {} }
- kind: PersistentVolume
  spec: { accessModes: [ReadWriteOnce], capacity: { storage: 1Gi }, hostPath: { path: /srv/a } }
- kind: PersistentVolumeClaim
  spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
- { kind: CSIDriver, spec: {} }
- { kind: Secret }
- { kind: PriorityClass, value: 0 }
- { kind: LimitRange, spec: { limits: [{ type: Container }] } }
- { kind: ResourceQuota, spec: { hard: { pods: 100 } } }
- { kind: MutatingWebhookConfiguration }
- { kind: ValidatingWebhookConfiguration }
