import { type Clock, runPageStep } from "../../lib/platform/index.ts";
import { decodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { CancelledError, KvorumError } from "../../lib/util/errors.ts";
import type { PageStream } from "../../lib/util/page-stream.ts";
import type { PageSender } from "./kept-pages.ts";
import { PAGE_WINDOW } from "./limits.ts";
import type { PageCodec } from "./page-codec.ts";
import type { PageRunner } from "./page-turns.ts";
import type { RpcSendQueue } from "./send-queue.ts";

/** The pages that follow a reply. A page is decoded, and replaced, only when the caller asks. */
export class IncomingPages implements PageStream<unknown> {
  readonly #clock: Clock;
  readonly #runInTurn: PageRunner;
  readonly #peer: { readonly grant: () => void; readonly abandon: () => void };
  #decode: (bytes: Uint8Array) => unknown = decodeMsgpack;
  readonly #encoded: Uint8Array[] = [];
  #ended = false;
  #error: Error | undefined;
  #wake: (() => void) | undefined;

  constructor(
    clock: Clock,
    runInTurn: PageRunner,
    peer: { readonly grant: () => void; readonly abandon: () => void },
  ) {
    this.#clock = clock;
    this.#runInTurn = runInTurn;
    this.#peer = peer;
  }

  /** Returns the response that `reply` starts. `decodePacked` decodes the pages of a packed one. */
  toResponse(reply: unknown, decodePacked: (bytes: Uint8Array) => unknown): object {
    const { firstPage, ...response } = reply as { readonly firstPage?: Uint8Array };
    if (firstPage === undefined) return { ...response, more: this };
    this.#decode = decodePacked;
    return { ...response, value: decodePacked(firstPage), more: this };
  }

  /** Buffers a page. Throws an error with code `too-large` if the sender exceeded the window. */
  push(page: Uint8Array): void {
    if (this.#encoded.push(page) > PAGE_WINDOW)
      throw new KvorumError("too-large", "Cannot receive page: the sender exceeded the window");
    this.#wake?.();
  }

  end(error?: Error): void {
    this.#ended = true;
    this.#error ??= error;
    if (error !== undefined) this.#encoded.length = 0;
    this.#wake?.();
  }

  async next(): Promise<unknown> {
    while (this.#encoded.length === 0 && !this.#ended)
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    if (this.#error !== undefined) throw this.#error;
    const page = this.#encoded.shift();
    if (page === undefined) return undefined;
    if (!this.#ended) this.#peer.grant();
    // Prioritize older lists here too, because pages queue up on this agent if it decodes them more
    // slowly than the server sends them.
    return this.#runInTurn(() => runPageStep(this.#clock, () => this.#decode(page)));
  }

  [Symbol.dispose](): void {
    if (!this.#ended) this.#peer.abandon();
    this.end(new CancelledError());
  }
}

/** Sends the pages that follow a reply, never more than the receiver has room for. */
export class OutgoingPages {
  readonly #pages: PageStream<unknown>;
  readonly #encode: PageCodec["encode"];
  readonly #sender: PageSender;
  #credit = PAGE_WINDOW;
  #aborted = false;
  #wake: (() => void) | undefined;

  constructor(pages: PageStream<unknown>, encode: PageCodec["encode"], sender: PageSender) {
    this.#sender = sender;
    this.#pages = pages;
    this.#encode = encode;
  }

  granted(pages: number): void {
    this.#credit = Math.min(PAGE_WINDOW, this.#credit + pages);
    this.#wake?.();
  }

  abort(): void {
    this.#aborted = true;
    this.#pages[Symbol.dispose]();
    this.#wake?.();
  }

  /** Resolves after the last page. Rejects if the source fails or `abort` is called. */
  async pump(id: number, outbox: RpcSendQueue, clock: Clock): Promise<void> {
    using pages = this.#pages;
    for (;;) {
      const page = await pages.next();
      if (page === undefined) return;
      while (this.#credit === 0 && !this.#aborted)
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      this.#credit -= 1;
      await this.#send(id, page, outbox, clock);
    }
  }

  /** Sends one page. Its encoded form can be collected as soon as this returns. */
  async #send(id: number, page: unknown, outbox: RpcSendQueue, clock: Clock): Promise<void> {
    const bytes = await runPageStep(clock, () => this.#encode(page));
    // Keep the queue short, because forwarded writes and their replies wait in it too.
    while (outbox.isBacklogged) await outbox.waitForProgress();
    if (this.#aborted) throw new CancelledError();
    // Most pages of many watchers are short references, which can share one write.
    outbox.batchUntilEndOfTick(clock);
    await this.#sender.send(id, bytes);
  }
}
