import http from "node:http";
import { getErrorMessage, KvorumError } from "../../util/errors.ts";
import { bracketIpv6Url } from "../../util/net/bracket-ipv6.ts";
import { redactUrl } from "../../util/net/redact-url.ts";
import {
  appendProxyHint,
  buildBasicAuthorization,
  DialError,
  type DialTimeoutOptions,
  describeDialError,
  describeTlsError,
  dialUrl,
  getProxyForUrl,
  getRootCause,
  getSystemErrorCode,
  getUrlEndpoint,
  type UrlConnection,
} from "../dial/index.ts";
import { MAX_HTTP_REDIRECTS, MAX_HTTP_RESPONSE_HEADER_BYTES } from "../limits.ts";
import { TailBuffer } from "../process/tail-buffer.ts";
import { realClock } from "../time/clock.ts";
import { Deadline } from "../time/deadline.ts";
import { markAsHealthCheckConnection } from "./connection-owner.ts";
import type {
  HttpClientRequest,
  HttpClientResponse,
  OutboundHttpClient,
} from "./host-interfaces.ts";
import { dialInNamespace, dialTlsInNamespace } from "./namespace-dial.ts";

/** An HTTP client that opens a new connection for each request, as health checks require. */
export class NodeOutboundHttpClient implements OutboundHttpClient {
  async request(request: HttpClientRequest): Promise<HttpClientResponse> {
    const deadline = performance.now() + request.timeoutMs;
    let next = request;
    for (let redirects = 0; ; redirects++) {
      const result = await sendOnce(next, deadline);
      if (result.kind === "answer") return result;
      if (redirects === MAX_HTTP_REDIRECTS)
        throw createRequestError(next, `stopped after ${MAX_HTTP_REDIRECTS} redirects`);
      next = buildRedirectRequest(next, result);
    }
  }
}

interface Redirect {
  readonly kind: "redirect";
  readonly status: number;
  readonly location: string;
}

type Outcome = (HttpClientResponse & { readonly kind: "answer" }) | Redirect;

async function sendOnce(request: HttpClientRequest, deadline: number): Promise<Outcome> {
  const url = parseRequestUrl(request);
  const validation = METHOD.test(request.method)
    ? url
    : `net/http: invalid method ${JSON.stringify(request.method)}`;
  if (typeof url === "string" || typeof validation === "string")
    throw new KvorumError("unavailable", String(validation));
  const timeoutMs = Math.max(0, deadline - performance.now());
  using timeout = new Deadline(realClock, timeoutMs, request.signal);
  try {
    return await exchange(request, url, { timeoutMs, signal: timeout.signal });
  } catch (error) {
    const abortReason =
      request.signal?.aborted === true ? CANCELED : timeout.signal.aborted ? TIMED_OUT : undefined;
    const reason = abortReason ?? describeRequestError(error, request, url);
    const isDirect = request.direct !== undefined || request.socketPath !== undefined;
    // The message of a `DialError` names the proxy already.
    const isComplete =
      reason === CANCELED || (error instanceof DialError && reason === error.message);
    const proxy = isDirect || isComplete ? undefined : getProxyForUrl(url);
    throw createRequestError(request, proxy ? appendProxyHint(reason, url, proxy) : reason, error);
  }
}

/**
 * Sends one request and parses the response as leniently as Go's client. Once the status has
 * arrived, a truncated or endless body does not change the result.
 */
async function exchange(
  request: HttpClientRequest,
  url: URL,
  limits: DialTimeoutOptions,
): Promise<Outcome> {
  const { socketPath } = request;
  const connection = socketPath === undefined ? await connect(request, url, limits) : undefined;
  if (connection !== undefined) markAsHealthCheckConnection(connection.socket);
  const headers = [
    ...withBasicAuth(withHost(request.headers, url), url),
    ...(connection?.proxy?.headers ?? []),
  ];
  return new Promise((resolve, reject) => {
    const sent = http.request({
      method: request.method,
      path:
        connection?.proxy === undefined
          ? url.pathname + url.search
          : url.origin + url.pathname + url.search,
      headers: headers.flat(),
      // Lenient parsing is safe here, because each connection carries only one response.
      insecureHTTPParser: true,
      maxHeaderSize: MAX_HTTP_RESPONSE_HEADER_BYTES,
      ...(connection === undefined
        ? { agent: false, socketPath }
        : { createConnection: () => connection.socket }),
    });
    // The `signal` option would also attach a dozen listeners to the request.
    const cancel = (): void => void sent.destroy(limits.signal.reason);
    limits.signal.addEventListener("abort", cancel);
    if (limits.signal.aborted) cancel();
    sent.on("error", reject);
    sent.on("response", (response) => {
      const status = response.statusCode ?? 0;
      const { location } = response.headers;
      const follows = followsRedirect(request, location);
      if (follows && [301, 302, 303].includes(status) && !location) {
        response.destroy();
        reject(new Error(`${status} response missing Location header`));
        return;
      }
      if (follows && [301, 302, 303, 307, 308].includes(status) && location !== undefined) {
        response.destroy();
        resolve({ kind: "redirect", status, location });
        return;
      }
      const body = new TailBuffer(request.keepBytes);
      const done = (): void =>
        resolve({
          kind: "answer",
          status,
          statusText: response.statusMessage || (http.STATUS_CODES[status] ?? ""),
          headers: response.headers,
          body: body.take(),
        });
      response.on("data", (chunk: Buffer) => body.add(chunk));
      for (const part of [sent, response])
        part
          .off("error", reject)
          .on("error", (error) => (request.signal?.aborted === true ? reject(error) : done()));
      // Node would shut the socket down first, which takes another tick. Only TLS needs that.
      if (url.protocol === "http:") response.prependListener("end", () => sent.socket?.destroy());
      response.on("end", done);
    });
    sent.end(request.body);
  });
}

