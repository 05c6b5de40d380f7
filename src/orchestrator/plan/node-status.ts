import type { NodeRow, NodeState, NodeStatusCode } from "../../model/workload/index.ts";

type Status = NodeRow["status"];

const STATUSES: Readonly<
  Record<NodeStatusCode, { readonly state: NodeState; readonly message: string }>
> = {
  left: { state: "down", message: "the node has left the cluster" },
  leaving: {
    state: "disconnected",
    message: "the node leaves the cluster as soon as its tasks run elsewhere",
  },
  stopped: {
    state: "unknown",
    message: "the agent was stopped; its tasks are kept during the restart grace period",
  },
};

/**
 * Maps legacy status messages to codes, because earlier versions stored only the message. The keys
 * are part of the data format.
 */
const LEGACY_MESSAGES: ReadonlyMap<string, NodeStatusCode> = new Map([
  ["the node has left the cluster", "left"],
  ["the node leaves the cluster as soon as its tasks run elsewhere", "leaving"],
]);

/** Builds the node status for a code. */
export function buildNodeStatus(code: NodeStatusCode, address: string): Status {
  return { ...STATUSES[code], address, code };
}

/** Returns the code of a node status, including one that an earlier version wrote. */
export function getNodeStatusCode({ state, code, message }: Status): NodeStatusCode | undefined {
  // Use the code only if it matches the state. A leader that runs an earlier version can change the
  // state without updating the code.
  if (code !== undefined && STATUSES[code].state === state) return code;
  return LEGACY_MESSAGES.get(message);
}

/** Reports whether a node has left the cluster, as opposed to having failed. */
export function hasLeftCluster({ status }: NodeRow): boolean {
  return getNodeStatusCode(status) === "left";
}

/** Returns the shell command that removes a lost node. A manager must be demoted first. */
export function formatNodeRemoval({ id, spec, description }: NodeRow): string {
  const name = description?.Hostname || id;
  const demotion = spec.Role === "manager" ? `kvorum node demote ${name} && ` : "";
  return `${demotion}kvorum node rm ${name}`;
}
