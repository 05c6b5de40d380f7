import { Engine, type EngineAddress, parseDockerHost } from "../../lib/docker-client/index.ts";
import type { Clock } from "../../lib/platform/index.ts";
import type { JsonObject, JsonValue } from "../../lib/util/json.ts";
import { isJsonObject } from "../../lib/util/json.ts";
import { parseJson } from "../../lib/util/json-parse.ts";
import { API_VERSION, FACTS_TIMEOUT_MS, MIN_API_VERSION } from "./limits.ts";

/** What the API says of itself in each answer. */
export interface ApiFacts {
  readonly version: string;
  readonly minVersion: string;
  readonly server: string;
  readonly os: string;
  /** `undefined`: is not told. */
  readonly experimental: boolean | undefined;
}

/** The container engine of this node. It may be away, and come back as another version. */
export class NodeEngine implements Disposable {
  readonly address: EngineAddress;
  readonly client: Engine;
  #facts: ApiFacts | undefined;

  constructor(host: string, clock: Clock) {
    this.address = parseDockerHost(host);
    this.client = new Engine(this.address, clock);
  }

  [Symbol.dispose](): void {
    this.client[Symbol.dispose]();
  }

  /** `GET /version`, as the engine answers it now. Rejects with `unavailable` or `timeout`. */
  async version(): Promise<JsonObject> {
    const { headers, body } = await this.client.request({ method: "GET", path: "/version", timeoutMs: FACTS_TIMEOUT_MS });
    const value: JsonValue = parseJson(body.toString("utf8"));
    const said = isJsonObject(value) ? value : {};
    this.#facts = {
      version: text(said["ApiVersion"], API_VERSION),
      minVersion: text(said["MinAPIVersion"], MIN_API_VERSION),
      server: text(headers["server"], "Docker"),
      os: text(said["Os"], "linux"),
      experimental: said["Experimental"] === true,
    };
    return said;
  }

  /** What it was when it was last asked; asks it when nobody has. `undefined`: it is not there. */
  async facts(): Promise<ApiFacts | undefined> {
    if (this.#facts === undefined) await this.version().catch(() => undefined); // whoever needs the engine itself is told why
    return this.#facts;
  }
}

function text(value: unknown, otherwise: string): string {
  return typeof value === "string" && value !== "" ? value : otherwise;
}
