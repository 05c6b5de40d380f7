import { connect, type Socket } from "node:net";

/** The bytes received on a connection, as Latin-1, and whether the server closed it. */
export interface RawResponse {
  readonly text: string;
  readonly closed: boolean;
}

/**
 * Opens a connection and sends `bytes`, followed by `later` in a separate write. Reads the response
 * until `enough` returns true or the server closes the connection.
 */
export function sendRaw(
  port: number,
  bytes: string,
  enough: (text: string) => boolean = hasCompleteResponse,
  later = "",
): Promise<RawResponse> {
  return new Promise((resolve, reject) => {
    let text = "";
    const socket = connect(port, "127.0.0.1", () =>
      socket.write(bytes, "latin1", () => socket.write(later, "latin1")),
    );
    const done = (closed: boolean): void => {
      socket.destroy();
      resolve({ text, closed });
    };
    socket.on("data", (chunk) => {
      text += chunk.toString("latin1");
      if (enough(text)) void turns(CLOSE_WAIT_TICKS).then(() => done(false));
    });
    socket.on("end", () => done(true));
    socket.on("error", reject);
  });
}

/**
 * The number of event-loop ticks to wait for the connection to close after a response. A few ticks
 * suffice because the client and server share this process.
 */
const CLOSE_WAIT_TICKS = 50;

/** Yields to the event loop `count` times. */
export async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await new Promise((resolve) => setImmediate(resolve));
}

/** Returns whether `text` contains at least one complete response. */
function hasCompleteResponse(text: string): boolean {
  return splitResponses(text).length >= 1;
}

export function splitResponses(text: string): string[] {
  const responses: string[] = [];
  let rest = text;
  for (let end = rest.indexOf("\r\n\r\n"); end !== -1; end = rest.indexOf("\r\n\r\n")) {
    const head = rest.slice(0, end).toLowerCase();
    const length = /\r\ncontent-length: (\d+)/.exec(head)?.[1];
    const size = length === undefined ? chunkedSize(head, rest.slice(end + 4)) : Number(length);
    if (size === undefined || rest.length < end + 4 + size) break;
    responses.push(rest.slice(0, end + 4 + size));
    rest = rest.slice(end + 4 + size);
  }
  return responses;
}

function chunkedSize(head: string, body: string): number | undefined {
  if (/^http\/1\.1 100/.test(head)) return 0;
  if (!head.includes("\r\ntransfer-encoding: chunked")) return undefined;
  const end = body.startsWith("0\r\n\r\n") ? 0 : body.indexOf("\r\n0\r\n\r\n");
  return end === -1 ? undefined : end === 0 ? 5 : end + 7;
}

/** Removes the `Date` header so that responses can be compared. */
export function stripDateHeader(response: string): string {
  return response.replace(/\r\nDate: [^\r]*/, "");
}

export function getResponseBody(response: string): string {
  return response.slice(response.indexOf("\r\n\r\n") + 4);
}

export function getResponseStatus(response: string): number {
  return Number(/^HTTP\/1\.[01] (\d+)/.exec(response)?.[1]);
}

export function getResponseHeader(response: string, name: string): string | undefined {
  return new RegExp(`\r\n${name}: ([^\r]*)`, "i").exec(
    response.slice(0, response.indexOf("\r\n\r\n")),
  )?.[1];
}

/** Opens a connection without sending anything. */
export function openIdleConnection(port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, "127.0.0.1", () => resolve(socket));
    socket.on("error", reject);
  });
}
