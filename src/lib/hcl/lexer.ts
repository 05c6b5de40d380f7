import { GO_UNESCAPES } from "../util/encoding/go-quote.ts";
import { KvorumError } from "../util/errors.ts";

/** An HCL syntax error. As in Consul, the message starts with the line and column. */
export class HclError extends KvorumError {
  override readonly name = "HclError";
  constructor(at: { readonly line: number; readonly column: number }, what: string) {
    super("config", `At ${at.line}:${at.column}: ${what}`);
  }
}

type HclTokenKind =
  | "identifier"
  | "string"
  | "heredoc"
  | "number"
  | "bool"
  | "{"
  | "}"
  | "["
  | "]"
  | "="
  | ","
  | ":"
  | "end";

export interface Token {
  readonly kind: HclTokenKind;
  /** The decoded value for strings and heredocs, otherwise the source text. */
  readonly text: string;
  readonly raw: string;
  readonly line: number;
  readonly column: number;
}

const IDENTIFIER = /[\p{L}_][\p{L}\p{N}_.-]*/uy;
const NUMBER = /-?(?:0x[0-9a-fA-F]+|\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)/y;
const PLAIN_STRING_TEXT = /[^"\\${}\n]+/y;
const HEREDOC = /<<(-?)([\p{L}_][\p{L}\p{N}_]*)\r?\n/uy;

/** Tokenizes HCL version 1, skipping `#`, `//` and block comments. */
export function tokenizeHcl(text: string): Token[] {
  const lexer = new Lexer(text);
  const out: Token[] = [];
  for (;;) {
    const token = lexer.next();
    out.push(token);
    if (token.kind === "end") return out;
  }
}

/** Produces one token at a time. At the end of the text, it keeps returning `end`. */
export class Lexer {
  readonly #text: string;
  #at = 0;
  #line = 1;
  #lineStart = 0;

  constructor(text: string) {
    // Stored ACL rules may begin with a byte order mark, because they arrive inside JSON.
    this.#text = text.startsWith("\ufeff") ? text.slice(1) : text;
  }

  next(): Token {
    this.#skipWhitespace();
    const position = { line: this.#line, column: this.#at - this.#lineStart + 1 };
    const start = this.#at;
    const make = (kind: HclTokenKind, text: string): Token => ({
      kind,
      text,
      raw: this.#text.slice(start, this.#at),
      line: position.line,
      column: position.column,
    });
    const first = this.#text[this.#at];
    if (first === undefined) return make("end", "");
    if (first === '"') return make("string", this.#string(position));
    if (first === "<") return make("heredoc", this.#heredoc(position));
    if ("{}[]=,:".includes(first)) {
      this.#at += 1;
      return make(first as HclTokenKind, first);
    }
    const number = this.#match(NUMBER);
    if (number !== undefined) return make("number", number[0]);
    const name = this.#match(IDENTIFIER);
    if (name === undefined)
      throw new HclError(position, `illegal character ${JSON.stringify(first)}`);
    return make(name[0] === "true" || name[0] === "false" ? "bool" : "identifier", name[0]);
  }

  #match(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.#at;
    const match = pattern.exec(this.#text);
    if (match === null) return undefined;
    this.#advance(match[0].length);
    return match;
  }

  #advance(count: number): void {
    for (let left = count; left > 0; left--) {
      if (this.#text[this.#at] === "\n") {
        this.#line += 1;
        this.#lineStart = this.#at + 1;
      }
      this.#at += 1;
    }
  }

  #skipWhitespace(): void {
    for (;;) {
      const char = this.#text[this.#at];
      if (char === " " || char === "\n" || char === "\t" || char === "\r") {
        this.#advance(1);
        continue;
      }
      if (char !== "#" && char !== "/") return;
      if (this.#match(/(?:#|\/\/)[^\n]*/y) !== undefined) continue;
      if (!this.#text.startsWith("/*", this.#at)) return;
      const end = this.#text.indexOf("*/", this.#at + 2);
      if (end < 0)
        throw new HclError(
          { line: this.#line, column: this.#at - this.#lineStart + 1 },
          "comment not terminated",
        );
      this.#advance(end + 2 - this.#at);
    }
  }

  /** Reads a quoted string. Preserves `${…}` interpolations verbatim, including nested quotes. */
  #string(position: { readonly line: number; readonly column: number }): string {
    this.#at += 1;
    let out = "";
    let braces = 0;
    for (;;) {
      out += this.#match(PLAIN_STRING_TEXT)?.[0] ?? "";
      const char = this.#text[this.#at];
      if (char === undefined || (char === "\n" && braces === 0))
        throw new HclError(position, "literal not terminated");
      this.#advance(1);
      if (char === '"' && braces === 0) return out;
      if (char === "$" && braces === 0 && this.#text[this.#at] === "{") {
        braces = 1;
        this.#advance(1);
        out += "${";
        continue;
      }
      if (braces > 0) braces += char === "{" ? 1 : char === "}" ? -1 : 0;
      out += char === "\\" && braces === 0 ? this.#escape(position) : char;
    }
  }

  #escape(position: { readonly line: number; readonly column: number }): string {
    const name = this.#text[this.#at] ?? "";
    const simple = GO_UNESCAPES[name];
    if (simple !== undefined) {
      this.#advance(1);
      return simple;
    }
    const code = this.#match(/u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|x([0-9a-fA-F]{2})|([0-7]{3})/y);
    if (code === undefined) throw new HclError(position, "illegal char escape");
    const point =
      code[4] === undefined
        ? Number.parseInt(code[1] ?? code[2] ?? code[3] ?? "", 16)
        : Number.parseInt(code[4], 8);
    if (point > 0x10ffff) throw new HclError(position, "illegal char escape");
    return String.fromCodePoint(point);
  }

  /**
   * Reads a `<<WORD` heredoc up to a line with only WORD. `<<-WORD` also strips common indentation.
   */
  #heredoc(position: { readonly line: number; readonly column: number }): string {
    const head = this.#match(HEREDOC);
    if (head === undefined) throw new HclError(position, "heredoc expected after <<");
    const lines: string[] = [];
    for (;;) {
      if (this.#at >= this.#text.length) throw new HclError(position, "heredoc not terminated");
      const line = this.#match(/([^\n]*)(?:\n|$)/y)?.[1] ?? "";
      if (line.trim() === head[2]) break;
      lines.push(line);
    }
    const indent =
      head[1] === "-"
        ? lines
            .filter((line) => line.trim() !== "")
            .reduce(
              (least, line) => Math.min(least, line.length - line.trimStart().length),
              Infinity,
            )
        : 0;
    return lines
      .map((line) => `${indent === 0 || indent === Infinity ? line : line.slice(indent)}\n`)
      .join("");
  }
}
