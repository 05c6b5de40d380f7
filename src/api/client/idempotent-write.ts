import { randomBytes } from "node:crypto";
import { Timer } from "../../lib/platform/dial/index.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import type { AgentList, AgentTarget } from "./agent-list.ts";
import { getAttemptTimeoutMs, runWithDeadline } from "./attempt-deadline.ts";
import { isConnectFailure, isServerFailure, StatusError, TransportError } from "./errors.ts";
import type { KeySupport } from "./key-support.ts";
import { DEFAULT_RESTART_WAIT_MS, RESTART_RETRY_DELAY_MS } from "./limits.ts";
import { sleepUnlessAborted } from "./sleep.ts";

/** The status of an attempt that wrote nothing, because its `Idempotency-Since` was too old. */
const MARK_TOO_OLD_STATUS = 412;
const RATE_LIMITED_STATUS = 429;
/**
 * The statuses that settle a retried write: it succeeded (200), its transaction was rolled back
 * (409), or its idempotency key was already used for another request (422).
 */
const RESULT_STATUSES = [200, 409, 422];

const FORWARDED_PREFIX = "rpc error making call: ";
const KEYED_ROUTE = /^\/v1\/((expiry\/)?(kv\/|txn(\?|$))|session\/(create(\?|$)|destroy\/))/;
/** A key cannot begin or end with a space, because HTTP trims the values of headers. */
const VALID_KEY = /^(?! )[ -~]{1,255}(?<! )$/;

interface Response {
  readonly status: number;
  readonly body: Buffer;
}

interface WriteRequest<R extends Response> {
  readonly path: string;
  readonly datacenter: string;
  /** The caller's own key, if any. */
  readonly key: string | undefined;
  readonly timeoutMs: number | undefined;
  readonly signal: AbortSignal | undefined;
  readonly waitsForRestart: boolean;
  readonly isClosed: () => boolean;
  /** Asks an agent whether it supports idempotency keys. */
  readonly probe: (target: AgentTarget, signal?: AbortSignal) => Promise<R>;
  readonly send: (
    target: AgentTarget,
    headers: Readonly<Record<string, string>>,
    signal?: AbortSignal,
  ) => Promise<R>;
}

/** Reports whether a route accepts an `Idempotency-Key`. */
export function acceptsIdempotencyKey(method: string, path: string): boolean {
  return (method === "PUT" || method === "DELETE") && KEYED_ROUTE.test(path);
}

/**
 * Retries one write with the same idempotency key until an agent responds. It retries only if both
 * the agent that may have applied the write and the next agent support idempotency keys.
 */
export class IdempotentWrite<R extends Response> {
  readonly #agents: AgentList;
  readonly #request: WriteRequest<R>;
  readonly #attemptMs: number | undefined;
  readonly #failedAgents = new Set<AgentTarget>();
  readonly #timers: Disposable[] = [];
  /** Set once an attempt may have taken effect, with the failure to report. */
  #inDoubt: { readonly headers: Record<string, string>; readonly failure: R | Error } | undefined;
  #lastFailure: R | Error | undefined;
  /** Set once an agent that supported idempotency keys has become unreachable. */
  #awaitsRestart = false;
  #mayRepeat = true;

  constructor(agents: AgentList, request: WriteRequest<R>) {
    if (
      request.key !== undefined &&
      !(typeof request.key === "string" && VALID_KEY.test(request.key))
    )
      throw new BadRequestError(
        "An idempotency key must have 1 to 255 printable ASCII characters, and no space at either end",
      );
    this.#agents = agents;
    this.#request = request;
    this.#attemptMs = getAttemptTimeoutMs(agents.select(request.path).length, request.timeoutMs);
  }

