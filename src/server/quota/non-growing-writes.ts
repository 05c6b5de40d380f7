import type { RaftNode } from "../../cluster/raft/index.ts";
import { type Clock, RequestQueue, WRITE_WINDOW_BYTES } from "../../lib/platform/index.ts";
import {
  type CommandBodies,
  type ConditionalCommandType,
  measureValue,
  type StateStore,
} from "../state/index.ts";
import { NON_GROWING_WRITE_WAIT_MS } from "./limits.ts";

interface NonGrowingWrite {
  readonly body: CommandBodies[ConditionalCommandType];
  readonly commit: () => Promise<unknown>;
  readonly refuse: () => Error;
}

/**
 * Gives a write whose estimate exceeds the quota its normal result, if it would not really grow the
 * store: its condition fails, or it deletes as much as it adds.
 */
export class NonGrowingWrites {
  readonly #state: StateStore;
  readonly #raft: Pick<RaftNode, "readBarrier">;
  readonly #queue: RequestQueue;

  constructor(state: StateStore, raft: Pick<RaftNode, "readBarrier">, clock: Clock) {
    this.#state = state;
    this.#raft = raft;
    this.#queue = new RequestQueue(clock);
  }

  /** Returns the command's result, or rejects with the error of `refuse` if it grows the store. */
  async run({ body, commit, refuse }: NonGrowingWrite): Promise<unknown> {
    const decide = async (onFit: () => Promise<unknown>): Promise<unknown> => {
      // A failed condition is a read that bypasses the log, so it must be linearizable.
      await this.#raft.readBarrier();
      const preview = this.#state.preview(body);
      if (preview.kind === "grows") throw refuse();
      return preview.kind === "fails" ? preview.result : onFit();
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
    return decide(() => this.#queue.run(request, () => decide(commit)));
  }
}
