import { type ClientRequest, type IncomingMessage, request } from "node:http";
import { createTimeoutSignal } from "../../lib/platform/dial/index.ts";
import { combineSignals } from "../../lib/util/async/abort.ts";
import { waitForDrain } from "../../lib/util/async/drain.ts";
import { collectBytes } from "../../lib/util/byte-collector.ts";
import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import type { Endpoint } from "./address.ts";
import { AgentList, type AgentTarget } from "./agent-list.ts";
import { warnOnce } from "./arguments.ts";
import { getAttemptTimeoutMs, runWithDeadline } from "./attempt-deadline.ts";
import { buildMessageHeaders } from "./change-message.ts";
import { HttpConnectionPool } from "./dial-agent.ts";
import {
  createTransportError,
  isConnectFailure,
  isServerFailure,
  StatusError,
  TransportError,
} from "./errors.ts";
import { acceptsIdempotencyKey, IdempotentWrite } from "./idempotent-write.ts";
import { MAX_CLIENT_RESPONSE_BYTES, MAX_ERROR_TEXT_CHARS } from "./limits.ts";
import { readBeforeWrite } from "./read-before-write.ts";
import { NotSentError } from "./request-queue.ts";
import { getMaxBlockingMs, RequestScheduler } from "./request-scheduler.ts";
import { hideCredentials, hideRequest, hideTokenParameter } from "./secrets.ts";
import type { TlsClientOptions } from "./tls-options.ts";
import { validateBody } from "./values.ts";

export type { TlsClientOptions };

export interface ClientOptions {
  /** Same format as `-http-addr`. Defaults to `127.0.0.1:8500`. */
  readonly address?: string;
  /** Other agents of the datacenter, which are used in turn when the current one fails. */
  readonly fallbackAddresses?: readonly string[];
  /** Uses HTTPS if the address has no scheme. */
  readonly ssl?: boolean;
  /** TLS options for HTTPS connections. */
  readonly tls?: TlsClientOptions;
  readonly token?: string;
  /** HTTP basic authentication credentials (`user:password`), for example for a reverse proxy. */
  readonly auth?: string;
  readonly datacenter?: string;
  /** Adds the `stale` parameter to reads. */
  readonly stale?: boolean;
  /** If false, a write rejects as soon as every agent has failed. Defaults to true. */
  readonly waitForRestart?: boolean | undefined;
  /** @internal Turns off the warning of `warnIfListIsHidden`, because the caller gives its own. */
  readonly explainsEmptyLists?: boolean;
}

/** Query parameters. An array value repeats the parameter. */
export type Query = Readonly<
  Record<string, string | number | bigint | boolean | readonly string[] | undefined>
>;

export interface CallOptions {
  readonly query?: Query;
  readonly body?: Uint8Array | string | AsyncIterable<Uint8Array>;
  /** Headers to send in addition to the default ones. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Timeout for the entire request. By default there is no timeout. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Uses the connections that are reserved for renewals, ahead of queued requests. */
  readonly urgent?: boolean | undefined;
  /**
   * For a write of keys, a transaction or a session: makes a later call with the same key return
   * this call's result instead of writing again. By default, each call has a new key.
   */
  readonly idempotencyKey?: string | undefined;
  /** For a write of keys: its reason, which the history keeps. At most 500 characters. */
  readonly message?: string | undefined;
}

const ROUTING = Symbol("routing");

/** Options that `call` passes to `open`, which a subclass may override. */
interface RoutedOptions extends CallOptions {
  readonly [ROUTING]?: {
    /** The only agent to try. */
    readonly target?: AgentTarget;
    readonly token?: string;
    /** The call's timeout, which its signal enforces. */
    readonly timeoutMs?: number | undefined;
  };
}

export interface Answer {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];
  readonly body: Buffer;
}

interface Call {
  readonly method: string;
  readonly path: string;
  readonly options: CallOptions;
}

/**
 * HTTP client for an agent. The client reuses its connections, and idle connections do not keep
 * the process alive.
 */
export class Client implements Disposable {
  readonly endpoint: Endpoint;
  /** Subclasses can change the token here. Replacing the whole object does not affect requests. */
  declare protected readonly options: ClientOptions;
  readonly #options: ClientOptions;
  readonly #agents: AgentList;
  readonly #responders = new WeakMap<IncomingMessage, AgentTarget>();
  #scheduler = new RequestScheduler();
  #readNewToken: (() => string | undefined) | undefined;

