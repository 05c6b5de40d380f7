import type { IncomingMessage } from "node:http";
import { type Client, missingPermission } from "../../api/client/index.ts";
import { isJsonArray, isJsonObject, type JsonObject, type JsonValue, writeJson } from "../../lib/util/json.ts";
import { parseWholeJson } from "../../lib/util/json-parse.ts";

/** Where the agent's HTTP API has it. */
export const HTTP_ROOT = "/v1/engine";

/** The cluster has refused a request. */
export class EngineRefusal extends Error {
  override readonly name: string = "EngineRefusal";
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }

  /** As docker shows it; commands that it names are those of this program. */
  get shown(): string {
    return `Error response from daemon: ${this.message.replaceAll('"docker swarm ', '"kvorum swarm ')}`;
  }
}

/** Reports whether an error proves that a request had no effect. After a 500, it may have had one. */
export function isRejection(error: unknown): boolean {
  return error instanceof EngineRefusal && (error.status < 500 || error.status === 503);
}

export interface EngineQuestion {
  readonly query?: Readonly<Record<string, string | number | readonly string[]>>;
  /** As `filters` of the query. */
  readonly filters?: Filters;
  readonly body?: JsonValue;
  readonly headers?: Readonly<Record<string, string>>;
}
export type Filters = Readonly<Record<string, readonly string[]>>;

/** The cluster's part of Docker's Engine API, asked through an agent. Methods throw `EngineRefusal`, and reject as `Client` does. */
export class EngineApi {
  readonly client: Client;
  readonly #root: string;

  constructor(client: Client, root: string) {
    this.client = client;
    this.#root = root;
  }

  async ask(
    method: "GET" | "POST" | "DELETE",
    path: string,
    { query = {}, filters = {}, headers = {}, body }: EngineQuestion = {},
  ): Promise<JsonValue | undefined> {
    const given = Object.entries(filters).filter(([, values]) => values.length > 0);
    const answer = await this.client.call(method, this.#root + path, {
      query: { ...query, ...(given.length === 0 ? {} : { filters: writeJson(Object.fromEntries(given.map(([name, values]) => [name, [...values]]))) }) },
      headers,
      ...(body === undefined ? {} : { body: writeJson(body) }),
    });
    const text = answer.body.toString("utf8");
    if (answer.status >= 400) {
      const missing = missingPermission(answer.headers);
      throw new EngineRefusal(answer.status, `${messageIn(text)}${missing === "" ? "" : ` (missing ${missing})`}`);
    }
    return text.trim() === "" ? undefined : parseWholeJson(text);
  }

  /** The answer as it comes, whatever its status. The reader must read it to its end. */
  open(path: string, query: Readonly<Record<string, string | number>>): Promise<IncomingMessage> {
    return this.client.open("GET", this.#root + path, { query });
  }

  async object(path: string, question?: EngineQuestion): Promise<JsonObject> {
    const value = await this.ask("GET", path, question);
    return isJsonObject(value) ? value : {};
  }

  async list(path: string, question?: EngineQuestion): Promise<readonly JsonObject[]> {
    const value = await this.ask("GET", path, question);
    return isJsonArray(value) ? value.filter(isJsonObject) : [];
  }
}

function messageIn(text: string): string {
  try {
    const value = parseWholeJson(text);
    if (isJsonObject(value) && typeof value["message"] === "string") return value["message"];
  } catch {
    // The agent itself refuses in plain text.
  }
  return text.trim();
}
