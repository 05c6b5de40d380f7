import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { PassThrough, type Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import {
  type Platform,
  requireInPath,
  signalGroup,
  TailBuffer,
} from "../../../lib/platform/index.ts";
import { BugError } from "../../../lib/util/assert.ts";
import { collectBytes } from "../../../lib/util/byte-collector.ts";
import { decodeText } from "../../../lib/util/encoding/text-file.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { ExplainedError, explain } from "../../../model/index.ts";

/** A transfer fails after this long without progress, so that stopped tasks resume. */
const RESTIC_IDLE_TIMEOUT_MS = 300_000;
/** Time that restic gets to remove its lock after an interrupt. */
const RESTIC_STOP_GRACE_MS = 5_000;
/** Maximum length of restic's standard error that is kept for a message. */
const MAX_RESTIC_STDERR_BYTES = 4_096;
/** Maximum size of a listing, which has about 700 bytes for each backup. */
const MAX_RESTIC_OUTPUT_BYTES = 64 * 1024 * 1024;

const RUN = 'exec restic "$@"';
/**
 * Interrupts restic with its input still open, so that it releases its lock and saves nothing. The
 * zeros end a pending read, and `echo` fails once restic has exited.
 */
const CANCEL = `
  trap '' PIPE; exec 2>/dev/null
  kill -INT 0
  head -c 33554432 /dev/zero &
  for _ in $(seq ${RESTIC_STOP_GRACE_MS / 100}); do echo || break; sleep 0.1; done
  kill -KILL 0`;
/**
 * Restic saves a snapshot when its input ends, even if the agent has crashed. This script therefore
 * ends the input only after a line on descriptor 3, and otherwise cancels restic. Status 141 means
 * that restic has already exited.
 */
const RUN_WITH_CONFIRMATION = `{ trap '' HUP INT TERM; cat; case $? in 0) read -r _ <&3 && exit;; 141) exit;; esac; ${CANCEL}; } | ${RUN}`;
/** Restic retries these errors for minutes when it opens a repository, although they are final. */
const REFUSED_OPEN =
  /<config\/\w*>.* retrying after [^:]+: .*(Access Key Id|signature we calculated|Access Denied|Bucket name)/i;
const REFUSED_REMOVAL = /Remove\(<snapshot\/.*(\b403\b|denied)/i;
const SECRET_VARIABLE = /KEY|SECRET|PASS|TOKEN|SAS/;

export interface ResticOptions {
  readonly repository: string;
  readonly passwordFile: string;
  /** A file of `NAME=VALUE` lines, or an empty string. */
  readonly environmentFile: string;
  /** An empty string disables the cache. */
  readonly cacheDirectory: string;
  /** The agent's environment. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly platform: Pick<Platform, "clock" | "files">;
}

/** Passes an archive to `consume`. If it rejects, even afterwards, no backup is saved. */
export type ArchiveProducer = (
  consume: (archive: AsyncIterable<Uint8Array>) => Promise<void>,
) => Promise<void>;

/** Restic failed. The code is `conflict` if the repository is locked. */
export class ResticError extends KvorumError {
  override readonly name = "ResticError";
}

/** Runs restic. The repository and its credentials are passed only in the environment. */
export class ResticClient {
  readonly #options: ResticOptions;

  constructor(options: ResticOptions) {
    this.#options = options;
  }

  /** Returns the output of a command. If it succeeds, `onMessages` gets its warnings. */
  async run(
    args: readonly string[],
    timeoutMs: number,
    signal: AbortSignal,
    onMessages?: (text: string) => void,
  ): Promise<string> {
    await using restic = await this.#start(RUN, args, timeoutMs, signal);
    const output = await restic.collectOutput();
    onMessages?.(restic.messages);
    return output;
  }

  /** Yields the output of a command, and throws at its end if the command has failed. */
  async *stream(args: readonly string[], signal: AbortSignal): AsyncGenerator<Uint8Array> {
    await using restic = await this.#start(RUN, args, RESTIC_IDLE_TIMEOUT_MS, signal);
    restic.stdin.end();
    yield* restic.watchProgress(restic.stdout);
    await restic.checkExit();
  }

  /** Returns the output of a command that reads an archive. It sees all of it, or is stopped. */
  async feed(
    args: readonly string[],
    produce: ArchiveProducer,
    signal: AbortSignal,
  ): Promise<string> {
    await using restic = await this.#start(
      RUN_WITH_CONFIRMATION,
      args,
      RESTIC_IDLE_TIMEOUT_MS,
      signal,
    );
    const output = restic.collectOutput();
    output.catch(() => undefined); // awaited below
    try {
      await produce((archive) => pipeline(restic.watchProgress(archive), restic.stdin));
    } catch (error) {
      // If restic has exited, the producer saw only a closed pipe.
      if (await restic.stopUnlessEnded()) await output;
      throw error;
    }
    restic.confirmation.end("\n");
    return await output;
  }

  async #start(
    script: string,
    args: readonly string[],
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<ResticProcess> {
    const { platform, cacheDirectory } = this.#options;
    const env = await this.#buildEnvironment();
    await requireInPath("restic", env["PATH"] ?? "").catch(() => {
      const reason = explain("backup-no-restic", { command: "apt install restic" });
      throw new ExplainedError("config", reason);
    });
    signal.throwIfAborted();
    const cache = cacheDirectory === "" ? ["--no-cache"] : ["--cache-dir", cacheDirectory];
    const child = spawn("/bin/sh", ["-c", script, "restic", ...cache, ...args], {
      env,
      detached: true,
      stdio: ["pipe", "pipe", "pipe", "pipe"],
    });
    await once(child, "spawn");
    const secrets = Object.entries(env).flatMap(([name, value = ""]) =>
      value.length > 3 && SECRET_VARIABLE.test(name) && name !== "RESTIC_PASSWORD_FILE"
        ? [value]
        : [],
    );
    const isFed = script === RUN_WITH_CONFIRMATION;
    return new ResticProcess(child, { ...platform, timeoutMs, signal, secrets, isFed });
  }

  /** Reads the environment file for every command, so that credentials can be rotated. */
  async #buildEnvironment(): Promise<ResticOptions["env"]> {
    const { platform, env, repository, passwordFile, environmentFile } = this.#options;
    const content =
      environmentFile === "" ? Buffer.alloc(0) : await platform.files.read(environmentFile);
    if (content === undefined)
      throw new KvorumError("config", `backup.environment_file ${environmentFile} does not exist`);
    const lines = decodeText(content, environmentFile).split("\n");
    const variables = lines.flatMap((line, at) => {
      if (/^\s*(#|$)/.test(line)) return [];
      const [, name, , value] = /^(?:export )?(\w+)=(["']?)(.*)\2$/.exec(line.trim()) ?? [];
      if (name !== undefined) return [[name, value] as const];
      throw new KvorumError("config", `line ${at + 1} of ${environmentFile} is not NAME=VALUE`);
    });
    return {
      // Leave cores to the agent and the tasks. A lower priority would prolong a backup's downtime.
      GOMAXPROCS: String(Math.ceil(availableParallelism() / 2)),
      ...Object.fromEntries(Object.entries(env).filter(([name]) => !name.startsWith("RESTIC_"))),
      ...Object.fromEntries(variables),
      RESTIC_REPOSITORY: repository,
      RESTIC_PASSWORD_FILE: passwordFile,
      // Progress reports would make the output grow with the duration of a backup.
      RESTIC_PROGRESS_FPS: "0.001",
    };
  }
}

interface ProcessOptions extends Pick<Platform, "clock"> {
  /** Time allowed without progress. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** The values to remove from messages. */
  readonly secrets: readonly string[];
  /** Whether restic reads an archive. Its script then stops it when the pipes close. */
  readonly isFed: boolean;
}

/** One run of restic, in a process group of its own. Disposing of it stops the group. */
class ResticProcess implements AsyncDisposable {
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly confirmation: Writable;
  readonly #child: ChildProcess;
  readonly #options: ProcessOptions;
  readonly #stderr = new TailBuffer(MAX_RESTIC_STDERR_BYTES);
  readonly #closed: Promise<unknown>;
  #timer: Disposable;
  #isClosed = false;
  #hasTimedOut = false;
  #wasRefused = false;

  constructor(child: ChildProcess, options: ProcessOptions) {
    const [stdin, stdout, stderr, confirmation] = child.stdio;
    if (!(stdin && stdout && stderr && confirmation instanceof Writable))
      throw new BugError("restic was started without pipes");
    // Node discards the output of an exited child unless something is already reading it.
    this.stdout = stdout.pipe(new PassThrough());
    this.stdin = stdin.on("error", () => undefined); // the exit status has the cause
    this.confirmation = confirmation.on("error", () => undefined);
    this.#child = child;
    this.#options = options;
    stderr.on("data", (chunk: Buffer) => {
      this.#stderr.add(chunk);
      if (REFUSED_OPEN.test(chunk.toString())) {
        this.#wasRefused = true;
        this.#stop();
      }
    });
    this.#closed = once(child, "close").then(() => (this.#isClosed = true));
    this.#timer = this.#startTimer();
    options.signal.addEventListener("abort", this.#stop);
  }

  /** Yields the chunks of a stream, each of which restarts the timeout. */
  async *watchProgress(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      this.#timer[Symbol.dispose]();
      this.#timer = this.#startTimer();
      yield chunk;
    }
  }

  get messages(): string {
    return describeOutput(
      Buffer.from(this.#stderr.take().retained).toString(),
      this.#options.secrets,
    );
  }

  async collectOutput(): Promise<string> {
    const tooLarge = (): Error => new ResticError("too-large", "restic's output is too large");
    const output = await collectBytes(this.stdout, MAX_RESTIC_OUTPUT_BYTES, tooLarge);
    await this.checkExit();
    return output.toString();
  }

  /** Waits for the exit, and throws unless restic has succeeded. */
  async checkExit(): Promise<void> {
    await this.#closed;
    const { exitCode, signalCode } = this.#child;
    // Older versions exit with 0 after they have failed to delete a snapshot.
    if (REFUSED_REMOVAL.test(this.messages))
      throw new ResticError(
        "unavailable",
        `the repository refuses deletions; if it is append-only, set backup.retain and kvorum.backup.retain to 0. restic: ${this.messages}`,
      );
    if (exitCode === 0) return;
    const { signal, timeoutMs } = this.#options;
    signal.throwIfAborted();
    const output = this.messages;
    if (this.#hasTimedOut)
      throw new ResticError(
        "timeout",
        `restic made no progress for ${timeoutMs / 1000}s; is the repository reachable? ${output}`,
      );
    const code = output.includes("repository is already locked") ? "conflict" : "unavailable";
    throw new ResticError(code, `restic: ${output || `ended with ${exitCode ?? signalCode}`}`);
  }

  /** Stops restic, and returns whether it had ended for a reason of its own. */
  async stopUnlessEnded(): Promise<boolean> {
    this.#stop();
    await this.#closed;
    const hasComplained = /Fatal(?!.*context canceled)|already locked/.test(
      Buffer.from(this.#stderr.take().retained).toString(),
    );
    return this.#hasTimedOut || this.#wasRefused || hasComplained || this.#child.exitCode !== null;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#options.signal.removeEventListener("abort", this.#stop);
    this.#stop();
    this.#child.stdout?.destroy();
    await this.#closed;
    this.#timer[Symbol.dispose]();
  }

  #startTimer(): Disposable {
    return this.#options.clock.after(this.#options.timeoutMs, () => {
      this.#hasTimedOut = true;
      this.#stop();
    });
  }

  readonly #stop = (): void => {
    const { pid } = this.#child;
    if (this.#isClosed || pid === undefined) return;
    const { clock, isFed } = this.#options;
    if (isFed) {
      this.stdin.destroy();
      this.confirmation.destroy();
    } else signalGroup(pid, "SIGINT");
    const timer = clock.after(RESTIC_STOP_GRACE_MS, () => signalGroup(pid, "SIGKILL"));
    void this.#closed.then(() => timer[Symbol.dispose]());
  };
}

/** Returns restic's last messages on one line, without credentials. */
function describeOutput(stderr: string, secrets: readonly string[]): string {
  const lines = stderr.split("\n").flatMap((line) => {
    const [, json] = /^\{.*"message":("(?:[^"\\]|\\.)*")/.exec(line) ?? [];
    return json === undefined ? line : String(JSON.parse(json)).split("\n");
  });
  // In a stack trace, each function is followed by its indented source position.
  const isPosition = (line = ""): boolean => /^\s+\S+\.(go|s):\d+/.test(line);
  const panicAt = lines.findIndex((line) => /^(panic|fatal error): /.test(line));
  const messages = (panicAt === -1 ? lines : lines.slice(0, panicAt + 1)).filter(
    (line, at) => !isPosition(line) && !isPosition(lines[at + 1]),
  );
  const causes = messages.filter((line) => !line.includes("signal interrupt received"));
  const text = [...new Set(causes)].slice(-8).join(" ");
  return secrets
    .reduce((redacted, secret) => redacted.replaceAll(secret, "***"), text)
    .replace(/:\/\/\S*@/g, "://***@")
    .replace(/\s+/g, " ")
    .trim();
}
