import { posix } from "node:path";
import type { Clock, Logger, ProcessRunner } from "../../lib/platform/index.ts";
import { byteStringToUtf8, utf8ToByteString } from "../../lib/util/byte-string.ts";
import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { isJsonArray, isJsonObject, type JsonObject } from "../../lib/util/json.ts";
import { Scope } from "../../lib/util/scope.ts";
import { type ConsistencyMode, DEFAULT_READ_OPTIONS, type RpcBackend } from "../../model/index.ts";

/** Maximum number of concurrent remote execs. Further requests are ignored. */
const REMOTE_EXEC_CONCURRENCY = 32;
/** Exit code reported if the command could not be started. Matches Consul. */
const REMOTE_EXEC_START_FAILED_CODE = 255;
/** Remote exec output is flushed when a chunk is full or after the idle time. Both match Consul. */
const REMOTE_EXEC_CHUNK_BYTES = 4 * 1024;
const REMOTE_EXEC_FLUSH_DELAY_MS = 500;
/** Amount of buffered output at which backpressure is applied to the command. */
const REMOTE_EXEC_MAX_BUFFER_BYTES = 64 * 1024;
/** Bounds on the heartbeat interval that the client requests. Each heartbeat is a KV write. */
const REMOTE_EXEC_WAIT_MIN_MS = 100;
const REMOTE_EXEC_WAIT_MAX_MS = 60_000;

export interface RemoteExecOptions {
  readonly nodeName: string;
  readonly backend: Pick<RpcBackend, "call">;
  readonly clock: Clock;
  /**
   * Runs the commands. If the platform cannot run processes, this is `undefined` and every job
   * reports `REMOTE_EXEC_START_FAILED_CODE`.
   */
  readonly processes: ProcessRunner | undefined;
  /** Throws if this node may not run programs for its cluster. */
  readonly checkMayRun?: () => void;
  readonly logger: Logger;
}

/** Identifies the KV path, `prefix/session`, under which a job and its results are stored. */
interface JobLocation {
  readonly prefix: string;
  readonly session: string;
}

interface Job {
  readonly command: string;
  readonly args: readonly string[];
  readonly script: Uint8Array;
  /** A heartbeat is sent after this long without output. */
  readonly waitMs: number;
}

/**
 * Runs `exec` jobs on this node. An event specifies the job's KV prefix and the client's session.
 * The agent writes the acknowledgement, output and exit code to keys locked by that session, so the
 * keys are deleted when the session ends. The key layout matches Consul.
 */
export class RemoteExec implements AsyncDisposable {
  readonly #options: RemoteExecOptions;
  readonly #scope: Scope;
  /**
   * Callbacks that kill the running commands. Storing them in a set is cheaper than adding many
   * listeners to one abort signal.
   */
  readonly #stops = new Set<() => void>();
  #running = 0;

