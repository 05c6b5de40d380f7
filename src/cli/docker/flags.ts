import { requireDuration } from "../../lib/util/duration.ts";
import { parseGoBool, quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import {
  FlagError,
  type FlagSpec,
  type FlagValue,
  HelpRequest,
  type ParsedFlags,
} from "../flags.ts";

/** A Docker-style flag, with a long name and an optional one-letter shorthand. */
export interface DockerFlag extends FlagSpec {
  readonly short?: string;
}

export interface FlagParserOptions {
  /**
   * Whether flags may follow positional arguments. False when the arguments are a command with its
   * own flags.
   */
  readonly interspersed: boolean;
  /** Returns what to do instead of a flag, such as `--menu`, that only Docker supports. */
  readonly findAlternative?: (flag: string) => string | undefined;
}

/**
 * Parses flags as Docker does: `--flag value`, `--flag=value`, `-f value`, `-fvalue` and combined
 * shorthands. Also accepts Consul-style long names with one dash. Throws `FlagError` with Docker's
 * message, or `HelpRequest`.
 */
export function parseDockerFlags(
  specs: readonly DockerFlag[],
  args: readonly string[],
  { interspersed, findAlternative }: FlagParserOptions,
): ParsedFlags {
  const reading = new FlagParser(specs, args);
  const { values, overriding } = reading;
  const rest: string[] = [];
  for (let word = reading.next(); word !== undefined; word = reading.next()) {
    if (word === "--")
      return { values, overriding, rest: [...rest, ...reading.remaining()], hasSeparator: true };
    const [flag = ""] = word.split("=");
    const alternative = specs.some(({ name }) => `--${name}` === flag)
      ? undefined
      : findAlternative?.(flag);
    if (alternative !== undefined) throw new FlagError(`${flag} is not supported: ${alternative}`);
    if (word.startsWith("-") && word !== "-") reading.flag(word);
    else if (interspersed) rest.push(word);
    else return { values, overriding, rest: [word, ...reading.remaining()] };
  }
  return { values, overriding, rest };
}

class FlagParser {
  readonly values = new Map<string, FlagValue>();
  readonly overriding: string[] = [];
  readonly #byName: ReadonlyMap<string, DockerFlag>;
  readonly #byLetter: ReadonlyMap<string, DockerFlag>;
  readonly #args: readonly string[];
  #at = 0;

  constructor(specs: readonly DockerFlag[], args: readonly string[]) {
    this.#args = args;
    this.#byName = new Map(specs.map((spec) => [spec.name, spec]));
    this.#byLetter = new Map(
      specs.flatMap((spec) => (spec.short === undefined ? [] : [[spec.short, spec]])),
    );
  }

  next(): string | undefined {
    return this.#args[this.#at++];
  }

  remaining(): readonly string[] {
    return this.#args.slice(this.#at);
  }

  flag(word: string): void {
    const [, dashes = "", name = "", text] = /^(--?)([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    const spec = this.#byName.get(name);
    if (spec !== undefined && (dashes === "--" || name.length > 1)) {
      this.#store(spec, text ?? (spec.kind === "bool" ? "true" : this.#value(`--${name}`)));
    } else if (name === "help" || word === "-h") throw new HelpRequest();
    else if (dashes === "--")
      throw new FlagError(name === "" ? `bad flag syntax: ${word}` : `unknown flag: --${name}`);
    else this.#parseShorthands(word);
  }

  #parseShorthands(word: string): void {
    for (let at = 1; at < word.length; at++) {
      const letter = word.charAt(at);
      const spec = this.#byLetter.get(letter);
      if (spec === undefined)
        throw new FlagError(
          `unknown shorthand flag: '${letter}' in ${at === 1 ? word : `-${word.slice(at)}`}`,
        );
      const remainder = word.slice(at + 1);
      if (spec.kind === "bool" && !remainder.startsWith("=")) {
        this.#store(spec, "true");
        continue;
      }
      this.#store(
        spec,
        remainder === ""
          ? this.#value(`'${letter}' in -${word.slice(at)}`)
          : remainder.replace(/^=/, ""),
      );
      return;
    }
  }

  #value(flag: string): string {
    const value = this.next();
    if (value === undefined) throw new FlagError(`flag needs an argument: ${flag}`);
    return value;
  }

  #store(spec: DockerFlag, text: string): void {
    const before = this.values.get(spec.name);
    if (spec.kind === "strings") {
      this.values.set(spec.name, [...(typeof before === "object" ? before : []), text]);
      return;
    }
    const value = parseValue(spec, text);
    if (before !== undefined && before !== value) this.overriding.push(spec.name);
    this.values.set(spec.name, value);
  }
}

function parseValue(spec: DockerFlag, text: string): FlagValue {
  const createSyntaxError = (parser: string): FlagError =>
    createInvalidFlagError(
      spec,
      text,
      `strconv.${parser}: parsing ${quoteGoString(text)}: invalid syntax`,
    );
  switch (spec.kind) {
    case "bool":
    case "boolValue": {
      const truth = parseGoBool(text);
      if (truth === undefined) throw createSyntaxError("ParseBool");
      return truth;
    }
    case "int":
      if (!/^[+-]?\d+$/.test(text)) throw createSyntaxError("ParseInt");
      return Number(text);
    case "uint":
      if (!/^\d+$/.test(text)) throw createSyntaxError("ParseUint");
      return BigInt(text);
    case "duration":
      return requireDuration(text, ({ message }) => createInvalidFlagError(spec, text, message));
    default:
      return text;
  }
}

/** Creates Docker's error for an invalid flag value. */
export function createInvalidFlagError(
  { name, short }: DockerFlag,
  text: string,
  reason: string,
): FlagError {
  return new FlagError(
    `invalid argument ${quoteGoString(text)} for "${short === undefined ? "" : `-${short}, `}--${name}" flag: ${reason}`,
  );
}
