import { Agent, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { type Clock, Deadline } from "../platform/index.ts";
import { KvorumError } from "../util/errors.ts";
import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../util/json.ts";
import { parseJson } from "../util/json-parse.ts";
import type { EngineAddress } from "./address.ts";
import { faultOf } from "./fault.ts";
import { API_VERSION, CALL_TIMEOUT_MS } from "./limits.ts";
import { type Body, begin, bodyOf, finish, type Sending, send, unreachable } from "./transport.ts";

export interface EngineCall {
  readonly method: string;
  /** With its query, without the version. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Body;
  /** For the whole call; of a stream for its head. A minute when not given. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
  /** Called when the response headers arrive, with the status code. */
  readonly onResponse?: (status: number) => void;
}

export interface EngineAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/** A connection that the engine has handed over: from now on it carries bytes both ways. */
export interface Hijacked {
  readonly head: IncomingMessage;
  readonly connection: Duplex;
  /** What came with the head already. */
  readonly first: Buffer;
}

/**
 * Asks one Docker Engine. Every call has a deadline, and ends with its signal. Rejects with `unavailable` when the engine cannot be reached, with `timeout` when
 * it does not answer in time, and with an `EngineFault` for what it refuses.
 */
export class Engine implements Disposable {
  readonly address: EngineAddress;
  readonly #clock: Clock;
  readonly #kept = new Agent({ keepAlive: true, maxFreeSockets: 8 });
  #version: Promise<string> | undefined;
  #suspension: KvorumError | undefined;
  /** One cancel function for each request that is waiting for a response. */
  readonly #pending = new Set<(error: KvorumError) => void>();

  constructor(address: EngineAddress, clock: Clock) {
    this.address = address;
    this.#clock = clock;
  }

  /** Closes kept connections. Streams go on. */
  [Symbol.dispose](): void {
    this.#kept.destroy();
  }

  /** Fails pending and future requests with `error` until `resume`. Open streams continue. */
  suspend(error: KvorumError): void {
    this.#suspension = error;
    // The engine may come back as another version.
    this.#version = undefined;
    for (const cancel of this.#pending) cancel(error);
  }

  resume(): void {
    this.#suspension = undefined;
  }

  /** Checks that the engine responds, and negotiates the API version again. */
  async ping(timeoutMs: number): Promise<void> {
    const { status, headers, body } = await this.#whole({ method: "GET", path: "/_ping", timeoutMs }, "");
    if (status >= 400) throw faultOf(status, body);
    this.#version = Promise.resolve(negotiateVersion(headers));
  }

  /** The API version spoken with this engine: the lower one of its newest and ours. */
  version(): Promise<string> {
    this.#version ??= this.#whole({ method: "GET", path: "/_ping" }, "").then(
      ({ headers }) => negotiateVersion(headers),
      (error: unknown) => {
        this.#version = undefined;
        throw error;
      },
    );
    return this.#version;
  }

  /** Gives the answer whatever its status. */
  async call(call: EngineCall): Promise<EngineAnswer> {
    return this.#whole(call, `/v${await this.version()}`);
  }

  /** As `call`; a status of 400 and more is an `EngineFault`. */
  async ask(call: EngineCall): Promise<EngineAnswer> {
    const answer = await this.call(call);
    if (answer.status >= 400) throw faultOf(answer.status, answer.body);
    return answer;
  }

  /** As `ask`, for an answer that is an object. */
  async object(call: EngineCall): Promise<JsonObject> {
    const value = parseJson((await this.ask(call)).body.toString("utf8"));
    if (!isJsonObject(value)) throw new KvorumError("internal", `The engine's answer to ${call.method} ${call.path} is not an object`);
    return value;
  }

  /** As `ask`, for an answer that is a list. */
  async list(call: EngineCall): Promise<readonly JsonValue[]> {
    const value = parseJson((await this.ask(call)).body.toString("utf8"));
    if (value !== null && !isJsonArray(value)) throw new KvorumError("internal", `The engine's answer to ${call.method} ${call.path} is not a list`);
    return value ?? [];
  }

  /** Resolves with the head; the reader reads the body to its end or destroys it. The call's signal ends it at any time. */
  async stream(call: EngineCall): Promise<IncomingMessage> {
    const prefix = `/v${await this.version()}`;
    const controller = new AbortController();
    const end = (): void => controller.abort();
    call.signal?.addEventListener("abort", end, { once: true });
    if (call.signal?.aborted === true) end();
    try {
      return await this.#withDeadline(call, undefined, async (signal) => {
        signal.addEventListener("abort", end, { once: true });
        const message = await send(this.address, { ...sendingOf(call, prefix), agent: false, signal: controller.signal });
        message.once("close", () => call.signal?.removeEventListener("abort", end));
        if ((message.statusCode ?? 0) >= 400) throw faultOf(message.statusCode ?? 0, await bodyOf(message));
        return message;
      });
    } catch (error) {
      call.signal?.removeEventListener("abort", end);
      throw error;
    }
  }

  /** For `attach` and `exec`: the engine gives the connection away. */
  async hijack(call: EngineCall): Promise<Hijacked> {
    const { headers, ...rest } = sendingOf(call, `/v${await this.version()}`);
    return this.#withDeadline(call, call.signal, (signal) => {
      return new Promise<Hijacked>((resolve, reject) => {
        const sent = begin(this.address, { ...rest, headers: { ...headers, Connection: "Upgrade", Upgrade: "tcp" }, agent: false, signal });
        sent.on("error", (error) => reject(unreachable(this.address, error)));
        sent.on("upgrade", (head, connection, first) => resolve({ head, connection, first }));
        sent.on("response", (message) => void bodyOf(message).then((body) => reject(faultOf(message.statusCode ?? 0, body)), reject));
        finish(sent, call.body);
      });
    });
  }

  /** Runs a request with a signal that aborts on timeout, on `suspend`, or with `parent`. */
  async #withDeadline<T>(call: EngineCall, parent: AbortSignal | undefined, run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    if (this.#suspension !== undefined) throw this.#suspension;
    const { method, path, timeoutMs = CALL_TIMEOUT_MS } = call;
    using deadline = new Deadline(this.#clock, timeoutMs, parent);
    let cancelledWith: KvorumError | undefined;
    const cancel = (error: KvorumError): void => {
      cancelledWith = error;
      deadline.abort();
    };
    this.#pending.add(cancel);
    try {
      return await run(deadline.signal);
    } catch (error) {
      if (!deadline.hasExpired) throw cancelledWith ?? error;
      throw new KvorumError("timeout", `The engine did not answer within ${timeoutMs / 1000} s: ${method} ${path}`, { cause: error });
    } finally {
      this.#pending.delete(cancel);
    }
  }

  async #whole(call: EngineCall, prefix: string): Promise<EngineAnswer> {
    return this.#withDeadline(call, call.signal, async (signal) => {
      const message = await send(this.address, { ...sendingOf(call, prefix), agent: this.#kept, signal });
      const status = message.statusCode ?? 0;
      call.onResponse?.(status);
      const body = await bodyOf(message).catch((error: unknown) => {
        throw error instanceof KvorumError ? error : unreachable(this.address, error);
      });
      return { status, headers: message.headers, body };
    });
  }
}

function sendingOf({ method, path, headers, body }: EngineCall, prefix: string): Omit<Sending, "agent" | "signal"> & { readonly signal: undefined } {
  return { method, path: prefix + path, headers: headers ?? {}, body, signal: undefined };
}

function negotiateVersion(headers: IncomingHttpHeaders): string {
  return lowerVersion(String(headers["api-version"] ?? API_VERSION), API_VERSION);
}

function lowerVersion(one: string, other: string): string {
  const [major = 0, minor = 0] = one.split(".").map(Number);
  const [otherMajor = 0, otherMinor = 0] = other.split(".").map(Number);
  return major < otherMajor || (major === otherMajor && minor < otherMinor) ? one : other;
}
