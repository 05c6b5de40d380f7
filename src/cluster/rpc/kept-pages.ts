// Sends a page that many calls of one connection receive only once. The caller's agent keeps it
// under a number, which then stands for its bytes.
import { encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { encodeMessage, FRAME_KIND } from "./frames.ts";
import type { RpcSendQueue } from "./send-queue.ts";

/** Part of the protocol, because the receiver enforces it. It covers the pooled pages of a list. */
export const MAX_KEPT_PAGES = 32;

interface SentPage {
  readonly number: number;
  /** Resolves when the bytes have left the queue, so that a reference cannot overtake them. */
  readonly sent: Promise<void>;
  /** The references that have not left the queue. The peer must keep the page for them. */
  pendingReferences: number;
}

/** Sends the pages of one connection, and decides which of them the peer keeps. */
export class PageSender {
  readonly #outbox: Pick<RpcSendQueue, "sendInOrder" | "bulk">;
  readonly #sentBefore = new WeakSet<Buffer>();
  /** The pages that the peer keeps, oldest first. */
  readonly #kept = new Map<Buffer, SentPage>();
  #nextNumber = 0;
  #openLists = 0;

  constructor(outbox: Pick<RpcSendQueue, "sendInOrder" | "bulk">) {
    this.#outbox = outbox;
  }

  /** Counts a list whose caller can keep pages. When the last one ends, the peer drops them all. */
  openList(): Disposable {
    this.#openLists += 1;
    return {
      [Symbol.dispose]: () => {
        if (--this.#openLists === 0) this.#shrinkTo(0);
      },
    };
  }

  /** Sends an immutable page to the call `id`, and resolves when it has left the queue. */
  async send(id: number, bytes: Buffer): Promise<void> {
    const page = this.#kept.get(bytes) ?? this.#keepIfRecurring(bytes);
    if (page === undefined)
      return this.#outbox.sendInOrder(FRAME_KIND.page, encodeMessage([id, bytes], "Answer"));
    page.pendingReferences += 1;
    await page.sent;
    await this.#outbox.sendInOrder(FRAME_KIND.page, encodeMsgpack([id, page.number]));
    page.pendingReferences -= 1;
  }

  #keepIfRecurring(bytes: Buffer): SentPage | undefined {
    if (this.#openLists < 2) return undefined;
    if (!this.#sentBefore.has(bytes)) {
      this.#sentBefore.add(bytes);
      return undefined;
    }
    this.#shrinkTo(MAX_KEPT_PAGES - 1);
    if (this.#kept.size === MAX_KEPT_PAGES) return undefined;
    const number = this.#nextNumber++;
    const body = encodeMessage([number, bytes], "Answer");
    const sent = this.#outbox.sendInOrder(FRAME_KIND.keepPage, body);
    const page = { number, sent, pendingReferences: 0 };
    this.#kept.set(bytes, page);
    return page;
  }

  #shrinkTo(size: number): void {
    for (const [bytes, { number, pendingReferences }] of this.#kept) {
      if (this.#kept.size <= size) return;
      if (pendingReferences > 0) continue;
      this.#kept.delete(bytes);
      // No later page can overtake this small message, and so exceed the limit.
      this.#outbox.bulk(FRAME_KIND.dropPage, encodeMsgpack([number]));
    }
  }
}

/** The pages that the peer's `PageSender` may refer to. Invalid frames throw with code `corrupt`. */
export class KeptPages {
  readonly #pages = new Map<unknown, Uint8Array>();

  keep(number: number, bytes: unknown): void {
    if (this.#pages.size >= MAX_KEPT_PAGES)
      throw new KvorumError("corrupt", "Cannot keep page: the sender exceeded the limit");
    this.#pages.set(number, this.resolve(bytes));
  }

  drop(number: number): void {
    this.#pages.delete(number);
  }

  /** Returns the bytes that a frame contains or refers to. */
  resolve(field: unknown): Uint8Array {
    const bytes = field instanceof Uint8Array ? field : this.#pages.get(field);
    if (bytes === undefined) throw new KvorumError("corrupt", "Cannot read frame: not a page");
    return bytes;
  }
}
