// Remembers the agents that the LAN pool has refused, so that `status` can name them.

import {
  type GossipService,
  LAN_TIMING,
  type MergeCandidate,
  scalePushPullInterval,
} from "../../../cluster/gossip/index.ts";
import { type Clock, formatAddress } from "../../../lib/platform/index.ts";
import { MAX_FINDINGS_PER_AGENT, type RefusedAgent } from "../../../model/index.ts";

/** Outlasts three attempts at the default `retry_interval`. */
const REFUSAL_LIFETIME_MS = 100_000;
/** Gossip has declared an agent's previous run failed by this time after its start. */
const PREVIOUS_RUN_MS = 120_000;

type Pool = Pick<GossipService, "name" | "member" | "members">;

interface Refusal extends Omit<RefusedAgent, "ageMs"> {
  readonly at: number;
  /** The address of the member that had the same name, if there was one. */
  readonly namesakeAddress: string | undefined;
  /** Stays set if the agent leaves again. */
  isAdmitted: boolean;
}

export class RefusedAgentLog {
  readonly #clock: Pick<Clock, "now">;
  readonly #getPool: () => Pool | undefined;
  readonly #startedAt: number;
  /** By address. */
  readonly #refusals = new Map<string, Refusal>();

  constructor(clock: Pick<Clock, "now">, getPool: () => Pool | undefined) {
    this.#clock = clock;
    this.#getPool = getPool;
    this.#startedAt = clock.now();
  }

  record({ name, ip, port, tags }: MergeCandidate, cause: RefusedAgent["cause"]): void {
    // If this agent has moved, the others still list it at its previous address.
    const isNew = this.#clock.now() - this.#startedAt < PREVIOUS_RUN_MS;
    if (isNew && cause === "node-id" && name === this.#getPool()?.name) return;
    const address = formatAddress(ip, port);
    const namesake = this.#getPool()?.member(name);
    const namesakeAddress = namesake && formatAddress(namesake.ip, namesake.port);
    // After an agent has moved, gossip may still repeat its previous address.
    if (this.#refusals.get(namesakeAddress ?? "")?.namesakeAddress === address) return;
    const [id = "", datacenter = ""] = [tags.get("id"), tags.get("dc")];
    const refusal = { cause, name, address, id, datacenter, namesakeAddress };
    this.#refusals.delete(address);
    this.#refusals.set(address, { ...refusal, at: this.#clock.now(), isAdmitted: false });
    const [oldest = ""] = this.#refusals.keys();
    if (this.#refusals.size > MAX_FINDINGS_PER_AGENT) this.#refusals.delete(oldest);
  }

  /** Returns the agents that were recently refused, and have not been admitted since. */
  list(): readonly RefusedAgent[] {
    if (this.#refusals.size === 0) return [];
    const alive = (this.#getPool()?.members() ?? []).filter(({ status }) => status === "alive");
    // A clone with a member's name believes that it has joined, so it only shows in its syncs.
    const syncMs = scalePushPullInterval(LAN_TIMING.pushPullIntervalMs, alive.length);
    const now = this.#clock.now();
    return [...this.#refusals.values()].flatMap((refusal) => {
      const { address } = refusal;
      refusal.isAdmitted ||= alive.some(({ ip, port }) => formatAddress(ip, port) === address);
      const { at, namesakeAddress, isAdmitted, ...agent } = refusal;
      const lifetimeMs = Math.max(REFUSAL_LIFETIME_MS, namesakeAddress ? 2 * syncMs : 0);
      if (now - at >= lifetimeMs) {
        this.#refusals.delete(address);
        return [];
      }
      return isAdmitted ? [] : { ...agent, ageMs: Math.round(now - at) };
    });
  }
}
