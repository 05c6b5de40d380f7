// Declares what Kvorum does with the fields of Kubernetes' schemas, by the name of their struct. A
// field that is not declared here produces a warning. The `metadata` and `status` of objects and
// templates need no declaration.

/** Lists of field names, separated by white space. */
type FieldLists = Readonly<Record<string, string>>;

/** Kinds that are only data, or whose every field is applied. */
export const APPLIED_KINDS: ReadonlySet<string> = new Set(
  `ClusterRole ClusterRoleBinding ConfigMap ControllerRevision CustomResourceDefinition Event Lease
  Endpoints EndpointSlice LimitRange ResourceQuota
  MutatingWebhookConfiguration Role RoleBinding Secret ValidatingAdmissionPolicy
  ValidatingAdmissionPolicyBinding ValidatingWebhookConfiguration`.split(/\s+/),
);

/** Kinds that Kvorum stores but does not act on, each with the resulting behavior. */
export const INERT_KINDS: Readonly<Record<string, string>> = {
  CSIDriver: "CSI drivers are not called",
  CSINode: "CSI drivers are not called",
  CSIStorageCapacity: "CSI drivers are not called",
  RuntimeClass: "a pod that names it is refused",
  PriorityClass: "pods are not preempted",
};

const AFFINITY_TERMS =
  "requiredDuringSchedulingIgnoredDuringExecution preferredDuringSchedulingIgnoredDuringExecution";
const REPLICA_FIELDS = "minReadySeconds replicas selector template";
const SECURITY_FIELDS = "appArmorProfile runAsGroup runAsNonRoot runAsUser seccompProfile";

