import type { InternalRequest, RouteResponse } from "../../../api/consul/index.ts";
import { collectBytes } from "../../../lib/util/byte-collector.ts";
import { parseSingleJsonValue } from "../../../lib/util/encoding/json-parse.ts";
import { type ErrorCode, KvorumError, wrapError } from "../../../lib/util/errors.ts";
import type { JsonValue } from "../../../lib/util/json.ts";
import { toAsyncIterable } from "../../../lib/util/page-stream.ts";

/** The largest response that is decoded at once. It fits the catalog of a large datacenter. */
const MAX_DECODED_RESPONSE_BYTES = 256 * 1024 * 1024;

/** The HTTP API of one store, regardless of whether that store is active. */
export interface StoreApi {
  send(request: InternalRequest): Promise<RouteResponse>;
  /** Prefers another server after a timeout. */
  rotate?(): void;
}

/** Consul reports these errors only as text, with status 500. */
const ERROR_TEXTS: readonly (readonly [RegExp, ErrorCode])[] = [
  [/No path to datacenter/, "unknown-datacenter"],
  [/No cluster leader/, "no-leader"],
  [/Missing service registration|Unknown (service|check)/, "unknown-service"],
];

/** Yields a response's body. Throws `KvorumError` if the connection breaks. */
export async function* readChunks({ body }: RouteResponse): AsyncGenerator<Buffer> {
  if (body === undefined) return;
  try {
    if (typeof body === "string" || body instanceof Uint8Array) yield Buffer.from(body);
    else if ("next" in body) yield* toAsyncIterable(body);
    else if ("chunks" in body) for await (const chunk of body.chunks) yield Buffer.from(chunk);
  } catch (error) {
    throw wrapError("timeout", "Incomplete response", error);
  }
}

export function readBody(response: RouteResponse): Promise<Buffer> {
  const tooLarge = (): Error => new KvorumError("too-large", "The store's response is too large");
  return collectBytes(readChunks(response), MAX_DECODED_RESPONSE_BYTES, tooLarge);
}

/** Throws `KvorumError` unless the status is `expected` or 404. */
export async function checkStatus(response: RouteResponse, expected = 200): Promise<RouteResponse> {
  const { status } = response;
  if (status === expected || status === 404) return response;
  const text = (await readBody(response)).toString().trim() || `Status ${status}`;
  const code = ERROR_TEXTS.find(([pattern]) => pattern.test(text))?.[1] ?? "internal";
  throw new KvorumError(status === 403 ? "permission-denied" : code, text);
}

/** Decodes a response. Returns `null` for status 404 or an empty body, and throws for an error. */
export async function readJson(response: RouteResponse): Promise<JsonValue> {
  const body = await readBody(await checkStatus(response));
  if (response.status === 404 || body.length === 0) return null;
  return parseSingleJsonValue(body.toString());
}

/** Returns a header's value, or an empty string. `name` must be in lowercase. */
export function getHeader({ headers }: RouteResponse, name: string): string {
  return headers.find((_, at) => at % 2 === 1 && headers[at - 1]?.toLowerCase() === name) ?? "";
}
