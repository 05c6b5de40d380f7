import { HEADER_BYTES } from "./limits.ts";
import { decodeLabel } from "./question.ts";

/** Maximum number of names for which a linear search is faster than a map lookup. */
const LINEAR_SEARCH_MAX = 8;
const UPPERCASE = /[A-Z]/;

/**
 * Offsets of the names and suffixes in a message being encoded, starting with the question name
 * (RFC 1035 §4.1.4).
 */
export class CompressionTable {
  readonly #question: string;
  /**
   * Whether the question name has no escapes. If so, offsets in its text form equal offsets in its
   * wire form.
   */
  readonly #isPlain: boolean;
  readonly #texts: string[] = [];
  readonly #offsets: number[] = [];
  #table: Map<string, number> | undefined;

  /** Takes the question name as text and in wire format. */
  constructor(question: string, bytes: Uint8Array) {
    this.#question = question;
    this.#isPlain = !question.includes("\\");
    if (!this.#isPlain) this.#addSuffixes(bytes);
  }

  /**
   * Returns the offset of a name in the message. Suffixes of the question name are skipped if they
   * contain uppercase letters, because a cached response is reused for queries that differ only in
   * case.
   */
  find(name: string): number | undefined {
    const before = this.#question.length - name.length;
    if (this.#isPlain && before >= 0 && this.#question.endsWith(name)) {
      if (before === 0 || (this.#question[before - 1] === "." && !UPPERCASE.test(name)))
        return HEADER_BYTES + before;
    }
    if (this.#table !== undefined) return this.#table.get(name);
    const at = this.#texts.indexOf(name);
    return at === -1 ? undefined : this.#offsets[at];
  }

  add(name: string, offset: number): void {
    if (this.#table === undefined && this.#texts.length === LINEAR_SEARCH_MAX)
      this.#table = new Map(this.#texts.map((text, at) => [text, this.#offsets[at] ?? 0]));
    if (this.#table !== undefined) {
      this.#table.set(name, offset);
      return;
    }
    this.#texts.push(name);
    this.#offsets.push(offset);
  }

  #addSuffixes(question: Uint8Array): void {
    const labels: { readonly offset: number; readonly text: string }[] = [];
    const bytes = Buffer.from(question.buffer, question.byteOffset, question.length);
    for (let at = 0, length = bytes[0] ?? 0; length > 0; length = bytes[at] ?? 0) {
      labels.push({ offset: HEADER_BYTES + at, text: decodeLabel(bytes, at + 1, at + 1 + length) });
      at += length + 1;
    }
    let end = "";
    for (const { offset, text } of labels.reverse()) {
      end = end === "" ? text : `${text}.${end}`;
      if (offset === HEADER_BYTES || !UPPERCASE.test(end)) this.add(end, offset);
    }
  }
}
