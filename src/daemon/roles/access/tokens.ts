import { createHash } from "node:crypto";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { Listeners } from "../../../lib/util/listeners.ts";
import type { AgentTokens } from "../../config/index.ts";

export type TokenName = keyof AgentTokens;

/** Stands in `StoredToken.replaces` for any token that is configured when the agent loads it. */
export const ANY_CONFIGURED_TOKEN = "*";

/** A token that was set through the HTTP API, in the form that outlasts a restart. */
export interface StoredToken {
  readonly name: TokenName;
  readonly token: string;
  /** The digest of the configured token that it replaced. A file of 0.7.0 has none. */
  readonly replaces: string | undefined;
}

/**
 * The agent's own ACL tokens. Each comes from the configuration or from the HTTP API, whichever set
 * it last.
 */
export class AgentTokenStore {
  #configured: AgentTokens;
  #issued: string | undefined;
  readonly #fromApi = new Map<TokenName, string>();
  #tokens: AgentTokens;
  readonly #listeners = new Listeners<void>();

  /** `issued` is the token that a swarm gave this node. It replaces the configured agent token. */
  constructor(configured: AgentTokens, issued?: string) {
    this.#configured = configured;
    this.#issued = issued;
    this.#tokens = this.#merge();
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

  /** Sets a token on behalf of the HTTP API. */
  set(name: TokenName, token: string): void {
    this.#fromApi.set(name, token);
    this.#update();
  }

  /** Applies a reloaded configuration. Only a new token in it replaces one from the HTTP API. */
  configure(configured: AgentTokens): void {
    const stored = this.listStored();
    this.#configured = configured;
    this.restore(stored);
  }

  /** Replaces the token that the swarm has issued. An agent token from the HTTP API stays. */
  reissue(token: string): void {
    this.#issued = token;
    this.#update();
  }

  /** Returns the tokens that were set through the HTTP API. */
  listStored(): readonly StoredToken[] {
    return [...this.#fromApi].map(([name, token]) => ({
      name,
      token,
      replaces: digestToken(this.#getConfigured(name)),
    }));
  }

  /** Applies stored tokens, except those for which the configuration has had a new token since. */
  restore(stored: readonly StoredToken[]): void {
    const before = this.#tokens;
    this.#fromApi.clear();
    for (const each of stored) if (this.#isLatest(each)) this.#fromApi.set(each.name, each.token);
    if (!deepEqual(this.#merge(), before)) this.#update();
  }

  /** Calls `listener` whenever a token has been set. */
  onChange(listener: () => void): Disposable {
    return this.#listeners.add(listener);
  }

  #isLatest({ name, replaces }: StoredToken): boolean {
    // A file without digests also has copies of the tokens that were configured or issued then.
    if (replaces === undefined && this.#isIssued(name)) return false;
    if (replaces === ANY_CONFIGURED_TOKEN) return true;
    const configured = this.#getConfigured(name);
    return configured === "" || replaces === digestToken(configured);
  }

  #isIssued(name: TokenName): boolean {
    return name === "agent" && this.#issued !== undefined;
  }

  #getConfigured(name: TokenName): string {
    return this.#isIssued(name) ? "" : this.#configured[name];
  }

  #merge(): AgentTokens {
    const merged = { ...this.#configured, ...Object.fromEntries(this.#fromApi) };
    if (this.#issued === undefined) return merged;
    return { ...merged, agent: this.#fromApi.get("agent") || this.#issued };
  }

  #update(): void {
    this.#tokens = this.#merge();
    this.#listeners.emit();
  }
}

function digestToken(token: string): string {
  return createHash("sha256").update(token).digest("hex");
}