/** Fields that take effect. Some of their values are refused, or reported by `exceptions.ts`. */
export const APPLIED_FIELDS: FieldLists = {
  LabelSelector: "matchExpressions matchLabels",
  LabelSelectorRequirement: "key operator values",
  LocalObjectReference: "name",

  // Pods
  PodTemplate: "template",
  PodSpec: `activeDeadlineSeconds affinity automountServiceAccountToken containers dnsConfig
    dnsPolicy enableServiceLinks hostAliases hostIPC hostNetwork hostPID hostUsers hostname
    imagePullSecrets initContainers nodeName nodeSelector restartPolicy securityContext
    serviceAccount serviceAccountName shareProcessNamespace subdomain terminationGracePeriodSeconds
    topologySpreadConstraints volumes readinessGates schedulingGates`,
  PodReadinessGate: "conditionType",
  PodSchedulingGate: "name",
  PodDNSConfig: "nameservers options searches",
  PodDNSConfigOption: "name value",
  HostAlias: "hostnames ip",
  PodSecurityContext: `${SECURITY_FIELDS} fsGroup fsGroupChangePolicy supplementalGroups
    supplementalGroupsPolicy sysctls`,
  Sysctl: "name value",

  // Placement
  Affinity: "nodeAffinity podAffinity podAntiAffinity",
  NodeAffinity: "requiredDuringSchedulingIgnoredDuringExecution",
  NodeSelector: "nodeSelectorTerms",
  NodeSelectorTerm: "matchExpressions matchFields",
  NodeSelectorRequirement: "key operator values",
  PodAffinity: AFFINITY_TERMS,
  PodAntiAffinity: AFFINITY_TERMS,
  WeightedPodAffinityTerm: "podAffinityTerm",
  PodAffinityTerm: "labelSelector topologyKey",
  TopologySpreadConstraint:
    "labelSelector matchLabelKeys maxSkew minDomains topologyKey whenUnsatisfiable",

  // Containers
  Container: `args command env envFrom image imagePullPolicy lifecycle livenessProbe name ports
    readinessProbe resources restartPolicy securityContext startupProbe stdin stdinOnce
    terminationMessagePath terminationMessagePolicy tty volumeMounts workingDir`,
  ContainerPort: "containerPort hostIP hostPort name protocol",
  ResourceRequirements: "limits requests",
  EnvVar: "name value valueFrom",
  EnvVarSource: "configMapKeyRef fieldRef resourceFieldRef secretKeyRef",
  ConfigMapKeySelector: "key name optional",
  SecretKeySelector: "key name optional",
  ObjectFieldSelector: "apiVersion fieldPath",
  ResourceFieldSelector: "containerName divisor resource",
  EnvFromSource: "configMapRef prefix secretRef",
  ConfigMapEnvSource: "name optional",
  SecretEnvSource: "name optional",
  Lifecycle: "postStart preStop",
  LifecycleHandler: "exec httpGet sleep tcpSocket",
  Probe: `exec failureThreshold grpc httpGet initialDelaySeconds periodSeconds successThreshold
    tcpSocket timeoutSeconds`,
  ExecAction: "command",
  GRPCAction: "port service",
  HTTPGetAction: "httpHeaders path port scheme",
  HTTPHeader: "name value",
  SleepAction: "seconds",
  TCPSocketAction: "port",
  SecurityContext: `${SECURITY_FIELDS} allowPrivilegeEscalation capabilities privileged procMount
    readOnlyRootFilesystem`,
  AppArmorProfile: "type",
  SeccompProfile: "type",
  Capabilities: "add drop",

  // Volumes of pods
  VolumeMount: "mountPath mountPropagation name readOnly subPath subPathExpr",
  Volume: "configMap downwardAPI emptyDir hostPath name nfs persistentVolumeClaim projected secret",
  ConfigMapVolumeSource: "defaultMode items name optional",
  SecretVolumeSource: "defaultMode items optional secretName",
  KeyToPath: "key mode path",
  DownwardAPIVolumeSource: "defaultMode items",
  DownwardAPIVolumeFile: "fieldRef mode path resourceFieldRef",
  EmptyDirVolumeSource: "medium sizeLimit",
  HostPathVolumeSource: "path type",
  NFSVolumeSource: "path readOnly server",
  PersistentVolumeClaimVolumeSource: "claimName readOnly",
  ProjectedVolumeSource: "defaultMode sources",
  VolumeProjection: "configMap downwardAPI secret serviceAccountToken",
  ConfigMapProjection: "items name optional",
  SecretProjection: "items name optional",
  DownwardAPIProjection: "items",
  ServiceAccountTokenProjection: "audience expirationSeconds path",

  // Workloads
  ReplicationControllerSpec: REPLICA_FIELDS,
  ReplicaSetSpec: REPLICA_FIELDS,
  DeploymentSpec: `${REPLICA_FIELDS} paused progressDeadlineSeconds revisionHistoryLimit strategy`,
  DeploymentStrategy: "rollingUpdate type",
  RollingUpdateDeployment: "maxSurge maxUnavailable",
  DaemonSetSpec: "minReadySeconds revisionHistoryLimit selector template updateStrategy",
  DaemonSetUpdateStrategy: "rollingUpdate type",
  RollingUpdateDaemonSet: "maxSurge maxUnavailable",
  StatefulSetSpec: `${REPLICA_FIELDS} ordinals persistentVolumeClaimRetentionPolicy
    podManagementPolicy revisionHistoryLimit serviceName updateStrategy volumeClaimTemplates`,
  StatefulSetPersistentVolumeClaimRetentionPolicy: "whenDeleted whenScaled",
  StatefulSetUpdateStrategy: "rollingUpdate type",
  RollingUpdateStatefulSetStrategy: "partition",
  JobSpec: `activeDeadlineSeconds backoffLimit completionMode completions manualSelector parallelism
    selector suspend template ttlSecondsAfterFinished`,
  CronJobSpec: `concurrencyPolicy failedJobsHistoryLimit jobTemplate schedule
    startingDeadlineSeconds successfulJobsHistoryLimit suspend timeZone`,
  PodDisruptionBudgetSpec: "maxUnavailable minAvailable selector unhealthyPodEvictionPolicy",

  // Autoscalers
  HorizontalPodAutoscalerSpec: "behavior maxReplicas metrics minReplicas scaleTargetRef",
  CrossVersionObjectReference: "apiVersion kind name",
  HorizontalPodAutoscalerBehavior: "scaleDown scaleUp",
  HPAScalingRules: "policies selectPolicy stabilizationWindowSeconds tolerance",
  HPAScalingPolicy: "periodSeconds type value",
  MetricSpec: "containerResource resource type",
  ContainerResourceMetricSource: "container name target",
  ResourceMetricSource: "name target",
  MetricTarget: "averageUtilization averageValue type",

  // Networking
  ServiceSpec: `allocateLoadBalancerNodePorts clusterIP clusterIPs externalName
    externalTrafficPolicy ipFamilies ipFamilyPolicy loadBalancerSourceRanges ports
    publishNotReadyAddresses selector sessionAffinity sessionAffinityConfig type`,
  ServicePort: "appProtocol name nodePort port protocol targetPort",
  SessionAffinityConfig: "clientIP",
  IngressSpec: "defaultBackend ingressClassName rules tls",
  IngressRule: "host http",
  HTTPIngressRuleValue: "paths",
  HTTPIngressPath: "backend path pathType",
  IngressBackend: "service",
  IngressServiceBackend: "name port",
  ServiceBackendPort: "name number",
  IngressTLS: "hosts secretName",
  IngressClassSpec: "controller",
  NetworkPolicySpec: "egress ingress podSelector policyTypes",
  NetworkPolicyEgressRule: "ports to",
  NetworkPolicyIngressRule: "from ports",
  NetworkPolicyPeer: "ipBlock namespaceSelector podSelector",
  NetworkPolicyPort: "endPort port protocol",
  IPBlock: "cidr except",

  // Storage and the cluster
  PersistentVolumeClaimSpec: "accessModes resources selector storageClassName volumeName",
  VolumeResourceRequirements: "requests",
  PersistentVolumeSpec: `accessModes capacity claimRef hostPath local mountOptions nfs nodeAffinity
    persistentVolumeReclaimPolicy storageClassName`,
  LocalVolumeSource: "path",
  VolumeNodeAffinity: "required",
  ObjectReference: "name namespace uid",
  StorageClass: "reclaimPolicy",
  NodeSpec: "unschedulable",
  ServiceAccount: "automountServiceAccountToken imagePullSecrets",
};

