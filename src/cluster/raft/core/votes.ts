import type { NodeId } from "../../../lib/util/ids.ts";
import { countVoters, isVoter } from "./membership.ts";
import { tallyVotes, type VoteResult } from "./quorum.ts";
import type { RaftConfiguration } from "./types.ts";

/** The votes received in one election round (Raft paper §5.2). */
export class VoteTracker {
  readonly #granted = new Set<NodeId>();
  readonly #refused = new Set<NodeId>();
  /**
   * Sequence number of the disk write that persists this server's vote for itself. The vote counts
   * only after that write completes.
   */
  readonly ownSequence: number | undefined;

  constructor(ownSequence: number | undefined) {
    this.ownSequence = ownSequence;
  }

  record(from: NodeId, granted: boolean): void {
    (granted ? this.#granted : this.#refused).add(from);
  }

  /** Returns the election result, counting only voters in `configuration`. */
  tally(configuration: RaftConfiguration, needsEveryVote = false): VoteResult {
    const voters = countVoters(configuration);
    const granted = count(this.#granted, configuration);
    const refused = count(this.#refused, configuration);
    if (!needsEveryVote) return tallyVotes(voters, granted, refused);
    if (refused > 0) return "lost";
    return granted === voters ? "won" : "open";
  }
}

function count(ids: ReadonlySet<NodeId>, configuration: RaftConfiguration): number {
  let votes = 0;
  for (const id of ids) if (isVoter(configuration, id)) votes++;
  return votes;
}
