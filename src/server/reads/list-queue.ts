import { type Clock, getListBudget } from "../../lib/platform/index.ts";
import { getCurrentActivity, markActivity } from "../../lib/util/activity.ts";

/**
 * Number of turns that one method may hold in the queue of the list budget. It bounds both the reads
 * that other work waits for, and the deferred reads of that method in one tick.
 */
const MAX_TURNS_PER_METHOD = 16;

interface MethodQueue {
  /** The waiting reads of each subject, oldest first. The first subject gets the next turn. */
  readonly bySubject: Map<string, (() => void)[]>;
  size: number;
}

/**
 * Orders the reads that wait for the list budget. Methods take turns, as do the subjects of one
 * method, so that one application's burst does not block other reads or RPC replies until it ends.
 */
export class ListQueue {
  readonly #clock: Clock;
  readonly #queues = new Map<string, MethodQueue>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves in a later tick, when it is the read's turn. */
  async waitForTurn(method: string, request: object): Promise<void> {
    const { kind, name } = getCurrentActivity();
    const queue: MethodQueue = this.#queues.get(method) ?? { bySubject: new Map(), size: 0 };
    this.#queues.set(method, queue);
    const subject = getSubject(request);
    const reads = queue.bySubject.get(subject) ?? [];
    queue.bySubject.set(subject, reads);
    queue.size += 1;
    if (queue.size <= MAX_TURNS_PER_METHOD) this.#requestTurn(queue);
    await new Promise<void>((resolve) => reads.push(resolve));
    markActivity(kind, name);
  }

  #requestTurn(queue: MethodQueue): void {
    getListBudget(this.#clock).defer(() => this.#resumeNext(queue));
  }

  #resumeNext(queue: MethodQueue): void {
    const [first] = queue.bySubject;
    if (first === undefined) return;
    const [subject, reads] = first;
    reads.shift()?.();
    queue.bySubject.delete(subject);
    if (reads.length > 0) queue.bySubject.set(subject, reads);
    queue.size -= 1;
    if (queue.size >= MAX_TURNS_PER_METHOD) this.#requestTurn(queue);
  }
}

/** Returns the top-level key prefix or the service that a read names, or "" if it names neither. */
function getSubject(request: object): string {
  if ("prefix" in request && typeof request.prefix === "string")
    return request.prefix.split("/", 1)[0] ?? "";
  return "service" in request && typeof request.service === "string" ? request.service : "";
}