/** Fields that have no effect, but whose absence from Kvorum breaks no expectation. */
export const HARMLESS_FIELDS: FieldLists = {
  // No pod is preempted or kept away by a taint, and no volume is relabeled.
  PodSpec: "preemptionPolicy tolerations",
  PodSecurityContext: "seLinuxChangePolicy",
  // Resizing a pod is refused.
  Container: "resizePolicy",
  // Every class provisions a local volume without a size limit, on the node of its first pod.
  StorageClass: "allowVolumeExpansion provisioner volumeBindingMode",
  ObjectReference: "apiVersion fieldPath kind resourceVersion",
  ServiceAccount: "secrets",
};

/** Fields that validation refuses with any value. */
export const REFUSED_FIELDS: FieldLists = {
  PodSpec: "ephemeralContainers runtimeClassName",
  EnvVarSource: "fileKeyRef",
  IngressBackend: "resource",
  Volume: `awsElasticBlockStore azureDisk azureFile cephfs cinder csi ephemeral fc flexVolume flocker
    gcePersistentDisk gitRepo glusterfs image iscsi photonPersistentDisk portworxVolume quobyte rbd
    scaleIO storageos vsphereVolume`,
};

/** Values of fields without effect that describe what Kvorum does anyway, by `Struct.field`. */
export const MATCHING_VALUES: Readonly<Record<string, readonly unknown[]>> = {
  "ClientIPConfig.timeoutSeconds": [10_800],
  "JobSpec.podReplacementPolicy": ["TerminatingOrFailed"],
  "NamespaceSpec.finalizers": [["kubernetes"]],
  "PersistentVolumeClaimSpec.volumeMode": ["Filesystem"],
  "PersistentVolumeSpec.volumeMode": ["Filesystem"],
  "PodSpec.os": [{ name: "linux" }],
  "PodSpec.priority": [0],
  "PodSpec.schedulerName": ["default-scheduler"],
  "RollingUpdateStatefulSetStrategy.maxUnavailable": [1],
  "ServiceSpec.internalTrafficPolicy": ["Cluster"],
  "StatefulSetOrdinals.start": [0],
  "TopologySpreadConstraint.nodeAffinityPolicy": ["Honor"],
  "TopologySpreadConstraint.nodeTaintsPolicy": ["Ignore"],
  "VolumeMount.recursiveReadOnly": ["Disabled", "IfPossible"],
};

/** Returns the fields of some lists as `Struct.field`. */
export function toFieldSet(lists: FieldLists): ReadonlySet<string> {
  return new Set(
    Object.entries(lists).flatMap(([struct, names]) =>
      names.split(/\s+/).map((name) => `${struct}.${name}`),
    ),
  );
}
