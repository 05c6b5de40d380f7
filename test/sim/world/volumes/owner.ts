import type { SimRandom } from "../../engine/random.ts";
import type { DataLedger } from "./ledger.ts";
import type { VolumeUser } from "./user.ts";
import type { Deployment, StatefulWorkload } from "./workloads.ts";

interface OwnerOptions {
  readonly user: VolumeUser;
  readonly ledger: DataLedger;
  readonly random: SimRandom;
}

/** Deploys and removes one workload, one command at a time. */
export class WorkloadOwner {
  readonly workload: StatefulWorkload;
  /** The last deployment that was requested. */
  deployment: Deployment = { revision: 0, replicas: 0 };
  /** The last revision that a removal can affect. Infinite if one may yet take effect. */
  removedRevision = 0;
  readonly #options: OwnerOptions;

  constructor(workload: StatefulWorkload, options: OwnerOptions) {
    this.workload = workload;
    this.#options = options;
  }

  async act(): Promise<void> {
    const { user, random } = this.#options;
    const { name, interrupt } = this.workload;
    const isRemoved = this.removedRevision === this.deployment.revision;
    const choice = isRemoved ? 0 : random.int(20);
    if (choice < 11) await this.deploy(this.#pickReplicas(), choice % 2 === 1);
    else if (choice < 13) await this.deploy(0, choice % 2 === 1);
    else if (choice < 16) await user.run(`interrupt ${name}`, interrupt);
    else await this.#remove(choice < 19 ? "remove" : "destroy");
  }

  /** Deploys a new revision. Returns whether the cluster has acknowledged it. */
  async deploy(replicas = this.#pickReplicas(), keepsOrphans = false): Promise<boolean> {
    const { name, deploy } = this.workload;
    const deployment = { revision: this.deployment.revision + 1, replicas, keepsOrphans };
    this.deployment = deployment;
    const command = `deploy ${name}:${deployment.revision} with ${replicas} replicas`;
    const outcome = await this.#options.user.run(command, (connection) =>
      deploy(connection, deployment),
    );
    return outcome === "ok";
  }

  #pickReplicas(): number {
    return this.workload.scope === "slot" ? 1 + this.#options.random.int(3) : 1;
  }

  async #remove(action: "remove" | "destroy"): Promise<void> {
    const { user, ledger } = this.#options;
    const { name } = this.workload;
    const record = (revision: number): void => {
      this.removedRevision = Math.max(this.removedRevision, revision);
      if (action === "destroy") ledger.allowDeletion(name, this.removedRevision);
    };
    record(this.deployment.revision);
    const outcome = await user.run(`${action} ${name}`, this.workload[action]);
    if (outcome === "unknown") record(Number.POSITIVE_INFINITY);
  }
}
