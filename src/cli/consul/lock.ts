import {
  type Client,
  type DistributedLock,
  KvClient,
  Mutex,
  RenewingSession,
  Semaphore,
  sleepUnlessAborted,
} from "../../api/client/index.ts";
import { createTimeoutSignal } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { waitForAbort } from "../../lib/util/wait-for-abort.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import { type ChildProcessHandle, type ChildProcessResult, startChildProcess } from "../child.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand, withApiClient } from "../command-helpers.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";

/** Grace period between SIGTERM and SIGKILL for the child process. Matches Consul. */
const CHILD_GRACE_MS = 5_000;
const DEFAULT_MONITOR_RETRIES = 3;
const CHILD_FAILED = 2;
const NS_PER_MS = 1_000_000n;

const FLAGS: readonly FlagSpec[] = [
  {
    name: "child-exit-code",
    kind: "bool",
    help: "Exits with 2 if the command failed. Otherwise the exit code is 0.",
  },
  {
    name: "monitor-retry",
    kind: "int",
    help: "Number of consecutive errors to retry, one second apart, while monitoring the lock. Defaults to 3; 0 disables retries.",
  },
  {
    name: "n",
    kind: "int",
    help: "Maximum number of concurrent holders. Defaults to 1 (a lock); a higher value uses a semaphore.",
  },
  {
    name: "name",
    kind: "string",
    help: "Name of the session. By default, it is generated from the command and prefix.",
  },
  { name: "pass-stdin", kind: "bool", help: "Passes standard input to the command." },
  {
    name: "shell",
    kind: "bool",
    help: "Runs the command in a shell ($SHELL or /bin/sh). Enabled by default.",
  },
  {
    name: "timeout",
    kind: "duration",
    help: 'How long to wait for the lock, such as "1s" or "3h". By default, waits indefinitely.',
  },
  { name: "try", kind: "duration", help: "Legacy alias for -timeout." },
  { name: "verbose", kind: "bool", help: "Reports each step." },
];

export const lockCommand: Command = {
  usage: "lock [options] prefix child...",
  help: `Runs a command while holding a lock under the prefix, or one of -n slots of a semaphore. If the lock is lost, the command
gets SIGTERM, and SIGKILL if it still runs five seconds later.

    $ kvorum lock jobs/cleanup ./cleanup.sh`,
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: FLAGS,
  async run(flags, terminal) {
    const error = validateFlags(flags);
    if (error !== undefined) return failCommand(terminal, error);
    return withApiClient(
      { flags, terminal, errorPrefix: "Error querying Consul agent" },
      async (client) => {
        await client.ask("GET", "/v1/agent/self");
        return new LockRun(client, flags, terminal).run();
      },
    );
  },
};

function validateFlags(flags: FlagSet): string | undefined {
  if (flags.rest.length < 2) return "Key prefix and child command must be specified";
  if (flags.int("n", 1) < 1) return "Lock holder limit must be positive";
  if ((flags.big("timeout") ?? flags.big("try") ?? 0n) < 0n) return "Timeout must be positive";
  if (flags.int("monitor-retry", DEFAULT_MONITOR_RETRIES) < 0)
    return "Number for 'monitor-retry' must be >= 0";
  return undefined;
}

class LockRun {
  readonly #client: Client;
  readonly #flags: FlagSet;
  readonly #terminal: Terminal;
  readonly #prefix: string;
  readonly #words: readonly string[];
  /** Aborted when the user interrupts the command. */
  readonly #stop = new AbortController();

  constructor(client: Client, flags: FlagSet, terminal: Terminal) {
    this.#client = client;
    this.#flags = flags;
    this.#terminal = terminal;
    this.#prefix = (flags.rest[0] ?? "").replace(/^\//, "");
    this.#words = flags.rest.slice(1);
  }

