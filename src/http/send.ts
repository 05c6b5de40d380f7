import type { IncomingMessage, ServerResponse } from "node:http";
import { passBugs } from "../base/assert.ts";
import { type Answer, type Flow, laidOut } from "./answer.ts";
import { saidAhead } from "./connections.ts";
import { acceptsGzip, zippedOnce } from "./gzip.ts";
import { createStreamCompressor, sendLive } from "./live-response.ts";
import { hasSuccessor } from "./turns.ts";

/** How answers of this server look besides their content. */
export interface ResponseOptions {
  /** `http_config.response_headers`, name and value in turn. */
  readonly extraHeaders: readonly string[];
}

/** Sends the answer of an endpoint: laid out when `pretty`, compressed when the client takes it. */
export function sendAnswer(
  answer: Answer,
  request: IncomingMessage,
  response: ServerResponse,
  how: { readonly pretty: boolean; readonly responseOptions: ResponseOptions },
): void {
  const body = laidOut(answer, how.pretty);
  const zip = body !== undefined && acceptsGzip(request.headers["accept-encoding"]);
  const head = headOf(answer, zip, how.responseOptions);
  if (body === undefined) {
    finish(request, response, answer.status, head, undefined);
  } else if (typeof body === "string" || body instanceof Uint8Array) {
    if (zip) sendZipped(body, request, response, { status: answer.status, head });
    else finish(request, response, answer.status, head, body);
  } else {
    writeHead(request, response, answer.status, head);
    response.flushHeaders();
    if ("chunks" in body) void sendFlow(body, response, zip);
    else sendLive(body, response, zip);
  }
}

/** Head and body in one go, with a length. */
export function finish(request: IncomingMessage, response: ServerResponse, status: number, head: string[], body: string | Uint8Array | undefined): void {
  head.push("Content-Length", body === undefined ? "0" : String(typeof body === "string" ? Buffer.byteLength(body) : body.byteLength));
  writeHead(request, response, status, head);
  response.end(body);
}

function headOf(answer: Answer, zip: boolean, responseOptions: ResponseOptions): string[] {
  const head: string[] = [];
  if (zip) head.push("Content-Encoding", "gzip");
  if (answer.contentType !== "") head.push("Content-Type", answer.contentType);
  head.push("Vary", "Accept-Encoding");
  for (const part of answer.headers) head.push(part);
  for (const part of responseOptions.extraHeaders) head.push(part);
  return head;
}

/** Node names the connection's fate in every answer; Go does so only where it is not the version's default. */
function writeHead(request: IncomingMessage, response: ServerResponse, status: number, head: string[]): void {
  if (request.socket.readableEnded && !hasSuccessor(response)) response.shouldKeepAlive = false; // nothing more will be asked here
  if (request.httpVersionMinor === 1 && response.shouldKeepAlive && !head.includes("Connection")) response.removeHeader("Connection");
  response.writeHead(status, head);
  const said = saidAhead(response);
  if (request.httpVersionMinor === 0 || said > 0) changeHead(response, (made) => (request.httpVersionMinor === 0 ? inOldVersion(made) : made).slice(said));
}

/** Node writes `HTTP/1.1` whatever was asked; Go answers 1.0 in 1.0. */
function inOldVersion(head: string): string {
  return head.replace(/^HTTP\/1\.1/, "HTTP/1.0");
}

/** The head is still to be sent when it has just been made. */
function changeHead(response: ServerResponse, change: (head: string) => string): void {
  const made: { _header?: unknown } = response as unknown as { _header?: unknown }; // not in Node's types; left alone if it is not as expected
  if (typeof made._header === "string") made._header = change(made._header);
}

function sendZipped(
  body: string | Uint8Array,
  request: IncomingMessage,
  response: ServerResponse,
  { status, head }: { readonly status: number; readonly head: string[] },
): void {
  const zipped = body.length === 0 ? undefined : zippedOnce(body);
  if (zipped instanceof Promise) zipped.then((bytes) => finish(request, response, status, head, bytes)).catch((error: unknown) => breakOff(response, error));
  else finish(request, response, status, head, zipped);
}

/** An answer that breaks off in the middle ends its connection: the client must not take half for the whole. */
async function sendFlow(flow: Flow, response: ServerResponse, zip: boolean): Promise<void> {
  const out = zip ? createStreamCompressor(response) : response;
  if (out !== response) out.pipe(response);
  try {
    for await (const chunk of flow.chunks) {
      if (response.destroyed) return;
      if (!out.write(chunk)) await drained(out, response);
    }
    out.end();
  } catch (error) {
    breakOff(response, error);
  }
}

function breakOff(response: ServerResponse, error: unknown): void {
  passBugs(error);
  response.destroy(error instanceof Error ? error : undefined);
}

/** Until `out` takes more, or the client has gone. */
function drained(out: NodeJS.WritableStream, response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      out.removeListener("drain", done);
      response.removeListener("close", done);
      resolve();
    };
    out.once("drain", done);
    response.once("close", done);
  });
}
