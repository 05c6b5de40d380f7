import {
  InterruptibleSleeper,
  sleepUnlessAborted,
  TimeSlicer,
  WallClockMonitor,
  waitForTimeSlice,
} from "../../../lib/platform/index.ts";
import type { Activity } from "../../../lib/util/activity.ts";
import { getBackoffMs } from "../../../lib/util/async/backoff.ts";
import { isQuotaError, KvorumError, wrapError } from "../../../lib/util/errors.ts";
import { splitBySize } from "../../../lib/util/split-by-size.ts";
import type { BatchWriteConflict } from "../../../model/index.ts";
import { WORKLOAD_TABLES, type WorkloadChange } from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import { findRowNamespace, type WorkloadStateView } from "../../../server/state/index.ts";
import { QuotaWaits } from "../plan/index.ts";
import { ChangeBatch } from "./change-batch.ts";
import { CLUSTER_ID } from "./cluster.ts";
import {
  MAX_BATCH_DURATION_MS,
  MAX_BYTES_PER_WRITE,
  MAX_CHANGES_PER_BATCH,
  MAX_CHANGES_PER_WRITE,
  MAX_PASSES_PER_BATCH,
  MAX_RETRY_DELAY_MS,
  MIN_RETRY_DELAY_MS,
} from "./limits.ts";
import { MultiMap } from "./multi-map.ts";
import { findController } from "./objects.ts";
import { findOwnerId } from "./owned-rows.ts";
import { reconcileObject } from "./reconcile.ts";
import { ReconcileContext, type ReviewQueues } from "./reconcile-context.ts";
import type { Steps } from "./steps.ts";
import { type PortErrorSource, StoreIndex } from "./store-index.ts";
import { INDEXES, TOPICS } from "./topics.ts";
import type { WebhookContext } from "./webhooks/client.ts";
import { ReviewQueue } from "./webhooks/review-queue.ts";
import { WorkQueue } from "./work-queue.ts";
import { labelControllerChange } from "./write-labels.ts";

/** Longest wait for a deadline, so that deadlines take effect soon after the clock is corrected. */
const MAX_SLEEP_MS = 60_000;
/**
 * Delay before reconciling an object again after a pass that took `MIN_COOLDOWN_PASS_MS` or
 * longer, as a multiple of that pass's duration. It is capped at `MAX_COOLDOWN_MS`.
 */
const COOLDOWN_FACTOR = 10;
const MAX_COOLDOWN_MS = 200;
const MIN_COOLDOWN_PASS_MS = 5;

/** A finished pass whose changes have not been committed yet. */
interface PassResult {
  readonly id: string;
  readonly due: number;
  readonly hasChanges: boolean;
}

/** Reconciles the objects that changes to the store affect, and commits the results in batches. */
export class KubernetesController {
  readonly #context: OrchestratorContext;
  readonly #wallClock: WallClockMonitor;
  readonly #index: StoreIndex;
  readonly #queue: WorkQueue;
  readonly #wake: InterruptibleSleeper;
  readonly #reviews: ReviewQueues;
  readonly #subscriptions = new Subscriptions();
  /** The topics that fired during the current update of the index. */
  readonly #fired = new Set<string>();
  /** The number of consecutive failures of each object. */
  readonly #failures = new Map<string, number>();
  /** The errors of the objects whose latest pass has failed. */
  readonly #errors = new Map<string, Error>();
  readonly #quotaWaits: QuotaWaits;
  readonly #activity: Activity = { kind: "controller", name: "kubernetes" };
  #view: WorkloadStateView;
  /** The monotonic time before which no further failure is logged. */
  #quietUntil = 0;

