import { assertNever } from "../../lib/util/assert.ts";
import type { LogIndex, NodeId } from "../../lib/util/ids.ts";
import { Applier } from "./applier.ts";
import { SnapshotChunkSender } from "./chunk-sender.ts";
import { CommitNoticeCoalescer } from "./commit-coalescer.ts";
import {
  extendTermEnds,
  RaftCore,
  type RaftEffect,
  type RaftEvent,
  type RaftMessage,
  type SnapshotMeta,
} from "./core/index.ts";
import { SnapshotInstaller } from "./installer.ts";
import type { ReplacementCause } from "./interfaces.ts";
import { SNAPSHOT_THRESHOLD_ENTRIES, TRAILING_LOG_ENTRIES, TRIMMED_LOG_BYTES } from "./limits.ts";
import { getLogBudget } from "./log-budget.ts";
import { LogWriteQueue } from "./log-write-queue.ts";
import type { RaftMetrics } from "./metrics.ts";
import type { RaftOptions } from "./options.ts";
import { PeerGate } from "./peer-gate.ts";
import type { ProposalTracker } from "./proposals.ts";
import type { RestoredRaftState } from "./restore.ts";
import { SlowWriteLog } from "./slow-write-log.ts";
import { Snapshotter } from "./snapshotter.ts";
import { SpaceManager } from "./space-manager.ts";
import { StorageRepairer } from "./storage-repairer.ts";
import { getRaftTiming, getTickMs } from "./timing.ts";
import { RaftEntryTracer } from "./tracer.ts";
import { IndexWaiters } from "./waiters.ts";

export type RaftRequestOutcome = RaftEffect & { readonly kind: "accepted" | "refused" };

/** Callbacks from the engine to the driver. */
interface RaftEngineHooks {
  readonly role: (effect: RaftEffect & { readonly kind: "role" }) => void;
  readonly configuration: (effect: RaftEffect & { readonly kind: "configuration" }) => void;
  readonly readReady: (batch: number, index: LogIndex) => void;
  readonly transferFailed: (to: NodeId, reason: string) => void;
  readonly applied: (upTo: LogIndex) => void;
  /** Called when queued proposals may be appended: after a write, a compaction or a snapshot. */
  readonly writable: () => void;
  readonly diskFailed: (error: unknown) => void;
  readonly replaced: (cause: ReplacementCause) => void;
}

export interface RaftEngineDeps {
  readonly options: RaftOptions;
  readonly restored: RestoredRaftState;
  readonly metrics: RaftMetrics;
  readonly proposals: ProposalTracker;
  readonly hooks: RaftEngineHooks;
}

/**
 * Feeds events to the Raft core one at a time, and performs the resulting effects in order. The
 * effects use the disk, the transport, the state machine and the snapshot store.
 */
