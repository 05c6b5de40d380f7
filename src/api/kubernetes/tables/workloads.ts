import {
  type HpaMetric,
  type HpaStatus,
  type Job,
  type Kind,
  listHpaMetrics,
  type ObjectOf,
  parseTime,
} from "../../../model/kubernetes/index.ts";
import { asFields, getPath } from "../../../model/kubernetes/schema/index.ts";
import {
  AGE,
  abbreviate,
  type Column,
  column,
  describeSelector,
  field,
  formatAge,
  formatDuration,
  NAME,
  NONE,
  templateColumns,
} from "./columns.ts";
import { POD_COLUMNS } from "./pods.ts";

export type ColumnsByKind = { readonly [K in Kind]?: readonly Column<ObjectOf<K>>[] };

const READY = column<unknown>(
  "Ready",
  (object) => `${getPath(object, "status.readyReplicas") ?? 0}/${getPath(object, "spec.replicas")}`,
);
const REPLICA_COLUMNS = [
  NAME,
  column("Desired", field("spec.replicas", 0)),
  column("Current", field("status.replicas", 0)),
  column("Ready", field("status.readyReplicas", 0)),
  AGE,
];
const TEMPLATE_COLUMNS = templateColumns<
  ObjectOf<"Deployment" | "ReplicaSet" | "DaemonSet" | "StatefulSet" | "Job">
>(({ spec }) => spec);

export const WORKLOAD_COLUMNS: ColumnsByKind = {
  Pod: POD_COLUMNS,
  Deployment: [
    NAME,
    READY,
    column("Up-to-date", field("status.updatedReplicas", 0)),
    column("Available", field("status.availableReplicas", 0)),
    AGE,
    ...TEMPLATE_COLUMNS,
  ],
  ReplicaSet: [...REPLICA_COLUMNS, ...TEMPLATE_COLUMNS],
  ReplicationController: [
    ...REPLICA_COLUMNS,
    ...templateColumns<ObjectOf<"ReplicationController">>(({ spec }) => ({
      template: spec.template,
      selector: { matchLabels: spec.selector },
    })),
  ],
  StatefulSet: [NAME, READY, AGE, ...TEMPLATE_COLUMNS.slice(0, 2)],
  DaemonSet: [
    NAME,
    column("Desired", field("status.desiredNumberScheduled", 0)),
    column("Current", field("status.currentNumberScheduled", 0)),
    column("Ready", field("status.numberReady", 0)),
    column("Up-to-date", field("status.updatedNumberScheduled", 0)),
    column("Available", field("status.numberAvailable", 0)),
    column("Node Selector", ({ spec }) =>
      describeSelector({ matchLabels: spec.template.spec.nodeSelector ?? {} }),
    ),
    AGE,
    ...TEMPLATE_COLUMNS,
  ],
  Job: [
    NAME,
    column("Status", describeJobStatus),
    column("Completions", describeCompletions),
    column("Duration", ({ status: { startTime, completionTime } = {} }, now) => {
      const end = completionTime === undefined ? now : parseTime(completionTime);
      return startTime === undefined ? "" : formatDuration(end - parseTime(startTime));
    }),
    AGE,
    ...TEMPLATE_COLUMNS,
  ],
  CronJob: [
    NAME,
    column("Schedule", field("spec.schedule")),
    column("Timezone", field("spec.timeZone", NONE)),
    column("Suspend", ({ spec }) => (spec.suspend ? "True" : "False")),
    column("Active", ({ status }) => status?.active?.length ?? 0),
    column("Last Schedule", ({ status }, now) =>
      status?.lastScheduleTime === undefined ? NONE : formatAge(status.lastScheduleTime, now),
    ),
    AGE,
    ...templateColumns<ObjectOf<"CronJob">>(({ spec }) => spec.jobTemplate.spec),
  ],
  ControllerRevision: [
    NAME,
    column("Controller", ({ metadata }) => {
      const owner = metadata.ownerReferences?.find(({ controller }) => controller);
      return owner === undefined ? NONE : `${owner.kind.toLowerCase()}.apps/${owner.name}`;
    }),
    column("Revision", field("revision", 0)),
    AGE,
  ],
  PodDisruptionBudget: [
    NAME,
    column("Min Available", field("spec.minAvailable", "N/A")),
    column("Max Unavailable", field("spec.maxUnavailable", "N/A")),
    column("Allowed Disruptions", field("status.disruptionsAllowed", 0)),
    AGE,
  ],
  HorizontalPodAutoscaler: [
    NAME,
    column("Reference", (object) => {
      const { kind, name } = asFields(getPath(object, "spec.scaleTargetRef"));
      return `${kind}/${name}`;
    }),
    column("Targets", ({ spec, status }) =>
      abbreviate(
        listHpaMetrics(spec).map((metric) => describeMetric(metric, status)),
        NONE,
        ", ",
      ),
    ),
    column("MinPods", field("spec.minReplicas", 1)),
    column("MaxPods", field("spec.maxReplicas", 0)),
    column("Replicas", field("status.currentReplicas", 0)),
    AGE,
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
  const [source] = Object.values(asFields(metric)).filter((value) => typeof value === "object");
  const { averageUtilization, averageValue, value } = asFields(getPath(source, "target"));
  const target =
    averageUtilization === undefined ? (averageValue ?? value) : `${averageUtilization}%`;
  const name = getPath(source, "name");
  const current = status?.currentMetrics
    ?.map(({ resource, containerResource }) => resource ?? containerResource)
    .find((one) => one?.name === name && one?.container === getPath(source, "container"))?.current;
  const percent =
    current?.averageUtilization === undefined ? undefined : `${current.averageUtilization}%`;
  const usage = averageUtilization === undefined ? current?.averageValue : percent;
  return `${name === undefined ? "" : `${name}: `}${usage ?? "<unknown>"}/${target}`;
}
