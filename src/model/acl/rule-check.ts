// Finds rules that are valid for Consul, but do not match what they appear to match.
import { parseHclInSteps } from "../../lib/hcl/index.ts";
import { findClosestWord } from "../../lib/util/closest-word.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import { forEachInSteps } from "../../lib/util/steps.ts";
import {
  isGlobalResource,
  KEYWORDS,
  NAMED_RESOURCES,
  type NamedRule,
  parseAclRulesInSteps,
  toBlocks,
} from "./rules.ts";

export interface RuleMistake {
  /**
   * `keyword`: the parser ignores or refuses this part of the text. `name`: the rule applies, but only to a
   * name that is spelled exactly so, which a policy's author rarely means.
   */
  readonly kind: "keyword" | "name";
  /** Names the rule and the fix. */
  readonly message: string;
  /** Set for a `write` rule. It restricts nothing, so its failure to match exposes nothing. */
  readonly isGrant?: boolean;
}

/** Rules of current Consul for features that Kvorum lacks. Ignoring them exposes nothing. */
const UNUSED_KEYWORDS: readonly string[] = ["identity", "identity_prefix", "peering"];
const MAX_LISTED_MISTAKES = 20;

/** Returns the mistakes in a policy's rules, or none if the text is not valid HCL or JSON. */
export function* findRuleMistakes(text: string): Generator<void, readonly RuleMistake[]> {
  if (text.trim() === "") return [];
  const mistakes: RuleMistake[] = [];
  let tree: JsonObject;
  let named: readonly NamedRule[];
  try {
    tree = asJsonObject(yield* parseHclInSteps(text));
    // The parser refuses these too, but with Consul's message, which shows a Go struct.
    yield* forEachInSteps(listInvalidLevels(tree), (message) => {
      if (message !== undefined) mistakes.push({ kind: "keyword", message });
    });
    ({ named } = yield* parseAclRulesInSteps(text));
  } catch (error) {
    if (error instanceof KvorumError) return mistakes;
    throw error;
  }
  yield* forEachInSteps(listIgnoredParts(tree), (message) => {
    if (message !== undefined) mistakes.push({ kind: "keyword", message });
  });
  const prefixes = new Set(
    named.flatMap(({ resource, name, isPrefix }) => (isPrefix ? `${resource} ${name}` : [])),
  );
  yield* forEachInSteps(named, (rule) => {
    const message = describeNameMistake(rule, prefixes);
    if (message !== undefined)
      mistakes.push({ kind: "name", message, isGrant: rule.access === "write" });
  });
  return mistakes;
}

/** Formats mistakes as an error message, with one line for each of the first ones. */
export function formatRuleMistakes(mistakes: readonly RuleMistake[]): string {
  const lines = mistakes.slice(0, MAX_LISTED_MISTAKES).map(({ message }) => `  ${message}`);
  if (mistakes.length > lines.length)
    lines.push(`  ... and ${mistakes.length - lines.length} more`);
  return ["These rules would not match what they appear to:", ...lines].join("\n");
}

/** Yields a message for each misspelled access level, and `undefined` for the other rules. */
function* listInvalidLevels(tree: JsonObject): Generator<string | undefined> {
  for (const [spelling, value] of Object.entries(tree)) {
    const keyword = spelling.toLowerCase();
    if (!KEYWORDS.has(keyword)) continue;
    if (isGlobalResource(keyword)) yield describeInvalidLevel(keyword, value, false);
    for (const [name, bodies] of toBlocks(value).flatMap((block) => Object.entries(block)))
      for (const [field, level] of toBlocks(bodies).flatMap((body) => Object.entries(body))) {
        const rule = `${keyword} ${JSON.stringify(name)}`;
        if (/^(policy|intentions)$/i.test(field))
          yield describeInvalidLevel(rule, level, /^key(_prefix)?$/.test(keyword));
      }
  }
}

