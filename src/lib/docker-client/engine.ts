import type { IncomingHttpHeaders } from "node:http";
import {
  type Clock,
  Deadline,
  type EngineRequest,
  type EngineResponse,
  type EngineTransport,
  type HijackedConnection,
  type Platform,
  waitForTimeSlice,
} from "../platform/index.ts";
import { isOlderApiVersion } from "../util/api-version.ts";
import { parseJson } from "../util/encoding/json-parse.ts";
import { KvorumError } from "../util/errors.ts";
import { asJsonObjects, isJsonArray, isJsonObject, type JsonObject } from "../util/json.ts";
import { type EngineAddress, parseDockerHost } from "./address.ts";
import { parseDockerError } from "./errors.ts";
import { API_VERSION, DOCKER_REQUEST_TIMEOUT_MS, UNPACED_OUTPUT_BYTES } from "./limits.ts";
import { createUnreachableError, HttpEngineTransport, readResponseBody } from "./transport.ts";

export interface DockerRequest {
  readonly method: string;
  /** The path with its query string, without the API version prefix. */
  readonly path: string;
  /** Sends a buffered request with the engine's newest API version, not the negotiated one. */
  readonly usesNewestApi?: boolean;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: EngineRequest["body"];
  /**
   * Timeout for the whole request, or for the response headers of a stream. Defaults to one minute.
   */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
  /** Called when the response headers arrive, with the status code. */
  readonly onResponse?: (status: number) => void;
  /** Receives the body of a successful response in chunks. The body is then not buffered. */
  readonly onData?: (chunk: Buffer) => void;
}

export interface DockerResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export type DockerPlatform = Pick<Platform, "clock" | "engineTransport">;

/** Creates the client for a node's engine. Throws like `parseDockerHost`. */
export function createDockerClient(host: string, platform: DockerPlatform): DockerClient {
  return new DockerClient(parseDockerHost(host), platform.clock, platform.engineTransport);
}

/**
 * HTTP client for one Docker Engine. Every request has a deadline and can be aborted. Rejects with
 * code `unavailable` if the engine is unreachable, `timeout` if it does not respond in time, and
 * `DockerApiError` for an error response.
 */
export class DockerClient implements Disposable {
  readonly address: EngineAddress;
  readonly #clock: Clock;
  readonly #http: HttpEngineTransport;
  readonly #transport: EngineTransport;
  #version: Promise<string> | undefined;
  /**
   * The oldest API version that the engine supports. It is used if the engine no longer supports
   * this client's version.
   */
  #minimumVersion: string | undefined;
  #maximumVersion = API_VERSION;
  #isPodman = false;
  #suspension: KvorumError | undefined;
  /** One cancel function for each request that is waiting for a response. */
  readonly #pending = new Set<(error: KvorumError) => void>();

  constructor(address: EngineAddress, clock: Clock, transport?: EngineTransport) {
    this.address = address;
    this.#clock = clock;
    this.#http = new HttpEngineTransport(address);
    this.#transport = transport ?? this.#http;
  }

