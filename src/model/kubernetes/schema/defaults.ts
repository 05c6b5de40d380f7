import { getNestedField, isRecord } from "../../../lib/util/objects.ts";
import { DEFAULT_HPA_METRIC } from "../index.ts";
import { decodeObject } from "./decode.ts";
import { omitFields, toArrayOrEmpty, toObjectOrEmpty, type UnstructuredObject } from "./fields.ts";
import { getChildType, type StructType, type ValueType } from "./table.ts";

/**
 * Fills in the defaults of one struct. The defaults of nested structs are applied in a later step.
 */
type Defaulter = (value: UnstructuredObject) => UnstructuredObject;

const withDefaults =
  (defaults: UnstructuredObject): Defaulter =>
  (value) => ({ ...defaults, ...value });

const withFileMode = withDefaults({ defaultMode: 0o644 });
const withTcp = withDefaults({ protocol: "TCP" });
const RBAC_GROUP = "rbac.authorization.k8s.io";

/**
 * Maps struct names to functions that apply the Kubernetes 1.34 defaults that are missing from the
 * OpenAPI schemas.
 */
const DEFAULTERS: ReadonlyMap<string, Defaulter> = new Map(
  Object.entries<Defaulter>({
    Pod: defaultPod,
    PodSpec: defaultPodSpec,
    Container: (container) => ({
      imagePullPolicy: isLatest(container["image"]) ? "Always" : "IfNotPresent",
      terminationMessagePath: "/dev/termination-log",
      terminationMessagePolicy: "File",
      ...container,
    }),
    Probe: withDefaults({
      timeoutSeconds: 1,
      periodSeconds: 10,
      successThreshold: 1,
      failureThreshold: 3,
    }),
    HTTPGetAction: withDefaults({ path: "/", scheme: "HTTP" }),
    ObjectFieldSelector: withDefaults({ apiVersion: "v1" }),
    Volume: (volume) => (Object.keys(volume).length > 1 ? volume : { ...volume, emptyDir: {} }),
    ConfigMapVolumeSource: withFileMode,
    SecretVolumeSource: withFileMode,
    DownwardAPIVolumeSource: withFileMode,
    ProjectedVolumeSource: withFileMode,
    ServiceAccountTokenProjection: withDefaults({ expirationSeconds: 3600 }),

    CustomResourceDefinitionSpec: defaultDefinitionSpec,

    ReplicationController: defaultReplicationController,
    ReplicaSetSpec: withDefaults({ replicas: 1, template: {} }),
    DeploymentSpec: withDefaults({
      replicas: 1,
      revisionHistoryLimit: 10,
      progressDeadlineSeconds: 600,
    }),
    DeploymentStrategy: defaultStrategy,
    RollingUpdateDeployment: withDefaults({ maxSurge: "25%", maxUnavailable: "25%" }),
    DaemonSetSpec: withDefaults({ revisionHistoryLimit: 10 }),
    DaemonSetUpdateStrategy: defaultStrategy,
    RollingUpdateDaemonSet: withDefaults({ maxSurge: 0, maxUnavailable: 1 }),
    StatefulSetSpec: withDefaults({
      replicas: 1,
      revisionHistoryLimit: 10,
      podManagementPolicy: "OrderedReady",
      persistentVolumeClaimRetentionPolicy: {},
    }),
    StatefulSetUpdateStrategy: (strategy) =>
      strategy["type"] === undefined ? defaultStrategy(strategy) : strategy,
    RollingUpdateStatefulSetStrategy: withDefaults({ partition: 0 }),
    StatefulSetPersistentVolumeClaimRetentionPolicy: withDefaults({
      whenDeleted: "Retain",
      whenScaled: "Retain",
    }),
    Job: defaultJob,
    CronJobSpec: withDefaults({
      concurrencyPolicy: "Allow",
      suspend: false,
      successfulJobsHistoryLimit: 3,
      failedJobsHistoryLimit: 1,
    }),
    HorizontalPodAutoscalerSpec: withDefaults({ minReplicas: 1, metrics: [DEFAULT_HPA_METRIC] }),
    HorizontalPodAutoscalerBehavior: defaultScalingBehavior,

    LimitRangeItem: (item) => {
      if (item["type"] !== "Container") return item;
      const merge = (...keys: string[]) => Object.assign({}, ...keys.map((key) => item[key]));
      const defaultRequest = merge("min", "max", "default", "defaultRequest");
      return { ...item, default: merge("max", "default"), defaultRequest };
    },
    ServiceSpec: defaultServiceSpec,
    ServicePort: (port) => ({ targetPort: port["port"], ...port }),
    EndpointPort: withTcp,
    NetworkPolicyPort: withTcp,
    NetworkPolicySpec: (spec) => ({
      policyTypes: spec["egress"] === undefined ? ["Ingress"] : ["Ingress", "Egress"],
      ...spec,
    }),

    Namespace: (namespace) =>
      withLabels(namespace, {
        ...toObjectOrEmpty(getNestedField(namespace, "metadata.labels")),
        "kubernetes.io/metadata.name": getNestedField(namespace, "metadata.name") ?? "",
      }),
    Secret: defaultSecret,
    PersistentVolumeClaim: withDefaults({ apiVersion: "v1", kind: "PersistentVolumeClaim" }),
    PersistentVolumeClaimSpec: withDefaults({ volumeMode: "Filesystem" }),
    PersistentVolumeClaimStatus: withDefaults({ phase: "Pending" }),
    PersistentVolumeSpec: withDefaults({
      volumeMode: "Filesystem",
      persistentVolumeReclaimPolicy: "Retain",
    }),
    StorageClass: withDefaults({ reclaimPolicy: "Delete", volumeBindingMode: "Immediate" }),
    RoleRef: (role) => ({ ...role, apiGroup: role["apiGroup"] || RBAC_GROUP }),
    Subject: (subject) =>
      subject["kind"] === "ServiceAccount" ? subject : { apiGroup: RBAC_GROUP, ...subject },
  }),
);

