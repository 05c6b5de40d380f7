import type { ServerContext } from "../context.ts";

/** How long a new leader waits for the lists before it acts on failures without them. */
const MAX_FAILURE_DELAY_MS = 3_000;
/** Limits the exchanges while many members fail. */
const MIN_REFRESH_INTERVAL_MS = 1_000;

/**
 * Merges the other voters' member lists into that of a new leader, which may have missed a join.
 * Use one instance per term.
 */
export class MemberListSync {
  readonly #context: ServerContext;
  readonly #running = new Set<string>();
  readonly #merged = new Set<string>();
  readonly #startedAt: number;
  #refreshedAt = Number.NEGATIVE_INFINITY;
  #isComplete = false;

  constructor(context: ServerContext) {
    this.#context = context;
    this.#startedAt = context.platform.clock.now();
  }

  /** Whether this server has the lists of a majority of the voters, including its own. */
  get isComplete(): boolean {
    if (this.#isComplete) return true;
    const peers = this.#listOtherVoters();
    const merged = peers.filter((name) => this.#merged.has(name));
    this.#isComplete = 2 * (merged.length + 1) > peers.length + 1;
    return this.#isComplete;
  }

  get delaysFailures(): boolean {
    const elapsedMs = this.#context.platform.clock.now() - this.#startedAt;
    return !this.isComplete && elapsedMs < MAX_FAILURE_DELAY_MS;
  }

  /** Starts the exchanges, or repeats them until they are complete. */
  poll(): void {
    if (!this.isComplete) this.#exchangeWithVoters();
  }

  /** Merges the lists again, unless that was just requested. */
  refresh(): void {
    const now = this.#context.platform.clock.now();
    if (now - this.#refreshedAt < MIN_REFRESH_INTERVAL_MS) return;
    this.#refreshedAt = now;
    this.#exchangeWithVoters();
  }

  #exchangeWithVoters(): void {
    for (const name of this.#listOtherVoters())
      if (!this.#running.has(name)) void this.#exchange(name);
  }

  async #exchange(name: string): Promise<void> {
    this.#running.add(name);
    if (await this.#context.members.exchangeWith(name)) this.#merged.add(name);
    this.#running.delete(name);
  }

  #listOtherVoters(): readonly string[] {
    const { members, settings } = this.#context;
    const voters = members.servers().filter(({ id, voter }) => voter && id !== settings.id);
    return voters.map(({ name }) => name);
  }
}
