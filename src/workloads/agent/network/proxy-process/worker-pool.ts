import { type ChildProcess, spawn } from "node:child_process";
import { type Logger, realClock } from "../../../../lib/platform/index.ts";
import type { ProxyState, ProxyStatus } from "../proxy/index.ts";
import { type CallHandlers, ProcessLink } from "./link.ts";
import type { ProxyArguments } from "./protocol.ts";
import { diffStates, omitUdpPorts } from "./state-changes.ts";

/** Delay before a failed worker process is replaced. */
const WORKER_RESTART_DELAY_MS = 1_000;

interface Worker {
  readonly child: ChildProcess;
  readonly link: ProcessLink;
  sent: ProxyState | undefined;
}

/** Runs the additional processes that share the TCP ports, and replaces those that fail. */
export class WorkerPool {
  readonly #arguments: ProxyArguments;
  readonly #logger: Logger;
  readonly #handlers: CallHandlers;
  readonly #workers = new Set<Worker>();
  #state: ProxyState | undefined;
  #isDraining = false;

  constructor(own: ProxyArguments, logger: Logger, handlers: CallHandlers) {
    this.#arguments = { ...own, role: "worker" };
    this.#logger = logger;
    this.#handlers = handlers;
    for (let count = 1; count < own.settings.processes; count++) this.#start();
  }

  async apply(state: ProxyState): Promise<void> {
    this.#state = state;
    await this.#callAll((worker) => this.#update(worker));
  }

  listStatuses(): Promise<readonly ProxyStatus[]> {
    return this.#callAll(({ link }) => link.call("getStatus"));
  }

  async drain(): Promise<void> {
    this.#isDraining = true;
    await this.#callAll(({ link }) => link.call("drain"));
  }

  /** Kills the workers, so that their ports close even if they are not responding. */
  kill(): void {
    for (const { child } of this.#workers) child.kill("SIGKILL");
  }

  #start(): void {
    if (this.#isDraining) return;
    const args = [...process.execArgv, process.argv[1] ?? "", JSON.stringify(this.#arguments)];
    const child = spawn(process.execPath, args, { stdio: ["ignore", "ignore", "ignore", "ipc"] });
    const link = ProcessLink.overIpc(realClock, child, this.#handlers);
    const worker = { child, link, sent: undefined };
    this.#workers.add(worker);
    void link.closed.then(() => {
      child.kill("SIGKILL");
      this.#workers.delete(worker);
      this.#logger.warn("A worker process of the proxy has failed; restarting it");
      realClock.after(WORKER_RESTART_DELAY_MS, () => this.#start());
    });
    this.#update(worker).catch(() => link.close());
  }

  async #update(worker: Worker): Promise<void> {
    if (this.#state === undefined) return;
    const state = omitUdpPorts(this.#state);
    const changes = diffStates(worker.sent, state);
    worker.sent = state;
    await worker.link.call("apply", changes);
  }

  /** Returns the results of the workers that succeed. The others are replaced. */
  async #callAll<T>(call: (worker: Worker) => Promise<T>): Promise<readonly T[]> {
    const results = [...this.#workers].map(async (worker) => {
      try {
        return [await call(worker)];
      } catch {
        worker.link.close();
        return [];
      }
    });
    return (await Promise.all(results)).flat(1);
  }
}
