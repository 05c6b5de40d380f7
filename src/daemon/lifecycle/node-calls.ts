import type { Soon } from "../../lib/util/later.ts";
import type { Assignments, Backend, NodeNetworks, NodeReport, Read, ReadOptions } from "../../model/index.ts";
import { FOLLOW_STALE_MS } from "./limits.ts";

const WRITE = { datacenter: "", token: "" } as const;
const READ = { ...WRITE, consistency: "default", maxStaleMs: undefined, maxWaitMs: 0, filter: "" } as const;
/** Any server that hears its leader may tell what is new: with thousands of nodes, the leader alone would be busy with that. */
const FOLLOW = { consistency: "stale", maxStaleMs: FOLLOW_STALE_MS } as const;

export interface AssignmentsRequest {
  readonly nodeId: string;
  readonly minIndex: number;
  readonly signal: AbortSignal;
}

/** `held`: the assignments are known as of `minIndex`, with these secrets, configs and networks, and only waited for. The first answer comes from the leader. */
export function assignments(backend: Backend, request: AssignmentsRequest & { readonly held?: readonly string[] }): Promise<Read<Assignments>> {
  const { nodeId, held } = request;
  const changesOnly = held !== undefined;
  const consistency = changesOnly ? FOLLOW : READ;
  return waiting(request, (options, onCancel) =>
    backend.call("Swarm.Assignments", { nodeId, changesOnly, held, options: { ...options, ...consistency } }, onCancel),
  );
}

/** The networks of a node's tasks, as soon as they are others. */
export function networks(backend: Backend, request: AssignmentsRequest): Promise<Read<NodeNetworks>> {
  return waiting(request, (options, onCancel) => backend.call("Swarm.Networks", { nodeId: request.nodeId, options }, onCancel));
}

/** Which join token counts for a node's role, as soon as it is another. */
export function joinVersion(backend: Backend, request: AssignmentsRequest & { readonly token: string }): Promise<Read<string>> {
  const { nodeId, minIndex, token } = request;
  const consistency = minIndex > 0 ? FOLLOW : {};
  return waiting(request, (options, onCancel) => backend.call("Swarm.JoinVersion", { nodeId, options: { ...options, ...consistency, token } }, onCancel));
}

/** Certificates of the authorities that agents believe, as soon as they are others. */
export function authorities(backend: Backend, request: Omit<AssignmentsRequest, "nodeId">): Promise<Read<readonly string[]>> {
  const consistency = request.minIndex > 0 ? FOLLOW : {};
  return waiting(request, (options, onCancel) => backend.call("Swarm.Authorities", { options: { ...options, ...consistency } }, onCancel));
}

type Ask<T> = (options: ReadOptions, onCancel: (run: () => void) => void) => Soon<T>;

/** Asks until there is something new, or the signal is given. */
async function waiting<T>({ minIndex, signal }: Omit<AssignmentsRequest, "nodeId">, ask: Ask<T>): Promise<T> {
  let cancel = (): void => undefined;
  const abort = (): void => cancel();
  signal.addEventListener("abort", abort);
  try {
    return await ask({ ...READ, minIndex }, (run) => {
      cancel = run;
      if (signal.aborted) run();
    });
  } finally {
    signal.removeEventListener("abort", abort);
  }
}

/** For the runner: the same cluster, asked in the name of a node. */
export async function report(backend: Backend, told: NodeReport): Promise<{ readonly known: boolean }> {
  return backend.call("Swarm.Report", { report: told, options: WRITE });
}
