import { parseSaturatingBigInt } from "../../lib/util/digits.ts";
import {
  type ArithmeticOperator,
  type ArithmeticTerm,
  type QueryTemplateExpression,
  TemplateEvaluationError,
  type TemplatePosition,
  TemplateSyntaxError,
} from "./expression.ts";

/** Maximum nesting of parentheses, calls and strings in a template, to prevent stack overflow. */
const MAX_TEMPLATE_DEPTH = 128;

/** Names that a template may use. */
export interface AllowedTemplateIdentifiers {
  readonly variables: ReadonlySet<string>;
  /** Names of the available functions, each of which takes one argument. */
  readonly functions: ReadonlySet<string>;
}

const INT64_MAX = 2n ** 63n - 1n;
const SPACE = /\s/;
const DIGIT = /[0-9]/;
const NAME_START = /[\p{L}_.]/u;
const NAME = /[\p{L}\p{N}_.*-]/u;
const ESCAPED: Readonly<Record<string, string>> = { n: "\n", '"': '"', "\\": "\\" };

/**
 * Parses a prepared query template in Consul 1.8.7's language (HIL as of 2016). Throws
 * `TemplateSyntaxError` for invalid syntax, or else `TemplateEvaluationError` for the first unknown
 * name.
 */
export function parseTemplate(
  text: string,
  names: AllowedTemplateIdentifiers,
): QueryTemplateExpression {
  const parser = new Parser(text, names);
  const found = parser.literal(undefined);
  if (parser.error !== undefined) throw new TemplateEvaluationError(parser.error);
  return found;
}

class Parser {
  /** The error message for the first unknown name. */
  error: string | undefined;
  readonly #chars: readonly string[];
  readonly #names: AllowedTemplateIdentifiers;
  #at = 0;
  #depth = 0;
  /** Offset up to which lines have been counted, so that each character is scanned once. */
  #counted = 0;
  #line = 1;
  #lineStart = 0;

  constructor(text: string, names: AllowedTemplateIdentifiers) {
    this.#chars = [...text];
    this.#names = names;
  }

