import type { PageStream } from "../../lib/util/page-stream.ts";
import type { VolumeDataReport } from "./backup/accepted-data.ts";
import type {
  ClusterRow,
  ConfigRow,
  NetworkRow,
  NodeDescription,
  NodeRole,
  SecretRow,
  TaskRow,
  TaskStatus,
  VolumeInventory,
  VolumeRow,
} from "./rows.ts";
import type { Labels } from "./spec.ts";
import type { VolumeDirectoryReport, VolumeRequest, VolumeVerdict } from "./volume-records.ts";

/** A cluster-level Docker Engine API request, which an agent forwards to the leader. */
export interface EngineRequest {
  readonly method: string;
  /** The path without the version prefix, such as `/services/create`. */
  readonly path: string;
  /** The query string without the leading question mark. */
  readonly query: string;
  /** The API version, such as `1.41`. */
  readonly version: string;
  /** The parsed body, or `undefined` if there is none. */
  readonly body: unknown;
  /** Swarm ID of the node that received the request. */
  readonly node: string;
  /** `X-Registry-Auth`, if any. */
  readonly registryAuth: string;
  /** Allows the leader to return a long list as pre-encoded JSON, in chunks. */
  readonly acceptsBytes?: boolean | undefined;
}
export interface EngineResponse {
  readonly status: number;
  /** The response body, or `undefined` for none. A `Uint8Array` holds pre-encoded JSON. */
  readonly body: unknown;
  /** The chunks that follow `body` in a long list. The receiver must read or dispose of them. */
  readonly more?: PageStream<Uint8Array>;
}

export interface AssignedNode {
  readonly id: string;
  /** The desired role. */
  readonly role: NodeRole;
  /**
   * The node's current role, as last observed by the cluster. If it differs from the desired
   * `role`, the node must switch roles.
   */
  readonly observedRole: NodeRole;
  readonly availability: string;
  /** The node's labels that store adoptions of directories. See `mount-adoptions.ts`. */
  readonly mountAdoptions?: Labels;
}

/** The tasks that a node must run, and their dependencies. */
export interface NodeAssignments {
  /** `undefined` if the node is not, or is no longer, in the cluster. */
  readonly node: AssignedNode | undefined;
  readonly tasks: readonly TaskRow[];
  readonly secrets: readonly SecretRow[];
  readonly configs: readonly ConfigRow[];
  readonly networks: readonly NetworkRow[];
  /**
   * All volumes that are bound to the node or have a stale copy on it. The list is complete even in a partial response, and
   * absent if the node has no volumes.
   */
  readonly volumes?: readonly VolumeRow[];
  /** The `searchedPaths` of all services. Like `volumes`, the list is always complete. */
  readonly searchedPaths?: readonly string[];
  /**
   * A changes-only response omits unchanged rows from the other lists. This field holds the ID and
   * `modifyIndex` of each omitted row.
   */
  readonly unchanged?: "all" | readonly (readonly [id: string, modifyIndex: number])[];
  /**
   * The task changes since an earlier index. If this field is set, `tasks` is empty, and `secrets`,
   * `configs` and `networks` contain only the rows that the node does not have yet.
   */
  readonly delta?: AssignmentDelta;
}

/** The assignments of a node that is not in the cluster. */
export const EMPTY_ASSIGNMENTS: NodeAssignments = {
  node: undefined,
  tasks: [],
  secrets: [],
  configs: [],
  networks: [],
};

interface AssignmentDelta {
  readonly since: number;
  /**
   * New tasks and tasks whose desired state changed. A status that the node itself reported does
   * not count as a change.
   */
  readonly tasks: readonly TaskRow[];
  readonly removed: readonly string[];
  /**
   * How long the node should wait before its next request. The delay is 0 unless thousands of tasks
   * are changing.
   */
  readonly pauseMs: number;
}

/** The networks of a node's tasks, and the endpoints that are reachable on them. */
export interface NodeNetworks {
  /** UDP port for overlay traffic between nodes. */
  readonly dataPathPort: number;
  /** Whether all overlay networks are encrypted. Absent if the server is too old to tell. */
  readonly encryptsAll?: boolean;
  /** The nodes referenced in `networks`, keyed by ID. */
  readonly nodes: Readonly<
    Record<string, { readonly address: string; readonly tunnelKey: string }>
  >;
  readonly networks: readonly {
    readonly network: NetworkRow;
    /**
     * Maps each node to the addresses of its tasks. Each list item holds the space-separated
     * addresses of one task, without prefix lengths.
     */
    readonly members: Readonly<Record<string, readonly string[]>>;
  }[];
  /** Networks to which any node may attach standalone containers. */
  readonly attachable: readonly NetworkRow[];
}

