import { type Clock, getListBudget, type Logger } from "../../lib/platform/index.ts";
import { markActivity } from "../../lib/util/activity.ts";
import { assertNever, crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { asPromise } from "../../lib/util/async/maybe-async.ts";
import { IdTable } from "../../lib/util/collections/id-table.ts";
import { encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { KvorumError, SERVER_STARTING_DETAIL } from "../../lib/util/errors.ts";
import type { PageStream } from "../../lib/util/page-stream.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import {
  getMorePages,
  isPagedMethod,
  type ReadResponse,
  RPC_METHODS,
  type RpcBackend,
  SENDING_AGENT,
  type StreamingRpcMethods,
} from "../../model/index.ts";
import { CALL_FORMS, type ResponseForm } from "./compact/calls.ts";
import { encodeDataFrame, encodeMessage, FRAME_KIND } from "./frames.ts";
import { PageSender } from "./kept-pages.ts";
import * as limits from "./limits.ts";
import type { RpcMetrics } from "./metrics.ts";
import { PLAIN_PAGES } from "./page-codec.ts";
import { OutgoingPages } from "./pages.ts";
import { encodeError } from "./remote-error.ts";
import { isStateRead, ReplyWriter } from "./replies.ts";
import { ReplyPacer } from "./reply-pacer.ts";
import { decodeRequest, decodeStreamRequest, isRpcMethodName } from "./requests.ts";
import type { RpcSendQueue } from "./send-queue.ts";
import { SIGN_CERTIFICATE_METHOD } from "./signing.ts";
import { IncomingStream, OutgoingStream } from "./stream.ts";

export interface IncomingCallsOptions {
  readonly outbox: RpcSendQueue;
  readonly clock: Clock;
  readonly metrics: RpcMetrics;
  readonly logger: Logger;
  /** The peer's address. */
  readonly remote: string;
  /** Returns the backend that handles calls, or `undefined` while the server is starting. */
  readonly handler: () => RpcBackend | undefined;
  /**
   * If the peer may only send certificate signing requests, returns the reason. Otherwise returns
   * `undefined`.
   */
  readonly restriction: () => string | undefined;
  readonly sign: (request: unknown) => Promise<unknown>;
  /** Returns true once the server is stopping, and may start no more large reads. */
  readonly isDraining: () => boolean;
  /** Closes the connection. */
  readonly fail: (error: KvorumError) => void;
}

interface RunningCall {
  cancel: () => void;
  /** Set if the caller expects a compact response. */
  readonly form?: ResponseForm | undefined;
}

/** Handles the incoming calls and streams of one connection. */
export class IncomingCalls {
  readonly #options: IncomingCallsOptions;
  readonly #running = new IdTable<RunningCall>();
  readonly #uploads = new Map<number, IncomingStream>();
  readonly #downloads = new Map<number, OutgoingStream | OutgoingPages>();
  readonly #replies = new ReplyWriter();
  readonly #pageSender: PageSender;
  readonly #pacer: ReplyPacer;
  /** The downloads that have ended, but whose last bytes may not have reached the peer. */
  #unconfirmedEnds = 0;
  #closed = false;

  constructor(options: IncomingCallsOptions) {
    this.#options = options;
    this.#pageSender = new PageSender(options.outbox);
    this.#pacer = new ReplyPacer(options.outbox, options.clock, (id, value) =>
      this.#respond(id, value),
    );
  }

  /** Whether closing the connection would cut off a large reply or a snapshot. */
  get isStreaming(): boolean {
    return this.#downloads.size > 0 || this.#unconfirmedEnds > 0;
  }

  /** Whether a stream in either direction is waiting for the peer. */
  get awaitsPeer(): boolean {
    return this.isStreaming || this.#uploads.size > 0;
  }

  handlePong(): void {
    if (this.#unconfirmedEnds > 0) this.#unconfirmedEnds -= 1;
  }

  /** Ends a download, and sends a ping behind it, whose pong shows that the peer has all of it. */
  #endDownload(end: readonly unknown[]): void {
    const { outbox } = this.#options;
    outbox.bulk(FRAME_KIND.endDown, encodeMsgpack(end));
    outbox.bulk(FRAME_KIND.ping, encodeMsgpack([]));
    this.#unconfirmedEnds += 1;
  }

  /** Runs a call. `name` is a method or the number of a compact form. */
  call(id: number, name: unknown, fields: unknown): void {
    const form = typeof name === "number" ? CALL_FORMS[name] : undefined;
    const method = form?.method ?? name;
    const request =
      form !== undefined && Array.isArray(fields) ? form.unpackRequest(fields) : fields;
    if (method === SIGN_CERTIFICATE_METHOD) {
      this.#sign(id, request);
      return;
    }
    const handler = this.#admit(id);
    if (handler === undefined) return;
    if (!isRpcMethodName(method)) {
      this.#fail(
        id,
        new KvorumError("not-found", `Unknown method "${String(method).slice(0, 100)}"`),
      );
      return;
    }
    markActivity("rpc", method);
    let decoded: ReturnType<typeof decodeRequest>;
    try {
      decoded = decodeRequest(method, request);
    } catch (error) {
      this.#options.metrics.requestError.add(1);
      this.#fail(id, error);
      return;
    }
    this.#running.set(id, { cancel: noop, form: form?.response });
    const onCancel = this.#createCancelRegistrar(id);
    if (isPagedMethod(method)) {
      const { options } = decoded as {
        readonly options: { acceptsPages?: boolean; [SENDING_AGENT]?: string };
      };
      // The decoded request belongs to this call, so it need not be copied.
      options.acceptsPages = true;
      options[SENDING_AGENT] = this.#options.remote;
    }
    asPromise(() => handler.call(method, decoded, onCancel)).then(
      (value) => {
        markActivity("rpc", method);
        const more = getMorePages(value);
        if (more === undefined && this.#pacer.tryHold(id, method, decoded, value)) return;
        if (!isPagedMethod(method)) this.#respond(id, value);
        else if (more === undefined) this.#respondWithList(id, value);
        else if (!this.#running.has(id)) more[Symbol.dispose]();
        else if (this.#options.isDraining() && RPC_METHODS[method].isReadOnly) {
          more[Symbol.dispose]();
          this.#fail(id, new KvorumError("unavailable", "Server is closing"));
        } else
          runInBackground(this.#respondInPages(id, value as object, more), (error) =>
            this.#fail(id, error),
          );
      },
      (error: unknown) => this.#fail(id, error),
    );
  }

  #createCancelRegistrar(id: number): (cancel: () => void) => void {
    return (cancel) => {
      const call = this.#running.get(id);
      if (call !== undefined) call.cancel = cancel;
      else cancel(); // The caller gave up before the handler started to wait.
    };
  }

  #respondWithList(id: number, value: unknown): void {
    const budget = getListBudget(this.#options.clock);
    if (budget.hasTime()) this.#respond(id, value);
    else budget.defer(() => this.#respond(id, value));
  }

  async #respondInPages(id: number, response: object, more: PageStream<unknown>): Promise<void> {
    using _ = more;
    const { outbox, clock } = this.#options;
    const form = this.#running.get(id)?.form;
    const { encode } = form?.pages ?? PLAIN_PAGES;
    const isPacked = isStateRead(response);
    const head = isPacked ? packFirstPage(response, form) : response;
    const reply = encodeMessage([id, { ...head, more: undefined }, true], "Answer");
    using _list = isPacked ? this.#pageSender.openList() : undefined;
    const out = new OutgoingPages(more, isPacked ? encode : encodeMsgpack, this.#pageSender);
    this.#downloads.set(id, out);
    await outbox.sendInOrder(FRAME_KIND.reply, reply);
    let end: readonly unknown[] = [id];
    try {
      await out.pump(id, outbox, clock);
    } catch (error) {
      this.#logUnexpectedError(error);
      end = [id, ...encodeError(error)];
    }
    this.#downloads.delete(id);
    if (this.#running.delete(id)) this.#endDownload(end);
  }

  #sign(id: number, request: unknown): void {
    this.#running.set(id, { cancel: noop });
    this.#options.sign(request).then(
      (value) => this.#respond(id, value),
      (error: unknown) => this.#fail(id, error),
    );
  }

  open(id: number, name: unknown, request: unknown): void {
    const handler = this.#admit(id);
    if (handler === undefined) return;
    let decoded: ReturnType<typeof decodeStreamRequest>;
    try {
      decoded = decodeStreamRequest(name, request);
    } catch (error) {
      this.#options.metrics.requestError.add(1);
      this.#fail(id, error);
      return;
    }
    this.#running.set(id, { cancel: noop });
    switch (decoded.name) {
      case "Snapshot.Save":
        return this.#send(
          id,
          handler.saveSnapshot(decoded.request, this.#createCancelRegistrar(id)),
        );
      case "Snapshot.Restore":
        return this.#receive(id, handler, decoded.request);
      default:
        return assertNever(decoded);
    }
  }

  cancel(id: number): void {
    const cancel = this.#running.get(id)?.cancel;
    this.#running.delete(id);
    const gone = new KvorumError("unavailable", "Stream abandoned by the other server");
    this.#uploads.get(id)?.end(gone);
    this.#downloads.get(id)?.abort(gone);
    cancel?.();
  }

  data(id: number, bytes: Uint8Array): void {
    this.#uploads.get(id)?.push(bytes);
  }

  ended(id: number): void {
    this.#uploads.get(id)?.end();
  }

  granted(id: number, bytes: number): void {
    this.#downloads.get(id)?.granted(bytes);
  }

  /** Cancels all running calls and streams after the connection has closed. */
  close(reason: KvorumError): void {
    this.#closed = true;
    for (const out of this.#downloads.values()) out.abort(reason);
    for (const body of this.#uploads.values()) body.end(reason);
    for (const { cancel } of this.#running.values()) cancel();
    this.#running.clear();
  }

  #admit(id: number): RpcBackend | undefined {
    this.#options.metrics.request.add(1);
    const handler = this.#options.handler();
    const restriction = this.#options.restriction();
    if (restriction !== undefined) this.#fail(id, new KvorumError("unavailable", restriction));
    else if (handler === undefined)
      this.#fail(
        id,
        new KvorumError("no-leader", "Server is starting", { detail: SERVER_STARTING_DETAIL }),
      );
    else if (this.#running.size >= limits.MAX_CALLS_IN_FLIGHT)
      this.#fail(id, new KvorumError("unavailable", "Too many calls in flight"));
    else return handler;
    return undefined;
  }

  #respond(id: number, value: unknown): void {
    const form = this.#running.get(id)?.form;
    if (!this.#running.delete(id) || this.#closed) return;
    try {
      const reply = hasListChanges(value)
        ? encodeMessage([id, packFirstPage(value, form)], "Answer")
        : this.#replies.write(id, value, form);
      this.#options.outbox.bulk(FRAME_KIND.reply, reply);
    } catch (error) {
      this.#fail(id, error);
      return;
    }
    this.#checkBacklog();
  }

  #checkBacklog(): void {
    const { outbox, fail, remote } = this.#options;
    if (outbox.bulkBytes > limits.MAX_QUEUED_REPLY_BYTES)
      fail(new KvorumError("unavailable", `${remote} is not reading its responses`));
  }

  #fail(id: number, error: unknown): void {
    this.#running.delete(id);
    if (this.#closed) return;
    this.#logUnexpectedError(error);
    this.#options.outbox.bulk(FRAME_KIND.fail, encodeMsgpack([id, ...encodeError(error)]));
  }

  #logUnexpectedError(error: unknown): void {
    if (error instanceof KvorumError) return;
    crashOnBug(error);
    this.#options.metrics.requestError.add(1);
    this.#options.logger.error("Call failed because of a bug in Kvorum", {
      remote: this.#options.remote,
      error: error instanceof Error ? error.stack : String(error),
    });
  }

  #send(id: number, saving: Promise<StreamingRpcMethods["Snapshot.Save"]["response"]>): void {
    const out = new OutgoingStream();
    this.#downloads.set(id, out);
    this.#stream(id, out, saving)
      .catch((error: unknown) => this.#fail(id, error))
      .finally(() => {
        this.#running.delete(id);
        this.#downloads.delete(id);
      })
      .catch(noop);
  }

  async #stream(
    id: number,
    out: OutgoingStream,
    saving: Promise<StreamingRpcMethods["Snapshot.Save"]["response"]>,
  ): Promise<void> {
    const { meta, chunks } = await saving;
    const { outbox } = this.#options;
    if (this.#closed) return;
    outbox.bulk(FRAME_KIND.reply, encodeMsgpack([id, meta]));
    let end: readonly unknown[] = [id];
    try {
      await out.pump(chunks, (chunk) =>
        outbox.bulkFrame(encodeDataFrame(FRAME_KIND.dataDown, id, chunk)),
      );
    } catch (error) {
      this.#logUnexpectedError(error);
      end = [id, ...encodeError(error)];
    }
    if (!this.#closed) this.#endDownload(end);
  }

  #receive(
    id: number,
    handler: RpcBackend,
    request: Omit<StreamingRpcMethods["Snapshot.Restore"]["request"], "body">,
  ): void {
    const body = new IncomingStream({
      grant: (bytes) => {
        if (!this.#closed)
          this.#options.outbox.urgent(FRAME_KIND.creditUp, encodeMsgpack([id, bytes]));
      },
      // No cancellation frame is needed, because the response to the call tells the sender to stop
      // uploading.
      abandon: noop,
    });
    this.#uploads.set(id, body);
    handler
      .restoreSnapshot(
        { ...V8_SPREAD_WORKAROUND, ...request, body },
        this.#createCancelRegistrar(id),
      )
      .then(
        (response) => this.#respond(id, response),
        (error: unknown) => this.#fail(id, error),
      )
      .finally(() => this.#uploads.delete(id))
      .catch(noop);
  }
}

/** Reports whether a response has the differences of a list, which many connections send alike. */
function hasListChanges(response: unknown): response is ReadResponse<unknown> {
  return isStateRead(response) && (response as ReadResponse<unknown>).meta.changes !== undefined;
}

/** Replaces a read's value with its encoding as a page, which all connections share. */
function packFirstPage(
  response: { readonly value: unknown },
  form: ResponseForm | undefined,
): object {
  const firstPage = (form?.pages ?? PLAIN_PAGES).encode(response.value);
  return { ...response, value: undefined, firstPage };
}

function noop(): void {
  // This no-op is the cancel function of calls that cannot be cancelled. It also discards errors
  // that were already reported.
}