  /**
   * Parses text with interpolations up to the closing quote, or to the end of input if `end` is
   * undefined.
   */
  literal(end: '"' | undefined): QueryTemplateExpression {
    const parts: QueryTemplateExpression[] = [];
    let text = "";
    const close = (): void => {
      if (text !== "") parts.push({ kind: "value", value: text });
      text = "";
    };
    for (;;) {
      const char = this.#chars[this.#at++];
      const next = this.#chars[this.#at];
      if (char === end) break;
      if (char === undefined) throw new TemplateSyntaxError("unterminated string");
      if (char === "$" && next === "{") {
        close();
        this.#at++;
        parts.push(this.#nested(() => this.#expression()));
        this.#expect("}");
      } else if (char === "$" && next === "$") {
        this.#at++;
        text += "$";
      } else if (
        end !== undefined &&
        char === "\\" &&
        next !== undefined &&
        ESCAPED[next] !== undefined
      ) {
        this.#at++;
        text += ESCAPED[next];
      } else {
        text += char;
      }
    }
    close();
    const [only, more] = parts;
    return only !== undefined && more === undefined ? only : { kind: "joined", parts };
  }

  #expression(): QueryTemplateExpression {
    const at = this.#position();
    const first = this.#operand();
    const rest: ArithmeticTerm[] = [];
    for (let operator = this.#operator(); operator !== undefined; operator = this.#operator())
      rest.push({ operator, operand: this.#operand() });
    return rest.length === 0 ? first : { kind: "sum", first, rest, at };
  }

  #operand(): QueryTemplateExpression {
    const at = this.#position();
    this.#skipSpace();
    const char = this.#chars[this.#at] ?? "";
    if (char === "(") {
      this.#at++;
      const inside = this.#nested(() => this.#expression());
      this.#expect(")");
      return inside;
    }
    if (char === '"') return this.#strings();
    if (DIGIT.test(char)) return this.#number();
    if (char === "-") {
      this.#at++;
      const operand = this.#nested(() => this.#operand());
      return {
        kind: "sum",
        first: { kind: "value", value: 0n },
        rest: [{ operator: "-", operand }],
        at,
      };
    }
    if (NAME_START.test(char)) return this.#identifier(at);
    throw new TemplateSyntaxError("expected a value");
  }

  /** Parses adjacent quoted strings as one concatenation. */
  #strings(): QueryTemplateExpression {
    const parts: QueryTemplateExpression[] = [];
    while (this.#chars[this.#at] === '"') {
      this.#at++;
      parts.push(this.#nested(() => this.literal('"')));
      this.#skipSpace();
    }
    const [only, more] = parts;
    return only !== undefined && more === undefined ? only : { kind: "joined", parts };
  }

  #number(): QueryTemplateExpression {
    const digits = this.#scanWhile(DIGIT);
    if (this.#chars[this.#at] === ".") {
      this.#at++;
      return { kind: "value", value: Number(`${digits}.${this.#scanWhile(DIGIT)}`) };
    }
    // As in Go, a leading zero means octal.
    const octal = digits.length > 1 && digits.startsWith("0");
    if (octal && /[89]/.test(digits)) throw new TemplateSyntaxError("invalid octal number");
    const value = octal ? BigInt(`0o${digits.slice(1)}`) : parseSaturatingBigInt(digits);
    if (value > INT64_MAX) throw new TemplateSyntaxError("number out of range");
    return { kind: "value", value };
  }

  #identifier(at: TemplatePosition): QueryTemplateExpression {
    const name = this.#scanWhile(NAME);
    this.#skipSpace();
    if (this.#chars[this.#at] === "(") return this.#call(name, at);
    if (this.#chars[this.#at] === "[") return this.#element(name, at);
    if (!this.#names.variables.has(name))
      this.#recordError(at, `unknown variable accessed: ${name}`);
    return { kind: "variable", name };
  }

  #call(name: string, at: TemplatePosition): QueryTemplateExpression {
    this.#at++;
    const args: QueryTemplateExpression[] = [];
    // HIL's grammar permits a leading comma in an argument list.
    const from = this.#at;
    if (this.#take(",") || !this.#take(")", from)) {
      do args.push(this.#nested(() => this.#expression()));
      while (this.#take(","));
      this.#expect(")");
    }
    const [argument, more] = args;
    if (!this.#names.functions.has(name)) this.#recordError(at, `unknown function called: ${name}`);
    else if (argument === undefined || more !== undefined)
      this.#recordError(at, `${name}: expected 1 arguments, got ${args.length}`);
    return { kind: "call", name, argument: argument ?? { kind: "value", value: "" } };
  }

  /**
   * Parses an index expression such as `a[0]`. Always records an error, because no template
   * variable is a list.
   */
  #element(name: string, { line, column }: TemplatePosition): QueryTemplateExpression {
    this.#at++;
    this.#nested(() => this.#expression());
    this.#expect("]");
    const reason = this.#names.variables.has(name)
      ? "invalid index operation into non-indexable type: TypeString"
      : `unknown variable accessed: ${name}`;
    this.error ??= `At column ${column}, line ${line}: ${reason}`;
    return { kind: "variable", name };
  }

  #operator(): ArithmeticOperator | undefined {
    this.#skipSpace();
    const char = this.#chars[this.#at];
    if (char !== "+" && char !== "-" && char !== "*" && char !== "/" && char !== "%")
      return undefined;
    this.#at++;
    return char;
  }

  #recordError({ line, column }: TemplatePosition, what: string): void {
    this.error ??= `${line}:${column}: ${what}`;
  }

  #nested<T>(read: () => T): T {
    if (++this.#depth > MAX_TEMPLATE_DEPTH)
      throw new TemplateSyntaxError("expression is nested too deeply");
    const found = read();
    this.#depth--;
    return found;
  }

  /**
   * Consumes `char` if it is the next non-space character. If there is no match and `otherwise` is
   * set, rewinds to that offset.
   */
  #take(char: string, otherwise?: number): boolean {
    this.#skipSpace();
    const matches = this.#chars[this.#at] === char;
    if (matches) this.#at++;
    else this.#at = otherwise ?? this.#at;
    return matches;
  }

  #expect(char: string): void {
    if (!this.#take(char)) throw new TemplateSyntaxError(`expected "${char}"`);
  }

  #scanWhile(wanted: RegExp): string {
    const from = this.#at;
    while (wanted.test(this.#chars[this.#at] ?? "")) this.#at++;
    return this.#chars.slice(from, this.#at).join("");
  }

  #skipSpace(): void {
    while (SPACE.test(this.#chars[this.#at] ?? "")) this.#at++;
  }

  /**
   * Returns the current position, before any whitespace. Consul counts columns from 2 on all lines
   * but the first.
   */
  #position(): TemplatePosition {
    for (; this.#counted < this.#at; this.#counted++) {
      if (this.#chars[this.#counted] !== "\n") continue;
      this.#line++;
      this.#lineStart = this.#counted + 1;
    }
    const line = this.#line;
    const column = this.#at - this.#lineStart + 1;
    return { line, column: line === 1 ? column : column + 1 };
  }
}
