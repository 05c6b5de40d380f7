// The combinations of `MethodProperties` that several RPC methods share.
import { RPC_TIMEOUT_MS, readOptionsSchema, writeOptionsSchema } from "./method.ts";
import { LIST_PAGES } from "./page-formats.ts";

export const WRITE = {
  by: "leader",
  commonFields: { options: writeOptionsSchema },
  timeoutMs: RPC_TIMEOUT_MS,
  isReadOnly: false,
  isIdempotent: false,
  hasReceipt: true,
  isDrained: true,
  flow: "exempt",
  rateLimits: "agent",
  pages: undefined,
  isCachedOnServer: false,
  answers: "none",
  apiMetric: undefined,
  isProbed: true,
  isUpkeep: false,
  usesAgentToken: false,
  readFloor: undefined,
  canBlock: false,
  allowsStale: false,
  needsData: false,
  isRaftStatus: false,
  catchUp: "never",
  orchestrator: "none",
  activation: "never",
} as const;

/**
 * A write that is not deduplicated by a receipt, because it acts outside the state machine or only
 * reports a condition.
 */
export const ACTION = { ...WRITE, hasReceipt: false } as const;

const READ_ONLY = {
  hasReceipt: false,
  isReadOnly: true,
  isIdempotent: true,
  isDrained: false,
} as const;
const READ_FIELDS = { options: readOptionsSchema };
const LIST = { flow: "list", pages: LIST_PAGES } as const;

/** Reads data that exists only in the leader's memory. */
export const LEADER_QUERY = { ...WRITE, ...READ_ONLY } as const;
export const COMPUTED_QUERY = { ...LEADER_QUERY, flow: "computed" } as const;
export const LEADER_READ = {
  ...LEADER_QUERY,
  commonFields: READ_FIELDS,
  allowsStale: true,
} as const;
/** Reads the replicated state. A method of this class must add its `readFloor`. */
export const READ = { ...LEADER_READ, by: "state", canBlock: true } as const;
export const LOCAL_WRITE = {
  ...ACTION,
  by: "asked",
  commonFields: {},
} as const;
export const LOCAL_READ = { ...LOCAL_WRITE, ...READ_ONLY } as const;
export const RAFT_STATUS = { ...LOCAL_READ, isRaftStatus: true } as const;

// Servers limit the rate of only Consul's API. Other methods keep the cluster running or repair it.
export const STORE_WRITE = { ...WRITE, rateLimits: "all" } as const;
export const URGENT_WRITE = { ...STORE_WRITE, flow: "urgent" } as const;
/** A write to the catalog, to prepared queries or to the ACLs that filter them. */
export const DISCOVERY_WRITE = { ...STORE_WRITE, answers: "changed" } as const;
export const STORE_READ = { ...READ, rateLimits: "all" } as const;
export const STORE_LIST = { ...STORE_READ, ...LIST } as const;
export const KV_READ = { ...STORE_READ, readFloor: "kv", needsData: true } as const;
export const KV_LIST = { ...KV_READ, ...LIST } as const;
export const CATALOG_READ = { ...STORE_READ, readFloor: "catalog", needsData: true } as const;
export const CATALOG_LIST = { ...CATALOG_READ, ...LIST } as const;
export const KEPT_LIST = { ...CATALOG_LIST, answers: "kept" } as const;
/** Many clients repeat these reads, and the catalog changes far less often than keys. */
export const CACHED_LIST = { ...KEPT_LIST, isCachedOnServer: true } as const;
export const ACL_READ = { ...STORE_READ, readFloor: "acl" } as const;

export const SWARM_READ = { ...READ, readFloor: "swarm" } as const;
export const SWARM_LIST = { ...SWARM_READ, ...LIST } as const;
export const KUBERNETES_READ = { ...READ, readFloor: "kubernetes" } as const;
export const KUBELET_READ = { ...READ, readFloor: "kubelet" } as const;
export const ORCHESTRATOR_WRITE = { ...WRITE, orchestrator: "ready" } as const;
export const ORCHESTRATOR_QUERY = { ...LEADER_QUERY, orchestrator: "ready" } as const;
export const CONTROL = { ...ORCHESTRATOR_WRITE, activation: "preview" } as const;
export const QUERY = {
  ...COMPUTED_QUERY,
  orchestrator: "ready",
  activation: "preview",
  /** Whether the query reports the overview's problems: `all`, those of its `target`, or `none`. */
  problems: "none",
} as const;

// Reports and long polls, which their senders repeat after any failure.
export const REPORT = { ...ACTION, isDrained: false } as const;
/** Periodic reports must not use up the rate limit of the agent's clients. */
export const USAGE_REPORT = { ...REPORT, rateLimits: "none" } as const;
export const NODE_CALL = { ...REPORT, orchestrator: "ready" } as const;
export const RELAY = { ...REPORT, orchestrator: "started" } as const;