  constructor(options: RemoteExecOptions) {
    this.#options = options;
    this.#scope = new Scope((_name, error) =>
      options.logger.error("Remote exec failed", { error }),
    );
  }

  /** Handles an exec event. Logs and drops it if it is malformed or too many jobs are running. */
  handleEvent({ id, payload }: { readonly id: string; readonly payload: Uint8Array }): void {
    const { logger } = this.#options;
    const location = parseJobLocation(payload);
    if (location === undefined) return logger.error("Failed to decode remote exec event", { id });
    if (this.#running >= REMOTE_EXEC_CONCURRENCY)
      return logger.warn("Too many concurrent remote execs, ignoring this one", { id });
    this.#running += 1;
    this.#scope.spawn(`remote exec ${id}`, async (signal) => {
      try {
        this.#options.checkMayRun?.();
        await this.#run(location, signal);
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        logger.error("Remote exec failed", { id, error: error.message });
      } finally {
        this.#running -= 1;
      }
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    for (const stop of this.#stops) stop();
    return this.#scope[Symbol.asyncDispose]();
  }

  async #run(location: JobLocation, signal: AbortSignal): Promise<void> {
    const { logger } = this.#options;
    const job = await this.#readJob(location);
    if (job === undefined)
      return logger.error("Remote exec event has no readable job", { session: location.session });
    if (!(await this.#write(location, "ack", Buffer.alloc(0)))) return;
    logger.debug("Starting remote exec", { session: location.session });
    const code = await this.#execute(location, job, signal);
    if (!signal.aborted) await this.#write(location, "exit", Buffer.from(String(code)));
  }

  /**
   * Reads the job with a stale read, and falls back to the leader. The stale read usually succeeds,
   * because the client waits briefly between writing the job and firing the event.
   */
  async #readJob(location: JobLocation): Promise<Job | undefined> {
    const key = utf8ToByteString(posix.join(location.prefix, location.session, "job"));
    for (const consistency of ["stale", "default"] satisfies ConsistencyMode[]) {
      const options = { ...DEFAULT_READ_OPTIONS, consistency };
      const { value } = await this.#options.backend.call("KV.Get", { key, options });
      if (value !== undefined) return parseJob(byteStringToUtf8(value.value));
    }
    return undefined;
  }

  /** Runs the job, streams its output and returns the exit code. */
  async #execute(location: JobLocation, job: Job, shutdownSignal: AbortSignal): Promise<number> {
    const { processes, clock } = this.#options;
    if (processes === undefined) return REMOTE_EXEC_START_FAILED_CODE;
    const end = new AbortController();
    const stop = (): void => end.abort();
    this.#stops.add(stop);
    if (shutdownSignal.aborted) stop();
    const output = new RemoteExecOutputBuffer(clock, job.waitMs);
    try {
      await using script =
        job.script.length === 0 ? undefined : await processes.scriptFile(job.script);
      const command = job.args.length > 0 ? job.args : processes.shell(script?.path ?? job.command);
      const ended = processes
        .run({
          command,
          timeoutMs: undefined,
          keepBytes: 0,
          signal: end.signal,
          onOutput: (chunk) => output.add(chunk),
        })
        .finally(() => output.end());
      const sent = this.#send(location, output).catch((error: unknown) => {
        stop();
        throw error;
      });
      const [outcome, allSent] = await Promise.allSettled([ended, sent]);
      if (allSent.status === "rejected") throw allSent.reason;
      if (outcome.status === "rejected") return REMOTE_EXEC_START_FAILED_CODE;
      return outcome.value.exitCode ?? -1;
    } finally {
      this.#stops.delete(stop);
      output.end();
    }
  }

  /** Uploads the output. Rejects with code `unavailable` if the client's session has ended. */
  async #send(location: JobLocation, output: RemoteExecOutputBuffer): Promise<void> {
    for (let number = 0; ; number++) {
      const chunk = await output.next();
      if (chunk === undefined) return;
      const key = `out/${number.toString(16).padStart(5, "0")}`;
      if (!(await this.#write(location, key, chunk)))
        throw new KvorumError("unavailable", "The remote exec client's session has ended");
    }
  }

  async #write(
    { prefix, session }: JobLocation,
    name: string,
    value: Uint8Array,
  ): Promise<boolean> {
    const key = utf8ToByteString(posix.join(prefix, session, this.#options.nodeName, name));
    const result = await this.#options.backend.call("KV.Apply", {
      write: { verb: "lock", key, value, flags: 0n, session },
      options: { datacenter: "", token: "" },
    });
    return result !== false;
  }
}

function parseJobLocation(payload: Uint8Array): JobLocation | undefined {
  const event = tryParseObject(Buffer.from(payload).toString("utf8"));
  const { Prefix: prefix, Session: session } = event ?? {};
  return typeof prefix === "string" && typeof session === "string" && session !== ""
    ? { prefix, session }
    : undefined;
}

