import type { StateStore, WorkloadStateView } from "../../../../src/server/state/index.ts";
import { listRows } from "../../../../src/workloads/orchestrator/control/index.ts";
import { shouldTaskRun } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { getEngine } from "../../docker/feature.ts";
import type { SimRandom } from "../../engine/random.ts";
import { defineCases } from "../cases.ts";
import type { Feature, FeatureRun, Settings, World, WorldAgent } from "../interfaces.ts";
import { describeTask, isPlaced, type Violations } from "../workloads/rows.ts";
import { checkPreparedStops } from "../workloads/serving-rules.ts";
import { listWrites, StoreHistory, type StoreStep } from "../workloads/store-history.ts";
import { DataLedger, type DataSet, readVariable } from "./ledger.ts";
import { type Activity, VolumeOperator } from "./operator.ts";
import { WorkloadOwner } from "./owner.ts";
import { VolumeUser } from "./user.ts";
import { WaitPolicy } from "./waits.ts";
import { listWorkloads } from "./workloads.ts";

const countPlacement = defineCases("volumes/placement", ["volumes"]);
const countMove = defineCases("volumes/move", ["volumes"]);

const WORKLOADS_PER_SEED = 3;
const OWNER_PAUSE_MS = 6000;
const REDEPLOY_INTERVAL_MS = 40_000;

/** Runs stateful workloads, and checks that each program finds the data that the last one left. */
export const volumesFeature: Feature = {
  name: "volumes",
  share: 0.6,
  requires: ["engine"],
  create: (world, random) => new VolumesRun(world, random),
};

