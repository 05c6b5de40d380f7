import { UNORDERED } from "../replay/compare.ts";
import type { Failure } from "../replay/http.ts";
import { isObject, type JsonObject, tryParseJson } from "../replay/json.ts";
import { hasMarker, mark } from "../replay/symbols.ts";
import type { Result, Step } from "./scenario.ts";

const COMPARED_HEADERS = [
  "content-type",
  "api-version",
  "docker-experimental",
  "ostype",
  "location",
];
const AGE =
  "(?:less than a second|about a minute|about an hour|\\d+ (?:second|minute|hour|day|week|month|year)s?)";
const IP_ADDRESS = "\\d{1,3}(?:\\.\\d{1,3}){3}";

/** Patterns that match values that vary between runs. Earlier patterns take precedence. */
const VOLATILE_PATTERNS = {
  pem: "-----BEGIN [A-Z ]+-----[\\s\\S]*?-----END [A-Z ]+-----\\n?",
  publicKey: "MFkwEwYHKoZIzj0[\\w+/]+=*",
  joinToken: "SWMTKN-1-[0-9a-z]{50}-[0-9a-z]{25}(?![0-9a-z])",
  unlockKey: "SWMKEY-1-[\\w+/]{43}=?",
  time: "\\b\\d{4}-\\d\\d-\\d\\d(?:T[\\d:]{8}(?:\\.\\d+)?(?:Z|[+-]\\d\\d:\\d\\d)| [\\d:]{8}(?:\\.\\d+)? [+-]\\d{4} \\w+)",
  mac: "(?<![0-9a-f:])(?:[0-9a-f]{2}:){5}[0-9a-f]{2}(?![0-9a-f:])",
  address: `(?<![\\d.])${IP_ADDRESS}(?:/\\d{1,2})?(?![\\d.]*\\d)`,
  age: `\\b${AGE}(?= ago)|(?<=\\bUp )${AGE}`,
  id: "(?<![0-9a-z])(?:[0-9a-f]{64}|[0-9a-z]{25}|[0-9a-z]{12})(?![0-9a-z])",
};
const VOLATILE = new RegExp(
  Object.entries(VOLATILE_PATTERNS)
    .map(([name, pattern]) => `(?<${name}>${pattern})`)
    .join("|"),
  "gi",
);

export interface NormalizerOptions {
  /**
   * Maps strings that are specific to this run, such as the kernel version, to their placeholders.
   */
  readonly replacements: ReadonlyMap<string, string>;
  readonly hostNamesByAddress: ReadonlyMap<string, string>;
  /** The scenario's source text. Addresses and IDs that appear in it are not normalized. */
  readonly scenarioText: string;
}

/**
 * Normalizes Docker's output by replacing the values that vary between runs, such as IDs and
 * timestamps.
 */
export class Normalizer {
  readonly #options: NormalizerOptions;
  readonly #literals: ReadonlySet<string>;
  /** The first 12 characters of every ID seen so far. */
  readonly #knownIds = new Set<string>();

