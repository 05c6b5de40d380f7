import type { DetachedProcess, FileSystem } from "../../../../lib/platform/index.ts";
import { parseJson } from "../../../../lib/util/encoding/json-parse.ts";
import {
  asStrings,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  writeJson,
} from "../../../../lib/util/json.ts";
import type { PortConfig } from "../../../../model/workload/index.ts";
import type { TaskAttempt } from "../interfaces.ts";

/** The persisted state of a process, which the agent needs after a restart. */
export interface ProcessRecord extends DetachedProcess {
  readonly ports: readonly PortConfig[];
  /** Why the agent terminated the process, or empty if it did not. */
  readonly fault: string;
}

/** Returns the name of a process's directory and cgroup. It starts with the task ID. */
export function getProcessId({ task, run }: TaskAttempt): string {
  return run === undefined ? task.id : `${task.id}.${encodeURIComponent(run.name)}.${run.number}`;
}

export function getTaskIdFromProcessId(processId: string): string {
  return processId.split(".", 1)[0] ?? "";
}

/** The directory that holds all of a task's local state except its secrets and configs. */
export class TaskDirectory {
  readonly path: string;
  readonly #files: FileSystem;

  constructor(files: FileSystem, parent: string, taskId: string) {
    this.#files = files;
    this.path = `${parent}/${taskId}`;
  }

  create(): Promise<void> {
    return this.#files.makeDirectory(this.path, { private: true });
  }

  remove(): Promise<void> {
    return this.#files.remove(this.path);
  }

  async write({ pid, identity, logWriters, ports, fault }: ProcessRecord): Promise<void> {
    const value = {
      pid,
      identity,
      logWriters,
      ports: ports.map((port) => ({ ...port }) as JsonObject),
      fault,
    };
    await this.#files.replace(`${this.path}/process.json`, Buffer.from(writeJson(value)));
  }

  /** Reads the record. Returns `undefined` if the task was never started. */
  async read(): Promise<ProcessRecord | undefined> {
    const bytes = await this.#files.read(`${this.path}/process.json`);
    const value = bytes === undefined ? undefined : parseJson(bytes.toString("utf8"));
    if (!isJsonObject(value)) return undefined;
    const { ports, logWriters } = value;
    return {
      pid: Number(value["pid"]),
      identity: String(value["identity"]),
      logWriters: asStrings(logWriters),
      ports: isJsonArray(ports) ? (ports as unknown as readonly PortConfig[]) : [],
      fault: String(value["fault"] ?? ""),
    };
  }
}