export class RaftEngine {
  readonly core: RaftCore;
  readonly disk: LogWriteQueue;
  readonly slowWrites: SlowWriteLog;
  readonly applier: Applier;
  readonly snapshotter: Snapshotter;
  readonly space: SpaceManager;
  readonly tracer: RaftEntryTracer;
  readonly gate: PeerGate;
  readonly repairer: StorageRepairer;
  readonly #deps: RaftEngineDeps;
  readonly commitCoalescer: CommitNoticeCoalescer;
  readonly #sender: SnapshotChunkSender;
  readonly #installer: SnapshotInstaller;
  readonly #stable: IndexWaiters;
  readonly #inbox: {
    readonly event: RaftEvent;
    readonly respond: ((onOutcome: RaftRequestOutcome) => void) | undefined;
  }[] = [];
  #stepping = false;
  #stopped = false;

  constructor(deps: RaftEngineDeps) {
    this.#deps = deps;
    const { clock, log, storage } = deps.options;
    this.core = openCore(deps.options, deps.restored);
    this.#stable = new IndexWaiters(clock);
    this.commitCoalescer = new CommitNoticeCoalescer(clock, (to, message) =>
      this.#transmit(to, message),
    );
    this.slowWrites = new SlowWriteLog(deps.options.log, clock);
    this.disk = new LogWriteQueue({
      log: storage.log,
      clock,
      release: (to, message) => this.#send(to, message),
      persisted: (sequence, tookMs, entries) => this.#persisted(sequence, tookMs, entries),
      finished: deps.hooks.writable,
      failed: deps.hooks.diskFailed,
      onBug: (error) => {
        // Rethrow outside the promise chain so that the bug crashes the process.
        clock.soon(() => {
          throw error;
        });
      },
    });
    this.applier = this.#createApplier();
    this.tracer = new RaftEntryTracer({
      clock,
      core: this.core,
      appliedIndex: () => this.applier.appliedIndex,
    });
    this.snapshotter = this.#createSnapshotter();
    this.space = this.#createSpaceManager();
    this.#sender = new SnapshotChunkSender({
      snapshots: storage.snapshots,
      log,
      send: (to, message) => this.#send(to, message),
      missing: (to, index) => this.step({ kind: "snapshot-missing", to, index }),
      // The snapshotter logs its own errors, so they can be ignored here.
      damaged: () => void this.snapshotter.take().catch(() => {}),
    });
    this.#installer = this.#createInstaller();
    this.repairer = new StorageRepairer({
      clock,
      log,
      metrics: deps.metrics,
      scrubber: storage.scrubber,
      core: this.core,
      disk: this.disk,
      takeSnapshot: () => this.snapshotter.take(),
    });
    this.gate = this.#createGate();
  }

  /**
   * Steps the core with an event. Events raised by effects are queued until the current effects
   * finish. `onOutcome` receives the acceptance or rejection.
   */
  step(event: RaftEvent, onOutcome?: (onOutcome: RaftRequestOutcome) => void): void {
    this.#inbox.push({ event, respond: onOutcome });
    if (this.#stepping) return;
    this.#stepping = true;
    try {
      for (let next = this.#inbox.shift(); next !== undefined; next = this.#inbox.shift()) {
        if (this.#stopped) continue;
        const effects = this.core.step(next.event);
        if (this.tracer.isActive) this.tracer.observe(next.event, effects);
        for (let at = 0; at < effects.length; at++)
          this.#perform(effects[at] as RaftEffect, next.respond);
      }
    } finally {
      this.#stepping = false;
    }
  }

  /** Resolves when the log up to `index` is on this server's disk. */
  async waitUntilStable(index: LogIndex): Promise<void> {
    if (this.core.stableIndex < index) await this.#stable.add(index, undefined);
  }

  /** Closes snapshots that are no longer being sent. */
  closeUnusedSnapshots(): void {
    this.#sender.closeAllExcept(this.core.sendingSnapshots);
  }

  /** Stops stepping the core and applying entries. */
  halt(error: Parameters<IndexWaiters["close"]>[0]): void {
    this.#stopped = true;
    this.applier.stop();
    this.commitCoalescer.stop();
    this.#stable.close(error);
  }

  /** Waits for in-progress disk and snapshot work to finish. */
  async close(): Promise<void> {
    await Promise.all([
      this.disk.close(this.core.commitIndex),
      this.snapshotter.stop(),
      this.space.stop(),
      this.#sender.stop(),
      this.#installer.stop(),
      this.repairer.stop(),
    ]);
  }

  #perform(
    effect: RaftEffect,
    onOutcome: ((onOutcome: RaftRequestOutcome) => void) | undefined,
  ): void {
    const { hooks } = this.#deps;
    switch (effect.kind) {
      case "send":
        return effect.when === "now"
          ? this.#send(effect.to, effect.message)
          : this.disk.sendPersisted(effect.to, effect.message);
      case "persist":
        return this.disk.persist(effect, this.core.commitIndex);
      case "apply":
        return this.applier.commitTo(effect.upTo);
      case "accepted":
      case "refused":
        return onOutcome?.(effect);
      case "role":
        return hooks.role(effect);
      case "configuration":
        return hooks.configuration(effect);
      case "read-ready":
        return hooks.readReady(effect.batch, effect.index);
      case "transfer-failed":
        return hooks.transferFailed(effect.to, effect.reason);
      case "compact":
        this.#deps.metrics.logBytes.set(this.core.logBytes);
        return this.disk.compact(effect.upTo);
      case "send-chunk":
        // The core repeats a chunk that is not acknowledged.
        return this.snapshotter.isSuspended ? undefined : this.#sender.send(effect);
      case "receive-chunk": {
        const meta = { ...effect.meta, copiedAt: effect.meta.index };
        return this.#installer.receive({ ...effect, meta });
      }
      default:
        return assertNever(effect);
    }
  }

  #send(to: NodeId, message: RaftMessage): void {
    if (this.commitCoalescer.shouldSendNow(to, message)) this.#transmit(to, message);
  }

  #transmit(to: NodeId, message: RaftMessage): void {
    const { commitIndex } = this.core;
    const isBehind = message.kind === "heartbeat" && message.commit < commitIndex;
    const sent = isBehind ? { ...message, leaderCommit: commitIndex } : message;
    this.gate.send(to, this.space.annotate(sent));
  }

  #persisted(sequence: number, tookMs: number, entries: number): void {
    const { metrics } = this.#deps;
    if (this.core.role === "leader") {
      metrics.dispatchLog.observe(tookMs);
      metrics.dispatchNumLogs.set(entries);
    }
    this.slowWrites.recordWrite(tookMs);
    this.step({ kind: "persisted", sequence });
    this.#stable.applied(this.core.stableIndex);
    this.space.persisted();
  }

  #createGate(): PeerGate {
    const { transport, random, log, holdsElections } = this.#deps.options;
    return new PeerGate({
      core: this.core,
      storedCommitIndex: this.#deps.restored.stored.commitIndex ?? 0,
      transport,
      random,
      log,
      step: (event, onAccepted) =>
        this.step(event, (outcome) => {
          if (outcome.kind === "accepted") onAccepted?.(outcome.last);
        }),
      holdsElections: () => holdsElections?.(this.core.configuration) === true,
      onReplaced: this.#deps.hooks.replaced,
      onReadmitted: (reason) => this.repairer.record(reason, "the leader"),
    });
  }

  #createApplier(): Applier {
    const { options, restored, metrics, proposals, hooks } = this.#deps;
    const { clock, machine } = options;
    const { core } = this;
    return new Applier(
      {
        clock,
        machine,
        proposals,
        entryAt: (index) => core.entryAt(index),
        settled: (proposal) => metrics.commitTime.observe(clock.now() - proposal.at),
        applied: (upTo, entries, bytes, tookMs) => {
          metrics.fsmApply.observe(tookMs);
          metrics.commitNumLogs.set(entries);
          metrics.appliedIndex.set(upTo);
          metrics.lastIndex.set(core.lastIndex);
          metrics.logBytes.set(core.logBytes);
          hooks.applied(upTo);
          if (this.tracer.isActive) this.tracer.progressed();
          this.snapshotter.applied(bytes);
        },
      },
      restored.appliedIndex,
    );
  }

  #createSnapshotter(): Snapshotter {
    const { options, metrics, hooks } = this.#deps;
    const { clock, machine, log, storage, snapshotEntries } = options;
    return new Snapshotter({
      clock,
      machine,
      log,
      metrics,
      snapshots: storage.snapshots,
      jobs: options.jobs,
      everyEntries: snapshotEntries ?? SNAPSHOT_THRESHOLD_ENTRIES,
      everyBytes: getLogBudget(options.heapLimitBytes).snapshotBytes,
      isUrgent: () => this.space.isUrgent,
      appliedIndex: () => this.applier.appliedIndex,
      snapshotIndex: () => this.core.snapshotIndex,
      snapshotBytes: () => this.core.snapshotBytes,
      metaAt: (index) => describeSnapshotAt(this.core, index),
      stable: (index) => this.waitUntilStable(index),
      saved: (meta, sizeBytes) => this.step({ kind: "snapshot-saved", meta, sizeBytes }),
      finished: () => {
        this.space.snapshotFinished();
        hooks.writable();
      },
    });
  }

  #createSpaceManager(): SpaceManager {
    const { options, metrics } = this.#deps;
    const { clock, log, storage } = options;
    return new SpaceManager({
      id: options.id,
      clock,
      log,
      metrics,
      storage,
      core: this.core,
      snapshotter: this.snapshotter,
      maxLogBytes: getLogBudget(options.heapLimitBytes).maxBytes,
      trimLog: () => this.step({ kind: "trim", tailBytes: TRIMMED_LOG_BYTES }),
      transferLeadership: (to) => this.step({ kind: "transfer", to }),
    });
  }

  #createInstaller(): SnapshotInstaller {
    const { options, metrics, hooks, proposals } = this.#deps;
    const { clock, machine, log, storage } = options;
    return new SnapshotInstaller({
      clock,
      machine,
      log,
      metrics,
      snapshots: storage.snapshots,
      written: (index, offset) => this.step({ kind: "chunk-written", index, offset }),
      appliedIndex: () => this.applier.appliedIndex,
      pause: () => this.applier.pause(),
      resumeAt: (index) => {
        proposals.rejectCoveredBySnapshot(index);
        this.applier.resumeAt(index);
        hooks.applied(this.applier.appliedIndex);
      },
      installed: (meta, sizeBytes) => {
        this.snapshotter.installed();
        this.step({ kind: "installed", meta, sizeBytes });
      },
      failed: (index) => this.step({ kind: "install-failed", index }),
    });
  }
}

