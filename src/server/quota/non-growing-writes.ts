import type { RaftNode } from "../../cluster/raft/index.ts";
import { type Clock, RequestQueue, WRITE_WINDOW_BYTES } from "../../lib/platform/index.ts";
import { measureValue } from "../state/index.ts";
import type { Reservation } from "./ledger.ts";
import { NON_GROWING_WRITE_WAIT_MS } from "./limits.ts";

/** The room for a command's net growth, or the result of a command whose condition fails. */
export type NetDecision = Reservation | { readonly result: unknown };

interface NonGrowingWrite {
  readonly body: unknown;
  readonly decide: () => NetDecision;
  readonly commit: (reservation: Reservation) => Promise<unknown>;
}

/**
 * Gives a write whose estimate exceeds the quota its normal result, if it would not really grow the
 * store: its condition fails, or it deletes as much as it adds.
 */
export class NonGrowingWrites {
  readonly #raft: Pick<RaftNode, "readBarrier">;
  readonly #queue: RequestQueue;

  constructor(raft: Pick<RaftNode, "readBarrier">, clock: Clock) {
    this.#raft = raft;
    this.#queue = new RequestQueue(clock);
  }

  /** Returns the command's result, or rejects with the error of `decide`. */
  async run({ body, decide, commit }: NonGrowingWrite): Promise<unknown> {
    const attempt = async (onFit: typeof commit): Promise<unknown> => {
      // A failed condition is a read that bypasses the log, so it must be linearizable.
      await this.#raft.readBarrier();
      const decision = decide();
      return "result" in decision ? decision.result : onFit(decision);
    };
    // Charge the queue's full capacity to serialize these writes. Concurrent ones could each count
    // the same deletion as freed space.
    const request = {
      kind: "non-growing",
      bodyBytes: measureValue(body),
      costBytes: WRITE_WINDOW_BYTES,
      timeoutMs: NON_GROWING_WRITE_WAIT_MS,
      onGone: () => undefined,
    };
    return attempt((reservation) => {
      reservation.release();
      return this.#queue.run(request, () => attempt(commit));
    });
  }
}
