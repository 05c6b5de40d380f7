import type { StreamFrame, StreamRequest, StreamSendResult } from "../../model/workload/index.ts";
import { fetchJson, sendJson, sendRequest } from "../api.ts";

/** A frame as the HTTP API encodes it, with its data in base64. */
export type JsonFrame =
  | Exclude<StreamFrame, { readonly data: Uint8Array }>
  | { readonly kind: "data" | "stderr"; readonly data: string };

/** A paste is split into frames of this size. One request carries a few of them. */
const MAX_FRAME_BYTES = 16 * 1024;
const MAX_FRAMES_PER_REQUEST = 8;
/** Maximum number of unsent frames. Further input fails the stream, because the task reads none. */
const MAX_QUEUED_FRAMES = 10_000;

/** The browser's end of a stream to a task. Its owner must call `close`. */
export class BrowserStream {
  readonly #key: string;
  readonly #ended = new AbortController();
  readonly #queue: JsonFrame[] = [];
  #isSending = false;

  private constructor(key: string) {
    this.#key = key;
  }

  /** Resolves once the task's node has accepted the stream. */
  static async open(request: StreamRequest): Promise<BrowserStream> {
    const { key } = await sendJson<{ key: string }>("POST", "v1/workload/streams", request);
    return new BrowserStream(key);
  }

  /** Yields frames until the node closes its end. Rejects if receiving or sending fails. */
  async *receive(): AsyncGenerator<JsonFrame> {
    for (let isOpen = true; isOpen; ) {
      const received = await this.#call<{ frames: JsonFrame[]; isClosed: boolean }>("receive");
      yield* received.frames;
      isOpen = !received.isClosed;
    }
  }

  write(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += MAX_FRAME_BYTES) {
      const data = btoa(String.fromCharCode(...bytes.subarray(at, at + MAX_FRAME_BYTES)));
      this.send({ kind: "data", data });
    }
  }

  /** Queues a frame. Only one request is in flight, so that keystrokes stay in order. */
  send(frame: JsonFrame): void {
    if (this.#ended.signal.aborted) return;
    if (this.#queue.push(frame) > MAX_QUEUED_FRAMES) this.close();
    else if (!this.#isSending) this.#sendQueue().catch(() => this.close());
  }

  /** Ends the command. If the request fails, the leader closes the stream after a timeout. */
  close(): void {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    const request = { method: "POST", body: JSON.stringify({ key: this.#key }), keepalive: true };
    sendRequest("v1/workload/stream/close", request).catch(() => undefined);
  }

  async #sendQueue(): Promise<void> {
    this.#isSending = true;
    while (this.#queue.length > 0) {
      const frames = this.#queue.slice(0, MAX_FRAMES_PER_REQUEST);
      const { outcome } = await this.#call<{ outcome: StreamSendResult }>("send", frames);
      if (outcome !== "full") this.#queue.splice(0, frames.length);
    }
    this.#isSending = false;
  }

  async #call<T>(operation: string, frames: readonly JsonFrame[] = []): Promise<T> {
    const body = JSON.stringify({ key: this.#key, frames });
    const options = { method: "POST", body, signal: this.#ended.signal };
    return (await fetchJson<T>(`v1/workload/stream/${operation}`, options)).value;
  }
}
