import type { Clock, Connection } from "../../lib/platform/index.ts";
import { encodeFragmentFrame, encodeFrame, fitsInFrame } from "./frames.ts";
import { MAX_FRAME_BYTES, MAX_PAGE_BACKLOG_BYTES } from "./limits.ts";

const PART_BYTES = MAX_FRAME_BYTES - 16;
/**
 * Small frames queued in the same tick are coalesced up to this size, to save system calls. A full
 * part reaches it alone, and so is not copied again.
 */
const COALESCE_BYTES = PART_BYTES;
/**
 * Raft frames are written in batches of about this size, with a turn for calls after each. A server
 * that is catching up keeps its connection full, and still needs replies to the calls it forwards.
 */
const URGENT_BATCH_BYTES = 1024 * 1024;

interface BulkMessage {
  readonly id: number;
  /** The frame kind of a message in parts, until its first part has been encoded. */
  kind?: number | undefined;
  /** If `whole` is true, a complete frame. Otherwise, a body that must be split into parts. */
  bytes: Buffer;
  readonly whole: boolean;
  offset: number;
  /** The pieces of the message that follow `bytes`. */
  readonly rest?: Buffer[];
  /** Called when the last part has left the queue, or the connection has closed. */
  readonly onSent?: (() => void) | undefined;
}

/**
 * The send queue of one connection. Raft and control frames go first. Large requests and responses
 * are sent round-robin, one part at a time, so that they do not delay Raft or small responses.
 */
export class RpcSendQueue {
  readonly #connection: Pick<Connection, "write">;
  #urgent: Buffer[] = [];
  #bulk: BulkMessage[] = [];
  #urgentBytes = 0;
  #bulkBytes = 0;
  #nextPart = 1;
  #full = false;
  #scheduled = false;
  #isBatching = false;
  #closed = false;
  #progressWaiters: (() => void)[] = [];

  constructor(connection: Pick<Connection, "write">) {
    this.#connection = connection;
  }

  get urgentBytes(): number {
    return this.#urgentBytes;
  }

  get bulkBytes(): number {
    return this.#bulkBytes;
  }

  /** Whether senders of pages should wait. */
  get isBacklogged(): boolean {
    return !this.#closed && this.#bulkBytes > MAX_PAGE_BACKLOG_BYTES;
  }

