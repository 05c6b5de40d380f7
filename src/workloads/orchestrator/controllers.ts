import {
  InterruptibleSleeper,
  type Job,
  parseAddress,
  type RandomSource,
  sleepUnlessAborted,
  TimeSlicer,
  WallClockMonitor,
  waitForTimeSlice,
} from "../../lib/platform/index.ts";
import { isQuotaError, KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import { untilAborted } from "../../lib/util/steps.ts";
import { generateSwarmId, type PlanStep, type WorkloadChange } from "../../model/workload/index.ts";
import type { Member, OrchestratorContext } from "../../server/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { spawnOnWallClock } from "./clock-restart.ts";
import { PLANNER_RETRY_DELAY_MS } from "./limits.ts";
import { getNextRunTime } from "./next-run.ts";
import { NodeChangeTracker } from "./node-watch.ts";
import {
  type AgentGossipState,
  buildRowStep,
  listStepChanges,
  type NetworkAllocator,
  NodePlanner,
  Planner,
  QUOTA_RETRY_DELAY_MS,
  QuotaWaits,
  type RequestSource,
} from "./plan/index.ts";
import { selectEntry } from "./plan-entries.ts";

/** Number of changes after which the planner writes, instead of planning another service. */
const MAX_PLAN_CHANGES = 500;
/**
 * Number of tasks per batch that get fully random IDs, which are easy to tell apart. The IDs of the
 * remaining tasks share a prefix of `TASK_ID_BATCH_PREFIX_LENGTH` characters and still have 113
 * random bits.
 */
const MAX_RANDOM_TASK_IDS_PER_BATCH = 20;
const TASK_ID_BATCH_PREFIX_LENGTH = 3;

/**
 * Reconciles nodes, services and tasks with their desired state while this server is the leader.
 */
export class ControllerManager {
  readonly quotaWaits = new QuotaWaits();
  readonly #context: OrchestratorContext;
  readonly #listRequests: RequestSource | undefined;
  readonly #ids: TaskIdGenerator;
  /** Set once the planner has loaded the full state. */
  #planner: Planner | undefined;

  constructor(context: OrchestratorContext, listRequests?: RequestSource) {
    this.#listRequests = listRequests;
    this.#context = context;
    this.#ids = new TaskIdGenerator(context.platform.random);
  }

  /** Starts reconciling from the stored state. Stops when the scope closes. */
  start(term: Scope): void {
    const { platform, logger } = this.#context;
    const wake = new InterruptibleSleeper(platform.clock);
    term.defer(() => (this.#planner = undefined));
    const job = term.use(platform.jobs.add({ name: "scheduler" }));
    const wallClock = new WallClockMonitor(platform.clock);
    spawnOnWallClock(this.#context, term, "orchestrator", async (signal) => {
      this.#planner = undefined;
      this.quotaWaits.clear();
      signal.addEventListener("abort", wake.call);
      using nodes = new NodeChangeTracker(this.#context, wake.call);
      const nodePlanner = new NodePlanner();
      const silentAgents = (): ReadonlySet<string> =>
        new Set([...this.#context.unresponsiveServers(), ...nodePlanner.absentAgents]);
      const planner = new Planner({
        newId: () => this.#ids.next(),
        newVolumeId: () => generateSwarmId(platform.random),
        nextRun: getNextRunTime,
        findLastClockJump: () => wallClock.findLastJumpTime(),
        watchedSince: platform.clock.wall(),
        silentAgents,
        listRequests: this.#listRequests,
      });
      while (!signal.aborted) {
        using _store = this.#context.onceChanged(wake.call);
        try {
          await job.run(() => this.#reconcile(planner, nodePlanner, nodes, { signal, job }));
        } catch (error) {
          if (signal.aborted || !(error instanceof KvorumError)) throw error;
          // The quota has its own alarm, and can refuse every retry for a long time.
          const level = isQuotaError(error) ? "debug" : "warn";
          logger[level]("Failed to write the plan; retrying", { error });
          await sleepUnlessAborted(platform.clock, PLANNER_RETRY_DELAY_MS, signal);
          wake.call();
        }
        await wake.sleep(
          Math.min(planner.due - platform.clock.wall(), nodePlanner.due - platform.clock.now()),
        );
      }
    });
  }

  /**
   * Returns the planner's address allocator, which other components share so that no address is
   * allocated twice. Throws an error with code `unavailable` until the planner has loaded all
   * allocations.
   */
  get networks(): NetworkAllocator {
    if (this.#planner === undefined)
      throw new KvorumError("unavailable", "The leader is not ready yet");
    return this.#planner.addresses;
  }

  /** Reads the store, plans and writes changes until there is nothing left to do. */
  async #reconcile(
    planner: Planner,
    nodePlanner: NodePlanner,
    nodes: NodeChangeTracker,
    { signal, job }: { readonly signal: AbortSignal; readonly job: Job },
  ): Promise<void> {
    const { clock } = this.#context.platform;
    const slices = new TimeSlicer(clock, { kind: "controller", name: "orchestrator" });
    while (!signal.aborted) {
      const view = this.#context.view();
      // A new leader reads every task here, which takes seconds in a large cluster.
      await slices.drive(untilAborted(planner.applyView(view), signal));
      if (signal.aborted) return;
      this.#planner = planner;
      const work = untilAborted(this.#plan(view, planner, nodePlanner, nodes), signal);
      const plan = (await slices.drive(work)) ?? [];
      if (plan.length === 0) return;
      try {
        await this.#write(planner, plan, view.epoch, signal);
      } catch (error) {
        nodes.reset();
        if (!isQuotaError(error)) throw error;
        await this.#backOff(plan.flatMap(listStepChanges), error, signal);
      }
      job.recordSuccess();
    }
  }

  /** Pauses the services whose new rows were refused, so that the next plans contain what fits. */
  async #backOff(
    plan: readonly WorkloadChange[],
    error: unknown,
    signal: AbortSignal,
  ): Promise<void> {
    const { platform, logger } = this.#context;
    const view = this.#context.view();
    const now = platform.clock.wall();
    const { retryAt } = this.quotaWaits;
    if (retryAt === 0 || now > retryAt + QUOTA_RETRY_DELAY_MS)
      logger.warn("Cannot add tasks; retrying", { error });
    const refused = plan.flatMap((change) => {
      if ("delete" in change) return [];
      const { table, put } = change;
      if (table === "tasks" && !view.tasks.get(put.id)) return put.serviceId;
      // Volume rows protect existing data, so they wait only if pausing replicas was not enough.
      if (table !== "volumes" || now >= retryAt || view.volumes.get(put.id)) return [];
      return view.idOf("services", put.service ?? "") ?? [];
    });
    if (!this.quotaWaits.recordRefusal(refused, now))
      await sleepUnlessAborted(platform.clock, PLANNER_RETRY_DELAY_MS, signal);
  }

  /** Returns the next steps to write. Yields after each unit of work. */
  *#plan(
    view: WorkloadStateView,
    planner: Planner,
    nodePlanner: NodePlanner,
    nodes: NodeChangeTracker,
  ): Generator<void, readonly PlanStep[]> {
    const { clock } = this.#context.platform;
    const findAgent = (id: string): AgentGossipState | undefined =>
      toAgentView(nodes.members.get(id));
    const changes = [
      ...nodePlanner.plan(nodes.poll(view), { view, now: clock.now(), findAgent }),
      ...planner.networks(),
    ];
    // Write node and network changes first, so that services are planned against the updated state.
    if (changes.length > 0) return changes.map((change) => buildRowStep([change]));
    const now = clock.wall();
    const volumeChanges = yield* planner.volumes(now);
    if (volumeChanges.length > 0) return [buildRowStep(volumeChanges)];
    this.#ids.beginBatch();
    const steps: PlanStep[] = [];
    for (let count = 0; count < MAX_PLAN_CHANGES; ) {
      const step = yield* planner.next({
        now,
        quotaWaits: this.quotaWaits,
        hasRoom: this.#context.hasRoom,
      });
      if (step === undefined) break;
      const planned = listStepChanges(step);
      if (planned.length > 0) steps.push(step);
      // Services can share volumes, and must not be placed by a record that may fail to commit.
      if (planned.some(({ table }) => table === "volumes")) break;
      count += planned.length;
      yield;
    }
    return steps;
  }

  /**
   * Writes a plan in as many log entries as it needs, and requeues the objects whose changes were
   * not committed. If the quota refused a part of the plan, rejects after writing the rest.
   */
  async #write(
    planner: Planner,
    plan: readonly PlanStep[],
    epoch: string,
    signal: AbortSignal,
  ): Promise<void> {
    let remaining = plan;
    let refusal: unknown;
    try {
      // Do not write after the term has ended: if this server was re-elected meanwhile, Raft would
      // accept the outdated plan.
      while (remaining.length > 0 && !signal.aborted) {
        const entry = selectEntry(remaining);
        const result = await this.#context.commitPlan(entry, epoch);
        refusal ??= result.refusal;
        remaining = remaining.flatMap((step, at) => {
          const committed = result.committed[at] ?? 0;
          const rest = step.slice(committed);
          if (committed === (entry[at]?.length ?? 0)) return rest.length > 0 ? [rest] : [];
          // The rest of the step may depend on the group that was not committed.
          planner.requeue(listStepChanges(rest));
          return [];
        });
        if (remaining.length > 0) await waitForTimeSlice(this.#context.platform.clock);
      }
    } finally {
      planner.requeue(remaining.flatMap(listStepChanges));
    }
    if (refusal !== undefined) throw refusal;
  }
}

function toAgentView(member: Member | undefined): AgentGossipState | undefined {
  return member === undefined
    ? undefined
    : { ...member, address: parseAddress(member.address).host };
}

/**
 * Generates task IDs. IDs in a large batch share a prefix to keep them adjacent in the store, so a
 * write copies only a few tree nodes instead of one per task.
 */
class TaskIdGenerator {
  readonly #random: Pick<RandomSource, "int">;
  #count = 0;
  #prefix = "";

  constructor(random: Pick<RandomSource, "int">) {
    this.#random = random;
  }

  beginBatch(): void {
    this.#count = 0;
    this.#prefix = "";
  }

  next(): string {
    const id = generateSwarmId(this.#random, this.#prefix);
    if (++this.#count === MAX_RANDOM_TASK_IDS_PER_BATCH)
      this.#prefix = id.slice(0, TASK_ID_BATCH_PREFIX_LENGTH);
    return id;
  }
}
