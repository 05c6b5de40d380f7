import { crashOnBug } from "../../../../../lib/util/assert.ts";
import { raceWithAbortSignal } from "../../../../../lib/util/async/abort.ts";
import { SerialQueue } from "../../../../../lib/util/async/serial-queue.ts";
import { getErrorMessage, KvorumError } from "../../../../../lib/util/errors.ts";
import { explain, joinExplanations } from "../../../../../model/index.ts";
import type { NodeReportResult, VolumeRequest } from "../../../../../model/workload/index.ts";
import { TaskError } from "../../errors.ts";

/** A starting container has one request at a time, and no engine runs this many. */
const MAX_QUEUED_REQUESTS = 16_384;

export type VolumeRequestSender = (request: VolumeRequest) => Promise<NodeReportResult>;
type VolumeSubject = Omit<VolumeRequest, "action">;

/**
 * Asks the leader before a volume is created or first used. A refusal rejects with `TaskError`, and
 * the lack of an answer with a transient error.
 */
export class VolumeGrants {
  readonly #send: VolumeRequestSender;
  /** Prevents a volume from being created after another task has first used it. */
  readonly #queue = new SerialQueue(MAX_QUEUED_REQUESTS);

  constructor(send: VolumeRequestSender) {
    this.#send = send;
  }

  /** Runs `create` once the leader has confirmed that the volume has no data anywhere. */
  create<T>(subject: VolumeSubject, signal: AbortSignal, create: () => Promise<T>): Promise<T> {
    const created = this.#queue.run(async () => {
      await this.#ask({ ...subject, action: "create" }, signal);
      return create();
    });
    return raceWithAbortSignal(created, signal);
  }

  /** Resolves once the leader has recorded that the task's data is in this node's volume. */
  use(subject: VolumeSubject, signal: AbortSignal): Promise<void> {
    const recorded = this.#queue.run(() => this.#ask({ ...subject, action: "use" }, signal));
    return raceWithAbortSignal(recorded, signal);
  }

  async #ask(request: VolumeRequest, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const failure = `cannot record volume ${request.localName} with the servers`;
    const { known, volumeVerdict: verdict } = await this.#send(request).catch((cause: unknown) => {
      crashOnBug(cause);
      throw new KvorumError("unavailable", `${failure}: ${getErrorMessage(cause)}`, { cause });
    });
    if (!known) throw new KvorumError("unavailable", `${failure}: this node was removed`);
    if (verdict?.kind === "missing") throw createMissingDataError(verdict.name, verdict.reference);
    if (verdict?.kind === "elsewhere")
      throw new TaskError(
        explain("volume-moved", { volume: verdict.name, node: verdict.hostname }),
      );
  }
}

export function createMissingDataError(volume: string, reference: string): TaskError {
  return new TaskError(
    joinExplanations([
      explain("data-missing-here", { volume }),
      explain("fix-missing-data", { command: `kvorum volume adopt --empty ${reference}` }),
    ]),
  );
}
