import { FilterSyntaxError } from "./errors.ts";

/** The whitespace class as shown in error messages. */
const WHITESPACE = "[ \\t\\r\\n]";

/**
 * Matches terminal symbols in a filter expression. The scanner records which terminals were
 * expected at the furthest position that it reached, so that it can build the same PEG-style error
 * messages (Ford 2004) as Consul's parser.
 */
export class FilterScanner {
  readonly text: string;
  at = 0;
  #furthest = 0;
  readonly #expected = new Set<string>();

  constructor(text: string) {
    this.text = text;
  }

  /** Consumes an exact string. */
  literal(expected: string): boolean {
    if (!this.text.startsWith(expected, this.at)) return this.#miss(JSON.stringify(expected));
    this.at += expected.length;
    return true;
  }

  /** Consumes one character that matches the pattern. `label` describes it in error messages. */
  one(pattern: RegExp, label: string): boolean {
    const char = this.text[this.at];
    if (char === undefined || !pattern.test(char)) return this.#miss(label);
    this.at++;
    return true;
  }

  /** Consumes all consecutive matching characters. Returns whether there were any. */
  many(pattern: RegExp, label: string): boolean {
    const from = this.at;
    while (this.one(pattern, label));
    return this.at > from;
  }

  whitespace(): boolean {
    return this.many(/[ \t\r\n]/, WHITESPACE);
  }

  end(): boolean {
    return this.at >= this.text.length || this.#miss("");
  }

  /** Consumes keywords, each preceded by whitespace. */
  words(...words: readonly string[]): boolean {
    for (const word of words) if (!this.whitespace() || !this.literal(word)) return false;
    return true;
  }

  /** Runs `read` and backtracks if it returns `undefined`. */
  attempt<T>(read: () => T | undefined): T | undefined {
    const from = this.at;
    const found = read();
    if (found === undefined) this.at = from;
    return found;
  }

  /** Builds the error for input that matches no rule. */
  noMatch(): FilterSyntaxError {
    const terminals = [...this.#expected].filter((label) => label !== "").sort();
    if (this.#expected.has("")) terminals.push("EOF");
    const last = terminals.pop() ?? "EOF";
    return new FilterSyntaxError(
      `${this.#formatPosition(this.#furthest)}: no match found, expected: ${terminals.length === 0 ? last : `${terminals.join(", ")} or ${last}`}`,
    );
  }

  /** Builds the error for invalid input within `rule`. */
  ruleError(rule: string, reason: string, at = this.at): FilterSyntaxError {
    return new FilterSyntaxError(
      `${this.#formatPosition(at)}: rule ${JSON.stringify(rule)}: ${reason}`,
    );
  }

  #miss(label: string): false {
    if (this.at > this.#furthest) {
      this.#furthest = this.at;
      this.#expected.clear();
    }
    if (this.at === this.#furthest) this.#expected.add(label);
    return false;
  }

  /** Formats a position as line, column in characters and offset in bytes. */
  #formatPosition(at: number): string {
    const before = this.text.slice(0, at);
    const line = before.slice(before.lastIndexOf("\n") + 1);
    return `${before.split("\n").length}:${[...line].length + 1} (${Buffer.byteLength(before)})`;
  }
}
