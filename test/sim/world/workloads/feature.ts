import { diffTrees } from "../../../../src/lib/util/collections/cow-diff.ts";
import type { ServiceRow } from "../../../../src/model/workload/index.ts";
import type { StateStore, WorkloadStateView } from "../../../../src/server/state/index.ts";
import type { EngineEvent } from "../../docker/engine.ts";
import { getEngine } from "../../docker/feature.ts";
import type { SimRandom } from "../../engine/random.ts";
import { defineCases } from "../cases.ts";
import type { Feature, FeatureRun, World, WorldAgent } from "../interfaces.ts";
import { createKubernetesFrontEnd, NAMESPACES } from "../kubernetes/front-end.ts";
import { checkStatuses, checkTranslations, EventRule } from "../kubernetes/rules.ts";
import { Cluster } from "./cluster.ts";
import { createComposeFrontEnd } from "./compose.ts";
import {
  checkConverged,
  checkReplicas,
  checkStrayContainers,
  checkTasks,
  runsToCompletion,
  SlotRule,
} from "./container-rules.ts";
import { Operator } from "./operator.ts";
import { WorkloadOwner } from "./owner.ts";
import { PlanRules } from "./plan-rules.ts";
import { checkReserve, endFlood, startFlood } from "./quota.ts";
import { RollbackRule } from "./rollback-rule.ts";
import { checkCrowdedRollout, checkRolloutSteps } from "./rollout-rules.ts";
import { compare, getFirst, isLive, listRows, type Violations } from "./rows.ts";
import { checkPreparedStops, RestartRule, TrafficRule } from "./serving-rules.ts";
import { StoreHistory, type StoreStep } from "./store-history.ts";
import { createSwarmFrontEnd } from "./swarm.ts";
import { findConditionMismatch, findPublishedMismatch } from "./view-rules.ts";
import type { Operation, Workload } from "./workload.ts";

const countElection = defineCases("a new leader changes nothing", ["front-ends"]);

/** A seed runs only a few workloads, which keeps it cheap and gives each more operations. */
const WORKLOADS_PER_SEED = 4;
const FULL_STORE_ROUNDS = 2;
const MINUTE_MS = 60_000;
/** Longer than the delays after which controllers finish an update or retry a write. */
const IDLE_MS = 6_000;

const FRONT_ENDS = {
  "swarm-services": createSwarmFrontEnd,
  compose: createComposeFrontEnd,
  kubernetes: createKubernetesFrontEnd,
};

/**
 * The users of workloads and their invariants, followed by a switch for each front end. A seed that
 * chooses none of the front ends uses all.
 */
export const FRONT_END_FEATURES: readonly Feature[] = [
  {
    name: "front-ends",
    share: 0.6,
    requires: ["workloads", "engine"],
    create: (world, random) => new FrontEndsRun(world, random),
  },
  ...Object.keys(FRONT_ENDS).map((name) => ({
    name,
    share: name === "kubernetes" ? 0.7 : 0.4,
    requires: ["front-ends"],
    create: () => ({}),
  })),
];

class FrontEndsRun implements FeatureRun {
  readonly #history = new StoreHistory((step) => this.#checkStep(step));
  readonly #planRules = new PlanRules(this.#history);
  readonly #slotRule = new SlotRule();
  readonly #rollbackRule = new RollbackRule(this.#history);
  readonly #restartRule = new RestartRule();
  readonly #trafficRule = new TrafficRule();
  readonly #eventRule = new EventRule();
  readonly #cluster: Cluster;
  readonly #operator: Operator;
  #owners: readonly WorkloadOwner[] = [];
  #operations: readonly (readonly [label: string, Operation])[] = [];

