import { type Clock, TIME_SLICE_MS } from "../../lib/platform/index.ts";
import { assert } from "../../lib/util/assert.ts";
import { asLogIndex, type LogIndex } from "../../lib/util/ids.ts";
import type { RaftLogEntry } from "./core/index.ts";
import type { StateMachine } from "./interfaces.ts";
import { LONG_COMMAND_TIME_SLICE_MS } from "./limits.ts";
import type { Proposal, ProposalTracker } from "./proposals.ts";

export interface ApplierOptions {
  readonly clock: Clock;
  readonly machine: StateMachine;
  readonly proposals: ProposalTracker;
  readonly entryAt: (index: number) => RaftLogEntry | undefined;
  /** Called after each time slice that applied entries. */
  readonly applied: (upTo: LogIndex, entries: number, bytes: number, tookMs: number) => void;
  /** Called after a proposal is resolved. */
  readonly settled: (proposal: Proposal) => void;
}

/**
 * Applies committed entries to the state machine in time slices, yielding to the event loop between
 * them.
 */
export class Applier {
  readonly #options: ApplierOptions;
  #appliedIndex: LogIndex;
  #target: number;
  #scheduled = false;
  #paused = false;
  #stopped = false;

  constructor(options: ApplierOptions, appliedIndex: LogIndex) {
    this.#options = options;
    this.#appliedIndex = appliedIndex;
    this.#target = appliedIndex;
  }

  get appliedIndex(): LogIndex {
    return this.#appliedIndex;
  }

  /**
   * Advances the commit index and starts applying the newly committed entries. The first time slice
   * runs synchronously.
   */
  commitTo(upTo: LogIndex): void {
    if (upTo > this.#target) this.#target = upTo;
    if (!this.#scheduled) this.#run();
  }

  /** Pauses applying while a snapshot is restored. */
  pause(): void {
    this.#paused = true;
  }

  /** Resumes applying after the state was restored to `index`. */
  resumeAt(index: LogIndex): void {
    this.#paused = false;
    if (index > this.#appliedIndex) this.#appliedIndex = index;
    if (!this.#scheduled) this.#run();
  }

  stop(): void {
    this.#stopped = true;
  }

  #run(): void {
    this.#scheduled = false;
    if (this.#stopped || this.#paused || this.#appliedIndex >= this.#target) return;
    const { clock, machine, settled } = this.#options;
    const start = clock.now();
    const from = this.#appliedIndex;
    const done: Proposal[] = [];
    const results: unknown[] = [];
    const bytes = this.#applySlice(start, done, results);
    machine.applied(this.#appliedIndex);
    for (let at = 0; at < done.length; at++) {
      const proposal = done[at] as Proposal;
      proposal.resolve(results[at]);
      settled(proposal);
    }
    this.#options.applied(
      this.#appliedIndex,
      this.#appliedIndex - from,
      bytes,
      clock.now() - start,
    );
    if (this.#appliedIndex < this.#target) {
      this.#scheduled = true;
      clock.soon(() => this.#run());
    }
  }

  #applySlice(start: number, done: Proposal[], results: unknown[]): number {
    const { clock, machine, proposals, entryAt } = this.#options;
    let bytes = 0;
    while (this.#appliedIndex < this.#target) {
      const index = asLogIndex(this.#appliedIndex + 1);
      const entry = entryAt(index);
      assert(entry !== undefined, "a committed entry is in the log until it is applied");
      let result: unknown;
      if (entry.kind === "command") {
        result =
          machine.applyPart === undefined
            ? machine.apply(index, entry.data)
            : machine.applyPart(index, entry.data);
        if (machine.isApplying === true) {
          if (clock.now() - start < LONG_COMMAND_TIME_SLICE_MS) continue;
          break;
        }
        bytes += entry.data.length;
      }
      this.#appliedIndex = index;
      const proposal = proposals.applied(index, entry.term);
      if (proposal !== undefined) {
        done.push(proposal);
        results.push(result);
      }
      // Check after every entry, because a small command can be expensive to apply.
      if (this.#appliedIndex < this.#target && clock.now() - start >= TIME_SLICE_MS) break;
    }
    return bytes;
  }
}
