import type { MaybeAsync } from "../../../lib/util/async/maybe-async.ts";
import {
  LOCAL_WRITE,
  type ReadOptions,
  type ReadResponse,
  type RpcBackend,
} from "../../../model/index.ts";
import type {
  NodeAssignments,
  NodeNetworks,
  NodeReport,
  NodeReportResult,
} from "../../../model/workload/index.ts";

/** Maximum staleness of a server that serves a node's assignments. */
const MAX_ASSIGNMENT_STALENESS_MS = 10_000;

const READ = {
  ...LOCAL_WRITE,
  consistency: "default",
  maxStaleMs: undefined,
  maxWaitMs: 0,
  filter: "",
} as const;
/**
 * Options for stale reads, which let any server that is in contact with the leader serve watches.
 * The watches of thousands of nodes would otherwise overload the leader.
 */
const STALE_READ = { consistency: "stale", maxStaleMs: MAX_ASSIGNMENT_STALENESS_MS } as const;

export interface AssignmentsRequest {
  readonly nodeId: string;
  readonly minIndex: number;
  readonly signal: AbortSignal;
}

/**
 * Reads a node's assignments. `held` lists the secrets, configs and networks that the caller
 * already has. If `held` is set, blocks until the assignments change after `minIndex` and returns
 * only the changes. Otherwise, reads all assignments from the leader.
 */
export function fetchAssignments(
  backend: RpcBackend,
  request: AssignmentsRequest & { readonly held?: readonly string[] },
): Promise<ReadResponse<NodeAssignments>> {
  const { nodeId, held } = request;
  const changesOnly = held !== undefined;
  const consistency = changesOnly ? STALE_READ : READ;
  return runBlockingQuery(request, (options, onCancel) =>
    backend.call(
      "Swarm.Assignments",
      { nodeId, changesOnly, held, options: { ...options, ...consistency } },
      onCancel,
    ),
  );
}

/** Runs a blocking query for the networks of a node's tasks. */
export function fetchNodeNetworks(
  backend: RpcBackend,
  request: AssignmentsRequest,
): Promise<ReadResponse<NodeNetworks>> {
  return runBlockingQuery(request, (options, onCancel) =>
    backend.call("Swarm.Networks", { nodeId: request.nodeId, options }, onCancel),
  );
}

/** Runs a blocking query for the version of the join token for a node's role. */
export function fetchJoinTokenVersion(
  backend: RpcBackend,
  request: AssignmentsRequest & { readonly token: string },
): Promise<ReadResponse<string>> {
  const { nodeId, minIndex, token } = request;
  const consistency = minIndex > 0 ? STALE_READ : {};
  return runBlockingQuery(request, (options, onCancel) =>
    backend.call(
      "Swarm.JoinVersion",
      { nodeId, options: { ...options, ...consistency, token } },
      onCancel,
    ),
  );
}

/** Runs a blocking query for the CA certificates that agents trust. */
export function fetchTrustedCas(
  backend: RpcBackend,
  request: Omit<AssignmentsRequest, "nodeId">,
): Promise<ReadResponse<readonly string[]>> {
  const consistency = request.minIndex > 0 ? STALE_READ : {};
  return runBlockingQuery(request, (options, onCancel) =>
    backend.call("Swarm.Authorities", { options: { ...options, ...consistency } }, onCancel),
  );
}

/** Asks the leader whether workloads are active, without blocking. */
export async function checkWorkloadsActive(
  backend: RpcBackend,
  signal: AbortSignal,
): Promise<boolean> {
  const { value } = await runBlockingQuery({ minIndex: 0, signal }, (options, onCancel) =>
    backend.call("Swarm.Active", { options }, onCancel),
  );
  return value;
}

/** Blocks until a feature is on or the query times out, and returns whether it is on. */
export async function fetchIsEnabled(
  backend: RpcBackend,
  method: "Swarm.Active" | "Kubelet.Enabled",
  signal: AbortSignal,
): Promise<boolean> {
  // The index is 1 for as long as the feature is off.
  const { value } = await runBlockingQuery({ minIndex: 1, signal }, (options, onCancel) =>
    backend.call(method, { options: { ...options, ...STALE_READ } }, onCancel),
  );
  return value;
}

type Query<T> = (options: ReadOptions, onCancel: (run: () => void) => void) => MaybeAsync<T>;

/** Runs a blocking query that is cancelled when the signal aborts. */
async function runBlockingQuery<T>(
  { minIndex, signal }: Omit<AssignmentsRequest, "nodeId">,
  query: Query<T>,
): Promise<T> {
  let cancel = (): void => undefined;
  const abort = (): void => cancel();
  signal.addEventListener("abort", abort);
  try {
    return await query({ ...READ, minIndex }, (run) => {
      cancel = run;
      if (signal.aborted) run();
    });
  } finally {
    signal.removeEventListener("abort", abort);
  }
}

/** Sends a node's status report to the leader. */
export async function sendNodeReport(
  backend: RpcBackend,
  nodeReport: NodeReport,
): Promise<NodeReportResult> {
  return backend.call("Swarm.Report", { report: nodeReport, options: LOCAL_WRITE });
}
