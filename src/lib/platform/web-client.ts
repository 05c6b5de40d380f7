import http from "node:http";
import { unescape as percentDecode } from "node:querystring";
import { withBrackets } from "../util/bare-ipv6.ts";
import { KvorumError, messageOf } from "../util/errors.ts";
import { redactUrl } from "../util/redact-url.ts";
import { realClock } from "./clock.ts";
import { markAsHealthCheck } from "./connection-owner.ts";
import { Deadline } from "./deadline.ts";
import { codeOf, DialFault, type DialLimits, dialFault, dialUrl, rootOf, tlsFault } from "./dial/index.ts";
import { WEB_HEAD_MAX_BYTES, WEB_REDIRECTS_MAX } from "./limits.ts";
import type { WebAnswer, WebClient, WebRequest } from "./outside-ports.ts";
import { TailBuffer } from "./tail-buffer.ts";

/** HTTP of this machine: a connection of its own for every request, as one who looks whether a server lives wants it. */
export class RealWebClient implements WebClient {
  async ask(request: WebRequest): Promise<WebAnswer> {
    const deadline = performance.now() + request.timeoutMs;
    let next = request;
    for (let redirects = 0; ; redirects++) {
      const answer = await once(next, deadline);
      if (answer.kind === "answer") return answer;
      if (redirects === WEB_REDIRECTS_MAX) throw faultOf(next, `stopped after ${WEB_REDIRECTS_MAX} redirects`);
      next = redirected(next, answer);
    }
  }
}

interface Redirect {
  readonly kind: "redirect";
  readonly status: number;
  readonly location: string;
}

type Outcome = (WebAnswer & { readonly kind: "answer" }) | Redirect;

async function once(request: WebRequest, deadline: number): Promise<Outcome> {
  const url = parsed(request);
  const fault = METHOD.test(request.method) ? url : `net/http: invalid method ${JSON.stringify(request.method)}`;
  if (typeof url === "string" || typeof fault === "string") throw new KvorumError("unavailable", String(fault));
  const timeoutMs = Math.max(0, deadline - performance.now());
  using late = new Deadline(realClock, timeoutMs, request.signal);
  try {
    return await exchange(request, url, { timeoutMs, signal: late.signal });
  } catch (error) {
    const over = request.signal?.aborted === true ? CANCELED : late.signal.aborted ? TIMED_OUT : undefined;
    throw faultOf(request, over ?? wordsOf(error, request, url), error);
  }
}

/**
 * Sends one request and takes what comes back as Go's client does, which forgives much. Once the status is there, nothing that follows changes it: neither a body
 * that breaks off nor one that never ends.
 */
async function exchange(request: WebRequest, url: URL, limits: DialLimits): Promise<Outcome> {
  const { identity, skipVerify = false, socketPath } = request;
  const connection = socketPath === undefined ? await dialUrl(url, { identity, skipVerify }, limits) : undefined;
  if (connection !== undefined) markAsHealthCheck(connection.socket);
  const headers = [...withBasicAuth(withHost(request.headers, url), url), ...(connection?.proxy?.headers ?? [])];
  return new Promise((resolve, reject) => {
    const sent = http.request({
      method: request.method,
      path: connection?.proxy === undefined ? url.pathname + url.search : url.origin + url.pathname + url.search,
      headers: headers.flat(),
      signal: limits.signal,
      insecureHTTPParser: true, // for answers it only means to be lenient: nobody takes part of one for another answer, since there is one a connection
      maxHeaderSize: WEB_HEAD_MAX_BYTES,
      ...(connection === undefined ? { agent: false, socketPath } : { createConnection: () => connection.socket }),
    });
    sent.on("error", reject);
    sent.on("response", (response) => {
      const status = response.statusCode ?? 0;
      const { location } = response.headers;
      if ([301, 302, 303].includes(status) && !location) {
        response.destroy();
        reject(new Error(`${status} response missing Location header`));
        return;
      }
      if ([301, 302, 303, 307, 308].includes(status) && location !== undefined) {
        response.destroy();
        resolve({ kind: "redirect", status, location });
        return;
      }
      const body = new TailBuffer(request.keepBytes);
      const done = (): void => resolve({ kind: "answer", status, statusText: response.statusMessage || (http.STATUS_CODES[status] ?? ""), body: body.take() });
      response.on("data", (chunk: Buffer) => body.add(chunk));
      for (const part of [sent, response]) part.off("error", reject).on("error", (error) => (request.signal?.aborted === true ? reject(error) : done()));
      response.on("end", done);
    });
    sent.end(request.body);
  });
}

