import type { Logger, Platform } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import {
  generateSwarmId,
  getVolumeDisplayName,
  getVolumeLocalName,
  isVolumeOfTask,
  type TaskRow,
  type VolumeDataReport,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { JobContext } from "./volume-jobs.ts";

/** Each read starts a container, so a task in a crash loop causes no more than one in this time. */
const MIN_READ_INTERVAL_MS = 30_000;

export interface DataWatcherOptions extends Pick<JobContext, "volumes"> {
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly logger: Logger;
  readonly reportData: (report: VolumeDataReport) => Promise<unknown>;
}

/** Reads the data ID of a backed-up volume after a task has started on it. No task waits for that. */
export class DataIdWatcher {
  readonly #options: DataWatcherOptions;
  /** By volume ID: whether a task has started since the last read, and when the next may begin. */
  readonly #states = new Map<string, { isUnread: boolean; notBefore: number }>();
  #rows: readonly VolumeRow[] = [];
  #reading: string | undefined;

  constructor(options: DataWatcherOptions) {
    this.#options = options;
  }

  /** Takes the volumes that are bound to the node. */
  update(volumes: readonly VolumeRow[]): void {
    this.#rows = volumes.filter(({ backup }) => backup?.data !== undefined);
    const ids = new Set(this.#rows.map(({ id }) => id));
    for (const id of this.#states.keys()) if (!ids.has(id)) this.#states.delete(id);
  }

  noteStart(task: TaskRow): void {
    for (const { id } of this.#rows.filter((row) => isVolumeOfTask(row, task)))
      this.#states.set(id, { notBefore: 0, ...this.#states.get(id), isUnread: true });
  }

  /** A restore would take the reading container for a writer. */
  isReading(volumeId: string): boolean {
    return this.#reading === volumeId;
  }

  /** Reads one volume that is due, if there is any. After a failure, it is due again. */
  async readNext(signal: AbortSignal): Promise<void> {
    const { platform, logger } = this.#options;
    const now = platform.clock.now();
    const row = this.#rows.find(({ id, hold, backup }) => {
      const state = this.#states.get(id);
      return (
        state?.isUnread && state.notBefore <= now && !(hold ?? backup?.job ?? backup?.recovery)
      );
    });
    if (row === undefined) return;
    const notBefore = now + MIN_READ_INTERVAL_MS;
    this.#states.set(row.id, { isUnread: false, notBefore });
    this.#reading = row.id;
    try {
      await this.#read(row, signal);
    } catch (error) {
      crashOnBug(error);
      this.#states.set(row.id, { isUnread: true, notBefore });
      const volume = getVolumeDisplayName(row);
      if (!signal.aborted) logger.warn("Cannot identify a volume's data", { volume, error });
    } finally {
      this.#reading = undefined;
    }
  }

  async #read(row: VolumeRow, signal: AbortSignal): Promise<void> {
    const { platform, volumes, reportData } = this.#options;
    const { id: acceptedId = "", foundId = acceptedId } = row.backup?.data ?? {};
    const localName = getVolumeLocalName(row);
    if ((await volumes.getLabels(localName)) === undefined) return;
    let dataId: string | undefined;
    const job = { kind: "identify", newId: generateSwarmId(platform.random) } as const;
    await volumes.run(localName, job, signal, (progress) => {
      dataId ??= progress.dataId;
    });
    if (dataId !== undefined && dataId !== foundId)
      await reportData({ volumeId: row.id, acceptedId, dataId });
  }
}
