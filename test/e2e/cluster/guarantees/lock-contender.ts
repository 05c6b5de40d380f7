import { once } from "node:events";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import type { Command, History } from "../../../guarantees/history.ts";
import { RunningProgram } from "../../../support/processes.ts";
import { PROGRAM } from "../../../support/programs.ts";
import type { ServerProcess } from "../../../support/server-process.ts";
import { sleep } from "../../../support/until.ts";

const LOCK = "jobs/nightly";
const RESTART_DELAY_MS = 1_000;
/** Logs the times at which it runs. It survives SIGTERM, so it uses its whole grace period. */
const SCRIPT = `
note() { echo "$$ $1 $EPOCHREALTIME" >> "$TIMES"; }
trap 'note lost' TERM
while [ -e "$KEEP_RUNNING" ]; do note running; sleep 0.2; done`;

type Interruption = "outage" | "rate-limit";

/** Runs `kvorum lock` again and again, through a relay that can interrupt its requests. */
export class LockContender implements AsyncDisposable {
  readonly #agent: ServerProcess;
  readonly #client: string;
  readonly #timesFile: string;
  readonly #keepRunningFile: string;
  readonly #relay = createServer((incoming, outgoing) => this.#forward(incoming, outgoing));
  readonly #running: Promise<void>;
  #program: RunningProgram | undefined;
  #interruption: Interruption | undefined;
  #isStopped = false;

  constructor(agent: ServerProcess) {
    this.#agent = agent;
    this.#client = `kvorum lock on ${agent.name}`;
    this.#timesFile = join(agent.directory, "lock-times");
    this.#keepRunningFile = join(agent.directory, "keep-running");
    for (const file of [this.#timesFile, this.#keepRunningFile]) writeFileSync(file, "");
    this.#running = this.#run();
  }

  /** Returns the commands so far, with the times of `performance.now`. */
  listCommands(): readonly Command[] {
    const byPid = new Map<string | undefined, Command>();
    for (const line of readFileSync(this.#timesFile, "utf8").split("\n").slice(0, -1)) {
      const [pid, event, seconds] = line.split(" ");
      const toMs = Number(seconds) * 1_000 - performance.timeOrigin;
      const known = byPid.get(pid);
      const fromMs = known?.fromMs ?? toMs;
      const lostMs = known?.lostMs ?? (event === "lost" ? toMs : undefined);
      byPid.set(pid, { client: this.#client, lock: LOCK, fromMs, toMs, lostMs });
    }
    return [...byPid.values()];
  }

  async interrupt(kind: Interruption, forMs: number, history: History): Promise<void> {
    const fromMs = performance.now();
    this.#interruption = kind;
    this.#relay.closeAllConnections();
    await sleep(forMs);
    this.#interruption = undefined;
    history.interruptions.push({ client: this.#client, fromMs, toMs: performance.now() });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    rmSync(this.#keepRunningFile);
    await this.#program?.kill();
    await this.#running;
    this.#relay.close();
    this.#relay.closeAllConnections();
  }

  async #run(): Promise<void> {
    await once(this.#relay.listen(0, "127.0.0.1"), "listening");
    const { port } = this.#relay.address() as AddressInfo;
    const flags = [`-http-addr=127.0.0.1:${port}`, `-token=${this.#agent.api.token}`];
    while (!this.#isStopped) {
      this.#program = new RunningProgram({
        command: PROGRAM,
        args: ["lock", ...flags, "-name=nightly", "-shell=false", LOCK, "bash", "-c", SCRIPT],
        logFile: join(this.#agent.directory, "log"),
        env: { TIMES: this.#timesFile, KEEP_RUNNING: this.#keepRunningFile, LC_ALL: "C" },
      });
      await this.#program.exited;
      if (!this.#isStopped) await sleep(RESTART_DELAY_MS);
    }
  }

  #forward(incoming: IncomingMessage, outgoing: ServerResponse): void {
    if (this.#interruption === "outage") return void outgoing.destroy();
    if (this.#interruption === "rate-limit") return void outgoing.writeHead(429).end();
    const { method, url: path, headers } = incoming;
    const host = this.#agent.address;
    const upstream = request({ host, port: 8500, method, path, headers, agent: false });
    upstream.on("response", (response) => {
      outgoing.writeHead(response.statusCode ?? 500, response.headers);
      pipeline(response, outgoing, () => upstream.destroy());
    });
    upstream.on("error", () => outgoing.destroy());
    outgoing.on("close", () => upstream.destroy());
    incoming.pipe(upstream);
  }
}
