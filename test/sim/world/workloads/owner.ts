import { deepEqual } from "../../../../src/lib/util/deep-equal.ts";
import type { ServiceRow } from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import { mayBeRestoredSince } from "../api.ts";
import { defineCases } from "../cases.ts";
import type { Cluster } from "./cluster.ts";
import { listRows, type Violations } from "./rows.ts";
import { isBrokenImage, REPOSITORIES, type Release, type Workload } from "./workload.ts";

const countChange = defineCases("acknowledged changes", ["front-ends"]);

/** The only user who changes a workload, and who therefore knows what the store must hold. */
export class WorkloadOwner {
  readonly workload: Workload;
  readonly #cluster: Cluster;
  /** The last acknowledged change, and when it was sent. A removal has no release. */
  #acknowledged: { readonly release: Release | undefined; readonly sentMs: number } | undefined;
  /** The changes without a definite result, which can take effect at any time. */
  readonly #unresolved = new Set<{ readonly release: Release | undefined }>();
  #overriddenMs = Number.NEGATIVE_INFINITY;
  #lastTag: number;

  constructor(cluster: Cluster, workload: Workload) {
    this.#cluster = cluster;
    this.workload = workload;
    this.#lastTag = cluster.random.int(100);
  }

  /** Deploys, scales or removes the workload, or runs another of its operations. */
  async changeAtRandom(): Promise<unknown> {
    const { random, view } = this.#cluster;
    const stored = this.workload.readRelease(view);
    const operations = Object.entries(this.workload.operations);
    if (stored === undefined) return this.deploy(random.chance(0.2));
    if (random.chance(0.1)) return this.#change(undefined);
    if (random.chance(0.25)) return this.#change({ ...stored, replicas: this.#pickReplicas() });
    if (operations.length === 0 || random.chance(0.6)) return this.deploy(random.chance(0.4));
    const [label, operation] = random.pick(operations);
    return this.#cluster.call(`${label} ${this.workload.name}`, operation);
  }

  /** Deploys a new image. */
  deploy(isBroken = false): Promise<void> {
    const { random, view } = this.#cluster;
    const { job, brokenJob, service, brokenService } = REPOSITORIES;
    const [working, broken] = this.workload.isJob ? [job, brokenJob] : [service, brokenService];
    this.#lastTag++;
    return this.#change({
      image: `${random.pick<string>(isBroken ? broken : working)}:${this.#lastTag}`,
      replicas: this.workload.readRelease(view)?.replicas ?? this.#pickReplicas(),
    });
  }

  /** Deploys two releases and rolls back, because faults seldom leave a release time to serve. */
  async deployAndRollBack(): Promise<void> {
    const { random, world } = this.#cluster;
    const rollBack = this.workload.operations["roll back"];
    if (rollBack === undefined) return;
    for (let count = 0; count < 2; count++) {
      await this.deploy(random.chance(0.5));
      await world.scheduler.sleep(random.between(500, 3_000));
    }
    await this.#cluster.call(`roll back ${this.workload.name}`, rollBack);
  }

  /** Replaces a release that cannot converge without its user. Leaves any other alone. */
  async repair(): Promise<void> {
    const { workload } = this;
    const release = workload.readRelease(this.#cluster.view);
    if (release === undefined) return;
    if (isBrokenImage(release.image)) return workload.isJob ? this.remove() : this.deploy();
    const { resume } = workload.operations;
    if (resume) await this.#cluster.call(`resume ${workload.name}`, resume);
    const { updateStatus } = this.listServices().find(isPaused) ?? {};
    const { promote } = workload.operations;
    if (updateStatus?.awaitsPromotion && promote)
      await this.#cluster.call(`promote ${workload.name}`, promote);
    else if (updateStatus !== undefined) await this.deploy();
  }

  remove(): Promise<void> {
    return this.#change(undefined);
  }

  listServices(): ServiceRow[] {
    return listRows(this.#cluster.view.services).filter((row) => this.workload.owns(row));
  }

  /** The store holds the last acknowledged change, unless a rollback or a restore has undone it. */
  *checkAcknowledged(view: WorkloadStateView): Violations {
    const { scheduler } = this.#cluster.world;
    if (this.workload.isOverridden(view)) this.#overriddenMs = scheduler.now;
    if (this.#acknowledged === undefined) return;
    const { release: expected, sentMs } = this.#acknowledged;
    const mayBeRestored = mayBeRestoredSince(this.#cluster.world, sentMs);
    if (mayBeRestored || this.#overriddenMs >= sentMs) return;
    const stored = this.workload.readRelease(view);
    countChange();
    const candidates = [this.#acknowledged, ...this.#unresolved];
    if (!candidates.some(({ release }) => deepEqual(release, stored)))
      yield `${this.workload.name} is ${describe(stored)}, not ${describe(expected)}`;
  }

  async #change(release: Release | undefined): Promise<void> {
    const { workload } = this;
    const change = { release, sentMs: this.#cluster.world.scheduler.now };
    this.#unresolved.add(change);
    const { outcome, error } = await this.#cluster.call(
      `${workload.name} is to be ${describe(release)}`,
      (connection) =>
        release ? workload.deploy(connection, release) : workload.remove(connection),
    );
    if (outcome !== "unknown" || error?.code === "quota") this.#unresolved.delete(change);
    if (outcome === "ok") this.#acknowledged = change;
  }

  #pickReplicas(): number {
    const { random, world } = this.#cluster;
    const { maxReplicas } = this.workload;
    if (maxReplicas === undefined) return 1;
    return random.chance(0.1) ? 0 : 1 + random.int(Math.min(maxReplicas, world.agents.length));
  }
}

function isPaused({ updateStatus }: ServiceRow): boolean {
  return updateStatus?.state.endsWith("paused") === true;
}

function describe(release: Release | undefined): string {
  return release === undefined ? "absent" : `${release.replicas} x ${release.image}`;
}
