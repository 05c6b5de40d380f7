import type { RaftNode } from "../../cluster/raft/index.ts";
import { type Clock, FairQueue } from "../../lib/platform/index.ts";
import type { Reservation } from "./ledger.ts";

/** The room for a command's net growth, or the result of a command whose condition fails. */
export type NetDecision = Reservation | { readonly result: unknown };

interface NonGrowingWrite {
  readonly caller: string;
  readonly decide: () => NetDecision;
  readonly commit: (reservation: Reservation) => Promise<unknown>;
}

/**
 * Gives a write whose estimate exceeds the quota its normal result, if it would not really grow the
 * store: its condition fails, or it deletes as much as it adds.
 */
export class NonGrowingWrites {
  readonly #raft: Pick<RaftNode, "readBarrier">;
  readonly #queue: FairQueue;

  constructor(raft: Pick<RaftNode, "readBarrier">, clock: Clock) {
    this.#raft = raft;
    this.#queue = new FairQueue("commits", clock);
  }

  /** Returns the command's result, or rejects with the error of `decide`. */
  async run({ caller, decide, commit }: NonGrowingWrite): Promise<unknown> {
    const attempt = async (onFit: typeof commit): Promise<unknown> => {
      // A failed condition is a read that bypasses the log, so it must be linearizable.
      await this.#raft.readBarrier();
      const decision = decide();
      return "result" in decision ? decision.result : onFit(decision);
    };
    return attempt((reservation) => {
      reservation.release();
      // Concurrent writes could each count the same deletion as freed space.
      return this.#queue.run({ caller }, () => attempt(commit));
    });
  }
}
