import type { EngineTask } from "../../model/workload/index.ts";
import type { Terminal } from "../command.ts";
import { escapeToSingleLine } from "../escape.ts";
import type { EngineApiClient } from "./engine-api.ts";
import { readLogFrames } from "./service-logs.ts";

const LOG_LINES = 5;
/** A command that waits must not fill the terminal if every failure has another message. */
const MAX_REPORTED_ERRORS = 10;

/** Prints each distinct error of a service's tasks once, with the task's last log lines. */
export class TaskErrorReporter {
  readonly #api: EngineApiClient;
  readonly #terminal: Terminal;
  readonly #reported = new Set<string>();

  constructor(api: EngineApiClient, terminal: Terminal) {
    this.#api = api;
    this.#terminal = terminal;
  }

  /** Skips the failures of a replica that runs again, because they may be long past. */
  async report(tasks: readonly EngineTask[]): Promise<void> {
    const getSlot = ({ Slot, NodeID }: EngineTask) => Slot || NodeID;
    const running = new Set(tasks.filter(({ Status }) => Status.State === "running").map(getSlot));
    for (const task of tasks) {
      const { State, Err = "" } = task.Status;
      const hasFailed = (State === "failed" || State === "rejected") && Err !== "";
      if (!hasFailed || running.has(getSlot(task)) || this.#reported.has(Err)) continue;
      if (this.#reported.size === MAX_REPORTED_ERRORS) return;
      this.#reported.add(Err);
      this.#terminal.error(escapeToSingleLine(`task ${State}: ${Err.replace(/^task: /, "")}`));
      if (State === "failed") await this.#printLogs(task);
    }
  }

  async #printLogs({ ID }: EngineTask): Promise<void> {
    const query = { stdout: 1, stderr: 1, tail: LOG_LINES };
    const message = await this.#api.open(`/tasks/${ID}/logs`, query);
    // The error has been printed, and the task's node may be unreachable or keep no logs.
    if (message.statusCode !== 200) return void message.resume();
    for await (const frames of readLogFrames(message))
      for (const { payload } of frames)
        this.#terminal.error(`  | ${escapeToSingleLine(payload.toString("utf8").trimEnd())}`);
  }
}
