import { crashOnBug } from "../../lib/util/assert.ts";
import type { EntryTrace, MethodRequest, RaftServerState, ServerStats } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { MAX_TRACE_WAIT_MS } from "../limits.ts";
import { getServerStats } from "./status.ts";

/** Fetches the Raft status of every server in the cluster. */
export async function fetchRaftServerStates(
  context: ServerContext,
): Promise<readonly RaftServerState[]> {
  const { raft, settings } = context;
  const { servers } = raft.status().configuration;
  return Promise.all(
    servers.map(async ({ id, name, address, suffrage }) => {
      const stats =
        id === settings.id
          ? getServerStats(context)
          : await tryFetchStats(context, { id, address });
      return { id, name, address, voter: suffrage === "voter", stats };
    }),
  );
}

async function tryFetchStats(
  { rpc }: ServerContext,
  server: Parameters<ServerContext["rpc"]["call"]>[0],
): Promise<ServerStats | undefined> {
  try {
    return await rpc.call(server, "Status.Server", {});
  } catch (error) {
    crashOnBug(error);
    return undefined; // The caller reports the server as unreachable.
  }
}

/**
 * Traces the next log entry. Followers forward the request, because only the leader observes the
 * whole replication.
 */
export async function traceEntry(
  context: ServerContext,
  request: MethodRequest<"Operator.RaftTrace">,
): Promise<EntryTrace | undefined> {
  const { leadership, rpc, raft, settings, platform } = context;
  const waitMs = Math.min(request.waitMs, MAX_TRACE_WAIT_MS);
  const { leader } = leadership.view;
  if (!leadership.isLeader)
    return leader === undefined || leader.id === settings.id
      ? undefined
      : rpc.call(leader, "Operator.RaftTrace", { ...request, waitMs });
  return new Promise((resolve) => {
    const timer = platform.clock.after(waitMs, () => {
      tracing[Symbol.dispose]();
      resolve(undefined);
    });
    const tracing = raft.traceNext((trace) => {
      timer[Symbol.dispose]();
      resolve({ leader: settings.nodeName, ...trace });
    });
  });
}
