import {
  getDelayUntilNextPeriodMs,
  type Job,
  parseAddress,
  RecurringTask,
  sleepUnlessAborted,
  TimeSlicer,
} from "../../lib/platform/index.ts";
import { assertNever } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { parseDuration } from "../../lib/util/duration.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { isSameUuid } from "../../lib/util/uuid.ts";
import {
  type CatalogNode,
  type CatalogRegistration,
  type Check,
  NEUTRAL_WRITE,
  SAFE_TO_REPEAT,
  type ServiceInstance,
  type Session,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";
import type { Member } from "../interfaces.ts";
import { MEMBER_RECONCILE_INTERVAL_MS } from "../limits.ts";
import { isFormerServer } from "../members.ts";
import { findNodeIdConflict } from "../node-id-conflict.ts";
import { findCheck, getSessionCheckIds } from "../state/index.ts";
import { MemberFailureLimiter } from "./failure-limiter.ts";
import { FailureVerifier } from "./failure-verifier.ts";
import { MemberListSync } from "./member-list-sync.ts";
import { omitNameTwins } from "./name-twins.ts";
import { ReturningMemberTracker } from "./returning-members.ts";
import { SERF_CHECK_ID, UnlistedNodeTracker } from "./unlisted-nodes.ts";

/** The pause between back-to-back reconciliations, as a multiple of the previous run's duration. */
const RECONCILE_THROTTLE_MULTIPLIER = 4;
/** Each run scans all members, so a millisecond's pause for this many follows it in any case. */
const MEMBERS_PER_PAUSE_MS = 20;
/** A run that has waited out a stall of the store must not freeze the catalog after it. */
const MAX_RECONCILE_PAUSE_MS = 5_000;
/**
 * Number of members that are reconciled concurrently. The batch is large enough to share a Raft
 * round trip, and small enough not to block the event loop for long.
 */
const RECONCILE_BATCH_SIZE = 64;
/**
 * How often the leader checks for member changes. The interval is a fraction of the server failure
 * timeout.
 */
const MEMBER_CHECK_INTERVAL_MS = 1_000;
/** An agent that returns after more departures than this finds out at its next full sync. */
const MAX_DEREGISTERED_NAMES = 10_000;

/**
 * Reconciles the catalog with the cluster membership, as Consul's leader does. Each member is a
 * node with a `serfHealth` check, and servers also have the `consul` service. A failed member's
 * check becomes critical, which invalidates its sessions. Members that left or were reaped are
 * deregistered.
 *
 * Reconciliation is level-triggered: an agent's last write can reach the catalog after the agent
 * has left or failed, so every poll compares the members that are not alive with the catalog.
 */
export class MemberReconciler {
  readonly #context: ServerContext;
  readonly #startedAt: number;
  /** The members as of the last reconciliation. */
  #seen: readonly Member[] = [];
  /** Members found to be up to date in the catalog since the last full reconciliation. */
  #registered = new WeakSet<Member>();
  /** Whether the last reconciliation found a live server that Raft has yet to add. */
  #awaitsPeer = false;
  #job: Job | undefined;
  #running = false;
  #rerun = false;
  #unlisted: UnlistedNodeTracker;
  #listSync: MemberListSync;
  #verifier: FailureVerifier | undefined;
  /** Names that were deregistered in this term, oldest first. */
  readonly #deregistered = new Set<string>();
  /** Members that are alive again after being deregistered, and must register their services. */
  #returned: string[] = [];
  readonly #returning: ReturningMemberTracker;
  readonly #limiter = new MemberFailureLimiter();
  /** Failed members that are not yet marked critical because of the rate limit. */
  #deferred: ReadonlySet<string> = new Set();

  constructor(context: ServerContext) {
    this.#context = context;
    this.#startedAt = context.platform.clock.now();
    this.#unlisted = new UnlistedNodeTracker(context, false, this.#startedAt);
    this.#listSync = new MemberListSync(context);
    this.#returning = new ReturningMemberTracker(context);
  }

  /** Runs until `term` closes. `isRestored` is true if a snapshot has just replaced the catalog. */
  start(term: Scope, isRestored = false): void {
    const { clock } = this.#context.platform;
    this.#unlisted = new UnlistedNodeTracker(this.#context, isRestored, this.#startedAt);
    this.#listSync = new MemberListSync(this.#context);
    this.#verifier = term.use(
      new FailureVerifier(this.#context.members, clock, () => this.trigger(term)),
    );
    this.#job = undefined;
    let nextFullRun = 0;
    let removed = this.#removedAgents();
    const poll = (): void => {
      this.#listSync.poll();
      const removedBefore = removed;
      removed = this.#removedAgents();
      const isFullRun = clock.now() >= nextFullRun || removed !== removedBefore;
      const unsynced = [...this.#returned.splice(0), ...this.#returning.poll()];
      if (unsynced.length > 0) this.#context.members.requestSync(unsynced);
      if (isFullRun) {
        this.#resetCache();
        this.#unlisted.scanCatalog();
        nextFullRun = clock.now() + MEMBER_RECONCILE_INTERVAL_MS;
      }
      if (isFullRun || this.#hasWork()) this.trigger(term);
    };
    const failed = (error: unknown): void =>
      this.#context.logger.warn("Failed to read the member list", { error });
    term
      .use(
        new RecurringTask({
          clock,
          job: this.#context.platform.jobs.add({ name: "member polling" }),
          run: poll,
          pauseMs: () => getDelayUntilNextPeriodMs(clock.now(), MEMBER_CHECK_INTERVAL_MS),
          failed,
        }),
      )
      .next(0);
    term.use(this.#context.members.onChange(() => this.trigger(term)));
    term.use(
      this.#context.members.onSync((name) => {
        if (this.#returning.recordSync(name)) this.trigger(term);
      }),
    );
    term.defer(() => {
      this.#returning.clear();
      this.#resetCache();
      this.#deregistered.clear();
      this.#returned = [];
      this.#limiter.clear();
      this.#deferred = new Set();
    });
  }

  /** Starts a reconciliation, or schedules another if one is running. */
  trigger(term: Scope): void {
    if (term.closed) return;
    this.#job ??= term.use(this.#context.platform.jobs.add({ name: "member reconciliation" }));
    const job = this.#job;
    if (this.#running) {
      this.#rerun = true;
      return;
    }
    this.#running = true;
    const run = async (): Promise<void> => {
      const { clock } = this.#context.platform;
      do {
        const startedAt = clock.now();
        this.#rerun = false;
        await job.run(() => this.#reconcileAll(term));
        // Pause between runs. Otherwise thousands of joins would take all of the leader's time.
        const pauseMs = Math.max(
          this.#rerun ? RECONCILE_THROTTLE_MULTIPLIER * (clock.now() - startedAt) : 0,
          Math.floor(this.#seen.length / MEMBERS_PER_PAUSE_MS),
        );
        if (this.#rerun || pauseMs > 0)
          await sleepUnlessAborted(clock, Math.min(pauseMs, MAX_RECONCILE_PAUSE_MS), term.signal);
      } while (this.#rerun && !term.closed);
    };
    const ended = run().finally(() => {
      this.#running = false;
    });
    runInBackground(ended, (error) => {
      this.#resetCache();
      if (!term.closed)
        this.#context.logger.warn("Failed to reconcile the catalog with the member list", {
          error,
        });
    });
  }

  #listMembers(): readonly Member[] {
    const members = this.#context.members.members();
    return omitNameTwins(
      members.filter((member) => !isFormerServer(member, members)),
      (name) => this.#context.state.catalog.node(name).value?.node,
    );
  }

  #hasWork(): boolean {
    const members = this.#listMembers();
    const { gone, failed } = this.#unlisted.findDue();
    return (
      this.#awaitsPeer ||
      this.#returning.hasWaitingMembers ||
      !areMemberListsEqual(members, this.#seen) ||
      members.some((member) => this.#isDepartureUnrecorded(member)) ||
      gone.length + failed.length > 0
    );
  }

  /** Returns whether the catalog does not reflect that a member has left or failed. */
  #isDepartureUnrecorded(member: Member): boolean {
    if (member.status === "failed") return this.#findNonCriticalNode(member) !== undefined;
    return (
      member.status === "left" &&
      this.#context.state.catalog.node(member.name).value !== undefined &&
      !this.#isKeptForSessions(member.name)
    );
  }

  /** Clears the cache so that the next run checks every member. */
  #resetCache(): void {
    this.#seen = [];
    this.#registered = new WeakSet();
  }

  async #reconcileAll(term: Scope): Promise<void> {
    const { clock } = this.#context.platform;
    const startedAt = clock.now();
    const members = this.#listMembers();
    const isListSynced = this.#listSync.isComplete || !this.#context.members.pooled;
    this.#seen = members;
    this.#awaitsPeer = false;
    this.#unlisted.observe(members);
    const failures = this.#admitFailures(this.#verifyFailures(members), members);
    const pending = members.filter((member) => !this.#registered.has(member));
    const slices = new TimeSlicer(clock);
    for (let first = 0; first < pending.length; first += RECONCILE_BATCH_SIZE) {
      if (first > 0) await slices.next();
      if (term.closed) return;
      const at = clock.now();
      const reconcile = async (member: Member): Promise<void> => {
        await this.#reconcileMember(member, failures, isListSynced);
        this.#context.metrics.reconcileMember.observe(clock.now() - at);
      };
      await Promise.all(pending.slice(first, first + RECONCILE_BATCH_SIZE).map(reconcile));
    }
    for (const name of isListSynced ? this.#findFormerMembers(members) : [])
      if (!term.closed && !this.#isKeptForSessions(name)) await this.#deregister(name);
    for (const name of isListSynced ? this.#unlisted.findDue().failed : [])
      if (!term.closed) await this.#handleFailed({ name });
    this.#context.metrics.reconcile.observe(clock.now() - startedAt);
  }

  /**
   * Returns the agents that were removed from the swarm, if agents authenticate with swarm
   * certificates. These agents may still be in the gossip pool, but servers reject their catalog
   * updates.
   */
  #removedAgents(): Readonly<Record<string, number>> | undefined {
    const { settings, state } = this.#context;
    return settings.usesSwarmCertificates === true
      ? state.workloads.cluster().value?.removedAgents
      : undefined;
  }

  async #reconcileMember(
    member: Member,
    failures: ReadonlySet<string>,
    isListSynced: boolean,
  ): Promise<void> {
    if (this.#removedAgents()?.[member.id] !== undefined) return this.#deregister(member.name);
    switch (member.status) {
      case "alive":
        return this.#handleAlive(member);
      case "failed":
        return failures.has(member.name) ? this.#handleFailed(member) : undefined;
      case "left":
        return isListSynced && !this.#isKeptForSessions(member.name)
          ? this.#deregister(member.name)
          : undefined;
      case "leaving":
        return; // Wait until the member has left or failed.
      default:
        return assertNever(member.status);
    }
  }

  async #handleAlive(member: Member): Promise<void> {
    const before = this.#context.state.catalog.node(member.name).value;
    const wanted = this.#buildRegistration(member, before);
    // The agent may have synced before the deregistration, and then considers itself in sync.
    if (this.#deregistered.delete(member.name)) this.#returned.push(member.name);
    if (!member.server && this.#hasServerService(member.name))
      await this.#removeFromCatalog(member.name, { serviceId: "consul" });
    const isOutsideRaft = member.server && wanted.service === undefined;
    this.#awaitsPeer ||= isOutsideRaft;
    if (this.#isRegistered(wanted)) {
      if (!isOutsideRaft) this.#registered.add(member);
      return;
    }
    const conflict = findNodeIdConflict(this.#context, wanted.node);
    if (conflict !== undefined)
      return this.#context.logger.warn(
        "Member not registered",
        {
          member: member.name,
          error: conflict,
        },
        { isEvidence: true, minRepeats: 2 },
      );
    const isDifferentNode =
      before !== undefined &&
      before.id !== "" &&
      member.id !== "" &&
      !isSameUuid(before.id, member.id);
    if (isDifferentNode) await this.#replaceNode(member, before);
    else if (this.#returning.mustWait(member.name)) return;
    this.#context.logger.info("Member joined, marking health alive", { member: member.name });
    unwrapWriteOutcome(
      await propose(
        this.#context,
        "catalog.register",
        isDifferentNode ? this.#buildRegistration(member, undefined) : wanted,
        SAFE_TO_REPEAT,
        NEUTRAL_WRITE,
      ),
    );
  }

  /**
   * Deregisters the node that previously had this member's name. Names are unique in the pool, so
   * that node has failed or left.
   */
  async #replaceNode(member: Member, before: CatalogNode): Promise<void> {
    this.#context.logger.info("Member takes over the name of another node, whose sessions end", {
      member: member.name,
      id: member.id,
      before: before.id,
    });
    this.#returned.push(member.name);
    // The new agent may register at the same moment, and must not lose its checks.
    await this.#removeFromCatalog(before.node, { nodeId: before.id });
  }

  /** Returns the failed members that are not yet critical, and that this leader cannot reach. */
  #verifyFailures(members: readonly Member[]): readonly Member[] {
    const failed = members.filter(
      (member) => member.status === "failed" && this.#findNonCriticalNode(member) !== undefined,
    );
    this.#verifier?.track(failed);
    const unreachable = failed.filter(({ name }) => this.#verifier?.isUnreachable(name));
    // The member may have moved. Gossip accepts its new address only now that the old one failed.
    if (unreachable.length < failed.length) this.#listSync.refresh();
    return this.#listSync.delaysFailures ? [] : unreachable;
  }

  /**
   * Returns the names of the failed members that the rate limit admits (see
   * `MemberFailureLimiter`). Members that failed earliest are marked first.
   */
  #admitFailures(failed: readonly Member[], members: readonly Member[]): ReadonlySet<string> {
    const { metrics, logger, platform } = this.#context;
    const now = platform.clock.now();
    const pool = members.filter(({ status }) => status !== "left").length;
    const waiting = failed
      .toSorted((a, b) => a.failedAtMs - b.failedAtMs)
      .filter(() => !this.#limiter.take(now, pool));
    const newly = waiting.filter(({ name }) => !this.#deferred.has(name));
    this.#deferred = new Set(waiting.map(({ name }) => name));
    if (newly.length > 0) {
      metrics.heldBack.add(newly.length);
      logger.warn("Many members failed at once, marking some of them critical later", {
        members: pool,
        failed: failed.length,
        waiting: waiting.length,
      });
    }
    return new Set(failed.map(({ name }) => name).filter((name) => !this.#deferred.has(name)));
  }

  /** Returns the member's catalog node if it exists and is not yet critical. */
  #findNonCriticalNode({ name }: Pick<Member, "name">): CatalogNode | undefined {
    const check = findCheck(this.#context.state.tables, name, SERF_CHECK_ID);
    return check?.status === "critical" ? undefined : this.#context.state.catalog.node(name).value;
  }

  async #handleFailed(member: Pick<Member, "name">): Promise<void> {
    const node = this.#findNonCriticalNode(member);
    if (node === undefined) return;
    this.#context.logger.info("Member failed, marking health critical", { member: member.name });
    const critical = {
      ...serfCheck(node.node),
      status: "critical",
      output: "Agent not live or unreachable",
    } as const;
    unwrapWriteOutcome(
      await propose(
        this.#context,
        "catalog.register",
        {
          node: withoutIndexes(node),
          skipNodeUpdate: true,
          service: undefined,
          checks: [critical],
        },
        SAFE_TO_REPEAT,
        NEUTRAL_WRITE,
      ),
    );
  }

  /**
   * Returns true for a failed server that has a session with a TTL and no checks. Autopilot removes
   * a server within seconds, but the session's holder may only be cut off, and relies on the TTL.
   */
  #isKeptForSessions(name: string): boolean {
    const { tables, catalog, sessions } = this.#context.state;
    if (findCheck(tables, name, SERF_CHECK_ID)?.status !== "critical") return false;
    const services = catalog.nodeServices(name).value?.services ?? [];
    return (
      services.some(({ id }) => id === "consul") && sessions.node(name).value.some(dependsOnlyOnTtl)
    );
  }

  async #deregister(name: string): Promise<void> {
    // The leader never deregisters itself.
    if (
      name === this.#context.settings.nodeName ||
      this.#context.state.catalog.node(name).value === undefined
    )
      return;
    this.#context.logger.info("Member left, deregistering", { member: name });
    this.#deregistered.add(name);
    for (const oldest of this.#deregistered) {
      if (this.#deregistered.size <= MAX_DEREGISTERED_NAMES) break;
      this.#deregistered.delete(oldest);
    }
    await this.#removeFromCatalog(name);
  }

  /** Removes a node, or only one of its services. */
  async #removeFromCatalog(
    node: string,
    {
      serviceId = "",
      ...condition
    }: { readonly serviceId?: string; readonly nodeId?: string } = {},
  ): Promise<void> {
    const departure = serviceId === "" && ({ cause: "node-left" } as const);
    const target = { node, serviceId, checkId: "", ...departure, ...condition };
    unwrapWriteOutcome(await propose(this.#context, "catalog.deregister", target, SAFE_TO_REPEAT));
  }

  /** Returns whether a node has the `consul` service of a server, rather than a user's. */
  #hasServerService(name: string): boolean {
    const services = this.#context.state.catalog.nodeServices(name).value?.services ?? [];
    return services.some(({ id, meta = {} }) => id === "consul" && "raft_version" in meta);
  }

  /** Returns the catalog nodes that are no longer cluster members. */
  #findFormerMembers(members: readonly Member[]): readonly string[] {
    if (this.#context.members.pooled) return this.#unlisted.findDue().gone;
    const known = new Set(members.map((member) => member.name.toLowerCase()));
    const servers = this.#context.state.catalog.serviceNodes({
      service: "consul",
      connect: false,
      tags: [],
      nodeMeta: {},
    }).value;
    return servers
      .filter(({ service, node }) => service.id === "consul" && !known.has(node.node.toLowerCase()))
      .map(({ node }) => node.node);
  }

  #isRegistered(wanted: CatalogRegistration): boolean {
    const { state } = this.#context;
    const at = state.catalog.nodeServices(wanted.node.node).value;
    const node = at?.node;
    if (node === undefined || node.address !== wanted.node.address || node.id !== wanted.node.id)
      return false;
    const service = at?.services.find(({ id }) => id === "consul");
    if (
      wanted.service !== undefined &&
      (service?.port !== wanted.service.port ||
        !deepEqual(service.meta ?? {}, wanted.service.meta ?? {}))
    )
      return false;
    return findCheck(state.tables, node.node, SERF_CHECK_ID)?.status === "passing";
  }

  /**
   * Builds a member's catalog registration as Consul 1.8.7 does. The member's own agent registers
   * the remaining node details later, unless it is a plain Serf agent.
   */
  #buildRegistration(member: Member, before: CatalogNode | undefined): CatalogRegistration {
    const { host, port } = parseAddress(member.address);
    const hasSameAddress = before?.address === host;
    const node: CatalogRegistration["node"] = {
      id: member.id,
      node: member.name,
      address: host,
      datacenter: this.#context.settings.datacenter,
      taggedAddresses:
        (hasSameAddress ? before.taggedAddresses : undefined) ??
        (member.server ? defaultTaggedAddresses(host) : undefined),
      meta: before?.meta ?? (member.server ? { "consul-network-segment": "" } : undefined),
    };
    // The store creates a missing node even with `skipNodeUpdate`. If the agent has already
    // registered the node, the flag preserves the node's metadata.
    const keepsNode = before === undefined || (before.id === member.id && hasSameAddress);
    // Clients must not discover a server with another store, such as a retired Consul server.
    const servers = member.server ? this.#context.raft.status().configuration.servers : [];
    const isPeer = servers.some(({ id }) => id === member.id);
    const service = isPeer ? this.#buildConsulService(member, port) : undefined;
    return { node, skipNodeUpdate: keepsNode, service, checks: [serfCheck(member.name)] };
  }

  #buildConsulService(
    member: Member,
    port: number,
  ): Omit<ServiceInstance, "createIndex" | "modifyIndex"> {
    return {
      node: member.name,
      id: "consul",
      kind: "",
      service: "consul",
      tags: undefined,
      address: "",
      taggedAddresses: undefined,
      meta: {
        non_voter: String(!member.voter),
        raft_version: "3",
        serf_protocol_current: "2",
        serf_protocol_max: "5",
        serf_protocol_min: "1",
        version: member.version,
      },
      port,
      weights: { passing: 1, warning: 1 },
      enableTagOverride: false,
      proxy: undefined,
      connect: undefined,
    };
  }
}