  constructor(
    context: OrchestratorContext & WebhookContext,
    wallClock = new WallClockMonitor(context.platform.clock),
    ports?: PortErrorSource,
    quotaWaits = new QuotaWaits(),
  ) {
    this.#quotaWaits = quotaWaits;
    this.#wallClock = wallClock;
    this.#context = context;
    this.#view = context.view();
    this.#queue = new WorkQueue(context.platform.clock, (id) => getFlow(this.#view, id));
    this.#index = new StoreIndex(
      {
        enqueue: (id) => this.#queue.add(id),
        fire: (topic) => {
          if (this.#subscriptions.hasSubscribers(topic)) this.#fired.add(topic);
        },
      },
      ports,
    );
    this.#wake = new InterruptibleSleeper(context.platform.clock);
    const enqueue = (id: string): void => {
      this.#queue.add(id);
      this.#wake.call();
    };
    this.#reviews = {
      templates: new ReviewQueue(context, enqueue),
      pods: new ReviewQueue(context, enqueue),
      deletions: new ReviewQueue(context, enqueue),
    };
    this.#queue.add(CLUSTER_ID);
  }

  /** Runs until the signal aborts, which must happen when the leadership term ends. */
  async run(signal: AbortSignal): Promise<void> {
    const wake = this.#wake;
    signal.addEventListener("abort", wake.call);
    using _templates = this.#reviews.templates;
    using _pods = this.#reviews.pods;
    using _deletions = this.#reviews.deletions;
    using _ports = this.#index.ports?.watchPortErrors((key) => {
      const [port, protocol = ""] = key.split("/");
      const balancers = INDEXES.loadBalancersByPort(protocol, Number(port));
      for (const id of this.#index.members.get(balancers)) this.#queue.add(id);
      if (protocol === "http")
        for (const id of this.#subscriptions.listSubscribers(TOPICS.ingressPorts))
          this.#queue.add(id);
      wake.call();
    });
    using _waits = this.#quotaWaits.watch((serviceId) => {
      const id = findOwnerId(this.#context.view().services.get(serviceId));
      if (id !== undefined) this.#queue.add(id);
      wake.call();
    });
    const { clock, jobs } = this.#context.platform;
    const job = jobs.add({ name: "Kubernetes controllers", signal });
    const reconcile = async (): Promise<number> => {
      await this.#drive(this.#refresh(), signal);
      const { delayMs } = this.#queue;
      if (delayMs <= 0) await this.#runBatch(signal);
      const [error] = this.#errors.values();
      if (error !== undefined) job.recordFailure(error);
      return Number.isFinite(delayMs) ? Math.min(delayMs, MAX_SLEEP_MS) : delayMs;
    };
    while (!signal.aborted) {
      using _store = this.#context.onceChanged(wake.call, WORKLOAD_TABLES);
      try {
        const delayMs = await job.run(reconcile);
        if (delayMs > 0) await wake.sleep(delayMs);
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        this.#context.logger.warn("Failed to run the Kubernetes controllers; retrying", { error });
        await sleepUnlessAborted(clock, MAX_RETRY_DELAY_MS, signal);
      }
    }
  }

  /** Reads the store and queues the objects that its changes affect. */
  *#refresh(): Steps {
    this.#view = this.#context.view();
    yield* this.#index.update(this.#view);
    for (const topic of this.#fired) {
      for (const id of this.#subscriptions.listSubscribers(topic)) {
        this.#queue.add(id);
        yield;
      }
    }
    this.#fired.clear();
    yield* this.#queue.addExpired();
  }

  async #runBatch(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#context.platform;
    const startedAt = clock.now();
    const jumpedAt = this.#wallClock.findLastJumpTime();
    const batch = new ChangeBatch({ view: this.#view, now: clock.wall(), jumpedAt, random });
    const results: PassResult[] = [];
    await this.#drive(this.#fillBatch(batch, results), signal);
    const elapsedMs = clock.now() - startedAt;
    const commit = await commitChanges(this.#context, batch, signal);
    if (signal.aborted) return;
    for (const result of results) this.#finishPass(result, commit);
    // Leave at least half of the CPU time to the rest of the server.
    if (elapsedMs >= 1)
      await sleepUnlessAborted(clock, Math.min(elapsedMs, MAX_BATCH_DURATION_MS), signal);
  }

  *#fillBatch(batch: ChangeBatch, results: PassResult[]): Steps {
    const { clock } = this.#context.platform;
    const deadline = clock.now() + MAX_BATCH_DURATION_MS;
    for (let count = 0; count < MAX_PASSES_PER_BATCH; count++) {
      if (batch.size >= MAX_CHANGES_PER_BATCH || clock.now() >= deadline) return;
      const id = this.#queue.dequeue();
      if (id === undefined) return;
      const result = yield* this.#runPass(batch, id);
      if (result !== undefined) results.push(result);
      yield;
    }
  }

  *#runPass(batch: ChangeBatch, id: string): Steps<PassResult | undefined> {
    const { clock } = this.#context.platform;
    const startedAt = clock.now();
    const pass = new ReconcileContext(batch, this.#index, this.#reviews, id);
    pass.wasOverQuota = this.#quotaWaits.delete(id);
    pass.quotaWaits = this.#quotaWaits;
    if (batch.get(id) === undefined) {
      this.#reviews.templates.forget(id);
      this.#reviews.pods.forget(id);
      this.#reviews.deletions.forget(id);
    }
    batch.beginPass();
    try {
      yield* reconcileObject(pass);
    } catch (error) {
      // Log the error and retry. Otherwise one object that a controller cannot handle would crash
      // each server that becomes leader.
      batch.discardPass();
      this.#reportFailure(id, error);
      this.#retry(id);
      return undefined;
    }
    yield* this.#subscriptions.replace(id, pass.topics);
    // During a rollout, every task update queues the workload. If its pass is expensive, delay the
    // next one, so that it handles several updates together.
    const elapsedMs = clock.now() - startedAt;
    if (elapsedMs >= MIN_COOLDOWN_PASS_MS)
      this.#queue.coolDown(id, Math.min(elapsedMs * COOLDOWN_FACTOR, MAX_COOLDOWN_MS));
    return { id, due: pass.due, hasChanges: batch.hasPassChanges };
  }

  #finishPass({ id, due, hasChanges }: PassResult, { conflicts, error }: CommitResult): void {
    this.#errors.delete(id);
    // A name can stay taken, whereas other conflicts end with a newer view. An object whose changes
    // were applied does not wait for the retry, because those changes queue it.
    if (hasChanges && (error !== undefined || conflicts.has("name"))) {
      if (isQuotaError(error)) this.#quotaWaits.add(id, this.#context.platform.clock.wall());
      if (error !== undefined) this.#reportFailure(id, error);
      this.#retry(id);
      return;
    }
    this.#failures.delete(id);
    // The pass may have read a staged object that was then skipped.
    if (error !== undefined || conflicts.size > 0) this.#queue.add(id);
    else this.#queue.addAt(id, due);
  }

  /** Queues an object again after a delay that doubles with each consecutive failure. */
  #retry(id: string): void {
    const failures = this.#failures.get(id) ?? 0;
    this.#failures.set(id, failures + 1);
    this.#queue.addAfter(id, getBackoffMs(failures, MIN_RETRY_DELAY_MS, MAX_RETRY_DELAY_MS));
  }

  #reportFailure(id: string, error: unknown): void {
    if (!isQuotaError(error))
      this.#errors.set(id, wrapError("internal", "Cannot reconcile an object", error));
    const now = this.#context.platform.clock.now();
    if (now < this.#quietUntil) return;
    this.#quietUntil = now + MAX_RETRY_DELAY_MS;
    this.#context.logger.warn("Failed to reconcile Kubernetes objects; retrying", {
      object: id,
      error,
    });
  }

  /** Runs work in time slices until it ends or the signal aborts. */
  async #drive(work: Steps, signal: AbortSignal): Promise<void> {
    const slicer = new TimeSlicer(this.#context.platform.clock, this.#activity);
    for (let tick = slicer.next(); ; tick = slicer.next()) {
      if (tick !== undefined) await tick;
      if (signal.aborted || work.next().done === true) return;
    }
  }
}

