import type { Agent, ClientRequest, IncomingMessage } from "node:http";
import { request } from "node:http";
import { pipeline } from "node:stream/promises";
import { collectBytes } from "../util/byte-collector.ts";
import { KvorumError, messageOf } from "../util/errors.ts";
import { type JsonObject, writeJson } from "../util/json.ts";
import type { EngineAddress } from "./address.ts";
import { ANSWER_MAX_BYTES } from "./limits.ts";

/** An object is sent as JSON, bytes as they are. */
export type Body = JsonObject | Uint8Array | AsyncIterable<Uint8Array>;

export interface Sending {
  readonly method: string;
  /** With version and query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Body | undefined;
  readonly signal: AbortSignal | undefined;
  /** `false`: a connection of its own. */
  readonly agent: Agent | false;
}

/** Sends a request and resolves with the head of the answer. Rejects with `unavailable`. */
export function send(to: EngineAddress, sending: Sending): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const sent = begin(to, sending);
    sent.on("response", resolve);
    sent.on("error", (error) => {
      // The engine may close a kept connection in the moment in which it is used again: nothing was done then.
      const stale = sent.reusedSocket && "code" in error && error.code === "ECONNRESET" && !isStream(sending.body);
      if (stale) send(to, { ...sending, agent: false }).then(resolve, reject);
      else reject(unreachable(to, error));
    });
    finish(sent, sending.body);
  });
}

/** The request with its headers; `finish` sends the body. */
export function begin({ socketPath, url }: EngineAddress, { method, path, headers, body, signal, agent }: Sending): ClientRequest {
  const { hostname, port } = new URL(url);
  const place = socketPath === undefined ? { host: hostname.replace(/^\[|\]$/g, ""), port: port || "80" } : { socketPath };
  return request({ method, path, agent, ...place, headers: { ...bodyHeaders(body), ...headers }, ...(signal === undefined ? {} : { signal }) });
}

export function finish(sent: ClientRequest, body: Body | undefined): void {
  if (isStream(body)) pipeline(body, sent).catch((error: unknown) => sent.destroy(error instanceof Error ? error : new Error(String(error))));
  else sent.end(body === undefined ? undefined : bytesOf(body));
}

/** Reads an answer to its end. Rejects with `too-large`. */
export async function bodyOf(message: IncomingMessage): Promise<Buffer> {
  return collectBytes(message, ANSWER_MAX_BYTES, () => new KvorumError("too-large", `The engine's answer is longer than ${ANSWER_MAX_BYTES} bytes`));
}

export function unreachable(to: EngineAddress, error: unknown): KvorumError {
  return new KvorumError("unavailable", `Cannot reach the Docker Engine at ${to.socketPath ?? to.url}: ${messageOf(error)}`, { cause: error });
}

function bodyHeaders(body: Body | undefined): Readonly<Record<string, string>> {
  if (body === undefined || isStream(body)) return {};
  const length = { "Content-Length": String(bytesOf(body).length) };
  return body instanceof Uint8Array ? length : { "Content-Type": "application/json", ...length };
}

function bytesOf(body: JsonObject | Uint8Array): Uint8Array {
  return body instanceof Uint8Array ? body : Buffer.from(writeJson(body));
}

function isStream(body: Body | undefined): body is AsyncIterable<Uint8Array> {
  return body !== undefined && Symbol.asyncIterator in body;
}
