import type { Clock, Connection } from "../../lib/platform/index.ts";
import { encodeFrameChunks, encodePartChunks, fitsInFrame } from "./frames.ts";
import { MAX_COPIED_BYTES, MAX_FRAME_BYTES, MAX_PAGE_BACKLOG_BYTES } from "./limits.ts";

const PART_BYTES = MAX_FRAME_BYTES - 16;
/** Each write takes about this much of the small messages, and as much of the large ones. */
const BULK_BATCH_BYTES = 2 * PART_BYTES;
/**
 * Raft frames are written in batches of about this size, with a turn for calls after each. A server
 * that is catching up keeps its connection full, and still needs replies to the calls it forwards.
 */
const URGENT_BATCH_BYTES = 1024 * 1024;

/** The consecutive buffers of one frame. */
type Frame = readonly Uint8Array[];

interface SmallMessage {
  readonly frame: Frame;
  /** Called when the message has left the queue, or the connection has closed. */
  readonly onSent?: (() => void) | undefined;
}

/** A message that is sent in parts. */
interface LargeMessage extends Pick<SmallMessage, "onSent"> {
  readonly id: number;
  /** The message's frame kind, until its first part has been encoded. */
  kind?: number | undefined;
  readonly bytes: Uint8Array;
  offset: number;
}

/**
 * The send queue of one connection. Raft and control frames go first. Large requests and responses
 * share one turn among them, so that a small one never waits for more than one write.
 */
export class RpcSendQueue {
  readonly #connection: Pick<Connection, "write" | "writeChunks">;
  #urgent: Frame[] = [];
  /** Requests and responses in their order of arrival, so that none overtakes a small one. */
  #bulk: (SmallMessage | LargeMessage)[] = [];
  /** The large messages that have reached the front of `#bulk`. The first has the next turn. */
  #started: LargeMessage[] = [];
  #urgentBytes = 0;
  #bulkBytes = 0;
  #nextPart = 1;
  #full = false;
  #scheduled = false;
  #isBatching = false;
  #closed = false;
  #progressWaiters: (() => void)[] = [];

  constructor(connection: Pick<Connection, "write" | "writeChunks">) {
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

  /** Queues a Raft or control frame. The caller must not modify `body` afterwards. */
  urgent(kind: number, body: Uint8Array): void {
    if (fitsInFrame(body.byteLength)) this.#pushUrgent(encodeFrameChunks(kind, body));
    else {
      const whole = { id: this.#partId(), kind, bytes: body, offset: 0 };
      while (whole.offset < whole.bytes.byteLength) this.#pushUrgent(encodeNextPart(whole));
    }
    this.#schedule();
  }

  /** Queues a request or response. The caller must not modify `body` afterwards. */
  bulk(kind: number, body: Uint8Array, onSent?: () => void): void {
    if (fitsInFrame(body.byteLength)) {
      const frame = encodeFrameChunks(kind, body);
      this.#bulk.push({ frame, onSent });
      this.#bulkBytes += measureFrame(frame);
    } else {
      this.#bulk.push({ id: this.#partId(), kind, bytes: body, offset: 0, onSent });
      this.#bulkBytes += body.byteLength;
    }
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

  /** Queues an encoded frame behind the other requests and responses. */
  bulkFrame(frame: Buffer): void {
    this.#bulk.push({ frame: [frame] });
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
    for (const { onSent } of [...this.#started, ...this.#bulk]) onSent?.();
    this.#started = [];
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

  #pushUrgent(frame: Frame): void {
    this.#urgent.push(frame);
    this.#urgentBytes += measureFrame(frame);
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
    while (!this.#full && !this.#closed && this.#hasMessages) {
      const chunks: Uint8Array[] = [];
      const bytes =
        this.#dequeueUrgent(chunks) + this.#dequeueSmall(chunks) + this.#dequeueParts(chunks);
      this.#full = !this.#write(chunks, bytes);
    }
    this.#reportProgress();
  }

  get #hasMessages(): boolean {
    return this.#urgent.length + this.#bulk.length + this.#started.length > 0;
  }

  #write(chunks: readonly Uint8Array[], bytes: number): boolean {
    const connection = this.#connection;
    if (chunks.length === 1 && chunks[0] !== undefined) return connection.write(chunks[0]);
    if (connection.writeChunks !== undefined && bytes > chunks.length * MAX_COPIED_BYTES)
      return connection.writeChunks(chunks);
    return connection.write(Buffer.concat(chunks, bytes));
  }

  /** Dequeues one batch of Raft and control frames, and returns its size in bytes. */
  #dequeueUrgent(into: Uint8Array[]): number {
    let bytes = 0;
    let count = 0;
    for (const frame of this.#urgent) {
      if (bytes >= URGENT_BATCH_BYTES) break;
      into.push(...frame);
      bytes += measureFrame(frame);
      count++;
    }
    if (count > 0) this.#urgent = count === this.#urgent.length ? [] : this.#urgent.slice(count);
    this.#urgentBytes -= bytes;
    return bytes;
  }

  /** Dequeues one batch of small messages, and returns its size. Starts the large ones among them. */
  #dequeueSmall(into: Uint8Array[]): number {
    let bytes = 0;
    let count = 0;
    for (const message of this.#bulk) {
      if (bytes >= BULK_BATCH_BYTES) break;
      count++;
      if ("frame" in message) {
        into.push(...message.frame);
        bytes += measureFrame(message.frame);
        message.onSent?.();
      } else this.#started.push(message);
    }
    if (count === this.#bulk.length) this.#bulk = [];
    else this.#bulk.splice(0, count);
    this.#bulkBytes -= bytes;
    return bytes;
  }

  /** Dequeues one batch of parts, from the large messages in turn, and returns its size. */
  #dequeueParts(into: Uint8Array[]): number {
    let bytes = 0;
    while (bytes < BULK_BATCH_BYTES) {
      const message = this.#started.shift();
      if (message === undefined) break;
      const part = encodeNextPart(message);
      into.push(...part);
      bytes += measureFrame(part);
      if (message.offset >= message.bytes.byteLength) {
        this.#bulkBytes -= message.bytes.byteLength;
        message.onSent?.();
      } else this.#started.push(message);
    }
    return bytes;
  }
}

function measureFrame(frame: Frame): number {
  return frame.reduce((sum, chunk) => sum + chunk.byteLength, 0);
}

function encodeNextPart(message: LargeMessage): Frame {
  const end = Math.min(message.bytes.byteLength, message.offset + PART_BYTES);
  const part = encodePartChunks({
    id: message.id,
    kind: message.kind,
    last: end === message.bytes.byteLength,
    bytes: message.bytes.subarray(message.offset, end),
  });
  message.kind = undefined;
  message.offset = end;
  return part;
}
