import { KvorumError } from "../../../lib/util/errors.ts";
import { isJsonArray, type JsonValue } from "../../../lib/util/json.ts";

/** An invalid watch definition. The messages match Consul's. */
export class WatchConfigError extends KvorumError {
  override readonly name = "WatchConfigError";
  constructor(message: string) {
    super("config", message);
  }
}

/** A watch's parameters, consumed one at a time so that unknown ones can be detected. */
export class WatchParameters {
  readonly #remaining: Map<string, JsonValue>;

  constructor(input: Readonly<Record<string, JsonValue | undefined>>) {
    this.#remaining = new Map(
      Object.entries(input).flatMap(([name, value]) =>
        value === undefined || value === null ? [] : [[name, value] as const],
      ),
    );
  }

  has(name: string): boolean {
    return this.#remaining.has(name);
  }

  peek(name: string): JsonValue | undefined {
    return this.#remaining.get(name);
  }

  take(name: string): JsonValue | undefined {
    const value = this.#remaining.get(name);
    this.#remaining.delete(name);
    return value;
  }

  text(name: string): string {
    const value = this.#remaining.get(name);
    if (value === undefined) return "";
    if (typeof value !== "string") throw new WatchConfigError(`Expecting ${name} to be a string`);
    this.#remaining.delete(name);
    return value;
  }

  flag(name: string, fallback = false): boolean {
    const value = this.#remaining.get(name);
    if (value === undefined) return fallback;
    if (typeof value !== "boolean") throw new WatchConfigError(`Expecting ${name} to be a boolean`);
    this.#remaining.delete(name);
    return value;
  }

  /** Consumes a list of strings. A single string is treated as a list of one. */
  texts(name: string): readonly string[] {
    const value = this.#remaining.get(name);
    if (value === undefined) return [];
    const list = isJsonArray(value) ? value : [value];
    if (!list.every((each) => typeof each === "string"))
      throw new WatchConfigError(`Expecting ${name} to be a string or []string`);
    this.#remaining.delete(name);
    return list;
  }

  /** The sorted names of unconsumed parameters. */
  get remaining(): readonly string[] {
    return [...this.#remaining.keys()].sort();
  }

  /** Formats the unconsumed parameters as Go does in error messages. */
  toString(): string {
    return goSyntax(Object.fromEntries(this.#remaining));
  }
}

/** Formats a JSON value like Go's `%#v`. */
function goSyntax(value: JsonValue): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (value === null) return "interface {}(nil)";
  if (typeof value !== "object") return String(value);
  // Consul unwraps a single-element list before formatting it, so do the same here.
  if (isJsonArray(value))
    return value.length === 1
      ? goSyntax(value[0] ?? null)
      : `[]interface {}{${value.map(goSyntax).join(", ")}}`;
  const members = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return `map[string]interface {}{${members.map(([key, each]) => `${JSON.stringify(key)}:${goSyntax(each ?? null)}`).join(", ")}}`;
}
