import type { Clock } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Admitted } from "../../model/index.ts";
import { ADMISSION_MS } from "./limits.ts";

/** Whether the cluster knows this agent as a node, and who waits for that. */
export class NodeAdmission {
  readonly #clock: Clock;
  /** `undefined` tells that it never will be one. */
  readonly #waiting = new Set<(admitted: Admitted | undefined) => void>();
  #admitted: Admitted | undefined;
  #refused = "";

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get admitted(): Admitted | undefined {
    return this.#admitted;
  }

  /** Why the cluster does not want it; empty where it does, or has not said. */
  get refused(): string {
    return this.#refused;
  }

  /** The agent is another one, and has to ask. */
  reset(): void {
    this.#admitted = undefined;
    this.#refused = "";
  }

  accept(admitted: Admitted): void {
    this.#admitted = admitted;
    this.#refused = "";
    this.#tell(admitted);
  }

  refuse(why: string): void {
    this.#refused = why;
    this.#admitted = undefined;
  }

  /** The agent is stopping. */
  end(): void {
    this.#tell(undefined);
  }

  /** Resolves when the cluster knows this node. Rejects with `timeout`, and with `unavailable` when the agent stops. */
  wait(withinMs = ADMISSION_MS): Promise<Admitted> {
    if (this.#admitted !== undefined) return Promise.resolve(this.#admitted);
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(withinMs, () => {
        this.#waiting.delete(done);
        reject(new KvorumError("timeout", "Timeout was reached before node joined"));
      });
      const done = (admitted: Admitted | undefined): void => {
        timer[Symbol.dispose]();
        if (admitted === undefined) reject(new KvorumError("unavailable", "The agent is stopping"));
        else resolve(admitted);
      };
      this.#waiting.add(done);
    });
  }

  #tell(admitted: Admitted | undefined): void {
    for (const done of this.#waiting) done(admitted);
    this.#waiting.clear();
  }
}
