import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type ParsedNode,
  parseDocument,
  Scalar,
  visit,
  type YAMLMap,
} from "yaml";
import type { Environment } from "../../../api/client/index.ts";
import { MAX_COMPOSE_VALUES } from "./limits.ts";
import { type ComposeLocation, type ComposeValue, createComposeError } from "./values.ts";
import { interpolateVariables } from "./variables.ts";

/** Unquoted scalars that YAML treats as null. */
const EMPTY = new Set(["", "~", "null", "Null", "NULL"]);

/**
 * Parses YAML or JSON and interpolates variables. Throws a `BadRequestError` with the file and
 * line.
 */
export function parseComposeDocument(file: string, text: string, env: Environment): ComposeValue {
  try {
    return read(file, text, env);
  } catch (error) {
    // The parser overflowed the call stack.
    if (error instanceof RangeError)
      throw createComposeError({ file, line: 1, path: "" }, "the file nests too deeply");
    throw error;
  }
}

function read(file: string, text: string, env: Environment): ComposeValue {
  const lines = new LineCounter();
  const document = parseDocument(text, {
    schema: "failsafe",
    lineCounter: lines,
    prettyErrors: false,
    uniqueKeys: false,
  });
  const [parseError] = document.errors;
  if (parseError?.message.includes("call stack") === true) throw new RangeError(parseError.message);
  if (parseError !== undefined)
    throw createComposeError(
      { file, line: lines.linePos(parseError.pos[0]).line, path: "" },
      parseError.message,
    );
  return new DocumentReader(file, document, lines, env).value(document.contents, "");
}

class DocumentReader {
  readonly #file: string;
  readonly #aliasTargets = new Map<Alias, unknown>();
  readonly #lines: LineCounter;
  readonly #env: Environment;
  /** Remaining value budget. Aliases can expand a small file exponentially. */
  #remaining = MAX_COMPOSE_VALUES;

  constructor(file: string, document: Document, lines: LineCounter, env: Environment) {
    this.#file = file;
    // Alias.resolve walks the whole document on every call, so resolve all aliases in one pass.
    const anchors = new Map<string, unknown>();
    visit(document, {
      Node: (_key, node) => {
        if (isAlias(node)) this.#aliasTargets.set(node, anchors.get(node.source));
        else if (node.anchor !== undefined) anchors.set(node.anchor, node);
      },
    });
    this.#lines = lines;
    this.#env = env;
  }

  value(node: unknown, path: string, line = 1): ComposeValue {
    const at = this.#locate(node, path, line);
    if (--this.#remaining < 0)
      throw createComposeError(at, `the file has more than ${MAX_COMPOSE_VALUES} values`);
    if (isAlias(node)) return this.value(this.#aliasTargets.get(node), path, at.line);
    if (isMap(node)) return { at, kind: "map", entries: this.#entries(node, at) };
    if (isSeq(node))
      return {
        at,
        kind: "list",
        items: node.items.map((item, index) => this.value(item, `${path}.${index}`, at.line)),
      };
    if (!isScalar(node) || (node.type === Scalar.PLAIN && EMPTY.has(String(node.value))))
      return { at, kind: "empty" };
    return { at, kind: "text", text: this.#interpolate(String(node.value), at) };
  }

  #entries(map: YAMLMap, at: ComposeLocation): Map<string, ComposeValue> {
    const own = new Map<string, ComposeValue>();
    const merged = new Map<string, ComposeValue>();
    for (const { key, value } of map.items) {
      const name = isScalar(key) ? String(key.value) : "";
      const inner = at.path === "" ? name : `${at.path}.${name}`;
      const line = this.#locate(key, inner, at.line).line;
      // Skip top-level `x-` extension fields. Their variables are interpolated where they are
      // referenced.
      if (at.path === "" && name.startsWith("x-")) continue;
      const read = this.value(value, name === "<<" ? at.path : inner, line);
      if (name !== "<<") own.set(name, { ...read, at: { ...read.at, line } });
      else
        for (const [other, taken] of this.#getMergedEntries(read))
          if (!merged.has(other)) merged.set(other, taken);
    }
    return new Map([...merged, ...own]);
  }

  /**
   * Returns the entries that a `<<` key merges from a mapping or a list of mappings. Earlier
   * mappings take precedence.
   */
  #getMergedEntries(value: ComposeValue): readonly (readonly [string, ComposeValue])[] {
    if (value.kind === "map") return [...value.entries];
    if (value.kind === "list") return value.items.flatMap((item) => this.#getMergedEntries(item));
    throw createComposeError(value.at, "the value of << must be a mapping");
  }

  #locate(node: unknown, path: string, line: number): ComposeLocation {
    const begin = (node as ParsedNode | undefined)?.range?.[0];
    return {
      file: this.#file,
      path,
      line: begin === undefined ? line : this.#lines.linePos(begin).line,
    };
  }

  #interpolate(text: string, at: ComposeLocation): string {
    try {
      return interpolateVariables(text, this.#env);
    } catch (error) {
      throw createComposeError(at, error instanceof Error ? error.message : String(error));
    }
  }
}