/** The state of a network as programmed in a node's kernel. */
export interface KernelNetworkState {
  /** Maps the address of each remote container to the address of its node. */
  readonly addresses: Readonly<Record<string, string>>;
  /** Maps each service's virtual IP to the addresses of its backend tasks. */
  readonly virtualIps: Readonly<Record<string, readonly string[]>>;
}

/** An agent's report on its node and tasks. Omitted fields are unchanged. */
export interface NodeReport {
  readonly nodeId: string;
  /** The local names of the volumes that are short of space. Repeated for as long as they are. */
  readonly fullVolumes?: readonly string[] | undefined;
  readonly description?: NodeDescription | undefined;
  readonly tunnelKey?: string | undefined;
  readonly issuer?: string | undefined;
  /**
   * True if the node is about to leave the cluster. Its tasks keep running until they are replaced
   * on other nodes.
   */
  readonly leaving?: boolean | undefined;
  /** True if the agent is about to shut down and leave its tasks running. */
  readonly stopping?: boolean | undefined;
  /** IDs of the volumes marked `removing` whose data the node has deleted. */
  readonly removedVolumes?: readonly string[] | undefined;
  readonly removalFailures?: RemovalFailures | undefined;
  /** References of images that the node would remove if no service needed them. */
  readonly images?: readonly string[] | undefined;
  /** The ID of a Compose task that has turned unhealthy, for which the node needs a verdict. */
  readonly unhealthyTask?: string | undefined;
  readonly inventory?: VolumeInventory | undefined;
  readonly volumeRequest?: VolumeRequest | undefined;
  readonly volumeDirectory?: VolumeDirectoryReport | undefined;
  readonly volumeData?: VolumeDataReport | undefined;
  readonly volumeSizes?:
    | readonly { readonly localName: string; readonly bytes: number }[]
    | undefined;
  readonly statuses: readonly { readonly taskId: string; readonly status: TaskStatus }[];
}

/** The number of a node's deletions that keep failing, and the subject and error of the oldest. */
export interface RemovalFailures {
  readonly count: number;
  readonly name: string;
  readonly text: string;
}

/** A failure ends unless it recurs within this time, which spans two of a node's retries. */
export const REMOVAL_FAILURE_TTL_MS = 40_000;

/** With `confirm`, the node stops an unhealthy container only if further checks fail too. */
export type UnhealthyVerdict = "spare" | "confirm" | "replace";

export interface NodeReportResult {
  /** The verdict on `unhealthyTask`. */
  readonly verdict?: UnhealthyVerdict;
  /** False if the node is not in the cluster. */
  readonly known: boolean;
  /** The reported `images` that no version of any service has. */
  readonly unusedImages?: readonly string[];
  /** True if the reported inventory is stored. */
  readonly hasInventory?: boolean;
  /** The answer to `volumeRequest`. */
  readonly volumeVerdict?: VolumeVerdict;
}

/**
 * An agent's request to become a swarm node. The agent either presents a join token secret or is
 * already a member of the cluster.
 */
export interface NodeAdmissionRequest {
  /**
   * The join token secret. It is empty if the agent is already a cluster member, because a member
   * does not need a join token.
   */
  readonly secret: string;
  readonly agentName: string;
  readonly agentId: string;
  /** The IP address that other nodes use to reach the agent. */
  readonly address: string;
  /** The `ip:port` on which a manager accepts join requests. Empty for workers. */
  readonly managerAddress: string;
  readonly availability: "active" | "pause" | "drain";
}
export interface NodeAdmissionResult {
  readonly nodeId: string;
  readonly role: NodeRole;
  readonly cluster: Pick<ClusterRow, "id">;
  readonly datacenter: string;
  /** All managers, with the addresses on which they accept join requests. */
  readonly managers: readonly { readonly nodeId: string; readonly address: string }[];
  /** Credentials for a joining node, if ACLs are enabled. */
  readonly access?: NodeAclCredentials;
}

/** An agent's ACL token and the cluster's ACL settings. */
export interface NodeAclCredentials {
  readonly secretId: string;
  /**
   * The version that the join token had when this ACL token was issued. See `Swarm.JoinVersion`.
   */
  readonly joinVersion: string;
  readonly defaultPolicy: "allow" | "deny";
  readonly needsKeyList: boolean;
  /** Whether `acl.enable_host_policy` is set. Defaults to false. */
  readonly needsHost?: boolean;
}

/** A Docker event for the creation, update or removal of a cluster object. */
export interface ClusterEvent {
  readonly type: "service" | "node" | "secret" | "config" | "network";
  readonly action: "create" | "update" | "remove";
  readonly id: string;
  readonly attributes: Readonly<Record<string, string>>;
}
