import {
  DEFAULT_CLASS_ANNOTATION,
  getOwn,
  type KubeObject,
  type Node,
  type ObjectReference,
} from "../../../model/kubernetes/index.ts";
import { asFields, asList, getPath } from "../../../model/kubernetes/schema/index.ts";
import { AGE, type Column, column, field, formatAge, NAME, NONE, wide } from "./columns.ts";
import type { ColumnsByKind } from "./workloads.ts";

const ROLE_LABEL = "node-role.kubernetes.io/";
const ACCESS_MODES = {
  ReadWriteOnce: "RWO",
  ReadOnlyMany: "ROX",
  ReadWriteMany: "RWX",
  ReadWriteOncePod: "RWOP",
};
const PHASE = column<KubeObject>("Status", (object) =>
  object.metadata.deletionTimestamp === undefined
    ? String(getPath(object, "status.phase") ?? "")
    : "Terminating",
);
const STORAGE_CLASS_COLUMNS = [
  column("StorageClass", field("spec.storageClassName")),
  column("VolumeAttributesClass", field("spec.volumeAttributesClassName", "<unset>")),
];
const VOLUME_MODE = wide("VolumeMode", field("spec.volumeMode", "<unset>"));
const BINDING_COLUMNS: readonly Column<KubeObject>[] = [
  NAME,
  column(
    "Role",
    (object) => `${getPath(object, "roleRef.kind")}/${getPath(object, "roleRef.name")}`,
  ),
  AGE,
  wide("Users", (object) => listSubjects(object, "User")),
  wide("Groups", (object) => listSubjects(object, "Group")),
  wide("ServiceAccounts", (object) => listSubjects(object, "ServiceAccount")),
];

export const CLUSTER_COLUMNS: ColumnsByKind = {
  Namespace: [NAME, PHASE, AGE],
  Node: [
    NAME,
    column("Status", describeNodeStatus),
    column("Roles", ({ metadata: { labels = {} } }) => {
      const keys = Object.keys(labels).filter((key) => key.startsWith(ROLE_LABEL));
      return (
        keys
          .map((key) => key.slice(ROLE_LABEL.length))
          .sort()
          .join(",") || NONE
      );
    }),
    AGE,
    column("Version", field("status.nodeInfo.kubeletVersion")),
    wide("Internal-IP", (node) => findAddress(node, "InternalIP")),
    wide("External-IP", (node) => findAddress(node, "ExternalIP")),
    wide("OS-Image", field("status.nodeInfo.osImage", "<unknown>")),
    wide("Kernel-Version", field("status.nodeInfo.kernelVersion", "<unknown>")),
    wide("Container-Runtime", field("status.nodeInfo.containerRuntimeVersion", "<unknown>")),
  ],
  Event: [
    column("Last Seen", (event, now) =>
      formatAge(event.lastTimestamp ?? event.firstTimestamp ?? event.eventTime, now),
    ),
    column("Type", field("type")),
    column("Reason", field("reason")),
    column("Object", ({ involvedObject: { kind = "", name } }) => `${kind.toLowerCase()}/${name}`),
    wide("Subobject", field("involvedObject.fieldPath")),
    wide("Source", ({ source, reportingComponent }) =>
      [source?.component ?? reportingComponent, source?.host].filter(Boolean).join(", "),
    ),
    column("Message", ({ message = "" }) => message.trim()),
    wide("First Seen", (event, now) => formatAge(event.firstTimestamp ?? event.eventTime, now)),
    wide("Count", field("count", 1)),
    { ...NAME, isWide: true },
  ],
  ConfigMap: [
    NAME,
    column("Data", ({ data, binaryData }) => Object.keys({ ...data, ...binaryData }).length),
    AGE,
  ],
  Secret: [
    NAME,
    column("Type", field("type")),
    column("Data", ({ data = {} }) => Object.keys(data).length),
    AGE,
  ],
  ServiceAccount: [NAME, column("Secrets", ({ secrets = [] }) => secrets.length), AGE],
  PersistentVolumeClaim: [
    NAME,
    PHASE,
    column("Volume", field("spec.volumeName")),
    column("Capacity", field("status.capacity.storage")),
    column("Access Modes", ({ status }) => describeAccessModes(status?.accessModes)),
    ...STORAGE_CLASS_COLUMNS,
    AGE,
    VOLUME_MODE,
  ],
  PersistentVolume: [
    NAME,
    column("Capacity", field("spec.capacity.storage")),
    column("Access Modes", ({ spec }) => describeAccessModes(spec.accessModes)),
    column("Reclaim Policy", field("spec.persistentVolumeReclaimPolicy")),
    PHASE,
    column("Claim", ({ spec }) => (spec.claimRef === undefined ? "" : qualifyName(spec.claimRef))),
    ...STORAGE_CLASS_COLUMNS,
    column("Reason", field("status.reason")),
    AGE,
    VOLUME_MODE,
  ],
  StorageClass: [
    column("Name", ({ metadata: { name, annotations } }) =>
      getOwn(annotations, DEFAULT_CLASS_ANNOTATION) === "true" ? `${name} (default)` : name,
    ),
    column("Provisioner", field("provisioner")),
    column("ReclaimPolicy", field("reclaimPolicy", "Delete")),
    column("VolumeBindingMode", field("volumeBindingMode", "Immediate")),
    column("AllowVolumeExpansion", field("allowVolumeExpansion", false)),
    AGE,
  ],
  Lease: [NAME, column("Holder", field("spec.holderIdentity")), AGE],
  PriorityClass: [
    NAME,
    column("Value", field("value", 0)),
    column("Global-Default", field("globalDefault", false)),
    AGE,
    column("PreemptionPolicy", field("preemptionPolicy", "PreemptLowerPriority")),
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
  return status?.addresses?.find((address) => address.type === type)?.address ?? NONE;
}

function describeAccessModes(modes: readonly string[] = []): string {
  return modes.map((mode) => getOwn(ACCESS_MODES, mode) ?? mode).join(",");
}

function qualifyName({ namespace, name = "" }: ObjectReference): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

function listSubjects(binding: KubeObject, kind: string): string {
  const subjects: readonly ObjectReference[] = asList(getPath(binding, "subjects")).map(asFields);
  return subjects
    .filter((subject) => subject.kind === kind)
    .map(qualifyName)
    .join(", ");
}
