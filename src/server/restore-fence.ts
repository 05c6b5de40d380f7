import { KvorumError } from "../lib/util/errors.ts";

/**
 * Rejects workload writes while a restore is proposed but not yet applied, since they were planned
 * against the state that it replaces. Compare-and-set cannot detect this: a new row has no expected
 * index, and restored rows keep their indexes.
 */
export class RestoreFence {
  #commit: Promise<unknown> | undefined;
  #restore: Promise<unknown> | undefined;

  /** Whether clients' writes must wait, because a restore would discard them without a copy. */
  get holdsClients(): boolean {
    return this.#restore !== undefined;
  }

  /** Holds clients' writes while `restore` saves and replaces the state. */
  async holdClientsDuring<T>(restore: () => Promise<T>): Promise<T> {
    const running = restore();
    this.#restore = running;
    try {
      return await running;
    } finally {
      this.#restore = undefined;
    }
  }

  /** Rejects after the restore with code `not-leader`, so that the agent sends its write again. */
  async holdClient(): Promise<never> {
    await Promise.allSettled([this.#restore]);
    throw createInterruptedError();
  }

  /** Closes the fence until a restore's last command, which was just proposed, has a result. */
  async closeDuring<T>(commit: Promise<T>): Promise<T> {
    this.#commit = commit;
    try {
      return await commit;
    } finally {
      this.#commit = undefined;
    }
  }

  /**
   * Calls `write` synchronously if the fence is open. Otherwise rejects after the restore with code
   * `not-leader`, as at the end of a term, so that the caller starts again from the new state.
   */
  async pass<T>(write: () => Promise<T>): Promise<T> {
    if (this.#commit === undefined) return write();
    await Promise.allSettled([this.#commit]);
    throw createInterruptedError();
  }
}

function createInterruptedError(): KvorumError {
  return new KvorumError("not-leader", "A restore interrupted the change; retry the request");
}
