import { type Clock, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { assert, assertNever } from "../../../lib/util/assert.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { ExplainedError, explain, joinExplanations } from "../../../model/index.ts";
import {
  type ArrivingTask,
  buildEngineVolumeLabels,
  ENGINE_VOLUME_LABELS,
  getVolumeLocalName,
  type TransferJob,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import { TRANSFER_SYNC_INTERVAL_MS, VOLUME_RELEASE_TIMEOUT_MS } from "./limits.ts";
import type { CopyRecord, PendingCopyStore } from "./pending-copies.ts";
import { SCRATCH_VOLUME, type VolumeWorkerLauncher } from "./volume-workers.ts";
import type { WorkerJob, WorkerProgress } from "./worker-jobs.ts";

/** Holds the ID of the transfer that created an engine volume. */
const LABEL_TRANSFER = "io.kvorum.volume.transfer";

export type VolumeAccess = Pick<
  VolumeWorkerLauncher,
  "prepare" | "getLabels" | "create" | "remove" | "findRunningUser" | "removeWorkers" | "run"
>;

export interface ActionContext {
  readonly nodeId: string;
  readonly clock: Clock;
  readonly volumes: VolumeAccess;
  readonly copies: PendingCopyStore;
  prefetch(arriving: ArrivingTask, signal: AbortSignal): Promise<void>;
  findMissingData(volume: VolumeRow, signal: AbortSignal): Promise<Error | undefined>;
}

/** Performs one job of a transfer. Each job can be repeated after the agent has restarted. */
export class TransferActionRunner {
  readonly #context: ActionContext;
  readonly #job: TransferJob;
  readonly #name: string;
  readonly #signal: AbortSignal;
  readonly #onProgress: (progress: WorkerProgress) => void;

  constructor(
    context: ActionContext,
    job: TransferJob,
    signal: AbortSignal,
    onProgress: (progress: WorkerProgress) => void,
  ) {
    this.#context = context;
    this.#job = job;
    this.#name = getVolumeLocalName(job.volume);
    this.#signal = signal;
    this.#onProgress = onProgress;
  }

  /** Returns the job's warnings. */
  async run(): Promise<readonly string[]> {
    const { volumes } = this.#context;
    const { action, volume, transfer, arriving = [] } = this.#job;
    const { id, kind, stopsTasks, keepsSetuid = false } = transfer;
    await volumes.removeWorkers(this.#name);
    switch (action) {
      case "prepare": {
        const existing = await this.#checkVolume();
        if (kind !== "import") await this.#requireData();
        await volumes.prepare();
        for (const task of arriving) await this.#context.prefetch(task, this.#signal);
        if (kind !== "move") return [];
        // This follows the pulls, which take space too.
        const measured = existing === "missing" ? SCRATCH_VOLUME : this.#name;
        return volumes.run(measured, { kind: "measure" }, this.#signal, this.#onProgress);
      }
      case "send": {
        if (stopsTasks) await this.#waitUntilUnused();
        // A copy of an empty mount point must not take the place of the data.
        await this.#requireData();
        return this.#runWorker({ kind: "send", isCopy: kind === "move" });
      }
      case "copy":
        return this.#copy();
      case "stage":
        if ((await this.#checkVolume()) === "missing") await this.#create(volume);
        await this.#waitUntilUnused();
        return this.#runWorker({ kind: "stage", id, keepsSetuid });
      case "commit":
        return this.#runWorker({ kind: "commit", id });
      case "discard":
        return this.#discard();
      default:
        return assertNever(action);
    }
  }

  async #requireData(): Promise<void> {
    const error = await this.#context.findMissingData(this.#job.volume, this.#signal);
    if (error !== undefined) throw error;
  }

  /** Classifies the engine's volume with the job's name. Throws if the job cannot use it. */
  async #checkVolume(): Promise<"missing" | "live" | "replaceable" | "copied"> {
    const { nodeId, volumes, copies } = this.#context;
    const { volume, transfer } = this.#job;
    const labels = await volumes.getLabels(this.#name);
    const isTarget = transfer.target?.nodeId === nodeId;
    const mayCreate = (isTarget || transfer.kind === "import") && !volume.spec.HostPath;
    if (labels === undefined && !mayCreate)
      throw new KvorumError("not-found", `the engine has no volume named ${this.#name}`);
    if (labels === undefined) return "missing";
    if (!isTarget) return "live";
    const record = copies.get(volume.id);
    // Without a record, the move ended before, and the cluster was restored to a time during it.
    if (labels[LABEL_TRANSFER] === transfer.id && record?.isComplete !== false) return "copied";
    if (record !== undefined && labels[LABEL_TRANSFER] === record.transferId) return "replaceable";
    const isOurs = (labels[ENGINE_VOLUME_LABELS.id] ?? volume.id) === volume.id;
    const isOlder =
      Number(labels[ENGINE_VOLUME_LABELS.generation] ?? 0) <= (volume.generation ?? 0);
    if (isOurs && isOlder && volume.staleCopies?.some((copy) => copy.nodeId === nodeId))
      return "replaceable";
    if (transfer.kind === "import" && labels[ENGINE_VOLUME_LABELS.id] === volume.id) return "live";
    throw new KvorumError("conflict", `the engine already has a volume named ${this.#name}`);
  }

  async #copy(): Promise<readonly string[]> {
    const { volumes, copies } = this.#context;
    const { volume, transfer, from } = this.#job;
    const existing = await this.#checkVolume();
    if (existing === "copied") return [];
    if (from === undefined) throw new KvorumError("unavailable", "the sender is not listening");
    assert(existing !== "live", "a move replaces only a stale or incomplete copy");
    if (existing !== "missing") await volumes.remove(this.#name);
    const record = {
      transferId: transfer.id,
      volumeId: volume.id,
      generation: (volume.generation ?? 0) + 1,
      localName: this.#name,
    };
    await copies.put({ ...record, isComplete: false });
    await this.#create(volume);
    const warnings = await this.#runWorker({ kind: "copy", from });
    await copies.put({ ...record, isComplete: true });
    return warnings;
  }

  /** Also removes a volume that the import created, so that no task starts on it. */
  async #discard(): Promise<readonly string[]> {
    const { volumes } = this.#context;
    const labels = await volumes.getLabels(this.#name);
    if (labels === undefined) return [];
    let isEmpty = false;
    await volumes.run(this.#name, { kind: "discard" }, this.#signal, (progress) => {
      isEmpty ||= progress.isEmpty === true;
    });
    if (isEmpty && labels[LABEL_TRANSFER] === this.#job.transfer.id)
      await volumes.remove(this.#name);
    return [];
  }

  /** Creates the volume with the generation that it has once the transfer is done. */
  #create(volume: VolumeRow): Promise<void> {
    const { id, target } = this.#job.transfer;
    const generation = (volume.generation ?? 0) + (target === undefined ? 0 : 1);
    const labels = { ...buildEngineVolumeLabels({ ...volume, generation }), [LABEL_TRANSFER]: id };
    return this.#context.volumes.create(this.#name, labels, volume.spec.Driver);
  }

  /** The hold stops only tasks, and other containers may mount the volume too. */
  async #waitUntilUnused(): Promise<void> {
    const { clock, volumes } = this.#context;
    const deadline = clock.now() + VOLUME_RELEASE_TIMEOUT_MS;
    for (;;) {
      const user = await volumes.findRunningUser(this.#name);
      if (user === undefined) return;
      if (clock.now() > deadline || this.#signal.aborted)
        throw new ExplainedError(
          "conflict",
          joinExplanations([explain("volume-used-by", { name: user }), explain("stop-it-first")]),
        );
      await sleepUnlessAborted(clock, TRANSFER_SYNC_INTERVAL_MS, this.#signal);
    }
  }

  #runWorker(job: WorkerJob): Promise<readonly string[]> {
    return this.#context.volumes.run(this.#name, job, this.#signal, this.#onProgress);
  }
}

/** Deletes the copy of a move that failed, unless another volume has taken its name. */
export async function removePendingCopy(
  { volumes, copies }: ActionContext,
  { localName, transferId, volumeId }: CopyRecord,
): Promise<void> {
  if ((await volumes.getLabels(localName))?.[LABEL_TRANSFER] === transferId) {
    await volumes.removeWorkers(localName);
    await volumes.remove(localName);
  }
  await copies.delete(volumeId);
}
