import { GO_UNESCAPES } from "../../lib/util/encoding/go-quote.ts";
import { FilterSyntaxError } from "./errors.ts";
import type { FilterComparison, FilterExpression, FilterOperator } from "./expression.ts";
import { MAX_EXPRESSION_LENGTH, MAX_FILTER_DEPTH } from "./limits.ts";
import { FilterScanner } from "./scanner.ts";

const ESCAPE = /\\(?:x([0-9a-fA-F]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([0-7]{3})|(.)|$)/gs;

const LETTER = /[a-zA-Z]/;
const WORD = /[a-zA-Z0-9_]/;
const DIGIT = /[0-9]/;

/**
 * Parses a filter expression with the grammar of Consul 1.8.7. Throws `FilterSyntaxError` with the
 * position and reason.
 */
export function parseFilterExpression(text: string): FilterExpression {
  if (text.length > MAX_EXPRESSION_LENGTH)
    throw new FilterSyntaxError(
      `the expression is longer than ${MAX_EXPRESSION_LENGTH} characters`,
    );
  return new Parser(text).parse();
}

/**
 * A recursive descent parser with one method per grammar rule. A method returns `undefined` if its
 * rule does not match, and the caller then backtracks. Alternatives are tried in grammar order. For
 * example, `not in Node` is parsed as an `in` test whose value is the string "not".
 */
class Parser {
  readonly #scanner: FilterScanner;

  constructor(text: string) {
    this.#scanner = new FilterScanner(text);
  }

  parse(): FilterExpression {
    this.#scanner.whitespace();
    const expression = this.#or(0);
    if (expression === undefined) throw this.#scanner.noMatch();
    this.#scanner.whitespace();
    if (!this.#scanner.end()) throw this.#scanner.noMatch();
    return expression;
  }

  #or(depth: number): FilterExpression | undefined {
    return this.#chain("or", () => this.#and(depth));
  }

  #and(depth: number): FilterExpression | undefined {
    return this.#chain("and", () => this.#not(depth));
  }

  /**
   * Parses operands that are separated by the keyword `word`. The number of operands is bounded by
   * the maximum expression length.
   */
  #chain(
    word: "and" | "or",
    operand: () => FilterExpression | undefined,
  ): FilterExpression | undefined {
    const first = operand();
    if (first === undefined) return undefined;
    const all = [first];
    for (;;) {
      const next = this.#scanner.attempt(() =>
        this.#scanner.words(word) && this.#scanner.whitespace() ? operand() : undefined,
      );
      if (next === undefined) break;
      all.push(next);
    }
    return all.reduceRight((right, left) => ({ kind: word, left, right }));
  }

  #not(depth: number): FilterExpression | undefined {
    if (depth > MAX_FILTER_DEPTH)
      throw new FilterSyntaxError(
        `the expression is nested more than ${MAX_FILTER_DEPTH} levels deep`,
      );
    const negated = this.#scanner.attempt(() =>
      this.#scanner.literal("not") && this.#scanner.whitespace() ? this.#not(depth + 1) : undefined,
    );
    if (negated !== undefined)
      return negated.kind === "not" ? negated.of : { kind: "not", of: negated };
    return this.#scanner.attempt(() => this.#grouped(depth)) ?? this.#match();
  }

  #grouped(depth: number): FilterExpression | undefined {
    if (!this.#scanner.literal("(")) return undefined;
    this.#scanner.whitespace();
    const inside = this.#or(depth + 1);
    if (inside === undefined) return undefined;
    this.#scanner.whitespace();
    if (!this.#scanner.literal(")"))
      throw this.#scanner.ruleError("grouping", "Unmatched parentheses");
    return inside;
  }

  #match(): FilterComparison | undefined {
    return (
      this.#scanner.attempt(() => this.#selectorOperatorValue()) ??
      this.#scanner.attempt(() => this.#selectorOperator()) ??
      this.#scanner.attempt(() => this.#valueOperatorSelector())
    );
  }

  #selectorOperatorValue(): FilterComparison | undefined {
    const selector = this.#selector();
    const operator = selector && this.#comparison();
    const value = operator && this.#value();
    return selector === undefined || operator === undefined || value === undefined
      ? undefined
      : { kind: "match", selector, operator, value };
  }

  #selectorOperator(): FilterComparison | undefined {
    const selector = this.#selector();
    const operator =
      selector &&
      (this.#postfixOperator("Is Empty", "is", "empty") ??
        this.#postfixOperator("Is Not Empty", "is", "not", "empty"));
    return selector === undefined || operator === undefined
      ? undefined
      : { kind: "match", selector, operator, value: "" };
  }

  #valueOperatorSelector(): FilterComparison | undefined {
    const value = this.#value();
    if (value === undefined) return undefined;
    const operator = this.#infixOperator("In", "in") ?? this.#infixOperator("Not In", "not", "in");
    if (operator === undefined) return undefined;
    const selector = this.#selector();
    if (selector === undefined) throw this.#scanner.ruleError("match", "Invalid selector");
    return { kind: "match", selector, operator, value };
  }

  #comparison(): FilterOperator | undefined {
    return (
      this.#symbolOperator("Equal", "==") ??
      this.#symbolOperator("Not Equal", "!=") ??
      this.#infixOperator("In", "contains") ??
      this.#infixOperator("Not In", "not", "contains") ??
      this.#infixOperator("Matches", "matches") ??
      this.#infixOperator("Not Matches", "not", "matches")
    );
  }

  #symbolOperator(operator: FilterOperator, sign: string): FilterOperator | undefined {
    return this.#scanner.attempt(() => {
      this.#scanner.whitespace();
      if (!this.#scanner.literal(sign)) return undefined;
      this.#scanner.whitespace();
      return operator;
    });
  }

  #postfixOperator(
    operator: FilterOperator,
    ...words: readonly string[]
  ): FilterOperator | undefined {
    return this.#scanner.attempt(() => (this.#scanner.words(...words) ? operator : undefined));
  }

  #infixOperator(
    operator: FilterOperator,
    ...words: readonly string[]
  ): FilterOperator | undefined {
    return this.#scanner.attempt(() =>
      this.#scanner.words(...words) && this.#scanner.whitespace() ? operator : undefined,
    );
  }

  #selector(): readonly string[] | undefined {
    const first = this.#identifier();
    if (first === undefined) return undefined;
    const path = [first];
    for (let part = this.#part(); part !== undefined; part = this.#part()) path.push(part);
    return path;
  }

  #part(): string | undefined {
    return (
      this.#scanner.attempt(() => (this.#scanner.literal(".") ? this.#identifier() : undefined)) ??
      this.#scanner.attempt(() => this.#index())
    );
  }

  #index(): string | undefined {
    if (!this.#scanner.literal("[")) return undefined;
    this.#scanner.whitespace();
    const name = this.#string();
    if (name === undefined) throw this.#scanner.ruleError("index", "Invalid index");
    this.#scanner.whitespace();
    if (!this.#scanner.literal("]"))
      throw this.#scanner.ruleError("index", "Unclosed index expression");
    return name;
  }

  #identifier(): string | undefined {
    const from = this.#scanner.at;
    if (!this.#scanner.one(LETTER, "[a-zA-Z]")) return undefined;
    this.#scanner.many(WORD, "[a-zA-Z0-9_]");
    return this.#scanner.text.slice(from, this.#scanner.at);
  }

  /** Parses a value. A bare word, including a dotted one, is a string literal. */
  #value(): string | undefined {
    return (
      this.#scanner.attempt(() => this.#selector())?.join(".") ??
      this.#scanner.attempt(() => this.#number()) ??
      this.#scanner.attempt(() => this.#string())
    );
  }

  #number(): string | undefined {
    const from = this.#scanner.at;
    this.#scanner.literal("-");
    if (!this.#scanner.literal("0")) {
      if (!this.#scanner.one(/[1-9]/, "[1-9]")) return undefined;
      this.#scanner.many(DIGIT, "[0-9]");
    }
    this.#scanner.attempt(() =>
      this.#scanner.literal(".") && this.#scanner.many(DIGIT, "[0-9]") ? true : undefined,
    );
    if (!/^(?:[ \t\r\n)]|$)/.test(this.#scanner.text.slice(this.#scanner.at, this.#scanner.at + 1)))
      throw this.#scanner.ruleError("number", "Invalid number literal");
    return this.#scanner.text.slice(from, this.#scanner.at);
  }

  #string(): string | undefined {
    const from = this.#scanner.at;
    const quote = this.#scanner.literal("`") ? "`" : this.#scanner.literal('"') ? '"' : undefined;
    if (quote === undefined) return undefined;
    const close = this.#scanner.text.indexOf(quote, this.#scanner.at);
    if (close === -1) {
      this.#scanner.at = this.#scanner.text.length;
      throw this.#scanner.ruleError("string", "Unterminated string literal");
    }
    this.#scanner.at = close + 1;
    const value = unquote(this.#scanner.text.slice(from, this.#scanner.at));
    if (value === undefined) throw this.#scanner.ruleError("string", "invalid syntax", from);
    return value;
  }
}

