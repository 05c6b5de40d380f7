import assert from "node:assert/strict";
import { Agent, request } from "node:http";
import { sleep } from "./until.ts";

/** Long enough for a leader election on a slow machine. */
const ELECTION_TIMEOUT_MS = 30_000;
const RETRY_DELAY_MS = 100;

export interface ApiResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: Buffer;
}

export interface ApiRequestOptions {
  readonly body?: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  /** Timeout for the whole request. Defaults to 10 s. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

/**
 * HTTP client for one server. Requests reject only if there is no response, not on an error status.
 */
export class Api {
  /** ACL token that is sent with every request; empty for none. */
  token = "";
  readonly #host: string;
  readonly #port: number;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 64 });

  constructor(host: string, port = 8500) {
    this.#host = host;
    this.#port = port;
  }

  request(method: string, path: string, options: ApiRequestOptions = {}): Promise<ApiResponse> {
    return new Promise((resolve, reject) => {
      const body = options.body === undefined ? undefined : Buffer.from(options.body);
      const token = this.token === "" ? {} : { "X-Consul-Token": this.token };
      const headers = {
        ...token,
        ...options.headers,
        ...(body === undefined ? {} : { "content-length": String(body.length) }),
      };
      const signal = options.signal === undefined ? {} : { signal: options.signal };
      const outgoing = request(
        {
          host: this.#host,
          port: this.#port,
          method,
          path,
          headers,
          agent: this.#agent,
          ...signal,
        },
        (response) => {
          const chunks: Buffer[] = [];
          response.on("data", (chunk: Buffer) => chunks.push(chunk));
          response.on("error", fail);
          response.on("end", () => {
            clearTimeout(timer);
            resolve({
              status: response.statusCode ?? 0,
              headers: response.headers,
              body: Buffer.concat(chunks),
            });
          });
        },
      );
      const timer = setTimeout(
        () => outgoing.destroy(new Error(`${method} ${path} timed out`)),
        options.timeoutMs ?? 10_000,
      );
      function fail(error: Error): void {
        clearTimeout(timer);
        reject(error);
      }
      outgoing.on("error", fail);
      outgoing.end(body);
    });
  }

  /**
   * Sends a request and retries on status 500, which any server may return during a leader change.
   * Use it only for idempotent requests. To test responses during an election, use `request`.
   */
  async requestWithRetry(
    method: string,
    path: string,
    options: ApiRequestOptions = {},
  ): Promise<ApiResponse> {
    for (const deadline = performance.now() + ELECTION_TIMEOUT_MS; ; ) {
      const response = await this.request(method, path, options);
      if (response.status !== 500 || performance.now() > deadline) return response;
      await sleep(RETRY_DELAY_MS);
    }
  }

  /** Requests JSON and asserts status 200. GET requests are retried during a leader change. */
  async json(method: string, path: string, options: ApiRequestOptions = {}): Promise<unknown> {
    const response = await (method === "GET"
      ? this.requestWithRetry(method, path, options)
      : this.request(method, path, options));
    assert.equal(response.status, 200, `${method} ${path}: ${response.body.toString()}`);
    return JSON.parse(response.body.toString());
  }

  /**
   * Writes a key, retrying during a leader change. Conditional writes (`cas`, `acquire`, `release`)
   * are not retried, because a retry could return a different result.
   */
  async put(key: string, value: string | Uint8Array, query = ""): Promise<boolean> {
    const outgoing = ["PUT", `/v1/kv/${key}${query}`, { body: value }] as const;
    const response = await (/[?&](cas|acquire|release)=/.test(query)
      ? this.request(...outgoing)
      : this.requestWithRetry(...outgoing));
    assert.equal(response.status, 200, response.body.toString());
    return response.body.toString().trim() === "true";
  }

  /** Returns a key's value as text, or `undefined` if the key does not exist. */
  async get(key: string, query = "consistent"): Promise<string | undefined> {
    const response = await this.requestWithRetry("GET", `/v1/kv/${key}?raw&${query}`);
    if (response.status === 404) return undefined;
    assert.equal(response.status, 200, response.body.toString());
    return response.body.toString();
  }

  /**
   * Returns the leader's RPC address (`ip:port`) according to this server, or an empty string if it
   * knows of no leader.
   */
  async leader(): Promise<string> {
    const text = await this.json("GET", "/v1/status/leader", { timeoutMs: 2_000 });
    assert(typeof text === "string");
    return text;
  }

  close(): void {
    this.#agent.destroy();
  }
}