  /** Throws `KvorumError` with code `config` if an address is invalid. */
  constructor(options: ClientOptions = {}) {
    this.#options = hideCredentials(options);
    if (!Reflect.has(this, "options"))
      Object.defineProperty(this, "options", {
        value: this.#options,
        writable: true,
        configurable: true,
      });
    this.#agents = new AgentList(options);
    this.endpoint = this.#agents.primary.endpoint;
  }

  /** @internal Sets a function that can replace the token before each request. */
  static setTokenSource(client: Client, readNewToken: () => string | undefined): void {
    client.#readNewToken = readNewToken;
    Client.getOptions(client);
  }

  /** @internal Replaces the scheduler of a client that has not sent a request yet. */
  static setScheduler(client: Client, scheduler: RequestScheduler): void {
    client.#scheduler = scheduler;
  }

  /** @internal Returns the options that the next request would use. */
  static getOptions(client: Client): ClientOptions {
    const token = client.#readNewToken?.();
    return token === undefined ? client.#options : Object.assign(client.#options, { token });
  }

  /** @internal Runs a read that a write depends on, and waits for a restart as that write would. */
  static readBeforeWrite<T>(
    client: Client,
    { timeoutMs, signal }: Pick<CallOptions, "timeoutMs" | "signal">,
    read: (signal: AbortSignal | undefined) => Promise<T>,
  ): Promise<T> {
    const scheduler = client.#scheduler;
    return readBeforeWrite(client.#agents, {
      timeoutMs,
      signal,
      waitsForRestart: client.#options.waitForRestart !== false,
      isClosed: () => scheduler !== client.#scheduler,
      read: (deadline) => read(deadline ? combineSignals(signal, deadline) : signal),
    });
  }

  /** @internal Counts a change stream as one of the client's blocking queries, if there is room. */
  static reserveStream(client: Client): Disposable | undefined {
    return client.#scheduler.reserveStream();
  }

  /**
   * @internal Emits a process warning if ACLs may be why a list of keys was empty. The list cannot
   * fail instead, because programs rely on the empty result that Consul gives.
   */
  static warnIfListIsHidden(client: Client, headers: Answer["headers"]): void {
    if (client.#options.explainsEmptyLists) return;
    const warning = Client.explainEmptyList(client, headers, "keys");
    if (warning !== undefined) warnOnce(warning);
  }

  /** @internal Returns a warning if the headers of an empty list suggest that ACLs hid its rows. */
  static explainEmptyList(
    client: Client,
    headers: Answer["headers"],
    rows: string,
  ): string | undefined {
    if (headers["x-consul-results-filtered-by-acls"] === "true")
      return `A list of ${rows} is empty because ACLs hide them. Use a token that can read them`;
    if (!client.#options.token && headers["x-consul-default-acl-policy"] === "deny")
      return `A list of ${rows} is empty, and ACLs may hide them because the client has no token`;
    return undefined;
  }

  [Symbol.dispose](): void {
    this.#scheduler.close();
    // A client can still be used afterwards.
    this.#scheduler = new RequestScheduler();
    this.#agents[Symbol.dispose]();
  }

  /** Returns a new client for the same agent that uses the given ACL token. */
  withToken(token: string): Client {
    return new Client({ ...this.#options, token });
  }

  /**
   * Sends a request and returns the buffered response, regardless of its status. Rejects with
   * `TransportError`.
   */
  async call(method: string, path: string, options: CallOptions = {}): Promise<Answer> {
    // The timeout includes the time in the queue.
    const { signal } = buildSignalOption(options);
    const { query = {}, urgent: isUrgent = false } = options;
    const isKeyed = canAddIdempotencyKey({ method, path, options });
    if (!isKeyed && options.idempotencyKey !== undefined)
      throw new BadRequestError(`Cannot send an idempotency key with this ${method} request`);
    const headers = { ...options.headers, ...buildMessageHeaders(options.message) };
    const send = (overrides?: Query): Promise<Answer> => {
      const routed: RoutedOptions = {
        ...options,
        query: { ...query, ...overrides },
        headers,
        signal,
        timeoutMs: undefined,
        [ROUTING]: { timeoutMs: options.timeoutMs },
      };
      if (method === "GET") return this.#read(path, routed);
      return isKeyed ? this.#write(method, path, routed) : this.#send(method, path, routed);
    };
    // The scheduler cannot shorten a blocking query whose parameters are part of the path.
    if (/[?&](index|hash)=/.test(path)) return send();
    const getUrl = (): string => this.#url(path, { ...query, index: undefined, wait: undefined });
    try {
      return await this.#scheduler.run({ query, isUrgent, signal, send, getUrl });
    } catch (error) {
      if (!(error instanceof NotSentError)) throw error;
      throw this.#wrapError(error, { method, path, options });
    }
  }

  /** Sends a GET request, and repeats it if a token was refused that has been replaced since. */
  async #read(path: string, options: RoutedOptions): Promise<Answer> {
    const { token } = this.#options;
    const answer = await this.#send("GET", path, options);
    // A blocking query can outlast the rotation of its token.
    const isOutdated = answer.status === 403 && Client.getOptions(this).token !== token;
    return isOutdated ? this.#send("GET", path, options) : answer;
  }

  async #write(method: string, path: string, options: RoutedOptions): Promise<Answer> {
    validateBody(options.body);
    const call = { method, path, options };
    const scheduler = this.#scheduler;
    const dc = String(getParameters(call)["dc"] || "");
    // An idempotency key is scoped to its token, so all attempts must send the same token.
    const { token = "" } = Client.getOptions(this);
    const { headers = {} } = options;
    const probe = async (target: AgentTarget, signal?: AbortSignal): Promise<Answer> => {
      const request = {
        query: { dc: dc || undefined },
        headers: omitBodyHeaders(headers),
        signal,
        [ROUTING]: { target, token },
      };
      try {
        return await this.#send("GET", "/v1/status/idempotency", request);
      } catch (error) {
        throw error instanceof TransportError ? this.#wrapError(error.cause, call, target) : error;
      }
    };
    return new IdempotentWrite(this.#agents, {
      path,
      datacenter: dc,
      key: options.idempotencyKey,
      timeoutMs: options[ROUTING]?.timeoutMs,
      signal: options.signal,
      // Urgent writes come from locks, which do their own retries. Waiting here would occupy the
      // connections that are reserved for session renewals.
      waitsForRestart: options.urgent !== true && this.#options.waitForRestart !== false,
      isClosed: () => scheduler !== this.#scheduler,
      probe,
      send: (target, keyHeaders, signal) =>
        this.#send(method, path, {
          ...options,
          headers: { ...headers, ...keyHeaders },
          signal,
          [ROUTING]: { target, token },
        }),
    }).run();
  }

  async #send(method: string, path: string, options: RoutedOptions): Promise<Answer> {
    const message = await this.open(method, path, options);
    return {
      status: message.statusCode ?? 0,
      headers: message.headers,
      body: await this.#body(message, { method, path, options }),
    };
  }

  /** Like `call`, but throws `StatusError` unless the status is 200. */
  async ask(method: string, path: string, options: CallOptions = {}): Promise<Answer> {
    const response = await this.call(method, path, options);
    if (response.status !== 200) throw createStatusError(response);
    return response;
  }

  /** Like `ask`, but parses the body as JSON. Integers above 2^53 become `bigint`s. */
  async json(method: string, path: string, options: CallOptions = {}): Promise<JsonValue> {
    return parseSingleJsonValue((await this.ask(method, path, options)).body.toString("utf8"));
  }

  /**
   * Sends a GET request and yields the response body as it arrives, or nothing if the status is
   * 404. Throws `StatusError` for another status than 200, and `TransportError`.
   */
  async *stream(path: string, options: CallOptions = {}): AsyncGenerator<Buffer> {
    const method = "GET";
    const message = await this.open(method, path, options);
    const status = message.statusCode ?? 0;
    if (status !== 200) {
      const body = await this.#body(message, { method, path, options });
      if (status !== 404) throw createStatusError({ status, headers: message.headers, body });
      if (!path.startsWith("/v1/kv/")) return;
      validateAgentAnswer({ status, headers: message.headers, body });
      Client.warnIfListIsHidden(this, message.headers);
      return;
    }
    const { headers } = message;
    let needsValidation = path.startsWith("/v1/kv/");
    try {
      for await (const chunk of message as AsyncIterable<Buffer>) {
        if (needsValidation && !isKvAnswer({ status, headers, body: chunk })) break;
        needsValidation = false;
        yield chunk;
      }
    } catch (error) {
      throw this.#wrapError(error, { method, path, options }, this.#responders.get(message));
    }
    if (needsValidation) validateAgentAnswer({ status, headers, body: Buffer.alloc(0) });
  }

  /**
   * Sends a request and returns the response stream as soon as the headers arrive. The caller must
   * consume or destroy the stream.
   */
  async open(method: string, path: string, options: CallOptions = {}): Promise<IncomingMessage> {
    validateBody(options.body);
    const { signal } = buildSignalOption(options);
    const call = { method, path, options };
    const { target: only, timeoutMs = options.timeoutMs } =
      (options as RoutedOptions)[ROUTING] ?? {};
    const targets = only === undefined ? this.#agents.select(path) : [only];
    const attemptMs = method === "GET" ? getAttemptTimeoutMs(targets.length, timeoutMs) : undefined;
    const limitMs = attemptMs && attemptMs + getMaxBlockingMs(getParameters(call));
    let failure: unknown;
    for (const target of targets) {
      const scheduler = this.#scheduler;
      const isLast = target === targets.at(-1);
      try {
        const response = await runWithDeadline(isLast ? undefined : limitMs, signal, (attempt) =>
          this.#openAt(target, call, attempt),
        );
        if (!isServerFailure(response.statusCode ?? 0)) return response;
        if (this.#agents.select(path).length > 1) this.#agents.demote(target);
        if (method !== "GET" || isLast) return response;
        response.destroy();
      } catch (error) {
        const wasDisposed = scheduler !== this.#scheduler;
        if (signal?.aborted || wasDisposed || !canResend(call, error)) throw error;
        failure = error;
      }
    }
    throw failure;
  }

  #openAt(target: AgentTarget, call: Call, signal?: AbortSignal): Promise<IncomingMessage> {
    const { endpoint, pool } = target;
    const { method, options } = call;
    const path = endpoint.basePath + this.#url(call.path, options.query);
    return new Promise((resolve, reject) => {
      const proxy = pool instanceof HttpConnectionPool ? pool.proxy : undefined;
      const sent: ClientRequest = request({
        method,
        path: proxy === undefined ? path : proxy.origin + path,
        agent: pool,
        headers: { ...this.#headers(options), ...options.headers, ...proxy?.headers },
        ...(endpoint.kind === "unix"
          ? { socketPath: endpoint.path }
          : { host: endpoint.host, port: endpoint.port, defaultPort: endpoint.secure ? 443 : 80 }),
        signal,
      });
      sent.on("response", (response) => {
        this.#responders.set(response, target);
        resolve(hideRequest(response));
      });
      sent.on("error", (error) => {
        const isCanceled = signal?.aborted && signal.reason?.name !== "TimeoutError";
        if (!isCanceled) this.#agents.demote(target);
        reject(this.#wrapError(error, call, target));
      });
      sendBody(sent, options.body).catch((error: unknown) =>
        sent.destroy(error instanceof Error ? error : new Error(String(error))),
      );
    });
  }

  async #body(message: IncomingMessage, call: Call): Promise<Buffer> {
    const { method, path } = call;
    const tooLarge = (): Error =>
      new KvorumError(
        "too-large",
        `The response to ${method} ${path} is larger than ${MAX_CLIENT_RESPONSE_BYTES} bytes`,
      );
    try {
      return await collectBytes(message, MAX_CLIENT_RESPONSE_BYTES, tooLarge);
    } catch (error) {
      if (error instanceof KvorumError) throw error;
      throw this.#wrapError(error, call, this.#responders.get(message));
    }
  }

  #url(path: string, query: Query = {}): string {
    const all: Query = {
      ...query,
      ...(this.#options.datacenter && !query["dc"] ? { dc: this.#options.datacenter } : {}),
    };
    const parts = Object.entries(all)
      .filter(([, value]) => value !== undefined && value !== false)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([name, value]) =>
        isList(value) ? value.map((each) => [name, each] as const) : [[name, value] as const],
      )
      .map(
        ([name, value]) =>
          `${encodeURIComponent(name)}=${value === true ? "" : encodeURIComponent(String(value))}`,
      );
    return parts.length === 0 ? path : `${path}?${parts.join("&")}`;
  }

  #wrapError(error: unknown, call: Call, { endpoint } = this.#agents.primary): TransportError {
    const path = hideTokenParameter(this.#url(call.path, call.options.query));
    const url = endpoint.origin + endpoint.basePath + path;
    return createTransportError(error, { method: call.method, url, endpoint });
  }

  #headers({ body, [ROUTING]: routing }: RoutedOptions): Record<string, string | number> {
    const token = routing?.token ?? Client.getOptions(this).token;
    const { auth } = this.#options;
    const headers: Record<string, string | number> = { "user-agent": "kvorum" };
    if (token) headers["x-consul-token"] = toTokenHeader(token);
    if (auth) headers["authorization"] = `Basic ${Buffer.from(auth).toString("base64")}`;
    if (typeof body === "string" || body instanceof Uint8Array)
      headers["content-length"] = Buffer.byteLength(body);
    return headers;
  }

  /** Query parameters to add to every read. */
  get readQuery(): Query {
    return this.#options.stale ? { stale: true } : {};
  }
}

