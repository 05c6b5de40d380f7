import { isAlias, isCollection, isNode, isPair, isScalar, LineCounter, parseDocument } from "yaml";
import { getErrorMessage } from "../../lib/util/errors.ts";
import {
  exceedsYamlTokenLimit,
  MAX_YAML_TOKENS,
  parseWithoutStackTraces,
} from "../../lib/util/yaml-size.ts";
import {
  createBadRequestError,
  createRequestTooLargeError,
} from "../../model/kubernetes/schema/index.ts";
import { JSON_CONTAINER_BYTES, MAX_BODY_BYTES, MAX_YAML_BYTES } from "./limits.ts";

/** Parses a YAML body into its JSON form. Throws `StatusError` with code 400 or 413. */
export function parseYamlBody(text: string): unknown {
  if (text.length > MAX_YAML_BYTES)
    throw createRequestTooLargeError(`limit for YAML is ${MAX_YAML_BYTES}`);
  if (exceedsYamlTokenLimit(text))
    throw createRequestTooLargeError(`limit for YAML is ${MAX_YAML_TOKENS} tokens; send JSON`);
  try {
    const lineCounter = new LineCounter();
    // Kubernetes parses YAML 1.1, in which `0400` is octal.
    const options = { version: "1.1", logLevel: "error", uniqueKeys: false } as const;
    const document = parseWithoutStackTraces(() =>
      parseDocument(text, { ...options, prettyErrors: false, lineCounter }),
    );
    const [error] = document.errors;
    if (error !== undefined) {
      const { line, col } = lineCounter.linePos(error.pos[0]);
      throw new Error(`${error.message} at line ${line}, column ${col}`);
    }
    // The library's own limit does not count aliases of empty collections, and is quadratic.
    if (new ExpansionMeter().measure(document.contents) > MAX_BODY_BYTES)
      throw new Error(`its aliases expand to more than ${MAX_BODY_BYTES} bytes`);
    // Converting the result to JSON and back turns dates into strings.
    return JSON.parse(JSON.stringify(document.toJS({ maxAliasCount: -1 })));
  } catch (error) {
    throw createBadRequestError(`the body is not valid YAML: ${getErrorMessage(error)}`);
  }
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
