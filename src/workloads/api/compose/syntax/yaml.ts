import {
  type Alias,
  Composer,
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  Scalar,
  visit,
  type YAMLError,
  type YAMLMap,
} from "yaml";
import {
  parseWithoutStackTraces,
  parseYamlSyntax,
} from "../../../../lib/util/encoding/yaml-size.ts";
import { runAllSteps } from "../../../../lib/util/steps.ts";
import {
  createComposeError,
  type DiagnosticCollector,
  type SourceLocation,
} from "../diagnostics.ts";

/**
 * Maximum number of values in a Compose file after expanding aliases. Large files have a few
 * thousand.
 */
const MAX_EXPANDED_YAML_NODES = 100_000;

/** Changes how a value is merged with the one from an earlier file. */
export type MergeTag = "reset" | "override";

/**
 * A value in a Compose file. Scalars stay strings, because the key determines the type of a value
 * such as `22:22` or `yes`.
 */
export type YamlValue = { readonly at: SourceLocation; readonly tag?: MergeTag } & (
  | { readonly kind: "map"; readonly entries: ReadonlyMap<string, YamlValue> }
  | { readonly kind: "list"; readonly items: readonly YamlValue[] }
  | { readonly kind: "text"; readonly text: string; readonly isQuoted: boolean }
  | { readonly kind: "empty" }
);

