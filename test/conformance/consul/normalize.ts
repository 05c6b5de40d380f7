import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import type { Failure, Response } from "../replay/http.ts";
import {
  canonicalJson,
  compareText,
  escapeRegExp,
  isObject,
  type JsonObject,
  mapValues,
  tryParseJson,
} from "../replay/json.ts";
import { erase, eraseText, mark } from "../replay/symbols.ts";
import type { Agent } from "./agents.ts";
import { AGENT_RECOVERY_TOKEN, MANAGEMENT_TOKEN, type Step } from "./scenario.ts";

const COMPARED_HEADER =
  /^(content-(type|encoding|security-policy)|x-content-type-options|vary|location|allow|x-cache|age|www-authenticate|(x-consul|access-control|x-kit)-.*)$/;
/**
 * Headers that Kvorum and current Consul send, but Consul 1.8.7 does not. They are excluded from
 * the comparison.
 */
const NEWER_HEADERS = [
  "x-consul-default-acl-policy",
  "x-consul-query-backend",
  "x-consul-results-filtered-by-acls",
];
/** The same holds for these fields of the checks in `/v1/agent/checks`. */
const NEWER_CHECK_FIELDS = ["Interval", "Timeout"];
const INDEX_FIELDS = ["CreateIndex", "ModifyIndex"];
const VERSION_FIELDS = [
  "Version",
  "version",
  "Revision",
  "build",
  "VersionPrerelease",
  "VersionMetadata",
];
const HASH_FIELDS = ["Hash", "ContentHash"];
const UUID = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;
const TIMESTAMP = /\b(?!0001-01-01)\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)/g;

/** Strings and bodies that exceed these limits are recorded as a SHA-256 digest. */
const MAX_STRING_LENGTH = 1500;
const MAX_TEXT_BODY_LENGTH = 6000;
const MAX_BINARY_BODY_BYTES = 256;

/**
 * Normalizes Consul API responses by replacing the values that vary between runs, such as IDs and
 * timestamps.
 */
export class Normalizer {
  readonly #prefix: string;
  readonly #isCluster: boolean;
  readonly #replacements: (readonly [RegExp, string])[];
  /** UUIDs that are hard-coded in the scenario. They are not normalized. */
  readonly #literals: ReadonlySet<string>;

