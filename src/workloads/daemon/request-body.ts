import { formatGoTypeError } from "../../lib/util/encoding/go-json.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import { listUnknownSwarmSpecFields } from "../api/docker/swarm/index.ts";
import { SwarmRequestError } from "./errors.ts";
import type { SwarmNode } from "./swarm-node.ts";

/** Bounds the size of the log line. */
const MAX_LOGGED_FIELDS = 10;
const MAX_LOGGED_NAME_LENGTH = 100;

const COMMON_FIELDS = ["ListenAddr", "AdvertiseAddr", "DataPathAddr", "Availability"];
const JOIN_FIELDS = [...COMMON_FIELDS, "RemoteAddrs", "JoinToken"];
const INIT_FIELDS = [
  ...COMMON_FIELDS,
  "AccessToken",
  "AutoLockManagers",
  "DataPathPort",
  "DefaultAddrPool",
  "ForceNewCluster",
  "Spec",
  "SubnetSize",
];

/**
 * Reads the fields of an Engine API request body, matching names case-insensitively as Go does.
 * Missing and `null` fields yield zero values.
 */
export class EngineRequestBody {
  readonly #fields: ReadonlyMap<string, JsonValue | undefined>;
  readonly #names: readonly string[];

  constructor(body: unknown) {
    if (!isJsonObject(body as JsonValue))
      throw new SwarmRequestError(400, "got EOF while reading request body");
    this.#names = Object.keys(body as JsonObject);
    this.#fields = new Map(
      Object.entries(body as JsonObject).map(([name, value]) => [name.toLowerCase(), value]),
    );
  }

  text(name: string): string {
    return this.#getField(name, "string", (value) => typeof value === "string") ?? "";
  }

  flag(name: string): boolean {
    return this.#getField(name, "bool", (value) => typeof value === "boolean") ?? false;
  }

  number(name: string): number {
    return (
      this.#getField(
        name,
        "uint32",
        (value): value is number =>
          typeof value === "number" && Number.isInteger(value) && value >= 0,
      ) ?? 0
    );
  }

  texts(name: string): readonly string[] {
    return (
      this.#getField(
        name,
        "string",
        (value): value is string[] =>
          Array.isArray(value) && value.every((item) => typeof item === "string"),
      ) ?? []
    );
  }

  object(name: string): JsonObject | undefined {
    return this.#getField(name, "object", (value): value is JsonObject => isJsonObject(value));
  }

  /** Returns the names of the fields that are not in `known`, as the client spelled them. */
  listUnknownFields(known: readonly string[]): readonly string[] {
    const knownNames = new Set(known.map((name) => name.toLowerCase()));
    return this.#names.filter((name) => !knownNames.has(name.toLowerCase()));
  }

  #getField<T extends JsonValue>(
    name: string,
    type: string,
    is: (value: JsonValue) => value is T,
  ): T | undefined {
    const value = this.#fields.get(name.toLowerCase());
    if (value === undefined || value === null) return undefined;
    if (!is(value))
      throw new SwarmRequestError(400, formatGoTypeError(value, { type, struct: "", path: name }));
    return value;
  }
}

/**
 * Logs the names of the unknown fields in a request to init or join a swarm. Docker's responses to
 * these requests have no field for warnings.
 */
export function logUnknownFields(
  node: SwarmNode,
  request: "init" | "join",
  body: EngineRequestBody,
): void {
  const names =
    request === "join"
      ? body.listUnknownFields(JOIN_FIELDS)
      : [
          ...body.listUnknownFields(INIT_FIELDS),
          ...listUnknownSwarmSpecFields(body.object("Spec") ?? {}).map((path) => `Spec.${path}`),
        ];
  if (names.length === 0) return;
  const fields = names
    .slice(0, MAX_LOGGED_FIELDS)
    .map((name) => name.slice(0, MAX_LOGGED_NAME_LENGTH))
    .join(", ");
  node.logger.warn(`Ignoring unknown fields of swarm ${request}`, { fields, count: names.length });
}