/**
 * Returns the flow in which an object is queued. Objects share a flow if they have the same kind,
 * namespace and controller. A StatefulSet's claims have no controller, but have the same labels.
 */
function getFlow({ resources }: WorkloadStateView, id: string): string {
  const prefix = id.slice(0, id.lastIndexOf("/"));
  const object = resources.get(id)?.object;
  if (object?.kind === "PersistentVolumeClaim")
    return `${prefix}/${Object.values(object.metadata.labels ?? {}).join()}`;
  return object?.kind === "Pod" ? `${prefix}/${findController(object)?.uid}` : prefix;
}

/** Records the topics that the latest pass over each object has read. */
class Subscriptions {
  readonly #subscribers = new MultiMap();
  readonly #topics = new Map<string, readonly string[]>();

  /** Replaces the topics to which an object is subscribed. */
  *replace(id: string, topics: ReadonlySet<string>): Steps {
    for (const topic of this.#topics.get(id) ?? []) {
      if (!topics.has(topic)) this.#subscribers.delete(topic, id);
      yield;
    }
    for (const topic of topics) {
      this.#subscribers.add(topic, id);
      yield;
    }
    if (topics.size === 0) this.#topics.delete(id);
    else this.#topics.set(id, [...topics]);
  }

  hasSubscribers(topic: string): boolean {
    return this.#subscribers.count(topic) > 0;
  }

