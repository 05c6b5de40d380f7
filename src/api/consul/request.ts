import type { IncomingMessage, ServerResponse } from "node:http";
import {
  type AuditedObject,
  type AuditRecord,
  onClientGone,
  setKeptAlive,
} from "../../lib/platform/index.ts";
import type { ByteString } from "../../lib/util/byte-string.ts";
import { byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { BROWSER_HEADERS, type RequestOrigin } from "../callers/index.ts";
import { keepOpenAfterServerClose } from "./connections/open-connections.ts";
import type { QueryParams } from "./query.ts";
import type { RouteResponse } from "./responses/route-response.ts";

const NO_BODY = Buffer.alloc(0);

/** Transport-level details of a request. */
export interface RequestTransportInfo {
  readonly method: string;
  /** The raw target from the request line. */
  readonly url: string;
  readonly remoteAddress: string | undefined;
  readonly remotePort: number | undefined;
  /** Identifies the caller. Privileged routes reject the call if this is missing. */
  readonly origin?: RequestOrigin | undefined;
  /** If false, the request has none of the `BROWSER_HEADERS`, and `origin` need not be built. */
  readonly mayComeFromBrowser: boolean;
  /** The progress of the upload. Missing if the request arrived in one piece. */
  readonly request?: Pick<IncomingMessage, "complete" | "errored"> | undefined;
  readonly response?: ServerResponse | undefined;
  /**
   * Returns the first value of a header, or an empty string if it is absent. `name` must be
   * lowercase.
   */
  header(name: string): string;
  /** Calls `cancel` if the client disconnects before the response is sent. */
  onGone(cancel: () => void): void;
  /** Keeps the connection open for this response while the agent restarts its HTTP server. */
  surviveRestart?(): void;
  /** Sends `100 Continue` if the client is waiting for it. */
  sendContinue(): void;
  /** The request body as a stream. */
  readonly stream: AsyncIterable<Uint8Array>;
}

export type AuditedResponse = Pick<RouteResponse, "status" | "body">;

/** The audit record of a request in progress. Its handler adds the objects that it changes. */
export interface RequestAudit {
  /** The name of the object of an Engine API request. */
  object: string | undefined;
  /** Set by a handler whose status is 200 although it skipped some or all of its writes. */
  outcome: AuditRecord["outcome"];
  /** Adds objects. They must contain no value and no secret. */
  add(objects: readonly AuditedObject[]): void;
  /** Attributes the request to a token other than its own, such as the one in its body. */
  attributeTo(token: string): void;
  /** Waits until the token has been looked up. A handler calls this before it deletes the token. */
  waitForCaller(): Promise<void>;
  /** Writes the record, once the caller is known. */
  finish(response: AuditedResponse): void;
}

/** A request as routes see it, independent of Koa, node:http and sockets. */
export class HttpApiRequest {
  readonly method: string;
  /** The decoded, normalized path. */
  readonly path: ByteString;
  /** The part of the path after the route's prefix. Empty for routes without a path parameter. */
  readonly rest: ByteString;
  query: QueryParams;
  /** The buffered body, if the route accepts one. */
  body: Buffer = NO_BODY;
  /** When the body had arrived, if the agent had to wait for it. */
  bodyReceivedAt: number | undefined;
  /** The error with which the request has failed, if it has. */
  error: unknown;
  /** The request's audit record. Undefined if the audit log is off, or omits such requests. */
  audit: RequestAudit | undefined;
  readonly source: RequestTransportInfo;

  constructor(
    where: { readonly path: ByteString; readonly rest: ByteString; readonly query: QueryParams },
    source: RequestTransportInfo,
  ) {
    this.method = source.method;
    this.path = where.path;
    this.rest = where.rest;
    this.query = where.query;
    this.source = source;
  }

  /** The path parameter (`rest`), decoded as UTF-8. */
  get name(): string {
    return byteStringToUtf8(this.rest);
  }

  header(name: string): string {
    return this.source.header(name);
  }

  /**
   * The ACL token. In order of precedence: the `token` query parameter, `X-Consul-Token`, then
   * `Authorization: Bearer`.
   */
  get token(): string {
    const queryToken = this.query.get("token");
    if (queryToken !== "") return queryToken;
    const headerToken = this.header("x-consul-token");
    if (headerToken !== "") return headerToken;
    const authorization = this.header("authorization");
    if (authorization === "") return "";
    const [scheme = "", bearer = ""] = authorization.trim().split(/\s+/);
    return scheme.toLowerCase() === "bearer" ? bearer : "";
  }

  /** Identifies the client in a `FairQueue`. */
  get caller(): string {
    return this.token || (this.source.remoteAddress ?? "");
  }

  /** The request body, for routes that stream it. Stopping early does not close the connection. */
  get stream(): AsyncIterable<Uint8Array> {
    return this.source.stream;
  }

  /**
   * Calls `cancel` if the client disconnects before the response is sent. Pass it to backend calls
   * that may block.
   */
  readonly onGone = (cancel: () => void): void => this.source.onGone(cancel);
}

/** A request received through node:http. */
export class NodeHttpTransportInfo implements RequestTransportInfo {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;

  constructor(request: IncomingMessage, response: ServerResponse) {
    this.#request = request;
    this.#response = response;
  }

  get mayComeFromBrowser(): boolean {
    return BROWSER_HEADERS.some((name) => name in this.#request.headers);
  }

  get origin(): RequestOrigin {
    return this.#request;
  }

  get request(): IncomingMessage {
    return this.#request;
  }

  get response(): ServerResponse {
    return this.#response;
  }

  get method(): string {
    return this.#request.method ?? "";
  }

  get url(): string {
    return this.#request.url ?? "";
  }

  get remoteAddress(): string | undefined {
    return this.#request.socket.remoteAddress;
  }

  get remotePort(): number | undefined {
    return this.#request.socket.remotePort;
  }

  header(name: string): string {
    const value = this.#request.headers[name];
    return typeof value === "string" ? value : (value?.[0] ?? "");
  }

  get stream(): AsyncIterable<Uint8Array> {
    return iterateBody(this.#request);
  }

  /**
   * Sends `100 Continue` if the client expects it. If the server responds without calling this
   * method, the client sends no body and the connection is closed.
   */
  sendContinue(): void {
    if (this.header("expect").toLowerCase() !== "100-continue") return;
    this.#response.writeContinue();
    setKeptAlive(this.#response, this.#request.headers.connection?.toLowerCase() !== "close");
  }

  surviveRestart(): void {
    setKeptAlive(this.#response, false);
    keepOpenAfterServerClose(this.#request.socket);
  }

  onGone(cancel: () => void): void {
    onClientGone(this.#response, cancel);
  }
}

/**
 * Iterates over the request body. Node's own iterator would destroy the request and detach its
 * socket if the consumer stopped early or threw.
 */
async function* iterateBody(request: IncomingMessage): AsyncGenerator<Uint8Array> {
  for await (const chunk of request.iterator({ destroyOnReturn: false })) yield chunk as Uint8Array;
}
