// Describes each failed agent by this server's last error in reaching it.

import { ConnectError } from "../../lib/platform/index.ts";
import { getSystemErrorCode } from "../../lib/util/errors.ts";
import {
  type ClusterProblem,
  type Explanation,
  explain,
  type NodeNote,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";

const MAX_LISTED_NODES = 10;

export function listNodeNotes(
  { members }: ServerContext,
  canReadNode: (name: string) => boolean,
): readonly NodeNote[] {
  const all = members.members();
  // After a rename, gossip still lists the old name as failed, with the ID of the live agent.
  const aliveIds = new Set(all.flatMap(({ id, status }) => (status === "alive" ? id : [])));
  const failed = all.filter(
    ({ id, server, status }) => !server && status === "failed" && !aliveIds.has(id),
  );
  return failed
    .flatMap(({ name }) => {
      const error = members.getContactError(name);
      return error && canReadNode(name) ? { Name: name, Note: explainContactError(error) } : [];
    })
    .slice(0, MAX_LISTED_NODES);
}

/** Advises a restart instead of a start if the failed agent's gossip port accepts connections. */
export function adviseForRunningAgent(
  { members }: ServerContext,
  problem: ClusterProblem,
): ClusterProblem {
  const { Node: node, Remedies: remedies = [] } = problem;
  if (!remedies.some(({ Code }) => Code === "fix-start-node")) return problem;
  const error = members.getContactError(node);
  if (error === undefined || findConnectError(error)) return problem;
  const restart = explain("fix-restart-node", { node, command: "sudo systemctl restart kvorum" });
  const Remedies = remedies.map((each) => (each.Code === "fix-start-node" ? restart : each));
  return { ...problem, Remedies };
}

/** Returns `undefined` if the attempt failed only after the connection was established. */
function findConnectError(error: Error): ConnectError | undefined {
  return [error, error.cause].find((each) => each instanceof ConnectError);
}

function explainContactError(error: Error): Explanation {
  const failure = findConnectError(error);
  if (failure === undefined) return explain("node-exchange-failed", { text: error.message });
  const isRefused = getSystemErrorCode(failure.cause) === "ECONNREFUSED";
  return explain(isRefused ? "node-port-closed" : "node-address-silent", { text: failure.message });
}
