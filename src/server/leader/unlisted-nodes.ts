import type { ServerContext } from "../context.ts";
import type { Member } from "../interfaces.ts";
import {
  MASS_FAILURE_FRACTION,
  MASS_FAILURE_MIN_COUNT,
  MEMBER_RECONCILE_INTERVAL_MS,
} from "../limits.ts";

/**
 * How long a catalog node can be missing from a leader's gossip pool before it is deregistered. A
 * server that has restarted learns of all live members in its first push/pull.
 */
const UNKNOWN_MEMBER_GRACE_MS = 10_000;

export const SERF_CHECK_ID = "serfHealth";

interface UnlistedNode {
  readonly name: string;
  readonly sinceMs: number;
  /** The agent's node ID, if the leader saw the agent disappear from the member list. */
  readonly reapedId: string | undefined;
}

/**
 * Finds the catalog nodes of agents that are not in the member list, during one leadership term.
 * Gossip has either reaped such an agent or, on a server that has restarted, never heard of it.
 */
export class UnlistedNodeTracker {
  readonly #context: ServerContext;
  readonly #isRestored: boolean;
  /** Both maps are keyed by name in lower case. */
  #listed: ReadonlyMap<string, Member> = new Map();
  readonly #unlisted = new Map<string, UnlistedNode>();

  constructor(context: ServerContext, isRestored: boolean) {
    this.#context = context;
    this.#isRestored = isRestored;
  }

  /** Records the current member list. */
  observe(members: readonly Member[]): void {
    if (!this.#context.members.pooled) return;
    const sinceMs = this.#context.platform.clock.now();
    const listed = new Map(members.map((member) => [member.name.toLowerCase(), member]));
    for (const [key, { name, id }] of this.#listed)
      if (!listed.has(key)) this.#unlisted.set(key, { name, sinceMs, reapedId: id });
    for (const key of this.#unlisted.keys()) if (listed.has(key)) this.#unlisted.delete(key);
    this.#listed = listed;
  }

  /** Looks for agents that an earlier leader registered, and forgets those that are long gone. */
  scanCatalog(): void {
    const { members, state, platform } = this.#context;
    if (!members.pooled) return;
    const now = platform.clock.now();
    this.observe(members.members());
    for (const [key, node] of this.#unlisted)
      if (now - node.sinceMs >= MEMBER_RECONCILE_INTERVAL_MS && !this.#isInCatalog(node))
        this.#unlisted.delete(key);
    for (const { node: name } of state.catalog.nodes({}).value) {
      const key = name.toLowerCase();
      if (!this.#listed.has(key) && !this.#unlisted.has(key) && this.#hasSerfCheck(name))
        this.#unlisted.set(key, { name, sinceMs: now, reapedId: undefined });
    }
  }

  /** Returns the names of the nodes to deregister now. */
  findDue(): readonly string[] {
    const { members, platform } = this.#context;
    const nodes = [...this.#unlisted.values()].filter((node) => this.#isInCatalog(node));
    if (nodes.length === 0) return [];
    const deadline = platform.clock.now() - this.#getGraceMs(nodes.length);
    return nodes
      .filter(
        ({ name, sinceMs, reapedId }) =>
          reapedId !== undefined || members.hasDeparted(name) || sinceMs <= deadline,
      )
      .map(({ name }) => name);
  }

  /**
   * Returns how long an unknown agent has to appear. The agents of a restored catalog may still be
   * starting, and many unknown agents suggest that this server's pool is incomplete.
   */
  #getGraceMs(unknown: number): number {
    const isMany =
      unknown > Math.max(MASS_FAILURE_MIN_COUNT, this.#listed.size * MASS_FAILURE_FRACTION);
    return this.#isRestored || isMany ? MEMBER_RECONCILE_INTERVAL_MS : UNKNOWN_MEMBER_GRACE_MS;
  }

  /** Ignores an external node of the same name. A late write by the agent has the agent's ID. */
  #isInCatalog({ name, reapedId }: UnlistedNode): boolean {
    const node = this.#context.state.catalog.node(name).value;
    if (node === undefined) return false;
    return (node.id !== "" && node.id === reapedId) || this.#hasSerfCheck(name);
  }

  #hasSerfCheck(name: string): boolean {
    const checks = this.#context.state.health.node(name).value;
    return checks.some(({ checkId }) => checkId === SERF_CHECK_ID);
  }
}