  constructor(options: NormalizerOptions) {
    this.#options = options;
    this.#literals = new Set(
      options.scenarioText.match(new RegExp(`${IP_ADDRESS}(?:/\\d{1,2})?|[0-9a-z]{12,64}`, "g")),
    );
  }

  observe(step: Step, result: Result | Failure): JsonObject {
    if ("error" in result) return { error: this.#text(result.error) };
    if ("exit" in result) {
      const err =
        result.err === "" ? {} : { err: this.#output(result.err, { mask: step.mask ?? {} }) };
      return { exit: result.exit, out: this.#output(result.out, step), ...err };
    }
    const headers = COMPARED_HEADERS.filter((name) => name in result.headers).map((name) => [
      name,
      this.#text(String(result.headers[name])),
    ]);
    const head = {
      status: result.status,
      ...(headers.length > 0 ? { headers: Object.fromEntries(headers) } : {}),
    };
    if (result.json !== undefined)
      return { ...head, json: this.#json(pickPaths(result.json, step.pick), step) };
    return { ...head, text: result.text === "" ? "" : this.#output(result.text, step) };
  }

  /**
   * Parses and normalizes command output. JSON is decoded, a table is split into rows, and other
   * text is split into lines.
   */
  #output(text: string, step: Step): unknown {
    if (text === "") return [];
    if (/^\s*[[{"]/.test(text)) {
      const json = tryParseJson(text);
      if (json !== undefined) return { json: this.#json(pickPaths(json, step.pick), step) };
      const documents = text
        .trim()
        .split("\n")
        .map((line) => tryParseJson(line));
      if (!documents.includes(undefined))
        return {
          "json lines": this.#json(
            documents.map((item) => pickPaths(item, step.pick)),
            step,
          ),
        };
    }
    const lines = text
      .replace(/\n$/, "")
      .split("\n")
      .map((line) => line.trimEnd());
    const [heading = ""] = lines;
    const isTable = /^[A-Z][A-Z %/]*$/.test(heading) && /\S {2,}\S|^(ID|NAME)$/.test(heading);
    return isTable ? this.#table(lines, step) : this.#lines(lines, step);
  }

  #table([heading = "", ...lines]: readonly string[], step: Step): unknown {
    const columns = [...heading.matchAll(/\S+(?: \S+)*/g)];
    const rows = lines.map((line) => {
      const cells = columns.map(({ 0: name, index }, at) => {
        const cell = line.slice(index, columns[at + 1]?.index).trim();
        return cell !== "" && step.mask?.[name] !== undefined
          ? "<any>"
          : this.#text(cell, name.endsWith("ID"));
      });
      return cells.join(" | ");
    });
    const names = columns.map(([name]) => name).join(" | ");
    return step.sort ? [names, { [UNORDERED]: rows }] : [names, ...rows];
  }

  #lines(raw: readonly string[], step: Step): unknown {
    const masked = keepFinalProgress(raw).map((line) => {
      const field = Object.keys(step.mask ?? {}).find((name) => line.trim().startsWith(`${name}:`));
      return field === undefined ? line : `${line.slice(0, line.indexOf(field))}${field}: <any>`;
    });
    // Normalize all lines together, because a certificate spans several lines.
    const text = this.#text(
      masked.join("\n").replace(/(\n CPUs:\s+)\d+(\n Memory:\s+)\S+/g, "$1<machine>$2<machine>"),
    );
    const lines = text
      .split("\n")
      .map((line) => (/^([0-9a-z]{12}|[0-9a-z]{25})$/.test(line) ? this.#text(line, true) : line));
    return step.sort ? { [UNORDERED]: lines } : lines;
  }

  /**
   * Normalizes a JSON value. `ownerId` is the ID of the object that contains the `Version` field.
   */
  #json(value: unknown, step: Step, path = "", ownerId = ""): unknown {
    const pathEndsWith = (suffix: string): boolean => `.${path}`.endsWith(`.${suffix}`);
    const field = path.slice(path.lastIndexOf(".") + 1);
    if (value !== null && Object.keys(step.mask ?? {}).some(pathEndsWith))
      return `<any:${Array.isArray(value) ? "list" : typeof value}>`;
    if (typeof value === "string") return this.#text(value, /id$/i.test(field));
    if (typeof value === "number") {
      if (pathEndsWith("Version.Index")) return mark("ver", `${ownerId.slice(0, 12)}:${value}`);
      const isCapacity = [
        "Description.Resources.NanoCPUs",
        "Description.Resources.MemoryBytes",
      ].some(pathEndsWith);
      return isCapacity || (/^([Pp]id|PID|time|timeNano)$/.test(field) && value > 0)
        ? "<any:number>"
        : value;
    }
    if (Array.isArray(value)) {
      const items = value.map((item) => this.#json(item, step, path));
      const isUnordered = path === "" ? step.sort === true : [step.sort].flat().includes(field);
      return isUnordered ? { [UNORDERED]: items } : items;
    }
    if (!isObject(value)) return value;

    const fields = Object.entries(value).map(([key, item]) => {
      const owner = field === "Version" ? ownerId : String(value["ID"] ?? "");
      return {
        Key: this.#text(key),
        Value: this.#json(item, step, path === "" ? key : `${path}.${key}`, owner),
      };
    });
    // Placeholders can match values but not object keys. Convert entries that are keyed by an ID or
    // address to a list of key-value pairs.
    const volatile = fields.filter(({ Key }) => hasMarker(Key));
    const stable = Object.fromEntries(
      fields.filter(({ Key }) => !hasMarker(Key)).map(({ Key, Value }) => [Key, Value]),
    );
    return volatile.length === 0 ? stable : { ...stable, "<keys>": { [UNORDERED]: volatile } };
  }

  /**
   * Normalizes a string. Set `isId` if the string is known to be an ID, even though it may look
   * like a word.
   */
  #text(raw: string, isId = false): string {
    let text = raw;
    for (const [fixed, placeholder] of this.#options.replacements)
      text = text.replaceAll(fixed, placeholder);
    text = text.replace(/(?<=by the following services?: )[\w-]+(?:, [\w-]+)+/g, (names) =>
      names.split(", ").sort().join(", "),
    );
    // The docker CLI prints `{{.Name}} {{.Labels}}` in the random order of a Go map.
    text = text.replace(/(?<=^\w+ )[a-z]+=[a-z\d]*(?:,[a-z]+=[a-z\d]*)+$/, (labels) =>
      labels.split(",").sort().join(","),
    );
    // The docker CLI prints no line break between an ID and the error that follows, so insert a
    // space.
    text = text.replace(/([0-9a-z]{25})(?=Failed to )/g, "$1 ");
    return text.replace(VOLATILE, (match: string, ...rest: unknown[]) => {
      const groups = rest.at(-1) as JsonObject;
      const kind = Object.keys(groups).find((name) => groups[name] !== undefined);
      if (kind === "id") return this.#id(match, isId);
      if (kind === "address") return this.#address(match);
      if (kind === "joinToken")
        return `SWMTKN-1-${mark("digest", match.slice(9, 59))}-${mark("secret", match.slice(60))}`;
      if (kind === "unlockKey") return `SWMKEY-1-${mark("key", match.slice(9))}`;
      if (kind === "time" && match.startsWith("0001-01-01")) return match;
      return kind === "publicKey" ? "<public key>" : `<${kind}>`;
    });
  }

  #address(text: string): string {
    const address = text.replace(/\/.*/, "");
    const prefixLength = text.slice(address.length);
    const host = this.#options.hostNamesByAddress.get(address);
    if (host !== undefined) return `<ip:${host}>${prefixLength}`;
    const isFixed =
      this.#literals.has(text) ||
      this.#literals.has(address) ||
      /^(0|127|255)\.|\.0\.0\.0\/8$/.test(text);
    return isFixed ? text : mark("addr", address) + prefixLength;
  }

  #id(text: string, isId: boolean): string {
    const short = text.slice(0, 12);
    // Only a short ID can be mistaken for a word. A full one may lack digits by chance.
    const looksLikeId =
      isId ||
      text !== short ||
      this.#knownIds.has(short) ||
      (/\d/.test(text) && /[a-z]/.test(text));
    if (!looksLikeId || this.#literals.has(text) || /[A-Z]/.test(text)) return text;
    this.#knownIds.add(short);
    const kind = /^[0-9a-f]+$/.test(short) ? "hex" : "id";
    return mark(text === short ? `${kind}/12` : kind, short);
  }
}

/**
 * Returns the JSON values at one or more dotted paths. If a path reaches an array, the rest of the
 * path is applied to each element.
 */
export function pickPaths(json: unknown, paths: string | readonly string[] | undefined): unknown {
  if (paths === undefined) return json;
  if (typeof paths !== "string")
    return Object.fromEntries(paths.map((path) => [path, pickPaths(json, path)]));
  const read = (value: unknown, key: string): unknown =>
    (value as JsonObject | null)?.[key] ?? null;
  return paths
    .split(".")
    .reduce(
      (value, key) =>
        Array.isArray(value) && !/^\d+$/.test(key)
          ? value.map((item) => read(item, key))
          : read(value, key),
      json,
    );
}

/**
 * Keeps only the final version of each progress line, because the CLI reprints the line on every
 * change.
 */
function keepFinalProgress(lines: readonly string[]): readonly string[] {
  if (!lines.some((line) => line.startsWith("overall progress:"))) return lines;
  const latest = new Map<string, string>();
  for (const line of lines) {
    const key = /^(overall progress|verify|\S{1,25}(?=:\s))/.exec(line)?.[0] ?? line;
    latest.delete(key);
    latest.set(key, line);
  }
  return [...latest.values()];
}
