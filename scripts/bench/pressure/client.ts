import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import type { ClientReport, ClientTarget } from "./client-process.ts";

/** Controls a process that keeps writing one key and looking up one name. */
export class SteadyClient implements Disposable {
  readonly #child: ChildProcess;

  constructor(target: ClientTarget) {
    const script = fileURLToPath(new URL("./client-process.ts", import.meta.url));
    this.#child = fork(script, [JSON.stringify(target)], { execArgv: ["--import", "tsx"] });
  }

  /** Runs `work`, and returns the samples of the requests that started meanwhile. */
  async measureDuring(work: () => Promise<unknown>): Promise<ClientReport> {
    await this.#endPeriod();
    await work();
    return this.#endPeriod();
  }

  [Symbol.dispose](): void {
    this.#child.kill("SIGKILL");
  }

  async #endPeriod(): Promise<ClientReport> {
    this.#child.send("report");
    const [report] = await once(this.#child, "message");
    return report as ClientReport;
  }
}
