import type { HttpClientRequest } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import { LOOKUP_TIMEOUT_MS, type LookupContext } from "./context.ts";

/** Leaves 160 KiB for each item of a page. */
const MAX_RESPONSE_BYTES = 16 * 1024 * 1024;
const MAX_LOGGED_REASON_LENGTH = 500;

export interface TextResponse {
  readonly status: number;
  readonly text: string;
}

/** Sends a request without following redirects, which could carry its credentials elsewhere. */
export async function sendRequest(
  request: Pick<HttpClientRequest, "method" | "url" | "headers"> & Partial<HttpClientRequest>,
  { web, signal }: LookupContext,
): Promise<TextResponse> {
  const { status, body } = await web.request({
    timeoutMs: LOOKUP_TIMEOUT_MS,
    ...request,
    followRedirects: false,
    keepBytes: MAX_RESPONSE_BYTES,
    signal,
  });
  if (body.totalBytes > MAX_RESPONSE_BYTES)
    throw new KvorumError("too-large", `The response exceeds ${MAX_RESPONSE_BYTES} bytes`);
  return { status, text: body.retained.toString() };
}

/** Builds the error for a refused request. The reason may repeat the request's credentials. */
export function createStatusError(
  service: string,
  { status, reason }: { readonly status: number; readonly reason: string },
  secrets: readonly (string | undefined)[],
): KvorumError {
  let shown = reason;
  for (const secret of secrets) if (secret) shown = shown.replaceAll(secret, "hidden");
  const suffix = shown === "" ? "" : `: ${shown.slice(0, MAX_LOGGED_REASON_LENGTH)}`;
  return new KvorumError("unavailable", `${service} responded with status ${status}${suffix}`);
}

/** Parses a JSON object, or returns `undefined`. The parser's message would quote the text. */
export function parseJsonObject(text: string): JsonObject | undefined {
  try {
    const value: JsonValue = JSON.parse(text);
    return isJsonObject(value) ? value : undefined;
  } catch {
    return undefined; // The caller reports which response was invalid.
  }
}