  /** Returns a client for the same engine that shares neither connections nor a suspension. */
  clone(): DockerClient {
    const injected = this.#transport === this.#http ? undefined : this.#transport;
    return new DockerClient(this.address, this.#clock, injected);
  }

  /** Closes keep-alive connections. Open streams continue. */
  [Symbol.dispose](): void {
    this.#http[Symbol.dispose]();
  }

  /** Fails pending and future requests with `error` until `resume`. Open streams continue. */
  suspend(error: KvorumError): void {
    this.#suspension = error;
    // The engine may restart with a different API version.
    this.#version = undefined;
    this.#minimumVersion = undefined;
    for (const cancel of this.#pending) cancel(error);
  }

  resume(): void {
    this.#suspension = undefined;
  }

  /** Checks that the engine responds, and negotiates the API version again. */
  async ping(timeoutMs: number): Promise<void> {
    const { status, headers, body } = await this.#sendBuffered(
      { method: "GET", path: "/_ping", timeoutMs },
      "",
    );
    if (status >= 400) throw parseDockerError(status, body);
    this.#version = Promise.resolve(await this.#negotiate(headers, timeoutMs));
  }

  /** Whether the last ping was answered by Podman's compatibility API. */
  get isPodman(): boolean {
    return this.#isPodman;
  }

  /** Reports whether the negotiated API version is at least `version`. */
  async supports(version: string): Promise<boolean> {
    return !isOlderApiVersion(await this.version(), version);
  }

  /**
   * Returns the negotiated API version: the lower of the engine's and this client's, but at least
   * the engine's minimum.
   */
  version(): Promise<string> {
    this.#version ??= this.#sendBuffered({ method: "GET", path: "/_ping" }, "")
      .then(({ headers }) => this.#negotiate(headers, DOCKER_REQUEST_TIMEOUT_MS))
      .catch((error: unknown) => {
        this.#version = undefined;
        throw error;
      });
    return this.#version;
  }

  /** Sends a request and returns the response, whatever its status. */
  async call(call: DockerRequest): Promise<DockerResponse> {
    const version = await this.version();
    return this.#sendBuffered(call, `/v${call.usesNewestApi ? this.#maximumVersion : version}`);
  }

  /** Sends a request and throws `DockerApiError` if the status is 400 or higher. */
  async request(call: DockerRequest): Promise<DockerResponse> {
    const response = await this.call(call);
    if (response.status >= 400) throw parseDockerError(response.status, response.body);
    return response;
  }

  /** Sends a request and parses the response as a JSON object. */
  async object(call: DockerRequest): Promise<JsonObject> {
    const value = parseJson((await this.request(call)).body.toString("utf8"));
    if (!isJsonObject(value))
      throw new KvorumError(
        "internal",
        `The engine's response to ${call.method} ${call.path} is not an object`,
      );
    return value;
  }

  /** Fetches the JSON object at `path`. */
  inspect(path: string, signal?: AbortSignal): Promise<JsonObject> {
    return this.object({ method: "GET", path, signal });
  }

  /** Fetches the JSON array at `path`, and returns its objects. */
  async list(
    path: string,
    limits?: Pick<DockerRequest, "signal" | "timeoutMs">,
  ): Promise<readonly JsonObject[]> {
    const { body } = await this.request({ ...limits, method: "GET", path });
    const value = parseJson(body.toString("utf8"));
    if (value !== null && !isJsonArray(value))
      throw new KvorumError("internal", `The engine's response to GET ${path} is not a list`);
    return asJsonObjects(value);
  }

  /**
   * Resolves when the response headers arrive. The caller must consume or destroy the body. The
   * request's signal aborts the stream at any time.
   */
  async stream(call: DockerRequest): Promise<EngineResponse> {
    const prefix = `/v${await this.version()}`;
    const controller = new AbortController();
    const end = (): void => controller.abort();
    call.signal?.addEventListener("abort", end, { once: true });
    if (call.signal?.aborted === true) end();
    try {
      return await this.#withDeadline(call, undefined, async (signal) => {
        signal.addEventListener("abort", end, { once: true });
        const message = await this.#transport.send({
          ...toSendOptions(call, prefix),
          isPooled: false,
          signal: controller.signal,
        });
        message.once("close", () => call.signal?.removeEventListener("abort", end));
        if ((message.statusCode ?? 0) >= 400)
          throw parseDockerError(message.statusCode ?? 0, await readResponseBody(message));
        return message;
      });
    } catch (error) {
      call.signal?.removeEventListener("abort", end);
      throw error;
    }
  }

  /** Upgrades the connection to a raw stream, for `attach` and `exec`. */
  async hijack(call: DockerRequest): Promise<HijackedConnection> {
    const options = toSendOptions(call, `/v${await this.version()}`);
    return this.#withDeadline(call, call.signal, (signal) =>
      this.#transport.hijack({ ...options, isPooled: false, signal }),
    );
  }

  async #negotiate(headers: IncomingHttpHeaders, timeoutMs: number): Promise<string> {
    this.#isPodman = headers["libpod-api-version"] !== undefined;
    const maximum = String(headers["api-version"] ?? API_VERSION);
    this.#maximumVersion = maximum;
    if (!isOlderApiVersion(API_VERSION, maximum)) return maximum;
    if (this.#minimumVersion === undefined) {
      const { body } = await this.#sendBuffered({ method: "GET", path: "/version", timeoutMs }, "");
      // A socket proxy may reject the request, so the body is not necessarily JSON.
      const [, minimum] = /"MinAPIVersion":\s*"(\d+\.\d+)"/.exec(body.toString("utf8")) ?? [];
      this.#minimumVersion = minimum ?? API_VERSION;
    }
    return isOlderApiVersion(API_VERSION, this.#minimumVersion)
      ? this.#minimumVersion
      : API_VERSION;
  }

  /**
   * Runs a request. It is aborted if it times out, if `suspend` is called or if `parent` aborts.
   */
  async #withDeadline<T>(
    call: DockerRequest,
    parent: AbortSignal | undefined,
    run: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    if (this.#suspension !== undefined) throw this.#suspension;
    const { method, path, timeoutMs = DOCKER_REQUEST_TIMEOUT_MS } = call;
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
      throw new KvorumError(
        "timeout",
        `The engine did not answer within ${timeoutMs / 1000} s: ${method} ${path}`,
        { cause: error },
      );
    } finally {
      this.#pending.delete(cancel);
    }
  }

  async #sendBuffered(call: DockerRequest, prefix: string): Promise<DockerResponse> {
    return this.#withDeadline(call, call.signal, async (signal) => {
      const message = await this.#transport.send({
        ...toSendOptions(call, prefix),
        isPooled: true,
        signal,
      });
      const status = message.statusCode ?? 0;
      call.onResponse?.(status);
      const read = async (): Promise<Buffer> => {
        if (call.onData === undefined || status >= 400) return readResponseBody(message);
        let bytes = 0;
        for await (const chunk of message as AsyncIterable<Buffer>) {
          bytes += chunk.length;
          if (bytes > UNPACED_OUTPUT_BYTES) await waitForTimeSlice(this.#clock, "engine output");
          call.onData(chunk);
        }
        // An abort looks like the end of a body that has no declared length.
        signal.throwIfAborted();
        return Buffer.alloc(0);
      };
      const body = await read().catch((error: unknown) => {
        throw error instanceof KvorumError ? error : createUnreachableError(this.address, error);
      });
      return { status, headers: message.headers, body };
    });
  }
}

function toSendOptions(
  { method, path, headers, body }: DockerRequest,
  prefix: string,
): Omit<EngineRequest, "isPooled" | "signal"> {
  return { method, path: prefix + path, headers: headers ?? {}, body };
}