  listSubscribers(topic: string): Iterable<string> {
    return this.#subscribers.get(topic);
  }
}

/** The reasons for which some changes of a batch were not applied. */
interface CommitResult {
  readonly conflicts: ReadonlySet<BatchWriteConflict["why"]>;
  /** The error of a write that failed, or that the store quota refused in part. */
  readonly error?: unknown;
}

/** Writes changes in pieces of bounded size. Stops at the first error, unless it is the quota's. */
async function commitChanges(
  context: OrchestratorContext,
  batch: ChangeBatch,
  signal: AbortSignal,
): Promise<CommitResult> {
  const conflicts = new Set<BatchWriteConflict["why"]>();
  let error: unknown;
  for (const piece of listPieces(batch)) {
    await waitForTimeSlice(context.platform.clock);
    // If this server was re-elected meanwhile, Raft would accept the outdated changes.
    if (signal.aborted) break;
    try {
      const result = await context.write(piece, {
        atomic: false,
        label: (change) => labelControllerChange(batch, change),
      });
      for (const { why } of result.conflicts) conflicts.add(why);
      for (const [position, change] of piece.entries())
        if ("put" in change && !result.conflicts.some(({ at }) => at === position))
          batch.pendingCharges.delete(change.put.id);
    } catch (caught) {
      error = caught;
      if (!isQuotaError(caught)) break;
    }
  }
  return { conflicts, error };
}

/**
 * Yields the charges to quotas first. If one is still pending after its write, a client may have
 * taken the room, so the puts of its namespace are left to the next pass.
 */
function* listPieces(batch: ChangeBatch): Generator<readonly WorkloadChange[]> {
  const changes = batch.listChanges();
  const charges = changes.filter((each) => "put" in each && batch.pendingCharges.has(each.put.id));
  yield* splitChanges(charges);
  const unpaid = new Set<string | undefined>(batch.pendingCharges.values());
  const isUnpaid = (change: WorkloadChange): boolean =>
    "put" in change && unpaid.has(findRowNamespace(change.table, change.put));
  yield* splitChanges(changes.filter((each) => !charges.includes(each) && !isUnpaid(each)));
}

function splitChanges(changes: readonly WorkloadChange[]): Generator<readonly WorkloadChange[]> {
  return splitBySize(changes, MAX_BYTES_PER_WRITE, MAX_CHANGES_PER_WRITE);
}
