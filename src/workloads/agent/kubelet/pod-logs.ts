import { createHash } from "node:crypto";
import { posix } from "node:path";
import {
  type Clock,
  type JobSupervisor,
  type Logger,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { type LogLine, listContainers, type TaskRow } from "../../../model/workload/index.ts";
import type { ContainerAttemptLogOptions } from "../tasks/index.ts";
import { type ContainerRun, getPodDirectoryName, PodLogDirectory } from "./log-directory.ts";
import { CriLogFile } from "./log-file.ts";
import type { LocalPod } from "./pods.ts";

/** Interval at which the node looks for new and ended containers whose logs it copies. */
const LOG_SYNC_INTERVAL_MS = 1_000;

const ALL_OUTPUT = { stdout: true, stderr: true, tail: -1, untilMs: 0 };

export interface PodLogWriterOptions {
  /** The parent of `pods` and `containers`, which is `/var/log` outside tests. */
  readonly root: string;
  /** Identifies this agent across restarts. */
  readonly owner: string;
  /** If false, logs are copied only while a task on this node mounts their directory. */
  readonly isAlwaysOn: boolean;
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
  listTasks(): readonly TaskRow[];
  listPods(): Promise<readonly LocalPod[]>;
  readLogs(
    task: TaskRow,
    options: ContainerAttemptLogOptions,
    signal: AbortSignal,
  ): AsyncIterable<readonly LogLine[]>;
}

interface WantedRun extends ContainerRun {
  readonly task: TaskRow;
  readonly hasEnded: boolean;
}

interface Copy {
  /** The run's latest state. */
  run: WantedRun;
  readonly abort: AbortController;
  done?: Promise<void>;
}

/** Copies the output of this node's pods to the files in which log collectors look for it. */
export class PodLogWriter {
  readonly #options: PodLogWriterOptions;
  readonly #directory: PodLogDirectory;
  /** Includes the copies that are complete, so that they are not repeated. */
  readonly #copies = new Map<string, Copy>();
  #lastError = "";

  constructor(options: PodLogWriterOptions) {
    this.#options = options;
    this.#directory = new PodLogDirectory(options.root, options.owner);
  }

  /** Follows the node's pods until the signal aborts. The files remain for the next agent. */
  async run(signal: AbortSignal): Promise<void> {
    const job = this.#options.jobs.add({ name: "pod log sync", signal });
    while (!signal.aborted) {
      await job.run(() => this.#sync()).catch((error: unknown) => this.#logFailure(error));
      await sleepUnlessAborted(this.#options.clock, LOG_SYNC_INTERVAL_MS, signal);
    }
    await this.#updateCopies([]);
  }

  /** Removes all files. The caller must wait for `run` to return first. */
  async removeAll(): Promise<void> {
    for (const name of await this.#directory.list()) await this.#directory.remove(name);
  }

  async #sync(): Promise<void> {
    const { isAlwaysOn, listTasks, listPods, root } = this.#options;
    const isOn = isAlwaysOn || listTasks().some((task) => mountsLogs(task, root));
    const existing = await this.#directory.list();
    if (!isOn && existing.length + this.#copies.size === 0) return;
    const pods = await listPods();
    await this.#updateCopies(isOn ? pods.flatMap(listRuns) : []);
    const wanted = new Set(pods.map(getPodDirectoryName));
    for (const name of existing) if (!wanted.has(name)) await this.#directory.remove(name);
  }

  async #updateCopies(runs: readonly WantedRun[]): Promise<void> {
    const wanted = new Map(runs.map((run) => [`${run.task.id}/${run.name}/${run.number}`, run]));
    for (const [key, copy] of this.#copies) {
      if (wanted.has(key)) continue;
      copy.abort.abort();
      await copy.done;
      this.#copies.delete(key);
    }
    for (const [key, run] of wanted) {
      const copy = this.#copies.get(key) ?? { run, abort: new AbortController() };
      copy.run = run;
      copy.done ??= this.#copy(copy);
      this.#copies.set(key, copy);
    }
  }

  /** Copies one run's output. The stream also ends when the engine restarts, so it is reopened. */
  async #copy(copy: Copy): Promise<void> {
    const { clock, jobs, readLogs } = this.#options;
    const { signal } = copy.abort;
    let hasReadFailed = false;
    using job = jobs.add({
      name: "pod log copy",
      isBlocking: true,
      timeoutMs: Number.POSITIVE_INFINITY,
      // An unavailable engine and a lost container are reported separately.
      isSuspended: () => hasReadFailed,
    });
    while (!signal.aborted) {
      const { task, name, number, hasEnded } = copy.run;
      const options = { ...ALL_OUTPUT, follow: !hasEnded, run: { name, number } };
      async function* read(sinceMs: number): AsyncGenerator<readonly LogLine[]> {
        try {
          yield* readLogs(task, { ...options, sinceMs }, signal);
        } catch (error) {
          hasReadFailed = true;
          throw error;
        }
      }
      hasReadFailed = false;
      try {
        await job.run(async () => {
          const file = await CriLogFile.open(await this.#directory.prepare(copy.run), clock);
          await file.copy(read);
        });
        if (hasEnded) return;
      } catch (error) {
        if (!signal.aborted) this.#logFailure(error);
      }
      await sleepUnlessAborted(clock, LOG_SYNC_INTERVAL_MS, signal);
    }
  }

  /** Warns once about each kind of failure, because every container repeats it every second. */
  #logFailure(error: unknown): void {
    crashOnBug(error);
    const message = getErrorMessage(error);
    const [kind = ""] = message.split(/[:,]/);
    if (kind !== this.#lastError)
      this.#options.logger.warn("Failed to write the log files of pods", { error: message });
    this.#lastError = kind;
  }
}

/** Reports whether a task mounts the log directories. A mount of `/` does not count. */
function mountsLogs({ spec }: TaskRow, root: string): boolean {
  const paths = [root, `${root}/pods`, `${root}/containers`];
  return listContainers(spec).some(({ Mounts = [] }) =>
    Mounts.some(
      ({ Type, Source = "" }) => Type === "bind" && paths.includes(posix.resolve("/", Source)),
    ),
  );
}

/** Lists the latest and the previous run of each container, which the node retains. */
function listRuns(pod: LocalPod): readonly WantedRun[] {
  const { task } = pod;
  if (task === undefined) return [];
  return (task.status.containers ?? []).flatMap(({ name, restarts, state, ...status }) => {
    const toRun = (number: number, id: string, hasEnded: boolean): WantedRun => {
      // A process has no container ID, and the ID of a previous run is no longer known.
      const derived = createHash("sha256").update(`${task.id}/${name}/${number}`).digest("hex");
      const containerId = /^[0-9a-f]{64}$/.test(id) ? id : derived;
      return { pod, task, name, number, containerId, hasEnded };
    };
    const hasStarted = state !== "waiting" || status.lastExit !== undefined;
    return [
      ...(restarts > 0 ? [toRun(restarts - 1, "", true)] : []),
      ...(hasStarted ? [toRun(restarts, status.containerId, state !== "running")] : []),
    ];
  });
}