  constructor(world: World, random: SimRandom) {
    this.#cluster = new Cluster(world, random, this.#history);
    this.#operator = new Operator(this.#cluster);
    for (const agent of world.agents) getEngine(agent).onEvent((event) => this.#checkEvent(event));
  }

  onApplied(_agent: WorldAgent, state: StateStore): void {
    this.#history.observe(state);
  }

  async setUp(): Promise<void> {
    await this.#operator.activateWorkloads();
    this.#chooseWorkloads();
    await this.#operator.resetNodes();
    await Promise.all(this.#owners.map((owner) => owner.deploy()));
  }

  async run(signal: AbortSignal): Promise<void> {
    const cluster = this.#cluster;
    const { world, random } = cluster;
    const repeat = async (meanPauseMs: number, act: () => Promise<unknown>): Promise<void> => {
      while (!(await world.until(() => signal.aborted, random.exponential(meanPauseMs))))
        await act();
    };
    await Promise.all([
      ...this.#owners.map((owner) =>
        repeat(random.pick([3_000, 10_000]), () => owner.changeAtRandom()),
      ),
      repeat(1_500, () => this.#runOperation()),
      repeat(3_000, () => this.#operator.actAtRandom()),
      repeat(15_000, () => (random.chance(0.6) ? this.#startFlood() : this.#endFlood())),
      repeat(3_000, async () =>
        cluster.require("views agree", await findConditionMismatch(cluster)),
      ),
    ]);
    await cluster.insist("end the flood", endFlood);
    await this.#resetNodes();
  }

  async check(): Promise<void> {
    // Broken releases are still deployed, so this also covers rollouts that have stalled.
    await this.#waitForViews();
    await this.#converge();
    await Promise.all(this.#owners.map((owner) => owner.deployAndRollBack()));
    const { world } = this.#cluster;
    if (world.has("swarm-services") && world.plan.quotaBytes === undefined)
      await checkCrowdedRollout(this.#cluster, this.#operator);
    await this.#converge();
    if (this.#cluster.world.plan.quotaBytes !== undefined) {
      await this.#disruptFullStore();
      await this.#converge();
    }
    await this.#waitForViews();
    await this.#checkIdle();
  }

  #chooseWorkloads(): void {
    const { random, view, world } = this.#cluster;
    const [node] = listRows(view.nodes);
    const memoryBytes = node?.description?.Resources.MemoryBytes ?? 0;
    const all = Object.entries(FRONT_ENDS);
    const chosen = all.filter(([name]) => world.has(name));
    const frontEnds = (chosen.length > 0 ? chosen : all).map(([, create]) =>
      create(random, memoryBytes),
    );
    const available = frontEnds.flatMap((each) => each.workloads);
    const workloads = new Set<Workload>();
    while (workloads.size < Math.min(WORKLOADS_PER_SEED, available.length))
      workloads.add(random.pick(random.pick(frontEnds).workloads));
    this.#owners = [...workloads].map((workload) => new WorkloadOwner(this.#cluster, workload));
    this.#operations = frontEnds.flatMap(({ operations }) => Object.entries(operations));
  }

  #checkStep(step: StoreStep): void {
    const cluster = this.#cluster;
    const { quotaBytes } = cluster.world.plan;
    this.#slotRule.observe(step);
    for (const { before: task, after } of diffTrees(step.before.tasks, step.after.tasks)) {
      if (after !== undefined || !task?.status.error || task.status.state === "pending") continue;
      const earlier = cluster.prunedErrors.get(task.serviceId) ?? [];
      cluster.prunedErrors.set(task.serviceId, [...earlier, task.status.error]);
    }
    cluster.require("planning", getFirst(this.#planRules.check(step)));
    cluster.require("rollback targets", getFirst(this.#rollbackRule.check(step)));
    cluster.require("prepare, then stop", getFirst(checkPreparedStops(step, this.#history)));
    cluster.require("rollout steps", getFirst(checkRolloutSteps(step, this.#history)));
    const { now } = cluster.world.scheduler;
    cluster.require("prepare, then stop", getFirst(this.#restartRule.check(step, now)));
    cluster.require("traffic follows the container", getFirst(this.#trafficRule.check(step.after)));
    cluster.require("events", getFirst(this.#eventRule.check(step)));
    if (quotaBytes !== undefined)
      cluster.require("the quota's reserve", getFirst(checkReserve(step, quotaBytes)));
    for (const owner of this.#owners)
      cluster.require("acknowledged changes", getFirst(owner.checkAcknowledged(step.after)));
  }

  #checkEvent(event: EngineEvent): void {
    if (event.type !== "container" || event.action !== "start") return;
    const cluster = this.#cluster;
    this.#eventRule.recordStart(event.container.taskId);
    cluster.require("slots", getFirst(this.#slotRule.checkStart(cluster, event.container)));
  }

  /** Waits until each view agrees with the engines. Crash loops make them do so at different times. */
  async #waitForViews(): Promise<void> {
    const cluster = this.#cluster;
    const rule = "views agree with the engines";
    await cluster.waitFor(rule, () => getFirst(checkStrayContainers(cluster)));
    await cluster.waitFor(rule, () => getFirst(checkStatuses(cluster.view)));
    for (const { id } of this.#listServices())
      await cluster.waitFor(rule, () => {
        const service = cluster.view.services.get(id);
        if (service === undefined) return undefined;
        return getFirst(checkTasks(cluster, service)) ?? findPublishedMismatch(cluster, service);
      });
  }

  /** Once broken releases are replaced, the engines run exactly what the users asked for. */
  #converge(): Promise<void> {
    return this.#cluster.waitFor("workloads converge", async () => {
      await Promise.all(this.#owners.map((owner) => owner.repair()));
      return (
        (await this.#operator.resetNodes()) ??
        getFirst(checkTranslations(this.#cluster.view)) ??
        getFirst(this.#checkServices(checkConverged))
      );
    });
  }

  /** Filling the store stops no container. */
  async #fillStore(): Promise<void> {
    const cluster = this.#cluster;
    const { scheduler } = cluster.world;
    const names = this.#listServices()
      .filter(
        (service) => !runsToCompletion(service) && !("kvorum.rebalance" in service.spec.Labels),
      )
      .map(({ spec }) => spec.Name);
    const containers = cluster
      .listContainers()
      .filter(({ serviceName = "" }) => names.includes(serviceName));
    await this.#startFlood();
    // Scheduled jobs start on the minute, which must happen in the full store too.
    const hasJobs = this.#owners.some(
      ({ workload }) => workload.isJob && workload.readRelease(cluster.view),
    );
    await scheduler.sleep(hasJobs ? MINUTE_MS - (scheduler.now % MINUTE_MS) : IDLE_MS);
    const stopped = containers.find(({ state }) => state !== "running");
    cluster.require("a full store keeps workloads running", stopped && `${stopped.name} has ended`);
  }

  /** In a full store, every replica is replaced after a crash, a drain or an update. */
  async #disruptFullStore(): Promise<void> {
    const cluster = this.#cluster;
    const { random, world, view } = cluster;
    const existing = this.#owners.filter(({ workload }) => workload.readRelease(view));
    const disruptions = [
      () => this.#operator.crashContainer(),
      () => this.#operator.editNode({ Availability: "drain" }),
      () => this.#operator.transferLeadership(),
      () => existing.length > 0 && random.pick(existing).deploy(),
    ];
    await this.#fillStore();
    for (let round = 0; round < FULL_STORE_ROUNDS; round++) {
      for (let count = 1 + random.int(3); count > 0; count--) {
        await random.pick(disruptions)();
        await world.scheduler.sleep(random.between(500, 3_000));
      }
      await this.#resetNodes();
      await cluster.waitFor("a full store keeps workloads running", () =>
        getFirst(this.#checkServices(checkReplicas)),
      );
    }
    await this.#waitForViews();
    await cluster.insist("end the flood", endFlood);
  }

  /** The controllers of an idle cluster stop writing, and a new leader finds nothing to change. */
  async #checkIdle(): Promise<void> {
    const cluster = this.#cluster;
    const jobs = this.#owners.filter(({ workload }) => workload.isJob);
    const findChange = async (disturb?: () => Promise<void>): Promise<string | undefined> => {
      const before = cluster.view;
      await disturb?.();
      await cluster.world.scheduler.sleep(IDLE_MS);
      return getFirst(this.#listChanges(before, cluster.view));
    };
    await cluster.waitFor("controllers become idle", async () => {
      for (const job of jobs) if (job.workload.readRelease(cluster.view)) await job.remove();
      return (await findChange()) ?? getFirst(this.#listPendingRestarts());
    });
    // A leader whose clock is behind counts delays such as `minReadySeconds` as still running.
    const times = cluster.world.agents.flatMap(({ server, run }) =>
      server && run ? run.process.wall() : [],
    );
    if (Math.max(...times) - Math.min(...times) > IDLE_MS) return;
    // Such a delay also ends late if the clock that started it was ahead.
    const readyTimes = listRows(cluster.view.tasks).map(({ status }) => status.readyChangedAt ?? 0);
    const aheadMs = Math.max(...readyTimes) - Math.min(...times);
    if (aheadMs > 0) await cluster.world.scheduler.sleep(aheadMs + IDLE_MS);
    const change = await findChange(() => this.#operator.transferLeadership());
    countElection();
    cluster.require("a new leader changes nothing", change);
  }

  /** The delay before a container's restart can be longer than `IDLE_MS`. */
  *#listPendingRestarts(): Violations {
    const ownIds = new Set(this.#listServices().map(({ id }) => id));
    for (const task of listRows(this.#cluster.view.tasks).filter(isLive)) {
      const isCompared =
        ownIds.has(task.serviceId) || NAMESPACES.includes(task.spec.Namespace ?? "");
      if (isCompared && task.status.containers?.some(({ reason }) => reason === "backoff"))
        yield `a container of ${task.serviceName} waits for its restart`;
    }
  }

  *#listChanges(before: WorkloadStateView, after: WorkloadStateView): Violations {
    for (const service of this.#listServices()) {
      const { id, spec } = service;
      yield* compare(spec.Name, service, before.services.get(id));
      for (const task of after.tasksOfService(id))
        yield* compare(`a task of ${spec.Name}`, task, before.tasks.get(task.id));
    }
    for (const change of diffTrees(before.resources, after.resources))
      if (NAMESPACES.includes(change.key.split("/")[1] ?? ""))
        yield* compare(change.key, change.after, change.before);
  }

  *#checkServices(check: (cluster: Cluster, service: ServiceRow) => Violations): Violations {
    for (const service of this.#listServices()) {
      yield* check(this.#cluster, service);
      yield* checkTasks(this.#cluster, service);
    }
  }

  #listServices(): ServiceRow[] {
    return this.#owners.flatMap((owner) => owner.listServices());
  }

  async #runOperation(): Promise<void> {
    if (this.#operations.length > 0)
      await this.#cluster.call(...this.#cluster.random.pick(this.#operations));
  }

  #resetNodes(): Promise<void> {
    return this.#cluster.waitFor("nodes can be edited", () => this.#operator.resetNodes());
  }

  async #startFlood(): Promise<void> {
    const { world, random } = this.#cluster;
    const { quotaBytes } = world.plan;
    if (quotaBytes === undefined) return;
    await this.#cluster.call("flood", (connection) => startFlood(connection, random, quotaBytes));
  }

  #endFlood(): Promise<unknown> {
    return this.#cluster.call("end the flood", endFlood);
  }
}
