import { type Clock, deferListStep } from "../../lib/platform/index.ts";
import { assert, crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { asPromise } from "../../lib/util/async/maybe-async.ts";
import { IdTable } from "../../lib/util/collections/id-table.ts";
import { encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { CancelledError, KvorumError } from "../../lib/util/errors.ts";
import { FAILURES } from "../../lib/util/failures.ts";
import { PagePool } from "../../lib/util/page-pool.ts";
import {
  getCaller,
  isPagedMethod,
  type MethodName,
  type ReadMeta,
  type ReadOptions,
  RPC_METHODS,
  type StreamingRpcMethods,
} from "../../model/index.ts";
import { CALL_FORMS, type ResponseForm } from "./compact/calls.ts";
import type { Deadline, DeadlineScheduler } from "./deadlines.ts";
import { encodeDataFrame, encodeMessage, FRAME_KIND, fitsInFrame } from "./frames.ts";
import { KeptPages } from "./kept-pages.ts";
import * as limits from "./limits.ts";
import { PLAIN_PAGES } from "./page-codec.ts";
import { PageTurns } from "./page-turns.ts";
import { IncomingPages } from "./pages.ts";
import { decodeError } from "./remote-error.ts";
import type { ReplyHeader } from "./replies.ts";
import type { RpcSendQueue } from "./send-queue.ts";
import type { SIGN_CERTIFICATE_METHOD } from "./signing.ts";
import { IncomingStream, OutgoingStream } from "./stream.ts";
import { WatchWindow } from "./watch-window.ts";

const UNPROBED_METHODS: ReadonlySet<string> = new Set(
  Object.entries(RPC_METHODS).flatMap(([name, { isProbed }]) => (isProbed ? [] : name)),
);

interface PendingCall {
  readonly method: string;
  readonly caller?: string;
  readonly form?: ResponseForm | undefined;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: Error) => void;
  deadline: Deadline | undefined;
}

interface Download extends Omit<PendingCall, "method"> {
  readonly body: IncomingStream;
}

/** Per-call options. */
export interface CallOptions {
  /** The call rejects with code `timeout` after this long. */
  readonly timeoutMs: number;
  readonly onCancel: ((cancel: () => void) => void) | undefined;
}

/** Tracks the outgoing calls and streams of one connection. */
export class OutgoingCalls {
  readonly keptPages = new KeptPages();
  readonly #outbox: RpcSendQueue;
  readonly #deadlines: DeadlineScheduler;
  readonly #clock: Clock;
  readonly #pages = new Map<number, IncomingPages>();
  readonly #turns: PageTurns;
  readonly #pool = new PagePool<Uint8Array>((a, b) => Buffer.compare(a, b) === 0);
  readonly #calls = new IdTable<PendingCall>();
  readonly #downloads = new Map<number, Download>();
  readonly #uploads = new Map<number, OutgoingStream>();
  /** The large calls that are still in the send queue, and whether each has been canceled. */
  readonly #unsent = new Map<number, boolean>();
  readonly #watches = new WatchWindow({
    send: (body) => this.#send(body),
    sendBarrier: (onAnswer) => this.#sendBarrier(onAnswer),
  });
  /** Keeps the replies that `ReplyReader` shares identical after they are unpacked. */
  #lastUnpacked: { readonly fields: unknown; readonly response: unknown } | undefined;
  /** Whether a call has been sent since the last reply, so that more are likely to follow. */
  #isBusy = false;
  /** The number of pending calls whose method is not probed. */
  #unprobedCount = 0;
  #nextId = 0;
  #closed = false;

  constructor(outbox: RpcSendQueue, deadlines: DeadlineScheduler, clock: Clock) {
    this.#clock = clock;
    this.#turns = new PageTurns(clock);
    this.#outbox = outbox;
    this.#deadlines = deadlines;
  }

  get size(): number {
    return this.#calls.size + this.#pages.size;
  }

  /** Whether a call or a stream is pending, apart from long polls that need no probes. */
  get awaitsPeer(): boolean {
    return this.size + this.#downloads.size > this.#unprobedCount;
  }

  /**
   * Sends a call. Rejects with code `too-large`, without sending anything, if the request exceeds
   * the peer's size limit.
   */
  call(
    method: MethodName | typeof SIGN_CERTIFICATE_METHOD,
    request: unknown,
    options: CallOptions,
    isCompact = false,
  ): Promise<unknown> {
    const id = this.#newId();
    return new Promise((resolve, reject) => {
      const isPaged = isPagedMethod(method);
      const formNumber = isCompact ? CALL_FORMS.findIndex((each) => each.method === method) : -1;
      const form = formNumber < 0 ? undefined : CALL_FORMS[formNumber];
      const fields =
        form === undefined ? [id, method, request] : [id, formNumber, form.packRequest(request)];
      const body = encodeMessage(fields, "Request");
      const deadline = this.#deadlines.add(options.timeoutMs, () =>
        this.#abort(id, new KvorumError("timeout", "rpc call timed out")),
      );
      const caller = isPaged ? getCaller(request as object) : "";
      this.#calls.set(id, { method, caller, form: form?.response, resolve, reject, deadline });
      if (UNPROBED_METHODS.has(method)) this.#unprobedCount += 1;
      options.onCancel?.(() => this.#abort(id, new CancelledError()));
      if (!this.#calls.has(id)) return;
      if (!fitsInFrame(body.byteLength)) this.#send(body, this.#trackUnsent(id));
      else if (isBlockingQuery(request)) this.#watches.submit(id, body);
      else this.#send(body);
    });
  }

  #send(body: Uint8Array, onSent?: () => void): void {
    if (this.#isBusy) this.#outbox.batchUntilEndOfTick(this.#clock);
    this.#isBusy = true;
    this.#outbox.bulk(FRAME_KIND.call, body, onSent);
  }

  /** Calls back when the peer has read all earlier calls. An error shows that as well as a result. */
  #sendBarrier(onAnswer: () => void): void {
    const options = { timeoutMs: limits.PEER_IDLE_TIMEOUT_MS, onCancel: undefined };
    const answered = this.call("Status.Leader", { datacenter: "" }, options).catch(crashOnBug);
    runInBackground(
      answered.then(() => (this.#closed ? undefined : onAnswer())),
      crashOnBug,
    );
  }

  /**
   * Opens a snapshot download. Resolves with the stream's metadata as soon as the peer starts
   * sending.
   */
  download(
    request: StreamingRpcMethods["Snapshot.Save"]["request"],
    onCancel?: (cancel: () => void) => void,
  ): Promise<StreamingRpcMethods["Snapshot.Save"]["response"]> {
    const id = this.#newId();
    return new Promise((resolve, reject) => {
      const body = new IncomingStream({
        grant: (bytes) => this.#outbox.urgent(FRAME_KIND.creditDown, encodeMsgpack([id, bytes])),
        abandon: () => this.#cancel(id),
      });
      // The metadata is not validated, because responses from servers are trusted.
      const started = (meta: unknown): void =>
        resolve({
          meta: meta as StreamingRpcMethods["Snapshot.Save"]["response"]["meta"],
          chunks: body,
        });
      this.#downloads.set(id, { resolve: started, reject, body, deadline: undefined });
      this.#outbox.bulk(FRAME_KIND.open, encodeMsgpack([id, "Snapshot.Save", request]));
      onCancel?.(() => {
        if (!this.#downloads.has(id)) return;
        this.#cancel(id);
        const error = new CancelledError();
        body.end(error);
        reject(error);
      });
    });
  }

  /** Uploads a snapshot. Resolves when the peer has received and applied all of it. */
  upload(
    request: object,
    chunks: AsyncIterable<Uint8Array>,
    onCancel?: (cancel: () => void) => void,
  ): Promise<unknown> {
    const id = this.#newId();
    const out = new OutgoingStream();
    this.#uploads.set(id, out);
    return new Promise((resolve, reject) => {
      this.#calls.set(id, { method: "Snapshot.Restore", resolve, reject, deadline: undefined });
      this.#outbox.bulk(FRAME_KIND.open, encodeMsgpack([id, "Snapshot.Restore", request]));
      out
        .pump(chunks, (chunk) =>
          this.#outbox.bulkFrame(encodeDataFrame(FRAME_KIND.dataUp, id, chunk)),
        )
        .then(
          () => {
            this.#outbox.bulk(FRAME_KIND.endUp, encodeMsgpack([id]));
            onCancel?.(() => this.#abort(id, new CancelledError()));
          },
          (error: unknown) =>
            this.#abort(id, error instanceof Error ? error : new Error(String(error))),
        );
    });
  }

  /** Handles a reply. If `hasMore` is set, pages follow it. */
  replied(id: number, value: unknown, hasMore: boolean): void {
    const call = this.#take(id);
    if (call === undefined && hasMore) this.#cancel(id);
    else if (call === undefined) this.#downloads.get(id)?.resolve(value);
    else if (!hasMore) call.resolve(this.#unpack(call, value));
    else {
      const more = this.#expectPages(id, call);
      settleCall(
        call,
        asPromise(() => this.#startPages(call, value, more)),
        more,
      );
    }
  }

  /** Handles a reply by decoding it in a later tick. Returns false if no call waits for it. */
  deferReply({ id, hasMore }: ReplyHeader, decode: () => unknown): boolean {
    const call = this.#take(id);
    if (call === undefined) return false;
    // The following pages can arrive before the reply is decoded.
    const more = hasMore ? this.#expectPages(id, call) : undefined;
    const response = deferListStep(this.#clock, () =>
      more === undefined ? this.#unpack(call, decode()) : this.#startPages(call, decode(), more),
    );
    settleCall(call, response, more);
    return true;
  }

  page(id: number, encoded: Uint8Array): void {
    this.#pages.get(id)?.push(encoded);
  }

  failed(id: number, code: unknown, text: unknown, detail: unknown): void {
    const call = this.#take(id) ?? this.#downloads.get(id);
    this.#downloads.delete(id);
    call?.reject(decodeError(code, text, detail));
  }

  data(id: number, bytes: Uint8Array): void {
    this.#downloads.get(id)?.body.push(bytes);
  }

  /** Handles the end of a download or of a reply's pages, which may carry an error. */
  ended(id: number, code: unknown, text: unknown, detail: unknown): void {
    const stream = this.#pages.get(id) ?? this.#downloads.get(id)?.body;
    stream?.end(code === undefined ? undefined : decodeError(code, text, detail));
    this.#pages.delete(id);
    this.#downloads.delete(id);
  }

  granted(id: number, bytes: number): void {
    this.#uploads.get(id)?.granted(bytes);
  }

  /** Fails all pending calls and streams with `reason` after the connection has closed. */
  close(reason: KvorumError): void {
    assert(
      FAILURES[reason.code].effect === "unknown",
      "a call that was sent may have taken effect",
    );
    this.#closed = true;
    for (const call of this.#calls.values()) {
      if (call.deadline !== undefined) this.#deadlines.cancel(call.deadline);
      call.reject(reason);
    }
    this.#calls.clear();
    for (const download of this.#downloads.values()) {
      download.reject(reason);
      download.body.end(reason);
    }
    this.#downloads.clear();
    for (const pages of this.#pages.values()) pages.end(reason);
    this.#pages.clear();
    for (const out of this.#uploads.values()) out.abort(reason);
    this.#uploads.clear();
  }

  /** Returns the response to a call whose reply has no pages. */
  #unpack({ form }: PendingCall, fields: unknown): unknown {
    const { firstPage, meta } = (fields ?? {}) as { firstPage?: Uint8Array; meta?: ReadMeta };
    if (firstPage !== undefined)
      return { value: (form?.pages ?? PLAIN_PAGES).decode(firstPage), meta };
    if (form === undefined || !Array.isArray(fields)) return fields;
    if (this.#lastUnpacked?.fields === fields) return this.#lastUnpacked.response;
    const response = form.unpack(fields);
    this.#lastUnpacked = { fields, response };
    return response;
  }

  /** Returns the response to a call whose reply has pages. Calls share the pages that are equal. */
  #startPages({ method, form }: PendingCall, reply: unknown, more: IncomingPages): object {
    const name = form === undefined ? method : `compact ${method}`;
    const intern = this.#pool.open(name, (form?.pages ?? PLAIN_PAGES).decode);
    return more.toResponse(reply, (bytes) => intern(bytes, bytes.length));
  }

  #expectPages(id: number, { method, caller = "" }: PendingCall): IncomingPages {
    const pages = new IncomingPages(
      this.#clock,
      this.#turns.createRunner({ caller, kind: method }),
      {
        grant: () => {
          this.#outbox.batchUntilEndOfTick(this.#clock);
          this.#outbox.bulk(FRAME_KIND.creditDown, encodeMsgpack([id, 1]));
        },
        abandon: () => this.#cancel(id),
      },
    );
    this.#pages.set(id, pages);
    return pages;
  }

  #newId(): number {
    assert(!this.#closed, "no call starts on a closed connection, where it would get no outcome");
    do this.#nextId = (this.#nextId + 1) >>> 0;
    while (
      this.#calls.has(this.#nextId) ||
      this.#downloads.has(this.#nextId) ||
      this.#pages.has(this.#nextId)
    );
    return this.#nextId;
  }

  #take(id: number): PendingCall | undefined {
    const call = this.#calls.get(id);
    if (call === undefined) return undefined;
    this.#calls.delete(id);
    if (UNPROBED_METHODS.has(call.method)) this.#unprobedCount -= 1;
    this.#isBusy = false;
    this.#uploads.get(id)?.abort(new KvorumError("unavailable", "Stream closed by its reader"));
    this.#uploads.delete(id);
    if (call.deadline !== undefined) this.#deadlines.cancel(call.deadline);
    return call;
  }

  #abort(id: number, error: Error): void {
    const call = this.#take(id);
    if (call === undefined) return;
    if (!this.#watches.withdraw(id)) this.#cancel(id);
    call.reject(error);
  }

  /** Returns the callback for when a large call has left the send queue. */
  #trackUnsent(id: number): () => void {
    this.#unsent.set(id, false);
    return () => {
      const isCanceled = this.#unsent.get(id);
      this.#unsent.delete(id);
      if (isCanceled === true) this.#cancel(id);
    };
  }

  /**
   * Sends a cancellation behind its call, because the peer ignores one for a call that it does not
   * know. It would overtake a large call in the queue, so it waits until that has been sent.
   */
  #cancel(id: number): void {
    this.#downloads.delete(id);
    this.#pages.delete(id);
    if (this.#unsent.has(id)) this.#unsent.set(id, true);
    else if (!this.#closed) this.#outbox.bulk(FRAME_KIND.cancel, encodeMsgpack([id]));
  }
}

function isBlockingQuery(request: unknown): boolean {
  const { options } = request as { readonly options?: Partial<ReadOptions> };
  return (options?.minIndex ?? 0) > 0;
}

/** Passes a response to its caller, and abandons its pages if it cannot be decoded. */
function settleCall(call: PendingCall, response: Promise<unknown>, more?: IncomingPages): void {
  response.then(call.resolve, (error: Error) => {
    more?.[Symbol.dispose]();
    call.reject(error);
  });
}

/** Returns why a new call cannot be sent now, or `undefined` if it can. */
export function getOverloadReason(calls: OutgoingCalls, outbox: RpcSendQueue): string | undefined {
  if (calls.size >= limits.MAX_CALLS_IN_FLIGHT) return "Too many calls in flight";
  if (outbox.bulkBytes > limits.MAX_QUEUED_CALL_BYTES) return "Too many bytes queued";
  return undefined;
}