/** Headers given one by one are sent as they are: the host is not added by itself then. */
function withHost(headers: WebRequest["headers"], url: URL): WebRequest["headers"] {
  return headers.some(([name]) => name.toLowerCase() === "host") ? headers : [["Host", url.host], ...headers];
}

/** Sends the credentials in a URL as basic authentication, unless the request has its own. */
function withBasicAuth(headers: WebRequest["headers"], { username, password }: URL): WebRequest["headers"] {
  if (username + password === "" || headers.some(([name]) => name.toLowerCase() === "authorization")) return headers;
  const credentials = Buffer.from(percentDecode(`${username}:${password}`)).toString("base64");
  return [...headers, ["Authorization", `Basic ${credentials}`]];
}

/** A token, by HTTP. */
const METHOD = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/;
const CANCELED = "context canceled";
const TIMED_OUT = "context deadline exceeded (Client.Timeout exceeded while awaiting headers)";

/** What says who asks: for the host that was meant, and hosts below it. */
const CREDENTIALS = ["authorization", "cookie", "cookie2", "www-authenticate"];

/** Go's rules: after 301, 302 and 303 one gets, after 307 and 308 one does the same again; another host hears no credentials. */
function redirected(request: WebRequest, { status, location }: Redirect): WebRequest {
  const before = new URL(withBrackets(request.url));
  const after = new URL(location, before);
  const dropped = after.host === before.host ? [] : ["host", ...(isWithin(after, before) ? [] : CREDENTIALS)];
  const again = status === 307 || status === 308;
  if (!again) dropped.push("content-length", "content-type");
  const headers = request.headers.filter(([name]) => !dropped.includes(name.toLowerCase()));
  if (again) return { ...request, url: after.href, headers };
  const { body: _dropped, ...rest } = request;
  return { ...rest, url: after.href, headers, method: request.method === "HEAD" ? "HEAD" : "GET" };
}

/** Whether it is the same host and port, or a name below the host's. */
function isWithin(after: URL, before: URL): boolean {
  const portOf = ({ port, protocol }: URL): string => port || (protocol === "https:" ? "443" : "80");
  if (portOf(after) !== portOf(before)) return false;
  return after.hostname === before.hostname || (/[a-z]/i.test(before.hostname) && after.hostname.endsWith(`.${before.hostname}`));
}

/** The URL, or Go's words for what is wrong with it. */
function parsed(request: WebRequest): URL | string {
  const { url: text } = request;
  if (text.startsWith(":")) return `parse ${JSON.stringify(redactUrl(text))}: missing protocol scheme`;
  const scheme = /^([a-zA-Z][a-zA-Z0-9+.-]*):/.exec(text)?.[1]?.toLowerCase() ?? "";
  if (scheme !== "http" && scheme !== "https") return faultOf(request, `unsupported protocol scheme ${JSON.stringify(scheme)}`).message;
  try {
    return new URL(withBrackets(text));
  } catch {
    return `parse ${JSON.stringify(redactUrl(text))}: invalid URL`;
  }
}

function wordsOf(error: unknown, request: WebRequest, url: URL): string {
  const cause = rootOf(error);
  const code = codeOf(cause);
  if (messageOf(cause).includes("wrong version number")) return "http: server gave HTTP response to HTTPS client";
  if (error instanceof DialFault) return error.message;
  const refused = tlsFault(cause);
  if (refused !== undefined) return refused;
  if (code === "ECONNRESET") return messageOf(cause) === "socket hang up" ? "EOF" : "read: connection reset by peer";
  if (code === "" || code.startsWith("HPE_") || code.includes("CERT") || code.startsWith("ERR_")) return messageOf(cause);
  if (request.socketPath !== undefined) return dialFault(error, request.socketPath, "unix");
  return dialFault(error, `${url.hostname}:${url.port || (url.protocol === "https:" ? "443" : "80")}`);
}

function faultOf({ method, url, socketPath }: WebRequest, words: string, cause?: unknown): KvorumError {
  const verb = method.charAt(0) + method.slice(1).toLowerCase();
  const shown = socketPath === undefined ? redactUrl(url) : url.replace(/^http:\/\/[^/]*/, `http://${encodeURIComponent(socketPath)}`);
  return new KvorumError("unavailable", `${verb} ${JSON.stringify(shown)}: ${words}`, { cause });
}
