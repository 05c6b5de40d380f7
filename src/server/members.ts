import type { RaftNode } from "../cluster/raft/index.ts";
import { perObject } from "../lib/util/per-object.ts";
import type { Member, MemberSource, PoolAgent } from "./ports.ts";
import type { RaftMembers } from "./raft-members.ts";

/** An agent that is no server has no vote, whatever raft's configuration says. */
const voteless = perObject((agent: PoolAgent): Member => ({ ...agent, voter: false }));

interface PoolMembers {
  readonly pool: readonly PoolAgent[];
  /** Their ids. */
  readonly voters: string;
  readonly members: readonly Member[];
  /** Ids of the servers among them. */
  readonly servers: ReadonlySet<string>;
}

/**
 * Who is there: the LAN pool's agents, and servers of raft's configuration that the pool does not know (it may not have heard of them yet, or
 * there is no pool), as raft's own contact tells of them.
 */
export class Members {
  readonly #raft: RaftNode;
  readonly #inRaft: RaftMembers;
  readonly #pool: MemberSource | undefined;
  /** The pool's agents as they were last made members: the pool gives the same list until somebody has changed, and many look at it. */
  #last: PoolMembers | undefined;

  constructor(options: { readonly raft: RaftNode; readonly inRaft: RaftMembers; readonly pool: MemberSource | undefined }) {
    this.#raft = options.raft;
    this.#inRaft = options.inRaft;
    this.#pool = options.pool;
  }

  /** Whether there is a pool, which hears of a death sooner than raft and tells of servers that come back. */
  get pooled(): boolean {
    return this.#pool !== undefined;
  }

  members(): readonly Member[] {
    const pool = this.#pool?.members() ?? [];
    if (pool.length === 0) return this.#inRaft.members();
    const { configuration } = this.#raft.status();
    const voters = new Set(configuration.servers.flatMap(({ id, suffrage }) => (suffrage === "voter" ? [id] : [])));
    const key = [...voters].join();
    if (this.#last?.pool !== pool || this.#last.voters !== key) {
      const members = pool.map((agent) => (agent.server && voters.has(agent.id) ? { ...agent, voter: true } : voteless(agent)));
      this.#last = { pool, voters: key, members, servers: new Set(members.flatMap(({ id, server }) => (server ? [id] : []))) };
    }
    const { members, servers } = this.#last;
    const others = this.#inRaft.members().filter(({ id }) => !servers.has(id));
    return others.length === 0 ? members : [...members, ...others];
  }

  /** One for each server: the living one where a machine has changed its name. */
  servers(): readonly Member[] {
    const byId = new Map<string, Member>();
    for (const member of this.members()) {
      if (!member.server) continue;
      const known = byId.get(member.id);
      if (known === undefined || known.status !== "alive") byId.set(member.id, member);
    }
    return [...byId.values()];
  }

  onChange(listener: () => void): Disposable {
    const subscriptions = [this.#raft.onConfiguration(listener), this.#pool?.onChange(listener)];
    return {
      [Symbol.dispose]: () => {
        for (const subscription of subscriptions) subscription?.[Symbol.dispose]();
      },
    };
  }

  async dismiss(name: string): Promise<void> {
    await this.#pool?.dismiss(name);
  }
}
