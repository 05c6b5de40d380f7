// Nodes report the ports that they cannot open only to the leader, so a follower must ask it.
import { sleepUnlessAborted } from "../lib/platform/index.ts";
import { crashOnBug } from "../lib/util/assert.ts";
import { type ClusterProblem, explain, type WriteOptions } from "../model/index.ts";
import type { ServerContext } from "./context.ts";
import { MAX_OVERVIEW_ITEMS, PORT_PROBLEMS_TIMEOUT_MS } from "./limits.ts";
import type { OrchestratorService } from "./orchestrator-service.ts";

/** Returns a problem for each node that has reported closed ports to this server. */
export async function listPortProblems(
  { state }: ServerContext,
  orchestrator: OrchestratorService | undefined,
): Promise<readonly ClusterProblem[]> {
  const problems: ClusterProblem[] = [];
  for (const [nodeId, errors] of (await orchestrator?.listClosedPorts()) ?? []) {
    const row = state.workloads.view().nodes.get(nodeId);
    const closed = Object.entries(errors);
    const [first] = closed;
    if (first === undefined || row?.status.state !== "ready") continue;
    const node = row.agentName || (row.description?.Hostname ?? "");
    const Reason = explain("port-closed", { port: first[0], node, text: first[1] });
    problems.push({
      Code: "port-closed",
      Severity: "warning",
      Service: "",
      Node: node,
      Message: Reason.Text,
      Reason,
      Count: closed.length,
    });
    if (problems.length === MAX_OVERVIEW_ITEMS) break;
  }
  return problems;
}

/** Returns the leader's port problems, or none if it is unreachable or runs an older release. */
export async function fetchPortProblems(
  context: ServerContext,
  orchestrator: OrchestratorService | undefined,
  options: WriteOptions,
): Promise<readonly ClusterProblem[]> {
  const { raft, rpc, platform } = context;
  const { id, leader } = raft.status();
  if (leader === undefined || leader.id === id) return listPortProblems(context, orchestrator);
  const done = new AbortController();
  try {
    const timeout = sleepUnlessAborted(platform.clock, PORT_PROBLEMS_TIMEOUT_MS, done.signal);
    const call = rpc.call(leader, "Internal.PortProblems", { options });
    return await Promise.race([call, timeout.then(() => [])]);
  } catch (error) {
    crashOnBug(error);
    return [];
  } finally {
    done.abort();
  }
}
