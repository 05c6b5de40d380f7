import { type Alias, type Document, isAlias, isMap, isScalar, isSeq, LineCounter, type ParsedNode, parseDocument, Scalar, visit, type YAMLMap } from "yaml";
import type { Environment } from "../../../api/client/index.ts";
import { MAX_VALUES } from "./limits.ts";
import { composeFault, type Place, type Value } from "./values.ts";
import { withVariables } from "./variables.ts";

/** What YAML takes for nothing when it stands without quotes. */
const EMPTY = new Set(["", "~", "null", "Null", "NULL"]);

/** Reads YAML or JSON, and fills in variables. Throws a `BadRequestError` with file and line. */
export function readDocument(file: string, text: string, env: Environment): Value {
  try {
    return read(file, text, env);
  } catch (error) {
    if (error instanceof RangeError) throw composeFault({ file, line: 1, path: "" }, "the file nests too deeply"); // the stack has no room for it
    throw error;
  }
}

function read(file: string, text: string, env: Environment): Value {
  const lines = new LineCounter();
  const document = parseDocument(text, { schema: "failsafe", lineCounter: lines, prettyErrors: false, uniqueKeys: false });
  const [fault] = document.errors;
  if (fault?.message.includes("call stack") === true) throw new RangeError(fault.message);
  if (fault !== undefined) throw composeFault({ file, line: lines.linePos(fault.pos[0]).line, path: "" }, fault.message);
  return new Reading(file, document, lines, env).value(document.contents, "");
}

class Reading {
  readonly #file: string;
  readonly #aliasTargets = new Map<Alias, unknown>();
  readonly #lines: LineCounter;
  readonly #env: Environment;
  /** References can make much out of little. */
  #left = MAX_VALUES;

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

  value(node: unknown, path: string, line = 1): Value {
    const at = this.#place(node, path, line);
    if (--this.#left < 0) throw composeFault(at, `the file has more than ${MAX_VALUES} values`);
    if (isAlias(node)) return this.value(this.#aliasTargets.get(node), path, at.line);
    if (isMap(node)) return { at, kind: "map", entries: this.#entries(node, at) };
    if (isSeq(node)) return { at, kind: "list", items: node.items.map((item, index) => this.value(item, `${path}.${index}`, at.line)) };
    if (!isScalar(node) || (node.type === Scalar.PLAIN && EMPTY.has(String(node.value)))) return { at, kind: "empty" };
    return { at, kind: "text", text: this.#filledIn(String(node.value), at) };
  }

  #entries(map: YAMLMap, at: Place): Map<string, Value> {
    const own = new Map<string, Value>();
    const merged = new Map<string, Value>();
    for (const { key, value } of map.items) {
      const name = isScalar(key) ? String(key.value) : "";
      const inner = at.path === "" ? name : `${at.path}.${name}`;
      const line = this.#place(key, inner, at.line).line;
      // x-… is for whoever wrote it: other parts refer to it, and get the variables filled in there
      if (at.path === "" && name.startsWith("x-")) continue;
      const read = this.value(value, name === "<<" ? at.path : inner, line);
      if (name !== "<<") own.set(name, { ...read, at: { ...read.at, line } });
      else for (const [other, taken] of this.#taken(read)) if (!merged.has(other)) merged.set(other, taken);
    }
    return new Map([...merged, ...own]);
  }

  /** What `<<` takes over: a mapping, or the first of several that has a key. */
  #taken(value: Value): readonly (readonly [string, Value])[] {
    if (value.kind === "map") return [...value.entries];
    if (value.kind === "list") return value.items.flatMap((item) => this.#taken(item));
    throw composeFault(value.at, "<< takes over a mapping");
  }

  #place(node: unknown, path: string, line: number): Place {
    const begin = (node as ParsedNode | undefined)?.range?.[0];
    return { file: this.#file, path, line: begin === undefined ? line : this.#lines.linePos(begin).line };
  }

  #filledIn(text: string, at: Place): string {
    try {
      return withVariables(text, this.#env);
    } catch (error) {
      throw composeFault(at, error instanceof Error ? error.message : String(error));
    }
  }
}
