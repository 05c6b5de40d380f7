import type { ChildProcess } from "node:child_process";
import { Server, type Socket } from "node:net";
import { createInterface } from "node:readline";
import type { Clock } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { getErrorMessage, KvorumError } from "../../../../lib/util/errors.ts";
import { CALL_TIMEOUT_MS } from "./limits.ts";
import type { ProxyCalls } from "./protocol.ts";

type CallTable<C> = Record<keyof C, (argument: never) => unknown>;

export type CallHandlers<C extends CallTable<C> = ProxyCalls> = {
  readonly [M in keyof C]?: (
    ...args: Parameters<C[M]>
  ) => ReturnType<C[M]> | Promise<ReturnType<C[M]>>;
};

/** A call if it has a `method`, and otherwise the reply to the call with the same `id`. */
interface Message {
  readonly id: number;
  readonly method?: string;
  readonly value?: unknown;
  readonly error?: string;
}

interface Transport {
  send(message: Message, socket?: Server): void;
  close(): void;
}

/** Carries calls in both directions between two processes of the same user. */
export class ProcessLink<C extends CallTable<C> = ProxyCalls> {
  /** Resolves when either side has closed the link or exited. */
  readonly closed: Promise<void>;
  readonly #clock: Clock;
  readonly #transport: Transport;
  readonly #handlers: CallHandlers<C>;
  readonly #pending = new Map<number, (reply: Message | Error) => void>();
  #nextId = 0;
  #isOpen = true;
  #resolveClosed: () => void = () => undefined;

  private constructor(clock: Clock, transport: Transport, handlers: CallHandlers<C>) {
    this.#clock = clock;
    this.#transport = transport;
    this.#handlers = handlers;
    this.closed = new Promise((resolve) => (this.#resolveClosed = resolve));
  }

  /** Sends one line of JSON per message. Such a link cannot carry listening sockets. */
  static overSocket(clock: Clock, socket: Socket, handlers: CallHandlers): ProcessLink {
    const transport = {
      send: (message: Message) => void socket.write(`${JSON.stringify(message)}\n`),
      close: () => void socket.destroy(),
    };
    const link = new ProcessLink<ProxyCalls>(clock, transport, handlers);
    const close = (): void => link.close();
    socket.on("error", close).on("close", close);
    createInterface({ input: socket })
      .on("error", close)
      .on("line", (line) => {
        const message = parseMessage(line);
        if (message === undefined) close();
        else link.#receive(message);
      });
    return link;
  }

  /** Uses the IPC channel of Node.js between a parent and its child. */
  static overIpc<C extends CallTable<C> = ProxyCalls>(
    clock: Clock,
    peer: ChildProcess | NodeJS.Process,
    handlers: NoInfer<CallHandlers<C>>,
  ): ProcessLink<C> {
    const transport = {
      // A failure to send means that the peer is gone, which the `disconnect` event reports.
      send: (message: Message, socket?: Server) =>
        void peer.send?.(message, socket, {}, () => undefined),
      close: () => void (peer.connected && peer.disconnect()),
    };
    const link = new ProcessLink<C>(clock, transport, handlers);
    const events: NodeJS.EventEmitter = peer;
    events.on("error", () => link.close()).on("disconnect", () => link.close());
    events.on("message", (message: Message, socket: Server | undefined) =>
      link.#receive(socket === undefined ? message : { ...message, value: socket }),
    );
    return link;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Rejects with code `timeout`, or with `unavailable` if the link closes or the call fails. */
  call<M extends keyof C & string>(
    method: M,
    ...[value]: Parameters<C[M]>
  ): Promise<ReturnType<C[M]>> {
    return new Promise((resolve, reject) => {
      if (!this.#isOpen) return reject(createClosedError());
      const id = this.#nextId++;
      const settle = (reply: Message | Error): void => {
        timeout[Symbol.dispose]();
        this.#pending.delete(id);
        if (reply instanceof Error) reject(reply);
        else if (reply.error === undefined) resolve(reply.value as ReturnType<C[M]>);
        else reject(new KvorumError("unavailable", reply.error));
      };
      // Split the timeout in two, so that a process that resumes from suspension can read a pending
      // reply before it times out.
      let timeout = this.#clock.after(CALL_TIMEOUT_MS / 2, () => {
        timeout = this.#clock.after(CALL_TIMEOUT_MS / 2, () =>
          settle(new KvorumError("timeout", "the proxy process does not respond")),
        );
      });
      this.#pending.set(id, settle);
      this.#transport.send({ id, method, value });
    });
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#transport.close();
    for (const settle of this.#pending.values()) settle(createClosedError());
    this.#resolveClosed();
  }

  #receive(message: Message): void {
    if (message.method === undefined) this.#pending.get(message.id)?.(message);
    else void this.#answer(message.id, message.method, message.value);
  }

  async #answer(id: number, method: string, argument: unknown): Promise<void> {
    try {
      const handler = this.#handlers[method as keyof C] as
        | ((argument: unknown) => unknown)
        | undefined;
      if (handler === undefined) throw new Error(`the call ${method} is not supported`);
      const value = await handler(argument);
      if (value instanceof Server) this.#transport.send({ id }, value);
      else this.#transport.send({ id, value });
    } catch (error) {
      crashOnBug(error);
      this.#transport.send({ id, error: getErrorMessage(error) });
    }
  }
}

/** Returns `undefined` for a line that is incomplete because its sender was killed. */
function parseMessage(line: string): Message | undefined {
  try {
    return JSON.parse(line) ?? undefined;
  } catch {
    return undefined;
  }
}

function createClosedError(): KvorumError {
  return new KvorumError("unavailable", "the proxy process has exited");
}
