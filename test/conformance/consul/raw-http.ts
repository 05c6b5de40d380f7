// Sends raw, possibly malformed HTTP requests over TCP, and parses the responses.
import { connect } from "node:net";
import type { Failure, Response } from "../replay/http.ts";

/** How long to wait after the last response to see whether the server closes the connection. */
const CLOSE_WAIT_MS = 300;

interface RawResponse extends Response {
  readonly version: string;
}

export interface RawExchange {
  readonly responses: readonly RawResponse[];
  readonly closed: boolean;
}

export interface RawRequest {
  readonly host: string;
  readonly port: number;
  readonly text: string;
  readonly expectedResponses: number;
  readonly timeoutMs: number;
}

export function sendRaw({
  host,
  port,
  text,
  expectedResponses,
  timeoutMs,
}: RawRequest): Promise<RawExchange | Failure> {
  return new Promise((resolve) => {
    let received = "";
    const socket = connect(port, host, () => socket.write(text));
    const finish = (closed: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      const responses = parseResponses(received, closed);
      resolve(responses.length > 0 ? { responses, closed } : { error: "no response" });
    };
    let timer = setTimeout(finish, timeoutMs, false);
    socket.on("data", (chunk) => {
      received += chunk.toString("latin1");
      if (parseResponses(received, false).length < expectedResponses) return;
      clearTimeout(timer);
      timer = setTimeout(finish, CLOSE_WAIT_MS, false);
    });
    socket.on("end", () => finish(true));
    socket.on("error", () => finish(true));
  });
}

/** Returns the complete responses at the start of `input`, which holds one character per byte. */
function parseResponses(input: string, closed: boolean): RawResponse[] {
  const head = /^HTTP\/(\d\.\d) (\d+).*\r\n((?:.+\r\n)*)\r\n/.exec(input);
  if (head === null) return [];
  const headers: Record<string, string> = {};
  for (const [, rawName = "", value = ""] of (head[3] ?? "").matchAll(/([^:\r\n]+): *(.*)/g)) {
    const name = rawName.toLowerCase();
    headers[name] = name in headers ? `${headers[name]}, ${value}` : value;
  }
  const status = Number(head[2]);
  const split = splitBody(input.slice(head[0].length), status, headers, closed);
  if (split === undefined) return [];
  const response = {
    version: head[1] ?? "",
    status,
    headers,
    body: Buffer.from(split.body, "latin1"),
  };
  return [response, ...parseResponses(split.rest, closed)];
}

interface Split {
  readonly body: string;
  readonly rest: string;
}

function splitBody(
  input: string,
  status: number,
  headers: Record<string, string>,
  closed: boolean,
): Split | undefined {
  if ([100, 204, 304].includes(status)) return { body: "", rest: input };
  if (/chunked/i.test(headers["transfer-encoding"] ?? "")) return splitChunkedBody(input);
  const length = Number(headers["content-length"] ?? Number.POSITIVE_INFINITY);
  return input.length >= length || closed
    ? { body: input.slice(0, length), rest: input.slice(length) }
    : undefined;
}

function splitChunkedBody(input: string): Split | undefined {
  let [body, rest] = ["", input];
  for (;;) {
    const sizeLine = /^[0-9a-f]+\r\n/i.exec(rest)?.[0];
    if (sizeLine === undefined) return undefined;
    const size = Number.parseInt(sizeLine, 16);
    const end = sizeLine.length + size;
    if (rest.length < end + 2) return undefined;
    body += rest.slice(sizeLine.length, end);
    rest = rest.slice(end + 2);
    if (size === 0) return { body, rest };
  }
}