/**
 * Returns an object in the form in which it is stored: canonical, with all defaults and without
 * unknown fields. It is idempotent. Throws as `decodeObject` does.
 */
export function normalizeObject(input: unknown, type: StructType): UnstructuredObject {
  if (type.decode !== undefined) return type.decode(input, false).value;
  const defaulted = applyDefaults(decodeObject(input, type).value, type);
  // Apply defaults a second time. The first pass can add a struct whose own defaults, from the
  // schema or from `DEFAULTERS`, are still missing.
  return toObjectOrEmpty(applyDefaults(decodeObject(defaulted, type).value, type));
}

function applyDefaults(value: unknown, type: ValueType | undefined): unknown {
  if (type?.kind === "list")
    return toArrayOrEmpty(value).map((item) => applyDefaults(item, type.item));
  if (type?.kind !== "struct" || !isRecord(value)) return value;
  const entries = Object.entries(DEFAULTERS.get(type.name)?.(value) ?? value);
  return Object.fromEntries(
    entries.map(([key, field]) => [key, applyDefaults(field, getChildType(type, key))]),
  );
}

function isLatest(image: unknown): boolean {
  const [name = "", digest] = String(image).split("@");
  const tag = /:([^:/]+)$/.exec(name)?.[1];
  return tag === "latest" || (tag === undefined && digest === undefined);
}

function defaultPodSpec(spec: UnstructuredObject): UnstructuredObject {
  const account = spec["serviceAccountName"] ?? spec["serviceAccount"];
  return {
    restartPolicy: "Always",
    terminationGracePeriodSeconds: 30,
    dnsPolicy: "ClusterFirst",
    schedulerName: "default-scheduler",
    securityContext: {},
    ...spec,
    ...(account !== undefined && { serviceAccountName: account, serviceAccount: account }),
  };
}

/** Sets the defaults that apply to pods but not to pod templates. */
function defaultPod(pod: UnstructuredObject): UnstructuredObject {
  const spec = toObjectOrEmpty(pod["spec"]);
  const lists = ["containers", "initContainers"]
    .filter((key) => spec[key] !== undefined)
    .map((key) => [
      key,
      toArrayOrEmpty(spec[key]).map((each) => defaultRequests(toObjectOrEmpty(each))),
    ]);
  const defaults = { enableServiceLinks: true, serviceAccount: "default" };
  return { ...pod, spec: { ...defaults, ...spec, ...Object.fromEntries(lists) } };
}

