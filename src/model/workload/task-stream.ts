import { runInBackground } from "../../lib/util/async/background.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { RpcBackend } from "../backend.ts";
import {
  getFrameSize,
  MAX_STREAM_SEND_BYTES,
  type ReceivedFrames,
  type StreamFrame,
  type StreamRequest,
  type StreamSendResult,
} from "./streams.ts";

const MAX_FRAME_DATA_BYTES = MAX_STREAM_SEND_BYTES / 4;

/** The calls for one end of a stream. See `STREAM_METHODS`. */
export interface StreamTransport {
  send(frames: readonly StreamFrame[]): Promise<StreamSendResult>;
  receive(): Promise<ReceivedFrames>;
  keepAlive(): Promise<boolean>;
  close(): Promise<void>;
}

/** One end of a stream between a client and a task. Its owner must call `close`. */
export class TaskStream {
  readonly #transport: StreamTransport;
  readonly #ended = new AbortController();
  #sending: Promise<void> = Promise.resolve();
  #received: StreamFrame[] = [];
  #isDrained = false;
  #isClosed = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(transport: StreamTransport) {
    this.#transport = transport;
    runInBackground(this.#keepAlive(), (error) => this.#fail(error));
  }

  /**
   * A signal that is aborted when no more frames can be sent. There may still be frames to receive.
   */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /**
   * Sends frames in order, and resolves once the leader has buffered them. This method never
   * rejects; `receive` reports any error. Frames sent after the stream has ended are dropped.
   */
  send(frames: readonly StreamFrame[]): Promise<void> {
    this.#sending = this.#sending
      .then(() => this.#sendBatches(frames))
      .catch((error: unknown) => this.#fail(error));
    return this.#sending;
  }

  /** Returns the next frame, or `undefined` once either end has closed. */
  async receive(): Promise<StreamFrame | undefined> {
    while (this.#received.length === 0 && !this.#isDrained && !this.#isClosed) {
      if (this.#failure !== undefined) throw this.#failure.error;
      const { frames, isClosed } = await this.#transport.receive();
      this.#received = frames.toReversed();
      this.#isDrained = isClosed;
    }
    return this.#received.pop();
  }

  /**
   * Waits until the node has started the requested action. If the action fails to start, closes the
   * stream and rejects.
   */
  async waitUntilReady(): Promise<void> {
    try {
      const frame = await this.receive();
      if (frame?.kind === "error") throw new KvorumError("bad-request", frame.message);
      if (frame?.kind !== "ready") throw createDisconnectedError();
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /**
   * Passes the task's output to `write` and returns the exit code. Rejects if the stream breaks.
   */
  async readOutput(write: (frame: StreamFrame) => Promise<void>): Promise<number> {
    for (let frame = await this.receive(); frame !== undefined; frame = await this.receive()) {
      if (frame.kind === "exit") return frame.code;
      if (frame.kind === "error") throw new KvorumError("unavailable", frame.message);
      await write(frame);
    }
    throw createDisconnectedError();
  }

  /** Yields the task's standard output until it exits. Rejects if the stream breaks. */
  async *readData(): AsyncGenerator<Uint8Array> {
    for (let frame = await this.receive(); frame?.kind !== "exit"; frame = await this.receive()) {
      if (frame === undefined) throw createDisconnectedError();
      if (frame.kind === "error") throw new KvorumError("unavailable", frame.message);
      if (frame.kind === "data") yield frame.data;
    }
  }

  /**
   * Closes this end of the stream and drops unsent frames. If the leader is unreachable, this end
   * is left to time out.
   */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#ended.abort();
    await this.#transport.close().catch(() => undefined);
  }

  async #sendBatches(frames: readonly StreamFrame[]): Promise<void> {
    for (const batch of splitIntoBatches(frames)) {
      let outcome: StreamSendResult = "full";
      while (outcome === "full" && !this.signal.aborted)
        outcome = await this.#transport.send(batch);
      if (outcome === "closed") this.#ended.abort();
    }
  }

  async #keepAlive(): Promise<void> {
    let isAlive = true;
    while (isAlive && !this.#isClosed) isAlive = await this.#transport.keepAlive();
    this.#ended.abort();
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#ended.abort();
  }
}

export function createStreamTransport(
  backend: RpcBackend,
  key: string,
  token = "",
): StreamTransport {
  const request = { key, options: { datacenter: "", token } };
  return {
    send: async (frames) => backend.call("Stream.Send", { ...request, frames }),
    receive: async () => backend.call("Stream.Receive", request),
    keepAlive: async () => backend.call("Stream.KeepAlive", request),
    close: async () => backend.call("Stream.Close", request),
  };
}

/** Opens a stream to a task, and resolves once its node has started the action. */
export async function openTaskStream(
  backend: RpcBackend,
  request: StreamRequest,
  token: string,
): Promise<TaskStream> {
  const key = await backend.call("Stream.Open", { request, options: { datacenter: "", token } });
  const stream = new TaskStream(createStreamTransport(backend, key, token));
  await stream.waitUntilReady();
  return stream;
}

function createDisconnectedError(): KvorumError {
  return new KvorumError("unavailable", "The task's node has disconnected");
}

function* splitIntoBatches(frames: readonly StreamFrame[]): Generator<readonly StreamFrame[]> {
  let batch: StreamFrame[] = [];
  let size = 0;
  for (const frame of frames.flatMap(splitFrame)) {
    if (size + getFrameSize(frame) > MAX_STREAM_SEND_BYTES) {
      yield batch;
      batch = [];
      size = 0;
    }
    batch.push(frame);
    size += getFrameSize(frame);
  }
  if (batch.length > 0) yield batch;
}

function splitFrame(frame: StreamFrame): readonly StreamFrame[] {
  if (!("data" in frame)) return [frame];
  const parts: StreamFrame[] = [];
  for (let at = 0; at < frame.data.length; at += MAX_FRAME_DATA_BYTES)
    parts.push({ kind: frame.kind, data: frame.data.subarray(at, at + MAX_FRAME_DATA_BYTES) });
  return parts;
}
