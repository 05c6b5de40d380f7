import { getNestedField } from "../../../../lib/util/objects.ts";
import {
  type HpaMetric,
  type HpaStatus,
  type Job,
  type Kind,
  type KubeObjectOfKind,
  listHpaMetrics,
  parseTime,
  type ResourceQuota,
} from "../../../../model/kubernetes/index.ts";
import { toObjectOrEmpty } from "../../../../model/kubernetes/schema/index.ts";
import {
  AGE_COLUMN,
  buildPodTemplateColumns,
  createFieldCell,
  defineColumn,
  describeSelector,
  EMPTY_CELL_TEXT,
  formatAge,
  formatDuration,
  formatTruncatedList,
  NAME_COLUMN,
  type TableColumn,
} from "./columns.ts";
import { POD_COLUMNS } from "./pods.ts";

export type ColumnsByKind = { readonly [K in Kind]?: readonly TableColumn<KubeObjectOfKind<K>>[] };

const READY = defineColumn<unknown>(
  "Ready",
  (object) =>
    `${getNestedField(object, "status.readyReplicas") ?? 0}/${getNestedField(object, "spec.replicas")}`,
);
const REPLICA_COLUMNS = [
  NAME_COLUMN,
  defineColumn("Desired", createFieldCell("spec.replicas", 0)),
  defineColumn("Current", createFieldCell("status.replicas", 0)),
  defineColumn("Ready", createFieldCell("status.readyReplicas", 0)),
  AGE_COLUMN,
];
const TEMPLATE_COLUMNS = buildPodTemplateColumns<
  KubeObjectOfKind<"Deployment" | "ReplicaSet" | "DaemonSet" | "StatefulSet" | "Job">
>(({ spec }) => spec);

export const WORKLOAD_COLUMNS: ColumnsByKind = {
  Pod: POD_COLUMNS,
  Deployment: [
    NAME_COLUMN,
    READY,
    defineColumn("Up-to-date", createFieldCell("status.updatedReplicas", 0)),
    defineColumn("Available", createFieldCell("status.availableReplicas", 0)),
    AGE_COLUMN,
    ...TEMPLATE_COLUMNS,
  ],
  ReplicaSet: [...REPLICA_COLUMNS, ...TEMPLATE_COLUMNS],
  ReplicationController: [
    ...REPLICA_COLUMNS,
    ...buildPodTemplateColumns<KubeObjectOfKind<"ReplicationController">>(({ spec }) => ({
      template: spec.template,
      selector: { matchLabels: spec.selector },
    })),
  ],
  StatefulSet: [NAME_COLUMN, READY, AGE_COLUMN, ...TEMPLATE_COLUMNS.slice(0, 2)],
  DaemonSet: [
    NAME_COLUMN,
    defineColumn("Desired", createFieldCell("status.desiredNumberScheduled", 0)),
    defineColumn("Current", createFieldCell("status.currentNumberScheduled", 0)),
    defineColumn("Ready", createFieldCell("status.numberReady", 0)),
    defineColumn("Up-to-date", createFieldCell("status.updatedNumberScheduled", 0)),
    defineColumn("Available", createFieldCell("status.numberAvailable", 0)),
    defineColumn("Node Selector", ({ spec }) =>
      describeSelector({ matchLabels: spec.template.spec.nodeSelector ?? {} }),
    ),
    AGE_COLUMN,
    ...TEMPLATE_COLUMNS,
  ],
  Job: [
    NAME_COLUMN,
    defineColumn("Status", describeJobStatus),
    defineColumn("Completions", describeCompletions),
    defineColumn("Duration", ({ status: { startTime, completionTime } = {} }, now) => {
      const end = completionTime === undefined ? now : parseTime(completionTime);
      return startTime === undefined ? "" : formatDuration(end - parseTime(startTime));
    }),
    AGE_COLUMN,
    ...TEMPLATE_COLUMNS,
  ],
  CronJob: [
    NAME_COLUMN,
    defineColumn("Schedule", createFieldCell("spec.schedule")),
    defineColumn("Timezone", createFieldCell("spec.timeZone", EMPTY_CELL_TEXT)),
    defineColumn("Suspend", ({ spec }) => (spec.suspend ? "True" : "False")),
    defineColumn("Active", ({ status }) => status?.active?.length ?? 0),
    defineColumn("Last Schedule", ({ status }, now) =>
      status?.lastScheduleTime === undefined
        ? EMPTY_CELL_TEXT
        : formatAge(status.lastScheduleTime, now),
    ),
    AGE_COLUMN,
    ...buildPodTemplateColumns<KubeObjectOfKind<"CronJob">>(({ spec }) => spec.jobTemplate.spec),
  ],
  ControllerRevision: [
    NAME_COLUMN,
    defineColumn("Controller", ({ metadata }) => {
      const owner = metadata.ownerReferences?.find(({ controller }) => controller);
      return owner === undefined
        ? EMPTY_CELL_TEXT
        : `${owner.kind.toLowerCase()}.apps/${owner.name}`;
    }),
    defineColumn("Revision", createFieldCell("revision", 0)),
    AGE_COLUMN,
  ],
  PodDisruptionBudget: [
    NAME_COLUMN,
    defineColumn("Min Available", createFieldCell("spec.minAvailable", "N/A")),
    defineColumn("Max Unavailable", createFieldCell("spec.maxUnavailable", "N/A")),
    defineColumn("Allowed Disruptions", createFieldCell("status.disruptionsAllowed", 0)),
    AGE_COLUMN,
  ],
  ResourceQuota: [
    NAME_COLUMN,
    defineColumn("Request", ({ status }) => formatQuotaUsage(status, false)),
    defineColumn("Limit", ({ status }) => formatQuotaUsage(status, true)),
    AGE_COLUMN,
  ],
  HorizontalPodAutoscaler: [
    NAME_COLUMN,
    defineColumn("Reference", (object) => {
      const { kind, name } = toObjectOrEmpty(getNestedField(object, "spec.scaleTargetRef"));
      return `${kind}/${name}`;
    }),
    defineColumn("Targets", ({ spec, status }) =>
      formatTruncatedList(
        listHpaMetrics(spec).map((metric) => describeMetric(metric, status)),
        EMPTY_CELL_TEXT,
        ", ",
      ),
    ),
    defineColumn("MinPods", createFieldCell("spec.minReplicas", 1)),
    defineColumn("MaxPods", createFieldCell("spec.maxReplicas", 0)),
    defineColumn("Replicas", createFieldCell("status.currentReplicas", 0)),
    AGE_COLUMN,
  ],
};

