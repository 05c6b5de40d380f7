import type { ServerContext } from "../context.ts";

/**
 * Merges the other voters' member lists into that of a new leader, which may have missed a join.
 * Use one instance per term.
 */
export class MemberListSync {
  readonly #context: ServerContext;
  readonly #exchanges = new Map<string, "running" | "merged">();
  #isComplete = false;

  constructor(context: ServerContext) {
    this.#context = context;
  }

  /** Whether this server has the lists of a majority of the voters, including its own. */
  get isComplete(): boolean {
    if (this.#isComplete) return true;
    const peers = this.#listOtherVoters();
    const merged = peers.filter((name) => this.#exchanges.get(name) === "merged");
    this.#isComplete = 2 * (merged.length + 1) > peers.length + 1;
    return this.#isComplete;
  }

  /** Starts the exchanges that are missing or have failed. */
  poll(): void {
    if (this.isComplete) return;
    for (const name of this.#listOtherVoters())
      if (!this.#exchanges.has(name)) void this.#exchange(name);
  }

  async #exchange(name: string): Promise<void> {
    this.#exchanges.set(name, "running");
    if (await this.#context.members.exchangeWith(name)) this.#exchanges.set(name, "merged");
    else this.#exchanges.delete(name);
  }

  #listOtherVoters(): readonly string[] {
    const { members, settings } = this.#context;
    const voters = members.servers().filter(({ id, voter }) => voter && id !== settings.id);
    return voters.map(({ name }) => name);
  }
}
