import type { ClusterRow, ConfigRow, NetworkRow, NodeDescription, NodeRole, SecretRow, TaskRow, TaskStatus } from "./rows.ts";

/** A request of Docker's Engine API that concerns the cluster, as any agent hands it to the leader. */
export interface EngineRequest {
  readonly method: string;
  /** Without the version, such as `/services/create`. */
  readonly path: string;
  /** Without its question mark. */
  readonly query: string;
  /** Of the API, such as `1.41`. */
  readonly version: string;
  /** Parsed, `undefined` when there was none. */
  readonly body: unknown;
  /** Swarm id of the node that was asked. */
  readonly node: string;
  /** `X-Registry-Auth`, if any. */
  readonly registryAuth: string;
  /** A long list may be answered with the bytes of its JSON. */
  readonly acceptsBytes?: boolean | undefined;
}
export interface EngineResponse {
  readonly status: number;
  /** `undefined`: no body. A `Uint8Array` is JSON already. */
  readonly body: unknown;
}

export interface AssignedNode {
  readonly id: string;
  /** What it shall be. */
  readonly role: NodeRole;
  /** What it was when the cluster last looked. Where the two differ, the node is to change. */
  readonly observedRole: NodeRole;
  readonly availability: string;
}

/** What a node has to run, and what it needs for that. */
export interface Assignments {
  /** `undefined`: the cluster does not know this node (any more). */
  readonly node: AssignedNode | undefined;
  readonly tasks: readonly TaskRow[];
  readonly secrets: readonly SecretRow[];
  readonly configs: readonly ConfigRow[];
  readonly networks: readonly NetworkRow[];
  /** Where only changes were asked for: rows that belong to the lists above and are as they were, by id and `modifyIndex`. */
  readonly unchanged?: "all" | readonly (readonly [id: string, modifyIndex: number])[];
  /** What has become of the tasks since an index. A server that sends it leaves `tasks` empty, and lists only the other rows that the node lacks. */
  readonly delta?: AssignmentDelta;
}

/** The assignments of a node that is not in the cluster. */
export const NO_ASSIGNMENTS: Assignments = { node: undefined, tasks: [], secrets: [], configs: [], networks: [] };

export interface AssignmentDelta {
  readonly since: number;
  /** New ones, and those of which something else is wanted. A status that the node has reported is no change. */
  readonly tasks: readonly TaskRow[];
  readonly removed: readonly string[];
  /** How long to wait before asking again. Above 0 only while thousands of tasks change. */
  readonly pauseMs: number;
}

/** The networks of a node's tasks, and who can be reached there. */
export interface NodeNetworks {
  /** UDP port at which nodes take each other's packets. */
  readonly dataPathPort: number;
  /** The nodes named below, by their ids. */
  readonly nodes: Readonly<Record<string, { readonly address: string; readonly tunnelKey: string }>>;
  readonly networks: readonly {
    readonly network: NetworkRow;
    /** By node: of each of its tasks there the addresses, without prefix lengths and with a blank between them. */
    readonly members: Readonly<Record<string, readonly string[]>>;
  }[];
  /** Those that any node may attach containers to by hand. */
  readonly attachable: readonly NetworkRow[];
}

/** What the kernel of a node has of a network. */
export interface ProgrammedNetwork {
  /** Containers of other nodes: by the address of each, that of its node. */
  readonly addresses: Readonly<Record<string, string>>;
  /** By the address of a service, those of the tasks that it leads to. */
  readonly virtualIps: Readonly<Record<string, readonly string[]>>;
}

/** What an agent tells of itself and its tasks; parts that are missing have not changed. */
export interface NodeReport {
  readonly nodeId: string;
  readonly description?: NodeDescription | undefined;
  readonly tunnelKey?: string | undefined;
  readonly issuer?: string | undefined;
  /** It is about to leave the cluster, and goes on with its tasks until others have taken them over. */
  readonly leaving?: boolean | undefined;
  /** The agent is about to stop, and its tasks keep running. Older leaders ignore this. */
  readonly stopping?: boolean | undefined;
  readonly statuses: readonly { readonly taskId: string; readonly status: TaskStatus }[];
}

/** An agent that wants to be a node: a newcomer with the secret of its join token, or one that is in the cluster already. */
export interface Admission {
  /** Empty: the agent is a member of the cluster, which is proof enough. */
  readonly secret: string;
  readonly agentName: string;
  readonly agentId: string;
  /** IP address that other nodes reach it by. */
  readonly address: string;
  /** `ip:port` at which it takes newcomers in; empty for workers. */
  readonly managerAddress: string;
  readonly availability: "active" | "pause" | "drain";
}
export interface Admitted {
  readonly nodeId: string;
  readonly role: NodeRole;
  readonly cluster: Pick<ClusterRow, "id">;
  readonly datacenter: string;
  /** All managers, with the address at which each takes newcomers in. */
  readonly managers: readonly { readonly nodeId: string; readonly address: string }[];
  /** For a newcomer, where the cluster has access control. */
  readonly access?: NodeAccess;
}

/** An agent's own access token, and the rules that it goes by. */
export interface NodeAccess {
  readonly secretId: string;
  /** The join token that counted when it was made, as `Swarm.JoinVersion` names it. */
  readonly joinVersion: string;
  readonly defaultPolicy: "allow" | "deny";
  readonly needsKeyList: boolean;
  /** Missing: no. */
  readonly needsHost?: boolean;
}

/** An object of the cluster that was made, changed or removed, as Docker's events tell it. */
export interface ClusterEvent {
  readonly type: "service" | "node" | "secret" | "config" | "network";
  readonly action: "create" | "update" | "remove";
  readonly id: string;
  readonly attributes: Readonly<Record<string, string>>;
}