/** Unquoted scalars that YAML treats as null. */
const NULLS = new Set(["", "~", "null", "Null", "NULL"]);
/** Patterns and fixes for common YAML typos, such as the missing space in `build:.`. */
const TYPOS = [
  {
    pattern: /^( *(?:- )?\S+:| *-)\u00a0(.*)$/,
    replacement: "$1 $2",
    problem: "a non-breaking space follows : or -",
  },
  {
    pattern: /^(\s*[A-Za-z_][\w-]*:)(\S.*)$/,
    replacement: "$1 $2",
    problem: "missing space after the colon",
  },
  {
    pattern: /^(\s*)-?("?[\d./~]\S*[^\s:])\s*$/,
    replacement: "$1- $2",
    problem: 'a list item starts with "- "',
  },
];
/** Maximum number of malformed lines to repair. Each repair requires parsing the file again. */
const MAX_REPAIRS = 10;
const MAX_REPARSED_LENGTH = 128 * 1024;

/**
 * Parses the documents of a YAML or JSON file. Recoverable errors are added to `diagnostics`.
 * Throws `ComposeError` if an error makes the rest of the file unreadable.
 */
export function parseYaml(
  file: string,
  text: string,
  diagnostics: DiagnosticCollector,
): YamlValue[] {
  return runAllSteps(parseYamlInSteps(file, text, diagnostics));
}

/** Like `parseYaml`, but yields between parts of the work. */
export function* parseYamlInSteps(
  file: string,
  text: string,
  diagnostics: DiagnosticCollector,
): Generator<void, YamlValue[]> {
  try {
    const { documents, lines } = yield* parseWithRepairs(file, text, diagnostics);
    yield;
    const reader = new TreeReader(file, lines, diagnostics);
    return documents.map((document) => reader.readDocument(document));
  } catch (error) {
    // The parser overflowed the call stack, or an alias refers to its own ancestor.
    if (error instanceof RangeError)
      throw createComposeError({ file, line: 1, path: "" }, "the file nests too deeply");
    throw error;
  }
}

function* parseWithRepairs(
  file: string,
  text: string,
  diagnostics: DiagnosticCollector,
): Generator<void, { readonly documents: readonly Document[]; readonly lines: LineCounter }> {
  const source = text.split("\n");
  for (let repairs = 0; ; repairs++) {
    const lines = new LineCounter();
    const syntax = yield* parseYamlSyntax(source.join("\n"), lines);
    // Disable the library's duplicate key check, which takes quadratic time and would reject a
    // repeated `<<`.
    const composer = new Composer({ schema: "failsafe", uniqueKeys: false });
    const documents = parseWithoutStackTraces(() => [...composer.compose(syntax)]);
    const [error] = documents.flatMap((document): readonly YAMLError[] => document.errors);
    if (error === undefined) return { documents, lines };
    if (error.code === "RESOURCE_EXHAUSTION") throw new RangeError(error.message);
    const at = { file, line: lines.linePos(error.pos[0]).line, path: "" };
    const line = source[at.line - 1] ?? "";
    const typo = TYPOS.find(({ pattern }) => pattern.test(line));
    const mayRepair = repairs < MAX_REPAIRS && (repairs + 1) * text.length <= MAX_REPARSED_LENGTH;
    if (typo === undefined || !mayRepair) throw createComposeError(at, error.message);
    const repaired = line.replace(typo.pattern, typo.replacement);
    source[at.line - 1] = repaired;
    diagnostics.error(at, `${typo.problem}; did you mean ${JSON.stringify(repaired.trim())}?`);
  }
}

class TreeReader {
  readonly #file: string;
  readonly #lines: LineCounter;
  readonly #diagnostics: DiagnosticCollector;
  readonly #aliasTargets = new Map<Alias, unknown>();
  /**
   * Number of values that may still be read. The limit is needed because aliases can expand a small
   * file exponentially.
   */
  #remaining = MAX_EXPANDED_YAML_NODES;

  constructor(file: string, lines: LineCounter, diagnostics: DiagnosticCollector) {
    this.#file = file;
    this.#lines = lines;
    this.#diagnostics = diagnostics;
  }

  readDocument(document: Document): YamlValue {
    // Alias.resolve walks the whole document on every call, so resolve all aliases in one pass.
    const anchors = new Map<string, unknown>();
    visit(document, {
      Node: (_key, node) => {
        if (isAlias(node)) this.#aliasTargets.set(node, anchors.get(node.source));
        else if (node.anchor !== undefined) anchors.set(node.anchor, node);
      },
    });
    return this.#readValue(document.contents, "", 1);
  }

  #readValue(node: unknown, path: string, line: number): YamlValue {
    const at = this.#locate(node, path, line);
    if (--this.#remaining < 0)
      throw createComposeError(at, `the file has more than ${MAX_EXPANDED_YAML_NODES} values`);
    if (isAlias(node)) {
      const target = this.#aliasTargets.get(node);
      if (target === undefined)
        throw createComposeError(at, `no anchor &${node.source} is defined before this alias`);
      return this.#readValue(target, path, at.line);
    }
    const tag = this.#readTag(node, at);
    const value = this.#readContent(node, at);
    return tag === undefined ? value : { ...value, tag };
  }

  #readContent(node: unknown, at: SourceLocation): YamlValue {
    if (isMap(node)) return { at, kind: "map", entries: this.#readEntries(node, at) };
    if (isSeq(node)) {
      const items = node.items.map((item, index) =>
        this.#readValue(item, `${at.path}.${index}`, at.line),
      );
      return { at, kind: "list", items };
    }
    if (!isScalar(node)) return { at, kind: "empty" };
    const text = String(node.value ?? "");
    const isQuoted = node.type !== Scalar.PLAIN || node.tag === "tag:yaml.org,2002:str";
    if (!isQuoted && NULLS.has(text)) return { at, kind: "empty" };
    const isBoolean = !isQuoted && /^(True|TRUE|False|FALSE)$/.test(text);
    return { at, kind: "text", text: isBoolean ? text.toLowerCase() : text, isQuoted };
  }

  #readTag(node: unknown, at: SourceLocation): MergeTag | undefined {
    const tag = isNode(node) ? node.tag : undefined;
    if (tag === "!reset") return "reset";
    if (tag === "!override") return "override";
    if (tag !== undefined && /^!./.test(tag))
      this.#diagnostics.warn(at, `the tag ${tag} is ignored; use !reset or !override`);
    return undefined;
  }

  #readEntries(map: YAMLMap, at: SourceLocation): Map<string, YamlValue> {
    const own = new Map<string, YamlValue>();
    const merged = new Map<string, YamlValue>();
    for (const { key, value } of map.items) {
      const keyValue = this.#readValue(key, at.path, at.line);
      if (keyValue.kind !== "text") throw createComposeError(keyValue.at, "a key must be a string");
      const name = isScalar(key) ? String(key.value) : keyValue.text;
      const { line } = keyValue.at;
      if (name === "<<") {
        for (const [other, entry] of listMergedEntries(this.#readValue(value, at.path, line)))
          if (!merged.has(other)) merged.set(other, entry);
        continue;
      }
      const entry = this.#readValue(value, at.path === "" ? name : `${at.path}.${name}`, line);
      const entryAt = { ...entry.at, line };
      const earlier = own.get(name);
      if (earlier === undefined) own.set(name, { ...entry, at: entryAt });
      else
        this.#diagnostics.error(entryAt, `the key is already defined on line ${earlier.at.line}`);
    }
    return new Map([...merged, ...own]);
  }

  #locate(node: unknown, path: string, fallbackLine: number): SourceLocation {
    const offset = isNode(node) ? node.range?.[0] : undefined;
    const line = offset === undefined ? fallbackLine : this.#lines.linePos(offset).line;
    return { file: this.#file, line, path };
  }
}

/** Returns the entries that a `<<` key merges from a mapping or a list of mappings. */
function listMergedEntries(value: YamlValue): readonly (readonly [string, YamlValue])[] {
  if (value.kind === "map") return [...value.entries];
  if (value.kind === "list") return value.items.flatMap(listMergedEntries);
  throw createComposeError(value.at, "the value of << must be a mapping");
}

/** Converts a value to plain strings, arrays and objects. */
export function toPlainValue(value: YamlValue): unknown {
  switch (value.kind) {
    case "map":
      return Object.fromEntries([...value.entries].map(([key, each]) => [key, toPlainValue(each)]));
    case "list":
      return value.items.map(toPlainValue);
    case "text":
      return !value.isQuoted && /^(true|false)$/.test(value.text)
        ? value.text === "true"
        : value.text;
    case "empty":
      return null;
  }
}