/** Creates the error for an unexpected response status. */
export function createStatusError({
  status,
  body,
  headers = {},
}: Pick<Answer, "status" | "body"> & Partial<Answer>): StatusError {
  const text = body.toString("utf8").slice(0, MAX_ERROR_TEXT_CHARS);
  return new StatusError(status, text, getMissingPermission(headers));
}

/**
 * Throws `TransportError` unless the response to a read has an index. An agent sends one even with
 * a 404, so a response without it is a proxy's, and says nothing about the data.
 */
export function validateAgentAnswer(response: Answer): void {
  if (response.headers["x-consul-index"] !== undefined) return;
  throw new TransportError(
    `A response with status ${response.status} has no X-Consul-Index, so it is not an agent's. Check the address, and any proxy in between`,
    { cause: createStatusError(response) },
  );
}

/**
 * Reports whether a read of keys has an index, or begins like a list with rows. Such rows need no
 * index, because a proxy that drops the header does not invent them.
 */
export function isKvAnswer({ headers, body }: Answer): boolean {
  return headers["x-consul-index"] !== undefined || /^\s*\[(?!\s*\])/.test(body.toString());
}

/**
 * Returns the permission that the token lacked, such as `host: write, token 7c5a…`, or an empty
 * string if the response does not report one.
 */
