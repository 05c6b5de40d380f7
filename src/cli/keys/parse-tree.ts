import { isMap, isScalar, isSeq, Scalar } from "yaml";
import { convertSource, type SourceFile, type SourceOptions } from "./source-file.ts";
import { BINARY_TAG, type KeyTree, type ListStyle } from "./tree.ts";

const JSON_LITERAL = /^(true|false|null|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?)$/;

export interface TreeOptions extends SourceOptions {
  readonly lists?: ListStyle;
  /** The value that an empty mapping gets. Without it, an empty mapping is an error. */
  readonly emptyMapping?: string | undefined;
  /** Receives each list's name and the start of its items' names, if they are separate keys. */
  readonly onList?: (path: string, itemPrefix: string) => void;
}

/**
 * Parses YAML or JSON. A mapping is a folder, and a scalar is a value as it is spelled. Throws
 * `BadRequestError` with the position of a mistake.
 */
export function parseKeyTree(text: string, file: string, options: TreeOptions = {}): KeyTree {
  return convertSource(text, file, options, (source) => new TreeParser(source, options).parse());
}

class TreeParser {
  readonly #source: SourceFile;
  readonly #options: TreeOptions;
  readonly #values = new Map<string, Buffer>();

  constructor(source: SourceFile, options: TreeOptions) {
    this.#source = source;
    this.#options = options;
  }

  parse(): KeyTree {
    const { contents } = this.#source.document;
    if (isSeq(contents))
      this.#source.fail(
        contents,
        "expected a mapping. For the list that kv export prints, use kv import",
      );
    for (const [name, node] of this.#source.readMembers(contents)) this.#addNode(name, node);
    return this.#values;
  }

  /** Adds the keys of a node, whose `name` follows the path of its parent. */
  #addNode(name: string, node: unknown, parent = ""): void {
    const { lists = "json", onList } = this.#options;
    const path = parent + name;
    const folder = name.endsWith("/") ? path : `${path}/`;
    // Removing the last item of a list leaves its bare name.
    const isBare = isScalar(node) && node.type === Scalar.PLAIN && !node.value;
    if (lists !== "json" && (isSeq(node) || isBare))
      onList?.(path, lists === "numbered" ? folder : `${path}[`);
    if (isMap(node)) {
      const members = this.#source.readMembers(node);
      if (members.size === 0) this.#addEmptyMapping(path, node);
      for (const [childName, child] of members) this.#addNode(childName, child, folder);
    } else if (isSeq(node) && lists !== "json") {
      for (const [at, item] of node.items.entries())
        this.#addNode(
          lists === "numbered" ? folder + at : `${path}[${at}]`,
          this.#source.resolve(item),
        );
    } else {
      this.#source.rejectTruncatedValue(path, node);
      this.#addValue(path, this.#readValue(node), node);
    }
  }

  #addEmptyMapping(path: string, node: unknown): void {
    const { emptyMapping } = this.#options;
    if (emptyMapping === undefined)
      this.#source.fail(
        node,
        `"${path}" is an empty mapping, which gives no key. Remove it, or store a value with -empty-mapping=true`,
      );
    this.#addValue(path, Buffer.from(emptyMapping), node);
  }

  #addValue(path: string, value: Buffer, node: unknown): void {
    if (this.#values.has(path)) this.#source.fail(node, `"${path}" is defined twice`);
    this.#values.set(path, value);
  }

  #readValue(node: unknown): Buffer {
    if (!isScalar(node)) return Buffer.from(this.#formatJson(node));
    const text = String(node.value ?? "");
    if (node.tag !== BINARY_TAG) return Buffer.from(text);
    const bytes = Buffer.from(text, "base64");
    if (bytes.toString("base64") !== text.replace(/\s/g, ""))
      this.#source.fail(node, "invalid base64");
    return bytes;
  }

  /** Formats a list or a part of one. A scalar that JSON would spell differently is a string. */
  #formatJson(node: unknown): string {
    if (isSeq(node))
      return `[${node.items.map((item) => this.#formatJson(this.#source.resolve(item))).join()}]`;
    if (isScalar(node)) {
      const text = String(node.value ?? "");
      const isPlain = node.type === Scalar.PLAIN && !node.tag?.endsWith(":str");
      return isPlain && JSON_LITERAL.test(text) ? text : JSON.stringify(text);
    }
    const members = [...this.#source.readMembers(node)].map(
      ([name, value]) => `${JSON.stringify(name)}:${this.#formatJson(value)}`,
    );
    return `{${members.join()}}`;
  }
}
