// Reads the YAML or JSON file of `kv apply`, whether it becomes many keys or one document.
import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  parseAllDocuments,
  Scalar,
  visit,
} from "yaml";
import { JsonSyntaxError, parseJsonFile } from "../../lib/util/encoding/json-parse.ts";
import { formatLineAndColumn } from "../../lib/util/encoding/text-file.ts";
import { parseWithoutStackTraces } from "../../lib/util/encoding/yaml-size.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { escapeToSingleLine } from "../escape.ts";

/** Aliases can expand a small file exponentially. This bounds the text that they repeat. */
const MAX_ALIASED_LENGTH = 16 * 1024 * 1024;
const STANDARD_TAG = /^tag:yaml\.org,2002:(str|int|float|bool|null|timestamp|binary|map|seq)$/;
/** Some files of these formats are also valid YAML, but YAML can misread their values. */
const OTHER_FORMAT = /\.(properties|toml|ini|env|hcl|xml)$/i;
const WHOLE_FILE_HINT = "To store a whole file as one value, apply the folder that contains it";

export interface SourceOptions {
  /** Omits the messages of the YAML and JSON parsers from errors, because they can quote values. */
  readonly hidesValues?: boolean;
  /** Receives a message about valid YAML that may not mean what its author intended. */
  readonly onWarning?: (message: string) => void;
}

/**
 * Parses YAML or JSON, and returns the result of `convert`. Throws `BadRequestError` with the
 * position of a mistake.
 */
