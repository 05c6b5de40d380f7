import { posix } from "node:path";
import { acquireLock, type Client, type HeldLock } from "../../api/client/index.ts";
import { createTimeoutSignal, realClock } from "../../lib/platform/index.ts";
import { waitForAbort } from "../../lib/util/async/abort.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { selectShell } from "../../lib/util/shell.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand, withApiClient } from "../command-helpers.ts";
import type { FlagSet, FlagSpec } from "../flags.ts";
import { INTERRUPTS } from "../program/signal-relay.ts";
import { SupervisedProgram } from "../program/supervised-program.ts";

const CHILD_FAILED = 2;
/** Grace period between SIGTERM and SIGKILL. Matches Consul. */
const STOP_GRACE_MS = 5_000;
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
    help: "Number of consecutive errors to retry, one second apart, while monitoring the lock. By default, retries until the lock has been unconfirmed for 14 seconds; 0 disables retries.",
  },
  {
    name: "n",
    kind: "int",
    help: "Maximum number of concurrent holders. Defaults to 1 (a lock); a higher value uses a semaphore.",
  },
  {
    name: "name",
    kind: "string",
    mayBeEmpty: true,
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
  writes: true,
  argumentMessages: { missing: "Key prefix and child command must be specified" },
  help: `Runs a command while holding a lock under the prefix, or one of -n slots of a semaphore. If the lock is lost, the command
gets SIGTERM, and SIGKILL if it still runs five seconds later. Waiting for the lock fails if the agent or the servers
become unavailable, so run a permanent job under a supervisor that restarts it. The variable
KVORUM_LOCK_FENCING_TOKEN gives the command a number that is higher than that of every previous holder.

    $ kvorum lock jobs/cleanup ./cleanup.sh`,
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: FLAGS,
  async run(flags, terminal) {
    const error = validateFlags(flags);
    if (error !== undefined) return failCommand(terminal, error);
    return withApiClient(
      { flags, terminal, errorPrefix: "Error querying Consul agent" },
      (client) => new LockRun(client, flags, terminal).run(),
    );
  },
};

function validateFlags(flags: FlagSet): string | undefined {
  if (flags.int("n", 1) < 1) return "Lock holder limit must be positive";
  if ((flags.big("timeout") ?? flags.big("try") ?? 0n) < 0n) return "Timeout must be positive";
  if (flags.int("monitor-retry", 0) < 0) return "Number for 'monitor-retry' must be >= 0";
  return undefined;
}

class LockRun {
  readonly #client: Client;
  readonly #flags: FlagSet;
  readonly #terminal: Terminal;
  readonly #prefix: string;
  readonly #words: readonly string[];
  readonly #program: SupervisedProgram;

  constructor(client: Client, flags: FlagSet, terminal: Terminal) {
    this.#client = client;
    this.#flags = flags;
    this.#terminal = terminal;
    this.#prefix = (flags.rest[0] ?? "").replace(/^\//, "");
    this.#words = flags.rest.slice(1);
    const inShell = [selectShell(terminal.env), "-c", this.#words.join(" ")];
    this.#program = new SupervisedProgram({
      words: flags.bool("shell", true) ? inShell : this.#words,
      input: flags.bool("pass-stdin") ? "inherit" : "none",
      killTimeoutMs: STOP_GRACE_MS,
      stopSignals: INTERRUPTS,
      terminal,
      log: (message) => terminal.error(message),
      onStartFailure: (reason) => terminal.error(`Error starting handler: ${reason}`),
    });
  }

  async run(): Promise<number> {
    using _ = this.#program;
    const limit = this.#flags.int("n", 1);
    const name = this.#flags.string(
      "name",
      `Consul lock for '${this.#words.join(" ")}' at '${this.#prefix}'`,
    );
    const key = limit === 1 ? posix.join(this.#prefix, ".lock") : this.#prefix;
    this.#printVerbose(
      limit === 1
        ? `Setting up lock at path: ${key}`
        : `Setting up semaphore (limit ${limit}) at prefix: ${key}`,
    );
    this.#printVerbose("Attempting lock acquisition");
    const signal = this.#createWaitSignal();
    const retries = this.#flags.has("monitor-retry")
      ? this.#flags.int("monitor-retry", 0)
      : undefined;
    const request = { key, name, limit, retries, signal, stopMs: STOP_GRACE_MS };
    let lock: HeldLock;
    try {
      lock = await acquireLock({ clock: realClock, transport: this.#client }, request);
    } catch (error) {
      if (signal.aborted)
        return failCommand(this.#terminal, "Shutdown triggered or timeout during lock acquisition");
      if (!(error instanceof KvorumError)) throw error;
      return failCommand(this.#terminal, `Lock acquisition failed: ${error.message}`);
    }
    await using held = lock;
    const failed = await this.#runChild(held);
    const code = await this.#release(held);
    return code === 0 && failed && this.#flags.bool("child-exit-code") ? CHILD_FAILED : code;
  }

  #createWaitSignal(): AbortSignal {
    const timeout = this.#flags.big("timeout") ?? this.#flags.big("try") ?? 0n;
    if (timeout === 0n) return this.#program.stopped;
    return AbortSignal.any([
      this.#program.stopped,
      createTimeoutSignal(Number(timeout / NS_PER_MS)),
    ]);
  }

  /**
   * Runs the child until it exits, the lock is lost or the user interrupts. Returns true if the
   * child failed.
   */
  async #runChild(lock: HeldLock): Promise<boolean> {
    this.#printVerbose("Starting handler");
    const program = this.#program;
    lock.watchLease((remainingMs) => program.setDeadline(remainingMs + STOP_GRACE_MS));
    const ended = program.runOnce({
      ...this.#terminal.env,
      CONSUL_LOCK_HELD: "true",
      KVORUM_LOCK_HELD: "true",
      KVORUM_LOCK_FENCING_TOKEN: String(lock.fencingToken),
    });
    const first = await Promise.race([
      ended,
      waitForAbort(lock.lost).then(() => "Lock lost"),
      waitForAbort(program.stopped).then(() => "Shutdown triggered"),
    ]);
    if (lock.lost.aborted)
      this.#terminal.error("The lock was lost, so the command is being stopped");
    if (typeof first === "string") this.#printVerbose(`${first}, killing child`);
    else if (first.kind === "failed")
      this.#terminal.error(`Error running handler: ${first.reason}`);
    if (first === "Lock lost") program.stop();
    return (await ended).kind !== "done";
  }

  async #release(lock: HeldLock): Promise<number> {
    this.#printVerbose("Child terminated, releasing lock");
    const result = await lock.release();
    if ("error" in result)
      return failCommand(
        this.#terminal,
        `Lock ${result.failedStep} failed: ${result.error.message}`,
      );
    this.#printVerbose(result.isDeleted ? "Cleanup succeeded" : "Cleanup aborted, lock in use");
    return 0;
  }

  #printVerbose(line: string): void {
    if (this.#flags.bool("verbose")) this.#terminal.print(line);
  }
}
