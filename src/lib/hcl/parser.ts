import type { JsonValue } from "../util/json.ts";
import { runAllSteps } from "../util/steps.ts";
import { HclError, Lexer, type Token } from "./lexer.ts";
import { MAX_HCL_DEPTH } from "./limits.ts";

type Tree = { [key: string]: JsonValue };

const ITEMS_PER_STEP = 256;

/**
 * Parses HCL version 1 (as accepted by Consul 1.8, including JSON) into plain values. Every block
 * or object value becomes a list of objects, because blocks can repeat. Labels, as in `service
 * "web" {…}`, become nested objects. For duplicate attributes, the last wins. Throws `HclError`
 * with the line and column.
 */
export function parseHcl(text: string): JsonValue {
  return runAllSteps(parseHclInSteps(text));
}

/** Like `parseHcl`, but yields regularly. */
export function* parseHclInSteps(text: string): Generator<void, JsonValue> {
  return yield* new Parser(new Lexer(text)).file();
}

class Parser {
  readonly #lexer: Lexer;
  readonly #blockLists = new Set<unknown>();
  #next: Token;
  #itemCount = 0;

  constructor(lexer: Lexer) {
    this.#lexer = lexer;
    this.#next = lexer.next();
  }

  *file(): Generator<void, JsonValue> {
    if (this.#peek().kind === "{") {
      const whole = yield* this.#object(0);
      this.#expectEnd();
      return whole;
    }
    return yield* this.#items("end", 0);
  }

  /** Counts a parsed item, and returns true if the parser should now yield. */
  #countItem(): boolean {
    return ++this.#itemCount % ITEMS_PER_STEP === 0;
  }

  #peek(): Token {
    return this.#next;
  }

  #take(): Token {
    const token = this.#peek();
    this.#next = this.#lexer.next();
    return token;
  }

  *#items(end: "end" | "}", depth: number): Generator<void, Tree> {
    const tree: Tree = {};
    for (;;) {
      if (this.#countItem()) yield;
      const token = this.#peek();
      if (token.kind === end) return tree;
      if (token.kind === "end")
        throw new HclError(token, "object expected closing RBRACE got: EOF");
      if (token.kind === ",") {
        this.#take();
        continue;
      }
      yield* this.#item(tree, depth);
    }
  }

  *#item(tree: Tree, depth: number): Generator<void, void> {
    const names = yield* this.#names();
    const token = this.#peek();
    const first = names[0];
    if (first === undefined) throw new HclError(token, "no object keys found!");
    if (token.kind === "{") {
      if (depth + names.length > MAX_HCL_DEPTH)
        throw new HclError(first, `nested deeper than ${MAX_HCL_DEPTH} levels`);
      const block = names
        .slice(1)
        .reduceRight<JsonValue>(
          (inner, name) => ({ [name.text]: [inner] }),
          yield* this.#object(depth + 1),
        );
      add(tree, first.text, [block], this.#blockLists);
      return;
    }
    if ((token.kind !== "=" && token.kind !== ":") || names.length > 1) {
      const text = names.map((name) => name.raw).join(" ");
      throw new HclError(
        token.kind === "end" ? (names.at(-1) ?? token) : token,
        `key '${text}' expected start of object ('{') or assignment ('=')`,
      );
    }
    this.#take();
    add(tree, first.text, yield* this.#value(depth + 1), this.#blockLists);
  }

  *#names(): Generator<void, Token[]> {
    const names: Token[] = [];
    while (
      this.#peek().kind === "identifier" ||
      this.#peek().kind === "string" ||
      this.#peek().kind === "bool"
    ) {
      names.push(this.#take());
      if (this.#countItem()) yield;
    }
    return names;
  }

  *#value(depth: number): Generator<void, JsonValue> {
    const token = this.#peek();
    if (token.kind === "{") return [yield* this.#object(depth)];
    if (token.kind === "[") return yield* this.#list(depth);
    this.#take();
    if (token.kind === "string" || token.kind === "heredoc") return token.text;
    if (token.kind === "number")
      return Number(token.text.startsWith("-0x") ? -Number(token.text.slice(1)) : token.text);
    if (token.kind === "bool") return token.text === "true";
    throw new HclError(
      token,
      `Unknown token: ${token.line}:${token.column} ${getTokenName(token)} ${token.raw}`,
    );
  }

  *#object(depth: number): Generator<void, JsonValue> {
    const open = this.#take();
    if (depth > MAX_HCL_DEPTH)
      throw new HclError(open, `nested deeper than ${MAX_HCL_DEPTH} levels`);
    const tree = yield* this.#items("}", depth);
    this.#take();
    return tree;
  }

  *#list(depth: number): Generator<void, JsonValue> {
    const open = this.#take();
    if (depth > MAX_HCL_DEPTH)
      throw new HclError(open, `nested deeper than ${MAX_HCL_DEPTH} levels`);
    const out: JsonValue[] = [];
    for (;;) {
      if (this.#countItem()) yield;
      if (this.#peek().kind === "]") break;
      out.push(...asItems(yield* this.#value(depth + 1)));
      const token = this.#peek();
      if (token.kind === ",") this.#take();
      else if (token.kind !== "]")
        throw new HclError(
          token,
          `error parsing list, expected comma or list end, got: ${getTokenName(token)}`,
        );
    }
    this.#take();
    return out;
  }

  #expectEnd(): void {
    const token = this.#peek();
    if (token.kind !== "end")
      throw new HclError(token, `expected the end of the file, got: ${getTokenName(token)}`);
  }
}

/**
 * Returns the items to add to a list for one parsed value. The parser wraps each object in a
 * single-element list, so objects are unwrapped here to avoid a nested list.
 */
function asItems(value: JsonValue): readonly JsonValue[] {
  return Array.isArray(value) &&
    value.length === 1 &&
    typeof value[0] === "object" &&
    !Array.isArray(value[0])
    ? value
    : [value];
}

/** Sets a member. `blockLists` remembers the lists that are known to hold only blocks. */
function add(tree: Tree, name: string, value: JsonValue, blockLists: Set<unknown>): void {
  const before = Object.hasOwn(tree, name) ? tree[name] : undefined;
  if (isBlocks(value) && (blockLists.has(before) || isBlocks(before))) {
    blockLists.add(before);
    // Append in place, because copying the list for each block would take quadratic time.
    for (const block of value) (before as JsonValue[]).push(block);
  } else if (name === "__proto__")
    Object.defineProperty(tree, name, {
      value,
      enumerable: true,
      writable: true,
      configurable: true,
    });
  else tree[name] = value;
}

function isBlocks(value: JsonValue | undefined): value is readonly JsonValue[] {
  return (
    Array.isArray(value) &&
    value.length > 0 &&
    value.every((item) => typeof item === "object" && item !== null && !Array.isArray(item))
  );
}

function getTokenName(token: Token): string {
  const names: Partial<Record<Token["kind"], string>> = {
    identifier: "IDENT",
    string: "STRING",
    heredoc: "HEREDOC",
    number: "NUMBER",
    bool: "BOOL",
    end: "EOF",
    "{": "LBRACE",
    "}": "RBRACE",
    "[": "LBRACK",
    "]": "RBRACK",
    "=": "ASSIGN",
    ",": "COMMA",
  };
  return names[token.kind] ?? token.kind;
}