  /** Resolves when the queue is no longer backlogged. Another sender may have filled it by then. */
  waitForProgress(): Promise<void> {
    return new Promise((resolve) => this.#progressWaiters.push(resolve));
  }

  urgent(kind: number, body: Uint8Array): void {
    if (fitsInFrame(body.byteLength)) this.#pushUrgent(encodeFrame(kind, body));
    else {
      const whole = { id: this.#partId(), kind, bytes: toBuffer(body), whole: false, offset: 0 };
      while (whole.offset < whole.bytes.byteLength) this.#pushUrgent(encodeNextPart(whole));
    }
    this.#schedule();
  }

  /** Queues a request or response. The caller must not modify `body` afterwards. */
  bulk(kind: number, body: Uint8Array, onSent?: () => void): void {
    const whole = fitsInFrame(body.byteLength);
    const bytes = whole ? encodeFrame(kind, body) : toBuffer(body);
    this.#bulk.push({ id: whole ? 0 : this.#partId(), kind, bytes, whole, offset: 0, onSent });
    this.#bulkBytes += bytes.byteLength;
    if (!this.#isBatching) this.#schedule();
  }

  /**
   * Holds requests and responses until the event loop has read its other sockets, so that the calls
   * of many clients share one write. Raft and control frames are not held, and take them along.
   */
  batchUntilEndOfTick(clock: Pick<Clock, "soon">): void {
    if (this.#isBatching) return;
    this.#isBatching = true;
    clock.soon(() => {
      this.#isBatching = false;
      this.#flush();
    });
  }

  /**
   * Queues a message and resolves when it has left the queue. A sender whose messages must arrive
   * in order has to wait for each, because a small message overtakes a large one.
   */
  async sendInOrder(kind: number, body: Uint8Array): Promise<void> {
    if (!this.#closed) await new Promise<void>((resolve) => this.bulk(kind, body, resolve));
  }

  /** Queues a message whose body is the concatenation of `pieces`, without copying them. */
  bulkPieces(kind: number, pieces: readonly Buffer[]): void {
    const bytes = Buffer.from([kind]);
    this.#bulk.push({ id: this.#partId(), bytes, whole: false, offset: 0, rest: [...pieces] });
    this.#bulkBytes += pieces.reduce((sum, piece) => sum + piece.byteLength, bytes.byteLength);
    this.#schedule();
  }

  /** Queues an encoded frame behind the other requests and responses. */
  bulkFrame(frame: Buffer): void {
    this.#bulk.push({ id: 0, bytes: frame, whole: true, offset: 0 });
    this.#bulkBytes += frame.byteLength;
    this.#schedule();
  }

  drained(): void {
    this.#full = false;
    this.#flush();
  }

  /** Immediately writes as much as the connection accepts. */
  flush(): void {
    this.#flush();
  }

  close(): void {
    this.#closed = true;
    for (const { onSent } of this.#bulk) onSent?.();
    this.#urgent = [];
    this.#bulk = [];
    this.#urgentBytes = 0;
    this.#bulkBytes = 0;
    this.#reportProgress();
  }

  #reportProgress(): void {
    if (this.#progressWaiters.length === 0 || this.isBacklogged) return;
    for (const resolve of this.#progressWaiters.splice(0)) resolve();
  }

  #pushUrgent(frame: Buffer): void {
    this.#urgent.push(frame);
    this.#urgentBytes += frame.byteLength;
  }

  #partId(): number {
    this.#nextPart = (this.#nextPart + 1) >>> 0;
    return this.#nextPart;
  }

  #schedule(): void {
    if (this.#scheduled || this.#full || this.#closed) return;
    this.#scheduled = true;
    // `queueMicrotask` would create an async resource for each call.
    void Promise.resolve().then(this.#flushScheduled);
  }

  readonly #flushScheduled = (): void => {
    this.#scheduled = false;
    this.#flush();
  };

  #flush(): void {
    while (!this.#full && !this.#closed && (this.#urgent.length > 0 || this.#bulk.length > 0)) {
      const frames: Buffer[] = [];
      const bytes = this.#dequeueUrgent(frames) + this.#takeBulk(frames, COALESCE_BYTES);
      this.#full = !this.#connection.write(
        frames.length === 1 && frames[0] !== undefined ? frames[0] : Buffer.concat(frames, bytes),
      );
    }
    this.#reportProgress();
  }

  /** Dequeues one batch of Raft and control frames, and returns its size in bytes. */
  #dequeueUrgent(into: Buffer[]): number {
    let bytes = 0;
    let count = 0;
    for (const frame of this.#urgent) {
      if (bytes >= URGENT_BATCH_BYTES) break;
      into.push(frame);
      bytes += frame.byteLength;
      count++;
    }
    if (count > 0) this.#urgent = count === this.#urgent.length ? [] : this.#urgent.slice(count);
    this.#urgentBytes -= bytes;
    return bytes;
  }

  /**
   * Dequeues about `budget` bytes of requests and responses. Takes one frame from each message in
   * round-robin order.
   */
  #takeBulk(into: Buffer[], budget: number): number {
    let taken = 0;
    let at = 0;
    const unfinished: BulkMessage[] = [];
    while (taken < budget) {
      const next = this.#bulk[at];
      if (next === undefined) break;
      at++;
      const part = next.whole ? next.bytes : encodeNextPart(next);
      taken += part.byteLength;
      into.push(part);
      if (next.whole || next.offset >= next.bytes.byteLength) {
        this.#bulkBytes -= next.bytes.byteLength;
        next.onSent?.();
        const piece = next.rest?.shift();
        if (piece === undefined) continue;
        next.bytes = piece;
        next.offset = 0;
      }
      unfinished.push(next);
    }
    if (at === this.#bulk.length) this.#bulk = [];
    else this.#bulk.splice(0, at);
    for (const rest of unfinished) this.#bulk.push(rest);
    return taken;
  }
}

function toBuffer(body: Uint8Array): Buffer {
  return Buffer.from(body.buffer, body.byteOffset, body.byteLength);
}

function encodeNextPart(message: BulkMessage): Buffer {
  const end = Math.min(message.bytes.byteLength, message.offset + PART_BYTES);
  const part = encodeFragmentFrame({
    id: message.id,
    kind: message.kind,
    last: end === message.bytes.byteLength && (message.rest?.length ?? 0) === 0,
    bytes: message.bytes.subarray(message.offset, end),
  });
  message.kind = undefined;
  message.offset = end;
  return part;
}