  constructor(agents: readonly Agent[], prefix: string, scenarioSource: string) {
    this.#prefix = prefix;
    this.#isCluster = agents.length > 1;
    this.#literals = new Set([
      MANAGEMENT_TOKEN,
      AGENT_RECOVERY_TOKEN,
      ...(scenarioSource.match(UUID) ?? []),
    ]);
    this.#replacements = agents.flatMap(({ host, name, role, directory }) => [
      [
        new RegExp(`(?<![\\d.])${escapeRegExp(host)}(?![\\d.]*\\d)`, "g"),
        `<addr:${role}>`,
      ] as const,
      [new RegExp(`(?<![\\w-])${name}(?![\\w-])`, "g"), `<node:${role}>`] as const,
      [new RegExp(escapeRegExp(directory), "g"), "<dir>"] as const,
    ]);
    this.#replacements.push([new RegExp(prefix, "g"), "<p>"], [TIMESTAMP, "<time>"]);
  }

  observe(step: Step, response: Response | Failure): JsonObject {
    if ("error" in response) return { error: response.error };
    return {
      status: response.status,
      headers: this.#headers(step, response),
      ...this.#body(step, response),
    };
  }

  #headers(step: Step, response: Response): JsonObject {
    const dropped = [...NEWER_HEADERS, ...(step.drop ?? [])].map((name) => name.toLowerCase());
    const compared = Object.entries(response.headers).filter(
      ([name]) => COMPARED_HEADER.test(name) && !dropped.includes(name),
    );
    return mapValues(Object.fromEntries(compared.sort()), (raw, name) => {
      const value = [raw].flat().join(", ");
      const isNumber = /^\d+$/.test(value);
      if (name === "x-consul-index" && isNumber)
        return step.idx === "any" && value !== "0"
          ? "<any:index>"
          : String(markIndex(Number(value)));
      if (
        name === "x-consul-lastcontact" &&
        isNumber &&
        (this.#isCluster || step.contact === "any")
      )
        return "<any:ms>";
      if (name === "x-consul-contenthash") return mark("hash", value);
      return name === "age" ? "<any:seconds>" : this.#text(value);
    });
  }

  #body(step: Step, { body, headers }: Response): JsonObject {
    if (step.loose) return { body: body.length > 0 ? "<some body>" : "" };
    if (step.bodyAs === "ignore") return {};
    if (step.bodyAs === "gzip")
      return { body: body[0] === 0x1f && body[1] === 0x8b ? "<gzip data>" : "<not gzip>" };
    if (body.length === 0) return { body: "" };

    const text = body.toString();
    const isJson =
      step.bodyAs === undefined
        ? headers["content-type"]?.startsWith("application/json")
        : step.bodyAs === "json";
    const json = isJson ? tryParseJson(text, { exactIntegers: true }) : undefined;
    if (json !== undefined) {
      const format = {
        indent: /^[[{]\n( +)\S/.exec(text)?.[1]?.length ?? 0,
        newline_at_end: text.endsWith("\n"),
      };
      const selected = pickFields(this.#keepOwnItems(step, omitNewerFields(step, json)), step.pick);
      return {
        ...(step.format ? { format } : {}),
        body: step.shape ? describeShape(selected, step) : this.#json(step, selected),
      };
    }
    if (!isUtf8(body)) {
      const content =
        body.length <= MAX_BINARY_BODY_BYTES
          ? `hex ${body.toString("hex")}`
          : `sha256 ${sha256(body)}`;
      return { body: `<${body.length} bytes: ${content}>`, text: true };
    }
    const isLong = text.length > MAX_TEXT_BODY_LENGTH;
    return {
      body: isLong ? `<${text.length} characters: sha256 ${sha256(text)}>` : this.#text(text, step),
      text: true,
    };
  }

  #keepOwnItems({ mine }: Step, json: unknown): unknown {
    if (!mine) return json;
    const needles = typeof mine === "string" ? [this.#prefix, mine] : [this.#prefix];
    const isOwn = (item: unknown): boolean =>
      needles.some((needle) => JSON.stringify(item).includes(needle));
    if (Array.isArray(json)) return json.filter(isOwn);
    if (!isObject(json)) return json;
    return Object.fromEntries(
      Object.entries(json).filter(([key, item]) => key.includes(this.#prefix) || isOwn(item)),
    );
  }

  /**
   * Normalizes a JSON value. `field` is the name of the enclosing field, or `undefined` at the top
   * level.
   */
  #json(step: Step, value: unknown, field?: string, isRoot = field === undefined): unknown {
    const isIn = (fields: unknown): boolean => Array.isArray(fields) && fields.includes(field);
    if (isIn(step.mask) && value !== null)
      return `<any:${Array.isArray(value) ? "array" : typeof value}>`;
    if (typeof value === "number")
      return isIn(INDEX_FIELDS) || isIn(step.idxKeys) ? markIndex(value) : value;
    if (typeof value === "string") {
      if (isIn(VERSION_FIELDS)) return "<any:string>";
      return isIn(HASH_FIELDS) ? mark("hash", value) : this.#text(value, step);
    }
    if (Array.isArray(value)) {
      const items = value.map((item) => this.#json(step, item, field, false));
      const isUnordered =
        step.unordered === "deep" || isIn(step.unordered) || (isRoot && step.unordered === true);
      return isUnordered ? sortNormalized(items, value) : items;
    }
    if (!isObject(value)) return value;
    const fields = Object.entries(value).filter(([key]) => !step.omit?.includes(key));
    return Object.fromEntries(
      fields.map(([key, item]) => [this.#key(key, step), this.#json(step, item, key)]),
    );
  }

  #key(key: string, step: Step): string {
    const normalized = this.#text(key, step);
    return normalized.replace(/\uE000.*?\uE001/g, eraseText);
  }

  #text(raw: string, step?: Step): string {
    let text = raw;
    for (const [pattern, replacement] of [...this.#replacements, ...(step?.replace ?? [])])
      text = text.replace(pattern, replacement);
    if (text.length > MAX_STRING_LENGTH) {
      text = `<${text.length} characters, sha256 ${sha256(text).slice(0, 16)}: ${text.slice(0, 40)} ... ${text.slice(-60)}>`;
    }
    const isLiteral = (uuid: string): boolean =>
      this.#literals.has(uuid) || uuid.startsWith("00000000-0000-0000-0000-");
    return text
      .replace(UUID, (uuid) => (isLiteral(uuid) ? uuid : mark("uuid", uuid)))
      .replace(/(?<=current modify index )\d+/g, (index) => String(markIndex(Number(index))));
  }
}

/**
 * Sorts normalized items by content, ignoring run-specific values such as IDs. Ties are broken by
 * `CreateIndex`.
 */
export function sortNormalized(
  items: readonly unknown[],
  originals: readonly unknown[] = [],
): unknown[] {
  return items
    .map((item, at) => ({
      item,
      key: canonicalJson(erase(item)),
      created: lowestCreateIndex(originals[at]),
    }))
    .sort((a, b) => compareText(a.key, b.key) || a.created - b.created)
    .map(({ item }) => item);
}

function lowestCreateIndex(value: unknown): number {
  if (Array.isArray(value))
    return Math.min(Number.MAX_SAFE_INTEGER, ...value.map(lowestCreateIndex));
  const index = isObject(value) ? value["CreateIndex"] : undefined;
  return typeof index === "number" ? index : Number.MAX_SAFE_INTEGER;
}

/** Consul uses the indexes 0 and 1 to mean "no data", so these two values are not normalized. */
function markIndex(index: number): string | number {
  return Number.isInteger(index) && index > 1 ? mark("idx", index) : index;
}

function omitNewerFields(step: Step, json: unknown): unknown {
  if (!step.do?.includes("/v1/agent/checks") || !isObject(json)) return json;
  const isOlder = ([name]: readonly [string, unknown]) => !NEWER_CHECK_FIELDS.includes(name);
  return mapValues(json, (check) =>
    isObject(check) ? Object.fromEntries(Object.entries(check).filter(isOlder)) : check,
  );
}

function pickFields(json: unknown, fields: readonly string[] | undefined): unknown {
  if (fields === undefined) return json;
  const pick = (item: unknown): JsonObject =>
    Object.fromEntries(
      Object.entries(isObject(item) ? item : {}).filter(([key]) => fields.includes(key)),
    );
  if (Array.isArray(json)) return json.map(pick);
  return isObject(json) ? pick(json) : json;
}

/**
 * Returns the structure of a JSON value. Each scalar is replaced with its type name, and the items
 * of a list are merged into a single item.
 */
function describeShape(value: unknown, step: Step): unknown {
  if (Array.isArray(value))
    return value.length === 0
      ? []
      : [value.map((item) => describeShape(item, step)).reduce(mergeShapes)];
  if (!isObject(value)) return value === null ? "null" : typeof value;
  return mapValues(value, (item, key) => {
    if (!step.open?.includes(key) || item === null) return describeShape(item, step);
    if (Array.isArray(item)) return step.count ? `array of ${item.length}` : "array";
    return typeof item;
  });
}

function mergeShapes(a: unknown, b: unknown): unknown {
  if (a === undefined || b === undefined) return a ?? b;
  if (isObject(a) && isObject(b))
    return mapValues({ ...a, ...b }, (_, key) => mergeShapes(a[key], b[key]));
  if (Array.isArray(a) && Array.isArray(b))
    return a.length + b.length === 0 ? [] : [mergeShapes(a[0], b[0])];
  return [...new Set(`${a}|${b}`.split("|"))].sort().join("|");
}

function sha256(data: string | Buffer): string {
  return createHash("sha256").update(data).digest("hex");
}
