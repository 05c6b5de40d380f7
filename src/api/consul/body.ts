import { isUtf8 } from "node:buffer";
import type { IncomingMessage } from "node:http";
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { InputQueue, isLargeBody, readBoundedBody, realClock } from "../../lib/platform/index.ts";
import {
  JsonSyntaxError,
  parseJson,
  parseJsonInSteps,
} from "../../lib/util/encoding/json-parse.ts";
import { checkJsonValueCount } from "../../lib/util/encoding/json-size.ts";
import { BadRequestError, getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import { type Schema, SchemaError } from "../../lib/util/schema.ts";
import { type GoFieldDecoder, JsonDecodeError } from "../../model/index.ts";
import { MAX_BODY_DRAIN_BYTES, MAX_JSON_BYTES } from "./limits.ts";
import type { BodyLimits, RequestBodyRule } from "./route.ts";

/** Returns the rule for a JSON request body with the default size limit. */
export function createJsonBodyRule(
  description: string,
  decoder?: GoFieldDecoder<unknown>,
  maxBytes = MAX_JSON_BYTES,
): RequestBodyRule {
  return {
    kind: "collect",
    type: "application/json",
    description,
    decoder,
    limit: () => ({ announced: maxBytes, collected: maxBytes }),
    tooLarge: (size, limit) => `Request body(${size} bytes) too large, max size: ${limit} bytes.`,
  };
}

const storeInputQueue = new InputQueue(realClock);

type ParseOutcome = { readonly value: JsonValue } | { readonly error: unknown };

/**
 * Large bodies that `bufferRequestBody` has parsed in time slices. An error is kept until the route
 * decodes the body, because the route may check other things first and words the message.
 */
const parsedBodies = new WeakMap<Buffer, ParseOutcome>();

function* parseLargeBody(body: Buffer): Generator<void, void> {
  try {
    checkJsonValueCount(body);
    yield;
    parsedBodies.set(body, { value: yield* parseJsonInSteps(body.toString("utf8")) });
  } catch (error) {
    parsedBodies.set(body, { error });
  }
}

function parseBody(body: Buffer): JsonValue {
  const outcome = isLargeBody(body) ? parsedBodies.get(body) : undefined;
  if (outcome === undefined) {
    checkJsonValueCount(body);
    return parseJson(body.toString("utf8"));
  }
  parsedBodies.delete(body);
  if ("error" in outcome) throw outcome.error;
  return outcome.value;
}

/** Throws `JsonSyntaxError` if the body starts with a byte order mark, which Consul refuses too. */
function rejectByteOrderMark(body: Buffer): void {
  const encoding = getBOMEncoding(body)?.toUpperCase();
  if (encoding === undefined) return;
  throw new JsonSyntaxError(
    `invalid character '${body.toString("latin1", 0, 1)}' looking for beginning of value (a ${encoding} byte order mark); send UTF-8 without one`,
  );
}

/**
 * Parses and decodes a JSON body. Invalid input throws an error with code `bad-request`, with
 * `errorPrefix` at the start of the message. With `lossy`, bytes that are not UTF-8 become U+FFFD.
 */
export function decodeBody<T>(
  body: Buffer,
  decode: (value: JsonValue) => T,
  errorPrefix: string,
  { lossy = false } = {},
): T {
  try {
    rejectByteOrderMark(body);
    const value = parseBody(body);
    if (!lossy && !isUtf8(body))
      throw new JsonSyntaxError(
        "the body is not valid UTF-8 (it may be Latin-1 or a Windows code page); send it as UTF-8",
      );
    return decode(value);
  } catch (error) {
    if (error instanceof JsonSyntaxError || error instanceof JsonDecodeError) {
      throw new KvorumError("bad-request", `${errorPrefix}${getErrorMessage(error)}`, {
        cause: error,
      });
    }
    throw error;
  }
}

/**
 * Returns whether the request has a body. If `Content-Length` exceeds the limit, drains the body
 * and throws an error with code `too-large`.
 */
export function checkDeclaredBodySize(
  request: IncomingMessage,
  rule: RequestBodyRule & { readonly kind: "collect" },
  limits: BodyLimits,
): boolean {
  const length = request.headers["content-length"];
  if (length === undefined) return request.headers["transfer-encoding"] !== undefined;
  const size = Number(length);
  if (size > limits.announced) {
    drainRequestBody(request);
    throw new KvorumError("too-large", rule.tooLarge(size, limits.announced));
  }
  return size > 0;
}

/**
 * Reads the request body into one buffer. If it exceeds the limit, drains the rest and rejects with
 * code `too-large`. A large JSON body is also parsed, so that `decodeBody` does not block.
 */
export async function bufferRequestBody(
  request: IncomingMessage,
  rule: RequestBodyRule & { readonly kind: "collect" },
  limits: BodyLimits,
  call: { readonly caller: string },
): Promise<Buffer> {
  const isAnnounced = request.headers["content-length"] !== undefined;
  const isJson = rule.type === "application/json";
  try {
    const body = await readBoundedBody(request, {
      caller: call.caller,
      maxBytes: isAnnounced ? limits.announced : limits.collected,
      tooLarge: (size) => new KvorumError("too-large", rule.tooLarge(size, limits.collected)),
    });
    if (isJson && isLargeBody(body))
      await storeInputQueue.run(call.caller, parseLargeBody(body), body.length);
    return body;
  } catch (error) {
    drainRequestBody(request);
    throw error;
  }
}

/** Discards the rest of a request body, up to a limit, so that the client can read the response. */
export function drainRequestBody(request: IncomingMessage): void {
  let size = 0;
  request.on("data", (chunk: Buffer) => {
    size += chunk.length;
    if (size > MAX_BODY_DRAIN_BYTES) request.destroy();
  });
}

/** Validates a parsed body, which error messages call `name`. Throws `BadRequestError`. */
export function decodeRequest<T>(schema: Schema<T>, body: unknown, name = "request"): T {
  try {
    return schema(body, name);
  } catch (error) {
    throw error instanceof SchemaError ? new BadRequestError(error.reason) : error;
  }
}
