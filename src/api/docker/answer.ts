import type { ServerResponse } from "node:http";
import { type JsonValue, writeJson } from "../../lib/util/json.ts";
import type { EngineResponse } from "../../model/index.ts";
import { isBefore } from "./api-version.ts";
import type { ApiFacts } from "./node-engine.ts";

/** From this version on refusals are JSON; before, they were plain text. */
const JSON_FAULTS = "1.24";

/** Answers of the API itself: a status and what becomes its JSON. A body of `undefined` is none. */
export const answer = (status: number, body?: unknown): EngineResponse => ({ status, body });
export const refusal = (status: number, message: string): EngineResponse & { readonly body: { readonly message: string } } => ({ status, body: { message } });
export const PAGE_NOT_FOUND = refusal(404, "page not found");

/** Sends an answer as Docker's daemon does. `version` is the one that the client spoke. */
export function send(response: ServerResponse, { status, body }: EngineResponse, { facts, version }: { facts: ApiFacts; version: string | undefined }): void {
  if (response.destroyed || response.headersSent) return;
  // Docker's router answers this before anything that knows of versions
  const message = status >= 400 ? messageIn(body) : undefined;
  const api = message === PAGE_NOT_FOUND.body.message ? {} : apiHeaders(facts);
  const plain = message !== undefined && version !== undefined && isBefore(version, JSON_FAULTS);
  const text = body === undefined ? "" : plain ? `${message}\n` : jsonLine(body);
  const type = body === undefined ? {} : { "Content-Type": plain ? "text/plain; charset=utf-8" : "application/json" };
  const length = status === 204 || status === 304 ? {} : { "Content-Length": Buffer.byteLength(text) };
  response.writeHead(status, { ...api, ...type, ...length });
  response.end(text);
}

function jsonLine(body: unknown): string | Buffer {
  return body instanceof Uint8Array ? Buffer.concat([body, Buffer.from("\n")]) : `${writeJson(body as JsonValue)}\n`;
}

export function apiHeaders({ version, experimental, os, server }: ApiFacts): Readonly<Record<string, string>> {
  return { "Api-Version": version, ...(experimental === undefined ? {} : { "Docker-Experimental": String(experimental) }), Ostype: os, Server: server };
}

function messageIn(body: unknown): string | undefined {
  const message = typeof body === "object" && body !== null && "message" in body ? body.message : undefined;
  return typeof message === "string" ? message : undefined;
}
