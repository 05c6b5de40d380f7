import { spawn } from "node:child_process";
import { openUnixDatagramSocket } from "../lib/platform/index.ts";
import { crashOnBug } from "../lib/util/assert.ts";

/**
 * Reports this process's state to systemd (sd_notify) when it runs in a `Type=notify` unit.
 *
 * Falls back to running `systemd-notify` if the datagram cannot be sent directly, for example
 * because the optional koffi package is missing. The fallback requires `NotifyAccess=all` in the
 * unit.
 */
export class SystemdNotifier {
  readonly #env: NodeJS.ProcessEnv | undefined;
  readonly #onError: (error: unknown) => void;
  #stopping = false;
  /** Chain of pending notifications, which keeps them in order. */
  #pending: Promise<void> = Promise.resolve();

  /**
   * Removes the systemd variables from `env`, so that child processes cannot send notifications for
   * this process.
   */
  constructor(env: NodeJS.ProcessEnv, onError: (error: unknown) => void) {
    this.#env = env["NOTIFY_SOCKET"]
      ? { PATH: env["PATH"], NOTIFY_SOCKET: env["NOTIFY_SOCKET"] }
      : undefined;
    this.#onError = onError;
    for (const name of ["NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"]) delete env[name];
  }

  ready(): void {
    this.#send("READY=1");
  }

  /** Reports that a reload is in progress until the result is disposed. */
  reloading(): Disposable {
    this.#send("RELOADING=1", `MONOTONIC_USEC=${process.hrtime.bigint() / 1000n}`);
    return { [Symbol.dispose]: () => this.ready() };
  }

  /** Reports that the process is stopping. Later calls have no effect. */
  stopping(): void {
    if (!this.#stopping) this.#send("STOPPING=1");
    this.#stopping = true;
  }

  /** Resolves when all notifications have been sent. */
  get done(): Promise<void> {
    return this.#pending;
  }

  #send(...lines: readonly string[]): void {
    const env = this.#env;
    if (env === undefined) return;
    this.#pending = this.#pending.then(() => notify(lines, env)).catch(this.#onError);
  }
}

async function notify(lines: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  try {
    using socket = await openUnixDatagramSocket(env["NOTIFY_SOCKET"]?.replace(/^@/, "\0") ?? "");
    if (socket.send(Buffer.from(lines.join("\n"))) === undefined) return;
  } catch (error) {
    crashOnBug(error);
  }
  await runSystemdNotify(lines, env);
}

function runSystemdNotify(lines: readonly string[], env: NodeJS.ProcessEnv): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn("systemd-notify", lines, { env, stdio: "ignore" });
    child.on("error", reject);
    child.on("exit", (code, signal) =>
      code === 0 ? resolve() : reject(new Error(`systemd-notify ended with ${code ?? signal}`)),
    );
  });
}
