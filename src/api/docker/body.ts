import type { IncomingMessage } from "node:http";
import { ByteCollector } from "../../lib/util/byte-collector.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import { JsonSyntaxError, parseJson } from "../../lib/util/json-parse.ts";
import { MAX_BODY_BYTES } from "./limits.ts";

/** Reads the whole request body. Rejects with code `too-large` if it exceeds the limit. */
export async function readRequestBody(request: IncomingMessage): Promise<Buffer> {
  const body = new ByteCollector();
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length;
    // Read and discard the rest of the body instead of closing the connection, so that the client
    // receives the response.
    if (size <= MAX_BODY_BYTES) body.add(chunk);
  }
  if (size > MAX_BODY_BYTES)
    throw new KvorumError(
      "too-large",
      `Request body of ${size} bytes exceeds the limit of ${MAX_BODY_BYTES} bytes`,
    );
  return body.take();
}

/**
 * Parses the first JSON value in a body, like Go's decoder. Returns `undefined` for an empty body,
 * and throws an error with code `bad-request` for invalid JSON.
 */
export function parseJsonBody(bytes: Buffer): JsonValue | undefined {
  const text = bytes.toString("utf8");
  if (text.trim() === "") return undefined;
  try {
    return parseJson(text);
  } catch (error) {
    if (error instanceof JsonSyntaxError) throw new KvorumError("bad-request", error.message);
    throw error;
  }
}
