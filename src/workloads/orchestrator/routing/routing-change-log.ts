import { MAX_RETAINED_ROUTING_CHANGES } from "../limits.ts";

interface Change {
  readonly version: number;
  readonly serviceId: string;
  /** `undefined` if the service itself was created, changed or removed. */
  readonly taskId: string | undefined;
}

/** A bounded log of which services and tasks changed in each version of the traffic table. */
export class RoutingChangeLog {
  readonly #changes: Change[] = [];
  #version = 1;
  /** The newest version whose changes have been discarded from the history. */
  #trimmedVersion = 0;
  #lastRemoval = 1;

  get version(): number {
    return this.#version;
  }

  /** The last version that may have removed an address or a port. The first version counts too. */
  get lastRemoval(): number {
    return this.#lastRemoval;
  }

  /** Records that a change that was just added may remove an address or a port. */
  markRemoval(): void {
    this.#lastRemoval = this.#version + 1;
  }

  /** Records a change for the next version. */
  add(serviceId: string, taskId: string | undefined): void {
    this.#changes.push({ version: this.#version + 1, serviceId, taskId });
  }

  /** Commits the recorded changes as a new version. Returns `false` if there were none. */
  commit(): boolean {
    if ((this.#changes.at(-1)?.version ?? 0) <= this.#version) return false;
    this.#version += 1;
    // Trim half at a time to amortize the cost.
    if (this.#changes.length > MAX_RETAINED_ROUTING_CHANGES) {
      const trimmed = this.#changes.splice(
        0,
        this.#changes.length - MAX_RETAINED_ROUTING_CHANGES / 2,
      );
      this.#trimmedVersion = trimmed.at(-1)?.version ?? this.#trimmedVersion;
    }
    return true;
  }

  /**
   * Returns the services changed after `version`, each with its changed task IDs or `all`. Returns
   * `undefined` if that version is no longer retained.
   */
  since(version: number): ReadonlyMap<string, ReadonlySet<string> | "all"> | undefined {
    if (version < this.#trimmedVersion) return undefined;
    const found = new Map<string, Set<string> | "all">();
    for (let at = this.#changes.length - 1; at >= 0; at--) {
      const change = this.#changes[at];
      if (change === undefined || change.version <= version) break;
      const { serviceId, taskId } = change;
      const tasks = found.get(serviceId);
      if (taskId === undefined) found.set(serviceId, "all");
      else if (tasks === undefined) found.set(serviceId, new Set([taskId]));
      else if (tasks !== "all") tasks.add(taskId);
    }
    return found;
  }
}
