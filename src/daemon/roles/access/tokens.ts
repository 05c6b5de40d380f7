import type { AgentTokens } from "../../config/index.ts";

/** The agent's own tokens, which may be changed while it runs. */
export class OwnTokens {
  #tokens: AgentTokens;
  readonly #listeners = new Set<() => void>();

  constructor(tokens: AgentTokens) {
    this.#tokens = tokens;
  }

  /** Of requests that carry none. */
  get forRequests(): string {
    return this.#tokens.default;
  }

  /** For what the agent does by itself. */
  get forAgent(): string {
    return this.#tokens.agent || this.#tokens.default;
  }

  get all(): AgentTokens {
    return this.#tokens;
  }

  /** Whether it is good for this agent alone, also while no server can be reached. */
  isMaster(token: string): boolean {
    return token !== "" && token === this.#tokens.agentMaster;
  }

  /** Whether the agent shows it itself, for what it does or for requests that bring none. */
  isOwn(token: string): boolean {
    return token === this.forRequests || token === this.forAgent;
  }

  set(changes: Partial<AgentTokens>): void {
    this.#tokens = { ...this.#tokens, ...changes };
    for (const listener of this.#listeners) listener();
  }

  /** Calls `listener` whenever a token has been set. */
  onChange(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }
}
