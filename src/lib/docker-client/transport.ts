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

export interface DockerRequestOptions {
  readonly method: string;
  /** Includes the API version prefix and the query string. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: DockerRequestBody | undefined;
  readonly signal: AbortSignal | undefined;
  /** `false` opens a dedicated connection. */
  readonly agent: Agent | false;
}

/**
 * Sends a request and resolves when the response headers arrive. Rejects with code `unavailable`.
 */
export function sendDockerRequest(
  to: EngineAddress,
  options: DockerRequestOptions,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const sent = createDockerHttpRequest(to, options);
    sent.on("response", resolve);
    sent.on("error", (error) => {
      // The engine may close an idle keep-alive connection at the moment when the client reuses it.
      // The engine has not processed the request in that case, so retrying is safe.
      const stale =
        sent.reusedSocket &&
        "code" in error &&
        error.code === "ECONNRESET" &&
        !isStream(options.body);
      if (stale) sendDockerRequest(to, { ...options, agent: false }).then(resolve, reject);
      else reject(createUnreachableError(to, error));
    });
    sendRequestBody(sent, options.body);
  });
}

/** Creates the request with its headers. `sendRequestBody` sends the body. */
export function createDockerHttpRequest(
  { socketPath, url }: EngineAddress,
  { method, path, headers, body, signal, agent }: DockerRequestOptions,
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

export function sendRequestBody(sent: ClientRequest, body: DockerRequestBody | undefined): void {
  if (isStream(body))
    pipeline(body, sent).catch((error: unknown) =>
      sent.destroy(error instanceof Error ? error : new Error(String(error))),
    );
  else sent.end(body === undefined ? undefined : encodeBody(body));
}

/** Reads the whole response body. Rejects with code `too-large` if it exceeds the limit. */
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
