import type { MonotonicMs } from "../../lib/platform/index.ts";
import { assert } from "../../lib/util/assert.ts";
import { KvorumError, wrapError } from "../../lib/util/errors.ts";
import { asLogIndex, type LogIndex, type NodeId } from "../../lib/util/ids.ts";
import { Listeners } from "../../lib/util/listeners.ts";
import {
  decodeRaftMessage,
  type MembershipChange,
  type RaftConfiguration,
  type RaftConfigurationServer,
  type RaftEffect,
  type RaftEvent,
  type RaftLogEntry,
  type SnapshotMeta,
  type WireMessage,
} from "./core/index.ts";
import { RaftEngine, type RaftRequestOutcome } from "./engine.ts";
import { createReplacedError } from "./epoch.ts";
import { HandoverMonitor } from "./handover-monitor.ts";
import type { ReplacementCause } from "./interfaces.ts";
import { LastContactTracker } from "./last-contact.ts";
import {
  CONTACT_MARGIN_MS,
  DISK_STALL_THRESHOLD_TICKS,
  EVENT_LOOP_STALL_THRESHOLD_TICKS,
  MEMBERSHIP_CHANGE_WAIT_MS,
  PROPOSAL_FLUSH_THRESHOLD,
  TRANSFER_TIMEOUT_TICKS,
} from "./limits.ts";
import { getLogBudget } from "./log-budget.ts";
import { createRaftMetrics, type RaftMetrics } from "./metrics.ts";
import type { LeadershipStatus, RaftFault, RaftNode, RaftStatus, StorageRepair } from "./node.ts";
import type { RaftOptions } from "./options.ts";
import { type Proposal, ProposalTracker } from "./proposals.ts";
import { ReadIndexBatcher } from "./read-index-batcher.ts";
import type { RestoredRaftState } from "./restore.ts";
import { buildRaftStatus, getRaftLeader } from "./status.ts";
import { type ElapsedTicks, Ticker } from "./ticker.ts";
import { getRaftTiming, getTickMs } from "./timing.ts";
import type { RaftEntryTrace } from "./tracer.ts";
import { LeadershipTransferWaiter } from "./transfer-waiter.ts";
import { IndexWaiters } from "./waiters.ts";

/**
 * Implements `RaftNode`: batches proposals and reads, drives the ticker and notifies listeners.
 * `RaftEngine` performs the effects.
 */