async function connect(
  { identity, skipVerify = false, direct }: HttpClientRequest,
  url: URL,
  limits: DialTimeoutOptions,
): Promise<UrlConnection> {
  if (direct === undefined) return dialUrl(url, { identity, skipVerify }, limits);
  const target = {
    ...getUrlEndpoint(url),
    ...direct,
    identity,
    skipVerify,
    protocols: ["http/1.1"],
  };
  const dial = url.protocol === "https:" ? dialTlsInNamespace : dialInNamespace;
  return { socket: await dial(target, limits), proxy: undefined };
}

/** Adds a Host header if there is none. Node does not add one when headers are passed as a list. */
function withHost(headers: HttpClientRequest["headers"], url: URL): HttpClientRequest["headers"] {
  return headers.some(([name]) => name.toLowerCase() === "host")
    ? headers
    : [["Host", url.host], ...headers];
}

/** Sends the credentials in a URL as basic authentication, unless the request has its own. */
function withBasicAuth(
  headers: HttpClientRequest["headers"],
  url: URL,
): HttpClientRequest["headers"] {
  const credentials = buildBasicAuthorization(url);
  if (credentials === undefined || headers.some(([name]) => name.toLowerCase() === "authorization"))
    return headers;
  return [...headers, ["Authorization", credentials]];
}

/** Matches an HTTP token. */
const METHOD = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/;
const CANCELED = "context canceled";
const TIMED_OUT = "context deadline exceeded (Client.Timeout exceeded while awaiting headers)";

function followsRedirect(
  { followRedirects = true, url }: HttpClientRequest,
  location: string | undefined,
): boolean {
  if (typeof followRedirects === "boolean") return followRedirects;
  const base = bracketIpv6Url(url);
  return !!location && URL.canParse(location, base) && followRedirects(new URL(location, base));
}

/** Credential headers, which follow a redirect only to the same host or its subdomains. */
const CREDENTIALS = ["authorization", "cookie", "cookie2", "www-authenticate"];

/**
 * Builds the next request by Go's rules: 301, 302 and 303 switch to GET, while 307 and 308 repeat
 * the request. Credentials are not sent to other hosts.
 */
function buildRedirectRequest(
  request: HttpClientRequest,
  { status, location }: Redirect,
): HttpClientRequest {
  const before = new URL(bracketIpv6Url(request.url));
  const after = new URL(location, before);
  const dropped =
    after.host === before.host
      ? []
      : ["host", ...(isSameOrSubdomain(after, before) ? [] : CREDENTIALS)];
  const repeatsRequest = status === 307 || status === 308;
  if (!repeatsRequest) dropped.push("content-length", "content-type");
  const headers = request.headers.filter(([name]) => !dropped.includes(name.toLowerCase()));
  if (repeatsRequest) return { ...request, url: after.href, headers };
  const { body: _dropped, ...rest } = request;
  return { ...rest, url: after.href, headers, method: request.method === "HEAD" ? "HEAD" : "GET" };
}

/** Reports whether `after` has the same port as `before`, and the same host or a subdomain. */
function isSameOrSubdomain(after: URL, before: URL): boolean {
  const getPort = ({ port, protocol }: URL): string =>
    port || (protocol === "https:" ? "443" : "80");
  if (getPort(after) !== getPort(before)) return false;
  return (
    after.hostname === before.hostname ||
    (/[a-z]/i.test(before.hostname) && after.hostname.endsWith(`.${before.hostname}`))
  );
}

/** Parses the request's URL. Returns Go's error message if it is invalid. */
function parseRequestUrl(request: HttpClientRequest): URL | string {
  const { url: text } = request;
  if (text.startsWith(":"))
    return `parse ${JSON.stringify(redactUrl(text))}: missing protocol scheme`;
  const scheme = /^([a-zA-Z][a-zA-Z0-9+.-]*):/.exec(text)?.[1]?.toLowerCase() ?? "";
  if (scheme !== "http" && scheme !== "https")
    return createRequestError(request, `unsupported protocol scheme ${JSON.stringify(scheme)}`)
      .message;
  try {
    return new URL(bracketIpv6Url(text));
  } catch {
    return `parse ${JSON.stringify(redactUrl(text))}: invalid URL`;
  }
}

function describeRequestError(error: unknown, request: HttpClientRequest, url: URL): string {
  const cause = getRootCause(error);
  const code = getSystemErrorCode(cause);
  if (getErrorMessage(cause).includes("wrong version number"))
    return "http: server gave HTTP response to HTTPS client";
  if (error instanceof DialError) return error.message;
  const tlsMessage = describeTlsError(cause);
  if (tlsMessage !== undefined) return tlsMessage;
  if (code === "ECONNRESET")
    return getErrorMessage(cause) === "socket hang up" ? "EOF" : "read: connection reset by peer";
  if (code === "" || code.startsWith("HPE_") || code.includes("CERT") || code.startsWith("ERR_"))
    return getErrorMessage(cause);
  if (request.socketPath !== undefined) return describeDialError(error, request.socketPath, "unix");
  return describeDialError(
    error,
    `${url.hostname}:${url.port || (url.protocol === "https:" ? "443" : "80")}`,
  );
}

function createRequestError(
  { method, url, socketPath }: HttpClientRequest,
  reason: string,
  cause?: unknown,
): KvorumError {
  const verb = method.charAt(0) + method.slice(1).toLowerCase();
  const shown =
    socketPath === undefined
      ? redactUrl(url)
      : url.replace(/^http:\/\/[^/]*/, `http://${encodeURIComponent(socketPath)}`);
  return new KvorumError("unavailable", `${verb} ${JSON.stringify(shown)}: ${reason}`, { cause });
}
