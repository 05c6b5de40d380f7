import {
  createDockerClient,
  type DockerClient,
  type DockerPlatform,
  type EngineAddress,
} from "../../../lib/docker-client/index.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import type { JsonObject, JsonValue } from "../../../lib/util/json.ts";
import { asJsonObject } from "../../../lib/util/json.ts";
import { API_VERSION, ENGINE_PROBE_TIMEOUT_MS, MIN_API_VERSION } from "./limits.ts";

/** Server details reported in the headers of every response. */
export interface ApiServerInfo {
  readonly version: string;
  readonly minVersion: string;
  readonly server: string;
  readonly os: string;
  /** `undefined` omits the `Docker-Experimental` header. */
  readonly experimental: boolean | undefined;
}

/**
 * This node's container engine. It may be unreachable, and may restart with a different version.
 */
export class LocalDockerEngine implements Disposable {
  readonly address: EngineAddress;
  readonly client: DockerClient;
  #serverInfo: ApiServerInfo | undefined;

  constructor(host: string, platform: DockerPlatform) {
    this.client = createDockerClient(host, platform);
    this.address = this.client.address;
  }

  [Symbol.dispose](): void {
    this.client[Symbol.dispose]();
  }

  /**
   * Fetches `GET /version` from the engine and updates the cached server details. Rejects with code
   * `unavailable` or `timeout`.
   */
  async version(): Promise<JsonObject> {
    const { headers, body } = await this.client.request({
      method: "GET",
      path: "/version",
      timeoutMs: ENGINE_PROBE_TIMEOUT_MS,
    });
    const value: JsonValue = parseJson(body.toString("utf8"));
    const info = asJsonObject(value);
    this.#serverInfo = {
      version: stringOr(info["ApiVersion"], API_VERSION),
      minVersion: stringOr(info["MinAPIVersion"], MIN_API_VERSION),
      server: stringOr(headers["server"], "Docker"),
      os: stringOr(info["Os"], "linux"),
      experimental: info["Experimental"] === true,
    };
    return info;
  }

  /**
   * Returns the cached server details, fetching them if necessary. Returns `undefined` if that
   * fails.
   */
  async getServerInfo(): Promise<ApiServerInfo | undefined> {
    // Ignore a failure here. Any request that needs the engine will fail with its own error.
    if (this.#serverInfo === undefined) await this.version().catch(() => undefined);
    return this.#serverInfo;
  }
}

function stringOr(value: unknown, fallback: string): string {
  return typeof value === "string" && value !== "" ? value : fallback;
}
