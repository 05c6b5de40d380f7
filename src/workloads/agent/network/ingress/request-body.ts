import type { Readable, Writable } from "node:stream";
import type { Clock } from "../../../../lib/platform/index.ts";
import type { ForwardedRequest } from "./forwarded-request.ts";
import { BODY_IDLE_TIMEOUT_MS, CONTINUE_TIMEOUT_MS } from "./limits.ts";

/** The destination of a request's body. */
interface BodySink {
  /** Emits `drain` after `write` has returned false. */
  readonly stream: Writable;
  write(data: Buffer): boolean;
  end(): void;
  /** Called if the client stalls (408) or exceeds the size limit (413). */
  reject(status: 408 | 413): void;
}

/** Copies a request's body to a task, and limits its size and the client's pauses. */
export class RequestBodyRelay {
  readonly #clock: Clock;
  readonly #request: ForwardedRequest;
  readonly #body: Readable;
  readonly #sink: BodySink;
  #bytes = 0;
  #lastActiveAt: number;
  #idleTimer: Disposable | undefined;
  /** Set while the client waits for `100 Continue`. */
  #continueTimer: Disposable | undefined;
  #isStopped = false;

  constructor(clock: Clock, request: ForwardedRequest, body: Readable, sink: BodySink) {
    this.#clock = clock;
    this.#request = request;
    this.#body = body;
    this.#sink = sink;
    this.#lastActiveAt = clock.now();
    const { exchange } = request;
    // A gRPC stream may be silent for as long as the application likes.
    if (exchange.headers["content-type"]?.startsWith("application/grpc") !== true)
      this.#checkIdle();
    if (exchange.headers.expect?.toLowerCase() === "100-continue")
      this.#continueTimer = clock.after(CONTINUE_TIMEOUT_MS, () => this.sendContinue());
    body.on("data", (data: Buffer) => this.#onData(data));
    // An HTTP/2 stream without data ends even if nothing reads it.
    if (body.readableEnded) this.#onEnd();
    else body.on("end", () => this.#onEnd());
  }

  /** Tells a client that waits for `100 Continue` to send the body. */
  sendContinue(): void {
    if (this.#continueTimer === undefined) return;
    this.#continueTimer[Symbol.dispose]();
    this.#continueTimer = undefined;
    this.#request.exchange.sendInterim(100, []);
  }

  /** Leaves it to the task how long to wait for the client. Called once the task has responded. */
  stopTimers(): void {
    this.#idleTimer?.[Symbol.dispose]();
    this.#continueTimer?.[Symbol.dispose]();
    this.#continueTimer = undefined;
  }

  /** Discards the rest of the body, so that the client can finish sending and read the response. */
  stop(): void {
    this.#isStopped = true;
    this.stopTimers();
    this.#body.resume();
  }

  #onData(data: Buffer): void {
    if (this.#isStopped) return;
    this.#bytes += data.length;
    this.#lastActiveAt = this.#clock.now();
    if (this.#bytes > this.#request.maxBodyBytes) this.#sink.reject(413);
    else if (!this.#sink.write(data)) {
      this.#body.pause();
      this.#sink.stream.once("drain", () => {
        this.#lastActiveAt = this.#clock.now();
        this.#body.resume();
      });
    }
  }

  #onEnd(): void {
    this.stopTimers();
    if (!this.#isStopped && !this.#request.exchange.isClosed) this.#sink.end();
  }

  #checkIdle(): void {
    // While the body is paused, the task is the slow side.
    const idleMs = this.#body.isPaused() ? 0 : this.#clock.now() - this.#lastActiveAt;
    if (idleMs >= BODY_IDLE_TIMEOUT_MS) this.#sink.reject(408);
    else
      this.#idleTimer = this.#clock.after(BODY_IDLE_TIMEOUT_MS - idleMs, () => this.#checkIdle());
  }
}
