import type { Clock, Random } from "../../../lib/platform/index.ts";
import { AVOID_MS } from "./limits.ts";

/** A task as a connection reaches it. */
export interface Backend {
  readonly taskId: string;
  readonly host: string;
  readonly port: number;
  /** It runs on this node. */
  readonly isHere: boolean;
}

/** Chooses the tasks behind one published port in turns. */
export class Balancer {
  readonly #clock: Clock;
  /** Tasks that could not be reached, and until when they are tried last. */
  readonly #failed = new Map<string, number>();
  #backends: readonly Backend[] = [];
  #turn: number;

  constructor({ clock, random }: { readonly clock: Clock; readonly random: Random }) {
    this.#clock = clock;
    // Else all nodes would send their first connection to the same task.
    this.#turn = random.int(1_000);
  }

  get backends(): readonly Backend[] {
    return this.#backends;
  }

  set backends(backends: readonly Backend[]) {
    this.#backends = backends;
    for (const id of this.#failed.keys()) if (!backends.some(({ taskId }) => taskId === id)) this.#failed.delete(id);
  }

  /** The next task that is not among `tried`; `undefined`: there is none left. */
  next(tried?: ReadonlySet<string>): Backend | undefined {
    const { length } = this.#backends;
    let last: Backend | undefined;
    for (let step = 0; step < length; step++) {
      const backend = this.#backends[(this.#turn + step) % length];
      if (backend === undefined || tried?.has(backend.taskId) === true) continue;
      if (this.#failed.size > 0 && this.#isAvoided(backend)) {
        last ??= backend;
        continue;
      }
      this.#turn = (this.#turn + step + 1) % length;
      return backend;
    }
    return last;
  }

  failed({ taskId }: Backend): void {
    this.#failed.set(taskId, this.#clock.now() + AVOID_MS);
  }

  #isAvoided({ taskId }: Backend): boolean {
    const until = this.#failed.get(taskId);
    if (until === undefined) return false;
    if (until > this.#clock.now()) return true;
    this.#failed.delete(taskId);
    return false;
  }
}
