// Finds the tokens that an agent holds, and that have expired or soon will.

import {
  type Clock,
  getDelayUntilNextPeriodMs,
  type Platform,
  RecurringTask,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import {
  type AgentTokenType,
  DEFAULT_READ_OPTIONS,
  type DueToken,
  getTokenDueTime,
  isShortLivedToken,
  MAX_FINDINGS_PER_AGENT,
  type TokenLifetime,
  type TokenUse,
  WARNING_REPORT_INTERVAL_MS,
} from "../../../model/index.ts";
import type { TokenName } from "../access/tokens.ts";
import type { RunningAgent } from "../options.ts";

const MAX_LOOKUPS_PER_PASS = 20;
/** The lookups of an unknown token also show the servers that it is in use, if it has expired. */
const RETRY_INTERVAL_MS = 60_000;

/** The two tokens without a type are never sent to a server. */
const TOKEN_TYPES: Readonly<Record<TokenName, AgentTokenType | undefined>> = {
  agent: "agent",
  default: "default",
  dns: "dns",
  replication: "replication",
  externalChecks: "external_checks",
  configFileRegistration: "config_file_service_registration",
  master: undefined,
  agentMaster: undefined,
};

type Holder = Pick<RunningAgent, "config" | "tokens" | "local" | "backend">;

interface HeldToken {
  readonly secret: string;
  readonly use: TokenUse;
  /** True for the token of registrations that the catalog has. */
  readonly isIdle?: boolean;
}

interface Lookup {
  readonly at: number;
  readonly token: (TokenLifetime & { readonly id: string }) | undefined;
}

/**
 * Looks each token up once, because its expiry never changes. The servers could not notice an idle
 * token by themselves, such as that of a service that is in sync.
 */
export class HeldTokenWatcher implements Disposable {
  readonly #agent: Holder;
  readonly #clock: Clock;
  readonly #task: RecurringTask | undefined;
  /** By secret. It has only the tokens that the agent holds. */
  readonly #lookups = new Map<string, Lookup>();
  #due: readonly DueToken[] = [];

  constructor(agent: Holder, { clock, jobs }: Pick<Platform, "clock" | "jobs">) {
    this.#agent = agent;
    this.#clock = clock;
    if (!agent.config.access.enabled) return;
    const pauseMs = (): number =>
      getDelayUntilNextPeriodMs(clock.now(), WARNING_REPORT_INTERVAL_MS);
    const job = jobs.add({ name: "agent token check" });
    const run = (): Promise<void> => this.#check();
    this.#task = new RecurringTask({ clock, job, run, pauseMs, failed: crashOnBug });
    this.#task.next(pauseMs());
  }

  /** The due tokens as of the last pass. The agent's own come first. */
  get due(): readonly DueToken[] {
    return this.#due;
  }

  [Symbol.dispose](): void {
    this.#task?.[Symbol.dispose]();
  }

  async #check(): Promise<void> {
    const held = this.#listHeld();
    const secrets = new Set(held.map(({ secret }) => secret));
    for (const secret of this.#lookups.keys())
      if (!secrets.has(secret)) this.#lookups.delete(secret);
    const getAskedAt = (secret: string): number =>
      this.#lookups.get(secret)?.at ?? Number.MIN_SAFE_INTEGER;
    const cutoff = this.#clock.now() - RETRY_INTERVAL_MS;
    const unknown = [...secrets]
      .filter((secret) => !this.#lookups.get(secret)?.token && getAskedAt(secret) <= cutoff)
      .sort((a, b) => getAskedAt(a) - getAskedAt(b));
    await Promise.all(unknown.slice(0, MAX_LOOKUPS_PER_PASS).map((each) => this.#lookUp(each)));
    const now = this.#clock.wall();
    const due = held.flatMap(({ secret, use, isIdle }) => {
      const token = this.#lookups.get(secret)?.token;
      if (token?.expiresAt === undefined || getTokenDueTime(token, use) > now) return [];
      // A deployment's token is meant to expire, and its instance stays in the catalog without it.
      if (isIdle && isShortLivedToken(token)) return [];
      return { accessorId: token.id, expiresAt: Math.round(token.expiresAt), use };
    });
    this.#due = due.slice(0, MAX_FINDINGS_PER_AGENT);
  }

  #listHeld(): readonly HeldToken[] {
    const { tokens, local } = this.#agent;
    const names = Object.keys(TOKEN_TYPES) as TokenName[];
    const own = names.flatMap((name) => {
      const [secret, use] = [tokens.all[name], TOKEN_TYPES[name]];
      return secret === "" || use === undefined ? [] : { secret, use };
    });
    const registered = [...(local?.listRegistrationTokens() ?? [])].map(
      ([secret, isNeeded]): HeldToken => ({ secret, use: "registration", isIdle: !isNeeded }),
    );
    return [...own, ...registered];
  }

  async #lookUp(secret: string): Promise<void> {
    const options = { ...DEFAULT_READ_OPTIONS, token: secret, consistency: "stale" } as const;
    let token: Lookup["token"];
    try {
      const { value } = await this.#agent.backend.call("Acl.Self", { options });
      token = value.rows.aclTokens?.[0];
    } catch (error) {
      // Failing calls have a report of their own.
      crashOnBug(error);
    }
    this.#lookups.set(secret, { at: this.#clock.now(), token });
  }
}
