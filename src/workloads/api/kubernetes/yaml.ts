import {
  Composer,
  type Document,
  isAlias,
  isCollection,
  isNode,
  isPair,
  isScalar,
  LineCounter,
} from "yaml";
import {
  exceedsYamlTokenLimit,
  MAX_YAML_TOKENS,
  parseWithoutStackTraces,
  parseYamlSyntax,
} from "../../../lib/util/encoding/yaml-size.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import {
  createBadRequestError,
  createRequestTooLargeError,
} from "../../../model/kubernetes/schema/index.ts";
import { JSON_CONTAINER_BYTES, MAX_BODY_BYTES, MAX_YAML_BYTES } from "./limits.ts";

const MULTIPLE_DOCUMENTS =
  "Source contains multiple documents; please use YAML.parseAllDocuments()";

/** Parses a YAML body into its JSON form. Throws `StatusError` with code 400 or 413. */
export function* parseYamlBody(text: string): Generator<void, unknown> {
  if (text.length > MAX_YAML_BYTES)
    throw createRequestTooLargeError(`limit for YAML is ${MAX_YAML_BYTES}`);
  if (yield* exceedsYamlTokenLimit(text))
    throw createRequestTooLargeError(`limit for YAML is ${MAX_YAML_TOKENS} tokens; send JSON`);
  try {
    const document = yield* parseSingleDocument(text);
    yield;
    // The library's own limit does not count aliases of empty collections, and is quadratic.
    if (new ExpansionMeter().measure(document.contents) > MAX_BODY_BYTES)
      throw new Error(`its aliases expand to more than ${MAX_BODY_BYTES} bytes`);
    const value: unknown = document.toJS({ maxAliasCount: -1 });
    yield;
    // Converting the result to JSON and back turns dates into strings.
    return JSON.parse(JSON.stringify(value));
  } catch (error) {
    throw createBadRequestError(`the body is not valid YAML: ${getErrorMessage(error)}`);
  }
}

/** Parses exactly one document. Throws the first error, with its line and column. */
function* parseSingleDocument(text: string): Generator<void, Document> {
  const lines = new LineCounter();
  const syntax = yield* parseYamlSyntax(text, lines);
  // Kubernetes parses YAML 1.1, in which `0400` is octal.
  const composer = new Composer({ version: "1.1", logLevel: "error", uniqueKeys: false });
  const [document, second] = parseWithoutStackTraces(() => {
    const [first, next] = composer.compose(syntax, true, text.length);
    return [first, next];
  });
  const createError = (message: string, offset: number): Error => {
    const { line, col } = lines.linePos(offset);
    return new Error(`${message} at line ${line}, column ${col}`);
  };
  if (document === undefined) throw createError("Source contains no document", 0);
  const [error] = document.errors;
  if (error !== undefined) throw createError(error.message, error.pos[0]);
  if (second !== undefined) throw createError(MULTIPLE_DOCUMENTS, second.range[0]);
  return document;
}

/** Computes the size that a document has once its aliases are expanded, without expanding them. */
class ExpansionMeter {
  readonly #anchorBytes = new Map<string, number>();
  /** The library searches all earlier anchors and aliases to resolve an alias. */
  #references = 0;

  measure(node: unknown): number {
    if (isPair(node)) return this.measure(node.key) + this.measure(node.value);
    if (isAlias(node)) return ++this.#references + (this.#anchorBytes.get(node.source) ?? 0);
    if (!isNode(node)) return 0;
    // An alias inside its own anchor expands without end.
    if (node.anchor !== undefined) this.#anchorBytes.set(node.anchor, Number.POSITIVE_INFINITY);
    let bytes = JSON_CONTAINER_BYTES + (isScalar(node) ? (node.source?.length ?? 0) : 0);
    if (isCollection(node)) for (const item of node.items) bytes += this.measure(item);
    if (node.anchor === undefined) return bytes;
    this.#references += 1;
    // An anchor of the same name inside this node replaces it for later aliases.
    const inner = this.#anchorBytes.get(node.anchor);
    if (inner === Number.POSITIVE_INFINITY) this.#anchorBytes.set(node.anchor, bytes);
    return bytes;
  }
}
