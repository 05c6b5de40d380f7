import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { ReadOptions, RpcBackend } from "../../../../src/model/index.ts";
import {
  type AppliedObject,
  type ApplyRequest,
  type NamespaceContents,
  type RunStateChange,
  unwrapControlResult,
} from "../../../../src/model/workload/index.ts";
import {
  type ClusterClient,
  ComposeError,
  planComposeDeployment,
  planComposeDown,
  translateUploadedProject,
} from "../../../../src/workloads/api/compose/index.ts";
import { decodeApplyRequest } from "../../../../src/workloads/api/routes/workload.ts";
import { buildCallOptions, type Connection } from "./connection.ts";

/** Runs the commands of `kvorum compose`. */
export class ComposeClient implements ClusterClient {
  readonly #backend: RpcBackend;
  readonly #options: ReadOptions;

  constructor(connection: Connection) {
    this.#backend = connection.backend;
    this.#options = buildCallOptions(connection);
  }

  /** Deploys the contents of a Compose file. */
  async up(name: string, file: object, { removesOrphans = true } = {}): Promise<void> {
    const project = await translateUploadedProject({ name, compose: JSON.stringify(file) });
    try {
      const { request, basis } = await planComposeDeployment(this, project, removesOrphans);
      await this.apply(request, basis);
    } catch (error) {
      throw error instanceof ComposeError ? new KvorumError("bad-request", error.message) : error;
    }
  }

  async down(name: string, { removesVolumes = false } = {}): Promise<void> {
    await this.apply(planComposeDown(name, await this.readNamespace(name), { removesVolumes }));
  }

  async setRunState(name: string, action: RunStateChange["action"]): Promise<void> {
    const { services } = await this.readNamespace(name);
    const change = { serviceIds: services.map(({ id }) => id), action };
    const options = this.#options;
    unwrapControlResult(await this.#backend.call("Service.SetRunState", { change, options }));
  }

  async readNamespace(namespace: string): Promise<NamespaceContents> {
    return (await this.#backend.call("Workload.List", { namespace, options: this.#options })).value;
  }

  async countNodes(): Promise<number> {
    return (await this.#backend.call("Swarm.Nodes", { options: this.#options })).value.length;
  }

  async apply(changes: ApplyRequest, basis?: string): Promise<readonly AppliedObject[]> {
    const request = { apply: decodeApplyRequest(changes), basis, options: this.#options };
    return unwrapControlResult(await this.#backend.call("Workload.Apply", request)).objects;
  }
}