function dependsOnlyOnTtl(session: Session): boolean {
  const hasTtl = session.ttl !== "" && parseDuration(session.ttl) > 0n;
  return hasTtl && getSessionCheckIds(session).length === 0;
}

function serfCheck(node: string): Omit<Check, "createIndex" | "modifyIndex"> {
  return {
    node,
    checkId: SERF_CHECK_ID,
    name: "Serf Health Status",
    status: "passing",
    notes: "",
    output: "Agent alive and reachable",
    serviceId: "",
    serviceName: "",
    serviceTags: [],
    type: "",
    definition: undefined,
  };
}

function withoutIndexes(node: CatalogNode): CatalogRegistration["node"] {
  const { createIndex: _created, modifyIndex: _modified, ...rest } = node;
  return rest;
}

/** Returns the tagged addresses of a node whose LAN and WAN addresses are the same. */
function defaultTaggedAddresses(host: string): Readonly<Record<string, string>> {
  const family = host.includes(":") ? "ipv6" : "ipv4";
  return { lan: host, [`lan_${family}`]: host, wan: host, [`wan_${family}`]: host };
}

/**
 * Returns true if two member lists are equal, ignoring `failedAtMs`. Most elements are identical
 * objects, so this is cheap.
 */
function areMemberListsEqual(members: readonly Member[], others: readonly Member[]): boolean {
  return (
    members.length === others.length &&
    members.every(
      (member, at) =>
        Object.is(member, others[at]) || formatMemberKey(member) === formatMemberKey(others[at]),
    )
  );
}

function formatMemberKey(member: Member | undefined): string {
  return member === undefined
    ? ""
    : `${member.id} ${member.name} ${member.address} ${member.status} ${member.voter}`;
}