  /** Resolves with the response, whatever its status. Rejects if no agent gave one. */
  async run(): Promise<R> {
    try {
      const response = await this.#tryUntilDeadline();
      const outcome = response ?? this.#inDoubt?.failure ?? this.#lastFailure;
      if (outcome === undefined || outcome instanceof Error) throw outcome;
      return outcome;
    } finally {
      for (const timer of this.#timers) timer[Symbol.dispose]();
    }
  }

  async #tryUntilDeadline(): Promise<R | undefined> {
    const { path, signal } = this.#request;
    do {
      const targets = this.#agents.select(path);
      for (const target of targets) {
        const response = await this.#tryAgent(target, target === targets.at(-1));
        if (response !== undefined || this.#hasEnded) return response;
      }
      if (!this.#awaitsRestart) break;
      await sleepUnlessAborted(RESTART_RETRY_DELAY_MS, signal);
    } while (!this.#hasEnded);
    return undefined;
  }

  get #hasEnded(): boolean {
    const { signal, isClosed } = this.#request;
    return !this.#mayRepeat || signal?.aborted === true || isClosed();
  }

  /** Returns the final response. If the agent gives none, records the failure instead. */
  async #tryAgent(target: AgentTarget, isLast: boolean): Promise<R | undefined> {
    try {
      const response = await this.#attempt(target, isLast);
      if (response?.status !== MARK_TOO_OLD_STATUS || !this.#mayRepeat) return response;
      target.keySupport.clear();
      return await this.#attempt(target, isLast);
    } catch (error) {
      if (!(error instanceof TransportError)) throw error;
      this.#lastFailure = error;
      // The agent may restart as another version, so its cached capabilities are discarded.
      target.keySupport.clear();
      this.#awaitRestart();
      return undefined;
    }
  }

  async #attempt(target: AgentTarget, isLast: boolean): Promise<R | undefined> {
    const { key, datacenter, probe } = this.#request;
    const support = await runWithDeadline(this.#attemptMs, this.#request.signal, (signal) =>
      target.keySupport.get(datacenter, () => probe(target, signal), signal),
    );
    if (!this.#mayRepeat) return undefined;
    if (support.kind === "honored") return this.#sendWithKey(target, support);
    const hasBetterChance = support.kind === "unknown" && (!isLast || this.#awaitsRestart);
    if (key === undefined && this.#inDoubt === undefined && !hasBetterChance)
      return this.#sendOnce(target);
    this.#lastFailure = createUnsupportedError(support);
    return undefined;
  }

  async #sendOnce(target: AgentTarget): Promise<R> {
    try {
      const response = await this.#request.send(target, {}, this.#request.signal);
      this.#mayRepeat = false;
      return response;
    } catch (error) {
      if (!isConnectFailure(error)) this.#mayRepeat = false;
      throw error;
    }
  }

  async #sendWithKey(
    target: AgentTarget,
    { mark, windowMs }: KeySupport & { readonly kind: "honored" },
  ): Promise<R | undefined> {
    const { key, send, signal } = this.#request;
    this.#agents.isRestartExpected = true;
    const isRepeat = this.#inDoubt !== undefined;
    const headers = this.#inDoubt?.headers ?? buildKeyHeaders(key, mark);
    // A caller's own key is sent without `Idempotency-Since`. Retries must therefore stop before
    // the servers forget the key, or they would apply the write again.
    if (key !== undefined && !isRepeat) this.#stopAfter(windowMs / 2);
    const response = await runWithDeadline(this.#attemptMs, signal, (attempt) =>
      send(target, headers, attempt),
    ).catch((failure: unknown) => {
      if (failure instanceof TransportError && !isConnectFailure(failure))
        this.#recordDoubt(headers, failure);
      throw failure;
    });
    const { status } = response;
    if (isServerFailure(status)) {
      this.#recordDoubt(headers, response);
      // The write itself can be the cause of status 500, so stop if the same agent fails twice.
      if (this.#failedAgents.has(target)) this.#mayRepeat = false;
      this.#failedAgents.add(target);
      return undefined;
    }
    if (!isRepeat || RESULT_STATUSES.includes(status)) return response;
    // The earlier attempt may have succeeded, so the refusal of this retry is not the result.
    if (status !== RATE_LIMITED_STATUS) this.#mayRepeat = false;
    return undefined;
  }

  #recordDoubt(headers: Record<string, string>, failure: R | Error): void {
    const earlier = this.#inDoubt?.failure;
    this.#inDoubt = { headers, failure: earlier ? combineFailures(earlier, failure) : failure };
  }

  #awaitRestart(): void {
    const { waitsForRestart, timeoutMs = DEFAULT_RESTART_WAIT_MS } = this.#request;
    if (this.#awaitsRestart || !waitsForRestart || !this.#agents.isRestartExpected) return;
    this.#awaitsRestart = true;
    this.#stopAfter(timeoutMs);
  }

  #stopAfter(delayMs: number): void {
    const stop = (): void => {
      this.#mayRepeat = false;
      // Queued writes now fail at once, instead of each waiting for the same unreachable agent.
      this.#agents.isRestartExpected = false;
    };
    this.#timers.push(new Timer(delayMs, stop));
  }
}

/**
 * Returns the failure to report for two attempts. A response such as "No cluster leader" tells the
 * caller that nothing was written, so it is returned only if both attempts received it.
 */
function combineFailures<R extends Response>(earlier: R | Error, later: R | Error): R | Error {
  if (earlier instanceof Error) return earlier;
  if (later instanceof Error) return later;
  const [first, second] = [earlier.body.toString("utf8"), later.body.toString("utf8")];
  // Each agent that forwards a call adds a prefix to its error.
  const isSame = first.replaceAll(FORWARDED_PREFIX, "") === second.replaceAll(FORWARDED_PREFIX, "");
  if (isSame && earlier.status === later.status) return earlier;
  return new TransportError("The write failed on several agents, and may have taken effect", {
    cause: new StatusError(later.status, second),
  });
}

function buildKeyHeaders(key: string | undefined, mark: string): Record<string, string> {
  if (key !== undefined) return { "idempotency-key": key };
  return { "idempotency-key": randomBytes(16).toString("hex"), "idempotency-since": mark };
}

function createUnsupportedError(support: KeySupport): KvorumError {
  if (support.kind === "unknown")
    return new StatusError(support.response.status, support.response.body.toString("utf8"));
  return new KvorumError(
    "unavailable",
    "Nothing was written, because the idempotency key would be ignored. The agent may be Consul",
  );
}
