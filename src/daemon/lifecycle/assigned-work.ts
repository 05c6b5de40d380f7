import { type Clock, pause } from "../../lib/platform/index.ts";
import { unlessAborted } from "../../lib/util/abort.ts";
import { type Assignments, type Backend, heldIn, type Read, type TaskRow, withChanges, withDelta } from "../../model/index.ts";
import { assignments } from "./node-calls.ts";

export interface AssignedWorkOptions {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly nodeId: string;
  /** Ends the question that is under way. */
  readonly signal: AbortSignal;
}

/**
 * What a node has to run, for everybody in its agent who follows it: one question is under way at a time, and what has not changed is sent once. The servers wait
 * with their answer until something has changed; whichever server is asked answers by itself.
 */
export class AssignedWork {
  readonly #with: AssignedWorkOptions;
  #known: Read<Assignments> | undefined;
  /** The known tasks. */
  #byId = new Map<string, TaskRow>();
  #asking: Promise<Read<Assignments>> | undefined;

  constructor(options: AssignedWorkOptions) {
    this.#with = options;
  }

  /**
   * The whole of it, as soon as its index is another one than `index`; 0: at once. After some minutes it comes unchanged, so that whoever follows it can compare.
   * Rejects when either signal is given, and when no server answers.
   */
  async read(index: number, signal: AbortSignal): Promise<Read<Assignments>> {
    if (this.#known !== undefined && this.#known.meta.index !== index) return this.#known;
    this.#asking ??= this.#ask().finally(() => (this.#asking = undefined));
    return unlessAborted(this.#asking, signal);
  }

  async #ask(): Promise<Read<Assignments>> {
    const known = this.#known;
    const answer = known === undefined ? await this.#whole() : ((await this.#changes(known)) ?? (await this.#whole()));
    if (answer.value.delta === undefined) this.#byId = new Map(answer.value.tasks.map((task) => [task.id, task]));
    this.#known = answer.value.node === undefined ? undefined : answer;
    return answer;
  }

  #whole(): Promise<Read<Assignments>> {
    return assignments(this.#with.backend, { ...this.#with, minIndex: 0 });
  }

  /** `undefined`: what has come does not fit what is known. The server may be behind the one that was asked before, so the leader has to say. */
  async #changes({ value: known, meta: { index } }: Read<Assignments>): Promise<Read<Assignments> | undefined> {
    const pauseMs = known.delta?.pauseMs ?? 0;
    if (pauseMs > 0) await pause(this.#with.clock, pauseMs, this.#with.signal);
    const { value, meta } = await assignments(this.#with.backend, { ...this.#with, minIndex: index, held: heldIn(known) });
    if (meta.index < index) return undefined;
    const whole = value.delta === undefined ? withChanges(known, value) : withDelta(known, value, this.#byId);
    return whole && { value: whole, meta };
  }
}