function defaultRequests(container: UnstructuredObject): UnstructuredObject {
  const resources = toObjectOrEmpty(container["resources"]);
  if (resources["limits"] === undefined) return container;
  const requests = {
    ...toObjectOrEmpty(resources["limits"]),
    ...toObjectOrEmpty(resources["requests"]),
  };
  return { ...container, resources: { ...resources, requests } };
}

function defaultStrategy(strategy: UnstructuredObject): UnstructuredObject {
  const { type = "RollingUpdate" } = strategy;
  return type === "RollingUpdate" ? { type, rollingUpdate: {}, ...strategy } : strategy;
}

function withLabels(object: UnstructuredObject, labels: unknown): UnstructuredObject {
  return { ...object, metadata: { ...toObjectOrEmpty(object["metadata"]), labels } };
}

/** Copies the pod template's labels to the workload if the workload has no labels. */
function inheritTemplateLabels(object: UnstructuredObject): UnstructuredObject {
  const labels = getNestedField(object, "spec.template.metadata.labels");
  const hasLabels = getNestedField(object, "metadata.labels") !== undefined;
  return hasLabels || labels === undefined ? object : withLabels(object, labels);
}

function defaultReplicationController(controller: UnstructuredObject): UnstructuredObject {
  const selector = getNestedField(controller, "spec.template.metadata.labels");
  const defaults = { template: {}, ...(selector !== undefined && { selector }) };
  const spec = { ...defaults, ...toObjectOrEmpty(controller["spec"]) };
  return inheritTemplateLabels({ ...controller, spec });
}

function defaultJob(job: UnstructuredObject): UnstructuredObject {
  const spec = toObjectOrEmpty(job["spec"]);
  const defaults = {
    ...(spec["parallelism"] === undefined && { parallelism: 1, completions: 1 }),
    backoffLimit: 6,
    completionMode: "NonIndexed",
    manualSelector: false,
    suspend: false,
    podReplacementPolicy: spec["podFailurePolicy"] === undefined ? "TerminatingOrFailed" : "Failed",
  };
  return inheritTemplateLabels({ ...job, spec: { ...defaults, ...spec } });
}

function defaultDefinitionSpec(spec: UnstructuredObject): UnstructuredObject {
  const names = toObjectOrEmpty(spec["names"]);
  const kind = String(names["kind"] ?? "");
  const derived = kind !== "" && { singular: kind.toLowerCase(), listKind: `${kind}List` };
  return { conversion: { strategy: "None" }, ...spec, names: { ...derived, ...names } };
}

function defaultServiceSpec(spec: UnstructuredObject): UnstructuredObject {
  const { type = "ClusterIP" } = spec;
  const isExposed = type === "NodePort" || type === "LoadBalancer";
  return {
    type,
    sessionAffinity: "None",
    ...(spec["sessionAffinity"] === "ClientIP" && {
      sessionAffinityConfig: { clientIP: { timeoutSeconds: 10_800 } },
    }),
    ...(type !== "ExternalName" && { internalTrafficPolicy: "Cluster" }),
    ...(isExposed && { externalTrafficPolicy: "Cluster" }),
    ...(type === "LoadBalancer" && { allocateLoadBalancerNodePorts: true }),
    ...spec,
  };
}

/** Moves the write-only `stringData` into `data`. */
function defaultSecret(secret: UnstructuredObject): UnstructuredObject {
  const encoded = Object.entries(toObjectOrEmpty(secret["stringData"])).map(([key, text]) => [
    key,
    Buffer.from(String(text)).toString("base64"),
  ]);
  return {
    type: "Opaque",
    ...omitFields(secret, "stringData"),
    ...(encoded.length > 0 && {
      data: { ...toObjectOrEmpty(secret["data"]), ...Object.fromEntries(encoded) },
    }),
  };
}

function defaultScalingBehavior({ scaleUp, scaleDown }: UnstructuredObject): UnstructuredObject {
  const percent = { type: "Percent", value: 100, periodSeconds: 15 };
  const pods = { type: "Pods", value: 4, periodSeconds: 15 };
  return {
    scaleUp: {
      stabilizationWindowSeconds: 0,
      selectPolicy: "Max",
      policies: [pods, percent],
      ...toObjectOrEmpty(scaleUp),
    },
    scaleDown: { selectPolicy: "Max", policies: [percent], ...toObjectOrEmpty(scaleDown) },
  };
}
