import { getNestedField, getOwnEntry } from "../../../../lib/util/objects.ts";
import {
  DEFAULT_CLASS_ANNOTATION,
  type KubeObject,
  type Node,
  type ObjectReference,
} from "../../../../model/kubernetes/index.ts";
import { toArrayOrEmpty, toObjectOrEmpty } from "../../../../model/kubernetes/schema/index.ts";
import {
  AGE_COLUMN,
  createFieldCell,
  defineColumn,
  defineWideColumn,
  EMPTY_CELL_TEXT,
  formatAge,
  NAME_COLUMN,
  type TableColumn,
} from "./columns.ts";
import type { ColumnsByKind } from "./workloads.ts";

const ROLE_LABEL = "node-role.kubernetes.io/";
const ACCESS_MODES = {
  ReadWriteOnce: "RWO",
  ReadOnlyMany: "ROX",
  ReadWriteMany: "RWX",
  ReadWriteOncePod: "RWOP",
};
const PHASE = defineColumn<KubeObject>("Status", (object) =>
  object.metadata.deletionTimestamp === undefined
    ? String(getNestedField(object, "status.phase") ?? "")
    : "Terminating",
);
const STORAGE_CLASS_COLUMNS = [
  defineColumn("StorageClass", createFieldCell("spec.storageClassName")),
  defineColumn(
    "VolumeAttributesClass",
    createFieldCell("spec.volumeAttributesClassName", "<unset>"),
  ),
];
const VOLUME_MODE = defineWideColumn("VolumeMode", createFieldCell("spec.volumeMode", "<unset>"));
const BINDING_COLUMNS: readonly TableColumn<KubeObject>[] = [
  NAME_COLUMN,
  defineColumn(
    "Role",
    (object) =>
      `${getNestedField(object, "roleRef.kind")}/${getNestedField(object, "roleRef.name")}`,
  ),
  AGE_COLUMN,
  defineWideColumn("Users", (object) => listSubjects(object, "User")),
  defineWideColumn("Groups", (object) => listSubjects(object, "Group")),
  defineWideColumn("ServiceAccounts", (object) => listSubjects(object, "ServiceAccount")),
];