/** Returns the metadata for a snapshot at `index`, including what it inherits from the last one. */
function describeSnapshotAt(core: RaftCore, index: LogIndex): SnapshotMeta | undefined {
  const meta = core.snapshotMetaAt(index);
  if (meta === undefined) return undefined;
  const last = core.snapshotMeta;
  const earlierEnds = last === undefined ? [] : (last.termEnds ?? [last]);
  return {
    ...meta,
    termEnds: extendTermEnds(earlierEnds, core.listEntries(core.snapshotIndex + 1, index)),
    ...(last?.copiedAt !== undefined && { copiedAt: last.copiedAt }),
  };
}

function openCore(options: RaftOptions, { stored, snapshotBytes }: RestoredRaftState): RaftCore {
  const { hardState, snapshot, entries } = stored;
  const { trailingBytes, maxBytes } = getLogBudget(options.heapLimitBytes);
  return new RaftCore({
    id: options.id,
    timing: getRaftTiming(getTickMs(options), options.maxRaftMultiplier),
    random: (below) => options.random.int(below),
    tail: { entries: options.tailEntries ?? TRAILING_LOG_ENTRIES, bytes: trailingBytes },
    maxLogBytes: maxBytes,
    stored: {
      hardState,
      entries,
      snapshot: snapshot === undefined ? undefined : { meta: snapshot, sizeBytes: snapshotBytes },
    },
  });
}
