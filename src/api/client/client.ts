import { Agent, type ClientRequest, type IncomingMessage, request } from "node:http";
import { createTimeoutSignal } from "../../lib/platform/dial/index.ts";
import { waitForDrain } from "../../lib/util/async/drain.ts";
import { collectBytes } from "../../lib/util/byte-collector.ts";
import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import { type Endpoint, parseEndpoint } from "./address.ts";
import { HttpConnectionPool, type TlsClientOptions, toTlsDialOptions } from "./dial-agent.ts";
import { createTransportError, StatusError } from "./errors.ts";
import { MAX_CLIENT_RESPONSE_BYTES, MAX_ERROR_TEXT_CHARS } from "./limits.ts";
import { NotSentError } from "./request-queue.ts";
import { RequestScheduler } from "./request-scheduler.ts";
import { hideCredentials, hideRequest, hideTokenParameter } from "./secrets.ts";
import { validateBody } from "./values.ts";

export type { TlsClientOptions };

export interface ClientOptions {
  /** Same format as `-http-addr`. Defaults to `127.0.0.1:8500`. */
  readonly address?: string;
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
}

export interface Answer {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];
  readonly body: Buffer;
}

/**
 * HTTP client for one agent. The client reuses its connections, and idle connections do not keep
 * the process alive.
 */
export class Client implements Disposable {
  readonly endpoint: Endpoint;
  /** A copy of the options for subclasses. Overriding it does not affect requests. */
  declare protected readonly options: ClientOptions;
  readonly #options: ClientOptions;
  readonly #agent: Agent;
  #scheduler = new RequestScheduler();

  /** Throws `KvorumError` with code `config` if the address is invalid. */
  constructor(options: ClientOptions = {}) {
    this.#options = options;
    if (!Reflect.has(this, "options"))
      Object.defineProperty(this, "options", {
        value: hideCredentials(options),
        writable: true,
        configurable: true,
      });
    this.endpoint = parseEndpoint(options.address ?? "127.0.0.1:8500", options.ssl);
    const { endpoint } = this;
    this.#agent =
      endpoint.kind === "unix"
        ? new Agent({ keepAlive: true })
        : new HttpConnectionPool(endpoint, toTlsDialOptions(options.tls));
  }

  /** @internal Counts a change stream as one of the client's blocking queries, if there is room. */
  static reserveStream(client: Client): Disposable | undefined {
    return client.#scheduler.reserveStream();
  }

  [Symbol.dispose](): void {
    this.#scheduler.close();
    // A client can still be used afterwards.
    this.#scheduler = new RequestScheduler();
    this.#agent.destroy();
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
    const send = (overrides?: Query): Promise<Answer> =>
      this.#send(method, path, {
        ...options,
        query: { ...query, ...overrides },
        signal,
        timeoutMs: undefined,
      });
    // The scheduler cannot shorten a blocking query whose parameters are part of the path.
    if (/[?&](index|hash)=/.test(path)) return send();
    try {
      return await this.#scheduler.run({ query, isUrgent, signal, send });
    } catch (error) {
      if (!(error instanceof NotSentError)) throw error;
      const url = this.#displayUrl(this.#url(path, query));
      throw createTransportError(error, { method, url, endpoint: this.endpoint });
    }
  }

  async #send(method: string, path: string, options: CallOptions): Promise<Answer> {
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
      if (status === 404) return;
      throw createStatusError({ status, headers: message.headers, body });
    }
    try {
      yield* message as AsyncIterable<Buffer>;
    } catch (error) {
      const url = this.#displayUrl(this.#url(path, options.query));
      throw createTransportError(error, { method, url, endpoint: this.endpoint });
    }
  }

  /**
   * Sends a request and returns the response stream as soon as the headers arrive. The caller must
   * consume or destroy the stream.
   */
  open(method: string, requestPath: string, options: CallOptions = {}): Promise<IncomingMessage> {
    const url = this.#url(requestPath, options.query);
    const { endpoint } = this;
    const path = endpoint.basePath + url;
    return new Promise((resolve, reject) => {
      validateBody(options.body);
      const proxy = this.#agent instanceof HttpConnectionPool ? this.#agent.proxy : undefined;
      const sent: ClientRequest = request({
        method,
        path: proxy === undefined ? path : proxy.origin + path,
        agent: this.#agent,
        headers: { ...this.#headers(options.body), ...options.headers, ...proxy?.headers },
        ...(endpoint.kind === "unix"
          ? { socketPath: endpoint.path }
          : { host: endpoint.host, port: endpoint.port, defaultPort: endpoint.secure ? 443 : 80 }),
        ...buildSignalOption(options),
      });
      sent.on("response", (response) => resolve(hideRequest(response)));
      sent.on("error", (error) =>
        reject(createTransportError(error, { method, url: this.#displayUrl(url), endpoint })),
      );
      sendBody(sent, options.body).catch((error: unknown) =>
        sent.destroy(error instanceof Error ? error : new Error(String(error))),
      );
    });
  }

  async #body(
    message: IncomingMessage,
    {
      method,
      path,
      options,
    }: { readonly method: string; readonly path: string; readonly options: CallOptions },
  ): Promise<Buffer> {
    const tooLarge = (): Error =>
      new KvorumError(
        "too-large",
        `The response to ${method} ${path} is larger than ${MAX_CLIENT_RESPONSE_BYTES} bytes`,
      );
    try {
      return await collectBytes(message, MAX_CLIENT_RESPONSE_BYTES, tooLarge);
    } catch (error) {
      if (error instanceof KvorumError) throw error;
      throw createTransportError(error, {
        method,
        url: this.#displayUrl(this.#url(path, options.query)),
        endpoint: this.endpoint,
      });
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

  /** Returns the full URL for error messages. */
  #displayUrl(url: string): string {
    return this.endpoint.origin + this.endpoint.basePath + hideTokenParameter(url);
  }

  #headers(body: CallOptions["body"]): Record<string, string | number> {
    const { token, auth } = this.#options;
    const headers: Record<string, string | number> = { "user-agent": "kvorum" };
    if (token) headers["x-consul-token"] = token;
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
 * Returns the permission that the token lacked, such as `host: write, token 7c5a…`, or an empty
 * string if the response does not report one.
 */
export function getMissingPermission(headers: Answer["headers"]): string {
  return String(headers["x-kvorum-missing-permission"] ?? "");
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
  return { signal: AbortSignal.any(signals) };
}

async function sendBody(sent: ClientRequest, body: CallOptions["body"]): Promise<void> {
  if (body === undefined || typeof body === "string" || body instanceof Uint8Array) {
    sent.end(body);
    return;
  }
  for await (const chunk of body) {
    if (sent.destroyed) return;
    if (!sent.write(chunk) && !sent.closed) await waitForDrain(sent);
  }
  sent.end();
}