export const CLUSTER_COLUMNS: ColumnsByKind = {
  Namespace: [NAME_COLUMN, PHASE, AGE_COLUMN],
  Node: [
    NAME_COLUMN,
    defineColumn("Status", describeNodeStatus),
    defineColumn("Roles", ({ metadata: { labels = {} } }) => {
      const keys = Object.keys(labels).filter((key) => key.startsWith(ROLE_LABEL));
      return (
        keys
          .map((key) => key.slice(ROLE_LABEL.length))
          .sort()
          .join(",") || EMPTY_CELL_TEXT
      );
    }),
    AGE_COLUMN,
    defineColumn("Version", createFieldCell("status.nodeInfo.kubeletVersion")),
    defineWideColumn("Internal-IP", (node) => findAddress(node, "InternalIP")),
    defineWideColumn("External-IP", (node) => findAddress(node, "ExternalIP")),
    defineWideColumn("OS-Image", createFieldCell("status.nodeInfo.osImage", "<unknown>")),
    defineWideColumn(
      "Kernel-Version",
      createFieldCell("status.nodeInfo.kernelVersion", "<unknown>"),
    ),
    defineWideColumn(
      "Container-Runtime",
      createFieldCell("status.nodeInfo.containerRuntimeVersion", "<unknown>"),
    ),
  ],
  Event: [
    defineColumn("Last Seen", (event, now) =>
      formatAge(event.lastTimestamp ?? event.firstTimestamp ?? event.eventTime, now),
    ),
    defineColumn("Type", createFieldCell("type")),
    defineColumn("Reason", createFieldCell("reason")),
    defineColumn(
      "Object",
      ({ involvedObject: { kind = "", name } }) => `${kind.toLowerCase()}/${name}`,
    ),
    defineWideColumn("Subobject", createFieldCell("involvedObject.fieldPath")),
    defineWideColumn("Source", ({ source, reportingComponent }) =>
      [source?.component ?? reportingComponent, source?.host].filter(Boolean).join(", "),
    ),
    defineColumn("Message", ({ message = "" }) => message.trim()),
    defineWideColumn("First Seen", (event, now) =>
      formatAge(event.firstTimestamp ?? event.eventTime, now),
    ),
    defineWideColumn("Count", createFieldCell("count", 1)),
    { ...NAME_COLUMN, isWide: true },
  ],
  ConfigMap: [
    NAME_COLUMN,
    defineColumn("Data", ({ data, binaryData }) => Object.keys({ ...data, ...binaryData }).length),
    AGE_COLUMN,
  ],
  Secret: [
    NAME_COLUMN,
    defineColumn("Type", createFieldCell("type")),
    defineColumn("Data", ({ data = {} }) => Object.keys(data).length),
    AGE_COLUMN,
  ],
  ServiceAccount: [
    NAME_COLUMN,
    defineColumn("Secrets", ({ secrets = [] }) => secrets.length),
    AGE_COLUMN,
  ],
  PersistentVolumeClaim: [
    NAME_COLUMN,
    PHASE,
    defineColumn("Volume", createFieldCell("spec.volumeName")),
    defineColumn("Capacity", createFieldCell("status.capacity.storage")),
    defineColumn("Access Modes", ({ status }) => describeAccessModes(status?.accessModes)),
    ...STORAGE_CLASS_COLUMNS,
    AGE_COLUMN,
    VOLUME_MODE,
  ],
  PersistentVolume: [
    NAME_COLUMN,
    defineColumn("Capacity", createFieldCell("spec.capacity.storage")),
    defineColumn("Access Modes", ({ spec }) => describeAccessModes(spec.accessModes)),
    defineColumn("Reclaim Policy", createFieldCell("spec.persistentVolumeReclaimPolicy")),
    PHASE,
    defineColumn("Claim", ({ spec }) =>
      spec.claimRef === undefined ? "" : qualifyName(spec.claimRef),
    ),
    ...STORAGE_CLASS_COLUMNS,
    defineColumn("Reason", createFieldCell("status.reason")),
    AGE_COLUMN,
    VOLUME_MODE,
  ],
  StorageClass: [
    defineColumn("Name", ({ metadata: { name, annotations } }) =>
      getOwnEntry(annotations, DEFAULT_CLASS_ANNOTATION) === "true" ? `${name} (default)` : name,
    ),
    defineColumn("Provisioner", createFieldCell("provisioner")),
    defineColumn("ReclaimPolicy", createFieldCell("reclaimPolicy", "Delete")),
    defineColumn("VolumeBindingMode", createFieldCell("volumeBindingMode", "Immediate")),
    defineColumn("AllowVolumeExpansion", createFieldCell("allowVolumeExpansion", false)),
    AGE_COLUMN,
  ],
  Lease: [NAME_COLUMN, defineColumn("Holder", createFieldCell("spec.holderIdentity")), AGE_COLUMN],
  PriorityClass: [
    NAME_COLUMN,
    defineColumn("Value", createFieldCell("value", 0)),
    defineColumn("Global-Default", createFieldCell("globalDefault", false)),
    AGE_COLUMN,
    defineColumn("PreemptionPolicy", createFieldCell("preemptionPolicy", "PreemptLowerPriority")),
  ],
  RoleBinding: BINDING_COLUMNS,
  ClusterRoleBinding: BINDING_COLUMNS,
};

function describeNodeStatus({ spec, status }: Node): string {
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  const known = ready?.status === "True" ? "Ready" : "NotReady";
  return `${ready === undefined ? "Unknown" : known}${spec?.unschedulable ? ",SchedulingDisabled" : ""}`;
}

function findAddress({ status }: Node, type: string): string {
  return status?.addresses?.find((address) => address.type === type)?.address ?? EMPTY_CELL_TEXT;
}

function describeAccessModes(modes: readonly string[] = []): string {
  return modes.map((mode) => getOwnEntry(ACCESS_MODES, mode) ?? mode).join(",");
}

function qualifyName({ namespace, name = "" }: ObjectReference): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

function listSubjects(binding: KubeObject, kind: string): string {
  const subjects: readonly ObjectReference[] = toArrayOrEmpty(
    getNestedField(binding, "subjects"),
  ).map(toObjectOrEmpty);
  return subjects
    .filter((subject) => subject.kind === kind)
    .map(qualifyName)
    .join(", ");
}
