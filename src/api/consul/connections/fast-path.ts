import type { Socket } from "node:net";
import { isLargeBody, type JsonStream } from "../../../lib/platform/index.ts";
import type { RequestOrigin } from "../../callers/index.ts";
import type { HttpContext } from "../context.ts";
import { dispatchBufferedApiRequest, handleRequestError } from "../dispatch.ts";
import { QueryParams } from "../query.ts";
import { HttpApiRequest, type RequestTransportInfo } from "../request.ts";
import { recordRequest } from "../request-log.ts";
import { recordOutcome } from "../request-outcomes.ts";
import { type ResolvedTarget, resolveRequestTarget } from "../resolve.ts";
import {
  type EncodedResponse,
  ResponseEncoder,
  type ResponseFormat,
} from "../responses/response-encoder.ts";
import { isJsonStream, type RouteResponse } from "../responses/route-response.ts";
import { createBodyWriter, sendListBody } from "../responses/send-list.ts";
import type { Route } from "../route.ts";
import type { Exchange } from "./exchange.ts";
import type { FastPathRequest } from "./fast-path-request.ts";
import { getStatusLineByte } from "./half-open.ts";

interface RoutedRequest {
  readonly request: FastPathRequest;
  readonly target: Extract<ResolvedTarget, { readonly kind: "endpoint" }>;
  readonly route: Route;
  readonly query: QueryParams;
}

/** Serves simple requests without node:http and Koa. The responses are byte-identical to theirs. */
export class FastPath {
  readonly #context: HttpContext;
  readonly #writer: ResponseEncoder;

  constructor(context: HttpContext) {
    this.#context = context;
    this.#writer = new ResponseEncoder(context);
  }

  /** Returns an exchange that has not started, or `undefined` if the request needs Koa. */
  accept(request: FastPathRequest, socket: Socket): FastExchange | undefined {
    const context = this.#context;
    const target = resolveRequestTarget(request.target, context.table);
    if (target.kind !== "endpoint") return undefined;
    const route = target.endpoint.byMethod.get(request.method);
    if (route?.allowsFastPath !== true || !acceptsBody(route, request.body, context))
      return undefined;
    const query = QueryParams.parse(target.rawQuery);
    if (query === undefined) return undefined;
    return new FastExchange({ request, target, route, query }, socket, context, this.#writer);
  }
}

class FastExchange implements Exchange, RequestTransportInfo {
  readonly call: HttpApiRequest;
  readonly #routed: RoutedRequest;
  readonly #socket: Socket;
  readonly #context: HttpContext;
  readonly #writer: ResponseEncoder;
  #cancellations: (() => void)[] | undefined;
  #hasSentHead = false;
  /** The bytes of the response that were sent early, to probe a half-closed client. */
  #probedBytes = 0;

  constructor(
    routed: RoutedRequest,
    socket: Socket,
    context: HttpContext,
    writer: ResponseEncoder,
  ) {
    this.#routed = routed;
    this.#socket = socket;
    this.#context = context;
    this.#writer = writer;
    const { request, target, query } = routed;
    this.call = new HttpApiRequest({ path: target.path, rest: target.rest, query }, this);
    this.call.body = request.body;
  }

  get method(): string {
    return this.#routed.request.method;
  }

  get url(): string {
    return this.#routed.request.target;
  }

  get stream(): AsyncIterable<Uint8Array> {
    return NO_STREAM;
  }

  get mayComeFromBrowser(): boolean {
    return this.#routed.request.headers.mayComeFromBrowser;
  }

  get origin(): RequestOrigin {
    return { headers: this.#routed.request.headers.toObject(), socket: this.#socket };
  }

  get remoteAddress(): string | undefined {
    return this.#socket.remoteAddress;
  }

  get remotePort(): number | undefined {
    return this.#socket.remotePort;
  }

  header(name: string): string {
    return this.#routed.request.headers.get(name);
  }

  onGone(cancel: () => void): void {
    if (this.#socket.destroyed) queueMicrotask(cancel);
    else if (this.#cancellations === undefined) this.#cancellations = [cancel];
    else this.#cancellations.push(cancel);
  }

  sendContinue(): void {
    // The body has already been received.
  }

  takeProbeByte(): string | undefined {
    return this.#hasSentHead ? undefined : getStatusLineByte(this.#probedBytes++);
  }

  abort(): void {
    for (const cancel of this.#cancellations ?? []) cancel();
  }

  /** Runs the route, and calls `onDone` after writing the response, synchronously if possible. */
  run(onDone: () => void): void {
    const { call } = this;
    const { request, target, route, query } = this.#routed;
    const { routeContext } = this.#context;
    const startedAt = routeContext.platform.clock.now();
    const format = {
      pretty: query.has("pretty") || routeContext.config.alwaysPretty,
      zip: request.headers.acceptsGzip,
      closes: request.headers.closes || request.isHttp10,
      isHttp10: request.isHttp10,
    };
    dispatchBufferedApiRequest(route, call, routeContext, this.#context.gate, (response) => {
      this.#cancellations = undefined;
      let sending: Promise<void> | undefined;
      try {
        sending = this.#send(response, format);
      } catch (error) {
        // Formatting failed, so nothing was sent yet.
        sending = this.#send(handleRequestError(error, call, routeContext), {
          ...format,
          pretty: false,
        });
      }
      recordOutcome(route, call, startedAt, this.#context);
      recordRequest(target.endpoint, call, response, startedAt, this.#context);
      if (sending === undefined) onDone();
      else void sending.then(onDone);
    });
  }

  /** Sends a response. Returns `undefined` if it was sent synchronously. */
  #send(response: RouteResponse, format: ResponseFormat): Promise<void> | undefined {
    if (isJsonStream(response.body)) return this.#sendList(response, response.body, format);
    if (this.#socket.destroyed) return undefined;
    const written = this.#writer.write(response, format);
    if (written instanceof Promise) return written.then((bytes) => this.#write(bytes));
    if (written === undefined)
      this.#socket.destroy(); // Fast path routes have no other streams.
    else this.#write(written);
    return undefined;
  }

  async #sendList(
    response: RouteResponse,
    body: JsonStream,
    format: ResponseFormat,
  ): Promise<void> {
    if (this.#socket.destroyed) return body[Symbol.dispose]();
    this.#write({ head: this.#writer.formatStreamHead(response, format), body: undefined });
    const writer = createBodyWriter(this.#socket, { isChunked: !format.isHttp10 });
    const closed = new Promise((resolve) => writer.once("close", resolve));
    await sendListBody(body, writer, format, this.#context.routeContext);
    await closed;
  }

  #write({ head, body }: EncodedResponse): void {
    if (this.#socket.destroyed) return;
    this.#hasSentHead = true;
    if (body !== undefined) this.#socket.cork();
    if (typeof head === "string") this.#socket.write(head.slice(this.#probedBytes), "latin1");
    else this.#socket.write(this.#probedBytes === 0 ? head : head.subarray(this.#probedBytes));
    if (body !== undefined) {
      this.#socket.write(body);
      this.#socket.uncork();
    }
  }
}

function acceptsBody(route: Route, body: Buffer, { routeContext }: HttpContext): boolean {
  if (route.body === undefined) return body.length === 0;
  // The general path parses a large body in time slices.
  if (isLargeBody(body)) return false;
  return (
    route.body.kind === "collect" && body.length <= route.body.limit(routeContext.config).announced
  );
}

const NO_STREAM: AsyncIterable<Uint8Array> = {
  [Symbol.asyncIterator]: () => ({ next: () => Promise.resolve({ done: true, value: undefined }) }),
};
