import { join } from "node:path";
import { createDockerClient, validateDockerHost } from "../../../lib/docker-client/index.ts";
import type { Logger, Platform } from "../../../lib/platform/index.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { RpcBackend } from "../../../model/index.ts";
import type { TaskRunner } from "../../agent/tasks/index.ts";
import {
  PendingCopyStore,
  VolumeTransferRunner,
  VolumeWorkerLauncher,
} from "../../agent/transfer/index.ts";

export interface VolumeTransferOptions {
  readonly nodeId: string;
  readonly node: { readonly name: string; readonly address: string };
  readonly backend: RpcBackend;
  readonly engine: string | undefined;
  /** The agent's private directory for task state. */
  readonly directory: string;
  readonly platform: Pick<Platform, "clock" | "jobs" | "random" | "files" | "engineTransport">;
  readonly logger: Logger;
  readonly checkMayRun: () => void;
  readonly prefetch: TaskRunner["prefetch"];
  readonly findMissingData: TaskRunner["findMissingData"];
  readonly refreshInventory: () => Promise<void>;
  readonly whileReleased: (volume: string, remove: () => Promise<unknown>) => Promise<unknown>;
}

/** Starts this node's part of volume transfers. Returns `undefined` if it has no engine. */
export async function startVolumeTransfers(
  scope: Scope,
  options: VolumeTransferOptions,
): Promise<
  { readonly runner: VolumeTransferRunner; readonly launcher: VolumeWorkerLauncher } | undefined
> {
  const { nodeId, node, backend, directory, platform, whileReleased } = options;
  const { clock, random, files } = platform;
  if (options.engine === undefined || validateDockerHost(options.engine) !== undefined)
    return undefined;
  const engine = scope.use(createDockerClient(options.engine, platform));
  const request = { nodeId, options: { datacenter: "", token: "" } };
  const image = platform.engineTransport?.volumeWorkerImage;
  const launcher = new VolumeWorkerLauncher({ engine, image, random, node, whileReleased });
  const runner = new VolumeTransferRunner(scope, {
    ...options,
    nodeName: node.name,
    clock,
    jobs: platform.jobs,
    volumes: launcher,
    copies: await PendingCopyStore.open(files, join(directory, "pending-copies.json")),
    sync: async (reports, copies) => backend.call("Transfer.Sync", { ...request, reports, copies }),
  });
  return { runner, launcher };
}
