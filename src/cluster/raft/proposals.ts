import type { MonotonicMs } from "../../lib/platform/index.ts";
import { assert } from "../../lib/util/assert.ts";
import { IdTable } from "../../lib/util/collections/id-table.ts";
import { KvorumError, LEADER_OVERLOADED_DETAIL } from "../../lib/util/errors.ts";
import { FAILURES } from "../../lib/util/failures.ts";
import type { LogIndex, Term } from "../../lib/util/ids.ts";
import { MAX_APPEND_ENTRIES } from "./core/index.ts";
import { MAX_ENTRY_BYTES, MAX_PENDING_PROPOSALS, MAX_WRITE_BATCH_BYTES } from "./limits.ts";

export interface Proposal {
  readonly data: Uint8Array;
  readonly at: MonotonicMs;
  term: Term | undefined;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: KvorumError) => void;
}

/**
 * Tracks proposals as they are queued, appended to the log and resolved with the state machine's
 * result.
 */
export class ProposalTracker {
  #queued: Proposal[] = [];
  readonly #appended = new IdTable<Proposal>();
  readonly #maxBytes: number;
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get gathered(): number {
    return this.#queued.length;
  }

  /**
   * Queues a proposal. Rejects with code `unavailable` if the queue is full, or with `too-large` if
   * the entry exceeds the size limit. A rejected proposal is not queued.
   */
  add(data: Uint8Array, at: MonotonicMs): Promise<unknown> {
    if (data.length > MAX_ENTRY_BYTES)
      return Promise.reject(
        new KvorumError(
          "too-large",
          `Cannot propose ${data.length} bytes: at most ${MAX_ENTRY_BYTES}`,
        ),
      );
    const waiting = this.#queued.length + this.#appended.size;
    if (
      waiting >= MAX_PENDING_PROPOSALS ||
      (waiting > 0 && this.#bytes + data.length > this.#maxBytes)
    ) {
      return Promise.reject(
        new KvorumError("unavailable", `Cannot propose: ${waiting} proposals are already waiting`, {
          detail: LEADER_OVERLOADED_DETAIL,
        }),
      );
    }
    this.#bytes += data.length;
    return new Promise((resolve, reject) => {
      this.#queued.push({ data, at, term: undefined, resolve, reject });
    });
  }

  /** Removes and returns the next batch to append. */
  take(): readonly Proposal[] {
    const queued = this.#queued;
    const limit = Math.min(queued.length, MAX_APPEND_ENTRIES);
    let count = 0;
    for (let bytes = 0; count < limit && bytes < MAX_WRITE_BATCH_BYTES; count++)
      bytes += (queued[count] as Proposal).data.length;
    if (count < queued.length) return queued.splice(0, count);
    this.#queued = [];
    return queued;
  }

  /** Records that the batch was appended starting at index `first`. */
  markAppended(batch: readonly Proposal[], first: LogIndex, term: Term): void {
    let index = first as number;
    for (const proposal of batch) {
      assert(proposal.term === undefined, "a proposal is appended once");
      assert(!this.#appended.has(index), "a log index has at most one waiting proposal");
      proposal.term = term;
      this.#appended.set(index++, proposal);
    }
  }

  /**
   * Removes and returns the proposal at `index`. If an entry from another term has overwritten that
   * index, rejects the proposal and returns `undefined`.
   */
  applied(index: LogIndex, term: Term): Proposal | undefined {
    if (this.#appended.size === 0) return undefined;
    const proposal = this.#appended.get(index);
    if (proposal === undefined) return undefined;
    this.#appended.delete(index);
    this.#bytes -= proposal.data.length;
    if (proposal.term === term) return proposal;
    proposal.reject(leadershipLostError());
    return undefined;
  }

  rejectBatch(batch: readonly Proposal[], error: KvorumError): void {
    for (const proposal of batch) {
      this.#bytes -= proposal.data.length;
      proposal.reject(error);
    }
  }

  /**
   * Rejects the appended proposals whose index is greater than `above`, because their outcome is
   * unknown. Committed proposals still resolve when they are applied.
   */
  rejectAppended(above: number, error: KvorumError = leadershipLostError()): void {
    assert(FAILURES[error.code].effect === "unknown", "an appended proposal may still commit");
    this.#rejectWhere((index) => index > above, error);
  }

  /**
   * Rejects the proposals whose entries are included in an installed snapshot. This server never
   * applies those entries, so their results are unknown.
   */
  rejectCoveredBySnapshot(upTo: number): void {
    this.#rejectWhere((index) => index <= upTo, leadershipLostError());
  }

  #rejectWhere(matches: (index: number) => boolean, error: KvorumError): void {
    const rejected: Proposal[] = [];
    for (const [index, proposal] of this.#appended.entries()) {
      if (!matches(index)) continue;
      this.#appended.delete(index);
      rejected.push(proposal);
    }
    this.rejectBatch(rejected, error);
  }

  rejectQueued(error: KvorumError): void {
    const queued = this.#queued;
    this.#queued = [];
    this.rejectBatch(queued, error);
  }
}

function leadershipLostError(): KvorumError {
  return new KvorumError("leadership-lost", "Leadership was lost during the write");
}
