import type { FileSystem, Logger } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { coalesceConcurrentCalls } from "../../../lib/util/async/coalesce-runs.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import { isJsonArray, type JsonValue } from "../../../lib/util/json.ts";
import { MAX_TASK_OUTCOMES } from "./limits.ts";

const OUTCOME_STATES = ["complete", "failed", "shutdown"] as const;

/** How a task ended on this node. `shutdown` means that the agent stopped it. */
export interface TaskOutcome {
  readonly state: (typeof OUTCOME_STATES)[number];
  readonly exitCode?: number | undefined;
  /** Set once the container or process directory may be gone. */
  readonly isRemoved?: boolean;
}

/**
 * Remembers how this node's most recent tasks ended, even after their removal. A snapshot restore
 * can assign such a task again, with the status that it had in the backup.
 */
export class TaskOutcomeLog {
  readonly #files: FileSystem;
  readonly #path: string;
  readonly #logger: Logger;
  /** Oldest first. */
  readonly #outcomes = new Map<string, TaskOutcome>();
  readonly #save = coalesceConcurrentCalls(() => this.#write());
  #saved: Promise<void> = Promise.resolve();

  constructor(files: FileSystem, path: string, logger: Logger) {
    this.#files = files;
    this.#path = path;
    this.#logger = logger;
  }

  /** Reads the outcomes of earlier runs of the agent. Logs a failure and continues without them. */
  async load(): Promise<void> {
    try {
      const bytes = await this.#files.read(this.#path);
      const entries = bytes && parseJson(bytes.toString("utf8"));
      for (const entry of isJsonArray(entries) ? entries : []) this.#addEntry(entry);
    } catch (error) {
      this.#logFailure("Cannot read the outcomes of earlier tasks", error);
    }
  }

  get(taskId: string): TaskOutcome | undefined {
    return this.#outcomes.get(taskId);
  }

  /** Records an outcome. A task that ended by itself replaces only a `shutdown`. */
  record(taskId: string, outcome: TaskOutcome): void {
    const known = this.#outcomes.get(taskId)?.state;
    if (known !== undefined && (known !== "shutdown" || outcome.state === "shutdown")) return;
    this.#set(taskId, outcome);
  }

  /** Records that a task is being removed, and stopped if it has not ended. */
  recordRemoval(taskId: string): void {
    const known = this.#outcomes.get(taskId);
    if (known?.isRemoved !== true)
      this.#set(taskId, { state: "shutdown", ...known, isRemoved: true });
  }

  #set(taskId: string, outcome: TaskOutcome): void {
    this.#outcomes.set(taskId, outcome);
    for (const oldest of this.#outcomes.keys()) {
      if (this.#outcomes.size <= MAX_TASK_OUTCOMES) break;
      this.#outcomes.delete(oldest);
    }
    this.#saved = this.#save();
  }

  /** Forgets the outcome of a task that runs again. */
  forget(taskId: string): void {
    if (this.#outcomes.delete(taskId)) this.#saved = this.#save();
  }

  /** Resolves when all changes so far have been written, or have failed to be written. */
  flush(): Promise<void> {
    return this.#saved;
  }

  #addEntry(entry: JsonValue): void {
    const [taskId, text, code, isRemoved] = isJsonArray(entry) ? entry : [];
    const state = OUTCOME_STATES.find((each) => each === text);
    if (typeof taskId !== "string" || state === undefined) return;
    this.#outcomes.set(taskId, {
      state,
      exitCode: typeof code === "number" ? code : undefined,
      isRemoved: isRemoved === true,
    });
  }

  async #write(): Promise<void> {
    const entries = [...this.#outcomes].map(([id, { state, exitCode, isRemoved }]) => [
      id,
      state,
      exitCode,
      isRemoved,
    ]);
    try {
      await this.#files.replace(this.#path, Buffer.from(JSON.stringify(entries)));
    } catch (error) {
      // A full disk must not keep tasks from being stopped and removed.
      this.#logFailure("Cannot save the outcomes of tasks", error);
    }
  }

  #logFailure(message: string, error: unknown): void {
    crashOnBug(error);
    this.#logger.warn(message, { path: this.#path, error });
  }
}
