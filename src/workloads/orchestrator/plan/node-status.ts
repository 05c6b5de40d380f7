import { appendToGroup } from "../../../lib/util/collections/maps.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import {
  type Explanation,
  encodeMessage,
  explain,
  joinExplanations,
  readMessage,
} from "../../../model/index.ts";
import {
  getNodeName,
  type NodeRow,
  type NodeState,
  type NodeStatusCode,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";

type Status = NodeRow["status"];

/** Indexes the nodes by name. The index is cached for each snapshot of the node table. */
const indexNodesByName = memoizeByObject((nodes: WorkloadStateView["nodes"]) => {
  const index = new Map<string, NodeRow[]>();
  for (const [, node] of nodes.entries()) appendToGroup(index, getNodeName(node), node);
  return index;
});

const STATUSES: Readonly<
  Record<NodeStatusCode, { readonly state: NodeState; readonly message: Explanation }>
> = {
  left: { state: "down", message: explain("node-left") },
  leaving: { state: "disconnected", message: explain("node-leaving") },
  stopped: {
    state: "unknown",
    message: joinExplanations([explain("agent-stopped"), explain("restart-grace")]),
  },
};

export function buildNodeStatus(code: NodeStatusCode, address: string): Status {
  const { state, message } = STATUSES[code];
  // The agent has just announced its stop, so its machine is known to be reachable.
  const machine = code === "stopped" && { machineAnswers: true };
  return { state, ...encodeMessage(message), address, code, ...machine };
}

/** Returns the code of a node status, including one that an earlier version wrote. */
export function getNodeStatusCode(status: Status): NodeStatusCode | undefined {
  const { state, code } = status;
  // Use the code only if it matches the state. A leader that runs an earlier version can change the
  // state without updating the code.
  if (code !== undefined && STATUSES[code].state === state) return code;
  const reason = readMessage(status)?.Code;
  if (reason === "node-left") return "left";
  return reason === "node-leaving" ? "leaving" : undefined;
}

/** Reports whether a node has left the cluster, as opposed to having failed. */
export function hasLeftCluster({ status }: NodeRow): boolean {
  return getNodeStatusCode(status) === "left";
}

/**
 * Returns the other nodes that have the same name as `node`, or none unless `node` is down. Names
 * repeat when a machine rejoins with an empty data directory, because it gets a new node ID.
 */
export function listNamesakes({ nodes }: WorkloadStateView, node: NodeRow): readonly NodeRow[] {
  if (node.status.state !== "down") return [];
  const named = indexNodesByName(nodes).get(getNodeName(node)) ?? [];
  return named.filter(({ id }) => id !== node.id);
}

/** Returns the shell command that removes a lost node. A manager must be demoted first. */
export function formatNodeRemoval(
  { id, spec, description }: NodeRow,
  namesakes: readonly NodeRow[],
): string {
  const name = (namesakes.length === 0 && description?.Hostname) || id;
  const demotion = spec.Role === "manager" ? `kvorum node demote ${name} && ` : "";
  return `${demotion}kvorum node rm ${name}`;
}