function describeJobStatus({ metadata, status }: Job): string {
  const isTrue = (type: string): boolean =>
    status?.conditions?.some((each) => each.type === type && each.status === "True") ?? false;
  const ended = ["Complete", "Failed"].find(isTrue);
  if (ended === undefined && metadata.deletionTimestamp !== undefined) return "Terminating";
  return ended ?? ["Suspended", "FailureTarget", "SuccessCriteriaMet"].find(isTrue) ?? "Running";
}

function describeCompletions({ spec: { completions, parallelism = 1 }, status }: Job): string {
  const total = completions ?? (parallelism > 1 ? `1 of ${parallelism}` : 1);
  return `${status?.succeeded ?? 0}/${total}`;
}

function describeMetric(metric: HpaMetric, status: HpaStatus | undefined): string {
  const [source] = Object.values(toObjectOrEmpty(metric)).filter(
    (value) => typeof value === "object",
  );
  const { averageUtilization, averageValue, value } = toObjectOrEmpty(
    getNestedField(source, "target"),
  );
  const target =
    averageUtilization === undefined ? (averageValue ?? value) : `${averageUtilization}%`;
  const name = getNestedField(source, "name");
  const current = status?.currentMetrics
    ?.map(({ resource, containerResource }) => resource ?? containerResource)
    .find(
      (one) => one?.name === name && one?.container === getNestedField(source, "container"),
    )?.current;
  const percent =
    current?.averageUtilization === undefined ? undefined : `${current.averageUtilization}%`;
  const usage = averageUtilization === undefined ? current?.averageValue : percent;
  return `${name === undefined ? "" : `${name}: `}${usage ?? "<unknown>"}/${target}`;
}

function formatQuotaUsage(status: ResourceQuota["status"], showsLimits: boolean): string {
  return Object.entries(status?.hard ?? {})
    .filter(([name]) => name.startsWith("limits.") === showsLimits)
    .map(([name, hard]) => `${name}: ${status?.used?.[name] ?? 0}/${hard}`)
    .sort()
    .join(", ");
}