export function getMissingPermission(headers: Answer["headers"]): string {
  return String(headers["x-kvorum-missing-permission"] ?? "");
}

/** Trims a token. Throws `BadRequestError` if an HTTP header cannot hold it. */
function toTokenHeader(token: string): string {
  const trimmed = token.trim();
  if (/[^\t -~\x80-\xff]/.test(trimmed))
    throw new BadRequestError("The ACL token contains a line break or another invalid character");
  return trimmed;
}

function canAddIdempotencyKey({ method, path, options: { body, headers = {} } }: Call): boolean {
  if (!acceptsIdempotencyKey(method, path) || !isBuffered(body)) return false;
  return !Object.keys(headers).some((name) => name.toLowerCase() === "idempotency-key");
}

/** Returns a call's query parameters, including those that are part of its path. */
function getParameters({ path, options: { query = {} } }: Call): Query {
  const at = path.indexOf("?");
  return at < 0 ? query : { ...query, ...Object.fromEntries(new URLSearchParams(path.slice(at))) };
}

function omitBodyHeaders(headers: Readonly<Record<string, string>>): Record<string, string> {
  const kept = Object.entries(headers).filter(([name]) => !/^(content|transfer)-/i.test(name));
  return Object.fromEntries(kept);
}

/** Reports whether another agent can get a failed request without the risk of applying it twice. */
function canResend({ method, options: { body } }: Call, error: unknown): boolean {
  if (!isBuffered(body)) return false;
  return method === "GET" ? error instanceof TransportError : isConnectFailure(error);
}

function isBuffered(body: CallOptions["body"]): body is Uint8Array | string | undefined {
  return body === undefined || typeof body === "string" || body instanceof Uint8Array;
}

function isList(value: Query[string]): value is readonly string[] {
  return Array.isArray(value);
}

function buildSignalOption({ timeoutMs, signal }: CallOptions): { readonly signal?: AbortSignal } {
  const signals = [
    ...(signal === undefined ? [] : [signal]),
    ...(timeoutMs === undefined ? [] : [createTimeoutSignal(timeoutMs)]),
  ];
  if (signals.length === 0) return {};
  return { signal: combineSignals(...signals) };
}

async function sendBody(sent: ClientRequest, body: CallOptions["body"]): Promise<void> {
  if (isBuffered(body)) {
    sent.end(body);
    return;
  }
  for await (const chunk of body) {
    if (sent.destroyed) return;
    if (!sent.write(chunk) && !sent.closed) await waitForDrain(sent);
  }
  sent.end();
}
