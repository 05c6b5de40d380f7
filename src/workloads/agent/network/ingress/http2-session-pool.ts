import { type ClientHttp2Session, connect } from "node:http2";
import type { Socket } from "node:net";
import type { Clock } from "../../../../lib/platform/index.ts";
import type { ProxyBackend } from "../proxy/index.ts";
import {
  BACKEND_IDLE_TIMEOUT_MS,
  HTTP2_CONNECTION_WINDOW_BYTES,
  HTTP2_STREAM_WINDOW_BYTES,
} from "./limits.ts";
import { connectToTask } from "./task-socket.ts";

/** Maximum number of concurrent requests on one HTTP/2 connection to a task. */
const MAX_BACKEND_STREAMS = 100;

type Http2Protocol = "h2" | "h2c";

/** An HTTP/2 connection to a task. */
export class TaskSession {
  readonly socket: Socket;
  /** The number of requests that use the session. */
  users = 0;
  idleTimer: Disposable | undefined;
  #session: ClientHttp2Session | undefined;
  /** The requests that wait for the connection. */
  #waiting: ((session: ClientHttp2Session | undefined) => void)[] = [];

  constructor(clock: Clock, backend: ProxyBackend, protocol: Http2Protocol) {
    this.socket = connectToTask(clock, backend, protocol, () => this.#open());
    this.socket.once("close", () => this.#notify());
  }

  get isConnected(): boolean {
    return this.#session !== undefined;
  }

  /** Whether another request can start without waiting for one to end. */
  get hasCapacity(): boolean {
    const session = this.#session;
    if (this.socket.destroyed || session?.closed || session?.destroyed) return false;
    const limit = session?.remoteSettings.maxConcurrentStreams ?? MAX_BACKEND_STREAMS;
    return this.users < Math.min(limit, MAX_BACKEND_STREAMS);
  }

  /** Calls `use` once the task has accepted the connection, or with `undefined` if it does not. */
  whenConnected(use: (session: ClientHttp2Session | undefined) => void): void {
    if (this.#session === undefined) this.#waiting.push(use);
    else use(this.#session);
  }

  close(): void {
    this.idleTimer?.[Symbol.dispose]();
    this.#session?.destroy();
    this.socket.destroy();
  }

  #open(): void {
    const session = connect("http://task", {
      createConnection: () => this.socket,
      settings: { enablePush: false, initialWindowSize: HTTP2_STREAM_WINDOW_BYTES },
    });
    session.on("error", () => undefined); // handled by the close event of each stream
    session.once("connect", () => {
      if (session.destroyed) return;
      session.setLocalWindowSize(HTTP2_CONNECTION_WINDOW_BYTES);
      this.#session = session;
      this.#notify();
    });
  }

  #notify(): void {
    for (const use of this.#waiting.splice(0)) use(this.#session);
  }
}

/** Shares HTTP/2 connections to tasks between requests, and closes those that are idle. */
export class Http2SessionPool implements Disposable {
  readonly #clock: Clock;
  readonly #byAddress = new Map<string, Set<TaskSession>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns a session that may still be connecting. The caller must release it. */
  acquire(backend: ProxyBackend, protocol: Http2Protocol): TaskSession {
    const address = `${protocol} ${backend.taskId} ${backend.host}:${backend.port}`;
    const sessions = this.#byAddress.get(address) ?? new Set();
    let session = [...sessions].find(({ hasCapacity }) => hasCapacity);
    if (session === undefined) {
      const opened = new TaskSession(this.#clock, backend, protocol);
      this.#byAddress.set(address, sessions.add(opened));
      opened.socket.prependOnceListener("close", () => {
        opened.idleTimer?.[Symbol.dispose]();
        sessions.delete(opened);
        if (sessions.size === 0) this.#byAddress.delete(address);
      });
      session = opened;
    }
    session.users++;
    session.idleTimer?.[Symbol.dispose]();
    return session;
  }

  release(session: TaskSession): void {
    if (--session.users === 0 && !session.socket.destroyed)
      session.idleTimer = this.#clock.after(BACKEND_IDLE_TIMEOUT_MS, () => session.close());
  }

  [Symbol.dispose](): void {
    for (const sessions of this.#byAddress.values()) for (const one of sessions) one.close();
  }
}