/**
 * Unquotes a double-quoted or backquoted literal like Go's `strconv.Unquote`. Returns `undefined`
 * for an invalid escape.
 */
function unquote(literal: string): string | undefined {
  const inside = literal.slice(1, -1);
  if (literal.startsWith("`")) return inside.replaceAll("\r", "");
  if (inside.includes("\n")) return undefined;
  if (!inside.includes("\\")) return inside;
  let wrong = false;
  const bytes: Buffer[] = [];
  let from = 0;
  for (const match of inside.matchAll(ESCAPE)) {
    const [whole, hex, short, long, octal, simple] = match;
    bytes.push(Buffer.from(inside.slice(from, match.index)));
    from = match.index + whole.length;
    const point = Number.parseInt(short ?? long ?? "0", 16);
    const byte = hex !== undefined ? Number.parseInt(hex, 16) : Number.parseInt(octal ?? "0", 8);
    const char = simple === undefined ? undefined : GO_UNESCAPES[simple];
    if (hex !== undefined || octal !== undefined) {
      wrong ||= byte > 0xff;
      bytes.push(Buffer.from([byte & 0xff]));
    } else if (short !== undefined || long !== undefined) {
      const valid = point <= 0x10ffff && (point < 0xd800 || point > 0xdfff);
      wrong ||= !valid;
      if (valid) bytes.push(Buffer.from(String.fromCodePoint(point)));
    } else if (char !== undefined) bytes.push(Buffer.from(char));
    else wrong = true;
  }
  bytes.push(Buffer.from(inside.slice(from)));
  return wrong ? undefined : Buffer.concat(bytes).toString("utf8");
}
