import type { Clock } from "../../lib/platform/index.ts";
import {
  REMOTE_EXEC_CHUNK_BYTES,
  REMOTE_EXEC_FLUSH_DELAY_MS,
  REMOTE_EXEC_MAX_BUFFER_BYTES,
} from "./limits.ts";

/**
 * Buffers a command's output for upload to the KV store. A chunk is released when it is full or the
 * output has been idle.
 */
export class RemoteExecOutputBuffer {
  readonly #clock: Clock;
  readonly #heartbeatMs: number;
  #pending: Buffer = Buffer.alloc(0);
  #ended = false;
  /** Whether to flush the buffer even if the chunk is not full. */
  #flushDue = false;
  #idle: Disposable | undefined;
  #wake: (() => void) | undefined;
  #onDrain: (() => void) | undefined;

  constructor(clock: Clock, heartbeatMs: number) {
    this.#clock = clock;
    this.#heartbeatMs = heartbeatMs;
  }

  /**
   * Appends output. If the buffer is full, returns a promise that the writer must await
   * (backpressure).
   */
  add(chunk: Buffer): Promise<void> | undefined {
    this.#pending = Buffer.concat([this.#pending, chunk]);
    this.#idle?.[Symbol.dispose]();
    this.#idle = this.#clock.after(REMOTE_EXEC_FLUSH_DELAY_MS, () => {
      this.#flushDue = true;
      this.#wake?.();
    });
    if (this.#pending.length >= REMOTE_EXEC_CHUNK_BYTES) this.#wake?.();
    if (this.#pending.length < REMOTE_EXEC_MAX_BUFFER_BYTES) return undefined;
    return new Promise((resolve) => {
      this.#onDrain = resolve;
    });
  }

  /** Marks the end of the output. */
  end(): void {
    this.#ended = true;
    this.#idle?.[Symbol.dispose]();
    this.#wake?.();
    this.#onDrain?.();
  }

  /** Returns the next chunk, an empty buffer as a heartbeat, or `undefined` at the end. */
  async next(): Promise<Buffer | undefined> {
    if (!this.#ready && !(await this.#wait())) return Buffer.alloc(0);
    const nextChunk = this.#pending.subarray(0, REMOTE_EXEC_CHUNK_BYTES);
    this.#pending = this.#pending.subarray(nextChunk.length);
    if (this.#pending.length === 0) this.#flushDue = false;
    if (this.#pending.length < REMOTE_EXEC_MAX_BUFFER_BYTES) {
      this.#onDrain?.();
      this.#onDrain = undefined;
    }
    return nextChunk.length === 0 && this.#ended ? undefined : nextChunk;
  }

  get #ready(): boolean {
    return (
      this.#ended ||
      this.#pending.length >= REMOTE_EXEC_CHUNK_BYTES ||
      (this.#flushDue && this.#pending.length > 0)
    );
  }

  /** Waits for output. Resolves to false if a heartbeat is due first. */
  #wait(): Promise<boolean> {
    return new Promise((resolve) => {
      const done = (hasOutput: boolean): void => {
        timer[Symbol.dispose]();
        this.#wake = undefined;
        resolve(hasOutput);
      };
      const timer = this.#clock.after(this.#heartbeatMs, () => done(false));
      this.#wake = () => done(true);
    });
  }
}
