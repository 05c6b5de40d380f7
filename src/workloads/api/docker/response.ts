import type { ServerResponse } from "node:http";
import { type Clock, type JsonStream, sendJsonStream } from "../../../lib/platform/index.ts";
import { isOlderApiVersion } from "../../../lib/util/api-version.ts";
import { type JsonValue, writeJson } from "../../../lib/util/json.ts";
import type { EngineResponse } from "../../../model/workload/index.ts";
import type { ApiServerInfo } from "./node-engine.ts";

/** The first API version with JSON error bodies. Earlier versions use plain text. */
const JSON_ERRORS_VERSION = "1.24";

/** Creates a response. `body` is sent as JSON, or omitted if `undefined`. */
export const createEngineApiResponse = (status: number, body?: unknown): EngineResponse => ({
  status,
  body,
});
export const createEngineApiError = (
  status: number,
  message: string,
): EngineResponse & { readonly body: { readonly message: string } } => ({
  status,
  body: { message },
});
export const PAGE_NOT_FOUND = createEngineApiError(404, "page not found");

/**
 * Sends a response in the Docker daemon's format. `version` is the API version that the client
 * requested.
 */
export function sendEngineResponse(
  response: ServerResponse,
  { status, body }: EngineResponse,
  { serverInfo, version }: { serverInfo: ApiServerInfo; version: string | undefined },
): void {
  if (response.destroyed || response.headersSent) return;
  // Docker's router sends "page not found" before the middleware that adds the version headers.
  const message = status >= 400 ? getErrorMessage(body) : undefined;
  const api = message === PAGE_NOT_FOUND.body.message ? {} : buildEngineApiHeaders(serverInfo);
  const plain =
    message !== undefined &&
    version !== undefined &&
    isOlderApiVersion(version, JSON_ERRORS_VERSION);
  const text = body === undefined ? "" : plain ? `${message}\n` : jsonLine(body);
  const type =
    body === undefined
      ? {}
      : { "Content-Type": plain ? "text/plain; charset=utf-8" : "application/json" };
  const length =
    status === 204 || status === 304 ? {} : { "Content-Length": Buffer.byteLength(text) };
  response.writeHead(status, { ...api, ...type, ...length });
  response.end(text);
}

/** Sends a long list, at the pace of the client. Rejects if the client leaves or stops reading. */
export async function sendEngineList(
  response: ServerResponse,
  list: JsonStream,
  { serverInfo, clock }: { serverInfo: ApiServerInfo; clock: Clock },
): Promise<void> {
  const headers = { ...buildEngineApiHeaders(serverInfo), "Content-Type": "application/json" };
  response.writeHead(200, headers);
  let hasEnded = false;
  const next = async (): Promise<Buffer | undefined> => {
    if (hasEnded) return undefined;
    const chunk = await list.next();
    hasEnded = chunk === undefined;
    return chunk ?? Buffer.from("\n");
  };
  await sendJsonStream(clock, { next, [Symbol.dispose]: () => list[Symbol.dispose]() }, response);
}

function jsonLine(body: unknown): string | Buffer {
  return body instanceof Uint8Array
    ? Buffer.concat([body, Buffer.from("\n")])
    : `${writeJson(body as JsonValue)}\n`;
}

export function buildEngineApiHeaders({
  version,
  experimental,
  os,
  server,
}: ApiServerInfo): Readonly<Record<string, string>> {
  return {
    "Api-Version": version,
    ...(experimental === undefined ? {} : { "Docker-Experimental": String(experimental) }),
    Ostype: os,
    Server: server,
  };
}

function getErrorMessage(body: unknown): string | undefined {
  const message =
    typeof body === "object" && body !== null && "message" in body ? body.message : undefined;
  return typeof message === "string" ? message : undefined;
}
