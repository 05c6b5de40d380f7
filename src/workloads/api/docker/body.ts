import type { IncomingMessage } from "node:http";
import { finished } from "node:stream/promises";
import { inputQueue, isLargeBody, readBoundedBody } from "../../../lib/platform/index.ts";
import {
  JsonSyntaxError,
  parseJson,
  parseJsonInSteps,
} from "../../../lib/util/encoding/json-parse.ts";
import { checkJsonValueCount } from "../../../lib/util/encoding/json-size.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { JsonValue } from "../../../lib/util/json.ts";
import { getEngineCaller } from "./host-access.ts";
import { MAX_BODY_BYTES } from "./limits.ts";

/** Reads the whole request body. Rejects with code `too-large` if it exceeds the limit. */
export async function readRequestBody(request: IncomingMessage): Promise<Buffer> {
  try {
    return await readBoundedBody(request, {
      caller: getEngineCaller(request),
      maxBytes: MAX_BODY_BYTES,
      tooLarge: (size) =>
        new KvorumError(
          "too-large",
          `Request body of ${request.headers["content-length"] ?? size} bytes exceeds the limit of ${MAX_BODY_BYTES} bytes`,
        ),
    });
  } catch (error) {
    // Discard the rest of the body instead of closing the connection, so that the client receives
    // the response.
    await finished(request.resume()).catch(() => undefined);
    throw error;
  }
}

/**
 * Parses the first JSON value in a body, like Go's decoder. Returns `undefined` for an empty body,
 * and throws an error with code `bad-request` for invalid JSON.
 */
export function parseJsonBody(bytes: Buffer): JsonValue | undefined {
  checkJsonValueCount(bytes);
  const text = bytes.toString("utf8");
  if (text.trim() === "") return undefined;
  try {
    return parseJson(text);
  } catch (error) {
    throw toRequestError(error);
  }
}

/** Like `parseJsonBody`, but parses a large body in time slices. */
export async function parseJsonBodyInSlices(
  request: IncomingMessage,
  bytes: Buffer,
): Promise<JsonValue | undefined> {
  if (!isLargeBody(bytes)) return parseJsonBody(bytes);
  checkJsonValueCount(bytes);
  const text = bytes.toString("utf8");
  if (text.trim() === "") return undefined;
  try {
    return await inputQueue.run(getEngineCaller(request), parseJsonInSteps(text), bytes.length);
  } catch (error) {
    throw toRequestError(error);
  }
}

function toRequestError(error: unknown): unknown {
  return error instanceof JsonSyntaxError ? new KvorumError("bad-request", error.message) : error;
}