  async run(): Promise<number> {
    using _ = this.#terminal.onInterrupt(() => this.#stop.abort());
    const limit = this.#flags.int("n", 1);
    const name = this.#flags.string(
      "name",
      `Consul lock for '${this.#words.join(" ")}' at '${this.#prefix}'`,
    );
    await using session = await RenewingSession.create(this.#client, {
      name,
      behavior: limit === 1 ? "release" : "delete",
    });
    const options = {
      kv: new KvClient(this.#client),
      session,
      retries: this.#flags.int("monitor-retry", DEFAULT_MONITOR_RETRIES),
    };
    this.#printVerbose(
      limit === 1
        ? `Setting up lock at path: ${this.#prefix}/.lock`
        : `Setting up semaphore (limit ${limit}) at prefix: ${this.#prefix}`,
    );
    const holder: DistributedLock =
      limit === 1
        ? new Mutex(`${this.#prefix}/.lock`, options)
        : new Semaphore(this.#prefix, limit, options);
    this.#printVerbose("Attempting lock acquisition");
    try {
      if (!(await this.#acquire(holder)))
        return failCommand(this.#terminal, "Shutdown triggered or timeout during lock acquisition");
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return failCommand(this.#terminal, `Lock acquisition failed: ${error.message}`);
    }
    const failed = await this.#runChild(holder, session.lost);
    const code = await this.#release(holder);
    return code === 0 && failed && this.#flags.bool("child-exit-code") ? CHILD_FAILED : code;
  }

  async #acquire(holder: DistributedLock): Promise<boolean> {
    const timeout = this.#flags.big("timeout") ?? this.#flags.big("try") ?? 0n;
    const signals =
      timeout === 0n
        ? [this.#stop.signal]
        : [this.#stop.signal, createTimeoutSignal(Number(timeout / NS_PER_MS))];
    const signal = AbortSignal.any(signals);
    try {
      return await holder.acquire(signal);
    } catch (error) {
      if (signal.aborted) return false;
      throw error;
    }
  }

  /**
   * Runs the child until it exits, the lock is lost or the user interrupts. Returns true if the
   * child failed.
   */
  async #runChild(holder: DistributedLock, sessionLost: AbortSignal): Promise<boolean> {
    this.#printVerbose("Starting handler");
    const child = startChildProcess({
      words: this.#words,
      shell: this.#flags.bool("shell", true),
      env: { ...this.#terminal.env, CONSUL_LOCK_HELD: "true", KVORUM_LOCK_HELD: "true" },
      input: this.#flags.bool("pass-stdin") ? "inherit" : "none",
    });
    const controller = new AbortController();
    const lost = holder
      .lost(AbortSignal.any([controller.signal, sessionLost]))
      .then(() => "lost" as const);
    const stopped = waitForAbort(this.#stop.signal).then(() => "stopped" as const);
    const first = await Promise.race([child.ended, lost, stopped]);
    const end = typeof first === "object" ? first : await this.#terminateChild(child, first);
    controller.abort();
    if (end.kind === "done") return false;
    // Do not report an error for a child that this process terminated.
    if (typeof first === "object")
      this.#terminal.error(
        `Error ${end.kind === "failed" ? "running" : "starting"} handler: ${end.reason}`,
      );
    return true;
  }

  async #terminateChild(
    child: ChildProcessHandle,
    why: "lost" | "stopped",
  ): Promise<ChildProcessResult> {
    this.#printVerbose(
      why === "lost" ? "Lock lost, killing child" : "Shutdown triggered, killing child",
    );
    child.kill("SIGTERM");
    const controller = new AbortController();
    const killTimer = sleepUnlessAborted(CHILD_GRACE_MS, controller.signal).then(() =>
      child.kill("SIGKILL"),
    );
    const end = await child.ended;
    controller.abort();
    await killTimer;
    return end;
  }

  async #release(holder: DistributedLock): Promise<number> {
    this.#printVerbose("Child terminated, releasing lock");
    try {
      await holder.release();
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return failCommand(this.#terminal, `Lock release failed: ${error.message}`);
    }
    try {
      this.#printVerbose(
        (await holder.cleanup()) ? "Cleanup succeeded" : "Cleanup aborted, lock in use",
      );
      return 0;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return failCommand(this.#terminal, `Lock cleanup failed: ${error.message}`);
    }
  }

  #printVerbose(line: string): void {
    if (this.#flags.bool("verbose")) this.#terminal.print(line);
  }
}
