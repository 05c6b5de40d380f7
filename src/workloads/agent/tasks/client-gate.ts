import { type Clock, Deadline } from "../../../lib/platform/index.ts";
import { waitForAbort } from "../../../lib/util/async/abort.ts";
import { TaskError } from "./errors.ts";

/** How long a prepared container waits for its client, which may have died. */
const CLIENT_TIMEOUT_MS = 60_000;

/** Delays the start of a container until its client has attached, so that no output is lost. */
export class ClientGate {
  readonly #clock: Clock;
  /** The IDs of the tasks that have a client. */
  readonly #attached = new Set<string>();
  readonly #waiting = new Map<string, Deadline>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves once the task has a client. Rejects with `TaskError` if none attaches in time. */
  async wait(taskId: string, signal: AbortSignal): Promise<void> {
    if (this.#attached.has(taskId)) return;
    using deadline = new Deadline(this.#clock, CLIENT_TIMEOUT_MS, signal);
    this.#waiting.set(taskId, deadline);
    await waitForAbort(deadline.signal);
    this.#waiting.delete(taskId);
    signal.throwIfAborted();
    if (deadline.hasExpired) throw new TaskError("no client has attached to the container");
  }

  /** Lets the task start, until the result is disposed. */
  open(taskId: string): Disposable {
    this.#attached.add(taskId);
    this.#waiting.get(taskId)?.abort();
    return { [Symbol.dispose]: () => void this.#attached.delete(taskId) };
  }
}
