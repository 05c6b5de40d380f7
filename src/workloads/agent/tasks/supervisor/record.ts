import type { FileSystem } from "../../../../lib/platform/index.ts";
import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import { isJsonArray, isJsonObject } from "../../../../lib/util/json.ts";
import type { CodedError } from "../../../../model/index.ts";
import type { ContainerStatus } from "../../../../model/workload/index.ts";

export interface ContainerRecord {
  readonly status: ContainerStatus;
  /** Number of consecutive short runs, which determines the restart backoff. */
  readonly shortRuns: number;
}

export interface TaskOutcome extends CodedError {
  readonly exitCode: number;
  readonly outOfMemory: boolean;
}

/** The progress of a supervised task, which must survive a restart of the agent or the node. */
export interface TaskRecord {
  /**
   * ID of the sandbox in which the containers were started, or empty if no sandbox has been created
   * yet.
   */
  readonly sandboxId: string;
  /** Whether the init containers have finished in that sandbox. */
  readonly isInitialized: boolean;
  /** When the supervision of a task with a deadline began, in Unix milliseconds. */
  readonly beganAt?: number;
  readonly containers: readonly ContainerRecord[];
  /** Set once the task has ended, before its remaining containers are stopped. */
  readonly outcome?: TaskOutcome | undefined;
}

const SUFFIX = ".json";

/** Stores one record file per supervised task. */
export class TaskRecordStore {
  readonly #files: FileSystem;
  readonly #directory: string;

  constructor(files: FileSystem, directory: string) {
    this.#files = files;
    this.#directory = directory;
  }

  async read(taskId: string): Promise<TaskRecord | undefined> {
    const bytes = await this.#files.read(this.#getPath(taskId));
    const value = bytes && parseJson(bytes.toString("utf8"));
    return isJsonObject(value) && isJsonArray(value["containers"])
      ? (value as unknown as TaskRecord)
      : undefined;
  }

  async write(taskId: string, record: TaskRecord): Promise<void> {
    await this.#files.makeDirectory(this.#directory, { private: true });
    await this.#files.replace(this.#getPath(taskId), Buffer.from(JSON.stringify(record)));
  }

  remove(taskId: string): Promise<void> {
    return this.#files.remove(this.#getPath(taskId));
  }

  /** Removes the records of tasks that were unassigned while the agent was down. */
  async prune(isAssigned: (taskId: string) => boolean): Promise<void> {
    for (const name of await this.#files.list(this.#directory)) {
      const taskId = name.slice(0, -SUFFIX.length);
      if (name.endsWith(SUFFIX) && !isAssigned(taskId)) await this.remove(taskId);
    }
  }

  #getPath(taskId: string): string {
    return `${this.#directory}/${taskId}${SUFFIX}`;
  }
}
