import type { ReadOptions, RpcBackend } from "../../../../src/model/index.ts";
import {
  type TransferRequest,
  unwrapControlResult,
  type VolumeDetails,
} from "../../../../src/model/workload/index.ts";
import { buildCallOptions, type Connection } from "../workloads/connection.ts";

/** Runs the commands of `kvorum volume`. */
export class VolumeClient {
  readonly #backend: RpcBackend;
  readonly #options: ReadOptions;

  constructor(connection: Connection) {
    this.#backend = connection.backend;
    this.#options = buildCallOptions(connection);
  }

  async list(): Promise<readonly VolumeDetails[]> {
    const result = await this.#backend.call("Volume.List", { options: this.#options });
    return unwrapControlResult(result).volumes;
  }

  async remove(target: string): Promise<void> {
    unwrapControlResult(
      await this.#backend.call("Volume.Remove", { target, options: this.#options }),
    );
  }

  async adopt(target: string, node: string, from?: string): Promise<void> {
    const request = { targets: [target], node, ...(from && { from }), options: this.#options };
    unwrapControlResult(await this.#backend.call("Volume.Adopt", request));
  }

  async startTransfer(request: TransferRequest): Promise<void> {
    await this.#backend.call("Transfer.Start", { request, options: this.#options });
  }

  async cancelTransfer(volume: string): Promise<void> {
    await this.#backend.call("Transfer.Cancel", {
      volume,
      reason: "canceled",
      options: this.#options,
    });
  }
}
