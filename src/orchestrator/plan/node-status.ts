import { appendToGroup } from "../../lib/util/collections/maps.ts";
import {
  type Explanation,
  encodeMessage,
  explain,
  joinExplanations,
  readMessage,
} from "../../model/index.ts";
import type { NodeRow, NodeState, NodeStatusCode } from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";

type Status = NodeRow["status"];

/** Groups the nodes once for each version of their table. */
const nodesByName = new WeakMap<object, Map<string, NodeRow[]>>();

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
 * Returns the other nodes with the name of a node that is down. A machine that joins again with an
 * empty data directory is such a node.
 */
export function listNamesakes({ nodes }: WorkloadStateView, node: NodeRow): readonly NodeRow[] {
  const name = node.description?.Hostname;
  if (node.status.state !== "down" || !name) return [];
  const named = nodesByName.get(nodes.root) ?? new Map<string, NodeRow[]>();
  if (!nodesByName.has(nodes.root)) {
    for (const [, row] of nodes.entries())
      appendToGroup(named, row.description?.Hostname ?? "", row);
    nodesByName.set(nodes.root, named);
  }
  return named.get(name)?.filter(({ id }) => id !== node.id) ?? [];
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
