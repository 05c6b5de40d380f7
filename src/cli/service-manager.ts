import { spawn } from "node:child_process";
import { openUnixDatagramSocket } from "../lib/platform/index.ts";
import { passBugs } from "../lib/util/assert.ts";

/**
 * Reports the state of this process to systemd if a unit of `Type=notify` started it (sd_notify).
 *
 * If the process cannot send the datagram itself, for example without the optional package koffi,
 * it runs `systemd-notify`. systemd accepts that only from a unit with `NotifyAccess=all`.
 */
export class ServiceManager {
  readonly #env: NodeJS.ProcessEnv | undefined;
  readonly #failed: (error: unknown) => void;
  #stopping = false;
  /** What is said comes in this order. */
  #said: Promise<void> = Promise.resolve();

  /** Takes what concerns this process alone out of `env`: a program that it starts must not speak in its place. */
  constructor(env: NodeJS.ProcessEnv, failed: (error: unknown) => void) {
    this.#env = env["NOTIFY_SOCKET"] ? { PATH: env["PATH"], NOTIFY_SOCKET: env["NOTIFY_SOCKET"] } : undefined;
    this.#failed = failed;
    for (const name of ["NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"]) delete env[name];
  }

  ready(): void {
    this.#tell("READY=1");
  }

  /** The configuration is read anew until what is given back is disposed. */
  reloading(): Disposable {
    this.#tell("RELOADING=1", `MONOTONIC_USEC=${process.hrtime.bigint() / 1000n}`);
    return { [Symbol.dispose]: () => this.ready() };
  }

  /** Once is enough. */
  stopping(): void {
    if (!this.#stopping) this.#tell("STOPPING=1");
    this.#stopping = true;
  }

  /** Resolves when all has been said. */
  get done(): Promise<void> {
    return this.#said;
  }

  #tell(...lines: readonly string[]): void {
    const env = this.#env;
    if (env === undefined) return;
    this.#said = this.#said.then(() => notify(lines, env)).catch(this.#failed);
  }
}

async function notify(lines: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  try {
    using socket = await openUnixDatagramSocket(env["NOTIFY_SOCKET"]?.replace(/^@/, "\0") ?? "");
    if (socket.send(Buffer.from(lines.join("\n"))) === undefined) return;
  } catch (error) {
    passBugs(error);
  }
  await byProgram(lines, env);
}

function byProgram(lines: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn("systemd-notify", lines, { env, stdio: "ignore" });
    child.on("error", reject);
    child.on("exit", (code, signal) => (code === 0 ? resolve() : reject(new Error(`systemd-notify ended with ${code ?? signal}`))));
  });
}
