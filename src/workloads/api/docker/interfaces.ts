import type { CallerAuthorizationPolicy } from "../../../api/callers/index.ts";
import type {
  ClusterEvent,
  EngineRequest,
  EngineResponse,
  KernelNetworkState,
  LogSource,
  TaskLogEvent,
  TaskLogOptions,
} from "../../../model/workload/index.ts";

/** This node's local view of the swarm, as reported by `GET /info`. */
export interface LocalSwarmStatus {
  /**
   * `inactive`: not in a swarm. `locked`: waiting for `swarm unlock`. `pending`: joining. `error`:
   * see the `error` field.
   */
  readonly state: "inactive" | "pending" | "active" | "error" | "locked";
  /** Empty outside a swarm. */
  readonly nodeId: string;
  /** This node's advertised address, without a port. */
  readonly nodeAddress: string;
  /** Whether this node is a manager and can serve cluster requests. */
  readonly manager: boolean;
  readonly error: string;
  /** A warning that `docker info` displays on a manager. */
  readonly warning?: string | undefined;
  /** The known managers, including this node, with the port that `swarm join` uses. */
  readonly managers: readonly { readonly nodeId: string; readonly address: string }[];
}

/**
 * The node operations that the Engine API needs. Implemented by `daemon`. API errors are
 * returned as responses with a `{ message }` body. Methods reject with a `KvorumError` only if
 * there is no response: `no-leader`, `unavailable` or `timeout`.
 */
export interface SwarmNodeApi {
  state(): LocalSwarmStatus;
  /**
   * Returns the policy that determines which callers may use this listener. If this method is
   * absent, all callers are allowed.
   */
  callers?(): CallerAuthorizationPolicy;
  /** Returns a copy that uses `token` instead of the agent's token. Absent if ACLs are disabled. */
  withToken?(token: string): SwarmNodeApi;
  /**
   * Rejects with code `permission-denied` unless the token has this access to the node's
   * containers. If absent, access is allowed.
   */
  checkHost?(access: "read" | "write"): Promise<void>;
  /**
   * Rejects with code `permission-denied` unless the token may perform the action: reading cluster
   * events, changing this node's membership, or changing the swarm.
   */
  checkSwarm?(action: "events" | "membership" | "change"): Promise<void>;
  /** Returns the token's accessor ID and name for the audit log, unless ACLs are disabled. */
  identify?(): Promise<{ readonly accessorId: string; readonly tokenName: string } | undefined>;
  /** Forwards a cluster request to the leader. Called only on managers. */
  request(request: EngineRequest, onCancel?: (cancel: () => void) => void): Promise<EngineResponse>;
  /** Handles `POST /swarm/init`. The response body is the node ID. */
  init(request: EngineRequest): Promise<EngineResponse>;
  /** `POST /swarm/join` */
  join(request: EngineRequest): Promise<EngineResponse>;
  /** `POST /swarm/leave` */
  leave(options: { readonly force: boolean }): Promise<EngineResponse>;
  /** `POST /swarm/unlock`; the body is `{ UnlockKey }`. */
  unlock(request: EngineRequest): Promise<EngineResponse>;
  /**
   * Streams task logs from all nodes until they end or, with `follow`, until `signal` aborts.
   * Unresponsive nodes are reported in the stream. Rejects with code `unavailable` if the leader
   * changes. Called only on managers.
   */
  logs(
    of: LogSource,
    options: { readonly logOptions: TaskLogOptions; readonly signal: AbortSignal },
  ): AsyncIterable<TaskLogEvent>;
  /**
   * Waits until a table's index exceeds `minIndex` or `maxWaitMs` elapses, then returns the index.
   * Returns immediately if `minIndex` is 0. Called only on managers.
   */
  index(
    table: "services" | "tasks" | "nodes",
    wait: { readonly minIndex: number; readonly maxWaitMs: number; readonly signal: AbortSignal },
  ): Promise<number>;
  /**
   * Returns this node's data plane state for a network. Returns `undefined` if no local container
   * uses the network or the node has no overlay networking.
   */
  programmed?(networkId: string): Promise<KernelNetworkState | undefined>;
  /**
   * Registers a listener for changes to cluster objects. It is called only while this node is a
   * manager.
   */
  onEvent(listener: (event: ClusterEvent) => void): void;
}
