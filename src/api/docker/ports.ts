import type { ClusterEvent, EngineRequest, EngineResponse, LogSource, ProgrammedNetwork, TaskLogOptions, TaskLogs } from "../../model/index.ts";
import type { CallerPolicy } from "../callers/index.ts";

/** The swarm as this node sees it: what `GET /info` tells of it without asking anybody. */
export interface LocalSwarm {
  /** `inactive`: in no swarm. `locked`: its keys wait for `swarm unlock`. `pending`: joining. `error`: see `error`. */
  readonly state: "inactive" | "pending" | "active" | "error" | "locked";
  /** Empty outside a swarm. */
  readonly nodeId: string;
  /** Address that other nodes know this one by, without a port. */
  readonly nodeAddress: string;
  /** Whether this node is a manager, so that it may be asked about the cluster. */
  readonly manager: boolean;
  readonly error: string;
  /** Shown by `docker info` on a manager. */
  readonly warning?: string | undefined;
  /** Managers this node knows of, itself included, with the port that `swarm join` uses. */
  readonly managers: readonly { readonly nodeId: string; readonly address: string }[];
}

/**
 * What the Engine API needs of the node it runs on. `node` fills it in. Answers carry their status; a refusal is an answer whose body is `{ message }`. The
 * method rejects with a `KvorumError` when nobody could answer: `no-leader`, `unavailable`, `timeout`.
 */
export interface SwarmPort {
  state(): LocalSwarm;
  /** Who may use this listener. Omitted: every caller. */
  callers?(): CallerPolicy;
  /** The same, asking with another access token than the agent's own. Missing: there is no access control. */
  withToken?(token: string): SwarmPort;
  /** Rejects with `permission-denied` where the token may not look at containers of this node, or do anything with them. Missing: it may. */
  checkHost?(access: "read" | "write"): Promise<void>;
  /** The same for seeing the cluster's events, and for making this node found, join or leave a swarm. */
  checkSwarm?(action: "events" | "membership"): Promise<void>;
  /** Whose token is asked with, for the audit log; empty: nobody knows it. Missing: there are no tokens. */
  accessorId?(): Promise<string>;
  /** Hands a request that concerns the cluster to the leader. Asked of managers only. */
  request(request: EngineRequest): Promise<EngineResponse>;
  /** `POST /swarm/init`; the answer's body is the id of the node. */
  init(request: EngineRequest): Promise<EngineResponse>;
  /** `POST /swarm/join` */
  join(request: EngineRequest): Promise<EngineResponse>;
  /** `POST /swarm/leave` */
  leave(options: { readonly force: boolean }): Promise<EngineResponse>;
  /** `POST /swarm/unlock`; the body is `{ UnlockKey }`. */
  unlock(request: EngineRequest): Promise<EngineResponse>;
  /**
   * What tasks have written, from all nodes, until all is told or, with `follow`, the signal is given. Nodes that do not answer are named. Rejects with `unavailable`
   * when the leader changes meanwhile. Asked of managers only.
   */
  logs(of: LogSource, options: { readonly wish: TaskLogOptions; readonly signal: AbortSignal }): AsyncIterable<TaskLogs>;
  /** Resolves with the index of a table as soon as it is above `minIndex`, at once when that is 0, or when so long has passed. Asked of managers only. */
  index(table: "services" | "tasks" | "nodes", wait: { readonly minIndex: number; readonly maxWaitMs: number; readonly signal: AbortSignal }): Promise<number>;
  /** `undefined`: no container of this node is on this network, or the node has no part in such networks. */
  programmed?(networkId: string): Promise<ProgrammedNetwork | undefined>;
  /** Calls with each change of the cluster's objects as long as this node is a manager. */
  onEvent(listener: (event: ClusterEvent) => void): void;
}
