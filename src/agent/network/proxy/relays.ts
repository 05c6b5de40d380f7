import { maxRelays } from "./limits.ts";
import type { Relay } from "./relay.ts";

/** The connections that this agent relays now, and their tasks. */
export class Relays {
  /** With the task of each; `undefined`: it has none yet. */
  readonly #tasks = new Map<Relay, string | undefined>();
  readonly #byTask = new Map<string, Set<Relay>>();

  /** `false`: there is no room for another. */
  add(relay: Relay): boolean {
    if (this.#tasks.size >= maxRelays) return false;
    this.#tasks.set(relay, undefined);
    return true;
  }

  /** From now on this task answers it, if it takes the connection. */
  lead(relay: Relay, taskId: string): void {
    if (!this.#tasks.has(relay)) return;
    this.#leave(relay);
    this.#tasks.set(relay, taskId);
    const relays = this.#byTask.get(taskId);
    if (relays === undefined) this.#byTask.set(taskId, new Set([relay]));
    else relays.add(relay);
  }

  remove(relay: Relay): void {
    this.#leave(relay);
    this.#tasks.delete(relay);
  }

  /** Tasks that still answer somebody, among those that get no new connections. */
  busy(isReached: (taskId: string) => boolean): readonly string[] {
    const busy: string[] = [];
    for (const [taskId, relays] of this.#byTask) {
      if (!isReached(taskId) && [...relays].some((relay) => relay.isBusy)) busy.push(taskId);
    }
    return busy;
  }

  closeAll(): void {
    for (const relay of [...this.#tasks.keys()]) relay.reset();
  }

  #leave(relay: Relay): void {
    const taskId = this.#tasks.get(relay);
    const relays = taskId === undefined ? undefined : this.#byTask.get(taskId);
    if (taskId === undefined || relays === undefined) return;
    relays.delete(relay);
    if (relays.size === 0) this.#byTask.delete(taskId);
  }
}
