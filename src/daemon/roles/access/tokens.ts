import { Listeners } from "../../../lib/util/listeners.ts";
import type { AgentTokens } from "../../config/index.ts";

/** The agent's own ACL tokens, which can be changed at runtime. */
export class AgentTokenStore {
  #tokens: AgentTokens;
  readonly #listeners = new Listeners<void>();

  constructor(tokens: AgentTokens) {
    this.#tokens = tokens;
  }

  /** The token for requests that have none. */
  get forRequests(): string {
    return this.#tokens.default;
  }

  /** The token for DNS queries. */
  get forDns(): string {
    return this.#tokens.dns || this.#tokens.default;
  }

  /** The token for the agent's own operations. */
  get forAgent(): string {
    return this.#tokens.agent || this.#tokens.default;
  }

  get all(): AgentTokens {
    return this.#tokens;
  }

  /**
   * Reports whether this is the agent master token, which is valid only on this agent and works
   * without servers.
   */
  isMaster(token: string): boolean {
    return token !== "" && token === this.#tokens.agentMaster;
  }

  /** Reports whether this is the agent token or the default token. */
  isOwn(token: string): boolean {
    return token === this.forRequests || token === this.forAgent;
  }

  set(changes: Partial<AgentTokens>): void {
    this.#tokens = { ...this.#tokens, ...changes };
    this.#listeners.emit();
  }

  /** Calls `listener` whenever a token has been set. */
  onChange(listener: () => void): Disposable {
    return this.#listeners.add(listener);
  }
}
