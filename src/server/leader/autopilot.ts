import { formatGoJsonTime, RecurringTask } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { Scope } from "../../lib/util/scope.ts";
import {
  type AutopilotConfig,
  type OperatorHealth,
  SAFE_TO_REPEAT,
  type ServerHealth,
  type ServerStats,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import { checkServerCanJoin } from "../endpoints/operator.ts";
import { getServerStats } from "../endpoints/status.ts";
import type { Member } from "../interfaces.ts";
import { isFormerServer } from "../members.ts";
import { canCommit } from "../replication-monitor.ts";
import {
  countSpareVoters,
  listVoterIds,
  needsEveryVoter,
  pruneServerLoss,
  recordServerLoss,
} from "./server-losses.ts";

/**
 * How long autopilot waits before removing a failed server when gossip is enabled. The timeout can
 * be short because a server that recovers is rediscovered through gossip and added again. Consul's
 * autopilot checks every 10 s.
 */
const GOSSIP_DEAD_SERVER_TIMEOUT_MS = 10_000;
/**
 * How often autopilot polls server health and acts on it. Matches Consul's `ServerHealthInterval`.
 */
const AUTOPILOT_INTERVAL_MS = 2_000;
/** Delay between a membership change and the next autopilot round. */
const MEMBER_CHANGE_DELAY_MS = 100;

/**
 * Cleanup leaves at least this many voters. Removing a dead voter from three would not raise the
 * failure tolerance, and that server could no longer restore the quorum by returning.
 */
const MIN_VOTERS_AFTER_CLEANUP = 3;

interface TrackedHealth {
  readonly health: ServerHealth;
  /** Monotonic time of the last change between healthy and unhealthy. */
  readonly since: number;
}

/**
 * Polls server health, promotes learners that have been healthy for the stabilization time, and
 * removes dead servers as long as a majority and `minQuorum` remain.
 */
export class Autopilot {
  readonly #context: ServerContext;
  #tracked = new Map<NodeId, TrackedHealth>();
  /** The number of promotions since the last cleanup, each of which may replace a failed server. */
  #promotions = 0;
  /**
   * The leader's applied index in the previous round. Servers are compared with it, because under
   * load even a healthy one applies a whole batch of entries later than the leader.
   */
  #previousAppliedIndex: number | undefined;
  /** The last logged error for each server that could not be added, by ID. */
  readonly #loggedErrors = new Map<string, string>();

  constructor(context: ServerContext) {
    this.#context = context;
  }

  async start(term: Scope): Promise<void> {
    if (this.#context.state.autopilot().value === undefined) {
      unwrapWriteOutcome(
        await propose(
          this.#context,
          "autopilot.set",
          {
            config: this.#context.settings.autopilot,
            cas: 0,
          },
          SAFE_TO_REPEAT,
        ),
      );
    }
    this.#tracked = new Map();
    this.#previousAppliedIndex = undefined;
    this.#loggedErrors.clear();
    const { clock } = this.#context.platform;
    let dueAt = 0;
    const rounds = new RecurringTask({
      clock,
      job: this.#context.platform.jobs.add({ name: "autopilot" }),
      run: () => {
        dueAt = clock.now() + AUTOPILOT_INTERVAL_MS;
        return this.#runRound(term);
      },
      pauseMs: () => Math.max(0, dueAt - clock.now()),
      failed: (error) => this.#context.logger.warn("Autopilot round failed", { error }),
    });
    term.use(rounds).next(0);
    // Run autopilot after a membership change, with a short delay so that the affected server
    // learns of the change first.
    term.use(this.#context.members.onChange(() => rounds.next(MEMBER_CHANGE_DELAY_MS)));
  }

  config(): AutopilotConfig {
    return (
      this.#context.state.autopilot().value ?? {
        ...this.#context.settings.autopilot,
        createIndex: 0,
        modifyIndex: 0,
      }
    );
  }

  /** Returns the health of the Raft peers and of joining servers, as of the last round. */
  health(): OperatorHealth {
    const peers = new Set(this.#context.raft.status().configuration.servers.map(({ id }) => id));
    const removed = this.#context.state.workloads.cluster().value?.removedAgents;
    const replication = this.#context.replication.getHealth();
    const servers = this.#context.members
      .servers()
      .filter(
        ({ id, status }) => peers.has(id) || (status === "alive" && removed?.[id] === undefined),
      )
      .filter(({ id, status }) => status !== "left" || this.#tracked.get(id)?.health.voter)
      .map((member) => this.#tracked.get(member.id)?.health)
      .filter((health) => health !== undefined)
      // A round may be waiting for a commit, so this part of the health must not depend on one.
      .map((health) =>
        canCommit(replication, health.id) ? health : { ...health, healthy: false },
      );
    const voters = servers.filter((server) => server.voter);
    const healthyVoters = voters.filter((server) => server.healthy).length;
    return {
      healthy: servers.length > 0 && servers.every((server) => server.healthy),
      failureTolerance: Math.max(0, countSpareVoters(voters.length, healthyVoters)),
      servers,
    };
  }

  async #runRound(term: Scope): Promise<void> {
    await this.#updateHealth();
    for (const member of findJoiningServers(this.#context))
      if (!term.closed) await admitServer(this.#context, member, this.#loggedErrors);
    if (!term.closed) await this.#promote();
    if (!term.closed) await this.#removeLeft();
    if (!term.closed) await this.#removeDemoted();
    if (!term.closed) await this.#forceLeaveRemoved();
    if (!term.closed && this.config().cleanupDeadServers) await this.#removeDeadServers();
    if (!term.closed) await pruneServerLoss(this.#context);
  }

  async #updateHealth(): Promise<void> {
    const context = this.#context;
    const members = context.members.servers();
    const own = getServerStats(context);
    const stats = await Promise.all(
      members.map((member) => (member.id === context.settings.id ? own : this.#fetchStats(member))),
    );
    // A crash loop must stay visible while its server is down, until gossip reports that.
    const crashing = context.replication.peerStats.filter(({ problems }) =>
      problems?.some(({ Code }) => Code === "server-unhealthy"),
    );
    context.replication.peerStats = members.flatMap(({ id, status }, at) => {
      if (id === own.id) return [];
      return stats[at] ?? crashing.filter((last) => last.id === id && status === "alive");
    });
    const config = this.config();
    const tracked = new Map<NodeId, TrackedHealth>();
    members.forEach((member, at) => {
      tracked.set(member.id, this.#evaluateHealth(member, stats[at], { own, config }));
    });
    this.#tracked = tracked;
    this.#previousAppliedIndex = own.raft?.appliedIndex;
    const health = this.health();
    context.metrics.autopilotHealthy.set(health.healthy ? 1 : 0);
    context.metrics.autopilotTolerance.set(health.failureTolerance);
  }

  async #fetchStats(member: Member): Promise<ServerStats | undefined> {
    if (member.status === "left") return undefined;
    try {
      const { raft, rpc } = this.#context;
      const { heartbeatPostponedMs } = raft.status();
      const stats = await rpc.call({ id: member.id, address: member.address }, "Status.Server", {});
      this.#context.quota.memory.recordCapacity(stats);
      if (stats.lastContactMs === undefined) return stats;
      // Subtract the time by which the leader postponed its heartbeat, so that the follower does
      // not appear to have lost contact.
      return { ...stats, lastContactMs: Math.max(0, stats.lastContactMs - heartbeatPostponedMs) };
    } catch (error) {
      crashOnBug(error);
      this.#context.logger.debug("Failed to fetch server health", { server: member.name, error });
      return undefined;
    }
  }

  #evaluateHealth(
    member: Member,
    stats: ServerStats | undefined,
    reference: { readonly own: ServerStats; readonly config: AutopilotConfig },
  ): TrackedHealth {
    const { clock } = this.#context.platform;
    const { own, config } = reference;
    const leader = member.id === this.#context.settings.id;
    const inTouch =
      leader ||
      (stats?.lastContactMs ?? Number.POSITIVE_INFINITY) <= config.lastContactThresholdMs ||
      config.lastContactThresholdMs === 0;
    const wantedIndex = this.#previousAppliedIndex ?? own.raft?.appliedIndex ?? 0;
    const hasApplied =
      stats?.raft === undefined || stats.raft.appliedIndex + config.maxTrailingLogs >= wantedIndex;
    const healthy =
      stats !== undefined &&
      member.status === "alive" &&
      stats.lastTerm === own.lastTerm &&
      stats.lastIndex + config.maxTrailingLogs >= own.lastIndex &&
      hasApplied &&
      inTouch;
    const before = this.#tracked.get(member.id);
    const steady = before !== undefined && before.health.healthy === healthy;
    const health: ServerHealth = {
      id: member.id,
      name: member.name,
      address: member.address,
      serfStatus: member.status,
      version: stats?.version ?? before?.health.version ?? "",
      leader,
      lastContactMs: leader ? 0 : (stats?.lastContactMs ?? -1),
      lastTerm: stats?.lastTerm ?? 0,
      lastIndex: stats?.lastIndex ?? 0,
      healthy,
      voter: member.voter,
      stableSince: steady ? before.health.stableSince : formatGoJsonTime(clock.wall()),
    };
    return { health, since: steady ? before.since : clock.now() };
  }

  async #promote(): Promise<void> {
    const { clock } = this.#context.platform;
    const learners = new Set(
      this.#context.raft
        .status()
        .configuration.servers.flatMap(({ id, suffrage }) => (suffrage === "learner" ? [id] : [])),
    );
    const stableMs = this.config().serverStabilizationTimeMs;
    for (const [id, { health, since }] of this.#tracked) {
      if (!learners.has(id) || !health.healthy || clock.now() - since < stableMs) continue;
      if (!canCommit(this.#context.replication.getHealth(), id)) continue;
      this.#context.logger.info("Server is stable, promoting it to voter", { server: health.name });
      await this.#context.raft.changeMembership({ kind: "promote", id });
      this.#promotions += 1;
    }
  }

  /**
   * Removes servers that left the gossip pool from the Raft configuration, in case their own
   * removal request was lost.
   */
  async #removeLeft(): Promise<void> {
    const { raft, members, settings, logger } = this.#context;
    const left = new Set(
      members.servers().flatMap(({ id, status }) => (status === "left" ? [id] : [])),
    );
    for (const { id, name } of raft.status().configuration.servers) {
      if (!left.has(id) || id === settings.id) continue;
      logger.info("Removing server that left", { server: name, id });
      // A server that does not respond was removed with `force-leave`.
      if (!this.#reachableServers().has(id) && needsEveryVoter(this.#context))
        await recordServerLoss(this.#context, { id, name });
      await raft.changeMembership({ kind: "remove", id });
    }
  }

  /**
   * Removes a server from the Raft configuration if its swarm node was deleted or was demoted
   * while down, or if it now runs as a client. Such a server cannot remove itself.
   */
  async #removeDemoted(): Promise<void> {
    const { raft, members, state, settings, logger } = this.#context;
    const { cluster, nodes } = state.workloads.view();
    const inTouch = this.#reachableServers();
    const failed = members.servers().filter(({ status }) => status === "failed");
    const isDemoted = (agentId: string): boolean =>
      failed.some((server) => server.id === agentId && isFormerServer(server, members.members())) ||
      [...nodes.entries()].some(
        ([, node]) =>
          node.agentId === agentId &&
          node.spec.Role === "worker" &&
          node.observedRole === "manager" &&
          node.status.state === "down",
      );
    for (const { id, name } of raft.status().configuration.servers) {
      if (
        id === settings.id ||
        (cluster?.removedAgents?.[id] === undefined && (inTouch.has(id) || !isDemoted(id)))
      )
        continue;
      logger.info("Removing server that is no longer a manager", { server: name, id });
      await raft.changeMembership({ kind: "remove", id });
    }
  }

  /** Marks failed members as left if their swarm node was deleted, because they cannot return. */
  async #forceLeaveRemoved(): Promise<void> {
    const { members, state, settings } = this.#context;
    // Without swarm certificates, an agent can remain a member after its node is deleted.
    if (settings.usesSwarmCertificates !== true) return;
    const removed = state.workloads.cluster().value?.removedAgents;
    if (removed === undefined) return;
    for (const { id, name, status } of members.members())
      if (status === "failed" && removed[id] !== undefined) await members.forceLeave(name);
  }

  /**
   * Returns the servers that have recently responded to this leader. Uses Raft's last contact
   * times, because Raft detects a healed partition sooner than gossip.
   */
  #reachableServers(): ReadonlySet<NodeId> {
    const { raft, settings } = this.#context;
    const near = raft
      .status()
      .peers.filter(
        ({ lastContactMs }) => (lastContactMs ?? Number.POSITIVE_INFINITY) < settings.failedAfterMs,
      );
    return new Set(near.map(({ id }) => id));
  }

  /**
   * Removes dead servers, unless that would endanger the quorum or leave fewer than three or
   * `minQuorum` voters.
   */
  async #removeDeadServers(): Promise<void> {
    const { members: source, settings } = this.#context;
    const members = source.servers();
    const deadAfterMs = source.pooled
      ? Math.min(GOSSIP_DEAD_SERVER_TIMEOUT_MS, settings.deadAfterMs)
      : settings.deadAfterMs;
    const inTouch = this.#reachableServers();
    const replacements = this.#promotions;
    const now = this.#context.platform.clock.now();
    const dead = members.filter(
      ({ id, status, failedAtMs }) =>
        status === "failed" &&
        !inTouch.has(id) &&
        (replacements > 0 || now - failedAtMs >= deadAfterMs),
    );
    this.#promotions = 0;
    const voters = members.filter((member) => member.voter).length;
    const deadVoters = dead.filter((member) => member.voter).length;
    if (dead.length === 0) return;
    if (deadVoters >= Math.ceil(voters / 2) || voters - deadVoters < this.config().minQuorum) {
      this.#context.logger.warn("Not removing dead servers: too few would be left", {
        dead: dead.length,
        voters,
        minQuorum: this.config().minQuorum,
      });
      return;
    }
    for (const member of dead) {
      const voterIds = listVoterIds(this.#context);
      if (voterIds.includes(member.id) && voterIds.length <= MIN_VOTERS_AFTER_CLEANUP) continue;
      if (!this.#canCommitWithout(member.id)) continue;
      await recordServerLoss(this.#context, member, replacements);
      // That write may have waited until this very server returned.
      if (this.#reachableServers().has(member.id)) continue;
      this.#context.logger.info("Removing dead server", { server: member.name, id: member.id });
      if (this.#context.raft.status().configuration.servers.some(({ id }) => id === member.id))
        await this.#context.raft.changeMembership({ kind: "remove", id: member.id });
      await source.forceLeave(member.name);
    }
  }

  /** A removal takes effect before it commits, after which the server's return would not help. */
  #canCommitWithout(id: NodeId): boolean {
    const replication = this.#context.replication.getHealth();
    const others = listVoterIds(this.#context).filter((other) => other !== id);
    const working = others.filter((other) => canCommit(replication, other));
    return countSpareVoters(others.length, working.length) >= 0;
  }
}

/** Returns the servers that are alive in the gossip pool but not in the Raft configuration. */
export function findJoiningServers({ members, raft }: ServerContext): readonly Member[] {
  const known = new Set(raft.status().configuration.servers.map(({ id }) => id));
  return members
    .servers()
    .filter(({ id, status }) => status === "alive" && id !== "" && !known.has(id));
}

/**
 * Adds a server as a learner, which autopilot promotes later. Any dead server with the same name is
 * removed first. Skips the server for this round if it is unreachable or has another cluster's log.
 * `loggedErrors` suppresses repeated warnings.
 */
export async function admitServer(
  context: ServerContext,
  member: Member,
  loggedErrors: Map<string, string>,
): Promise<void> {
  const { raft, rpc, logger } = context;
  const { id, name, address } = member;
  try {
    rejectRemovedServer(context, id);
    const stats = await rpc.call({ id, address }, "Status.Server", {});
    if (stats.id !== id)
      return logger.debug("A different server responded at this address", {
        server: name,
        id,
        address,
        there: stats.id,
      });
    // The pool can miss a leave, for example right after a restart. As a voter, the server would
    // count toward the quorum after it has stopped.
    if (stats.hasLeft === true) return await context.members.forceLeave(name);
    const before = raft
      .status()
      .configuration.servers.find((server) => server.name.toLowerCase() === name.toLowerCase());
    if (before !== undefined && !isAlive(context, before.id)) {
      logger.info("Server replaces another one of the same name", {
        server: name,
        id,
        before: before.id,
      });
      await recordServerLoss(context, before);
      await raft.changeMembership({ kind: "remove", id: before.id });
    }
    checkServerCanJoin(context, stats, address);
    await raft.changeMembership({ kind: "add-learner", id, address: stats.address, name });
    logger.info("Server added as a learner", { server: name, id, address: stats.address });
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    const level = loggedErrors.get(id) === error.message ? "debug" : "warn";
    const fields = { server: name, id, error: error.message };
    logger[level]("Cannot add server yet", fields, { isEvidence: true });
    loggedErrors.set(id, error.message);
  }
}

/**
 * Rejects a server that was removed from the swarm. A server that missed its own removal still has
 * a valid log and gossip key, and would otherwise rejoin automatically.
 */
function rejectRemovedServer({ state }: ServerContext, id: string): void {
  if (state.workloads.view().cluster?.removedAgents?.[id] !== undefined)
    throw new KvorumError(
      "permission-denied",
      "The server was removed from the swarm. It must leave and then rejoin with a join token",
    );
}

function isAlive({ members }: ServerContext, id: string): boolean {
  return members.servers().some((server) => server.id === id && server.status === "alive");
}
