import { formatGoTypeError } from "../../lib/util/go-type-error.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import { Refusal } from "./refusal.ts";

/** Reads members of a request's body by their names in the Engine API, in any case, as Go does. What is missing or `null` counts as empty. */
export class Body {
  readonly #members: ReadonlyMap<string, JsonValue | undefined>;

  constructor(body: unknown) {
    if (!isJsonObject(body as JsonValue)) throw new Refusal(400, "got EOF while reading request body");
    this.#members = new Map(Object.entries(body as JsonObject).map(([name, value]) => [name.toLowerCase(), value]));
  }

  text(name: string): string {
    return this.#of(name, "string", (value) => typeof value === "string") ?? "";
  }

  flag(name: string): boolean {
    return this.#of(name, "bool", (value) => typeof value === "boolean") ?? false;
  }

  number(name: string): number {
    return this.#of(name, "uint32", (value): value is number => typeof value === "number" && Number.isInteger(value) && value >= 0) ?? 0;
  }

  texts(name: string): readonly string[] {
    return this.#of(name, "string", (value): value is string[] => Array.isArray(value) && value.every((item) => typeof item === "string")) ?? [];
  }

  object(name: string): JsonObject | undefined {
    return this.#of(name, "object", (value): value is JsonObject => isJsonObject(value));
  }

  #of<T extends JsonValue>(name: string, type: string, is: (value: JsonValue) => value is T): T | undefined {
    const value = this.#members.get(name.toLowerCase());
    if (value === undefined || value === null) return undefined;
    if (!is(value)) throw new Refusal(400, formatGoTypeError(value, { type, struct: "", path: name }));
    return value;
  }
}