export function convertSource<T>(
  text: string,
  file: string,
  options: SourceOptions,
  convert: (source: SourceFile) => T,
): T {
  if (!OTHER_FORMAT.test(file)) return parseYamlOrJson(text, file, options, convert);
  const refusal = `${file} is not a YAML or JSON file. ${WHOLE_FILE_HINT}`;
  // YAML would drop the rest of such a line, which is a part of the value in other formats.
  if (/^[ \t]*[^\s#].*[ \t]#/m.test(text))
    throw new BadRequestError(`${refusal}. To read it as YAML anyway, pass it on standard input`);
  try {
    const result = parseYamlOrJson(text, file, options, convert);
    options.onWarning?.(
      `${file} is read as YAML, which has its own rules for quotes and escapes. ${WHOLE_FILE_HINT}`,
    );
    return result;
  } catch (cause) {
    throw cause instanceof BadRequestError ? new BadRequestError(refusal, { cause }) : cause;
  }
}

function parseYamlOrJson<T>(
  text: string,
  file: string,
  options: SourceOptions,
  convert: (source: SourceFile) => T,
): T {
  try {
    // YAML would accept broken JSON, and read a comment as a part of the next name.
    const isJson = /\.json$/i.test(file) || (!/\.ya?ml$/i.test(file) && /^\s*\{/.test(text));
    if (isJson) parseJsonFile(text);
    const yaml = (isJson ? text.replaceAll("\t", " ") : text).replaceAll("\r", "\n");
    return convert(new SourceFile(yaml, file, options));
  } catch (error) {
    if (error instanceof JsonSyntaxError)
      throw new BadRequestError(`${file}: ${describeJsonError(error, text, options)}`);
    if (error instanceof RangeError)
      throw new BadRequestError(`${file} nests too deeply, or an alias refers to its own parent`);
    throw error;
  }
}

function describeJsonError(
  { message, offset }: JsonSyntaxError,
  text: string,
  { hidesValues }: SourceOptions,
): string {
  // A message without a position describes a limit, or the end of the text.
  if (!hidesValues || offset === undefined) return message;
  return `invalid JSON at ${formatLineAndColumn(text, offset)}`;
}

/** The nodes of a file with one document. Each scalar has its text, and no type. */
export class SourceFile {
  readonly document: Document;
  readonly #text: string;
  readonly #file: string;
  readonly #options: SourceOptions;
  readonly #aliasTargets = new Map<Alias, unknown>();
  #aliasedLength = 0;

  constructor(text: string, file: string, options: SourceOptions) {
    this.#options = options;
    this.#text = text;
    this.#file = file;
    this.document = this.#parse();
  }

  #parse(): Document {
    // The library's check for duplicate keys takes quadratic time.
    const options = {
      schema: "failsafe",
      resolveKnownTags: false,
      merge: false,
      uniqueKeys: false,
      prettyErrors: false,
    };
    const documents: readonly Document[] = parseWithoutStackTraces(() =>
      parseAllDocuments(this.#text, options),
    );
    for (const each of documents) this.#scanNodes(each);
    const [error] = documents.flatMap(({ errors }) => errors);
    if (error !== undefined) {
      const summary = `invalid YAML (${error.code.toLowerCase().replaceAll("_", " ")})`;
      this.fail(error.pos[0], this.#options.hidesValues ? summary : error.message);
    }
    const [document, second] = documents.filter(
      ({ contents }) => !isScalar(contents) || contents.value,
    );
    // A truncated file must not prune the whole prefix.
    if (document === undefined) this.fail(0, "the file is empty. For no keys, write {}");
    if (second !== undefined)
      this.fail(second.contents, `expected only one YAML document. ${WHOLE_FILE_HINT}`);
    return document;
  }

  /** Checks tags and spaces, and resolves all aliases in one pass. */
  #scanNodes(document: Document): void {
    const anchors = new Map<string, unknown>();
    const anchoredTexts: Scalar[] = [];
    visit(document, {
      Node: (_key, node) => {
        if (node.tag !== undefined && !STANDARD_TAG.test(node.tag))
          this.fail(node, "unknown tag. Quote a value that begins with !");
        if (isScalar(node) && node.type === Scalar.PLAIN && /^(\S+:|-)\u00a0/.test(`${node.value}`))
          this.fail(node, "a non-breaking space follows : or -. Replace it, or quote the value");
        if (isAlias(node)) this.#aliasTargets.set(node, anchors.get(node.source));
        else if (node.anchor !== undefined) anchors.set(node.anchor, node);
        if (isScalar(node) && node.anchor !== undefined && node.type === Scalar.PLAIN)
          anchoredTexts.push(node);
      },
    });
    const used = new Set(this.#aliasTargets.values());
    // An anchor before unquoted text may be the first word of that text, such as of a password.
    for (const node of anchoredTexts)
      if (!used.has(node))
        this.fail(node, "no alias uses the anchor. Remove it, or quote a value that begins with &");
  }

  /** Returns the target of an alias, or else the node itself. */
  resolve(node: unknown): unknown {
    if (!isAlias(node)) return node;
    const target = this.#aliasTargets.get(node);
    if (!isNode(target)) this.fail(node, "unknown alias. Quote a value that begins with *");
    const [start = 0, end = 0] = target.range ?? [];
    this.#aliasedLength += end - start;
    if (this.#aliasedLength > MAX_ALIASED_LENGTH) this.fail(node, "aliases repeat too much data");
    return target;
  }

  /** Refuses text such as `color: #fff`. An intended comment usually has a space after its `#`. */
  rejectTruncatedValue(path: string, node: unknown): void {
    if (isSeq(node)) for (const item of node.items) this.rejectTruncatedValue(path, item);
    if (isMap(node)) for (const { value } of node.items) this.rejectTruncatedValue(path, value);
    if (!isScalar(node) || node.type !== Scalar.PLAIN) return;
    if (!/^[ \t]*#+[^\s#]/.test(this.#text.slice(node.range?.[1]))) return;
    const effect = node.value ? "ends before the #" : "is empty";
    this.fail(
      node,
      `a value of ${path} ${effect}, because # starts a comment. Quote the value, or put a space after the #`,
    );
  }

  /** Returns the members of a mapping, including those that `<<` merges into it. */
  readMembers(mapping: unknown): ReadonlyMap<string, unknown> {
    if (!isMap(mapping))
      this.fail(mapping, 'expected a YAML or JSON mapping, such as "name: value"');
    const members = new Map<string, unknown>();
    const merged: unknown[] = [];
    for (const pair of mapping.items) {
      const [key, value] = [this.resolve(pair.key), this.resolve(pair.value)];
      if (!isScalar(key) || value === null)
        this.fail(key, 'expected "name: value". Quote a value that begins with {');
      const name = String(key.value ?? "");
      const isPlain = key.type === Scalar.PLAIN;
      if (isPlain && /^[\s\u200b]|[\s\u200b]$/.test(name))
        this.fail(key, "the name has an invisible character, such as a non-breaking space");
      if (isPlain && name === "<<") merged.push(...(isSeq(value) ? value.items : [value]));
      else if (members.has(name)) this.fail(key, `"${name}" is defined twice`);
      else members.set(name, value);
    }
    for (const source of merged)
      for (const [name, value] of this.readMembers(this.resolve(source)))
        if (!members.has(name)) members.set(name, value);
    return members;
  }

  /** Throws an error about a node, or about an offset in the text. */
  fail(at: unknown, problem: string): never {
    const offset = Number((isNode(at) ? at.range?.[0] : at) ?? 0);
    const position = formatLineAndColumn(this.#text, offset);
    throw new BadRequestError(`${this.#file}, ${position}: ${escapeToSingleLine(problem)}`);
  }
}