class VolumesRun implements FeatureRun {
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #history: StoreHistory = new StoreHistory((step) => {
    this.#waits.observe(step);
    this.#checkPlacements(step);
    for (const violation of this.#checkStops(step))
      this.#world.scheduler.fail("prepare, then stop", violation);
  });
  readonly #owners: readonly WorkloadOwner[];
  readonly #operator: VolumeOperator;
  readonly #waits: WaitPolicy;
  readonly #protectsIdleVolumes: boolean;
  /** When each workload was last deployed after the faults. */
  readonly #redeployedMs = new Map<WorkloadOwner, number>();

  constructor(world: World, random: SimRandom) {
    const engines = world.agents.map(getEngine);
    const workloads = listWorkloads(
      random,
      engines.map(({ name }) => name),
    );
    while (workloads.length > WORKLOADS_PER_SEED) workloads.splice(random.int(workloads.length), 1);
    const user = new VolumeUser(world, random);
    const ledger = new DataLedger(world.scheduler, engines, workloads, (data) =>
      this.#mustWaitForData(data),
    );
    this.#world = world;
    this.#random = random;
    this.#waits = new WaitPolicy(ledger);
    this.#owners = workloads.map((one) => new WorkloadOwner(one, { user, ledger, random }));
    this.#operator = new VolumeOperator(world, random, user, ledger);
    this.#protectsIdleVolumes = random.chance(0.4);
  }

  settings(): Settings {
    return { protect_idle_volumes: this.#protectsIdleVolumes };
  }

  onApplied(_agent: WorldAgent, state: StateStore): void {
    this.#history.observe(state);
  }

  async setUp(): Promise<void> {
    for (const owner of this.#owners) await owner.deploy();
    if (!this.#world.plan.restores) return;
    await this.#world.scheduler.sleep(this.#random.exponential(1000));
    await this.#operator.saveSnapshot();
  }

  /** Decides whether a task must wait for data that a prune has deleted. */
  #mustWaitForData({ workload, revision }: DataSet): boolean {
    const owner = this.#owners.find((one) => one.workload.name === workload);
    if (owner === undefined || owner.workload.waitsForData === "never") return false;
    return owner.workload.waitsForData === "always" || owner.removedRevision < revision;
  }

  async run(): Promise<void> {
    const activities: readonly Activity[] = [
      ...this.#owners.map((owner) => ({ meanPauseMs: OWNER_PAUSE_MS, act: () => owner.act() })),
      ...this.#operator.chooseActivities(),
    ];
    await Promise.all(activities.map((activity) => this.#repeat(activity)));
  }

  /** Deploys each workload again, so that its programs must find their data. */
  async findDivergence(): Promise<string | undefined> {
    const view = this.#readView();
    if (view === undefined) return "there is no leader";
    for (const { id, spec } of listRows(view.nodes))
      if (spec.Availability !== "active") await this.#operator.setAvailability(id, "active");
    const results = await Promise.all(this.#owners.map((owner) => this.#converge(owner, view)));
    return results.find((result) => result !== undefined);
  }

  async #converge(owner: WorkloadOwner, view: WorkloadStateView): Promise<string | undefined> {
    const { name } = owner.workload;
    const { now } = this.#world.scheduler;
    const redeployedMs = this.#redeployedMs.get(owner);
    if (redeployedMs !== undefined && this.#isRunning(owner)) return undefined;
    const tasks = listRows(view.tasks).filter(
      (task) => shouldTaskRun(task) && task.serviceName.includes(name),
    );
    const isDue = redeployedMs === undefined || now - redeployedMs > REDEPLOY_INTERVAL_MS;
    if (isDue && (await owner.deploy())) this.#redeployedMs.set(owner, now);
    for (const task of isDue ? tasks : []) {
      await this.#operator.adoptFromEarlierNamespace(task);
      await this.#operator.gatherUnboundClaim(task);
    }
    if (this.#waits.excuses(owner.workload, tasks, view)) return undefined;
    const states = tasks.map(({ id, status }) => `${id} ${status.state} ${status.error}`);
    return `${name} does not run: ${states.join(", ")}`;
  }

  /** The entry that assigns a task leaves each of its declared volumes bound to the task's node. */
  #checkPlacements({ before, after }: StoreStep): void {
    for (const { old, row: task } of listWrites(before.tasks, after.tasks)) {
      if (!isPlaced(task) || (old !== undefined && isPlaced(old))) continue;
      for (const { Name, Persistent } of task.spec.Volumes ?? []) {
        const { volumeId = "" } = task.volumes?.find(({ name }) => name === Name) ?? {};
        const isBound = after.volumes.get(volumeId)?.binding?.nodeId === task.nodeId;
        if (Persistent !== undefined) countPlacement();
        if (Persistent !== undefined && !isBound)
          this.#world.scheduler.fail("placement", `${describeTask(task)} lacks the volume ${Name}`);
      }
    }
  }

  /** A move ends as done only when each replica that it stopped runs again, or is not wanted. */
  *#checkStops(step: StoreStep): Violations {
    const { before, after } = step;
    yield* checkPreparedStops(step, this.#history);
    for (const { old, row } of listWrites(before.volumes, after.volumes)) {
      if (row.transfer?.phase !== "done" || old?.transfer?.phase === "done") continue;
      for (const { serviceId, slot } of row.transfer.origin?.replicas ?? []) {
        const tasks = after.tasksOfService(serviceId).filter((task) => task.slot === slot);
        const hasRun = tasks.some(
          ({ nodeId, status }) => nodeId === row.binding?.nodeId && status.startedAt !== undefined,
        );
        const isWanted =
          after.services.get(serviceId)?.spec.Suspended !== true &&
          after.services.get(serviceId) !== undefined;
        if (isWanted) countMove();
        if (!hasRun && isWanted && tasks.some(shouldTaskRun))
          yield `${row.spec.Name} has moved, but its tasks are ${tasks.map(describeTask)}`;
      }
    }
  }

  #isRunning({ workload, deployment }: WorkloadOwner): boolean {
    const { agents } = this.#world;
    const programs = agents
      .flatMap((agent) => getEngine(agent).listRunning())
      .filter((container) => readVariable(container, "WORKLOAD") === workload.name);
    return (
      programs.length === (workload.scope === "node" ? agents.length : deployment.replicas) &&
      programs.every((one) => readVariable(one, "REVISION") === String(deployment.revision))
    );
  }

  #readView(): WorkloadStateView | undefined {
    return this.#world.leader()?.server?.state.workloads.view();
  }

  /** Repeats an action until the faults end. */
  async #repeat({ meanPauseMs, act }: Activity): Promise<void> {
    const isCalm = (): boolean => this.#world.calmSinceMs !== undefined;
    while (!(await this.#world.until(isCalm, this.#random.exponential(meanPauseMs)))) await act();
  }
}
