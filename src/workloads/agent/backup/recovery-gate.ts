import { type Clock, type Logger, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { RpcBackend } from "../../../model/index.ts";
import {
  type ControlRequest,
  getVolumeLocalName,
  unwrapControlResult,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { VolumeWorkerLauncher } from "../transfer/index.ts";
import { RECOVERY_POLL_INTERVAL_MS } from "./limits.ts";

const options = { datacenter: "", token: "" } as const;

export interface RecoveryGateOptions {
  readonly nodeId: string;
  readonly backend: RpcBackend;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Lists the node's volumes that have a recovery, according to its latest assignments. */
  readonly listRecovering: () => readonly VolumeRow[];
  readonly volumes: Pick<VolumeWorkerLauncher, "run">;
}

type HookResult = Omit<ControlRequest<"Backup.FinishRecovery">, "nodeId" | "volumeId">;

/** A container that is about to start. */
export interface GatedContainer {
  readonly taskId: string;
  /** Its name in a task that has several. */
  readonly container: string | undefined;
  /** Runs a hook in a copy of the container, and returns why it failed, if it did. */
  readonly runHook: (volumeId: string, hook: string) => Promise<string | undefined>;
}

/** Keeps containers from starting on restored files until those are usable, and runs the hooks. */
export class RecoveryGate {
  readonly #options: RecoveryGateOptions;
  /** The volumes for which a container is asking the leader, or running the hook. */
  readonly #busy = new Set<string>();
  /** The results of hooks that the leader has not acknowledged, by volume ID. */
  readonly #results = new Map<string, HookResult>();

  constructor(options: RecoveryGateOptions) {
    this.#options = options;
  }

  /** Resolves once the container may start. Rejects only if `signal` aborts. */
  async admit(target: GatedContainer, signal: AbortSignal): Promise<void> {
    const { clock, listRecovering } = this.#options;
    const unrelated = new Set<string>();
    const listPending = (): readonly VolumeRow[] =>
      listRecovering().filter(({ id }) => !unrelated.has(id));
    while (listPending().length > 0) {
      for (const row of listPending())
        if (await this.#advance(row, target, signal)) unrelated.add(row.id);
      if (listPending().length > 0)
        await sleepUnlessAborted(clock, RECOVERY_POLL_INTERVAL_MS, signal);
      signal.throwIfAborted();
    }
  }

  /** Takes the next step for a volume. Returns true if the volume does not concern the container. */
  async #advance(row: VolumeRow, target: GatedContainer, signal: AbortSignal): Promise<boolean> {
    const volumeId = row.id;
    const { nodeId, backend, logger } = this.#options;
    const { taskId, container } = target;
    const request = { nodeId, volumeId, options };
    const canRunHook = !this.#busy.has(volumeId);
    this.#busy.add(volumeId);
    try {
      const unsent = this.#results.get(volumeId);
      if (canRunHook && unsent !== undefined) {
        unwrapControlResult(await backend.call("Backup.FinishRecovery", { ...request, ...unsent }));
        this.#results.delete(volumeId);
      }
      const step = unwrapControlResult(
        await backend.call("Backup.BeginRecovery", { ...request, taskId, container, canRunHook }),
      );
      if (step.kind !== "hook") return step.kind === "start";
      const result = (await this.#hasData(row, step.dataId, signal))
        ? { failure: await target.runHook(volumeId, step.hook) }
        : { failure: "the volume has other files", hasOtherData: true };
      this.#results.set(volumeId, { id: step.id, ...result });
    } catch (error) {
      crashOnBug(error);
      const fields = { volume: volumeId, error: getErrorMessage(error) };
      logger.warn("Cannot finish the restore of a volume; retrying", fields);
    } finally {
      if (canRunHook) this.#busy.delete(volumeId);
    }
    return false;
  }

  /** Reports whether a volume still has its restored files. A restore by 0.8.0 has no `dataId`. */
  async #hasData(
    row: VolumeRow,
    dataId: string | undefined,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (dataId === undefined) return true;
    const { volumes } = this.#options;
    let isVerified = false;
    await volumes.run(getVolumeLocalName(row), { kind: "verify", dataId }, signal, (progress) => {
      isVerified ||= progress.dataId === dataId;
    });
    return isVerified;
  }
}