function describeInvalidLevel(
  rule: string,
  level: JsonValue | undefined,
  allowsList: boolean,
): string | undefined {
  const levels = allowsList ? ["read", "list", "write"] : ["read", "write"];
  if (typeof level !== "string" || ["", "deny", ...levels].includes(level.toLowerCase()))
    return undefined;
  return `${rule}: ${JSON.stringify(level)} is not an access level. Use ${levels.join(", ")} or deny`;
}

/** Yields a message for each part that the parser ignores, and `undefined` for the other rules. */
function* listIgnoredParts(tree: JsonObject): Generator<string | undefined> {
  for (const [spelling, value] of Object.entries(tree)) {
    const keyword = spelling.toLowerCase();
    const resource = NAMED_RESOURCES.find((each) => [each, `${each}_prefix`].includes(keyword));
    if (keyword === "namespace" || keyword === "partition") {
      yield `"${spelling}" needs Consul Enterprise, so its rules are ignored. Move them out of the block`;
    } else if (!KEYWORDS.has(keyword) && !UNUSED_KEYWORDS.includes(keyword)) {
      const fix = findClosestWord(keyword, [...KEYWORDS]) ?? `one of ${[...KEYWORDS].join(", ")}`;
      yield `${JSON.stringify(spelling)} is not a kind of rule. Use ${fix}`;
    }
    if (resource === undefined) continue;
    const malformed = `${keyword} needs a name and a block. Use ${keyword} "NAME" { policy = "…" }`;
    const settings = resource === "service" ? ["policy", "intentions"] : ["policy"];
    if (!isBlock(value)) yield malformed;
    for (const [name, bodies] of toBlocks(value).flatMap((block) => Object.entries(block))) {
      const fields = toBlocks(bodies).flatMap((body) => Object.keys(body));
      const unknown = fields.find((field) => !settings.includes(field.toLowerCase()));
      if (!isBlock(bodies)) yield malformed;
      else if (unknown === undefined) yield undefined;
      else
        yield `${keyword} ${JSON.stringify(name)} has the unknown setting ${JSON.stringify(unknown)}. Use only ${settings.join(" and ")}`;
    }
  }
}

function isBlock(value: JsonValue | undefined): boolean {
  return toBlocks(value).length === (Array.isArray(value) ? value.length : 1);
}

function describeNameMistake(rule: NamedRule, prefixes: ReadonlySet<string>): string | undefined {
  const { resource, name, isPrefix } = rule;
  const format = (ruleName: string, asPrefix: boolean): string =>
    `${resource}${asPrefix ? "_prefix" : ""} ${JSON.stringify(ruleName)}`;
  const head = format(name, isPrefix);
  if (name !== name.trim())
    return `${head}: the space is a part of the name. Use ${format(name.trim(), isPrefix)}`;
  const [variable] = /\$\{[^}]*\}/.exec(name) ?? [];
  if (variable !== undefined)
    return `${head}: ${variable} is not replaced in a policy. Write its value instead`;
  const relative = resource === "key" ? name.replace(/^\/+/, "") : name;
  const star = relative.indexOf("*");
  if (star !== -1) {
    const isAtEnd = !/[^*]/.test(relative.slice(star));
    const fix = isAtEnd
      ? `Use ${format(relative.slice(0, star), true)}`
      : "Write one rule for each name that it stands for";
    return `${head}: * is not a wildcard. ${fix}`;
  }
  const isFolder = relative === "" || (resource === "key" && relative.endsWith("/"));
  if (relative !== name)
    return `${head}: keys do not begin with a slash. Use ${format(relative, isPrefix || isFolder)}`;
  if (isPrefix || !isFolder) return undefined;
  // A listing is authorized by its folder's own name, and a query template can have an empty name.
  // Beside a prefix rule for the same folder, an exact rule is a deliberate exception.
  const isDeliberate =
    resource === "query" || rule.access === "list" || prefixes.has(`${resource} ${name}`);
  if (isDeliberate) return undefined;
  return `${head} matches only that exact name, and nothing under it. Use ${format(name, true)}`;
}
