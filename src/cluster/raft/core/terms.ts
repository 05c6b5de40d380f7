import { assertNever } from "../../../lib/util/assert.ts";
import type { NodeId } from "../../../lib/util/ids.ts";
import { shouldIgnoreVoteRequest } from "./election.ts";
import type { RaftMessage } from "./messages.ts";
import type { RaftCoreState } from "./state.ts";

/**
 * Returns whether to process a message with a higher term. Prevents removed and unknown servers
 * from disrupting the cluster (thesis §4.2.3).
 */
export function shouldAcceptHigherTerm(
  state: RaftCoreState,
  from: NodeId,
  message: RaftMessage,
): boolean {
  switch (message.kind) {
    case "vote-request":
      return !shouldIgnoreVoteRequest(state, message);
    case "append":
    case "heartbeat":
    case "commit":
    case "snapshot":
      // Accept these messages even from an unknown server, because the leader may belong to a
      // configuration that this server has not received yet.
      return true;
    case "timeout-now":
      return false;
    case "vote-response":
    case "append-ok":
    case "append-reject":
    case "heartbeat-ok":
    case "snapshot-ack":
      return state.configs.find(from) !== undefined;
    default:
      return assertNever(message);
  }
}

/**
 * Returns whether the message's term may raise this server's term. Pre-vote requests and granted
 * pre-votes never do, because they only propose a term.
 */
export function canMessageAdvanceTerm(message: RaftMessage): boolean {
  if (message.kind === "vote-request") return !message.pre;
  return !(message.kind === "vote-response" && message.pre && message.granted);
}
