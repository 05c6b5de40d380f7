import type { StateStore } from "../../../../src/server/state/index.ts";
import { mayBeRestoredSince } from "../api.ts";
import { defineCases } from "../cases.ts";
import type { World, WorldAgent } from "../interfaces.ts";

const countCheck = defineCases("returning node", ["registrations", "node-outages"]);

/** How long the leader waits for a returning agent's sync, and how long a sync stays valid. */
const SYNC_WAIT_MS = 3_000;
/** A check that failed this long ago is part of any sync that is still valid. */
const OLD_FAILURE_MS = SYNC_WAIT_MS + 1_000;
const SAMPLE_INTERVAL_MS = 200;

/**
 * Checks that a failed node does not become healthy with the check results from before its failure,
 * unless the leader has waited for its sync in vain.
 */
export class ReturningNodeRule {
  readonly #world: World;
  /** When a leader last saw a node as failed in both gossip and the catalog, by term and node. */
  readonly #failedAtMs = new Map<string, number>();
  /** Since when a check has been critical on its agent, by node and check. */
  #criticalSinceMs = new Map<string, number>();

  constructor(world: World) {
    this.#world = world;
  }

  async sample(signal: AbortSignal): Promise<void> {
    const { scheduler, agents } = this.#world;
    for (; !signal.aborted; await scheduler.sleep(SAMPLE_INTERVAL_MS)) {
      const leader = this.#world.leader()?.server;
      const previous = this.#criticalSinceMs;
      this.#criticalSinceMs = new Map();
      for (const { name, running } of agents) {
        if (leader?.pools?.lan.member(name)?.status === "failed" && !isAlive(leader.state, name))
          this.#failedAtMs.set(`${leader.raft.status().term} ${name}`, scheduler.now);
        for (const { checkId, status } of running?.local?.checks() ?? []) {
          const key = `${name} ${checkId}`;
          if (status === "critical")
            this.#criticalSinceMs.set(key, previous.get(key) ?? scheduler.now);
        }
      }
    }
    this.#failedAtMs.clear();
  }

  /** Inspects the state that a server has just reached. */
  check({ server }: WorldAgent, state: StateStore): void {
    const raft = this.#failedAtMs.size === 0 ? undefined : server?.raft.status();
    if (raft?.role !== "leader") return;
    const { scheduler, agents } = this.#world;
    for (const agent of agents) {
      const key = `${raft.term} ${agent.name}`;
      const failedAtMs = this.#failedAtMs.get(key);
      if (failedAtMs === undefined || !isAlive(state, agent.name)) continue;
      this.#failedAtMs.delete(key);
      const isRestored = mayBeRestoredSince(this.#world, failedAtMs - OLD_FAILURE_MS);
      if (scheduler.now - failedAtMs < SYNC_WAIT_MS && !isRestored) this.#checkSynced(agent, state);
    }
  }

  #checkSynced({ name, running }: WorldAgent, state: StateStore): void {
    const { scheduler } = this.#world;
    const stored = state.health.node(name).value;
    for (const { checkId, status } of running?.local?.checks() ?? []) {
      const ageMs =
        scheduler.now - (this.#criticalSinceMs.get(`${name} ${checkId}`) ?? scheduler.now);
      const isPassing = stored.some(
        (each) => each.checkId === checkId && each.status === "passing",
      );
      if (status === "critical" && ageMs > OLD_FAILURE_MS) countCheck();
      if (status === "critical" && ageMs > OLD_FAILURE_MS && isPassing)
        scheduler.fail(
          "returning node",
          `${name} is healthy again with ${checkId} passing, which failed ${ageMs.toFixed(0)} ms ago`,
        );
    }
  }
}

function isAlive(state: StateStore, node: string): boolean {
  const checks = state.health.node(node).value;
  return checks.some(({ checkId, status }) => checkId === "serfHealth" && status === "passing");
}
