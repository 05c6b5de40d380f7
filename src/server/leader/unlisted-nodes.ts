import type { Check } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import type { Member } from "../interfaces.ts";
import {
  DEAD_SERVER_TIMEOUT_MS,
  MASS_FAILURE_FRACTION,
  MASS_FAILURE_MIN_COUNT,
  MEMBER_RECONCILE_INTERVAL_MS,
} from "../limits.ts";

/**
 * How long a catalog node can be missing from a leader's gossip pool before it counts as failed. A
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

/** The unlisted nodes that the catalog does not reflect yet, by name. */
interface DueNodes {
  /** The nodes to deregister. */
  readonly gone: readonly string[];
  /** The nodes to mark critical. */
  readonly failed: readonly string[];
}

/**
 * Finds the catalog nodes of agents that are not in the member list, during one leadership term.
 * Gossip has either reaped such an agent or, on a server that has restarted, never heard of it.
 */
export class UnlistedNodeTracker {
  readonly #context: ServerContext;
  readonly #isRestored: boolean;
  readonly #serverStartedMs: number;
  /** Both maps are keyed by name in lower case. */
  #listed: ReadonlyMap<string, Member> = new Map();
  readonly #unlisted = new Map<string, UnlistedNode>();

  constructor(context: ServerContext, isRestored: boolean, serverStartedMs: number) {
    this.#context = context;
    this.#serverStartedMs = serverStartedMs;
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
      if (
        !this.#listed.has(key) &&
        !this.#unlisted.has(key) &&
        this.#findSerfCheck(name) !== undefined
      )
        this.#unlisted.set(key, { name, sinceMs: now, reapedId: undefined });
    }
  }

  findDue(): DueNodes {
    const { members, platform } = this.#context;
    const nodes = [...this.#unlisted.values()].filter((node) => this.#isInCatalog(node));
    const now = platform.clock.now();
    const gone: string[] = [];
    const failed: string[] = [];
    for (const node of nodes) {
      const { name, sinceMs, reapedId } = node;
      if (reapedId !== undefined || members.hasDeparted(name)) gone.push(name);
      else if (now < this.#getGraceEndMs(node, nodes.length)) continue;
      else if (!this.#mayReturn(name) || now - sinceMs >= DEAD_SERVER_TIMEOUT_MS) gone.push(name);
      else if (this.#findSerfCheck(name)?.status !== "critical") failed.push(name);
    }
    return { gone, failed };
  }

  /**
   * Returns until when an unknown agent can appear. The agents of a catalog that a new server has
   * restored may still be starting, and many unknown agents suggest that its pool is incomplete.
   */
  #getGraceEndMs({ sinceMs }: UnlistedNode, unknown: number): number {
    if (this.#isRestored) return this.#serverStartedMs + MEMBER_RECONCILE_INTERVAL_MS;
    const isMany =
      unknown > Math.max(MASS_FAILURE_MIN_COUNT, this.#listed.size * MASS_FAILURE_FRACTION);
    return sinceMs + (isMany ? MEMBER_RECONCILE_INTERVAL_MS : UNKNOWN_MEMBER_GRACE_MS);
  }

  /**
   * Reports whether an unknown agent is still a member, which was down when the servers started. That
   * excludes the past members in a restored catalog, removed nodes, and servers that Raft has dropped.
   */
  #mayReturn(name: string): boolean {
    const { state } = this.#context;
    const { node, services = [] } = state.catalog.nodeServices(name).value ?? {};
    const removedAgents = state.workloads.cluster().value?.removedAgents ?? {};
    const isRemoved = removedAgents[node?.id ?? ""] !== undefined;
    return !this.#isRestored && !isRemoved && !services.some(({ id }) => id === "consul");
  }

  /** Ignores an external node of the same name. A late write by the agent has the agent's ID. */
  #isInCatalog({ name, reapedId }: UnlistedNode): boolean {
    const node = this.#context.state.catalog.node(name).value;
    if (node === undefined) return false;
    return (node.id !== "" && node.id === reapedId) || this.#findSerfCheck(name) !== undefined;
  }

  #findSerfCheck(name: string): Check | undefined {
    return this.#context.state.health.findCheck(name, SERF_CHECK_ID);
  }
}
