import { type IncomingMessage, type ServerResponse, STATUS_CODES } from "node:http";

/** A client's request and the means to respond to it. */
export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Whether the client asked to switch protocols, for example to WebSocket. */
  readonly isUpgrade: boolean;
}

/** Sends a response of the proxy's own, such as `404 Not Found`. */
export function sendStatus(response: ServerResponse, status: number): void {
  response.writeHead(status, STATUS_CODES[status], { "Content-Type": "text/plain; charset=utf-8" });
  response.end(`${status} ${STATUS_CODES[status]}\n`);
}
