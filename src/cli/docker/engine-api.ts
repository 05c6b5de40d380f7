import type { IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { type Answer, type Client, getMissingPermission } from "../../api/client/index.ts";
import { parseSingleJsonValue } from "../../lib/util/encoding/json-parse.ts";
import { isJsonObject, type JsonValue, writeJson } from "../../lib/util/json.ts";
import type {
  EngineInfo,
  EngineNetwork,
  EngineNode,
  EngineSecretOrConfig,
  EngineService,
  EngineServiceVersion,
  EngineSwarm,
  EngineTask,
  EngineWriteResponse,
  WorkloadExplainResponse,
} from "../../model/workload/index.ts";

/** Path prefix of the Engine API within the agent's HTTP API. */
export const ENGINE_API_PREFIX = "/v1/engine";

/** An error response from the Engine API. */
export class EngineResponseError extends Error {
  override readonly name: string = "EngineResponseError";
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }

  /** The message as Docker prints it, with Kvorum's commands in place of `docker swarm`. */
  get displayMessage(): string {
    const message = this.message
      .replaceAll('"docker swarm init"', '"kvorum init"')
      .replaceAll('"docker swarm ', '"kvorum swarm ');
    return `Error response from daemon: ${message}`;
  }
}

/**
 * Reports whether the error proves that the request had no effect. A request that failed with
 * status 500 may still have been applied.
 */
export function isRequestRejected(error: unknown): boolean {
  return error instanceof EngineResponseError && (error.status < 500 || error.status === 503);
}

export interface EngineRequestOptions {
  readonly query?: Readonly<Record<string, string | number | readonly string[]>>;
  /** Sent as the `filters` query parameter. */
  readonly filters?: EngineFilters;
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
}
export type EngineFilters = Readonly<Record<string, readonly string[]>>;

/** The type of the objects in each collection. */
export interface EngineCollections {
  readonly "/services": EngineService;
  readonly "/tasks": EngineTask;
  readonly "/nodes": EngineNode;
  readonly "/secrets": EngineSecretOrConfig;
  readonly "/configs": EngineSecretOrConfig;
  readonly "/networks": EngineNetwork;
}
export type EngineCollection = keyof EngineCollections;

/** The responses of the other routes that can be read. */
interface EngineDocuments {
  readonly "/info": EngineInfo;
  readonly "/swarm": EngineSwarm;
  readonly "/swarm/unlockkey": { readonly UnlockKey: string };
  readonly "/swarm/why": WorkloadExplainResponse;
  readonly [path: `/services/${string}/versions`]: readonly EngineServiceVersion[];
}

/**
 * Client for the Swarm endpoints of the Docker Engine API, served by an agent. Methods reject with
 * an error that carries the response status, or with the errors of `Client`.
 *
 * An integer beyond 2^53, such as a long duration, is parsed as a `bigint`, so that an update sends
 * it back unchanged. Convert durations and sizes with `Number` before any arithmetic.
 */
export class EngineApiClient {
  readonly client: Client;
  readonly #root: string;

  constructor(client: Client, root: string) {
    this.client = client;
    this.#root = root;
  }

  /**
   * Whether the client is connected to the agent's HTTP API rather than to an Engine API socket.
   */
  get isAgentApi(): boolean {
    return this.#root !== "";
  }

  /** Sends a request. A response without a body yields an empty object. */
  async request<T = EngineWriteResponse>(
    method: "GET" | "POST" | "DELETE",
    path: string,
    { query = {}, filters = {}, headers = {}, body }: EngineRequestOptions = {},
  ): Promise<T> {
    const activeFilters = Object.entries(filters).filter(([, values]) => values.length > 0);
    const response = await this.client.call(method, this.#root + path, {
      query: {
        ...query,
        ...(activeFilters.length === 0
          ? {}
          : {
              filters: writeJson(
                Object.fromEntries(activeFilters.map(([name, values]) => [name, [...values]])),
              ),
            }),
      },
      headers,
      ...(body === undefined ? {} : { body: writeJson(body as JsonValue) }),
    });
    if (response.status >= 400)
      throw new EngineResponseError(response.status, describeErrorResponse(response));
    const text = response.body.toString("utf8");
    return (text.trim() === "" ? {} : parseSingleJsonValue(text)) as T;
  }

  /** Returns the response stream regardless of its status. The caller must consume it. */
  open(
    path: string,
    query: Readonly<Record<string, string | number>>,
    signal?: AbortSignal,
  ): Promise<IncomingMessage> {
    return this.client.open("GET", this.#root + path, { query, ...(signal && { signal }) });
  }

  /** Resolves once the nodes route by the current state. */
  async waitForRouting(): Promise<void> {
    (await this.open("/swarm/routing", {})).resume();
  }

  get<P extends keyof EngineDocuments>(
    path: P,
    options?: EngineRequestOptions,
  ): Promise<EngineDocuments[P]> {
    return this.request("GET", path, options);
  }

  inspect<P extends EngineCollection>(
    path: P,
    nameOrId: string,
    options?: EngineRequestOptions,
  ): Promise<EngineCollections[P]> {
    return this.request("GET", `${path}/${encodeURIComponent(nameOrId)}`, options);
  }

  async list<P extends EngineCollection>(
    path: P,
    options?: EngineRequestOptions,
  ): Promise<readonly EngineCollections[P][]> {
    const objects = await this.request<unknown>("GET", path, options);
    // Go encodes an empty list as `null`.
    return Array.isArray(objects) ? objects : [];
  }
}

/** Returns the message of an error response, with the permission that the token lacked, if any. */
export function describeErrorResponse({ body, headers }: Pick<Answer, "body" | "headers">): string {
  const missing = getMissingPermission(headers);
  return `${parseErrorMessage(body.toString("utf8"))}${missing === "" ? "" : ` (missing ${missing})`}`;
}

/** Consumes a failed response of `EngineApiClient.open`, and returns its error. */
export async function readErrorResponse(message: IncomingMessage): Promise<EngineResponseError> {
  const { statusCode = 500, headers } = message;
  const text = describeErrorResponse({ body: await buffer(message), headers });
  return new EngineResponseError(statusCode, text || `status ${statusCode}`);
}

function parseErrorMessage(text: string): string {
  try {
    const value = parseSingleJsonValue(text);
    if (isJsonObject(value) && typeof value["message"] === "string") return value["message"];
  } catch {
    // Errors from the agent's own HTTP layer are plain text.
  }
  return text.trim();
}
