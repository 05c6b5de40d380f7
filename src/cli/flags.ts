import { requireDuration } from "../lib/util/duration.ts";
import { parseGoBool } from "../lib/util/encoding/go-quote.ts";

/**
 * The type of a flag's value.
 *
 * A `bool` flag is true if it has no value, and also accepts Go's boolean syntax, such as
 * `-b=false`. A `boolValue` flag requires a value, such as `-cleanup-dead-servers=true`. A
 * `strings` flag may be repeated.
 */
type FlagKind = "bool" | "boolValue" | "string" | "int" | "uint" | "duration" | "strings";

export interface FlagSpec {
  readonly name: string;
  readonly kind: FlagKind;
  readonly help: string;
  /** Placeholder for the value in the help text. */
  readonly value?: string;
  /**
   * Name under which the parsed values are stored. Defaults to the flag's own name. Several flags
   * can specify the same name to share one ordered list of values.
   */
  readonly into?: string;
  /**
   * Whether to report detailed parse errors, as Consul's custom flag types do, instead of Go's
   * generic "parse error".
   */
  readonly full?: boolean;
  /** Whether each value must have the form `name=value`. */
  readonly isPair?: boolean;
  /**
   * Whether a command that writes accepts an empty value. An unset shell variable leaves one, so
   * set this only if the result can neither widen access nor delete data.
   */
  readonly mayBeEmpty?: true;
}

export type FlagValue = string | number | bigint | boolean | readonly string[];

export interface ParsedFlags {
  readonly values: ReadonlyMap<string, FlagValue>;
  readonly rest: readonly string[];
  /** Whether `--` ended the flags, so that an argument may look like a flag on purpose. */
  readonly hasSeparator?: boolean;
  /** The flags whose value has replaced a different, earlier one. */
  readonly overriding?: readonly string[];
}

/** Thrown for invalid flags. The message matches Go's `flag` package. */
export class FlagError extends Error {
  override readonly name = "FlagError";
}

export class UnknownFlagError extends FlagError {
  readonly flag: string;

  constructor(flag: string) {
    super(`flag provided but not defined: -${flag}`);
    this.flag = flag;
  }
}

/** Thrown when `-h`, `-help` or `--help` is specified. */
export class HelpRequest extends Error {
  override readonly name = "HelpRequest";
}

const INT64_MAX = (1n << 63n) - 1n;
const UINT64_MAX = (1n << 64n) - 1n;

/**
 * Parses flags like Go's `flag` package, stopping at the first non-flag argument or `--`. Accepts
 * one or two dashes, and `-flag=value` or `-flag value`. Throws `FlagError`, or `HelpRequest` for a
 * help flag that the command does not define.
 */
export function parseFlags(specs: readonly FlagSpec[], args: readonly string[]): ParsedFlags {
  const byName = new Map(specs.map((spec) => [spec.name, spec]));
  const values = new Map<string, FlagValue>();
  const overriding: string[] = [];
  let at = 0;
  while (at < args.length) {
    const word = args[at] ?? "";
    const match = /^--?([^=]*)(?:=(.*))?$/s.exec(word);
    if (word === "-" || match === null) break;
    at += 1;
    if (word === "--") return { values, rest: args.slice(at), hasSeparator: true, overriding };
    const name = match[1] ?? "";
    if (name === "" || name.startsWith("-")) throw new FlagError(`bad flag syntax: ${word}`);
    const spec = byName.get(name);
    if (spec === undefined)
      throw name === "h" || name === "help" ? new HelpRequest() : new UnknownFlagError(name);
    let text = match[2];
    if (text === undefined && spec.kind === "bool") text = "true";
    else if (text === undefined) {
      text = args[at];
      at += 1;
      if (text === undefined) throw new FlagError(`flag needs an argument: -${name}`);
    }
    const key = spec.into ?? name;
    const earlier = spec.kind === "strings" ? undefined : values.get(key);
    store(values, spec, text);
    if (earlier !== undefined && earlier !== values.get(key)) overriding.push(name);
  }
  return { values, rest: args.slice(at), overriding };
}

function store(values: Map<string, FlagValue>, spec: FlagSpec, text: string): void {
  if (spec.isPair && !text.includes("="))
    throw invalid(spec, text, `Missing "=" value in argument: ${text}`);
  const name = spec.into ?? spec.name;
  if (spec.kind !== "strings") {
    values.set(name, parseValue(spec, text));
    return;
  }
  const before = values.get(name);
  values.set(name, [...(typeof before === "object" ? before : []), text]);
}