function parseJob(text: string): Job | undefined {
  const spec = tryParseObject(text);
  if (spec === undefined) return undefined;
  const { Command: command, Args: args, Script: script, Wait: waitNs } = spec;
  const words = isJsonArray(args) ? args : [];
  if (!words.every((word) => typeof word === "string")) return undefined;
  const waitMs = Number(waitNs ?? 0) / 1e6;
  return {
    command: typeof command === "string" ? command : "",
    args: words,
    script: typeof script === "string" ? Buffer.from(script, "base64") : new Uint8Array(),
    waitMs: Math.min(Math.max(waitMs || 0, REMOTE_EXEC_WAIT_MIN_MS), REMOTE_EXEC_WAIT_MAX_MS),
  };
}

function tryParseObject(text: string): JsonObject | undefined {
  try {
    const value = parseSingleJsonValue(text);
    return isJsonObject(value) ? value : undefined;
  } catch {
    return undefined; // the caller logs the error
  }
}

/**
 * Buffers a command's output for upload to the KV store. A chunk is released when it is full or the
 * output has been idle.
 */
class RemoteExecOutputBuffer {
  readonly #clock: Clock;
  readonly #heartbeatMs: number;
  #pending: Buffer = Buffer.alloc(0);
  #ended = false;
  /** Whether to flush the buffer even if the chunk is not full. */
  #flushDue = false;
  #idle: Disposable | undefined;
  #wake: (() => void) | undefined;
  #onDrain: (() => void) | undefined;

  constructor(clock: Clock, heartbeatMs: number) {
    this.#clock = clock;
    this.#heartbeatMs = heartbeatMs;
  }

  /**
   * Appends output. If the buffer is full, returns a promise that the writer must await
   * (backpressure).
   */
  add(chunk: Buffer): Promise<void> | undefined {
    this.#pending = Buffer.concat([this.#pending, chunk]);
    this.#idle?.[Symbol.dispose]();
    this.#idle = this.#clock.after(REMOTE_EXEC_FLUSH_DELAY_MS, () => {
      this.#flushDue = true;
      this.#wake?.();
    });
    if (this.#pending.length >= REMOTE_EXEC_CHUNK_BYTES) this.#wake?.();
    if (this.#pending.length < REMOTE_EXEC_MAX_BUFFER_BYTES) return undefined;
    return new Promise((resolve) => {
      this.#onDrain = resolve;
    });
  }

  /** Marks the end of the output. */
  end(): void {
    this.#ended = true;
    this.#idle?.[Symbol.dispose]();
    this.#wake?.();
    this.#onDrain?.();
  }

  /** Returns the next chunk, an empty buffer as a heartbeat, or `undefined` at the end. */
  async next(): Promise<Buffer | undefined> {
    if (!this.#ready && !(await this.#wait())) return Buffer.alloc(0);
    const nextChunk = this.#pending.subarray(0, REMOTE_EXEC_CHUNK_BYTES);
    this.#pending = this.#pending.subarray(nextChunk.length);
    if (this.#pending.length === 0) this.#flushDue = false;
    if (this.#pending.length < REMOTE_EXEC_MAX_BUFFER_BYTES) {
      this.#onDrain?.();
      this.#onDrain = undefined;
    }
    return nextChunk.length === 0 && this.#ended ? undefined : nextChunk;
  }

  get #ready(): boolean {
    return (
      this.#ended ||
      this.#pending.length >= REMOTE_EXEC_CHUNK_BYTES ||
      (this.#flushDue && this.#pending.length > 0)
    );
  }

  /** Waits for output. Resolves to false if a heartbeat is due first. */
  #wait(): Promise<boolean> {
    return new Promise((resolve) => {
      const done = (hasOutput: boolean): void => {
        timer[Symbol.dispose]();
        this.#wake = undefined;
        resolve(hasOutput);
      };
      const timer = this.#clock.after(this.#heartbeatMs, () => done(false));
      this.#wake = () => done(true);
    });
  }
}
