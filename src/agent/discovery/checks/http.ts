import { KvorumError } from "../../../lib/util/errors.ts";
import { redactUrl } from "../../../lib/util/net/redact-url.ts";
import { NETWORK_CHECK_TIMEOUT_MS } from "../limits.ts";
import type { CheckProbe } from "./types.ts";

/** Runs an HTTP check. A 2xx status is passing, 429 is warning, and anything else is critical. */
export const runHttpCheck: CheckProbe = async (job, { web, identity }, signal) => {
  const { definition, outputMaxBytes } = job;
  if (web === undefined)
    throw new KvorumError("unavailable", "HTTP checks are not supported on this agent");
  const method = definition.method === "" ? "GET" : definition.method;
  const { status, statusText, body } = await web.request({
    method,
    url: definition.http,
    headers: buildHeaders(definition.header, method, definition.body),
    ...(definition.body === "" ? {} : { body: Buffer.from(definition.body) }),
    skipVerify: definition.tlsSkipVerify,
    identity,
    ...(definition.disableRedirects === true ? { followRedirects: false } : {}),
    timeoutMs: definition.timeoutMs > 0 ? definition.timeoutMs : NETWORK_CHECK_TIMEOUT_MS,
    keepBytes: outputMaxBytes,
    signal,
  });
  const output = `HTTP ${method} ${redactUrl(definition.http)}: ${status} ${statusText} Output: ${body.retained.toString("utf8")}`;
  if (status >= 200 && status < 300) return { status: "passing", output };
  return { status: status === 429 ? "warning" : "critical", output };
};

/**
 * HTTP methods for which a request without a body omits Content-Length. For all other methods, many
 * servers require `Content-Length: 0`.
 */
const BODYLESS_METHODS: ReadonlySet<string> = new Set([
  "GET",
  "HEAD",
  "DELETE",
  "OPTIONS",
  "TRACE",
  "CONNECT",
]);

/** Builds the request headers, adding Consul's defaults for those that are not set. */
function buildHeaders(
  configured: Readonly<Record<string, readonly string[]>>,
  method: string,
  body: string,
): readonly (readonly [string, string])[] {
  const headers = Object.entries(configured).flatMap(([name, values]) =>
    values.map((value): [string, string] => [name, value]),
  );
  const has = (wanted: string): boolean => headers.some(([name]) => name.toLowerCase() === wanted);
  if (!has("user-agent")) headers.push(["User-Agent", "Consul Health Check"]);
  if (!has("accept")) headers.push(["Accept", "text/plain, text/*, */*"]);
  if ((body !== "" || !BODYLESS_METHODS.has(method.toUpperCase())) && !has("content-length"))
    headers.push(["Content-Length", String(Buffer.byteLength(body))]);
  return headers;
}