function parseValue(spec: FlagSpec, text: string): FlagValue {
  const { kind } = spec;
  switch (kind) {
    case "bool":
    case "boolValue":
      return requireBoolean(spec, text);
    case "int": {
      const value = parseInteger(text);
      if (value === undefined)
        throw invalid(spec, text, formatParseError(spec, "Atoi", text, "invalid syntax"));
      if (value > INT64_MAX || value < -INT64_MAX - 1n)
        throw invalid(spec, text, formatParseError(spec, "Atoi", text, "value out of range"));
      return Number(value);
    }
    case "uint": {
      const value = parseInteger(text);
      if (value === undefined || /^[+-]/.test(text))
        throw invalid(spec, text, formatParseError(spec, "ParseUint", text, "invalid syntax"));
      if (value > UINT64_MAX)
        throw invalid(spec, text, formatParseError(spec, "ParseUint", text, "value out of range"));
      return value;
    }
    case "duration":
      return requireDuration(text, ({ message }) =>
        invalid(spec, text, spec.full === true ? message : "parse error"),
      );
    default:
      return text;
  }
}

function requireBoolean(spec: FlagSpec, text: string): boolean {
  const value = parseGoBool(text);
  if (value !== undefined) return value;
  throw new FlagError(
    `invalid boolean value ${JSON.stringify(text)} for -${spec.name}: ${formatParseError(spec, "ParseBool", text, "invalid syntax")}`,
  );
}

function formatParseError(
  { full }: FlagSpec,
  parser: string,
  text: string,
  reason: string,
): string {
  if (full === true) return `strconv.${parser}: parsing ${JSON.stringify(text)}: ${reason}`;
  return reason === "invalid syntax" ? "parse error" : reason;
}

function parseInteger(text: string): bigint | undefined {
  return /^[+-]?\d+$/.test(text) ? BigInt(text.replace(/^\+/, "")) : undefined;
}

function invalid({ name }: FlagSpec, text: string, reason: string): FlagError {
  return new FlagError(`invalid value ${JSON.stringify(text)} for flag -${name}: ${reason}`);
}

/** Provides typed access to parsed flags. */
export class FlagSet {
  readonly rest: readonly string[];
  readonly values: ReadonlyMap<string, FlagValue>;
  /** Whether an empty token file is an error, rather than a warning. */
  readonly refusesEmptyToken: boolean;

  constructor({ values, rest }: ParsedFlags, refusesEmptyToken = false) {
    this.refusesEmptyToken = refusesEmptyToken;
    this.values = values;
    this.rest = rest;
  }

  string(name: string, fallback = ""): string {
    const value = this.values.get(name);
    return typeof value === "string" ? value : fallback;
  }

  /** Returns the values of a repeatable flag, in command-line order. */
  strings(name: string): readonly string[] {
    const value = this.values.get(name);
    return typeof value === "object" ? value : [];
  }

  /** Returns the names and values of a repeatable flag that has `isPair`. */
  pairs(name: string): readonly (readonly string[])[] {
    return this.strings(name).map((text) => text.split(/=(.*)/s, 2));
  }

  bool(name: string, fallback = false): boolean {
    const value = this.values.get(name);
    return typeof value === "boolean" ? value : fallback;
  }

  int(name: string, fallback: number): number {
    const value = this.values.get(name);
    return typeof value === "number" ? value : fallback;
  }

  /**
   * Returns the value of a `uint` or `duration` (nanoseconds) flag, or `undefined` if it is not
   * set.
   */
  big(name: string): bigint | undefined {
    const value = this.values.get(name);
    return typeof value === "bigint" ? value : undefined;
  }

  /** Returns the value of any numeric flag as a JSON number, or `undefined` if it is not set. */
  number(name: string): number | undefined {
    return this.has(name) ? Number(this.values.get(name)) : undefined;
  }

  has(name: string): boolean {
    return this.values.has(name);
  }

  /** Returns a copy in which a flag is not set. */
  without(name: string): FlagSet {
    const values = new Map([...this.values].filter(([key]) => key !== name));
    return new FlagSet({ values, rest: this.rest }, this.refusesEmptyToken);
  }
}
