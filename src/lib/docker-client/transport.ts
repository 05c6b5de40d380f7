import type { Agent, ClientRequest, IncomingMessage } from "node:http";
import { request } from "node:http";
import { pipeline } from "node:stream/promises";
import { collectBytes } from "../util/byte-collector.ts";
import { getErrorMessage, KvorumError } from "../util/errors.ts";
import { type JsonObject, writeJson } from "../util/json.ts";
import type { EngineAddress } from "./address.ts";
import { RESPONSE_MAX_BYTES } from "./limits.ts";

/** A request body. Objects are encoded as JSON; bytes are sent unchanged. */
export type DockerRequestBody = JsonObject | Uint8Array | AsyncIterable<Uint8Array>;

export interface SendOptions {
  readonly method: string;
  /** Includes the API version prefix and the query string. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: DockerRequestBody | undefined;
  readonly signal: AbortSignal | undefined;
  /** `false` opens a dedicated connection. */
  readonly agent: Agent | false;
}

/** Sends a request and resolves when the response headers arrive. Rejects with `unavailable`. */
export function sendDockerRequest(
  to: EngineAddress,
  options: SendOptions,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const sent = startRequest(to, options);
    sent.on("response", resolve);
    sent.on("error", (error) => {
      // The engine may close a keep-alive connection just as it is reused. The request was not
      // processed, so it is safe to retry.
      const stale =
        sent.reusedSocket &&
        "code" in error &&
        error.code === "ECONNRESET" &&
        !isStream(options.body);
      if (stale) sendDockerRequest(to, { ...options, agent: false }).then(resolve, reject);
      else reject(createUnreachableError(to, error));
    });
    endRequest(sent, options.body);
  });
}

/** Creates the request with its headers. `endRequest` sends the body. */
export function startRequest(
  { socketPath, url }: EngineAddress,
  { method, path, headers, body, signal, agent }: SendOptions,
): ClientRequest {
  const { hostname, port } = new URL(url);
  const target =
    socketPath === undefined
      ? { host: hostname.replace(/^\[|\]$/g, ""), port: port || "80" }
      : { socketPath };
  return request({
    method,
    path,
    agent,
    ...target,
    headers: { ...bodyHeaders(body), ...headers },
    ...(signal === undefined ? {} : { signal }),
  });
}

export function endRequest(sent: ClientRequest, body: DockerRequestBody | undefined): void {
  if (isStream(body))
    pipeline(body, sent).catch((error: unknown) =>
      sent.destroy(error instanceof Error ? error : new Error(String(error))),
    );
  else sent.end(body === undefined ? undefined : encodeBody(body));
}

/** Reads the whole response body. Rejects with `too-large` if it exceeds the limit. */
export async function readResponseBody(message: IncomingMessage): Promise<Buffer> {
  return collectBytes(
    message,
    RESPONSE_MAX_BYTES,
    () =>
      new KvorumError(
        "too-large",
        `The engine's response is longer than ${RESPONSE_MAX_BYTES} bytes`,
      ),
  );
}

export function createUnreachableError(to: EngineAddress, error: unknown): KvorumError {
  return new KvorumError(
    "unavailable",
    `Cannot reach the Docker Engine at ${to.socketPath ?? to.url}: ${getErrorMessage(error)}`,
    { cause: error },
  );
}

function bodyHeaders(body: DockerRequestBody | undefined): Readonly<Record<string, string>> {
  if (body === undefined || isStream(body)) return {};
  const length = { "Content-Length": String(encodeBody(body).length) };
  return body instanceof Uint8Array ? length : { "Content-Type": "application/json", ...length };
}

function encodeBody(body: JsonObject | Uint8Array): Uint8Array {
  return body instanceof Uint8Array ? body : Buffer.from(writeJson(body));
}

function isStream(body: DockerRequestBody | undefined): body is AsyncIterable<Uint8Array> {
  return body !== undefined && Symbol.asyncIterator in body;
}