export class RaftDriver implements RaftNode {
  readonly #options: RaftOptions;
  readonly #engine: RaftEngine;
  readonly #tickMs: number;
  readonly #metrics: RaftMetrics;
  readonly #proposals: ProposalTracker;
  readonly #reads: ReadIndexBatcher;
  readonly #waiters: IndexWaiters;
  readonly #transferWaiter: LeadershipTransferWaiter;
  readonly #contacts: LastContactTracker;
  readonly #ticker: Ticker;
  readonly #handover: HandoverMonitor;
  readonly #maxSilenceMs: number;
  /** For how long the leader had not heard from this server when it sent its last heartbeat. */
  #unheardMs = 0;
  readonly #leadership = new Listeners<LeadershipStatus>();
  readonly #configuration = new Listeners<RaftConfiguration>();
  readonly #applied = new Listeners<void>();
  readonly traceNext = (listener: (trace: RaftEntryTrace) => void): Disposable =>
    this.#engine.tracer.next(listener);
  #flushDue = false;
  #replacedBy: ReplacementCause | undefined;
  #slowWriteAt = 0 as MonotonicMs;
  /** The reason that the node stopped, if it has. */
  #ended: KvorumError | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: RaftOptions, restored: RestoredRaftState) {
    const { clock, metrics, transport } = options;
    this.#options = options;
    this.#tickMs = getTickMs(options);
    this.#proposals = new ProposalTracker(getLogBudget(options.heapLimitBytes).pendingBytes);
    this.#metrics = createRaftMetrics(metrics);
    this.#contacts = new LastContactTracker(clock);
    this.#waiters = new IndexWaiters(clock);
    this.#transferWaiter = new LeadershipTransferWaiter({
      clock,
      timeoutMs: TRANSFER_TIMEOUT_TICKS * this.#tickMs,
    });
    this.#reads = new ReadIndexBatcher({
      // The callback runs only if the core rejects the read. The core reports success later with a
      // `read-ready` effect.
      requestReadIndex: (batch) => this.#step({ kind: "read", batch }, () => this.#reads.failAll()),
      waitApplied: (index) => this.#untilApplied(index, undefined),
    });
    this.#engine = new RaftEngine({
      options,
      restored,
      metrics: this.#metrics,
      proposals: this.#proposals,
      hooks: {
        role: (effect) => this.#roleChanged(effect),
        configuration: (effect) => this.#configurationChanged(effect),
        readReady: (batch, index) => this.#reads.ready(batch, index),
        transferFailed: (to, reason) =>
          this.#transferWaiter.fail(
            new KvorumError("timeout", `Cannot transfer leadership to "${to}": ${reason}`),
          ),
        applied: (upTo) => {
          this.#waiters.applied(upTo);
          this.#applied.emit();
        },
        writable: () => {
          if (this.#proposals.gathered > 0) this.#flushSoon();
        },
        diskFailed: (error) => this.#diskFailed(error),
        replaced: (cause) => this.markReplaced(cause),
      },
    });
    this.#ticker = new Ticker({
      clock,
      tickMs: this.#tickMs,
      tick: (ticks) => this.#tick(ticks),
      quiet: () => this.#engine.core.quietTicks,
    });
    this.#handover = new HandoverMonitor({
      id: options.id,
      core: this.#engine.core,
      clock,
      log: options.log,
      tickMs: this.#tickMs,
      getWriteStart: () => this.#engine.disk.startedAt,
      send: (to, message) => this.#engine.gate.send(to, message),
      listLowDisks: () => this.listLowDisks(),
      transfer: (to) => this.#step({ kind: "transfer", to }),
    });
    this.#maxSilenceMs =
      getRaftTiming(this.#tickMs).idleHeartbeatTicks * this.#tickMs + CONTACT_MARGIN_MS;
    transport.receive(
      (from, message) => this.#receive(from, message),
      (id) => this.#step({ kind: "unreachable", id }),
    );
    this.#engine.step({ kind: "start" });
    this.#engine.gate.start(restored.stored.damage);
  }

  get fault(): RaftFault | undefined {
    const { core, gate, applier } = this.#engine;
    const cause = this.#replacedBy ?? gate.replacedBy;
    if (cause !== undefined) return { kind: "replaced", cause };
    if (gate.lossReason !== undefined) return { kind: "damaged", damage: gate.lossReason };
    const isRefilling = core.needsAdmission || applier.appliedIndex < core.floorIndex;
    return isRefilling ? { kind: "refilling" } : undefined;
  }

  get lastRepair(): StorageRepair | undefined {
    return this.#engine.repairer.lastRepair;
  }

  get isPaused(): boolean {
    return this.#engine.gate.isPaused;
  }

  get copiedAt(): number {
    return this.#engine.core.snapshotMeta?.copiedAt ?? 0;
  }

  propose(data: Uint8Array): Promise<unknown> {
    const rejection = this.#getRejection("propose") ?? this.#engine.space.getRejection();
    if (rejection !== undefined) return Promise.reject(rejection);
    this.#metrics.apply.add(1);
    const result = this.#proposals.add(data, this.#options.clock.now());
    this.#flushSoon();
    return result;
  }

  readBarrier(): Promise<LogIndex> {
    const rejection = this.#getRejection("read");
    if (rejection !== undefined) return Promise.reject(rejection);
    this.#metrics.barrier.add(1);
    this.#metrics.verifyLeader.add(1);
    const result = this.#reads.add();
    this.#flushSoon();
    return result;
  }

  holdsLease(): boolean {
    const { core, applier } = this.#engine;
    if (core.role !== "leader" || this.#ended !== undefined) return false;
    return applier.appliedIndex >= (core.termStart ?? 0) && core.holdsLease(this.#ticker.since);
  }

  isInContact(): boolean {
    const { role, leader, configuration } = this.#engine.core;
    if (leader === undefined || this.#ended !== undefined) return false;
    const silentMs =
      role === "leader"
        ? this.#contacts.quorumMs(configuration, this.#options.id)
        : Math.max(this.#contacts.leaderMs ?? 0, this.#unheardMs);
    return silentMs < this.#maxSilenceMs;
  }

  deferHandover(): Disposable {
    return this.#handover.defer();
  }

  get dataAgeMs(): number | undefined {
    return this.isCurrentLeader
      ? 0
      : this.#contacts.getDataAgeMs(this.#engine.applier.appliedIndex);
  }

  get isCurrentLeader(): boolean {
    const { core, applier } = this.#engine;
    return core.role === "leader" && applier.appliedIndex >= (core.termStart ?? 0);
  }

  get hasUnappliedEntries(): boolean {
    const { core, applier } = this.#engine;
    return applier.appliedIndex < core.commitIndex;
  }

  announceCommit(index: number): void {
    if (this.#ended === undefined) this.#engine.commitCoalescer.announce(index);
  }

  async waitApplied(index: LogIndex, timeoutMs: number): Promise<void> {
    await this.#untilApplied(index, timeoutMs);
  }

  async changeMembership(change: MembershipChange): Promise<void> {
    await this.#waitForPendingChange();
    const before = this.#engine.core.configurationIndex;
    const at = this.#options.clock.now();
    await new Promise((resolve, reject) => {
      this.#submit({ kind: "change", change }, reject, ({ first, last, term }) => {
        if (last > before)
          this.#proposals.markAppended(
            [{ data: new Uint8Array(), at, term: undefined, resolve, reject }],
            first,
            term,
          );
        else this.#untilApplied(last, undefined).then(resolve, reject);
      });
    });
  }

  async transferLeadership(to?: NodeId): Promise<void> {
    if (to === this.#options.id && this.#engine.core.role === "leader") return;
    await new Promise<void>((resolve, reject) => {
      this.#submit({ kind: "transfer", to }, reject, () =>
        this.#transferWaiter.wait().then(resolve, reject),
      );
    });
  }

  async bootstrap(servers: readonly RaftConfigurationServer[], epoch?: string): Promise<void> {
    await new Promise<void>((resolve, reject) => {
      this.#submit({ kind: "bootstrap", servers, epoch }, reject, ({ last }) =>
        this.#engine.waitUntilStable(last).then(resolve, reject),
      );
    });
  }

  refusePeer(id: NodeId, address: string): void {
    const { core, gate } = this.#engine;
    gate.send(id, { kind: "wrong-epoch", term: core.term }, address);
  }

  markReplaced(cause: ReplacementCause): void {
    if (this.#ended !== undefined) return;
    this.#options.log.warn("Stopping Raft, because the cluster has another history", { cause });
    this.#replacedBy = cause;
    this.#ticker.stop();
    this.#engine.step({ kind: "resign" });
    this.#end(createReplacedError());
    this.#leadership.emit({ role: "follower", term: this.#engine.core.term, leader: undefined });
  }

  followEpoch(epoch: string): void {
    this.#engine.gate.followEpoch(epoch);
  }

  async pause(): Promise<void> {
    this.#engine.gate.isPaused = true;
    if (this.#ended !== undefined) return;
    this.#proposals.rejectQueued(createPausedError());
    await this.#engine.waitUntilStable(this.#engine.core.lastIndex);
  }

  resume(): void {
    this.#engine.gate.isPaused = false;
  }

  suspendSnapshots(isSuspended: boolean): void {
    this.#engine.snapshotter.isSuspended = isSuspended;
  }

  checkStorage(): Promise<readonly string[]> {
    return this.#ended === undefined ? this.#engine.repairer.check() : Promise.reject(this.#ended);
  }

  listAppliedAfter(index: number): readonly RaftLogEntry[] | undefined {
    const { core, applier } = this.#engine;
    if (index + 1 < core.firstIndex) return undefined;
    return core.listEntries(index + 1, applier.appliedIndex);
  }

  onApplied(listener: () => void): Disposable {
    return this.#applied.add(listener);
  }

  snapshotNow(): Promise<SnapshotMeta> {
    return this.#ended === undefined
      ? this.#engine.snapshotter.take()
      : Promise.reject(this.#ended);
  }

  status(): RaftStatus {
    return buildRaftStatus(this.#options, this.#engine, this.#contacts);
  }

  listLowDisks(): readonly NodeId[] {
    return this.#engine.space.listLowDisks();
  }

  getDiskShortage(): string | undefined {
    return this.#engine.space.getShortage();
  }

  estimateSnapshotBytes(): number {
    return this.#engine.snapshotter.expectedBytes;
  }

  onLeadership(listener: (view: LeadershipStatus) => void): Disposable {
    return this.#leadership.add(listener);
  }

  onConfiguration(listener: (configuration: RaftConfiguration) => void): Disposable {
    return this.#configuration.add(listener);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#ticker.stop();
    this.#engine.step({ kind: "resign" });
    this.#end(new KvorumError("unavailable", "This server is closing"));
    await this.#engine.close();
  }

  #receive(from: NodeId, raw: unknown): void {
    if (this.#ended !== undefined) return;
    let received: WireMessage;
    try {
      received = decodeRaftMessage(raw);
    } catch (error) {
      this.#options.log.warn("Rejected an invalid message", { from, error });
      return;
    }
    // Overdue ticks must not shorten the time for which an admitted server withholds its vote.
    if (received.kind === "admission") this.#ticker.catchUp();
    const message = this.#engine.gate.filter(from, received);
    if (message?.kind === "probe" || message?.kind === "probe-ok")
      return this.#handover.receive(from, message);
    if (message === undefined || !this.#engine.space.admit(from, message)) return;
    this.#step({ kind: "receive", from, message });
    const { leader, time, term } = this.#engine.core;
    this.#contacts.recordContact(from, leader);
    if (from === leader && (message.kind === "append" || message.kind === "heartbeat")) {
      const commit = (message.kind === "heartbeat" && message.leaderCommit) || message.commit;
      const { appliedIndex } = this.#engine.applier;
      this.#contacts.recordLeaderCommit(commit, appliedIndex, this.#maxSilenceMs);
    }
    if (message.kind === "heartbeat" && from === leader) this.#unheardMs = message.silentMs;
    else if (message.kind === "timeout-now") this.#handover.beginProbation();
    else if (message.kind === "heartbeat-ok" && message.term === term)
      this.#handover.observeDelay((time - message.sent) * this.#tickMs);
  }

  /**
   * Steps the core with an event, delivering overdue ticks first and rescheduling the timer
   * afterward.
   */
  #step(event: RaftEvent, outcome?: (outcome: RaftRequestOutcome) => void): void {
    this.#ticker.catchUp();
    this.#engine.step(event, outcome);
    this.#ticker.reschedule();
  }

  #tick({ elapsed, counted, lateMs }: ElapsedTicks): void {
    const { core, disk } = this.#engine;
    const now = this.#options.clock.now();
    if (lateMs > EVENT_LOOP_STALL_THRESHOLD_TICKS * this.#tickMs) this.#stalled("loop", lateMs);
    this.#engine.slowWrites.recordPause(lateMs);
    const writing = disk.startedAt;
    if (
      writing !== undefined &&
      now - Math.max(writing, this.#slowWriteAt) > DISK_STALL_THRESHOLD_TICKS * this.#tickMs
    ) {
      this.#slowWriteAt = now;
      this.#stalled("disk", now - writing);
    }
    this.#handover.observeDelay(Math.max(lateMs, now - (writing ?? now)));
    const postponedMs = core.postponedTicks * this.#tickMs;
    this.#engine.step({ kind: "tick", elapsed, counted });
    if (core.role === "leader") {
      // Operators alert on this metric, so subtract the time by which an idle leader delayed its
      // heartbeats.
      const silentMs = this.#contacts.quorumMs(core.configuration, this.#options.id);
      this.#metrics.leaderLastContact.observe(Math.max(0, silentMs - postponedMs));
    }
    this.#engine.closeUnusedSnapshots();
    this.#engine.space.tick(now);
    // Proposals wait for the running write to form a larger batch, but not for a slow disk.
    if (writing === undefined || now - writing >= this.#tickMs) this.#flush();
  }

  #stalled(what: "disk" | "loop", ms: number): void {
    this.#metrics.stalls.add(1);
    const message = what === "disk" ? "Disk write is stalled" : "Event loop was blocked";
    this.#options.log.warn(message, { ms: Math.round(ms) }, { isEvidence: what === "disk" });
    if (what === "loop") this.#engine.step({ kind: "stalled" });
  }

  /**
   * Schedules a flush so that proposals from this event-loop tick form one batch. If a disk write
   * is in progress, the proposals are held for the next write.
   */
  #flushSoon(): void {
    if (this.#flushDue) return;
    this.#flushDue = true;
    this.#options.clock.soon(() => {
      this.#flushDue = false;
      if (
        this.#engine.disk.startedAt === undefined ||
        this.#proposals.gathered >= PROPOSAL_FLUSH_THRESHOLD
      )
        this.#flush();
      this.#reads.flush();
    });
  }

  /** Appends one batch of proposals. Further batches follow in later event-loop ticks. */
  #flush(): void {
    const { core, space } = this.#engine;
    if (this.#proposals.gathered === 0 || this.#ended !== undefined) return;
    if (space.isLogFull && core.role === "leader") return;
    // Deliver overdue ticks first. A tick flushes too, and would overtake this batch.
    this.#ticker.catchUp();
    const batch = this.#proposals.take();
    if (batch.length === 0) return;
    this.#engine.step({ kind: "propose", commands: batch.map(({ data }) => data) }, (outcome) =>
      this.#proposed(batch, outcome),
    );
    this.#ticker.reschedule();
    if (this.#proposals.gathered > 0) this.#flushSoon();
  }

  #proposed(batch: readonly Proposal[], outcome: RaftRequestOutcome): void {
    if (outcome.kind !== "accepted")
      return this.#proposals.rejectBatch(batch, new KvorumError(outcome.code, outcome.reason));
    // Otherwise a caller would get the result of another's command.
    assert(outcome.last - outcome.first + 1 === batch.length, "each proposal has one entry");
    this.#proposals.markAppended(batch, outcome.first, outcome.term);
  }

  #submit(
    event: RaftEvent,
    refused: (error: KvorumError) => void,
    accepted: (outcome: RaftEffect & { readonly kind: "accepted" }) => void,
  ): void {
    if (this.#ended !== undefined) return refused(this.#ended);
    this.#step(event, (outcome) => {
      if (outcome.kind === "accepted") accepted(outcome);
      else refused(new KvorumError(outcome.code, outcome.reason));
    });
  }

  #getRejection(action: string): KvorumError | undefined {
    if (this.#ended !== undefined) return this.#ended;
    if (this.#engine.gate.isPaused) return createPausedError();
    return this.#engine.core.role === "leader"
      ? undefined
      : new KvorumError("not-leader", `Cannot ${action}: this server is not the leader`);
  }

  /**
   * Waits until no uncommitted membership change remains. Autopilot, for example, may have just
   * started one.
   */
  async #waitForPendingChange(): Promise<void> {
    const { core } = this.#engine;
    for (;;) {
      const last = asLogIndex(Math.max(core.configurationIndex, core.termStart ?? 0));
      if (core.role !== "leader" || last <= core.commitIndex) return;
      await this.#untilApplied(last, MEMBERSHIP_CHANGE_WAIT_MS);
    }
  }

  #untilApplied(index: LogIndex, timeoutMs: number | undefined): Promise<LogIndex> {
    if (this.#engine.applier.appliedIndex >= index) return Promise.resolve(index);
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    return this.#waiters.add(index, timeoutMs);
  }

  #roleChanged({ role, term, leader }: RaftEffect & { readonly kind: "role" }): void {
    this.#metrics.states[role].add(1);
    if (role === "pre-candidate") this.#metrics.heartbeatTimeout.add(1);
    this.#options.log.info("Role", { role, term, leader });
    this.#contacts.role(role);
    if (role !== "leader") {
      this.#proposals.rejectAppended(this.#engine.core.commitIndex);
      this.#reads.failAll();
    }
    this.#transferWaiter.role(this.#options.id, role, leader);
    this.#leadership.emit({ role, term, leader: getRaftLeader(this.#engine.core) });
  }

  #configurationChanged({
    index,
    configuration,
  }: RaftEffect & { readonly kind: "configuration" }): void {
    const servers = configuration.servers
      .map((server) => `${server.name}=${server.suffrage}`)
      .join(" ");
    this.#options.log.info("Configuration", { index, servers });
    this.#configuration.emit(configuration);
  }

  /** Hands off leadership and stops the node after a disk failure. */
  #diskFailed(error: unknown): void {
    this.#options.log.error("The disk failed; stopping Raft on this server", { error });
    this.#ticker.stop();
    this.#engine.step({ kind: "resign" });
    // Only this server has failed, so the callers should try another.
    this.#end(wrapError("unavailable", "The raft log cannot be written", error));
    this.#options.onDiskFailure?.(error);
  }

  #end(error: KvorumError): void {
    this.#ended ??= error;
    this.#handover.stop();
    this.#engine.halt(error);
    this.#proposals.rejectQueued(error);
    this.#proposals.rejectAppended(0, new KvorumError("leadership-lost", error.message));
    this.#reads.failAll(error);
    this.#waiters.close(error);
    this.#transferWaiter.fail(error);
  }
}

function createPausedError(): KvorumError {
  return new KvorumError("unavailable", "This server is paused while `kvorum recover` runs");
}
