import type { Query, Read } from "../history.ts";
import type { DataClient } from "./data-client.ts";
import type { Caller, Recorder } from "./recorder.ts";

const WAIT_MS = [1_000, 4_000] as const;

/** Repeats a blocking query, and like `consul watch` delivers a result only if its index is new. */
export class Watcher {
  readonly #recorder: Recorder;
  readonly #data: DataClient;
  readonly #caller: Caller;
  readonly #query: Query;
  #previous: Read | undefined;
  #delivered: Read | undefined;

  constructor(recorder: Recorder, data: DataClient, caller: Caller, query: Query) {
    this.#recorder = recorder;
    this.#data = data;
    this.#caller = caller;
    this.#query = query;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { random } = this.#recorder.target;
    while (!signal.aborted) {
      const { outcome } = await this.#poll(Math.round(random.between(...WAIT_MS)));
      // A slow handler leaves a gap, in which the watcher has no query open.
      if (outcome !== "ok" || random.chance(0.3)) await this.#recorder.pause(4);
    }
  }

  /** Gives the watcher `waitMs` to catch up, and records its result. All writes must have ended. */
  async finish(waitMs: number): Promise<void> {
    const recorder = this.#recorder;
    const query: Query = { ...this.#query, mode: "consistent" };
    const current = await recorder.retry(query.key, () =>
      this.#data.read({ client: "final" }, query),
    );
    const deadlineMs = recorder.target.now() + waitMs;
    do await recorder.retry(query.key, () => this.#poll(WAIT_MS[0]));
    while (
      (this.#previous?.index ?? 0) < (current.index ?? 0) &&
      recorder.target.now() < deadlineMs
    );
    recorder.history.watchEnds.push({ delivered: this.#delivered, current });
  }

  async #poll(waitMs: number): Promise<Read> {
    const previous = this.#previous;
    const read = await this.#data.read(this.#caller, this.#query, previous && { previous, waitMs });
    if (read.outcome !== "ok") return read;
    if (read.index !== previous?.index) this.#delivered = read;
    this.#previous = read;
    return read;
  }
}
