// Declares where a restore takes each field of the merged tables from. Desired state comes from the
// backup. Facts about machines and disks do not, because a restore cannot rewind them.
import type { ObjectRow } from "../../../../model/index.ts";
import type {
  ClusterRow,
  NetworkRow,
  NodeRow,
  ServiceRow,
  VolumeRow,
} from "../../../../model/workload/index.ts";

/** With `merged`, the table's merge function computes the field from both states. */
type FieldSource = "backup" | "current" | "merged";

export type FieldSources<Row, Source = FieldSource> = {
  readonly [Field in Exclude<keyof Row, keyof ObjectRow>]: Source;
};

/** Field sources for rows from the backup. Keeping a current value requires a merge function. */
type BackupFieldSources<Row> = FieldSources<Row, "backup" | "merged">;

/** Keys stay current because agents store them. Address pools are restored with their networks. */
export const CLUSTER_FIELDS: FieldSources<ClusterRow> = {
  spec: "merged",
  kubernetes: "merged",
  defaultAddressPools: "backup",
  subnetSize: "backup",
  joinSecrets: "current",
  authority: "current",
  agentAuthority: "current",
  rotation: "current",
  dataPathPort: "current",
  unlockKey: "current",
  removedAgents: "current",
  rejoinedAgents: "current",
  exposed: "current",
  origin: "merged",
  aclHistory: "merged",
  undo: "merged",
  retainedBindings: "current",
  restricted: "current",
  acmeAccountKey: "current",
  taskKey: "merged",
};

/** Only the labels and availability in the spec are desired state. */
export const NODE_FIELDS: FieldSources<NodeRow> = {
  spec: "merged",
  changedOn: "current",
  agentName: "current",
  agentId: "current",
  observedRole: "current",
  wasManager: "current",
  managerAddress: "current",
  tunnelKey: "current",
  issuer: "current",
  description: "current",
  inventory: "current",
  status: "current",
};

/** Containers stay attached only on nodes that are still members. */
export const NETWORK_FIELDS: BackupFieldSources<NetworkRow> = {
  spec: "backup",
  ipam: "backup",
  driverOptions: "backup",
  containers: "merged",
};

/** The merged fields describe disks and backup repositories, which a restore does not change. */
export const VOLUME_FIELDS: BackupFieldSources<VolumeRow> = {
  service: "backup",
  removing: "backup",
  spec: "merged",
  binding: "merged",
  data: "merged",
  directoryId: "merged",
  slots: "merged",
  previousClaim: "backup",
  generation: "merged",
  staleCopies: "merged",
  hold: "merged",
  backup: "merged",
  transfer: "merged",
};

/** The merged fields record which volumes each slot uses, and on which node. */
export const SERVICE_FIELDS: BackupFieldSources<ServiceRow> = {
  spec: "backup",
  specIndex: "backup",
  changedOn: "backup",
  previousSpec: "backup",
  previousSpecIndex: "backup",
  endpoint: "backup",
  updateStatus: "backup",
  job: "backup",
  versions: "backup",
  successors: "backup",
  health: "backup",
  rebalanceAt: "backup",
  promotedIndex: "backup",
  searchedPaths: "backup",
  lastAutoscale: "backup",
  yieldsTo: "backup",
  volumeBindings: "merged",
  imageVolumes: "merged",
  adoptedVolumes: "merged",
};

/** Returns a current row with the backup's values in the fields that are declared as `backup`. */
export function rewindFields<Row extends ObjectRow>(
  sources: FieldSources<Row>,
  current: Row,
  backup: Row,
): Row {
  const fields = Object.keys(sources) as (keyof FieldSources<Row>)[];
  const rewound = fields.filter((field) => sources[field] === "backup");
  return { ...current, ...Object.fromEntries(rewound.map((field) => [field, backup[field]])) };
}
